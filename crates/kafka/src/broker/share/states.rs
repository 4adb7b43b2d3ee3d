//! Share partition state: a leader's requests to share coordinators (`PersisterStateManager`), and this broker's own role as a share
//! coordinator (`ShareCoordinatorService`).

use super::groups::PendingGroupResponse;
use super::retries::Retries;
use super::{Broker, respond};
use crate::broker::coordinator::AppendCallback;
use crate::effect::{CallId, Channel, Effects, Reply};
use crate::errors::ErrorCode;
use crate::group::coordinator::coordinator_error;
use crate::metadata::registration::NO_LEADER;
use crate::protocol::share::{ShareRequest, ShareResponse};
use crate::protocol::{Request, Response};
use crate::record::share::{ShareKey, ShareState, StateBatch};
use crate::record::{RecordBatch, TopicPartition};
use crate::share::coordinator;
use crate::sim::network::Ticket;
use crate::sim::{MILLISECOND, Micros, NodeId, SortedMap};
use serde::{Deserialize, Serialize};

pub(in crate::broker) const STATE_TOPIC: &str = "__share_group_state";

/// A response that waits until a coordinator's record is committed.
pub(in crate::broker) type PendingShareResponse = (Ticket, Result<ShareResponse, ErrorCode>);

/// State changes that are being written to a share coordinator.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct StateWrite {
    pub(super) key: ShareKey,
    pub(super) changes: Vec<StateBatch>,
    /// Whether the changes take effect only after they are written.
    pub(super) applies_after_write: bool,
    /// The member's request that waits for this write, if any.
    pub(super) ticket: Option<Ticket>,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct StatePersister {
    /// The attempt count of each in-flight request.
    in_flight: SortedMap<CallId, u32>,
    pub(super) retries: Retries<ShareRequest>,
    next_write: u64,
    writes: SortedMap<u64, StateWrite>,
    pub(super) pending_responses: Vec<PendingGroupResponse>,
}

impl Broker {
    // ---- as a leader

    /// Sends a request to the share coordinator that owns the key. If the state topic is missing, requests its creation and retries.
    pub(super) fn send_state_request(&mut self, now: Micros, request: ShareRequest, attempts: u32, out: &mut Effects) {
        let (ShareRequest::InitializeState { key, .. }
        | ShareRequest::DeleteState { key }
        | ShareRequest::ReadState { key, .. }
        | ShareRequest::WriteState { key, .. }) = &request
        else {
            return;
        };
        let Some(topic) = self.image.topics.get(STATE_TOPIC) else {
            self.auto_create_topic(now, &STATE_TOPIC.into(), Vec::new(), out);
            return self.retry_state_request(now, request, attempts, ErrorCode::CoordinatorNotAvailable, out);
        };
        let partition = coordinator::partition_for(key, topic.partitions.len());
        let leader = topic.partitions.get(partition as usize).map_or(NO_LEADER, |partition| partition.leader);
        if leader == NO_LEADER {
            return self.retry_state_request(now, request, attempts, ErrorCode::CoordinatorNotAvailable, out);
        }
        let call = out.call(NodeId(leader), Channel::Control, Request::Share(request), self.settings.request_timeout);
        self.share.states.in_flight.insert(call, attempts);
    }

    fn retry_state_request(&mut self, now: Micros, request: ShareRequest, attempts: u32, error: ErrorCode, out: &mut Effects) {
        if let Err(request) = self.share.states.retries.add(now, attempts, request) {
            self.on_state_result(now, &request, Err(error), out);
        }
    }

    pub(super) fn retry_state_requests(&mut self, now: Micros, out: &mut Effects) {
        for (request, attempts) in self.share.states.retries.take_due(now) {
            self.send_state_request(now, request, attempts, out);
        }
    }

    pub(super) fn on_state_reply(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        use ErrorCode as E;
        let Some(attempts) = self.share.states.in_flight.remove(&reply.call) else { return };
        let Request::Share(request) = &*reply.request else { return };
        match &reply.result {
            Ok(Response::Share(response)) => self.on_state_result(now, request, Ok(response), out),
            Ok(Response::Error(error @ (E::NotCoordinator | E::CoordinatorNotAvailable | E::CoordinatorLoadInProgress))) => {
                self.retry_state_request(now, request.clone(), attempts, *error, out);
            }
            Ok(Response::Error(error)) => self.on_state_result(now, request, Err(*error), out),
            _ => self.retry_state_request(now, request.clone(), attempts, E::CoordinatorNotAvailable, out),
        }
    }

