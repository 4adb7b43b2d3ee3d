//! What has been written to one partition, and who has read it.

use super::groups::{GroupProgress, UngroupedReads};
use super::transactions::Transactions;
use crate::kafka::fact::Fact;
use crate::kafka::protocol::Isolation;
use crate::kafka::record::{OffsetRange, RecordDigest};
use crate::ledger::record_set::{OffsetAndEpoch, RecordSet};
use crate::sim::{NodeId, SortedMap};
use crate::world::account::history::FactAt;
use std::collections::BTreeSet;
use std::ops::Range;
use std::rc::Rc;

#[derive(Clone, Debug, Default)]
pub(super) struct PartitionAudit {
    pub(super) appended: RecordSet,
    /// Like `appended`, with the transaction markers.
    pub(super) written: RecordSet,
    pub(super) acknowledged: RecordSet,
    pub(super) read: RecordSet,
    /// The acknowledgements that name the position of another record, each with that position.
    pub(super) mistaken_acks: Vec<(RecordDigest, OffsetAndEpoch, FactAt)>,
    pub(super) assumed_stored: Vec<AssumedRecord>,
    /// The records of external clients that have no digest.
    pub(super) unidentified: RecordSet,
    pub(super) transactions: Transactions,
    /// Each advance of the log start offset, as the number of its fact and all records that were removed by then. Offsets would not do,
    /// because a log that loses its start offset in a crash can use them again.
    pub(super) removals: Vec<(u64, RecordSet)>,
    pub(super) high_watermark: i64,
    /// The records that `read_committed` consumers have read, or `read_committed` share groups have acquired.
    pub(super) committed_reads: RecordSet,
    /// The offsets that the fetches of these readers have covered. Their epoch is always 0.
    pub(super) committed_offsets: RecordSet,
    /// The records and the fact of each such read, in partitions that have transactions.
    pub(super) committed_read_facts: Vec<(OffsetRange, FactAt)>,
    /// The records that a leader has removed by compaction.
    pub(super) compacted: RecordSet,
    /// The same for each compaction, with the number of its fact.
    pub(super) compactions: Vec<(u64, RecordSet)>,
    /// Whether a leader has taken a batch for a duplicate. Only then can an acknowledgement be mistaken.
    pub(super) has_found_duplicate: bool,
    /// Whether the leader lacks records of its own epoch. Otherwise, an append at a used position comes from the leader of a deleted topic.
    pub(super) has_leader_lost_records: bool,
    /// The brokers that have led the partition, each with its leader epochs. Any other broker that appends to the partition still
    /// leads a deleted topic of the same name.
    pub(super) leaders: SortedMap<NodeId, Vec<i32>>,
    /// What each producer has written to such a broker, and the part of it that was acknowledged.
    pub(super) misdirected: SortedMap<NodeId, RecordSet>,
    pub(super) misdirected_acks: RecordSet,
    /// The first position of each series that a leader has written for the second time.
    pub(super) overwritten: Vec<OffsetAndEpoch>,
    pub(super) groups: SortedMap<Rc<str>, GroupProgress>,
    /// What each consumer outside of all groups has read. It may turn out to commit for one.
    pub(super) reads_without_group: SortedMap<NodeId, UngroupedReads>,
    /// The numbers of the facts in which a simulated consumer with `auto.offset.reset=latest` has reset its position.
    pub(super) starts_with_latest: BTreeSet<u64>,
    /// The clients that have closed, restarted or disconnected, and have not returned to the partition since.
    pub(super) departed: BTreeSet<NodeId>,
}

/// A record that its producer has reported as delivered, although the leader did not have it.
#[derive(Clone, Copy, Debug)]
pub(super) struct AssumedRecord {
    pub(super) digest: Option<RecordDigest>,
    /// The offset of the later batch that was acknowledged.
    pub(super) next_offset: i64,
    pub(super) is_transactional: bool,
    pub(super) is_certain: bool,
    pub(super) when: FactAt,
}

impl PartitionAudit {
    /// Whether a consumer, or its group, has read some of these records before.
    pub(super) fn is_reread(&self, node: NodeId, ranges: &[OffsetRange]) -> bool {
        let of_groups = self.groups.values().filter(|progress| progress.members.contains(&node)).map(|progress| &progress.read);
        let mut read = of_groups.chain(self.reads_without_group.get(&node).map(|reads| &reads.records));
        read.any(|read| ranges.iter().any(|range| read.overlaps(*range)))
    }

