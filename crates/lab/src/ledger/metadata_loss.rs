//! The fate of records when the controllers lose committed metadata.

use super::{Failover, RecordLedger, leader_log, records_of};
use crate::cluster::Cluster;
use crate::kafka::record::Topic;
use crate::ledger::overwrite::Overwrite;
use crate::sim::NodeId;

/// The leader epoch of a partition whose topic is lost. Every leader that still appends to it is deposed, so its records are lost too.
const TOPIC_LOST: i32 = i32::MAX;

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
                    records.new_leader(NodeId(registration.leader), log, registration.leader_epoch, registration.leader_epoch);
                }
            }
        }
    }

    /// Starts afresh for a topic that takes the name of a lost one. The records of the lost topic stay lost.
    pub(super) fn on_topic_created(&mut self, topic: &Topic) {
        let mut overwrites = Vec::new();
        for (partition, old) in self.partitions.iter_mut().filter(|(of, old)| of.topic == *topic && old.failover.leader_epoch == TOPIC_LOST)
        {
            (old.failover, old.early, old.deleted_to) = (Failover::default(), None, 0);
            overwrites.extend(Overwrite::of_lost_topic(&old.gone).into_iter().map(|overwrite| (partition.clone(), overwrite)));
        }
        overwrites.into_iter().for_each(|(partition, overwrite)| self.on_overwrite(&partition, overwrite));
    }
}
