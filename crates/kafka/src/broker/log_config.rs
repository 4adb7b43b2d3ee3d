//! The configuration of a topic's logs (`LogConfig`), cached until some configuration changes.

use super::Broker;
use super::throttle::Throttle;
use crate::config::{self, Config, Scope};
use crate::log::FlushPolicy;
use crate::log::cleaner::CompactionConfig;
use crate::log::retention::RetentionConfig;
use crate::metadata::{ConfigResource, ConfigurationsImage, MetadataImage};
use crate::record::{Topic, compare_topics};
use crate::sim::{Micros, SortedMap};
use std::hash::{Hash, Hasher};
use std::rc::Rc;

/// A topic's effective log configuration. Precedence: topic configuration, dynamic broker configuration, `server.properties`.
#[derive(Clone, Copy, Debug, Hash)]
pub struct LogConfig {
    pub min_insync_replicas: i32,
    /// `max.message.bytes`: the size of the largest batch that a leader accepts.
    pub max_message_bytes: i32,
    /// Whether the leader replaces the records' timestamps with its own time (`message.timestamp.type`).
    pub uses_log_append_time: bool,
    /// `message.timestamp.before.max.ms`.
    pub timestamp_before_max_ms: i64,
    /// `message.timestamp.after.max.ms`.
    pub timestamp_after_max_ms: i64,
    /// Determines when an append flushes the log.
    pub flush: FlushPolicy,
    /// `flush.ms`: the time after which the background flusher flushes the log.
    pub flush_interval: Micros,
    pub(super) retention: RetentionConfig,
    /// `file.delete.delay.ms`.
    pub(super) file_delete_delay: Micros,
    /// The compaction settings, or `None` if `cleanup.policy` does not contain `compact`.
    pub(super) compaction: Option<CompactionConfig>,
}

/// A cache of each topic's log configuration. It also stores the configuration image from which the entries were computed.
#[derive(Clone, Debug, Default)]
pub(super) struct LogConfigCache {
    source: Rc<ConfigurationsImage>,
    topics: SortedMap<Topic, LogConfig>,
    /// The replication throttles.
    pub(super) leader: Option<Rc<Throttle>>,
    pub(super) follower: Option<Rc<Throttle>>,
}

/// The cache can be recomputed, so it does not contribute to the state hash.
impl Hash for LogConfigCache {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl Broker {
    /// The cache for the present configurations.
    pub(super) fn limits(&mut self) -> &LogConfigCache {
        if !Rc::ptr_eq(&self.log_configs.source, &self.image.configs) {
            let [leader, follower] = Throttle::both(&self.image, self.id).map(|throttle| throttle.map(Rc::new));
            self.log_configs = LogConfigCache { source: self.image.configs.clone(), topics: SortedMap::new(), leader, follower };
        }
        &self.log_configs
    }

    pub(super) fn log_config(&mut self, topic: &Topic) -> LogConfig {
        if let Some(config) = self.limits().topics.get_by(|known| compare_topics(known, topic)) {
            return *config;
        }
        let config = self.read_log_config(topic);
        self.log_configs.topics.insert(topic.clone(), config);
        config
    }

    /// Computes a topic's log configuration without the cache.
    pub fn read_log_config(&self, topic: &Topic) -> LogConfig {
        self.log_config_with(&self.image, topic)
    }

    /// The log configuration that this broker gives a topic once it has the metadata in `image`.
    pub fn log_config_with(&self, image: &MetadataImage, topic: &Topic) -> LogConfig {
        let mut config = (*self.settings.topic_defaults).clone();
        for key in config::keys(Scope::Topic) {
            let dynamic = key.synonym.and_then(|synonym| image.broker_config(Some(self.id), synonym));
            config.set.extend(dynamic.map(|value| (Rc::from(key.name), Rc::from(value))));
        }
        let own = image.configs.get(&ConfigResource::Topic(topic.clone()));
        config.set.extend(own.into_iter().flatten().map(|(name, value)| (name.clone(), value.clone())));
        LogConfig::new(&config)
    }
}

impl LogConfig {
    /// `delete.retention.ms`, or `None` if the topic is not compacted.
    pub fn delete_retention_ms(&self) -> Option<i64> {
        self.compaction.map(|compaction| compaction.delete_retention_ms)
    }

    fn new(config: &Config) -> LogConfig {
        let policy = config.list("cleanup.policy");
        let compaction = CompactionConfig {
            min_cleanable_dirty_ratio: config.millionths("min.cleanable.dirty.ratio"),
            min_lag_ms: config.long("min.compaction.lag.ms"),
            max_lag_ms: config.long("max.compaction.lag.ms"),
            delete_retention_ms: config.long("delete.retention.ms"),
        };
        let compaction = policy.contains(&"compact").then_some(compaction);
        LogConfig {
            min_insync_replicas: config.int("min.insync.replicas"),
            max_message_bytes: config.int("max.message.bytes"),
            uses_log_append_time: config.text("message.timestamp.type") == "LogAppendTime",
            timestamp_before_max_ms: config.long("message.timestamp.before.max.ms"),
            timestamp_after_max_ms: config.long("message.timestamp.after.max.ms"),
            flush: FlushPolicy {
                messages: config.long("flush.messages"),
                segment_bytes: config.long("segment.bytes"),
                // The cleaner never touches the active segment (`LogConfig.maxSegmentMs`).
                segment_ms: config.long("segment.ms").min(compaction.map_or(i64::MAX, |compaction| compaction.max_lag_ms)),
            },
            flush_interval: config.micros("flush.ms"),
            file_delete_delay: config.micros("file.delete.delay.ms"),
            retention: RetentionConfig {
                delete: policy.contains(&"delete"),
                bytes: config.long("retention.bytes"),
                ms: config.long("retention.ms"),
            },
            compaction,
        }
    }

    /// Whether `cleanup.policy` contains `compact`.
    pub fn is_compacted(&self) -> bool {
        self.compaction.is_some()
    }

    /// `retention.bytes`, or -1 if the log's size has no limit.
    pub fn retention_bytes(&self) -> i64 {
        self.retention.bytes
    }

    /// `retention.ms`, or `None` if records are not deleted for their age.
    pub fn retention_ms(&self) -> Option<i64> {
        Some(self.retention.ms).filter(|ms| self.retention.delete && *ms >= 0)
    }

    /// Whether a producer may give a record this timestamp (`LogValidator.validateTimestamp`).
    pub fn accepts_timestamp(&self, timestamp_ms: i64, now_ms: i64) -> bool {
        let age_ms = now_ms.saturating_sub(timestamp_ms);
        self.uses_log_append_time || (-self.timestamp_after_max_ms..=self.timestamp_before_max_ms).contains(&age_ms)
    }

    /// Whether DeleteRecords is allowed. It is rejected for topics whose only cleanup policy is `compact`
    /// (`Partition.deleteRecordsOnLeader`).
    pub(super) fn allows_delete_records(&self) -> bool {
        self.retention.delete || self.compaction.is_none()
    }
}
