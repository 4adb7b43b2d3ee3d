//! Turns the audit into the findings and the statistics of a report.

mod readers;

use super::compaction::Compaction;
use super::pipelines::{Input, InputRecords, Pipelines, record_count};
use super::records::{OrderEvidence, Records, Reordering, StoredCopy, Unacknowledged};
use super::transactions::TransactionOutcome;
use super::{Audit, PartitionAudit, TopicAudit};
use crate::kafka::log::Log;
use crate::kafka::record::{OffsetRange, RecordBatch, Topic, TopicPartition};
use crate::ledger::record_set::{OffsetAndEpoch, RecordSet};
use crate::ledger::{Losses, has_reached_leader};
use crate::sim::{Micros, SECOND, SortedMap};
use crate::world::World;
use crate::world::account::finding::{Finding, WorstCase};
use crate::world::account::report::ReportedClient;
use crate::world::account::summary::Summary;
use std::collections::BTreeSet;
use std::rc::Rc;

/// A record that was sent or stored less than this long ago may still be on its way.
const IN_FLIGHT_DURATION: Micros = SECOND;

/// What has become of the records of a partition.
struct Fates<'a> {
    partition: TopicPartition,
    audit: &'a PartitionAudit,
    losses: Losses,
    aborted: RecordSet,
    /// The records that the log shows as committed, although their transaction was aborted or their producer never asked for a commit.
    revived: RecordSet,
    /// The records of open transactions.
    open: RecordSet,
    /// The records of transactions whose commit their producer has not asked for.
    unrequested: RecordSet,
    /// The stored records of committed transactions that have no marker.
    unmarked: RecordSet,
    /// The records that had no marker when their topic was deleted.
    open_at_deletion: RecordSet,
    /// The records that are neither lost nor aborted.
    stored: RecordSet,
    /// The records that were acknowledged, and those that were read, outside of transactions that have not committed.
    acknowledged: RecordSet,
    read: RecordSet,
    /// For each group, the copies of the records of which it has read another copy.
    read_elsewhere: SortedMap<Rc<str>, RecordSet>,
    /// The records of external clients that count as copies because their contents are equal.
    equal: RecordSet,
    compaction: Compaction,
    deleted_at: Option<Micros>,
}

