//! Random delays that model busy machines, enabled with `uneven=on`.
//!
//! The bounds were measured in races on real clusters (`tests/kafka/races`).

use super::Cluster;
use crate::sim::{MILLISECOND, Micros, SECOND};

/// The maximum extra delay before the receiver handles a message.
pub(super) const MAX_MESSAGE_DELAY: Micros = 300 * MILLISECOND;
/// The maximum time that an application is interrupted before it sends a record.
const MAX_INTERRUPTION_DURATION: Micros = 50 * MILLISECOND;
// The minimum and maximum time that a server takes to boot.
const MIN_BOOT_DURATION: Micros = 2 * SECOND;
const MAX_BOOT_DURATION: Micros = 20 * SECOND;

impl Cluster {
    pub(super) fn is_uneven(&self) -> bool {
        self.created.as_ref().is_some_and(|cluster| cluster.uneven)
    }

    /// The time from starting a server until it begins to run.
    pub(super) fn boot_time(&mut self) -> Micros {
        if self.is_uneven() { MIN_BOOT_DURATION + self.network_rng.up_to(MAX_BOOT_DURATION - MIN_BOOT_DURATION) } else { 0 }
    }

    /// How long an application is interrupted before it sends its next record.
    pub(super) fn interruption_duration(&mut self) -> Micros {
        if self.is_uneven() && self.network_rng.ratio(1, 2) { self.network_rng.skewed_up_to(MAX_INTERRUPTION_DURATION) } else { 0 }
    }
}
