//! Follows each reader through each log: which records it had to read, and whether it has read, skipped or not yet reached them.

use super::history::{Delivery, EventId, Group, LogId, Mover, Op};
use super::index::{CopyNumber, Index, RecordNumber, State};
use super::report::ReportedClient;
use crate::kafka::record::TopicPartition;
use crate::sim::NodeId;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// A group, or a consumer without one, in one log.
pub(super) struct Reading {
    pub(super) reader: ReportedClient,
    pub(super) log: LogId,
    pub(super) is_external: bool,
    pub(super) is_share_group: bool,
    /// Its `Deliver`, `Move`, `Crash` and `Forget` events.
    pub(super) events: Vec<EventId>,
    /// When it has wanted to read the log. An interval that has not ended reaches to `EventId::MAX`.
    pub(super) wants: Vec<Range<EventId>>,
    /// Whether it has wanted the records that were there before it. Unknown for a real client.
    from_start: bool,
    /// The committed records that it had to read, each with its first copy.
    pub(super) due: Vec<(CopyNumber, Progress)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Progress {
    Read(EventId),
    /// The reader has passed the record, or it was lost. Without an event, only the final logs show that loss.
    Skipped(Option<EventId>),
    /// The reader has passed the record, but a real client with an unknown group had read it.
    ReadByStranger,
    /// The record was written while the reader was joining, and lies before its first position.
    BeforeStart(EventId),
    Unread,
}

pub(super) fn collect(index: &Index) -> Vec<Reading> {
    let (history, claims) = (index.history, claims(index));
    let mut logs: BTreeMap<&TopicPartition, Vec<LogId>> = BTreeMap::new();
    history.logs.iter().enumerate().for_each(|(log, partition)| logs.entry(partition).or_default().push(log));
    let mut readings: BTreeMap<(ReportedClient, LogId), Reading> = BTreeMap::new();
    let mut wants = BTreeMap::new();
    let mut ended_wants = Vec::new();
    let reader_of = |node, group: &Option<Group>| group.clone().map_or(ReportedClient::Consumer(node), ReportedClient::Group);
    for (id, event) in history.events.iter().enumerate() {
        match &event.op {
            Op::Deliver { group, log, .. } | Op::Move { group, log, .. } => {
                // Reads count for the next group that the client claims, or else for the last.
                let claimed = || {
                    let claims = claims.get(&(event.node, *log))?;
                    claims.get(claims.partition_point(|(claim, _)| *claim < id)).or(claims.last()).map(|(_, group)| (*group).clone())
                };
                let reading = entry(&mut readings, reader_of(event.node, &group.clone().or_else(claimed)), *log);
                reading.events.push(id);
                reading.is_external |= event.is_external && !matches!(event.op, Op::Move { by: Mover::Operator, .. });
                reading.is_share_group |= matches!(&event.op, Op::Deliver { delivery, .. } if delivery.is_acquisition);
            }
            Op::Forget { group } => add_to_all(&mut readings, reader_of(event.node, group), id),
            Op::Crash { group } => add_to_all(&mut readings, ReportedClient::Group(group.clone()), id),
            Op::Want { group, .. } => ended_wants.extend(wants.insert((event.node, group), id).map(|earlier| earlier..id)),
            _ => {}
        }
    }
    for want in ended_wants.into_iter().chain(wants.into_values().map(|id| id..EventId::MAX)) {
        let event = index.event(want.start);
        let Op::Want { group, partitions, from_start } = &event.op else { continue };
        for first in partitions.iter() {
            let last = TopicPartition::new(&first.topic, if first.partition < 0 { i32::MAX } else { first.partition });
            for log in logs.range::<&TopicPartition, _>(first..=&last).flat_map(|(_, logs)| logs).copied() {
                let (created, deleted) = (index.logs[log].created, index.logs[log].deleted);
                if created.is_none_or(|(created, _)| created < want.end) && deleted.is_none_or(|(deleted, _)| deleted > want.start) {
                    let reading = entry(&mut readings, reader_of(event.node, group), log);
                    reading.from_start |= *from_start;
                    reading.is_external |= event.is_external;
                    reading.wants.push(want.clone());
                }
            }
        }
    }
    let mut readings = Vec::from_iter(readings.into_values());
    let (mut strangers, mut first_in_topic) = (BTreeMap::new(), BTreeMap::new());
    for reading in &readings {
        if let Some(first) = reading.events.first() {
            let known = first_in_topic.entry((reading.reader.clone(), &history.logs[reading.log].topic)).or_insert(*first);
            *known = (*known).min(*first);
        }
        for (id, _, copies) in reading.deliveries(index).filter(|_| reading.is_external && !reading.is_group()) {
            copies.iter().for_each(|copy| _ = strangers.entry(index.copies[*copy].record).or_insert(id));
        }
    }
    for reading in readings.iter_mut().filter(|reading| !index.logs[reading.log].copies.is_empty()) {
        let first = first_in_topic.get(&(reading.reader.clone(), &history.logs[reading.log].topic)).copied();
        reading.due = reading.follow(index, first, &strangers);
    }
    readings
}

fn entry(readings: &mut BTreeMap<(ReportedClient, LogId), Reading>, reader: ReportedClient, log: LogId) -> &mut Reading {
    let (is_external, is_share_group, from_start, events, wants, due) = Default::default();
    readings.entry((reader.clone(), log)).or_insert(Reading { reader, log, is_external, is_share_group, events, wants, from_start, due })
}

fn add_to_all(readings: &mut BTreeMap<(ReportedClient, LogId), Reading>, reader: ReportedClient, id: EventId) {
    readings.range_mut((reader.clone(), 0)..=(reader, LogId::MAX)).for_each(|(_, reading)| reading.events.push(id));
}

/// The groups that each client has claimed to read each log for.
fn claims<'a>(index: &Index<'a>) -> BTreeMap<(NodeId, LogId), Vec<(EventId, &'a Group)>> {
    let mut claims: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (id, event) in index.history.events.iter().enumerate() {
        if let Op::Claim { group, log } = &event.op {
            claims.entry((event.node, *log)).or_default().push((id, group));
        }
    }
    claims
}

