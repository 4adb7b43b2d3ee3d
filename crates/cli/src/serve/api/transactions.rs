//! Handlers for transactions: the APIs of transactional producers, and the admin APIs that inspect transactions.

use super::consumer_groups::anchored_regex;
use crate::serve::context::RequestContext;
use crate::serve::plan::{AdminOutcome, RequestPlan, default_message, distinct, group_by_topic, nullable_string};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::protocol::transaction::{EndMarkers, TransactionRequest, TransactionResponse};
use kafka_playground::kafka::protocol::{AdminError, ReadOnlyApi, Request, Response};
use kafka_playground::kafka::record::coordinator::{ProducerIdAndEpoch, TransactionState};
use kafka_playground::kafka::record::{OFFSETS_TOPIC, Topic, TopicPartition, is_valid_topic_name};
use kafka_wire::add_partitions_to_txn_request::{AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction};
use kafka_wire::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResult, AddPartitionsToTxnTopicResult,
};
use kafka_wire::describe_producers_response::{PartitionResponse, ProducerState, TopicResponse};
use kafka_wire::describe_transactions_response::TopicData;
use kafka_wire::{self as wire, ByteString};

/// The producer id and epoch in a response that has no producer.
const NO_PRODUCER: ProducerIdAndEpoch = ProducerIdAndEpoch { id: -1, epoch: -1 };

/// Extracts the error code and the producer id and epoch from a response. If `is_old` is true, PRODUCER_FENCED is replaced with
/// INVALID_PRODUCER_EPOCH, because older clients do not know PRODUCER_FENCED.
fn error_and_producer(response: Response, is_old: bool) -> (ErrorCode, Option<ProducerIdAndEpoch>) {
    let (error, producer) = match response {
        Response::Transaction(TransactionResponse::Producer { error, producer }) => (error, producer),
        Response::Transaction(TransactionResponse::AddPartitions { error, .. }) | Response::Error(error) => (error, None),
        _ => (ErrorCode::UnknownServerError, None),
    };
    (if is_old && error == ErrorCode::ProducerFenced { ErrorCode::InvalidProducerEpoch } else { error }, producer)
}

pub(super) fn init_producer_id(request: wire::InitProducerIdRequest) -> RequestPlan {
    let timeout_ms = request.transaction_timeout_ms;
    let known = ProducerIdAndEpoch { id: request.producer_id, epoch: request.producer_epoch };
    if (known.id == -1) != (known.epoch == -1) || request.transactional_id.as_deref() == Some("") {
        return RequestPlan::fixed(wire::InitProducerIdResponse {
            error_code: ErrorCode::InvalidRequest.code(),
            producer_epoch: -1,
            ..Default::default()
        });
    }
    let known = Some(known).filter(|known| known.id != -1);
    let request = match nullable_string(&request.transactional_id) {
        Some(id) => Request::Transaction(TransactionRequest::InitProducerId { id, timeout_ms, known }),
        None => Request::InitProducerId,
    };
    RequestPlan::single(request, |response, at| {
        let (error, producer) = match response {
            Response::InitProducerId { error, producer_id, epoch } => (error, Some(ProducerIdAndEpoch { id: producer_id, epoch })),
            response => error_and_producer(response, at.version < 4),
        };
        let ProducerIdAndEpoch { id: producer_id, epoch: producer_epoch } = producer.unwrap_or(NO_PRODUCER);
        wire::InitProducerIdResponse { error_code: error.code(), producer_id, producer_epoch, ..Default::default() }
    })
}

