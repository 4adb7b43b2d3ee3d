//! Computes changes to a partition's leader, ISR and eligible leader replicas (ELR) in response to cluster events
//! (`PartitionChangeBuilder`, `ReplicationControlManager`).

use super::reassignment;
use crate::errors::ErrorCode;
use crate::java;
use crate::metadata::registration::{LeaderRecoveryState, NO_LEADER, PartitionChange, PartitionRegistration};

/// The type of leader election, which determines which replicas may become the leader (`PartitionChangeBuilder.Election`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Election {
    /// The preferred replica, if possible.
    Preferred,
    /// Any replica that holds all committed records.
    Online,
    /// Any replica, even if records are lost.
    Unclean,
}

/// The configuration that governs a topic's leader elections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ElectionRules {
    /// Whether eligible leader replicas are in use (`eligible.leader.replicas.version`).
    pub elr_enabled: bool,
    /// Whether shrinking the ISR increments the leader epoch, as it does with metadata versions before 3.6-IV0.
    pub bump_leader_epoch_on_isr_shrink: bool,
    /// Whether a reassignment also waits for the retained replicas to be in sync, as it did up to 4.1 (KAFKA-19975).
    pub reassignment_awaits_all: bool,
    pub unclean_leader_election_enable: bool,
    /// `min.insync.replicas`, but at most the number of replicas of the topic's partition 0, whichever partition changes
    /// (`ReplicationControlManager.getTopicEffectiveMinIsr`).
    pub min_insync_replicas: i32,
}

impl ElectionRules {
    /// The default election type, for events that don't request a specific one.
    pub(crate) fn default_election(&self) -> Election {
        if self.unclean_leader_election_enable { Election::Unclean } else { Election::Online }
    }
}

/// Computes the change that brings a partition to a target state. Create a builder with `new`, set the target fields, and call `build`.
pub struct PartitionChangeBuilder<'a> {
    pub partition: &'a PartitionRegistration,
    /// Whether a replica may be elected. Normally true for active brokers; some events make exceptions.
    pub acceptable_leader: &'a dyn Fn(i32) -> bool,
    /// The effective `min.insync.replicas`.
    pub min_isr: usize,
    pub election: Election,
    pub elr_enabled: bool,
    /// Whether the last known leader can be elected once ISR and ELR are empty. The flag also determines the contents of `last_known_elr`:
    /// the last known leader if true, or the last known ELR if false.
    pub use_last_known_leader: bool,
    pub bump_leader_epoch_on_isr_shrink: bool,
    pub reassignment_awaits_all: bool,
    /// The replicas that may have lost records.
    pub unclean_shutdown_replicas: Vec<i32>,
    pub target_isr: Vec<i32>,
    pub target_replicas: Vec<i32>,
    pub target_removing: Vec<i32>,
    pub target_adding: Vec<i32>,
    pub target_recovery_state: LeaderRecoveryState,
}

struct ElectionResult {
    leader: i32,
    unclean: bool,
}

impl<'a> PartitionChangeBuilder<'a> {
    pub(crate) fn new(partition: &'a PartitionRegistration, rules: &ElectionRules, acceptable_leader: &'a dyn Fn(i32) -> bool) -> Self {
        PartitionChangeBuilder {
            partition,
            acceptable_leader,
            min_isr: usize::try_from(rules.min_insync_replicas).unwrap_or(0),
            election: rules.default_election(),
            elr_enabled: rules.elr_enabled,
            use_last_known_leader: true,
            bump_leader_epoch_on_isr_shrink: rules.bump_leader_epoch_on_isr_shrink,
            reassignment_awaits_all: rules.reassignment_awaits_all,
            unclean_shutdown_replicas: Vec::new(),
            target_isr: partition.isr.clone(),
            target_replicas: partition.replicas.clone(),
            target_removing: partition.removing_replicas.clone(),
            target_adding: partition.adding_replicas.clone(),
            target_recovery_state: partition.leader_recovery_state,
        }
    }

