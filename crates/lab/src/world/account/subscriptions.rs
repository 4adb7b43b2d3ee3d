//! Follows which topics the groups of simulated consumers want to read, and since when. A coordinator knows that only of its current members.

use super::report::{ClientWait, ReportedClient};
use super::{ClientAccounting, PartitionAccount, ReaderProgress, WorstCase};
use crate::kafka::record::{Topic, TopicPartition};
use crate::sim::{Micros, NodeId, SortedMap};
use std::rc::Rc;

#[derive(Clone, Debug, Default)]
pub(super) struct Subscriptions {
    /// The group and the topics of each consumer that has not been closed. One that was killed is expected to come back.
    consumers: SortedMap<NodeId, (Rc<str>, Vec<Topic>)>,
    /// The time at which each group subscribed to each topic, or `None` if it has unsubscribed since.
    since: SortedMap<(Rc<str>, Topic), Option<Micros>>,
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
    pub(super) fn on_subscribed(&mut self, at: Micros, node: NodeId, group: &Rc<str>, topics: &[Topic]) {
        for topic in topics {
            self.subscriptions.since.entry((group.clone(), topic.clone())).or_default().get_or_insert(at);
        }
        for reader in readers(&mut self.partitions, group, topics) {
            // What was written while the group did not want the topic is not late.
            reader.since = if reader.unsubscribed_at_offset.take().is_some() { at } else { reader.since };
        }
        for partition in Vec::from_iter(self.partitions.keys().filter(|partition| topics.contains(&partition.topic)).cloned()) {
            self.update_reader_waits(at, &partition);
        }
        let Some((group, topics)) = self.subscriptions.replace(node, Some((group.clone(), topics.to_vec()))) else { return };
        self.subscriptions.since.extend(topics.iter().map(|topic| ((group.clone(), topic.clone()), None)));
        let client = ReportedClient::Group(group);
        for (partition, of) in self.partitions.iter_mut().filter(|(partition, _)| topics.contains(&partition.topic)) {
            let Some(reader) = of.readers.get_mut(&client) else { continue };
            reader.unsubscribed_at_offset = Some(of.end);
            if let Some(since) = reader.waits_since.take() {
                self.tallies.add_stall(&client, true, ClientWait::new(Some(partition), since, at));
                of.abandoned.push(WorstCase::of_wait(partition, reader.next.unwrap_or(0), &client, since..at, None));
            }
        }
    }

    /// Handles the close of a consumer. Its group is done with the partitions that it has fully read and that no other consumer wants.
    pub(super) fn on_subscriber_closed(&mut self, node: NodeId) {
        let Some((group, topics)) = self.subscriptions.replace(node, None) else { return };
        readers(&mut self.partitions, &group, &topics).for_each(|reader| reader.is_done |= reader.waits_since.is_none());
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
