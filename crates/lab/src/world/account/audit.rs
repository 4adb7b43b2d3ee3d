//! Follows every record from its producer to its readers. At the time of a report, it compares what clients were told with what the logs
//! still hold.

mod compaction;
mod facts;
mod groups;
mod partition;
mod pipelines;
mod prefetch;
mod records;
mod summary;
mod transactions;

use super::history::FactAt;
use super::report::ReportedClient;
use crate::kafka::clients::consumer::OffsetReset;
use crate::kafka::fact::Fact;
use crate::kafka::record::{Topic, TopicPartition};
use crate::ledger::overwrite::Overwrite;
use crate::ledger::record_set::{OffsetAndEpoch, RecordSet};
use crate::sim::{Micros, NodeId, SortedMap};
use crate::world::World;
use groups::GroupProgress;
use partition::PartitionAudit;
use records::{Attempt, Identity, Origin, Records, StoredCopy};
use std::collections::BTreeSet;
use std::ops::Range;
use std::rc::Rc;
use transactions::{Decision, ProducerTransaction, TransactionOutcome, TransactionalId, Transactions};

#[derive(Clone, Debug, Default)]
struct TopicAudit {
    records: Records,
    partitions: SortedMap<i32, PartitionAudit>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Audit {
    topics: SortedMap<Topic, TopicAudit>,
    /// The deleted topics, each with the time of its deletion. Tests often delete their topics before they end.
    deleted: Vec<(Topic, Micros, TopicAudit)>,
    lost_topics: BTreeSet<Topic>,
    /// The number of the latest fact that gives a client a reason to send a record again.
    last_trouble: u64,
    /// The external clients that have sent records. That another client loses a connection is no such reason.
    senders: BTreeSet<NodeId>,
    /// The number of the fact with which each external client last lost its process or all of its connections.
    last_exits: SortedMap<NodeId, u64>,
    /// Whether each simulated consumer has `auto.offset.reset=latest`.
    resets_to_latest: SortedMap<NodeId, bool>,
    /// The time of the latest decision to commit a transaction.
    last_commit_at: Micros,
    transactional_ids: SortedMap<Rc<str>, TransactionalId>,
    /// The groups whose offsets each external client has fetched, other than as a member.
    lookups: SortedMap<NodeId, BTreeSet<Rc<str>>>,
    /// The number of the latest fault.
    last_fault: u64,
    /// The number of the fact of each simulated producer's latest send.
    last_sends: SortedMap<NodeId, u64>,
    decisions: Vec<Decision>,
    /// The number of aborted transactions whose application may have been told that they are committed.
    silent_aborts: u64,
    /// The latest transaction of each producer and transactional id, until its commit is confirmed.
    producer_transactions: SortedMap<(NodeId, Rc<str>), ProducerTransaction>,
}

impl Audit {
    /// Starts at the world's current time, with the records that simulated producers are still sending.
    pub(super) fn begin(world: &World) -> Audit {
        let (mut audit, when) = (Audit::default(), FactAt { at: world.now, fact: world.fact_count });
        for (node, consumer) in world.consumers() {
            audit.resets_to_latest.insert(*node, consumer.client.config().auto_offset_reset == OffsetReset::Latest);
        }
        for (&sender, _) in world.producers() {
            for sent in world.ledger.recent_sends(sender).filter(|sent| !sent.is_complete()) {
                let (records, partition) = (&mut audit.topic(&sent.partition).records, sent.partition.partition);
                records.on_simulated_send(sent.record, sent.key.as_deref(), simulated_attempt(sender, partition, when));
                if let Some(position) = sent.appended {
                    records.on_appended(
                        Identity::Simulated(sent.record),
                        StoredCopy { partition, position, sender, appended: when },
                        false,
                    );
                }
            }
        }
        audit
    }

    /// Registers a group that is already reading a partition when the audit begins, and the records that it has yet to read.
    pub(super) fn begin_group(&mut self, world: &World, group: &Rc<str>, partition: &TopicPartition, next: i64, owner: Option<NodeId>) {
        let known_from = self.partition(partition).groups.values().filter_map(|progress| progress.start).min().unwrap_or(i64::MAX);
        let mut progress = GroupProgress::assigned_at(next);
        progress.members.extend(owner);
        self.partition(partition).groups.insert(group.clone(), progress);
        let Some(replica) = world.leader(partition).and_then(|leader| world.brokers.get(&leader)?.replicas.get(partition)) else { return };
        self.partition(partition).high_watermark = replica.high_watermark;
        let when = FactAt { at: world.now, fact: world.fact_count };
        for batch in replica.log.batches(next, known_from.min(replica.log.end_offset())) {
            self.on_written(when, &Fact::appended(partition, batch, None));
        }
    }

