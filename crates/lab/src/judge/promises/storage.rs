//! The promises that a record is in the log, and is there once.

use crate::judge::history::{EventId, Failure};
use crate::judge::index::{Copy, CopyNumber, Identity, Index, RecordNumber, State};
use crate::judge::readings::Reading;
use crate::judge::report::ReportedClient;
use crate::judge::verdict::{Evidence, Gap, Harm, Witness};
use crate::sim::{Micros, SECOND};
use std::collections::{BTreeMap, BTreeSet};

/// A younger record may still be on its way to the leader, unless the run has settled.
const MAX_FLIGHT_DURATION: Micros = SECOND;

/// Each acknowledged record is in the final log, unless it was aborted or removed on purpose. In a compacted log, each key ends with
/// its last acknowledged value or a later one.
pub(in crate::judge) fn nothing_lost(index: &Index) -> Evidence {
    let mut evidence = check_kept(index, Harm::Lost, |_, copy| copy.acked);
    for (number, record) in index.records.iter().enumerate().filter(|(_, record)| record.wants_ack) {
        let transaction = record.transaction.and_then(|transaction| index.transactions.get(&transaction));
        if transaction.is_some_and(|transaction| transaction.is_unclear) {
            evidence.add_gap(Gap::InsideClient, record.count, index.witness_in(record.log, None));
        }
        if !is_unstored(index, number) {
            continue;
        }
        let witness = Witness { client: Some(ReportedClient::Producer(record.producer)), ..index.witness_in(record.log, record.acked) };
        if record.acked.is_some() && index.is_judged(record.acked) {
            evidence.add(Harm::Unstored, record.count, witness);
        } else if record.is_external && (record.transaction.is_some() || matches!(record.failed, Some((_, Failure::Unclear)))) {
            // The application may take a commit, or a later ack, to cover this record.
            evidence.add_gap(Gap::InsideClient, record.count, witness);
        }
    }
    evidence
}

/// Whether a record that wants an ack, and is in no unconfirmed transaction, has no copy that is kept or was acknowledged.
pub(super) fn is_unstored(index: &Index, number: RecordNumber) -> bool {
    let record = &index.records[number];
    let transaction = record.transaction.and_then(|transaction| index.transactions.get(&transaction));
    let is_stored = |copy: CopyNumber| index.copies[copy].is_kept() || index.copies[copy].acked.is_some();
    record.wants_ack && transaction.is_none_or(|transaction| transaction.confirmed.is_some()) && !index.copies_of(number).any(is_stored)
}

/// `nothing_lost` for each committed record that a consumer has got.
pub(in crate::judge) fn nothing_read_lost(index: &Index, readings: &[Reading]) -> Evidence {
    let mut read = vec![None; index.copies.len()];
    for (id, _, copies) in readings.iter().flat_map(|reading| reading.deliveries(index)) {
        copies.iter().for_each(|copy| read[*copy] = read[*copy].max(Some(id)));
    }
    check_kept(index, Harm::LostAfterRead, |number, _| read[number])
}

/// Checks each committed record that a client was told of. `told` returns the event in which it was told of a copy.
fn check_kept(index: &Index, harm: Harm, told: impl Fn(CopyNumber, &Copy) -> Option<EventId>) -> Evidence {
    let mut evidence = Evidence::default();
    let undone = undone_by_compaction(index, &told);
    for (number, record) in index.records.iter().enumerate() {
        let counts = |copy: &Copy| if harm == Harm::Lost { index.is_committed(copy) } else { index.is_readable(copy) };
        let copies = index.copies_of(number).map(|copy| (copy, &index.copies[copy])).filter(|(_, copy)| counts(copy));
        let promised = copies.clone().filter_map(|(number, copy)| Some((number, copy, told(number, copy)?)));
        let Some((first_number, first, first_told)) = promised.clone().last() else { continue };
        evidence.checked += if promised.clone().any(|(.., told)| index.is_judged(told)) { record.count } else { 0 };
        // A copy that was removed before the promised one was lost can't stand in for it.
        let stands_in =
            |copy: &Copy| copy.removed.is_none() || first.is_kept() || (first.dropped.is_some() && copy.removed > first.dropped);
        let mut kept = copies.filter(|(_, copy)| copy.is_kept() && stands_in(copy));
        if kept.clone().next().is_none() {
            let shown = first.dropped.filter(|_| first.state == State::Lost).or(first.first_marker.map(|(id, _)| id));
            evidence.add(harm, record.count, index.witness(first, shown.map(|id| id.max(first_told))));
        } else if undone.contains(&first_number) {
            let harm = if harm == Harm::Lost { Harm::LostInCompaction } else { harm };
            evidence.add(harm, record.count, index.witness(first, first.removed));
        } else if kept.all(|(_, copy)| copy.state == State::Uncertain || copy.is_hanging()) {
            evidence.add_gap(Gap::Unfinished, record.count, index.witness(first, None));
        } else if first.record != number || (record.is_repeated && promised.clone().any(|(_, copy, _)| !copy.is_kept())) {
            // Only the application knows whether it meant two records.
            evidence.add_gap(Gap::InsideClient, record.count, index.witness(first, None));
        }
    }
    evidence
}

