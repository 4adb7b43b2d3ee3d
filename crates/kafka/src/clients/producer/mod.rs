//! The producer: accepts records, chooses their partitions, sends them in batches, and reports one outcome per record (`KafkaProducer`).

mod accumulator;
mod config;
mod coordinators;
mod identity;
mod partition;
pub mod partitioner;
mod report;
mod sender;
mod sleep;
mod transaction;

use super::metadata::{ClientConfig, ClientMetadata, MetadataEvent};
use crate::effect::{CallId, Effects, Reply};
use crate::errors::{ErrorCode, Exception};
use crate::fact::Fact;
use crate::protocol::CallError;
use crate::record::{BATCH_HEADER_BYTES, Headers, ProducerRecord, Record, RecordId, Topic, TopicPartition};
use crate::sim::{MILLISECOND, Micros, NodeId, Observed, SortedMap};
use crate::timer::{Alarm, ProducerTimer, Timer};
use accumulator::{Accumulator, BatchId, BatchedRecord, ProducerBatch};
pub use config::{Partitioner, ProducerConfig};
use coordinators::CoordinatorWait;
use identity::IdempotenceState;
use partition::Partitioners;
pub use report::{BatchReport, BatchState, SendAttempt};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
pub use transaction::{GroupOffsets, TransactionCall, TransactionManager, TransactionStatus};

/// A record whose `send` is blocked on metadata or buffer memory.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct BlockedRecord {
    id: RecordId,
    topic: Topic,
    partition: Option<i32>,
    key: Option<Rc<str>>,
    value: Option<Rc<str>>,
    sent_at: Micros,
    headers: Headers,
    filler_bytes: u32,
}

/// A Produce request in flight.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct InFlightProduce {
    to: NodeId,
    batches: Vec<(TopicPartition, BatchId)>,
}

/// A simulated producer, which may be idempotent or transactional.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Producer {
    node: NodeId,
    config: ProducerConfig,
    metadata: ClientMetadata,
    /// When each tracked topic was last used.
    topic_used_at: BTreeMap<Topic, Micros>,
    accumulator: Accumulator,
    /// The number of responses to Produce requests, and the time that they have taken together.
    #[serde(skip)]
    pub responses: Observed<(i64, Micros)>,
    identity: IdempotenceState,
    /// The transaction manager, or `None` if the producer has no `transactional.id`.
    transactions: Option<TransactionManager>,
    partitioners: Partitioners,
    waiting: VecDeque<BlockedRecord>,
    /// A pair (metadata version, N): the first N records in `waiting` have no metadata in that version. These records are skipped until the
    /// metadata changes.
    missing_metadata: (u64, usize),
    waits_for_memory: bool,
    calls: SortedMap<CallId, InFlightProduce>,
    /// The most recently completed batches, oldest first.
    completed_batches: VecDeque<Rc<ProducerBatch>>,
    /// The number of this producer's first record. Lower numbers belong to earlier producers with the same name.
    first_number: u32,
    next_number: u32,
    /// Tracks the timers that are already scheduled.
    alarm: Alarm,
    /// The time until which Kafka's sender thread sleeps, unless something wakes it.
    sender_wakes_at: Micros,
    closing: bool,
    /// The deadline for aborting an open transaction while closing.
    close_deadline: Micros,
    closed: bool,
}

/// The result of trying to append a record to a batch.
enum AppendResult {
    Done,
    Failed(ErrorCode),
    /// `send` throws this exception, for example because the transaction's state does not allow sending.
    Refused(Exception),
    /// The topic or partition is unknown.
    NeedsMetadata,
    NeedsMemory,
}

