//! A schedule of faults and client commands, which can be replayed, shrunk and written as a scenario.

use super::fault::{CandidateFault, FaultDuration, FaultKind};
use super::instants::sort_key;
use super::report::SearchSpec;
use super::run::{Injection, SearchRun};
use super::scope::Scope;
use super::traffic::{repeated, send_of};
use crate::language::command::{Command, When};
use crate::scenario::script;
use crate::sim::{EPOCH, MILLISECOND, Micros};
use crate::world::World;
use serde::{Deserialize, Serialize};
use std::fmt::Write;
use std::ops::RangeInclusive;
use std::rc::Rc;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Schedule {
    /// The time at which the search begins.
    pub(super) begin: Micros,
    /// The time by which the traffic and all faults are postponed.
    #[serde(default)]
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
}

impl Schedule {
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

    /// A key that sorts the mildest schedule first: by the number of faults, whether a rack fails, the kinds, the durations, and whether
    /// it needs a stream.
    pub(super) fn severity(&self) -> impl Ord + use<> {
        let longest = self.injections.iter().map(|injection| injection.lasts).max();
        (self.injections.len(), self.fails_a_rack(), self.kinds(), longest, self.injections.iter().any(Injection::has_stream))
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
        for Injection { when, fault, lasts, late_write, partial_loss } in &self.injections {
            run.run_until(When { at: when.at - self.begin + base.world.now + self.delay, steps: when.steps.filter(|_| self.delay == 0) });
            let partial = partial_loss.as_ref().map(|loss| Rc::new(loss.apply_to(fault, &run.world)));
            run.inject(partial.as_ref().unwrap_or(fault), *lasts, *late_write);
        }
        Some(run)
    }

    /// Runs the schedule until the run is over.
    pub(super) fn run(&self, base: &SearchRun) -> Option<SearchRun> {
        let mut run = self.run_to_last_fault(base)?;
        while !run.advance_as_scheduled(usize::MAX) {}
        Some(run)
    }

    /// Whether the run of this schedule breaks the scope's promise.
    pub(super) fn breaks(&self, scope: &Scope) -> bool {
        self.run(&scope.base).is_some_and(|run| run.is_broken())
    }

    /// Replaces the schedule by one of its `variants` for as long as one of them still `breaks` the promise.
    pub(super) fn shrink(mut self, variants: impl Fn(&Schedule) -> Vec<Schedule>, breaks: impl Fn(&Schedule) -> bool) -> Schedule {
        // The variants before the latest successful one have just failed, so they are tried last.
        let mut first = 0;
        loop {
            let mut all = variants(&self);
            let Some(index) = (first..all.len()).chain(0..first.min(all.len())).find(|index| breaks(&all[*index])) else { return self };
            (self, first) = (all.swap_remove(index), index);
        }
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
                let same = scope.faults.iter().find(|fault| fault.to_string() == injection.fault.to_string());
                injection.fault = same.unwrap_or(&injection.fault).clone();
            }
        })
    }

    /// Returns the schedules with one fault, transaction, send or late write removed, one fault shortened, or one injection time rounded
    /// up to a millisecond.
    pub(super) fn simpler(&self, scope: &Scope) -> Vec<Schedule> {
        let mut simpler = Vec::new();
        simpler.extend((0..self.injections.len()).map(|at| self.changed(|schedule| _ = schedule.injections.remove(at))));
        // A late write can break the promise without its fault, if the scenario's own faults have had their effect by then.
        for (at, injection) in self.injections.iter().enumerate() {
            let Some(late_write) = injection.late_write else { continue };
            let writes = late_write.commands(&scope.base.world, &scope.promise, &self.meanwhile);
            let start = (injection.when.at - self.begin) / MILLISECOND * MILLISECOND;
            simpler.push(self.changed(|schedule| {
                schedule.meanwhile.extend(writes.iter().map(|command| repeated(command, start, "alone")));
                schedule.injections.remove(at);
            }));
        }
        simpler.extend(self.transactions().map(|range| self.changed(|schedule| _ = schedule.meanwhile.drain(range))));
        let is_optional =
            |command: &Command| send_of(command).is_some() || matches!(command.undeferred(), Command::Reseed(_) | Command::RateOff { .. });
        let sends = (0..self.meanwhile.len()).filter(|at| is_optional(&self.meanwhile[*at]));
        simpler.extend(sends.map(|at| self.changed(|schedule| _ = schedule.meanwhile.remove(at))));
        for (at, injection) in self.injections.iter().enumerate() {
            let shorter = scope.durations.iter().filter(|lasts| **lasts < injection.lasts);
            simpler.extend(shorter.map(|lasts| self.changed(|schedule| schedule.injections[at].lasts = *lasts)));
            simpler.extend(injection.late_write.map(|_| self.changed(|schedule| schedule.injections[at].late_write = None)));
            let round = When { at: (injection.when.at + MILLISECOND - 1) / MILLISECOND * MILLISECOND, steps: None };
            if round != injection.when {
                simpler.push(self.changed(|schedule| schedule.injections[at].when = round));
            }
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

    /// Returns the schedules in which one fault is of a milder kind, whether or not that kind is in the search's scope.
    pub(super) fn milder(&self, world: &World) -> Vec<Schedule> {
        let mut milder = Vec::new();
        for (at, injection) in self.injections.iter().enumerate() {
            let kinds: Vec<FaultKind> =
                FaultKind::ALL.into_iter().map(|(_, kind)| kind).filter(|kind| *kind < injection.fault.kind).collect();
            let faults = CandidateFault::all(world, &kinds, &injection.fault.nodes).into_iter();
            for fault in faults.filter(|fault| fault.rack.is_none() || fault.rack == injection.fault.rack) {
                milder.push(self.changed(|schedule| schedule.injections[at].fault = Rc::new(fault)));
            }
        }
        milder
    }

    /// Runs the schedule, and writes the run as a scenario that continues the spec's scenario and checks its promise.
    pub(super) fn to_reported_run(&self, question: &SearchSpec, base: &SearchRun) -> Option<ReportedRun> {
        let run = self.run(base)?;
        let mut scenario = script::for_appending(&question.scenario);
        // Writing into a String cannot fail.
        run.commands.iter().for_each(|(when, command)| _ = writeln!(scenario, "{when} {command}"));
        let end = When { at: run.world.now, steps: None };
        _ = writeln!(scenario, "{end} {}\n{end}", question.promise);
        let step = |of: &Injection| FaultStep { at: of.when.at - EPOCH, line: of.fault.to_string(), lasts: of.lasts };
        Some(ReportedRun { kinds: self.kinds(), steps: run.injections.iter().map(step).collect(), scenario, schedule: self.clone() })
    }
}
