//! Repeats a run at later times if its verdict depends on timers. How long an outage lasts depends on where it falls between two periodic
//! checks, such as heartbeats, and who wins an election depends on random timeouts.

use super::fault::{FaultDuration, FaultKind};
use super::schedule::Schedule;
use super::scope::Scope;
use crate::sim::{MILLISECOND, Micros, SECOND};
use crate::world::command::{Command, When};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The number of times within one period at which a run is tried.
const TIMES_PER_PERIOD: Micros = 30;
/// The shortest timeout of an attempt to connect: `socket.connection.setup.timeout.ms` less its jitter.
const MIN_CONNECT_TIMEOUT: Micros = 8 * SECOND;
/// How often a run in which a client may have met that timeout is repeated. Neighbouring cases add their own repetitions.
const JITTER_TRIALS: u64 = 2;
/// Controllers with empty disks win about one election in twenty against the one that still has the metadata.
const ELECTION_TRIALS: usize = 200;
const ELECTION_TRIAL_INTERVAL: Micros = 10 * MILLISECOND;

#[derive(Clone, Debug, Default)]
pub(super) struct PhaseTrials {
    /// For each sequence of faults and their durations, the longest wait with which it has been repeated.
    repeated: BTreeMap<Vec<(String, FaultDuration)>, Micros>,
    /// The sequences of faults whose elections have been repeated.
    elections: BTreeSet<Vec<String>>,
}

impl PhaseTrials {
    /// Returns the schedule with a delay and random numbers with which it breaks the promise, if there is one. Without a delay, its
    /// longest wait is `wait`.
    pub(super) fn find_delay(&mut self, scope: &Scope, schedule: Schedule, wait: Micros) -> Option<Schedule> {
        // The slowest check runs every half of `replica.lag.time.max.ms`, and no check is slower than the timeout that it serves.
        let period = scope.base.world.brokers.values().map(|broker| broker.settings.replica_lag_time_max / 2).max()?.min(wait);
        let step = period / TIMES_PER_PERIOD;
        let faults = schedule.injections.iter().map(|injection| (injection.fault.to_string(), injection.lasts));
        let known = self.repeated.entry(faults.collect()).or_default();
        // At another time, a second outage can follow the first: a rebalance then waits for the ISR of its coordinator's partition.
        // A second attempt to connect takes twice as long as the first.
        if 3 * wait + period <= scope.promise.time_limit()? || wait <= *known + 2 * step {
            return None;
        }
        *known = wait;
        // A client's timeout for connecting has jitter, and so it may try the failed broker once more before that is fenced.
        let with_seed = |count: Micros| [Command::Reseed(count as u64)].into_iter().chain(schedule.meanwhile.clone()).collect();
        let mut delayed =
            (1..TIMES_PER_PERIOD).map(|count| Schedule { delay: count * step, meanwhile: with_seed(count), ..schedule.clone() });
        delayed.find(|schedule| schedule.breaks(scope))
    }

    /// Returns a variant of the schedule in which the election of a controller breaks the promise, if there is one. The faults of the
    /// variants come later, and last each of the scope's durations in turn.
    pub(super) fn find_lost_election(&mut self, scope: &Scope, schedule: &Schedule) -> Option<Schedule> {
        if !self.elections.insert(schedule.injections.iter().map(|injection| injection.fault.to_string()).collect()) {
            return None;
        }
        let durations = scope.durations.iter().filter(|lasts| lasts.finite().is_some()).cycle();
        let mut variants = (1..).zip(durations).take(ELECTION_TRIALS).map(|(count, lasts)| {
            let mut variant = schedule.clone();
            for injection in &mut variant.injections {
                (injection.when, injection.lasts) = (When { at: injection.when.at + count * ELECTION_TRIAL_INTERVAL, steps: None }, *lasts);
            }
            variant
        });
        variants.find(|variant| variant.breaks(scope))
    }
}

/// Returns the schedule of a single fault with other random numbers from the fault on, if it then breaks the promise. Its longest wait is
/// `wait`. A client that can't connect gives up after a random time, and what it finds then can also make a transaction fail.
pub(super) fn find_jitter(scope: &Scope, schedule: &Schedule, wait: Micros) -> Option<Schedule> {
    let [injection] = &schedule.injections[..] else { return None };
    let answers_connections = matches!(injection.fault.kind, FaultKind::Slow | FaultKind::Stop | FaultKind::Pause | FaultKind::Kill);
    if answers_connections || wait < MIN_CONNECT_TIMEOUT || scope.promise.time_limit().is_none() {
        return None;
    }
    let delay = ((injection.when.at - schedule.begin) / MILLISECOND + 1) * MILLISECOND;
    let first = (delay + injection.lasts.finite().unwrap_or(0)) as u64 / MILLISECOND as u64 * JITTER_TRIALS;
    let with_seed = |number| {
        let mut variant = schedule.clone();
        variant.meanwhile.push(Command::After { delay, command: Rc::new(Command::Reseed(number)) });
        variant
    };
    (first..first + JITTER_TRIALS).map(with_seed).find(|variant| variant.breaks(scope))
}
