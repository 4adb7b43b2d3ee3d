//! Measures how long records wait for their readers, and which records a group reads twice.

mod attribution;
mod crashes;

use super::finding::{Finding, WorstCase};
use super::history::FactAt;
use super::report::{ClientWait, ReportedClient, Reread};
use super::{ClientAccounting, Tallies};
use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::Fact;
use crate::kafka::record::{OffsetRange, RecordId, Topic, TopicPartition, is_internal};
use crate::ledger::record_set::{OffsetAndEpoch, RecordSet};
use crate::sim::{Micros, NodeId, SECOND, SortedMap};
use crashes::Crashes;
use std::ops::Range;
use std::rc::Rc;

/// Ordering is checked for at most this many keys per reader. Further keys are not checked.
const MAX_KEYS_PER_READER: usize = 1_000;
/// Keys are kept for this many unread records per partition.
const MAX_UNREAD_KEYED_RECORDS: usize = 10_000;
/// A group that nothing delays has its first positions within this time (`group.initial.rebalance.delay.ms` is 3 s).
pub(super) const MAX_START_DURATION: Micros = 10 * SECOND;

/// A record with a key that at least one reader has not read yet.
#[derive(Clone, Debug)]
pub(super) struct KeyedRecord {
    offset: i64,
    record: RecordId,
    key: Rc<str>,
}

/// The progress of a consumer or group in one partition.
#[derive(Clone, Debug, Default)]
pub(super) struct ReaderProgress {
    /// The time at which this reader started reading the partition.
    pub(super) since: Micros,
    /// `read_to` and `since` from before an operator's reset, until the group is back at that offset. Those records go on waiting.
    before_reset: Option<(i64, Micros)>,
    /// Whether the group left after reading everything, so that new records count as unread only if it comes back.
    pub(super) is_done: bool,
    /// Whether an external owner has got an assignment without this partition. If no other member takes it, the group has unsubscribed.
    pub(super) is_given_up: bool,
    /// The next offset to read, or `None` until the position is known.
    pub(super) next: Option<i64>,
    /// One past the highest offset ever read.
    pub(super) read_to: i64,
    /// The offsets below `read_to` that the reader has passed over. Their epoch is always 0.
    gaps: RecordSet,
    /// The unread offsets that the reader has jumped over after its first position. Their epoch is always 0.
    passed: RecordSet,
    /// The records that were read. One that an unclean election has hidden can come back with the next election.
    pub(super) records: RecordSet,
    /// The records that were read before an operator's reset. They are not in `records`, because they are meant to be read again.
    pub(super) replayed: RecordSet,
    /// The time at which the reader started waiting, or `None` if it is not waiting. A reader waits while records are available but it
    /// reads none.
    pub(super) waits_since: Option<Micros>,
    /// Whether the reader had read everything when its wait began.
    pub(super) was_caught_up: bool,
    /// The group's committed offset.
    pub(super) committed: i64,
    /// The offset to which an operator has asked to reset the group, until it is committed.
    requested_reset: Option<i64>,
    /// Whether the reader has not read since it was given its position. A lost commit can make that position lower than `committed`.
    is_resuming: bool,
    /// The lower offset that the group has committed since its latest assignment. KafkaJS does that in `seek()`, and then continues there.
    moved_back_to: Option<i64>,
    /// The end of the latest read, if that read repeated records because of a seek. The next owner may go on from there.
    seek_read_to: Option<i64>,
    /// The highest committed offset that the group has not resumed from.
    ignored_commit: i64,
    crashes: Crashes,
    /// The consumer that read most recently, and the time of that read.
    pub(super) last: Option<(NodeId, Micros)>,
    /// The connection of that read, if the consumer is external.
    connection: Option<u64>,
    read_count: u64,
    /// The fact of the first read.
    pub(super) first: Option<FactAt>,
    /// For a consumer whose group is not known yet, the committed offset of each group at that time.
    commits_before: SortedMap<Rc<str>, i64>,
    /// The longest time for which such a consumer has not fetched a waiting record, and its offset. It counts once a group is known.
    longest_pause: Option<(Range<Micros>, i64)>,
    /// The consumer and the time of the latest read that returned new records.
    furthest: Option<(NodeId, Micros)>,
    /// The member to which the partition was most recently assigned.
    pub(super) owner: Option<NodeId>,
    /// The time of the first assignment. A simulated consumer can want the partition long before it.
    assigned_at: Option<Micros>,
    /// Whether there was more than one assignment.
    was_reassigned: bool,
    /// When the consumer that got the first assignment began to wait for it.
    awaited_since: Option<Micros>,
    /// When the owner released the partition.
    pub(super) released_at: Option<Micros>,
    /// The end of the log when the simulated consumers of a group stopped subscribing to the topic, or the group was deleted.
    pub(super) unsubscribed_at_offset: Option<i64>,
    /// The time of that unsubscription.
    pub(super) unsubscribed_at: Micros,
}

impl ReaderProgress {
    pub(super) fn new(since: Micros) -> ReaderProgress {
        ReaderProgress { since, ..ReaderProgress::default() }
    }

    /// Handles a consumer that wants the partition. What was written while none wanted it is not late.
    pub(super) fn on_wanted(&mut self, at: Micros) {
        if self.unsubscribed_at_offset.take().is_some() && self.unsubscribed_at < at {
            self.since = at;
        }
    }

