//! The handler for Produce.

use crate::serve::context::{Endpoint, RequestContext};
use crate::serve::plan::{RequestPlan, distinct, group_by, nullable_string};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::protocol::{ProducedPartition, Request, Response};
use kafka_playground::kafka::record::compression::Compression;
use kafka_playground::kafka::record::format::{BatchHeader, MAGIC_OFFSET, TRANSACTIONAL_FLAG};
use kafka_playground::kafka::record::{BatchKind, BatchRecords, NO_TIMESTAMP, RecordBatch, TopicPartition, is_internal};
use kafka_playground::sim::MILLISECOND;
use kafka_wire::produce_response::{
    BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse, TopicProduceResponse,
};
use kafka_wire::{self as wire, ByteString, Bytes};

const TOPIC_IDS_SINCE: i16 = 13;

/// One partition of the request.
struct ProduceEntry {
    /// The topic's name and id as the client sent them.
    topic: (ByteString, u128),
    partition: TopicPartition,
    /// The batch for the simulation, or the response if the batch is rejected before it gets there.
    batch: Result<RecordBatch, PartitionProduceResponse>,
    /// The log end offset when the request arrived.
    end_offset: i64,
}

pub(super) fn produce(request: wire::ProduceRequest, at: &RequestContext) -> RequestPlan {
    let listed = request.topic_data.iter().flat_map(|topic| topic.partition_data.iter().map(move |data| (topic, data)));
    let is_transactional = |bytes: &Bytes| BatchHeader::parse(bytes).is_ok_and(|header| header.attributes & TRANSACTIONAL_FLAG != 0);
    let lacks_id =
        request.transactional_id.is_none() && listed.clone().any(|(_, data)| data.records.as_ref().is_some_and(is_transactional));
    let entry = |((topic, data), _): ((&wire::produce_request::TopicProduceData, &wire::produce_request::PartitionProduceData), bool)| {
        let name = at.topic(&topic.name, topic.topic_id, TOPIC_IDS_SINCE);
        let partition = TopicPartition::new(&name.clone().unwrap_or_default(), data.index);
        let batch = match name {
            _ if lacks_id => Err(failed(data.index, ErrorCode::TransactionalIdAuthorizationFailed)),
            None => Err(failed(data.index, ErrorCode::UnknownTopicId)),
            Some(_) => parse_batch(&partition, data.records.clone().unwrap_or_default(), request.acks, at),
        };
        let end_offset = at.broker.log(&partition).map_or(0, |log| log.end_offset());
        ProduceEntry { topic: (topic.name.clone(), topic.topic_id), partition, batch, end_offset }
    };
    let mut entries: Vec<_> = distinct(listed, |(topic, data)| (&topic.name, topic.topic_id, data.index)).into_iter().map(entry).collect();
    // One verification covers all batches of a request (`ReplicaManager.handleProduceAppend`).
    let transactional = entries.iter().filter(|entry| at.image().partition(&entry.partition).is_some());
    let transactional = transactional.filter_map(|entry| entry.batch.as_ref().ok()).filter(|batch| batch.kind == BatchKind::Transactional);
    if distinct(transactional, |batch| (batch.producer_id, batch.producer_epoch)).len() > 1 {
        for entry in &mut entries {
            let error_message = Some("Transactional records contained more than one producer ID".into());
            entry.batch =
                Err(PartitionProduceResponse { error_message, ..failed(entry.partition.partition, ErrorCode::InvalidProducerIdMapping) });
        }
    }
    // Check topic ids only for clients that send them. A client that sends names does not detect a recreated topic.
    let topics = entries.iter().filter(|_| at.version >= TOPIC_IDS_SINCE).map(|entry| &entry.partition.topic);
    let sent = Request::Produce {
        transactional_id: nullable_string(&request.transactional_id),
        adds_partitions: at.version >= 12,
        acks: request.acks,
        timeout: i64::from(request.timeout_ms) * MILLISECOND,
        topic_ids: topics.filter_map(|topic| Some((topic.clone(), at.image().topics.get(topic)?.id))).collect(),
        batches: entries.iter().filter_map(|entry| Some((entry.partition.clone(), entry.batch.as_ref().ok()?.clone()))).collect(),
    };
    if request.acks == 0 {
        return RequestPlan::without_response(sent, entries.iter().any(|entry| entry.batch.is_err()));
    }
    RequestPlan::single(sent, move |response, at| {
        let throttle_time_ms = (response.throttle_time() / MILLISECOND) as i32;
        let mut produced = if let Response::Produce(produced) = response { produced } else { Vec::new() }.into_iter();
        let mut respond = |entry: &ProduceEntry| {
            let mut response = match &entry.batch {
                Ok(batch) => produced.next().map(|produced| partition_response(&produced, batch, entry.end_offset, at))?,
                Err(response) => response.clone(),
            };
            if response.error_code == ErrorCode::NotLeaderOrFollower.code()
                && let Some((leader_id, leader_epoch)) = at.current_leader(&entry.partition, ErrorCode::NotLeaderOrFollower)
            {
                response.current_leader = LeaderIdAndEpoch { leader_id, leader_epoch };
            }
            Some((entry.topic.clone(), response))
        };
        let topics = group_by(entries.iter().filter_map(&mut respond));
        let leaders = topics.iter().flat_map(|(_, partitions)| partitions).map(|partition| partition.current_leader.leader_id);
        let endpoints =
            at.leader_endpoints(leaders).map(|Endpoint { node_id, host, port, rack }| NodeEndpoint { node_id, host, port, rack });
        let node_endpoints = endpoints.collect();
        let topics =
            topics.into_iter().map(|((name, topic_id), partition_responses)| TopicProduceResponse { name, topic_id, partition_responses });
        wire::ProduceResponse { responses: topics.collect(), node_endpoints, throttle_time_ms }
    })
}

