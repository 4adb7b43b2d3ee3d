//! How a run kept its promises: as text, as JUnit's XML, and as a link to its worst moment.

use kafka_playground::world::error::{ScenarioError};
use crate::{DIFFERS, GOOD, WRONG, lost, run};
use kafka_playground::lab::player::Player;
use kafka_playground::lab::review::Review;
use kafka_playground::lab::{Lab, link};
use kafka_playground::text::{Lang, promise};
use kafka_playground::world::World;
use kafka_playground::world::script::Script;
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// Longer links are cut off in too many places.
const LONGEST_LINK: usize = 8_000;
/// A run whose text is longer is not run again for its reasons and its link: that could take minutes.
const LONGEST_TEXT: usize = 3_000_000;

/// Say how a run kept its promises; exit with 1 if it broke one
///
/// Judges the promises in the scenario, or the usual ones (nothing-lost, stored-once, key-order), and prints the worst first.
/// `kafka-playground help promise` lists them all.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// A scenario, a link, or what `serve --save` kept; `-` reads standard input
    file: String,
    /// Also write the report as JUnit's XML
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
}

impl Options {
    pub(crate) fn print(&self, out: &mut impl Write) -> io::Result<u8> {
        let text = run::read(&self.file)?;
        let player = match Player::open(&text) {
            Ok(player) => player,
            Err(ScenarioError { line, cause: why }) => {
                eprintln!("{}:{line}: {why}", self.file);
                return Ok(WRONG);
            }
        };
        let (review, world) = (player.lab.review(), player.lab.world());
        print(&review, world, out)?;
        print_worst(&text, &review, out)?;
        if let Some(junit) = &self.junit {
            write_junit(junit, &self.file, &review, world, None)?;
        }
        Ok(if review.is_passed() { GOOD } else { DIFFERS })
    }
}

pub(crate) fn print(review: &Review, world: &World, out: &mut impl Write) -> io::Result<()> {
    out.write_all(promise::report(Lang::En, review, |node| world.name(node)).as_bytes())
}

/// Prints why the first broken promise was broken, and the link that opens the run at that moment, if it is short enough.
pub(crate) fn print_worst(text: &str, review: &Review, out: &mut impl Write) -> io::Result<()> {
    if text.len() > LONGEST_TEXT {
        return Ok(());
    }
    let Ok(mut player) = Player::open(text) else { return Ok(()) };
    if let Some(worst) = review.worst() {
        if let Some(question) = review.question(&worst.promise, [&World::new(), player.lab.world()]) {
            writeln!(out, "What led to the first broken promise:")?;
            lost::tell_why(&player.lab, &question, out)?;
        }
        worst.at().into_iter().for_each(|at| player.lab.seek(at));
    }
    put_behind("To replay it", &player.lab, text, "", out)
}

/// Prints the link of a run whose text is known, if it is short enough. `view` is what the page opens with it.
pub(crate) fn put_behind(why: &str, lab: &Lab, text: &str, view: &str, out: &mut impl Write) -> io::Result<()> {
    let title = Script::parse(text).map(|script| script.title().to_owned()).unwrap_or_default();
    let link = link::link(lab, &title, view);
    if link.len() <= LONGEST_LINK { writeln!(out, "{why}, put this behind the address of the page: #{link}") } else { Ok(()) }
}

/// Writes the promises as test cases. A command that was run with the cluster is one, too, with what is wrong with it.
pub(crate) fn write_junit(
    file: &Path,
    name: &str,
    review: &Review,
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
        let proof = || promise::proof(Lang::En, verdict, |node| world.name(node)).text();
        let promised = promise::promise(Lang::En, &verdict.promise).text();
        let wrong = (!verdict.is_kept).then(|| (format!("Broken: {promised}"), proof()));
        suite.add_test_case(case(promised, wrong));
    }
    for line in &review.in_vain {
        let wrong = "Nothing has set it off, so what it does was not tested.".to_owned();
        suite.add_test_case(case(line.to_string(), Some((wrong.clone(), wrong))));
    }
    let mut report = quick_junit::Report::new("playground");
    report.add_test_suite(suite);
    // The schema that Jenkins checks by has no such attribute at the root.
    let text = report.to_string().map_err(io::Error::other)?.replacen(r#" skipped="0""#, "", 1);
    fs::write(file, text)
}
