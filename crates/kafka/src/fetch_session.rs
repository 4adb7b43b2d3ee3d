//! Incremental fetch sessions (KIP-227): requests and responses include only the partitions that have changed.

use super::errors::ErrorCode;
use super::protocol::{FetchPartition, FetchRequest, FetchedPartition};
use super::record::TopicPartition;
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;

/// The client side of a fetch session (`FetchSessionHandler`). Tracks the partitions that the broker has cached.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct FetchSessionHandler {
    /// The session epoch of the next request. Epoch 0 starts a new session.
    epoch: i32,
    partitions: Vec<FetchPartition>,
}

impl FetchSessionHandler {
    /// Fills `request` with the partitions that have changed since the last request. `wanted` must list all partitions to fetch, in sorted
    /// order.
    pub fn fill_request(&mut self, request: &mut FetchRequest, wanted: impl Iterator<Item = FetchPartition>) {
        let mut at = 0;
        for partition in wanted {
            loop {
                match self.partitions.get_mut(at).map(|known| known.partition.cmp(&partition.partition)) {
                    Some(Ordering::Less) => request.forgotten.push(self.partitions.remove(at).partition),
                    Some(Ordering::Equal) if self.partitions[at] == partition => break,
                    Some(Ordering::Equal) => {
                        request.partitions.push(partition.clone());
                        self.partitions[at] = partition;
                        break;
                    }
                    Some(Ordering::Greater) | None => {
                        request.partitions.push(partition.clone());
                        self.partitions.insert(at, partition);
                        break;
                    }
                }
            }
            at += 1;
        }
        request.forgotten.extend(self.partitions.drain(at..).map(|known| known.partition));
        request.session_epoch = self.epoch;
        self.epoch += 1;
    }

    /// All partitions in the session as of the last request.
    pub fn partitions(&self) -> &[FetchPartition] {
        &self.partitions
    }

    pub(crate) fn partition(&self, partition: &TopicPartition) -> Option<&FetchPartition> {
        let at = self.partitions.binary_search_by(|known| known.partition.cmp(partition)).ok()?;
        self.partitions.get(at)
    }

    /// Resets the session after a failed request, so that the next request begins a new session.
    pub fn reset(&mut self) {
        *self = FetchSessionHandler::default();
    }
}

/// The broker side of a fetch session (`FetchSession`).
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct FetchSession {
    /// The epoch that the next request must have; 0 if there is no session yet.
    epoch: i32,
    partitions: Vec<CachedPartition>,
}

/// A partition in a fetch session, with the offsets last sent to the client.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct CachedPartition {
    pub requested: FetchPartition,
    high_watermark: i64,
    log_start_offset: i64,
}

impl CachedPartition {
    /// Creates an entry for which no offsets have been sent yet.
    fn new(asked: FetchPartition) -> CachedPartition {
        CachedPartition { requested: asked, high_watermark: -1, log_start_offset: -1 }
    }

    /// Whether the given high watermark and log start offset equal the ones last sent to the client.
    pub(crate) fn has_sent_offsets(&self, high_watermark: i64, log_start_offset: i64) -> bool {
        (self.high_watermark, self.log_start_offset) == (high_watermark, log_start_offset)
    }
}

impl FetchSession {
    /// Applies a request to the session. Session epoch 0 starts a new session.
    ///
    /// # Errors
    /// FETCH_SESSION_ID_NOT_FOUND if there is no session to continue, INVALID_FETCH_SESSION_EPOCH if the epoch is not the expected one.
    pub fn update(&mut self, request: &FetchRequest) -> Result<(), ErrorCode> {
        if request.session_epoch == 0 {
            *self = FetchSession::default();
        } else if self.epoch == 0 {
            return Err(ErrorCode::FetchSessionIdNotFound);
        } else if self.epoch != request.session_epoch {
            return Err(ErrorCode::InvalidFetchSessionEpoch);
        }
        self.epoch = request.session_epoch + 1;
        if !request.forgotten.is_empty() {
            self.partitions.retain(|cached| !request.forgotten.contains(&cached.requested.partition));
        }
        for asked in &request.partitions {
            match self.partitions.binary_search_by(|cached| cached.requested.partition.cmp(&asked.partition)) {
                Ok(at) if self.partitions[at].requested.topic_id == asked.topic_id => self.partitions[at].requested = asked.clone(),
                Ok(at) => self.partitions[at] = CachedPartition::new(asked.clone()),
                Err(at) => self.partitions.insert(at, CachedPartition::new(asked.clone())),
            }
        }
        Ok(())
    }

    pub fn partitions(&self) -> &[CachedPartition] {
        &self.partitions
    }

    pub(crate) fn partition(&self, partition: &TopicPartition) -> Option<&CachedPartition> {
        let at = self.partitions.binary_search_by(|cached| cached.requested.partition.cmp(partition)).ok()?;
        self.partitions.get(at)
    }

    /// Remembers the offsets that a response sent to the client. `answer` must be sorted by partition. A partition that had an error is
    /// included again in the next response.
    pub(crate) fn record_response(&mut self, answer: &[FetchedPartition]) {
        let mut partitions = self.partitions.iter_mut();
        for told in answer {
            if let Some(cached) = partitions.find(|cached| cached.requested.partition == told.partition) {
                cached.high_watermark = if told.diverging.is_none() { told.high_watermark } else { -1 };
                cached.log_start_offset = told.log_start_offset;
            }
        }
    }
}
