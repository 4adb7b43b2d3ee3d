//! Repeats a run at later times if its verdict depends on timers. How long an outage lasts depends on where it falls between two periodic
//! checks, such as heartbeats, and who wins an election depends on random timeouts.

use super::fault::FaultDuration;
use super::is_broken;
use super::schedule::Schedule;
use super::scope::Scope;
use crate::sim::{MILLISECOND, Micros};
use std::collections::{BTreeMap, BTreeSet};

/// The number of times within one period at which a run is tried.
const TIMES_PER_PERIOD: Micros = 30;
/// Controllers with empty disks win about one election in twenty against the one that still has the metadata.
const ELECTION_TRIALS: Micros = 100;
const ELECTION_TRIAL_INTERVAL: Micros = 10 * MILLISECOND;

/// The names and durations of a run's faults.
type Faults = Vec<(String, FaultDuration)>;

fn faults_of(schedule: &Schedule) -> Faults {
    schedule.injections.iter().map(|injection| (injection.fault.to_string(), injection.lasts)).collect()
}

#[derive(Clone, Debug, Default)]
pub(super) struct PhaseTrials {
    /// For each sequence of faults and their durations, the longest wait with which it has been repeated.
    repeated: BTreeMap<Faults, Micros>,
    /// The sequences whose elections have been repeated.
    elections: BTreeSet<Faults>,
}

impl PhaseTrials {
    /// Returns the schedule with a delay at which it breaks the promise, if there is one. Without a delay, its longest wait is `wait`.
    pub(super) fn find_delay(&mut self, scope: &Scope, schedule: Schedule, wait: Micros) -> Option<Schedule> {
        // The slowest check runs every half of `replica.lag.time.max.ms`, and no check is slower than the timeout that it serves.
        let period = scope.base.world.brokers.values().map(|broker| broker.settings.replica_lag_time_max / 2).max()?.min(wait);
        let step = period / TIMES_PER_PERIOD;
        let known = self.repeated.entry(faults_of(&schedule)).or_default();
        if wait + period <= scope.promise.time_limit()? || wait <= *known + 2 * step {
            return None;
        }
        *known = wait;
        first_broken(scope, &schedule, TIMES_PER_PERIOD, step)
    }

    /// Returns the schedule with a delay at which its election of a controller breaks the promise, if there is one.
    pub(super) fn find_lost_election(&mut self, scope: &Scope, schedule: Schedule) -> Option<Schedule> {
        let is_new = self.elections.insert(faults_of(&schedule));
        is_new.then(|| first_broken(scope, &schedule, ELECTION_TRIALS, ELECTION_TRIAL_INTERVAL))?
    }
}

fn first_broken(scope: &Scope, schedule: &Schedule, times: Micros, step: Micros) -> Option<Schedule> {
    let mut delayed = (1..times).map(|count| Schedule { delay: count * step, ..schedule.clone() });
    delayed.find(|schedule| schedule.run(&scope.base).is_some_and(|run| is_broken(scope, &run)))
}
