//! Groups partitions that the faults of a search affect in the same way. A partition depends on few brokers, so the search examines one
//! partition of each class and leaves the other brokers alone.

use super::fault::{CandidateFault, FaultKind};
use super::hash::hash;
use super::traffic::is_repeatable;
use crate::cluster::RateStream;
use crate::kafka::broker::{Broker, LogConfig};
use crate::kafka::config::{self, Scope};
use crate::kafka::fault::partition_matches_name;
use crate::kafka::log::Log;
use crate::kafka::metadata::ConfigResource;
use crate::kafka::metadata::registration::NO_LEADER;
use crate::kafka::record::{OFFSETS_TOPIC, TRANSACTION_TOPIC, TopicPartition};
use crate::language::command::{Command, NodeName, Promise, SubscriptionSpec};
use crate::sim::{EPOCH, MILLISECOND, Micros, NodeId, SortedMap};
use crate::world::World;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The traffic of a search has fewer bytes than this, and no run lasts this many milliseconds longer than its faults.
const LIMIT_MARGIN: i64 = 1_000_000;
/// A record that is alone in its batch takes at most this many bytes beyond its key and value.
pub(super) const MAX_RECORD_OVERHEAD: usize = 100;

/// The minimum ISR of a topic, and those of its limits for flushing, segments and retention that a run can reach. There is one entry for
/// each distinct configuration of the brokers.
type Limits = Vec<[Option<i64>; 8]>;

/// A fault as one partition sees it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Exposure {
    kind: FaultKind,
    /// The affected replicas, as positions in the partition's list of replicas.
    replicas: Vec<usize>,
    /// The other end of a link, if that is not a broker.
    peer: Option<NodeId>,
    /// How many controllers fail too.
    controllers: usize,
    has_active_controller: bool,
}

/// A consumer of a partition. Even members of one group may differ in settings and state.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Reader {
    node: NodeId,
    can_fail: bool,
    /// Whether its group has committed an offset, and whether that is the consumer's position. This decides where a restart resumes.
    committed: Option<bool>,
    /// Whether its position lies outside the leader's log, so that its next fetch resets it.
    is_out_of_range: bool,
    /// Whether it only subscribes to the topic, and no member of its group has been assigned the partition yet.
    is_unassigned: bool,
    /// The position, in the list of replicas, of the broker that coordinates its group.
    coordinator: Option<usize>,
    /// The positions of the replicas in its `client.rack`, from which it may fetch (KIP-392).
    near_replicas: Vec<usize>,
}

/// Everything about a replica that decides what the faults do to its partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct ReplicaState {
    is_leader: bool,
    is_in_isr: bool,
    /// Whether another replica has a longer log.
    is_behind: bool,
    has_unflushed_records: bool,
    is_in_elr: bool,
    is_last_known_leader: bool,
    is_being_added: bool,
    is_being_removed: bool,
    /// Whether its log has an acknowledged record, and whether it lacks one. `None` if it has no log.
    acknowledged: Option<[bool; 2]>,
    /// A hash of its broker's own settings and of the faults that are already in force there.
    condition: u64,
}

