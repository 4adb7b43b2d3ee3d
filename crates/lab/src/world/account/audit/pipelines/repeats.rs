//! Finds the input that a transactional pipeline has, or may have, processed twice.

use super::{Input, Pipelines, digests};
use crate::kafka::record::Topic;
use crate::ledger::record_set::RecordSet;
use crate::world::account::audit::groups::{GroupProgress, TransactionalCommit};
use crate::world::account::audit::transactions::{TransactionOutcome, TransactionalBatch};
use crate::world::account::finding::{Finding, Findings};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;

/// For the fact number of each commit of offsets, the topics that its transaction wrote to, each with its incarnation.
type OutputTopics<'a> = BTreeMap<u64, BTreeSet<(&'a Topic, usize)>>;

impl<'a> Pipelines<'a> {
    /// Finds input that has or may have taken effect twice.
    pub(super) fn find_repeats(&self, findings: &mut Findings) {
        let (committed, sizes) = (self.batches(TransactionOutcome::Committed), &self.sizes);
        let duplicating: BTreeSet<i64> =
            self.by_content.repeats().flat_map(|(_, one, other)| [one.producer_id, other.producer_id]).collect();
        let commits = self.inputs.iter().flat_map(|input| &input.progress.transactional_commits);
        let advancing: BTreeSet<u64> = commits.filter(|commit| !commit.offsets.is_empty()).map(|commit| commit.when.fact).collect();
        let without_offsets: Vec<_> = committed.clone().filter(|batch| self.commit_of(batch).is_none()).collect();
        let mut first_outputs = BTreeMap::<u64, u64>::new();
        let mut output_topics = OutputTopics::new();
        for (commit, batch) in committed.filter_map(|batch| Some((self.commit_of(batch)?, batch))) {
            let output = batch.appended.fact;
            output_topics.entry(commit).or_default().insert((&batch.topic, batch.incarnation));
            first_outputs.entry(commit).and_modify(|first| *first = output.min(*first)).or_insert(output);
        }
        let with_surplus: BTreeSet<i64> = self.offset_commits.keys().copied().filter(|producer| sizes.has_surplus(*producer)).collect();
        let repeating: BTreeSet<i64> = with_surplus.iter().copied().filter(|producer| sizes.repeats_keys(*producer)).collect();
        let equal_outputs = self.count_equal_outputs();
        let mut suspects = Vec::new();
        for input in self.inputs {
            self.find_overlapping_commits(input, &equal_outputs, &advancing, &output_topics, findings);
            // Output that was committed without offsets may come from input that the group then read again.
            let mut other_output = without_offsets.iter().filter(|batch| !self.is_source(input.group, batch));
            let is_read_again = other_output.any(|batch| input.progress.rewinds.last() > Some(&batch.appended.fact));
            // A group that goes back after a crash may only repeat what it had fetched ahead, unless a transaction commits no new offset.
            // Equal outputs are suspect even without that, because an application can repeat a batch from memory when its commit times out.
            // A surplus of outputs may belong to input whose offset the transaction left out. If no transaction has any output, the effects
            // are elsewhere.
            let is_suspect = |commit: &&TransactionalCommit| {
                let is_idle = !advancing.contains(&commit.when.fact);
                let first_output = first_outputs.get(&commit.when.fact);
                // The group began the transaction's input anew, and the output up to then was not aborted.
                let has_started_over = commit.reading_from <= commit.offsets.start
                    && first_output.is_some_and(|first| input.has_gone_back_in(*first..commit.when.fact));
                self.outputs.is_empty()
                    || has_started_over
                    || is_read_again
                    || duplicating.contains(&commit.producer_id)
                    || repeating.contains(&commit.producer_id)
                    || (input.progress.has_gone_back() && is_idle)
                    || (with_surplus.contains(&commit.producer_id) && self.has_gone_back(input.group))
                    || (is_idle && (commit.follows_other_producer || first_output.is_some()))
            };
            let mut commits = input.progress.transactional_commits.iter().filter(is_suspect);
            let after_rewind = commits.clone().find(|commit| input.progress.rewinds.first().is_some_and(|at| *at < commit.when.fact));
            let idle = commits.clone().find(|commit| !advancing.contains(&commit.when.fact));
            suspects.extend(after_rewind.or(idle).or_else(|| commits.next()).map(|commit| (input, commit)));
        }
        // The report should name a partition that was read again, if there is one.
        let has_gone_back = suspects.iter().any(|(input, _)| input.progress.has_gone_back());
        for (input, commit) in suspects.into_iter().filter(|(input, _)| input.progress.has_gone_back() == has_gone_back) {
            input.report(findings, Finding::UncertainEffect, commit.first_input(), commit);
        }
        for group in self.inputs.iter().map(|input| input.group).collect::<BTreeSet<_>>() {
            let inputs: Vec<_> = self.inputs.iter().filter(|input| input.group == group).collect();
            self.find_repeated_outputs(&inputs, &advancing, findings);
            self.find_uncommitted_rereads(&inputs, findings);
            self.find_output_without_offsets(&inputs, &without_offsets, findings);
            self.find_separate_commits(&inputs, &first_outputs, &without_offsets, findings);
        }
    }

