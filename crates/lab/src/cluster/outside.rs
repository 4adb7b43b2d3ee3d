//! External clients, such as stock Kafka clients: their connections, their requests and the replies to them.

mod node;
mod setup;

use super::{ClientNode, Cluster, DeferredInput};
use crate::kafka::errors::ErrorCode;
use crate::kafka::fact::{AckSource, Fact};
use crate::kafka::protocol::group::{GroupRequest, GroupResponse};
use crate::kafka::protocol::share::ShareResponse;
use crate::kafka::protocol::transaction::{TransactionRequest, TransactionResponse};
use crate::kafka::protocol::{FetchedPartition, ProducedPartition, Request, Response};
use crate::kafka::record::{RecordBatch, TopicPartition};
use crate::language::command::{Command, Library, Outside};
use crate::language::grammar::client_name;
use crate::sim::network::NO_TIMEOUT;
use crate::sim::{EPOCH, MILLISECOND, NodeId};
pub use node::{OutsideFailure, OutsideNode, OutsideWrite, OutsideWriteResult};
pub(crate) use setup::Prerequisite;
use std::rc::Rc;

/// The shortest `delivery.timeout.ms` that a client is assumed to have. It may have reported an older record as failed.
const MIN_DELIVERY_TIMEOUT_MS: i64 = 1_000;
/// How many disconnected external clients are kept. Some clients use a new name each time they start.
const MAX_DISCONNECTED_CLIENTS: usize = 1_000;

/// A response or notification for an external client.
#[derive(Clone, Debug)]
pub enum OutsideReply {
    /// The broker's response to a request.
    Response { connection: u64, call: i32, response: Response },
    /// The connection was closed or could not be established.
    Closed { connection: u64 },
}

impl Outside {
    /// A copy of a produce request with `change` applied to each batch. `None` for any other input.
    fn with_batches(&self, change: impl Fn(&TopicPartition, &RecordBatch) -> RecordBatch) -> Option<Outside> {
        let Outside::Request { connection, call, request } = self else { return None };
        let Request::Produce { transactional_id, adds_partitions, acks, timeout, topic_ids, batches } = &**request else { return None };
        let request = Request::Produce {
            transactional_id: transactional_id.clone(),
            adds_partitions: *adds_partitions,
            acks: *acks,
            timeout: *timeout,
            topic_ids: topic_ids.clone(),
            batches: batches.iter().map(|(partition, batch)| (partition.clone(), change(partition, batch))).collect(),
        };
        Some(Outside::Request { connection: *connection, call: *call, request: Rc::new(request) })
    }
}

impl Command {
    fn map_batches(&self, change: impl Fn(&TopicPartition, &RecordBatch) -> RecordBatch) -> Command {
        let changed = if let Command::Outside(input) = self { input.with_batches(change) } else { None };
        changed.map_or_else(|| self.clone(), Command::Outside)
    }

    /// A copy of a recorded command that has digests and sizes in place of a stock client's keys, values and headers.
    pub fn without_contents(&self) -> Command {
        self.map_batches(|_, batch| batch.without_contents())
    }

    /// A copy for a recording that has all records of a stock client.
    pub fn with_all_contents(&self) -> Command {
        self.map_batches(|_, batch| batch.for_recording(true))
    }
}

