//! Reads what shows a cluster under strain: disks that fill up, replicas that are being copied, and records that an application fails on.

use super::view::{CopyView, FailureView};
use crate::cluster::ConsumerNode;
use crate::kafka::broker::Broker;
use crate::kafka::broker::replica::Replica;
use crate::kafka::clients::consumer::listener::FailedRecord;
use crate::kafka::fact::Recovery;
use crate::kafka::record::TopicPartition;
use crate::sim::Micros;
use crate::world::World;

fn percent(part: i64, whole: i64) -> u8 {
    (i128::from(part) * 100 / i128::from(whole.max(1))).clamp(0, 100) as u8
}

pub(super) fn disk_use(world: &World, broker: &Broker) -> Option<u8> {
    let capacity = broker.disk.capacity?;
    broker.disk.directories.iter().map(|directory| percent(broker.used_bytes(world.now, directory), capacity)).max()
}

pub(super) fn copy(world: &World, partition: &TopicPartition, replica: &Replica) -> Option<CopyView> {
    let leader = world.brokers.get(&world.leader(partition)?)?.log(partition)?;
    let missing = leader.bytes_between(replica.log.end_offset(), leader.end_offset());
    let forecast = replica.catch_up.0.forecast(world.now, leader, missing).filter(|_| missing > 0)?;
    Some(CopyView { percent: percent(leader.size_bytes() - missing, leader.size_bytes()), forecast })
}

impl FailureView {
    /// Whether the application is going to read the record again, so that those behind it wait.
    pub fn is_blocking(&self) -> bool {
        matches!(self.recovery, Recovery::Retry | Recovery::Crash)
    }
}

/// The latest failure in each partition of a consumer with its time, unless a later attempt has succeeded.
pub(super) fn failures(consumer: &ConsumerNode) -> impl Iterator<Item = (Micros, FailureView)> {
    let failed = consumer.client.listener().into_iter().flat_map(|listener| listener.failed.iter());
    failed.filter_map(|(partition, FailedRecord { offset, attempts, recovery, at, .. })| {
        let failure = FailureView { partition: partition.clone(), offset: *offset, attempts: *attempts, recovery: recovery.clone() };
        let position = consumer.client.positions().find(|(of, _)| *of == partition).map(|(_, position)| position.valid_offset());
        // A consumer that crashes has no position until it is back.
        let is_stuck = *recovery == Recovery::Crash && position.is_none() || position.is_some_and(|next| next <= Some(*offset));
        (is_stuck || !failure.is_blocking()).then_some((*at, failure))
    })
}

pub(super) fn failing_offsets(world: &World, partition: &TopicPartition) -> Vec<i64> {
    let all = world.consumers().flat_map(|(_, consumer)| failures(consumer));
    all.filter(|(_, failure)| failure.partition == *partition && failure.is_blocking()).map(|(_, failure)| failure.offset).collect()
}
