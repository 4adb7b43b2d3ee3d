//! Reads the messages in flight from the network, with only the details needed to draw them.

use crate::kafka::errors::ErrorCode;
use crate::kafka::protocol::FetchedPartition;
use crate::kafka::protocol::group::{GroupRequest, GroupResponse};
use crate::kafka::protocol::zk::{ControlRequest, ControlRequestBody, ZkRequest};
use crate::kafka::protocol::{Request, Response};
use crate::kafka::record::{RecordBatch, TopicPartition, is_internal};
use crate::sim::network::Payload as _;
use crate::sim::network::{Flight, FlightBody};
use crate::sim::{Micros, NodeId};
use crate::world::World;
use std::rc::Rc;

const MIN_BULK_BYTES: i64 = 256 << 10;

/// The records of one partition in a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordSpan {
    pub partition: TopicPartition,
    /// The offset of the first record; `None` in a produce request, since only the leader assigns offsets.
    pub offset: Option<i64>,
    pub records: i64,
    /// Whether the sender knows that the records are committed.
    pub committed: bool,
    /// Whether the user sent any of the records manually.
    pub has_manual_record: bool,
    /// Whether this is one of the many responses in which a long log is read.
    pub is_bulk: bool,
}

/// The content of a message. Each variant is drawn with its own shape on the canvas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Payload {
    /// Records from a producer.
    Produce(Vec<RecordSpan>),
    /// A produce response. `error` is true if the broker rejected the write for at least one partition.
    ProduceResponse { error: bool },
    /// A Fetch, ListOffsets or OffsetForLeaderEpoch message. `advances` is true if a follower's fetch offset is above the leader's high
    /// watermark.
    Fetch { advances: bool },
    /// A fetch response with the records of each partition. The list is empty if no partition has records.
    FetchResponse(Vec<RecordSpan>),
    /// A Metadata, AlterPartition, registration or admin message. `decides` is true if the message carries a change.
    Control { decides: bool },
    /// A broker's heartbeat, or a ping to ZooKeeper.
    Heartbeat,
    /// A message to or from the group coordinator. `rebalances` is true for JoinGroup, SyncGroup and LeaveGroup.
    Group { rebalances: bool },
}

/// A message in flight.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FlightView {
    pub id: u64,
    pub from: NodeId,
    pub to: NodeId,
    pub sent_at: Micros,
    /// The time at which the message will arrive, unless it is held back.
    pub arrives_at: Micros,
    /// Whether the message is held back because the network link is cut or the receiver's machine has no power.
    pub held: bool,
    /// Whether the message will be discarded because the receiver has closed the connection.
    pub will_be_discarded: bool,
    /// Whether the message is delayed beyond the network link's latency, by packet loss or by queueing behind earlier messages.
    pub late: bool,
    pub payload: Payload,
}

impl FlightView {
    /// The fraction of its route that the message has covered at `at`, in millionths.
    pub fn progress(&self, at: Micros) -> i64 {
        let span = (self.arrives_at - self.sent_at).max(1);
        ((at - self.sent_at).clamp(0, span)) * 1_000_000 / span
    }

    /// Whether playback slows down for this message. True for records, acknowledgements, metadata changes and rebalances.
    pub fn is_notable(&self) -> bool {
        match &self.payload {
            Payload::Produce(loads) => loads.iter().any(|l| !is_internal(&l.partition.topic)),
            Payload::ProduceResponse { .. } => true,
            Payload::FetchResponse(loads) => loads.iter().any(|l| !is_internal(&l.partition.topic) && !l.is_bulk),
            Payload::Fetch { advances } => *advances,
            Payload::Control { decides } => *decides,
            Payload::Heartbeat => false,
            Payload::Group { rebalances } => *rebalances,
        }
    }
}

