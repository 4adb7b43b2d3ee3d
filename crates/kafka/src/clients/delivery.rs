//! Which records of a fetch response a consumer hands to its application (`CompletedFetch`).

use crate::fact::Fact;
use crate::protocol::{FetchedPartition, Isolation};
use crate::record::{BatchKind, OffsetRange, Record, TopicId, TopicPartition};
use std::collections::BTreeSet;

/// The result of going through the batches of one partition.
pub struct Delivery {
    topic_id: TopicId,
    fetch_offset: i64,
    /// The consumer's new position.
    pub next_offset: i64,
    /// The leader epoch of the last batch that moved the position.
    pub leader_epoch: Option<i32>,
    /// The number of delivered records.
    pub records: usize,
    ranges: Vec<OffsetRange>,
}

impl FetchedPartition {
    /// Calls `receive` with each of at most `limit` records from `fetch_offset` on. Markers and the records of the response's aborted
    /// transactions only advance the position. Without a limit, `receive` gets only the last record of each batch of history.
    pub fn deliver(&self, fetch_offset: i64, limit: usize, mut receive: impl FnMut(i64, &Record)) -> Delivery {
        let mut delivery = Delivery {
            topic_id: self.topic_id,
            fetch_offset,
            next_offset: fetch_offset,
            leader_epoch: None,
            records: 0,
            ranges: Vec::new(),
        };
        // `to_come` holds the aborted transactions that have not been reached yet. `aborted` holds the producers whose current transaction
        // is aborted.
        let mut to_come = self.aborted.clone();
        to_come.sort_by_cached_key(|(_, first_offset)| std::cmp::Reverse(*first_offset));
        let mut aborted = BTreeSet::new();
        for batch in &self.batches {
            if delivery.records == limit {
                break;
            }
            while let Some((producer_id, _)) = to_come.pop_if(|(_, first_offset)| *first_offset <= batch.last_offset) {
                aborted.insert(producer_id);
            }
            if batch.kind == BatchKind::Abort && batch.is_marker() {
                aborted.remove(&batch.producer_id);
            }
            if batch.next_offset() <= fetch_offset {
                continue;
            }
            (delivery.next_offset, delivery.leader_epoch) = (batch.next_offset(), Some(batch.leader_epoch));
            let is_aborted = batch.kind == BatchKind::Transactional && aborted.contains(&batch.producer_id);
            if is_aborted || matches!(batch.kind, BatchKind::Commit | BatchKind::Abort) {
                continue;
            }
            let mut from = fetch_offset;
            if batch.is_history() && limit == usize::MAX {
                let skipped = OffsetRange { epoch: batch.leader_epoch, from: from.max(batch.base_offset), to: batch.last_offset };
                skipped.append_to(&mut delivery.ranges);
                delivery.records += (skipped.to - skipped.from) as usize;
                from = skipped.to;
            }
            for (offset, record) in batch.iter_from(from) {
                if delivery.records == limit {
                    delivery.next_offset = offset;
                    break;
                }
                OffsetRange { epoch: batch.leader_epoch, from: offset, to: offset + 1 }.append_to(&mut delivery.ranges);
                delivery.records += 1;
                receive(offset, record);
            }
        }
        delivery
    }
}

impl Delivery {
    /// The facts that report the delivered records, and the offsets that were skipped after them.
    pub fn facts(&self, partition: &TopicPartition, isolation: Isolation, connection: Option<u64>) -> impl Iterator<Item = Fact> + use<> {
        let read = self.ranges.first().zip(self.ranges.last()).map(|(first, last)| Fact::RecordsRead {
            partition: partition.clone(),
            topic_id: Some(self.topic_id),
            first_offset: first.from,
            last_offset: last.to - 1,
            records: self.records as i32,
            ranges: self.ranges[..].into(),
            isolation,
            connection,
        });
        let (from, to) = (self.ranges.last().map_or(self.fetch_offset, |last| last.to), self.next_offset);
        read.into_iter().chain((from < to).then(|| Fact::OffsetsSkipped { partition: partition.clone(), from, to, isolation }))
    }
}
