//! Moves a consumer protocol member towards its target assignment, one step per heartbeat (CurrentAssignmentBuilder).

use crate::errors::ErrorCode;
use crate::record::coordinator::{CurrentAssignment, OwnedPartitions, ReconciliationState};
use crate::record::{Topic, TopicPartition};

/// The inputs for one reconciliation step, apart from the member's current assignment.
pub struct Reconciliation<'a> {
    pub target_epoch: i32,
    pub target: &'a [TopicPartition],
    pub subscribes: &'a dyn Fn(&Topic) -> bool,
    /// Whether this heartbeat changed the member's subscription.
    pub subscription_changed: bool,
    /// The partitions that the member reports as owned; `None` if the heartbeat omitted them.
    pub owned: Option<&'a [TopicPartition]>,
    /// Returns whether any member owns the given partition or has yet to revoke it.
    pub is_owned: &'a dyn Fn(&TopicPartition) -> bool,
}

impl Reconciliation<'_> {
    /// Returns the member's next state.
    ///
    /// # Errors
    ///
    /// Returns FENCED_MEMBER_EPOCH if the member's state is `Unknown` and it may still own partitions.
    pub fn next_assignment(&self, member: &CurrentAssignment) -> Result<CurrentAssignment, ErrorCode> {
        Ok(match member.state {
            ReconciliationState::Stable if member.epoch != self.target_epoch => self.next(member, member.epoch),
            ReconciliationState::Stable => self.drop_unsubscribed(member),
            ReconciliationState::UnrevokedPartitions if self.still_owns(&member.revoking) => self.drop_unsubscribed(member),
            ReconciliationState::UnrevokedPartitions | ReconciliationState::UnreleasedPartitions => self.next(member, member.epoch),
            ReconciliationState::Unknown if self.owned.is_none_or(|owned| !owned.is_empty()) => return Err(ErrorCode::FencedMemberEpoch),
            ReconciliationState::Unknown => self.next(member, self.target_epoch),
        })
    }

    fn still_owns(&self, revoking: &OwnedPartitions) -> bool {
        self.owned.is_none_or(|owned| owned.iter().any(|partition| revoking.contains_key(partition)))
    }

    /// Revokes the partitions of topics that the member has just unsubscribed from, without waiting for a new target assignment (since
    /// 4.2).
    fn drop_unsubscribed(&self, member: &CurrentAssignment) -> CurrentAssignment {
        let (assigned, dropped): (OwnedPartitions, OwnedPartitions) =
            member.assigned.iter().map(|(p, epoch)| (p.clone(), *epoch)).partition(|(partition, _)| (self.subscribes)(&partition.topic));
        if !self.subscription_changed || dropped.is_empty() {
            return member.clone();
        }
        let mut revoking = member.revoking.clone();
        revoking.extend(dropped);
        let next = CurrentAssignment { assigned, previous_epoch: member.epoch, ..member.clone() };
        if self.still_owns(&revoking) {
            CurrentAssignment { state: ReconciliationState::UnrevokedPartitions, revoking, ..next }
        } else {
            next
        }
    }

    fn next(&self, member: &CurrentAssignment, epoch: i32) -> CurrentAssignment {
        let is_target = |partition: &TopicPartition| self.target.contains(partition) && (self.subscribes)(&partition.topic);
        let (mut assigned, revoking): (OwnedPartitions, OwnedPartitions) =
            member.assigned.iter().map(|(p, epoch)| (p.clone(), *epoch)).partition(|(partition, _)| is_target(partition));
        if !revoking.is_empty() && self.still_owns(&revoking) {
            // The member keeps its epoch until it has revoked these partitions.
            let state = ReconciliationState::UnrevokedPartitions;
            return CurrentAssignment { epoch, previous_epoch: member.epoch, state, assigned, revoking };
        }
        let mut unreleased = false;
        for partition in self.target.iter().filter(|partition| is_target(partition) && !member.assigned.contains_key(*partition)) {
            if (self.is_owned)(partition) && !member.revoking.contains_key(partition) {
                unreleased = true;
            } else {
                assigned.insert(partition.clone(), self.target_epoch);
            }
        }
        let state = if unreleased { ReconciliationState::UnreleasedPartitions } else { ReconciliationState::Stable };
        CurrentAssignment { epoch: self.target_epoch, previous_epoch: member.epoch, state, assigned, revoking: OwnedPartitions::new() }
    }
}
