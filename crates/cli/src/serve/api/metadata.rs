//! Handlers for the requests that clients send first: ApiVersions and Metadata.

use crate::serve::context::{CLUSTER_OPERATIONS, Endpoint, RequestContext, TOPIC_OPERATIONS, authorized};
use crate::serve::plan::{RequestPlan, distinct, nullable_string};
use crate::serve::release::Feature;
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::protocol::{MetadataResponse, ReadOnlyApi, Request, Response, TopicMetadata};
use kafka_playground::kafka::record::{Topic, is_internal};
use kafka_wire::api_versions_response::{ApiVersion, FinalizedFeatureKey, SupportedFeatureKey};
use kafka_wire::metadata_request::MetadataRequestTopic;
use kafka_wire::metadata_response::{MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic};
use kafka_wire::{self as wire, ApiKey};

pub(super) fn api_versions(request: wire::ApiVersionsRequest) -> RequestPlan {
    RequestPlan::from_state(ReadOnlyApi::ApiVersions, move |at| {
        let versions = at.release.apis.iter().map(|(api, versions)| {
            // Brokers advertise Produce version 0 but reject requests that use it. librdkafka enables compression only if version 0 is
            // advertised (KAFKA-18659).
            let min_version = if *api == ApiKey::Produce { 0 } else { *versions.start() };
            ApiVersion { api_key: *api as i16, min_version, max_version: *versions.end() }
        });
        if let Some(error) = api_versions_error(&request, at) {
            let own = versions.filter(|of| of.api_key == ApiKey::ApiVersions as i16 && error == ErrorCode::UnsupportedVersion);
            return wire::ApiVersionsResponse { error_code: error.code(), api_keys: own.collect(), ..Default::default() };
        }
        // Before version 4, clients reject a feature whose minimum level is 0, so brokers omit such features (KAFKA-17011).
        let supported = at.release.features.iter().filter(|feature| at.version >= 4 || *feature.supported.start() > 0);
        let supported = supported.map(|Feature { name, supported, .. }| SupportedFeatureKey {
            name: (*name).into(),
            min_version: *supported.start(),
            max_version: *supported.end(),
        });
        let finalized = at.release.features.iter().filter(|feature| feature.level > 0).map(|Feature { name, level, .. }| {
            FinalizedFeatureKey { name: (*name).into(), max_version_level: *level, min_version_level: *level }
        });
        wire::ApiVersionsResponse {
            api_keys: versions.collect(),
            supported_features: supported.collect(),
            finalized_features_epoch: if at.broker.zk.is_some() { 0 } else { at.image().end_offset },
            finalized_features: finalized.collect(),
            ..Default::default()
        }
    })
}

/// Validates the client's software (KIP-511), and whether it has reached the broker and the cluster that it expects (KIP-1242).
fn api_versions_error(request: &wire::ApiVersionsRequest, at: &RequestContext) -> Option<ErrorCode> {
    let is_valid = |text: &str| {
        let is_plain = |letter: char| letter.is_ascii_alphanumeric();
        text.starts_with(is_plain) && text.ends_with(is_plain) && text.chars().all(|letter| is_plain(letter) || ".-".contains(letter))
    };
    let has_software = at.version < 3 || (is_valid(&request.client_software_name) && is_valid(&request.client_software_version));
    if !at.release.supports(ApiKey::ApiVersions, at.version) {
        Some(ErrorCode::UnsupportedVersion)
    } else if !has_software || request.cluster_id.is_none() != (request.node_id == -1) {
        Some(ErrorCode::InvalidRequest)
    } else {
        let is_misrouted = request.cluster_id.as_ref().is_some_and(|id| *id != at.cluster_id() || request.node_id != at.broker.id);
        is_misrouted.then_some(ErrorCode::RebootstrapRequired)
    }
}

