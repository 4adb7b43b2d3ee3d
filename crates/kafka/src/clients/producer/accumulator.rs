//! Collects records into batches per partition, and decides which batches can be sent (`RecordAccumulator`).

use super::report::SendAttempt;
use crate::clients::metadata::ClientMetadata;
use crate::errors::Exception;
use crate::record::{BATCH_HEADER_BYTES, BatchKind, NO_PRODUCER_ID, Record, RecordBatch, RecordId, TopicPartition};
use crate::sim::{Micros, NodeId, ShortVec, SortedMap};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, VecDeque};

/// Identifies a batch within its producer, across retries.
pub(super) type BatchId = u64;

/// A record in a batch, with its id and the time of the `send` call.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct BatchedRecord {
    pub(super) id: RecordId,
    pub(super) record: Record,
    pub(super) sent_at: Micros,
}

/// A batch of one partition (`ProducerBatch`).
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct ProducerBatch {
    pub(super) partition: TopicPartition,
    pub(super) records: Vec<BatchedRecord>,
    /// The estimated size, including the batch header.
    pub(super) size_bytes: i32,
    /// Whether no more records may be added.
    pub(super) closed: bool,
    /// The time at which the batch was created. `delivery.timeout.ms` counts from this time.
    pub(super) created_at: Micros,
    /// The number of attempts that ended in an error.
    pub(super) attempts: u32,
    /// The earliest time for the next retry. This backoff is skipped if the leader has changed.
    pub(super) retry_at: Micros,
    /// Whether the batch has been re-enqueued for a retry.
    pub(super) in_retry: bool,
    /// The producer id and epoch, once assigned.
    pub(super) producer: Option<(i64, i16)>,
    /// The sequence number of the first record, or -1 if none is assigned.
    pub(super) base_sequence: i32,
    /// Whether the batch's sequence numbers were reassigned, for example after an epoch bump.
    pub(super) sequence_reset: bool,
    /// Whether the batch was created by splitting a batch that was too large.
    pub(super) split: bool,
    pub(super) in_flight: bool,
    /// The first and the most recent requests that carried the batch.
    pub(super) requests: Vec<SendAttempt>,
    /// The number of requests dropped from `requests`.
    pub(super) omitted_requests: u32,
    /// The time at which the batch completed and, if it failed, its error. `None` while the batch is pending.
    pub(super) ended: Option<(Micros, Option<Exception>)>,
    leader_epoch: Option<i32>,
    attempts_at_leader_change: u32,
    memory_bytes: i64,
}

impl ProducerBatch {
    /// The sequence number of the last record. Sequence numbers wrap to 0 after `i32::MAX`.
    pub(super) fn last_sequence(&self) -> i32 {
        sequence_after(self.base_sequence, self.records.len() as i64 - 1)
    }

    /// Builds the record batch for a Produce request.
    pub(super) fn to_record_batch(&self, transactional: bool) -> RecordBatch {
        let (producer_id, producer_epoch) = self.producer.unwrap_or((NO_PRODUCER_ID, -1));
        RecordBatch {
            producer_id,
            producer_epoch,
            base_sequence: self.base_sequence,
            kind: if transactional { BatchKind::Transactional } else { BatchKind::Data },
            ..RecordBatch::new(self.records.iter().map(|r| r.record.clone()))
        }
    }

    /// Records the partition's current leader epoch, to detect a leader change between attempts.
    pub(super) fn update_leader_epoch(&mut self, leader_epoch: i32) {
        if self.leader_epoch != Some(leader_epoch) {
            self.attempts_at_leader_change = self.attempts;
            self.leader_epoch = Some(leader_epoch);
        }
    }

    /// Whether the batch is still in its retry backoff. The backoff is skipped if the leader has changed (KIP-951).
    pub(super) fn is_backing_off(&self, now: Micros) -> bool {
        let leader_changed = self.attempts > 0 && self.attempts == self.attempts_at_leader_change;
        now < self.retry_at && !leader_changed
    }
}

/// Adds `count` to a sequence number, wrapping to 0 after `i32::MAX`.
pub(super) fn sequence_after(sequence: i32, count: i64) -> i32 {
    ((i64::from(sequence) + count) % (i64::from(i32::MAX) + 1)) as i32
}

