//! Handlers that commit, fetch and delete a group's offsets.

use super::groups::{self, coordinator_plan, error_of, into_group_response};
use crate::serve::context::RequestContext;
use crate::serve::plan::{RequestPlan, group_by, group_by_topic, nullable_string};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::protocol::Request;
use kafka_playground::kafka::protocol::group::{GroupRequest, GroupResponse, OffsetAndMetadata};
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::kafka::record::coordinator::{CommittedOffset, ProducerIdAndEpoch};
use kafka_wire::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use kafka_wire::offset_delete_response::{OffsetDeleteResponsePartition, OffsetDeleteResponseTopic};
use kafka_wire::offset_fetch_request::OffsetFetchRequestGroup;
use kafka_wire::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions, OffsetFetchResponseTopic,
    OffsetFetchResponseTopics,
};
use kafka_wire::txn_offset_commit_response::{TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic};
use kafka_wire::{self as wire, ByteString};

/// The version of OffsetCommit and OffsetFetch from which topics are identified by id.
const TOPIC_IDS_SINCE: i16 = 10;

/// A topic's name and id as the client sent them.
type TopicKey = (ByteString, u128);

/// One partition of a commit request.
struct CommitEntry {
    topic: TopicKey,
    index: i32,
    /// The partition, or the error if it does not exist.
    partition: Result<TopicPartition, ErrorCode>,
    offset: OffsetAndMetadata,
}

impl CommitEntry {
    fn new(topic: TopicKey, index: i32, offset: OffsetAndMetadata, ids_since: i16, at: &RequestContext) -> CommitEntry {
        let partition =
            at.topic(&topic.0, topic.1, ids_since).map(|name| TopicPartition::new(&name, index)).ok_or(ErrorCode::UnknownTopicId);
        let partition = partition.and_then(|of| at.image().partition(&of).map(|_| of.clone()).ok_or(ErrorCode::UnknownTopicOrPartition));
        CommitEntry { topic, index, partition, offset }
    }
}

/// The offsets for the coordinator. It does not see those of unknown partitions (`KafkaApis.handleOffsetCommitRequest`).
fn known_offsets(entries: &[CommitEntry]) -> Vec<(TopicPartition, OffsetAndMetadata)> {
    entries.iter().filter_map(|entry| Some((entry.partition.clone().ok()?, entry.offset.clone()))).collect()
}

/// Returns the error code of each partition by topic. `translate` adapts the coordinator's errors to the request's version.
fn commit_results(
    entries: Vec<CommitEntry>,
    response: GroupResponse,
    translate: impl Fn(ErrorCode) -> ErrorCode,
) -> Vec<(TopicKey, Vec<(i32, i16)>)> {
    let error_for = |partition: &TopicPartition| match &response {
        GroupResponse::OffsetCommit(results) => {
            results.iter().find(|(of, _)| of == partition).map_or(ErrorCode::UnknownServerError, |(_, error)| *error)
        }
        other => error_of(other),
    };
    let result = |entry: CommitEntry| {
        (entry.topic, (entry.index, entry.partition.map_or_else(|error| error, |of| translate(error_for(&of))).code()))
    };
    group_by(entries.into_iter().map(result))
}

/// Whether a member uses the consumer protocol, whose epochs a commit request can carry only in newer versions.
fn uses_consumer_protocol(group: &str, member: &str, at: &RequestContext) -> bool {
    let group = at.broker.groups.group(group).and_then(|group| group.as_consumer_group());
    group.and_then(|group| group.members().get(member)).is_some_and(|member| member.metadata().classic.is_none())
}

pub(super) fn offset_commit(request: wire::OffsetCommitRequest, at: &RequestContext) -> RequestPlan {
    let entries = request.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|p| {
            let metadata = nullable_string(&p.committed_metadata);
            let offset = OffsetAndMetadata { offset: p.committed_offset, leader_epoch: p.committed_leader_epoch, metadata };
            CommitEntry::new((topic.name.clone(), topic.topic_id), p.partition_index, offset, TOPIC_IDS_SINCE, at)
        })
    });
    let entries: Vec<_> = entries.collect();
    let is_too_old = at.version < 9 && uses_consumer_protocol(&request.group_id, &request.member_id, at);
    let commit = GroupRequest::OffsetCommit {
        group: (*request.group_id).into(),
        generation: request.generation_id_or_member_epoch,
        member_id: (*request.member_id).into(),
        instance_id: nullable_string(&request.group_instance_id),
        retention_ms: Some(request.retention_time_ms).filter(|retention| *retention != -1),
        offsets: if is_too_old { Vec::new() } else { known_offsets(&entries) },
    };
    coordinator_plan(commit, move |response, at| {
        let translate = |error| match error {
            _ if is_too_old => ErrorCode::UnsupportedVersion,
            ErrorCode::IllegalGeneration if at.version >= 9 && !groups::exists(&request.group_id, at) => ErrorCode::GroupIdNotFound,
            error => error,
        };
        let topics = commit_results(entries, response, translate).into_iter().map(|((name, topic_id), results)| {
            let partitions =
                results.into_iter().map(|(partition_index, error_code)| OffsetCommitResponsePartition { partition_index, error_code });
            OffsetCommitResponseTopic { name, topic_id, partitions: partitions.collect() }
        });
        wire::OffsetCommitResponse { topics: topics.collect(), ..Default::default() }
    })
}