    fn on_state_result(&mut self, now: Micros, request: &ShareRequest, result: Result<&ShareResponse, ErrorCode>, out: &mut Effects) {
        match request {
            ShareRequest::InitializeState { key, .. } => self.on_state_initialized_or_deleted(now, key, false, result.map(|_| ()), out),
            ShareRequest::DeleteState { key } => self.on_state_initialized_or_deleted(now, key, true, result.map(|_| ()), out),
            ShareRequest::ReadState { key, leader_epoch } => {
                let state = match result {
                    Ok(ShareResponse::State(state)) => Ok(state),
                    Ok(_) => Err(ErrorCode::UnknownServerError),
                    Err(error) => Err(error),
                };
                self.load_share_partition(now, key, *leader_epoch, state, out);
            }
            ShareRequest::WriteState { write, .. } => {
                if let Some(write) = self.share.states.writes.remove(write) {
                    self.on_share_state_written(now, &write, result.map(|_| ()), out);
                }
            }
            _ => {}
        }
    }

    /// Sends a share partition's state changes to the share coordinator. If `changing` is true, the changes take effect only after the
    /// write. `ticket` identifies the request that waits for the write, if any.
    pub(super) fn write_state(
        &mut self,
        now: Micros,
        key: &ShareKey,
        batches: Vec<StateBatch>,
        changing: bool,
        ticket: Option<Ticket>,
        out: &mut Effects,
    ) {
        let Some(partition) = self.share.partitions.get(key) else { return };
        let (state_epoch, leader_epoch, start_offset) = (partition.state_epoch, partition.leader_epoch, partition.start_offset());
        let states = &mut self.share.states;
        states.next_write += 1;
        let write = states.next_write;
        states.writes.insert(write, StateWrite { key: key.clone(), changes: batches.clone(), applies_after_write: changing, ticket });
        let request = ShareRequest::WriteState { key: key.clone(), state_epoch, leader_epoch, start_offset, batches, write };
        self.send_state_request(now, request, 0, out);
    }

    pub(in crate::broker) fn is_writing_share_state(&self) -> bool {
        !self.share.states.writes.is_empty()
    }

    /// Whether a member's request waits for a write of this share partition's state.
    pub(super) fn is_request_waiting_for_state(&self, key: &ShareKey) -> bool {
        self.share.states.writes.values().any(|write| write.key == *key && write.ticket.is_some())
    }

    // ---- as a share coordinator

    pub(super) fn on_state_request(&mut self, now: Micros, ticket: Ticket, key: &ShareKey, request: &ShareRequest, out: &mut Effects) {
        let partitions = self.image.topics.get(STATE_TOPIC).map_or(0, |topic| topic.partitions.len());
        let partition = coordinator::partition_for(key, partitions);
        if let ShareRequest::DeleteState { .. } = request {
            return match self.share.coordinator.leads(partition) {
                true => self.store_state(now, partition, key, None, Some((ticket, Ok(ShareResponse::StateWritten))), out),
                false => respond(ticket, Err(ErrorCode::NotCoordinator), out),
            };
        }
        let state = match self.share.coordinator.next_state(partition, request) {
            Ok(_) if self.image.topics.get(&key.partition.topic).is_none_or(|topic| topic.id != key.topic_id) => {
                return respond(ticket, Err(ErrorCode::UnknownTopicOrPartition), out);
            }
            Ok(state) => state,
            Err(error) => return respond(ticket, Err(error), out),
        };
        let response = match request {
            ShareRequest::ReadState { .. } => ShareResponse::State(state.clone()),
            _ => ShareResponse::StateWritten,
        };
        if self.share.coordinator.state(partition, key) == Some(&state) {
            // An operation without records completes after the earlier writes.
            let held = TopicPartition::new(&STATE_TOPIC.into(), partition);
            let Some(end) = self.uncommitted_end(&held) else { return respond(ticket, Ok(response), out) };
            return self.await_append(
                AppendCallback::Share(Some((ticket, Ok(response)))),
                &held,
                end,
                self.write_deadline(now, &held),
                out,
            );
        }
        self.store_state(now, partition, key, Some(state), Some((ticket, Ok(response))), out);
    }

    /// Writes a share partition's state to the state topic. `None` deletes the state, for a deleted topic or group.
    pub(super) fn store_state(
        &mut self,
        now: Micros,
        partition: i32,
        key: &ShareKey,
        state: Option<ShareState>,
        answer: Option<PendingShareResponse>,
        out: &mut Effects,
    ) {
        let record = coordinator::state_record(key, state.as_ref(), now.div_euclid(MILLISECOND));
        let held = TopicPartition::new(&STATE_TOPIC.into(), partition);
        if self.write_coordinator_batch(now, &held, &RecordBatch::new([record]), AppendCallback::Share(answer), out) {
            self.share.coordinator.put(partition, key, state);
        }
    }
}

/// Sends a response that was waiting for a coordinator's write, after that write has committed or failed.
pub(in crate::broker) fn respond_after_write(result: Result<(), ErrorCode>, answer: Option<PendingShareResponse>, out: &mut Effects) {
    if let Some((ticket, response)) = answer {
        respond(ticket, result.map_err(coordinator_error).and(response), out);
    }
}