    /// The change, or `None` if nothing changes.
    pub fn build(mut self) -> Option<PartitionChange> {
        let was = self.partition;
        let mut change = PartitionChange::default();

        let (removing, adding, awaits_all) = (&self.target_removing, &self.target_adding, self.reassignment_awaits_all);
        if let Some(done) = reassignment::complete(removing, adding, &self.target_replicas, &self.target_isr, awaits_all) {
            self.target_replicas = done.replicas;
            self.target_isr = done.isr;
            self.target_removing.clear();
            self.target_adding.clear();
        }

        let (mut elr, mut last_known_elr) = self.target_elr();

        let elected = self.elect(&elr);
        if elected.leader != was.leader {
            if elr.contains(&elected.leader) {
                self.target_isr = vec![elected.leader];
                elr.retain(|r| *r != elected.leader);
            }
            change.leader = Some(elected.leader);
            if elected.unclean {
                change.isr = Some(vec![elected.leader]);
                if was.leader_recovery_state != LeaderRecoveryState::Recovering {
                    change.leader_recovery_state = Some(LeaderRecoveryState::Recovering);
                }
            }
        }

        let replica_lost = was.replicas.iter().any(|r| !self.target_replicas.contains(r));
        if change.leader.is_none() && replica_lost {
            change.leader = Some(was.leader);
        }

        if change.isr.is_some() || !self.elr_enabled {
            elr.clear();
            last_known_elr.clear();
        }
        change.elr = changed(elr, &was.elr);
        if !self.use_last_known_leader {
            change.last_known_elr = changed(last_known_elr, &was.last_known_elr);
        }

        if change.isr.is_none() && (!self.target_isr.is_empty() || self.elr_enabled) {
            change.isr = changed(self.target_isr, &was.isr);
        }

        let shrinks = change.isr.as_ref().is_some_and(|isr| was.isr.iter().any(|r| !isr.contains(r)));
        if self.bump_leader_epoch_on_isr_shrink && change.leader.is_none() && shrinks {
            change.leader = Some(was.leader);
        }

        if self.use_last_known_leader && self.elr_enabled {
            let becomes_leaderless = change.leader == Some(NO_LEADER) && was.leader != NO_LEADER;
            if becomes_leaderless && was.last_known_elr.is_empty() {
                change.last_known_elr = Some(vec![was.leader]);
            } else if change.leader.is_some_and(|leader| leader >= 0) && !was.last_known_elr.is_empty() {
                change.last_known_elr = Some(Vec::new());
            }
        }

        if !self.target_replicas.is_empty() {
            change.replicas = changed(self.target_replicas, &was.replicas);
        }
        change.removing_replicas = changed(self.target_removing, &was.removing_replicas);
        change.adding_replicas = changed(self.target_adding, &was.adding_replicas);
        if self.target_recovery_state != was.leader_recovery_state {
            change.leader_recovery_state = Some(self.target_recovery_state);
        }

        (change != PartitionChange::default()).then_some(change)
    }

    /// Computes the new ELR and the new last known ELR. While the ISR is smaller than the min ISR, replicas that leave the ISR stay
    /// eligible.
    fn target_elr(&self) -> (Vec<i32>, Vec<i32>) {
        let was = self.partition;
        if !self.elr_enabled {
            return (was.elr.clone(), was.last_known_elr.clone());
        }
        if self.target_isr.len() >= self.min_isr {
            return (Vec::new(), Vec::new());
        }
        let candidates = union(&was.elr, &was.isr);
        let elr: Vec<i32> = hash_set_order(&candidates)
            .into_iter()
            .filter(|r| !self.target_isr.contains(r) && !self.unclean_shutdown_replicas.contains(r))
            .collect();
        let last_known = hash_set_order(&union(&candidates, &was.last_known_elr))
            .into_iter()
            .filter(|r| !self.target_isr.contains(r) && !elr.contains(r))
            .collect();
        (elr, last_known)
    }

