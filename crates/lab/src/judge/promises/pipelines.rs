//! The promise that each input of a pipeline takes effect once.

use super::reads::{check_skips, witness};
use super::storage::nothing_lost;
use super::transactions::all_or_nothing;
use crate::judge::history::{EventId, Mover, Op, TransactionId};
use crate::judge::index::{Copy, CopyNumber, Identity, Index, Transaction};
use crate::judge::readings::Reading;
use crate::judge::verdict::{Evidence, Gap, Harm, Witness};
use crate::kafka::record::Topic;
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
/// Which input has led to an output is not on the wire, so most of what departs from that pattern leaves the promise open.
pub(in crate::judge) fn effect_once(index: &Index, readings: &[Reading]) -> Evidence {
    let mut evidence = Evidence::default();
    for inputs in readings.chunk_by(|one, other| one.reader == other.reader) {
        let committing: BTreeSet<_> = inputs.iter().flat_map(|reading| commits(index, reading)).filter_map(|(.., it)| it).collect();
        let own = || committing.iter().filter_map(|transaction| index.transactions.get(transaction));
        let producers: BTreeSet<_> = own().map(|transaction| transaction.producer).collect();
        let outputs: BTreeSet<_> = own().flat_map(|transaction| topics(index, transaction)).collect();
        let belongs = |it: &Transaction| producers.contains(&it.producer) || !topics(index, it).is_disjoint(&outputs);
        // The pipeline's transactions that have output and no offsets, by their last write.
        let others = index.transactions.iter().filter(|(id, transaction)| !committing.contains(id) && belongs(transaction));
        let others: BTreeMap<EventId, &Transaction> = others.filter_map(|(_, it)| Some((it.writes?.1, it))).collect();
        if outputs.is_empty() && others.is_empty() {
            continue;
        }
        let mut used = BTreeSet::new();
        inputs.iter().for_each(|reading| check_inputs(index, reading, &others, &mut used, &mut evidence));
        let is_output = |witness: &Witness| witness.partition.as_ref().is_some_and(|partition| outputs.contains(&partition.topic));
        for (found, is_about_input) in
            [(check_skips(index, inputs.iter()), true), (nothing_lost(index), false), (all_or_nothing(index), false)]
        {
            evidence.cases.extend(found.cases.into_iter().filter(|case| is_about_input || is_output(&case.witness)));
            let gap = found.gap.filter(|(gap, _, first)| if is_about_input { *gap != Gap::Unfinished } else { is_output(first) });
            gap.into_iter().for_each(|(gap, count, first)| evidence.add_gap(gap, count, first));
        }
        // Output without new input, equal outputs, and aborted output that never came again.
        let mut committed = BTreeSet::new();
        let has_equal = own().flat_map(|it| &it.copies).filter_map(|copy| index.copies[*copy].content).any(|it| !committed.insert(it));
        let is_unexplained =
            |it: &&Transaction| it.confirmed.is_some() || it.copies.is_empty() || !contents(index, it).is_subset(&committed);
        let without_input = own().any(|transaction| transaction.writes.is_some() && !used.contains(&transaction.commit_requested));
        if has_equal || without_input || others.values().any(is_unexplained) {
            evidence.add_gap(Gap::InsideClient, 1, index.witness_in(Some(inputs[0].log), None));
        }
    }
    evidence
}

fn topics<'a>(index: &Index<'a>, transaction: &Transaction) -> BTreeSet<&'a Topic> {
    transaction.records.iter().filter_map(|record| Some(&index.history.logs[index.records[*record].log?].topic)).collect()
}

/// The digests of a transaction's outputs, without tombstones, which can't be unique.
fn contents(index: &Index, transaction: &Transaction) -> BTreeSet<u64> {
    let content = |number: &usize| {
        let (record, stored) = (&index.records[*number], index.copies_of(*number).find_map(|copy| index.copies[copy].content));
        let sent = if let Identity::Content(content) = record.identity { Some(content) } else { None };
        sent.or(stored).filter(|content| Some(*content) != record.key)
    };
    transaction.records.iter().filter_map(content).collect()
}

