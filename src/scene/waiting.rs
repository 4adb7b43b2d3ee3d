//! Answers "Why not?": what a partition, producer or consumer is waiting for, and when a timer will end the wait.

use super::view::{ClusterView, ConsumerView, GroupView, PartitionView};
use crate::cluster::{ClientNode, OutsideWrite};
use crate::kafka::clients::consumer::{Consumer, ConsumerMemberState};
use crate::kafka::group::Group;
use crate::kafka::record::{RecordId, TopicPartition};
use crate::language::command::SubscriptionSpec;
use crate::sim::{Micros, NodeId};
use crate::world::World;
use std::collections::BTreeSet;
use std::rc::Rc;

/// The reason why a partition, producer or consumer is not making progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WaitReason {
    /// The high watermark is waiting for `followers` to fetch beyond `offset`. `until` is the time at which those followers may be removed
    /// from the ISR, which would also end the wait.
    Followers { partition: TopicPartition, followers: Vec<i32>, offset: i64, until: Option<Micros> },
    /// The controller has removed the replicas in `gone` from the ISR. The high watermark can't advance until the leader learns of this.
    IsrUpdate { partition: TopicPartition, leader: i32, gone: Vec<i32> },
    /// The high watermark can't advance because the ISR is smaller than `min.insync.replicas`.
    MinIsr { partition: TopicPartition, isr: usize, min: i32 },
    /// A leaderless partition is waiting for one of `eligible` to be unfenced. If ISR and ELR are empty, only the last known leader is
    /// eligible. `at_stake` counts the acknowledged records that no eligible replica has.
    Leader { partition: TopicPartition, eligible: Vec<i32>, is_last_known: bool, at_stake: usize },
    /// The partition's leader is down or paused, and the partition is waiting for the leader's session to expire.
    Session { partition: TopicPartition, leader: i32, until: Option<Micros> },
    /// A reassignment is waiting for the replicas in `adding` to join the ISR.
    Reassignment { partition: TopicPartition, adding: Vec<i32> },
    /// A write with acks=all is refused until the ISR has enough replicas.
    Refused { partition: TopicPartition, isr: usize, min: i32 },
    /// A write is blocked because the link between its producer and the leader is cut.
    Link { partition: TopicPartition, producer: Rc<str>, leader: i32 },
    /// A write is waiting for TCP to retransmit a packet lost between its producer and the leader. The packet arrives at `until`.
    Retransmission { partition: TopicPartition, producer: Rc<str>, leader: i32, until: Micros },
    /// A write is waiting for its producer to learn that `former` is no longer the leader.
    Metadata { partition: TopicPartition, producer: Rc<str>, former: i32 },
    /// A producer is waiting for a response, for at most `timeout` (`delivery.timeout.ms`).
    Response { partition: TopicPartition, timeout: Micros },
    /// A consumer is waiting for its application to call `poll()`. If no call comes by `until`, the consumer leaves its group.
    Poll { until: Option<Micros> },
    /// A consumer's application is processing records until `until`.
    Work { until: Micros },
    /// A consumer's request went to a broker that has lost power. The consumer waits until the request times out.
    Timeout { broker: i32, until: Micros },
    /// A dead or paused consumer keeps its partitions until its session expires.
    MemberSession { group: Rc<str>, partitions: Vec<TopicPartition>, until: Micros },
    /// A consumer is waiting for its group's rebalance, which is waiting for the members in `missing`.
    Rebalance { group: Rc<str>, missing: Vec<Rc<str>> },
    /// A consumer is waiting for partitions that `holders` have not revoked yet (KIP-848).
    Release { group: Rc<str>, holders: Vec<Rc<str>> },
    /// The group rejects the consumer because the consumer uses a different group type. `is_share` is true if the group is a share group.
    GroupType { group: Rc<str>, is_share: bool },
    /// A consumer is waiting for its group's coordinator.
    Coordinator { group: Rc<str> },
    /// A consumer has no partitions because all of them are assigned to other members.
    Assignment { group: Rc<str> },
    /// A consumer without partitions is waiting for its group to discover new partitions. `every` is the members' metadata refresh
    /// interval.
    NewPartitions { group: Rc<str>, partitions: Vec<TopicPartition>, every: Micros },
    /// A consumer is waiting for a subscribed topic to be created.
    Topic,
    /// A `read_committed` consumer is waiting for an open transaction to end. The transaction times out at `until`.
    Transaction { partition: TopicPartition, id: Option<Rc<str>>, until: Option<Micros> },
    /// A consumer has read every committed record and is waiting for new ones.
    Records,
}

