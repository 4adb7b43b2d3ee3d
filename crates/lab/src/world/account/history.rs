//! Tracks when the records of a partition were stored, and which of them a later leader lacks.

use crate::kafka::record::OffsetRange;
use crate::ledger::OffsetAndEpoch;
use crate::ledger::overwrite::Overwrite;
use crate::ledger::record_set::RecordSet;
use crate::sim::Micros;
use std::collections::VecDeque;

/// How many stored batches, and how many lost batches, are kept per partition.
const MAX_TRACKED_BATCHES: usize = 10_000;
/// More batches are kept while a reader has yet to read them, because their age is the delay of that read.
const MAX_UNREAD_BATCHES: usize = 1_000_000;

/// The sequence number and the time of a fact.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FactAt {
    pub(crate) at: Micros,
    pub(crate) fact: u64,
}

#[derive(Clone, Copy, Debug)]
struct BatchHistory {
    epoch: i32,
    first: i64,
    last: i64,
    stored: FactAt,
    /// The fact that revealed the loss of the batch, and its time.
    gone: FactAt,
}

#[derive(Clone, Debug, Default)]
pub(super) struct History {
    /// The batches in the leader's log, in offset order.
    log: VecDeque<BatchHistory>,
    gone: VecDeque<BatchHistory>,
}

impl History {
    /// Records a batch that the leader appended. `unread_from` is the position of the slowest reader.
    pub(super) fn append(&mut self, epoch: i32, (first, last): (i64, i64), stored: FactAt, unread_from: i64) {
        while self.log.len() >= MAX_UNREAD_BATCHES || (self.log.len() >= MAX_TRACKED_BATCHES && self.log[0].last < unread_from) {
            self.log.pop_front();
        }
        self.log.push_back(BatchHistory { epoch, first, last, stored, gone: stored });
    }

    /// Records a batch that a deposed leader appended. The current leader lacks it.
    pub(super) fn append_lost(&mut self, epoch: i32, (first, last): (i64, i64), stored: FactAt) {
        push(&mut self.gone, BatchHistory { epoch, first, last, stored, gone: stored });
    }

    /// Switches to the log of a new leader, which ends at `end` and has held the records in `ranges`. After an unclean election, that log
    /// can have other records at the same offsets, and can bring lost ones back. Returns the offset up to which the two logs agree.
    pub(super) fn on_new_leader(&mut self, end: i64, ranges: &[OffsetRange], gone: FactAt) -> i64 {
        let epoch_at = |batch: &BatchHistory| ranges.iter().find(|of| (of.from..of.to).contains(&batch.last)).map(|of| of.epoch);
        let is_lost = |batch: &BatchHistory| batch.last >= end || epoch_at(batch).is_some_and(|epoch| epoch != batch.epoch);
        let kept = self.log.iter().position(is_lost).unwrap_or(self.log.len());
        let agreed_to = self.log.get(kept).map_or(end, |batch| batch.first.min(end));
        self.log.drain(kept..).rev().for_each(|batch| push(&mut self.gone, BatchHistory { gone, ..batch }));
        self.gone.retain(|batch| {
            let is_back = epoch_at(batch) == Some(batch.epoch);
            if is_back {
                self.log.insert(self.log.partition_point(|other| other.last < batch.first), *batch);
            }
            !is_back
        });
        agreed_to
    }

    /// Moves `offset` past the records that are in `read`.
    pub(super) fn first_unread(&self, mut offset: i64, read: &RecordSet) -> i64 {
        for batch in self.log.range(self.log.partition_point(|batch| batch.last < offset)..) {
            for next in batch.first.max(offset)..=batch.last {
                if !read.has(OffsetAndEpoch { epoch: batch.epoch, offset: next }) {
                    return offset;
                }
                offset = next + 1;
            }
        }
        offset
    }

    pub(super) fn on_overwrite(&mut self, overwrite: Overwrite) {
        for batch in &mut self.gone {
            let mut first = OffsetAndEpoch { epoch: batch.epoch, offset: batch.first };
            overwrite.rename(&mut first);
            batch.epoch = first.epoch;
        }
    }

    /// The fact that stored the record at this offset, and its time.
    pub(super) fn stored_at(&self, offset: i64) -> Option<FactAt> {
        let at = self.log.partition_point(|batch| batch.last < offset);
        self.log.get(at).filter(|batch| batch.first <= offset).map(|batch| batch.stored)
    }

    /// Like `stored_at`, but returns the next known batch if the offset is too old or holds no record.
    pub(super) fn stored_by(&self, offset: i64) -> Option<FactAt> {
        self.log.get(self.log.partition_point(|batch| batch.last < offset)).map(|batch| batch.stored)
    }

    /// Returns `offset`, unless the next stored record is one of `excluded`. Then returns the first later one that is not, if there is any.
    pub(super) fn first_outside(&self, offset: i64, excluded: &RecordSet) -> Option<i64> {
        let is_excluded = |batch: &BatchHistory| excluded.has(OffsetAndEpoch { epoch: batch.epoch, offset: batch.last });
        let mut batches = self.log.range(self.log.partition_point(|batch| batch.last < offset)..);
        if !batches.next().is_some_and(is_excluded) {
            return Some(offset);
        }
        batches.find(|batch| !is_excluded(batch)).map(|batch| batch.first)
    }

    /// The first offset that was stored after the time `at`, and the fact that stored it.
    pub(super) fn first_stored_after(&self, at: Micros) -> Option<(i64, FactAt)> {
        self.log.get(self.log.partition_point(|batch| batch.stored.at <= at)).map(|batch| (batch.first, batch.stored))
    }

    /// The first of these records that the log has lost, and the fact that had stored it.
    pub(super) fn first_lost(&self, range: OffsetRange) -> Option<(i64, FactAt)> {
        let lost = self.gone.iter().filter(|batch| batch.epoch == range.epoch && batch.first < range.to && range.from <= batch.last);
        lost.min_by_key(|batch| batch.first).map(|batch| (batch.first.max(range.from), batch.stored))
    }

    /// The records that were stored before the time `stored`, and lost before the fact with the number `gone`.
    pub(super) fn lost_before(&self, stored: Micros, gone: u64) -> RecordSet {
        let batches = self.gone.iter().filter(|batch| batch.stored.at < stored && batch.gone.fact < gone);
        batches.map(|batch| OffsetRange { epoch: batch.epoch, from: batch.first, to: batch.last + 1 }).collect()
    }

    /// The fact that revealed the loss of this record, and its time.
    pub(super) fn lost_at(&self, record: OffsetAndEpoch) -> Option<FactAt> {
        let is_it = |batch: &&BatchHistory| batch.epoch == record.epoch && (batch.first..=batch.last).contains(&record.offset);
        self.gone.iter().find(is_it).map(|batch| batch.gone)
    }
}

fn push(batches: &mut VecDeque<BatchHistory>, batch: BatchHistory) {
    if batches.len() == MAX_TRACKED_BATCHES {
        batches.pop_front();
    }
    batches.push_back(batch);
}
