//! The history that a metadata log records: every state that each broker, partition and configuration has had.

use super::record::{BrokerChange, DecodedRecord, Resource, Uuid};
use super::source::{FileDamage, MetadataEntry};
use crate::kafka::metadata::registration::{PartitionChange, PartitionRegistration};
use crate::kafka::metadata::{BrokerRegistration, ConfigResource, MetadataImage, TopicImage};
use crate::kafka::record::{TopicId, is_internal};
use crate::world::describe::{broker_lines, topic_lines};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// A topic's index and a partition number.
pub type IndexedPartition = (u32, i32);

/// The successive states of one object. Each state is stored with the index of the metadata change ("moment") that produced it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateHistory<T>(Vec<(u32, T)>);

impl<T> Default for StateHistory<T> {
    fn default() -> Self {
        StateHistory(Vec::new())
    }
}

impl<T> StateHistory<T> {
    /// Returns the state after the first `moments` metadata changes, or `None` if the object had no state yet.
    pub fn after(&self, moments: usize) -> Option<&T> {
        let known = self.0.partition_point(|(moment, _)| (*moment as usize) < moments);
        self.0.get(known.checked_sub(1)?).map(|(_, state)| state)
    }

    pub fn last(&self) -> Option<&T> {
        self.0.last().map(|(_, state)| state)
    }

    /// Iterates over the states in order, each with the index of the metadata change that produced it.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (usize, &T)> + Clone {
        self.0.iter().map(|(moment, state)| (*moment as usize, state))
    }

    fn push(&mut self, moment: usize, state: T) {
        self.0.push((u32::try_from(moment).unwrap_or(u32::MAX), state));
    }
}

/// The object that a metadata record changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ChangeSubject {
    Broker(i32),
    /// The topic's index and the partition number.
    Partition(u32, i32),
    /// The topic with this index was created or deleted.
    Topic(u32),
    /// An index into `Incident::configs`.
    Config(u32),
    /// The quorum has a new leader.
    Controller,
}

/// One change to a broker, partition, topic, configuration or the active controller. This module calls such a change a "moment".
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MetadataChange {
    pub(crate) offset: i64,
    /// Milliseconds since the Unix epoch.
    pub time: i64,
    /// The base offset of the record's batch. Changes in the same batch belong together.
    pub(crate) batch: i64,
    pub(crate) subject: ChangeSubject,
}

/// The history of a topic. A topic that is recreated under the same name counts as a different topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicHistory {
    pub name: Rc<str>,
    pub partitions: BTreeMap<i32, StateHistory<Rc<PartitionRegistration>>>,
    /// The index of the metadata change that created the topic.
    pub(crate) created: usize,
    pub(crate) removed: Option<usize>,
}

impl TopicHistory {
    pub fn exists_after(&self, moments: usize) -> bool {
        self.created < moments && self.removed.is_none_or(|removed| removed >= moments)
    }
}

/// The history of one configuration key on one resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigHistory {
    pub(crate) resource: Resource,
    pub name: Rc<str>,
    pub(crate) past: StateHistory<Option<Rc<str>>>,
}

/// An active controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ElectedController {
    pub id: i32,
    /// The voters of the quorum at its election. Empty if the dump does not show them.
    pub(crate) voters: Vec<i32>,
    /// The time at which the previous controller wrote its last record. `None` if that controller may only have been idle, not down.
    pub(crate) silent_since: Option<i64>,
}

/// The timing of the NoOpRecords that an idle controller writes. Not every Kafka version writes them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct NoOpTiming {
    /// An upper bound on the time between two NoOpRecords.
    interval_ms: i64,
    /// The time of the current controller's last NoOpRecord, or of its election if it has written none.
    last: i64,
}

/// The default of `metadata.max.idle.interval.ms`.
const DEFAULT_MAX_IDLE_INTERVAL_MS: i64 = 500;

