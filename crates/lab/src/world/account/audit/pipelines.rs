//! Checks that a transactional pipeline processes each input record in exactly one committed transaction.
//!
//! The cluster cannot see which input led to which output. It sees when a group reads and commits, and whether outputs come again.

use super::groups::{GroupProgress, TransactionalCommit};
use super::transactions::{TransactionOutcome, TransactionalBatch};
use crate::kafka::record::TopicPartition;
use crate::sim::SortedMap;
use crate::world::account::finding::{Finding, Findings, WorstCase};
use crate::world::account::report::ReportedClient;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// A group's progress in an input partition.
pub(super) type Input<'a> = (TopicPartition, &'a Rc<str>, &'a GroupProgress);

/// Adds the findings for all pipelines. `outputs` holds every transactional batch.
pub(super) fn check(inputs: &[Input], outputs: &[(&TransactionalBatch, TransactionOutcome)], findings: &mut Findings) {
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
    let mut commits = SortedMap::<i64, Vec<(&Input, &TransactionalCommit)>>::new();
    for input in inputs {
        // A commit outside of a transaction passes input whether or not its output is committed.
        let producers: BTreeSet<i64> = input.2.transactional_commits.iter().map(|commit| commit.producer_id).collect();
        for (commit, producer) in input.2.plain_commits.iter().flat_map(|commit| producers.iter().map(move |id| (commit, *id))) {
            report(Finding::PlainCommit, input, commit.offsets.clone(), commit);
            commits.entry(producer).or_default().push((input, commit));
        }
        let mut committed_to = 0;
        for commit in &input.2.transactional_commits {
            let (before, after) = (commit.offsets.start, commit.offsets.end);
            // The group's offset was reset in between.
            report(Finding::EffectTwice, input, before..after.min(std::mem::replace(&mut committed_to, after)), commit);
            let reread = commit.reading_from..before.min(after);
            if after < before {
                report(Finding::EffectTwice, input, after..before, commit);
            } else if (commit.is_reread || commit.follows_other_producer) && duplicating.contains(&commit.producer_id) {
                report(Finding::EffectTwice, input, reread, commit);
            } else if commit.is_reread {
                report(Finding::UncertainEffect, input, reread, commit);
            }
            if after > before {
                commits.entry(commit.producer_id).or_default().push((input, commit));
            }
        }
    }
    // A group that goes back after a crash may only repeat what it had fetched ahead, unless a transaction then commits no new offset.
    // Equal outputs are suspect even without that, because an application can repeat a batch from memory when its commit times out.
    for input in inputs {
        let is_suspect = |commit: &&TransactionalCommit| {
            duplicating.contains(&commit.producer_id) || (input.2.has_gone_back && !advancing.contains(&commit.when.fact))
        };
        if let Some(commit) = input.2.transactional_commits.iter().find(is_suspect) {
            report(Finding::UncertainEffect, input, commit.offsets.start..commit.offsets.start + 1, commit);
        }
    }
    commits.iter_mut().for_each(|(_, commits)| commits.sort_by_cached_key(|(_, commit)| commit.when.fact));

    // After an abort, an application has to read its input again or send its output again (KAFKA-17582).
    let mut reported = BTreeSet::new();
    for batch in with(TransactionOutcome::Aborted) {
        let (sent_in, all) = (batch.appended.fact, commits.get(&batch.producer_id).map_or(&[][..], Vec::as_slice));
        let later = &all[all.partition_point(|(_, of)| of.when.fact < sent_in)..];
        let mut next = later.iter().take_while(|(_, commit)| commit.when.fact == later[0].1.when.fact);
        let Some((input, commit)) = next.find(|(_, commit)| commit.read_in.is_some_and(|read_in| read_in < sent_in)) else { continue };
        let is_sent_again = batch.digests.is_some() && contents(batch).iter().all(|content| committed.contains_key(content));
        if !is_sent_again && reported.insert(commit.when.fact) {
            let own = with(TransactionOutcome::Committed).filter(|other| other.producer_id == batch.producer_id);
            let is_certain = batch.digests.is_some() && lacks_output(commit.when.fact, all, own);
            report(if is_certain { Finding::NoEffect } else { Finding::UncertainEffect }, input, commit.offsets.clone(), commit);
        }
    }
}

/// Whether the transaction that commits in the fact `number` has too few outputs for its inputs. An application may have repeated the
/// aborted work from memory, with outputs that differ. So this needs a transaction without any output, or a fixed number of outputs per
/// input in the producer's other transactions.
fn lacks_output<'a>(
    number: u64,
    commits: &[(&Input, &TransactionalCommit)],
    outputs: impl Iterator<Item = &'a TransactionalBatch>,
) -> bool {
    // The numbers of inputs and outputs of each transaction.
    let mut sizes = BTreeMap::<u64, (u64, u64)>::new();
    for ((.., progress), commit) in commits {
        sizes.entry(commit.when.fact).or_default().0 += progress.read.within(commit.offsets.clone()).len();
    }
    for batch in outputs {
        if let Some((_, (_, outputs))) = sizes.range_mut(batch.appended.fact..).next() {
            *outputs += (batch.offsets.to - batch.offsets.from) as u64;
        }
    }
    let (inputs, outputs) = sizes.remove(&number).unwrap_or_default();
    let per_input = sizes.values().find_map(|(inputs, outputs)| outputs.checked_div(*inputs)).unwrap_or(1);
    outputs == 0 || (outputs < per_input * inputs && sizes.values().all(|(inputs, outputs)| *outputs == per_input * inputs))
}
