//! Share sessions, and the ShareFetch and ShareAcknowledge requests that acquire and acknowledge records (`SharePartitionManager`,
//! `DelayedShareFetch`).

use super::states::StateWrite;
use super::{Broker, respond};
use crate::clients::consumer::OffsetReset;
use crate::effect::Effects;
use crate::errors::ErrorCode;
use crate::fact::{Fact, ShareChange};
use crate::protocol::share::{Acknowledgement, Acknowledgements, ShareFetchRequest, ShareFetchedPartition, ShareRequest, ShareResponse};
use crate::protocol::{Isolation, OffsetQuery, PartitionError};
use crate::record::share::{RecordState, ShareKey, ShareState, StateBatch, TopicIdPartition};
use crate::record::{TopicId, TopicPartition};
use crate::share::partition::{AcquireRequest, SharePartition};
use crate::sim::network::Ticket;
use crate::sim::{MILLISECOND, Micros};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::rc::Rc;

/// A group id and a member id.
pub(super) type SessionKey = (Rc<str>, Rc<str>);

/// A member's share session (`ShareSession`). When its connection closes, the member's acquired records are released.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct ShareSession {
    connection: u64,
    /// The epoch of the next request.
    epoch: i32,
    /// The partitions that the member fetches.
    partitions: BTreeSet<TopicIdPartition>,
}

/// A share request that waits for records, or for its acknowledgements to be written.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct PendingShareRequest {
    member: SessionKey,
    /// The number of state writes in flight.
    pending_writes: usize,
    acknowledged: Vec<PartitionError>,
    fetch: Option<PendingShareFetch>,
    /// Whether this request closes the session.
    closes_session: bool,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct PendingShareFetch {
    request: Rc<ShareFetchRequest>,
    deadline: Micros,
    /// Partitions whose state couldn't be read.
    failed: Vec<PartitionError>,
    /// The records to return, or `None` while the fetch is still waiting for records.
    records: Option<Vec<ShareFetchedPartition>>,
}

impl PendingShareRequest {
    pub(super) fn deadline(&self) -> Option<Micros> {
        self.fetch.as_ref().filter(|fetch| fetch.records.is_none()).map(|fetch| fetch.deadline)
    }

    fn waits_for(&self, partition: &TopicPartition) -> bool {
        self.fetch.as_ref().is_some_and(|fetch| fetch.records.is_none() && fetch.request.partitions.iter().any(|(p, _)| p == partition))
    }
}

impl Broker {
    /// The partitions in a member's share session. Their topics may have been deleted.
    pub fn share_session_partitions(&self, group: &Rc<str>, member: &Rc<str>) -> Vec<(TopicPartition, TopicId)> {
        let session = self.share.sessions.get(&(group.clone(), member.clone()));
        session.into_iter().flat_map(|session| session.partitions.iter().cloned()).collect()
    }

    // ---- requests

    pub(super) fn on_share_fetch(&mut self, now: Micros, ticket: Ticket, request: &ShareFetchRequest, out: &mut Effects) {
        let member = (request.group.clone(), request.member_id.clone());
        if request.session_epoch == 0 {
            self.share
                .sessions
                .insert(member.clone(), ShareSession { connection: ticket.connection, epoch: 1, partitions: BTreeSet::new() });
        } else if let Err(error) = self.continue_session(&member, request.session_epoch) {
            return respond(ticket, Err(error), out);
        }
        let Some(session) = self.share.sessions.get_mut(&member) else { return };
        session.partitions.extend(request.partitions.iter().cloned());
        session.partitions.retain(|partition| !request.forgotten.contains(partition));
        let request = Rc::new(ShareFetchRequest { partitions: session.partitions.iter().cloned().collect(), ..request.clone() });
        let deadline = now + request.max_wait;
        let fetch = PendingShareFetch { request: request.clone(), deadline, failed: Vec::new(), records: None };
        let open = PendingShareRequest {
            member: member.clone(),
            pending_writes: 0,
            acknowledged: Vec::new(),
            fetch: Some(fetch),
            closes_session: false,
        };
        self.share.pending.insert(ticket, open);
        self.apply_acknowledgements(now, ticket, &member, &request.acknowledgements, out);
        for (partition, topic_id) in &request.partitions {
            let key = ShareKey { group: request.group.clone(), partition: partition.clone(), topic_id: *topic_id };
            self.open_share_partition(now, key, out);
        }
        self.try_share_fetch(now, ticket, false, out);
    }

