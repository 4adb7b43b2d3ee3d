//! The producer id, epoch and sequence numbers of an idempotent producer (the non-transactional part of `TransactionManager`).

use super::accumulator::{Accumulator, BatchId, sequence_after};
use crate::effect::CallId;
use crate::errors::ErrorCode;
use crate::record::TopicPartition;
use crate::sim::{Micros, NodeId, SortedMap};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The sequence numbers of one partition (`TxnPartitionEntry`).
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct Sequences {
    producer: (i64, i16),
    next: i32,
    last_acked: i32,
    in_flight: BTreeSet<(i32, BatchId)>,
}

/// The producer id and epoch, and the sequence numbers of each partition.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct IdempotenceState {
    producer: Option<(i64, i16)>,
    /// The InitProducerId request in flight.
    pub(super) request: Option<(CallId, NodeId)>,
    /// How many InitProducerId requests have failed in a row.
    pub(super) attempts: u32,
    /// The time at which the next InitProducerId request may be sent.
    pub(super) retry_at: Micros,
    partitions: SortedMap<TopicPartition, Sequences>,
    /// Partitions that have to start again at sequence number 0, in a new epoch.
    rewrite: BTreeSet<TopicPartition>,
    /// The partitions that have a batch with an unknown outcome. Each value is the next sequence number after that batch.
    unresolved: SortedMap<TopicPartition, i32>,
}

impl IdempotenceState {
    /// The producer id and epoch, once known.
    pub(super) fn producer(&self) -> Option<(i64, i16)> {
        self.producer
    }

    pub(super) fn set_producer_id_and_epoch(&mut self, producer_id: i64, epoch: i16) {
        self.producer = Some((producer_id, epoch));
    }

    fn has_in_flight(&self, partition: &TopicPartition) -> bool {
        self.partitions.get(partition).is_some_and(|s| !s.in_flight.is_empty())
    }

    fn is_next(&self, partition: &TopicPartition, sequence: i32) -> bool {
        self.partitions.get(partition).is_none_or(|s| sequence == sequence_after(s.last_acked, 1))
    }

    /// Resolves batches with an unknown outcome once their partition has nothing else in flight, and bumps the epoch if necessary
    /// (`TransactionManager.bumpIdempotentEpochAndResetIdIfNeeded`). Returns whether the epoch was bumped or the producer id reset.
    pub(super) fn bump_epoch_if_needed(&mut self, batches: &mut Accumulator) -> bool {
        let drained: Vec<TopicPartition> = self.unresolved.keys().filter(|p| !self.has_in_flight(p)).cloned().collect();
        for partition in drained {
            self.unresolved.remove(&partition);
            let next = self.partitions.get(&partition).map_or(0, |s| s.next);
            if !self.is_next(&partition, next) {
                self.rewrite.insert(partition);
            }
        }
        if self.rewrite.is_empty() {
            return false;
        }
        let rewrite = std::mem::take(&mut self.rewrite);
        let Some((id, epoch)) = self.producer else { return false };
        if epoch == i16::MAX {
            // The epoch is exhausted, so request a new producer id. Each partition restarts its sequence once its batches complete.
            self.producer = None;
            self.attempts = 0;
            self.rewrite = rewrite;
            return true;
        }
        self.producer = Some((id, epoch + 1));
        self.restart(rewrite, batches);
        true
    }

    /// Restarts the sequence numbers of the partitions that were waiting for a new producer id.
    pub(super) fn restart_waiting_partitions(&mut self, batches: &mut Accumulator) {
        let rewrite = std::mem::take(&mut self.rewrite);
        self.restart(rewrite, batches);
    }

    /// Sets the id and epoch for a transactional producer's next transaction, and resets all sequence numbers.
    pub(super) fn restart_all(&mut self, producer_id: i64, epoch: i16) {
        self.producer = Some((producer_id, epoch));
        self.partitions.clear();
        self.unresolved.clear();
        self.rewrite.clear();
    }

    /// Clears the unresolved mark of partitions that have no batch in flight (`maybeResolveSequences`). Returns whether any of these
    /// partitions may have a gap in its sequence numbers.
    pub(super) fn resolve_sequences(&mut self) -> bool {
        let drained: Vec<TopicPartition> = self.unresolved.keys().filter(|p| !self.has_in_flight(p)).cloned().collect();
        let mut gap = false;
        for partition in drained {
            self.unresolved.remove(&partition);
            gap |= !self.is_next(&partition, self.partitions.get(&partition).map_or(0, |s| s.next));
        }
        gap
    }

    /// Closes the sequence number gap left by a transactional producer's failed batch, by renumbering the later batches
    /// (`adjustSequencesDueToFailedBatch`).
    pub(super) fn close_gap(&mut self, partition: &TopicPartition, base_sequence: i32, records: i32, batches: &mut Accumulator) {
        let Some(sequences) = self.partitions.get_mut(partition) else { return };
        sequences.next = (sequences.next - records).max(0);
        for (sequence, id) in std::mem::take(&mut sequences.in_flight) {
            let mut earlier = sequence;
            if sequence > base_sequence
                && let Some(batch) = batches.get_mut(id)
            {
                earlier = (sequence - records).max(0);
                batch.base_sequence = earlier;
                batch.sequence_reset = true;
            }
            sequences.in_flight.insert((earlier, id));
        }
    }

