//! Storage faults: losing power, a disk or a log directory, and slow disks.

use super::Cluster;
use super::apply::{Refusal, Requirement};
use super::node::NodeKind;
use crate::cluster::pending::PendingCommand;
use crate::kafka::fact::Fact;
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

    pub(super) fn slow_disk(&mut self, name: &NodeName, latency: Micros) -> ApplyResult {
        let node = self.broker_host(name)?;
        if let Some(broker) = self.brokers.get_mut(&node.0) {
            broker.disk.latency = latency;
        }
        self.add_fact(node, Fact::DiskSlowed { latency });
        Ok(None)
    }
}
