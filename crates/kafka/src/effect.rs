//! Side effects of a node. Every handler receives an [`Effects`], which is its only way to affect anything outside its node.

use crate::fact::Fact;
use crate::protocol::group::GroupResponse;
use crate::protocol::{CallError, Request, Response};
use crate::sim::network::Ticket;
use crate::sim::rng::Rng;
use crate::sim::{Micros, NodeId};
use crate::timer::Timer;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// Selects one of a node's connections to a peer. Each channel is a separate TCP connection, which returns responses in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Channel {
    /// The connection from a client to a broker, or from a replica fetcher to a leader.
    Data,
    /// The connection from a consumer to its group coordinator. Brokers use this channel for AlterPartition and for forwarded requests.
    Control,
    /// A broker's heartbeats to the controller.
    Heartbeat,
    /// A broker's fetches of the metadata log.
    Metadata,
    /// A broker's requests to a transaction coordinator to verify or add partitions.
    Verification,
    /// A transaction coordinator's WriteTxnMarkers requests.
    Markers,
}

/// Identifies a request on the sender's side, so that the sender can match the [`Reply`] to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct CallId(pub u64);

/// A request received by a node.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Incoming {
    /// The handle used to respond to this request.
    pub ticket: Ticket,
    pub from: NodeId,
    pub request: Rc<Request>,
    /// The `client.id` in the request's header. It is filled in only for a broker that has client quotas.
    pub client_id: Option<Rc<str>>,
}

/// The result of a call, together with the original request.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Reply {
    pub call: CallId,
    /// The peer that the request was sent to.
    pub from: NodeId,
    pub request: Rc<Request>,
    /// The response, or the connection error.
    pub result: Result<Response, CallError>,
}

impl Reply {
    /// Returns the response if it is a group coordinator's response, and `None` otherwise.
    pub(crate) fn group_response(&self) -> Option<&GroupResponse> {
        match &self.result {
            Ok(Response::Group(answer)) => Some(answer),
            _ => None,
        }
    }
}

/// An action that a node's handler asks the simulation to perform.
#[derive(Clone, Debug)]
pub enum Effect {
    /// Send a request, opening a connection if there is none. The node gets a [`Reply`] even if the request fails.
    Call { call: CallId, to: NodeId, channel: Channel, request: Rc<Request>, timeout: Micros },
    /// Send a request that gets no response (acks=0). The [`Reply`] comes as soon as the request is written to the socket.
    SendOneWay { call: CallId, to: NodeId, channel: Channel, request: Rc<Request> },
    /// Respond to a request.
    Respond { ticket: Ticket, response: Response },
    /// End a request without a response. If `close` is true, also close the connection. A broker rejects an acks=0 request by closing the
    /// connection.
    EndWithoutResponse { ticket: Ticket, close: bool },
    /// Give up the connection to a peer if it is not established yet; its calls fail as never sent.
    CancelConnect { to: NodeId, channel: Channel },
    /// Time out this node's overdue calls, and time out no others before `until` or its next `Sleep`. With `unless_connecting`, the node
    /// stays awake if one of its TCP connections is not established yet.
    Sleep { until: Micros, unless_connecting: bool },
    /// Set a timer on this node.
    SetTimer { at: Micros, timer: Timer },
    /// Report a fact to the observers.
    Fact(Fact),
    /// End this process: a controlled shutdown is complete, or a client has closed.
    Exit,
}

/// Collects the effects of one handler call, and provides the handler with random numbers.
pub struct Effects<'a> {
    /// The node's random number generator.
    pub(crate) rng: &'a mut Rng,
    next_call: &'a mut u64,
    list: Vec<Effect>,
}

impl<'a> Effects<'a> {
    /// Creates an empty collector. `next_call` is the world's call id counter; `list` is an empty buffer to reuse.
    pub fn new(rng: &'a mut Rng, next_call: &'a mut u64, list: Vec<Effect>) -> Self {
        Effects { rng, next_call, list }
    }

    fn call_id(&mut self) -> CallId {
        *self.next_call += 1;
        CallId(*self.next_call)
    }

    /// Sends a request. The call fails if no response arrives within `timeout`.
    pub(crate) fn call(&mut self, to: NodeId, channel: Channel, request: Request, timeout: Micros) -> CallId {
        let call = self.call_id();
        self.list.push(Effect::Call { call, to, channel, request: Rc::new(request), timeout });
        call
    }

    /// Sends a request that gets no response; the reply is [`Response::Written`].
    pub(crate) fn send_one_way(&mut self, to: NodeId, channel: Channel, request: Request) -> CallId {
        let call = self.call_id();
        self.list.push(Effect::SendOneWay { call, to, channel, request: Rc::new(request) });
        call
    }

    /// Sends the response to the request that `ticket` identifies.
    pub fn respond(&mut self, ticket: Ticket, response: Response) {
        self.list.push(Effect::Respond { ticket, response });
    }

    /// Ends a request without a response. If `close` is true, also closes the request's connection.
    pub(crate) fn end_without_response(&mut self, ticket: Ticket, close: bool) {
        self.list.push(Effect::EndWithoutResponse { ticket, close });
    }

    pub(crate) fn cancel_connect(&mut self, to: NodeId, channel: Channel) {
        self.list.push(Effect::CancelConnect { to, channel });
    }

    /// Whether the handler has sent a request so far.
    pub(crate) fn has_call(&self) -> bool {
        self.list.iter().any(|effect| matches!(effect, Effect::Call { .. } | Effect::SendOneWay { .. }))
    }

    pub(crate) fn sleep(&mut self, until: Micros, unless_connecting: bool) {
        self.list.push(Effect::Sleep { until, unless_connecting });
    }

    /// Sets a timer that fires at time `at`.
    pub(crate) fn set_timer(&mut self, at: Micros, timer: Timer) {
        self.list.push(Effect::SetTimer { at, timer });
    }

    /// Reports a fact to the observers.
    pub fn fact(&mut self, fact: Fact) {
        self.list.push(Effect::Fact(fact));
    }

    /// Ends this node's process.
    pub fn exit(&mut self) {
        self.list.push(Effect::Exit);
    }

    /// Returns the collected effects in the order in which they were added.
    pub fn into_vec(self) -> Vec<Effect> {
        self.list
    }
}
