//! The requests and responses between the members of a consumer group and their coordinator.

use super::Api;
use crate::errors::ErrorCode;
use crate::record::TopicPartition;
use crate::record::coordinator::{CommittedOffset, OpaqueBytes, ProducerIdAndEpoch};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// A member as the group's leader sees it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct JoinedMember {
    pub member_id: Rc<str>,
    /// `group.instance.id`; set only for static members.
    pub instance_id: Option<Rc<str>>,
    pub subscription: OpaqueBytes,
}

/// A request to join or rejoin a group with the classic protocol.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct JoinGroup {
    pub group: Rc<str>,
    /// The member id. It is empty until the coordinator has assigned one.
    pub member_id: Rc<str>,
    /// `group.instance.id`; set only for static members.
    pub instance_id: Option<Rc<str>>,
    pub client_id: Rc<str>,
    pub session_timeout_ms: i32,
    pub rebalance_timeout_ms: i32,
    pub protocol_type: Rc<str>,
    /// The assignors, the preferred one first, each with the member's subscription.
    pub protocols: Vec<(Rc<str>, OpaqueBytes)>,
    /// The API version, which determines the features that the client supports.
    pub version: i16,
}

impl JoinGroup {
    /// The version that the simulation's own clients send.
    pub const LATEST_VERSION: i16 = 9;

    /// Whether a dynamic member gets its id first, and joins with a second request (JoinGroupRequest.requiresKnownMemberId).
    pub(crate) fn requires_known_member_id(&self) -> bool {
        self.version >= 4 && self.instance_id.is_none()
    }

    /// Whether the group leader can be told to skip computing an assignment (`JoinGroupRequest.supportsSkippingAssignment`).
    pub(crate) fn can_skip_assignment(&self) -> bool {
        self.version >= 9
    }
}

/// A member in a LeaveGroup request. A static member can be identified by its instance id alone.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LeavingMember {
    pub member_id: Rc<str>,
    pub instance_id: Option<Rc<str>>,
}

/// An offset to commit.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct OffsetAndMetadata {
    /// The next offset to read.
    pub offset: i64,
    /// The epoch of the last record read, or -1.
    pub leader_epoch: i32,
    /// Application-defined metadata stored with the offset.
    pub metadata: Option<Rc<str>>,
}

impl OffsetAndMetadata {
    pub fn new(offset: i64, leader_epoch: i32) -> OffsetAndMetadata {
        OffsetAndMetadata { offset, leader_epoch, metadata: None }
    }
}

/// A heartbeat of the consumer protocol (KIP-848). Fields that are unchanged since the last heartbeat are `None`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ConsumerGroupHeartbeat {
    pub group: Rc<str>,
    /// The member id, which the member generates itself.
    pub member_id: Rc<str>,
    /// The member epoch. Special values are 0 to join, -1 to leave, and -2 for a static member that leaves temporarily.
    pub epoch: i32,
    /// `group.instance.id`; set only for static members.
    pub instance_id: Option<Rc<str>>,
    pub client_id: Rc<str>,
    pub rebalance_timeout_ms: Option<i32>,
    /// The topics that the member subscribes to by name, in ascending order.
    pub topics: Option<Vec<Rc<str>>>,
    /// The member's subscription pattern, which may be empty.
    pub regex: Option<Rc<str>>,
    /// `group.remote.assignor`.
    pub assignor: Option<Rc<str>>,
    /// The partitions that the member currently owns.
    pub owned: Option<Vec<TopicPartition>>,
    /// `client.rack`.
    #[serde(deserialize_with = "super::default_if_missing")]
    pub rack: Option<Rc<str>>,
    /// The group's patterns whose matching topics have changed, with these topics. The simulation has no regular expressions, so the
    /// server for stock clients does the work of Kafka's `TopicRegexResolver`.
    #[serde(deserialize_with = "super::default_if_missing")]
    pub matches: Vec<(Rc<str>, Vec<Rc<str>>)>,
}

