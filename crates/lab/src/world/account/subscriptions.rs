//! Follows what simulated consumers want to read, and since when. A coordinator knows that only of its current members.

use super::reads::MAX_START_DURATION;
use super::report::{ClientWait, ReportedClient};
use super::{ClientAccounting, Finding, PartitionAccount, ReaderProgress, WorstCase};
use crate::kafka::record::{Topic, TopicPartition};
use crate::sim::{Micros, NodeId, SortedMap};
use crate::world::World;
use std::collections::BTreeSet;
use std::ops::Range;
use std::rc::Rc;

#[derive(Clone, Debug, Default)]
pub(super) struct Subscriptions {
    /// The group and the topics of each consumer that has not been closed. One that was killed is expected to come back.
    consumers: SortedMap<NodeId, (Rc<str>, Vec<Topic>)>,
    /// The time at which each group subscribed to each topic, or `None` if it has unsubscribed since.
    since: SortedMap<(Rc<str>, Topic), Option<Micros>>,
    /// The consumers that assign their partitions themselves, and have not been closed.
    assignments: SortedMap<NodeId, Assignment>,
}

#[derive(Clone, Debug)]
pub(super) struct Assignment {
    /// The group that keeps the consumer's offsets, or else the consumer.
    reader: ReportedClient,
    partitions: BTreeSet<TopicPartition>,
    since: Micros,
}

impl Subscriptions {
    pub(super) fn since(&self, group: &Rc<str>, partition: &TopicPartition) -> Option<Micros> {
        self.since.get(&(group.clone(), partition.topic.clone())).copied()?
    }

    pub(super) fn has_ended(&self, group: &Rc<str>, partition: &TopicPartition) -> bool {
        self.since.get(&(group.clone(), partition.topic.clone())) == Some(&None)
    }

    pub(super) fn is_wanted(&self, group: &Rc<str>, topic: &Topic) -> bool {
        self.consumers.values().any(|(other, wanted)| other == group && wanted.contains(topic))
    }

    /// The readers for which some consumer has subscribed to the partition or has assigned it, each with the time since which it wants it.
    fn readers(&self, partition: &TopicPartition) -> SortedMap<ReportedClient, Micros> {
        let groups = self.consumers.values().filter(|(_, topics)| topics.contains(&partition.topic));
        let groups = groups.filter_map(|(group, _)| Some((ReportedClient::Group(group.clone()), self.since(group, partition)?)));
        let assignments = self.assignments.values().filter(|of| of.partitions.contains(partition));
        groups.chain(assignments.map(|of| (of.reader.clone(), of.since))).collect()
    }

    pub(super) fn wants(&self, reader: &ReportedClient, partition: &TopicPartition) -> bool {
        self.readers(partition).contains_key(reader)
    }

    /// Replaces the partitions that a consumer assigns itself. Returns its former assignment, unless that is the same and goes on.
    pub(super) fn assign(
        &mut self,
        at: Micros,
        node: NodeId,
        group: Option<&Rc<str>>,
        partitions: &[TopicPartition],
    ) -> Option<Assignment> {
        let reader = group.cloned().map_or(ReportedClient::Consumer(node), ReportedClient::Group);
        let partitions: BTreeSet<TopicPartition> = partitions.iter().cloned().collect();
        if self.assignments.get(&node).is_some_and(|known| known.reader == reader && known.partitions == partitions) {
            return None;
        }
        let former = self.assignments.remove(&node);
        self.assignments.extend((!partitions.is_empty()).then_some((node, Assignment { reader, partitions, since: at })));
        former
    }

    /// Replaces the subscription of a consumer. Returns its former group, with the topics that no consumer of that group wants any more.
    fn replace(&mut self, node: NodeId, new: Option<(Rc<str>, Vec<Topic>)>) -> Option<(Rc<str>, Vec<Topic>)> {
        let former = self.consumers.remove(&node);
        self.consumers.extend(new.map(|new| (node, new)));
        let (group, mut topics) = former?;
        topics.retain(|topic| !self.is_wanted(&group, topic));
        Some((group, topics))
    }
}

impl ClientAccounting {
    /// A partition in which a simulated consumer, or its group, has no position yet although it wants to read it.
    pub(crate) fn partition_without_position(&self, world: &World) -> Option<TopicPartition> {
        let topics = world.metadata().into_iter().flat_map(|image| image.topics.keys());
        topics.flat_map(|topic| world.partitions(topic)).find(|partition| {
            let position = |client| self.partitions.get(partition)?.readers.get(client)?.next;
            self.subscriptions.readers(partition).keys().any(|client| position(client).is_none())
        })
    }

