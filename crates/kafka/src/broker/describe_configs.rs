//! Describes the configurations of a topic, a broker or a group, each with the source of its value (`ConfigHelper`).

use super::Broker;
use crate::config::{self, Config, ConfigKey, ConfigType, KafkaVersions, Scope};
use crate::errors::ErrorCode;
use crate::metadata::{ConfigResource, MetadataImage};
use crate::protocol::AdminError;
use crate::record::is_valid_topic_name;
use crate::sim::SortedMap;
use std::rc::Rc;

/// The port that the controllers report. Clients cannot connect to a simulated controller.
pub const CONTROLLER_PORT: u16 = 9093;

/// Where a value was set, with its number in Kafka's protocol (`DescribeConfigsResponse.ConfigSource`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigSource {
    Topic = 1,
    DynamicBroker = 2,
    DynamicDefaultBroker = 3,
    StaticBroker = 4,
    Default = 5,
    Group = 8,
}

/// A value that is set for a configuration, under its own name or another one.
#[derive(Clone, Debug)]
pub struct Synonym {
    pub name: &'static str,
    pub value: Option<Rc<str>>,
    pub source: ConfigSource,
}

/// A described configuration. A password has no value.
#[derive(Clone, Debug)]
pub struct ConfigEntry {
    pub key: &'static ConfigKey,
    pub value: Option<Rc<str>>,
    /// The highest precedence first.
    pub synonyms: Vec<Synonym>,
}

impl ConfigEntry {
    /// `source` is that of a value which is set on the resource itself.
    fn new(key: &'static ConfigKey, value: Option<&str>, source: Option<ConfigSource>, mut synonyms: Vec<Synonym>) -> ConfigEntry {
        let value: Option<Rc<str>> = value.filter(|_| key.kind != ConfigType::Password).map(Rc::from);
        if let Some(source) = source {
            synonyms.insert(0, Synonym { name: key.name, value: value.clone(), source });
        }
        ConfigEntry { key, value, synonyms }
    }

    pub fn source(&self) -> ConfigSource {
        self.synonyms.first().map_or(ConfigSource::Default, |synonym| synonym.source)
    }
}

/// A broker's configuration values, grouped by their source (`DynamicBrokerConfig`).
#[derive(Clone, Debug)]
pub struct ConfigSources {
    /// The highest precedence first.
    sources: [(ConfigSource, Config); 3],
    effective: Config,
}

impl Broker {
    /// The broker's `server.properties`. `listener` is its `host:port`, and `voters` are the ids of the controllers.
    pub fn static_config(&self, listener: &str, voters: impl Iterator<Item = i32>) -> Config {
        let voters: Vec<String> = voters.map(|id| format!("{id}@controller-{id}:{CONTROLLER_PORT}")).collect();
        let kraft = |value: &str| self.zk.is_none().then(|| value.to_owned());
        let own = [
            ("broker.id", Some(self.id.to_string())),
            ("node.id", Some(self.id.to_string())),
            ("broker.rack", self.rack.as_deref().map(str::to_owned)),
            ("listeners", Some(format!("PLAINTEXT://{listener}"))),
            ("log.dirs", Some(self.settings.log_dirs.join(","))),
            ("process.roles", kraft("broker")),
            ("controller.listener.names", kraft("CONTROLLER")),
            ("controller.quorum.voters", kraft(&voters.join(","))),
        ];
        let mut server = (*self.settings.server).clone();
        server.set.extend(own.into_iter().filter_map(|(name, value)| Some((name.into(), value?.into()))));
        server
    }

    /// Adds the dynamic configurations that this broker knows to its `server.properties`.
    pub fn config_sources(&self, server: Config) -> ConfigSources {
        let dynamic = |id: Option<i32>| {
            let set = self.image.configs.get(&ConfigResource::Broker(id)).cloned().unwrap_or_default();
            Config { scope: Scope::Broker, set }
        };
        let mut effective = server.clone();
        let (own, defaults) = (dynamic(Some(self.id)), dynamic(None));
        for (name, value) in defaults.set.iter().chain(&own.set) {
            effective.set.retain(|other, _| !coarser_names(name).contains(&&**other));
            effective.set.insert(name.clone(), value.clone());
        }
        let sources =
            [(ConfigSource::DynamicBroker, own), (ConfigSource::DynamicDefaultBroker, defaults), (ConfigSource::StaticBroker, server)];
        ConfigSources { sources, effective }
    }
}

