//! Measures how long clients cannot reach a leader of each partition. A leader that is dead, paused, cut off from the clients or without
//! its log directory is no leader, whether or not the controller has noticed.

use super::finding::{Finding, Findings, WorstCase};
use super::history::FactAt;
use crate::cluster::trace::TraceEntry;
use crate::cluster::{FIRST_CLIENT, FIRST_CONTROLLER};
use crate::kafka::fact::Fact;
use crate::kafka::metadata::registration::{NO_LEADER, PartitionRegistration};
use crate::kafka::record::{Topic, TopicPartition, is_internal};
use crate::language::command::{NodeName, Role};
use crate::sim::{Micros, NodeId, SECOND, SortedMap};
use crate::world::World;
use std::cmp::max_by_key;
use std::collections::BTreeSet;
use std::ops::Range;

/// A new partition needs a moment to get its first leader. A shorter wait than this is not an outage.
const FIRST_LEADER_DELAY: Micros = SECOND;

#[derive(Clone, Debug, Default)]
struct PartitionLeader {
    /// The latest leader epoch, or -1 until the partition has had a leader.
    epoch: i32,
    /// The broker that acts as the leader.
    broker: Option<NodeId>,
    /// Whether the controller has decided that there is no leader. The leader goes on until a broker learns of that.
    is_revoked: bool,
    /// The epoch for which the controller has elected another broker, until a leader takes office in it or in a later one.
    successor_epoch: Option<i32>,
    offline_since: Option<FactAt>,
    /// Since when only a deposed leader serves clients: it has acknowledged a record during an outage, and `offline_since` then counts from
    /// that ack, or its successor has not taken office.
    partly_offline_since: Option<FactAt>,
    /// The longest outage that has ended.
    longest_outage: Range<Micros>,
    /// The latest outage that has ended.
    latest_outage: Range<Micros>,
    /// When the partition last got a leader, including its first.
    recovered_at: Option<Micros>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Leaders {
    partitions: SortedMap<TopicPartition, PartitionLeader>,
    reachability: Reachability,
    known_clients: BTreeSet<NodeId>,
    /// The clients that are known only from a fault of their links. A simulated one is running, but an external one has yet to come.
    named_clients: BTreeSet<NodeId>,
    has_external_clients: bool,
    deleted_count: u64,
    /// The longest outage that has ended.
    longest: Findings,
}

#[derive(Clone, Debug, Default)]
struct Reachability {
    running: BTreeSet<NodeId>,
    paused: BTreeSet<NodeId>,
    /// The links that are cut, as (from, to).
    cuts: BTreeSet<(NodeId, NodeId)>,
    /// The nodes that `isolate` has cut off.
    isolated: BTreeSet<NodeId>,
    /// The controller that was last known to be active.
    controller: Option<NodeId>,
}

impl Reachability {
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

impl PartitionLeader {
    /// The present state of a partition. Until the elected broker takes office, a previous leader may still act.
    fn of(world: &World, partition: &TopicPartition, registration: &PartitionRegistration) -> PartitionLeader {
        let epoch_led_by = |id: i32| {
            let replica = world.brokers.get(&id).filter(|_| world.is_up(NodeId(id)))?.replicas.get(partition)?;
            replica.leader_state().map(|_| replica.leader_epoch)
        };
        let without_leader = PartitionLeader { epoch: registration.leader_epoch, ..PartitionLeader::default() };
        if epoch_led_by(registration.leader).is_some() {
            return PartitionLeader { broker: Some(NodeId(registration.leader)), ..without_leader };
        }
        let previous = world.brokers.keys().filter_map(|id| Some((epoch_led_by(*id)?, NodeId(*id)))).max();
        match previous.filter(|(epoch, _)| registration.leader != NO_LEADER && *epoch < registration.leader_epoch) {
            Some((epoch, broker)) => {
                PartitionLeader { epoch, broker: Some(broker), successor_epoch: Some(registration.leader_epoch), ..without_leader }
            }
            None => without_leader,
        }
    }

    /// The ongoing outage, measured until `now`.
    fn outage(&self, partition: &TopicPartition, now: Micros) -> Option<WorstCase> {
        let since = self.offline_since.filter(|since| self.epoch >= 0 || now - since.at >= FIRST_LEADER_DELAY)?;
        Some(WorstCase { to: now, ..WorstCase::of_record(partition, -1, Some(since), now) })
    }

    /// Adds the ongoing outage to `findings`.
    fn add_outage(&self, partition: &TopicPartition, now: Micros, findings: &mut Findings) {
        self.outage(partition, now).into_iter().for_each(|outage| findings.add_wait(Finding::Offline, outage));
        if let Some(since) = self.partly_offline_since {
            findings.add_wait(Finding::PartlyOffline, WorstCase { to: now, ..WorstCase::of_record(partition, -1, Some(since), now) });
        }
    }

