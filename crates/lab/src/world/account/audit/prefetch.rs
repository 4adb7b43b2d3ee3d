//! Finds the records that a group has fetched ahead and then abandoned. A consumer that ends or goes back drops its buffer, so a group that
//! goes on behind these records has not processed them.

use crate::world::account::history::FactAt;
use std::ops::Range;

/// What has happened to the buffer of a partition's owner since its latest read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Buffer {
    #[default]
    Kept,
    /// The client has lost all connections and rejoined. It may be a new process.
    PossiblyDropped,
    Dropped,
}

/// Offsets that were fetched, but neither committed nor fetched again.
#[derive(Clone, Debug)]
pub(super) struct AbandonedReads {
    pub(super) offsets: Range<i64>,
    pub(super) buffer: Buffer,
    /// The offset at which the group went on.
    resumed_at: i64,
    /// The first commit of a transaction that covers the records read since then, and with them these offsets.
    pub(super) passed_in: Option<FactAt>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Prefetch {
    buffer: Buffer,
    pub(super) abandoned: Vec<AbandonedReads>,
}

impl Prefetch {
    pub(super) fn on_buffer(&mut self, state: Buffer) {
        self.buffer = self.buffer.max(state);
    }

    /// Handles a read that begins at `from`. `uncommitted` is what had been fetched beyond the committed offset until then.
    pub(super) fn on_read(&mut self, from: i64, uncommitted: Range<i64>) {
        let buffer = std::mem::take(&mut self.buffer);
        if buffer != Buffer::Kept {
            self.abandoned.push(AbandonedReads { offsets: uncommitted, buffer, resumed_at: from, passed_in: None });
        }
        self.abandoned.retain_mut(|of| {
            of.offsets.end = of.offsets.end.min(from);
            !of.offsets.is_empty()
        });
    }

    pub(super) fn on_commit(&mut self, offset: i64, is_transactional: bool, when: FactAt) {
        for of in self.abandoned.iter_mut().filter(|of| of.passed_in.is_none()) {
            if offset <= of.resumed_at {
                // The commit of the previous owner can complete after the next one has begun to read.
                of.offsets.start = of.offsets.start.max(offset).min(of.offsets.end);
            } else if is_transactional {
                of.passed_in = Some(when);
            }
        }
    }
}
