//! The world: a cluster and its observers. It takes commands and emits facts.

mod answers;
pub mod canon;
pub mod describe;
mod later;
mod roles;
pub mod store;
mod typed;

use crate::cluster::apply::LoadWorldError;
use crate::cluster::apply::{CommandId, Refusal};
use crate::cluster::pending::PendingCommand;
use crate::cluster::trace::TraceEntry;
use crate::cluster::{self, Cluster, OutsideReply, apply};
use crate::kafka::broker::{Broker, BrokerState};
use crate::kafka::protocol::Request;
use crate::kafka::record::{RecordId, TopicPartition};
use crate::language::command::Command;
use crate::language::limits::SentVolume;
use crate::ledger::{Fate, LedgerSend, OffsetAndEpoch, RecordLedger, SendStatus};
use crate::sim::{Micros, NodeId, Origin, SECOND};
use crate::terminal::Terminals;
use answers::CommandTracker;
pub use later::UnappliedCommand;
use later::{DeferredCommands, DueCommand};
use roles::StruckRoles;
use std::ops::Deref;

/// A cluster with its observers. The observers receive each fact before the next node runs. Only commands change the cluster, never
/// observers.
#[derive(Clone, Debug)]
pub struct World {
    pub cluster: Cluster,
    /// Tracks the fate of every record.
    pub ledger: RecordLedger,
    /// Tracks pending commands and their output.
    answers: CommandTracker,
    /// The deferred commands of `after` and `on`.
    later: DeferredCommands,
    roles: StruckRoles,
    /// The terminals and the programs in them. A stored world has none.
    pub terminals: Terminals,
    pub(crate) sent: SentVolume,
    /// Facts not drained yet, oldest first.
    pub facts: Vec<TraceEntry>,
    /// Loads the stored world of a `world` command. Using a function pointer lets the linker drop the state deserializers if a program only
    /// calls [`World::without_loader`]. The deserializers are a tenth of the code.
    load: fn(&str) -> Result<World, LoadWorldError>,
}

impl Default for World {
    fn default() -> World {
        World::with_loader(World::from_stored, Terminals::new())
    }
}

impl Deref for World {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        &self.cluster
    }
}

impl World {
    /// A world before its first command.
    pub fn new() -> World {
        World::default()
    }

    /// Like [`World::new`], but the world rejects the `world` command and has no terminals.
    pub fn without_loader() -> World {
        World::with_loader(|_| Err(LoadWorldError::Version), Terminals::default())
    }

    /// A new, empty world with the same loader as this one.
    pub(crate) fn new_with_same_loader(&self) -> World {
        World::with_loader(self.load, self.terminals.blank())
    }

    fn with_loader(load: fn(&str) -> Result<World, LoadWorldError>, terminals: Terminals) -> World {
        let (cluster, ledger, answers, later, roles, sent, facts) = Default::default();
        World { cluster, ledger, answers, later, roles, terminals, sent, facts, load }
    }

    /// Applies a command. The command may take simulated time to complete, so poll [`World::take_answer`] for its output.
    ///
    /// # Errors
    /// Returns a [`Refusal`] if the command is not possible in the current state. The world is then unchanged.
    pub fn apply(&mut self, command: &Command) -> Result<CommandId, Refusal> {
        let is_first = matches!(command, Command::Cluster(_) | Command::World(_));
        if is_first == self.created.is_some() {
            return Err(Refusal::ClusterFirst);
        }
        // `Command::Outside` is never rejected. Other commands may change state before they are rejected, so they run on a clone.
        if let Command::Outside(_) = command {
            return self.apply_in_place(command);
        }
        let mut world = self.clone();
        let id = world.apply_in_place(command)?;
        *self = world;
        Ok(id)
    }

