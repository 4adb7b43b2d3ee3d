//! One step of the cluster: an event reaches its node, and the node's effects go to the queue, the network and the observers.

use super::node::Node;
use super::{Cluster, DeferredInput, Event};
use crate::cluster::trace::{TraceCause, TraceEntry};
use crate::kafka::broker::BrokerState;
use crate::kafka::effect::{CallId, Channel, Effect, Effects, Incoming, Reply};
use crate::kafka::fact::Fact;
use crate::kafka::protocol::{CallError, Request, Response};
use crate::kafka::timer::Timer;
use crate::language::command::When;
use crate::sim::network::{NetworkDelivery, NetworkEvent, NetworkFailure};
use crate::sim::rng::Rng;
use crate::sim::{Micros, NodeId, Origin};

impl Cluster {
    /// Takes the next event and lets its node handle it; `None` if the queue is empty.
    pub(crate) fn handle_next(&mut self) -> Option<Event> {
        self.replies.clear();
        self.failed_connects.clear();
        let (at, event) = self.queue.pop()?;
        self.set_clock(at);
        self.step += 1;
        self.cause = TraceCause::Message;
        match event {
            Event::Network(event) => match self.network.owner(event) {
                Some(node) if self.is_paused(node) => self.defer(node, DeferredInput::Network(event)),
                _ => self.on_network_event(event),
            },
            Event::Timer { node, process, timer, origin } => self.timer_due(node, process, timer, origin),
            Event::Rate { node, number, origin } => {
                (self.cause, self.origin) = (TraceCause::Stream, origin);
                self.send_next_stream_record(node, number);
            }
            Event::Start { node, origin } => {
                (self.cause, self.origin) = (TraceCause::Command, origin);
                if self.clients.contains_key(&node) {
                    // The restart fails only if someone else has started the instance.
                    _ = self.services.is_restarting(node).then(|| self.restart_instance(node));
                } else if !self.is_up(node) {
                    self.start_process(node);
                }
            }
            Event::Alarm { .. } => {}
        }
        Some(event)
    }

    fn on_network_event(&mut self, event: NetworkEvent) {
        // A broker opens its port at the end of its startup (`SocketServer.enableRequestProcessing`), so a client spends no retries on it.
        let is_starting = |server: NodeId| self.brokers.get(&server.0).is_some_and(|broker| broker.state == BrokerState::Starting);
        let is_listening = |client: NodeId, server| !(self.clients.contains_key(&client) && is_starting(server));
        self.network.on_event(self.now, &mut self.network_rng, event, &is_listening);
    }

    /// Advances the clock to `at`. No event may be due before that time.
    pub(crate) fn idle_to(&mut self, at: Micros) {
        assert!(self.queue.next_at().is_none_or(|next| next >= at), "no event is due before the new time");
        self.set_clock(at);
    }

    fn set_clock(&mut self, at: Micros) {
        if at > self.now {
            (self.now, self.steps_before_now) = (at, self.step);
        }
    }

    /// How many events have been handled at the current instant.
    pub(crate) fn steps_now(&self) -> u64 {
        self.step - self.steps_before_now
    }

    /// The current position in the run. A command that is applied now is recorded at this position.
    pub fn when(&self) -> When {
        let more_are_due = self.next_at().is_some_and(|next| next <= self.now);
        When { at: self.now, steps: more_are_due.then(|| self.steps_now()) }
    }

    /// Whether the next event is due before the run reaches the position `when`.
    pub fn is_due_before(&self, when: When) -> bool {
        let done = if self.now == when.at { self.steps_now() } else { 0 };
        let is_counted = || when.steps.is_none_or(|steps| done < steps);
        self.now <= when.at && self.next_at().is_some_and(|next| next < when.at || (next == when.at && is_counted()))
    }

    /// Dispatches the next delivery and passes its facts to `observe` before any other node runs. Returns false if there is no delivery.
    pub(crate) fn deliver_next(&mut self, observe: &mut dyn FnMut(&Cluster, &mut Vec<TraceEntry>)) -> bool {
        self.drain_schedule();
        if self.handle_service_event() {
            self.report_facts(observe);
            return true;
        }
        let Some((origin, delivery)) = self.network.deliveries.pop_front() else { return false };
        let to = delivery.receiver();
        if self.is_paused(to) {
            self.defer(to, DeferredInput::Delivery(origin, delivery));
        } else {
            self.deliver(origin, delivery);
            self.report_facts(observe);
        }
        true
    }

    /// Passes the unreported facts to `observe`, which must remove them from the list.
    pub(crate) fn report_facts(&mut self, observe: &mut dyn FnMut(&Cluster, &mut Vec<TraceEntry>)) {
        if !self.unreported_facts.is_empty() {
            let mut facts = std::mem::take(&mut self.unreported_facts);
            observe(self, &mut facts);
            self.unreported_facts = facts;
        }
    }

