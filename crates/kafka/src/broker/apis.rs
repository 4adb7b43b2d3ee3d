//! Routes requests and replies (`KafkaApis`), and serves the simpler APIs: Metadata, ListOffsets, OffsetForLeaderEpoch, InitProducerId, and
//! admin requests, which are forwarded to the controller.

use super::disk::DiskWrite;
use super::share::STATE_TOPIC as SHARE_STATE_TOPIC;
use super::{Broker, BrokerState, Forwarded};
use crate::effect::{Channel, Effects, Incoming, Reply};
use crate::errors::ErrorCode;
use crate::metadata::registration::NO_LEADER;
use crate::protocol::group::GroupRequest;
use crate::protocol::{
    AdminRequest, BrokerInfo, CreatableTopic, Isolation, ListedOffset, MetadataResponse, OffsetQuery, PartitionMetadata, Placement,
    Request, Response, TopicMetadata,
};
use crate::record::{OFFSETS_TOPIC, TRANSACTION_TOPIC, Topic, TopicId, TopicPartition, is_internal, is_valid_topic_name};
use crate::sim::network::Ticket;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::timer::BrokerTimer;
use std::rc::Rc;

/// The delay before retrying to forward a request to the controller.
const FORWARD_BACKOFF: Micros = 50 * MILLISECOND;
/// How long a broker keeps trying to forward a request, even after the client has given up
/// (`BrokerServer.clientToControllerChannelManager`).
const FORWARD_TIMEOUT: Micros = 60 * SECOND;

impl Broker {
    /// Handles a request. Produce requests are queued first if the disk is slow.
    pub fn on_request(&mut self, now: Micros, incoming: Incoming, out: &mut Effects) {
        let Some(incoming) = self.admit(now, incoming, out) else { return };
        if let Request::Produce { .. } = &*incoming.request {
            if let Some(DiskWrite::Request(incoming)) = self.wait_for_disk(now, DiskWrite::Request(incoming), out) {
                self.dispatch_request(now, incoming, out);
            }
        } else {
            self.dispatch_request(now, incoming, out);
        }
    }

    pub(super) fn dispatch_request(&mut self, now: Micros, incoming: Incoming, out: &mut Effects) {
        let ticket = incoming.ticket;
        // `KafkaServer.startup` enables request processing only after the broker has registered in ZooKeeper.
        if self.zk.as_ref().is_some_and(|zk| zk.closing || self.state == BrokerState::Starting) {
            out.end_without_response(ticket, true);
            return;
        }
        match &*incoming.request {
            Request::Metadata { topics, allow_auto_topic_creation } => {
                self.on_metadata(now, ticket, topics, *allow_auto_topic_creation, out)
            }
            Request::Inquiry(_) => out.respond(ticket, Response::Inquiry),
            Request::Relay { broker: None, api } => self.forward(now, ticket, Rc::new(Request::Inquiry(*api)), now + FORWARD_TIMEOUT, out),
            Request::Relay { broker: Some(broker), api } => {
                let call = out.call(NodeId(*broker), Channel::Verification, Request::Inquiry(*api), self.settings.request_timeout);
                self.forwarded.insert(call, Forwarded { ticket, deadline: now });
            }
            Request::Produce { transactional_id: Some(_), .. } | Request::Group(GroupRequest::TxnOffsetCommit { .. }) => {
                self.verify_transaction(now, incoming, out)
            }
            Request::Produce { .. } => self.on_produce(now, &incoming, &[], out),
            Request::Fetch(_) => self.on_fetch(now, ticket, incoming.request.clone(), out),
            Request::ListOffsets { isolation, partitions } => self.on_list_offsets(ticket, *isolation, partitions, out),
            Request::OffsetForLeaderEpoch { partitions } => self.on_offset_for_leader_epoch(ticket, partitions, out),
            Request::InitProducerId => self.on_init_producer_id(now, ticket, out),
            Request::Group(request) => self.on_group_request(now, ticket, request, out),
            Request::Admin(AdminRequest::DeleteRecords { partition, offset }) => self.on_delete_records(ticket, partition, *offset, out),
            Request::Transaction(request) => self.on_transaction_request(now, ticket, request, out),
            Request::Share(request) => self.on_share_request(now, ticket, request, out),
            // In ZooKeeper mode, configuration changes may be sent to any broker; other admin requests must go to the controller.
            Request::Admin(request @ AdminRequest::AlterConfigs { .. })
                if self.zk.is_some() && !self.is_zk_controller() && !self.image.brokers.contains_key(&incoming.from.0) =>
            {
                self.on_admin(now, ticket, request, out);
            }
            Request::Admin(_)
            | Request::AlterPartition { .. }
            | Request::AllocateProducerIds { .. }
            | Request::ControlledShutdown { .. }
                if self.zk.is_some() =>
            {
                self.on_controller_request(now, ticket, incoming.request, out);
            }
            Request::Admin(request) => self.on_admin(now, ticket, request, out),
            Request::Control(request) => self.on_control(now, ticket, request, out),
            _ => out.end_without_response(ticket, true),
        }
    }

