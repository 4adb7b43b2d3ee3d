//! Tests the network layer in isolation with random requests, responses, cuts, crashes and restarts.
//!
//! All higher layers rely on two guarantees: a request reaches its server at most once, and its caller gets exactly one result, either a
//! response or an error.

use kafka_sim::sim::network::{Network, NetworkDelivery, NetworkEvent, NetworkLink, Ticket};
use kafka_sim::sim::queue::Queue;
use kafka_sim::sim::rng::Rng;
use kafka_sim::sim::{EPOCH, MILLISECOND, Micros, NodeId, SECOND};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

const NODES: u64 = 4;
const ACTIONS_PER_RUN: u32 = 3_000;

#[derive(Default)]
struct Host {
    network: Network<u64, u64>,
    queue: Queue<NetworkEvent>,
    up: BTreeSet<NodeId>,
    /// The node that made each call. Entries are removed when that node's process dies.
    callers: BTreeMap<u64, NodeId>,
    reached: BTreeMap<u64, u32>,
    ended: BTreeMap<u64, u32>,
    /// Requests that have not been answered yet.
    held: Vec<(Ticket, u64)>,
}

impl Host {
    fn drain(&mut self, now: Micros, rng: &mut Rng) {
        loop {
            for (at, event) in self.network.drain_schedule() {
                self.queue.push(at.max(now), event);
            }
            let Some((_, delivery)) = self.network.deliveries.pop_front() else { return };
            match delivery {
                NetworkDelivery::Request { to, ticket, request, .. } => {
                    assert!(self.up.contains(&to), "request {request} was delivered to a dead process");
                    *self.reached.entry(*request).or_default() += 1;
                    match rng.below(4) {
                        0 => self.held.push((ticket, *request)),
                        1 => self.network.end_without_response(now, rng, ticket, true),
                        _ => self.network.respond(now, rng, ticket, *request),
                    }
                }
                NetworkDelivery::Reply { to, call, request, result, .. } => {
                    assert_eq!(self.callers.get(&call), Some(&to), "the reply of call {call} went to the wrong process");
                    assert!(result.is_err() || result == Ok(Some(*request)), "call {call} got the response to another call");
                    let ends = self.ended.entry(call).or_default();
                    *ends += 1;
                    assert_eq!(*ends, 1, "call {call} ended twice");
                }
                NetworkDelivery::Lost { .. } | NetworkDelivery::Closed { .. } => {}
            }
        }
    }

    fn run_until(&mut self, until: Micros, rng: &mut Rng) {
        while self.queue.next_at().is_some_and(|at| at <= until) {
            let Some((now, event)) = self.queue.pop() else { return };
            self.network.on_event(now, rng, event, &|_, _| true);
            self.drain(now, rng);
        }
    }
}

fn storm(seed: u64) -> (usize, usize) {
    let (mut rng, mut chance) = (Rng::stream(seed, "acts"), Rng::stream(seed, "network"));
    let mut host = Host::default();
    let node = |rng: &mut Rng| NodeId(1 + rng.below(NODES) as i32);
    for id in 1..=NODES as i32 {
        host.network.mark_running(EPOCH, NodeId(id));
        host.up.insert(NodeId(id));
    }
    let mut now = EPOCH;
    let mut calls = 0;
    for _ in 0..ACTIONS_PER_RUN {
        now += rng.up_to(200 * MILLISECOND);
        host.run_until(now, &mut chance);
        let (a, b) = (node(&mut rng), node(&mut rng));
        match rng.below(20) {
            0 => host.network.set_link(now, a, b, NetworkLink { cut: true, ..host.network.link(a, b) }),
            1..=3 => host.network.set_link(now, a, b, NetworkLink { cut: false, ..host.network.link(a, b) }),
            4 if host.up.remove(&a) => {
                if rng.ratio(1, 2) {
                    host.network.lose_power(a);
                } else {
                    host.network.mark_stopped(now, &mut chance, a);
                }
                // The calls of a dead process end without a reply.
                host.callers.retain(|_, caller| *caller != a);
            }
            5..=7 if host.up.insert(a) => host.network.mark_running(now, a),
            8 if !host.held.is_empty() => {
                let (ticket, request) = host.held.swap_remove(rng.below(host.held.len() as u64) as usize);
                host.network.respond(now, &mut chance, ticket, request);
            }
            _ if a != b && host.up.contains(&a) => {
                calls += 1;
                host.callers.insert(calls, a);
                let number = rng.below(2);
                host.network.call(now, &mut chance, a, b, number, calls, Rc::new(calls), Some(5 * SECOND));
            }
            _ => {}
        }
        host.drain(now, &mut chance);
    }
    // Heal all links, so that every call ends with a response or a timeout.
    for a in 1..=NODES as i32 {
        for b in 1..=NODES as i32 {
            let link = NetworkLink { cut: false, ..host.network.link(NodeId(a), NodeId(b)) };
            host.network.set_link(now, NodeId(a), NodeId(b), link);
        }
    }
    host.drain(now, &mut chance);
    host.run_until(now + 600 * SECOND, &mut chance);
    for call in 1..=calls {
        let times = host.reached.get(&call).copied().unwrap_or(0);
        assert!(times <= 1, "seed {seed}: request {call} was delivered {times} times");
        if host.callers.contains_key(&call) {
            let ends = host.ended.get(&call).copied().unwrap_or(0);
            assert_eq!(ends, 1, "seed {seed}: call {call} ended {ends} times");
        }
    }
    (host.reached.len(), host.ended.len())
}

#[test]
fn a_request_is_delivered_once_or_its_caller_gets_an_error() {
    let (mut reached, mut ended) = (0, 0);
    for seed in 0..40 {
        let (r, e) = storm(seed);
        reached += r;
        ended += e;
    }
    assert!(reached > 10_000 && ended > 10_000, "the storms did too little: {reached} requests delivered, {ended} calls ended");
}
