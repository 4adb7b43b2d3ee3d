//! Connects the group coordinator to its broker: requests, timers, and records in `__consumer_offsets`. The transaction coordinator's records
//! are written here as well.

use super::{Broker, share};
use crate::effect::Effects;
use crate::errors::ErrorCode;
use crate::group::coordinator::{coordinator_error, group_error_response};
use crate::group::effects::{AppendId, CoordinatorAppend, CoordinatorEffects};
use crate::metadata::registration::NO_LEADER;
use crate::protocol::Response;
use crate::protocol::group::{GroupRequest, GroupResponse};
use crate::record::coordinator::CoordinatorRecord;
use crate::record::{BatchKind, OFFSETS_TOPIC, RecordBatch, TRANSACTION_TOPIC, Topic, TopicPartition};
use crate::sim::Micros;
use crate::sim::network::Ticket;
use crate::timer::{BrokerTimer, GroupTimer};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The action to take when a coordinator's append commits or fails.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) enum AppendCallback {
    /// Notify the group or transaction coordinator.
    Append(AppendId),
    /// Send the pending share response, if there is one.
    Share(Option<share::PendingShareResponse>),
    /// Answer an OffsetFetch request that has waited for the appends before it.
    OffsetFetch(Ticket, Rc<GroupRequest>),
}

/// A coordinator's append that is waiting to be committed.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct UncommittedAppend {
    purpose: AppendCallback,
    pub(super) partition: TopicPartition,
    required_offset: i64,
    /// When the coordinator stops waiting, unless it has stopped already.
    pub(super) deadline: Option<Micros>,
}

impl Broker {
    pub(super) fn on_group_request(&mut self, now: Micros, ticket: Ticket, request: &GroupRequest, out: &mut Effects) {
        if let GroupRequest::FindCoordinator { group } = request {
            let (error, broker) = match self.find_coordinator(now, group, out) {
                Some(broker) => (ErrorCode::None, broker),
                None => (ErrorCode::CoordinatorNotAvailable, -1),
            };
            out.respond(ticket, Response::Group(Box::new(GroupResponse::FindCoordinator { error, broker })));
            return;
        }
        // A group keeps its type even when empty, so a share group cannot be joined with another protocol, and has no committed offsets.
        let refused = match request {
            GroupRequest::JoinGroup(join) => Some((&join.group, ErrorCode::InconsistentGroupProtocol)),
            GroupRequest::ConsumerGroupHeartbeat(heartbeat) => Some((&heartbeat.group, ErrorCode::GroupIdNotFound)),
            GroupRequest::OffsetCommit { group, .. } | GroupRequest::TxnOffsetCommit { group, .. } => {
                Some((group, ErrorCode::GroupIdNotFound))
            }
            _ => None,
        };
        if let Some((_, error)) =
            refused.filter(|(group, _)| self.share.groups.get(group).is_some() && self.groups.validate(group, request).is_none())
        {
            return out.respond(ticket, Response::Group(Box::new(group_error_response(request, error))));
        }
        // Stable offsets are read by a write operation without records, which completes after the earlier writes
        // (GroupCoordinatorService.fetchOffsets).
        if let GroupRequest::OffsetFetch { group, require_stable: true, .. } = request
            && self.settings.groups.has_runtime()
            && let partition = TopicPartition::new(&OFFSETS_TOPIC.into(), self.groups.partition_for(group))
            && let Some(end) = self.uncommitted_end(&partition)
        {
            let purpose = AppendCallback::OffsetFetch(ticket, Rc::new(request.clone()));
            return self.await_append(purpose, &partition, end, self.write_deadline(now, &partition), out);
        }
        self.pass_to_coordinator(now, ticket, request, out);
    }

    /// The log end offset of a partition that this broker leads, if the high watermark has not reached it.
    pub(super) fn uncommitted_end(&self, partition: &TopicPartition) -> Option<i64> {
        let replica = self.replicas.get(partition).filter(|replica| replica.leader_state().is_some())?;
        Some(replica.log.end_offset()).filter(|end| replica.high_watermark < *end)
    }

    /// When the coordinator of this partition stops waiting for a write that begins now.
    pub(super) fn write_deadline(&self, now: Micros, partition: &TopicPartition) -> Option<Micros> {
        match &*partition.topic {
            TRANSACTION_TOPIC => None,
            OFFSETS_TOPIC => Some(now.saturating_add(self.settings.groups.commit_timeout)),
            _ => Some(now.saturating_add(self.settings.share.write_timeout)),
        }
    }

