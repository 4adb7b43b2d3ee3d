//! The consumer, which polls continuously, either alone or in a classic or KIP-848 group (`ClassicKafkaConsumer`, `AsyncKafkaConsumer`).

pub mod assignor;
mod config;
mod consumer_protocol;
mod fetcher;
pub mod listener;
mod membership;
mod poll_interval;

use super::metadata::{ClientMetadata, MetadataEvent};
use super::producer::GroupOffsets;
use crate::effect::{CallId, Effects, Reply};
use crate::errors::{ErrorCode, Exception};
use crate::fact::Fact;
use crate::fetch_session::FetchSessionHandler;
use crate::protocol::group::GroupRequest;
use crate::protocol::{CallError, Isolation, Request};
use crate::record::{Topic, TopicPartition};
use crate::sim::{Micros, NodeId, SECOND, SortedMap};
use crate::timer::{Alarm, ConsumerTimer, Timer};
pub use config::{ConsumerConfig, OffsetReset};
use consumer_protocol::{ConsumerProtocol, new_member_id};
pub use fetcher::{ConsumedRecord, FetchState, PartitionPosition, ReceivedRecords};
pub use membership::{CommitPurpose, ConsumerMemberState, Membership};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::rc::Rc;

/// How a consumer gets its partitions.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ConsumerSubscription {
    /// Subscribed topics, whose partitions are distributed among the group's members.
    Topics(Vec<Topic>),
    /// Manually assigned partitions.
    Assigned(Vec<TopicPartition>),
}

/// How long `close` may take (`ConsumerUtils.DEFAULT_CLOSE_TIMEOUT_MS`).
const CLOSE_TIMEOUT: Micros = 30 * SECOND;

/// A simulated consumer, together with the application loop that polls it.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Consumer {
    client_id: Rc<str>,
    config: ConsumerConfig,
    subscription: ConsumerSubscription,
    metadata: ClientMetadata,
    positions: SortedMap<TopicPartition, PartitionPosition>,
    fetching: SortedMap<NodeId, CallId>,
    sessions: SortedMap<NodeId, FetchSessionHandler>,
    received: ReceivedRecords,
    errors: BTreeSet<Exception>,
    /// The error of the application's last commit. `take_commit_error` clears it.
    commit_error: Option<Exception>,
    membership: Option<Membership>,
    /// Whether partitions are about to be revoked. Reading is paused meanwhile.
    revoking: bool,
    /// Partitions that are being revoked under the consumer protocol. The consumer no longer reads them.
    pending_revocation: Vec<TopicPartition>,
    /// Whether the application keeps calling `poll()`. Heartbeats continue even if it does not.
    polling: bool,
    /// The time at which the application will finish processing the records of its last `poll()`.
    busy_until: Option<Micros>,
    /// Responses that are deferred until the next `poll()`.
    deferred_replies: Vec<Reply>,
    last_poll: Option<Micros>,
    /// Tracks the timers that are already scheduled.
    alarm: Alarm,
    closing: bool,
    close_deadline: Micros,
    closed: bool,
    /// How many more records the application takes before it calls [`Consumer::drain_records`], or `None` if it takes all.
    record_limit: Option<usize>,
    listener: Option<Box<listener::Listener>>,
}

impl Consumer {
    pub fn new(client_id: Rc<str>, config: ConsumerConfig, subscription: ConsumerSubscription, bootstrap: Vec<NodeId>) -> Self {
        let mut metadata = ClientMetadata::new(config.client.clone(), bootstrap);
        let mut positions = SortedMap::new();
        let is_subscribed = matches!(subscription, ConsumerSubscription::Topics(_));
        let mut membership = config.group_id.clone().map(|group| Membership::new(group, is_subscribed));
        if let Some(membership) = membership.as_mut().filter(|_| is_subscribed && config.uses_consumer_protocol) {
            membership.consumer_protocol = Some(ConsumerProtocol::new(config.remote_assignor.clone()));
        }
        match &subscription {
            ConsumerSubscription::Topics(topics) => topics.iter().for_each(|topic| metadata.track_topic(topic)),
            ConsumerSubscription::Assigned(partitions) => {
                let state = if membership.is_some() { FetchState::Initializing } else { FetchState::AwaitReset };
                for partition in partitions {
                    metadata.track_topic(&partition.topic);
                    positions.insert(partition.clone(), PartitionPosition::new(state));
                }
            }
        }
        Consumer {
            client_id,
            config,
            subscription,
            metadata,
            positions,
            fetching: SortedMap::new(),
            sessions: SortedMap::new(),
            received: ReceivedRecords::default(),
            errors: BTreeSet::new(),
            commit_error: None,
            membership,
            revoking: false,
            pending_revocation: Vec::new(),
            polling: true,
            busy_until: None,
            deferred_replies: Vec::new(),
            last_poll: None,
            alarm: Alarm::default(),
            closing: false,
            close_deadline: 0,
            closed: false,
            record_limit: None,
            listener: None,
        }
    }

