//! Generates random runs. They cover what the exhaustive search cannot: more faults, varied fault durations, slower links and more traffic.

use super::fault::{CandidateFault, FaultDuration, FaultKind};
use super::instants::sort_key;
use super::run::Injection;
use super::schedule::Schedule;
use super::scope::Scope;
use super::traffic::transactional_producers;
use crate::sim::rng::Rng;
use crate::sim::{MILLISECOND, Micros, SECOND};
use crate::world::command::{Command, When};
use std::rc::Rc;

const MAX_FAULTS_PER_RUN: u64 = 5;
const MAX_SLOW_LINKS: u64 = 3;

/// Generates the random schedule for the seed `number`. The result is the same on every machine.
pub(super) fn random_schedule(scope: &Scope, number: u64) -> Schedule {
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
        let fault = Rc::new(links[rng.below(links.len() as u64) as usize].clone());
        strikes.push(Injection::new(When { at: begin, steps: None }, fault, FaultDuration::For(2 * lasts)));
    }
    for _ in 0..(1 + rng.below(MAX_FAULTS_PER_RUN)).min(faults.len() as u64) {
        let fault = faults[rng.below(faults.len() as u64) as usize].clone();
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
fn random_delay(rng: &mut Rng, most: Micros) -> Micros {
    let mut span = MILLISECOND;
    while span < most.max(SECOND) && rng.ratio(9, 10) {
        span *= 2;
    }
    rng.up_to(span.min(most))
}
