//! Groups partitions that are placed and configured alike. The systematic runs examine one partition of each class, so a large cluster
//! has no more of them than a small one. The random runs write to any partition.

use super::fault::CandidateFault;
use super::outline::hash;
use crate::kafka::config::{self, Scope};
use crate::kafka::metadata::ConfigResource;
use crate::kafka::record::{OFFSETS_TOPIC, TRANSACTION_TOPIC, TopicPartition};
use crate::sim::NodeId;
use crate::world::World;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// Partitions that are more easily hurt sort first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct PartitionClass {
    /// Whether no fault strikes any of its replicas.
    is_spared: bool,
    /// How many in-sync replicas are left after the fault that takes most of them, such as that of a rack.
    survivors: usize,
    min_in_sync: i32,
    /// A hash of the topic's settings, the state of each replica and its broker, and the partition's consumers.
    details: u64,
}

/// Computes the classes of partitions for one set of faults.
pub(super) struct Classifier<'a> {
    world: &'a World,
    /// The nodes of each fault that is not one of a link.
    failing_together: BTreeSet<Vec<NodeId>>,
    /// For each broker, a hash of whether it can fail, of its settings, and of the faults that are in force there.
    conditions: BTreeMap<i32, u64>,
    /// The text of the scenario's waiting lines.
    waiting_lines: String,
    with_readers: bool,
}

impl<'a> Classifier<'a> {
    pub(super) fn new(world: &'a World, faults: &[CandidateFault], spared: &[String], with_readers: bool) -> Classifier<'a> {
        let faults = Vec::from_iter(faults.iter().filter(|fault| !fault.is_excluded_by(world, spared)));
        let failing = BTreeSet::from_iter(faults.iter().flat_map(|fault| &fault.nodes));
        let condition = |id: i32| {
            let (node, mut settings) = (NodeId(id), world.properties(id));
            settings.retain(|(name, _)| &**name != "broker.rack");
            let dynamic = world.metadata().and_then(|image| image.configs.get(&ConfigResource::Broker(Some(id))));
            let links = Vec::from_iter(world.network.changed_links().filter(|((from, to), _)| *from == node || *to == node));
            hash((failing.contains(&node), world.is_running(id), controller_role(world, node), settings, dynamic, links))
        };
        let of_nodes = faults.iter().flat_map(|fault| match fault.kind.affects_link() {
            true => fault.nodes.iter().map(|node| vec![*node]).collect(),
            false => vec![fault.nodes.clone()],
        });
        Classifier {
            world,
            failing_together: of_nodes.collect(),
            conditions: world.brokers.keys().map(|id| (*id, condition(*id))).collect(),
            waiting_lines: world.deferred_lines().map(|line| format!("{line} ")).collect(),
            with_readers,
        }
    }

    fn class_of(&self, partition: &TopicPartition) -> Option<PartitionClass> {
        let (world, image) = (self.world, self.world.metadata()?);
        let state = image.partition(partition)?;
        let struck = |ids: &[i32], nodes: &[NodeId]| ids.iter().filter(|id| nodes.contains(&NodeId(**id))).count();
        let most_struck = |ids: &[i32]| self.failing_together.iter().map(|nodes| struck(ids, nodes)).max().unwrap_or(0);
        let replica = |id: &i32| {
            let replica = world.brokers.get(id).and_then(|broker| broker.replicas.get(partition));
            let log = replica.map(|it| (it.fetch_failed, it.log.flushed_to < it.log.end_offset()));
            (
                *id == state.leader,
                state.isr.contains(id),
                state.elr.contains(id),
                state.removing_replicas.contains(id),
                log,
                self.conditions.get(id),
            )
        };
        let configs = image.configs.get(&ConfigResource::Topic(partition.topic.clone())).into_iter().flatten();
        let configs = Vec::from_iter(configs.filter(|(name, _)| config::lookup(Scope::Topic, name).is_some_and(|key| key.simulated)));
        let consumers = world.consumers().filter(|(_, it)| it.client.positions().any(|(read, _)| read == partition)).map(|(node, _)| node);
        let members = world.share_consumers().filter(|(_, it)| it.client.assignment().contains(partition)).map(|(node, _)| node);
        let readers = if self.with_readers { Vec::from_iter(consumers.chain(members)) } else { Vec::new() };
        let is_named = !self.waiting_lines.is_empty() && self.waiting_lines.contains(&format!(" {partition} "));
        Some(PartitionClass {
            is_spared: most_struck(&state.replicas) == 0 && !is_named,
            survivors: state.isr.len() - most_struck(&state.isr),
            min_in_sync: world.min_insync_replicas(&partition.topic),
            details: hash((Vec::from_iter(state.replicas.iter().map(replica)), configs, readers, is_named.then_some(partition))),
        })
    }

    /// Returns one of `candidates` for each class that `known` lacks, those that are most easily hurt first.
    pub(super) fn representatives(
        &self,
        candidates: impl Iterator<Item = TopicPartition>,
        known: &BTreeSet<TopicPartition>,
    ) -> Vec<TopicPartition> {
        let mut classes = BTreeMap::new();
        candidates.for_each(|partition| _ = classes.entry(self.class_of(&partition)).or_insert(partition));
        known.iter().for_each(|partition| _ = classes.remove(&self.class_of(partition)));
        classes.into_values().collect()
    }
}

/// Whether the controller in a node's process is the active one, or `None` if the process has no controller.
pub(super) fn controller_role(world: &World, node: NodeId) -> Option<bool> {
    let is_zookeeper_controller = world.brokers.get(&node.0).is_some_and(|broker| broker.is_zk_controller());
    let controller = world.controllers.get(&world.combined_controller(node).unwrap_or(node).0);
    controller.map(|controller| controller.is_active).or(is_zookeeper_controller.then_some(true))
}

/// The brokers that have a replica of one of these partitions.
pub(super) fn brokers_of(world: &World, partitions: &BTreeSet<TopicPartition>) -> BTreeSet<NodeId> {
    partitions.iter().flat_map(|partition| replicas_of(world, partition)).copied().map(NodeId).collect()
}

pub(super) fn replicas_of<'a>(world: &'a World, partition: &TopicPartition) -> &'a [i32] {
    world.metadata().and_then(|image| image.partition(partition)).map_or(&[], |state| &state.replicas)
}

