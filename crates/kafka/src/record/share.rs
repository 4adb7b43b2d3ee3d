//! What coordinators keep about share groups: their members, and what they have done with each record (KIP-932).

use super::{Topic, TopicId, TopicPartition};
use crate::sim::SortedMap;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::rc::Rc;

/// A partition as one share group reads it (SharePartitionKey). A topic that is created again is another one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ShareKey {
    pub group: Rc<str>,
    pub partition: TopicPartition,
    pub topic_id: TopicId,
}

/// What a share group has done with a record (RecordState).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum RecordState {
    /// Any member can get it.
    Available,
    /// A member has it.
    Acquired,
    /// A member has accepted it.
    Acknowledged,
    /// It is being written to the dead-letter queue (KIP-1191).
    Archiving,
    /// Nobody gets it again.
    Archived,
}

impl RecordState {
    /// Whether the group is done with the record.
    pub fn is_terminal(self) -> bool {
        matches!(self, RecordState::Acknowledged | RecordState::Archived)
    }
}

/// Neighbouring records in the same state (PersisterStateBatch).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct StateBatch {
    pub first: i64,
    pub last: i64,
    pub state: RecordState,
    pub delivery_count: i32,
}

/// What a share coordinator knows about a partition (ShareGroupOffset).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ShareState {
    /// -1 until a leader has written it.
    pub start_offset: i64,
    /// Changes whenever the start offset is set from outside.
    pub state_epoch: i32,
    /// The leader that last read or wrote it.
    pub leader_epoch: i32,
    /// The records from the start offset on whose state was written, in ascending order.
    pub batches: Vec<StateBatch>,
}

/// A partition of the topic that has this id.
pub type IdPartition = (TopicPartition, TopicId);

/// A share group as it is stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ShareGroupMetadata {
    /// Changes with the members, their topics, and the partitions of these.
    pub epoch: i32,
    /// The group's epoch when partitions were last assigned.
    pub assignment_epoch: i32,
    /// The members by id.
    pub members: SortedMap<Rc<str>, ShareMember>,
    /// The partitions that a share coordinator knows; only these are assigned.
    pub initialized: BTreeSet<IdPartition>,
}

/// A member of a share group.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ShareMember {
    pub client_id: Rc<str>,
    pub epoch: i32,
    pub previous_epoch: i32,
    pub topics: Vec<Topic>,
    /// What it will have with its next heartbeat.
    pub target: Vec<TopicPartition>,
    /// What it has, in ascending order.
    pub assignment: Vec<TopicPartition>,
}
