//! Finds why a record was lost.

use super::Cause;
use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::Fact;
use crate::kafka::metadata::registration::NO_LEADER;
use crate::kafka::record::TopicPartition;
use crate::ledger::OffsetAndEpoch;
use crate::world::World;
use std::collections::{BTreeMap, BTreeSet};

impl Cause {
    /// Why the record at `position` is lost in `world`. `facts` must include those of the faults and the elections since it was written.
    pub fn of_loss<'a>(
        world: &World,
        facts: impl Iterator<Item = &'a TraceEntry>,
        partition: &TopicPartition,
        position: OffsetAndEpoch,
    ) -> Option<Cause> {
        // The brokers whose latest fault took a disk, and those that have lost the record, each with whether that was the reason.
        let (mut without_disk, mut destroyed, mut unclean_leader) = (BTreeSet::new(), BTreeMap::new(), None);
        let mut unlinked = BTreeSet::new();
        for TraceEntry { node, fact, .. } in facts {
            match fact {
                Fact::MetadataLost { topics } if topics.contains(&partition.topic) => {
                    return Some(Cause::MetadataLost { topic: partition.topic.clone() });
                }
                Fact::DiskLost | Fact::DirectoryFailed { .. } => _ = without_disk.insert(node.0),
                Fact::PowerLost => _ = without_disk.remove(&node.0),
                Fact::SegmentUnlinked { partition: of, base_offset } if of == partition && *base_offset <= position.offset => {
                    _ = unlinked.insert(node.0)
                }
                Fact::Appended { leader_epoch, .. }
                    if *leader_epoch == position.epoch && fact.is_about_record(partition, position.offset) =>
                {
                    destroyed.clear();
                }
                Fact::DataLost { .. } if fact.is_about_record(partition, position.offset) => {
                    destroyed.entry(node.0).or_insert(without_disk.contains(&node.0));
                }
                Fact::LeaderElected { partition: elected, to, leader_epoch, unclean: true, .. }
                    if elected == partition && *leader_epoch > position.epoch && *to != NO_LEADER && !destroyed.contains_key(to) =>
                {
                    unclean_leader.get_or_insert(*to);
                }
                _ => {}
            }
        }
        let (fate, partition) = (world.ledger.fate(partition, position), partition.clone());
        if fate.acknowledged && !fate.committed {
            return Some(Cause::EarlyAck { partition });
        }
        if let Some(broker) = unlinked.into_iter().find(|broker| destroyed.contains_key(broker)) {
            return Some(Cause::SegmentDeleted { partition, broker });
        }
        if let Some(broker) = unclean_leader {
            return Some(Cause::UncleanElection { is_enabled: world.allows_unclean_elections(&partition.topic), partition, broker });
        }
        let replicas = world.metadata().and_then(|image| image.partition(&partition)).map_or(destroyed.len(), |state| state.replicas.len());
        let is_disk_lost = *destroyed.values().min()?;
        Some(Cause::CopiesDestroyed { partition, brokers: destroyed.into_keys().collect(), replicas, is_disk_lost })
    }
}
