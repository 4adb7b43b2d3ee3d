//! The promises that a transaction has one outcome, and that readers see it.

use crate::judge::history::{Failure, Mover, Op};
use crate::judge::index::{Copy, Index, State};
use crate::judge::readings::Reading;
use crate::judge::verdict::{Evidence, Gap, Harm, Witness};
use std::collections::BTreeSet;

/// The records of a transaction are all committed or all aborted in the logs. That outcome is a commit only if the producer has asked for
/// one, and an abort only if no commit was confirmed.
pub(in crate::judge) fn all_or_nothing(index: &Index) -> Evidence {
    let mut evidence = Evidence::default();
    for transaction in index.transactions.values() {
        let stored = transaction.copies.iter().map(|copy| &index.copies[*copy]).filter(|copy| copy.state != State::Lost);
        let with_marker = |marker| stored.clone().filter(move |copy| copy.marker == marker);
        // A duplicate may be aborted, as long as its record is committed.
        let is_committed = |copy: &Copy| index.copies_of(copy.record).any(|other| index.copies[other].is_kept());
        let mut aborted = with_marker(Some(false)).filter(|copy| !is_committed(copy));
        let shown = |copy: &Copy| copy.first_marker.filter(|(_, is_commit)| copy.marker == Some(*is_commit)).map(|(id, _)| id);
        let (harm, copy, committed) = match (with_marker(Some(true)).next(), aborted.next()) {
            (Some(committed), Some(aborted)) => (Harm::HalfCommitted, aborted, Some(committed)),
            (Some(committed), None) if transaction.commit_requested.is_none() => (Harm::AbortUndone, committed, None),
            (None, Some(aborted)) if transaction.confirmed.is_some() => (Harm::CommitUndone, aborted, None),
            (None, None) => continue,
            (committed, _) => {
                match with_marker(None).find(|copy| committed.is_some() && copy.state == State::Present) {
                    Some(open) => evidence.add_gap(Gap::Unfinished, 1, index.witness(open, None)),
                    None => evidence.checked += u64::from(stored.clone().any(|copy| index.is_judged(shown(copy)))),
                }
                continue;
            }
        };
        let last_shown = committed.map_or(shown(copy), |committed| shown(copy).zip(shown(committed)).map(|(one, other)| one.max(other)));
        if index.is_judged(last_shown) {
            let committed_in = committed.map(|committed| index.history.logs[committed.log].clone());
            evidence.add(harm, 1, Witness { committed_in, ..index.witness(copy, last_shown) });
        }
    }
    evidence
}

/// No `read_committed` consumer or share group gets a record that its producer has not committed.
pub(in crate::judge) fn no_aborted_read(index: &Index, readings: &[Reading]) -> Evidence {
    let mut evidence = Evidence::default();
    let is_uncommitted = |copy: &Copy| {
        copy.producer_id.is_some()
            && (!index.is_committed(copy) || matches!(index.records[copy.record].failed, Some((_, Failure::Refused))))
    };
    let (mut read, mut passed) = (BTreeSet::new(), BTreeSet::new());
    for reading in readings {
        let mut reached = -1;
        for id in reading.events.iter().copied().filter(|id| index.is_judged(*id)) {
            match &index.event(id).op {
                Op::Deliver { delivery, .. } if delivery.is_read_committed => {
                    reached = reached.max(delivery.ranges.last().map_or(-1, |range| range.to));
                    for number in index.deliveries.get(&id).into_iter().flatten().copied() {
                        let copy = &index.copies[number];
                        if is_uncommitted(copy) && read.insert(copy.record) {
                            let witness = Witness { client: Some(reading.reader.clone()), ..index.witness(copy, id) };
                            evidence.add(Harm::AbortedRead, index.records[copy.record].count, witness);
                        }
                    }
                }
                Op::Move { offset, by: Mover::Fetch { is_read_committed: true, .. }, .. } => reached = reached.max(*offset),
                _ => {}
            }
        }
        let copies = index.logs[reading.log].copies.iter().map(|copy| &index.copies[*copy]).take_while(|_| reached >= 0);
        passed.extend(copies.filter(|copy| is_uncommitted(copy) && copy.position.offset < reached).map(|copy| copy.record));
    }
    // The next reader would get a record that the log has committed against its producer's will.
    if let Some(copy) = index.copies.iter().find(|copy| is_uncommitted(copy) && copy.state == State::Present && copy.marker == Some(true)) {
        evidence.add_gap(Gap::Unfinished, 1, index.witness(copy, None));
    }
    evidence.checked = passed.into_iter().map(|record| index.records[record].count).sum();
    evidence
}
