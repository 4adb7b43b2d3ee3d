//! Chooses the caption under the rack: the one thing worth saying at this instant. The words come from `text`.

use super::flight::{FlightView, Payload, RecordSpan};
use super::pulse::screen_age;
use super::view::{
    AckView, BrokerState, BrokerView, CellView, ClusterView, ConsumerView, GroupView, OutcomeView, OutsideView, PartitionView,
};
use super::waiting::{self, Waiting};
use crate::kafka::errors::ErrorCode;
use crate::kafka::fact::{Fact, Kind};
use crate::kafka::fault::Fault;
use crate::kafka::record::{TopicPartition, is_internal};
use crate::lab::player::REAL_TIME;
use crate::lab::why::Question;
use crate::sim::{Micros, NodeId};
use crate::world::World;
use crate::world::fate::{Failover, OffsetAndEpoch};
use crate::world::trace::{Cause, Entry};
use std::borrow::Cow;
use std::collections::VecDeque;
use std::mem::{Discriminant, discriminant};
use std::rc::Rc;

/// What the caption says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Caption {
    /// Acknowledged records are gone because the new leader doesn't have them; `position` is the first.
    Lost { partition: TopicPartition, position: OffsetAndEpoch, leader: i32, failover: Failover },
    /// `replicas` are in the order of the assignment, by which leaders are chosen. `silent` is how long the old leader had not been heard from,
    /// if its session expired. Which records are lost is only known once the new leader has taken over; `gone` are those that were sent with
    /// acks=0 and are in no log.
    Elected {
        partition: TopicPartition,
        leader_epoch: i32,
        from: i32,
        to: i32,
        replicas: Vec<i32>,
        unclean: bool,
        silent: Option<Micros>,
        failover: Option<Failover>,
        gone: usize,
    },
    /// No replica that may lead is in the cluster; `barred` are those that are there, but may not.
    Offline { partition: TopicPartition, barred: Vec<i32> },
    /// A follower truncated its log to match its leader's.
    Truncated { partition: TopicPartition, broker: i32, from: i64, to: i64 },
    /// `silent` is how long the broker had not been heard from, if its session expired.
    Fenced { broker: i32, silent: Option<Micros> },
    /// A broker's ZooKeeper session ended; `silent` as in `Fenced`.
    SessionEnded { broker: i32, silent: Option<Micros> },
    /// A broker became the controller (ZooKeeper mode).
    ControllerElected { broker: i32, epoch: i32 },
    /// ZooKeeper is down, or it is up and no broker is the controller.
    NoZooKeeper { up: bool },
    /// The controller has unfenced a broker.
    Unfenced { broker: i32 },
    /// Another controller of the quorum took over.
    Activated { controller: i32, epoch: i32 },
    /// There is no active controller; `electing` if a majority of the voters is up to elect one.
    NoController { electing: bool },
    /// `gone` have left the ISR.
    IsrShrank { partition: TopicPartition, gone: Vec<i32>, isr: Vec<i32> },
    /// `back` have joined the ISR.
    IsrGrew { partition: TopicPartition, back: Vec<i32>, isr: Vec<i32> },
    /// Somebody has made this happen to a client's request.
    Injected { server: Rc<str>, api: Cow<'static, str>, client: Rc<str>, fault: Fault },
    /// A leader refused a write. `min` is `min.insync.replicas`.
    Refused { partition: TopicPartition, error: ErrorCode, isr: Vec<i32>, min: i32 },
    /// Followers copy a record. With acks=all, `waits` names the producer that is still waiting for them.
    Copying { partition: TopicPartition, offset: i64, followers: Vec<i32>, leader: i32, waits: Option<Rc<str>> },
    /// By asking for the next offset, followers tell the leader that they have the record.
    Confirming { partition: TopicPartition, offset: i64, followers: Vec<i32>, leader: i32 },
    /// Records are on their way. `leads` is false if the producer doesn't know yet that this broker no longer leads; `retried` follows a failed
    /// attempt.
    Sending { producer: Rc<str>, partition: TopicPartition, records: i64, to: i32, leads: bool, retried: bool },
    /// A produce response is on its way; `late` if its sender has died since.
    Acknowledging { producer: Rc<str>, leader: i32, error: bool, late: bool },
    /// Records are on their way to a consumer.
    Reading { consumer: Rc<str>, partition: TopicPartition, offset: i64, leader: i32 },
    /// A program outside of the simulation has waited for acks and got none, because of this.
    NoAck { node: NodeId, client: Rc<str>, waiting: Waiting },
    /// `missing` are the members that have not joined yet.
    Rebalancing { group: Rc<str>, missing: Vec<Rc<str>> },
    /// A broker is down and its session has not expired yet; `left` is what remains of it. The controller still has it as the leader of `leads`.
    /// `client` is a program outside that gets no ack because of that.
    Unnoticed { broker: i32, left: Micros, leads: Vec<TopicPartition>, client: Option<(NodeId, Rc<str>)> },
    /// Brokers are down and fenced.
    Down { brokers: Vec<i32>, under_replicated: usize },
    /// A broker is paused.
    Paused { broker: i32 },
    /// A broker is starting; `waits` until the session of the process before it has run out.
    Starting { broker: i32, waits: bool },
    /// A broker is handing its leaderships over.
    Stopping { broker: i32 },
    /// `one_way` if only packets in this direction are dropped.
    LinkCut { ends: (NodeId, NodeId), from: Rc<str>, to: Rc<str>, one_way: bool },
    /// Acknowledged records were lost earlier in the run.
    LostBefore { partition: TopicPartition, position: OffsetAndEpoch, count: usize },
    /// A consumer can't read on, though all brokers are well.
    Waits { node: NodeId, consumer: Rc<str>, waiting: Waiting },
    /// A group has no members, and so many records wait for it. `busy` is a consumer that will join again when it polls.
    Unread { group: Rc<str>, records: i64, busy: Option<Rc<str>> },
    /// A group's members are so many records behind.
    Behind { group: Rc<str>, records: i64 },
    /// There are no topics.
    NoTopic,
    /// Everything is in sync, and there is no producer.
    NoProducer,
    /// Everything is in sync; `can_send` if a click would send a record.
    Quiet { partitions: usize, can_send: bool },
    /// Every broker is up, but some replicas are outside the ISR.
    UnderReplicated { partitions: usize },
}

