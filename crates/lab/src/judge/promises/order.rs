//! The promise that the records of a key stay in order.

use crate::judge::history::Failure;
use crate::judge::index::{CopyNumber, Identity, Index, RecordNumber, State};
use crate::judge::readings::Reading;
use crate::judge::verdict::{Evidence, Gap, Harm, Witness};
use std::collections::{BTreeMap, BTreeSet};

/// The first copies of one producer's records with one key are stored and read in the order of their first writes, and the key ends with
/// the last of them. No record is missing before an acknowledged one that was written before it had failed.
pub(in crate::judge) fn key_order(index: &Index, readings: &[Reading]) -> Evidence {
    let mut evidence = Evidence::default();
    let mut keys: BTreeMap<_, Vec<RecordNumber>> = BTreeMap::new();
    for (number, record) in index.records.iter().enumerate().filter(|(_, record)| !matches!(record.identity, Identity::Unknown(..))) {
        keys.entry((record.producer, record.producer_id, record.log, record.key)).or_default().push(number);
    }
    let (mut stored_count, mut has_repeated_key, mut late) = (0, false, BTreeSet::new());
    for ((.., log, key), records) in &keys {
        let kept = |record: RecordNumber| {
            let is_kept = |copy: &CopyNumber| index.copies[*copy].is_kept() && index.is_committed(&index.copies[*copy]);
            index.copies_of(record).filter(is_kept).filter(|copy| Some(index.copies[*copy].log) == *log)
        };
        let stored = Vec::from_iter(records.iter().filter_map(|record| Some((*record, kept(*record).last()?))));
        has_repeated_key |= stored.len() > 1;
        stored_count += stored.iter().filter(|(_, copy)| index.is_judged(index.copies[*copy].appended)).count() as u64;
        let mut first_of_later = CopyNumber::MAX;
        for (record, copy) in stored.iter().rev() {
            if *copy > first_of_later && late.insert(*record) {
                add_out_of_order(index, &mut evidence, *copy);
            }
            first_of_later = first_of_later.min(*copy);
        }
        // Records without a key have no latest value that a duplicate could replace.
        let last_copy = records.iter().filter_map(|record| kept(*record).next()).max().filter(|_| key.is_some());
        if let Some(((last, _), copy)) = stored.last().zip(last_copy) {
            let record = index.copies[copy].record;
            if record != *last && index.records[*last].acked.is_some() && late.insert(record) {
                add_out_of_order(index, &mut evidence, copy);
            }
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
                Some((failed, Failure::Final | Failure::Attempt)) if index.records[later.record].written < failed => {
                    evidence.add(Harm::MissingInBetween, 1, index.witness(later, later.acked.max(Some(failed))))
                }
                // The application may have known of the failure when it wrote the next record.
                _ if record.is_external => evidence.add_gap(Gap::InsideClient, 1, index.witness(later, None)),
                None => evidence.add_gap(Gap::Unfinished, 1, index.witness(later, None)),
                Some(_) => {}
            }
        }
    }
    has_repeated_key |= check_readers(index, readings, &mut late, &mut evidence);
    evidence.checked = if has_repeated_key { stored_count } else { 0 };
    evidence
}

fn add_out_of_order(index: &Index, evidence: &mut Evidence, copy: CopyNumber) {
    let (copy, record) = (&index.copies[copy], &index.records[index.copies[copy].record]);
    // An application can mean to write an old value again.
    if record.has_double || (record.is_repeated && record.last_copy.is_some_and(|last| index.copies[last].appended == copy.appended)) {
        evidence.add_gap(Gap::InsideClient, 1, index.witness(copy, None));
    } else if index.is_judged(copy.appended) {
        evidence.add(Harm::OutOfOrder, 1, index.witness(copy, copy.appended));
    }
}

/// Finds the records that a reader first got after a later one, other than by going back in a log. Only a simulated producer is known to
/// be one process, so only its keys are followed across partitions. Returns whether any two records were compared.
fn check_readers(index: &Index, readings: &[Reading], late: &mut BTreeSet<RecordNumber>, evidence: &mut Evidence) -> bool {
    let mut has_compared = false;
    for of_reader in readings.chunk_by(|one, other| one.reader == other.reader) {
        // Kafka promises no order to a share group (KIP-932).
        let ordered = of_reader.iter().filter(|reading| !reading.is_share_group);
        let deliveries: BTreeMap<_, _> =
            ordered.flat_map(|reading| reading.deliveries(index)).map(|(id, _, copies)| (id, copies)).collect();
        let (mut seen, mut latest) = (BTreeSet::new(), BTreeMap::new());
        for (id, number) in deliveries.iter().flat_map(|(id, copies)| copies.iter().map(|copy| (*id, *copy))) {
            let (copy, record) = (&index.copies[number], &index.records[index.copies[number].record]);
            if !index.is_committed(copy) || !seen.insert(copy.record) || matches!(record.identity, Identity::Unknown(..)) {
                continue;
            }
            let log = Some(copy.log).filter(|_| record.is_external || record.key.is_none());
            let key = (record.producer, record.producer_id, &index.history.logs[copy.log].topic, log, record.key);
            let known: &mut CopyNumber = latest.entry(key).or_insert(number);
            let later = &index.copies[*known];
            has_compared |= *known != number && index.is_judged(id);
            if later.record < copy.record {
                *known = number;
            } else if (*known < number || later.log != copy.log) && index.is_judged(id) && !record.has_double && late.insert(copy.record) {
                let client = of_reader.first().map(|reading| reading.reader.clone());
                evidence.add(Harm::OutOfOrder, 1, Witness { client, ..index.witness(copy, id) });
            }
        }
    }
    has_compared
}