impl Audit {
    /// Adds the findings about all records to a report.
    pub(in crate::world::account) fn summarize(&self, summary: &mut Summary) {
        summary.tallies.findings.add(Finding::SilentAbort, self.silent_aborts, None);
        let existing = self.topics.iter().map(|(name, topic)| (name, None, topic));
        let (mut inputs, mut lost_outputs, mut losses, mut refused) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        for (name, deleted_at, topic) in self.deleted.iter().map(|(name, at, topic)| (name, Some(*at), topic)).chain(existing) {
            let fates = topic.partitions.iter().map(|(index, audit)| (*index, Fates::new(summary, name, *index, audit, deleted_at)));
            let mut fates: SortedMap<i32, Fates> = fates.collect();
            for (copies, is_known_by_content) in topic.records.copies_of_repeated() {
                if let Some(copy) = uncertain_loss(copies, &fates).filter(|_| is_known_by_content) {
                    let case = WorstCase::of_record(&TopicPartition::new(name, copy.partition), copy.position.offset, None, summary.now);
                    summary.tallies.findings.add(Finding::UncertainLoss, 1, Some(case));
                }
                for copy in copies.iter().filter(|_| is_known_by_content) {
                    fates.get_mut(&copy.partition).into_iter().for_each(|of| of.equal.add(copy.position));
                }
                summary.coverage.has_merged_records |=
                    is_known_by_content && copies.iter().filter(|copy| is_stored(copy, &fates)).count() > 1;
                commit_surviving_copies(copies, &mut fates);
                count_once(summary.world, copies, &mut fates);
            }
            for copy in topic.records.unrequested_copies() {
                fates.get_mut(&copy.partition).into_iter().for_each(|of| of.unrequested.add(copy.position));
            }
            for (_, of) in fates.iter_mut() {
                of.revived.add_all(&of.unrequested.intersection(&of.stored).without(&of.open).without(&of.open_at_deletion));
            }
            topic.summarize_records(name, &fates, summary);
            let is_earlier = |(other, at, _): &&(_, Micros, _)| other == name && deleted_at.is_none_or(|own| *at < own);
            let incarnation = self.deleted.iter().filter(is_earlier).count();
            refused.extend(topic.records.refused_in_transactions(name, incarnation));
            let counts = |copy: &StoredCopy| is_stored(copy, &fates);
            for attempt in topic.records.missing_from_commits(&counts) {
                let case = WorstCase::of_record(&TopicPartition::new(name, attempt.partition), -1, Some(attempt.when), summary.now);
                summary.tallies.findings.add(Finding::MissingFromCommit, 1, Some(case));
            }
            let records = Rc::new(InputRecords {
                keys: topic.records.key_digests(),
                has_repeated_key: topic.records.has_repeated_key(&counts),
                has_repeated_content: topic.records.extra_copies(&counts).next().is_some(),
            });
            for (_, mut fates) in fates {
                fates.summarize_compaction(&topic.records, summary);
                fates.summarize(summary);
                if summary.now - self.last_commit_at > IN_FLIGHT_DURATION {
                    let case = fates.unmarked.lowest().map(|first| WorstCase::of_record(&fates.partition, first.offset, None, summary.now));
                    summary.tallies.findings.add(Finding::HangingTransaction, fates.unmarked.len(), case);
                }
                let groups = fates
                    .audit
                    .groups
                    .iter()
                    .filter(|(_, progress)| progress.was_assigned && !progress.has_shared_member && !progress.is_share_group);
                for (group, progress) in groups {
                    let has_unattributed_reads = fates.may_have_unknown_worker(group, progress, summary);
                    let lost_reads = progress.read.intersection(&fates.losses.gone);
                    let (partition, abandoned) = (fates.partition.clone(), fates.abandoned_records(progress, summary));
                    inputs.push(Input::new(partition, group, progress, has_unattributed_reads, lost_reads, abandoned, records.clone()));
                }
                let lost: RecordSet = fates.losses.acknowledged.ranges().chain(fates.compaction.lost.ranges()).collect();
                if !lost.is_empty() {
                    let outputs: RecordSet = fates.audit.transactions.batches.iter().map(|batch| batch.offsets).collect();
                    let lost = lost.intersection(&outputs);
                    lost_outputs.extend(
                        lost.lowest().map(|first| (lost.len(), WorstCase::of_record(&fates.partition, first.offset, None, summary.now))),
                    );
                }
                losses.push((fates.partition, fates.audit, fates.losses.gone, fates.revived));
            }
        }
        let has_pipeline = inputs.iter().any(|input| !input.progress.transactional_commits.is_empty());
        if has_pipeline {
            lost_outputs.into_iter().for_each(|(count, case)| summary.tallies.findings.add(Finding::LostOutput, count, Some(case)));
        }
        // A group that goes back may belong to a pipeline that fails to commit its offsets.
        if has_pipeline || inputs.iter().any(|input| input.progress.has_gone_back()) {
            let mut outputs = Vec::new();
            for (partition, audit, gone, revived) in &losses {
                for (batch, outcome) in audit.outcomes(gone) {
                    if revived.overlaps(batch.offsets) && inputs.iter().any(|input| input.producers.contains(&batch.producer_id)) {
                        let case = WorstCase::of_record(partition, batch.offsets.from, None, summary.now);
                        summary.tallies.findings.add(Finding::AbortedOutputCommitted, record_count(batch), Some(case));
                    }
                    outputs.push((batch, outcome));
                }
            }
            let unassigned = losses.iter().flat_map(|(_, audit, ..)| audit.groups.values()).filter(|progress| !progress.was_assigned);
            let misdirected = unassigned.flat_map(|progress| &progress.transactional_commits).map(|commit| commit.producer_id).collect();
            Pipelines::new(&inputs, &outputs, &refused, &self.decisions, &misdirected).summarize(&mut summary.tallies.findings);
        }
    }

    /// Whether the summary includes an existing partition.
    pub(in crate::world::account) fn covers(&self, partition: &TopicPartition) -> bool {
        self.topics.get(&partition.topic).is_some_and(|topic| topic.partitions.contains_key(&partition.partition))
    }

    /// Whether an external client has sent a record that is not acknowledged.
    pub(in crate::world::account) fn has_unacknowledged(&self) -> bool {
        self.topics.values().any(|topic| topic.records.unacknowledged(&|_| true, &|_| true).any(|of| of.attempt.wants_ack))
    }
}

/// Whether a copy of a record is neither lost nor aborted.
fn is_stored(copy: &StoredCopy, fates: &SortedMap<i32, Fates>) -> bool {
    fates.get(&copy.partition).is_some_and(|of| of.stored.has(copy.position))
}

/// Whether one log can have held both copies, in this order. After an unclean election, two logs can have one copy each.
fn is_before_in_log(one: &StoredCopy, other: &StoredCopy) -> bool {
    one.partition == other.partition && one.position.offset < other.position.offset && one.position.epoch <= other.position.epoch
}

