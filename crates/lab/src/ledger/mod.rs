//! Tracks the fate of every record: whether it is acknowledged, committed, read, stored twice or lost.
//!
//! This is the single source for whether a record is safe, so that all parts of the page agree. Only offsets are kept, not records.

mod metadata_loss;
pub(crate) mod overwrite;
pub(crate) mod record_set;
pub(crate) mod topic_ids;

use crate::cluster::Cluster;
use crate::cluster::trace::TraceEntry;
use crate::kafka::errors::Exception;
use crate::kafka::fact::{Fact, TransactionEndReason};
use crate::kafka::log::Log;
use crate::kafka::record::{OffsetRange, RecordId, TopicPartition};
use crate::ledger::overwrite::Overwrite;
pub use crate::ledger::record_set::OffsetAndEpoch;
use crate::ledger::record_set::{RecordSet, log_has};
use crate::ledger::topic_ids::TopicIds;
use crate::sim::{Micros, NodeId, SortedMap};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::rc::Rc;

/// How many sends are kept per producer. Sends that have not completed are always kept.
const MAX_RECENT_SENDS: usize = 32;

/// The status of a record that a producer has sent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SendStatus {
    /// In flight to the leader. `retried` is set after a failed attempt.
    Sent {
        retried: bool,
    },
    /// Appended by the leader, which has not responded yet.
    Appended(OffsetAndEpoch),
    Acknowledged(OffsetAndEpoch),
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
    pub(crate) key: Option<Rc<str>>,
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
    /// The record was appended twice, because a simulated producer retried and the leader could not detect the duplicate.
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
        self.first_lost = self.first_lost.into_iter().chain(records.lowest()).min_by_key(|position| position.offset);
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct PartitionLedger {
    /// The appended records that neither retention nor compaction has removed.
    appended: RecordSet,
    /// Like `appended`, with the transaction markers.
    written: RecordSet,
    /// The highest offset up to which a leader has deleted records on purpose.
    deleted_to: i64,
    acknowledged: RecordSet,
    failed: RecordSet,
    committed: RecordSet,
    read: RecordSet,
    duplicated: RecordSet,
    /// The pairs of copies in `duplicated`.
    twins: Vec<[OffsetAndEpoch; 2]>,
    aborted: RecordSet,
    /// Which producer each record is from.
    producers: SortedMap<i32, RecordSet>,
    /// The part of `written` that the latest leader lacks.
    gone: RecordSet,
    /// The records in `gone` that were not aborted.
    lost: RecordSet,
    /// The latest record acknowledged before it was committed.
    early: Option<OffsetAndEpoch>,
    /// The broker that took over in `failover`.
    leader: Option<NodeId>,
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

/// What a partition has lost for good.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Losses {
    /// All records and transaction markers that are gone.
    pub(crate) gone: RecordSet,
    /// The lost records that had been acknowledged, and those that had been read. Records of transactions that have not committed do not
    /// count, and neither do records of which another copy is left.
    pub(crate) acknowledged: RecordSet,
    pub(crate) read: RecordSet,
}

/// Observes all facts to track the fate of every record.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RecordLedger {
    /// The open transactions, keyed by producer and transactional id.
    transactions: SortedMap<(NodeId, Rc<str>), OpenTransaction>,
    partitions: SortedMap<TopicPartition, PartitionLedger>,
    sends: SortedMap<i32, VecDeque<LedgerSend>>,
    /// The deleted partitions that had lost something, with the time of the deletion.
    deleted: Vec<(Micros, TopicPartition, Losses)>,
    topic_ids: TopicIds,
}

