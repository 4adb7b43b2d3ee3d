//! The ZooKeeper controller's view of the cluster, and the batching of its requests to brokers (`ControllerContext`,
//! `ControllerBrokerRequestBatch`).

use super::controller::ZkController;
use crate::fact::Fact;
use crate::metadata::registration::{LeaderRecoveryState, PartitionRegistration};
use crate::metadata::znodes::{NO_STATE, ZkWrite};
use crate::protocol::Response;
use crate::protocol::zk::{ControlRequest, ControlRequestBody, PartitionState};
use crate::record::TopicPartition;
use crate::sim::network::Ticket;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The effects of one controller event. They are applied once ZooKeeper has accepted the writes.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct EventEffects {
    pub(super) writes: Vec<ZkWrite>,
    pub(super) sends: Vec<(i32, ControlRequest)>,
    pub(super) responses: Vec<(Ticket, Response)>,
    pub(super) facts: Vec<Fact>,
}

/// Requests to brokers, collected until the batch is sent.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct BrokerRequestBatch {
    leader_and_isr: Vec<(i32, Vec<PartitionState>)>,
    stop_replica: Vec<(i32, Vec<(TopicPartition, bool)>)>,
    update: Vec<TopicPartition>,
}

impl ZkController {
    /// Whether a broker can lead: it is registered, and isn't shutting down.
    pub(super) fn is_live(&self, broker: i32) -> bool {
        self.image.brokers.contains_key(&broker) && !self.shutting_down.contains(&broker)
    }

    /// Whether a replica's broker is live and its log directory works.
    pub(super) fn is_online(&self, broker: i32, partition: &TopicPartition) -> bool {
        self.is_live(broker) && !self.replicas_in_failed_dirs.iter().any(|(id, p)| *id == broker && p == partition)
    }

    pub(super) fn partition(&self, partition: &TopicPartition) -> Option<&Rc<PartitionRegistration>> {
        self.image.partition(partition)
    }

    /// The partition's registration, if its state node exists in ZooKeeper.
    pub(super) fn partition_state(&self, partition: &TopicPartition) -> Option<&Rc<PartitionRegistration>> {
        self.partition(partition).filter(|p| p.partition_epoch != NO_STATE)
    }

    pub(super) fn is_deleting(&self, partition: &TopicPartition) -> bool {
        self.deletions.iter().any(|d| d.topic == partition.topic)
    }

    /// Returns the partitions for which `wanted` returns true, in ascending order.
    pub(super) fn partitions_where(&self, wanted: impl Fn(&TopicPartition, &PartitionRegistration) -> bool) -> Vec<TopicPartition> {
        let mut found = Vec::new();
        for (topic, t) in &self.image.topics {
            for (index, registration) in t.partitions.iter().enumerate() {
                let partition = TopicPartition::new(topic, index as i32);
                if wanted(&partition, registration) {
                    found.push(partition);
                }
            }
        }
        found
    }

    /// Writes to ZooKeeper, and to the controller's own image.
    pub(super) fn write(&mut self, write: ZkWrite) {
        write.apply(Rc::make_mut(&mut self.image));
        self.effects.writes.push(write);
    }

    pub(super) fn write_partition_state(
        &mut self,
        partition: &TopicPartition,
        leader: i32,
        leader_epoch: i32,
        isr: Vec<i32>,
        recovery: LeaderRecoveryState,
    ) {
        let Some(before) = self.partition(partition).cloned() else { return };
        let version = before.partition_epoch;
        if version != NO_STATE {
            self.report_state_change(partition, &before, leader, leader_epoch, &isr, recovery);
        }
        self.write(ZkWrite::State { partition: partition.clone(), version, leader, leader_epoch, isr, recovery });
    }

    fn report_state_change(
        &mut self,
        partition: &TopicPartition,
        before: &PartitionRegistration,
        leader: i32,
        leader_epoch: i32,
        isr: &[i32],
        recovery: LeaderRecoveryState,
    ) {
        if self.is_deleting(partition) {
            return;
        }
        if before.leader_epoch != leader_epoch {
            let unclean = recovery == LeaderRecoveryState::Recovering && !before.isr.contains(&leader);
            let (partition, mut from) = (partition.clone(), before.leader);
            // If one event removes a partition's leader and elects another, report a single leader change.
            self.effects.facts.retain(|fact| match fact {
                Fact::LeaderElected { partition: p, from: first, .. } if *p == partition => {
                    from = *first;
                    false
                }
                _ => true,
            });
            self.effects.facts.push(Fact::LeaderElected { partition, from, to: leader, leader_epoch, unclean });
        }
        let (mut from, mut to) = (before.isr.clone(), isr.to_vec());
        from.sort();
        to.sort();
        if from != to {
            self.effects.facts.push(Fact::IsrChanged { partition: partition.clone(), from, to });
        }
    }