impl Caption {
    /// How much an explanation matters: of several the heaviest is told first.
    fn weight(&self) -> u8 {
        match self {
            Caption::Lost { .. } => 5,
            Caption::Elected { .. } | Caption::Offline { .. } | Caption::Truncated { .. } => 4,
            Caption::ControllerElected { .. } | Caption::Fenced { .. } | Caption::Unfenced { .. } | Caption::Activated { .. } => 3,
            Caption::SessionEnded { .. } | Caption::Refused { .. } | Caption::Unnoticed { .. } | Caption::Injected { .. } => 2,
            _ => 1,
        }
    }

    /// What its "Why?" button asks.
    pub fn question(&self) -> Option<Question> {
        Some(match self {
            Caption::Elected { partition, .. }
            | Caption::Offline { partition, .. }
            | Caption::Truncated { partition, .. }
            | Caption::IsrShrank { partition, .. }
            | Caption::IsrGrew { partition, .. } => Question::Partition(partition.clone()),
            Caption::Lost { partition, position, .. } | Caption::LostBefore { partition, position, .. } => {
                Question::Record(partition.clone(), *position)
            }
            Caption::Unnoticed { client: Some((node, _)), .. } => Question::Ack(*node),
            Caption::Fenced { broker, .. }
            | Caption::SessionEnded { broker, .. }
            | Caption::ControllerElected { broker, .. }
            | Caption::Unfenced { broker }
            | Caption::Unnoticed { broker, .. }
            | Caption::Paused { broker }
            | Caption::Starting { broker, .. }
            | Caption::Stopping { broker } => Question::Node(NodeId(*broker)),
            Caption::Down { brokers, .. } => Question::Node(NodeId(*brokers.first()?)),
            Caption::Waits { node, waiting: Waiting::Poll { .. } | Waiting::MemberSession { .. }, .. } => Question::Node(*node),
            Caption::Activated { controller, .. } => Question::Node(NodeId(*controller)),
            Caption::Rebalancing { group, .. } | Caption::Unread { group, .. } | Caption::Behind { group, .. } => {
                Question::Group(group.clone())
            }
            Caption::Refused { partition, .. } => Question::Refusal(partition.clone()),
            Caption::NoAck { node, .. } => Question::Ack(*node),
            Caption::LinkCut { ends, .. } => Question::Link(ends.0, ends.1),
            _ => return None,
        })
    }

