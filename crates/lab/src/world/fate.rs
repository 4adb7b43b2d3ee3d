//! Tracks the fate of every record: whether it is acknowledged, committed, read, stored twice or lost.
//!
//! This is the single source for whether a record is safe, so that all parts of the page agree. Only offsets are kept, not records.

mod resent;

use super::Cluster;
use super::trace::TraceEntry;
use crate::kafka::errors::Exception;
use crate::kafka::fact::Fact;
use crate::kafka::log::Log;
use crate::kafka::protocol::Api;
use crate::kafka::record::{RecordBatch, RecordId, TopicPartition};
use crate::sim::{NodeId, SortedMap};
use resent::{RetryAnomaly, RetryDetector};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::rc::Rc;

/// How many sends are kept per producer. Sends that have not completed are always kept.
const MAX_RECENT_SENDS: usize = 32;

/// Identifies a record in a partition. The offset alone is not enough, because different leader epochs can write different records at the
/// same offset (KIP-101).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct OffsetAndEpoch {
    pub epoch: i32,
    pub offset: i64,
}

/// The status of a record that a producer has sent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SendStatus {
    /// In flight to the leader. `retried` is set after a failed attempt.
    Sent {
        retried: bool,
    },
    /// Appended by the leader, which has not responded yet.
    Appended(OffsetAndEpoch),
    Acknowledged(Option<OffsetAndEpoch>),
    /// Sent with acks=0, so the producer gets no response.
    NoAckRequested,
    /// The producer gave up, although a leader may have appended the record.
    Failed {
        error: Exception,
    },
}

/// A record sent by a producer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LedgerSend {
    pub record: RecordId,
    pub partition: TopicPartition,
    /// The position at which a leader last appended the record. The producer may not know this position.
    pub appended: Option<OffsetAndEpoch>,
    pub status: SendStatus,
}

impl LedgerSend {
    /// Whether the send has completed from the producer's point of view.
    pub fn is_complete(&self) -> bool {
        matches!(self.status, SendStatus::Acknowledged(_) | SendStatus::NoAckRequested | SendStatus::Failed { .. })
    }
}

/// What happened to a record in a log. Several flags can be set at once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Fate {
    pub(crate) acknowledged: bool,
    /// The producer reported the record as failed, although a leader had appended it.
    pub(crate) failed: bool,
    /// The high watermark has passed the record, so every replica in the ISR had it.
    pub committed: bool,
    pub read: bool,
    /// The record was appended twice, because the producer retried and the leader could not detect the duplicate.
    pub duplicated: bool,
    /// The record's transaction was aborted, so its loss does not matter.
    pub aborted: bool,
    /// The record is missing from the latest leader's log.
    pub lost: bool,
}

/// The most important aspect of a record's [`Fate`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordVerdict {
    /// Committed, and the latest leader has it.
    Safe,
    /// Appended, but not committed yet.
    Pending,
    LostAfterAck,
    /// Read by a consumer but never acknowledged, and now missing from the latest leader's log.
    Vanished,
    /// Never acknowledged, and not in the latest leader's log.
    Lost,
    /// The producer reported the record as failed, but the leader has it.
    Failed,
    /// The record's transaction was aborted.
    Aborted,
}

impl Fate {
    pub fn verdict(self) -> RecordVerdict {
        match self {
            Fate { aborted: true, .. } => RecordVerdict::Aborted,
            Fate { lost: true, acknowledged: true, .. } => RecordVerdict::LostAfterAck,
            Fate { lost: true, read: true, .. } => RecordVerdict::Vanished,
            Fate { lost: true, .. } => RecordVerdict::Lost,
            Fate { failed: true, .. } => RecordVerdict::Failed,
            Fate { committed: true, .. } => RecordVerdict::Safe,
            _ => RecordVerdict::Pending,
        }
    }
}