    pub(super) fn on_disconnected(&mut self, node: NodeId, when: FactAt) {
        self.groups.iter_mut().for_each(|(_, progress)| progress.on_disconnected(node, when));
        self.reads_without_group.get_mut(&node).into_iter().for_each(UngroupedReads::on_disconnected);
        self.departed.insert(node);
    }

    pub(super) fn on_compacted(&mut self, removed: RecordSet, when: FactAt) {
        self.compacted.add_all(&removed);
        self.compactions.push((when.fact, removed));
    }

    /// Whether compaction had removed a record before the fact with this number.
    pub(super) fn was_compacted_before(&self, record: OffsetAndEpoch, fact: u64) -> bool {
        self.compactions.iter().any(|(number, removed)| *number < fact && removed.has(record))
    }

    /// Handles an advance of a leader's log start offset to `offset`. A deposed leader cleans only its own log.
    pub(super) fn on_removed(&mut self, leader: NodeId, offset: i64, when: FactAt) {
        let epoch = self.leaders.get(&leader).and_then(|epochs| epochs.last());
        if self.leaders.values().any(|epochs| epochs.last() > epoch) {
            return;
        }
        let mut removed = self.removed_before(u64::MAX);
        removed.add_all(&self.written.within(0..offset));
        self.removals.push((when.fact, removed));
    }

    /// The records that retention or `delete-records` had removed before the fact with this number.
    pub(super) fn removed_before(&self, fact: u64) -> RecordSet {
        self.removals.iter().rfind(|(number, _)| *number < fact).map(|(_, removed)| removed.clone()).unwrap_or_default()
    }

    pub(super) fn on_position(&mut self, node: NodeId, offset: i64, when: FactAt) {
        if self.departed.remove(&node) {
            self.reads_without_group.get_mut(&node).into_iter().for_each(|reads| reads.on_reconnected(offset));
        }
        self.groups.iter_mut().for_each(|(_, progress)| progress.on_position(node, offset, when));
        if !self.groups.values().any(|progress| progress.members.contains(&node)) {
            self.reads_without_group.entry(node).or_default().on_position(offset, when, &self.appended);
        }
    }

    pub(super) fn on_lookup(&mut self, node: NodeId, offset: i64) {
        self.groups.iter_mut().for_each(|(_, progress)| progress.on_lookup(node, offset));
        self.reads_without_group.get_mut(&node).into_iter().for_each(|reads| reads.on_lookup(offset));
    }

    pub(super) fn on_read(&mut self, node: NodeId, when: FactAt, fact: &Fact) {
        let Fact::RecordsRead { topic_id, first_offset, last_offset, ranges, isolation, .. } = fact else { return };
        ranges.iter().for_each(|range| self.read.add(*range));
        // The member of a share group has no position of its own, and gets its records in any order.
        if topic_id.is_none() {
            return;
        }
        self.departed.remove(&node);
        if *isolation == Isolation::LastStable {
            self.on_committed_read(ranges, self.fetch_offset(node, *first_offset)..last_offset + 1, when);
        }
        self.groups.iter_mut().for_each(|(_, progress)| progress.on_read(node, ranges, when));
        if !self.groups.values().any(|progress| progress.members.contains(&node)) {
            self.reads_without_group.entry(node).or_default().add(ranges, when, &self.appended);
        }
    }

    /// The offset of the fetch whose first readable record is at `first`. Aborted records can lie between the two.
    fn fetch_offset(&self, node: NodeId, first: i64) -> i64 {
        let group = self.groups.values().find(|progress| progress.members.contains(&node) && progress.start.is_some());
        let position = group.map(|progress| progress.position).or_else(|| self.reads_without_group.get(&node)?.position);
        position.map_or(first, |position| position.min(first))
    }

    pub(super) fn running_groups(&self, is_subscribed: &impl Fn(&Rc<str>) -> bool) -> impl Iterator<Item = (&Rc<str>, &GroupProgress)> {
        self.groups
            .iter()
            .filter(|(group, progress)| progress.is_running(&self.departed) || (progress.was_assigned && is_subscribed(group)))
    }

    /// Handles records that a broker has given to a `read_committed` reader. The reader has now passed `offsets`.
    pub(super) fn on_committed_read(&mut self, ranges: &[OffsetRange], offsets: Range<i64>, when: FactAt) {
        ranges.iter().for_each(|range| self.committed_reads.add(*range));
        self.committed_offsets.add(OffsetRange { epoch: 0, from: offsets.start, to: offsets.end });
        if !self.transactions.batches.is_empty() {
            self.committed_read_facts.extend(ranges.iter().map(|range| (*range, when)));
        }
    }
}
