//! Reports a producer's pending and recently completed batches for inspection. Kafka's producer keeps no such history.

use super::Producer;
use super::accumulator::ProducerBatch;
use crate::errors::{ErrorCode, Exception};
use crate::record::{RecordId, TopicPartition};
use crate::sim::{Micros, NodeId};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The number of completed batches kept for reports.
const MAX_COMPLETED_BATCHES: usize = 64;
/// The number of requests recorded per batch: the first one and the most recent ones.
const MAX_REQUESTS_PER_BATCH: usize = 8;

/// One attempt to send a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SendAttempt {
    pub(crate) to: NodeId,
    pub sent_at: Micros,
    /// The time of the failure, the error, and the earliest retry time; `None` if the attempt has not failed.
    pub failed: Option<(Micros, ErrorCode, Micros)>,
}

/// The stage that a producer batch has reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BatchState {
    /// The batch still accepts records.
    Filling,
    /// The batch is waiting for its first send.
    Queued,
    InFlight,
    /// The batch is waiting for a retry.
    Retrying,
    Acknowledged,
    Failed(Exception),
}

impl BatchState {
    pub fn has_ended(self) -> bool {
        matches!(self, BatchState::Acknowledged | BatchState::Failed(_))
    }
}

/// A read-only description of a producer batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BatchReport {
    pub partition: TopicPartition,
    pub records: Vec<RecordId>,
    /// The sequence number of the first record, or `None` if the batch has not been sent yet or the producer is not idempotent.
    pub first_sequence: Option<i32>,
    /// The time at which the first record was appended. `linger.ms` and `delivery.timeout.ms` count from this time.
    pub created_at: Micros,
    /// The first and the most recent attempts to send the batch.
    pub attempts: Vec<SendAttempt>,
    /// The number of attempts left out of `attempts`.
    pub omitted_attempts: u32,
    pub state: BatchState,
    pub ended_at: Option<Micros>,
}

impl ProducerBatch {
    /// Records that the batch was sent in a request to `to`.
    pub(super) fn record_attempt(&mut self, now: Micros, to: NodeId) {
        if self.requests.len() == MAX_REQUESTS_PER_BATCH {
            self.requests.remove(1);
            self.omitted_requests += 1;
        }
        self.requests.push(SendAttempt { to, sent_at: now, failed: None });
    }

    /// Records that the last attempt failed and may be retried at `retry_at`.
    pub(super) fn record_failure(&mut self, now: Micros, error: ErrorCode, retry_at: Micros) {
        if let Some(last) = self.requests.last_mut() {
            last.failed = Some((now, error, retry_at));
        }
    }

    fn state(&self) -> BatchState {
        match self.ended {
            Some((_, None)) => BatchState::Acknowledged,
            Some((_, Some(error))) => BatchState::Failed(error),
            None if self.in_flight => BatchState::InFlight,
            None if self.in_retry => BatchState::Retrying,
            None if self.closed => BatchState::Queued,
            None => BatchState::Filling,
        }
    }

    fn report(&self) -> BatchReport {
        BatchReport {
            partition: self.partition.clone(),
            records: self.records.iter().map(|record| record.id).collect(),
            first_sequence: Some(self.base_sequence).filter(|first| *first >= 0),
            created_at: self.created_at,
            attempts: self.requests.clone(),
            omitted_attempts: self.omitted_requests,
            state: self.state(),
            ended_at: self.ended.map(|(at, _)| at),
        }
    }
}

impl Producer {
    /// Adds a batch to the history of completed batches, with its error if it failed.
    pub(super) fn record_completed(&mut self, now: Micros, mut batch: ProducerBatch, error: Option<Exception>) -> Rc<ProducerBatch> {
        batch.ended = Some((now, error));
        if self.completed_batches.len() == MAX_COMPLETED_BATCHES {
            self.completed_batches.pop_front();
        }
        let batch = Rc::new(batch);
        self.completed_batches.push_back(batch.clone());
        batch
    }

    /// Returns the pending and recently completed batches in sequence order. Pending batches without a sequence number come last, oldest
    /// first.
    pub fn batches(&self) -> Vec<BatchReport> {
        let open = self.accumulator.batches();
        let mut all: Vec<(u64, &ProducerBatch)> = self.completed_batches.iter().map(|batch| (0, &**batch)).chain(open).collect();
        // The sort is stable, so completed batches without a sequence number stay in completion order.
        all.sort_by_cached_key(|(id, batch)| match batch.producer.filter(|_| batch.base_sequence >= 0) {
            Some(producer) => (0, producer, batch.base_sequence, 0),
            None if batch.ended.is_some() => (0, (-1, -1), 0, 0),
            None => (1, (0, 0), 0, *id),
        });
        all.into_iter().map(|(_, batch)| batch.report()).collect()
    }

    /// Whether an attempt to send this record has failed. Only pending and recently completed batches are checked.
    pub fn has_retried(&self, record: RecordId) -> bool {
        let mut all = self.accumulator.batches().map(|(_, batch)| batch).chain(self.completed_batches.iter().map(|batch| &**batch));
        all.any(|batch| batch.attempts > 0 && batch.records.iter().any(|appended| appended.id == record))
    }

    /// The number of bytes of `buffer.memory` in use.
    pub fn memory_bytes(&self) -> i64 {
        self.accumulator.memory_bytes()
    }

    /// The producer id and epoch, once known.
    pub fn producer_id_and_epoch(&self) -> Option<(i64, i16)> {
        self.identity.producer()
    }

    /// Returns the in-flight Produce requests: the destination, and the record count for each partition.
    pub fn in_flight_requests(&self) -> Vec<(NodeId, Vec<(TopicPartition, usize)>)> {
        let records = |id| self.accumulator.get(id).map_or(0, |batch| batch.records.len());
        let carries = |(partition, id): &(TopicPartition, u64)| (partition.clone(), records(*id));
        self.calls.values().map(|call| (call.to, call.batches.iter().map(carries).collect())).collect()
    }
}
