//! The command line: runs scenarios, quiz questions and fault searches outside the browser, and reads the metadata logs of real clusters.
#![allow(clippy::disallowed_methods)] // Only the core must not read the clock.

mod compare;
#[cfg(any(test, feature = "dev-tools"))]
mod dev_tools;
mod diff;
mod explore;
mod incident;
mod interrupt;
mod link_file;
mod lost;
mod question;
mod report;
mod run;
mod search;
mod serve;

pub use serve::server::{CommandError, Server};

use clap::{Parser, Subcommand};
use kafka_playground::text::{Lang, help};
use std::io::{self, BufWriter, Write};
use std::panic;
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};

/// See, break and understand Apache Kafka: a deterministic simulation. Without a command, opens the playground in your browser.
#[derive(Parser)]
#[command(name = "kafka-playground", version, disable_help_subcommand = true, max_term_width = 140, after_help = AFTER_HELP)]
struct Cli {
    #[command(subcommand)]
    command: Option<Command>,
}

const AFTER_HELP: &str = "\
Exit codes: 0 success; 1 an answer or a run differs, an invariant is broken, or a promise is broken or not tested; 2 a file or line is invalid or unreadable, or a command is rejected.

Example: printf 'cluster brokers=3\\ntopic orders partitions=2 replication=3\\ndescribe topic orders\\n' | kafka-playground run -";

// Subcommands without a doc comment take their help text from their argument struct. A doc comment here would override it.
#[derive(Subcommand)]
enum Command {
    Run(run::RunArgs),
    Serve(Box<serve::ServeArgs>),
    Explore(Box<explore::ExploreArgs>),
    /// Analyze a real cluster's metadata log and report its incidents, most severe first
    Incident(incident::IncidentArgs),
    Report(report::ReportArgs),
    Compare(compare::CompareArgs),
    /// List the acknowledged records that a run lost, with the cause; exit with 1 unless the run shows that there are none
    Lost {
        /// A scenario file, a link, or a recording from `serve --save`; `-` reads standard input
        file: String,
    },
    /// Run a scenario and print its URL fragment. Append the fragment to the page's URL to open the run
    Link {
        /// A scenario file; `-` reads standard input
        file: String,
    },
    /// Check, combine and draft quiz questions for learners
    #[command(subcommand)]
    Question(question::QuestionCommand),
    Search(Box<search::SearchArgs>),
    #[cfg(any(test, feature = "dev-tools"))]
    #[command(flatten)]
    DevTool(dev_tools::DevTool),
    #[command(hide = true)]
    Watchdog(serve::WatchdogArgs),
    /// List the scenario commands with an example each, or explain one command
    Help {
        command: Option<String>,
    },
}

/// Process exit codes, in order of severity. `AFTER_HELP` describes when each is used.
const EXIT_SUCCESS: u8 = 0;
const EXIT_CHECK_FAILED: u8 = 1;
const EXIT_ERROR: u8 = 2;

/// Runs the command line with the arguments of this process.
pub fn main() -> ExitCode {
    static HAS_PANICKED: AtomicBool = AtomicBool::new(false);
    // A panic ends only its own thread. The result of the other threads must not count as a success then.
    let print_panic = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        HAS_PANICKED.store(true, Ordering::Relaxed);
        print_panic(info);
    }));
    let mut out = BufWriter::new(IgnoreClosedPipe(io::stdout().lock()));
    let code = match Cli::parse().command {
        None => serve::site::run(&mut out),
        Some(Command::Watchdog(watchdog)) => watchdog.run(),
        Some(Command::Run(run)) => run.run(&mut out),
        Some(Command::Serve(serve)) => serve.run(&mut out),
        Some(Command::Explore(explore)) => explore.run(&mut out),
        Some(Command::Incident(options)) => options.print(&mut out),
        Some(Command::Report(options)) => options.print(&mut out),
        Some(Command::Compare(compare)) => compare.print(&mut out),
        Some(Command::Lost { file }) => lost::print(&file, &mut out),
        Some(Command::Link { file }) => run::print_link(&file, &mut out),
        Some(Command::Question(command)) => command.run(&mut out),
        Some(Command::Search(search)) => search.run(&mut out),
        #[cfg(any(test, feature = "dev-tools"))]
        Some(Command::DevTool(tool)) => tool.run(&mut out),
        Some(Command::Help { command }) => {
            let lines = help(Lang::En, &format!("help {}", command.unwrap_or_default())).unwrap_or_default();
            lines.iter().try_for_each(|line| writeln!(out, "{line}")).map(|()| EXIT_SUCCESS)
        }
    };
    match code.and_then(|code| out.flush().map(|()| code)) {
        Ok(_) if HAS_PANICKED.load(Ordering::Relaxed) => ExitCode::from(EXIT_ERROR),
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            eprintln!("kafka-playground: {error}");
            ExitCode::from(EXIT_ERROR)
        }
    }
}

/// Discards the output once its reader has gone (`| head`), so that the command still finishes and returns its exit code.
struct IgnoreClosedPipe<W>(W);

impl<W: Write> Write for IgnoreClosedPipe<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes).or_else(|error| if error.kind() == io::ErrorKind::BrokenPipe { Ok(bytes.len()) } else { Err(error) })
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush().or_else(|error| if error.kind() == io::ErrorKind::BrokenPipe { Ok(()) } else { Err(error) })
    }
}

/// Writes an `Ok` text to `out` or an `Err` message to stderr, and returns the matching exit code.
fn print_result(text: Result<String, String>, out: &mut impl Write) -> io::Result<u8> {
    match text {
        Ok(text) => out.write_all(text.as_bytes()).map(|()| EXIT_SUCCESS),
        Err(error) => {
            eprintln!("{error}");
            Ok(EXIT_ERROR)
        }
    }
}

/// Runs the examples of the guide as doctests.
#[cfg(doctest)]
#[doc = include_str!("../../../docs/guides/rust.md")]
struct RustGuide;

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    // clap detects duplicate option names and similar mistakes only when the affected subcommand is used.
    #[test]
    fn every_command_can_be_parsed() {
        Cli::command().debug_assert();
    }
}
