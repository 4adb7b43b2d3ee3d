//! One step of the cluster: an event reaches its node, and the node's effects go to the queue, the network and the observers.

use super::node::Node;
use super::{Cluster, Deferred, Event};
use crate::kafka::effect::{CallId, Channel, Effect, Effects, Incoming, Reply};
use crate::kafka::fact::Fact;
use crate::kafka::protocol::{Broken, Request, Response};
use crate::kafka::timer::Timer;
use crate::sim::network::{Delivery, Failure};
use crate::sim::rng::Rng;
use crate::sim::{Micros, NodeId, Origin};
use crate::world::command::When;
use crate::world::trace::{Cause, Entry};

impl Cluster {
    /// Takes the next event and lets its node handle it; `None` if the queue is empty.
    pub(in crate::world) fn handle_next(&mut self) -> Option<Event> {
        self.replies.clear();
        let (at, event) = self.queue.take()?;
        self.set_clock(at);
        self.step += 1;
        self.cause = Cause::Message;
        match event {
            Event::Network(event) => match self.network.owner(event) {
                Some(node) if self.is_paused(node) => self.defer(node, Deferred::Network(event)),
                _ => self.network.on_event(self.now, &mut self.network_rng, event),
            },
            Event::Timer { node, process, timer, origin } => self.timer_due(node, process, timer, origin),
            Event::Rate { node, number, origin } => {
                (self.cause, self.origin) = (Cause::Stream, origin);
                self.rate_due(node, number);
            }
            Event::Start { node, origin } => {
                (self.cause, self.origin) = (Cause::Command, origin);
                if !self.is_up(node) {
                    self.start(node);
                }
            }
            Event::Alarm { .. } => {}
        }
        Some(event)
    }

    /// Advances the clock to `at`. No event may be due before that time.
    pub(in crate::world) fn idle_to(&mut self, at: Micros) {
        assert!(self.queue.next_at().is_none_or(|next| next >= at), "no event is due before the new time");
        self.set_clock(at);
    }

    fn set_clock(&mut self, at: Micros) {
        if at > self.now {
            (self.now, self.now_since) = (at, self.step);
        }
    }

    /// How many events have been handled at the current instant.
    pub fn steps_now(&self) -> u64 {
        self.step - self.now_since
    }

    /// The position in the run of a command that is applied now.
    pub fn when(&self) -> When {
        let more_are_due = self.next_at().is_some_and(|next| next <= self.now);
        When { at: self.now, steps: more_are_due.then(|| self.steps_now()) }
    }

    /// Whether the next step comes before the position `when`.
    pub fn is_due_before(&self, when: When) -> bool {
        let done = if self.now == when.at { self.steps_now() } else { 0 };
        let is_counted = || when.steps.is_none_or(|steps| done < steps);
        self.now <= when.at && self.next_at().is_some_and(|next| next < when.at || (next == when.at && is_counted()))
    }

    /// Dispatches the next delivery and passes its facts to `observe` before any other node runs. Returns false if there is no delivery.
    pub(in crate::world) fn hand_out(&mut self, observe: &mut dyn FnMut(&Cluster, &mut Vec<Entry>)) -> bool {
        self.drain_schedule();
        let Some((origin, delivery)) = self.network.deliveries.pop_front() else { return false };
        let to = delivery.to();
        if self.is_paused(to) {
            self.defer(to, Deferred::Delivery(origin, delivery));
        } else {
            self.deliver(origin, delivery);
            self.tell(observe);
        }
        true
    }

    /// Passes the unreported facts to `observe`, which must remove them from the list.
    pub(in crate::world) fn tell(&mut self, observe: &mut dyn FnMut(&Cluster, &mut Vec<Entry>)) {
        if !self.untold.is_empty() {
            let mut facts = std::mem::take(&mut self.untold);
            observe(self, &mut facts);
            self.untold = facts;
        }
    }

    fn drain_schedule(&mut self) {
        for (at, event) in self.network.drain_schedule() {
            self.queue.put(at, Event::Network(event));
        }
    }

    pub(super) fn defer(&mut self, node: NodeId, what: Deferred) {
        if let Some(process) = self.processes.get_mut(&node) {
            process.deferred.push(what);
        }
    }

    fn timer_due(&mut self, node: NodeId, process: u64, timer: Timer, origin: Origin) {
        if self.processes.get(&node).is_none_or(|p| p.number != process || !p.up) {
            return;
        }
        if self.is_paused(node) {
            self.defer(node, Deferred::Timer(origin, timer));
            return;
        }
        self.on_timer(node, timer, origin);
    }