    fn restart(&mut self, partitions: BTreeSet<TopicPartition>, batches: &mut Accumulator) {
        let Some(producer) = self.producer else { return };
        for partition in partitions {
            self.unresolved.remove(&partition);
            let Some(sequences) = self.partitions.get_mut(&partition) else { continue };
            let mut next = 0;
            let mut renumbered = BTreeSet::new();
            for (_, id) in std::mem::take(&mut sequences.in_flight) {
                if let Some(batch) = batches.get_mut(id) {
                    batch.producer = Some(producer);
                    batch.base_sequence = next;
                    batch.sequence_reset = true;
                    renumbered.insert((next, id));
                    next = sequence_after(next, batch.records.len() as i64);
                }
            }
            *sequences = Sequences { producer, next, last_acked: -1, in_flight: renumbered };
        }
    }

    /// Whether the first queued batch of a partition has to wait (`RecordAccumulator.shouldStopDrainBatchesForPartition`).
    pub(super) fn must_wait(&self, partition: &TopicPartition, base_sequence: i32) -> bool {
        let Some(producer) = self.producer else { return true };
        let Some(sequences) = self.partitions.get(partition) else { return false };
        if base_sequence < 0 {
            let stale = !sequences.in_flight.is_empty() && sequences.producer != producer;
            return stale || self.unresolved.contains_key(partition);
        }
        // Retried batches must be sent in sequence.
        sequences.in_flight.first().is_some_and(|(first, _)| *first != base_sequence)
    }

    /// Assigns a batch its producer id, epoch and sequence number before it is first sent.
    pub(super) fn assign_sequence(&mut self, id: BatchId, batches: &mut Accumulator) {
        let Some(producer) = self.producer else { return };
        let Some(batch) = batches.get_mut(id) else { return };
        if batch.base_sequence >= 0 {
            return;
        }
        let fresh = Sequences { producer, next: 0, last_acked: -1, in_flight: BTreeSet::new() };
        let sequences = self.partitions.entry(batch.partition.clone()).or_insert_with(|| fresh.clone());
        if sequences.producer != producer && sequences.in_flight.is_empty() {
            *sequences = fresh;
        }
        batch.producer = Some(sequences.producer);
        batch.base_sequence = sequences.next;
        sequences.next = sequence_after(sequences.next, batch.records.len() as i64);
        sequences.in_flight.insert((batch.base_sequence, id));
    }

    /// Replaces a batch by the parts it was split into.
    pub(super) fn replace(&mut self, partition: &TopicPartition, old: (i32, BatchId), parts: &[BatchId], batches: &Accumulator) {
        let Some(sequences) = self.partitions.get_mut(partition) else { return };
        sequences.in_flight.remove(&old);
        for id in parts {
            if let Some(batch) = batches.get(*id) {
                sequences.in_flight.insert((batch.base_sequence, *id));
            }
        }
    }

    pub(super) fn on_acknowledged(&mut self, partition: &TopicPartition, id: BatchId, base_sequence: i32, last_sequence: i32) {
        if let Some(sequences) = self.partitions.get_mut(partition) {
            sequences.in_flight.remove(&(base_sequence, id));
            sequences.last_acked = sequences.last_acked.max(last_sequence);
        }
    }

    /// Removes a failed batch. `renumber` means that the batch was certainly not written, so the partition's sequence numbers must be
    /// reassigned to avoid a gap.
    pub(super) fn on_failed(&mut self, partition: &TopicPartition, id: BatchId, base_sequence: i32, renumber: bool) {
        if let Some(sequences) = self.partitions.get_mut(partition) {
            sequences.in_flight.remove(&(base_sequence, id));
            if renumber {
                self.rewrite.insert(partition.clone());
            }
        }
    }

    /// Marks a partition as unresolved because one of its batches expired but may have been written. New batches for the partition wait
    /// until its in-flight batches complete.
    pub(super) fn mark_unresolved(&mut self, partition: &TopicPartition, next_sequence: i32) {
        let known = self.unresolved.entry(partition.clone()).or_insert(next_sequence);
        *known = (*known).max(next_sequence);
    }

    /// Whether to retry a batch (`TransactionManager.canRetry`). The retry may require a new producer epoch.
    pub(super) fn can_retry(
        &mut self,
        error: ErrorCode,
        partition: &TopicPartition,
        base_sequence: i32,
        sequence_reset: bool,
        transactional: bool,
    ) -> bool {
        if error != ErrorCode::OutOfOrderSequenceNumber {
            // `UNKNOWN_PRODUCER_ID` is always injected, without a log start offset. Kafka's producer retries such a response.
            return error.is_retriable() || error == ErrorCode::UnknownProducerId;
        }
        let unresolved = self.unresolved.get(partition).copied();
        let next_in_line = self.is_next(partition, base_sequence) && !sequence_reset;
        if transactional {
            return unresolved.is_none() && !next_in_line;
        }
        if (unresolved.is_none() && next_in_line) || unresolved == Some(base_sequence) {
            self.rewrite.insert(partition.clone());
        }
        true
    }
}
