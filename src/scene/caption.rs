//! Defines the captions under the scene and the conditions under which each is true. `narrator` chooses among them, and `text` provides the
//! wording.

use super::health::counted_partitions;
use super::journey::{self, Journey, JourneyStep};
use super::view::{
    AckView, BrokerStatus, BrokerView, ClusterView, ConsumerView, FailureView, GroupView, HealthCounter, OutsideView, PartitionView,
};
use super::waiting::{self, WaitReason};
use crate::cluster::trace::TraceEntry;
use crate::kafka::broker::traffic::Forecast;
use crate::kafka::errors::ErrorCode;
use crate::kafka::fact::{Fact, FactKind};
use crate::kafka::fault::RequestFault;
use crate::kafka::protocol::Api;
use crate::kafka::record::{TopicPartition, is_internal};
use crate::lab::diagnosis::Cause;
use crate::lab::why::WhyTarget;
use crate::ledger::{Failover, LedgerSend, OffsetAndEpoch};
use crate::scene::names::node_name;
use crate::sim::{Micros, NodeId};
use crate::world::World;
use std::mem::discriminant;
use std::rc::Rc;

/// The content of a caption, independent of language.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Caption {
    /// Acknowledged records are lost because the new leader doesn't have them; `position` is that of the first lost record.
    Lost { partition: TopicPartition, position: OffsetAndEpoch, leader: i32, failover: Failover },
    /// A partition has a new leader.
    ///
    /// - `replicas` are in assignment order, which decides elections.
    /// - `silent` is the time since the old leader's last heartbeat, if its session expired.
    /// - `failover` reports lost records. It is `None` until the new leader has taken over.
    /// - `gone` counts the records that were sent with acks=0 and are in no log.
    Elected {
        partition: TopicPartition,
        leader_epoch: i32,
        from: i32,
        to: i32,
        replicas: Vec<i32>,
        unclean: bool,
        /// Whether this is a preferred leader election, in which a healthy leader hands the partition back to the preferred replica.
        is_preferred: bool,
        silent: Option<Micros>,
        failover: Option<Failover>,
        gone: usize,
        /// Whether the run has lost acknowledged records, in this election or in any other way.
        has_loss: bool,
    },
    /// No replica is available to lead. `barred` are the replicas that are alive but not eligible.
    Offline { partition: TopicPartition, barred: Vec<i32> },
    /// A follower truncated its log to match its leader's.
    Truncated { partition: TopicPartition, broker: i32, from: i64, to: i64 },
    /// The controller fenced a broker. `silent` is the time since the broker's last heartbeat, if its session expired.
    Fenced { broker: i32, silent: Option<Micros> },
    /// A broker's ZooKeeper session ended. `silent` is the time since the broker's last heartbeat, if the session expired.
    SessionEnded { broker: i32, silent: Option<Micros> },
    /// A broker became the controller (ZooKeeper mode).
    ControllerElected { broker: i32, epoch: i32 },
    /// The cluster has no controller in ZooKeeper mode. `up` is false if ZooKeeper itself is down.
    NoZooKeeper { up: bool },
    /// The controller has unfenced a broker.
    Unfenced { broker: i32 },
    /// Another controller of the quorum took over.
    Activated { controller: i32, epoch: i32 },
    /// There is no active controller. `electing` is true if a majority of the voters is up and can elect one.
    NoController { electing: bool },
    /// The replicas in `gone` have left the ISR.
    IsrShrank { partition: TopicPartition, gone: Vec<i32>, isr: Vec<i32> },
    /// The replicas in `back` have joined the ISR.
    IsrGrew { partition: TopicPartition, back: Vec<i32>, isr: Vec<i32> },
    /// A command injected a fault into a client's request.
    Injected { server: Rc<str>, api: Api, client: Rc<str>, fault: RequestFault },
    /// A leader refused a write. `min` is `min.insync.replicas`.
    Refused { partition: TopicPartition, error: ErrorCode, isr: Vec<i32>, min: i32 },
    /// A stage in a record's journey from its producer to its acknowledgement.
    Record(Journey),
    /// An external client is still waiting for acknowledgements. `waiting` is the reason.
    NoAck { node: NodeId, client: Rc<str>, waiting: WaitReason },
    /// A group is rebalancing. `missing` are the members that have not joined yet.
    Rebalancing { group: Rc<str>, missing: Vec<Rc<str>> },
    /// A broker is down, but the controller has not noticed yet. `leads` lists the partitions that the broker still leads, and `left` is
    /// the time until its session expires. `client` is an external client that gets no acknowledgement as a result.
    Unnoticed { broker: i32, left: Micros, leads: Vec<TopicPartition>, client: Option<(NodeId, Rc<str>)> },
    /// Brokers are down and fenced. `internal` of the under-replicated partitions belong to internal topics.
    Down { brokers: Vec<i32>, under_replicated: usize, internal: usize },
    /// Partitions of internal topics have no leader. `cause` says why a group has no coordinator, if one has none.
    InternalOffline { partitions: usize, cause: Option<Cause> },
    /// A reassignment waits for the replicas in `adding`.
    Reassigning { partition: TopicPartition, adding: Vec<i32> },
    /// A broker is down, and its disk is full.
    DiskFull { broker: i32 },
    /// A follower is copying a long log.
    Copying { partition: TopicPartition, broker: i32, is_gaining: bool },
    /// An application keeps failing on the record at `offset`.
    Failing { consumer: Rc<str>, partition: TopicPartition, offset: i64 },
    /// A broker is paused.
    Paused { broker: i32 },
    /// A broker is starting. `waits` is true if it must wait for the session of its previous process to expire.
    Starting { broker: i32, waits: bool },
    /// A broker is shutting down and handing its partitions over to other leaders.
    Stopping { broker: i32 },
    /// A network link is cut. `one_way` is true if only packets from `from` to `to` are dropped. `others` counts the other cut links.
    LinkCut { ends: (NodeId, NodeId), from: Rc<str>, to: Rc<str>, one_way: bool, others: usize },
    /// Acknowledged records were lost earlier in the run.
    LostBefore { partition: TopicPartition, position: OffsetAndEpoch, count: usize },
    /// Records that were sent with acks=0 are missing from every log, and their producer is unaware of the loss.
    Dropped { partition: TopicPartition, count: usize, is_minimum: bool },
    /// A consumer can't make progress although all brokers are healthy.
    Waits { node: NodeId, consumer: Rc<str>, waiting: WaitReason },
    /// A group has no members. `records` counts its unread records, and `busy` names a consumer that will rejoin at its next poll.
    Unread { group: Rc<str>, records: i64, busy: Option<Rc<str>> },
    /// A group's members have a total lag of `records`.
    Behind { group: Rc<str>, records: i64 },
    /// There are no topics.
    NoTopic,
    /// Everything is in sync, and there is no producer.
    NoProducer,
    /// All replicas are in sync. `can_send` is true if the user can send a record with a click.
    Quiet { can_send: bool },
    /// Everything is in sync, and this producer sends a steady stream.
    Streaming { producer: Rc<str> },
    /// Every broker is up, but some replicas are outside the ISR. `internal` of the partitions belong to internal topics.
    UnderReplicated { partitions: usize, internal: usize },
}

