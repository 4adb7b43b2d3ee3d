//! Decides which group a read counts for.
//!
//! An external consumer with `assign` reveals its group only when it commits, and consumers of several groups can share a client id.

use super::ReaderProgress;
use crate::kafka::record::TopicPartition;
use crate::sim::{Micros, NodeId, SortedMap};
use crate::world::account::finding::{Finding, WorstCase};
use crate::world::account::history::FactAt;
use crate::world::account::report::{ClientWait, ReportedClient, Reread};
use crate::world::account::{ClientAccounting, PartitionAccount};
use std::rc::Rc;

impl ClientAccounting {
    /// The group that a read from `offset` counts for.
    pub(in crate::world::account) fn group_of(&self, consumer: NodeId, partition: &TopicPartition, offset: i64) -> Option<Rc<str>> {
        let joined = self.groups.get(&consumer).into_iter().flatten();
        let joined = joined.filter(|group| !self.outside.contains(&consumer) || !self.reads_only_other_topics(group, partition));
        let of = self.partitions.get(partition);
        let assigning = of.into_iter().flat_map(|of| of.assigning_groups(consumer));
        // Among several groups, prefer the one in which the consumer owns this partition and continues at this offset.
        let fits = |group: &&Rc<str>| {
            let reader = of.and_then(|of| of.readers.get(&ReportedClient::Group((*group).clone())));
            let next = reader.filter(|reader| reader.owner == Some(consumer)).map(|reader| reader.next);
            match next {
                Some(Some(next)) if next == offset => 0,
                Some(None) => 1,
                Some(_) => 2,
                None => 3,
            }
        };
        // If an external consumer has already read the partition without a group, no group is presumed. Its commit credits those reads.
        let has_begun = || {
            let own = of.and_then(|of| of.readers.get(&ReportedClient::Consumer(consumer)));
            self.outside.contains(&consumer)
                && (own.is_some_and(|own| own.read_count > 0) || self.ended_reads.contains(&(consumer, partition.clone())))
        };
        let latest = || self.offset_groups.get(&consumer).filter(|_| !self.is_member(consumer) && !has_begun());
        assigning.chain(joined).rev().min_by_key(fits).or_else(latest).cloned()
    }

    /// Whether a group reads some topics, but not that of `partition`.
    fn reads_only_other_topics(&self, group: &Rc<str>, partition: &TopicPartition) -> bool {
        let client = ReportedClient::Group(group.clone());
        let is_read = |of: &PartitionAccount| of.readers.contains_key(&client);
        let topics = || self.partitions.iter().filter(|(_, of)| is_read(of)).map(|(read, _)| &read.topic);
        !self.partitions.get(partition).is_some_and(is_read) && topics().next().is_some() && topics().all(|topic| *topic != partition.topic)
    }

    /// Whether an external consumer reads a partition for no group. It can share its client id with a member that reads other topics.
    pub(in crate::world::account) fn reads_without_group(&self, client: &ReportedClient, partition: &TopicPartition) -> bool {
        let is_reading = self.partitions.get(partition).is_some_and(|of| of.readers.contains_key(client));
        matches!(client, ReportedClient::Consumer(node) if is_reading && self.outside.contains(node) && self.group_of(*node, partition, 0).is_none())
    }

    /// Whether a consumer reads for a group, or has done so.
    pub(in crate::world::account) fn has_had_group(&self, node: NodeId) -> bool {
        self.groups.contains_key(&node) || self.former_members.iter().any(|(member, _)| *member == node)
    }

    /// Whether a consumer has joined a group, as opposed to only keeping its offsets there.
    pub(in crate::world::account) fn is_member(&self, node: NodeId) -> bool {
        self.groups.get(&node).is_some_and(|groups| !groups.is_empty())
    }

    pub(in crate::world::account) fn is_member_of(&self, node: NodeId, group: &Rc<str>) -> bool {
        self.groups.get(&node).is_some_and(|groups| groups.contains(group))
    }

