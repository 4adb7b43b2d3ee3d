//! Produce requests: appending to the log (`ReplicaManager.appendRecords`), and waiting until the records are committed (`DelayedProduce`).

use super::Broker;
use super::replica::Replica;
use crate::effect::{Effects, Incoming};
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::log::producer_state::AppendCheck;
use crate::protocol::transaction::TransactionResponse;
use crate::protocol::{LeaderIdAndEpoch, ProducedPartition, Request, Response};
use crate::record::{BatchKind, RecordBatch, Topic, TopicId, TopicPartition, is_internal};
use crate::sim::network::Ticket;
use crate::sim::{MILLISECOND, Micros, NodeId, ShortVec};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The status of one partition in a produce request.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct ProducePartitionStatus {
    partition: TopicPartition,
    error: ErrorCode,
    base_offset: i64,
    leader_epoch: i32,
    /// The offset that the high watermark must reach, or `None` if the partition no longer waits.
    required_offset: Option<i64>,
}

impl ProducePartitionStatus {
    /// Creates the status from an append's result. `all` is true for acks=all, in which case a successful append waits for the high
    /// watermark.
    pub(super) fn new(partition: &TopicPartition, done: Result<AppendedOffsets, ErrorCode>, all: bool) -> ProducePartitionStatus {
        let partition = partition.clone();
        match done {
            Ok(AppendedOffsets { base_offset, last_offset, leader_epoch }) => ProducePartitionStatus {
                partition,
                error: ErrorCode::None,
                base_offset,
                leader_epoch,
                required_offset: all.then_some(last_offset + 1),
            },
            Err(error) => ProducePartitionStatus { partition, error, base_offset: -1, leader_epoch: -1, required_offset: None },
        }
    }
}

/// A Produce request with acks=all, or a WriteTxnMarkers request, that waits for the high watermark.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct DelayedProduce {
    pub(super) statuses: Vec<ProducePartitionStatus>,
    pub(super) deadline: Micros,
    /// Whether the request is WriteTxnMarkers.
    pub(super) is_write_txn_markers: bool,
}

/// The offsets of an appended batch, or of the original batch if this one was a duplicate.
pub(super) struct AppendedOffsets {
    pub(super) base_offset: i64,
    pub(super) last_offset: i64,
    leader_epoch: i32,
}

impl Broker {
    pub(super) fn on_produce(&mut self, now: Micros, incoming: &Incoming, refused: &[(TopicPartition, ErrorCode)], out: &mut Effects) {
        let Request::Produce { acks, timeout, topic_ids, batches, .. } = &*incoming.request else { return };
        let (ticket, acks, timeout) = (incoming.ticket, *acks, *timeout);
        let mut statuses = Vec::with_capacity(batches.len());
        for (partition, batch) in batches {
            let unverified = refused.iter().find(|(of, _)| of == partition).map(|(_, error)| *error);
            let done = if !(-1..=1).contains(&acks) && self.image.partition(partition).is_some() {
                Err(unverified.unwrap_or(ErrorCode::InvalidRequiredAcks))
            } else if is_internal(&partition.topic) {
                Err(ErrorCode::InvalidTopicException)
            } else if topic_ids.get(&partition.topic).is_some_and(|id| !self.knows_topic(&partition.topic, *id)) {
                Err(ErrorCode::UnknownTopicId)
            } else if let Some(error) = unverified {
                Err(error)
            } else {
                self.append(now, partition, batch, acks == -1, Some(incoming.from), out)
            };
            if let Err(error) = done {
                out.fact(Fact::ProduceRefused { partition: partition.clone(), error, is_unverified: unverified == Some(error) });
            }
            statuses.push(ProducePartitionStatus::new(partition, done, acks == -1));
        }
        if acks == 0 {
            out.end_without_response(ticket, statuses.iter().any(|s| s.error != ErrorCode::None));
        } else {
            self.await_produce(ticket, DelayedProduce { statuses, deadline: now + timeout, is_write_txn_markers: false }, out);
        }
        for (partition, _) in batches {
            self.advance_high_watermark(now, partition, out);
            self.complete_fetches(now, partition, out);
        }
    }

    /// Whether there is a topic with this name and id. In ZooKeeper mode, producers send only names.
    fn knows_topic(&self, topic: &Topic, id: TopicId) -> bool {
        self.zk.is_some() || self.image.topics.get(topic).is_some_and(|known| known.id == id)
    }

