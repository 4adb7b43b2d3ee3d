//! Opens the files and links in `tests/stored`, and compares them with what the release that wrote them has printed.

use kafka_playground::judge::{Gap, Outcome};
use kafka_playground::lab::player::Player;
use kafka_playground::lab::review::RunReview;
use kafka_playground::lab::runner::{DEFAULT_STEP_BUDGET, Runner};
use kafka_playground::lab::{Lab, Mismatch, link};
use kafka_playground::language::command::{Command, Promise};
use kafka_playground::question::{Question, QuestionFiles, lesson_from_link};
use kafka_playground::scenario::script::Script;
use kafka_playground::world::World;
use std::fs;
use std::path::{Path, PathBuf};

/// The words by which a release's report names a promise.
const PROMISES: [(&str, Promise); 6] = [
    ("acknowledged record is lost", Promise::NothingLost),
    ("stored twice", Promise::StoredOnce),
    ("order", Promise::KeyOrder),
    ("reads every record", Promise::ReadAll),
    ("was aborted", Promise::NoAbortedRead),
    ("takes effect once", Promise::EffectOnce),
];

fn releases() -> Vec<PathBuf> {
    let entries = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stored")).expect("the folder");
    let folders = Vec::from_iter(entries.map(|entry| entry.expect("an entry").path()).filter(|path| path.is_dir()));
    assert!(folders.len() >= 2);
    folders
}

fn read(file: &Path, extension: &str) -> String {
    fs::read_to_string(file.with_extension(extension)).unwrap_or_else(|error| panic!("{}: {error}", file.display()))
}

fn open(file: &Path) -> Lab {
    let text = read(file, "txt");
    match text.strip_prefix("#1.") {
        Some(_) => link::open(&text.trim()[1..]).map(|opened| opened.player.lab).map_err(|error| error.to_string()),
        None => Player::open(&text).map(|player| player.lab).map_err(|error| error.to_string()),
    }
    .unwrap_or_else(|error| panic!("{}: {error}", file.display()))
}

/// Asserts that the run gives the answers and the verdicts that are stored beside `expected`.
fn assert_same(lab: &Lab, expected: &Path) {
    let questions = Script::parse(&read(expected, "answers")).expect("a scenario");
    let mut runner = Runner::new(lab.world_at_end(), DEFAULT_STEP_BUDGET);
    runner.run(&questions).expect("answers");
    assert_eq!(runner.answers, questions.expected_answers(), "{}", expected.display());

    let (recorder, end) = (lab.recorder_since(&World::new()), lab.world_at_end());
    let outcomes = [("  BROKEN ", Outcome::Broken), ("  NOT TESTED ", Outcome::NotTested), ("  kept ", Outcome::Kept)];
    let is_from_05a76af = expected.parent().is_some_and(|release| release.ends_with("05a76af"));
    let mut compared = 0;
    for line in read(expected, "report").lines() {
        let Some((_, outcome)) = outcomes.iter().find(|(word, _)| line.starts_with(word)) else { continue };
        let (_, promise) = PROMISES.iter().find(|(words, _)| line.contains(words)).expect("a known promise");
        let review = RunReview::new(std::slice::from_ref(promise), &recorder, &end);
        // 05a76af called a promise kept without having seen the beginning of the run, or the records in a large batch.
        let verdict = &review.verdicts[0];
        let is_doubted = is_from_05a76af && *outcome == Outcome::Kept && verdict.gap == Some(Gap::PartialRecording);
        assert!(verdict.outcome == *outcome || is_doubted, "{}: {line}: {verdict:?}", expected.display());
        compared += 1;
    }
    assert!(compared >= 3, "{}", expected.display());
}

#[test]
fn every_stored_run_has_its_leaders_logs_and_verdicts() {
    // Why: people keep these in tickets and courses. A long run once opened only in the build that had saved it.
    for release in releases() {
        for name in ["scenario", "link", "recording", "long-run", "world", "world-zookeeper"] {
            assert_same(&open(&release.join(name)), &release.join(name));
        }
        assert_same(&open(&release.join("long-run-link")), &release.join("long-run"));
    }
}

#[test]
fn an_old_link_says_what_may_have_changed() {
    // Why: it only knows how its cluster ended. Since 05a76af, the consumer in this link commits once more.
    for (release, mismatch) in [("05a76af", Mismatch::End), ("7aed534e", Mismatch::UnknownVerdicts)] {
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stored").join(release).join("link");
        assert_eq!(link::open(&read(&file, "txt").trim()[1..]).expect("a link").mismatch, Some(mismatch), "{release}");
    }
}

#[test]
fn every_stored_lesson_asks_its_questions() {
    // Why: a teacher's handout is a link.
    for release in releases() {
        let lesson = read(&release.join("lesson"), "txt");
        let linked = lesson_from_link(&read(&release.join("lesson-link"), "txt").trim()[1..]).expect("a lesson").expect("a link");
        assert_eq!(linked.trim(), lesson.trim());
        let answer = |files: &QuestionFiles| {
            let question = Question::parse(files).expect("a question");
            question.options()[question.run().expect("a run").correct_option.expect("an answer")].clone()
        };
        assert_eq!(Vec::from_iter(QuestionFiles::from_lesson(&lesson).expect("a lesson").iter().map(answer)), ["gone", "grows"]);
    }
}

#[test]
fn a_trimmed_recording_invents_no_outage() {
    // Why: the clients of a stored world were taken for brokers, so their acks never ended their waits.
    for release in releases() {
        let lab = open(&release.join("long-run"));
        let report =
            kafka_playground::text::report::format_report(kafka_playground::text::Lang::En, &lab.review(), lab.world(), None, None);
        assert!(!report.contains("Longest time without an ack"), "{report}");
    }
}

#[test]
fn a_shared_copy_of_an_old_recording_has_no_records() {
    // Why: those releases stored small batches and all of a compacted topic, also in a `world` line.
    let logs = |lab: &Lab| {
        let mut world = lab.world_at_end();
        let id = world.apply(&Command::parse("describe log latest-0").expect("a command")).expect("a topic");
        world.take_answer(id).expect("an answer").concat()
    };
    for file in releases().iter().flat_map(|release| ["recording", "long-run"].map(|name| release.join(name))) {
        let lab = open(&file);
        assert!(logs(&lab).contains("address-0"));
        let linked = link::open(&link::encode_link(&lab, "", "")).expect("a link").player.lab;
        for copy in [linked, Player::open(&lab.stored_scenario()).expect("a run").lab] {
            assert!(!logs(&copy).contains("address-") && !logs(&copy).contains("user-"), "{}", logs(&copy));
            assert_eq!(copy.world_at_end().state_hash(), lab.world_at_end().state_hash(), "{}", file.display());
        }
    }
}
