//! Deferred commands, which are applied after a delay (`after`) or when a trigger occurs (`on`), and the commands that had no effect.

use crate::cluster::Cluster;
use crate::cluster::apply::Refusal;
use crate::cluster::pending::PendingCommand;
use crate::cluster::trace::TraceEntry;
use crate::kafka::config::{ConfigError, ConfigRequirement, ValidValues};
use crate::kafka::controller::MAX_NEW_PARTITIONS;
use crate::kafka::errors::ErrorCode;
use crate::kafka::fact::{Fact, FactSubject};
use crate::kafka::fault::{matches_pattern, partition_matches_name, request_mentions};
use crate::kafka::protocol::Request;
use crate::language::command::{Command, NodeName, Placement, Trigger};
use crate::sim::network::{NetworkDelivery, Ticket};
use crate::sim::{Micros, NodeId, SortedMap};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::rc::Rc;

#[derive(Clone, Debug, Serialize, Deserialize)]
enum FireCondition {
    Instant(Micros),
    Occurrence {
        occurrence: Trigger,
        /// How many more times the command fires, or `None` for no limit.
        times: Option<u32>,
        /// The time at which the command last fired. A command fires at most once per instant. Otherwise two commands that trigger each
        /// other would keep the clock from advancing.
        last: Option<Micros>,
    },
}

/// A deferred command and its condition.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct DeferredCommand {
    /// The id of the `after`, `on` or `wait on` command.
    id: u64,
    until: FireCondition,
    /// The whole `after`, `on` or `wait on` command. The inner command is not stored alone, because it may be invalid without its trigger.
    line: Rc<Command>,
}

/// The inner command of `after` or `on`. `None` for `wait on`, which only waits.
fn inner_command(line: &Command) -> Option<&Rc<Command>> {
    match line {
        Command::After { command, .. } | Command::On { command, .. } => Some(command),
        _ => None,
    }
}

/// Names the limit that Kafka's `POLICY_VIOLATION` stands for, if the command exceeds it.
fn too_many_partitions(command: &Command) -> Option<Refusal> {
    let Command::Topic { placement: Placement::Automatic { partitions, .. }, .. } = command else { return None };
    (*partitions > MAX_NEW_PARTITIONS).then(|| {
        let valid = ValidValues::Range { low: "1".into(), high: Some(MAX_NEW_PARTITIONS.to_string().into()), also: None };
        Refusal::Config(ConfigError {
            name: "partitions".into(),
            found: partitions.to_string().into(),
            expected: ConfigRequirement::Valid(valid),
        })
    })
}

/// A deferred command that must be applied now.
pub(super) struct DueCommand {
    /// The id of the `after` or `on` command that deferred this command.
    pub(super) id: u64,
    pub(super) command: Rc<Command>,
    /// The request that triggered the command, if any.
    pub(super) request: Option<Ticket>,
}

/// An `after` or `on` line whose command has not taken effect, or a command that Kafka refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnappliedCommand {
    pub line: Rc<Command>,
    /// Why the command was refused when it was due, or `None` if it has never been due.
    pub refusal: Option<Refusal>,
}

/// The deferred commands, in the order in which they were registered.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct DeferredCommands {
    waiting: Vec<DeferredCommand>,
    /// The commands that have fired but have not been applied yet, with their ids.
    due: VecDeque<(u64, Rc<Command>, Option<Ticket>)>,
    /// The requests that have already been matched against the triggers. Each is kept while its server is still handling it.
    seen: Vec<Ticket>,
    /// The lines that have not taken effect, by command id. Cancelled lines stay here.
    unapplied: SortedMap<u64, UnappliedCommand>,
    /// The commands that wait for the result of an admin request, oldest first. Each has its own id and that of its request.
    admin_calls: Vec<(u64, u64, UnappliedCommand)>,
    /// The calls of transactional producers that deferred commands have made, and whose results have not been taken.
    transaction_calls: Vec<(NodeId, u64)>,
}

impl DeferredCommands {
    /// Registers an `after` command, which fires after `delay`.
    pub(super) fn register_after(&mut self, id: u64, delay: Micros, line: &Command, cluster: &mut Cluster) {
        let at = cluster.now + delay;
        cluster.set_alarm(at);
        self.waiting.push(DeferredCommand { id, until: FireCondition::Instant(at), line: Rc::new(line.clone()) });
    }