    /// Notes that these records were read. Returns those among them whose offsets had been read before.
    fn add_read(&mut self, ranges: impl Iterator<Item = OffsetRange>) -> RecordSet {
        let read: RecordSet = ranges.map(|range| OffsetRange { epoch: 0, ..range }).collect();
        let repeated = read.within(0..self.read_to).without(&self.gaps);
        for range in read.ranges() {
            self.gaps.add(OffsetRange { from: self.read_to, to: range.from, ..range });
            self.gaps.remove(range);
            self.passed.remove(range);
            self.read_to = self.read_to.max(range.to);
        }
        repeated
    }

    /// Notes the unread offsets between the position and `to`, where the reader continues.
    fn jump_to(&mut self, to: i64) {
        if let Some(from) = self.next.map(|next| next.max(self.read_to)).filter(|from| *from < to) {
            self.passed.add(OffsetRange { epoch: 0, from, to });
        }
    }

    /// Handles an operator's reset forward to `offset`. An earlier reset no longer excuses a second read of the records below it.
    fn cancel_replay_below(&mut self, offset: i64) {
        let Some((read_to, _)) = self.before_reset.filter(|_| self.read_to < offset) else { return };
        self.records.add_all(&self.replayed.within(self.read_to..offset));
        self.read_to = self.read_to.max(offset.min(read_to));
    }

    /// The first of these offsets that the reader had jumped over.
    fn first_passed(&self, records: &RecordSet) -> Option<i64> {
        records.ranges().find_map(|range| Some(self.passed.within(range.from..range.to).lowest()?.offset))
    }

    /// The offsets that have been read.
    fn read_offsets(&self) -> RecordSet {
        RecordSet::from_iter([OffsetRange { epoch: 0, from: 0, to: self.read_to }]).without(&self.gaps)
    }
}

impl ClientAccounting {
    /// Handles the last member leaving a group voluntarily. The group is done with each partition that it has fully read.
    pub(super) fn on_group_left(&mut self, at: Micros, group: &Rc<str>) {
        // An external consumer with `assign` is recognized again at its next commit. A member that was removed may still be reading.
        let may_read = |node: &NodeId| self.offset_groups.get(node) == Some(group) || self.groups_with_expiry.contains(group);
        self.audit.on_group_left(group, |node| may_read(node) && !self.outside.contains(node));
        let client = ReportedClient::Group(group.clone());
        for (_, of) in self.partitions.iter_mut() {
            if let Some(reader) = of.readers.get_mut(&client) {
                reader.waits_since.take_if(|_| reader.is_given_up && reader.was_caught_up);
                reader.is_done = reader.waits_since.is_none();
            }
        }
        // Another program can use the client id of an external member after it has left. One that was removed may still be reading.
        if self.groups_with_expiry.contains(group) {
            return;
        }
        let members = self.groups.iter().filter(|(node, groups)| self.outside.contains(node) && groups.contains(group));
        for (node, is_only_group) in Vec::from_iter(members.map(|(node, groups)| (*node, groups.len() == 1))) {
            self.former_members.insert((node, group.clone()));
            if is_only_group {
                self.release(at, node, |_| true);
            }
            self.groups.entry(node).or_default().retain(|other| other != group);
            if is_only_group && !self.offset_groups.contains_key(&node) {
                self.groups.remove(&node);
            }
        }
    }

    fn group_reader(&mut self, group: &Rc<str>, partition: &TopicPartition) -> Option<&mut ReaderProgress> {
        self.partitions.get_mut(partition)?.readers.get_mut(&ReportedClient::Group(group.clone()))
    }

    /// Moves the position of a share group, which its partition's leader keeps. `is_start` if the leader has just loaded it.
    pub(super) fn on_share_position(&mut self, at: Micros, group: &Rc<str>, partition: &TopicPartition, next: i64, is_start: bool) {
        if !self.shared.contains(group) {
            self.shared.push(group.clone());
        }
        if is_start {
            if self.group_reader(group, partition).and_then(|reader| reader.requested_reset.take()) == Some(next) {
                self.reset_group(at, group, partition, next);
            }
            let (client, member) =
                (ReportedClient::Group(group.clone()), self.group_reader(group, partition).and_then(|reader| reader.owner));
            self.check_first_position(at, &client, partition, next);
            let late_start = member.and_then(|member| self.late_start(at, member, &client, partition, next));
            self.tallies.findings.add(Finding::LateStart, u64::from(late_start.is_some()), late_start);
        }
        // A record that was compacted before the group came to it has waited too.
        let client = ReportedClient::Group(group.clone());
        if let Some(of) = self.partitions.get_mut(partition)
            && let Some((Some(from), since)) = of.readers.get(&client).map(|reader| (reader.next, reader.since))
            && let Some(offset) = self.audit.first_compacted(partition, from..next)
            && let Some(stored) = of.history.stored_by(offset)
        {
            of.abandoned.push(WorstCase::of_wait(partition, offset, &client, stored.at.max(since)..at, None));
        }
        if let Some(reader) = self.group_reader(group, partition) {
            reader.next = reader.next.max(Some(next));
        }
        self.update_reader_waits(at, partition);
    }

    pub(super) fn on_reset_requested(&mut self, group: &Rc<str>, offsets: &[(TopicPartition, i64)]) {
        // The coordinator refuses to reset a share group that has members.
        if self.shared.contains(group) && !self.empty_groups.contains(group) {
            return;
        }
        for (partition, offset) in offsets {
            if let Some(reader) = self.group_reader(group, partition) {
                reader.requested_reset = Some(*offset);
            }
        }
    }

