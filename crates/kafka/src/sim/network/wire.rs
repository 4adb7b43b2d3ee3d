//! The links between nodes, and the messages in flight on them.

use super::bandwidth::{Interface, Payload};
use super::connection::{Connection, OutboundCall};
use super::{Flight, FlightBody, NetworkDelivery, NetworkEvent};
use crate::sim::rng::Rng;
use crate::sim::{MILLISECOND, Micros, NodeId, Origin, SECOND, SortedMap};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, VecDeque};

/// The timeout value for a call that never times out.
pub const NO_TIMEOUT: Micros = Micros::MAX;

// TCP's retransmission timeouts: the initial timeout, the maximum timeout, and the initial timeout for a SYN.
pub(super) const RETRANSMIT_TIMEOUT: Micros = 200 * MILLISECOND;
pub(super) const MAX_RETRANSMIT_TIMEOUT: Micros = 120 * SECOND;
pub(super) const SYN_RETRANSMIT_TIMEOUT: Micros = SECOND;

/// One direction of the link between two nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct NetworkLink {
    /// The one-way latency.
    pub latency: Micros,
    /// The maximum random delay added to the latency.
    pub jitter: Micros,
    /// The packet loss rate as (numerator, denominator). TCP retransmits lost packets, so loss only delays messages.
    pub loss: (u32, u32),
    /// Whether the link blocks all messages. Neither end is notified.
    pub cut: bool,
}

impl Default for NetworkLink {
    fn default() -> Self {
        NetworkLink { latency: 3 * MILLISECOND, jitter: MILLISECOND / 2, loss: (0, 1), cut: false }
    }
}

impl NetworkLink {
    /// The link between two nodes of one data centre.
    pub(super) const LOCAL: NetworkLink = NetworkLink { latency: 2 * MILLISECOND, jitter: MILLISECOND / 2, loss: (0, 1), cut: false };
    /// The link to a program outside of the simulation. It has no latency, because its messages have already crossed a real network.
    const OUTSIDE: NetworkLink = NetworkLink { latency: 0, jitter: 0, loss: (0, 1), cut: false };
}

/// The links, and the flights on them.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct Wire<Q, A> {
    /// The nodes that share a data centre.
    pub(super) local: BTreeSet<NodeId>,
    /// The link between any two nodes in `local`.
    pub(super) local_link: NetworkLink,
    /// The maximum random delay before a busy receiver handles a message. Not applied to programs outside the simulation.
    pub(super) max_processing_delay: Micros,
    /// Programs outside of the simulation.
    pub(super) outside: BTreeSet<NodeId>,
    pub(super) links: SortedMap<(NodeId, NodeId), NetworkLink>,
    /// Machines without power.
    pub(super) powered_off: BTreeSet<NodeId>,
    /// The messages in flight, ordered by id. The next to arrive is almost always near the front.
    pub(super) flights: VecDeque<Flight<Q, A>>,
    pub(super) next_id: u64,
    pub(super) schedule: Vec<(Micros, NetworkEvent)>,
    /// The origin that is attached to newly created messages and deliveries.
    pub(super) origin: Origin,
    /// The machines whose bandwidth is limited.
    pub(super) interfaces: SortedMap<NodeId, Interface>,
}

impl<Q: Payload, A: Payload> Wire<Q, A> {
    pub(super) fn default_link(&self, from: NodeId, to: NodeId) -> NetworkLink {
        if self.outside.contains(&from) || self.outside.contains(&to) {
            NetworkLink::OUTSIDE
        } else if self.local.contains(&from) && self.local.contains(&to) {
            self.local_link
        } else {
            NetworkLink::default()
        }
    }

    pub(super) fn position(&self, flight: u64) -> Option<usize> {
        self.flights.binary_search_by_key(&flight, |f| f.id).ok()
    }