    fn drain_schedule(&mut self) {
        for (at, event) in self.network.drain_schedule() {
            self.queue.push(at, Event::Network(event));
        }
    }

    pub(super) fn defer(&mut self, node: NodeId, what: DeferredInput) {
        if let Some(process) = self.processes.get_mut(&node) {
            process.deferred.push(what);
        }
    }

    fn timer_due(&mut self, node: NodeId, process: u64, timer: Timer, origin: Origin) {
        if self.processes.get(&node).is_none_or(|p| p.number != process || !p.up) {
            return;
        }
        if self.is_paused(node) {
            self.defer(node, DeferredInput::Timer(origin, timer));
            return;
        }
        self.on_timer(node, timer, origin);
    }

    fn on_timer(&mut self, node: NodeId, timer: Timer, origin: Origin) {
        (self.cause, self.origin) = (TraceCause::Timer(timer), origin);
        self.with_node(node, |node, now, out| node.on_timer(now, timer, out));
    }

    /// Lets a resumed process handle, in order, the inputs that were deferred while it was paused.
    pub(super) fn handle_deferred_inputs(&mut self, node: NodeId) {
        let deferred = self.processes.get_mut(&node).map(|p| std::mem::take(&mut p.deferred)).unwrap_or_default();
        for what in deferred {
            match what {
                _ if !self.is_up(node) => break,
                DeferredInput::Delivery(_, NetworkDelivery::Request { ticket, .. }) if !self.network.is_serving(ticket) => {}
                DeferredInput::Delivery(origin, delivery) => self.deliver(origin, delivery),
                DeferredInput::Timer(origin, timer) => self.on_timer(node, timer, origin),
                DeferredInput::Network(event) => self.on_network_event(event),
                DeferredInput::Outside(origin, input) => {
                    self.network.set_origin(origin);
                    self.on_outside(&input);
                }
                DeferredInput::Refusal(origin, incoming, error) => {
                    (self.cause, self.origin) = (TraceCause::Message, origin);
                    self.with_node(node, |node, now, out| node.refuse(now, &incoming, error, out));
                }
            }
        }
    }

    fn deliver(&mut self, origin: Origin, delivery: NetworkDelivery<Request, Response>) {
        (self.cause, self.origin) = (TraceCause::Message, origin);
        match delivery {
            NetworkDelivery::Request { to, from, ticket, request } => {
                let has_quotas = self.brokers.get(&to.0).is_some_and(|broker| broker.has_client_quotas());
                let incoming = Incoming { ticket, from, request, client_id: has_quotas.then(|| self.client_id(from)).flatten() };
                self.with_node(to, |node, now, out| node.on_request(now, incoming, out));
            }
            NetworkDelivery::Reply { to, from, number, call, request, result } => {
                if let Some(time) = result.as_ref().ok().and_then(Option::as_ref).map(Response::throttle_time).filter(|time| *time > 0) {
                    self.network.extend_timeouts(to, from, number, time);
                }
                let result = match result {
                    Ok(Some(response)) if self.connections.get(&number) == Some(&(to, from)) => {
                        return self.answer_outside((to, from), number, call, &request, response);
                    }
                    Ok(Some(response)) => Ok(response),
                    Ok(None) => Ok(Response::Written),
                    Err(failure) => Err(broken(failure)),
                };
                let reply = Reply { call: CallId(call), from, request, result };
                self.with_node(to, |node, now, out| node.on_reply(now, reply, out));
            }
            NetworkDelivery::Closed { to, connection } => self.with_node(to, |node, now, out| node.on_closed(now, connection, out)),
            NetworkDelivery::Lost { to, peer, number, why } => {
                let why = broken(why);
                self.failed_connects.extend((why == CallError::Unreachable).then_some((to, peer)));
                self.with_node(to, |node, now, out| {
                    if why != CallError::Unreachable {
                        out.fact(Fact::ConnectionLost { to: peer, why });
                    }
                    node.on_connection_lost(now, peer, why, out);
                });
                self.connection_lost(to, number);
            }
        }
    }

