//! Finds the risks of a scenario that the search's default traffic can't show, because its few records name their partitions, have keys of
//! their own, and include no tombstone.

use super::evidence::NotTestedReason;
use super::scope::Scope;
use super::traffic::{user_topics, writes};
use crate::kafka::record::Topic;
use crate::sim::MILLISECOND;
use crate::world::World;
use crate::world::account::ClientAccounting;
use crate::world::command::Promise;

/// Why a search with the default traffic can't test its promise. `earlier` is the accounting of the scenario.
pub(super) fn find(scope: &Scope, earlier: &ClientAccounting) -> Option<NotTestedReason> {
    let world = &scope.base.world;
    match scope.promise {
        Promise::NothingLost => short_tombstone_retention(scope),
        Promise::KeyOrder => stale_metadata(world, |known, actual| known != actual).or_else(|| moved_keys(world, earlier)),
        Promise::WriteWithin(_) => stale_metadata(world, |known, actual| known > actual),
        Promise::ReadAll | Promise::ReadWithin(_) => offset_beyond_end(world),
        _ => None,
    }
}

/// Finds a running producer whose number of partitions for a topic `is_wrong`, compared with the actual one.
fn stale_metadata(world: &World, is_wrong: fn(i32, i32) -> bool) -> Option<NotTestedReason> {
    world.producers().filter(|(node, _)| world.is_up(**node)).find_map(|(_, of)| {
        let known = |topic| of.client.metadata().partition_count(topic);
        let topic =
            user_topics(world).find(|topic| known(topic).is_some_and(|known| is_wrong(known, world.partitions(topic).len() as i32)))?;
        Some(NotTestedReason::StaleMetadata { producer: of.name.to_string(), topic: topic.to_string() })
    })
}

/// Finds a topic that has grown while records with keys are unread. The next record of such a key can overtake them.
fn moved_keys(world: &World, earlier: &ClientAccounting) -> Option<NotTestedReason> {
    let sends = || world.producers().flat_map(|(node, _)| world.ledger.recent_sends(*node));
    let has_keys = |topic: &&Topic| sends().any(|sent| sent.partition.topic == **topic && sent.key.is_some());
    let topic = user_topics(world).filter(|topic| earlier.has_unread_from_before_growth(world, topic)).find(has_keys)?;
    Some(NotTestedReason::KeysMoved { topic: topic.to_string() })
}

/// Finds a committed offset beyond the end of its log. If the log grows past it before the group fetches, the group skips records.
fn offset_beyond_end(world: &World) -> Option<NotTestedReason> {
    world.consumers().filter_map(|(_, consumer)| consumer.group.as_ref()).find_map(|group| {
        let committed = world.brokers.get(&world.coordinator(group)?)?.groups.describe(group)?.committed;
        let end = |partition| Some(world.brokers.get(&world.leader(partition)?)?.log(partition)?.end_offset());
        let (partition, _) = committed.iter().find(|(partition, of)| end(partition).is_some_and(|end| end < of.offset))?;
        Some(NotTestedReason::OffsetBeyondEnd { group: group.to_string(), partition: partition.to_string() })
    })
}

/// Finds a compacted topic of the traffic in which a replica can be away for longer than a tombstone is kept.
fn short_tombstone_retention(scope: &Scope) -> Option<NotTestedReason> {
    let (world, longest) = (&scope.base.world, scope.durations.iter().filter_map(|lasts| lasts.finite()).max()?);
    let partition = writes(&scope.traffic).into_iter().flat_map(|(_, partitions)| partitions).find(|partition| {
        let mut retentions = world.brokers.values().filter_map(|broker| world.log_config(broker, &partition.topic).delete_retention_ms());
        world.metadata().and_then(|image| image.partition(partition)).is_some_and(|state| state.replicas.len() > 1)
            && retentions.any(|ms| ms < longest / MILLISECOND)
    })?;
    Some(NotTestedReason::NoDeletions { topic: partition.topic.to_string() })
}