impl RecordLedger {
    /// Processes a fact. Must be called before the next node of the cluster runs.
    pub(crate) fn on_fact(&mut self, cluster: &Cluster, entry: &TraceEntry) {
        let node = entry.node;
        let log = |partition: &TopicPartition| cluster.brokers.get(&node.0)?.log(partition);
        if let Some((partition, overwrite)) = Overwrite::of(entry.at, &entry.fact) {
            self.on_overwrite(partition, overwrite);
        }
        self.topic_ids.on_fact(&entry.fact);
        if self.topic_ids.is_about_deleted_log(&entry.fact) {
            return;
        }
        match &entry.fact {
            Fact::RecordSent { record, partition, key, .. } => {
                let sends = self.sends.entry(record.producer).or_default();
                while sends.len() >= MAX_RECENT_SENDS && sends.front().is_some_and(LedgerSend::is_complete) {
                    sends.pop_front();
                }
                // Insert in send order: a record that waited for its topic's metadata is assigned a partition later than records sent after
                // it.
                let at = sends.partition_point(|sent| sent.record.number < record.number);
                let answer = SendStatus::Sent { retried: false };
                sends.insert(
                    at,
                    LedgerSend { record: *record, partition: partition.clone(), key: key.clone(), appended: None, status: answer },
                );
            }
            Fact::BatchRetried { partition, .. } => {
                for sent in self.sends.get_mut(&node.0).into_iter().flatten().filter(|sent| sent.partition == *partition) {
                    if !sent.is_complete() {
                        sent.status = SendStatus::Sent { retried: true };
                    }
                }
            }
            Fact::MarkerAppended { partition, offset, leader_epoch, .. } => {
                records_of(&mut self.partitions, partition).write(OffsetAndEpoch { epoch: *leader_epoch, offset: *offset }.into());
            }
            Fact::Appended { partition, base_offset, last_offset, leader_epoch, records, client, .. } => {
                let of = records_of(&mut self.partitions, partition);
                let appended = OffsetRange { epoch: *leader_epoch, from: *base_offset, to: last_offset + 1 };
                of.append(appended);
                if let Some(producer) = client.map(|client| client.0).or_else(|| Some(records.first()?.producer)) {
                    of.producers.entry(producer).or_default().add(appended);
                }
                let log = log(partition);
                for (offset, record) in (*base_offset..).zip(records.iter()) {
                    let position = OffsetAndEpoch { epoch: *leader_epoch, offset };
                    let Some(sent) = self.sent_mut(*record) else { continue };
                    let before = sent.appended.filter(|before| log.is_some_and(|log| log_has(log, *before)));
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
                        of.failed.add(position);
                    }
                    if let Some(before) = before {
                        of.duplicated.add(before);
                        of.duplicated.add(position);
                        of.twins.push([before, position]);
                    }
                }
            }
            Fact::HighWatermarkAdvanced { partition, from, to } => {
                if let Some(log) = log(partition) {
                    records_of(&mut self.partitions, partition).committed.add_from(log, *from, *to);
                }
            }
            Fact::RecordAcknowledged { record, partition, offset, leader_epoch, .. } => {
                let log = leader_log(cluster, partition);
                let position = offset.map(|offset| OffsetAndEpoch { epoch: *leader_epoch, offset });
                if let Some(sent) = self.sent_mut(*record) {
                    sent.appended = position.or(sent.appended);
                    sent.status = position.map_or(SendStatus::NoAckRequested, SendStatus::Acknowledged);
                }
                if let Some(position) = position.filter(|position| !self.is_in_deleted_topic(partition, *position)) {
                    let records = records_of(&mut self.partitions, partition);
                    records.acknowledge(position.into(), log);
                    // An earlier producer with the same name may have had another transactional id.
                    let id = cluster.producer(node).and_then(|producer| producer.client.config().transactional_id.as_ref());
                    let transaction = self.transactions.iter_mut().find(|((producer, other), _)| *producer == node && Some(other) == id);
                    match transaction.map(|(_, transaction)| transaction) {
                        Some(transaction) if transaction.aborted => records.abort(position.into()),
                        Some(transaction) => transaction.acknowledged.push((partition.clone(), position.into())),
                        None => {}
                    }
                }
            }
            Fact::BatchAcknowledged { partition, last_offset, leader_epoch, .. }
                if self.is_in_deleted_topic(partition, OffsetAndEpoch { epoch: *leader_epoch, offset: *last_offset }) => {}
            Fact::BatchAcknowledged { partition, base_offset, last_offset, leader_epoch, transaction, .. } => {
                let acknowledged = OffsetRange { epoch: *leader_epoch, from: *base_offset, to: last_offset + 1 };
                records_of(&mut self.partitions, partition).acknowledge(acknowledged, leader_log(cluster, partition));
                if let Some(id) = transaction {
                    self.transactions.entry((node, id.clone())).or_default().acknowledged.push((partition.clone(), acknowledged));
                }
            }
            // A deposed leader cleans only its own log.
            Fact::RecordsRemoved { partition, .. } | Fact::LogCompacted { partition, .. }
                if self.partitions.get(partition).is_none_or(|of| of.leader != Some(node)) => {}
            Fact::RecordsRemoved { partition, to, .. } => records_of(&mut self.partitions, partition).remove_before(*to),
            Fact::LogCompacted { partition, removed } => {
                records_of(&mut self.partitions, partition).forget(&removed.iter().copied().collect());
            }
            Fact::RecordFailed { record, partition, error, .. } => {
                let Some(sent) = self.sent_mut(*record) else { return };
                sent.status = SendStatus::Failed { error: *error };
                if let Some((partition, position)) = partition.as_ref().zip(sent.appended) {
                    records_of(&mut self.partitions, partition).failed.add(position);
                }
            }
            Fact::RecordsRead { partition, ranges, .. } if !self.topic_ids.is_read_of_former_topic(&entry.fact) => {
                let of = records_of(&mut self.partitions, partition);
                ranges.iter().for_each(|range| of.read.add(*range));
            }
            Fact::BecameLeader { partition, leader_epoch, .. } => {
                if let Some(log) = log(partition) {
                    let registration = cluster.metadata().and_then(|image| image.partition(partition)).filter(|of| of.leader == node.0);
                    let elected_in = registration.map_or(*leader_epoch, |of| of.leader_epoch);
                    records_of(&mut self.partitions, partition).new_leader(node, log, *leader_epoch, elected_in);
                }
            }
            // An external client can stand for several producers.
            Fact::TransactionBegun { id } if cluster.producer(node).is_some() => {
                self.abort_undecided(|producer, _| producer == node);
                self.transactions.retain(|(producer, _), _| *producer != node);
                self.transactions.insert((node, id.clone()), OpenTransaction::default());
            }
            Fact::ProducerIdAssigned { .. } => {
                let id = cluster.producer(node).and_then(|producer| producer.client.config().transactional_id.clone());
                self.abort_undecided(|producer, other| producer != node && Some(other) == id.as_ref());
            }
            // If the decision was reported before, the open transaction is the producer's next one, which cannot have an ack yet.
            Fact::TransactionDecided { id, by: TransactionEndReason::Loaded, .. }
                if self.transactions.iter().all(|((_, other), of)| other != id || of.acknowledged.is_empty()) => {}
            Fact::TransactionDecided { id, commit: true, .. } => self.transactions.retain(|(_, other), _| other != id),
            Fact::TransactionDecided { id, commit: false, .. } => {
                for ((producer, _), transaction) in self.transactions.iter_mut().filter(|((_, other), _)| other == id) {
                    // Set the flag only for a simulated producer. That of an external client would never be cleared.
                    transaction.aborted = cluster.producer(*producer).is_some();
                    for (partition, acknowledged) in std::mem::take(&mut transaction.acknowledged) {
                        records_of(&mut self.partitions, &partition).abort(acknowledged);
                    }
                }
            }
            Fact::MetadataLost { topics } => self.on_metadata_lost(cluster, topics),
            Fact::TopicCreated { topic, .. } => self.on_topic_created(topic),
            Fact::TopicDeleted { topic } => {
                // The brokers still have their logs, because they learn of the deletion later.
                let deleted = self.partitions.keys().filter(|partition| partition.topic == *topic);
                let losses: Vec<_> = deleted.map(|partition| (entry.at, partition.clone(), self.losses(cluster, partition))).collect();
                self.deleted.extend(losses.into_iter().filter(|(.., losses)| !losses.gone.is_empty()));
                self.partitions.retain(|partition, _| partition.topic != *topic);
                // An abort must not apply to the records that a new topic has at the same offsets.
                self.transactions.iter_mut().for_each(|(_, of)| of.acknowledged.retain(|(partition, _)| partition.topic != *topic));
            }
            _ => {}
        }
    }

    /// Whether an acknowledged position was written before the partition's topic was created again. An ack can outlive its topic.
    fn is_in_deleted_topic(&self, partition: &TopicPartition, position: OffsetAndEpoch) -> bool {
        let is_known = |of: &PartitionLedger| of.written.has(position) || position.offset < of.deleted_to;
        self.topic_ids.has_deleted(&partition.topic) && !self.partitions.get(partition).is_some_and(is_known)
    }

    fn on_overwrite(&mut self, partition: &TopicPartition, overwrite: Overwrite) {
        let Some(of) = self.partitions.get_mut(partition).filter(|of| of.gone.overlaps(overwrite.offsets)) else { return };
        let PartitionLedger { appended, written, acknowledged, failed, committed, read, duplicated, aborted, gone, lost, .. } = of;
        let sets = [appended, written, acknowledged, failed, committed, read, duplicated, aborted, gone, lost];
        sets.into_iter().chain(of.producers.iter_mut().map(|(_, sent)| sent)).for_each(|records| overwrite.rename_all(records));
        of.twins.iter_mut().flatten().for_each(|copy| overwrite.rename(copy));
        for sent in self.sends.iter_mut().flat_map(|(_, sends)| sends).filter(|sent| sent.partition == *partition) {
            sent.appended.iter_mut().for_each(|position| overwrite.rename(position));
            if let SendStatus::Appended(position) | SendStatus::Acknowledged(position) = &mut sent.status {
                overwrite.rename(position);
            }
        }
        let open = self.transactions.iter_mut().flat_map(|(_, transaction)| &mut transaction.acknowledged);
        open.filter(|(of, _)| of == partition).for_each(|(_, batch)| overwrite.rename_batch(batch));
    }

    /// Ends the selected transactions, which their coordinator has forgotten without a decision. They can never commit.
    fn abort_undecided(&mut self, is_over: impl Fn(NodeId, &Rc<str>) -> bool) {
        let over = self.transactions.iter().filter(|((producer, id), _)| is_over(*producer, id)).flat_map(|(_, of)| &of.acknowledged);
        over.for_each(|(partition, records)| records_of(&mut self.partitions, partition).abort(*records));
        self.transactions.retain(|(producer, id), of| !is_over(*producer, id) || of.aborted);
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

    /// Whether a record is gone although no election has shown that yet: its partition has no leader, and no replica has it.
    pub(crate) fn is_on_no_replica(&self, cluster: &Cluster, partition: &TopicPartition, position: OffsetAndEpoch) -> bool {
        let is_kept = |of: &PartitionLedger| !of.gone.has(position) && !of.aborted.has(position);
        self.partitions.get(partition).is_some_and(is_kept) && self.losses(cluster, partition).gone.has(position)
    }

    /// Whether the high watermark has passed a record: every replica in the ISR had it.
    pub fn is_committed(&self, partition: &TopicPartition, position: OffsetAndEpoch) -> bool {
        self.partitions.get(partition).is_some_and(|records| records.committed.has(position))
    }

    /// The records below an offset that a consumer has read.
    pub(crate) fn read_before(&self, partition: &TopicPartition, offset: i64) -> Vec<OffsetRange> {
        self.partitions.get(partition).map(|records| records.read.within(0..offset).ranges().collect()).unwrap_or_default()
    }

    /// How many records of a partition were acknowledged, including lost ones.
    pub fn acknowledged_count(&self, partition: &TopicPartition) -> u64 {
        self.partitions.get(partition).map_or(0, |records| records.acknowledged.len())
    }

    /// What a partition has lost. A record is lost if the latest leader lacks it, or if no replica has it while there is no leader.
    pub(crate) fn losses(&self, cluster: &Cluster, partition: &TopicPartition) -> Losses {
        let Some(of) = self.partitions.get(partition).filter(|of| !of.written.is_empty()) else { return Losses::default() };
        let mut gone = of.gone.clone();
        let is_led =
            cluster.leader(partition).is_some_and(|leader| cluster.is_up(NodeId(leader))) && leader_log(cluster, partition).is_some();
        if !is_led {
            let logs = cluster.brokers.values().filter_map(|broker| broker.log(partition));
            gone.add_all(&logs.fold(of.written.clone(), |missing, log| of.missing_in(&missing, log)));
        }
        let mut lost = gone.clone();
        if !lost.is_empty() {
            lost = lost.without(&self.uncommitted(partition));
            // A copy that a former leader has removed is not in `gone`, even if the present leader has never had it.
            let survives =
                |copy: &OffsetAndEpoch| !gone.has(*copy) && (of.written.has(*copy) || has_reached_leader(cluster, partition, *copy));
            let surviving = of.twins.iter().filter(|copies| copies.iter().any(survives));
            surviving.flatten().for_each(|copy| lost.remove((*copy).into()));
        }
        Losses { acknowledged: lost.intersection(&of.acknowledged), read: lost.intersection(&of.read), gone }
    }

    /// The acknowledged records of transactions that their coordinator has not committed. Nothing has been promised for these.
    pub(crate) fn uncommitted(&self, partition: &TopicPartition) -> RecordSet {
        let mut records = self.partitions.get(partition).map(|of| of.aborted.clone()).unwrap_or_default();
        let open = self.transactions.values().flat_map(|transaction| &transaction.acknowledged);
        open.filter(|(of, _)| of == partition).for_each(|(_, range)| records.add(*range));
        records
    }

    /// Whether a record was acknowledged, and its transaction, if it has one, was committed.
    pub fn is_promised(&self, partition: &TopicPartition, position: OffsetAndEpoch) -> bool {
        self.fate(partition, position).acknowledged && !self.uncommitted(partition).has(position)
    }

    /// The losses of every existing partition that has any.
    pub(crate) fn all_losses<'a>(&'a self, cluster: &'a Cluster) -> impl Iterator<Item = (&'a TopicPartition, Losses)> {
        self.partitions.keys().map(|partition| (partition, self.losses(cluster, partition))).filter(|(_, losses)| !losses.gone.is_empty())
    }

    /// What a partition had lost when its topic was deleted at the time `at`.
    pub(crate) fn losses_at_deletion(&self, partition: &TopicPartition, at: Micros) -> Losses {
        let deleted = self.deleted.iter().find(|(deleted_at, of, _)| (*deleted_at, of) == (at, partition));
        deleted.map(|(.., losses)| losses.clone()).unwrap_or_default()
    }

    /// The time at which a topic was deleted that had lost this acknowledged record.
    pub fn deletion_after_loss(&self, partition: &TopicPartition, position: OffsetAndEpoch) -> Option<Micros> {
        self.deleted.iter().find(|(_, of, losses)| of == partition && losses.acknowledged.has(position)).map(|(at, ..)| *at)
    }

    /// Acknowledged records that a leader lacks. `World::lost_records` adds those that no replica of a leaderless partition has.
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

    /// The latest record of a producer in a partition.
    pub fn latest_record_of(&self, partition: &TopicPartition, producer: NodeId) -> Option<OffsetAndEpoch> {
        self.partitions.get(partition)?.producers.get(&producer.0)?.last()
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
        logs.fold(records.acknowledged.without(&records.aborted), |missing, log| missing.missing_in(log)).iter().collect()
    }

    /// The effect of the election that started this leader epoch. Only the latest election is kept, so any other epoch gives `None`.
    pub fn failover(&self, partition: &TopicPartition, leader_epoch: i32) -> Option<Failover> {
        let failover = self.partitions.get(partition).map(|records| records.failover)?;
        (failover.leader_epoch == leader_epoch).then_some(failover)
    }
}

