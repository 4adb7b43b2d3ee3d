//! Measures the impact of a run on its clients: how long each client waited for acks or records, and which records were rejected, failed,
//! lost, skipped, reordered, stored twice or read twice.
//!
//! [`ClientAccounting`] observes a world without changing it. It can start at any instant and receives all later facts. Every evaluation of
//! a run is based on it.

mod audit;
mod coordinator_state;
mod dead_letters;
mod earlier_run;
mod finding;
mod history;
mod holes;
mod lane;
mod leaders;
mod reads;
mod report;
mod silences;
mod starts;
mod subscriptions;
mod summary;
mod writes;

pub use earlier_run::EarlierRun;
pub use finding::{Finding, Findings, WorstCase};
pub use lane::ActivityTimeline;
pub use report::{ClientErrorCount, ClientImpactReport, ClientReport, ClientStats, ClientWait, Coverage, Note, ReportedClient, Reread};

use crate::cluster::trace::{TraceCause, TraceEntry};
use crate::cluster::{FIRST_CLIENT, FIRST_CONTROLLER};
use crate::kafka::errors::ErrorCode;
use crate::kafka::fact::{Fact, FactKind, TransactionEndReason};
use crate::kafka::fault::{CallPart, RequestFault};
use crate::kafka::log::Log;
use crate::kafka::record::{RecordId, Topic, TopicPartition, is_internal};
use crate::language::command::SubscriptionSpec;
use crate::ledger::overwrite::Overwrite;
use crate::ledger::topic_ids::TopicIds;
use crate::ledger::{Losses, OffsetAndEpoch};
use crate::sim::{Micros, NodeId, Origin, SortedMap};
use crate::world::World;
use audit::Audit;
use coordinator_state::CoordinatorState;
use dead_letters::DeadLetters;
use history::{FactAt, History};
use holes::Holes;
use leaders::Leaders;
use reads::{KeyedRecord, ReaderProgress, is_independent};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;
use writes::{ExternalWrites, UnackedRecord};

#[derive(Clone, Debug, Default)]
struct PartitionAccount {
    /// The leader's log end offset. Records below it count as available to read, even if they are not committed yet.
    end: i64,
    leader_epoch: i32,
    leader: Option<NodeId>,
    readers: SortedMap<ReportedClient, ReaderProgress>,
    /// The log end offset when the topic last got more partitions, or 0.
    end_at_growth: i64,
    /// The latest committed offset of each group, also of one that is not reading.
    committed: SortedMap<Rc<str>, i64>,
    keyed: VecDeque<KeyedRecord>,
    history: History,
    /// The waits that have ended without a read. Only the report knows whether their records were committed.
    abandoned: Vec<WorstCase>,
    /// The waits of simulated consumers that were closed, redefined or unsubscribed, or lost their topic, before they had a position here.
    unstarted: Vec<WorstCase>,
    /// The first records that were removed while a group had no position and was not late yet. They count once it is late.
    removed_during_start: SortedMap<(ReportedClient, Finding), WorstCase>,
    /// The simulated consumers that have assigned the partition without a group, each with the log end offset at the time
    /// when it stopped wanting the partition.
    without_group: SortedMap<NodeId, Option<i64>>,
    /// The groups for which external consumers with `assign` have committed this partition, the latest one last. Consumers of several
    /// groups can share a client id.
    assigning: Vec<(NodeId, Rc<str>)>,
    /// The group that each such consumer is presumed to read for until it commits this partition, because it has committed another one.
    presumed: SortedMap<NodeId, Rc<str>>,
}

/// A partition of a deleted topic. Records can have waited in it until the deletion.
#[derive(Clone, Debug)]
struct DeletedPartition {
    partition: TopicPartition,
    account: PartitionAccount,
    at: Micros,
    /// The time at which the next topic with this name was created.
    replaced_at: Option<Micros>,
}

/// The figures that go into a report.
#[derive(Clone, Debug, Default)]
struct Tallies {
    clients: SortedMap<ReportedClient, ClientStats>,
    partitions: SortedMap<TopicPartition, ClientStats>,
    findings: Findings,
    acks: ActivityTimeline,
    reads: ActivityTimeline,
    largest_reread: Option<Reread>,
}

