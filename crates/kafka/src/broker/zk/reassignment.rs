//! Partition reassignment in ZooKeeper mode: the new replicas join and catch up, the leader moves, and the old replicas are deleted. Each
//! step is a separate ZooKeeper write (`KafkaController.onPartitionReassignment`).

use super::controller::ZkController;
use super::partitions::ElectionStrategy;
use crate::errors::ErrorCode;
use crate::metadata::registration::PartitionRegistration;
use crate::metadata::znodes::ZkWrite;
use crate::record::TopicPartition;

fn minus(a: &[i32], b: &[i32]) -> Vec<i32> {
    a.iter().copied().filter(|id| !b.contains(id)).collect()
}

/// The replicas of a partition during a reassignment (ReplicaAssignment).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct ReplicaAssignment {
    replicas: Vec<i32>,
    adding: Vec<i32>,
    removing: Vec<i32>,
}

impl ReplicaAssignment {
    fn of(r: &PartitionRegistration) -> ReplicaAssignment {
        ReplicaAssignment { replicas: r.replicas.clone(), adding: r.adding_replicas.clone(), removing: r.removing_replicas.clone() }
    }

    fn origin(&self) -> Vec<i32> {
        minus(&self.replicas, &self.adding)
    }

    fn target(&self) -> Vec<i32> {
        minus(&self.replicas, &self.removing)
    }

    fn is_moving(&self) -> bool {
        !self.adding.is_empty() || !self.removing.is_empty()
    }

    fn reassign_to(&self, target: &[i32]) -> ReplicaAssignment {
        let origin = self.origin();
        let replicas: Vec<i32> = target.iter().copied().chain(minus(&origin, target)).collect();
        ReplicaAssignment { adding: minus(&replicas, &origin), removing: minus(&replicas, target), replicas }
    }
}

impl ZkController {
    /// Handles AlterPartitionReassignments. A `target` of `None` cancels the reassignment.
    pub(super) fn reassign(&mut self, partition: &TopicPartition, target: Option<&[i32]>) -> Result<(), ErrorCode> {
        let there = self.partition(partition).filter(|_| !self.is_deleting(partition)).map(|r| ReplicaAssignment::of(r));
        let now = there.clone().unwrap_or(ReplicaAssignment { replicas: Vec::new(), adding: Vec::new(), removing: Vec::new() });
        let wanted = match target {
            Some(target) => {
                let twice = target.iter().enumerate().any(|(i, id)| target[..i].contains(id));
                let wanted = now.reassign_to(target);
                if target.is_empty() || twice || wanted.adding.iter().any(|id| !self.is_live(*id)) {
                    return Err(ErrorCode::InvalidReplicaAssignment);
                }
                wanted
            }
            None if now.is_moving() => now.reassign_to(&now.origin()),
            None => return Err(ErrorCode::NoReassignmentInProgress),
        };
        if there.is_none() {
            return Err(ErrorCode::UnknownTopicOrPartition);
        }
        self.advance_reassignment(partition, wanted);
        Ok(())
    }

    fn assign(&mut self, partition: &TopicPartition, to: &ReplicaAssignment) {
        let (replicas, adding, removing) = (to.replicas.clone(), to.adding.clone(), to.removing.clone());
        self.write(ZkWrite::Assignment { partition: partition.clone(), replicas, adding, removing });
    }

    fn advance_reassignment(&mut self, partition: &TopicPartition, to: ReplicaAssignment) {
        let Some(was) = self.partition(partition).map(|r| ReplicaAssignment::of(r)) else { return };
        if was != to {
            self.assign(partition, &to);
            let unneeded = minus(&was.replicas, &to.replicas);
            self.stop_removed(partition, &unneeded);
        }
        let Some(state) = self.partition_state(partition).cloned() else { return };
        if to.is_moving() && !to.target().iter().all(|id| state.isr.contains(id)) {
            self.bump_leader_epoch(partition);
            for id in &to.adding {
                self.add_leader_and_isr(&[*id], partition);
            }
            self.send_batch();
            return;
        }
        let removing = to.removing.clone();
        let done = ReplicaAssignment { replicas: to.target(), adding: Vec::new(), removing: Vec::new() };
        self.assign(partition, &done);
        if done.replicas.contains(&state.leader) && self.is_live(state.leader) {
            self.bump_leader_epoch(partition);
        } else {
            let _ = self.elect(partition, ElectionStrategy::Reassign);
            self.send_batch();
        }
        self.stop_removed(partition, &removing);
        self.add_update_metadata(partition);
        self.send_batch();
        self.resume_deletion_of(&partition.topic.clone());
    }

    /// Removes replicas from the ISR, with one write per replica, and deletes them.
    fn stop_removed(&mut self, partition: &TopicPartition, removed: &[i32]) {
        for id in removed {
            self.take_offline(*id, std::slice::from_ref(partition));
        }
        self.send_batch();
        for id in removed {
            self.add_stop_replica(*id, partition, true);
        }
        self.send_batch();
    }

    /// Completes a partition's reassignment if the ISR now contains all target replicas.
    pub(super) fn maybe_complete_reassignment(&mut self, partition: &TopicPartition) {
        let Some(state) = self.partition_state(partition) else { return };
        let moving = ReplicaAssignment::of(state);
        if moving.is_moving() && moving.target().iter().all(|id| state.isr.contains(id)) {
            self.advance_reassignment(partition, moving);
        }
    }

    /// Resumes the reassignments of the partitions for which `wanted` returns true.
    pub(super) fn resume_reassignments(&mut self, wanted: impl Fn(&PartitionRegistration) -> bool) {
        let moving = self.partitions_where(|_, r| (!r.adding_replicas.is_empty() || !r.removing_replicas.is_empty()) && wanted(r));
        for partition in moving {
            if let Some(assignment) = self.partition(&partition).map(|r| ReplicaAssignment::of(r)) {
                self.advance_reassignment(&partition, assignment);
            }
        }
    }
}
