//! Finds the instants at which injecting a fault can make a difference. Between two state changes, the injection time matters for only two
//! reasons: timers that run in between, and messages that race.
//!
//! The state changes of all nodes count, not only those of the failing node. A leader that dies just after it has responded takes the
//! response with it, and one that dies after the producer has received the response does not.

use super::outline::{self, WriteMessage, hash};
use super::run::SearchRun;
use super::scope::Scope;
use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::Fact;
use crate::language::command::When;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use std::collections::BTreeMap;

/// A cluster counts as idle if its state is unchanged for longer than this. A fault is also tried just before an idle cluster's next state
/// change, because the timers that the fault starts then expire in another order.
const LONG_IDLE_DURATION: Micros = SECOND;

/// A fault and the instant at which it is injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FaultAt {
    pub(super) when: When,
    /// An index into the search's list of faults.
    pub(super) fault: usize,
    /// Whether the instant is the end of an idle period. Its outline equals that of the period's start, but its timers differ.
    pub(super) ends_idle_period: bool,
    pub(super) late_write: Option<Micros>,
}

/// Returns the key for sorting instants of a run chronologically.
pub(super) fn sort_key(when: When) -> (Micros, u64) {
    (when.at, when.steps.unwrap_or(u64::MAX))
}

#[derive(Clone, Copy, Debug)]
struct StateChange {
    before: When,
    after: When,
    /// Whether ZooKeeper has ended a session. If the controller fails just before that, its successor may never see that the broker was away.
    ends_session: bool,
}

/// Observes a run until it halts, and records when its state changes.
#[derive(Clone, Debug)]
pub(super) struct InstantRecorder {
    begin: When,
    /// The nodes in scope, each with the hash of its last seen state.
    nodes: BTreeMap<NodeId, u64>,
    milestones: u64,
    changes: Vec<StateChange>,
    writes_in_flight: Vec<(NodeId, NodeId, WriteMessage)>,
    /// The instants at which a producer has just sent something that a fault can destroy on its way. No fact reports these.
    sends: Vec<When>,
    /// Whether every simulation step counts as a state change. This slow mode verifies that the normal search skips no relevant instant.
    every_step: bool,
}

impl InstantRecorder {
    pub(super) fn new(scope: &Scope, run: &SearchRun, every_step: bool) -> InstantRecorder {
        let nodes = scope.nodes.iter().map(|node| (*node, outline::node_hash(scope, &run.world, *node))).collect();
        let writes_in_flight = outline::writes_in_flight(scope, run);
        let (begin, milestones) = (run.world.when(), hash(&run.milestones));
        InstantRecorder { begin, nodes, milestones, changes: Vec::new(), writes_in_flight, sends: Vec::new(), every_step }
    }

    /// Records whether the last step, which emitted `facts`, has changed the state.
    pub(super) fn on_facts(&mut self, scope: &Scope, run: &SearchRun, facts: &[TraceEntry]) {
        let world = &run.world;
        let mut has_changed = self.every_step;
        let mut update = |known: &mut u64, now: u64| has_changed |= std::mem::replace(known, now) != now;
        for node in facts.chunk_by(|a, b| a.node == b.node).map(|facts| facts[0].node) {
            if let Some(known) = self.nodes.get_mut(&node) {
                update(known, outline::node_hash(scope, world, node));
                update(&mut self.milestones, hash(&run.milestones));
            }
        }
        if has_changed {
            let before = When { at: world.now, steps: world.steps_now().checked_sub(1) };
            let ends_session = facts.iter().any(|entry| matches!(entry.fact, Fact::SessionEnded { .. }));
            self.changes.push(StateChange { before, after: world.when(), ends_session });
        }
        let writes = outline::writes_in_flight(scope, run);
        if writes.iter().any(|write| !self.writes_in_flight.contains(write)) {
            self.sends.push(world.when());
        }
        self.writes_in_flight = writes;
    }

    /// Returns the cases that add one fault to the observed part of `run`, sorted by fault and then by time.
    pub(super) fn cases(&self, scope: &Scope, run: &SearchRun) -> Vec<FaultAt> {
        // Later instants belong to the part of the run that follows the end of a fault.
        let until = run.next_end().map(|(at, _)| at);
        let end = until.map_or(run.world.now, |until| run.world.now.min(until - MILLISECOND));
        let at_rest =
            (end > self.begin.at && run.injections.iter().all(|it| it.late_write.is_none())).then_some(When { at: end, steps: None });
        let mut cases = Vec::new();
        for (fault, candidate) in scope.faults.iter().enumerate() {
            let mut at = vec![(self.begin, false)];
            let mut known = self.begin.at;
            for change in &self.changes {
                let now = change.after.at;
                if now - known > LONG_IDLE_DURATION || change.ends_session || self.every_step {
                    at.push((change.before, true));
                }
                let tick = candidate.injection_spacing(run.injections.is_empty());
                let earlier = (0..candidate.reaction_time / tick).map(|ticks| (now / tick - ticks) * tick).filter(|at| *at > self.begin.at);
                at.extend(earlier.map(|at| (When { at, steps: None }, false)));
                at.push((change.after, false));
                known = now;
            }
            at.extend(
                until.map(|until| (When { at: until - MILLISECOND, steps: None }, false)).filter(|(when, _)| when.at > self.begin.at),
            );
            at.extend(self.sends.iter().map(|when| (*when, false)));
            at.retain(|(when, _)| until.is_none_or(|until| when.at < until));
            at.sort_by_cached_key(|(when, _)| sort_key(*when));
            at.dedup_by_key(|(when, _)| *when);
            cases.extend(at.into_iter().map(|(when, ends_idle_period)| FaultAt { when, fault, ends_idle_period, late_write: None }));
            let late = |delay: &Micros| Some(FaultAt { when: at_rest?, fault, ends_idle_period: false, late_write: Some(*delay) });
            cases.extend(scope.late_writes.iter().filter_map(late));
        }
        cases
    }
}
