//! Evaluates a whole run: which promises were kept or broken, and what the clients experienced.

use super::why::WhyTarget;
use super::{Lab, RecordedCommand, Replay};
use crate::kafka::record::TopicPartition;
use crate::world::World;
use crate::world::account::{ClientAccounting, ClientImpactReport};
use crate::world::command::{Command, Promise};
use crate::world::promise::PromiseVerdict;
use crate::world::trace::TraceEntry;
use std::rc::Rc;

/// The verdicts on a run's promises, and the report on its clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunReview {
    /// The verdict on each promise, with broken promises first.
    pub verdicts: Vec<PromiseVerdict>,
    pub report: ClientImpactReport,
    /// The `on` commands that never fired. The faults that they would inject remain untested.
    pub never_fired: Vec<Rc<Command>>,
}

impl RunReview {
    /// Checks `promises` against the run. If `promises` is empty, checks the default promises, which apply to every application.
    pub fn new(promises: &[Promise], account: &ClientAccounting, world: &World) -> RunReview {
        let promises = if promises.is_empty() { &Promise::DEFAULTS } else { promises };
        let report = account.report(world);
        let mut verdicts: Vec<PromiseVerdict> = promises.iter().map(|promise| promise.evaluate(&report, world)).collect();
        verdicts.sort_by_cached_key(|verdict| verdict.is_kept);
        RunReview { verdicts, report, never_fired: world.never_fired().cloned().collect() }
    }

    /// Whether every promise was kept and every `on` command fired.
    pub fn has_passed(&self) -> bool {
        self.verdicts.iter().all(|verdict| verdict.is_kept) && self.never_fired.is_empty()
    }

    /// Returns the record or fact that the "Why?" panel should explain for a broken promise. `before` and `end` are the worlds at the start
    /// and end of the reviewed period.
    pub fn why_target(&self, promise: &Promise, [before, end]: [&World; 2]) -> Option<WhyTarget> {
        let new = |(partition, position): (&TopicPartition, _)| {
            (!before.ledger.fate(partition, position).lost).then(|| WhyTarget::Record(partition.clone(), position))
        };
        match promise {
            Promise::NothingLost => end.ledger.lost_after_ack().find_map(new),
            Promise::NothingReadLost => end.ledger.lost_after_read().find_map(new),
            _ => self.verdicts.iter().find(|verdict| verdict.promise == *promise)?.worst_case_fact().map(WhyTarget::Fact),
        }
    }

    /// Returns the verdict of the first broken promise that has a known violation time.
    pub fn first_timed_violation(&self) -> Option<&PromiseVerdict> {
        self.verdicts.iter().filter(|verdict| !verdict.is_kept).find(|verdict| verdict.worst_case_time().is_some())
    }
}

/// The promises among the recorded commands.
pub fn promises(commands: &[RecordedCommand]) -> Vec<Promise> {
    let promise =
        |recorded: &RecordedCommand| if let Command::Promise(promise) = &*recorded.command { Some(promise.clone()) } else { None };
    commands.iter().filter_map(promise).collect()
}

impl Lab {
    pub fn review(&self) -> RunReview {
        self.review_since(&World::new())
    }

    /// Reviews the part of the run after the earlier world `before`.
    pub fn review_since(&self, before: &World) -> RunReview {
        RunReview::new(&promises(self.commands()), &self.account_since(before), &self.world_at_end())
    }

    /// Returns the client accounting for the part of the run after the earlier world `before`.
    pub fn account_since(&self, before: &World) -> ClientAccounting {
        let mut account = ClientAccounting::begin(before);
        let mut hear = |number: u64, entry: &Rc<TraceEntry>| {
            if number >= before.fact_count {
                account.on_fact(number, entry);
            }
        };
        self.replay_dropped_facts(&mut hear);
        (self.run.dropped_facts..).zip(&self.run.facts).for_each(|(number, entry)| hear(number, entry));
        account
    }

    /// Replays the beginning of the run to recover the facts that a long recording has dropped, and passes each fact to the callback.
    pub(super) fn replay_dropped_facts(&self, mut hear: impl FnMut(u64, &Rc<TraceEntry>)) {
        let mut at = Replay::default();
        while at.world.fact_count < self.run.dropped_facts && at.step(&self.run.commands) {
            let facts = at.world.drain_facts();
            let first = at.world.fact_count - facts.len() as u64;
            let forgotten = (first..self.run.dropped_facts).zip(facts);
            forgotten.for_each(|(number, entry)| hear(number, &Rc::new(entry)));
        }
    }
}