/// Everything about a partition that decides what the faults do to it. Partitions that are more easily hurt sort first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PartitionClass {
    is_offline: bool,
    /// Whether an open transaction holds up `read_committed` consumers.
    is_blocked: bool,
    /// How many in-sync replicas are left after the fault that takes most of them, such as that of a rack.
    survivors: usize,
    in_sync: usize,
    min_in_sync: i32,
    /// The size of the ISR below which the controller keeps an ELR. It depends on the topic's partition 0.
    elr_threshold: usize,
    replicas: Vec<ReplicaState>,
    /// Whether the log is compacted and has a tombstone, which a follower can miss.
    has_tombstone: bool,
    /// The partition itself, if compaction has left its replicas with different records. No other partition can stand for it then.
    diverged: Option<TopicPartition>,
    /// For each word of the scenario's waiting `after` and `on` lines that can be a name: whether it names the partition, and which replicas
    /// it names by their broker or by their log directory.
    mentions: Vec<(bool, Vec<usize>)>,
    /// The brokers of the replicas, if a waiting line names a role. Any of them may have that role when the line is due.
    brokers: Option<Vec<i32>>,
    /// The topic's own configurations that can make a difference.
    configs: Vec<(Rc<str>, Rc<str>)>,
    /// A large value can also override a small one of the brokers, so the class has these as they apply.
    limits: Limits,
    faults: BTreeSet<Exposure>,
    readers: BTreeSet<Reader>,
    /// The consumers that have the partition once the scenario's rebalances and waiting lines are over, each with whether it can fail.
    later_readers: Vec<(NodeId, bool)>,
    /// The groups that have committed an offset, also if no member is running, each with whether the log has that offset.
    commits: Vec<(Rc<str>, bool)>,
    /// For each share group: the position, in the list of replicas, of the broker that keeps its state of the partition, and the faults
    /// that affect this state.
    share_states: Vec<(Option<usize>, BTreeSet<Exposure>)>,
    /// For each share group, whether it has stored a start offset. Until then, a new leader applies `share.auto.offset.reset` again.
    has_share_start: Vec<bool>,
    /// The position, in the list of replicas, of a producer's transaction coordinator. Only `class_for` sets it.
    transaction_coordinator: Option<usize>,
    /// Whether a leader accepts any sequence number from the producer, because it has none of its records. Only `class_for` sets it.
    is_new_to_producer: bool,
    /// Whether the producer's metadata names the current leader, or `None` if it names no leader. Only `class_for` sets it.
    has_current_leader: Option<bool>,
}

impl PartitionClass {
    /// Whether a fault affects a replica or a reader of the partition, or a share group's state of it.
    pub(super) fn can_be_hurt(&self) -> bool {
        let has_exposed_state = self.share_states.iter().any(|(_, faults)| !faults.is_empty());
        let mut readers = self.readers.iter().map(|reader| reader.can_fail).chain(self.later_readers.iter().map(|(_, can_fail)| *can_fail));
        !self.faults.is_empty() || has_exposed_state || readers.any(|can_fail| can_fail)
    }

    /// Whether the partition lacks a leader or an in-sync replica, so that a write may fail without any further fault.
    pub(super) fn is_degraded(&self) -> bool {
        self.is_offline || self.in_sync < self.replicas.len()
    }

    /// Whether a waiting line names the partition or one of its replicas. It may move the partition to a broker that can fail.
    pub(super) fn may_change_later(&self) -> bool {
        self.brokers.is_some() || self.mentions.iter().any(|(is_named, replicas)| *is_named || !replicas.is_empty())
    }

    pub(super) fn is_read(&self) -> bool {
        !self.readers.is_empty() || !self.later_readers.is_empty()
    }
}

/// Computes the classes of partitions for one set of faults.
pub(super) struct Classifier<'a> {
    world: &'a World,
    faults_by_node: BTreeMap<NodeId, Vec<&'a CandidateFault>>,
    readers: BTreeMap<TopicPartition, BTreeSet<Reader>>,
    later_readers: BTreeMap<TopicPartition, Vec<NodeId>>,
    commits: BTreeMap<TopicPartition, Vec<(Rc<str>, i64)>>,
    share_groups: BTreeSet<&'a Rc<str>>,
    /// The brokers that can become the transaction coordinator of a producer.
    transaction_brokers: BTreeSet<NodeId>,
    limits: SortedMap<&'a Rc<str>, Limits>,
    /// No record gets this old, in milliseconds.
    unreached_age: i64,
    /// No log gets this many bytes or records.
    unreached_size: i64,
    /// The words of the waiting `after` and `on` lines, each with the nodes that it names.
    deferred_words: Vec<(String, Vec<NodeId>)>,
    /// Whether one of those lines names a role, such as `coordinator:g`.
    has_deferred_role: bool,
}

