//! Checks that a transactional pipeline processes each input record in exactly one committed transaction.
//!
//! The cluster cannot see which input led to which output. It sees when a group reads and commits, and whether outputs come again.

use super::groups::{GroupProgress, TransactionalCommit};
use super::transactions::{TransactionOutcome, TransactionalBatch};
use crate::kafka::record::{RecordDigest, TopicPartition};
use crate::world::account::finding::{Finding, Findings, WorstCase};
use crate::world::account::report::ReportedClient;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;

/// A group's progress in an input partition.
pub(super) struct Input<'a> {
    partition: TopicPartition,
    group: &'a Rc<str>,
    pub(super) progress: &'a GroupProgress,
    /// Whether a consumer whose group is unknown has read the same records. It may have repeated aborted work.
    has_unattributed_reads: bool,
    /// The digests of the keys in the input topic.
    keys: Rc<BTreeSet<u64>>,
    /// The ids of the producers that have committed its offsets.
    producers: BTreeSet<i64>,
    /// The commits that move the offset forward, in their order, each with the producer whose output it stands for.
    advances: Vec<(i64, &'a TransactionalCommit)>,
}

impl<'a> Input<'a> {
    pub(super) fn new(
        partition: TopicPartition,
        group: &'a Rc<str>,
        progress: &'a GroupProgress,
        has_unattributed_reads: bool,
        keys: Rc<BTreeSet<u64>>,
    ) -> Input<'a> {
        let producers: BTreeSet<i64> = progress.transactional_commits.iter().map(|commit| commit.producer_id).collect();
        // A commit outside of a transaction passes input whether or not its output is committed.
        let plain = progress.plain_commits.iter().flat_map(|commit| producers.iter().map(move |id| (*id, commit)));
        let transactional = progress.transactional_commits.iter().filter(|commit| !commit.offsets.is_empty());
        let mut advances: Vec<_> = plain.chain(transactional.map(|commit| (commit.producer_id, commit))).collect();
        advances.sort_by_cached_key(|(_, commit)| commit.when.fact);
        Input { partition, group, progress, has_unattributed_reads, keys, producers, advances }
    }

    fn report(&self, findings: &mut Findings, finding: Finding, offsets: Range<i64>, commit: &TransactionalCommit) {
        let case = WorstCase::of_record(&self.partition, offsets.start, Some(commit.when), commit.when.at);
        findings.add(finding, offsets.count() as u64, Some(WorstCase { client: Some(ReportedClient::Group(self.group.clone())), ..case }));
    }
}

/// The inputs and outputs of all pipelines.
pub(super) struct Pipelines<'a> {
    inputs: &'a [Input<'a>],
    /// Every transactional batch.
    outputs: &'a [(&'a TransactionalBatch, TransactionOutcome)],
    /// How often each content was committed.
    committed: BTreeMap<u64, u32>,
}

fn digests(batch: &TransactionalBatch) -> impl Iterator<Item = &RecordDigest> {
    batch.digests.iter().flat_map(|digests| digests.iter())
}

fn record_count(batch: &TransactionalBatch) -> u64 {
    (batch.offsets.to - batch.offsets.from) as u64
}

fn contents(batch: &TransactionalBatch) -> impl Iterator<Item = u64> {
    digests(batch).map(|digest| digest.content)
}

