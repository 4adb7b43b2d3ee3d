//! Generates the random runs that follow the systematic cases. Those within the scope have its faults at other times and with other
//! traffic. Those beyond it, which the user has to ask for, also have more faults, other durations and slower links.

use super::fault::{CandidateFault, FaultDuration, FaultKind};
use super::instants::sort_key;
use super::random_traffic;
use super::report::SearchSpec;
use super::run::Injection;
use super::schedule::Schedule;
use super::scope::Scope;
use super::traffic::transactional_producers;
use super::what_if::LARGE_CLUSTER_BROKERS;
use crate::language::command::{Command, Promise, When};
use crate::sim::rng::Rng;
use crate::sim::{MILLISECOND, Micros, SECOND};
use std::rc::Rc;

const MAX_FAULTS_PER_RUN: u64 = 5;
const MAX_SLOW_LINKS: u64 = 3;
/// Each run of a large cluster is slow, because it simulates all brokers and partitions.
const MAX_RUNS_OF_LARGE_CLUSTER: usize = 8;
/// Within this time, each periodic check of Kafka's defaults that can end or prolong an outage comes at least once.
const MIN_START_WINDOW: Micros = 15 * SECOND;

/// The number of random runs within the scope that the whole search makes.
pub(super) fn count_within_scope(scope: &Scope, spec: &SearchSpec) -> usize {
    match scope.base.world.brokers.len() {
        _ if spec.faults == 0 || scope.faults.is_empty() => 0,
        LARGE_CLUSTER_BROKERS.. => spec.random_within_scope.min(MAX_RUNS_OF_LARGE_CLUSTER),
        // A loss after a single fault depends less on the time of the write than a wait or a duplicate does.
        _ if spec.promise == Promise::NothingLost && spec.faults == 1 => spec.random_within_scope.div_ceil(4),
        _ => spec.random_within_scope,
    }
}

/// Generates the random schedule within the scope for the seed `number`. The result is the same on every machine.
pub(super) fn within_scope(scope: &Scope, spec: &SearchSpec, number: u64) -> Schedule {
    let (world, mut rng) = (&scope.base.world, Rng::stream(number, "search within scope"));
    let window = (scope.trial.world.now - world.now).max(MIN_START_WINDOW);
    let mut start = if rng.ratio(1, 4) { random_delay(&mut rng, window) } else { rng.up_to(window) };
    // The times at which a fault begins, ends, or is noticed.
    let (mut injections, mut moments) = (Vec::new(), Vec::new());
    let count = if spec.promise == Promise::NothingLost { spec.faults as u64 } else { 1 + rng.below(spec.faults as u64) };
    for _ in 0..count {
        let fault = pick(&mut rng, &scope.faults);
        let lasts = pick(&mut rng, &Vec::from_iter(scope.durations.iter().copied().filter(|lasts| scope.can_last(&fault, *lasts))));
        let timeouts = [world.session_timeout(), pick(&mut rng, &scope.timeouts)];
        let expired = timeouts.into_iter().filter(|timeout| FaultDuration::For(*timeout) < lasts);
        moments.extend([0].into_iter().chain(expired).chain(lasts.finite()).map(|age| start + age));
        injections.push(Injection::new(When { at: world.now + start, steps: None }, fault, lasts));
        let near_moment = pick(&mut rng, &moments) + random_delay(&mut rng, scope.noticeable_duration());
        let overlap = lasts.finite().filter(|_| injections.len() < spec.faults && rng.ratio(1, 2));
        start = overlap.map_or(near_moment, |lasts| start + rng.up_to(lasts));
    }
    injections.sort_by_cached_key(|injection| sort_key(injection.when));
    let traffic =
        if random_traffic::is_possible(scope) { random_traffic::generate(scope, spec, &moments, &mut rng) } else { scope.traffic.clone() };
    Schedule { begin: world.now, delay: 0, meanwhile: [vec![Command::Reseed(number)], traffic].concat(), injections }
}

/// Generates the random schedule beyond the scope for the seed `number`. The result is the same on every machine.
pub(super) fn beyond_scope(scope: &Scope, number: u64) -> Schedule {
    let (world, faults, lasts) = (&scope.base.world, &scope.faults, scope.noticeable_duration());
    let mut rng = Rng::stream(number, "search");
    let begin = world.now;
    let mut meanwhile = scope.traffic.clone();
    // Repeat each send at a random later time, while faults are active. A transactional producer can't send outside of its transactions.
    let transactional = transactional_producers(world);
    for command in meanwhile.clone() {
        if scope.allows_repetition && matches!(&command, Command::Send { producer, .. } if !transactional.contains(producer)) {
            let delay = random_delay(&mut rng, lasts);
            meanwhile.push(Command::After { delay, command: Rc::new(command) });
        }
    }
    let mut nodes: Vec<_> = faults.iter().flat_map(|fault| &fault.nodes).copied().collect();
    nodes.sort();
    nodes.dedup();
    let links = CandidateFault::all(world, &[FaultKind::Slow], &nodes);
    let mut strikes = Vec::new();
    for _ in 0..rng.below(MAX_SLOW_LINKS + 1).min(links.len() as u64) {
        let fault = Rc::new(pick(&mut rng, &links));
        strikes.push(Injection::new(When { at: begin, steps: None }, fault, FaultDuration::For(2 * lasts)));
    }
    for _ in 0..(1 + rng.below(MAX_FAULTS_PER_RUN)).min(faults.len() as u64) {
        let fault = pick(&mut rng, faults);
        let when = When { at: begin + random_delay(&mut rng, 2 * lasts), steps: None };
        // Half of the faults are short, so that several of them fit into the time in which records are sent.
        let listed = scope.durations.get(rng.below(2 * scope.durations.len() as u64) as usize).and_then(|listed| listed.finite());
        let limit = scope.durations.last().and_then(|last| last.finite()).unwrap_or(Micros::MAX);
        let longest = (listed.unwrap_or(0).max(2 * lasts).min(limit) - MILLISECOND).max(0);
        strikes.push(Injection::new(when, fault, FaultDuration::For(MILLISECOND * (1 + rng.up_to(longest / MILLISECOND)))));
    }
    strikes.sort_by_cached_key(|strike| sort_key(strike.when));
    Schedule { begin, delay: 0, meanwhile, injections: strikes }
}

/// Returns a random delay of at most `most`. All orders of magnitude are about equally likely, because most of the activity happens soon
/// after the records are sent.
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