    /// Responds once all appends are committed or the deadline has passed.
    pub(super) fn await_produce(&mut self, ticket: Ticket, delayed: DelayedProduce, out: &mut Effects) {
        for status in delayed.statuses.iter().filter(|s| s.required_offset.is_some()) {
            if let Some(replica) = self.replicas.get_mut(&status.partition) {
                let waiting = &mut replica.waiting_produces;
                waiting.insert(waiting.partition_point(|earlier| *earlier < ticket), ticket);
            }
        }
        let deadline = delayed.deadline;
        if !self.try_produce(ticket, delayed, out) {
            self.set_request_timer(deadline, out);
        }
    }

    /// Appends a batch to a partition that this broker leads. If `all` is true (acks=all), the ISR must have at least `min.insync.replicas`
    /// members. `client` is the sender, or `None` if the broker writes the batch itself.
    pub(super) fn append(
        &mut self,
        now: Micros,
        partition: &TopicPartition,
        batch: &RecordBatch,
        all: bool,
        client: Option<NodeId>,
        out: &mut Effects,
    ) -> Result<AppendedOffsets, ErrorCode> {
        let config = self.log_config(&partition.topic);
        let bytes = i64::from(batch.size_bytes());
        let Some(replica) = self.replicas.get_mut(partition) else { return Err(self.missing_replica_error(partition)) };
        let min = replica.effective_min_isr(config.min_insync_replicas, &self.settings);
        let leader = replica.leader_state().ok_or(ErrorCode::NotLeaderOrFollower)?;
        if all && leader.isr.len() < min {
            return Err(ErrorCode::NotEnoughReplicas);
        }
        if bytes > config.max_message_bytes.into() {
            return Err(ErrorCode::MessageTooLarge);
        }
        let is_marker = matches!(batch.kind, BatchKind::Commit | BatchKind::Abort);
        if config.compaction.is_some() && !is_marker && batch.lacks_key() {
            return Err(ErrorCode::InvalidRecord);
        }
        let now_ms = now.div_euclid(MILLISECOND);
        // A batch whose records have no timestamps has a minimum above its maximum.
        let range = batch.min_timestamp_ms().zip(batch.max_timestamp_ms()).filter(|(min, max)| client.is_some() && min <= max);
        if range.is_some_and(|(min, max)| !config.accepts_timestamp(min, now_ms) || !config.accepts_timestamp(max, now_ms)) {
            return Err(ErrorCode::InvalidTimestamp);
        }
        match replica.log.producers.check(batch) {
            AppendCheck::Append => {}
            AppendCheck::Duplicate { base_offset, last_offset } => {
                out.fact(Fact::DuplicateFound { partition: partition.clone(), base_offset });
                let leader_epoch = replica.log.epochs.epoch_for_offset(base_offset).unwrap_or(replica.leader_epoch);
                return Ok(AppendedOffsets { base_offset, last_offset, leader_epoch });
            }
            AppendCheck::Refused(error) => return Err(error),
        }
        let known = replica.log.producers.get(batch.producer_id);
        if replica.verifications.get(&batch.producer_id).is_some_and(|verified| verified.is_overtaken_by(batch, known)) {
            return Err(ErrorCode::OutOfOrderSequenceNumber);
        }
        replica.verifications.remove(&batch.producer_id);
        self.reserve_space(now, partition, bytes, out)?;
        self.traffic.0.bytes_in += bytes;
        let replica = self.replicas.get_mut(partition).ok_or(ErrorCode::KafkaStorageError)?;
        let base_offset = replica.log.end_offset();
        let last_offset = base_offset + (batch.last_offset - batch.base_offset);
        let leader_epoch = replica.leader_epoch;
        let records = if config.uses_log_append_time { batch.records_appended_at(now_ms) } else { batch.records.clone() };
        let written = RecordBatch { base_offset, last_offset, leader_epoch, records, ..*batch };
        if !is_internal(&partition.topic) {
            out.fact(Fact::appended(partition, &written, client));
        }
        replica.log.append_and_flush(Rc::new(written), config.flush);
        Ok(AppendedOffsets { base_offset, last_offset, leader_epoch })
    }

    /// The error for a partition that has no local replica: its directory failed, another broker hosts it, or it doesn't exist.
    pub fn missing_replica_error(&self, partition: &TopicPartition) -> ErrorCode {
        if self.offline.contains_key(partition) {
            return ErrorCode::KafkaStorageError;
        }
        if self.image.partition(partition).is_some() { ErrorCode::NotLeaderOrFollower } else { ErrorCode::UnknownTopicOrPartition }
    }

    /// Returns the replica of a partition that this broker leads. `epoch` is the leader epoch that the client knows, or -1
    /// (`Partition.getLocalLog`).
    ///
    /// # Errors
    /// Fails if the partition has no replica here, the epochs differ, or another broker is the leader.
    pub fn leader_replica(&self, partition: &TopicPartition, epoch: i32) -> Result<&Replica, ErrorCode> {
        let replica = self.replicas.get(partition).map(Box::as_ref).ok_or_else(|| self.missing_replica_error(partition))?;
        replica.check_leader_epoch(epoch)?;
        replica.leader_state().map(|_| replica).ok_or(ErrorCode::NotLeaderOrFollower)
    }

