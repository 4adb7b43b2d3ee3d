//! Builds the values of [`super::view`] from a world.

use super::control::time_since_heartbeat;
use super::layout::LayoutMode;
use super::memory::SceneHistory;
use super::topics::{TopicChoice, topics_in_view};
use super::view::*;
use super::{health, outside, share, strain};
use crate::cluster::{ADMIN, ConsumerNode};
use crate::kafka::broker::replica::{Replica, ReplicaRole};
use crate::kafka::broker::{Broker, BrokerState as State};
use crate::kafka::clients::producer::Partitioner;
use crate::kafka::group::state::GroupState;
use crate::kafka::log::Log;
use crate::kafka::metadata::MetadataImage;
use crate::kafka::metadata::registration::{NO_LEADER, PartitionRegistration};
use crate::kafka::record::{BatchKind, Topic, TopicPartition, is_internal};
use crate::kafka::zookeeper::ZOOKEEPER;
use crate::ledger::{Fate, LedgerSend, OffsetAndEpoch, SendStatus};
use crate::sim::{NodeId, SECOND, SortedMap};
use crate::terminal::names;
use crate::world::World;
use std::rc::Rc;

/// How long truncated records stay visible, in cluster time.
const TRUNCATION_DISPLAY_DURATION: i64 = SECOND;
/// With more partitions than this, records are too small to see and are left out.
const MAX_PARTITIONS_WITH_CELLS: usize = 24;
/// The maximum number of network links to draw. If the cluster could have more, only links with non-default settings are drawn.
const MAX_LINK_LINES: usize = 200;
/// The number of records drawn for a replica whose log ends before the visible offset range. Without them, a dead broker's row would look
/// empty, as if its disk had been wiped.
const LAGGING_REPLICA_RECORDS: i64 = 3;
/// How many records a producer's card lists.
const MAX_LISTED_OUTCOMES: usize = 3;

/// What the view depends on besides the world.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ViewOptions {
    /// The number of record slots drawn per replica, including the slot to be written next ([`super::layout::Layout::slots`]).
    pub slots: usize,
    /// The highlighted record.
    pub record: Option<(TopicPartition, OffsetAndEpoch)>,
    /// The log end offsets of the run shown beside this one. They are used to align the offsets of both runs in the same slots.
    pub aligned_end_offsets: SortedMap<TopicPartition, i64>,
    /// If set, only this partition and the brokers that host it are shown.
    pub only_partition: Option<TopicPartition>,
    /// The port on which external clients reach each broker.
    pub ports: SortedMap<i32, u16>,
    /// The layout that limits how many topics are in view. If `None`, all topics are in view.
    pub topics_fit: Option<LayoutMode>,
    /// The topics that the user has picked. They apply only if not all topics fit.
    pub picked_topics: Option<Rc<[Topic]>>,
    /// The topic that the user has named last. If the records of all topics can't be drawn, it comes first.
    pub named_topic: Option<Topic>,
    pub shows_text: bool,
    pub is_above_panel: bool,
}

impl Default for ViewOptions {
    fn default() -> Self {
        ViewOptions {
            slots: 7,
            record: None,
            aligned_end_offsets: SortedMap::new(),
            only_partition: None,
            ports: SortedMap::new(),
            topics_fit: None,
            picked_topics: None,
            named_topic: None,
            shows_text: false,
            is_above_panel: false,
        }
    }
}

/// The highest log end offset of each partition in the two worlds.
pub fn max_end_offsets(worlds: [&World; 2]) -> SortedMap<TopicPartition, i64> {
    let mut ends = SortedMap::new();
    for world in worlds {
        for (name, topic) in world.metadata().into_iter().flat_map(|image| &image.topics).filter(|(name, _)| !is_internal(name)) {
            for partition in (0..topic.partitions.len()).map(|number| TopicPartition::new(name, number as i32)) {
                let end = world.brokers.values().filter_map(|broker| broker.log(&partition)).map(Log::end_offset).max().unwrap_or(0);
                let furthest = ends.entry(partition).or_insert(end);
                *furthest = end.max(*furthest);
            }
        }
    }
    ends
}

