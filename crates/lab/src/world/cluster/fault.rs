//! Faults of single requests: of the one that a node gets next, or of one that somebody has in hand.

use crate::kafka::protocol::Api;
use super::apply::{Refusal, Requirement};
use super::{Cluster, Deferred};
use crate::kafka::effect::Incoming;
use crate::kafka::errors::ErrorCode;
use crate::kafka::fact::Fact;
use crate::kafka::fault::{Fault, Part};
use crate::sim::network::{Body, Delivery, Ticket};
use crate::sim::{Micros, NodeId, Origin, SECOND};
use crate::world::command::{Call, Command};

/// What somebody can make happen to a message in flight.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InHand {
    pub lose: Command,
    pub delay: Command,
    /// A request comes twice if its response is lost, because only its client can send it again.
    pub duplicate: Option<Command>,
}

/// How much later a message comes that somebody has in hand.
const DELAY: Micros = SECOND;

impl Cluster {
    /// The commands for a message in flight, by its number; `None` if a cut link holds it, or if no command can name its client.
    pub fn in_hand(&self, flight: u64) -> Option<InHand> {
        let flight = self.network.flights().find(|f| f.id == flight && !f.held)?;
        let (part, client, server) = match flight.body {
            Body::Request { .. } => (Part::Request, flight.from, flight.to),
            Body::Response { .. } => (Part::Response, flight.to, flight.from),
            _ => return None,
        };
        let names = (self.node_name(client), self.node_name(server));
        self.node(&names.0).ok()?;
        let command = |fault, index: usize| {
            let (client, server) = names.clone();
            Command::Fault { fault, call: Some(Call { client, server, nth: index as u32 + 1 }) }
        };
        let (Body::Request { call, .. } | Body::Response { call, .. }) = flight.body else { return None };
        let response = self.network.calls(client, server).position(|(found, _)| found == (flight.connection, call));
        let index = match part {
            Part::Request => self.network.requests(client, server).position(|(id, _)| id == flight.id),
            Part::Response => response,
        }?;
        let duplicate = response.filter(|_| part == Part::Request).map(|index| command(Fault::Lose(Part::Response), index));
        Some(InHand { lose: command(Fault::Lose(part), index), delay: command(Fault::Delay(part, DELAY), index), duplicate })
    }

    /// Does this to a request that is handed out next, unless something else has happened to it already.
    pub(in crate::world) fn inject(&mut self, ticket: Ticket, fault: Fault) {
        let Some((_, Delivery::Request { to, from, ticket: next, request })) = self.network.deliveries.front() else { return };
        if *next != ticket {
            return;
        }
        let (to, from, request) = (*to, *from, request.clone());
        self.state_fault(to, from, request.api(), fault);
        if let Fault::Delay(Part::Response, _) | Fault::Lose(Part::Response) = fault {
            return self.network.disturb_response_to(ticket, delay(fault));
        }
        self.network.deliveries.pop_front();
        match fault {
            Fault::Error(error) => self.refuse(to, Incoming { ticket, from, request }, error),
            Fault::Delay(_, by) => self.network.hold_back(self.now + by, ticket),
            Fault::Lose(_) => self.network.reset(self.now, &mut self.network_rng, ticket.connection),
        }
    }

    /// Does this to a message that travels, or that a client waits for.
    pub(super) fn disturb(&mut self, fault: Fault, call: &Call) -> Result<(), Refusal> {
        let (client, server) = (self.node(&call.client)?, self.node(&call.server)?);
        let index = call.nth as usize - 1;
        let none = |expected: fn(_) -> Requirement| self.unexpected(client, expected(self.name(server)));
        match fault {
            Fault::Delay(Part::Response, _) | Fault::Lose(Part::Response) => {
                let (found, request) = self.network.calls(client, server).nth(index).ok_or_else(|| none(Requirement::Response))?;
                let api = request.api();
                self.state_fault(server, client, api, fault);
                self.network.disturb_response(self.now, &mut self.network_rng, found, delay(fault));
            }
            _ => {
                let (found, request) = self.network.requests(client, server).nth(index).ok_or_else(|| none(Requirement::Request))?;
                let api = request.api();
                self.state_fault(server, client, api, fault);
                self.network.disturb_request(self.now, &mut self.network_rng, found, delay(fault));
            }
        }
        Ok(())
    }

    /// States a fault. What follows comes from it.
    fn state_fault(&mut self, server: NodeId, client: NodeId, api: Api, fault: Fault) {
        let origin = Origin::Fact(self.fact_count);
        self.add_fact(server, Fact::FaultInjected { api, client, fault });
        self.origin = origin;
        self.network.set_origin(origin);
    }

    fn refuse(&mut self, to: NodeId, incoming: Incoming, error: ErrorCode) {
        if self.is_paused(to) {
            self.defer(to, Deferred::Refusal(self.origin, incoming, error));
        } else {
            self.with_node(to, |node, _, out| node.refuse(&incoming, error, out));
        }
    }

    /// Forgets what is still to be handed to processes that have ended.
    pub(in crate::world) fn forget_undeliverable(&mut self) {
        let mut deliveries = std::mem::take(&mut self.network.deliveries);
        deliveries.retain(|(_, delivery)| match delivery {
            Delivery::Request { ticket, .. } => self.network.serves(*ticket),
            _ => self.is_up(delivery.to()),
        });
        self.network.deliveries = deliveries;
    }
}

/// How much later a message comes; `None` if it is lost.
fn delay(fault: Fault) -> Option<Micros> {
    if let Fault::Delay(_, by) = fault { Some(by) } else { None }
}
