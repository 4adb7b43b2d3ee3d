//! A run as a space-time diagram: nodes are lanes, time runs along them, and messages are lines from lane to lane.

use super::caption::Caption;
use super::compose::Kind;
use super::flight::{self, Payload, RecordSpan};
use super::journey::{Journey, Records};
use crate::kafka::fact::Fact;
use crate::kafka::protocol::{Request, Response};
use crate::kafka::record::TopicPartition;
use crate::lab::Lab;
use crate::lab::messages::{Message, Messages, Way};
use crate::lab::why::{CauseStep, Question, What};
use crate::sim::network::Flight;
use crate::sim::{EPOCH, MILLISECOND, Micros, NodeId};
use crate::world::World;
use crate::world::fate::OffsetAndEpoch;
use crate::world::trace::{Cause, Entry};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// Longer silence between the moments of a chain is folded.
const SILENCE: Micros = 25 * MILLISECOND;
/// What is shown before and after a moment: as long as most messages take.
const AROUND: Micros = 2 * MILLISECOND;
/// The most lanes, as long as the chain needs no more.
const MOST_LANES: usize = 8;
/// The most messages besides those of the chain.
const MOST_LINES: usize = 400;

/// A node.
#[derive(Clone, Debug, PartialEq)]
pub struct Lane {
    pub node: NodeId,
    pub name: Rc<str>,
    /// When it led the partition.
    pub leads: Vec<Leadership>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Leadership {
    pub from: Micros,
    /// `Micros::MAX` as long as it leads.
    pub to: Micros,
    pub epoch: i32,
}

/// A message.
#[derive(Clone, Debug, PartialEq)]
pub struct Line {
    pub id: u64,
    /// The lanes where it begins and ends.
    pub lanes: (usize, usize),
    pub sent_at: Micros,
    /// When it arrives, or would have arrived.
    pub arrives_at: Micros,
    /// When it was last seen on its way, or ended.
    pub seen_at: Micros,
    pub way: Way,
    pub kind: Kind,
    /// The name of its request.
    pub api: &'static str,
    pub is_response: bool,
    pub loads: Vec<RecordSpan>,
    /// Why its receiver left the records that it brought, if it did.
    pub ignored: Option<Ignored>,
    /// Whether it belongs to the chain.
    pub is_cause: bool,
}

/// Why a follower leaves fetched records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ignored {
    /// It leads the partition itself by now.
    Leads,
    /// Its fetch is out of date: it follows another leader by now, or from another offset.
    Outdated,
}

impl Line {
    /// Where it is between its lanes at an instant: on one of them when it is sent and when it arrives.
    pub fn place(&self, at: Micros) -> f64 {
        let (from, to) = (self.lanes.0 as f64, self.lanes.1 as f64);
        let share = (at - self.sent_at) as f64 / (self.arrives_at - self.sent_at).max(1) as f64;
        from + (to - from) * share.clamp(0.0, 1.0)
    }

    /// When it is on a lane, if that is one of its ends.
    fn on(&self, lane: usize) -> Option<Micros> {
        match self.lanes {
            (from, _) if from == lane => Some(self.sent_at),
            (_, to) if to == lane => Some(self.arrives_at),
            _ => None,
        }
    }
}

/// Where a moment of the chain stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    pub lane: usize,
    pub at: Micros,
    /// The message that brought it about, unless that did something else before.
    pub line: Option<usize>,
}

/// A record that reached a replica when this led already, so that it was ignored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TooLate {
    pub partition: TopicPartition,
    pub offset: i64,
    /// When it came.
    pub at: Micros,
    pub leader: NodeId,
    /// How long it had led.
    pub by: Micros,
    /// The client that got an ack for the record.
    pub acknowledged: Option<NodeId>,
}

/// What is to be shown.
#[derive(Clone, Copy, Debug)]
pub struct DiagramInput<'a> {
    pub lab: &'a Lab,
    /// The chain that answers "Why?".
    pub chain: &'a [&'a CauseStep],
    /// Whose leaders are shown.
    pub partition: Option<&'a TopicPartition>,
    pub stretches: &'a [(Micros, Micros)],
    /// Nodes that have lanes in any case.
    pub nodes: &'a [NodeId],
    /// Nothing behind it is shown.
    pub end_at: Micros,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct SpaceTime {
    pub lanes: Vec<Lane>,
    /// In the order in which they were sent.
    pub lines: Vec<Line>,
    /// Those of the chain; a moment without a node has no place.
    pub moments: Vec<Option<Place>>,
    pub too_late: Option<TooLate>,
}

/// Where an arrow key leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    Earlier,
    Later,
    /// To the lane before.
    Up,
    Down,
}

