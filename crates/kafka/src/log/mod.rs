//! A replica's log: its batches, their leader epochs and producers, and how much of it is flushed (UnifiedLog).

pub(crate) mod cleaner;
pub mod epoch_cache;
pub mod producer_state;
pub(crate) mod retention;
mod segment;
pub mod shared;
mod unlink;

use crate::record::{DirectoryId, OffsetRange, RecordBatch};
use crate::sim::{Micros, SortedMap};
use epoch_cache::LeaderEpochCache;
use producer_state::ProducerStates;
use segment::Segment;
use serde::{Deserialize, Serialize};
use shared::ChunkCache;
use std::ops::Range;
use std::rc::Rc;

/// The number of batches in a chunk. Snapshots share chunks, so this affects only performance.
const CHUNK_BATCHES: usize = 128;

/// An immutable sequence of batches that snapshots can share. Chunks are unrelated to Kafka's segments.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Chunk {
    batches: Vec<Rc<RecordBatch>>,
    computed: ChunkCache,
}

/// The topic configuration that determines when an append flushes the log.
#[derive(Clone, Copy, Debug, Hash)]
pub struct FlushPolicy {
    /// `flush.messages`: flush as soon as this many records are only in the page cache.
    pub messages: i64,
    /// `segment.bytes`: a full segment is flushed when the next one begins.
    pub segment_bytes: i64,
    /// `segment.ms`: a segment is rolled and flushed once it spans more than this time.
    pub segment_ms: i64,
}

impl FlushPolicy {
    /// A policy under which appends never flush.
    pub const NEVER: FlushPolicy = FlushPolicy { messages: i64::MAX, segment_bytes: i64::MAX, segment_ms: i64::MAX };
}

/// The log of one replica. Only flushed records survive a power loss.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Log {
    start_offset: i64,
    /// The start offset in `log-start-offset-checkpoint`.
    checkpointed_start: i64,
    end_offset: i64,
    #[serde(skip)]
    sealed: Vec<Rc<Chunk>>,
    active: Vec<Rc<RecordBatch>>,
    /// The recovery point: all records before this offset are on disk, not only in the page cache.
    pub flushed_to: i64,
    /// The time at which the log was last flushed or loaded.
    pub(crate) flushed_at: Micros,
    /// The log directory that holds this log.
    pub directory: DirectoryId,
    /// The closed segments, which precede the active segment.
    closed: Vec<Segment>,
    active_segment: Segment,
    /// All records before this offset have been compacted (`cleaner-offset-checkpoint`).
    clean_to: i64,
    /// The delete horizon of each batch in milliseconds, keyed by base offset (KIP-534). After that time, compaction may remove the batch's
    /// tombstones or transaction marker.
    delete_horizons: SortedMap<i64, i64>,
    pub epochs: LeaderEpochCache,
    /// See [`Log::appended_ranges`].
    appended_ranges: Vec<OffsetRange>,
    pub producers: ProducerStates,
    /// The log end offset at the last producer state snapshot.
    snapshot_at: i64,
    /// The base offsets of the segments whose files are deleted, although the running broker still has them open.
    unlinked: Vec<i64>,
    /// See [`Log::holes`].
    holes: Vec<Range<i64>>,
}

impl Log {
    pub(crate) fn starting_at(offset: i64) -> Log {
        Log { start_offset: offset, end_offset: offset, flushed_to: offset, active_segment: Segment::starting_at(offset), ..Log::default() }
    }

    pub(crate) fn in_directory(directory: DirectoryId) -> Log {
        Log { directory, ..Log::default() }
    }

    /// The offset before which all records have been compacted.
    pub fn clean_to(&self) -> i64 {
        self.clean_to
    }

    pub fn start_offset(&self) -> i64 {
        self.start_offset
    }

    /// The offset of the next record (LEO).
    pub fn end_offset(&self) -> i64 {
        self.end_offset
    }

    /// The leader epoch of the last record, or -1 if there is none.
    pub fn latest_epoch(&self) -> i32 {
        self.epochs.latest_epoch().unwrap_or(-1)
    }

    /// The offsets of each leader epoch that were appended and not truncated, including those that retention or compaction has removed.
    /// Kafka does not keep these. They let an observer tell a record that this replica has removed from one that it never had.
    pub fn appended_ranges(&self) -> &[OffsetRange] {
        &self.appended_ranges
    }