/// A range of offsets that none of the files contains. The effect of the missing records is known only if there is a later snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MissingRange {
    pub from: i64,
    pub to: i64,
}

/// The history of a cluster, reconstructed from its metadata log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Incident {
    pub moments: Vec<MetadataChange>,
    /// The number of metadata changes that come from the initial snapshot. They are at the start of the history.
    pub initial_moments: usize,
    pub brokers: BTreeMap<i32, StateHistory<Option<BrokerRegistration>>>,
    pub topics: Vec<TopicHistory>,
    pub configs: Vec<ConfigHistory>,
    pub(crate) features: BTreeMap<Rc<str>, StateHistory<i16>>,
    pub controllers: StateHistory<ElectedController>,
    /// The first and last offset for which the state is known. `times` has their timestamps.
    pub offsets: Option<(i64, i64)>,
    pub times: (i64, i64),
    pub records: u64,
    /// The number of records that are damaged or come from a newer Kafka version.
    pub unknown: u64,
    pub damage: Vec<FileDamage>,
    pub missing: Vec<MissingRange>,
    by_id: BTreeMap<Uuid, u32>,
    by_config: BTreeMap<(Resource, Rc<str>), u32>,
    transaction: Option<Vec<DecodedRecord>>,
    /// The timestamp of the second-to-last record.
    last_time: i64,
    no_ops: Option<NoOpTiming>,
}

impl Incident {
    /// Whether records of the period are missing or could not be decoded, or a file is damaged.
    pub fn has_unread_records(&self) -> bool {
        self.unknown > 0 || !self.missing.is_empty() || !self.damage.is_empty()
    }

    /// Returns the number of metadata changes up to and including the record at `offset`.
    pub fn change_count_at_offset(&self, offset: i64) -> usize {
        self.moments.partition_point(|moment| moment.offset <= offset)
    }

    /// Returns the indices of all changes in the same record batch as the change at index `moment`. The controller batches the decisions
    /// that it makes within a few milliseconds.
    pub fn changes_in_same_batch(&self, moment: usize) -> std::ops::Range<usize> {
        let Some(batch) = self.moments.get(moment).map(|moment| moment.batch) else { return moment..moment };
        let from = self.moments[..moment].iter().rposition(|other| other.batch != batch).map_or(0, |before| before + 1);
        let to = self.moments[moment..].iter().position(|other| other.batch != batch).map_or(self.moments.len(), |behind| moment + behind);
        from..to
    }

    /// Returns the number of metadata changes up to and including `time`.
    pub fn change_count_at_time(&self, time: i64) -> usize {
        self.moments.partition_point(|moment| moment.time <= time)
    }

    /// Returns the cluster's metadata after the first `moments` changes.
    pub(crate) fn image(&self, moments: usize) -> MetadataImage {
        let mut image =
            MetadataImage { end_offset: self.moments.get(moments).map_or(0, |moment| moment.offset), ..MetadataImage::default() };
        for (id, past) in &self.brokers {
            if let Some(Some(registration)) = past.after(moments) {
                image.brokers.insert(*id, registration.clone());
            }
        }
        for (number, topic) in (0..).zip(&self.topics).filter(|(_, topic)| topic.exists_after(moments)) {
            let partitions = topic.partitions.values().map_while(|past| past.after(moments).cloned()).collect();
            image.topics.insert(topic.name.clone(), TopicImage { id: TopicId(number), partitions });
        }
        let configs = Rc::make_mut(&mut image.configs);
        for config in &self.configs {
            let resource = match &config.resource {
                Resource::Topic(topic) => ConfigResource::Topic(topic.clone()),
                Resource::Broker(broker) => ConfigResource::Broker(*broker),
                Resource::Other => continue,
            };
            if let Some(Some(value)) = config.past.after(moments) {
                configs.entry(resource).or_default().insert(config.name.clone(), value.clone());
            }
        }
        image
    }

