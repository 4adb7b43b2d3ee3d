//! An application that can fail on a record. It polls, commits and recovers as a listener container of Spring for Apache Kafka does
//! (`KafkaMessageListenerContainer` with `AckMode.BATCH`).

use super::{CommitPurpose, Consumer, FetchState, OffsetReset};
use crate::effect::Effects;
use crate::fact::{Fact, Recovery};
use crate::fault::matches_pattern;
use crate::protocol::FetchedPartition;
use crate::record::{ProducerRecord, Record, Topic, TopicPartition};
use crate::sim::{MILLISECOND, Micros, SECOND, SortedMap};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::rc::Rc;

/// What Spring appends to the name of a topic, and of its group.
pub const RETRY_SUFFIX: &str = "-retry";
pub const DEAD_LETTER_SUFFIX: &str = "-dlt";
/// The headers of a record in a retry topic: which attempt it is, and when that is due.
const ATTEMPT_HEADER: &str = "retry_topic-attempts";
const DUE_HEADER: &str = "retry_topic-backoff-timestamp";

/// What happens when the listener throws an exception.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ErrorHandler {
    /// Retries in place, and then logs and skips the record (`DefaultErrorHandler`).
    #[default]
    Retry,
    /// Logs and skips the record (`CommonLoggingErrorHandler`).
    Skip,
    /// Retries in place, and then writes the record to `TOPIC-dlt` (`DeadLetterPublishingRecoverer`).
    DeadLetter,
    /// Retries through `TOPIC-retry`, and then writes the record to `TOPIC-dlt` (`@RetryableTopic`).
    RetryTopics,
    /// The process dies.
    Crash,
}

impl ErrorHandler {
    /// Spring's default number of attempts, and the pause between two.
    pub fn defaults(self) -> (u32, Micros) {
        match self {
            ErrorHandler::Retry | ErrorHandler::DeadLetter => (10, 0),
            ErrorHandler::RetryTopics => (3, SECOND),
            ErrorHandler::Skip | ErrorHandler::Crash => (1, 0),
        }
    }
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct ListenerConfig {
    /// The listener fails on the records whose key or value matches this pattern.
    pub fails_on: Option<Rc<str>>,
    /// How many attempts fail for such a record.
    pub failures: u32,
    pub handler: ErrorHandler,
    pub attempts: u32,
    pub backoff: Micros,
    /// Whether the consumer reads the retry topics of its application.
    pub reads_retry_topics: bool,
}

/// The latest record on which the listener has failed in a partition.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct FailedRecord {
    pub offset: i64,
    pub attempts: u32,
    /// How many of the attempts an earlier process made. The error handler does not know of them.
    pub earlier: u32,
    pub recovery: Recovery,
    pub at: Micros,
}

/// What the application's thread does outside `poll()`.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Work {
    /// It processes the records of a poll.
    Records,
    /// It processes the records of a poll, up to this one, on which it is going to fail.
    Failing(TopicPartition, i64, Record),
    /// It waits for the acknowledgement of this record's copy.
    Forwarding(TopicPartition, i64, Record),
    Crashed,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Listener {
    pub config: ListenerConfig,
    /// It outlasts a restart, because what makes a record fail only some times is outside the process.
    pub failed: SortedMap<TopicPartition, FailedRecord>,
    work: Option<Work>,
    /// The partitions whose position is committed next.
    processed: BTreeSet<TopicPartition>,
}

/// The first record of a poll that the listener does not get past.
pub(super) struct Obstacle {
    /// How many records it is given from the partition.
    pub(super) records: usize,
    offset: i64,
    record: Record,
    /// The time at which a record of a retry topic is due, if that is later. Otherwise the listener fails on the record.
    due_at: Option<Micros>,
    /// The position after all the records that `poll()` has returned.
    polled_to: i64,
}

fn header(record: &Record, name: &str) -> Option<i64> {
    record.headers().iter().rfind(|(other, _)| **other == *name)?.1.as_ref()?.parse().ok()
}

impl Listener {
    pub fn new(config: ListenerConfig, mut failed: SortedMap<TopicPartition, FailedRecord>) -> Listener {
        failed.iter_mut().for_each(|(_, record)| record.earlier = record.attempts);
        Listener { config, failed, work: None, processed: BTreeSet::new() }
    }

    pub(super) fn is_working(&self) -> bool {
        self.work.is_some()
    }

    pub(super) fn has_processed(&self, partition: &TopicPartition) -> bool {
        self.processed.contains(partition)
    }

    /// Which attempt it is if the listener gets this record now.
    fn attempt(&self, partition: &TopicPartition, offset: i64, record: &Record) -> u32 {
        let before = self.failed.get(partition).filter(|failed| failed.offset == offset).map_or(0, |failed| failed.attempts);
        let of_topic = header(record, ATTEMPT_HEADER).filter(|_| self.config.reads_retry_topics);
        of_topic.and_then(|attempt| u32::try_from(attempt).ok()).unwrap_or(before.saturating_add(1))
    }

