//! The serializable input and results of a search. Reports from several machines can be merged.

use super::evidence::{Evidence, NotTestedReason, SearchOutcome};
use super::fault::{FaultDuration, FaultKind, NodeClass, NodeSelector};
use super::schedule::ReportedRun;
use crate::language::command::{Command, Promise};
use crate::sim::Micros;
use serde::{Deserialize, Serialize};

/// A number of random runs so large that the search continues until the user stops it.
pub const UNLIMITED_RANDOM_RUNS: usize = u32::MAX as usize;
/// More runs find rarer races, but delay every search that finds nothing.
const DEFAULT_RANDOM_RUNS_WITHIN_SCOPE: usize = 400;

/// The parameters of a search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchSpec {
    /// The scenario that sets up the cluster and its clients. Faults are injected after its end.
    pub scenario: String,
    /// The promise that the search tries to break.
    #[serde(with = "promise_as_line")]
    pub promise: Promise,
    /// The faults to try.
    pub kinds: Vec<FaultKind>,
    /// The nodes that may fail, each given by its name or its class (`brokers`, `controllers` or `clients`). Network links between these
    /// nodes may fail too.
    pub nodes: Vec<NodeSelector>,
    /// The faults and nodes to exclude from the search. A fault is given by its command, such as `cut 1 2`, a node by its name, such as
    /// `broker-2`, and a rack as `rack a`.
    pub spared: Vec<String>,
    /// How long a fault can last. Each fault is tried with each duration. If there are none, they are derived from the timeouts of the
    /// cluster and its clients.
    pub lasts: Vec<FaultDuration>,
    /// Commands to apply when the search begins. If there are none, producers send a few records each.
    #[serde(with = "commands_as_lines")]
    pub meanwhile: Vec<Command>,
    /// The topic that producers write to if `meanwhile` is empty. `None` means the topics that each producer has written to.
    pub topic: Option<String>,
    /// The maximum number of faults in one run.
    pub faults: usize,
    /// The maximum number of random runs after the systematic cases that have the same faults, but other times and other traffic.
    #[serde(default)]
    pub random_within_scope: usize,
    /// The number of further random runs, which also have more faults, other durations and slower links.
    pub random: usize,
    /// Whether to inject faults at every simulation step, and not only where a node's state changes. This slow mode verifies that the
    /// normal search skips no relevant case.
    pub every_step: bool,
    /// Whether to run a case even if an equivalent case has already been run.
    pub equal_states: bool,
}

impl SearchSpec {
    /// Creates the default search for a scenario: up to two broker faults, checking that no record is lost.
    pub fn new(scenario: &str) -> SearchSpec {
        SearchSpec {
            scenario: scenario.to_owned(),
            promise: Promise::NothingLost,
            kinds: FaultKind::DEFAULTS.to_vec(),
            nodes: vec![NodeSelector::Role(NodeClass::Brokers)],
            spared: Vec::new(),
            lasts: Vec::new(),
            meanwhile: Vec::new(),
            topic: None,
            faults: 2,
            random_within_scope: DEFAULT_RANDOM_RUNS_WITHIN_SCOPE,
            random: 0,
            every_step: false,
            equal_states: false,
        }
    }
}

/// One part of a search. A search can be split into equal shards that run in parallel; the field `of` is the number of shards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Shard {
    /// The zero-based index of this shard.
    pub index: u64,
    pub of: u64,
}

impl Shard {
    pub const ALL: Shard = Shard { index: 0, of: 1 };

    /// Returns this shard's range of indices among `count` items.
    pub(super) fn range(self, count: usize) -> std::ops::Range<usize> {
        let first = |index: u64| (count as u64 * index / self.of.max(1)) as usize;
        first(self.index)..first(self.index + 1)
    }

    /// Splits this shard into `count` smaller shards.
    pub fn split(self, count: u64) -> impl Iterator<Item = Shard> {
        (0..count).map(move |part| Shard { index: self.index * count + part, of: self.of * count })
    }
}

/// Counts of search cases, by result. A case is a sequence of faults with their injection times. It includes all durations of the faults
/// that are still active at the last injection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CaseTally {
    /// The cases that were simulated.
    pub run: u64,
    /// The cases that were skipped as equivalent to a simulated case.
    pub(crate) same: u64,
    /// The simulated or skipped cases that break the promise.
    pub broken: u64,
    /// The number of cases at the next search level that extend the cases in this tally by one fault.
    pub(crate) next: u64,
}

impl CaseTally {
    pub(super) fn add(&mut self, other: CaseTally) {
        self.run += other.run;
        self.same += other.same;
        self.broken += other.broken;
        self.next += other.next;
    }

    /// Returns this tally with all cases counted as skipped, for reuse in an equivalent state.
    pub(super) fn as_skipped(self) -> CaseTally {
        CaseTally { run: 0, same: self.run + self.same, ..self }
    }

