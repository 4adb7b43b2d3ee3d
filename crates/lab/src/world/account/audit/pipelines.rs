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
            duplicating.contains(&commit.producer_id) || !(advancing.contains(&commit.when.fact) || input.2.rewinds.is_empty())
        };
        if let Some(commit) = input.2.transactional_commits.iter().find(is_suspect) {
            report(Finding::UncertainEffect, input, commit.offsets.start..commit.offsets.start + 1, commit);
        }
    }
    commits.iter_mut().for_each(|(_, commits)| commits.sort_by_cached_key(|(_, commit)| commit.when.fact));

    // After an abort, an application has to read its input again or send its output again (KAFKA-17582).
    let mut reported = BTreeSet::new();
    for batch in with(TransactionOutcome::Aborted) {
        let sent_in = batch.appended.fact;
        let later = commits.get(&batch.producer_id).map_or(&[][..], |all| &all[all.partition_point(|(_, of)| of.when.fact < sent_in)..]);
        let Some((input, commit)) = later.first().filter(|(_, commit)| commit.read_in.is_some_and(|read_in| read_in < sent_in)) else {
            continue;
        };
        let mut rewinds = inputs.iter().filter(|(_, group, _)| *group == input.1).flat_map(|(.., progress)| &progress.rewinds);
        let is_sent_again = batch.digests.is_some() && contents(batch).iter().all(|content| committed.contains_key(content));
        if !is_sent_again && !rewinds.any(|fact| (sent_in..commit.when.fact).contains(fact)) && reported.insert(commit.when.fact) {
            report(
                if batch.digests.is_some() { Finding::NoEffect } else { Finding::UncertainEffect },
                input,
                commit.offsets.clone(),
                commit,
            );
        }
    }
}