    fn topic(&mut self, partition: &TopicPartition) -> &mut TopicAudit {
        self.topics.entry(partition.topic.clone()).or_default()
    }

    fn partition(&mut self, partition: &TopicPartition) -> &mut PartitionAudit {
        self.topic(partition).partitions.entry(partition.partition).or_default()
    }

    fn transactional_id(&mut self, id: &Rc<str>) -> &mut TransactionalId {
        self.transactional_ids.entry(id.clone()).or_default()
    }

    fn existing(&self, partition: &TopicPartition) -> Option<&PartitionAudit> {
        self.topics.get(&partition.topic)?.partitions.get(&partition.partition)
    }

    pub(super) fn was_compacted(&self, partition: &TopicPartition) -> bool {
        self.existing(partition).is_some_and(|of| !of.compacted.is_empty())
    }

    /// The first of these offsets whose record compaction has removed.
    pub(super) fn first_compacted(&self, partition: &TopicPartition, offsets: Range<i64>) -> Option<i64> {
        Some(self.existing(partition)?.compacted.within(offsets).lowest()?.offset)
    }

    pub(super) fn has_transactions(&self, partition: &TopicPartition) -> bool {
        self.existing(partition).is_some_and(|of| !of.transactions.batches.is_empty())
    }

    fn group(&mut self, group: &Rc<str>, partition: &TopicPartition) -> &mut GroupProgress {
        self.partition(partition).groups.entry(group.clone()).or_default()
    }

    fn groups(&mut self, partition: &TopicPartition) -> impl Iterator<Item = &mut GroupProgress> {
        self.partition(partition).groups.iter_mut().map(|(_, progress)| progress)
    }

    /// The partitions of existing and of deleted topics.
    fn all_partitions(&mut self) -> impl Iterator<Item = &mut PartitionAudit> {
        let topics = self.topics.iter_mut().map(|(_, topic)| topic).chain(self.deleted.iter_mut().map(|(.., topic)| topic));
        topics.flat_map(|topic| topic.partitions.iter_mut()).map(|(_, of)| of)
    }

    fn partitions_of(&mut self, group: &Rc<str>) -> impl Iterator<Item = &mut GroupProgress> {
        self.all_partitions().filter_map(move |of| of.groups.get_mut(group))
    }

    /// The readers that a new partition has inherited from a deleted topic or from the other partitions, each with its consumer.
    pub(super) fn inherited_readers(&self, partition: &TopicPartition) -> Vec<(ReportedClient, Option<NodeId>)> {
        let Some(of) = self.existing(partition) else { return Vec::new() };
        let groups = of.groups.iter().filter(|(_, progress)| progress.was_assigned);
        let groups = groups.map(|(group, progress)| (ReportedClient::Group(group.clone()), progress.members.last().copied()));
        groups.chain(of.reads_without_group.keys().map(|node| (ReportedClient::Consumer(*node), None))).collect()
    }

    /// The records of aborted transactions and those of open ones, in an existing partition or in the one that was deleted at this time.
    pub(super) fn aborted_and_open(&self, partition: &TopicPartition, deleted_at: Option<Micros>) -> [RecordSet; 2] {
        let deleted = self.deleted.iter().find(|(name, at, _)| *name == partition.topic && Some(*at) == deleted_at);
        let of = deleted.map_or_else(|| self.existing(partition), |(.., topic)| topic.partitions.get(&partition.partition));
        let gone = RecordSet::default();
        [TransactionOutcome::Aborted, TransactionOutcome::Open].map(|wanted| {
            let outcomes = of.into_iter().flat_map(|of| of.outcomes(&gone));
            outcomes.filter(|(_, outcome)| *outcome == wanted).map(|(batch, _)| batch.offsets).collect()
        })
    }

    /// The end of a log that ends at `end`, without the transaction markers that follow its last record.
    pub(super) fn end_of_records(&self, partition: &TopicPartition, end: i64) -> i64 {
        let Some(of) = self.existing(partition) else { return end };
        let is_marker =
            |offset: &i64| !of.written.within(*offset..offset + 1).is_empty() && of.appended.within(*offset..offset + 1).is_empty();
        (0..end).rev().take_while(is_marker).last().unwrap_or(end)
    }