    /// Appends a batch, and updates the leader epoch cache and the producer state.
    pub fn append(&mut self, batch: Rc<RecordBatch>) {
        assert!(batch.base_offset >= self.end_offset, "a batch must be appended at the log end");
        self.epochs.assign(batch.leader_epoch, batch.base_offset);
        self.producers.replay(&batch);
        self.end_offset = batch.next_offset();
        match self.appended_ranges.last_mut().filter(|last| last.epoch == batch.leader_epoch) {
            Some(last) => last.to = self.end_offset,
            None => self.appended_ranges.push(OffsetRange { epoch: batch.leader_epoch, from: batch.base_offset, to: self.end_offset }),
        }
        // A follower copies history in slices. It keeps one batch for each segment, as the leader does.
        if batch.is_history()
            && let Some(last) = self.active.last_mut().filter(|last| last.base_offset >= self.active_segment.base_offset)
            && let Some(joined) = last.joined_with(&batch)
        {
            *last = Rc::new(joined);
            return;
        }
        self.active.push(batch);
        if self.active.len() == CHUNK_BATCHES {
            let batches = std::mem::take(&mut self.active);
            self.sealed.push(Rc::new(Chunk::new(batches)));
        }
    }

    /// Appends a batch and applies the flush policy: a full segment is flushed when it is rolled (`UnifiedLog.roll`), and the log is
    /// flushed once enough records are unflushed (`UnifiedLog.append`).
    pub fn append_and_flush(&mut self, batch: Rc<RecordBatch>, policy: FlushPolicy) {
        if self.active_segment.should_roll(&batch, policy.segment_bytes, policy.segment_ms) {
            self.roll();
        }
        self.active_segment.add(&batch);
        self.append(batch);
        if self.end_offset - self.flushed_to >= policy.messages {
            self.flush();
        }
    }

    /// The batches from the one that contains offset `from` onwards, as one slice per chunk.
    fn batch_slices(&self, from: i64) -> impl Iterator<Item = &[Rc<RecordBatch>]> {
        // Fast path: most reads are at the end of the log.
        let at_end = self.active.first().is_some_and(|b| b.base_offset <= from);
        let lies_before = |s: &Rc<Chunk>| s.batches.last().is_none_or(|b| b.last_offset < from);
        let first = if at_end { self.sealed.len() } else { self.sealed.partition_point(lies_before) };
        let sealed = self.sealed.get(first..).unwrap_or_default().iter().map(|s| s.batches.as_slice());
        sealed.chain([self.active.as_slice()]).map(move |run| run.get(run.partition_point(|b| b.last_offset < from)..).unwrap_or_default())
    }

    /// The batches that hold offsets in `from..to`.
    pub fn batches(&self, from: i64, to: i64) -> impl Iterator<Item = &Rc<RecordBatch>> {
        self.batch_slices(from).flatten().take_while(move |b| b.base_offset < to)
    }

    /// Returns the offset and timestamp of the first record at or after `from` whose timestamp is at least `timestamp_ms`. This decodes a
    /// stock client's batch to find the exact record, whereas the broker's own lookup only finds the batch.
    pub fn find_by_timestamp(&self, from: i64, timestamp_ms: i64) -> Option<(i64, i64)> {
        let mut batches = self.batches(from, self.end_offset).filter(|batch| batch.max_timestamp_ms() >= Some(timestamp_ms));
        // A batch's only match can lie before `from`. Kafka then goes on to the next batch (`FileRecords.searchForTimestamp`).
        batches.find_map(|batch| batch.find_by_timestamp(from, timestamp_ms, true))
    }

    /// Finds the record with the largest timestamp (`ListOffsetsRequest.MAX_TIMESTAMP`). Returns its offset, timestamp and leader epoch.
    /// On a tie, the earliest record wins. As in Kafka, it can be before the log start offset, in a segment that is not deleted yet.
    pub fn find_max_timestamp(&self) -> Option<(i64, i64, i32)> {
        let batches = self.batches(0, self.end_offset);
        let batch = batches.reduce(|a, b| if b.max_timestamp_ms() > a.max_timestamp_ms() { b } else { a })?;
        let (offset, timestamp_ms) = batch.find_by_timestamp(0, batch.max_timestamp_ms()?, true)?;
        Some((offset, timestamp_ms, batch.leader_epoch))
    }

    /// Reads whole batches in `from..to`, up to `max_bytes` in total. The first batch is returned even if it is larger (LocalLog.read).
    pub(crate) fn read(&self, from: i64, to: i64, max_bytes: i32) -> Vec<Rc<RecordBatch>> {
        let (mut bytes, mut out) = (0, Vec::new());
        for run in self.batch_slices(from) {
            for batch in run {
                if batch.is_history() {
                    let one = || batch.history_within(from, to.min(from.max(batch.base_offset) + 1)).filter(|_| out.is_empty());
                    let Some(slice) = batch.history_slice(from, to, max_bytes - bytes).or_else(one) else { return out };
                    let is_whole = slice.last_offset == batch.last_offset;
                    bytes += slice.size_bytes();
                    out.push(Rc::new(slice));
                    if is_whole {
                        continue;
                    }
                    return out;
                }
                bytes += batch.size_bytes();
                if batch.base_offset >= to || bytes > max_bytes && !out.is_empty() {
                    return out;
                }
                out.push(batch.clone());
            }
        }
        out
    }

