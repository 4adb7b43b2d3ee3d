//! Log compaction: keeps only the latest record for each key (`Cleaner`).

use super::{CHUNK_BATCHES, Chunk, Log};
use crate::record::{BatchKind, BatchRecords, OffsetRange, Outlines, RecordBatch, RecordDigest, RecordOutline};
use crate::sim::SortedMap;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// A topic's compaction settings: when logs are compacted, and how long tombstones are kept.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct CompactionConfig {
    /// `min.cleanable.dirty.ratio`, in millionths.
    pub(crate) min_cleanable_dirty_ratio: i64,
    /// `min.compaction.lag.ms`.
    pub(crate) min_lag_ms: i64,
    /// `max.compaction.lag.ms`.
    pub(crate) max_lag_ms: i64,
    /// `delete.retention.ms`.
    pub(crate) delete_retention_ms: i64,
}

impl Log {
    /// Compacts the log if enough of it is dirty (`LogCleanerManager.grabFilthiestCompactedLog`). Returns the records that it removed.
    pub(crate) fn compact_if_dirty(&mut self, now_ms: i64, last_stable_offset: i64, config: CompactionConfig) -> Vec<OffsetRange> {
        let clean_to = self.clean_to.max(self.start_offset);
        let young = |segment: &super::segment::Segment| config.min_lag_ms > 0 && segment.largest_timestamp_ms > now_ms - config.min_lag_ms;
        let young = self.closed.iter().find(|segment| segment.base_offset >= clean_to && young(segment));
        let to = young.map_or(self.active_segment.base_offset, |segment| segment.base_offset).min(last_stable_offset);
        let bytes = |from: i64, to: i64| -> i64 {
            self.closed.iter().filter(|segment| (from..to).contains(&segment.base_offset)).map(|segment| segment.bytes).sum()
        };
        let (clean, dirty) = (bytes(i64::MIN, clean_to), bytes(clean_to, to));
        if to <= clean_to || dirty == 0 {
            return Vec::new();
        }
        // A segment is as old as its first batch (`LogCleanerManager.maxCompactionDelay`).
        let dirty_segments = self.closed.iter().filter(|segment| segment.base_offset >= clean_to);
        let is_overdue = dirty_segments.filter_map(|segment| segment.first_timestamp_ms).any(|first| now_ms - first > config.max_lag_ms);
        if !is_overdue && dirty.saturating_mul(1_000_000) <= config.min_cleanable_dirty_ratio.saturating_mul(clean + dirty) {
            return Vec::new();
        }
        let gone = self.compact(now_ms, to, config.delete_retention_ms);
        self.clean_to = to;
        gone
    }

    fn compact(&mut self, now_ms: i64, to: i64, delete_retention_ms: i64) -> Vec<OffsetRange> {
        let batches: Vec<Rc<RecordBatch>> = self.batches(self.first_offset(), self.end_offset).cloned().collect();
        let aborted = aborted(&batches, to);
        let opened: Vec<Outlines> = batches.iter().map(|batch| (batch.last_offset < to).then(|| open(batch))?).collect();
        let all: Vec<Vec<Entry>> = batches.iter().zip(&opened).map(|(batch, opened)| entries(batch, opened.as_deref())).collect();
        let mut latest: BTreeMap<u64, i64> = BTreeMap::new();
        for (batch, entries) in batches.iter().zip(&all) {
            if batch.last_offset < to && is_data(batch) && !aborted.contains(&batch.base_offset) {
                latest.extend(entries.iter().filter_map(|entry| Some((entry.key?, entry.offset))));
            }
        }
        let mut horizons = SortedMap::new();
        let mut with_data = BTreeSet::new();
        let mut gone = Vec::new();
        let mut kept = Vec::with_capacity(batches.len());
        for ((batch, opened), entries) in batches.iter().zip(&opened).zip(&all) {
            if batch.last_offset >= to {
                kept.push(batch.clone());
                continue;
            }
            // The cleaner discards records without a key.
            if batch.is_history() {
                gone.push(batch.offsets());
                continue;
            }
            // Keep a stock client's batch that can't be decoded. Such a batch was sent before compaction was enabled for the topic.
            if opened.is_none() && matches!(batch.records, BatchRecords::Raw(_)) {
                with_data.insert(batch.producer_id);
                kept.push(batch.clone());
                continue;
            }
            // A tombstone or marker that has been compacted once stays for `delete.retention.ms`, so that slow readers see it (KIP-534).
            let horizon = self.delete_horizons.get(&batch.base_offset).copied();
            let has_expired = horizon.is_some_and(|horizon| now_ms >= horizon);
            let stays = |entry: &Entry| match batch.kind {
                BatchKind::Commit | BatchKind::Abort => with_data.contains(&batch.producer_id) || !has_expired,
                _ if aborted.contains(&batch.base_offset) => false,
                _ => {
                    let is_latest = entry.key.is_some_and(|key| latest.get(&key).is_none_or(|latest| *latest <= entry.offset));
                    is_latest && (!entry.is_tombstone || !has_expired)
                }
            };
            let stays: Vec<bool> = entries.iter().map(stays).collect();
            let left = stays.iter().filter(|stays| **stays).count();
            let removed = entries.iter().zip(&stays).filter(|(_, stays)| !**stays);
            gone.extend(removed.map(|(entry, _)| OffsetRange { epoch: batch.leader_epoch, from: entry.offset, to: entry.offset + 1 }));
            let ages = match batch.kind {
                BatchKind::Commit | BatchKind::Abort => batch.is_marker() && !with_data.remove(&batch.producer_id),
                _ => entries.iter().zip(&stays).any(|(entry, stays)| *stays && entry.is_tombstone),
            };
            if ages && left > 0 {
                horizons.insert(batch.base_offset, horizon.unwrap_or_else(|| now_ms.saturating_add(delete_retention_ms)));
            }
            // A marker and its entry in the transaction index outlast the pass that removes the transaction's last batch
            // (`CleanedTransactionMetadata.onControlBatchRead`).
            if is_data(batch) {
                with_data.insert(batch.producer_id);
            } else if ages {
                self.producers.forget_aborted(batch.last_offset);
            }
            // Keep each producer's last batch even if it has no records left, because it holds the producer's sequence number.
            let is_last = self.producers.get(batch.producer_id).is_some_and(|state| state.last_offset == batch.last_offset);
            if left == entries.len() {
                kept.push(batch.clone());
            } else if left > 0 || is_last {
                kept.push(Rc::new(RecordBatch { records: retain_records(&batch.records, opened.as_deref(), &stays), ..(**batch).clone() }));
            }
        }
        self.delete_horizons = horizons;
        self.store(kept);
        self.merge_closed_segments(to);
        gone
    }