    /// Guesses which of the `external` consumers has read for a group without members, if the latest transaction of `producer_id`
    /// commits `offset` for that group. The request comes from the producer, so it does not name the consumer.
    pub(super) fn presume_reader(
        &mut self,
        group: &Rc<str>,
        (partition, offset): &(TopicPartition, i64),
        producer_id: i64,
        external: &BTreeSet<NodeId>,
    ) -> Option<NodeId> {
        let began = self.decisions.iter().rfind(|of| of.producer_id == producer_id).map_or(u64::MAX, |of| of.facts.start);
        let of = self.topics.get_mut(&partition.topic)?.partitions.get_mut(&partition.partition)?;
        let unexplained = of.groups.get(group).unwrap_or(&GroupProgress::default()).unexplained_offsets(*offset, began)?;
        let candidates = of.reads_without_group.iter().filter(|(node, _)| external.contains(node));
        let candidates = candidates.filter(|(_, reads)| !reads.records.within(unexplained.clone()).is_empty()).map(|(node, _)| *node);
        // A consumer that has fetched this group's offsets is the most likely one, and one that has fetched those of others the least.
        let has_fetched_group = |node: &NodeId| self.lookups.get(node).is_some_and(|groups| groups.contains(group));
        let node = candidates.max_by_key(|node| (has_fetched_group(node), !self.lookups.contains_key(node)))?;
        of.groups.entry(group.clone()).or_default().presume_member(node);
        Some(node)
    }

    /// Whether an external client has fetched a group's committed offsets, other than as a member.
    pub(super) fn has_looked_up(&self, node: NodeId, group: &str) -> bool {
        self.lookups.get(&node).is_some_and(|groups| groups.contains(group))
    }

    /// Lets a consumer that assigns its partitions itself read them for a group.
    pub(super) fn on_reads_for_group(&mut self, node: NodeId, is_external: bool, group: &Rc<str>, partitions: &[TopicPartition]) {
        for partition in partitions {
            let of = self.partition(partition);
            of.departed.remove(&node);
            of.groups.entry(group.clone()).or_default().adopt(node, &of.reads_without_group.remove(&node).unwrap_or_default());
            let has_node = |progress: &GroupProgress| progress.is_manual && progress.members.contains(&node);
            if is_external && of.groups.values().filter(|progress| has_node(progress)).count() > 1 {
                of.groups.iter_mut().for_each(|(_, progress)| progress.has_shared_member |= has_node(progress));
            }
        }
    }

    /// Whether a transaction has committed an offset of this group in any partition.
    pub(super) fn has_transactional_commit(&self, group: &Rc<str>) -> bool {
        let topics = self.topics.values().chain(self.deleted.iter().map(|(.., topic)| topic));
        topics
            .flat_map(|topic| topic.partitions.values())
            .filter_map(|of| of.groups.get(group))
            .any(|progress| !progress.transactional_commits.is_empty())
    }

    /// Whether the group's latest commit was a reset by a member that does not read.
    pub(super) fn is_reset_by_member(&mut self, group: &Rc<str>, partition: &TopicPartition) -> bool {
        self.group(group, partition).is_reset_by_member
    }

    /// Handles an operator's reset that has taken effect.
    pub(super) fn on_reset(&mut self, group: &Rc<str>, partition: &TopicPartition, offset: i64) {
        let progress = self.group(group, partition);
        progress.resets.push((offset, progress.read.clone()));
        progress.position = progress.position.min(offset);
    }

    /// Handles the deletion of a group. `end` is the end of the partition's log. Returns false if a consumer with `assign` reads on.
    pub(super) fn on_group_deleted(&mut self, group: &Rc<str>, partition: &TopicPartition, end: i64) -> bool {
        let PartitionAudit { groups, departed, .. } = self.partition(partition);
        let Some(progress) = groups.get_mut(group).filter(|progress| !progress.is_running(departed)) else { return false };
        if progress.while_deleted.last().is_none_or(|offsets| offsets.end < i64::MAX) {
            progress.while_deleted.push(end..i64::MAX);
        }
        true
    }

    /// The acknowledged records of a partition that are above its high watermark.
    pub(super) fn unreplicated(&self, partition: &TopicPartition) -> RecordSet {
        self.existing(partition).map(|of| of.acknowledged.within(of.high_watermark..i64::MAX)).unwrap_or_default()
    }

    /// Handles the last member leaving a group voluntarily. What its client id reads later is not read for the group. `stays` selects
    /// the consumers that read for it without being members.
    pub(super) fn on_group_left(&mut self, group: &Rc<str>, stays: impl Fn(&NodeId) -> bool) {
        self.partitions_of(group).for_each(|progress| progress.members.retain(&stays));
    }

