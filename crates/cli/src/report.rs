//! Reports which promises a run kept or broke: as text, as JUnit XML, and as a URL that opens the run at its worst violation.

use crate::{EXIT_CHECK_FAILED, EXIT_ERROR, EXIT_SUCCESS, link_file, run};
use kafka_playground::judge::Outcome;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::review::RunReview;
use kafka_playground::lab::{Lab, link};
use kafka_playground::scenario::script::Script;
use kafka_playground::text::report::{describe_unapplied, format_report, outcome_word};
use kafka_playground::text::{Lang, promise};
use kafka_playground::world::World;
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// A longer link to a run is written to a file instead of being printed.
const MAX_PRINTED_LINK_BYTES: usize = 500;
/// The size limit for replaying a scenario. The replay finds the causes and builds the link, and could take minutes for a larger scenario.
const MAX_REPLAY_SCENARIO_BYTES: usize = 3_000_000;

/// Report which promises a run kept; exit with 1 if one is broken or was not tested
///
/// Checks the promises in the scenario, or the default ones (nothing-lost, key-order, read-all, no-aborted-read, all-or-nothing, effect-once), and prints the
/// worst result first. A fault that was refused or never struck also fails the run.
/// `kafka-playground help promise` lists all promises.
#[derive(clap::Args)]
pub(crate) struct ReportArgs {
    /// A scenario file, a link, or a recording from `serve --save`; `-` reads standard input
    file: String,
    /// Also write the report as JUnit XML
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
}

impl ReportArgs {
    pub(crate) fn print(&self, out: &mut impl Write) -> io::Result<u8> {
        run::input::protect(Some(&self.file), &self.junit)?;
        self.junit.iter().for_each(|file| remove_earlier_result(file));
        let text = run::read_scenario(&self.file)?;
        let Some(mut lab) = run::open_run(&self.file, &text) else { return Ok(EXIT_ERROR) };
        let (review, world) = (lab.review(), lab.world().clone());
        print(&review, &world, Some(&mut lab), &text, None, out)?;
        if let Some(junit) = &self.junit {
            write_junit(junit, &self.file, &review, &world, None)?;
        }
        Ok(if review.has_passed() { EXIT_SUCCESS } else { EXIT_CHECK_FAILED })
    }
}

/// Replays the recording of a test run, unless that would take too long.
pub(crate) fn replay(text: &str) -> Option<Lab> {
    (text.len() <= MAX_REPLAY_SCENARIO_BYTES).then(|| Player::open(text).ok()).flatten().map(|player| player.lab)
}

/// Prints the report. `lab` holds the run of the scenario `text`; it gives the causes, and for a failed run a link to the worst violation.
pub(crate) fn print(
    review: &RunReview,
    world: &World,
    lab: Option<&mut Lab>,
    text: &str,
    test_failure: Option<&str>,
    out: &mut impl Write,
) -> io::Result<()> {
    out.write_all(format_report(Lang::En, review, world, lab.as_deref(), test_failure).as_bytes())?;
    if review.count(Outcome::Broken) == 0 && test_failure.is_none() {
        return Ok(());
    }
    let Some(lab) = lab else {
        return writeln!(out, "The run is too long to trace its causes here. Record it with --save, and use `kafka-playground report`.");
    };
    let mut settled = review.settled_run(lab);
    let lab = settled.as_mut().unwrap_or(lab);
    review.first_timed_violation().and_then(|worst| worst.harmed_at()).into_iter().for_each(|at| lab.seek(at));
    print_link_hint("To replay it", lab, text, "", out)
}

