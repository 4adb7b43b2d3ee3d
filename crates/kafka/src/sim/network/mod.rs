//! A simulated network: TCP-like connections over links with latency, jitter, packet loss and cuts.
//!
//! A server handles one request per connection at a time, as Kafka's `SocketServer` does. The caller tells the network which processes are
//! running; the network knows nothing else about nodes.

mod bandwidth;
mod connection;
mod fault;
mod wire;

use super::rng::Rng;
use super::{MILLISECOND, Micros, NodeId, Origin, SECOND};
use crate::sim::SortedMap;
use bandwidth::Interface;
pub use bandwidth::Payload;
use connection::{Connection, ConnectionKey, ConnectionPhase, OutboundCall, ReceivedRequest};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, VecDeque};
use std::ops::Range;
use std::rc::Rc;
use wire::{ConnectionEnd, MAX_RETRANSMIT_TIMEOUT, RETRANSMIT_TIMEOUT, SYN_RETRANSMIT_TIMEOUT, Wire};
pub use wire::{NO_TIMEOUT, NetworkLink};

/// The reason why a call ended without a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum NetworkFailure {
    /// The request was never sent.
    Unreachable,
    /// The peer closed the connection after the request was sent.
    Disconnected,
    /// The request was sent, but the connection was closed because this or another request on it timed out.
    TimedOut,
}

/// The payload of a [`Flight`]. `Q` is the request type and `A` the response type.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub enum FlightBody<Q, A> {
    /// Opens a connection (SYN).
    Open,
    /// Accepts a connection.
    Accept,
    /// Refuses a connection because no process is listening.
    Refuse,
    /// A request. `expects_response` is false for a one-way request.
    Request { call: u64, request: Rc<Q>, expects_response: bool },
    /// A response, together with the request that it belongs to.
    Response { call: u64, request: Rc<Q>, response: A },
    /// Closes the connection.
    Close,
}

/// A message in flight.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Flight<Q, A> {
    /// The message's id, which is unique within a run.
    pub id: u64,
    pub connection: u64,
    pub from: NodeId,
    pub to: NodeId,
    pub sent_at: Micros,
    /// The arrival time, unless the message is `held`.
    pub arrives_at: Micros,
    /// Whether the message is blocked, because the link is cut or the receiver's machine has no power.
    pub held: bool,
    /// The command or fact that caused the message to be sent.
    pub origin: Origin,
    pub body: FlightBody<Q, A>,
}

/// A handle for a request that a server has received and not responded to yet. Tickets of earlier requests sort first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Ticket {
    /// The id of the flight that delivered the request.
    pub flight: u64,
    pub connection: u64,
}

/// An event that the network has scheduled for itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum NetworkEvent {
    /// A flight arrives.
    Arrive(u64),
    /// The oldest in-flight request on a connection may have timed out.
    Deadline(u64),
    /// Opening a connection may have timed out.
    SetupTimeout(u64),
    /// The backoff before opening a connection has elapsed.
    Dial(u64),
    /// A held-back request on this connection is delivered to the server.
    Serve(u64),
    /// A request that waits for this connection to open may have expired.
    UnsentDeadline(u64),
}

/// A request, reply or connection event that the network delivers to a node.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub enum NetworkDelivery<Q, A> {
    /// A request to serve.
    Request { to: NodeId, from: NodeId, ticket: Ticket, request: Rc<Q> },
    /// The result of a call. `Ok(None)` means that a one-way request has been written to the socket.
    Reply { to: NodeId, from: NodeId, number: u64, call: u64, request: Rc<Q>, result: Result<Option<A>, NetworkFailure> },
    /// The client lost a connection. Each of its calls gets a separate failed `Reply`.
    Lost { to: NodeId, peer: NodeId, number: u64, why: NetworkFailure },
    /// The server learns that a client has closed a connection.
    Closed { to: NodeId, connection: u64 },
}

// The defaults of `reconnect.backoff.ms`, `reconnect.backoff.max.ms`, `socket.connection.setup.timeout.ms` and
// `socket.connection.setup.timeout.max.ms`.
const RECONNECT_BACKOFF: Micros = 50 * MILLISECOND;
const MAX_RECONNECT_BACKOFF: Micros = SECOND;
const SETUP_TIMEOUT: Micros = 10 * SECOND;
const MAX_SETUP_TIMEOUT: Micros = 30 * SECOND;

/// How long the kernel retransmits for a process that has closed its connection (8 `tcp_orphan_retries` in Linux).
const ORPHAN_TIMEOUT: Micros = 102 * SECOND + 200 * MILLISECOND;

impl<Q, A> NetworkDelivery<Q, A> {
    /// The receiving node.
    pub fn receiver(&self) -> NodeId {
        match self {
            NetworkDelivery::Request { to, .. }
            | NetworkDelivery::Reply { to, .. }
            | NetworkDelivery::Lost { to, .. }
            | NetworkDelivery::Closed { to, .. } => *to,
        }
    }
}

