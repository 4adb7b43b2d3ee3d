//! Repeats runs that come close to a time limit at other times. How long an outage lasts depends on where it falls between two periodic
//! checks, such as heartbeats or a leader's check for lagging followers.

use super::fault::FaultDuration;
use super::is_broken;
use super::schedule::Schedule;
use super::scope::Scope;
use crate::sim::Micros;
use std::collections::BTreeMap;

/// The number of times within one period at which a run is tried.
const TIMES_PER_PERIOD: Micros = 30;

#[derive(Clone, Debug, Default)]
pub(super) struct PhaseTrials {
    /// For each sequence of faults and their durations, the longest wait with which it has been repeated.
    repeated: BTreeMap<Vec<(String, FaultDuration)>, Micros>,
}

impl PhaseTrials {
    /// Returns the schedule with a delay at which it breaks the promise, if there is one. Without a delay, its longest wait is `wait`.
    pub(super) fn find_delay(&mut self, scope: &Scope, schedule: Schedule, wait: Micros) -> Option<Schedule> {
        // The slowest check runs every half of `replica.lag.time.max.ms`, and no check is slower than the timeout that it serves.
        let period = scope.base.world.brokers.values().map(|broker| broker.settings.replica_lag_time_max / 2).max()?.min(wait);
        let step = period / TIMES_PER_PERIOD;
        let faults = schedule.injections.iter().map(|injection| (injection.fault.to_string(), injection.lasts));
        let known = self.repeated.entry(faults.collect()).or_default();
        if wait + period <= scope.promise.time_limit()? || wait <= *known + 2 * step {
            return None;
        }
        *known = wait;
        let mut delayed = (1..TIMES_PER_PERIOD).map(|count| Schedule { delay: count * step, ..schedule.clone() });
        delayed.find(|schedule| schedule.run(&scope.base).is_some_and(|run| is_broken(scope, &run)))
    }
}