    /// For the fact number of each commit of offsets, how many outputs of its transaction equal one of an earlier transaction.
    fn count_equal_outputs(&self) -> BTreeMap<u64, u64> {
        let mut counts = BTreeMap::new();
        let commits = self.by_content.repeats().map(|(_, one, other)| (self.commit_of(one), self.commit_of(other)));
        for later in commits.filter(|(one, other)| one != other).filter_map(|(one, other)| one.max(other)) {
            *counts.entry(later).or_default() += 1;
        }
        counts
    }

    /// Finds the commits that cover input which an earlier commit had covered. `advancing` holds the fact numbers of the commits that
    /// move the offset of any partition forward.
    fn find_overlapping_commits(
        &self,
        input: &Input,
        equal_outputs: &BTreeMap<u64, u64>,
        advancing: &BTreeSet<u64>,
        output_topics: &OutputTopics,
        findings: &mut Findings,
    ) {
        let GroupProgress { has_overlapping_readers, plain_commits, transactional_commits, read, .. } = input.progress;
        for commit in plain_commits.iter().filter(|_| !transactional_commits.is_empty()) {
            input.report(findings, Finding::PlainCommit, commit.offsets.clone(), commit);
        }
        // No transaction has processed the input before the group's first position.
        let (start, mut committed_to, mut read_since) = (input.progress.start.unwrap_or(0), 0, None);
        for commit in transactional_commits {
            // Some outputs, such as tombstones, are equal by nature. So there must be an equal output for each input that is in question.
            let equal = equal_outputs.get(&commit.when.fact).copied().unwrap_or(0);
            let has_equal_outputs = |offsets: &Range<i64>| equal >= read.within(offsets.clone()).len().max(1);
            let mut report = |finding, offsets: Range<i64>| {
                let may_be_new = !input.lost_reads.within(offsets.clone()).is_empty();
                let is_doubtful = !has_equal_outputs(&offsets) && (may_be_new || is_rebuild(input, &offsets, commit, output_topics));
                input.report(findings, if is_doubtful { Finding::UncertainEffect } else { finding }, offsets, commit);
            };
            let twice_if = |is_certain| if is_certain { Finding::EffectTwice } else { Finding::UncertainEffect };
            let (before, after) = (commit.offsets.start, commit.offsets.end);
            // An offset that moves back does no harm as long as nothing is read and processed again.
            let is_read_again = *has_overlapping_readers || input.has_gone_back_in(read_since.unwrap_or(0)..commit.when.fact);
            let overlap = before.max(start)..after.min(committed_to);
            let repeated = overlap.clone().count() as u64;
            // An application may drop the input that it has seen before, so the outputs must be more than its new input explains.
            let has_surplus =
                |repeated| output_topics.contains_key(&commit.when.fact) && self.sizes.exceeds_new_input(input, commit, repeated);
            let went_back = if !is_read_again || self.outputs.is_empty() {
                twice_if(is_read_again)
            } else if !has_surplus(repeated) {
                Finding::UncertainEffect
            } else if self.sizes.inputs(commit) > repeated && !has_equal_outputs(&overlap) {
                // A new input may have more outputs than any before it.
                Finding::PossibleRepeat
            } else {
                Finding::EffectTwice
            };
            // The group's offset has moved back since an earlier commit.
            report(went_back, overlap);
            if after > committed_to {
                (committed_to, read_since) = (after, commit.read_in.map(|read_in| read_in + 1));
            }
            let reread = commit.reading_from..before.min(after);
            if after < before {
                let again = commit.reading_from.max(start)..after;
                let (finding, offsets) = if again.is_empty() { (Finding::UncertainEffect, after..before) } else { (went_back, again) };
                report(finding, offsets);
            } else if commit.is_reread || (commit.follows_other_producer && *has_overlapping_readers) {
                // An application may read committed input again only to rebuild its state.
                report(twice_if(has_equal_outputs(&reread) && has_surplus(0)), reread);
            } else if commit.follows_other_producer && equal > 0 {
                // With new input, the outputs may be equal by nature.
                report(twice_if(!advancing.contains(&commit.when.fact)), reread);
            }
        }
    }

