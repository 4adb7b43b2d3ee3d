//! Reads the text files that users name on the command line. Every error names its file.

use kafka_playground::lab::link;
use kafka_playground::world::error::ScenarioError;
use kafka_playground::world::input::{decode, link_in};
use std::fs;
use std::io::{self, Read};
use std::path::Path;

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
        link::decode(link).map(|link| link.scenario).map_err(|error| io::Error::other(format!("{name} cannot be opened. {error}")))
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