/// Builds the view of the cluster that the page draws.
pub fn build_cluster_view(world: &World, memory: &SceneHistory, options: &ViewOptions) -> ClusterView {
    let image = world.metadata();
    let (mut topics, has_topic_picker) = image.map(|image| topics(world, image, memory, options)).unwrap_or_default();
    if let Some(only) = &options.only_partition {
        topics.iter_mut().for_each(|topic| topic.partitions.retain(|partition| partition.partition == *only));
        topics.retain(|topic| !topic.partitions.is_empty());
    }
    let is_shown = |broker: &&Broker| {
        options.only_partition.is_none() || topics.iter().any(|topic| topic.partitions[0].replica_on(broker.id).is_some())
    };
    let outside::OutsideClients { applications, cards, more_cards, readers } = outside::read(world);
    let (members, free): (Vec<_>, Vec<_>) = readers.into_iter().partition(|(group, _)| group.is_some());
    let members = members.into_iter().filter_map(|(group, member)| Some((group?, member))).collect();
    let groups = groups(world, members);
    let alone = world.consumers().filter(|(node, c)| c.group.is_none() || world.has_group_type_conflict(**node));
    let refused = world.share_consumers().filter(|(node, _)| world.has_group_type_conflict(**node));
    let ungrouped = alone.map(|(node, c)| consumer(world, *node, c, &[])).chain(refused.map(|(node, c)| share::member(world, *node, c)));
    let mut view = ClusterView {
        controllers: controllers(world),
        brokers: world.brokers.values().filter(is_shown).map(|b| broker(world, b, &topics, options)).collect(),
        producers: producers(world),
        groups,
        ungrouped: ungrouped.chain(free.into_iter().map(|(_, reader)| reader)).collect(),
        applications,
        outside: cards,
        more_outside: more_cards,
        links: Vec::new(),
        lagging: Vec::new(),
        health: HealthCounts::default(),
        topics,
        has_topic_picker,
        shows_text: options.shows_text,
        is_above_panel: options.is_above_panel,
    };
    super::terminal::adapt_clients(world, &mut view);
    view.links = links(world, &view);
    view.lagging = health::lagging_readers(&view, memory, world.now);
    view.health = health::health_counts(world, &view.lagging);
    view
}

fn controllers(world: &World) -> Vec<ControllerView> {
    let active = world.active_controller().map(|c| c.id);
    let of = |c: &crate::kafka::controller::Controller| ControllerView {
        id: c.id,
        up: world.is_up(NodeId(c.id)),
        paused: world.is_paused(NodeId(c.id)),
        active: active == Some(c.id),
        role: c.quorum.role,
        epoch: c.quorum.epoch,
        leader: c.quorum.leader,
        voted: c.quorum.voted,
        metadata_offset: c.log().end_offset() - 1,
        high_watermark: c.quorum.high_watermark,
        zookeeper: None,
        rack: world.rack_of(NodeId(c.id)),
        combined_with: Some(world.process_of(NodeId(c.id)).0).filter(|broker| *broker != c.id),
    };
    if let Some(zookeeper) = &world.zookeeper {
        return vec![ControllerView {
            id: ZOOKEEPER.0,
            up: world.is_up(ZOOKEEPER),
            paused: world.is_paused(ZOOKEEPER),
            active: world.is_up(ZOOKEEPER) && zookeeper.controller.is_some(),
            role: crate::kafka::controller::quorum::QuorumRole::Leader,
            epoch: zookeeper.controller_epoch,
            leader: None,
            voted: None,
            metadata_offset: zookeeper.image.end_offset,
            high_watermark: zookeeper.image.end_offset,
            zookeeper: Some(zookeeper.controller.map_or(NO_LEADER, |(broker, _)| broker)),
            rack: None,
            combined_with: None,
        }];
    }
    world.controllers.values().map(of).collect()
}

