//! Follows a group through a partition: which records it has read, where it stands, and what its transactions have committed.

use super::prefetch::{Interruption, Prefetch};
use crate::kafka::record::OffsetRange;
use crate::ledger::record_set::{OffsetAndEpoch, RecordSet};
use crate::sim::NodeId;
use crate::world::account::history::FactAt;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::rc::Rc;

/// Most groups use no transactions, and then their commits are never looked at. One is enough to raise a doubt.
const MAX_PLAIN_COMMITS: usize = 100;

/// A transaction's commit of the group's offset.
#[derive(Clone, Debug)]
pub(super) struct TransactionalCommit {
    pub(super) producer_id: i64,
    /// The committed offset before and after.
    pub(super) offsets: Range<i64>,
    pub(super) when: FactAt,
    /// The number of the fact that reports the latest read of the first newly committed record.
    pub(super) read_in: Option<u64>,
    /// The offset at which the owner's uninterrupted reading began.
    pub(super) reading_from: i64,
    /// Whether an earlier transaction had already committed beyond `reading_from` when that reading began.
    pub(super) is_reread: bool,
    /// Whether the previous commit came from another producer.
    pub(super) follows_other_producer: bool,
}

impl TransactionalCommit {
    /// The first record that the commit passes. If it passes none, this is the one before its offset, which may have been processed again.
    pub(super) fn first_input(&self) -> Range<i64> {
        let first = if self.offsets.is_empty() { (self.offsets.end - 1).max(0) } else { self.offsets.start };
        first..first + 1
    }

    /// Whether this commit is about the input that the `earlier` one has passed: it goes no further, or the group has read that again.
    pub(super) fn takes_up(&self, earlier: &TransactionalCommit, progress: &GroupProgress) -> bool {
        let has_gone_back = || progress.rewinds.iter().any(|rewind| (earlier.when.fact..self.when.fact).contains(rewind));
        self.when.fact > earlier.when.fact
            && self.offsets.end > earlier.offsets.start
            && (self.offsets.end <= earlier.offsets.end || (self.reading_from <= earlier.offsets.start && has_gone_back()))
    }
}

/// The offsets that a reader's position has jumped over.
#[derive(Clone, Debug, Default)]
pub(super) struct Jumps(pub(super) Vec<(Range<i64>, FactAt)>);

impl Jumps {
    pub(super) fn latest_over(&self, offset: i64) -> Option<FactAt> {
        self.0.iter().rfind(|(offsets, _)| offsets.contains(&offset)).map(|(_, when)| *when)
    }
}

/// The records that a reader has read, in the order of their first reads.
#[derive(Clone, Debug, Default)]
pub(super) struct ReadOrder(pub(super) Vec<OffsetRange>);

impl ReadOrder {
    /// Adds those of `ranges` that are not in `read` yet.
    fn add(&mut self, ranges: &[OffsetRange], read: &RecordSet) {
        for range in RecordSet::from_iter(ranges.iter().copied()).without(read).ranges() {
            match self.0.last_mut().filter(|last| (last.epoch, last.to) == (range.epoch, range.from)) {
                Some(last) => last.to = range.to,
                None => self.0.push(range),
            }
        }
    }

    /// Each record's place in this order. A record that the reader had chosen to pass, and for which it has gone back, has its place in the
    /// log. A reader that continues after `lost` records has not chosen to pass those that replace them.
    pub(super) fn ranks(&self, jumps: &Jumps, lost: &RecordSet) -> BTreeMap<OffsetAndEpoch, i32> {
        let mut ranks = BTreeMap::new();
        for (index, &OffsetRange { epoch, from, to }) in self.0.iter().enumerate() {
            // Overwritten records have a negative epoch, which says nothing about their place in the log.
            let is_later = |other: &OffsetRange| from < other.from && (epoch == other.epoch || (0..other.epoch).contains(&epoch));
            let first_later = self.0[..index].iter().position(is_later);
            let lost_before = first_later.and_then(|later| self.0[..later].last()).filter(|before| lost.overlaps(**before));
            let chosen_from = lost_before.map_or(0, |before| before.to);
            for offset in from..to {
                let was_passed = offset < self.0[0].from || jumps.latest_over(offset).is_some();
                let passed_by = first_later.filter(|_| was_passed && offset >= chosen_from);
                // The even ranks lie between the ranges.
                ranks.insert(OffsetAndEpoch { epoch, offset }, passed_by.map_or(2 * index + 1, |later| 2 * later) as i32);
            }
        }
        ranks
    }
}

