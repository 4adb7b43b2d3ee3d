//! Arranges a history by record: each with its writes and its copies in the logs, and each copy with what has become of it.

use super::history::{
    Contents, Event, EventId, Failure, Group, History, LOST_EPOCH, LogChange, LogId, Op, TransactionId, TransactionStep, Write,
};
use super::logs::{FinalLog, Replica, Stall};
use super::report::ReportedClient;
use super::verdict::Witness;
use crate::kafka::record::{BatchKind, BatchRecords, OffsetRange, RecordDigest, RecordId, Topic};
use crate::ledger::OffsetAndEpoch;
use crate::ledger::overwrite::Overwrite;
use crate::sim::{Micros, NodeId, SECOND};
use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::ops::Range;

/// A client can time out while it waits longer for an ack, and then retries although the ack is on its way.
const MAX_PROMPT_ACK_DELAY: Micros = SECOND;

/// An index into [`Index::records`], which is the order of their first writes.
pub(super) type RecordNumber = usize;
/// An index into [`Index::copies`], which is the order of their appends.
pub(super) type CopyNumber = usize;

/// A record, however often it was written. A real client's batch that was not looked into counts as one, with its `count`.
#[derive(Clone, Debug)]
pub(super) struct Record {
    pub(super) log: Option<LogId>,
    pub(super) producer: NodeId,
    pub(super) producer_id: i64,
    pub(super) is_external: bool,
    pub(super) identity: Identity,
    pub(super) key: Option<u64>,
    pub(super) count: u64,
    pub(super) wants_ack: bool,
    pub(super) created_at: Micros,
    /// The transactions of its latest write and of its first.
    pub(super) transaction: Option<TransactionId>,
    pub(super) first_transaction: Option<TransactionId>,
    pub(super) written: EventId,
    pub(super) last_written: EventId,
    /// Whether it was written again after a prompt ack or while it was in flight, which only an application does.
    pub(super) is_repeated: bool,
    /// Whether an earlier record has the same key and value, and nothing tells whether this is the same one.
    pub(super) has_double: bool,
    pub(super) acked: Option<EventId>,
    /// The latest failure.
    pub(super) failed: Option<(EventId, Failure)>,
    pub(super) last_copy: Option<CopyNumber>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Identity {
    Id(RecordId),
    Content(u64),
    Unknown(u64, i64),
}

/// A record in a log.
#[derive(Clone, Debug)]
pub(super) struct Copy {
    pub(super) record: RecordNumber,
    previous: Option<CopyNumber>,
    pub(super) log: LogId,
    /// As the ledger names it, which is with another epoch once a later record has taken its place.
    pub(super) position: OffsetAndEpoch,
    pub(super) appended: EventId,
    pub(super) acked: Option<EventId>,
    /// The real client that has fetched it last.
    pub(super) reader: Option<NodeId>,
    /// Set for the records of a transaction.
    pub(super) producer_id: Option<i64>,
    pub(super) transaction: Option<TransactionId>,
    /// The digest of the key and the value, if it is known.
    pub(super) content: Option<u64>,
    /// Whether the first marker that was appended after it is a commit, and whether the next one in the final log is.
    pub(super) first_marker: Option<(EventId, bool)>,
    pub(super) marker: Option<bool>,
    /// Since when no leader has it.
    pub(super) dropped: Option<EventId>,
    pub(super) removed: Option<EventId>,
    /// The latest election of a broker that still has it. That is `EventId::MAX` for one that leads or could lead.
    pub(super) held: Option<EventId>,
    pub(super) state: State,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Present,
    /// Retention or `delete-records` has removed it.
    Removed,
    Compacted,
    /// Its partition has no leader, and only some replicas have it.
    Uncertain,
    Lost,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Transaction {
    pub(super) producer: Option<NodeId>,
    pub(super) records: Vec<RecordNumber>,
    pub(super) copies: Vec<CopyNumber>,
    /// The first and the last of its writes.
    pub(super) writes: Option<(EventId, EventId)>,
    pub(super) commit_requested: Option<EventId>,
    pub(super) confirmed: Option<EventId>,
    pub(super) aborted: Option<EventId>,
    pub(super) is_unclear: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct LogIndex {
    pub(super) copies: Vec<CopyNumber>,
    pub(super) created: Option<(EventId, bool)>,
    pub(super) deleted: Option<(EventId, i64)>,
    /// The copy that was last appended at each position.
    positions: BTreeMap<OffsetAndEpoch, CopyNumber>,
    epoch: i32,
    /// How many of `copies` retention has dealt with.
    removed_count: usize,
    /// The copies of each producer id that have no marker yet.
    unmarked: BTreeMap<i64, Vec<CopyNumber>>,
    /// The markers that the leader has, each with its producer id and the copies that it has ended.
    markers: BTreeMap<OffsetAndEpoch, (i64, Vec<CopyNumber>)>,
    /// The latest election of each broker.
    elections: BTreeMap<NodeId, EventId>,
    /// Since when its records are removed against the will of the operator.
    outdated: Option<EventId>,
}

pub(super) struct Index<'a> {
    pub(super) history: &'a History,
    pub(super) now: Micros,
    pub(super) stalls: Vec<Stall>,
    pub(super) lookups: BTreeSet<(NodeId, &'a Group)>,
    pub(super) records: Vec<Record>,
    pub(super) copies: Vec<Copy>,
    pub(super) logs: Vec<LogIndex>,
    pub(super) transactions: BTreeMap<TransactionId, Transaction>,
    /// The copies of each `Deliver` event.
    pub(super) deliveries: BTreeMap<EventId, Vec<CopyNumber>>,
    /// The logs that a client has read while it was assigned them in several groups.
    pub(super) ambiguous_logs: BTreeSet<LogId>,
    /// When each client last exited, if it has not come back.
    pub(super) exits: BTreeMap<NodeId, EventId>,
    /// Each write's part of `written`, and its transaction.
    writes: BTreeMap<RecordId, (Range<usize>, Option<TransactionId>)>,
    written: Vec<RecordNumber>,
    by_content: BTreeMap<(&'a Topic, Identity), RecordNumber>,
    producers: BTreeSet<NodeId>,
    last_trouble: Option<EventId>,
}

impl<'a> Index<'a> {
    pub(super) fn new(history: &'a History, logs: &[FinalLog], stalls: Vec<Stall>, now: Micros) -> Index<'a> {
        let mut index = Index::of_history(history, now, &BTreeSet::new());
        // An application that repeats values although nothing has failed can't be taken to retry when it repeats one later.
        let doubles = index.records.iter().filter(|record| record.has_double && !record.is_tombstone());
        let repeating: BTreeSet<&Topic> = doubles.filter_map(|record| Some(&history.logs[record.log?].topic)).collect();
        if !repeating.is_empty() {
            index = Index::of_history(history, now, &repeating);
        }
        logs.iter().enumerate().for_each(|(log, end)| index.find_copies(log, end));
        Index { stalls, ..index }
    }

    fn of_history(history: &'a History, now: Micros, repeating: &BTreeSet<&Topic>) -> Index<'a> {
        let (records, copies, transactions, deliveries, exits, writes, written, by_content, producers, last_trouble) = Default::default();
        let logs = vec![LogIndex::default(); history.logs.len()];
        let (ambiguous_logs, stalls, lookups) = Default::default();
        let mut index = Index {
            history,
            now,
            stalls,
            lookups,
            ambiguous_logs,
            records,
            copies,
            logs,
            transactions,
            deliveries,
            exits,
            writes,
            written,
            by_content,
            producers,
            last_trouble,
        };
        for (id, event) in history.events.iter().enumerate() {
            if matches!(event.op, Op::Write(_) | Op::Deliver { .. } | Op::Move { .. }) {
                index.exits.remove(&event.node);
            }
            match &event.op {
                Op::Write(write) if !index.writes.contains_key(&write.id) => index.on_write(id, event, write, repeating),
                Op::Ack { write, position } => index.on_ack(id, *write, *position),
                Op::Fail { write, failure } => {
                    index.records_of(*write).into_iter().for_each(|record| index.records[record].failed = Some((id, *failure)));
                    index.last_trouble = Some(id);
                }
                Op::Transaction { transaction, step } => {
                    let transaction = index.transactions.entry(*transaction).or_default();
                    match step {
                        TransactionStep::Call { is_commit: true, .. } => {
                            transaction.commit_requested.get_or_insert(id);
                            transaction.producer = Some(event.node);
                        }
                        TransactionStep::Confirmed { is_commit: true } => transaction.confirmed = Some(id),
                        TransactionStep::Unclear => transaction.is_unclear = true,
                        TransactionStep::Aborted => {
                            (transaction.aborted, index.last_trouble) = (transaction.aborted.or(Some(id)), Some(id))
                        }
                        _ => {}
                    }
                }
                Op::Deliver { log, delivery, .. } => {
                    let copies = Vec::from_iter(delivery.ranges.iter().flat_map(|range| index.copies_in(*log, *range)));
                    index.ambiguous_logs.extend(delivery.is_ambiguous.then_some(*log));
                    // An application that gets its input again writes its output again.
                    for copy in copies.iter().filter(|_| event.is_external) {
                        if index.copies[*copy].reader.replace(event.node) == Some(event.node) {
                            index.last_trouble = Some(id);
                        }
                    }
                    index.deliveries.insert(id, copies);
                }
                Op::Log { log, change } => index.on_log_change(id, *log, change),
                Op::Exit => {
                    index.exits.insert(event.node, id);
                    index.last_trouble = if index.producers.contains(&event.node) { Some(id) } else { index.last_trouble };
                }
                Op::Trouble => index.last_trouble = Some(id),
                Op::Lookup { group } => _ = index.lookups.insert((event.node, group)),
                _ => {}
            }
        }
        index
    }

    fn on_write(&mut self, id: EventId, event: &Event, write: &Write, repeating: &BTreeSet<&Topic>) {
        let digested = |digest: &RecordDigest| (Identity::Content(digest.content), digest.has_key().then_some(digest.key), 1);
        let parts = match &write.contents {
            Contents::Unique { key } => vec![(Identity::Id(write.id), *key, 1)],
            Contents::Digests(digests) => digests.iter().map(digested).collect(),
            Contents::Unknown { count, timestamp_ms } => vec![(Identity::Unknown(*count, *timestamp_ms), None, *count)],
        };
        self.producers.insert(event.node);
        let (first, topic) = (self.written.len(), write.log.map(|log| &self.history.logs[log].topic));
        for (identity, key, count) in parts {
            let content = topic.filter(|_| event.is_external).map(|topic| (topic, identity));
            let exists = |record: &RecordNumber| self.records[*record].log.is_some_and(|log| self.logs[log].deleted.is_none());
            let equal = content.and_then(|content| self.by_content.get(&content).copied()).filter(exists);
            // An equal record is the same one if something has failed in between. Where values repeat anyway, its own write must have.
            let is_same = |record: &RecordNumber| {
                let record = &self.records[*record];
                let values_repeat = record.is_tombstone() || topic.is_some_and(|topic| repeating.contains(topic));
                let is_pending = record.wants_ack && record.acked.is_none();
                // The timeout of a client is not on the wire.
                let may_have_timed_out = is_pending && event.at - self.event(record.last_written).at > MAX_PROMPT_ACK_DELAY;
                may_have_timed_out || (self.last_trouble > Some(record.last_written) && (is_pending || !values_repeat))
            };
            let number = equal.filter(is_same).unwrap_or(self.records.len());
            if let Some(record) = self.records.get_mut(number) {
                let is_in_flight = record.failed.is_none_or(|(failed, _)| failed < record.last_written);
                (record.last_written, record.transaction) = (id, write.transaction);
                let delay = record.acked.map(|acked| self.history.events[acked].at - self.history.events[record.written].at);
                record.is_repeated |= delay.map_or(is_in_flight, |delay| delay <= MAX_PROMPT_ACK_DELAY);
                // A client can retry a record together with those that it has sent since.
                self.last_trouble = Some(id);
            } else {
                self.records.push(Record {
                    log: write.log,
                    producer: event.node,
                    producer_id: write.producer_id,
                    is_external: event.is_external,
                    identity,
                    key,
                    count,
                    wants_ack: write.wants_ack,
                    created_at: write.created_at,
                    transaction: write.transaction,
                    first_transaction: write.transaction,
                    written: id,
                    last_written: id,
                    is_repeated: false,
                    has_double: equal.is_some(),
                    acked: None,
                    failed: None,
                    last_copy: None,
                });
                self.by_content.extend(content.map(|content| (content, number)));
            }
            self.written.push(number);
        }
        if let Some(transaction) = write.transaction {
            let transaction = self.transactions.entry(transaction).or_default();
            transaction.records.extend(&self.written[first..]);
            transaction.writes = Some((transaction.writes.map_or(id, |(first, _)| first), id));
            transaction.producer = Some(event.node);
        }
        self.writes.insert(write.id, (first..self.written.len(), write.transaction));
    }

    fn records_of(&self, write: RecordId) -> Vec<RecordNumber> {
        self.writes.get(&write).map(|(range, _)| self.written[range.clone()].to_vec()).unwrap_or_default()
    }

    fn on_ack(&mut self, id: EventId, write: RecordId, mut position: Option<OffsetAndEpoch>) {
        for number in self.records_of(write) {
            let record = &self.records[number];
            // A leader answers a duplicate with the offsets of the original, and knows a duplicate by its sequence number alone.
            let copy = position.and_then(|position| {
                let is_equal = |copy: &CopyNumber| self.records[self.copies[*copy].record].identity == record.identity;
                let own = self.copies_of(number).find(|copy| self.copies[*copy].position.offset == position.offset);
                self.copies_in(record.log?, position.into()).find(is_equal).or(own)
            });
            position.iter_mut().for_each(|position| position.offset += record.count as i64);
            if record.failed.is_some() || self.event(id).at - self.event(record.last_written).at > MAX_PROMPT_ACK_DELAY {
                self.last_trouble = Some(id);
            }
            let record = &mut self.records[number];
            record.acked.get_or_insert(id);
            record.wants_ack &= position.is_some() || record.is_external;
            if let Some(copy) = copy {
                record.last_copy.get_or_insert(copy);
                self.copies[copy].acked.get_or_insert(id);
            }
        }
    }

    fn on_log_change(&mut self, id: EventId, log: LogId, change: &LogChange) {
        match change {
            LogChange::Create { is_new_topic } => self.logs[log].created = Some((id, *is_new_topic)),
            LogChange::Append { offsets, writes, producer_id, digests } => {
                self.overwrite(id, log, Overwrite::by_append(self.history.events[id].at, offsets.epoch, offsets.from));
                let mut offset = offsets.from;
                for write in writes.iter() {
                    let Some((range, transaction)) = self.writes.get(write).cloned() else {
                        offset += 1;
                        continue;
                    };
                    for record in self.written[range].iter().copied() {
                        let (number, position) = (self.copies.len(), OffsetAndEpoch { epoch: offsets.epoch, offset });
                        let digest = digests.as_ref().and_then(|digests| digests.get((offset - offsets.from) as usize));
                        self.copies.push(Copy {
                            record,
                            previous: self.records[record].last_copy.replace(number),
                            log,
                            position,
                            appended: id,
                            acked: None,
                            reader: None,
                            producer_id: *producer_id,
                            transaction,
                            content: digest.map(|digest| digest.content),
                            first_marker: None,
                            marker: None,
                            // A deposed leader keeps appending until it learns of the election.
                            dropped: (offsets.epoch < self.logs[log].epoch).then_some(id),
                            removed: None,
                            held: None,
                            state: State::Lost,
                        });
                        self.logs[log].copies.push(number);
                        self.logs[log].positions.insert(position, number);
                        producer_id.iter().for_each(|producer| self.logs[log].unmarked.entry(*producer).or_default().push(number));
                        transaction.iter().for_each(|transaction| self.transactions.entry(*transaction).or_default().copies.push(number));
                        offset += self.records[record].count as i64;
                    }
                }
            }
            LogChange::Mark { position, producer_id, is_commit } => {
                self.overwrite(id, log, Overwrite::by_append(self.history.events[id].at, position.epoch, position.offset));
                // A deposed leader can append the marker of an earlier transaction late.
                let unmarked = self.logs[log].unmarked.entry(*producer_id).or_default();
                let ended = Vec::from_iter(unmarked.extract_if(.., |copy| self.copies[*copy].position < *position));
                for copy in &ended {
                    self.copies[*copy].first_marker.get_or_insert((id, *is_commit));
                    self.copies[*copy].marker = Some(*is_commit);
                }
                self.logs[log].markers.insert(*position, (*producer_id, ended));
            }
            LogChange::Lead { epoch, ranges } => {
                self.logs[log].epoch = *epoch;
                self.logs[log].elections.insert(self.history.events[id].node, id);
                self.drop_markers(log, |position| epoch_at(ranges, position.offset) != Some(position.epoch));
                for (position, copy) in &self.logs[log].positions {
                    let dropped = &mut self.copies[*copy].dropped;
                    *dropped = (epoch_at(ranges, position.offset) != Some(position.epoch)).then(|| dropped.unwrap_or(id));
                }
            }
            LogChange::Replace => {
                self.logs[log].epoch = 0;
                let written = self.logs[log].positions.keys().map(|position| OffsetRange::from(*position)).collect();
                Overwrite::of_lost_topic(&written).into_iter().for_each(|overwrite| self.overwrite(id, log, overwrite));
            }
            LogChange::Remove { to } => {
                let LogIndex { copies, removed_count, outdated, .. } = &mut self.logs[log];
                while let Some(copy) = copies.get(*removed_count).map(|copy| &mut self.copies[*copy]) {
                    if copy.dropped.is_none() && copy.position.offset >= *to {
                        break;
                    }
                    if outdated.is_some() {
                        copy.dropped.get_or_insert(id);
                    } else if copy.dropped.is_none() && copy.removed.is_none() {
                        (copy.removed, copy.state) = (Some(id), State::Removed);
                    }
                    *removed_count += 1;
                }
            }
            LogChange::Compact(ranges) => {
                for copy in Vec::from_iter(ranges.iter().flat_map(|range| self.copies_in(log, *range))) {
                    (self.copies[copy].removed, self.copies[copy].state) = (Some(id), State::Compacted);
                }
            }
            LogChange::Delete { unsafe_from } => self.logs[log].deleted = Some((id, *unsafe_from)),
            LogChange::Outdated => self.logs[log].outdated = Some(id),
            LogChange::Reach(_) => {}
        }
    }

    /// Drops the copies whose positions a new record takes.
    fn overwrite(&mut self, id: EventId, log: LogId, overwrite: Overwrite) {
        let OffsetRange { epoch, from, to } = overwrite.offsets;
        let range = OffsetAndEpoch { epoch, offset: from }..OffsetAndEpoch { epoch, offset: to };
        if self.logs[log].markers.range(range.clone()).next().is_some() {
            self.drop_markers(log, |position| range.contains(position));
        }
        for (position, copy) in Vec::from_iter(self.logs[log].positions.range(range).map(|(position, copy)| (*position, *copy))) {
            self.logs[log].positions.remove(&position);
            overwrite.rename(&mut self.copies[copy].position);
            self.copies[copy].dropped.get_or_insert(id);
        }
    }

    /// Opens the transactions again whose markers the leader lacks, for the records that it still has.
    fn drop_markers(&mut self, log: LogId, is_dropped: impl Fn(&OffsetAndEpoch) -> bool) {
        let LogIndex { markers, unmarked, .. } = &mut self.logs[log];
        for (_, (producer_id, ended)) in markers.iter().filter(|(position, _)| is_dropped(position)) {
            unmarked.entry(*producer_id).or_default().extend(ended.iter().filter(|copy| self.copies[**copy].removed.is_none()));
        }
        markers.retain(|position, _| !is_dropped(position));
    }

    /// Looks for each copy in the final logs.
    fn find_copies(&mut self, log: LogId, end: &FinalLog) {
        let LogIndex { copies, deleted, outdated, elections, .. } = &self.logs[log];
        let replicas = match end {
            FinalLog::Replicas(_) if self.logs[log].epoch == LOST_EPOCH => return,
            FinalLog::Replicas(replicas) => replicas,
            FinalLog::Deleted(gone) => {
                for number in copies {
                    let copy = &mut self.copies[*number];
                    // The producer of a record that was sent to a new topic expects it there.
                    let is_lost = copy.dropped.is_some() || gone.has(copy.position) || self.records[copy.record].log > Some(log);
                    if outdated.is_some() && copy.removed.is_none() {
                        copy.dropped = copy.dropped.or(*outdated);
                    } else if !is_lost && copy.removed.is_none() {
                        copy.state =
                            if deleted.is_some_and(|(_, from)| copy.position.offset >= from) { State::Uncertain } else { State::Present };
                    }
                }
                return;
            }
        };
        let found = Vec::from_iter(replicas.iter().map(|replica| self.find_in(log, replica)));
        for number in copies {
            let (copy, mut states) = (&mut self.copies[*number], Vec::new());
            let OffsetAndEpoch { epoch, offset } = copy.position;
            for (replica, found) in replicas.iter().zip(&found) {
                // A follower that copies a cleaned log never learns what was in the gaps.
                let has_held = epoch_at(&replica.appended, offset).map_or(copy.dropped.is_none(), |held| held == epoch);
                let state = match found.get(&offset) {
                    _ if copy.state == State::Removed => (copy.state, copy.marker),
                    Some((Some(other), marker)) if other == number => (State::Present, *marker),
                    _ if copy.removed.is_some() => (copy.state, copy.marker),
                    None if replica.holes.iter().any(|hole| hole.contains(&offset)) => (State::Lost, copy.marker),
                    None if has_held && offset < replica.start_offset && outdated.is_none() => (State::Removed, copy.marker),
                    None if has_held && (replica.start_offset..replica.end_offset).contains(&offset) => (State::Compacted, copy.marker),
                    _ => (State::Lost, copy.marker),
                };
                let elected = if replica.may_lead { Some(EventId::MAX) } else { elections.get(&replica.broker).copied() };
                copy.held = copy.held.max(elected.filter(|elected| state.0 == State::Present && *elected > copy.appended));
                states.extend(replica.may_lead.then_some(state));
            }
            let Some((state, marker)) = states.iter().rfind(|(state, _)| *state != State::Lost).copied() else { continue };
            copy.state = if states.iter().any(|(state, _)| *state == State::Lost) { State::Uncertain } else { state };
            copy.marker = marker;
        }
    }

    /// The copy at each offset of a final log, with whether the next marker of its producer is a commit.
    fn find_in(&self, log: LogId, replica: &Replica) -> BTreeMap<i64, (Option<CopyNumber>, Option<bool>)> {
        let (mut found, mut markers) = (Vec::new(), BTreeMap::new());
        for batch in replica.batches.iter().rev() {
            if let BatchKind::Commit | BatchKind::Abort = batch.kind {
                markers.insert(batch.producer_id, batch.kind == BatchKind::Commit);
                found.push((batch.base_offset, (None, None)));
                continue;
            }
            let digests = matches!(batch.records, BatchRecords::Raw(_)).then(|| batch.digests()).flatten();
            for (place, (offset, record)) in batch.iter().enumerate().filter(|(_, (offset, _))| *offset >= replica.start_offset) {
                let Some(copy) = self.logs[log].positions.get(&OffsetAndEpoch { epoch: batch.leader_epoch, offset }) else { continue };
                // Replicas that have diverged hold different records at one position.
                let digest = digests.as_ref().filter(|digests| digests.len() == batch.records.len()).and_then(|digests| digests.get(place));
                let identity = record.id.map(Identity::Id).or(digest.map(|digest| Identity::Content(digest.content)));
                let is_it = |copy: &CopyNumber| match self.records[self.copies[*copy].record].identity {
                    Identity::Unknown(..) => true,
                    own => identity.is_none_or(|identity| identity == own),
                };
                let overwritten = || self.logs[log].copies.iter().copied().filter(|copy| self.copies[*copy].position.offset == offset);
                let copy = Some(*copy).filter(is_it).or_else(|| overwritten().find(is_it));
                found.push((offset, (copy, markers.get(&batch.producer_id).copied())));
            }
        }
        found.into_iter().collect()
    }

    /// The copies that were last appended at these positions.
    fn copies_in(&self, log: LogId, OffsetRange { epoch, from, to }: OffsetRange) -> impl Iterator<Item = CopyNumber> {
        let range = OffsetAndEpoch { epoch, offset: from }..OffsetAndEpoch { epoch, offset: to.max(from) };
        self.logs[log].positions.range(range).map(|(_, copy)| *copy)
    }

    /// The copies of a record, the latest first.
    pub(super) fn copies_of(&self, record: RecordNumber) -> impl Iterator<Item = CopyNumber> + Clone {
        successors(self.records[record].last_copy, |copy| self.copies[*copy].previous)
    }

    pub(super) fn event(&self, id: EventId) -> &'a Event {
        &self.history.events[id]
    }

    /// Whether an event belongs to the judged part of the run. A harm that no event shows is judged.
    pub(super) fn is_judged(&self, id: impl Into<Option<EventId>>) -> bool {
        id.into().is_none_or(|id| id >= self.history.first)
    }

    /// Whether the producer of a copy has committed it. If its commit had no answer, the first marker tells.
    pub(super) fn is_committed(&self, copy: &Copy) -> bool {
        let is_marked = matches!(copy.first_marker, Some((_, true)));
        match copy.transaction.and_then(|transaction| self.transactions.get(&transaction)) {
            _ if copy.producer_id.is_none() => true,
            Some(transaction) => transaction.confirmed.is_some() || (transaction.commit_requested.is_some() && is_marked),
            None => is_marked,
        }
    }

    /// Whether a copy is committed, if only by a marker that its producer has not asked for.
    pub(super) fn is_readable(&self, copy: &Copy) -> bool {
        self.is_committed(copy) || (copy.is_kept() && copy.marker == Some(true))
    }

    /// Shows a harm to a copy. Without an event, the harm is that of the final logs.
    pub(super) fn witness(&self, copy: &Copy, shown: impl Into<Option<EventId>>) -> Witness {
        let client = Some(ReportedClient::Producer(self.records[copy.record].producer));
        Witness { position: Some(copy.position), client, ..self.witness_in(Some(copy.log), shown) }
    }

    pub(super) fn witness_in(&self, log: Option<LogId>, shown: impl Into<Option<EventId>>) -> Witness {
        let event = shown.into().map(|id| self.event(id));
        let (at, partition) = (event.map_or(self.end(), |event| event.at), log.map(|log| self.history.logs[log].clone()));
        Witness { partition, from: at, to: at, fact: event.map(|event| event.fact), ..Witness::default() }
    }

    /// When the last real client has gone, if all have.
    pub(super) fn application_end(&self) -> Option<EventId> {
        let active = self.history.events.iter().filter(|event| event.is_external).map(|event| event.node);
        BTreeSet::from_iter(active).iter().map(|client| self.exits.get(client).copied()).try_fold(0, |last, exit| Some(exit?.max(last)))
    }

    /// The end of the run, without the time in which it has settled.
    pub(super) fn end(&self) -> Micros {
        self.history.ended_at.unwrap_or(self.now)
    }
}

impl Record {
    /// Whether a client has written it, and not a broker.
    pub(super) fn is_by_client(&self) -> bool {
        self.is_external || matches!(self.identity, Identity::Id(_))
    }

    pub(super) fn is_tombstone(&self) -> bool {
        self.key.is_some_and(|key| self.identity == Identity::Content(key))
    }
}

impl Copy {
    /// Whether it belongs to a transaction that has no marker in the log.
    pub(super) fn is_hanging(&self) -> bool {
        self.producer_id.is_some() && self.state == State::Present && self.marker.is_none()
    }

    /// Whether the log has it or has removed it on purpose, and no marker aborts it.
    pub(super) fn is_kept(&self) -> bool {
        self.state != State::Lost && (self.producer_id.is_none() || self.marker != Some(false))
    }
}

/// The leader epoch at an offset, for ranges in the order of their offsets.
fn epoch_at(ranges: &[OffsetRange], offset: i64) -> Option<i32> {
    ranges.get(ranges.partition_point(|range| range.to <= offset)).filter(|range| range.from <= offset).map(|range| range.epoch)
}