impl Cluster {
    /// Handles an input from an external client. It is never rejected: a stale input has no effect.
    pub(super) fn on_outside(&mut self, input: &Outside) {
        let connection = match input {
            Outside::Connect { connection, .. } | Outside::Request { connection, .. } | Outside::Close { connection } => *connection,
            Outside::Killed { client } => return self.client(client).into_iter().for_each(|node| self.add_fact(node, Fact::ProcessKilled)),
        };
        let known = self.connections.get(&connection).copied();
        let now = self.now;
        match (input, known) {
            (Outside::Connect { client, broker, library, .. }, None) => self.accept(connection, client, NodeId(*broker), library.as_ref()),
            (Outside::Connect { .. } | Outside::Killed { .. }, Some(_)) | (_, None) => {}
            // Input from a paused client is deferred until the client resumes.
            (_, Some((client, _))) if self.paused.contains(&client) => {
                self.defer(client, DeferredInput::Outside(self.origin, input.clone()))
            }
            (Outside::Request { call, request, .. }, Some((client, broker))) => {
                self.outside_mut(client).into_iter().for_each(|node| node.setup.forget_contact_before(request, broker));
                self.attempt_contact(client, broker);
                let told = self.outside_mut(client).map(|node| node.on_request(now, connection, request)).unwrap_or_default();
                told.into_iter().for_each(|fact| self.add_fact(client, fact));
                self.note_requested_removals(request);
                // Real clients enforce their own timeouts, and close the connection when one expires.
                let timeout = Some(NO_TIMEOUT).filter(|_| !matches!(**request, Request::Produce { acks: 0, .. }));
                self.network.call(now, &mut self.network_rng, client, broker, connection, *call as u64, request.clone(), timeout);
            }
            (Outside::Close { .. }, Some((client, broker))) => {
                let unanswered: Vec<Rc<Request>> = self.network.pending_requests(client, broker, connection).cloned().collect();
                self.outside_mut(client).into_iter().for_each(|node| node.setup.on_contact_result(now, broker, false));
                for request in unanswered {
                    let told = self
                        .outside_mut(client)
                        .map(|node| node.on_request_failed(now, &request, OutsideFailure::GivenUp))
                        .unwrap_or_default();
                    told.into_iter().for_each(|fact| self.add_fact(client, fact));
                }
                let told = self.outside_mut(client).map(|node| node.on_closed(connection)).unwrap_or_default();
                told.into_iter().for_each(|fact| self.add_fact(client, fact));
                self.network.disconnect(now, &mut self.network_rng, client, broker, connection);
                self.connections.remove(&connection);
                if self.connections.values().all(|(other, _)| *other != client) {
                    self.add_fact(client, Fact::Disconnected);
                    self.take_down(client);
                }
            }
        }
    }

    /// The client of each open external connection. A client with several connections appears several times.
    pub fn connected_clients(&self) -> impl Iterator<Item = NodeId> {
        self.connections.values().map(|(client, _)| *client)
    }

    /// The client that has an open external connection.
    pub fn client_of_connection(&self, connection: u64) -> Option<NodeId> {
        self.connections.get(&connection).map(|(client, _)| *client)
    }

    /// Whether any external client is or has been connected.
    pub fn has_outside_clients(&self) -> bool {
        self.clients.values().any(|client| matches!(client, ClientNode::Outside(_)))
    }

    /// The ids of the open external connections.
    pub fn connections(&self) -> Vec<u64> {
        self.connections.keys().copied().collect()
    }

    /// How many milliseconds the clocks of external clients are ahead of the cluster's clock.
    pub fn outside_clock_offset_ms(&self) -> i64 {
        self.created.as_ref().and_then(|cluster| cluster.start_ms).map_or(0, |start_ms| start_ms - EPOCH / MILLISECOND)
    }

    /// Returns a copy of the command for a recording in memory. It keeps a stock client's records only if their batch is small or
    /// their topic is compacted.
    pub fn for_recording(&self, command: &Command) -> Command {
        command.map_batches(|partition, batch| batch.for_recording(self.is_compacted(&partition.topic)))
    }

    /// Marks the input's batches for compacted topics, so that a recording keeps their outlines. Returns the marked copy, or `None` if the
    /// input has no such batches.
    pub(super) fn with_kept_records(&self, input: &Outside) -> Option<Outside> {
        let Outside::Request { request, .. } = input else { return None };
        let Request::Produce { batches, .. } = &**request else { return None };
        let is_kept = |partition: &TopicPartition| self.is_compacted(&partition.topic);
        let any = batches.iter().any(|(partition, _)| is_kept(partition));
        any.then(|| input.with_batches(|partition, batch| if is_kept(partition) { batch.marked_as_kept() } else { batch.clone() }))?
    }

    fn accept(&mut self, connection: u64, client: &str, broker: NodeId, library: Option<&Library>) {
        let name = self.name_for(client);
        if self.client(&name).is_none() {
            self.evict_disconnected_client();
        }
        let node = self.client_node(&name);
        if !self.is_up(node) {
            self.network.set_outside(node, true);
            let outside = OutsideNode::new(name, client.into(), self.now, self.outside_client(node));
            self.clients.insert(node, ClientNode::Outside(outside));
            self.start(node);
        }
        if let Some((outside, library)) = self.outside_mut(node).zip(library) {
            outside.library = Some(library.clone());
        }
        if self.brokers.contains_key(&broker.0) && self.network.accept(node, broker, connection) {
            if self.connections.values().all(|(other, _)| *other != node) {
                self.add_fact(node, Fact::Connected);
            }
            self.connections.insert(connection, (node, broker));
        } else {
            let now = self.now;
            self.attempt_contact(node, broker);
            self.outside_mut(node).into_iter().for_each(|outside| outside.setup.on_contact_result(now, broker, false));
            self.replies.push(OutsideReply::Closed { connection });
        }
    }

