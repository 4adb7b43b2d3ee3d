//! Deferred commands, which are applied after a delay (`after`) or when a trigger occurs (`on`).

use super::cluster::Cluster;
use super::cluster::apply::Refusal;
use super::command::{Command, NodeName, Occurrence};
use super::trace::Entry;
use crate::kafka::fact::{Fact, Subject};
use crate::kafka::fault::{is_about, is_called};
use crate::kafka::protocol::Request;
use crate::sim::network::{Delivery, Ticket};
use crate::sim::{Micros, NodeId};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::rc::Rc;

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Until {
    Instant(Micros),
    Occurrence {
        occurrence: Occurrence,
        /// How many more times the command fires, or `None` for no limit.
        times: Option<u32>,
        /// When the command last fired. It fires at most once per instant, because two commands that trigger each other would otherwise
        /// stop time.
        last: Option<Micros>,
    },
}

/// A deferred command and its condition.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Waiting {
    /// The id of the command that registered it.
    id: u64,
    until: Until,
    /// The whole `after`, `on` or `wait on` command, because the inner command may not be valid without its trigger.
    line: Rc<Command>,
}

/// The inner command of `after` or `on`. `None` for `wait on`, which only waits.
fn act(line: &Command) -> Option<&Rc<Command>> {
    match line {
        Command::After { command, .. } | Command::On { command, .. } => Some(command),
        _ => None,
    }
}

/// A deferred command that must be applied now.
pub(super) struct Due {
    /// The id of the command that registered it.
    pub(super) id: u64,
    pub(super) command: Rc<Command>,
    /// The request that triggered the command, if any.
    pub(super) request: Option<Ticket>,
}

/// The deferred commands, in the order in which they were registered.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Later {
    waiting: Vec<Waiting>,
    /// The commands that have fired but have not been applied yet, with their ids.
    due: VecDeque<(u64, Rc<Command>, Option<Ticket>)>,
    /// Requests that have already been matched against the triggers and that their servers are still handling.
    seen: Vec<Ticket>,
}

impl Later {
    /// Registers an `after` command, which fires after `delay`.
    pub(super) fn after(&mut self, id: u64, delay: Micros, line: &Command, cluster: &mut Cluster) {
        let at = cluster.now + delay;
        cluster.set_alarm(at);
        self.waiting.push(Waiting { id, until: Until::Instant(at), line: Rc::new(line.clone()) });
    }

    /// Registers a command that fires on a trigger. Brokers and controllers named in the trigger must exist, but a client may be declared
    /// later.
    pub(super) fn on(
        &mut self,
        id: u64,
        occurrence: &Occurrence,
        times: Option<u32>,
        line: &Command,
        cluster: &Cluster,
    ) -> Result<(), Refusal> {
        for name in [&occurrence.from, &occurrence.to].into_iter().flatten() {
            if !matches!(name, NodeName::Client(_)) {
                cluster.node(name)?;
            }
        }
        self.waiting.push(Waiting {
            id,
            until: Until::Occurrence { occurrence: occurrence.clone(), times, last: None },
            line: Rc::new(line.clone()),
        });
        Ok(())
    }

    /// Cancels the `on` commands with this trigger, or all of them if `what` is `None`.
    pub(super) fn off(&mut self, what: Option<&Occurrence>) {
        self.waiting.retain(|waiting| match &waiting.until {
            Until::Occurrence { occurrence, .. } if act(&waiting.line).is_some() => {
                what.is_some_and(|what| Occurrence { nth: what.nth, ..occurrence.clone() } != *what)
            }
            _ => true,
        });
    }

    /// The ids of the triggered commands that still have a limited number of times to fire.
    pub(super) fn unfinished(&self) -> Vec<u64> {
        let is_finite = |waiting: &&Waiting| matches!(waiting.until, Until::Occurrence { times: Some(_), .. });
        self.waiting.iter().filter(is_finite).map(|waiting| waiting.id).collect()
    }

    /// The `on` commands that have never fired.
    pub(super) fn in_vain(&self) -> impl Iterator<Item = &Rc<Command>> {
        let is_it = |waiting: &&Waiting| matches!(waiting.until, Until::Occurrence { last: None, .. }) && act(&waiting.line).is_some();
        self.waiting.iter().filter(is_it).map(|waiting| &waiting.line)
    }

    /// Whether the command with this id is still registered.
    pub(super) fn has(&self, id: u64) -> bool {
        self.waiting.iter().any(|waiting| waiting.id == id)
    }

    /// Handles the alarm of the `after` command with this id.
    pub(super) fn wake(&mut self, id: u64, now: Micros) {
        let Later { waiting, due, .. } = self;
        waiting.retain(|waiting| {
            let is_due = waiting.id == id && matches!(waiting.until, Until::Instant(at) if at <= now);
            if is_due {
                due.push_back((id, waiting.line.clone(), None));
            }
            !is_due
        });
    }