impl Producer {
    /// Creates a producer whose records are numbered from `first_number`. That number must not have been used by an earlier producer with
    /// the same name.
    pub fn new(node: NodeId, config: ProducerConfig, bootstrap: Vec<NodeId>, first_number: u32) -> Self {
        Producer {
            node,
            metadata: ClientMetadata::new(ClientConfig { allow_auto_create_topics: true, ..config.client.clone() }, bootstrap),
            topic_used_at: BTreeMap::new(),
            responses: Observed::default(),
            accumulator: Accumulator::new(config.batch_size_bytes.max(1), config.buffer_memory),
            identity: IdempotenceState::default(),
            transactions: config.transactional_id.clone().map(TransactionManager::new),
            partitioners: Partitioners::default(),
            waiting: VecDeque::new(),
            missing_metadata: (0, 0),
            waits_for_memory: false,
            calls: SortedMap::new(),
            completed_batches: VecDeque::new(),
            first_number,
            next_number: first_number,
            alarm: Alarm::default(),
            sender_wakes_at: 0,
            closing: false,
            close_deadline: 0,
            closed: false,
            config,
        }
    }

    // ---- getters

    pub fn config(&self) -> &ProducerConfig {
        &self.config
    }

    pub fn metadata(&self) -> &ClientMetadata {
        &self.metadata
    }

    /// The producer id, once an idempotent producer has one.
    pub fn producer_id(&self) -> Option<i64> {
        self.identity.producer().map(|(id, _)| id)
    }

    /// The number of records that have no outcome yet.
    pub fn pending_records(&self) -> usize {
        self.waiting.len() + self.accumulator.record_count()
    }

    /// The send time of the oldest record that is still blocked on metadata or buffer memory.
    pub fn blocked_since(&self) -> Option<Micros> {
        self.waiting.front().map(|first| first.sent_at)
    }

    /// Whether this producer instance sent the record, as opposed to an earlier producer with the same name.
    pub fn has_sent(&self, record: RecordId) -> bool {
        record.producer == self.node.0 && record.number >= self.first_number
    }

    /// The id that the next record will get.
    pub fn next_record_id(&self) -> RecordId {
        RecordId { producer: self.node.0, number: self.next_number }
    }

    // ---- handlers

    pub fn start(&mut self, now: Micros, out: &mut Effects) {
        self.poll(now, out);
    }

    /// Sends a record at time `at`, which can be later than `now` if the application is delayed. The record's outcome is emitted as a fact,
    /// either immediately or later.
    pub fn send(&mut self, now: Micros, at: Micros, record: ProducerRecord, out: &mut Effects) -> RecordId {
        let ProducerRecord { topic, partition, key, value, headers, filler_bytes } = record;
        let id = self.next_record_id();
        self.next_number += 1;
        self.metadata.track_topic(&topic);
        self.topic_used_at.insert(topic.clone(), at);
        self.waiting.push_back(BlockedRecord { id, topic, partition, key, value, sent_at: at, headers, filler_bytes });
        self.poll(now, out);
        id
    }

    pub fn on_reply(&mut self, now: Micros, reply: Reply, out: &mut Effects) {
        let mine = self.calls.remove(&reply.call);
        let identity = self.identity.request.is_some_and(|(call, _)| call == reply.call);
        self.metadata.update_connection(now, &reply);
        if let Some(in_flight) = mine {
            self.on_produce_response(now, in_flight, &reply, out);
        } else if identity {
            self.on_init_producer_id(now, &reply, out);
        } else if self.on_coordinator_reply(&reply, out) {
        } else if self.metadata.on_reply(now, &reply, out) == MetadataEvent::Updated {
            self.forget_idle_topics(now);
            self.cancel_connects_to_old_leaders(out);
        }
        self.wake(now, out);
    }

    /// Drops the metadata of the topics that have not been used for `metadata.max.idle.ms` (`ProducerMetadata.retainTopic`).
    fn forget_idle_topics(&mut self, now: Micros) {
        self.topic_used_at.retain(|topic, used_at| {
            if now - *used_at < self.config.metadata_max_idle {
                return true;
            }
            // Kafka's producer adds a topic again if records are waiting for it (`Sender.sendProducerData`).
            let is_needed = self.accumulator.has_batch_for(topic) || self.waiting.iter().any(|record| record.topic == *topic);
            if is_needed {
                *used_at = now;
            } else {
                self.metadata.forget_topic(topic);
            }
            is_needed
        });
    }

