//! Computes a cluster's outline: a hash of the state that determines the effect of a fault. Two clusters with the same outline differ only
//! in times, random state, counters and node names, so a fault affects both in the same way. The search therefore tries equivalent states
//! and interchangeable brokers only once.

use super::fault::{CandidateFault, FaultKind};
use super::run::SearchRun;
use crate::kafka::broker::replica::ReplicaRole;
use crate::kafka::metadata::MetadataImage;
use crate::kafka::metadata::registration::PartitionRegistration;
use crate::kafka::protocol::{Request, Response};
use crate::kafka::record::{TopicPartition, is_internal};
use crate::sim::{Micros, NodeId, SECOND};
use crate::world::fate::SendStatus;
use crate::world::{ClientNode, World};
use std::hash::{DefaultHasher, Hash, Hasher};

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// Iterates over the partitions of non-internal topics.
fn partitions(image: &MetadataImage) -> impl Iterator<Item = (TopicPartition, &PartitionRegistration)> {
    let topics = image.topics.iter().filter(|(topic, _)| !is_internal(topic));
    topics.flat_map(|(topic, of)| (0..).zip(&of.partitions).map(move |(index, of)| (TopicPartition::new(topic, index), &**of)))
}

/// Hashes the parts of a node's state that affect the outcome of a fault.
pub(super) fn node_hash(world: &World, node: NodeId) -> u64 {
    let mut state = DefaultHasher::new();
    (world.is_up(node), world.is_paused(node)).hash(&mut state);
    if let Some(broker) = world.brokers.get(&node.0) {
        (broker.state, broker.fenced).hash(&mut state);
        let hosted = world.metadata().into_iter().flat_map(|image| partitions(image)).filter(|(_, of)| of.replicas.contains(&node.0));
        for (partition, _) in hosted {
            let log = broker.log(&partition);
            log.map(|log| (log.start_offset(), log.end_offset(), log.flushed_to, &log.epochs)).hash(&mut state);
            let Some(replica) = broker.replicas.get(&partition) else { continue };
            (replica.leader_epoch, replica.high_watermark, replica.waiting_produces.len()).hash(&mut state);
            match &replica.role {
                ReplicaRole::Leader(leader) => (leader.isr.len(), leader.pending.is_some()).hash(&mut state),
                ReplicaRole::Follower { leader } => (*leader >= 0).hash(&mut state),
            }
        }
    } else if let Some(controller) = world.controllers.get(&node.0) {
        (controller.is_active, controller.committed_image().end_offset).hash(&mut state);
    } else if let Some(client) = world.clients.get(&node) {
        for sent in world.ledger.recent_sends(node).filter(|sent| !sent.is_complete()) {
            let stage = match sent.status {
                SendStatus::Sent { retried } => u8::from(retried),
                _ => 2,
            };
            (&sent.partition, stage).hash(&mut state);
        }
        if let ClientNode::Consumer(consumer) = client {
            consumer.client.positions().for_each(|(partition, position)| (partition, position.offset).hash(&mut state));
        }
    }
    state.finish()
}

/// A fingerprint of a cluster's state. Nodes are identified by their state and their relations to other nodes, as in colour refinement of
/// graphs.
#[derive(Clone, Debug)]
pub(super) struct Outline {
    nodes: Vec<(NodeId, u64)>,
    all: u64,
    /// The remaining delays of all relevant in-flight messages and delayed client commands, in ascending order.
    pending_delays: Vec<Micros>,
}

