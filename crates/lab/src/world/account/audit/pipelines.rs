//! Checks that a transactional pipeline processes each input record in exactly one committed transaction.
//!
//! The cluster cannot see which input led to which output. It sees when a group reads and commits, and whether outputs come again.

use super::groups::{GroupProgress, TransactionalCommit};
use super::transactions::{TransactionOutcome, TransactionalBatch};
use crate::kafka::record::TopicPartition;
use crate::world::account::finding::{Finding, Findings, WorstCase};
use crate::world::account::report::ReportedClient;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// A group's progress in an input partition.
pub(super) type Input<'a> = (TopicPartition, &'a Rc<str>, &'a GroupProgress);

/// Adds the findings for all pipelines. `outputs` holds every transactional batch, and `aborts` the fact number of every abort.
/// `commit_count` says how many transactions with output a producer has committed at least.
pub(super) fn check(
    inputs: &[Input],
    outputs: &[(&TransactionalBatch, TransactionOutcome)],
    aborts: &[u64],
    commit_count: impl Fn(i64) -> usize,
    findings: &mut Findings,
) {
    let contents =
        |batch: &TransactionalBatch| Vec::from_iter(batch.digests.iter().flat_map(|digests| digests.iter()).map(|of| of.content));
    let with = |wanted| outputs.iter().filter(move |(_, outcome)| *outcome == wanted).map(|(batch, _)| *batch);
    let mut committed = BTreeMap::<u64, u32>::new();
    with(TransactionOutcome::Committed).flat_map(contents).for_each(|content| *committed.entry(content).or_default() += 1);
    let has_duplicates = |batch: &&TransactionalBatch| contents(batch).iter().any(|content| committed[content] > 1);
    let duplicating: BTreeSet<i64> = with(TransactionOutcome::Committed).filter(has_duplicates).map(|batch| batch.producer_id).collect();

    let mut report = |finding, (partition, group, _): &Input, offsets: std::ops::Range<i64>, commit: &TransactionalCommit| {
        let case = WorstCase::of_record(partition, offsets.start, Some(commit.when), commit.when.at);
        findings.add(finding, offsets.count() as u64, Some(WorstCase { client: Some(ReportedClient::Group((*group).clone())), ..case }));
    };
    let all_commits = || inputs.iter().flat_map(|(.., progress)| &progress.transactional_commits);
    let advancing: BTreeSet<u64> = all_commits().filter(|commit| !commit.offsets.is_empty()).map(|commit| commit.when.fact).collect();
    // For each input, the commits that move its offset forward, each with the producer whose output it stands for.
    let mut commits = Vec::new();
    for input in inputs {
        let mut own = Vec::new();
        // A commit outside of a transaction passes input whether or not its output is committed.
        let producers: BTreeSet<i64> = input.2.transactional_commits.iter().map(|commit| commit.producer_id).collect();
        for (commit, producer) in input.2.plain_commits.iter().flat_map(|commit| producers.iter().map(move |id| (commit, *id))) {
            report(Finding::PlainCommit, input, commit.offsets.clone(), commit);
            own.push((producer, commit));
        }
        let mut committed_to = 0;
        // An offset that moves back does no harm as long as nothing is read again.
        let has_reread = input.2.has_gone_back || input.2.has_overlapping_readers;
        let went_back = if has_reread { Finding::EffectTwice } else { Finding::UncertainEffect };
        for commit in &input.2.transactional_commits {
            let (before, after) = (commit.offsets.start, commit.offsets.end);
            // The group's offset was reset in between.
            report(went_back, input, before..after.min(std::mem::replace(&mut committed_to, after)), commit);
            let reread = commit.reading_from..before.min(after);
            if after < before {
                report(went_back, input, after..before, commit);
            } else if (commit.is_reread || commit.follows_other_producer) && duplicating.contains(&commit.producer_id) {
                report(Finding::EffectTwice, input, reread, commit);
            } else if commit.is_reread || (commit.follows_other_producer && input.2.has_overlapping_readers) {
                report(Finding::UncertainEffect, input, reread, commit);
            }
            if after > before {
                own.push((commit.producer_id, commit));
            }
        }
        own.sort_by_cached_key(|(_, commit)| commit.when.fact);
        commits.push((input, producers, own));
    }
    // A group that goes back after a crash may only repeat what it had fetched ahead, unless a transaction then commits no new offset.
    // Equal outputs are suspect even without that, because an application can repeat a batch from memory when its commit times out.
    let mut with_offsets = BTreeMap::<i64, BTreeSet<u64>>::new();
    all_commits().for_each(|commit| _ = with_offsets.entry(commit.producer_id).or_default().insert(commit.when.fact));
    let commit_of = |batch: &TransactionalBatch| with_offsets.get(&batch.producer_id)?.range(batch.appended.fact..).next().copied();
    let with_output: BTreeSet<u64> = with(TransactionOutcome::Committed).filter_map(commit_of).collect();
    with_offsets.retain(|producer, commits| commit_count(*producer) <= commits.len());
    for input in inputs {
        let is_suspect = |commit: &&TransactionalCommit| {
            let (is_idle, omits_offsets) = (!advancing.contains(&commit.when.fact), !with_offsets.contains_key(&commit.producer_id));
            // Without any output in a transaction, the effects are elsewhere.
            outputs.is_empty()
                || duplicating.contains(&commit.producer_id)
                || (input.2.has_gone_back && (is_idle || omits_offsets))
                || (is_idle && (commit.follows_other_producer || with_output.contains(&commit.when.fact)))
        };
        if let Some(commit) = input.2.transactional_commits.iter().find(is_suspect) {
            report(Finding::UncertainEffect, input, commit.offsets.start..commit.offsets.start + 1, commit);
        }
    }

    let mut sizes = TransactionSizes::default();
    for ((.., progress), _, own) in &commits {
        own.iter().for_each(|(producer, commit)| sizes.add_inputs(*producer, commit, progress.read.within(commit.offsets.clone()).len()));
    }
    with(TransactionOutcome::Committed).for_each(|batch| sizes.add_outputs(batch));

    // After an abort, an application has to read its input again or send its output again (KAFKA-17582).
    let is_sent_again =
        |batch: &TransactionalBatch| batch.digests.is_some() && contents(batch).iter().all(|one| committed.contains_key(one));
    let unrepeated = with(TransactionOutcome::Aborted).filter(|batch| !is_sent_again(batch));
    let with_unrepeated: BTreeSet<i64> = unrepeated.clone().map(|batch| batch.producer_id).collect();
    let events = unrepeated.map(|batch| (batch.appended.fact, Some(batch)));
    let mut reported = BTreeSet::new();
    for (number, batch) in events.chain(aborts.iter().map(|number| (*number, None))) {
        // Another producer may take over the input. If the aborting one has never committed, any input can be its own.
        let aborting = batch.map(|batch| batch.producer_id).filter(|id| commits.iter().any(|(_, producers, _)| producers.contains(id)));
        for (input, _, own) in commits.iter().filter(|(_, producers, _)| aborting.is_none_or(|id| producers.contains(&id))) {
            let next = own.get(own.partition_point(|(_, commit)| commit.when.fact < number));
            let Some((producer, commit)) = next.filter(|(_, commit)| commit.read_in.is_some_and(|read_in| read_in < number)) else {
                continue;
            };
            let finding = match (batch, sizes.lacks_output(*producer, commit, aborting.unwrap_or(*producer))) {
                (Some(batch), true) if batch.digests.is_some() => Finding::NoEffect,
                (None, false) => continue,
                _ => Finding::UncertainEffect,
            };
            if reported.insert((finding, commit.when.fact)) {
                report(finding, input, commit.offsets.clone(), commit);
            }
        }
    }
    // Reading the input again does not help if the application then drops it, or had already committed its offset.
    for (input, _, own) in &commits {
        let mut suspects = own.iter().filter(|(producer, _)| with_unrepeated.contains(producer));
        if let Some((_, commit)) = suspects.find(|(producer, commit)| sizes.lacks_output(*producer, commit, *producer)) {
            report(Finding::UncertainEffect, input, commit.offsets.clone(), commit);
        }
    }
}

