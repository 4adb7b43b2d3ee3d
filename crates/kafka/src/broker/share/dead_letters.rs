//! The dead-letter queue (KIP-1191). When a share group gives up on a record, the broker writes the record to a topic and then archives it
//! (`ShareGroupDLQStateManager`).

use super::Broker;
use super::retries::Retries;
use crate::config::is_true;
use crate::effect::{CallId, Channel, Effects, Reply};
use crate::errors::ErrorCode;
use crate::fact::{AckSource, Fact, ShareChange};
use crate::metadata::registration::NO_LEADER;
use crate::protocol::{ProducedPartition, Request, Response};
use crate::record::share::{ShareKey, StateBatch};
use crate::record::{Record, RecordBatch, Topic, TopicPartition};
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND, SortedMap};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

const PRODUCE_TIMEOUT: Micros = 30 * SECOND;

/// A range of records being written to the dead-letter topic.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct DeadLetter {
    key: ShareKey,
    batch: StateBatch,
    attempts: u32,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct DeadLetters {
    sent: SortedMap<CallId, DeadLetter>,
    pub(super) retries: Retries<DeadLetter>,
}

impl Broker {
    /// Writes records to the group's dead-letter topic. If that is not possible, they are archived without being written.
    pub(super) fn send_dead_letter(&mut self, now: Micros, key: &ShareKey, batch: StateBatch, attempts: u32, out: &mut Effects) {
        let letter = DeadLetter { key: key.clone(), batch, attempts };
        let Some(topic) = self.dead_letter_topic(&key.group) else {
            return self.archive_dead_letter(now, &letter, ShareChange::DeadLetterFailed, out);
        };
        let Some(image) = self.image.topics.get(&topic) else {
            let configs = vec![("errors.deadletterqueue.group.enable".into(), "true".into())];
            self.auto_create_topic(now, &topic, configs, out);
            return self.send_dead_letter_later(now, letter, out);
        };
        let partition = key.partition.partition % (image.partitions.len() as i32).max(1);
        let leader = image.partitions.get(partition as usize).map_or(NO_LEADER, |partition| partition.leader);
        if leader == NO_LEADER {
            return self.send_dead_letter_later(now, letter, out);
        }
        let batch = RecordBatch::new(self.dead_letter_records(now, &letter));
        let batches = vec![(TopicPartition::new(&topic, partition), batch)];
        let request = Request::Produce {
            transactional_id: None,
            adds_partitions: false,
            acks: -1,
            timeout: PRODUCE_TIMEOUT,
            topic_ids: SortedMap::new(),
            batches,
        };
        let call = out.call(NodeId(leader), Channel::Control, request, PRODUCE_TIMEOUT);
        self.share.dead_letters.sent.insert(call, letter);
    }

    /// The group's dead-letter topic, if it may be used (ShareGroupDLQStateManager.validateDlqTopic).
    fn dead_letter_topic(&self, group: &Rc<str>) -> Option<Topic> {
        let settings = &self.settings.share;
        let name = self.group_config(group, "errors.deadletterqueue.topic.name")?;
        let topic: Topic = name.into();
        let is_enabled = match self.image.topics.contains_key(&topic) {
            true => self.image.topic_config(&topic, "errors.deadletterqueue.group.enable").is_some_and(is_true),
            false => settings.creates_dead_letter_topics,
        };
        (is_enabled && !name.starts_with("__") && name.starts_with(&*settings.dead_letter_prefix)).then_some(topic)
    }

    /// Builds the records for the dead-letter topic. The original key and value are included only if the group enables copying. (Kafka also
    /// adds headers that identify the original record.)
    fn dead_letter_records(&self, now: Micros, letter: &DeadLetter) -> Vec<Record> {
        let copies = self.group_config(&letter.key.group, "errors.deadletterqueue.copy.record.enable");
        let copies = copies.is_some_and(is_true);
        let log = self.replicas.get(&letter.key.partition).map(|replica| &replica.log).filter(|_| copies);
        let original =
            |offset: i64| log?.batches(offset, offset + 1).flat_map(|b| b.iter_from(offset)).find(|(at, _)| *at == offset).map(|(_, r)| r);
        let copy = |offset: i64| {
            let Record { key, value, filler_bytes, .. } = original(offset).cloned().unwrap_or_default();
            Record { key, value, filler_bytes, timestamp_ms: now.div_euclid(MILLISECOND), ..Record::default() }
        };
        (letter.batch.first..=letter.batch.last).map(copy).collect()
    }

    fn send_dead_letter_later(&mut self, now: Micros, letter: DeadLetter, out: &mut Effects) {
        if let Err(letter) = self.share.dead_letters.retries.add(now, letter.attempts, letter) {
            self.archive_dead_letter(now, &letter, ShareChange::DeadLetterFailed, out);
        }
    }

    pub(super) fn retry_dead_letters(&mut self, now: Micros, out: &mut Effects) {
        for (letter, attempts) in self.share.dead_letters.retries.take_due(now) {
            self.send_dead_letter(now, &letter.key, letter.batch, attempts, out);
        }
    }

    /// Handles the reply to a Produce request for a dead-letter topic.
    pub(in crate::broker) fn on_dead_letter_reply(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        let Some(letter) = self.share.dead_letters.sent.remove(&reply.call) else { return };
        match &reply.result {
            Ok(Response::Produce(produced)) => match produced.first() {
                Some(ProducedPartition { partition, error: ErrorCode::None, base_offset, leader_epoch, .. }) => {
                    out.fact(Fact::BatchAcknowledged {
                        partition: partition.clone(),
                        base_offset: *base_offset,
                        last_offset: base_offset + letter.batch.last - letter.batch.first,
                        leader_epoch: *leader_epoch,
                        acks: -1,
                        transaction: None,
                        digests: None,
                        source: AckSource::OwnResponse,
                    });
                    self.archive_dead_letter(now, &letter, ShareChange::DeadLettered, out);
                }
                Some(ProducedPartition { error: ErrorCode::NotLeaderOrFollower, .. }) => self.send_dead_letter_later(now, letter, out),
                _ => self.archive_dead_letter(now, &letter, ShareChange::DeadLetterFailed, out),
            },
            _ => self.send_dead_letter_later(now, letter, out),
        }
        self.set_share_timer(out);
    }

    /// Reports the outcome of the write, archives the records, and writes the new state to the share coordinator.
    fn archive_dead_letter(&mut self, now: Micros, letter: &DeadLetter, outcome: ShareChange, out: &mut Effects) {
        self.report_share_change(&letter.key, None, letter.batch.first, letter.batch.last, outcome, out);
        let Some(shared) = self.share.partitions.get_mut(&letter.key) else { return };
        let changes = shared.archive(letter.batch.first, letter.batch.last);
        if !changes.is_empty() {
            self.write_state(now, &letter.key, changes, false, None, out);
        }
    }
}