    /// Finds outputs of one group that are repeated although its inputs are distinct. An application may write equal outputs on purpose,
    /// but then not only after it has gone back, or in transactions without new input.
    fn find_repeated_outputs(&self, inputs: &[&Input], advancing: &BTreeSet<u64>, findings: &mut Findings) {
        // If no transaction commits the group's offsets, its outputs may be those of a producer that sends wrong offsets, or none.
        let is_pipeline = inputs.iter().any(|input| !input.producers.is_empty());
        let has_commits = inputs.iter().any(|input| input.progress.stored_commit.is_some());
        let is_misdirected = |batch: &TransactionalBatch| self.misdirected_producers.contains(&batch.producer_id);
        let may_be_own = |batch: &TransactionalBatch| {
            (is_misdirected(batch) || !has_commits)
                && !self.offset_commits.contains_key(&batch.producer_id)
                && inputs.iter().all(|input| input.partition.topic != batch.topic)
        };
        let is_own = |batch| if is_pipeline { is_output_of(inputs, batch) } else { may_be_own(batch) };
        let is_input_key = |key| inputs.iter().any(|input| input.has_key(key));
        let contents = self.by_content.repeats().filter(|(.., again)| is_own(again)).collect();
        let keys = self.by_key.repeats().filter(|(key, _, again)| is_own(again) && is_input_key(*key)).collect();
        let candidates: [(Vec<_>, _); 2] = [
            (contents, inputs.iter().all(|input| !input.records.has_repeated_content)),
            (keys, inputs.iter().all(|input| !input.records.has_repeated_key)),
        ];
        let has_advanced = |batch| self.commit_of(batch).map(|commit| advancing.contains(&commit));
        let cause = |first: &'a TransactionalBatch, again: &'a TransactionalBatch| {
            // A punctuator of Kafka Streams also repeats its output without new input, but it keeps doing so.
            let is_idle = has_advanced(first) == Some(true) && has_advanced(again) != Some(true);
            let gone_back_since = |since| inputs.iter().find(|input| input.has_gone_back_in(since..again.appended.fact));
            // An application that keeps its buffer when it goes back writes both copies afterwards. If the buffer lasts for several
            // transactions, the second copy is a surplus in its own.
            let previous_commit = advancing.range(..first.appended.fact).next_back().copied().unwrap_or(0);
            let is_surplus = || self.commit_of(first) != self.commit_of(again) && self.is_in_surplus(inputs, again);
            gone_back_since(previous_commit)
                .or_else(|| gone_back_since(0).filter(|_| is_surplus()))
                .or_else(|| inputs.iter().find(|input| is_idle && !input.advances.is_empty()))
        };
        for (repeats, _) in candidates.into_iter().filter(|(_, are_inputs_distinct)| *are_inputs_distinct) {
            // The group also goes back over what it had only fetched ahead, and then each input still has one output.
            let are_all_advancing =
                repeats.iter().all(|(_, first, again)| [first, again].map(|batch| has_advanced(batch)) == [Some(true); 2]);
            let is_one_to_one = inputs.iter().flat_map(|input| &input.producers).all(|producer| self.sizes.is_one_to_one(*producer));
            // An application whose transactions have no offsets may only be meant to process its input at least once.
            let has_offsets = is_pipeline || repeats.iter().any(|(.., again)| is_misdirected(again));
            let is_weak = !has_offsets || (are_all_advancing && is_one_to_one);
            let finding = if is_weak { Finding::UncertainEffect } else { Finding::PossibleRepeat };
            let causes: Option<Vec<_>> = repeats.iter().map(|(_, first, again)| Some((again.appended, cause(first, again)?))).collect();
            let Some((repeated, input)) = causes.into_iter().flatten().min_by_key(|(when, _)| when.fact) else { continue };
            let commits = &input.progress.transactional_commits;
            return match commits.iter().find(|commit| commit.when.fact > repeated.fact).or(commits.last()) {
                Some(commit) => input.report(findings, finding, commit.first_input(), commit),
                None => input.report_uncommitted(findings, finding, repeated),
            };
        }
    }

    /// Whether the transaction of a batch has more outputs than its new input explains.
    fn is_in_surplus(&self, inputs: &[&Input], batch: &TransactionalBatch) -> bool {
        let own = self.commit_of(batch);
        let mut commits = inputs.iter().flat_map(|input| input.advances.iter().map(move |(_, commit)| (input, commit)));
        commits.any(|(input, commit)| Some(commit.when.fact) == own && self.sizes.exceeds_new_input(input, commit, 0))
    }

