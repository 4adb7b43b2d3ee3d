//! Runs a copy of the world ahead of the playhead, to find out when something will happen if the user does nothing.

use super::{Lab, Prefix, Replay};
use crate::sim::{Micros, SECOND};
use crate::world::World;
use crate::world::trace::Entry;

/// Anything later than this is treated as never happening. Kafka's longest relevant timers are five minutes.
const HORIZON: Micros = 600 * SECOND;

/// Limits for [`last_instant_before`], in steps and in simulated time. It must finish within one frame.
const MAX_STEPS_AT_ONCE: usize = 2_000;
const MAX_TIME_AT_ONCE: Micros = 10 * SECOND;

/// The last instant before the first step that matches `is_wanted`, which receives the world after the step and the step's facts. If no
/// step within the limits matches, returns the last instant examined.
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

/// An incremental search for the next step that matches a predicate.
#[derive(Clone, Debug)]
pub struct Lookahead {
    /// The predicate. It receives the world after a step and the facts of that step.
    is_wanted: fn(&World, &[Entry]) -> bool,
    scout: Option<Scout>,
}

#[derive(Clone, Debug)]
struct Scout {
    at: Replay,
    /// The playhead's position when the world was copied.
    from: u64,
    /// The run's commands when the world was copied. Any further command invalidates the copy.
    commands: Prefix,
    is_there: bool,
}

impl Lookahead {
    pub fn new(is_wanted: fn(&World, &[Entry]) -> bool) -> Lookahead {
        Lookahead { is_wanted, scout: None }
    }

    /// The time of the next matching step after the playhead, once it has been found.
    pub fn found(&self) -> Option<Micros> {
        self.scout.as_ref().filter(|scout| scout.is_there).map(|scout| scout.at.world.now)
    }

    /// Searches at most `steps` further steps. Returns true if the search made progress.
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
