//! Share group heartbeats, and admin requests that alter or delete start offsets. Responses are sent once the resulting state is written.

use super::{Broker, PendingShareResponse, group_config, respond};
use crate::broker::coordinator::AppendCallback;
use crate::effect::Effects;
use crate::errors::ErrorCode;
use crate::group::share::{ShareHeartbeat, ShareHeartbeatResult};
use crate::protocol::share::{ShareRequest, ShareResponse};
use crate::record::coordinator::CoordinatorRecord;
use crate::record::share::{ShareKey, TopicIdPartition};
use crate::record::{OFFSETS_TOPIC, Record, RecordBatch, Topic, TopicPartition};
use crate::sim::network::Ticket;
use crate::sim::{MILLISECOND, Micros};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// A pending response to a share group request. The response waits in two stages: first for the share coordinators to initialize or delete
/// partition state, then for the group's record to be written.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct PendingGroupResponse {
    pub(super) ticket: Ticket,
    pub(super) group: Rc<str>,
    pub(super) waits_for: Vec<TopicIdPartition>,
    pub(super) response: Result<ShareResponse, ErrorCode>,
    /// Whether to delete the group once the state of its partitions is deleted.
    pub(super) deletes_group: bool,
}

impl Broker {
    /// The partition of `__consumer_offsets` that holds a group, if this broker leads it.
    fn coordinator_partition(&self, group: &str) -> Result<i32, ErrorCode> {
        let partition = self.groups.partition_for(group);
        let held = TopicPartition::new(&OFFSETS_TOPIC.into(), partition);
        let leads = self.replicas.get(&held).is_some_and(|replica| replica.leader_state().is_some());
        if leads { Ok(partition) } else { Err(ErrorCode::NotCoordinator) }
    }

    pub(super) fn on_share_heartbeat(&mut self, now: Micros, ticket: Ticket, request: &ShareRequest, out: &mut Effects) {
        let ShareRequest::Heartbeat { group, member_id, client_id, epoch, topics, rack } = request else { return };
        let beat = ShareHeartbeat { group, member_id, client_id, rack: rack.as_ref(), epoch: *epoch, topics: topics.as_deref() };
        let config = group_config(&self.image, &self.settings.share.group, group);
        let is_complete = match epoch {
            0 => topics.as_ref().is_some_and(|topics| !topics.is_empty()),
            epoch => *epoch >= -1,
        };
        let beaten = match self.coordinator_partition(group) {
            // Share groups (KIP-932) exist only in KRaft mode.
            _ if self.zk.is_some() => Err(ErrorCode::UnsupportedVersion),
            // GroupCoordinatorService.throwIfShareGroupHeartbeatRequestIsInvalid
            _ if !is_complete || group.is_empty() || member_id.is_empty() => Err(ErrorCode::InvalidRequest),
            // A group keeps its type even when it is empty.
            Ok(_) if self.groups.group(group).is_some() => Err(ErrorCode::GroupIdNotFound),
            Ok(partition) => self.share.groups.heartbeat(now, partition, &beat, &self.image, &config),
            Err(error) => Err(error),
        };
        let ShareHeartbeatResult { epoch, assignment, changed, initialize, facts } = match beaten {
            Ok(beaten) => beaten,
            Err(error) => return respond(ticket, Err(error), out),
        };
        for fact in facts {
            out.fact(fact);
        }
        let response = Ok(ShareResponse::Heartbeat { epoch, interval: config.heartbeat_interval, assignment });
        if initialize.is_empty() {
            return match changed {
                true => self.store_share_group(now, group, Some((ticket, response)), out),
                false => respond(ticket, response, out),
            };
        }
        if changed {
            self.store_share_group(now, group, None, out);
        }
        let state_epoch = self.share.groups.get(group).map_or(0, |group| group.epoch());
        let waits_for = initialize.iter().map(|(partition, _)| partition.clone()).collect();
        self.share.states.pending_responses.push(PendingGroupResponse {
            ticket,
            group: group.clone(),
            waits_for,
            response,
            deletes_group: false,
        });
        for ((partition, topic_id), start_offset) in initialize {
            let key = ShareKey { group: group.clone(), partition, topic_id };
            self.send_state_request(now, ShareRequest::InitializeState { key, state_epoch, start_offset }, 0, out);
        }
    }

    pub(super) fn on_alter_share_offsets(
        &mut self,
        now: Micros,
        ticket: Ticket,
        group: &Rc<str>,
        partition: &TopicPartition,
        offset: i64,
        out: &mut Effects,
    ) {
        let topic = self.image.topics.get(&partition.topic).filter(|_| self.image.partition(partition).is_some()).map(|topic| topic.id);
        let altered = self.coordinator_partition(group).and_then(|held_by| {
            let topic_id = topic.ok_or(ErrorCode::UnknownTopicOrPartition)?;
            if self.groups.group(group).is_some() {
                return Err(ErrorCode::GroupIdNotFound);
            }
            Ok((topic_id, self.share.groups.alter_offset(now, held_by, group, &(partition.clone(), topic_id))?))
        });
        let (topic_id, state_epoch) = match altered {
            Ok(altered) => altered,
            Err(error) => return respond(ticket, Err(error), out),
        };
        let waits_for = vec![(partition.clone(), topic_id)];
        let response = Ok(ShareResponse::AlterOffsets);
        self.share.states.pending_responses.push(PendingGroupResponse {
            ticket,
            group: group.clone(),
            waits_for,
            response,
            deletes_group: false,
        });
        let key = ShareKey { group: group.clone(), partition: partition.clone(), topic_id };
        self.send_state_request(now, ShareRequest::InitializeState { key, state_epoch, start_offset: offset }, 0, out);
    }