    /// Replaces all batches.
    pub(super) fn store(&mut self, mut batches: Vec<Rc<RecordBatch>>) {
        self.active = batches.split_off(batches.len() - batches.len() % CHUNK_BATCHES);
        self.sealed = batches.chunks(CHUNK_BATCHES).map(|batches| Rc::new(Chunk::new(batches.to_vec()))).collect();
    }

    /// Merges the closed segments before offset `to` into one segment.
    fn merge_closed_segments(&mut self, to: i64) {
        let compacted = self.closed.iter().take_while(|segment| segment.base_offset < to).count();
        let end = self.closed.get(compacted).map_or(self.active_segment.base_offset, |next| next.base_offset);
        if compacted > 0 {
            let merged = self.rebuild_segment(self.first_offset(), end);
            self.closed.splice(..compacted, [merged]);
        }
    }
}

/// The fields of a record that compaction needs.
struct Entry {
    offset: i64,
    /// The hash of the key. Kafka's cleaner compares hashes too (`SkimpyOffsetMap`).
    key: Option<u64>,
    is_tombstone: bool,
}

fn open(batch: &RecordBatch) -> Outlines {
    if let BatchRecords::Raw(sent) = &batch.records { sent.outlines_if_kept() } else { None }
}

/// The records of a batch. `opened` holds their outlines if a stock client sent the batch.
fn entries(batch: &RecordBatch, opened: Option<&[RecordOutline]>) -> Vec<Entry> {
    let simulated = batch.records.simulated().iter().map(|(delta, record)| {
        let key = record.key.as_deref().map(|key| RecordDigest::new(Some(key.as_bytes()), None).key);
        Entry { offset: batch.base_offset + i64::from(*delta), key, is_tombstone: record.value.is_none() }
    });
    let sent = batch.iter().zip(opened.unwrap_or_default()).map(|((offset, _), RecordOutline { digest, .. })| Entry {
        offset,
        key: digest.has_key().then_some(digest.key),
        is_tombstone: digest.is_tombstone(),
    });
    simulated.chain(sent).collect()
}

/// Keeps the records whose flag in `stays` is true.
fn retain_records(records: &BatchRecords, opened: Option<&[RecordOutline]>, stays: &[bool]) -> BatchRecords {
    match (records, opened) {
        (BatchRecords::Raw(sent), Some(opened)) => BatchRecords::Raw(Rc::new(sent.retain(opened, stays))),
        _ => BatchRecords::Simulated(records.simulated().iter().zip(stays).filter(|(_, stays)| **stays).map(|(r, _)| r.clone()).collect()),
    }
}

fn is_data(batch: &RecordBatch) -> bool {
    matches!(batch.kind, BatchKind::Data | BatchKind::Transactional)
}

/// Returns the base offsets of the batches that belong to aborted transactions and lie before offset `to`.
fn aborted(batches: &[Rc<RecordBatch>], to: i64) -> BTreeSet<i64> {
    let mut ends: SortedMap<i64, BatchKind> = SortedMap::new();
    let mut aborted = BTreeSet::new();
    for batch in batches.iter().rev() {
        match batch.kind {
            _ if batch.is_marker() => {
                ends.insert(batch.producer_id, batch.kind);
            }
            BatchKind::Transactional if batch.last_offset < to && ends.get(&batch.producer_id) == Some(&BatchKind::Abort) => {
                aborted.insert(batch.base_offset);
            }
            _ => {}
        }
    }
    aborted
}