/// The partition of `__share_group_state` that holds a share group's state of `partition`.
fn share_state_partition(world: &World, group: &Rc<str>, partition: &TopicPartition) -> Option<TopicPartition> {
    let index = world.brokers.values().find_map(|broker| broker.share.coordinator.partition_with(group, partition))?;
    Some(TopicPartition::new(&"__share_group_state".into(), index))
}

/// The partitions of the internal topics that hold the state of the clients' transactions and, if `with_groups` is set, of their groups.
/// A share group's state is included only for `partitions`.
pub(super) fn coordinator_partitions(world: &World, partitions: &BTreeSet<TopicPartition>, with_groups: bool) -> Vec<TopicPartition> {
    let transactions = world.producers().filter_map(|(_, producer)| producer.client.config().transactional_id.as_ref());
    let groups = world.clients.values().filter_map(|client| client.group()).filter(|_| with_groups);
    let keys = transactions.map(|id| (TRANSACTION_TOPIC, id)).chain(groups.map(|group| (OFFSETS_TOPIC, group)));
    let shares = world.share_consumers().filter(|_| with_groups).flat_map(|(_, share)| partitions.iter().map(|it| (&share.group, it)));
    let states = shares.filter_map(|(group, partition)| share_state_partition(world, group, partition));
    keys.filter_map(|(topic, key)| world.coordinator_partition(topic, key)).chain(states).collect()
}