    /// Matches a fact against the triggers.
    pub(super) fn hear(&mut self, cluster: &Cluster, entry: &Entry) {
        if !self.waiting.is_empty() {
            self.occurs(cluster.now, None, |occurrence| is_fact(cluster, occurrence, entry));
        }
    }

    /// The next due command. Call this before the cluster dispatches its next delivery, which may be a trigger.
    pub(super) fn next(&mut self, cluster: &Cluster) -> Option<Due> {
        if self.due.is_empty() && !self.waiting.is_empty() {
            self.look(cluster);
        }
        let (id, line, request) = self.due.pop_front()?;
        act(&line).map(|command| Due { id, command: command.clone(), request })
    }

    /// Matches the request that will be delivered next against the triggers.
    fn look(&mut self, cluster: &Cluster) {
        let Some((_, Delivery::Request { to, from, ticket, request })) = cluster.network.deliveries.front() else { return };
        if self.seen.contains(ticket) {
            return;
        }
        self.seen.retain(|seen| cluster.network.serves(*seen));
        self.seen.push(*ticket);
        self.occurs(cluster.now, Some(*ticket), |occurrence| {
            is_request(occurrence, cluster, (*from, *to), request)
                && occurrence.about.as_ref().is_none_or(|about| {
                    let goes_on = || cluster.brokers.get(&to.0).is_some_and(|broker| broker.goes_on_with(*ticket, request, about));
                    is_about(request, about) || goes_on()
                })
        });
    }

    /// Counts a match for every trigger that satisfies `is_it`, and queues the commands that fire.
    fn occurs(&mut self, now: Micros, request: Option<Ticket>, is_it: impl Fn(&Occurrence) -> bool) {
        let Later { waiting, due, .. } = self;
        waiting.retain_mut(|waiting| {
            let Until::Occurrence { occurrence, times, last } = &mut waiting.until else { return true };
            if !is_it(occurrence) {
                return true;
            }
            if occurrence.nth > 1 {
                occurrence.nth -= 1;
                return true;
            }
            let is_fault = matches!(act(&waiting.line).map(|command| &**command), Some(Command::Fault { call: None, .. }));
            if !is_fault && *last == Some(now) {
                return true;
            }
            *last = Some(now);
            if act(&waiting.line).is_some() {
                due.push_back((waiting.id, waiting.line.clone(), request));
            }
            *times = times.map(|times| times - 1);
            *times != Some(0)
        });
    }
}

/// Whether a request has the trigger's API, sender and receiver.
fn is_request(occurrence: &Occurrence, cluster: &Cluster, (from, to): (NodeId, NodeId), request: &Request) -> bool {
    let is_node = |name: &NodeName, node: NodeId| cluster.node_name(node) == *name;
    // Follower fetches and forwarded admin requests use the same APIs as clients. They match only if `from` names the server.
    let repeats = || matches!(request, Request::Fetch(_) | Request::FetchMetadata(_) | Request::ListOffsets { .. } | Request::Admin(_));
    let is_server = || cluster.brokers.contains_key(&from.0) || cluster.controllers.contains_key(&from.0);
    request.api().name() == occurrence.name
        && occurrence.to.as_ref().is_none_or(|name| is_node(name, to))
        && occurrence.from.as_ref().map_or_else(|| !(repeats() && is_server()), |name| is_node(name, from))
}

/// Whether a fact matches the trigger. A fact about an internal topic matches only if the trigger names its subject.
fn is_fact(cluster: &Cluster, occurrence: &Occurrence, entry: &Entry) -> bool {
    let name: &'static str = (&entry.fact).into();
    let is_kind = match &entry.fact {
        // The partition lost its leader, which does not count as an election.
        Fact::LeaderElected { to: ..0, .. } => false,
        Fact::IsrChanged { from, to, .. } if occurrence.name == "IsrShrink" => to.len() < from.len(),
        Fact::IsrChanged { from, to, .. } if occurrence.name == "IsrExpand" => to.len() > from.len(),
        _ => name == occurrence.name,
    };
    let is_about = |about: &Rc<str>| match entry.subject() {
        Subject::Records(partition, _) | Subject::Partition(partition) => is_called(partition, about),
        Subject::Topic(name) | Subject::Group(name) | Subject::Transaction(name) => name == about,
        Subject::Node(node) => cluster.name(node) == *about || cluster.node_name(node).to_string() == **about,
    };
    is_kind
        && occurrence.about.as_ref().map_or_else(|| !entry.fact.is_internal(), is_about)
        && occurrence.from.as_ref().is_none_or(|name| cluster.node_name(entry.node) == *name)
}
