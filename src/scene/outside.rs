//! Builds the views of external clients, which are real programs connected to the simulation. A view shows what the client writes and
//! reads, and the responses that it received.

use super::names::ClientName;
use super::read::position;
use super::view::{
    AckView, Activity, ApplicationView, ClientView, ConsumerView, OutcomeView, OutsideView, PositionView, RequestFailure, WriteView,
};
use crate::cluster::{OutsideFailure, OutsideNode, OutsideWrite, OutsideWriteResult};
use crate::kafka::group::Group;
use crate::kafka::record::TopicPartition;
use crate::kafka::share::partition::SharePartition;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::World;
use std::collections::BTreeSet;
use std::rc::Rc;

/// The maximum number of cards on the left. If more are needed, the last place counts the rest.
const MAX_CARDS: usize = 6;
/// How many exited clients keep their cards, so that the user can see the result of a short-lived program.
const MAX_ENDED_CARDS: usize = 2;
/// A client that neither produces nor consumes gets a card only after this delay. Most command-line tools exit sooner.
const IDLE_CARD_DELAY: Micros = SECOND;
/// A client is considered to have exited once it has no connections and has sent no request for this long.
const INACTIVITY_TIMEOUT: Micros = 60 * SECOND;
/// The maximum number of partitions listed on a producer card.
const MAX_LISTED_PARTITIONS: usize = 12;

/// A producer counts as idle once it has written nothing for this long.
const WRITE_IDLE_TIMEOUT: Micros = 30 * SECOND;
/// A consumer without a group has stopped reading a partition if it sends no further fetch for this long after a response. No request
/// says so: the restore consumer of Kafka Streams, for example, simply stops fetching once a state store is restored.
const FETCH_IDLE_TIMEOUT: Micros = 5 * SECOND;

/// The external clients that the page shows.
#[derive(Default)]
pub(super) struct OutsideClients {
    pub(super) applications: Vec<Rc<ApplicationView>>,
    pub(super) cards: Vec<Rc<OutsideView>>,
    /// The number of cards that did not fit.
    pub(super) more_cards: usize,
    /// The consuming clients, each with its group. A client that also writes has a card on the left too.
    pub(super) readers: Vec<(Option<Rc<str>>, ConsumerView)>,
}

/// An external client that the page shows.
struct Client<'a> {
    node: NodeId,
    state: &'a OutsideNode,
    activity: Activity,
}

impl Client<'_> {
    fn is_up(&self) -> bool {
        self.activity != Activity::Ended
    }

    /// The sort key of a client: by activity, except that a producer that is idle or has ended precedes clients that never wrote.
    fn rank(&self) -> (bool, Activity, NodeId) {
        (self.activity > Activity::Reading && !writes(self.state), self.activity, self.node)
    }
}

pub(super) fn read(world: &World) -> OutsideClients {
    let mut clients = shown_clients(world);
    clients.sort_by_cached_key(Client::rank);
    let mut by_application: Vec<(&str, Vec<&Client>)> = Vec::new();
    for client in &clients {
        let name = ClientName::parse(&client.state.name).application;
        match by_application.iter_mut().find(|(other, _)| *other == name) {
            Some((_, clients)) => clients.push(client),
            None => by_application.push((name, vec![client])),
        }
    }
    let (mut found, mut cards) = (OutsideClients::default(), Vec::new());
    for (name, clients) in by_application {
        let entry = |client: &&Client| ClientView { node: client.node, name: client.state.name.clone(), activity: client.activity };
        let mut entries: Vec<ClientView> = clients.iter().map(entry).collect();
        entries.sort_by_cached_key(|client| (client.activity, client.name.clone()));
        let application = Rc::new(ApplicationView { name: name.into(), clients: entries });
        // A consumer that has stopped reading needs no card of its own if other clients represent its application.
        let is_reader = |client: &&Client| reads(client.state) && (clients.len() == 1 || !has_stopped_reading(world.now, client.state));
        let readers = clients.iter().copied().filter(is_reader);
        found.readers.extend(readers.map(|client| (client.state.group.clone(), reader(world, client.node, client.state, client.is_up()))));
        let on_left: Vec<&Client> = clients.iter().copied().filter(|client| writes(client.state) || !is_reader(client)).collect();
        if let Some(first) = on_left.first() {
            cards.push((first.rank(), on_left, application.clone()));
        }
        found.applications.push(application);
    }
    cards.sort_by_cached_key(|(rank, ..)| *rank);
    if cards.len() > MAX_CARDS {
        found.more_cards = cards.drain(MAX_CARDS - 1..).count();
    }
    // A missing ack earns a card, but does not move it: the user is watching that card when a fault begins.
    cards.sort_by_cached_key(|((never_wrote, activity, _), clients, _)| {
        (*never_wrote, Activity::Writing.max(*activity), clients.iter().fold(NodeId(i32::MAX), |first, client| first.min(client.node)))
    });
    found.cards = cards.into_iter().filter_map(|(_, clients, application)| card(world, &clients, application)).map(Rc::new).collect();
    found.readers.sort_by_cached_key(|(_, reader)| reader.node);
    found
}

/// The clients that are running, and those that have exited recently.
fn shown_clients(world: &World) -> Vec<Client<'_>> {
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
    let there = there.into_iter().map(|(node, state)| Client { node, state, activity: activity(world, state) });
    there.chain(ended.map(|(node, state)| Client { node, state, activity: Activity::Ended })).collect()
}