/// The effect of a leader election on acknowledged records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failover {
    pub leader_epoch: i32,
    /// The controller's leader epoch for the partition at the time this leader took over.
    elected_in: i32,
    /// The number of acknowledged records that the new leader lacks. Records that were lost earlier are not counted.
    pub lost: usize,
    /// The lost record with the lowest offset.
    pub first_lost: Option<OffsetAndEpoch>,
    /// The latest acknowledged record that the new leader's log had.
    pub kept: Option<OffsetAndEpoch>,
    /// Whether the new leader has a record that was acknowledged before being committed (acks=1).
    pub early_ack_survived: bool,
}

impl Failover {
    fn lose(&mut self, records: &RecordSet) {
        self.lost += records.len() as usize;
        let first = records.0.iter().map(OffsetRange::first);
        self.first_lost = self.first_lost.into_iter().chain(first).min_by_key(|position| position.offset);
    }
}

/// A set of records, stored as ranges of offsets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct RecordSet(Vec<OffsetRange>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct OffsetRange {
    epoch: i32,
    from: i64,
    to: i64,
}

impl OffsetRange {
    fn one(OffsetAndEpoch { epoch, offset }: OffsetAndEpoch) -> OffsetRange {
        OffsetRange { epoch, from: offset, to: offset + 1 }
    }

    fn first(&self) -> OffsetAndEpoch {
        OffsetAndEpoch { epoch: self.epoch, offset: self.from }
    }

    fn last(&self) -> OffsetAndEpoch {
        OffsetAndEpoch { epoch: self.epoch, offset: self.to - 1 }
    }
}

impl RecordSet {
    fn add_one(&mut self, OffsetAndEpoch { epoch, offset }: OffsetAndEpoch) {
        self.add(epoch, offset, offset + 1);
    }

    /// The indexes of the ranges that overlap `other`.
    fn overlapping(&self, other: OffsetRange) -> std::ops::Range<usize> {
        let first = self.0.partition_point(|s| (s.epoch, s.to) <= (other.epoch, other.from));
        first..first + self.0[first..].iter().take_while(|s| s.epoch == other.epoch && s.from < other.to).count()
    }

    fn remove(&mut self, gone: OffsetRange) {
        let touched = self.overlapping(gone);
        let left = |s: &OffsetRange| [OffsetRange { to: s.to.min(gone.from), ..*s }, OffsetRange { from: s.from.max(gone.to), ..*s }];
        let left: Vec<OffsetRange> = self.0[touched.clone()].iter().flat_map(left).filter(|rest| rest.from < rest.to).collect();
        self.0.splice(touched, left);
    }

    fn without(mut self, others: &RecordSet) -> RecordSet {
        others.0.iter().for_each(|range| self.remove(*range));
        self
    }

    /// The records that are in both sets.
    fn intersection(&self, others: &RecordSet) -> RecordSet {
        self.clone().without(&self.clone().without(others))
    }

    /// Adds the records that `log` has in `from..to`.
    fn add_from(&mut self, log: &Log, from: i64, to: i64) {
        for entry in log.epochs.entries() {
            let (first, end) = offsets_of(log, entry.epoch);
            let (from, to) = (from.max(first), to.min(end));
            if from < to {
                self.add(entry.epoch, from, to);
            }
        }
    }

    fn add(&mut self, epoch: i32, from: i64, to: i64) {
        // Fast path: most records directly follow the last range.
        if let Some(last) = self.0.last_mut().filter(|last| last.epoch == epoch && (last.from..=last.to).contains(&from)) {
            last.to = last.to.max(to);
            return;
        }
        let mut new = OffsetRange { epoch, from, to };
        let first = self.0.partition_point(|s| (s.epoch, s.to) < (epoch, from));
        let touched = self.0[first..].iter().take_while(|s| s.epoch == epoch && s.from <= to).count();
        for old in self.0.drain(first..first + touched) {
            new.from = new.from.min(old.from);
            new.to = new.to.max(old.to);
        }
        self.0.insert(first, new);
    }

    fn has(&self, OffsetAndEpoch { epoch, offset }: OffsetAndEpoch) -> bool {
        let at = self.0.partition_point(|s| (s.epoch, s.to) <= (epoch, offset));
        self.0.get(at).is_some_and(|s| s.epoch == epoch && s.from <= offset)
    }

