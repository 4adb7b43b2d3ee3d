//! Handlers for cluster administration: brokers, log directories, the controller quorum, leader elections and reassignments.

use super::metadata::{CLUSTER_ID, controller_id};
use crate::serve::plan::{AdminOutcome, RequestContext, RequestPlan, group_by_topic};
use kafka_playground::kafka::controller::Controller;
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::log::Log;
use kafka_playground::kafka::metadata::MetadataImage;
use kafka_playground::kafka::protocol::{AdminRequest, ElectionType, ReadOnlyApi, Request, Response};
use kafka_playground::kafka::record::{Topic, TopicPartition};
use kafka_playground::sim::{MILLISECOND, Micros};
use kafka_wire as wire;
use kafka_wire::alter_partition_reassignments_response::{ReassignablePartitionResponse, ReassignableTopicResponse};
use kafka_wire::describe_cluster_response::DescribeClusterBroker;
use kafka_wire::describe_log_dirs_response::{DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic};
use kafka_wire::describe_quorum_response::{PartitionData, ReplicaState, TopicData};
use kafka_wire::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use kafka_wire::list_partition_reassignments_response::{OngoingPartitionReassignment, OngoingTopicReassignment};

/// Kafka's `EndpointType` for brokers.
const BROKER_ENDPOINT_TYPE: i8 = 1;

pub(super) fn describe_cluster(request: wire::DescribeClusterRequest) -> RequestPlan {
    RequestPlan::single(Request::Metadata { topics: Vec::new(), allow_auto_topic_creation: false }, move |response, at| {
        let controller_id = if let Response::Metadata(response) = response { controller_id(&response) } else { -1 };
        let image = at.image();
        let brokers = image.brokers.iter().filter(|(_, broker)| request.include_fenced_brokers || !broker.fenced);
        let brokers = brokers.map(|(id, broker)| {
            let (host, port) = at.endpoint(*id);
            DescribeClusterBroker { broker_id: *id, host, port, rack: broker.rack.as_deref().map(Into::into), is_fenced: broker.fenced }
        });
        let error = if request.endpoint_type == BROKER_ENDPOINT_TYPE { ErrorCode::None } else { ErrorCode::MismatchedEndpointType };
        wire::DescribeClusterResponse {
            error_code: error.code(),
            cluster_id: CLUSTER_ID.into(),
            controller_id,
            brokers: brokers.collect(),
            ..Default::default()
        }
    })
}

pub(super) fn describe_quorum(request: wire::DescribeQuorumRequest) -> RequestPlan {
    RequestPlan::from_state(ReadOnlyApi::DescribeQuorum, move |at| {
        let Some(controller) = at.world.active_controller() else {
            return wire::DescribeQuorumResponse { error_code: ErrorCode::NotLeaderOrFollower.code(), ..Default::default() };
        };
        let topics = request.topics.into_iter().map(|topic| {
            let is_metadata = *topic.topic_name == *"__cluster_metadata";
            let partitions = topic.partitions.iter().map(|partition| {
                let partition_index = partition.partition_index;
                let unknown =
                    PartitionData { partition_index, error_code: ErrorCode::UnknownTopicOrPartition.code(), ..Default::default() };
                if is_metadata && partition_index == 0 { quorum(controller, at) } else { unknown }
            });
            TopicData { partitions: partitions.collect(), topic_name: topic.topic_name }
        });
        wire::DescribeQuorumResponse { topics: topics.collect(), ..Default::default() }
    })
}

