//! A run and its twin, side by side. Both are kept at the run's playhead and are compared up to that point.

use super::Lab;
use super::change::Change;
use super::comparison::{Comparison, RunDifference, RunDigest};
use super::twin::Twin;
use crate::sim::{EPOCH, Micros};
use std::rc::Rc;

/// The twin of a run, and the running comparison of the two.
#[derive(Clone, Debug)]
pub struct TwinPair {
    pub twin: Twin,
    digests: [RunDigest; 2],
    /// The latest comparison, or `None` until the facts of both runs have been processed once.
    pub comparison: Option<Rc<Comparison>>,
    /// The instant up to which the runs have been compared.
    until: Micros,
}

impl TwinPair {
    /// Creates a twin of `run` with `change`. Returns `None` if the change applies to no command of the run yet.
    pub fn new(run: &Lab, change: Change) -> Option<TwinPair> {
        Some(TwinPair { twin: Twin::new(run, change)?, digests: Default::default(), comparison: None, until: EPOCH })
    }

    /// Advances the twin by at most `steps` steps. Returns false once it has caught up with the run. Starts over if the run has changed.
    pub fn catch_up(&mut self, run: &Lab, steps: usize) -> bool {
        if !self.twin.matches_run(run)
            && let Some(anew) = TwinPair::new(run, self.twin.change.clone())
        {
            *self = anew;
        }
        self.twin.catch_up(run, steps)
    }

    /// Processes at most `facts` new facts per run and updates the comparison. Returns false if there was nothing to do.
    pub fn compare(&mut self, run: &Lab, facts: usize) -> bool {
        if run.now() <= self.until || self.twin.lab.now() != run.now() || self.twin.stopped.is_some() {
            return false;
        }
        if self.digests[0].update(run, facts) || self.digests[1].update(&self.twin.lab, facts) {
            return true;
        }
        self.until = run.now();
        let comparison = Comparison::new([&self.digests[0], &self.digests[1]], &self.twin.changed);
        if self.comparison.as_deref() != Some(&comparison) {
            self.comparison = Some(Rc::new(comparison));
        }
        true
    }

    /// The differences in chronological order.
    pub fn differences(&self) -> &[RunDifference] {
        self.comparison.as_ref().map_or(&[], |comparison| &comparison.differences)
    }

    /// The first difference after an instant.
    pub fn next_difference(&self, now: Micros) -> Option<&RunDifference> {
        self.differences().iter().find(|difference| difference.entry.at > now)
    }
}
