//! Measures the impact of a run on its clients: how long each client waited for acks or records, and which records were rejected, failed,
//! lost, stored twice or read twice.
//!
//! [`ClientAccounting`] observes a world without changing it. It can start at any instant and receives all later facts. Every evaluation of
//! a run is based on it.

mod history;
mod holes;
mod lane;
mod leaders;
mod report;

pub use lane::ActivityTimeline;
pub use report::{
    ClientErrorCount, ClientImpactReport, ClientReport, ClientStats, ClientWait, ReportedClient, Reread, WorstCase, WorstCases,
};

use super::World;
use super::command::SubscriptionSpec;
use super::fate::OffsetAndEpoch;
use super::trace::TraceEntry;
use crate::kafka::clients::library::Library;
use crate::kafka::errors::ErrorCode;
use crate::kafka::fact::{Fact, ShareChange};
use crate::kafka::log::Log;
use crate::kafka::metadata::registration::NO_LEADER;
use crate::kafka::protocol::Api;
use crate::kafka::record::{RecordId, TopicPartition, is_internal};
use crate::sim::{Micros, NodeId, SortedMap};
use history::{FactAt, History};
use holes::Holes;
use leaders::Leaders;
use report::keep_longest_wait;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;

/// Ordering is checked for at most this many keys per reader. Further keys are not checked.
const MAX_KEYS_PER_READER: usize = 1_000;
/// Keys are kept for this many unread records per partition.
const MAX_UNREAD_KEYED_RECORDS: usize = 10_000;

/// A sent record that has been neither acknowledged nor failed.
#[derive(Clone, Debug)]
struct UnackedRecord {
    partition: TopicPartition,
    key: Option<Rc<str>>,
    since: Micros,
    /// Whether a leader has appended the record.
    is_stored: bool,
}

/// A record with a key that at least one reader has not read yet.
#[derive(Clone, Debug)]
struct KeyedRecord {
    offset: i64,
    record: RecordId,
    key: Rc<str>,
}

/// The writes of an external client to one partition. Only its requests are visible, not the records buffered in the client.
#[derive(Clone, Debug, Default)]
struct ExternalWrites {
    /// The number of batches without a response.
    open: u32,
    /// The time at which the client started waiting for an ack, or `None` if it is not waiting.
    waits_since: Option<Micros>,
    /// The time at which the client's connection to the leader broke. The client's next send resets this to `None`.
    cut_off_at: Option<Micros>,
}

/// The progress of a consumer or group in one partition.
#[derive(Clone, Debug, Default)]
struct ReaderProgress {
    /// The time at which this reader started reading the partition.
    since: Micros,
    /// Whether the group left after reading everything, so that new records do not count as unread.
    is_done: bool,
    /// The next offset to read, or `None` until the position is known.
    next: Option<i64>,
    /// One past the highest offset ever read.
    read_to: i64,
    /// The time at which the reader started waiting, or `None` if it is not waiting. A reader waits while records are available but it
    /// reads none.
    waits_since: Option<Micros>,
    /// The group's committed offset.
    committed: i64,
    /// The consumer that read most recently, and the time of that read.
    last: Option<(NodeId, Micros)>,
    /// The member to which the partition was most recently assigned.
    owner: Option<NodeId>,
}

#[derive(Clone, Debug, Default)]
struct PartitionAccount {
    /// The leader's log end offset. Records below it count as available to read, even if they are not committed yet.
    end: i64,
    leader_epoch: i32,
    leader: Option<NodeId>,
    readers: SortedMap<ReportedClient, ReaderProgress>,
    /// The record number and offset of each producer's latest acknowledged record.
    latest: SortedMap<NodeId, (u32, i64)>,
    keyed: VecDeque<KeyedRecord>,
    history: History,
    tally: ClientStats,
}

impl ReaderProgress {
    fn new(since: Micros) -> ReaderProgress {
        ReaderProgress { since, ..ReaderProgress::default() }
    }
}