/// A fetch by a consumer outside of all groups, and what that consumer did before its next one.
#[derive(Clone, Debug)]
struct UngroupedFetch {
    ranges: Rc<[OffsetRange]>,
    when: FactAt,
    has_disconnected: bool,
    /// The offset that the consumer has looked up and continued at.
    lookup: Option<i64>,
}

/// What a consumer outside of all groups has read.
#[derive(Clone, Debug, Default)]
pub(super) struct UngroupedReads {
    pub(super) records: RecordSet,
    pub(super) order: ReadOrder,
    fetches: Vec<UngroupedFetch>,
    pub(super) first_position: Option<(i64, FactAt)>,
    pub(super) position: Option<i64>,
    /// The records that the consumer has passed by moving its position forward.
    pub(super) passed: RecordSet,
    pub(super) jumps: Jumps,
    /// The last offset that the consumer had fetched when it disconnected, if it did not go back to its first one afterwards.
    fetched_before_restart: Option<i64>,
    /// Whether the consumer has read a deleted topic with the same name. It is then expected to read the new one from its beginning.
    has_read_former_topic: bool,
}

impl UngroupedReads {
    pub(super) fn for_new_topic() -> UngroupedReads {
        UngroupedReads { has_read_former_topic: true, ..UngroupedReads::default() }
    }

    pub(super) fn add(&mut self, ranges: &Rc<[OffsetRange]>, when: FactAt, appended: &RecordSet) {
        if let Some(first) = ranges.first() {
            self.on_position(first.from, when, appended);
        }
        self.order.add(ranges, &self.records);
        ranges.iter().for_each(|range| self.records.add(*range));
        self.fetches.push(UngroupedFetch { ranges: ranges.clone(), when, has_disconnected: false, lookup: None });
        self.position = ranges.last().map(|last| last.to).or(self.position);
    }

    pub(super) fn on_position(&mut self, offset: i64, when: FactAt, appended: &RecordSet) {
        self.first_position.get_or_insert((offset, when));
        let from = self.position.replace(offset).unwrap_or(if self.has_read_former_topic { 0 } else { offset });
        if from < offset {
            self.passed.add_all(&appended.within(from..offset));
            self.jumps.0.push((from..offset, when));
        }
    }

    pub(super) fn on_disconnected(&mut self) {
        if let Some(latest) = self.fetches.last_mut() {
            latest.has_disconnected = true;
        }
    }

    pub(super) fn on_lookup(&mut self, offset: i64) {
        if let Some(latest) = self.fetches.last_mut() {
            latest.lookup = Some(offset);
        }
    }

    /// Handles the first position after a disconnect.
    pub(super) fn on_reconnected(&mut self, offset: i64) {
        self.fetched_before_restart = self.records.within(0..offset).last().map(|last| last.offset);
    }

    /// Forgets a first position that turns out to be out of range.
    pub(super) fn on_out_of_range(&mut self) {
        if self.fetches.is_empty() && self.first_position.is_some_and(|(offset, _)| Some(offset) == self.position) {
            (self.first_position, self.position) = (None, None);
        }
    }