fn quorum(controller: &Controller, at: &RequestContext) -> PartitionData {
    let ms = |time: Micros| if time > 0 { time / MILLISECOND + at.world.outside_clock_offset_ms() } else { -1 };
    let now = ms(at.world.now);
    let state = |replica_id: i32, log_end_offset: i64, time: i64| ReplicaState {
        replica_id,
        log_end_offset,
        last_fetch_timestamp: time,
        last_caught_up_timestamp: time,
        ..Default::default()
    };
    let leader = state(controller.id, controller.log().end_offset(), now);
    let others = controller.quorum.others.iter().map(|voter| state(voter.id, voter.end_offset, ms(voter.last_fetch_at)));
    let live =
        at.world.brokers.values().filter(|broker| controller.committed_image().brokers.get(&broker.id).is_some_and(|known| !known.fenced));
    PartitionData {
        leader_id: controller.id,
        leader_epoch: controller.quorum.epoch,
        high_watermark: controller.quorum.high_watermark,
        current_voters: [leader].into_iter().chain(others).collect(),
        observers: live.map(|broker| state(broker.id, broker.image.end_offset, now)).collect(),
        ..Default::default()
    }
}

pub(super) fn describe_log_dirs(request: wire::DescribeLogDirsRequest) -> RequestPlan {
    RequestPlan::from_state(ReadOnlyApi::DescribeLogDirs, move |at| {
        let Some(broker) = at.broker() else { return wire::DescribeLogDirsResponse::default() };
        let is_asked = |partition: &TopicPartition| {
            let mut topics = request.topics.iter().flatten();
            request.topics.is_none()
                || topics.any(|topic| *topic.topic == *partition.topic && topic.partitions.contains(&partition.partition))
        };
        let results = broker.disk.directories.iter().map(|directory| {
            let replicas =
                broker.replicas.iter().filter(|(partition, replica)| replica.log.directory == directory.id && is_asked(partition));
            let partitions = replicas.map(|(partition, replica)| {
                let described = DescribeLogDirsPartition {
                    partition_index: partition.partition,
                    partition_size: size(&replica.log),
                    offset_lag: (replica.high_watermark - replica.log.end_offset()).max(0),
                    ..Default::default()
                };
                (partition.clone(), described)
            });
            let topics = group_by_topic(partitions).into_iter();
            DescribeLogDirsResult {
                error_code: if directory.online { ErrorCode::None } else { ErrorCode::KafkaStorageError }.code(),
                log_dir: (&*directory.name).into(),
                topics: topics.map(|(topic, partitions)| DescribeLogDirsTopic { name: (&*topic).into(), partitions }).collect(),
                ..Default::default()
            }
        });
        wire::DescribeLogDirsResponse { results: results.collect(), ..Default::default() }
    })
}

fn size(log: &Log) -> i64 {
    log.batches(log.start_offset(), log.end_offset()).map(|batch| i64::from(batch.size_bytes())).sum()
}

/// Handles ElectLeaders. If the request lists no partitions, elects a leader for every partition that needs one.
pub(super) fn elect_leaders(request: wire::ElectLeadersRequest, at: &RequestContext) -> RequestPlan {
    let all = request.topic_partitions.is_none();
    let partitions: Vec<TopicPartition> = match request.topic_partitions {
        Some(topics) => topics.iter().flat_map(|topic| partitions(&(*topic.topic).into(), &topic.partitions)).collect(),
        None => at.image().topics.keys().flat_map(|topic| at.world.partitions(topic)).collect(),
    };
    let election = match request.election_type {
        0 => Ok(ElectionType::Preferred),
        1 => Ok(ElectionType::Unclean),
        _ => Err(ErrorCode::InvalidRequest),
    };
    let elect =
        |partition: TopicPartition| (partition.clone(), election.map(|election| AdminRequest::ElectLeaders { election, partition }));
    RequestPlan::admin(partitions.into_iter().map(elect).collect(), move |outcomes, _| {
        let outcomes = outcomes.into_iter().filter(|(_, outcome)| !all || outcome.error_code != ErrorCode::ElectionNotNeeded.code());
        let results = outcomes.map(|(partition, AdminOutcome { error_code, error_message })| {
            let result = PartitionResult { partition_id: partition.partition, error_code, error_message };
            (partition, result)
        });
        let topics = group_by_topic(results).into_iter();
        let results = topics.map(|(topic, partition_result)| ReplicaElectionResult { topic: (&*topic).into(), partition_result });
        wire::ElectLeadersResponse { replica_election_results: results.collect(), ..Default::default() }
    })
}

