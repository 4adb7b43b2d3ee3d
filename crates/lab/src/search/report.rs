//! The serializable input and results of a search. Reports from several machines can be merged.

use super::evidence::{Evidence, NotTestedReason, SearchOutcome};
use super::fault::{FaultDuration, FaultKind, NodeClass, NodeSelector};
use super::risks::Risk;
use super::schedule::ReportedRun;
use crate::language::command::{Command, Promise};
use serde::{Deserialize, Serialize};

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
    /// The only topic that is written to if `meanwhile` is empty. `None` means all topics.
    pub topic: Option<String>,
    /// The maximum number of faults in one run.
    pub faults: usize,
    /// The maximum number of random runs for each number of faults.
    pub random_within_scope: usize,
    /// The number of further random runs, which also have more faults and slower links.
    pub random: usize,
    /// Whether to inject faults at every simulation step, and not only where a node's state changes. This slow mode verifies that the
    /// normal search skips no relevant case.
    pub every_step: bool,
    /// Whether to run a case even if an equivalent case has already been run.
    pub equal_states: bool,
    /// Whether the answer is about the cluster as it is, even if Kafka has refused a line of the scenario.
    pub ignores_refusals: bool,
}

impl SearchSpec {
    /// Creates the default search for a scenario: every kind of single fault of a broker, checking that no record is lost.
    pub fn new(scenario: &str) -> SearchSpec {
        SearchSpec {
            scenario: scenario.to_owned(),
            promise: Promise::NothingLost,
            kinds: FaultKind::ALL.map(|(_, kind)| kind).to_vec(),
            nodes: vec![NodeSelector::Role(NodeClass::Brokers)],
            spared: Vec::new(),
            lasts: Vec::new(),
            meanwhile: Vec::new(),
            topic: None,
            faults: 1,
            random_within_scope: DEFAULT_RANDOM_RUNS_WITHIN_SCOPE,
            random: 0,
            every_step: false,
            equal_states: false,
            ignores_refusals: false,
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

/// Counts of runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunTally {
    /// The runs that were simulated to their end and judged.
    pub run: u64,
    /// The forks that were skipped, because they had reached the state of an earlier one.
    pub same: u64,
    /// The runs that break the promise. A shard stops at its first.
    pub broken: u64,
}

impl RunTally {
    pub(super) fn add_run(&mut self, is_broken: bool) {
        self.run += 1;
        self.broken += u64::from(is_broken);
    }

    fn add(&mut self, other: RunTally) {
        self.run += other.run;
        self.same += other.same;
        self.broken += other.broken;
    }
}

/// The progress of the systematic runs with a given number of faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchLevel {
    pub faults: usize,
    /// The number of cases, each of which is a first fault with its time, and how many of them are finished.
    pub cases: u64,
    pub tried: u64,
    pub tally: RunTally,
    pub is_done: bool,
}

/// The parts of the cluster that a search leaves alone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeftOut {
    /// The kinds of faults that were asked for, but that none of the chosen nodes can have.
    pub kinds: Vec<FaultKind>,
    /// The entries of `spared` that name no fault of the search.
    pub unmatched: Vec<String>,
    /// The node classes that were excluded from fault injection.
    pub roles: Vec<NodeClass>,
    /// Whether racks fail, and ZooKeeper or some controller is in none of them.
    pub has_controllers_without_rack: bool,
    /// The number of brokers that fail only in random runs, because no examined partition depends on them.
    pub brokers: usize,
    /// The topics that get no record in the systematic runs.
    pub topics: Vec<String>,
    /// Partitions that differ from all examined ones, but are too many to be examined as well.
    pub partitions: Vec<String>,
}

/// The progress and results of a search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchReport {
    pub question: SearchSpec,
    pub shares: Vec<Shard>,
    /// The name of each fault of the systematic runs, such as `kill 1`.
    pub faults: Vec<String>,
    /// The commands with which the search has added clients that the scenario lacks.
    #[serde(with = "commands_as_lines")]
    pub own_clients: Vec<Command>,
    /// The question's `meanwhile` commands, or else the default traffic.
    #[serde(with = "commands_as_lines")]
    pub traffic: Vec<Command>,
    /// The question's `lasts`, or else the durations that follow from the timeouts. They are in ascending order.
    pub durations: Vec<FaultDuration>,
    /// The settings that are unsafe by themselves.
    pub risks: Vec<Risk>,
    pub left_out: LeftOut,
    pub evidence: Evidence,
    pub levels: Vec<SearchLevel>,
    pub random: RunTally,
    /// Whether all runs were made. A search that has found a run stops before that.
    pub is_finished: bool,
    /// The first run that breaks the promise.
    pub found: Option<ReportedRun>,
}

impl SearchReport {
    /// Whether the promise is kept, broken or not tested. It is kept only if the search is complete and has exercised the promise.
    pub fn outcome(&self) -> SearchOutcome {
        let Evidence { refused, kept_runs, open_runs, .. } = &self.evidence;
        let reason = match (refused, self.evidence.traffic_gap(&self.question)) {
            _ if self.found.is_some() => return SearchOutcome::Broken,
            _ if !self.is_finished => NotTestedReason::Unfinished,
            (Some(refused), _) => NotTestedReason::Refused(refused.clone()),
            (_, Some(gap)) => gap,
            _ if !self.covers_all_shards() => NotTestedReason::OtherShards,
            _ if kept_runs + open_runs == 0 => NotTestedReason::NoFaultStruck,
            _ if *kept_runs == 0 => NotTestedReason::NothingToCheck,
            _ => return SearchOutcome::Kept,
        };
        SearchOutcome::NotTested(reason)
    }

    /// The kinds of the search's faults.
    pub fn tried_kinds(&self) -> Vec<FaultKind> {
        self.question.kinds.iter().copied().filter(|kind| !self.left_out.kinds.contains(kind)).collect()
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
                Some(_) if level.faults == 0 => {}
                Some(own) => {
                    (own.cases, own.tried, own.is_done) = (own.cases + level.cases, own.tried + level.tried, own.is_done && level.is_done);
                    own.tally.add(level.tally);
                }
                None => self.levels.push(level),
            }
        }
        // A shard that was stopped early has not reached the later levels.
        self.levels.iter_mut().skip(shared_levels).for_each(|level| level.is_done = false);
        self.random.add(other.random);
        self.evidence.merge(&other.evidence);
        self.is_finished &= other.is_finished;
        self.found = self.found.take().into_iter().chain(other.found).min_by_key(|found| found.position);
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
