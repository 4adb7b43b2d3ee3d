//! Estimates the remaining time of a search from the rate at which cases are tried.

use js_sys::Date;
use kafka_playground::sim::Micros;

#[derive(Default)]
pub(super) struct TimeEstimator {
    stage: usize,
    /// The wall-clock time at which the current stage of the search began, in milliseconds.
    began: f64,
    tried: u64,
    /// The estimated remaining time at the average rate so far.
    pub(super) remaining: Option<Micros>,
}

impl TimeEstimator {
    /// Updates the estimate after `tried` cases of a search stage are done. `of` is the stage's total number of cases.
    pub(super) fn on_progress(&mut self, stage: usize, tried: u64, of: u64) {
        let now = Date::now();
        if self.stage != stage || self.began == 0.0 {
            *self = TimeEstimator { stage, began: now, tried, remaining: None };
        }
        let (passed, done) = ((now - self.began) * 1_000.0, tried.saturating_sub(self.tried));
        // The first second is too short for a reliable estimate.
        let is_known = passed > 1e6 && done > 0 && tried < of;
        self.remaining = is_known.then(|| (passed * of.saturating_sub(tried) as f64 / done as f64) as Micros);
    }
}
