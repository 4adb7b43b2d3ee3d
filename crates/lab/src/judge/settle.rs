//! Lets a fork of a run come to rest, so that its verdicts do not depend on the instant at which it was stopped.

use super::history::{Contents, Event, Op, Write};
use super::promises::waits::{self, End, Wait};
use super::verdict::Harm;
use super::{Judgement, Recorder};
use crate::cluster::{ADMIN, ClientNode, FIRST_CLIENT};
use crate::kafka::broker::BrokerState;
use crate::kafka::protocol::Api;
use crate::kafka::record::RecordId;
use crate::language::command::{Command, Promise};
use crate::sim::network::NetworkLink;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::World;

/// The cluster counts as stuck after this long without progress. That is longer than a write or a session lasts by default.
const MAX_QUIET_DURATION: Micros = 130 * SECOND;
/// Offset commits and other chatter stay below this.
const MIN_COPIED_BYTES: i64 = 1 << 20;
/// The intervals between two checks double from the first to the second, because a check takes time in proportion to the history.
const MIN_CHECK_INTERVAL: Micros = 50 * MILLISECOND;
const MAX_CHECK_INTERVAL: Micros = 4 * SECOND;
/// Settling ends after this many steps, so that a verdict takes at most a few seconds.
const MAX_STEPS: u64 = 2_000_000;

/// A run after it has settled.
#[derive(Clone, Debug)]
pub struct Settled {
    pub world: World,
    pub recorder: Recorder,
    /// The commands that ended the streams and the faults, each with its time.
    pub repairs: Vec<(Micros, Command)>,
}

/// Stops the streams, and lets a failover and the time limits of `promises` pass while anything waits.
/// Then it ends all faults, starts the servers and the
/// simulated clients that were killed, and runs until nothing is pending. Real clients stay silent, because they can't be forked.
pub fn settle(world: World, recorder: Recorder, promises: &[Promise]) -> Settled {
    let mut run = Settled { world, recorder, repairs: Vec::new() };
    run.record();
    let (end, last_step) = (run.world.now, run.world.step + MAX_STEPS);
    run.recorder.history.ended_at = Some(end);
    let streams = run.world.producers().filter(|(_, producer)| producer.has_stream());
    let stops = Vec::from_iter(streams.map(|(_, producer)| Command::RateOff { producer: producer.name.clone() }));
    let cancel = run.world.deferred_lines().next().map(|_| Command::Off(None));
    cancel.into_iter().chain(stops).for_each(|command| run.apply(command));

    // An election that is due can still lose records.
    let failover = end + 2 * run.world.session_timeout();
    run.run_while(last_step, |run| run.has_server_fault().then_some(failover));
    for promise in promises {
        let Some((harm, limit)) = promise.time_limit() else { continue };
        let deadline = end.saturating_add(limit).saturating_add(1);
        run.run_while(last_step, |run| (run.has_blocked_send() || run.judgement().has_open_wait(Some(harm))).then_some(deadline));
    }
    run.record_blocked_sends();
    run.recorder.history.healed_at = Some(run.world.now);
    run.heal();
    let healed_at = run.world.now.max(run.recorder.remarks.delayed_until);
    let copied = |world: &World| world.brokers.values().map(|broker| broker.traffic.0.replication_bytes_in).sum::<i64>();
    let mut copy = (copied(&run.world), healed_at);
    run.run_while(last_step, |run| {
        // A broker that was still shutting down can be started only now.
        let is_starting = run.start_stopped_servers();
        let is_progress = |event: &&Event| matches!(event.op, Op::Ack { .. } | Op::Fail { .. } | Op::Deliver { .. } | Op::Log { .. });
        let progress_at = run.recorder.history.events.iter().rfind(is_progress).map_or(healed_at, |event| event.at.max(healed_at));
        // Copying a long log is progress for the clients that wait for it.
        if copied(&run.world) - copy.0 > MIN_COPIED_BYTES {
            copy = (copied(&run.world), if run.judgement().is_waiting() { run.world.now } else { copy.1 });
        }
        (is_starting || !run.is_at_rest() || run.judgement().is_waiting()).then_some(progress_at.max(copy.1) + MAX_QUIET_DURATION)
    });
    run
}

