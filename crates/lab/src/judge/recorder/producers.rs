//! Records writes, their outcomes and their transactions.

use super::Recorder;
use crate::judge::history::{Contents, Failure, LogChange, LogId, Op, TransactionId, TransactionStep, Write};
use crate::kafka::errors::Exception;
use crate::kafka::fact::{AckSource, Fact, ShareChange, TransactionEndReason};
use crate::kafka::protocol::Api;
use crate::kafka::record::{Digests, OffsetRange, RecordDigest, RecordId, TopicPartition};
use crate::ledger::OffsetAndEpoch;
use crate::sim::NodeId;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

/// How many finished attempts are kept for each client and partition. A delayed request can still be appended.
const MAX_FINISHED_ATTEMPTS: usize = 256;

#[derive(Clone, Debug, Default)]
pub(super) struct Producers {
    attempts: BTreeMap<(NodeId, TopicPartition), VecDeque<Attempt>>,
    /// Writes without an id of their own are numbered downwards, apart from the records of simulated producers.
    unnamed_count: u32,
    /// The transactional id of each simulated producer that has one.
    pub(super) transactional_ids: BTreeMap<NodeId, Rc<str>>,
    /// The transaction that each producer is in, and the latest one of each id whose commit was requested.
    open: BTreeMap<(NodeId, Rc<str>), TransactionId>,
    committing: BTreeMap<Rc<str>, (NodeId, TransactionId)>,
    /// The latest transaction that a coordinator has decided to commit, for each producer id.
    pub(super) decided: BTreeMap<i64, (NodeId, TransactionId)>,
    /// The open transactions that have no write yet. A real client reports its transaction only with the first.
    unwritten: BTreeMap<(NodeId, Rc<str>), TransactionId>,
    transaction_count: usize,
}

/// A batch that a real client has sent.
#[derive(Clone, Debug)]
struct Attempt {
    id: RecordId,
    count: i64,
    digests: Digests,
    is_appended: bool,
    is_answered: bool,
}

pub(super) fn key_digest(key: Option<&str>) -> Option<u64> {
    key.map(|key| RecordDigest::new(Some(key.as_bytes()), None).key)
}

impl Recorder {
    pub(super) fn unnamed_write(&mut self, producer: NodeId) -> RecordId {
        self.producers.unnamed_count = self.producers.unnamed_count.wrapping_add(1);
        RecordId { producer: producer.0, number: u32::MAX - self.producers.unnamed_count }
    }

    pub(super) fn new_transaction(&mut self) -> TransactionId {
        self.producers.transaction_count += 1;
        self.producers.transaction_count
    }

    /// The transaction that a producer is in. A write or a call outside of one begins it.
    pub(super) fn open_transaction(&mut self, producer: NodeId, id: &Rc<str>) -> TransactionId {
        let key = (producer, id.clone());
        self.producers.open.get(&key).copied().unwrap_or_else(|| {
            let transaction = self.new_transaction();
            self.producers.open.insert(key.clone(), transaction);
            self.producers.unwritten.insert(key, transaction);
            transaction
        })
    }

    pub(super) fn transaction_of_write(&mut self, producer: NodeId, id: Option<Rc<str>>) -> Option<TransactionId> {
        let transaction = self.open_transaction(producer, id.as_ref()?);
        self.producers.unwritten.remove(&(producer, id?));
        Some(transaction)
    }

    fn add_step(&mut self, id: &Rc<str>, step: TransactionStep) -> TransactionId {
        let transaction = self.open_transaction(self.node(), id);
        self.add(Op::Transaction { transaction, step });
        transaction
    }

    /// The oldest attempt with these contents that `is_open` selects, or else the latest one.
    fn attempt(
        &mut self,
        key: (NodeId, &TopicPartition),
        count: i64,
        digests: &Digests,
        is_open: fn(&Attempt) -> bool,
    ) -> Option<&mut Attempt> {
        let attempts = self.producers.attempts.get_mut(&(key.0, key.1.clone()))?;
        let is_equal = |attempt: &Attempt| attempt.count == count && (digests.is_none() || attempt.digests == *digests);
        let open = attempts.iter().position(|attempt| is_open(attempt) && is_equal(attempt));
        let late = || attempts.iter().rposition(|attempt| !attempt.is_appended && is_equal(attempt));
        let found = open.or_else(late).or_else(|| attempts.iter().rposition(is_equal))?;
        attempts.get_mut(found)
    }

    /// Records a write that only its append shows, such as that of a broker to a dead-letter queue.
    pub(super) fn add_unseen_write(
        &mut self,
        producer: NodeId,
        log: LogId,
        contents: Contents,
        transaction: Option<TransactionId>,
    ) -> RecordId {
        let (id, created_at) = (self.unnamed_write(producer), self.current.0);
        self.add_for(
            producer,
            Op::Write(Write { id, log: Some(log), contents, producer_id: -1, transaction, wants_ack: true, created_at }),
        );
        id
    }