/// Matches the deliveries of each input with its commits. Adds each transaction that has new input to `used`, by its commit request.
fn check_inputs(
    index: &Index,
    reading: &Reading,
    others: &BTreeMap<EventId, &Transaction>,
    used: &mut BTreeSet<Option<EventId>>,
    evidence: &mut Evidence,
) {
    // The deliveries of each input that no commit has used, the transaction that has committed it, and the highest commit.
    let (mut pending, mut done, mut committed) =
        (BTreeMap::<CopyNumber, Vec<EventId>>::new(), BTreeMap::<CopyNumber, &Transaction>::new(), -1);
    let mut latest = 0;
    let term = |id: EventId| if let Op::Deliver { delivery, .. } = &index.event(id).op { delivery.term } else { 0 };
    for id in reading.events.iter().copied() {
        let (to, transaction) = match index.event(id).op {
            Op::Move { offset, by: Mover::Commit(Some(transaction)), .. } => (offset, &index.transactions[&transaction]),
            Op::Move { offset, by: Mover::Commit(None), .. } => {
                let passed = pending.keys().next().filter(|copy| index.copies[**copy].position.offset < offset && index.is_judged(id));
                passed.into_iter().for_each(|copy| evidence.add_gap(Gap::InsideClient, 1, witness(index, reading, *copy, None)));
                continue;
            }
            _ => {
                for number in index.deliveries.get(&id).into_iter().flatten().copied() {
                    let deliveries = pending.entry(number).or_default();
                    // A second delivery is usual only after an abort. One after the commit is too late for the transaction.
                    let is_explained = |last: &EventId| others.range(*last..id).any(|(_, other)| other.confirmed.is_none());
                    let is_late = index.copies[number].position.offset < committed && !done.contains_key(&number);
                    if index.is_judged(id) && (is_late || deliveries.last().is_some_and(|last| !is_explained(last))) {
                        evidence.add_gap(Gap::InsideClient, 1, witness(index, reading, number, None));
                    }
                    deliveries.push(id);
                    latest = id;
                }
                continue;
            }
        };
        committed = committed.max(to);
        let requested = transaction.commit_requested.unwrap_or(id);
        let covered = pending.iter().filter(|(copy, deliveries)| index.copies[**copy].position.offset < to && deliveries[0] < requested);
        let covered = Vec::from_iter(covered.map(|(copy, _)| *copy));
        let covered = Vec::from_iter(covered.iter().filter_map(|copy| pending.remove_entry(copy)));
        let new_count = covered.iter().filter(|(copy, _)| !done.contains_key(copy)).count();
        used.extend((new_count > 0).then_some(transaction.commit_requested));
        let output = contents(index, transaction);
        let logs = |it: &Transaction| BTreeSet::from_iter(it.copies.iter().map(|copy| index.copies[*copy].log));
        for (number, mut deliveries) in covered {
            let Some(last) = deliveries.iter().copied().rfind(|delivery| *delivery < requested) else { continue };
            // A commit uses what one client has got so far.
            deliveries.retain(|delivery| *delivery > requested || index.event(*delivery).node != index.event(last).node);
            pending.extend((!deliveries.is_empty()).then_some((number, deliveries)));
            let earlier = done.insert(number, transaction);
            let mut aborted = others.range(last..requested).map(|(_, other)| *other).filter(|other| other.confirmed.is_none());
            let is_dropped = |other: &Transaction| transaction.producer == other.producer && !contents(index, other).is_subset(&output);
            let is_twice = |earlier: &Transaction| {
                let before = contents(index, earlier);
                !logs(earlier).is_disjoint(&logs(transaction)) && (new_count == 0 || (!before.is_empty() && before.is_subset(&output)))
            };
            // A consumer that has begun anew has forgotten what it had got.
            let is_forgotten = term(last) != term(latest) && latest < requested;
            let count = index.records[index.copies[number].record].count;
            if !index.is_judged(id) {
                continue;
            } else if earlier.is_some_and(is_twice) {
                evidence.add(Harm::EffectTwice, count, witness(index, reading, number, Some(id)));
            } else if !reading.is_external && transaction.records.len() < new_count && aborted.clone().any(is_dropped) {
                evidence.add(Harm::NoEffect, count, witness(index, reading, number, Some(id)));
            } else if aborted.next().is_some() || is_forgotten || earlier.is_some() || !index.is_committed(&index.copies[number]) {
                evidence.add_gap(Gap::InsideClient, count, witness(index, reading, number, None));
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
