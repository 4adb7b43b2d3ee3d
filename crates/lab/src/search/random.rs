//! Generates the schedules of the random runs. Those within the scope have its faults at other times, with other random numbers and with
//! other traffic. Those beyond it, which the user has to ask for, also have more faults and slower links.

use super::fault::{CandidateFault, FaultDuration, FaultKind};
use super::instants::sort_key;
use super::report::SearchSpec;
use super::run::Injection;
use super::schedule::Schedule;
use super::scope::Scope;
use super::{durations, random_traffic};
use crate::language::command::{Command, Promise, When};
use crate::sim::rng::Rng;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use std::collections::BTreeSet;
use std::rc::Rc;

const MAX_FAULTS_BEYOND_SCOPE: u64 = 5;
const MAX_SLOW_LINKS: u64 = 3;
/// A cluster that takes more steps than this to simulate a second gets fewer random runs, but at least `MIN_RUNS`.
const USUAL_STEPS_PER_SECOND: u64 = 400;
const MIN_RUNS: usize = 8;
/// If the scenario has waiting lines, one of this many runs has no traffic.
const RUNS_PER_SILENT_RUN: u64 = 32;
/// Within this time, each periodic check of Kafka's defaults that can end or prolong an outage comes at least once.
const MIN_START_WINDOW: Micros = 15 * SECOND;

/// The number of random runs with this many faults in all shards together.
pub(super) fn run_count(scope: &Scope, spec: &SearchSpec, faults: usize) -> usize {
    // A loss after a single fault depends less on the time of the write than a wait or a duplicate does.
    let wanted =
        if spec.promise == Promise::NothingLost && faults == 1 { spec.random_within_scope.div_ceil(4) } else { spec.random_within_scope };
    let mut idle = scope.base.clone();
    idle.run_for(2 * SECOND);
    let steps = ((idle.world.step - scope.base.world.step) / 2).max(USUAL_STEPS_PER_SECOND);
    let affordable = (wanted as u64).saturating_mul(USUAL_STEPS_PER_SECOND) / steps;
    if scope.all_faults.is_empty() { 0 } else { wanted.min(MIN_RUNS.max(affordable as usize)) }
}

/// Generates the random schedule with this many faults for the seed `number`. The result is the same on every machine.
pub(super) fn within_scope(scope: &Scope, faults: usize, number: u64) -> Schedule {
    let (begin, mut rng) = (scope.base.world.now, Rng::stream(number, &format!("search with {faults}")));
    let window = scope.changes.last().map_or(0, |last| last - begin) + MIN_START_WINDOW;
    let has_random_traffic = random_traffic::is_possible(scope) && !rng.ratio(1, 5);
    // The times at which a fault begins, ends or is noticed, or at which the scenario changes the cluster.
    let mut moments = Vec::new();
    let mut start = if !has_random_traffic || rng.ratio(1, 4) { random_delay(&mut rng, window) } else { rng.up_to(window) };
    if !scope.changes.is_empty() && rng.ratio(2, 3) {
        let (change, lead) = (pick(&mut rng, &scope.changes) - begin, pick(&mut rng, &scope.timeouts));
        let distance = if rng.ratio(1, 2) { random_delay(&mut rng, lead) } else { rng.up_to(lead + lead / 4) };
        start = if rng.ratio(1, 4) { change + distance } else { (change - distance).max(0) };
        moments.push(change);
    }
    let mut injections: Vec<Injection> = Vec::new();
    for _ in 0..faults {
        let fault = random_fault(scope, &injections, &mut rng);
        let lasts = random_duration(scope, &fault, &mut rng);
        let timeouts = [scope.base.world.session_timeout(), pick(&mut rng, &scope.timeouts)];
        let expired = timeouts.into_iter().filter(|timeout| FaultDuration::For(*timeout) < lasts);
        moments.extend([0].into_iter().chain(expired).chain(lasts.finite()).map(|age| start + age));
        let partial_loss = (fault.kind == FaultKind::PowerLoss && rng.ratio(1, 2)).then_some(number as u32);
        injections.push(Injection { partial_loss, ..Injection::new(When { at: begin + start, steps: None }, fault, lasts) });
        let near_moment = pick(&mut rng, &moments) + random_delay(&mut rng, scope.noticeable_duration());
        start = lasts.finite().filter(|_| rng.ratio(1, 2)).map_or(near_moment, |lasts| start + rng.up_to(lasts));
    }
    injections.sort_by_cached_key(|injection| sort_key(injection.when));
    // The usual traffic meets the periodic checks in another phase if it comes later.
    let (delay, traffic) = match has_random_traffic {
        // A write can also prevent the harm of a waiting line, for example by causing a flush or a commit.
        _ if number % RUNS_PER_SILENT_RUN == 1 && scope.base.world.deferred_lines().next().is_some() => (0, Vec::new()),
        true => (0, random_traffic::generate(scope, &injections, &moments, &mut rng)),
        false => (if scope.changes.is_empty() { rng.up_to(window) / MILLISECOND * MILLISECOND } else { 0 }, scope.traffic.clone()),
    };
    Schedule { begin, delay, meanwhile: [vec![Command::Reseed(number)], traffic].concat(), injections }
}

