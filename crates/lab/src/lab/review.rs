//! Evaluates a whole run: which promises were kept or broken, and what the clients experienced.

use super::why::WhyTarget;
use super::{Lab, RecordedCommand, Replay};
use crate::cluster::trace::TraceEntry;
use crate::kafka::record::TopicPartition;
use crate::language::command::{Command, Promise};
use crate::scenario::error::LineError;
use crate::sim::Micros;
use crate::world::World;
use crate::world::account::{ClientAccounting, ClientImpactReport, EarlierRun, Finding};
use crate::world::promise::{Outcome, PromiseVerdict};
use std::ops::Range;
use std::rc::Rc;

/// The verdicts on a run's promises, and the report on its clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunReview {
    /// The verdict on each promise: broken ones first, kept ones last. Default promises that do not apply to the run are left out.
    pub verdicts: Vec<PromiseVerdict>,
    /// Verdicts that show harm which no promise of the run covers. They do not fail the run.
    pub other_harm: Vec<PromiseVerdict>,
    pub report: ClientImpactReport,
    /// The faults that never struck and the commands that Kafka refused, each with the reason if it was refused.
    pub unapplied: Vec<(String, Option<LineError>)>,
    has_own_promises: bool,
}

impl RunReview {
    /// Checks `promises` against the run. If `promises` is empty, checks the default promises, which apply to every application.
    pub fn new(promises: &[Promise], account: &ClientAccounting, world: &World) -> RunReview {
        let (has_own_promises, report) = (!promises.is_empty(), account.report(world));
        let distinct = promises.iter().enumerate().filter(|(at, promise)| !promises[..*at].contains(promise));
        let promises = if has_own_promises { distinct.map(|(_, promise)| promise.clone()).collect() } else { Promise::DEFAULTS.to_vec() };
        let mut verdicts: Vec<PromiseVerdict> = promises.iter().map(|promise| promise.evaluate(&report, world)).collect();
        verdicts.retain(|of| {
            has_own_promises || of.outcome != Outcome::NotTested || of.finding.is_some() || of.promise == Promise::NothingLost
        });
        verdicts.sort_by_cached_key(|verdict| verdict.outcome);
        let others = Promise::DEFAULTS.into_iter().chain([Promise::NothingReadLost, Promise::StoredOnce]);
        let mut other_harm: Vec<_> = others.filter(|other| !promises.contains(other)).map(|other| other.evaluate(&report, world)).collect();
        // Only `read-within` covers a consumer without a group.
        let unlimited = Promise::ReadWithin(Micros::MAX).evaluate(&report, world);
        other_harm.extend((unlimited.finding == Some(Finding::SkippedWithoutGroup)).then_some(unlimited));
        // A client learns of any other failed write.
        if let records @ 1.. = report.findings.count(Finding::DeadLetterFailed) {
            let of_writes = Promise::WriteWithin(Micros::MAX).evaluate(&report, world);
            other_harm.push(PromiseVerdict { finding: Some(Finding::DeadLetterFailed), records, worst: None, ..of_writes });
        }
        let is_new = |other: &PromiseVerdict| verdicts.iter().all(|verdict| verdict.finding != other.finding);
        other_harm.retain(|other| (other.outcome == Outcome::Broken && is_new(other)) || other.missing_without_ack > 0);
        let unapplied = world.unapplied_commands().map(|of| (of.line.to_string(), of.refusal.clone().map(LineError::Refused)));
        let unapplied = unapplied.chain(account.faults_without_client(world).map(|line| (line, None))).collect();
        RunReview { verdicts, other_harm, report, unapplied, has_own_promises }
    }

    /// The number of promises with this outcome.
    pub fn count(&self, outcome: Outcome) -> usize {
        self.verdicts.iter().filter(|verdict| verdict.outcome == outcome).count()
    }

    /// Whether every fault struck and no verdict fails the run.
    pub fn has_passed(&self) -> bool {
        self.unapplied.is_empty() && !self.verdicts.iter().any(|verdict| self.fails_run(verdict))
    }

