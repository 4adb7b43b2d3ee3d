//! Injects faults into individual messages. The target is either the next request to be delivered, or an in-flight message that the user
//! selected.

use super::apply::{Refusal, Requirement};
use super::{Cluster, DeferredInput};
use crate::kafka::effect::Incoming;
use crate::kafka::errors::ErrorCode;
use crate::kafka::fact::Fact;
use crate::kafka::fault::{CallPart, RequestFault};
use crate::kafka::protocol::Api;
use crate::language::command::{Command, RequestSelector};
use crate::sim::network::{FlightBody, NetworkDelivery, Ticket};
use crate::sim::{Micros, NodeId, Origin, SECOND};

/// The commands that inject a fault into one message in flight.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MessageFaultCommands {
    pub lose: Command,
    pub delay: Command,
    /// The command that duplicates a request. It drops the response, so that the client resends the request. `None` if the message is a
    /// response.
    pub duplicate: Option<Command>,
}

/// The delay that [`MessageFaultCommands::delay`] adds to a message.
const INJECTED_DELAY: Micros = SECOND;

impl Cluster {
    /// Returns the commands that inject faults into the in-flight message with this id. Returns `None` if the message is stuck on a cut
    /// network link, or if commands cannot refer to its client.
    pub fn fault_commands_for(&self, flight: u64) -> Option<MessageFaultCommands> {
        let flight = self.network.flights().find(|f| f.id == flight && !f.held)?;
        let (part, client, server) = match flight.body {
            FlightBody::Request { .. } => (CallPart::Request, flight.from, flight.to),
            FlightBody::Response { .. } => (CallPart::Response, flight.to, flight.from),
            _ => return None,
        };
        let names = (self.node_name(client), self.node_name(server));
        self.node(&names.0).ok()?;
        let command = |fault, index: usize| {
            let (client, server) = names.clone();
            Command::Fault { fault, call: Some(RequestSelector { client, server, nth: index as u32 + 1 }) }
        };
        let (FlightBody::Request { call, .. } | FlightBody::Response { call, .. }) = flight.body else { return None };
        let response = self.network.pending_calls(client, server).position(|(found, _)| found == (flight.connection, call));
        let index = match part {
            CallPart::Request => self.network.requests_in_flight(client, server).position(|(id, _)| id == flight.id),
            CallPart::Response => response,
        }?;
        let duplicate = response.filter(|_| part == CallPart::Request).map(|index| command(RequestFault::Lose(CallPart::Response), index));
        Some(MessageFaultCommands {
            lose: command(RequestFault::Lose(part), index),
            delay: command(RequestFault::Delay(part, INJECTED_DELAY), index),
            duplicate,
        })
    }

    /// Injects a fault into the request with this ticket. Does nothing unless that request is the next message to be delivered.
    pub(crate) fn inject(&mut self, ticket: Ticket, fault: RequestFault) {
        let Some((_, NetworkDelivery::Request { to, from, ticket: next, request })) = self.network.deliveries.front() else { return };
        if *next != ticket {
            return;
        }
        let (to, from, request) = (*to, *from, request.clone());
        self.emit_fault(to, from, request.api(), fault);
        if let RequestFault::Delay(CallPart::Response, _) | RequestFault::Lose(CallPart::Response) = fault {
            return self.network.inject_response_fault_for_ticket(ticket, delay(fault));
        }
        self.network.deliveries.pop_front();
        match fault {
            RequestFault::Error(error) => self.refuse(to, Incoming { ticket, from, request, client_id: None }, error),
            RequestFault::Delay(_, by) => self.network.delay_request_until(self.now + by, ticket),
            RequestFault::Lose(_) => self.network.reset(self.now, &mut self.network_rng, ticket.connection),
        }
    }

    /// Injects a fault into a request in flight, or into a response that a client is waiting for.
    pub(super) fn inject_in_flight(&mut self, fault: RequestFault, call: &RequestSelector) -> Result<(), Refusal> {
        let (client, server) = (self.node(&call.client)?, self.node(&call.server)?);
        let index = call.nth as usize - 1;
        let none = |expected: fn(_) -> Requirement| self.requirement_refusal(client, expected(self.name(server)));
        match fault {
            RequestFault::Delay(CallPart::Response, _) | RequestFault::Lose(CallPart::Response) => {
                let (found, request) = self.network.pending_calls(client, server).nth(index).ok_or_else(|| none(Requirement::Response))?;
                let api = request.api();
                self.emit_fault(server, client, api, fault);
                self.network.inject_response_fault(self.now, &mut self.network_rng, found, delay(fault));
            }
            _ => {
                let (found, request) =
                    self.network.requests_in_flight(client, server).nth(index).ok_or_else(|| none(Requirement::Request))?;
                let api = request.api();
                self.emit_fault(server, client, api, fault);
                self.network.inject_request_fault(self.now, &mut self.network_rng, found, delay(fault));
            }
        }
        Ok(())
    }

    /// Emits a `FaultInjected` fact and makes it the origin of subsequent facts and messages.
    fn emit_fault(&mut self, server: NodeId, client: NodeId, api: Api, fault: RequestFault) {
        let origin = Origin::Fact(self.fact_count);
        let delay = if let RequestFault::Delay(_, by) = fault { by } else { 0 };
        self.disturbed_links.insert((client, server), self.now.saturating_add(delay));
        self.add_fact(server, Fact::FaultInjected { api, client, fault });
        self.origin = origin;
        self.network.set_origin(origin);
    }

    fn refuse(&mut self, to: NodeId, incoming: Incoming, error: ErrorCode) {
        if self.is_paused(to) {
            self.defer(to, DeferredInput::Refusal(self.origin, incoming, error));
        } else {
            self.with_node(to, |node, now, out| node.refuse(now, &incoming, error, out));
        }
    }

    /// Drops the pending deliveries to processes that have exited.
    pub(crate) fn drop_undeliverable(&mut self) {
        let mut deliveries = std::mem::take(&mut self.network.deliveries);
        deliveries.retain(|(_, delivery)| match delivery {
            NetworkDelivery::Request { ticket, .. } => self.network.is_serving(*ticket),
            _ => self.is_up(delivery.receiver()),
        });
        self.network.deliveries = deliveries;
    }
}

/// The delay that a fault adds to a message, or `None` if the message is lost.
fn delay(fault: RequestFault) -> Option<Micros> {
    if let RequestFault::Delay(_, by) = fault { Some(by) } else { None }
}