    /// Lets the reads of a consumer that assigns its partitions itself count for the group that keeps its offsets.
    pub(in crate::world::account) fn on_reads_for_group(
        &mut self,
        at: Micros,
        node: NodeId,
        group: &Rc<str>,
        partitions: &[TopicPartition],
    ) {
        self.audit.on_reads_for_group(node, self.outside.contains(&node), group, partitions);
        self.groups.entry(node).or_default();
        self.tallies.clients.entry(ReportedClient::Group(group.clone())).or_default();
        let before = self.offset_groups.insert(node, group.clone());
        // A simulated consumer reveals its group when it starts, and an external one with every commit.
        if !self.outside.contains(&node) {
            for partition in partitions {
                let readers = &mut self.partitions.entry(partition.clone()).or_default().readers;
                let reader = readers.entry(ReportedClient::Group(group.clone())).or_insert_with(|| ReaderProgress::new(at));
                reader.is_resuming = true;
                reader.on_wanted(at);
                if reader.next.is_some() {
                    self.claim(node, group, partition);
                    self.update_reader_waits(at, partition);
                }
            }
            return;
        }
        // The first commit of a client without members is presumed to reveal the group of all partitions that it reads.
        let (presumes_all, key) = (before.is_none() && !self.is_member(node), (node, group.clone()));
        let mut adopted = Vec::new();
        for (partition, of) in self.partitions.iter_mut().filter(|(partition, _)| presumes_all || partitions.contains(partition)) {
            let is_credited = of.assigning_groups(node).any(|known| known == group);
            if partitions.contains(partition) {
                let mistaken = of.presumed.remove(&node).filter(|other| other != group && !of.committed.contains_key(other));
                if let Some(other) = mistaken.map(ReportedClient::Group) {
                    let count = of.readers.remove(&other).map_or(0, |reader| reader.read_count);
                    self.tallies.clients.get_mut(&other).into_iter().for_each(|tally| tally.read = tally.read.saturating_sub(count));
                }
                of.assigning.retain(|known| *known != key);
                of.assigning.push(key.clone());
            }
            let own = of.readers.get(&ReportedClient::Consumer(node)).filter(|_| !is_credited);
            // A restart shows only in repeated reads if another client with the same id stays connected.
            let has_repeated = own.is_some_and(|own| own.read_count > own.read_offsets().len());
            if has_repeated || (!is_credited && self.ended_reads.contains(&(node, partition.clone()))) {
                self.tallies.add_restart_before_commit(at, group, partition);
            }
            adopted.extend(own.map(|own| (partition.clone(), own.clone())));
        }
        for (partition, own) in adopted {
            self.add_earlier_reads(node, group, &partition, &own);
            self.claim(node, group, &partition);
            self.update_reader_waits(at, &partition);
        }
    }

    /// Credits a group with the progress `own` that a consumer has made before its group was known.
    fn add_earlier_reads(&mut self, node: NodeId, group: &Rc<str>, partition: &TopicPartition, own: &ReaderProgress) {
        let (client, of) = (ReportedClient::Group(group.clone()), self.partitions.entry(partition.clone()).or_default());
        let reader = of.readers.entry(client.clone()).or_insert_with(|| ReaderProgress::new(own.since));
        reader.on_wanted(own.since);
        reader.next = reader.next.max(own.next);
        let Some(FactAt { at, fact }) = own.first else { return };
        let offsets = own.read_offsets();
        let first_new = offsets.within(reader.read_to..i64::MAX).lowest().map(|first| first.offset);
        if let Some((offset, stored)) = first_new.and_then(|offset| Some((offset, of.history.stored_by(offset)?))) {
            let case = WorstCase::of_wait(partition, offset, &client, stored.at.max(reader.since)..at, Some(fact));
            self.tallies.findings.add_wait(Finding::ReadDelay, case);
        }
        if let Some((pause, offset)) = own.longest_pause.clone() {
            self.tallies.findings.add_wait(Finding::ReadDelay, WorstCase::of_wait(partition, offset, &client, pause, None));
        }
        if let Some(since) = reader.waits_since.take().filter(|since| *since < at) {
            self.tallies.add_stall(&client, true, ClientWait::new(Some(partition), since, at));
        }
        let repeated = reader.add_read(offsets.ranges());
        if let (Some(first), Some(last), Some((previous_reader, previous_read_at))) = (repeated.lowest(), repeated.last(), reader.furthest)
        {
            let was_committed = own.commits_before.get(group).is_some_and(|committed| first.offset < *committed);
            // The consumer whose group is found out later may have read first.
            let (known, own_end) = ((previous_read_at, previous_reader), own.furthest.map_or(at, |(_, end)| end));
            let ((previous_read_at, previous_reader), (at, later_reader)) =
                if at < previous_read_at { ((own_end.min(previous_read_at), node), known) } else { (known, (at, node)) };
            let again = Reread {
                partition: partition.clone(),
                first: first.offset,
                last: last.offset,
                previous_reader,
                previous_read_at,
                reader: later_reader,
                at,
                is_owner: true,
                was_committed,
                fact,
            };
            // A commit that came after both reads does not show that both consumers handed the records to the application.
            let is_commit_late = !was_committed && first.offset < reader.committed;
            let was_delivered = !self.outside.contains(&previous_reader) || (reader.was_delivered(first.offset) && !is_commit_late);
            self.tallies.add_reread(&client, again, repeated.len(), was_delivered);
        }
        (reader.last, reader.furthest) = (own.last, own.furthest.or(reader.furthest));
        reader.read_count += own.read_count;
        self.tallies.clients.entry(client).or_default().read += own.read_count;
    }