    /// The same as it is now; `None` if it is no longer true. Such a caption disappears at once, even if it was just shown.
    fn now(&self, world: &World, view: &ClusterView) -> Option<Caption> {
        let is_broker = |id: i32, test: fn(&BrokerView) -> bool| view.broker(id).is_some_and(test);
        let has_isr = |partition, isr: &[i32]| view.partition(partition).is_some_and(|p| sorted(&p.isr) == sorted(isr));
        let holds = match self {
            Caption::Elected { partition, leader_epoch, to, replicas, .. } => {
                let column = view.partition(partition)?;
                // Another order of the assignment would have given another leader.
                if column.leader_epoch != *leader_epoch || column.replicas != *replicas || !leads(view, partition, *to) {
                    return None;
                }
                let (now, lost) = (world.ledger.failover(partition, *leader_epoch), gone(world, partition));
                let mut caption = self.clone();
                if let Caption::Elected { failover, gone, .. } = &mut caption {
                    (*failover, *gone) = (now, lost);
                }
                return Some(caption);
            }
            Caption::Offline { partition, .. } => return offline(view, view.partition(partition)?),
            Caption::Unnoticed { broker, .. } => return unnoticed(world, view, view.broker(*broker)?),
            Caption::Copying { partition, leader, .. } | Caption::Confirming { partition, leader, .. } => leads(view, partition, *leader),
            Caption::Lost { partition, leader, failover, .. } => {
                let is_latest = view.partition(partition).is_some_and(|p| p.leader_epoch == failover.leader_epoch);
                is_latest && leads(view, partition, *leader) && world.ledger.failover(partition, failover.leader_epoch) == Some(*failover)
            }
            Caption::Sending { partition, to, leads, .. } => *leads == (leader(view, partition) == Some(*to)),
            Caption::Fenced { broker, .. } | Caption::SessionEnded { broker, .. } => is_broker(*broker, |b| b.fenced),
            Caption::Unfenced { broker } => is_broker(*broker, |b| !b.fenced && b.state == BrokerState::Alive),
            Caption::ControllerElected { broker, .. } => is_broker(*broker, |b| b.controller),
            Caption::Activated { controller, epoch } => {
                view.controllers.iter().any(|c| c.active && c.up && (c.id, c.epoch) == (*controller, *epoch))
            }
            Caption::IsrShrank { partition, isr, .. }
            | Caption::IsrGrew { partition, isr, .. }
            | Caption::Refused { partition, isr, .. } => has_isr(partition, isr),
            Caption::Truncated { .. } | Caption::Acknowledging { .. } | Caption::Reading { .. } | Caption::Injected { .. } => true,
            // What it counts or waits for may have changed.
            _ => {
                let is_same = |one: &Caption| discriminant(one) == discriminant(self) && one.question() == self.question();
                return of_state(world, view).into_iter().find(is_same);
            }
        };
        holds.then(|| self.clone())
    }
}

/// Records for a partition that were sent with acks=0 and are in no log.
fn gone(world: &World, partition: &TopicPartition) -> usize {
    let sends = world.producers().flat_map(|(node, _)| world.ledger.sends(*node));
    sends.filter(|sent| sent.partition == *partition && world.is_gone(sent)).count()
}

fn sorted(ids: &[i32]) -> Vec<i32> {
    let mut ids = ids.to_vec();
    ids.sort();
    ids
}

/// Who keeps up is never so many records behind.
const BEHIND: i64 = 50;

/// How many consumers are asked what they wait for.
const CONSUMERS: usize = 20;

/// How long a fact stays in the caption, in screen microseconds.
const SPOKEN: i64 = 3_200_000;

/// Whether there can be something to say about a fact. Of records, flights tell more.
fn is_news(fact: &Fact) -> bool {
    let is_record = matches!(fact.kind(), Kind::Records | Kind::Detail);
    !fact.is_internal() && (!is_record || matches!(fact, Fact::ProduceRefused { .. }))
}

