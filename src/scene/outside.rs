//! Reads the programs outside of the simulation: who has a card, what each writes and reads, and what it was told.

use super::read::position;
use super::share::shared;
use super::view::{AckView, ConsumerView, NoAnswer, OutcomeView, OutsideView, PositionView, WriteView};
use crate::kafka::record::TopicPartition;
use crate::kafka::share::partition::SharePartition;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::{Answered, OutsideNode, Trouble, World};
use std::collections::BTreeSet;
use std::rc::Rc;

/// How many cards there are for those that write. The others are counted.
const CARDS: usize = 4;
/// How many that have ended keep their cards, so that somebody who ran a short program sees what became of it.
const ENDED: usize = 2;
/// Who neither writes nor reads gets a card after this time. Most tools don't take so long.
const SHORT: Micros = SECOND;
/// Who lost its connections and says nothing for so long has ended.
const SILENT: Micros = 60 * SECOND;
/// How many partitions are listed.
const LISTED: usize = 12;

/// The programs that have cards.
#[derive(Default)]
pub(super) struct Outside {
    pub(super) writers: Vec<Rc<OutsideView>>,
    /// How many more there are.
    pub(super) others: usize,
    /// Those that read, each with its group. One that also writes has a second card.
    pub(super) readers: Vec<(Option<Rc<str>>, ConsumerView)>,
}

pub(super) fn read(world: &World) -> Outside {
    let connected: BTreeSet<NodeId> = world.connected().collect();
    let is_there =
        |(node, client): &(NodeId, &OutsideNode)| connected.contains(node) || world.is_up(*node) && world.now - client.heard_at < SILENT;
    let has_card = |(_, client): &(NodeId, &OutsideNode)| writes(client) || reads(client) || world.now - client.since >= SHORT;
    let all = world.outside().map(|(node, client)| (*node, client)).filter(has_card);
    let (there, mut ended): (Vec<_>, Vec<_>) = all.partition(is_there);
    ended.retain(|(_, client)| writes(client) || reads(client));
    ended.sort_by_cached_key(|(_, client)| -client.heard_at);
    // A group waits for a member until its session ends.
    let is_missed = |client: &OutsideNode| client.members.keys().any(|member| session_ends_at(world, client, member).is_some());
    let ended = ended.into_iter().enumerate().filter(|(at, (_, client))| *at < ENDED || is_missed(client)).map(|(_, ended)| ended);
    let shown: Vec<(NodeId, &OutsideNode, bool)> =
        there.into_iter().map(|(node, client)| (node, client, true)).chain(ended.map(|(node, client)| (node, client, false))).collect();
    let (mut writers, mut readers): (Vec<_>, Vec<_>) =
        (shown.iter().filter(|(_, client, _)| writes(client) || !reads(client)).collect(), shown.iter().filter(|of| reads(of.1)).collect());
    let others = writers.len().saturating_sub(CARDS);
    writers.truncate(CARDS);
    // In the order in which they came, so that none moves when another ends.
    writers.sort_by_cached_key(|(node, ..)| *node);
    readers.sort_by_cached_key(|(node, ..)| *node);
    Outside {
        writers: writers.into_iter().map(|(node, client, up)| Rc::new(writer(world, *node, client, *up))).collect(),
        others,
        readers: readers.into_iter().map(|(node, client, up)| (client.group.clone(), reader(world, *node, client, *up))).collect(),
    }
}

fn writes(client: &OutsideNode) -> bool {
    !client.writes.is_empty()
}

fn reads(client: &OutsideNode) -> bool {
    client.group.is_some() || !client.reads.is_empty()
}

/// When the session of one of its members ends, if the group knows it.
pub(super) fn session_ends_at(world: &World, client: &OutsideNode, member: &str) -> Option<Micros> {
    let group = client.group.as_ref()?;
    let known = world.brokers.get(&world.coordinator(group)?)?.groups.group(group)?;
    known.session_ends_at(known.client_of(member)?)
}

fn writer(world: &World, node: NodeId, client: &OutsideNode, up: bool) -> OutsideView {
    let mut writes: Vec<WriteView> = client.writes.keys().map(|partition| write(world, node, client, partition)).collect();
    // Trouble comes first. Otherwise each has its place, whatever it gets.
    writes.sort_by_cached_key(|write| !write.is_trouble());
    writes.truncate(LISTED);
    OutsideView {
        node,
        name: client.name.clone(),
        library: client.library.clone(),
        up,
        paused: world.is_paused(node),
        ack: ack(world.now, client),
        writes,
    }
}