    /// Handles a commit. After an operator has moved the offset back, the group is meant to read the records again.
    pub(super) fn on_committed(&mut self, at: Micros, group: &Rc<str>, offsets: &[(TopicPartition, i64)], is_transactional: bool) {
        // The coordinator refuses a reset from outside while the group has members.
        let is_memberless = self.empty_groups.contains(group) || self.offset_groups.values().any(|other| other == group);
        let has_one_member = self.groups.values().filter(|groups| groups.contains(group)).count() == 1;
        // After a loss of commits, an ordinary member can also commit an earlier offset.
        let may_be_tool = has_one_member && !self.has_lost_coordinator_state();
        for (partition, offset) in offsets {
            let is_reset_by_member = may_be_tool && !is_internal(&partition.topic) && self.audit.is_reset_by_member(group, partition);
            let before = self.partitions.get_mut(partition).and_then(|of| of.committed.insert(group.clone(), *offset));
            let Some(reader) = self.group_reader(group, partition) else { continue };
            // A member can join while the reset is being replicated, but it gets its assignment only afterwards.
            let may_be_reset = (is_memberless || reader.released_at.is_some()) && !is_transactional;
            let is_reset = reader.requested_reset.take_if(|requested| requested == offset).is_some() && may_be_reset;
            reader.committed = reader.committed.max(*offset);
            if is_reset && before.is_some_and(|before| before <= *offset) {
                reader.cancel_replay_below(*offset);
            } else if is_reset || is_reset_by_member {
                // KafkaJS commits -2 for the start of the log.
                self.reset_group(at, group, partition, (*offset).max(0));
            } else if !is_transactional && !reader.is_resuming && Some(*offset) < before {
                reader.moved_back_to = Some((*offset).max(0));
            }
        }
    }

    /// Handles an owner whose position is out of range. KafkaJS then commits its `auto.offset.reset` position, which is no seek.
    pub(super) fn on_out_of_range(&mut self, node: NodeId, partition: &TopicPartition) {
        let readers = self.partitions.get_mut(partition).into_iter().flat_map(|of| of.readers.iter_mut());
        for (_, reader) in readers.filter(|(_, reader)| reader.owner == Some(node) && self.outside.contains(&node)) {
            (reader.is_resuming, reader.moved_back_to) = (true, None);
        }
    }

    /// Handles an operator's reset that has taken effect.
    fn reset_group(&mut self, at: Micros, group: &Rc<str>, partition: &TopicPartition, offset: i64) {
        self.audit.on_reset(group, partition, offset);
        self.group_reader(group, partition).into_iter().for_each(|reader| reader.cancel_replay_below(offset));
        let Some(reader) = self.group_reader(group, partition).filter(|reader| offset < reader.read_to) else { return };
        reader.before_reset.get_or_insert((reader.read_to, reader.since));
        (reader.committed, reader.read_to, reader.since) = (offset, offset, at);
        reader.forget_deliveries_from(offset);
        reader.replayed.add_all(&reader.records.within(offset..i64::MAX));
        reader.records = reader.records.within(0..offset);
        // The records that it has never read have waited until now.
        if let Some((since, next)) = reader.waits_since.zip(reader.next) {
            let (client, of) = (ReportedClient::Group(group.clone()), self.partitions.entry(partition.clone()).or_default());
            self.tallies.add_stall(&client, true, ClientWait::new(Some(partition), since, at));
            of.abandoned.push(WorstCase::of_wait(partition, next, &client, since..at, None));
        }
    }

    /// Lets the records of new partitions wait for the groups that are reading the topic.
    pub(super) fn on_partitions_added(&mut self, at: Micros, topic: &Topic, indexes: Range<i32>) {
        self.partitions.iter_mut().filter(|(partition, _)| partition.topic == *topic).for_each(|(_, of)| of.end_at_growth = of.end);
        let readers = self.partitions.get(&TopicPartition::new(topic, 0)).into_iter().flat_map(|of| &of.readers);
        let groups = readers.filter(|(client, _)| matches!(client, ReportedClient::Group(_)));
        // A group that has left without ever having a position still has to find its first one.
        let started = self.audit.inherited_readers(&TopicPartition::new(topic, indexes.start));
        let new = |client, of: &ReaderProgress| ReaderProgress {
            next: started.iter().any(|(other, _)| other == client).then_some(0),
            is_done: of.is_done,
            unsubscribed_at_offset: of.unsubscribed_at_offset.map(|_| 0),
            ..ReaderProgress::new(at)
        };
        let readers: SortedMap<_, _> = groups.map(|(client, reader)| (client.clone(), new(client, reader))).collect();
        for index in indexes {
            self.partitions.entry(TopicPartition::new(topic, index)).or_default().readers = readers.clone();
        }
    }

    /// Lets the records of a new topic wait for the running readers of a deleted topic with the same name.
    pub(super) fn inherit_readers(&mut self, at: Micros, topic: &Topic, count: i32) {
        for partition in (0..count).map(|index| TopicPartition::new(topic, index)) {
            for (client, owner) in self.audit.inherited_readers(&partition) {
                // Only the next assignment shows whether an external member still wants the topic.
                let is_given_up = self.has_external_member(&client);
                let is_waiting = match &client {
                    ReportedClient::Group(group) => {
                        let is_assigned_by_hand = owner.is_some_and(|owner| self.offset_groups.get(&owner) == Some(group));
                        is_given_up || is_assigned_by_hand || self.subscriptions.is_wanted(group, topic)
                    }
                    _ => is_independent(&self.groups, &client) && !self.is_unassigned_external(&client),
                };
                if is_waiting {
                    let readers = &mut self.partitions.entry(partition.clone()).or_default().readers;
                    readers.entry(client).or_insert_with(|| ReaderProgress {
                        next: Some(0),
                        owner,
                        is_given_up,
                        ..ReaderProgress::new(at)
                    });
                }
            }
        }
    }