impl Caption {
    /// The caption's priority. Of several pending captions, the one with the highest priority is shown first.
    pub(super) fn priority(&self) -> u8 {
        match self {
            Caption::Lost { .. } => 5,
            Caption::Elected { .. } | Caption::Offline { .. } | Caption::Truncated { .. } => 4,
            Caption::ControllerElected { .. } | Caption::Fenced { .. } | Caption::Unfenced { .. } | Caption::Activated { .. } => 3,
            Caption::SessionEnded { .. } | Caption::Refused { .. } | Caption::Unnoticed { .. } | Caption::Injected { .. } => 2,
            _ => 1,
        }
    }

    /// Whether the caption only says that nothing is happening.
    pub fn is_idle(&self) -> bool {
        matches!(self, Caption::Quiet { .. } | Caption::NoProducer | Caption::Streaming { .. })
    }

    pub fn journey(&self) -> Option<&Journey> {
        if let Caption::Record(journey) = self { Some(journey) } else { None }
    }

    /// Whether `later` is this caption with updated numbers. Such an update does not restart the reading time.
    pub(super) fn is_continued_by(&self, later: &Caption) -> bool {
        match (self, later) {
            (Caption::Record(journey), Caption::Record(later)) => journey == later,
            (Caption::Elected { failover: None, .. }, Caption::Elected { failover: Some(_), .. }) => false,
            _ => discriminant(self) == discriminant(later) && self.why_target() == later.why_target(),
        }
    }

