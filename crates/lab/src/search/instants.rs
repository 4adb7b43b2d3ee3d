//! The instants at which a fault can make a difference. Between two changes of a node, a fault does the same to it whenever it strikes, but for
//! two things: timers that run meanwhile, and messages that cross each other.

use super::fault::Fault;
use super::outline;
use crate::sim::{Micros, NodeId, SECOND};
use crate::world::World;
use crate::world::command::When;
use crate::world::trace::Entry;
use std::rc::Rc;

/// After so long without a change, timers have done something that the node doesn't know yet. So a fault is tried again just before the next one.
const LONG: Micros = SECOND;

/// A fault at an instant: one square of the grid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FaultAt {
    pub(super) when: When,
    /// By its index.
    pub(super) fault: usize,
}

/// Orders places of a run.
pub(super) fn order(when: When) -> (Micros, u64) {
    (when.at, when.steps.unwrap_or(u64::MAX))
}

#[derive(Clone, Copy, Debug)]
struct Change {
    /// `None` if it counts for every node.
    node: Option<NodeId>,
    before: When,
    after: When,
}

/// Follows a run and takes note of its changes.
#[derive(Clone, Debug)]
pub(super) struct Instants {
    begin: When,
    /// The nodes that can fail, as they looked last.
    nodes: Vec<(NodeId, u64)>,
    changes: Vec<Change>,
    /// Whether every step counts for every node. That takes long, and checks what is left out otherwise.
    every: bool,
}

impl Instants {
    pub(super) fn new(world: &World, faults: &[Rc<Fault>], every: bool) -> Instants {
        let mut nodes: Vec<NodeId> = faults.iter().flat_map(|fault| &fault.nodes).copied().collect();
        nodes.sort();
        nodes.dedup();
        let nodes = nodes.into_iter().map(|node| (node, outline::of_node(world, node))).collect();
        Instants { begin: world.when(), nodes, changes: Vec::new(), every }
    }

    /// Takes in what the last step stated.
    pub(super) fn hear(&mut self, world: &World, facts: &[Entry]) {
        let (before, after) = (When { at: world.now, steps: world.steps_now().checked_sub(1) }, world.when());
        if self.every {
            self.changes.push(Change { node: None, before, after });
            return;
        }
        for (node, known) in &mut self.nodes {
            if !facts.iter().any(|entry| entry.node == *node) {
                continue;
            }
            let now = outline::of_node(world, *node);
            if *known != now {
                *known = now;
                self.changes.push(Change { node: Some(*node), before, after });
            }
        }
    }

    /// The squares of this run. At its very beginning, when the last fault strikes, only faults after that one count: the order makes no difference.
    pub(super) fn squares(&self, faults: &[Rc<Fault>], last: Option<usize>) -> Vec<FaultAt> {
        let mut squares = Vec::new();
        for (fault, of) in faults.iter().enumerate() {
            let mut at = Vec::new();
            if last.is_none_or(|last| fault > last) {
                at.push(self.begin);
            }
            let mut known = self.begin.at;
            for change in self.changes.iter().filter(|change| change.node.is_none_or(|node| of.nodes.contains(&node))) {
                let now = change.after.at;
                if now - known > LONG || self.every {
                    at.push(change.before);
                }
                let tick = of.tick(last.is_none());
                let earlier = (0..of.reaction / tick).map(|ticks| (now / tick - ticks) * tick).filter(|at| *at > self.begin.at);
                at.extend(earlier.map(|at| When { at, steps: None }));
                at.push(change.after);
                known = now;
            }
            at.sort_by_cached_key(|when| order(*when));
            at.dedup();
            squares.extend(at.into_iter().map(|when| FaultAt { when, fault }));
        }
        squares
    }
}
