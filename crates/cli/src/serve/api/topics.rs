//! Handlers that create, describe and delete topics, add partitions, and delete records.

use super::configs;
use crate::serve::context::{RequestContext, TOPIC_OPERATIONS};
use crate::serve::plan::{AdminOutcome, RequestPlan, distinct, group_by_topic, invalid_request, nullable_string};
use kafka_playground::kafka::config::{self, Configs, Scope};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::metadata::TopicImage;
use kafka_playground::kafka::protocol::{AdminError, AdminRequest, CreatableTopic, Placement, ReadOnlyApi};
use kafka_playground::kafka::record::{Topic, TopicId, TopicPartition, is_internal, is_valid_topic_name};
use kafka_wire as wire;
use kafka_wire::create_partitions_response::CreatePartitionsTopicResult;
use kafka_wire::create_topics_request::CreatableTopic as RequestedTopic;
use kafka_wire::create_topics_response::CreatableTopicResult;
use kafka_wire::delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use kafka_wire::delete_topics_response::DeletableTopicResult;
use kafka_wire::describe_topic_partitions_response::{
    Cursor, DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
};
use std::collections::BTreeSet;

/// Kafka's default for `max.request.partition.size.limit`.
const MAX_PARTITIONS_PER_RESPONSE: i32 = 2000;
/// Kafka's limit on the partitions that one request may create.
const MAX_NEW_PARTITIONS: i64 = 10_000;

pub(super) fn create_topics(request: wire::CreateTopicsRequest, at: &RequestContext) -> RequestPlan {
    let settings = &at.broker.settings;
    let size = |topic: &RequestedTopic| match topic.assignments.first() {
        Some(first) => (topic.assignments.len() as i32, first.broker_ids.len() as i16),
        None => (
            if topic.num_partitions == -1 { settings.num_partitions } else { topic.num_partitions },
            if topic.replication_factor == -1 { settings.default_replication_factor } else { topic.replication_factor },
        ),
    };
    let is_excessive = request.topics.iter().map(|topic| i64::from(size(topic).0.max(0))).sum::<i64>() > MAX_NEW_PARTITIONS;
    let create = |(topic, is_repeated): (RequestedTopic, bool)| {
        let (created, invalid) = creatable_topic(&topic);
        // The controller checks the name and the configurations first, so it must also see a request that is invalid for another reason.
        let create = AdminRequest::CreateTopics(vec![created.clone()]).with_validate_only(request.validate_only || invalid.is_some());
        let create = match &*topic.name {
            _ if is_excessive => Err((ErrorCode::PolicyViolation, "Excessively large number of partitions per request.".to_owned()).into()),
            _ if is_repeated => Err(invalid_request("Duplicate topic name.")),
            "__cluster_metadata" => Err(invalid_request("Creation of internal topic __cluster_metadata is prohibited.")),
            _ => Ok(create),
        };
        ((created, size(&topic), invalid), create)
    };
    let topics = distinct(request.topics, |topic| topic.name.clone()).into_iter().map(create).collect();
    RequestPlan::admin(topics, |outcomes, at| {
        let image = at.controller_image();
        let topics = outcomes.into_iter().map(|((created, (num_partitions, replication_factor), invalid), outcome)| {
            let AdminOutcome { error_code, error_message } = invalid.filter(|_| outcome.error_code == 0).map_or(outcome, Into::into);
            let result = CreatableTopicResult { name: (*created.topic).into(), error_code, error_message, ..Default::default() };
            if error_code != 0 {
                return result;
            }
            // A topic that was only validated gets an id too.
            let topic_id = at.uuid(image.topics.get(&created.topic).map_or(TopicId(u32::MAX), |topic| topic.id));
            let configs = Some(configs::new_topic_configs(&created.configs, at));
            CreatableTopicResult { topic_id, num_partitions, replication_factor, configs, ..result }
        });
        wire::CreateTopicsResponse { topics: topics.collect(), ..Default::default() }
    })
}