    /// Deletes the group's state for `topic`. If `topic` is `None`, deletes all of its state and the group itself.
    pub(super) fn on_delete_share_offsets(
        &mut self,
        now: Micros,
        ticket: Ticket,
        group: &Rc<str>,
        topic: Option<&Topic>,
        out: &mut Effects,
    ) {
        let partitions = match self.coordinator_partition(group).and_then(|_| self.share.groups.partitions_to_delete(group, topic)) {
            Ok(partitions) => partitions,
            Err(error) => return respond(ticket, Err(error), out),
        };
        let response = Ok(ShareResponse::DeleteOffsets);
        if partitions.is_empty() {
            return self.delete_share_group(now, group, (ticket, response), out);
        }
        let (group, waits_for, deletes_group) = (group.clone(), partitions.clone(), topic.is_none());
        self.share.states.pending_responses.push(PendingGroupResponse { ticket, group: group.clone(), waits_for, response, deletes_group });
        for (partition, topic_id) in partitions {
            let key = ShareKey { group: group.clone(), partition, topic_id };
            self.send_state_request(now, ShareRequest::DeleteState { key }, 0, out);
        }
    }

    fn delete_share_group(&mut self, now: Micros, group: &Rc<str>, answer: PendingShareResponse, out: &mut Effects) {
        let Some(partition) = self.share.groups.remove(group) else {
            return respond(answer.0, Err(ErrorCode::NotCoordinator), out);
        };
        let typed = CoordinatorRecord::ShareGroup { group: group.clone(), metadata: None };
        let timestamp_ms = now.div_euclid(MILLISECOND);
        let tombstone = Record {
            id: None,
            key: Some(group.clone()),
            value: None,
            timestamp_ms,
            coordinator: Some(Rc::new(typed)),
            headers: None,
            filler_bytes: 0,
        };
        let partition = TopicPartition::new(&OFFSETS_TOPIC.into(), partition);
        self.write_coordinator_batch(now, &partition, &RecordBatch::new([tombstone]), AppendCallback::Share(Some(answer)), out);
    }

    /// Handles the share coordinator's result for a request to initialize or delete a partition's state. `is_deleted` is true for a
    /// deletion.
    pub(super) fn on_state_initialized_or_deleted(
        &mut self,
        now: Micros,
        key: &ShareKey,
        is_deleted: bool,
        result: Result<(), ErrorCode>,
        out: &mut Effects,
    ) {
        let partition = (key.partition.clone(), key.topic_id);
        match is_deleted {
            true if result.is_ok() => self.share.groups.forget_partition(&key.group, &partition),
            true => {}
            false => self.share.groups.on_initialize_result(&key.group, &partition, result.is_ok()),
        }
        let mut ready = Vec::new();
        for waiting in self.share.states.pending_responses.iter_mut().filter(|waiting| waiting.group == key.group) {
            let before = waiting.waits_for.len();
            waiting.waits_for.retain(|other| *other != partition);
            if let Err(error) = result
                && waiting.waits_for.len() < before
            {
                waiting.response = Err(error);
            }
        }
        self.share.states.pending_responses.retain(|waiting| {
            if waiting.waits_for.is_empty() {
                ready.push((waiting.deletes_group && waiting.response.is_ok(), (waiting.ticket, waiting.response.clone())));
            }
            !waiting.waits_for.is_empty()
        });
        for (deletes_group, answer) in ready {
            match deletes_group {
                true => self.delete_share_group(now, &key.group, answer, out),
                false => self.store_share_group(now, &key.group, Some(answer), out),
            }
        }
    }

    /// Removes members whose session has expired.
    pub(super) fn expire_share_members(&mut self, now: Micros, out: &mut Effects) {
        let mut facts = Vec::new();
        let changed = self.share.groups.expire_members(now, &mut facts);
        for fact in facts {
            out.fact(fact);
        }
        for group in changed {
            self.store_share_group(now, &group, None, out);
        }
    }

    /// Writes the group's current state. If `answer` is given, that response is sent once the write is committed.
    pub(super) fn store_share_group(
        &mut self,
        now: Micros,
        group: &Rc<str>,
        answer: Option<(Ticket, Result<ShareResponse, ErrorCode>)>,
        out: &mut Effects,
    ) {
        let Some(known) = self.share.groups.get(group) else {
            if let Some((ticket, _)) = answer {
                respond(ticket, Err(ErrorCode::NotCoordinator), out);
            }
            return;
        };
        let partition = TopicPartition::new(&OFFSETS_TOPIC.into(), known.partition());
        let record = known.to_record(group, now);
        self.write_coordinator_batch(now, &partition, &RecordBatch::new([record]), AppendCallback::Share(answer), out);
    }
}
