//! Follows whether clients can reach a leader of each partition. A leader that is dead, paused, cut off from the clients or without its log
//! directory is no leader, whether or not the controller has noticed.

use crate::cluster::trace::TraceEntry;
use crate::cluster::{FIRST_CLIENT, FIRST_CONTROLLER};
use crate::judge::history::Reach;
use crate::kafka::fact::Fact;
use crate::kafka::metadata::registration::NO_LEADER;
use crate::kafka::record::{Topic, TopicPartition, is_internal};
use crate::language::command::{NodeName, Role};
use crate::sim::NodeId;
use crate::world::World;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

#[derive(Clone, Debug, Default)]
struct Leader {
    epoch: i32,
    /// The broker that acts as the leader.
    broker: Option<NodeId>,
    /// Whether the controller has decided that there is no leader. The leader goes on until a broker learns of that.
    is_revoked: bool,
    is_online: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Leaders {
    partitions: BTreeMap<TopicPartition, Leader>,
    network: Network,
    /// The clients that are known, each with whether only a cut has named it. A simulated one is running then, and a real one has yet to come.
    clients: BTreeMap<NodeId, bool>,
    has_external_clients: bool,
}

#[derive(Clone, Debug, Default)]
struct Network {
    running: BTreeSet<NodeId>,
    paused: BTreeSet<NodeId>,
    /// The links that are cut, as (from, to).
    cuts: BTreeSet<(NodeId, NodeId)>,
    isolated: BTreeSet<NodeId>,
    /// The controller that was last known to be active.
    controller: Option<NodeId>,
}

impl Network {
    fn is_cut(&self, one: NodeId, other: NodeId) -> bool {
        self.cuts.contains(&(one, other)) || self.cuts.contains(&(other, one))
    }

    /// Whether clients can learn of the controller's decisions from any broker.
    fn is_controller_reachable(&self) -> bool {
        let mut brokers = self.running.range(..NodeId(FIRST_CONTROLLER));
        brokers.any(|broker| self.is_reachable(*broker) && self.controller.is_some_and(|controller| !self.is_cut(*broker, controller)))
    }

    /// Whether a broker responds to any client. If no client is running, the other brokers stand in for clients, unless they
    /// are isolated together with it. Paused ones count only if there are no others.
    fn is_reachable(&self, broker: NodeId) -> bool {
        let first = if self.running.last() >= Some(&NodeId(FIRST_CLIENT)) { FIRST_CLIENT } else { 0 };
        let others = || self.running.range(NodeId(first)..).filter(|peer| **peer != broker);
        let are_all_paused = others().all(|peer| self.paused.contains(peer));
        let mut peers = others().filter(|peer| are_all_paused || !self.paused.contains(peer)).peekable();
        let is_unresponsive = self.paused.contains(&broker) || (first == 0 && self.isolated.contains(&broker));
        !is_unresponsive && (peers.peek().is_none() || !peers.all(|peer| self.is_cut(broker, *peer)))
    }
}

impl Leader {
    /// Returns the new state if it has changed.
    fn update(&mut self, network: &Network) -> Option<Reach> {
        self.broker.take_if(|_| self.is_revoked && network.is_controller_reachable());
        let is_online = self.broker.is_some_and(|broker| network.is_reachable(broker));
        (std::mem::replace(&mut self.is_online, is_online) != is_online).then_some(if is_online { Reach::Online } else { Reach::Offline })
    }
}

impl Leaders {
    pub(super) fn begin(world: &World) -> Leaders {
        let brokers = || world.brokers.keys().map(|id| NodeId(*id));
        let running: BTreeSet<NodeId> = brokers().chain(world.clients.keys().copied()).filter(|node| world.is_up(*node)).collect();
        let paused = running.iter().copied().filter(|node| world.is_paused(*node)).collect();
        let cuts = world.network.changed_links().filter(|(_, link)| link.cut).map(|(ends, _)| *ends).collect();
        let isolated = brokers().filter(|node| world.is_isolated(*node)).collect();
        let controller = world.nodes(&NodeName::Role(Role::ActiveController)).first().copied();
        let mut leaders = Leaders { network: Network { running, paused, cuts, isolated, controller }, ..Leaders::default() };
        leaders.clients.extend(world.clients.keys().map(|client| (*client, false)));
        for partition in world.user_topics().flat_map(|topic| world.partitions(topic)) {
            // Until the elected broker takes office, a previous leader may still act.
            let epoch_led_by = |broker: NodeId| {
                let replica = world.brokers.get(&broker.0).filter(|_| world.is_up(broker))?.replicas.get(&partition)?;
                replica.leader_state().map(|_| (replica.leader_epoch, broker))
            };
            let acting = brokers().filter_map(epoch_led_by).max().filter(|_| world.leader(&partition).is_some());
            let mut leader = Leader { epoch: acting.map_or(0, |(epoch, _)| epoch), broker: acting.map(|(_, it)| it), ..Leader::default() };
            leader.update(&leaders.network);
            leaders.partitions.insert(partition, leader);
        }
        leaders
    }

    pub(super) fn is_offline(&self, partition: &TopicPartition) -> bool {
        self.partitions.get(partition).is_some_and(|leader| !leader.is_online)
    }

    pub(super) fn has_offline(&self) -> bool {
        self.partitions.values().any(|leader| !leader.is_online)
    }

