//! Builds the views of external clients, which are real programs connected to the simulation. A view shows what the client writes and
//! reads, and the responses that it received.

use super::read::position;
use super::share::find_share_partition;
use super::view::{AckView, ConsumerView, OutcomeView, OutsideView, PositionView, RequestFailure, WriteView};
use crate::kafka::record::TopicPartition;
use crate::kafka::share::partition::SharePartition;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::{OutsideFailure, OutsideNode, OutsideWriteResult, World};
use std::collections::BTreeSet;
use std::rc::Rc;

/// The maximum number of producer cards. Further clients are only counted.
const MAX_WRITER_CARDS: usize = 4;
/// How many exited clients keep their cards, so that the user can see the result of a short-lived program.
const MAX_ENDED_CARDS: usize = 2;
/// A client that neither produces nor consumes gets a card only after this delay. Most command-line tools exit sooner.
const IDLE_CARD_DELAY: Micros = SECOND;
/// A client is considered to have exited once it has no connections and has sent no request for this long.
const INACTIVITY_TIMEOUT: Micros = 60 * SECOND;
/// The maximum number of partitions listed on a producer card.
const MAX_LISTED_PARTITIONS: usize = 12;

/// The external clients that have cards.
#[derive(Default)]
pub(super) struct OutsideClients {
    pub(super) writers: Vec<Rc<OutsideView>>,
    /// The number of writers that didn't get a card.
    pub(super) others: usize,
    /// The consuming clients, each with its group. A client that also writes is in `writers` too.
    pub(super) readers: Vec<(Option<Rc<str>>, ConsumerView)>,
}

