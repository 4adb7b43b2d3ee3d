//! One-word labels for the state of a node, a replica or a group.

use super::say::say;
use super::{Arg, Lang, Word};
use crate::kafka::controller::quorum::QuorumRole;
use crate::kafka::group::state::GroupState;
use crate::scene::view::{BrokerStatus, ControllerView, ReplicaListing};

/// The label for a broker's state.
pub fn broker_state_label(state: BrokerStatus) -> Word {
    match state {
        BrokerStatus::Alive => Word::Alive,
        BrokerStatus::Starting => Word::Starting,
        BrokerStatus::Fenced => Word::Fenced,
        BrokerStatus::Paused => Word::Paused,
        BrokerStatus::Stopping => Word::Stopping,
        BrokerStatus::Down => Word::Down,
    }
}

/// The label for a controller's state. Uncommon quorum roles keep the name that Kafka gives them.
pub fn controller_state_label(lang: Lang, controller: &ControllerView) -> &'static str {
    match (controller.up, controller.paused, controller.active) {
        (false, ..) => Word::Down.of(lang),
        (_, true, _) => Word::Paused.of(lang),
        (_, _, true) => Word::Active.of(lang),
        _ if controller.role == QuorumRole::Follower => Word::Follower.of(lang),
        _ => controller.role.name(),
    }
}

/// The label for a group's state.
pub fn group_state_label(state: Option<GroupState>) -> Word {
    match state {
        None => Word::NoCoordinator,
        Some(GroupState::Empty) => Word::Empty,
        Some(GroupState::PreparingRebalance) => Word::PreparingRebalance,
        Some(GroupState::CompletingRebalance) => Word::CompletingRebalance,
        Some(GroupState::Assigning) => Word::Assigning,
        Some(GroupState::Reconciling) => Word::Reconciling,
        Some(GroupState::Stable) => Word::Stable,
        Some(GroupState::Dead) => Word::Dead,
    }
}

/// Lists a partition's replicas in assignment order, and says which of them are in sync.
pub fn describe_replicas(lang: Lang, replicas: &[i32], isr: &[i32]) -> String {
    let (all, in_sync) = (Arg::Ids(replicas), Arg::Ids(isr));
    if replicas.len() == isr.len() {
        say(lang, "replicas %0, all in sync", "복제본 %0, 모두 동기화됨", &[all]).text()
    } else {
        say(lang, "replicas %0, in sync %1", "복제본 %0, 동기화된 복제본 %1", &[all, in_sync]).text()
    }
}

/// The label for a replica's ISR or ELR membership.
pub fn replica_listing_label(standing: ReplicaListing) -> Word {
    match standing {
        ReplicaListing::InIsr => Word::InIsr,
        ReplicaListing::InElr => Word::InElr,
        ReplicaListing::LastKnown => Word::LastKnown,
        ReplicaListing::Adding => Word::Adding,
        ReplicaListing::Out => Word::NotInIsr,
    }
}