/// Converts a topic for the simulation. Also returns the error for whatever the simulation's request cannot express
/// (`ReplicationControlManager.createTopic`).
fn creatable_topic(topic: &RequestedTopic) -> (CreatableTopic, Option<AdminError>) {
    let nulls: Vec<&str> = topic.configs.iter().filter(|config| config.value.is_none()).map(|config| &*config.name).collect();
    let configs = distinct(&topic.configs, |config| &config.name).into_iter().filter(|_| nulls.is_empty());
    let configs = configs.filter_map(|(config, _)| Some((&*config.name, nullable_string(&config.value)?)));
    let mut configs: Configs = configs.map(|(name, value)| (name.into(), config::without_secret(name, value))).collect();
    configs.sort_by_cached_key(|(name, _)| config::lookup(Scope::Topic, name).is_some());
    let mut assignments = distinct(&topic.assignments, |assignment| assignment.partition_index);
    assignments.sort_by_cached_key(|(assignment, _)| assignment.partition_index);
    let must_be_unset = |what: &str| invalid_request(format!("A manual partition assignment was specified, but {what} was not set to -1."));
    let early = match (assignments.is_empty(), topic.replication_factor, topic.num_partitions) {
        _ if !nulls.is_empty() => {
            Some((ErrorCode::InvalidConfig, format!("Null value not supported for topic configs: {}", nulls.join(","))).into())
        }
        (true, ..) | (false, -1, -1) => None,
        (false, -1, _) => Some(must_be_unset("numPartitions")),
        (false, ..) => Some(must_be_unset("replication factor")),
    };
    let repeated = assignments.iter().find(|(_, is_repeated)| *is_repeated).map(|(assignment, _)| assignment.partition_index);
    let repeated = repeated.map(|index| format!("Found multiple manual partition assignments for partition {index}"));
    let has_gap = (0..).zip(&assignments).any(|(index, (assignment, _))| assignment.partition_index != index);
    let late = repeated.or(has_gap.then(|| "partitions should be a consecutive 0-based integer sequence".to_owned()));
    let placement = match (&early, assignments.is_empty()) {
        (Some(_), _) => Placement::Automatic { partitions: 1, replication_factor: 1 },
        (None, true) => Placement::Automatic { partitions: topic.num_partitions, replication_factor: topic.replication_factor },
        (None, false) => Placement::Manual(assignments.iter().map(|(assignment, _)| assignment.broker_ids.clone()).collect()),
    };
    (
        CreatableTopic { topic: (*topic.name).into(), placement, configs },
        early.or(late.map(|message| (ErrorCode::InvalidReplicaAssignment, message).into())),
    )
}

/// Handles DeleteTopics. Newer versions can identify topics by id (`ControllerApis.deleteTopics`).
pub(super) fn delete_topics(request: wire::DeleteTopicsRequest, at: &RequestContext) -> RequestPlan {
    let by_name = request.topic_names.into_iter().map(|name| (Some(name), 0));
    let all = by_name.chain(request.topics.into_iter().map(|topic| (topic.name, topic.topic_id)));
    // Every entry that has neither or both gets a response of its own.
    let (malformed, listed): (Vec<_>, Vec<_>) = all.partition(|(name, id)| name.is_some() == (*id != 0));
    let listed: Vec<_> = malformed.into_iter().map(|topic| (topic, false)).chain(distinct(listed, Clone::clone)).collect();
    let is_name_listed_once = |name: &str| listed.iter().any(|((other, id), twice)| (other.as_deref(), *id) == (Some(name), 0) && !twice);
    let delete = |((name, id), is_repeated): &((Option<wire::ByteString>, u128), bool)| {
        let topic = match (name, *id) {
            (None, 0) => Err(invalid_request("Neither topic name nor id were specified.")),
            (Some(_), 1..) => Err(invalid_request("You may not specify both topic name and topic id.")),
            (Some(_), 0) if *is_repeated => Err(invalid_request("Duplicate topic name.")),
            (None, _) if *is_repeated => Err(invalid_request("Duplicate topic id.")),
            (Some(name), 0) => Ok(Topic::from(&**name)),
            (None, id) => at.topic_by_id(id).ok_or(ErrorCode::UnknownTopicId.into()),
        };
        let topic = match topic {
            Ok(topic) => topic,
            Err(error) => return Some(((name.clone(), *id), Err(error))),
        };
        let key = (Some((*topic).into()), at.topic_uuid(&topic));
        let is_id_listed = key.1 != 0 && listed.iter().any(|(listed, _)| *listed == (None, key.1));
        match (name, is_id_listed && is_name_listed_once(&topic)) {
            (None, true) => None,
            (Some(_), true) => Some((key, Err(invalid_request("The provided topic name maps to an ID that was already supplied.")))),
            (_, false) => Some((key, Ok(AdminRequest::DeleteTopics(vec![topic])))),
        }
    };
    RequestPlan::admin(listed.iter().filter_map(delete).collect(), |outcomes, _| {
        let responses = outcomes.into_iter().map(|((name, topic_id), outcome)| {
            let AdminOutcome { error_code, error_message } = outcome.with_default_message();
            DeletableTopicResult { name, topic_id, error_code, error_message }
        });
        wire::DeleteTopicsResponse { responses: responses.collect(), ..Default::default() }
    })
}

pub(super) fn create_partitions(request: wire::CreatePartitionsRequest) -> RequestPlan {
    let create = |(topic, is_repeated): (wire::create_partitions_request::CreatePartitionsTopic, bool)| {
        let replicas = topic.assignments.map(|partitions| partitions.into_iter().map(|replicas| replicas.broker_ids).collect());
        let create = AdminRequest::CreatePartitions { topic: (*topic.name).into(), count: topic.count, replicas };
        (
            topic.name,
            if is_repeated { Err(invalid_request("Duplicate topic name.")) } else { Ok(create.with_validate_only(request.validate_only)) },
        )
    };
    RequestPlan::admin(distinct(request.topics, |topic| topic.name.clone()).into_iter().map(create).collect(), |outcomes, _| {
        let results = outcomes.into_iter().map(|(name, AdminOutcome { error_code, error_message })| CreatePartitionsTopicResult {
            name,
            error_code,
            error_message,
        });
        wire::CreatePartitionsResponse { results: results.collect(), ..Default::default() }
    })
}