    /// Returns the partitions that the fact brings online or takes offline.
    pub(super) fn on_fact(&mut self, entry @ TraceEntry { node, fact, .. }: &TraceEntry) -> Vec<(TopicPartition, Reach)> {
        if *fact == Fact::Connected && !std::mem::replace(&mut self.has_external_clients, true) {
            self.network.running.retain(|client| self.clients.get(client) != Some(&true));
            let back = self.partitions.iter_mut().filter_map(|(partition, leader)| leader.update(&self.network).map(|_| partition.clone()));
            let unobserved = Vec::from_iter(back.map(|partition| (partition, Reach::Unobserved)));
            return [unobserved, self.on_fact(entry)].concat();
        }
        let Network { running, paused, cuts, isolated, controller } = &mut self.network;
        // Only brokers report their start. A client is known from its first fact on, but the link of one that is down can fail too.
        let is_link = matches!(fact, Fact::LinkCut { .. } | Fact::LinkSlowed { .. } | Fact::LinkHealed { .. });
        let is_new_client = node.0 >= FIRST_CLIENT && !is_link && running.insert(*node);
        self.clients.extend((node.0 >= FIRST_CLIENT && !is_link).then_some((*node, false)));
        if let Fact::LinkCut { from, to, .. } = fact
            && from.max(to).0 >= FIRST_CLIENT
            && !self.has_external_clients
            && !self.clients.contains_key(from.max(to))
        {
            self.clients.insert(*from.max(to), true);
            running.insert(*from.max(to));
        }
        match fact {
            Fact::BecameLeader { partition, leader_epoch, .. } => {
                // A broker that was paused or cut off can learn of its election after it was deposed.
                let elected = Leader { epoch: *leader_epoch, broker: Some(*node), ..Leader::default() };
                return self.change(
                    partition,
                    |leader| leader.epoch <= *leader_epoch,
                    |leader| Leader { is_online: leader.is_online, ..elected },
                );
            }
            Fact::LeaderElected { partition, to, leader_epoch, .. } => {
                *controller = Some(*node);
                let is_revoked = |leader: &Leader| *to == NO_LEADER && leader.epoch <= *leader_epoch;
                return self.change(partition, is_revoked, |leader| Leader { epoch: *leader_epoch, is_revoked: true, ..*leader });
            }
            Fact::BecameFollower { partition, .. } | Fact::LeaderReplicaDeleted { partition } => {
                return self.change(partition, |leader| leader.broker == Some(*node), |leader| Leader { broker: None, ..*leader });
            }
            // A leader that has not learned of its removal still serves the clients that know it, so each ack ends an outage.
            Fact::RecordAcknowledged { partition, offset: Some(_), .. } | Fact::BatchAcknowledged { partition, .. }
                if self.partitions.get(partition).is_some_and(|leader| leader.is_revoked && !leader.is_online) =>
            {
                return vec![(partition.clone(), Reach::Online), (partition.clone(), Reach::Offline)];
            }
            Fact::TopicCreated { topic, partitions, .. } => return self.add_partitions(topic, 0..*partitions),
            Fact::PartitionsAdded { topic, from, to } => return self.add_partitions(topic, *from..*to),
            Fact::TopicDeleted { topic } => self.partitions.retain(|partition, _| partition.topic != *topic),
            // The metadata names no leader for these topics any more. A new topic with the same name starts at epoch 0.
            Fact::MetadataLost { topics } => {
                for (_, leader) in self.partitions.iter_mut().filter(|(partition, _)| topics.contains(&partition.topic)) {
                    (leader.epoch, leader.is_revoked) = (0, true);
                }
            }
            Fact::ControllerActivated { .. } | Fact::ControllerElected { .. } => *controller = Some(*node),
            Fact::Started => _ = running.insert(*node),
            Fact::Killed | Fact::Stopped | Fact::Disconnected | Fact::PowerLost | Fact::DiskLost => {
                running.remove(node);
                paused.remove(node);
                // The brokers learn of lost metadata only from the next active controller.
                controller.take_if(|active| active == node && *fact == Fact::DiskLost);
                self.partitions.values_mut().for_each(|leader| _ = leader.broker.take_if(|broker| broker == node));
            }
            Fact::DirectoryFailed { partitions, .. } => {
                for (_, leader) in self.partitions.iter_mut().filter(|(partition, _)| partitions.contains(partition)) {
                    leader.broker.take_if(|broker| broker == node);
                }
            }
            Fact::Paused => _ = paused.insert(*node),
            Fact::Resumed => _ = paused.remove(node),
            Fact::LinkCut { from, to, both_ways, isolates } => {
                cuts.extend([(*from, *to)].into_iter().chain(both_ways.then_some((*to, *from))));
                isolated.extend(isolates.then_some(*from));
            }
            Fact::LinkHealed { from, to } => {
                cuts.remove(&(*from, *to));
                // A link to another isolated node stays cut when an isolation ends.
                if cuts.iter().all(|(one, other)| one != from || isolated.contains(other)) {
                    isolated.remove(from);
                }
            }
            _ if is_new_client => {}
            _ => return Vec::new(),
        }
        self.partitions.iter_mut().filter_map(|(partition, leader)| Some((partition.clone(), leader.update(&self.network)?))).collect()
    }

    fn add_partitions(&mut self, topic: &Topic, indexes: Range<i32>) -> Vec<(TopicPartition, Reach)> {
        indexes.filter(|_| !is_internal(topic)).for_each(|index| _ = self.partitions.entry(TopicPartition::new(topic, index)).or_default());
        Vec::new()
    }

    fn change(
        &mut self,
        partition: &TopicPartition,
        applies: impl Fn(&Leader) -> bool,
        new: impl Fn(&Leader) -> Leader,
    ) -> Vec<(TopicPartition, Reach)> {
        let Some(leader) = self.partitions.get_mut(partition).filter(|leader| applies(leader)) else { return Vec::new() };
        *leader = new(leader);
        Vec::from_iter(leader.update(&self.network).map(|reach| (partition.clone(), reach)))
    }
}