impl<'a> Classifier<'a> {
    /// `at_rest` is what becomes of `world` without faults, or `None` if it does not matter who reads a partition. The faults of one run
    /// last for at most `duration` in all. The `meanwhile` commands count as waiting lines, unless they only write.
    pub(super) fn new(
        world: &'a World,
        faults: &'a [CandidateFault],
        meanwhile: &[Command],
        at_rest: Option<&World>,
        duration: Micros,
    ) -> Classifier<'a> {
        let with_readers = at_rest.is_some();
        let unreached_age =
            (world.deferred_times().fold(world.now, Micros::max) - EPOCH).saturating_add(duration) / MILLISECOND + LIMIT_MARGIN;
        let unreached_size = unreached_size(world, unreached_age);
        let mut faults_by_node: BTreeMap<NodeId, Vec<&CandidateFault>> = BTreeMap::new();
        for fault in faults {
            fault.nodes.iter().for_each(|node| faults_by_node.entry(*node).or_default().push(fault));
        }
        let mut readers: BTreeMap<TopicPartition, BTreeSet<_>> = BTreeMap::new();
        let mut add = |partition: TopicPartition, node: &NodeId, committed, is_unassigned| {
            if with_readers && world.is_up(*node) {
                let can_fail = faults_by_node.contains_key(node);
                let (replicas, group) = (replicas_of(world, &partition), world.clients.get(node).and_then(|client| client.group()));
                let coordinator = group.and_then(|group| coordinator_replica(world, OFFSETS_TOPIC, group, replicas));
                let rack = world.consumer(*node).and_then(|consumer| consumer.client.config().rack.as_ref());
                let is_near = |id: &i32| rack.is_some() && world.brokers.get(id).is_some_and(|broker| broker.rack.as_ref() == rack);
                let near_replicas = (0..replicas.len()).filter(|at| is_near(&replicas[*at])).collect();
                let position =
                    world.consumer(*node).and_then(|of| of.client.positions().find(|(at, _)| **at == partition)?.1.valid_offset());
                let log = world.leader(&partition).and_then(|id| world.brokers.get(&id)?.log(&partition));
                let is_out_of_range = position.zip(log).is_some_and(|(at, log)| !(log.start_offset()..=log.end_offset()).contains(&at));
                let reader = Reader { node: *node, can_fail, committed, is_out_of_range, is_unassigned, coordinator, near_replicas };
                readers.entry(partition).or_default().insert(reader);
            }
        };
        let mut assigned = BTreeSet::new();
        for (node, consumer) in world.consumers().filter(|(node, _)| with_readers && world.is_up(**node)) {
            let group = consumer.group.as_ref().and_then(|group| world.brokers.get(&world.coordinator(group)?)?.groups.describe(group));
            let offsets: SortedMap<_, _> = group.into_iter().flat_map(|group| group.committed).collect();
            for (partition, position) in consumer.client.positions() {
                let committed = offsets.get(partition).map(|committed| Some(committed.offset) == position.valid_offset());
                add(partition.clone(), node, committed, false);
                assigned.insert((&consumer.group, partition.clone()));
            }
        }
        for (node, consumer) in world.consumers() {
            let SubscriptionSpec::Topics(topics) = &consumer.subscription else { continue };
            let partitions = topics.iter().flat_map(|topic| world.partitions(topic));
            partitions.filter(|one| !assigned.contains(&(&consumer.group, one.clone()))).for_each(|one| add(one, node, None, true));
        }
        let running = || world.share_consumers().filter(|(node, _)| world.is_up(**node));
        let shared: BTreeSet<_> =
            running().flat_map(|(_, share)| share.client.assignment().iter().map(|one| (&share.group, one))).collect();
        for (node, share) in running() {
            share.client.assignment().iter().for_each(|partition| add(partition.clone(), node, None, false));
            let partitions = share.topics.iter().flat_map(|topic| world.partitions(topic));
            partitions.filter(|one| !shared.contains(&(&share.group, one))).for_each(|one| add(one, node, None, true));
        }
        let changes = meanwhile.iter().filter(|command| !is_repeatable(command) && !matches!(command, Command::Rate { .. }));
        let has_deferred_role = world.deferred_lines().chain(changes.clone()).any(names_role);
        let lines: Vec<String> = world.deferred_lines().chain(changes).map(ToString::to_string).collect();
        let with_nodes = |word: &str| {
            let names = Command::parse(&format!("isolate {}", word.rsplit('=').next().unwrap_or(word))).map(|command| command.nodes());
            (word.to_owned(), names.iter().flatten().flat_map(|name| world.nodes(name)).collect())
        };
        let brokers: SortedMap<u64, &Broker> = world.brokers.iter().map(|(id, broker)| (configuration_hash(world, *id), broker)).collect();
        let limits = |of: LogConfig| {
            let values = [
                (of.flush.messages, unreached_size),
                (of.flush_interval / MILLISECOND, unreached_age),
                (of.retention_ms().unwrap_or(-1), unreached_age),
                (of.retention_bytes(), unreached_size),
                (of.flush.segment_ms, unreached_age),
                (of.flush.segment_bytes, unreached_size),
                (of.delete_retention_ms().unwrap_or(-1), unreached_age),
                (of.min_insync_replicas.into(), i64::MAX),
            ];
            values.map(|(value, unreached)| (0..unreached).contains(&value).then_some(value))
        };
        let limits = |topic| (topic, brokers.values().map(|broker| limits(world.log_config(broker, topic))).collect());
        Classifier {
            limits: world.user_topics().map(limits).collect(),
            unreached_age,
            unreached_size,
            world,
            faults_by_node,
            readers,
            later_readers: at_rest.map(assignments).unwrap_or_default(),
            commits: at_rest.map(|at_rest| commits(world, at_rest)).unwrap_or_default(),
            share_groups: world.share_consumers().filter(|_| with_readers).map(|(_, share)| &share.group).collect(),
            transaction_brokers: brokers_of(world, &coordinator_partitions(world, &BTreeSet::new(), false)),
            deferred_words: lines.iter().flat_map(|line| line.split(' ')).map(with_nodes).collect(),
            has_deferred_role,
        }
    }

    /// Whether a client has had a fault on a link, or is named in a waiting line. It then can't stand for other clients with its settings.
    pub(super) fn is_singled_out(&self, client: NodeId) -> bool {
        self.is_named_in_waiting_line(client) || self.faulty_links(client).next().is_some()
    }

    /// The links of a node that have or have had a fault, each with a hash of it.
    fn faulty_links(&self, node: NodeId) -> impl Iterator<Item = ((NodeId, NodeId), u64)> {
        let is_own = move |(from, to): &(NodeId, NodeId)| *from == node || *to == node;
        let changed = self.world.network.changed_links().filter(move |(ends, _)| is_own(ends)).map(|(ends, link)| (*ends, hash(link)));
        let disturbed = self.world.disturbed_links.iter().filter(move |(ends, _)| is_own(ends));
        changed.chain(disturbed.map(|(ends, until)| (*ends, *until as u64)))
    }

    pub(super) fn is_named_in_waiting_line(&self, node: NodeId) -> bool {
        self.deferred_words.iter().any(|(_, nodes)| nodes.contains(&node))
    }

    /// The kinds of the faults that involve a node.
    pub(super) fn fault_kinds(&self, node: NodeId) -> Vec<FaultKind> {
        self.faults_by_node.get(&node).into_iter().flatten().map(|fault| fault.kind).collect()
    }

    /// The class of a partition, or `None` if the partition does not exist.
    pub(super) fn class_of(&self, partition: &TopicPartition) -> Option<PartitionClass> {
        let image = self.world.metadata()?;
        let state = image.partition(partition)?;
        let log = |id: &i32| self.world.brokers.get(id).and_then(|broker| broker.log(partition));
        let log_end = |id: &i32| log(id).map(|log| log.end_offset());
        let longest = state.replicas.iter().map(log_end).max().flatten();
        let is_in_log = |offset: &i64| log(&state.leader).is_none_or(|log| (log.start_offset()..=log.end_offset()).contains(offset));
        let later_readers = self.later_readers.get(partition).into_iter().flatten();
        let share_states = self.share_groups.iter().filter_map(|group| share_state_partition(self.world, group, partition));
        let mention = |(word, nodes): &(String, Vec<NodeId>)| {
            let name = word.split(['@', ':']).any(|part| partition_matches_name(partition, part));
            let number = word.strip_prefix("partition=").is_some_and(|number| number.parse() == Ok(partition.partition));
            let is_named = |id: &i32| nodes.contains(&NodeId(*id)) || log_directory(self.world, partition, *id) == Some(word);
            (name || number, (0..state.replicas.len()).filter(|at| is_named(&state.replicas[*at])).collect())
        };
        let leader = self.world.brokers.get(&state.leader).and_then(|broker| broker.replicas.get(partition));
        let min_in_sync = self.world.min_insync_replicas(&partition.topic);
        let configs = image.configs.get(&ConfigResource::Topic(partition.topic.clone())).into_iter().flatten();
        let replica = |id: &i32| ReplicaState {
            is_leader: *id == state.leader,
            is_in_isr: state.isr.contains(id),
            is_behind: log_end(id) < longest,
            has_unflushed_records: log(id).is_some_and(|log| log.flushed_to < log.end_offset()),
            is_in_elr: state.elr.contains(id),
            is_last_known_leader: state.last_known_elr.contains(id),
            is_being_added: state.adding_replicas.contains(id),
            is_being_removed: state.removing_replicas.contains(id),
            acknowledged: log(id).map(|log| self.world.ledger.acknowledged_in(partition, log)),
            condition: self.condition(partition, *id, &state.replicas),
        };
        let faults = self.exposures(&state.replicas);
        let taken = |fault: &Exposure| fault.replicas.iter().filter(|at| state.isr.contains(&state.replicas[**at])).count();
        let most_taken = faults.iter().filter(|fault| !fault.kind.affects_link()).map(taken).max().unwrap_or(0);
        Some(PartitionClass {
            is_offline: state.leader == NO_LEADER,
            is_blocked: leader.is_some_and(|replica| replica.last_stable_offset() < replica.high_watermark),
            survivors: state.isr.len().saturating_sub(most_taken),
            in_sync: state.isr.len(),
            min_in_sync,
            elr_threshold: replicas_of(self.world, &TopicPartition::new(&partition.topic, 0)).len().min(min_in_sync as usize),
            replicas: state.replicas.iter().map(replica).collect(),
            has_tombstone: self.world.is_compacted(&partition.topic) && log(&state.leader).is_some_and(has_tombstone),
            diverged: differ_after_compaction(&Vec::from_iter(state.replicas.iter().filter_map(log))).then(|| partition.clone()),
            mentions: self.deferred_words.iter().map(mention).collect(),
            brokers: self.has_deferred_role.then(|| state.replicas.clone()),
            configs: configs
                .filter(|(name, value)| self.can_matter(name, value))
                .map(|(name, value)| (name.clone(), value.clone()))
                .collect(),
            limits: self.limits.get(&partition.topic).cloned().unwrap_or_default(),
            faults,
            readers: self.readers.get(partition).cloned().unwrap_or_default(),
            later_readers: Vec::from_iter(later_readers.map(|node| (*node, self.faults_by_node.contains_key(node)))),
            commits: self.commits.get(partition).into_iter().flatten().map(|(group, offset)| (group.clone(), is_in_log(offset))).collect(),
            share_states: share_states
                .map(|of| (leading_replica(self.world, &of, &state.replicas), self.exposures(replicas_of(self.world, &of))))
                .collect(),
            has_share_start: self.share_groups.iter().map(|group| has_share_start(self.world, group, partition)).collect(),
            transaction_coordinator: None,
            is_new_to_producer: false,
            has_current_leader: None,
        })
    }

    /// The class of a partition for the writes of one producer.
    pub(super) fn class_for(&self, producer: NodeId, partition: &TopicPartition, promise: &Promise) -> Option<PartitionClass> {
        let client = &self.world.producer(producer)?.client;
        let config = client.config();
        let id = config.transactional_id.as_ref();
        // If the leader has no state for the producer, its second batch can overtake the first (KAFKA-15591).
        let state = || self.world.brokers.get(&self.world.leader(partition)?)?.log(partition)?.producers.get(client.producer_id()?);
        let is_new_to_producer = promise.is_about_writes() && config.idempotence && id.is_none() && state().is_none();
        let replicas = replicas_of(self.world, partition);
        let transaction_coordinator = id.and_then(|id| coordinator_replica(self.world, TRANSACTION_TOPIC, id, replicas));
        let has_current_leader = client.metadata().leader(partition).map(|(leader, _)| self.world.leader(partition) == Some(leader.0));
        Some(PartitionClass { transaction_coordinator, is_new_to_producer, has_current_leader, ..self.class_of(partition)? })
    }

    /// Whether a topic configuration can change the result of a search. The class has the minimum ISR already.
    fn can_matter(&self, name: &str, value: &str) -> bool {
        let unreached = if name.ends_with(".ms") { self.unreached_age } else { self.unreached_size };
        let is_unreached = value.parse().is_ok_and(|number| !(0..unreached).contains(&number));
        !is_unreached && name != "min.insync.replicas" && config::lookup(Scope::Topic, name).is_some_and(|key| key.simulated)
    }

    fn condition(&self, partition: &TopicPartition, id: i32, replicas: &[i32]) -> u64 {
        let (world, node) = (self.world, NodeId(id));
        // Another replica is named by its position. Of the other brokers, a leader needs only the transaction coordinators.
        let peer = |other: NodeId| match replicas.iter().position(|id| *id == other.0) {
            Some(position) => Some(Ok(position)),
            None if self.transaction_brokers.contains(&other) => Some(Err(other)),
            None => (!world.brokers.contains_key(&other.0) || controller_role(world, other).is_some()).then_some(Err(other)),
        };
        let mut links: Vec<u64> =
            self.faulty_links(node).filter_map(|((from, to), link)| Some(hash((peer(from)?, peer(to)?, link)))).collect();
        links.sort_unstable();
        let broker = world.brokers.get(&id).map(|of| (of.state, of.disk.latency, of.replicas.get(partition).map(|of| of.fetch_failed)));
        hash((world.is_up(node), world.is_paused(node), controller_role(world, node), broker, configuration_hash(world, id), links))
    }

    /// The faults as a partition with these replicas sees them.
    fn exposures(&self, replicas: &[i32]) -> BTreeSet<Exposure> {
        let faults = replicas.iter().filter_map(|id| self.faults_by_node.get(&NodeId(*id))).flatten();
        faults.filter_map(|fault| self.exposure(fault, replicas)).collect()
    }

    /// Returns `None` for a link to a broker without a replica, which the partition does not use.
    fn exposure(&self, fault: &CandidateFault, replicas: &[i32]) -> Option<Exposure> {
        let is_link = fault.kind.affects_link();
        let peer = fault.nodes.iter().find(|node| is_link && !replicas.contains(&node.0)).copied();
        if peer.is_some_and(|peer| self.world.brokers.contains_key(&peer.0)) {
            return None;
        }
        let mut replicas: Vec<usize> = fault.nodes.iter().filter_map(|node| replicas.iter().position(|id| *id == node.0)).collect();
        let roles: Vec<bool> = fault.nodes.iter().filter_map(|node| controller_role(self.world, *node)).collect();
        if fault.kind != FaultKind::CutOneWay {
            replicas.sort();
        }
        Some(Exposure { kind: fault.kind, replicas, peer, controllers: roles.len(), has_active_controller: roles.contains(&true) })
    }

    /// Adds to `chosen` one of `candidates` for each class that `chosen` lacks. Prefers partitions on the brokers of those already chosen.
    pub(super) fn add_missing_classes(&self, chosen: &mut BTreeSet<TopicPartition>, candidates: impl Iterator<Item = TopicPartition>) {
        let mut classes: BTreeMap<Option<PartitionClass>, Vec<TopicPartition>> = BTreeMap::new();
        candidates.for_each(|partition| classes.entry(self.class_of(&partition)).or_default().push(partition));
        chosen.iter().for_each(|partition| _ = classes.remove(&self.class_of(partition)));
        for members in classes.into_values() {
            let known = brokers_of(self.world, chosen.iter());
            chosen.extend(members.into_iter().min_by_key(|partition| brokers_of(self.world, [partition]).difference(&known).count()));
        }
    }
}

