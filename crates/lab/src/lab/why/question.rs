//! The targets of "Why?", and the facts that can change their explanation.

use super::{changes_record, joins, settles, state_of};
use crate::kafka::fact::{Fact, Subject};
use crate::kafka::record::{RecordId, TopicPartition};
use crate::sim::{NodeId, Origin};
use crate::world::World;
use crate::world::fate::OffsetAndEpoch;
use crate::world::trace::Entry;
use std::rc::Rc;

/// The thing that the user asks "Why?" about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Question {
    /// A fact, by its number in the run.
    Fact(u64),
    /// Why a node sent a message.
    Origin(Origin),
    /// What happened to a record in a log.
    Record(TopicPartition, OffsetAndEpoch),
    /// What happened to a record that a producer sent, or why it has not been appended yet.
    Send(RecordId),
    /// Why a partition's leader refused the latest write.
    Refusal(TopicPartition),
    /// Why an external client gets no ack or, if it awaits none, its latest state change.
    Ack(NodeId),
    /// Why a node is in its current state.
    Node(NodeId),
    /// Why a partition has its leader and ISR.
    Partition(TopicPartition),
    Topic(Rc<str>),
    Group(Rc<str>),
    Link(NodeId, NodeId),
}

impl Question {
    /// Whether a fact can change the explanation, so that the caller knows when to recompute it.
    pub fn may_change_by(&self, entry: &Entry) -> bool {
        let fact = &entry.fact;
        match self {
            Question::Fact(_) | Question::Origin(_) => false,
            Question::Record(partition, position) => changes_record(fact, partition, position.offset),
            Question::Send(record) => {
                let is_trouble = state_of(entry).is_some() || matches!(fact, Fact::LeaderElected { .. } | Fact::LinkCut { .. });
                settles(fact, *record) || is_trouble
            }
            Question::Refusal(partition) => matches!(fact, Fact::ProduceRefused { partition: p, .. } if p == partition),
            Question::Ack(node) => match fact {
                Fact::BatchAcknowledged { .. } | Fact::RequestFailed { .. } => entry.node == *node,
                Fact::Appended { client, .. } => client == &Some(*node),
                _ => state_of(entry).is_some() || matches!(fact, Fact::LeaderElected { .. } | Fact::LinkCut { .. }),
            },
            Question::Node(node) => state_of(entry) == Some(*node),
            Question::Partition(partition) => {
                matches!(fact, Fact::LeaderElected { partition: p, .. } | Fact::IsrChanged { partition: p, .. } if p == partition)
            }
            Question::Topic(topic) => entry.subject() == Subject::Topic(topic),
            Question::Group(group) => entry.subject() == Subject::Group(group) && !matches!(fact, Fact::OffsetsCommitted { .. }),
            Question::Link(a, b) => match fact {
                Fact::LinkCut { from, to, .. } | Fact::LinkSlowed { from, to, .. } | Fact::LinkHealed { from, to } => {
                    joins(*from, *to, *a, *b)
                }
                _ => false,
            },
        }
    }

    /// Converts a `Send` target to a `Record` target once a leader has appended the record, because the log position explains more.
    pub fn settled(self, world: &World) -> Question {
        let Question::Send(record) = self else { return self };
        let sent = world.ledger.sends(NodeId(record.producer)).find(|sent| sent.record == record);
        let position = sent.and_then(|sent| Some((&sent.partition, sent.appended?)));
        position.map_or(self, |(partition, position)| Question::Record(partition.clone(), position))
    }
}
