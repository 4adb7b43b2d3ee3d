//! Tracks the consumer's positions and sends the requests that update them: Fetch, ListOffsets and OffsetForLeaderEpoch
//! (`SubscriptionState`, `Fetcher`, `OffsetFetcher`).

use super::{Consumer, OffsetReset};
use crate::effect::{CallId, Effects, Reply};
use crate::errors::{ErrorCode, Exception};
use crate::fact::Fact;
use crate::protocol::{FetchPartition, FetchRequest, FetchedPartition, Isolation, ListedOffset, OffsetQuery, Request, Response};
use crate::record::{Record, TopicPartition};
use crate::sim::{MILLISECOND, Micros, NodeId, ShortVec, SortedMap};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::rc::Rc;

/// The state of a partition's position (`SubscriptionState.FetchStates`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum FetchState {
    /// The committed offset is not known yet.
    Initializing,
    /// The consumer must look up the offset for `auto.offset.reset` with ListOffsets.
    AwaitReset,
    /// The leader has changed. The consumer must send OffsetForLeaderEpoch to check whether the log was truncated below the position
    /// (KIP-320).
    AwaitValidation,
    /// The position is valid.
    Fetching,
}

/// The consumer's position and fetch state in one assigned partition.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct PartitionPosition {
    pub(crate) state: FetchState,
    /// The next offset to read. It is not valid in the states `Initializing` and `AwaitReset`.
    pub offset: i64,
    /// The leader epoch of the last record read, or -1.
    pub(crate) offset_epoch: i32,
    /// The high watermark in the last fetch response, or -1.
    pub high_watermark: i64,
    leader: Option<(NodeId, i32)>,
    /// The preferred read replica and the time at which that preference expires (KIP-392).
    preferred: Option<(NodeId, Micros)>,
    pending_call: Option<CallId>,
    retry_at: Micros,
    /// The exception that every `poll()` throws until the application seeks. It is set only with `auto.offset.reset=none`.
    pub(super) poll_error: Option<Exception>,
}

impl PartitionPosition {
    pub(super) fn new(state: FetchState) -> Self {
        PartitionPosition {
            state,
            offset: -1,
            offset_epoch: -1,
            high_watermark: -1,
            leader: None,
            preferred: None,
            pending_call: None,
            retry_at: 0,
            poll_error: None,
        }
    }

    /// The position, if it is valid.
    pub fn valid_offset(&self) -> Option<i64> {
        matches!(self.state, FetchState::Fetching | FetchState::AwaitValidation).then_some(self.offset)
    }

    pub(super) fn pause_until(&mut self, at: Micros) {
        self.retry_at = at;
    }

    pub(super) fn reset(&mut self) {
        self.state = FetchState::AwaitReset;
        self.pending_call = None;
    }

    /// Moves the position to `offset`. If `offset_epoch` is -1, the position is not validated when the leader changes.
    pub(super) fn seek(&mut self, offset: i64, offset_epoch: i32) {
        self.state = FetchState::Fetching;
        self.offset = offset;
        self.offset_epoch = offset_epoch;
        self.leader = None;
        self.pending_call = None;
        self.retry_at = 0;
        self.poll_error = None;
    }
}

/// A record that the application has received.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ConsumedRecord {
    pub partition: TopicPartition,
    pub offset: i64,
    pub record: Record,
    /// How many times the record was already received since the last `read` command.
    pub repeats: usize,
    /// The delivery count in a share group; 1 for other consumers.
    pub deliveries: i32,
}

/// The maximum number of received records in the buffer. When the buffer is full, the oldest records are dropped.
pub(super) const MAX_RECEIVED_RECORDS: usize = 10_000;

/// The number of records in each chunk of the buffer. Full chunks are immutable, so that snapshots can share them.
const RECORDS_PER_CHUNK: usize = 128;

/// A bounded buffer of the records that the application has received.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct ReceivedRecords {
    sealed: VecDeque<Rc<[ConsumedRecord]>>,
    active: Vec<ConsumedRecord>,
    /// The number of records at the start of the first chunk that have already been dropped.
    skipped: usize,
    /// For each partition, the highest buffered offset plus one. A record at or above that offset cannot be a duplicate.
    next_offsets: SortedMap<TopicPartition, i64>,
    dropped: u64,
    total: u64,
}

