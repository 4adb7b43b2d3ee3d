//! Every configuration Kafka 4.4.0 defines: its type, default and valid values, and whether this simulator reads it.
//!
//! `kafka.txt` was printed by Kafka's own classes (`ProducerConfig`, `ConsumerConfig`, `AdminClientConfig`, `LogConfig`,
//! `AbstractKafkaConfig`, `QuotaConfig`, `GroupConfig`); configurations that only 3.9.1 or 4.1.1 had were added. Each line is one configuration:
//! `name|type|default|valid values|flags|broker synonym`.
//! - type: `b`oolean, `i`nt, `l`ong, `s`hort, `d`ouble, s`t`ring, list (`a`), `c`lass, `p`assword
//! - default: `~` for none, `!` if a value is required
//! - valid values: `low..high`, `=one,of`, `~one,of` in any case, `+` not empty
//! - flags: `s`imulated, `i`nternal, dynamic `c`luster-wide or `p`er broker, removed in 4.0 (`z`), removed after 4.1 (`o`), `n`ew since 4.1

mod check;
pub mod nearest;
mod rules;

use crate::sim::SortedMap;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::rc::Rc;
use std::sync::LazyLock;

pub use check::{ConfigError, ConfigRequirement, ValidValues, check, is_duration};
pub use rules::{EffectiveProducerConfig, check_broker, check_consumer, check_dynamic, check_group, check_producer, check_topic};

/// Configurations as (name, value) pairs, in the order in which they were given.
pub type Configs = Vec<(Rc<str>, Rc<str>)>;

/// The type of entity that a configuration applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Scope {
    /// A broker or controller (`server.properties`).
    Broker,
    Topic,
    Producer,
    Consumer,
    Admin,
    Group,
    /// The quotas of a client.
    Quota,
}

impl Scope {
    /// The scope's name in error messages, such as `admin client`.
    pub fn label(self) -> &'static str {
        match self {
            Scope::Broker => "broker",
            Scope::Topic => "topic",
            Scope::Producer => "producer",
            Scope::Consumer => "consumer",
            Scope::Admin => "admin client",
            Scope::Group => "group",
            Scope::Quota => "quota",
        }
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Scope::Broker => "broker",
            Scope::Topic => "topic",
            Scope::Producer => "producer",
            Scope::Consumer => "consumer",
            Scope::Admin => "admin",
            Scope::Group => "group",
            Scope::Quota => "quota",
        })
    }
}

/// The type of a value (`ConfigDef.Type`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ConfigType {
    Boolean,
    Int,
    Long,
    Short,
    Double,
    String,
    /// A comma-separated list.
    List,
    Class,
    Password,
}

/// How a change to a broker configuration can be applied (`DynamicBrokerConfig`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum UpdateMode {
    /// A change takes effect only when the broker restarts.
    ReadOnly,
    /// A change takes effect immediately, and applies to a single broker.
    PerBroker,
    /// A change takes effect immediately, and can apply to a single broker or to all brokers.
    ClusterWide,
}

/// The Kafka versions that define a configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum KafkaVersions {
    All,
    Before40,
    Before42,
    Since42,
}

/// The definition of a configuration (`ConfigDef.ConfigKey`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigKey {
    pub name: &'static str,
    pub kind: ConfigType,
    pub default: Option<&'static str>,
    /// Whether a value must be given.
    pub(crate) required: bool,
    pub valid: ValidValues,
    /// Whether the configuration can be changed without a restart. Only meaningful for broker configurations.
    pub update: UpdateMode,
    /// Whether Kafka marks the configuration as internal (undocumented).
    pub internal: bool,
    /// Whether the simulator acts on the configuration.
    pub simulated: bool,
    pub versions: KafkaVersions,
    /// The broker configuration that provides a topic's default.
    pub synonym: Option<&'static str>,
}

static TABLE: LazyLock<SortedMap<Scope, SortedMap<&'static str, ConfigKey>>> = LazyLock::new(|| {
    let mut table: SortedMap<_, SortedMap<_, _>> = SortedMap::new();
    let mut scopes: &[Scope] = &[];
    for line in include_str!("kafka.txt").lines() {
        match line {
            "[broker]" => scopes = &[Scope::Broker],
            "[topic]" => scopes = &[Scope::Topic],
            "[producer]" => scopes = &[Scope::Producer],
            "[consumer]" => scopes = &[Scope::Consumer],
            "[admin]" => scopes = &[Scope::Admin],
            "[client]" => scopes = &[Scope::Producer, Scope::Consumer, Scope::Admin],
            "[group]" => scopes = &[Scope::Group],
            "[quota]" => scopes = &[Scope::Quota],
            line => {
                for scope in scopes {
                    table.entry(*scope).or_default().extend(parse_key(line).map(|key| (key.name, key)));
                }
            }
        }
    }
    table
});