    fn len(&self) -> u64 {
        self.0.iter().map(|s| (s.to - s.from) as u64).sum()
    }

    fn iter(&self) -> impl Iterator<Item = OffsetAndEpoch> {
        self.0.iter().flat_map(|s| (s.from..s.to).map(|offset| OffsetAndEpoch { epoch: s.epoch, offset }))
    }

    /// The records that a log lacks.
    fn missing_in(&self, log: &Log) -> RecordSet {
        let mut missing = RecordSet::default();
        for OffsetRange { epoch, from, to } in &self.0 {
            // Records before the log's start were deleted by retention, not lost.
            let from = (*from).max(log.start_offset());
            let (had_from, had_to) = offsets_of(log, *epoch);
            for (a, b) in [(from, (*to).min(had_from)), (from.max(had_to), *to)] {
                if a < b {
                    missing.add(*epoch, a, b);
                }
            }
        }
        missing
    }
}

/// The offsets of a leader epoch in a log; an empty range if it has none.
fn offsets_of(log: &Log, epoch: i32) -> (i64, i64) {
    let entries = log.epochs.entries();
    let end = log.end_offset();
    match entries.iter().position(|entry| entry.epoch == epoch) {
        Some(at) => (entries[at].start_offset, entries.get(at + 1).map_or(end, |next| next.start_offset)),
        None => (i64::MAX, i64::MAX),
    }
}

fn has(log: &Log, position: OffsetAndEpoch) -> bool {
    let (from, to) = offsets_of(log, position.epoch);
    position.offset < log.start_offset() || (from..to).contains(&position.offset)
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct PartitionLedger {
    appended: RecordSet,
    acknowledged: RecordSet,
    failed: RecordSet,
    committed: RecordSet,
    read: RecordSet,
    duplicated: RecordSet,
    /// The second and later copies of duplicated records.
    extra_copies: RecordSet,
    /// Retried records that were appended after later records of the same client.
    late: RecordSet,
    resent: RetryDetector,
    aborted: RecordSet,
    /// Which producer each record is from.
    producers: SortedMap<i32, RecordSet>,
    /// Appended records that the latest leader lacks.
    lost: RecordSet,
    /// The latest record acknowledged before it was committed.
    early: Option<OffsetAndEpoch>,
    failover: Failover,
}

#[allow(clippy::unwrap_or_default)] // `or_default` would build a value on every call, and nearly always drop it
fn records_of<'a>(partitions: &'a mut SortedMap<TopicPartition, PartitionLedger>, partition: &TopicPartition) -> &'a mut PartitionLedger {
    partitions.entry(partition.clone()).or_insert_with(PartitionLedger::default)
}

/// The state of a producer's latest transaction. It is kept until the transaction commits.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct OpenTransaction {
    aborted: bool,
    acknowledged: Vec<(TopicPartition, OffsetRange)>,
}

/// Observes all facts to track the fate of every record.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RecordLedger {
    /// The open transactions, keyed by producer and transactional id.
    transactions: SortedMap<(NodeId, Rc<str>), OpenTransaction>,
    partitions: SortedMap<TopicPartition, PartitionLedger>,
    sends: SortedMap<i32, VecDeque<LedgerSend>>,
}