impl PartitionLedger {
    fn abort(&mut self, records: OffsetRange) {
        self.aborted.add(records);
        self.lost.remove(records);
    }

    fn append(&mut self, records: OffsetRange) {
        self.appended.add(records);
        if !self.write(records) {
            self.lost.add(records);
        }
    }

    /// Notes records or a marker that a leader has appended. Returns false if they are gone at once, because an isolated leader keeps
    /// appending until it learns that another leader was elected.
    fn write(&mut self, offsets: OffsetRange) -> bool {
        self.written.add(offsets);
        let is_current = offsets.epoch >= self.failover.leader_epoch;
        if !is_current {
            self.gone.add(offsets);
        }
        is_current
    }

    fn remove_before(&mut self, offset: i64) {
        self.forget(&self.written.within(0..offset));
        self.deleted_to = self.deleted_to.max(offset);
    }

    /// Forgets the records that were removed on purpose, so that they cannot count as lost later. Earlier losses stay.
    fn forget(&mut self, removed: &RecordSet) {
        let removed = removed.without(&self.gone);
        for set in [&mut self.written, &mut self.appended].into_iter().chain(self.producers.iter_mut().map(|(_, sent)| sent)) {
            *set = set.without(&removed);
        }
    }

    /// The part of `written` records that a log lacks. After an unclean election, new records can take offsets that another replica has
    /// deleted. That replica never had them.
    fn missing_in(&self, written: &RecordSet, log: &Log) -> RecordSet {
        let mut missing = written.within(0..self.deleted_to.min(log.start_offset()));
        log.appended_ranges().iter().for_each(|range| missing.remove(*range));
        missing.add_all(&written.missing_in(log));
        missing
    }

