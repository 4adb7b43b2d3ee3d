//! Generates random runs, with more faults, other durations, slower links and more traffic than the exhaustive search can try.

use super::fault::{Fault, Kind};
use super::instants::order;
use super::schedule::{Schedule, Strike};
use crate::sim::rng::Rng;
use crate::sim::{MILLISECOND, Micros, SECOND};
use crate::world::World;
use crate::world::command::{Command, When};
use std::rc::Rc;

const MOST_FAULTS: u64 = 5;
const SLOW_LINKS: u64 = 3;

/// Generates the random schedule for the seed `number`. The result is the same on every machine.
pub(super) fn schedule(world: &World, faults: &[Rc<Fault>], meanwhile: &[Command], lasts: Micros, number: u64) -> Schedule {
    let mut rng = Rng::stream(number, "search");
    let begin = world.now;
    let mut meanwhile = meanwhile.to_vec();
    // Repeat each send at a random later time, while faults are active.
    for command in meanwhile.clone() {
        if let Command::Send { .. } = &command {
            let delay = instant(&mut rng, lasts);
            meanwhile.push(Command::After { delay, command: Rc::new(command) });
        }
    }
    let mut nodes: Vec<_> = faults.iter().flat_map(|fault| &fault.nodes).copied().collect();
    nodes.sort();
    nodes.dedup();
    let links = Fault::all(world, &[Kind::Slow], &nodes);
    let mut strikes = Vec::new();
    for _ in 0..rng.below(SLOW_LINKS + 1).min(links.len() as u64) {
        let fault = Rc::new(links[rng.below(links.len() as u64) as usize].clone());
        strikes.push(Strike { when: When { at: begin, steps: None }, fault, lasts: 2 * lasts });
    }
    for _ in 0..(1 + rng.below(MOST_FAULTS)).min(faults.len() as u64) {
        let fault = faults[rng.below(faults.len() as u64) as usize].clone();
        let when = When { at: begin + instant(&mut rng, 2 * lasts), steps: None };
        strikes.push(Strike { when, fault, lasts: MILLISECOND * (1 + rng.up_to(2 * lasts / MILLISECOND)) });
    }
    strikes.sort_by_cached_key(|strike| order(strike.when));
    Schedule { meanwhile, strikes }
}

/// Returns a random delay of at most `most`. All orders of magnitude are about equally likely, because most of the activity happens soon
/// after the records are sent.
fn instant(rng: &mut Rng, most: Micros) -> Micros {
    let mut span = MILLISECOND;
    while span < most.max(SECOND) && rng.ratio(9, 10) {
        span *= 2;
    }
    rng.up_to(span.min(most))
}
