//! The replica fetcher: fetches from leaders, truncates a diverged log, and updates the follower's high watermark
//! (`AbstractFetcherThread`).

use super::Broker;
use super::replica::{Replica, ReplicaRole};
use super::truncation::{truncate, truncation_offset};
use crate::effect::{CallId, Channel, Effects, Reply};
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::fetch_session::FetchSessionHandler;
use crate::log::FlushPolicy;
use crate::protocol::{
    BrokerEpoch, FetchPartition, FetchRequest, FetchedPartition, Isolation, ListedOffset, OffsetQuery, Request, Response,
};
use crate::record::{TopicPartition, is_internal};
use crate::sim::network::Payload;
use crate::sim::{MILLISECOND, Micros, NodeId, ShortVec};
use crate::timer::BrokerTimer;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The fetcher for one leader.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct Fetcher {
    in_flight: Option<CallId>,
    session: FetchSessionHandler,
}

impl Broker {
    /// Stops fetching a partition until its leader changes or the broker restarts, as Kafka does after a log error
    /// (`AbstractFetcherThread.markPartitionFailed`). Returns false if this broker doesn't follow the partition.
    pub fn fail_partition(&mut self, partition: &TopicPartition) -> bool {
        match self.replicas.get_mut(partition) {
            Some(r) if matches!(r.role, ReplicaRole::Follower { .. }) => {
                r.fetch_failed = true;
                true
            }
            _ => false,
        }
    }

    /// Like `fail_partition`, for a partition that this broker doesn't follow yet. Takes effect when the broker becomes a follower.
    pub fn fail_partition_later(&mut self, partition: TopicPartition) {
        self.partitions_to_fail.insert(partition);
    }

    /// Runs the fetchers for all leaders that this broker follows.
    pub(super) fn run_fetchers(&mut self, now: Micros, out: &mut Effects) {
        let leaders: BTreeSet<i32> = self
            .replicas
            .values()
            .filter_map(|r| match r.role {
                ReplicaRole::Follower { leader } if leader >= 0 => Some(leader),
                _ => None,
            })
            .collect();
        for leader in leaders {
            self.run_fetcher(now, leader, out);
        }
    }

    pub(super) fn run_fetcher(&mut self, now: Micros, leader: i32, out: &mut Effects) {
        if !self.image.brokers.contains_key(&leader) || self.fetchers.get(&leader).is_some_and(|f| f.in_flight.is_some()) {
            return;
        }
        let held_back = self.held_back_partitions(now);
        let follows = |r: &&Replica| matches!(r.role, ReplicaRole::Follower { leader: l } if l == leader);
        let followers = Vec::from_iter(self.replicas.values().map(Box::as_ref).filter(follows));
        if let Some(call) = self.request_epoch_end_offsets(now, leader, &followers, out) {
            self.fetchers.entry(leader).or_default().in_flight = Some(call);
            return;
        }
        let followed = || followers.iter().copied().filter(|r| !r.fetch_failed);
        let is_ready = |r: &&Replica| r.fetch_not_before <= now && !r.needs_epoch_end_offset && !held_back.contains(&r.partition);
        if !followed().any(|r| is_ready(&r)) {
            if followed().next().is_none() {
                // Remove the idle fetcher; a later one begins a new fetch session (`AbstractFetcherManager.shutdownIdleFetcherThreads`).
                self.fetchers.remove(&leader);
            } else if followed().any(|r| held_back.contains(&r.partition)) {
                self.set_timer(now + self.settings.replica_fetch_backoff.max(MILLISECOND), BrokerTimer::Fetcher(leader), out);
            } else if let Some(next) = followed().map(|r| r.fetch_not_before).filter(|at| *at > now).min() {
                self.set_timer(next, BrokerTimer::Fetcher(leader), out);
            }
            return;
        }
        let fences = self.settings.truncation.fences_stale_fetches();
        let wanted = followed().filter(is_ready).map(|r| FetchPartition {
            partition: r.partition.clone(),
            topic_id: r.topic_id,
            current_leader_epoch: if fences { r.leader_epoch } else { -1 },
            fetch_offset: r.log.end_offset(),
            last_fetched_epoch: if fences { r.log.latest_epoch() } else { -1 },
            log_start_offset: r.log.start_offset(),
        });
        let mut fetch = FetchRequest {
            // Leaders only check broker epochs in KRaft.
            replica: Some(if self.zk.is_some() { BrokerEpoch { id: self.id, epoch: -1 } } else { self.identity() }),
            max_wait: self.settings.replica_fetch_wait_max,
            min_bytes: self.settings.replica_fetch_min_bytes,
            max_bytes: self.settings.replica_fetch_response_max_bytes,
            partition_max_bytes: self.settings.replica_fetch_max_bytes,
            isolation: Isolation::LogEnd,
            rack: None,
            session_epoch: 0,
            partitions: Vec::new(),
            forgotten: Vec::new(),
        };
        let fetcher = self.fetchers.entry(leader).or_default();
        fetcher.session.fill_request(&mut fetch, wanted);
        fetcher.in_flight = Some(out.call(NodeId(leader), Channel::Data, Request::Fetch(fetch), self.settings.replica_socket_timeout));
    }