/// What a running client is doing.
fn activity(world: &World, client: &OutsideNode) -> Activity {
    // Writes that fail or use acks=0 get no ack, so the time of the last request stands in for it.
    let has_no_ack = |write: &OutsideWrite| write.acks == 0 || matches!(write.last_result, Some(OutsideWriteResult::Failed(_)));
    let last_write = if client.writes.values().any(has_no_ack) { Some(client.last_request_at) } else { client.last_ack };
    if matches!(ack(world.now, client), AckView::Missing(_)) {
        Activity::NoAck
    } else if client.waiting_since().is_some() || last_write.is_some_and(|at| world.now - at < WRITE_IDLE_TIMEOUT) {
        Activity::Writing
    } else if client.reads.is_empty() || has_stopped_reading(world.now, client) {
        Activity::Idle
    } else {
        Activity::Reading
    }
}

fn writes(client: &OutsideNode) -> bool {
    !client.writes.is_empty()
}

fn reads(client: &OutsideNode) -> bool {
    client.group.is_some() || !client.reads.is_empty()
}

/// Whether a client has stopped fetching a partition. A group's lag matters even if its member is stuck, so only clients without a group
/// count.
fn has_stopped(now: Micros, client: &OutsideNode, partition: &TopicPartition) -> bool {
    let answered_at = client.reads.get(partition).and_then(|read| read.answered_at);
    client.group.is_none() && answered_at.is_some_and(|at| now - at >= FETCH_IDLE_TIMEOUT)
}

fn has_stopped_reading(now: Micros, client: &OutsideNode) -> bool {
    client.group.is_none() && client.reads.keys().all(|partition| has_stopped(now, client, partition))
}

/// The time at which the session of the client's group member `member` expires, or `None` if the group doesn't know the member.
pub(super) fn session_ends_at(world: &World, client: &OutsideNode, member: &str) -> Option<Micros> {
    let known = loaded_group(world, client)?;
    known.session_ends_at(known.client_id_of(member)?)
}

/// The client's group, if a coordinator has loaded it.
fn loaded_group<'a>(world: &'a World, client: &OutsideNode) -> Option<&'a Group> {
    let group = client.group.as_ref()?;
    world.brokers.get(&world.coordinator(group)?)?.groups.group(group)
}

/// The card for some clients of an application, or `None` if there are no clients. The first client represents the others.
fn card(world: &World, clients: &[&Client], application: Rc<ApplicationView>) -> Option<OutsideView> {
    let (first, others) = clients.split_first()?;
    // One client's acks must not hide that another client gets none.
    let urgency = |ack: &AckView| match *ack {
        AckView::Missing(waited) => (2, waited),
        AckView::Last(ago) => (1, -ago),
        AckView::None => (0, 0),
    };
    // What an exited client left unanswered says nothing about the running ones.
    let current = || clients.iter().filter(|client| client.is_up() == first.is_up());
    Some(OutsideView {
        node: first.node,
        name: first.state.name.clone(),
        others: others.iter().map(|client| client.node).collect(),
        application,
        library: first.state.library.clone(),
        up: first.is_up(),
        paused: world.is_paused(first.node),
        ack: current().map(|client| ack(world.now, client.state)).max_by_key(urgency)?,
        writes: latest_writes(world, &current().map(|client| (client.node, client.state)).collect::<Vec<_>>()),
    })
}

/// The latest write of these clients to each partition, problems first.
pub fn latest_writes(world: &World, clients: &[(NodeId, &OutsideNode)]) -> Vec<WriteView> {
    let all = clients.iter().flat_map(|(node, client)| client.writes.keys().map(|partition| write(world, *node, client, partition)));
    let (problems, others): (Vec<_>, Vec<_>) = all.partition(WriteView::is_problem);
    problems.into_iter().chain(others).take(MAX_LISTED_PARTITIONS).collect()
}

/// The client's ack status, with durations rounded down so that the display doesn't change too fast to read.
pub fn ack(now: Micros, client: &OutsideNode) -> AckView {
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
        return WriteView { client: node, position: None, outcome: OutcomeView::Sent { partition: of, retried: false } };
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
            let fate = position.map(|position| world.fate(partition, position)).unwrap_or_default();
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
    WriteView { client: node, position, outcome }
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

/// What a client reads. `up` says whether the client is running.
pub fn reader(world: &World, node: NodeId, client: &OutsideNode, up: bool) -> ConsumerView {
    let group = client.group.as_ref().filter(|group| world.share_group(group).is_some());
    let read = |partition: &TopicPartition| {
        let read = client.reads.get(partition);
        // In a share group, the read position belongs to the group, not to its members.
        let next = match group {
            Some(group) => world.share_partition(group, partition).filter(|shared| shared.is_loaded).map(SharePartition::start_offset),
            None => read.and_then(|read| read.next),
        };
        let failed = read.and_then(|read| read.failure).map(|trouble| failure(client, trouble));
        let position = PositionView { failed, ..position(world, partition, next) };
        if has_stopped(world.now, client, partition) { PositionView { lag: 0, has_stopped: true, ..position } } else { position }
    };
    // Once the group has removed the member, its partitions belong to other members.
    let is_member = client.members.keys().any(|member| session_ends_at(world, client, member).is_some()) || group.is_some();
    // A running member keeps fetching while the group has no coordinator.
    let has_partitions = is_member || up && (client.members.is_empty() || loaded_group(world, client).is_none());
    ConsumerView {
        last_value: None,
        failure: None,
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