impl WaitReason {
    /// Whether this wait is caused by `broker`, either as the partition's leader or as a follower in the ISR.
    pub(super) fn is_caused_by(&self, broker: i32) -> bool {
        match self {
            WaitReason::Session { leader, .. } => *leader == broker,
            WaitReason::Followers { followers, .. } => followers.contains(&broker),
            _ => false,
        }
    }
}

/// What a partition is waiting for.
pub fn partition_wait_reasons(world: &World, view: &ClusterView, partition: &TopicPartition) -> Vec<WaitReason> {
    let Some(column) = view.partition(partition) else { return Vec::new() };
    let mut waits = Vec::new();
    let name = || partition.clone();
    match column.leader {
        None => {
            let mut eligible = column.eligible_leaders();
            eligible.sort();
            let logs = eligible.iter().filter_map(|id| world.brokers.get(id)?.log(partition));
            let at_stake = world.ledger.missing_in(partition, logs).len().saturating_sub(world.ledger.lost_count(partition));
            let is_last_known = column.isr.is_empty() && column.elr.is_empty();
            waits.push(WaitReason::Leader { partition: name(), eligible, is_last_known, at_stake });
        }
        Some(leader) if !world.is_up(NodeId(leader)) || world.is_paused(NodeId(leader)) => {
            waits.push(WaitReason::Session { partition: name(), leader, until: world.session_ends_at(leader) });
        }
        Some(leader) => waits.extend(high_watermark(world, column, leader)),
    }
    if !column.adding.is_empty() {
        let adding = column.adding.iter().filter(|id| !column.isr.contains(id)).copied().collect();
        waits.push(WaitReason::Reassignment { partition: name(), adding });
    }
    waits
}

fn high_watermark(world: &World, column: &PartitionView, leader: i32) -> Option<WaitReason> {
    let (broker, partition) = (world.brokers.get(&leader)?, &column.partition);
    let replica = broker.replicas.get(partition)?;
    let state = replica.leader_state()?;
    let offset = replica.high_watermark;
    if replica.log.end_offset() <= offset {
        return None;
    }
    let behind = state.followers.iter().filter(|(id, follower)| state.isr.contains(id) && follower.log_end_offset <= offset);
    // A follower can leave the ISR in two ways: the leader removes it for lagging, or the controller fences it for missing heartbeats.
    let leaves_at = behind.clone().filter_map(|(id, follower)| {
        let lags_until = follower.last_caught_up_at + broker.settings.replica_lag_time_max;
        let session = world.session_ends_at(*id).filter(|_| !world.is_up(NodeId(*id)));
        Some(session.map_or(lags_until, |ends_at| ends_at.min(lags_until))).filter(|at| *at > world.now)
    });
    let until = leaves_at.max();
    let (followers, gone): (Vec<i32>, Vec<i32>) = behind.map(|(id, _)| *id).partition(|id| column.isr.contains(id));
    if !followers.is_empty() {
        return Some(WaitReason::Followers { partition: partition.clone(), followers, offset, until });
    }
    if !gone.is_empty() {
        return Some(WaitReason::IsrUpdate { partition: partition.clone(), leader, gone });
    }
    let min = world.min_insync_replicas(&partition.topic);
    (state.isr.len() < min as usize).then(|| WaitReason::MinIsr { partition: partition.clone(), isr: state.isr.len(), min })
}