    /// Truncates the log to end at `offset` (`UnifiedLog.truncateTo`). If the log already ends at or before `offset`, only the epoch cache
    /// is truncated.
    pub fn truncate_to(&mut self, offset: i64) {
        self.epochs.truncate_from_end(offset);
        if offset >= self.end_offset {
            return;
        }
        while self.sealed.last().is_some_and(|s| s.batches.last().is_some_and(|b| b.last_offset >= offset)) {
            let Some(chunk) = self.sealed.pop() else { break };
            let mut batches = chunk.batches.clone();
            batches.append(&mut self.active);
            self.active = batches;
        }
        for batch in self.active.iter_mut().filter(|batch| batch.last_offset >= offset) {
            if let Some(kept) = batch.history_within(0, offset) {
                *batch = Rc::new(kept);
            }
        }
        // Other batches than those of history are removed as a whole.
        let straddling = self.active.iter().find(|b| b.last_offset >= offset && b.base_offset < offset).map(|b| b.base_offset);
        self.active.retain(|b| b.last_offset < offset);
        self.end_offset = straddling.unwrap_or(offset);
        self.appended_ranges.retain_mut(|range| {
            range.to = range.to.min(self.end_offset);
            range.from < range.to
        });
        self.start_offset = self.start_offset.min(self.end_offset);
        self.flushed_to = self.flushed_to.min(self.end_offset);
        self.truncate_segments();
        self.rebuild_producers();
    }

    fn truncate_segments(&mut self) {
        self.clean_to = self.clean_to.min(self.end_offset);
        while self.active_segment.base_offset > self.end_offset {
            self.active_segment = self.closed.pop().unwrap_or(Segment::starting_at(self.end_offset));
        }
        self.active_segment = self.rebuild_segment(self.active_segment.base_offset, self.end_offset);
        self.unlinked.retain(|base_offset| *base_offset <= self.active_segment.base_offset);
        self.holes.retain(|hole| hole.start < self.end_offset);
    }

    /// Removes everything and starts again at `offset`.
    pub(crate) fn restart_at(&mut self, offset: i64) {
        *self = Log { directory: self.directory, ..Log::starting_at(offset) };
    }

    /// Raises the log start offset (`UnifiedLog.maybeIncrementLogStartOffset`). Earlier records are deleted later, with their segments.
    pub(crate) fn advance_start_to(&mut self, offset: i64) {
        if offset > self.start_offset {
            self.start_offset = offset.min(self.end_offset);
            self.epochs.truncate_from_start(self.start_offset);
        }
    }

    pub(crate) fn checkpoint_start(&mut self) {
        self.checkpointed_start = self.start_offset;
    }

    /// The start offset that survives a crash. Deleted records come back until the next checkpoint, unless their segment is gone (LogLoader).
    pub fn durable_start(&self) -> i64 {
        self.checkpointed_start.max(self.first_offset()).min(self.start_offset)
    }

    /// Forgets the part of the start offset that was only in memory.
    pub(crate) fn crash(&mut self) {
        self.start_offset = self.durable_start();
    }

    /// Simulates a power loss, which truncates the log to offset `keep`, or to the flushed offset if `keep` is `None`. The epoch cache is
    /// kept, because its checkpoint file is synced on every write.
    pub fn lose_power(&mut self, keep: Option<i64>) {
        let epochs = self.epochs.clone();
        self.truncate_to(keep.unwrap_or(self.flushed_to).max(self.start_offset));
        self.epochs = epochs;
    }

    /// Loads the log when its broker starts: epochs without a record are removed (LogLoader).
    pub fn load(&mut self) {
        self.epochs.truncate_from_end(self.end_offset);
    }

    pub(crate) fn flush(&mut self) {
        self.flushed_to = self.end_offset;
    }

    /// Flushes the log and snapshots the producer state at shutdown (`UnifiedLog.close`). Producer state that is not in the snapshot is
    /// lost.
    pub fn close(&mut self) {
        self.flush();
        self.checkpoint_start();
        self.snapshot_at = self.end_offset;
        self.producers.keep_last_batches();
    }

    fn rebuild_producers(&mut self) {
        // Truncation deletes snapshots beyond the new log end.
        if self.snapshot_at > self.end_offset {
            self.snapshot_at = 0;
        }
        let mut producers = ProducerStates::from_batches(self.batches(self.start_offset, self.snapshot_at).map(|b| &**b));
        producers.keep_last_batches();
        self.batches(self.snapshot_at.max(self.start_offset), self.end_offset).for_each(|batch| producers.replay(batch));
        producers.keep_aborted_of(&self.producers, self.end_offset);
        self.producers = producers;
    }
}