/// What to say about one of the `news`.
fn of_fact(world: &World, view: &ClusterView, news: &[News], entry: &Entry) -> Option<Caption> {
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
            // A new topic's first election moves no leadership, and neither does a new epoch of the same leader.
            if *from < 0 && *leader_epoch == 0 || from == to {
                return None;
            }
            let silent = |news: &News| match news.entry.fact {
                Fact::BrokerFenced { broker, silent } if broker == *from && news.entry.step == entry.step => silent,
                _ => None,
            };
            Some(Caption::Elected {
                partition: partition.clone(),
                leader_epoch: *leader_epoch,
                from: *from,
                to: *to,
                replicas: column.replicas.clone(),
                unclean: *unclean,
                silent: news.iter().find_map(silent),
                failover: world.ledger.failover(partition, *leader_epoch),
                gone: gone(world, partition),
            })
        }
        Fact::Truncated { partition, from, to } => {
            Some(Caption::Truncated { partition: partition.clone(), broker: entry.node.0, from: *from, to: *to })
        }
        Fact::BrokerFenced { broker, silent } => Some(Caption::Fenced { broker: *broker, silent: *silent }),
        Fact::SessionEnded { broker, silent } => Some(Caption::SessionEnded { broker: *broker, silent: *silent }),
        Fact::ControllerElected { broker, epoch } => Some(Caption::ControllerElected { broker: *broker, epoch: *epoch }),
        Fact::ControllerActivated { epoch } => Some(Caption::Activated { controller: entry.node.0, epoch: *epoch }),
        Fact::BrokerUnfenced { broker } if view.broker(*broker)?.state == BrokerState::Alive => Some(Caption::Unfenced { broker: *broker }),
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
            Some(Caption::Injected { server: world.name(entry.node), api: api.clone(), client: world.name(*client), fault: *fault })
        }
        Fact::ProduceRefused { partition, error } => {
            let (isr, min) = (view.partition(partition)?.isr.clone(), world.min_insync_replicas(&partition.topic));
            Some(Caption::Refused { partition: partition.clone(), error: *error, isr, min })
        }
        _ => None,
    }
}

/// What to say of a broker that is down, while its session has not expired.
fn unnoticed(world: &World, view: &ClusterView, broker: &BrokerView) -> Option<Caption> {
    if broker.state != BrokerState::Down || broker.fenced {
        return None;
    }
    let left = world.session_ends_at(broker.id).map_or(0, |at| (at - world.now).max(0));
    let waits = |client: &&Rc<OutsideView>| waiting::writes(world, view, client.node).iter().any(|waiting| waiting.is_for(broker.id));
    let client = without_acks(view).find(waits).map(|client| (client.node, client.name.clone()));
    Some(Caption::Unnoticed { broker: broker.id, left, leads: broker.leads.clone(), client })
}

/// The programs outside that have waited for acks and got none.
fn without_acks(view: &ClusterView) -> impl Iterator<Item = &Rc<OutsideView>> {
    view.outside.iter().filter(|client| client.up && matches!(client.ack, AckView::Missing(_)))
}

/// What to say of a partition without a leader; `None` if it has one.
fn offline(view: &ClusterView, column: &PartitionView) -> Option<Caption> {
    let is_barred = |id: &&i32| {
        let may_lead = [&column.isr, &column.elr, &column.last_known_elr].iter().any(|list| list.contains(id));
        !may_lead && view.broker(**id).is_some_and(|broker| broker.state == BrokerState::Alive)
    };
    let barred = column.replicas.iter().filter(is_barred).copied().collect();
    column.leader.is_none().then(|| Caption::Offline { partition: column.partition.clone(), barred })
}

/// The leader that the controller has registered, even if it died a moment ago.
fn leader(view: &ClusterView, partition: &TopicPartition) -> Option<i32> {
    view.partition(partition)?.leader
}

/// Whether a broker leads a partition and its process runs.
fn leads(view: &ClusterView, partition: &TopicPartition, broker: i32) -> bool {
    leader(view, partition) == Some(broker) && view.broker(broker).is_some_and(|b| b.state != BrokerState::Down)
}

/// The first load of a message that is not of an internal topic.
fn load(flight: &FlightView) -> Option<&RecordSpan> {
    match &flight.payload {
        Payload::FetchResponse(loads) | Payload::Produce(loads) => loads.iter().find(|l| !is_internal(&l.partition.topic)),
        _ => None,
    }
}

