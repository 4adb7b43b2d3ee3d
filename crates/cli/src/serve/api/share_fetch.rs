//! Handlers with which members of share groups acquire and acknowledge records (KIP-932).

use super::fetch::encode_batches;
use super::share::{into_share_response, is_valid_member_id};
use crate::serve::context::{Endpoint, RequestContext};
use crate::serve::plan::{RequestPlan, default_message, distinct, group_by, nullable_string};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::protocol::share::{
    Acknowledgement, AcknowledgementBatch, Acknowledgements, ShareFetchRequest, ShareFetchedPartition, ShareRequest, ShareResponse,
};
use kafka_playground::kafka::protocol::{PartitionError, Request};
use kafka_playground::kafka::record::{TopicId, TopicPartition};
use kafka_playground::sim::MILLISECOND;
use kafka_wire::{self as wire, ByteString, share_acknowledge_response as acknowledge, share_fetch_response as fetch};
use std::rc::Rc;

/// The `ShareAcquireMode` in which `max_records` is a strict limit.
const RECORD_LIMIT: i8 = 1;
/// The session epoch that closes a share session.
const FINAL_EPOCH: i32 = -1;

/// A topic id and a partition index, as the client sent them.
type PartitionKey = (u128, i32);
/// The first offset, the last offset and the acknowledge types of a batch, as the client sent them.
type SentBatch<'a> = (i64, i64, &'a [i8]);

/// Returns the group id and the member id, or `None` if either is invalid.
fn member(group: &Option<ByteString>, member: &Option<ByteString>) -> Option<(Rc<str>, Rc<str>)> {
    nullable_string(group).zip(nullable_string(member).filter(|id| is_valid_member_id(id)))
}

/// Resolves a partition. Fails if it does not exist.
fn resolve((topic_id, index): PartitionKey, at: &RequestContext) -> Result<(TopicPartition, TopicId), ErrorCode> {
    let partition = TopicPartition::new(&at.topic_by_id(topic_id).ok_or(ErrorCode::UnknownTopicId)?, index);
    let topic = at.image().topics.get(&partition.topic).filter(|_| at.image().partition(&partition).is_some());
    Ok((partition.clone(), topic.ok_or(ErrorCode::UnknownTopicOrPartition)?.id))
}

/// Converts and validates a partition's acknowledgement batches. Each batch has either one type for all its offsets or one type per offset.
/// Returns `None` if the batches are invalid (`KafkaApis.validateAcknowledgementBatches`).
fn parse_batches(sent: &[SentBatch], may_renew: bool) -> Option<Vec<AcknowledgementBatch>> {
    let parse_type = |kind: i8| match kind {
        0 => Some(None),
        1 => Some(Some(Acknowledgement::Accept)),
        2 => Some(Some(Acknowledgement::Release)),
        3 => Some(Some(Acknowledgement::Reject)),
        4 if may_renew => Some(Some(Acknowledgement::Renew)),
        _ => None,
    };
    let mut batches: Vec<AcknowledgementBatch> = Vec::new();
    for &(first, last, kinds) in sent {
        let is_next = (batches.last().map_or(-1, |before| before.last)..=last).contains(&first);
        if !is_next || kinds.is_empty() || kinds.len() > 1 && last.checked_sub(first) != Some(kinds.len() as i64 - 1) {
            return None;
        }
        if let [only] = kinds {
            batches.push(AcknowledgementBatch { first, last, acknowledge_type: parse_type(*only)? });
            continue;
        }
        for (offset, kind) in (first..=last).zip(kinds) {
            let acknowledge_type = parse_type(*kind)?;
            match batches.last_mut().filter(|before| before.last + 1 == offset && before.acknowledge_type == acknowledge_type) {
                Some(before) => before.last = offset,
                None => batches.push(AcknowledgementBatch { first: offset, last: offset, acknowledge_type }),
            }
        }
    }
    Some(batches)
}

