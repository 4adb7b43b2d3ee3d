//! The admin client: sends a request to a broker, tries the next broker if there is no response, and fails after a timeout.

use crate::effect::{CallId, Channel, Effects, Reply};
use crate::errors::{ErrorCode, Exception};
use crate::metadata::ConfigResource;
use crate::protocol::group::{GroupRequest, GroupResponse, OffsetAndMetadata};
use crate::protocol::share::ShareRequest;
use crate::protocol::{AdminRequest, Request, Response};
use crate::record::Topic;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND, SortedMap};
use crate::timer::{AdminTimer, Timer};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The admin client's `request.timeout.ms` and `default.api.timeout.ms`.
const REQUEST_TIMEOUT: Micros = 15 * SECOND;
const API_TIMEOUT: Micros = 30 * SECOND;
const RETRY_BACKOFF: Micros = 100 * MILLISECOND;
/// `metadata.max.age.ms`.
const METADATA_MAX_AGE: Micros = 300 * SECOND;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct PendingCall {
    request: Rc<AdminRequest>,
    attempts: u32,
}

/// A simulated admin client. Each request is identified by the id that `submit` returns.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct AdminClient {
    brokers: Vec<NodeId>,
    last_request_id: u64,
    broker_index: usize,
    pending: SortedMap<u64, PendingCall>,
    calls: SortedMap<CallId, u64>,
    /// Whether requests go directly to the controller named in the metadata, as they do in ZooKeeper mode.
    sends_to_controller: bool,
    controller: Option<NodeId>,
    refreshed_at: Micros,
    results: SortedMap<u64, Option<Exception>>,
}

impl AdminClient {
    pub fn set_brokers(&mut self, brokers: Vec<NodeId>) {
        self.brokers = brokers;
    }

    /// Routes requests to the controller, which is one of the brokers in ZooKeeper mode.
    pub fn route_to_controller(&mut self) {
        self.sends_to_controller = true;
    }

    /// Fetches the metadata again after a connection was lost (AdminMetadataManager).
    pub fn on_connection_lost(&mut self, out: &mut Effects) {
        if self.sends_to_controller && self.controller.is_some() {
            self.broker_index += 1;
            self.request_metadata(0, Vec::new(), out);
        }
    }

    fn request_metadata(&mut self, id: u64, topics: Vec<Topic>, out: &mut Effects) {
        self.call_any(id, Request::Metadata { topics, allow_auto_topic_creation: false }, out);
    }

    fn call_any(&mut self, id: u64, request: Request, out: &mut Effects) {
        if let Some(broker) = self.brokers.get(self.broker_index % self.brokers.len().max(1)) {
            self.call(id, *broker, request, out);
        }
    }

    fn call(&mut self, id: u64, broker: NodeId, request: Request, out: &mut Effects) {
        let call = out.call(broker, Channel::Control, request, REQUEST_TIMEOUT);
        self.calls.insert(call, id);
    }

    /// The result of a request: `None` while it is pending, `Some(None)` if it succeeded, and `Some(Some(exception))` if it failed.
    pub fn result(&self, id: u64) -> Option<Option<Exception>> {
        self.results.get(&id).copied()
    }

    /// Like [`Self::result`], but forgets the result.
    pub fn take_result(&mut self, id: u64) -> Option<Option<Exception>> {
        self.results.remove(&id)
    }

    /// Sends a request and returns its id, to be passed to `take_result`.
    pub fn submit(&mut self, now: Micros, request: AdminRequest, out: &mut Effects) -> u64 {
        self.last_request_id += 1;
        let id = self.last_request_id;
        self.pending.insert(id, PendingCall { request: Rc::new(request), attempts: 0 });
        if now - self.refreshed_at > METADATA_MAX_AGE {
            self.controller = None;
        }
        out.set_timer(now + API_TIMEOUT, Timer::Admin(AdminTimer::Deadline(id)));
        self.send(id, out);
        id
    }

    fn send(&mut self, id: u64, out: &mut Effects) {
        let Some(asked) = self.pending.get_mut(&id) else { return };
        asked.attempts += 1;
        let request = asked.request.clone();
        match &*request {
            AdminRequest::DeleteRecords { partition, .. } => return self.request_metadata(id, vec![partition.topic.clone()], out),
            AdminRequest::AlterConsumerGroupOffsets { group, .. } | AdminRequest::AlterShareGroupOffsets { group, .. } => {
                return self.call_any(id, Request::Group(GroupRequest::FindCoordinator { group: group.clone() }), out);
            }
            // Only that broker can validate its own configuration (`KafkaAdminClient.nodeFor`). The call for an unknown one times out.
            AdminRequest::AlterConfigs { resource: ConfigResource::Broker(Some(broker)), .. } => {
                if self.brokers.contains(&NodeId(*broker)) {
                    self.call(id, NodeId(*broker), Request::Admin((*request).clone()), out);
                }
                return;
            }
            _ => {}
        }
        // Any broker can change the other configurations.
        let asks_controller = self.sends_to_controller && !matches!(*request, AdminRequest::AlterConfigs { .. });
        if asks_controller && self.controller.is_none() {
            self.request_metadata(id, Vec::new(), out);
            return;
        }
        let request = Request::Admin((*request).clone());
        match self.controller.filter(|_| asks_controller) {
            Some(controller) => self.call(id, controller, request, out),
            None => self.call_any(id, request, out),
        }
    }

