//! The brokers' machines: the limits of their disks and networks, and the loss of power, a disk, a log directory or a segment.

use super::Cluster;
use super::apply::{Refusal, Requirement};
use super::node::NodeKind;
use crate::cluster::pending::PendingCommand;
use crate::kafka::fact::{Fact, Resource};
use crate::kafka::record::is_internal;
use crate::language::command::{NodeName, TopicPartition};
use crate::sim::{Micros, NodeId};
use std::rc::Rc;

type ApplyResult = Result<Option<PendingCommand>, Refusal>;

impl Cluster {
    /// Finds a node that has a disk: a broker or a controller.
    fn host(&self, name: &NodeName) -> Result<NodeId, Refusal> {
        let node = self.process(name)?;
        if matches!(NodeKind::from_id(node), NodeKind::Broker | NodeKind::Controller) {
            return Ok(node);
        }
        Err(self.requirement_refusal(node, Requirement::Disk))
    }

    fn broker_host(&self, name: &NodeName) -> Result<NodeId, Refusal> {
        let node = self.host(name)?;
        if NodeKind::from_id(node) == NodeKind::Broker {
            return Ok(node);
        }
        Err(self.requirement_refusal(node, Requirement::Broker))
    }

    pub(super) fn lose_power(&mut self, name: &NodeName, keep: Option<&[(TopicPartition, i64)]>) -> ApplyResult {
        let node = self.host(name)?;
        self.require_up(node)?;
        for (partition, _) in keep.unwrap_or_default() {
            if self.brokers.get(&node.0).and_then(|b| b.log(partition)).is_none() {
                return Err(Refusal::Unexpected { found: partition.to_string(), expected: Requirement::Replica(self.name(node)) });
            }
        }
        for role in self.roles(node) {
            self.add_fact(role, Fact::PowerLost);
            // `keep` is used by recordings of real clusters. Those emulated a power loss by killing the process, so the host stayed on the
            // network.
            if keep.is_none() {
                self.network.lose_power(role);
            }
            self.take_down(role);
        }
        // A controller loses no data, because it flushes each metadata record before the record counts towards a commit.
        let lost = self.brokers.get_mut(&node.0).map(|b| b.disk.lose_power(keep)).unwrap_or_default();
        self.emit_data_lost(node, lost);
        Ok(None)
    }

    fn emit_data_lost(&mut self, node: NodeId, lost: Vec<(TopicPartition, i64, i64)>) {
        for (partition, from, to) in lost {
            if !is_internal(&partition.topic) {
                self.add_fact(node, Fact::DataLost { partition, from, to });
            }
        }
    }

    pub(super) fn lose_disk(&mut self, name: &NodeName) -> ApplyResult {
        let node = self.host(name)?;
        for role in self.roles(node) {
            self.add_fact(role, Fact::DiskLost);
            self.take_down(role);
            self.lose_metadata_log(role);
        }
        let lost = self.brokers.get_mut(&node.0).map(|b| b.disk.replace(node.0)).unwrap_or_default();
        self.emit_data_lost(node, lost);
        Ok(None)
    }

    pub(super) fn lose_directory(&mut self, name: &NodeName, directory: &Rc<str>) -> ApplyResult {
        let node = self.broker_host(name)?;
        self.require_up(node)?;
        self.require_unpaused(node)?;
        let directories = self.brokers.get(&node.0).map(|b| b.disk.directories.as_slice()).unwrap_or_default();
        if !directories.iter().any(|d| d.name == *directory && d.online) {
            let online = directories.iter().filter(|d| d.online).map(|d| d.name.clone()).collect();
            return Err(Refusal::Unexpected { found: directory.to_string(), expected: Requirement::Directory(online) });
        }
        let lives =
            self.act(node, |cluster, now, out| cluster.brokers.get_mut(&node.0).is_none_or(|b| b.fail_directory(now, directory, out)));
        if !lives {
            self.kill(node);
        }
        Ok(None)
    }

    pub(super) fn change_disk(
        &mut self,
        name: &NodeName,
        latency: Option<Micros>,
        size: Option<Option<i64>>,
        rate: Option<Option<i64>>,
    ) -> Result<(), Refusal> {
        let node = self.broker_host(name)?;
        if let Some(broker) = self.brokers.get_mut(&node.0) {
            (broker.disk.latency, broker.disk.rate) = (latency.unwrap_or(broker.disk.latency), rate.unwrap_or(broker.disk.rate));
            size.into_iter().for_each(|size| broker.set_capacity(size));
        }
        let limits = [(Resource::DiskSize, size), (Resource::DiskRate, rate)];
        let limits = limits.into_iter().filter_map(|(resource, limit)| Some(Fact::LimitSet { resource, limit: limit? }));
        latency.map(|latency| Fact::DiskSlowed { latency }).into_iter().chain(limits).for_each(|fact| self.add_fact(node, fact));
        Ok(())
    }

    pub(super) fn limit_network(&mut self, name: &NodeName, limit: Option<i64>) -> Result<(), Refusal> {
        let node = self.broker_host(name)?;
        self.network.set_bandwidth(node, limit);
        self.add_fact(node, Fact::LimitSet { resource: Resource::NetworkRate, limit });
        Ok(())
    }

    pub(super) fn lose_segment(&mut self, name: &NodeName, partition: &TopicPartition, offset: i64) -> ApplyResult {
        let node = self.broker_host(name)?;
        let unlinked = self.brokers.get_mut(&node.0).and_then(|broker| broker.unlink_segment(partition, offset));
        let missing = || Refusal::Unexpected { found: format!("{partition}@{offset}"), expected: Requirement::Replica(self.name(node)) };
        let base_offset = unlinked.ok_or_else(missing)?;
        self.add_fact(node, Fact::SegmentUnlinked { partition: partition.clone(), base_offset });
        self.drop_unlinked_segments(node);
        Ok(None)
    }

    /// Loses the records of deleted segments that no process has open.
    pub(super) fn drop_unlinked_segments(&mut self, node: NodeId) {
        let lost = self.brokers.get_mut(&node.0).map(|broker| broker.drop_unlinked_segments()).unwrap_or_default();
        self.emit_data_lost(node, lost.into_iter().map(|(partition, offsets)| (partition, offsets.end, offsets.start)).collect());
    }
}
