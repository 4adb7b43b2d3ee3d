//! The promise that each input of a pipeline takes effect once.

use super::reads::{read_all, witness};
use crate::judge::history::{EventId, Mover, Op, TransactionId};
use crate::judge::index::{Copy, CopyNumber, Index, Transaction};
use crate::judge::readings::Reading;
use crate::judge::verdict::{Evidence, Gap, Harm};
use crate::language::command::Pipeline;
use std::collections::{BTreeMap, BTreeSet};

/// The commits of a reading, each with its event, its offset and its transaction.
fn commits<'a>(index: &'a Index, reading: &'a Reading) -> impl Iterator<Item = (EventId, i64, Option<TransactionId>)> {
    reading.events.iter().filter_map(|id| match index.event(*id).op {
        Op::Move { offset, by: Mover::Commit(transaction), .. } => Some((*id, offset, transaction)),
        _ => None,
    })
}

/// Each input that a group commits in a transaction was delivered for exactly one committed transaction, whose output is in the logs.
/// Which input has led to an output is not on the wire, so an abort or a second delivery in between leaves that open.
pub(in crate::judge) fn effect_once(index: &Index, readings: &[Reading]) -> Evidence {
    let mut evidence = Evidence::default();
    for of_group in readings.chunk_by(|one, other| one.reader == other.reader) {
        let committing: BTreeSet<_> = of_group.iter().flat_map(|reading| commits(index, reading)).filter_map(|(.., it)| it).collect();
        let own = || committing.iter().filter_map(|transaction| index.transactions.get(transaction));
        let topics = |transaction: &'_ Transaction| {
            Vec::from_iter(transaction.records.iter().filter_map(|record| Some(&index.history.logs[index.records[*record].log?].topic)))
        };
        let (producers, outputs): (BTreeSet<_>, BTreeSet<_>) = (own().map(|it| it.producer).collect(), own().flat_map(topics).collect());
        let belongs = |it: &Transaction| producers.contains(&it.producer) || topics(it).iter().any(|topic| outputs.contains(topic));
        // The pipeline's transactions that have output and no offsets, by their last write.
        let others = index.transactions.iter().filter(|(id, transaction)| !committing.contains(id) && belongs(transaction));
        let others: BTreeMap<EventId, &Transaction> = others.filter_map(|(_, it)| Some((it.writes?.1, it))).collect();
        if outputs.is_empty() && others.is_empty() {
            continue;
        }
        let inputs = of_group.iter().filter(|reading| commits(index, reading).any(|(.., transaction)| transaction.is_some()));
        inputs.clone().for_each(|reading| check_inputs(index, reading, &others, &mut evidence));
        let skips = read_all(index, if inputs.clone().next().is_some() { of_group.iter() } else { [].iter() });
        evidence.cases.extend(skips.cases);
        skips
            .gap
            .into_iter()
            .filter(|(gap, ..)| *gap != Gap::Unfinished)
            .for_each(|(gap, count, first)| evidence.add_gap(gap, count, first));
        for copy in own().chain(others.values().copied()).flat_map(|it| &it.copies).map(|copy| &index.copies[*copy]) {
            let is_kept = index.copies_of(copy.record).any(|other| index.copies[other].is_kept());
            if index.is_committed(copy) && copy.acked.is_some() && !is_kept {
                evidence.add(Harm::Lost, index.records[copy.record].count, index.witness(copy, copy.dropped));
            } else if !index.is_committed(copy) && copy.is_kept() && copy.marker == Some(true) {
                evidence.add(Harm::AbortUndone, 1, index.witness(copy, None));
            }
        }
    }
    evidence
}