    /// Sends a request to the partition leader or group coordinator that the preceding lookup found.
    fn send_after_lookup(&mut self, now: Micros, id: u64, answer: &Response, out: &mut Effects) {
        let Some(request) = self.pending.get(&id).map(|asked| asked.request.clone()) else { return };
        let (named, request) = match (&*request, answer) {
            (AdminRequest::DeleteRecords { partition, .. }, Response::Metadata(metadata)) => {
                let topic = metadata.topics.iter().find(|topic| topic.topic == partition.topic);
                let partition = topic.and_then(|topic| topic.partitions.iter().find(|p| p.partition == partition.partition));
                (partition.map(|partition| partition.leader), Request::Admin((*request).clone()))
            }
            (AdminRequest::AlterConsumerGroupOffsets { group, partition, offset }, Response::Group(coordinator)) => {
                let GroupResponse::FindCoordinator { broker, .. } = **coordinator else { return };
                let commit = GroupRequest::OffsetCommit {
                    group: group.clone(),
                    generation: -1,
                    member_id: "".into(),
                    instance_id: None,
                    retention_ms: None,
                    offsets: vec![(partition.clone(), OffsetAndMetadata::new(*offset, -1))],
                };
                (Some(broker), Request::Group(commit))
            }
            (AdminRequest::AlterShareGroupOffsets { group, partition, offset }, Response::Group(coordinator)) => {
                let GroupResponse::FindCoordinator { broker, .. } = **coordinator else { return };
                let (group, partition) = (group.clone(), partition.clone());
                (Some(broker), Request::Share(ShareRequest::AlterOffsets { group, partition, offset: *offset }))
            }
            _ => return,
        };
        match named.filter(|broker| *broker >= 0) {
            Some(broker) => self.call(id, NodeId(broker), request, out),
            None => self.retry(now, id, out),
        }
    }

    pub fn on_reply(&mut self, now: Micros, reply: Reply, out: &mut Effects) {
        let Some(id) = self.calls.remove(&reply.call) else { return };
        if let Ok(Response::Metadata(answer)) = &reply.result
            && answer.controller > 0
            && !self.goes_to_leader(id)
        {
            self.controller = Some(NodeId(answer.controller));
            self.refreshed_at = now;
            self.send(id, out);
            return;
        }
        if !self.pending.contains_key(&id) {
            return;
        }
        if let Some(GroupResponse::OffsetCommit(results)) = reply.group_response() {
            match results.first().map_or(ErrorCode::None, |(_, error)| *error) {
                ErrorCode::None => self.finish(id, None),
                // UNKNOWN_TOPIC_OR_PARTITION fails the partition and is not retried (`AlterConsumerGroupOffsetsHandler`).
                error if error.is_retriable() && error != ErrorCode::UnknownTopicOrPartition => self.retry(now, id, out),
                error => self.finish(id, Some(error.into())),
            }
            return;
        }
        match reply.result {
            Ok(answer @ (Response::Metadata(_) | Response::Group(_))) => self.send_after_lookup(now, id, &answer, out),
            Ok(Response::Admin | Response::Share(_)) => self.finish(id, None),
            Ok(Response::Error(error)) if error.is_retriable() && matches!(*reply.request, Request::Share(_)) => self.retry(now, id, out),
            Ok(Response::Error(error)) if error.is_invalid_metadata() && self.goes_to_leader(id) => self.retry(now, id, out),
            Ok(Response::Error(ErrorCode::RequestTimedOut)) => self.finish(id, Some(Exception::TimedOut)),
            // An election returns an error for each partition, which the client doesn't retry.
            Ok(Response::Error(ErrorCode::NotController)) if !(self.sends_to_controller && self.is_election(id)) => {
                self.controller = None;
                self.broker_index += usize::from(self.sends_to_controller);
                self.retry(now, id, out);
            }
            Ok(Response::Error(error)) => self.finish(id, Some(error.to_exception())),
            Ok(Response::Refused(refused)) => self.finish(id, Some(refused.error.to_exception())),
            _ => {
                self.controller = None;
                self.broker_index += 1;
                self.retry(now, id, out);
            }
        }
    }

    fn goes_to_leader(&self, id: u64) -> bool {
        self.pending.get(&id).is_some_and(|a| matches!(*a.request, AdminRequest::DeleteRecords { .. }))
    }

    fn is_election(&self, id: u64) -> bool {
        self.pending.get(&id).is_some_and(|a| matches!(*a.request, AdminRequest::ElectLeaders { .. }))
    }

    fn retry(&mut self, now: Micros, id: u64, out: &mut Effects) {
        out.set_timer(now + RETRY_BACKOFF, Timer::Admin(AdminTimer::Retry(id)));
    }

    fn finish(&mut self, id: u64, error: Option<Exception>) {
        self.pending.remove(&id);
        self.results.insert(id, error);
    }

    pub fn on_timer(&mut self, _now: Micros, timer: AdminTimer, out: &mut Effects) {
        match timer {
            AdminTimer::Retry(id) => self.send(id, out),
            AdminTimer::Deadline(id) => {
                if self.pending.contains_key(&id) {
                    self.finish(id, Some(Exception::TimedOut));
                }
            }
        }
    }
}
