//! Follows each reader through each log: which records it had to read, and whether it has read, skipped or not yet reached them.

use super::history::{Delivery, EventId, Group, LogId, Mover, Op};
use super::index::{Copy, CopyNumber, Index, RecordNumber, State};
use super::report::ReportedClient;
use crate::kafka::record::TopicPartition;
use crate::sim::{Micros, NodeId, SECOND};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// How long a reader usually needs for its first position. With `latest`, it passes the records that are written meanwhile.
pub(super) const MAX_START_DURATION: Micros = 10 * SECOND;

/// A group, or a consumer without one, in one log.
pub(super) struct Reading {
    pub(super) reader: ReportedClient,
    pub(super) log: LogId,
    pub(super) is_external: bool,
    pub(super) is_share_group: bool,
    /// Its `Deliver`, `Move`, `Crash` and `Forget` events, and the assignments of its real clients.
    pub(super) events: Vec<EventId>,
    /// In the order of their starts.
    pub(super) wants: Vec<Want>,
    terms: Vec<Term>,
    /// The committed records that it had to read, each with its first copy.
    pub(super) due: Vec<(CopyNumber, Progress)>,
}

/// The time in which a consumer wants a log. A group is expected back after its consumer has closed, so that does not end it.
pub(super) struct Want {
    pub(super) events: Range<EventId>,
    pub(super) closed: Option<EventId>,
    /// Whether it wants the records that were there before it. Unknown for a real client.
    from_start: bool,
}