/// All links, connections and flights.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Network<Q, A> {
    wire: Wire<Q, A>,
    up: BTreeSet<NodeId>,
    /// Paused processes. Their kernels still accept connections.
    paused: BTreeSet<NodeId>,
    /// Boxed, so that a lookup among a thousand connections touches little memory.
    connections: SortedMap<u64, Box<Connection<Q>>>,
    by_peer: SortedMap<ConnectionKey, u64>,
    failures: SortedMap<ConnectionKey, (u32, Micros)>,
    /// The clients that check for timeouts only when they wake up, each with the start and the latest end of its current sleep.
    sleepers: SortedMap<NodeId, Range<Micros>>,
    /// Pending deliveries to nodes, each with its origin. The caller must drain this queue.
    pub deliveries: VecDeque<(Origin, NetworkDelivery<Q, A>)>,
}

impl<Q, A> Default for Network<Q, A> {
    fn default() -> Self {
        Network {
            wire: Wire {
                local: BTreeSet::new(),
                local_link: NetworkLink::LOCAL,
                max_processing_delay: 0,
                outside: BTreeSet::new(),
                links: SortedMap::new(),
                powered_off: BTreeSet::new(),
                flights: VecDeque::new(),
                next_id: 0,
                schedule: Vec::new(),
                origin: Origin::Fact(0),
                interfaces: SortedMap::new(),
            },
            up: BTreeSet::new(),
            paused: BTreeSet::new(),
            connections: SortedMap::new(),
            by_peer: SortedMap::new(),
            failures: SortedMap::new(),
            sleepers: SortedMap::new(),
            deliveries: VecDeque::new(),
        }
    }
}

impl<Q: Payload, A: Payload> Network<Q, A> {
    // ---- getters

    /// All messages in flight, ordered by id, including those that open and close connections.
    pub fn flights(&self) -> impl Iterator<Item = &Flight<Q, A>> {
        self.wire.flights.iter()
    }

    pub fn link(&self, from: NodeId, to: NodeId) -> NetworkLink {
        self.wire.links.get(&(from, to)).copied().unwrap_or_else(|| self.default_link(from, to))
    }

    /// The link's default properties, which apply unless a command overrides them.
    pub fn default_link(&self, from: NodeId, to: NodeId) -> NetworkLink {
        self.wire.default_link(from, to)
    }

    /// Whether the receiver still has its end of the connection open, so that the flight will be read.
    pub fn is_receiver_open(&self, flight: &Flight<Q, A>) -> bool {
        self.connections.get(&flight.connection).is_some_and(|c| if flight.to == c.server { c.server_open } else { c.client_open })
    }

    /// Whether `client` has a TCP connection that is not established yet. The kernel of a paused server does establish one.
    pub fn is_connecting(&self, client: NodeId) -> bool {
        self.connections.values().any(|c| c.client == client && c.client_open && c.state != ConnectionPhase::Open)
    }

    /// The servers that have not answered `client`'s attempt to connect yet, each with the start of that attempt.
    pub fn connection_attempts(&self, client: NodeId) -> impl Iterator<Item = (NodeId, Micros)> {
        let opening = self.connections.values().filter(move |c| c.client == client && c.client_open && c.state == ConnectionPhase::Opening);
        opening.map(|c| (c.server, c.setup.0))
    }

    /// Finds a server that lost power while `client` had a request in flight to it. Returns the server and the time at which that request
    /// times out.
    pub fn unresponsive_server(&self, client: NodeId) -> Option<(NodeId, Micros)> {
        let stale = self.connections.values().filter(|c| c.client == client && c.client_open && c.stale);
        let wakes_at = self.sleepers.get(&client).map_or(0, |sleep| sleep.end);
        let waiting = stale.filter_map(|c| Some((c.server, c.in_flight.front()?.deadline.max(wakes_at))));
        waiting.filter(|(_, deadline)| *deadline < NO_TIMEOUT).min_by_key(|(_, deadline)| *deadline)
    }

    /// The requests that a server had received when it lost power, each with its client and that server. TCP has nothing to retransmit, so
    /// the client does not notice the server's return.
    pub fn orphaned_requests(&self) -> impl Iterator<Item = (NodeId, NodeId, &Q)> {
        let stale = self.connections.iter().filter(|(_, c)| c.client_open && c.stale);
        let silent = stale.filter(|(id, _)| self.flights().all(|flight| flight.connection != **id));
        silent.filter_map(|(_, c)| Some((c.client, c.server, &*c.in_flight.front()?.request)))
    }