/// What to show of a chain: its moments with a little around each. Those that are close together share a stretch.
pub fn stretches(mut instants: Vec<Micros>) -> Vec<(Micros, Micros)> {
    instants.sort();
    let mut stretches: Vec<(Micros, Micros)> = Vec::new();
    for at in instants {
        match stretches.last_mut() {
            Some((_, to)) if at - *to < SILENCE => *to = at + AROUND,
            _ => stretches.push(((at - AROUND).max(EPOCH), at + AROUND)),
        }
    }
    stretches
}

/// What is worth looking at when nobody says what: the record that was lost last, else the latest one.
pub fn subject(lab: &Lab) -> Option<(TopicPartition, OffsetAndEpoch)> {
    let lost = lab.world().ledger.lost().last().map(|(partition, position)| (partition.clone(), position));
    let stored = |entry: &Rc<Entry>| match &entry.fact {
        Fact::Appended { partition, last_offset, leader_epoch, .. } => {
            Some((partition.clone(), OffsetAndEpoch { epoch: *leader_epoch, offset: *last_offset }))
        }
        _ => None,
    };
    lost.or_else(|| lab.facts().latest().find_map(stored))
}

/// What the diagram turns to when this caption comes up: the visitor's record once it is stored, or a failure and its election.
pub fn subject_of(world: &World, caption: &Caption) -> Option<Question> {
    match caption {
        Caption::Record(Journey { records: Records::Followed(followed), partition, .. }) => {
            let sent = world.ledger.sends(NodeId(followed.id.producer)).rfind(|sent| sent.record == followed.id)?;
            sent.appended.map(|position| Question::Record(partition.clone(), position)).or_else(|| caption.question())
        }
        Caption::Unnoticed { .. } | Caption::Elected { .. } | Caption::Offline { .. } | Caption::Lost { .. } => caption.question(),
        _ => None,
    }
}

/// The partition that a chain is about.
pub fn partition<'a>(chain: &[&'a CauseStep]) -> Option<&'a TopicPartition> {
    chain.iter().rev().find_map(|moment| fact(moment)?.fact.partition())
}

/// Whether a fact can change who is shown as the leader.
pub fn may_move_leader(entry: &Entry, of: &TopicPartition) -> bool {
    match &entry.fact {
        Fact::BecameLeader { partition, .. } | Fact::BecameFollower { partition, .. } => partition == of,
        Fact::Killed | Fact::Stopped | Fact::PowerLost | Fact::DiskLost => true,
        _ => false,
    }
}

fn fact(moment: &CauseStep) -> Option<&Rc<Entry>> {
    if let What::Fact(entry) = &moment.what { Some(entry) } else { None }
}

/// What is read of a message when it is sent.
struct Sent {
    api: &'static str,
    is_response: bool,
    payload: Payload,
}

/// What was seen while the stretches were simulated once more.
#[derive(Default)]
struct Seen {
    messages: Vec<Message<Sent>>,
    /// Who became a leader, and who ignored what.
    facts: Vec<Entry>,
    leaders: BTreeMap<NodeId, Vec<Leadership>>,
    /// Who led at the last look.
    leading: BTreeSet<NodeId>,
}

impl Seen {
    fn watch(&mut self, asked: &DiagramInput, (from, to): (Micros, Micros)) {
        let mut messages = Messages::default();
        // Nobody saw who led in the fold before.
        self.leading.clear();
        asked.lab.watch(from, to.min(asked.end_at), |world, facts| {
            let read = |flight: &Flight<Request, Response>, request: &Request, response: Option<&Response>| {
                let payload = flight::read(world, flight)?.payload;
                Some(Sent { api: request.api().name(), is_response: response.is_some(), payload })
            };
            self.messages.extend(messages.look(world, read));
            let is_noted = |entry: &&Entry| matches!(entry.fact, Fact::BecameLeader { .. } | Fact::FetchIgnored { .. });
            self.facts.extend(facts.iter().filter(is_noted).cloned());
            if let Some(partition) = asked.partition {
                self.look_who_leads(world, partition, world.now.max(from));
            }
        });
        // What is on its way when the stretch ends is followed to where it arrives, and nothing else.
        let last = messages.flying().map(|message| message.arrives_at).max().unwrap_or(to).min(asked.end_at);
        if last > to {
            asked.lab.watch(to + 1, last, |world, _| self.messages.extend(messages.look(world, |_, _, _| None)));
        }
        self.messages.extend(messages.into_flying());
        self.still_lead(to.min(asked.end_at));
    }

