//! Reads the end of a run from its world: the logs, and what real clients have been asking for in vain.

use super::history::{Group, History, LogChange, Op};
use crate::cluster::Prerequisite;
use crate::kafka::log::Log;
use crate::kafka::record::{OffsetRange, RecordBatch, Topic, TopicPartition};
use crate::ledger::record_set::RecordSet;
use crate::sim::{Micros, NodeId, SECOND};
use crate::world::World;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The end of a log.
pub(super) enum FinalLog {
    /// The replica of the leader, or else all that could become the leader, the longest last. In a compacted log, also the others.
    Replicas(Vec<Replica>),
    /// The records that were gone when the topic was deleted.
    Deleted(RecordSet),
}

pub(super) struct Replica {
    pub(super) broker: NodeId,
    pub(super) may_lead: bool,
    pub(super) batches: Vec<Rc<RecordBatch>>,
    pub(super) start_offset: i64,
    pub(super) end_offset: i64,
    /// What it has appended and not truncated, including what it has removed on purpose.
    pub(super) appended: Vec<OffsetRange>,
    /// The offsets whose segment files were deleted by hand.
    pub(super) holes: Vec<std::ops::Range<i64>>,
}

/// The time in which a real client asked for metadata, a coordinator or a position. What it meant to do meanwhile is not on the wire.
pub(super) struct Stall {
    pub(super) client: NodeId,
    pub(super) from: Micros,
    pub(super) to: Micros,
    /// Whether it never got what it asked for.
    pub(super) is_stuck: bool,
    pub(super) may_write: bool,
    pub(super) may_read: bool,
    pub(super) topic: Option<Topic>,
    pub(super) group: Option<Group>,
}

pub(super) fn read(history: &History, world: &World) -> Vec<FinalLog> {
    let (mut compacted, mut deleted) = (BTreeSet::new(), BTreeMap::new());
    for event in &history.events {
        match &event.op {
            Op::Log { log, change: LogChange::Compact(_) } => _ = compacted.insert(*log),
            Op::Log { log, change: LogChange::Delete { .. } } => _ = deleted.insert(*log, event.at),
            _ => {}
        }
    }
    let read = |(log, partition): (usize, &TopicPartition)| {
        if let Some(at) = deleted.get(&log) {
            return FinalLog::Deleted(world.ledger.losses_at_deletion(partition, *at).gone);
        }
        let leader = acting_leader(world, partition).map(NodeId);
        let may_lead = |broker: NodeId| leader.is_none_or(|leader| leader == broker);
        let read = |(broker, log): (NodeId, &Log)| Replica {
            broker,
            may_lead: may_lead(broker),
            // No client has written history, so no promise is about it.
            batches: log.batches(0, i64::MAX).filter(|batch| !batch.is_history()).cloned().collect(),
            holes: log.holes().to_vec(),
            start_offset: log.start_offset(),
            end_offset: log.end_offset(),
            appended: log.appended_ranges().to_vec(),
        };
        let replicas = replicas(world, partition).into_iter().filter(|(broker, _)| may_lead(*broker) || compacted.contains(&log));
        FinalLog::Replicas(replicas.map(read).collect())
    };
    history.logs.iter().enumerate().map(read).collect()
}

/// The logs of all replicas. The last is that of the leader, or else the longest.
pub(super) fn replicas<'a>(world: &'a World, partition: &TopicPartition) -> Vec<(NodeId, &'a Log)> {
    let mut logs = Vec::from_iter(world.brokers.values().filter_map(|broker| Some((NodeId(broker.id), broker.log(partition)?))));
    let leader = acting_leader(world, partition).map(NodeId);
    logs.sort_by_cached_key(|(broker, log)| (Some(*broker) == leader, log.latest_epoch(), log.end_offset()));
    logs
}

/// The broker that the controller has elected, if it is running and has taken office.
pub(super) fn acting_leader(world: &World, partition: &TopicPartition) -> Option<i32> {
    let leads = |id: &i32| world.brokers.get(id).and_then(|broker| broker.replicas.get(partition)?.leader_state()).is_some();
    world.leader(partition).filter(|id| world.is_up(NodeId(*id)) && leads(id))
}

/// The stalls of the real clients of a run that has ended at `end`.
pub(super) fn stalls(world: &World, end: Micros) -> Vec<Stall> {
    let mut stalls = Vec::new();
    for (node, client) in world.outside_clients() {
        // A client that has shown neither role may have either.
        let (writes, reads) =
            (client.setup.is_producer || !client.setup.is_consumer, client.setup.is_consumer || !client.setup.is_producer);
        for wait in &client.setup.waits {
            let (from, to) = (wait.since, wait.until.unwrap_or(end).min(end));
            // Without a response to that, a client goes no further, however briefly it has asked.
            let (may_write, may_read, is_final, topic, group) = match &wait.prerequisite {
                Prerequisite::Contact => (writes, reads, false, None, None),
                Prerequisite::Leader(broker) if world.leads_user_partition(*broker) || wait.is_over => (writes, reads, false, None, None),
                Prerequisite::Leader(_) => continue,
                Prerequisite::Topic { topic, may_create } => {
                    let is_missing = world.partitions(topic).is_empty() && *may_create;
                    (
                        writes && (*may_create || !wait.is_over),
                        client.setup.is_consumer,
                        is_missing || client.setup.is_consumer,
                        Some(topic),
                        client.group.as_ref(),
                    )
                }
                Prerequisite::ProducerId | Prerequisite::TransactionPartitions => (true, false, wait.until.is_some(), None, None),
                Prerequisite::TransactionCoordinator => (true, false, false, None, None),
                Prerequisite::GroupCoordinator | Prerequisite::Position => (false, true, false, None, None),
                Prerequisite::Membership(group) => (false, true, true, None, Some(group)),
                Prerequisite::OffsetReset { group, partition } => {
                    (false, true, true, Some(&partition.topic), group.as_ref().or(client.group.as_ref()))
                }
                Prerequisite::Assignment { group, topic } => (false, true, true, Some(topic), Some(group)),
            };
            let is_stuck = !wait.is_over && (is_final || to - from > SECOND);
            stalls.push(Stall { client: *node, from, to, is_stuck, may_write, may_read, topic: topic.cloned(), group: group.cloned() });
        }
    }
    stalls
}
