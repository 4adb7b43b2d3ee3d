//! The records of the metadata log, and the cluster image built by applying them.

pub mod registration;
pub(crate) mod znodes;

use crate::record::{DirectoryId, Topic, TopicId, TopicPartition};
use crate::sim::SortedMap;
use registration::{PartitionChange, PartitionRegistration};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// A record of `__cluster_metadata`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum MetadataRecord {
    /// LeaderChangeMessage: the control record with which a new leader starts its epoch. Once it is committed, the leader knows the high
    /// watermark.
    LeaderChange { leader: i32 },
    /// RegisterBrokerRecord. The broker's epoch is the offset of this record.
    RegisterBroker { broker: i32, incarnation: u64, rack: Option<Rc<str>>, epoch: i64, directories: Rc<[DirectoryId]> },
    /// UnregisterBrokerRecord.
    UnregisterBroker { broker: i32 },
    /// BrokerRegistrationChangeRecord for fencing and controlled shutdown.
    BrokerRegistrationChange { broker: i32, fenced: bool, in_controlled_shutdown: bool },
    /// BrokerRegistrationChangeRecord for the online log directories.
    BrokerDirectories { broker: i32, directories: Rc<[DirectoryId]> },
    /// TopicRecord.
    Topic { topic: Topic, id: TopicId },
    /// RemoveTopicRecord.
    RemoveTopic { topic: Topic, id: TopicId },
    /// PartitionRecord: a new partition.
    Partition { partition: TopicPartition, registration: Rc<PartitionRegistration> },
    /// PartitionChangeRecord.
    PartitionChange { partition: TopicPartition, change: Rc<PartitionChange> },
    /// ConfigRecord. A `value` of `None` removes the configuration.
    Config { resource: ConfigResource, name: Rc<str>, value: Option<Rc<str>> },
    /// ProducerIdsRecord, with the next id to hand out.
    ProducerIds { next: i64 },
    /// ClearElrRecord: clears the ELRs of `topic`, or of all topics if it is `None`.
    ClearElr { topic: Option<Topic> },
}

/// Records that are written and committed together.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MetadataBatch {
    /// The offset of the first record.
    pub base_offset: i64,
    /// The quorum epoch in which the batch was written.
    pub epoch: i32,
    /// The records of the batch. There is at least one.
    pub records: Rc<[MetadataRecord]>,
}

impl MetadataBatch {
    pub fn next_offset(&self) -> i64 {
        self.base_offset + self.records.len() as i64
    }
}

/// A broker as the metadata log describes it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct BrokerRegistration {
    /// Identifies the process that registered.
    pub incarnation: u64,
    /// The broker epoch, which is the offset of the registration record.
    pub epoch: i64,
    pub rack: Option<Rc<str>>,
    /// Whether the broker is fenced. A fenced broker can't lead partitions.
    pub fenced: bool,
    pub in_controlled_shutdown: bool,
    /// The log directories that are online.
    pub directories: Rc<[DirectoryId]>,
}

impl BrokerRegistration {
    /// Whether the broker's replicas can lead and join ISRs (`BrokerRegistration`, `ClusterControlManager.isActive`).
    pub fn is_active(&self) -> bool {
        !self.fenced && !self.in_controlled_shutdown
    }

    /// Whether this log directory is online, as far as the controller knows (DirectoryId.isOnline).
    pub(crate) fn has_online_directory(&self, directory: DirectoryId) -> bool {
        directory == DirectoryId::UNASSIGNED || self.directories.is_empty() || self.directories.contains(&directory)
    }

    /// The directory for a new replica, which is known only if the broker has a single directory (`ClusterControlManager.defaultDir`).
    pub(crate) fn default_directory(&self) -> DirectoryId {
        if let [only] = self.directories[..] { only } else { DirectoryId::UNASSIGNED }
    }
}

/// A topic as the metadata log describes it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TopicImage {
    pub id: TopicId,
    /// The partitions, indexed by partition number.
    pub partitions: Vec<Rc<PartitionRegistration>>,
}

/// The entity that a dynamic configuration applies to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ConfigResource {
    Topic(Topic),
    /// The broker with this id. `None` stands for the default configuration of all brokers.
    Broker(Option<i32>),
    /// A consumer group or share group.
    Group(Rc<str>),
    /// The quotas of the clients with this `client.id`. `None` stands for the default, which applies to each id separately.
    Client(Option<Rc<str>>),
}

/// The dynamic configurations by resource.
pub(crate) type ConfigurationsImage = SortedMap<ConfigResource, SortedMap<Rc<str>, Rc<str>>>;

/// The cluster as the metadata log describes it up to an offset.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MetadataImage {
    /// The offset of the next record.
    pub end_offset: i64,
    pub brokers: SortedMap<i32, BrokerRegistration>,
    pub topics: SortedMap<Topic, TopicImage>,
    /// The dynamic configurations, shared between images (copy on write).
    pub configs: Rc<ConfigurationsImage>,
    pub next_producer_id: i64,
}

