//! The promise that the records of a key stay in order.

use super::reads::witness;
use crate::judge::history::{EventId, Failure, Mover, Op};
use crate::judge::index::{Copy, CopyNumber, Identity, Index, RecordNumber, State};
use crate::judge::readings::Reading;
use crate::judge::verdict::{Evidence, Gap, Harm};
use std::collections::{BTreeMap, BTreeSet};

/// The first copies of one producer's records with one key are stored and read in the order of their first writes, and the key ends with
/// the last of them. No record is missing before an acknowledged one that was written before it had failed.
pub(in crate::judge) fn key_order(index: &Index, readings: &[Reading]) -> Evidence {
    let mut evidence = Evidence::default();
    let mut keys: BTreeMap<_, Vec<RecordNumber>> = BTreeMap::new();
    for (number, record) in index.records.iter().enumerate().filter(|(_, record)| !matches!(record.identity, Identity::Unknown(..))) {
        keys.entry((record.producer, record.log, record.key)).or_default().push(number);
    }
    let (mut stored_count, mut has_repeated_key, mut late) = (0, false, BTreeSet::new());
    for ((.., log, key), records) in &keys {
        let kept = |record: RecordNumber| {
            let is_kept = |copy: &CopyNumber| index.copies[*copy].is_kept() && index.is_committed(&index.copies[*copy]);
            index.copies_of(record).filter(is_kept).filter(|copy| Some(index.copies[*copy].log) == *log)
        };
        // Offsets are used again after a loss, so what has been removed comes first.
        let place =
            |copy: CopyNumber| (if index.copies[copy].state == State::Removed { -1 } else { index.copies[copy].position.offset }, copy);
        let stored = Vec::from_iter(records.iter().filter_map(|record| Some((*record, kept(*record).map(place).min()?.1))));
        has_repeated_key |= stored.len() > 1;
        stored_count += stored.iter().filter(|(_, copy)| index.is_judged(index.copies[*copy].appended)).count() as u64;
        let mut first_of_later: Option<CopyNumber> = None;
        for (record, copy) in stored.iter().rev().copied() {
            match first_of_later.filter(|later| place(*later) < place(copy)) {
                Some(later) if late.insert(record) => add_out_of_order(index, &mut evidence, copy, index.copies[later].record),
                Some(_) => {}
                None => first_of_later = Some(copy),
            }
        }
        // Records without a key have no latest value that a duplicate could replace.
        let last_copy = records.iter().flat_map(|record| kept(*record)).map(place).max().filter(|_| key.is_some());
        let last_acked = stored.iter().rfind(|(record, _)| index.records[*record].acked.is_some());
        if let Some(((_, copy), (last, _))) = last_copy.zip(last_acked).filter(|((_, copy), (last, _))| index.copies[*copy].record < *last)
            && late.insert(index.copies[copy].record)
        {
            add_out_of_order(index, &mut evidence, copy, *last);
        }
        // A value that returns can overtake a retry unnoticed.
        let repeated = stored.iter().find(|(record, _)| index.records[*record].is_repeated && key.is_some());
        if let Some((_, copy)) =
            repeated.filter(|_| stored.iter().any(|(it, _)| index.records[*it].failed.is_some() && !index.records[*it].is_repeated))
        {
            evidence.add_gap(Gap::InsideClient, 1, index.witness(&index.copies[*copy], None));
        }
        let mut next_acked = None;
        for (number, record) in records.iter().rev().map(|record| (*record, &index.records[*record])) {
            let copy = kept(number).last().map(|copy| &index.copies[copy]);
            next_acked = copy.filter(|_| record.acked.is_some() && record.wants_ack).or(next_acked);
            let is_stored = index.copies_of(number).any(|copy| index.copies[copy].state != State::Lost);
            let is_withdrawn = record.transaction.is_some_and(|it| index.transactions.get(&it).is_none_or(|it| it.confirmed.is_none()));
            let Some(later) = next_acked.filter(|_| !is_stored && !is_withdrawn && record.acked.is_none() && record.wants_ack) else {
                continue;
            };
            match record.failed {
                // Two equal records may be one.
                _ if index.records[later.record].has_double => evidence.add_gap(Gap::InsideClient, 1, index.witness(later, None)),
                Some((failed, Failure::Final | Failure::Attempt | Failure::Unclear)) if index.records[later.record].written < failed => {
                    evidence.add(Harm::MissingInBetween, 1, index.witness(later, later.acked.max(Some(failed))))
                }
                // The application may have known of the failure when it wrote the next record.
                _ if record.is_external => evidence.add_gap(Gap::InsideClient, 1, index.witness(later, None)),
                None => evidence.add_gap(Gap::Unfinished, 1, index.witness(later, None)),
                Some(_) => {}
            }
        }
    }
    check_successors(index, &mut evidence);
    has_repeated_key |= check_readers(index, readings, &mut late, &mut evidence);
    evidence.checked = if has_repeated_key { stored_count } else { 0 };
    evidence
}

