//! Predicates that say whether a fact concerns a link, a record, a node or another fact.

use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::{Fact, FactSubject};
use crate::kafka::record::{RecordId, TopicPartition};
use crate::sim::NodeId;

pub(super) fn is_link_between(from: NodeId, to: NodeId, a: NodeId, b: NodeId) -> bool {
    (from, to) == (a, b) || (from, to) == (b, a)
}

pub(super) fn is_crash_of(entry: &TraceEntry, broker: i32) -> bool {
    entry.node.0 == broker && matches!(entry.fact, Fact::Killed | Fact::PowerLost | Fact::DiskLost)
}

pub(super) fn is_outcome(fact: &Fact, id: RecordId) -> bool {
    matches!(fact, Fact::RecordAcknowledged { record, .. } | Fact::RecordFailed { record, .. } if *record == id)
}

/// Whether a fact reports that a sent record was appended, acknowledged or failed.
pub(super) fn resolves_send(fact: &Fact, id: RecordId) -> bool {
    is_outcome(fact, id) || matches!(fact, Fact::Appended { records, .. } if records.contains(&id))
}

pub(super) fn node_with_state_change(entry: &TraceEntry) -> Option<NodeId> {
    match entry.fact {
        Fact::Started
        | Fact::Killed
        | Fact::Stopped
        | Fact::Connected
        | Fact::Disconnected
        | Fact::PowerLost
        | Fact::DiskLost
        | Fact::Paused
        | Fact::Resumed
        | Fact::ControllerActivated { .. }
        | Fact::ControllerRenounced { .. }
        | Fact::RecordFailed { .. }
        | Fact::BatchRetried { .. }
        | Fact::PartitionsRevoked { .. }
        | Fact::PartitionsAssigned { .. }
        | Fact::PollingStopped
        | Fact::PollingResumed
        | Fact::PollOverdue { .. }
        | Fact::ConsumerFailed { .. } => Some(entry.node),
        Fact::BrokerFenced { broker, .. } | Fact::BrokerUnfenced { broker } | Fact::ShutdownStarted { broker } => Some(NodeId(broker)),
        _ => None,
    }
}

pub(super) fn is_related(cause: &TraceEntry, effect: &TraceEntry) -> bool {
    // A fact of the same kind would only repeat the effect, so skip to its cause.
    if std::mem::discriminant(&cause.fact) == std::mem::discriminant(&effect.fact) {
        return false;
    }
    if matches!(cause.fact, Fact::FaultInjected { client, .. } if client == effect.node) {
        return true;
    }
    match (cause.subject(), effect.fact.partition()) {
        (FactSubject::Topic(topic), Some(partition)) => partition.topic == *topic,
        (_, Some(partition)) => cause.fact.partition() == Some(partition),
        (subject, None) => subject == effect.subject(),
    }
}

/// Whether a fact can change the explanation for the record at `offset`.
pub(super) fn changes_record(fact: &Fact, of: &TopicPartition, offset: i64) -> bool {
    match fact {
        Fact::Appended { .. }
        | Fact::RecordAcknowledged { .. }
        | Fact::BatchAcknowledged { .. }
        | Fact::HighWatermarkAdvanced { .. }
        | Fact::FetchIgnored { .. }
        | Fact::Truncated { .. }
        | Fact::DataLost { .. } => fact.is_about_record(of, offset),
        Fact::RecordFailed { .. } | Fact::BecameLeader { .. } => fact.partition() == Some(of),
        _ => false,
    }
}