impl ReceivedRecords {
    /// Iterates over the records buffered since the last `take`, oldest first.
    pub fn buffered(&self) -> impl Iterator<Item = &ConsumedRecord> {
        self.sealed.iter().flat_map(|chunk| chunk.iter()).chain(&self.active).skip(self.skipped)
    }

    /// The newest buffered record.
    pub fn last(&self) -> Option<&ConsumedRecord> {
        self.active.last().or_else(|| self.sealed.back()?.last())
    }

    fn push(&mut self, partition: &TopicPartition, offset: i64, record: Record) {
        self.push_delivery(partition, offset, record, 1);
    }

    pub(in crate::clients) fn push_delivery(&mut self, partition: &TopicPartition, offset: i64, record: Record, deliveries: i32) {
        self.total += 1;
        let mut again = 0;
        match self.next_offsets.get_mut(partition) {
            Some(ahead) if offset >= *ahead => *ahead = offset + 1,
            Some(_) => again = self.buffered().filter(|r| r.offset == offset && r.partition == *partition).count(),
            None => {
                self.next_offsets.insert(partition.clone(), offset + 1);
            }
        }
        self.active.push(ConsumedRecord { partition: partition.clone(), offset, record, repeats: again, deliveries });
        if self.active.len() == RECORDS_PER_CHUNK {
            self.sealed.push_back(std::mem::take(&mut self.active).into());
        }
        if self.sealed.len() * RECORDS_PER_CHUNK + self.active.len() - self.skipped > MAX_RECEIVED_RECORDS {
            self.skipped += 1;
            self.dropped += 1;
            if self.skipped == RECORDS_PER_CHUNK {
                self.sealed.pop_front();
                self.skipped = 0;
            }
        }
    }

    /// Takes the records received since the last call, ordered by partition and offset, with only the first record at each offset.
    pub(crate) fn take(&mut self) -> Vec<ConsumedRecord> {
        let mut taken = SortedMap::new();
        for received in self.buffered() {
            let first = taken.entry((received.partition.clone(), received.offset)).or_insert_with(|| received.clone());
            (first.repeats, first.deliveries) = (received.repeats, received.deliveries);
        }
        self.clear();
        taken.into_iter().map(|(_, record)| record).collect()
    }

    /// Takes the records received since the last call, oldest first.
    pub(crate) fn drain(&mut self) -> Vec<ConsumedRecord> {
        let records = self.buffered().cloned().collect();
        self.clear();
        records
    }

    fn clear(&mut self) {
        *self = ReceivedRecords { total: self.total, ..ReceivedRecords::default() };
    }

    /// The number of records dropped from the buffer since the last `take`.
    pub fn dropped_count(&self) -> u64 {
        self.dropped
    }

    /// The number of records ever received.
    pub fn total_count(&self) -> u64 {
        self.total
    }
}

