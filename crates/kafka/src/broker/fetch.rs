//! Fetch requests: reading for followers and consumers (`ReplicaManager.fetchMessages`), and waiting for more records (`DelayedFetch`).

use super::Broker;
use super::disk::DiskWrite;
use super::replica::Replica;
use crate::effect::Effects;
use crate::errors::ErrorCode;
use crate::fetch_session::{CachedPartition, FetchSession};
use crate::protocol::{BrokerEpoch, FetchPartition, FetchRequest, FetchedPartition, Isolation, Request, Response};
use crate::record::{TopicId, TopicPartition};
use crate::sim::network::{Payload, Ticket};
use crate::sim::{Micros, ShortVec, SortedMap};
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;
use std::rc::Rc;

/// About how many comparisons a binary search of a broker's replicas takes.
const COMPARISONS_PER_LOOKUP: usize = 8;

/// A fetch request that waits for records.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct DelayedFetch {
    request: Rc<Request>,
    pub(super) deadline: Micros,
    /// The base offset of the segment that held each fetch offset when the request arrived.
    segments: SortedMap<TopicPartition, i64>,
}

impl DelayedFetch {
    fn fetch(&self) -> Option<&FetchRequest> {
        match &*self.request {
            Request::Fetch(fetch) => Some(fetch),
            _ => None,
        }
    }
}

impl Broker {
    pub(super) fn on_fetch(&mut self, now: Micros, ticket: Ticket, request: Rc<Request>, out: &mut Effects) {
        let Request::Fetch(fetch) = &*request else { return };
        let (mut session, is_follower) = (self.take_session(ticket), fetch.replica.is_some());
        if let Err(error) = session.update(fetch) {
            self.fetch_sessions.remove(&ticket.connection);
            return out.respond(ticket, Response::Error(error));
        }
        let answer = match fetch.replica {
            Some(follower) => self.read_for_follower(now, fetch, follower, &session, out),
            None => self.read(now, fetch, &session),
        };
        let segments = self.fetched_segments(fetch, &session);
        let is_ready =
            must_respond(&answer) || size_bytes(&answer) >= min_bytes(fetch).into() || self.has_enough_in_logs(fetch, &session, &segments);
        if fetch.max_wait <= 0 || session.partitions().is_empty() || is_ready {
            self.respond_to_fetch(now, ticket, fetch, &mut session, answer, out);
        } else {
            let deadline = now + fetch.max_wait;
            self.fetches.insert(ticket, DelayedFetch { request, deadline, segments });
            self.set_request_timer(deadline, out);
        }
        self.fetch_sessions.insert(ticket.connection, session);
        // After the read, the follower's progress may have committed a coordinator's write, and caused the next one.
        if is_follower && self.fetches.contains_key(&ticket) {
            for partition in self.coordinator_appends.iter().map(|append| append.partition.clone()).collect::<Vec<_>>() {
                self.complete_fetches(now, &partition, out);
            }
        }
    }

    /// Takes a connection's fetch session out of `fetch_sessions`. An empty placeholder is left in the map, so that putting the session
    /// back does not shift other entries.
    fn take_session(&mut self, ticket: Ticket) -> FetchSession {
        self.fetch_sessions.get_mut(&ticket.connection).map(std::mem::take).unwrap_or_default()
    }

    /// Reads for a follower, and updates the leader's record of that follower's progress.
    fn read_for_follower(
        &mut self,
        now: Micros,
        fetch: &FetchRequest,
        follower: BrokerEpoch,
        session: &FetchSession,
        out: &mut Effects,
    ) -> Vec<FetchedPartition> {
        let stale = self.image.brokers.get(&follower.id).is_some_and(|b| follower.epoch != -1 && b.epoch > follower.epoch);
        let (mut answer, mut moved) = (Vec::new(), ShortVec::new());
        self.visit_replicas(session, |broker, cached, replica| {
            let news = broker.read_if_changed(fetch, cached, replica.as_deref());
            let p = &cached.requested;
            let replica = replica.filter(|_| news.as_ref().is_none_or(|news| news.error.is_none() && news.diverging.is_none()));
            if let Some(replica) = replica {
                let end = replica.log.end_offset();
                if stale || !replica.update_follower_state(now, follower, p.fetch_offset, p.log_start_offset, end) {
                    let error = if stale { ErrorCode::NotLeaderOrFollower } else { ErrorCode::UnknownLeaderEpoch };
                    answer.push(partition_error(&p.partition, error));
                    return;
                }
                let in_sync = replica.leader_state().is_some_and(|l| l.isr.contains(&follower.id));
                if !in_sync || replica.high_watermark != end {
                    moved.push((&p.partition, in_sync));
                }
            }
            answer.extend(news);
        });
        self.limit_replication(now, fetch, follower, &mut answer);
        for (partition, in_sync) in moved {
            if !in_sync {
                self.expand_isr(partition, follower.id, out);
            }
            self.advance_high_watermark(now, partition, out);
        }
        self.send_alter_partition(now, out);
        if !self.deletes.is_empty() {
            self.complete_delayed_deletes(out);
        }
        answer
    }

