//! Evaluates a whole run: which promises were kept or broken, and what the clients experienced.

use super::why::Question;
use super::{Lab, Recorded, Replay};
use crate::kafka::record::TopicPartition;
use crate::world::World;
use crate::world::account::{Account, Report};
use crate::world::command::{Command, Promise};
use crate::world::promise::Verdict;
use crate::world::trace::Entry;
use std::rc::Rc;

/// The verdicts on a run's promises, and the report on its clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Review {
    /// Broken promises first.
    pub verdicts: Vec<Verdict>,
    pub report: Report,
    /// The `on` commands that never fired, so that their faults were not tested.
    pub in_vain: Vec<Rc<Command>>,
}

impl Review {
    /// If `promises` is empty, checks the default promises, which apply to every application.
    pub fn new(promises: &[Promise], account: &Account, world: &World) -> Review {
        let promises = if promises.is_empty() { &Promise::USUAL } else { promises };
        let report = account.report(world);
        let mut verdicts: Vec<Verdict> = promises.iter().map(|promise| promise.judge(&report, world)).collect();
        verdicts.sort_by_cached_key(|verdict| verdict.is_kept);
        Review { verdicts, report, in_vain: world.waits_in_vain().cloned().collect() }
    }

    /// Whether every promise was kept and every `on` command fired.
    pub fn is_passed(&self) -> bool {
        self.verdicts.iter().all(|verdict| verdict.is_kept) && self.in_vain.is_empty()
    }

    /// The "Why?" target that explains a promise broken between the worlds `before` and `end`.
    pub fn question(&self, promise: &Promise, [before, end]: [&World; 2]) -> Option<Question> {
        let new = |(partition, position): (&TopicPartition, _)| {
            (!before.ledger.fate(partition, position).lost).then(|| Question::Record(partition.clone(), position))
        };
        match promise {
            Promise::NothingLost => end.ledger.lost().find_map(new),
            Promise::NothingReadLost => end.ledger.lost_after_read().find_map(new),
            _ => self.verdicts.iter().find(|verdict| verdict.promise == *promise)?.fact().map(Question::Fact),
        }
    }

    /// The first broken promise that has an instant to show.
    pub fn worst(&self) -> Option<&Verdict> {
        self.verdicts.iter().filter(|verdict| !verdict.is_kept).find(|verdict| verdict.at().is_some())
    }
}

/// The promises among the recorded commands.
pub fn promises(commands: &[Recorded]) -> Vec<Promise> {
    let promise = |recorded: &Recorded| if let Command::Promise(promise) = &*recorded.command { Some(promise.clone()) } else { None };
    commands.iter().filter_map(promise).collect()
}

impl Lab {
    pub fn review(&self) -> Review {
        self.review_since(&World::new())
    }

    /// Reviews the part of the run after the earlier world `before`.
    pub fn review_since(&self, before: &World) -> Review {
        Review::new(&promises(self.commands()), &self.account_since(before), &self.end())
    }

    /// The [`Account`] from the earlier world `before` to the end of the run.
    pub fn account_since(&self, before: &World) -> Account {
        let mut account = Account::begin(before);
        let mut hear = |number: u64, entry: &Rc<Entry>| {
            if number >= before.fact_count {
                account.hear(number, entry);
            }
        };
        self.remember(&mut hear);
        (self.run.forgotten..).zip(&self.run.facts).for_each(|(number, entry)| hear(number, entry));
        account
    }

    /// Replays the beginning of the run and passes the facts that a long recording has dropped to the callback.
    pub(super) fn remember(&self, mut hear: impl FnMut(u64, &Rc<Entry>)) {
        let mut at = Replay::default();
        while at.world.fact_count < self.run.forgotten && at.step(&self.run.commands) {
            let facts = at.world.drain_facts();
            let first = at.world.fact_count - facts.len() as u64;
            let forgotten = (first..self.run.forgotten).zip(facts);
            forgotten.for_each(|(number, entry)| hear(number, &Rc::new(entry)));
        }
    }
}
