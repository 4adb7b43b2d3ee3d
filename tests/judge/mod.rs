//! Tests the judge against labelled runs. README.md describes the cases.

mod effect_once;
mod key_order;
mod no_aborted_read;
mod nothing_lost;
mod nothing_read_lost;
mod online_within;
mod read_all;
mod read_once;
mod read_within;
mod recordings;
mod stored_once;
mod write_within;

use kafka_playground::lab::Lab;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::review::RunReview;
use kafka_playground::language::command::{Command, Promise};
use kafka_playground::world::World;
use kafka_playground::world::promise::Outcome;
use std::path::Path;
use std::{env, fs};

/// The verdict on a promise, as a case spells it.
fn verdict(lab: &Lab, promise: &Promise) -> String {
    let review = RunReview::new(std::slice::from_ref(promise), &lab.account_since(&World::new()), &lab.world_at_end());
    let verdict = &review.verdicts[0];
    match verdict.outcome {
        Outcome::Broken => format!("broken {}", verdict.records),
        Outcome::NotTested => "not tested".to_owned(),
        Outcome::Kept => "kept".to_owned(),
    }
}

/// A line of the form `# LABEL PROMISE: VERDICT`.
struct Expectation<'a> {
    /// The line up to its colon.
    head: &'a str,
    promise: Promise,
    verdict: &'a str,
}

impl Expectation<'_> {
    /// Returns `None` for a line that does not begin with a label.
    fn parse(line: &str) -> Option<Expectation<'_>> {
        let labelled = line.strip_prefix("# harmful ").or_else(|| line.strip_prefix("# harmless "))?;
        let (promise, verdict) = labelled.rsplit_once(':').unwrap_or_else(|| panic!("no colon in {line:?}"));
        let Ok(Command::Promise(promise)) = Command::parse(&format!("promise {promise}")) else { panic!("no promise in {line:?}") };
        Some(Expectation { head: &line[..line.len() - verdict.len() - 1], promise, verdict: verdict.trim() })
    }
}

/// Judges a case, and describes each way in which it fails. With `UPDATE_VERDICTS=1`, it rewrites the verdicts that differ instead.
fn check_case(file: &Path) -> Vec<String> {
    let text = fs::read_to_string(file).expect("a text file");
    let lab = match Player::open(&text) {
        Ok(player) => player.lab,
        Err(error) => return vec![error.to_string()],
    };
    if !text.lines().any(|line| Expectation::parse(line).is_some()) {
        return vec!["no line has a label".to_owned()];
    }
    let (mut differences, mut updated) = (Vec::new(), String::new());
    for line in text.split_inclusive('\n') {
        match Expectation::parse(line).map(|expected| (verdict(&lab, &expected.promise), expected)) {
            Some((actual, expected)) if actual != expected.verdict => {
                differences.push(format!("{}: expected {}, got {actual}", &expected.head[2..], expected.verdict));
                updated += &format!("{}: {actual}\n", expected.head);
            }
            _ => updated += line,
        }
    }
    if !differences.is_empty() && env::var("UPDATE_VERDICTS").is_ok_and(|value| value == "1") {
        fs::write(file, updated).expect("a writable file");
        differences.clear();
    }
    differences
}

/// Judges every `.txt` file in a folder of `tests`, and reports all differences at once.
#[track_caller]
fn check_cases(folder: &str) {
    let entries = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests").join(folder)).expect("the folder");
    let paths = entries.map(|entry| entry.expect("an entry").path());
    let mut files = Vec::from_iter(paths.filter(|path| path.extension() == Some("txt".as_ref())));
    assert!(!files.is_empty(), "tests/{folder} has no cases");
    files.sort();
    let mut failures = Vec::new();
    for file in files {
        let name = file.file_name().expect("a name").display();
        failures.extend(check_case(&file).into_iter().map(|failure| format!("tests/{folder}/{name}: {failure}")));
    }
    assert!(failures.is_empty(), "{} failures:\n{}", failures.len(), failures.join("\n"));
}