/// The messages in flight, by id. Packets that only open or close a connection are left out.
pub fn messages_in_flight(world: &World) -> Vec<FlightView> {
    let flying = world.network.flights();
    // Most flights are messages, so reserving for all of them avoids growing the vector.
    let mut found = Vec::with_capacity(flying.size_hint().0);
    found.extend(flying.filter_map(|flight| read(world, flight)));
    found
}

/// Builds the view of one packet in flight. Returns `None` if the packet is not a message to draw.
pub(super) fn read(world: &World, flight: &Flight<Request, Response>) -> Option<FlightView> {
    // In ZooKeeper mode the controller also sends requests to its own broker. Skip them, because the scene has no route to draw them on.
    if flight.from == flight.to {
        return None;
    }
    let payload = match &flight.body {
        FlightBody::Open | FlightBody::Accept | FlightBody::Refuse | FlightBody::Close => return None,
        FlightBody::Request { request, .. } => request_payload(world, flight.to, request),
        FlightBody::Response { request, response, .. } => response_payload(world, request, response),
    };
    let link = world.network.link(flight.from, flight.to);
    // The producer of a service has no card of its own.
    let card = |node: NodeId| if world.producer(node).is_some() { world.process_of(node) } else { node };
    Some(FlightView {
        id: flight.id,
        from: card(flight.from),
        to: card(flight.to),
        sent_at: flight.sent_at,
        arrives_at: flight.arrives_at,
        held: flight.held,
        will_be_discarded: !world.network.is_receiver_open(flight),
        late: flight.arrives_at - flight.sent_at > link.latency + link.jitter,
        payload,
    })
}

fn request_payload(world: &World, to: NodeId, request: &Request) -> Payload {
    match request {
        Request::Produce { batches, .. } => Payload::Produce(
            batches
                .iter()
                .map(|(partition, batch)| RecordSpan {
                    partition: partition.clone(),
                    offset: None,
                    records: batch.records.len() as i64,
                    committed: false,
                    has_manual_record: contains_manual_record(world, batch, 0),
                    is_bulk: false,
                })
                .collect(),
        ),
        Request::Fetch(fetch) => {
            let leader = world.brokers.get(&to.0);
            let advances = fetch.replica.is_some()
                && fetch.partitions.iter().any(|p| {
                    !is_internal(&p.partition.topic)
                        && leader.and_then(|b| b.replicas.get(&p.partition)).is_some_and(|r| p.fetch_offset > r.high_watermark)
                });
            Payload::Fetch { advances }
        }
        Request::ListOffsets { .. } | Request::OffsetForLeaderEpoch { .. } => Payload::Fetch { advances: false },
        Request::BrokerHeartbeat { .. } | Request::Zk(ZkRequest::Ping { .. } | ZkRequest::Connect { .. }) => Payload::Heartbeat,
        Request::Control(request) => Payload::Control { decides: changes_replicas(request) },
        Request::Group(request) => Payload::Group { rebalances: is_rebalance_request(request) },
        Request::AlterPartition { changes, .. } => Payload::Control { decides: changes.iter().any(|c| !is_internal(&c.partition.topic)) },
        Request::Admin(_) | Request::BrokerRegistration { .. } | Request::Zk(_) | Request::ControlledShutdown { .. } => {
            Payload::Control { decides: true }
        }
        Request::Vote { .. } | Request::EndQuorumEpoch { .. } => Payload::Control { decides: true },
        _ => Payload::Control { decides: false },
    }
}

/// Whether a response has history, or stops short of the high watermark although it is large.
pub(super) fn is_bulk(fetched: &FetchedPartition) -> bool {
    let is_partial = |last: &Rc<RecordBatch>| last.next_offset() < fetched.high_watermark && fetched.record_bytes() >= MIN_BULK_BYTES;
    fetched.batches.last().is_some_and(|last| last.is_history() || is_partial(last))
}

/// Whether a batch has a manually sent record at or after offset `from`.
fn contains_manual_record(world: &World, batch: &RecordBatch, from: i64) -> bool {
    !batch.is_history() && batch.iter_from(from).any(|(_, record)| record.id.is_some_and(|id| world.is_sent_manually(id)))
}