    fn pass_to_coordinator(&mut self, now: Micros, ticket: Ticket, request: &GroupRequest, out: &mut Effects) {
        let mut effects = CoordinatorEffects::default();
        self.groups.on_request(now, ticket, request, &self.image, out.rng, &mut effects);
        self.apply_group_effects(now, effects, out);
    }

    /// Deletes the offsets that groups have committed for a deleted topic, as `BrokerMetadataPublisher` does.
    pub(super) fn delete_topic_offsets(&mut self, now: Micros, topic: &str, out: &mut Effects) {
        let mut effects = CoordinatorEffects::default();
        self.groups.on_topic_deleted(now, topic, &mut effects);
        self.apply_group_effects(now, effects, out);
    }

    /// Lets the group sessions of the members with these client ids expire now, as they would after their session timeout.
    pub fn expire_group_sessions(&mut self, now: Micros, is_meant: &impl Fn(&str) -> bool, out: &mut Effects) {
        let mut effects = CoordinatorEffects::default();
        self.groups.expire_sessions(now, is_meant, &mut effects);
        self.apply_group_effects(now, effects, out);
    }

    pub(super) fn on_group_timer(&mut self, now: Micros, timer: GroupTimer, out: &mut Effects) {
        let mut effects = CoordinatorEffects::default();
        self.groups.on_timer(now, timer, &mut effects);
        self.apply_group_effects(now, effects, out);
    }

    /// Returns the leader of the group's `__consumer_offsets` partition. If the topic is missing, requests its creation.
    fn find_coordinator(&mut self, now: Micros, group: &str, out: &mut Effects) -> Option<i32> {
        let image = self.image.clone();
        let Some(topic) = image.topics.get(OFFSETS_TOPIC) else {
            self.auto_create_topic(now, &OFFSETS_TOPIC.into(), Vec::new(), out);
            return None;
        };
        let partition = self.groups.partition_for(group) as usize;
        topic.partitions.get(partition).map(|r| r.leader).filter(|l| *l != NO_LEADER && image.brokers.contains_key(l))
    }

    fn apply_group_effects(&mut self, now: Micros, effects: CoordinatorEffects, out: &mut Effects) {
        for fact in effects.facts {
            out.fact(fact);
        }
        for (at, timer) in effects.wakes {
            self.set_timer(at, BrokerTimer::Group(timer), out);
        }
        for (ticket, response) in effects.answers {
            out.respond(ticket, Response::Group(Box::new(response)));
        }
        for append in effects.appends {
            self.append_records(now, &OFFSETS_TOPIC.into(), append, out);
        }
    }

    /// Appends records of the group or transaction coordinator. Transactional offset commits are written with their producer's id and
    /// epoch.
    pub(super) fn append_records(&mut self, now: Micros, topic: &Topic, append: CoordinatorAppend, out: &mut Effects) {
        let mut batch = RecordBatch::new(append.records);
        if let Some(CoordinatorRecord::PendingOffset { producer, .. }) =
            batch.records.simulated().first().and_then(|(_, r)| r.coordinator.as_deref())
        {
            (batch.producer_id, batch.producer_epoch, batch.kind) = (producer.id, producer.epoch, BatchKind::Transactional);
        }
        self.write_coordinator_batch(now, &TopicPartition::new(topic, append.partition), &batch, AppendCallback::Append(append.id), out);
    }

    /// Writes a coordinator's batch, and waits until it is committed. Returns whether it was appended.
    pub(super) fn write_coordinator_batch(
        &mut self,
        now: Micros,
        partition: &TopicPartition,
        batch: &RecordBatch,
        purpose: AppendCallback,
        out: &mut Effects,
    ) -> bool {
        // The runtime appends with acks=1 and then waits for the high watermark itself (CoordinatorPartitionWriter.append).
        let needs_min_isr = &*partition.topic == TRANSACTION_TOPIC || !self.settings.groups.has_runtime();
        match self.append(now, partition, batch, needs_min_isr, None, out) {
            Ok(appended) => {
                let deadline = self.write_deadline(now, partition);
                self.await_append(purpose, partition, appended.last_offset + 1, deadline, out);
                self.advance_high_watermark(now, partition, out);
                self.complete_fetches(now, partition, out);
                self.check_coordinator_appends(now, partition, out);
                true
            }
            Err(error) => {
                self.on_append_result(now, partition, purpose, Err(error), out);
                false
            }
        }
    }

