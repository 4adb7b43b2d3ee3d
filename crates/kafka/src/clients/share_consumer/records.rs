//! Fetches and acknowledges a share consumer's records, with one share session per partition leader (ShareSessionHandler,
//! ShareFetchBuffer).

use super::ShareConsumer;
use crate::effect::{CallId, Effects, Reply};
use crate::errors::{ErrorCode, Exception};
use crate::fact::Fact;
use crate::protocol::share::{
    Acknowledgement, AcknowledgementBatch, Acknowledgements, ShareFetchRequest, ShareFetchedPartition, ShareRequest, ShareResponse,
};
use crate::protocol::{PartitionError, Request, Response};
use crate::record::share::TopicIdPartition;
use crate::record::{BatchKind, OffsetRange, Record, TopicId, TopicPartition};
use crate::sim::{Micros, NodeId, SortedMap};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The consumer's share session with one broker.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct LeaderSession {
    /// The session epoch of the next request. Epoch 0 opens a new session.
    epoch: i32,
    /// The partitions in the session.
    partitions: Vec<TopicIdPartition>,
    /// The in-flight request. A session has at most one.
    in_flight: Option<CallId>,
    /// The time at which the backoff after a failed fetch ends.
    pause_until: Micros,
    /// Acknowledgements to piggyback on the next fetch. In explicit mode, only gaps (offsets without a record) are acknowledged this way.
    piggybacked_acks: Acknowledgements,
    /// Acknowledgements that the application waits for. They are sent in a separate ShareAcknowledge request.
    sync_acks: Acknowledgements,
}

/// A record that was fetched.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct FetchedRecord {
    partition: TopicPartition,
    offset: i64,
    leader_epoch: i32,
    record: Record,
    deliveries: i32,
    from: NodeId,
}

/// The progress of a `commitSync` call that sends acknowledgements.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct AcknowledgementCommit {
    /// How many partitions have no result yet.
    pub(super) waiting: usize,
    pub(super) errors: BTreeSet<Exception>,
}

fn add_acknowledgement(answers: &mut Acknowledgements, partition: &TopicPartition, offset: i64, answer: Option<Acknowledgement>) {
    let index = answers.iter().position(|(of, _)| of == partition).unwrap_or_else(|| {
        answers.push((partition.clone(), Vec::new()));
        answers.len() - 1
    });
    let batches = &mut answers[index].1;
    match batches.last_mut() {
        Some(last) if last.acknowledge_type == answer && last.last + 1 == offset => last.last = offset,
        _ => batches.push(AcknowledgementBatch { first: offset, last: offset, acknowledge_type: answer }),
    }
}

impl ShareConsumer {
    /// Simulates the application's `poll()`: delivers the fetched records, unless earlier ones are still unacknowledged.
    pub(super) fn poll_application(&mut self, now: Micros, out: &mut Effects) {
        if !self.is_in_poll() {
            return;
        }
        self.polled_at = now;
        if !self.renewed.is_empty() {
            // A poll returns renewed records before any new ones (ShareConsumerImpl.poll).
            self.held = std::mem::take(&mut self.renewed);
            self.awaits_records = false;
            return;
        }
        let mut read: Option<(TopicPartition, OffsetRange)> = None;
        let mut tell = |read: Option<(TopicPartition, OffsetRange)>| {
            read.into_iter().for_each(|(partition, range)| out.fact(Fact::shared_records_read(partition, range)));
        };
        for FetchedRecord { partition, offset, leader_epoch: epoch, record, deliveries, from } in std::mem::take(&mut self.fetched) {
            match &mut read {
                Some((of, range)) if *of == partition && (range.epoch, range.to) == (epoch, offset) => range.to += 1,
                _ => tell(read.replace((partition.clone(), OffsetRange { epoch, from: offset, to: offset + 1 }))),
            }
            self.received.push_delivery(&partition, offset, record, deliveries);
            if self.config.explicit {
                self.held.insert((partition, offset), from);
            } else if let Some(leader) = self.leaders.get_mut(&from) {
                // In implicit mode the next poll acknowledges the record with Accept. That poll follows immediately.
                add_acknowledgement(&mut leader.piggybacked_acks, &partition, offset, Some(Acknowledgement::Accept));
            }
        }
        tell(read);
        self.awaits_records = self.held.is_empty();
    }

    /// Whether the application calls `poll()` now.
    fn is_in_poll(&self) -> bool {
        self.polling && self.close_deadline.is_none() && self.held.is_empty() && !self.is_acknowledging()
    }

