//! Follows every record from its producer to its readers. At the time of a report, it compares what clients were told with what the logs
//! still hold.

mod compaction;
mod groups;
mod pipelines;
mod records;
mod summary;
mod transactions;

use super::history::FactAt;
use super::report::ReportedClient;
use crate::kafka::errors::ErrorCode;
use crate::kafka::fact::{Fact, FactKind, TransactionEndReason};
use crate::kafka::protocol::{Api, Isolation};
use crate::kafka::record::{OffsetRange, RecordDigest, Topic, TopicPartition, is_internal};
use crate::sim::{Micros, NodeId, SortedMap};
use crate::world::overwrite::Overwrite;
use crate::world::record_set::{OffsetAndEpoch, RecordSet};
use crate::world::trace::TraceEntry;
use crate::world::{FIRST_CLIENT, World};
use groups::{GroupProgress, UngroupedReads};
use records::{Attempt, Identity, Origin, Records, StoredCopy};
use std::collections::BTreeSet;
use std::ops::Range;
use std::rc::Rc;
use transactions::{Decision, Marker, ProducerTransaction, TransactionOutcome, TransactionalBatch, Transactions};

#[derive(Clone, Debug, Default)]
struct PartitionAudit {
    appended: RecordSet,
    /// Like `appended`, with the transaction markers.
    written: RecordSet,
    acknowledged: RecordSet,
    read: RecordSet,
    /// The acknowledgements that name the position of another record, each with that position.
    mistaken_acks: Vec<(RecordDigest, OffsetAndEpoch, FactAt)>,
    /// The records of external clients that have no digest.
    unidentified: RecordSet,
    transactions: Transactions,
    /// Each advance of the log start offset, as the number of its fact and the new offset.
    log_starts: Vec<(u64, i64)>,
    high_watermark: i64,
    /// The records that `read_committed` consumers have read, or `read_committed` share groups have acquired.
    committed_reads: RecordSet,
    /// The offsets that the fetches of these readers have covered. Their epoch is always 0.
    committed_offsets: RecordSet,
    /// The offsets and the fact of each such read, in partitions that have transactions.
    committed_read_facts: Vec<(Range<i64>, FactAt)>,
    /// The records that a leader has removed by compaction.
    compacted: RecordSet,
    /// Whether a leader has taken a batch for a duplicate. Only then can an acknowledgement be mistaken.
    has_found_duplicate: bool,
    /// Whether the leader lacks records of its own epoch. Otherwise, an append at a used position comes from the leader of a deleted topic.
    has_leader_lost_records: bool,
    /// The brokers that have led the partition. Any other one that appends to it still leads a deleted topic of the same name.
    leaders: BTreeSet<NodeId>,
    /// What each producer has written to such a broker, and the part of it that was acknowledged.
    misdirected: SortedMap<NodeId, RecordSet>,
    misdirected_acks: RecordSet,
    /// The first position of each series that a leader has written for the second time.
    overwritten: Vec<OffsetAndEpoch>,
    groups: SortedMap<Rc<str>, GroupProgress>,
    /// What each consumer outside of all groups has read. It may turn out to commit for one.
    reads_without_group: SortedMap<NodeId, UngroupedReads>,
    /// The clients that have closed, restarted or disconnected, and have not returned to the partition since.
    departed: BTreeSet<NodeId>,
}

impl PartitionAudit {
    /// Whether a consumer, or its group, has read some of these records before.
    fn is_reread(&self, node: NodeId, ranges: &[OffsetRange]) -> bool {
        let of_groups = self.groups.values().filter(|progress| progress.members.contains(&node)).map(|progress| &progress.read);
        let mut read = of_groups.chain(self.reads_without_group.get(&node).map(|reads| &reads.records));
        read.any(|read| ranges.iter().any(|range| read.overlaps(*range)))
    }

    fn on_position(&mut self, node: NodeId, offset: i64, when: FactAt) {
        self.departed.remove(&node);
        self.groups.iter_mut().for_each(|(_, progress)| progress.on_position(node, offset, when));
        if !self.groups.values().any(|progress| progress.members.contains(&node)) {
            self.reads_without_group.entry(node).or_default().on_position(offset, when, &self.appended);
        }
    }

