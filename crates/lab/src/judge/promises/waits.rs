//! The promises that writes, reads and partitions wait no longer than a limit.

use super::reads::{MAX_FETCH_DURATION, add_stuck_readers, check_skips, witness};
use crate::judge::history::{EventId, Failure, LogChange, LogId, Op, Reach, TransactionStep};
use crate::judge::index::{Index, State};
use crate::judge::logs::Stall;
use crate::judge::readings::{Progress, Reading};
use crate::judge::report::ReportedClient;
use crate::judge::verdict::{Evidence, Gap, Harm, Witness};
use crate::ledger::OffsetAndEpoch;
use crate::sim::{EPOCH, Micros, SECOND};
use std::collections::BTreeMap;

/// A new partition needs a moment to get its first leader. A shorter wait than this is not an outage.
const FIRST_LEADER_DELAY: Micros = SECOND;

/// The time from a write to its ack, from an append to its read, or in which a partition has no leader.
#[derive(Clone, Debug)]
pub(in crate::judge) struct Wait {
    pub(in crate::judge) harm: Harm,
    pub(in crate::judge) client: Option<ReportedClient>,
    pub(in crate::judge) log: Option<LogId>,
    pub(in crate::judge) position: Option<OffsetAndEpoch>,
    pub(in crate::judge) count: u64,
    pub(in crate::judge) from: Micros,
    pub(in crate::judge) end: End,
    /// A real client waits only until the run ends. A simulated one goes on while the run settles.
    pub(in crate::judge) is_external: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::judge) enum End {
    Served(EventId),
    Failed(EventId),
    /// The client has no use for the outcome any more.
    Withdrawn(EventId),
    /// The client was gone before there was an outcome.
    Abandoned(EventId),
    Open,
}

impl Wait {
    /// The harm if the wait ends with a failure.
    pub(in crate::judge) fn failure(&self) -> Harm {
        if self.harm == Harm::CommitDelay { Harm::TransactionFailed } else { Harm::WriteFailed }
    }

    pub(in crate::judge) fn ended(&self) -> Option<EventId> {
        match self.end {
            End::Served(id) | End::Failed(id) | End::Withdrawn(id) | End::Abandoned(id) => Some(id),
            End::Open => None,
        }
    }

    /// The wait as far as it lies in the judged part of the run, and before `horizon`.
    pub(in crate::judge) fn witness(&self, index: &Index, horizon: Micros) -> Witness {
        let (ended, from) = (self.ended().filter(|id| index.event(*id).at <= horizon), self.from.max(index.history.began_at));
        let shown = index.witness_in(self.log, ended);
        let to = if ended.is_some() { shown.to } else { horizon };
        Witness { position: self.position, client: self.client.clone(), from: from.min(to), to, ..shown }
    }
}

/// Checks the waits that began before the end of the run. Healing would shorten them, so they are measured only until then.
fn check(index: &Index, waits: &[Wait], limit: Micros) -> Evidence {
    let mut evidence = Evidence::default();
    for wait in
        waits.iter().filter(|wait| wait.from <= index.end() && Some(wait.from) != index.history.healed_at && index.is_judged(wait.ended()))
    {
        let horizon = if wait.is_external { index.end() } else { index.history.healed_at.unwrap_or(index.now) };
        let witness = wait.witness(index, horizon);
        match if witness.fact.is_some() { wait.end } else { End::Open } {
            _ if witness.duration() > limit => evidence.add(wait.harm, wait.count, witness),
            End::Failed(_) => evidence.add(wait.failure(), wait.count, Witness { from: witness.to, ..witness }),
            End::Abandoned(_) if wait.harm != Harm::ReadDelay => evidence.add_gap(Gap::Unfinished, wait.count, witness),
            End::Abandoned(_) | End::Open if witness.duration() > MAX_FETCH_DURATION || wait.harm == Harm::Offline => {
                evidence.add_gap(Gap::Unfinished, wait.count, witness)
            }
            end => {
                evidence.checked += if matches!(end, End::Served(_)) && wait.harm != Harm::CommitDelay { wait.count } else { 0 };
                if witness.duration() > evidence.longest_wait.as_ref().map_or(0, Witness::duration) {
                    evidence.longest_wait = Some(witness);
                }
            }
        }
    }
    evidence
}

