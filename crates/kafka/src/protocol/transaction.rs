//! The requests and responses of transactions.

use super::Api;
use crate::errors::ErrorCode;
use crate::record::TopicPartition;
use crate::record::coordinator::ProducerIdAndEpoch;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// A WriteTxnMarkers request: ends a transaction in the listed partitions.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct EndMarkers {
    pub id: Rc<str>,
    pub producer: ProducerIdAndEpoch,
    pub commit: bool,
    /// The coordinator's leader epoch, used to fence earlier coordinators.
    pub coordinator_epoch: i32,
    /// Whether ending the transaction bumps the producer epoch. The bump lets a leader detect a marker that arrives late (KIP-1228).
    pub bumps_epoch: bool,
    pub partitions: Vec<TopicPartition>,
}

/// A request about a transaction, from a producer or a broker.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum TransactionRequest {
    /// Asks which broker is the coordinator for this transactional id.
    FindCoordinator { id: Rc<str> },
    /// Requests a producer id and epoch, which fences earlier producers with this transactional id. A producer that recovers from an error
    /// sends its current id and epoch in `known` (KIP-360).
    InitProducerId { id: Rc<str>, timeout_ms: i32, known: Option<ProducerIdAndEpoch> },
    /// Adds partitions to the transaction before they are written to. Partition leaders send this request on behalf of the producer
    /// (KIP-890). An older producer adds its partitions itself, and the leaders only check them, with `verify_only`.
    AddPartitions { id: Rc<str>, producer: ProducerIdAndEpoch, verify_only: bool, partitions: Vec<TopicPartition> },
    /// Commits or aborts the transaction. Since version 5, this also bumps the producer's epoch (KIP-890).
    EndTxn { id: Rc<str>, producer: ProducerIdAndEpoch, commit: bool, bumps_epoch: bool },
    /// Writes the markers that end a transaction.
    WriteMarkers(EndMarkers),
}

impl TransactionRequest {
    /// The API that the request belongs to.
    pub(crate) fn api(&self) -> Api {
        match self {
            TransactionRequest::FindCoordinator { .. } => Api::FindCoordinator,
            TransactionRequest::InitProducerId { .. } => Api::InitProducerId,
            TransactionRequest::AddPartitions { .. } => Api::AddPartitionsToTxn,
            TransactionRequest::EndTxn { .. } => Api::EndTxn,
            TransactionRequest::WriteMarkers(_) => Api::WriteTxnMarkers,
        }
    }

    /// The transactional id.
    pub fn id(&self) -> &Rc<str> {
        match self {
            TransactionRequest::FindCoordinator { id }
            | TransactionRequest::InitProducerId { id, .. }
            | TransactionRequest::AddPartitions { id, .. }
            | TransactionRequest::EndTxn { id, .. }
            | TransactionRequest::WriteMarkers(EndMarkers { id, .. }) => id,
        }
    }
}

/// The response to a [`TransactionRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum TransactionResponse {
    /// The broker id of the coordinator, or -1 if there is an error.
    FindCoordinator { error: ErrorCode, broker: i32 },
    /// The producer id and epoch for the next transaction, or `None` if there is an error.
    Producer { error: ErrorCode, producer: Option<ProducerIdAndEpoch> },
    /// The result of adding or verifying partitions. When only verifying, `missing` lists the partitions that are not in the transaction.
    AddPartitions { error: ErrorCode, missing: Vec<TopicPartition> },
    /// The outcome for each partition.
    WriteMarkers(Vec<(TopicPartition, ErrorCode)>),
}

impl TransactionResponse {
    pub(super) fn is_response_to(&self, request: &TransactionRequest) -> bool {
        match self {
            TransactionResponse::FindCoordinator { .. } => matches!(request, TransactionRequest::FindCoordinator { .. }),
            TransactionResponse::Producer { .. } => {
                matches!(request, TransactionRequest::InitProducerId { .. } | TransactionRequest::EndTxn { .. })
            }
            TransactionResponse::AddPartitions { .. } => matches!(request, TransactionRequest::AddPartitions { .. }),
            TransactionResponse::WriteMarkers(_) => matches!(request, TransactionRequest::WriteMarkers { .. }),
        }
    }
}