fn broker(world: &World, broker: &Broker, topics: &[TopicColumnsView], options: &ViewOptions) -> BrokerView {
    let node = NodeId(broker.id);
    let registration = world.metadata().and_then(|m| m.brokers.get(&broker.id));
    // A broker without a znode under `/brokers/ids` is treated as fenced.
    let fenced = registration.map_or(broker.zk.is_some() || !world.is_up(node), |r| r.fenced);
    let state = if !world.is_up(node) {
        BrokerStatus::Down
    } else if world.is_paused(node) {
        BrokerStatus::Paused
    } else {
        match broker.state {
            State::NotRunning => BrokerStatus::Down,
            State::ControlledShutdown => BrokerStatus::Stopping,
            State::Starting => BrokerStatus::Starting,
            State::Running if fenced => BrokerStatus::Fenced,
            State::Running => BrokerStatus::Alive,
        }
    };
    let leads = topics.iter().flat_map(|t| &t.partitions).filter(|p| p.leader == Some(broker.id)).map(|p| p.partition.clone()).collect();
    let session =
        time_since_heartbeat(world, broker.id, fenced).map(|passed| (passed.max(0) * 40 / world.session_timeout().max(1)).min(40) as u8);
    let is_simulated = world.created.as_ref().is_none_or(|cluster| cluster.start_ms.is_none());
    BrokerView {
        id: broker.id,
        port: options.ports.get(&broker.id).copied().or(u16::try_from(names::port(broker.id)).ok().filter(|_| is_simulated)),
        state,
        fenced,
        controller: broker.is_zk_controller(),
        combined_with: world.combined_controller(node).map(|controller| controller.0),
        rack: broker.rack.clone(),
        leads,
        session,
        disk_latency: broker.disk.latency,
        disk_use: strain::disk_use(world, broker),
    }
}

/// The topics, and whether there are too many to draw all of them.
fn topics(world: &World, image: &MetadataImage, memory: &SceneHistory, options: &ViewOptions) -> (Vec<TopicColumnsView>, bool) {
    let mut shown: Vec<_> = image.topics.iter().filter(|(name, _)| !is_internal(name)).collect();
    // Sort by creation order, so that adding a topic doesn't move the others.
    shown.sort_by_cached_key(|(_, topic)| topic.id);
    let sizes: Vec<_> = shown.iter().map(|(name, topic)| (*name, topic.partitions.len())).collect();
    let choice =
        TopicChoice { picked: options.picked_topics.as_deref(), named: options.named_topic.as_ref(), shows_text: options.shows_text };
    let in_view = options.topics_fit.and_then(|mode| topics_in_view(world, &sizes, mode, choice));
    let is_in_view = |name: &Topic| in_view.as_ref().is_none_or(|names| names.contains(name));
    let columns: usize = sizes.iter().filter(|(name, _)| is_in_view(name)).map(|(_, partitions)| partitions).sum();
    let is_small = sizes.iter().map(|(_, partitions)| partitions).sum::<usize>() <= MAX_PARTITIONS_WITH_CELLS;
    let topics = shown
        .into_iter()
        .map(|(name, topic)| {
            let (min_insync_replicas, is_in_view) = (world.min_insync_replicas(name), is_in_view(name));
            let with_cells = is_small || is_in_view && columns <= MAX_PARTITIONS_WITH_CELLS;
            let partition = |(i, r): (usize, &Rc<PartitionRegistration>)| {
                partition(world, &TopicPartition::new(name, i as i32), r, min_insync_replicas, memory, options, with_cells)
            };
            TopicColumnsView {
                name: name.clone(),
                replication_factor: topic.partitions.first().map_or(0, |r| r.replicas.len() as i32),
                min_insync_replicas,
                is_in_view,
                partitions: topic.partitions.iter().enumerate().map(partition).collect(),
            }
        })
        .collect();
    (topics, in_view.is_some())
}

fn partition(
    world: &World,
    partition: &TopicPartition,
    registration: &PartitionRegistration,
    min_insync_replicas: i32,
    memory: &SceneHistory,
    options: &ViewOptions,
    with_cells: bool,
) -> PartitionView {
    // Sort the ISR in assignment order, because the first live replica in that order would be the next leader.
    let mut isr = registration.isr.clone();
    isr.sort_by_cached_key(|id| registration.replicas.iter().position(|replica| replica == id));
    let brokers: Vec<&Broker> =
        world.brokers.values().filter(|b| registration.replicas.contains(&b.id) || b.replicas.contains_key(partition)).collect();
    let end = brokers.iter().filter_map(|b| b.log(partition)).map(Log::end_offset).max().unwrap_or(0);
    let end = end.max(options.aligned_end_offsets.get(partition).copied().unwrap_or(0));
    let base = (end - (options.slots as i64 - 1)).max(0);
    let leader_end = brokers.iter().find(|b| b.id == registration.leader).and_then(|b| b.log(partition)).map_or(0, Log::end_offset);
    let window = (base, leader_end);
    let logs = brokers.iter().map(|b| Rc::new(replica(world, b, partition, registration, window, memory, options, with_cells))).collect();
    PartitionView {
        partition: partition.clone(),
        leader: (registration.leader != NO_LEADER).then_some(registration.leader),
        leader_epoch: registration.leader_epoch,
        partition_epoch: registration.partition_epoch,
        elr: registration.elr.clone(),
        last_known_elr: registration.last_known_elr.clone(),
        adding: registration.adding_replicas.clone(),
        removing: registration.removing_replicas.clone(),
        under_min_isr: (isr.len() as i32) < min_insync_replicas.min(registration.replicas.len() as i32),
        counted_in: [HealthCounter::UnderReplicated, HealthCounter::Offline, HealthCounter::UnderMinIsr]
            .into_iter()
            .filter(|counter| health::counts(*counter, registration, min_insync_replicas))
            .collect(),
        isr,
        replicas: registration.replicas.clone(),
        logs,
    }
}

