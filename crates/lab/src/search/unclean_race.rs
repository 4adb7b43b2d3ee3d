//! Notices when the order in which brokers return to the controller decides whether an unclean election loses records.

use crate::kafka::fact::Fact;
use crate::kafka::record::TopicPartition;
use crate::world::World;

/// Whether `fact` leaves a partition to the first replica that returns, while a running one lacks an acknowledged record.
pub(super) fn begins_with(world: &World, fact: &Fact) -> bool {
    match fact {
        Fact::LeaderElected { partition, to, .. } => *to < 0 && has_stale_candidate(world, partition),
        // Without any session, there is no controller that could report the missing leaders.
        Fact::SessionEnded { .. } if world.zookeeper.iter().all(|zookeeper| zookeeper.sessions.is_empty()) => {
            world.brokers.values().flat_map(|broker| broker.replicas.keys()).any(|partition| has_stale_candidate(world, partition))
        }
        _ => false,
    }
}

fn has_stale_candidate(world: &World, partition: &TopicPartition) -> bool {
    let mut logs = world.brokers.values().filter(|broker| world.is_running(broker.id)).filter_map(|broker| broker.log(partition));
    world.allows_unclean_elections(&partition.topic) && logs.any(|log| matches!(world.ledger.acknowledged_in(partition, log), [_, true]))
}