/// Collects the client impact of a run from its facts. [`ClientAccounting::report`] summarizes the impact.
#[derive(Clone, Debug, Default)]
pub struct ClientAccounting {
    since: Micros,
    unacked: SortedMap<RecordId, UnackedRecord>,
    partitions: SortedMap<TopicPartition, PartitionAccount>,
    clients: SortedMap<ReportedClient, ClientStats>,
    /// The groups of each consumer, most recently joined last. An external client can be in several groups if several programs share its
    /// client id.
    groups: SortedMap<NodeId, Vec<Rc<str>>>,
    /// The external clients.
    outside: BTreeSet<NodeId>,
    writes: SortedMap<(NodeId, TopicPartition), ExternalWrites>,
    /// How often each client got each error.
    errors: SortedMap<(&'static str, NodeId), u64>,
    /// The partitions that have no leader according to the controller, each with the time at which it went offline.
    offline: SortedMap<TopicPartition, FactAt>,
    leaders: Leaders,
    /// The group that a member has just left voluntarily.
    left: Option<Rc<str>>,
    worst: WorstCases,
    acks: ActivityTimeline,
    reads: ActivityTimeline,
    expired: Vec<i32>,
    has_silent_failure: bool,
    /// The names of the share groups. In a share group, several members read the same partition.
    shared: Vec<Rc<str>>,
    /// For each reader, the highest record number read per producer and key.
    order: SortedMap<ReportedClient, BTreeMap<(i32, Rc<str>), u32>>,
    holes: Holes,
    /// The acknowledged records that were already lost when accounting began. `read_before` and `stored_before` are the same baseline for
    /// records lost after a read and for duplicated records.
    lost_before: Vec<(TopicPartition, OffsetAndEpoch)>,
    read_before: Vec<(TopicPartition, OffsetAndEpoch)>,
    stored_before: Vec<(TopicPartition, OffsetAndEpoch)>,
}

impl ClientAccounting {
    /// Starts accounting at the world's current time, for all clients that are producing or consuming.
    pub fn begin(world: &World) -> ClientAccounting {
        let stored_before = world.ledger.extra_copies().map(|(partition, position)| (partition.clone(), position)).collect();
        let read_before = world.ledger.lost_after_read().map(|(partition, position)| (partition.clone(), position)).collect();
        let outside = world.outside_clients().map(|(node, _)| *node).collect();
        let mut account = ClientAccounting {
            since: world.now,
            lost_before: find_lost_records(world),
            read_before,
            stored_before,
            outside,
            ..ClientAccounting::default()
        };
        account.leaders = Leaders::begin(world);
        for (partition, _) in offline(world) {
            account.offline.insert(partition, FactAt { at: world.now, fact: world.fact_count });
        }
        for (node, producer) in world.producers().filter(|(node, _)| world.is_up(**node)) {
            account.clients.insert(ReportedClient::Producer(*node), ClientStats::default());
            for sent in world.ledger.recent_sends(*node).filter(|sent| !sent.is_complete() && producer.client.has_sent(sent.record)) {
                account.unacked.insert(
                    sent.record,
                    UnackedRecord { partition: sent.partition.clone(), key: None, since: world.now, is_stored: false },
                );
            }
        }
        for (node, consumer) in world.consumers().filter(|(node, _)| world.is_up(**node)) {
            let group = consumer.group.as_ref().filter(|_| matches!(consumer.subscription, SubscriptionSpec::Topics(_)));
            account.join(*node, group);
            for (partition, position) in consumer.client.positions() {
                account.init_reader(world, *node, partition, position.valid_offset());
            }
        }
        for (node, client) in world.outside_clients().filter(|(node, _)| world.is_up(**node)) {
            for (partition, write) in &client.writes {
                account.partition(world, partition);
                account.clients.entry(ReportedClient::Producer(*node)).or_default();
                let writes = ExternalWrites { open: write.open, waits_since: write.waits_since.map(|_| world.now), cut_off_at: None };
                account.writes.insert((*node, partition.clone()), writes);
            }
            if !client.reads.is_empty() {
                account.join(*node, client.group.as_ref());
            }
            for (partition, read) in &client.reads {
                account.init_reader(world, *node, partition, read.next);
            }
        }
        for (node, share) in world.share_consumers().filter(|(node, _)| world.is_up(**node)) {
            account.join(*node, Some(&share.group));
            account.shared.push(share.group.clone());
        }
        let groups: Vec<Rc<str>> = account.groups.values().flatten().cloned().collect();
        for group in groups {
            let coordinator = world.coordinator(&group).and_then(|id| world.brokers.get(&id));
            let known = coordinator.and_then(|broker| broker.groups.describe(&group));
            for (partition, committed) in known.into_iter().flat_map(|group| group.committed) {
                let reader = account
                    .partition(world, &partition)
                    .readers
                    .entry(ReportedClient::Group(group.clone()))
                    .or_insert_with(|| ReaderProgress::new(world.now));
                reader.committed = committed.offset;
                reader.next = reader.next.max(Some(committed.offset));
            }
        }
        for (_, partition) in account.partitions.iter_mut() {
            for (_, reader) in partition.readers.iter_mut() {
                reader.waits_since = reader.next.filter(|next| *next < partition.end).map(|_| world.now);
            }
        }
        account
    }

    /// Registers a consumer's initial position in a partition, if the position is known.
    fn init_reader(&mut self, world: &World, node: NodeId, partition: &TopicPartition, next: Option<i64>) {
        let Some(next) = next else { return };
        for client in self.readers_of(node, partition, next) {
            let reader = self.partition(world, partition).readers.entry(client).or_insert_with(|| ReaderProgress::new(world.now));
            reader.next = reader.next.max(Some(next));
            reader.read_to = reader.read_to.max(next);
            (reader.last, reader.owner) = (Some((node, world.now)), Some(node));
        }
    }

    fn join(&mut self, consumer: NodeId, group: Option<&Rc<str>>) {
        self.clients.entry(ReportedClient::Consumer(consumer)).or_default();
        if let Some(group) = group {
            self.clients.entry(ReportedClient::Group(group.clone())).or_default();
            let groups = self.groups.entry(consumer).or_default();
            if !self.outside.contains(&consumer) {
                groups.clear();
            }
            groups.retain(|known| known != group);
            groups.push(group.clone());
        }
    }

