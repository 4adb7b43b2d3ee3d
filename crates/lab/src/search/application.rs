//! Makes the calls that a correct application adds to the traffic of a search. Without them, the search would blame the cluster for an
//! application that never commits, acknowledges or aborts.

use super::report::SearchSpec;
use super::traffic::{after, send_of};
use crate::cluster::ClientNode;
use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::{Fact, TransactionEndReason};
use crate::lab::runner::ScenarioResult;
use crate::language::command::{Acknowledgement, Command, Promise, SendSpec};
use crate::sim::{MILLISECOND, Micros, NodeId, SortedMap};
use crate::world::World;
use std::collections::BTreeSet;
use std::rc::Rc;

/// The time between an event and the call that follows it. A client can fail in between.
const REACTION_DELAY: Micros = MILLISECOND;

/// What the scenario shows about its application.
#[derive(Debug, Default)]
pub(super) struct Application {
    /// The groups in which the scenario commits offsets or accepts records by hand. A plain commit stands for one in a transaction.
    manual_groups: BTreeSet<Rc<str>>,
    /// Whether a failed transaction is aborted. Otherwise it holds back readers until it times out.
    aborts: bool,
    /// The consumer whose positions each producer adds to its transactions. That makes their commits depend on the group's coordinator.
    pipelines: SortedMap<Rc<str>, Rc<str>>,
    /// The producers whose transactional id a later one has taken over.
    pub(super) fenced_producers: BTreeSet<NodeId>,
    /// The records that the scenario sends, each with its producer.
    pub(super) sends: Vec<(Rc<str>, SendSpec)>,
    /// For each transactional id, the longest time from the start of a transaction to its producer's commit or abort.
    pub(super) longest_transactions: SortedMap<Rc<str>, Micros>,
}

impl Application {
    /// With traffic of their own, the user decides about all calls.
    pub(super) fn new(ScenarioResult { script, facts, world, .. }: &ScenarioResult, spec: &SearchSpec) -> Application {
        if !spec.meanwhile.is_empty() {
            return Application::default();
        }
        let group_of = |command: &Command| match command.undeferred() {
            Command::Commit { client }
            | Command::Offsets { consumer: client, .. }
            | Command::Acknowledge { consumer: client, answer: Acknowledgement::Accept, .. } => {
                world.clients.get(&world.client(client)?)?.group().cloned()
            }
            _ => None,
        };
        let matters = matches!(spec.promise, Promise::ReadAll | Promise::ReadOnce | Promise::ReadWithin(_));
        let commands = || script.iter().flat_map(|script| &script.steps).map(|step| &step.command);
        let pipeline = |command: &Command| match command.undeferred() {
            Command::Offsets { producer, consumer, .. } if world.is_up(world.client(consumer)?) => {
                Some((producer.clone(), consumer.clone()))
            }
            _ => None,
        };
        let is_timed = matches!(spec.promise, Promise::WriteWithin(_) | Promise::ReadWithin(_));
        let pipelines = commands().filter(|_| is_timed).filter_map(pipeline).collect();
        let (mut owners, mut fenced_producers) = (SortedMap::new(), BTreeSet::new());
        for TraceEntry { node, fact, .. } in facts {
            if let Fact::ProducerIdAssigned { producer_id, .. } = fact {
                fenced_producers.extend(owners.insert(*producer_id, *node));
                fenced_producers.remove(node);
            }
        }
        let aborts = matches!(spec.promise, Promise::ReadWithin(_));
        Application {
            manual_groups: commands().filter(|_| matters).filter_map(group_of).collect(),
            aborts,
            pipelines,
            fenced_producers,
            sends: commands().filter_map(send_of).map(|(producer, send)| (producer.clone(), send.clone())).collect(),
            longest_transactions: longest_transactions(facts),
        }
    }

    /// Lets each transaction of a pipeline among these commands add its offsets just before its commit.
    pub(super) fn with_offsets(&self, commands: Vec<Command>) -> Vec<Command> {
        commands.into_iter().flat_map(|command| self.offsets_before(&command).into_iter().chain([command])).collect()
    }

    fn offsets_before(&self, command: &Command) -> Option<Command> {
        match command {
            Command::After { delay, command } => Some(Command::After { delay: *delay, command: Rc::new(self.offsets_before(command)?) }),
            Command::Commit { client } => {
                Some(Command::Offsets { producer: client.clone(), consumer: self.pipelines.get(client)?.clone(), epoch: None })
            }
            _ => None,
        }
    }

    /// The deferred call with which a client reacts to a fact of its own.
    pub(super) fn reaction(&self, world: &World, TraceEntry { node, fact, .. }: &TraceEntry) -> Option<Command> {
        let call = match fact {
            Fact::RecordsRead { .. } => self.confirmation(world, *node)?,
            Fact::TransactionFailed { fatal: false, .. } if self.aborts => Command::Abort { producer: world.producer(*node)?.name.clone() },
            _ => return None,
        };
        Some(after(REACTION_DELAY, call))
    }

    /// The call with which a consumer confirms what it has read, unless its client does that by itself.
    pub(super) fn confirmation(&self, world: &World, node: NodeId) -> Option<Command> {
        match world.clients.get(&node).filter(|client| client.group().is_some_and(|group| self.manual_groups.contains(group)))? {
            ClientNode::Consumer(client) if !client.client.config().auto_commit => Some(Command::Commit { client: client.name.clone() }),
            ClientNode::Share(client) if client.client.uses_explicit_acknowledgement() => {
                Some(Command::Acknowledge { consumer: client.name.clone(), records: None, answer: Acknowledgement::Accept })
            }
            _ => None,
        }
    }
}

fn longest_transactions(facts: &[TraceEntry]) -> SortedMap<Rc<str>, Micros> {
    let (mut started_at, mut longest) = (SortedMap::new(), SortedMap::<_, Micros>::new());
    for TraceEntry { at, fact, .. } in facts {
        match fact {
            Fact::TransactionExtended { id, began: true, .. } => _ = started_at.insert(id, *at),
            Fact::TransactionDecided { id, by: TransactionEndReason::Asked, .. } => {
                let duration = longest.entry(id.clone()).or_default();
                *duration = (*duration).max(started_at.remove(&id).map_or(0, |start| at - start));
            }
            _ => {}
        }
    }
    longest
}