    /// The target of the caption's "Why?" button.
    pub fn why_target(&self) -> Option<WhyTarget> {
        Some(match self {
            Caption::Elected { partition, .. }
            | Caption::Offline { partition, .. }
            | Caption::Truncated { partition, .. }
            | Caption::IsrShrank { partition, .. }
            | Caption::IsrGrew { partition, .. } => WhyTarget::Partition(partition.clone()),
            Caption::Lost { partition, position, .. } | Caption::LostBefore { partition, position, .. } => {
                WhyTarget::Record(partition.clone(), *position)
            }
            Caption::Record(Journey { partition, step: JourneyStep::Acknowledged { position: Some(position), .. }, .. }) => {
                WhyTarget::Record(partition.clone(), *position)
            }
            Caption::Record(Journey { partition, step: JourneyStep::Blocked(_), .. }) => WhyTarget::Partition(partition.clone()),
            Caption::Unnoticed { client: Some((node, _)), .. } => WhyTarget::Ack(*node),
            Caption::Fenced { broker, .. }
            | Caption::SessionEnded { broker, .. }
            | Caption::ControllerElected { broker, .. }
            | Caption::Unfenced { broker }
            | Caption::Unnoticed { broker, .. }
            | Caption::Paused { broker }
            | Caption::DiskFull { broker }
            | Caption::Starting { broker, .. }
            | Caption::Stopping { broker } => WhyTarget::Node(NodeId(*broker)),
            Caption::Down { brokers, .. } => WhyTarget::Node(NodeId(*brokers.first()?)),
            Caption::Waits { node, waiting: WaitReason::Poll { .. } | WaitReason::MemberSession { .. }, .. } => WhyTarget::Node(*node),
            Caption::Activated { controller, .. } => WhyTarget::Node(NodeId(*controller)),
            Caption::Rebalancing { group, .. } | Caption::Unread { group, .. } | Caption::Behind { group, .. } => {
                WhyTarget::Group(group.clone())
            }
            Caption::Refused { partition, .. } => WhyTarget::Refusal(partition.clone()),
            Caption::NoAck { node, .. } => WhyTarget::Ack(*node),
            Caption::LinkCut { ends, .. } => WhyTarget::Link(ends.0, ends.1),
            _ => return None,
        })
    }