    /// Calls `visit` with each partition of a session and its local replica, if any. Partitions and replicas are both sorted, so one pass
    /// pairs them up. A lookup per partition would make a simulation with consumer groups 10% slower. Lookups are used only if the
    /// session has few of the broker's replicas, as in a cluster with many brokers.
    fn visit_replicas<'s>(
        &mut self,
        session: &'s FetchSession,
        mut visit: impl FnMut(&mut Broker, &'s CachedPartition, Option<&mut Replica>),
    ) {
        let mut replicas = std::mem::take(&mut self.replicas);
        if session.partitions().len() * COMPARISONS_PER_LOOKUP < replicas.len() {
            session
                .partitions()
                .iter()
                .for_each(|cached| visit(self, cached, replicas.get_mut(&cached.requested.partition).map(Box::as_mut)));
        } else {
            let mut rest = replicas.iter_mut();
            let mut next = rest.next();
            for cached in session.partitions() {
                let found = loop {
                    match next.as_ref().map(|(partition, _)| (*partition).cmp(&cached.requested.partition)) {
                        Some(Ordering::Less) => next = rest.next(),
                        Some(Ordering::Equal) => break std::mem::replace(&mut next, rest.next()),
                        Some(Ordering::Greater) | None => break None,
                    }
                };
                visit(self, cached, found.map(|(_, replica)| replica.as_mut()));
            }
        }
        self.replicas = replicas;
    }

    /// Reads all partitions of a session, without side effects. Unchanged partitions are omitted.
    fn read(&mut self, now: Micros, fetch: &FetchRequest, session: &FetchSession) -> Vec<FetchedPartition> {
        let mut answer = Vec::new();
        if let Some(follower) = fetch.replica {
            self.visit_replicas(session, |broker, cached, replica| {
                answer.extend(broker.read_if_changed(fetch, cached, replica.as_deref()))
            });
            self.limit_replication(now, fetch, follower, &mut answer);
        } else {
            let news = |cached: &CachedPartition| {
                self.read_if_changed(fetch, cached, self.replicas.get(&cached.requested.partition).map(Box::as_ref))
            };
            // In a full fetch, keep the order of the request: the client rotates its partitions so that each gets a turn at being first.
            match fetch.session_epoch {
                0 => answer.extend(fetch.partitions.iter().filter_map(|asked| news(session.partition(&asked.partition)?))),
                _ => answer.extend(session.partitions().iter().filter_map(news)),
            }
            truncate_response(&mut answer, fetch);
        }
        answer
    }

    /// Applies the throttle and `replica.fetch.response.max.bytes` to a response for a follower.
    fn limit_replication(&mut self, now: Micros, fetch: &FetchRequest, follower: BrokerEpoch, answer: &mut [FetchedPartition]) {
        if answer.iter().all(|got| got.batches.is_empty()) {
            return;
        }
        self.apply_leader_throttle(now, follower.id, answer);
        // The partitions take turns, because Kafka moves those that have returned records to the end of the session.
        let step = (fetch.max_bytes / fetch.partition_max_bytes.max(1)).max(1) as usize;
        let (later, first) = answer.split_at_mut((fetch.session_epoch as usize).wrapping_mul(step) % answer.len());
        let mut total = 0;
        for got in first.iter_mut().chain(later) {
            match got.record_bytes() {
                bytes if total == 0 || total + bytes <= fetch.max_bytes.into() => total += bytes,
                _ => got.batches.clear(),
            }
        }
    }