/// A request to a group coordinator, or a FindCoordinator request to any broker.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum GroupRequest {
    /// Asks which broker coordinates the group.
    FindCoordinator { group: Rc<str> },
    /// Joins or rejoins a classic group.
    JoinGroup(JoinGroup),
    /// Requests the member's assignment. The group leader's request also carries the assignments of all members. Since version 5, the
    /// request includes the expected protocol type and assignor.
    SyncGroup {
        group: Rc<str>,
        generation: i32,
        member_id: Rc<str>,
        instance_id: Option<Rc<str>>,
        protocol_type: Option<Rc<str>>,
        protocol: Option<Rc<str>>,
        assignments: Vec<(Rc<str>, OpaqueBytes)>,
    },
    /// Keeps the session alive.
    Heartbeat { group: Rc<str>, generation: i32, member_id: Rc<str>, instance_id: Option<Rc<str>> },
    /// Joins, stays in, or leaves a group that uses the consumer protocol.
    ConsumerGroupHeartbeat(Box<ConsumerGroupHeartbeat>),
    /// Removes members from the group.
    LeaveGroup { group: Rc<str>, members: Vec<LeavingMember> },
    /// Commits offsets. Consumers outside a group send generation -1 and no member id.
    OffsetCommit {
        group: Rc<str>,
        generation: i32,
        member_id: Rc<str>,
        instance_id: Option<Rc<str>>,
        /// How long to keep the offsets, which clients could choose before version 5.
        retention_ms: Option<i64>,
        offsets: Vec<(TopicPartition, OffsetAndMetadata)>,
    },
    /// Commits offsets as part of a transaction. `generation` is -1 if the commit is not on behalf of a group member.
    TxnOffsetCommit {
        id: Rc<str>,
        producer: ProducerIdAndEpoch,
        group: Rc<str>,
        generation: i32,
        member_id: Rc<str>,
        instance_id: Option<Rc<str>>,
        /// Whether the group coordinator adds its `__consumer_offsets` partition to the transaction. Before version 5, the producer does
        /// this itself with AddOffsetsToTxn.
        adds_partition: bool,
        offsets: Vec<(TopicPartition, OffsetAndMetadata)>,
    },
    /// Fetches committed offsets; all of them if `partitions` is `None`. Members using the consumer protocol send their id and epoch.
    /// Without `require_stable`, the response may include offsets that an open transaction can still change (KIP-447).
    OffsetFetch { group: Rc<str>, member: Option<(Rc<str>, i32)>, require_stable: bool, partitions: Option<Vec<TopicPartition>> },
    /// Deletes committed offsets.
    OffsetDelete { group: Rc<str>, partitions: Vec<TopicPartition> },
    /// Deletes a group without members.
    DeleteGroup { group: Rc<str> },
}

impl GroupRequest {
    /// The API that the request belongs to.
    pub(crate) fn api(&self) -> Api {
        match self {
            GroupRequest::FindCoordinator { .. } => Api::FindCoordinator,
            GroupRequest::JoinGroup(_) => Api::JoinGroup,
            GroupRequest::SyncGroup { .. } => Api::SyncGroup,
            GroupRequest::Heartbeat { .. } => Api::Heartbeat,
            GroupRequest::ConsumerGroupHeartbeat(_) => Api::ConsumerGroupHeartbeat,
            GroupRequest::LeaveGroup { .. } => Api::LeaveGroup,
            GroupRequest::OffsetCommit { .. } => Api::OffsetCommit,
            GroupRequest::TxnOffsetCommit { .. } => Api::TxnOffsetCommit,
            GroupRequest::OffsetFetch { .. } => Api::OffsetFetch,
            GroupRequest::OffsetDelete { .. } => Api::OffsetDelete,
            GroupRequest::DeleteGroup { .. } => Api::DeleteGroups,
        }
    }

    /// The group whose coordinator receives the request; `None` for FindCoordinator.
    pub fn group(&self) -> Option<&Rc<str>> {
        match self {
            GroupRequest::FindCoordinator { .. } => None,
            GroupRequest::ConsumerGroupHeartbeat(heartbeat) => Some(&heartbeat.group),
            GroupRequest::JoinGroup(join) => Some(&join.group),
            GroupRequest::SyncGroup { group, .. }
            | GroupRequest::Heartbeat { group, .. }
            | GroupRequest::LeaveGroup { group, .. }
            | GroupRequest::OffsetCommit { group, .. }
            | GroupRequest::TxnOffsetCommit { group, .. }
            | GroupRequest::OffsetFetch { group, .. }
            | GroupRequest::OffsetDelete { group, .. }
            | GroupRequest::DeleteGroup { group } => Some(group),
        }
    }
}