    fn update(&mut self, partition: &TopicPartition, now: FactAt, reachability: &Reachability, longest: &mut Findings) {
        self.broker.take_if(|_| self.is_revoked && reachability.is_controller_reachable());
        if self.broker.is_some_and(|broker| reachability.is_reachable(broker)) {
            self.add_outage(partition, now.at, longest);
            if let Some(WorstCase { from, to, .. }) = self.outage(partition, now.at) {
                self.latest_outage = from..to;
                self.longest_outage = max_by_key(self.longest_outage.clone(), from..to, |outage| outage.end - outage.start);
            }
            self.recovered_at = self.offline_since.map(|_| now.at).or(self.recovered_at);
            self.offline_since = None;
            let deposed_since = || self.partly_offline_since.or_else(|| reachability.is_controller_reachable().then_some(now));
            self.partly_offline_since = self.successor_epoch.and_then(|_| deposed_since());
        } else {
            self.offline_since.get_or_insert(now);
        }
    }
}

impl Leaders {
    pub(super) fn begin(world: &World) -> Leaders {
        let brokers = world.brokers.keys().map(|id| NodeId(*id));
        let running: BTreeSet<NodeId> = brokers.chain(world.clients.keys().copied()).filter(|node| world.is_up(*node)).collect();
        let paused = running.iter().copied().filter(|node| world.is_paused(*node)).collect();
        let cuts = world.network.changed_links().filter(|(_, link)| link.cut).map(|(ends, _)| *ends).collect();
        let isolated = world.brokers.keys().map(|id| NodeId(*id)).filter(|node| world.is_isolated(*node)).collect();
        let controller = world.nodes(&NodeName::Role(Role::ActiveController)).first().copied();
        let mut leaders = Leaders { reachability: Reachability { running, paused, cuts, isolated, controller }, ..Leaders::default() };
        leaders.known_clients.extend(world.clients.keys());
        for (name, topic) in world.metadata().into_iter().flat_map(|image| &image.topics).filter(|(name, _)| !is_internal(name)) {
            for (index, registration) in (0..).zip(&topic.partitions) {
                let partition = TopicPartition::new(name, index);
                let leader = PartitionLeader::of(world, &partition, registration);
                leaders.partitions.insert(partition, leader);
            }
        }
        leaders.update_all(FactAt { at: world.now, fact: world.fact_count });
        leaders
    }