    /// The arrival time of the next retransmitted message between two nodes, or `None` if there is no such message.
    pub fn next_retransmission_arrival(&self, a: NodeId, b: NodeId) -> Option<Micros> {
        let between = self.wire.flights.iter().filter(|f| [(a, b), (b, a)].contains(&(f.from, f.to)) && !f.held);
        let is_late = |f: &&Flight<Q, A>| f.arrives_at - f.sent_at >= self.link(f.from, f.to).latency + RETRANSMIT_TIMEOUT;
        between.filter(is_late).map(|f| f.arrives_at).min()
    }

    /// The links that a command has changed, keyed by (sender, receiver).
    pub fn changed_links(&self) -> impl Iterator<Item = (&(NodeId, NodeId), &NetworkLink)> {
        self.wire.links.iter()
    }

    /// The in-flight and queued requests on one of a client's connections.
    pub fn pending_requests(&self, client: NodeId, server: NodeId, number: u64) -> impl Iterator<Item = &Rc<Q>> {
        let connection = self.by_peer.get(&(client, server, number)).and_then(|id| self.connections.get(id));
        connection.into_iter().flat_map(|c| c.in_flight.iter().chain(&c.queued)).map(|call| &call.request)
    }

    /// The node whose process handles `event`, or `None` if the kernel handles the event. The kernel keeps working while a process is
    /// paused.
    pub fn owner(&self, event: NetworkEvent) -> Option<NodeId> {
        match event {
            NetworkEvent::Arrive(_) | NetworkEvent::Serve(_) => None,
            NetworkEvent::Deadline(id) | NetworkEvent::SetupTimeout(id) | NetworkEvent::Dial(id) | NetworkEvent::UnsentDeadline(id) => {
                self.connections.get(&id).map(|c| c.client)
            }
        }
    }