/// Whether a line names a role, in its command or in its trigger.
fn names_role(line: &Command) -> bool {
    let is_role = |name: &NodeName| matches!(name, NodeName::Role(_));
    match line {
        Command::After { command, .. } => names_role(command),
        Command::On { occurrence, command, .. } => occurrence.from.iter().chain(&occurrence.to).any(is_role) || names_role(command),
        _ => line.nodes().iter().any(is_role),
    }
}

/// A hash of the static and dynamic settings of one broker, apart from its rack.
fn configuration_hash(world: &World, broker: i32) -> u64 {
    let mut properties = world.properties(broker);
    properties.retain(|(name, _)| &**name != "broker.rack");
    hash((properties, world.metadata().and_then(|image| image.configs.get(&ConfigResource::Broker(Some(broker))))))
}

/// The running consumers of each partition.
fn assignments(world: &World) -> BTreeMap<TopicPartition, Vec<NodeId>> {
    let of_consumers = world.consumers().flat_map(|(node, of)| of.client.positions().map(move |(partition, _)| (node, partition)));
    let of_shares = world.share_consumers().flat_map(|(node, of)| of.client.assignment().iter().map(move |partition| (node, partition)));
    let mut readers = BTreeMap::<_, Vec<_>>::new();
    for (node, partition) in of_consumers.chain(of_shares).filter(|(node, _)| world.is_up(**node)) {
        readers.entry(partition.clone()).or_default().push(*node);
    }
    readers
}