pub(super) fn delete_records(request: wire::DeleteRecordsRequest) -> RequestPlan {
    let partitions = request.topics.iter().flat_map(|topic| {
        let name: Topic = (*topic.name).into();
        topic.partitions.iter().map(move |partition| (TopicPartition::new(&name, partition.partition_index), partition.offset))
    });
    let delete = |(partition, offset): (TopicPartition, i64)| (partition.clone(), Ok(AdminRequest::DeleteRecords { partition, offset }));
    let partitions = distinct(partitions, |(partition, _)| partition.clone()).into_iter().map(|(partition, _)| partition);
    RequestPlan::admin(partitions.map(delete).collect(), |outcomes, at| {
        let partitions = outcomes.into_iter().map(|(partition, AdminOutcome { error_code, .. })| {
            let log = at.broker.log(&partition).filter(|_| error_code == 0);
            let low_watermark = log.map_or(-1, |log| log.start_offset());
            let result = DeleteRecordsPartitionResult { partition_index: partition.partition, low_watermark, error_code };
            (partition, result)
        });
        let topics = group_by_topic(partitions).into_iter();
        let topics = topics.map(|(topic, partitions)| DeleteRecordsTopicResult { name: (&*topic).into(), partitions });
        wire::DeleteRecordsResponse { topics: topics.collect(), ..Default::default() }
    })
}

/// Handles DescribeTopicPartitions. The response is paginated: the client continues from the returned cursor.
pub(super) fn describe_topic_partitions(request: wire::DescribeTopicPartitionsRequest) -> RequestPlan {
    RequestPlan::from_state(ReadOnlyApi::DescribeTopicPartitions, move |at| {
        let image = at.image();
        let named: BTreeSet<Topic> = request.topics.iter().map(|topic| (*topic.name).into()).collect();
        let is_invalid = |cursor: &_| {
            let wire::describe_topic_partitions_request::Cursor { topic_name, partition_index } = cursor;
            *partition_index < 0 || !(named.is_empty() || named.contains(&**topic_name))
        };
        if request.cursor.as_ref().is_some_and(is_invalid) {
            let error_code = ErrorCode::InvalidRequest.code();
            let topics = request.topics.into_iter().map(|topic| DescribeTopicPartitionsResponseTopic {
                error_code,
                name: Some(topic.name),
                ..Default::default()
            });
            return wire::DescribeTopicPartitionsResponse { topics: topics.collect(), ..Default::default() };
        }
        let all = if named.is_empty() { image.topics.keys().cloned().collect() } else { named };
        let (start, first) = request.cursor.as_ref().map_or(("", 0), |cursor| (&*cursor.topic_name, cursor.partition_index));
        let mut left = request.response_partition_limit.clamp(1, MAX_PARTITIONS_PER_RESPONSE) as usize;
        let mut response = wire::DescribeTopicPartitionsResponse::default();
        for name in all.iter().filter(|name| &***name >= start) {
            let described = DescribeTopicPartitionsResponseTopic {
                name: Some((&**name).into()),
                topic_authorized_operations: TOPIC_OPERATIONS,
                ..Default::default()
            };
            if left == 0 {
                response.next_cursor = Some(Cursor { topic_name: (&**name).into(), partition_index: 0 });
                break;
            }
            let Some(topic) = image.topics.get(name) else {
                let error = if is_valid_topic_name(name) { ErrorCode::UnknownTopicOrPartition } else { ErrorCode::InvalidTopicException };
                response.topics.push(DescribeTopicPartitionsResponseTopic { error_code: error.code(), ..described });
                continue;
            };
            let first = if &**name == start { first as usize } else { 0 };
            let partitions = describe_partitions(topic, at).skip(first).take(left);
            let partitions: Vec<DescribeTopicPartitionsResponsePartition> = partitions.collect();
            let next = first + partitions.len();
            left -= partitions.len();
            let (topic_id, is_internal) = (at.uuid(topic.id), is_internal(name));
            response.topics.push(DescribeTopicPartitionsResponseTopic { topic_id, is_internal, partitions, ..described });
            if next < topic.partitions.len() {
                response.next_cursor = Some(Cursor { topic_name: (&**name).into(), partition_index: next as i32 });
                break;
            }
        }
        response
    })
}

fn describe_partitions(topic: &TopicImage, at: &RequestContext) -> impl Iterator<Item = DescribeTopicPartitionsResponsePartition> {
    (0..).zip(&topic.partitions).map(move |(partition_index, partition)| DescribeTopicPartitionsResponsePartition {
        partition_index,
        leader_id: if at.is_alive(partition.leader) { partition.leader } else { -1 },
        leader_epoch: partition.leader_epoch,
        replica_nodes: partition.replicas.clone(),
        isr_nodes: partition.isr.clone(),
        eligible_leader_replicas: Some(partition.elr.clone()),
        last_known_elr: Some(partition.last_known_elr.clone()),
        offline_replicas: partition.replicas.iter().copied().filter(|id| !at.is_alive(*id)).collect(),
        ..Default::default()
    })
}
