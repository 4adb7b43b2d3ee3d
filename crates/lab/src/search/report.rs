//! The serializable input and results of a search. Reports from several machines can be merged.

use super::fault::{FaultKind, NodeClass, NodeSelector};
use super::schedule::ReportedRun;
use crate::sim::Micros;
use crate::world::command::{Command, Promise};
use serde::{Deserialize, Serialize};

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
    /// The faults and nodes to exclude from the search. A fault is given by its command, such as `cut 1 2`, and a node by its name, such as
    /// `broker-2`.
    pub spared: Vec<String>,
    /// How long each fault lasts. `None` derives the duration from the broker session timeout.
    pub lasts: Option<Micros>,
    /// Commands to apply when the search begins. If there are none, producers send two records each.
    #[serde(with = "commands_as_lines")]
    pub meanwhile: Vec<Command>,
    /// The topic that producers write to if `meanwhile` is empty. `None` means the topic that each producer last wrote to.
    pub topic: Option<String>,
    /// The maximum number of faults in one run.
    pub faults: usize,
    /// The number of random runs after the exhaustive search.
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
            lasts: None,
            meanwhile: Vec::new(),
            topic: None,
            faults: 2,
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

/// Counts of search cases, by result.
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
    /// The total number of cases at this level.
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

/// The progress and results of a search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchReport {
    pub question: SearchSpec,
    pub shares: Vec<Shard>,
    /// The command of each candidate fault, such as `kill 1`.
    pub faults: Vec<String>,
    /// The node classes that were excluded from fault injection.
    pub other_roles: Vec<NodeClass>,
    /// The topics that no client writes to during the search.
    pub other_topics: Vec<String>,
    pub levels: Vec<SearchLevel>,
    pub squares: Vec<FirstFaultCase>,
    pub random: CaseTally,
    /// The mildest run that breaks the promise.
    pub found: Option<ReportedRun>,
}

impl SearchReport {
    /// Whether this report's shards cover the whole search.
    pub fn covers_all_shards(&self) -> bool {
        // Split all shards to the finest size, so that shards of different sizes can be compared.
        let of = self.shares.iter().map(|share| share.of).max().unwrap_or(1);
        let mut parts: Vec<u64> = self.shares.iter().flat_map(|share| share.split(of / share.of.max(1))).map(|part| part.index).collect();
        parts.sort_unstable();
        parts.dedup();
        parts.len() as u64 == of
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
        for level in other.levels {
            match self.levels.iter_mut().find(|own| own.faults == level.faults) {
                // Every shard starts with the same run without faults, so count it once.
                Some(_) if level.faults == 0 => {}
                Some(own) => {
                    own.cases += level.cases;
                    own.tally.add(level.tally);
                    own.is_done &= level.is_done;
                }
                None => self.levels.push(level),
            }
        }
        // If a level breaks the promise, drop all later levels.
        if let Some(broken) = self.levels.iter().position(|level| level.tally.broken > 0) {
            self.levels.truncate(broken + 1);
        }
        for (own, square) in self.squares.iter_mut().zip(other.squares) {
            own.tally = own.tally.or(square.tally);
        }
        self.random.add(other.random);
        let found = [self.found.take(), other.found].into_iter().flatten();
        self.found = found.min_by_key(|found| (found.kinds.len(), found.clone()));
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