    // ---- getters

    pub fn config(&self) -> &ConsumerConfig {
        &self.config
    }

    pub fn metadata(&self) -> &ClientMetadata {
        &self.metadata
    }

    pub fn positions(&self) -> impl Iterator<Item = (&TopicPartition, &PartitionPosition)> {
        self.positions.iter()
    }

    /// The consumer's group membership, or `None` if it has no `group.id`.
    pub fn membership(&self) -> Option<&Membership> {
        self.membership.as_ref()
    }

    /// The id that the coordinator has given this consumer, or `None` if it is not a member of a group.
    pub fn member_id(&self) -> Option<Rc<str>> {
        self.membership.as_ref().map(|membership| membership.member_id_and_generation().0).filter(|id| !id.is_empty())
    }

    /// The records that the application has received.
    pub fn received(&self) -> &ReceivedRecords {
        &self.received
    }

    /// Whether the consumer uses `isolation.level=read_committed`.
    pub fn is_read_committed(&self) -> bool {
        self.config.isolation == Isolation::LastStable
    }

    /// Returns the positions for a producer to commit in a transaction, or `None` without a `group.id`.
    pub fn group_offsets(&self) -> Option<GroupOffsets> {
        let membership = self.membership.as_ref()?;
        let (member_id, generation) = membership.member_id_and_generation();
        Some(GroupOffsets {
            group: membership.group.clone(),
            generation,
            member_id,
            instance_id: self.config.group_instance_id.clone(),
            offsets: self.positions().filter_map(|(partition, position)| Some((partition.clone(), position.valid_offset()?))).collect(),
        })
    }

    /// The timeout deadline for a `position()` call made at `now`. Returns `None` if all positions are known, because the call would not
    /// block.
    pub fn position_deadline(&self, now: Micros) -> Option<Micros> {
        self.positions.values().any(|position| position.valid_offset().is_none()).then(|| now + self.config.api_timeout)
    }

    /// Whether a commit requested by the application is in progress.
    pub fn is_committing(&self) -> bool {
        self.membership.as_ref().is_some_and(|membership| membership.has_pending_commit(CommitPurpose::Application))
    }

    /// Whether the application calls `poll()` again each time it has processed its records.
    pub fn is_polling(&self) -> bool {
        self.polling
    }

    /// The time at which the application will finish processing its current records.
    pub fn busy_until(&self) -> Option<Micros> {
        self.busy_until
    }

    /// Whether the application is in `poll()` now. It has one thread, which `commitSync` blocks.
    fn is_in_poll(&self) -> bool {
        let is_working = self.busy_until.is_some() || self.listener().is_some_and(listener::Listener::is_working);
        self.polling && !is_working && (self.closing || !self.is_committing())
    }

    /// The time at which the member will leave its group for exceeding `max.poll.interval.ms`. Returns `None` if the application is in
    /// `poll()` or the member has not joined.
    pub fn max_poll_deadline(&self) -> Option<Micros> {
        let joined = self.membership.as_ref().is_some_and(Membership::has_poll_deadline);
        self.last_poll.filter(|_| joined && !self.is_in_poll()).map(|last| last + self.config.max_poll_interval)
    }

    // ---- calls from the application

    /// Stops or resumes the application's calls to `poll()`.
    pub fn set_polling(&mut self, now: Micros, on: bool, out: &mut Effects) {
        if self.polling == on || self.closing {
            return;
        }
        out.fact(if on { Fact::PollingResumed } else { Fact::PollingStopped });
        self.polling = on;
        self.poll(now, out);
    }