    pub(super) fn find_obstacle(&self, now: Micros, got: &FetchedPartition, position: i64, limit: usize) -> Option<Obstacle> {
        let (mut records, mut found) = (0, None);
        let polled = got.deliver(position, limit, |offset, record| {
            if found.is_some() {
                return;
            }
            let due_at = header(record, DUE_HEADER).filter(|_| self.config.reads_retry_topics).map(|ms| ms.saturating_mul(MILLISECOND));
            let due_at = due_at.filter(|at| *at > now);
            let is_match =
                |pattern: &Rc<str>| [&record.key, &record.value].into_iter().flatten().any(|text| matches_pattern(text, pattern));
            records += usize::from(due_at.is_none());
            if due_at.is_some()
                || self.config.fails_on.as_ref().is_some_and(is_match)
                    && self.attempt(&got.partition, offset, record) <= self.config.failures
            {
                found = Some((offset, record.clone(), due_at));
            }
        });
        found.map(|(offset, record, due_at)| Obstacle { records, offset, record, due_at, polled_to: polled.next_offset })
    }

    fn recovery(&self, topic: &Topic, attempt: u32, earlier: u32) -> Recovery {
        let ListenerConfig { handler, attempts, reads_retry_topics, .. } = self.config;
        let original = topic.strip_suffix(RETRY_SUFFIX).filter(|_| reads_retry_topics).unwrap_or(topic);
        let forward = |suffix: &str| Recovery::Forward(format!("{original}{suffix}").into());
        match handler {
            ErrorHandler::Crash => Recovery::Crash,
            ErrorHandler::Skip => Recovery::Skip,
            ErrorHandler::RetryTopics => forward(if attempt < attempts { RETRY_SUFFIX } else { DEAD_LETTER_SUFFIX }),
            // If the record comes back after its last attempt, the attempts begin again.
            ErrorHandler::Retry | ErrorHandler::DeadLetter if !attempt.saturating_sub(earlier).is_multiple_of(attempts) => Recovery::Retry,
            ErrorHandler::Retry => Recovery::Skip,
            ErrorHandler::DeadLetter => forward(DEAD_LETTER_SUFFIX),
        }
    }

    /// The copy of a failed record that the application has to send now, if any.
    pub fn record_to_forward(&self) -> Option<ProducerRecord> {
        let Some(Work::Forwarding(partition, offset, record)) = &self.work else { return None };
        let FailedRecord { attempts, recovery: Recovery::Forward(topic), at, .. } = self.failed.get(partition)? else { return None };
        let is_retryable = self.config.handler == ErrorHandler::RetryTopics;
        let mut headers = Vec::from_iter(record.headers().iter().filter(|(name, _)| !name.starts_with("retry_topic-")).cloned());
        let mut add = |name: String, value: String| headers.push((name.into(), Some(value.into())));
        if !self.config.reads_retry_topics {
            let prefix = if is_retryable { "kafka_" } else { "kafka_dlt-" };
            add(format!("{prefix}original-topic"), partition.topic.to_string());
            add(format!("{prefix}original-partition"), partition.partition.to_string());
            add(format!("{prefix}original-offset"), offset.to_string());
        }
        if is_retryable {
            add(ATTEMPT_HEADER.to_owned(), attempts.saturating_add(1).to_string());
            add(DUE_HEADER.to_owned(), ((at + self.config.backoff) / MILLISECOND).to_string());
        }
        let Record { key, value, filler_bytes, .. } = record.clone();
        let (topic, partition) = (topic.clone(), Some(partition.partition));
        Some(ProducerRecord { topic, partition, key, value, headers: Some(Rc::new(headers)), filler_bytes })
    }
}

impl Consumer {
    /// Lets a listener get the records. Call this before the consumer starts.
    pub fn set_listener(&mut self, listener: Listener) {
        self.listener = Some(Box::new(listener));
    }

    pub fn listener(&self) -> Option<&Listener> {
        self.listener.as_deref()
    }