/// Each write is acknowledged within the limit, and so is each commit of a transaction. None of them fails.
pub(in crate::judge) fn write_within(index: &Index, limit: Micros) -> Evidence {
    let mut evidence = check(index, &writes(index), limit);
    // The wait of a real client counts from its first request. It may have held the record back since its timestamp.
    for record in index.records.iter().filter(|record| record.is_external && record.created_at >= index.history.began_at.max(EPOCH)) {
        let witness = Witness { from: record.created_at, ..index.witness_in(record.log, record.acked.unwrap_or(record.written)) };
        if witness.duration() > limit || matches!(record.failed, Some((_, Failure::Unclear))) {
            evidence.add_gap(
                Gap::InsideClient,
                record.count,
                Witness { client: Some(ReportedClient::Producer(record.producer)), ..witness },
            );
        }
    }
    // After trouble, it sends nothing until it has a leader, a coordinator and its metadata again.
    let troubles = Vec::from_iter(index.history.events.iter().filter(|event| matches!(event.op, Op::Trouble)).map(|event| event.at));
    let mut writers: BTreeMap<_, Vec<Micros>> = BTreeMap::new();
    for record in index.records.iter().filter(|record| record.is_external) {
        writers.entry((record.producer, record.log)).or_default().push(index.event(record.written).at);
    }
    for ((client, log), writes) in writers {
        let end = index.exits.get(&client).map_or(index.end(), |exit| index.event(*exit).at);
        for (last, to) in [Micros::MIN].iter().chain(&writes).zip(writes.iter().copied().chain([end])) {
            let from = troubles.get(troubles.partition_point(|at| at < last)).copied().filter(|from| to - from > limit);
            let witness =
                from.map(|from| Witness { from, to, client: Some(ReportedClient::Producer(client)), ..index.witness_in(log, None) });
            witness.into_iter().for_each(|witness| evidence.add_gap(Gap::InsideClient, 1, witness));
        }
    }
    add_stalls(index, |stall| stall.may_write && (stall.is_stuck || stall.to - stall.from > limit), &mut evidence);
    evidence
}

fn add_stalls(index: &Index, is_too_long: impl Fn(&Stall) -> bool, evidence: &mut Evidence) {
    for Stall { client, from, to, .. } in index.stalls.iter().filter(|stall| is_too_long(stall)) {
        let client = Some(ReportedClient::Consumer(*client));
        evidence.add_gap(Gap::InsideClient, 1, Witness { from: *from, to: *to, client, ..Witness::default() });
    }
}

/// Each committed record is delivered within the limit to each reader that wants it. None is skipped.
pub(in crate::judge) fn read_within(index: &Index, readings: &[Reading], limit: Micros) -> Evidence {
    let mut evidence = check(index, &reads(index, readings), limit);
    for (reading, (copy, progress)) in readings.iter().flat_map(|reading| reading.due.iter().map(move |due| (reading, due))) {
        let is_open = match progress {
            Progress::Dropped { again: Some(id), .. } => index.event(*id).at - index.event(index.copies[*copy].appended).at > limit,
            // A real client without a group can mean to leave records out.
            Progress::Skipped(_) => reading.is_external && !reading.is_group(),
            // Nor does the wire show whether it is done or held up, as long as it is connected.
            Progress::Unread if reading.is_external && !reading.is_group() => {
                let exit = reading.events.last().and_then(|id| index.exits.get(&index.event(*id).node));
                exit.map_or(index.end(), |id| index.event(*id).at) - index.event(index.copies[*copy].appended).at > limit
            }
            _ => false,
        };
        is_open.then(|| evidence.add_gap(Gap::InsideClient, 1, witness(index, reading, *copy, None)));
    }
    let skips = check_skips(index, readings.iter().filter(|reading| reading.is_group() || !reading.is_external));
    evidence.cases.extend(skips.cases);
    evidence.unchecked = skips.unchecked;
    skips.gap.into_iter().for_each(|(gap, count, first)| evidence.add_gap(gap, count, first));
    add_stuck_readers(index, readings, &mut evidence);
    add_stalls(index, |stall| stall.may_read && stall.group.is_none() && stall.to - stall.from > limit, &mut evidence);
    evidence
}