/// What a producer is waiting for.
pub fn producer_wait_reasons(world: &World, view: &ClusterView, node: NodeId) -> Vec<WaitReason> {
    let Some(producer) = world.producer(node) else { return Vec::new() };
    let open = world.ledger.recent_sends(node).filter(|sent| !sent.is_complete() && producer.client.has_sent(sent.record));
    let partitions: BTreeSet<&TopicPartition> = open.map(|sent| &sent.partition).collect();
    partitions.into_iter().flat_map(|partition| write(world, view, node, partition)).collect()
}

/// What a sent record is waiting for.
pub fn record_wait_reasons(world: &World, view: &ClusterView, id: RecordId) -> Vec<WaitReason> {
    let node = NodeId(id.producer);
    let sent = world.ledger.recent_sends(node).find(|sent| sent.record == id && !sent.is_complete());
    sent.map(|sent| write(world, view, node, &sent.partition)).unwrap_or_default()
}

/// What a write to a partition waits for.
fn write(world: &World, view: &ClusterView, node: NodeId, of: &TopicPartition) -> Vec<WaitReason> {
    let Some(producer) = world.producer(node) else { return Vec::new() };
    let mut waits = partition_wait_reasons(world, view, of);
    let column = view.partition(of);
    let leader = column.and_then(|column| column.leader).map(NodeId).filter(|leader| world.is_up(*leader) && !world.is_paused(*leader));
    if let (Some(leader), Some(column)) = (leader, column) {
        let is_cut = world.network.link(node, leader).cut || world.network.link(leader, node).cut;
        let former = producer.client.metadata().leader(of).map(|(known, _)| known).filter(|known| *known != leader);
        let (partition, name) = (of.clone(), producer.name.clone());
        if is_cut {
            waits.push(WaitReason::Link { partition, producer: name, leader: leader.0 });
        } else if let Some(until) = world.network.next_retransmission_arrival(node, leader) {
            waits.push(WaitReason::Retransmission { partition, producer: name, leader: leader.0, until });
        } else if let Some(former) = former {
            waits.push(WaitReason::Metadata { partition, producer: name, former: former.0 });
        } else if column.under_min_isr && producer.client.config().acks == -1 {
            let (isr, min) = (column.isr.len(), world.min_insync_replicas(&of.topic));
            waits.push(WaitReason::Refused { partition, isr, min });
        }
    }
    waits.push(WaitReason::Response { partition: of.clone(), timeout: producer.client.config().delivery_timeout });
    waits
}

/// What an external client is waiting for, as far as the cluster knows.
pub fn outside_client_wait_reasons(world: &World, view: &ClusterView, node: NodeId) -> Vec<WaitReason> {
    outside_write_wait_reasons(world, view, node).into_iter().chain(consumer_wait_reasons(world, view, node)).collect()
}

/// What delays an external client's acks.
pub(super) fn outside_write_wait_reasons(world: &World, view: &ClusterView, node: NodeId) -> Vec<WaitReason> {
    let Some(client) = world.outside_client(node) else { return Vec::new() };
    let waits = client.writes.iter().filter(|(_, write)| write.waits_since.is_some());
    let of_partition = |(of, write): (&TopicPartition, &OutsideWrite)| {
        let mut waits = partition_wait_reasons(world, view, of);
        let column = view.partition(of);
        let leader = column.and_then(|column| column.leader).filter(|leader| world.is_up(NodeId(*leader)));
        let is_cut = |leader: &i32| world.network.link(node, NodeId(*leader)).cut || world.network.link(NodeId(*leader), node).cut;
        if let Some(leader) = leader.filter(is_cut) {
            waits.push(WaitReason::Link { partition: of.clone(), producer: client.name.clone(), leader });
        } else if let Some((leader, until)) =
            leader.and_then(|leader| Some((leader, world.network.next_retransmission_arrival(node, NodeId(leader))?)))
        {
            waits.push(WaitReason::Retransmission { partition: of.clone(), producer: client.name.clone(), leader, until });
        } else if let Some(column) = column.filter(|column| column.under_min_isr && write.acks == -1) {
            waits.push(WaitReason::Refused { partition: of.clone(), isr: column.isr.len(), min: world.min_insync_replicas(&of.topic) });
        }
        waits
    };
    waits.flat_map(of_partition).collect()
}

