//! Notices when the order in which brokers return to the controller decides whether an unclean election loses records.

use crate::kafka::fact::Fact;
use crate::kafka::metadata::registration::NO_LEADER;
use crate::kafka::record::TopicPartition;
use crate::world::World;
use crate::world::command::Promise;

pub(super) fn can_break(promise: &Promise) -> bool {
    *promise == Promise::NothingLost || promise.needs_readers()
}

/// Whether `fact` shows that a partition goes to the first replica that returns, while a running one lacks an acknowledged record.
pub(super) fn shows_in(world: &World, fact: &Fact) -> bool {
    match fact {
        Fact::LeaderElected { partition, from, to, .. } => [*from, *to].contains(&NO_LEADER) && has_stale_candidate(world, partition),
        // Without any session, there is no controller that could report the missing leaders.
        Fact::SessionEnded { .. } | Fact::Started if world.zookeeper.as_ref().is_some_and(|zookeeper| zookeeper.sessions.is_empty()) => {
            world.brokers.values().flat_map(|broker| broker.replicas.keys()).any(|partition| has_stale_candidate(world, partition))
        }
        _ => false,
    }
}

fn has_stale_candidate(world: &World, partition: &TopicPartition) -> bool {
    let mut logs = world.brokers.values().filter(|broker| world.is_running(broker.id)).filter_map(|broker| broker.log(partition));
    world.allows_unclean_elections(&partition.topic) && logs.any(|log| matches!(world.ledger.acknowledged_in(partition, log), [_, true]))
}