fn response_payload(world: &World, request: &Request, response: &Response) -> Payload {
    match (request, response) {
        (Request::Produce { .. }, Response::Produce(partitions)) => {
            Payload::ProduceResponse { error: partitions.iter().any(|produced| produced.error != ErrorCode::None) }
        }
        (Request::Produce { .. }, _) => Payload::ProduceResponse { error: true },
        (Request::Fetch(fetch), Response::Fetch(partitions)) => Payload::FetchResponse(
            partitions
                .iter()
                .filter_map(|p| {
                    let (first, last) = (p.batches.first()?, p.batches.last()?);
                    // A batch may begin before the fetch offset; the fetcher already has those records.
                    let asked = fetch.partitions.iter().find(|f| f.partition == p.partition).map_or(0, |f| f.fetch_offset);
                    let offset = first.base_offset.max(asked);
                    Some(RecordSpan {
                        partition: p.partition.clone(),
                        offset: Some(offset),
                        records: last.last_offset - offset + 1,
                        committed: fetch.replica.is_none() || last.last_offset < p.high_watermark,
                        has_manual_record: p.batches.iter().any(|batch| contains_manual_record(world, batch, offset)),
                        is_bulk: is_bulk(p),
                    })
                })
                .collect(),
        ),
        (Request::Fetch(_) | Request::ListOffsets { .. } | Request::OffsetForLeaderEpoch { .. }, _) => Payload::FetchResponse(Vec::new()),
        (Request::BrokerHeartbeat { .. } | Request::Zk(ZkRequest::Connect { .. }), _) => Payload::Heartbeat,
        (Request::Zk(ZkRequest::Ping { seen, .. }), Response::Zk(answer)) if answer.is_unchanged_since(seen) => Payload::Heartbeat,
        (Request::Zk(_), _) => Payload::Control { decides: true },
        (Request::Group(request), Response::Group(response)) => {
            Payload::Group { rebalances: is_rebalance_request(request) || signals_rebalance(response) }
        }
        (Request::Group(request), _) => Payload::Group { rebalances: is_rebalance_request(request) },
        (Request::FetchMetadata(_), Response::FetchMetadata(fetched)) => Payload::Control { decides: !fetched.batches.is_empty() },
        (Request::Vote { .. }, _) => Payload::Control { decides: true },
        (Request::AlterPartition { .. } | Request::Admin(_) | Request::BrokerRegistration { .. }, _) => Payload::Control { decides: true },
        _ => Payload::Control { decides: false },
    }
}

/// Whether a controller request changes replicas. UpdateMetadata does not count, because every broker receives it after any change.
fn changes_replicas(request: &ControlRequest) -> bool {
    match &request.control {
        ControlRequestBody::LeaderAndIsr(states) => states.iter().any(|s| !is_internal(&s.partition.topic)),
        ControlRequestBody::StopReplica(_) => true,
        ControlRequestBody::UpdateMetadata { .. } => false,
    }
}

fn is_rebalance_request(request: &GroupRequest) -> bool {
    match request {
        GroupRequest::JoinGroup(_) | GroupRequest::SyncGroup { .. } | GroupRequest::LeaveGroup { .. } => true,
        // The member joins, leaves, changes its subscription, or reports the partitions it owns.
        GroupRequest::ConsumerGroupHeartbeat(heartbeat) => heartbeat.epoch <= 0 || heartbeat.topics.is_some() || heartbeat.owned.is_some(),
        _ => false,
    }
}

fn signals_rebalance(response: &GroupResponse) -> bool {
    match response {
        GroupResponse::Heartbeat { error } => *error != ErrorCode::None,
        GroupResponse::ConsumerGroupHeartbeat { error, assignment, .. } => *error != ErrorCode::None || assignment.is_some(),
        _ => false,
    }
}
