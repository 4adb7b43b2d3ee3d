//! Admin requests to the controller in ZooKeeper mode (`ZkAdminManager`, `AdminZkClient`).

use super::controller::ZkController;
use super::partitions::ElectionStrategy;
use crate::config;
use crate::config::is_true;
use crate::controller::configs::{check_configs, compute_new_values, report_not_simulated, resource_name};
use crate::controller::placement::{self, LegacyPlacementStart};
use crate::effect::Effects;
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::metadata::ConfigResource;
use crate::metadata::registration::{LeaderRecoveryState, NO_LEADER};
use crate::metadata::znodes::ZkWrite;
use crate::protocol::{AdminError, AdminRequest, AlterConfigOp, CreatableTopic, ElectionType, Placement};
use crate::record::{Topic, TopicId, TopicPartition, is_internal, is_valid_topic_name};
use std::rc::Rc;

impl ZkController {
    pub(super) fn on_admin_request(&mut self, request: &AdminRequest, out: &mut Effects) -> Result<(), AdminError> {
        let done = match request {
            AdminRequest::CreateTopics(topics) => return topics.iter().try_for_each(|t| self.create_topic(t, out)),
            AdminRequest::AlterConfigs { resource, configs } => return self.alter_configs(resource, configs, out),
            AdminRequest::CreatePartitions { topic, count, replicas: None } => self.create_partitions(topic, *count),
            AdminRequest::DeleteTopics(topics) => topics.iter().try_for_each(|t| self.delete_topic(t)),
            AdminRequest::ElectLeaders { election, partition } => self.elect_leaders(*election, partition),
            AdminRequest::AlterPartitionReassignments { partition, replicas } => self.reassign(partition, replicas.as_deref()),
            // The remaining admin requests are supported only in KRaft mode.
            _ => Err(ErrorCode::UnsupportedVersion),
        };
        done.map_err(AdminError::from)
    }

    fn create_topic(&mut self, topic: &CreatableTopic, out: &mut Effects) -> Result<(), AdminError> {
        if self.image.topics.contains_key(&topic.topic) {
            return Err(ErrorCode::TopicAlreadyExists.into());
        }
        let assignments = match &topic.placement {
            Placement::Automatic { partitions, replication_factor } => {
                let partitions = if *partitions == -1 { self.settings.num_partitions } else { *partitions };
                let factor = if *replication_factor == -1 { self.settings.default_replication_factor } else { *replication_factor };
                let start = LegacyPlacementStart::random(self.image.brokers.len(), out.rng);
                self.place(partitions, i32::from(factor), start)?
            }
            Placement::Manual(assignments) => {
                let size = assignments.first().map_or(0, Vec::len);
                for replicas in assignments {
                    // Unlike KRaft, ZooKeeper mode doesn't check that the brokers exist.
                    placement::check_manual_replicas(replicas, Some(size), &|_| true).map_err(|(error, _)| error)?;
                }
                if assignments.is_empty() {
                    return Err(ErrorCode::InvalidPartitions.into());
                }
                assignments.clone()
            }
            Placement::Existing(states) if states.iter().all(|p| p.leader == NO_LEADER || self.image.brokers.contains_key(&p.leader)) => {
                states.iter().map(|state| state.replicas.clone()).collect()
            }
            Placement::Existing(_) => return Err(ErrorCode::InvalidReplicaAssignment.into()),
        };
        if !is_valid_topic_name(&topic.topic) {
            return Err(ErrorCode::InvalidTopicException.into());
        }
        check_configs(&ConfigResource::Topic(topic.topic.clone()), None, &topic.configs, &self.settings.server)?;
        // The user did not choose an internal topic's configuration, so don't warn about it.
        if !is_internal(&topic.topic) {
            report_not_simulated(config::Scope::Topic, &topic.configs, out);
        }
        let replication_factor = assignments.first().map_or(0, |a| a.len() as i32);
        let id = TopicId(self.image.end_offset as u32);
        for (name, value) in &topic.configs {
            let resource = ConfigResource::Topic(topic.topic.clone());
            self.write(ZkWrite::Config { resource, name: name.clone(), value: Some(value.clone()) });
        }
        let name = topic.topic.clone();
        self.effects.facts.push(Fact::TopicCreated { topic: name.clone(), id, partitions: assignments.len() as i32, replication_factor });
        self.write(ZkWrite::Topic { topic: name.clone(), id, assignments });
        let Placement::Existing(states) = &topic.placement else { return Ok(self.initialize_all(&name, 0)?) };
        for (number, state) in (0..).zip(states) {
            let partition = TopicPartition::new(&name, number);
            self.write_partition_state(&partition, state.leader, 0, state.isr.clone(), LeaderRecoveryState::Recovered);
            let online: Vec<i32> = state.replicas.iter().copied().filter(|id| self.is_online(*id, &partition)).collect();
            self.add_leader_and_isr(&online, &partition);
        }
        self.mark_partitions_offline();
        self.send_batch();
        Ok(())
    }