fn of_flights(world: &World, view: &ClusterView, flights: &[FlightView]) -> Option<Caption> {
    let is_broker = |node: NodeId| view.broker(node.0).is_some();
    // One message of each kind is enough for the caption.
    let (mut copies, mut sends, mut confirms, mut answers, mut reads) = (Vec::new(), None, Vec::new(), None, None);
    // Of a program that has waited for an ack for long, the reason says more than what TCP sends again at some time.
    let is_stuck = |f: &FlightView| f.late && without_acks(view).any(|client| [f.from, f.to].contains(&client.node));
    for flight in flights.iter().filter(|f| !f.held && !is_stuck(f)) {
        match (&flight.payload, load(flight)) {
            (Payload::FetchResponse(_), Some(carried)) if !is_broker(flight.to) => reads = reads.or(Some((flight, carried))),
            (Payload::FetchResponse(_), Some(carried)) if leads(view, &carried.partition, flight.from.0) && world.is_up(flight.to) => {
                copies.push((flight, carried));
            }
            (Payload::Produce(_), Some(carried)) if sends.is_none() => sends = Some((flight, carried)),
            (Payload::Fetch { advances: true }, _) if world.is_up(flight.from) => confirms.push(flight),
            (Payload::ProduceResponse { error }, _) if answers.is_none() => answers = Some((flight, *error)),
            _ => {}
        }
    }
    if let Some((first, carried)) = copies.first() {
        let same = copies.iter().filter(|(f, l)| f.from == first.from && l.partition == carried.partition);
        let waits = carried
            .offset
            .filter(|_| !carried.committed)
            .and_then(|offset| view.partition(&carried.partition)?.log_on(first.from.0)?.cells.iter().find(|c| c.offset == offset))
            .and_then(|cell| waits_for_all(world, view, &carried.partition, cell));
        return Some(Caption::Copying {
            partition: carried.partition.clone(),
            offset: carried.offset.unwrap_or(0),
            followers: each_once(same.map(|(f, _)| f.to.0)),
            leader: first.from.0,
            waits,
        });
    }
    if let Some((flight, carried)) = sends {
        let is_again =
            |outcome: &OutcomeView| matches!(outcome, OutcomeView::Sent { partition, retried: true } if *partition == carried.partition);
        let retried = view.producer(flight.from).is_some_and(|p| p.outcomes.iter().any(|(_, outcome)| is_again(outcome)))
            || view.outside(flight.from).is_some_and(|client| client.writes.iter().any(|write| is_again(&write.outcome)));
        return Some(Caption::Sending {
            producer: world.name(flight.from),
            partition: carried.partition.clone(),
            records: carried.records,
            to: flight.to.0,
            leads: leader(view, &carried.partition) == Some(flight.to.0),
            retried,
        });
    }
    if let Some(first) = confirms.first() {
        let pending = view.partitions().find_map(|p| {
            let leader = p.log_on(first.to.0).filter(|_| p.leader == Some(first.to.0))?;
            (leader.high_watermark < leader.end_offset).then_some((p, leader.high_watermark))
        });
        if let Some((column, offset)) = pending {
            let followers = each_once(confirms.iter().filter(|f| f.to == first.to).map(|f| f.from.0));
            return Some(Caption::Confirming { partition: column.partition.clone(), offset, followers, leader: first.to.0 });
        }
    }
    if let Some((flight, error)) = answers {
        let (producer, late) = (world.name(flight.to), !world.is_up(flight.from));
        return Some(Caption::Acknowledging { producer, leader: flight.from.0, error, late });
    }
    reads.map(|(flight, carried)| Caption::Reading {
        consumer: world.name(flight.to),
        partition: carried.partition.clone(),
        offset: carried.offset.unwrap_or(0),
        leader: flight.from.0,
    })
}

/// The client that gets no ack for a record before all replicas in sync have it.
fn waits_for_all(world: &World, view: &ClusterView, partition: &TopicPartition, cell: &CellView) -> Option<Rc<str>> {
    if let Some(record) = cell.record {
        return view.producer(NodeId(record.producer)).filter(|producer| &*producer.acks == "all").map(|producer| producer.name.clone());
    }
    let position = OffsetAndEpoch { epoch: cell.leader_epoch, offset: cell.offset };
    let client = world.outside_client(world.ledger.producer_of(partition, position)?)?;
    client.writes.get(partition).filter(|write| write.acks == -1 && write.open > 0).map(|_| client.name.clone())
}

