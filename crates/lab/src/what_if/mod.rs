//! Answers "What if?": what the failure of each broker, rack or pair of brokers would cost, and why.
//!
//! Each row of the table is measured in a fork of the run, in which extra clients write to and read from the partitions.

mod fork;
mod probes;

pub use fork::{Backlog, FailureImpact, Finding, Fork};
pub use probes::Coverage;

use crate::lab::diagnosis::is_out_of_sync;
use crate::language::command::{Command, NodeName};
use crate::sim::{Micros, NodeId, SECOND};
use crate::world::World;
use std::rc::Rc;

/// With at least this many brokers, a pair of them is examined only if they share a partition, or are both controllers too.
pub(crate) const LARGE_CLUSTER_BROKERS: usize = 13;

/// What fails together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FailureScope {
    #[default]
    Broker,
    Rack,
    TwoBrokers,
}

/// How brokers fail.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FailureMode {
    /// The process dies; everything written is kept, because the host stays up.
    #[default]
    Crash,
    /// The host stops responding, and all data that was not flushed is lost.
    PowerLoss,
    /// Everything on the disk is lost.
    DiskLoss,
    /// The failing brokers keep running, but are cut off from all other nodes.
    CutOff,
}

/// The question: what fails, how, and for how long.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Failure {
    pub scope: FailureScope,
    pub mode: FailureMode,
    /// `None` if the failure is permanent.
    pub duration: Option<Micros>,
}

impl Default for Failure {
    fn default() -> Failure {
        Failure { scope: FailureScope::Broker, mode: FailureMode::Crash, duration: Some(120 * SECOND) }
    }
}

impl Failure {
    /// The time until the nodes are back. A broker exits while ZooKeeper still holds its previous session, so a service manager gets it
    /// running only after that.
    fn downtime(self, world: &World) -> Option<Micros> {
        let waits_for_session = world.zookeeper.is_some() && self.mode != FailureMode::CutOff;
        self.duration.map(|duration| if waits_for_session { duration.max(world.session_timeout()) } else { duration })
    }

    /// The commands that make brokers and dedicated controllers fail now, and that bring them back later.
    fn commands(self, world: &World, nodes: &[i32]) -> Vec<Command> {
        let names = || nodes.iter().map(|id| NodeName::Node(*id));
        let faults: Vec<Command> = match self.mode {
            FailureMode::Crash => names().map(|node| Command::Kill { node }).collect(),
            FailureMode::PowerLoss => names().map(|node| Command::PowerLoss { node, keep: None }).collect(),
            FailureMode::DiskLoss => names().map(|node| Command::LoseDisk { node }).collect(),
            FailureMode::CutOff => vec![Command::Isolate { nodes: names().collect() }],
        };
        let repairs: Vec<Command> = match self.mode {
            FailureMode::CutOff => vec![Command::HealNodes { nodes: names().collect() }],
            _ => names().map(|node| Command::Start { node, configs: Vec::new() }).collect(),
        };
        let later = |command| Some(Command::After { delay: self.downtime(world)?, command: Rc::new(command) });
        faults.into_iter().chain(repairs.into_iter().filter_map(later)).collect()
    }
}

/// A row of the table: the nodes that fail together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WhatIfRow {
    /// The rack, if the nodes are a whole rack.
    pub rack: Option<Rc<str>>,
    /// The brokers in ascending order, and then the dedicated controllers.
    pub nodes: Vec<i32>,
    /// `None` until the failure has been simulated.
    pub impact: Option<Rc<FailureImpact>>,
}

/// The table for one instant of a run, filled in row by row.
#[derive(Clone, Debug)]
pub struct WhatIfTable {
    pub failure: Failure,
    pub rows: Vec<WhatIfRow>,
    /// The cluster before the failures.
    pub world: World,
    /// The fork of the first row that has no impact yet.
    fork: Option<Fork>,
}

impl WhatIfTable {
    /// An empty table. Nodes that are down already have no row, and a cluster without topics has none at all.
    pub fn new(world: &World, failure: Failure) -> WhatIfTable {
        let brokers = Vec::from_iter(world.member_brokers().filter(|id| world.is_up(NodeId(*id))));
        let row = |rack, nodes| WhatIfRow { rack, nodes, impact: None };
        let mut rows: Vec<WhatIfRow> = match failure.scope {
            FailureScope::Broker => brokers.iter().map(|id| row(None, vec![*id])).collect(),
            FailureScope::Rack => {
                let running =
                    |rack: &str| world.rack_nodes(rack).into_iter().filter(|node| world.is_up(*node)).map(|node| node.0).collect();
                world.racks().into_iter().map(|rack| row(Some(rack.clone()), running(&rack))).collect()
            }
            FailureScope::TwoBrokers => {
                let pairs = brokers.iter().enumerate().flat_map(|(at, a)| brokers[at + 1..].iter().map(move |b| vec![*a, *b]));
                pairs.filter(|pair| brokers.len() < LARGE_CLUSTER_BROKERS || are_related(world, pair)).map(|pair| row(None, pair)).collect()
            }
        };
        rows.retain(|row| !row.nodes.is_empty() && world.user_topics().next().is_some());
        WhatIfTable { failure, rows, world: world.clone(), fork: None }
    }

    /// The brokers that are down without any failure.
    pub fn down_brokers(&self) -> Vec<i32> {
        self.world.member_brokers().filter(|id| !self.world.is_up(NodeId(*id))).collect()
    }

    /// The running brokers that are missing from an ISR without any failure.
    pub fn lagging_brokers(&self) -> Vec<i32> {
        self.world.member_brokers().filter(|id| self.world.is_up(NodeId(*id)) && is_out_of_sync(&self.world, *id)).collect()
    }

    /// Simulates about `steps` steps. Returns false if all rows were measured before.
    pub fn advance(&mut self, steps: u64) -> bool {
        let Some(row) = self.rows.iter_mut().find(|row| row.impact.is_none()) else { return false };
        let fork = self.fork.get_or_insert_with(|| Fork::new(&self.world, self.failure, &row.nodes));
        if let Some(impact) = fork.advance(steps) {
            (row.impact, self.fork) = (Some(Rc::new(impact)), None);
        }
        true
    }
}

fn are_related(world: &World, brokers: &[i32]) -> bool {
    let mut partitions = world.metadata().into_iter().flat_map(|image| image.topics.values()).flat_map(|topic| &topic.partitions);
    brokers.iter().all(|id| world.combined_controller(NodeId(*id)).is_some())
        || partitions.any(|partition| brokers.iter().all(|id| partition.replicas.contains(id)))
}
