//! Detects duplicated and reordered records caused by the retries of external clients that are not idempotent.
//!
//! Recordings omit most of these clients' records, so detection uses the batch headers: the checksum, and the timestamps of the first and
//! the latest record. Retries cannot be detected if the client gives its records new timestamps.

use super::OffsetRange;
use crate::kafka::log::Log;
use crate::kafka::record::{BatchRecords, RecordBatch};
use crate::sim::NodeId;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// How many earlier batches are checked for a duplicate.
const MAX_RECENT_BATCHES: usize = 64;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct RecentBatch {
    client: NodeId,
    stored: OffsetRange,
    crc: u32,
    first_ms: i64,
    latest_ms: i64,
    /// Whether the client had sent this batch before.
    is_retry: bool,
    /// Whether the batch was acknowledged, or `None` while the client is waiting for the response.
    acknowledged: Option<bool>,
}

/// Detects retries in one partition by remembering the latest batches from clients that aren't idempotent.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct RetryDetector {
    recent: VecDeque<RecentBatch>,
    /// The clients with a retry that has not been appended yet.
    retrying: Vec<NodeId>,
}

/// The anomaly that a retried batch caused.
pub(super) enum RetryAnomaly {
    /// The log has these records already.
    Duplicate(Vec<OffsetRange>),
    /// The batch was stored after later records with the same key. If the recording omits the keys, they are assumed to be equal.
    Reordered,
}

impl RetryDetector {
    /// Records that a client is retrying a failed batch.
    pub(super) fn on_retry(&mut self, client: NodeId) {
        self.retrying.push(client);
    }

    /// Records that a client's oldest outstanding batch was acknowledged or failed.
    pub(super) fn on_completed(&mut self, client: NodeId, acknowledged: bool) {
        if let Some(oldest) = self.recent.iter_mut().find(|batch| batch.client == client && batch.acknowledged.is_none()) {
            oldest.acknowledged = Some(acknowledged);
        }
    }

    /// Compares a batch that the leader has just appended with the recent batches.
    pub(super) fn append(&mut self, client: NodeId, batch: &RecordBatch, log: &Log) -> Option<RetryAnomaly> {
        let BatchRecords::Raw(sent) = &batch.records else { return None };
        let returning = self.retrying.iter().position(|other| *other == client).map(|at| self.retrying.remove(at));
        if batch.producer_id >= 0 {
            return None;
        }
        let stored = OffsetRange { epoch: batch.leader_epoch, from: batch.base_offset, to: batch.next_offset() };
        let ((first_ms, latest_ms), comes_again) = (sent.timestamps_ms(), returning.is_some());
        let new = RecentBatch { client, stored, crc: sent.crc(), first_ms, latest_ms, is_retry: comes_again, acknowledged: None };
        let found = self.find(&new, batch, log);
        if self.recent.len() == MAX_RECENT_BATCHES {
            self.recent.pop_front();
        }
        self.recent.push_back(new);
        found
    }

    fn find(&mut self, new: &RecentBatch, batch: &RecordBatch, log: &Log) -> Option<RetryAnomaly> {
        let own = || self.recent.iter().filter(|old| old.client == new.client);
        // The original batch can also arrive after its retry, if a cut network link delayed it.
        let is_same = |old: &&RecentBatch| {
            let is_one_of_two = if new.is_retry { !old.is_retry && old.acknowledged != Some(true) } else { old.is_retry };
            is_one_of_two && (old.crc, old.first_ms) == (new.crc, new.first_ms)
        };
        // Some clients add newer records to a batch when they retry it.
        let is_within =
            |old: &&RecentBatch| old.acknowledged == Some(false) && new.first_ms <= old.first_ms && old.latest_ms <= new.latest_ms;
        let mut left = new.stored.to - new.stored.from;
        let fits = |old: &OffsetRange| {
            left -= old.to - old.from;
            left >= 0
        };
        let mut twice: Vec<OffsetRange> = match own().find(is_same) {
            Some(same) => vec![same.stored],
            None => own().filter(is_within).map(|old| old.stored).take_while(fits).collect(),
        };
        twice.retain(|old| super::has(log, old.first()));
        if !twice.is_empty() {
            self.recent.retain(|old| !twice.contains(&old.stored));
            return Some(RetryAnomaly::Duplicate(twice));
        }
        let keys = batch.known_keys();
        let shares_key = |old: &RecentBatch| {
            let known = log.batches(old.stored.from, old.stored.to).next().and_then(|old| old.known_keys());
            keys.as_ref().zip(known).is_none_or(|(keys, known)| keys.iter().any(|key| known.contains(key)))
        };
        let is_late = new.is_retry && own().any(|old| old.first_ms > new.latest_ms && shares_key(old));
        is_late.then_some(RetryAnomaly::Reordered)
    }
}
