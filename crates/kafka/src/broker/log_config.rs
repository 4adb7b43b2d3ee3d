//! The configuration of a topic's logs (`LogConfig`), cached until some configuration changes.

use super::Broker;
use crate::config::{self, Config, Scope};
use crate::log::FlushPolicy;
use crate::log::cleaner::CompactionConfig;
use crate::log::retention::RetentionConfig;
use crate::metadata::{ConfigResource, ConfigurationsImage};
use crate::record::{Topic, compare_topics};
use crate::sim::{Micros, SortedMap};
use std::hash::{Hash, Hasher};
use std::rc::Rc;

/// A topic's effective log configuration. Precedence: topic configuration, dynamic broker configuration, `server.properties`.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct LogConfig {
    pub(super) min_insync_replicas: i32,
    pub(super) max_message_bytes: i32,
    /// Determines when an append flushes the log.
    pub(super) flush: FlushPolicy,
    /// `flush.ms`: the time after which the background flusher flushes the log.
    pub(super) flush_interval: Micros,
    pub(super) retention: RetentionConfig,
    /// The compaction settings, or `None` if `cleanup.policy` does not contain `compact`.
    pub(super) compaction: Option<CompactionConfig>,
}

/// A cache of each topic's log configuration. It also stores the configuration image from which the entries were computed.
#[derive(Clone, Debug, Default)]
pub(super) struct LogConfigCache {
    source: Rc<ConfigurationsImage>,
    topics: SortedMap<Topic, LogConfig>,
}

/// The cache can be recomputed, so it does not contribute to the state hash.
impl Hash for LogConfigCache {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl Broker {
    pub(super) fn log_config(&mut self, topic: &Topic) -> LogConfig {
        if !Rc::ptr_eq(&self.log_configs.source, &self.image.configs) {
            self.log_configs = LogConfigCache { source: self.image.configs.clone(), topics: SortedMap::new() };
        }
        if let Some(config) = self.log_configs.topics.get_by(|known| compare_topics(known, topic)) {
            return *config;
        }
        let config = self.read_log_config(topic);
        self.log_configs.topics.insert(topic.clone(), config);
        config
    }

    fn read_log_config(&self, topic: &Topic) -> LogConfig {
        let mut config = (*self.settings.topic_defaults).clone();
        for key in config::keys(Scope::Topic) {
            let dynamic = key.synonym.and_then(|synonym| self.image.broker_config(self.id, synonym));
            config.set.extend(dynamic.map(|value| (Rc::from(key.name), value.clone())));
        }
        let own = self.image.configs.get(&ConfigResource::Topic(topic.clone()));
        config.set.extend(own.into_iter().flatten().map(|(name, value)| (name.clone(), value.clone())));
        LogConfig::new(&config)
    }
}

impl LogConfig {
    fn new(config: &Config) -> LogConfig {
        let policy = config.list("cleanup.policy");
        let compaction = CompactionConfig {
            min_cleanable_dirty_ratio: config.millionths("min.cleanable.dirty.ratio"),
            min_lag_ms: config.long("min.compaction.lag.ms"),
            max_lag_ms: config.long("max.compaction.lag.ms"),
            delete_retention_ms: config.long("delete.retention.ms"),
        };
        LogConfig {
            min_insync_replicas: config.int("min.insync.replicas"),
            max_message_bytes: config.int("max.message.bytes"),
            flush: FlushPolicy {
                messages: config.long("flush.messages"),
                segment_bytes: config.long("segment.bytes"),
                segment_ms: config.long("segment.ms"),
            },
            flush_interval: config.micros("flush.ms"),
            retention: RetentionConfig {
                delete: policy.contains(&"delete"),
                bytes: config.long("retention.bytes"),
                ms: config.long("retention.ms"),
            },
            compaction: policy.contains(&"compact").then_some(compaction),
        }
    }

    /// Whether DeleteRecords is allowed. It is rejected for topics whose only cleanup policy is `compact`
    /// (`Partition.deleteRecordsOnLeader`).
    pub(super) fn allows_delete_records(&self) -> bool {
        self.retention.delete || self.compaction.is_none()
    }
}