impl Consumer {
    /// Sends the Fetch, ListOffsets or OffsetForLeaderEpoch request that each position needs. Returns the time at which to poll again.
    pub(super) fn poll_positions(&mut self, now: Micros, out: &mut Effects) -> Option<Micros> {
        if self.closing || self.revoking || !self.is_in_poll() {
            return None;
        }
        let mut next: Option<Micros> = None;
        let mut sooner = |at: Micros| next = Some(next.map_or(at, |n| n.min(at)));
        let mut resets: SortedMap<NodeId, Vec<(TopicPartition, i32, OffsetQuery)>> = SortedMap::new();
        let mut checks: SortedMap<NodeId, Vec<(TopicPartition, i32, i32)>> = SortedMap::new();
        let mut fetches: SortedMap<NodeId, ShortVec<FetchPartition>> = SortedMap::new();
        let (mut leaderless, mut failed) = (false, None);
        // With the consumer protocol, nothing is fetched until the committed offsets of all partitions are known
        // (`ApplicationEventProcessor.process(AsyncPollEvent)`). An open transaction can delay those offsets.
        let has_new = self.positions.values().any(|position| position.state == FetchState::Initializing);
        // Fetching also stops if a partition has no offset and no reset policy. In that case, `poll()` throws before it fetches.
        let has_lost = self.config.auto_offset_reset == OffsetReset::None
            && self.positions.values().any(|position| position.state == FetchState::AwaitReset);
        let stalls = has_lost || has_new && self.membership.as_ref().is_some_and(|m| m.consumer_protocol.is_some());
        let waits_for_group = self.waits_for_group();
        for (partition, position) in &mut self.positions {
            if position.state == FetchState::Initializing || position.pending_call.is_some() || self.pending_revocation.contains(partition)
            {
                continue;
            }
            let known = self.metadata.leader(partition);
            let Some((leader, epoch)) = known else {
                leaderless = true;
                continue;
            };
            if position.leader != known {
                position.leader = known;
                position.preferred = None;
                if position.state == FetchState::Fetching && position.offset_epoch >= 0 {
                    position.state = FetchState::AwaitValidation;
                }
            }
            position.preferred = position.preferred.filter(|(_, until)| *until > now);
            let read_from = position.preferred.filter(|_| position.state == FetchState::Fetching).map_or(leader, |(follower, _)| follower);
            let at = position.retry_at.max(self.metadata.ready_at(read_from));
            if at > now {
                sooner(at);
                continue;
            }
            match position.state {
                FetchState::Initializing => {}
                FetchState::AwaitReset | FetchState::AwaitValidation if waits_for_group => {}
                FetchState::AwaitReset => {
                    let query = match self.config.auto_offset_reset {
                        OffsetReset::Earliest => OffsetQuery::Earliest,
                        OffsetReset::Latest => OffsetQuery::Latest,
                        OffsetReset::ByDuration(span) => OffsetQuery::At((now - span) / MILLISECOND),
                        OffsetReset::None => {
                            failed = Some(Exception::NoOffsetForPartition);
                            position.poll_error = failed;
                            position.retry_at = now + self.config.client.retry_backoff_max;
                            sooner(position.retry_at);
                            continue;
                        }
                    };
                    resets.entry(leader).or_default().push((partition.clone(), epoch, query));
                }
                FetchState::AwaitValidation => checks.entry(leader).or_default().push((partition.clone(), epoch, position.offset_epoch)),
                FetchState::Fetching if stalls || self.fetching.contains_key(&read_from) => {}
                FetchState::Fetching => fetches.entry(read_from).or_default().push(FetchPartition {
                    partition: partition.clone(),
                    topic_id: self.metadata.topic(&partition.topic).map(|view| view.id).unwrap_or_default(),
                    current_leader_epoch: epoch,
                    fetch_offset: position.offset,
                    last_fetched_epoch: -1,
                    log_start_offset: -1,
                }),
            }
        }
        if leaderless {
            self.metadata.request_update();
        }
        if let Some(error) = failed {
            self.fail(error, out);
        }
        let timeout = self.config.client.request_timeout;
        for (leader, partitions) in resets {
            let asked: Vec<TopicPartition> = partitions.iter().map(|(p, ..)| p.clone()).collect();
            let call = self.metadata.call(out, leader, Request::ListOffsets { isolation: self.config.isolation, partitions }, timeout);
            self.set_pending_call(&asked, call);
        }
        for (leader, partitions) in checks {
            let asked: Vec<TopicPartition> = partitions.iter().map(|(p, ..)| p.clone()).collect();
            let call = self.metadata.call(out, leader, Request::OffsetForLeaderEpoch { partitions }, timeout);
            self.set_pending_call(&asked, call);
        }
        for (leader, partitions) in fetches {
            let mut fetch = FetchRequest {
                replica: None,
                max_wait: self.config.fetch_max_wait,
                min_bytes: self.config.fetch_min_bytes,
                max_bytes: self.config.fetch_max_bytes,
                partition_max_bytes: self.config.max_partition_fetch_bytes,
                isolation: self.config.isolation,
                rack: self.config.rack.clone(),
                session_epoch: 0,
                partitions: Vec::new(),
                forgotten: Vec::new(),
            };
            self.sessions.entry(leader).or_default().fill_request(&mut fetch, partitions.into_iter());
            let call = self.metadata.call(out, leader, Request::Fetch(fetch), timeout);
            self.fetching.insert(leader, call);
        }
        next
    }

    fn set_pending_call(&mut self, partitions: &[TopicPartition], call: CallId) {
        for partition in partitions {
            if let Some(position) = self.positions.get_mut(partition) {
                position.pending_call = Some(call);
            }
        }
    }

    /// Resets an out-of-range position. If `auto.offset.reset` is `none`, reports the exception `without_policy` instead.
    pub(super) fn reset_position(&mut self, now: Micros, partition: &TopicPartition, without_policy: Exception, out: &mut Effects) {
        let none = self.config.auto_offset_reset == OffsetReset::None;
        let wait = self.config.client.retry_backoff_max;
        let Some(position) = self.positions.get_mut(partition) else { return };
        if none {
            position.retry_at = now + wait;
            position.poll_error = Some(without_policy);
            self.fail(without_policy, out);
        } else {
            position.reset();
        }
    }

