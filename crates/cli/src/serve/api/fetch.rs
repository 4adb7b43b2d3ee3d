//! Handlers for consumers: Fetch, ListOffsets and OffsetForLeaderEpoch.

use crate::serve::plan::{RequestContext, RequestPlan, group_by_topic};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::protocol::{
    FetchPartition, FetchRequest, FetchedPartition, Isolation, ListedOffset, OffsetQuery, Request, Response,
};
use kafka_playground::kafka::record::{RecordBatch, TopicPartition};
use kafka_playground::sim::MILLISECOND;
use kafka_wire::fetch_response::{AbortedTransaction, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint, PartitionData};
use kafka_wire::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use kafka_wire::offset_for_leader_epoch_response::{EpochEndOffset, OffsetForLeaderTopicResult};
use kafka_wire::{self as wire, Bytes};
use std::collections::BTreeMap;
use std::rc::Rc;

const READ_COMMITTED: i8 = 1;

// Special timestamps of `ListOffsetsRequest`. The other negative values concern tiered storage.
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const MAX_TIMESTAMP: i64 = -3;
const EARLIEST_LOCAL: i64 = -4;

fn isolation(level: i8) -> Isolation {
    if level == READ_COMMITTED { Isolation::LastStable } else { Isolation::HighWatermark }
}

/// Handles Fetch. No fetch session is created, so each request lists all its partitions.
pub(super) fn fetch(request: wire::FetchRequest, at: &RequestContext) -> RequestPlan {
    let image = at.image();
    let (mut partitions, mut unknown, mut uuids) = (Vec::new(), Vec::new(), BTreeMap::new());
    let partition_max_bytes = request.topics.iter().flat_map(|topic| &topic.partitions).map(|p| p.partition_max_bytes).max();
    for topic in &request.topics {
        let Some(name) = at.topic(&topic.topic, topic.topic_id) else {
            let error_code = ErrorCode::UnknownTopicId.code();
            let failed = |partition_index| PartitionData { partition_index, error_code, high_watermark: -1, ..Default::default() };
            let partitions = topic.partitions.iter().map(|partition| failed(partition.partition)).collect();
            unknown.push(FetchableTopicResponse { topic_id: topic.topic_id, partitions, ..Default::default() });
            continue;
        };
        let topic_id = image.topics.get(&name).map(|topic| topic.id).unwrap_or_default();
        partitions.extend(topic.partitions.iter().map(|p| FetchPartition {
            partition: TopicPartition::new(&name, p.partition),
            topic_id,
            current_leader_epoch: p.current_leader_epoch,
            fetch_offset: p.fetch_offset,
            last_fetched_epoch: p.last_fetched_epoch,
            log_start_offset: p.log_start_offset,
        }));
        uuids.insert(name, topic.topic_id);
    }
    let fetch = FetchRequest {
        replica: None,
        // Do not delay a response that contains an error.
        max_wait: if unknown.is_empty() { i64::from(request.max_wait_ms) * MILLISECOND } else { 0 },
        min_bytes: request.min_bytes,
        max_bytes: request.max_bytes,
        partition_max_bytes: partition_max_bytes.unwrap_or(0),
        isolation: isolation(request.isolation_level),
        rack: Some(&*request.rack_id).filter(|rack| !rack.is_empty()).map(Into::into),
        session_epoch: 0,
        partitions,
        forgotten: Vec::new(),
    };
    let lists_aborted = request.isolation_level == READ_COMMITTED;
    RequestPlan::single(Request::Fetch(fetch), move |response, at| {
        let fetched = match response {
            Response::Fetch(fetched) => fetched,
            Response::Error(error) => return wire::FetchResponse { error_code: error.code(), ..Default::default() },
            _ => Vec::new(),
        };
        let data = |fetched: FetchedPartition| (fetched.partition.clone(), partition_data(fetched, lists_aborted, at));
        let topics = group_by_topic(fetched.into_iter().map(data));
        let leaders = topics.iter().flat_map(|(_, partitions)| partitions).map(|partition| partition.current_leader.leader_id);
        let endpoint = |(node_id, (host, port))| NodeEndpoint { node_id, host, port, rack: None };
        let node_endpoints = at.leader_endpoints(leaders).map(endpoint).collect();
        let topics = topics.into_iter().map(|(topic, partitions)| FetchableTopicResponse {
            topic: (&*topic).into(),
            topic_id: uuids.get(&topic).copied().unwrap_or(0),
            partitions,
        });
        wire::FetchResponse { responses: topics.chain(unknown).collect(), node_endpoints, ..Default::default() }
    })
}