    fn on_admin(&mut self, now: Micros, ticket: Ticket, request: &AdminRequest, out: &mut Effects) {
        self.forward(now, ticket, Rc::new(Request::Admin(request.clone())), now + FORWARD_TIMEOUT, out);
    }

    /// Handles the response to a call, or its failure.
    pub fn on_reply(&mut self, now: Micros, reply: Reply, out: &mut Effects) {
        match &*reply.request {
            Request::BrokerRegistration { .. } => self.on_registration_reply(now, &reply, out),
            Request::BrokerHeartbeat { .. } => self.on_heartbeat_reply(now, &reply, out),
            Request::FetchMetadata(_) => self.on_metadata_fetched(now, &reply, out),
            Request::Fetch(_) => match has_fetched_records(&reply) {
                false => self.on_fetch_reply(now, &reply, out),
                true => {
                    if let Some(DiskWrite::Reply(reply)) = self.wait_for_disk(now, DiskWrite::Reply(reply), out) {
                        self.on_fetch_reply(now, &reply, out);
                    }
                }
            },
            Request::AssignReplicasToDirs { .. } => self.on_assign_directories_reply(now, &reply, out),
            Request::OffsetForLeaderEpoch { .. } => self.on_fetch_reply(now, &reply, out),
            Request::AlterPartition { .. } => self.on_alter_partition_reply(now, &reply, out),
            Request::AllocateProducerIds { .. } => self.on_producer_ids_reply(now, &reply, out),
            Request::ListOffsets { .. } => self.on_leader_offsets(now, &reply, out),
            Request::Transaction(request) => self.on_transaction_reply(now, request, &reply, out),
            Request::Share(_) => self.on_share_reply(now, &reply, out),
            Request::Produce { .. } => self.on_dead_letter_reply(now, &reply, out),
            Request::Admin(_) | Request::Inquiry(_) => self.on_forward_reply(now, reply, out),
            Request::Zk(_) => self.on_zk_reply(now, &reply, out),
            Request::Control(_) => self.on_control_reply(now, &reply, out),
            Request::ControlledShutdown { .. } => self.on_controlled_shutdown(now, &reply, out),
            _ => {}
        }
    }

    pub(super) fn on_metadata(&mut self, now: Micros, ticket: Ticket, topics: &[Topic], auto_create: bool, out: &mut Effects) {
        let image = self.image.clone();
        let mut answer = Vec::with_capacity(topics.len());
        for topic in topics {
            let Some(t) = image.topics.get(topic) else {
                let mut error = ErrorCode::UnknownTopicOrPartition;
                if !is_valid_topic_name(topic) {
                    error = ErrorCode::InvalidTopicException;
                } else if auto_create && self.settings.auto_create_topics_enable {
                    self.auto_create_topic(now, topic, Vec::new(), out);
                }
                answer.push(TopicMetadata { error, topic: topic.clone(), topic_id: TopicId::default(), partitions: Vec::new() });
                continue;
            };
            // Omit partitions without replicas: the controller has not sent their state to this broker yet.
            let partitions = t.partitions.iter().enumerate().filter(|(_, r)| !r.replicas.is_empty()).map(|(i, r)| {
                let leader = if image.brokers.contains_key(&r.leader) { r.leader } else { NO_LEADER };
                PartitionMetadata {
                    error: if leader == NO_LEADER { ErrorCode::LeaderNotAvailable } else { ErrorCode::None },
                    partition: i as i32,
                    leader,
                    leader_epoch: r.leader_epoch,
                    replicas: r.replicas.clone(),
                    isr: r.isr.clone(),
                }
            });
            answer.push(TopicMetadata { error: ErrorCode::None, topic: topic.clone(), topic_id: t.id, partitions: partitions.collect() });
        }
        out.respond(ticket, self.metadata_response(answer));
    }

    /// Builds a Metadata response from the unfenced brokers and the given topics.
    pub(super) fn metadata_response(&self, topics: Vec<TopicMetadata>) -> Response {
        let live = self.image.brokers.iter().filter(|(_, broker)| !broker.fenced);
        let brokers = live.map(|(id, broker)| BrokerInfo { id: *id, rack: broker.rack.clone() }).collect();
        let known = self.zk.as_ref().map_or(NO_LEADER, |zk| zk.controller_id);
        let controller = if self.image.brokers.contains_key(&known) { known } else { NO_LEADER };
        Response::Metadata(Box::new(MetadataResponse { brokers, controller, topics }))
    }

