//! Tells the records that compaction has rightly removed from those that it has lost.

use super::records::Records;
use crate::kafka::log::Log;
use crate::kafka::record::RecordBatch;
use crate::ledger::record_set::{OffsetAndEpoch, RecordSet};
use std::rc::Rc;

/// The keys of a compacted partition's records.
#[derive(Default)]
pub(super) struct Compaction {
    /// The positions of the stored records of each key that has several, in their order.
    pub(super) versions: Vec<Vec<OffsetAndEpoch>>,
    /// The records without a key. Compaction discards them although nothing replaces them.
    without_key: RecordSet,
    /// The records that are followed by an aborted record with the same key, which the log takes for committed.
    followed_by_aborted: RecordSet,
    /// The latest records of their keys that a leader has removed in favour of a record which was lost afterwards.
    pub(super) replaced_by_lost: RecordSet,
    /// The records that are [lost in](Compaction::lost_in) the leader's log.
    pub(super) lost: RecordSet,
}

impl Compaction {
    /// `revived` holds the records that the log has committed although their producer has not.
    pub(super) fn new(records: &Records, partition: i32, stored: &RecordSet, revived: &RecordSet) -> Compaction {
        let mut followed_by_aborted = RecordSet::default();
        if !revived.is_empty() {
            let in_log = records.versions(partition, &stored.ranges().chain(revived.ranges()).collect());
            let pairs = in_log.iter().flat_map(|versions| versions.windows(2));
            pairs.filter(|pair| revived.has(pair[1])).for_each(|pair| followed_by_aborted.add(pair[0]));
        }
        Compaction {
            versions: records.versions(partition, &stored.without(revived)),
            followed_by_aborted,
            without_key: records.without_key(partition),
            ..Compaction::default()
        }
    }

    /// Returns those of `records` that no later record has replaced. `removed` are the records that leaders have removed. The leader may
    /// have compacted its `log` further while it was a follower.
    pub(super) fn unreplaced(&self, records: &RecordSet, removed: &RecordSet, log: Option<&Log>) -> RecordSet {
        let mut kept = records.without(removed);
        if let Some(log) = log {
            kept = kept.iter().filter(|position| !is_compacted_in(log, position.offset)).map(Into::into).collect();
        }
        [&self.without_key, &self.lost].into_iter().for_each(|unreplaced| kept.add_all(&records.intersection(unreplaced)));
        kept
    }

    /// The unread latest records of the keys of which a group has `read` an earlier one. Compaction removes such a record only if it is a
    /// tombstone, and a group that misses it keeps the deleted value for good.
    pub(super) fn unread_updates(&self, read: &RecordSet) -> RecordSet {
        let known_keys = self.versions.iter().filter(|versions| versions.iter().any(|version| read.has(*version)));
        known_keys.filter_map(|versions| versions.last().copied()).filter(|last| !read.has(*last)).map(Into::into).collect()
    }

    /// The `removed` records that are the latest of a key with several. Each is a tombstone that a follower may have missed, or is lost.
    pub(super) fn removed_latest(&self, removed: &RecordSet) -> RecordSet {
        self.versions.iter().filter_map(|versions| versions.last().copied()).filter(|last| removed.has(*last)).map(Into::into).collect()
    }

    /// The `acknowledged` records that are the latest of their key, and that `log` lacks after compaction. That is normal only for a
    /// tombstone that has taken all earlier values with it. A follower that has missed a tombstone keeps such a value, and one that has
    /// missed an abort marker lets the aborted record replace a committed one. A record can also be gone together with its replacement.
    /// `removed` are the records that leaders have removed. After an unclean election, `log` may never have reached their offsets.
    pub(super) fn lost_in(&self, log: &Log, replicas: &[&Log], removed: &RecordSet, acknowledged: RecordSet) -> RecordSet {
        let (mut latest, mut with_wrong_value) = (acknowledged.without(&self.without_key), self.followed_by_aborted.clone());
        let mut needed = self.replaced_by_lost.clone();
        for (last, earlier) in self.versions.iter().filter_map(|versions| versions.split_last()) {
            earlier.iter().for_each(|version| latest.remove((*version).into()));
            if earlier.iter().any(|version| version.offset >= log.start_offset() && !is_compacted_in(log, version.offset)) {
                with_wrong_value.add(*last);
            }
            if removed.has(*last)
                && earlier.iter().any(|version| version.offset >= log.start_offset() && batch_with(log, *version).is_some())
            {
                needed.add(*last);
            }
        }
        let has_value = |position: OffsetAndEpoch| {
            let batches = replicas.iter().filter_map(|log| batch_with(log, position));
            batches.flat_map(|batch| batch.digests_by_offset()).any(|(at, digest)| at == position.offset && !digest.is_tombstone())
        };
        let missing = latest.iter().filter(|position| position.offset < log.end_offset() && is_compacted_in(log, position.offset));
        let undone = missing.filter(|position| with_wrong_value.has(*position) || has_value(*position));
        let needed = latest.intersection(&needed).within(log.start_offset()..i64::MAX);
        undone.chain(needed.iter().filter(|position| batch_with(log, *position).is_none())).map(Into::into).collect()
    }

    /// The records that a broker lacked when it became the leader in one of these `epochs`. Each was the latest record of its key at that
    /// time, and the broker's `log` still has an older value of the key.
    pub(super) fn missed_by_leader(&self, log: &Log, epochs: &[i32]) -> RecordSet {
        let mut missed = RecordSet::default();
        for versions in &self.versions {
            let Some(oldest) = versions.iter().position(|version| batch_with(log, *version).is_some()) else { continue };
            for (index, version) in versions.iter().enumerate().skip(oldest) {
                let was_latest = |epoch: &i32| version.epoch < *epoch && versions.get(index + 1).is_none_or(|next| next.epoch >= *epoch);
                if epochs.iter().any(was_latest) && version.offset < log.end_offset() && is_compacted_in(log, version.offset) {
                    missed.add(*version);
                }
            }
        }
        missed
    }
}

/// Whether a log has no record at an offset that lies after its start.
fn is_compacted_in(log: &Log, offset: i64) -> bool {
    offset >= log.start_offset() && !log.batches(offset, offset + 1).flat_map(|batch| batch.iter()).any(|(at, _)| at == offset)
}

/// The batch in which a log holds this record.
fn batch_with(log: &Log, OffsetAndEpoch { epoch, offset }: OffsetAndEpoch) -> Option<&Rc<RecordBatch>> {
    log.batches(offset, offset + 1).find(|batch| batch.leader_epoch == epoch && batch.iter().any(|(at, _)| at == offset))
}
