//! A timeline of client activity: when acks arrived or records were read, and when that activity stalled.

use super::report::Wait;
use crate::sim::{MILLISECOND, Micros, SECOND};

/// An event this soon after the previous one is merged with it.
const APART: Micros = 50 * MILLISECOND;
/// The maximum number of events and of stalls. Beyond it, every second event is dropped, and new stalls are ignored.
const MOST: usize = 4_000;
/// Shorter waits are normal and do not count as stalls.
const STILL: Micros = SECOND;

/// The times of the acks or reads of a run, downsampled, and the stalls between them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lane {
    pub beats: Vec<Micros>,
    /// The longest waits. They do not overlap.
    pub stalls: Vec<Wait>,
    apart: Micros,
}

impl Default for Lane {
    fn default() -> Lane {
        Lane { beats: Vec::new(), stalls: Vec::new(), apart: APART }
    }
}

impl Lane {
    pub(super) fn beat(&mut self, at: Micros) {
        if self.beats.last().is_some_and(|last| at < last + self.apart) {
            return;
        }
        self.beats.push(at);
        if self.beats.len() > MOST {
            let mut index = 0;
            self.beats.retain(|_| {
                index += 1;
                index % 2 == 1
            });
            self.apart *= 2;
        }
    }

    pub(super) fn stands_still(&mut self, wait: Wait) {
        let overlaps = |other: &Wait| other.from < wait.to && wait.from < other.to;
        if wait.lasts() < STILL || self.stalls.iter().any(|other| overlaps(other) && other.lasts() >= wait.lasts()) {
            return;
        }
        self.stalls.retain(|other| !overlaps(other));
        if self.stalls.len() < MOST {
            self.stalls.push(wait);
        }
    }
}
