//! History: a run of records that all have the same size and no content. One batch stands for any number of them, so that gigabytes take
//! no memory.

use super::{BatchRecords, Record, RecordBatch};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The most bytes of history that one read returns, whatever its limit. A stock client gets them as real records.
const MAX_SLICE_BYTES: i32 = 64 << 20;

/// A part of a run of records whose timestamps are evenly spaced.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct History {
    /// What each record looks like. Its timestamp is that of the last record in this part.
    pub(super) record: Record,
    /// The number of records in this part, and in the run before it.
    pub(super) count: i32,
    skipped: i64,
    /// The number of records in the run, the time of the first, and how much later the last was written.
    total: i64,
    first_ms: i64,
    span_ms: i64,
}

impl History {
    /// A run of `total` records with values of `value_bytes`. The last is written at `last_ms`, which is `span_ms` after the first.
    pub fn new(total: i64, value_bytes: u32, last_ms: i64, span_ms: i64) -> History {
        let record = Record { value: Some("".into()), filler_bytes: value_bytes, ..Record::default() };
        History { record, count: 0, skipped: 0, total, first_ms: last_ms - span_ms, span_ms }
    }

    /// The bytes that a record with a value of this size takes in a log.
    pub fn record_bytes(value_bytes: u32) -> i64 {
        History::new(0, value_bytes, 0, 0).record.size_bytes().into()
    }

    pub(super) fn size_bytes(&self) -> i32 {
        self.count * self.record.size_bytes()
    }

    pub(super) fn timestamp_ms(&self, index: i64) -> i64 {
        self.first_ms + (i128::from(self.span_ms) * i128::from(self.skipped + index) / i128::from((self.total - 1).max(1))) as i64
    }

    fn part(&self, skip: i64, count: i64) -> History {
        let mut part = History { count: count as i32, skipped: self.skipped + skip, ..self.clone() };
        part.record.timestamp_ms = part.timestamp_ms(count - 1);
        part
    }

    /// The number of records of the run in a segment with these limits.
    pub(crate) fn records_per_segment(&self, segment_bytes: i64, segment_ms: i64) -> i64 {
        let by_age = i128::from(self.total) * i128::from(segment_ms) / i128::from(self.span_ms.max(1));
        i128::from(segment_bytes.min(i32::MAX.into()) / i64::from(self.record.size_bytes())).min(by_age).max(1) as i64
    }

    /// The whole run as batches of at most `per_batch` records, from the offset `base_offset` on.
    pub(crate) fn batches(&self, per_batch: i64, base_offset: i64, leader_epoch: i32) -> impl Iterator<Item = RecordBatch> {
        (0..self.total).step_by(usize::try_from(per_batch).unwrap_or(usize::MAX)).map(move |skip| {
            let (count, base_offset) = (per_batch.min(self.total - skip), base_offset + skip);
            let records = BatchRecords::History(self.part(skip, count).into());
            RecordBatch { base_offset, last_offset: base_offset + count - 1, leader_epoch, records, ..RecordBatch::new([]) }
        })
    }

    pub(crate) fn total(&self) -> i64 {
        self.total
    }

    pub(crate) fn total_bytes(&self) -> i64 {
        self.total * i64::from(self.record.size_bytes())
    }

    /// Each record with its offset delta, as it would be in a batch of its own kind.
    pub(super) fn records(&self) -> Vec<(i32, Record)> {
        (0..self.count).map(|index| (index, self.record_at(index.into()))).collect()
    }

    pub(super) fn record_at(&self, index: i64) -> Record {
        Record { timestamp_ms: self.timestamp_ms(index), ..self.record.clone() }
    }
}

impl RecordBatch {
    pub fn history(&self) -> Option<&History> {
        if let BatchRecords::History(history) = &self.records { Some(history) } else { None }
    }

    pub fn is_history(&self) -> bool {
        self.history().is_some()
    }

    /// The records of a history batch within `from..to` that fit into `max_bytes`, or `None` if there are none.
    pub(crate) fn history_slice(&self, from: i64, to: i64, max_bytes: i32) -> Option<RecordBatch> {
        let fitting = max_bytes.min(MAX_SLICE_BYTES) / self.history()?.record.size_bytes();
        self.history_within(from, to.min(from.max(self.base_offset) + i64::from(fitting)))
    }

    /// The records of a history batch within `from..to`, or `None` if there are none.
    pub(crate) fn history_within(&self, from: i64, to: i64) -> Option<RecordBatch> {
        let (from, to) = (from.max(self.base_offset), to.min(self.next_offset()));
        let part = self.history().filter(|_| from < to)?.part(from - self.base_offset, to - from);
        Some(RecordBatch { base_offset: from, last_offset: to - 1, records: BatchRecords::History(Rc::new(part)), ..*self })
    }

    /// One batch for this one and `next`, if that continues the same run of history.
    pub(crate) fn joined_with(&self, next: &RecordBatch) -> Option<RecordBatch> {
        let (own, other) = self.history().zip(next.history())?;
        let run = |part: &History| (part.total, part.first_ms, part.span_ms, part.record.filler_bytes);
        let continues = run(own) == run(other)
            && own.skipped + i64::from(own.count) == other.skipped
            && (self.next_offset(), self.leader_epoch) == (next.base_offset, next.leader_epoch)
            && own.size_bytes().checked_add(other.size_bytes()).is_some();
        let records = || BatchRecords::History(own.part(0, (own.count + other.count).into()).into());
        continues.then(|| RecordBatch { last_offset: next.last_offset, records: records(), ..*self })
    }

    /// The offset and timestamp of the first record at or after `from` whose timestamp is at least `timestamp_ms`. A stock client's
    /// records are decoded only if `decodes` is set. Otherwise they all count as being as new as their batch.
    pub(crate) fn find_by_timestamp(&self, from: i64, timestamp_ms: i64, decodes: bool) -> Option<(i64, i64)> {
        let is_match = |(offset, at): &(i64, i64)| *offset >= from && *at >= timestamp_ms;
        match &self.records {
            BatchRecords::History(history) => {
                let at = |index: i64| (self.base_offset + index, history.timestamp_ms(index));
                let (mut low, mut high) = (0, i64::from(history.count));
                while low < high {
                    let middle = low + (high - low) / 2;
                    if is_match(&at(middle)) { high = middle } else { low = middle + 1 }
                }
                (low < history.count.into()).then(|| at(low))
            }
            _ if decodes => self.decode().ok()?.into_iter().map(|(offset, record)| (offset, record.timestamp_ms)).find(is_match),
            _ => self.iter().map(|(offset, record)| (offset, record.timestamp_ms)).find(is_match),
        }
    }
}
