//! The requests and responses of share groups (KIP-932): between members, the group's coordinator, the leaders that hand out records, and the
//! share coordinators that remember what was handed out.

use super::Api;
use super::PartitionError;
use crate::errors::ErrorCode;
use crate::record::share::{IdPartition, ShareKey, ShareState, StateBatch};
use crate::record::{RecordBatch, Topic, TopicPartition};
use crate::sim::Micros;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// What a share consumer says of a record it holds (AcknowledgeType).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Acknowledgement {
    /// It is done.
    Accept,
    /// Deliver it again.
    Release,
    /// Never deliver it again.
    Reject,
    /// Its lock begins anew (KIP-1222).
    Renew,
}

/// An answer for neighbouring records; `None` if there are no records at these offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct AcknowledgementBatch {
    pub first: i64,
    pub last: i64,
    pub answer: Option<Acknowledgement>,
}

/// A member's answers by partition.
pub type Acknowledgements = Vec<(TopicPartition, Vec<AcknowledgementBatch>)>;

/// Neighbouring records that a member got with the same delivery count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct AcquiredRecords {
    pub first: i64,
    pub last: i64,
    pub delivery_count: i32,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ShareFetchRequest {
    pub group: Rc<str>,
    pub member_id: Rc<str>,
    /// Counts the requests of the member's session with this broker; 0 begins one.
    pub session_epoch: i32,
    /// How long the leader may wait for records.
    pub max_wait: Micros,
    /// How many bytes the leader waits for.
    pub min_bytes: i32,
    pub max_bytes: i32,
    /// `max.poll.records`.
    pub max_records: i32,
    /// Whether `max_records` is a limit and not a hint (KIP-1206).
    pub record_limit: bool,
    /// The session goes on with all partitions that it has, and these.
    pub partitions: Vec<IdPartition>,
    /// Partitions of the session that are no longer fetched.
    pub forgotten: Vec<IdPartition>,
    pub acknowledgements: Acknowledgements,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ShareRequest {
    /// Joins with epoch 0, stays with the present one, leaves with -1. The topics may be left out if they are still the same.
    Heartbeat { group: Rc<str>, member_id: Rc<str>, client_id: Rc<str>, epoch: i32, topics: Option<Vec<Topic>> },
    /// Asks for records, and answers for others.
    Fetch(Box<ShareFetchRequest>),
    /// Answers for records; session epoch -1 gives back all others and ends the session.
    Acknowledge { group: Rc<str>, member_id: Rc<str>, session_epoch: i32, acknowledgements: Acknowledgements },
    /// Sets the start offset of a group without members.
    AlterOffsets { group: Rc<str>, partition: TopicPartition, offset: i64 },
    /// Deletes what a group without members has done with a topic; without a topic, the whole group.
    DeleteOffsets { group: Rc<str>, topic: Option<Topic> },
    /// Begins the state of a partition that a group has not read yet, or begins it anew.
    InitializeState { key: ShareKey, state_epoch: i32, start_offset: i64 },
    /// Deletes the state of a partition.
    DeleteState { key: ShareKey },
    /// Asks for the state on behalf of a new leader.
    ReadState { key: ShareKey, leader_epoch: i32 },
    /// Changes the state of some records; `write` is the leader's own number for it.
    WriteState { key: ShareKey, state_epoch: i32, leader_epoch: i32, start_offset: i64, batches: Vec<StateBatch>, write: u64 },
}

impl ShareRequest {
    pub(super) fn is_from_client(&self) -> bool {
        use ShareRequest::{DeleteState, InitializeState, ReadState, WriteState};
        !matches!(self, InitializeState { .. } | DeleteState { .. } | ReadState { .. } | WriteState { .. })
    }

    /// The API that the request belongs to.
    pub fn api(&self) -> Api {
        match self {
            ShareRequest::Heartbeat { .. } => Api::ShareGroupHeartbeat,
            ShareRequest::Fetch(_) => Api::ShareFetch,
            ShareRequest::Acknowledge { .. } => Api::ShareAcknowledge,
            ShareRequest::AlterOffsets { .. } => Api::AlterShareGroupOffsets,
            ShareRequest::DeleteOffsets { topic: Some(_), .. } => Api::DeleteShareGroupOffsets,
            ShareRequest::DeleteOffsets { .. } => Api::DeleteGroups,
            ShareRequest::InitializeState { .. } => Api::InitializeShareGroupState,
            ShareRequest::DeleteState { .. } => Api::DeleteShareGroupState,
            ShareRequest::ReadState { .. } => Api::ReadShareGroupState,
            ShareRequest::WriteState { .. } => Api::WriteShareGroupState,
        }
    }

    pub fn group(&self) -> &Rc<str> {
        match self {
            ShareRequest::Fetch(fetch) => &fetch.group,
            ShareRequest::Heartbeat { group, .. }
            | ShareRequest::Acknowledge { group, .. }
            | ShareRequest::AlterOffsets { group, .. }
            | ShareRequest::DeleteOffsets { group, .. }
            | ShareRequest::InitializeState { key: ShareKey { group, .. }, .. }
            | ShareRequest::DeleteState { key: ShareKey { group, .. } }
            | ShareRequest::ReadState { key: ShareKey { group, .. }, .. }
            | ShareRequest::WriteState { key: ShareKey { group, .. }, .. } => group,
        }
    }
}

/// The records of one partition that a member got.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SharedRecords {
    pub partition: TopicPartition,
    pub error: ErrorCode,
    pub acquired: Vec<AcquiredRecords>,
    /// The batches that hold them, and maybe others.
    pub batches: Vec<Rc<RecordBatch>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ShareResponse {
    /// The member's epoch and partitions, and when to call again.
    Heartbeat {
        epoch: i32,
        interval: Micros,
        assignment: Vec<TopicPartition>,
    },
    /// The records, and what became of the answers.
    Fetch {
        records: Vec<SharedRecords>,
        acknowledged: Vec<PartitionError>,
    },
    /// What became of the answers.
    Acknowledge(Vec<PartitionError>),
    /// The start offset is set.
    AlterOffsets,
    /// The offsets, or the group, are deleted.
    DeleteOffsets,
    /// The state is written.
    StateWritten,
    State(ShareState),
}

impl ShareResponse {
    pub(super) fn answers(&self, request: &ShareRequest) -> bool {
        match self {
            ShareResponse::Heartbeat { .. } => matches!(request, ShareRequest::Heartbeat { .. }),
            ShareResponse::Fetch { .. } => matches!(request, ShareRequest::Fetch { .. }),
            ShareResponse::Acknowledge(_) => matches!(request, ShareRequest::Acknowledge { .. }),
            ShareResponse::AlterOffsets => matches!(request, ShareRequest::AlterOffsets { .. }),
            ShareResponse::DeleteOffsets => matches!(request, ShareRequest::DeleteOffsets { .. }),
            ShareResponse::StateWritten => matches!(request, ShareRequest::InitializeState { .. } | ShareRequest::DeleteState { .. } | ShareRequest::WriteState { .. }),
            ShareResponse::State(_) => matches!(request, ShareRequest::ReadState { .. }),
        }
    }
}
