//! What a producer tells of its latest batches, open and ended, to whoever looks inside. Kafka's producer keeps no such list.

use super::Producer;
use super::accumulator::Batch;
use crate::errors::{ErrorCode, Exception};
use crate::record::{RecordId, TopicPartition};
use crate::sim::{Micros, NodeId};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// How many ended batches a producer remembers.
const KEPT_BATCHES: usize = 64;
/// How many requests of a batch are remembered: the first and the latest.
const KEPT_TRIES: usize = 8;

/// A request that carried a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Try {
    pub to: NodeId,
    pub sent_at: Micros,
    /// When it ended without success, why, and when the batch may go again.
    pub failed: Option<(Micros, ErrorCode, Micros)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BatchState {
    /// It may still get records.
    Filling,
    /// It waits to be sent for the first time.
    Queued,
    InFlight,
    /// It waits to be sent again.
    Retrying,
    Acknowledged,
    Failed(Exception),
}

impl BatchState {
    pub fn has_ended(self) -> bool {
        matches!(self, BatchState::Acknowledged | BatchState::Failed(_))
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BatchReport {
    pub partition: TopicPartition,
    pub records: Vec<RecordId>,
    /// The sequence number of the first record. It has none before it is first sent, nor without idempotence.
    pub first_sequence: Option<i32>,
    /// When its first record was appended: `linger.ms` and `delivery.timeout.ms` count from here.
    pub created_at: Micros,
    /// The requests that carried it, the first and the latest.
    pub tries: Vec<Try>,
    /// How many others there were between them.
    pub forgotten: u32,
    pub state: BatchState,
    pub ended_at: Option<Micros>,
}

impl Batch {
    /// A request takes it along.
    pub(super) fn sent(&mut self, now: Micros, to: NodeId) {
        if self.tries.len() == KEPT_TRIES {
            self.tries.remove(1);
            self.forgotten += 1;
        }
        self.tries.push(Try { to, sent_at: now, failed: None });
    }

    /// Its request ended without success; it may go again at `retry_at`.
    pub(super) fn came_back(&mut self, now: Micros, error: ErrorCode, retry_at: Micros) {
        if let Some(last) = self.tries.last_mut() {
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
            tries: self.tries.clone(),
            forgotten: self.forgotten,
            state: self.state(),
            ended_at: self.ended.map(|(at, _)| at),
        }
    }
}

impl Producer {
    /// Remembers how a batch ended: well, or with an error.
    pub(super) fn remember(&mut self, now: Micros, mut batch: Batch, error: Option<Exception>) -> Rc<Batch> {
        batch.ended = Some((now, error));
        if self.ended.len() == KEPT_BATCHES {
            self.ended.pop_front();
        }
        let batch = Rc::new(batch);
        self.ended.push_back(batch.clone());
        batch
    }

    /// Its latest batches in the order of their sequence numbers; those without one come last, the oldest first.
    pub fn batches(&self) -> Vec<BatchReport> {
        let open = self.accumulator.batches();
        let mut all: Vec<(u64, &Batch)> = self.ended.iter().map(|batch| (0, &**batch)).chain(open).collect();
        // The sort is stable, and ended batches are in the order of their ends.
        all.sort_by_cached_key(|(id, batch)| match batch.producer.filter(|_| batch.base_sequence >= 0) {
            Some(producer) => (0, producer, batch.base_sequence, 0),
            None if batch.ended.is_some() => (0, (-1, -1), 0, 0),
            None => (1, (0, 0), 0, *id),
        });
        all.into_iter().map(|(_, batch)| batch.report()).collect()
    }

    /// Whether an attempt to send this record has failed. Only the latest batches that have ended are remembered.
    pub fn has_retried(&self, record: RecordId) -> bool {
        let mut all = self.accumulator.batches().map(|(_, batch)| batch).chain(self.ended.iter().map(|batch| &**batch));
        all.any(|batch| batch.attempts > 0 && batch.records.iter().any(|appended| appended.id == record))
    }

    /// How many bytes of `buffer.memory` are taken.
    pub fn memory_bytes(&self) -> i64 {
        self.accumulator.memory_bytes()
    }

    /// The producer id and epoch, once known.
    pub fn identity(&self) -> Option<(i64, i16)> {
        self.identity.producer()
    }

    /// The Produce requests in flight: to whom, and how many records of which partitions.
    pub fn requests(&self) -> Vec<(NodeId, Vec<(TopicPartition, usize)>)> {
        let records = |id| self.accumulator.get(id).map_or(0, |batch| batch.records.len());
        let carries = |(partition, id): &(TopicPartition, u64)| (partition.clone(), records(*id));
        self.calls.values().map(|call| (call.to, call.batches.iter().map(carries).collect())).collect()
    }
}