    /// Returns this caption updated to the current state, or `None` if it is no longer true. A caption that is no longer true is removed
    /// immediately, even if it has only just appeared.
    pub(super) fn refreshed(&self, world: &World, view: &ClusterView) -> Option<Caption> {
        let is_broker = |id: i32, test: fn(&BrokerView) -> bool| view.broker(id).is_some_and(test);
        let has_isr = |partition, isr: &[i32]| view.partition(partition).is_some_and(|p| sorted(&p.isr) == sorted(isr));
        let holds = match self {
            Caption::Elected { partition, leader_epoch, to, replicas, .. } => {
                let column = view.partition(partition)?;
                // The caption is outdated if the leader or the assignment has changed. A reordered assignment could elect a different
                // leader.
                if column.leader_epoch != *leader_epoch || column.replicas != *replicas || !leads(view, partition, *to) {
                    return None;
                }
                let (now, lost) = (world.ledger.failover(partition, *leader_epoch), count_dropped_records(world, partition));
                let mut caption = self.clone();
                if let Caption::Elected { failover, gone, has_loss, from, is_preferred, .. } = &mut caption {
                    // The text says that the old leader has not failed, but a broker stays in the ISR for a while after it dies.
                    *is_preferred &= is_broker(*from, |b| b.state == BrokerStatus::Alive);
                    (*failover, *gone, *has_loss) = (now, lost, view.health.lost_after_ack > 0);
                }
                return Some(caption);
            }
            Caption::Offline { partition, .. } => return offline(view, view.partition(partition)?),
            Caption::Unnoticed { broker, .. } => return unnoticed(world, view, view.broker(*broker)?),
            Caption::Record(shown) => shown.refreshed(world).as_ref() == Some(shown),
            Caption::Lost { partition, leader, failover, .. } => {
                let is_latest = view.partition(partition).is_some_and(|p| p.leader_epoch == failover.leader_epoch);
                is_latest && leads(view, partition, *leader) && world.ledger.failover(partition, failover.leader_epoch) == Some(*failover)
            }
            Caption::Fenced { broker, .. } | Caption::SessionEnded { broker, .. } => is_broker(*broker, |b| b.fenced),
            Caption::Unfenced { broker } => {
                // The caption is about catching up. There is nothing to catch up on in a new cluster, or in a partition without a leader.
                let is_behind =
                    |column: &PartitionView| column.leader.is_some() && column.replicas.contains(broker) && !column.isr.contains(broker);
                is_broker(*broker, |b| !b.fenced && b.state == BrokerStatus::Alive) && view.partitions().any(is_behind)
            }
            Caption::ControllerElected { broker, .. } => is_broker(*broker, |b| b.controller),
            Caption::Activated { controller, epoch } => {
                view.controllers.iter().any(|c| c.active && c.up && (c.id, c.epoch) == (*controller, *epoch))
            }
            Caption::IsrShrank { partition, isr, .. }
            | Caption::IsrGrew { partition, isr, .. }
            | Caption::Refused { partition, isr, .. } => has_isr(partition, isr),
            // These captions are worded in the past tense, so they stay true.
            Caption::Truncated { .. } | Caption::Injected { .. } => true,
            // The caption's counts, or the reason for waiting, may have changed.
            _ => return of_state(world, view).into_iter().find(|later| self.is_continued_by(later)),
        };
        holds.then(|| self.clone())
    }
}

/// Counts the partition's records that were sent with acks=0 and are missing from every log.
fn count_dropped_records(world: &World, partition: &TopicPartition) -> usize {
    let sends = world.producers().flat_map(|(node, _)| world.ledger.recent_sends(*node));
    sends.filter(|sent| sent.partition == *partition && world.is_silently_lost(sent)).count()
}

fn sorted(ids: &[i32]) -> Vec<i32> {
    let mut ids = ids.to_vec();
    ids.sort();
    ids
}

/// The minimum lag, in records, at which a group is reported as behind. A group that keeps up has less lag than this.
const MIN_REPORTED_LAG: i64 = 50;

/// The maximum number of consumers to check when looking for a stuck consumer.
const MAX_CHECKED_CONSUMERS: usize = 20;

/// Whether a fact changes the cluster and may therefore need a caption. Facts about records are covered by `journey` instead.
pub(super) fn is_cluster_change(fact: &Fact) -> bool {
    !fact.is_internal() && !matches!(fact.kind(), FactKind::Records | FactKind::Detail)
}