    /// Handles a lost connection. Each in-flight call on it fails with a separate reply.
    pub fn on_connection_lost(&mut self, now: Micros, peer: NodeId, why: CallError, out: &mut Effects) {
        self.metadata.on_connection_lost(now, peer, why);
        self.wake(now, out);
    }

    pub fn on_timer(&mut self, now: Micros, timer: ProducerTimer, out: &mut Effects) {
        let ProducerTimer::Poll = timer;
        self.alarm.on_fired(now);
        self.poll(now, out);
    }

    /// Flushes all batches, waits for their outcomes, and ends the process.
    pub fn close(&mut self, now: Micros, out: &mut Effects) {
        self.closing = true;
        self.close_deadline = now + self.config.delivery_timeout;
        self.wake(now, out);
    }

    // ---- the sender's loop

    fn poll(&mut self, now: Micros, out: &mut Effects) {
        if self.closed {
            return;
        }
        let blocked_until = self.append_waiting(now, out);
        self.begin_calls(out);
        let expires_at = self.expire_batches(now, out);
        let identity_at = self.poll_producer_id(now, out);
        let coordinators = self.poll_coordinators(now, out);
        let sendable_at = match coordinators {
            CoordinatorWait::Idle => self.send_ready(now, out),
            CoordinatorWait::Busy(until) => until,
        };
        if self.waits_for_memory {
            // Buffer memory may have been freed by a batch that was acknowledged or expired.
            self.append_waiting(now, out);
        }
        let version = self.metadata.version();
        let metadata_at = self.metadata.poll(now, out);
        if self.metadata.version() != version {
            // The client has rebootstrapped, which cleared its cached leaders.
            self.cancel_connects_to_old_leaders(out);
        }
        if self.closing && self.waiting.is_empty() && self.accumulator.is_empty() && !self.abort_to_close(now, out) {
            self.closed = true;
            out.exit();
            return;
        }
        let closing_at = (self.closing && self.transactions.is_some()).then_some(self.close_deadline);
        let sender_at = [expires_at, identity_at, sendable_at, metadata_at, closing_at].into_iter().flatten().min();
        self.sleep(now, sender_at, &coordinators, out);
        if let Some(at) = blocked_until.into_iter().chain(sender_at).min().map(|at| at.max(now + 1))
            && self.alarm.set(at)
        {
            out.set_timer(at, Timer::Producer(ProducerTimer::Poll));
        }
    }

    /// Appends blocked records to batches where possible. Returns the time of the next attempt: the send time of the next record, or the
    /// time at which the oldest record reaches `max.block.ms`.
    fn append_waiting(&mut self, now: Micros, out: &mut Effects) -> Option<Micros> {
        self.waits_for_memory = false;
        // The queue is ordered by send time, so the front record expires first.
        let has_expired = self.waiting.front().is_some_and(|first| first.sent_at + self.config.max_block <= now);
        let (version, lacking) = self.missing_metadata;
        let mut at = if has_expired || version != self.metadata.version() { 0 } else { lacking };
        if at > 0 {
            self.metadata.request_update();
        }
        while let Some(waiting) = self.waiting.get(at).filter(|waiting| waiting.sent_at <= now).cloned() {
            let expired = waiting.sent_at + self.config.max_block <= now;
            let error = match self.try_append(now, &waiting, out) {
                AppendResult::Done => {
                    self.waiting.remove(at);
                    continue;
                }
                AppendResult::Failed(error) => self.on_send_failure(error, out).unwrap_or(error.into()),
                AppendResult::Refused(error) => error,
                AppendResult::NeedsMetadata if waiting.partition.is_some_and(|partition| partition < 0) => Exception::IllegalArgument,
                AppendResult::NeedsMetadata | AppendResult::NeedsMemory if expired => {
                    self.on_send_failure(ErrorCode::RequestTimedOut, out).unwrap_or(Exception::TimedOut)
                }
                AppendResult::NeedsMetadata => {
                    self.metadata.track_topic(&waiting.topic);
                    self.metadata.request_update();
                    // A send that waits for metadata wakes the sender (`KafkaProducer.waitOnMetadata`).
                    self.sender_wakes_at = now;
                    at += 1;
                    continue;
                }
                AppendResult::NeedsMemory => {
                    self.waits_for_memory = true;
                    break;
                }
            };
            self.waiting.remove(at);
            let partition = waiting.partition.map(|partition| TopicPartition::new(&waiting.topic, partition));
            out.fact(Fact::RecordFailed { record: waiting.id, partition, error, sent_at: waiting.sent_at });
        }
        self.missing_metadata = (self.metadata.version(), at);
        let next = self.waiting.get(at).map(|waiting| waiting.sent_at).filter(|sent_at| *sent_at > now);
        next.into_iter().chain(self.waiting.front().map(|first| first.sent_at + self.config.max_block)).min()
    }