impl<'a> Pipelines<'a> {
    pub(super) fn new(inputs: &'a [Input<'a>], outputs: &'a [(&'a TransactionalBatch, TransactionOutcome)]) -> Pipelines<'a> {
        let mut pipelines = Pipelines { inputs, outputs, committed: BTreeMap::new() };
        for content in pipelines.batches(TransactionOutcome::Committed).flat_map(contents) {
            *pipelines.committed.entry(content).or_default() += 1;
        }
        pipelines
    }

    fn batches(&self, wanted: TransactionOutcome) -> impl Iterator<Item = &'a TransactionalBatch> + Clone + use<'a> {
        self.outputs.iter().filter(move |(_, outcome)| *outcome == wanted).map(|(batch, _)| *batch)
    }

    /// Finds input that has or may have taken effect twice. `commit_count` says how many transactions with output a producer has committed
    /// at least.
    pub(super) fn find_repeats(&self, commit_count: impl Fn(i64) -> usize, findings: &mut Findings) {
        let committed = self.batches(TransactionOutcome::Committed);
        let with_duplicates = committed.clone().filter(|batch| contents(batch).any(|content| self.committed[&content] > 1));
        let duplicating: BTreeSet<i64> = with_duplicates.map(|batch| batch.producer_id).collect();
        let commits = || self.inputs.iter().flat_map(|input| &input.progress.transactional_commits);
        let advancing: BTreeSet<u64> = commits().filter(|commit| !commit.offsets.is_empty()).map(|commit| commit.when.fact).collect();
        let mut by_producer = BTreeMap::<i64, BTreeSet<u64>>::new();
        commits().for_each(|commit| _ = by_producer.entry(commit.producer_id).or_default().insert(commit.when.fact));
        let commit_of = |batch: &TransactionalBatch| by_producer.get(&batch.producer_id)?.range(batch.appended.fact..).next().copied();
        let without_offsets: Vec<_> = committed.clone().filter(|batch| commit_of(batch).is_none()).collect();
        let mut first_outputs = BTreeMap::<u64, u64>::new();
        for (commit, output) in committed.filter_map(|batch| Some((commit_of(batch)?, batch.appended.fact))) {
            first_outputs.entry(commit).and_modify(|first| *first = output.min(*first)).or_insert(output);
        }
        let omitting_offsets: BTreeSet<i64> = by_producer
            .iter()
            .filter(|(producer, commits)| commit_count(**producer) > commits.len())
            .map(|(producer, _)| *producer)
            .collect();

        let sizes = self.transaction_sizes();
        let with_surplus: BTreeSet<i64> = by_producer.keys().copied().filter(|producer| sizes.has_surplus(*producer)).collect();
        let repeating: BTreeSet<i64> = with_surplus.iter().copied().filter(|producer| sizes.repeats_keys(*producer)).collect();
        let mut suspects = Vec::new();
        for input in self.inputs {
            find_overlapping_commits(input, &duplicating, findings);
            // Output that was committed without offsets may come from input that the group then read again.
            let mut other_output = without_offsets.iter().filter(|batch| !self.is_input(input.group, batch));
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
                    && first_output.is_some_and(|first| input.progress.rewinds.iter().any(|at| (*first..commit.when.fact).contains(at)));
                self.outputs.is_empty()
                    || has_started_over
                    || is_read_again
                    || duplicating.contains(&commit.producer_id)
                    || repeating.contains(&commit.producer_id)
                    || (input.progress.has_gone_back() && (is_idle || omitting_offsets.contains(&commit.producer_id)))
                    || (with_surplus.contains(&commit.producer_id) && self.has_gone_back(input.group))
                    || (is_idle && (commit.follows_other_producer || first_output.is_some()))
            };
            let mut commits = input.progress.transactional_commits.iter().filter(is_suspect);
            let after_rewind = commits.clone().find(|commit| input.progress.rewinds.first().is_some_and(|at| *at < commit.when.fact));
            suspects.extend(after_rewind.or_else(|| commits.next()).map(|commit| (input, commit)));
        }
        // The report should name a partition that was read again, if there is one.
        let has_gone_back = suspects.iter().any(|(input, _)| input.progress.has_gone_back());
        for (input, commit) in suspects.into_iter().filter(|(input, _)| input.progress.has_gone_back() == has_gone_back) {
            input.report(findings, Finding::UncertainEffect, commit.offsets.start..commit.offsets.start + 1, commit);
        }
    }

    /// Finds input that has or may have had no effect. After an abort, an application has to read its input again or send its output again
    /// (KAFKA-17582). `aborts` holds the fact number of every abort.
    pub(super) fn find_omissions(&self, aborts: &[u64], findings: &mut Findings) {
        let sizes = self.transaction_sizes();
        let is_sent_again =
            |batch: &TransactionalBatch| batch.digests.is_some() && contents(batch).all(|one| self.committed.contains_key(&one));
        let unrepeated = self.batches(TransactionOutcome::Aborted).filter(|batch| !is_sent_again(batch));
        let with_unrepeated: BTreeSet<i64> = unrepeated.clone().map(|batch| batch.producer_id).collect();
        let events = unrepeated.map(|batch| (batch.appended.fact, Some(batch))).chain(aborts.iter().map(|number| (*number, None)));
        let committed_keys: BTreeSet<_> = self.batches(TransactionOutcome::Committed).flat_map(digests).map(|digest| digest.key).collect();
        let mut reported = BTreeSet::new();
        for (number, batch) in events {
            // Another producer may take over the input. If the aborting one has never committed, any input can be its own.
            let aborting = batch.map(|batch| batch.producer_id).filter(|id| self.inputs.iter().any(|input| input.producers.contains(id)));
            let is_upstream = |input: &Input| aborting.is_none() && batch.is_some_and(|batch| self.is_input(input.group, batch));
            let inputs = self.inputs.iter().filter(|input| !input.has_unattributed_reads && !is_upstream(input));
            let may_be_unrelated = aborting.is_none();
            for input in inputs.filter(|input| aborting.is_none_or(|id| input.producers.contains(&id))) {
                let next = input.advances.get(input.advances.partition_point(|(_, commit)| commit.when.fact < number));
                let Some((producer, commit)) = next.filter(|(_, commit)| commit.read_in.is_some_and(|read_in| read_in < number)) else {
                    continue;
                };
                let aborting = aborting.unwrap_or(*producer);
                let (own, _) = sizes.compare(*producer, commit, aborting);
                // A key that no input has may be generated anew for each attempt.
                let has_lost_key =
                    |batch| digests(batch).any(|digest| input.keys.contains(&digest.key) && !committed_keys.contains(&digest.key));
                // A filter or a summarizer that repeats its work from memory also has few outputs, but it would use the same keys again.
                let is_certain = |batch: &'a TransactionalBatch| {
                    // The retry may be split into several transactions, and some of them may have no output.
                    let later = self.batches(TransactionOutcome::Committed).filter(|later| later.appended.fact > batch.appended.fact);
                    let is_smaller = later.map(record_count).sum::<u64>() < record_count(batch);
                    !own.has_other_topic && (!batch.is_external || has_lost_key(batch) || is_smaller)
                };
                // The aborted transaction may have processed only another partition, which the group then read again.
                let next_abort = aborts.get(aborts.partition_point(|abort| *abort < number) + 1).copied().unwrap_or(u64::MAX);
                let has_rewound = |other: &Input| other.progress.rewinds.iter().any(|rewind| (number..next_abort).contains(rewind));
                let finding = match (batch, sizes.lacks_output(*producer, commit, aborting)) {
                    (Some(batch), true)
                        if batch.is_external
                            && !has_lost_key(batch)
                            && self.inputs.iter().any(|other| other.group == input.group && has_rewound(other)) =>
                    {
                        Finding::UncertainEffect
                    }
                    (Some(batch), true) if may_be_unrelated && self.may_write_to(*producer, batch) => Finding::PossibleOmission,
                    (Some(_), true) if may_be_unrelated => Finding::UncertainEffect,
                    (Some(batch), true) if batch.digests.is_some() && is_certain(batch) => Finding::NoEffect,
                    (Some(batch), true) if batch.digests.is_some() => Finding::PossibleOmission,
                    (None, false) => continue,
                    _ => Finding::UncertainEffect,
                };
                if reported.insert((finding, commit.when.fact)) {
                    input.report(findings, finding, commit.offsets.clone(), commit);
                }
            }
        }
        // Reading the input again does not help if the application then drops it, or had already committed its offset.
        for input in self.inputs {
            let mut suspects = input.advances.iter().filter(|(producer, _)| with_unrepeated.contains(producer));
            if let Some((_, commit)) = suspects.find(|(producer, commit)| sizes.lacks_output(*producer, commit, *producer)) {
                input.report(findings, Finding::UncertainEffect, commit.offsets.clone(), commit);
            }
        }
    }

    /// Whether a batch was written to a topic that the group reads.
    fn is_input(&self, group: &Rc<str>, batch: &TransactionalBatch) -> bool {
        self.inputs.iter().any(|input| input.group == group && input.partition.topic == batch.topic)
    }

    /// Whether a producer has committed output to the topic of a batch, or none at all.
    fn may_write_to(&self, producer: i64, batch: &TransactionalBatch) -> bool {
        let mut own = self.batches(TransactionOutcome::Committed).filter(|own| own.producer_id == producer).peekable();
        own.peek().is_none() || own.any(|own| own.topic == batch.topic)
    }

    fn has_gone_back(&self, group: &Rc<str>) -> bool {
        self.inputs.iter().any(|input| input.group == group && input.progress.has_gone_back())
    }

    fn transaction_sizes(&self) -> TransactionSizes {
        let mut sizes = BTreeMap::<_, TransactionSize>::new();
        for Input { progress, advances, .. } in self.inputs {
            for (producer, commit) in advances {
                let size = sizes.entry((*producer, commit.when.fact)).or_default();
                size.inputs += progress.read.within(commit.offsets.clone()).len();
            }
        }
        let aborted_topics: BTreeSet<_> = self.batches(TransactionOutcome::Aborted).map(|batch| &batch.topic).collect();
        for batch in self.batches(TransactionOutcome::Committed) {
            if let Some((_, size)) = sizes.range_mut((batch.producer_id, batch.appended.fact)..(batch.producer_id, u64::MAX)).next() {
                size.outputs += record_count(batch);
                size.keys.extend(digests(batch).map(|digest| digest.key));
                size.has_other_topic |= !aborted_topics.contains(&batch.topic);
            }
        }
        TransactionSizes(sizes)
    }
}