    /// Calls a node's state machine and applies the effects.
    pub(super) fn with_node(&mut self, node: NodeId, handler: impl FnOnce(Node<'_>, Micros, &mut Effects)) {
        self.act(node, |cluster, now, out| {
            if let Some(node) = cluster.node_mut(node) {
                handler(node, now, out);
            }
        });
    }

    /// Calls `handler` on behalf of a node and applies the effects.
    pub(super) fn act<T>(&mut self, node: NodeId, handler: impl FnOnce(&mut Cluster, Micros, &mut Effects) -> T) -> T {
        let (mut rng, process) = match self.processes.get(&node) {
            Some(process) => (process.rng.clone(), process.number),
            None => (Rng::stream(self.seed, "stranger"), 0),
        };
        let before = rng.clone();
        let mut next_call = self.next_call;
        let mut out = Effects::new(&mut rng, &mut next_call, std::mem::take(&mut self.buffer));
        let result = handler(self, self.now, &mut out);
        let effects = out.into_vec();
        self.next_call = next_call;
        if rng != before
            && let Some(process) = self.processes.get_mut(&node)
        {
            process.rng = rng;
        }
        self.apply_effects(node, process, effects);
        self.watch_metadata(node);
        result
    }

    fn apply_effects(&mut self, node: NodeId, process: u64, mut effects: Vec<Effect>) {
        // Most fetches and heartbeats emit no fact. In that case, the node's outgoing messages inherit the origin of its input.
        let has_facts = effects.iter().any(|effect| matches!(effect, Effect::Fact(_)));
        let origin = if has_facts { Origin::Fact(self.fact_count) } else { self.origin };
        self.network.set_origin(origin);
        for effect in effects.drain(..) {
            self.apply_effect(node, process, origin, effect);
        }
        self.buffer = effects;
    }

    fn apply_effect(&mut self, node: NodeId, process: u64, origin: Origin, effect: Effect) {
        // A broker only forwards the requests of clients.
        if let Effect::Call { request, .. } = &effect
            && matches!(**request, Request::Admin(_))
            && !self.brokers.contains_key(&node.0)
        {
            self.note_requested_removals(request);
        }
        let (now, rng) = (self.now, &mut self.network_rng);
        match effect {
            Effect::Call { call, to, channel, request, timeout } => {
                self.network.call(now, rng, node, to, channel_number(channel), call.0, request, Some(timeout));
                // Servers reach controllers through an `InterBrokerSendThread`, and so they don't wait long for one that is silent.
                if self.controllers.contains_key(&to.0) && !self.clients.contains_key(&node) {
                    self.network.time_unsent_call(now, node, to, channel_number(channel));
                }
            }
            Effect::SendOneWay { call, to, channel, request } => {
                self.network.call(now, rng, node, to, channel_number(channel), call.0, request, None);
            }
            Effect::Respond { ticket, response } => self.network.respond(now, rng, ticket, response),
            Effect::EndWithoutResponse { ticket, close } => self.network.end_without_response(now, rng, ticket, close),
            Effect::CancelConnect { to, channel } => self.network.cancel_connect(now, rng, node, to, channel_number(channel)),
            Effect::Sleep { until, unless_connecting } => {
                let stays_awake = unless_connecting && self.network.is_connecting(node);
                self.network.sleep(now, rng, node, if stays_awake { now } else { until });
            }
            Effect::SetTimer { at, timer } => self.queue.push(at.max(now), Event::Timer { node, process, timer, origin }),
            Effect::Fact(fact @ Fact::ControllerActivated { epoch }) => {
                self.add_fact(node, fact);
                self.report_inherited_changes(node, epoch);
            }
            Effect::Fact(fact) => self.add_fact(node, fact),
            Effect::Exit => self.process_ended(node),
        }
    }

    /// Reports the changes that a controller has committed by becoming active, such as the deletion of a topic. Its predecessor had
    /// replicated them, but did not live to see them committed.
    fn report_inherited_changes(&mut self, node: NodeId, epoch: i32) {
        let mut facts = Vec::from_iter(self.controllers.iter_mut().flat_map(|(_, controller)| controller.take_unreported_facts(epoch)));
        facts.retain(|fact| self.controllers.get(&node.0).is_some_and(|successor| fact.is_in_log_of(successor)));
        facts.into_iter().for_each(|unreported| self.add_fact(node, unreported.fact));
    }

    pub(crate) fn add_fact(&mut self, node: NodeId, fact: Fact) {
        if let Fact::LinkHealed { from, to } = fact {
            self.disturbed_links.insert((from, to), self.now);
        }
        self.services.on_fact(node, &fact);
        let outdated = self.requested_removals.on_fact(&fact);
        self.fact_count += 1;
        self.unreported_facts.push(TraceEntry { step: self.step, at: self.now, node, cause: self.cause, origin: self.origin, fact });
        if let Some(outdated) = outdated {
            self.add_fact(node, outdated);
        }
    }
}

fn broken(failure: NetworkFailure) -> CallError {
    match failure {
        NetworkFailure::Unreachable => CallError::Unreachable,
        NetworkFailure::Disconnected => CallError::Disconnected,
        NetworkFailure::TimedOut => CallError::TimedOut,
    }
}

fn channel_number(channel: Channel) -> u64 {
    match channel {
        Channel::Data => 0,
        Channel::Control => 1,
        Channel::Heartbeat => 2,
        Channel::Metadata => 3,
        Channel::Verification => 4,
        Channel::Markers => 5,
    }
}