pub(super) fn txn_offset_commit(request: wire::TxnOffsetCommitRequest, at: &RequestContext) -> RequestPlan {
    let entries = request.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|p| {
            let metadata = nullable_string(&p.committed_metadata);
            let offset = OffsetAndMetadata { offset: p.committed_offset, leader_epoch: p.committed_leader_epoch, metadata };
            CommitEntry::new((topic.name.clone(), topic.topic_id), p.partition_index, offset, 6, at)
        })
    });
    let entries: Vec<_> = entries.collect();
    let commit = GroupRequest::TxnOffsetCommit {
        id: (*request.transactional_id).into(),
        producer: ProducerIdAndEpoch { id: request.producer_id, epoch: request.producer_epoch },
        group: (*request.group_id).into(),
        generation: request.generation_id_or_member_epoch,
        member_id: (*request.member_id).into(),
        instance_id: nullable_string(&request.group_instance_id),
        adds_partition: at.version >= 5,
        offsets: known_offsets(&entries),
    };
    coordinator_plan(commit, move |response, at| {
        let translate = |error| match (error, at.version) {
            // Older producers treat these errors as fatal (`TxnOffsetCommitResponse`, `TransactionSupportedOperation`).
            (ErrorCode::CoordinatorLoadInProgress, ..2) => ErrorCode::CoordinatorNotAvailable,
            (ErrorCode::TransactionAbortable, ..4) => ErrorCode::InvalidTxnState,
            (ErrorCode::StaleMemberEpoch, ..6) => ErrorCode::IllegalGeneration,
            (ErrorCode::IllegalGeneration, 6..) if !groups::exists(&request.group_id, at) => ErrorCode::GroupIdNotFound,
            (error, _) => error,
        };
        let topics = commit_results(entries, response, translate).into_iter().map(|((name, topic_id), results)| {
            let partitions =
                results.into_iter().map(|(partition_index, error_code)| TxnOffsetCommitResponsePartition { partition_index, error_code });
            TxnOffsetCommitResponseTopic { name, topic_id, partitions: partitions.collect() }
        });
        wire::TxnOffsetCommitResponse { topics: topics.collect(), ..Default::default() }
    })
}

/// Handles OffsetFetch. Before version 8, a request has only one group.
pub(super) fn offset_fetch(request: wire::OffsetFetchRequest, at: &RequestContext) -> RequestPlan {
    let groups = if at.version >= 8 {
        request.groups
    } else {
        let topics = request.topics.map(|topics| {
            let topic = |topic: wire::offset_fetch_request::OffsetFetchRequestTopic| wire::offset_fetch_request::OffsetFetchRequestTopics {
                name: topic.name,
                partition_indexes: topic.partition_indexes,
                ..Default::default()
            };
            topics.into_iter().map(topic).collect()
        });
        vec![OffsetFetchRequestGroup { group_id: request.group_id, topics, ..Default::default() }]
    };
    let require_stable = request.require_stable;
    let fetch = |group: OffsetFetchRequestGroup| {
        let partitions = group.topics.as_ref().map(|topics| {
            let named =
                topics.iter().filter_map(|topic| Some((at.topic(&topic.name, topic.topic_id, TOPIC_IDS_SINCE)?, &topic.partition_indexes)));
            named.flat_map(|(topic, partitions)| partitions.iter().map(move |p| TopicPartition::new(&topic, *p))).collect()
        });
        let member = nullable_string(&group.member_id).or((group.member_epoch >= 0).then(|| "".into())).map(|id| (id, group.member_epoch));
        let request = GroupRequest::OffsetFetch { group: (*group.group_id).into(), member, require_stable, partitions };
        (group, Request::Group(request))
    };
    RequestPlan::multiple(groups.into_iter().map(fetch).collect(), |responses, at| {
        let groups: Vec<_> =
            responses.into_iter().map(|(asked, response)| fetched_offsets(asked, into_group_response(response), at)).collect();
        let first = groups.first().cloned().unwrap_or_default();
        let topics = first.topics.into_iter().map(|topic| {
            let partition = |p: OffsetFetchResponsePartitions| OffsetFetchResponsePartition {
                partition_index: p.partition_index,
                committed_offset: p.committed_offset,
                committed_leader_epoch: p.committed_leader_epoch,
                metadata: p.metadata,
                error_code: p.error_code,
            };
            OffsetFetchResponseTopic { name: topic.name, partitions: topic.partitions.into_iter().map(partition).collect() }
        });
        wire::OffsetFetchResponse { topics: topics.collect(), error_code: first.error_code, groups, ..Default::default() }
    })
}

