//! Fault injection for single messages. TCP never loses a single message, so a fault either delays the message and all later ones, or
//! breaks the connection.

use super::connection::ConnectionPhase;
use super::{Flight, FlightBody, Network, NetworkDelivery, NetworkEvent, NetworkFailure, Ticket};
use crate::sim::rng::Rng;
use crate::sim::{Micros, NodeId};
use std::rc::Rc;

impl<Q: super::Payload, A: super::Payload> Network<Q, A> {
    /// The requests in flight from a client to a server, oldest first, each with its flight id.
    pub fn requests_in_flight(&self, client: NodeId, server: NodeId) -> impl Iterator<Item = (u64, &Rc<Q>)> {
        self.flights().filter(move |flight| !flight.held && (flight.from, flight.to) == (client, server)).filter_map(|flight| match &flight
            .body
        {
            FlightBody::Request { request, .. } => Some((flight.id, request)),
            _ => None,
        })
    }

    /// The calls for which a client awaits a server's response, each identified by (connection id, call id).
    pub fn pending_calls(&self, client: NodeId, server: NodeId) -> impl Iterator<Item = ((u64, u64), &Rc<Q>)> {
        let open =
            self.connections.iter().filter(move |(_, c)| (c.client, c.server) == (client, server) && c.state == ConnectionPhase::Open);
        open.flat_map(|(id, c)| c.in_flight.iter().map(|call| ((*id, call.call), &call.request)))
    }

    /// Delays a request in flight. If `delay` is `None`, breaks the connection at the client's end instead, so the server never gets the
    /// request.
    pub fn inject_request_fault(&mut self, now: Micros, rng: &mut Rng, flight: u64, delay: Option<Micros>) {
        let Some(at) = self.wire.position(flight) else { return };
        match delay {
            Some(by) => self.delay(at, by),
            None => {
                let Flight { connection, from, .. } = self.wire.flights[at];
                // Messages sent earlier still arrive.
                self.wire.flights.retain(|f| (f.connection, f.from) != (connection, from) || f.id < flight);
                self.fail_calls(connection, NetworkFailure::Disconnected);
                self.close_client(now, rng, connection);
            }
        }
    }

    /// Delays the response to a call. If `delay` is `None`, breaks the connection at the server's end instead.
    pub fn inject_response_fault(&mut self, now: Micros, rng: &mut Rng, (connection, call): (u64, u64), delay: Option<Micros>) {
        let is_it = |f: &Flight<Q, A>| f.connection == connection && matches!(f.body, FlightBody::Response { call: of, .. } if of == call);
        match (self.wire.flights.iter().position(is_it), delay) {
            (Some(at), Some(by)) => self.delay(at, by),
            (Some(at), None) => {
                let flight = self.wire.flights[at].id;
                self.wire.flights.retain(|f| f.connection != connection || f.id < flight);
                self.reset(now, rng, connection);
            }
            (None, _) => {
                if let Some(c) = self.connections.get_mut(&connection) {
                    c.response_faults.push((call, delay));
                }
            }
        }
    }

    /// Like `inject_response_fault`, for the request that the server is about to process.
    pub fn inject_response_fault_for_ticket(&mut self, ticket: Ticket, delay: Option<Micros>) {
        if let Some(c) = self.connections.get_mut(&ticket.connection)
            && let Some(serving) = c.serving.as_ref().filter(|serving| serving.flight == ticket.flight)
        {
            c.response_faults.push((serving.call, delay));
        }
    }

    /// Delays the request that a server is about to process, and all later ones on its connection, until `until`.
    pub fn delay_request_until(&mut self, until: Micros, ticket: Ticket) {
        self.wire.schedule.push((until, NetworkEvent::Serve(ticket.connection)));
    }

    /// Breaks a connection at the server's end. Requests pending there are dropped, and both ends are notified.
    pub fn reset(&mut self, now: Micros, rng: &mut Rng, connection: u64) {
        let Some(server) = self.connections.get(&connection).map(|c| c.server) else { return };
        self.close_server(now, rng, connection);
        self.deliveries.push_back((self.wire.origin, NetworkDelivery::Closed { to: server, connection }));
    }

    /// Delays the flight at index `at`. Later flights on the same connection and in the same direction are delayed too, to preserve TCP's
    /// ordering.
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
            let floor = c.earliest_arrival_mut(from);
            *floor = (*floor).max(earliest);
        }
    }
}