/// What is said of its acks, in steps that somebody can follow.
fn ack(now: Micros, client: &OutsideNode) -> AckView {
    let stepped = |since: Micros| {
        let span = (now - since).max(0);
        let step = if span < 10 * SECOND { 100 * MILLISECOND } else { SECOND };
        span / step * step
    };
    match (client.waits_since().map(stepped), client.last_ack) {
        (Some(waits @ SECOND..), _) => AckView::Missing(waits),
        (_, Some(last)) => AckView::Last(stepped(last)),
        _ => AckView::None,
    }
}

/// What became of its latest write to a partition.
fn write(world: &World, node: NodeId, client: &OutsideNode, partition: &TopicPartition) -> WriteView {
    let stored = world.ledger.latest_of(partition, node);
    let (of, offset) = (partition.clone(), stored.map(|position| position.offset));
    let Some(write) = client.writes.get(partition) else {
        return WriteView { position: None, outcome: OutcomeView::Sent { partition: of, retried: false } };
    };
    let acked = if let Some(Answered::Acknowledged(last)) = write.answer { Some(last) } else { None };
    let (position, outcome) = match (write.answer, stored) {
        _ if write.acks == 0 => (stored, OutcomeView::Unasked { partition: of, offset, gone: false }),
        // A leader has it, and has not answered yet.
        (_, Some(position)) if write.open > 0 && acked.is_none_or(|last| position.offset > last) => {
            (stored, OutcomeView::Waiting { partition: of, offset: position.offset })
        }
        (answer, _) if write.open > 0 => (None, OutcomeView::Sent { partition: of, retried: matches!(answer, Some(Answered::Failed(_))) }),
        (Some(Answered::Failed(trouble)), _) => match failure(client, trouble) {
            NoAnswer::Error(error) => (None, OutcomeView::Failed { partition: Some(of), error }),
            NoAnswer::Ended => (None, OutcomeView::Unanswered { partition: of }),
        },
        (Some(Answered::Acknowledged(last)), _) => {
            let position = stored.filter(|position| position.offset == last);
            let fate = position.map(|position| world.ledger.fate(partition, position)).unwrap_or_default();
            let offset = Some(last);
            let outcome = match (fate.aborted, fate.lost) {
                (true, _) => OutcomeView::Aborted { partition: of, offset },
                (_, true) => OutcomeView::Lost { partition: of, offset },
                _ => OutcomeView::Acknowledged { partition: of, offset },
            };
            (position, outcome)
        }
        (None, _) => (None, OutcomeView::Sent { partition: of, retried: false }),
    };
    WriteView { position, outcome }
}

/// What the program's own log calls it.
fn failure(client: &OutsideNode, trouble: Trouble) -> NoAnswer {
    match trouble {
        Trouble::Refused(error) => NoAnswer::Error(error.name().into()),
        Trouble::Disconnected => {
            let name = client.library.as_ref().and_then(|library| library.broken_connection());
            name.map_or(NoAnswer::Ended, |name| NoAnswer::Error(name.into()))
        }
        Trouble::GivenUp => NoAnswer::Ended,
    }
}

fn reader(world: &World, node: NodeId, client: &OutsideNode, up: bool) -> ConsumerView {
    let group = client.group.as_ref().filter(|group| world.share_group(group).is_some());
    let read = |partition: &TopicPartition| {
        let read = client.reads.get(partition);
        // A share group remembers where it is; its members don't.
        let next = match group {
            Some(group) => shared(world, group, partition).filter(|shared| shared.is_loaded).map(SharePartition::start_offset),
            None => read.and_then(|read| read.next),
        };
        let failed = read.and_then(|read| read.trouble).map(|trouble| failure(client, trouble));
        PositionView { failed, ..position(world, partition, next) }
    };
    // Others read its partitions once the group has dropped it.
    let is_member = client.members.keys().any(|member| session_ends_at(world, client, member).is_some()) || group.is_some();
    let has_partitions = if up { is_member || client.members.is_empty() } else { is_member };
    ConsumerView {
        node,
        name: client.name.clone(),
        library: client.library.clone(),
        is_outside: true,
        members: client.members.len(),
        up,
        paused: world.is_paused(node),
        polling: true,
        missing: false,
        positions: client.reads.keys().filter(|_| has_partitions).map(read).collect(),
        received: 0,
        unanswered: 0,
    }
}