fn fetched_offsets(asked: OffsetFetchRequestGroup, response: GroupResponse, at: &RequestContext) -> OffsetFetchResponseGroup {
    let partition = |partition_index, committed: Result<Option<CommittedOffset>, ErrorCode>| {
        let error_code = committed.as_ref().err().copied().unwrap_or(ErrorCode::None).code();
        let committed = committed.ok().flatten();
        OffsetFetchResponsePartitions {
            partition_index,
            committed_offset: committed.as_ref().map_or(-1, |committed| committed.offset),
            committed_leader_epoch: committed.as_ref().map_or(-1, |committed| committed.leader_epoch.max(-1)),
            metadata: Some(committed.and_then(|committed| committed.metadata).as_deref().unwrap_or_default().into()),
            error_code,
        }
    };
    // Sets an error on each partition of a topic. This is needed in two cases: the oldest version has no top-level error, and unknown topic
    // ids never reach the coordinator.
    let refuse = |error: ErrorCode, topic: &wire::offset_fetch_request::OffsetFetchRequestTopics| OffsetFetchResponseTopics {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        partitions: topic.partition_indexes.iter().map(|index| partition(*index, Err(error))).collect(),
    };
    let group_id = asked.group_id;
    let topics = asked.topics.unwrap_or_default();
    let offsets = match response {
        GroupResponse::OffsetFetch { error: ErrorCode::None, offsets } => offsets,
        response => {
            let error = error_of(&response);
            let topics = if at.version < 2 { topics.iter().map(|topic| refuse(error, topic)).collect() } else { Vec::new() };
            return OffsetFetchResponseGroup { group_id, topics, error_code: error.code() };
        }
    };
    let found = offsets.into_iter().map(|(of, committed)| (of.clone(), partition(of.partition, committed)));
    let found = group_by_topic(found).into_iter().map(|(topic, partitions)| OffsetFetchResponseTopics {
        name: (&*topic).into(),
        topic_id: at.topic_uuid(&topic),
        partitions,
    });
    let unknown = topics.iter().filter(|topic| at.topic(&topic.name, topic.topic_id, TOPIC_IDS_SINCE).is_none());
    let topics = found.chain(unknown.map(|topic| refuse(ErrorCode::UnknownTopicId, topic))).collect();
    OffsetFetchResponseGroup { group_id, topics, error_code: 0 }
}

pub(super) fn offset_delete(request: wire::OffsetDeleteRequest, at: &RequestContext) -> RequestPlan {
    let partitions = request.topics.iter().flat_map(|topic| {
        let name = (&*topic.name).into();
        topic.partitions.iter().map(move |partition| TopicPartition::new(&name, partition.partition_index))
    });
    let (partitions, unknown): (Vec<_>, Vec<_>) = partitions.partition(|partition| at.image().partition(partition).is_some());
    let delete = GroupRequest::OffsetDelete { group: (*request.group_id).into(), partitions };
    coordinator_plan(delete, |response, _| {
        let GroupResponse::OffsetDelete { error: ErrorCode::None, partitions } = response else {
            return wire::OffsetDeleteResponse { error_code: error_of(&response).code(), ..Default::default() };
        };
        let unknown = unknown.into_iter().map(|partition| (partition, ErrorCode::UnknownTopicOrPartition));
        let result = |(of, error): (TopicPartition, ErrorCode)| {
            (of.clone(), OffsetDeleteResponsePartition { partition_index: of.partition, error_code: error.code() })
        };
        let topics = group_by_topic(partitions.into_iter().chain(unknown).map(result)).into_iter();
        let topics = topics.map(|(topic, partitions)| OffsetDeleteResponseTopic { name: (&*topic).into(), partitions });
        wire::OffsetDeleteResponse { topics: topics.collect(), ..Default::default() }
    })
}
