//! The event queue: by time, and among events of the same instant, first in, first out.

use super::Micros;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// Events by the instant they are due. Ties keep their order, so that a run depends only on its inputs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Queue<E> {
    /// Instant, sequence number and slot packed into one number, because a heap moves small entries faster.
    heap: BinaryHeap<Reverse<u128>>,
    events: Vec<E>,
    /// Slots whose event was taken.
    free: Vec<u32>,
    next: u64,
}

/// The lowest bits of a key are the slot, the next 40 the sequence number, and the upper 64 the instant.
const SLOT_BITS: u32 = 24;

impl<E> Default for Queue<E> {
    fn default() -> Self {
        Queue { heap: BinaryHeap::new(), events: Vec::new(), free: Vec::new(), next: 0 }
    }
}

impl<E: Copy> Queue<E> {
    /// Schedules `event` for `at`.
    pub fn put(&mut self, at: Micros, event: E) {
        let slot = match self.free.pop() {
            Some(slot) => {
                self.events[slot as usize] = event;
                slot
            }
            None => {
                assert!(self.events.len() >> SLOT_BITS == 0, "fewer events wait than a key has slots for");
                self.events.push(event);
                self.events.len() as u32 - 1
            }
        };
        let order = self.next << SLOT_BITS | u64::from(slot);
        self.next += 1;
        self.heap.push(Reverse(u128::from(at.max(0) as u64) << 64 | u128::from(order)));
    }

    /// When the next event is due.
    pub fn next_at(&self) -> Option<Micros> {
        self.heap.peek().map(|Reverse(key)| (key >> 64) as Micros)
    }

    /// The events that wait, in their order.
    pub fn events(&self) -> impl Iterator<Item = (Micros, E)> {
        let mut keys: Vec<u128> = self.heap.iter().map(|Reverse(key)| *key).collect();
        keys.sort();
        keys.into_iter().map(|key| self.event(key))
    }

    fn event(&self, key: u128) -> (Micros, E) {
        ((key >> 64) as Micros, self.events[key as usize & ((1 << SLOT_BITS) - 1)])
    }

    /// Takes the next event and its instant.
    pub fn take(&mut self) -> Option<(Micros, E)> {
        let Reverse(key) = self.heap.pop()?;
        self.free.push(key as u32 & ((1 << SLOT_BITS) - 1));
        Some(self.event(key))
    }
}