    /// Fails the waiting fetches of followers, which then begin new sessions.
    pub(super) fn end_follower_sessions(&mut self, out: &mut Effects) {
        let is_follower = |delayed: &DelayedFetch| delayed.fetch().is_some_and(|fetch| fetch.replica.is_some());
        for ticket in Vec::from_iter(self.fetches.iter().filter(|(_, delayed)| is_follower(delayed)).map(|(ticket, _)| *ticket)) {
            self.fetches.remove(&ticket);
            self.fetch_sessions.remove(&ticket.connection);
            out.respond(ticket, Response::Error(ErrorCode::FetchSessionIdNotFound));
        }
    }

    fn respond_to_fetch(
        &mut self,
        now: Micros,
        ticket: Ticket,
        fetch: &FetchRequest,
        session: &mut FetchSession,
        mut answer: Vec<FetchedPartition>,
        out: &mut Effects,
    ) {
        let bytes = size_bytes(&answer);
        if fetch.replica.is_some() {
            self.record_replication_sent(now, &answer);
        } else if let Some(time) = self.throttle_fetch(now, ticket, bytes, out) {
            return out.respond(ticket, Response::Throttled(time));
        } else {
            self.traffic.0.bytes_out += bytes;
        }
        session.record_response(&answer);
        for got in answer.iter_mut().filter(|got| matches!(got.error, ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch)) {
            got.current_leader = self.current_leader(&got.partition);
        }
        if self.disk.rate.is_none() || answer.iter().all(|got| self.is_in_page_cache(got)) {
            out.respond(ticket, Response::Fetch(answer));
        } else if let Some(DiskWrite::Response(_, response)) =
            self.wait_for_disk(now, DiskWrite::Response(ticket, Response::Fetch(answer)), out)
        {
            out.respond(ticket, response);
        }
    }

    /// The page cache is taken to hold the active segment of each log, without its history.
    fn is_in_page_cache(&self, got: &FetchedPartition) -> bool {
        got.batches
            .first()
            .is_none_or(|first| !first.is_history() && self.log(&got.partition).is_none_or(|log| log.is_recent(first.base_offset)))
    }

    /// Reads one partition of a session, or returns `None` if the response can omit it (`CachedPartition.maybeUpdateResponseData`).
    #[inline(always)] // most partitions are unchanged, and the call would cost as much as that check
    fn read_if_changed(&self, fetch: &FetchRequest, cached: &CachedPartition, replica: Option<&Replica>) -> Option<FetchedPartition> {
        let p = &cached.requested;
        let Some(replica) = replica else { return Some(partition_error(&p.partition, self.missing_replica_error(&p.partition))) };
        let rack = fetch.rack.as_ref().filter(|_| self.settings.selects_replicas_by_rack);
        let preferred_read_replica = rack.and_then(|rack| self.preferred_read_replica(replica, p.fetch_offset, rack));
        let is_known = cached.has_sent_offsets(replica.high_watermark, replica.log.start_offset());
        if is_known && preferred_read_replica.is_none() && !may_have_data(replica, fetch, p) {
            return None;
        }
        let mut read = read(replica, fetch, p);
        if read.error.is_none() && preferred_read_replica.is_some() {
            read.preferred_read_replica = preferred_read_replica;
            read.batches.clear();
        }
        Some(read)
    }

    /// The most up-to-date in-sync follower in the consumer's rack, or `None` if the leader is in that rack (`RackAwareReplicaSelector`).
    fn preferred_read_replica(&self, replica: &Replica, fetch_offset: i64, rack: &Rc<str>) -> Option<i32> {
        let leader = replica.leader_state().filter(|_| self.rack.as_ref() != Some(rack))?;
        let in_rack = |id: &i32| self.image.brokers.get(id).is_some_and(|broker| !broker.fenced && broker.rack.as_ref() == Some(rack));
        let followers = leader.followers.iter().filter(|(id, follower)| {
            let has_it = (follower.log_start_offset..=follower.log_end_offset).contains(&fetch_offset);
            has_it && leader.isr.contains(id) && in_rack(id)
        });
        followers.max_by_key(|(id, follower)| (follower.log_end_offset, follower.last_caught_up_at, **id)).map(|(id, _)| *id)
    }

