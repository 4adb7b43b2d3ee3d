//! The trace: every fact with its time, node and cause.

use crate::kafka::fact::{Fact, Subject};
use crate::kafka::timer::Timer;
use crate::sim::{Micros, NodeId, Origin};
use serde::{Deserialize, Serialize};

/// What a node reacted to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cause {
    Command,
    /// A message, or the end of a connection.
    Message,
    Timer(Timer),
    /// A steady stream (`rate`).
    Stream,
}

/// A fact in the trace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub step: u64,
    pub at: Micros,
    pub node: NodeId,
    pub cause: Cause,
    /// What led to it. Nodes that report no fact of their own pass on the origin they received.
    pub origin: Origin,
    pub fact: Fact,
}

impl Entry {
    /// What its fact is about.
    pub fn subject(&self) -> Subject<'_> {
        self.fact.subject().unwrap_or(Subject::Node(self.node))
    }
}