/// The acknowledgements of a request (`KafkaApis.handleAcknowledgements`).
#[derive(Default)]
struct ParsedAcknowledgements {
    /// Those for the simulation.
    valid: Acknowledgements,
    /// The result for each other partition.
    settled: Vec<(PartitionKey, ErrorCode)>,
}

impl ParsedAcknowledgements {
    fn new<'a>(sent: impl Iterator<Item = (PartitionKey, Vec<SentBatch<'a>>)>, may_renew: bool, at: &RequestContext) -> Self {
        let (mut parsed, mut empty) = (ParsedAcknowledgements::default(), Vec::new());
        for ((key, batches), _) in distinct(sent, |(key, _)| *key) {
            match (resolve(key, at), parse_batches(&batches, may_renew)) {
                (Err(ErrorCode::UnknownTopicId), _) => parsed.settled.push((key, ErrorCode::UnknownTopicId)),
                (_, None) => parsed.settled.push((key, ErrorCode::InvalidRequest)),
                (Err(error), _) => parsed.settled.push((key, error)),
                (Ok(_), Some(batches)) if batches.is_empty() => empty.push((key, ErrorCode::None)),
                (Ok((partition, _)), Some(batches)) => parsed.valid.push((partition, batches)),
            }
        }
        parsed.settled.extend(empty.into_iter().filter(|_| !parsed.valid.is_empty()));
        parsed
    }
}

/// Combines the simulation's results with the settled ones. Returns each partition's error and message.
fn acknowledge_results(
    settled: Vec<(PartitionKey, ErrorCode)>,
    results: Vec<PartitionError>,
    at: &RequestContext,
) -> impl Iterator<Item = (PartitionKey, ErrorCode, Option<ByteString>)> {
    let message = |error| match error {
        ErrorCode::InvalidRequest => Some("Batch record not found. The last offset in request is past acquired records.".into()),
        _ => default_message(error),
    };
    let results = results.into_iter().map(move |(of, error)| ((at.topic_uuid(&of.topic), of.partition), error, message(error)));
    results.chain(settled.into_iter().map(|(key, error)| (key, error, None)))
}

fn lock_timeout_ms(group: &Rc<str>, at: &RequestContext) -> i32 {
    i32::try_from(at.broker.share_limits(group).lock_duration / MILLISECOND).unwrap_or(i32::MAX)
}

/// The current leader and its epoch if the client asked the wrong broker (KIP-951).
fn current_leader(key: PartitionKey, error: ErrorCode, at: &RequestContext) -> Option<(i32, i32)> {
    at.current_leader(&resolve(key, at).ok()?.0, error)
}

