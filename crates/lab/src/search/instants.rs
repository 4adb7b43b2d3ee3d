//! Finds the instants at which injecting a fault can make a difference. Between two state changes of a node, the injection time matters for
//! only two reasons: timers that run in between, and messages that race.

use super::fault::CandidateFault;
use super::outline;
use crate::sim::{Micros, NodeId, SECOND};
use crate::world::World;
use crate::world::command::When;
use crate::world::trace::TraceEntry;
use std::rc::Rc;

/// A node counts as idle if its state is unchanged for longer than this. A fault is also tried just before an idle node's next state
/// change, because timers may have had effects that the node has not seen yet.
const LONG_IDLE_DURATION: Micros = SECOND;

/// One case of the search: a fault and the instant at which it is injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FaultAt {
    pub(super) when: When,
    /// An index into the search's list of faults.
    pub(super) fault: usize,
}

/// Returns the key for sorting instants of a run chronologically.
pub(super) fn sort_key(when: When) -> (Micros, u64) {
    (when.at, when.steps.unwrap_or(u64::MAX))
}

#[derive(Clone, Copy, Debug)]
struct StateChange {
    /// The node whose state changed; `None` if the change applies to all nodes.
    node: Option<NodeId>,
    before: When,
    after: When,
}

/// Observes a run and records when the state of each node changes.
#[derive(Clone, Debug)]
pub(super) struct InstantRecorder {
    begin: When,
    /// The nodes that can fail, each with the hash of its last seen state.
    nodes: Vec<(NodeId, u64)>,
    changes: Vec<StateChange>,
    /// Whether every simulation step counts as a state change of every node. This slow mode verifies that the normal search skips no
    /// relevant instant.
    every_step: bool,
}

impl InstantRecorder {
    pub(super) fn new(world: &World, faults: &[Rc<CandidateFault>], every: bool) -> InstantRecorder {
        let mut nodes: Vec<NodeId> = faults.iter().flat_map(|fault| &fault.nodes).copied().collect();
        nodes.sort();
        nodes.dedup();
        let nodes = nodes.into_iter().map(|node| (node, outline::node_hash(world, node))).collect();
        InstantRecorder { begin: world.when(), nodes, changes: Vec::new(), every_step: every }
    }

    /// Records the state changes of the last step, which emitted `facts`.
    pub(super) fn on_facts(&mut self, world: &World, facts: &[TraceEntry]) {
        let (before, after) = (When { at: world.now, steps: world.steps_now().checked_sub(1) }, world.when());
        if self.every_step {
            self.changes.push(StateChange { node: None, before, after });
            return;
        }
        for (node, known) in &mut self.nodes {
            if !facts.iter().any(|entry| entry.node == *node) {
                continue;
            }
            let now = outline::node_hash(world, *node);
            if *known != now {
                *known = now;
                self.changes.push(StateChange { node: Some(*node), before, after });
            }
        }
    }

    /// Returns the cases that add one fault to this run. `last` is the index of the previous fault. At that fault's instant, only faults
    /// with a higher index are tried, because the order of simultaneous faults does not matter.
    pub(super) fn cases(&self, faults: &[Rc<CandidateFault>], last: Option<usize>) -> Vec<FaultAt> {
        let mut squares = Vec::new();
        for (fault, of) in faults.iter().enumerate() {
            let mut at = Vec::new();
            if last.is_none_or(|last| fault > last) {
                at.push(self.begin);
            }
            let mut known = self.begin.at;
            for change in self.changes.iter().filter(|change| change.node.is_none_or(|node| of.nodes.contains(&node))) {
                let now = change.after.at;
                if now - known > LONG_IDLE_DURATION || self.every_step {
                    at.push(change.before);
                }
                let tick = of.injection_spacing(last.is_none());
                let earlier = (0..of.reaction_time / tick).map(|ticks| (now / tick - ticks) * tick).filter(|at| *at > self.begin.at);
                at.extend(earlier.map(|at| When { at, steps: None }));
                at.push(change.after);
                known = now;
            }
            at.sort_by_cached_key(|when| sort_key(*when));
            at.dedup();
            squares.extend(at.into_iter().map(|when| FaultAt { when, fault }));
        }
        squares
    }
}
