//! What the result of a search rests on: the records that were written, and the runs that were judged.

use super::report::SearchSpec;
use super::traffic::is_about_reads;
use crate::cluster::apply::Refusal;
use crate::judge::{ClientImpactReport, Note, Outcome, Verdict, Witness};
use crate::kafka::errors::ErrorCode;
use crate::lab::runner::ScenarioResult;
use crate::language::command::{Command, Promise};
use crate::sim::Micros;
use crate::world::World;
use serde::{Deserialize, Serialize};

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SearchOutcome {
    /// No run has broken the promise.
    Kept,
    Broken,
    NotTested(NotTestedReason),
}

/// Why a search has tested nothing, or not what was asked. This list is closed: harm that a search misses is a reason to widen its random
/// runs, or to list a limit in `docs/guides/data-loss.md`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NotTestedReason {
    /// Kafka refused a line of the scenario, so the cluster is not the one that the user described.
    Refused(RefusedLine),
    /// Even without a fault, no record was acknowledged in any of the scenario's topics.
    NothingWritten,
    /// No run gave the promise anything to check, for example because no consumer read a record.
    NothingToCheck,
    NoFaultStruck,
    /// The search was stopped, or is still running.
    Unfinished,
    /// The report covers only some shards of the search.
    OtherShards,
    /// A rolling restart can't begin, because a node is down or a replica is out of sync.
    Unhealthy,
}

/// A command of a scenario with the error that Kafka answered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefusedLine {
    pub command: String,
    pub error: String,
}

/// What the runs of a search have observed. The counts of records are those of the run without faults.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Evidence {
    pub refused: Option<RefusedLine>,
    /// The configurations that the scenario sets, and that the simulation ignores.
    pub unsimulated: Vec<String>,
    pub acknowledged: u64,
    pub sent_without_ack: u64,
    pub read: u64,
    /// The partitions with acknowledged records.
    pub written: Vec<String>,
    /// The number of runs with faults that kept the promise.
    pub kept_runs: u64,
    /// The number of those that neither kept nor broke it, for example because a fault prevented every write.
    pub open_runs: u64,
    /// For a promise about a time, the longest wait in any run that kept it.
    pub longest_wait: Micros,
}

impl Evidence {
    /// Begins with the `report` of the run without faults, and that of the `scenario` before it.
    pub(super) fn new(refused: Option<RefusedLine>, scenario: &ClientImpactReport, report: &ClientImpactReport) -> Evidence {
        let unsimulated =
            scenario.notes.iter().find_map(|note| if let Note::NotSimulated(names) = note { Some(names.clone()) } else { None });
        let written = report.partitions.iter().filter(|(_, tally)| tally.acknowledged > 0);
        Evidence {
            refused,
            unsimulated: unsimulated.unwrap_or_default(),
            acknowledged: report.total(|tally| tally.acknowledged),
            sent_without_ack: report.total(|tally| tally.sent_without_ack),
            read: report.total(|tally| tally.read),
            written: written.map(|(partition, _)| partition.to_string()).collect(),
            ..Evidence::default()
        }
    }

    /// Counts a run with faults.
    pub(super) fn on_verdict(&mut self, verdict: &Verdict) {
        match verdict.outcome {
            Outcome::Kept => {
                self.kept_runs += 1;
                self.longest_wait = self.longest_wait.max(verdict.witness.as_ref().map_or(0, Witness::duration));
            }
            Outcome::NotTested => self.open_runs += 1,
            Outcome::Broken => {}
        }
    }

    pub(super) fn merge(&mut self, other: &Evidence) {
        self.kept_runs += other.kept_runs;
        self.open_runs += other.open_runs;
        self.longest_wait = self.longest_wait.max(other.longest_wait);
    }

    /// Why the traffic does not test the spec's promise, if that is so.
    pub(super) fn traffic_gap(&self, spec: &SearchSpec) -> Option<NotTestedReason> {
        // Records that are never acknowledged can still be read, repeated or reordered.
        let can_do_without_acks = spec.promise != Promise::NothingLost;
        if self.acknowledged == 0 && !(can_do_without_acks && self.sent_without_ack > 0) {
            return Some(NotTestedReason::NothingWritten);
        }
        (is_about_reads(&spec.promise) && self.read == 0).then_some(NotTestedReason::NothingToCheck)
    }

    /// Whether the default traffic does not work even without a fault.
    pub(super) fn lacks_traffic(&self, spec: &SearchSpec) -> bool {
        spec.meanwhile.is_empty() && self.traffic_gap(spec).is_some()
    }
}

/// The first line of a scenario that failed to create a topic or a client, or to change a configuration.
pub(super) fn refused_in(ScenarioResult { script, answers, world, .. }: &ScenarioResult) -> Option<RefusedLine> {
    let mut answered = script.iter().flat_map(|script| &script.steps).zip(answers);
    let (step, answer) = answered.find(|(step, answer)| !answer.is_empty() && changes_cluster(&step.command, world))?;
    Some(RefusedLine { command: step.command.to_string(), error: answer.join(" ") })
}

/// A command that should have changed the cluster, also with `after` or `on`, and that Kafka has refused.
pub(super) fn refused_line(world: &World) -> Option<RefusedLine> {
    world.unapplied_commands().filter(|it| changes_cluster(&it.line, world)).find_map(|unapplied| {
        let error = match unapplied.refusal.as_ref()? {
            Refusal::Answered(error) => error.clone(),
            Refusal::Config(_) => ErrorCode::InvalidConfig.to_string(),
            _ => return None,
        };
        Some(RefusedLine { command: unapplied.line.to_string(), error })
    })
}

/// Whether the cluster differs from the one that the user described if Kafka has refused `command`.
fn changes_cluster(command: &Command, world: &World) -> bool {
    match command {
        Command::Producer { producer: name, .. } | Command::Consumer { consumer: name, .. } | Command::Share { consumer: name, .. } => {
            world.client(name).is_none_or(|node| !world.clients.contains_key(&node))
        }
        Command::Topic { .. } | Command::Config { .. } | Command::Partitions { .. } | Command::Reassign { .. } => true,
        Command::After { command, .. } | Command::On { command, .. } => changes_cluster(command, world),
        _ => false,
    }
}
