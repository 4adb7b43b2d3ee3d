//! The faults that a search injects. Each affects one node, one link or one rack.

use crate::kafka::zookeeper::ZOOKEEPER;
use crate::language::command::{Command, Fraction};
use crate::sim::network::NetworkLink;
use crate::sim::rng::Rng;
use crate::sim::{MILLISECOND, Micros, NodeId, SortedMap};
use crate::world::World;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;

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
    /// A node or a rack keeps running, but is cut off from all other nodes.
    Isolate,
    /// A process is killed. No written data is lost, because its host keeps running.
    Kill,
    /// A host loses power, and with it all data that was not flushed.
    PowerLoss,
    LoseDisk,
}

impl FaultKind {
    /// All kinds, each with the name of its command.
    pub const ALL: [(&str, FaultKind); 9] = [
        ("slow", FaultKind::Slow),
        ("stop", FaultKind::Stop),
        ("pause", FaultKind::Pause),
        ("cut-one-way", FaultKind::CutOneWay),
        ("cut", FaultKind::Cut),
        ("isolate", FaultKind::Isolate),
        ("kill", FaultKind::Kill),
        ("power-loss", FaultKind::PowerLoss),
        ("lose-disk", FaultKind::LoseDisk),
    ];

    /// The name of this kind on the command line.
    pub fn name(self) -> &'static str {
        FaultKind::ALL.into_iter().find(|(_, kind)| *kind == self).map_or("", |(name, _)| name)
    }

    /// Whether a whole rack can fail in this way.
    fn affects_rack(self) -> bool {
        matches!(self, FaultKind::Isolate | FaultKind::Kill | FaultKind::PowerLoss | FaultKind::LoseDisk)
    }

    pub(super) fn affects_link(self) -> bool {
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
                let processes = world.controllers.keys().map(|id| world.process_of(NodeId(*id)));
                processes.chain(world.zookeeper.is_some().then_some(ZOOKEEPER)).collect()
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

/// How long a fault lasts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultDuration {
    For(Micros),
    /// The fault outlasts every timeout, and ends only when the run is settled.
    Forever,
}

impl FaultDuration {
    /// The duration, or `None` if the fault never ends.
    pub fn finite(self) -> Option<Micros> {
        if let FaultDuration::For(duration) = self { Some(duration) } else { None }
    }
}

/// A fault at a specific node, link or rack, with the commands that start and end it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CandidateFault {
    pub(crate) kind: FaultKind,
    /// The affected node, the two ends of the affected link, or the nodes of the affected rack.
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) rack: Option<String>,
    pub(crate) begin: Vec<Command>,
    pub(crate) end: Vec<Command>,
    /// How long other nodes take to react to the fault. Messages in flight during this time can arrive before or after the reaction.
    pub(super) reaction_time: Micros,
}

/// Formats the command that starts the fault, such as `kill 1`. The fault of a rack is written as `kill rack a`.
impl fmt::Display for CandidateFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.rack {
            Some(rack) => {
                let is_partial = self.begin.iter().any(|command| matches!(command, Command::PowerLoss { keep: Some(_), .. }));
                write!(f, "{} rack {rack}{}", self.kind.name(), if is_partial { " keep=…" } else { "" })
            }
            None => self.begin.iter().try_for_each(|command| command.fmt(f)),
        }
    }
}

impl CandidateFault {
    /// Returns all candidate faults of the given kinds. Each fault affects one of `nodes`, a network link between two of them, or a rack.
    /// Clients talk only to brokers, so other links of clients are left out.
    pub(crate) fn all(world: &World, kinds: &[FaultKind], nodes: &[NodeId]) -> Vec<CandidateFault> {
        let mut kinds = kinds.to_vec();
        kinds.sort();
        kinds.dedup();
        let is_broker = |node: &NodeId| world.brokers.contains_key(&node.0);
        let is_controller = |node: &NodeId| world.controllers.contains_key(&world.combined_controller(*node).unwrap_or(*node).0);
        let mut all = Vec::new();
        for kind in kinds {
            if !kind.affects_link() {
                all.extend(nodes.iter().filter_map(|node| CandidateFault::of_node(world, kind, *node)));
                let racks = world.racks().into_iter().filter(|_| kind.affects_rack());
                all.extend(racks.filter_map(|rack| CandidateFault::of_rack(world, kind, &rack, nodes)));
                continue;
            }
            for (at, a) in nodes.iter().enumerate() {
                for b in nodes[at + 1..].iter().filter(|b| is_broker(a) || is_broker(b) || (is_controller(a) && is_controller(b))) {
                    all.push(CandidateFault::of_link(world, kind, *a, *b));
                    if kind == FaultKind::CutOneWay {
                        all.push(CandidateFault::of_link(world, kind, *b, *a));
                    }
                }
            }
        }
        all
    }