    /// The records that were read before the fact with this number.
    pub(super) fn before(&self, fact: u64) -> RecordSet {
        self.fetches.iter().take_while(|fetch| fetch.when.fact < fact).flat_map(|fetch| fetch.ranges.iter().copied()).collect()
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct GroupProgress {
    /// The consumers to which the partition has been assigned. The owner is the last. A member stays when its session expires, because it
    /// goes on reading until it notices.
    pub(super) members: Vec<NodeId>,
    /// All consumers that have ever been members.
    pub(super) all_members: BTreeSet<NodeId>,
    pub(super) was_assigned: bool,
    /// Whether a coordinator has found the group empty since the latest assignment.
    pub(super) is_empty: bool,
    /// Whether the owner has assigned the partition itself.
    pub(super) is_manual: bool,
    /// Whether this is a share group. Its leader keeps its position, so it has no owner and no commits.
    pub(super) is_share_group: bool,
    /// Whether a member also read the partition for another group, so that reads cannot be attributed.
    pub(super) has_shared_member: bool,
    /// The group's first position. Earlier records are not expected to be read.
    pub(super) start: Option<i64>,
    /// The number of the fact that gave the group its first position.
    pub(super) started_in: u64,
    /// The records before the first position that a truncation has removed. `start` has moved back to the truncation.
    pub(super) before_start: RecordSet,
    /// The offset at which the group continues.
    pub(super) position: i64,
    pub(super) read: RecordSet,
    /// Empty for a share group, which has no order.
    pub(super) order: ReadOrder,
    /// The records that were first read after a transaction had committed past them, and that no transaction has committed since.
    pub(super) read_after_commit: RecordSet,
    /// What each presumed member has read: a consumer that only the offset of a transaction connects to the group. If there is any,
    /// `None` has the reads of all other members.
    pub(super) presumed_reads: BTreeMap<Option<NodeId>, RecordSet>,
    pub(super) jumps: Jumps,
    /// The fact numbers of the reads that began below the end of the previous one.
    pub(super) rewinds: Vec<u64>,
    /// The offsets from the end of the log at each deletion of the group to its next position. The last range can still be open.
    pub(super) while_deleted: Vec<Range<i64>>,
    /// An operator's resets, each as its offset and what the group had read by then.
    pub(super) resets: Vec<(i64, RecordSet)>,
    /// Whether two consumers may have read the same record.
    pub(super) has_overlapping_readers: bool,
    /// The last offset that an external member had fetched when the group began anew without a commit, unless it was read again.
    pub(super) fetched_before_restart: Option<i64>,
    pub(super) prefetch: Prefetch,
    pub(super) transactional_commits: Vec<TransactionalCommit>,
    /// The commits outside of transactions that have moved the offset forward. Their producer id is -1.
    pub(super) plain_commits: Vec<TransactionalCommit>,
    /// The offset that an operator has asked to commit while the group had no consumer.
    requested_reset: Option<i64>,
    /// Whether the latest commit moved the offset back, while the partition's new owner had not fetched yet. The admin client of
    /// KafkaJS resets offsets in that way.
    pub(super) is_reset_by_member: bool,
    /// Whether the owner has disconnected since its latest read.
    is_owner_gone: bool,
    /// The number of the fact since which the group has been empty or its owner has been gone.
    left_in: Option<u64>,
    /// Whether the owner has not shown its position since its latest assignment.
    awaits_position: bool,
    /// The latest committed offset, with the producer id if a transaction committed it.
    committed: Option<(i64, Option<i64>)>,
    /// The offset that the coordinator has for the partition. It can be that of a deleted topic with the same name.
    pub(super) stored_commit: Option<i64>,
    /// The end of the records that the group has fetched and then committed. A commit does not confirm records that are fetched
    /// after it. An operator's reset does not change this offset.
    confirmed_to: Option<i64>,
    /// The owner's latest read: the reader, and the end of the read.
    last_read: Option<(NodeId, i64)>,
    reading_from: i64,
    is_reread: bool,
    /// The offsets that have been read and not committed, each with the fact number of their latest read.
    uncommitted_reads: VecDeque<(Range<i64>, u64)>,
}

impl GroupProgress {
    fn starting_at(offset: i64) -> GroupProgress {
        GroupProgress { start: Some(offset), position: offset, ..GroupProgress::default() }
    }

    /// The progress of a group that is expected to read from `offset` on.
    pub(super) fn assigned_at(offset: i64) -> GroupProgress {
        GroupProgress { was_assigned: true, ..GroupProgress::starting_at(offset) }
    }

    /// The group's progress in a partition that is added to the topic.
    pub(super) fn in_new_partition(&self) -> GroupProgress {
        let is_deleted = self.while_deleted.last().is_some_and(|offsets| offsets.end == i64::MAX);
        GroupProgress { while_deleted: Vec::from_iter(is_deleted.then_some(0..i64::MAX)), ..GroupProgress::assigned_at(0) }
    }

    fn committed_or_start(&self) -> Option<i64> {
        self.committed.map(|(offset, _)| offset).or(self.start)
    }

    pub(super) fn has_gone_back(&self) -> bool {
        !self.rewinds.is_empty()
    }

    /// Whether an operator has reset the group to `second` or below it, between its reads of `first` and `second`.
    pub(super) fn was_reset(&self, first: OffsetAndEpoch, second: OffsetAndEpoch) -> bool {
        self.resets.iter().any(|(to, read)| *to <= second.offset && read.has(first) && !read.has(second))
    }

    /// Whether the group has a consumer for the partition. A coordinator is not told when a consumer with `assign` closes.
    pub(super) fn is_running(&self, departed: &BTreeSet<NodeId>) -> bool {
        self.members.last().is_some_and(|owner| if self.is_manual { !departed.contains(owner) } else { !self.is_empty })
    }

    /// The progress of the same members in a new topic with the same name.
    pub(super) fn for_new_topic(&self) -> GroupProgress {
        GroupProgress { members: self.members.clone(), is_manual: self.is_manual, ..GroupProgress::assigned_at(0) }
    }

    /// The progress in a new topic with the same name, if the group is not running. Returns `None` if no committed offset is left.
    pub(super) fn with_stored_commit(&self) -> Option<GroupProgress> {
        Some(GroupProgress { stored_commit: Some(self.stored_commit?), ..GroupProgress::default() })
    }

    /// Makes a consumer that assigns its partitions itself the owner. `reads` is what it has read before its group was known.
    pub(super) fn adopt(&mut self, node: NodeId, reads: &UngroupedReads) {
        self.assign(node, false);
        self.is_manual = true;
        // An earlier process may have had a position, and ended before it got a record.
        if let Some((offset, when)) = reads.first_position.filter(|_| self.start.is_none()) {
            self.move_to(offset, when);
        }
        // The offsets of a transaction count only once its markers are written. The consumer may have closed or restarted by then.
        for fetch in &reads.fetches {
            self.on_read(node, &fetch.ranges, fetch.when);
            if fetch.has_disconnected {
                self.on_disconnected(node, fetch.when);
            }
            if let Some(offset) = fetch.lookup {
                self.on_lookup(node, offset);
            }
        }
        self.fetched_before_restart = self.fetched_before_restart.or(reads.fetched_before_restart);
    }

    /// The offsets that a consumer outside of the group must have read for it, if a transaction that began in the fact `began` commits
    /// `offset`. The offset counts only once the markers are written, so a member that has left meanwhile still explains it.
    pub(super) fn unexplained_offsets(&self, offset: i64, began: u64) -> Option<Range<i64>> {
        let had_left = self.left_in.is_some_and(|left_in| left_in < began);
        // What a former owner had fetched ahead does not explain the commit.
        let from = self.committed_or_start().filter(|_| had_left).unwrap_or(self.position);
        (!self.was_assigned || self.is_manual || (self.is_empty && had_left)).then_some(from..offset)
    }

    pub(super) fn presume_member(&mut self, node: NodeId) {
        self.presumed_reads.entry(None).or_insert_with(|| self.read.clone());
        self.presumed_reads.entry(Some(node)).or_default();
    }

    pub(super) fn on_empty(&mut self, when: FactAt) {
        self.is_empty = true;
        self.left_in.get_or_insert(when.fact);
    }

    pub(super) fn on_disconnected(&mut self, node: NodeId, when: FactAt) {
        if self.members.last() == Some(&node) {
            self.is_owner_gone = true;
            self.left_in.get_or_insert(when.fact);
            // A consumer with `assign` gets no new assignment that would show its restart.
            self.interrupt(if self.is_manual { Interruption::Rejoined } else { Interruption::Disconnected });
        }
    }

    pub(super) fn on_reset_requested(&mut self, offset: i64) {
        self.requested_reset = Some(offset).filter(|_| self.is_owner_gone || (self.is_empty && !self.is_manual));
    }

    /// Handles a consumer whose process has ended or begun.
    pub(super) fn on_new_process(&mut self, node: NodeId) {
        if self.members.last() == Some(&node) {
            self.interrupt(Interruption::Dropped);
        }
    }

    /// Notes that all that was fetched and not committed may be gone.
    fn interrupt(&mut self, interruption: Interruption) {
        self.prefetch.on_interruption(interruption, self.first_unconfirmed()..self.end_of_last_read());
    }

    /// The offset from which fetched records may not have been processed.
    fn first_unconfirmed(&self) -> i64 {
        self.confirmed_to.or(self.committed_or_start()).unwrap_or(0)
    }

    /// The uncommitted records that the group has fetched, and has to fetch again because it has gone back or got a new assignment.
    /// `next_fetch` is the owner's own position, which also shows a step back that has not led to a read.
    pub(super) fn pending_refetch(&self, next_fetch: Option<i64>) -> RecordSet {
        let position = if self.awaits_position { 0 } else { self.position.min(next_fetch.unwrap_or(i64::MAX)) };
        let committed = self.committed.map_or(0, |(offset, _)| offset).max(self.first_unconfirmed());
        self.read.within(position.max(committed)..i64::MAX)
    }

    fn end_of_last_read(&self) -> i64 {
        self.last_read.map_or(0, |(_, end)| end)
    }

    pub(super) fn assign(&mut self, node: NodeId, is_external: bool) {
        let is_other_owner = self.members.last() != Some(&node);
        if is_external && self.committed.is_none() && (self.is_empty || is_other_owner) {
            self.fetched_before_restart = self.last_read.map(|(_, end)| end - 1);
        }
        // The group of a consumer with `assign` is empty even while that consumer runs.
        if is_other_owner || (self.is_empty && !self.is_manual) {
            self.interrupt(Interruption::Reassigned);
        } else if self.is_owner_gone {
            self.interrupt(Interruption::Rejoined);
        }
        self.members.retain(|member| *member != node);
        self.members.push(node);
        self.all_members.insert(node);
        (self.awaits_position, self.left_in) = (is_external, None);
        (self.was_assigned, self.is_empty, self.is_manual, self.is_owner_gone) = (true, false, false, false);
    }

    /// Moves the position if `node` is the owner.
    pub(super) fn on_position(&mut self, node: NodeId, offset: i64, when: FactAt) {
        if self.members.last() == Some(&node) {
            // A client goes back to the first record that it has not passed to the application.
            let from = self.first_unconfirmed().max(if Some(offset) > self.committed_or_start() { offset } else { 0 });
            self.prefetch.on_interruption(Interruption::Dropped, from..self.position.min(self.end_of_last_read()));
            self.prefetch.on_position(offset);
            self.move_to(offset, when);
        }
    }

    /// Handles a consumer that continues at an offset which it has looked up. After a reset to `latest` or a `seekToEnd`, that can be the
    /// very offset at which its dropped buffer ended.
    pub(super) fn on_lookup(&mut self, node: NodeId, offset: i64) {
        if self.members.last() == Some(&node) {
            self.interrupt(Interruption::LookedUp);
            self.prefetch.on_position(offset);
        }
    }

    fn move_to(&mut self, offset: i64, when: FactAt) {
        self.while_deleted.last_mut().filter(|offsets| offsets.end == i64::MAX).into_iter().for_each(|offsets| offsets.end = offset);
        if self.start.is_none() {
            self.started_in = when.fact;
            // A group that resumes at the offset of a deleted topic has not chosen to leave out the earlier records.
            self.start = (self.stored_commit == Some(offset)).then_some(0);
        }
        if self.start.is_some() && offset > self.position {
            self.jumps.0.push((self.position..offset, when));
        }
        // A first position that is out of range is replaced before anything is read.
        self.start = Some(self.start.map_or(offset, |start| if self.read.is_empty() { start.min(offset) } else { start }));
        (self.position, self.awaits_position) = (offset, false);
    }

    /// Handles offsets without a readable record, which the consumer passes after its latest read.
    pub(super) fn on_passed(&mut self, node: NodeId, offsets: Range<i64>, when: FactAt) {
        if self.members.last() == Some(&node) {
            self.move_to(offsets.start, when);
            self.position = offsets.end;
        }
    }

    pub(super) fn on_read(&mut self, node: NodeId, ranges: &[OffsetRange], when: FactAt) {
        let Some((first, last)) = ranges.first().zip(ranges.last()).filter(|_| self.members.contains(&node)) else { return };
        if let Some(commit) =
            self.transactional_commits.last().filter(|commit| first.from < commit.offsets.end && commit.when.fact < when.fact)
        {
            self.read_after_commit.add_all(&RecordSet::from_iter(ranges.iter().copied()).within(0..commit.offsets.end).without(&self.read));
        }
        self.order.add(ranges, &self.read);
        ranges.iter().for_each(|range| self.read.add(*range));
        let presumed = Some(node).filter(|_| self.is_manual && self.presumed_reads.contains_key(&Some(node)));
        if let Some(records) = self.presumed_reads.get_mut(&presumed) {
            ranges.iter().for_each(|range| records.add(*range));
        }
        let is_owner = self.members.last() == Some(&node);
        self.has_overlapping_readers |= !is_owner || self.last_read.is_some_and(|(reader, end)| reader != node && first.from < end);
        if !is_owner {
            return;
        }
        self.on_passed(node, first.from..last.to, when);
        self.prefetch.on_read(first.from);
        let is_rewind = self.last_read.is_some_and(|(_, end)| first.from < end);
        let committed = self.committed.filter(|(_, producer_id)| producer_id.is_some()).map_or(0, |(offset, _)| offset);
        let catches_up = self.last_read.is_some_and(|(_, end)| end < first.from && end <= committed && committed <= first.from);
        if is_rewind || catches_up || self.last_read.is_none_or(|(reader, _)| reader != node) {
            (self.reading_from, self.is_reread) = (first.from, first.from < committed);
        }
        if is_rewind {
            self.rewinds.push(when.fact);
            self.confirmed_to = self.confirmed_to.min(self.committed_or_start().max(Some(first.from)));
            self.fetched_before_restart = None;
            self.uncommitted_reads.retain_mut(|(offsets, _)| {
                offsets.end = offsets.end.min(first.from);
                !offsets.is_empty()
            });
        }
        (self.last_read, self.is_owner_gone) = (Some((node, last.to)), false);
        self.left_in = self.left_in.filter(|_| self.is_empty);
        self.uncommitted_reads.extend(ranges.iter().map(|range| (range.from..range.to, when.fact)));
    }

    /// Moves a share group forward to `offset`. A lower offset only leads to redeliveries.
    pub(super) fn on_share_position(&mut self, offset: i64, when: FactAt) {
        (self.was_assigned, self.is_share_group) = (true, true);
        self.move_to(offset.max(self.position), when);
    }

    pub(super) fn on_share_delivery(&mut self, ranges: &[OffsetRange], when: FactAt) {
        for range in ranges {
            self.on_share_position(range.from, when);
            self.read.add(*range);
            self.position = self.position.max(range.to);
        }
    }

    pub(super) fn on_commit(&mut self, offset: i64, producer_id: Option<i64>, when: FactAt) {
        let is_new_member = self.last_read.is_some_and(|(reader, _)| self.members.last() != Some(&reader));
        self.is_reset_by_member = producer_id.is_none() && self.awaits_position && is_new_member && Some(offset) < self.stored_commit;
        if !self.was_assigned {
            *self = GroupProgress { started_in: when.fact, ..GroupProgress::starting_at(offset) };
        } else if offset > self.position || self.start.is_none() {
            self.move_to(offset, when);
        }
        // An operator's commit does not show that the consumers which have gone had processed what they had fetched.
        if self.requested_reset.take() == Some(offset) && producer_id.is_none() {
            self.interrupt(Interruption::Dropped);
        } else {
            self.prefetch.on_commit(offset, producer_id.is_some(), when);
            self.confirmed_to = self.confirmed_to.max(self.read.last().map(|last| offset.min(last.offset + 1)));
        }
        if producer_id.is_some() {
            self.read_after_commit = self.read_after_commit.within(offset..i64::MAX);
        }
        let from = self.committed_or_start().unwrap_or(offset);
        if producer_id.is_some() || (from < offset && self.plain_commits.len() < MAX_PLAIN_COMMITS) {
            let commits = if producer_id.is_some() { &mut self.transactional_commits } else { &mut self.plain_commits };
            commits.push(TransactionalCommit {
                producer_id: producer_id.unwrap_or(-1),
                offsets: from..offset,
                when,
                read_in: self.uncommitted_reads.iter().find(|(offsets, _)| offsets.end > from).map(|(_, fact)| *fact),
                reading_from: self.reading_from,
                is_reread: producer_id.is_some() && std::mem::take(&mut self.is_reread),
                follows_other_producer: self
                    .committed
                    .and_then(|(_, previous)| previous)
                    .is_some_and(|previous| Some(previous) != producer_id),
            });
        }
        (self.committed, self.stored_commit) = (Some((offset, producer_id)), Some(offset));
        self.uncommitted_reads.drain(..self.uncommitted_reads.partition_point(|(offsets, _)| offsets.end <= offset));
        if let Some((offsets, _)) = self.uncommitted_reads.front_mut() {
            offsets.start = offsets.start.max(offset);
        }
    }

    /// Handles a new leader whose log ends at `end`. Whether the consumer notices a truncation shows only in its later reads.
    pub(super) fn on_new_leader(&mut self, end: i64, appended: &RecordSet) {
        if let Some(start) = self.start.filter(|start| end < *start) {
            self.before_start.add_all(&appended.within(end..start));
            self.start = Some(end);
        }
        self.position = self.position.min(end);
    }
}
