//! The requests and responses of share groups (KIP-932), exchanged between members, the group coordinator, the partition leaders that
//! deliver records, and the share coordinators that store the delivery state.

use super::Api;
use super::PartitionError;
use crate::errors::ErrorCode;
use crate::record::share::{ShareKey, ShareState, StateBatch, TopicIdPartition};
use crate::record::{BatchKind, OffsetRange, RecordBatch, Topic, TopicId, TopicPartition};
use crate::sim::Micros;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// How a share consumer acknowledges an acquired record (`AcknowledgeType`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Acknowledgement {
    /// The record was processed successfully.
    Accept,
    /// The record should be delivered again.
    Release,
    /// The record must not be delivered again.
    Reject,
    /// The record's acquisition lock should be renewed (KIP-1222).
    Renew,
}

/// An acknowledgement for the offsets `first..=last`. Its type is `None` for a gap that holds no records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct AcknowledgementBatch {
    pub first: i64,
    pub last: i64,
    pub acknowledge_type: Option<Acknowledgement>,
}

/// A member's acknowledgements by partition.
pub type Acknowledgements = Vec<(TopicPartition, Vec<AcknowledgementBatch>)>;

/// A range of consecutive records that a member acquired, all with the same delivery count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct AcquiredRecords {
    pub first: i64,
    pub last: i64,
    pub delivery_count: i32,
}

/// A ShareFetch request, which acquires new records and may acknowledge earlier ones.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ShareFetchRequest {
    pub group: Rc<str>,
    pub member_id: Rc<str>,
    /// The sequence number of this request in the member's share session; 0 starts a session.
    pub session_epoch: i32,
    /// How long the leader may wait for records.
    pub max_wait: Micros,
    /// The minimum number of bytes that the leader waits for.
    pub min_bytes: i32,
    pub max_bytes: i32,
    /// `max.poll.records`.
    pub max_records: i32,
    /// Whether `max_records` is a strict limit rather than a hint (KIP-1206).
    pub record_limit: bool,
    /// Partitions to add to those already in the session.
    pub partitions: Vec<TopicIdPartition>,
    /// Partitions of the session that are no longer fetched.
    pub forgotten: Vec<TopicIdPartition>,
    pub acknowledgements: Acknowledgements,
}

/// A request about a share group, from a member, an administrator or another broker.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ShareRequest {
    /// A member's heartbeat. `epoch` is 0 to join, -1 to leave, and otherwise the member's current epoch. `topics` is `None` if unchanged.
    Heartbeat {
        group: Rc<str>,
        member_id: Rc<str>,
        client_id: Rc<str>,
        epoch: i32,
        topics: Option<Vec<Topic>>,
        #[serde(deserialize_with = "super::default_if_missing")]
        rack: Option<Rc<str>>,
    },
    /// Acquires records, and may acknowledge earlier ones.
    Fetch(Box<ShareFetchRequest>),
    /// Acknowledges records. Session epoch -1 also releases all other acquired records and ends the session.
    Acknowledge { group: Rc<str>, member_id: Rc<str>, session_epoch: i32, acknowledgements: Acknowledgements },
    /// Sets the start offset of a group without members.
    AlterOffsets { group: Rc<str>, partition: TopicPartition, offset: i64 },
    /// Deletes an empty group's state for `topic`, or the whole group if `topic` is `None`.
    DeleteOffsets { group: Rc<str>, topic: Option<Topic> },
    /// Initializes or resets a share group's state for one partition.
    InitializeState { key: ShareKey, state_epoch: i32, start_offset: i64 },
    /// Deletes the state of a partition.
    DeleteState { key: ShareKey },
    /// Reads a partition's share state. A new partition leader sends this request.
    ReadState { key: ShareKey, leader_epoch: i32 },
    /// Changes the delivery state of some records. `write` is an id that the partition leader assigns to this write.
    WriteState { key: ShareKey, state_epoch: i32, leader_epoch: i32, start_offset: i64, batches: Vec<StateBatch>, write: u64 },
}

impl ShareRequest {
    pub(super) fn is_from_client(&self) -> bool {
        use ShareRequest::{DeleteState, InitializeState, ReadState, WriteState};
        !matches!(self, InitializeState { .. } | DeleteState { .. } | ReadState { .. } | WriteState { .. })
    }

    /// The API that the request belongs to.
    pub(crate) fn api(&self) -> Api {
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

    /// The partitions that a ShareFetch adds to its session.
    pub fn added_partitions(&self) -> impl Iterator<Item = &TopicPartition> {
        let added = if let ShareRequest::Fetch(fetch) = self { &fetch.partitions[..] } else { &[] };
        added.iter().map(|(partition, _)| partition)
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

/// The records of one partition in a ShareFetch response.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ShareFetchedPartition {
    pub partition: TopicPartition,
    pub topic_id: TopicId,
    pub error: ErrorCode,
    pub acquired: Vec<AcquiredRecords>,
    /// The batches that contain the acquired records. They may also contain other records.
    pub batches: Vec<Rc<RecordBatch>>,
}

impl ShareFetchedPartition {
    /// The acquired records with their leader epochs, without transaction markers.
    pub fn acquired_ranges(&self) -> Vec<OffsetRange> {
        let mut ranges = Vec::new();
        for batch in self.batches.iter().filter(|batch| !matches!(batch.kind, BatchKind::Commit | BatchKind::Abort)) {
            for got in self.acquired.iter().filter(|got| got.first <= batch.last_offset && batch.base_offset <= got.last) {
                let (from, to) = (got.first.max(batch.base_offset), got.last.min(batch.last_offset) + 1);
                OffsetRange { epoch: batch.leader_epoch, from, to }.append_to(&mut ranges);
            }
        }
        ranges
    }
}

/// The response to a [`ShareRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ShareResponse {
    /// The member's epoch, heartbeat interval and assigned partitions.
    Heartbeat {
        epoch: i32,
        interval: Micros,
        assignment: Vec<TopicPartition>,
    },
    /// The acquired records, and the result of each partition's acknowledgements.
    Fetch {
        records: Vec<ShareFetchedPartition>,
        acknowledged: Vec<PartitionError>,
    },
    /// The result of each partition's acknowledgements.
    Acknowledge(Vec<PartitionError>),
    /// The start offset was set.
    AlterOffsets,
    /// The offsets or the whole group were deleted.
    DeleteOffsets,
    /// The share coordinator has written the state.
    StateWritten,
    State(ShareState),
}

impl ShareResponse {
    pub(super) fn is_response_to(&self, request: &ShareRequest) -> bool {
        match self {
            ShareResponse::Heartbeat { .. } => matches!(request, ShareRequest::Heartbeat { .. }),
            ShareResponse::Fetch { .. } => matches!(request, ShareRequest::Fetch { .. }),
            ShareResponse::Acknowledge(_) => matches!(request, ShareRequest::Acknowledge { .. }),
            ShareResponse::AlterOffsets => matches!(request, ShareRequest::AlterOffsets { .. }),
            ShareResponse::DeleteOffsets => matches!(request, ShareRequest::DeleteOffsets { .. }),
            ShareResponse::StateWritten => {
                matches!(request, ShareRequest::InitializeState { .. } | ShareRequest::DeleteState { .. } | ShareRequest::WriteState { .. })
            }
            ShareResponse::State(_) => matches!(request, ShareRequest::ReadState { .. }),
        }
    }
}
