//! Faults at their instants, and what clients do meanwhile: a run that can be shrunk, and told as a scenario.

use super::fault::{Fault, Kind};
use super::instants::order;
use super::report::Question;
use super::run::Run;
use crate::sim::{EPOCH, MILLISECOND, Micros};
use crate::world::World;
use crate::world::command::{Command, When};
use serde::{Deserialize, Serialize};
use std::fmt::Write;
use std::rc::Rc;

/// A fault that strikes at an instant.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Strike {
    pub(super) when: When,
    pub(super) fault: Rc<Fault>,
    pub(super) lasts: Micros,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Schedule {
    /// Given when the search begins; some of it with a delay.
    pub(super) meanwhile: Vec<Command>,
    /// In order of time.
    pub(super) strikes: Vec<Strike>,
}

/// A fault of a schedule, to be told.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Step {
    /// Since the run began.
    pub at: Micros,
    /// The command that begins it, such as `kill 1`.
    pub line: String,
}

/// A run that breaks the promise.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Found {
    /// The kinds of its faults, the worst first. So the least of several is the mildest.
    pub kinds: Vec<Kind>,
    pub steps: Vec<Step>,
    /// The whole run, to be opened like any other.
    pub scenario: String,
}

impl Schedule {
    /// The kinds of its faults, the worst first.
    pub(super) fn kinds(&self) -> Vec<Kind> {
        let mut kinds: Vec<Kind> = self.strikes.iter().map(|strike| strike.fault.kind).collect();
        kinds.sort();
        kinds.reverse();
        kinds
    }

    /// Runs it up to the last fault. `None` if one of them is not possible.
    pub(super) fn play(&self, base: &Run) -> Option<Run> {
        let mut run = base.clone();
        run.give(&self.meanwhile).ok()?;
        for strike in &self.strikes {
            run.go_to(strike.when);
            if !run.strike(&strike.fault, strike.lasts) {
                return None;
            }
        }
        Some(run)
    }

    /// The fewest and mildest steps that do the same, as `breaks` says.
    pub(super) fn shrunk(mut self, world: &World, breaks: impl Fn(&Schedule) -> bool) -> Schedule {
        while let Some(simpler) = self.simpler(world).into_iter().find(|simpler| breaks(simpler)) {
            self = simpler;
        }
        self
    }

    /// Schedules with one step less, one that is milder, or one at a rounder instant.
    fn simpler(&self, world: &World) -> Vec<Schedule> {
        let mut simpler = Vec::new();
        let mut with = |change: &dyn Fn(&mut Schedule)| {
            let mut schedule = self.clone();
            change(&mut schedule);
            schedule.strikes.sort_by_cached_key(|strike| order(strike.when));
            simpler.push(schedule);
        };
        for at in 0..self.strikes.len() {
            with(&|schedule| _ = schedule.strikes.remove(at));
        }
        for at in 0..self.meanwhile.len() {
            with(&|schedule| _ = schedule.meanwhile.remove(at));
        }
        for (at, strike) in self.strikes.iter().enumerate() {
            let milder: Vec<Kind> = Kind::ALL.into_iter().map(|(_, kind)| kind).filter(|kind| *kind < strike.fault.kind).collect();
            for fault in Fault::all(world, &milder, &strike.fault.nodes) {
                let fault = Rc::new(fault);
                with(&|schedule| schedule.strikes[at].fault = fault.clone());
            }
        }
        for (at, strike) in self.strikes.iter().enumerate() {
            let round = When { at: (strike.when.at + MILLISECOND - 1) / MILLISECOND * MILLISECOND, steps: None };
            if round != strike.when {
                with(&|schedule| schedule.strikes[at].when = round);
            }
        }
        simpler
    }

    /// Tells it as a scenario that goes on from the question's, promises the same, and ends at `end`.
    pub(super) fn told(&self, question: &Question, begin: When, end: Micros) -> Found {
        let mut text = format!("{}\n", question.scenario.trim_end());
        // Writing into a String cannot fail.
        self.meanwhile.iter().for_each(|command| _ = writeln!(text, "{begin} {command}"));
        for strike in &self.strikes {
            strike.fault.commands(strike.lasts).for_each(|command| _ = writeln!(text, "{} {command}", strike.when));
        }
        let end = When { at: end, steps: None };
        _ = writeln!(text, "{end} {}\n{end}", question.promise);
        let steps = self.strikes.iter().map(|strike| Step { at: strike.when.at - EPOCH, line: strike.fault.to_string() }).collect();
        Found { kinds: self.kinds(), steps, scenario: text }
    }
}
