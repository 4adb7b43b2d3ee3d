//! Reads the logs of a cluster as they are now.

use super::history::History;
use crate::kafka::log::Log;
use crate::kafka::record::{OffsetRange, RecordBatch, TopicPartition};
use crate::sim::NodeId;
use crate::world::World;
use std::rc::Rc;

/// The log of a replica.
pub(super) struct FinalLog {
    pub(super) batches: Vec<Rc<RecordBatch>>,
    pub(super) start_offset: i64,
    pub(super) end_offset: i64,
    /// What the replica has appended and not truncated, including what it has removed on purpose.
    pub(super) appended: Vec<OffsetRange>,
}

/// For each log of the history: that of its leader, or else those of all replicas that could become the leader, the longest last.
pub(super) fn read(history: &History, world: &World) -> Vec<Vec<FinalLog>> {
    let read = |log: &Log| FinalLog {
        batches: log.batches(0, i64::MAX).cloned().collect(),
        start_offset: log.start_offset(),
        end_offset: log.end_offset(),
        appended: log.appended_ranges().to_vec(),
    };
    history.logs.iter().map(|partition| candidates(world, partition).into_iter().map(read).collect()).collect()
}

/// The log of a partition's leader. Without an acting leader, the logs of all replicas, the longest last.
pub(super) fn candidates<'a>(world: &'a World, partition: &TopicPartition) -> Vec<&'a Log> {
    if let Some(log) = acting_leader(world, partition).and_then(|leader| world.brokers.get(&leader)?.log(partition)) {
        return vec![log];
    }
    let mut logs = Vec::from_iter(world.brokers.values().filter_map(|broker| broker.log(partition)));
    logs.sort_by_cached_key(|log| (i64::from(log.latest_epoch()), log.end_offset()));
    logs
}

/// The broker that the controller has elected, if it is running and has taken office.
pub(super) fn acting_leader(world: &World, partition: &TopicPartition) -> Option<i32> {
    let leads = |id: &i32| world.brokers.get(id).and_then(|broker| broker.replicas.get(partition)?.leader_state()).is_some();
    world.leader(partition).filter(|id| world.is_up(NodeId(*id)) && leads(id))
}
