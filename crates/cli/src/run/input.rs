//! Reads and opens the files that users name on the command line, and keeps a command from overwriting them. Every error names its file.

use kafka_playground::lab::player::Player;
use kafka_playground::lab::{Lab, Mismatch, link};
use kafka_playground::scenario::error::ScenarioError;
use kafka_playground::scenario::input::{decode, link_in};
use kafka_playground::text::Lang;
use kafka_playground::text::report::describe_mismatch;
use same_file::Handle;
use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Read};
use std::path::{self, Path, PathBuf};

/// Reads a text file, or standard input if `path` is `-`.
pub(crate) fn read_text(path: &Path) -> io::Result<String> {
    let name = path.display();
    let mut bytes = Vec::new();
    let read = if path == Path::new("-") {
        io::stdin().read_to_end(&mut bytes)
    } else {
        fs::File::open(path).and_then(|mut file| file.read_to_end(&mut bytes))
    };
    read.map_err(|error| io::Error::new(error.kind(), format!("{name}: {error}")))?;
    decode(&bytes).map_err(|ScenarioError { line, cause }| io::Error::other(format!("{name}:{line}: {cause}")))
}

/// Reads a text file that need not exist.
pub(crate) fn read_optional_text(path: &Path) -> io::Result<Option<String>> {
    path.exists().then(|| read_text(path)).transpose()
}

/// Reads a scenario from a link, or from a file that holds a scenario or a link. `-` is standard input.
pub(crate) fn read_scenario(file: &str) -> io::Result<String> {
    let open = |name: &str, link: &str| {
        link::decode(link)
            .map(|link| link.stamped_scenario())
            .map_err(|error| io::Error::other(format!("{name} cannot be opened. {error}")))
    };
    let path = Path::new(file);
    if let Some((_, link)) = file.split_once('#').filter(|_| !path.exists()) {
        return open("The link", link);
    }
    let text = read_text(path)?;
    match link_in(&text) {
        Some(link) => open(&format!("{file}: The link"), link),
        None => Ok(text),
    }
}

/// Runs the scenario `text` from `file`. Prints why it can't be run, or how it differs from the run that was stored.
pub(crate) fn open_run(file: &str, text: &str) -> Option<Lab> {
    let lab = Player::open(text).map_err(|ScenarioError { line, cause }| eprintln!("{file}:{line}: {cause}")).ok()?.lab;
    lab.mismatch().into_iter().for_each(print_mismatch);
    Some(lab)
}

pub(crate) fn print_mismatch(mismatch: Mismatch) {
    eprintln!("{}", describe_mismatch(Lang::En, mismatch));
}

/// Fails if one of the files that a command writes is the file that it reads, under any name, or is written twice.
pub(crate) fn protect<'a>(input: Option<&str>, outputs: impl IntoIterator<Item = &'a PathBuf>) -> io::Result<()> {
    // Opening a pipe to identify it would wait for its other end.
    let identify = |path: &Path| path.is_file().then(|| Handle::from_path(path).ok())?;
    let own = input.and_then(|input| if input == "-" { Handle::stdin().ok() } else { identify(Path::new(input)) });
    let mut written = BTreeSet::new();
    for output in outputs {
        let is_device = output.exists() && !output.is_file();
        let is_repeated = !written.insert(path::absolute(output)?) && !is_device;
        if is_repeated || (own.is_some() && identify(output) == own) {
            let what = if is_repeated { "another result" } else { "the scenario" };
            return Err(io::Error::other(format!("Writing {} would overwrite {what}. Choose another file.", output.display())));
        }
    }
    Ok(())
}