/// The numbers of inputs and outputs of each committed transaction, by its producer id and the number of its commit's fact.
#[derive(Default)]
struct TransactionSizes(BTreeMap<(i64, u64), (u64, u64)>);

impl TransactionSizes {
    fn add_inputs(&mut self, producer: i64, commit: &TransactionalCommit, count: u64) {
        self.0.entry((producer, commit.when.fact)).or_default().0 += count;
    }

    fn add_outputs(&mut self, batch: &TransactionalBatch) {
        if let Some((_, (_, outputs))) = self.0.range_mut((batch.producer_id, batch.appended.fact)..(batch.producer_id, u64::MAX)).next() {
            *outputs += (batch.offsets.to - batch.offsets.from) as u64;
        }
    }

    /// Whether a transaction has too few outputs for its inputs. An application may have repeated aborted work from memory, with outputs
    /// that differ. So the other transactions, of this producer and of the one that aborted, must show how many outputs to expect.
    fn lacks_output(&self, producer: i64, commit: &TransactionalCommit, aborting: i64) -> bool {
        let own = (producer, commit.when.fact);
        let others = || self.0.iter().filter(|(key, _)| **key != own && [producer, aborting].contains(&key.0)).map(|(_, sizes)| *sizes);
        let per_input = others().find_map(|(inputs, outputs)| outputs.checked_div(inputs)).unwrap_or(1);
        match self.0.get(&own).copied().unwrap_or_default() {
            (_, 0) => others().all(|(_, outputs)| outputs > 0),
            (inputs, outputs) => outputs < per_input * inputs && others().all(|(inputs, outputs)| outputs == per_input * inputs),
        }
    }
}
