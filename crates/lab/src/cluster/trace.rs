//! The trace: every fact with its time, node and cause.

use crate::kafka::fact::{Fact, FactSubject};
use crate::kafka::timer::Timer;
use crate::sim::{Micros, NodeId, Origin};
use serde::{Deserialize, Serialize};

/// The kind of input that a node was handling when it emitted a fact.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TraceCause {
    Command,
    /// A message, or the end of a connection.
    Message,
    Timer(Timer),
    /// A steady stream (`rate`).
    Stream,
}

/// A fact in the trace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TraceEntry {
    pub step: u64,
    pub at: Micros,
    pub node: NodeId,
    pub cause: TraceCause,
    /// The command or earlier fact that led to this fact. A node that handles a message without emitting a fact passes the origin on
    /// unchanged.
    pub origin: Origin,
    pub fact: Fact,
}

impl TraceEntry {
    /// The subject of the fact. If the fact has none, the node that emitted it is the subject.
    pub fn subject(&self) -> FactSubject<'_> {
        self.fact.subject().unwrap_or(FactSubject::Node(self.node))
    }
}