/// Finds an acknowledged copy that is lost while another one is stored. If the stored one came first and got no ack, the lost one was its
/// retry. Otherwise the two may be different records with equal contents.
fn uncertain_loss<'a>(copies: &'a [StoredCopy], fates: &SortedMap<i32, Fates>) -> Option<&'a StoredCopy> {
    let lost = copies.iter().find(|copy| fates.get(&copy.partition).is_some_and(|of| of.losses.acknowledged.has(copy.position)))?;
    let is_other_write = |copy: &StoredCopy, of: &Fates| copy.appended.fact > lost.appended.fact || of.acknowledged.has(copy.position);
    let mut others = copies.iter().filter_map(|copy| Some((copy, fates.get(&copy.partition)?)));
    others.any(|(copy, of)| of.stored.has(copy.position) && is_other_write(copy, of)).then_some(lost)
}

/// The batch that a broker holds at a position.
fn batch_at<'w>(world: &'w World, broker: i32, partition: &TopicPartition, position: OffsetAndEpoch) -> Option<&'w RecordBatch> {
    let batch = world.brokers.get(&broker)?.log(partition)?.batches(position.offset, position.offset + 1).next()?;
    (batch.leader_epoch == position.epoch).then_some(batch)
}

/// Whether two replicas hold different records at this position. Kafka compares only offsets and epochs, so it never notices.
fn replicas_differ(world: &World, partition: &TopicPartition, position: OffsetAndEpoch) -> bool {
    let mut batches = world.brokers.keys().filter_map(|broker| batch_at(world, *broker, partition, position));
    batches.next().is_some_and(|first| batches.any(|other| other != first))
}

/// Whether the present leader may have kept the records that a former one has overwritten at this position.
fn may_have_kept_overwritten(world: &World, partition: &TopicPartition, audit: &PartitionAudit, position: OffsetAndEpoch) -> bool {
    let Some(kept) = world.leader(partition).and_then(|leader| batch_at(world, leader, partition, position)) else { return false };
    let mut writers = audit.leaders.iter().filter(|(_, epochs)| epochs.contains(&position.epoch));
    writers.any(|(writer, _)| batch_at(world, writer.0, partition, position) != Some(kept))
}

/// If the acknowledged copy of a committed record is lost, an earlier attempt on a former leader can take its place without a marker.
fn commit_surviving_copies(copies: &[StoredCopy], fates: &mut SortedMap<i32, Fates>) {
    if !copies.iter().any(|copy| fates.get(&copy.partition).is_some_and(|of| of.losses.acknowledged.has(copy.position))) {
        return;
    }
    for StoredCopy { partition, position, .. } in copies {
        if let Some(of) = fates
            .get_mut(partition)
            .filter(|of| of.open.has(*position) && of.stored.has(*position) && !of.audit.acknowledged.has(*position))
        {
            of.open.remove((*position).into());
            of.unmarked.add(*position);
        }
    }
}

/// Makes the copies of one record count as one acknowledged or read record, which is lost only if none of them has survived.
fn count_once(world: &World, copies: &[StoredCopy], fates: &mut SortedMap<i32, Fates>) {
    let is_stored = copies.iter().any(|copy| fates.get(&copy.partition).is_some_and(|of| of.has_survived(world, copy.position)));
    let mut is_counted = [false, false, is_stored, is_stored];
    let mut readers = Vec::new();
    for copy in copies {
        let groups = fates.get(&copy.partition).into_iter().flat_map(|of| &of.audit.groups);
        readers.extend(groups.filter(|(_, progress)| progress.read.has(copy.position)).map(|(group, _)| group.clone()));
    }
    for copy in copies {
        let Some(Fates { acknowledged, read, losses, read_elsewhere, .. }) = fates.get_mut(&copy.partition) else { continue };
        readers.iter().for_each(|group| read_elsewhere.entry(group.clone()).or_default().add(copy.position));
        for (records, is_counted) in [acknowledged, read, &mut losses.acknowledged, &mut losses.read].into_iter().zip(&mut is_counted) {
            if records.has(copy.position) && std::mem::replace(is_counted, true) {
                records.remove(copy.position.into());
            }
        }
    }
}

