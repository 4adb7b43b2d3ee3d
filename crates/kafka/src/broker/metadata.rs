//! Fetches the metadata log and makes local replicas leaders or followers accordingly (`BrokerMetadataPublisher`,
//! `ReplicaManager.applyDelta`).

use super::Broker;
use super::replica::{IsrEligibility, Replica, ReplicaRole};
use crate::effect::{Channel, Effects, Reply};
use crate::fact::Fact;
use crate::log::Log;
use crate::metadata::registration::{NO_LEADER, PartitionRegistration};
use crate::metadata::{MetadataImage, MetadataRecord};
use crate::protocol::{FetchMetadataRequest, QuorumLeader, Request, Response};
use crate::record::{DirectoryId, OFFSETS_TOPIC, TRANSACTION_TOPIC, TopicId, TopicPartition};
use crate::sim::{MILLISECOND, Micros};
use crate::timer::BrokerTimer;
use std::collections::BTreeSet;
use std::rc::Rc;

/// How long a controller may hold a fetch of the metadata log.
const METADATA_MAX_WAIT: Micros = 500 * MILLISECOND;
/// The delay before a failed metadata fetch is retried.
const METADATA_BACKOFF: Micros = 50 * MILLISECOND;

impl IsrEligibility for MetadataImage {
    fn is_eligible(&self, broker: i32, broker_epoch: i64) -> bool {
        self.brokers.get(&broker).is_some_and(|b| b.is_active() && (broker_epoch == -1 || broker_epoch == b.epoch))
    }
}

impl Broker {
    /// Fetches metadata from the controller in this process, or else from the quorum leader. While the leader is unknown or unresponsive,
    /// tries each controller in turn.
    pub(super) fn fetch_metadata(&mut self, out: &mut Effects) {
        let any = || self.controllers.get(self.bootstrap_index % self.controllers.len().max(1)).copied();
        let leader = self.controller().filter(|_| !self.leader_is_unresponsive);
        let Some(to) = self.combined_controller.or(leader).or_else(any) else { return };
        let request = FetchMetadataRequest {
            replica: self.id,
            epoch: self.quorum.epoch,
            offset: self.image.end_offset,
            last_fetched_epoch: self.metadata_epoch,
            high_watermark: self.image.end_offset,
            max_wait: METADATA_MAX_WAIT,
        };
        out.call(to, Channel::Metadata, Request::FetchMetadata(request), self.settings.quorum_request_timeout);
    }

    pub(super) fn on_metadata_fetched(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        let Request::FetchMetadata(asked) = &*reply.request else { return };
        let fetched = match &reply.result {
            Ok(Response::FetchMetadata(fetched)) => Some(fetched),
            _ => None,
        };
        let news = fetched.is_some_and(|f| self.update_quorum_leader(f.quorum));
        match fetched {
            // A broker has only committed records, and refuses to truncate those (`KafkaRaftClient.handleFetchResponse`).
            Some(fetched) if fetched.diverging.is_some() => {
                out.fact(Fact::MetadataDiverged);
                out.exit();
            }
            Some(fetched) if fetched.error.is_none() => {
                self.leader_is_unresponsive = false;
                // All batches make one delta (`MetadataLoader.handleCommit`), so a broker that catches up skips the roles that it had meanwhile.
                if let Some(last) = fetched.batches.last().filter(|_| asked.offset == self.image.end_offset) {
                    self.metadata_epoch = last.epoch;
                    self.apply_metadata(now, fetched.batches.iter().flat_map(|batch| batch.records.iter()), out);
                }
                self.fetch_metadata(out);
            }
            _ if news && self.quorum.leader.is_some() => self.fetch_metadata(out),
            _ => {
                // Try the other controllers in turn, then the leader again.
                if let (false, Some(leader)) = (self.leader_is_unresponsive, self.controller()) {
                    self.leader_is_unresponsive = true;
                    self.bootstrap_index = self.controllers.iter().position(|c| *c == leader).unwrap_or(0);
                }
                self.bootstrap_index += 1;
                self.set_timer(now + METADATA_BACKOFF, BrokerTimer::Metadata, out);
            }
        }
    }

    /// Replaces the known quorum leader with `heard` if `heard` is more recent. Returns true if the leader was replaced.
    fn update_quorum_leader(&mut self, heard: QuorumLeader) -> bool {
        let news = heard.epoch > self.quorum.epoch || heard.epoch == self.quorum.epoch && self.quorum.leader.is_none();
        if news {
            self.quorum = heard;
            self.leader_is_unresponsive = false;
        }
        news
    }

