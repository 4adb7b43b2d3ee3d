//! Deletes the oldest segments of a log (UnifiedLog.deleteOldSegments).

use super::Log;
use super::segment::Segment;

/// A topic's retention settings.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct RetentionConfig {
    /// Whether `cleanup.policy` contains `delete`.
    pub(crate) delete: bool,
    /// `retention.bytes`; -1 for no limit.
    pub(crate) bytes: i64,
    /// `retention.ms`; -1 for no limit.
    pub(crate) ms: i64,
}

/// The file of a segment has been deleted by someone else.
pub(crate) struct MissingFile;

impl Log {
    /// Deletes the segments that exceed the retention time or size, or that end before the log start offset.
    ///
    /// # Errors
    /// Fails at a segment whose file is gone, because Kafka renames a file before it deletes it (`LocalLog.deleteSegmentFiles`).
    pub(crate) fn delete_old_segments(&mut self, now_ms: i64, high_watermark: i64, retention: RetentionConfig) -> Result<(), MissingFile> {
        let start = self.start_offset;
        self.delete_segments(high_watermark, |_, end, is_active| !is_active && end <= start)?;
        if !retention.delete {
            return Ok(());
        }
        if retention.ms >= 0 {
            self.delete_segments(high_watermark, |segment, _, _| now_ms - segment.largest_timestamp_ms > retention.ms)?;
        }
        if retention.bytes >= 0 {
            let mut excess = self.size_bytes() - retention.bytes;
            self.delete_segments(high_watermark, |segment, _, _| {
                excess -= segment.bytes;
                excess >= 0
            })?;
        }
        Ok(())
    }

    /// Deletes segments, oldest first, while `may_go(segment, end_offset, is_active)` returns true. Stops at the high watermark.
    fn delete_segments(&mut self, high_watermark: i64, mut may_go: impl FnMut(&Segment, i64, bool) -> bool) -> Result<(), MissingFile> {
        let mut gone = 0;
        let segments: Vec<Segment> = self.segments().copied().collect();
        for (at, segment) in segments.iter().enumerate() {
            let next = segments.get(at + 1);
            let end = next.map_or(self.end_offset, |next| next.base_offset);
            let is_empty = next.is_none() && segment.bytes == 0;
            if end > high_watermark || is_empty || !may_go(segment, end, next.is_none()) {
                break;
            }
            if self.is_unlinked(segment) {
                return Err(MissingFile);
            }
            gone += 1;
        }
        if gone == 0 {
            return Ok(());
        }
        if gone == segments.len() {
            self.roll();
        }
        self.closed.drain(..gone);
        let first = self.first_offset();
        self.sealed.retain(|chunk| chunk.batches.last().is_some_and(|batch| batch.last_offset >= first));
        if self.sealed.is_empty() {
            self.active.retain(|batch| batch.last_offset >= first);
        }
        self.advance_start_to(first);
        Ok(())
    }
}
