//! The znodes that Kafka keeps in ZooKeeper, and the writes that change them (ZkData).
//!
//! A [`MetadataImage`] stores `/brokers/topics` with its partition states, `/config` and `/brokers/ids`. ZooKeeper mode and KRaft mode
//! therefore keep the cluster's state in the same type. A partition epoch is the version of the partition's state znode.

use super::registration::{LeaderRecoveryState, NO_LEADER, PartitionRegistration};
use super::{BrokerRegistration, ConfigResource, MetadataImage, TopicImage};
use crate::record::{Topic, TopicId, TopicPartition};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The leader epoch and partition epoch of a partition whose state znode doesn't exist yet.
pub(crate) const NO_STATE: i32 = -1;

/// A write to ZooKeeper by the controller. Each variant names the path that it changes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ZkWrite {
    /// Writes `/brokers/topics/T` to create a topic or add partitions. The new partitions have no state znode yet.
    Topic { topic: Topic, id: TopicId, assignments: Vec<Vec<i32>> },
    /// `/brokers/topics/T`: the assignment of one partition.
    Assignment { partition: TopicPartition, replicas: Vec<i32>, adding: Vec<i32>, removing: Vec<i32> },
    /// Writes `/brokers/topics/T/partitions/P/state` if that znode still has `version`. A `version` of [`NO_STATE`] creates the znode.
    State { partition: TopicPartition, version: i32, leader: i32, leader_epoch: i32, isr: Vec<i32>, recovery: LeaderRecoveryState },
    /// Writes `/admin/delete_topics/T`, which marks a topic for deletion.
    DeleteTopic { topic: Topic },
    /// Deletes all znodes of a topic.
    RemoveTopic { topic: Topic },
    /// `/config/topics/T` or `/config/brokers/N`, with a notification in `/config/changes`.
    Config { resource: ConfigResource, name: Rc<str>, value: Option<Rc<str>> },
    /// Deletes the notifications in `/log_dir_event_notification`.
    ClearLogDirEvents,
    /// Writes `/latest_producer_id_block`, with the next producer id to hand out.
    ProducerIds { next: i64 },
}

impl ZkWrite {
    /// Whether the znode still has the version that this write expects.
    pub(crate) fn version_matches(&self, image: &MetadataImage) -> bool {
        match self {
            ZkWrite::State { partition, version, .. } => image.partition(partition).is_none_or(|p| p.partition_epoch == *version),
            _ => true,
        }
    }

    pub(crate) fn apply(&self, image: &mut MetadataImage) {
        image.end_offset += 1;
        match self {
            ZkWrite::Topic { topic, id, assignments } => {
                let t = image.topics.entry(topic.clone()).or_insert_with(|| TopicImage { id: *id, partitions: Vec::new() });
                for replicas in assignments.iter().skip(t.partitions.len()) {
                    t.partitions.push(Rc::new(PartitionRegistration {
                        replicas: replicas.clone(),
                        leader: NO_LEADER,
                        leader_epoch: NO_STATE,
                        partition_epoch: NO_STATE,
                        ..PartitionRegistration::default()
                    }));
                }
            }
            ZkWrite::Assignment { partition, replicas, adding, removing } => {
                if let Some(slot) = slot(image, partition) {
                    let p = Rc::make_mut(slot);
                    p.replicas.clone_from(replicas);
                    p.adding_replicas.clone_from(adding);
                    p.removing_replicas.clone_from(removing);
                }
            }
            ZkWrite::State { partition, version, leader, leader_epoch, isr, recovery } => {
                if let Some(slot) = slot(image, partition) {
                    let p = Rc::make_mut(slot);
                    p.leader = *leader;
                    p.leader_epoch = *leader_epoch;
                    p.isr.clone_from(isr);
                    p.leader_recovery_state = *recovery;
                    p.partition_epoch = version + 1;
                }
            }
            ZkWrite::DeleteTopic { .. } | ZkWrite::ClearLogDirEvents => {}
            ZkWrite::RemoveTopic { topic } => {
                image.topics.remove(topic);
                image.remove_topic_configs(topic);
            }
            ZkWrite::Config { resource, name, value } => image.set_config(resource, name, value.as_ref()),
            ZkWrite::ProducerIds { next } => image.next_producer_id = *next,
        }
    }
}

fn slot<'a>(image: &'a mut MetadataImage, partition: &TopicPartition) -> Option<&'a mut Rc<PartitionRegistration>> {
    let index = usize::try_from(partition.partition).ok()?;
    image.topics.get_mut(&partition.topic)?.partitions.get_mut(index)
}

/// Builds the registration of a broker in `/brokers/ids`. A broker with a znode there is alive, so it is never fenced.
pub(crate) fn broker_registration(session: u64, epoch: i64, rack: Option<Rc<str>>) -> BrokerRegistration {
    BrokerRegistration { incarnation: session, epoch, rack, fenced: false, in_controlled_shutdown: false, directories: Rc::from([]) }
}