/// Builds the caption for `entry`. `changes` lists the recent cluster changes, including `entry`.
pub(super) fn caption_for_fact(world: &World, view: &ClusterView, changes: &[Rc<TraceEntry>], entry: &TraceEntry) -> Option<Caption> {
    match &entry.fact {
        Fact::Killed | Fact::PowerLost | Fact::DiskLost => unnoticed(world, view, view.broker(entry.node.0)?),
        Fact::BecameLeader { partition, leader_epoch, .. } => {
            let failover = world.ledger.failover(partition, *leader_epoch)?;
            let position = failover.first_lost?;
            Some(Caption::Lost { partition: partition.clone(), position, leader: entry.node.0, failover })
        }
        Fact::LeaderElected { partition, from, to, leader_epoch, unclean } => {
            let column = view.partition(partition)?;
            if *to < 0 {
                return offline(view, column);
            }
            // Show no caption for a new topic's first election or for a new epoch of the same leader, because leadership does not move.
            if *from < 0 && *leader_epoch == 0 || from == to {
                return None;
            }
            let silent = |news: &Rc<TraceEntry>| match news.fact {
                Fact::BrokerFenced { broker, silent } if broker == *from && news.step == entry.step => silent,
                _ => None,
            };
            Some(Caption::Elected {
                partition: partition.clone(),
                leader_epoch: *leader_epoch,
                from: *from,
                to: *to,
                replicas: column.replicas.clone(),
                unclean: *unclean,
                is_preferred: column.replicas.first() == Some(to) && column.isr.contains(from),
                silent: changes.iter().find_map(silent),
                failover: world.ledger.failover(partition, *leader_epoch),
                gone: count_dropped_records(world, partition),
                has_loss: view.health.lost_after_ack > 0,
            })
        }
        Fact::Truncated { partition, from, to } => {
            Some(Caption::Truncated { partition: partition.clone(), broker: entry.node.0, from: *from, to: *to })
        }
        Fact::BrokerFenced { broker, silent } => Some(Caption::Fenced { broker: *broker, silent: *silent }),
        Fact::SessionEnded { broker, silent } => Some(Caption::SessionEnded { broker: *broker, silent: *silent }),
        Fact::ControllerElected { broker, epoch } => Some(Caption::ControllerElected { broker: *broker, epoch: *epoch }),
        Fact::ControllerActivated { epoch } => Some(Caption::Activated { controller: entry.node.0, epoch: *epoch }),
        Fact::BrokerUnfenced { broker } => Some(Caption::Unfenced { broker: *broker }),
        Fact::IsrChanged { partition, from, to } => {
            let only = |a: &[i32], b: &[i32]| a.iter().filter(|id| !b.contains(id)).copied().collect::<Vec<i32>>();
            let isr = sorted(to);
            let (gone, back) = (only(from, to), only(to, from));
            let partition = partition.clone();
            if gone.is_empty() {
                Some(Caption::IsrGrew { partition, back, isr })
            } else {
                Some(Caption::IsrShrank { partition, gone, isr })
            }
        }
        Fact::FaultInjected { api, client, fault } => {
            Some(Caption::Injected { server: node_name(world, entry.node), api: *api, client: node_name(world, *client), fault: *fault })
        }
        Fact::ProduceRefused { partition, error, .. } => {
            let (isr, min) = (view.partition(partition)?.isr.clone(), world.min_insync_replicas(&partition.topic));
            Some(Caption::Refused { partition: partition.clone(), error: *error, isr, min })
        }
        _ => None,
    }
}

/// The caption for a broker that is down but whose session has not expired yet.
fn unnoticed(world: &World, view: &ClusterView, broker: &BrokerView) -> Option<Caption> {
    if broker.state != BrokerStatus::Down || broker.fenced {
        return None;
    }
    let left = world.session_ends_at(broker.id).map_or(0, |at| (at - world.now).max(0));
    let waits = |client: &&Rc<OutsideView>| {
        waiting::outside_write_wait_reasons(world, view, client.node).iter().any(|waiting| waiting.is_caused_by(broker.id))
    };
    let client = clients_without_acks(view).find(waits).map(|client| (client.node, client.name.clone()));
    Some(Caption::Unnoticed { broker: broker.id, left, leads: broker.leads.clone(), client })
}

/// The external clients that are waiting for overdue acks.
fn clients_without_acks(view: &ClusterView) -> impl Iterator<Item = &Rc<OutsideView>> {
    view.outside.iter().filter(|client| client.up && matches!(client.ack, AckView::Missing(_)))
}

/// The caption for a partition without a leader; `None` if it has a leader.
fn offline(view: &ClusterView, column: &PartitionView) -> Option<Caption> {
    let is_barred = |id: &&i32| {
        let may_lead = [&column.isr, &column.elr, &column.last_known_elr].iter().any(|list| list.contains(id));
        !may_lead && view.broker(**id).is_some_and(|broker| broker.state == BrokerStatus::Alive)
    };
    let barred = column.replicas.iter().filter(is_barred).copied().collect();
    column.leader.is_none().then(|| Caption::Offline { partition: column.partition.clone(), barred })
}

/// The leader that the controller has registered, even if it died a moment ago.
fn leader(view: &ClusterView, partition: &TopicPartition) -> Option<i32> {
    view.partition(partition)?.leader
}

/// Whether `broker` is running and is the partition's leader.
fn leads(view: &ClusterView, partition: &TopicPartition, broker: i32) -> bool {
    leader(view, partition) == Some(broker) && view.broker(broker).is_some_and(|b| b.state != BrokerStatus::Down)
}