/// Adds a gap for each key that ends with a duplicate, after a later record of another real client. That may be the same application.
fn check_successors(index: &Index, evidence: &mut Evidence) {
    let mut latest = BTreeMap::new();
    for copy in index.copies.iter().filter(|copy| copy.is_kept() && index.is_committed(copy)) {
        let record = &index.records[copy.record];
        if let Some(key) = record.key.filter(|_| record.is_external) {
            let (newest, last) = latest.entry((copy.log, key)).or_insert((copy.record, copy));
            (*newest, *last) = (copy.record.max(*newest), copy);
        }
    }
    for (newest, last) in latest.into_values() {
        if index.records[newest].producer != index.records[last.record].producer && index.copies_of(last.record).count() > 1 {
            evidence.add_gap(Gap::InsideClient, 1, index.witness(last, None));
        }
    }
}

/// Adds a copy that follows the record `later`.
fn add_out_of_order(index: &Index, evidence: &mut Evidence, copy: CopyNumber, later: RecordNumber) {
    let (copy, record) = (&index.copies[copy], &index.records[index.copies[copy].record]);
    // An application can mean to write an old value again, and two producer ids can be two processes.
    if record.has_double
        || (index.records[later].has_double && !index.records[later].is_tombstone())
        || record.producer_id != index.records[later].producer_id
        || (record.is_repeated && record.last_copy.is_some_and(|last| index.copies[last].appended == copy.appended))
    {
        evidence.add_gap(Gap::InsideClient, 1, index.witness(copy, None));
    } else if index.is_judged(copy.appended) {
        evidence.add(Harm::OutOfOrder, 1, index.witness(copy, copy.appended));
    }
}

/// Finds the records that a reader first got after a later one, and the old values that it got last, other than after a seek or a reset.
/// Only a simulated producer is known to be one process, so only its keys are followed across partitions. Returns whether two stored
/// records were compared.
fn check_readers(index: &Index, readings: &[Reading], late: &mut BTreeSet<RecordNumber>, evidence: &mut Evidence) -> bool {
    let mut has_compared = false;
    for of_reader in readings.chunk_by(|one, other| one.reader == other.reader) {
        // Kafka promises no order to a share group (KIP-932).
        let ordered = of_reader.iter().filter(|reading| !reading.is_share_group);
        let events: BTreeMap<_, _> = ordered.flat_map(|reading| reading.events.iter().map(move |id| (*id, reading))).collect();
        let (mut records, mut copies, mut positions) = (BTreeSet::new(), BTreeSet::new(), BTreeMap::new());
        // For each key, the latest record that the reader has got, and the duplicate of an older one if that came after it.
        let mut keys: BTreeMap<_, (CopyNumber, Option<(CopyNumber, EventId)>)> = BTreeMap::new();
        for (id, reading) in events {
            let event = index.event(id);
            let back_to = match &event.op {
                Op::Deliver { delivery, .. } => delivery.ranges.first().zip(delivery.ranges.last()).and_then(|(first, last)| {
                    let before = positions.insert((event.node, reading.log), (delivery.term, last.to));
                    before.filter(|(term, position)| *term == delivery.term && first.from < *position).map(|_| first.from)
                }),
                Op::Move { offset, by: Mover::Operator, .. } => Some(*offset),
                _ => None,
            };
            // Going back because a record is lost is no seek.
            if let Some(offset) = back_to {
                let is_replayed = |it: &Copy| it.log == reading.log && it.position.offset >= offset && it.dropped.is_none_or(|at| at > id);
                keys.retain(|_, (latest, _)| !is_replayed(&index.copies[*latest]));
            }
            for number in index.deliveries.get(&id).into_iter().flatten().copied().filter(|copy| copies.insert(*copy)) {
                let (copy, record) = (&index.copies[number], &index.records[index.copies[number].record]);
                let is_due = !index.copies_of(copy.record).any(|copy| reading.is_before_start(&index.copies[copy]));
                if !is_due || !index.is_committed(copy) || record.has_double || matches!(record.identity, Identity::Unknown(..)) {
                    continue;
                }
                let log = Some(copy.log).filter(|_| record.is_external || record.key.is_none());
                let key = (record.producer, record.producer_id, &index.history.logs[copy.log].topic, log, record.key);
                let ((latest, stale), is_first) = (keys.entry(key).or_insert((number, None)), records.insert(copy.record));
                has_compared |= *latest != number && index.is_judged(id) && copy.is_kept() && index.copies[*latest].is_kept();
                if index.copies[*latest].record <= copy.record {
                    (*latest, *stale) = (number, None);
                } else if !is_first {
                    *stale = Some((number, id)).filter(|_| record.key.is_some() && !record.is_repeated && !copy.is_kept());
                } else if index.is_judged(id) && late.insert(copy.record) {
                    evidence.add(Harm::OutOfOrder, 1, witness(index, reading, number, Some(id)));
                }
            }
        }
        for (copy, id) in keys
            .values()
            .filter_map(|(_, stale)| *stale)
            .filter(|(copy, id)| index.is_judged(*id) && late.insert(index.copies[*copy].record))
        {
            evidence.add(Harm::OutOfOrder, 1, witness(index, &of_reader[0], copy, Some(id)));
        }
    }
    has_compared
}