    /// The state of a partition, initialized from the world on first use.
    fn partition(&mut self, world: &World, partition: &TopicPartition) -> &mut PartitionAccount {
        if !self.partitions.contains_key(partition) {
            let registered = world.metadata().and_then(|image| image.partition(partition));
            let log = registered.and_then(|of| world.brokers.get(&of.leader)?.log(partition));
            let (end, leader_epoch) = (log.map_or(0, Log::end_offset), registered.map_or(0, |of| of.leader_epoch));
            let leader = registered.map(|of| NodeId(of.leader));
            self.partitions.insert(partition.clone(), PartitionAccount { end, leader_epoch, leader, ..PartitionAccount::default() });
        }
        self.partitions.entry(partition.clone()).or_default()
    }

    /// The readers that a read from `offset` counts for: the consumer itself and its group, if it has one.
    fn readers_of(&self, consumer: NodeId, partition: &TopicPartition, offset: i64) -> impl Iterator<Item = ReportedClient> + use<> {
        let groups = self.groups.get(&consumer).map_or(&[][..], Vec::as_slice);
        // Among several groups, prefer the one in which the consumer owns this partition and continues at this offset.
        let fits = |group: &&Rc<str>| {
            let reader = self.partitions.get(partition).and_then(|of| of.readers.get(&ReportedClient::Group((*group).clone())));
            let next = reader.filter(|reader| reader.owner == Some(consumer)).map(|reader| reader.next);
            match next {
                Some(Some(next)) if next == offset => 0,
                Some(None) => 1,
                Some(_) => 2,
                None => 3,
            }
        };
        let group = if let [only] = groups { Some(only) } else { groups.iter().rev().min_by_key(fits) };
        [Some(ReportedClient::Consumer(consumer)), group.cloned().map(ReportedClient::Group)].into_iter().flatten()
    }

    fn count_error(&mut self, client: NodeId, error: &'static str) {
        *self.errors.entry((error, client)).or_default() += 1;
    }

    /// Processes the facts that have just been drained from `world`.
    pub fn on_facts(&mut self, world: &World, facts: &[TraceEntry]) {
        let first = world.fact_count - facts.len() as u64;
        (first..).zip(facts).for_each(|(number, entry)| self.on_fact(number, entry));
    }

