//! Creates, extends, configures and deletes topics.

use super::Controller;
use super::configs::{check_configs, report_not_simulated};
use super::placement::{self, StripedReplicaPlacer, UsableBroker};
use crate::config;
use crate::effect::Effects;
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::metadata::registration::{NO_LEADER, PartitionRegistration};
use crate::metadata::{ConfigResource, MetadataRecord};
use crate::protocol::{AdminError, CreatableTopic, Placement};
use crate::record::{Topic, TopicId, TopicPartition, is_internal, is_valid_topic_name};
use crate::sim::SortedMap;
use std::rc::Rc;

/// How many partitions a request may add.
pub const MAX_NEW_PARTITIONS: i32 = 10_000;

/// Finds an existing topic whose metric names would collide with those of `new`, because metric names replace `.` with `_`
/// (`Topic.hasCollisionChars`).
fn collision<'a>(new: &Topic, mut topics: impl Iterator<Item = &'a Topic>) -> Option<&'a Topic> {
    let unified = |topic: &Topic| topic.replace('.', "_");
    topics.find(|topic| new.contains(['.', '_']) && unified(topic) == unified(new))
}

impl Controller {
    pub(super) fn create_topic(&mut self, topic: &CreatableTopic, out: &mut Effects) -> Result<(), AdminError> {
        if !is_valid_topic_name(&topic.topic) {
            return Err(AdminError::invalid_topic_name(&topic.topic));
        }
        if self.image.topics.contains_key(&topic.topic) {
            return Err((ErrorCode::TopicAlreadyExists, format!("Topic '{}' already exists.", topic.topic)).into());
        }
        if let Some(other) = collision(&topic.topic, self.image.topics.keys()) {
            let message = format!("Topic '{}' collides with existing topic: {other}", topic.topic);
            return Err((ErrorCode::InvalidTopicException, message).into());
        }
        check_configs(&ConfigResource::Topic(topic.topic.clone()), None, &topic.configs, &self.settings.server)?;
        let registrations = match &topic.placement {
            Placement::Automatic { partitions, replication_factor } => {
                let partitions = if *partitions == -1 { self.settings.num_partitions } else { *partitions };
                let factor = if *replication_factor == -1 { self.settings.default_replication_factor } else { *replication_factor };
                if factor <= 0 {
                    let message = "Replication factor must be larger than 0, or -1 to use the default value.";
                    return Err((ErrorCode::InvalidReplicationFactor, message.to_owned()).into());
                }
                if partitions <= 0 {
                    return Err((
                        ErrorCode::InvalidPartitions,
                        "Number of partitions was set to an invalid non-positive value.".to_owned(),
                    )
                        .into());
                }
                self.registrations(&self.place(partitions, i32::from(factor), out)?, 0, false)?
            }
            Placement::Manual(assignments) => {
                let by_partition: SortedMap<i32, Vec<i32>> = (0..).zip(assignments.iter().cloned()).collect();
                if by_partition.is_empty() {
                    return Err(ErrorCode::InvalidPartitions.into());
                }
                let image = self.image.clone();
                placement::check_manual_assignment(&by_partition, &|id| image.brokers.contains_key(&id))?;
                self.registrations(assignments, 0, true)?
            }
            Placement::Existing(partitions) => {
                let may_be = |p: &PartitionRegistration| {
                    (p.leader == NO_LEADER || self.image.is_active(p.leader))
                        && p.replicas.iter().all(|id| self.image.brokers.contains_key(id))
                };
                if !partitions.iter().all(may_be) {
                    return Err(ErrorCode::InvalidReplicaAssignment.into());
                }
                let known =
                    |p: &PartitionRegistration| PartitionRegistration { directories: self.directories(&p.replicas, p), ..p.clone() };
                partitions.iter().map(known).collect()
            }
        };
        let replication_factor = registrations.first().map_or(0, |r| r.replicas.len() as i32);
        let id = TopicId(self.image.end_offset as u32);
        self.write(MetadataRecord::Topic { topic: topic.topic.clone(), id });
        // The user did not choose an internal topic's configuration, so don't warn about it.
        if !is_internal(&topic.topic) {
            report_not_simulated(config::Scope::Topic, &topic.configs, out);
        }
        for (name, value) in &topic.configs {
            let resource = ConfigResource::Topic(topic.topic.clone());
            self.write(MetadataRecord::Config { resource, name: name.clone(), value: Some(value.clone()) });
        }
        self.defer_fact(Fact::TopicCreated { topic: topic.topic.clone(), id, partitions: registrations.len() as i32, replication_factor });
        self.add(&topic.topic, 0, registrations);
        Ok(())
    }