    /// Keeps the application busy for the time that it takes to process `records` records.
    fn process(&mut self, now: Micros, records: usize, out: &mut Effects) {
        // `poll()` sends the next fetch before it returns.
        self.poll_positions(now, out);
        self.begin_work();
        self.last_poll = self.last_poll.map(|_| now);
        self.busy_until = i64::try_from(records).ok().map(|records| now + records * self.config.processing_time);
    }

    /// Handles the responses that were deferred until `poll()`.
    fn handle_deferred_replies(&mut self, now: Micros, out: &mut Effects) {
        if self.is_in_poll() {
            for reply in std::mem::take(&mut self.deferred_replies) {
                self.on_reply(now, reply, out);
            }
        }
    }

    /// Replaces the subscribed topics. The coordinator is informed during the next `poll()`.
    ///
    /// # Errors
    ///
    /// Fails if the consumer has manually assigned partitions or no `group.id`.
    pub fn subscribe(&mut self, now: Micros, topics: Vec<Topic>, out: &mut Effects) -> Result<(), Exception> {
        let ConsumerSubscription::Topics(present) = &mut self.subscription else { return Err(Exception::IllegalState) };
        let Some(membership) = &mut self.membership else { return Err(ErrorCode::InvalidGroupId.into()) };
        topics.iter().for_each(|topic| self.metadata.track_topic(topic));
        *present = topics;
        membership.on_subscription(present);
        self.poll(now, out);
        Ok(())
    }

    /// Removes and returns the records received since this method was last called, ordered by partition and offset.
    pub fn take_records(&mut self) -> Vec<ConsumedRecord> {
        self.received.take()
    }

    /// Removes and returns the buffered records in the order of their arrival. The application takes `limit` records at most,
    /// counting these, so the positions do not move past those.
    pub fn drain_records(&mut self, limit: usize) -> Vec<ConsumedRecord> {
        let records = self.received.drain();
        self.record_limit = Some(limit.saturating_sub(records.len()).min(fetcher::MAX_RECEIVED_RECORDS));
        records
    }

    /// Removes and returns the distinct exceptions that `poll()` has thrown since this method was last called.
    pub fn take_errors(&mut self) -> Vec<Exception> {
        let errors = std::mem::take(&mut self.errors);
        // A fatal join error is thrown again by the next `poll()`.
        self.errors.extend(self.membership.as_ref().and_then(|membership| membership.join_error));
        errors.into_iter().collect()
    }

    /// Sets the position of a partition. Returns `false` if the partition is not assigned.
    pub fn seek(&mut self, now: Micros, partition: &TopicPartition, offset: i64, out: &mut Effects) -> bool {
        let Some(position) = self.positions.get_mut(partition) else { return false };
        // The application polls continuously, so an earlier `poll()` has already thrown this partition's error. Record it before the seek.
        self.errors.extend(position.poll_error);
        position.seek(offset, -1);
        self.poll(now, out);
        true
    }

    /// Takes the exception with which the application's last commit failed, if any.
    pub fn take_commit_error(&mut self) -> Option<Exception> {
        self.commit_error.take()
    }

    /// Starts committing the positions. Use [`Consumer::is_committing`] to wait for completion and [`Consumer::take_commit_error`] to check
    /// for failure.
    pub fn commit(&mut self, now: Micros, out: &mut Effects) {
        if self.is_in_poll() {
            self.last_poll = self.last_poll.map(|_| now);
        }
        match &mut self.membership {
            None => self.fail_commit(ErrorCode::InvalidGroupId.into(), out),
            Some(_) => self.start_commit(now, CommitPurpose::Application, out),
        }
        self.poll(now, out);
    }

    /// Closes the consumer and ends its process. It first commits if auto-commit is enabled, and a dynamic member leaves the group.
    pub fn close(&mut self, now: Micros, out: &mut Effects) {
        if self.closing {
            return;
        }
        self.closing = true;
        self.polling = true;
        self.busy_until = None;
        self.deferred_replies.clear();
        self.close_deadline = now + CLOSE_TIMEOUT;
        self.stop_listener(now, out);
        if self.config.auto_commit && self.may_commit() {
            self.start_commit(now, CommitPurpose::Closing, out);
        }
        self.poll(now, out);
    }

    // ---- handlers

