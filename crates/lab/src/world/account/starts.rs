//! Finds the external clients that could not begin to write or read, or began late. What they meant to do meanwhile is not known.

use super::finding::{Finding, WorstCase};
use super::report::ReportedClient;
use super::writes::no_partition;
use super::{ClientAccounting, PartitionAccount, Tallies};
use crate::cluster::{OutsideNode, Prerequisite, SetupWait};
use crate::kafka::record::{Topic, TopicPartition};
use crate::sim::{Micros, NodeId, SECOND, SortedMap};
use crate::world::World;

impl ClientAccounting {
    pub(super) fn add_delayed_starts(&self, world: &World, now: Micros, tallies: &mut Tallies) {
        for (node, client) in world.outside_clients() {
            for wait in &client.setup.waits {
                self.add_setup_wait(world, (*node, client), wait, now, tallies);
            }
        }
    }

    fn add_setup_wait(&self, world: &World, (node, client): (NodeId, &OutsideNode), wait: &SetupWait, now: Micros, tallies: &mut Tallies) {
        let (time, setup) = (wait.since.max(self.since)..wait.until.unwrap_or(now), &client.setup);
        // A client that has shown neither role may have either.
        let (is_writer, is_reader) = (setup.is_producer || !setup.is_consumer, setup.is_consumer || !setup.is_producer);
        let (may_write, may_read) = match wait.prerequisite {
            Prerequisite::Contact => (is_writer, is_reader),
            // The records of a group member's partitions wait for it from their assignment on.
            Prerequisite::Leader(_) => (is_writer, is_reader && !self.is_member(node)),
            // An admin client can ask for a topic long before it exists. A client that keeps asking in vain may hold records for it.
            Prerequisite::Topic { may_create, .. } => (is_writer && (may_create || !wait.is_over), false),
            Prerequisite::ProducerId | Prerequisite::TransactionCoordinator | Prerequisite::TransactionPartitions => (true, false),
            Prerequisite::Assignment { .. } | Prerequisite::OffsetReset { .. } => (false, false),
            Prerequisite::GroupCoordinator | Prerequisite::Membership(_) | Prerequisite::Position => (false, true),
        };
        if wait.is_over || matches!(wait.prerequisite, Prerequisite::Leader(broker) if !world.leads_user_partition(broker)) {
            // A new cluster makes its first clients wait for the internal topics, so a wait that has ended counts only after a fault.
            if self.faults.first().is_some_and(|fault| fault.at < time.end) {
                let findings = [(may_write, Finding::HeldBack), (may_read, Finding::DelayedJoin)];
                for (_, finding) in findings.into_iter().filter(|(applies, _)| *applies) {
                    let case = WorstCase::of_wait(&no_partition(), -1, &ReportedClient::Consumer(node), time.clone(), None);
                    tallies.findings.add_wait(finding, case);
                }
            }
            return;
        }
        let is_stuck = time.end - time.start > SECOND;
        // A producer does not ask again after a fatal error, so that wait is short.
        let is_refused = match &wait.prerequisite {
            Prerequisite::ProducerId | Prerequisite::TransactionPartitions => wait.until.is_some(),
            Prerequisite::TransactionCoordinator => !self.faults.is_empty(),
            Prerequisite::Topic { topic, may_create: true } => self.partitions_wanted(0, now).all(|(of, _)| of.topic != *topic),
            _ => false,
        };
        tallies.findings.add(Finding::DelayedStart, u64::from((is_stuck || is_refused) && may_write), None);
        let mut written = self.partitions_wanted(wait.since, time.end).filter(|(_, of)| of.end > 0);
        let mut never_read = |topic: &Topic, reader: ReportedClient| {
            written.find(|(partition, of)| partition.topic == *topic && !of.readers.contains_key(&reader)).map(|(at, _)| at.clone())
        };
        let unread = match (&wait.prerequisite, &client.group) {
            // librdkafka leaves a missing topic out of its subscription, and looks for it again only after five minutes.
            (Prerequisite::Topic { topic, .. }, group) if setup.is_consumer => {
                never_read(topic, group.clone().map_or(ReportedClient::Consumer(node), ReportedClient::Group))
            }
            // The leader of a KafkaJS group assigns only the topics that it has subscribed to itself.
            (Prerequisite::Assignment { group, topic }, _) => never_read(topic, ReportedClient::Group(group.clone())),
            // If the group reads the partition, the client may only have been watching its offsets.
            (Prerequisite::OffsetReset { group, partition }, own) => {
                let group = group.clone().or(own.clone()).map(ReportedClient::Group);
                let is_read = |of: &PartitionAccount| group.as_ref().is_some_and(|group| of.readers.contains_key(group));
                written.any(|(other, of)| other == partition && !is_read(of)).then(|| partition.clone())
            }
            // The cluster does not learn the topics of a group that it never admits.
            (Prerequisite::Membership(group), _) if !self.tallies.clients.contains_key(&ReportedClient::Group(group.clone())) => {
                written.next().map(|_| no_partition())
            }
            _ => written.next().filter(|_| is_stuck && may_read).map(|_| no_partition()),
        };
        unread.into_iter().for_each(|partition| tallies.add_never_started(ReportedClient::Consumer(node), &partition, now));
    }

    /// The partitions that a client can have meant if it asked for them from `since` to `until`: the first of each name that existed after
    /// `since`, and those that had replaced it by `until`. A test's teardown may delete a topic, and a later test may reuse the name.
    fn partitions_wanted(&self, since: Micros, until: Micros) -> impl Iterator<Item = (&TopicPartition, &PartitionAccount)> {
        let deleted = self.deleted.iter().filter(move |of| of.at > since).map(|of| (&of.partition, &of.account, of.replaced_at));
        let mut created_at = SortedMap::new();
        deleted.chain(self.partitions.iter().map(|(partition, account)| (partition, account, None))).filter_map(
            move |(partition, account, replaced_at)| {
                let is_wanted = created_at.insert(partition, replaced_at).flatten().is_none_or(|at| at <= until);
                is_wanted.then_some((partition, account))
            },
        )
    }
}

impl Tallies {
    pub(super) fn add_never_started(&mut self, client: ReportedClient, partition: &TopicPartition, now: Micros) {
        self.findings.add(
            Finding::NeverStarted,
            1,
            Some(WorstCase { client: Some(client), ..WorstCase::of_record(partition, -1, None, now) }),
        );
    }
}