impl RecordLedger {
    /// Processes a fact. Must be called before the next node of the cluster runs.
    pub(super) fn on_fact(&mut self, cluster: &Cluster, entry: &TraceEntry) {
        let node = entry.node;
        let log = |partition: &TopicPartition| cluster.brokers.get(&node.0)?.log(partition);
        match &entry.fact {
            Fact::RecordSent { record, partition, .. } => {
                let sends = self.sends.entry(record.producer).or_default();
                while sends.len() >= MAX_RECENT_SENDS && sends.front().is_some_and(LedgerSend::is_complete) {
                    sends.pop_front();
                }
                // Insert in send order: a record that waited for its topic's metadata is assigned a partition later than records sent after
                // it.
                let at = sends.partition_point(|sent| sent.record.number < record.number);
                let answer = SendStatus::Sent { retried: false };
                sends.insert(at, LedgerSend { record: *record, partition: partition.clone(), appended: None, status: answer });
            }
            Fact::BatchRetried { partition, .. } => {
                for sent in self.sends.get_mut(&node.0).into_iter().flatten().filter(|sent| sent.partition == *partition) {
                    if !sent.is_complete() {
                        sent.status = SendStatus::Sent { retried: true };
                    }
                }
                if cluster.outside_client(node).is_some() {
                    records_of(&mut self.partitions, partition).resent.on_retry(node);
                }
            }
            Fact::Appended { partition, base_offset, last_offset, leader_epoch, records, client } => {
                let of = records_of(&mut self.partitions, partition);
                of.append(*leader_epoch, *base_offset, last_offset + 1);
                if let Some(producer) = client.map(|client| client.0).or_else(|| Some(records.first()?.producer)) {
                    of.producers.entry(producer).or_default().add(*leader_epoch, *base_offset, last_offset + 1);
                }
                let log = log(partition);
                if let Some((client, log)) = client.zip(log)
                    && let Some(batch) = log.batches(*base_offset, base_offset + 1).next()
                {
                    records_of(&mut self.partitions, partition).check_external_batch(client, batch, log);
                }
                for (offset, record) in (*base_offset..).zip(records.iter()) {
                    let position = OffsetAndEpoch { epoch: *leader_epoch, offset };
                    let Some(sent) = self.sent_mut(*record) else { continue };
                    let before = sent.appended.filter(|before| log.is_some_and(|log| has(log, *before)));
                    let has_failed = matches!(sent.status, SendStatus::Failed { .. });
                    // An old request can be appended late if a cut link delayed it. By then a retry may have completed, or the leader may
                    // have been deposed.
                    let is_late = sent.appended.is_some_and(|known| sent.is_complete() || known.epoch > position.epoch);
                    if !is_late {
                        sent.appended = Some(position);
                    }
                    if !is_late && !sent.is_complete() {
                        sent.status = SendStatus::Appended(position);
                    }
                    if before.is_none() && !has_failed {
                        continue;
                    }
                    let of = records_of(&mut self.partitions, partition);
                    if has_failed {
                        of.failed.add_one(position);
                    }
                    if let Some(before) = before {
                        of.duplicated.add_one(before);
                        of.duplicated.add_one(position);
                        of.extra_copies.add_one(position);
                    }
                }
            }
            Fact::HighWatermarkAdvanced { partition, from, to } => {
                if let Some(log) = log(partition) {
                    records_of(&mut self.partitions, partition).committed.add_from(log, *from, *to);
                }
            }
            Fact::RecordAcknowledged { record, partition, offset, .. } => {
                let log = leader_log(cluster, partition);
                let position = self.sent_mut(*record).and_then(|sent| {
                    let appended = match sent.status {
                        SendStatus::Appended(position) => Some(position),
                        // A duplicate is acknowledged with the offset of the first attempt (`ProducerStateManager`).
                        _ => offset.zip(log).and_then(|(offset, (log, _))| {
                            log.epochs.epoch_for_offset(offset).map(|epoch| OffsetAndEpoch { epoch, offset })
                        }),
                    };
                    let position = offset.and(appended);
                    sent.appended = sent.appended.or(position);
                    sent.status = if offset.is_some() { SendStatus::Acknowledged(position) } else { SendStatus::NoAckRequested };
                    position
                });
                if let Some(position) = position {
                    let records = records_of(&mut self.partitions, partition);
                    records.acknowledge(OffsetRange::one(position), log);
                    let transaction = self.transactions.iter_mut().find(|((producer, _), _)| *producer == node);
                    match transaction.map(|(_, transaction)| transaction) {
                        Some(transaction) if transaction.aborted => records.abort(OffsetRange::one(position)),
                        Some(transaction) => transaction.acknowledged.push((partition.clone(), OffsetRange::one(position))),
                        None => {}
                    }
                }
            }
            Fact::BatchAcknowledged { partition, base_offset, last_offset, leader_epoch, transaction, .. } => {
                let acknowledged = OffsetRange { epoch: *leader_epoch, from: *base_offset, to: last_offset + 1 };
                let of = records_of(&mut self.partitions, partition);
                of.acknowledge(acknowledged, leader_log(cluster, partition));
                of.resent.on_completed(node, true);
                if let Some(id) = transaction {
                    self.transactions.entry((node, id.clone())).or_default().acknowledged.push((partition.clone(), acknowledged));
                }
            }
            Fact::RequestFailed { request, partition: Some(partition), .. } if *request == Api::Produce => {
                records_of(&mut self.partitions, partition).resent.on_completed(node, false);
            }
            // Stop tracking which producer sent the deleted records.
            Fact::RecordsRemoved { partition, to, .. } => {
                for (_, sent) in records_of(&mut self.partitions, partition).producers.iter_mut() {
                    sent.0.retain(|range| range.to > *to);
                }
            }
            Fact::RecordFailed { record, partition, error, .. } => {
                let Some(sent) = self.sent_mut(*record) else { return };
                sent.status = SendStatus::Failed { error: *error };
                if let Some((partition, position)) = partition.as_ref().zip(sent.appended) {
                    records_of(&mut self.partitions, partition).failed.add_one(position);
                }
            }
            Fact::RecordsRead { partition, first_offset, last_offset, .. } => {
                let Some((log, _)) = leader_log(cluster, partition) else { return };
                records_of(&mut self.partitions, partition).read.add_from(log, *first_offset, last_offset + 1);
            }
            Fact::BecameLeader { partition, leader_epoch, .. } => {
                if let Some(log) = log(partition) {
                    let registration = cluster.metadata().and_then(|image| image.partition(partition)).filter(|of| of.leader == node.0);
                    let elected_in = registration.map_or(*leader_epoch, |of| of.leader_epoch);
                    records_of(&mut self.partitions, partition).new_leader(log, *leader_epoch, elected_in);
                }
            }
            Fact::TransactionBegun { id } => {
                self.transactions.retain(|(producer, _), _| *producer != node);
                self.transactions.insert((node, id.clone()), OpenTransaction::default());
            }
            Fact::TransactionDecided { id, commit: true, .. } => self.transactions.retain(|(_, other), _| other != id),
            Fact::TransactionDecided { id, commit: false, .. } => {
                for ((producer, _), transaction) in self.transactions.iter_mut().filter(|((_, other), _)| other == id) {
                    // Set the flag only for a simulated producer. An external client never emits `TransactionBegun`, so its flag would
                    // never be cleared.
                    transaction.aborted = cluster.producer(*producer).is_some();
                    for (partition, acknowledged) in std::mem::take(&mut transaction.acknowledged) {
                        records_of(&mut self.partitions, &partition).abort(acknowledged);
                    }
                }
            }
            Fact::TopicDeleted { topic } => self.partitions.retain(|partition, _| partition.topic != *topic),
            _ => {}
        }
    }