/// The committed offsets of each partition in `world`, for the groups that have a client now or `at_rest`.
fn commits(world: &World, at_rest: &World) -> BTreeMap<TopicPartition, Vec<(Rc<str>, i64)>> {
    let groups: BTreeSet<_> = world.clients.values().chain(at_rest.clients.values()).filter_map(|client| client.group()).collect();
    let mut commits = BTreeMap::<_, Vec<_>>::new();
    for group in groups {
        let described = world.coordinator(group).and_then(|id| world.brokers.get(&id)?.groups.describe(group));
        for (partition, committed) in described.into_iter().flat_map(|described| described.committed) {
            commits.entry(partition).or_default().push((group.clone(), committed.offset));
        }
    }
    commits
}

/// A size in bytes that no log reaches in a run that is over within `duration_ms`.
fn unreached_size(world: &World, duration_ms: i64) -> i64 {
    let logs = world.brokers.values().flat_map(|broker| broker.replicas.keys().filter_map(|partition| broker.log(partition)));
    let streamed = |RateStream { rate, send, .. }: &RateStream| {
        let size = MAX_RECORD_OVERHEAD + send.key.iter().chain(&send.value).map(|text| text.len()).sum::<usize>();
        (duration_ms.saturating_mul(MILLISECOND) / rate.per.max(1)).saturating_mul(i64::from(rate.count) * size as i64)
    };
    let streams = world.producers().filter_map(|(_, producer)| producer.rate.as_ref()).map(streamed);
    streams.chain(logs.map(log_size).max()).fold(LIMIT_MARGIN, i64::saturating_add)
}

