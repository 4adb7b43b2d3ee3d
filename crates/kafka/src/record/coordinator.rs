//! The records that coordinators write to their internal topics, such as `__consumer_offsets` and `__transaction_state`.

use crate::record::share::{ShareGroupMetadata, ShareKey, ShareState};
use crate::record::{Topic, TopicPartition};
use crate::sim::SortedMap;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::rc::Rc;

/// Bytes that a coordinator passes between group members without interpreting them.
pub type OpaqueBytes = bytes::Bytes;

/// A record in a coordinator's internal topic. Each record replaces earlier records with the same key.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum CoordinatorRecord {
    /// A committed offset; `None` is a tombstone.
    Offset { group: Rc<str>, partition: TopicPartition, committed: Option<CommittedOffset> },
    /// The metadata of a classic group, written for each new generation. `None` is a tombstone.
    Group { group: Rc<str>, metadata: Option<GroupMetadata> },
    /// An offset that takes effect when this producer's transaction commits.
    PendingOffset { group: Rc<str>, partition: TopicPartition, committed: CommittedOffset, producer: ProducerIdAndEpoch },
    /// The latest metadata of a transactional id.
    Transaction { id: Rc<str>, metadata: TransactionMetadata },
    /// The end of a producer's transaction in a partition (EndTransactionMarker).
    EndMarker { producer_id: i64, commit: bool, coordinator_epoch: i32 },
    /// One part of the state of a group that uses the consumer protocol (KIP-848).
    ConsumerGroup { group: Rc<str>, record: ConsumerGroupRecord },
    /// A share group; `None` is a tombstone.
    ShareGroup { group: Rc<str>, metadata: Option<ShareGroupMetadata> },
    /// A share group's delivery state for a partition; `None` is a tombstone.
    ShareState { key: ShareKey, state: Option<ShareState> },
}

/// A committed offset.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CommittedOffset {
    /// The next offset to read.
    pub offset: i64,
    /// The leader epoch of the last record that was read, or -1.
    pub leader_epoch: i32,
    /// Application-defined metadata stored with the offset.
    pub metadata: Option<Rc<str>>,
    pub timestamp_ms: i64,
    /// The expiry time, if the client chose one. Otherwise `offsets.retention.minutes` applies.
    pub expires_at_ms: Option<i64>,
}

/// A classic group as it is stored (GroupMetadataValue).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct GroupMetadata {
    /// The protocol type, such as `consumer`, or `None` if the group never had members.
    pub protocol_type: Option<Rc<str>>,
    pub generation: i32,
    /// The chosen assignor; `None` for an empty group.
    pub protocol: Option<Rc<str>>,
    /// The id of the group leader, the member that computes the assignment.
    pub leader: Option<Rc<str>>,
    /// The members by id.
    pub members: SortedMap<Rc<str>, StoredMember>,
}

/// A member of a classic group, as stored in `__consumer_offsets`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct StoredMember {
    pub client_id: Rc<str>,
    /// The `group.instance.id` of a static member, or `None` for a dynamic member.
    pub instance_id: Option<Rc<str>>,
    pub session_timeout_ms: i32,
    pub rebalance_timeout_ms: i32,
    pub subscription: OpaqueBytes,
    pub assignment: OpaqueBytes,
}

/// A producer id and epoch. The epoch distinguishes a producer from earlier producers with the same id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ProducerIdAndEpoch {
    pub id: i64,
    pub epoch: i16,
}

/// The state of a transactional id at its coordinator (`TransactionState`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum TransactionState {
    /// There is a producer, but no transaction yet.
    Empty,
    /// Partitions have been added.
    Ongoing,
    /// The transaction will commit; the markers are being written.
    PrepareCommit,
    /// The transaction will abort; the markers are being written.
    PrepareAbort,
    /// The transaction committed, and every partition has its marker.
    CompleteCommit,
    /// The transaction aborted, and every partition has its marker.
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

    /// The state's name in Kafka.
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

    /// Whether the outcome is decided but some partitions may still lack their markers.
    pub fn is_prepared(self) -> bool {
        matches!(self, TransactionState::PrepareCommit | TransactionState::PrepareAbort)
    }
}

