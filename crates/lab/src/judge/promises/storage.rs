//! The promises that a record is in the log, and is there once.

use crate::judge::history::{EventId, Failure};
use crate::judge::index::{Copy, CopyNumber, Identity, Index, State};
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
        let is_committed = record.transaction.is_none_or(|it| index.transactions.get(&it).is_some_and(|it| it.confirmed.is_some()));
        let is_stored = |copy: CopyNumber| index.copies[copy].is_kept() || index.copies[copy].acked.is_some();
        if record.acked.is_some() && index.is_judged(record.acked) && is_committed && !index.copies_of(number).any(is_stored) {
            let client = Some(ReportedClient::Producer(record.producer));
            evidence.add(Harm::Unstored, record.count, Witness { client, ..index.witness_in(record.log, record.acked) });
        }
    }
    evidence
}

/// The same holds for each committed record that a consumer has got.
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
        let copies = index.copies_of(number).map(|copy| (copy, &index.copies[copy])).filter(|(_, copy)| index.is_committed(copy));
        let promised = copies.clone().filter_map(|(number, copy)| Some((number, copy, told(number, copy)?)));
        let Some((first_number, first, first_told)) = promised.clone().last() else { continue };
        evidence.checked += if promised.clone().any(|(.., told)| index.is_judged(told)) { record.count } else { 0 };
        let mut kept = copies.filter(|(_, copy)| copy.is_kept());
        if kept.clone().next().is_none() {
            let shown = first.dropped.filter(|_| first.state == State::Lost).or(first.first_marker.map(|(id, _)| id));
            evidence.add(harm, record.count, index.witness(first, shown.map(|id| id.max(first_told))));
        } else if undone.contains(&first_number) {
            let harm = if harm == Harm::Lost { Harm::LostInCompaction } else { harm };
            evidence.add(harm, record.count, index.witness(first, first.removed));
        } else if kept.all(|(_, copy)| copy.state == State::Uncertain || copy.is_hanging()) {
            evidence.add_gap(Gap::Unfinished, record.count, index.witness(first, None));
        } else if record.is_repeated && promised.clone().any(|(_, copy, _)| !copy.is_kept()) {
            // Only the application knows whether it meant two records.
            evidence.add_gap(Gap::InsideClient, record.count, index.witness(first, None));
        }
    }
    evidence
}

/// The last promised copy of each key, if compaction has removed it and the key does not end with a later value or a later tombstone.
fn undone_by_compaction(index: &Index, told: &impl Fn(CopyNumber, &Copy) -> Option<EventId>) -> BTreeSet<CopyNumber> {
    #[derive(Default)]
    struct Key {
        promised: Option<CopyNumber>,
        present: Option<CopyNumber>,
        last: Option<CopyNumber>,
    }
    let mut keys: BTreeMap<_, Key> = BTreeMap::new();
    for log in index.logs.iter().filter(|log| log.copies.iter().any(|copy| index.copies[*copy].state == State::Compacted)) {
        for (number, copy) in log.copies.iter().map(|copy| (*copy, &index.copies[*copy])).filter(|(_, copy)| index.is_committed(copy)) {
            let Some(key) = index.records[copy.record].key else { continue };
            let key = keys.entry((copy.log, key)).or_default();
            // A lost copy matters if it can have replaced the promised one.
            let has_replaced =
                |promised: CopyNumber| index.copies[promised].removed.is_some_and(|at| copy.dropped.is_none_or(|it| at < it));
            if copy.is_kept() || key.promised.is_some_and(has_replaced) {
                key.last = Some(number);
            }
            key.promised = told(number, copy).filter(|_| copy.is_kept()).map(|_| number).or(key.promised);
            key.present =
                Some(number).filter(|_| copy.is_kept() && matches!(copy.state, State::Present | State::Uncertain)).or(key.present);
        }
    }
    let is_undone = |key: &Key, promised: CopyNumber| match key.present {
        Some(present) => present < promised,
        // Compaction removes the last record of a key only if it is a tombstone, or if it takes an aborted record for a later one.
        None => key.last.map(|last| &index.copies[last]).is_some_and(|last| {
            let is_replaced_by =
                |later: &Copy| later.producer_id.is_some() && index.records[later.record].key == index.records[last.record].key;
            let later = index.logs[last.log].copies.iter().map(|copy| &index.copies[*copy]).filter(|copy| copy.appended > last.appended);
            !last.is_kept() || later.filter(|later| later.state == State::Present && later.marker != Some(false)).any(is_replaced_by)
        }),
    };
    let compacted = |copy: &CopyNumber| index.copies[*copy].state == State::Compacted;
    keys.values().filter_map(|key| key.promised.filter(compacted).filter(|promised| is_undone(key, *promised))).collect()
}

/// No log holds two committed copies of a record. A copy that was lost afterwards counts if a consumer has got it.
pub(in crate::judge) fn stored_once(index: &Index) -> Evidence {
    let mut evidence = Evidence::default();
    let delivered: BTreeSet<CopyNumber> =
        index.deliveries.values().flatten().copied().filter(|copy| !index.copies[*copy].is_kept()).collect();
    let counts = |number: CopyNumber| {
        let copy = &index.copies[number];
        index.is_committed(copy) && (copy.is_kept() || (copy.state == State::Lost && delivered.contains(&number)))
    };
    for (number, copy) in index.copies.iter().enumerate().filter(|(number, copy)| counts(*number) && index.is_judged(copy.appended)) {
        let record = &index.records[copy.record];
        let was_there = |other: &Copy| other.is_kept() || other.dropped.is_none_or(|dropped| dropped > copy.appended);
        if index.copies_of(copy.record).any(|other| other < number && counts(other) && was_there(&index.copies[other])) {
            evidence.add(Harm::StoredTwice, record.count, index.witness(copy, copy.appended));
        } else if let Identity::Unknown(..) = record.identity {
            let gap = if record.is_external { Gap::PartialRecording } else { Gap::InsideClient };
            evidence.add_gap(gap, record.count, index.witness(copy, None));
        } else if record.has_double {
            evidence.add_gap(Gap::InsideClient, record.count, index.witness(copy, None));
        } else {
            evidence.checked += u64::from(copy.is_kept());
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
                (true, None, Some((_, Failure::Attempt | Failure::Final))) if record.is_external && record.transaction.is_none() => {
                    evidence.add(Harm::NeverStored, record.count, witness)
                }
                _ => {}
            }
        }
    }
    evidence
}