impl Outline {
    pub(super) fn of(run: &SearchRun) -> Outline {
        let world = &run.world;
        let image = world.metadata();
        // Consumers cannot affect whether records are lost, so they count only if the promise is about clients.
        let counts =
            |node: NodeId| run.account.is_some() || world.clients.get(&node).is_none_or(|client| matches!(client, ClientNode::Producer(_)));
        let servers = world.brokers.keys().chain(world.controllers.keys()).map(|id| NodeId(*id));
        let own: Vec<(NodeId, u64)> = servers
            .chain(world.clients.keys().copied())
            .map(|node| {
                let registered = image.into_iter().flat_map(|image| partitions(image)).filter(|(_, of)| of.replicas.contains(&node.0));
                let roles = registered.map(|(partition, of)| {
                    (
                        partition,
                        of.leader == node.0,
                        of.isr.contains(&node.0),
                        of.elr.contains(&node.0),
                        of.last_known_elr.contains(&node.0),
                    )
                });
                let roles: Vec<_> = roles.collect();
                // Ignore a controller's log length, which reflects only how the cluster reached this state.
                let state = match world.controllers.get(&node.0) {
                    Some(controller) => hash((world.is_up(node), world.is_paused(node), controller.is_active)),
                    None if counts(node) => node_hash(world, node),
                    None => hash((world.is_up(node), world.is_paused(node))),
                };
                (node, hash((state, image.is_some_and(|image| image.is_active(node.0)), roles)))
            })
            .collect();
        let mut relations = relations(run);
        relations.retain(|(from, to, _)| counts(*from) && counts(*to));
        let colour = |node: NodeId| own.iter().find(|(other, _)| *other == node).map_or(0, |(_, colour)| *colour);
        let nodes: Vec<(NodeId, u64)> = own
            .iter()
            .map(|(node, colour_of_node)| {
                let mut around: Vec<(bool, u64, u64)> = relations
                    .iter()
                    .filter(|(from, to, _)| from == node || to == node)
                    .map(|(from, to, what)| (from == node, *what, colour(if from == node { *to } else { *from })))
                    .collect();
                around.sort();
                (*node, hash((colour_of_node, around)))
            })
            .collect();
        let mut colours: Vec<u64> = nodes.iter().map(|(_, colour)| *colour).collect();
        colours.sort();
        let records = image.into_iter().flat_map(|image| partitions(image));
        let records: Vec<_> =
            records.map(|(partition, _)| (world.ledger.acknowledged_count(&partition), world.ledger.lost_count(&partition))).collect();
        let commands = run.command_times.iter().filter(|at| **at > world.now);
        let all = hash((colours, records, commands.clone().count()));
        let arrivals = world.messages().filter(|(flight, ..)| !flight.held && counts(flight.from) && counts(flight.to));
        let arrivals = arrivals.filter(|(_, request, response)| can_change_state(request, *response)).map(|(flight, ..)| flight.arrives_at);
        let mut to_come: Vec<Micros> = arrivals.chain(commands.copied()).map(|at| at - world.now).collect();
        to_come.sort();
        Outline { all, nodes, pending_delays: to_come }
    }

    /// Hashes a fault together with this state. Equal keys mean equivalent cases.
    pub(super) fn key(&self, fault: &CandidateFault) -> u64 {
        let colour = |node: &NodeId| self.nodes.iter().find(|(other, _)| other == node).map(|(_, colour)| *colour);
        let mut colours: Vec<Option<u64>> = fault.nodes.iter().map(colour).collect();
        if fault.kind != FaultKind::CutOneWay {
            colours.sort();
        }
        // Messages that arrive within the fault's reaction time race with it, so their timing is part of the key.
        let (reaction, tick) = (fault.reaction_time, fault.injection_spacing(false));
        let crossing: Vec<Micros> = self.pending_delays.iter().filter(|left| **left < reaction).map(|left| left / tick).collect();
        hash((self.all, fault.kind, colours, crossing))
    }
}

/// Whether a message can change state that matters to the search. The empty fetches between idle nodes cannot.
fn can_change_state(request: &Request, response: Option<&Response>) -> bool {
    match (request, response) {
        (Request::Produce { .. } | Request::AlterPartition { .. }, _) => true,
        (Request::Fetch(fetch), None) => fetch.partitions.iter().any(|of| !is_internal(&of.partition.topic)),
        (_, Some(Response::Fetch(fetched))) => fetched.iter().any(|of| !is_internal(&of.partition.topic)),
        (_, Some(Response::FetchMetadata(fetched))) => !fetched.batches.is_empty(),
        _ => false,
    }
}

/// Returns hashed relations between pairs of nodes: replication state, in-flight messages, modified links and active faults.
fn relations(run: &SearchRun) -> Vec<(NodeId, NodeId, u64)> {
    let world = &run.world;
    let mut relations = Vec::new();
    for (id, broker) in &world.brokers {
        for (partition, replica) in broker.replicas.iter().filter(|(partition, _)| !is_internal(&partition.topic)) {
            match &replica.role {
                ReplicaRole::Follower { leader } => relations.push((NodeId(*id), NodeId(*leader), hash((partition, "follows")))),
                ReplicaRole::Leader(state) => {
                    relations.extend(state.isr.iter().map(|other| (NodeId(*id), NodeId(*other), hash((partition, "in sync")))));
                    let known = state.followers.iter().map(|(other, known)| (other, known.log_end_offset));
                    relations.extend(known.map(|(other, end)| (NodeId(*id), NodeId(*other), hash((partition, end)))));
                }
            }
        }
    }
    for (flight, request, response) in world.messages() {
        if can_change_state(request, response) {
            relations.push((flight.from, flight.to, hash((request.api().name(), response.is_some(), flight.held))));
        }
    }
    for ((from, to), link) in world.network.changed_links() {
        relations.push((*from, *to, hash(link)));
    }
    for (fault, until) in run.active_faults.iter().filter(|(_, until)| *until > world.now) {
        let left = (until - world.now + SECOND / 2) / SECOND;
        if let (Some(first), Some(last)) = (fault.nodes.first(), fault.nodes.last()) {
            relations.push((*first, *last, hash((fault.kind, left))));
        }
    }
    relations
}