/// Finds the commits that cover input which an earlier commit had covered. `duplicating` holds the producers with equal outputs.
fn find_overlapping_commits(input: &Input, duplicating: &BTreeSet<i64>, findings: &mut Findings) {
    let GroupProgress { has_overlapping_readers, plain_commits, transactional_commits, .. } = input.progress;
    for commit in plain_commits.iter().filter(|_| !transactional_commits.is_empty()) {
        input.report(findings, Finding::PlainCommit, commit.offsets.clone(), commit);
    }
    // An offset that moves back does no harm as long as nothing is read again.
    let went_back =
        if input.progress.has_gone_back() || *has_overlapping_readers { Finding::EffectTwice } else { Finding::UncertainEffect };
    // No transaction has processed the input before the group's first position.
    let (start, mut committed_to) = (input.progress.start.unwrap_or(0), 0);
    for commit in transactional_commits {
        let (before, after) = (commit.offsets.start, commit.offsets.end);
        // The group's offset has moved back since an earlier commit.
        input.report(findings, went_back, before.max(start)..after.min(committed_to), commit);
        committed_to = committed_to.max(after);
        let reread = commit.reading_from..before.min(after);
        if after < before {
            let repeated = commit.reading_from.max(start)..after;
            let (finding, offsets) = if repeated.is_empty() { (Finding::UncertainEffect, after..before) } else { (went_back, repeated) };
            input.report(findings, finding, offsets, commit);
        } else if (commit.is_reread || commit.follows_other_producer) && duplicating.contains(&commit.producer_id) {
            input.report(findings, Finding::EffectTwice, reread, commit);
        } else if commit.is_reread || (commit.follows_other_producer && *has_overlapping_readers) {
            input.report(findings, Finding::UncertainEffect, reread, commit);
        }
    }
}

