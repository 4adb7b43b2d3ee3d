//! Finds what clients from outside have stored twice or in another order, because they send again what failed, and aren't idempotent.
//!
//! Recordings leave most of their records out, so this goes by what the headers of their batches say: the checksum, and the timestamps of the
//! first and the latest record. A client that stamps its records anew when it sends them again can't be found out.

use super::OffsetRange;
use crate::kafka::log::Log;
use crate::kafka::record::{RecordBatch, Records};
use crate::sim::NodeId;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// A batch is compared with so many before it.
const MOST: usize = 64;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Batch {
    client: NodeId,
    stored: OffsetRange,
    crc: u32,
    first_ms: i64,
    latest_ms: i64,
    /// Whether its client had sent it before.
    comes_again: bool,
    /// `None` while the client waits.
    acknowledged: Option<bool>,
}

/// The latest batches of a partition from clients that aren't idempotent.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Resent {
    recent: VecDeque<Batch>,
    /// Clients that are sending a batch again.
    returning: Vec<NodeId>,
}

/// What is wrong with a batch that was sent again.
pub(super) enum Found {
    /// The log has these records already.
    Twice(Vec<OffsetRange>),
    /// It came behind later records, with which it shares a key. Of records that recordings leave out, nobody knows the keys.
    Late,
}

impl Resent {
    /// A client sends a batch that failed before.
    pub(super) fn returns(&mut self, client: NodeId) {
        self.returning.push(client);
    }

    /// A client got the ack for a batch, or the request failed.
    pub(super) fn answered(&mut self, client: NodeId, acknowledged: bool) {
        if let Some(oldest) = self.recent.iter_mut().find(|batch| batch.client == client && batch.acknowledged.is_none()) {
            oldest.acknowledged = Some(acknowledged);
        }
    }

    /// Compares a batch that the leader has just appended with those before it.
    pub(super) fn append(&mut self, client: NodeId, batch: &RecordBatch, log: &Log) -> Option<Found> {
        let Records::Sent(sent) = &batch.records else { return None };
        let returning = self.returning.iter().position(|other| *other == client).map(|at| self.returning.remove(at));
        if batch.producer_id >= 0 {
            return None;
        }
        let stored = OffsetRange { epoch: batch.leader_epoch, from: batch.base_offset, to: batch.next_offset() };
        let ((first_ms, latest_ms), comes_again) = (sent.timestamps_ms(), returning.is_some());
        let new = Batch { client, stored, crc: sent.crc(), first_ms, latest_ms, comes_again, acknowledged: None };
        let found = self.find(&new, batch, log);
        if self.recent.len() == MOST {
            self.recent.pop_front();
        }
        self.recent.push_back(new);
        found
    }

    fn find(&mut self, new: &Batch, batch: &RecordBatch, log: &Log) -> Option<Found> {
        let own = || self.recent.iter().filter(|old| old.client == new.client);
        // What a cut link held back can also come behind what was sent in its place.
        let is_same = |old: &&Batch| {
            let is_one_of_two = if new.comes_again { !old.comes_again && old.acknowledged != Some(true) } else { old.comes_again };
            is_one_of_two && (old.crc, old.first_ms) == (new.crc, new.first_ms)
        };
        // Some clients put records that came later into the batch as well.
        let is_within = |old: &&Batch| old.acknowledged == Some(false) && new.first_ms <= old.first_ms && old.latest_ms <= new.latest_ms;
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
            return Some(Found::Twice(twice));
        }
        let keys = batch.known_keys();
        let shares_key = |old: &Batch| {
            let known = log.batches(old.stored.from, old.stored.to).next().and_then(|old| old.known_keys());
            keys.as_ref().zip(known).is_none_or(|(keys, known)| keys.iter().any(|key| known.contains(key)))
        };
        let is_late = new.comes_again && own().any(|old| old.first_ms > new.latest_ms && shares_key(old));
        is_late.then_some(Found::Late)
    }
}