/// The time from a reader's first position until it is forgotten.
struct Term {
    events: Range<EventId>,
    start_offset: i64,
    /// Each position with its event. A position that the reader has gone back from is left out.
    positions: Vec<(EventId, i64)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Progress {
    Read(EventId),
    /// A real client has fetched the record, and then taken a new position before it was committed. It may have dropped that copy.
    /// `again` is the last fetch, if that came after the new position.
    Dropped {
        first: EventId,
        again: Option<EventId>,
    },
    /// The reader has passed the record, or it was lost. Without an event, only the final logs show that loss.
    Skipped(Option<EventId>),
    /// The reader has passed the record, but a real client with an unknown group has read it, or may have had to.
    ReadByStranger,
    /// The record has waited until it was no longer needed: compaction has replaced it, or it lay before the first position.
    Excused(EventId),
    Unread,
}

pub(super) fn collect(index: &Index) -> Vec<Reading> {
    let mut readings = Vec::from_iter(gather(index).into_values());
    let topic = |reading: &Reading| &index.history.logs[reading.log].topic;
    let mut first_in_topic = BTreeMap::new();
    for (reading, first) in readings.iter().filter_map(|reading| Some((reading, *reading.events.first()?))) {
        let known = first_in_topic.entry((reading.reader.clone(), topic(reading))).or_insert(first);
        *known = (*known).min(first);
    }
    for place in 0..readings.len() {
        if !index.logs[readings[place].log].copies.is_empty() {
            let first = first_in_topic.get(&(readings[place].reader.clone(), topic(&readings[place]))).copied();
            readings[place].terms = readings[place].find_terms(index, first);
            readings[place].due = readings[place].follow(index, &strangers(index, &readings, &readings[place]));
            let missed = missed_by_strangers(index, &readings, &readings[place]);
            readings[place].due.extend(missed.into_iter().map(|copy| (copy, Progress::ReadByStranger)));
        }
    }
    readings
}

/// The records that real clients without a known group have read in the log of a real group. Each has the event from which the client may
/// have read it for the group. That is the start, unless the client checks the whole log and has never looked up the group's offsets.
pub(super) fn strangers(index: &Index, readings: &[Reading], reading: &Reading) -> BTreeMap<RecordNumber, EventId> {
    let mut records = BTreeMap::new();
    let ReportedClient::Group(group) = &reading.reader else { return records };
    for other in without_group(readings, reading.log) {
        let first = other.deliveries(index).find_map(|(.., copies)| copies.first().copied());
        let has_looked_up = matches!(other.reader, ReportedClient::Consumer(node) if index.lookups.contains(&(node, group)));
        let is_audit = !has_looked_up && first == index.logs[other.log].copies.first().copied();
        for (id, _, copies) in other.deliveries(index) {
            copies.iter().for_each(|copy| _ = records.entry(index.copies[*copy].record).or_insert(if is_audit { id } else { 0 }));
        }
    }
    records
}

/// The readings of a log by real clients whose group is unknown.
fn without_group(readings: &[Reading], log: LogId) -> impl Iterator<Item = &Reading> {
    // Consumers without a group come last.
    readings.iter().rev().take_while(|other| !other.is_group()).filter(move |other| other.is_external && other.log == log)
}

/// A client whose group is unknown may have been the first consumer of a group that uses `assign`. Returns the unread records between
/// that client's first position and the group's.
fn missed_by_strangers(index: &Index, readings: &[Reading], reading: &Reading) -> Vec<CopyNumber> {
    let since = without_group(readings, reading.log)
        .filter_map(|other| other.events.first())
        .min()
        .filter(|_| reading.is_group() && reading.wants.is_empty());
    let is_missed = |copy: &Copy| copy.reader.is_none() && copy.is_kept() && index.is_committed(copy) && reading.is_before_start(copy);
    let copies =
        since.into_iter().flat_map(|since| index.logs[reading.log].copies.iter().filter(|copy| index.copies[**copy].appended > *since));
    copies.copied().filter(|copy| is_missed(&index.copies[*copy])).collect()
}

/// Sorts the events of consumers by reader and log.
fn gather(index: &Index) -> BTreeMap<(ReportedClient, LogId), Reading> {
    let mut logs: BTreeMap<&TopicPartition, Vec<LogId>> = BTreeMap::new();
    index.history.logs.iter().enumerate().for_each(|(log, partition)| logs.entry(partition).or_default().push(log));
    let (mut claims, mut wants) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::<_, Vec<_>>::new());
    for (id, event) in index.history.events.iter().enumerate() {
        match &event.op {
            Op::Claim { group, log } => claims.entry((event.node, *log)).or_default().push((id, group)),
            Op::Want { group, partitions, from_start } => wants.entry((event.node, group)).or_default().push((id, partitions, *from_start)),
            _ => {}
        }
    }
    let mut readings = BTreeMap::new();
    for ((node, group), wants) in wants {
        for (place, (start, partitions, from_start)) in wants.iter().enumerate() {
            let (mut later, is_external) = (wants[place + 1..].iter(), index.event(*start).is_external);
            let closed = later.clone().next().filter(|(_, next, _)| next.is_none()).map(|(id, ..)| *id);
            let end = later.find(|(_, next, _)| next.is_some() || group.is_none()).map_or(EventId::MAX, |(id, ..)| *id);
            for first in partitions.iter().flat_map(|partitions| partitions.iter()) {
                let last = TopicPartition::new(&first.topic, if first.partition < 0 { i32::MAX } else { first.partition });
                for log in logs.range::<&TopicPartition, _>(first..=&last).flat_map(|(_, logs)| logs).copied() {
                    let (created, deleted) = (index.logs[log].created, index.logs[log].deleted);
                    let was_created = |(created, is_new_topic)| created < closed.filter(|_| is_new_topic).unwrap_or(end);
                    if created.is_none_or(was_created) && deleted.is_none_or(|(deleted, _)| deleted > *start) {
                        let reading = entry(&mut readings, node, group.clone(), log);
                        reading.is_external |= is_external;
                        reading.events.extend(is_external.then_some(*start));
                        reading.wants.push(Want { events: *start..end, closed, from_start: *from_start });
                    }
                }
            }
        }
    }
    for (id, event) in index.history.events.iter().enumerate() {
        match &event.op {
            Op::Deliver { group, log, .. } | Op::Move { group, log, .. } => {
                // Reads count for the next group that the client claims, or else for the last.
                let claimed = || {
                    let claims = claims.get(&(event.node, *log))?;
                    claims.get(claims.partition_point(|(claim, _)| *claim < id)).or(claims.last()).map(|(_, group)| (*group).clone())
                };
                let reading = entry(&mut readings, event.node, group.clone().or_else(claimed), *log);
                reading.events.push(id);
                reading.is_external |= event.is_external;
                reading.is_share_group |= matches!(&event.op, Op::Deliver { delivery, .. } if delivery.is_acquisition);
            }
            Op::Forget { group } | Op::Crash { group } => {
                let group = ReportedClient::Group(group.clone());
                readings.range_mut((group.clone(), 0)..=(group, LogId::MAX)).for_each(|(_, reading)| reading.events.push(id));
            }
            _ => {}
        }
    }
    for reading in readings.values_mut() {
        reading.events.sort();
        reading.wants.sort_by_cached_key(|want| want.events.start);
    }
    readings
}

fn entry(readings: &mut BTreeMap<(ReportedClient, LogId), Reading>, node: NodeId, group: Option<Group>, log: LogId) -> &mut Reading {
    let reader = group.map_or(ReportedClient::Consumer(node), ReportedClient::Group);
    let (is_external, is_share_group, events, wants, terms, due) = Default::default();
    readings.entry((reader.clone(), log)).or_insert(Reading { reader, log, is_external, is_share_group, events, wants, terms, due })
}

impl Reading {
    pub(super) fn is_group(&self) -> bool {
        matches!(self.reader, ReportedClient::Group(_))
    }