/// The result of `RecordAccumulator.ready`.
#[derive(Default)]
pub(super) struct ReadyCheckResult {
    /// The leaders that have a batch ready to send, in ascending order.
    pub(super) leaders: ShortVec<NodeId>,
    /// The time at which the next batch will become ready.
    pub(super) next_at: Option<Micros>,
    /// Whether a partition with queued batches has no leader.
    pub(super) leaderless: bool,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct Accumulator {
    batch_size_bytes: i32,
    memory_limit_bytes: i64,
    queues: SortedMap<TopicPartition, VecDeque<BatchId>>,
    batches: SortedMap<BatchId, ProducerBatch>,
    muted: BTreeSet<TopicPartition>,
    memory_bytes: i64,
    next_id: BatchId,
    drain_index: SortedMap<NodeId, usize>,
}

impl Accumulator {
    /// Creates an accumulator with the given `batch.size` and `buffer.memory`.
    pub(super) fn new(batch_size_bytes: i32, memory_limit_bytes: i64) -> Self {
        Accumulator {
            batch_size_bytes,
            memory_limit_bytes,
            queues: SortedMap::new(),
            batches: SortedMap::new(),
            muted: BTreeSet::new(),
            memory_bytes: 0,
            next_id: 0,
            drain_index: SortedMap::new(),
        }
    }

    // ---- getters

    pub(super) fn get(&self, id: BatchId) -> Option<&ProducerBatch> {
        self.batches.get(&id)
    }

    pub(super) fn get_mut(&mut self, id: BatchId) -> Option<&mut ProducerBatch> {
        self.batches.get_mut(&id)
    }

    /// All batches, queued and in flight, oldest first.
    pub(super) fn batches(&self) -> impl Iterator<Item = (BatchId, &ProducerBatch)> {
        self.batches.iter().map(|(id, batch)| (*id, batch))
    }

    pub(super) fn memory_bytes(&self) -> i64 {
        self.memory_bytes
    }

    pub(super) fn is_empty(&self) -> bool {
        self.batches.is_empty()
    }

    pub(super) fn has_batch_for(&self, topic: &str) -> bool {
        self.batches.values().any(|batch| *batch.partition.topic == *topic)
    }

    pub(super) fn record_count(&self) -> usize {
        self.batches.values().map(|batch| batch.records.len()).sum()
    }

    /// The number of batches queued for a partition, or `None` if no batch was ever queued for it.
    pub(super) fn queue_length(&self, partition: &TopicPartition) -> Option<usize> {
        self.queues.get(partition).map(VecDeque::len)
    }

    /// Whether all batches of the partition are full. The sticky partitioner can then switch partitions without leaving a small batch
    /// behind.
    pub(super) fn all_batches_full(&self, partition: &TopicPartition) -> bool {
        let last = self.queues.get(partition).and_then(|queue| queue.back());
        last.and_then(|id| self.batches.get(id)).is_none_or(|batch| batch.closed || batch.size_bytes >= self.batch_size_bytes)
    }

    /// Whether `buffer.memory` has no room for a record.
    pub(super) fn lacks_memory(&self, partition: &TopicPartition, size_bytes: i32) -> bool {
        self.memory_bytes + i64::from(self.batch_size_bytes.max(BATCH_HEADER_BYTES + size_bytes)) > self.memory_limit_bytes
            && !self.fits_open_batch(partition, size_bytes)
    }

    /// Whether the record needs a new batch that is larger than all of `buffer.memory` (`BufferPool.allocate`).
    pub(super) fn exceeds_memory(&self, partition: &TopicPartition, size_bytes: i32) -> bool {
        i64::from(self.batch_size_bytes.max(BATCH_HEADER_BYTES + size_bytes)) > self.memory_limit_bytes
            && !self.fits_open_batch(partition, size_bytes)
    }

    pub(super) fn fits_open_batch(&self, partition: &TopicPartition, size_bytes: i32) -> bool {
        let last = self.queues.get(partition).and_then(|queue| queue.back());
        last.and_then(|id| self.batches.get(id))
            .is_some_and(|batch| !batch.closed && batch.size_bytes + size_bytes <= self.batch_size_bytes)
    }