    /// The time at which a partition got its first record since a simulated consumer began to want it for `reader`.
    pub(super) fn wanted_record_since(&self, reader: &ReportedClient, partition: &TopicPartition) -> Option<Micros> {
        let since = *self.subscriptions.readers(partition).get(reader)?;
        Some(self.partitions.get(partition)?.history.first_stored_after(since)?.1.at)
    }

    pub(super) fn on_subscribed(&mut self, at: Micros, node: NodeId, group: &Rc<str>, topics: &[Topic]) {
        // The first subscription is the only fact about the start of a share consumer.
        if !self.subscriptions.consumers.contains_key(&node) {
            self.starting.entry(node).or_insert(at);
        }
        for topic in topics {
            self.subscriptions.since.entry((group.clone(), topic.clone())).or_default().get_or_insert(at);
        }
        readers(&mut self.partitions, group, topics).for_each(|reader| reader.on_wanted(at));
        for partition in self.partitions_of(topics) {
            self.update_reader_waits(at, &partition);
        }
        let Some((group, topics)) = self.subscriptions.replace(node, Some((group.clone(), topics.to_vec()))) else { return };
        self.note_unstarted_topics(at, &group, &topics);
        self.subscriptions.since.extend(topics.iter().map(|topic| ((group.clone(), topic.clone()), None)));
        for partition in self.partitions_of(&topics) {
            self.unsubscribe(at, &ReportedClient::Group(group.clone()), &partition);
        }
    }

    /// Handles a new process of a consumer. If the previous one was killed, that one's assignment goes on or is replaced.
    pub(super) fn on_consumer_started(&mut self, at: Micros, node: NodeId, group: Option<&Rc<str>>, assigned: &[TopicPartition]) {
        let former = self.subscriptions.assign(at, node, group, assigned);
        self.starting.insert(node, self.subscriptions.assignments.get(&node).map_or(at, |assignment| assignment.since));
        former.iter().for_each(|former| self.end_assignment(at, node, former));
        for partition in assigned.iter().filter(|_| group.is_none()) {
            self.partitions.entry(partition.clone()).or_default().without_group.insert(node, None);
        }
        let Some(Assignment { reader, partitions, .. }) = former else { return };
        if matches!(reader, ReportedClient::Group(_)) {
            partitions.iter().for_each(|partition| self.unsubscribe(at, &reader, partition));
        } else {
            self.release(at, node, |partition| group.is_some() || !assigned.contains(partition));
        }
    }

    /// Handles the close of a consumer. Its group is done with the partitions that it has fully read and that no other consumer wants.
    pub(super) fn on_consumer_closed(&mut self, at: Micros, node: NodeId) {
        if let Some(assignment) = self.subscriptions.assignments.remove(&node) {
            self.end_assignment(at, node, &assignment);
        }
        let Some((group, topics)) = self.subscriptions.replace(node, None) else { return };
        self.note_unstarted_topics(at, &group, &topics);
        readers(&mut self.partitions, &group, &topics).for_each(|reader| reader.is_done |= reader.waits_since.is_none());
    }

    fn end_assignment(&mut self, at: Micros, node: NodeId, Assignment { reader, partitions, since }: &Assignment) {
        for partition in partitions {
            self.note_unstarted(reader, partition, *since..at);
            if let Some(of) = self.partitions.get_mut(partition).filter(|_| *reader == ReportedClient::Consumer(node)) {
                of.without_group.insert(node, Some(of.end));
            }
        }
    }

    /// Handles the deletion of a group. It does not wait for later records, unless it begins to read again.
    pub(super) fn on_group_deleted(&mut self, at: Micros, group: &Rc<str>) {
        let client = ReportedClient::Group(group.clone());
        let is_subscribed = |of: &PartitionAccount| of.readers.get(&client).is_some_and(|reader| reader.unsubscribed_at_offset.is_none());
        let read =
            Vec::from_iter(self.partitions.iter().filter(|(_, of)| is_subscribed(of)).map(|(partition, of)| (partition.clone(), of.end)));
        for (partition, end) in read {
            if self.audit.on_group_deleted(group, &partition, end) {
                self.unsubscribe(at, &client, &partition);
                // The earlier records that it has not read stay pending.
                let reader = self.partitions.get_mut(&partition).and_then(|of| of.readers.get_mut(&client));
                reader.into_iter().for_each(|reader| reader.is_done |= reader.unsubscribed_at_offset.is_some());
            }
        }
    }

    /// Records the waits of the readers that have no position yet in a topic that is being deleted.
    pub(super) fn note_unstarted_readers(&mut self, at: Micros, topic: &Topic) {
        for partition in self.partitions_of(std::slice::from_ref(topic)) {
            self.subscriptions
                .readers(&partition)
                .into_iter()
                .for_each(|(reader, since)| self.note_unstarted(&reader, &partition, since..at));
        }
    }