    /// Notes the records that a poll has returned from a partition. Returns whether the listener takes no more from this poll.
    pub(super) fn on_polled(
        &mut self,
        now: Micros,
        partition: &TopicPartition,
        records: usize,
        obstacle: Option<Obstacle>,
        out: &mut Effects,
    ) -> bool {
        let (Some(listener), Some(position)) = (&mut self.listener, self.positions.get_mut(partition)) else { return false };
        let obstacle = obstacle.filter(|obstacle| obstacle.records == records);
        let fails = obstacle.as_ref().is_some_and(|obstacle| obstacle.due_at.is_none());
        if records > usize::from(fails) {
            listener.processed.insert(partition.clone());
        }
        match obstacle {
            Some(Obstacle { due_at: Some(due_at), .. }) => position.pause_until(due_at),
            Some(Obstacle { offset, record, polled_to, .. }) => {
                // `poll()` has already sent the fetch for what follows its records. The seek after the failure has to wait for that
                // response, which is why retries without a backoff are `fetch.max.wait.ms` apart.
                let after_failure = std::mem::replace(&mut position.offset, polled_to);
                self.poll_positions(now, out);
                self.positions.get_mut(partition).into_iter().for_each(|position| position.offset = after_failure);
                self.listener
                    .iter_mut()
                    .for_each(|listener| listener.work = Some(Work::Failing(partition.clone(), offset, record.clone())));
            }
            None => {}
        }
        fails
    }

    pub(super) fn begin_work(&mut self) {
        self.listener.iter_mut().for_each(|listener| _ = listener.work.get_or_insert(Work::Records));
    }

    /// Commits or recovers, once the time for the records of a poll is over.
    pub(super) fn finish_work(&mut self, now: Micros, out: &mut Effects) {
        let Some(listener) = self.listener.as_mut().filter(|_| self.busy_until.is_none()) else { return };
        let Some(work) = listener.work.take_if(|work| matches!(work, Work::Records | Work::Failing(..))) else { return };
        if let Work::Failing(partition, offset, record) = work {
            let attempt = listener.attempt(&partition, offset, &record);
            let earlier = listener.failed.get(&partition).filter(|failed| failed.offset == offset).map_or(0, |failed| failed.earlier);
            let recovery = listener.recovery(&partition.topic, attempt, earlier);
            out.fact(Fact::ListenerFailed { partition: partition.clone(), offset, attempt, recovery: recovery.clone() });
            listener
                .failed
                .insert(partition.clone(), FailedRecord { offset, attempts: attempt, earlier, recovery: recovery.clone(), at: now });
            match recovery {
                Recovery::Crash => return listener.work = Some(Work::Crashed),
                Recovery::Forward(_) => return listener.work = Some(Work::Forwarding(partition, offset, record)),
                Recovery::Skip => _ = listener.processed.insert(partition),
                Recovery::Retry => {
                    self.busy_until = Some(now + listener.config.backoff);
                    self.seek_back(&partition, offset);
                }
            }
        }
        self.commit_processed(now, CommitPurpose::Application, out);
    }

    /// Continues after the copy of a failed record was acknowledged. If it could not be written, the record is read again.
    pub fn on_forwarded(&mut self, now: Micros, is_written: bool, out: &mut Effects) {
        let Some(listener) = &mut self.listener else { return };
        let Some(Work::Forwarding(partition, offset, _)) = listener.work.take_if(|work| matches!(work, Work::Forwarding(..))) else {
            return;
        };
        if is_written {
            listener.processed.insert(partition);
        } else {
            self.seek_back(&partition, offset);
        }
        self.commit_processed(now, CommitPurpose::Application, out);
        self.poll(now, out);
    }

    /// Commits what the listener has processed before the consumer closes.
    pub(super) fn stop_listener(&mut self, now: Micros, out: &mut Effects) {
        let work = self.listener.as_mut().and_then(|listener| listener.work.take());
        if let Some(Work::Failing(partition, offset, _) | Work::Forwarding(partition, offset, _)) = work {
            self.seek_back(&partition, offset);
        }
        self.commit_processed(now, CommitPurpose::Closing, out);
    }

    /// Commits a position that `auto.offset.reset=latest` has chosen, so that a restart does not choose again
    /// (`AssignmentCommitOption.LATEST_ONLY_NO_TX`).
    pub(super) fn commit_reset_positions(&mut self, now: Micros, out: &mut Effects) {
        let is_latest = self.config.auto_offset_reset == OffsetReset::Latest;
        let Some(listener) = self.listener.as_mut().filter(|listener| is_latest && !listener.is_working()) else { return };
        let fetching = self.positions.iter().filter(|(_, position)| position.state == FetchState::Fetching);
        listener.processed.extend(fetching.map(|(partition, _)| partition.clone()));
        self.commit_processed(now, CommitPurpose::Application, out);
    }

    fn seek_back(&mut self, partition: &TopicPartition, offset: i64) {
        if let Some(position) = self.positions.get_mut(partition).filter(|position| position.valid_offset() > Some(offset)) {
            position.seek(offset, -1);
        }
    }

    fn commit_processed(&mut self, now: Micros, purpose: CommitPurpose, out: &mut Effects) {
        if self.listener.as_ref().is_some_and(|listener| !listener.processed.is_empty()) {
            self.start_commit(now, purpose, out);
            self.listener.iter_mut().for_each(|listener| listener.processed.clear());
        }
    }
}
