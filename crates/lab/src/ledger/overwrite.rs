//! Keeps lost records apart from new ones that take their offsets within the same leader epoch.
//!
//! That happens in ZooKeeper mode if a leader loses the end of its log while no controller is running, because the next controller finds the
//! leader alive and elects no new one (`KafkaController.onControllerFailover`). It also happens when a new topic takes the name of
//! one that the controllers have lost. The lost records then get a negative epoch, which no log has.

use crate::kafka::fact::Fact;
use crate::kafka::record::{OffsetRange, TopicPartition};
use crate::ledger::record_set::{OffsetAndEpoch, RecordSet};
use crate::sim::{EPOCH, Micros, SECOND};
use std::collections::BTreeSet;

/// Leaves the other negative epochs to the records of topics that the controllers have lost.
const MAX_SECONDS: i32 = i32::MAX / 2;
/// How far the epochs of a lost topic's records are moved when a new topic takes its name.
const FORMER_TOPIC_EPOCHS: i32 = 1 << 16;

/// An append that may take the position of an earlier record or marker.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Overwrite {
    /// The offsets of the leader epoch from the append on. The leader has lost all that it had written there.
    pub(crate) offsets: OffsetRange,
    /// The epoch that the lost records get. For an append, it is the second of the append, counted from `i32::MIN`.
    former_epoch: i32,
}

impl Overwrite {
    /// Returns `None` if the fact is no append.
    pub(crate) fn of(at: Micros, fact: &Fact) -> Option<(&TopicPartition, Overwrite)> {
        let (Fact::Appended { partition, base_offset: from, leader_epoch, .. }
        | Fact::MarkerAppended { partition, offset: from, leader_epoch, .. }) = fact
        else {
            return None;
        };
        Some((partition, Overwrite::by_append(at, *leader_epoch, *from)))
    }

    pub(crate) fn by_append(at: Micros, epoch: i32, from: i64) -> Overwrite {
        let former_epoch = i32::MIN + ((at - EPOCH) / SECOND).clamp(0, MAX_SECONDS.into()) as i32;
        Overwrite { offsets: OffsetRange { epoch, from, to: i64::MAX }, former_epoch }
    }

    /// Returns the overwrites with which a new topic takes all positions of a lost one. They must be applied in this order.
    pub(crate) fn of_lost_topic(written: &RecordSet) -> Vec<Overwrite> {
        let epochs: BTreeSet<i32> = written.ranges().map(|range| range.epoch).filter(|epoch| *epoch > i32::MIN + MAX_SECONDS).collect();
        let of_epoch =
            |epoch| Overwrite { offsets: OffsetRange { epoch, from: 0, to: i64::MAX }, former_epoch: epoch - FORMER_TOPIC_EPOCHS };
        epochs.into_iter().map(of_epoch).collect()
    }

    pub(crate) fn rename(&self, position: &mut OffsetAndEpoch) {
        if position.epoch == self.offsets.epoch && position.offset >= self.offsets.from {
            position.epoch = self.former_epoch;
        }
    }

    /// Renames the records of one batch. A log loses only whole batches.
    pub(crate) fn rename_batch(&self, batch: &mut OffsetRange) {
        if batch.epoch == self.offsets.epoch && batch.from >= self.offsets.from {
            batch.epoch = self.former_epoch;
        }
    }

    pub(crate) fn rename_all(&self, records: &mut RecordSet) {
        let former = records.intersection(&RecordSet::from_iter([self.offsets]));
        records.remove(self.offsets);
        former.ranges().for_each(|range| records.add(OffsetRange { epoch: self.former_epoch, ..range }));
    }
}

impl OffsetAndEpoch {
    /// The beginning of the second in which a new record took this position, or `None` if none has.
    pub(crate) fn overwritten_at(self) -> Option<Micros> {
        (self.epoch <= i32::MIN + MAX_SECONDS).then(|| EPOCH + Micros::from(self.epoch - i32::MIN) * SECOND)
    }
}