    // ---- requests to brokers

    fn state_of(&self, partition: &TopicPartition) -> Option<PartitionState> {
        let topic_id = self.image.topics.get(&partition.topic)?.id;
        Some(PartitionState { partition: partition.clone(), topic_id, registration: self.partition_state(partition)?.clone() })
    }

    /// Adds a partition to the LeaderAndIsr requests for these brokers, and to the UpdateMetadata request for all brokers.
    pub(super) fn add_leader_and_isr(&mut self, brokers: &[i32], partition: &TopicPartition) {
        let Some(state) = self.state_of(partition) else { return };
        for broker in brokers {
            let at = match self.batch.leader_and_isr.iter().position(|(id, _)| id == broker) {
                Some(at) => at,
                None => {
                    self.batch.leader_and_isr.push((*broker, Vec::new()));
                    self.batch.leader_and_isr.len() - 1
                }
            };
            let states = &mut self.batch.leader_and_isr[at].1;
            states.retain(|s| s.partition != *partition);
            states.push(state.clone());
        }
        self.add_update_metadata(partition);
    }

    /// Adds a partition to the UpdateMetadata request for all brokers.
    pub(super) fn add_update_metadata(&mut self, partition: &TopicPartition) {
        if !self.batch.update.contains(partition) {
            self.batch.update.push(partition.clone());
        }
    }

    /// Adds a partition to a broker's StopReplica.
    pub(super) fn add_stop_replica(&mut self, broker: i32, partition: &TopicPartition, delete: bool) {
        let at = match self.batch.stop_replica.iter().position(|(id, _)| *id == broker) {
            Some(at) => at,
            None => {
                self.batch.stop_replica.push((broker, Vec::new()));
                self.batch.stop_replica.len() - 1
            }
        };
        let stops = &mut self.batch.stop_replica[at].1;
        match stops.iter_mut().find(|(p, _)| p == partition) {
            Some((_, deletes)) => *deletes |= delete,
            None => stops.push((partition.clone(), delete)),
        }
    }

    /// Sends the batch to all live brokers: LeaderAndIsr first, then UpdateMetadata, then StopReplica.
    pub(super) fn send_batch(&mut self) {
        let batch = std::mem::take(&mut self.batch);
        for (broker, states) in batch.leader_and_isr {
            self.queue_request(broker, ControlRequestBody::LeaderAndIsr(states));
        }
        if !batch.update.is_empty() {
            let everyone: Vec<i32> = self.image.brokers.keys().copied().collect();
            self.send_metadata(&everyone, &batch.update);
        }
        for (broker, stops) in batch.stop_replica {
            self.queue_request(broker, ControlRequestBody::StopReplica(stops));
        }
    }

    /// Sends UpdateMetadata with the live brokers and these partitions.
    pub(super) fn send_metadata(&mut self, to: &[i32], partitions: &[TopicPartition]) {
        let brokers: Vec<_> = self.image.brokers.iter().map(|(id, b)| (*id, b.clone())).collect();
        let (mut states, mut deleted) = (Vec::new(), Vec::new());
        for partition in partitions {
            if self.is_deleting(partition) {
                deleted.push(partition.clone());
            } else if let Some(state) = self.state_of(partition) {
                states.push(state);
            }
        }
        for broker in to {
            let (brokers, partitions, deleted) = (brokers.clone(), states.clone(), deleted.clone());
            self.queue_request(*broker, ControlRequestBody::UpdateMetadata { brokers, partitions, deleted });
        }
    }

    fn queue_request(&mut self, broker: i32, control: ControlRequestBody) {
        if let Some(b) = self.image.brokers.get(&broker) {
            let request = ControlRequest { controller: self.id, controller_epoch: self.epoch, broker_epoch: b.epoch, control };
            self.effects.sends.push((broker, request));
        }
    }
}
