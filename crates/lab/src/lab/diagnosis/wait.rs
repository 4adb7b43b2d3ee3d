//! Finds what holds a client at one instant.

use super::{Cause, Waiter};
use crate::cluster::{ClientNode, ConsumerNode};
use crate::judge::ReportedClient;
use crate::kafka::clients::consumer::ConsumerMemberState;
use crate::kafka::clients::metadata::ClientMetadata;
use crate::kafka::metadata::registration::NO_LEADER;
use crate::kafka::record::{OFFSETS_TOPIC, TRANSACTION_TOPIC, TopicPartition, is_internal};
use crate::kafka::zookeeper::ZOOKEEPER;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::World;
use std::rc::Rc;

/// A link or a disk with at least this latency counts as slow.
const MIN_SLOW_LATENCY: Micros = 100 * MILLISECOND;

impl Cause {
    /// What holds a client in `world`, which is an instant of its wait. `None` if it is only taking its next step, such as a retry.
    pub fn of_wait(world: &World, Waiter { client, partition }: Waiter) -> Option<Cause> {
        match client {
            None => leadership(world, partition?),
            Some(ReportedClient::Producer(node)) => producer(world, *node, partition),
            Some(ReportedClient::Group(group)) => group_member(world, group, partition?),
            Some(ReportedClient::Consumer(node)) => match world.clients.get(node)?.group() {
                Some(group) => group_member(world, group, partition?),
                None => consumer(world, *node, partition?),
            },
        }
    }

    /// Why a partition takes no write with `acks=all`, whoever sends it.
    pub fn of_partition(world: &World, partition: &TopicPartition) -> Option<Cause> {
        leadership(world, partition).or_else(|| replication(world, partition))
    }

    /// Why a group has no coordinator that can serve it.
    pub fn of_group(world: &World, group: &str) -> Option<Cause> {
        coordinator(world, OFFSETS_TOPIC, group)
    }
}

fn is_available(world: &World, id: i32) -> bool {
    world.is_running(id) && !world.is_isolated(NodeId(id))
}

fn producer(world: &World, node: NodeId, partition: Option<&TopicPartition>) -> Option<Cause> {
    let simulated = world.producer(node).map(|producer| &producer.client);
    let acks = simulated.map(|client| client.config().acks).or_else(|| Some(world.outside_client(node)?.writes.get(partition?)?.acks));
    let missing_topic = || simulated?.metadata().tracked_topics().find_map(|topic| creation(world, topic));
    let transaction = || coordinator(world, TRANSACTION_TOPIC, simulated?.config().transactional_id.as_ref()?);
    paused(world, node)
        .or_else(|| partition.map_or_else(missing_topic, |partition| leadership(world, partition)))
        .or_else(|| replication(world, partition.filter(|_| acks.is_none_or(|acks| acks < 0))?))
        .or_else(transaction)
        .or_else(|| connection(world, node, simulated.map(|client| client.metadata()), partition))
}

/// Follows a group to the member that reads the partition, or finds why none does.
fn group_member(world: &World, group: &Rc<str>, partition: &TopicPartition) -> Option<Cause> {
    let members = Vec::from_iter(world.clients.iter().filter(|(_, client)| client.group() == Some(group)));
    let running = || members.iter().filter(|(node, _)| world.is_running(node.0));
    let reads = |client: &ClientNode| match client {
        ClientNode::Consumer(consumer) => consumer.client.positions().any(|(own, _)| own == partition) && !is_joining(consumer),
        ClientNode::Outside(outside) => outside.reads.get(partition).is_some(),
        _ => true,
    };
    if running().next().is_none() {
        return members.iter().find_map(|(node, _)| paused(world, **node)).or(Some(Cause::NoMember { group: group.clone() }));
    }
    if let Some((node, _)) = running().find(|(_, client)| reads(client)) {
        return consumer(world, **node, partition).or_else(|| Cause::of_group(world, group));
    }
    let known = world.coordinator(group).and_then(|id| world.brokers.get(&id)?.groups.group(group));
    let keeps_session =
        |node: &NodeId| !world.is_running(node.0) && known.is_some_and(|it| it.session_ends_at(&world.name(*node)).is_some());
    let absent = members.iter().map(|(node, _)| **node).find(keeps_session);
    let simulated = || running().filter_map(|(node, _)| Some((**node, world.consumer(**node)?)));
    let is_unaware = |consumer: &ConsumerNode| {
        consumer.client.metadata().partition_count(&partition.topic).is_some_and(|count| count <= partition.partition)
    };
    let unaware = simulated().find(|(_, consumer)| is_unaware(consumer));
    Cause::of_group(world, group)
        .or_else(|| leadership(world, partition))
        .or_else(|| Some(Cause::MemberSession { group: group.clone(), member: world.name(absent?) }))
        .or_else(|| simulated().find_map(|(node, consumer)| application(consumer).or_else(|| way_to_coordinator(world, node, consumer))))
        .or_else(|| Some(Cause::UnknownPartition { client: unaware?.1.name.clone(), partition: partition.clone() }))
        .or_else(|| simulated().any(|(_, consumer)| is_joining(consumer)).then(|| Cause::Rebalance { group: group.clone() }))
}

