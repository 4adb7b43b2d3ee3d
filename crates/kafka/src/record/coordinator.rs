//! What coordinators write to `__consumer_offsets` and `__transaction_state`.

use crate::record::share::{ShareGroupMetadata, ShareKey, ShareState};
use crate::record::{Topic, TopicPartition};
use crate::sim::SortedMap;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::rc::Rc;

/// Bytes that a coordinator passes on unread: what members tell each other.
pub type Opaque = bytes::Bytes;

/// A record of a coordinator's topic; it replaces earlier ones of the same key.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum CoordinatorRecord {
    /// A committed offset; `None` is a tombstone.
    Offset { group: Rc<str>, partition: TopicPartition, committed: Option<CommittedOffset> },
    /// A classic group as of a new generation; `None` is a tombstone.
    Group { group: Rc<str>, metadata: Option<GroupMetadata> },
    /// An offset that counts once the transaction of this producer commits.
    PendingOffset { group: Rc<str>, partition: TopicPartition, committed: CommittedOffset, producer: ProducerIdAndEpoch },
    /// A transaction as of its last change.
    Transaction { id: Rc<str>, metadata: TransactionMetadata },
    /// The end of a producer's transaction in a partition (EndTransactionMarker).
    EndMarker { producer_id: i64, commit: bool, coordinator_epoch: i32 },
    /// Part of a group with the consumer protocol.
    ConsumerGroup { group: Rc<str>, record: ConsumerGroupRecord },
    /// A share group; `None` is a tombstone.
    ShareGroup { group: Rc<str>, metadata: Option<ShareGroupMetadata> },
    /// What a share group has done with the records of a partition; `None` is a tombstone.
    ShareState { key: ShareKey, state: Option<ShareState> },
}

/// A committed offset.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CommittedOffset {
    /// The next offset to read.
    pub offset: i64,
    /// The epoch of the last record read, or -1.
    pub leader_epoch: i32,
    /// What the application noted with it.
    pub metadata: Option<Rc<str>>,
    pub timestamp_ms: i64,
    /// When it is removed, if the client has chosen that. Otherwise `offsets.retention.minutes` counts.
    pub expires_at_ms: Option<i64>,
}

/// A classic group as it is stored (GroupMetadataValue).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct GroupMetadata {
    /// `None` if the group never had members.
    pub protocol_type: Option<Rc<str>>,
    pub generation: i32,
    /// The chosen assignor; `None` for an empty group.
    pub protocol: Option<Rc<str>>,
    /// The member that assigns.
    pub leader: Option<Rc<str>>,
    /// The members by id.
    pub members: SortedMap<Rc<str>, StoredMember>,
}

/// A member as it is stored.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct StoredMember {
    pub client_id: Rc<str>,
    /// Only static members have one.
    pub instance_id: Option<Rc<str>>,
    pub session_timeout_ms: i32,
    pub rebalance_timeout_ms: i32,
    pub subscription: Opaque,
    pub assignment: Opaque,
}

/// A producer's id and its epoch, which tells it from earlier producers with the same id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ProducerIdAndEpoch {
    pub id: i64,
    pub epoch: i16,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum TransactionState {
    /// There is a producer, but no transaction yet.
    Empty,
    /// Partitions have been added.
    Ongoing,
    /// It will be committed, and the markers are being written.
    PrepareCommit,
    /// It will be aborted, and the markers are being written.
    PrepareAbort,
    /// It was committed, and every partition has its marker.
    CompleteCommit,
    /// It was aborted, and every partition has its marker.
    CompleteAbort,
}

impl TransactionState {
    pub const ALL: [TransactionState; 6] = [
        TransactionState::Empty,
        TransactionState::Ongoing,
        TransactionState::PrepareCommit,
        TransactionState::PrepareAbort,
        TransactionState::CompleteCommit,
        TransactionState::CompleteAbort,
    ];