/// Returns the caption to show when there is no recent event. A caption about a record in flight is preferred, if `is_allowed` accepts it.
/// Otherwise the caption describes the cluster's state.
pub fn fallback_caption(world: &World, view: &ClusterView, is_allowed: &dyn Fn(&Caption) -> bool) -> Caption {
    // The reason why an external client gets no acks matters more than an occasional TCP retransmission.
    let hop = journey::most_notable_journey(world)
        .map(Caption::Record)
        .filter(|hop| clients_without_acks(view).next().is_none() && is_allowed(hop));
    hop.unwrap_or_else(|| of_state(world, view).swap_remove(0))
}

/// Returns a caption about the records lost so far. Lost acknowledged records take priority over lost acks=0 records.
pub fn loss_caption(world: &World) -> Option<Caption> {
    let lost = world.lost_records();
    if let Some((partition, position)) = lost.first() {
        return Some(Caption::LostBefore { partition: partition.clone(), position: *position, count: lost.len() });
    }
    let mut sends = world.producers().flat_map(|(node, _)| world.ledger.recent_sends(*node));
    let LedgerSend { partition, .. } = sends.find(|sent| world.is_silently_lost(sent))?;
    // The ledger keeps only the latest sends of each producer.
    let is_minimum = world.producers().any(|(node, _)| world.ledger.recent_sends(*node).next().is_some_and(|sent| sent.record.number > 0));
    Some(Caption::Dropped { partition: partition.clone(), count: count_dropped_records(world, partition), is_minimum })
}