/// No partition is without a leader that clients can reach for longer than the limit.
pub(in crate::judge) fn online_within(index: &Index, limit: Micros) -> Evidence {
    Evidence { checked: index.logs.len() as u64, ..check(index, &outages(index), limit) }
}

/// The waits of all writes and commits.
pub(in crate::judge) fn writes(index: &Index) -> Vec<Wait> {
    let (mut exits, mut calls, mut waits) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::<_, EventId>::new(), Vec::new());
    let commit_wait = |call: EventId, end| {
        let (event, harm) = (index.event(call), Harm::CommitDelay);
        let (client, is_external) = (Some(ReportedClient::Producer(event.node)), event.is_external);
        // After `max.block.ms`, the call throws even if it succeeds later.
        let limit = if let Op::Transaction { step: TransactionStep::Call { limit, .. }, .. } = event.op { limit } else { None };
        let end = match end {
            End::Served(id) | End::Abandoned(id) if limit.is_some_and(|limit| index.event(id).at - event.at >= limit) => End::Failed(id),
            end => end,
        };
        Wait { harm, client, log: None, position: None, count: 1, from: event.at, end, is_external }
    };
    for (id, event) in index.history.events.iter().enumerate() {
        match event.op {
            Op::Exit => {
                exits.entry(event.node).or_default().push(id);
                let is_own = |call: &EventId| index.event(*call).node == event.node && !event.is_external;
                waits.extend(calls.values().copied().filter(is_own).map(|call| commit_wait(call, End::Abandoned(id))));
                calls.retain(|_, call| !is_own(call));
            }
            Op::Transaction { transaction, step } => match (step, calls.remove(&transaction)) {
                (TransactionStep::Call { .. }, call) => _ = calls.insert(transaction, call.unwrap_or(id)),
                (TransactionStep::Confirmed { .. }, Some(call)) => waits.push(commit_wait(call, End::Served(id))),
                (TransactionStep::Failed, call) => waits.push(commit_wait(call.unwrap_or(id), End::Failed(id))),
                (TransactionStep::Aborted, Some(call)) => waits.push(commit_wait(call, End::Failed(id))),
                _ => {}
            },
            _ => {}
        }
    }
    waits.extend(
        calls
            .into_values()
            .map(|call| commit_wait(call, index.exits.get(&index.event(call).node).map_or(End::Open, |id| End::Abandoned(*id)))),
    );
    for (number, record) in index
        .records
        .iter()
        .enumerate()
        .filter(|(_, record)| (record.is_by_client() || record.failed.is_some()) && (record.wants_ack || !record.is_external))
    {
        // Its ack in a transaction that is aborted is of no use to a record that was first written outside of one.
        let is_void = record.first_transaction.is_none()
            && record.transaction.is_some()
            && !index.copies_of(number).any(|copy| index.is_committed(&index.copies[copy]));
        let aborted = record.first_transaction.and_then(|it| index.transactions.get(&it)?.aborted);
        let aborted = aborted.filter(|id| record.is_external && *id > record.written && record.acked.is_none_or(|acked| acked > *id));
        let exit = || {
            exits
                .get(&record.producer)?
                .iter()
                .copied()
                .find(|exit| index.event(*exit).at >= record.created_at && (*exit > record.written || record.log.is_none()))
        };
        let end = match (record.acked.filter(|_| !is_void), record.failed) {
            (_, Some((failed, Failure::Final | Failure::Refused))) if record.acked.is_none_or(|acked| failed < acked) => {
                End::Failed(failed)
            }
            _ if aborted.is_some() => aborted.map_or(End::Open, End::Abandoned),
            (Some(acked), _) if record.wants_ack => End::Served(acked),
            (Some(id), _) | (None, Some((id, Failure::Withdrawn))) => End::Withdrawn(id),

            // A real client that has ended without an ack has given the record up.
            _ if record.is_external => index.exits.get(&record.producer).map_or(End::Open, |id| End::Failed(*id)),
            _ => exit().map_or(End::Open, End::Abandoned),
        };
        let from = if record.is_external { index.event(record.written).at } else { record.created_at };
        let (client, is_external) = (Some(ReportedClient::Producer(record.producer)), record.is_external);
        waits.push(Wait { harm: Harm::WriteDelay, client, log: record.log, position: None, count: record.count, from, end, is_external });
    }
    waits
}