    /// The base offset of the segment that holds each fetch offset. It is empty for a fetch that any record completes.
    fn fetched_segments(&self, fetch: &FetchRequest, session: &FetchSession) -> SortedMap<TopicPartition, i64> {
        if min_bytes(fetch) == 1 {
            return SortedMap::new();
        }
        let requested = session.partitions().iter().map(|cached| &cached.requested);
        requested.filter_map(|p| Some((p.partition.clone(), self.log(&p.partition)?.segment_offsets(p.fetch_offset).start))).collect()
    }

    /// Whether a waiting fetch completes: the logs hold `fetch.min.bytes`, or a log has readable records beyond its segment in `segments`.
    /// Each partition counts for at most `max.partition.fetch.bytes` (`DelayedFetch.tryComplete`).
    fn has_enough_in_logs(&self, fetch: &FetchRequest, session: &FetchSession, segments: &SortedMap<TopicPartition, i64>) -> bool {
        let mut bytes = 0;
        for (partition, segment) in segments {
            let Some((cached, replica)) = session.partition(partition).zip(self.replicas.get(partition)) else { continue };
            let (from, to) = (cached.requested.fetch_offset, max_fetch_offset(replica, fetch));
            if from < to && replica.log.segment_offsets(*segment).end < to {
                return true;
            }
            let available: i64 = replica.log.batches(from, to).map(|batch| i64::from(batch.size_bytes())).sum();
            bytes += available.min(fetch.partition_max_bytes.into());
        }
        bytes >= min_bytes(fetch).into()
    }

    /// Completes the fetch requests that were waiting for a partition.
    pub(super) fn complete_fetches(&mut self, now: Micros, partition: &TopicPartition, out: &mut Effects) {
        let replica = self.replicas.get(partition);
        let with_news = self.fetches.iter().filter(|(ticket, delayed)| {
            let cached = self.fetch_sessions.get(&ticket.connection).and_then(|session| session.partition(partition));
            cached
                .zip(delayed.fetch())
                .is_some_and(|(cached, fetch)| replica.is_none_or(|replica| may_have_data(replica, fetch, &cached.requested)))
        });
        for ticket in with_news.map(|(ticket, _)| *ticket).collect::<ShortVec<_>>() {
            self.try_complete_fetch(now, ticket, false, out);
        }
    }

    /// Completes a delayed fetch if it has enough data or has expired (`is_up`). The follower's state is not updated here, because it was
    /// updated when the request arrived.
    pub(super) fn try_complete_fetch(&mut self, now: Micros, ticket: Ticket, is_up: bool, out: &mut Effects) {
        let Some(DelayedFetch { request, segments, .. }) = self.fetches.get(&ticket).cloned() else { return };
        let Request::Fetch(fetch) = &*request else { return };
        let mut session = self.take_session(ticket);
        let answer = self.read(now, fetch, &session);
        let has_enough = if min_bytes(fetch) == 1 { size_bytes(&answer) > 0 } else { self.has_enough_in_logs(fetch, &session, &segments) };
        if is_up || has_enough || must_respond(&answer) {
            self.fetches.remove(&ticket);
            self.respond_to_fetch(now, ticket, fetch, &mut session, answer, out);
        }
        self.fetch_sessions.insert(ticket.connection, session);
    }
}

/// Truncates a response to its size limits. Only the first batch of the whole response may exceed them (`ReplicaManager.readFromLog`).
fn truncate_response(answer: &mut [FetchedPartition], fetch: &FetchRequest) {
    let mut bytes = 0;
    for batches in answer.iter_mut().map(|p| &mut p.batches) {
        let limit = i64::from(fetch.max_bytes).min(bytes + i64::from(fetch.partition_max_bytes));
        let fitting = batches.iter().take_while(|batch| {
            let is_first = bytes == 0;
            bytes += i64::from(batch.size_bytes());
            is_first || bytes <= limit
        });
        let count = fitting.count();
        batches.truncate(count);
    }
}

