//! Finds the records of a partition that a group, or a consumer without one, has skipped or not read yet.

use super::{Fates, IN_FLIGHT_DURATION};
use crate::kafka::record::TopicPartition;
use crate::ledger::record_set::{OffsetAndEpoch, RecordSet};
use crate::sim::{Micros, NodeId};
use crate::world::World;
use crate::world::account::audit::groups::{GroupProgress, Jumps, UngroupedReads};
use crate::world::account::audit::prefetch::Interruption;
use crate::world::account::finding::{Finding, WorstCase};
use crate::world::account::history::FactAt;
use crate::world::account::report::ReportedClient;
use crate::world::account::summary::{Summary, are_apart};
use std::rc::Rc;

impl Fates<'_> {
    /// Finds the records that consumers without a group have missed. An external one may have meant to leave them out.
    pub(super) fn summarize_readers_without_group(&self, summary: &mut Summary) {
        let world = summary.world;
        self.summarize_readers_without_commit(summary);
        for (node, UngroupedReads { records: read, first_position, position, passed, jumps, .. }) in &self.audit.reads_without_group {
            let assignment = summary.partition_account(&self.partition, self.deleted_at).and_then(|of| of.without_group.get(node)).copied();
            let finding = match world.consumer(*node) {
                _ if assignment.is_some() => Finding::SkippedWithoutGroup,
                Some(consumer) if consumer.group.is_none() => Finding::SkippedWithoutGroup,
                None if summary.is_external(*node) && !read.is_empty() => Finding::PassedWithoutGroup,
                _ => continue,
            };
            let mut missed = self.not_compacted(world, passed.intersection(&self.stored).without(&self.open).without(read));
            missed.add_all(&self.compaction.unread_updates(read).within(0..position.unwrap_or(0)));
            missed.add_all(&self.skipped_before_replacement(passed, read, jumps, summary));
            let first = [read.lowest(), passed.lowest()].into_iter().flatten().map(|first| first.offset).chain(*position).min();
            let start = first_position.map(|(offset, when)| (offset, when.fact));
            let unreadable = self.unreadable(&ReportedClient::Consumer(*node), start, summary);
            missed.add_all(&unreadable.within(first.unwrap_or(0)..assignment.flatten().unwrap_or(i64::MAX)).without(read));
            let case = missed.lowest().map(|first| WorstCase::of_record(&self.partition, first.offset, None, summary.now));
            let case = case.map(|case| WorstCase { client: Some(ReportedClient::Consumer(*node)), ..case });
            summary.tallies.findings.add(finding, missed.len(), case);
            if finding == Finding::SkippedWithoutGroup && !missed.is_empty() {
                summary.tallies.count(&self.partition, Some(ReportedClient::Consumer(*node)), |tally| tally.skipped += missed.len());
            }
        }
    }

    /// Finds the records that an external consumer with `assign` has missed, if it has committed only other partitions. librdkafka commits
    /// no partition from which it got no record.
    fn summarize_readers_without_commit(&self, summary: &mut Summary) {
        for (node, reads) in &self.audit.reads_without_group {
            let Some((group, (start, when))) = summary.offset_group(*node).zip(reads.first_position) else { continue };
            let (client, group_start) = (ReportedClient::Group(group.clone()), self.audit.groups.get(&group).and_then(|of| of.start));
            let unread = |records: RecordSet| records.within(start..group_start.unwrap_or(i64::MAX).max(start)).without(&reads.records);
            let stored = unread(self.expected_among(&self.stored, summary).without(&self.audit.removed_before(when.fact)));
            let mut passed = stored.within(0..group_start.max(reads.position).unwrap_or(0));
            passed.add_all(&unread(self.unreadable(&client, Some((start, when.fact)), summary)));
            let behind = stored.intersection(&self.acknowledged).without(&passed);
            for (finding, records) in [(Finding::PassedWithoutCommit, passed), (Finding::Unread, behind)] {
                let case = records.lowest().map(|first| WorstCase::of_record(&self.partition, first.offset, None, summary.now));
                summary.tallies.findings.add(finding, records.len(), case.map(|case| WorstCase { client: Some(client.clone()), ..case }));
            }
        }
    }

    /// The acknowledged records that a reader can miss without moving past them, because the log was cut back. `start` is the reader's
    /// first position, with the number of the fact that gave it.
    fn unreadable(&self, client: &ReportedClient, start: Option<(i64, u64)>, summary: &Summary) -> RecordSet {
        let mut records = self.losses.acknowledged.clone();
        let Some((of, (start, started_in))) = summary.partition_account(&self.partition, self.deleted_at).zip(start) else {
            return records;
        };
        let removed_at_start = self.audit.removed_before(started_in);
        let removed = self.audit.removed_before(u64::MAX).without(&removed_at_start).intersection(&self.acknowledged);
        records.add_all(&self.not_compacted(summary.world, removed.intersection(&of.history.lost_before(Micros::MAX, u64::MAX))));
        // A reader that leaves out the earlier records would also have left out those that were lost by then.
        let reader = of.readers.get(client);
        let has_passed_records = !self.stored.within(0..start).without(&removed_at_start).without(&self.audit.compacted).is_empty();
        if has_passed_records || self.audit.starts_with_latest.contains(&started_in) {
            records = records.without(&of.history.lost_before(reader.map_or(Micros::MAX, |reader| reader.since), started_in));
        }
        records
    }

    /// The `expected` records that a reader has passed while each was the latest of its key.
    /// A later record does not make up for that. An expired tombstone matters only to a reader of an earlier value.
    fn skipped_before_replacement(&self, expected: &RecordSet, read: &RecordSet, jumps: &Jumps, summary: &Summary) -> RecordSet {
        let (account, mut skipped) = (summary.partition_account(&self.partition, self.deleted_at), RecordSet::default());
        for versions in &self.compaction.versions {
            let mut knows_key = false;
            for (record, next) in versions.iter().zip(&versions[1..]) {
                knows_key |= read.has(*record);
                if expected.has(*record)
                    && !read.has(*record)
                    && let Some(passed) = jumps.latest_over(record.offset)
                    && account.and_then(|of| of.history.stored_at(next.offset)).is_some_and(|stored| passed.fact < stored.fact)
                    && (knows_key || !self.audit.was_compacted_before(*record, passed.fact))
                {
                    skipped.add(*record);
                }
            }
        }
        skipped
    }

    /// Finds the records that a share group has acquired, but that no member has received, for example because the responses were lost.
    /// Returns them, or `None` if there are none.
    fn summarize_undelivered(&self, group: &ReportedClient, acquired: &RecordSet, summary: &mut Summary) -> Option<RecordSet> {
        let of = summary.partition_account(&self.partition, self.deleted_at)?;
        let reader = of.readers.get(group)?;
        let undelivered = acquired.without(&self.aborted).without(&self.open).without(&reader.records).without(&reader.replayed);
        let first = undelivered.lowest()?;
        let to = summary.application_end().into_iter().chain(self.deleted_at).fold(summary.now, Micros::min);
        let from = of.history.stored_by(first.offset).map_or(to, |stored| stored.at.max(reader.since)).min(to);
        let case = WorstCase::of_wait(&self.partition, first.offset, group, from..to, None);
        if summary.now - from > IN_FLIGHT_DURATION {
            summary.tallies.findings.add_wait(Finding::ReadDelay, case.clone());
            summary.tallies.findings.add(Finding::Undelivered, undelivered.len(), Some(case));
        }
        Some(undelivered)
    }

    pub(super) fn summarize_group(&self, group: &Rc<str>, progress: &GroupProgress, summary: &mut Summary) {
        let (world, now, partition) = (summary.world, summary.now, &self.partition);
        let client = ReportedClient::Group(group.clone());
        let case = |records: &RecordSet, shown: &dyn Fn(i64) -> Option<FactAt>| {
            let first = records.lowest()?.offset;
            Some(WorstCase { client: Some(client.clone()), ..WorstCase::of_record(partition, first, shown(first), now) })
        };
        // A first position can lie among records that had been deleted by then.
        let (start, removed_at_start) = (progress.start.unwrap_or(0), self.audit.removed_before(progress.started_in));
        let from_start = |records: &RecordSet| records.within(start..i64::MAX).without(&progress.before_start).without(&removed_at_start);
        let expected = from_start(&self.stored).without(&self.open);
        if progress.has_shared_member {
            return summary.tallies.findings.add(Finding::SharedClientId, expected.len(), case(&expected, &|_| None));
        }
        let undelivered = progress.is_share_group.then(|| self.summarize_undelivered(&client, &progress.read, summary));
        let undelivered = undelivered.flatten().unwrap_or_default();
        let unattributed = self.unattributed_reads(group, progress, summary);
        summary.tallies.findings.add(Finding::UnattributedReads, unattributed.len(), case(&unattributed, &|_| None));
        let left_over = self.left_by_unknown_reader(group, progress, summary);
        let account = summary.partition_account(partition, self.deleted_at);
        let wanted_to = account.and_then(|of| of.readers.get(&client)?.unsubscribed_at_offset).unwrap_or(i64::MAX);
        let wait = left_over.lowest().zip(account).and_then(|(first, of)| {
            let time = of.history.stored_by(first.offset)?.at..of.readers.get(&client)?.first.map_or(now, |read| read.at);
            Some(WorstCase::of_wait(partition, first.offset, &client, time, None))
        });
        wait.into_iter().for_each(|wait| summary.tallies.findings.add_wait(Finding::PossibleRestart, wait));
        let passed = left_over.without(&expected);
        summary.tallies.findings.add(Finding::PossibleSkipAtRestart, passed.len(), case(&passed, &|_| None));
        self.summarize_earlier_instances(group, progress, summary);
        let mut read = self.read_elsewhere.get(group).cloned().unwrap_or_default();
        read.add_all(&progress.read);
        let mut unread = self.not_compacted(world, expected.without(&read));
        unread.add_all(&self.compaction.unread_updates(&read).intersection(&expected));
        let furthest_read = progress.read.without(&self.losses.gone).last().map_or(0, |last| last.offset);
        let position = progress.position.max(furthest_read);
        let mut skipped = unread.within(0..position);
        if !self.equal.is_empty() {
            let equal = self.equal.intersection(&self.stored).intersection(&expected).intersection(&read);
            let passed = self.not_compacted(world, equal.without(&progress.read)).within(0..position);
            summary.tallies.findings.add(Finding::PassedEqualRecord, passed.len(), case(&passed, &|_| None));
        }
        // A member may have received another copy of an undelivered record.
        let missed = self.read_elsewhere.get(group).map_or_else(|| undelivered.clone(), |copies| undelivered.without(copies));
        let unreadable = self.unreadable(&client, progress.start.zip(Some(progress.started_in)), summary);
        skipped.add_all(&from_start(&unreadable).within(0..wanted_to).without(&read.without(&missed)));
        let jump = |offset| progress.jumps.latest_over(offset);
        skipped.add_all(&self.skipped_before_replacement(&expected, &read, &progress.jumps, summary));
        let mut delegated = self.possibly_read_for(group, progress, &skipped, summary);
        delegated.add_all(&self.read_only_by_presumed_members(group, progress, summary).intersection(&expected));
        summary.tallies.findings.add(Finding::PossibleSkip, delegated.len(), case(&delegated, &jump));
        let mut skipped = skipped.without(&delegated);
        // A later test may use the group's name again, or an operator may have deleted the group by mistake.
        for offsets in &progress.while_deleted {
            let passed = skipped.within(offsets.clone());
            summary.tallies.findings.add(Finding::PassedWhileDeleted, passed.len(), case(&passed, &jump));
            skipped = skipped.without(&passed);
        }
        summary.tallies.findings.add(Finding::Skipped, skipped.len(), case(&skipped, &jump));
        if let Some(commit) = progress.transactional_commits.last() {
            let late = progress.read_after_commit.within(0..commit.offsets.end).intersection(&expected);
            let mut omitted = RecordSet::from_iter(late.iter().filter(|of| jump(of.offset).is_some()).map(Into::into));
            omitted.add_all(&skipped);
            summary.tallies.findings.add(Finding::SkippedInput, omitted.len(), case(&omitted, &jump));
            let dropped = self.lost_before_commit(progress, summary);
            summary.tallies.findings.add(Finding::UncertainEffect, dropped.len(), case(&dropped, &|_| None));
        }
        summary.tallies.count(partition, Some(client.clone()), |tally| tally.skipped += skipped.len());

        let mut behind = unread.within(position..self.audit.high_watermark);
        // With acks=1, an acknowledged record can stay above the high watermark, where no group can read it.
        behind.add_all(&unread.within(position..i64::MAX).intersection(&self.acknowledged));
        // The group has passed these records, and will have skipped them if their transaction commits.
        behind.add_all(&from_start(&self.open).intersection(&self.stored).without(&read).within(0..position));
        let behind = behind.within(0..summary.wanted_until(group, partition, self.deleted_at).unwrap_or(i64::MAX));
        let stored_at = behind.lowest().and_then(|first| summary.stored_at(partition, first.offset));
        let is_reading = progress.is_share_group || progress.members.last().is_some_and(|owner| can_read(world, *owner, partition));
        let is_in_flight = is_reading && stored_at.is_some_and(|at| now - at < IN_FLIGHT_DURATION);
        if is_in_flight {
            summary.coverage.in_flight_to_groups += behind.len();
        } else if !behind.is_empty() {
            summary.tallies.findings.add(Finding::Unread, behind.len(), case(&behind, &|_| None));
        }
        // Only a fetch that was answered before the removal can still deliver these records.
        let removed = behind.intersection(&self.audit.removed_before(u64::MAX));
        if !removed.is_empty() && !is_in_flight && (summary.is_wanted(&client, partition) || progress.is_running(&self.audit.departed)) {
            summary.tallies.findings.add(Finding::RemovedUnread, removed.len(), case(&removed, &|_| None));
        }
        // A client drops the records in its buffer when it goes back, and can't fetch them again once they are lost.
        if !progress.rewinds.is_empty() && has_external_member(progress, summary) {
            let lost = from_start(&self.losses.acknowledged).intersection(&progress.read);
            summary.tallies.findings.add(Finding::FetchedAndLost, lost.len(), case(&lost, &|_| None));
        }
        if let Some(offset) = progress.fetched_before_restart {
            let case = WorstCase { client: Some(client.clone()), ..WorstCase::of_record(partition, offset, None, now) };
            summary.tallies.findings.add(Finding::PossiblyDropped, 1, Some(case));
        }
        if has_external_member(progress, summary) {
            self.summarize_abandoned_reads(&client, progress, summary);
        }
        summary.coverage.read_by_groups += progress.read.without(&undelivered).without(&self.aborted).without(&self.open).len();
        let committed = progress.transactional_commits.iter().map(|commit| commit.offsets.end).max().unwrap_or(0);
        summary.coverage.transactional_inputs += expected.within(0..committed).len();
        if summary.is_pipeline(group) {
            summary.coverage.uncommitted_inputs += expected.intersection(&progress.read).within(committed..i64::MAX).len();
        }
        // A pipeline can also pass input that no later commit in this partition covers.
        let mut passed =
            if has_external_member(progress, summary) { self.passed_after_rejoin(progress, summary) } else { RecordSet::default() };
        passed.add_all(&skipped);
        passed.add_all(&progress.fetched_before_restart.map(|offset| expected.within(offset..offset + 1)).unwrap_or_default());
        let passed = passed.within(committed..i64::MAX);
        if !passed.is_empty() && summary.is_pipeline(group) {
            summary.tallies.findings.add(Finding::UncertainEffect, passed.len(), case(&passed, &jump));
        }
        let aborted = self.aborted.intersection(&progress.read).within(0..committed);
        summary.tallies.findings.add(Finding::AbortedInput, aborted.len(), case(&aborted, &|_| None));
    }

    /// The lost input that a pipeline has read, but that none of its transactions is known to have committed. A commit of the same offset
    /// may be for the record that has taken its place.
    fn lost_before_commit(&self, progress: &GroupProgress, summary: &Summary) -> RecordSet {
        let account = summary.partition_account(&self.partition, self.deleted_at);
        let is_committed = |position: &OffsetAndEpoch| {
            let lost_in = account.and_then(|of| of.history.lost_at(*position)).map_or(u64::MAX, |lost| lost.fact);
            let mut commits = progress.transactional_commits.iter();
            commits.any(|commit| commit.offsets.contains(&position.offset) && commit.when.fact < lost_in)
        };
        self.losses.acknowledged.intersection(&progress.read).iter().filter(|position| !is_committed(position)).map(Into::into).collect()
    }

    /// Finds the records that an external consumer has fetched before it ended or moved, and that its group has not fetched again.
    fn summarize_abandoned_reads(&self, group: &ReportedClient, progress: &GroupProgress, summary: &mut Summary) {
        let passed = self.passed_after_rejoin(progress, summary);
        let owner = progress.members.last().filter(|_| self.deleted_at.is_none()).and_then(|owner| summary.world.outside_client(*owner));
        let pending = progress.pending_refetch(owner.and_then(|owner| owner.reads.get(&self.partition)?.next));
        let pending = self.expected_among(&pending, summary);
        let findings =
            [(Finding::PossiblyDropped, passed.len(), passed.last()), (Finding::PendingRefetch, pending.len(), pending.lowest())];
        for (finding, count, shown) in findings {
            let case = shown.map(|shown| WorstCase::of_record(&self.partition, shown.offset, None, summary.now));
            summary.tallies.findings.add(finding, count, case.map(|case| WorstCase { client: Some(group.clone()), ..case }));
        }
    }

    /// The abandoned records whose interruption was at least a rejoin.
    fn passed_after_rejoin(&self, progress: &GroupProgress, summary: &Summary) -> RecordSet {
        let fetched = self.abandoned_records(progress, summary);
        let mut passed = RecordSet::default();
        for of in progress.prefetch.abandoned.iter().filter(|of| of.interruption >= Interruption::Rejoined) {
            passed.add_all(&fetched.within(of.passed()));
        }
        passed
    }

    /// The stored records that the group fetched before an interruption, and then passed without another fetch.
    pub(super) fn abandoned_records(&self, progress: &GroupProgress, summary: &Summary) -> RecordSet {
        let mut passed = RecordSet::default();
        progress.prefetch.abandoned.iter().for_each(|of| passed.add_all(&progress.read.within(of.passed())));
        self.expected_among(&passed, summary)
    }

    /// Those of `records` that a group is expected to read: they are stored, not compacted, and not in an open transaction.
    fn expected_among(&self, records: &RecordSet, summary: &Summary) -> RecordSet {
        self.not_compacted(summary.world, records.intersection(&self.stored).without(&self.open))
    }

    /// Whether a consumer with an unknown group may have done some of a pipeline's work. If the pipeline's own consumers fetch the group's
    /// offsets, one that does not is taken for a monitor.
    pub(super) fn may_have_unknown_worker(&self, group: &str, progress: &GroupProgress, summary: &Summary) -> bool {
        let needs_lookup = progress.members.iter().chain(&progress.all_members).any(|member| summary.has_looked_up(*member, group));
        self.possible_members(group, progress, summary).into_iter().any(|(node, reads)| {
            (!needs_lookup || summary.has_looked_up(*node, group)) && !reads.records.intersection(&progress.read).is_empty()
        })
    }

    /// The external consumers whose group is unknown and may be this one: the group uses `assign`, or they have fetched its offsets.
    fn possible_members(&self, group: &str, progress: &GroupProgress, summary: &Summary) -> Vec<(&NodeId, &UngroupedReads)> {
        let may_belong = |node| summary.has_looked_up(node, group) || (progress.is_manual && summary.is_external(node));
        self.audit.reads_without_group.iter().filter(|(node, _)| may_belong(**node)).collect()
    }

    /// Finds the records below a group's first position that an earlier instance with another client id may have fetched without a commit.
    fn summarize_earlier_instances(&self, group: &Rc<str>, progress: &GroupProgress, summary: &mut Summary) {
        for (node, reads) in self.possible_members(group, progress, summary) {
            let fetched = reads.before(progress.started_in).within(0..progress.start.unwrap_or(0)).without(&progress.read);
            let fetched = self.expected_among(&fetched, summary);
            let case = fetched.last().map(|last| WorstCase::of_record(&self.partition, last.offset, None, summary.now));
            let case = case.map(|case| WorstCase { client: Some(ReportedClient::Group(group.clone())), ..case });
            if summary.has_looked_up(*node, group) {
                summary.tallies.findings.add(Finding::PossiblyDropped, fetched.len(), case.clone());
            }
            if !progress.transactional_commits.is_empty() {
                summary.tallies.findings.add(Finding::UncertainEffect, fetched.len(), case);
            }
        }
    }

    /// The records that both a group and one of its possible members have read.
    fn unattributed_reads(&self, group: &Rc<str>, progress: &GroupProgress, summary: &Summary) -> RecordSet {
        let mut records = RecordSet::default();
        for (_, reads) in self.possible_members(group, progress, summary) {
            records.add_all(&reads.records.intersection(&progress.read));
        }
        records
    }

    /// The records that were waiting at the position of a possible member when the group began. That consumer may have been an earlier
    /// instance with another client id.
    fn left_by_unknown_reader(&self, group: &Rc<str>, progress: &GroupProgress, summary: &Summary) -> RecordSet {
        let (account, client) = (summary.partition_account(&self.partition, self.deleted_at), ReportedClient::Group(group.clone()));
        let Some((of, reader)) = account.and_then(|of| Some((of, of.readers.get(&client)?))) else { return RecordSet::default() };
        let members = self.possible_members(group, progress, summary).into_iter().map(|(_, reads)| reads);
        let earlier = members.filter(|reads| reads.first_position.is_some_and(|(_, of)| of.at < reader.since));
        let from = earlier.filter_map(|reads| reads.position).min().unwrap_or(i64::MAX);
        let to = of.history.first_stored_after(reader.since).map_or(i64::MAX, |(offset, _)| offset);
        self.stored.without(&self.open).within(from..to.max(from))
    }

    /// The committed records that were read neither by a known member nor by a consumer that has fetched the group's offsets. The presumed
    /// member that read them may be a monitor of the topic. The result is empty if no such known consumer has read anything.
    fn read_only_by_presumed_members(&self, group: &str, progress: &GroupProgress, summary: &Summary) -> RecordSet {
        let Some(commit) = progress.transactional_commits.last().filter(|_| !progress.presumed_reads.is_empty()) else {
            return RecordSet::default();
        };
        let members = progress.presumed_reads.iter().map(|(node, records)| (*node, records));
        let others = self.audit.reads_without_group.iter().map(|(node, reads)| (Some(*node), &reads.records));
        let tied = members.chain(others).filter(|(node, _)| node.is_none_or(|node| summary.has_looked_up(node, group)));
        let known: RecordSet = tied.flat_map(|(_, records)| records.ranges()).collect();
        if known.is_empty() { known } else { progress.read.within(0..commit.offsets.end).without(&known) }
    }

    /// The skipped records that an external consumer may have read for the group, such as an instance that ended before its first commit.
    /// If the group's coordinator assigns the partition, a later read may be that of a test which checks the topic. It counts only if the
    /// consumer has fetched the group's offsets, or has read a skipped record but not an earlier one that the group has read.
    fn possibly_read_for(&self, group: &str, progress: &GroupProgress, skipped: &RecordSet, summary: &Summary) -> RecordSet {
        let mut records = RecordSet::default();
        for (node, reads) in self.audit.reads_without_group.iter().filter(|(node, _)| summary.is_external(**node)) {
            let Some(first) = reads.records.intersection(skipped).lowest() else { continue };
            let fills_gap = !progress.read.within(0..first.offset).without(&reads.records).is_empty();
            if progress.is_manual || fills_gap || summary.has_looked_up(*node, group) {
                records.add_all(&reads.records);
            } else {
                progress.jumps.0.iter().for_each(|(offsets, when)| records.add_all(&reads.before(when.fact).within(offsets.clone())));
            }
        }
        records.intersection(skipped)
    }
}

fn has_external_member(progress: &GroupProgress, summary: &Summary) -> bool {
    progress.members.iter().chain(&progress.all_members).any(|member| summary.is_external(*member))
}

/// Whether new records can be on their way to a consumer.
fn can_read(world: &World, node: NodeId, partition: &TopicPartition) -> bool {
    let reaches_leader = world.leader(partition).is_some_and(|leader| !are_apart(world, node, NodeId(leader)));
    world.is_running(node.0) && reaches_leader && world.consumer(node).is_none_or(|consumer| consumer.client.is_polling())
}