fn failed(index: i32, error: ErrorCode) -> PartitionProduceResponse {
    PartitionProduceResponse { index, error_code: error.code(), base_offset: -1, ..Default::default() }
}

/// Parses and validates a partition's records. If they are invalid, returns the first error that Kafka would find, which may have another
/// cause.
fn parse_batch(partition: &TopicPartition, bytes: Bytes, acks: i16, at: &RequestContext) -> Result<RecordBatch, PartitionProduceResponse> {
    let failed = |error| failed(partition.partition, error);
    let magic = bytes.get(MAGIC_OFFSET).copied().unwrap_or_default();
    let first = BatchHeader::parse(&bytes).ok();
    let header = first.filter(|header| header.size == bytes.len());
    // `ProduceRequest.validateRecords` checks these before the broker looks at the partition's state.
    let is_too_new =
        at.version < 7 && first.is_some_and(|header| Compression::from_attributes(header.attributes) == Some(Compression::Zstd));
    let error = match RecordBatch::from_bytes(bytes, at.clock_offset_ms()).and_then(RecordBatch::validated) {
        Ok(batch) if !is_too_new => return Ok(batch),
        _ if at.image().partition(partition).is_none() => return Err(failed(ErrorCode::UnknownTopicOrPartition)),
        _ if magic > 2 => {
            let error_message = Some(format!("Invalid magic found in record: {}", magic as i8).into());
            return Err(PartitionProduceResponse { error_message, ..failed(ErrorCode::CorruptMessage) });
        }
        _ if header.is_none() && !is_too_new => return Err(failed(ErrorCode::InvalidRecord)),
        Err(error) if !is_too_new => error,
        _ => return Err(failed(ErrorCode::UnsupportedCompressionType)),
    };
    Err(match at.broker.leader_replica(partition, -1) {
        Err(error) if header.is_some_and(|header| header.attributes & TRANSACTIONAL_FLAG != 0) => failed(error),
        _ if !(-1..=1).contains(&acks) => failed(ErrorCode::InvalidRequiredAcks),
        _ if is_internal(&partition.topic) => failed(ErrorCode::InvalidTopicException),
        Err(error) => failed(error),
        Ok(_) if error == ErrorCode::CorruptMessage => failed(error),
        Ok(replica) => PartitionProduceResponse { log_start_offset: replica.log.start_offset(), ..failed(error) },
    })
}