    /// Applies a command. On an error, the world may be partly modified.
    fn apply_in_place(&mut self, command: &Command) -> Result<CommandId, Refusal> {
        if let Command::World(text) = command {
            *self = (self.load)(text).map_err(Refusal::World)?;
            // Do not consume an id, so that later commands keep their original ids.
            return Ok(CommandId(0));
        }
        self.cluster.replies.clear();
        let id = self.answers.next_id();
        self.terminals.on_command(id);
        let pending = self.dispatch(id, command)?;
        self.later.track(id, command);
        // A test that gives a command while its clients run gets the error as the answer.
        if let Some(pending) = pending.as_ref().filter(|_| self.outside_clients().next().is_none()) {
            self.later.track_answer(id, command, pending);
        }
        let answer = if pending.is_none() { self.immediate_output(command) } else { Vec::new() };
        self.answers.accept(id, pending, answer, &mut self.cluster);
        self.settle();
        Ok(CommandId(id))
    }

    /// Routes a command to the component that executes it. If the command does not complete immediately, returns its completion condition.
    fn dispatch(&mut self, id: u64, command: &Command) -> Result<Option<PendingCommand>, Refusal> {
        self.cluster.attribute_to(id);
        if let Command::Send { send, .. } | Command::Produce { send, .. } = command {
            self.sent.value_bytes += u64::from(send.count.unwrap_or(1)) * send.value.as_deref().map_or(0, str::len) as u64;
        }
        match command {
            Command::After { delay, .. } => self.later.register_after(id, *delay, command, &mut self.cluster),
            Command::On { occurrence, times, .. } => self.later.register_on(id, occurrence, *times, command, &self.cluster)?,
            Command::Off(occurrence) => self.later.cancel_on(occurrence.as_ref()),
            Command::WaitOn(None) => return Ok(Some(PendingCommand::Later { ids: self.later.unfinished_ids() })),
            Command::WaitOn(Some(occurrence)) => {
                self.later.register_on(id, occurrence, Some(1), command, &self.cluster)?;
                return Ok(Some(PendingCommand::Later { ids: vec![id] }));
            }
            Command::Type { terminal, line } => {
                self.terminals.type_line(id, *terminal, line)?;
                return Ok(Some(PendingCommand::Typed));
            }
            Command::Outside(_) => return self.answers.apply(command, &mut self.cluster),
            _ => {
                // A command for several nodes succeeds if it is possible for any of them.
                let commands = self.roles.resolve(command, &self.cluster)?;
                let results = commands.iter().map(|command| self.answers.apply(command, &mut self.cluster));
                return results.reduce(|earlier, later| later.or(earlier)).unwrap_or(Ok(None));
            }
        }
        Ok(None)
    }

    /// The output of a command that completes immediately.
    fn immediate_output(&mut self, command: &Command) -> Vec<String> {
        match command {
            Command::Describe(what) => describe::describe(self, what),
            Command::Clock => {
                let tenths = self.answers.clock_at.replace(self.cluster.now).map(|at| (self.now - at + SECOND / 20) / (SECOND / 10));
                tenths.map(|tenths| format!("{}.{}s", tenths / 10, tenths % 10)).into_iter().collect()
            }
            Command::Read { consumer } => match self.client(consumer) {
                Some(node) => describe::take_read_output(&mut self.cluster, node),
                None => Vec::new(),
            },
            _ => Vec::new(),
        }
    }

    /// The `on` lines and the delayed faults that have not taken effect so far, and the commands that Kafka refused.
    pub fn unapplied_commands(&self) -> impl Iterator<Item = &UnappliedCommand> {
        self.later.unapplied()
    }

    /// Whether a command is still waiting for Kafka to accept or refuse its admin request.
    pub(crate) fn has_admin_calls(&self) -> bool {
        self.later.has_admin_calls()
    }

    /// The acknowledged records that are lost. A record is lost if the leader lacks it, or if there is no leader and no replica has it.
    pub fn lost_records(&self) -> Vec<(TopicPartition, OffsetAndEpoch)> {
        let mut lost = Vec::new();
        for (partition, losses) in self.ledger.all_losses(self) {
            lost.extend(losses.acknowledged.iter().map(|position| (partition.clone(), position)));
        }
        lost
    }

    /// What has become of a record. Unlike the ledger alone, this also sees a loss in a partition without a leader.
    pub fn fate(&self, partition: &TopicPartition, position: OffsetAndEpoch) -> Fate {
        let fate = self.ledger.fate(partition, position);
        Fate { lost: fate.lost || self.ledger.is_on_no_replica(self, partition, position), ..fate }
    }

