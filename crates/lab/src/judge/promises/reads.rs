//! The promises that a group reads each record, and reads it once.

use super::storage::is_unstored;
use crate::judge::history::{EventId, Mover, Op};
use crate::judge::index::{Copy, CopyNumber, Index, Record, State};
use crate::judge::readings::{MAX_START_DURATION, Progress, Reading, strangers};
use crate::judge::report::{ReportedClient, Reread};
use crate::judge::verdict::{Evidence, Gap, Harm, Witness};
use crate::sim::{Micros, SECOND};
use std::collections::BTreeMap;

/// A real client can't be settled. It is not behind if it lacks only records that were stored this shortly before the run ended.
pub(super) const MAX_FETCH_DURATION: Micros = SECOND;

/// Each committed record from a group's first position to its last was delivered to one of its consumers. An acknowledged record that is
/// lost before that counts as skipped.
pub(in crate::judge) fn read_all(index: &Index, readings: &[Reading]) -> Evidence {
    let mut evidence = check_skips(index, readings.iter().filter(|reading| reading.is_group()));
    add_stuck_readers(index, readings, &mut evidence);
    evidence
}

pub(in crate::judge) fn check_skips<'a>(index: &Index, readings: impl Iterator<Item = &'a Reading>) -> Evidence {
    let mut evidence = Evidence::default();
    let acked = index.records.iter().enumerate().filter(|(_, record)| record.acked.is_some() && index.is_judged(record.acked));
    let unstored = Vec::from_iter(acked.filter(|(number, _)| is_unstored(index, *number)).map(|(_, record)| record));
    for reading in readings {
        let has_begun = |record: &Record| reading.events.first().is_some_and(|first| Some(*first) < record.acked);
        for record in unstored.iter().filter(|record| record.log == Some(reading.log) && has_begun(record)) {
            let witness = Witness { client: Some(reading.reader.clone()), ..index.witness_in(record.log, record.acked) };
            evidence.add(Harm::Skipped, record.count, witness);
        }
        let is_ambiguous = add_ambiguity(index, reading, &mut evidence);
        for (number, progress) in &reading.due {
            let (copy, record) = (&index.copies[*number], &index.records[index.copies[*number].record]);
            let (count, witness) = (record.count, |shown| witness(index, reading, *number, shown));
            match *progress {
                Progress::Dropped { again: None, .. } => evidence.add_gap(Gap::InsideClient, count, witness(None)),
                // The group may have passed a second record, or a second copy of the one that it has read.
                Progress::Read(_) | Progress::Dropped { .. } if record.is_repeated && has_unread_copy(index, reading, *number) => {
                    evidence.add_gap(Gap::InsideClient, count, witness(None))
                }
                Progress::Read(id) | Progress::Dropped { first: id, .. } => evidence.checked += if index.is_judged(id) { count } else { 0 },
                Progress::Skipped(_) if is_ambiguous || (record.has_double && !record.is_tombstone() && copy.is_kept()) => {
                    evidence.add_gap(Gap::InsideClient, count, witness(None))
                }
                Progress::Skipped(shown) if index.is_judged(shown) => evidence.add(Harm::Skipped, count, witness(shown)),
                Progress::ReadByStranger => evidence.add_gap(Gap::UnknownReader, count, witness(None)),
                Progress::Unread if !is_on_its_way(index, reading, *number) => evidence.add_gap(Gap::Unfinished, count, witness(None)),
                Progress::Unread => evidence.unchecked += count,
                Progress::Excused(_) if reading.is_before_start(copy) => evidence.unchecked += count,
                _ => {}
            }
        }
    }
    evidence
}

fn has_unread_copy(index: &Index, reading: &Reading, copy: CopyNumber) -> bool {
    let own = index.copies_of(index.copies[copy].record).map(|copy| &index.copies[copy]);
    own.filter(|copy| copy.log == reading.log && copy.is_kept() && index.is_committed(copy)).any(|copy| copy.reader.is_none())
}

/// Adds a gap for each real consumer that has missed records while it could not begin to read, or never has.
pub(super) fn add_stuck_readers(index: &Index, readings: &[Reading], evidence: &mut Evidence) {
    for stall in index.stalls.iter().filter(|stall| stall.may_read && (stall.is_stuck || stall.to - stall.from > MAX_START_DURATION)) {
        let is_meant = |log: &usize| {
            stall.topic.as_ref().is_none_or(|topic| index.history.logs[*log].topic == *topic)
                && index.logs[*log].deleted.is_none_or(|(id, _)| index.event(id).at > stall.to)
        };
        let is_own = |reading: &Reading| match &stall.group {
            Some(group) => reading.reader == ReportedClient::Group(group.clone()),
            None => reading.events.iter().any(|id| index.event(*id).node == stall.client),
        };
        let is_missed = |reading: &Reading, copy: &Copy| reading.is_before_start(copy) && index.event(copy.appended).at > stall.from;
        let is_whole = |it: &Reading| stall.is_stuck || !index.logs[it.log].copies.iter().any(|copy| is_missed(it, &index.copies[*copy]));
        let has_read =
            |log: usize| readings.iter().any(|it| it.log == log && is_own(it) && it.deliveries(index).next().is_some() && is_whole(it));
        let mut written = (0..index.logs.len()).filter(|log| is_meant(log) && !index.logs[*log].copies.is_empty());
        if let Some(log) = written.clone().next().filter(|_| !written.any(has_read)) {
            let client = Some(ReportedClient::Consumer(stall.client));
            evidence.add_gap(Gap::Unfinished, index.logs[log].copies.len() as u64, Witness { client, ..index.witness_in(Some(log), None) });
        }
    }
}