/// Whether reading a partition could return anything. Cheaper than reading it.
fn may_have_data(replica: &Replica, fetch: &FetchRequest, p: &FetchPartition) -> bool {
    let log = &replica.log;
    let as_usual = p.topic_id == replica.topic_id
        && (p.current_leader_epoch == -1 || p.current_leader_epoch == replica.leader_epoch)
        && (replica.leader_state().is_some() || fetch.replica.is_none())
        && (p.last_fetched_epoch < 0 || log.epochs.latest_epoch() == Some(p.last_fetched_epoch))
        && (log.start_offset()..=log.end_offset()).contains(&p.fetch_offset);
    !as_usual || p.fetch_offset < max_fetch_offset(replica, fetch)
}

/// The offset up to which a fetch may read.
fn max_fetch_offset(replica: &Replica, fetch: &FetchRequest) -> i64 {
    match fetch.isolation {
        Isolation::LogEnd => replica.log.end_offset(),
        Isolation::HighWatermark => replica.high_watermark,
        Isolation::LastStable => replica.last_stable_offset(),
    }
}

/// Reads one partition, without side effects.
fn read(replica: &Replica, fetch: &FetchRequest, p: &FetchPartition) -> FetchedPartition {
    if p.topic_id != replica.topic_id {
        return partition_error(&p.partition, ErrorCode::UnknownTopicId);
    }
    if let Err(error) = replica.check_leader_epoch(p.current_leader_epoch) {
        return partition_error(&p.partition, error);
    }
    // Consumers may read from followers (KIP-392).
    if replica.leader_state().is_none() && fetch.replica.is_some() {
        return partition_error(&p.partition, ErrorCode::NotLeaderOrFollower);
    }
    let log = &replica.log;
    let mut answer = FetchedPartition {
        partition: p.partition.clone(),
        topic_id: replica.topic_id,
        error: ErrorCode::None,
        high_watermark: replica.high_watermark,
        last_stable_offset: replica.last_stable_offset(),
        log_start_offset: log.start_offset(),
        diverging: None,
        current_leader: None,
        aborted: Vec::new(),
        preferred_read_replica: None,
        batches: Vec::new(),
    };
    if p.last_fetched_epoch >= 0 {
        let (epoch, end) = log.epochs.end_offset_for(p.last_fetched_epoch, log.end_offset());
        if epoch < 0 || p.fetch_offset < log.start_offset() {
            return partition_error(&p.partition, ErrorCode::OffsetOutOfRange);
        }
        if epoch < p.last_fetched_epoch || end < p.fetch_offset {
            answer.diverging = Some((epoch, end));
            return answer;
        }
    }
    if p.fetch_offset < log.start_offset() || p.fetch_offset > log.end_offset() {
        return partition_error(&p.partition, ErrorCode::OffsetOutOfRange);
    }
    let bound = max_fetch_offset(replica, fetch);
    if p.fetch_offset < bound {
        // A read returns the records of one segment (`LocalLog.read`).
        let first = log.batches(p.fetch_offset, bound).next().map_or(bound, |batch| batch.base_offset);
        answer.batches =
            log.read(p.fetch_offset, bound.min(log.segment_offsets(first).end), fetch.partition_max_bytes.min(fetch.max_bytes));
        if fetch.isolation == Isolation::LastStable
            && let (Some(first), Some(last)) = (answer.batches.first(), answer.batches.last())
        {
            answer.aborted = log.producers.aborted_transactions(first.base_offset, last.next_offset());
        }
    }
    answer
}

pub(super) fn partition_error(partition: &TopicPartition, error: ErrorCode) -> FetchedPartition {
    FetchedPartition {
        partition: partition.clone(),
        topic_id: TopicId::default(),
        error,
        high_watermark: -1,
        last_stable_offset: -1,
        log_start_offset: -1,
        diverging: None,
        current_leader: None,
        aborted: Vec::new(),
        preferred_read_replica: None,
        batches: Vec::new(),
    }
}

/// Whether a response can't wait for records, because it has an error, a diverging epoch or a preferred read replica.
fn must_respond(answer: &[FetchedPartition]) -> bool {
    answer.iter().any(|p| !p.error.is_none() || p.diverging.is_some() || p.preferred_read_replica.is_some())
}

fn size_bytes(answer: &[FetchedPartition]) -> i64 {
    answer.iter().map(Payload::record_bytes).sum()
}

/// A fetch does not wait for more bytes than it can return (`KafkaApis.handleFetchRequest`).
fn min_bytes(fetch: &FetchRequest) -> i32 {
    fetch.min_bytes.min(fetch.max_bytes).max(1)
}