    fn on_timer(&mut self, node: NodeId, timer: Timer, origin: Origin) {
        (self.cause, self.origin) = (Cause::Timer(timer), origin);
        self.with_node(node, |node, now, out| node.on_timer(now, timer, out));
    }

    /// Lets a resumed process handle, in order, the inputs that were deferred while it was paused.
    pub(super) fn catch_up(&mut self, node: NodeId) {
        let deferred = self.processes.get_mut(&node).map(|p| std::mem::take(&mut p.deferred)).unwrap_or_default();
        for what in deferred {
            match what {
                Deferred::Delivery(_, Delivery::Request { ticket, .. }) if !self.network.serves(ticket) => {}
                Deferred::Delivery(origin, delivery) => self.deliver(origin, delivery),
                Deferred::Timer(origin, timer) => self.on_timer(node, timer, origin),
                Deferred::Network(event) => self.network.on_event(self.now, &mut self.network_rng, event),
                Deferred::Outside(origin, input) => {
                    self.network.set_origin(origin);
                    self.on_outside(&input);
                }
                Deferred::Refusal(origin, incoming, error) => {
                    (self.cause, self.origin) = (Cause::Message, origin);
                    self.with_node(node, |node, _, out| node.refuse(&incoming, error, out));
                }
            }
        }
    }

    fn deliver(&mut self, origin: Origin, delivery: Delivery<Request, Response>) {
        (self.cause, self.origin) = (Cause::Message, origin);
        match delivery {
            Delivery::Request { to, from, ticket, request } => {
                let incoming = Incoming { ticket, from, request };
                self.with_node(to, |node, now, out| node.on_request(now, incoming, out));
            }
            Delivery::Reply { to, from, number, call, request, result } => {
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
            Delivery::Closed { to, connection } => self.with_node(to, |node, now, out| node.on_closed(now, connection, out)),
            Delivery::Lost { to, peer, number, why } => {
                let why = broken(why);
                self.with_node(to, |node, now, out| {
                    if why != Broken::Unreachable {
                        out.fact(Fact::ConnectionLost { to: peer, why });
                    }
                    node.on_lost(now, peer, why, out);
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
        let effects = out.into_list();
        self.next_call = next_call;
        if rng != before
            && let Some(process) = self.processes.get_mut(&node)
        {
            process.rng = rng;
        }
        self.apply_effects(node, process, effects);
        self.network.woke(self.now, &mut self.network_rng, node);
        result
    }

    fn apply_effects(&mut self, node: NodeId, process: u64, mut effects: Vec<Effect>) {
        // Only facts serve as causes. Fetches and heartbeats that emit no fact pass on the origin that they received.
        let has_facts = effects.iter().any(|effect| matches!(effect, Effect::Fact(_)));
        let origin = if has_facts { Origin::Fact(self.fact_count) } else { self.origin };
        self.network.set_origin(origin);
        for effect in effects.drain(..) {
            self.apply_effect(node, process, origin, effect);
        }
        self.buffer = effects;
    }

    fn apply_effect(&mut self, node: NodeId, process: u64, origin: Origin, effect: Effect) {
        let (now, rng) = (self.now, &mut self.network_rng);
        match effect {
            Effect::Call { call, to, channel, request, timeout } => {
                self.network.call(now, rng, node, to, number(channel), call.0, request, Some(timeout));
            }
            Effect::Tell { call, to, channel, request } => {
                self.network.call(now, rng, node, to, number(channel), call.0, request, None);
            }
            Effect::Answer { ticket, response } => self.network.answer(now, rng, ticket, response),
            Effect::Hangup { ticket, close } => self.network.hang_up(now, rng, ticket, close),
            Effect::Disconnect { to, channel } => self.network.disconnect(now, rng, node, to, number(channel)),
            Effect::Wake { at, timer } => self.queue.put(at.max(now), Event::Timer { node, process, timer, origin }),
            Effect::Fact(fact) => self.add_fact(node, fact),
            Effect::Exit => self.process_ended(node),
        }
    }

    pub(super) fn add_fact(&mut self, node: NodeId, fact: Fact) {
        self.fact_count += 1;
        self.untold.push(Entry { step: self.step, at: self.now, node, cause: self.cause, origin: self.origin, fact });
    }
}

fn broken(failure: Failure) -> Broken {
    match failure {
        Failure::Unreachable => Broken::Unreachable,
        Failure::Disconnected => Broken::Disconnected,
        Failure::TimedOut => Broken::TimedOut,
    }
}

fn number(channel: Channel) -> u64 {
    match channel {
        Channel::Data => 0,
        Channel::Control => 1,
        Channel::Heartbeat => 2,
        Channel::Metadata => 3,
        Channel::Verification => 4,
        Channel::Markers => 5,
    }
}