fn partitions(topic: &Topic, indexes: &[i32]) -> Vec<TopicPartition> {
    indexes.iter().map(|partition| TopicPartition::new(topic, *partition)).collect()
}

pub(super) fn alter_partition_reassignments(request: wire::AlterPartitionReassignmentsRequest, at: &RequestContext) -> RequestPlan {
    let image = at.image();
    let may_change = request.allow_replication_factor_change;
    let mut requests = Vec::new();
    for topic in request.topics {
        for asked in topic.partitions {
            let partition = TopicPartition::new(&(*topic.name).into(), asked.partition_index);
            let present = image.partition(&partition).map(|registration| registration.replicas.len());
            let changes = asked.replicas.as_ref().zip(present).is_some_and(|(replicas, present)| replicas.len() != present);
            let reassign = AdminRequest::AlterPartitionReassignments { partition: partition.clone(), replicas: asked.replicas };
            requests.push((partition, if changes && !may_change { Err(ErrorCode::InvalidReplicationFactor) } else { Ok(reassign) }));
        }
    }
    RequestPlan::admin(requests, move |outcomes, _| {
        let results = outcomes.into_iter().map(|(partition, AdminOutcome { error_code, error_message })| {
            let partition_index = partition.partition;
            (partition, ReassignablePartitionResponse { partition_index, error_code, error_message })
        });
        let topics = group_by_topic(results).into_iter();
        let responses = topics.map(|(topic, partitions)| ReassignableTopicResponse { name: (&*topic).into(), partitions }).collect();
        wire::AlterPartitionReassignmentsResponse { allow_replication_factor_change: may_change, responses, ..Default::default() }
    })
}

pub(super) fn list_partition_reassignments(request: wire::ListPartitionReassignmentsRequest) -> RequestPlan {
    RequestPlan::from_state(ReadOnlyApi::ListPartitionReassignments, move |at| {
        let image = at.world.metadata().cloned().unwrap_or_default();
        let asked: Vec<TopicPartition> = match &request.topics {
            Some(topics) => topics.iter().flat_map(|topic| partitions(&(*topic.name).into(), &topic.partition_indexes)).collect(),
            None => image.topics.keys().flat_map(|topic| at.world.partitions(topic)).collect(),
        };
        let topics = group_by_topic(asked.into_iter().filter_map(|partition| Some((partition.clone(), reassignment(&image, &partition)?))));
        let topics = topics.into_iter().map(|(topic, partitions)| OngoingTopicReassignment { name: (&*topic).into(), partitions });
        wire::ListPartitionReassignmentsResponse { topics: topics.collect(), ..Default::default() }
    })
}

fn reassignment(image: &MetadataImage, partition: &TopicPartition) -> Option<OngoingPartitionReassignment> {
    let registration = image.partition(partition)?;
    let is_ongoing = !registration.adding_replicas.is_empty() || !registration.removing_replicas.is_empty();
    is_ongoing.then(|| OngoingPartitionReassignment {
        partition_index: partition.partition,
        replicas: registration.replicas.clone(),
        adding_replicas: registration.adding_replicas.clone(),
        removing_replicas: registration.removing_replicas.clone(),
    })
}

pub(super) fn unregister_broker(request: wire::UnregisterBrokerRequest) -> RequestPlan {
    let unregister = AdminRequest::UnregisterBroker { broker: request.broker_id };
    RequestPlan::admin(vec![((), Ok(unregister))], |outcomes, _| {
        let outcome = outcomes.into_iter().next().map(|(_, AdminOutcome { error_code, error_message })| (error_code, error_message));
        let (error_code, error_message) = outcome.unwrap_or_default();
        wire::UnregisterBrokerResponse { error_code, error_message, ..Default::default() }
    })
}