    /// Returns the output of `describe brokers`, and of `describe topic` for every topic, in the format of a scenario file.
    pub fn describe(&self, moments: usize) -> String {
        let image = self.image(moments);
        let answer = |command: String, lines: Vec<String>| format!("{command}\n----\n{}\n", lines.join("\n"));
        let topics = image.topics.keys().map(|topic| answer(format!("describe topic {topic}"), topic_lines(&image, topic)));
        let answers: Vec<String> = std::iter::once(answer("describe brokers".into(), broker_lines(&image))).chain(topics).collect();
        answers.join("\n")
    }

    /// Returns the history of the configuration `name` on `resource`.
    pub(crate) fn config(&self, resource: Resource, name: &str) -> Option<&StateHistory<Option<Rc<str>>>> {
        let index = *self.by_config.get(&(resource, name.into()))?;
        self.configs.get(index as usize).map(|config| &config.past)
    }

    /// Returns a broker's registration after the first `moments` changes.
    pub fn broker(&self, broker: i32, moments: usize) -> Option<&BrokerRegistration> {
        self.brokers.get(&broker)?.after(moments)?.as_ref()
    }

    /// Whether the broker was registered, unfenced and not shutting down after the first `moments` changes.
    pub fn is_active(&self, broker: i32, moments: usize) -> bool {
        self.broker(broker, moments).is_some_and(BrokerRegistration::is_active)
    }

    pub fn partition(&self, topic: u32, partition: i32) -> Option<&StateHistory<Rc<PartitionRegistration>>> {
        self.topics.get(topic as usize)?.partitions.get(&partition)
    }

    /// Formats a partition name as Kafka does: `orders-0`.
    pub fn partition_name(&self, topic: u32, partition: i32) -> String {
        format!("{}-{partition}", self.topics.get(topic as usize).map_or("", |topic| &topic.name))
    }

    /// Replaces topic, rack and file names with generic ones. No other data in the history identifies the cluster.
    pub fn anonymized(mut self) -> Incident {
        let mut topics: BTreeMap<Rc<str>, Rc<str>> = BTreeMap::new();
        for topic in self.topics.iter_mut().filter(|topic| !is_internal(&topic.name)) {
            let next = topics.len();
            topic.name = topics.entry(topic.name.clone()).or_insert_with(|| Rc::from(format!("topic-{}", letters(next)))).clone();
        }
        let mut racks: BTreeMap<Rc<str>, Rc<str>> = BTreeMap::new();
        for rack in self.brokers.values_mut().flat_map(|past| &mut past.0).filter_map(|(_, broker)| broker.as_mut()?.rack.as_mut()) {
            let next = racks.len();
            *rack = racks.entry(rack.clone()).or_insert_with(|| Rc::from(letters(next))).clone();
        }
        for config in &mut self.configs {
            if let Resource::Topic(topic) = &mut config.resource
                && let Some(name) = topics.get(topic)
            {
                *topic = name.clone();
            }
        }
        self.by_config = (0..).zip(&self.configs).map(|(index, config)| ((config.resource.clone(), config.name.clone()), index)).collect();
        for damage in &mut self.damage {
            damage.file = damage.file.rsplit_once('.').map_or("dump", |(_, ending)| ending).into();
        }
        self
    }

    // ---- building

    fn push_moment(&mut self, entry: &MetadataEntry, subject: ChangeSubject) -> usize {
        self.moments.push(MetadataChange { offset: entry.offset, time: entry.time, batch: entry.batch, subject });
        self.moments.len() - 1
    }