    /// Kafka's name for it.
    pub fn name(self) -> &'static str {
        match self {
            TransactionState::Empty => "Empty",
            TransactionState::Ongoing => "Ongoing",
            TransactionState::PrepareCommit => "PrepareCommit",
            TransactionState::PrepareAbort => "PrepareAbort",
            TransactionState::CompleteCommit => "CompleteCommit",
            TransactionState::CompleteAbort => "CompleteAbort",
        }
    }

    /// Whether it is decided, though some partitions may lack their markers.
    pub fn is_prepared(self) -> bool {
        matches!(self, TransactionState::PrepareCommit | TransactionState::PrepareAbort)
    }
}

/// A transactional id and its latest transaction (TransactionMetadata).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TransactionMetadata {
    pub producer: ProducerIdAndEpoch,
    /// The producer id before the present one, or -1.
    pub previous_id: i64,
    /// The producer id after this transaction, if the epochs of the present one are used up.
    pub next_id: Option<i64>,
    /// The epoch before the present one, or -1.
    pub last_epoch: i16,
    /// `transaction.timeout.ms` of the producer.
    pub timeout_ms: i32,
    pub state: TransactionState,
    /// The partitions that have records of the transaction, or still need their markers.
    pub partitions: BTreeSet<TopicPartition>,
    /// When its first partition was added, or -1.
    pub started_at_ms: i64,
    /// Whether the last transaction ended in an epoch of its own (`clientTransactionVersion`).
    pub bumps_epoch: bool,
}

/// A record of a group with the consumer protocol (KIP-848). In each, `None` is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ConsumerGroupRecord {
    /// A new group epoch, and how many partitions the subscribed topics had (ConsumerGroupMetadataValue).
    Epoch(Option<(i32, SortedMap<Topic, i32>)>),
    /// A member's subscription (ConsumerGroupMemberMetadataValue).
    Member(Rc<str>, Option<Rc<MemberMetadata>>),
    /// The epoch of the target assignment, and when it was computed, in milliseconds (ConsumerGroupTargetAssignmentMetadataValue).
    TargetEpoch(Option<(i32, i64)>),
    /// A member's target assignment, in ascending order (ConsumerGroupTargetAssignmentMemberValue).
    Target(Rc<str>, Option<Vec<TopicPartition>>),
    /// What a member has and must give up (ConsumerGroupCurrentMemberAssignmentValue).
    Current(Rc<str>, Option<CurrentAssignment>),
}

/// What a member of the consumer protocol has told about itself.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MemberMetadata {
    pub client_id: Rc<str>,
    /// Only static members have one.
    pub instance_id: Option<Rc<str>>,
    pub rebalance_timeout_ms: i32,
    /// The subscribed topics, in ascending order.
    pub topics: Vec<Topic>,
    /// What some of them have to match.
    pub regex: Option<Rc<str>>,
    /// The assignor it asks for.
    pub assignor: Option<Rc<str>>,
    /// Only members that still use the classic protocol have this.
    pub classic: Option<ClassicMember>,
}

/// What the classic protocol needs besides (ClassicMemberMetadata).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ClassicMember {
    pub session_timeout_ms: i32,
    /// The client's assignors with its subscriptions. They only decide again if the group goes back to the classic protocol.
    pub protocols: Vec<(Rc<str>, Opaque)>,
}

/// Partitions, each with the epoch in which its owner got it (KIP-1251).
pub type Owned = SortedMap<TopicPartition, i32>;

/// How far a member is with its target assignment (MemberState).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum MemberState {
    #[default]
    Stable,
    /// It must give up partitions first.
    UnrevokedPartitions,
    /// It waits for partitions that others haven't given up yet.
    UnreleasedPartitions,
    /// A state of a later version of Kafka.
    Unknown,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CurrentAssignment {
    /// The member epoch: -2 for a static member that is away.
    pub epoch: i32,
    pub previous_epoch: i32,
    pub state: MemberState,
    pub assigned: Owned,
    /// What it must give up.
    pub revoking: Owned,
}