    pub(super) fn of_node(world: &World, kind: FaultKind, id: NodeId) -> Option<CandidateFault> {
        let node = || world.node_name(id);
        let client = world.clients.get(&id);
        let has_disk = world.brokers.contains_key(&id.0) || world.controllers.contains_key(&id.0);
        let start = match client {
            Some(client) => client.to_command()?,
            None => Command::Start { node: node(), configs: Vec::new() },
        };
        let (begin, end) = match kind {
            FaultKind::Stop if client.is_some() => (Command::Close { client: world.name(id) }, start),
            FaultKind::Stop => (Command::Stop { node: node() }, start),
            FaultKind::Pause => (Command::Pause { node: node() }, Command::Resume { node: node() }),
            FaultKind::Isolate => (Command::Isolate { nodes: vec![node()] }, Command::HealNodes { nodes: vec![node()] }),
            FaultKind::Kill => (Command::Kill { node: node() }, start),
            FaultKind::PowerLoss if has_disk => (Command::PowerLoss { node: node(), keep: None }, start),
            FaultKind::LoseDisk if has_disk => (Command::LoseDisk { node: node() }, start),
            _ => return None,
        };
        Some(CandidateFault {
            kind,
            nodes: vec![id],
            rack: None,
            begin: vec![begin],
            end: vec![end],
            reaction_time: reaction_time(world, kind),
        })
    }

    /// Returns a step for each server that the scenario has left stopped, paused or cut off, which brings it back. A replica that is out of
    /// sync can become the leader only once it is back.
    pub(super) fn recoveries(world: &World) -> Vec<CandidateFault> {
        let zookeeper = world.zookeeper.is_some().then_some(ZOOKEEPER);
        let servers = Vec::from_iter(world.member_brokers().map(NodeId).chain(world.dedicated_controllers()).chain(zookeeper));
        let of_node = |node: &NodeId| {
            let states = [
                (FaultKind::Stop, !world.is_up(*node)),
                (FaultKind::Pause, world.is_paused(*node)),
                (FaultKind::Isolate, world.is_isolated(*node)),
            ];
            Vec::from_iter(
                states.into_iter().filter(|(_, is_so)| *is_so).filter_map(|(kind, _)| CandidateFault::of_node(world, kind, *node)),
            )
        };
        let is_plain_end = |node: &NodeId| servers.contains(node) && !world.is_isolated(*node);
        let cuts = world.network.changed_links().filter(|((a, b), link)| link.cut && is_plain_end(a) && is_plain_end(b));
        let cuts: SortedMap<_, _> = cuts.map(|((a, b), link)| ((*a.min(b), *a.max(b)), link)).collect();
        let faults =
            servers.iter().flat_map(of_node).chain(cuts.keys().map(|(a, b)| CandidateFault::of_link(world, FaultKind::Cut, *a, *b)));
        faults.map(|fault| CandidateFault { begin: fault.end.clone(), end: Vec::new(), reaction_time: 0, ..fault }).collect()
    }

    /// Whether this is one of the [recoveries](CandidateFault::recoveries), which have no end.
    pub(super) fn is_recovery(&self) -> bool {
        self.end.is_empty()
    }

    /// The fault of a whole rack, if all its brokers are among `allowed`. Its controllers fail with it in any case, as those of a site do.
    fn of_rack(world: &World, kind: FaultKind, rack: &str, allowed: &[NodeId]) -> Option<CandidateFault> {
        let nodes = world.rack_nodes(rack);
        let may_fail = |node: &NodeId| allowed.contains(node) || !world.brokers.contains_key(&node.0);
        if nodes.len() < 2 || !nodes.iter().all(may_fail) || !nodes.iter().any(|node| allowed.contains(node)) {
            return None;
        }
        let (begin, end) = if kind == FaultKind::Isolate {
            let names = || nodes.iter().map(|node| world.node_name(*node)).collect();
            (vec![Command::Isolate { nodes: names() }], vec![Command::HealNodes { nodes: names() }])
        } else {
            let each = nodes.iter().filter_map(|node| CandidateFault::of_node(world, kind, *node));
            each.flat_map(|fault| fault.begin.into_iter().zip(fault.end)).unzip()
        };
        Some(CandidateFault { kind, nodes, rack: Some(rack.to_owned()), begin, end, reaction_time: 0 })
    }