    fn apply_metadata<'a>(&mut self, now: Micros, records: impl Iterator<Item = &'a MetadataRecord>, out: &mut Effects) {
        let mut touched = BTreeSet::new();
        let mut removed = Vec::new();
        let image = Rc::make_mut(&mut self.image);
        for record in records {
            match record {
                MetadataRecord::Partition { partition, .. } | MetadataRecord::PartitionChange { partition, .. } => {
                    touched.insert(partition.clone());
                }
                MetadataRecord::RemoveTopic { topic, id } => removed.push((topic.clone(), *id)),
                MetadataRecord::ClearElr { .. } => {
                    for (topic, t) in &image.topics {
                        touched.extend((0..t.partitions.len() as i32).map(|p| TopicPartition::new(topic, p)));
                    }
                }
                _ => {}
            }
            image.apply(record);
        }
        if !self.publishing {
            return;
        }
        for (topic, id) in removed {
            self.remove_topic(now, &topic, id, out);
        }
        self.publish(now, touched.into_iter().collect(), out);
        self.retry_forwards(now, out);
    }

    /// Applies the metadata to all local replicas, once the broker has caught up with the metadata log.
    pub(super) fn apply_all_metadata(&mut self, now: Micros, out: &mut Effects) {
        self.publishing = true;
        let image = self.image.clone();
        // The coordinators keep these numbers until the broker restarts (`BrokerMetadataPublisher.initializeManagers`).
        if let Some(topic) = image.topics.get(OFFSETS_TOPIC) {
            self.groups.set_num_partitions(topic.partitions.len() as i32);
        }
        if let Some(topic) = image.topics.get(TRANSACTION_TOPIC) {
            self.transactions.set_num_partitions(topic.partitions.len() as i32);
        }
        // Logs of topics that were deleted, or deleted and recreated, are removed.
        self.disk.logs.retain(|p, (id, _)| image.topics.get(&p.topic).is_some_and(|t| t.id == *id));
        self.load_logs();
        let all = image.topics.iter().flat_map(|(t, i)| (0..i.partitions.len() as i32).map(move |p| TopicPartition::new(t, p))).collect();
        self.publish(now, all, out);
    }

    fn publish(&mut self, now: Micros, partitions: Vec<TopicPartition>, out: &mut Effects) {
        let image = self.image.clone();
        for partition in partitions {
            let Some(topic) = image.topics.get(&partition.topic) else { continue };
            let Some(registration) = image.partition(&partition) else { continue };
            if registration.replicas.contains(&self.id) {
                self.apply_partition(now, &partition, topic.id, registration, out);
            } else if self.replicas.contains_key(&partition) {
                self.remove_replica(now, &partition, out);
            }
        }
        self.schedule_assignment(now, out);
        self.run_fetchers(now, out);
        self.send_alter_partition(now, out);
    }

    pub(super) fn apply_partition(
        &mut self,
        now: Micros,
        partition: &TopicPartition,
        topic_id: TopicId,
        registration: &PartitionRegistration,
        out: &mut Effects,
    ) {
        let me = self.id;
        let assigned = registration.directory(self.id);
        // A partition in a failed log directory stays offline, unless it belongs to a new topic (`ReplicaManager.getOrCreatePartition`).
        if self.offline.get(partition).is_some_and(|(failed, _)| *failed == topic_id) {
            return;
        }
        self.offline.remove(partition);
        let replica = self.get_or_create_replica(now, partition, topic_id, assigned);
        if registration.partition_epoch < replica.partition_epoch {
            return;
        }
        // In ZooKeeper mode the controller doesn't know about directories.
        if replica.log.directory != assigned && self.zk.is_none() {
            self.queue_directory_assignment(partition);
        }
        let Some(replica) = self.replicas.get_mut(partition) else { return };
        let r = registration;
        if r.leader == me {
            let was_leader = replica.leader_state().is_some();
            let is_new_epoch = replica.become_leader(now, me, &r.replicas, &r.isr, r.leader_epoch, r.partition_epoch);
            if is_new_epoch {
                let (start_offset, history) = (replica.log.end_offset(), replica.log.appended_ranges().into());
                out.fact(Fact::BecameLeader {
                    partition: partition.clone(),
                    topic_id,
                    leader_epoch: r.leader_epoch,
                    start_offset,
                    history,
                });
                self.leader_epoch_began(now, partition, was_leader, out);
            }
            self.advance_high_watermark(now, partition, out);
        } else {
            let was_leader = replica.leader_state().is_some();
            let is_new_leader = !matches!(replica.role, ReplicaRole::Follower { leader } if leader == r.leader);
            let is_new_epoch = replica.become_follower(r.leader, &r.replicas, r.leader_epoch, r.partition_epoch);
            if self.partitions_to_fail.remove(partition) {
                replica.fetch_failed = true;
                out.fact(Fact::ReplicaFailed { partition: partition.clone() });
            }
            if is_new_epoch {
                if r.leader != NO_LEADER {
                    out.fact(Fact::BecameFollower { partition: partition.clone(), leader: r.leader, leader_epoch: r.leader_epoch });
                    self.begin_truncation(partition, is_new_leader, out);
                }
                self.on_leadership_lost(now, partition, was_leader, out);
            }
        }
    }

    /// Returns the local replica of a partition, creating it if necessary. A new replica reuses the log on disk, if there is one.
    pub(super) fn get_or_create_replica(
        &mut self,
        now: Micros,
        partition: &TopicPartition,
        topic_id: TopicId,
        assigned: DirectoryId,
    ) -> &mut Replica {
        let directory = if self.replicas.contains_key(partition) { assigned } else { self.directory_for(assigned) };
        let checkpoint = self.disk.high_watermarks.get(partition).copied().unwrap_or(0);
        let disk = &mut self.disk.logs;
        self.replicas.entry(partition.clone()).or_insert_with(|| {
            let mut log = match disk.remove(partition) {
                Some((id, log)) if id == topic_id => log,
                _ => Log::in_directory(directory),
            };
            log.flushed_at = now;
            Box::new(Replica::new(partition.clone(), topic_id, log, checkpoint))
        })
    }

    fn remove_topic(&mut self, now: Micros, topic: &Rc<str>, id: TopicId, out: &mut Effects) {
        let partitions: Vec<_> =
            self.replicas.iter().filter(|(p, r)| p.topic == *topic && r.topic_id == id).map(|(p, _)| p.clone()).collect();
        for partition in partitions {
            self.remove_replica(now, &partition, out);
        }
        self.delete_topic_offsets(now, topic, out);
        self.delete_topic_share_state(now, topic, out);
    }

    pub(super) fn remove_replica(&mut self, now: Micros, partition: &TopicPartition, out: &mut Effects) {
        let was_leader = self.replicas.get(partition).is_some_and(|r| r.leader_state().is_some());
        if let Some(replica) = self.replicas.get_mut(partition) {
            replica.role = ReplicaRole::Follower { leader: NO_LEADER };
        }
        if was_leader {
            out.fact(Fact::LeaderReplicaDeleted { partition: partition.clone() });
        }
        self.on_leadership_lost(now, partition, was_leader, out);
        if let Some(replica) = self.replicas.remove(partition) {
            let delay = self.settings.topic_defaults.micros("file.delete.delay.ms");
            self.delete_files_later(now, delay, replica.log.directory, replica.log.size_bytes());
        }
        self.disk.high_watermarks.remove(partition);
        // Consumers can read from a follower, so their fetches still wait.
        self.complete_fetches(now, partition, out);
    }

    /// Completes the delayed requests for a partition after this broker has stopped leading it.
    pub(super) fn on_leadership_lost(&mut self, now: Micros, partition: &TopicPartition, was_leader: bool, out: &mut Effects) {
        self.complete_produces(now, partition, out);
        self.complete_fetches(now, partition, out);
        if let Some(replica) = self.replicas.get_mut(partition) {
            replica.verifications = Default::default();
        }
        if was_leader {
            self.resign_coordinator(now, partition, out);
            self.on_share_leadership_lost(now, partition, out);
        }
    }

    fn leader_epoch_began(&mut self, now: Micros, partition: &TopicPartition, was_leader: bool, out: &mut Effects) {
        self.complete_fetches(now, partition, out);
        if !was_leader {
            self.load_coordinator(now, partition, out);
            self.on_share_leadership_gained(now, partition, out);
        }
    }

    pub(super) fn checkpoint_high_watermarks(&mut self) {
        for (partition, replica) in &self.replicas {
            let slot = self.disk.high_watermarks.entry(partition.clone()).or_insert(-1);
            *slot = replica.high_watermark;
        }
    }
}