    /// Processes the next fact of the run. `number` is the fact's sequence number.
    pub fn on_fact(&mut self, number: u64, entry: &TraceEntry) {
        let (at, node) = (entry.at, entry.node);
        self.holes.on_fact(number, entry);
        self.leaders.on_fact(entry);
        match &entry.fact {
            Fact::RecordSent { record, partition, key, .. } if !is_internal(&partition.topic) => {
                self.clients.entry(ReportedClient::Producer(node)).or_default();
                self.unacked.insert(*record, UnackedRecord { partition: partition.clone(), key: key.clone(), since: at, is_stored: false });
            }
            Fact::RecordAcknowledged { record, partition, offset, sent_at } => {
                self.unacked.remove(record);
                match offset {
                    Some(offset) => self.on_acknowledged(number, node, partition, (record.number, *offset), (*sent_at, at)),
                    // With acks=0 the producer does not wait for an ack.
                    None => self.clients.entry(ReportedClient::Producer(node)).or_default().sent_without_ack += 1,
                }
            }
            Fact::BatchSent { partition, .. } => {
                self.clients.entry(ReportedClient::Producer(node)).or_default();
                let writes = self.writes.entry((node, partition.clone())).or_default();
                writes.open += 1;
                let since = writes.cut_off_at.take().unwrap_or(at);
                writes.waits_since.get_or_insert(since);
            }
            Fact::BatchAcknowledged { partition, base_offset, last_offset, .. } => {
                let count = (last_offset - base_offset + 1) as u64;
                let writes = self.writes.entry((node, partition.clone())).or_default();
                writes.open = writes.open.saturating_sub(1);
                let since = std::mem::replace(&mut writes.waits_since, (writes.open > 0).then_some(at)).unwrap_or(at);
                self.acks.record_event(at);
                self.on_send_completed(node, Some(partition), since, at, |tally| tally.acknowledged += count);
            }
            Fact::RequestFailed { request, partition, error } => {
                if let Some(partition) = partition.as_ref().filter(|_| *request == Api::Produce) {
                    let writes = self.writes.entry((node, partition.clone())).or_default();
                    writes.open = writes.open.saturating_sub(1);
                    let since = writes.waits_since.unwrap_or(at);
                    // After a retriable error the client retries the batch, so its wait continues.
                    if writes.open == 0 && error.is_some_and(|error| !error.is_retriable()) {
                        writes.waits_since = None;
                    }
                    self.on_send_completed(node, Some(partition), since, at, |_| {});
                }
                // A network error is counted once for the `ConnectionLost` fact, not for each request on the connection.
                if let Some(error) = error.filter(|error| *error != ErrorCode::NetworkException) {
                    self.count_error(node, error.name());
                }
            }
            Fact::ConnectionLost { to, .. } if self.outside.contains(&node) => {
                self.count_error(node, ErrorCode::NetworkException.name());
                let ClientAccounting { writes, partitions, .. } = self;
                for ((_, partition), writes) in writes.iter_mut().filter(|((client, _), _)| *client == node) {
                    if partitions.get(partition).is_some_and(|of| of.leader == Some(*to)) {
                        writes.cut_off_at.get_or_insert(at);
                    }
                }
            }
            Fact::Connected => _ = self.outside.insert(node),
            Fact::RecordFailed { record, partition, error, sent_at } => {
                self.unacked.remove(record);
                self.count_error(node, error.name());
                self.on_send_completed(node, partition.as_ref(), *sent_at, at, |tally| {
                    tally.given_up += 1;
                    ClientStats::add(&mut tally.errors, error.name(), 1);
                });
            }
            Fact::BatchRetried { partition, records, error } => {
                let retry = |tally: &mut ClientStats| ClientStats::add(&mut tally.retried, error.name(), *records as u64);
                retry(self.clients.entry(ReportedClient::Producer(node)).or_default());
                retry(&mut self.partitions.entry(partition.clone()).or_default().tally);
                if !self.outside.contains(&node) {
                    self.count_error(node, error.name());
                }
            }
            Fact::TransactionFailed { error, .. } => {
                self.count_error(node, error.name());
                ClientStats::add(&mut self.clients.entry(ReportedClient::Producer(node)).or_default().errors, error.name(), 1);
            }
            Fact::ConsumerFailed { error } => {
                self.count_error(node, error.name());
                ClientStats::add(&mut self.clients.entry(ReportedClient::Consumer(node)).or_default().errors, error.name(), 1);
            }
            Fact::Appended { partition, base_offset, last_offset, leader_epoch, records, .. } if !is_internal(&partition.topic) => {
                let of = self.partitions.entry(partition.clone()).or_default();
                let (offsets, stored) = ((*base_offset, *last_offset), FactAt { at, fact: number });
                // A deposed leader keeps appending until it learns of the election, and those records are never read.
                if *leader_epoch < of.leader_epoch {
                    of.history.append_lost(*leader_epoch, offsets, stored);
                } else {
                    of.history.append(*leader_epoch, offsets, stored);
                    (of.end, of.leader) = (last_offset + 1, Some(node));
                    self.on_appended(partition, *base_offset, records);
                    self.update_reader_waits(at, partition);
                }
            }
            Fact::BecameLeader { partition, leader_epoch, start_offset } if !is_internal(&partition.topic) => {
                let of = self.partitions.entry(partition.clone()).or_default();
                of.history.truncate_to(*start_offset, FactAt { at, fact: number });
                of.leader = Some(node);
                self.on_new_leader(partition, *leader_epoch, *start_offset);
                self.update_reader_waits(at, partition);
            }
            Fact::LeaderElected { partition, to, .. } if !is_internal(&partition.topic) => match *to {
                NO_LEADER => _ = self.offline.entry(partition.clone()).or_insert(FactAt { at, fact: number }),
                _ => self.on_partition_online(at, partition),
            },
            Fact::RecordsRead { partition, first_offset, last_offset, records } => {
                self.on_records_read(number, entry, partition, (*first_offset, *last_offset), *records as u64);
            }
            Fact::OffsetsSkipped { partition, from, to } => self.move_position(at, node, partition, (*from, *to), false),
            Fact::PositionReset { partition, offset } => self.move_position(at, node, partition, (*offset, *offset), true),
            Fact::MemberLeft { group, expired, .. } => self.left = Some(group.clone()).filter(|_| !expired),
            Fact::GroupEmpty { group } if self.left.take().is_some_and(|left| left == *group) => self.on_group_left(group),
            Fact::OffsetsCommitted { group, offsets } => {
                for (partition, offset) in offsets {
                    let client = ReportedClient::Group(group.clone());
                    if let Some(reader) = self.partitions.get_mut(partition).and_then(|partition| partition.readers.get_mut(&client)) {
                        reader.committed = reader.committed.max(*offset);
                    }
                }
            }
            Fact::RecordsShared { group, first_offset, last_offset, change: ShareChange::Acquired { deliveries }, .. } => {
                if !self.shared.contains(group) {
                    self.shared.push(group.clone());
                }
                if *deliveries > 1 {
                    self.clients.entry(ReportedClient::Group(group.clone())).or_default().read_twice +=
                        (last_offset - first_offset + 1) as u64;
                }
            }
            Fact::PartitionsAssigned { group, partitions, .. } => self.on_assigned(at, node, group, partitions),
            Fact::PartitionsRevoked { partitions, .. } => self.release(at, node, |partition| partitions.contains(partition)),
            Fact::PollOverdue { .. } => self.release(at, node, |_| true),
            Fact::Killed | Fact::Stopped | Fact::Disconnected => {
                self.release(at, node, |_| true);
                self.unacked.retain(|record, _| record.producer != node.0);
                self.writes.retain(|(client, _), _| *client != node);
            }
            Fact::BrokerFenced { broker, silent: Some(_) } | Fact::SessionEnded { broker, silent: Some(_) } => self.expired.push(*broker),
            Fact::PowerLost | Fact::LinkCut { .. } => self.has_silent_failure = true,
            Fact::TopicDeleted { topic } => {
                self.partitions.retain(|partition, _| partition.topic != *topic);
                self.offline.retain(|partition, _| partition.topic != *topic);
            }
            _ => {}
        }
    }

    /// Records that a partition has a leader again.
    fn on_partition_online(&mut self, at: Micros, partition: &TopicPartition) {
        if let Some(since) = self.offline.remove(partition) {
            WorstCase::keep_longest(&mut self.worst.offline, offline_case(partition, since, at));
        }
    }

