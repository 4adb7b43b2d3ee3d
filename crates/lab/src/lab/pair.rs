//! A run and its twin side by side: both follow the run's playhead, and are compared as far as they have been lived.

use super::Lab;
use super::change::Change;
use super::comparison::{Comparison, Difference, Heard};
use super::twin::Twin;
use crate::sim::{EPOCH, Micros};
use std::rc::Rc;

#[derive(Clone, Debug)]
pub struct Pair {
    pub twin: Twin,
    heard: [Heard; 2],
    /// How both went, and what only one of them has; `None` until both have been heard.
    pub comparison: Option<Rc<Comparison>>,
    /// The instant up to which they were compared.
    until: Micros,
}

impl Pair {
    /// `None` if the run has had nothing yet that the change is about.
    pub fn new(run: &Lab, change: Change) -> Option<Pair> {
        Some(Pair { twin: Twin::new(run, change)?, heard: Default::default(), comparison: None, until: EPOCH })
    }

    /// Lets the twin follow the run for at most `steps`; false once it is where the run is. If the run isn't the same any more, both begin again.
    pub fn follow(&mut self, run: &Lab, steps: usize) -> bool {
        if !self.twin.repeats(run)
            && let Some(anew) = Pair::new(run, self.twin.change.clone())
        {
            *self = anew;
        }
        self.twin.follow(run, steps)
    }

    /// Compares what both have lived since the last time, at most so many facts at once; false if that is nothing.
    pub fn compare(&mut self, run: &Lab, facts: usize) -> bool {
        if run.now() <= self.until || self.twin.lab.now() != run.now() || self.twin.stopped.is_some() {
            return false;
        }
        if self.heard[0].listen(run, facts) || self.heard[1].listen(&self.twin.lab, facts) {
            return true;
        }
        self.until = run.now();
        let comparison = Comparison::new([&self.heard[0], &self.heard[1]], &self.twin.changed);
        if self.comparison.as_deref() != Some(&comparison) {
            self.comparison = Some(Rc::new(comparison));
        }
        true
    }

    /// What only one of them has, in the order of time.
    pub fn differences(&self) -> &[Difference] {
        self.comparison.as_ref().map_or(&[], |comparison| &comparison.differences)
    }

    /// The first difference after an instant.
    pub fn next(&self, now: Micros) -> Option<&Difference> {
        self.differences().iter().find(|difference| difference.entry.at > now)
    }
}