    /// Registers a command that fires on a trigger. Brokers and controllers named in the trigger must exist, but a client may be declared
    /// later.
    pub(super) fn register_on(
        &mut self,
        id: u64,
        occurrence: &Trigger,
        times: Option<u32>,
        line: &Command,
        cluster: &Cluster,
    ) -> Result<(), Refusal> {
        for name in [&occurrence.from, &occurrence.to].into_iter().flatten() {
            if !matches!(name, NodeName::Client(_) | NodeName::Role(_)) {
                cluster.node(name)?;
            }
        }
        self.waiting.push(DeferredCommand {
            id,
            until: FireCondition::Occurrence { occurrence: occurrence.clone(), times, last: None },
            line: Rc::new(line.clone()),
        });
        Ok(())
    }

    /// Defers a due command once more, until its paused client resumes. A frozen application makes its calls late, but it makes them.
    pub(super) fn register_on_resume(&mut self, id: u64, client: Rc<str>, command: Rc<Command>) {
        let occurrence = Trigger { name: "Resumed".into(), about: None, from: Some(NodeName::Client(client)), to: None, nth: 1 };
        let line = Rc::new(Command::On { occurrence: occurrence.clone(), times: Some(1), command });
        self.waiting.push(DeferredCommand { id, until: FireCondition::Occurrence { occurrence, times: Some(1), last: None }, line });
    }

    /// Cancels the `on` commands with this trigger, or all of them and every fault of `after` if `what` is `None`.
    pub(super) fn cancel_on(&mut self, what: Option<&Trigger>) {
        self.waiting.retain(|waiting| match &waiting.until {
            FireCondition::Occurrence { occurrence, .. } if inner_command(&waiting.line).is_some() => {
                what.is_some_and(|what| Trigger { nth: what.nth, ..occurrence.clone() } != *what)
            }
            FireCondition::Instant(_) => what.is_some() || !waiting.line.is_fault(),
            FireCondition::Occurrence { .. } => true,
        });
    }

    /// The ids of the registered commands that wait for a trigger and fire only a limited number of times.
    pub(super) fn unfinished_ids(&self) -> Vec<u64> {
        let is_finite = |waiting: &&DeferredCommand| matches!(waiting.until, FireCondition::Occurrence { times: Some(_), .. });
        self.waiting.iter().filter(is_finite).map(|waiting| waiting.id).collect()
    }

    /// Starts to track whether an `after` or `on` line takes effect. Does nothing for other commands.
    pub(super) fn track(&mut self, id: u64, line: &Command) {
        if inner_command(line).is_some() {
            self.unapplied.insert(id, UnappliedCommand { line: Rc::new(line.clone()), refusal: None });
        }
    }

    /// Records the result of applying the command that the line with this id deferred.
    pub(super) fn on_applied(&mut self, id: u64, command: &Command, result: Result<(), Refusal>) {
        match result {
            Ok(()) if inner_command(command).is_none() => _ = self.unapplied.remove(&id),
            // The trigger has fired. What remains is judged like an `after` line of its own.
            Ok(()) if !command.is_fault() => self.unapplied.get_mut(&id).into_iter().for_each(|of| of.line = Rc::new(command.clone())),
            Ok(()) => {}
            Err(refusal) => self.unapplied.get_mut(&id).into_iter().for_each(|unapplied| unapplied.refusal = Some(refusal.clone())),
        }
    }

    /// Starts to track whether Kafka accepts a command that creates or changes something. `pending` is what the command waits for.
    pub(super) fn track_answer(&mut self, id: u64, command: &Command, pending: &PendingCommand) {
        let unapplied = |refusal| UnappliedCommand { line: Rc::new(command.clone()), refusal };
        let creates =
            matches!(command, Command::Topic { .. } | Command::Producer { .. } | Command::Consumer { .. } | Command::Share { .. });
        match pending {
            PendingCommand::Admin { id: call } => self.admin_calls.push((id, *call, unapplied(too_many_partitions(command)))),
            PendingCommand::Answered { answer, .. } if creates => {
                let refusal = command.config_error().map_or_else(|| Refusal::Answered(answer.concat()), Refusal::Config);
                self.unapplied.insert(id, unapplied(Some(refusal)));
            }
            _ => {}
        }
    }

    /// Starts to wait for the call that a deferred command has made, if it is one of a transactional producer.
    pub(super) fn track_transaction_call(&mut self, pending: &PendingCommand) {
        if let PendingCommand::Transaction { node, call, .. } = pending {
            self.transaction_calls.push((*node, *call));
        }
    }