    /// Appends a record of the log to the history.
    pub(super) fn add(&mut self, entry: MetadataEntry) {
        let (offset, time) = (entry.offset, entry.time);
        self.records += 1;
        self.offsets = Some((self.offsets.map_or(offset, |(first, _)| first), offset));
        self.last_time = self.times.1;
        self.times = (if self.records == 1 && self.initial_moments == 0 { time } else { self.times.0 }, time.max(self.times.1));
        match (&entry.record, &mut self.transaction) {
            // A transaction's records become visible only when it ends (MetadataBatchLoader). A new controller aborts a transaction that
            // its predecessor left open.
            (DecodedRecord::BeginTransaction, _) => self.transaction = Some(Vec::new()),
            (DecodedRecord::AbortTransaction, _) => self.transaction = None,
            (DecodedRecord::EndTransaction, _) => {
                for record in self.transaction.take().unwrap_or_default() {
                    self.apply(&MetadataEntry { offset, time, batch: entry.batch, record });
                }
            }
            (DecodedRecord::LeaderChange { .. }, _) | (_, None) => self.apply(&entry),
            (_, Some(records)) => records.push(entry.record),
        }
    }

    /// Replaces the current state with a snapshot. All of its changes are recorded at `offset`, the last offset that the snapshot covers.
    pub(super) fn load_snapshot(&mut self, records: Vec<DecodedRecord>, offset: i64, time: i64) {
        self.transaction = None;
        let mut left = BTreeSet::new();
        left.extend(self.current_subjects());
        for record in records {
            let entry = MetadataEntry { offset, time, batch: offset, record };
            if let Some(subject) = self.subject(&entry.record) {
                left.remove(&subject);
            }
            self.apply(&entry);
        }
        for subject in left {
            let entry = MetadataEntry { offset, time, batch: offset, record: DecodedRecord::Other };
            match subject {
                ChangeSubject::Broker(id) => self.set_broker(&entry, id, None),
                ChangeSubject::Topic(topic) => self.remove_topic(&entry, topic),
                ChangeSubject::Config(config) => self.set_config(&entry, config, None),
                ChangeSubject::Partition(..) | ChangeSubject::Controller => {}
            }
        }
        if self.records == 0 {
            self.initial_moments = self.moments.len();
            self.times.0 = time;
        }
        self.offsets = Some((self.offsets.map_or(offset, |(first, _)| first), offset));
        self.times.1 = time.max(self.times.1);
    }

    /// Returns the brokers, topics and configurations that currently exist, as a snapshot would list them.
    fn current_subjects(&self) -> impl Iterator<Item = ChangeSubject> {
        let brokers =
            self.brokers.iter().filter(|(_, past)| past.last().is_some_and(Option::is_some)).map(|(id, _)| ChangeSubject::Broker(*id));
        let topics = (0..).zip(&self.topics).filter(|(_, topic)| topic.removed.is_none()).map(|(index, _)| ChangeSubject::Topic(index));
        let is_set = |config: &ConfigHistory| config.past.last().is_some_and(Option::is_some);
        let configs = (0..).zip(&self.configs).filter(move |(_, config)| is_set(config)).map(|(index, _)| ChangeSubject::Config(index));
        brokers.chain(topics).chain(configs)
    }

    /// Returns the known broker, topic or configuration that a snapshot record refers to. Returns `None` for a new topic or configuration,
    /// and for other kinds of record.
    fn subject(&self, record: &DecodedRecord) -> Option<ChangeSubject> {
        match record {
            DecodedRecord::RegisterBroker { broker, .. } => Some(ChangeSubject::Broker(*broker)),
            DecodedRecord::Topic { id, .. } => self.by_id.get(id).map(|index| ChangeSubject::Topic(*index)),
            DecodedRecord::Config { resource, name, .. } => {
                self.by_config.get(&(resource.clone(), name.clone())).map(|index| ChangeSubject::Config(*index))
            }
            _ => None,
        }
    }