fn partition_data(fetched: FetchedPartition, lists_aborted: bool, at: &RequestContext) -> PartitionData {
    let aborted = fetched
        .aborted
        .iter()
        .map(|(producer_id, first_offset)| AbortedTransaction { producer_id: *producer_id, first_offset: *first_offset });
    // If the client asked the wrong broker, include the current leader (KIP-951).
    let is_elsewhere = matches!(fetched.error, ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch);
    let leader = is_elsewhere.then(|| at.image().partition(&fetched.partition).map(|r| (r.leader, r.leader_epoch))).flatten();
    PartitionData {
        partition_index: fetched.partition.partition,
        error_code: fetched.error.code(),
        high_watermark: fetched.high_watermark,
        last_stable_offset: fetched.last_stable_offset,
        log_start_offset: fetched.log_start_offset,
        current_leader: leader.map(|(leader_id, leader_epoch)| LeaderIdAndEpoch { leader_id, leader_epoch }).unwrap_or_default(),
        aborted_transactions: lists_aborted.then(|| aborted.collect()),
        preferred_read_replica: fetched.preferred_read_replica.unwrap_or(-1),
        records: Some(encode_batches(&fetched.batches, at.world.outside_clock_offset_ms())),
        ..Default::default()
    }
}

pub(super) fn encode_batches(batches: &[Rc<RecordBatch>], ahead_ms: i64) -> Bytes {
    let mut bytes = Vec::with_capacity(batches.iter().map(|batch| batch.size_bytes() as usize).sum());
    for (first, rest) in batches.iter().filter_map(|batch| batch.to_bytes(ahead_ms)) {
        bytes.extend_from_slice(&first);
        bytes.extend_from_slice(&rest);
    }
    bytes.into()
}

pub(super) fn list_offsets(request: wire::ListOffsetsRequest, at: &RequestContext) -> RequestPlan {
    let ahead_ms = at.world.outside_clock_offset_ms();
    let mut times = BTreeMap::new();
    let mut partitions = Vec::new();
    for topic in &request.topics {
        for asked in &topic.partitions {
            let partition = TopicPartition::new(&(&*topic.name).into(), asked.partition_index);
            let query = match asked.timestamp {
                LATEST | MAX_TIMESTAMP => OffsetQuery::Latest,
                ..0 => OffsetQuery::Earliest,
                timestamp => OffsetQuery::At(timestamp - ahead_ms),
            };
            times.insert(partition.clone(), asked.timestamp);
            partitions.push((partition, asked.current_leader_epoch, query));
        }
    }
    let request = Request::ListOffsets { isolation: isolation(request.isolation_level), partitions };
    RequestPlan::single(request, move |response, at| {
        let offsets = if let Response::ListOffsets(offsets) = response { offsets } else { Vec::new() };
        let partitions = offsets.into_iter().map(|ListedOffset { partition, error, offset, leader_epoch }| {
            let partition_index = partition.partition;
            let log = at.broker().and_then(|broker| broker.log(&partition)).filter(|_| offset >= 0);
            let (offset, timestamp, leader_epoch) = match times.get(&partition).copied().unwrap_or(LATEST) {
                LATEST | EARLIEST | EARLIEST_LOCAL => (offset, -1, leader_epoch),
                MAX_TIMESTAMP => {
                    let record = log.and_then(|log| log.find_max_timestamp(offset));
                    record.map_or((-1, -1, -1), |(offset, time, epoch)| (offset, time + ahead_ms, epoch))
                }
                // There is no tiered storage.
                ..0 => (-1, -1, -1),
                // The simulation finds only the batch, so look up the exact record here.
                time => {
                    let record = log.and_then(|log| log.find_by_timestamp(offset, time - ahead_ms));
                    record.map_or((offset, -1, leader_epoch), |(offset, time)| (offset, time + ahead_ms, leader_epoch))
                }
            };
            let found = ListOffsetsPartitionResponse { partition_index, error_code: error.code(), offset, leader_epoch, timestamp };
            (partition, found)
        });
        let topics = group_by_topic(partitions);
        let topics = topics.into_iter().map(|(topic, partitions)| ListOffsetsTopicResponse { name: (&*topic).into(), partitions });
        wire::ListOffsetsResponse { topics: topics.collect(), ..Default::default() }
    })
}

pub(super) fn offset_for_leader_epoch(request: wire::OffsetForLeaderEpochRequest) -> RequestPlan {
    let partitions = request.topics.iter().flat_map(|topic| {
        let name = (&*topic.topic).into();
        let asked = topic.partitions.iter();
        asked.map(move |p| (TopicPartition::new(&name, p.partition), p.current_leader_epoch, p.leader_epoch))
    });
    RequestPlan::single(Request::OffsetForLeaderEpoch { partitions: partitions.collect() }, |response, _| {
        let ends = if let Response::OffsetForLeaderEpoch(ends) = response { ends } else { Vec::new() };
        let partitions = ends.into_iter().map(|(partition, error, leader_epoch, end_offset)| {
            let end = EpochEndOffset { error_code: error.code(), partition: partition.partition, leader_epoch, end_offset };
            (partition, end)
        });
        let topics = group_by_topic(partitions);
        let topics = topics.into_iter().map(|(topic, partitions)| OffsetForLeaderTopicResult { topic: (&*topic).into(), partitions });
        wire::OffsetForLeaderEpochResponse { topics: topics.collect(), ..Default::default() }
    })
}