    pub(super) fn on_fetch_reply(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        if self.fetching.get(&reply.from) != Some(&reply.call) {
            return;
        }
        self.fetching.remove(&reply.from);
        let mut session = self.sessions.remove(&reply.from).unwrap_or_default();
        match &reply.result {
            Ok(Response::Fetch(fetched)) => {
                // An application that takes no time polls again immediately, so `max.poll.records` has no effect.
                let takes_time = self.config.processing_time > 0 || self.listener.is_some();
                let limit = if takes_time { self.config.max_poll_records } else { usize::MAX };
                let limit = limit.min(self.record_limit.unwrap_or(usize::MAX));
                let asked = ShortVec::from_iter(fetched.iter().filter_map(|got| Some((session.partition(&got.partition)?.clone(), got))));
                self.sessions.insert(reply.from, session);
                let mut records = 0;
                for (asked, got) in &asked {
                    let room = if limit == usize::MAX { limit } else { limit - records };
                    let obstacle = self.listener().and_then(|listener| listener.find_obstacle(now, got, asked.fetch_offset, room));
                    let taken =
                        self.on_fetched_partition(now, asked, got, obstacle.as_ref().map_or(room, |obstacle| obstacle.records), out);
                    records += taken;
                    if self.on_polled(now, &got.partition, taken, obstacle, out) {
                        break;
                    }
                }
                self.record_limit = self.record_limit.map(|limit| limit - records);
                if takes_time && records > 0 {
                    self.process(now, records, out);
                }
                return;
            }
            Ok(Response::Throttled(_)) => {}
            Ok(Response::Error(ErrorCode::FetchSessionIdNotFound | ErrorCode::InvalidFetchSessionEpoch)) => session.reset(),
            Ok(_) => {
                let at = now + self.config.client.retry_backoff;
                for asked in session.partitions() {
                    if let Some(position) = self.positions.get_mut(&asked.partition) {
                        position.retry_at = at;
                    }
                }
                self.metadata.request_update();
                session.reset();
            }
            // The reconnect backoff already delays the next attempt.
            Err(_) => {
                self.metadata.request_update();
                for asked in session.partitions() {
                    if let Some(position) = self.positions.get_mut(&asked.partition) {
                        position.preferred = None;
                    }
                }
                session.reset();
            }
        }
        self.sessions.insert(reply.from, session);
    }

    /// Handles one partition of a fetch response and returns the number of records delivered. Records beyond `limit` are fetched again
    /// later.
    fn on_fetched_partition(
        &mut self,
        now: Micros,
        asked: &FetchPartition,
        got: &FetchedPartition,
        limit: usize,
        out: &mut Effects,
    ) -> usize {
        use ErrorCode as E;
        let retry_at = now + self.config.client.retry_backoff;
        let revoking = self.revoking || self.closing || self.pending_revocation.contains(&got.partition);
        let Some(position) = self.positions.get_mut(&got.partition) else { return 0 };
        if revoking || position.state != FetchState::Fetching || position.offset != asked.fetch_offset {
            return 0;
        }
        if let Some(follower) = got.preferred_read_replica {
            position.preferred = Some((NodeId(follower), now + self.config.client.metadata_max_age));
            return 0;
        }
        if !got.error.is_none() && position.preferred.take().is_some() {
            // The follower may be lagging or gone, so retry at the leader before acting on the error.
            return 0;
        }
        match got.error {
            E::None => {
                let records = deliver(position, &mut self.received, got, limit, self.config.isolation, out);
                // An application that stops at its limit seeks back to the first unread record, and a seek drops the epoch.
                if self.record_limit.is_some() && records == limit && position.offset < got.high_watermark {
                    position.offset_epoch = -1;
                }
                return records;
            }
            E::OffsetOutOfRange => self.reset_position(now, &got.partition, Exception::OffsetOutOfRange, out),
            error => {
                // Kafka retries immediately. The simulation backs off so that a leaderless partition does not flood the network.
                position.retry_at = retry_at;
                if error != E::UnknownLeaderEpoch {
                    self.metadata.request_update();
                }
                if let Some(leader) = got.current_leader {
                    self.metadata.apply_leader_hint(&got.partition, leader.leader_id, leader.leader_epoch);
                }
                if !error.is_retriable() {
                    self.fail(error.into(), out);
                }
            }
        }
        0
    }