    fn add(&mut self, topic: &Topic, first: i32, registrations: Vec<PartitionRegistration>) {
        for (partition, registration) in (first..).zip(registrations) {
            let partition = TopicPartition::new(topic, partition);
            self.write(MetadataRecord::Partition { partition, registration: Rc::new(registration) });
        }
    }

    /// Chooses the replicas of new partitions.
    fn place(&self, partitions: i32, replication_factor: i32, out: &mut Effects) -> Result<Vec<Vec<i32>>, AdminError> {
        if partitions > MAX_NEW_PARTITIONS {
            return Err((ErrorCode::PolicyViolation, "Excessively large number of partitions per request.".to_owned()).into());
        }
        // A broker in controlled shutdown becomes usable again once it is fenced (`BrokerHeartbeatManager.touch`).
        let usable = self.image.brokers.iter().filter(|(_, b)| b.fenced || !b.in_controlled_shutdown);
        let brokers: Vec<_> = usable.map(|(id, b)| UsableBroker { id: *id, rack: b.rack.clone(), fenced: b.fenced }).collect();
        let mut placer = StripedReplicaPlacer::new(&brokers, out.rng);
        let refused = |(error, why)| (error, format!("Unable to replicate the partition {replication_factor} time(s): {why}")).into();
        (0..partitions).map(|_| placer.place(replication_factor, out.rng).map_err(refused)).collect()
    }

    /// The initial state of new partitions: all active replicas are in sync, and the first of them is the leader. `first` is the
    /// number of the first partition.
    fn registrations(&self, assignments: &[Vec<i32>], first: i32, manual: bool) -> Result<Vec<PartitionRegistration>, AdminError> {
        let no_active_replica = |partition: i32| match manual {
            true => AdminError::from((
                ErrorCode::InvalidReplicaAssignment,
                format!(
                    "All brokers specified in the manual partition assignment for partition {partition} are fenced or in controlled shutdown."
                ),
            )),
            false => ErrorCode::InvalidReplicationFactor.into(),
        };
        let registration = |(partition, replicas): (i32, &Vec<i32>)| {
            let isr: Vec<i32> = replicas.iter().copied().filter(|id| self.image.is_active(*id)).collect();
            let leader = *isr.first().ok_or_else(|| no_active_replica(partition))?;
            let directories = self.directories(replicas, &PartitionRegistration::default());
            Ok(PartitionRegistration { replicas: replicas.clone(), directories, isr, leader, ..PartitionRegistration::default() })
        };
        (first..).zip(assignments).map(registration).collect()
    }

    pub(super) fn create_partitions(
        &mut self,
        topic: &Topic,
        count: i32,
        replicas: Option<&[Vec<i32>]>,
        out: &mut Effects,
    ) -> Result<(), AdminError> {
        let image = self.image.clone();
        let t = image.topics.get(topic).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let from = t.partitions.len() as i32;
        if count <= from {
            let message = match count == from {
                true => format!("Topic already has {from} partition(s)."),
                false => format!("The topic {topic} currently has {from} partition(s); {count} would not be an increase."),
            };
            return Err((ErrorCode::InvalidPartitions, message).into());
        }
        let factor = t.partitions.first().map_or(1, |p| p.replicas.len());
        let registrations = match replicas {
            None => self.registrations(&self.place(count - from, factor as i32, out)?, from, false)?,
            Some(assignments) if assignments.len() as i32 != count - from => {
                let (added, given) = (count - from, assignments.len());
                let message = format!("Attempted to add {added} additional partition(s), but only {given} assignment(s) were specified.");
                return Err((ErrorCode::InvalidReplicaAssignment, message).into());
            }
            Some(assignments) => {
                for replicas in assignments {
                    placement::check_manual_replicas(replicas, Some(factor), &|id| image.brokers.contains_key(&id))?;
                }
                self.registrations(assignments, from, true)?
            }
        };
        self.add(topic, from, registrations);
        self.defer_fact(Fact::PartitionsAdded { topic: topic.clone(), from, to: count });
        Ok(())
    }

    pub(super) fn delete_topic(&mut self, topic: &Topic) -> Result<(), AdminError> {
        let id = self.image.topics.get(topic).ok_or(ErrorCode::UnknownTopicOrPartition)?.id;
        self.write(MetadataRecord::RemoveTopic { topic: topic.clone(), id });
        self.defer_fact(Fact::TopicDeleted { topic: topic.clone() });
        Ok(())
    }
}
