//! The faults that a search injects. Each affects one node or link for a limited time.

use crate::kafka::zookeeper::ZOOKEEPER;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::World;
use crate::world::command::Command;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::rc::Rc;

/// The number of consecutive messages after which all brokers have reacted to a controlled shutdown.
const HOPS: Micros = 3;

/// A kind of fault. The variants are ordered from mildest to most severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// Messages take longer on a link.
    Slow,
    /// A planned restart.
    Stop,
    /// A process is paused, as in a long garbage collection.
    Pause,
    /// A link is cut in one direction.
    CutOneWay,
    Cut,
    /// A process is killed. No written data is lost, because its host keeps running.
    Kill,
    /// Everything that was not flushed is lost.
    PowerLoss,
    LoseDisk,
}

impl Kind {
    /// All kinds, each with the name of its command.
    pub const ALL: [(&str, Kind); 8] = [
        ("slow", Kind::Slow),
        ("stop", Kind::Stop),
        ("pause", Kind::Pause),
        ("cut-one-way", Kind::CutOneWay),
        ("cut", Kind::Cut),
        ("kill", Kind::Kill),
        ("power-loss", Kind::PowerLoss),
        ("lose-disk", Kind::LoseDisk),
    ];
    /// The kinds that a search tries by default. Power loss is excluded: if enough brokers lose power at once, every configuration loses
    /// records.
    pub const USUAL: [Kind; 4] = [Kind::Stop, Kind::Pause, Kind::Cut, Kind::Kill];

    fn is_of_links(self) -> bool {
        matches!(self, Kind::Slow | Kind::Cut | Kind::CutOneWay)
    }
}

/// A class of nodes that a search may inject faults into.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    Brokers,
    /// The KRaft controllers, or ZooKeeper.
    Controllers,
    Clients,
}

impl Role {
    pub const ALL: [Role; 3] = [Role::Brokers, Role::Controllers, Role::Clients];

    /// The name that selects this class in a search's `nodes`.
    pub fn name(self) -> &'static str {
        match self {
            Role::Brokers => "brokers",
            Role::Controllers => "controllers",
            Role::Clients => "clients",
        }
    }

    /// Returns the nodes of this class. Clients are included only if they are simulated and running.
    pub fn nodes(self, world: &World) -> Vec<NodeId> {
        match self {
            Role::Brokers => world.brokers.keys().copied().map(NodeId).collect(),
            Role::Controllers => {
                world.controllers.keys().copied().map(NodeId).chain(world.zookeeper.is_some().then_some(ZOOKEEPER)).collect()
            }
            Role::Clients => {
                world.clients.keys().copied().filter(|node| world.is_up(*node) && world.outside_client(*node).is_none()).collect()
            }
        }
    }
}

/// Selects the nodes that may fail. As text it is a role such as `brokers`, or the name of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum NodeSelector {
    Role(Role),
    Name(String),
}

impl From<String> for NodeSelector {
    fn from(text: String) -> NodeSelector {
        Role::ALL.into_iter().find(|role| role.name() == text).map_or(NodeSelector::Name(text), NodeSelector::Role)
    }
}

impl From<NodeSelector> for String {
    fn from(selector: NodeSelector) -> String {
        match selector {
            NodeSelector::Role(role) => role.name().to_owned(),
            NodeSelector::Name(name) => name,
        }
    }
}

/// A fault at a specific node or link, with the commands that start and end it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    pub kind: Kind,
    /// The affected node, or the two ends of the affected link.
    pub nodes: Vec<NodeId>,
    pub begin: Command,
    pub end: Command,
    /// How long other nodes take to react to the fault. Messages in flight during this time can arrive before or after the reaction.
    pub(super) reaction: Micros,
}

/// Formats the command that starts the fault, such as `kill 1`.
impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.begin.fmt(f)
    }
}

impl Fault {
    /// Returns every fault of these kinds at one of these nodes, or on a link between two of them of which at least one is a broker.
    pub fn all(world: &World, kinds: &[Kind], nodes: &[NodeId]) -> Vec<Fault> {
        let mut kinds = kinds.to_vec();
        kinds.sort();
        kinds.dedup();
        let is_broker = |node: &NodeId| world.brokers.contains_key(&node.0);
        let mut all = Vec::new();
        for kind in kinds {
            if !kind.is_of_links() {
                all.extend(nodes.iter().filter_map(|node| Fault::of_node(world, kind, *node)));
                continue;
            }
            for (at, a) in nodes.iter().enumerate() {
                for b in nodes[at + 1..].iter().filter(|b| is_broker(a) || is_broker(b)) {
                    all.push(Fault::of_link(world, kind, *a, *b));
                    if kind == Kind::CutOneWay {
                        all.push(Fault::of_link(world, kind, *b, *a));
                    }
                }
            }
        }
        all
    }

