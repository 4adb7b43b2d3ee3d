//! Kafka's log segments, the unit of flushing, deletion and compaction (`LogSegment`).

use super::Log;
use crate::record::RecordBatch;
use serde::{Deserialize, Serialize};
use std::ops::Range;
use std::rc::Rc;

/// A segment's metadata. Its records are stored in the log's chunks.
#[derive(Clone, Copy, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct Segment {
    pub(super) base_offset: i64,
    pub(super) bytes: i64,
    pub(super) first_timestamp_ms: Option<i64>,
    pub(super) largest_timestamp_ms: i64,
}

impl Segment {
    pub(super) fn starting_at(base_offset: i64) -> Segment {
        Segment { base_offset, ..Segment::default() }
    }

    pub(super) fn add(&mut self, batch: &RecordBatch) {
        let timestamp_ms = largest_timestamp_ms(batch);
        self.bytes += i64::from(batch.size_bytes());
        // A batch without timestamps does not make its segment old (`LogSegment.timeWaitedForRoll`).
        self.first_timestamp_ms = self.first_timestamp_ms.or((timestamp_ms >= 0).then_some(timestamp_ms));
        self.largest_timestamp_ms = self.largest_timestamp_ms.max(timestamp_ms);
    }

    /// Whether a new segment must be rolled before appending this batch (`LogSegment.shouldRoll`).
    pub(super) fn should_roll(&self, batch: &RecordBatch, segment_bytes: i64, segment_ms: i64) -> bool {
        let is_old = self.first_timestamp_ms.is_some_and(|first| largest_timestamp_ms(batch) - first > segment_ms);
        is_old || self.bytes > 0 && self.bytes + i64::from(batch.size_bytes()) > segment_bytes
    }
}

fn largest_timestamp_ms(batch: &RecordBatch) -> i64 {
    batch.max_timestamp_ms().unwrap_or(0)
}

impl Log {
    /// All segments, the oldest first. The last one is active.
    pub(super) fn segments(&self) -> impl Iterator<Item = &Segment> {
        self.closed.iter().chain([&self.active_segment])
    }

    /// The first offset that is still on disk. After DeleteRecords, the log start offset can be higher.
    pub fn first_offset(&self) -> i64 {
        self.segments().next().map_or(0, |segment| segment.base_offset)
    }

    /// The base offset and the size of each segment that has a file, the oldest first.
    pub fn segment_files(&self) -> impl Iterator<Item = (i64, i64)> {
        self.segments().filter(|segment| !self.unlinked.contains(&segment.base_offset)).map(|segment| (segment.base_offset, segment.bytes))
    }

    /// The size of all segments.
    pub fn size_bytes(&self) -> i64 {
        self.segments().map(|segment| segment.bytes).sum()
    }

    /// The size of the batches with offsets in `from..to`.
    pub fn bytes_between(&self, from: i64, to: i64) -> i64 {
        let size = |batch: &Rc<RecordBatch>| batch.history_within(from, to).as_ref().unwrap_or(batch).size_bytes();
        self.batches(from, to).map(|batch| i64::from(size(batch))).sum()
    }

    /// Whether an offset is in the active segment.
    pub(crate) fn is_recent(&self, offset: i64) -> bool {
        offset >= self.active_segment.base_offset
    }

    /// The offsets of the segment that holds `offset`. Those of the active segment have no end.
    pub fn segment_offsets(&self, offset: i64) -> Range<i64> {
        if offset >= self.active_segment.base_offset {
            return self.active_segment.base_offset..i64::MAX;
        }
        let (before, after) = self.closed.split_at(self.closed.partition_point(|segment| segment.base_offset <= offset));
        before.last().map_or(offset, |segment| segment.base_offset)..after.first().unwrap_or(&self.active_segment).base_offset
    }

    /// Flushes the active segment and begins the next one (UnifiedLog.roll).
    pub(super) fn roll(&mut self) {
        self.flush();
        let next = Segment::starting_at(self.end_offset);
        self.closed.push(std::mem::replace(&mut self.active_segment, next));
    }

    /// Recomputes the metadata of the segment from `base_offset` to `end`, after its records changed.
    pub(super) fn rebuild_segment(&self, base_offset: i64, end: i64) -> Segment {
        let mut segment = Segment::starting_at(base_offset);
        self.batches(base_offset, end).for_each(|batch| segment.add(batch));
        segment
    }
}
