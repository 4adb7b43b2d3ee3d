//! Sets of records in a partition, stored as ranges of offsets for each leader epoch.

use crate::kafka::log::Log;
use crate::kafka::record::{OffsetRange, RecordBatch};
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// Identifies a record in a partition. The offset alone is not enough, because different leader epochs can write different records at the
/// same offset (KIP-101).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct OffsetAndEpoch {
    pub epoch: i32,
    pub offset: i64,
}

impl From<OffsetAndEpoch> for OffsetRange {
    fn from(OffsetAndEpoch { epoch, offset }: OffsetAndEpoch) -> OffsetRange {
        OffsetRange { epoch, from: offset, to: offset + 1 }
    }
}

/// A set of records. The ranges are sorted, and neither overlap nor touch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RecordSet(Vec<OffsetRange>);

impl FromIterator<OffsetRange> for RecordSet {
    fn from_iter<I: IntoIterator<Item = OffsetRange>>(ranges: I) -> RecordSet {
        let mut set = RecordSet::default();
        ranges.into_iter().for_each(|range| set.add(range));
        set
    }
}

impl RecordSet {
    pub(crate) fn add(&mut self, records: impl Into<OffsetRange>) {
        let mut new @ OffsetRange { epoch, from, to } = records.into();
        if from >= to {
            return;
        }
        // Fast path: most records directly follow the last range.
        if let Some(last) = self.0.last_mut().filter(|last| last.epoch == epoch && (last.from..=last.to).contains(&from)) {
            last.to = last.to.max(to);
            return;
        }
        let first = self.0.partition_point(|s| (s.epoch, s.to) < (epoch, from));
        let touched = self.0[first..].iter().take_while(|s| s.epoch == epoch && s.from <= to).count();
        for old in self.0.drain(first..first + touched) {
            new.from = new.from.min(old.from);
            new.to = new.to.max(old.to);
        }
        self.0.insert(first, new);
    }

    pub(crate) fn add_all(&mut self, others: &RecordSet) {
        others.0.iter().for_each(|range| self.add(*range));
    }

    /// Adds the records that `log` has in `from..to`.
    pub(crate) fn add_from(&mut self, log: &Log, from: i64, to: i64) {
        for entry in log.epochs.entries() {
            let (first, end) = offsets_of(log, entry.epoch);
            self.add(OffsetRange { epoch: entry.epoch, from: from.max(first), to: to.min(end) });
        }
    }

    pub(crate) fn remove(&mut self, gone: OffsetRange) {
        let touched = self.overlapping(gone);
        let left = |s: &OffsetRange| [OffsetRange { to: s.to.min(gone.from), ..*s }, OffsetRange { from: s.from.max(gone.to), ..*s }];
        let left: Vec<OffsetRange> = self.0[touched.clone()].iter().flat_map(left).filter(|rest| rest.from < rest.to).collect();
        self.0.splice(touched, left);
    }

    /// The indexes of the ranges that overlap `other`.
    fn overlapping(&self, other: OffsetRange) -> Range<usize> {
        let first = self.0.partition_point(|s| (s.epoch, s.to) <= (other.epoch, other.from));
        first..first + self.0[first..].iter().take_while(|s| s.epoch == other.epoch && s.from < other.to).count()
    }

    pub(crate) fn overlaps(&self, other: OffsetRange) -> bool {
        !self.overlapping(other).is_empty()
    }

    /// The records that are not in `others`.
    pub(crate) fn without(&self, others: &RecordSet) -> RecordSet {
        let mut left = RecordSet::default();
        for range in &self.0 {
            let mut from = range.from;
            for other in &others.0[others.overlapping(*range)] {
                left.add(OffsetRange { from, to: other.from, ..*range });
                from = other.to;
            }
            left.add(OffsetRange { from, ..*range });
        }
        left
    }

    /// The records that are in both sets.
    pub(crate) fn intersection(&self, others: &RecordSet) -> RecordSet {
        self.without(&self.without(others))
    }

    /// The records with these offsets.
    pub(crate) fn within(&self, offsets: Range<i64>) -> RecordSet {
        self.0.iter().map(|s| OffsetRange { from: s.from.max(offsets.start), to: s.to.min(offsets.end), ..*s }).collect()
    }