    fn look_who_leads(&mut self, world: &World, partition: &TopicPartition, now: Micros) {
        self.still_lead(now);
        self.leading.clear();
        for (id, broker) in &world.brokers {
            let node = NodeId(*id);
            let replica = broker.replicas.get(partition).filter(|replica| replica.leader().is_some() && world.is_up(node));
            let Some(epoch) = replica.map(|replica| replica.leader_epoch) else { continue };
            self.leading.insert(node);
            let terms = self.leaders.entry(node).or_default();
            match terms.last_mut() {
                Some(last) if last.epoch == epoch => last.to = now,
                _ => terms.push(Leadership { from: now, to: now, epoch }),
            }
        }
    }

    fn hear_who_leads(&mut self, entry: &Entry, partition: &TopicPartition) {
        if !may_move_leader(entry, partition) {
            return;
        }
        self.still_lead(entry.at);
        self.leading.remove(&entry.node);
        if let Fact::BecameLeader { leader_epoch, .. } = entry.fact {
            self.leading.insert(entry.node);
            self.leaders.entry(entry.node).or_default().push(Leadership { from: entry.at, to: entry.at, epoch: leader_epoch });
        }
    }

    /// Those who led at the last look did so until now.
    fn still_lead(&mut self, now: Micros) {
        for node in &self.leading {
            if let Some(last) = self.leaders.get_mut(node).and_then(|terms| terms.last_mut()) {
                last.to = last.to.max(now);
            }
        }
    }

    /// The message that led to a fact: both have the same origin.
    fn brought(&self, entry: &Entry) -> Option<usize> {
        let is_it = |message: &Message<Sent>| {
            (message.to, message.origin, message.way) == (entry.node, entry.origin, Way::Arrived) && message.seen_at <= entry.at
        };
        let found = self.messages.iter().enumerate().filter(|(_, message)| entry.cause == Cause::Message && is_it(message));
        found.max_by_key(|(_, message)| message.seen_at).map(|(at, _)| at)
    }
}

impl SpaceTime {
    pub fn read(asked: &DiagramInput) -> SpaceTime {
        let (lab, chain) = (asked.lab, asked.chain);
        let mut seen = Seen::default();
        // After an act in the past, the later ones have yet to come.
        let begun = || asked.stretches.iter().filter(|(from, _)| *from <= asked.end_at);
        for stretch in begun() {
            seen.watch(asked, *stretch);
        }
        if let (Some(partition), Some((_, last))) = (asked.partition, begun().next_back()) {
            // Nobody looks into the last fold, but facts say who led in it.
            let later: Vec<_> = lab.first_facts(usize::MAX).latest().take_while(|entry| entry.at > *last).collect();
            later.into_iter().rev().filter(|entry| entry.at <= asked.end_at).for_each(|entry| seen.hear_who_leads(entry, partition));
            seen.still_lead(Micros::MAX);
        }
        // A slow message is seen in two stretches; the later one knows more of it.
        seen.messages.reverse();
        seen.messages.sort_by_cached_key(|message| (message.sent_at, message.id));
        seen.messages.dedup_by_key(|message| message.id);

        let brought: Vec<Option<usize>> = chain.iter().map(|moment| seen.brought(fact(moment)?)).collect();
        let elected = |entry: &&Entry| {
            let Fact::BecameLeader { partition: of, leader_epoch: epoch, .. } = &entry.fact else { return false };
            let is_it = |fact: &Fact| matches!(fact, Fact::LeaderElected { partition, leader_epoch, .. } if (partition, leader_epoch) == (of, epoch));
            chain.iter().filter_map(|moment| fact(moment)).any(|entry| is_it(&entry.fact))
        };
        let told = seen.facts.iter().filter(elected).filter_map(|entry| seen.brought(entry));
        let causes: BTreeSet<usize> = brought.iter().flatten().copied().chain(told).collect();
        let ignored = seen.facts.iter().filter_map(|entry| match entry.fact {
            Fact::FetchIgnored { leads, .. } => Some((seen.brought(entry)?, if leads { Ignored::Leads } else { Ignored::Outdated })),
            _ => None,
        });
        let ignored: BTreeMap<usize, Ignored> = ignored.collect();

        let ends = causes.iter().flat_map(|at| [seen.messages[*at].from, seen.messages[*at].to]);
        let needed = chain.iter().filter_map(|moment| moment.node(lab.world())).chain(ends).chain(asked.nodes.iter().copied()).collect();
        let nodes = lanes(lab.world(), needed, asked.partition);
        let lane = |node: NodeId| nodes.iter().position(|other| *other == node);

        let (mut lines, mut index, mut others) = (Vec::new(), BTreeMap::new(), 0);
        for (at, message) in seen.messages.iter().enumerate() {
            let Some(lanes) = lane(message.from).zip(lane(message.to)) else { continue };
            let is_cause = causes.contains(&at);
            others += usize::from(!is_cause);
            if is_cause || others <= MOST_LINES {
                index.insert(at, lines.len());
                lines.push(line(message, lanes, ignored.get(&at).copied(), is_cause));
            }
        }
        let mut numbered = BTreeSet::new();
        let place = |(moment, brought): (&&CauseStep, &Option<usize>)| {
            let line = brought.and_then(|at| index.get(&at).copied()).filter(|line| numbered.insert(*line));
            Some(Place { lane: lane(moment.node(lab.world())?)?, at: moment.at, line })
        };
        let moments = chain.iter().zip(&brought).map(place).collect();
        let mut leaders = seen.leaders;
        let lane = |node: &NodeId| Lane { node: *node, name: lab.world().name(*node), leads: leaders.remove(node).unwrap_or_default() };
        SpaceTime { lanes: nodes.iter().map(lane).collect(), lines, moments, too_late: too_late(chain, &seen.facts) }
    }