    /// Removes and returns the events that the caller must schedule.
    pub fn drain_schedule(&mut self) -> std::vec::Drain<'_, (Micros, NetworkEvent)> {
        self.wire.schedule.drain(..)
    }

    /// Sets the origin of the messages sent from now on.
    pub fn set_origin(&mut self, origin: Origin) {
        self.wire.origin = origin;
    }

    // ---- links

    /// Changes one direction of a link.
    pub fn set_link(&mut self, now: Micros, from: NodeId, to: NodeId, link: NetworkLink) {
        let before = self.link(from, to);
        if link == self.default_link(from, to) {
            self.wire.links.remove(&(from, to));
        } else {
            self.wire.links.insert((from, to), link);
        }
        if link.cut && !before.cut {
            for flight in self.wire.flights.iter_mut().filter(|f| f.from == from && f.to == to) {
                flight.held = true;
            }
        } else if !link.cut && before.cut {
            self.release(now, from, to);
        }
    }

    /// Releases held flights if the link is no longer blocked. They arrive after TCP's next retransmission.
    fn release(&mut self, now: Micros, from: NodeId, to: NodeId) {
        if self.wire.is_blocked(from, to) {
            return;
        }
        let link = self.link(from, to);
        let mut first: SortedMap<u64, Micros> = SortedMap::new();
        for flight in self.wire.flights.iter().filter(|f| f.held && f.from == from && f.to == to) {
            first.entry(flight.connection).or_insert(flight.sent_at);
        }
        for (connection, since) in first {
            let opening = self.connections.get(&connection).is_some_and(|c| c.state == ConnectionPhase::Opening);
            let closed = self.connections.get(&connection).is_some_and(|c| from == c.client && !c.client_open);
            if closed && now > since + ORPHAN_TIMEOUT {
                self.wire.flights.retain(|f| !(f.connection == connection && f.from == from));
                continue;
            }
            let mut pause = if opening { SYN_RETRANSMIT_TIMEOUT } else { RETRANSMIT_TIMEOUT };
            let mut retry = since + pause;
            while retry < now {
                pause = (pause * 2).min(MAX_RETRANSMIT_TIMEOUT);
                retry += pause;
            }
            let arrives_at = retry + link.latency;
            for flight in self.wire.flights.iter_mut().filter(|f| f.held && f.connection == connection && f.from == from) {
                flight.held = false;
                flight.arrives_at = arrives_at;
                self.wire.schedule.push((arrives_at, NetworkEvent::Arrive(flight.id)));
            }
            if let Some(c) = self.connections.get_mut(&connection) {
                let floor = c.earliest_arrival_mut(from);
                *floor = (*floor).max(arrives_at);
            }
        }
    }

    /// The bytes per second that a machine can send, and receive. `None` if there is no limit.
    pub fn bandwidth(&self, node: NodeId) -> Option<i64> {
        self.wire.interfaces.get(&node).map(|interface| interface.rate)
    }

    /// Limits the bandwidth for the messages that are sent from now on.
    pub fn set_bandwidth(&mut self, node: NodeId, rate: Option<i64>) {
        self.wire.interfaces.remove(&node);
        self.wire
            .interfaces
            .extend(rate.map(|rate| (node, Interface { rate, sending: Default::default(), receiving: Default::default() })));
    }

    // ---- processes

    /// Places a node in the data centre. Must be called before the node connects.
    pub fn set_local(&mut self, node: NodeId) {
        self.wire.local.insert(node);
    }

    /// Sets the latency within the data centre. The jitter is set to a quarter of the latency.
    pub fn set_local_latency(&mut self, latency: Micros) {
        self.wire.local_link = NetworkLink { latency, jitter: latency / 4, ..NetworkLink::LOCAL };
    }

    /// Sets the maximum random delay before a receiver handles a message.
    pub fn set_max_processing_delay(&mut self, busy: Micros) {
        self.wire.max_processing_delay = busy;
    }

    /// Marks whether a node is a program outside of the simulation. Must be called before the node connects.
    pub fn set_outside(&mut self, node: NodeId, is_outside: bool) {
        if is_outside {
            self.wire.outside.insert(node)
        } else {
            self.wire.outside.remove(&node)
        };
    }

    /// Marks a process as running and listening. If its machine had lost power, restores the power and resets the machine's stale
    /// connections.
    pub fn mark_running(&mut self, now: Micros, node: NodeId) {
        self.up.insert(node);
        if !self.wire.powered_off.remove(&node) {
            return;
        }
        let senders: BTreeSet<NodeId> = self.wire.flights.iter().filter(|f| f.held && f.to == node).map(|f| f.from).collect();
        for sender in senders {
            self.release(now, sender, node);
        }
        let forgotten: Vec<(u64, NodeId)> =
            self.connections.iter().filter(|(_, c)| c.stale && c.client == node).map(|(id, c)| (*id, c.server)).collect();
        for (connection, server) in forgotten {
            self.remove_connection(connection);
            self.deliveries.push_back((self.wire.origin, NetworkDelivery::Closed { to: server, connection }));
        }
    }

    /// Pauses a process. Its kernel still accepts connections.
    pub fn pause(&mut self, node: NodeId) {
        self.paused.insert(node);
    }

    /// Resumes a paused process. Requests on connections that were opened during the pause count as never sent. Clients that are still
    /// waiting get `Unreachable`, and may retry.
    pub fn resume(&mut self, node: NodeId) {
        self.paused.remove(&node);
        let waiting: Vec<u64> = self.connections.iter().filter(|(_, c)| c.server == node && !c.handshake_done).map(|(id, _)| *id).collect();
        for id in waiting {
            if let Some(c) = self.connections.get_mut(&id) {
                c.handshake_done = true;
                let unsent = std::mem::take(&mut c.in_flight);
                let is_unsent = |arrived: &ReceivedRequest<Q>| !c.client_open || unsent.iter().any(|call| call.call == arrived.call);
                c.inbox.retain(|arrived| !is_unsent(arrived));
                if c.serving.take_if(|arrived| is_unsent(arrived)).is_some() {
                    c.serve(&mut self.deliveries);
                }
                for OutboundCall { call, request, origin, .. } in unsent {
                    let result = Err(NetworkFailure::Unreachable);
                    let unsent = NetworkDelivery::Reply { to: c.client, from: c.server, number: c.number, call, request, result };
                    self.deliveries.push_back((origin, unsent));
                }
            }
            self.remove_if_unused(id);
        }
    }

    /// Whether the server is still processing the request of `ticket`.
    pub fn is_serving(&self, ticket: Ticket) -> bool {
        self.connections.get(&ticket.connection).is_some_and(|c| c.is_serving(ticket))
    }

    /// Marks a process as stopped and closes its connections. Messages that the process has already sent still arrive, unless a cut link
    /// blocks them.
    pub fn mark_stopped(&mut self, now: Micros, rng: &mut Rng, node: NodeId) {
        for (id, end) in self.drop_process(node) {
            if let Some(c) = self.connections.get_mut(&id) {
                self.wire.send(now, rng, c, end, FlightBody::Close);
            }
            self.remove_if_unused(id);
        }
    }

    /// Cuts a machine's power, which kills its process. Peers are not notified, and nothing reaches the machine until
    /// [`Network::mark_running`].
    pub fn lose_power(&mut self, node: NodeId) {
        self.wire.powered_off.insert(node);
        for flight in self.wire.flights.iter_mut().filter(|f| f.to == node) {
            flight.held = true;
        }
        for (id, _) in self.drop_process(node) {
            if let Some(c) = self.connections.get_mut(&id) {
                c.stale = true;
            }
            self.remove_if_unused(id);
        }
    }

    /// Drops a process's connection state, and returns the connections whose other end has not been notified yet.
    fn drop_process(&mut self, node: NodeId) -> Vec<(u64, ConnectionEnd)> {
        self.up.remove(&node);
        self.paused.remove(&node);
        self.failures.retain(|(client, _, _), _| *client != node);
        self.sleepers.remove(&node);
        self.wire.flights.retain(|f| !(f.held && f.from == node));
        let mut left = Vec::new();
        let mut unopened = Vec::new();
        for (id, c) in self.connections.iter_mut() {
            if c.client == node && c.client_open {
                c.client_open = false;
                c.queued.clear();
                c.in_flight.clear();
                self.by_peer.remove(&c.key());
                if c.state == ConnectionPhase::Open { left.push((*id, ConnectionEnd::Client)) } else { unopened.push(*id) }
            }
            if c.server == node && c.server_open {
                c.server_open = false;
                c.inbox.clear();
                c.serving = None;
                left.push((*id, ConnectionEnd::Server));
            }
        }
        unopened.into_iter().for_each(|id| self.remove_connection(id));
        left
    }

    // ---- client side

    /// Whether a node refuses connections because no process is listening. A machine without power doesn't refuse them; it doesn't respond
    /// at all.
    pub fn refuses(&self, node: NodeId) -> bool {
        !self.up.contains(&node) && !self.wire.powered_off.contains(&node)
    }

    /// Adds a connection from outside the simulation, which the real kernel has already accepted. Returns false if the node refuses it.
    pub fn accept(&mut self, from: NodeId, to: NodeId, number: u64) -> bool {
        if self.refuses(to) {
            return false;
        }
        let has_power = !self.wire.powered_off.contains(&to);
        let peer = (from, to, number);
        self.wire.next_id += 1;
        let id = self.wire.next_id;
        // Only simulated clients wait for an implicit `ApiVersions` exchange before they send requests.
        let (state, greeted) = (ConnectionPhase::Open, true);
        let connection = Connection::new(id, peer, self.wire.default_link(from, to));
        let connection = Connection { state, handshake_done: greeted, server_open: has_power, stale: !has_power, ..connection };
        self.connections.insert(id, Box::new(connection));
        self.by_peer.insert(peer, id);
        true
    }

    /// Sends a request to `to` on connection `number`, opening the connection if necessary. A `timeout` of `None` makes it a one-way
    /// request.
    #[allow(clippy::too_many_arguments)]
    pub fn call(
        &mut self,
        now: Micros,
        rng: &mut Rng,
        from: NodeId,
        to: NodeId,
        number: u64,
        call: u64,
        request: Rc<Q>,
        timeout: Option<Micros>,
    ) {
        let peer = (from, to, number);
        let id = match self.by_peer.get(&peer) {
            Some(id) => *id,
            None => self.dial(now, rng, peer),
        };
        let entry = OutboundCall {
            call,
            request,
            timeout: timeout.unwrap_or(0),
            expects_response: timeout.is_some(),
            deadline: NO_TIMEOUT,
            origin: self.wire.origin,
        };
        let Some(c) = self.connections.get_mut(&id) else { return };
        // A client that wakes up handles timeouts before it sends (`Sender.runOnce`), so this call will fail as never sent.
        let is_about_to_close = self.sleepers.contains_key(&from) && c.has_overdue_call(now);
        if c.state == ConnectionPhase::Open && !is_about_to_close {
            self.wire.transmit(now, rng, c, entry, &mut self.deliveries);
        } else {
            c.queued.push_back(entry);
        }
    }

    /// Starts the timeout of the latest call while it still waits for its connection (`InterBrokerSendThread.failExpiredRequests`).
    /// The attempt to connect goes on after the call has failed.
    pub fn time_unsent_call(&mut self, now: Micros, from: NodeId, to: NodeId, number: u64) {
        let Some(c) = self.by_peer.get(&(from, to, number)).and_then(|id| self.connections.get_mut(id)) else { return };
        if let Some(call) = c.queued.back_mut() {
            call.deadline = now.saturating_add(call.timeout);
            self.wire.schedule.push((call.deadline, NetworkEvent::UnsentDeadline(c.id)));
        }
    }

    /// Gives the calls in flight on a connection more time, because the server throttles it (`InFlightRequests.incrementThrottleTime`).
    pub fn extend_timeouts(&mut self, from: NodeId, to: NodeId, number: u64, by: Micros) {
        if let Some(c) = self.by_peer.get(&(from, to, number)).and_then(|id| self.connections.get_mut(id)) {
            c.in_flight.iter_mut().for_each(|call| call.deadline = call.deadline.saturating_add(by));
        }
    }

    /// Closes the connection to a peer. Its calls end without a reply.
    pub fn disconnect(&mut self, now: Micros, rng: &mut Rng, from: NodeId, to: NodeId, number: u64) {
        if let Some(id) = self.by_peer.get(&(from, to, number)).copied() {
            if let Some(c) = self.connections.get_mut(&id) {
                c.queued.clear();
                c.in_flight.clear();
            }
            self.close_client(now, rng, id);
        }
    }

    /// Gives up a connection if the peer has not answered its handshake yet. Its calls fail as never sent.
    pub fn cancel_connect(&mut self, now: Micros, rng: &mut Rng, from: NodeId, to: NodeId, number: u64) {
        let Some(id) = self.by_peer.get(&(from, to, number)).copied() else { return };
        if self.connections.get(&id).is_some_and(|c| c.state != ConnectionPhase::Open || !c.handshake_done) {
            self.fail_calls(id, NetworkFailure::Unreachable);
            self.close_client(now, rng, id);
        }
    }

    fn dial(&mut self, now: Micros, rng: &mut Rng, peer: ConnectionKey) -> u64 {
        self.wire.next_id += 1;
        let id = self.wire.next_id;
        let connection = Connection::new(id, peer, self.wire.default_link(peer.0, peer.1));
        self.connections.insert(id, Box::new(connection));
        self.by_peer.insert(peer, id);
        let not_before = self.failures.get(&peer).map_or(now, |(_, at)| *at);
        if not_before > now {
            self.wire.schedule.push((not_before, NetworkEvent::Dial(id)));
        } else {
            self.open(now, rng, id);
        }
        id
    }

    fn open(&mut self, now: Micros, rng: &mut Rng, id: u64) {
        let Some(c) = self.connections.get_mut(&id) else { return };
        c.state = ConnectionPhase::Opening;
        let failures = self.failures.get(&c.key()).map_or(0, |(n, _)| *n);
        // The jitter of ±20 % decides whether a client gives up before a broker is fenced (`ClusterConnectionStates`). It is drawn from a
        // copy, so that it does not shift the latencies of all later messages.
        let set_up = rng.clone().backoff(SETUP_TIMEOUT, MAX_SETUP_TIMEOUT, failures);
        c.setup = (now, set_up);
        self.wire.schedule.push((now + set_up, NetworkEvent::SetupTimeout(id)));
        self.wire.send(now, rng, c, ConnectionEnd::Client, FlightBody::Open);
    }

    // ---- server side

    /// Sends the response to a request, unless its connection is gone.
    pub fn respond(&mut self, now: Micros, rng: &mut Rng, ticket: Ticket, response: A) {
        let Some(c) = self.connections.get_mut(&ticket.connection).filter(|c| c.is_serving(ticket)) else { return };
        let Some(ReceivedRequest { call, request, .. }) = c.serving.take() else { return };
        let disturbed = c.response_faults.iter().position(|(of, _)| *of == call).map(|at| c.response_faults.remove(at).1);
        if disturbed == Some(None) {
            return self.reset(now, rng, ticket.connection);
        }
        let is_sent = c.client_open;
        if is_sent {
            self.wire.send(now, rng, c, ConnectionEnd::Server, FlightBody::Response { call, request, response });
        }
        c.serve(&mut self.deliveries);
        match disturbed {
            Some(Some(by)) if is_sent => self.delay(self.wire.flights.len() - 1, by),
            _ => {}
        }
        if !is_sent {
            self.remove_if_unused(ticket.connection);
        }
    }

    /// Ends a request without a response. With `close`, also closes its connection.
    pub fn end_without_response(&mut self, now: Micros, rng: &mut Rng, ticket: Ticket, close: bool) {
        let Some(c) = self.connections.get_mut(&ticket.connection).filter(|c| c.is_serving(ticket)) else { return };
        if close {
            return self.close_server(now, rng, ticket.connection);
        }
        c.serving = None;
        c.serve(&mut self.deliveries);
        self.remove_if_unused(ticket.connection);
    }

    /// Closes the server's end. Requests that have no response yet are dropped.
    fn close_server(&mut self, now: Micros, rng: &mut Rng, id: u64) {
        let Some(c) = self.connections.get_mut(&id) else { return };
        c.server_open = false;
        c.serving = None;
        c.inbox.clear();
        self.wire.send(now, rng, c, ConnectionEnd::Server, FlightBody::Close);
        self.remove_if_unused(id);
    }

    // ---- time

    /// Times out the overdue calls and connection attempts of a client that is awake, and lets it sleep `until` a time at the latest.
    /// A client notices no timeout while it sleeps (`NetworkClient.poll`).
    pub fn sleep(&mut self, now: Micros, rng: &mut Rng, client: NodeId, until: Micros) {
        self.sleepers.insert(client, now..until + rng.skewed_up_to(self.wire.max_processing_delay));
        let overdue = self.connections.values().filter(|c| c.client == client && (c.has_overdue_call(now) || c.is_setup_overdue(now)));
        for (id, state) in Vec::from_iter(overdue.map(|c| (c.id, c.state))) {
            if state == ConnectionPhase::Opening { self.time_out_setup(now, id) } else { self.time_out(now, rng, id) }
        }
    }

    /// Handles a due event. `is_listening(client, server)` says whether a running server has opened its port for a client.
    pub fn on_event(&mut self, now: Micros, rng: &mut Rng, event: NetworkEvent, is_listening: &dyn Fn(NodeId, NodeId) -> bool) {
        match event {
            NetworkEvent::Arrive(id) => {
                let Some(at) = self.wire.position(id) else { return };
                if self.wire.flights.get(at).is_some_and(|f| !f.held && f.arrives_at == now)
                    && let Some(flight) = self.wire.flights.remove(at)
                {
                    self.wire.origin = flight.origin;
                    self.arrive(now, rng, flight, is_listening);
                }
            }
            NetworkEvent::Dial(id) => {
                if self.connections.get(&id).is_some_and(|c| c.state == ConnectionPhase::Waiting) {
                    self.use_origin_of_oldest_call(id);
                    self.open(now, rng, id);
                }
            }
            NetworkEvent::Serve(id) => self.deliveries.extend(self.connections.get(&id).and_then(|c| c.request())),
            NetworkEvent::UnsentDeadline(id) => {
                let Some(c) = self.connections.get_mut(&id) else { return };
                let expired = c.queued.iter().position(|call| call.deadline <= now);
                if let Some(OutboundCall { call, request, origin, .. }) = expired.and_then(|at| c.queued.remove(at)) {
                    let ((to, from, number), result) = (c.key(), Err(NetworkFailure::TimedOut));
                    self.deliveries.push_back((origin, NetworkDelivery::Reply { to, from, number, call, request, result }));
                }
            }
            NetworkEvent::SetupTimeout(id) => {
                let Some(c) = self.connections.get(&id).filter(|c| c.is_setup_overdue(now)) else { return };
                // A client that is connecting sleeps for the whole of this timeout (`ClusterConnectionStates.connectionDelay`).
                match self.sleepers.get(&c.client).map(|sleep| sleep.end.min(sleep.start + c.setup.1)) {
                    Some(due) if due > now => self.wire.schedule.push((due, NetworkEvent::SetupTimeout(id))),
                    _ => self.time_out_setup(now, id),
                }
            }
            NetworkEvent::Deadline(id) => {
                let Some(c) = self.connections.get_mut(&id) else { return };
                // The event comes late if the client was paused.
                if c.deadline_check_at.take_if(|at| *at <= now).is_none() {
                    return;
                }
                // Any request can time out, not only the oldest (`InFlightRequests.hasExpiredRequest`).
                let Some(deadline) = c.in_flight.iter().map(|call| call.deadline).min() else { return };
                let due = self.sleepers.get(&c.client).map_or(deadline, |sleep| deadline.max(sleep.end));
                if due > now {
                    c.deadline_check_at = Some(due);
                    self.wire.schedule.push((due, NetworkEvent::Deadline(id)));
                } else {
                    self.time_out(now, rng, id);
                }
            }
        }
    }

    fn time_out_setup(&mut self, now: Micros, id: u64) {
        self.use_origin_of_oldest_call(id);
        self.connection_failed(now, id);
    }

    /// The oldest call on a connection has timed out, so the client closes it.
    fn time_out(&mut self, now: Micros, rng: &mut Rng, id: u64) {
        self.use_origin_of_oldest_call(id);
        self.fail_calls(id, NetworkFailure::TimedOut);
        self.close_client(now, rng, id);
    }

    /// Attributes a timer's effects to the connection's oldest call, by making that call's origin the current origin.
    fn use_origin_of_oldest_call(&mut self, id: u64) {
        if let Some(call) = self.connections.get(&id).and_then(|c| c.in_flight.front().or(c.queued.front())) {
            self.wire.origin = call.origin;
        }
    }

    fn arrive(&mut self, now: Micros, rng: &mut Rng, flight: Flight<Q, A>, is_listening: &dyn Fn(NodeId, NodeId) -> bool) {
        let id = flight.connection;
        let Some(c) = self.connections.get_mut(&id) else { return };
        match flight.body {
            FlightBody::Open => {
                c.server_open = self.up.contains(&c.server) && is_listening(c.client, c.server);
                c.handshake_done = !self.paused.contains(&c.server);
                let answer = if c.server_open { FlightBody::Accept } else { FlightBody::Refuse };
                self.wire.send(now, rng, c, ConnectionEnd::Server, answer);
            }
            FlightBody::Accept => {
                if !c.client_open {
                    return;
                }
                c.state = ConnectionPhase::Open;
                self.failures.remove(&c.key());
                for call in std::mem::take(&mut c.queued) {
                    self.wire.origin = call.origin;
                    self.wire.transmit(now, rng, c, call, &mut self.deliveries);
                }
            }
            FlightBody::Refuse => self.connection_failed(now, id),
            FlightBody::Request { call, request, .. } => {
                if c.server_open {
                    c.inbox.push_back(ReceivedRequest { flight: flight.id, origin: flight.origin, call, request });
                    c.serve(&mut self.deliveries);
                } else if c.stale {
                    self.wire.send(now, rng, c, ConnectionEnd::Server, FlightBody::Close);
                }
            }
            FlightBody::Response { call, request, response } => {
                if c.client_open && c.in_flight.front().is_some_and(|f| f.call == call) {
                    c.in_flight.pop_front();
                    let result = Ok(Some(response));
                    let reply = NetworkDelivery::Reply { to: c.client, from: c.server, number: c.number, call, request, result };
                    self.deliveries.push_back((flight.origin, reply));
                }
            }
            // A connection of a node to itself closes at both ends at once.
            FlightBody::Close if flight.from == c.client && c.client != c.server => {
                // The server still handles the requests it has received, but its responses are discarded.
                c.client_open = false;
                if c.server_open {
                    self.deliveries.push_back((flight.origin, NetworkDelivery::Closed { to: c.server, connection: id }));
                }
                self.remove_if_unused(id);
            }
            FlightBody::Close => {
                if c.client_open {
                    let peer = c.key();
                    self.back_off(peer, 0, now + RECONNECT_BACKOFF);
                    self.fail_calls(id, NetworkFailure::Disconnected);
                    self.by_peer.remove(&peer);
                }
                self.remove_connection(id);
            }
        }
    }

    /// Handles a failure to open a connection. The waiting calls fail as never sent, and the next attempt backs off longer.
    fn connection_failed(&mut self, now: Micros, id: u64) {
        let Some(c) = self.connections.get_mut(&id) else { return };
        let peer = c.key();
        let failures = self.failures.get(&peer).map_or(0, |(n, _)| *n) + 1;
        let backoff = (RECONNECT_BACKOFF << (failures - 1).min(6)).min(MAX_RECONNECT_BACKOFF);
        self.back_off(peer, failures, now + backoff);
        self.fail_calls(id, NetworkFailure::Unreachable);
        self.by_peer.remove(&peer);
        self.remove_connection(id);
    }

    /// Makes a client wait before it reconnects. Programs outside the simulation are exempt: they back off themselves, and use a new
    /// connection number.
    fn back_off(&mut self, peer: ConnectionKey, failures: u32, until: Micros) {
        if !self.wire.outside.contains(&peer.0) {
            self.failures.insert(peer, (failures, until));
        }
    }

    /// Fails all of the client's calls on a connection.
    fn fail_calls(&mut self, id: u64, why: NetworkFailure) {
        let Some(c) = self.connections.get_mut(&id) else { return };
        let (client, server, number) = c.key();
        let sent = std::mem::take(&mut c.in_flight);
        let unsent = std::mem::take(&mut c.queued);
        let origin = self.wire.origin;
        self.deliveries.push_back((origin, NetworkDelivery::Lost { to: client, peer: server, number, why }));
        // A client sends nothing before the response to its ApiVersions request (`NetworkClient.ready`).
        let why = if c.handshake_done || self.wire.outside.contains(&client) { why } else { NetworkFailure::Unreachable };
        let ended = sent.into_iter().map(|call| (call, why)).chain(unsent.into_iter().map(|call| (call, NetworkFailure::Unreachable)));
        for (call, why) in ended {
            let reply =
                NetworkDelivery::Reply { to: client, from: server, number, call: call.call, request: call.request, result: Err(why) };
            self.deliveries.push_back((origin, reply));
        }
    }

    /// Closes the client's end of a connection. The client's kernel keeps retransmitting messages that a cut link blocks.
    fn close_client(&mut self, now: Micros, rng: &mut Rng, id: u64) {
        let Some(c) = self.connections.get_mut(&id) else { return };
        let peer = c.key();
        c.client_open = false;
        let was_open = c.state == ConnectionPhase::Open;
        if was_open {
            self.wire.send(now, rng, c, ConnectionEnd::Client, FlightBody::Close);
        }
        self.by_peer.remove(&peer);
        let failures = self.failures.get(&peer).map_or(0, |(n, _)| *n);
        self.back_off(peer, failures, now + RECONNECT_BACKOFF);
        if was_open { self.remove_if_unused(id) } else { self.remove_connection(id) }
    }

    /// Removes a connection once neither end needs it.
    fn remove_if_unused(&mut self, id: u64) {
        let done = self.connections.get(&id).is_some_and(|c| {
            !c.client_open
                && (!c.server_open
                    || (!c.stale
                        && c.serving.is_none()
                        && c.inbox.is_empty()
                        && !self.wire.flights.iter().any(|f| f.connection == id && f.to == c.server)))
        });
        if done {
            self.remove_connection(id);
        }
    }

    fn remove_connection(&mut self, id: u64) {
        if let Some(c) = self.connections.remove(&id)
            && c.client_open
            && self.by_peer.get(&c.key()) == Some(&id)
        {
            self.by_peer.remove(&c.key());
        }
        self.wire.flights.retain(|f| f.connection != id);
    }
}
