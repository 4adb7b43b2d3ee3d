//! A broker's handling of controller requests (`ReplicaManager.becomeLeaderOrFollower`) and its controlled shutdown, in ZooKeeper mode.

use crate::broker::{Broker, BrokerState};
use crate::effect::{Channel, Effects, Reply};
use crate::errors::ErrorCode;
use crate::metadata::registration::{NO_LEADER, PartitionRegistration};
use crate::metadata::{MetadataImage, TopicImage};
use crate::protocol::zk::{ControlRequest, ControlRequestBody, PartitionState};
use crate::protocol::{PartitionError, Request, Response};
use crate::record::{DirectoryId, TopicPartition};
use crate::sim::Micros;
use crate::sim::network::Ticket;
use crate::timer::{BrokerTimer, ZkTimer};
use std::collections::BTreeSet;
use std::rc::Rc;

impl Broker {
    pub(in crate::broker) fn on_control(&mut self, now: Micros, ticket: Ticket, request: &ControlRequest, out: &mut Effects) {
        let Some(zk) = &mut self.zk else {
            out.end_without_response(ticket, true);
            return;
        };
        let mut error = ErrorCode::None;
        if request.broker_epoch < self.epoch {
            error = ErrorCode::StaleBrokerEpoch;
        } else if request.controller_epoch < zk.controller_epoch {
            error = ErrorCode::StaleControllerEpoch;
        }
        let mut partitions = Vec::new();
        if error.is_none() {
            zk.controller_epoch = request.controller_epoch;
            match &request.control {
                ControlRequestBody::LeaderAndIsr(states) => {
                    for state in states {
                        let error = self.lead_or_follow(now, state, out);
                        partitions.push((state.partition.clone(), error));
                    }
                    self.run_fetchers(now, out);
                    self.send_alter_partition(now, out);
                }
                ControlRequestBody::UpdateMetadata { brokers, partitions, deleted } => {
                    zk.controller_id = request.controller;
                    let image = Rc::make_mut(&mut self.image);
                    image.end_offset += 1;
                    image.brokers = brokers.iter().cloned().collect();
                    for state in partitions {
                        update_partition(image, state);
                    }
                    for partition in deleted {
                        remove_topic_of(image, partition);
                    }
                    // `KafkaApis.handleUpdateMetadataRequest` calls `GroupCoordinator.onPartitionsDeleted`.
                    for topic in BTreeSet::from_iter(deleted.iter().map(|partition| &partition.topic)) {
                        self.delete_topic_offsets(now, topic, out);
                    }
                    self.run_fetchers(now, out);
                    self.retry_forwards(now, out);
                }
                ControlRequestBody::StopReplica(stops) => self.stop_replicas(now, stops, &mut partitions, out),
            }
        }
        out.respond(ticket, Response::Control { error, partitions });
    }

    fn lead_or_follow(&mut self, now: Micros, state: &PartitionState, out: &mut Effects) -> ErrorCode {
        let r = &state.registration;
        if self.offline.contains_key(&state.partition) {
            return ErrorCode::KafkaStorageError;
        }
        if let Some(replica) = self.replicas.get(&state.partition) {
            if replica.topic_id != state.topic_id {
                return ErrorCode::InconsistentTopicId;
            }
            if r.leader_epoch <= replica.leader_epoch {
                return ErrorCode::StaleControllerEpoch;
            }
        }
        if !r.replicas.contains(&self.id) {
            return ErrorCode::UnknownTopicOrPartition;
        }
        if r.leader != self.id && !self.image.brokers.contains_key(&r.leader) {
            // Create the replica, but don't make it a follower until its leader is known to be alive (`ReplicaManager.makeFollowers`).
            self.get_or_create_replica(now, &state.partition, state.topic_id, DirectoryId::UNASSIGNED);
        } else {
            self.apply_partition(now, &state.partition, state.topic_id, r, out);
        }
        ErrorCode::None
    }

    fn stop_replicas(&mut self, now: Micros, stops: &[(TopicPartition, bool)], done: &mut Vec<PartitionError>, out: &mut Effects) {
        for (partition, delete) in stops {
            if *delete {
                if self.replicas.contains_key(partition) {
                    self.remove_replica(now, partition, out);
                }
                self.disk.logs.remove(partition);
            } else if let Some(replica) = self.replicas.get_mut(partition) {
                // A stopped replica doesn't fetch until it becomes a follower in a newer leader epoch.
                replica.fetch_failed = replica.leader_state().is_none();
            }
            done.push((partition.clone(), ErrorCode::None));
        }
    }

    // ---- controlled shutdown

    /// Starts a controlled shutdown by asking the controller to move this broker's leaderships to other brokers
    /// (`KafkaServer.controlledShutdown`).
    pub(in crate::broker) fn begin_zk_shutdown(&mut self, now: Micros, out: &mut Effects) {
        self.state = BrokerState::ControlledShutdown;
        if let Some(zk) = &mut self.zk {
            zk.shutdown_retries = zk.settings.controlled_shutdown_max_retries;
        }
        self.request_controlled_shutdown(now, out);
    }

    pub(super) fn request_controlled_shutdown(&mut self, now: Micros, out: &mut Effects) {
        let timeout = self.settings.controller_socket_timeout;
        let Some(zk) = &mut self.zk else { return };
        if zk.shutdown_retries <= 0 {
            self.shut_down(now, out);
            return;
        }
        zk.shutdown_retries -= 1;
        let Some(to) = self.controller() else {
            self.retry_controlled_shutdown(now, out);
            return;
        };
        out.call(to, Channel::Control, Request::ControlledShutdown { broker: self.identity() }, timeout);
    }

    fn retry_controlled_shutdown(&mut self, now: Micros, out: &mut Effects) {
        let Some(zk) = &self.zk else { return };
        if zk.shutdown_retries <= 0 {
            self.shut_down(now, out);
        } else {
            self.set_timer(now + zk.settings.controlled_shutdown_retry_backoff, BrokerTimer::Zk(ZkTimer::Shutdown), out);
        }
    }

    /// Handles the ControlledShutdown response, and stops the process once the broker no longer leads any partition.
    pub(in crate::broker) fn on_controlled_shutdown(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        match reply.result {
            Ok(Response::ControlledShutdown { remaining: 0 }) => self.shut_down(now, out),
            _ => self.retry_controlled_shutdown(now, out),
        }
    }
}

fn update_partition(image: &mut MetadataImage, state: &PartitionState) {
    let Ok(index) = usize::try_from(state.partition.partition) else { return };
    let id = state.topic_id;
    let topic = image.topics.entry(state.partition.topic.clone()).or_insert_with(|| TopicImage { id, partitions: Vec::new() });
    if topic.id != id {
        *topic = TopicImage { id, partitions: Vec::new() };
    }
    while topic.partitions.len() <= index {
        topic.partitions.push(Rc::new(PartitionRegistration { leader: NO_LEADER, ..PartitionRegistration::default() }));
    }
    topic.partitions[index] = state.registration.clone();
}

fn remove_topic_of(image: &mut MetadataImage, partition: &TopicPartition) {
    image.topics.remove(&partition.topic);
}