fn has_tombstone(log: &Log) -> bool {
    let mut records = log.batches(log.start_offset(), log.end_offset()).flat_map(|batch| batch.decode().unwrap_or_default());
    records.any(|(_, record)| record.value.is_none())
}

/// Whether one of the logs has been compacted, and they hold different offsets of the range that all of them cover.
fn differ_after_compaction(logs: &[&Log]) -> bool {
    let from = logs.iter().map(|log| log.start_offset()).max().unwrap_or(0);
    let to = logs.iter().map(|log| log.end_offset()).min().unwrap_or(0);
    let offsets = |log: &Log| {
        let all = log.batches(from, to).flat_map(|batch| batch.iter()).map(|(offset, _)| offset);
        Vec::from_iter(all.filter(|offset| (from..to).contains(offset)))
    };
    logs.iter().any(|log| log.clean_to() > log.start_offset()) && logs.windows(2).any(|pair| offsets(pair[0]) != offsets(pair[1]))
}

/// The name of the log directory in which a broker keeps a partition.
fn log_directory<'a>(world: &'a World, partition: &TopicPartition, broker: i32) -> Option<&'a str> {
    let broker = world.brokers.get(&broker)?;
    let id = broker.log(partition)?.directory;
    broker.disk.directories.iter().find(|directory| directory.id == id).map(|directory| &*directory.name)
}