    fn attempt_contact(&mut self, client: NodeId, broker: NodeId) {
        if self.outside_client(client).is_some_and(|node| !node.setup.has_contact(broker)) {
            let (now, is_leader) = (self.now, self.leads_user_partition(broker));
            self.outside_mut(client).into_iter().for_each(|node| node.setup.on_contact_attempt(now, broker, is_leader));
        }
    }

    /// Removes the oldest disconnected external client if there are too many.
    fn evict_disconnected_client(&mut self) {
        let outside = self.clients.iter().filter(|(_, client)| matches!(client, ClientNode::Outside(_)));
        let ended: Vec<NodeId> = outside.map(|(node, _)| *node).filter(|node| !self.is_up(*node)).collect();
        if let [oldest, rest @ ..] = &ended[..]
            && rest.len() >= MAX_DISCONNECTED_CLIENTS
        {
            self.clients.remove(oldest);
            self.processes.remove(oldest);
            self.names.retain(|_, node| node != oldest);
            self.network.set_outside(*oldest, false);
        }
    }

    /// Chooses the node name for an external client. The name is normally the client id. It is adjusted if the id is not valid in commands,
    /// or if the name belongs to a running simulated client or to another client id.
    fn name_for(&self, client: &str) -> Rc<str> {
        let is_free = |name: &String| match self.client(name) {
            Some(node) => self.outside_client(node).map_or(!self.is_up(node), |other| *other.client_id == *client),
            None => true,
        };
        let name = client_name(client);
        let others = (2..).map(|number| format!("{name}-{number}"));
        std::iter::once(name.clone()).chain(others).find(is_free).unwrap_or(name).into()
    }

    /// Forwards a broker's response to the external client that sent the request.
    pub(super) fn answer_outside(&mut self, ends: (NodeId, NodeId), connection: u64, call: u64, request: &Request, response: Response) {
        let (client, now) = (ends.0, self.now);
        let errors = errors(request, &response);
        let has_succeeded = errors.is_empty() && self.completes_setup(client, &response);
        if let Some(node) = self.outside_mut(client) {
            node.setup.on_contact_result(now, ends.1, true);
            node.setup.on_response(now, request, &response, has_succeeded);
        }
        if let Some(fact) = self.outside_mut(client).and_then(|node| node.on_response(now, request, &response)) {
            self.add_fact(client, fact);
        }
        match &response {
            Response::Produce(produced) => self.emit_acks(ends, request, produced),
            Response::Fetch(fetched) => self.emit_reads(client, connection, request, fetched),
            Response::Share(response) => self.emit_share_reads(client, response),
            _ => {}
        }
        for (partition, error) in errors {
            self.add_fact(client, Fact::RequestFailed { request: request.api(), partition, error: Some(error) });
        }
        self.replies.push(OutsideReply::Response { connection, call: call as i32, response });
    }

    /// Emits a fact for each batch that the client takes for acknowledged after this response.
    fn emit_acks(&mut self, (client, broker): (NodeId, NodeId), request: &Request, produced: &[ProducedPartition]) {
        let Request::Produce { transactional_id: transaction, acks, batches, .. } = request else { return };
        let is_known_library = self.outside_client(client).and_then(|node| node.library.as_ref()?.has_implicit_acks()).is_some();
        for ProducedPartition { partition, error, base_offset, leader_epoch, .. } in produced {
            let Some((_, batch)) = batches.iter().find(|(of, _)| of == partition).filter(|_| error.is_none()) else { continue };
            let ack = |batch: &RecordBatch, base_offset, leader_epoch, source| Fact::BatchAcknowledged {
                partition: partition.clone(),
                base_offset,
                last_offset: base_offset + batch.last_offset - batch.base_offset,
                leader_epoch,
                acks: *acks,
                transaction: transaction.clone(),
                digests: batch.digests(),
                source,
            };
            let earlier = self.outside_mut(client).map(|node| node.take_implicitly_acknowledged(partition, batch));
            for (failed, has_retry_left) in earlier.unwrap_or_default() {
                let is_recent = failed.min_timestamp_ms() > Some(self.now / MILLISECOND - MIN_DELIVERY_TIMEOUT_MS);
                let log = self.brokers.get(&broker.0).and_then(|broker| broker.log(partition));
                let is_copy = |stored: &&Rc<RecordBatch>| stored.has_same_producer(&failed) && stored.base_sequence == failed.base_sequence;
                let fact = match log.and_then(|log| log.batches(0, *base_offset).find(is_copy)) {
                    Some(stored) => {
                        ack(&failed, stored.base_offset, stored.leader_epoch, AckSource::LaterBatch { may_be_given_up: !has_retry_left })
                    }
                    // A leader can accept any sequence number from a producer that it does not know (KAFKA-15591).
                    None => Fact::BatchAssumedStored {
                        partition: partition.clone(),
                        records: failed.records.len() as i32,
                        next_offset: *base_offset,
                        is_transactional: transaction.is_some(),
                        is_certain: is_known_library && has_retry_left && is_recent,
                        digests: failed.digests(),
                    },
                };
                self.add_fact(client, fact);
            }
            self.add_fact(client, ack(batch, *base_offset, *leader_epoch, AckSource::OwnResponse));
        }
    }

