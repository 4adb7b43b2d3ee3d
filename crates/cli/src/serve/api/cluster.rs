//! Handlers for cluster administration: brokers, log directories, the controller quorum, leader elections and reassignments.

use super::metadata::controller_id;
use crate::serve::context::{CLUSTER_OPERATIONS, Endpoint, RequestContext, authorized};
use crate::serve::plan::{AdminOutcome, RequestPlan, default_message, distinct, group_by_topic, invalid_request};
use kafka_playground::kafka::broker::describe_configs::CONTROLLER_PORT;
use kafka_playground::kafka::controller::Controller;
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::metadata::MetadataImage;
use kafka_playground::kafka::protocol::{AdminRequest, ElectionType, ReadOnlyApi, Request, Response};
use kafka_playground::kafka::record::{Topic, TopicId, TopicPartition};
use kafka_playground::sim::{MILLISECOND, Micros};
use kafka_wire as wire;
use kafka_wire::alter_partition_reassignments_response::{ReassignablePartitionResponse, ReassignableTopicResponse};
use kafka_wire::describe_cluster_response::DescribeClusterBroker;
use kafka_wire::describe_log_dirs_response::{DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic};
use kafka_wire::describe_quorum_response::{Listener, Node, PartitionData, ReplicaState, TopicData};
use kafka_wire::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use kafka_wire::list_partition_reassignments_response::{OngoingPartitionReassignment, OngoingTopicReassignment};

// Kafka's `EndpointType`.
const BROKER_ENDPOINT: i8 = 1;
const CONTROLLER_ENDPOINT: i8 = 2;

pub(super) fn describe_cluster(request: wire::DescribeClusterRequest) -> RequestPlan {
    let (error, message) = match request.endpoint_type {
        BROKER_ENDPOINT => (ErrorCode::None, String::new()),
        CONTROLLER_ENDPOINT => (
            ErrorCode::MismatchedEndpointType,
            "The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER".to_owned(),
        ),
        other => (ErrorCode::UnsupportedEndpointType, format!("Unsupported endpoint type {other}")),
    };
    if !error.is_none() {
        return RequestPlan::fixed(wire::DescribeClusterResponse {
            error_code: error.code(),
            error_message: Some(message.into()),
            ..Default::default()
        });
    }
    RequestPlan::single(Request::Metadata { topics: Vec::new(), allow_auto_topic_creation: false }, move |response, at| {
        let brokers = at.image().brokers.iter().filter(|(_, broker)| request.include_fenced_brokers || !broker.fenced);
        let brokers = brokers.map(|(id, broker)| {
            let Endpoint { node_id: broker_id, host, port, rack } = at.endpoint(*id);
            DescribeClusterBroker { broker_id, host, port, rack, is_fenced: broker.fenced }
        });
        wire::DescribeClusterResponse {
            cluster_id: at.cluster_id(),
            controller_id: if let Response::Metadata(response) = response { controller_id(&response, at) } else { -1 },
            brokers: brokers.collect(),
            cluster_authorized_operations: authorized(request.include_cluster_authorized_operations, CLUSTER_OPERATIONS),
            ..Default::default()
        }
    })
}

pub(super) fn describe_quorum(request: wire::DescribeQuorumRequest) -> RequestPlan {
    RequestPlan::single(Request::Relay { broker: None, api: ReadOnlyApi::DescribeQuorum }, move |response, at| {
        let Some(controller) = at.controller(&response) else {
            let error = ErrorCode::RequestTimedOut;
            return wire::DescribeQuorumResponse { error_code: error.code(), error_message: default_message(error), ..Default::default() };
        };
        // A request must name exactly the metadata partition.
        if let [topic] = &request.topics[..]
            && let ("__cluster_metadata", [only]) = (&*topic.topic_name, &topic.partitions[..])
            && only.partition_index == 0
        {
            let listener = |id: i32| Listener { name: "CONTROLLER".into(), host: format!("controller-{id}").into(), port: CONTROLLER_PORT };
            let nodes = at.voters().map(|node_id| Node { node_id, listeners: vec![listener(node_id)] }).collect();
            let topics = vec![TopicData { topic_name: topic.topic_name.clone(), partitions: vec![quorum(controller, at)] }];
            return wire::DescribeQuorumResponse { topics, nodes, ..Default::default() };
        }
        let error = ErrorCode::UnknownTopicOrPartition;
        let unknown = |partition_index| PartitionData {
            partition_index,
            error_code: error.code(),
            error_message: default_message(error),
            ..Default::default()
        };
        let topics = request.topics.into_iter().map(|topic| TopicData {
            partitions: topic.partitions.iter().map(|partition| unknown(partition.partition_index)).collect(),
            topic_name: topic.topic_name,
        });
        wire::DescribeQuorumResponse { topics: topics.collect(), ..Default::default() }
    })
}

