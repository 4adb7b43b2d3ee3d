//! A voter's persistent copy of the metadata log (`ReplicatedLog`).

use crate::metadata::{MetadataBatch, MetadataRecord};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The batches of `__cluster_metadata` that one voter has stored.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct MetadataLog {
    batches: Vec<MetadataBatch>,
}

impl MetadataLog {
    /// The offset of the next record.
    pub fn end_offset(&self) -> i64 {
        self.batches.last().map_or(0, MetadataBatch::next_offset)
    }

    /// The epoch of the last record; 0 if the log is empty.
    pub(crate) fn last_epoch(&self) -> i32 {
        self.batches.last().map_or(0, |b| b.epoch)
    }

    pub(crate) fn append(&mut self, epoch: i32, records: Rc<[MetadataRecord]>) {
        self.batches.push(MetadataBatch { base_offset: self.end_offset(), epoch, records });
    }

    /// The batches between two offsets.
    pub fn batches(&self, from: i64, to: i64) -> &[MetadataBatch] {
        let first = self.batches.partition_point(|b| b.base_offset < from);
        let last = self.batches.partition_point(|b| b.next_offset() <= to);
        self.batches.get(first..last).unwrap_or(&[])
    }

    /// Whether the log has this batch. If so, it also has the same batches before it.
    pub fn contains(&self, batch: &MetadataBatch) -> bool {
        self.batches(batch.base_offset, batch.next_offset()).first() == Some(batch)
    }

    /// Returns the largest epoch in the log that is at most `epoch`, together with its end offset (ReplicatedLog.endOffsetForEpoch).
    pub(crate) fn end_of_epoch(&self, epoch: i32) -> (i32, i64) {
        let behind = self.batches.partition_point(|b| b.epoch <= epoch);
        self.batches[..behind].last().map_or((0, 0), |b| (b.epoch, b.next_offset()))
    }

    /// Removes everything from `offset` on.
    pub(crate) fn truncate_to(&mut self, offset: i64) {
        let keep = self.batches.partition_point(|b| b.next_offset() <= offset);
        self.batches.truncate(keep);
    }
}