fn each_once(ids: impl Iterator<Item = i32>) -> Vec<i32> {
    let mut ids: Vec<i32> = ids.collect();
    ids.sort();
    ids.dedup();
    ids
}

/// What there is to say while nothing happens, the most important first.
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
    found.extend(without_acks(view).filter_map(|client| {
        let waiting = waiting::writes(world, view, client.node).into_iter().next()?;
        let dead = view.brokers.iter().filter(|broker| waiting.is_for(broker.id)).find_map(|broker| unnoticed(world, view, broker));
        Some(dead.unwrap_or_else(|| Caption::NoAck { node: client.node, client: client.name.clone(), waiting }))
    }));
    for broker in &view.brokers {
        found.extend(match broker.state {
            BrokerState::Down => unnoticed(world, view, broker),
            BrokerState::Starting => {
                let registration = world.metadata().and_then(|metadata| metadata.brokers.get(&broker.id));
                let is_registered = world.brokers.get(&broker.id).is_some_and(|process| process.epoch >= 0);
                Some(Caption::Starting { broker: broker.id, waits: !is_registered && registration.is_some_and(|of| !of.fenced) })
            }
            BrokerState::Stopping => Some(Caption::Stopping { broker: broker.id }),
            BrokerState::Paused => Some(Caption::Paused { broker: broker.id }),
            BrokerState::Alive | BrokerState::Fenced => None,
        });
    }
    let rebalancing = |group: &Rc<GroupView>| Caption::Rebalancing { group: group.name.clone(), missing: group.missing.clone() };
    found.extend(view.groups.iter().filter(|g| g.is_rebalancing()).map(rebalancing));
    found.extend(view.partitions().find_map(|p| offline(view, p)));
    if let Some((partition, position)) = world.ledger.lost().next() {
        found.push(Caption::LostBefore { partition: partition.clone(), position, count: view.health.lost_after_ack });
    }
    if let Some(link) = view.links.iter().find(|l| l.forward.cut || l.backward.cut) {
        let one_way = link.forward.cut != link.backward.cut;
        let (from, to) = if link.forward.cut { (link.from, link.to) } else { (link.to, link.from) };
        found.push(Caption::LinkCut { ends: (from, to), from: world.name(from), to: world.name(to), one_way });
    }
    let brokers: Vec<i32> = view.brokers.iter().filter(|b| b.state == BrokerState::Down && b.fenced).map(|b| b.id).collect();
    if !brokers.is_empty() {
        found.push(Caption::Down { brokers, under_replicated: view.health.under_replicated });
    }
    if !found.is_empty() {
        return found;
    }
    if view.topics.is_empty() {
        return vec![Caption::NoTopic];
    }
    found.extend(view.groups.iter().filter(|g| g.state.is_none()).map(rebalancing));
    if view.health.under_replicated > 0 {
        found.push(Caption::UnderReplicated { partitions: view.health.under_replicated });
    }
    let waits = |consumer: &ConsumerView| {
        let waiting = waiting::consumer(world, view, consumer.node).into_iter().next()?;
        use Waiting::{Assignment, GroupType, MemberSession, NewPartitions, Poll, Topic, Transaction};
        let is_stuck = matches!(
            waiting,
            Poll { .. } | MemberSession { .. } | GroupType { .. } | Assignment { .. } | NewPartitions { .. } | Topic | Transaction { .. }
        );
        is_stuck.then(|| Caption::Waits { node: consumer.node, consumer: consumer.name.clone(), waiting })
    };
    found.extend(view.consumers().take(CONSUMERS).filter_map(waits));
    let unread = |group: &Rc<GroupView>| {
        let busy = group.members.iter().find(|member| member.up && !member.paused && !member.is_outside).map(|member| member.name.clone());
        Caption::Unread { group: group.name.clone(), records: group.unread, busy }
    };
    found.extend(view.groups.iter().filter(|group| group.unread > 0).map(unread));
    let lag = |group: &GroupView| group.members.iter().flat_map(|member| &member.positions).map(|position| position.lag).sum::<i64>();
    let behind = view.groups.iter().map(|group| (group, lag(group))).filter(|(_, lag)| *lag >= BEHIND);
    found.extend(behind.map(|(group, records)| Caption::Behind { group: group.name.clone(), records }));
    if found.is_empty() && !view.has_writer() {
        found.push(Caption::NoProducer);
    }
    if found.is_empty() {
        found.push(Caption::Quiet { partitions: view.partitions().count(), can_send: !view.producers.is_empty() });
    }
    found
}