impl TopicAudit {
    /// Finds the groups that have read two copies of a retried record, which were in different logs.
    fn summarize_retried_reads(&self, fates: &SortedMap<i32, Fates>, summary: &mut Summary) {
        let readers = |copy: StoredCopy| {
            let groups = fates.get(&copy.partition).filter(|of| of.was_read(copy.position)).into_iter().flat_map(|of| &of.audit.groups);
            groups.filter(move |(_, progress)| progress.read.has(copy.position) && !progress.has_shared_member)
        };
        for (copies, _) in self.records.copies_of_repeated() {
            for (index, copy) in copies.iter().enumerate() {
                // If one log has held both copies, the second is a duplicate.
                let is_replaced =
                    |first: &&StoredCopy| if is_stored(copy, fates) { !is_stored(first, fates) } else { !is_before_in_log(first, copy) };
                for (group, progress) in readers(*copy) {
                    let has_read = |first: &StoredCopy| {
                        let was_reset =
                            progress.was_reset(first.position, copy.position) || progress.was_reset(copy.position, first.position);
                        readers(*first).any(|(other, _)| other == group) && !was_reset
                    };
                    if copies[..index].iter().filter(is_replaced).any(has_read) {
                        let (partition, client) = (&fates[&copy.partition].partition, Some(ReportedClient::Group(group.clone())));
                        let case = WorstCase::of_record(partition, copy.position.offset, Some(copy.appended), summary.now);
                        summary.tallies.count(partition, client.clone(), |tally| tally.read_twice += 1);
                        summary.tallies.findings.add(Finding::RetryReadAgain, 1, Some(WorstCase { client, ..case }));
                    }
                }
            }
        }
    }