    pub(super) fn on_appended(&mut self, partition: &TopicPartition, base_offset: i64, records: &[RecordId]) {
        let Some(of) = self.partitions.get_mut(partition).filter(|of| !of.readers.is_empty()) else { return };
        for (offset, record) in (base_offset..).zip(records) {
            let Some(open) = self.unacked.get_mut(record).filter(|open| !open.is_stored) else { continue };
            if let Some(key) = open.key.clone().filter(|_| of.keyed.len() < MAX_UNREAD_KEYED_RECORDS) {
                // A duplicate of a record does not count as out of order.
                open.is_stored = true;
                of.keyed.push_back(KeyedRecord { offset, record: *record, key });
            }
        }
    }

    /// Handles a new leader whose log ends at `end`, and has held the records in `ranges`. Those that it lacks have to be resent.
    pub(super) fn on_new_leader(&mut self, when: FactAt, partition: &TopicPartition, leader_epoch: i32, end: i64, ranges: &[OffsetRange]) {
        let of = self.partitions.entry(partition.clone()).or_default();
        (of.end, of.leader_epoch) = (self.audit.end_of_records(partition, end), leader_epoch);
        let agreed_to = of.history.on_new_leader(end, ranges, when);
        for (_, reader) in of.readers.iter_mut() {
            reader.read_to = reader.read_to.min(agreed_to);
            // The reader may have read the records that come back.
            let skip_read = |next| if next < reader.read_to { next } else { of.history.first_unread(next, &reader.records) };
            reader.next = reader.next.min(Some(agreed_to)).map(skip_read);
        }
        while let Some(last) = of.keyed.pop_back() {
            if last.offset < agreed_to {
                of.keyed.push_back(last);
                break;
            }
            if let Some(open) = self.unacked.get_mut(&last.record) {
                open.is_stored = false;
            }
        }
    }

    /// Starts or ends the wait of each reader of a partition, depending on whether it has unread records.
    pub(super) fn update_reader_waits(&mut self, at: Micros, partition: &TopicPartition) {
        let Some(of) = self.partitions.get_mut(partition) else { return };
        for (client, reader) in of.readers.iter_mut() {
            // An owner that has not asked for its position yet has read nothing.
            let next = reader.next.or(reader.owner.map(|_| reader.committed));
            let has_more = !reader.is_done && reader.unsubscribed_at_offset.is_none() && next.is_some_and(|next| next < of.end);
            match reader.waits_since {
                None if has_more => {
                    (reader.waits_since, reader.was_caught_up) = (Some(at), reader.last.is_none_or(|(_, read_at)| read_at < at))
                }
                Some(since) if !has_more => {
                    reader.waits_since = None;
                    self.tallies.add_stall(client, is_independent(&self.groups, client), ClientWait::new(Some(partition), since, at));
                }
                _ => {}
            }
        }
    }