    /// The number of cases that were either simulated or skipped as equivalent.
    pub fn tried_count(self) -> u64 {
        self.run + self.same
    }
}

/// The progress of all cases with a given number of faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchLevel {
    pub faults: usize,
    /// The total number of cases at this level. With several faults, it is an estimate until the level is done.
    pub cases: u64,
    pub tally: CaseTally,
    pub is_done: bool,
}

/// A run's first fault and its injection time, with the results of all cases that start with it. The page draws it as one square of a grid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstFaultCase {
    /// An index into the report's `faults`, which is also the row in the grid.
    pub fault: usize,
    /// The injection time, measured from the start of the run.
    pub at: Micros,
    /// `None` until the case has been explored at the current level.
    pub tally: Option<CaseTally>,
}

/// The parts of the cluster that a search leaves alone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeftOut {
    /// The kinds of faults that were asked for, but that none of the chosen nodes can have.
    #[serde(default)]
    pub kinds: Vec<FaultKind>,
    /// The entries of `spared` that name no fault of the search.
    #[serde(default)]
    pub unmatched: Vec<String>,
    /// Whether some timeout is so long that no default duration outlasts it.
    #[serde(default)]
    pub has_long_timeout: bool,
    /// Whether faults began at only some of the times ahead of a change that the scenario has scheduled.
    #[serde(default)]
    pub has_sampled_lead_times: bool,
    /// Whether racks fail, and ZooKeeper or some controller is in none of them.
    #[serde(default)]
    pub has_controllers_without_rack: bool,
    /// The node classes that were excluded from fault injection.
    pub roles: Vec<NodeClass>,
    /// The number of brokers that do not fail, because each of their partitions is placed like one that is examined, or has nothing to lose.
    pub brokers: usize,
    /// The topics that no client writes to during the search.
    pub topics: Vec<String>,
    /// Partitions that are placed unlike all written ones, but are too many to be written as well.
    pub partitions: Vec<String>,
    /// The producers that are given nothing to write, because they are not running when the search begins.
    pub stopped_producers: Vec<String>,
}

/// The progress and results of a search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchReport {
    pub question: SearchSpec,
    pub shares: Vec<Shard>,
    /// The name of each candidate fault, such as `kill 1`.
    pub faults: Vec<String>,
    /// The question's `meanwhile` commands, or else the default traffic.
    #[serde(with = "commands_as_lines")]
    pub traffic: Vec<Command>,
    /// The question's `lasts`, or else the durations that follow from the timeouts. They are in ascending order.
    pub durations: Vec<FaultDuration>,
    pub left_out: LeftOut,
    pub evidence: Evidence,
    pub levels: Vec<SearchLevel>,
    pub squares: Vec<FirstFaultCase>,
    /// The number of random runs within the scope in all shards together. Some searches make fewer than the question allows.
    #[serde(default)]
    pub random_within_scope: usize,
    /// The results of all random runs. Those within the scope come first.
    pub random: CaseTally,
    /// The mildest run within the scope that breaks the promise.
    pub found: Option<ReportedRun>,
    /// The found run with faults of milder kinds, if it breaks the promise too. These kinds may be outside the scope.
    pub milder: Option<ReportedRun>,
}

impl SearchReport {
    /// Whether a producer with acks=1 was merely lucky if no record was lost: with slower followers, one fault is enough.
    pub fn depends_on_timing(&self) -> bool {
        self.evidence.has_early_acks && self.question.promise.is_about_loss()
    }

    /// Whether the promise is kept, broken or not tested. It is kept only if the search is complete and has exercised the promise.
    pub fn outcome(&self) -> SearchOutcome {
        if self.found.is_some() || self.random.broken > 0 || self.levels.iter().any(|level| level.tally.broken > 0) {
            return SearchOutcome::Broken;
        }
        let is_started = self.levels.first().is_some_and(|level| level.is_done);
        let reason = self.evidence.traffic_gap(&self.question.promise).filter(|_| is_started);
        let optional = if self.question.random == UNLIMITED_RANDOM_RUNS { self.own_share(self.question.random) } else { 0 };
        let is_cut_short = self.random.run < self.planned_random_runs() - optional;
        let reason = reason.or((!self.is_finished() || is_cut_short).then_some(NotTestedReason::Unfinished));
        let reason = reason.or((!self.covers_all_shards()).then_some(NotTestedReason::OtherShards));
        let has_offsets = self.traffic.iter().any(|command| matches!(command.undeferred(), Command::Offsets { .. }));
        let lacks_pipeline = self.question.promise == Promise::EffectOnce && !has_offsets && self.evidence.kept_runs == 0;
        let reason = reason.or((lacks_pipeline && !self.evidence.is_already_broken).then_some(NotTestedReason::NoOffsetsInTraffic));
        reason.or_else(|| self.evidence.fault_gap()).map_or(SearchOutcome::Kept, SearchOutcome::NotTested)
    }

