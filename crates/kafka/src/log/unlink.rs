//! Segment files that someone deletes behind the broker's back.

use super::Log;
use super::segment::Segment;
use crate::record::OffsetRange;
use std::ops::Range;

impl Log {
    /// Deletes the file of the segment that holds `offset`, and returns that segment's base offset. A running broker keeps using the open
    /// file, and its space stays in use. Returns `None` if there is no such file.
    pub fn unlink_segment(&mut self, offset: i64) -> Option<i64> {
        let base_offset = self.segment_offsets(offset).start;
        self.segment_files().find(|(base, _)| *base == base_offset && offset <= self.end_offset)?;
        self.unlinked.push(base_offset);
        Some(base_offset)
    }

    /// The offsets before the log's end whose segments were deleted by hand. Kafka does not keep these. They let an observer tell such a
    /// loss from retention and compaction.
    pub fn holes(&self) -> &[Range<i64>] {
        &self.holes
    }

    pub(super) fn is_unlinked(&self, segment: &Segment) -> bool {
        self.unlinked.contains(&segment.base_offset)
    }

    /// Drops the segments without a file, once no process has them open. Returns the offsets that each had.
    pub fn drop_unlinked(&mut self) -> Vec<Range<i64>> {
        let mut unlinked = std::mem::take(&mut self.unlinked);
        unlinked.sort_unstable();
        let lost = unlinked.into_iter().rev().map(|base_offset| self.drop_segment(base_offset));
        lost.filter(|offsets| !offsets.is_empty()).collect()
    }

    fn drop_segment(&mut self, base_offset: i64) -> Range<i64> {
        let offsets = base_offset.max(self.start_offset)..self.segment_offsets(base_offset).end.min(self.end_offset);
        if self.is_recent(base_offset) {
            // The last segment that is left becomes the active one. Without any, the log begins at its checkpoint (`LogLoader.recoverLog`).
            let Some(last) = self.closed.last().map(|segment| segment.base_offset) else {
                self.restart_at(self.checkpointed_start);
                self.holes.extend((offsets.start < self.end_offset).then_some(offsets.start..self.end_offset));
                return offsets;
            };
            self.truncate_to(self.batches(last, base_offset).last().map_or(last, |batch| batch.next_offset()));
            if self.active_segment.base_offset == base_offset {
                self.active_segment = self.closed.pop().unwrap_or_default();
            }
            return offsets;
        }
        let kept = self.batches(0, i64::MAX).filter(|batch| !(base_offset..offsets.end).contains(&batch.base_offset));
        self.store(kept.cloned().collect());
        self.closed.retain(|segment| segment.base_offset != base_offset);
        self.advance_start_to(self.first_offset());
        let around = |range: &OffsetRange| {
            [OffsetRange { to: range.to.min(offsets.start), ..*range }, OffsetRange { from: range.from.max(offsets.end), ..*range }]
        };
        self.appended_ranges = self.appended_ranges.iter().flat_map(around).filter(|range| range.from < range.to).collect();
        self.holes.push(offsets.clone());
        offsets
    }
}