/// How long the words of a caption need, in real microseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Reading {
    pub headline: Micros,
    /// The headline and its reason.
    pub whole: Micros,
}

/// A fact that may be worth telling.
#[derive(Clone, Debug)]
struct News {
    entry: Rc<Entry>,
    /// For how long it has waited to be told, in real microseconds. In slow motion nothing gets old.
    age: Micros,
}

/// An explanation that was shown before, and the fact that it tells.
#[derive(Clone, Debug)]
pub struct PastCaption {
    pub caption: Caption,
    pub entry: Rc<Entry>,
}

/// Keeps a caption on screen as long as its words need, explanations before everything else, and tells no event twice.
#[derive(Clone, Debug, Default)]
pub struct Narrator {
    shown: Option<Caption>,
    /// How long it has been on screen.
    age: Micros,
    reading: Reading,
    /// What it tells, if it explains something that has just happened.
    tells: Option<Rc<Entry>>,
    /// Somebody points at the present caption: it stays as long as it is true.
    pub is_held: bool,
    /// Whether another explanation waits for its turn.
    has_more: bool,
    news: Vec<News>,
    /// The last fact that was heard; none after a jump.
    heard: Option<Rc<Entry>>,
    told: VecDeque<PastCaption>,
    /// Kinds of captions that were read in full before.
    known: Vec<Discriminant<Caption>>,
}

impl Narrator {
    /// Nothing is on screen for less than this, unless it becomes false or a person acts.
    const GLANCE: Micros = 900_000;
    /// Explanations that are kept to be read again.
    const KEPT: usize = 8;
    /// Up to this rate, time runs in slow motion.
    const SLOW: u64 = REAL_TIME / 20;