    pub(super) fn on_producer_fact(&mut self, fact: &Fact) {
        let (node, now) = (self.node(), self.current.0);
        match fact {
            Fact::RecordSent { record, partition, key, sent_at, .. } => {
                let transaction = self.transaction_of_write(node, self.producers.transactional_ids.get(&node).cloned());
                let (log, contents) = (Some(self.log(partition)), Contents::Unique { key: key_digest(key.as_deref()) });
                self.add(Op::Write(Write {
                    id: *record,
                    log,
                    contents,
                    producer_id: -1,
                    transaction,
                    wants_ack: true,
                    created_at: *sent_at,
                }));
            }
            Fact::RecordAcknowledged { record, offset, leader_epoch, .. } => {
                self.add(Op::Ack { write: *record, position: offset.map(|offset| OffsetAndEpoch { epoch: *leader_epoch, offset }) })
            }
            Fact::RecordFailed { record, partition, error, sent_at } => {
                // A record that has waited for metadata in vain has no other fact. The index ignores a second write.
                let (log, contents) = (partition.as_ref().map(|partition| self.log(partition)), Contents::Unique { key: None });
                self.add(Op::Write(Write {
                    id: *record,
                    log,
                    contents,
                    producer_id: -1,
                    transaction: None,
                    wants_ack: true,
                    created_at: *sent_at,
                }));
                let failure = match error {
                    Exception::TransactionAborted => Failure::Withdrawn,
                    // `KafkaProducer.doSend` checks the transaction only after it has buffered the record.
                    Exception::IllegalState => Failure::Refused,
                    _ => Failure::Final,
                };
                self.add(Op::Fail { write: *record, failure });
            }
            Fact::BatchSent { partition, records, acks, producer_id, max_timestamp_ms, age, transaction, digests, .. } => {
                let (id, log, wants_ack) = (self.unnamed_write(node), Some(self.log(partition)), *acks != 0);
                let unknown = Contents::Unknown { count: *records as u64, timestamp_ms: *max_timestamp_ms };
                let (contents, transaction) =
                    (digests.clone().map_or(unknown, Contents::Digests), self.transaction_of_write(node, transaction.clone()));
                self.add(Op::Write(Write { id, log, contents, producer_id: *producer_id, transaction, wants_ack, created_at: now - age }));
                let attempts = self.producers.attempts.entry((node, partition.clone())).or_default();
                while attempts.len() > MAX_FINISHED_ATTEMPTS && attempts.front().is_some_and(|attempt| attempt.is_answered) {
                    attempts.pop_front();
                }
                attempts.push_back(Attempt {
                    id,
                    count: (*records).into(),
                    digests: digests.clone(),
                    is_appended: false,
                    is_answered: !wants_ack,
                });
            }
            Fact::Appended { partition, base_offset, last_offset, leader_epoch, records, client, transactional_producer_id, digests } => {
                let (log, count, sender) = (self.led_log(partition), last_offset - base_offset + 1, client.unwrap_or(node));
                let mut writes = records.clone();
                if records.is_empty() {
                    let sent =
                        client.and_then(|_| self.attempt((sender, partition), count, digests, |it| !it.is_appended && !it.is_answered));
                    let id = sent.map(|attempt| (attempt.is_appended = true, attempt.id).1).unwrap_or_else(|| {
                        let unknown = Contents::Unknown { count: count as u64, timestamp_ms: now };
                        let id = self.add_unseen_write(sender, log, digests.clone().map_or(unknown, Contents::Digests), None);
                        let attempt = Attempt { id, count, digests: digests.clone(), is_appended: true, is_answered: client.is_none() };
                        self.producers.attempts.entry((sender, partition.clone())).or_default().push_back(attempt);
                        id
                    });
                    writes = [id].into();
                }
                let offsets = OffsetRange { epoch: *leader_epoch, from: *base_offset, to: last_offset + 1 };
                let producer_id = Some(*transactional_producer_id).filter(|id| *id >= 0);
                self.add(Op::Log { log, change: LogChange::Append { offsets, writes, producer_id, digests: digests.clone() } });
            }
            Fact::BatchAcknowledged { partition, base_offset, leader_epoch, .. } if !self.is_external() => {
                let (log, position) = (self.log(partition), OffsetAndEpoch { epoch: *leader_epoch, offset: *base_offset });
                let write_at = |op: &Op| match op {
                    Op::Log { log: other, change: LogChange::Append { offsets, writes, .. } } if *other == log => {
                        writes.first().copied().filter(|_| (offsets.epoch, offsets.from) == (position.epoch, position.offset))
                    }
                    _ => None,
                };
                if let Some(write) = self.history.events.iter().rev().find_map(|event| write_at(&event.op)) {
                    self.add(Op::Ack { write, position: Some(position) });
                }
            }
            Fact::BatchAcknowledged { partition, base_offset, last_offset, leader_epoch, digests, source, .. } => {
                let is_open = if *source == AckSource::OwnResponse { |it: &Attempt| !it.is_answered } else { |_: &Attempt| false };
                let Some(attempt) = self.attempt((node, partition), last_offset - base_offset + 1, digests, is_open) else { return };
                attempt.is_answered = true;
                let write = attempt.id;
                if let AckSource::LaterBatch { may_be_given_up: true } = source {
                    self.add(Op::Fail { write, failure: Failure::Unclear });
                }
                self.add(Op::Ack { write, position: Some(OffsetAndEpoch { epoch: *leader_epoch, offset: *base_offset }) });
            }
            Fact::BatchAssumedStored { partition, records, is_certain, digests, .. } => {
                let Some(write) = self.attempt((node, partition), (*records).into(), digests, |_| false).map(|attempt| attempt.id) else {
                    return;
                };
                self.add(if *is_certain { Op::Ack { write, position: None } } else { Op::Fail { write, failure: Failure::Unclear } });
            }
            Fact::RequestFailed { request: Api::Produce, partition: Some(partition), error } => {
                let mut attempts = self.producers.attempts.get_mut(&(node, partition.clone())).into_iter().flatten();
                let Some(attempt) = attempts.find(|attempt| !attempt.is_answered) else { return };
                attempt.is_answered = true;
                let (write, failure) =
                    (attempt.id, if error.is_some_and(|error| !error.is_retriable()) { Failure::Final } else { Failure::Attempt });
                self.add(Op::Fail { write, failure });
            }
            Fact::RecordsShared { partition, change: ShareChange::DeadLetterFailed, .. } => {
                let log = self.log(partition);
                let write = self.add_unseen_write(node, log, Contents::Unknown { count: 1, timestamp_ms: now }, None);
                self.add(Op::Fail { write, failure: Failure::Final });
            }
            Fact::Killed | Fact::Stopped | Fact::ProcessKilled | Fact::Disconnected => {
                self.producers.transactional_ids.remove(&node);
                // No response will come, so an equal batch of the next process must not be taken for one of these.
                let own = self.producers.attempts.iter_mut().filter(|((client, _), _)| *client == node);
                own.flat_map(|(_, attempts)| attempts).for_each(|attempt| attempt.is_answered = true);
            }
            _ => self.on_transaction_fact(fact),
        }
    }

