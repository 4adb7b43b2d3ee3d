//! A log's state for idempotent and transactional producers, used to reject sequence gaps, detect duplicates and track open transactions
//! (`ProducerStateManager`).

use crate::errors::ErrorCode;
use crate::record::coordinator::ProducerIdAndEpoch;
use crate::record::{BatchKind, NO_PRODUCER_ID, RecordBatch};
use crate::sim::SortedMap;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// How many batches are remembered for each producer (ProducerStateEntry.NUM_BATCHES_TO_RETAIN).
pub(crate) const NUM_BATCHES_TO_RETAIN: usize = 5;

/// The sequence numbers and offsets of a batch in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct BatchMetadata {
    pub first_sequence: i32,
    pub last_sequence: i32,
    pub(crate) base_offset: i64,
    pub last_offset: i64,
}

/// One producer's state in a partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ProducerState {
    pub epoch: i16,
    /// The last batches of this epoch, the oldest first.
    pub batches: VecDeque<BatchMetadata>,
    /// The offset of the last record or marker.
    pub(crate) last_offset: i64,
    pub last_timestamp_ms: i64,
    /// The first offset of the producer's open transaction, if any.
    pub current_transaction_first_offset: Option<i64>,
    /// The epoch of the transaction coordinator that wrote the producer's last marker, or -1.
    pub coordinator_epoch: i32,
}

/// A transaction whose commit or abort marker is in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct CompletedTransaction {
    producer_id: i64,
    first_offset: i64,
    /// The offset of the marker.
    last_offset: i64,
}

/// What a leader remembers from verifying a transaction until it appends the transaction's first batch (`VerificationStateEntry`, KIP-890).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct VerificationState {
    pub(crate) epoch: i16,
    pub(crate) lowest_sequence: i32,
    /// Whether each transaction has an epoch of its own, and so starts at sequence 0.
    pub(crate) bumps_epoch: bool,
}

impl VerificationState {
    /// Whether a batch would overtake an earlier one, such as a batch that failed its verification and will be retried.
    pub(crate) fn is_overtaken_by(&self, batch: &RecordBatch, known: Option<&ProducerState>) -> bool {
        let is_first = known.is_none_or(|known| known.batches.is_empty());
        batch.base_sequence > self.lowest_sequence || (self.bumps_epoch && is_first && batch.base_sequence > 0)
    }
}

/// The result of validating a batch against its producer's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AppendCheck {
    /// The batch is new and may be appended.
    Append,
    /// The log already has the batch: return these offsets and append nothing.
    Duplicate { base_offset: i64, last_offset: i64 },
    /// The batch is rejected with INVALID_PRODUCER_EPOCH, OUT_OF_ORDER_SEQUENCE_NUMBER or INVALID_TXN_STATE.
    Refused(ErrorCode),
}

/// The state of a partition's producers, by producer id. It is derived from the log's batches, so it is rebuilt after a truncation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ProducerStates {
    producers: SortedMap<i64, ProducerState>,
    /// The first offsets of the open transactions, ascending.
    open: Vec<i64>,
    /// Completed transactions whose markers may not be below the high watermark yet, sorted by marker offset.
    ended: Vec<CompletedTransaction>,
    /// All aborted transactions, sorted by marker offset (`AbortedTxn`).
    aborted: Vec<CompletedTransaction>,
}

