//! Computes a run's outline: a hash of the state that determines what a fault does. Two runs with the same outline differ only in times,
//! random state and counters, so the search continues only one of them.

use super::fault::CandidateFault;
use super::run::SearchRun;
use super::scope::Scope;
use crate::cluster::ClientNode;
use crate::kafka::broker::replica::ReplicaRole;
use crate::kafka::metadata::MetadataImage;
use crate::kafka::protocol::{Api, Request, Response};
use crate::kafka::record::{TopicPartition, is_internal};
use crate::kafka::zookeeper::ZOOKEEPER;
use crate::language::command::Promise;
use crate::ledger::SendStatus;
use crate::sim::network::{Flight, FlightBody};
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::World;
use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};

/// A fault that is due within this time ends before other nodes have reacted to anything new.
const IMMINENT: Micros = 100 * MILLISECOND;

/// The hash by which a search compares states. It is never stored, so it need not be the same on all machines.
pub(super) fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// Hashes the parts of a node's state that affect the outcome of a fault.
pub(super) fn node_hash(scope: &Scope, world: &World, node: NodeId) -> u64 {
    let mut state = DefaultHasher::new();
    (world.is_up(node), world.is_paused(node)).hash(&mut state);
    if let Some(broker) = world.brokers.get(&node.0) {
        (broker.state, broker.fenced, broker.is_zk_controller()).hash(&mut state);
        for partition in &scope.partitions {
            let (log, replica) = (broker.log(partition), broker.replicas.get(partition));
            match replica.map(|replica| &replica.role) {
                Some(ReplicaRole::Leader(leader)) => (&leader.isr, leader.pending.is_some()).hash(&mut state),
                Some(ReplicaRole::Follower { leader }) => leader.hash(&mut state),
                None => {}
            }
            if is_internal(&partition.topic) {
                // The log of a coordinator grows with every periodic commit. `ClientMilestones` has what these records mean.
                log.map(|log| log.end_offset() > 0).hash(&mut state);
                continue;
            }
            log.map(|log| (log.start_offset(), log.durable_start(), log.end_offset(), log.flushed_to, &log.epochs)).hash(&mut state);
            // Removing a tombstone or a marker changes no offset or epoch, so count the records that compaction has left.
            log.map(|log| log.batches(log.start_offset(), log.clean_to()).map(|batch| batch.records.len()).sum::<usize>()).hash(&mut state);
            replica.map(|replica| (replica.leader_epoch, replica.high_watermark, replica.waiting_produces.len())).hash(&mut state);
            let followers = replica.and_then(|replica| replica.leader_state()).into_iter().flat_map(|leader| leader.followers.iter());
            followers.for_each(|(id, known)| (id, known.log_end_offset).hash(&mut state));
        }
    } else if let Some(controller) = world.controllers.get(&node.0) {
        (controller.is_active, metadata_hash(scope, controller.committed_image())).hash(&mut state);
    } else if let Some(zookeeper) = world.zookeeper.as_ref().filter(|_| node == ZOOKEEPER) {
        (zookeeper.controller.map(|(broker, _)| broker), metadata_hash(scope, &zookeeper.image)).hash(&mut state);
    } else if let Some(client) = world.clients.get(&node) {
        for sent in world.ledger.recent_sends(node).filter(|sent| scope.partitions.contains(&sent.partition)) {
            let is_retried = sent.status == SendStatus::Sent { retried: true };
            (std::mem::discriminant(&sent.status), is_retried, sent.appended.map(|at| (at.epoch, at.offset))).hash(&mut state);
        }
        if let (ClientNode::Share(share), Promise::ReadOnce) = (client, &*scope.base.promise) {
            share.client.received().buffered().last().map(|record| (&record.partition, record.offset)).hash(&mut state);
        }
        if let ClientNode::Consumer(consumer) = client {
            let positions = consumer.client.positions().filter(|(partition, _)| scope.partitions.contains(*partition));
            positions.for_each(|(partition, position)| (partition, position.offset).hash(&mut state));
        }
    }
    state.finish()
}

/// Hashes which brokers are active, and the leaders and ISRs of the partitions in scope.
fn metadata_hash(scope: &Scope, image: &MetadataImage) -> u64 {
    let mut state = DefaultHasher::new();
    scope.nodes.iter().for_each(|node| image.is_active(node.0).hash(&mut state));
    for it in scope.partitions.iter().filter_map(|partition| image.partition(partition)) {
        (it.leader, &it.replicas, &it.isr, &it.elr, &it.last_known_elr).hash(&mut state);
    }
    state.finish()
}

