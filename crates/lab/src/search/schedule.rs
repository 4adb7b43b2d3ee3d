//! A schedule of faults and client commands, which can be replayed, shrunk and written as a scenario.

use super::fault::{CandidateFault, FaultKind};
use super::instants::sort_key;
use super::report::SearchSpec;
use super::run::SearchRun;
use crate::sim::{EPOCH, MILLISECOND, Micros};
use crate::world::World;
use crate::world::command::{Command, When};
use serde::{Deserialize, Serialize};
use std::fmt::Write;
use std::rc::Rc;

/// A fault with its injection time and duration.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Injection {
    pub(super) when: When,
    pub(super) fault: Rc<CandidateFault>,
    pub(super) lasts: Micros,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Schedule {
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
    /// The command that starts the fault, such as `kill 1`.
    pub line: String,
}

/// A run that the search reports, usually because it breaks the promise.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ReportedRun {
    /// The kinds of the run's faults, most severe first, so that the mildest run sorts first.
    pub kinds: Vec<FaultKind>,
    pub steps: Vec<FaultStep>,
    /// A scenario that reproduces the whole run.
    pub scenario: String,
}

impl Schedule {
    /// Returns the kinds of the schedule's faults, most severe first.
    pub(super) fn kinds(&self) -> Vec<FaultKind> {
        let mut kinds: Vec<FaultKind> = self.injections.iter().map(|strike| strike.fault.kind).collect();
        kinds.sort();
        kinds.reverse();
        kinds
    }

    /// Runs the schedule up to its last fault. Returns `None` if a command or a fault cannot be applied.
    pub(super) fn run_to_last_fault(&self, base: &SearchRun) -> Option<SearchRun> {
        let mut run = base.clone();
        run.apply_traffic(&self.meanwhile).ok()?;
        for strike in &self.injections {
            run.run_until(strike.when);
            if !run.inject(&strike.fault, strike.lasts) {
                return None;
            }
        }
        Some(run)
    }

    /// Simplifies the schedule greedily for as long as `breaks` still returns `true`.
    pub(super) fn shrink(mut self, world: &World, breaks: impl Fn(&Schedule) -> bool) -> Schedule {
        while let Some(simpler) = self.simpler(world).into_iter().find(|simpler| breaks(simpler)) {
            self = simpler;
        }
        self
    }

    /// Returns the shrinking candidates: schedules with one step removed, one fault made milder, or one injection time rounded up to a
    /// millisecond.
    fn simpler(&self, world: &World) -> Vec<Schedule> {
        let mut simpler = Vec::new();
        let mut with = |change: &dyn Fn(&mut Schedule)| {
            let mut schedule = self.clone();
            change(&mut schedule);
            schedule.injections.sort_by_cached_key(|strike| sort_key(strike.when));
            simpler.push(schedule);
        };
        for at in 0..self.injections.len() {
            with(&|schedule| _ = schedule.injections.remove(at));
        }
        for at in 0..self.meanwhile.len() {
            with(&|schedule| _ = schedule.meanwhile.remove(at));
        }
        for (at, strike) in self.injections.iter().enumerate() {
            let milder: Vec<FaultKind> =
                FaultKind::ALL.into_iter().map(|(_, kind)| kind).filter(|kind| *kind < strike.fault.kind).collect();
            for fault in CandidateFault::all(world, &milder, &strike.fault.nodes) {
                let fault = Rc::new(fault);
                with(&|schedule| schedule.injections[at].fault = fault.clone());
            }
        }
        for (at, strike) in self.injections.iter().enumerate() {
            let round = When { at: (strike.when.at + MILLISECOND - 1) / MILLISECOND * MILLISECOND, steps: None };
            if round != strike.when {
                with(&|schedule| schedule.injections[at].when = round);
            }
        }
        simpler
    }

    /// Writes the schedule as a scenario that continues the spec's scenario, checks its promise, and ends at `end`.
    pub(super) fn to_reported_run(&self, question: &SearchSpec, begin: When, end: Micros) -> ReportedRun {
        let mut text = format!("{}\n", question.scenario.trim_end());
        // Writing into a String cannot fail.
        self.meanwhile.iter().for_each(|command| _ = writeln!(text, "{begin} {command}"));
        for strike in &self.injections {
            strike.fault.commands(strike.lasts).for_each(|command| _ = writeln!(text, "{} {command}", strike.when));
        }
        let end = When { at: end, steps: None };
        _ = writeln!(text, "{end} {}\n{end}", question.promise);
        let steps = self.injections.iter().map(|strike| FaultStep { at: strike.when.at - EPOCH, line: strike.fault.to_string() }).collect();
        ReportedRun { kinds: self.kinds(), steps, scenario: text }
    }
}