    fn of_node(world: &World, kind: Kind, id: NodeId) -> Option<Fault> {
        let node = || world.node_name(id);
        let client = world.clients.get(&id);
        let has_disk = world.brokers.contains_key(&id.0);
        let start = match client {
            Some(client) => client.command()?,
            None => Command::Start { node: node(), configs: Vec::new() },
        };
        let (begin, end) = match kind {
            Kind::Stop if client.is_some() => (Command::Close { client: world.name(id) }, start),
            Kind::Stop => (Command::Stop { node: node() }, start),
            Kind::Pause => (Command::Pause { node: node() }, Command::Resume { node: node() }),
            Kind::Kill => (Command::Kill { node: node() }, start),
            Kind::PowerLoss if has_disk => (Command::PowerLoss { node: node(), keep: None }, start),
            Kind::LoseDisk if has_disk => (Command::LoseDisk { node: node() }, start),
            _ => return None,
        };
        Some(Fault { kind, nodes: vec![id], begin, end, reaction: reaction(world, kind) })
    }

    fn of_link(world: &World, kind: Kind, a: NodeId, b: NodeId) -> Fault {
        let (from, to) = (world.node_name(a), world.node_name(b));
        let (begin, end) = if kind == Kind::Slow {
            let usual = world.network.usual_link(a, b);
            let slow = |latency, jitter| Command::Slow { from: from.clone(), to: to.clone(), latency, jitter, loss: None };
            (slow(40 * MILLISECOND, 0), slow(usual.latency, usual.jitter))
        } else {
            let heal = Command::Heal { between: Some((from.clone(), to.clone())) };
            (Command::Cut { from, to, one_way: kind == Kind::CutOneWay }, heal)
        };
        Fault { kind, nodes: vec![a, b], begin, end, reaction: reaction(world, kind) }
    }

    /// The spacing between injection times while messages can race: one message latency. Jitter can make the window for a loss shorter than
    /// that, so a run's first fault, which has few cases, uses half the spacing.
    pub(super) fn tick(&self, is_first: bool) -> Micros {
        (self.reaction / HOPS / if is_first { 2 } else { 1 }).max(1)
    }

    /// Returns the commands that start the fault now and end it after `lasts`.
    pub fn commands(&self, lasts: Micros) -> impl Iterator<Item = Command> {
        let end = Command::After { delay: lasts, command: Rc::new(self.end.clone()) };
        [self.begin.clone(), end].into_iter()
    }
}

fn reaction(world: &World, kind: Kind) -> Micros {
    let broker = world.brokers.keys().next().filter(|_| matches!(kind, Kind::Stop | Kind::Slow));
    broker.map_or(0, |id| HOPS * world.network.usual_link(NodeId(*id), NodeId(*id)).latency)
}

/// Resolves names to nodes. Each name is a single node, or one of `brokers`, `controllers` and `clients`.
pub(super) fn nodes(world: &World, selectors: &[NodeSelector]) -> Result<Vec<NodeId>, String> {
    let all = Role::ALL.map(|role| role.nodes(world)).concat();
    let called = |node: &NodeId| world.node_name(*node).to_string();
    let mut found = Vec::new();
    for selector in selectors {
        match selector {
            NodeSelector::Role(role) => found.extend(role.nodes(world)),
            NodeSelector::Name(name) => {
                let node = all.iter().find(|node| called(node) == *name || *world.name(**node) == **name).ok_or_else(|| {
                    let there: Vec<String> = all.iter().map(called).collect();
                    format!("found {name:?}, expected brokers, controllers, clients, or one of {}", there.join(", "))
                })?;
                found.push(*node);
            }
        }
    }
    found.sort();
    found.dedup();
    Ok(found)
}

/// The default duration of a fault: 5/3 of the broker session timeout, so that the controller notices it and the cluster reacts.
pub(super) fn usual_duration(world: &World) -> Micros {
    (world.session_timeout() * 5 / 3 + SECOND - 1) / SECOND * SECOND
}
