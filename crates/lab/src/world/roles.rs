//! Replaces the roles and patterns in a command with the nodes and names that they stand for.

use crate::cluster::Cluster;
use crate::cluster::apply::Refusal;
use crate::language::command::{Command, NodeName};
use crate::sim::{NodeId, SortedMap};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The nodes that each role has named in a fault. The fault usually moves the role, so its repair needs this memory.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct StruckRoles(SortedMap<NodeName, BTreeSet<NodeId>>);

impl StruckRoles {
    /// Returns one command for each node that the command's names stand for.
    pub(super) fn resolve(&mut self, command: &Command, cluster: &Cluster) -> Result<Vec<Command>, Refusal> {
        let is_repair =
            matches!(command, Command::Start { .. } | Command::Resume { .. } | Command::Heal { .. } | Command::HealNodes { .. });
        let mut commands = vec![command.clone()];
        cluster.resolve_pattern(&mut commands[0]);
        for (at, name) in command.nodes().into_iter().enumerate().filter(|(_, name)| name.is_indirect()) {
            let struck = self.0.get(&name).filter(|_| is_repair);
            let nodes: Vec<NodeId> = struck.map_or_else(|| cluster.nodes(&name), |struck| struck.iter().copied().collect());
            if nodes.is_empty() {
                cluster.node(&name)?;
            }
            let with = |command: &Command, node: &NodeId| {
                let mut command = command.clone();
                command.nodes_mut().into_iter().nth(at).into_iter().for_each(|name| *name = cluster.node_name(*node));
                command
            };
            commands = commands.iter().flat_map(|command| nodes.iter().map(|node| with(command, node))).collect();
            if !is_repair {
                self.0.entry(name).or_default().extend(nodes);
            }
        }
        Ok(commands)
    }
}
