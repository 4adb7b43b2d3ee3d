//! The faults that a search injects. Each affects one node or link for a limited time.

use crate::kafka::zookeeper::ZOOKEEPER;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::World;
use crate::world::command::Command;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::rc::Rc;

/// The number of network hops that it takes for all brokers to react to a controlled shutdown.
const REACTION_HOPS: Micros = 3;

/// A kind of fault. The variants are ordered from mildest to most severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultKind {
    /// A network link has extra latency.
    Slow,
    /// A planned restart.
    Stop,
    /// A process is paused, as in a long garbage collection.
    Pause,
    /// A network link is cut in one direction.
    CutOneWay,
    Cut,
    /// A process is killed. No written data is lost, because its host keeps running.
    Kill,
    /// A host loses power, and with it all data that was not flushed.
    PowerLoss,
    LoseDisk,
}

impl FaultKind {
    /// All kinds, each with the name of its command.
    pub const ALL: [(&str, FaultKind); 8] = [
        ("slow", FaultKind::Slow),
        ("stop", FaultKind::Stop),
        ("pause", FaultKind::Pause),
        ("cut-one-way", FaultKind::CutOneWay),
        ("cut", FaultKind::Cut),
        ("kill", FaultKind::Kill),
        ("power-loss", FaultKind::PowerLoss),
        ("lose-disk", FaultKind::LoseDisk),
    ];
    /// The kinds that a search tries by default. Power loss is excluded: if enough brokers lose power at once, every configuration loses
    /// records.
    pub const DEFAULTS: [FaultKind; 4] = [FaultKind::Stop, FaultKind::Pause, FaultKind::Cut, FaultKind::Kill];

    fn affects_link(self) -> bool {
        matches!(self, FaultKind::Slow | FaultKind::Cut | FaultKind::CutOneWay)
    }
}

/// A class of nodes that a search may inject faults into.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodeClass {
    Brokers,
    /// The KRaft controllers, or ZooKeeper.
    Controllers,
    Clients,
}

impl NodeClass {
    pub const ALL: [NodeClass; 3] = [NodeClass::Brokers, NodeClass::Controllers, NodeClass::Clients];

    /// The name of this class in `SearchSpec::nodes`.
    pub fn name(self) -> &'static str {
        match self {
            NodeClass::Brokers => "brokers",
            NodeClass::Controllers => "controllers",
            NodeClass::Clients => "clients",
        }
    }

    /// Returns the nodes of this class. Clients are included only if they are simulated and running.
    pub fn nodes(self, world: &World) -> Vec<NodeId> {
        match self {
            NodeClass::Brokers => world.brokers.keys().copied().map(NodeId).collect(),
            NodeClass::Controllers => {
                world.controllers.keys().copied().map(NodeId).chain(world.zookeeper.is_some().then_some(ZOOKEEPER)).collect()
            }
            NodeClass::Clients => {
                world.clients.keys().copied().filter(|node| world.is_up(*node) && world.outside_client(*node).is_none()).collect()
            }
        }
    }
}

/// Selects the nodes that may fail. It is written as a node class, such as `brokers`, or as the name of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum NodeSelector {
    Role(NodeClass),
    Name(String),
}

impl From<String> for NodeSelector {
    fn from(text: String) -> NodeSelector {
        NodeClass::ALL.into_iter().find(|role| role.name() == text).map_or(NodeSelector::Name(text), NodeSelector::Role)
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
pub(crate) struct CandidateFault {
    pub(crate) kind: FaultKind,
    /// The affected node, or the two ends of the affected link.
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) begin: Command,
    pub(crate) end: Command,
    /// How long other nodes take to react to the fault. Messages in flight during this time can arrive before or after the reaction.
    pub(super) reaction_time: Micros,
}

/// Formats the command that starts the fault, such as `kill 1`.
impl fmt::Display for CandidateFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.begin.fmt(f)
    }
}

