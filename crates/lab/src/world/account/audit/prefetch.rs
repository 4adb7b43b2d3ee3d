//! Finds the records that a group has fetched ahead and then abandoned. A consumer that ends or goes back drops its buffer, so a group that
//! resumes after these records may not have processed them.

use crate::world::account::history::FactAt;
use std::ops::Range;

/// A consumer that measures its lag may do so after each fetch. One such interruption is enough to raise a doubt.
const MAX_LOOKUPS: usize = 100;

/// What shows that a consumer has dropped its buffer, from the weakest sign to certainty.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Interruption {
    /// An external client has lost all connections. It may or may not come back as a new process.
    Disconnected,
    /// It has also been assigned the partition again, or assigns it itself. It can still be the same process.
    Rejoined,
    /// It continues at an offset that it has looked up. It may only have measured its lag.
    LookedUp,
    /// The owner has gone back, or its process has ended.
    Dropped,
    /// The partition has a new owner. What that one commits says nothing about the buffer of the previous one.
    Reassigned,
}

/// Offsets that were fetched before an interruption, and have been neither committed nor fetched again.
#[derive(Clone, Debug)]
pub(super) struct AbandonedReads {
    offsets: Range<i64>,
    pub(super) interruption: Interruption,
    /// The position after the interruption. It is final once the group has read from there.
    resumed_at: Option<i64>,
    has_read: bool,
    /// The first commit of a transaction that has passed the offsets.
    pub(super) passed_in: Option<FactAt>,
}

impl AbandonedReads {
    /// The offsets that the group has left behind.
    pub(super) fn passed(&self) -> Range<i64> {
        self.offsets.start..self.resumed_at.unwrap_or(0).min(self.offsets.end).max(self.offsets.start)
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Prefetch {
    pub(super) abandoned: Vec<AbandonedReads>,
}

impl Prefetch {
    /// `offsets` are those that may be in the buffer.
    pub(super) fn on_interruption(&mut self, interruption: Interruption, offsets: Range<i64>) {
        if !offsets.is_empty() && (interruption != Interruption::LookedUp || self.abandoned.len() < MAX_LOOKUPS) {
            self.abandoned.push(AbandonedReads { offsets, interruption, resumed_at: None, has_read: false, passed_in: None });
        }
    }

    pub(super) fn on_position(&mut self, offset: i64) {
        self.abandoned.iter_mut().filter(|of| !of.has_read).for_each(|of| of.resumed_at = Some(offset));
    }

    pub(super) fn on_read(&mut self, from: i64) {
        self.on_position(from);
        self.abandoned.retain_mut(|of| {
            (of.offsets.end, of.has_read) = (of.offsets.end.min(from), true);
            !of.offsets.is_empty()
        });
    }

    pub(super) fn on_commit(&mut self, offset: i64, is_transactional: bool, when: FactAt) {
        for of in self
            .abandoned
            .iter_mut()
            .filter(|of| of.passed_in.is_none() && (is_transactional || of.interruption != Interruption::Reassigned))
        {
            let is_from_buffer = match of.interruption {
                Interruption::Disconnected | Interruption::Rejoined => Some(offset) <= of.resumed_at,
                // The Java consumer also commits a position that it has only sought to.
                Interruption::LookedUp => Some(offset) < of.resumed_at,
                Interruption::Dropped | Interruption::Reassigned => false,
            };
            if of.passed().is_empty() || is_from_buffer {
                of.offsets.start = of.offsets.start.max(offset);
            } else if is_transactional && offset >= of.passed().end {
                of.passed_in = Some(when);
            }
        }
    }
}