    pub(super) fn on_records_read(
        &mut self,
        fact: u64,
        entry: &TraceEntry,
        partition: &TopicPartition,
        ranges: &[OffsetRange],
        records: u64,
    ) {
        let Some((first, last)) = ranges.first().zip(ranges.last()).map(|(first, last)| (first.from, last.to - 1)) else { return };
        let (at, node) = (entry.at, entry.node);
        self.tallies.reads.record_event(at);
        let group = self.group_of(node, partition, first);
        let is_member = group.as_ref().is_some_and(|group| self.is_member_of(node, group));
        let (has_group, was_compacted) = (group.is_some(), self.audit.was_compacted(partition));
        let started_at = self.starting.get(&node).copied().unwrap_or(at);
        readers(node, group.as_ref()).for_each(|client| self.check_first_read(at, &client, partition, first));
        let of = self.partitions.entry(partition.clone()).or_default();
        let own = of.readers.get(&ReportedClient::Consumer(node));
        let has_gone_back = own.is_some_and(|own| first < own.read_to);
        // The fetch may have been waiting at the broker since the consumer's previous read, or since it got its position.
        let waiting_since = own.filter(|_| !has_gone_back).map(|own| own.last.map_or(own.since, |(_, at)| at));
        let connection = if let Fact::RecordsRead { connection, .. } = entry.fact { connection } else { None };
        let is_other_connection = own.and_then(|own| own.connection).is_some_and(|before| Some(before) != connection);
        // A response can arrive after the log has lost its records, and has given their offsets to others.
        let lost_from = ranges.iter().find_map(|range| of.history.first_lost(*range)).map_or(i64::MAX, |(offset, _)| offset);
        // Lost records do not advance a reader in the current leader's log.
        let advanced_to = (first < lost_from).then_some(lost_from.min(last + 1));
        for client in readers(node, group.as_ref()) {
            // A read counts once for its partition: for the group if there is one, and otherwise for the consumer.
            let is_primary = matches!(client, ReportedClient::Group(_)) == has_group;
            let reader = of.readers.entry(client.clone()).or_insert_with(|| ReaderProgress::new(started_at));
            let (read_to, before) = (reader.read_to, reader.furthest.or(reader.last));
            // The records that an operator's reset replays are not compared with those of the first pass.
            let unread = reader.before_reset.map_or(read_to, |(offset, _)| offset).max(first);
            let is_shared = matches!(&client, ReportedClient::Group(group) if self.shared.contains(group));
            let read: RecordSet = ranges.iter().copied().collect();
            // A share group can get a record after later ones. A consumer that seeks back to before its first position has not waited.
            let new = read.without(&reader.records);
            let mut add_delay = |offset, from| {
                if is_primary {
                    self.tallies
                        .findings
                        .add_wait(Finding::ReadDelay, WorstCase::of_wait(partition, offset, &client, from..at, Some(fact)));
                }
            };
            if let Some(OffsetAndEpoch { offset, .. }) = new.within(if is_shared { 0 } else { read_to }..lost_from).lowest() {
                // A record that was compacted before the reader came to it has waited too.
                let passed = reader.next.filter(|_| was_compacted).map(|next| next.min(first).max(read_to));
                let compacted = passed.and_then(|from| of.history.stored_at(of.history.first_unread(from, &reader.records)));
                if let Some(stored) = compacted.or_else(|| of.history.stored_by(offset)) {
                    add_delay(offset, stored.at.max(reader.since));
                }
            }
            // A simulated consumer's seek, or its start at a committed offset, shows only in its next read.
            if !is_shared && advanced_to.is_some() {
                reader.jump_to(first);
            }
            let passed = reader.first_passed(&new.within(0..lost_from)).map(|offset| (offset, 0));
            for (offset, since) in passed.into_iter().chain(reader.before_reset.take_if(|(offset, _)| *offset <= last)) {
                if let Some(stored) = of.history.stored_by(offset) {
                    add_delay(offset, stored.at.max(since));
                }
            }
            if let Some((offset, stored)) = new.within(lost_from..i64::MAX).ranges().find_map(|range| of.history.first_lost(range)) {
                add_delay(offset, stored.at.max(reader.since));
            }
            // The delivery count does not show every redelivery, because a new leader starts it from the persisted state (KIP-932).
            if is_shared {
                let count = read.len() - new.len();
                self.tallies.clients.entry(client.clone()).or_default().read_twice += count;
                let first = read.without(&new).lowest().map(|first| first.offset);
                let case = first.map(|offset| WorstCase::of_record(partition, offset, Some(FactAt { at, fact }), at));
                // An external member releases at its close what it has fetched ahead, so its application may not have got these records.
                if reader.last.is_some_and(|(before, _)| self.outside.contains(&before)) {
                    self.tallies.findings.add(
                        Finding::FetchedAgain,
                        count,
                        case.map(|case| WorstCase { client: Some(client.clone()), ..case }),
                    );
                } else {
                    self.tallies.findings.add(Finding::ReadTwice, count, case);
                }
            }
            let known = read.intersection(&reader.records);
            let returned = known.within(read_to..i64::MAX);
            let mut repeated = reader.add_read(read.within(0..lost_from).ranges());
            known.ranges().for_each(|range| repeated.add(OffsetRange { epoch: 0, ..range }));
            ranges.iter().for_each(|range| reader.records.add(*range));
            reader.next = reader.next.max(advanced_to).or(Some(first.min(of.end)));
            (reader.last, reader.connection) = (Some((node, at)), connection);
            if reader.first.is_none() && !has_group {
                reader.commits_before = of.committed.clone();
            }
            reader.first.get_or_insert(FactAt { at, fact });
            reader.read_count += records;
            reader.furthest = if repeated.len() < records { reader.last } else { before };
            if let Some(since) = reader.waits_since.take() {
                self.tallies.add_stall(&client, is_primary, ClientWait::new(Some(partition), since, at));
            }
            let is_owner = reader.owner == Some(node);
            let continues_seek = reader.seek_read_to.take().is_some_and(|end| end == first || (end < first && !reader.is_resuming));
            if (is_owner || !is_member) && std::mem::take(&mut reader.is_resuming) && first < reader.committed {
                (reader.ignored_commit, reader.committed) = (reader.ignored_commit.max(reader.committed), first);
            }
            let committed = reader.committed;
            let was_committed = first < reader.ignored_commit || (!is_member && first < committed);
            self.tallies.clients.entry(client.clone()).or_default().read += records;
            if is_primary {
                self.tallies.partition(partition).read += records;
            }
            // An external consumer may have dropped the first copy with its buffer, and then the application has waited until now.
            let uncommitted = repeated.within(committed.max(reader.ignored_commit)..i64::MAX);
            if is_primary
                && before.is_some_and(|(before, _)| self.outside.contains(&before))
                && let Some(OffsetAndEpoch { offset, .. }) = uncommitted.lowest()
                && let Some(stored) = of.history.stored_by(offset)
            {
                let wait = WorstCase::of_wait(partition, offset, &client, stored.at.max(reader.since)..at, Some(fact));
                self.tallies.findings.add_wait(Finding::RefetchDelay, wait);
            }
            // A reread below the committed offset is not counted, because the consumer has sought on purpose, unless it is a former owner
            // or a consumer with `assign` that goes on from its own position. A share group's redeliveries are counted above.
            let is_counted = matches!(&client, ReportedClient::Group(_)) && !is_shared;
            if let (true, Some((before, before_at)), Some(lowest), Some(highest)) = (is_counted, before, repeated.lowest(), repeated.last())
            {
                let is_seek =
                    (committed > first || continues_seek) && returned.is_empty() && if is_member { is_owner } else { has_gone_back };
                let again = Reread {
                    partition: partition.clone(),
                    first: lowest.offset,
                    last: highest.offset,
                    previous_reader: before,
                    previous_read_at: before_at,
                    reader: node,
                    at,
                    is_owner: is_owner || !is_member,
                    was_committed,
                    fact,
                };
                if is_seek {
                    reader.seek_read_to = Some(last + 1);
                    // Two consumers can share a client id, so only a read on the same connection is certainly a seek.
                    let case = WorstCase::of_record(partition, lowest.offset, Some(FactAt { at, fact }), at);
                    self.tallies.findings.add(Finding::SeekOrOtherConsumer, u64::from(is_other_connection), Some(case));
                } else if let Some(group) = of.presumed.get(&node).filter(|_| !is_member) {
                    self.tallies.add_restart_before_commit(at, group, partition);
                } else {
                    // A client drops the response to a fetch that it sent before it gave the partition up.
                    let may_be_dropped = self.outside.contains(&node)
                        && before != node
                        && !(is_member && is_owner)
                        && waiting_since.is_some_and(|since| since < before_at);
                    let was_delivered = !may_be_dropped && (!self.outside.contains(&before) || reader.was_delivered(lowest.offset));
                    self.tallies.add_reread(&client, again, repeated.len(), was_delivered);
                }
            }
            let latest = self.order.entry(client.clone()).or_default();
            let has_room = latest.len() < MAX_KEYS_PER_READER;
            let mut late = 0;
            for keyed in of
                .keyed
                .iter()
                .filter(|keyed| keyed.offset >= unread && ranges.iter().any(|range| (range.from..range.to).contains(&keyed.offset)))
            {
                let key = (keyed.record.producer, partition.topic.clone(), keyed.key.clone());
                match latest.get_mut(&key) {
                    Some((number, read_in)) if keyed.record.number < *number => {
                        late += 1;
                        let (case, client) =
                            (WorstCase::of_record(partition, keyed.offset, Some(FactAt { at, fact }), at), Some(client.clone()));
                        // The audit of the log finds the reordering within one partition.
                        let is_new = *read_in != partition.partition && is_primary;
                        self.tallies.findings.add(Finding::OutOfOrder, u64::from(is_new), Some(WorstCase { client, ..case }));
                    }
                    Some(known) => *known = (keyed.record.number, partition.partition),
                    None if has_room => _ = latest.insert(key, (keyed.record.number, partition.partition)),
                    None => {}
                }
            }
            self.tallies.clients.entry(client).or_default().out_of_order += late;
        }
        let read = of.readers.values().map(|reader| reader.next.unwrap_or(0)).min().unwrap_or(0);
        of.keyed.retain(|keyed| keyed.offset >= read);
        group.iter().for_each(|group| self.claim(node, group, partition));
        self.update_reader_waits(at, partition);
    }