impl CandidateFault {
    /// Returns all candidate faults of the given kinds. Each fault affects one of `nodes`, or a network link between two of them. Only
    /// links with a broker at one or both ends are included.
    pub(crate) fn all(world: &World, kinds: &[FaultKind], nodes: &[NodeId]) -> Vec<CandidateFault> {
        let mut kinds = kinds.to_vec();
        kinds.sort();
        kinds.dedup();
        let is_broker = |node: &NodeId| world.brokers.contains_key(&node.0);
        let mut all = Vec::new();
        for kind in kinds {
            if !kind.affects_link() {
                all.extend(nodes.iter().filter_map(|node| CandidateFault::of_node(world, kind, *node)));
                continue;
            }
            for (at, a) in nodes.iter().enumerate() {
                for b in nodes[at + 1..].iter().filter(|b| is_broker(a) || is_broker(b)) {
                    all.push(CandidateFault::of_link(world, kind, *a, *b));
                    if kind == FaultKind::CutOneWay {
                        all.push(CandidateFault::of_link(world, kind, *b, *a));
                    }
                }
            }
        }
        all
    }

    fn of_node(world: &World, kind: FaultKind, id: NodeId) -> Option<CandidateFault> {
        let node = || world.node_name(id);
        let client = world.clients.get(&id);
        let has_disk = world.brokers.contains_key(&id.0);
        let start = match client {
            Some(client) => client.to_command()?,
            None => Command::Start { node: node(), configs: Vec::new() },
        };
        let (begin, end) = match kind {
            FaultKind::Stop if client.is_some() => (Command::Close { client: world.name(id) }, start),
            FaultKind::Stop => (Command::Stop { node: node() }, start),
            FaultKind::Pause => (Command::Pause { node: node() }, Command::Resume { node: node() }),
            FaultKind::Kill => (Command::Kill { node: node() }, start),
            FaultKind::PowerLoss if has_disk => (Command::PowerLoss { node: node(), keep: None }, start),
            FaultKind::LoseDisk if has_disk => (Command::LoseDisk { node: node() }, start),
            _ => return None,
        };
        Some(CandidateFault { kind, nodes: vec![id], begin, end, reaction_time: reaction_time(world, kind) })
    }

    fn of_link(world: &World, kind: FaultKind, a: NodeId, b: NodeId) -> CandidateFault {
        let (from, to) = (world.node_name(a), world.node_name(b));
        let (begin, end) = if kind == FaultKind::Slow {
            let usual = world.network.default_link(a, b);
            let slow = |latency, jitter| Command::Slow { from: from.clone(), to: to.clone(), latency, jitter, loss: None };
            (slow(40 * MILLISECOND, 0), slow(usual.latency, usual.jitter))
        } else {
            let heal = Command::Heal { between: Some((from.clone(), to.clone())) };
            (Command::Cut { from, to, one_way: kind == FaultKind::CutOneWay }, heal)
        };
        CandidateFault { kind, nodes: vec![a, b], begin, end, reaction_time: reaction_time(world, kind) }
    }

    /// The interval between injection times while messages can race with the fault. It is one message latency. A run's first fault uses
    /// half that interval, because jitter can shorten the window for a loss and first faults are few.
    pub(super) fn injection_spacing(&self, is_first: bool) -> Micros {
        (self.reaction_time / REACTION_HOPS / if is_first { 2 } else { 1 }).max(1)
    }

    /// Returns the commands that start the fault now and end it after `lasts`.
    pub(crate) fn commands(&self, lasts: Micros) -> impl Iterator<Item = Command> {
        let end = Command::After { delay: lasts, command: Rc::new(self.end.clone()) };
        [self.begin.clone(), end].into_iter()
    }
}

fn reaction_time(world: &World, kind: FaultKind) -> Micros {
    let broker = world.brokers.keys().next().filter(|_| matches!(kind, FaultKind::Stop | FaultKind::Slow));
    broker.map_or(0, |id| REACTION_HOPS * world.network.default_link(NodeId(*id), NodeId(*id)).latency)
}

/// Resolves names to nodes. Each name is a single node, or one of `brokers`, `controllers` and `clients`.
pub(super) fn resolve_nodes(world: &World, selectors: &[NodeSelector]) -> Result<Vec<NodeId>, String> {
    let all = NodeClass::ALL.map(|role| role.nodes(world)).concat();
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
pub(super) fn default_duration(world: &World) -> Micros {
    (world.session_timeout() * 5 / 3 + SECOND - 1) / SECOND * SECOND
}