    /// Takes the results of those calls. Until then, a producer refuses the next call (`TransactionManager.throwIfPendingState`).
    pub(super) fn finish_transaction_calls(&mut self, cluster: &mut Cluster) {
        self.transaction_calls
            .retain(|(node, call)| cluster.producer_mut(*node).is_some_and(|of| of.client.take_call_result(*call).is_none()));
    }

    /// Notes the admin requests that have failed.
    pub(super) fn check_admin_calls(&mut self, cluster: &Cluster) {
        let DeferredCommands { admin_calls, unapplied, .. } = self;
        admin_calls.retain(|(id, call, command)| {
            let Some(result) = cluster.admin.result(*call) else { return true };
            if let Some(error) = result.filter(|error| error.name() != ErrorCode::ElectionNotNeeded.name()) {
                let refusal = command.refusal.clone().or(Some(Refusal::Answered(error.to_string())));
                unapplied.insert(*id, UnappliedCommand { line: command.line.clone(), refusal });
            }
            false
        });
    }

    /// The lines that should have taken effect and did not. A run may end before a delayed command that is not a fault, such as a restart.
    pub(super) fn unapplied(&self) -> impl Iterator<Item = &UnappliedCommand> {
        self.unapplied.values().filter(|of| of.refusal.is_some() || of.line.is_fault() || matches!(*of.line, Command::On { .. }))
    }

    pub(super) fn has_admin_calls(&self) -> bool {
        !self.admin_calls.is_empty()
    }

    /// The `after` and `on` lines that are still waiting.
    pub(super) fn waiting_lines(&self) -> impl Iterator<Item = &Command> {
        self.waiting.iter().map(|waiting| &*waiting.line)
    }

    /// The times at which the registered `after` commands are due.
    pub(super) fn due_times(&self) -> impl Iterator<Item = Micros> {
        self.waiting.iter().filter_map(|waiting| if let FireCondition::Instant(at) = waiting.until { Some(at) } else { None })
    }

    /// Whether the command with this id is still registered.
    pub(super) fn is_registered(&self, id: u64) -> bool {
        self.waiting.iter().any(|waiting| waiting.id == id)
    }

    /// Handles the alarm of the `after` command with this id.
    pub(super) fn on_alarm(&mut self, id: u64, now: Micros) {
        let DeferredCommands { waiting, due, .. } = self;
        waiting.retain(|waiting| {
            let is_due = waiting.id == id && matches!(waiting.until, FireCondition::Instant(at) if at <= now);
            if is_due {
                due.push_back((id, waiting.line.clone(), None));
            }
            !is_due
        });
    }

    /// Matches a fact against the triggers.
    pub(super) fn on_fact(&mut self, cluster: &Cluster, entry: &TraceEntry) {
        if matches!(entry.fact, Fact::Killed | Fact::Stopped) {
            self.transaction_calls.retain(|(node, _)| *node != entry.node);
        }
        // The admin client gets only an error code. The controller knows which setting is wrong.
        if let Fact::AdminRefused { config: Some(config), .. } = &entry.fact {
            let sets_it = |(.., command): &&mut (u64, u64, UnappliedCommand)| command.line.setting(&config.name).is_some();
            self.admin_calls.iter_mut().filter(sets_it).for_each(|(.., of)| of.refusal = Some(Refusal::Config((**config).clone())));
        }
        if !self.waiting.is_empty() {
            self.fire_matching(cluster.now, None, |occurrence| matches_fact(cluster, occurrence, entry));
        }
    }

    /// Takes the next due command. Call this before the cluster delivers its next message, because that message may trigger a command.
    pub(super) fn next_due(&mut self, cluster: &Cluster) -> Option<DueCommand> {
        let has_trigger = self.waiting.iter().any(|waiting| matches!(waiting.until, FireCondition::Occurrence { .. }));
        if has_trigger && self.first_unblocked(cluster).is_none() {
            self.match_next_request(cluster);
        }
        let (id, line, request) = self.due.remove(self.first_unblocked(cluster)?)?;
        inner_command(&line).map(|command| DueCommand { id, command: command.clone(), request })
    }

    /// The index of the first due command that can be applied. An application that is blocked in `commitTransaction` begins its next
    /// transaction only afterwards, so that `begin` waits, and the producer's later calls wait with it. In the same way, a commit waits for
    /// `sendOffsetsToTransaction`.
    fn first_unblocked(&self, cluster: &Cluster) -> Option<usize> {
        let mut blocked = Vec::new();
        self.due.iter().position(|(_, line, _)| match inner_command(line).map(|command| &**command) {
            Some(Command::Begin { producer } | Command::Commit { client: producer })
                if self.transaction_calls.iter().any(|(node, _)| cluster.client(producer) == Some(*node)) =>
            {
                blocked.push(producer);
                false
            }
            Some(
                Command::Send { producer, .. }
                | Command::Produce { producer, .. }
                | Command::Offsets { producer, .. }
                | Command::Abort { producer }
                | Command::Commit { client: producer },
            ) => !blocked.contains(&producer),
            _ => true,
        })
    }