#[allow(clippy::too_many_arguments)]
fn replica(
    world: &World,
    broker: &Broker,
    partition: &TopicPartition,
    registration: &PartitionRegistration,
    (common_base, leader_end): (i64, i64),
    memory: &SceneHistory,
    options: &ViewOptions,
    with_cells: bool,
) -> ReplicaView {
    let live = broker.replicas.get(partition);
    let empty = Log::default();
    let log = broker.log(partition).unwrap_or(&empty);
    let is_far_behind = log.end_offset() <= common_base && common_base > 0;
    let base = if is_far_behind { (log.end_offset() - LAGGING_REPLICA_RECORDS).max(0) } else { common_base };
    let up = world.is_up(NodeId(broker.id));
    let role = match live.map(|r| (&r.role, r.partition_epoch)) {
        Some((_, -1)) => DisplayedRole::Unknown,
        Some((ReplicaRole::Leader(_), _)) => DisplayedRole::Leader,
        Some((ReplicaRole::Follower { .. }, _)) => DisplayedRole::Follower,
        None if up => DisplayedRole::Unknown,
        None if memory.was_leader(broker.id, partition) == Some(true) => DisplayedRole::WasLeader,
        None => DisplayedRole::WasFollower,
    };
    // A stopped broker has only its checkpointed high watermark, which is too stale to mark records as pending.
    let high_watermark = live.map_or_else(|| broker.disk.high_watermarks.get(partition).copied().unwrap_or(0), |r| r.high_watermark);
    let mut cells = Vec::new();
    if with_cells {
        for batch in log.batches(base.max(log.start_offset()), log.end_offset()) {
            for (offset, record) in batch.iter_from(base) {
                let position = OffsetAndEpoch { epoch: batch.leader_epoch, offset };
                let data = matches!(batch.kind, BatchKind::Data | BatchKind::Transactional);
                cells.push(CellView {
                    offset,
                    leader_epoch: batch.leader_epoch,
                    record: record.id,
                    key: record.key.clone().filter(|_| data),
                    value: record.value.clone().filter(|_| data),
                    kind: batch.kind,
                    // A follower learns the high watermark only with its next fetch, after the record is already committed.
                    pending: live.is_some() && offset >= high_watermark && !world.ledger.is_committed(partition, position),
                    is_manual: record.id.is_some_and(|id| world.is_sent_manually(id)),
                    mark: options.record.as_ref().is_some_and(|(p, at)| p == partition && *at == position).then_some(CellMark::Safe),
                });
            }
        }
        if let Some(cut) = memory.last_truncation(broker.id, partition).filter(|cut| world.now - cut.at <= TRUNCATION_DISPLAY_DURATION) {
            let gone = cut.to.max(log.end_offset()).max(base)..cut.from.min(base + options.slots as i64);
            let lost = |offset| world.ledger.lost_after_ack().find(|(of, position)| *of == partition && position.offset == offset);
            cells.extend(gone.map(|offset| CellView {
                offset,
                leader_epoch: lost(offset).map_or(-1, |(_, position)| position.epoch),
                record: None,
                key: None,
                value: None,
                kind: BatchKind::Data,
                pending: false,
                is_manual: false,
                mark: Some(CellMark::Truncated),
            }));
        }
    }
    let is_fetching = live.is_some_and(|replica| is_fetching(world, broker.id, replica));
    ReplicaView {
        broker: broker.id,
        partition: partition.clone(),
        role,
        is_fetching,
        leader_epoch: live.map_or(log.latest_epoch(), |r| r.leader_epoch),
        in_isr: registration.isr.contains(&broker.id),
        listing: replica_listing(registration, broker.id),
        start_offset: log.start_offset(),
        end_offset: log.end_offset(),
        high_watermark,
        epochs: log.epochs.entries().iter().map(|e| (e.epoch, e.start_offset)).collect(),
        base,
        behind: if is_far_behind { (leader_end - log.end_offset()).max(0) } else { 0 },
        has_older_records: log.start_offset() < base && log.end_offset() > log.start_offset(),
        copy: live.filter(|_| is_far_behind && is_fetching).and_then(|replica| strain::copy(world, partition, replica)),
        failing: if role == DisplayedRole::Leader && with_cells { strain::failing_offsets(world, partition) } else { Vec::new() },
        cells,
    }
}