    fn sent_mut(&mut self, record: RecordId) -> Option<&mut LedgerSend> {
        let sends = self.sends.get_mut(&record.producer)?;
        let at = sends.binary_search_by_key(&record.number, |sent| sent.record.number).ok()?;
        sends.get_mut(at)
    }

    /// A producer's recent sends and all of its incomplete sends, oldest first.
    pub fn recent_sends(&self, producer: NodeId) -> impl DoubleEndedIterator<Item = &LedgerSend> {
        self.sends.get(&producer.0).into_iter().flatten()
    }

    pub fn fate(&self, partition: &TopicPartition, position: OffsetAndEpoch) -> Fate {
        let Some(records) = self.partitions.get(partition) else { return Fate::default() };
        Fate {
            acknowledged: records.acknowledged.has(position),
            failed: records.failed.has(position),
            committed: records.committed.has(position),
            read: records.read.has(position),
            duplicated: records.duplicated.has(position),
            aborted: records.aborted.has(position),
            lost: records.lost.has(position),
        }
    }

    /// Whether the high watermark has passed a record: every replica in the ISR had it.
    pub fn is_committed(&self, partition: &TopicPartition, position: OffsetAndEpoch) -> bool {
        self.partitions.get(partition).is_some_and(|records| records.committed.has(position))
    }

