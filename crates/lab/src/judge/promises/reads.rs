//! The promises that a group reads each record, and reads it once.

use crate::judge::history::{EventId, Mover, Op};
use crate::judge::index::{CopyNumber, Index, State};
use crate::judge::readings::{Progress, Reading};
use crate::judge::report::Reread;
use crate::judge::verdict::{Evidence, Gap, Harm, Witness};
use crate::sim::{Micros, SECOND};
use std::collections::BTreeMap;

/// A real client can't be settled. It is not behind if it lacks only records that were stored this shortly before it or the run ended.
pub(super) const MAX_FETCH_DURATION: Micros = SECOND;

/// Each committed record from a group's first position to its last was delivered to one of its consumers. An acknowledged record that is
/// lost before that counts as skipped.
pub(in crate::judge) fn read_all<'a>(index: &Index, readings: impl Iterator<Item = &'a Reading>) -> Evidence {
    let mut evidence = Evidence::default();
    for reading in readings {
        let is_ambiguous = add_ambiguity(index, reading, &mut evidence);
        for (number, progress) in &reading.due {
            let (copy, count) = (&index.copies[*number], index.records[index.copies[*number].record].count);
            let witness = |shown| witness(index, reading, *number, shown);
            match *progress {
                Progress::Read(id) => evidence.checked += if index.is_judged(id) { count } else { 0 },
                Progress::Skipped(_) if is_ambiguous => {}
                Progress::Skipped(_)
                    if index.records[copy.record].has_double && copy.is_kept() && has_read_equal(index, reading, *number) =>
                {
                    evidence.add_gap(Gap::InsideClient, count, witness(None))
                }
                Progress::Skipped(shown) if index.is_judged(shown) => evidence.add(Harm::Skipped, count, witness(shown)),
                Progress::ReadByStranger => evidence.add_gap(Gap::UnknownReader, count, witness(None)),
                Progress::Unread if !is_on_its_way(index, reading, *number) => evidence.add_gap(Gap::Unfinished, count, witness(None)),
                _ => {}
            }
        }
    }
    evidence
}

fn has_read_equal(index: &Index, reading: &Reading, copy: CopyNumber) -> bool {
    let identity = |copy: CopyNumber| index.records[index.copies[copy].record].identity;
    reading.due.iter().any(|(other, progress)| matches!(progress, Progress::Read(_)) && identity(*other) == identity(copy))
}

/// Whether an unread record is so new that nothing has kept it from a reader that can't be waited for.
pub(super) fn is_on_its_way(index: &Index, reading: &Reading, copy: CopyNumber) -> bool {
    let appended = index.copies[copy].appended;
    (reading.is_external || index.history.healed_at.is_none())
        && index.end() - index.event(appended).at <= MAX_FETCH_DURATION
        && (reading.wants.is_empty() || reading.wants.iter().any(|want| want.contains(&appended)))
}

pub(super) fn witness(index: &Index, reading: &Reading, copy: CopyNumber, shown: Option<EventId>) -> Witness {
    Witness { client: Some(reading.reader.clone()), ..index.witness(&index.copies[copy], shown) }
}

/// Adds a gap if several groups have read the log under one `client.id`, and returns whether they have.
fn add_ambiguity(index: &Index, reading: &Reading, evidence: &mut Evidence) -> bool {
    let is_ambiguous = index.ambiguous_logs.contains(&reading.log) && reading.is_external;
    if is_ambiguous {
        evidence.add_gap(
            Gap::UnknownReader,
            1,
            Witness { client: Some(reading.reader.clone()), ..index.witness_in(Some(reading.log), None) },
        );
    }
    is_ambiguous
}

/// No record is delivered to a group twice, unless an operator has moved it back or a consumer seeks to below its commit. A real client can
/// drop what it has fetched, so its second fetch counts only after a commit of the record or a crash.
pub(in crate::judge) fn read_once(index: &Index, readings: &[Reading]) -> Evidence {
    let mut evidence = Evidence::default();
    for reading in readings.iter().filter(|reading| reading.is_group()) {
        if add_ambiguity(index, reading, &mut evidence) {
            continue;
        }
        // The latest delivery of each copy, the highest offset that has been committed, and the latest crash.
        let (mut delivered, mut committed, mut crashed) = (BTreeMap::<CopyNumber, EventId>::new(), -1, None);
        let (mut previous, mut seek_end, mut owner) = (None, -1, None);
        for id in reading.events.iter().copied() {
            let event = index.event(id);
            let delivery = match &event.op {
                Op::Deliver { delivery, .. } if !delivery.is_acquisition => delivery,
                Op::Move { offset, by: Mover::Operator, .. } => {
                    delivered.retain(|copy, _| index.copies[*copy].position.offset < *offset);
                    committed = *offset;
                    continue;
                }
                Op::Move { offset, by: Mover::Commit(_), .. } => {
                    committed = committed.max(*offset);
                    continue;
                }
                Op::Crash { .. } => {
                    crashed = Some(id);
                    continue;
                }
                _ => continue,
            };
            let Some((first, last)) = delivery.ranges.first().zip(delivery.ranges.last()) else { continue };
            let before = previous.replace((event.node, delivery.term, delivery.connection, last.to));
            let same_term = before.filter(|(node, term, ..)| (*node, *term) == (event.node, delivery.term) && !reading.is_share_group);
            let went_back = same_term.filter(|(.., position)| first.from < *position && first.from < committed);
            seek_end = went_back.map_or(if same_term.is_some() { seek_end } else { -1 }, |(.., position)| position);
            owner = owner.max(Some(delivery.term));
            let mut reread: Option<Reread> = None;
            for number in index.deliveries.get(&id).into_iter().flatten().copied() {
                let (copy, count) = (&index.copies[number], index.records[index.copies[number].record].count);
                evidence.checked += if index.is_judged(id) { count } else { 0 };
                // The two copies of a duplicate are two records, unless the log had lost the first.
                let is_replaced =
                    |other: &CopyNumber| index.copies[*other].state == State::Lost && index.copies[*other].dropped < Some(copy.appended);
                let replaced = index
                    .copies_of(copy.record)
                    .filter(|other| *other < number && is_replaced(other))
                    .find_map(|it| delivered.get(&it).copied());
                let Some(earlier) = delivered.insert(number, id).or(replaced).filter(|_| index.is_judged(id)) else { continue };
                let (offset, witness) = (copy.position.offset, witness(index, reading, number, Some(id)));
                if went_back.is_some_and(|(_, _, connection, _)| connection != delivery.connection) {
                    // That may be a second consumer with the same `client.id`.
                    evidence.add_gap(Gap::UnknownReader, count, witness);
                } else if offset < seek_end && replaced.is_none() {
                } else if event.is_external && replaced.is_none() && offset >= committed && crashed < Some(earlier) {
                    evidence.add_gap(Gap::InsideClient, count, witness);
                } else {
                    evidence.add(Harm::ReadTwice, count, witness);
                    let earlier = index.event(earlier);
                    let reread = reread.get_or_insert_with(|| Reread {
                        partition: index.history.logs[reading.log].clone(),
                        first: offset,
                        last: offset,
                        previous_reader: earlier.node,
                        previous_read_at: earlier.at,
                        reader: event.node,
                        at: event.at,
                        is_owner: owner == Some(delivery.term),
                        was_committed: offset < committed,
                        fact: event.fact,
                    });
                    reread.last = offset + count as i64 - 1;
                }
            }
            evidence.rereads.extend(reread.filter(|_| !reading.is_share_group).map(|reread| (reading.reader.clone(), reread)));
        }
    }
    evidence
}