fn quorum(controller: &Controller, at: &RequestContext) -> PartitionData {
    let ms = |time: Micros| if time > 0 { time / MILLISECOND + at.clock_offset_ms() } else { -1 };
    let now = at.now_ms() + at.clock_offset_ms();
    let state = |replica_id: i32, log_end_offset: i64, time: i64| ReplicaState {
        replica_id,
        log_end_offset,
        last_fetch_timestamp: time,
        last_caught_up_timestamp: time,
        ..Default::default()
    };
    let leader = state(controller.id, controller.log().end_offset(), now);
    let others = controller.quorum.others.iter().map(|voter| state(voter.id, voter.end_offset, ms(voter.last_fetch_at)));
    // The simulated controller does not track its observers, so an unfenced broker counts as caught up.
    let live = controller.committed_image().brokers.iter().filter(|(_, broker)| !broker.fenced);
    let observers = live.map(|(id, _)| ReplicaState {
        replica_directory_id: at.uuid(TopicId(!(*id as u32))),
        ..state(*id, controller.quorum.high_watermark, now)
    });
    PartitionData {
        leader_id: controller.id,
        leader_epoch: controller.quorum.epoch,
        high_watermark: controller.quorum.high_watermark,
        current_voters: [leader].into_iter().chain(others).collect(),
        observers: observers.collect(),
        ..Default::default()
    }
}

pub(super) fn describe_log_dirs(request: wire::DescribeLogDirsRequest) -> RequestPlan {
    RequestPlan::from_state(ReadOnlyApi::DescribeLogDirs, move |at| {
        let broker = at.broker;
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
                    partition_size: replica.log.size_bytes(),
                    offset_lag: (replica.high_watermark - replica.log.end_offset()).max(0),
                    ..Default::default()
                };
                (partition.clone(), described)
            });
            let topics = group_by_topic(partitions).into_iter();
            // Kafka reports -1 for a volume whose size it does not know.
            let capacity = broker.disk.capacity.filter(|_| directory.online);
            DescribeLogDirsResult {
                error_code: if directory.online { ErrorCode::None } else { ErrorCode::KafkaStorageError }.code(),
                log_dir: (&*directory.name).into(),
                topics: topics.map(|(topic, partitions)| DescribeLogDirsTopic { name: (&*topic).into(), partitions }).collect(),
                total_bytes: capacity.unwrap_or(-1),
                usable_bytes: capacity.map_or(-1, |capacity| (capacity - broker.used_bytes(at.now_micros(), directory)).max(0)),
                ..Default::default()
            }
        });
        wire::DescribeLogDirsResponse { results: results.collect(), ..Default::default() }
    })
}

/// Handles ElectLeaders. If the request lists no partitions, elects a leader for every partition that needs one.
pub(super) fn elect_leaders(request: wire::ElectLeadersRequest, at: &RequestContext) -> RequestPlan {
    if request.topic_partitions.as_ref().is_some_and(Vec::is_empty) {
        return RequestPlan::fixed(wire::ElectLeadersResponse::default());
    }
    let all = request.topic_partitions.is_none();
    let partitions: Vec<TopicPartition> = match request.topic_partitions {
        Some(topics) => topics.iter().flat_map(|topic| partitions(&(*topic.topic).into(), &topic.partitions)).collect(),
        None => all_partitions(at.image()),
    };
    let election = match request.election_type {
        0 => Ok(ElectionType::Preferred),
        1 => Ok(ElectionType::Unclean),
        other => Err(invalid_request(format!("Unknown election type {other}"))),
    };
    let error_code = election.as_ref().map_or(ErrorCode::InvalidRequest, |_| ErrorCode::None).code();
    let elect = |partition: TopicPartition| {
        (partition.clone(), election.clone().map(|election| AdminRequest::ElectLeaders { election, partition }))
    };
    let partitions = distinct(partitions, Clone::clone).into_iter().map(|(partition, _)| partition);
    RequestPlan::admin(partitions.map(elect).collect(), move |outcomes, _| {
        let outcomes = outcomes.into_iter().map(|(partition, outcome)| (partition, outcome.with_default_message()));
        let outcomes = outcomes.filter(|(_, outcome)| !all || outcome.error_code != ErrorCode::ElectionNotNeeded.code());
        let results = outcomes.map(|(partition, AdminOutcome { error_code, error_message })| {
            let result = PartitionResult { partition_id: partition.partition, error_code, error_message };
            (partition, result)
        });
        let topics = group_by_topic(results).into_iter();
        let results = topics.map(|(topic, partition_result)| ReplicaElectionResult { topic: (&*topic).into(), partition_result });
        wire::ElectLeadersResponse { error_code, replica_election_results: results.collect(), ..Default::default() }
    })
}