    /// Registers a callback that runs when the high watermark reaches `required`.
    pub(super) fn await_append(
        &mut self,
        purpose: AppendCallback,
        partition: &TopicPartition,
        required: i64,
        deadline: Option<Micros>,
        out: &mut Effects,
    ) {
        self.coordinator_appends.push_back(UncommittedAppend {
            purpose,
            partition: partition.clone(),
            required_offset: required,
            deadline,
        });
        if let Some(deadline) = deadline {
            self.set_request_timer(deadline, out);
        }
    }

    /// Fails the requests whose appends have waited too long (CoordinatorRuntime.CoordinatorWriteEvent). The records stay in the log, so
    /// the group coordinator is told again once they are committed.
    pub(super) fn expire_coordinator_appends(&mut self, now: Micros, out: &mut Effects) {
        while let Some(index) = self.coordinator_appends.iter().position(|wait| wait.deadline.is_some_and(|deadline| deadline <= now)) {
            let Some(wait) = self.coordinator_appends.remove(index) else { return };
            if matches!(wait.purpose, AppendCallback::Append(_)) {
                self.coordinator_appends.insert(index, UncommittedAppend { deadline: None, ..wait.clone() });
            }
            self.on_append_result(now, &wait.partition, wait.purpose, Err(ErrorCode::RequestTimedOut), out);
        }
    }

    fn on_append_result(
        &mut self,
        now: Micros,
        partition: &TopicPartition,
        purpose: AppendCallback,
        result: Result<(), ErrorCode>,
        out: &mut Effects,
    ) {
        let append = match purpose {
            AppendCallback::Append(append) => append,
            AppendCallback::Share(answer) => return share::respond_after_write(result, answer, out),
            AppendCallback::OffsetFetch(ticket, request) => {
                return match result.map_err(coordinator_error) {
                    Ok(()) => self.pass_to_coordinator(now, ticket, &request, out),
                    Err(error) => out.respond(ticket, Response::Group(Box::new(group_error_response(&request, error)))),
                };
            }
        };
        if &*partition.topic == TRANSACTION_TOPIC {
            return self.on_transaction_append_result(now, append, result, out);
        }
        let mut effects = CoordinatorEffects::default();
        match result {
            Ok(()) => self.groups.append_done(now, append, &mut effects),
            Err(error) => self.groups.append_failed(now, append, error, &mut effects),
        }
        self.apply_group_effects(now, effects, out);
    }

    /// Completes the pending coordinator appends to this partition that are now committed.
    pub(super) fn check_coordinator_appends(&mut self, now: Micros, partition: &TopicPartition, out: &mut Effects) {
        let mut index = 0;
        while let Some(wait) = self.coordinator_appends.get(index) {
            let required = (wait.partition == *partition).then_some(wait.required_offset);
            let Some(result) = required.and_then(|required| self.check_committed(partition, required)) else {
                index += 1;
                continue;
            };
            let Some(wait) = self.coordinator_appends.remove(index) else { return };
            index = 0;
            self.on_append_result(now, partition, wait.purpose, result, out);
        }
    }

    /// Loads the groups or transactions of a partition that this broker has begun to lead.
    pub(super) fn load_coordinator(&mut self, now: Micros, partition: &TopicPartition, out: &mut Effects) {
        if !matches!(&*partition.topic, OFFSETS_TOPIC | TRANSACTION_TOPIC) {
            return;
        }
        let Some(replica) = self.replicas.get(partition) else { return };
        let leader_epoch = replica.leader_epoch;
        let batches: Vec<Rc<RecordBatch>> = replica.log.batches(replica.log.start_offset(), replica.log.end_offset()).cloned().collect();
        let records = batches.iter().flat_map(|b| b.records.simulated().iter().map(|(_, record)| record));
        if &*partition.topic == TRANSACTION_TOPIC {
            return self.load_transactions(now, partition.partition, leader_epoch, records, out);
        }
        let mut effects = CoordinatorEffects::default();
        self.groups.load(now, partition.partition, records, &mut effects);
        self.apply_group_effects(now, effects, out);
    }

    /// Unloads the groups or transactions of a partition that this broker no longer leads.
    pub(super) fn resign_coordinator(&mut self, now: Micros, partition: &TopicPartition, out: &mut Effects) {
        if &*partition.topic == TRANSACTION_TOPIC {
            self.resign_transactions(now, partition.partition, out);
        }
        if &*partition.topic == OFFSETS_TOPIC {
            let mut effects = CoordinatorEffects::default();
            self.groups.resign(partition.partition, &mut effects);
            self.apply_group_effects(now, effects, out);
        }
    }
}
