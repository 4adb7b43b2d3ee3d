//! A schedule of faults and client commands, which can be replayed, shrunk and written as a scenario.

use super::fault::{FaultDuration, FaultKind};
use super::instants::sort_key;
use super::report::SearchSpec;
use super::run::{Injection, SearchRun, continued_scenario};
use super::scope::Scope;
use super::traffic::{is_repeatable, repeated, send_of};
use crate::judge::{Outcome, Verdict};
use crate::language::command::{Command, When};
use crate::sim::{EPOCH, MILLISECOND, Micros};
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;

/// A found run is simplified with at most this many further runs, so that it is shown at once.
const MAX_SHRINKING_RUNS: usize = 60;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Schedule {
    /// The time at which the search begins.
    pub(super) begin: Micros,
    /// The time by which the traffic and all faults are postponed.
    pub(super) delay: Micros,
    /// The commands that are applied when the search begins. Some of them are delayed with `after`.
    pub(super) meanwhile: Vec<Command>,
    /// The faults to inject, sorted by injection time.
    pub(super) injections: Vec<Injection>,
}

/// One fault of a reported run.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FaultStep {
    /// The injection time, measured from the start of the run.
    pub at: Micros,
    /// The name of the fault, such as `kill 1`.
    pub line: String,
    pub lasts: FaultDuration,
}

/// A run that the search reports, usually because it breaks the promise.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportedRun {
    /// The kinds of the run's faults, most severe first.
    pub kinds: Vec<FaultKind>,
    pub steps: Vec<FaultStep>,
    /// A scenario that reproduces the whole run.
    pub scenario: String,
    pub schedule: Schedule,
    /// Where the search was when it found the run. Of the runs that several shards find, the earliest is reported.
    pub position: (usize, usize),
}

impl Schedule {
    /// A schedule with the scope's usual traffic.
    pub(super) fn new(scope: &Scope, injections: Vec<Injection>) -> Schedule {
        Schedule { begin: scope.base.world.now, delay: 0, meanwhile: scope.traffic.clone(), injections }
    }

    /// Returns the kinds of the schedule's faults, most severe first.
    fn kinds(&self) -> Vec<FaultKind> {
        let mut kinds: Vec<FaultKind> = self.injections.iter().map(|injection| injection.fault.kind).collect();
        kinds.sort();
        kinds.reverse();
        kinds
    }

    /// Whether one of the faults is that of a whole rack.
    pub fn fails_a_rack(&self) -> bool {
        self.injections.iter().any(|injection| injection.fault.rack.is_some())
    }

    /// Whether one of the steps ends a fault that the scenario has left behind.
    pub fn has_recovery(&self) -> bool {
        self.injections.iter().any(|injection| injection.fault.is_recovery())
    }

    /// Runs the schedule up to its last fault. Returns `None` if the traffic is refused. A fault that is not possible is left out.
    ///
    /// `base` may be the end of a changed scenario. If that takes another time, the faults move with it.
    pub(super) fn run_to_last_fault(&self, base: &SearchRun) -> Option<SearchRun> {
        let mut run = base.clone();
        if self.delay > 0 {
            run.run_until(When { at: base.world.now + self.delay, steps: None });
        }
        run.apply_traffic(&self.meanwhile).ok()?;
        for injection in &self.injections {
            let When { at, steps } = injection.when;
            run.run_until(When { at: at - self.begin + base.world.now + self.delay, steps: steps.filter(|_| self.delay == 0) });
            run.inject(injection);
        }
        Some(run)
    }

    /// Runs the schedule until the run is over.
    fn run(&self, base: &SearchRun) -> Option<SearchRun> {
        let mut run = self.run_to_last_fault(base)?;
        while !run.advance_as_scheduled(usize::MAX) {}
        Some(run)
    }

    pub(super) fn verdict(&self, base: &SearchRun) -> Option<Verdict> {
        self.run(base).map(SearchRun::final_verdict)
    }

    /// Simplifies a schedule that breaks the promise for as long as it still does.
    pub(super) fn shrink(mut self, scope: &Scope) -> Schedule {
        let mut runs_left = MAX_SHRINKING_RUNS;
        // The variants before the latest successful one have just failed, so they are tried last.
        let mut first = 0;
        loop {
            let mut all = self.simpler(scope);
            let breaks = |index: &usize| all[*index].verdict(&scope.base).is_some_and(|verdict| verdict.outcome == Outcome::Broken);
            let untried = (first..all.len()).chain(0..first.min(all.len())).take(runs_left);
            let Some(index) = untried.inspect(|_| runs_left -= 1).find(breaks) else { return self };
            (self, first) = (all.swap_remove(index), index);
        }
    }

    /// Returns the schedule at a later time, and with other random numbers.
    pub(super) fn postponed(&self, delay: Micros, seed: u64) -> Schedule {
        self.changed(|schedule| {
            schedule.delay += delay;
            schedule.meanwhile.push(Command::Reseed(seed));
        })
    }