fn check_inputs(index: &Index, reading: &Reading, others: &BTreeMap<EventId, &Transaction>, evidence: &mut Evidence) {
    let contents =
        |transaction: &Transaction| BTreeSet::from_iter(transaction.copies.iter().filter_map(|copy| index.copies[*copy].content));
    // The deliveries of each input since its last commit, and the transaction of that commit.
    let mut pending: BTreeMap<CopyNumber, Vec<EventId>> = BTreeMap::new();
    let mut done: BTreeMap<CopyNumber, &Transaction> = BTreeMap::new();
    for id in reading.events.iter().copied() {
        let (to, transaction) = match index.event(id).op {
            Op::Deliver { .. } => {
                index.deliveries.get(&id).into_iter().flatten().for_each(|copy| pending.entry(*copy).or_default().push(id));
                continue;
            }
            Op::Move { offset, by: Mover::Operator, .. } => {
                done.retain(|copy, _| index.copies[*copy].position.offset < offset);
                pending.clear();
                continue;
            }
            Op::Move { offset, by: Mover::Commit(transaction), .. } => (offset, transaction.and_then(|it| index.transactions.get(&it))),
            _ => continue,
        };
        let requested = transaction.and_then(|transaction| transaction.commit_requested).unwrap_or(id);
        let is_covered =
            |copy: &CopyNumber, deliveries: &mut Vec<EventId>| index.copies[*copy].position.offset < to && deliveries[0] < requested;
        let covered = Vec::from_iter(pending.extract_if(.., is_covered));
        let has_new_input = covered.iter().any(|(copy, _)| !done.contains_key(copy));
        for (number, mut deliveries) in covered {
            let count = index.records[index.copies[number].record].count;
            let later = deliveries.split_off(deliveries.partition_point(|delivery| *delivery < requested));
            pending.extend((!later.is_empty()).then_some((number, later)));
            let (Some(first), Some(last)) = (deliveries.first().copied(), deliveries.last().copied()) else { continue };
            let (shown, unclear) = (witness(index, reading, number, Some(id)), witness(index, reading, number, None));
            let Some(transaction) = transaction else {
                evidence.add_gap(Gap::InsideClient, count, unclear);
                continue;
            };
            let earlier = done.insert(number, transaction);
            if !index.is_judged(id) {
                continue;
            }
            let mut between = others.range(first..requested).map(|(written, other)| (*written, *other));
            let aborted = between.clone().rfind(|(written, other)| *written > last && other.confirmed.is_none());
            if let Some(earlier) =
                earlier.filter(|earlier| earlier.writes.is_some() && transaction.writes.is_some_and(|(_, it)| it > first))
            {
                if !has_new_input || !contents(earlier).is_disjoint(&contents(transaction)) {
                    evidence.add(Harm::EffectTwice, count, shown);
                } else {
                    evidence.add_gap(Gap::InsideClient, count, unclear);
                }
            } else if aborted.is_some_and(|(_, aborted)| !reading.is_external && !contents(aborted).is_subset(&contents(transaction))) {
                evidence.add(Harm::NoEffect, count, shown);
            } else if aborted.is_some_and(|(_, aborted)| aborted.copies.is_empty() || !contents(aborted).is_subset(&contents(transaction)))
                || between.any(|(_, other)| other.confirmed.is_some())
                || (first < last && transaction.writes.is_some_and(|(written, _)| written < last))
                || !index.is_committed(&index.copies[number])
            {
                evidence.add_gap(Gap::InsideClient, count, unclear);
            } else {
                evidence.checked += count;
            }
        }
    }
}

/// Each key has as many committed records in the output topic as in the input topic. Input that no group has committed yet may lack its
/// output.
pub(in crate::judge) fn declared(index: &Index, readings: &[Reading], pipeline: &Pipeline) -> Evidence {
    let mut evidence = Evidence::default();
    let is_in = |copy: &Copy, topic| index.history.logs[copy.log].topic == topic && copy.is_kept();
    let is_visible = |copy: &&Copy| copy.producer_id.is_none() || copy.marker == Some(true);
    let key = |copy: &Copy| index.records[copy.record].key.filter(|_| pipeline.is_by_key);
    let mut keys: BTreeMap<Option<u64>, [Vec<&Copy>; 2]> = BTreeMap::new();
    for copy in index.copies.iter().filter(is_visible) {
        for (side, topic) in [&pipeline.input, &pipeline.output].into_iter().enumerate() {
            if is_in(copy, topic.clone()) {
                let count = index.records[copy.record].count as usize;
                keys.entry(key(copy)).or_default()[side].extend(std::iter::repeat_n(copy, count));
            }
        }
    }
    // With several groups, the pipeline may be the slowest.
    let mut committed = BTreeMap::new();
    for (reading, (id, offset, _)) in readings.iter().filter_map(|reading| Some((reading, commits(index, reading).last()?))) {
        let slowest = committed.entry(reading.log).or_insert((offset, id));
        *slowest = (offset, id).min(*slowest);
    }
    let commit_of = |copy: &Copy| committed.get(&copy.log).filter(|(offset, _)| copy.position.offset < *offset).map(|(_, id)| *id);
    for [inputs, outputs] in keys.values() {
        evidence.checked += inputs.len().min(outputs.len()) as u64;
        let done = Vec::from_iter(inputs.iter().filter_map(|input| Some((*input, commit_of(input)?))));
        if let Some(extra) = outputs.get(inputs.len()) {
            evidence.add(Harm::EffectTwice, (outputs.len() - inputs.len()) as u64, index.witness(extra, extra.appended));
        } else if let Some((input, commit)) = done.get(outputs.len()) {
            evidence.add(Harm::NoEffect, (done.len() - outputs.len()) as u64, index.witness(input, *commit));
        } else if let Some(input) = inputs.get(outputs.len()) {
            evidence.add_gap(Gap::Unfinished, (inputs.len() - outputs.len()) as u64, index.witness(input, None));
        }
    }
    evidence
}