    pub fn start(&mut self, now: Micros, out: &mut Effects) {
        if self.membership.is_none() && matches!(self.subscription, ConsumerSubscription::Topics(_)) {
            // `KafkaConsumer.poll` fails if the consumer subscribes to topics without a `group.id`.
            self.fail(ErrorCode::InvalidGroupId.into(), out);
        }
        if let Some(membership) = &mut self.membership {
            membership.commit_at = now + self.config.auto_commit_interval;
            if membership.consumer_protocol.is_some() {
                membership.member_id = new_member_id(out.rng);
            }
        }
        self.poll(now, out);
    }

    pub fn on_reply(&mut self, now: Micros, reply: Reply, out: &mut Effects) {
        let request = reply.request.clone();
        if !self.is_in_poll() && is_handled_in_poll(&request) {
            return self.deferred_replies.push(reply);
        }
        match &*request {
            Request::Group(group) => self.on_group_reply(now, group, &reply, out),
            Request::Metadata { .. } => {
                self.metadata.update_connection(now, &reply);
                if self.metadata.on_reply(now, &reply, out) == MetadataEvent::Updated {
                    self.on_metadata(out);
                }
                // The exception is thrown again for every response that contains an invalid topic (`Metadata.maybeThrowAnyException`).
                if let ConsumerSubscription::Topics(topics) = &self.subscription
                    && topics.iter().any(|topic| self.metadata.topic_error(topic) == Some(ErrorCode::InvalidTopicException))
                {
                    self.fail(ErrorCode::InvalidTopicException.into(), out);
                }
            }
            Request::Fetch(_) => {
                self.metadata.update_connection(now, &reply);
                self.on_fetch_reply(now, &reply, out);
            }
            Request::ListOffsets { partitions, .. } => {
                self.metadata.update_connection(now, &reply);
                self.on_list_offsets(now, partitions, &reply, out);
                self.commit_reset_positions(now, out);
            }
            Request::OffsetForLeaderEpoch { partitions } => {
                self.metadata.update_connection(now, &reply);
                self.on_epoch_end_offsets(now, partitions, &reply, out);
            }
            _ => {}
        }
        self.poll(now, out);
    }

    /// Handles a lost connection. Each in-flight call on it fails with a separate reply.
    pub fn on_connection_lost(&mut self, now: Micros, peer: NodeId, why: CallError, out: &mut Effects) {
        if let Some(membership) = &mut self.membership {
            membership.on_lost(peer);
        }
        self.metadata.on_connection_lost(now, peer, why);
        self.poll(now, out);
    }

    pub fn on_timer(&mut self, now: Micros, timer: ConsumerTimer, out: &mut Effects) {
        let ConsumerTimer::Poll = timer;
        self.alarm.on_fired(now);
        self.busy_until.take_if(|until| *until <= now);
        self.finish_work(now, out);
        self.poll(now, out);
    }

    /// Records an exception thrown by `poll()`.
    fn fail(&mut self, error: Exception, out: &mut Effects) {
        if self.errors.insert(error) {
            out.fact(Fact::ConsumerFailed { error });
        }
    }

    /// Records that the application's commit failed.
    fn fail_commit(&mut self, error: Exception, out: &mut Effects) {
        self.commit_error = Some(error);
        out.fact(Fact::ConsumerFailed { error });
    }

    fn poll(&mut self, now: Micros, out: &mut Effects) {
        if self.closed {
            return;
        }
        let group_at = self.poll_group(now, out);
        let closing_at = self.closing.then_some(self.close_deadline);
        if self.closing && (self.has_left() || now >= self.close_deadline) {
            self.closed = true;
            out.exit();
            return;
        }
        let positions_at = self.poll_positions(now, out);
        let metadata_at = self.metadata.poll(now, out);
        let next = [group_at, closing_at, positions_at, metadata_at, self.busy_until].into_iter().flatten().min();
        if let Some(at) = next.map(|at| at.max(now + 1))
            && self.alarm.set(at)
        {
            out.set_timer(at, Timer::Consumer(ConsumerTimer::Poll));
        }
        self.handle_deferred_replies(now, out);
    }
}

/// Whether the response to this request is handled only inside `poll()`, not by the heartbeat thread.
fn is_handled_in_poll(request: &Request) -> bool {
    matches!(request, Request::Fetch(_) | Request::Group(GroupRequest::JoinGroup { .. } | GroupRequest::SyncGroup { .. }))
}
