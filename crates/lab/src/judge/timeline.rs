//! A timeline of client activity: when acks arrived or records were read, and when that activity stalled.

use super::report::ClientWait;
use crate::sim::{MILLISECOND, Micros, SECOND};

/// An event this soon after the previous one is merged with it.
const MIN_EVENT_INTERVAL: Micros = 50 * MILLISECOND;
/// A timeline holds at most this many events and this many stalls. At the limit, every other event is dropped, and new stalls are ignored.
const MAX_TIMELINE_ENTRIES: usize = 4_000;
/// Shorter waits are normal and do not count as stalls.
const MIN_STALL_DURATION: Micros = SECOND;

/// The times of the acks or reads of a run, downsampled, and the stalls between them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActivityTimeline {
    pub event_times: Vec<Micros>,
    /// The longest waits. They do not overlap.
    pub stalls: Vec<ClientWait>,
    min_interval: Micros,
}

impl Default for ActivityTimeline {
    fn default() -> ActivityTimeline {
        ActivityTimeline { event_times: Vec::new(), stalls: Vec::new(), min_interval: MIN_EVENT_INTERVAL }
    }
}

impl ActivityTimeline {
    pub(super) fn record_event(&mut self, at: Micros) {
        if self.event_times.last().is_some_and(|last| at < last + self.min_interval) {
            return;
        }
        self.event_times.push(at);
        if self.event_times.len() > MAX_TIMELINE_ENTRIES {
            let mut index = 0;
            self.event_times.retain(|_| {
                index += 1;
                index % 2 == 1
            });
            self.min_interval *= 2;
        }
    }

    pub(super) fn record_stall(&mut self, wait: ClientWait) {
        let overlaps = |other: &ClientWait| other.from < wait.to && wait.from < other.to;
        if wait.duration() < MIN_STALL_DURATION || self.stalls.iter().any(|other| overlaps(other) && other.duration() >= wait.duration()) {
            return;
        }
        self.stalls.retain(|other| !overlaps(other));
        if self.stalls.len() < MAX_TIMELINE_ENTRIES {
            self.stalls.push(wait);
        }
    }
}
