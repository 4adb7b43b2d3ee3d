//! Time as it passes on busy machines, which a cluster has with `uneven=on`: everything takes longer by chance.
//!
//! The bounds are what races on real clusters took (`tests/kafka/races`).

use super::Cluster;
use crate::sim::{MILLISECOND, Micros, SECOND};

/// How much longer a message takes at most until its receiver handles it.
pub(super) const MESSAGE: Micros = 300 * MILLISECOND;
/// How long an application is interrupted at most before it sends a record.
const INTERRUPTION: Micros = 50 * MILLISECOND;
// How long a server takes to start, at least and at most.
const SHORTEST_BOOT: Micros = 2 * SECOND;
const LONGEST_BOOT: Micros = 20 * SECOND;

impl Cluster {
    pub(super) fn is_uneven(&self) -> bool {
        self.created.as_ref().is_some_and(|cluster| cluster.uneven)
    }

    /// How long a server takes from its start until it does anything.
    pub(super) fn boot_time(&mut self) -> Micros {
        if self.is_uneven() { SHORTEST_BOOT + self.network_rng.up_to(LONGEST_BOOT - SHORTEST_BOOT) } else { 0 }
    }

    /// How long an application is interrupted before it sends its next record.
    pub(super) fn interruption(&mut self) -> Micros {
        if self.is_uneven() && self.network_rng.ratio(1, 2) { self.network_rng.mostly_short(INTERRUPTION) } else { 0 }
    }
}
