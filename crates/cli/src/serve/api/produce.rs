//! The handler for Produce.

use crate::serve::plan::{RequestContext, RequestPlan, group_by_topic};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::protocol::{ProducedPartition, Request, Response};
use kafka_playground::kafka::record::{RecordBatch, TopicPartition};
use kafka_playground::sim::MILLISECOND;
use kafka_wire::produce_response::{LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse, TopicProduceResponse};
use kafka_wire::{self as wire};
use std::collections::BTreeMap;

pub(super) fn produce(request: wire::ProduceRequest, at: &RequestContext) -> RequestPlan {
    let (mut batches, mut refused, mut unknown) = (Vec::new(), Vec::new(), Vec::new());
    let mut uuids = BTreeMap::new();
    for topic in request.topic_data {
        let Some(name) = at.topic(&topic.name, topic.topic_id) else {
            let failed = |index| PartitionProduceResponse { index, error_code: ErrorCode::UnknownTopicId.code(), ..Default::default() };
            let partition_responses = topic.partition_data.iter().map(|partition| failed(partition.index)).collect();
            unknown.push(TopicProduceResponse { topic_id: topic.topic_id, partition_responses, ..Default::default() });
            continue;
        };
        for data in topic.partition_data {
            let partition = TopicPartition::new(&name, data.index);
            match RecordBatch::from_bytes(data.records.unwrap_or_default(), at.world.outside_clock_offset_ms()) {
                Ok(batch) => batches.push((partition, batch)),
                Err(error) => refused.push(ProducedPartition::failed(partition, error)),
            }
        }
        uuids.insert(name, topic.topic_id);
    }
    let image = at.image();
    // Check topic ids only for clients that send them. A client that sends names does not detect a recreated topic.
    let ids = uuids.iter().filter(|(_, uuid)| **uuid != 0).filter_map(|(name, _)| Some((name.clone(), image.topics.get(name)?.id)));
    let asked = Request::Produce {
        transactional_id: request.transactional_id.map(|id| (*id).into()),
        adds_partitions: at.version >= 12,
        acks: request.acks,
        timeout: i64::from(request.timeout_ms) * MILLISECOND,
        topic_ids: ids.collect(),
        batches,
    };
    if request.acks == 0 {
        return RequestPlan::without_response(asked);
    }
    RequestPlan::single(asked, move |response, at| {
        let mut produced = if let Response::Produce(produced) = response { produced } else { Vec::new() };
        produced.extend(refused);
        let leaders = produced.iter().filter_map(|produced| Some(produced.current_leader?.leader_id));
        let endpoint = |(node_id, (host, port))| NodeEndpoint { node_id, host, port, rack: None };
        let node_endpoints = at.leader_endpoints(leaders).map(endpoint).collect();
        let topics = group_by_topic(produced.into_iter().map(|produced| (produced.partition.clone(), partition_response(produced, at))));
        let topics = topics.into_iter().map(|(topic, partition_responses)| TopicProduceResponse {
            name: (&*topic).into(),
            topic_id: uuids.get(&topic).copied().unwrap_or(0),
            partition_responses,
        });
        wire::ProduceResponse { responses: topics.chain(unknown).collect(), node_endpoints, ..Default::default() }
    })
}

fn partition_response(produced: ProducedPartition, at: &RequestContext) -> PartitionProduceResponse {
    let ProducedPartition { partition, error, base_offset, current_leader } = produced;
    // Older producers do not know TRANSACTION_ABORTABLE (`TransactionSupportedOperation`).
    let error = if error == ErrorCode::TransactionAbortable && at.version < 11 { ErrorCode::InvalidTxnState } else { error };
    let log = at.broker().and_then(|broker| broker.log(&partition)).filter(|_| error.is_none());
    PartitionProduceResponse {
        index: partition.partition,
        error_code: error.code(),
        base_offset,
        log_append_time_ms: -1,
        log_start_offset: log.map_or(-1, |log| log.start_offset()),
        current_leader: current_leader
            .map(|of| LeaderIdAndEpoch { leader_id: of.leader_id, leader_epoch: of.leader_epoch })
            .unwrap_or_default(),
        ..Default::default()
    }
}