/// Converts the simulation's result for a batch. A base offset below `end_offset` means that the batch was a duplicate.
fn partition_response(produced: &ProducedPartition, batch: &RecordBatch, end_offset: i64, at: &RequestContext) -> PartitionProduceResponse {
    use ErrorCode as E;
    let ProducedPartition { partition, error, base_offset, .. } = produced;
    let log = at.broker.log(partition);
    let mut response = PartitionProduceResponse { base_offset: *base_offset, ..failed(partition.partition, *error) };
    // `ReplicaManager.appendToLocalLog` reports the log start offset for all errors of the append, except some that it expects.
    if matches!(error, E::None | E::InvalidRecord | E::InvalidTimestamp | E::OutOfOrderSequenceNumber | E::NotEnoughReplicas)
        || matches!(error, E::NotEnoughReplicasAfterAppend | E::RequestTimedOut)
        || (matches!(error, E::InvalidProducerEpoch | E::InvalidTxnState) && batch.kind == BatchKind::Data)
    {
        response.log_start_offset = log.map_or(-1, |log| log.start_offset());
    }
    match error {
        E::None => {
            let stored = log.and_then(|log| log.batches(*base_offset, base_offset + 1).next());
            let has_time = |stored: &RecordBatch| matches!(&stored.records, BatchRecords::Raw(sent) if sent.has_log_append_time());
            let timestamp =
                stored.filter(|stored| *base_offset < end_offset || has_time(stored)).and_then(|stored| stored.max_timestamp_ms());
            response.log_append_time_ms = timestamp.map_or(-1, |timestamp| timestamp.wrapping_add(at.clock_offset_ms()));
        }
        E::InvalidRecord | E::InvalidTimestamp => explain_invalid_records(&mut response, partition, batch, at),
        // Older producers do not know TRANSACTION_ABORTABLE (`TransactionSupportedOperation`).
        E::TransactionAbortable if at.version < 11 => {
            response.error_code = E::InvalidTxnState.code();
            response.error_message = Some("Partition was not added to the transaction".into());
        }
        _ => {}
    }
    response
}

/// Names each record that has no key in a compacted topic, or a timestamp out of range (`LogValidator.processRecordErrors`, KIP-467).
fn explain_invalid_records(response: &mut PartitionProduceResponse, partition: &TopicPartition, batch: &RecordBatch, at: &RequestContext) {
    let (config, ahead_ms) = (at.broker.read_log_config(&partition.topic), at.clock_offset_ms());
    let now_ms = at.now_ms() + ahead_ms;
    let (low, high) = (now_ms.wrapping_sub(config.timestamp_before_max_ms), now_ms.wrapping_add(config.timestamp_after_max_ms));
    let mut errors = Vec::new();
    for (index, record) in batch.decode().unwrap_or_default() {
        let timestamp = record.timestamp_ms.wrapping_add(ahead_ms);
        if config.is_compacted() && record.key.is_none() {
            errors.push((index, format!("Compacted topic cannot accept message without key in topic partition {partition}")));
        } else if timestamp != NO_TIMESTAMP && !config.accepts_timestamp(timestamp, now_ms) {
            response.error_code = ErrorCode::InvalidTimestamp.code();
            let range = format!("The timestamp should be within [{low}, {high}]");
            errors.push((index, format!("Timestamp {timestamp} of message with offset {index} is out of range. {range}")));
        }
    }
    let first: Vec<_> =
        errors.iter().take(3).map(|(index, message)| format!("RecordError(batchIndex={index}, message='{message}')")).collect();
    let cause = match response.error_code == ErrorCode::InvalidTimestamp.code() {
        true => "invalid timestamp".to_owned(),
        false => {
            format!("{} record errors in total, and only showing the first three errors at most: [{}]", errors.len(), first.join(", "))
        }
    };
    response.error_message = (!errors.is_empty()).then(|| format!("One or more records have been rejected due to {cause}").into());
    let entry = |(index, message): (i64, String)| BatchIndexAndErrorMessage {
        batch_index: index as i32,
        batch_index_error_message: Some(message.into()),
    };
    response.record_errors = errors.into_iter().map(entry).collect();
}