    pub(super) fn on_share_acknowledge(
        &mut self,
        now: Micros,
        ticket: Ticket,
        member: SessionKey,
        session_epoch: i32,
        answers: &Acknowledgements,
        out: &mut Effects,
    ) {
        let closes = session_epoch == -1;
        let known = match session_epoch {
            0 => Err(ErrorCode::InvalidShareSessionEpoch),
            _ if closes => self.share.sessions.get(&member).map(|_| ()).ok_or(ErrorCode::ShareSessionNotFound),
            epoch => self.continue_session(&member, epoch),
        };
        if let Err(error) = known {
            return respond(ticket, Err(error), out);
        }
        self.share.pending.insert(
            ticket,
            PendingShareRequest {
                member: member.clone(),
                pending_writes: 0,
                acknowledged: Vec::new(),
                fetch: None,
                closes_session: closes,
            },
        );
        self.apply_acknowledgements(now, ticket, &member, answers, out);
        self.try_complete_share_request(now, ticket, out);
    }

    fn continue_session(&mut self, member: &SessionKey, epoch: i32) -> Result<(), ErrorCode> {
        let session = self.share.sessions.get_mut(member).ok_or(ErrorCode::ShareSessionNotFound)?;
        if session.epoch != epoch {
            return Err(ErrorCode::InvalidShareSessionEpoch);
        }
        session.epoch = epoch.checked_add(1).unwrap_or(1);
        Ok(())
    }

    // ---- acknowledgements

    fn apply_acknowledgements(&mut self, now: Micros, ticket: Ticket, member: &SessionKey, answers: &Acknowledgements, out: &mut Effects) {
        let limits = self.share_limits(&member.0);
        for (partition, batches) in answers {
            let topic_id = self.image.topics.get(&partition.topic).map(|topic| topic.id).unwrap_or_default();
            let key = ShareKey { group: member.0.clone(), partition: partition.clone(), topic_id };
            let shared = self.share.partitions.get_mut(&key).ok_or(ErrorCode::UnknownTopicOrPartition);
            let changes = shared.and_then(|shared| shared.acknowledge(now, &member.1, batches, &limits));
            if let Ok(changes) = &changes {
                for batch in batches {
                    let change = match batch.acknowledge_type {
                        Some(Acknowledgement::Accept) => ShareChange::Accepted,
                        Some(Acknowledgement::Reject) => ShareChange::Rejected,
                        Some(Acknowledgement::Renew) => ShareChange::Renewed,
                        Some(Acknowledgement::Release) => ShareChange::Released,
                        None => continue,
                    };
                    self.report_share_change(&key, Some(&member.1), batch.first, batch.last, change, out);
                }
                self.report_archived(&key, changes, limits.max_deliveries, out);
            }
            let result = match changes {
                Ok(changes) if !changes.is_empty() => {
                    self.write_state(now, &key, changes, true, Some(ticket), out);
                    None
                }
                Ok(_) => Some(ErrorCode::None),
                Err(error) => Some(error),
            };
            let Some(open) = self.share.pending.get_mut(&ticket) else { return };
            match result {
                Some(error) => open.acknowledged.push((partition.clone(), error)),
                None => open.pending_writes += 1,
            }
        }
    }

    /// Reports the records that reached the delivery count limit.
    fn report_archived(&self, key: &ShareKey, changes: &[StateBatch], limit: i32, out: &mut Effects) {
        let is_given_up =
            |batch: &&StateBatch| matches!(batch.state, RecordState::Archiving | RecordState::Archived) && batch.delivery_count >= limit;
        for batch in changes.iter().filter(is_given_up) {
            self.report_share_change(key, None, batch.first, batch.last, ShareChange::Archived { deliveries: batch.delivery_count }, out);
        }
    }

    /// Handles the result of writing state changes to the share coordinator.
    pub(super) fn on_share_state_written(
        &mut self,
        now: Micros,
        StateWrite { key, changes, applies_after_write: changing, ticket }: &StateWrite,
        result: Result<(), ErrorCode>,
        out: &mut Effects,
    ) {
        let limits = self.share_limits(&key.group);
        if let Some(shared) = self.share.partitions.get_mut(key) {
            if *changing {
                shared.complete_write(now, changes, result.is_ok(), &limits);
            } else {
                shared.advance_start();
            }
        }
        if result.is_ok() || !*changing {
            for batch in changes.iter().filter(|batch| batch.state == RecordState::Archiving) {
                self.send_dead_letter(now, key, *batch, 0, out);
            }
        }
        if let Some(ticket) = *ticket
            && let Some(open) = self.share.pending.get_mut(&ticket)
        {
            open.pending_writes = open.pending_writes.saturating_sub(1);
            open.acknowledged.push((key.partition.clone(), result.err().unwrap_or(ErrorCode::None)));
            self.try_complete_share_request(now, ticket, out);
        }
        self.complete_share_fetches(now, &key.partition, out);
    }