    pub(super) fn on_fact(&mut self, now: FactAt, TraceEntry { node, fact, .. }: &TraceEntry) {
        if *fact == Fact::Connected && !std::mem::replace(&mut self.has_external_clients, true) {
            self.forget_named_clients();
        }
        // Only brokers report their start. A client is known from its first fact on.
        let named = if let Fact::LinkCut { to, .. } = fact { *to } else { *node };
        for client in [*node, named].into_iter().filter(|node| node.0 >= FIRST_CLIENT) {
            // The link of a client that is down can fail too.
            let is_link = matches!(fact, Fact::LinkCut { .. } | Fact::LinkSlowed { .. } | Fact::LinkHealed { .. });
            let is_named = self.known_clients.insert(client) && is_link && !self.has_external_clients;
            if is_named {
                self.named_clients.insert(client);
            } else if !is_link {
                self.named_clients.remove(&client);
            }
            if (is_named || !is_link) && self.reachability.running.insert(client) {
                self.update_all(now);
            }
        }
        let Reachability { running, paused, cuts, isolated, controller } = &mut self.reachability;
        match fact {
            Fact::BecameLeader { partition, leader_epoch, .. } => return self.set_leader(now, partition, *leader_epoch, Some(*node)),
            Fact::LeaderElected { partition, to: NO_LEADER, leader_epoch, .. } => {
                *controller = Some(*node);
                let Some(leader) = self.partitions.get_mut(partition).filter(|leader| leader.epoch <= *leader_epoch) else { return };
                leader.is_revoked = true;
                leader.update(partition, now, &self.reachability, &mut self.longest);
                leader.epoch = *leader_epoch;
                return;
            }
            Fact::LeaderElected { partition, to, leader_epoch, .. } => {
                *controller = Some(*node);
                let is_replaced = |leader: &&mut PartitionLeader| leader.epoch < *leader_epoch && leader.broker != Some(NodeId(*to));
                let Some(leader) = self.partitions.get_mut(partition).filter(is_replaced) else { return };
                leader.successor_epoch = Some(*leader_epoch);
                return leader.update(partition, now, &self.reachability, &mut self.longest);
            }
            // A leader that has not learned of its removal still serves the clients that know it.
            Fact::RecordAcknowledged { partition, offset: Some(_), .. } | Fact::BatchAcknowledged { partition, .. } => {
                if let Some(leader) = self.partitions.get_mut(partition).filter(|of| of.is_revoked && of.offline_since.is_some()) {
                    leader.add_outage(partition, now.at, &mut self.longest);
                    leader.partly_offline_since = leader.partly_offline_since.or(leader.offline_since.replace(now));
                }
                return;
            }
            Fact::ControllerActivated { .. } | Fact::ControllerElected { .. } => *controller = Some(*node),
            Fact::BecameFollower { partition, .. } | Fact::LeaderReplicaDeleted { partition } => {
                let led = self.partitions.get(partition).filter(|leader| leader.broker == Some(*node)).map(|leader| leader.epoch);
                return led.into_iter().for_each(|epoch| self.set_leader(now, partition, epoch, None));
            }
            Fact::TopicCreated { topic, partitions, .. } => return self.add_partitions(now, topic, 0..*partitions),
            Fact::PartitionsAdded { topic, from, to } => return self.add_partitions(now, topic, *from..*to),
            Fact::TopicDeleted { topic } => {
                let deleted = self.partitions.iter().filter(|(partition, _)| partition.topic == *topic);
                for (partition, leader) in deleted {
                    leader.add_outage(partition, now.at, &mut self.longest);
                    self.deleted_count += 1;
                }
                return self.partitions.retain(|partition, _| partition.topic != *topic);
            }
            // The metadata names no leader for these topics any more. A new topic with the same name starts at epoch 0.
            Fact::MetadataLost { topics } => {
                for (_, leader) in self.partitions.iter_mut().filter(|(partition, _)| topics.contains(&partition.topic)) {
                    (leader.epoch, leader.is_revoked, leader.successor_epoch) = (0, true, None);
                }
            }
            Fact::Started => _ = running.insert(*node),
            Fact::Killed | Fact::Stopped | Fact::Disconnected | Fact::PowerLost | Fact::DiskLost => {
                running.remove(node);
                paused.remove(node);
                // The brokers learn of lost metadata only from the next active controller.
                controller.take_if(|active| active == node && *fact == Fact::DiskLost);
                self.partitions.iter_mut().for_each(|(_, leader)| _ = leader.broker.take_if(|broker| broker == node));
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
            _ => return,
        }
        self.update_all(now);
    }

    /// Takes the named clients for external ones, and so forgets the ongoing outages that only they would have seen.
    fn forget_named_clients(&mut self) {
        let named = std::mem::take(&mut self.named_clients);
        self.reachability.running.retain(|node| !named.contains(node));
        for (_, leader) in self.partitions.iter_mut() {
            leader.offline_since.take_if(|_| leader.broker.is_some_and(|broker| self.reachability.is_reachable(broker)));
        }
    }

    /// Whether a partition was offline at some time from `at` on.
    pub(super) fn was_offline_since(&self, partition: &TopicPartition, at: Micros) -> bool {
        self.partitions.get(partition).is_some_and(|of| of.offline_since.is_some() || of.recovered_at >= Some(at))
    }

    fn add_partitions(&mut self, now: FactAt, topic: &Topic, indexes: Range<i32>) {
        for index in indexes.filter(|_| !is_internal(topic)) {
            let new = PartitionLeader { epoch: -1, offline_since: Some(now), ..PartitionLeader::default() };
            self.partitions.entry(TopicPartition::new(topic, index)).or_insert(new);
        }
    }

    fn set_leader(&mut self, now: FactAt, partition: &TopicPartition, epoch: i32, broker: Option<NodeId>) {
        // A broker that was paused or cut off can learn of its election after it was deposed.
        let Some(leader) = self.partitions.get_mut(partition).filter(|leader| leader.epoch <= epoch) else { return };
        (leader.broker, leader.is_revoked) = (broker, false);
        leader.successor_epoch.take_if(|awaited| broker.is_some() && *awaited <= epoch);
        leader.update(partition, now, &self.reachability, &mut self.longest);
        leader.epoch = epoch;
    }

    fn update_all(&mut self, now: FactAt) {
        for (partition, leader) in self.partitions.iter_mut() {
            leader.update(partition, now, &self.reachability, &mut self.longest);
        }
    }

    /// The duration of a partition's longest outage until `now`.
    pub(super) fn longest_outage(&self, partition: &TopicPartition, now: Micros) -> Micros {
        self.longest_and_latest_outages(partition, now).map(|outage| outage.end - outage.start).max().unwrap_or(0)
    }

    /// A partition's longest and latest finished outages, and its ongoing one until `now`. Others are not kept.
    pub(super) fn longest_and_latest_outages(&self, partition: &TopicPartition, now: Micros) -> impl Iterator<Item = Range<Micros>> {
        self.partitions.get(partition).into_iter().flat_map(move |leader| {
            let ongoing = leader.outage(partition, now).map(|outage| outage.from..outage.to);
            [leader.longest_outage.clone(), leader.latest_outage.clone()].into_iter().chain(ongoing)
        })
    }

    /// The ongoing outages, measured until `now`.
    pub(super) fn outages(&self, now: Micros) -> impl Iterator<Item = WorstCase> {
        self.partitions.iter().filter_map(move |(partition, leader)| leader.outage(partition, now))
    }

    /// Adds the longest outage and the ongoing ones to `findings`. Returns the number of partitions.
    pub(super) fn report(&self, now: Micros, findings: &mut Findings) -> u64 {
        for finding in [Finding::Offline, Finding::PartlyOffline] {
            self.longest.worst(finding).into_iter().for_each(|outage| findings.add_wait(finding, outage.clone()));
        }
        self.partitions.iter().for_each(|(partition, leader)| leader.add_outage(partition, now, findings));
        self.outages(now).for_each(|outage| findings.add(Finding::StillOffline, 1, Some(outage)));
        self.partitions.len() as u64 + self.deleted_count
    }
}