/// Handles AddPartitionsToTxn. Clients use versions up to 3, in which a request covers a single transaction.
pub(super) fn add_partitions(request: wire::AddPartitionsToTxnRequest, at: &RequestContext) -> RequestPlan {
    let transactions = match at.version {
        ..4 => vec![AddPartitionsToTxnTransaction {
            transactional_id: request.v3_and_below_transactional_id,
            producer_id: request.v3_and_below_producer_id,
            producer_epoch: request.v3_and_below_producer_epoch,
            verify_only: false,
            topics: request.v3_and_below_topics,
        }],
        _ => request.transactions,
    };
    let image = at.image();
    let add = |transaction: AddPartitionsToTxnTransaction| {
        let of = |topic: &AddPartitionsToTxnTopic| {
            let name: Topic = (&*topic.name).into();
            topic.partitions.iter().map(|partition| TopicPartition::new(&name, *partition)).collect::<Vec<_>>()
        };
        let partitions: Vec<TopicPartition> = transaction.topics.iter().flat_map(of).collect();
        let is_known = partitions.iter().all(|partition| image.partition(partition).is_some());
        let request = TransactionRequest::AddPartitions {
            id: (&*transaction.transactional_id).into(),
            producer: ProducerIdAndEpoch { id: transaction.producer_id, epoch: transaction.producer_epoch },
            verify_only: transaction.verify_only,
            partitions: partitions.clone(),
        };
        // If any partition does not exist, none is added (`KafkaApis.handleAddPartitionsToTxnRequest`).
        let request = if is_known { Request::Transaction(request) } else { Request::Inquiry(ReadOnlyApi::Other) };
        ((transaction.transactional_id, partitions), request)
    };
    RequestPlan::multiple(transactions.into_iter().map(add).collect(), |responses, at| {
        let image = at.image();
        let results = responses.into_iter().map(|((transactional_id, partitions), response)| {
            let missing = match &response {
                Response::Transaction(TransactionResponse::AddPartitions { missing, .. }) => missing.clone(),
                _ => Vec::new(),
            };
            let asked = if let Response::Inquiry = response { None } else { Some(error_and_producer(response, at.version < 2).0) };
            let result = |partition: TopicPartition| {
                let error = match asked {
                    Some(ErrorCode::None) if missing.contains(&partition) => ErrorCode::TransactionAbortable,
                    Some(error) => error,
                    None if image.partition(&partition).is_none() => ErrorCode::UnknownTopicOrPartition,
                    None => ErrorCode::OperationNotAttempted,
                };
                let partition_index = partition.partition;
                (partition, AddPartitionsToTxnPartitionResult { partition_index, partition_error_code: error.code() })
            };
            let topics = group_by_topic(partitions.into_iter().map(result)).into_iter();
            let topic_results =
                topics.map(|(topic, results_by_partition)| AddPartitionsToTxnTopicResult { name: (&*topic).into(), results_by_partition });
            AddPartitionsToTxnResult { transactional_id, topic_results: topic_results.collect() }
        });
        let results: Vec<AddPartitionsToTxnResult> = results.collect();
        let first = results.first().map(|result| result.topic_results.clone()).unwrap_or_default();
        wire::AddPartitionsToTxnResponse { results_by_transaction: results, results_by_topic_v3_and_below: first, ..Default::default() }
    })
}

/// Handles AddOffsetsToTxn: adds the group's partition of `__consumer_offsets` to the transaction.
pub(super) fn add_offsets(request: wire::AddOffsetsToTxnRequest, at: &RequestContext) -> RequestPlan {
    let partition = at.broker.groups.partition_for(&request.group_id);
    let add = TransactionRequest::AddPartitions {
        id: (&*request.transactional_id).into(),
        producer: ProducerIdAndEpoch { id: request.producer_id, epoch: request.producer_epoch },
        verify_only: false,
        partitions: vec![TopicPartition::new(&OFFSETS_TOPIC.into(), partition)],
    };
    RequestPlan::single(Request::Transaction(add), |response, at| wire::AddOffsetsToTxnResponse {
        error_code: error_and_producer(response, at.version < 2).0.code(),
        ..Default::default()
    })
}

