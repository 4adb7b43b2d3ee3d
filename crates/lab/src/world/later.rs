//! Commands that are given later: at an instant (`after`), or whenever something occurs (`on`).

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
        /// How often it still does something; `None` for always.
        times: Option<u32>,
        /// When it last gave a command. Two lines that cause each other's occurrences would never let time pass otherwise.
        last: Option<Micros>,
    },
}

/// A command that waits.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Waiting {
    /// The number of the command that asked for it.
    id: u64,
    until: Until,
    /// The whole line: what it does may only make sense after what it waits for.
    line: Rc<Command>,
}

/// What a line does later; `None` if somebody only wants to know when it occurs.
fn act(line: &Command) -> Option<&Rc<Command>> {
    match line {
        Command::After { command, .. } | Command::On { command, .. } => Some(command),
        _ => None,
    }
}

/// A command to be given now.
pub(super) struct Due {
    /// The number of the command that asked for it.
    pub(super) id: u64,
    pub(super) command: Rc<Command>,
    /// The request that has occurred, if it was one.
    pub(super) request: Option<Ticket>,
}

/// The commands that wait, in the order in which they were asked for.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Later {
    waiting: Vec<Waiting>,
    /// The lines whose time has come, with their numbers.
    due: VecDeque<(u64, Rc<Command>, Option<Ticket>)>,
    /// Requests that have been looked at and are still with their servers.
    seen: Vec<Ticket>,
}

impl Later {
    /// Gives the command of a line after a delay.
    pub(super) fn after(&mut self, id: u64, delay: Micros, line: &Command, cluster: &mut Cluster) {
        let at = cluster.now + delay;
        cluster.set_alarm(at);
        self.waiting.push(Waiting { id, until: Until::Instant(at), line: Rc::new(line.clone()) });
    }

    /// Gives the command of a line whenever something occurs. Brokers and controllers that are named must exist; a client may be declared later.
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

    /// Forgets the commands that wait for this to occur, or for anything to.
    pub(super) fn off(&mut self, what: Option<&Occurrence>) {
        self.waiting.retain(|waiting| match &waiting.until {
            Until::Occurrence { occurrence, .. } if act(&waiting.line).is_some() => {
                what.is_some_and(|what| Occurrence { nth: what.nth, ..occurrence.clone() } != *what)
            }
            _ => true,
        });
    }

    /// The numbers of the lines `on` that will be done at some time.
    pub(super) fn unfinished(&self) -> Vec<u64> {
        let is_finite = |waiting: &&Waiting| matches!(waiting.until, Until::Occurrence { times: Some(_), .. });
        self.waiting.iter().filter(is_finite).map(|waiting| waiting.id).collect()
    }

    /// The lines `on` that nothing has set off.
    pub(super) fn in_vain(&self) -> impl Iterator<Item = &Rc<Command>> {
        let is_it = |waiting: &&Waiting| matches!(waiting.until, Until::Occurrence { last: None, .. }) && act(&waiting.line).is_some();
        self.waiting.iter().filter(is_it).map(|waiting| &waiting.line)
    }

    /// Whether a command of this number still waits.
    pub(super) fn has(&self, id: u64) -> bool {
        self.waiting.iter().any(|waiting| waiting.id == id)
    }

    /// The alarm of this number has rung.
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

    /// Takes in what has happened.
    pub(super) fn hear(&mut self, cluster: &Cluster, entry: &Entry) {
        if !self.waiting.is_empty() {
            self.occurs(cluster.now, None, |occurrence| is_fact(cluster, occurrence, entry));
        }
    }

    /// The next command that is due, now that the cluster is about to hand out its next delivery.
    pub(super) fn next(&mut self, cluster: &Cluster) -> Option<Due> {
        if self.due.is_empty() && !self.waiting.is_empty() {
            self.look(cluster);
        }
        let (id, line, request) = self.due.pop_front()?;
        act(&line).map(|command| Due { id, command: command.clone(), request })
    }

    /// Looks at the request that is handed out next.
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

    /// Something has occurred: whoever waits for it counts it, and does what it wants to do.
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

/// Whether a request is of this kind and between these nodes.
fn is_request(occurrence: &Occurrence, cluster: &Cluster, (from, to): (NodeId, NodeId), request: &Request) -> bool {
    let is_node = |name: &NodeName, node: NodeId| cluster.node_name(node) == *name;
    // Followers fetch as consumers do, and brokers forward what administrators ask: that isn't what is meant, unless `from` says so.
    let repeats = || matches!(request, Request::Fetch(_) | Request::FetchMetadata(_) | Request::ListOffsets { .. } | Request::Admin(_));
    let is_server = || cluster.brokers.contains_key(&from.0) || cluster.controllers.contains_key(&from.0);
    request.api().name() == occurrence.name
        && occurrence.to.as_ref().is_none_or(|name| is_node(name, to))
        && occurrence.from.as_ref().map_or_else(|| !(repeats() && is_server()), |name| is_node(name, from))
}

/// Whether a fact is what somebody waits for. Internal topics have to be named.
fn is_fact(cluster: &Cluster, occurrence: &Occurrence, entry: &Entry) -> bool {
    let name: &'static str = (&entry.fact).into();
    let is_kind = match &entry.fact {
        // The partition has lost its leader.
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