/// Whether an unread record is so new that nothing has kept it from a reader that can't be waited for.
fn is_on_its_way(index: &Index, reading: &Reading, copy: CopyNumber) -> bool {
    let appended = index.copies[copy].appended;
    (reading.is_external || index.history.healed_at.is_none())
        && index.end() - index.event(appended).at <= MAX_FETCH_DURATION
        && (reading.wants.is_empty()
            || reading.wants.iter().any(|want| want.events.contains(&appended) && want.closed.is_none_or(|id| id > appended)))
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

/// No record is delivered to a group twice, unless an operator or a running consumer has moved it back to below its commit. A real client
/// can drop what it has fetched, so its second fetch counts only after a commit of the record or a crash.
pub(in crate::judge) fn read_once(index: &Index, readings: &[Reading]) -> Evidence {
    let mut evidence = Evidence::default();
    for reading in readings.iter().filter(|reading| reading.is_group()) {
        if !add_ambiguity(index, reading, &mut evidence) {
            check_rereads(index, reading, &mut evidence);
            // Such a client may be a second consumer of the group.
            let strangers = strangers(index, readings, reading);
            let is_shared =
                |copy: CopyNumber| strangers.get(&index.copies[copy].record).is_some_and(|from| *from == 0 || reading.wants.is_empty());
            for (copy, _) in reading.due.iter().filter(|(copy, progress)| matches!(progress, Progress::Read(_)) && is_shared(*copy)) {
                evidence.add_gap(Gap::UnknownReader, 1, witness(index, reading, *copy, None));
            }
        }
    }
    evidence
}

fn check_rereads(index: &Index, reading: &Reading, evidence: &mut Evidence) {
    // The latest delivery of each copy, the highest offset that has been committed, the latest crash, and the latest term.
    let (mut delivered, mut committed, mut crashed, mut owner) = (BTreeMap::<CopyNumber, EventId>::new(), -1, None, 0);
    // The offsets that the group is to read again, and since when. Then each client's term, connection and position.
    let (mut replay, mut clients) = ((0..0, 0), BTreeMap::new());
    // The position at which each real client last began to fetch, with the number of that fact.
    let mut starts = BTreeMap::new();
    for id in reading.events.iter().copied() {
        let event = index.event(id);
        let delivery = match &event.op {
            Op::Deliver { delivery, .. } if !delivery.is_acquisition => delivery,
            Op::Move { offset, by, .. } => {
                match by {
                    Mover::Operator => replay = (*offset..if reading.is_share_group || committed < 0 { i64::MAX } else { committed }, id),
                    Mover::Commit(_) => committed = committed.max(*offset),
                    Mover::Consumer if event.is_external => _ = starts.insert(event.node, (event.fact, *offset)),
                    _ => {}
                }
                continue;
            }
            Op::Forget { .. } => {
                clients.clear();
                continue;
            }
            Op::Crash { .. } => {
                crashed = Some(id);
                continue;
            }
            _ => continue,
        };
        let Some((first, last)) = delivery.ranges.first().zip(delivery.ranges.last()) else { continue };
        let before = clients.insert(event.node, (delivery.term, delivery.connection, last.to));
        let before = before.filter(|(term, ..)| *term == delivery.term && !reading.is_share_group);
        let start = starts.remove(&event.node).filter(|(fact, _)| *fact > delivery.term);
        let seek = before.or(start.map(|(_, offset)| (delivery.term, delivery.connection, offset)));
        let seek = seek.filter(|(.., position)| first.from < *position && first.from < committed);
        replay = seek.map_or(replay, |(.., position)| (first.from..position, id));
        owner = owner.max(delivery.term);
        let mut reread: Option<Reread> = None;
        for number in index.deliveries.get(&id).into_iter().flatten().copied() {
            let (copy, count) = (&index.copies[number], index.records[index.copies[number].record].count);
            evidence.checked += if index.is_judged(id) { count } else { 0 };
            // The two copies of a duplicate are two records, unless no log has held both.
            let is_apart = |other: &CopyNumber| {
                let [earlier, later] = [(*other).min(number), (*other).max(number)].map(|copy| &index.copies[copy]);
                *other != number
                    && [earlier, later].iter().any(|it| it.state == State::Lost && it.dropped.is_some_and(|at| at <= later.appended))
            };
            let other = index.copies_of(copy.record).filter(is_apart).find_map(|other| delivered.get(&other).copied());
            let Some(earlier) = delivered.insert(number, id).or(other).filter(|_| index.is_judged(id)) else { continue };
            let (offset, witness) = (copy.position.offset, witness(index, reading, number, Some(id)));
            // A client also drops the response to a fetch that it sent before it gave the partition up.
            let may_be_dropped =
                (offset >= committed && crashed < Some(earlier)) || before.is_some_and(|(.., position)| position == first.from);
            if seek.is_some_and(|(_, connection, _)| connection != delivery.connection) {
                // That may be a second consumer with the same `client.id`.
                evidence.add_gap(Gap::UnknownReader, count, witness);
            } else if replay.0.contains(&offset) && earlier < replay.1 {
                continue;
            } else if other.is_none() && event.is_external && may_be_dropped {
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
                    is_owner: owner == delivery.term,
                    was_committed: offset < committed && owner == delivery.term,
                    fact: event.fact,
                });
                reread.last = offset + count as i64 - 1;
            }
        }
        evidence.rereads.extend(reread.filter(|_| !reading.is_share_group).map(|reread| (reading.reader.clone(), reread)));
    }
}