    /// Queues the application's acknowledgements for their leaders. Renewed records are returned again by the next `poll()`.
    pub(super) fn start_commit(&mut self, records: &[(TopicPartition, i64)], with: Acknowledgement) {
        let mut commit = AcknowledgementCommit::default();
        for record in records {
            let Some(from) = self.held.remove(record) else { continue };
            let has_moved = self.leader_of(&record.0).is_some_and(|leader| leader != from);
            match self.leaders.get_mut(&from).filter(|leader| leader.epoch > 0 && !has_moved) {
                Some(leader) => {
                    add_acknowledgement(&mut leader.sync_acks, &record.0, record.1, Some(with));
                    if with == Acknowledgement::Renew {
                        self.renewed.insert(record.clone(), from);
                    }
                }
                None => {
                    // The leader has changed or the session is gone, so the member's records can no longer be acknowledged.
                    commit.errors.insert(ErrorCode::NotLeaderOrFollower.into());
                }
            }
        }
        // Send the pending gap acknowledgements in the same request (ShareConsumerImpl.acknowledgementsToSend).
        for (_, leader) in self.leaders.iter_mut().filter(|(_, leader)| leader.epoch > 0) {
            for (partition, batches) in std::mem::take(&mut leader.piggybacked_acks) {
                let offsets = batches.iter().flat_map(|batch| (batch.first..=batch.last).map(|offset| (offset, batch.acknowledge_type)));
                offsets.for_each(|(offset, with)| add_acknowledgement(&mut leader.sync_acks, &partition, offset, with));
            }
        }
        commit.waiting = self.leaders.values().map(|leader| leader.sync_acks.len()).sum();
        self.commit = Some(commit);
    }

    fn leader_of(&self, partition: &TopicPartition) -> Option<NodeId> {
        let known = self.session_leaders.get(partition).copied().filter(|leader| self.metadata.has_broker(*leader));
        known.or_else(|| Some(self.metadata.leader(partition)?.0))
    }

    /// Whether any share session is still open or has a request in flight.
    pub(super) fn has_sessions(&self) -> bool {
        self.leaders.values().any(|leader| leader.epoch > 0 || leader.in_flight.is_some())
    }

    /// Sends acknowledgements, and fetches more records if the application has asked for them. Returns the time of the next poll.
    pub(super) fn poll_leaders(&mut self, now: Micros, out: &mut Effects) -> Option<Micros> {
        let mut wanted: SortedMap<NodeId, Vec<(TopicPartition, TopicId)>> = SortedMap::new();
        let mut leaderless = false;
        for partition in self.membership.assignment.iter().filter(|_| self.close_deadline.is_none()) {
            match (self.leader_of(partition), self.metadata.topic(&partition.topic)) {
                (Some(leader), Some(topic)) => {
                    self.leaders.entry(leader).or_default();
                    wanted.entry(leader).or_default().push((partition.clone(), topic.id));
                }
                _ => leaderless = true,
            }
        }
        if leaderless {
            self.metadata.request_update();
        }
        let polls = (self.is_in_poll() || self.awaits_records) && self.fetched.is_empty();
        let nodes: Vec<NodeId> = self.leaders.keys().copied().collect();
        let mut next: Option<Micros> = None;
        for place in 0..nodes.len() {
            let node = nodes[(self.fetch_rotation + place) % nodes.len()];
            let partitions = wanted.get(&node).cloned().unwrap_or_default();
            let at = self.poll_leader(now, node, partitions, polls, out);
            next = at.into_iter().chain(next).min();
        }
        next
    }

    fn poll_leader(
        &mut self,
        now: Micros,
        node: NodeId,
        partitions: Vec<(TopicPartition, TopicId)>,
        polls: bool,
        out: &mut Effects,
    ) -> Option<Micros> {
        let (group, member_id) = (self.membership.group().clone(), self.membership.member_id.clone());
        // With `share.acquire.mode=record_limit`, fetch from only one leader at a time.
        let others_busy =
            self.config.record_limit && self.leaders.iter().any(|(other, leader)| *other != node && leader.in_flight.is_some());
        let leader = self.leaders.get_mut(&node).filter(|leader| leader.in_flight.is_none())?;
        let timeout = self.config.client.request_timeout;
        let closes = self.close_deadline.is_some();
        if leader.epoch > 0 && (closes || !leader.sync_acks.is_empty()) {
            let mut acknowledgements = std::mem::take(&mut leader.sync_acks);
            let session_epoch = if closes { -1 } else { leader.epoch };
            if closes {
                acknowledgements.append(&mut leader.piggybacked_acks);
            }
            let request = ShareRequest::Acknowledge { group, member_id, session_epoch, acknowledgements };
            leader.in_flight = Some(self.metadata.call(out, node, Request::Share(request), timeout));
            return None;
        }
        let fetches = polls && !partitions.is_empty() && !others_busy;
        if closes || !fetches && (self.config.explicit || leader.piggybacked_acks.is_empty() || leader.epoch == 0) {
            return None;
        }
        let at = leader.pause_until.max(self.metadata.ready_at(node));
        if at > now {
            return Some(at);
        }
        let acknowledgements = std::mem::take(&mut leader.piggybacked_acks);
        self.session_leaders.extend(partitions.iter().map(|(partition, _)| (partition.clone(), node)));
        let former = std::mem::replace(&mut leader.partitions, partitions.clone());
        let forgotten = former.into_iter().filter(|former| leader.epoch > 0 && !partitions.contains(former)).collect();
        let request = ShareFetchRequest {
            group,
            member_id,
            session_epoch: leader.epoch,
            max_wait: if fetches { self.config.fetch_max_wait } else { 0 },
            min_bytes: self.config.fetch_min_bytes,
            max_bytes: self.config.fetch_max_bytes,
            max_records: if fetches { self.config.max_poll_records } else { 0 },
            record_limit: self.config.record_limit,
            partitions,
            forgotten,
            acknowledgements: if leader.epoch > 0 { acknowledgements } else { Vec::new() },
        };
        leader.in_flight = Some(self.metadata.call(out, node, Request::Share(ShareRequest::Fetch(Box::new(request))), timeout));
        self.fetch_rotation = self.fetch_rotation.wrapping_add(1);
        None
    }