    fn apply(&mut self, entry: &MetadataEntry) {
        match &entry.record {
            DecodedRecord::RegisterBroker { broker, registration } => self.set_broker(entry, *broker, Some(registration.clone())),
            DecodedRecord::UnregisterBroker { broker } => self.set_broker(entry, *broker, None),
            DecodedRecord::BrokerChange(change) => self.change_broker(entry, change),
            DecodedRecord::Topic { id, name } => {
                if self.by_id.contains_key(id) {
                    return;
                }
                let index = self.topics.len() as u32;
                let created = self.push_moment(entry, ChangeSubject::Topic(index));
                self.by_id.insert(*id, index);
                self.topics.push(TopicHistory { name: name.clone(), partitions: BTreeMap::new(), created, removed: None });
            }
            DecodedRecord::RemoveTopic { id } => {
                if let Some(index) = self.by_id.get(id).copied() {
                    self.remove_topic(entry, index);
                }
            }
            DecodedRecord::Partition { topic, partition, registration } => {
                self.set_partition(entry, *topic, *partition, |_| Some((**registration).clone()));
            }
            DecodedRecord::PartitionChange { topic, partition, change } => {
                self.set_partition(entry, *topic, *partition, |now| now.map(|now| now.merge(change)));
            }
            DecodedRecord::Config { resource, name, value } => {
                let key = (resource.clone(), name.clone());
                let index = *self.by_config.entry(key).or_insert_with(|| {
                    self.configs.push(ConfigHistory { resource: resource.clone(), name: name.clone(), past: StateHistory::default() });
                    self.configs.len() as u32 - 1
                });
                self.set_config(entry, index, value.clone());
            }
            DecodedRecord::ClearElr { topic } => self.clear_elr(entry, topic.as_deref()),
            DecodedRecord::Feature { name, level } => {
                let moment = self.moments.len();
                self.features.entry(name.clone()).or_default().push(moment, *level);
            }
            DecodedRecord::LeaderChange { leader, voters } => {
                let (moment, last) = (self.push_moment(entry, ChangeSubject::Controller), self.last_time);
                let is_silence =
                    |no_ops: &NoOpTiming| last - no_ops.last <= 2 * no_ops.interval_ms && entry.time - last > no_ops.interval_ms;
                let after = self.no_ops.filter(is_silence).map(|_| last);
                self.controllers.push(moment, ElectedController { id: *leader, voters: voters.clone(), silent_since: after });
                if let Some(no_ops) = &mut self.no_ops {
                    no_ops.last = entry.time;
                }
            }
            DecodedRecord::NoOp => {
                let every =
                    self.no_ops.map_or(DEFAULT_MAX_IDLE_INTERVAL_MS, |no_ops| (entry.time - no_ops.last).max(DEFAULT_MAX_IDLE_INTERVAL_MS));
                self.no_ops = Some(NoOpTiming { interval_ms: every, last: entry.time });
            }
            DecodedRecord::Unknown => self.unknown += 1,
            DecodedRecord::BeginTransaction | DecodedRecord::EndTransaction | DecodedRecord::AbortTransaction => {}
            DecodedRecord::SnapshotHeader { .. } | DecodedRecord::SnapshotFooter | DecodedRecord::Control | DecodedRecord::Other => {}
        }
    }

    fn set_broker(&mut self, entry: &MetadataEntry, id: i32, registration: Option<BrokerRegistration>) {
        let now = self.brokers.get(&id).and_then(StateHistory::last);
        if now.is_some_and(|now| *now == registration) || (now.is_none() && registration.is_none()) {
            return;
        }
        let moment = self.push_moment(entry, ChangeSubject::Broker(id));
        self.brokers.entry(id).or_default().push(moment, registration);
    }

    fn change_broker(&mut self, entry: &MetadataEntry, change: &BrokerChange) {
        let Some(Some(now)) = self.brokers.get(&change.broker).and_then(StateHistory::last) else { return };
        let mut next = now.clone();
        next.fenced = change.fenced.unwrap_or(now.fenced);
        next.in_controlled_shutdown |= change.in_controlled_shutdown;
        if let Some(directories) = &change.directories {
            next.directories = directories.clone();
        }
        self.set_broker(entry, change.broker, Some(next));
    }