fn parse_key(line: &'static str) -> Option<ConfigKey> {
    let mut fields = line.split('|');
    let name = fields.next()?;
    let kind = match fields.next()? {
        "b" => ConfigType::Boolean,
        "i" => ConfigType::Int,
        "l" => ConfigType::Long,
        "s" => ConfigType::Short,
        "d" => ConfigType::Double,
        "a" => ConfigType::List,
        "c" => ConfigType::Class,
        "p" => ConfigType::Password,
        _ => ConfigType::String,
    };
    let default = fields.next().unwrap_or("");
    let valid = ValidValues::parse(fields.next().unwrap_or(""));
    let flags = fields.next().unwrap_or("");
    Some(ConfigKey {
        name,
        kind,
        default: Some(default).filter(|default| !matches!(*default, "~" | "!")),
        required: default == "!",
        valid,
        update: match flags {
            flags if flags.contains('c') => UpdateMode::ClusterWide,
            flags if flags.contains('p') => UpdateMode::PerBroker,
            _ => UpdateMode::ReadOnly,
        },
        internal: flags.contains('i'),
        simulated: flags.contains('s'),
        versions: match flags {
            flags if flags.contains('z') => KafkaVersions::Before40,
            flags if flags.contains('o') => KafkaVersions::Before42,
            flags if flags.contains('n') => KafkaVersions::Since42,
            _ => KafkaVersions::All,
        },
        synonym: fields.next().filter(|synonym| !synonym.is_empty()),
    })
}

pub fn lookup(scope: Scope, name: &str) -> Option<&'static ConfigKey> {
    TABLE.get(&scope)?.get(name)
}

/// What is stored in place of a password, as Kafka logs it.
pub const HIDDEN_VALUE: &str = "[hidden]";

/// Whether a configuration is a password, also with the prefix of a listener.
pub fn is_password(name: &str) -> bool {
    let mut endings = std::iter::successors(Some(name), |name| name.split_once('.').map(|(_, rest)| rest));
    endings.any(|name| TABLE.values().filter_map(|keys| keys.get(name)).any(|key| key.kind == ConfigType::Password))
}

/// A value from a stock client as it may be recorded. Like Kafka, this takes the value of an unknown configuration for a password
/// (`KafkaConfig.maybeSensitive`).
pub fn without_secret(name: &str, value: Rc<str>) -> Rc<str> {
    let is_known = [Scope::Broker, Scope::Topic, Scope::Group, Scope::Quota].into_iter().any(|scope| lookup(scope, name).is_some());
    if is_known && !is_password(name) { value } else { HIDDEN_VALUE.into() }
}

/// The definitions of all configurations in a scope, sorted by name.
pub fn keys(scope: Scope) -> impl Iterator<Item = &'static ConfigKey> {
    TABLE.get(&scope).into_iter().flat_map(|configs| configs.values())
}

/// Returns the known configuration name that is most similar to the unknown `name`.
pub fn nearest_name(scope: Scope, name: &str) -> Option<&'static str> {
    nearest::nearest_word(name, keys(scope).map(|key| key.name))
}

/// Configured values, with Kafka's defaults for everything else.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Config {
    pub scope: Scope,
    pub set: SortedMap<Rc<str>, Rc<str>>,
}

impl Config {
    pub fn defaults(scope: Scope) -> Self {
        Config { scope, set: SortedMap::new() }
    }

    /// Creates a configuration from the given values.
    ///
    /// # Errors
    /// Returns the error for the first unknown name or invalid value.
    pub fn new(scope: Scope, given: &Configs) -> Result<Self, ConfigError> {
        let mut config = Config::defaults(scope);
        for (name, value) in given {
            config.set(name, value)?;
        }
        Ok(config)
    }

    /// Builds a topic's effective configuration on a broker. The topic's own values take precedence over the broker's synonyms
    /// (`ServerTopicConfigSynonyms`), which take precedence over Kafka's defaults.
    pub fn for_topic(topic: &SortedMap<Rc<str>, Rc<str>>, broker: &Config) -> Self {
        let mut config = Config { scope: Scope::Topic, set: topic.clone() };
        for key in keys(Scope::Topic).filter(|key| !topic.contains_key(key.name)) {
            let Some(synonym) = key.synonym else { continue };
            // Kafka prefers the finest unit that is set: milliseconds, then minutes, then hours.
            let coarser: &[(&str, i64)] = match key.name {
                "segment.ms" => &[("log.roll.hours", 3_600_000)],
                "segment.jitter.ms" => &[("log.roll.jitter.hours", 3_600_000)],
                "flush.ms" => &[("log.flush.scheduler.interval.ms", 1)],
                "retention.ms" => &[("log.retention.minutes", 60_000), ("log.retention.hours", 3_600_000)],
                _ => &[],
            };
            let found = broker.set.get(synonym).cloned().or_else(|| {
                let (name, ms) = coarser.iter().find(|(name, _)| broker.set.contains_key(*name))?;
                let units = broker.long(name);
                Some(Rc::from(if units < 0 { -1 } else { units.saturating_mul(*ms) }.to_string()))
            });
            if let Some(value) = found {
                config.set.insert(Rc::from(key.name), value);
            }
        }
        config
    }