    /// Finds duplicates, reordering, and records without an acknowledgement.
    fn summarize_records(&self, topic: &Topic, fates: &SortedMap<i32, Fates>, summary: &mut Summary) {
        let now = summary.now;
        let counts = |copy: &StoredCopy| is_stored(copy, fates);
        let case = |copy: &StoredCopy| {
            WorstCase::of_record(&TopicPartition::new(topic, copy.partition), copy.position.offset, Some(copy.appended), now)
        };
        // A duplicate or a reordering that a consumer has read has done its harm, even if the log loses the record later.
        let was_read = |copy: &StoredCopy| fates.get(&copy.partition).is_some_and(|of| of.was_read(copy.position));
        let is_read_and_lost = |copy: &StoredCopy| was_read(copy) && !counts(copy);
        let lost_duplicates = self.records.copies_of_repeated().flat_map(|(copies, _)| {
            let is_repeat = move |copy: &&StoredCopy| copies.iter().any(|other| was_read(other) && is_before_in_log(other, copy));
            copies.iter().filter(move |copy| is_read_and_lost(copy)).filter(is_repeat).map(|copy| (copy, true))
        });
        let is_final = |copy: &StoredCopy| counts(copy) && fates.get(&copy.partition).is_some_and(|of| !of.open.has(copy.position));
        let open_duplicates = self.records.extra_copies(&counts).count() - self.records.extra_copies(&is_final).count();
        summary.tallies.findings.add(Finding::OpenDuplicate, open_duplicates as u64, None);
        let is_readable = |copy: &StoredCopy| is_final(copy) || fates.get(&copy.partition).is_some_and(|of| of.revived.has(copy.position));
        for (copy, is_certain) in self.records.extra_copies(&is_readable).chain(lost_duplicates) {
            let case = case(copy);
            if is_certain {
                summary.tallies.count(&case.partition, Some(ReportedClient::Producer(copy.sender)), |tally| tally.stored_twice += 1);
            }
            summary.tallies.findings.add(if is_certain { Finding::StoredTwice } else { Finding::EqualContents }, 1, Some(case));
        }
        self.summarize_retried_reads(fates, summary);
        let with_falling_epochs: Vec<i32> =
            fates.iter().filter(|(_, of)| of.has_falling_epochs(summary.world)).map(|(index, _)| *index).collect();
        let is_acknowledged = |copy: &StoredCopy| fates.get(&copy.partition).is_some_and(|of| of.acknowledged.has(copy.position));
        // After an unclean election, new records can take the offsets of deleted ones, so the epoch comes first.
        let rank = |copy: &StoredCopy| if with_falling_epochs.contains(&copy.partition) { 0 } else { copy.position.epoch };
        let mut reorderings = self.records.reorderings(&|copy| counts(copy).then(|| rank(copy)), &is_acknowledged, &with_falling_epochs);
        let mut known = BTreeSet::new();
        known.extend(reorderings.iter().map(|found| (found.copy.partition, found.copy.position)));
        let mut old_values = self.records.repeated_old_values(&counts, &is_acknowledged);
        for (index, of) in fates.iter().filter(|(_, of)| !of.losses.gone.is_empty()) {
            let of_groups = of.audit.groups.values().map(|group| (&group.read, &group.order, &group.jumps));
            let others = of.audit.reads_without_group.values().map(|reads| (&reads.records, &reads.order, &reads.jumps));
            for (read, order, jumps) in of_groups.chain(others).filter(|(read, ..)| !read.intersection(&of.losses.gone).is_empty()) {
                // The reader's view of the log: what is stored, and the lost records that it has read.
                let has_read = |copy: &StoredCopy| read.has(copy.position) && was_read(copy);
                let is_seen = |copy: &StoredCopy| copy.partition == *index && (counts(copy) || has_read(copy));
                let as_seen = self.records.reorderings(&|copy| is_seen(copy).then_some(copy.position.epoch), &is_acknowledged, &[]);
                // A former leader that returns can have other copies, and can serve older records after newer ones.
                let ranks = order.ranks(jumps, &of.losses.gone);
                let rank = |copy: &StoredCopy| ranks.get(&copy.position).copied().filter(|_| copy.partition == *index && was_read(copy));
                let as_read = as_seen.into_iter().chain(self.records.reorderings(&rank, &|_| false, &[*index]));
                reorderings.extend(as_read.filter(|found| has_read(&found.copy) && known.insert((*index, found.copy.position))));
                old_values.extend(self.records.repeated_old_values(&is_seen, &is_acknowledged).into_iter().filter(is_read_and_lost));
            }
        }
        for Reordering { copy, evidence } in reorderings {
            let case = case(&copy);
            let finding = match evidence {
                OrderEvidence::Certain => {
                    summary.tallies.count(&case.partition, Some(ReportedClient::Producer(copy.sender)), |tally| tally.out_of_order += 1);
                    Finding::OutOfOrder
                }
                OrderEvidence::SeenJustBefore if self.records.last_failed_write.is_none() && !self.records.may_have_unseen_retries => {
                    continue;
                }
                OrderEvidence::SeenFirst | OrderEvidence::SeenJustBefore | OrderEvidence::ChangedProducer => Finding::UncertainOrder,
                OrderEvidence::Timestamp => Finding::OlderTimestamp,
            };
            summary.tallies.findings.add(finding, 1, Some(case));
        }
        for copy in old_values {
            summary.tallies.findings.add(Finding::OldValueRepeated, 1, Some(case(&copy)));
        }
        for copy in self.records.after_missing_records(&counts, &is_acknowledged) {
            summary.tallies.findings.add(Finding::PossibleGap, 1, Some(case(&copy)));
        }
        for Fates { partition, audit, acknowledged, .. } in fates.values() {
            let discarded = audit.mistaken_acks.iter().filter(|(_, at, _)| acknowledged.has(*at));
            let discarded = discarded.map(|(digest, at, when)| (Finding::Discarded, Some(*digest), at.offset, *when));
            let is_committed = |digest| self.records.was_unacknowledged_at_commit(digest);
            let assumed = audit.assumed_stored.iter().filter(|of| !of.is_transactional || of.digest.is_none_or(is_committed));
            let finding = |is_certain| if is_certain { Finding::AssumedStored } else { Finding::PossiblyAssumedStored };
            let assumed = assumed.map(|of| (finding(of.is_certain), of.digest, of.next_offset, of.when));
            for (finding, digest, offset, when) in discarded.chain(assumed) {
                let case = WorstCase::of_record(partition, offset, Some(when), now);
                // A later copy is the application's retry. An earlier one may be another record with equal contents.
                if let Some(copy) =
                    digest.and_then(|digest| self.records.copies(digest)).unwrap_or_default().iter().rfind(|copy| counts(copy))
                {
                    summary.tallies.findings.add(Finding::UncertainLoss, u64::from(copy.appended.fact < when.fact), Some(case));
                    continue;
                }
                if finding == Finding::PossiblyAssumedStored {
                    summary.tallies.findings.add(finding, 1, Some(case));
                    continue;
                }
                for (group, _) in audit.groups.iter().filter(|(_, of)| of.was_assigned && of.start <= Some(offset)) {
                    let client = Some(ReportedClient::Group(group.clone()));
                    // The missing record has no offset. The one at `offset` is another record, which the group may have read.
                    summary.tallies.findings.add(Finding::Skipped, 1, Some(WorstCase { client, offset: -1, ..case.clone() }));
                }
                summary.tallies.count(partition, None, |tally| tally.lost += 1);
                summary.tallies.findings.add(finding, 1, Some(case));
            }
        }
        let (moved, count) = self.records.keys_in_several_partitions(&counts);
        summary.tallies.findings.add(Finding::KeyInSeveralPartitions, count, moved.map(case));
        let unidentified = fates.values().map(|fates| fates.audit.unidentified.intersection(&fates.stored).len()).sum();
        summary.tallies.findings.add(Finding::UnknownContents, unidentified, None);
        summary.coverage.has_repeated_key |= unidentified > 0 || self.records.has_repeated_key(&counts);
        if self.records.last_failed_write.is_some() {
            summary.tallies.findings.add(Finding::UncertainOrder, unidentified + u64::from(self.records.has_equal_records), None);
        }
        for Unacknowledged { attempt, is_stored, is_unrequested } in self.records.unacknowledged(&counts, &is_acknowledged) {
            let case = WorstCase::of_record(&TopicPartition::new(topic, attempt.partition), -1, Some(attempt.when), now);
            if attempt.wants_ack {
                summary.tallies.findings.add(Finding::NeverStored, u64::from(!is_stored), Some(case.clone()));
                // An abort may have withdrawn the record, which has then not waited until the end.
                if is_unrequested && summary.tallies.findings.count(Finding::AbortedWhileWaiting) > 0 {
                    continue;
                }
                let (case, ended_at) =
                    (WorstCase { client: Some(ReportedClient::Producer(attempt.sender)), ..case }, summary.application_end());
                summary.tallies.findings.add(Finding::WriteFailed, u64::from(ended_at.is_some()), Some(case.clone()));
                summary.tallies.findings.add_wait(Finding::WriteDelay, WorstCase { to: ended_at.unwrap_or(now), ..case });
            } else if !is_stored && (now - attempt.when.at > IN_FLIGHT_DURATION || !summary.world.is_up(attempt.sender)) {
                summary
                    .tallies
                    .count(&case.partition, Some(ReportedClient::Producer(attempt.sender)), |tally| tally.missing_without_ack += 1);
                summary.tallies.findings.add(Finding::MissingWithoutAck, 1, Some(case));
            }
        }
    }
}