    /// Whether a verdict fails the run. The run's own promises must be tested. Without any, it is enough that one default promise was
    /// tested, or that an external client connected, as long as the recording is complete and no doubt suggests harm.
    pub fn fails_run(&self, verdict: &PromiseVerdict) -> bool {
        match verdict.outcome {
            Outcome::Broken => true,
            Outcome::NotTested if verdict.finding.is_some_and(|doubt| doubt.suggests_harm() || Finding::RUN_DOUBTS.contains(&doubt)) => {
                true
            }
            Outcome::NotTested => self.has_own_promises || (self.count(Outcome::Kept) == 0 && !self.report.coverage.has_external_clients),
            Outcome::Kept => false,
        }
    }

    /// Returns the record or fact that the "Why?" panel should explain for a broken promise. `before` and `end` are the worlds at the start
    /// and end of the reviewed period.
    pub fn why_target(&self, promise: &Promise, [before, end]: [&World; 2]) -> Option<WhyTarget> {
        let verdict = self.verdicts.iter().chain(&self.other_harm).find(|verdict| verdict.promise == *promise)?;
        let new = |(partition, position): (&TopicPartition, _)| {
            (!before.ledger.fate(partition, position).lost).then(|| WhyTarget::Record(partition.clone(), position))
        };
        let first_lost = || self.report.lost.first().map(|(partition, position)| WhyTarget::Record(partition.clone(), *position));
        match verdict.finding? {
            Finding::Lost => first_lost(),
            Finding::LostAfterRead => end.ledger.lost_after_read().find_map(new),
            Finding::Skipped | Finding::SkippedInput => verdict.worst_case_fact().map(WhyTarget::Fact).or_else(first_lost),
            _ => verdict.worst_case_fact().map(WhyTarget::Fact),
        }
    }

    /// Returns the verdict of the first broken promise that has a known violation time.
    pub fn first_timed_violation(&self) -> Option<&PromiseVerdict> {
        self.verdicts.iter().filter(|verdict| verdict.outcome == Outcome::Broken).find(|verdict| verdict.worst_case_time().is_some())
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
        let mut account = ClientAccounting::begin_after(before, self.earlier_run(before));
        if self.commands().first().is_some_and(|first| matches!(*first.command, Command::World(_))) {
            self.world_before(1).iter().for_each(|world| account.on_stored_world(world));
        }
        self.gap().into_iter().for_each(|gap| account.add_gap(gap));
        self.with_facts(account, before.fact_count..u64::MAX)
    }

    /// Accounts for the run up to `world`, which is one of its states. Returns `None` if `world` has no facts yet, or if the
    /// recording has dropped facts and no topic is compacted. Replaying the dropped facts is slow.
    pub fn earlier_run(&self, world: &World) -> Option<EarlierRun> {
        let is_wanted = world.fact_count > 0 && (self.run.dropped_facts == 0 || world.may_compact());
        is_wanted.then(|| EarlierRun::new(world, self.with_facts(ClientAccounting::begin(&World::new()), 0..world.fact_count)))
    }

    /// Passes the facts with these numbers to an accounting.
    fn with_facts(&self, mut account: ClientAccounting, numbers: Range<u64>) -> ClientAccounting {
        let mut on_fact = |number: u64, entry: &Rc<TraceEntry>| {
            if numbers.contains(&number) {
                account.on_fact(number, entry);
            }
        };
        self.replay_dropped_facts(&mut on_fact);
        (self.run.dropped_facts..).zip(&self.run.facts).for_each(|(number, entry)| on_fact(number, entry));
        account
    }

    /// Replays the beginning of the run to recover the facts that a long recording has dropped, and passes each fact to the callback.
    pub fn replay_dropped_facts(&self, mut on_fact: impl FnMut(u64, &Rc<TraceEntry>)) {
        let mut at = Replay::default();
        while at.world.fact_count < self.run.dropped_facts && at.step(&self.run.commands) {
            let facts = at.world.drain_facts();
            let first = at.world.fact_count - facts.len() as u64;
            let forgotten = (first..self.run.dropped_facts).zip(facts);
            forgotten.for_each(|(number, entry)| on_fact(number, &Rc::new(entry)));
        }
    }
}