    /// Completes the session's in-flight request. Advances the session epoch on success, and resets the session on failure.
    fn end_request(&mut self, reply: &Reply) -> Option<&mut LeaderSession> {
        let leader = self.leaders.get_mut(&reply.from).filter(|leader| leader.in_flight == Some(reply.call))?;
        leader.in_flight = None;
        leader.epoch = match &reply.result {
            Ok(Response::Share(_)) => leader.epoch.checked_add(1).unwrap_or(1),
            _ => 0,
        };
        Some(leader)
    }

    pub(super) fn on_fetched(&mut self, now: Micros, reply: &Reply) {
        let pause_until = now + self.config.client.retry_backoff;
        let Some(leader) = self.end_request(reply) else { return };
        let records = match &reply.result {
            Ok(Response::Share(response)) => match &**response {
                ShareResponse::Fetch { records, .. } => records,
                _ => return,
            },
            _ => {
                leader.pause_until = pause_until;
                self.metadata.request_update();
                return;
            }
        };
        if records.iter().any(|got| !got.error.is_none()) {
            leader.pause_until = pause_until;
            self.metadata.request_update();
        }
        for got in records {
            if got.error.is_invalid_metadata() {
                self.session_leaders.remove(&got.partition);
            }
            self.buffer_records(reply.from, got);
        }
    }

    /// Buffers the acquired records for the next poll. Acquired offsets without a record, such as transaction markers, are acknowledged as
    /// gaps.
    fn buffer_records(&mut self, from: NodeId, got: &ShareFetchedPartition) {
        let Some(leader) = self.leaders.get_mut(&from) else { return };
        let data = got.batches.iter().filter(|batch| !matches!(batch.kind, BatchKind::Commit | BatchKind::Abort));
        let mut records = data.flat_map(|batch| batch.iter().map(|(offset, record)| (offset, (batch.leader_epoch, record)))).peekable();
        for acquired in &got.acquired {
            for offset in acquired.first..=acquired.last {
                while records.next_if(|(at, _)| *at < offset).is_some() {}
                match records.next_if(|(at, _)| *at == offset) {
                    Some((_, (leader_epoch, record))) => self.fetched.push_back(FetchedRecord {
                        leader_epoch,
                        partition: got.partition.clone(),
                        offset,
                        record: record.clone(),
                        deliveries: acquired.delivery_count,
                        from,
                    }),
                    None => add_acknowledgement(&mut leader.piggybacked_acks, &got.partition, offset, None),
                }
            }
        }
    }

    pub(super) fn on_acknowledged(&mut self, session_epoch: i32, acknowledgements: &Acknowledgements, reply: &Reply) {
        let Some(leader) = self.end_request(reply) else { return };
        if session_epoch < 0 {
            leader.epoch = 0;
        }
        let failed = |error: ErrorCode| acknowledgements.iter().map(|(partition, _)| (partition.clone(), error)).collect();
        let results: Vec<PartitionError> = match &reply.result {
            Ok(Response::Share(response)) => match &**response {
                ShareResponse::Acknowledge(results) => results.clone(),
                _ => failed(ErrorCode::InvalidRecordState),
            },
            Ok(Response::Error(error)) => failed(*error),
            Ok(_) => failed(ErrorCode::UnknownServerError),
            Err(_) => failed(ErrorCode::UnknownServerError),
        };
        for (partition, _) in results.iter().filter(|(_, error)| error.is_invalid_metadata()) {
            self.session_leaders.remove(partition);
            self.metadata.request_update();
        }
        for (partition, error) in results.iter().filter(|(_, error)| !error.is_none()) {
            // Records whose renewal failed are no longer held.
            let answers = acknowledgements.iter().filter(|(of, _)| of == partition).flat_map(|(_, batches)| batches);
            for batch in answers.filter(|batch| batch.acknowledge_type == Some(Acknowledgement::Renew)) {
                self.renewed.retain(|(of, offset), _| of != partition || !(batch.first..=batch.last).contains(offset));
            }
            if let Some(commit) = &mut self.commit {
                // The client cannot distinguish a broken connection from an error in the broker.
                commit.errors.insert(error.to_exception());
            }
        }
        if let Some(commit) = &mut self.commit {
            commit.waiting = commit.waiting.saturating_sub(acknowledgements.len());
        }
    }
}