    /// Moves a consumer's position to the offset `to`. The position can move backwards only if `reset` is set.
    pub(super) fn move_position(&mut self, at: Micros, node: NodeId, partition: &TopicPartition, (from, to): (i64, i64), reset: bool) {
        let group = self.group_of(node, partition, from);
        // An external consumer without a group chooses when to read a partition, so its wait begins anew.
        let starts_anew = reset && self.is_unassigned_external(&ReportedClient::Consumer(node));
        let started_at = self.starting.get(&node).copied().unwrap_or(at);
        let is_member = group.as_ref().is_some_and(|group| self.is_member_of(node, group));
        for client in readers(node, group.as_ref()) {
            self.partitions
                .entry(partition.clone())
                .or_default()
                .readers
                .entry(client.clone())
                .or_insert_with(|| ReaderProgress::new(started_at));
            if reset && is_independent(&self.groups, &client) {
                let may_choose_position = self.is_unassigned_external(&client);
                if !may_choose_position {
                    self.check_first_position(at, &client, partition, to);
                }
                if !self.outside.contains(&node) {
                    self.end_wait_of_passed_records(at, &client, partition, to);
                }
                // An external consumer with `assign` may pass records on purpose, but a fault may also have delayed its first position.
                if !may_choose_position || !self.faults.is_empty() {
                    let late_start = self.late_start(at, node, &client, partition, to);
                    self.tallies.findings.add(Finding::LateStart, u64::from(late_start.is_some()), late_start);
                }
            }
            let Some((end, reader)) = self.partitions.get_mut(partition).and_then(|of| Some((of.end, of.readers.get_mut(&client)?))) else {
                continue;
            };
            // The records before the first position do not wait, even if the reader goes back to them.
            if reader.next.is_none() && reader.read_to < to.min(end) {
                reader.gaps.add(OffsetRange { epoch: 0, from: reader.read_to, to: to.min(end) });
                reader.read_to = to.min(end);
            }
            if !starts_anew {
                reader.jump_to(from);
            }
            if reset {
                let is_seek = reader.moved_back_to.take() == Some(to) && is_member;
                // The commit of the records below `read_to` can arrive after the reset.
                reader.is_resuming = !is_seek && to < reader.committed.max(reader.read_to);
            }
            if starts_anew && reader.was_caught_up {
                let pause = reader.waits_since.filter(|_| reader.next == Some(to)).map(|since| (since..at, to));
                reader.longest_pause = reader.longest_pause.take().into_iter().chain(pause).max_by_key(|(time, _)| time.end - time.start);
                (reader.since, reader.waits_since) = (at, None);
            }
            reader.next = if reset { Some(to) } else { reader.next.max(Some(to)) };
        }
        group.iter().for_each(|group| self.claim(node, group, partition));
        self.update_reader_waits(at, partition);
    }

    /// The records below a new position have waited until now, even if compaction removes them.
    fn end_wait_of_passed_records(&mut self, at: Micros, client: &ReportedClient, partition: &TopicPartition, to: i64) {
        if let Some(of) = self.partitions.get_mut(partition)
            && let Some(ReaderProgress { waits_since: Some(since), next: Some(next), read_to, .. }) = of.readers.get(client)
            && *next.max(read_to) < to
        {
            of.abandoned.push(WorstCase::of_wait(partition, *next.max(read_to), client, *since..at, None));
        }
    }

