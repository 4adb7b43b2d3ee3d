//! Builds each API's error response for an injected error (`AbstractRequest.getErrorResponse`).

use super::Broker;
use super::fetch::partition_error;
use crate::effect::{Effects, Incoming};
use crate::errors::ErrorCode;
use crate::fault::{ERRORS_AFTER_APPEND, partition_matches_name};
use crate::group::coordinator::group_error_response;
use crate::protocol::transaction::{TransactionRequest, TransactionResponse};
use crate::protocol::{FetchRequest, ListedOffset, ProducedPartition, Request, Response, TopicMetadata};
use crate::record::TopicId;
use crate::record::coordinator::ProducerIdAndEpoch;
use crate::sim::Micros;
use crate::sim::network::Ticket;

/// A leader returns these errors before it begins to verify a transaction (`KafkaApis.handleProduceRequest`,
/// `Partition.maybeStartTransactionVerification`). After any other one, it remembers the sequence number of the refused batch.
const ERRORS_BEFORE_VERIFICATION: [ErrorCode; 7] = [
    ErrorCode::TransactionalIdAuthorizationFailed,
    ErrorCode::ClusterAuthorizationFailed,
    ErrorCode::TopicAuthorizationFailed,
    ErrorCode::UnknownTopicOrPartition,
    ErrorCode::UnsupportedCompressionType,
    ErrorCode::NotLeaderOrFollower,
    ErrorCode::InvalidProducerEpoch,
];

impl Broker {
    /// Responds to a request with `error`. The request is processed only if Kafka returns that error after an append.
    pub fn refuse(&mut self, now: Micros, incoming: &Incoming, error: ErrorCode, out: &mut Effects) {
        let ticket = incoming.ticket;
        if let Request::Produce { acks, .. } = &*incoming.request
            && ERRORS_AFTER_APPEND.contains(&error)
        {
            if *acks != 0 {
                self.errors_after_append.insert(ticket, error);
            }
            return self.on_request(now, incoming.clone(), out);
        }
        if let Request::Produce { transactional_id: Some(_), adds_partitions, batches, .. } = &*incoming.request
            && !ERRORS_BEFORE_VERIFICATION.contains(&error)
        {
            for (partition, batch) in batches {
                let producer = ProducerIdAndEpoch { id: batch.producer_id, epoch: batch.producer_epoch };
                _ = self.start_verification(partition, producer, batch.base_sequence, *adds_partitions);
            }
        }
        out.respond(
            ticket,
            match &*incoming.request {
                // With acks=0 there is no response, so closing the connection is the only way to signal the error.
                Request::Produce { acks: 0, .. } => return out.end_without_response(ticket, true),
                Request::Produce { batches, .. } => {
                    Response::Produce(batches.iter().map(|(partition, _)| ProducedPartition::failed(partition.clone(), error)).collect())
                }
                Request::Fetch(fetch) => self.refuse_fetch(ticket, fetch, error),
                Request::ListOffsets { partitions, .. } => {
                    Response::ListOffsets(partitions.iter().map(|(partition, ..)| ListedOffset::failed(partition.clone(), error)).collect())
                }
                Request::OffsetForLeaderEpoch { partitions } => {
                    Response::OffsetForLeaderEpoch(partitions.iter().map(|(partition, ..)| (partition.clone(), error, -1, -1)).collect())
                }
                Request::Metadata { topics, .. } => {
                    let refused = |topic| TopicMetadata { error, topic, topic_id: TopicId::default(), partitions: Vec::new() };
                    self.metadata_response(topics.iter().cloned().map(refused).collect())
                }
                Request::InitProducerId => Response::InitProducerId { error, producer_id: -1, epoch: -1 },
                Request::Group(request) => Response::Group(Box::new(group_error_response(request, error))),
                Request::Transaction(TransactionRequest::FindCoordinator { .. }) => {
                    Response::Transaction(TransactionResponse::FindCoordinator { error, broker: -1 })
                }
                Request::Transaction(TransactionRequest::AddPartitions { .. }) => {
                    Response::Transaction(TransactionResponse::AddPartitions { error, missing: Vec::new() })
                }
                Request::Transaction(TransactionRequest::WriteMarkers(markers)) => Response::Transaction(
                    TransactionResponse::WriteMarkers(markers.partitions.iter().map(|partition| (partition.clone(), error)).collect()),
                ),
                Request::Transaction(_) => Response::Transaction(TransactionResponse::Producer { error, producer: None }),
                _ => Response::Error(error),
            },
        );
    }

    /// Fails every partition of a fetch. The fetch session stays valid, because the errors are per partition.
    fn refuse_fetch(&mut self, ticket: Ticket, fetch: &FetchRequest, error: ErrorCode) -> Response {
        let mut session = self.fetch_sessions.remove(&ticket.connection).unwrap_or_default();
        if let Err(error) = session.update(fetch) {
            return Response::Error(error);
        }
        let answer: Vec<_> = session.partitions().iter().map(|cached| partition_error(&cached.requested.partition, error)).collect();
        session.record_response(&answer);
        self.fetch_sessions.insert(ticket.connection, session);
        Response::Fetch(answer)
    }

    /// Whether the request is an incremental fetch, and its fetch session includes a partition or topic called `name`.
    pub fn fetch_session_includes(&self, ticket: Ticket, request: &Request, name: &str) -> bool {
        let Request::Fetch(fetch @ FetchRequest { session_epoch: 1.., .. }) = request else { return false };
        let session = self.fetch_sessions.get(&ticket.connection);
        let mut partitions = session.into_iter().flat_map(|session| session.partitions()).map(|cached| &cached.requested.partition);
        partitions.any(|partition| partition_matches_name(partition, name) && !fetch.forgotten.contains(partition))
    }
}