/// A group as its coordinator knows it.
fn coordinator_group<'a>(world: &'a World, group: &GroupView) -> Option<&'a Group> {
    world.brokers.get(&group.coordinator?)?.groups.group(&group.name)
}

/// Whether a member's target assignment includes partitions that other members still own.
fn awaits_release(world: &World, group: &GroupView, client: &Rc<str>) -> bool {
    let Some(known) = coordinator_group(world, group).and_then(Group::as_consumer_group) else { return false };
    known.members().iter().any(|(id, member)| member.metadata().client_id == *client && known.waits_on_unreleased_partition(id))
}

/// The partitions of the topics that a consumer subscribes to. Empty for an external client, whose subscription is unknown.
fn subscribed(world: &World, consumer: NodeId) -> Vec<TopicPartition> {
    let topics = match world.clients.get(&consumer) {
        Some(ClientNode::Share(share)) => &share.topics[..],
        _ => match world.consumer(consumer).map(|consumer| &consumer.subscription) {
            Some(SubscriptionSpec::Topics(topics)) => topics,
            _ => &[][..],
        },
    };
    topics.iter().flat_map(|topic| world.partitions(topic)).collect()
}

/// Whether a member of a classic group is still waiting for its assignment. This can be true in a stable group, because the coordinator
/// marks the group stable as soon as it sends the assignments.
fn awaits_assignment(world: &World, member: &ConsumerView) -> bool {
    let membership = world.consumer(member.node).and_then(|consumer| consumer.client.membership());
    member.up && membership.is_some_and(|membership| membership.state == ConsumerMemberState::CompletingRebalance)
}