pub(super) fn read(world: &World) -> OutsideClients {
    let connected: BTreeSet<NodeId> = world.connected_clients().collect();
    let is_there = |(node, client): &(NodeId, &OutsideNode)| {
        connected.contains(node) || world.is_up(*node) && world.now - client.last_request_at < INACTIVITY_TIMEOUT
    };
    let has_card = |(_, client): &(NodeId, &OutsideNode)| writes(client) || reads(client) || world.now - client.since >= IDLE_CARD_DELAY;
    let all = world.outside_clients().map(|(node, client)| (*node, client)).filter(has_card);
    let (there, mut ended): (Vec<_>, Vec<_>) = all.partition(is_there);
    ended.retain(|(_, client)| writes(client) || reads(client));
    ended.sort_by_cached_key(|(_, client)| -client.last_request_at);
    // An exited client keeps its card until its group session expires, because the group is still waiting for it.
    let is_missed = |client: &OutsideNode| client.members.keys().any(|member| session_ends_at(world, client, member).is_some());
    let ended =
        ended.into_iter().enumerate().filter(|(at, (_, client))| *at < MAX_ENDED_CARDS || is_missed(client)).map(|(_, ended)| ended);
    let shown: Vec<(NodeId, &OutsideNode, bool)> =
        there.into_iter().map(|(node, client)| (node, client, true)).chain(ended.map(|(node, client)| (node, client, false))).collect();
    let (mut writers, mut readers): (Vec<_>, Vec<_>) =
        (shown.iter().filter(|(_, client, _)| writes(client) || !reads(client)).collect(), shown.iter().filter(|of| reads(of.1)).collect());
    let others = writers.len().saturating_sub(MAX_WRITER_CARDS);
    writers.truncate(MAX_WRITER_CARDS);
    // Sort by arrival, so that no card moves when another client exits.
    writers.sort_by_cached_key(|(node, ..)| *node);
    readers.sort_by_cached_key(|(node, ..)| *node);
    OutsideClients {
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

/// The time at which the session of the client's group member `member` expires, or `None` if the group doesn't know the member.
pub(super) fn session_ends_at(world: &World, client: &OutsideNode, member: &str) -> Option<Micros> {
    let group = client.group.as_ref()?;
    let known = world.brokers.get(&world.coordinator(group)?)?.groups.group(group)?;
    known.session_ends_at(known.client_id_of(member)?)
}

fn writer(world: &World, node: NodeId, client: &OutsideNode, up: bool) -> OutsideView {
    let mut writes: Vec<WriteView> = client.writes.keys().map(|partition| write(world, node, client, partition)).collect();
    // Problems come first. The sort is stable, so the other partitions keep their order.
    writes.sort_by_cached_key(|write| !write.is_problem());
    writes.truncate(MAX_LISTED_PARTITIONS);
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

/// The client's ack status, with durations rounded down so that the display doesn't change too fast to read.
fn ack(now: Micros, client: &OutsideNode) -> AckView {
    let stepped = |since: Micros| {
        let span = (now - since).max(0);
        let step = if span < 10 * SECOND { 100 * MILLISECOND } else { SECOND };
        span / step * step
    };
    match (client.waiting_since().map(stepped), client.last_ack) {
        (Some(waits @ SECOND..), _) => AckView::Missing(waits),
        (_, Some(last)) => AckView::Last(stepped(last)),
        _ => AckView::None,
    }
}

/// The outcome of the client's latest write to a partition.
fn write(world: &World, node: NodeId, client: &OutsideNode, partition: &TopicPartition) -> WriteView {
    let stored = world.ledger.latest_record_of(partition, node);
    let (of, offset) = (partition.clone(), stored.map(|position| position.offset));
    let Some(write) = client.writes.get(partition) else {
        return WriteView { position: None, outcome: OutcomeView::Sent { partition: of, retried: false } };
    };
    let acked = if let Some(OutsideWriteResult::Acknowledged(last)) = write.last_result { Some(last) } else { None };
    let (position, outcome) = match (write.last_result, stored) {
        _ if write.acks == 0 => (stored, OutcomeView::Unasked { partition: of, offset, gone: false }),
        // The leader has appended the batch but has not responded yet.
        (_, Some(position)) if write.open > 0 && acked.is_none_or(|last| position.offset > last) => {
            (stored, OutcomeView::Waiting { partition: of, offset: position.offset })
        }
        (answer, _) if write.open > 0 => {
            (None, OutcomeView::Sent { partition: of, retried: matches!(answer, Some(OutsideWriteResult::Failed(_))) })
        }
        (Some(OutsideWriteResult::Failed(trouble)), _) => match failure(client, trouble) {
            RequestFailure::Error(error) => (None, OutcomeView::Failed { partition: Some(of), error }),
            RequestFailure::Ended => (None, OutcomeView::Unanswered { partition: of }),
        },
        (Some(OutsideWriteResult::Acknowledged(last)), _) => {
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

/// Converts a failure to the error name that the client's own log would show.
fn failure(client: &OutsideNode, trouble: OutsideFailure) -> RequestFailure {
    match trouble {
        OutsideFailure::Refused(error) => RequestFailure::Error(error.name().into()),
        OutsideFailure::Disconnected => {
            let name = client.library.as_ref().and_then(|library| library.disconnect_error_name());
            name.map_or(RequestFailure::Ended, |name| RequestFailure::Error(name.into()))
        }
        OutsideFailure::GivenUp => RequestFailure::Ended,
    }
}

fn reader(world: &World, node: NodeId, client: &OutsideNode, up: bool) -> ConsumerView {
    let group = client.group.as_ref().filter(|group| world.share_group(group).is_some());
    let read = |partition: &TopicPartition| {
        let read = client.reads.get(partition);
        // In a share group, the read position belongs to the group, not to its members.
        let next = match group {
            Some(group) => {
                find_share_partition(world, group, partition).filter(|shared| shared.is_loaded).map(SharePartition::start_offset)
            }
            None => read.and_then(|read| read.next),
        };
        let failed = read.and_then(|read| read.failure).map(|trouble| failure(client, trouble));
        PositionView { failed, ..position(world, partition, next) }
    };
    // Once the group has removed the member, its partitions belong to other members.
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
