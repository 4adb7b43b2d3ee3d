//! The event queue, ordered by time. Events with the same time are first in, first out.

use super::Micros;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// A priority queue of events by due time. Ties keep their insertion order, so that a run depends only on its inputs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Queue<E> {
    /// The heap of event keys. Each key packs the due time, sequence number and slot index into one integer, because a heap moves small
    /// entries faster.
    heap: BinaryHeap<Reverse<u128>>,
    events: Vec<E>,
    /// Indices of the reusable slots in `events`.
    free: Vec<u32>,
    next: u64,
}

/// The number of low bits in a heap key that hold the slot index. The next 40 bits are the sequence number, and the upper 64 the due time.
const SLOT_BITS: u32 = 24;

impl<E> Default for Queue<E> {
    fn default() -> Self {
        Queue { heap: BinaryHeap::new(), events: Vec::new(), free: Vec::new(), next: 0 }
    }
}

impl<E: Copy> Queue<E> {
    /// Schedules `event` for `at`.
    pub fn push(&mut self, at: Micros, event: E) {
        let slot = match self.free.pop() {
            Some(slot) => {
                self.events[slot as usize] = event;
                slot
            }
            None => {
                assert!(self.events.len() >> SLOT_BITS == 0, "too many pending events for the slot index");
                self.events.push(event);
                self.events.len() as u32 - 1
            }
        };
        let order = self.next << SLOT_BITS | u64::from(slot);
        self.next += 1;
        self.heap.push(Reverse(u128::from(at.max(0) as u64) << 64 | u128::from(order)));
    }

    /// The time at which the next event is due, or `None` if the queue is empty.
    pub fn next_at(&self) -> Option<Micros> {
        self.heap.peek().map(|Reverse(key)| (key >> 64) as Micros)
    }

    /// The pending events, in the order in which they will be popped.
    pub fn events(&self) -> impl Iterator<Item = (Micros, E)> {
        self.heap.clone().into_sorted_vec().into_iter().rev().map(|Reverse(key)| self.event(key))
    }

    fn event(&self, key: u128) -> (Micros, E) {
        ((key >> 64) as Micros, self.events[key as usize & ((1 << SLOT_BITS) - 1)])
    }

    /// Removes the next event, and returns it with its due time.
    pub fn pop(&mut self) -> Option<(Micros, E)> {
        let Reverse(key) = self.heap.pop()?;
        self.free.push(key as u32 & ((1 << SLOT_BITS) - 1));
        Some(self.event(key))
    }
}