    fn try_complete_share_request(&mut self, now: Micros, ticket: Ticket, out: &mut Effects) {
        let is_done =
            |open: &PendingShareRequest| open.pending_writes == 0 && open.fetch.as_ref().is_none_or(|fetch| fetch.records.is_some());
        if !self.share.pending.get(&ticket).is_some_and(is_done) {
            return;
        }
        let Some(PendingShareRequest { member, acknowledged, fetch, closes_session: closes, .. }) = self.share.pending.remove(&ticket)
        else {
            return;
        };
        let response = match fetch {
            Some(fetch) => ShareResponse::Fetch { records: fetch.records.unwrap_or_default(), acknowledged },
            None => ShareResponse::Acknowledge(acknowledged),
        };
        respond(ticket, Ok(response), out);
        if closes {
            self.end_session(now, &member, out);
        }
    }

    // ---- ending sessions

    /// Ends the share sessions of a closed connection, which releases their acquired records immediately.
    pub(in crate::broker) fn end_share_sessions(&mut self, now: Micros, connection: u64, out: &mut Effects) {
        let ended = self.share.sessions.iter().filter(|(_, session)| session.connection == connection).map(|(member, _)| member.clone());
        for member in ended.collect::<Vec<_>>() {
            self.share.pending.retain(|ticket, _| ticket.connection != connection);
            self.end_session(now, &member, out);
        }
    }

    /// Ends all share sessions at shutdown, because a stopping broker closes its connections first.
    pub(in crate::broker) fn end_all_share_sessions(&mut self, now: Micros, out: &mut Effects) {
        for member in self.share.sessions.keys().cloned().collect::<Vec<_>>() {
            self.end_session(now, &member, out);
        }
    }

    fn end_session(&mut self, now: Micros, member: &SessionKey, out: &mut Effects) {
        if self.share.sessions.remove(member).is_none() {
            return;
        }
        let limits = self.share_limits(&member.0);
        let keys: Vec<ShareKey> = self.share.partitions.keys().filter(|key| key.group == member.0).cloned().collect();
        for key in &keys {
            let changes = self.share.partitions.get_mut(key).map(|shared| shared.release(&member.1, &limits)).unwrap_or_default();
            if !changes.is_empty() {
                for batch in &changes {
                    self.report_share_change(key, Some(&member.1), batch.first, batch.last, ShareChange::MemberGone, out);
                }
                self.report_archived(key, &changes, limits.max_deliveries, out);
                self.write_state(now, key, changes, true, None, out);
            }
        }
        // Drop the cached partitions, so that the next member starts from the share coordinator's state, which may have a new start offset.
        if !self.share.sessions.keys().any(|(group, _)| *group == member.0) {
            for key in &keys {
                // Kafka notices a disconnect only after it has answered the member's request, and the member has a new session by then.
                if self.is_request_waiting_for_state(key) {
                    continue;
                }
                let Some(shared) = self.share.partitions.remove(key) else { continue };
                // Also release the records held by other members, whose sessions ended without this broker noticing.
                for (offset, member, _) in shared.acquired_records() {
                    self.report_share_change(key, Some(member), offset, offset, ShareChange::MemberGone, out);
                }
            }
        }
    }

    /// Releases the records whose acquisition lock has expired.
    pub(super) fn expire_locks(&mut self, now: Micros, out: &mut Effects) {
        let due = self.share.partitions.iter().filter(|(_, shared)| shared.next_lock_expiry().is_some_and(|at| at <= now));
        for key in due.map(|(key, _)| key.clone()).collect::<Vec<_>>() {
            let limits = self.share_limits(&key.group);
            let changes = self.share.partitions.get_mut(&key).map(|shared| shared.expire_locks(now, &limits)).unwrap_or_default();
            if changes.is_empty() {
                continue;
            }
            for batch in &changes {
                self.report_share_change(&key, None, batch.first, batch.last, ShareChange::LockExpired, out);
            }
            self.report_archived(&key, &changes, limits.max_deliveries, out);
            self.write_state(now, &key, changes, false, None, out);
            self.complete_share_fetches(now, &key.partition, out);
        }
    }

    // ---- records

