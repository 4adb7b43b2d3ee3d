//! Partition reassignment in KRaft mode: start, completion and cancellation.

use super::partition_change::{Election, ElectionRules, PartitionChangeBuilder};
use crate::errors::ErrorCode;
use crate::metadata::registration::{PartitionChange, PartitionRegistration};

/// A partition's replicas and ISR after a reassignment has completed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CompletedReassignment {
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
}

fn minus(a: &[i32], b: &[i32]) -> Vec<i32> {
    a.iter().copied().filter(|id| !b.contains(id)).collect()
}

/// Completes a reassignment once the added replicas are in the ISR (`PartitionReassignmentReplicas.maybeCompleteReassignment`). If the
/// number of replicas decreases or `awaits_all` is set, the retained replicas must be in the ISR too.
///
/// A reassignment that replaces a running one and adds no replicas inherits the old `adding` list. Such a reassignment never completes if
/// it removes a replica in that list.
pub fn complete(removing: &[i32], adding: &[i32], replicas: &[i32], target_isr: &[i32], awaits_all: bool) -> Option<CompletedReassignment> {
    if removing.is_empty() && adding.is_empty() {
        return None;
    }
    let done = CompletedReassignment { replicas: minus(replicas, removing), isr: minus(target_isr, removing) };
    let nothing_left = !removing.is_empty() && (done.replicas.is_empty() || done.isr.is_empty());
    let is_synced = |replicas: &[i32]| replicas.iter().all(|replica| done.isr.contains(replica));
    let is_complete = match awaits_all {
        true => is_synced(&done.replicas),
        false => is_synced(adding) && (adding.len() >= removing.len() || is_synced(&done.replicas)),
    };
    (!nothing_left && is_complete).then_some(done)
}

/// Starts a reassignment. Until it completes, the partition has both the target and the former replicas. If only the replica order changes,
/// it completes immediately.
pub fn start(
    partition: &PartitionRegistration,
    target: &[i32],
    rules: &ElectionRules,
    active: &dyn Fn(i32) -> bool,
) -> Option<PartitionChange> {
    let mut removing = minus(&partition.replicas, target);
    let mut adding = minus(target, &partition.replicas);
    removing.sort();
    removing.dedup();
    adding.sort();
    adding.dedup();
    let mut builder = PartitionChangeBuilder::new(partition, rules, active);
    // Unlike a cancellation, it does not heed `unclean.leader.election.enable` (`ReplicationControlManager.changePartitionReassignment`).
    builder.election = Election::Online;
    builder.target_replicas = target.iter().chain(&removing).copied().collect();
    if !removing.is_empty() {
        builder.target_removing = removing;
    }
    if !adding.is_empty() {
        builder.target_adding = adding;
    }
    builder.build()
}

/// Cancels a reassignment (PartitionReassignmentRevert). If only the added replicas are in sync, cancelling requires an unclean election,
/// and fails if that is not allowed.
pub fn cancel(
    partition: &PartitionRegistration,
    rules: &ElectionRules,
    active: &dyn Fn(i32) -> bool,
) -> Result<Option<PartitionChange>, ErrorCode> {
    if partition.removing_replicas.is_empty() && partition.adding_replicas.is_empty() {
        return Err(ErrorCode::NoReassignmentInProgress);
    }
    let replicas = minus(&partition.replicas, &partition.adding_replicas);
    let mut isr = minus(&partition.isr, &partition.adding_replicas);
    if isr.is_empty() {
        match replicas.first() {
            Some(first) if rules.unclean_leader_election_enable => isr.push(*first),
            _ => return Err(ErrorCode::InvalidReplicaAssignment),
        }
    }
    let mut builder = PartitionChangeBuilder::new(partition, rules, active);
    builder.target_isr = isr;
    builder.target_replicas = replicas;
    builder.target_removing.clear();
    builder.target_adding.clear();
    Ok(builder.build())
}
