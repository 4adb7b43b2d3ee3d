//! Health checks that decide whether the cluster has recovered from its faults.

use super::Cluster;
use crate::kafka::metadata::registration::NO_LEADER;
use crate::kafka::record::TopicPartition;
use crate::sim::NodeId;

impl Cluster {
    /// The broker that leads a partition according to the controller's metadata, or `None` if the partition is offline or unknown. A
    /// crashed leader is still returned until the controller notices the crash.
    pub fn leader(&self, partition: &TopicPartition) -> Option<i32> {
        Some(self.metadata()?.partition(partition)?.leader).filter(|leader| *leader != NO_LEADER)
    }

    /// Whether at most `tolerated` nodes are unavailable, replicas out of sync, and partitions without a leader.
    pub fn has_healed(&self, tolerated: usize) -> bool {
        self.degradation() <= tolerated
    }

    /// Returns the sum of three counts: unavailable nodes (down, paused or fenced), out-of-sync replicas, and leaderless partitions.
    /// Returns `usize::MAX` if there is no metadata.
    pub(crate) fn degradation(&self) -> usize {
        let Some(image) = self.metadata() else { return usize::MAX };
        let brokers = self.member_brokers().filter(|id| !self.is_running(*id) || !image.is_active(*id)).count();
        let partitions = image.topics.values().flat_map(|topic| &topic.partitions);
        let replicas = partitions.map(|of| of.replicas.len().saturating_sub(of.isr.len()) + usize::from(of.leader == NO_LEADER));
        brokers + self.unavailable_controller_count() + replicas.sum::<usize>()
    }

    /// Counts the controllers that are down or paused.
    fn unavailable_controller_count(&self) -> usize {
        self.controllers.keys().filter(|id| !self.is_running(**id)).count()
    }

    /// The ids of all brokers that have not been unregistered. ZooKeeper cannot tell an unregistered broker from one that is down, so all
    /// brokers are included in ZooKeeper mode.
    pub(crate) fn member_brokers(&self) -> impl Iterator<Item = i32> {
        let registered = self.metadata().filter(|_| self.zookeeper.is_none());
        self.brokers.keys().copied().filter(move |id| registered.is_none_or(|image| image.brokers.contains_key(id)))
    }

    /// Whether a node is up and not paused.
    pub(crate) fn is_running(&self, id: i32) -> bool {
        self.is_up(NodeId(id)) && !self.is_paused(NodeId(id))
    }
}