    /// The deliveries that reached a client, with their copies.
    pub(super) fn deliveries<'a>(&'a self, index: &'a Index) -> impl Iterator<Item = (EventId, &'a Delivery, &'a [CopyNumber])> {
        self.events.iter().filter_map(|id| match &index.event(*id).op {
            Op::Deliver { delivery, .. } if !delivery.is_acquisition => Some((*id, delivery, &index.deliveries.get(id)?[..])),
            _ => None,
        })
    }

    /// Whether a copy was there before the reader's first position, and lies before that position or was gone by then.
    pub(super) fn is_before_start(&self, copy: &Copy) -> bool {
        let Some(term) = self.terms.iter().find(|term| copy.appended < term.events.end) else { return false };
        let (start, is_before) = (term.events.start, |id: Option<EventId>| id.is_some_and(|id| id < term.events.start));
        let from_start = self.is_external || self.wants.iter().rfind(|want| want.events.start < start).is_some_and(|want| want.from_start);
        let was_gone =
            (copy.state == State::Removed && is_before(copy.removed)) || (is_before(copy.dropped) && !copy.is_kept() && !from_start);
        copy.appended < start && (copy.position.offset < term.start_offset || was_gone)
    }

    fn find_terms(&self, index: &Index, first_in_topic: Option<EventId>) -> Vec<Term> {
        // A reader that is at work in a topic must read the whole of a partition that is added, or of a topic that is created again.
        // So must one that begins without choosing a position, because it has kept that of the deleted topic.
        let keeps_position =
            self.events.first().is_some_and(|id| matches!(index.event(*id).op, Op::Deliver { .. } | Op::Move { by: Mover::Commit(_), .. }));
        let is_running = |at: EventId| self.wants.iter().any(|want| want.events.contains(&at));
        let is_expected = |(created, is_new_topic): &(EventId, bool)| {
            first_in_topic.is_some_and(|first| first < *created) && (!is_new_topic || keeps_position || is_running(*created))
        };
        let term = |start, start_offset| Term { events: start..EventId::MAX, start_offset, positions: Vec::new() };
        let mut terms = Vec::from_iter(index.logs[self.log].created.filter(is_expected).map(|(created, _)| term(created, 0)));
        let mut has_begun = !terms.is_empty();
        for id in self.events.iter().copied() {
            let (from, to, by) = match &index.event(id).op {
                // The members of a share group get their records in any order.
                Op::Deliver { delivery, .. } if delivery.is_acquisition || !self.is_share_group => {
                    let Some((first, last)) = delivery.ranges.first().zip(delivery.ranges.last()) else { continue };
                    (first.from, last.to, Mover::Consumer)
                }
                Op::Move { offset, by, .. } => (if let Mover::Fetch { from, .. } = by { *from } else { *offset }, *offset, *by),
                Op::Forget { .. } => {
                    terms.last_mut().into_iter().for_each(|term| term.events.end = term.events.end.min(id));
                    has_begun = false;
                    continue;
                }
                _ => continue,
            };
            // Until a consumer has taken a position, an operator chooses where it begins.
            terms.pop_if(|term| by == Mover::Operator && !has_begun && term.events.end > id);
            has_begun |= by != Mover::Operator;
            if terms.last().is_none_or(|term| term.events.end < id) {
                terms.push(term(id, from));
            }
            let Some(Term { positions, .. }) = terms.last_mut() else { continue };
            if !matches!(by, Mover::Commit(_)) && (!self.is_share_group || by == Mover::Operator) {
                positions.truncate(positions.partition_point(|(_, offset)| *offset <= to));
            }
            if positions.last().is_none_or(|(_, last)| *last <= to) {
                positions.push((id, to));
            }
        }
        terms
    }

    /// The records that were delivered.
    fn delivered(&self, index: &Index) -> BTreeMap<RecordNumber, Progress> {
        let (mut delivered, mut uncommitted) = (BTreeMap::new(), BTreeSet::new());
        for id in self.events.iter().copied() {
            match &index.event(id).op {
                Op::Deliver { delivery, .. } if !delivery.is_acquisition => {
                    for copy in index.deliveries.get(&id).into_iter().flatten().map(|copy| &index.copies[*copy]) {
                        let progress = delivered.entry(copy.record).or_insert(Progress::Read(id));
                        if let Progress::Read(first) | Progress::Dropped { first, .. } = *progress
                            && (*progress != Progress::Read(first) || uncommitted.contains(&(copy.position.offset, copy.record)))
                        {
                            *progress = Progress::Dropped { first, again: Some(id) };
                        }
                        // A member of a share group gets again what it does not acknowledge.
                        if index.event(id).is_external && self.is_group() && !self.is_share_group {
                            uncommitted.insert((copy.position.offset, copy.record));
                        }
                    }
                }
                Op::Move { offset, by: Mover::Commit(_), .. } => uncommitted = uncommitted.split_off(&(*offset, 0)),
                Op::Move { by: Mover::Consumer | Mover::Operator, .. } | Op::Want { .. } => {
                    for (_, record) in std::mem::take(&mut uncommitted) {
                        if let Some(progress) = delivered.get_mut(&record)
                            && let Progress::Read(first) | Progress::Dropped { first, .. } = *progress
                        {
                            *progress = Progress::Dropped { first, again: None };
                        }
                    }
                }
                _ => {}
            }
        }
        delivered
    }

    fn follow(&self, index: &Index, strangers: &BTreeMap<RecordNumber, EventId>) -> Vec<(CopyNumber, Progress)> {
        let (delivered, copies) = (self.delivered(index), &index.logs[self.log].copies);
        // Offsets that nobody has read for only say where a consumer would begin.
        if delivered.is_empty() && self.wants.is_empty() && !self.is_external {
            return Vec::new();
        }
        let acquired = self.events.iter().filter(|_| self.is_share_group).filter_map(|id| index.deliveries.get(id));
        let acquired: BTreeSet<CopyNumber> = acquired.flatten().copied().collect();
        let (mut last_of_key, mut read_keys) = (BTreeMap::new(), BTreeSet::new());
        if copies.iter().any(|copy| index.copies[*copy].state == State::Compacted) {
            read_keys.extend(delivered.keys().map(|record| index.records[*record].key));
            let committed = copies.iter().filter(|copy| index.is_committed(&index.copies[**copy]));
            last_of_key.extend(committed.map(|copy| (index.records[index.copies[*copy].record].key, *copy)));
        }
        let progress = |number: CopyNumber| {
            let (copy, record) = (&index.copies[number], &index.records[index.copies[number].record]);
            // A record counts once: with its first copy that is kept, or else with its first acknowledged one.
            let own = index.copies_of(copy.record).filter(|other| index.is_committed(&index.copies[*other]));
            let kept = own.clone().filter(|other| index.copies[*other].is_kept()).last();
            if kept.or_else(|| own.filter(|other| index.copies[*other].acked.is_some()).last()) != Some(number) {
                return None;
            }
            let want = self.wants.iter().find(|want| want.events.end > copy.appended);
            let is_wanted = want.is_some_and(|want| want.events.start < copy.appended || want.from_start);
            let Some(term) = self.terms.iter().find(|term| copy.appended < term.events.end) else {
                return (is_wanted && copy.is_kept() && self.terms.is_empty()).then_some(Progress::Unread);
            };
            if self.is_before_start(copy) {
                let (since, start) = (want?.events.start, term.events.start);
                let is_late = |id: EventId| index.event(id).at - index.event(since).at > MAX_START_DURATION;
                let was_there = copy.is_kept() && copy.removed.is_none_or(|removed| removed > since);
                let excuse = match copy.removed.filter(|removed| *removed < start) {
                    _ if want?.closed.is_some_and(|closed| closed < start) => Progress::Unread,
                    _ if !is_late(start) => Progress::Excused(start),
                    Some(removed) if !is_late(removed) => Progress::Unread,
                    _ => Progress::Skipped(Some(start)),
                };
                return (is_wanted && was_there && !delivered.contains_key(&copy.record)).then_some(excuse);
            }
            if let Some(progress) = delivered.get(&copy.record) {
                return Some(*progress);
            }
            let is_expected = want.is_some() || self.wants.is_empty();
            if !copy.is_kept() {
                return is_expected.then_some(Progress::Skipped(copy.dropped.max(copy.acked).filter(|_| copy.dropped.is_some())));
            }
            let beyond = term.positions.partition_point(|(id, position)| *position <= copy.position.offset || *id < copy.appended);
            let passed = term.positions.get(beyond).map(|(id, _)| *id).filter(|_| !acquired.contains(&number));
            // A later record with its key replaces a compacted one. A tombstone matters to a reader that knows its key.
            let is_replaced = last_of_key.get(&record.key) != Some(&number) || !read_keys.contains(&record.key);
            if copy.state == State::Compacted && record.key.is_some() && is_replaced && passed.is_none_or(|id| Some(id) > copy.removed) {
                return passed.map(Progress::Excused).or(is_expected.then_some(Progress::Unread));
            }
            match passed {
                Some(id) if strangers.get(&copy.record).is_some_and(|read| *read < id) => Some(Progress::ReadByStranger),
                Some(id) => Some(Progress::Skipped(Some(id))),
                // A reader that is down or cut off has lost its chance.
                None if copy.state == State::Removed && !self.is_external && want.is_some_and(|want| want.closed.is_none()) => {
                    Some(Progress::Skipped(copy.removed))
                }
                None => is_expected.then_some(Progress::Unread),
            }
        };
        copies.iter().filter_map(|copy| Some((*copy, progress(*copy)?))).collect()
    }
}