    /// Whether messages from `from` to `to` are currently blocked.
    pub(super) fn is_blocked(&self, from: NodeId, to: NodeId) -> bool {
        self.powered_off.contains(&to) || self.links.get(&(from, to)).is_some_and(|link| link.cut)
    }

    /// Sends a message from one end of a connection to the other.
    pub(super) fn send(&mut self, now: Micros, rng: &mut Rng, c: &mut Connection<Q>, sender: ConnectionEnd, body: FlightBody<Q, A>) {
        let (from, to) = match sender {
            ConnectionEnd::Client => (c.client, c.server),
            ConnectionEnd::Server => (c.server, c.client),
        };
        let held = self.is_blocked(from, to);
        let link = self.links.get(&(from, to)).unwrap_or(&c.default_link);
        let mut delay = link.latency + rng.up_to(link.jitter);
        let mut pause = RETRANSMIT_TIMEOUT;
        while rng.ratio(u64::from(link.loss.0), u64::from(link.loss.1)) && pause < MAX_RETRANSMIT_TIMEOUT {
            delay += pause;
            pause *= 2;
        }
        if self.max_processing_delay > 0 && !self.outside.contains(&to) {
            delay += rng.skewed_up_to(self.max_processing_delay);
        }
        let transferred_at = if held || self.interfaces.is_empty() || from == to { now } else { self.transfer(now, from, to, &body) };
        let floor = c.earliest_arrival_mut(from);
        let arrives_at = (transferred_at + delay).max(*floor);
        self.next_id += 1;
        if !held {
            *floor = arrives_at;
            self.schedule.push((arrives_at, NetworkEvent::Arrive(self.next_id)));
        }
        self.flights.push_back(Flight {
            id: self.next_id,
            connection: c.id,
            from,
            to,
            sent_at: now,
            arrives_at,
            held,
            origin: self.origin,
            body,
        });
    }

    /// The time at which a message has passed the interfaces of both machines.
    fn transfer(&mut self, now: Micros, from: NodeId, to: NodeId, body: &FlightBody<Q, A>) -> Micros {
        let bytes = match body {
            FlightBody::Request { request, .. } => request.record_bytes(),
            FlightBody::Response { response, .. } => response.record_bytes(),
            FlightBody::Open | FlightBody::Accept | FlightBody::Refuse | FlightBody::Close => 0,
        };
        if bytes == 0 {
            return now;
        }
        let sent = self.interfaces.get_mut(&from).map(|interface| interface.sending.transfer(now, bytes, interface.rate));
        let received = self.interfaces.get_mut(&to).map(|interface| interface.receiving.transfer(now, bytes, interface.rate));
        sent.max(received).unwrap_or(now)
    }

    /// Sends a request. For a one-way request, the client immediately gets a `Reply` without a response.
    pub(super) fn transmit(
        &mut self,
        now: Micros,
        rng: &mut Rng,
        c: &mut Connection<Q>,
        mut entry: OutboundCall<Q>,
        deliveries: &mut VecDeque<(Origin, NetworkDelivery<Q, A>)>,
    ) {
        let body = FlightBody::Request { call: entry.call, request: entry.request.clone(), expects_response: entry.expects_response };
        if entry.expects_response {
            entry.deadline = now.saturating_add(entry.timeout);
            // An earlier request, such as JoinGroup, may have had a much longer timeout.
            if entry.deadline < c.deadline_check_at.unwrap_or(NO_TIMEOUT) {
                c.deadline_check_at = Some(entry.deadline);
                self.schedule.push((entry.deadline, NetworkEvent::Deadline(c.id)));
            }
            c.in_flight.push_back(entry);
        } else {
            let OutboundCall { call, request, .. } = entry;
            let written = NetworkDelivery::Reply { to: c.client, from: c.server, number: c.number, call, request, result: Ok(None) };
            deliveries.push_back((self.origin, written));
        }
        self.send(now, rng, c, ConnectionEnd::Client, body);
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum ConnectionEnd {
    Client,
    Server,
}
