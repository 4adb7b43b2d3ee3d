//! A connection: the client's socket with its in-flight requests, and the server's socket with those that have arrived.

use super::wire::Link;
use super::{Delivery, Ticket};
use crate::sim::{Micros, NodeId, Origin};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::rc::Rc;

/// A client, a server, and which of their connections.
pub(super) type Peer = (NodeId, NodeId, u64);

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
    /// The client's own number for it, which tells its connections to this server apart.
    pub(super) number: u64,
    pub(super) state: State,
    /// Whether the client has its end open.
    pub(super) client_open: bool,
    /// Whether the server has its end open.
    pub(super) server_open: bool,
    /// Whether one end's machine has lost power. The other end doesn't know that.
    pub(super) stale: bool,
    /// Whether the server's process has said which requests it knows (`ApiVersions`). The client sends nothing else before that.
    pub(super) greeted: bool,
    pub(super) queued: VecDeque<Call<Q>>,
    pub(super) in_flight: VecDeque<Call<Q>>,
    pub(super) deadline_set: bool,
    pub(super) inbox: VecDeque<Arrived<Q>>,
    pub(super) serving: Option<Arrived<Q>>,
    /// Calls whose response, once the server sends it, comes so much later, or never (`None`).
    pub(super) disturbed: Vec<(u64, Option<Micros>)>,
    /// The link as it is when no command has changed it.
    pub(super) usual: Link,
    /// The earliest arrival of the next message to the server and to the client, because TCP keeps the order.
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

    /// The earliest arrival of the next message that this end sends.
    pub(super) fn floor_of(&mut self, from: NodeId) -> &mut Micros {
        if from == self.client { &mut self.floor.0 } else { &mut self.floor.1 }
    }

    /// Hands the next request to the server if it is free.
    pub(super) fn serve<A>(&mut self, deliveries: &mut VecDeque<(Origin, Delivery<Q, A>)>) {
        if self.serving.is_none()
            && let Some(next) = self.inbox.pop_front()
        {
            self.serving = Some(next);
            deliveries.extend(self.request());
        }
    }

    /// The request that the server works on, as it gets it.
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