    /// Starts loading a share partition's state from the share coordinator, unless this broker already has the share partition.
    fn open_share_partition(&mut self, now: Micros, key: ShareKey, out: &mut Effects) {
        let Some(replica) = self.replicas.get(&key.partition).filter(|r| r.leader_state().is_some() && r.topic_id == key.topic_id) else {
            return;
        };
        let leader_epoch = replica.leader_epoch;
        if !self.share.partitions.contains_key(&key) {
            self.share.partitions.insert(key.clone(), SharePartition::new(key.clone(), leader_epoch));
            self.send_state_request(now, ShareRequest::ReadState { key, leader_epoch }, 0, out);
        }
    }

    /// Initializes a share partition from the share coordinator's response. If the response is an error, fails the group's pending fetches.
    pub(super) fn load_share_partition(
        &mut self,
        now: Micros,
        key: &ShareKey,
        leader_epoch: i32,
        state: Result<&ShareState, ErrorCode>,
        out: &mut Effects,
    ) {
        if !self.share.partitions.get(key).is_some_and(|shared| !shared.is_loaded && shared.leader_epoch == leader_epoch) {
            return;
        }
        let start = state.and_then(|state| match state.start_offset {
            -1 => self.first_share_offset(now, key),
            start_offset => Ok(start_offset),
        });
        match (start, state, self.share.partitions.get_mut(key)) {
            (Ok(start), Ok(state), Some(shared)) => {
                out.fact(Fact::SharePositionLoaded {
                    group: key.group.clone(),
                    partition: key.partition.clone(),
                    offset: start,
                    is_reset: state.start_offset == -1,
                });
                for batch in shared.load(state, start) {
                    self.send_dead_letter(now, key, batch, 0, out);
                }
            }
            (Err(error), ..) | (_, Err(error), _) => {
                self.share.partitions.remove(key);
                for (_, open) in &mut self.share.pending {
                    if open.member.0 == key.group
                        && let Some(fetch) = &mut open.fetch
                    {
                        fetch.failed.push((key.partition.clone(), error));
                    }
                }
            }
            _ => {}
        }
        self.complete_share_fetches(now, &key.partition, out);
    }

    /// The start offset for a group that has never read the partition (`share.auto.offset.reset`).
    fn first_share_offset(&self, now: Micros, key: &ShareKey) -> Result<i64, ErrorCode> {
        let latest = || self.lookup_offset(&key.partition, -1, OffsetQuery::Latest, Isolation::HighWatermark);
        let offset = match self.group_config(&key.group, "share.auto.offset.reset").map(OffsetReset::parse) {
            Some(OffsetReset::Earliest) => self.lookup_offset(&key.partition, -1, OffsetQuery::Earliest, Isolation::HighWatermark)?.0,
            Some(OffsetReset::ByDuration(span)) => {
                let query = OffsetQuery::At((now - span).div_euclid(MILLISECOND));
                match self.lookup_offset(&key.partition, -1, query, Isolation::HighWatermark)?.0 {
                    -1 => latest()?.0,
                    offset => offset,
                }
            }
            _ => latest()?.0,
        };
        Ok(offset)
    }

    /// Tries to complete the share fetches that wait for a partition.
    pub(in crate::broker) fn complete_share_fetches(&mut self, now: Micros, partition: &TopicPartition, out: &mut Effects) {
        let waiting = self.share.pending.iter().filter(|(_, open)| open.waits_for(partition)).map(|(ticket, _)| *ticket);
        for ticket in waiting.collect::<Vec<_>>() {
            self.try_share_fetch(now, ticket, false, out);
        }
    }

    pub(super) fn expire_share_fetches(&mut self, now: Micros, out: &mut Effects) {
        let due = self.share.pending.iter().filter(|(_, open)| open.deadline().is_some_and(|at| at <= now)).map(|(ticket, _)| *ticket);
        for ticket in due.collect::<Vec<_>>() {
            self.try_share_fetch(now, ticket, true, out);
        }
    }

    /// The error that prevents this broker from serving a partition, if any.
    fn share_error(&self, partition: &TopicPartition, topic_id: TopicId) -> Option<ErrorCode> {
        match self.replicas.get(partition) {
            None => Some(self.missing_replica_error(partition)),
            Some(replica) if replica.topic_id != topic_id => Some(ErrorCode::UnknownTopicId),
            Some(replica) if replica.leader_state().is_none() => Some(ErrorCode::NotLeaderOrFollower),
            Some(_) => None,
        }
    }

