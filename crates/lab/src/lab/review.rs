//! Reviews a whole run: which promises were kept or broken, whether the run passes, and what the clients experienced.

use super::why::WhyTarget;
use super::{Lab, RecordedCommand, Replay};
use crate::cluster::trace::TraceEntry;
use crate::judge::{ClientImpactReport, Flaw, Gap, Harm, Outcome, Recorder, Verdict, settle};
use crate::language::command::{Command, Promise};
use crate::scenario::error::LineError;
use crate::sim::Micros;
use crate::world::World;
use std::rc::Rc;

/// The verdicts on a run's promises, and the report on its clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunReview {
    /// The verdict on each promise: broken ones first, kept ones last. Default promises that have nothing to check are left out.
    pub verdicts: Vec<Verdict>,
    /// The harm that no promise of the run covers. It does not fail the run.
    pub other_harm: Vec<Harm>,
    pub report: ClientImpactReport,
    /// The faults that never struck and the commands that Kafka refused, each with the reason if it was refused.
    pub unapplied: Vec<(String, Option<LineError>)>,
    /// The commands with which a fork of the run was settled, and the time at which it had.
    pub(super) repairs: Vec<(Micros, Command)>,
    pub(super) settled_at: Micros,
    pub(super) has_own_promises: bool,
}

impl RunReview {
    /// Checks `promises` on a settled fork of the run that has ended in `world`. If there are none, checks the default promises.
    pub fn new(promises: &[Promise], recorder: &Recorder, world: &World) -> RunReview {
        let has_own_promises = !promises.is_empty();
        let distinct = promises.iter().enumerate().filter(|(at, promise)| !promises[..*at].contains(promise));
        let promises = if has_own_promises { distinct.map(|(_, promise)| promise.clone()).collect() } else { Promise::DEFAULTS.to_vec() };
        let settled = settle(world.clone(), recorder.clone(), &promises);
        let judgement = settled.judgement().ended_in(world);
        let mut verdicts = Vec::from_iter(promises.iter().map(|promise| judgement.verdict(promise)));
        verdicts.retain(|it| has_own_promises || it.gap != Some(Gap::NothingToCheck) || it.promise == Promise::NothingLost);
        verdicts.sort_by_cached_key(|verdict| verdict.outcome);
        let report = judgement.report();
        let is_new = |harm: &Harm| report.count(*harm) > 0 && verdicts.iter().all(|verdict| verdict.harm != Some(*harm));
        let other_harm = Harm::TO_RECORDS.into_iter().filter(is_new).collect();
        let unapplied = world.unapplied_commands().map(|it| (it.line.to_string(), it.refusal.clone().map(LineError::Refused)));
        let unapplied = unapplied.chain(recorder.faults_without_client(world).into_iter().map(|line| (line, None))).collect();
        RunReview { verdicts, other_harm, report, unapplied, settled_at: settled.world.now, repairs: settled.repairs, has_own_promises }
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
    /// tested or that a real client connected, as long as the recording is whole and it is known that no acknowledged record is lost.
    pub fn fails_run(&self, verdict: &Verdict) -> bool {
        match verdict.gap {
            None => verdict.outcome == Outcome::Broken,
            Some(Gap::PartialRecording) => true,
            Some(gap) if gap != Gap::NothingToCheck && verdict.promise == Promise::NothingLost => true,
            Some(_) => self.has_own_promises || (self.count(Outcome::Kept) == 0 && !self.report.has_external_clients),
        }
    }

    /// The record or fact that the "Why?" panel should explain for a broken promise.
    pub fn why_target(&self, promise: &Promise) -> Option<WhyTarget> {
        let verdict = self.verdicts.iter().find(|verdict| verdict.promise == *promise)?;
        let witness = verdict.witness.as_ref()?;
        let record = || Some(WhyTarget::Record(witness.partition.clone()?, witness.position?));
        match verdict.harm? {
            Harm::Lost | Harm::LostAfterRead => record(),
            _ => witness.fact.map(WhyTarget::Fact).or_else(record),
        }
    }

    /// The verdict of the first broken promise that has a known time.
    pub fn first_timed_violation(&self) -> Option<&Verdict> {
        self.verdicts.iter().find(|verdict| verdict.harmed_at().is_some())
    }

    /// The run as it went on while it settled. Returns `None` unless a promise was broken only then.
    pub fn settled_run(&self, lab: &Lab) -> Option<Lab> {
        self.first_timed_violation().filter(|verdict| verdict.is_after_end)?;
        let mut lab = lab.clone();
        lab.seek(lab.end_at());
        for (at, command) in &self.repairs {
            lab.advance_to(*at, usize::MAX);
            lab.apply(command).ok()?;
        }
        lab.advance_to(self.settled_at, usize::MAX);
        Some(lab)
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
        RunReview::new(&promises(self.commands()), &self.recorder_since(before), &self.world_at_end())
    }

    /// Records the part of the run after the earlier world `before`.
    pub fn recorder_since(&self, before: &World) -> Recorder {
        let mut recorder = self.begin_recorder(before);
        let mut on_fact = |number: u64, entry: &Rc<TraceEntry>| _ = (number >= before.fact_count).then(|| recorder.on_fact(number, entry));
        if before.fact_count < self.run.dropped_facts {
            self.replay_dropped_facts(&mut on_fact);
        }
        (self.run.dropped_facts..).zip(&self.run.facts).for_each(|(number, entry)| on_fact(number, entry));
        recorder
    }

    /// A recorder that begins at `before`, or at the stored world that the run begins with.
    pub fn begin_recorder(&self, before: &World) -> Recorder {
        let is_stored =
            before.created.is_none() && self.commands().first().is_some_and(|first| matches!(*first.command, Command::World(_)));
        let stored = is_stored.then(|| self.world_before(1)).flatten();
        let mut recorder = Recorder::begin(stored.as_ref().unwrap_or(before));
        stored.map(|_| Flaw::BeginningDiscarded).into_iter().chain(self.flaw()).for_each(|flaw| recorder.add_flaw(flaw));
        recorder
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
