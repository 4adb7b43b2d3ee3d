//! What groups of both protocols have in common: their states, the sessions of their members, and how they are shown.

use super::effects::Context;
use crate::record::TopicPartition;
use crate::record::coordinator::CommittedOffset;
use crate::timer::GroupTimer;
use crate::sim::Micros;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum GroupState {
    /// Without members.
    Empty,
    /// Waits for the members to join.
    PreparingRebalance,
    /// Has a new generation, and waits for the leader's assignment.
    CompletingRebalance,
    /// Waits for a new target assignment (KIP-848).
    Assigning,
    /// Some member doesn't have its target assignment yet (KIP-848).
    Reconciling,
    /// Every member can get its assignment.
    Stable,
    /// Deleted.
    Dead,
}

impl GroupState {
    /// Kafka's name for it.
    pub fn name(self) -> &'static str {
        match self {
            GroupState::Empty => "Empty",
            GroupState::PreparingRebalance => "PreparingRebalance",
            GroupState::CompletingRebalance => "CompletingRebalance",
            GroupState::Assigning => "Assigning",
            GroupState::Reconciling => "Reconciling",
            GroupState::Stable => "Stable",
            GroupState::Dead => "Dead",
        }
    }
}

/// When a silent member is removed. There is at most one pending timer for each deadline.
#[derive(Clone, Copy, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct Session {
    pub(super) deadline: Micros,
    pub(super) armed: Option<Micros>,
}

impl Session {
    /// Moves the deadline. A timer that is due earlier notices that itself.
    pub(super) fn restart(&mut self, deadline: Micros, timer: GroupTimer, cx: &mut Context) {
        self.deadline = deadline;
        if self.armed.is_none_or(|at| at > deadline) {
            self.armed = Some(deadline);
            cx.wake(deadline, timer);
        }
    }

    /// Whether the session is over now that the timer fires. A timer that comes too early is set again.
    pub(super) fn is_over(&mut self, timer: GroupTimer, cx: &mut Context) -> bool {
        // After a broker was paused, its timers come late.
        if self.armed.is_none_or(|at| at > cx.now) {
            return false;
        }
        self.armed = None;
        if cx.now < self.deadline {
            self.restart(self.deadline, timer, cx);
            return false;
        }
        true
    }
}

/// The progress of a rebalance, for display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RebalanceProgress {
    /// PreparingRebalance or CompletingRebalance; with the consumer protocol Assigning or Reconciling.
    pub state: GroupState,
    /// Whether this is the initial delay of a group that was empty (`group.initial.rebalance.delay.ms`).
    pub initial_delay: bool,
    /// The members that haven't joined yet or, in CompletingRebalance, haven't synced yet; in Reconciling those that must give up partitions.
    pub missing: Vec<Rc<str>>,
    /// Member ids that the coordinator handed out, and that haven't joined yet.
    pub pending: Vec<Rc<str>>,
    /// When this phase ends at the latest.
    pub deadline: Option<Micros>,
}

/// A member as DescribeGroups shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberDescription {
    pub member_id: Rc<str>,
    pub client_id: Rc<str>,
    /// Only static members have one.
    pub instance_id: Option<Rc<str>>,
    /// In ascending order. During a rebalance, this is still the previous one.
    pub assignment: Vec<TopicPartition>,
}

/// A group as DescribeGroups and OffsetFetch show it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupDescription {
    pub state: GroupState,
    /// The chosen assignor; empty unless the group is Stable.
    pub protocol: Rc<str>,
    pub generation: i32,
    /// Sorted by client id, then member id.
    pub members: Vec<MemberDescription>,
    pub committed: Vec<(TopicPartition, CommittedOffset)>,
}