    /// From a message on one of its lanes to the next message on that lane, or to the nearest one on another lane.
    pub fn step(&self, (lane, line): (usize, usize), to: Step) -> Option<(usize, usize)> {
        let now = (self.lines.get(line)?.on(lane)?, line);
        let on = |lane: usize| self.lines.iter().enumerate().filter_map(move |(at, line)| Some((line.on(lane)?, at)));
        let nearest = |lane: usize| on(lane).min_by_key(|(at, line)| ((at - now.0).abs(), *line != now.1)).map(|(_, line)| (lane, line));
        match to {
            Step::Earlier => on(lane).filter(|next| *next < now).max().map(|(_, line)| (lane, line)),
            Step::Later => on(lane).filter(|next| *next > now).min().map(|(_, line)| (lane, line)),
            Step::Up => (0..lane).rev().find_map(nearest),
            Step::Down => (lane + 1..self.lanes.len()).find_map(nearest),
        }
    }
}

fn line(message: &Message<Sent>, lanes: (usize, usize), ignored: Option<Ignored>, is_cause: bool) -> Line {
    let Message { id, sent_at, arrives_at, seen_at, way, what, .. } = message;
    let loads = match &what.payload {
        Payload::Produce(loads) | Payload::FetchResponse(loads) => loads.clone(),
        _ => Vec::new(),
    };
    Line {
        id: *id,
        lanes,
        sent_at: *sent_at,
        arrives_at: *arrives_at,
        seen_at: *seen_at,
        way: *way,
        kind: Kind::of(&what.payload),
        api: what.api,
        is_response: what.is_response,
        loads,
        ignored,
        is_cause,
    }
}

/// Whoever the chain needs, and the partition's replicas; without both, whoever writes, stores and decides. Clients stand above the brokers.
fn lanes(world: &World, needed: BTreeSet<NodeId>, partition: Option<&TopicPartition>) -> Vec<NodeId> {
    let replicas =
        partition.and_then(|partition| world.metadata()?.partition(partition)).into_iter().flat_map(|registration| &registration.replicas);
    let mut nodes = needed;
    let mut others: Vec<NodeId> = replicas.map(|id| NodeId(*id)).collect();
    if nodes.is_empty() && others.is_empty() {
        let controller = world.active_controller().map(|controller| NodeId(controller.id));
        others.extend(world.brokers.keys().map(|id| NodeId(*id)).chain(controller).chain(world.producers().map(|(node, _)| *node)));
    }
    others.retain(|node| !nodes.contains(node));
    others.truncate(MOST_LANES.saturating_sub(nodes.len()));
    nodes.extend(others);
    let is_server = |node: &NodeId| world.client(&world.name(*node)).is_none();
    let mut nodes: Vec<NodeId> = nodes.into_iter().collect();
    nodes.sort_by_cached_key(|node| (is_server(node), *node));
    nodes
}

/// What the chain says of a record that came too late.
fn too_late(chain: &[&CauseStep], facts: &[Entry]) -> Option<TooLate> {
    let told = || chain.iter().filter_map(|moment| fact(moment));
    told().find_map(|ignored| {
        let Fact::FetchIgnored { partition, base_offset, leads: true, .. } = &ignored.fact else { return None };
        let is_start = |entry: &&Entry| {
            entry.node == ignored.node
                && entry.at <= ignored.at
                && matches!(&entry.fact, Fact::BecameLeader { partition: of, .. } if of == partition)
        };
        let began = facts.iter().rfind(is_start)?;
        let is_ack = |entry: &&Rc<Entry>| {
            matches!(entry.fact, Fact::RecordAcknowledged { .. } | Fact::BatchAcknowledged { .. })
                && entry.fact.is_about_record(partition, *base_offset)
        };
        let acknowledged = told().find(is_ack).map(|entry| entry.node);
        Some(TooLate {
            partition: partition.clone(),
            offset: *base_offset,
            at: ignored.at,
            leader: ignored.node,
            by: ignored.at - began.at,
            acknowledged,
        })
    })
}
