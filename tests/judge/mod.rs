//! Tests the judge: its verdicts on labelled runs, which README.md describes, and the reports that are built on them.

mod all_or_nothing;
mod comparisons;
mod counts;
mod effect_once;
mod evidence;
mod key_order;
mod no_aborted_read;
mod nothing_lost;
mod nothing_read_lost;
mod online_within;
mod passing;
mod read_all;
mod read_once;
mod read_within;
mod recordings;
mod report;
mod simulation;
mod stored_once;
mod write_within;

use kafka_playground::judge::{Judgement, Outcome};
use kafka_playground::lab::Lab;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::review::RunReview;
use kafka_playground::language::command::{Command, Promise};
use kafka_playground::scene::losses::LossCounter;
use kafka_playground::text::Lang;
use kafka_playground::text::report::format_report;
use kafka_playground::world::World;
use std::path::Path;
use std::{env, fs};

/// A cluster with a topic and a producer.
pub(crate) const WITH_PRODUCER: &str = "cluster brokers=3 · topic orders replicas=1,2,3 min.insync.replicas=2 · producer p1 · wait 8s";
/// A cluster with a topic, a producer, and a group that has joined.
pub(crate) const WITH_GROUP: &str =
    "cluster brokers=3 · topic orders replicas=1,2,3 · producer p1 · consumer c1 topics=orders group=g · wait 6s";

/// Runs a scenario whose lines are separated by ` · `.
pub(crate) fn run(scenario: &str) -> Lab {
    Player::open(&scenario.replace(" · ", "\n")).unwrap_or_else(|error| panic!("{error}\n{scenario}")).lab
}

pub(crate) fn report(lab: &Lab) -> String {
    let review = lab.review();
    format_report(Lang::En, &review, lab.world(), Some(lab), None)
}

#[track_caller]
pub(crate) fn assert_says(lab: &Lab, parts: &[&str]) {
    let report = report(lab);
    for part in parts {
        assert!(report.contains(part), "{part:?} is not in:\n{report}");
    }
}

/// The verdict on a promise, as a case spells it.
fn verdict(lab: &Lab, promise: &Promise) -> String {
    let review = RunReview::new(std::slice::from_ref(promise), &lab.recorder_since(&World::new()), &lab.world_at_end());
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
        fs::write(file, &updated).expect("a writable file");
        differences.clear();
    }
    let mut counter = LossCounter::default();
    counter.catch_up(&lab);
    let lost = Judgement::new(&lab.recorder_since(&World::new()), lab.world()).lost_records();
    differences.extend((counter.lost() != lost).then(|| format!("the page counts {:?}, but {lost:?} are lost", counter.lost())));
    let is_false_alarm = |line: &&str| line.starts_with("# harmless ") && line.contains(": broken");
    differences.extend(updated.lines().filter(is_false_alarm).map(|line| format!("a false alarm: {line}")));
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