impl Settled {
    pub fn judgement(&self) -> Judgement<'_> {
        Judgement::new(&self.recorder, &self.world)
    }

    fn record(&mut self) {
        let facts = self.world.drain_facts();
        self.recorder.on_facts(&self.world, &facts);
    }

    /// Applies a command if it is possible.
    fn apply(&mut self, command: Command) {
        if self.world.apply(&command).is_ok() {
            self.repairs.push((self.world.now, command));
            self.record();
        }
    }

    /// Runs as long as `deadline` returns a time that has not come.
    fn run_while(&mut self, last_step: u64, mut deadline: impl FnMut(&mut Settled) -> Option<Micros>) {
        let mut interval = MIN_CHECK_INTERVAL;
        while let Some(deadline) = deadline(self).filter(|deadline| self.world.now < *deadline && self.world.step < last_step) {
            let until = deadline.min(self.world.now + interval);
            while self.world.step < last_step && self.world.step_until(until) {}
            self.record();
            interval = MAX_CHECK_INTERVAL.min(interval * 2);
        }
    }

    fn heal(&mut self) {
        let world = &self.world;
        let name = |node: &NodeId| world.node_name(*node);
        let mut commands =
            Vec::from_iter(world.network.changed_links().any(|(_, link)| link.cut).then_some(Command::Heal { between: None }));
        for ((from, to), link) in world.network.changed_links().filter(|((from, to), _)| from < to && ![*from, *to].contains(&ADMIN)) {
            let usual = world.network.default_link(*from, *to);
            if self.is_slow((*from, *to), link) {
                commands.push(Command::Slow { from: name(from), to: name(to), latency: usual.latency, jitter: usual.jitter, loss: None });
            }
        }
        for node in world.servers().chain(world.clients.keys().copied()).filter(|node| world.is_paused(*node)) {
            commands.push(Command::Resume { node: name(&node) });
        }
        for (id, _) in world.brokers.iter().filter(|(_, broker)| broker.disk.latency > 0) {
            commands.push(Command::disk_latency(name(&NodeId(*id)), 0));
        }
        for (id, _) in world.brokers.iter().filter(|(_, broker)| broker.disk.has_been_full()) {
            commands.push(Command::Disk { nodes: vec![name(&NodeId(*id))], latency: None, size: Some(None), rate: None });
        }
        let mut restarts = Vec::new();
        for (node, client) in world.clients.iter() {
            match client {
                ClientNode::Outside(_) | ClientNode::Producer(_) => {}
                _ if !world.is_up(*node) => restarts.extend(client.to_command().filter(|_| self.recorder.remarks.killed.contains(node))),
                ClientNode::Consumer(consumer) if consumer.client.is_polling() => {}
                ClientNode::Share(member) if member.client.is_polling() => {}
                _ => commands.push(Command::Poll { consumer: world.name(*node), on: true }),
            }
        }
        commands.into_iter().chain(restarts).for_each(|command| self.apply(command));
    }

    /// Starts each server that is down, once. Returns whether there was one.
    fn start_stopped_servers(&mut self) -> bool {
        let stopped = self.world.servers().filter(|node| !self.world.is_up(*node));
        let starts = stopped.map(|node| Command::Start { node: self.world.node_name(node), configs: Vec::new() });
        let starts = Vec::from_iter(starts.filter(|start| self.repairs.iter().all(|(_, repair)| repair != start)));
        let before = self.repairs.len();
        starts.into_iter().for_each(|command| self.apply(command));
        self.repairs.len() > before
    }

    /// Whether all replicas are in sync, and no write is on its way.
    fn is_at_rest(&self) -> bool {
        let world = &self.world;
        let is_write = |api: Api| matches!(api, Api::Produce | Api::EndTxn | Api::WriteTxnMarkers | Api::TxnOffsetCommit);
        let is_stopping = world.brokers.values().any(|broker| broker.state == BrokerState::ControlledShutdown);
        (world.created.is_none() || world.has_healed(0))
            && !is_stopping
            && world.now >= self.recorder.remarks.delayed_until
            && !self.has_blocked_send()
            && !world.messages().any(|(flight, request, _)| !flight.held && is_write(request.api()))
    }

    fn has_server_fault(&self) -> bool {
        let is_between_servers = |(from, to): &(NodeId, NodeId)| from.max(to).0 < FIRST_CLIENT;
        self.world.servers().any(|node| !self.world.is_running(node.0))
            || self.world.network.changed_links().any(|(ends, link)| is_between_servers(ends) && (link.cut || self.is_slow(*ends, link)))
    }

    /// Whether a link loses packets or delays them by much. The latency between sites is no fault.
    fn is_slow(&self, (from, to): (NodeId, NodeId), link: &NetworkLink) -> bool {
        link.loss != self.world.network.default_link(from, to).loss || link.latency + link.jitter > SECOND
    }

    fn has_blocked_send(&self) -> bool {
        self.world.producers().any(|(node, producer)| self.world.is_up(*node) && producer.client.blocked_since().is_some())
    }

    /// A `send()` that blocks has no fact yet. Its wait must count also if healing ends it.
    fn record_blocked_sends(&mut self) {
        let blocked = self.world.producers().filter_map(|(node, producer)| Some((*node, producer.client.blocked_since()?)));
        for (node, created_at) in blocked.filter(|(node, _)| !self.world.is_up(*node)) {
            let (id, contents) = (RecordId { producer: node.0, number: u32::MAX }, Contents::Unique { key: None });
            let write = Write { id, log: None, contents, producer_id: -1, transaction: None, wants_ack: true, created_at };
            self.recorder.add_for(node, Op::Write(write));
        }
    }
}

impl Promise {
    /// For a promise about a time, the wait that it limits and the limit.
    pub fn time_limit(&self) -> Option<(Harm, Micros)> {
        match *self {
            Promise::WriteWithin(limit) => Some((Harm::WriteDelay, limit)),
            Promise::ReadWithin(limit) => Some((Harm::ReadDelay, limit)),
            Promise::OnlineWithin(limit) => Some((Harm::Offline, limit)),
            _ => None,
        }
    }
}

impl Judgement<'_> {
    /// Whether a partition has no leader, a committed transaction has no marker, or a simulated client waits for an ack or a record.
    pub fn is_waiting(&self) -> bool {
        self.has_open_wait(None) || self.index.copies.iter().any(|copy| copy.is_hanging() && self.index.is_committed(copy))
    }

    /// Whether a reader has been waiting for a record since before this time.
    pub fn has_reader_waited_since(&self, at: Micros) -> bool {
        waits::reads(&self.index, &self.readings).iter().any(|wait| wait.end == End::Open && wait.from < at)
    }

    fn has_open_wait(&self, kind: Option<Harm>) -> bool {
        let is_open = |waits: Vec<Wait>| waits.iter().any(|wait| wait.end == End::Open && !wait.is_external);
        let is = |harm| kind.is_none_or(|kind| kind == harm);
        (is(Harm::Offline) && is_open(waits::outages(&self.index)))
            || (is(Harm::WriteDelay) && is_open(waits::writes(&self.index)))
            || (is(Harm::ReadDelay) && is_open(waits::reads(&self.index, &self.readings)))
    }
}