fn is_fetching(world: &World, broker: i32, replica: &Replica) -> bool {
    let ReplicaRole::Follower { leader } = replica.role else { return false };
    let can_send = |from: i32, to: i32| {
        world.is_up(NodeId(from)) && !world.is_paused(NodeId(from)) && !world.network.link(NodeId(from), NodeId(to)).cut
    };
    !replica.fetch_failed && leader != NO_LEADER && can_send(broker, leader) && can_send(leader, broker)
}

fn replica_listing(registration: &PartitionRegistration, broker: i32) -> ReplicaListing {
    let held = |list: &[i32]| list.contains(&broker);
    if held(&registration.isr) {
        ReplicaListing::InIsr
    } else if held(&registration.elr) {
        ReplicaListing::InElr
    } else if held(&registration.last_known_elr) {
        ReplicaListing::LastKnown
    } else if held(&registration.adding_replicas) {
        ReplicaListing::Adding
    } else {
        ReplicaListing::Out
    }
}

/// What the producer card shows for a record.
pub(super) fn outcome(world: &World, sent: &LedgerSend) -> OutcomeView {
    let partition = sent.partition.clone();
    match &sent.status {
        SendStatus::Sent { retried } => OutcomeView::Sent { partition, retried: *retried },
        SendStatus::Appended(position) => OutcomeView::Waiting { partition, offset: position.offset },
        SendStatus::NoAckRequested => {
            let offset = sent.appended.map(|position| position.offset);
            OutcomeView::Unasked { partition, offset, gone: world.is_silently_lost(sent) }
        }
        SendStatus::Acknowledged(position) => {
            let fate = world.fate(&partition, *position);
            let offset = Some(position.offset);
            match fate {
                Fate { aborted: true, .. } => OutcomeView::Aborted { partition, offset },
                Fate { lost: true, .. } => OutcomeView::Lost { partition, offset },
                _ => OutcomeView::Acknowledged { partition, offset },
            }
        }
        SendStatus::Failed { error, .. } => OutcomeView::Failed { partition: Some(partition), error: error.name().into() },
    }
}

fn producers(world: &World) -> Vec<Rc<ProducerView>> {
    let of = |(node, p): (&NodeId, &crate::cluster::ProducerNode)| {
        let sends = world
            .ledger
            .recent_sends(*node)
            .rev()
            .filter(|sent| sent.is_complete() || p.client.has_sent(sent.record))
            .take(MAX_LISTED_OUTCOMES);
        let mut outcomes: Vec<_> = sends.map(|sent| (sent.record, outcome(world, sent))).collect();
        outcomes.reverse();
        let acks = match p.client.config().acks {
            -1 => "all".into(),
            acks => acks.to_string(),
        };
        Rc::new(ProducerView {
            node: *node,
            name: p.name.clone(),
            acks: acks.into(),
            key_hash: p.client.config().key_hash,
            is_round_robin: p.client.config().partitioner == Partitioner::RoundRobin,
            transaction: p.client.transaction_manager().map(|transactions| transactions.status),
            up: world.is_up(*node),
            paused: world.is_paused(*node),
            outcomes,
            pending: p.client.pending_records(),
            terminal: world.terminals.terminal_of(*node),
            rate: p.rate.as_ref().map(|stream| RateView { count: stream.rate.count, per: stream.rate.per }),
        })
    };
    world.producers().filter(|(node, _)| world.process_of(**node) == **node).map(of).collect()
}

type Members<'a> = Vec<(NodeId, &'a ConsumerNode)>;

