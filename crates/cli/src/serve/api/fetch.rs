//! Handlers for consumers: Fetch, ListOffsets and OffsetForLeaderEpoch.

use super::coordinator_records;
use crate::serve::context::{Endpoint, RequestContext};
use crate::serve::plan::{RequestPlan, distinct, group_by, group_by_topic};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::protocol::{
    FetchPartition, FetchRequest, FetchedPartition, Isolation, ListedOffset, OffsetQuery, Request, Response,
};
use kafka_playground::kafka::record::{RecordBatch, TopicPartition};
use kafka_playground::sim::MILLISECOND;
use kafka_wire::fetch_response::{
    AbortedTransaction, EpochEndOffset as DivergingEpoch, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint, PartitionData,
};
use kafka_wire::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use kafka_wire::offset_for_leader_epoch_response::{EpochEndOffset, OffsetForLeaderTopicResult};
use kafka_wire::{self as wire, Bytes};
use std::collections::BTreeMap;
use std::rc::Rc;

const TOPIC_IDS_SINCE: i16 = 13;

// Special timestamps of `ListOffsetsRequest`. The last two concern tiered storage.
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const MAX_TIMESTAMP: i64 = -3;
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;
const EARLIEST_PENDING_UPLOAD: i64 = -6;

fn isolation(level: i8) -> Result<Isolation, ErrorCode> {
    match level {
        0 => Ok(Isolation::HighWatermark),
        1 => Ok(Isolation::LastStable),
        _ => Err(ErrorCode::UnknownServerError),
    }
}

/// Handles Fetch. No fetch session is created, so each request lists all its partitions.
pub(super) fn fetch(request: wire::FetchRequest, at: &RequestContext) -> RequestPlan {
    if !matches!(request.session_epoch, -1 | 0) {
        return RequestPlan::fixed(wire::FetchResponse { error_code: ErrorCode::FetchSessionIdNotFound.code(), ..Default::default() });
    }
    let isolation = isolation(request.isolation_level);
    let listed = request.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |asked| (topic, asked)));
    let (mut partitions, mut entries) = (Vec::new(), Vec::new());
    for ((topic, asked), _) in distinct(listed.clone(), |(topic, asked)| (&topic.topic, topic.topic_id, asked.partition)) {
        let name = at.topic(&topic.topic, topic.topic_id, TOPIC_IDS_SINCE);
        let partition = TopicPartition::new(&name.clone().unwrap_or_default(), asked.partition);
        let exists = at.image().partition(&partition).is_some();
        let error = match name {
            None => Some(ErrorCode::UnknownTopicId),
            Some(_) if exists && isolation.is_err() => isolation.err(),
            // Only since version 11 can a consumer read from a follower (KIP-392).
            Some(_) if exists && at.version < 11 => at.broker.leader_replica(&partition, asked.current_leader_epoch.max(-1)).err(),
            Some(_) => None,
        };
        partitions.extend(error.is_none().then(|| FetchPartition {
            partition: partition.clone(),
            topic_id: at.image().topics.get(&partition.topic).map(|topic| topic.id).unwrap_or_default(),
            current_leader_epoch: asked.current_leader_epoch.max(-1),
            fetch_offset: asked.fetch_offset,
            last_fetched_epoch: asked.last_fetched_epoch,
            log_start_offset: asked.log_start_offset,
        }));
        entries.push(((topic.topic.clone(), topic.topic_id), partition, exists, error));
    }
    if let (Err(error), true) = (isolation, entries.iter().any(|(_, _, exists, _)| *exists)) {
        // Since topics have ids, an error of the whole request comes without partitions.
        let failed = |(topic, partition, ..): (_, TopicPartition, _, _)| (topic, unknown_partition(partition.partition, error));
        let topics = group_by(entries.into_iter().filter(|_| at.version < TOPIC_IDS_SINCE).map(failed));
        return RequestPlan::fixed(wire::FetchResponse {
            error_code: error.code(),
            session_id: request.session_id,
            ..fetch_response(topics, at)
        });
    }
    let is_complete = partitions.len() == entries.len();
    let fetch = FetchRequest {
        replica: None,
        // Do not delay a response that contains an error.
        max_wait: if is_complete && request.min_bytes > 0 { i64::from(request.max_wait_ms) * MILLISECOND } else { 0 },
        min_bytes: request.min_bytes,
        max_bytes: request.max_bytes,
        partition_max_bytes: listed.map(|(_, asked)| asked.partition_max_bytes).max().unwrap_or(0),
        isolation: isolation.unwrap_or(Isolation::HighWatermark),
        rack: Some(&*request.rack_id).filter(|rack| !rack.is_empty()).map(Into::into),
        session_epoch: 0,
        partitions,
        forgotten: Vec::new(),
    };
    RequestPlan::single(Request::Fetch(fetch), move |response, at| {
        let mut fetched: BTreeMap<_, _> = match response {
            Response::Fetch(fetched) => fetched.into_iter().map(|fetched| (fetched.partition.clone(), fetched)).collect(),
            Response::Error(error) => return wire::FetchResponse { error_code: error.code(), ..Default::default() },
            Response::Throttled(time) => return wire::FetchResponse { throttle_time_ms: (time / 1_000) as i32, ..Default::default() },
            _ => BTreeMap::new(),
        };
        let data = entries.into_iter().filter_map(|(topic, partition, existed, error): (_, TopicPartition, bool, Option<ErrorCode>)| {
            let data = match error.map_or_else(|| fetched.remove(&partition).map(Ok), |error| Some(Err(error)))? {
                Ok(fetched) if fetched.error.is_none() => partition_data(&fetched, isolation == Ok(Isolation::LastStable), at),
                Ok(FetchedPartition { error, .. }) | Err(error) if !existed => unknown_partition(partition.partition, error),
                Ok(FetchedPartition { error, .. }) | Err(error) => {
                    let leader = at.current_leader(&partition, error).filter(|_| at.version >= 16);
                    let current_leader =
                        leader.map(|(leader_id, leader_epoch)| LeaderIdAndEpoch { leader_id, leader_epoch }).unwrap_or_default();
                    PartitionData { current_leader, aborted_transactions: None, ..unknown_partition(partition.partition, error) }
                }
            };
            Some((topic, data))
        });
        fetch_response(group_by(data), at)
    })
}