    pub(super) fn on_fetch_reply(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        let leader = reply.from.0;
        let Some(fetcher) = self.fetchers.get_mut(&leader).filter(|fetcher| fetcher.in_flight == Some(reply.call)) else { return };
        fetcher.in_flight = None;
        if !matches!(&*reply.request, Request::Fetch(_)) {
            self.on_epoch_end_offsets(now, reply, out);
            self.run_fetcher(now, leader, out);
            return;
        }
        let mut session = std::mem::take(&mut fetcher.session);
        match &reply.result {
            Ok(Response::Fetch(answer)) => {
                let mut with_news = ShortVec::new();
                for fetched in answer {
                    let Some(asked) = session.partition(&fetched.partition) else { continue };
                    let bytes = fetched.record_bytes();
                    if self.reserve_space(now, &fetched.partition, bytes, out).is_err() {
                        continue;
                    }
                    self.traffic.0.replication_bytes_in += bytes;
                    let mut replicas = std::mem::take(&mut self.replicas);
                    if let Some(replica) = replicas.get_mut(&fetched.partition) {
                        let before = replica.high_watermark;
                        self.apply_fetched(now, leader, asked, fetched, replica, out);
                        if replica.high_watermark > before {
                            with_news.push(&fetched.partition);
                        }
                    }
                    self.replicas = replicas;
                }
                self.record_replication_fetched(now, answer);
                // Delayed fetches on a follower can only come from consumers that read from it.
                if !self.fetches.is_empty() {
                    with_news.into_iter().for_each(|partition| self.complete_fetches(now, partition, out));
                }
            }
            Ok(Response::Error(ErrorCode::FetchSessionIdNotFound | ErrorCode::InvalidFetchSessionEpoch)) => session.reset(),
            _ => {
                for asked in session.partitions() {
                    self.back_off(now, leader, &asked.partition);
                }
                session.reset();
            }
        }
        self.fetchers.entry(leader).or_default().session = session;
        self.run_fetcher(now, leader, out);
    }

    fn back_off(&mut self, now: Micros, leader: i32, partition: &TopicPartition) {
        let until = now + self.settings.replica_fetch_backoff;
        if let Some(r) = self.replicas.get_mut(partition)
            && matches!(r.role, ReplicaRole::Follower { leader: l } if l == leader)
        {
            r.fetch_not_before = until;
        }
    }