    fn elect(&self, elr: &[i32]) -> ElectionResult {
        let clean = |leader| ElectionResult { leader, unclean: false };
        let valid =
            |r: i32| (self.target_isr.contains(&r) || (self.target_isr.is_empty() && elr.contains(&r))) && (self.acceptable_leader)(r);
        let preferred = self.target_replicas.first().copied();
        if self.election == Election::Preferred
            && let Some(preferred) = preferred.filter(|r| valid(*r))
        {
            return clean(preferred);
        }
        if valid(self.partition.leader) {
            return clean(self.partition.leader);
        }
        if let Some(leader) = self.target_replicas.iter().copied().find(|r| valid(*r)) {
            return clean(leader);
        }
        if let Some(leader) = self.last_known_leader(elr) {
            return ElectionResult { leader, unclean: true };
        }
        if self.election == Election::Unclean
            && let Some(leader) = self.target_replicas.iter().copied().find(|r| (self.acceptable_leader)(*r))
        {
            return ElectionResult { leader, unclean: true };
        }
        clean(NO_LEADER)
    }

    fn last_known_leader(&self, elr: &[i32]) -> Option<i32> {
        let no_other_candidate = self.elr_enabled && self.use_last_known_leader && self.target_isr.is_empty() && elr.is_empty();
        match self.partition.last_known_elr[..] {
            [only] if no_other_candidate && (self.acceptable_leader)(only) => Some(only),
            _ => None,
        }
    }
}

fn changed(target: Vec<i32>, was: &[i32]) -> Option<Vec<i32>> {
    (target != was).then_some(target)
}

fn union(a: &[i32], b: &[i32]) -> Vec<i32> {
    let mut all: Vec<i32> = Vec::with_capacity(a.len() + b.len());
    for r in a.iter().chain(b) {
        if !all.contains(r) {
            all.push(*r);
        }
    }
    all
}

/// Orders broker ids as Java's `HashSet` iterates over them. Kafka writes the ELR in this order.
fn hash_set_order(ids: &[i32]) -> Vec<i32> {
    java::hash_map_order(ids.iter().map(|id| (*id, *id)), java::DEFAULT_CAPACITY)
}

fn without(ids: &[i32], id: i32) -> Vec<i32> {
    ids.iter().copied().filter(|other| *other != id).collect()
}

/// Computes the partition change for a broker that was fenced or began a controlled shutdown. The broker leaves the ISR and can't lead.
pub fn broker_fenced(
    partition: &PartitionRegistration,
    broker: i32,
    rules: &ElectionRules,
    active: &dyn Fn(i32) -> bool,
) -> Option<PartitionChange> {
    partition.isr.contains(&broker).then(|| remove_broker(partition, broker, false, rules, active)).flatten()
}

/// Computes the partition change for a broker that was unregistered. Works like fencing, but also affects partitions that have the broker
/// in their ELR.
pub fn broker_unregistered(
    partition: &PartitionRegistration,
    broker: i32,
    rules: &ElectionRules,
    active: &dyn Fn(i32) -> bool,
) -> Option<PartitionChange> {
    let concerned = partition.isr.contains(&broker) || partition.elr.contains(&broker);
    concerned.then(|| remove_broker(partition, broker, false, rules, active)).flatten()
}

/// Computes the partition change for a broker that registered after an unclean shutdown. The broker may have lost records, so with ELR
/// enabled it leaves both ISR and ELR (KIP-966).
pub fn broker_shut_down_uncleanly(
    partition: &PartitionRegistration,
    broker: i32,
    rules: &ElectionRules,
    active: &dyn Fn(i32) -> bool,
) -> Option<PartitionChange> {
    let concerned = partition.isr.contains(&broker) || partition.elr.contains(&broker);
    (rules.elr_enabled && concerned).then(|| remove_broker(partition, broker, true, rules, active)).flatten()
}

/// Computes the partition change for a replica whose log directory failed. The replica leaves the ISR and can't lead.
pub(crate) fn directory_failed(
    partition: &PartitionRegistration,
    broker: i32,
    rules: &ElectionRules,
    active: &dyn Fn(i32) -> bool,
) -> Option<PartitionChange> {
    remove_broker(partition, broker, false, rules, active)
}

fn remove_broker(
    partition: &PartitionRegistration,
    broker: i32,
    unclean: bool,
    rules: &ElectionRules,
    active: &dyn Fn(i32) -> bool,
) -> Option<PartitionChange> {
    let acceptable = |r: i32| r != broker && active(r);
    let mut builder = PartitionChangeBuilder::new(partition, rules, &acceptable);
    builder.target_isr = without(&partition.isr, broker);
    if unclean {
        builder.unclean_shutdown_replicas = vec![broker];
    }
    builder.build()
}