    /// Handles the last member leaving a group voluntarily. The group is done with each partition that it has fully read.
    fn on_group_left(&mut self, group: &Rc<str>) {
        let client = ReportedClient::Group(group.clone());
        for (_, of) in self.partitions.iter_mut() {
            if let Some(reader) = of.readers.get_mut(&client) {
                reader.is_done = reader.waits_since.is_none();
            }
        }
    }

    /// Handles the acknowledgement of a record. `latest` holds the record's number and offset. `waited` holds the start and end times of
    /// the producer's wait.
    fn on_acknowledged(&mut self, fact: u64, node: NodeId, partition: &TopicPartition, latest: (u32, i64), waited: (Micros, Micros)) {
        let known = self.partitions.entry(partition.clone()).or_default().latest.entry(node).or_insert(latest);
        // The ack of a retried record can arrive after the acks of later records.
        let is_later = latest.0 > known.0;
        let is_misplaced = latest.0 != known.0 && is_later != (latest.1 > known.1);
        if is_misplaced && self.worst.out_of_order.is_none() {
            let (partition, offset) = (partition.clone(), latest.1);
            self.worst.out_of_order = Some(WorstCase { partition, offset, reader: None, from: waited.1, to: waited.1, fact: Some(fact) });
        }
        if is_later {
            *known = latest;
        }
        self.acks.record_event(waited.1);
        self.on_send_completed(node, Some(partition), waited.0, waited.1, |tally| {
            tally.acknowledged += 1;
            tally.out_of_order += u64::from(is_misplaced);
        });
    }

    /// Records that a producer's wait ended with an ack or an error. Calls `count` to update the statistics of both the producer and the
    /// partition.
    fn on_send_completed(
        &mut self,
        node: NodeId,
        partition: Option<&TopicPartition>,
        sent_at: Micros,
        at: Micros,
        count: impl Fn(&mut ClientStats),
    ) {
        let from = sent_at.max(self.since);
        self.acks.record_stall(ClientWait { partition: partition.cloned(), from, to: at });
        let note = |tally: &mut ClientStats| {
            keep_longest_wait(&mut tally.longest_ack_wait, partition, from, at);
            count(tally);
        };
        note(self.clients.entry(ReportedClient::Producer(node)).or_default());
        if let Some(partition) = partition {
            note(&mut self.partitions.entry(partition.clone()).or_default().tally);
        }
    }

    fn on_appended(&mut self, partition: &TopicPartition, base_offset: i64, records: &[RecordId]) {
        let Some(of) = self.partitions.get_mut(partition).filter(|of| !of.readers.is_empty()) else { return };
        for (offset, record) in (base_offset..).zip(records) {
            let Some(open) = self.unacked.get_mut(record).filter(|open| !open.is_stored) else { continue };
            if let Some(key) = open.key.clone().filter(|_| of.keyed.len() < MAX_UNREAD_KEYED_RECORDS) {
                // A duplicate of a record does not count as out of order.
                open.is_stored = true;
                of.keyed.push_back(KeyedRecord { offset, record: *record, key });
            }
        }
    }

    /// Handles a new leader whose log ends at `end`. The previous leader's records from that offset on have to be resent.
    fn on_new_leader(&mut self, partition: &TopicPartition, leader_epoch: i32, end: i64) {
        let of = self.partitions.entry(partition.clone()).or_default();
        // A broker that was paused can become leader for an epoch that has already ended.
        if leader_epoch < of.leader_epoch {
            return;
        }
        (of.end, of.leader_epoch) = (end, leader_epoch);
        while let Some(last) = of.keyed.pop_back() {
            if last.offset < end {
                of.keyed.push_back(last);
                break;
            }
            if let Some(open) = self.unacked.get_mut(&last.record) {
                open.is_stored = false;
            }
        }
    }

    /// Starts or ends the wait of each reader of a partition, depending on whether it has unread records.
    fn update_reader_waits(&mut self, at: Micros, partition: &TopicPartition) {
        let Some(of) = self.partitions.get_mut(partition) else { return };
        for (client, reader) in of.readers.iter_mut() {
            let has_more = !reader.is_done && reader.next.is_some_and(|next| next < of.end);
            match reader.waits_since {
                None if has_more => reader.waits_since = Some(at),
                Some(since) if !has_more => {
                    reader.waits_since = None;
                    note_unread(&mut self.clients, &mut self.reads, &self.groups, &mut of.tally, client, partition, (since, at));
                }
                _ => {}
            }
        }
    }