    /// If the controllers have lost the topic, returns its partitions, each with all that was written to it.
    pub(super) fn lost_partitions(&self, topic: &Topic) -> Vec<(TopicPartition, RecordSet)> {
        let partitions = self.topics.get(topic).filter(|_| self.lost_topics.contains(topic)).into_iter().flat_map(|of| &of.partitions);
        partitions.map(|(index, of)| (TopicPartition::new(topic, *index), of.written.clone())).collect()
    }

    /// Returns whether an append takes the positions of records or markers, which must then be renamed.
    pub(super) fn on_overwrite(&mut self, partition: &TopicPartition, overwrite: Overwrite) -> bool {
        let of = self.topics.get_mut(&partition.topic).and_then(|topic| topic.partitions.get_mut(&partition.partition));
        let Some(of) = of.filter(|of| of.has_leader_lost_records && of.written.overlaps(overwrite.offsets)) else { return false };
        of.overwritten.push(OffsetAndEpoch { epoch: overwrite.offsets.epoch, offset: overwrite.offsets.from });
        true
    }

    pub(super) fn rename(&mut self, partition: &TopicPartition, overwrite: Overwrite) {
        let Some(TopicAudit { records, partitions, .. }) = self.topics.get_mut(&partition.topic) else { return };
        let Some(of) = partitions.get_mut(&partition.partition) else { return };
        let PartitionAudit {
            written,
            appended,
            acknowledged,
            read,
            unidentified,
            committed_reads,
            groups,
            reads_without_group,
            compacted,
            transactions,
            ..
        } = of;
        let of_groups = groups.iter_mut().flat_map(|(_, progress)| {
            let GroupProgress { read, read_after_commit, before_start, presumed_reads, .. } = progress;
            [read, read_after_commit, before_start].into_iter().chain(presumed_reads.values_mut())
        });
        let of_others = reads_without_group.iter_mut().flat_map(|(_, reads)| [&mut reads.records, &mut reads.passed]);
        let Transactions { unrequested, confirmed, .. } = transactions;
        let sets = [written, appended, acknowledged, read, unidentified, committed_reads, compacted, unrequested, confirmed];
        sets.into_iter().chain(of_groups).chain(of_others).for_each(|set| overwrite.rename_all(set));
        let of_groups = of.groups.iter_mut().map(|(_, progress)| &mut progress.order);
        for order in of_groups.chain(of.reads_without_group.iter_mut().map(|(_, reads)| &mut reads.order)) {
            order.0 = order.0.iter().flat_map(|range| overwrite.split(*range)).collect();
        }
        let reads = of.committed_read_facts.iter();
        of.committed_read_facts = reads.flat_map(|(range, when)| overwrite.split(*range).map(|part| (part, *when))).collect();
        of.transactions.batches.iter_mut().for_each(|batch| overwrite.rename_batch(&mut batch.offsets));
        let markers = of.transactions.markers.iter_mut().flat_map(|(_, markers)| markers).map(|marker| &mut marker.position);
        let acks = of.mistaken_acks.iter_mut().map(|(_, position, _)| position);
        markers.chain(acks).chain(records.positions_mut(partition.partition)).for_each(|position| overwrite.rename(position));
        let open = self.producer_transactions.iter_mut().flat_map(|(_, transaction)| &mut transaction.acknowledged);
        open.filter(|(of, _)| of == partition).for_each(|(_, offsets)| overwrite.rename_batch(offsets));
    }

    /// Makes `node` the owner of a partition in a consumer group. An external client can stand for several consumers in several groups.
    pub(super) fn on_assigned(&mut self, node: NodeId, is_external: bool, group: &Rc<str>, partition: &TopicPartition) {
        let groups = &mut self.partition(partition).groups;
        let mut is_shared = false;
        for (_, other) in groups.iter_mut().filter(|(name, other)| *name != group && other.members.contains(&node)) {
            if is_external && !other.is_empty {
                (other.has_shared_member, is_shared) = (true, true);
            } else {
                other.members.retain(|member| *member != node);
            }
        }
        let progress = groups.entry(group.clone()).or_default();
        progress.assign(node, is_external);
        progress.has_shared_member |= is_shared;
    }
}

fn simulated_attempt(sender: NodeId, partition: i32, when: FactAt) -> Attempt {
    Attempt {
        sender,
        partition,
        origin: Origin::Simulated,
        wants_ack: true,
        is_transactional: false,
        max_timestamp_ms: 0,
        age: 0,
        may_be_unseen_retry: false,
        when,
    }
}