pub(super) fn fetch(request: wire::ShareFetchRequest, at: &RequestContext) -> RequestPlan {
    let failed = |error: ErrorCode| wire::ShareFetchResponse { error_code: error.code(), ..Default::default() };
    let listed =
        || request.topics.iter().flat_map(|topic| topic.partitions.iter().map(|asked| ((topic.topic_id, asked.partition_index), asked)));
    let acknowledges = listed().any(|(_, asked)| !asked.acknowledgement_batches.is_empty());
    // A request that renews locks must not fetch (KIP-1222), and a new session has nothing to acknowledge.
    let fetches = [request.max_bytes, request.min_bytes, request.max_records, request.max_wait_ms] != [0; 4];
    let is_valid = !(request.is_renew_ack && fetches || acknowledges && request.share_session_epoch == 0);
    let Some((group, member_id)) = member(&request.group_id, &request.member_id).filter(|_| is_valid) else {
        return RequestPlan::fixed(failed(ErrorCode::InvalidRequest));
    };
    let sent = listed().filter(|_| acknowledges).map(|(key, asked)| {
        (
            key,
            asked.acknowledgement_batches.iter().map(|batch| (batch.first_offset, batch.last_offset, &*batch.acknowledge_types)).collect(),
        )
    });
    let ParsedAcknowledgements { valid: acknowledgements, settled } = ParsedAcknowledgements::new(sent, request.is_renew_ack, at);
    let forgotten: Vec<_> =
        request.forgotten_topics_data.iter().flat_map(|topic| topic.partitions.iter().map(|index| (topic.topic_id, *index))).collect();
    let session = at.broker.share_session_partitions(&group, &member_id);
    let is_forgotten = |(of, id): &(TopicPartition, TopicId)| forgotten.contains(&(at.uuid(*id), of.partition));
    let (session_epoch, mut partitions, mut added) = (request.share_session_epoch, Vec::new(), Vec::new());
    for (key, _) in listed().filter(|(key, _)| session_epoch == 0 || (session_epoch > 0 && !forgotten.contains(key))) {
        let resolved = resolve(key, at);
        // The response lists a partition without records only when it joins the session.
        let is_known = session_epoch > 0 && resolved.as_ref().is_ok_and(|partition| session.contains(partition));
        added.extend((!is_known && !request.is_renew_ack).then_some((key, resolved.as_ref().err().copied())));
        partitions.extend(resolved);
    }
    let sent = match session_epoch {
        FINAL_EPOCH => ShareRequest::Acknowledge { group: group.clone(), member_id, session_epoch, acknowledgements },
        _ => ShareRequest::Fetch(Box::new(ShareFetchRequest {
            group: group.clone(),
            member_id,
            session_epoch,
            max_wait: i64::from(request.max_wait_ms) * MILLISECOND,
            min_bytes: request.min_bytes,
            max_bytes: request.max_bytes,
            max_records: request.max_records,
            record_limit: request.share_acquire_mode == RECORD_LIMIT,
            partitions,
            forgotten: session.into_iter().filter(|partition| session_epoch > 0 && is_forgotten(partition)).collect(),
            acknowledgements,
        })),
    };
    RequestPlan::single(Request::Share(sent), move |response, at| {
        let (records, acknowledged) = match into_share_response(response) {
            Ok(ShareResponse::Fetch { records, acknowledged }) => (records, acknowledged),
            Ok(ShareResponse::Acknowledge(acknowledged)) => (Vec::new(), acknowledged),
            other => return failed(other.err().unwrap_or(ErrorCode::UnknownServerError)),
        };
        let mut data: Vec<(PartitionKey, fetch::PartitionData)> = records.iter().map(|fetched| partition_data(fetched, at)).collect();
        let has_records = records.iter().any(|fetched| !fetched.acquired.is_empty());
        for (key, error) in added.into_iter().filter(|(_, error)| error.is_some() || (!has_records && request.max_bytes > 0)) {
            let entry = partition_entry(&mut data, key);
            entry.error_code = error.filter(|_| entry.error_code == 0).map_or(entry.error_code, ErrorCode::code);
        }
        for (key, error, message) in acknowledge_results(settled, acknowledged, at) {
            let entry = partition_entry(&mut data, key);
            (entry.acknowledge_error_code, entry.acknowledge_error_message) = (error.code(), message);
        }
        let leaders = records.iter().filter_map(|fetched| at.current_leader(&fetched.partition, fetched.error)).map(|(leader, _)| leader);
        let endpoint = |Endpoint { node_id, host, port, rack }| fetch::NodeEndpoint { node_id, host, port, rack };
        let topics = group_by(data.into_iter().map(|((topic_id, _), data)| (topic_id, data))).into_iter();
        wire::ShareFetchResponse {
            acquisition_lock_timeout_ms: lock_timeout_ms(&group, at),
            responses: topics.map(|(topic_id, partitions)| fetch::ShareFetchableTopicResponse { topic_id, partitions }).collect(),
            node_endpoints: at.leader_endpoints(leaders).map(endpoint).collect(),
            ..Default::default()
        }
    })
}