impl ProducerStates {
    /// Builds the producer state by replaying these batches.
    pub fn from_batches<'a>(batches: impl IntoIterator<Item = &'a RecordBatch>) -> Self {
        let mut states = ProducerStates::default();
        for batch in batches {
            states.replay(batch);
        }
        states
    }

    pub fn get(&self, producer_id: i64) -> Option<&ProducerState> {
        self.producers.get(&producer_id)
    }

    pub fn iter(&self) -> impl Iterator<Item = (i64, &ProducerState)> {
        self.producers.iter().map(|(id, state)| (*id, state))
    }

    /// Validates a batch's producer epoch and sequence numbers (`ProducerAppendInfo`). Data batches without a producer id always pass.
    pub fn check(&self, batch: &RecordBatch) -> AppendCheck {
        let (first, last) = (batch.base_sequence, batch.last_sequence());
        let Some(known) = self.producers.get(&batch.producer_id).filter(|_| batch.producer_id != NO_PRODUCER_ID) else {
            return AppendCheck::Append;
        };
        // A group coordinator's transactional batches have no sequence numbers.
        let numbered = first >= 0;
        if numbered
            && batch.producer_epoch == known.epoch
            && let Some(same) = known.batches.iter().find(|b| b.first_sequence == first && b.last_sequence == last)
        {
            return AppendCheck::Duplicate { base_offset: same.base_offset, last_offset: same.last_offset };
        }
        if batch.producer_epoch < known.epoch {
            return AppendCheck::Refused(ErrorCode::InvalidProducerEpoch);
        }
        let in_order = if !numbered || matches!(batch.kind, BatchKind::Commit | BatchKind::Abort) {
            true
        } else if batch.producer_epoch != known.epoch {
            first == 0
        } else {
            let previous = known.batches.back().map_or(-1, |b| b.last_sequence);
            previous.checked_add(1).unwrap_or(0) == first
        };
        if !in_order {
            AppendCheck::Refused(ErrorCode::OutOfOrderSequenceNumber)
        } else if batch.kind == BatchKind::Data && known.current_transaction_first_offset.is_some() {
            AppendCheck::Refused(ErrorCode::InvalidTxnState)
        } else {
            AppendCheck::Append
        }
    }

    /// Whether this producer has an open transaction in the given epoch.
    pub fn has_transaction(&self, producer: ProducerIdAndEpoch) -> bool {
        self.get(producer.id).is_some_and(|known| known.epoch == producer.epoch && known.current_transaction_first_offset.is_some())
    }

    /// Validates a transaction marker, and returns the error if it must be rejected (`ProducerAppendInfo.appendEndTxnMarker`). With
    /// `strict`, a marker must have a higher epoch than the open transaction, so that a late marker cannot end the next transaction
    /// (KIP-1228).
    pub fn marker_error(&self, producer: ProducerIdAndEpoch, coordinator_epoch: i32, strict: bool) -> Option<ErrorCode> {
        let known = self.get(producer.id)?;
        let late = strict && producer.epoch == known.epoch && known.current_transaction_first_offset.is_some();
        if producer.epoch < known.epoch || late {
            return Some(ErrorCode::InvalidProducerEpoch);
        }
        (coordinator_epoch < known.coordinator_epoch).then_some(ErrorCode::TransactionCoordinatorFenced)
    }

    /// Returns the first offset of the earliest unstable transaction. A transaction is unstable until its marker is below the high
    /// watermark.
    pub(crate) fn first_unstable_offset(&self, high_watermark: i64) -> Option<i64> {
        let ended = self.ended.iter().rev().take_while(|ended| ended.last_offset >= high_watermark).map(|ended| ended.first_offset);
        ended.chain(self.open.first().copied()).min()
    }

    /// Returns the producer id and first offset of each aborted transaction that overlaps the offsets from `from` to `to`
    /// (LogSegment.collectAbortedTxns).
    pub(crate) fn aborted_transactions(&self, from: i64, to: i64) -> Vec<(i64, i64)> {
        let first = self.aborted.partition_point(|ended| ended.last_offset < from);
        let overlapping = self.aborted[first..].iter().filter(|ended| ended.first_offset < to);
        overlapping.map(|ended| (ended.producer_id, ended.first_offset)).collect()
    }

    /// Takes over the aborted transactions whose markers are below `end`. A truncation keeps those before the log start offset too, whose
    /// records a crash can bring back (`TransactionIndex.truncateTo`).
    pub(crate) fn keep_aborted_of(&mut self, before: &ProducerStates, end: i64) {
        self.aborted = before.aborted[..before.aborted.partition_point(|ended| ended.last_offset < end)].to_vec();
    }

    /// Drops the aborted transaction whose marker has this offset, if there is one. A consumer that is told of it and finds no marker would
    /// discard all later records of its producer.
    pub(crate) fn forget_aborted(&mut self, marker_offset: i64) {
        if let Ok(index) = self.aborted.binary_search_by_key(&marker_offset, |ended| ended.last_offset) {
            self.aborted.remove(index);
        }
    }

    /// Drops the completed transactions whose markers are below the high watermark.
    pub(crate) fn on_high_watermark_updated(&mut self, high_watermark: i64) {
        if self.ended.first().is_some_and(|ended| ended.last_offset < high_watermark) {
            self.ended.retain(|ended| ended.last_offset >= high_watermark);
        }
    }

    /// Updates the state with a batch that is in the log, without validating the batch.
    pub fn replay(&mut self, batch: &RecordBatch) {
        // A follower that gets a marker only after compaction has emptied it leaves the transaction open.
        let is_open = || self.get(batch.producer_id).is_some_and(|state| state.current_transaction_first_offset.is_some());
        let is_emptied = matches!(batch.kind, BatchKind::Commit | BatchKind::Abort) && !batch.is_marker();
        if batch.producer_id == NO_PRODUCER_ID || (is_emptied && is_open()) {
            return;
        }
        let timestamp_ms = batch.max_timestamp_ms();
        let state = self.producers.entry(batch.producer_id).or_insert_with(|| ProducerState {
            epoch: batch.producer_epoch,
            batches: VecDeque::new(),
            last_offset: batch.last_offset,
            last_timestamp_ms: i64::MIN,
            current_transaction_first_offset: None,
            coordinator_epoch: -1,
        });
        if state.epoch != batch.producer_epoch {
            state.epoch = batch.producer_epoch;
            state.batches.clear();
        }
        state.last_offset = batch.last_offset;
        state.last_timestamp_ms = timestamp_ms.unwrap_or(state.last_timestamp_ms);
        match batch.kind {
            BatchKind::Commit | BatchKind::Abort => {
                if let Some((_, marker)) = batch.records.simulated().first() {
                    state.coordinator_epoch = marker.coordinator_epoch();
                }
                if let Some(first_offset) = state.current_transaction_first_offset.take() {
                    let ended = CompletedTransaction { producer_id: batch.producer_id, first_offset, last_offset: batch.last_offset };
                    self.open.retain(|offset| *offset != first_offset);
                    self.ended.push(ended);
                    if batch.kind == BatchKind::Abort {
                        self.aborted.push(ended);
                    }
                }
                return;
            }
            BatchKind::Transactional if state.current_transaction_first_offset.is_none() => {
                state.current_transaction_first_offset = Some(batch.base_offset);
                self.open.push(batch.base_offset);
            }
            BatchKind::Transactional | BatchKind::Data => {}
        }
        if batch.base_sequence < 0 {
            return;
        }
        if state.batches.len() == NUM_BATCHES_TO_RETAIN {
            state.batches.pop_front();
        }
        state.batches.push_back(BatchMetadata {
            first_sequence: batch.base_sequence,
            last_sequence: batch.last_sequence(),
            base_offset: batch.base_offset,
            last_offset: batch.last_offset,
        });
    }

    /// Keeps only each producer's last batch, as a snapshot does (`ProducerStateManager.writeSnapshot`).
    pub(crate) fn keep_last_batches(&mut self) {
        for (_, state) in self.producers.iter_mut() {
            state.batches.drain(..state.batches.len().saturating_sub(1));
        }
    }
}