pub(super) fn end_txn(request: wire::EndTxnRequest, at: &RequestContext) -> RequestPlan {
    let end = TransactionRequest::EndTxn {
        id: (&*request.transactional_id).into(),
        producer: ProducerIdAndEpoch { id: request.producer_id, epoch: request.producer_epoch },
        commit: request.committed,
        bumps_epoch: at.version >= 5,
    };
    RequestPlan::single(Request::Transaction(end), |response, at| {
        let (error, producer) = error_and_producer(response, at.version < 2);
        let ProducerIdAndEpoch { id: producer_id, epoch: producer_epoch } = producer.unwrap_or(NO_PRODUCER);
        wire::EndTxnResponse { error_code: error.code(), producer_id, producer_epoch, ..Default::default() }
    })
}

// ---- admin APIs

/// Handles WriteTxnMarkers, with which an administrator aborts a hanging transaction (KIP-664).
pub(super) fn write_markers(request: wire::WriteTxnMarkersRequest) -> RequestPlan {
    use wire::write_txn_markers_response::{WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult};
    let write = |marker: wire::write_txn_markers_request::WritableTxnMarker| {
        let partitions = marker
            .topics
            .iter()
            .flat_map(|topic| topic.partition_indexes.iter().map(|index| TopicPartition::new(&(*topic.name).into(), *index)));
        let markers = EndMarkers {
            id: "".into(),
            producer: ProducerIdAndEpoch { id: marker.producer_id, epoch: marker.producer_epoch },
            commit: marker.transaction_result,
            coordinator_epoch: marker.coordinator_epoch,
            bumps_epoch: marker.transaction_version >= 2,
            partitions: distinct(partitions, Clone::clone).into_iter().map(|(partition, _)| partition).collect(),
        };
        (marker.producer_id, Request::Transaction(TransactionRequest::WriteMarkers(markers)))
    };
    RequestPlan::multiple(request.markers.into_iter().map(write).collect(), |responses, _| {
        let markers = responses.into_iter().map(|(producer_id, response)| {
            let Response::Transaction(TransactionResponse::WriteMarkers(results)) = response else { return Default::default() };
            let result = |(of, error): (TopicPartition, ErrorCode)| {
                (of.clone(), WritableTxnMarkerPartitionResult { partition_index: of.partition, error_code: error.code() })
            };
            let topics = group_by_topic(results.into_iter().map(result)).into_iter();
            let topics = topics.map(|(topic, partitions)| WritableTxnMarkerTopicResult { name: (&*topic).into(), partitions });
            WritableTxnMarkerResult { producer_id, topics: topics.collect() }
        });
        wire::WriteTxnMarkersResponse { markers: markers.filter(|marker| !marker.topics.is_empty()).collect() }
    })
}

pub(super) fn describe_transactions(request: wire::DescribeTransactionsRequest) -> RequestPlan {
    use wire::describe_transactions_response::TransactionState;
    RequestPlan::from_state(ReadOnlyApi::DescribeTransactions, move |at| {
        let describe = |transactional_id: ByteString| {
            let known = at.broker.transactions.get(&transactional_id);
            let known = match known.and_then(|known| known.ok_or(ErrorCode::TransactionalIdNotFound)) {
                Ok(known) => known,
                Err(error) => return TransactionState { error_code: error.code(), transactional_id, ..Default::default() },
            };
            let topics = group_by_topic(known.partitions.iter().map(|of| (of.clone(), of.partition))).into_iter();
            TransactionState {
                error_code: 0,
                transactional_id,
                transaction_state: known.state.name().into(),
                transaction_timeout_ms: known.timeout_ms,
                transaction_start_time_ms: if known.started_at_ms < 0 { -1 } else { known.started_at_ms + at.clock_offset_ms() },
                producer_id: known.producer.id,
                producer_epoch: known.producer.epoch,
                topics: topics.map(|(topic, partitions)| TopicData { topic: (&*topic).into(), partitions }).collect(),
            }
        };
        wire::DescribeTransactionsResponse {
            transaction_states: request.transactional_ids.into_iter().map(describe).collect(),
            ..Default::default()
        }
    })
}