fn all_partitions(image: &MetadataImage) -> Vec<TopicPartition> {
    image.topics.iter().flat_map(|(name, topic)| (0..topic.partitions.len() as i32).map(|index| TopicPartition::new(name, index))).collect()
}

fn partitions(topic: &Topic, indexes: &[i32]) -> Vec<TopicPartition> {
    indexes.iter().map(|partition| TopicPartition::new(topic, *partition)).collect()
}

pub(super) fn alter_partition_reassignments(request: wire::AlterPartitionReassignmentsRequest, at: &RequestContext) -> RequestPlan {
    if request.topics.is_empty() {
        return RequestPlan::fixed(wire::AlterPartitionReassignmentsResponse::default());
    }
    let image = at.image();
    let may_change = request.allow_replication_factor_change;
    let mut requests = Vec::new();
    for topic in request.topics {
        for asked in topic.partitions {
            let partition = TopicPartition::new(&(*topic.name).into(), asked.partition_index);
            let present = image.partition(&partition).map(|known| known.replicas.len() - known.removing_replicas.len());
            // The controller reports an invalid list of replicas first.
            let is_valid = |ids: &&Vec<i32>| {
                !ids.is_empty() && distinct(*ids, |id| **id).iter().all(|(id, is_repeated)| !is_repeated && image.brokers.contains_key(*id))
            };
            let change = present.zip(asked.replicas.as_ref().filter(is_valid).map(Vec::len)).filter(|(from, to)| from != to && !may_change);
            let refused = change
                .map(|(from, to)| (ErrorCode::InvalidReplicationFactor, format!("The replication factor is changed from {from} to {to}")));
            let reassign = AdminRequest::AlterPartitionReassignments { partition: partition.clone(), replicas: asked.replicas };
            requests.push((partition, refused.map_or(Ok(reassign), |refused| Err(refused.into()))));
        }
    }
    RequestPlan::admin(requests, move |outcomes, _| {
        let results = outcomes.into_iter().map(|(partition, AdminOutcome { error_code, error_message })| {
            let partition_index = partition.partition;
            (partition, ReassignablePartitionResponse { partition_index, error_code, error_message })
        });
        let topics = group_by_topic(results).into_iter();
        let responses = topics.map(|(topic, partitions)| ReassignableTopicResponse { name: (&*topic).into(), partitions }).collect();
        wire::AlterPartitionReassignmentsResponse {
            allow_replication_factor_change: may_change,
            error_message: None,
            responses,
            ..Default::default()
        }
    })
}

pub(super) fn list_partition_reassignments(request: wire::ListPartitionReassignmentsRequest) -> RequestPlan {
    RequestPlan::single(Request::Relay { broker: None, api: ReadOnlyApi::ListPartitionReassignments }, move |response, at| {
        if let Response::Error(error) = response {
            return wire::ListPartitionReassignmentsResponse {
                error_code: error.code(),
                error_message: default_message(error),
                ..Default::default()
            };
        }
        let image = at.controller_image();
        let asked: Vec<TopicPartition> = match &request.topics {
            Some(topics) => topics.iter().flat_map(|topic| partitions(&(*topic.name).into(), &topic.partition_indexes)).collect(),
            None => all_partitions(&image),
        };
        let topics = group_by_topic(asked.into_iter().filter_map(|partition| Some((partition.clone(), reassignment(&image, &partition)?))));
        let topics = topics.into_iter().map(|(topic, partitions)| OngoingTopicReassignment { name: (&*topic).into(), partitions });
        wire::ListPartitionReassignmentsResponse { topics: topics.collect(), error_message: None, ..Default::default() }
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
        let AdminOutcome { error_code, error_message } = outcomes.into_iter().next().unwrap_or_default().1;
        wire::UnregisterBrokerResponse { error_code, error_message: Some(error_message.unwrap_or_default()), ..Default::default() }
    })
}
