//! Faults that can be injected into a request: an error response, or a delayed or lost request or response.

use super::errors::ErrorCode;
use super::metadata::ConfigResource;
use super::protocol::group::GroupRequest;
use super::protocol::{AdminRequest, Api, Request};
use super::record::TopicPartition;
use crate::sim::Micros;
use serde::{Deserialize, Serialize};

/// One half of a call: either its request or its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum CallPart {
    Request,
    Response,
}

/// A fault to inject into a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum RequestFault {
    /// The server responds with this error. It does not process the request, unless the error is one of [`ERRORS_AFTER_APPEND`].
    Error(ErrorCode),
    /// The request or the response is delayed by this duration.
    Delay(CallPart, Micros),
    /// The connection breaks before the request or response is delivered. The client then doesn't know whether the request took effect.
    Lose(CallPart),
}

/// The errors that a leader returns for a batch that it has appended (`DelayedProduce`). A producer that retries may store the batch twice.
pub const ERRORS_AFTER_APPEND: [ErrorCode; 2] = [ErrorCode::RequestTimedOut, ErrorCode::NotEnoughReplicasAfterAppend];

/// The errors that can be injected into a request of this API, as listed in Kafka's response classes.
pub fn injectable_errors(api: Api) -> Vec<ErrorCode> {
    use ErrorCode as E;
    let coordinator = [E::CoordinatorLoadInProgress, E::CoordinatorNotAvailable, E::NotCoordinator];
    let is_coordinated = |own: &[E]| [&coordinator, own].concat();
    let group = |own: &[E]| is_coordinated(&[&[E::GroupAuthorizationFailed], own].concat());
    let transaction = |own: &[E]| {
        let all = [E::TransactionalIdAuthorizationFailed, E::InvalidProducerEpoch, E::ProducerFenced, E::ConcurrentTransactions];
        is_coordinated(&[&all, own].concat())
    };
    let partition = |own: &[E]| {
        let all = [E::UnknownTopicOrPartition, E::NotLeaderOrFollower, E::KafkaStorageError, E::TopicAuthorizationFailed];
        [&all, own].concat()
    };
    let admin = |own: &[E]| {
        let all = [E::ClusterAuthorizationFailed, E::TopicAuthorizationFailed, E::InvalidRequest, E::PolicyViolation];
        [&all, own].concat()
    };
    let mut errors = match api {
        // `DUPLICATE_SEQUENCE_NUMBER` is left out. Producers take it for a success, and a broker answers a duplicate with its offset
        // instead (`UnifiedLog.analyzeAndValidateProducerState`).
        Api::Produce => partition(&[
            E::NotEnoughReplicas,
            E::NotEnoughReplicasAfterAppend,
            E::RequestTimedOut,
            E::CorruptMessage,
            E::MessageTooLarge,
            E::RecordListTooLarge,
            E::InvalidTopicException,
            E::InvalidRequiredAcks,
            E::InvalidTimestamp,
            E::InvalidRecord,
            E::UnsupportedCompressionType,
            E::OutOfOrderSequenceNumber,
            E::UnknownProducerId,
            E::InvalidProducerEpoch,
            E::InvalidProducerIdMapping,
            E::InvalidTxnState,
            E::TransactionAbortable,
            E::ClusterAuthorizationFailed,
            E::TransactionalIdAuthorizationFailed,
        ]),
        Api::Fetch => partition(&[
            E::OffsetOutOfRange,
            E::FencedLeaderEpoch,
            E::UnknownLeaderEpoch,
            E::ReplicaNotAvailable,
            E::CorruptMessage,
            E::UnsupportedCompressionType,
        ]),
        Api::ListOffsets => {
            partition(&[E::FencedLeaderEpoch, E::UnknownLeaderEpoch, E::ReplicaNotAvailable, E::LeaderNotAvailable, E::OffsetNotAvailable])
        }
        Api::OffsetForLeaderEpoch => partition(&[E::FencedLeaderEpoch, E::UnknownLeaderEpoch, E::ReplicaNotAvailable]),
        Api::Metadata => vec![E::UnknownTopicOrPartition, E::LeaderNotAvailable, E::InvalidTopicException, E::TopicAuthorizationFailed],
        Api::FindCoordinator => vec![E::CoordinatorNotAvailable, E::GroupAuthorizationFailed, E::TransactionalIdAuthorizationFailed],
        Api::JoinGroup => group(&[
            E::UnknownMemberId,
            E::RebalanceInProgress,
            E::InconsistentGroupProtocol,
            E::InvalidSessionTimeout,
            E::InvalidGroupId,
            E::GroupMaxSizeReached,
            E::FencedInstanceId,
        ]),
        Api::SyncGroup => {
            group(&[E::UnknownMemberId, E::IllegalGeneration, E::RebalanceInProgress, E::InconsistentGroupProtocol, E::FencedInstanceId])
        }
        Api::Heartbeat => group(&[E::UnknownMemberId, E::IllegalGeneration, E::RebalanceInProgress, E::FencedInstanceId]),
        Api::LeaveGroup => group(&[E::UnknownMemberId, E::FencedInstanceId]),
        Api::ConsumerGroupHeartbeat => group(&[
            E::UnknownMemberId,
            E::FencedMemberEpoch,
            E::UnreleasedInstanceId,
            E::UnsupportedAssignor,
            E::GroupMaxSizeReached,
            E::InvalidRequest,
        ]),
        Api::OffsetCommit => group(&[
            E::UnknownMemberId,
            E::IllegalGeneration,
            E::RebalanceInProgress,
            E::StaleMemberEpoch,
            E::FencedInstanceId,
            E::OffsetMetadataTooLarge,
            E::UnknownTopicOrPartition,
            E::TopicAuthorizationFailed,
        ]),
        Api::OffsetFetch => group(&[E::UnknownMemberId, E::StaleMemberEpoch]),
        Api::OffsetDelete | Api::DeleteGroups => group(&[E::GroupIdNotFound, E::NonEmptyGroup, E::InvalidGroupId]),
        Api::InitProducerId => transaction(&[E::ClusterAuthorizationFailed, E::InvalidTransactionTimeout]),
        Api::AddPartitionsToTxn => transaction(&[
            E::InvalidTxnState,
            E::InvalidProducerIdMapping,
            E::UnknownTopicOrPartition,
            E::TopicAuthorizationFailed,
            E::TransactionAbortable,
        ]),
        Api::TxnOffsetCommit => transaction(&[
            E::GroupAuthorizationFailed,
            E::UnknownMemberId,
            E::IllegalGeneration,
            E::FencedInstanceId,
            E::OffsetMetadataTooLarge,
            E::TransactionAbortable,
        ]),
        Api::EndTxn => transaction(&[E::InvalidTxnState, E::InvalidProducerIdMapping, E::TransactionAbortable]),
        Api::ShareGroupHeartbeat => group(&[E::UnknownMemberId, E::GroupMaxSizeReached, E::InvalidRequest]),
        Api::ShareFetch | Api::ShareAcknowledge => {
            vec![E::GroupAuthorizationFailed, E::ShareSessionNotFound, E::InvalidShareSessionEpoch, E::InvalidRequest]
        }
        Api::CreateTopics => admin(&[
            E::TopicAlreadyExists,
            E::InvalidTopicException,
            E::InvalidPartitions,
            E::InvalidReplicationFactor,
            E::InvalidReplicaAssignment,
            E::InvalidConfig,
            E::ThrottlingQuotaExceeded,
        ]),
        Api::CreatePartitions => {
            admin(&[E::UnknownTopicOrPartition, E::InvalidPartitions, E::InvalidReplicaAssignment, E::ThrottlingQuotaExceeded])
        }
        Api::DeleteTopics => admin(&[E::UnknownTopicOrPartition, E::TopicDeletionDisabled, E::ThrottlingQuotaExceeded]),
        Api::DeleteRecords => partition(&[E::OffsetOutOfRange]),
        Api::IncrementalAlterConfigs => admin(&[E::UnknownTopicOrPartition, E::InvalidConfig]),
        _ => return Vec::new(),
    };
    errors.push(E::UnknownServerError);
    errors
}