    /// Marks a range of records as acknowledged. `leading` holds the current leader's log and high watermark, if there is a leader.
    fn acknowledge(&mut self, acknowledged: OffsetRange, leading: Option<(&Log, i64)>) {
        let OffsetRange { epoch, from, to } = acknowledged;
        let (first, last) = (OffsetAndEpoch { epoch, offset: from }, OffsetAndEpoch { epoch, offset: to - 1 });
        self.acknowledged.add(acknowledged);
        let is_there = leading.is_none_or(|(log, _)| log_has(log, first) && log_has(log, last));
        if is_there && !self.lost.overlaps(acknowledged) {
            if leading.is_none_or(|(_, high_watermark)| to > high_watermark) {
                self.early = Some(last);
            }
            return;
        }
        // The response of a deposed leader can arrive after the next election.
        let all = RecordSet::from_iter([acknowledged]);
        let missing = leading.map(|(log, _)| all.missing_in(log)).unwrap_or_default();
        self.gone.add_all(&missing);
        self.lost.add_all(&missing);
        self.failover.lose(&all.intersection(&self.lost));
    }

    fn new_leader(&mut self, leader: NodeId, log: &Log, leader_epoch: i32, elected_in: i32) {
        // A broker that was paused can become leader for an epoch that has already ended.
        if leader_epoch < self.failover.leader_epoch {
            return;
        }
        self.leader = Some(leader);
        // An unclean election can bring records back, but not those at offsets that the new leader has removed.
        self.gone = self.gone.at_removed_offsets(log);
        self.gone.add_all(&self.missing_in(&self.written, log));
        let before = std::mem::replace(&mut self.lost, self.gone.intersection(&self.appended).without(&self.aborted));
        let lucky = self.early.take().is_some_and(|position| log_has(log, position));
        let kept = self.acknowledged.without(&self.lost).last();
        // In ZooKeeper mode, the end of a reassignment bumps the leader epoch twice. Count the two bumps as one election.
        let same = Some(self.failover).filter(|failover| failover.elected_in == elected_in).unwrap_or_default();
        self.failover = Failover { leader_epoch, elected_in, early_ack_survived: lucky || same.early_ack_survived, kept, ..same };
        self.failover.lose(&self.lost.intersection(&self.acknowledged).without(&before));
    }

    fn lost_after_acknowledgement(&self) -> usize {
        self.lost.intersection(&self.acknowledged).len() as usize
    }
}

/// Whether a partition's leader holds a record, or has compacted or deleted it.
/// Without a leader, any replica counts, because it may be elected.
pub(crate) fn has_reached_leader(cluster: &Cluster, partition: &TopicPartition, record: OffsetAndEpoch) -> bool {
    let has_had = |log| RecordSet::from_iter([OffsetRange::from(record)]).missing_in(log).is_empty();
    match leader_log(cluster, partition) {
        Some((log, _)) => has_had(log),
        None => cluster.brokers.values().filter_map(|broker| broker.log(partition)).any(has_had),
    }
}

/// The log and high watermark of a partition's leader. Returns `None` until that broker has learned that it is the leader.
fn leader_log<'a>(cluster: &'a Cluster, partition: &TopicPartition) -> Option<(&'a Log, i64)> {
    let registration = cluster.metadata()?.partition(partition)?;
    let replica = cluster.brokers.get(&registration.leader)?.replicas.get(partition)?;
    replica.leader_state().is_some().then_some((&replica.log, replica.high_watermark))
}
