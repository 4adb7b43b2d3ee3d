//! A member of a share group (KIP-932): polls by itself, and answers for what it gets, at the next poll or when the application says so
//! (KafkaShareConsumer, ShareConsumeRequestManager).

mod config;
mod membership;
mod records;

use super::consumer::Received;
use super::metadata::ClientMetadata;
use crate::effect::{Effects, Reply};
use crate::errors::Exception;
use crate::fact::Fact;
use crate::protocol::share::{Acknowledgement, ShareRequest};
use crate::protocol::{Broken, Request};
use crate::record::{Topic, TopicPartition};
use crate::timer::{Alarm, ConsumerTimer, Timer};
use crate::sim::{Micros, NodeId, SECOND, SortedMap};
pub use config::ShareConsumerConfig;
use membership::Membership;
use records::{Commit, Delivered, Leader};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

/// How long `close` may take (`ConsumerUtils.DEFAULT_CLOSE_TIMEOUT_MS`).
const CLOSE_TIMEOUT: Micros = 30 * SECOND;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct ShareConsumer {
    config: ShareConsumerConfig,
    topics: Vec<Topic>,
    metadata: ClientMetadata,
    membership: Membership,
    /// The brokers it has sessions with.
    leaders: SortedMap<NodeId, Leader>,
    /// Which of them it asked last.
    turn: usize,
    /// Records that the application hasn't polled yet.
    fetched: VecDeque<Delivered>,
    /// Records that the application has and must answer for, with the leader that gave them.
    held: SortedMap<(TopicPartition, i64), NodeId>,
    /// Records whose lock it has renewed. It can answer for them again once a `poll()` has returned them (ShareInFlightBatch.renewedRecords).
    renewed: SortedMap<(TopicPartition, i64), NodeId>,
    received: Received,
    errors: BTreeSet<Exception>,
    /// Whether the application calls `poll()`.
    polling: bool,
    polled_at: Micros,
    /// The application's answers that are under way.
    commit: Option<Commit>,
    alarm: Alarm,
    /// Until when it may take to close.
    close_by: Option<Micros>,
    closed: bool,
}

impl ShareConsumer {
    pub fn new(client_id: Rc<str>, group: Rc<str>, config: ShareConsumerConfig, topics: Vec<Topic>, bootstrap: Vec<NodeId>) -> Self {
        let mut metadata = ClientMetadata::new(config.client.clone(), bootstrap);
        topics.iter().for_each(|topic| metadata.want(topic));
        ShareConsumer {
            config,
            topics,
            metadata,
            membership: Membership::new(client_id, group),
            leaders: SortedMap::new(),
            turn: 0,
            fetched: VecDeque::new(),
            held: SortedMap::new(),
            renewed: SortedMap::new(),
            received: Received::default(),
            errors: BTreeSet::new(),
            polling: true,
            polled_at: 0,
            commit: None,
            alarm: Alarm::default(),
            close_by: None,
            closed: false,
        }
    }

    // ---- getters

    /// The partitions whose records it can get, in ascending order.
    pub fn assignment(&self) -> &[TopicPartition] {
        &self.membership.assignment
    }

    /// The member's id; the group's coordinator and the leaders know it by this.
    pub fn member_id(&self) -> &Rc<str> {
        &self.membership.member_id
    }

    pub fn received(&self) -> &Received {
        &self.received
    }

    /// Whether the application calls `poll()`.
    pub fn is_polling(&self) -> bool {
        self.polling
    }

    /// Whether the application answers for each record by itself (`share.acknowledgement.mode=explicit`).
    pub fn is_explicit(&self) -> bool {
        self.config.explicit
    }

    /// How many records the application has that it must answer for.
    pub fn held(&self) -> usize {
        self.held.len() + self.renewed.len()
    }

    /// How many of them wait for an explicit answer.
    pub fn unanswered(&self) -> usize {
        if self.config.explicit { self.held() } else { 0 }
    }

    /// Whether answers of the application are under way.
    pub fn is_acknowledging(&self) -> bool {
        self.commit.as_ref().is_some_and(|commit| commit.waiting > 0)
    }

    // ---- what the application does

    /// Takes the records received since the last call, ordered by partition and offset, and the names of the errors.
    pub fn take_read(&mut self) -> (Vec<super::consumer::ReadRecord>, Vec<Exception>) {
        (self.received.take(), std::mem::take(&mut self.errors).into_iter().collect())
    }