    /// A late first position at `to` passes over records that were written for a running reader, if they have been removed meanwhile or
    /// `auto.offset.reset` is `latest`.
    fn check_first_position(&mut self, at: Micros, client: &ReportedClient, partition: &TopicPartition, to: i64) {
        let Some(of) = self.partitions.get(partition) else { return };
        let Some(reader) = of.readers.get(client).filter(|reader| reader.next.is_none()) else { return };
        for ((_, finding), wait) in of.removed_during_start.iter().filter(|((group, _), _)| group == client) {
            let is_late = reader.since <= wait.to && at - wait.from > MAX_START_DURATION;
            self.tallies.findings.add(*finding, u64::from(is_late), Some(wait.clone()));
        }
        if let Some((offset, stored)) = of.history.first_stored_after(reader.since).filter(|(offset, _)| *offset < to) {
            let wait = WorstCase::of_wait(partition, offset, client, stored.at..at, None);
            self.tallies.findings.add(Finding::PassedWhileJoining, 1, Some(wait.clone()));
            self.tallies.findings.add_wait(Finding::ReadDelay, wait);
            self.add_start_stall(client, partition, stored.at..at);
        }
    }

    /// Counts the time before a reader's first read, at `offset`. It can begin before the reader has an assignment or a position.
    fn check_first_read(&mut self, at: Micros, client: &ReportedClient, partition: &TopicPartition, offset: i64) {
        if let Some(of) = self.partitions.get(partition)
            && let Some(reader) = of.readers.get(client).filter(|reader| reader.first.is_none())
            && let Some(stored) = of.history.stored_by(offset)
        {
            self.add_start_stall(client, partition, stored.at.max(reader.since)..at);
        }
    }

    /// Counts a reader's wait for its first record, unless that is only the usual one for a first rebalance.
    fn add_start_stall(&mut self, client: &ReportedClient, partition: &TopicPartition, time: Range<Micros>) {
        if is_independent(&self.groups, client) && time.end - time.start > MAX_START_DURATION {
            self.tallies.add_stall(client, true, ClientWait::new(Some(partition), time.start, time.end));
        }
    }

    /// The first record that a reader passes over with a first position at `to`, if it was written for the running reader, and that
    /// reader has waited long for the position, was reading other partitions, or had an earlier owner.
    fn late_start(&self, at: Micros, node: NodeId, client: &ReportedClient, partition: &TopicPartition, to: i64) -> Option<WorstCase> {
        let of = self.partitions.get(partition).filter(|_| to > 0)?;
        let reader = of.readers.get(client).filter(|reader| reader.next.is_none())?;
        let assigned_at = reader.assigned_at.unwrap_or(reader.since);
        // A fault may have kept an external consumer from its assignment or from the leader.
        let connected_at = self.connected_at.get(&node).copied().filter(|_| !self.faults.is_empty());
        let readers = || self.partitions.values().filter_map(|of| of.readers.get(client));
        let (offset, stored) = of.history.first_stored_after(readers().map(|reader| reader.since).chain(connected_at).min()?)?;
        let was_reading = readers().filter_map(|reader| reader.first).any(|first| first.at < stored.at.min(assigned_at));
        let case = WorstCase::of_wait(partition, offset, client, stored.at..at, None);
        let awaited_since = reader.awaited_since.or(self.starting.get(&node).copied()).unwrap_or(at);
        // The cluster sees the position of an external consumer only when it fetches, which a paused one does not do.
        let had_owner = reader.was_reassigned && of.history.first_stored_after(assigned_at).is_some_and(|(offset, _)| offset < to);
        (offset < to && (was_reading || had_owner || at - awaited_since.min(stored.at) > MAX_START_DURATION)).then_some(case)
    }

    pub(super) fn on_assigned(&mut self, at: Micros, node: NodeId, group: &Rc<str>, partitions: &[TopicPartition]) {
        self.join(node, Some(group));
        let is_shared = self.shared.contains(group);
        let started_at = if partitions.is_empty() { at } else { self.starting.remove(&node).unwrap_or(at) };
        let client = ReportedClient::Group(group.clone());
        if self.outside.contains(&node) && !partitions.is_empty() {
            let readers = self.partitions.iter_mut().filter_map(|(_, of)| of.readers.get_mut(&client));
            readers.filter(|reader| reader.owner == Some(node)).for_each(|reader| reader.is_given_up = true);
        }
        for partition in partitions {
            if !is_shared {
                self.audit.on_assigned(node, self.outside.contains(&node), group, partition);
            }
            let since = self.subscriptions.since(group, partition).unwrap_or(started_at);
            let readers = &mut self.partitions.entry(partition.clone()).or_default().readers;
            // The first assignment can be for a subscription that has been replaced meanwhile.
            let unsubscribed_at_offset = self.subscriptions.has_ended(group, partition).then_some(0);
            let reader =
                readers.entry(client.clone()).or_insert_with(|| ReaderProgress { unsubscribed_at_offset, ..ReaderProgress::new(since) });
            (reader.is_done, reader.is_given_up, reader.is_resuming) = (false, false, true);
            (reader.released_at, reader.moved_back_to) = (None, None);
            reader.was_reassigned = *reader.assigned_at.get_or_insert(at) < at;
            reader.awaited_since.get_or_insert(started_at);
            reader.crashes.on_assigned();
            if self.outside.contains(&node) {
                reader.on_wanted(at);
            }
            let next = reader.next;
            if let Some(former) = reader.owner.replace(node).filter(|former| *former != node && !is_shared) {
                self.release(at, former, |other| other == partition);
            }
            let own = self
                .partitions
                .entry(partition.clone())
                .or_default()
                .readers
                .entry(ReportedClient::Consumer(node))
                .or_insert_with(|| ReaderProgress::new(at));
            own.next = own.next.or(next);
            self.update_reader_waits(at, partition);
        }
    }