/// Computes the partition change for a broker that was unfenced. The broker may become the leader if the partition has none.
pub fn broker_unfenced(
    partition: &PartitionRegistration,
    broker: i32,
    rules: &ElectionRules,
    active: &dyn Fn(i32) -> bool,
) -> Option<PartitionChange> {
    if partition.leader != NO_LEADER {
        return None;
    }
    let acceptable = |r: i32| r == broker || active(r);
    PartitionChangeBuilder::new(partition, rules, &acceptable).build()
}

/// Applies a leader's ISR change that [`check_alter_partition`] has accepted. This may complete a reassignment.
pub fn alter_partition(
    partition: &PartitionRegistration,
    new_isr: &[i32],
    recovery_state: LeaderRecoveryState,
    rules: &ElectionRules,
    active: &dyn Fn(i32) -> bool,
) -> Option<PartitionChange> {
    let mut builder = PartitionChangeBuilder::new(partition, rules, active);
    builder.target_isr = new_isr.to_vec();
    builder.target_recovery_state = recovery_state;
    builder.build()
}

/// A leader's AlterPartition request for one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IsrProposal<'a> {
    /// The broker that sent the request.
    pub sender: i32,
    pub leader_epoch: i32,
    pub partition_epoch: i32,
    pub new_isr: &'a [i32],
    pub recovery_state: LeaderRecoveryState,
}

/// Validates an AlterPartition request (`ReplicationControlManager.validateAlterPartitionData`). `eligible` returns whether a broker is
/// active and has the epoch that the leader expects.
pub fn check_alter_partition(
    partition: &PartitionRegistration,
    proposal: &IsrProposal<'_>,
    eligible: &dyn Fn(i32) -> bool,
) -> Result<(), ErrorCode> {
    let isr = proposal.new_isr;
    if proposal.leader_epoch > partition.leader_epoch || proposal.partition_epoch > partition.partition_epoch {
        return Err(ErrorCode::NotController);
    }
    if proposal.leader_epoch < partition.leader_epoch {
        return Err(ErrorCode::FencedLeaderEpoch);
    }
    if proposal.sender != partition.leader {
        return Err(ErrorCode::InvalidRequest);
    }
    if proposal.partition_epoch < partition.partition_epoch {
        return Err(ErrorCode::InvalidUpdateVersion);
    }
    let twice = isr.iter().enumerate().any(|(i, r)| isr[..i].contains(r));
    let foreign = isr.iter().any(|r| !partition.replicas.contains(r));
    let recovering = proposal.recovery_state == LeaderRecoveryState::Recovering;
    let recovers_backwards = recovering && partition.leader_recovery_state == LeaderRecoveryState::Recovered;
    if twice || foreign || !isr.contains(&partition.leader) || (recovering && isr.len() > 1) || recovers_backwards {
        return Err(ErrorCode::InvalidRequest);
    }
    if isr.iter().any(|r| !eligible(*r)) {
        return Err(ErrorCode::IneligibleReplica);
    }
    Ok(())
}

/// Runs an election that an administrator or a periodic task requested (`ReplicationControlManager.electLeader`).
pub fn elect_leader(
    partition: &PartitionRegistration,
    election: Election,
    rules: &ElectionRules,
    active: &dyn Fn(i32) -> bool,
) -> Result<PartitionChange, ErrorCode> {
    let preferred_leads = partition.replicas.first() == Some(&partition.leader);
    let has_leader = partition.leader != NO_LEADER;
    let (needed, otherwise) = match election {
        Election::Preferred => (!preferred_leads, ErrorCode::PreferredLeaderNotAvailable),
        Election::Online | Election::Unclean => (!has_leader, ErrorCode::EligibleLeadersNotAvailable),
    };
    if !needed {
        return Err(ErrorCode::ElectionNotNeeded);
    }
    let mut builder = PartitionChangeBuilder::new(partition, rules, active);
    builder.election = election;
    builder.build().ok_or(otherwise)
}