    /// Elects the first leaders of new partitions. The request times out if a partition has no live replica.
    fn initialize_all(&mut self, topic: &Topic, from: i32) -> Result<(), ErrorCode> {
        let mut all = true;
        for partition in self.partitions_where(|p, _| p.topic == *topic && p.partition >= from) {
            all &= self.initialize_partition(&partition);
        }
        self.send_batch();
        if all { Ok(()) } else { Err(ErrorCode::RequestTimedOut) }
    }

    fn place(&self, partitions: i32, replication_factor: i32, start: LegacyPlacementStart) -> Result<Vec<Vec<i32>>, ErrorCode> {
        let brokers: Vec<_> = self.image.brokers.iter().map(|(id, b)| (*id, b.rack.clone())).collect();
        let placed = placement::place_legacy(&brokers, partitions, replication_factor, start).map_err(|(error, _)| error)?;
        Ok(placed.values().cloned().collect())
    }

    fn create_partitions(&mut self, topic: &Topic, count: i32) -> Result<(), ErrorCode> {
        let t = self.image.topics.get(topic).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        if t.partitions.iter().any(|r| !r.adding_replicas.is_empty() || !r.removing_replicas.is_empty()) {
            return Err(ErrorCode::ReassignmentInProgress);
        }
        let (id, from) = (t.id, t.partitions.len() as i32);
        if count <= from {
            return Err(ErrorCode::InvalidPartitions);
        }
        let mut assignments: Vec<Vec<i32>> = t.partitions.iter().map(|r| r.replicas.clone()).collect();
        let first = assignments.first().cloned().unwrap_or_default();
        let index = self.image.brokers.keys().position(|broker| Some(broker) >= first.first()).unwrap_or(0) as u32;
        let start = LegacyPlacementStart { index, shift: index, partition: from as u32 };
        assignments.extend(self.place(count - from, first.len() as i32, start)?);
        self.effects.facts.push(Fact::PartitionsAdded { topic: topic.clone(), from, to: count });
        self.write(ZkWrite::Topic { topic: topic.clone(), id, assignments });
        self.initialize_all(topic, from)
    }

    fn delete_topic(&mut self, topic: &Topic) -> Result<(), ErrorCode> {
        if !self.image.topics.contains_key(topic) {
            return Err(ErrorCode::UnknownTopicOrPartition);
        }
        if !self.deletions.iter().any(|d| d.topic == *topic) {
            self.write(ZkWrite::DeleteTopic { topic: topic.clone() });
            self.deletions.push(super::deletion::Deletion::new(topic.clone()));
            self.resume_deletions();
        }
        Ok(())
    }

    fn alter_configs(&mut self, resource: &ConfigResource, ops: &[(Rc<str>, AlterConfigOp)], out: &mut Effects) -> Result<(), AdminError> {
        for (name, value) in compute_new_values(&self.image, resource, ops, &self.settings.server, out)? {
            self.write(ZkWrite::Config { resource: resource.clone(), name: name.clone(), value: value.clone() });
            self.effects.facts.push(Fact::ConfigChanged { resource: resource_name(resource), name: name.clone(), value: value.clone() });
            if &*name == "unclean.leader.election.enable" && value.as_deref().is_some_and(is_true) {
                let topic = match resource {
                    ConfigResource::Topic(topic) => Some(topic),
                    ConfigResource::Broker(_) | ConfigResource::Group(_) | ConfigResource::Client(_) => None,
                };
                self.bring_partitions_online(topic);
            }
        }
        Ok(())
    }

    fn elect_leaders(&mut self, election: ElectionType, partition: &TopicPartition) -> Result<(), ErrorCode> {
        let r = self.partition(partition).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        if self.is_deleting(partition) {
            return Err(ErrorCode::InvalidTopicException);
        }
        let (needed, strategy, otherwise) = match election {
            ElectionType::Preferred => {
                let needed = r.replicas.first() != Some(&r.leader);
                (needed, ElectionStrategy::Preferred, ErrorCode::PreferredLeaderNotAvailable)
            }
            ElectionType::Unclean => {
                let needed = r.leader == NO_LEADER || !self.is_live(r.leader);
                (needed, ElectionStrategy::Offline { unclean: true }, ErrorCode::EligibleLeadersNotAvailable)
            }
        };
        if !needed {
            return Err(ErrorCode::ElectionNotNeeded);
        }
        self.elect(partition, strategy).map_err(|_| otherwise)
    }
}