impl GroupResponse {
    /// Converts a JoinGroup, LeaveGroup, OffsetDelete or ConsumerGroupHeartbeat response into an error response. Other responses are
    /// returned unchanged.
    pub(crate) fn with_error(&self, error: ErrorCode) -> GroupResponse {
        match self {
            GroupResponse::ConsumerGroupHeartbeat { .. } => {
                GroupResponse::ConsumerGroupHeartbeat { error, epoch: -1, heartbeat_interval_ms: 0, assignment: None }
            }
            GroupResponse::JoinGroup { member_id, .. } => GroupResponse::JoinGroup {
                error,
                generation: -1,
                protocol: None,
                leader: "".into(),
                member_id: member_id.clone(),
                skip_assignment: false,
                members: Vec::new(),
            },
            GroupResponse::LeaveGroup { .. } => GroupResponse::LeaveGroup { error, members: Vec::new() },
            GroupResponse::OffsetDelete { .. } => GroupResponse::OffsetDelete { error, partitions: Vec::new() },
            other => other.clone(),
        }
    }
}

/// The response to a [`GroupRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum GroupResponse {
    /// The coordinator's broker id, which is -1 if there is an error.
    FindCoordinator {
        error: ErrorCode,
        broker: i32,
    },
    /// The new generation. Only the group leader's response lists the `members`.
    JoinGroup {
        error: ErrorCode,
        generation: i32,
        protocol: Option<Rc<str>>,
        leader: Rc<str>,
        member_id: Rc<str>,
        skip_assignment: bool,
        members: Vec<JoinedMember>,
    },
    /// The member's assignment.
    SyncGroup {
        error: ErrorCode,
        assignment: OpaqueBytes,
    },
    /// The result of a heartbeat. An error means that the member can't continue in its current generation.
    Heartbeat {
        error: ErrorCode,
    },
    /// The member's epoch, or an error; `assignment` is `None` if it hasn't changed.
    ConsumerGroupHeartbeat {
        error: ErrorCode,
        epoch: i32,
        heartbeat_interval_ms: i32,
        assignment: Option<Vec<TopicPartition>>,
    },
    /// Whether each member has left.
    LeaveGroup {
        error: ErrorCode,
        members: Vec<(LeavingMember, ErrorCode)>,
    },
    /// The outcome for each partition.
    OffsetCommit(Vec<(TopicPartition, ErrorCode)>),
    /// The committed offset of each partition, or `None` for a partition that has none.
    OffsetFetch {
        error: ErrorCode,
        offsets: Vec<(TopicPartition, Result<Option<CommittedOffset>, ErrorCode>)>,
    },
    /// The outcome for each partition.
    OffsetDelete {
        error: ErrorCode,
        partitions: Vec<(TopicPartition, ErrorCode)>,
    },
    DeleteGroup {
        error: ErrorCode,
    },
}

impl GroupResponse {
    pub(super) fn is_response_to(&self, request: &GroupRequest) -> bool {
        match self {
            GroupResponse::FindCoordinator { .. } => matches!(request, GroupRequest::FindCoordinator { .. }),
            GroupResponse::JoinGroup { .. } => matches!(request, GroupRequest::JoinGroup { .. }),
            GroupResponse::SyncGroup { .. } => matches!(request, GroupRequest::SyncGroup { .. }),
            GroupResponse::Heartbeat { .. } => matches!(request, GroupRequest::Heartbeat { .. }),
            GroupResponse::ConsumerGroupHeartbeat { .. } => matches!(request, GroupRequest::ConsumerGroupHeartbeat { .. }),
            GroupResponse::LeaveGroup { .. } => matches!(request, GroupRequest::LeaveGroup { .. }),
            GroupResponse::OffsetFetch { .. } => matches!(request, GroupRequest::OffsetFetch { .. }),
            GroupResponse::OffsetDelete { .. } => matches!(request, GroupRequest::OffsetDelete { .. }),
            GroupResponse::DeleteGroup { .. } => matches!(request, GroupRequest::DeleteGroup { .. }),
            GroupResponse::OffsetCommit(_) => matches!(request, GroupRequest::OffsetCommit { .. } | GroupRequest::TxnOffsetCommit { .. }),
        }
    }
}