/// Each kind is equally likely, although a cluster has more links than nodes. A further fault mostly strikes an examined broker.
fn random_fault(scope: &Scope, earlier: &[Injection], rng: &mut Rng) -> Rc<CandidateFault> {
    let is_examined = earlier.first().map_or_else(|| rng.ratio(1, 2), |first| scope.faults.contains(&first.fault));
    let faults = if is_examined && !scope.faults.is_empty() { &scope.faults } else { &scope.all_faults };
    let kind = pick(rng, &Vec::from_iter(BTreeSet::from_iter(faults.iter().map(|fault| fault.kind))));
    pick(rng, &Vec::from_iter(faults.iter().filter(|fault| fault.kind == kind))).clone()
}

/// One of the scope's durations. Unless the user has chosen them, some faults end close to a timeout instead.
fn random_duration(scope: &Scope, fault: &CandidateFault, rng: &mut Rng) -> FaultDuration {
    if scope.has_default_durations && rng.ratio(1, 4) {
        let timeout = pick(rng, &scope.timeouts);
        return FaultDuration::For(((timeout * 3 / 4 + rng.up_to(timeout / 2)) / MILLISECOND).max(1) * MILLISECOND);
    }
    pick(rng, &Vec::from_iter(scope.durations_of(fault)))
}

/// Generates the random schedule beyond the scope for the seed `number`.
pub(super) fn beyond_scope(scope: &Scope, number: u64) -> Schedule {
    let (world, mut rng) = (&scope.base.world, Rng::stream(number, "search beyond scope"));
    let faults = if scope.all_faults.is_empty() { 0 } else { 1 + rng.below(MAX_FAULTS_BEYOND_SCOPE) };
    if faults == 0 {
        return Schedule::new(scope, Vec::new());
    }
    let mut schedule = within_scope(scope, faults as usize, number);
    let nodes = Vec::from_iter(BTreeSet::<NodeId>::from_iter(scope.faults.iter().flat_map(|fault| fault.nodes.clone())));
    let links = CandidateFault::all(world, &[FaultKind::Slow], &nodes);
    for _ in 0..rng.below(MAX_SLOW_LINKS + 1).min(links.len() as u64) {
        let (when, lasts) = (When { at: world.now, steps: Some(0) }, FaultDuration::For(durations::settling_time(world) / SECOND * SECOND));
        schedule.injections.insert(0, Injection::new(when, Rc::new(pick(&mut rng, &links)), lasts));
    }
    schedule
}

/// Returns a random delay of at most `most`. All orders of magnitude are about equally likely, because most of the activity happens soon
/// after a change.
pub(super) fn random_delay(rng: &mut Rng, most: Micros) -> Micros {
    let mut span = MILLISECOND;
    while span < most.max(SECOND) && rng.ratio(9, 10) {
        span *= 2;
    }
    rng.up_to(span.min(most))
}

/// Returns one of `choices`, which must not be empty.
pub(super) fn pick<T: Clone>(rng: &mut Rng, choices: &[T]) -> T {
    choices[rng.below(choices.len() as u64) as usize].clone()
}