fn fetch_response(topics: Vec<((wire::ByteString, u128), Vec<PartitionData>)>, at: &RequestContext) -> wire::FetchResponse {
    let leaders = topics.iter().flat_map(|(_, partitions)| partitions).map(|partition| partition.current_leader.leader_id);
    let endpoints = at.leader_endpoints(leaders).map(|Endpoint { node_id, host, port, rack }| NodeEndpoint { node_id, host, port, rack });
    let node_endpoints = endpoints.collect();
    let topics = topics.into_iter().map(|((topic, topic_id), partitions)| FetchableTopicResponse { topic, topic_id, partitions });
    wire::FetchResponse { responses: topics.collect(), node_endpoints, ..Default::default() }
}

fn unknown_partition(partition_index: i32, error: ErrorCode) -> PartitionData {
    PartitionData { partition_index, error_code: error.code(), high_watermark: -1, ..Default::default() }
}

fn partition_data(fetched: &FetchedPartition, lists_aborted: bool, at: &RequestContext) -> PartitionData {
    let aborted = fetched.aborted.iter().map(|&(producer_id, first_offset)| AbortedTransaction { producer_id, first_offset });
    let Some(records) = encode_batches(&fetched.batches, at) else {
        return unknown_partition(fetched.partition.partition, ErrorCode::CorruptMessage);
    };
    PartitionData {
        partition_index: fetched.partition.partition,
        high_watermark: fetched.high_watermark,
        last_stable_offset: fetched.last_stable_offset,
        log_start_offset: fetched.log_start_offset,
        diverging_epoch: fetched.diverging.map(|(epoch, end_offset)| DivergingEpoch { epoch, end_offset }).unwrap_or_default(),
        aborted_transactions: (lists_aborted && fetched.diverging.is_none()).then(|| aborted.collect()),
        preferred_read_replica: fetched.preferred_read_replica.unwrap_or(-1),
        records: Some(records),
        ..Default::default()
    }
}

/// Encodes batches for a response. Returns `None` if a saved run has omitted any of them: the client must get an error rather than skip
/// records.
pub(super) fn encode_batches(batches: &[Rc<RecordBatch>], at: &RequestContext) -> Option<Bytes> {
    let mut bytes = Vec::with_capacity(batches.iter().map(|batch| batch.size_bytes() as usize).sum());
    for batch in batches {
        let (first, rest) = coordinator_records::encode_batch(batch, at)?;
        bytes.extend_from_slice(&first);
        bytes.extend_from_slice(&rest);
    }
    Some(bytes.into())
}

