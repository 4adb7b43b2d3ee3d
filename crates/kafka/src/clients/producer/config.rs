//! The parsed configuration of a producer.

use super::partitioner::KeyHash;
use crate::clients::metadata::ClientConfig;
use crate::config::{Config, ConfigError, Scope, check_producer};
use crate::sim::{MILLISECOND, Micros};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// `partitioner.class`: how to choose the partition for a record that doesn't specify one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Partitioner {
    /// Uses the key's hash, or the sticky partition if the record has no key.
    #[default]
    BuiltIn,
    RoundRobin,
}

/// The producer settings that the simulation uses.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ProducerConfig {
    pub client: ClientConfig,
    /// `acks`: -1, 0 or 1.
    pub acks: i16,
    /// `retries`.
    pub retries: i32,
    /// `batch.size`, at least 1.
    pub batch_size_bytes: i32,
    /// `linger.ms`.
    pub linger: Micros,
    /// `delivery.timeout.ms`.
    pub delivery_timeout: Micros,
    /// `max.block.ms`.
    pub max_block: Micros,
    /// `metadata.max.idle.ms`.
    pub metadata_max_idle: Micros,
    /// `max.in.flight.requests.per.connection`.
    pub max_in_flight: usize,
    /// `max.request.size`.
    pub max_request_size: i32,
    /// `buffer.memory`.
    pub buffer_memory: i64,
    /// `enable.idempotence`.
    pub idempotence: bool,
    /// `transactional.id`.
    pub transactional_id: Option<Rc<str>>,
    /// `transaction.timeout.ms`.
    pub transaction_timeout: Micros,
    /// `partitioner.class`.
    pub partitioner: Partitioner,
    /// The hash function for keys. `partitioner.class` can select the hash function of a non-Java client.
    pub key_hash: KeyHash,
    /// `client.rack`, if `partitioner.rack.aware` is on.
    pub rack: Option<Rc<str>>,
    /// `partitioner.ignore.keys`.
    pub ignore_keys: bool,
    /// `partitioner.adaptive.partitioning.enable`.
    pub adaptive_partitioning: bool,
    /// `partitioner.availability.timeout.ms`.
    pub availability_timeout: Micros,
}

impl Default for ProducerConfig {
    fn default() -> Self {
        let defaults = Config::defaults(Scope::Producer);
        // Kafka's defaults are consistent with each other, so this check succeeds.
        let effective = check_producer(&defaults).ok();
        ProducerConfig {
            client: ClientConfig::new(&defaults),
            acks: effective.map_or(-1, |e| e.acks),
            retries: defaults.int("retries"),
            batch_size_bytes: defaults.int("batch.size").max(1),
            linger: defaults.micros("linger.ms"),
            delivery_timeout: defaults.micros("delivery.timeout.ms"),
            max_block: defaults.micros("max.block.ms"),
            metadata_max_idle: defaults.micros("metadata.max.idle.ms"),
            max_in_flight: 5,
            max_request_size: defaults.int("max.request.size"),
            buffer_memory: defaults.long("buffer.memory"),
            idempotence: defaults.bool("enable.idempotence"),
            transactional_id: None,
            transaction_timeout: defaults.micros("transaction.timeout.ms"),
            partitioner: Partitioner::BuiltIn,
            key_hash: KeyHash::default(),
            rack: None,
            ignore_keys: defaults.bool("partitioner.ignore.keys"),
            adaptive_partitioning: defaults.bool("partitioner.adaptive.partitioning.enable"),
            availability_timeout: defaults.micros("partitioner.availability.timeout.ms"),
        }
    }
}

impl ProducerConfig {
    /// Parses a configuration.
    ///
    /// # Errors
    ///
    /// Fails if Kafka would reject the configuration, or if it uses a setting that is not simulated.
    pub fn new(config: &Config) -> Result<Self, ConfigError> {
        let effective = check_producer(config)?;
        let class = config.get("partitioner.class");
        let client = KeyHash::CLIENTS.iter().find(|(name, _)| class == Some(*name));
        Ok(ProducerConfig {
            client: ClientConfig::new(config),
            acks: effective.acks,
            retries: effective.retries,
            batch_size_bytes: config.int("batch.size").max(1),
            linger: config.micros("linger.ms"),
            delivery_timeout: Micros::from(effective.delivery_timeout_ms) * MILLISECOND,
            max_block: config.micros("max.block.ms"),
            metadata_max_idle: config.micros("metadata.max.idle.ms"),
            max_in_flight: usize::try_from(effective.max_in_flight).unwrap_or(1).max(1),
            max_request_size: config.int("max.request.size"),
            buffer_memory: config.long("buffer.memory"),
            idempotence: effective.idempotent,
            transactional_id: config.get("transactional.id").map(Rc::from),
            transaction_timeout: config.micros("transaction.timeout.ms"),
            partitioner: if class.is_some() && client.is_none() { Partitioner::RoundRobin } else { Partitioner::BuiltIn },
            key_hash: client.map(|(_, hash)| *hash).unwrap_or_default(),
            rack: config.get("client.rack").filter(|rack| !rack.is_empty() && config.bool("partitioner.rack.aware")).map(Rc::from),
            ignore_keys: config.bool("partitioner.ignore.keys"),
            adaptive_partitioning: config.bool("partitioner.adaptive.partitioning.enable"),
            availability_timeout: config.micros("partitioner.availability.timeout.ms"),
        })
    }
}