    fn try_append(&mut self, now: Micros, waiting: &BlockedRecord, out: &mut Effects) -> AppendResult {
        if self.metadata.topic_error(&waiting.topic) == Some(ErrorCode::InvalidTopicException) {
            return AppendResult::Failed(ErrorCode::InvalidTopicException);
        }
        let Some(count) = self.metadata.partition_count(&waiting.topic).filter(|count| *count > 0) else {
            return AppendResult::NeedsMetadata;
        };
        if waiting.partition.is_some_and(|partition| !(0..count).contains(&partition)) {
            return AppendResult::NeedsMetadata;
        }
        let record = Record {
            id: Some(waiting.id),
            key: waiting.key.clone(),
            value: waiting.value.clone(),
            timestamp_ms: waiting.sent_at / MILLISECOND,
            coordinator: None,
            headers: waiting.headers.clone(),
            filler_bytes: waiting.filler_bytes,
        };
        let text = |text: &Option<Rc<str>>| text.as_ref().map_or(0, |text| text.len() as i64);
        let upper_bound = i64::from(BATCH_HEADER_BYTES + RECORD_OVERHEAD_BYTES + record.header_bytes())
            + text(&record.key)
            + text(&record.value)
            + i64::from(record.filler_bytes);
        if upper_bound > i64::from(self.config.max_request_size) || upper_bound > self.config.buffer_memory {
            return AppendResult::Failed(ErrorCode::MessageTooLarge);
        }
        if let Some(error) = self.transactions.as_ref().and_then(TransactionManager::send_error) {
            return AppendResult::Refused(error);
        }
        let (partition, choice) = self.choose_partition(waiting, count, out);
        if self.accumulator.exceeds_memory(&partition, record.size_bytes()) {
            return AppendResult::Refused(Exception::IllegalArgument);
        }
        if self.accumulator.lacks_memory(&partition, record.size_bytes()) {
            return AppendResult::NeedsMemory;
        }
        let is_new_batch = !self.accumulator.fits_open_batch(&partition, record.size_bytes());
        let appended = BatchedRecord { id: waiting.id, record, sent_at: waiting.sent_at };
        let appended_bytes = self.accumulator.append(now, &partition, appended);
        if self.append_wakes_sender(&partition, is_new_batch) {
            self.sender_wakes_at = now;
        }
        self.update_partitioner(&partition, choice, appended_bytes, out);
        out.fact(Fact::RecordSent {
            record: waiting.id,
            partition: partition.clone(),
            key: waiting.key.clone(),
            choice,
            sent_at: waiting.sent_at,
        });
        // Outside a transaction `send` throws, but the record stays in the buffer and is written in the next transaction.
        match self.transactions.as_mut().map(|transactions| transactions.add_partition(&partition)) {
            Some(Err(exception)) => AppendResult::Refused(exception),
            _ => AppendResult::Done,
        }
    }
}

/// The maximum size of a record's fields other than its key and value.
const RECORD_OVERHEAD_BYTES: i32 = 21;