    /// How many records of a partition were acknowledged, including lost ones.
    pub fn acknowledged_count(&self, partition: &TopicPartition) -> u64 {
        self.partitions.get(partition).map_or(0, |records| records.acknowledged.len())
    }

    /// Acknowledged records that were lost.
    pub fn lost_after_ack(&self) -> impl Iterator<Item = (&TopicPartition, OffsetAndEpoch)> {
        self.all(|records| &records.lost).filter(|(partition, position)| self.fate(partition, *position).acknowledged)
    }

    /// Records that were read and then lost, acknowledged or not.
    pub(crate) fn lost_after_read(&self) -> impl Iterator<Item = (&TopicPartition, OffsetAndEpoch)> {
        self.all(|records| &records.lost).filter(|(partition, position)| self.fate(partition, *position).read)
    }

    /// Records that a consumer read, but that were then lost without ever being acknowledged.
    pub(crate) fn read_and_lost_without_ack(&self) -> impl Iterator<Item = (&TopicPartition, OffsetAndEpoch)> {
        self.lost_after_read().filter(|(partition, position)| self.fate(partition, *position).verdict() == RecordVerdict::Vanished)
    }

    /// The positions of all copies of the records that were appended twice.
    pub(crate) fn duplicated_records(&self) -> impl Iterator<Item = (&TopicPartition, OffsetAndEpoch)> {
        self.all(|records| &records.duplicated)
    }

    /// The extra copies of records that are in the log because a producer retried.
    pub fn extra_copies(&self) -> impl Iterator<Item = (&TopicPartition, OffsetAndEpoch)> {
        self.all(|records| &records.extra_copies).filter(|(partition, position)| !self.fate(partition, *position).lost)
    }

    /// The records that were stored out of order because an external client retried them.
    pub(crate) fn reordered_records(&self) -> impl Iterator<Item = (&TopicPartition, OffsetAndEpoch)> {
        self.all(|records| &records.late).filter(|(partition, position)| !self.fate(partition, *position).lost)
    }

    /// The latest record of a producer in a partition.
    pub fn latest_record_of(&self, partition: &TopicPartition, producer: NodeId) -> Option<OffsetAndEpoch> {
        self.partitions.get(partition)?.producers.get(&producer.0)?.0.last().map(OffsetRange::last)
    }

    /// The producer that sent a record.
    pub(crate) fn producer_of(&self, partition: &TopicPartition, position: OffsetAndEpoch) -> Option<NodeId> {
        let records = self.partitions.get(partition)?;
        records.producers.iter().find(|(_, sent)| sent.has(position)).map(|(producer, _)| NodeId(*producer))
    }

    fn all(&self, of: fn(&PartitionLedger) -> &RecordSet) -> impl Iterator<Item = (&TopicPartition, OffsetAndEpoch)> {
        self.partitions.iter().flat_map(move |(partition, records)| of(records).iter().map(move |position| (partition, position)))
    }

    /// How many acknowledged records of a partition were lost.
    pub fn lost_count(&self, partition: &TopicPartition) -> usize {
        self.partitions.get(partition).map_or(0, PartitionLedger::lost_after_acknowledgement)
    }

    /// The acknowledged records of a partition that are in none of these logs.
    pub fn missing_in<'a>(&self, partition: &TopicPartition, logs: impl Iterator<Item = &'a Log>) -> Vec<OffsetAndEpoch> {
        let Some(records) = self.partitions.get(partition) else { return Vec::new() };
        logs.fold(records.acknowledged.clone().without(&records.aborted), |missing, log| missing.missing_in(log)).iter().collect()
    }

    /// The effect of the election that started this leader epoch. Only the latest election is kept, so any other epoch gives `None`.
    pub fn failover(&self, partition: &TopicPartition, leader_epoch: i32) -> Option<Failover> {
        let failover = self.partitions.get(partition).map(|records| records.failover)?;
        (failover.leader_epoch == leader_epoch).then_some(failover)
    }
}

