//! The share group state that coordinators store: the members, and the delivery state of each record (KIP-932).

use super::{Topic, TopicId, TopicPartition};
use crate::sim::SortedMap;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::rc::Rc;

/// Identifies a share partition: a group and a partition (`SharePartitionKey`). A recreated topic has a new id, and so a different key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ShareKey {
    pub group: Rc<str>,
    pub partition: TopicPartition,
    pub(crate) topic_id: TopicId,
}

/// The delivery state of a record in a share group (`RecordState`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum RecordState {
    /// Any member can acquire the record.
    Available,
    /// A member holds the record's acquisition lock.
    Acquired,
    /// A member has accepted the record.
    Acknowledged,
    /// The record is being written to the dead-letter queue (KIP-1191).
    Archiving,
    /// The record will not be delivered again.
    Archived,
}

impl RecordState {
    /// Whether the group is done with the record.
    pub fn is_terminal(self) -> bool {
        matches!(self, RecordState::Acknowledged | RecordState::Archived)
    }
}

/// A range of consecutive records in the same state (`PersisterStateBatch`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct StateBatch {
    pub first: i64,
    pub last: i64,
    pub state: RecordState,
    pub(crate) delivery_count: i32,
}

/// The state that a share coordinator stores for a share partition (`ShareGroupOffset`).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ShareState {
    /// The share partition's start offset, or -1 until it has been written.
    pub start_offset: i64,
    /// An epoch that changes whenever an administrator sets the start offset.
    pub(crate) state_epoch: i32,
    /// The epoch of the leader that last read or wrote this state.
    pub leader_epoch: i32,
    /// The stored states of records from the start offset on, sorted by offset.
    pub batches: Vec<StateBatch>,
}

/// A partition together with its topic's id.
pub(crate) type TopicIdPartition = (TopicPartition, TopicId);

/// A share group as it is stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ShareGroupMetadata {
    /// The group epoch. It changes when the members, their subscribed topics, or those topics' partitions change.
    pub epoch: i32,
    /// The group's epoch when partitions were last assigned.
    pub assignment_epoch: i32,
    /// The members by id.
    pub members: SortedMap<Rc<str>, ShareMember>,
    /// The partitions whose state a share coordinator has initialized. Only these are assigned.
    pub(crate) initialized: BTreeSet<TopicIdPartition>,
}

/// A member of a share group.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ShareMember {
    pub client_id: Rc<str>,
    /// `client.rack`.
    pub rack: Option<Rc<str>>,
    pub epoch: i32,
    pub previous_epoch: i32,
    pub topics: Vec<Topic>,
    /// The target assignment, which the member receives with its next heartbeat.
    pub(crate) target: Vec<TopicPartition>,
    /// The member's current assignment, in ascending order.
    pub assignment: Vec<TopicPartition>,
}
