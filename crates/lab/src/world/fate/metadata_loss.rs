//! The fate of records when the controllers lose committed metadata.

use super::{OffsetAndEpoch, OffsetRange, PartitionLedger, RecordLedger, RecordSet, leader_log, records_of};
use crate::kafka::record::Topic;
use crate::world::Cluster;

/// The leader epoch of a partition whose topic is lost. Every leader that still appends to it is deposed, so its records are lost too.
const TOPIC_LOST: i32 = i32::MAX;
/// How far the epochs of a lost topic's records are moved when a new topic takes its name, so that they differ from the new topic's.
const FORMER_TOPIC_EPOCHS: i32 = 1 << 16;

impl RecordLedger {
    /// Marks all records of the lost topics as lost. The brokers still have the files, but set them aside at their next start
    /// (`LogManager.isStrayKraftReplica`).
    pub(super) fn on_metadata_lost(&mut self, cluster: &Cluster, topics: &[Topic]) {
        // A broker can take the first write to a partition of a lost topic even later.
        let hosted = cluster.brokers.values().flat_map(|broker| broker.replicas.keys());
        for partition in hosted.filter(|partition| topics.contains(&partition.topic)) {
            records_of(&mut self.partitions, partition);
        }
        for (partition, records) in self.partitions.iter_mut() {
            if topics.contains(&partition.topic) {
                records.gone = records.written.clone();
                records.lost = records.appended.without(&records.aborted);
                records.failover.leader_epoch = TOPIC_LOST;
            } else if let Some(registration) = cluster.metadata().and_then(|image| image.partition(partition))
                && registration.leader_epoch < records.failover.leader_epoch
            {
                // Elections were forgotten, or a voter that still had a lost topic was elected. The leader may never have resigned, so no
                // other fact will name it.
                records.failover.leader_epoch = registration.leader_epoch;
                if let Some((log, _)) = leader_log(cluster, partition) {
                    records.new_leader(log, registration.leader_epoch, registration.leader_epoch);
                }
            }
        }
    }

    /// Starts afresh for a topic that takes the name of a lost one. The records of the lost topic stay lost.
    pub(super) fn on_topic_created(&mut self, topic: &Topic) {
        for (_, old) in self.partitions.iter_mut().filter(|(of, old)| of.topic == *topic && old.failover.leader_epoch == TOPIC_LOST) {
            let former = |records: &RecordSet| -> RecordSet {
                let moved = |at: OffsetAndEpoch| OffsetAndEpoch { epoch: at.epoch.saturating_sub(FORMER_TOPIC_EPOCHS), ..at };
                records.intersection(&old.lost).iter().map(|position| OffsetRange::from(moved(position))).collect()
            };
            *old = PartitionLedger {
                appended: former(&old.appended),
                acknowledged: former(&old.acknowledged),
                read: former(&old.read),
                written: former(&old.written),
                gone: former(&old.gone),
                lost: former(&old.lost),
                producers: old.producers.iter().map(|(producer, sent)| (*producer, former(sent))).collect(),
                ..PartitionLedger::default()
            };
        }
    }
}