impl<'a> Fates<'a> {
    fn new(summary: &mut Summary, topic: &Topic, index: i32, audit: &'a PartitionAudit, deleted_at: Option<Micros>) -> Fates<'a> {
        let (world, partition) = (summary.world, TopicPartition::new(topic, index));
        let mut losses =
            deleted_at.map_or_else(|| world.ledger.losses(world, &partition), |at| world.ledger.losses_at_deletion(&partition, at));
        if deleted_at.is_none() && audit.overwritten.iter().any(|at| may_have_kept_overwritten(world, &partition, audit, *at)) {
            let overwritten: RecordSet = losses.gone.iter().filter(|at| at.overwritten_at().is_some()).map(Into::into).collect();
            (losses.acknowledged, losses.read) = (losses.acknowledged.without(&overwritten), losses.read.without(&overwritten));
        }
        let [mut aborted, mut revived, mut open, mut undone] = [(); 4].map(|()| RecordSet::default());
        for (batch, outcome) in audit.outcomes(&losses.gone) {
            match outcome {
                TransactionOutcome::Committed => {}
                TransactionOutcome::Open => open.add(batch.offsets),
                TransactionOutcome::Undone => undone.add(batch.offsets),
                TransactionOutcome::Aborted | TransactionOutcome::Revived => {
                    aborted.add(batch.offsets);
                    if outcome == TransactionOutcome::Revived {
                        revived.add(batch.offsets);
                    }
                    let count = RecordSet::from_iter([batch.offsets]).intersection(&audit.acknowledged).len();
                    let producer = batch.sender.map(ReportedClient::Producer);
                    summary.tallies.count(&partition, producer, |tally| tally.acknowledged = tally.acknowledged.saturating_sub(count));
                }
            }
        }
        // A transaction is committed once its coordinator has decided so, even if the marker never arrives.
        let committed = audit.acknowledged.without(&world.ledger.uncommitted(&partition));
        let unmarked = if deleted_at.is_none() { open.intersection(&committed).without(&losses.gone) } else { RecordSet::default() };
        let open_at_deletion = if deleted_at.is_some() { open.clone() } else { RecordSet::default() };
        open = open.without(&committed);
        losses.acknowledged = losses.acknowledged.without(&aborted);
        losses.acknowledged.add_all(&undone.intersection(&audit.acknowledged));
        losses.read = losses.read.without(&aborted).without(&open);
        losses.read.add_all(&undone.intersection(&audit.read));
        let stored = audit.appended.without(&losses.gone).without(&aborted).without(&undone);
        let [acknowledged, read] = [&audit.acknowledged, &audit.read].map(|records| records.without(&aborted).without(&open));
        Fates {
            partition,
            audit,
            losses,
            aborted,
            revived,
            open,
            unrequested: audit.transactions.unrequested.clone(),
            unmarked,
            open_at_deletion,
            stored,
            acknowledged,
            read,
            read_elsewhere: SortedMap::new(),
            equal: RecordSet::default(),
            compaction: Compaction::default(),
            deleted_at,
        }
    }

    /// Whether a copy of a record has survived. A copy that a former leader has compacted or deleted still counts as stored, so it must
    /// also have reached the present leader.
    fn has_survived(&self, world: &World, position: OffsetAndEpoch) -> bool {
        let was_removed = || self.audit.compacted.has(position) || self.audit.removals.last().is_some_and(|(_, of)| of.has(position));
        self.stored.has(position) && (self.deleted_at.is_some() || !was_removed() || has_reached_leader(world, &self.partition, position))
    }

    /// Whether a consumer has read this copy of a record, outside of transactions that have not committed.
    fn was_read(&self, position: OffsetAndEpoch) -> bool {
        self.audit.read.has(position) && !self.aborted.has(position) && !self.open.has(position)
    }

    fn summarize(&self, summary: &mut Summary) {
        let Fates { partition, audit, .. } = self;
        summary.add_losses(partition, self.deleted_at, &self.losses);
        summary.coverage.stored += self.stored.without(&self.open).len();
        summary.coverage.read += self.read.len();
        summary.coverage.uncommitted_reads += audit.read.len() - audit.read.without(&self.aborted).without(&self.open).len();
        summary.coverage.acknowledged += self.acknowledged.len();
        summary.coverage.written_partitions += u64::from(!audit.appended.is_empty());
        let aborted = self.aborted.without(&self.losses.gone);
        summary.coverage.aborted_before_readers +=
            audit.committed_offsets.ranges().map(|of| aborted.within(of.from..of.to).len()).sum::<u64>();

        let world = summary.world;
        let has_diverged = |at| replicas_differ(world, partition, at) || may_have_kept_overwritten(world, partition, audit, at);
        for first in audit.overwritten.iter().filter(|at| self.deleted_at.is_none() && has_diverged(**at)) {
            summary.tallies.findings.add(
                Finding::DivergedReplicas,
                1,
                Some(WorstCase::of_record(partition, first.offset, None, summary.now)),
            );
        }

        // The new topic may have other records at these positions, which would hide the loss.
        let hidden = audit.misdirected_acks.intersection(&self.stored);
        let case = hidden.lowest().map(|first| WorstCase::of_record(partition, first.offset, None, summary.now));
        summary.tallies.findings.add(Finding::WrittenToDeletedTopic, if audit.leaders.is_empty() { 0 } else { hidden.len() }, case);

        let open = self.open.intersection(&audit.acknowledged);
        let case = open.lowest().map(|first| WorstCase::of_record(partition, first.offset, None, summary.now));
        summary.tallies.findings.add(Finding::OpenTransaction, open.len(), case);

        let mut uncommitted = self.aborted.clone();
        uncommitted.add_all(&self.open);
        uncommitted.add_all(&self.unrequested);
        let exposed = uncommitted.intersection(&audit.committed_reads).intersection(&audit.read);
        let read_in = |record: OffsetAndEpoch| {
            let has_record = |of: &OffsetRange| of.epoch == record.epoch && (of.from..of.to).contains(&record.offset);
            audit.committed_read_facts.iter().find(|(range, _)| has_record(range)).map(|(_, when)| *when)
        };
        let case = exposed.lowest().map(|first| WorstCase::of_record(partition, first.offset, read_in(first), summary.now));
        summary.tallies.findings.add(Finding::AbortedRead, exposed.len(), case);
        let case = self.revived.lowest().map(|first| WorstCase::of_record(partition, first.offset, None, summary.now));
        summary.tallies.findings.add(Finding::AbortUndone, self.revived.len(), case);

        self.summarize_readers_without_group(summary);
        for (group, progress) in &audit.groups {
            if progress.was_assigned {
                self.summarize_group(group, progress, summary);
            } else if let Some(first) = audit.read.lowest().filter(|_| !progress.transactional_commits.is_empty()) {
                // The transactions commit the offsets of another group than the one that reads their input.
                let case = WorstCase::of_record(partition, first.offset, None, summary.now);
                let client = Some(ReportedClient::Group(group.clone()));
                summary.tallies.findings.add(Finding::UncertainEffect, 1, Some(WorstCase { client, ..case }));
            }
        }
    }

    /// Finds the records that compaction has lost, or will have lost if a certain replica becomes the leader.
    fn summarize_compaction(&mut self, records: &Records, summary: &mut Summary) {
        if self.audit.compacted.is_empty() {
            return;
        }
        let (world, partition, now) = (summary.world, &self.partition, summary.now);
        let case = |records: &RecordSet| records.lowest().map(|first| WorstCase::of_record(partition, first.offset, None, now));
        let committed = self.stored.without(&self.open);
        self.compaction = Compaction::new(records, partition.partition, &committed, &self.revived);
        for (record, replaced_in) in records.followed_by_lost(partition.partition, &committed, &self.losses.gone.without(&self.aborted)) {
            // A tombstone may have expired before the next record of its key was written.
            if self.audit.compacted.has(record) && !self.audit.was_compacted_before(record, replaced_in) {
                self.compaction.replaced_by_lost.add(record);
            }
        }
        let logs: Vec<&Log> = world.brokers.values().filter_map(|broker| broker.log(partition)).collect();
        let lost_in = |log| self.compaction.lost_in(log, &logs, &self.audit.compacted, self.acknowledged.intersection(&self.stored));
        if !self.audit.unidentified.is_empty() {
            // Only a former follower can have missed a tombstone or a marker.
            let doubts = if self.audit.leaders.len() > 1 { self.audit.unidentified.len() } else { 0 };
            summary.tallies.findings.add(Finding::UnknownKeys, doubts, case(&self.audit.unidentified));
            return;
        }
        if self.deleted_at.is_some() {
            // The logs are gone, so it is not known whether a later leader had missed a tombstone or an abort marker.
            let mut missable = self.compaction.removed_latest(&self.audit.compacted);
            missable.add_all(&self.aborted.intersection(&self.audit.compacted));
            let latest_epoch = self.audit.leaders.values().flatten().max().filter(|_| self.audit.leaders.len() > 1);
            let missable: RecordSet = missable.ranges().filter(|range| Some(&range.epoch) < latest_epoch).collect();
            summary.tallies.findings.add(Finding::DeletedAfterCompaction, missable.len(), case(&missable));
            return;
        }
        let of_leader = self.leader_log(world).map(lost_in);
        // An earlier leader has served its log too. Kafka never repairs it, because replicas compare only offsets and epochs.
        let mut lost = of_leader.clone().unwrap_or_default();
        for (leader, epochs) in &self.audit.leaders {
            let Some(log) = world.brokers.get(&leader.0).and_then(|broker| broker.log(partition)) else { continue };
            lost.add_all(&self.compaction.missed_by_leader(log, epochs).intersection(&self.acknowledged));
            // A deposed leader may rightly have compacted a record in favour of one that was lost afterwards.
            if self.losses.gone.is_empty() {
                lost_in(log).iter().filter(|position| Some(&position.epoch) < epochs.last()).for_each(|position| lost.add(position));
            }
        }
        summary.tallies.findings.add(Finding::LostInCompaction, lost.len(), case(&lost));
        for position in lost.iter() {
            let producer = world.ledger.producer_of(partition, position).map(ReportedClient::Producer);
            summary.tallies.count(partition, producer, |tally| tally.lost += 1);
        }
        if of_leader.is_none() {
            let mut at_risk = RecordSet::default();
            logs.iter().for_each(|log| at_risk.add_all(&lost_in(log).without(&lost)));
            summary.tallies.findings.add(Finding::Unreplicated, at_risk.len(), case(&at_risk));
        }
        self.compaction.lost = of_leader.unwrap_or_default();
    }

    fn leader_log<'w>(&self, world: &'w World) -> Option<&'w Log> {
        world.brokers.get(&world.leader(&self.partition).filter(|_| self.deleted_at.is_none())?)?.log(&self.partition)
    }

    /// Whether the leader's log has a record behind one of a later epoch. This can happen before KIP-279.
    fn has_falling_epochs(&self, world: &World) -> bool {
        let falls = |records: &RecordSet| records.ranges().zip(records.ranges().skip(1)).any(|(older, newer)| newer.from < older.to);
        let held_by = |log| self.stored.without(&self.stored.missing_in(log)).without(&self.stored.at_removed_offsets(log));
        falls(&self.stored) && self.leader_log(world).is_some_and(|log| falls(&held_by(log)))
    }

    /// Leaves out the records that compaction has replaced, and expired tombstones. A consumer need not read those.
    fn not_compacted(&self, world: &World, records: RecordSet) -> RecordSet {
        let log = self.leader_log(world).filter(|_| world.is_compacted(&self.partition.topic));
        self.compaction.unreplaced(&records, &self.audit.compacted, log)
    }
}