/// The captions that describe the current state, most important first.
fn of_state(world: &World, view: &ClusterView) -> Vec<Caption> {
    let mut found = Vec::new();
    let voters = &view.controllers;
    if !voters.is_empty() && !voters.iter().any(|c| c.active && !c.paused) {
        let awake = voters.iter().filter(|c| c.up && !c.paused).count();
        found.push(match voters.iter().any(|c| c.zookeeper.is_some()) {
            true => Caption::NoZooKeeper { up: awake > 0 },
            false => Caption::NoController { electing: awake * 2 > voters.len() },
        });
    }
    found.extend(clients_without_acks(view).filter_map(|client| {
        let waiting = waiting::outside_write_wait_reasons(world, view, client.node).into_iter().next()?;
        let dead = view.brokers.iter().filter(|broker| waiting.is_caused_by(broker.id)).find_map(|broker| unnoticed(world, view, broker));
        Some(dead.unwrap_or_else(|| Caption::NoAck { node: client.node, client: client.name.clone(), waiting }))
    }));
    for broker in &view.brokers {
        found.extend(match broker.state {
            BrokerStatus::Down if broker.disk_use == Some(100) => Some(Caption::DiskFull { broker: broker.id }),
            BrokerStatus::Down => unnoticed(world, view, broker),
            BrokerStatus::Starting => {
                let registration = world.metadata().and_then(|metadata| metadata.brokers.get(&broker.id));
                let is_registered = world.brokers.get(&broker.id).is_some_and(|process| process.epoch >= 0);
                Some(Caption::Starting { broker: broker.id, waits: !is_registered && registration.is_some_and(|of| !of.fenced) })
            }
            BrokerStatus::Stopping => Some(Caption::Stopping { broker: broker.id }),
            BrokerStatus::Paused => Some(Caption::Paused { broker: broker.id }),
            BrokerStatus::Alive | BrokerStatus::Fenced => None,
        });
    }
    found.extend(view.consumers().find_map(|consumer| {
        let FailureView { partition, offset, .. } = consumer.failure.clone().filter(FailureView::is_blocking)?;
        Some(Caption::Failing { consumer: consumer.name.clone(), partition, offset })
    }));
    let rebalancing = |group: &Rc<GroupView>| Caption::Rebalancing { group: group.name.clone(), missing: group.missing.clone() };
    found.extend(view.groups.iter().filter(|g| g.is_rebalancing()).map(rebalancing));
    found.extend(view.partitions().find_map(|p| offline(view, p)));
    found.extend(loss_caption(world));
    let mut cut_links = view.links.iter().filter(|link| link.forward.cut || link.backward.cut);
    if let Some(link) = cut_links.next() {
        let one_way = link.forward.cut != link.backward.cut;
        let (from, to) = if link.forward.cut { (link.from, link.to) } else { (link.to, link.from) };
        found.push(Caption::LinkCut {
            ends: (from, to),
            from: node_name(world, from),
            to: node_name(world, to),
            one_way,
            others: cut_links.count(),
        });
    }
    let brokers: Vec<i32> = view.brokers.iter().filter(|b| b.state == BrokerStatus::Down && b.fenced).map(|b| b.id).collect();
    let count_internal = |counter| counted_partitions(world, counter).filter(|(partition, _)| is_internal(&partition.topic)).count();
    let internal = count_internal(HealthCounter::UnderReplicated);
    if !brokers.is_empty() {
        found.push(Caption::Down { brokers, under_replicated: view.health.under_replicated, internal });
    }
    let partitions = count_internal(HealthCounter::Offline);
    if partitions > 0 {
        let cause = view.groups.iter().find_map(|group| Cause::of_group(world, &group.name));
        // A group that has stopped matters more than the broker that is down, but less than the user's own offline partitions.
        let is_first = cause.is_some() && !found.iter().any(|caption| matches!(caption, Caption::Offline { .. }));
        found.insert(if is_first { 0 } else { found.len() }, Caption::InternalOffline { partitions, cause });
    }
    if !found.is_empty() {
        return found;
    }
    if view.topics.is_empty() {
        return vec![Caption::NoTopic];
    }
    found.extend(view.groups.iter().filter(|g| g.state.is_none()).map(rebalancing));
    found.extend(view.partitions().flat_map(|column| &column.logs).find_map(|log| {
        let copy = log.copy.filter(|_| !log.in_isr)?;
        Some(Caption::Copying { partition: log.partition.clone(), broker: log.broker, is_gaining: copy.forecast != Forecast::Never })
    }));
    if view.health.under_replicated > 0 {
        found.push(Caption::UnderReplicated { partitions: view.health.under_replicated, internal });
    }
    found.extend(view.partitions().find_map(|column| {
        let adding: Vec<i32> = column.adding.iter().filter(|id| !column.isr.contains(id)).copied().collect();
        (!adding.is_empty()).then(|| Caption::Reassigning { partition: column.partition.clone(), adding })
    }));
    let waits = |consumer: &ConsumerView| {
        let waiting = waiting::consumer_wait_reasons(world, view, consumer.node).into_iter().next()?;
        use WaitReason::{Assignment, GroupType, MemberSession, NewPartitions, Poll, Topic, Transaction};
        let is_stuck = matches!(
            waiting,
            Poll { .. } | MemberSession { .. } | GroupType { .. } | Assignment { .. } | NewPartitions { .. } | Topic | Transaction { .. }
        );
        is_stuck.then(|| Caption::Waits { node: consumer.node, consumer: consumer.name.clone(), waiting })
    };
    found.extend(view.consumers().take(MAX_CHECKED_CONSUMERS).filter_map(waits));
    let unread = |group: &Rc<GroupView>| {
        let busy = group.members.iter().find(|member| member.up && !member.paused && !member.is_outside).map(|member| member.name.clone());
        Caption::Unread { group: group.name.clone(), records: group.unread, busy }
    };
    found.extend(view.groups.iter().filter(|group| group.unread > 0).map(unread));
    let lag = |group: &GroupView| group.members.iter().flat_map(|member| &member.positions).map(|position| position.lag).sum::<i64>();
    let behind = view.groups.iter().map(|group| (group, lag(group))).filter(|(_, lag)| *lag >= MIN_REPORTED_LAG);
    found.extend(behind.map(|(group, records)| Caption::Behind { group: group.name.clone(), records }));
    if found.is_empty() && !view.has_writer() {
        found.push(Caption::NoProducer);
    }
    if found.is_empty() {
        found.push(match view.producers.iter().find(|producer| producer.rate.is_some() && producer.up && !producer.paused) {
            Some(producer) => Caption::Streaming { producer: producer.name.clone() },
            None => Caption::Quiet { can_send: !view.producers.is_empty() },
        });
    }
    found
}