/// The time from a reader's first position until it is forgotten.
struct Term {
    start: EventId,
    start_offset: i64,
    end: EventId,
    /// Each position with its event. A position that the reader has gone back from is left out.
    positions: Vec<(EventId, i64)>,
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

    fn terms(&self, index: &Index, first_in_topic: Option<EventId>) -> Vec<Term> {
        // A reader that is at work in a topic must read the whole of a partition that is added, or of a topic that is created again.
        let is_expected = |(created, is_new_topic): &(EventId, bool)| {
            first_in_topic.is_some_and(|first| first < *created) && (!is_new_topic || self.wants.iter().any(|want| want.contains(created)))
        };
        let term = |start, start_offset| Term { start, start_offset, end: EventId::MAX, positions: Vec::new() };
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
                    terms.last_mut().into_iter().for_each(|term| term.end = term.end.min(id));
                    has_begun = false;
                    continue;
                }
                _ => continue,
            };
            // Until a consumer has taken a position, an operator chooses where it begins.
            terms.pop_if(|term| by == Mover::Operator && !has_begun && term.end > id);
            has_begun |= by != Mover::Operator;
            if terms.last().is_none_or(|term| term.end < id) {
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

    fn follow(&self, index: &Index, first: Option<EventId>, strangers: &BTreeMap<RecordNumber, EventId>) -> Vec<(CopyNumber, Progress)> {
        let (mut read, mut read_keys, mut acquired) = (BTreeMap::new(), BTreeSet::new(), BTreeSet::<CopyNumber>::new());
        for (id, _, copies) in self.deliveries(index) {
            copies.iter().for_each(|copy| _ = read.entry(index.copies[*copy].record).or_insert(id));
        }
        if self.is_share_group {
            acquired.extend(self.events.iter().filter_map(|id| index.deliveries.get(id)).flatten());
        }
        let (terms, wanted_since) = (self.terms(index, first), self.wants.iter().map(|want| want.start).min());
        let copies = &index.logs[self.log].copies;
        let mut last_of_key = BTreeMap::new();
        if copies.iter().any(|copy| index.copies[*copy].state == State::Compacted) {
            read_keys.extend(read.keys().map(|record| index.records[*record].key));
            let committed = copies.iter().filter(|copy| index.is_committed(&index.copies[**copy]));
            last_of_key.extend(committed.map(|copy| (index.records[index.copies[*copy].record].key, *copy)));
        }
        let progress = |number: CopyNumber| {
            let (copy, offset) = (&index.copies[number], index.copies[number].position.offset);
            let record = &index.records[copy.record];
            // A record counts once: with its first copy that is kept, or else with its first acknowledged one.
            let own = index.copies_of(copy.record).filter(|other| index.is_committed(&index.copies[*other]));
            let kept = own.clone().filter(|other| index.copies[*other].is_kept()).last();
            if kept.or_else(|| own.filter(|other| index.copies[*other].acked.is_some()).last()) != Some(number) {
                return None;
            }
            if let Some(id) = read.get(&copy.record) {
                return Some(Progress::Read(*id));
            }
            let Some(term) = terms.iter().find(|term| copy.appended < term.end) else {
                let is_wanted = self.wants.iter().any(|want| want.contains(&copy.appended)) || (self.from_start && terms.is_empty());
                return (is_wanted && copy.is_kept()).then_some(Progress::Unread);
            };
            if copy.appended < term.start {
                let was_gone = copy.dropped.is_some_and(|dropped| dropped < term.start) && !copy.is_kept();
                if offset < term.start_offset || (was_gone && !self.from_start && !self.is_external) {
                    return (wanted_since? < copy.appended && copy.is_kept()).then_some(Progress::BeforeStart(term.start));
                }
            }
            if !copy.is_kept() {
                return Some(Progress::Skipped(copy.dropped.max(copy.acked).filter(|_| copy.dropped.is_some())));
            }
            let beyond = term.positions.partition_point(|(id, position)| *position <= offset || *id < copy.appended);
            let passed = term.positions.get(beyond).map(|(id, _)| *id).filter(|_| !acquired.contains(&number));
            // A later record with its key replaces a compacted one. A tombstone matters to a reader that knows its key.
            let is_replaced = last_of_key.get(&record.key) != Some(&number) || !read_keys.contains(&record.key);
            if copy.state == State::Compacted && record.key.is_some() && is_replaced && passed.is_none_or(|id| Some(id) > copy.removed) {
                return None;
            }
            match passed {
                Some(id) if self.is_group() && strangers.get(&copy.record).is_some_and(|read| *read < id) => Some(Progress::ReadByStranger),
                Some(id) => Some(Progress::Skipped(Some(id))),
                None => (term.end == EventId::MAX).then_some(Progress::Unread),
            }
        };
        copies.iter().filter_map(|copy| Some((*copy, progress(*copy)?))).collect()
    }
}
