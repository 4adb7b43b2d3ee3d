//! The controller's tracking of replicas' log directories, and its handling of directory failures (KIP-858).

use super::partition_change::PartitionChangeBuilder;
use super::{Controller, partition_change};
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::metadata::MetadataRecord;
use crate::metadata::registration::{PartitionChange, PartitionRegistration};
use crate::protocol::{BrokerEpoch, Response};
use crate::record::{DirectoryId, TopicId, TopicPartition};
use std::rc::Rc;

impl Controller {
    /// Returns each replica's log directory from the previous partition registration, `was`. An unassigned replica gets its broker's
    /// directory if the broker has only one directory.
    pub(super) fn directories(&self, replicas: &[i32], was: &PartitionRegistration) -> Vec<DirectoryId> {
        let of = |id: &i32| match was.directory(*id) {
            DirectoryId::UNASSIGNED => self.image.brokers.get(id).map_or(DirectoryId::UNASSIGNED, |b| b.default_directory()),
            known => known,
        };
        replicas.iter().map(of).collect()
    }

    /// Handles failed log directories that a heartbeat reported: their replicas leave the ISR and can't lead
    /// (ReplicationControlManager.handleDirectoriesOffline).
    pub(super) fn on_directories_offline(&mut self, broker: i32, offline: &[DirectoryId]) {
        let Some(registration) = self.image.brokers.get(&broker) else { return };
        let failed: Vec<DirectoryId> = registration.directories.iter().copied().filter(|d| offline.contains(d)).collect();
        if failed.is_empty() {
            return;
        }
        let directories: Rc<[DirectoryId]> = registration.directories.iter().copied().filter(|d| !offline.contains(d)).collect();
        self.defer_fact(Fact::DirectoriesOffline { broker, directories: failed.len() as i32 });
        self.change_partitions(|p, rules, active| {
            let there = p.replicas.contains(&broker) && failed.contains(&p.directory(broker));
            there.then(|| partition_change::directory_failed(p, broker, rules, active)).flatten()
        });
        self.write(MetadataRecord::BrokerDirectories { broker, directories });
    }

    /// Handles AssignReplicasToDirs (`ReplicationControlManager.handleAssignReplicasToDirs`). Before 4.3, the partition change was computed
    /// with ELR disabled, which cleared the ELR. Any leader election still uses the previous directories.
    pub(super) fn assign_replicas_to_dirs(
        &mut self,
        broker: BrokerEpoch,
        replicas: &[(TopicPartition, TopicId, DirectoryId)],
    ) -> Result<Response, ErrorCode> {
        if self.image.brokers.get(&broker.id).is_none_or(|b| b.epoch != broker.epoch) {
            return Err(ErrorCode::StaleBrokerEpoch);
        }
        for (partition, topic_id, directory) in replicas {
            let image = self.image.clone();
            let Some(registration) = image.partition(partition) else { continue };
            let Some(index) = registration.replicas.iter().position(|r| *r == broker.id) else { continue };
            if image.topics.get(&partition.topic).is_none_or(|t| t.id != *topic_id) {
                continue;
            }
            let mut rules = self.election_rules(&partition.topic);
            rules.elr_enabled &= !self.settings.is_4_1_or_older;
            let active = |id: i32| image.may_lead(id, registration);
            let mut change = PartitionChangeBuilder::new(registration, &rules, &active).build().unwrap_or_default();
            let mut directories = self.directories(&registration.replicas, registration);
            directories[index] = *directory;
            if directories != registration.directories {
                change.directories = Some(directories);
            }
            if change != PartitionChange::default() {
                self.change_partition(partition, change);
            }
            let online = image.brokers.get(&broker.id).is_some_and(|b| b.has_online_directory(*directory));
            if !online {
                let rules = self.election_rules(&partition.topic);
                let now = self.image.clone();
                if let Some(r) = now.partition(partition)
                    && let Some(change) = partition_change::directory_failed(r, broker.id, &rules, &|id| now.may_lead(id, r))
                {
                    self.change_partition(partition, change);
                }
            }
        }
        Ok(Response::AssignReplicasToDirs)
    }
}
