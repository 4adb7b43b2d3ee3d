//! One share group's view of a partition: which records are acquired, by which member, until when, and their delivery counts
//! (SharePartition).
//!
//! Kafka keeps one state per batch until its records diverge. Here each record always has its own state, which gives the same results.

use crate::errors::ErrorCode;
use crate::protocol::share::{Acknowledgement, AcknowledgementBatch, AcquiredRecords};
use crate::record::share::{RecordState, ShareKey, ShareState, StateBatch};
use crate::record::{BatchKind, RecordBatch};
use crate::sim::Micros;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The group settings that control record acquisition and redelivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShareLimits {
    /// `share.record.lock.duration.ms`.
    pub lock_duration: Micros,
    /// `share.delivery.count.limit`.
    pub max_deliveries: i32,
    /// `share.partition.max.record.locks`.
    pub(crate) max_record_locks: i64,
    /// `share.renew.acknowledge.enable`.
    pub(crate) renewable: bool,
    /// Whether the group has a dead-letter queue.
    pub(crate) dead_letters: bool,
}

impl ShareLimits {
    /// The delivery count at which throttling starts: the batch is redelivered in ever smaller portions, to isolate a poison record
    /// (KAFKA-17541).
    fn throttle_threshold(&self) -> i32 {
        ((self.max_deliveries + 1) / 2).max(2)
    }

    /// The next state of a record that will not be delivered again.
    fn archived_state(&self) -> RecordState {
        if self.dead_letters { RecordState::Archiving } else { RecordState::Archived }
    }

    /// The next state of a released record: available again, unless it has reached the delivery count limit.
    fn released_state(&self, delivery_count: i32) -> RecordState {
        if delivery_count >= self.max_deliveries { self.archived_state() } else { RecordState::Available }
    }
}

/// A member's request to acquire records.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AcquireRequest<'a> {
    pub(crate) member: &'a Rc<str>,
    /// `max.poll.records`.
    pub(crate) max_records: i32,
    /// How many more records the fetch may acquire, after subtracting those acquired from earlier partitions.
    pub(crate) remaining: i64,
    /// Whether the record count is a strict limit (`share.acquire.mode=record_limit`). Otherwise whole batches are acquired.
    pub(crate) is_strict_limit: bool,
}

/// The state of a record between the start offset and the last acquired offset (InFlightState).
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct InFlightState {
    state: RecordState,
    delivery_count: i32,
    /// The member that has acquired the record.
    member: Option<Rc<str>>,
    locked_until: Micros,
    /// The member that held the record before the pending state change. If writing the change fails, this member gets the record back.
    former: Option<Rc<str>>,
    is_changing: bool,
}

impl InFlightState {
    fn new(state: RecordState, delivery_count: i32) -> InFlightState {
        InFlightState { state, delivery_count, member: None, locked_until: 0, former: None, is_changing: false }
    }

    /// Makes the new state effective without waiting for the write.
    fn take_effect(&mut self) {
        (self.is_changing, self.former) = (false, None);
    }

    fn is_free(&self) -> bool {
        self.state == RecordState::Available && !self.is_changing
    }
}

/// A read-only view of one record's delivery state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShareRecordStatus<'a> {
    pub offset: i64,
    pub state: RecordState,
    pub delivery_count: i32,
    /// The member that has acquired the record, and the time at which its lock expires.
    pub held: Option<(&'a Rc<str>, Micros)>,
}

/// The delivery state that a partition leader keeps for one share group (SharePartition).
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct SharePartition {
    pub(crate) key: ShareKey,
    pub(crate) leader_epoch: i32,
    pub(crate) state_epoch: i32,
    /// Whether the state has been read from the share coordinator.
    pub is_loaded: bool,
    start_offset: i64,
    end_offset: i64,
    /// Groups of records that were acquired together, keyed by the group's first offset (InFlightBatch).
    batches: BTreeMap<i64, Vec<InFlightState>>,
    /// A lower bound on the time at which the next acquisition lock expires.
    next_lock_expiry: Option<Micros>,
}