    /// Whether a partition has several queued batches, or one that has reached `batch.size`.
    pub(super) fn has_full_batch(&self, partition: &TopicPartition) -> bool {
        let is_full = |id| self.batches.get(id).is_some_and(|batch| batch.size_bytes >= self.batch_size_bytes);
        self.queues.get(partition).is_some_and(|queue| queue.len() > 1 || queue.iter().any(is_full))
    }

    /// The partitions that have, or had, queued batches.
    pub(super) fn partitions(&self) -> impl Iterator<Item = &TopicPartition> {
        self.queues.keys()
    }

    // ---- appending

    /// Appends a record to the partition's open batch, or to a new one. Returns by how many bytes the batches grew.
    pub(super) fn append(&mut self, now: Micros, partition: &TopicPartition, appended: BatchedRecord) -> i32 {
        let size_bytes = appended.record.size_bytes();
        let fits = self.fits_open_batch(partition, size_bytes);
        let queue = self.queues.entry(partition.clone()).or_default();
        if let Some(batch) = queue.back().and_then(|id| self.batches.get_mut(id)) {
            if fits {
                batch.records.push(appended);
                batch.size_bytes += size_bytes;
                return size_bytes;
            }
            batch.closed = true;
        }
        let id = self.next_id;
        self.next_id += 1;
        queue.push_back(id);
        let batch = self.new_batch(partition, vec![appended], now, false);
        self.batches.insert(id, batch);
        BATCH_HEADER_BYTES + size_bytes
    }

    fn new_batch(&mut self, partition: &TopicPartition, records: Vec<BatchedRecord>, created_at: Micros, split: bool) -> ProducerBatch {
        let size_bytes = BATCH_HEADER_BYTES + records.iter().map(|r| r.record.size_bytes()).sum::<i32>();
        let memory_bytes = if split { 0 } else { i64::from(self.batch_size_bytes.max(size_bytes)) };
        self.memory_bytes += memory_bytes;
        ProducerBatch {
            partition: partition.clone(),
            records,
            size_bytes,
            closed: split,
            created_at,
            attempts: 0,
            retry_at: 0,
            in_retry: false,
            producer: None,
            base_sequence: -1,
            sequence_reset: false,
            split,
            in_flight: false,
            requests: Vec::new(),
            omitted_requests: 0,
            ended: None,
            leader_epoch: None,
            attempts_at_leader_change: 0,
            memory_bytes,
        }
    }

    // ---- sending

    /// Finds the leaders that have a batch ready to send (`RecordAccumulator.ready`).
    pub(super) fn check_ready(&mut self, now: Micros, linger: Micros, at_once: bool, metadata: &ClientMetadata) -> ReadyCheckResult {
        let mut found = ReadyCheckResult::default();
        for (partition, queue) in &self.queues {
            let Some(front) = queue.front() else { continue };
            let Some((leader, epoch)) = metadata.leader(partition) else {
                found.leaderless = true;
                continue;
            };
            if self.muted.contains(partition) {
                continue;
            }
            let Some(batch) = self.batches.get_mut(front) else { continue };
            batch.update_leader_epoch(epoch);
            let full = queue.len() > 1 || batch.closed || batch.size_bytes >= self.batch_size_bytes;
            let at = match batch.is_backing_off(now) {
                true => batch.retry_at,
                false if full || at_once || batch.in_retry => now,
                false => batch.created_at + linger,
            };
            if at <= now {
                if let Err(place) = found.leaders.binary_search(&leader) {
                    found.leaders.insert(place, leader);
                }
            } else {
                found.next_at = Some(found.next_at.map_or(at, |next| next.min(at)));
            }
        }
        found
    }

    /// Returns the partitions that are led by `node` and have queued batches.
    pub(super) fn partitions_led_by(&self, node: NodeId, metadata: &ClientMetadata) -> ShortVec<TopicPartition> {
        let is_led = |partition: &TopicPartition| metadata.leader(partition).is_some_and(|(leader, _)| leader == node);
        self.queues.iter().filter(|(p, queue)| !queue.is_empty() && is_led(p)).map(|(p, _)| p.clone()).collect()
    }