pub(super) fn list_offsets(request: wire::ListOffsetsRequest, at: &RequestContext) -> RequestPlan {
    let isolation = isolation(request.isolation_level);
    let listed = request
        .topics
        .iter()
        .flat_map(|topic| topic.partitions.iter().map(|asked| (TopicPartition::new(&(*topic.name).into(), asked.partition_index), asked)));
    let (mut partitions, mut entries) = (Vec::new(), Vec::new());
    for ((partition, asked), is_repeated) in distinct(listed, |(partition, _)| partition.clone()) {
        let query = match (asked.timestamp, at.version) {
            _ if is_repeated => Err(ErrorCode::InvalidRequest),
            (LATEST, _) | (MAX_TIMESTAMP, 7..) | (LATEST_TIERED, 9..) | (EARLIEST_PENDING_UPLOAD, 11..) => Ok(OffsetQuery::Latest),
            (EARLIEST, _) | (EARLIEST_LOCAL, 8..) => Ok(OffsetQuery::Earliest),
            (..0, _) => Err(ErrorCode::UnsupportedVersion),
            (timestamp, _) => Ok(OffsetQuery::At(timestamp - at.clock_offset_ms())),
        };
        let query = isolation.and(query);
        partitions.extend(query.map(|query| (partition.clone(), asked.current_leader_epoch, query)));
        entries.push((partition, asked.timestamp, query.err()));
    }
    let sent = Request::ListOffsets { isolation: isolation.unwrap_or(Isolation::HighWatermark), partitions };
    RequestPlan::single(sent, move |response, at| {
        let mut listed = if let Response::ListOffsets(offsets) = response { offsets } else { Vec::new() }.into_iter();
        let partitions = entries.into_iter().filter_map(|(partition, timestamp, error): (TopicPartition, i64, Option<ErrorCode>)| {
            let (error, found) = match error.map_or_else(|| listed.next().map(Ok), |error| Some(Err(error)))? {
                Ok(listed) => (listed.error, exact_offset(&listed, timestamp, isolation.ok(), at)),
                Err(error) => (error, None),
            };
            // Clients do not know OFFSET_NOT_AVAILABLE before version 5.
            let error = if error == ErrorCode::OffsetNotAvailable && at.version < 5 { ErrorCode::LeaderNotAvailable } else { error };
            let (offset, timestamp, leader_epoch) = found.unwrap_or((-1, -1, -1));
            let (partition_index, error_code, old_style_offsets) =
                (partition.partition, error.code(), Vec::from_iter(found.map(|_| offset)));
            Some((
                partition,
                ListOffsetsPartitionResponse { partition_index, error_code, old_style_offsets, offset, leader_epoch, timestamp },
            ))
        });
        let topics = group_by_topic(partitions);
        let topics = topics.into_iter().map(|(topic, partitions)| ListOffsetsTopicResponse { name: (&*topic).into(), partitions });
        wire::ListOffsetsResponse { topics: topics.collect(), ..Default::default() }
    })
}

/// Returns the offset, timestamp and leader epoch of the record that a client has asked for. The simulation finds only its batch.
fn exact_offset(listed: &ListedOffset, timestamp: i64, isolation: Option<Isolation>, at: &RequestContext) -> Option<(i64, i64, i32)> {
    let (log, ahead_ms) = (at.broker.log(&listed.partition).filter(|_| listed.offset >= 0)?, at.clock_offset_ms());
    match timestamp {
        LATEST | EARLIEST | EARLIEST_LOCAL => Some((listed.offset, -1, listed.leader_epoch)),
        MAX_TIMESTAMP => {
            let found = log.find_max_timestamp().map(|(offset, time, epoch)| (offset, time.wrapping_add(ahead_ms), epoch));
            found.filter(|(offset, time, _)| *offset < listed.offset && *time >= 0)
        }
        // There is no tiered storage.
        ..0 => None,
        _ => {
            let (offset, time) = log.find_by_timestamp(listed.offset, timestamp - ahead_ms)?;
            // The record can be in a later batch than the one that the simulation found, and that batch may not be readable yet.
            let replica = at.broker.replicas.get(&listed.partition)?;
            let end = match isolation? {
                Isolation::LogEnd => log.end_offset(),
                Isolation::HighWatermark => replica.high_watermark,
                Isolation::LastStable => replica.last_stable_offset(),
            };
            let batch = log.batches(offset, end).next().filter(|_| offset < end)?;
            Some((offset, time + ahead_ms, batch.leader_epoch))
        }
    }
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