/// Prints the phrase `why` followed by the link to a run, or by the name of a temporary file that holds a long link. `text` is the run's
/// scenario, and `view` is the page state that the link opens.
pub(crate) fn print_link_hint(why: &str, lab: &Lab, text: &str, view: &str, out: &mut impl Write) -> io::Result<()> {
    let title = Script::parse(text).map(|script| script.title().to_owned()).unwrap_or_default();
    match link::checked_link(lab, &title, view) {
        Ok(link) if link.len() <= MAX_PRINTED_LINK_BYTES => writeln!(out, "{why}, append this to the page's URL: #{link}"),
        Ok(link) => match link_file::write(&link) {
            Ok(file) => writeln!(out, "{why}, append the text of this file to the page's URL: {}", file.display()),
            Err(error) => writeln!(out, "The link to this run could not be written to a temporary file: {error}"),
        },
        Err(_) => writeln!(out, "This run is too long for a link. {why}, open its file in the lab; `serve --save FILE` writes one."),
    }
}

/// Writes a JUnit XML report with one test case per promise, and one for the user's test command if `command` is given. `command` is a
/// pair: the name of its program, and the failure message if there is one.
pub(crate) fn write_junit(
    file: &Path,
    name: &str,
    review: &RunReview,
    world: &World,
    command: Option<(&str, Option<&str>)>,
) -> io::Result<()> {
    let mut suite = TestSuite::new(name);
    let mut add = |name: String, status: TestCaseStatus| {
        let mut case = TestCase::new(name, status);
        case.set_classname("playground");
        suite.add_test_case(case);
    };
    let with_text = |mut status: TestCaseStatus, kind: &str, message: &str, details: &str| {
        status.set_message(message).set_type(kind).set_description(details);
        status
    };
    let failure =
        |kind: &str, message: &str, details: &str| with_text(TestCaseStatus::non_success(NonSuccessKind::Failure), kind, message, details);
    if let Some((command, wrong)) = command {
        add(command.to_owned(), wrong.map_or(TestCaseStatus::success(), |wrong| failure("broken", wrong, wrong)));
    }
    for verdict in &review.verdicts {
        let proof = promise::describe_evidence(Lang::En, verdict, |node| world.name(node)).text();
        let (promised, kind) = (promise::describe_promise(Lang::En, &verdict.promise).text(), outcome_word(verdict.outcome).of(Lang::En));
        let status = match verdict.outcome {
            Outcome::Kept => TestCaseStatus::success(),
            Outcome::Broken => failure(kind, &format!("Broken: {promised}"), &proof),
            Outcome::NotTested if review.fails_run(verdict) => failure(kind, &format!("Not tested: {promised}"), &proof),
            Outcome::NotTested => with_text(TestCaseStatus::skipped(), kind, &proof, &proof),
        };
        add(promised, status);
    }
    for (line, error) in &review.unapplied {
        let wrong = describe_unapplied(Lang::En, line, error.as_ref()).text();
        add(line.clone(), failure("not tested", &wrong, &wrong));
    }
    write_suite(file, suite)
}

/// Writes a JUnit XML file with one test suite.
pub(crate) fn write_suite(file: &Path, suite: TestSuite) -> io::Result<()> {
    let mut report = quick_junit::Report::new("playground");
    report.add_test_suite(suite);
    // The schema that Jenkins validates against does not allow `skipped` on the root element.
    let text = report.to_string().map_err(io::Error::other)?.replacen(&format!(r#" skipped="{}""#, report.skipped), "", 1);
    // XML forbids these two as well as the control characters, which `quick_junit` removes.
    write_file(file, &text.replace(['\u{fffe}', '\u{ffff}'], ""))
}

/// Removes the result file of an earlier run, so that it can't stand for a run that ends with an error.
pub(crate) fn remove_earlier_result(file: &Path) {
    // A path such as `/dev/stdout` must stay. Any other problem shows when the file is written.
    if file.symlink_metadata().is_ok_and(|metadata| metadata.is_file()) {
        _ = fs::remove_file(file);
    }
}

/// Writes a file. An error names its path.
pub(crate) fn write_file(file: &Path, text: &str) -> io::Result<()> {
    fs::write(file, text).map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", file.display())))
}
