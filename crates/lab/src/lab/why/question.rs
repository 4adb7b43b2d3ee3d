//! The things that the user can ask "Why?" about, and the facts that can change each explanation.

use super::{changes_record, is_link_between, node_with_state_change, resolves_send};
use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::{Fact, FactSubject};
use crate::kafka::record::{RecordId, TopicPartition};
use crate::ledger::OffsetAndEpoch;
use crate::sim::{NodeId, Origin};
use crate::world::World;
use std::rc::Rc;

/// The thing that the user asks "Why?" about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WhyTarget {
    /// Why a fact happened. Holds the fact's sequence number in the run.
    Fact(u64),
    /// Why a node sent a message.
    Origin(Origin),
    /// What happened to a record in a log.
    Record(TopicPartition, OffsetAndEpoch),
    /// What happened to a record that a producer sent, or why it has not been appended yet.
    Send(RecordId),
    /// Why a partition's leader refused the latest write.
    Refusal(TopicPartition),
    /// Why an external client is still waiting for an ack. If the client is not waiting, its latest state change is explained instead.
    Ack(NodeId),
    /// Why a node is in its current state.
    Node(NodeId),
    /// Why a partition has its current leader and ISR.
    Partition(TopicPartition),
    Topic(Rc<str>),
    Group(Rc<str>),
    Link(NodeId, NodeId),
}

impl WhyTarget {
    /// Whether a fact can change the explanation, so that the caller knows when to recompute it.
    pub fn is_affected_by(&self, entry: &TraceEntry) -> bool {
        let fact = &entry.fact;
        match self {
            WhyTarget::Fact(_) | WhyTarget::Origin(_) => false,
            WhyTarget::Record(partition, position) => changes_record(fact, partition, position.offset),
            WhyTarget::Send(record) => {
                let is_trouble =
                    node_with_state_change(entry).is_some() || matches!(fact, Fact::LeaderElected { .. } | Fact::LinkCut { .. });
                resolves_send(fact, *record) || is_trouble
            }
            WhyTarget::Refusal(partition) => matches!(fact, Fact::ProduceRefused { partition: p, .. } if p == partition),
            WhyTarget::Ack(node) => match fact {
                Fact::BatchAcknowledged { .. } | Fact::RequestFailed { .. } => entry.node == *node,
                Fact::Appended { client, .. } => client == &Some(*node),
                _ => node_with_state_change(entry).is_some() || matches!(fact, Fact::LeaderElected { .. } | Fact::LinkCut { .. }),
            },
            WhyTarget::Node(node) => node_with_state_change(entry) == Some(*node),
            WhyTarget::Partition(partition) => {
                matches!(fact, Fact::LeaderElected { partition: p, .. } | Fact::IsrChanged { partition: p, .. } if p == partition)
            }
            WhyTarget::Topic(topic) => entry.subject() == FactSubject::Topic(topic),
            WhyTarget::Group(group) => entry.subject() == FactSubject::Group(group) && !matches!(fact, Fact::OffsetsCommitted { .. }),
            WhyTarget::Link(a, b) => match fact {
                Fact::LinkCut { from, to, .. } | Fact::LinkSlowed { from, to, .. } | Fact::LinkHealed { from, to } => {
                    is_link_between(*from, *to, *a, *b)
                }
                _ => false,
            },
        }
    }

    /// Converts a `Send` target to a `Record` target once a leader has appended the record, because the log position explains more.
    pub fn resolve_send_to_record(self, world: &World) -> WhyTarget {
        let WhyTarget::Send(record) = self else { return self };
        let sent = world.ledger.recent_sends(NodeId(record.producer)).find(|sent| sent.record == record);
        let position = sent.and_then(|sent| Some((&sent.partition, sent.appended?)));
        position.map_or(self, |(partition, position)| WhyTarget::Record(partition.clone(), position))
    }
}