pub(super) fn list_transactions(request: wire::ListTransactionsRequest) -> RequestPlan {
    use wire::list_transactions_response::TransactionState as Listed;
    RequestPlan::from_state(ReadOnlyApi::ListTransactions, move |at| {
        let Ok(pattern) = request.transactional_id_pattern.as_deref().filter(|pattern| !pattern.is_empty()).map(anchored_regex).transpose()
        else {
            return wire::ListTransactionsResponse { error_code: ErrorCode::InvalidRegularExpression.code(), ..Default::default() };
        };
        // Kafka has two more states, which last too briefly to be listed.
        let names = || TransactionState::ALL.iter().map(|state| state.name()).chain(["Dead", "PrepareEpochFence"]);
        let is_state = |name: &&ByteString| names().any(|state| *state == ***name);
        let (known, unknown): (Vec<_>, Vec<_>) = request.state_filters.iter().partition(is_state);
        let now_ms = at.now_ms();
        let all = at.broker.transactions.transactions();
        let wanted = all.filter(|(id, transaction)| {
            pattern.as_ref().is_none_or(|pattern| pattern.is_match(id))
                && (request.state_filters.is_empty() || known.iter().any(|name| ***name == *transaction.state.name()))
                && (request.producer_id_filters.is_empty() || request.producer_id_filters.contains(&transaction.producer.id))
                && (request.duration_filter < 0 || now_ms - transaction.started_at_ms > request.duration_filter)
        });
        let listed = wanted.map(|(id, transaction)| Listed {
            transactional_id: (&**id).into(),
            producer_id: transaction.producer.id,
            transaction_state: transaction.state.name().into(),
        });
        let unknown_state_filters = distinct(unknown, |name| *name).into_iter().map(|(name, _)| name.clone()).collect();
        wire::ListTransactionsResponse { unknown_state_filters, transaction_states: listed.collect(), ..Default::default() }
    })
}

/// Handles DescribeProducers. Any replica of a partition returns its producers (`ReplicaManager.activeProducerState`).
pub(super) fn describe_producers(request: wire::DescribeProducersRequest) -> RequestPlan {
    RequestPlan::from_state(ReadOnlyApi::DescribeProducers, move |at| {
        let describe = |partition: TopicPartition| {
            let replica = at.broker.replicas.get(&partition);
            let (error, error_message) = match replica {
                Some(_) => (ErrorCode::None, None),
                None if !is_valid_topic_name(&partition.topic) => {
                    (ErrorCode::InvalidTopicException, AdminOutcome::from(AdminError::invalid_topic_name(&partition.topic)).error_message)
                }
                None if at.image().topics.contains_key(&partition.topic) => (at.broker.missing_replica_error(&partition), None),
                None => (ErrorCode::UnknownTopicOrPartition, default_message(ErrorCode::UnknownTopicOrPartition)),
            };
            let producers = replica.into_iter().flat_map(|replica| replica.log.producers.iter());
            let producers = producers.map(|(producer_id, known)| ProducerState {
                producer_id,
                producer_epoch: known.epoch.into(),
                last_sequence: known.batches.back().map_or(-1, |batch| batch.last_sequence),
                last_timestamp: known.last_timestamp_ms.wrapping_add(at.clock_offset_ms()),
                coordinator_epoch: known.coordinator_epoch,
                current_txn_start_offset: known.current_transaction_first_offset.unwrap_or(-1),
            });
            PartitionResponse {
                partition_index: partition.partition,
                error_code: error.code(),
                error_message,
                active_producers: producers.collect(),
            }
        };
        let topics = request.topics.into_iter().map(|topic| {
            let name: Topic = (&*topic.name).into();
            let partitions = topic.partition_indexes.iter().map(|index| describe(TopicPartition::new(&name, *index))).collect();
            TopicResponse { name: topic.name, partitions }
        });
        wire::DescribeProducersResponse { topics: topics.collect(), ..Default::default() }
    })
}
