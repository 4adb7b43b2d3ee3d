//! Finds the nodes that a role or a pattern of client names stands for.

use super::Cluster;
use crate::kafka::fault::matches_pattern;
use crate::kafka::group::partition_for;
use crate::kafka::metadata::registration::{NO_LEADER, PartitionRegistration};
use crate::kafka::record::{OFFSETS_TOPIC, TRANSACTION_TOPIC, TopicPartition};
use crate::sim::NodeId;
use crate::world::command::{NodeName, Role};
use std::rc::Rc;

impl NodeName {
    /// Whether the nodes that the name stands for can change.
    pub fn is_indirect(&self) -> bool {
        match self {
            NodeName::Client(name) => name.contains('*'),
            NodeName::Role(_) => true,
            NodeName::Node(_) | NodeName::Zk => false,
        }
    }
}

impl Cluster {
    /// The nodes that a name stands for at the moment.
    pub(crate) fn nodes(&self, name: &NodeName) -> Vec<NodeId> {
        match name {
            NodeName::Client(pattern) => self.names.iter().filter(|(name, _)| matches_pattern(name, pattern)).map(|(_, id)| *id).collect(),
            NodeName::Role(role) => self.holders(role).unwrap_or_default().into_iter().filter(|id| *id != NO_LEADER).map(NodeId).collect(),
            NodeName::Node(_) | NodeName::Zk => self.node(name).into_iter().collect(),
        }
    }

    fn holders(&self, role: &Role) -> Option<Vec<i32>> {
        let followers = |partition| {
            let of = self.registration(partition)?;
            let mut ids: Vec<i32> = of.replicas.iter().copied().filter(|id| *id != of.leader && self.is_up(NodeId(*id))).collect();
            ids.sort_by_cached_key(|id| !of.isr.contains(id));
            Some(ids)
        };
        let coordinator = |topic: &str, key: &str| {
            let partitions = &self.metadata()?.topics.get(topic)?.partitions;
            Some(vec![partitions.get(partition_for(key, partitions.len() as u32) as usize)?.leader])
        };
        let brokers = || self.brokers.values();
        match role {
            Role::Leader(partition) => Some(vec![self.registration(partition)?.leader]),
            Role::Follower(partition) => Some(vec![*followers(partition)?.first()?]),
            Role::Followers(partition) => followers(partition),
            Role::GroupCoordinator(group) => {
                coordinator(OFFSETS_TOPIC, first_match(group, brokers().flat_map(|of| of.groups.groups()).map(|(name, _)| name)))
            }
            Role::TransactionCoordinator(id) => {
                coordinator(TRANSACTION_TOPIC, first_match(id, brokers().flat_map(|of| of.transactions.transactions()).map(|(id, _)| id)))
            }
            Role::ActiveController => {
                let active =
                    self.controllers.iter().filter(|(_, of)| of.is_active).max_by_key(|(_, of)| of.quorum.epoch).map(|(id, _)| *id);
                Some(vec![active.or_else(|| brokers().find(|of| of.is_zk_controller()).map(|of| of.id))?])
            }
        }
    }

    fn registration(&self, partition: &TopicPartition) -> Option<&Rc<PartitionRegistration>> {
        let topics = &self.metadata()?.topics;
        topics.get(first_match(&partition.topic, topics.keys()))?.partitions.get(usize::try_from(partition.partition).ok()?)
    }
}

/// The first of `names` that matches `pattern`, or else the pattern itself.
fn first_match<'a>(pattern: &'a str, mut names: impl Iterator<Item = &'a Rc<str>>) -> &'a str {
    names.find(|name| matches_pattern(name, pattern)).map_or(pattern, |name| name)
}
