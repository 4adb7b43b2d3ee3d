//! Runs a copy of the world ahead of the playhead, to find out when something will happen if the user does nothing.

use super::{CommandPrefix, Lab, Replay};
use crate::cluster::trace::TraceEntry;
use crate::sim::{Micros, SECOND};
use crate::world::World;

/// How far ahead to search in simulated time. Kafka's longest relevant timers are five minutes.
const MAX_LOOKAHEAD_DURATION: Micros = 600 * SECOND;

/// The limits on how far [`last_instant_before`] looks ahead, in steps and in simulated time. It must finish within one animation frame.
const MAX_STEPS_AT_ONCE: usize = 2_000;
const MAX_DURATION_AT_ONCE: Micros = 10 * SECOND;

/// Returns the last instant before the next simulation step that matches `is_wanted`. The predicate receives the world after a step and
/// that step's facts. If no step within the limits matches, returns the last instant examined.
pub fn last_instant_before(lab: &Lab, is_wanted: &dyn Fn(&World, &[TraceEntry]) -> bool) -> Micros {
    let mut at = lab.playhead.clone();
    for _ in 0..MAX_STEPS_AT_ONCE {
        if !at.step(lab.commands()) {
            return lab.now() + MAX_DURATION_AT_ONCE;
        }
        let facts = at.world.drain_facts();
        if at.world.now > lab.now() + MAX_DURATION_AT_ONCE || is_wanted(&at.world, &facts) {
            break;
        }
    }
    at.world.now - 1
}

/// An incremental search for the next step that matches a predicate.
#[derive(Clone, Debug)]
pub struct Lookahead {
    /// The predicate. It receives the world after a step and the facts of that step.
    is_wanted: fn(&World, &[TraceEntry]) -> bool,
    fork: Option<LookaheadFork>,
}

#[derive(Clone, Debug)]
struct LookaheadFork {
    at: Replay,
    /// The playhead's position when the world was copied.
    from: u64,
    /// The run's commands when the world was copied. Any further command invalidates the copy.
    commands: CommandPrefix,
    is_found: bool,
}

impl Lookahead {
    pub fn new(is_wanted: fn(&World, &[TraceEntry]) -> bool) -> Lookahead {
        Lookahead { is_wanted, fork: None }
    }

    /// The time of the next matching step after the playhead, once it has been found.
    pub fn next_match_time(&self) -> Option<Micros> {
        self.fork.as_ref().filter(|scout| scout.is_found).map(|scout| scout.at.world.now)
    }

    /// Searches at most `steps` further steps. Returns true if the search made progress.
    pub fn advance(&mut self, lab: &Lab, steps: usize) -> bool {
        let playhead = lab.playhead.position();
        let commands = CommandPrefix::from_commands(lab.commands());
        let is_ahead = |scout: &LookaheadFork| scout.from <= playhead && playhead < scout.at.position() + u64::from(!scout.is_found);
        let scout = match self.fork.take().filter(|scout| scout.commands == commands && is_ahead(scout)) {
            Some(scout) => self.fork.insert(scout),
            None => self.fork.insert(LookaheadFork { at: lab.playhead.clone(), from: playhead, commands, is_found: false }),
        };
        let before = scout.at.position();
        for _ in 0..steps {
            let is_done = scout.is_found || scout.at.world.now > lab.now() + MAX_LOOKAHEAD_DURATION;
            if is_done || !scout.at.step(lab.commands()) {
                break;
            }
            let facts = scout.at.world.drain_facts();
            scout.is_found = (self.is_wanted)(&scout.at.world, &facts);
        }
        scout.at.position() > before
    }
}