    /// If `command` starts a broker that is still shutting down, returns a command that starts it as soon as it has stopped.
    pub(crate) fn start_after_shutdown(&self, command: &Command) -> Option<Command> {
        let resolved = self.roles.clone().resolve(command, &self.cluster).ok()?;
        let [command @ Command::Start { node, .. }] = &resolved[..] else { return None };
        let id: i32 = node.to_string().parse().ok()?;
        let is_stopping = self.is_up(NodeId(id)) && self.brokers.get(&id)?.state == BrokerState::ControlledShutdown;
        Command::parse(&format!("on Stopped from={id} {command}")).ok().filter(|_| is_stopping)
    }

    /// The partitions whose reassignment has not finished.
    pub(crate) fn reassigning_partitions(&self) -> impl Iterator<Item = TopicPartition> {
        self.metadata().into_iter().flat_map(|image| &image.topics).flat_map(|(topic, of)| {
            let moving = (0..).zip(&of.partitions).filter(|(_, of)| !of.adding_replicas.is_empty() || !of.removing_replicas.is_empty());
            moving.map(|(index, _)| TopicPartition::new(topic, index))
        })
    }

    /// Takes a command's output, or returns `None` if it is not available yet. The output is empty if the command prints nothing.
    pub fn take_answer(&mut self, id: CommandId) -> Option<Vec<String>> {
        self.answers.take_output(id).map(|output| self.terminals.take_answer(id.0).unwrap_or(output))
    }

    /// Whether a command has been accepted and has not completed yet.
    pub fn is_pending(&self, id: CommandId) -> bool {
        self.answers.is_pending(id)
    }

    /// Takes the replies for external clients from the last step or command. The next step or command discards any remaining replies,
    /// because a replay has no clients to receive them.
    pub fn take_replies(&mut self) -> Vec<OutsideReply> {
        std::mem::take(&mut self.cluster.replies)
    }

    /// The times at which the pending `after` commands are due.
    pub fn deferred_times(&self) -> impl Iterator<Item = Micros> {
        self.later.due_times()
    }

    /// The `after` and `on` lines that are still waiting.
    pub fn deferred_lines(&self) -> impl Iterator<Item = &Command> {
        self.later.waiting_lines()
    }

    /// The number of commands that have not completed yet.
    pub fn pending_command_count(&self) -> usize {
        self.answers.pending_count()
    }

    /// Handles the next event; returns false if the queue is empty.
    pub fn step(&mut self) -> bool {
        let Some(event) = self.cluster.handle_next() else { return false };
        if let cluster::Event::Alarm { origin: Origin::Command(id) } = event {
            self.later.on_alarm(id, self.cluster.now);
        }
        if let cluster::Event::Rate { node, .. } = event {
            let stream = self.cluster.producer(node).and_then(|producer| producer.rate.as_ref());
            self.sent.value_bytes += stream.and_then(|stream| stream.send.value.as_deref()).map_or(0, str::len) as u64;
        }
        self.settle();
        true
    }

    /// Delivers the cluster's messages and runs due deferred commands, then completes the commands whose conditions are met.
    fn settle(&mut self) {
        self.with_observers(Cluster::report_facts);
        loop {
            self.later.finish_transaction_calls(&mut self.cluster);
            self.run_due_commands();
            self.run_terminals();
            if !self.with_observers(Cluster::deliver_next) {
                break;
            }
        }
        self.later.check_admin_calls(&self.cluster);
        if self.pending_command_count() > 0 {
            self.answers.check(&mut self.cluster, &self.later);
            self.with_observers(Cluster::report_facts);
        }
    }