    fn on_records_read(&mut self, fact: u64, entry: &TraceEntry, partition: &TopicPartition, (first, last): (i64, i64), records: u64) {
        let (at, node) = (entry.at, entry.node);
        self.reads.record_event(at);
        let readers: Vec<ReportedClient> = self.readers_of(node, partition, first).collect();
        let is_member = readers.len() > 1;
        let of = self.partitions.entry(partition.clone()).or_default();
        for client in readers {
            let is_group = matches!(client, ReportedClient::Group(_));
            let unread = of.history.stored_at(first.max(of.readers.get(&client).map_or(first, |reader| reader.read_to)));
            let reader = of.readers.entry(client.clone()).or_insert_with(|| ReaderProgress::new(at));
            let (read_to, before) = (reader.read_to, reader.last);
            if let Some(stored) = unread.filter(|_| is_group || !is_member) {
                let from = stored.at.max(reader.since);
                if at - from > self.worst.unread.as_ref().map_or(0, WorstCase::duration) {
                    let (partition, offset, reader) = (partition.clone(), read_to.max(first), Some(client.clone()));
                    self.worst.unread = Some(WorstCase { partition, offset, reader, from, to: at, fact: Some(fact) });
                }
            }
            reader.read_to = read_to.max(last + 1);
            reader.next = reader.next.max(Some(last + 1));
            reader.last = Some((node, at));
            if let Some(since) = reader.waits_since.take() {
                note_unread(&mut self.clients, &mut self.reads, &self.groups, &mut of.tally, &client, partition, (since, at));
            }
            let committed = reader.committed;
            let is_owner = reader.owner == Some(node);
            let tally = self.clients.entry(client.clone()).or_default();
            tally.read += records;
            if is_group || !is_member {
                of.tally.read += records;
            }
            // A reread below the committed offset is not counted, because the offsets were reset on purpose. Share groups are skipped too,
            // because the leader counts their redeliveries.
            let is_counted = matches!(&client, ReportedClient::Group(group) if !self.shared.contains(group));
            if let (true, Some((before, before_at))) = (is_counted && first < read_to, before)
                && committed <= first
            {
                let last = last.min(read_to - 1);
                let count = records.min((last - first + 1) as u64);
                let again = Reread {
                    partition: partition.clone(),
                    first,
                    last,
                    previous_reader: before,
                    previous_read_at: before_at,
                    reader: node,
                    at,
                    is_owner,
                    fact,
                };
                if last - first >= self.worst.read_twice.as_ref().map_or(0, |worst| worst.last - worst.first + 1) {
                    self.worst.read_twice = Some(again.clone());
                }
                for client in [client.clone(), ReportedClient::Consumer(before), ReportedClient::Consumer(node)] {
                    self.clients.entry(client).or_default().last_reread = Some(again.clone());
                }
                for client in [client.clone(), ReportedClient::Consumer(node)] {
                    self.clients.entry(client).or_default().read_twice += count;
                }
                of.tally.read_twice += count;
            }
            let unread = read_to.max(first);
            let latest = self.order.entry(client.clone()).or_default();
            let has_room = latest.len() < MAX_KEYS_PER_READER;
            let mut late = 0;
            for keyed in of.keyed.iter().filter(|keyed| (unread..=last).contains(&keyed.offset)) {
                let key = (keyed.record.producer, keyed.key.clone());
                match latest.get_mut(&key) {
                    Some(known) if keyed.record.number < *known => {
                        late += 1;
                        let (partition, offset, reader) = (partition.clone(), keyed.offset, Some(client.clone()));
                        self.worst.out_of_order.get_or_insert(WorstCase { partition, offset, reader, from: at, to: at, fact: Some(fact) });
                    }
                    Some(known) => *known = keyed.record.number,
                    None if has_room => _ = latest.insert(key, keyed.record.number),
                    None => {}
                }
            }
            self.clients.entry(client).or_default().out_of_order += late;
        }
        let read = of.readers.values().map(|reader| reader.next.unwrap_or(0)).min().unwrap_or(0);
        of.keyed.retain(|keyed| keyed.offset >= read);
        self.update_reader_waits(at, partition);
    }

    /// Moves a consumer's position to the offset `to`. The position can move backwards only if `reset` is set.
    fn move_position(&mut self, at: Micros, node: NodeId, partition: &TopicPartition, (from, to): (i64, i64), reset: bool) {
        let readers: Vec<ReportedClient> = self.readers_of(node, partition, from).collect();
        let of = self.partitions.entry(partition.clone()).or_default();
        for client in readers {
            let reader = of.readers.entry(client).or_insert_with(|| ReaderProgress::new(at));
            reader.next = if reset { Some(to) } else { reader.next.max(Some(to)) };
        }
        self.update_reader_waits(at, partition);
    }

    fn on_assigned(&mut self, at: Micros, node: NodeId, group: &Rc<str>, partitions: &[TopicPartition]) {
        self.join(node, Some(group));
        let is_shared = self.shared.contains(group);
        for partition in partitions {
            let group = ReportedClient::Group(group.clone());
            let reader =
                self.partitions.entry(partition.clone()).or_default().readers.entry(group).or_insert_with(|| ReaderProgress::new(at));
            if std::mem::take(&mut reader.is_done) {
                reader.since = at;
            }
            let next = reader.next;
            if let Some(former) = reader.owner.replace(node).filter(|former| *former != node && !is_shared) {
                self.release(at, former, |other| other == partition);
            }
            let own = self
                .partitions
                .entry(partition.clone())
                .or_default()
                .readers
                .entry(ReportedClient::Consumer(node))
                .or_insert_with(|| ReaderProgress::new(at));
            own.next = own.next.or(next);
            self.update_reader_waits(at, partition);
        }
    }

    /// Stops tracking the consumer on the partitions that `which` selects. The consumer's group is still tracked on those partitions.
    fn release(&mut self, at: Micros, node: NodeId, which: impl Fn(&TopicPartition) -> bool) {
        let client = ReportedClient::Consumer(node);
        for (partition, of) in self.partitions.iter_mut().filter(|(partition, _)| which(partition)) {
            if let Some(since) = of.readers.remove(&client).and_then(|reader| reader.waits_since) {
                note_unread(&mut self.clients, &mut self.reads, &self.groups, &mut of.tally, &client, partition, (since, at));
            }
        }
    }