/// The promised copies that compaction has removed, if a leader has an older value of their key instead, or if what replaced them is
/// lost or was never committed.
fn undone_by_compaction(index: &Index, told: &impl Fn(CopyNumber, &Copy) -> Option<EventId>) -> BTreeSet<CopyNumber> {
    let mut keys: BTreeMap<_, Vec<CopyNumber>> = BTreeMap::new();
    for log in index.logs.iter().filter(|log| log.copies.iter().any(|copy| index.copies[*copy].state == State::Compacted)) {
        for (number, copy) in log.copies.iter().map(|copy| (*copy, &index.copies[*copy])) {
            index.records[copy.record].key.into_iter().for_each(|key| keys.entry((copy.log, key)).or_default().push(number));
        }
    }
    let mut undone = BTreeSet::new();
    for numbers in keys.values() {
        let copies = Vec::from_iter(numbers.iter().map(|copy| &index.copies[*copy]));
        let is_valid = |copy: &Copy| copy.is_kept() && index.is_committed(copy);
        // For each leader, the last value that it has and the last promised one before its election.
        for elected in BTreeSet::from_iter(copies.iter().filter_map(|copy| copy.held).chain([EventId::MAX])) {
            let is_promised =
                |at: &usize| is_valid(copies[*at]) && told(numbers[*at], copies[*at]).is_some() && copies[*at].appended < elected;
            let Some(promised) = (0..copies.len()).rfind(is_promised).filter(|at| copies[*at].state == State::Compacted) else { continue };
            let (earlier, later) = copies.split_at(promised);
            let is_held = |copy: &&Copy| is_valid(copy) && copy.held >= Some(elected) && copy.appended < elected;
            let has_replaced = |copy: &&Copy| later[0].removed.is_none_or(|at| copy.appended < at && copy.dropped.is_none_or(|it| at < it));
            let replacement = later.iter().copied().filter(|copy| copy.marker != Some(false) || copy.held.is_some()).rfind(has_replaced);
            let is_invalid = elected == EventId::MAX && replacement.is_some_and(|copy| !is_valid(copy));
            if !later.iter().any(is_held) && (earlier.iter().any(is_held) || is_invalid) {
                undone.insert(numbers[promised]);
            }
        }
    }
    undone
}

/// No log holds two committed copies of a record. A copy that was lost afterwards counts if a consumer has got it.
pub(in crate::judge) fn stored_once(index: &Index) -> Evidence {
    let mut evidence = Evidence::default();
    let delivered: BTreeSet<CopyNumber> =
        index.deliveries.values().flatten().copied().filter(|copy| !index.copies[*copy].is_kept()).collect();
    let counts = |number: CopyNumber| {
        let copy = &index.copies[number];
        index.is_readable(copy) && (copy.is_kept() || (copy.state == State::Lost && delivered.contains(&number)))
    };
    for (number, copy) in index.copies.iter().enumerate().filter(|(number, copy)| counts(*number) && index.is_judged(copy.appended)) {
        let record = &index.records[copy.record];
        let was_there = |other: &Copy| other.is_kept() || other.dropped.is_none_or(|dropped| dropped > copy.appended);
        if index.copies_of(copy.record).any(|other| other < number && counts(other) && was_there(&index.copies[other])) {
            evidence.add(Harm::StoredTwice, record.count, index.witness(copy, copy.appended));
        } else if record.is_external && matches!(record.identity, Identity::Unknown(..)) {
            evidence.add_gap(Gap::PartialRecording, record.count, index.witness(copy, None));
        } else if record.has_double || (!record.is_by_client() && copy.acked.is_none()) {
            // A broker retries its write to a dead-letter queue without idempotence.
            evidence.add_gap(Gap::InsideClient, record.count, index.witness(copy, None));
        } else {
            evidence.checked += if copy.is_kept() { record.count } else { 0 };
        }
    }
    evidence
}

/// The records that were sent and are not stored, although no ack has promised that.
pub(in crate::judge) fn missing(index: &Index) -> Evidence {
    let mut evidence = Evidence::default();
    for (number, record) in index.records.iter().enumerate() {
        let sent = record.acked.unwrap_or(record.last_written);
        let has_arrived = index.history.healed_at.is_some() || index.now - index.event(sent).at > MAX_FLIGHT_DURATION;
        let was_dropped = record.last_copy.is_some_and(|copy| index.copies[copy].state == State::Lost);
        if index.is_judged(sent)
            && (has_arrived || was_dropped)
            && !index.copies_of(number).any(|copy| index.copies[copy].state != State::Lost)
        {
            let witness = Witness { client: Some(ReportedClient::Producer(record.producer)), ..index.witness_in(record.log, sent) };
            match (record.wants_ack, record.acked, record.failed) {
                (false, ..) => evidence.add(Harm::MissingWithoutAck, record.count, witness),
                (true, None, Some((_, Failure::Attempt | Failure::Final | Failure::Unclear)))
                    if record.is_external && record.transaction.is_none() =>
                {
                    evidence.add(Harm::NeverStored, record.count, witness)
                }
                _ => {}
            }
        }
    }
    evidence
}