    /// Completes a share fetch if enough records are available. If `must` is true, completes it even with too few records.
    fn try_share_fetch(&mut self, now: Micros, ticket: Ticket, must: bool, out: &mut Effects) {
        let Some(fetch) = self.share.pending.get(&ticket).and_then(|open| open.fetch.as_ref()).filter(|fetch| fetch.records.is_none())
        else {
            return;
        };
        let (request, failed) = (fetch.request.clone(), fetch.failed.clone());
        let (limits, isolation) = (self.share_limits(&request.group), self.share_isolation(&request.group));
        let (mut records, mut readable) = (Vec::new(), Vec::new());
        // Each fetch starts at a different partition (`PartitionRotateStrategy`).
        let turn = usize::try_from(request.session_epoch).unwrap_or(0) % request.partitions.len().max(1);
        // A request without room for records only acknowledges (`SharePartitionManager.fetchMessages`).
        let count = if request.max_bytes > 0 { request.partitions.len() } else { 0 };
        for (partition, topic_id) in request.partitions.iter().cycle().skip(turn).take(count) {
            let known = failed.iter().find(|(of, _)| of == partition).map(|(_, error)| *error);
            if let Some(error) = known.or_else(|| self.share_error(partition, *topic_id)) {
                records.push(ShareFetchedPartition {
                    partition: partition.clone(),
                    topic_id: *topic_id,
                    error,
                    acquired: Vec::new(),
                    batches: Vec::new(),
                });
                continue;
            }
            let key = ShareKey { group: request.group.clone(), partition: partition.clone(), topic_id: *topic_id };
            let (Some(replica), Some(shared)) = (self.replicas.get(partition), self.share.partitions.get_mut(&key)) else {
                self.open_share_partition(now, key, out);
                continue;
            };
            if shared.is_loaded {
                shared.advance_to_log_start(replica.log.start_offset());
            }
            let bound = if isolation == Isolation::LastStable { replica.last_stable_offset() } else { replica.high_watermark };
            let from = shared.next_fetch_offset();
            if shared.can_acquire(&limits) && from < bound {
                readable.push((key, from, bound));
            }
        }
        let max_bytes = request.max_bytes / readable.len().max(1) as i32;
        let found = readable.into_iter().filter_map(|(key, from, bound)| {
            let log = &self.replicas.get(&key.partition)?.log;
            let batches = log.read(from, bound, max_bytes);
            let aborted = match (batches.first(), batches.last()) {
                (Some(first), Some(last)) if isolation == Isolation::LastStable => {
                    log.producers.aborted_transactions(first.base_offset, last.next_offset())
                }
                _ => Vec::new(),
            };
            (!batches.is_empty()).then_some((key, from, batches, aborted))
        });
        let found: Vec<_> = found.collect();
        let bytes: i64 = found.iter().flat_map(|(_, _, batches, _)| batches).map(|batch| i64::from(batch.size_bytes())).sum();
        let is_enough = !found.is_empty() && bytes >= i64::from(request.min_bytes.min(request.max_bytes));
        if !must && !is_enough && (records.len() < request.partitions.len() || request.partitions.is_empty()) && request.max_wait > 0 {
            return;
        }
        let mut remaining = i64::from(request.max_records);
        for (key, from, mut batches, aborted) in found {
            let Some(shared) = self.share.partitions.get_mut(&key).filter(|_| remaining > 0) else { continue };
            let demand = AcquireRequest {
                member: &request.member_id,
                max_records: request.max_records,
                remaining,
                is_strict_limit: request.record_limit,
            };
            let acquired = shared.acquire(now, &demand, from, &batches, &limits);
            let end = acquired.iter().map(|got| got.last + 1).max();
            let acquired = shared.without_aborted(acquired, &batches, aborted);
            for got in &acquired {
                remaining -= got.last - got.first + 1;
                let change = ShareChange::Acquired { deliveries: got.delivery_count };
                self.report_share_change(&key, Some(&request.member_id), got.first, got.last, change, out);
            }
            // ShareFetchUtils.maybeSliceFetchRecords
            let span = acquired.first().zip(acquired.last());
            batches.retain(|batch| span.is_some_and(|(first, last)| batch.last_offset >= first.first && batch.base_offset <= last.last));
            let ShareKey { group, partition, topic_id } = key;
            let fetched = ShareFetchedPartition { partition: partition.clone(), topic_id, error: ErrorCode::None, acquired, batches };
            if let Some(end) = end {
                out.fact(Fact::ShareRecordsDelivered { group, partition, ranges: fetched.acquired_ranges().into(), end, isolation });
            }
            records.extend(Some(fetched).filter(|fetched| !fetched.acquired.is_empty()));
        }
        if let Some(fetch) = self.share.pending.get_mut(&ticket).and_then(|open| open.fetch.as_mut()) {
            fetch.records = Some(records);
        }
        self.try_complete_share_request(now, ticket, out);
    }
}