/// A transactional id and its latest transaction (TransactionMetadata).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TransactionMetadata {
    pub producer: ProducerIdAndEpoch,
    /// The previous producer id, or -1.
    pub previous_id: i64,
    /// The producer id to use after this transaction, if the current id's epochs are exhausted.
    pub next_id: Option<i64>,
    /// The previous producer epoch, or -1.
    pub last_epoch: i16,
    /// `transaction.timeout.ms` of the producer.
    pub timeout_ms: i32,
    pub state: TransactionState,
    /// The partitions in the transaction. While the transaction is ending, each partition is removed once its marker is written.
    pub partitions: BTreeSet<TopicPartition>,
    /// The time at which the first partition was added to the transaction, or -1.
    pub started_at_ms: i64,
    /// Whether ending the last transaction bumped the producer epoch (`clientTransactionVersion`).
    pub bumps_epoch: bool,
}

/// A stored record of a group that uses the consumer protocol (KIP-848). In every variant, `None` is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ConsumerGroupRecord {
    /// A new group epoch, with the partition count of each subscribed topic (ConsumerGroupMetadataValue).
    Epoch(Option<(i32, SortedMap<Topic, i32>)>),
    /// A member's subscription (ConsumerGroupMemberMetadataValue).
    Member(Rc<str>, Option<Rc<MemberMetadata>>),
    /// The epoch of the target assignment, and the time in milliseconds at which the assignment was computed
    /// (ConsumerGroupTargetAssignmentMetadataValue).
    TargetEpoch(Option<(i32, i64)>),
    /// A member's target assignment, in ascending order (ConsumerGroupTargetAssignmentMemberValue).
    Target(Rc<str>, Option<Vec<TopicPartition>>),
    /// A member's current assignment, including the partitions it must revoke (`ConsumerGroupCurrentMemberAssignmentValue`).
    Current(Rc<str>, Option<CurrentAssignment>),
    /// The topics that match a subscription pattern, and the time in milliseconds at which they were found
    /// (`ConsumerGroupRegularExpressionValue`).
    Regex(Rc<str>, Option<(Vec<Topic>, i64)>),
}

/// The subscription and settings of a member of a consumer protocol group.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MemberMetadata {
    pub client_id: Rc<str>,
    /// The `group.instance.id` of a static member, or `None` for a dynamic member.
    pub instance_id: Option<Rc<str>>,
    pub rebalance_timeout_ms: i32,
    /// `client.rack`.
    pub rack: Option<Rc<str>>,
    /// The topics that the member subscribes to by name, in ascending order.
    pub topics: Vec<Topic>,
    /// The subscription pattern, if the member subscribes by regular expression.
    pub regex: Option<Rc<str>>,
    /// The server-side assignor that the member requests.
    pub assignor: Option<Rc<str>>,
    /// Extra metadata of a member that still uses the classic protocol, or `None` for other members.
    pub classic: Option<ClassicMember>,
}

/// Additional metadata of a member that uses the classic protocol (`ClassicMemberMetadata`).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ClassicMember {
    pub session_timeout_ms: i32,
    /// The client's assignors, each with its subscription. The assignors are only used again if the group returns to the classic protocol.
    pub protocols: Vec<(Rc<str>, OpaqueBytes)>,
}

/// A member's partitions, each with the epoch in which it was assigned to the member (KIP-1251).
pub type OwnedPartitions = SortedMap<TopicPartition, i32>;

/// A member's progress towards its target assignment (`MemberState`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ReconciliationState {
    #[default]
    Stable,
    /// The member must revoke partitions first.
    UnrevokedPartitions,
    /// The member waits for partitions that other members haven't released yet.
    UnreleasedPartitions,
    /// A state defined by a later version of Kafka.
    Unknown,
}

/// A member's epoch and partitions in a consumer protocol group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CurrentAssignment {
    /// The member epoch, or -2 for a static member that has left temporarily.
    pub epoch: i32,
    pub previous_epoch: i32,
    pub state: ReconciliationState,
    pub assigned: OwnedPartitions,
    /// The partitions that the member must revoke.
    pub revoking: OwnedPartitions,
}