/// Whether `text` equals `pattern`, in which `*` stands for any text.
pub fn matches_pattern(text: &str, pattern: &str) -> bool {
    let mut pieces = pattern.split('*');
    let first = pieces.next().unwrap_or("");
    let Some(mut rest) = text.strip_prefix(first) else { return false };
    let Some(last) = pieces.next_back() else { return rest.is_empty() };
    for piece in pieces {
        // Taking the earliest match leaves the most text for the remaining pieces.
        match rest.find(piece) {
            Some(at) => rest = &rest[at + piece.len()..],
            None => return false,
        }
    }
    rest.ends_with(last)
}

/// Whether `name` is the name of the partition (`topic-0`) or of its topic. It may be a pattern.
pub fn partition_matches_name(partition: &TopicPartition, name: &str) -> bool {
    let is_own = |(topic, number): (&str, &str)| number.parse() == Ok(partition.partition) && matches_pattern(&partition.topic, topic);
    matches_pattern(&partition.topic, name) || name.rsplit_once('-').is_some_and(is_own)
}

/// Whether a request mentions the topic, partition, group or transactional id called `name`. An incremental fetch does not mention its
/// unchanged partitions.
pub fn request_mentions(request: &Request, name: &str) -> bool {
    let is_called = |partition: &TopicPartition| partition_matches_name(partition, name);
    match request {
        Request::Metadata { topics, .. } => topics.iter().any(|topic| matches_pattern(topic, name)),
        Request::Produce { batches, .. } => batches.iter().any(|(partition, _)| is_called(partition)),
        Request::Fetch(fetch) => fetch.partitions.iter().any(|asked| is_called(&asked.partition)),
        Request::ListOffsets { partitions, .. } => partitions.iter().any(|(partition, ..)| is_called(partition)),
        Request::OffsetForLeaderEpoch { partitions } => partitions.iter().any(|(partition, ..)| is_called(partition)),
        Request::AlterPartition { changes, .. } => changes.iter().any(|change| is_called(&change.partition)),
        Request::Group(GroupRequest::FindCoordinator { group }) => matches_pattern(group, name),
        Request::Group(request) => request.group().is_some_and(|group| matches_pattern(group, name)),
        Request::Transaction(request) => matches_pattern(request.id(), name),
        Request::Share(request) => matches_pattern(request.group(), name) || request.added_partitions().any(is_called),
        Request::Admin(request) => admin_request_mentions(request, name),
        _ => false,
    }
}

fn admin_request_mentions(request: &AdminRequest, name: &str) -> bool {
    match request {
        AdminRequest::CreateTopics(topics) => topics.iter().any(|created| matches_pattern(&created.topic, name)),
        AdminRequest::DeleteTopics(topics) => topics.iter().any(|topic| matches_pattern(topic, name)),
        AdminRequest::CreatePartitions { topic, .. } => matches_pattern(topic, name),
        AdminRequest::AlterConfigs { resource: ConfigResource::Topic(of) | ConfigResource::Group(of), .. } => matches_pattern(of, name),
        AdminRequest::AlterConsumerGroupOffsets { group, .. } | AdminRequest::AlterShareGroupOffsets { group, .. } => {
            matches_pattern(group, name)
        }
        AdminRequest::DeleteRecords { partition, .. }
        | AdminRequest::ElectLeaders { partition, .. }
        | AdminRequest::AlterPartitionReassignments { partition, .. } => partition_matches_name(partition, name),
        AdminRequest::Validate(request) => admin_request_mentions(request, name),
        AdminRequest::AlterConfigs { .. } | AdminRequest::UnregisterBroker { .. } => false,
    }
}