    /// The report up to the world's current time.
    pub fn report(&self, world: &World) -> ClientImpactReport {
        self.report_until(world, world.now)
    }

    /// The report up to `now`, assuming that nothing else happens before then. Ongoing waits are counted until `now`.
    pub(crate) fn report_until(&self, world: &World, now: Micros) -> ClientImpactReport {
        let (mut clients, mut acks) = (self.clients.clone(), self.acks.clone());
        let mut partitions: SortedMap<TopicPartition, ClientStats> =
            self.partitions.iter().map(|(partition, of)| (partition.clone(), of.tally.clone())).collect();
        for (record, open) in &self.unacked {
            let client = ReportedClient::Producer(NodeId(record.producer));
            for tally in [clients.entry(client).or_default(), partitions.entry(open.partition.clone()).or_default()] {
                tally.unacked += 1;
                keep_longest_wait(&mut tally.longest_ack_wait, Some(&open.partition), open.since, now);
            }
            acks.record_stall(ClientWait { partition: Some(open.partition.clone()), from: open.since, to: now });
        }
        for (node, producer) in world.producers().filter(|(node, _)| world.is_up(**node)) {
            if let Some(since) = producer.client.blocked_since() {
                keep_longest_wait(
                    &mut clients.entry(ReportedClient::Producer(*node)).or_default().longest_ack_wait,
                    None,
                    since.max(self.since),
                    now,
                );
            }
        }
        for ((node, partition), writes) in self.writes.iter().filter(|(_, writes)| writes.open > 0) {
            for tally in [clients.entry(ReportedClient::Producer(*node)).or_default(), partitions.entry(partition.clone()).or_default()] {
                tally.unacked += u64::from(writes.open);
                keep_longest_wait(&mut tally.longest_ack_wait, Some(partition), writes.waits_since.unwrap_or(now), now);
            }
            acks.record_stall(ClientWait { partition: Some(partition.clone()), from: writes.waits_since.unwrap_or(now), to: now });
        }
        let (mut worst, mut reads) = (self.worst.clone(), self.reads.clone());
        for (partition, of) in &self.partitions {
            for (client, reader) in &of.readers {
                let Some(since) = reader.waits_since else { continue };
                let tally = partitions.entry(partition.clone()).or_default();
                note_unread(&mut clients, &mut reads, &self.groups, tally, client, partition, (since, now));
                let offset = reader.next.unwrap_or(0);
                if let Some(stored) = of.history.stored_at(offset).filter(|_| is_independent(&self.groups, client)) {
                    let (partition, from) = (partition.clone(), stored.at.max(reader.since));
                    WorstCase::keep_longest(
                        &mut worst.unread,
                        WorstCase { partition, offset, reader: Some(client.clone()), from, to: now, fact: None },
                    );
                }
            }
        }
        for (partition, since) in &self.offline {
            WorstCase::keep_longest(&mut worst.offline, offline_case(partition, *since, now));
        }
        for hole in self.holes.cases(world) {
            partitions.entry(hole.partition.clone()).or_default().holes += 1;
            WorstCase::keep_first(&mut worst.hole, hole);
        }
        let mut count = |partition: &TopicPartition, position, add: fn(&mut ClientStats)| {
            add(partitions.entry(partition.clone()).or_default());
            if let Some(producer) = world.ledger.producer_of(partition, position) {
                add(clients.entry(ReportedClient::Producer(producer)).or_default());
            }
        };
        let is_new = |before: &[(TopicPartition, OffsetAndEpoch)], partition: &TopicPartition, position| {
            !before.iter().any(|(other, at)| *at == position && other == partition)
        };
        for (partition, position) in find_lost_records(world).iter().filter(|(partition, at)| is_new(&self.lost_before, partition, *at)) {
            count(partition, *position, |tally| tally.lost += 1);
            let known = worst.lost.as_ref();
            if known.is_none_or(|known| known.partition != *partition) {
                WorstCase::keep_first(&mut worst.lost, self.case(partition, position.offset, now, |history| history.lost_at(*position)));
            }
        }
        for (partition, position) in world.ledger.lost_after_read().filter(|(partition, at)| is_new(&self.read_before, partition, *at)) {
            count(partition, position, |tally| tally.lost_after_read += 1);
            worst.lost_after_read.get_or_insert_with(|| self.case(partition, position.offset, now, |history| history.lost_at(position)));
        }
        for (partition, position) in world.ledger.extra_copies().filter(|(partition, at)| is_new(&self.stored_before, partition, *at)) {
            count(partition, position, |tally| tally.stored_twice += 1);
            let stored = |history: &History| history.stored_at(position.offset);
            WorstCase::keep_first(&mut worst.stored_twice, self.case(partition, position.offset, now, stored));
        }
        for (partition, position) in world.ledger.reordered_records() {
            count(partition, position, |tally| tally.out_of_order += 1);
            let stored = |history: &History| history.stored_at(position.offset);
            WorstCase::keep_first(&mut worst.out_of_order, self.case(partition, position.offset, now, stored));
        }
        let clients = clients.into_iter().map(|(client, tally)| {
            let (name, is_member) = match &client {
                ReportedClient::Group(group) => (group.clone(), false),
                ReportedClient::Producer(node) => (world.name(*node), false),
                ReportedClient::Consumer(node) => (world.name(*node), self.groups.contains_key(node)),
            };
            ClientReport { client, name, is_member, tally }
        });
        let seen = |((error, client), count): (&(&'static str, NodeId), &u64)| {
            let library = world.outside_client(*client).and_then(|outside| outside.library.as_ref());
            // A broken connection has no error code, so use the name that the client library gives it.
            let own = library.filter(|_| *error == ErrorCode::NetworkException.name()).and_then(Library::disconnect_error_name);
            ClientErrorCount { error: own.unwrap_or(error), client: world.name(*client), count: *count }
        };
        let mut errors: Vec<ClientErrorCount> = self.errors.iter().map(seen).collect();
        errors.sort_by(|one, other| (one.error, &one.client).cmp(&(other.error, &other.client)));
        ClientImpactReport {
            since: self.since,
            until: now,
            clients: clients.collect(),
            partitions: partitions.into_iter().collect(),
            offline: offline(world).map(|(partition, _)| partition).collect(),
            leaderless: self.leaders.longest_leaderless_duration(now),
            expired: self.expired.clone(),
            has_silent_failure: self.has_silent_failure,
            worst,
            errors,
            acks,
            reads,
        }
    }

    /// Builds the `WorstCase` for a record. Its time comes from the fact that the closure `when` returns. If the closure returns `None`,
    /// the time is `now`.
    fn case(&self, partition: &TopicPartition, offset: i64, now: Micros, when: impl Fn(&History) -> Option<FactAt>) -> WorstCase {
        let moment = self.partitions.get(partition).and_then(|of| when(&of.history));
        let at = moment.map_or(now, |moment| moment.at);
        WorstCase { partition: partition.clone(), offset, reader: None, from: at, to: at, fact: moment.map(|moment| moment.fact) }
    }

    /// Whether any group, or any consumer without a group, has unread records.
    pub fn has_unread(&self) -> bool {
        let mut readers = self.partitions.values().flat_map(|of| &of.readers);
        readers.any(|(client, reader)| reader.waits_since.is_some() && is_independent(&self.groups, client))
    }

    /// Whether any partition has no leader.
    pub fn has_offline(&self) -> bool {
        !self.offline.is_empty()
    }

    /// Whether any client started waiting before the time `at` and is still waiting. A client waits if it lacks an ack or has unread
    /// records.
    pub fn has_waited_since(&self, at: Micros) -> bool {
        self.unacked.values().any(|open| open.since < at)
            || self.partitions.values().flat_map(|of| of.readers.values()).any(|reader| reader.waits_since.is_some_and(|since| since < at))
    }
}

/// Builds the `WorstCase` for an interval in which a partition had no leader.
fn offline_case(partition: &TopicPartition, since: FactAt, to: Micros) -> WorstCase {
    WorstCase { partition: partition.clone(), offset: -1, reader: None, from: since.at, to, fact: Some(since.fact) }
}

/// Whether a reader is a group or a consumer without a group, as opposed to a group member.
fn is_independent(groups: &SortedMap<NodeId, Vec<Rc<str>>>, client: &ReportedClient) -> bool {
    !matches!(client, ReportedClient::Consumer(node) if groups.contains_key(node))
}

/// Partitions that have no leader, with their replicas.
fn offline(world: &World) -> impl Iterator<Item = (TopicPartition, &[i32])> {
    let topics = world.metadata().into_iter().flat_map(|image| &image.topics).filter(|(topic, _)| !is_internal(topic));
    topics.flat_map(|(topic, of)| {
        let partitions = (0..).zip(&of.partitions).filter(|(_, registration)| registration.leader == NO_LEADER);
        partitions.map(|(index, registration)| (TopicPartition::new(topic, index), registration.replicas.as_slice()))
    })
}

/// Returns the acknowledged records that are lost. A record is lost if the leader lacks it. In an offline partition, a record is lost if
/// every replica lacks it.
pub(crate) fn find_lost_records(world: &World) -> Vec<(TopicPartition, OffsetAndEpoch)> {
    let mut lost: Vec<_> = world.ledger.lost_after_ack().map(|(partition, position)| (partition.clone(), position)).collect();
    for (partition, replicas) in offline(world) {
        let logs = replicas.iter().filter_map(|id| world.brokers.get(id)?.log(&partition));
        let gone = world.ledger.missing_in(&partition, logs).into_iter().map(|position| (partition.clone(), position));
        lost.extend(gone.filter(|record| !world.ledger.fate(&record.0, record.1).lost));
    }
    lost
}

/// Adds an interval with unread records to the reader's statistics. Unless the reader is a group member, also adds it to the partition's
/// statistics.
fn note_unread(
    clients: &mut SortedMap<ReportedClient, ClientStats>,
    reads: &mut ActivityTimeline,
    groups: &SortedMap<NodeId, Vec<Rc<str>>>,
    of_partition: &mut ClientStats,
    client: &ReportedClient,
    partition: &TopicPartition,
    (since, at): (Micros, Micros),
) {
    keep_longest_wait(&mut clients.entry(client.clone()).or_default().unread, Some(partition), since, at);
    if is_independent(groups, client) {
        keep_longest_wait(&mut of_partition.unread, Some(partition), since, at);
        reads.record_stall(ClientWait { partition: Some(partition.clone()), from: since, to: at });
    }
}