/// The size of a log in bytes.
pub(super) fn log_size(log: &Log) -> i64 {
    log.batches(log.start_offset(), log.end_offset()).map(|batch| i64::from(batch.size_bytes())).sum()
}

/// Whether the controller in a node's process is the active one, or `None` if the process has no controller.
pub(super) fn controller_role(world: &World, node: NodeId) -> Option<bool> {
    let is_zookeeper_controller = world.brokers.get(&node.0).is_some_and(|broker| broker.is_zk_controller());
    let controller = world.controllers.get(&world.combined_controller(node).unwrap_or(node).0);
    controller.map(|controller| controller.is_active).or(is_zookeeper_controller.then_some(true))
}

/// The brokers that have a replica of one of these partitions.
pub(super) fn brokers_of<'a>(world: &World, partitions: impl IntoIterator<Item = &'a TopicPartition>) -> BTreeSet<NodeId> {
    partitions.into_iter().flat_map(|partition| replicas_of(world, partition)).copied().map(NodeId).collect()
}

pub(super) fn replicas_of<'a>(world: &'a World, partition: &TopicPartition) -> &'a [i32] {
    world.metadata().and_then(|image| image.partition(partition)).map_or(&[], |state| &state.replicas)
}

/// The position in `replicas` of the broker that coordinates a group or a transactional id.
fn coordinator_replica(world: &World, topic: &str, key: &str, replicas: &[i32]) -> Option<usize> {
    leading_replica(world, &world.coordinator_partition(topic, key)?, replicas)
}