    /// Matches the request that will be delivered next against the triggers.
    fn match_next_request(&mut self, cluster: &Cluster) {
        let Some((_, NetworkDelivery::Request { to, from, ticket, request })) = cluster.network.deliveries.front() else { return };
        if self.seen.contains(ticket) {
            return;
        }
        self.seen.retain(|seen| cluster.network.is_serving(*seen));
        self.seen.push(*ticket);
        self.fire_matching(cluster.now, Some(*ticket), |occurrence| {
            matches_request(occurrence, cluster, (*from, *to), request)
                && occurrence.about.as_ref().is_none_or(|about| {
                    let goes_on =
                        || cluster.brokers.get(&to.0).is_some_and(|broker| broker.fetch_session_includes(*ticket, request, about));
                    request_mentions(request, about) || goes_on()
                })
        });
    }

    /// Counts a match for every trigger that satisfies `is_it`, and queues the commands that fire.
    fn fire_matching(&mut self, now: Micros, request: Option<Ticket>, is_it: impl Fn(&Trigger) -> bool) {
        let DeferredCommands { waiting, due, .. } = self;
        waiting.retain_mut(|waiting| {
            let FireCondition::Occurrence { occurrence, times, last } = &mut waiting.until else { return true };
            if !is_it(occurrence) {
                return true;
            }
            if occurrence.nth > 1 {
                occurrence.nth -= 1;
                return true;
            }
            let is_fault = matches!(inner_command(&waiting.line).map(|command| &**command), Some(Command::Fault { call: None, .. }));
            if !is_fault && *last == Some(now) {
                return true;
            }
            *last = Some(now);
            if inner_command(&waiting.line).is_some() {
                due.push_back((waiting.id, waiting.line.clone(), request));
            }
            *times = times.map(|times| times - 1);
            *times != Some(0)
        });
    }
}

/// Whether a request has the trigger's API, sender and receiver.
fn matches_request(occurrence: &Trigger, cluster: &Cluster, (from, to): (NodeId, NodeId), request: &Request) -> bool {
    let is_node = |name: &NodeName, node: NodeId| cluster.nodes(name).contains(&node);
    // Follower fetches and forwarded admin requests use the same APIs as client requests. Such a request matches only if the trigger names
    // its sender in `from`.
    let repeats = || matches!(request, Request::Fetch(_) | Request::FetchMetadata(_) | Request::ListOffsets { .. } | Request::Admin(_));
    let is_server = || cluster.brokers.contains_key(&from.0) || cluster.controllers.contains_key(&from.0);
    request.apis().any(|api| api.name() == occurrence.name)
        && occurrence.to.as_ref().is_none_or(|name| is_node(name, to))
        && occurrence.from.as_ref().map_or_else(|| !(repeats() && is_server()), |name| is_node(name, from))
}

/// Whether a fact matches the trigger. A fact about an internal topic matches only if the trigger explicitly names the fact's subject.
fn matches_fact(cluster: &Cluster, occurrence: &Trigger, entry: &TraceEntry) -> bool {
    let name: &'static str = (&entry.fact).into();
    let is_kind = match &entry.fact {
        // The partition lost its leader, which does not count as an election.
        Fact::LeaderElected { to: ..0, .. } => false,
        Fact::IsrChanged { from, to, .. } if occurrence.name == "IsrShrink" => to.len() < from.len(),
        Fact::IsrChanged { from, to, .. } if occurrence.name == "IsrExpand" => to.len() > from.len(),
        _ => name == occurrence.name,
    };
    let is_about = |about: &Rc<str>| match entry.subject() {
        FactSubject::Records(partition, _) | FactSubject::Partition(partition) => partition_matches_name(partition, about),
        FactSubject::Topic(name) | FactSubject::Group(name) | FactSubject::Transaction(name) => matches_pattern(name, about),
        FactSubject::Node(node) => matches_pattern(&cluster.name(node), about) || cluster.node_name(node).to_string() == **about,
    };
    is_kind
        && occurrence.about.as_ref().map_or_else(|| !entry.fact.is_internal(), is_about)
        && occurrence.from.as_ref().is_none_or(|name| cluster.nodes(name).contains(&entry.node))
}
