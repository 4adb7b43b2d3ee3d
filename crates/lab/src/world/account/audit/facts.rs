//! Updates the audit with each fact of a run.

use super::groups::{GroupProgress, UngroupedReads};
use super::partition::AssumedRecord;
use super::records::{Attempt, Identity, Origin, StoredCopy};
use super::transactions::{AbandonedTransaction, Decision, Marker, ProducerTransaction, TransactionalBatch, TransactionalId};
use super::{Audit, PartitionAudit, TopicAudit, simulated_attempt};
use crate::cluster::FIRST_CLIENT;
use crate::cluster::trace::TraceEntry;
use crate::kafka::errors::{ErrorCode, Exception};
use crate::kafka::fact::{Fact, FactKind, TransactionEndReason};
use crate::kafka::protocol::{Api, Isolation};
use crate::kafka::record::{OffsetRange, Topic, TopicPartition, is_internal};
use crate::ledger::record_set::OffsetAndEpoch;
use crate::sim::{Micros, NodeId, SortedMap};
use crate::world::account::history::FactAt;
use std::rc::Rc;

impl Audit {
    /// Processes the next fact. For an external client's acknowledgement, returns the time at which it first sent these records.
    pub(in crate::world::account) fn on_fact(&mut self, when: FactAt, TraceEntry { node, fact, .. }: &TraceEntry) -> Option<Micros> {
        if fact.is_internal() {
            return None;
        }
        let node = *node;
        // The next simulated producer with this name may have no transactions.
        if matches!(fact, Fact::Killed | Fact::Stopped) && !self.senders.contains(&node) {
            self.producer_transactions.retain(|(producer, _), _| *producer != node);
        }
        if matches!(fact, Fact::ConsumerStarted { .. } | Fact::ProcessKilled) {
            self.all_partitions().flat_map(|of| of.groups.iter_mut()).for_each(|(_, progress)| progress.on_new_process(node));
        }
        match fact {
            Fact::RecordSent { record, partition, key, .. } => {
                self.last_sends.insert(node, when.fact);
                self.topic(partition).records.on_simulated_send(
                    *record,
                    key.as_deref(),
                    simulated_attempt(node, partition.partition, when),
                );
            }
            // `KafkaProducer.doSend` checks the transaction only after it has buffered the record, which then joins the next one.
            Fact::RecordFailed { record, error: Exception::IllegalState, .. } => {
                self.topics.iter_mut().for_each(|(_, topic)| topic.records.on_send_refused(*record, when));
            }
            Fact::RecordAcknowledged { record, partition, offset, leader_epoch, .. } => match offset {
                Some(offset) => {
                    let id = self.producer_transactions.keys().find(|(producer, _)| *producer == node).map(|(_, id)| id.clone());
                    self.on_acknowledged(node, id, partition, OffsetAndEpoch { epoch: *leader_epoch, offset: *offset }.into());
                }
                None => self.topic(partition).records.on_sent_without_ack(*record),
            },
            Fact::BatchSent {
                partition,
                acks,
                connection,
                producer_id,
                max_timestamp_ms,
                age,
                transaction,
                digests: Some(digests),
                ..
            } => {
                let origin = if *producer_id >= 0 { Origin::ProducerId(*producer_id) } else { Origin::Connection(*connection) };
                let attempt = Attempt {
                    sender: node,
                    partition: partition.partition,
                    origin,
                    wants_ack: *acks != 0,
                    is_transactional: transaction.is_some(),
                    max_timestamp_ms: *max_timestamp_ms,
                    age: *age,
                    may_be_unseen_retry: *producer_id < 0 && self.last_trouble > 0,
                    when,
                };
                self.senders.insert(node);
                let (mut last_trouble, last_exit) = (self.last_trouble, self.last_exits.get(&node).copied().unwrap_or(0));
                let records = &mut self.topic(partition).records;
                for digest in digests.iter() {
                    records.on_external_send(*digest, attempt, last_trouble, last_exit);
                    // A client can repeat a failed record together with those that it has sent since, even if they were acknowledged.
                    if records.is_being_retried(*digest) {
                        last_trouble = when.fact;
                    }
                }
                self.last_trouble = last_trouble;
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
                // KafkaJS retries all partitions of a `send`, also one whose first request arrives only during that retry.
                if !digests.iter().any(|digest| records.awaits_prompt_ack(*digest, when.at) && !records.is_being_retried(*digest)) {
                    self.last_trouble = when.fact;
                }
                return digests.iter().filter_map(|digest| records.on_acknowledged(*digest, when.at)).min();
            }
            Fact::BatchAssumedStored { partition, records, next_offset, is_transactional, is_certain, digests } => {
                let digests = (0..*records as usize).map(|index| digests.as_ref()?.get(index).copied());
                let (next_offset, is_transactional, is_certain) = (*next_offset, *is_transactional, *is_certain);
                let record = |digest| AssumedRecord { digest, next_offset, is_transactional, is_certain, when };
                self.partition(partition).assumed_stored.extend(digests.map(record));
            }
            Fact::RequestFailed { request: Api::Fetch, partition: Some(partition), error: Some(ErrorCode::OffsetOutOfRange) } => {
                self.partition(partition).reads_without_group.get_mut(&node)?.on_out_of_range();
            }
            Fact::FetchConnectionClosed { partition } => self.partition(partition).on_disconnected(node, when),
            Fact::RequestFailed { request, partition, error } => {
                // A healthy cluster returns these errors too, and client libraries retry them without telling the application.
                let is_routine = matches!(error, Some(ErrorCode::ConcurrentTransactions | ErrorCode::CoordinatorLoadInProgress));
                let is_write =
                    matches!(request, Api::Produce | Api::InitProducerId | Api::AddPartitionsToTxn | Api::TxnOffsetCommit | Api::EndTxn);
                if is_write && !is_routine {
                    self.last_trouble = when.fact;
                }
                if let (Api::Produce, Some(partition)) = (request, partition) {
                    self.topic(partition).records.last_failed_write = Some(when.fact);
                }
            }
            Fact::Appended { partition, base_offset, last_offset, leader_epoch, records, client, transactional_producer_id, digests } => {
                self.on_written(when, fact);
                if self.leads_deleted_topic(node, partition) {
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
                let of = self.transactional_id(id);
                of.abandoned
                    .extend(of.begun.replace(when.fact).map(|begun| AbandonedTransaction { facts: begun..when.fact, is_presumed: false }));
                self.producer_transactions.insert((node, id.clone()), ProducerTransaction::default());
            }
            Fact::CommitRequested { id, .. } => {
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
                self.transactional_id(id).begun = None;
                let transaction = self.producer_transactions.remove(&(node, id.clone()))?;
                for (partition, offsets) in transaction.acknowledged {
                    self.partition(&partition).transactions.confirmed.add(offsets);
                }
                for (topic, digests) in transaction.sent {
                    let Some(of) = self.topics.get_mut(&topic) else { continue };
                    digests.iter().for_each(|digest| of.records.on_commit_confirmed(*digest));
                }
            }
            Fact::EpochBumpedSilently { .. } => self.silent_aborts += 1,
            // The previous producer or epoch may have had output that never left the client. After a fault, the successor can have a new id.
            Fact::TransactionsInitialized { id } => {
                let is_successor = self.transactional_ids.contains_key(id) || (self.last_fault > 0 && !self.transactional_ids.is_empty());
                let last_fault = self.last_fault;
                let of = self.transactional_id(id);
                if is_successor {
                    of.abandoned.push(AbandonedTransaction { facts: when.fact..when.fact, is_presumed: last_fault <= of.last_decision });
                }
            }
            Fact::TransactionExtended { id, began: true, .. } => self.transactional_id(id).registered = Some(when.fact),
            Fact::TransactionDecided { id, by: TransactionEndReason::Loaded, .. }
                if self.transactional_ids.get(id).is_none_or(|of| of.registered.is_none()) => {}
            Fact::TransactionDecided { id, producer_id, commit, .. } => {
                self.last_commit_at = if *commit { when.at } else { self.last_commit_at };
                let decided = TransactionalId { last_decision: when.fact, ..TransactionalId::default() };
                let TransactionalId { registered, abandoned, .. } = std::mem::replace(self.transactional_id(id), decided);
                // An abandoned transaction counts as aborted. Only this decision shows its producer id.
                for AbandonedTransaction { facts, is_presumed } in abandoned {
                    let index = self.decisions.partition_point(|of| of.facts.end < facts.end);
                    self.decisions.insert(index, Decision { producer_id: *producer_id, commit: false, facts, is_presumed });
                }
                let facts = registered.unwrap_or(when.fact)..when.fact;
                self.decisions.push(Decision { producer_id: *producer_id, commit: *commit, facts, is_presumed: false });
            }
            Fact::HighWatermarkAdvanced { partition, to, .. } => self.partition(partition).high_watermark = *to,
            Fact::BecameLeader { partition, start_offset, leader_epoch, .. } => {
                let PartitionAudit { groups, appended, written, has_leader_lost_records, leaders, .. } = self.partition(partition);
                leaders.entry(node).or_default().push(*leader_epoch);
                *has_leader_lost_records = written.overlaps(OffsetRange { epoch: *leader_epoch, from: *start_offset, to: i64::MAX });
                groups.iter_mut().for_each(|(_, progress)| progress.on_new_leader(*start_offset, appended));
            }
            Fact::RecordsRemoved { partition, .. } | Fact::LogCompacted { partition, .. } if self.leads_deleted_topic(node, partition) => {}
            Fact::RecordsRemoved { partition, to, .. } => self.partition(partition).on_removed(node, *to, when),
            Fact::DuplicateFound { partition, .. } => self.partition(partition).has_found_duplicate = true,
            Fact::LogCompacted { partition, removed } => self.partition(partition).on_compacted(removed.iter().copied().collect(), when),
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
            Fact::OffsetsLookedUp { group } => _ = self.lookups.entry(node).or_default().insert(group.clone()),
            Fact::ListedOffsetFetched { partition, offset } => self.partition(partition).on_lookup(node, *offset),
            Fact::PositionReset { partition, offset } => {
                if self.resets_to_latest.get(&node) == Some(&true) {
                    self.partition(partition).starts_with_latest.insert(when.fact);
                }
                self.partition(partition).on_position(node, *offset, when);
            }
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
            Fact::ResetRequested { group, offsets } => {
                for (partition, offset) in offsets {
                    let of = self.topics.get_mut(&partition.topic).and_then(|topic| topic.partitions.get_mut(&partition.partition));
                    of.and_then(|of| of.groups.get_mut(group)).into_iter().for_each(|progress| progress.on_reset_requested(*offset));
                }
            }
            Fact::SharePositionLoaded { group, partition, offset, .. } => self.group(group, partition).on_share_position(*offset, when),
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
            Fact::OffsetsRemoved { group, partitions } => {
                for partition in partitions {
                    let deleted = self.deleted.iter_mut().filter(|(name, ..)| *name == partition.topic).map(|(.., topic)| topic);
                    let all =
                        deleted.chain(self.topics.get_mut(&partition.topic)).filter_map(|of| of.partitions.get_mut(&partition.partition));
                    all.filter_map(|of| of.groups.get_mut(group)).for_each(|progress| progress.stored_commit = None);
                }
            }
            Fact::GroupDeleted { group } => self.partitions_of(group).for_each(|progress| progress.stored_commit = None),
            Fact::GroupEmpty { group } => self.partitions_of(group).for_each(|progress| progress.on_empty(when)),
            // A group that reads the topic has to read a new partition from its beginning (KAFKA-20539).
            Fact::PartitionsAdded { topic, from, to } => {
                let partitions = &mut self.topics.get_mut(topic)?.partitions;
                let started = partitions.values().flat_map(|of| {
                    of.groups.iter().filter(|(_, group)| group.was_assigned && (group.start.is_some() || group.is_running(&of.departed)))
                });
                let groups: SortedMap<_, _> = started.map(|(group, of)| (group.clone(), of.in_new_partition())).collect();
                (*from..*to).for_each(|index| partitions.entry(index).or_default().groups = groups.clone());
            }
            Fact::MetadataLost { topics } => self.lost_topics.extend(topics.iter().cloned()),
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
                self.all_partitions().for_each(|of| of.on_disconnected(node, when));
            }
            Fact::ConnectionLost { .. } if self.senders.contains(&node) => self.last_trouble = when.fact,
            Fact::Stopped if node.0 < FIRST_CLIENT => self.last_trouble = when.fact,
            Fact::Stopped => self.all_partitions().for_each(|of| _ = of.departed.insert(node)),
            // A new consumer with this name may read other partitions, or for another group.
            Fact::ConsumerStarted { resets_to_latest, .. } => {
                self.resets_to_latest.insert(node, *resets_to_latest);
                for of in self.all_partitions() {
                    of.departed.insert(node);
                    of.groups.iter_mut().for_each(|(_, progress)| progress.members.retain(|member| *member != node));
                }
            }
            fact if fact.kind() == FactKind::Fault => (self.last_trouble, self.last_fault) = (when.fact, when.fact),
            _ => {}
        }
        None
    }