    /// Applies the deferred commands that are due. A command that is not possible has no effect.
    fn run_due_commands(&mut self) {
        while let Some(DueCommand { id, command, request }) = self.later.next_due(&self.cluster) {
            let result = if let (Command::Fault { fault, call: None }, Some(request)) = (&*command, request) {
                self.cluster.attribute_to(id);
                self.cluster.inject(request, *fault);
                Ok(None)
            } else {
                if let Command::Send { send, .. } | Command::Produce { send, .. } = &*command {
                    self.sent.deferred_records += u64::from(send.count.unwrap_or(1));
                }
                // The output of a deferred command is discarded.
                let result = self.dispatch(id, &command);
                self.cluster.drop_undeliverable();
                result
            };
            if let Err(Refusal::Unexpected { found, expected: apply::Requirement::Unpaused }) = &result
                && self.cluster.client(found).is_some()
                && !command.is_fault()
            {
                self.later.register_on_resume(id, found.as_str().into(), command);
                continue;
            }
            self.later.on_applied(id, &command, result.as_ref().map(drop).map_err(Refusal::clone));
            if let Ok(Some(pending)) = result {
                self.later.track_answer(id, &command, &pending);
                self.later.track_transaction_call(&pending);
                // A `begin` returns at once.
                self.later.finish_transaction_calls(&mut self.cluster);
            }
            self.with_observers(Cluster::report_facts);
        }
    }

    /// Runs `act` on the cluster, with a callback that passes the emitted facts to the observers.
    fn with_observers<T>(&mut self, act: impl FnOnce(&mut Cluster, &mut dyn FnMut(&Cluster, &mut Vec<TraceEntry>)) -> T) -> T {
        let World { cluster, ledger, answers, later, terminals, facts, .. } = self;
        act(cluster, &mut |cluster, entries| {
            for entry in entries.iter() {
                ledger.on_fact(cluster, entry);
                answers.on_fact(&entry.fact);
                later.on_fact(cluster, entry);
                terminals.on_fact(cluster, entry);
            }
            // Usually the earlier facts have been drained, so a swap avoids copying.
            if facts.is_empty() { std::mem::swap(facts, entries) } else { facts.append(entries) }
        })
    }

    /// If an event is due by the time `at`, handles it and returns `true`. Otherwise sets the clock to `at` and returns `false`.
    pub(crate) fn step_until(&mut self, at: Micros) -> bool {
        if self.next_at().is_some_and(|next| next <= at) {
            return self.step();
        }
        self.idle_to(at);
        false
    }

    /// Handles all events up to the time `at`, and then sets the clock to `at`.
    pub fn advance_to(&mut self, at: Micros) {
        while self.step_until(at) {}
    }

    /// Advances the clock to `at`. No event may be due before that time.
    pub fn idle_to(&mut self, at: Micros) {
        self.cluster.idle_to(at);
    }

    /// Reseeds the randomness of message latencies and of the running nodes, so that the run continues with different timing.
    pub(crate) fn reseed(&mut self, number: u64) {
        self.cluster.reseed(number);
    }

    /// Takes the facts added since the last call.
    pub fn drain_facts(&mut self) -> Vec<TraceEntry> {
        std::mem::take(&mut self.facts)
    }

    /// Whether a record was sent by a `send` command rather than by a `rate` stream.
    pub fn is_sent_manually(&self, record: RecordId) -> bool {
        self.producer(NodeId(record.producer)).is_some_and(|producer| producer.client.has_sent(record)) && self.answers.has_sent(record)
    }

    /// Whether a record sent with acks=0 is lost. It is lost if neither the current leader nor any in-flight request has it. The producer
    /// is never notified of the loss.
    pub fn is_silently_lost(&self, sent: &LedgerSend) -> bool {
        if sent.status != SendStatus::NoAckRequested {
            return false;
        }
        if let Some(position) = sent.appended {
            return self.fate(&sent.partition, position).lost;
        }
        let carries = |request: &Request| match request {
            Request::Produce { batches, .. } => {
                batches.iter().any(|(_, batch)| batch.records.simulated().iter().any(|(_, record)| record.id == Some(sent.record)))
            }
            _ => false,
        };
        // The request may still be queued on a broker with a slow disk.
        let is_slow = |broker: &Broker| {
            (broker.disk.latency > 0 || broker.disk.rate.is_some() || broker.has_client_quotas()) && self.is_up(NodeId(broker.id))
        };
        !self.messages().any(|(_, request, answer)| answer.is_none() && carries(request)) && !self.brokers.values().any(is_slow)
    }
}