/// What an idle consumer is waiting for.
pub fn consumer_wait_reasons(world: &World, view: &ClusterView, node: NodeId) -> Vec<WaitReason> {
    let Some(consumer) = view.consumer(node) else { return Vec::new() };
    if !consumer.up || consumer.paused {
        return member_session(world, consumer).into_iter().collect();
    }
    let client = world.consumer(node).map(|consumer| &consumer.client);
    if client.is_some_and(|client| !client.is_polling()) {
        return vec![WaitReason::Poll { until: client.and_then(Consumer::max_poll_deadline) }];
    }
    if let Some(until) = client.and_then(Consumer::busy_until) {
        return vec![WaitReason::Work { until }];
    }
    if world.has_group_type_conflict(node) {
        let is_share = client.is_some();
        let group = world.clients.get(&node).and_then(ClientNode::group).cloned();
        return group.map(|group| WaitReason::GroupType { group, is_share }).into_iter().collect();
    }
    let group = view.groups.iter().find(|group| group.members.iter().any(|member| member.node == node));
    if let Some(group) = group.filter(|group| group.is_rebalancing()) {
        return vec![WaitReason::Rebalance { group: group.name.clone(), missing: group.missing.clone() }];
    }
    if let Some(group) = group.filter(|group| awaits_release(world, group, &consumer.name)) {
        return vec![WaitReason::Release { group: group.name.clone(), holders: group.missing.clone() }];
    }
    // An external client's subscription is unknown until it has joined.
    if world.outside_client(node).is_some_and(|client| client.members.is_empty()) && consumer.positions.is_empty() {
        return Vec::new();
    }
    if consumer.positions.is_empty() {
        let idle = |view: &Rc<GroupView>| {
            let (group, known) = (view.name.clone(), coordinator_group(world, view));
            // `client` is `None` for share consumers and external clients, which count as having joined.
            let has_joined = client.is_none() || known.is_some_and(|known| known.session_ends_at(&consumer.name).is_some());
            if view.state.is_none() || !has_joined {
                return WaitReason::Coordinator { group };
            }
            if view.members.iter().any(|member| awaits_assignment(world, member)) {
                return WaitReason::Rebalance { group, missing: Vec::new() };
            }
            let read = || view.members.iter().flat_map(|member| &member.positions).map(|position| &position.partition);
            let mut partitions = subscribed(world, node);
            if partitions.is_empty() && (!consumer.is_outside || read().next().is_none()) {
                return WaitReason::Topic;
            }
            partitions.retain(|partition| !read().any(|other| other == partition));
            // With the protocol of KIP-848 and in share groups, the coordinator looks for new partitions itself.
            let classic = client.filter(|_| known.is_some_and(|known| known.as_consumer_group().is_none()));
            // Every member of a share group gets a partition.
            let is_share = client.is_none() && !consumer.is_outside;
            match classic.map(|client| client.config().client.metadata_max_age) {
                _ if partitions.is_empty() && !is_share => WaitReason::Assignment { group },
                Some(every) => WaitReason::NewPartitions { group, partitions, every },
                None => WaitReason::Release { group, holders: Vec::new() },
            }
        };
        return group.map(idle).into_iter().collect();
    }
    if let Some((broker, until)) = world.network.unresponsive_server(node) {
        return vec![WaitReason::Timeout { broker: broker.0, until }];
    }
    if client.is_some_and(Consumer::is_read_committed) {
        let undecided: Vec<WaitReason> =
            consumer.positions.iter().filter_map(|position| transaction(world, view, &position.partition, position.next?)).collect();
        if !undecided.is_empty() {
            return undecided;
        }
    }
    if consumer.positions.iter().any(|position| position.lag > 0) {
        return Vec::new();
    }
    // Uncommitted records can't be read, so the consumer has the same wait reasons as its partitions.
    let stuck: Vec<WaitReason> =
        consumer.positions.iter().flat_map(|position| partition_wait_reasons(world, view, &position.partition)).collect();
    if stuck.is_empty() { vec![WaitReason::Records] } else { stuck }
}

/// The wait for a dead or paused member's session to expire. Until then its partitions are not reassigned.
fn member_session(world: &World, consumer: &ConsumerView) -> Option<WaitReason> {
    let client = world.clients.get(&consumer.node)?;
    let group = client.group()?.clone();
    let known = world.brokers.get(&world.coordinator(&group)?)?.groups.group(&group)?;
    let until = match client {
        ClientNode::Outside(client) => client.members.keys().filter_map(|member| known.session_ends_at(known.client_id_of(member)?)).max(),
        _ => known.session_ends_at(&consumer.name),
    };
    let until = until.filter(|until| *until > world.now)?;
    let partitions: Vec<TopicPartition> = consumer.positions.iter().map(|position| position.partition.clone()).collect();
    (!partitions.is_empty()).then_some(WaitReason::MemberSession { group, partitions, until })
}

/// Finds the open transaction that blocks a consumer whose next offset is `next`.
fn transaction(world: &World, view: &ClusterView, partition: &TopicPartition, next: i64) -> Option<WaitReason> {
    let leader = world.brokers.get(&view.partition(partition)?.leader?)?;
    let replica = leader.replicas.get(partition)?;
    let stable = replica.last_stable_offset();
    if stable >= replica.high_watermark || next < stable {
        return None;
    }
    let all = world.brokers.values().flat_map(|broker| broker.transactions.transactions());
    let open = all.filter(|(_, transaction)| transaction.partitions.contains(partition)).min_by_key(|(_, t)| t.started_at_ms);
    Some(WaitReason::Transaction {
        partition: partition.clone(),
        id: open.map(|(id, _)| id.clone()),
        until: open.and_then(|(_, transaction)| transaction.timeout_deadline()),
    })
}