    fn apply_fetched(
        &mut self,
        now: Micros,
        leader: i32,
        asked: &FetchPartition,
        fetched: &FetchedPartition,
        r: &mut Replica,
        out: &mut Effects,
    ) {
        // A fact for each slice of history would crowd out all others.
        let is_unreported = || is_internal(&asked.partition.topic) || fetched.batches.last().is_some_and(|batch| batch.is_history());
        let flush = if fetched.batches.is_empty() { FlushPolicy::NEVER } else { self.log_config(&asked.partition.topic).flush };
        let still = matches!(r.role, ReplicaRole::Follower { leader: l } if l == leader)
            && (asked.current_leader_epoch < 0 || r.leader_epoch == asked.current_leader_epoch)
            && !r.needs_epoch_end_offset
            && r.log.end_offset() == asked.fetch_offset
            && r.topic_id == asked.topic_id;
        if !still {
            if let (Some(first), Some(last), false) = (fetched.batches.first(), fetched.batches.last(), is_unreported()) {
                out.fact(Fact::FetchIgnored {
                    partition: asked.partition.clone(),
                    base_offset: first.base_offset.max(asked.fetch_offset),
                    last_offset: last.last_offset,
                    from: leader,
                    leads: r.leader_state().is_some(),
                });
            }
            return;
        }
        match fetched.error {
            ErrorCode::None => {}
            ErrorCode::OffsetOutOfRange => {
                let partitions = vec![
                    (asked.partition.clone(), asked.current_leader_epoch, OffsetQuery::Latest),
                    (asked.partition.clone(), asked.current_leader_epoch, OffsetQuery::Earliest),
                ];
                r.fetch_not_before = now + self.settings.replica_fetch_backoff;
                let request = Request::ListOffsets { isolation: Isolation::LogEnd, partitions };
                out.call(NodeId(leader), Channel::Data, request, self.settings.replica_socket_timeout);
                return;
            }
            ErrorCode::FencedLeaderEpoch => {
                // This follower's leader epoch is outdated. Stop fetching until a metadata update brings the current epoch.
                r.fetch_failed = true;
                return;
            }
            _ => {
                r.fetch_not_before = now + self.settings.replica_fetch_backoff;
                return;
            }
        }
        if let Some((epoch, end)) = fetched.diverging {
            let to = truncation_offset(r, epoch, end);
            truncate(r, to, out);
            return;
        }
        // The leader's log can start in the middle of a batch, which an empty follower must store whole
        // (`Partition.appendRecordsToFollowerOrFutureReplica`).
        if let Some(batch) = fetched.batches.first().filter(|batch| batch.base_offset < r.log.end_offset())
            && r.log.start_offset() == r.log.end_offset()
        {
            r.log.restart_at(batch.base_offset);
        }
        let first = r.log.end_offset();
        for batch in &fetched.batches {
            // Batches from a newer leader epoch must wait until this broker's metadata has that epoch (KAFKA-18723).
            if (asked.current_leader_epoch >= 0 && batch.leader_epoch > r.leader_epoch) || batch.base_offset < r.log.end_offset() {
                break;
            }
            r.log.append_and_flush(batch.clone(), flush);
        }
        let end = r.log.end_offset();
        if end > first && !is_unreported() {
            out.fact(Fact::Replicated { partition: asked.partition.clone(), base_offset: first, last_offset: end - 1 });
        }
        r.catch_up.0.record(now, end, fetched.high_watermark);
        let from = r.high_watermark;
        r.high_watermark = fetched.high_watermark.clamp(r.log.start_offset(), end);
        r.log.producers.on_high_watermark_updated(r.high_watermark);
        if from != r.high_watermark && !is_unreported() {
            out.fact(Fact::HighWatermarkLearned { partition: asked.partition.clone(), from, to: r.high_watermark });
        }
        if fetched.log_start_offset > r.log.start_offset() {
            r.log.advance_start_to(fetched.log_start_offset.min(r.high_watermark));
        }
    }

    /// Handles the leader's log offsets, which the follower requested after OFFSET_OUT_OF_RANGE. Truncates or resets the local log so that
    /// it is within the leader's offset range (`AbstractFetcherThread.fetchOffsetAndTruncate`).
    pub(super) fn on_leader_offsets(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        let leader = reply.from.0;
        let Ok(Response::ListOffsets(answer)) = &reply.result else { return };
        let [
            ListedOffset { partition, error: ErrorCode::None, offset: end, .. },
            ListedOffset { error: ErrorCode::None, offset: start, .. },
        ] = answer.as_slice()
        else {
            return;
        };
        let Some(r) = self.replicas.get_mut(partition) else { return };
        if !matches!(r.role, ReplicaRole::Follower { leader: l } if l == leader) {
            return;
        }
        r.fetch_not_before = now;
        let own = r.log.end_offset();
        if *end < own {
            truncate(r, *end, out);
        } else if *start > own {
            r.log.restart_at(*start);
            r.high_watermark = *start;
            out.fact(Fact::Truncated { partition: partition.clone(), from: own, to: *start });
        }
        self.run_fetcher(now, leader, out);
    }
}