/// Returns a partition's entry in a response, and adds an empty one if there is none.
fn partition_entry(data: &mut Vec<(PartitionKey, fetch::PartitionData)>, key: PartitionKey) -> &mut fetch::PartitionData {
    let position = data.iter().position(|(other, _)| *other == key).unwrap_or_else(|| {
        data.push((key, fetch::PartitionData { partition_index: key.1, ..Default::default() }));
        data.len() - 1
    });
    &mut data[position].1
}

fn partition_data(fetched: &ShareFetchedPartition, at: &RequestContext) -> (PartitionKey, fetch::PartitionData) {
    let key = (at.uuid(fetched.topic_id), fetched.partition.partition);
    let records = encode_batches(&fetched.batches, at);
    let error = if records.is_some() { fetched.error } else { ErrorCode::CorruptMessage };
    let acquired = fetched.acquired.iter().filter(|_| error.is_none()).map(|acquired| fetch::AcquiredRecords {
        first_offset: acquired.first,
        last_offset: acquired.last,
        delivery_count: i16::try_from(acquired.delivery_count).unwrap_or(i16::MAX),
    });
    let (leader_id, leader_epoch) = current_leader(key, error, at).unwrap_or_default();
    let data = fetch::PartitionData {
        partition_index: key.1,
        error_code: error.code(),
        error_message: None,
        current_leader: fetch::LeaderIdAndEpoch { leader_id, leader_epoch },
        records: records.unwrap_or_default(),
        acquired_records: acquired.collect(),
        ..Default::default()
    };
    (key, data)
}

pub(super) fn acknowledge(request: wire::ShareAcknowledgeRequest, at: &RequestContext) -> RequestPlan {
    let failed = |error: ErrorCode| wire::ShareAcknowledgeResponse { error_code: error.code(), ..Default::default() };
    let Some((group, member_id)) = member(&request.group_id, &request.member_id) else {
        return RequestPlan::fixed(failed(ErrorCode::InvalidRequest));
    };
    let sent = request.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|asked| {
            let batches =
                asked.acknowledgement_batches.iter().map(|batch| (batch.first_offset, batch.last_offset, &*batch.acknowledge_types));
            ((topic.topic_id, asked.partition_index), batches.collect())
        })
    });
    let ParsedAcknowledgements { valid: acknowledgements, settled } = ParsedAcknowledgements::new(sent, request.is_renew_ack, at);
    let sent = ShareRequest::Acknowledge { group: group.clone(), member_id, session_epoch: request.share_session_epoch, acknowledgements };
    RequestPlan::single(Request::Share(sent), move |response, at| {
        let results: Vec<_> = match into_share_response(response) {
            Ok(ShareResponse::Acknowledge(results)) => acknowledge_results(settled, results, at).collect(),
            other => return failed(other.err().unwrap_or(ErrorCode::UnknownServerError)),
        };
        let leaders = results.iter().filter_map(|(key, error, _)| current_leader(*key, *error, at)).map(|(leader, _)| leader);
        let endpoint = |Endpoint { node_id, host, port, rack }| acknowledge::NodeEndpoint { node_id, host, port, rack };
        let node_endpoints = at.leader_endpoints(leaders).map(endpoint).collect();
        let partitions = results.into_iter().map(|(key, error, error_message)| {
            let (leader_id, leader_epoch) = current_leader(key, error, at).unwrap_or_default();
            let current_leader = acknowledge::LeaderIdAndEpoch { leader_id, leader_epoch };
            (key.0, acknowledge::PartitionData { partition_index: key.1, error_code: error.code(), error_message, current_leader })
        });
        let topics = group_by(partitions)
            .into_iter()
            .map(|(topic_id, partitions)| acknowledge::ShareAcknowledgeTopicResponse { topic_id, partitions });
        let acquisition_lock_timeout_ms = lock_timeout_ms(&group, at);
        wire::ShareAcknowledgeResponse { acquisition_lock_timeout_ms, responses: topics.collect(), node_endpoints, ..Default::default() }
    })
}
