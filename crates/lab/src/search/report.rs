//! What a search has tried and found, as plain values. Those of several machines can be merged.

use super::fault::{Kind, NodeSelector, Role};
use super::schedule::Found;
use crate::sim::Micros;
use crate::world::command::{Command, Promise};
use serde::{Deserialize, Serialize};

/// What somebody wants to know.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    /// Makes the cluster and its clients. From its end on, faults strike.
    pub scenario: String,
    /// The promise that the search tries to break.
    #[serde(with = "promise_as_line")]
    pub promise: Promise,
    /// The faults to try.
    pub kinds: Vec<Kind>,
    /// Who may fail: names of nodes, or `brokers`, `controllers` and `clients`. Links between them may fail too.
    pub nodes: Vec<NodeSelector>,
    /// What is left out: faults by their commands, such as `cut 1 2`, and nodes by their names, such as `broker-2`.
    pub spared: Vec<String>,
    /// How long each fault lasts.
    pub lasts: Option<Micros>,
    /// Commands that are given when the search begins. Without any, a producer sends two records.
    #[serde(with = "commands_as_lines")]
    pub meanwhile: Vec<Command>,
    /// The topic of those two records, if not the one that the producer has written to last.
    pub topic: Option<String>,
    /// How many faults there are at most in one run.
    pub faults: usize,
    /// How many random runs follow.
    pub random: usize,
    /// Whether faults strike at every step of the cluster, and not only where something changes. This and the next take long, and check what is
    /// left out otherwise.
    pub every_step: bool,
    /// Whether a fault is tried again in a state that is equal to an earlier one.
    pub equal_states: bool,
}

impl Question {
    /// The usual question about the cluster that a scenario makes.
    pub fn new(scenario: &str) -> Question {
        Question {
            scenario: scenario.to_owned(),
            promise: Promise::NothingLost,
            kinds: Kind::USUAL.to_vec(),
            nodes: vec![NodeSelector::Role(Role::Brokers)],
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

/// A part of a search: one of `of` equal ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Share {
    /// From 0.
    pub index: u64,
    pub of: u64,
}

impl Share {
    pub const ALL: Share = Share { index: 0, of: 1 };

    /// What this share has of `count` things.
    pub(super) fn range(self, count: usize) -> std::ops::Range<usize> {
        let first = |index: u64| (count as u64 * index / self.of.max(1)) as usize;
        first(self.index)..first(self.index + 1)
    }

    /// The parts of a share that is divided once more.
    pub fn parts(self, count: u64) -> impl Iterator<Item = Share> {
        (0..count).map(move |part| Share { index: self.index * count + part, of: self.of * count })
    }
}

/// How many cases there were.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    /// Those that were run.
    pub run: u64,
    /// Those that are the same as one that was run.
    pub same: u64,
    /// Those of both that break the promise.
    pub broken: u64,
    /// How many cases there are with one fault more.
    pub next: u64,
}

impl Tally {
    pub(super) fn add(&mut self, other: Tally) {
        self.run += other.run;
        self.same += other.same;
        self.broken += other.broken;
        self.next += other.next;
    }

    /// The same cases once more.
    pub(super) fn again(self) -> Tally {
        Tally { run: 0, same: self.run + self.same, ..self }
    }

    pub fn tried(self) -> u64 {
        self.run + self.same
    }
}

/// All runs with a certain number of faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Level {
    pub faults: usize,
    /// How many cases there are.
    pub cases: u64,
    pub tally: Tally,
    pub is_done: bool,
}

/// A fault at an instant, with all others that strike after it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Square {
    /// The row: an index of [`Report::faults`].
    pub fault: usize,
    /// Since the run began.
    pub at: Micros,
    /// `None` until it has been tried at the present level.
    pub tally: Option<Tally>,
}

/// What was tried, and what was found.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    pub question: Question,
    pub shares: Vec<Share>,
    /// The faults by their commands.
    pub faults: Vec<String>,
    /// The roles whose nodes never fail.
    pub other_roles: Vec<Role>,
    /// The topics that nobody writes to while faults strike.
    pub other_topics: Vec<String>,
    pub levels: Vec<Level>,
    pub squares: Vec<Square>,
    pub random: Tally,
    /// The mildest run that breaks the promise.
    pub found: Option<Found>,
}

impl Report {
    /// Whether its shares are the whole search.
    pub fn is_whole(&self) -> bool {
        // Shares of different sizes have a common measure.
        let of = self.shares.iter().map(|share| share.of).max().unwrap_or(1);
        let mut parts: Vec<u64> = self.shares.iter().flat_map(|share| share.parts(of / share.of.max(1))).map(|part| part.index).collect();
        parts.sort_unstable();
        parts.dedup();
        parts.len() as u64 == of
    }

    /// Takes in what another share of the same search has tried and found.
    ///
    /// # Errors
    /// Why they don't belong together.
    pub fn merge(&mut self, other: Report) -> Result<(), String> {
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
                // Every share begins with the run without a fault.
                Some(_) if level.faults == 0 => {}
                Some(own) => {
                    own.cases += level.cases;
                    own.tally.add(level.tally);
                    own.is_done &= level.is_done;
                }
                None => self.levels.push(level),
            }
        }
        // Nobody needs more faults than it takes.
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

/// In JSON, a promise is its line of the scenario language.
mod promise_as_line {
    use super::Promise;
    use serde::{Deserialize, Deserializer, Serializer, de};

    pub(super) fn serialize<S: Serializer>(promise: &Promise, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(promise)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Promise, D::Error> {
        crate::search::promise(&String::deserialize(deserializer)?).map_err(de::Error::custom)
    }
}

/// In JSON, commands are their lines of the scenario language.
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