    /// Sets a value if the name is known and the value valid.
    pub fn set(&mut self, name: &str, value: &str) -> Result<(), ConfigError> {
        check(self.scope, name, value)?;
        self.set.insert(Rc::from(name), Rc::from(value));
        Ok(())
    }

    /// Whether a value was given, even if it equals the default.
    pub fn is_set(&self, name: &str) -> bool {
        self.set.contains_key(name)
    }

    /// The configured value, trimmed, or the default if none is set.
    pub fn get(&self, name: &str) -> Option<&str> {
        match self.set.get(name) {
            Some(value) => Some(value.trim()),
            None => {
                let key = lookup(self.scope, name);
                debug_assert!(key.is_some(), "{} configuration {name} is not Kafka's", self.scope);
                key?.default
            }
        }
    }

    /// The value as text; empty if there is none.
    pub fn text(&self, name: &str) -> &str {
        self.get(name).unwrap_or("")
    }

    /// The value as an integer, if it is one.
    pub fn number(&self, name: &str) -> Option<i64> {
        self.get(name)?.parse().ok()
    }

    /// The value as a 64-bit integer; 0 if there is none.
    pub fn long(&self, name: &str) -> i64 {
        self.number(name).unwrap_or(0)
    }

    /// The value as a 32-bit integer; 0 if there is none.
    pub fn int(&self, name: &str) -> i32 {
        self.long(name).clamp(i32::MIN.into(), i32::MAX.into()) as i32
    }

    /// Reads a value in milliseconds and returns it in microseconds. Kafka uses `Long.MAX_VALUE` for "never", so the result is clamped to
    /// avoid overflow when it is added to a timestamp.
    pub fn micros(&self, name: &str) -> crate::sim::Micros {
        self.long(name).saturating_mul(crate::sim::MILLISECOND).clamp(i64::MIN / 4, i64::MAX / 4)
    }

    /// The value as a boolean; false if there is none.
    pub fn bool(&self, name: &str) -> bool {
        is_true(self.text(name))
    }

    /// A decimal value in millionths; 0 if there is none.
    pub fn millionths(&self, name: &str) -> i64 {
        self.get(name).and_then(check::parse_billionths).map_or(0, |value| (value / 1_000).clamp(i64::MIN.into(), i64::MAX.into()) as i64)
    }

    /// The names of the configurations that are set but ignored by the simulator. Used to warn the user.
    pub fn unsimulated_names(&self) -> impl Iterator<Item = &str> {
        self.set.keys().map(|name| &**name).filter(|name| lookup(self.scope, name).is_some_and(|key| !key.simulated))
    }

    pub fn list(&self, name: &str) -> Vec<&str> {
        self.text(name).split(',').map(str::trim).filter(|item| !item.is_empty()).collect()
    }
}

/// Reads a valid boolean value. Kafka accepts any case, and Python writes `True`.
pub(crate) fn is_true(value: &str) -> bool {
    value.trim().eq_ignore_ascii_case("true")
}

/// Parses a valid ISO 8601 duration such as `P1DT2H3M4.5S`, rounded down to microseconds.
pub fn parse_duration(text: &str) -> crate::sim::Micros {
    let mut total: crate::sim::Micros = 0;
    let (mut whole, mut fraction, mut scale) = (0i64, 0, 0);
    for c in text.chars() {
        match c.to_ascii_uppercase() {
            c if c.is_ascii_digit() => {
                let digit = crate::sim::Micros::from(c as u8 - b'0');
                if scale == 0 {
                    whole = whole.saturating_mul(10).saturating_add(digit);
                } else {
                    scale /= 10;
                    fraction += digit * scale;
                }
            }
            '.' => scale = crate::sim::SECOND,
            unit => {
                let seconds = match unit {
                    'D' => 86_400,
                    'H' => 3_600,
                    'M' => 60,
                    _ => 1,
                };
                total = total.saturating_add(whole.saturating_mul(seconds * crate::sim::SECOND)).saturating_add(fraction);
                (whole, fraction, scale) = (0, 0, 0);
            }
        }
    }
    total
}
