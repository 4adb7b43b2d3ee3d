//! How the controller elects leaders, shrinks ISRs and brings partitions back online (PartitionStateMachine, ReplicaStateMachine,
//! Election). Every write raises the leader epoch.

use super::controller::ZkController;
use crate::config::is_true;
use crate::errors::ErrorCode;
use crate::metadata::registration::{LeaderRecoveryState, NO_LEADER};
use crate::metadata::znodes::NO_STATE;
use crate::record::{Topic, TopicPartition};

/// Determines which replicas may become the leader (`PartitionLeaderElectionStrategy`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ElectionStrategy {
    /// The first live replica in the ISR, or any live replica if unclean election is allowed.
    Offline { unclean: bool },
    /// Among the target replicas of a reassignment, the first one that is live and in the ISR.
    Reassign,
    /// The preferred replica, if it is live and in the ISR.
    Preferred,
    /// The first replica in the ISR that isn't shutting down. Replicas that are shutting down leave the ISR.
    ControlledShutdown,
}

impl ZkController {
    fn allows_unclean(&self, topic: &Topic) -> bool {
        let name = "unclean.leader.election.enable";
        let dynamic = self.image.topic_config(topic, name).or_else(|| self.image.broker_config(Some(self.id), name));
        dynamic.map_or(self.settings.unclean_leader_election_enable, is_true)
    }

    /// Elects a leader, which brings the partition online.
    pub(super) fn elect(&mut self, partition: &TopicPartition, strategy: ElectionStrategy) -> Result<(), ErrorCode> {
        let failed = ErrorCode::EligibleLeadersNotAvailable;
        let Some(was) = self.partition(partition).cloned() else { return Err(ErrorCode::UnknownTopicOrPartition) };
        if was.partition_epoch == NO_STATE {
            return if self.initialize_partition(partition) { Ok(()) } else { Err(failed) };
        }
        let in_sync = |id: i32| was.isr.contains(&id);
        let live = |id: i32| self.is_online(id, partition);
        let target = |id: i32| !was.removing_replicas.contains(&id);
        let replicas = || was.replicas.iter().copied();
        let mut isr = was.isr.clone();
        let mut recovery = was.leader_recovery_state;
        let mut recipients: Vec<i32> = was.replicas.clone();
        let leader = match strategy {
            ElectionStrategy::Offline { unclean } => {
                recipients.retain(|id| live(*id));
                let clean = replicas().find(|id| live(*id) && in_sync(*id));
                // The unclean election setting matters only if no replica in the ISR is live.
                let any = || {
                    let may = unclean || self.allows_unclean(&partition.topic);
                    if may { replicas().find(|id| live(*id)) } else { None }
                };
                match clean {
                    Some(leader) => {
                        isr.retain(|id| live(*id));
                        Some(leader)
                    }
                    None => {
                        let leader = any();
                        if let Some(leader) = leader {
                            isr = vec![leader];
                            recovery = LeaderRecoveryState::Recovering;
                        }
                        leader
                    }
                }
            }
            ElectionStrategy::Reassign => {
                recipients.retain(|id| target(*id));
                replicas().find(|id| target(*id) && live(*id) && in_sync(*id))
            }
            ElectionStrategy::Preferred => replicas().next().filter(|id| live(*id) && in_sync(*id)),
            ElectionStrategy::ControlledShutdown => {
                recipients.retain(|id| self.image.brokers.contains_key(id));
                isr.retain(|id| !self.shutting_down.contains(id));
                replicas().find(|id| live(*id) && in_sync(*id))
            }
        };
        let leader = leader.ok_or(failed)?;
        self.write_partition_state(partition, leader, was.leader_epoch + 1, isr, recovery);
        self.add_leader_and_isr(&recipients, partition);
        self.offline.retain(|p| p != partition);
        Ok(())
    }

    /// Elects the first leader of a new partition, with all live replicas in the ISR. Returns false if no replica is live.
    pub(super) fn initialize_partition(&mut self, partition: &TopicPartition) -> bool {
        let Some(was) = self.partition(partition) else { return false };
        let isr: Vec<i32> = was.replicas.iter().copied().filter(|id| self.is_online(*id, partition)).collect();
        let Some(leader) = isr.first().copied() else { return false };
        self.write_partition_state(partition, leader, 0, isr.clone(), LeaderRecoveryState::Recovered);
        self.add_leader_and_isr(&isr, partition);
        true
    }

    /// Elects leaders for the new and offline partitions of `topic`, or of all topics if `topic` is `None`.
    pub(super) fn bring_partitions_online(&mut self, topic: Option<&Topic>) {
        let waiting = self.partitions_where(|p, r| {
            (r.partition_epoch == NO_STATE || self.offline.contains(p)) && topic.is_none_or(|t| p.topic == *t) && !self.is_deleting(p)
        });
        for partition in waiting {
            let _ = self.elect(&partition, ElectionStrategy::Offline { unclean: false });
        }
        self.send_batch();
    }

    /// Marks partitions as offline if their leader is dead.
    pub(super) fn mark_partitions_offline(&mut self) {
        let dead = self.partitions_where(|p, r| r.partition_epoch != NO_STATE && !self.is_online(r.leader, p) && !self.is_deleting(p));
        for partition in dead {
            if !self.offline.contains(&partition) {
                self.offline.push(partition);
            }
        }
    }

    /// Takes a broker's replicas offline. Each replica is stopped, loses its leadership, and leaves the ISR unless it is the last member.
    pub(super) fn take_offline(&mut self, broker: i32, partitions: &[TopicPartition]) {
        for partition in partitions {
            self.add_stop_replica(broker, partition, false);
            let Some(was) = self.partition_state(partition).cloned() else {
                self.add_update_metadata(partition);
                continue;
            };
            if was.isr.contains(&broker) {
                let leader = if was.leader == broker { NO_LEADER } else { was.leader };
                let mut isr = was.isr.clone();
                if isr.len() > 1 {
                    isr.retain(|id| *id != broker);
                }
                self.write_partition_state(partition, leader, was.leader_epoch + 1, isr, was.leader_recovery_state);
            }
            if !self.is_deleting(partition) {
                let rest: Vec<i32> = was.replicas.iter().copied().filter(|id| *id != broker).collect();
                self.add_leader_and_isr(&rest, partition);
            }
        }
    }

    /// Increments a partition's leader epoch and sends LeaderAndIsr to its replicas (`KafkaController.updateLeaderEpochAndSendRequest`).
    pub(super) fn bump_leader_epoch(&mut self, partition: &TopicPartition) {
        let Some(was) = self.partition_state(partition).cloned() else { return };
        self.write_partition_state(partition, was.leader, was.leader_epoch + 1, was.isr.clone(), was.leader_recovery_state);
        self.add_leader_and_isr(&was.replicas, partition);
        self.send_batch();
    }

    pub(super) fn replicas_on(&self, broker: i32) -> Vec<TopicPartition> {
        self.partitions_where(|_, r| r.replicas.contains(&broker))
    }
}
