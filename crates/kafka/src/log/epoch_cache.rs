//! The leader epoch cache: the start offset of each leader epoch of a log (LeaderEpochFileCache).

use serde::{Deserialize, Serialize};

pub(crate) const UNDEFINED_EPOCH: i32 = -1;

pub(crate) const UNDEFINED_EPOCH_OFFSET: i64 = -1;

/// A leader epoch and the offset at which it starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct EpochEntry {
    pub epoch: i32,
    /// The offset of the epoch's first record.
    pub start_offset: i64,
}

/// The epochs of a log, ascending in both epoch and start offset.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LeaderEpochCache {
    entries: Vec<EpochEntry>,
}

impl LeaderEpochCache {
    /// All entries, oldest first.
    pub fn entries(&self) -> &[EpochEntry] {
        &self.entries
    }

    pub(crate) fn latest_epoch(&self) -> Option<i32> {
        self.entries.last().map(|entry| entry.epoch)
    }

    /// Starts an epoch at this offset, and removes later entries that contradict it. Returns whether the cache changed.
    pub fn assign(&mut self, epoch: i32, start_offset: i64) -> bool {
        if epoch < 0 || start_offset < 0 {
            return false;
        }
        if self.entries.last().is_some_and(|latest| latest.epoch == epoch && start_offset >= latest.start_offset) {
            return false;
        }
        while self.entries.last().is_some_and(|entry| entry.epoch >= epoch || entry.start_offset >= start_offset) {
            self.entries.pop();
        }
        self.entries.push(EpochEntry { epoch, start_offset });
        true
    }

    /// Returns the largest known epoch that is at most `requested`, and its end offset, as in an OffsetsForLeaderEpoch response. Both are
    /// -1 if `requested` is -1 or newer than every known epoch.
    pub fn end_offset_for(&self, requested: i32, log_end_offset: i64) -> (i32, i64) {
        const UNDEFINED: (i32, i64) = (UNDEFINED_EPOCH, UNDEFINED_EPOCH_OFFSET);
        if requested == UNDEFINED_EPOCH {
            return UNDEFINED;
        }
        if self.latest_epoch() == Some(requested) {
            return (requested, log_end_offset);
        }
        let higher = self.entries.partition_point(|entry| entry.epoch <= requested);
        let Some(next) = self.entries.get(higher) else { return UNDEFINED };
        let floor = higher.checked_sub(1).and_then(|i| self.entries.get(i));
        (floor.map_or(requested, |entry| entry.epoch), next.start_offset)
    }

    /// The epoch of the record at this offset.
    pub fn epoch_for_offset(&self, offset: i64) -> Option<i32> {
        let after = self.entries.partition_point(|entry| entry.start_offset <= offset);
        after.checked_sub(1).and_then(|i| self.entries.get(i)).map(|entry| entry.epoch)
    }

    /// Removes the entries that start at or after `end_offset`, even if the log itself doesn't extend beyond that offset.
    pub fn truncate_from_end(&mut self, end_offset: i64) {
        if end_offset >= 0 {
            self.entries.retain(|entry| entry.start_offset < end_offset);
        }
    }

    /// Removes the epochs that end before `start_offset`. The epoch that contains `start_offset` then starts at that offset.
    pub fn truncate_from_start(&mut self, start_offset: i64) {
        let dropped = self.entries.partition_point(|entry| entry.start_offset <= start_offset);
        if let Some(last) = dropped.checked_sub(1) {
            self.entries.drain(..last);
            self.entries[0].start_offset = start_offset;
        }
    }
}
