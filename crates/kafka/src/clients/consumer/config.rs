//! The parsed configuration of a consumer.

use super::assignor::Assignor;
use crate::clients::metadata::ClientConfig;
use crate::config::{Config, ConfigError, Scope, check_consumer, parse_duration};
use crate::protocol::Isolation;
use crate::sim::Micros;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// `auto.offset.reset`: where to start without a committed offset.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum OffsetReset {
    /// At the start of the log.
    Earliest,
    /// At the high watermark.
    #[default]
    Latest,
    None,
    /// Start at the first record that is no older than this duration.
    ByDuration(Micros),
}

impl OffsetReset {
    /// Parses a valid value of `auto.offset.reset` or `share.auto.offset.reset`.
    pub fn parse(text: &str) -> OffsetReset {
        match text {
            "earliest" => OffsetReset::Earliest,
            "none" => OffsetReset::None,
            _ => text.strip_prefix("by_duration:").map_or(OffsetReset::Latest, |span| OffsetReset::ByDuration(parse_duration(span))),
        }
    }
}

/// The consumer settings that the simulation uses.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ConsumerConfig {
    pub client: ClientConfig,
    /// `group.id`.
    pub group_id: Option<Rc<str>>,
    /// `group.instance.id`, which makes the consumer a static member.
    pub group_instance_id: Option<Rc<str>>,
    /// `client.rack`; `None` if it is empty.
    pub rack: Option<Rc<str>>,
    /// Whether `group.protocol` is `consumer` (KIP-848).
    pub uses_consumer_protocol: bool,
    /// `group.remote.assignor`.
    pub remote_assignor: Option<Rc<str>>,
    /// `partition.assignment.strategy`.
    pub assignors: Vec<Assignor>,
    /// `auto.offset.reset`.
    pub auto_offset_reset: OffsetReset,
    /// `isolation.level`.
    pub isolation: Isolation,
    /// `enable.auto.commit`; always false without a `group.id`.
    pub auto_commit: bool,
    /// `auto.commit.interval.ms`.
    pub auto_commit_interval: Micros,
    /// `session.timeout.ms`.
    pub session_timeout: Micros,
    /// `heartbeat.interval.ms`.
    pub heartbeat_interval: Micros,
    /// `max.poll.interval.ms`.
    pub max_poll_interval: Micros,
    /// `fetch.max.wait.ms`.
    pub fetch_max_wait: Micros,
    /// `fetch.min.bytes`.
    pub fetch_min_bytes: i32,
    /// `fetch.max.bytes`.
    pub fetch_max_bytes: i32,
    /// `max.partition.fetch.bytes`.
    pub max_partition_fetch_bytes: i32,
    /// `default.api.timeout.ms`.
    pub api_timeout: Micros,
    /// `max.poll.records`: the maximum number of records that one `poll()` returns.
    pub max_poll_records: usize,
    /// The application's processing time per record. It delays the next `poll()`, and is not a Kafka setting.
    pub processing_time: Micros,
}

impl Default for ConsumerConfig {
    fn default() -> Self {
        ConsumerConfig::read(&Config::defaults(Scope::Consumer))
    }
}

impl ConsumerConfig {
    /// Parses a configuration, including `group.id`.
    ///
    /// # Errors
    ///
    /// Returns the error that Kafka would report for an invalid configuration.
    pub fn new(config: &Config) -> Result<Self, ConfigError> {
        check_consumer(config)?;
        Ok(ConsumerConfig::read(config))
    }

    fn read(config: &Config) -> Self {
        let text = |name| config.get(name).filter(|text| !text.is_empty()).map(Rc::from);
        let group_id: Option<Rc<str>> = text("group.id");
        ConsumerConfig {
            client: ClientConfig::new(config),
            auto_commit: config.bool("enable.auto.commit") && group_id.is_some(),
            group_id,
            group_instance_id: text("group.instance.id"),
            uses_consumer_protocol: config.text("group.protocol").eq_ignore_ascii_case("consumer"),
            remote_assignor: text("group.remote.assignor"),
            rack: text("client.rack"),
            assignors: config.list("partition.assignment.strategy").iter().filter_map(|class| assignor(class)).collect(),
            auto_offset_reset: OffsetReset::parse(config.text("auto.offset.reset")),
            isolation: match config.text("isolation.level") {
                "read_committed" => Isolation::LastStable,
                _ => Isolation::HighWatermark,
            },
            auto_commit_interval: config.micros("auto.commit.interval.ms").max(1),
            session_timeout: config.micros("session.timeout.ms"),
            heartbeat_interval: config.micros("heartbeat.interval.ms").max(1),
            max_poll_interval: config.micros("max.poll.interval.ms"),
            fetch_max_wait: config.micros("fetch.max.wait.ms"),
            fetch_min_bytes: config.int("fetch.min.bytes"),
            fetch_max_bytes: config.int("fetch.max.bytes"),
            max_partition_fetch_bytes: config.int("max.partition.fetch.bytes"),
            api_timeout: config.micros("default.api.timeout.ms"),
            max_poll_records: usize::try_from(config.int("max.poll.records")).unwrap_or(1),
            processing_time: 0,
        }
    }

    /// Whether the consumer keeps its partitions during a rebalance. This is true only if every configured assignor is cooperative.
    pub fn is_cooperative(&self) -> bool {
        !self.assignors.is_empty() && self.assignors.iter().all(|assignor| *assignor == Assignor::CooperativeSticky)
    }
}

fn assignor(class: &str) -> Option<Assignor> {
    let class = class.rsplit('.').next()?;
    Assignor::ALL.iter().copied().find(|assignor| assignor.class_name() == class)
}
