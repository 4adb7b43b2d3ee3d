//! The parsed configuration of a share consumer.

use crate::clients::metadata::ClientConfig;
use crate::config::{Config, ConfigError, ConfigRequirement};
use crate::sim::Micros;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// Consumer settings that a share consumer rejects (ShareConsumerConfig.SHARE_GROUP_UNSUPPORTED_CONFIGS).
const UNSUPPORTED_CONFIGS: &[&str] = &[
    "auto.offset.reset",
    "enable.auto.commit",
    "group.instance.id",
    "isolation.level",
    "partition.assignment.strategy",
    "interceptor.classes",
    "session.timeout.ms",
    "heartbeat.interval.ms",
    "group.protocol",
    "group.remote.assignor",
];

/// The share consumer settings that the simulation uses.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ShareConsumerConfig {
    pub(crate) client: ClientConfig,
    /// Whether `share.acknowledgement.mode` is `explicit`.
    pub(crate) explicit: bool,
    /// Whether `share.acquire.mode` is `record_limit`.
    pub(crate) record_limit: bool,
    /// `max.poll.records`.
    pub max_poll_records: i32,
    /// `max.poll.interval.ms`.
    pub max_poll_interval: Micros,
    /// `fetch.max.wait.ms`.
    pub fetch_max_wait: Micros,
    /// `fetch.min.bytes`.
    pub fetch_min_bytes: i32,
    /// `fetch.max.bytes`.
    pub fetch_max_bytes: i32,
}

impl ShareConsumerConfig {
    /// Parses a configuration.
    ///
    /// # Errors
    ///
    /// Fails, as Kafka does, if the configuration has a setting that share consumers do not support.
    pub fn new(config: &Config) -> Result<Self, ConfigError> {
        if let Some(name) = UNSUPPORTED_CONFIGS.iter().find(|name| config.is_set(name)) {
            let expected = ConfigRequirement::Rule("nothing: share consumers don't have it".into());
            return Err(ConfigError { name: Rc::from(*name), found: Rc::from(config.text(name)), expected });
        }
        Ok(ShareConsumerConfig {
            client: ClientConfig::new(config),
            explicit: config.text("share.acknowledgement.mode").eq_ignore_ascii_case("explicit"),
            record_limit: config.text("share.acquire.mode").eq_ignore_ascii_case("record_limit"),
            max_poll_records: config.int("max.poll.records"),
            max_poll_interval: config.micros("max.poll.interval.ms"),
            fetch_max_wait: config.micros("fetch.max.wait.ms"),
            fetch_min_bytes: config.int("fetch.min.bytes"),
            fetch_max_bytes: config.int("fetch.max.bytes"),
        })
    }
}