impl MetadataImage {
    pub fn partition(&self, partition: &TopicPartition) -> Option<&Rc<PartitionRegistration>> {
        let index = usize::try_from(partition.partition).ok()?;
        self.topics.get(&partition.topic)?.partitions.get(index)
    }

    pub fn is_active(&self, broker: i32) -> bool {
        self.brokers.get(&broker).is_some_and(BrokerRegistration::is_active)
    }

    /// Whether `broker` can lead: it is active, and the log directory of its replica is online
    /// (ReplicationControlManager.LeaderAcceptor).
    pub(crate) fn may_lead(&self, broker: i32, partition: &PartitionRegistration) -> bool {
        self.brokers.get(&broker).is_some_and(|b| b.is_active() && b.has_online_directory(partition.directory(broker)))
    }

    /// The value that was set on this topic, if any.
    pub fn topic_config(&self, topic: &Topic, name: &str) -> Option<&str> {
        self.config(&ConfigResource::Topic(topic.clone()), name)
    }

    /// Returns a dynamic configuration value for this broker, falling back to the dynamic default for all brokers. Without a broker, it
    /// returns that default.
    pub fn broker_config(&self, broker: Option<i32>, name: &str) -> Option<&str> {
        let of = |id| self.config(&ConfigResource::Broker(id), name);
        of(broker).or_else(|| of(None))
    }

    /// Returns a resource's own value. It is stored as it was given, and trimmed when it is read (`ConfigDef.parseType`).
    pub fn config(&self, resource: &ConfigResource, name: &str) -> Option<&str> {
        Some(self.configs.get(resource)?.get(name)?.trim())
    }

    /// Sets a configuration value, or removes it if `value` is `None`.
    fn set_config(&mut self, resource: &ConfigResource, name: &Rc<str>, value: Option<&Rc<str>>) {
        let configs = Rc::make_mut(&mut self.configs).entry(resource.clone()).or_default();
        match value {
            Some(value) => configs.insert(name.clone(), value.clone()),
            None => configs.remove(name),
        };
    }

    /// Removes the configuration of a deleted topic.
    pub(crate) fn remove_topic_configs(&mut self, topic: &Topic) {
        let resource = ConfigResource::Topic(topic.clone());
        if self.configs.contains_key(&resource) {
            Rc::make_mut(&mut self.configs).remove(&resource);
        }
    }

    pub(crate) fn apply(&mut self, record: &MetadataRecord) {
        self.end_offset += 1;
        match record {
            MetadataRecord::LeaderChange { .. } => {}
            MetadataRecord::RegisterBroker { broker, incarnation, rack, epoch, directories } => {
                let registration = BrokerRegistration {
                    incarnation: *incarnation,
                    epoch: *epoch,
                    rack: rack.clone(),
                    fenced: true,
                    in_controlled_shutdown: false,
                    directories: directories.clone(),
                };
                self.brokers.insert(*broker, registration);
            }
            MetadataRecord::UnregisterBroker { broker } => {
                self.brokers.remove(broker);
            }
            MetadataRecord::BrokerRegistrationChange { broker, fenced, in_controlled_shutdown } => {
                if let Some(registration) = self.brokers.get_mut(broker) {
                    registration.fenced = *fenced;
                    registration.in_controlled_shutdown = *in_controlled_shutdown;
                }
            }
            MetadataRecord::BrokerDirectories { broker, directories } => {
                if let Some(registration) = self.brokers.get_mut(broker) {
                    registration.directories = directories.clone();
                }
            }
            MetadataRecord::Topic { topic, id } => {
                self.topics.insert(topic.clone(), TopicImage { id: *id, partitions: Vec::new() });
            }
            MetadataRecord::RemoveTopic { topic, .. } => {
                self.topics.remove(topic);
                self.remove_topic_configs(topic);
            }
            MetadataRecord::Partition { partition, registration } => {
                if let Some(topic) = self.topics.get_mut(&partition.topic) {
                    topic.partitions.push(registration.clone());
                }
            }
            MetadataRecord::PartitionChange { partition, change } => {
                let index = usize::try_from(partition.partition).unwrap_or(usize::MAX);
                let slot = self.topics.get_mut(&partition.topic).and_then(|t| t.partitions.get_mut(index));
                if let Some(slot) = slot {
                    *slot = Rc::new(slot.merge(change));
                }
            }
            MetadataRecord::Config { resource, name, value } => self.set_config(resource, name, value.as_ref()),
            MetadataRecord::ProducerIds { next } => self.next_producer_id = *next,
            MetadataRecord::ClearElr { topic } => {
                for (name, image) in &mut self.topics {
                    if topic.as_ref().is_some_and(|t| t != name) {
                        continue;
                    }
                    for slot in &mut image.partitions {
                        if !slot.elr.is_empty() || !slot.last_known_elr.is_empty() {
                            let registration = Rc::make_mut(slot);
                            registration.elr.clear();
                            registration.last_known_elr.clear();
                            registration.partition_epoch += 1;
                        }
                    }
                }
            }
        }
    }
}