    /// Finds the external consumers that assign their partitions themselves, and whose offsets a transaction has committed.
    pub(in crate::world::account) fn find_readers_of_transaction(
        &mut self,
        at: Micros,
        group: &Rc<str>,
        offsets: &[(TopicPartition, i64)],
        producer_id: i64,
    ) {
        let mut readers = SortedMap::<NodeId, Vec<TopicPartition>>::new();
        for commit @ (partition, _) in offsets {
            if let Some(node) = self.audit.presume_reader(group, commit, producer_id, &self.outside) {
                readers.entry(node).or_default().push(partition.clone());
            }
        }
        readers.iter().for_each(|(node, partitions)| self.on_reads_for_group(at, *node, group, partitions));
    }

    /// Makes a consumer that assigns its partitions itself the owner for its group, unless a member is reading the partition.
    pub(super) fn claim(&mut self, node: NodeId, group: &Rc<str>, partition: &TopicPartition) {
        if self.is_member_of(node, group) {
            return;
        }
        let unknown =
            self.partitions.get_mut(partition).filter(|of| self.outside.contains(&node) && of.assigning_groups(node).next().is_none());
        unknown.into_iter().for_each(|of| _ = of.presumed.insert(node, group.clone()));
        let is_reading = |owner| self.partitions.get(partition).is_some_and(|of| of.readers.contains_key(&ReportedClient::Consumer(owner)));
        let owner = self.partitions.get(partition).and_then(|of| of.readers.get(&ReportedClient::Group(group.clone()))?.owner);
        if !owner.is_some_and(|owner| self.is_member_of(owner, group) && is_reading(owner))
            && let Some(reader) = self.group_reader(group, partition)
        {
            (reader.owner, reader.is_done, reader.unsubscribed_at_offset) = (Some(node), false, None);
        }
    }

    /// Handles the exit of a consumer that assigns its partitions itself. It is done with each partition that it has fully read.
    pub(in crate::world::account) fn on_assigning_consumer_left(&mut self, node: NodeId) {
        let latest = self.offset_groups.get(&node).filter(|_| !self.is_member(node));
        for (_, of) in self.partitions.iter_mut() {
            for group in Vec::from_iter(of.assigning_groups(node).chain(latest).cloned()) {
                let owned = of.readers.get_mut(&ReportedClient::Group(group)).filter(|reader| reader.owner == Some(node));
                owned.into_iter().for_each(|reader| reader.is_done = reader.waits_since.is_none());
            }
        }
    }
}

impl PartitionAccount {
    /// The groups for which an external consumer with `assign` reads this partition, or is presumed to.
    fn assigning_groups(&self, node: NodeId) -> impl DoubleEndedIterator<Item = &Rc<str>> {
        let committed = self.assigning.iter().filter(move |(other, _)| *other == node).map(|(_, group)| group);
        committed.chain(self.presumed.get(&node))
    }
}
