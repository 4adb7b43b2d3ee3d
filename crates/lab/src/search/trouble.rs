//! Counts the signs that a fault still has effects. A cluster has recovered if none of the counts is higher than before the fault.

use crate::cluster::ConsumerNode;
use crate::sim::{Micros, SECOND};
use crate::world::World;

/// How much longer a run waits for a group that has no coordinator or does not read. The coordinator's partition may get a leader only in a
/// periodic election (`leader.imbalance.check.interval.seconds`), and a consumer may notice a new partition only when it refreshes its
/// metadata (`metadata.max.age.ms`).
pub(super) const GROUP_RECOVERY_DURATION: Micros = 300 * SECOND;

#[derive(Clone, Debug)]
pub(super) struct Trouble {
    degradation: usize,
    /// After a quick restart, the controller still has the registration of the broker's previous process.
    unregistered_brokers: usize,
    held_messages: usize,
    /// A restarted consumer has no position until it rejoins its group, and may then read records again.
    pub(super) idle_consumers: usize,
    /// A consumer that its coordinator has removed keeps its positions until it notices.
    pub(super) removed_members: usize,
    blocked_producers: usize,
    /// The transactions that are decided, and whose markers are still being written.
    prepared_transactions: usize,
    pending_commands: usize,
}

impl Trouble {
    /// Consumers count only if `follows_readers`.
    pub(super) fn count(world: &World, follows_readers: bool) -> Trouble {
        let registered_epoch = |id: &i32| Some(world.metadata()?.brokers.get(id)?.epoch);
        let consumers = || world.consumers().filter(|_| follows_readers);
        let is_idle = |consumer: &ConsumerNode| consumer.client.positions().all(|(_, position)| position.valid_offset().is_none());
        let is_member = |consumer: &ConsumerNode| {
            let Some((group, member_id)) = consumer.group.as_ref().zip(consumer.client.member_id()) else { return true };
            let known = world.coordinator(group).and_then(|id| world.brokers.get(&id)?.groups.describe(group));
            known.is_some_and(|known| known.members.iter().any(|member| member.member_id == member_id))
        };
        let transactions = world.brokers.values().flat_map(|broker| broker.transactions.transactions());
        Trouble {
            degradation: world.degradation(),
            unregistered_brokers: world.brokers.iter().filter(|(id, broker)| registered_epoch(id) != Some(broker.epoch)).count(),
            held_messages: world.messages().filter(|(flight, ..)| flight.held && !world.network.link(flight.from, flight.to).cut).count(),
            idle_consumers: consumers().filter(|(_, consumer)| is_idle(consumer)).count(),
            removed_members: consumers().filter(|(node, consumer)| world.is_up(**node) && !is_member(consumer)).count(),
            blocked_producers: world.producers().filter(|(node, of)| world.is_up(**node) && of.client.blocked_since().is_some()).count(),
            prepared_transactions: transactions.filter(|(_, of)| of.state.is_prepared()).count(),
            pending_commands: world.pending_command_count(),
        }
    }

    pub(super) fn exceeds(&self, before: &Trouble) -> bool {
        self.degradation > before.degradation
            || self.unregistered_brokers > before.unregistered_brokers
            || self.held_messages > before.held_messages
            || self.idle_consumers > before.idle_consumers
            || self.removed_members > before.removed_members
            || self.blocked_producers > before.blocked_producers
            || self.prepared_transactions > before.prepared_transactions
            || self.pending_commands > before.pending_commands
    }
}
