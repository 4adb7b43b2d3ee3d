//! Checks the promises of a served cluster: for a test command, and for `GET /report`.

use crate::report;
use kafka_playground::judge::{Gap, Outcome, Recorder, Verdict};
use kafka_playground::lab::Lab;
use kafka_playground::lab::review::{RunReview, promises};
use kafka_playground::language::command::{Command, Outside, Promise};
use kafka_playground::scenario::error::LineError;
use kafka_playground::sim::{MILLISECOND, Micros};
use kafka_playground::text::Lang;
use kafka_playground::text::report::format_report;
use kafka_playground::world::World;
use std::fmt::Write;

/// The time allowed for the cluster to notice closed connections.
pub(super) const DISCONNECT_DELAY: Micros = 200 * MILLISECOND;
const REPLAY_HINT: &str = "To replay it, give the server the option --save FILE, and open that file in the lab.\n";

#[derive(Clone)]
pub(super) struct PromiseChecks {
    /// The promises that the scenario and later commands have declared.
    promises: Vec<Promise>,
    pub(super) recorder: Recorder,
    /// The faults and unreadable lines that the test sent and the cluster refused. A test may ignore the HTTP status.
    refused: Vec<(String, Option<LineError>)>,
    /// Whether the test has told a simulated producer to write. It then needs no client of its own to use the cluster.
    has_test_written: bool,
}

/// The result of a run for the test that uses it.
#[derive(Clone, Copy)]
pub(crate) enum RunOutcome {
    Passed,
    Failed,
    /// The test has neither connected nor written, so its clients may have used another cluster.
    Unused,
}

impl PromiseChecks {
    /// Begins with the run in `lab`, which the cluster continues.
    pub(super) fn new(lab: &Lab) -> PromiseChecks {
        PromiseChecks {
            promises: promises(lab.commands()),
            recorder: lab.recorder_since(&World::new()),
            refused: Vec::new(),
            has_test_written: false,
        }
    }

    /// Records a command that the cluster has accepted while it serves.
    pub(super) fn on_command(&mut self, command: &Command) {
        match command {
            Command::Promise(promise) => self.promises.push(promise.clone()),
            Command::Produce { .. } | Command::Send { .. } | Command::Rate { .. } => self.has_test_written = true,
            Command::After { command, .. } | Command::On { command, .. } if !matches!(**command, Command::Promise(_)) => {
                self.on_command(command)
            }
            _ => {}
        }
    }

    /// Records a line of the test that should have injected a fault.
    pub(super) fn on_refused(&mut self, line: &str, error: &LineError) {
        self.refused.push((line.to_owned(), Some(error.clone())));
    }

    /// Lets the cluster notice that the test's connections are closed.
    pub(super) fn finish(&mut self, world: &mut World) {
        world.advance_to(world.now + DISCONNECT_DELAY);
        let facts = world.drain_facts();
        self.recorder.on_facts(world, &facts);
    }

    pub(super) fn review(&self, world: &World) -> RunReview {
        let mut review = RunReview::new(&self.promises, &self.recorder, world);
        review.unapplied.extend(self.refused.iter().cloned());
        review
    }

    /// Returns the report that the run would get if its test ended now. It ends a copy of the run, so the cluster itself goes on.
    pub(super) fn report(mut self, mut world: World, mut recording: String, connections: &[u64]) -> (RunOutcome, String) {
        let closes = connections.iter().map(|&connection| Command::Outside(Outside::Close { connection }));
        let off = world.unapplied_commands().next().map(|_| Command::Off(None));
        for command in off.into_iter().chain(closes) {
            // Writing into a String cannot fail, and the world refuses neither command.
            _ = writeln!(recording, "{} {}", world.when(), world.for_recording(&command));
            _ = world.apply(&command);
        }
        self.finish(&mut world);
        _ = writeln!(recording, "{}", world.when());

        let review = self.review(&world);
        let is_unused = !review.report.has_external_clients && !self.has_test_written;
        let is_idle = |verdict: &Verdict| verdict.gap == Some(Gap::NothingToCheck);
        let outcome = match review.has_passed() {
            true if is_unused => RunOutcome::Unused,
            true => RunOutcome::Passed,
            false if self.promises.is_empty() && review.unapplied.is_empty() && review.verdicts.iter().all(is_idle) => RunOutcome::Unused,
            false => RunOutcome::Failed,
        };
        let lab = matches!(outcome, RunOutcome::Failed).then(|| report::replay(&recording)).flatten();
        let failure = is_unused.then_some("No client connected to the cluster");
        let text = format_report(Lang::En, &review, &world, lab.as_ref(), failure);
        // A link would need a file, and a test must leave none behind.
        (outcome, if review.count(Outcome::Broken) > 0 { text + REPLAY_HINT } else { text })
    }
}