/// Builds the group views. `outside` has the external members, each with its group's name.
fn groups(world: &World, outside: Vec<(Rc<str>, ConsumerView)>) -> Vec<Rc<GroupView>> {
    let (sharing, outside): (Vec<_>, Vec<_>) = outside.into_iter().partition(|(name, _)| world.share_group(name).is_some());
    let mut groups: SortedMap<Rc<str>, (Members, Vec<ConsumerView>)> = SortedMap::new();
    for (node, consumer) in world.consumers().filter(|(node, _)| !world.has_group_type_conflict(**node)) {
        if let Some(name) = &consumer.group {
            groups.entry(name.clone()).or_default().0.push((*node, consumer));
        }
    }
    for (name, reader) in outside {
        groups.entry(name).or_default().1.push(reader);
    }
    let read = |(name, (members, outside)): (Rc<str>, (Members, Vec<ConsumerView>))| Rc::new(group(world, &name, &members, outside));
    let mut all: Vec<Rc<GroupView>> = groups.into_iter().map(read).chain(share::groups(world, sharing)).collect();
    // Order the groups by their first member, so that a new group never moves the others.
    all.sort_by_cached_key(|group| group.members.iter().map(|member| member.node).min());
    all
}

/// The state to show for a group that is unknown to its coordinator. Returns `Dead` if the coordinator is up and all members are down, and
/// `None` otherwise.
pub(super) fn unknown_group_state(
    world: &World,
    coordinator: Option<i32>,
    mut members: impl Iterator<Item = NodeId>,
) -> Option<GroupState> {
    let is_over = coordinator.is_some_and(|id| world.is_up(NodeId(id))) && !members.any(|member| world.is_up(member));
    is_over.then_some(GroupState::Dead)
}

fn group(world: &World, name: &Rc<str>, members: &Members, outside: Vec<ConsumerView>) -> GroupView {
    let coordinator = world.coordinator(name);
    let known = coordinator.and_then(|id| world.brokers.get(&id)).and_then(|b| b.groups.group(name));
    let nodes = members.iter().map(|(node, _)| *node).chain(outside.iter().map(|member| member.node));
    let state = known.map(|g| g.state()).or_else(|| unknown_group_state(world, coordinator, nodes));
    let waits_for: Vec<Rc<str>> = known.and_then(|g| g.rebalance_progress()).map(|r| r.missing).unwrap_or_default();
    let client_of = |member: &Rc<str>| match world.outside_clients().find(|(_, client)| client.members.contains_key(member)) {
        Some((_, client)) => Some(client.name.clone()),
        None => known?.client_id_of(member).cloned(),
    };
    let missing: Vec<Rc<str>> = waits_for.iter().filter_map(client_of).collect();
    let member = |(node, c): &(NodeId, &ConsumerNode)| {
        let view = consumer(world, *node, c, &missing);
        // A member, even a dead one, keeps its partitions until the group removes it. A removed member has no partitions, even if its own
        // copy of the assignment still lists some.
        let is_gone = known.is_some_and(|group| group.session_ends_at(&c.name).is_none());
        if is_gone { ConsumerView { positions: Vec::new(), ..view } } else { view }
    };
    let unread = if state == Some(GroupState::Empty) { count_unread(world, coordinator, name, members, &outside) } else { 0 };
    let outside = outside.into_iter().map(|member| ConsumerView { missing: missing.contains(&member.name), ..member });
    let mut members: Vec<ConsumerView> = members.iter().map(member).chain(outside).collect();
    // External members without partitions come last, because a large group has room only for its first members.
    members.sort_by_cached_key(|member| (member.is_outside && member.positions.is_empty(), member.node));
    GroupView { state, generation: known.map_or(-1, |g| g.generation()), coordinator, members, missing, unread, name: name.clone() }
}

/// Counts the group's unread records over all partitions. A record is unread if it is beyond both the read and the committed offsets.
fn count_unread(world: &World, coordinator: Option<i32>, group: &str, members: &Members, outside: &[ConsumerView]) -> i64 {
    let known = coordinator.and_then(|id| world.brokers.get(&id)?.groups.describe(group));
    let committed = known.into_iter().flat_map(|group| group.committed).map(|(partition, committed)| (partition, committed.offset));
    let positions = members.iter().flat_map(|(_, member)| member.client.positions());
    let read = positions.filter_map(|(partition, position)| Some((partition.clone(), position.valid_offset()?)));
    let outside = outside.iter().flat_map(|member| &member.positions).filter_map(|read| Some((read.partition.clone(), read.next?)));
    let mut next: SortedMap<TopicPartition, i64> = SortedMap::new();
    for (partition, offset) in committed.chain(read).chain(outside) {
        let furthest = next.entry(partition).or_insert(offset);
        *furthest = offset.max(*furthest);
    }
    next.iter().filter_map(|(partition, next)| Some((high_watermark(world, partition)? - next).max(0))).sum()
}