impl SharePartition {
    pub(crate) fn new(key: ShareKey, leader_epoch: i32) -> SharePartition {
        SharePartition {
            key,
            leader_epoch,
            state_epoch: 0,
            is_loaded: false,
            start_offset: 0,
            end_offset: 0,
            batches: BTreeMap::new(),
            next_lock_expiry: None,
        }
    }

    // ---- getters

    /// The share partition start offset. All earlier records are acknowledged or archived.
    pub fn start_offset(&self) -> i64 {
        self.start_offset
    }

    /// The earliest time at which an acquisition lock may expire.
    pub(crate) fn next_lock_expiry(&self) -> Option<Micros> {
        self.next_lock_expiry
    }

    /// Iterates over the acquired records as (offset, member, delivery count).
    pub(crate) fn acquired_records(&self) -> impl Iterator<Item = (i64, &Rc<str>, i32)> {
        let records = self.batches.iter().flat_map(|(first, records)| (*first..).zip(records));
        records.filter_map(|(offset, record)| Some((offset, record.member.as_ref()?, record.delivery_count)))
    }

    /// Iterates over the tracked records from the start offset on, in whatever state they are.
    pub fn records(&self) -> impl Iterator<Item = ShareRecordStatus<'_>> {
        let records = self.batches.iter().flat_map(|(first, records)| (*first..).zip(records));
        let known = records.filter(|(offset, _)| *offset >= self.start_offset);
        known.map(|(offset, record)| ShareRecordStatus {
            offset,
            state: record.state,
            delivery_count: record.delivery_count,
            held: record.member.as_ref().map(|member| (member, record.locked_until)),
        })
    }

    fn last_cached(&self) -> Option<i64> {
        self.batches.iter().next_back().map(|(first, records)| first + records.len() as i64 - 1)
    }

    fn record_mut(&mut self, offset: i64) -> Option<&mut InFlightState> {
        let (first, records) = self.batches.range_mut(..=offset).next_back()?;
        records.get_mut(usize::try_from(offset - first).ok()?)
    }

    /// The first offset that a member could acquire.
    pub(crate) fn next_fetch_offset(&self) -> i64 {
        match self.last_cached() {
            Some(last) if self.start_offset <= last => {
                let records = self.batches.iter().flat_map(|(first, records)| (*first..).zip(records));
                records.into_iter().find(|(_, record)| record.is_free()).map_or(self.end_offset + 1, |(offset, _)| offset)
            }
            _ => self.end_offset,
        }
    }

    fn in_flight(&self) -> i64 {
        if self.batches.is_empty() { 0 } else { self.end_offset - self.start_offset + 1 }
    }

    /// Whether a member may be able to acquire records, given `share.partition.max.record.locks`.
    pub(crate) fn can_acquire(&self, limits: &ShareLimits) -> bool {
        self.is_loaded && (self.next_fetch_offset() != self.end_offset + 1 || self.in_flight() < limits.max_record_locks)
    }

    // ---- persisted state

    /// Initializes the partition from the share coordinator's state. Returns the batches that still have to be written to the dead-letter
    /// queue.
    pub(crate) fn load(&mut self, state: &ShareState, start_offset: i64) -> Vec<StateBatch> {
        self.is_loaded = true;
        self.state_epoch = state.state_epoch;
        self.start_offset = start_offset;
        let mut next = start_offset;
        for batch in &state.batches {
            if batch.first > next {
                // A gap in the persisted state: a previous leader delivered these records, but they were never acknowledged.
                self.insert(next, batch.first - 1, InFlightState::new(RecordState::Available, 0));
            }
            self.insert(batch.first, batch.last, InFlightState::new(batch.state, batch.delivery_count));
            next = batch.last + 1;
        }
        self.end_offset = self.last_cached().unwrap_or(start_offset);
        self.advance_start();
        state.batches.iter().filter(|batch| batch.state == RecordState::Archiving).copied().collect()
    }

    fn insert(&mut self, first: i64, last: i64, record: InFlightState) {
        if let Ok(count) = usize::try_from(last - first + 1) {
            self.batches.insert(first, vec![record; count]);
        }
    }

    // ---- acquiring records

    /// Acquires records for a member from `data`, which was read from the log starting at `fetch_offset`.
    pub(crate) fn acquire(
        &mut self,
        now: Micros,
        demand: &AcquireRequest,
        fetch_offset: i64,
        data: &[Rc<RecordBatch>],
        limits: &ShareLimits,
    ) -> Vec<AcquiredRecords> {
        let mut acquired = Vec::new();
        let (Some(first), Some(last)) = (data.first(), data.last()) else { return acquired };
        let mut last = last.last_offset;
        let mut most = demand.remaining.min(limits.max_record_locks - self.in_flight());
        if most <= 0 && fetch_offset <= self.end_offset {
            // The in-flight limit is reached, so only released records can be acquired until the start offset advances.
            most = demand.remaining.min(self.end_offset - fetch_offset + 1);
            last = last.min(self.end_offset);
        }
        if most <= 0 || last < self.start_offset {
            return acquired;
        }
        let first = first.base_offset;
        self.archive_deleted_records(fetch_offset, first);
        let from = match self.batches.range(..=first).next_back() {
            None => first.max(self.start_offset),
            Some((at, records)) if at + records.len() as i64 > first => *at,
            Some(_) => first,
        };
        let known: Vec<i64> = self.batches.range(first.min(from)..=last.max(first.min(from))).map(|(at, _)| *at).collect();
        let mut next = from;
        for at in known {
            let count = acquired_count(&acquired);
            if count >= most {
                return acquired;
            }
            let Some(records) = self.batches.get(&at) else { continue };
            next = at + records.len() as i64;
            let wanted = |offset: i64| (first..=last).contains(&offset);
            let free = (at..).zip(records).filter(|(offset, record)| wanted(*offset) && record.is_free());
            let is_throttled = free.map(|(_, record)| record.delivery_count).max().unwrap_or(0) >= limits.throttle_threshold();
            if is_throttled && count > 0 {
                return acquired;
            }
            let limit = if demand.is_strict_limit { most - count } else { i64::MAX };
            let got = self.acquire_for_redelivery(now, demand.member, at, (first, last), limit, limits, &mut acquired);
            if is_throttled && got {
                return acquired;
            }
        }
        if acquired_count(&acquired) < most && next <= last {
            self.acquire_new(now, demand, (next, last), most - acquired_count(&acquired), data, limits, &mut acquired);
        }
        acquired
    }

    /// Archives available records that retention or compaction has removed from the log.
    fn archive_deleted_records(&mut self, fetch_offset: i64, first: i64) {
        for offset in fetch_offset..first {
            if let Some(record) = self.record_mut(offset).filter(|record| record.is_free()) {
                record.state = RecordState::Archived;
            }
        }
    }

    /// Acquires the available records of an in-flight batch for redelivery. Returns whether any were acquired.
    #[allow(clippy::too_many_arguments)]
    fn acquire_for_redelivery(
        &mut self,
        now: Micros,
        member: &Rc<str>,
        at: i64,
        (first, last): (i64, i64),
        limit: i64,
        limits: &ShareLimits,
        acquired: &mut Vec<AcquiredRecords>,
    ) -> bool {
        let Some(records) = self.batches.get_mut(&at) else { return false };
        let size = records.len() as i64;
        let (mut got, mut portion) = (0, i64::MAX);
        for (offset, record) in (at..).zip(records).filter(|(offset, record)| (first..=last).contains(offset) && record.is_free()) {
            let is_last_try = limits.max_deliveries > 2 && record.delivery_count == limits.max_deliveries - 1;
            if is_last_try && got > 0 {
                break;
            }
            if record.delivery_count >= limits.throttle_threshold() && portion == i64::MAX {
                portion = (size >> (record.delivery_count - limits.throttle_threshold() + 1).min(62)).max(1);
            }
            record.state = RecordState::Acquired;
            record.delivery_count += 1;
            record.member = Some(member.clone());
            record.locked_until = now + limits.lock_duration;
            push_acquired(acquired, offset, offset, record.delivery_count);
            got += 1;
            if is_last_try || got >= limit.min(portion) {
                break;
            }
        }
        if got > 0 {
            self.track_lock_expiry(now + limits.lock_duration);
        }
        got > 0
    }

    /// Acquires records for their first delivery. Takes whole log batches unless the record count is a strict limit.
    #[allow(clippy::too_many_arguments)]
    fn acquire_new(
        &mut self,
        now: Micros,
        demand: &AcquireRequest,
        (mut first, mut last): (i64, i64),
        most: i64,
        data: &[Rc<RecordBatch>],
        limits: &ShareLimits,
        acquired: &mut Vec<AcquiredRecords>,
    ) {
        if self.batches.is_empty() {
            first = first.max(self.end_offset);
        }
        if most < last - first + 1 {
            let wanted = first + most - 1;
            last = data.iter().find(|batch| (batch.base_offset..=batch.last_offset).contains(&wanted)).map_or(wanted, |b| b.last_offset);
        }
        if first > last {
            return;
        }
        let taken = InFlightState {
            member: Some(demand.member.clone()),
            locked_until: now + limits.lock_duration,
            ..InFlightState::new(RecordState::Acquired, 1)
        };
        if self.batches.is_empty() {
            self.start_offset = first;
        }
        self.end_offset = self.end_offset.max(last);
        self.track_lock_expiry(now + limits.lock_duration);
        if demand.is_strict_limit {
            let end = last.min(first + most - 1);
            self.insert(first, last, InFlightState::new(RecordState::Available, 0));
            for offset in first..=end {
                if let Some(record) = self.record_mut(offset) {
                    *record = taken.clone();
                }
            }
            push_acquired(acquired, first, end, 1);
            return;
        }
        push_acquired(acquired, first, last, 1);
        let portion = i64::from(demand.max_records);
        if last - first + 1 > portion {
            for base in data.iter().map(|batch| batch.base_offset).filter(|base| *base <= last) {
                if base - first >= portion {
                    self.insert(first, base - 1, taken.clone());
                    first = base;
                }
            }
        }
        self.insert(first, last, taken);
    }

    /// Archives the newly acquired records that belong to aborted transactions, and returns the rest. `aborted` holds each transaction's
    /// producer id and first offset (SharePartition.filterAbortedTransactionalAcquiredRecords).
    pub(crate) fn without_aborted(
        &mut self,
        acquired: Vec<AcquiredRecords>,
        data: &[Rc<RecordBatch>],
        mut aborted: Vec<(i64, i64)>,
    ) -> Vec<AcquiredRecords> {
        if aborted.is_empty() {
            return acquired;
        }
        aborted.sort_by_cached_key(|(_, first_offset)| std::cmp::Reverse(*first_offset));
        let (mut producers, mut gone) = (BTreeSet::new(), BTreeSet::new());
        for batch in data {
            while let Some((producer, _)) = aborted.pop_if(|(_, first_offset)| *first_offset <= batch.last_offset) {
                producers.insert(producer);
            }
            if batch.kind == BatchKind::Abort && batch.is_marker() {
                producers.remove(&batch.producer_id);
            } else if batch.kind == BatchKind::Transactional && producers.contains(&batch.producer_id) {
                gone.extend(batch.base_offset..=batch.last_offset);
            }
        }
        let mut kept = Vec::new();
        for records in acquired {
            for offset in records.first..=records.last {
                if !gone.contains(&offset) {
                    push_acquired(&mut kept, offset, offset, records.delivery_count);
                } else if let Some(record) = self.record_mut(offset) {
                    (record.state, record.member) = (RecordState::Archived, None);
                }
            }
        }
        kept
    }

    fn track_lock_expiry(&mut self, at: Micros) {
        self.next_lock_expiry = Some(self.next_lock_expiry.map_or(at, |next| next.min(at)));
    }

    // ---- acknowledging and releasing records

    /// Applies a member's acknowledgements atomically. Returns the state changes to persist. Call `complete_write` once the write has
    /// finished.
    ///
    /// # Errors
    ///
    /// Returns INVALID_RECORD_STATE if the member does not hold one of the records, or renews a lock although renewal is disabled.
    pub(crate) fn acknowledge(
        &mut self,
        now: Micros,
        member: &Rc<str>,
        answers: &[AcknowledgementBatch],
        limits: &ShareLimits,
    ) -> Result<Vec<StateBatch>, ErrorCode> {
        let mut changes = Vec::new();
        let start = self.start_offset;
        for batch in answers.iter().filter(|batch| batch.last >= start) {
            // SharePartition.fetchSubMapForAcknowledgementBatch
            let cached_end = |offset: i64| self.batches.range(..=offset).next_back().map(|(first, records)| first + records.len() as i64);
            if cached_end(batch.first.max(start)).and(cached_end(batch.last)).is_some_and(|end| batch.last >= end) {
                self.complete_write(now, &changes, false, limits);
                return Err(ErrorCode::InvalidRequest);
            }
            for offset in batch.first.max(start)..=batch.last {
                let held = self.record_mut(offset).filter(|record| {
                    record.state == RecordState::Acquired && !record.is_changing && record.member.as_ref() == Some(member)
                });
                let renews = batch.acknowledge_type == Some(Acknowledgement::Renew);
                let Some(record) = held.filter(|_| !renews || limits.renewable) else {
                    self.complete_write(now, &changes, false, limits);
                    return Err(ErrorCode::InvalidRecordState);
                };
                let state = match batch.acknowledge_type {
                    Some(Acknowledgement::Renew) => {
                        record.locked_until = now + limits.lock_duration;
                        continue;
                    }
                    Some(Acknowledgement::Accept) => RecordState::Acknowledged,
                    Some(Acknowledgement::Release) => limits.released_state(record.delivery_count),
                    Some(Acknowledgement::Reject) => limits.archived_state(),
                    None => RecordState::Archived,
                };
                start_transition(record, offset, state, &mut changes);
            }
        }
        Ok(changes)
    }

    /// Releases all records held by a member that has left. Returns the state changes to persist.
    pub(crate) fn release(&mut self, member: &Rc<str>, limits: &ShareLimits) -> Vec<StateBatch> {
        let mut changes = Vec::new();
        for (first, records) in &mut self.batches {
            for (offset, record) in (*first..).zip(records) {
                if record.state == RecordState::Acquired && record.member.as_ref() == Some(member) {
                    start_transition(record, offset, limits.released_state(record.delivery_count), &mut changes);
                }
            }
        }
        changes
    }

    /// Lets the acquisition locks of these members expire at `now`.
    pub(crate) fn shorten_locks(&mut self, now: Micros, members: &[Rc<str>]) {
        let records = self.batches.iter_mut().flat_map(|(_, records)| records);
        records.filter(|record| record.member.as_ref().is_some_and(|of| members.contains(of))).for_each(|record| record.locked_until = now);
        self.next_lock_expiry = self.next_lock_expiry.map(|at| at.min(now));
    }

    /// Releases records whose acquisition lock has expired. Returns the state changes to persist. They take effect immediately, without
    /// `complete_write`.
    pub(crate) fn expire_locks(&mut self, now: Micros, limits: &ShareLimits) -> Vec<StateBatch> {
        let (mut changes, mut next) = (Vec::new(), None::<Micros>);
        if self.next_lock_expiry.is_none_or(|at| at > now) {
            return changes;
        }
        for (first, records) in &mut self.batches {
            for (offset, record) in (*first..).zip(records).filter(|(_, record)| record.state == RecordState::Acquired) {
                if record.locked_until > now {
                    next = Some(next.map_or(record.locked_until, |at| at.min(record.locked_until)));
                    continue;
                }
                start_transition(record, offset, limits.released_state(record.delivery_count), &mut changes);
                record.take_effect();
            }
        }
        self.next_lock_expiry = next;
        changes
    }

    /// Finishes a write of state `changes`: commits them if `done` is true, and otherwise rolls them back. Returns whether the start offset
    /// advanced.
    pub(crate) fn complete_write(&mut self, now: Micros, changes: &[StateBatch], done: bool, limits: &ShareLimits) -> bool {
        for batch in changes {
            for offset in batch.first..=batch.last {
                let Some(record) = self.record_mut(offset).filter(|record| record.is_changing) else { continue };
                record.is_changing = false;
                let former = record.former.take();
                if !done && record.locked_until > now {
                    (record.state, record.member) = (RecordState::Acquired, former);
                    let at = record.locked_until;
                    self.track_lock_expiry(at);
                } else if !done {
                    record.state = limits.released_state(record.delivery_count);
                }
            }
        }
        done && self.advance_start()
    }

    /// Archives records that have been written to the dead-letter queue. Returns the state changes to persist. They take effect
    /// immediately, without `complete_write`.
    pub(crate) fn archive(&mut self, first: i64, last: i64) -> Vec<StateBatch> {
        let mut changes = Vec::new();
        for offset in first..=last {
            if let Some(record) = self.record_mut(offset).filter(|record| record.state == RecordState::Archiving) {
                start_transition(record, offset, RecordState::Archived, &mut changes);
                record.take_effect();
            }
        }
        changes
    }

    /// Advances the start offset past acknowledged and archived records (SharePartition.maybeUpdateCachedStateAndOffsets). Returns whether
    /// it moved.
    pub(crate) fn advance_start(&mut self) -> bool {
        let start = self.start_offset;
        let records = self.batches.iter().flat_map(|(first, records)| (*first..).zip(records));
        let open = records.into_iter().find(|(offset, r)| *offset >= start && (r.is_changing || !r.state.is_terminal()));
        let Some(last) = self.last_cached() else { return false };
        match open.map(|(offset, _)| offset) {
            None => {
                self.start_offset = self.start_offset.max(last + 1);
                self.end_offset = self.start_offset;
                self.batches.clear();
            }
            Some(open) => {
                self.start_offset = open;
                self.batches.retain(|first, records| first + records.len() as i64 > open);
            }
        }
        self.start_offset > start
    }

    /// Advances the start offset to the log start offset after records were deleted (SharePartition.updateCacheAndOffsets).
    pub(crate) fn advance_to_log_start(&mut self, log_start: i64) {
        if log_start <= self.start_offset {
            return;
        }
        self.start_offset = log_start;
        self.end_offset = self.end_offset.max(log_start);
        self.batches.retain(|first, records| first + records.len() as i64 > log_start);
        for (first, records) in &mut self.batches {
            for (_, record) in (*first..).zip(records).filter(|(offset, record)| *offset < log_start && record.is_free()) {
                record.state = RecordState::Archived;
            }
        }
        self.advance_start();
    }
}

/// Starts a record's transition to `state` and adds it to `changes`. The transition completes once it is persisted.
fn start_transition(record: &mut InFlightState, offset: i64, state: RecordState, changes: &mut Vec<StateBatch>) {
    record.state = state;
    record.former = record.member.take();
    record.is_changing = true;
    let delivery_count = record.delivery_count;
    match changes.last_mut() {
        Some(last) if last.last + 1 == offset && last.state == state && last.delivery_count == delivery_count => last.last = offset,
        _ => changes.push(StateBatch { first: offset, last: offset, state, delivery_count }),
    }
}

fn acquired_count(acquired: &[AcquiredRecords]) -> i64 {
    acquired.iter().map(|records| records.last - records.first + 1).sum()
}

fn push_acquired(acquired: &mut Vec<AcquiredRecords>, first: i64, last: i64, delivery_count: i32) {
    match acquired.last_mut() {
        Some(before) if before.last + 1 == first && before.delivery_count == delivery_count => before.last = last,
        _ => acquired.push(AcquiredRecords { first, last, delivery_count }),
    }
}