/// Whether a consumer that subscribes to topics is looking for its coordinator, or is joining its group.
fn is_joining(consumer: &ConsumerNode) -> bool {
    let membership = consumer.client.membership().filter(|_| consumer.subscription.assigned().is_empty());
    membership.is_some_and(|member| member.coordinator.is_none() || member.state != ConsumerMemberState::Stable)
}

fn consumer(world: &World, node: NodeId, partition: &TopicPartition) -> Option<Cause> {
    let simulated = world.consumer(node);
    let open_transaction = || {
        let replica = world.brokers.get(&world.leader(partition)?)?.replicas.get(partition)?;
        let is_held = simulated?.client.is_read_committed() && replica.last_stable_offset() < replica.high_watermark;
        let mut transactional_ids = world.producers().filter_map(|(_, producer)| producer.client.config().transactional_id.as_ref());
        let stuck = || transactional_ids.find_map(|id| coordinator(world, TRANSACTION_TOPIC, id));
        is_held.then(stuck).map(|stuck| stuck.unwrap_or_else(|| Cause::OpenTransaction { partition: partition.clone() }))
    };
    paused(world, node)
        .or_else(|| application(simulated?))
        .or_else(|| Cause::of_partition(world, partition))
        .or_else(|| connection(world, node, simulated.map(|consumer| consumer.client.metadata()), Some(partition)))
        .or_else(open_transaction)
}

fn paused(world: &World, node: NodeId) -> Option<Cause> {
    world.is_paused(node).then(|| Cause::IdleClient { client: world.name(node) })
}

fn application(consumer: &ConsumerNode) -> Option<Cause> {
    (!consumer.client.is_polling() || consumer.client.busy_until().is_some()).then(|| Cause::IdleClient { client: consumer.name.clone() })
}

fn way_to_coordinator(world: &World, node: NodeId, consumer: &ConsumerNode) -> Option<Cause> {
    let former = consumer.client.membership()?.coordinator.filter(|broker| !is_available(world, broker.0));
    bad_link(world, node, world.coordinator(consumer.group.as_ref()?)?)
        .or_else(|| Some(Cause::SilentBroker { broker: former?.0 }))
        .or_else(|| connection(world, node, Some(consumer.client.metadata()), None))
}

/// What keeps a client from a leader that works.
fn connection(world: &World, node: NodeId, metadata: Option<&ClientMetadata>, partition: Option<&TopicPartition>) -> Option<Cause> {
    let is_awaited = |broker: &i32| {
        metadata.is_some_and(|known| {
            let believed_leader = partition.and_then(|partition| known.leader(partition));
            known.in_flight_count(NodeId(*broker)) > 0 || believed_leader.is_some_and(|(leader, _)| leader.0 == *broker)
        })
    };
    let failed = || world.brokers.keys().copied().filter(|id| !is_available(world, *id)).find(is_awaited);
    let silent = world.network.unresponsive_server(node).map(|(broker, _)| broker.0).or_else(failed);
    let leader = partition.and_then(|partition| world.leader(partition));
    leader
        .and_then(|leader| bad_link(world, node, leader).or_else(|| slow_disk(world, leader)))
        .or_else(|| Some(Cause::SilentBroker { broker: silent? }))
}

fn bad_link(world: &World, node: NodeId, broker: i32) -> Option<Cause> {
    let links = [world.network.link(node, NodeId(broker)), world.network.link(NodeId(broker), node)];
    let is_bad = links.iter().any(|link| link.cut || link.latency >= MIN_SLOW_LATENCY)
        || world.network.next_retransmission_arrival(node, NodeId(broker)).is_some();
    is_bad.then(|| Cause::BadLink { client: world.name(node), broker })
}

fn slow_disk(world: &World, broker: i32) -> Option<Cause> {
    (world.brokers.get(&broker)?.disk.latency >= MIN_SLOW_LATENCY).then_some(Cause::SlowDisk { broker })
}

/// What keeps the coordinator of a group or a transactional id from working. `topic` is the internal topic with its state.
fn coordinator(world: &World, topic: &str, key: &str) -> Option<Cause> {
    match world.coordinator_partition(topic, key) {
        Some(partition) => Cause::of_partition(world, &partition),
        None => creation(world, &topic.into()),
    }
}

