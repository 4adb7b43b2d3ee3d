//! The bandwidth of a machine's network interface, which its connections share.

use crate::sim::{Micros, transfer_time};
use serde::{Deserialize, Serialize};

/// A message whose size can matter.
pub trait Payload {
    /// The bytes of its records. Everything else is small enough to take no time.
    fn record_bytes(&self) -> i64;
}

/// A number stands for a message of that size.
impl Payload for u64 {
    fn record_bytes(&self) -> i64 {
        *self as i64
    }
}

/// A full-duplex network interface.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct Interface {
    /// The bytes per second in each direction.
    pub(super) rate: i64,
    pub(super) sending: Direction,
    pub(super) receiving: Direction,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct Direction {
    /// When all bytes so far have passed.
    free_at: Micros,
    /// When each unfinished transfer ends.
    ends: Vec<Micros>,
}

impl Direction {
    /// Starts a transfer, and returns when it ends.
    ///
    /// TCP shares a link fairly, so a small message overtakes large ones. Their arrival is already scheduled, and so the next large one
    /// makes up for the time. That keeps the total at `rate`.
    pub(super) fn transfer(&mut self, now: Micros, bytes: i64, rate: i64) -> Micros {
        self.ends.retain(|end| *end > now);
        let alone = transfer_time(bytes, rate);
        self.free_at = self.free_at.max(now).saturating_add(alone);
        let shared = now.saturating_add(alone.saturating_mul(self.ends.len() as i64 + 1));
        let end = if self.ends.iter().any(|end| shared < *end) { shared } else { self.free_at };
        self.ends.push(end);
        end
    }
}