    fn on_read(&mut self, node: NodeId, when: FactAt, fact: &Fact) {
        let Fact::RecordsRead { first_offset, last_offset, ranges, isolation, .. } = fact else { return };
        self.departed.remove(&node);
        if *isolation == Isolation::LastStable {
            self.on_committed_read(ranges, self.fetch_offset(node, *first_offset)..last_offset + 1, when);
        }
        self.groups.iter_mut().for_each(|(_, progress)| progress.on_read(node, ranges, when));
        ranges.iter().for_each(|range| self.read.add(*range));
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

    fn running_groups(&self) -> impl Iterator<Item = (&Rc<str>, &GroupProgress)> {
        self.groups.iter().filter(|(_, progress)| progress.is_running(&self.departed))
    }

    /// Handles records that a broker has given to a `read_committed` reader. The reader has now passed `offsets`.
    fn on_committed_read(&mut self, ranges: &[OffsetRange], offsets: Range<i64>, when: FactAt) {
        ranges.iter().for_each(|range| self.committed_reads.add(*range));
        self.committed_offsets.add(OffsetRange { epoch: 0, from: offsets.start, to: offsets.end });
        if let Some(first) = ranges.first().filter(|_| !self.transactions.batches.is_empty()) {
            self.committed_read_facts.push((first.from..offsets.end, when));
        }
    }
}

#[derive(Clone, Debug, Default)]
struct TopicAudit {
    records: Records,
    partitions: SortedMap<i32, PartitionAudit>,
    /// Whether a produce request of an external client has failed.
    has_failed_writes: bool,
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
    /// The time of the latest decision to commit a transaction.
    last_commit_at: Micros,
    /// The number of the fact that began the latest transaction of each transactional id.
    transaction_starts: SortedMap<Rc<str>, u64>,
    decisions: Vec<Decision>,
    /// The latest transaction of each producer and transactional id, until its commit is confirmed.
    producer_transactions: SortedMap<(NodeId, Rc<str>), ProducerTransaction>,
}

impl Audit {
    /// Starts at the world's current time, with the records that simulated producers are still sending.
    pub(super) fn begin(world: &World) -> Audit {
        let (mut audit, when) = (Audit::default(), FactAt { at: world.now, fact: world.fact_count });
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

    fn existing(&self, partition: &TopicPartition) -> Option<&PartitionAudit> {
        self.topics.get(&partition.topic)?.partitions.get(&partition.partition)
    }

    pub(super) fn was_compacted(&self, partition: &TopicPartition) -> bool {
        self.existing(partition).is_some_and(|of| !of.compacted.is_empty())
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

    /// The readers that a new partition has inherited from a deleted topic, each with its consumer.
    pub(super) fn inherited_readers(&self, partition: &TopicPartition) -> Vec<(ReportedClient, Option<NodeId>)> {
        let Some(of) = self.existing(partition) else { return Vec::new() };
        let groups = of.groups.iter().map(|(group, progress)| (ReportedClient::Group(group.clone()), progress.members.last().copied()));
        groups.chain(of.reads_without_group.keys().map(|node| (ReportedClient::Consumer(*node), None))).collect()
    }

    /// The records of aborted transactions and those of open ones, in an existing partition or in the one that was deleted at this time.
    pub(super) fn aborted_and_open(&self, partition: &TopicPartition, deleted_at: Option<Micros>) -> [RecordSet; 2] {
        let deleted = self.deleted.iter().find(|(name, at, _)| *name == partition.topic && Some(*at) == deleted_at);
        let of = deleted.map_or_else(|| self.existing(partition), |(.., topic)| topic.partitions.get(&partition.partition));
        let gone = RecordSet::default();
        [TransactionOutcome::Aborted, TransactionOutcome::Open].map(|wanted| {
            let outcomes = of.into_iter().flat_map(|of| of.transactions.outcomes(&gone));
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

    /// Finds the consumer that has read for a group without members, if a transaction commits `offset` for that group. The request comes
    /// from the producer, so it does not name the consumer.
    pub(super) fn unknown_reader(&self, group: &Rc<str>, partition: &TopicPartition, offset: i64) -> Option<NodeId> {
        let of = self.existing(partition)?;
        let unknown = GroupProgress::default();
        let progress = of.groups.get(group).unwrap_or(&unknown);
        of.reads_without_group.iter().rfind(|(_, reads)| progress.is_explained_by(reads, offset)).map(|(node, _)| *node)
    }

    /// Lets a consumer that assigns its partitions itself read them for a group.
    pub(super) fn on_reads_for_group(&mut self, node: NodeId, group: &Rc<str>, partitions: &[TopicPartition]) {
        for partition in partitions {
            let of = self.partition(partition);
            of.departed.remove(&node);
            of.groups.entry(group.clone()).or_default().adopt(node, &of.reads_without_group.remove(&node).unwrap_or_default());
        }
    }

    /// Handles an operator's reset that has taken effect.
    pub(super) fn on_reset(&mut self, at: Micros, group: &Rc<str>, partition: &TopicPartition, offset: i64) {
        let progress = self.group(group, partition);
        progress.resets.push((at, offset));
        progress.position = progress.position.min(offset);
    }

    /// Handles the last member leaving a group voluntarily. What its client id reads later is not read for the group. `stays` selects
    /// the consumers that read for it without being members.
    pub(super) fn on_group_left(&mut self, group: &Rc<str>, stays: impl Fn(&NodeId) -> bool) {
        self.partitions_of(group).for_each(|progress| progress.members.retain(&stays));
    }

    /// Processes the next fact. For an external client's acknowledgement, returns the time at which it first sent these records.
    pub(super) fn on_fact(&mut self, when: FactAt, TraceEntry { node, fact, .. }: &TraceEntry) -> Option<Micros> {
        if fact.is_internal() {
            return None;
        }
        let node = *node;
        // The next simulated producer with this name may have no transactions.
        if matches!(fact, Fact::Killed | Fact::Stopped) && !self.senders.contains(&node) {
            self.producer_transactions.retain(|(producer, _), _| *producer != node);
        }
        match fact {
            Fact::RecordSent { record, partition, key, .. } => {
                self.topic(partition).records.on_simulated_send(
                    *record,
                    key.as_deref(),
                    simulated_attempt(node, partition.partition, when),
                );
            }
            Fact::RecordAcknowledged { record, partition, offset, leader_epoch, .. } => match offset {
                Some(offset) => {
                    let id = self.producer_transactions.keys().find(|(producer, _)| *producer == node).map(|(_, id)| id.clone());
                    self.on_acknowledged(node, id, partition, OffsetAndEpoch { epoch: *leader_epoch, offset: *offset }.into());
                }
                None => self.topic(partition).records.on_sent_without_ack(*record),
            },
            Fact::BatchSent { partition, acks, connection, producer_id, max_timestamp_ms, transaction, digests: Some(digests), .. } => {
                let origin = if *producer_id >= 0 { Origin::ProducerId(*producer_id) } else { Origin::Connection(*connection) };
                let attempt = Attempt {
                    sender: node,
                    partition: partition.partition,
                    origin,
                    wants_ack: *acks != 0,
                    is_transactional: transaction.is_some(),
                    max_timestamp_ms: *max_timestamp_ms,
                    when,
                };
                self.senders.insert(node);
                let (last_trouble, last_exit) = (self.last_trouble, self.last_exits.get(&node).copied().unwrap_or(0));
                let records = &mut self.topic(partition).records;
                digests.iter().for_each(|digest| records.on_external_send(*digest, attempt, last_trouble, last_exit));
                self.producer_transactions.get_mut(&(node, transaction.clone()?))?.sent.push((partition.topic.clone(), digests.clone()));
            }
            Fact::BatchAcknowledged { partition, base_offset, last_offset, leader_epoch, transaction, digests, .. } => {
                let offsets = OffsetRange { epoch: *leader_epoch, from: *base_offset, to: last_offset + 1 };
                self.on_acknowledged(node, transaction.clone(), partition, offsets);
                let (TopicAudit { records, partitions, .. }, digests) = (self.topics.get_mut(&partition.topic)?, digests.as_ref()?);
                let of = partitions.get_mut(&partition.partition)?;
                // A leader recognizes a duplicate by its sequence number alone (`ProducerStateEntry.findDuplicateBatch`).
                for (offset, digest) in (*base_offset..).zip(digests.iter()).filter(|_| of.has_found_duplicate) {
                    let position = OffsetAndEpoch { epoch: *leader_epoch, offset };
                    let is_there = |copy: &StoredCopy| (copy.partition, copy.position) == (partition.partition, position);
                    let is_other = records.copies(*digest).is_some_and(|copies| !copies.iter().rev().any(is_there));
                    if is_other && of.appended.has(position) && !of.unidentified.has(position) {
                        of.mistaken_acks.retain(|(known, ..)| known.content != digest.content);
                        of.mistaken_acks.push((*digest, position, when));
                    }
                }
                // A second ack answers an attempt that the client has given up. More of those may be queued on the same connection.
                // The same holds after a slow ack, because a client that has timed out drops the connection with all of its requests.
                if !digests.iter().any(|digest| records.awaits_prompt_ack(*digest, when.at)) {
                    self.last_trouble = when.fact;
                }
                return digests.iter().filter_map(|digest| records.on_acknowledged(*digest, when.at)).min();
            }
            Fact::RequestFailed { request: Api::Fetch, partition: Some(partition), error: Some(ErrorCode::OffsetOutOfRange) } => {
                self.partition(partition).reads_without_group.get_mut(&node)?.on_out_of_range();
            }
            Fact::RequestFailed { request, partition, .. } => {
                if matches!(request, Api::Produce | Api::InitProducerId | Api::AddPartitionsToTxn | Api::TxnOffsetCommit | Api::EndTxn) {
                    self.last_trouble = when.fact;
                }
                if let (Api::Produce, Some(partition)) = (request, partition) {
                    self.topic(partition).has_failed_writes = true;
                }
            }
            Fact::Appended { partition, base_offset, last_offset, leader_epoch, records, client, transactional_producer_id, digests } => {
                self.on_written(when, fact);
                if self.deleted.iter().any(|(name, ..)| *name == partition.topic) && !self.partition(partition).leaders.contains(&node) {
                    let offsets = OffsetRange { epoch: *leader_epoch, from: *base_offset, to: last_offset + 1 };
                    let sender = client.or(records.first().map(|record| NodeId(record.producer)));
                    sender.into_iter().for_each(|sender| self.partition(partition).misdirected.entry(sender).or_default().add(offsets));
                }
                let simulated = records.iter().map(|record| (Identity::Simulated(*record), NodeId(record.producer)));
                let digests = digests.iter().flat_map(|digests| digests.iter());
                let external = digests.filter_map(|digest| Some((Identity::Content(digest.content), (*client)?)));
                let topic = self.topic(partition);
                for (offset, (identity, sender)) in (*base_offset..).zip(simulated.chain(external)) {
                    let position = OffsetAndEpoch { epoch: *leader_epoch, offset };
                    let copy = StoredCopy { partition: partition.partition, position, sender, appended: when };
                    topic.records.on_appended(identity, copy, *transactional_producer_id >= 0);
                }
            }
            Fact::MarkerAppended { commit, .. } => {
                self.on_written(when, fact);
                self.last_trouble = if *commit { self.last_trouble } else { when.fact };
            }
            Fact::TransactionBegun { id } => {
                self.producer_transactions.insert((node, id.clone()), ProducerTransaction::default());
            }
            Fact::CommitRequested { id } => {
                let transaction = self.producer_transactions.get_mut(&(node, id.clone()))?;
                transaction.is_commit_requested = true;
                for (partition, offsets) in &transaction.acknowledged {
                    let of = self.topics.get_mut(&partition.topic).and_then(|topic| topic.partitions.get_mut(&partition.partition));
                    of.into_iter().for_each(|of| of.transactions.unrequested.remove(*offsets));
                }
                for (topic, digests) in &transaction.sent {
                    let Some(of) = self.topics.get_mut(topic) else { continue };
                    digests.iter().for_each(|digest| of.records.on_commit_requested(*digest));
                }
            }
            Fact::CommitConfirmed { id } => {
                let transaction = self.producer_transactions.remove(&(node, id.clone()))?;
                for (partition, offsets) in transaction.acknowledged {
                    self.partition(&partition).transactions.confirmed.add(offsets);
                }
                for (topic, digests) in transaction.sent {
                    let Some(of) = self.topics.get_mut(&topic) else { continue };
                    digests.iter().for_each(|digest| of.records.on_commit_confirmed(*digest));
                }
            }
            Fact::TransactionExtended { id, began: true, .. } => _ = self.transaction_starts.insert(id.clone(), when.fact),
            Fact::TransactionDecided { id, by: TransactionEndReason::Loaded, .. } if !self.transaction_starts.contains_key(id) => {}
            Fact::TransactionDecided { id, producer_id, commit, .. } => {
                self.last_commit_at = if *commit { when.at } else { self.last_commit_at };
                let began = self.transaction_starts.remove(id).unwrap_or(when.fact);
                self.decisions.push(Decision { producer_id: *producer_id, commit: *commit, facts: began..when.fact });
            }
            Fact::HighWatermarkAdvanced { partition, to, .. } => self.partition(partition).high_watermark = *to,
            Fact::BecameLeader { partition, start_offset, leader_epoch, .. } => {
                let PartitionAudit { groups, appended, written, has_leader_lost_records, leaders, .. } = self.partition(partition);
                leaders.insert(node);
                *has_leader_lost_records = written.overlaps(OffsetRange { epoch: *leader_epoch, from: *start_offset, to: i64::MAX });
                groups.iter_mut().for_each(|(_, progress)| progress.on_new_leader(*start_offset, appended));
            }
            Fact::RecordsRemoved { partition, to, .. } => self.partition(partition).log_starts.push((when.fact, *to)),
            Fact::DuplicateFound { partition, .. } => self.partition(partition).has_found_duplicate = true,
            Fact::LogCompacted { partition, removed } => self.partition(partition).compacted.add_all(&removed.iter().copied().collect()),
            // An application that gets its input again also writes its output again.
            Fact::RecordsRead { partition, ranges, .. } => {
                if self.partition(partition).is_reread(node, ranges) {
                    self.last_trouble = when.fact;
                }
                self.partition(partition).on_read(node, when, fact);
            }
            Fact::OffsetsSkipped { partition, from, to, isolation } => {
                self.groups(partition).for_each(|progress| progress.on_passed(node, *from..*to, when));
                if *isolation == Isolation::LastStable {
                    self.partition(partition).on_committed_read(&[], *from..*to, when);
                }
            }
            Fact::PositionReset { partition, offset } => self.partition(partition).on_position(node, *offset, when),
            Fact::OffsetsCommitted { group, offsets, producer_id } => {
                let decided = producer_id.and_then(|id| self.decisions.iter().rfind(|of| of.producer_id == id)).map(|of| of.facts.end);
                for (partition, offset) in offsets.iter().filter(|(partition, _)| !is_internal(&partition.topic)) {
                    let progress = self.group(group, partition);
                    // A new coordinator reports a commit again if its marker is repeated.
                    let since_decision =
                        progress.transactional_commits.iter().rev().take_while(|of| decided.is_some_and(|at| at < of.when.fact));
                    if !since_decision.map(|of| (Some(of.producer_id), of.offsets.end)).any(|known| known == (*producer_id, *offset)) {
                        progress.on_commit(*offset, *producer_id, when);
                    }
                }
            }
            Fact::SharePositionLoaded { group, partition, offset } => self.group(group, partition).on_share_position(*offset, when),
            Fact::ShareRecordsDelivered { group, partition, ranges, end, isolation } => {
                if ranges.iter().any(|range| self.group(group, partition).read.overlaps(*range)) {
                    self.last_trouble = when.fact;
                }
                let progress = self.group(group, partition);
                let from = if progress.start.is_some() { progress.position.min(*end) } else { *end };
                progress.on_share_delivery(ranges, when);
                if *isolation == Isolation::LastStable {
                    self.partition(partition).on_committed_read(ranges, from..*end, when);
                }
            }
            Fact::GroupEmpty { group } => self.partitions_of(group).for_each(|progress| progress.is_empty = true),
            // A group that reads the topic has to read a new partition from its beginning (KAFKA-20539).
            Fact::PartitionsAdded { topic, from, to } => {
                let partitions = &mut self.topics.get_mut(topic)?.partitions;
                let started = partitions.values().flat_map(|of| &of.groups).filter(|(_, of)| of.was_assigned && of.start.is_some());
                let groups: SortedMap<_, _> = started.map(|(group, _)| (group.clone(), GroupProgress::assigned_at(0))).collect();
                (*from..*to).for_each(|index| partitions.entry(index).or_default().groups = groups.clone());
            }
            Fact::MetadataLost { topics } => self.lost_topics.extend(topics.iter().cloned()),
            // The audit of a lost topic goes on in a new topic with the same name, as if a leader with an empty log had been elected.
            Fact::TopicCreated { topic, .. } if self.lost_topics.remove(topic) => {
                self.topics.get_mut(topic)?.partitions.iter_mut().for_each(|(_, of)| of.log_starts.clear());
            }
            Fact::TopicCreated { topic, partitions, .. } => self.on_topic_created(topic, *partitions),
            Fact::TopicDeleted { topic } => {
                self.lost_topics.remove(topic);
                self.deleted.extend(self.topics.remove(topic).map(|audit| (topic.clone(), when.at, audit)));
                self.producer_transactions
                    .iter_mut()
                    .for_each(|(_, of)| of.acknowledged.retain(|(partition, _)| partition.topic != *topic));
            }
            Fact::ProcessKilled => _ = self.last_exits.insert(node, when.fact),
            Fact::Disconnected => {
                self.last_exits.insert(node, when.fact);
                self.last_trouble = if self.senders.contains(&node) { when.fact } else { self.last_trouble };
                for of in self.all_partitions() {
                    of.groups.iter_mut().for_each(|(_, progress)| progress.on_disconnected(node));
                    of.departed.insert(node);
                }
            }
            Fact::ConnectionLost { .. } if self.senders.contains(&node) => self.last_trouble = when.fact,
            Fact::Stopped if node.0 < FIRST_CLIENT => self.last_trouble = when.fact,
            // A new consumer with this name may read other partitions.
            Fact::Stopped | Fact::ConsumerStarted => self.all_partitions().for_each(|of| _ = of.departed.insert(node)),
            fact if fact.kind() == FactKind::Fault => self.last_trouble = when.fact,
            _ => {}
        }
        None
    }

    /// A consumer that outlives its topic is expected to read a new topic with the same name from its beginning. It keeps its positions
    /// though, and applies them to the new partitions.
    fn on_topic_created(&mut self, topic: &Topic, count: i32) {
        let Some((.., before)) = self.deleted.iter().rfind(|(name, ..)| name == topic) else { return };
        let subscribers = before.partitions.values().flat_map(|of| of.running_groups()).filter(|(_, of)| !of.is_manual);
        let subscribers: SortedMap<_, _> = subscribers.map(|(group, _)| (group.clone(), GroupProgress::assigned_at(0))).collect();
        for index in 0..count {
            let (mut groups, mut others) = (subscribers.clone(), SortedMap::new());
            if let Some(of) = before.partitions.get(&index) {
                groups.extend(of.running_groups().map(|(group, of)| (group.clone(), of.for_new_topic())));
                let running = of.reads_without_group.keys().filter(|node| !of.departed.contains(node));
                others.extend(running.map(|node| (*node, UngroupedReads::for_new_topic())));
            }
            let new = self.topics.entry(topic.clone()).or_default().partitions.entry(index).or_default();
            (new.groups, new.reads_without_group) = (groups, others);
        }
    }

    /// Credits a read to the deleted topic from which the records were fetched.
    pub(super) fn on_read_of_former_topic(&mut self, when: FactAt, TraceEntry { node, fact, .. }: &TraceEntry) {
        let Some(partition) = fact.partition() else { return };
        let former = self.deleted.iter_mut().rfind(|(name, ..)| *name == partition.topic);
        if let Some(of) = former.and_then(|(.., topic)| topic.partitions.get_mut(&partition.partition)) {
            of.on_read(*node, when, fact);
        }
    }

    /// Handles an acknowledgement. `id` is the transactional id under which the records were sent.
    fn on_acknowledged(&mut self, producer: NodeId, id: Option<Rc<str>>, partition: &TopicPartition, offsets: OffsetRange) {
        let transaction = id.and_then(|id| self.producer_transactions.get_mut(&(producer, id)));
        let of = self.topics.entry(partition.topic.clone()).or_default().partitions.entry(partition.partition).or_default();
        of.acknowledged.add(offsets);
        if of.misdirected.get(&producer).is_some_and(|records| records.overlaps(offsets)) {
            of.misdirected_acks.add(offsets);
        }
        if let Some(transaction) = transaction {
            transaction.acknowledged.push((partition.clone(), offsets));
            if !transaction.is_commit_requested {
                of.transactions.unrequested.add(offsets);
            }
        }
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
        let of_groups = groups.iter_mut().flat_map(|(_, progress)| [&mut progress.read, &mut progress.before_start]);
        let of_others = reads_without_group.iter_mut().flat_map(|(_, reads)| [&mut reads.records, &mut reads.passed]);
        let Transactions { unrequested, confirmed, .. } = transactions;
        let sets = [written, appended, acknowledged, read, unidentified, committed_reads, compacted, unrequested, confirmed];
        sets.into_iter().chain(of_groups).chain(of_others).for_each(|set| overwrite.rename_all(set));
        of.transactions.batches.iter_mut().for_each(|batch| overwrite.rename_batch(&mut batch.offsets));
        let markers = of.transactions.markers.iter_mut().flat_map(|(_, markers)| markers).map(|marker| &mut marker.position);
        let acks = of.mistaken_acks.iter_mut().map(|(_, position, _)| position);
        markers.chain(acks).chain(records.positions_mut(partition.partition)).for_each(|position| overwrite.rename(position));
        let open = self.producer_transactions.iter_mut().flat_map(|(_, transaction)| &mut transaction.acknowledged);
        open.filter(|(of, _)| of == partition).for_each(|(_, offsets)| overwrite.rename_batch(offsets));
    }

    /// Handles an appended batch or marker.
    fn on_written(&mut self, when: FactAt, fact: &Fact) {
        match fact {
            Fact::Appended { partition, base_offset, last_offset, leader_epoch, records, client, transactional_producer_id, digests } => {
                let incarnation = self.deleted.iter().filter(|(name, ..)| *name == partition.topic).count();
                let (of, offsets) =
                    (self.partition(partition), OffsetRange { epoch: *leader_epoch, from: *base_offset, to: last_offset + 1 });
                of.appended.add(offsets);
                of.written.add(offsets);
                if client.is_some() && digests.is_none() {
                    of.unidentified.add(offsets);
                }
                if let producer_id @ 0.. = *transactional_producer_id {
                    let sender = client.or(records.first().map(|record| NodeId(record.producer)));
                    of.transactions.batches.push(TransactionalBatch {
                        producer_id,
                        sender,
                        is_external: client.is_some(),
                        topic: partition.topic.clone(),
                        incarnation,
                        offsets,
                        digests: digests.clone(),
                        appended: when,
                    });
                }
            }
            Fact::MarkerAppended { partition, offset, leader_epoch, commit, producer_id } => {
                let marker = Marker { position: OffsetAndEpoch { epoch: *leader_epoch, offset: *offset }, commit: *commit, appended: when };
                let of = self.partition(partition);
                of.written.add(marker.position);
                of.transactions.markers.entry(*producer_id).or_default().push(marker);
            }
            _ => {}
        }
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
    Attempt { sender, partition, origin: Origin::Simulated, wants_ack: true, is_transactional: false, max_timestamp_ms: 0, when }
}
