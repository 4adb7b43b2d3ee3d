//! Faults of single messages. TCP never loses one: either it comes late, and all behind it too, or its connection breaks.

use super::connection::State;
use super::{Body, Delivery, Failure, Flight, Network, NetworkEvent, Ticket};
use crate::sim::rng::Rng;
use crate::sim::{Micros, NodeId};
use std::rc::Rc;

impl<Q, A> Network<Q, A> {
    /// The requests on their way from a client to a server, the oldest first, by their flights.
    pub fn requests(&self, client: NodeId, server: NodeId) -> impl Iterator<Item = (u64, &Rc<Q>)> {
        self.flights().filter(move |flight| !flight.held && (flight.from, flight.to) == (client, server)).filter_map(|flight| match &flight
            .body
        {
            Body::Request { request, .. } => Some((flight.id, request)),
            _ => None,
        })
    }

    /// The calls for which a client waits for a server's response, by connection and number.
    pub fn calls(&self, client: NodeId, server: NodeId) -> impl Iterator<Item = ((u64, u64), &Rc<Q>)> {
        let open = self.connections.iter().filter(move |(_, c)| (c.client, c.server) == (client, server) && c.state == State::Open);
        open.flat_map(|(id, c)| c.in_flight.iter().map(|call| ((*id, call.call), &call.request)))
    }

    /// Lets a request come so much later. Without a delay the connection breaks at the client's end, and the server never gets the request.
    pub fn disturb_request(&mut self, now: Micros, rng: &mut Rng, flight: u64, delay: Option<Micros>) {
        let Some(at) = self.wire.position(flight) else { return };
        match delay {
            Some(by) => self.delay(at, by),
            None => {
                let Flight { connection, from, .. } = self.wire.flights[at];
                // What was sent before it still arrives.
                self.wire.flights.retain(|f| (f.connection, f.from) != (connection, from) || f.id < flight);
                self.break_client(connection, Failure::Disconnected);
                self.close_client(now, rng, connection);
            }
        }
    }

    /// Lets the response to a call come so much later. Without a delay the connection breaks at the server's end instead.
    pub fn disturb_response(&mut self, now: Micros, rng: &mut Rng, (connection, call): (u64, u64), delay: Option<Micros>) {
        let is_it = |f: &Flight<Q, A>| f.connection == connection && matches!(f.body, Body::Response { call: of, .. } if of == call);
        match (self.wire.flights.iter().position(is_it), delay) {
            (Some(at), Some(by)) => self.delay(at, by),
            (Some(at), None) => {
                let flight = self.wire.flights[at].id;
                self.wire.flights.retain(|f| f.connection != connection || f.id < flight);
                self.reset(now, rng, connection);
            }
            (None, _) => {
                if let Some(c) = self.connections.get_mut(&connection) {
                    c.disturbed.push((call, delay));
                }
            }
        }
    }

    /// The same for the request that a server is about to get.
    pub fn disturb_response_to(&mut self, ticket: Ticket, delay: Option<Micros>) {
        if let Some(c) = self.connections.get_mut(&ticket.connection)
            && let Some(serving) = c.serving.as_ref().filter(|serving| serving.flight == ticket.flight)
        {
            c.disturbed.push((serving.call, delay));
        }
    }

    /// Holds back the request that a server is about to get, and all behind it.
    pub fn hold_back(&mut self, until: Micros, ticket: Ticket) {
        self.wire.schedule.push((until, NetworkEvent::Serve(ticket.connection)));
    }

    /// A connection breaks at its server's end: what waits there is lost, and both ends learn it.
    pub fn reset(&mut self, now: Micros, rng: &mut Rng, connection: u64) {
        let Some(server) = self.connections.get(&connection).map(|c| c.server) else { return };
        self.close_server(now, rng, connection);
        self.deliveries.push_back((self.wire.origin, Delivery::Closed { to: server, connection }));
    }

    /// Lets a flight arrive later, and those behind it on its connection after it, because TCP keeps the order.
    pub(super) fn delay(&mut self, at: usize, by: Micros) {
        let Some(Flight { connection, from, arrives_at, .. }) = self.wire.flights.get(at) else { return };
        let (connection, from, mut earliest) = (*connection, *from, arrives_at + by);
        for flight in self.wire.flights.iter_mut().skip(at).filter(|f| (f.connection, f.from) == (connection, from)) {
            if flight.arrives_at < earliest {
                flight.arrives_at = earliest;
                self.wire.schedule.push((earliest, NetworkEvent::Arrive(flight.id)));
            }
            earliest = flight.arrives_at + 1;
        }
        if let Some(c) = self.connections.get_mut(&connection) {
            let floor = c.floor_of(from);
            *floor = (*floor).max(earliest);
        }
    }
}
