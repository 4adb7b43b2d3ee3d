//! What a node can do: every handler gets [`Effects`] and changes the world outside its node through nothing else.

use crate::fact::Fact;
use crate::protocol::group::GroupResponse;
use crate::protocol::{Broken, Request, Response};
use crate::timer::Timer;
use crate::sim::network::Ticket;
use crate::sim::rng::Rng;
use crate::sim::{Micros, NodeId};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// Which connection to a peer a request uses. Each is one TCP connection, which returns responses in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Channel {
    /// A client's connection to a broker, and a replica fetcher's to a leader.
    Data,
    /// A consumer's connection to its group coordinator, and a broker's for AlterPartition and forwarded requests.
    Control,
    /// A broker's heartbeats to the controller.
    Heartbeat,
    /// A broker's fetches of the metadata log.
    Metadata,
    /// A broker's questions to a transaction coordinator.
    Verification,
    /// A transaction coordinator's markers.
    Markers,
}

/// Identifies a call on the caller's side.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct CallId(pub u64);

/// A request as its receiver gets it.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Incoming {
    /// What the response goes to.
    pub ticket: Ticket,
    pub from: NodeId,
    pub request: Rc<Request>,
}

/// How a call ended, with the request that it belongs to.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Reply {
    pub call: CallId,
    /// The peer that was called.
    pub from: NodeId,
    pub request: Rc<Request>,
    /// The response, or how the connection broke.
    pub result: Result<Response, Broken>,
}

impl Reply {
    /// The response of a group coordinator, if this is one.
    pub fn group(&self) -> Option<&GroupResponse> {
        match &self.result {
            Ok(Response::Group(answer)) => Some(answer),
            _ => None,
        }
    }
}

#[derive(Clone, Debug)]
pub enum Effect {
    /// Send a request; a [`Reply`] comes back in any case. Opens a connection if there is none.
    Call { call: CallId, to: NodeId, channel: Channel, request: Rc<Request>, timeout: Micros },
    /// Send a request that gets no response (acks=0). The [`Reply`] comes as soon as the request is written to the socket.
    Tell { call: CallId, to: NodeId, channel: Channel, request: Rc<Request> },
    /// Respond to a request.
    Answer { ticket: Ticket, response: Response },
    /// End a request without a response; with `close`, also close its connection, which is how a broker refuses acks=0.
    Hangup { ticket: Ticket, close: bool },
    /// Close the connection to a peer; calls on it break.
    Disconnect { to: NodeId, channel: Channel },
    /// Set a timer of this node.
    Wake { at: Micros, timer: Timer },
    /// State what happened.
    Fact(Fact),
    /// End this process: a controlled shutdown is complete, or a client has closed.
    Exit,
}

/// Collects the effects of one handler, and is its source of randomness.
pub struct Effects<'a> {
    /// The node's own random numbers.
    pub rng: &'a mut Rng,
    next_call: &'a mut u64,
    list: Vec<Effect>,
}

impl<'a> Effects<'a> {
    /// `next_call` is the world's counter of calls; `list` is an empty buffer to reuse.
    pub fn new(rng: &'a mut Rng, next_call: &'a mut u64, list: Vec<Effect>) -> Self {
        Effects { rng, next_call, list }
    }

    fn call_id(&mut self) -> CallId {
        *self.next_call += 1;
        CallId(*self.next_call)
    }

    /// Sends a request; the call breaks after `timeout`.
    pub fn call(&mut self, to: NodeId, channel: Channel, request: Request, timeout: Micros) -> CallId {
        let call = self.call_id();
        self.list.push(Effect::Call { call, to, channel, request: Rc::new(request), timeout });
        call
    }

    /// Sends a request that gets no response; the reply is [`Response::Written`].
    pub fn tell(&mut self, to: NodeId, channel: Channel, request: Request) -> CallId {
        let call = self.call_id();
        self.list.push(Effect::Tell { call, to, channel, request: Rc::new(request) });
        call
    }

    /// Responds to a request.
    pub fn answer(&mut self, ticket: Ticket, response: Response) {
        self.list.push(Effect::Answer { ticket, response });
    }

    /// Ends a request without a response, and with `close` also its connection.
    pub fn hang_up(&mut self, ticket: Ticket, close: bool) {
        self.list.push(Effect::Hangup { ticket, close });
    }

    /// Closes the connection to a peer.
    pub fn disconnect(&mut self, to: NodeId, channel: Channel) {
        self.list.push(Effect::Disconnect { to, channel });
    }

    /// Sets a timer.
    pub fn wake(&mut self, at: Micros, timer: Timer) {
        self.list.push(Effect::Wake { at, timer });
    }

    /// States what happened.
    pub fn fact(&mut self, fact: Fact) {
        self.list.push(Effect::Fact(fact));
    }

    pub fn exit(&mut self) {
        self.list.push(Effect::Exit);
    }

    /// The effects, in order.
    pub fn into_list(self) -> Vec<Effect> {
        self.list
    }
}
