//! Handlers for the requests that clients send first: ApiVersions and Metadata.

use crate::serve::plan::{RequestContext, RequestPlan, topic_uuid};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::protocol::{MetadataResponse, ReadOnlyApi, Request, Response, TopicMetadata};
use kafka_playground::kafka::record::{Topic, is_internal};
use kafka_wire::api_versions_response::{ApiVersion, FinalizedFeatureKey, SupportedFeatureKey};
use kafka_wire::metadata_response::{MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic};
use kafka_wire::{self as wire, ApiKey};

/// A Kafka cluster id is 16 bytes in base64.
pub(super) const CLUSTER_ID: &str = "kafka-playground-AAAAA";

/// The features that affect client behaviour, each at the level of a new Kafka 4.4 cluster. With `transaction.version` 2, clients add
/// partitions to a transaction without a separate request (KIP-890).
const FEATURES: [(&str, i16); 3] = [("transaction.version", 2), ("group.version", 1), ("share.version", 1)];

pub(super) fn api_versions() -> RequestPlan {
    RequestPlan::from_state(ReadOnlyApi::ApiVersions, |at| {
        let is_known = ApiKey::ApiVersions.versions().contains(&at.version);
        let versions = |api: &ApiKey| {
            let versions = api.versions();
            // Brokers advertise Produce version 0 but reject requests that use it. librdkafka enables compression only if version 0 is
            // advertised (KAFKA-18659).
            let min_version = if *api == ApiKey::Produce { 0 } else { *versions.start() };
            ApiVersion { api_key: *api as i16, min_version, max_version: *versions.end() }
        };
        let supported = |(name, level): (&str, i16)| SupportedFeatureKey { name: name.into(), min_version: 0, max_version: level };
        let finalized =
            |(name, level): (&str, i16)| FinalizedFeatureKey { name: name.into(), max_version_level: level, min_version_level: level };
        wire::ApiVersionsResponse {
            error_code: if is_known { ErrorCode::None } else { ErrorCode::UnsupportedVersion }.code(),
            api_keys: ApiKey::ALL.iter().map(versions).collect(),
            // Before version 4, clients reject a feature whose minimum level is 0, so brokers omit such features (KAFKA-17011).
            supported_features: if at.version >= 4 { FEATURES.map(supported).into() } else { Vec::new() },
            finalized_features_epoch: at.image().end_offset,
            finalized_features: FEATURES.map(finalized).into(),
            ..Default::default()
        }
    })
}

pub(super) fn metadata(request: wire::MetadataRequest, at: &RequestContext) -> RequestPlan {
    let mut unknown = Vec::new();
    let topics: Vec<Topic> = match request.topics {
        // In version 0, an empty list means all topics.
        Some(topics) if at.version > 0 || !topics.is_empty() => {
            let named = topics.into_iter().filter_map(|topic| {
                let found = at.topic(topic.name.as_deref().unwrap_or_default(), topic.topic_id);
                if found.is_none() {
                    let error_code = ErrorCode::UnknownTopicId.code();
                    unknown.push(MetadataResponseTopic { error_code, topic_id: topic.topic_id, ..Default::default() });
                }
                found
            });
            named.collect()
        }
        _ => at.image().topics.keys().cloned().collect(),
    };
    let request = Request::Metadata { topics, allow_auto_topic_creation: request.allow_auto_topic_creation };
    RequestPlan::single(request, move |response, at| {
        let Response::Metadata(response) = response else { return wire::MetadataResponse::default() };
        let controller_id = controller_id(&response);
        let MetadataResponse { brokers, topics, .. } = *response;
        let live: Vec<i32> = brokers.iter().map(|broker| broker.id).collect();
        let broker = |id: i32, rack: Option<&str>| {
            let (host, port) = at.endpoint(id);
            MetadataResponseBroker { node_id: id, host, port, rack: rack.map(Into::into) }
        };
        wire::MetadataResponse {
            brokers: brokers.iter().map(|info| broker(info.id, info.rack.as_deref())).collect(),
            cluster_id: Some(CLUSTER_ID.into()),
            controller_id,
            topics: topics.iter().map(|topic| topic_metadata(topic, &live)).chain(unknown).collect(),
            ..Default::default()
        }
    })
}

/// Returns the controller id to report to clients. In KRaft this can be any live broker, because brokers forward requests to the
/// controller.
pub(super) fn controller_id(response: &MetadataResponse) -> i32 {
    let mut live = response.brokers.iter().map(|broker| broker.id);
    if response.controller >= 0 { response.controller } else { live.next().unwrap_or(-1) }
}

fn topic_metadata(topic: &TopicMetadata, live: &[i32]) -> MetadataResponseTopic {
    let partitions = topic.partitions.iter().map(|partition| MetadataResponsePartition {
        error_code: partition.error.code(),
        partition_index: partition.partition,
        leader_id: partition.leader,
        leader_epoch: partition.leader_epoch,
        replica_nodes: partition.replicas.clone(),
        isr_nodes: partition.isr.clone(),
        offline_replicas: partition.replicas.iter().copied().filter(|id| !live.contains(id)).collect(),
    });
    MetadataResponseTopic {
        error_code: topic.error.code(),
        name: Some((&*topic.topic).into()),
        topic_id: topic_uuid(topic.topic_id),
        is_internal: is_internal(&topic.topic),
        partitions: partitions.collect(),
        ..Default::default()
    }
}