    fn remove_topic(&mut self, entry: &MetadataEntry, index: u32) {
        let moment = self.moments.len();
        let Some(topic) = self.topics.get_mut(index as usize).filter(|topic| topic.removed.is_none()) else { return };
        topic.removed = Some(moment);
        let name = topic.name.clone();
        self.push_moment(entry, ChangeSubject::Topic(index));
        // Deleting a topic also deletes its configurations (ConfigurationControlManager.deleteTopicConfigs).
        let of_topic =
            |config: &ConfigHistory| config.resource == Resource::Topic(name.clone()) && config.past.last().is_some_and(Option::is_some);
        let configs: Vec<u32> = (0..).zip(&self.configs).filter(|(_, config)| of_topic(config)).map(|(index, _)| index).collect();
        configs.into_iter().for_each(|config| self.set_config(entry, config, None));
    }

    fn set_partition(
        &mut self,
        entry: &MetadataEntry,
        topic: Uuid,
        partition: i32,
        next: impl FnOnce(Option<&PartitionRegistration>) -> Option<PartitionRegistration>,
    ) {
        let Some(index) = self.by_id.get(&topic).copied() else { return };
        let moment = self.moments.len();
        let Some(topic) = self.topics.get_mut(index as usize) else { return };
        let now = topic.partitions.get(&partition).and_then(StateHistory::last);
        let Some(next) = next(now.map(|now| &**now)).filter(|next| now.is_none_or(|now| **now != *next)) else { return };
        topic.partitions.entry(partition).or_default().push(moment, Rc::new(next));
        self.push_moment(entry, ChangeSubject::Partition(index, partition));
    }

    fn set_config(&mut self, entry: &MetadataEntry, index: u32, value: Option<Rc<str>>) {
        let moment = self.moments.len();
        let Some(config) = self.configs.get_mut(index as usize) else { return };
        if config.past.last().unwrap_or(&None) == &value {
            return;
        }
        config.past.push(moment, value);
        self.push_moment(entry, ChangeSubject::Config(index));
    }

    /// Clears the ELR and the last known ELR of each affected partition, like TopicDelta.replay(ClearElrRecord).
    fn clear_elr(&mut self, entry: &MetadataEntry, name: Option<&str>) {
        let mut found = Vec::new();
        for (id, index) in &self.by_id {
            let Some(topic) = self.topics.get(*index as usize) else { continue };
            if topic.removed.is_some() || name.is_some_and(|name| *name != *topic.name) {
                continue;
            }
            let has_elr = |past: &StateHistory<Rc<PartitionRegistration>>| {
                past.last().is_some_and(|now| !now.elr.is_empty() || !now.last_known_elr.is_empty())
            };
            found.extend(topic.partitions.iter().filter(|(_, past)| has_elr(past)).map(|(partition, _)| (*id, *partition)));
        }
        let change = PartitionChange { elr: Some(Vec::new()), last_known_elr: Some(Vec::new()), ..PartitionChange::default() };
        for (topic, partition) in found {
            self.set_partition(entry, topic, partition, |now| now.map(|now| now.merge(&change)));
        }
    }
}

/// Whether the broker is registered, unfenced and not shutting down.
pub(super) fn is_active(registration: &Option<BrokerRegistration>) -> bool {
    registration.as_ref().is_some_and(BrokerRegistration::is_active)
}

/// Whether a log directory has failed between two states of the same registration (KIP-858).
pub(super) fn has_failed_directory(before: &BrokerRegistration, after: &BrokerRegistration) -> bool {
    before.epoch == after.epoch && after.directories.len() < before.directories.len()
}

/// Formats a number as letters: `a` to `z`, then `aa` and so on.
fn letters(number: usize) -> String {
    let last = char::from(b'a' + (number % 26) as u8);
    if number < 26 { last.into() } else { format!("{}{last}", letters(number / 26 - 1)) }
}
