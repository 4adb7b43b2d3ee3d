//! A partition as the controller registers it, and changes to it.

use crate::record::DirectoryId;
use serde::{Deserialize, Serialize};

/// The leader id of a partition that has no leader.
pub const NO_LEADER: i32 = -1;

/// Whether the leader still has to recover from an unclean election (KIP-704).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum LeaderRecoveryState {
    #[default]
    Recovered,
    Recovering,
}

/// The state of a partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PartitionRegistration {
    /// The assigned brokers; the first is the preferred leader.
    pub replicas: Vec<i32>,
    /// The log directory of each replica, in the same order; empty if none is known.
    pub directories: Vec<DirectoryId>,
    /// The in-sync replicas.
    pub isr: Vec<i32>,
    /// The eligible leader replicas (KIP-966).
    pub elr: Vec<i32>,
    /// Holds the last known leader once both the ISR and the ELR are empty.
    pub last_known_elr: Vec<i32>,
    /// The replicas that a reassignment adds.
    pub adding_replicas: Vec<i32>,
    /// The replicas that a reassignment removes.
    pub removing_replicas: Vec<i32>,
    /// The leader's broker id, or [`NO_LEADER`] if the partition is offline.
    pub leader: i32,
    pub leader_epoch: i32,
    /// The version of this registration.
    pub partition_epoch: i32,
    pub leader_recovery_state: LeaderRecoveryState,
}

/// A PartitionChangeRecord. Fields that are `None` are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PartitionChange {
    pub replicas: Option<Vec<i32>>,
    pub directories: Option<Vec<DirectoryId>>,
    pub isr: Option<Vec<i32>>,
    pub elr: Option<Vec<i32>>,
    pub last_known_elr: Option<Vec<i32>>,
    pub adding_replicas: Option<Vec<i32>>,
    pub removing_replicas: Option<Vec<i32>>,
    /// The new leader. Setting it increments the leader epoch, even if the leader stays the same.
    pub leader: Option<i32>,
    pub leader_recovery_state: Option<LeaderRecoveryState>,
}

impl PartitionRegistration {
    /// The number of replicas, without those that a reassignment is still adding (`AssignmentState.replicationFactor`).
    pub fn replication_factor(&self) -> usize {
        self.replicas.iter().filter(|id| !self.adding_replicas.contains(id)).count()
    }

    /// Whether the partition counts in `UnderReplicatedPartitions`. Leaders do the counting, so an offline partition does not.
    pub fn is_under_replicated(&self) -> bool {
        self.leader != NO_LEADER && self.isr.len() < self.replication_factor()
    }

    /// Whether the partition counts in `UnderMinIsrPartitionCount`. The minimum is capped at the number of replicas
    /// (`Partition.effectiveMinIsr`).
    pub fn is_under_min_isr(&self, min_insync_replicas: usize) -> bool {
        self.leader != NO_LEADER && self.isr.len() < min_insync_replicas.min(self.replicas.len())
    }

    /// The log directory of this broker's replica, as far as it is known.
    pub(crate) fn directory(&self, broker: i32) -> DirectoryId {
        let index = self.replicas.iter().position(|r| *r == broker);
        index.and_then(|i| self.directories.get(i)).copied().unwrap_or(DirectoryId::UNASSIGNED)
    }

    /// The registration after this change (PartitionRegistration.merge).
    pub fn merge(&self, change: &PartitionChange) -> PartitionRegistration {
        let pick = |new: &Option<Vec<i32>>, old: &Vec<i32>| new.as_ref().unwrap_or(old).clone();
        PartitionRegistration {
            replicas: pick(&change.replicas, &self.replicas),
            directories: change.directories.as_ref().unwrap_or(&self.directories).clone(),
            isr: pick(&change.isr, &self.isr),
            elr: pick(&change.elr, &self.elr),
            last_known_elr: pick(&change.last_known_elr, &self.last_known_elr),
            adding_replicas: pick(&change.adding_replicas, &self.adding_replicas),
            removing_replicas: pick(&change.removing_replicas, &self.removing_replicas),
            leader: change.leader.unwrap_or(self.leader),
            leader_epoch: self.leader_epoch + i32::from(change.leader.is_some()),
            partition_epoch: self.partition_epoch + 1,
            leader_recovery_state: change.leader_recovery_state.unwrap_or(self.leader_recovery_state),
        }
    }
}