    /// Stops tracking the consumer on the partitions that `which` selects. The consumer's group is still tracked on those partitions.
    pub(super) fn release(&mut self, at: Micros, node: NodeId, which: impl Fn(&TopicPartition) -> bool) {
        let client = ReportedClient::Consumer(node);
        let without_group = Vec::from_iter(self.partitions.keys().filter(|of| which(of) && self.reads_without_group(&client, of)).cloned());
        for (partition, of) in self.partitions.iter_mut().filter(|(partition, _)| which(partition)) {
            let may_have_finished = without_group.binary_search(partition).is_ok();
            let is_independent = may_have_finished || is_independent(&self.groups, &client);
            let owned = of.readers.iter_mut().filter(|(_, reader)| reader.owner == Some(node));
            owned.for_each(|(_, reader)| _ = reader.released_at.get_or_insert(at));
            if may_have_finished && of.readers.contains_key(&client) {
                self.ended_reads.insert((node, partition.clone()));
            }
            let Some(ReaderProgress { waits_since: Some(since), next, was_caught_up, .. }) = of.readers.remove(&client) else { continue };
            if !(may_have_finished && was_caught_up) {
                self.tallies.add_stall(&client, is_independent, ClientWait::new(Some(partition), since, at));
                of.abandoned.extend(is_independent.then(|| WorstCase::of_wait(partition, next.unwrap_or(0), &client, since..at, None)));
            } else if (!self.faults.is_empty() || self.audit.has_transactions(partition)) && at - since > SECOND {
                // Its fetches may have hung or failed, or an open transaction may have held it up.
                let case = WorstCase { client: Some(client.clone()), ..WorstCase::of_record(partition, next.unwrap_or(0), None, at) };
                self.tallies.findings.add(Finding::PendingReads, 1, Some(case));
            }
        }
    }

    /// Whether a reader is an external consumer without a group. Once it has read a partition to its end, the cluster cannot tell whether
    /// it wants more. The restore consumer of Kafka Streams does not.
    pub(super) fn is_unassigned_external(&self, client: &ReportedClient) -> bool {
        matches!(client, ReportedClient::Consumer(node) if self.outside.contains(node) && !self.groups.contains_key(node))
    }
}

/// The readers that a read counts for: the consumer itself and its group, if it has one.
pub(super) fn readers(consumer: NodeId, group: Option<&Rc<str>>) -> impl Iterator<Item = ReportedClient> + use<> {
    [ReportedClient::Consumer(consumer)].into_iter().chain(group.cloned().map(ReportedClient::Group))
}

/// Whether a reader is a group or a consumer without a group, as opposed to a consumer that reads for a group.
pub(super) fn is_independent(groups: &SortedMap<NodeId, Vec<Rc<str>>>, client: &ReportedClient) -> bool {
    !matches!(client, ReportedClient::Consumer(node) if groups.contains_key(node))
}

impl Tallies {
    fn add_restart_before_commit(&mut self, at: Micros, group: &Rc<str>, partition: &TopicPartition) {
        let case = WorstCase { client: Some(ReportedClient::Group(group.clone())), ..WorstCase::of_record(partition, -1, None, at) };
        self.findings.add(Finding::RestartedBeforeCommit, 1, Some(case));
    }

    /// Counts a group's repeated read of `count` records. Unless `was_delivered`, the application may have got them only once.
    fn add_reread(&mut self, group: &ReportedClient, again: Reread, count: u64, was_delivered: bool) {
        let reader = ReportedClient::Consumer(again.reader);
        for client in [group.clone(), ReportedClient::Consumer(again.previous_reader), reader.clone()] {
            self.clients.entry(client).or_default().last_reread = Some(again.clone());
        }
        for client in [group.clone(), reader] {
            self.clients.entry(client).or_default().read_twice += count;
        }
        self.partition(&again.partition).read_twice += count;
        if !was_delivered {
            let case = WorstCase::of_record(&again.partition, again.first, Some(FactAt { at: again.at, fact: again.fact }), again.at);
            return self.findings.add(Finding::FetchedAgain, count, Some(WorstCase { client: Some(group.clone()), ..case }));
        }
        self.findings.add(Finding::ReadTwice, count, None);
        if self.largest_reread.as_ref().is_none_or(|worst| again.last - again.first >= worst.last - worst.first) {
            self.largest_reread = Some(again);
        }
    }

    /// Adds an interval in which a reader read nothing although the log had more. That may have been aborted records only. A group member's
    /// wait counts only for the member, because the group has its own.
    pub(super) fn add_stall(&mut self, client: &ReportedClient, is_independent: bool, wait: ClientWait) {
        wait.keep_if_longest(&mut self.clients.entry(client.clone()).or_default().unread);
        if let Some(partition) = wait.partition.clone().filter(|_| is_independent) {
            wait.keep_if_longest(&mut self.partition(&partition).unread);
            self.reads.record_stall(wait);
        }
    }

    /// Adds a stall at whose end the record at `offset` is still unread.
    pub(super) fn add_unread(&mut self, client: &ReportedClient, is_independent: bool, offset: i64, wait: ClientWait) {
        if let Some(partition) = wait.partition.as_ref().filter(|_| is_independent) {
            self.findings.add_wait(Finding::ReadDelay, WorstCase::of_wait(partition, offset, client, wait.from..wait.to, None));
        }
        self.add_stall(client, is_independent, wait);
    }
}