pub(super) fn metadata(request: wire::MetadataRequest, at: &RequestContext) -> RequestPlan {
    // In version 0, an empty list means all topics.
    let asked = request.topics.clone().filter(|topics| at.version > 0 || !topics.is_empty());
    let ids: Vec<u128> = asked.iter().flatten().map(|topic| topic.topic_id).filter(|id| *id != 0).collect();
    let lacks_name = asked.iter().flatten().any(|topic| topic.name.is_none());
    if at.version < 12 && (lacks_name || !ids.is_empty()) {
        return reject_metadata(asked.unwrap_or_default(), ErrorCode::InvalidRequest);
    }
    if lacks_name && ids.is_empty() {
        return reject_metadata(asked.unwrap_or_default(), ErrorCode::UnknownServerError);
    }
    // If any topic has an id, Kafka ignores all names.
    let topics: Vec<Topic> = match &asked {
        None => at.image().topics.keys().cloned().collect(),
        Some(topics) if ids.is_empty() => topics.iter().filter_map(|topic| nullable_string(&topic.name)).collect(),
        Some(_) => ids.iter().filter_map(|id| at.topic_by_id(*id)).collect(),
    };
    let topics = distinct(topics, Clone::clone).into_iter().map(|(topic, _)| topic).collect();
    let unknown = distinct(ids.into_iter().filter(|id| at.topic_by_id(*id).is_none()), |id| *id);
    let sent = Request::Metadata { topics, allow_auto_topic_creation: request.allow_auto_topic_creation && asked.is_some() };
    RequestPlan::single(sent, move |response, at| {
        let Response::Metadata(response) = response else { return wire::MetadataResponse::default() };
        let brokers = response.brokers.iter().map(|broker| at.endpoint(broker.id));
        let topics = response.topics.iter().map(|topic| MetadataResponseTopic {
            topic_authorized_operations: authorized(request.include_topic_authorized_operations, TOPIC_OPERATIONS),
            ..topic_metadata(topic, at)
        });
        let error_code = ErrorCode::UnknownTopicId.code();
        let unknown =
            unknown.into_iter().map(|(topic_id, _)| MetadataResponseTopic { error_code, name: None, topic_id, ..Default::default() });
        wire::MetadataResponse {
            brokers: brokers.map(|Endpoint { node_id, host, port, rack }| MetadataResponseBroker { node_id, host, port, rack }).collect(),
            cluster_id: Some(at.cluster_id()),
            controller_id: controller_id(&response, at),
            topics: topics.chain(unknown).collect(),
            cluster_authorized_operations: authorized(request.include_cluster_authorized_operations, CLUSTER_OPERATIONS),
            ..Default::default()
        }
    })
}

fn reject_metadata(topics: Vec<MetadataRequestTopic>, error: ErrorCode) -> RequestPlan {
    let error_code = error.code();
    let topics = topics.into_iter().map(|MetadataRequestTopic { name, topic_id }| MetadataResponseTopic {
        error_code,
        name: Some(name.unwrap_or_default()),
        topic_id,
        ..Default::default()
    });
    RequestPlan::fixed(wire::MetadataResponse { topics: topics.collect(), error_code, ..Default::default() })
}

/// Returns the controller id to report to clients. In KRaft this can be any live broker, because brokers forward requests to the
/// controller.
pub(super) fn controller_id(response: &MetadataResponse, at: &RequestContext) -> i32 {
    if at.broker.zk.is_some() { response.controller } else { response.brokers.first().map_or(-1, |broker| broker.id) }
}

fn topic_metadata(topic: &TopicMetadata, at: &RequestContext) -> MetadataResponseTopic {
    // Version 0 omits the brokers that are down.
    let listed = |ids: &[i32]| -> Vec<i32> { ids.iter().copied().filter(|id| at.version > 0 || at.is_alive(*id)).collect() };
    let partitions = topic.partitions.iter().map(|partition| {
        let replica_nodes = listed(&partition.replicas);
        let is_incomplete = partition.error.is_none() && replica_nodes.len() < partition.replicas.len();
        MetadataResponsePartition {
            error_code: if is_incomplete { ErrorCode::ReplicaNotAvailable } else { partition.error }.code(),
            partition_index: partition.partition,
            leader_id: partition.leader,
            leader_epoch: partition.leader_epoch,
            replica_nodes,
            isr_nodes: listed(&partition.isr),
            offline_replicas: partition.replicas.iter().copied().filter(|id| !at.is_alive(*id)).collect(),
        }
    });
    MetadataResponseTopic {
        error_code: topic.error.code(),
        name: Some((&*topic.topic).into()),
        topic_id: at.uuid(topic.topic_id),
        is_internal: is_internal(&topic.topic),
        partitions: partitions.collect(),
        ..Default::default()
    }
}
