//! Handlers that create, describe and delete topics, add partitions, and delete records.

use super::configs;
use crate::serve::plan::{AdminOutcome, RequestContext, RequestPlan, group_by_topic, topic_uuid};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::metadata::TopicImage;
use kafka_playground::kafka::protocol::{AdminRequest, CreatableTopic, Placement, ReadOnlyApi};
use kafka_playground::kafka::record::{Topic, TopicPartition, is_internal, is_valid_topic_name};
use kafka_wire as wire;
use kafka_wire::create_partitions_response::CreatePartitionsTopicResult;
use kafka_wire::create_topics_response::CreatableTopicResult;
use kafka_wire::delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use kafka_wire::delete_topics_response::DeletableTopicResult;
use kafka_wire::describe_topic_partitions_response::{
    Cursor, DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
};
use std::collections::BTreeSet;

/// Kafka's default for `max.request.partition.size.limit`.
const MAX_PARTITIONS_PER_RESPONSE: i32 = 2000;

pub(super) fn create_topics(request: wire::CreateTopicsRequest) -> RequestPlan {
    let create = |topic: wire::create_topics_request::CreatableTopic| {
        let placement = if topic.assignments.is_empty() {
            Placement::Automatic { partitions: topic.num_partitions, replication_factor: topic.replication_factor }
        } else {
            // A partition that is missing from the assignment gets no replicas, so the controller rejects the topic.
            let replicas = |partition: i32| topic.assignments.iter().find(|a| a.partition_index == partition).map(|a| a.broker_ids.clone());
            Placement::Manual((0..topic.assignments.len() as i32).map(|partition| replicas(partition).unwrap_or_default()).collect())
        };
        let configs = topic.configs.iter().map(|config| ((*config.name).into(), config.value.as_deref().unwrap_or_default().into()));
        let created = CreatableTopic { topic: (*topic.name).into(), placement, configs: configs.collect() };
        (topic.name, Ok(AdminRequest::CreateTopics(vec![created]).with_validate_only(request.validate_only)))
    };
    RequestPlan::admin(request.topics.into_iter().map(create).collect(), |outcomes, at| {
        let topics = outcomes.into_iter().map(|(name, AdminOutcome { error_code, error_message })| {
            let result = CreatableTopicResult { name, error_code, error_message, ..Default::default() };
            // With `validate_only`, no topic was created, so there are no details to return.
            let created = at.world.metadata().and_then(|image| image.topics.get(&*result.name)).filter(|_| error_code == 0);
            let Some(TopicImage { id, partitions }) = created else { return result };
            CreatableTopicResult {
                topic_id: topic_uuid(*id),
                num_partitions: partitions.len() as i32,
                replication_factor: partitions.first().map_or(-1, |partition| partition.replicas.len() as i16),
                configs: Some(configs::new_topic_configs(&(&*result.name).into(), at)),
                ..result
            }
        });
        wire::CreateTopicsResponse { topics: topics.collect(), ..Default::default() }
    })
}

/// Handles DeleteTopics. Newer versions can identify topics by id.
pub(super) fn delete_topics(request: wire::DeleteTopicsRequest, at: &RequestContext) -> RequestPlan {
    let by_name = request.topic_names.into_iter().map(|name| (Some(name), 0));
    let by_either = request.topics.into_iter().map(|topic| (topic.name, topic.topic_id));
    let delete = |(name, id): (Option<wire::ByteString>, u128)| {
        let topic = at.topic(name.as_deref().unwrap_or_default(), id).ok_or(ErrorCode::UnknownTopicId);
        let name = name.or_else(|| topic.as_ref().ok().map(|topic| (&**topic).into()));
        ((name, id), topic.map(|topic| AdminRequest::DeleteTopics(vec![topic])))
    };
    RequestPlan::admin(by_name.chain(by_either).map(delete).collect(), |outcomes, _| {
        let responses = outcomes.into_iter().map(|((name, topic_id), AdminOutcome { error_code, error_message })| DeletableTopicResult {
            name,
            topic_id,
            error_code,
            error_message,
        });
        wire::DeleteTopicsResponse { responses: responses.collect(), ..Default::default() }
    })
}

pub(super) fn create_partitions(request: wire::CreatePartitionsRequest) -> RequestPlan {
    let create = |topic: wire::create_partitions_request::CreatePartitionsTopic| {
        let replicas = topic.assignments.map(|partitions| partitions.into_iter().map(|replicas| replicas.broker_ids).collect());
        let create = AdminRequest::CreatePartitions { topic: (*topic.name).into(), count: topic.count, replicas };
        (topic.name, Ok(create.with_validate_only(request.validate_only)))
    };
    RequestPlan::admin(request.topics.into_iter().map(create).collect(), |outcomes, _| {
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
    RequestPlan::admin(partitions.map(delete).collect(), |outcomes, at| {
        let partitions = outcomes.into_iter().map(|(partition, AdminOutcome { error_code, .. })| {
            let log = at.broker().and_then(|broker| broker.log(&partition)).filter(|_| error_code == 0);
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
        let all = if named.is_empty() { image.topics.keys().cloned().collect() } else { named };
        let (start, first) = request.cursor.as_ref().map_or(("", 0), |cursor| (&*cursor.topic_name, cursor.partition_index.max(0)));
        let mut left = request.response_partition_limit.clamp(1, MAX_PARTITIONS_PER_RESPONSE) as usize;
        let mut response = wire::DescribeTopicPartitionsResponse::default();
        for name in all.iter().filter(|name| &***name >= start) {
            let Some(topic) = image.topics.get(name) else {
                let error = if is_valid_topic_name(name) { ErrorCode::UnknownTopicOrPartition } else { ErrorCode::InvalidTopicException };
                let name = Some((&**name).into());
                response.topics.push(DescribeTopicPartitionsResponseTopic { error_code: error.code(), name, ..Default::default() });
                continue;
            };
            let first = if &**name == start { first as usize } else { 0 };
            let partitions = describe_partitions(topic, at).skip(first).take(left);
            let partitions: Vec<DescribeTopicPartitionsResponsePartition> = partitions.collect();
            let next = first + partitions.len();
            left -= partitions.len();
            if !partitions.is_empty() || topic.partitions.is_empty() {
                response.topics.push(DescribeTopicPartitionsResponseTopic {
                    name: Some((&**name).into()),
                    topic_id: topic_uuid(topic.id),
                    is_internal: is_internal(name),
                    partitions,
                    ..Default::default()
                });
            }
            if next < topic.partitions.len() {
                response.next_cursor = Some(Cursor { topic_name: (&**name).into(), partition_index: next as i32 });
                break;
            }
        }
        response
    })
}

fn describe_partitions(topic: &TopicImage, at: &RequestContext) -> impl Iterator<Item = DescribeTopicPartitionsResponsePartition> {
    let image = at.image();
    (0..).zip(&topic.partitions).map(move |(partition_index, partition)| {
        let is_live = |id: i32| image.brokers.get(&id).is_some_and(|broker| !broker.fenced);
        DescribeTopicPartitionsResponsePartition {
            partition_index,
            leader_id: if is_live(partition.leader) { partition.leader } else { -1 },
            leader_epoch: partition.leader_epoch,
            replica_nodes: partition.replicas.clone(),
            isr_nodes: partition.isr.clone(),
            eligible_leader_replicas: Some(partition.elr.clone()),
            last_known_elr: Some(partition.last_known_elr.clone()),
            offline_replicas: partition.replicas.iter().copied().filter(|id| !is_live(*id)).collect(),
            ..Default::default()
        }
    })
}