    /// Asks the controller to create a missing topic, unless such a request is already pending. An internal topic gets the settings of its
    /// coordinator, even if a client asks for it (`DefaultAutoTopicCreationManager.creatableTopic`).
    pub(super) fn auto_create_topic(&mut self, now: Micros, topic: &Topic, mut configs: Vec<(Rc<str>, Rc<str>)>, out: &mut Effects) {
        if self.auto_creating.insert(topic.clone()) {
            let (settings, transactions, share) = (&self.settings, &self.settings.transactions, &self.settings.share);
            let mut set = |name: &str, value: &dyn ToString| configs.push((name.into(), value.to_string().into()));
            let (partitions, replication_factor) = match &**topic {
                OFFSETS_TOPIC => {
                    set("cleanup.policy", &"compact");
                    set("segment.bytes", &settings.offsets_topic_segment_bytes);
                    (settings.offsets_topic_num_partitions, settings.offsets_topic_replication_factor)
                }
                TRANSACTION_TOPIC => {
                    set("cleanup.policy", &"compact");
                    set("min.insync.replicas", &transactions.min_isr);
                    set("segment.bytes", &transactions.segment_bytes);
                    set("unclean.leader.election.enable", &false);
                    (transactions.num_partitions, transactions.replication_factor)
                }
                SHARE_STATE_TOPIC => {
                    set("cleanup.policy", &"delete");
                    set("retention.ms", &-1);
                    set("min.insync.replicas", &share.state_topic_min_isr);
                    (share.state_topic_num_partitions, share.state_topic_replication_factor)
                }
                _ => (settings.num_partitions, settings.default_replication_factor),
            };
            let placement = Placement::Automatic { partitions, replication_factor };
            let request = AdminRequest::CreateTopics(vec![CreatableTopic { topic: topic.clone(), placement, configs }]);
            let (request, deadline) = (Rc::new(Request::Admin(request)), now + FORWARD_TIMEOUT);
            if is_internal(topic) {
                self.forward(now, Ticket::default(), request, deadline, out);
            } else {
                // Kafka takes 50 ms or more, and some clients rely on not finding the topic with their very next request.
                self.forward_later(now, Forwarded { ticket: Ticket::default(), deadline }, request, out);
            }
        }
    }

    pub(super) fn on_list_offsets(
        &mut self,
        ticket: Ticket,
        isolation: Isolation,
        partitions: &[(TopicPartition, i32, OffsetQuery)],
        out: &mut Effects,
    ) {
        let answer = partitions.iter().map(|(partition, epoch, query)| match self.lookup_offset(partition, *epoch, *query, isolation) {
            Ok((offset, leader_epoch)) => ListedOffset { partition: partition.clone(), error: ErrorCode::None, offset, leader_epoch },
            Err(error) => ListedOffset::failed(partition.clone(), error),
        });
        out.respond(ticket, Response::ListOffsets(answer.collect()));
    }

    pub(super) fn lookup_offset(
        &self,
        partition: &TopicPartition,
        epoch: i32,
        query: OffsetQuery,
        isolation: Isolation,
    ) -> Result<(i64, i32), ErrorCode> {
        let r = self.leader_replica(partition, epoch)?;
        let leader = r.leader_state().ok_or(ErrorCode::NotLeaderOrFollower)?;
        let bound = match isolation {
            Isolation::LogEnd => r.log.end_offset(),
            Isolation::HighWatermark => r.high_watermark,
            Isolation::LastStable => r.last_stable_offset(),
        };
        if !matches!(query, OffsetQuery::Earliest) && isolation != Isolation::LogEnd && r.high_watermark < leader.epoch_start_offset {
            return Err(ErrorCode::OffsetNotAvailable);
        }
        Ok(match query {
            OffsetQuery::Earliest => (r.log.start_offset(), r.log.epochs.entries().first().map_or(-1, |e| e.epoch)),
            OffsetQuery::Latest => (bound, r.leader_epoch),
            OffsetQuery::At(time_ms) => {
                let found = r.log.batches(r.log.start_offset(), bound).find_map(|b| {
                    let (offset, _) = b.find_by_timestamp(r.log.start_offset(), time_ms, false).filter(|(offset, _)| *offset < bound)?;
                    Some((offset, b.leader_epoch))
                });
                found.unwrap_or((-1, -1))
            }
        })
    }