/// The position in `replicas` of the broker that leads another partition.
fn leading_replica(world: &World, other: &TopicPartition, replicas: &[i32]) -> Option<usize> {
    let leader = world.metadata()?.partition(other)?.leader;
    replicas.iter().position(|id| *id == leader)
}

/// The partition of `__share_group_state` that holds a share group's state of `partition`.
fn share_state_partition(world: &World, group: &Rc<str>, partition: &TopicPartition) -> Option<TopicPartition> {
    let index = world.brokers.values().find_map(|broker| broker.share.coordinator.partition_with(group, partition))?;
    Some(TopicPartition::new(&"__share_group_state".into(), index))
}

fn has_share_start(world: &World, group: &str, partition: &TopicPartition) -> bool {
    let mut states = world.brokers.values().flat_map(|broker| broker.share.coordinator.states(group));
    states.any(|(key, state)| key.partition == *partition && state.start_offset >= 0)
}

/// The partitions of the internal topics that hold the state of the clients' transactions and, if `with_groups` is set, of their groups.
/// A share group's state is included only for `partitions`.
pub(super) fn coordinator_partitions(world: &World, partitions: &BTreeSet<TopicPartition>, with_groups: bool) -> Vec<TopicPartition> {
    let transactions = world.producers().filter_map(|(_, producer)| producer.client.config().transactional_id.as_ref());
    let groups = world.clients.values().filter_map(|client| client.group()).filter(|_| with_groups);
    let keys = transactions.map(|id| (TRANSACTION_TOPIC, id)).chain(groups.map(|group| (OFFSETS_TOPIC, group)));
    let shares = world.share_consumers().filter(|_| with_groups).flat_map(|(_, share)| partitions.iter().map(|of| (&share.group, of)));
    let states = shares.filter_map(|(group, of)| share_state_partition(world, group, of));
    keys.filter_map(|(topic, key)| world.coordinator_partition(topic, key)).chain(states).collect()
}