    /// Finds the partitions that a group has read again and has not committed since, although it committed output after each reading.
    /// Its transactions may leave out the offsets of such a partition.
    fn find_uncommitted_rereads(&self, inputs: &[&Input], findings: &mut Findings) {
        let outputs = self.batches(TransactionOutcome::Committed).filter(|batch| is_output_of(inputs, batch)).map(|batch| batch.appended);
        for input in inputs {
            let committed_in = input.advances.last().map_or(input.progress.started_in, |(_, commit)| commit.when.fact);
            let Some(first) = outputs.clone().map(|output| output.fact).filter(|fact| *fact > committed_in).min() else { continue };
            let Some(rewind) = input.progress.rewinds.iter().find(|rewind| **rewind > first) else { continue };
            if let Some(again) = outputs.clone().filter(|output| output.fact > *rewind).min_by_key(|output| output.fact) {
                input.report_uncommitted(findings, Finding::UncertainEffect, again);
            }
        }
    }

    /// Finds output that a transaction has committed without offsets, after the group had committed input. It may repeat the work for that
    /// input. The output of another producer counts if it has the topic of the pipeline's output and the key of an input.
    fn find_output_without_offsets(&self, inputs: &[&Input], without_offsets: &[&TransactionalBatch], findings: &mut Findings) {
        let own = self.batches(TransactionOutcome::Committed).filter(|batch| is_output_of(inputs, batch));
        let topics: BTreeSet<_> = own.map(|batch| &batch.topic).collect();
        let has_input_key = |batch| digests(batch).any(|digest| inputs.iter().any(|input| input.has_key(digest.key)));
        let is_output = |batch| is_output_of(inputs, batch) || (topics.contains(&batch.topic) && has_input_key(batch));
        let suspect = without_offsets.iter().find_map(|batch| {
            (inputs.iter().all(|input| input.partition.topic != batch.topic) && is_output(batch)).then_some(())?;
            let commits = inputs.iter().flat_map(|input| input.advances.iter().map(move |(_, commit)| (input, commit)));
            commits.filter(|(_, commit)| commit.when.fact < batch.appended.fact).max_by_key(|(_, commit)| commit.when.fact)
        });
        if let Some((input, commit)) = suspect {
            input.report(findings, Finding::UncertainEffect, commit.first_input(), commit);
        }
    }

    /// Finds a group whose offsets are never committed together with output. That does harm if the second transaction does not commit.
    fn find_separate_commits(
        &self,
        inputs: &[&Input],
        first_outputs: &BTreeMap<u64, u64>,
        without_offsets: &[&TransactionalBatch],
        findings: &mut Findings,
    ) {
        let is_own = |batch| is_output_of(inputs, batch);
        let commits = || inputs.iter().flat_map(|input| input.progress.transactional_commits.iter().map(move |commit| (input, commit)));
        if commits().any(|(_, commit)| first_outputs.contains_key(&commit.when.fact)) || !without_offsets.iter().any(|batch| is_own(batch))
        {
            return;
        }
        let rewinds = inputs.iter().flat_map(|input| input.progress.rewinds.iter().copied());
        let aborts = self.batches(TransactionOutcome::Aborted).filter(|batch| is_own(batch) && !self.is_sent_again(batch));
        let Some(trouble) = rewinds.chain(aborts.map(|batch| batch.appended.fact)).min() else { return };
        if let Some((input, commit)) = commits().min_by_key(|(_, commit)| commit.when.fact.abs_diff(trouble)) {
            input.report(findings, Finding::SeparateCommit, commit.first_input(), commit);
        }
    }

    fn has_gone_back(&self, group: &Rc<str>) -> bool {
        self.inputs.iter().any(|input| input.group == group && input.progress.has_gone_back())
    }
}

/// Whether the producer of a batch commits offsets of one of the inputs.
fn is_output_of(inputs: &[&Input], batch: &TransactionalBatch) -> bool {
    inputs.iter().any(|input| input.producers.contains(&batch.producer_id))
}

/// Whether `commit` processes these offsets again after an operator's reset, and writes to none of the topics that have their earlier
/// outputs. The operator may then mean the new outputs to replace those.
fn is_rebuild(input: &Input, offsets: &Range<i64>, commit: &TransactionalCommit, output_topics: &OutputTopics) -> bool {
    let GroupProgress { resets, transactional_commits, .. } = input.progress;
    let was_read = |read: &RecordSet| read.within(offsets.clone()).len() == offsets.clone().count() as u64;
    let before = transactional_commits.iter().take_while(|earlier| earlier.when.fact < commit.when.fact);
    let covering = before.filter(|earlier| earlier.offsets.start < offsets.end && offsets.start < earlier.offsets.end);
    let mut earlier_topics = covering.filter_map(|earlier| output_topics.get(&earlier.when.fact));
    !offsets.is_empty()
        && resets.iter().any(|(to, read)| *to <= offsets.start && was_read(read))
        && output_topics.get(&commit.when.fact).is_none_or(|own| earlier_topics.all(|earlier| earlier.is_disjoint(own)))
}