    /// Takes the names of the errors that the last answers ended with.
    pub fn take_refusals(&mut self) -> Vec<Exception> {
        self.commit.take().map(|commit| commit.refusals.into_iter().collect()).unwrap_or_default()
    }

    /// Answers for some records, or for all that the application holds. [`ShareConsumer::is_acknowledging`] tells when that is done.
    /// It is an `IllegalStateException` if it doesn't hold them.
    pub fn acknowledge(
        &mut self,
        now: Micros,
        records: Option<&[(TopicPartition, i64)]>,
        answer: Acknowledgement,
        out: &mut Effects,
    ) -> Result<(), Exception> {
        let all: Vec<(TopicPartition, i64)> = self.held.keys().cloned().collect();
        let records = records.unwrap_or(&all);
        if !self.config.explicit || records.iter().any(|record| !self.held.contains_key(record)) {
            return Err(Exception::IllegalState);
        }
        self.start_commit(records, answer);
        self.poll(now, out);
        Ok(())
    }

    /// The application stops calling `poll()`, or goes on.
    pub fn set_polling(&mut self, now: Micros, polling: bool, out: &mut Effects) {
        if polling != self.polling {
            out.fact(if polling { Fact::PollingResumed } else { Fact::PollingStopped });
        }
        self.polling = polling;
        self.poll(now, out);
    }

    /// Wants other topics from now on.
    pub fn subscribe(&mut self, now: Micros, topics: Vec<Topic>, out: &mut Effects) {
        self.metadata.want_only(topics.iter().cloned().collect());
        self.topics = topics;
        self.membership.hurry(now);
        self.poll(now, out);
    }

    /// Gives back what it holds, leaves the group and ends the process.
    pub fn close(&mut self, now: Micros, out: &mut Effects) {
        self.close_by.get_or_insert(now + CLOSE_TIMEOUT);
        self.poll(now, out);
    }

    // ---- handlers

    pub fn start(&mut self, now: Micros, out: &mut Effects) {
        self.polled_at = now;
        self.membership.begin(out.rng);
        self.poll(now, out);
    }

    pub fn on_reply(&mut self, now: Micros, reply: Reply, out: &mut Effects) {
        match &*reply.request {
            Request::Group(_) => {
                self.metadata.note(now, &reply);
                self.on_coordinator(now, &reply, out);
            }
            Request::Metadata { .. } => {
                self.metadata.note(now, &reply);
                self.metadata.on_reply(now, &reply, out);
            }
            Request::Share(ShareRequest::Heartbeat { .. }) => self.on_heartbeat(now, &reply, out),
            Request::Share(ShareRequest::Fetch(_)) => {
                self.metadata.note(now, &reply);
                self.on_fetched(now, &reply);
            }
            Request::Share(ShareRequest::Acknowledge { session_epoch, acknowledgements, .. }) => {
                self.metadata.note(now, &reply);
                self.on_acknowledged(*session_epoch, acknowledgements, &reply);
            }
            _ => {}
        }
        self.poll(now, out);
    }

    /// A connection was lost. Its calls end with replies of their own.
    pub fn on_lost(&mut self, now: Micros, peer: NodeId, why: Broken, out: &mut Effects) {
        self.membership.on_lost(peer);
        self.metadata.on_lost(now, peer, why);
        self.poll(now, out);
    }

    pub fn on_timer(&mut self, now: Micros, timer: ConsumerTimer, out: &mut Effects) {
        let ConsumerTimer::Poll = timer;
        self.alarm.fired(now);
        self.poll(now, out);
    }

    fn fail(&mut self, error: Exception, out: &mut Effects) {
        if self.errors.insert(error) {
            out.fact(Fact::ConsumerFailed { error });
        }
    }

    fn poll(&mut self, now: Micros, out: &mut Effects) {
        if self.closed {
            return;
        }
        self.poll_application(now, out);
        let records_at = self.poll_leaders(now, out);
        let group_at = self.poll_group(now, out);
        if let Some(at) = self.close_by
            && (self.membership.has_left() || now >= at)
        {
            self.closed = true;
            out.exit();
            return;
        }
        let metadata_at = self.metadata.poll(now, out);
        let next = [records_at, group_at, self.close_by, metadata_at].into_iter().flatten().min();
        if let Some(at) = next.map(|at| at.max(now + 1))
            && self.alarm.set(at)
        {
            out.wake(at, Timer::Consumer(ConsumerTimer::Poll));
        }
    }
}