    fn changed(&self, change: impl FnOnce(&mut Schedule)) -> Schedule {
        let mut schedule = self.clone();
        change(&mut schedule);
        schedule.injections.sort_by_cached_key(|injection| sort_key(injection.when));
        schedule
    }

    /// Returns the same schedule for a changed scenario, in which a rack may have other nodes, and a client restarts with other settings.
    /// `change` is applied to the traffic.
    pub(super) fn for_scope(&self, scope: &Scope, change: impl Fn(&Command) -> Command) -> Schedule {
        self.changed(|schedule| {
            schedule.meanwhile.iter_mut().for_each(|command| *command = change(command));
            for injection in &mut schedule.injections {
                let same = scope.all_faults.iter().find(|fault| fault.to_string() == injection.fault.to_string());
                injection.fault = same.unwrap_or(&injection.fault).clone();
            }
        })
    }

    /// Returns the schedules with one fault removed or shortened, its time rounded up to a millisecond, or some of the traffic removed.
    fn simpler(&self, scope: &Scope) -> Vec<Schedule> {
        let mut simpler = Vec::new();
        for (at, injection) in self.injections.iter().enumerate() {
            simpler.push(self.changed(|schedule| _ = schedule.injections.remove(at)));
            if let Some(delay) = injection.late_write {
                // A late write can break the promise without its fault, if the scenario's own faults have had their effect by then.
                let delay = (injection.when.at - self.begin) / MILLISECOND * MILLISECOND + delay;
                simpler.push(self.changed(|schedule| {
                    schedule.meanwhile.extend(self.meanwhile.iter().filter(|it| is_repeatable(it)).map(|it| repeated(it, delay, "late")));
                    schedule.injections.remove(at);
                }));
                simpler.push(self.changed(|schedule| schedule.injections[at].late_write = None));
            }
            simpler.extend(injection.partial_loss.map(|_| self.changed(|schedule| schedule.injections[at].partial_loss = None)));
            let shorter = scope.durations.iter().filter(|lasts| **lasts < injection.lasts);
            simpler.extend(shorter.map(|lasts| self.changed(|schedule| schedule.injections[at].lasts = *lasts)));
            let round = When { at: (injection.when.at + MILLISECOND - 1) / MILLISECOND * MILLISECOND, steps: None };
            simpler.extend((round != injection.when).then(|| self.changed(|schedule| schedule.injections[at].when = round)));
        }
        simpler.extend(self.transactions().map(|range| self.changed(|schedule| _ = schedule.meanwhile.drain(range))));
        let is_optional = |command: &Command| send_of(command).is_some() || matches!(command, Command::Reseed(_));
        let optional = Vec::from_iter((0..self.meanwhile.len()).rev().filter(|at| is_optional(&self.meanwhile[*at])));
        // Many records go at once if they can.
        for size in [optional.len() / 2, optional.len() / 4].into_iter().filter(|size| *size > 1).chain([1]) {
            let without = |chunk: &[usize]| self.changed(|schedule| chunk.iter().for_each(|at| _ = schedule.meanwhile.remove(*at)));
            simpler.extend(optional.chunks(size).map(without));
        }
        simpler
    }

    /// The ranges of `meanwhile` that are one whole transaction each.
    fn transactions(&self) -> impl Iterator<Item = RangeInclusive<usize>> {
        self.meanwhile.iter().enumerate().filter_map(|(first, command)| {
            let Command::Begin { producer } = command.undeferred() else { return None };
            let is_inside = |command: &Command| match command.undeferred() {
                Command::Offsets { producer: sender, .. } => sender == producer,
                _ => send_of(command).is_some_and(|(sender, _)| sender == producer),
            };
            let last = (first + 1..self.meanwhile.len()).find(|at| !is_inside(&self.meanwhile[*at]))?;
            let (Command::Commit { client: ended } | Command::Abort { producer: ended }) = self.meanwhile[last].undeferred() else {
                return None;
            };
            (ended == producer).then_some(first..=last)
        })
    }

    /// Runs the schedule, and writes the run as a scenario that continues the spec's scenario until it has settled, and checks its promise.
    pub(super) fn to_reported_run(&self, question: &SearchSpec, base: &SearchRun) -> Option<ReportedRun> {
        let run = self.run(base)?;
        let step = |it: &Injection| FaultStep { at: it.when.at - EPOCH, line: it.fault.to_string(), lasts: it.lasts };
        let (steps, commands) = (run.injections.iter().map(step).collect(), run.commands());
        let actual = Schedule { injections: run.injections.clone(), ..Schedule::default() };
        let settled = run.settle();
        let end = settled.world.now;
        let rest = settled.repairs.into_iter().chain([(end, Command::Promise(question.promise.clone()))]);
        let commands = commands.into_iter().chain(rest.map(|(at, command)| (When { at, steps: None }, command)));
        let scenario = continued_scenario(&question.scenario, commands, end);
        Some(ReportedRun { kinds: actual.kinds(), steps, scenario, schedule: self.clone(), position: (0, 0) })
    }
}