    pub(super) fn on_offset_for_leader_epoch(&mut self, ticket: Ticket, partitions: &[(TopicPartition, i32, i32)], out: &mut Effects) {
        let answer = partitions.iter().map(|(partition, current, asked)| {
            match self.leader_replica(partition, *current).map(|r| r.log.epochs.end_offset_for(*asked, r.log.end_offset())) {
                Ok((epoch, end)) => (partition.clone(), ErrorCode::None, epoch, end),
                Err(error) => (partition.clone(), error, -1, -1),
            }
        });
        out.respond(ticket, Response::OffsetForLeaderEpoch(answer.collect()));
    }

    pub(super) fn on_init_producer_id(&mut self, _now: Micros, ticket: Ticket, out: &mut Effects) {
        match self.producer_ids.next() {
            Some(producer_id) => out.respond(ticket, Response::InitProducerId { error: ErrorCode::None, producer_id, epoch: 0 }),
            None => {
                let first = self.pending_producer_id_requests.is_empty();
                self.pending_producer_id_requests.push(ticket);
                if first {
                    self.request_producer_ids(out);
                }
            }
        }
    }

    pub(super) fn request_producer_ids(&mut self, out: &mut Effects) {
        let Some(controller) = self.controller() else {
            self.fail_producer_id_requests(out);
            return;
        };
        let request = Request::AllocateProducerIds { broker: self.identity() };
        out.call(controller, Channel::Control, request, self.settings.controller_socket_timeout);
    }

    pub(super) fn on_producer_ids_reply(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        if let Ok(Response::AllocateProducerIds { first, count }) = &reply.result {
            self.producer_ids = *first..*first + i64::from(*count);
            for ticket in std::mem::take(&mut self.pending_producer_id_requests) {
                self.on_init_producer_id(now, ticket, out);
            }
        } else {
            self.fail_producer_id_requests(out);
        }
    }

    fn fail_producer_id_requests(&mut self, out: &mut Effects) {
        for ticket in std::mem::take(&mut self.pending_producer_id_requests) {
            out.respond(ticket, Response::InitProducerId { error: ErrorCode::CoordinatorLoadInProgress, producer_id: -1, epoch: -1 });
        }
    }

    /// Forwards a request to the controller and relays the response to `ticket`. If no controller is known, the request is retried later.
    pub(super) fn forward(&mut self, now: Micros, ticket: Ticket, request: Rc<Request>, deadline: Micros, out: &mut Effects) {
        match self.controller() {
            Some(controller) => {
                let timeout = self.settings.request_timeout.min(deadline - now).max(0);
                let call = out.call(controller, Channel::Control, (*request).clone(), timeout);
                self.forwarded.insert(call, Forwarded { ticket, deadline });
            }
            None => self.forward_later(now, Forwarded { ticket, deadline }, request, out),
        }
    }

    fn forward_later(&mut self, now: Micros, forwarded: Forwarded, request: Rc<Request>, out: &mut Effects) {
        self.waiting_forwards.push((forwarded, request));
        if !self.forward_timer_set {
            self.forward_timer_set = true;
            self.set_timer(now + FORWARD_BACKOFF, BrokerTimer::Forward, out);
        }
    }

    pub(super) fn on_forward_reply(&mut self, now: Micros, reply: Reply, out: &mut Effects) {
        let Some(forwarded) = self.forwarded.remove(&reply.call) else { return };
        match reply.result {
            Ok(Response::Error(ErrorCode::NotController)) | Err(_) => self.forward_later(now, forwarded, reply.request, out),
            Ok(response) => self.end_forward(forwarded, &reply.request, response, out),
        }
    }

    fn end_forward(&mut self, forwarded: Forwarded, request: &Request, response: Response, out: &mut Effects) {
        if let Request::Admin(AdminRequest::CreateTopics(topics)) = request {
            for t in topics {
                self.auto_creating.remove(&t.topic);
            }
        }
        out.respond(forwarded.ticket, response);
    }

    pub(super) fn retry_forwards(&mut self, now: Micros, out: &mut Effects) {
        for (forwarded, request) in std::mem::take(&mut self.waiting_forwards) {
            if now < forwarded.deadline {
                self.forward(now, forwarded.ticket, request, forwarded.deadline, out);
            } else {
                self.end_forward(forwarded, &request, Response::Error(ErrorCode::RequestTimedOut), out);
            }
        }
    }
}

/// Whether a fetch response contains records to be written.
fn has_fetched_records(reply: &Reply) -> bool {
    matches!(&reply.result, Ok(Response::Fetch(answer)) if answer.iter().any(|p| !p.batches.is_empty()))
}
