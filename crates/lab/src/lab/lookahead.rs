//! Looks ahead: runs a copy of the world on from the playhead, to learn when something happens if nobody acts.

use super::{Lab, Prefix, Replay};
use crate::sim::{Micros, SECOND};
use crate::world::World;
use crate::world::trace::Entry;

/// What takes longer than this counts as never; Kafka's longest timers that matter here take five minutes.
const HORIZON: Micros = 600 * SECOND;

/// How far [`last_instant_before`] looks, in steps and in cluster time. It runs within one frame.
const MAX_STEPS_AT_ONCE: usize = 2_000;
const MAX_TIME_AT_ONCE: Micros = 10 * SECOND;

/// The last instant before the first step of a kind, which is known by the world after it and the facts it stated. If there is none nearby, it
/// is the last instant that was looked at.
pub fn last_instant_before(lab: &Lab, is_wanted: &dyn Fn(&World, &[Entry]) -> bool) -> Micros {
    let mut at = lab.at.clone();
    for _ in 0..MAX_STEPS_AT_ONCE {
        if !at.step(lab.commands()) {
            return lab.now() + MAX_TIME_AT_ONCE;
        }
        let facts = at.world.drain_facts();
        if at.world.now > lab.now() + MAX_TIME_AT_ONCE || is_wanted(&at.world, &facts) {
            break;
        }
    }
    at.world.now - 1
}

/// The search for the next instant of a kind.
#[derive(Clone, Debug)]
pub struct Lookahead {
    /// Whether a step was of that kind, by the world after it and the facts it stated.
    is_wanted: fn(&World, &[Entry]) -> bool,
    scout: Option<Scout>,
}

#[derive(Clone, Debug)]
struct Scout {
    at: Replay,
    /// The playhead's position when the world was copied.
    from: u64,
    /// The commands of the run that was copied. After another one, everything may happen differently.
    commands: Prefix,
    is_there: bool,
}

impl Lookahead {
    pub fn new(is_wanted: fn(&World, &[Entry]) -> bool) -> Lookahead {
        Lookahead { is_wanted, scout: None }
    }

    /// The instant after the playhead, as soon as it is known.
    pub fn found(&self) -> Option<Micros> {
        self.scout.as_ref().filter(|scout| scout.is_there).map(|scout| scout.at.world.now)
    }

    /// Looks on for at most `steps` steps; true if that told anything new.
    pub fn look(&mut self, lab: &Lab, steps: usize) -> bool {
        let playhead = lab.at.position();
        let commands = Prefix::of(lab.commands());
        let is_ahead = |scout: &Scout| scout.from <= playhead && playhead < scout.at.position() + u64::from(!scout.is_there);
        let scout = match self.scout.take().filter(|scout| scout.commands == commands && is_ahead(scout)) {
            Some(scout) => self.scout.insert(scout),
            None => self.scout.insert(Scout { at: lab.at.clone(), from: playhead, commands, is_there: false }),
        };
        let before = scout.at.position();
        for _ in 0..steps {
            let is_done = scout.is_there || scout.at.world.now > lab.now() + HORIZON;
            if is_done || !scout.at.step(lab.commands()) {
                break;
            }
            let facts = scout.at.world.drain_facts();
            scout.is_there = (self.is_wanted)(&scout.at.world, &facts);
        }
        scout.at.position() > before
    }
}