    /// The records that a log lacks. Those that it has deleted or compacted do not count.
    pub(crate) fn missing_in(&self, log: &Log) -> RecordSet {
        let missing = |range: &OffsetRange| {
            let (from, (had_from, had_to)) = (range.from.max(log.start_offset()), offsets_of(log, range.epoch));
            [OffsetRange { from, to: range.to.min(had_from), ..*range }, OffsetRange { from: from.max(had_to), ..*range }]
        };
        let mut missing: RecordSet = self.0.iter().flat_map(missing).collect();
        // Before KIP-279, a log can continue in a lower epoch. Its epoch cache then forgets the higher ones, but the batches are there.
        for range in missing.clone().0 {
            let held = log.batches(range.from, range.to).filter(|batch| batch.leader_epoch == range.epoch);
            held.for_each(|batch| missing.remove(OffsetRange { from: batch.base_offset, to: batch.next_offset(), ..range }));
        }
        let mut missing = missing.without(&missing.at_removed_offsets(log));
        log.holes().iter().for_each(|hole| missing.add_all(&self.within(hole.clone())));
        // A log that has diverged has removed other records at these offsets.
        for other in log.appended_ranges() {
            for range in self.0.iter().filter(|range| range.epoch != other.epoch) {
                missing.add(OffsetRange { from: range.from.max(other.from), to: range.to.min(other.to), ..*range });
            }
        }
        missing
    }

    /// The records at offsets that a log has removed on purpose: before its start, or in a gap that compaction has left. A follower that
    /// copies a compacted log never learns the leader epochs of the gaps.
    pub(crate) fn at_removed_offsets(&self, log: &Log) -> RecordSet {
        let mut removed = self.within(0..log.end_offset());
        for range in &self.0 {
            let from = range.from.max(log.start_offset());
            let held = |batch: &RecordBatch| OffsetRange { from: batch.base_offset.max(from), to: batch.next_offset(), ..*range };
            log.batches(from, range.to).for_each(|batch| removed.remove(held(batch)));
        }
        removed
    }

    pub(crate) fn has(&self, position: OffsetAndEpoch) -> bool {
        self.overlaps(position.into())
    }

    pub(crate) fn len(&self) -> u64 {
        self.0.iter().map(|s| (s.to - s.from) as u64).sum()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn ranges(&self) -> impl Iterator<Item = OffsetRange> {
        self.0.iter().copied()
    }

    /// The records, ordered by epoch and then by offset.
    pub(crate) fn iter(&self) -> impl Iterator<Item = OffsetAndEpoch> {
        self.0.iter().flat_map(|s| (s.from..s.to).map(|offset| OffsetAndEpoch { epoch: s.epoch, offset }))
    }

    /// The last record of the latest epoch.
    pub(crate) fn last(&self) -> Option<OffsetAndEpoch> {
        self.0.last().map(|s| OffsetAndEpoch { epoch: s.epoch, offset: s.to - 1 })
    }

    /// The record with the lowest offset.
    pub(crate) fn lowest(&self) -> Option<OffsetAndEpoch> {
        self.0.iter().map(|s| OffsetAndEpoch { epoch: s.epoch, offset: s.from }).min_by_key(|position| position.offset)
    }
}

/// The offsets of a leader epoch in a log; an empty range if it has none.
fn offsets_of(log: &Log, epoch: i32) -> (i64, i64) {
    let entries = log.epochs.entries();
    match entries.iter().position(|entry| entry.epoch == epoch) {
        // After a power loss, the cache has epochs beyond the end of the log until the broker starts.
        Some(at) => (entries[at].start_offset, entries.get(at + 1).map_or(i64::MAX, |next| next.start_offset).min(log.end_offset())),
        None => (i64::MAX, i64::MAX),
    }
}

/// Whether a log has a record, or has deleted it on purpose.
pub(crate) fn log_has(log: &Log, position: OffsetAndEpoch) -> bool {
    let (from, to) = offsets_of(log, position.epoch);
    let is_other_record = |range: &OffsetRange| range.epoch != position.epoch && (range.from..range.to).contains(&position.offset);
    (position.offset < log.start_offset() && !log.appended_ranges().iter().any(is_other_record)) || (from..to).contains(&position.offset)
}