/// Hashes the state of a run.
pub(super) fn outline(scope: &Scope, run: &SearchRun) -> u64 {
    let world = &run.world;
    let mut state = DefaultHasher::new();
    scope.nodes.iter().for_each(|node| node_hash(scope, world, *node).hash(&mut state));
    (world.metadata().map(|image| metadata_hash(scope, image)), &run.milestones, world.deferred_times().count()).hash(&mut state);
    for partition in scope.partitions.iter().filter(|partition| !is_internal(&partition.topic)) {
        (world.ledger.acknowledged_count(partition), world.ledger.lost_count(partition)).hash(&mut state);
    }
    let mut messages: Vec<_> =
        messages(scope, world).map(|(flight, api, is_response)| (flight.from, flight.to, api, is_response, flight.held)).collect();
    messages.sort_unstable();
    (messages, writes_in_flight(scope, run)).hash(&mut state);
    world.network.changed_links().for_each(|link| link.hash(&mut state));
    let mut faults = BTreeSet::new();
    for active in run.active_faults() {
        // What matters about the rest of a fault's duration is which timeouts it can still outlast.
        let left = active.ends_at().map(|at| at - world.now);
        let outlasted = left.map(|left| [IMMINENT].iter().chain(&scope.timeouts).filter(|timeout| left > **timeout).count());
        let can_last_longer = scope.longer(&active.fault, active.lasts).is_some();
        faults.insert((active.fault.kind, &active.fault.nodes, outlasted, can_last_longer));
    }
    faults.hash(&mut state);
    // Until the sessions have expired, nothing else shows that a fault began late.
    run.late_fault_at.is_some_and(|at| world.now - at <= world.session_timeout()).hash(&mut state);
    run.injections.iter().find_map(|injection| injection.late_write).hash(&mut state);
    // A promise with a time limit also depends on how long the clients have been waiting, and on who must wait for a timeout.
    if scope.base.promise.time_limit().is_some() {
        run.injections.iter().for_each(|injection| ((world.now - injection.when.at) / SECOND).hash(&mut state));
        // TCP repeats an attempt to connect after 1, 3 and 7 seconds, so its age decides how long it outlasts a cut.
        let attempts = scope.nodes.iter().flat_map(|from| world.network.connection_attempts(*from).map(move |attempt| (from, attempt)));
        let stalled = attempts.filter(|(_, (_, since))| world.now - since > IMMINENT);
        BTreeSet::from_iter(stalled.map(|(from, (to, since))| (from, to, world.now.abs_diff(since).div_ceil(SECOND as u64))))
            .hash(&mut state);
        let orphaned = world.network.orphaned_requests().filter(|(client, ..)| scope.nodes.contains(client));
        BTreeSet::from_iter(orphaned.map(|(client, server, request)| (client, server, request.api().name()))).hash(&mut state);
    }
    state.finish()
}

/// A message that a producer's write, or a consumer's commit, has to wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum WriteMessage {
    Produce,
    Open,
    Accept,
    OffsetCommit,
    /// A coordinator's record on its way to a follower. The request that waits for it has arrived, so TCP does not repeat it, and its
    /// sender notices a power loss only at its timeout.
    CoordinatorRecord,
}

/// The produce requests that are on their way, as sender, receiver and kind. Before the first fault, also the messages that open a
/// producer's connection, because TCP repeats those more slowly, and commits, because a stalled one holds up the consumer's heartbeats.
/// For a promise about a time, also the records of coordinators.
pub(super) fn writes_in_flight(scope: &Scope, run: &SearchRun) -> Vec<(NodeId, NodeId, WriteMessage)> {
    let (world, is_first) = (&run.world, run.injections.is_empty());
    let kind = |flight: &Flight<Request, Response>| match &flight.body {
        FlightBody::Request { request, .. } if matches!(**request, Request::Produce { .. }) => Some(WriteMessage::Produce),
        FlightBody::Request { request, .. } if is_first && run.follows_readers() && request.api() == Api::OffsetCommit => {
            Some(WriteMessage::OffsetCommit)
        }
        FlightBody::Response { response: Response::Fetch(fetched), .. } if is_first && scope.base.promise.time_limit().is_some() => {
            fetched.iter().any(|it| is_internal(&it.partition.topic) && !it.batches.is_empty()).then_some(WriteMessage::CoordinatorRecord)
        }
        FlightBody::Open if is_first && world.producer(flight.from).is_some() => Some(WriteMessage::Open),
        FlightBody::Accept if is_first && world.producer(flight.to).is_some() => Some(WriteMessage::Accept),
        _ => None,
    };
    let mut writes: Vec<_> = world.network.flights().filter_map(|flight| Some((flight.from, flight.to, kind(flight)?))).collect();
    writes.sort_unstable();
    writes
}

/// Hashes the timing of the messages and client commands that race with the reaction to a fault that is injected now.
pub(super) fn races(scope: &Scope, world: &World, fault: &CandidateFault) -> u64 {
    let arrivals = messages(scope, world).filter(|(flight, ..)| !flight.held).map(|(flight, ..)| flight.arrives_at);
    let delays = arrivals.chain(world.deferred_times()).map(|at| at - world.now).filter(|delay| *delay < fault.reaction_time);
    let mut ticks: Vec<Micros> = delays.map(|delay| delay / fault.injection_spacing(false)).collect();
    ticks.sort_unstable();
    hash(ticks)
}

/// The messages in flight that can change state that is in scope, each with its API and whether it is a response. The empty fetches between
/// idle nodes cannot.
fn messages<'a>(scope: &'a Scope, world: &'a World) -> impl Iterator<Item = (&'a Flight<Request, Response>, &'static str, bool)> {
    let is_followed = move |partition: &TopicPartition| !is_internal(&partition.topic) && scope.partitions.contains(partition);
    let can_change_state = move |request: &Request, response: Option<&Response>| match (request, response) {
        (Request::Produce { .. } | Request::AlterPartition { .. }, _) => true,
        (Request::Fetch(fetch), None) => fetch.partitions.iter().any(|it| is_followed(&it.partition)),
        (_, Some(Response::Fetch(fetched))) => fetched.iter().any(|it| is_followed(&it.partition)),
        (_, Some(Response::FetchMetadata(fetched))) => !fetched.batches.is_empty(),
        _ => false,
    };
    let in_scope = world.messages().filter(|(flight, ..)| scope.nodes.contains(&flight.from) && scope.nodes.contains(&flight.to));
    let relevant = in_scope.filter(move |(_, request, response)| can_change_state(request, *response));
    relevant.map(|(flight, request, response)| (flight, request.api().name(), response.is_some()))
}