/// What keeps Kafka from creating a topic that a client needs.
fn creation(world: &World, topic: &Rc<str>) -> Option<Cause> {
    let image = world.metadata().filter(|image| !image.topics.contains_key(topic))?;
    let settings = &world.brokers.values().next()?.settings;
    if !is_internal(topic) && !settings.auto_create_topics_enable {
        return Some(Cause::UnknownTopic { topic: topic.clone() });
    }
    let setting = replication_setting(topic);
    let replicas = usize::try_from(settings.server.int(setting)).ok()?;
    // A KRaft controller places replicas on fenced brokers too.
    let brokers = image.brokers.len();
    (replicas > brokers).then(|| Cause::NotCreated { topic: topic.clone(), setting, replicas, brokers }).or_else(|| quorum(world))
}

/// The broker setting that gives a topic its replicas if Kafka creates it.
pub fn replication_setting(topic: &str) -> &'static str {
    match topic {
        OFFSETS_TOPIC => "offsets.topic.replication.factor",
        TRANSACTION_TOPIC => "transaction.state.log.replication.factor",
        _ if is_internal(topic) => "share.coordinator.state.topic.replication.factor",
        _ => "default.replication.factor",
    }
}

/// Why a partition has no leader that works.
fn leadership(world: &World, partition: &TopicPartition) -> Option<Cause> {
    let Some(state) = world.metadata()?.partition(partition) else { return creation(world, &partition.topic) };
    let has_replica = |id: &i32| is_available(world, *id) && world.brokers.get(id).is_some_and(|broker| broker.log(partition).is_some());
    let leads = |id: &i32| world.brokers.get(id).and_then(|broker| broker.replicas.get(partition)?.leader_state()).is_some();
    if is_available(world, state.leader) && leads(&state.leader) {
        return None;
    }
    let left = Vec::from_iter(state.replicas.iter().copied().filter(has_replica));
    if left.is_empty() {
        let rack = world.rack_of(NodeId(*state.replicas.first()?)).filter(|_| state.replicas.len() > 1);
        let rack = rack.filter(|rack| state.replicas.iter().all(|id| world.rack_of(NodeId(*id)).as_ref() == Some(rack)));
        // A broker with a new disk has no replica until it has registered again.
        let is_starting = state.replicas.iter().any(|id| is_available(world, *id) && !world.metadata().is_some_and(|it| it.is_active(*id)));
        if !is_starting {
            return Some(Cause::ReplicasDown { partition: partition.clone(), brokers: state.replicas.clone(), rack });
        }
    }
    let may_elect_any = state.leader != NO_LEADER && world.allows_unclean_elections(&partition.topic);
    let is_eligible = |id: &i32| [&state.isr, &state.elr, &state.last_known_elr].iter().any(|ids| ids.contains(id));
    if !left.is_empty() && !may_elect_any && !left.iter().any(is_eligible) {
        return Some(Cause::InSyncReplicasDown { partition: partition.clone(), behind: left });
    }
    quorum(world).or_else(|| Some(failover(world)))
}

/// Why the leader of a partition can't commit a record.
fn replication(world: &World, partition: &TopicPartition) -> Option<Cause> {
    let state = world.metadata()?.partition(partition)?;
    let leader = world.brokers.get(&state.leader)?;
    let replica = leader.replicas.get(partition)?;
    let followers = &replica.leader_state()?.followers;
    let in_sync = state.isr.iter().filter(|id| is_available(world, **id)).count();
    let min = world.required_isr_size(&partition.topic, state.replicas.len());
    if in_sync < min {
        return Some(Cause::BelowMinIsr { partition: partition.clone(), in_sync, replicas: state.replicas.len(), min });
    }
    if in_sync < state.isr.len() {
        return quorum(world).or_else(|| Some(failover(world)));
    }
    let (broker, _) = followers.iter().find(|(id, follower)| {
        state.isr.contains(id) && follower.log_end_offset < replica.log.end_offset() && follower.last_caught_up_at + SECOND < world.now
    })?;
    let timeout = leader.settings.replica_lag_time_max;
    quorum(world).or_else(|| slow_disk(world, *broker)).or(Some(Cause::LaggingFollower {
        partition: partition.clone(),
        broker: *broker,
        timeout,
    }))
}

fn failover(world: &World) -> Cause {
    let setting = if world.zookeeper.is_some() { "zookeeper.session.timeout.ms" } else { "broker.session.timeout.ms" };
    Cause::Failover { setting, timeout: world.session_timeout() }
}

/// Why no leader and no ISR can change.
fn quorum(world: &World) -> Option<Cause> {
    let (running, voters) = (world.controllers.keys().filter(|id| is_available(world, **id)).count(), world.controllers.len());
    let works = if world.zookeeper.is_some() { is_available(world, ZOOKEEPER.0) } else { running * 2 > voters };
    (!works).then_some(Cause::NoQuorum { running, voters })
}