    /// Completes the produce requests that were waiting for a partition.
    pub(super) fn complete_produces(&mut self, now: Micros, partition: &TopicPartition, out: &mut Effects) {
        for ticket in self.replicas.get(partition).map(|replica| ShortVec::from_slice(&replica.waiting_produces)).unwrap_or_default() {
            if let Some(delayed) = self.produces.remove(&ticket) {
                self.try_produce(ticket, delayed, out);
            }
        }
        self.check_coordinator_appends(now, partition, out);
    }

    /// Responds to a produce request if all its partitions are done; otherwise keeps it delayed. Returns whether it responded.
    fn try_produce(&mut self, ticket: Ticket, mut delayed: DelayedProduce, out: &mut Effects) -> bool {
        for status in &mut delayed.statuses {
            let Some(required) = status.required_offset else { continue };
            if let Some(result) = self.check_committed(&status.partition, required) {
                status.required_offset = None;
                if let Err(error) = result {
                    status.error = error;
                    status.base_offset = -1;
                }
            }
        }
        let done = delayed.statuses.iter().all(|s| s.required_offset.is_none());
        if done {
            self.finish_produce(ticket, delayed, out);
        } else {
            self.produces.insert(ticket, delayed);
        }
        done
    }

    /// Checks whether the high watermark has reached the offset `required`. Returns the append's result, or `None` if the append must keep
    /// waiting (`Partition.checkEnoughReplicasReachOffset`).
    pub(super) fn check_committed(&mut self, partition: &TopicPartition, required: i64) -> Option<Result<(), ErrorCode>> {
        let Some(replica) = self.replicas.get(partition) else { return Some(Err(self.missing_replica_error(partition))) };
        let Some(leader) = replica.leader_state() else { return Some(Err(ErrorCode::NotLeaderOrFollower)) };
        if replica.high_watermark < required {
            return None;
        }
        let maximal_isr = leader.maximal_isr_len();
        let min_isr = self.log_config(&partition.topic).min_insync_replicas;
        let min = self.replicas.get(partition).map_or(0, |replica| replica.effective_min_isr(min_isr, &self.settings));
        Some(if min <= maximal_isr { Ok(()) } else { Err(ErrorCode::NotEnoughReplicasAfterAppend) })
    }

    pub(super) fn expire_produce(&mut self, _now: Micros, ticket: Ticket, out: &mut Effects) {
        let Some(mut delayed) = self.produces.remove(&ticket) else { return };
        for status in delayed.statuses.iter_mut().filter(|s| s.required_offset.is_some()) {
            status.error = ErrorCode::RequestTimedOut;
            status.base_offset = -1;
        }
        self.finish_produce(ticket, delayed, out);
    }

    /// The leader to name to a client that has asked the wrong broker (KIP-951).
    pub(super) fn current_leader(&self, partition: &TopicPartition) -> Option<LeaderIdAndEpoch> {
        let known = self.image.partition(partition).filter(|known| known.leader >= 0)?;
        Some(LeaderIdAndEpoch { leader_id: known.leader, leader_epoch: known.leader_epoch })
    }

    fn finish_produce(&mut self, ticket: Ticket, delayed: DelayedProduce, out: &mut Effects) {
        for status in &delayed.statuses {
            if let Some(replica) = self.replicas.get_mut(&status.partition) {
                replica.waiting_produces.retain(|waiting| *waiting != ticket);
            }
        }
        if delayed.is_write_txn_markers {
            let written = delayed.statuses.into_iter().map(|status| (status.partition, status.error)).collect();
            return out.respond(ticket, Response::Transaction(TransactionResponse::WriteMarkers(written)));
        }
        let mut answer = Vec::with_capacity(delayed.statuses.len());
        let injected = self.errors_after_append.remove(&ticket);
        for mut status in delayed.statuses {
            if let Some(error) = injected.filter(|_| status.error.is_none()) {
                (status.error, status.base_offset) = (error, -1);
            }
            let current_leader = (status.error == ErrorCode::NotLeaderOrFollower).then(|| self.current_leader(&status.partition)).flatten();
            answer.push(ProducedPartition {
                partition: status.partition,
                error: status.error,
                base_offset: status.base_offset,
                leader_epoch: status.leader_epoch,
                current_leader,
                throttle_time: self.quotas.throttle_time(ticket),
            });
        }
        out.respond(ticket, Response::Produce(answer));
    }
}
