//! Offsets that were committed in a transaction and wait for its end (OffsetMetadataManager.pendingTransactionalOffsets).

use super::coordinator::GroupCoordinator;
use super::effects::{AppendId, AppendPurpose, PendingAppend};
use crate::record::TopicPartition;
use crate::record::coordinator::CommittedOffset;
use crate::sim::SortedMap;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::rc::Rc;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct PendingOffset {
    /// The partition of `__consumer_offsets` that stores the offset.
    stored_in: i32,
    producer_id: i64,
    pub(super) group: Rc<str>,
    pub(super) partition: TopicPartition,
    pub(super) committed: CommittedOffset,
    /// Whether a later non-transactional commit has superseded this offset.
    outdated: bool,
}

/// The offsets of all open transactions. A `Vec` is enough because there are few, and usually none.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct PendingOffsets {
    open: Vec<PendingOffset>,
    /// What the latest marker of each producer had committed in a log that was loaded, by that log's partition and the producer id.
    loaded_commits: SortedMap<(i32, i64), OffsetsByGroup>,
}

pub(super) type OffsetsByGroup = SortedMap<Rc<str>, Vec<(TopicPartition, i64)>>;

impl PendingOffsets {
    pub(super) fn add(
        &mut self,
        stored_in: i32,
        producer_id: i64,
        group: &Rc<str>,
        partition: &TopicPartition,
        committed: CommittedOffset,
    ) {
        self.open.retain(|p| (p.producer_id, &p.group, &p.partition) != (producer_id, group, partition));
        let (group, partition) = (group.clone(), partition.clone());
        self.open.push(PendingOffset { stored_in, producer_id, group, partition, committed, outdated: false });
    }

    /// Updates a partition's pending offsets after a non-transactional write. A commit marks them as outdated, and a deletion drops them.
    pub(super) fn on_offset_written(&mut self, group: &Rc<str>, partition: &TopicPartition, deleted: bool) {
        for pending in self.open.iter_mut().filter(|p| p.group == *group && p.partition == *partition) {
            pending.outdated = true;
        }
        if deleted {
            self.open.retain(|p| p.group != *group || p.partition != *partition);
        }
    }

    /// Whether the group has a pending offset for `partition`, or for any partition if it is `None`.
    pub(super) fn has_pending(&self, group: &Rc<str>, partition: Option<&TopicPartition>) -> bool {
        self.open.iter().any(|p| p.group == *group && partition.is_none_or(|partition| p.partition == *partition))
    }

    /// Removes the pending offsets of a deleted group and returns their partitions.
    pub(super) fn remove_group(&mut self, group: &Rc<str>) -> BTreeSet<TopicPartition> {
        let partitions = self.open.iter().filter(|p| p.group == *group).map(|p| p.partition.clone()).collect();
        self.open.retain(|p| p.group != *group);
        partitions
    }

    /// Ends a transaction and returns the offsets that take effect if it commits.
    pub(super) fn end(&mut self, stored_in: i32, producer_id: i64) -> Vec<PendingOffset> {
        let is_its = |p: &PendingOffset| p.stored_in == stored_in && p.producer_id == producer_id;
        let ended = self.open.iter().filter(|p| is_its(p) && !p.outdated).cloned().collect();
        self.open.retain(|p| !is_its(p));
        ended
    }

    pub(super) fn unload(&mut self, stored_in: i32) {
        self.open.retain(|p| p.stored_in != stored_in);
        self.loaded_commits.retain(|(partition, _), _| *partition != stored_in);
    }

    pub(super) fn on_marker_loaded(&mut self, stored_in: i32, producer_id: i64, committed: OffsetsByGroup) {
        self.loaded_commits.insert((stored_in, producer_id), committed);
    }

    /// Takes the offsets that the producer's latest marker had committed when the log was loaded.
    pub(super) fn take_loaded_commit(&mut self, stored_in: i32, producer_id: i64) -> OffsetsByGroup {
        self.loaded_commits.remove(&(stored_in, producer_id)).unwrap_or_default()
    }
}

impl GroupCoordinator {
    /// Registers a transaction marker that the broker has appended. The transaction's offsets take effect when
    /// [`GroupCoordinator::append_done`] is called with the returned id.
    pub(crate) fn end_transaction(&mut self, partition: i32, producer_id: i64, commit: bool) -> AppendId {
        self.next_append += 1;
        let id = AppendId(self.next_append);
        let purpose = AppendPurpose::EndTransaction { producer_id, commit };
        self.pending.insert(id, PendingAppend { partition, group: Rc::from(""), purpose });
        id
    }
}