    /// Emits the facts about the records that a consumer takes from a fetch response.
    fn emit_reads(&mut self, client: NodeId, connection: u64, request: &Request, fetched: &[FetchedPartition]) {
        let Request::Fetch(fetch) = request else { return };
        for got in fetched.iter().filter(|got| !got.batches.is_empty()) {
            let Some(asked) = fetch.partitions.iter().find(|asked| asked.partition == got.partition) else { continue };
            if self.outside_client(client).is_some_and(|node| node.is_reading(&got.partition)) {
                let delivery = got.deliver(asked.fetch_offset, usize::MAX, |_, _| {});
                delivery.facts(&got.partition, fetch.isolation, Some(connection)).for_each(|fact| self.add_fact(client, fact));
            }
        }
    }

    fn emit_share_reads(&mut self, client: NodeId, response: &ShareResponse) {
        let ShareResponse::Fetch { records, .. } = response else { return };
        for got in records {
            got.acquired_ranges()
                .into_iter()
                .for_each(|range| self.add_fact(client, Fact::shared_records_read(got.partition.clone(), range)));
        }
    }

    /// Reports a closed connection to the external client that owned it.
    pub(super) fn connection_lost(&mut self, to: NodeId, connection: u64) {
        if self.connections.get(&connection).is_some_and(|(client, _)| *client == to) {
            self.connections.remove(&connection);
            self.replies.push(OutsideReply::Closed { connection });
        }
    }

    /// Closes the connections of an external client whose node went down. The real program may still be running, so it is notified.
    pub(super) fn close_outside(&mut self, node: NodeId) {
        let Cluster { connections, replies, .. } = self;
        connections.retain(|connection, (client, _)| {
            if *client == node {
                replies.push(OutsideReply::Closed { connection: *connection });
            }
            *client != node
        });
    }
}

/// The errors in a response. Errors of `Metadata` and `FindCoordinator` requests are ignored, because clients retry those until they
/// succeed.
fn errors(request: &Request, response: &Response) -> Vec<(Option<TopicPartition>, ErrorCode)> {
    let is_search = matches!(
        request,
        Request::Metadata { .. }
            | Request::Group(GroupRequest::FindCoordinator { .. })
            | Request::Transaction(TransactionRequest::FindCoordinator { .. })
    );
    let of = |partition: &TopicPartition, error: &ErrorCode| (!error.is_none()).then(|| (Some(partition.clone()), *error));
    let error = match response {
        _ if is_search => return Vec::new(),
        Response::Produce(all) => return all.iter().filter_map(|got| of(&got.partition, &got.error)).collect(),
        Response::Fetch(all) => return all.iter().filter_map(|got| of(&got.partition, &got.error)).collect(),
        Response::ListOffsets(all) => return all.iter().filter_map(|got| of(&got.partition, &got.error)).collect(),
        Response::Error(error) | Response::InitProducerId { error, .. } => *error,
        Response::Refused(refused) => refused.error,
        Response::Transaction(TransactionResponse::Producer { error, .. } | TransactionResponse::AddPartitions { error, .. }) => *error,
        Response::Group(answer) => match &**answer {
            // This error only gives a new member its id (KIP-394).
            GroupResponse::JoinGroup { error: ErrorCode::MemberIdRequired, .. } => ErrorCode::None,
            GroupResponse::JoinGroup { error, .. }
            | GroupResponse::SyncGroup { error, .. }
            | GroupResponse::Heartbeat { error }
            | GroupResponse::ConsumerGroupHeartbeat { error, .. }
            | GroupResponse::LeaveGroup { error, .. }
            | GroupResponse::OffsetFetch { error, .. } => *error,
            GroupResponse::OffsetCommit(all) => {
                all.iter().map(|(_, error)| *error).find(|error| !error.is_none()).unwrap_or(ErrorCode::None)
            }
            _ => ErrorCode::None,
        },
        _ => ErrorCode::None,
    };
    if error.is_none() { Vec::new() } else { vec![(None, error)] }
}
