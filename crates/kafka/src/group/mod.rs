//! The group coordinator, with the classic protocol and the consumer protocol of KIP-848.

pub mod assignor;
mod classic_group;
pub mod config;
pub(crate) mod consumer_group;
mod consumer_heartbeat;
pub mod coordinator;
pub mod effects;
mod join;
mod kind;
mod migration;
pub mod reconciliation;
mod session;
pub mod share;
mod share_assignor;
pub mod state;
mod sync;
mod transactions;

use crate::java;
pub use kind::Group;

/// Returns the partition of `__consumer_offsets` that holds the group `id` (GroupCoordinatorService.partitionFor). Returns 0 if the topic's
/// partition count, `partitions`, is 0. Transactional ids map to `__transaction_state` the same way.
pub fn partition_for(id: &str, partitions: u32) -> u32 {
    java::abs(java::string_hash(id)).checked_rem(partitions).unwrap_or(0)
}