impl Tallies {
    fn producer(&mut self, node: NodeId) -> &mut ClientStats {
        self.clients.entry(ReportedClient::Producer(node)).or_default()
    }

    fn partition(&mut self, partition: &TopicPartition) -> &mut ClientStats {
        self.partitions.entry(partition.clone()).or_default()
    }

    /// Updates the statistics of a partition, and those of a client if it is known.
    fn count(&mut self, partition: &TopicPartition, client: Option<ReportedClient>, update: impl Fn(&mut ClientStats)) {
        update(self.partition(partition));
        client.into_iter().for_each(|client| update(self.clients.entry(client).or_default()));
    }
}

/// For each producer, topic and key: the highest record number that a reader has read, and the partition of that record.
type LatestReads = BTreeMap<(i32, Topic, Rc<str>), (u32, i32)>;

/// Collects the client impact of a run from its facts. [`ClientAccounting::report`] summarizes the impact.
#[derive(Clone, Debug, Default)]
pub struct ClientAccounting {
    since: Micros,
    /// The number of the fact that should come first, until one has come.
    awaited_first_fact: Option<u64>,
    tallies: Tallies,
    audit: Audit,
    leaders: Leaders,
    coordinator_state: CoordinatorState,
    dead_letters: DeadLetters,
    holes: Holes,
    topic_ids: TopicIds,
    partitions: SortedMap<TopicPartition, PartitionAccount>,
    deleted: Vec<DeletedPartition>,
    unacked: SortedMap<RecordId, UnackedRecord>,
    writes: SortedMap<(NodeId, TopicPartition), ExternalWrites>,
    has_external_writes: bool,
    /// For each producer and partition, the time from the first to the latest write that has failed since the latest ack.
    failing: SortedMap<(NodeId, Option<TopicPartition>), ClientWait>,
    /// The groups of each consumer, most recently joined last. An external client can be in several groups if several programs share its
    /// client id. The list is empty for a consumer that only keeps its offsets in a group.
    groups: SortedMap<NodeId, Vec<Rc<str>>>,
    /// The group that keeps the offsets of each consumer that assigns its partitions itself.
    offset_groups: SortedMap<NodeId, Rc<str>>,
    /// The start of each simulated consumer that has not been assigned a partition yet. Records wait for it from then on.
    starting: SortedMap<NodeId, Micros>,
    /// The time at which each external client connected. Its first write removes the entry, and so does its disconnect as a consumer.
    connected_at: SortedMap<NodeId, Micros>,
    /// The time at which each external client sent its latest batch for a partition.
    last_batches: SortedMap<(NodeId, TopicPartition), Micros>,
    /// The groups without members. Only the offsets of such a group can be reset.
    empty_groups: BTreeSet<Rc<str>>,
    /// The partitions that each external client was reading when it disconnected, while its group was unknown.
    ended_reads: BTreeSet<(NodeId, TopicPartition)>,
    /// The groups in which a member's session has expired.
    groups_with_expiry: BTreeSet<Rc<str>>,
    /// The external clients that have left a group, each with that group.
    former_members: BTreeSet<(NodeId, Rc<str>)>,
    /// The time at which each producer first asked for a commit that has not been confirmed.
    committing: SortedMap<(NodeId, Rc<str>), Micros>,
    /// The time of the latest ack in the open transaction of each external producer.
    transaction_acks: SortedMap<(NodeId, Rc<str>), Micros>,
    /// The clients for which a fault has struck a request that precedes writes.
    delayed_starts: BTreeSet<NodeId>,
    /// The names of the share groups. In a share group, several members read the same partition.
    shared: Vec<Rc<str>>,
    /// The group that a member has just left voluntarily.
    left: Option<Rc<str>>,
    order: SortedMap<ReportedClient, LatestReads>,
    /// The external clients.
    outside: BTreeSet<NodeId>,
    /// The nodes that were killed, except external clients whose process has ended. The other external clients were only disconnected.
    /// Each has the time of its latest kill.
    killed: SortedMap<NodeId, Micros>,
    subscriptions: subscriptions::Subscriptions,
    /// The entries of `committing` that are for the offsets of a transaction, and not for its end.
    adding_offsets: BTreeSet<(NodeId, Rc<str>)>,
    /// The `max.block.ms` of each simulated producer's latest commit.
    commit_limits: SortedMap<NodeId, Micros>,
    /// The time until which a fault delays a request.
    delayed_until: Micros,
    unsimulated: BTreeSet<Rc<str>>,
    /// The time at which an external client last disconnected.
    last_disconnect_at: Micros,
    /// How often each client got each error.
    errors: SortedMap<(&'static str, NodeId), u64>,
    /// The first fact of each fault, and the origin of the latest one.
    faults: Vec<FactAt>,
    last_fault_origin: Option<Origin>,
    /// A fault of a link, by the end with the higher id: the command's name, and the other end.
    link_faults: SortedMap<NodeId, (&'static str, NodeId)>,
    expired: Vec<i32>,
    has_silent_failure: bool,
    /// What was already lost when accounting began.
    lost_before: SortedMap<TopicPartition, Losses>,
    /// How many records the streams had left out by then.
    omitted_before: u64,
    earlier_run: Option<EarlierRun>,
}

impl ClientAccounting {
    /// Like [`ClientAccounting::begin`], but also counts the harm from now on that shows only together with the `earlier_run`.
    pub fn begin_after(world: &World, earlier_run: Option<EarlierRun>) -> ClientAccounting {
        ClientAccounting { earlier_run, ..ClientAccounting::begin(world) }
    }

    /// Starts accounting at the world's current time, for all clients that are producing or consuming.
    pub fn begin(world: &World) -> ClientAccounting {
        let mut account = ClientAccounting {
            since: world.now,
            awaited_first_fact: Some(world.fact_count),
            omitted_before: world.omitted_stream_records,
            audit: Audit::begin(world),
            leaders: Leaders::begin(world),
            coordinator_state: CoordinatorState::begin(world),
            holes: Holes::begin(world),
            outside: world.outside_clients().map(|(node, _)| *node).collect(),
            lost_before: world.ledger.all_losses(world).map(|(partition, losses)| (partition.clone(), losses)).collect(),
            ..ClientAccounting::default()
        };
        for (node, producer) in world.producers().filter(|(node, _)| world.is_up(**node)) {
            account.tallies.clients.insert(ReportedClient::Producer(*node), ClientStats::default());
            for sent in world.ledger.recent_sends(*node).filter(|sent| !sent.is_complete() && producer.client.has_sent(sent.record)) {
                account.unacked.insert(
                    sent.record,
                    UnackedRecord { partition: sent.partition.clone(), key: sent.key.clone(), since: world.now, is_stored: false },
                );
            }
        }
        for (node, consumer) in world.consumers().filter(|(node, _)| world.is_up(**node)) {
            let group = consumer.group.as_ref().filter(|_| matches!(consumer.subscription, SubscriptionSpec::Topics(_)));
            account.join(*node, group);
            account.subscriptions.assign(world.now, *node, consumer.group.as_ref(), consumer.subscription.assigned());
            if let (SubscriptionSpec::Partitions(partitions), Some(group)) = (&consumer.subscription, &consumer.group) {
                partitions.iter().for_each(|partition| _ = account.partition(world, partition));
                account.on_reads_for_group(world.now, *node, group, partitions);
            }
            if consumer.client.positions().all(|(_, position)| position.valid_offset().is_none()) {
                account.starting.insert(*node, world.now);
            }
            for (partition, position) in consumer.client.positions() {
                account.init_reader(world, *node, partition, position.valid_offset());
            }
        }
        for (node, client) in world.outside_clients().filter(|(node, _)| world.is_up(**node)) {
            for (partition, write) in &client.writes {
                account.partition(world, partition);
                account.tallies.clients.entry(ReportedClient::Producer(*node)).or_default();
                let writes = ExternalWrites { open: write.open, waits_since: write.waits_since.map(|_| world.now), ..Default::default() };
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
            for partition in share.topics.iter().flat_map(|topic| world.partitions(topic)) {
                let shared = world.share_partition(&share.group, &partition).filter(|shared| shared.is_loaded);
                let mut reader = ReaderProgress::new(world.now);
                reader.next = shared.map(|shared| shared.records().last().map_or(shared.start_offset(), |record| record.offset + 1));
                // A record whose acknowledgement is lost is delivered again.
                let log = world.leader(&partition).and_then(|leader| world.brokers.get(&leader)?.log(&partition));
                for offset in shared.into_iter().flat_map(|of| of.records()).filter(|of| of.delivery_count > 0).map(|of| of.offset) {
                    let epoch = log.and_then(|log| log.batches(offset, offset + 1).next()).map_or(-1, |batch| batch.leader_epoch);
                    if world.ledger.fate(&partition, OffsetAndEpoch { epoch, offset }).read {
                        reader.records.add(OffsetAndEpoch { epoch, offset });
                    }
                }
                account.partition(world, &partition).readers.insert(ReportedClient::Group(share.group.clone()), reader);
            }
        }
        for (node, client) in world.clients.iter().filter(|(node, _)| world.is_up(**node)) {
            client.subscription().into_iter().for_each(|(group, topics)| account.on_subscribed(world.now, *node, group, topics));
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
        for (partition, of) in account.partitions.iter_mut() {
            for (client, reader) in of.readers.iter_mut() {
                reader.waits_since = reader.next.filter(|next| *next < of.end && !reader.is_done).map(|_| world.now);
                if let (ReportedClient::Group(group), Some(next)) = (client, reader.next)
                    && !account.shared.contains(group)
                {
                    account.audit.begin_group(world, group, partition, next, reader.owner);
                }
            }
        }
        account
    }

    /// Registers a consumer's initial position in a partition, if the position is known.
    fn init_reader(&mut self, world: &World, node: NodeId, partition: &TopicPartition, next: Option<i64>) {
        let Some(next) = next else { return };
        let group = self.groups.get(&node).and_then(|groups| groups.last()).or(self.offset_groups.get(&node));
        for client in reads::readers(node, group) {
            let reader = self.partition(world, partition).readers.entry(client).or_insert_with(|| ReaderProgress::new(world.now));
            reader.next = reader.next.max(Some(next));
            reader.read_to = reader.read_to.max(next);
            (reader.last, reader.owner) = (Some((node, world.now)), Some(node));
        }
    }

    fn join(&mut self, consumer: NodeId, group: Option<&Rc<str>>) {
        self.tallies.clients.entry(ReportedClient::Consumer(consumer)).or_default();
        if let Some(group) = group {
            self.tallies.clients.entry(ReportedClient::Group(group.clone())).or_default();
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

    fn count_error(&mut self, client: NodeId, error: &'static str) {
        *self.errors.entry((error, client)).or_default() += 1;
    }

    /// Takes over the external clients of the stored world that a run begins with. No fact tells that they have connected.
    pub(crate) fn on_stored_world(&mut self, world: &World) {
        self.outside.extend(world.outside_clients().map(|(node, _)| *node));
    }

    /// Notes a doubt about the recording itself, which none of its facts shows.
    pub(crate) fn add_gap(&mut self, gap: Finding) {
        self.tallies.findings.add(gap, 1, None);
    }

    /// Processes the facts that have just been drained from `world`.
    pub fn on_facts(&mut self, world: &World, facts: &[TraceEntry]) {
        let first = world.fact_count - facts.len() as u64;
        (first..).zip(facts).for_each(|(number, entry)| self.on_fact(number, entry));
    }

    /// Processes the next fact of the run. `number` is the fact's sequence number.
    pub fn on_fact(&mut self, number: u64, entry: &TraceEntry) {
        let (at, node) = (entry.at, entry.node);
        let when = FactAt { at, fact: number };
        if self.awaited_first_fact.take().is_some_and(|first| first < number) {
            self.tallies.findings.add(Finding::BeginningDiscarded, 1, None);
        }
        self.earlier_run.iter_mut().for_each(|earlier| earlier.on_fact(number, entry));
        self.topic_ids.on_fact(&entry.fact);
        if self.topic_ids.is_about_deleted_log(&entry.fact) {
            return;
        }
        if let Fact::RecordsRead { partition, first_offset, records, .. } = &entry.fact
            && self.topic_ids.is_read_of_former_topic(&entry.fact)
        {
            // Rereads are not tracked after the deletion, and the consumer may apply its new position to a new topic.
            if self.audit.on_read_of_former_topic(when, entry) || !self.topic_ids.is_free(&partition.topic) {
                let case = WorstCase::of_record(partition, *first_offset, Some(when), at);
                let case = WorstCase { client: Some(ReportedClient::Consumer(node)), ..case };
                self.tallies.findings.add(Finding::ReadOfFormerTopic, *records as u64, Some(case));
            }
            self.tallies.partition(partition).read += *records as u64;
            for client in reads::readers(node, self.group_of(node, partition, *first_offset).as_ref()) {
                self.tallies.clients.entry(client).or_default().read += *records as u64;
            }
            return;
        }
        if let Fact::OffsetsCommitted { group, offsets, producer_id: Some(producer_id) } = &entry.fact {
            self.find_readers_of_transaction(at, group, offsets, *producer_id);
        }
        if let Some((partition, overwrite)) = Overwrite::of(at, &entry.fact) {
            self.on_overwrite(partition, overwrite);
        }
        if let Fact::TopicCreated { topic, .. } = &entry.fact {
            self.on_topic_created(when, topic);
        }
        if let Fact::TopicDeleted { topic } = &entry.fact {
            self.note_outages_at_deletion(when, topic);
        }
        self.holes.on_fact(number, entry);
        self.leaders.on_fact(when, entry);
        self.coordinator_state.on_fact(&entry.fact);
        self.dead_letters.on_fact(&entry.fact);
        let first_sent = self.audit.on_fact(when, entry);
        self.on_write_fact(when, entry, first_sent);
        self.measure_silences(when, entry);
        self.count_fault(when, entry);
        match &entry.fact {
            // A network error is counted once for the `ConnectionLost` fact, not for each request on the connection.
            Fact::RequestFailed { partition: Some(partition), error: Some(error @ ErrorCode::OffsetOutOfRange), .. } => {
                self.count_error(node, error.name());
                self.on_out_of_range(node, partition);
            }
            Fact::RequestFailed { error: Some(error), .. } if *error != ErrorCode::NetworkException => self.count_error(node, error.name()),
            Fact::Connected => {
                self.outside.insert(node);
                self.connected_at.entry(node).or_insert(at);
            }
            // A producer may share its client id with a consumer that starts later.
            Fact::BatchSent { .. } => _ = self.connected_at.remove(&node),
            Fact::FaultInjected { fault: RequestFault::Delay(CallPart::Request, by), .. } => {
                self.delayed_until = self.delayed_until.max(at + by)
            }
            // The new process may have another group than the previous one with this name, or none.
            Fact::ConsumerStarted { group, assigned, .. } => {
                self.on_consumer_started(at, node, group.as_ref(), assigned);
                self.groups.remove(&node);
                self.offset_groups.remove(&node);
            }
            Fact::TransactionDecided { by: TransactionEndReason::TimedOut | TransactionEndReason::Fenced, .. } => {
                self.tallies.add_failed_transaction(when)
            }
            Fact::Subscribed { group, topics } => self.on_subscribed(at, node, group, topics),
            Fact::TopicCreated { topic, partitions, .. } => {
                self.deleted.iter_mut().filter(|of| of.partition.topic == *topic).for_each(|of| _ = of.replaced_at.get_or_insert(at));
                self.audit.on_topic_created(topic, *partitions, &|group| self.subscriptions.is_wanted(group, topic));
                self.inherit_readers(at, topic, *partitions);
            }
            Fact::PartitionsAdded { topic, from, to } => self.on_partitions_added(at, topic, *from..*to),
            // The records of a simulated consumer without a group wait for its restart.
            Fact::Killed if !self.outside.contains(&node) && !self.groups.contains_key(&node) => _ = self.killed.insert(node, at),
            Fact::TransactionFailed { error, .. } => {
                self.tallies.add_failed_transaction(when);
                self.count_error(node, error.name());
                ClientStats::add(&mut self.tallies.clients.entry(ReportedClient::Producer(node)).or_default().errors, error.name(), 1);
            }
            Fact::ConsumerFailed { error } => {
                self.count_error(node, error.name());
                ClientStats::add(&mut self.tallies.clients.entry(ReportedClient::Consumer(node)).or_default().errors, error.name(), 1);
            }
            Fact::Appended { partition, base_offset, last_offset, leader_epoch, records, .. } if !is_internal(&partition.topic) => {
                let of = self.partitions.entry(partition.clone()).or_default();
                let (offsets, stored) = ((*base_offset, *last_offset), when);
                // A deposed leader keeps appending until it learns of the election, and those records are never read.
                if *leader_epoch < of.leader_epoch {
                    of.history.append_lost(*leader_epoch, offsets, stored);
                } else {
                    let unread_from = of.readers.values().filter_map(|reader| reader.next).min().unwrap_or(i64::MAX);
                    of.history.append(*leader_epoch, offsets, stored, unread_from);
                    (of.end, of.leader) = (last_offset + 1, Some(node));
                    self.on_appended(partition, *base_offset, records);
                    self.update_reader_waits(at, partition);
                }
            }
            Fact::BecameLeader { partition, leader_epoch, start_offset, history, .. } if !is_internal(&partition.topic) => {
                let of = self.partitions.entry(partition.clone()).or_default();
                // A broker that was paused can become leader for an epoch that has already ended.
                if *leader_epoch < of.leader_epoch {
                    return;
                }
                of.leader = Some(node);
                self.on_new_leader(when, partition, *leader_epoch, *start_offset, history);
                self.update_reader_waits(at, partition);
            }
            Fact::RecordsRead { partition, records, ranges, .. } => {
                self.on_records_read(number, entry, partition, ranges, *records as u64);
            }
            Fact::OffsetsSkipped { partition, from, to, .. } => self.move_position(at, node, partition, (*from, *to), false),
            Fact::PositionReset { partition, offset } => self.move_position(at, node, partition, (*offset, *offset), true),
            Fact::MemberLeft { group, expired, stays_at_close, .. } => {
                self.left = Some(group.clone()).filter(|_| !expired);
                self.groups_with_expiry.extend(expired.then(|| group.clone()));
                self.on_member_left(group, *expired && !stays_at_close);
            }
            Fact::GroupEmpty { group } => {
                self.empty_groups.insert(group.clone());
                if self.left.take().is_some_and(|left| left == *group) {
                    self.on_group_left(at, group);
                }
            }
            Fact::GroupDeleted { group } => self.on_group_deleted(at, group),
            Fact::MemberJoined { group, .. } => _ = self.empty_groups.remove(group),
            Fact::ResetRequested { group, offsets } => self.on_reset_requested(group, offsets),
            Fact::OffsetsCommitted { group, offsets, producer_id } => self.on_committed(at, group, offsets, producer_id.is_some()),
            Fact::SharePositionLoaded { group, partition, offset, .. } => self.on_share_position(at, group, partition, *offset, true),
            Fact::ShareRecordsDelivered { group, partition, end, .. } => self.on_share_position(at, group, partition, *end, false),
            Fact::PartitionsAssigned { group, partitions, .. } => self.on_assigned(at, node, group, partitions),
            Fact::ReadsForGroup { group, partitions } => self.on_reads_for_group(at, node, group, partitions),
            Fact::PartitionsRevoked { partitions, .. } => self.release(at, node, |partition| partitions.contains(partition)),
            Fact::PollOverdue { .. } => self.release(at, node, |_| true),
            Fact::Killed | Fact::Stopped | Fact::Disconnected => {
                if entry.fact != Fact::Killed {
                    self.on_consumer_closed(at, node);
                }
                self.release(at, node, |_| true);
                if entry.fact != Fact::Killed {
                    self.on_assigning_consumer_left(node);
                    // A consumer without a group gets no assignment.
                    if self.tallies.clients.get(&ReportedClient::Consumer(node)).is_some_and(|tally| tally.read > 0) {
                        self.starting.remove(&node);
                    }
                }
                if self.outside.contains(&node) {
                    self.last_disconnect_at = at;
                    self.on_reader_disconnected(node);
                    if self.tallies.clients.contains_key(&ReportedClient::Consumer(node)) {
                        self.connected_at.remove(&node);
                    }
                }
                if entry.fact == Fact::Killed {
                    self.killed.insert(node, at);
                }
            }
            Fact::ProcessKilled => _ = self.killed.remove(&node),
            Fact::AdminRequestOutdated { resource } => {
                let case = WorstCase::of_record(&TopicPartition::new(resource, 0), -1, Some(when), at);
                self.tallies.findings.add(Finding::OutdatedRemoval, 1, Some(case));
            }
            Fact::ConfigNotSimulated { name, .. } => _ = self.unsimulated.insert(name.clone()),
            Fact::BrokerFenced { broker, silent: Some(_) } | Fact::SessionEnded { broker, silent: Some(_) } => self.expired.push(*broker),
            Fact::PowerLost | Fact::Paused => self.has_silent_failure |= (0..FIRST_CONTROLLER).contains(&node.0),
            Fact::LinkCut { from, to, .. } => {
                let (server, peer) = (from.0.min(to.0), from.0.max(to.0));
                self.has_silent_failure |= (0..FIRST_CONTROLLER).contains(&server) && peer >= FIRST_CLIENT;
            }
            Fact::RecordsRemoved { partition, from, to, .. } => self.on_records_removed(at, partition, *from..*to),
            Fact::TopicDeleted { topic } => {
                self.note_unstarted_readers(at, topic);
                let deleted = self.partitions.iter().filter(|(partition, _)| partition.topic == *topic);
                self.deleted.extend(deleted.map(|(partition, of)| DeletedPartition {
                    partition: partition.clone(),
                    account: of.clone(),
                    at,
                    replaced_at: None,
                }));
                self.partitions.retain(|partition, _| partition.topic != *topic);
            }
            _ => {}
        }
    }

    fn on_overwrite(&mut self, partition: &TopicPartition, overwrite: Overwrite) {
        self.rename_earlier_losses(partition, overwrite);
        if self.audit.on_overwrite(partition, overwrite) {
            self.rename(partition, overwrite);
        }
    }

    /// Records the doubts about the partitions that have no leader when their topic is deleted. No election will resolve them.
    fn note_outages_at_deletion(&mut self, when: FactAt, topic: &Topic) {
        for outage in self.leaders.outages(when.at).filter(|outage| outage.partition.topic == *topic) {
            let at_risk = self.audit.unreplicated(&outage.partition);
            let case = at_risk.lowest().map(|first| WorstCase::of_record(&outage.partition, first.offset, Some(when), when.at));
            self.tallies.findings.add(Finding::DeletedUnreplicated, at_risk.len(), case);
            self.tallies.findings.add(Finding::DeletedOffline, 1, Some(outage));
        }
    }

    /// Handles a new topic. If it replaces one that the controllers have lost, it uses the same offsets and epochs again.
    fn on_topic_created(&mut self, when: FactAt, topic: &Topic) {
        for (partition, written) in self.audit.lost_partitions(topic) {
            self.on_new_leader(when, &partition, 0, 0, &[]);
            self.update_reader_waits(when.at, &partition);
            for overwrite in Overwrite::of_lost_topic(&written) {
                self.rename_earlier_losses(&partition, overwrite);
                self.rename(&partition, overwrite);
            }
        }
    }

    fn rename_earlier_losses(&mut self, partition: &TopicPartition, overwrite: Overwrite) {
        if let Some(Losses { gone, acknowledged, read }) =
            self.lost_before.get_mut(partition).filter(|of| of.gone.overlaps(overwrite.offsets))
        {
            [gone, acknowledged, read].into_iter().for_each(|records| overwrite.rename_all(records));
        }
    }

    fn rename(&mut self, partition: &TopicPartition, overwrite: Overwrite) {
        self.audit.rename(partition, overwrite);
        self.holes.on_overwrite(partition, overwrite);
        let of = self.partitions.entry(partition.clone()).or_default();
        of.history.on_overwrite(overwrite);
        of.readers.iter_mut().for_each(|(_, reader)| {
            [&mut reader.records, &mut reader.replayed].into_iter().for_each(|records| overwrite.rename_all(records));
        });
    }

    /// Notes the first fact of a fault. One command, such as `isolate`, can cause several facts.
    fn count_fault(&mut self, when: FactAt, entry: &TraceEntry) {
        let is_fault = match entry.fact {
            Fact::Stopped => entry.node.0 < FIRST_CLIENT,
            Fact::ReplicaFailed { .. } => entry.cause == TraceCause::Command,
            _ => entry.fact.kind() == FactKind::Fault,
        };
        let is_same = self.last_fault_origin == Some(entry.origin) && self.faults.last().is_some_and(|last| last.at == when.at);
        if let Fact::LinkCut { from, to, .. } | Fact::LinkSlowed { from, to, .. } = entry.fact {
            let verb = if matches!(entry.fact, Fact::LinkCut { .. }) { "cut" } else { "slow" };
            self.link_faults.insert(from.max(to), (verb, from.min(to)));
        }
        if is_fault && !is_same {
            self.faults.push(when);
            self.last_fault_origin = Some(entry.origin);
        }
    }

    /// The faults of links to clients that never came. Such a name is accepted, because the client could have connected later.
    pub fn faults_without_client<'a>(&'a self, world: &'a World) -> impl Iterator<Item = String> {
        let absent = self
            .link_faults
            .iter()
            .filter(|(node, _)| node.0 >= FIRST_CLIENT && !world.clients.contains_key(node) && !self.outside.contains(node));
        absent.map(|(client, (verb, other))| format!("{verb} {} {}", other.0, world.name(*client)))
    }

    /// The groups and the consumers without a group that have unread records, once for each partition.
    pub fn waiting_readers(&self) -> impl Iterator<Item = &ReportedClient> {
        let readers = self.partitions.values().flat_map(|of| &of.readers);
        readers.filter(|(client, reader)| reader.waits_since.is_some() && is_independent(&self.groups, client)).map(|(client, _)| client)
    }

    /// Whether a reader has not read all records that a topic had when it last got more partitions.
    pub(crate) fn has_unread_from_before_growth(&self, world: &World, topic: &Topic) -> bool {
        let unstarted = self.unstarted_consumers(world);
        self.partitions.iter().filter(|(partition, of)| partition.topic == *topic && of.end_at_growth > 0).any(|(partition, of)| {
            unstarted.iter().any(|(_, other)| other == partition)
                || of.readers.values().any(|reader| reader.waits_since.is_some() && reader.read_to < of.end_at_growth)
        })
    }

    /// Whether clients cannot reach a leader of some partition at `now`.
    pub fn has_offline(&self, now: Micros) -> bool {
        self.leaders.outages(now).next().is_some()
    }

    /// Whether any record that was sent has neither been acknowledged nor been reported as failed.
    pub fn has_unacknowledged(&self) -> bool {
        !self.unacked.is_empty() || self.audit.has_unacknowledged()
    }

    /// The longest time until `now` in which clients could not reach a leader of a partition.
    pub(crate) fn longest_outage(&self, partition: &TopicPartition, now: Micros) -> Micros {
        self.leaders.longest_outage(partition, now)
    }

    /// Whether any client started waiting before the time `at` and is still waiting. A client waits if it lacks an ack or has unread
    /// records.
    pub fn has_waited_since(&self, at: Micros) -> bool {
        self.unacked.values().any(|open| open.since < at)
            || self.partitions.values().flat_map(|of| of.readers.values()).any(|reader| reader.waits_since.is_some_and(|since| since < at))
    }
}