    /// Whether a broker that acts as the leader of a partition does so for a deleted topic with the same name.
    fn leads_deleted_topic(&self, broker: NodeId, partition: &TopicPartition) -> bool {
        self.deleted.iter().any(|(name, ..)| *name == partition.topic)
            && self.existing(partition).is_none_or(|of| !of.leaders.contains_key(&broker))
    }

    /// A consumer that outlives its topic is expected to read a new topic with the same name from its beginning. It keeps its positions
    /// though, and applies them to the new partitions. `is_subscribed` selects the groups that count as running even without a member.
    pub(in crate::world::account) fn on_topic_created(&mut self, topic: &Topic, count: i32, is_subscribed: &impl Fn(&Rc<str>) -> bool) {
        // The audit of a lost topic goes on in a new topic with the same name, as if a leader with an empty log had been elected.
        if self.lost_topics.remove(topic) {
            for (_, of) in self.topics.get_mut(topic).into_iter().flat_map(|of| of.partitions.iter_mut()) {
                of.removals.clear();
                of.leaders.iter_mut().for_each(|(_, epochs)| epochs.clear());
            }
            return;
        }
        let Some((.., before)) = self.deleted.iter().rfind(|(name, ..)| name == topic) else { return };
        let subscribers = before.partitions.values().flat_map(|of| of.running_groups(is_subscribed)).filter(|(_, of)| !of.is_manual);
        let subscribers: SortedMap<_, _> = subscribers.map(|(group, _)| (group.clone(), GroupProgress::assigned_at(0))).collect();
        for index in 0..count {
            let (mut groups, mut others) = (subscribers.clone(), SortedMap::new());
            if let Some(of) = before.partitions.get(&index) {
                // A coordinator that misses the deletion keeps the offsets of the old topic.
                let committed = of.groups.iter().filter(|(group, _)| !subscribers.contains_key(*group));
                groups.extend(committed.filter_map(|(group, of)| Some((group.clone(), of.with_stored_commit()?))));
                groups.extend(of.running_groups(is_subscribed).map(|(group, of)| (group.clone(), of.for_new_topic())));
                let running = of.reads_without_group.keys().filter(|node| !of.departed.contains(node));
                others.extend(running.map(|node| (*node, UngroupedReads::for_new_topic())));
            }
            let new = self.topics.entry(topic.clone()).or_default().partitions.entry(index).or_default();
            (new.groups, new.reads_without_group) = (groups, others);
        }
    }

    /// Credits a read to the deleted topic from which the records were fetched. Returns whether some of them had been read before.
    pub(in crate::world::account) fn on_read_of_former_topic(&mut self, when: FactAt, TraceEntry { node, fact, .. }: &TraceEntry) -> bool {
        let Fact::RecordsRead { partition, ranges, .. } = fact else { return false };
        let former = self.deleted.iter_mut().rfind(|(name, ..)| *name == partition.topic);
        let Some(of) = former.and_then(|(.., topic)| topic.partitions.get_mut(&partition.partition)) else { return false };
        let is_reread = of.is_reread(*node, ranges);
        of.on_read(*node, when, fact);
        is_reread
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

    /// Handles an appended batch or marker.
    pub(super) fn on_written(&mut self, when: FactAt, fact: &Fact) {
        match fact {
            Fact::Appended { partition, base_offset, last_offset, leader_epoch, records, client, transactional_producer_id, digests } => {
                let incarnation = self.deleted.iter().filter(|(name, ..)| *name == partition.topic).count();
                let last_send = records.first().and_then(|record| self.last_sends.get(&NodeId(record.producer))).copied();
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
                        sent_by: last_send.unwrap_or(when.fact),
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
}