    pub(super) fn on_list_offsets(
        &mut self,
        now: Micros,
        partitions: &[(TopicPartition, i32, OffsetQuery)],
        reply: &Reply,
        out: &mut Effects,
    ) {
        let request_timeout = self.config.client.request_timeout;
        for (partition, ..) in partitions {
            let Some(position) = self.complete_position_call(partition, reply.call) else { continue };
            let result = match &reply.result {
                Ok(Response::ListOffsets(results)) => results.iter().find(|listed| listed.partition == *partition),
                _ => None,
            };
            match result {
                Some(ListedOffset { error: ErrorCode::None, offset, leader_epoch, .. }) if *offset >= 0 => {
                    position.seek(*offset, -1);
                    self.metadata.update_last_seen_epoch(partition, *leader_epoch);
                    out.fact(Fact::PositionReset { partition: partition.clone(), offset: *offset });
                }
                // No record is as recent as the target timestamp. The retry computes a new target (`OffsetFetcher.resetPositionsAsync`).
                Some(ListedOffset { error: ErrorCode::None, .. }) => position.retry_at = now + request_timeout,
                _ => self.retry_position(now, partition),
            }
        }
    }

    /// Handles an OffsetForLeaderEpoch response, which shows whether the position is valid or the log was truncated below it.
    pub(super) fn on_epoch_end_offsets(
        &mut self,
        now: Micros,
        partitions: &[(TopicPartition, i32, i32)],
        reply: &Reply,
        out: &mut Effects,
    ) {
        for (partition, ..) in partitions {
            let policy = self.config.auto_offset_reset != OffsetReset::None;
            // The earliest time at which the position is validated again after a truncation error (`OffsetFetcher.validatePositionsAsync`).
            let raise_again_at = now + self.config.client.request_timeout;
            let Some(position) = self.complete_position_call(partition, reply.call) else { continue };
            let result = match &reply.result {
                Ok(Response::OffsetForLeaderEpoch(results)) => results.iter().find(|(p, ..)| p == partition),
                _ => None,
            };
            match result {
                Some((_, ErrorCode::None, epoch, end_offset)) => {
                    let is_known = *epoch >= 0 && *end_offset >= 0;
                    if is_known && *end_offset >= position.offset {
                        position.state = FetchState::Fetching;
                    } else if policy && !is_known {
                        position.reset();
                    } else if policy {
                        position.state = FetchState::Fetching;
                        position.offset = *end_offset;
                        position.offset_epoch = *epoch;
                        out.fact(Fact::PositionReset { partition: partition.clone(), offset: *end_offset });
                    } else {
                        position.retry_at = raise_again_at;
                        self.fail(Exception::LogTruncation, out);
                    }
                }
                _ => self.retry_position(now, partition),
            }
        }
    }

    /// Returns the position that was waiting for `call`, and clears its pending call.
    fn complete_position_call(&mut self, partition: &TopicPartition, call: CallId) -> Option<&mut PartitionPosition> {
        let position = self.positions.get_mut(partition).filter(|position| position.pending_call == Some(call))?;
        position.pending_call = None;
        Some(position)
    }

    fn retry_position(&mut self, now: Micros, partition: &TopicPartition) {
        self.metadata.request_update();
        let at = now + self.config.client.retry_backoff;
        if let Some(position) = self.positions.get_mut(partition) {
            position.retry_at = at;
        }
    }
}

/// Delivers at most `limit` records to the application and advances the position past them. Control batches only advance the position.
/// Returns the number of records delivered.
fn deliver(
    position: &mut PartitionPosition,
    received: &mut ReceivedRecords,
    got: &FetchedPartition,
    limit: usize,
    isolation: Isolation,
    out: &mut Effects,
) -> usize {
    let before = received.total;
    let delivery = got.deliver(position.offset, limit, |offset, record| received.push(&got.partition, offset, record.clone()));
    // Most records of history are only counted.
    let counted = before + delivery.records as u64 - received.total;
    (received.total, received.dropped) = (received.total + counted, received.dropped + counted);
    position.high_watermark = got.high_watermark;
    position.offset = delivery.next_offset;
    position.offset_epoch = delivery.leader_epoch.unwrap_or(position.offset_epoch);
    delivery.facts(&got.partition, isolation, None).for_each(|fact| out.fact(fact));
    delivery.records
}