impl ConfigSources {
    /// The configurations of a resource, sorted by name.
    ///
    /// # Errors
    /// Fails for a topic that does not exist, and for an invalid name.
    pub fn describe(&self, resource: &ConfigResource, image: &MetadataImage) -> Result<Vec<ConfigEntry>, AdminError> {
        let own = image.configs.get(resource).cloned().unwrap_or_default();
        match resource {
            ConfigResource::Topic(topic) if !is_valid_topic_name(topic) => Err(AdminError::invalid_topic_name(topic)),
            ConfigResource::Topic(topic) if !image.topics.contains_key(topic) => Err(ErrorCode::UnknownTopicOrPartition.into()),
            ConfigResource::Group(group) if group.is_empty() => {
                Err((ErrorCode::InvalidRequest, "Group name must not be empty".to_owned()).into())
            }
            ConfigResource::Topic(_) => Ok(self.describe_topic(&own)),
            ConfigResource::Broker(Some(_)) => {
                // An internal configuration is listed only if it is set.
                let listed = config::keys(Scope::Broker).filter(|key| is_listed(key) || self.effective.is_set(key.name));
                Ok(listed.map(|key| ConfigEntry::new(key, self.effective.get(key.name), None, self.synonyms(key.name))).collect())
            }
            // Only the cluster-wide defaults that were set dynamically are listed.
            ConfigResource::Broker(None) => {
                let set = own.iter().filter_map(|(name, value)| Some((config::lookup(Scope::Broker, name)?, value)));
                Ok(set
                    .map(|(key, value)| ConfigEntry::new(key, Some(value), Some(ConfigSource::DynamicDefaultBroker), Vec::new()))
                    .collect())
            }
            ConfigResource::Group(_) => Ok(self.describe_group(&own)),
            // Quotas have an API of their own.
            ConfigResource::Client(_) => Err(ErrorCode::InvalidRequest.into()),
        }
    }

    /// The configurations of a topic that has set the values `own`.
    pub fn describe_topic(&self, own: &SortedMap<Rc<str>, Rc<str>>) -> Vec<ConfigEntry> {
        let values = Config::for_topic(own, &self.effective);
        let describe = |key: &'static ConfigKey| {
            let inherited = key.synonym.map_or_else(Vec::new, |synonym| self.synonyms(synonym));
            ConfigEntry::new(key, values.get(key.name), own.contains_key(key.name).then_some(ConfigSource::Topic), inherited)
        };
        config::keys(Scope::Topic).filter(|key| is_listed(key)).map(describe).collect()
    }

    fn describe_group(&self, own: &SortedMap<Rc<str>, Rc<str>>) -> Vec<ConfigEntry> {
        let describe = |key: &'static ConfigKey| {
            let of_brokers = if key.name == "streams.assignor.name" { "streams.assignors" } else { key.name };
            let of_brokers = config::lookup(Scope::Broker, &format!("group.{of_brokers}"));
            let mut inherited = of_brokers.map_or_else(Vec::new, |key| self.synonyms(key.name));
            if inherited.is_empty() {
                inherited.push(Synonym { name: key.name, value: key.default.map(Rc::from), source: ConfigSource::Default });
            }
            let value = own.get(key.name).cloned().or_else(|| inherited.first()?.value.clone());
            ConfigEntry::new(key, value.as_deref().or(key.default), own.contains_key(key.name).then_some(ConfigSource::Group), inherited)
        };
        let is_set = |key: &ConfigKey| own.contains_key(key.name) || self.effective.is_set(&format!("group.{}", key.name));
        config::keys(Scope::Group).filter(|key| is_listed(key) || is_set(key)).map(describe).collect()
    }

    /// Every value that is set for a broker configuration, the highest precedence first.
    fn synonyms(&self, name: &'static str) -> Vec<Synonym> {
        let names = || [name].into_iter().chain(coarser_names(name).iter().copied());
        let set = self.sources.iter();
        let set = set.flat_map(|(source, config)| names().filter_map(|name| Some((name, &**config.set.get(name)?, *source))));
        let defaults = names().filter_map(|name| Some((name, config::lookup(Scope::Broker, name)?.default?, ConfigSource::Default)));
        // The replication throttles are not part of `KafkaConfig`, so a broker knows no default for them.
        let defaults = defaults.filter(|_| !name.ends_with(".throttled.rate"));
        let is_sensitive = config::lookup(Scope::Broker, name).is_some_and(|key| key.kind == ConfigType::Password);
        // Kafka omits the synonyms that precede the first entry for `name` itself (`ConfigHelper.configSynonyms`).
        let found = set.chain(defaults).skip_while(|(found, ..)| *found != name);
        found.map(|(name, value, source)| Synonym { name, value: (!is_sensitive).then(|| value.into()), source }).collect()
    }
}

/// The variants of a broker configuration in coarser units.
fn coarser_names(name: &str) -> &'static [&'static str] {
    match name {
        "log.roll.ms" => &["log.roll.hours"],
        "log.roll.jitter.ms" => &["log.roll.jitter.hours"],
        "log.flush.interval.ms" => &["log.flush.scheduler.interval.ms"],
        "log.retention.ms" => &["log.retention.minutes", "log.retention.hours"],
        "log.retention.minutes" => &["log.retention.hours"],
        _ => &[],
    }
}

/// Whether Kafka 4.4 lists a configuration that is not set.
fn is_listed(key: &ConfigKey) -> bool {
    !key.internal && matches!(key.versions, KafkaVersions::All | KafkaVersions::Since42)
}