    /// Returns the index, in `0..count`, of the partition to drain first for `node`. The index rotates so that no partition starves.
    pub(super) fn next_drain_index(&mut self, node: NodeId, count: usize) -> usize {
        let start = self.drain_index.entry(node).or_default();
        let first = start.checked_rem(count).unwrap_or(0);
        *start = first + 1;
        first
    }

    /// The first batch queued for a partition, if it can be sent now.
    pub(super) fn drainable_batch(&self, now: Micros, partition: &TopicPartition) -> Option<(BatchId, &ProducerBatch)> {
        if self.muted.contains(partition) {
            return None;
        }
        let id = *self.queues.get(partition)?.front()?;
        let batch = self.batches.get(&id)?;
        (!batch.is_backing_off(now)).then_some((id, batch))
    }

    /// Moves the first batch of a partition from its queue into a request.
    pub(super) fn drain(&mut self, partition: &TopicPartition) {
        if let Some(id) = self.queues.get_mut(partition).and_then(VecDeque::pop_front)
            && let Some(batch) = self.batches.get_mut(&id)
        {
            batch.closed = true;
            batch.in_flight = true;
        }
    }

    /// Puts a batch back into its queue: in sequence number order if the producer is idempotent, otherwise at the front.
    pub(super) fn reenqueue(&mut self, id: BatchId) {
        let Some(batch) = self.batches.get_mut(&id) else { return };
        batch.in_flight = false;
        batch.in_retry = true;
        let (partition, sequence) = (batch.partition.clone(), batch.base_sequence);
        let queue = self.queues.entry(partition).or_default();
        let before = |other: &BatchId| self.batches.get(other).is_some_and(|b| b.base_sequence >= 0 && b.base_sequence < sequence);
        let place = if sequence < 0 { 0 } else { queue.iter().take_while(|other| before(other)).count() };
        queue.insert(place, id);
    }

    /// Stops draining a partition while one of its batches is in flight (`max.in.flight.requests.per.connection=1`).
    pub(super) fn mute(&mut self, partition: &TopicPartition) {
        self.muted.insert(partition.clone());
    }

    pub(super) fn unmute(&mut self, partition: &TopicPartition) {
        self.muted.remove(partition);
    }

    /// Removes a completed batch and frees its memory.
    pub(super) fn remove(&mut self, id: BatchId) -> Option<ProducerBatch> {
        let batch = self.batches.remove(&id)?;
        self.memory_bytes -= batch.memory_bytes;
        if let Some(queue) = self.queues.get_mut(&batch.partition) {
            queue.retain(|other| *other != id);
        }
        Some(batch)
    }

    /// Splits a batch that the broker rejected as too large, and queues the parts at the front in order. A part that is still too large is
    /// split in half (KAFKA-8350).
    pub(super) fn split(&mut self, id: BatchId) -> Vec<BatchId> {
        let Some(big) = self.remove(id) else { return Vec::new() };
        let largest = big.records.iter().map(|r| r.record.size_bytes()).max().unwrap_or(0);
        let target = if big.split { (big.size_bytes / 2).max(largest + BATCH_HEADER_BYTES) } else { self.batch_size_bytes };
        let mut parts: Vec<Vec<BatchedRecord>> = Vec::new();
        let mut size_bytes = 0;
        for appended in big.records {
            let more = appended.record.size_bytes();
            match parts.last_mut() {
                Some(part) if size_bytes + more <= target => part.push(appended),
                _ => {
                    size_bytes = BATCH_HEADER_BYTES;
                    parts.push(vec![appended]);
                }
            }
            size_bytes += more;
        }
        let mut sequence = big.base_sequence;
        let mut ids = Vec::new();
        for records in parts {
            let count = records.len() as i64;
            let mut batch = self.new_batch(&big.partition, records, big.created_at, true);
            batch.producer = big.producer;
            batch.base_sequence = sequence;
            batch.in_retry = true;
            if sequence >= 0 {
                sequence = sequence_after(sequence, count);
            }
            ids.push(self.next_id);
            self.batches.insert(self.next_id, batch);
            self.next_id += 1;
        }
        for id in ids.iter().rev() {
            self.reenqueue(*id);
        }
        ids
    }
}