    /// Returns the caption to show. `facts` come latest first, `rate` is the playback rate in millionths, and `real` microseconds have passed
    /// since the last call.
    pub fn say<'a>(
        &mut self,
        world: &World,
        (view, flights): (&ClusterView, &[FlightView]),
        facts: impl Iterator<Item = &'a Rc<Entry>>,
        (rate, real): (u64, Micros),
        reading: &dyn Fn(&Caption) -> Reading,
    ) -> &Caption {
        let has_jumped = self.heard.is_none();
        self.hear(facts, world.now, rate, real);
        self.age += real;
        match self.shown.as_ref().map(|shown| shown.now(world, view)) {
            Some(Some(now)) if self.shown.as_ref() != Some(&now) => {
                self.reading = reading(&now);
                self.shown = Some(now);
            }
            Some(None) => self.leave(),
            _ => {}
        }
        if let Some((shown, entry)) = self.shown.clone().zip(self.tells.clone()) {
            self.drop_news_of(world, view, &entry, &shown);
        }
        let next = self.next(world, view);
        let is_due = match (&self.shown, &next) {
            (None, _) => true,
            _ if self.is_held => false,
            // Whoever acts sees at once what that means.
            (Some(_), Some((entry, _))) if entry.cause == Cause::Command => true,
            (Some(_), Some(_)) if self.tells.is_none() => self.age >= Self::GLANCE,
            (Some(_), Some(_)) => self.age >= self.needed(),
            (Some(_), None) => self.age >= self.reading.whole,
        };
        self.has_more = next.is_some() && !is_due;
        let caption = match self.shown.take() {
            Some(shown) if !is_due => shown,
            shown => {
                self.shown = shown;
                self.choose(world, (view, flights), next, reading)
            }
        };
        if has_jumped {
            self.news.clear();
        }
        self.shown.insert(caption)
    }

    /// The caption that comes next: an explanation if there is one, else what flies, else how things stand.
    fn choose(
        &mut self,
        world: &World,
        (view, flights): (&ClusterView, &[FlightView]),
        next: Option<(Rc<Entry>, Caption)>,
        reading: &dyn Fn(&Caption) -> Reading,
    ) -> Caption {
        let (tells, caption) = match next {
            Some((entry, caption)) => (Some(entry), caption),
            None => (None, of_flights(world, view, flights).unwrap_or_else(|| of_state(world, view).swap_remove(0))),
        };
        if self.shown.as_ref() != Some(&caption) {
            self.leave();
            (self.age, self.reading, self.tells) = (0, reading(&caption), tells);
        }
        caption
    }

    /// Whether time should stand nearly still, so that an explanation can be read while it is true.
    pub fn needs_time(&self) -> bool {
        // The new leader says in a moment what was lost.
        let is_settled = !matches!(self.shown, Some(Caption::Elected { failover: None, .. }));
        is_settled && (self.has_more || self.tells.is_some() && self.age < self.needed())
    }

    /// The present caption was explained elsewhere while time stood still.
    pub fn was_read(&mut self) {
        let known = self.shown.as_ref().map(discriminant).filter(|kind| !self.known.contains(kind));
        self.known.extend(known);
    }

    /// The explanations before this one, latest first.
    pub fn told(&self) -> impl Iterator<Item = &PastCaption> {
        self.told.iter().rev()
    }

    /// Forgets the present caption, because the playhead was moved.
    pub fn moved(&mut self) {
        self.leave();
        *self = Narrator { told: std::mem::take(&mut self.told), known: std::mem::take(&mut self.known), ..Narrator::default() };
    }

    /// How long the present explanation has for itself. Of a kind that was read before, the headline says enough.
    fn needed(&self) -> Micros {
        let is_known = self.shown.as_ref().is_some_and(|shown| self.known.contains(&discriminant(shown)));
        if is_known { self.reading.headline } else { self.reading.whole }
    }

    /// The present caption makes room for another.
    fn leave(&mut self) {
        if self.age >= self.reading.whole {
            self.was_read();
        }
        let Some((caption, entry)) = self.shown.take().zip(self.tells.take()) else { return };
        // After a jump back it was told once more.
        self.told.retain(|told| !Rc::ptr_eq(&told.entry, &entry));
        let place = self.told.partition_point(|told| told.entry.step <= entry.step);
        self.told.insert(place, PastCaption { caption, entry });
        if self.told.len() > Self::KEPT {
            self.told.pop_front();
        }
    }

    /// Takes in what has happened since the last call; after a jump, what a viewer would just have seen.
    fn hear<'a>(&mut self, facts: impl Iterator<Item = &'a Rc<Entry>>, now: Micros, rate: u64, real: Micros) {
        if rate > Self::SLOW {
            self.news.iter_mut().for_each(|news| news.age += real);
        }
        self.news.retain(|news| news.age < SPOKEN);
        let is_new = |entry: &&Rc<Entry>| match &self.heard {
            Some(heard) => !Rc::ptr_eq(heard, entry),
            None => screen_age(entry.at, now, rate) < SPOKEN,
        };
        let latest: Vec<&Rc<Entry>> = facts.take(400).take_while(is_new).collect();
        self.heard = latest.first().map(|entry| (*entry).clone()).or(self.heard.take());
        let worth_telling = latest.into_iter().rev().filter(|entry| is_news(&entry.fact));
        self.news.extend(worth_telling.map(|entry| News { entry: entry.clone(), age: 0 }));
    }

    /// The explanation whose turn it is.
    fn next(&self, world: &World, view: &ClusterView) -> Option<(Rc<Entry>, Caption)> {
        let told = self.news.iter().rev().filter_map(|news| Some((news.entry.clone(), of_fact(world, view, &self.news, &news.entry)?)));
        told.filter(|(_, caption)| caption.now(world, view).is_some()).max_by_key(|(_, caption)| caption.weight())
    }

    /// An explanation stands for what happened in the same step, and for events of its kind that come with it. What a person did is told by itself.
    fn drop_news_of(&mut self, world: &World, view: &ClusterView, entry: &Rc<Entry>, caption: &Caption) {
        let all = std::mem::take(&mut self.news);
        let is_told = |news: &News| {
            let is_same = |other: Caption| discriminant(&other) == discriminant(caption);
            let comes_with = || news.entry.step == entry.step || of_fact(world, view, &all, &news.entry).is_some_and(is_same);
            Rc::ptr_eq(&news.entry, entry) || news.entry.cause != Cause::Command && comes_with()
        };
        self.news = all.iter().filter(|news| !is_told(news)).cloned().collect();
    }
}