/// The waits of all records for their readers.
pub(in crate::judge) fn reads(index: &Index, readings: &[Reading]) -> Vec<Wait> {
    let mut waits = Vec::new();
    let application_end = index.application_end();
    for reading in readings {
        let (first, last) = (reading.events.first().copied(), reading.events.last().copied());
        for (number, progress) in &reading.due {
            let copy = &index.copies[*number];
            let wants = reading.wants.iter().filter(|want| want.events.end > copy.appended);
            let end = match *progress {
                Progress::Read(id) | Progress::Dropped { first: id, .. } => End::Served(id),
                Progress::Excused(id) => End::Withdrawn(id),
                // A real client without a group that has read to the end may be done.
                Progress::Unread if reading.is_external && !reading.is_group() && last < Some(copy.appended) => continue,
                // A record that the log no longer has will not come.
                Progress::Unread if copy.state == State::Removed && reading.is_before_start(copy) => continue,
                Progress::Unread => {
                    let exit = || last.and_then(|id| index.exits.get(&index.event(id).node)).copied();
                    let closed = wants.clone().map(|want| want.closed.unwrap_or(want.events.end)).max().or_else(exit);
                    let ends = [closed, index.logs[reading.log].deleted.map(|(id, _)| id), application_end.filter(|_| reading.is_external)];
                    match ends.into_iter().flatten().min() {
                        Some(id) if id < copy.appended => continue,
                        Some(id) if id < EventId::MAX => End::Abandoned(id),
                        _ => End::Open,
                    }
                }
                _ => continue,
            };
            let since = wants.map(|want| want.events.start).next().or(first.filter(|_| reading.wants.is_empty()));
            let from = index.event(copy.appended.max(since.unwrap_or(0))).at;
            let (client, log, position) = (Some(reading.reader.clone()), Some(reading.log), Some(copy.position));
            let (count, is_external) = (index.records[copy.record].count, reading.is_external);
            waits.push(Wait { harm: Harm::ReadDelay, client, log, position, count, from, end, is_external });
        }
    }
    waits
}

/// The intervals in which clients could not reach a leader of a partition.
pub(in crate::judge) fn outages(index: &Index) -> Vec<Wait> {
    let (mut offline, mut outages) = (BTreeMap::new(), Vec::new());
    let mut add = |log, since: EventId, end| {
        let from = index.event(since).at;
        let outage = Wait { harm: Harm::Offline, client: None, log: Some(log), position: None, count: 1, from, end, is_external: false };
        let is_new = matches!(index.event(since).op, Op::Log { change: LogChange::Create { .. }, .. });
        if !is_new || outage.witness(index, index.now).duration() >= FIRST_LEADER_DELAY {
            outages.push(outage);
        }
    };
    for (id, event) in index.history.events.iter().enumerate() {
        let Op::Log { log, change } = &event.op else { continue };
        match change {
            LogChange::Create { .. } | LogChange::Reach(Reach::Offline) => _ = offline.entry(*log).or_insert(id),
            LogChange::Reach(Reach::Unobserved) => _ = offline.remove(log),
            LogChange::Reach(Reach::Online) => offline.remove(log).into_iter().for_each(|since| add(*log, since, End::Served(id))),
            LogChange::Delete { .. } => offline.remove(log).into_iter().for_each(|since| add(*log, since, End::Abandoned(id))),
            _ => {}
        }
    }
    offline.into_iter().for_each(|(log, since)| add(log, since, End::Open));
    outages
}
