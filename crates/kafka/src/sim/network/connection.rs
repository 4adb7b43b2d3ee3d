//! A connection: the client's socket with its in-flight requests, and the server's socket with the requests it has received.

use super::wire::NetworkLink;
use super::{NetworkDelivery, Ticket};
use crate::sim::{Micros, NodeId, Origin};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::rc::Rc;

/// Identifies a connection by client, server and the client's connection number.
pub(super) type ConnectionKey = (NodeId, NodeId, u64);

/// A client's request that is queued or in flight.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct OutboundCall<Q> {
    pub(super) call: u64,
    pub(super) request: Rc<Q>,
    pub(super) timeout: Micros,
    pub(super) expects_response: bool,
    pub(super) deadline: Micros,
    pub(super) origin: Origin,
}

/// A request that has reached its server.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct ReceivedRequest<Q> {
    pub(super) flight: u64,
    pub(super) origin: Origin,
    pub(super) call: u64,
    pub(super) request: Rc<Q>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum ConnectionPhase {
    /// Waiting for the reconnect back-off to pass.
    Waiting,
    Opening,
    Open,
}

/// A client's connection to a server.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct Connection<Q> {
    pub(super) id: u64,
    pub(super) client: NodeId,
    pub(super) server: NodeId,
    /// The client's number for this connection, which distinguishes it from the client's other connections to the same server.
    pub(super) number: u64,
    pub(super) state: ConnectionPhase,
    /// Whether the client has its end open.
    pub(super) client_open: bool,
    /// Whether the server has its end open.
    pub(super) server_open: bool,
    /// Whether the machine at one end has lost power and the other end has not noticed yet.
    pub(super) stale: bool,
    /// Whether the server's process has responded to `ApiVersions`. The client sends no other request until then.
    pub(super) handshake_done: bool,
    pub(super) queued: VecDeque<OutboundCall<Q>>,
    pub(super) in_flight: VecDeque<OutboundCall<Q>>,
    /// When the next `NetworkEvent::Deadline` for this connection is due. Events for other times have been superseded.
    pub(super) deadline_check_at: Option<Micros>,
    /// When the attempt to connect began, and after how long the client gives it up.
    pub(super) setup: (Micros, Micros),
    pub(super) inbox: VecDeque<ReceivedRequest<Q>>,
    pub(super) serving: Option<ReceivedRequest<Q>>,
    /// Faults to apply to future responses, as (call id, delay). A delay of `None` breaks the connection instead.
    pub(super) response_faults: Vec<(u64, Option<Micros>)>,
    /// The link's default properties, which apply unless a command overrides them.
    pub(super) default_link: NetworkLink,
    /// The earliest time at which the next message may arrive, as (to the server, to the client). This keeps messages in order, as TCP
    /// does.
    pub(super) earliest_arrival: (Micros, Micros),
}

impl<Q> Connection<Q> {
    /// A connection that is not open yet.
    pub(super) fn new(id: u64, (client, server, number): ConnectionKey, usual: NetworkLink) -> Connection<Q> {
        Connection {
            id,
            client,
            server,
            number,
            state: ConnectionPhase::Waiting,
            client_open: true,
            server_open: false,
            stale: false,
            handshake_done: false,
            queued: VecDeque::new(),
            in_flight: VecDeque::new(),
            deadline_check_at: None,
            setup: (0, 0),
            inbox: VecDeque::new(),
            serving: None,
            response_faults: Vec::new(),
            default_link: usual,
            earliest_arrival: (0, 0),
        }
    }

    pub(super) fn key(&self) -> ConnectionKey {
        (self.client, self.server, self.number)
    }

    pub(super) fn is_setup_overdue(&self, now: Micros) -> bool {
        let (began_at, timeout) = self.setup;
        self.state == ConnectionPhase::Opening && self.client_open && began_at + timeout <= now
    }

    pub(super) fn has_overdue_call(&self, now: Micros) -> bool {
        self.in_flight.iter().any(|call| call.deadline <= now)
    }

    /// The earliest arrival time of the next message that `from` sends.
    pub(super) fn earliest_arrival_mut(&mut self, from: NodeId) -> &mut Micros {
        if from == self.client { &mut self.earliest_arrival.0 } else { &mut self.earliest_arrival.1 }
    }

    /// Delivers the next request to the server, unless the server is still processing one.
    pub(super) fn serve<A>(&mut self, deliveries: &mut VecDeque<(Origin, NetworkDelivery<Q, A>)>) {
        if self.serving.is_none()
            && let Some(next) = self.inbox.pop_front()
        {
            self.serving = Some(next);
            deliveries.extend(self.request());
        }
    }

    /// Builds the [`NetworkDelivery`] for the request that the server is processing.
    pub(super) fn request<A>(&self) -> Option<(Origin, NetworkDelivery<Q, A>)> {
        let ReceivedRequest { flight, origin, request, .. } = self.serving.as_ref()?;
        let ticket = Ticket { flight: *flight, connection: self.id };
        Some((*origin, NetworkDelivery::Request { to: self.server, from: self.client, ticket, request: request.clone() }))
    }

    /// Whether the server is processing the request identified by `ticket`.
    pub(super) fn is_serving(&self, ticket: Ticket) -> bool {
        self.serving.as_ref().is_some_and(|arrived| arrived.flight == ticket.flight)
    }
}
