//! What can be asked "Why?" about, and when the answer may have changed.

use super::{changes_record, joins, settles, state_of};
use crate::kafka::fact::{Fact, Subject};
use crate::kafka::record::{RecordId, TopicPartition};
use crate::sim::{NodeId, Origin};
use crate::world::World;
use crate::world::fate::OffsetAndEpoch;
use crate::world::trace::Entry;
use std::rc::Rc;

/// What the user asks about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Question {
    /// A fact, by its number in the run.
    Fact(u64),
    /// What made a node send a message.
    Origin(Origin),
    /// What happened to a record in a log.
    Record(TopicPartition, OffsetAndEpoch),
    /// What happened to a record that a producer sent, or why nothing has yet.
    Send(RecordId),
    /// Why a partition's leader refused the latest write.
    Refusal(TopicPartition),
    /// Why a program outside of the simulation gets no ack, or what happened to it last.
    Ack(NodeId),
    /// Why a node is in its state.
    Node(NodeId),
    /// Why a partition has its leader and ISR.
    Partition(TopicPartition),
    Topic(Rc<str>),
    Group(Rc<str>),
    Link(NodeId, NodeId),
}

impl Question {
    /// Whether a fact can change the answer, so that whoever shows it knows when to ask again.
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

    /// Once a leader has appended a sent record, its position says more than the send.
    pub fn settled(self, world: &World) -> Question {
        let Question::Send(record) = self else { return self };
        let sent = world.ledger.sends(NodeId(record.producer)).find(|sent| sent.record == record);
        let position = sent.and_then(|sent| Some((&sent.partition, sent.appended?)));
        position.map_or(self, |(partition, position)| Question::Record(partition.clone(), position))
    }
}