impl PartitionLedger {
    /// Checks a batch from an external client against earlier batches, for duplicates and reordering.
    fn check_external_batch(&mut self, client: NodeId, batch: &RecordBatch, log: &Log) {
        let new = OffsetRange { epoch: batch.leader_epoch, from: batch.base_offset, to: batch.next_offset() };
        match self.resent.append(client, batch, log) {
            Some(RetryAnomaly::Duplicate(before)) => {
                let count: i64 = before.iter().map(|old| old.to - old.from).sum();
                let again = OffsetRange { to: new.to.min(new.from + count), ..new };
                for range in before.into_iter().chain([again]) {
                    self.duplicated.add(range.epoch, range.from, range.to);
                }
                self.extra_copies.add(again.epoch, again.from, again.to);
            }
            Some(RetryAnomaly::Reordered) => self.late.add(new.epoch, new.from, new.to),
            None => {}
        }
    }

    fn abort(&mut self, records: OffsetRange) {
        self.aborted.add(records.epoch, records.from, records.to);
        self.lost.remove(records);
    }

    fn append(&mut self, epoch: i32, from: i64, to: i64) {
        self.appended.add(epoch, from, to);
        // An isolated leader keeps appending until it learns that another leader was elected.
        if epoch < self.failover.leader_epoch {
            self.lost.add(epoch, from, to);
        }
    }

    /// Marks a range of records as acknowledged. `leading` holds the current leader's log and high watermark, if there is a leader.
    fn acknowledge(&mut self, acknowledged: OffsetRange, leading: Option<(&Log, i64)>) {
        let OffsetRange { epoch, from, to } = acknowledged;
        self.acknowledged.add(epoch, from, to);
        let is_there = leading.is_none_or(|(log, _)| has(log, acknowledged.first()) && has(log, acknowledged.last()));
        if is_there && self.lost.overlapping(acknowledged).is_empty() {
            if leading.is_none_or(|(_, high_watermark)| to > high_watermark) {
                self.early = Some(acknowledged.last());
            }
            return;
        }
        // The response of a deposed leader can arrive after the next election.
        let all = RecordSet(vec![acknowledged]);
        let mut lost = all.intersection(&self.lost);
        for range in leading.map(|(log, _)| all.missing_in(log)).unwrap_or_default().0 {
            lost.add(epoch, range.from, range.to);
            self.lost.add(epoch, range.from, range.to);
        }
        self.failover.lose(&lost);
    }

    fn new_leader(&mut self, log: &Log, leader_epoch: i32, elected_in: i32) {
        // A broker that was paused can become leader for an epoch that has already ended.
        if leader_epoch < self.failover.leader_epoch {
            return;
        }
        let before = std::mem::replace(&mut self.lost, self.appended.missing_in(log).without(&self.aborted));
        let lucky = self.early.take().is_some_and(|position| has(log, position));
        let kept = self.acknowledged.clone().without(&self.lost).0.last().map(OffsetRange::last);
        // In ZooKeeper mode, the end of a reassignment bumps the leader epoch twice. Count the two bumps as one election.
        let same = Some(self.failover).filter(|failover| failover.elected_in == elected_in).unwrap_or_default();
        self.failover = Failover { leader_epoch, elected_in, early_ack_survived: lucky || same.early_ack_survived, kept, ..same };
        self.failover.lose(&self.lost.intersection(&self.acknowledged).without(&before));
    }

    fn lost_after_acknowledgement(&self) -> usize {
        self.lost.intersection(&self.acknowledged).len() as usize
    }
}

/// The log and high watermark of a partition's leader. Returns `None` until that broker has learned that it is the leader.
fn leader_log<'a>(cluster: &'a Cluster, partition: &TopicPartition) -> Option<(&'a Log, i64)> {
    let registration = cluster.metadata()?.partition(partition)?;
    let replica = cluster.brokers.get(&registration.leader)?.replicas.get(partition)?;
    replica.leader_state().is_some().then_some((&replica.log, replica.high_watermark))
}