    fn on_transaction_fact(&mut self, fact: &Fact) {
        let node = self.node();
        match fact {
            Fact::TransactionBegun { id } | Fact::TransactionsInitialized { id } | Fact::EpochBumpedSilently { id } => {
                let (key, is_begin) = ((node, id.clone()), matches!(fact, Fact::TransactionBegun { .. }));
                if !self.is_external() {
                    self.producers.transactional_ids.insert(node, id.clone());
                }
                let goes_on = is_begin && self.is_external() && self.producers.unwritten.contains_key(&key);
                if let Some(transaction) = (!goes_on).then(|| self.producers.open.remove(&key)).flatten() {
                    self.add(Op::Transaction { transaction, step: TransactionStep::Aborted });
                    if let Fact::EpochBumpedSilently { .. } = fact {
                        self.add(Op::Transaction { transaction, step: TransactionStep::Unclear });
                    }
                }
            }
            Fact::OffsetsRequested { id, max_block } => {
                _ = self.add_step(id, TransactionStep::Call { is_commit: false, limit: *max_block })
            }
            Fact::OffsetsConfirmed { id } => _ = self.add_step(id, TransactionStep::Confirmed { is_commit: false }),
            Fact::CommitRequested { id, max_block } => {
                let transaction = self.add_step(id, TransactionStep::Call { is_commit: true, limit: *max_block });
                self.producers.committing.insert(id.clone(), (node, transaction));
            }
            Fact::CommitConfirmed { id } => {
                self.add_step(id, TransactionStep::Confirmed { is_commit: true });
                self.producers.open.remove(&(node, id.clone()));
                self.producers.unwritten.remove(&(node, id.clone()));
            }
            Fact::TransactionFailed { id, .. } => _ = self.add_step(id, TransactionStep::Failed),
            Fact::TransactionDecided { id, producer_id, commit: true, .. } => {
                self.producers.decided.extend(self.producers.committing.get(id).map(|committing| (*producer_id, *committing)))
            }
            // A decision that a new coordinator has loaded may be that of the previous transaction.
            Fact::TransactionDecided { id, by, .. } if *by != TransactionEndReason::Loaded => {
                let open = self.producers.open.iter().filter(|((_, other), _)| other == id).map(|((producer, _), it)| (*producer, *it));
                for (producer, transaction) in Vec::from_iter(open) {
                    let step = if *by == TransactionEndReason::Asked { TransactionStep::Aborted } else { TransactionStep::Failed };
                    self.add_for(producer, Op::Transaction { transaction, step });
                }
            }
            Fact::RequestFailed { request: Api::AddPartitionsToTxn | Api::TxnOffsetCommit | Api::EndTxn, error: Some(error), .. }
                if self.is_external() && !error.is_retriable() =>
            {
                let open = self.producers.open.iter().find(|((producer, _), _)| *producer == node).map(|(_, transaction)| *transaction);
                let transaction = open.unwrap_or_else(|| self.new_transaction());
                self.add(Op::Transaction { transaction, step: TransactionStep::Failed });
            }
            _ => {}
        }
    }
}
