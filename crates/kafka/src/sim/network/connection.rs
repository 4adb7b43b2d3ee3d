//! A connection: the client's socket with its in-flight requests, and the server's socket with the requests it has received.

use super::wire::Link;
use super::{Delivery, Ticket};
use crate::sim::{Micros, NodeId, Origin};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::rc::Rc;

/// Identifies a connection by client, server and the client's connection number.
pub(super) type Peer = (NodeId, NodeId, u64);

/// A client's request that is queued or in flight.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct Call<Q> {
    pub(super) call: u64,
    pub(super) request: Rc<Q>,
    pub(super) timeout: Micros,
    pub(super) answered: bool,
    pub(super) deadline: Micros,
    pub(super) origin: Origin,
}

/// A request that has reached its server.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct Arrived<Q> {
    pub(super) flight: u64,
    pub(super) origin: Origin,
    pub(super) call: u64,
    pub(super) request: Rc<Q>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum State {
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
    pub(super) state: State,
    /// Whether the client has its end open.
    pub(super) client_open: bool,
    /// Whether the server has its end open.
    pub(super) server_open: bool,
    /// Whether one end's machine has lost power without the other end knowing.
    pub(super) stale: bool,
    /// Whether the server's process has responded to `ApiVersions`. The client sends no other request before that.
    pub(super) greeted: bool,
    pub(super) queued: VecDeque<Call<Q>>,
    pub(super) in_flight: VecDeque<Call<Q>>,
    pub(super) deadline_set: bool,
    pub(super) inbox: VecDeque<Arrived<Q>>,
    pub(super) serving: Option<Arrived<Q>>,
    /// Faults to apply to future responses, as (call id, delay). A delay of `None` breaks the connection instead.
    pub(super) disturbed: Vec<(u64, Option<Micros>)>,
    /// The link's properties when no command has changed them.
    pub(super) usual: Link,
    /// The earliest arrival times of the next messages to the server and to the client. They preserve TCP's ordering.
    pub(super) floor: (Micros, Micros),
}

impl<Q> Connection<Q> {
    /// A connection that is not open yet.
    pub(super) fn new(id: u64, (client, server, number): Peer, usual: Link) -> Connection<Q> {
        Connection {
            id,
            client,
            server,
            number,
            state: State::Waiting,
            client_open: true,
            server_open: false,
            stale: false,
            greeted: false,
            queued: VecDeque::new(),
            in_flight: VecDeque::new(),
            deadline_set: false,
            inbox: VecDeque::new(),
            serving: None,
            disturbed: Vec::new(),
            usual,
            floor: (0, 0),
        }
    }

    pub(super) fn peer(&self) -> Peer {
        (self.client, self.server, self.number)
    }

    /// The earliest arrival time of the next message that `from` sends.
    pub(super) fn floor_of(&mut self, from: NodeId) -> &mut Micros {
        if from == self.client { &mut self.floor.0 } else { &mut self.floor.1 }
    }

    /// Delivers the next request to the server, unless the server is still processing one.
    pub(super) fn serve<A>(&mut self, deliveries: &mut VecDeque<(Origin, Delivery<Q, A>)>) {
        if self.serving.is_none()
            && let Some(next) = self.inbox.pop_front()
        {
            self.serving = Some(next);
            deliveries.extend(self.request());
        }
    }

    /// Builds the delivery of the request that the server is processing.
    pub(super) fn request<A>(&self) -> Option<(Origin, Delivery<Q, A>)> {
        let Arrived { flight, origin, request, .. } = self.serving.as_ref()?;
        let ticket = Ticket { flight: *flight, connection: self.id };
        Some((*origin, Delivery::Request { to: self.server, from: self.client, ticket, request: request.clone() }))
    }

    /// Whether the server is working on a ticket's request.
    pub(super) fn serves(&self, ticket: Ticket) -> bool {
        self.serving.as_ref().is_some_and(|arrived| arrived.flight == ticket.flight)
    }
}