    /// Returns this power loss with a random part of each log's unflushed batches kept. That can be worse than losing all of them: an old
    /// committed offset can survive a newer one, and an aborted record its marker.
    pub(super) fn with_partial_loss(&self, world: &World, rng: &mut Rng) -> CandidateFault {
        let mut change = |command: &Command| {
            let Command::PowerLoss { node, .. } = command else { return None };
            let broker = world.brokers.get(&self.nodes.iter().find(|id| world.node_name(**id) == *node)?.0)?;
            let keep = Vec::from_iter(broker.replicas.iter().filter_map(|(partition, replica)| {
                let unflushed = Vec::from_iter(replica.log.batches(replica.log.flushed_to, i64::MAX).map(|batch| batch.base_offset));
                let most = if rng.ratio(1, 2) { unflushed.len().min(2) } else { unflushed.len() };
                Some((partition.clone(), *unflushed.get(unflushed.len() - rng.below(most as u64 + 1) as usize)?))
            }));
            (!keep.is_empty()).then(|| Command::PowerLoss { node: node.clone(), keep: Some(keep) })
        };
        CandidateFault {
            begin: self.begin.iter().map(|command| change(command).unwrap_or_else(|| command.clone())).collect(),
            ..self.clone()
        }
    }

    /// Whether the fault can last for good. An application that is gone for good breaks every promise about reading, whatever Kafka does.
    pub(super) fn can_be_permanent(&self, world: &World) -> bool {
        self.kind.affects_link() || !self.nodes.iter().any(|node| world.clients.contains_key(node))
    }

    /// Whether one of `names` excludes this fault: its own name, one of its commands, its rack (`rack a`), or one of its nodes.
    pub(super) fn is_excluded_by(&self, world: &World, names: &[String]) -> bool {
        let nodes = self.nodes.iter().flat_map(|node| [world.name(*node).to_string(), world.node_name(*node).to_string()]);
        let rack = self.rack.iter().map(|rack| format!("rack {rack}"));
        !names.is_empty()
            && self
                .begin
                .iter()
                .map(Command::to_string)
                .chain([self.to_string()])
                .chain(rack)
                .chain(nodes)
                .any(|name| names.contains(&name))
    }

    fn of_link(world: &World, kind: FaultKind, a: NodeId, b: NodeId) -> CandidateFault {
        let (from, to) = (world.node_name(a), world.node_name(b));
        let (begin, end) = if kind == FaultKind::Slow {
            // The scenario may have slowed the link already.
            let NetworkLink { latency, jitter, loss: (part, of), .. } = world.network.link(a, b);
            let loss = (part > 0).then_some(Fraction { part, of });
            let slow = |latency, jitter| Command::Slow { from: from.clone(), to: to.clone(), latency, jitter, loss };
            (slow(latency.saturating_add(jitter).saturating_mul(2).max(40 * MILLISECOND), 0), slow(latency, jitter))
        } else {
            let heal = Command::Heal { between: Some((from.clone(), to.clone())) };
            (Command::Cut { from, to, one_way: kind == FaultKind::CutOneWay }, heal)
        };
        CandidateFault {
            kind,
            nodes: vec![a, b],
            rack: None,
            begin: vec![begin],
            end: vec![end],
            reaction_time: reaction_time(world, kind),
        }
    }

    /// The interval between injection times while messages can race with the fault. It is one message latency. A run's first fault uses
    /// half that interval, because jitter can shorten the window for a loss and first faults are few.
    pub(super) fn injection_spacing(&self, is_first: bool) -> Micros {
        (self.reaction_time / REACTION_HOPS / if is_first { 2 } else { 1 }).max(1)
    }
}

fn reaction_time(world: &World, kind: FaultKind) -> Micros {
    let broker = world.brokers.keys().next().filter(|_| matches!(kind, FaultKind::Stop | FaultKind::Slow));
    broker.map_or(0, |id| REACTION_HOPS * world.network.default_link(NodeId(*id), NodeId(*id)).latency)
}

/// Resolves names to nodes. Each name is a single node, or one of `brokers`, `controllers` and `clients`.
pub(super) fn resolve_nodes(world: &World, selectors: &[NodeSelector]) -> Result<Vec<NodeId>, String> {
    // A node that is broker and controller is in two classes, and has two ids.
    let all: BTreeSet<NodeId> = NodeClass::ALL.into_iter().flat_map(|role| role.nodes(world)).collect();
    let called = |node: &NodeId| world.node_name(*node).to_string();
    let mut found = Vec::new();
    for selector in selectors {
        match selector {
            NodeSelector::Role(role) => found.extend(role.nodes(world)),
            NodeSelector::Name(name) => {
                let is_named = |node: NodeId| called(&node) == *name || *world.name(node) == **name;
                let node = all.iter().find(|node| is_named(**node) || world.combined_controller(**node).is_some_and(is_named)).ok_or_else(
                    || {
                        let there: Vec<String> = all.iter().map(called).collect();
                        format!("found {name:?}, expected brokers, controllers, clients, or one of {}", there.join(", "))
                    },
                )?;
                found.push(*node);
            }
        }
    }
    found.sort();
    found.dedup();
    Ok(found)
}