fn consumer(world: &World, node: NodeId, consumer: &ConsumerNode, missing: &[Rc<str>]) -> ConsumerView {
    let positions = consumer.client.positions().map(|(partition, at)| position(world, partition, at.valid_offset())).collect();
    ConsumerView {
        node,
        name: consumer.name.clone(),
        is_outside: false,
        members: 1,
        library: None,
        up: world.is_up(node),
        paused: world.is_paused(node),
        polling: consumer.client.is_polling(),
        missing: missing.contains(&consumer.name),
        positions,
        received: consumer.client.received().total_count(),
        unanswered: 0,
        last_value: None,
        failure: strain::failures(consumer).max_by_key(|(at, failure)| (failure.is_blocking(), *at)).map(|(_, failure)| failure),
    }
}

/// A reader's position in a partition, with its lag.
pub(super) fn position(world: &World, partition: &TopicPartition, next: Option<i64>) -> PositionView {
    let lag = next.zip(high_watermark(world, partition)).map_or(0, |(next, end)| (end - next).max(0));
    PositionView { partition: partition.clone(), next, lag, has_stopped: false, failed: None }
}

/// A partition's high watermark according to its leader.
pub fn high_watermark(world: &World, partition: &TopicPartition) -> Option<i64> {
    let leader = world.metadata()?.partition(partition)?.leader;
    world.brokers.get(&leader)?.replicas.get(partition).map(|r| r.high_watermark)
}

/// The network links to draw: from producers to every broker, from consumers to the leaders they read from, between brokers, and every link
/// with non-default settings.
fn links(world: &World, view: &ClusterView) -> Vec<LinkView> {
    // The node pairs to draw, each with whether its network link has non-default settings.
    let mut pairs: SortedMap<(NodeId, NodeId), bool> = SortedMap::new();
    // The limit depends only on node counts, so that a leader change doesn't make all lines appear or disappear.
    let (brokers, clients) = (view.brokers.len(), view.producers.len() + view.outside.len() + view.consumers().count());
    if brokers * (clients + brokers / 2) <= MAX_LINK_LINES {
        for (i, broker) in view.brokers.iter().enumerate() {
            let node = NodeId(broker.id);
            let outside = view.outside.iter().filter(|outside| outside.up).map(|outside| outside.node);
            for writer in view.producers.iter().filter(|p| p.up).map(|p| p.node).chain(outside) {
                pairs.insert((writer, node), false);
            }
            for before in view.brokers.iter().take(i) {
                pairs.insert((NodeId(before.id), node), false);
            }
        }
        for consumer in view.consumers().filter(|c| c.up) {
            for position in &consumer.positions {
                if let Some(leader) = view.partition(&position.partition).and_then(|p| p.leader) {
                    pairs.insert((consumer.node, NodeId(leader)), false);
                }
            }
        }
    }
    for ((a, b), _) in world.network.changed_links().filter(|((a, b), _)| *a != ADMIN && *b != ADMIN) {
        pairs.insert(in_order(world, *a, *b), true);
    }
    let way = |from, to| {
        let link = world.network.link(from, to);
        LinkDirection { cut: link.cut, latency: link.latency, loss: link.loss }
    };
    let line = |((from, to), changed)| {
        let is_down = !world.is_up(from) || !world.is_up(to);
        LinkView { from, to, forward: way(from, to), backward: way(to, from), changed, is_down }
    };
    pairs.into_iter().map(line).collect()
}

/// Orders two nodes as the `from` and `to` of a [`LinkView`].
fn in_order(world: &World, a: NodeId, b: NodeId) -> (NodeId, NodeId) {
    let rank = |n: NodeId| {
        if world.brokers.contains_key(&n.0) {
            1
        } else if n == ZOOKEEPER || world.controllers.contains_key(&n.0) {
            2
        } else {
            0
        }
    };
    if (rank(a), a) <= (rank(b), b) { (a, b) } else { (b, a) }
}
