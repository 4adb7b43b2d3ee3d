//! The state transitions of a transaction (TransactionMetadata.prepare…).

use crate::errors::ErrorCode;
use crate::record::TopicPartition;
use crate::record::coordinator::{ProducerIdAndEpoch, TransactionMetadata, TransactionState};
use crate::sim::{MILLISECOND, Micros};
use std::collections::BTreeSet;

impl TransactionMetadata {
    /// Creates the metadata for a transactional id whose producer has not been initialized yet.
    pub(super) fn new(producer_id: i64, timeout_ms: i32) -> Self {
        TransactionMetadata {
            producer: ProducerIdAndEpoch { id: producer_id, epoch: -1 },
            previous_id: -1,
            next_id: None,
            last_epoch: -1,
            timeout_ms,
            state: TransactionState::Empty,
            partitions: BTreeSet::new(),
            started_at_ms: -1,
            bumps_epoch: false,
        }
    }

    /// The time after which the coordinator may abort the transaction as timed out, or `None` if no transaction is ongoing.
    pub fn timeout_deadline(&self) -> Option<Micros> {
        let ends_at = (self.started_at_ms + i64::from(self.timeout_ms)) * MILLISECOND;
        (self.state == TransactionState::Ongoing).then_some(ends_at)
    }

    /// Whether the producer id has run out of epochs. The last epoch is reserved so that the producer can always be fenced.
    pub(super) fn is_epoch_exhausted(&self) -> bool {
        self.producer.epoch >= i16::MAX - 1
    }

    /// Whether `known` is a valid producer id for InitProducerId. The current id is valid. The previous id is valid only in a retry after
    /// the id was rotated.
    pub(super) fn is_valid_producer_id(&self, known: ProducerIdAndEpoch) -> bool {
        self.producer.epoch == -1 || known.id == self.producer.id || known.id == self.previous_id && known.epoch >= i16::MAX - 1
    }

    /// Returns the metadata after an InitProducerId request. `known` is the id and epoch that an existing producer sent, or `None` for a
    /// new producer. The producer gets the next epoch, or the id `fresh_id` if its epochs are exhausted
    /// (TransactionMetadata.prepareIncrementProducerEpoch, prepareProducerIdRotation).
    pub(super) fn with_new_producer(
        &self,
        timeout_ms: i32,
        known: Option<ProducerIdAndEpoch>,
        fresh_id: Option<i64>,
    ) -> Result<Self, ErrorCode> {
        let last_epoch = if known.is_some() { self.producer.epoch } else { -1 };
        let (producer, last_epoch) = match (fresh_id, known) {
            (Some(id), _) => (ProducerIdAndEpoch { id, epoch: 0 }, last_epoch),
            (None, Some(known)) if self.producer.epoch != -1 && known.epoch != self.producer.epoch => {
                if known.epoch != self.last_epoch {
                    return Err(ErrorCode::ProducerFenced);
                }
                (self.producer, self.last_epoch)
            }
            (None, _) => (ProducerIdAndEpoch { epoch: self.producer.epoch.saturating_add(1), ..self.producer }, last_epoch),
        };
        let previous_id = if producer.id == self.producer.id { self.previous_id } else { self.producer.id };
        Ok(TransactionMetadata { producer, previous_id, last_epoch, ..TransactionMetadata::new(producer.id, timeout_ms) })
    }

    pub(super) fn with_partitions(&self, now_ms: i64, partitions: &[TopicPartition]) -> Self {
        let mut next = self.clone();
        if self.state != TransactionState::Ongoing {
            next.state = TransactionState::Ongoing;
            next.started_at_ms = now_ms;
        }
        next.partitions.extend(partitions.iter().cloned());
        next
    }

    /// Moves to PrepareCommit or PrepareAbort and bumps the epoch. `next_id` is the producer's next id if its epochs are exhausted.
    pub(super) fn prepared(&self, commit: bool, next_id: Option<i64>) -> Self {
        TransactionMetadata {
            producer: ProducerIdAndEpoch { epoch: self.producer.epoch.saturating_add(1), ..self.producer },
            last_epoch: self.producer.epoch,
            next_id,
            bumps_epoch: true,
            ..self.prepared_in_same_epoch(commit)
        }
    }

    /// Moves to PrepareCommit or PrepareAbort without an epoch bump, for producers that use transaction version 1.
    pub(super) fn prepared_in_same_epoch(&self, commit: bool) -> Self {
        let state = if commit { TransactionState::PrepareCommit } else { TransactionState::PrepareAbort };
        TransactionMetadata { state, bumps_epoch: false, ..self.clone() }
    }

    /// Moves to CompleteCommit or CompleteAbort, after every partition has its marker.
    pub(super) fn completed(&self) -> Self {
        let (producer, previous_id) = match self.next_id {
            Some(id) => (ProducerIdAndEpoch { id, epoch: 0 }, self.producer.id),
            None => (self.producer, self.previous_id),
        };
        let committed = self.state == TransactionState::PrepareCommit;
        TransactionMetadata {
            producer,
            previous_id,
            next_id: None,
            state: if committed { TransactionState::CompleteCommit } else { TransactionState::CompleteAbort },
            partitions: BTreeSet::new(),
            ..self.clone()
        }
    }
}