    /// Whether all cases with the allowed number of faults have been tried. Random runs may still follow.
    pub fn is_finished(&self) -> bool {
        self.levels.len() > self.question.faults && self.levels.iter().all(|level| level.is_done)
    }

    /// The number of random runs that belong to this report's shards.
    pub fn planned_random_runs(&self) -> u64 {
        self.own_share(self.random_within_scope) + self.own_share(self.question.random)
    }

    /// Whether a random run has gone beyond the scope.
    pub fn has_runs_beyond_scope(&self) -> bool {
        self.random.run > self.own_share(self.random_within_scope)
    }

    /// How many of `count` runs belong to this report's shards.
    fn own_share(&self, count: usize) -> u64 {
        self.shares.iter().map(|share| share.range(count).len() as u64).sum()
    }

    /// The kinds of the search's faults.
    pub fn tried_kinds(&self) -> Vec<FaultKind> {
        self.question.kinds.iter().copied().filter(|kind| !self.left_out.kinds.contains(kind)).collect()
    }

    /// The kinds of faults that destroy data and are outside the scope.
    pub fn untried_destructive_kinds(&self) -> Vec<FaultKind> {
        FaultKind::DESTRUCTIVE.into_iter().filter(|kind| !self.tried_kinds().contains(kind)).collect()
    }

    /// Whether this report's shards cover the whole search.
    pub fn covers_all_shards(&self) -> bool {
        // A shard covers the fractions from `index / of` to `(index + 1) / of`. The shards may have different sizes.
        let covers = |shard: &Shard, (at, of): (u64, u64)| (shard.index * of..(shard.index + 1) * of).contains(&(at * shard.of));
        let ends = self.shares.iter().map(|shard| (shard.index + 1, shard.of)).filter(|(end, of)| end < of);
        ends.chain([(0, 1)]).all(|fraction| self.shares.iter().any(|shard| covers(shard, fraction)))
    }

    /// Merges in the report of another shard of the same search.
    ///
    /// # Errors
    /// Fails if the reports have different specs or contain the same shard.
    pub fn merge(&mut self, other: SearchReport) -> Result<(), String> {
        if self.question != other.question {
            return Err("these are results of different questions".into());
        }
        if let Some(twice) = other.shares.iter().find(|share| self.shares.contains(share)) {
            return Err(format!("found share {}/{} twice", twice.index + 1, twice.of));
        }
        self.shares.extend(other.shares);
        self.shares.sort();
        let shared_levels = self.levels.len().min(other.levels.len());
        for level in other.levels {
            match self.levels.iter_mut().find(|own| own.faults == level.faults) {
                // Every shard starts with the same run without faults, so count it once.
                Some(own) if level.faults == 0 => own.is_done &= level.is_done,
                Some(own) => {
                    own.cases += level.cases;
                    own.tally.add(level.tally);
                    own.is_done &= level.is_done;
                }
                None => self.levels.push(level),
            }
        }
        // A shard that was stopped early has not reached the later levels.
        self.levels.iter_mut().skip(shared_levels).for_each(|level| level.is_done = false);
        // If a level breaks the promise, drop all later levels.
        if let Some(broken) = self.levels.iter().position(|level| level.tally.broken > 0) {
            self.levels.truncate(broken + 1);
        }
        for (own, square) in self.squares.iter_mut().zip(other.squares) {
            own.tally = own.tally.or(square.tally);
        }
        self.random.add(other.random);
        self.evidence.merge(other.evidence);
        let key = |found: &ReportedRun| (found.schedule.severity(), found.steps.clone());
        if other.found.as_ref().is_some_and(|other| self.found.as_ref().is_none_or(|own| key(other) < key(own))) {
            (self.found, self.milder) = (other.found, other.milder);
        }
        Ok(())
    }
}

/// Serializes a promise as a line of the scenario language.
mod promise_as_line {
    use super::Promise;
    use serde::{Deserialize, Deserializer, Serializer, de};

    pub(super) fn serialize<S: Serializer>(promise: &Promise, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(promise)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Promise, D::Error> {
        crate::search::parse_promise(&String::deserialize(deserializer)?).map_err(de::Error::custom)
    }
}

/// Serializes commands as lines of the scenario language.
mod commands_as_lines {
    use super::Command;
    use serde::{Deserialize, Deserializer, Serializer, de};

    pub(super) fn serialize<S: Serializer>(commands: &[Command], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(commands.iter().map(Command::to_string))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Command>, D::Error> {
        Vec::<String>::deserialize(deserializer)?.iter().map(|line| Command::parse(line).map_err(de::Error::custom)).collect()
    }
}