    /// Handles the removal of a log's records. A reader that has no position yet will begin after them.
    pub(super) fn on_records_removed(&mut self, at: Micros, partition: &TopicPartition, Range { start: from, end: to }: Range<i64>) {
        let Some((stored, of)) = self.partitions.get_mut(partition).and_then(|of| Some((of.history.stored_by(from)?, of))) else { return };
        let mut readers = self.subscriptions.readers(partition);
        let assigned = of
            .readers
            .iter()
            .filter(|(_, reader)| reader.released_at.is_none() && reader.owner.is_some_and(|owner| self.outside.contains(&owner)));
        readers.extend(assigned.map(|(client, reader)| (client.clone(), reader.since)));
        for (client, since) in readers {
            let has_commit = matches!(&client, ReportedClient::Group(group) if of.committed.contains_key(group));
            if has_commit || of.readers.get(&client).is_some_and(|reader| reader.next.is_some()) {
                continue;
            }
            let wait = WorstCase::of_wait(partition, from, &client, stored.at.max(since)..at, None);
            // With `auto.offset.reset=latest`, a group does not want the records from before its start.
            let was_running = of.history.first_stored_after(since).is_some_and(|(offset, _)| offset < to);
            let finding = if was_running { Finding::RemovedUnread } else { Finding::RemovedBeforeStart };
            match client {
                ReportedClient::Group(_) if wait.duration() > MAX_START_DURATION => {
                    self.tallies.findings.add(finding, 1, Some(wait.clone()))
                }
                ReportedClient::Group(_) => _ = of.removed_during_start.entry((client, finding)).or_insert_with(|| wait.clone()),
                _ => {}
            }
            self.tallies.findings.add_wait(Finding::DelayedJoin, wait);
        }
    }

    /// Ends the wait of a group's records in a partition, unless some consumer still wants them.
    fn unsubscribe(&mut self, at: Micros, group: &ReportedClient, partition: &TopicPartition) {
        let Some(of) = self.partitions.get_mut(partition).filter(|_| !self.subscriptions.wants(group, partition)) else { return };
        let Some(reader) = of.readers.get_mut(group) else { return };
        (reader.unsubscribed_at_offset, reader.unsubscribed_at) = (Some(of.end), at);
        if let Some(since) = reader.waits_since.take() {
            self.tallies.add_stall(group, true, ClientWait::new(Some(partition), since, at));
            of.abandoned.push(WorstCase::of_wait(partition, reader.next.unwrap_or(0), group, since..at, None));
        }
    }

    fn note_unstarted_topics(&mut self, at: Micros, group: &Rc<str>, topics: &[Topic]) {
        for partition in self.partitions_of(topics) {
            let since = self.subscriptions.since(group, &partition).unwrap_or(at);
            self.note_unstarted(&ReportedClient::Group(group.clone()), &partition, since..at);
        }
    }

    /// Records `time` as a wait of `reader`, if the partition has records and the reader has no position in it.
    fn note_unstarted(&mut self, reader: &ReportedClient, partition: &TopicPartition, time: Range<Micros>) {
        let Some(of) = self.partitions.get_mut(partition).filter(|of| of.end > 0 && !of.has_started(reader)) else { return };
        let from = of.history.stored_by(0).map_or(time.start, |first| first.at.max(time.start));
        of.unstarted.push(WorstCase::of_wait(partition, -1, reader, from..time.end, None));
    }

    fn partitions_of(&self, topics: &[Topic]) -> Vec<TopicPartition> {
        self.partitions.keys().filter(|partition| topics.contains(&partition.topic)).cloned().collect()
    }
}

impl PartitionAccount {
    /// Whether a reader has a position in the partition, a member that owns it, or a committed offset at its end.
    pub(super) fn has_started(&self, reader: &ReportedClient) -> bool {
        matches!(reader, ReportedClient::Group(group) if self.committed.get(group) == Some(&self.end))
            || self.readers.get(reader).is_some_and(|reader| reader.next.is_some() || reader.owner.is_some())
    }
}

/// The progress of a group in each partition of these topics.
fn readers<'a>(
    partitions: &'a mut SortedMap<TopicPartition, PartitionAccount>,
    group: &Rc<str>,
    topics: &'a [Topic],
) -> impl Iterator<Item = &'a mut ReaderProgress> + use<'a> {
    let client = ReportedClient::Group(group.clone());
    let wanted = partitions.iter_mut().filter(|(partition, _)| topics.contains(&partition.topic));
    wanted.filter_map(move |(_, of)| of.readers.get_mut(&client))
}