#[derive(Clone, Default)]
struct TransactionSize {
    inputs: u64,
    outputs: u64,
    /// The digests of the outputs' keys.
    keys: BTreeSet<u64>,
    /// Whether it wrote to a topic without aborted records, such as a dead-letter topic.
    has_other_topic: bool,
}

/// The size of each committed transaction, by its producer id and the number of its commit's fact.
struct TransactionSizes(BTreeMap<(i64, u64), TransactionSize>);

impl TransactionSizes {
    /// The size of a transaction, and those of the other transactions of its producer and of the one that aborted.
    fn compare(
        &self,
        producer: i64,
        commit: &TransactionalCommit,
        aborting: i64,
    ) -> (TransactionSize, impl Iterator<Item = &TransactionSize> + Clone) {
        let own = (producer, commit.when.fact);
        let others = self.0.iter().filter(move |(key, _)| **key != own && [producer, aborting].contains(&key.0));
        (self.0.get(&own).cloned().unwrap_or_default(), others.map(|(_, size)| size))
    }

    /// Whether a transaction of this producer has more outputs than inputs, and more per input than some other transaction.
    fn has_surplus(&self, producer: i64) -> bool {
        let mut own = self.0.range((producer, 0)..(producer, u64::MAX)).map(|(_, size)| size).filter(|size| size.outputs > size.inputs);
        own.any(|size| self.0.values().any(|other| other.outputs > 0 && size.outputs * other.inputs > other.outputs * size.inputs))
    }

    /// Whether a transaction of this producer may have written the outputs of the previous one again, besides its own. It then has all of
    /// their keys, and more outputs per input.
    fn repeats_keys(&self, producer: i64) -> bool {
        let own = self.0.range((producer, 0)..(producer, u64::MAX)).map(|(_, size)| size).filter(|size| size.outputs > 0);
        own.clone().zip(own.skip(1)).any(|(previous, size)| {
            size.outputs > previous.outputs
                && size.outputs * previous.inputs > previous.outputs * size.inputs
                && previous.keys.is_subset(&size.keys)
        })
    }

    /// Whether a transaction has too few outputs for its inputs. An application may have repeated aborted work from memory, with outputs
    /// that differ. So the other transactions must show how many outputs to expect.
    fn lacks_output(&self, producer: i64, commit: &TransactionalCommit, aborting: i64) -> bool {
        let (own, mut others) = self.compare(producer, commit, aborting);
        let per_input = others.clone().find_map(|other| other.outputs.checked_div(other.inputs)).unwrap_or(1);
        match own.outputs {
            0 => others.all(|other| other.outputs > 0),
            outputs => outputs < per_input * own.inputs && others.all(|other| other.outputs == per_input * other.inputs),
        }
    }
}
