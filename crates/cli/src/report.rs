//! Reports which promises a run kept or broke: as text, as JUnit XML, and as a URL that opens the run at its worst violation.

use crate::{EXIT_CHECK_FAILED, EXIT_ERROR, EXIT_SUCCESS, lost, run};
use kafka_playground::lab::player::Player;
use kafka_playground::lab::review::RunReview;
use kafka_playground::lab::{Lab, link};
use kafka_playground::text::{Lang, promise};
use kafka_playground::world::World;
use kafka_playground::world::error::ScenarioError;
use kafka_playground::world::script::Script;
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// The maximum length of a printed link to a run. Many tools truncate longer URLs.
const MAX_LINK_BYTES: usize = 8_000;
/// The size limit for replaying a scenario. The replay finds the causes and builds the link, and could take minutes for a larger scenario.
const MAX_REPLAY_SCENARIO_BYTES: usize = 3_000_000;

/// Report which promises a run kept; exit with 1 if it broke one
///
/// Checks the promises in the scenario, or the default ones (nothing-lost, stored-once, key-order), and prints the worst result first.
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
        let text = run::read_scenario(&self.file)?;
        let player = match Player::open(&text) {
            Ok(player) => player,
            Err(ScenarioError { line, cause: why }) => {
                eprintln!("{}:{line}: {why}", self.file);
                return Ok(EXIT_ERROR);
            }
        };
        let (review, world) = (player.lab.review(), player.lab.world());
        print(&review, world, out)?;
        print_worst_violation(&text, &review, out)?;
        if let Some(junit) = &self.junit {
            write_junit(junit, &self.file, &review, world, None)?;
        }
        Ok(if review.has_passed() { EXIT_SUCCESS } else { EXIT_CHECK_FAILED })
    }
}

pub(crate) fn print(review: &RunReview, world: &World, out: &mut impl Write) -> io::Result<()> {
    out.write_all(promise::format_report(Lang::En, review, |node| world.name(node)).as_bytes())
}

/// Prints the cause of the first broken promise, and a link that opens the run at the time of the violation. Prints nothing for very long
/// scenarios.
pub(crate) fn print_worst_violation(text: &str, review: &RunReview, out: &mut impl Write) -> io::Result<()> {
    if text.len() > MAX_REPLAY_SCENARIO_BYTES {
        return Ok(());
    }
    let Ok(mut player) = Player::open(text) else { return Ok(()) };
    if let Some(worst) = review.first_timed_violation() {
        if let Some(question) = review.why_target(&worst.promise, [&World::new(), player.lab.world()]) {
            writeln!(out, "Cause of the first broken promise:")?;
            lost::print_causes(&player.lab, &question, out)?;
        }
        worst.worst_case_time().into_iter().for_each(|at| player.lab.seek(at));
    }
    print_link_hint("To replay it", &player.lab, text, "", out)
}

/// Prints the phrase `why` followed by the link to a run, unless the link is too long. `text` is the run's scenario, and `view` is the page
/// state that the link opens.
pub(crate) fn print_link_hint(why: &str, lab: &Lab, text: &str, view: &str, out: &mut impl Write) -> io::Result<()> {
    let title = Script::parse(text).map(|script| script.title().to_owned()).unwrap_or_default();
    let link = link::encode_link(lab, &title, view);
    if link.len() <= MAX_LINK_BYTES { writeln!(out, "{why}, append this to the page's URL: #{link}") } else { Ok(()) }
}

/// Writes a JUnit XML report with one test case per promise, and one for the user's test command if `command` is given. `command` is a
/// pair: the command line, and the failure message if there is one.
pub(crate) fn write_junit(
    file: &Path,
    name: &str,
    review: &RunReview,
    world: &World,
    command: Option<(&str, Option<String>)>,
) -> io::Result<()> {
    let case = |name: String, wrong: Option<(String, String)>| {
        let status = wrong.map_or(TestCaseStatus::success(), |(message, details)| {
            let mut status = TestCaseStatus::non_success(NonSuccessKind::Failure);
            status.set_message(message).set_type("broken").set_description(details);
            status
        });
        let mut case = TestCase::new(name, status);
        case.set_classname("playground");
        case
    };
    let mut suite = TestSuite::new(name);
    if let Some((command, wrong)) = command {
        suite.add_test_case(case(command.to_owned(), wrong.map(|wrong| (wrong.clone(), wrong))));
    }
    for verdict in &review.verdicts {
        let proof = || promise::describe_evidence(Lang::En, verdict, |node| world.name(node)).text();
        let promised = promise::describe_promise(Lang::En, &verdict.promise).text();
        let wrong = (!verdict.is_kept).then(|| (format!("Broken: {promised}"), proof()));
        suite.add_test_case(case(promised, wrong));
    }
    for line in &review.never_fired {
        let wrong = "This command was never triggered, so its effect was not tested.".to_owned();
        suite.add_test_case(case(line.to_string(), Some((wrong.clone(), wrong))));
    }
    let mut report = quick_junit::Report::new("playground");
    report.add_test_suite(suite);
    // The schema that Jenkins validates against does not allow `skipped` on the root element.
    let text = report.to_string().map_err(io::Error::other)?.replacen(r#" skipped="0""#, "", 1);
    fs::write(file, text)
}
