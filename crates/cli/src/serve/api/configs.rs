//! Handlers that describe and alter the configurations of topics, brokers and groups.

use crate::serve::plan::{AdminOutcome, RequestContext, RequestPlan};
use kafka_playground::kafka::broker::Broker;
use kafka_playground::kafka::config::{self, Config, ConfigKey, ConfigType, Scope, UpdateMode};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::metadata::{ConfigResource, MetadataImage};
use kafka_playground::kafka::protocol::{AdminRequest, AlterConfigOp, ReadOnlyApi};
use kafka_playground::kafka::record::Topic;
use kafka_wire as wire;
use kafka_wire::create_topics_response::CreatableTopicConfigs;
use kafka_wire::describe_configs_response::{DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym};
use std::rc::Rc;

// ConfigResource.Type
const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const BROKER_LOGGER: i8 = 8;
const GROUP: i8 = 32;

// DescribeConfigsResponse.ConfigSource
const TOPIC_CONFIG: i8 = 1;
const DYNAMIC_BROKER_CONFIG: i8 = 2;
const DYNAMIC_DEFAULT_BROKER_CONFIG: i8 = 3;
const STATIC_BROKER_CONFIG: i8 = 4;
const DEFAULT_CONFIG: i8 = 5;
const GROUP_CONFIG: i8 = 8;

/// Parses the resource that a request refers to. A broker accepts only its own id, or the empty name for the cluster-wide defaults.
fn resource(kind: i8, name: &str, at: &RequestContext) -> Result<ConfigResource, ErrorCode> {
    match kind {
        TOPIC => Ok(ConfigResource::Topic(name.into())),
        BROKER if name.is_empty() => Ok(ConfigResource::Broker(None)),
        BROKER if name.parse() == Ok(at.broker) => Ok(ConfigResource::Broker(Some(at.broker))),
        GROUP if !name.is_empty() => Ok(ConfigResource::Group(name.into())),
        _ => Err(ErrorCode::InvalidRequest),
    }
}

// ---- describing

pub(super) fn describe_configs(request: wire::DescribeConfigsRequest) -> RequestPlan {
    RequestPlan::from_state(ReadOnlyApi::DescribeConfigs, move |at| {
        let describe = |asked: wire::describe_configs_request::DescribeConfigsResource| {
            let found = resource(asked.resource_type, &asked.resource_name, at).and_then(|resource| describe(&resource, at));
            let (error, mut configs) = found.map_or_else(|error| (error, Vec::new()), |configs| (ErrorCode::None, configs));
            if let Some(keys) = asked.configuration_keys.filter(|keys| !keys.is_empty()) {
                configs.retain(|config| keys.contains(&config.name));
            }
            if !request.include_synonyms {
                configs.iter_mut().for_each(|config| config.synonyms.clear());
            }
            DescribeConfigsResult {
                error_code: error.code(),
                error_message: None,
                resource_type: asked.resource_type,
                resource_name: asked.resource_name,
                configs,
            }
        };
        wire::DescribeConfigsResponse { results: request.resources.into_iter().map(describe).collect(), ..Default::default() }
    })
}

fn describe(resource: &ConfigResource, at: &RequestContext) -> Result<Vec<DescribeConfigsResourceResult>, ErrorCode> {
    let broker = at.broker().ok_or(ErrorCode::BrokerNotAvailable)?;
    let own = broker.image.configs.get(resource).cloned().unwrap_or_default();
    let sources = sources(broker);
    match resource {
        ConfigResource::Topic(topic) if !broker.image.topics.contains_key(topic) => Err(ErrorCode::UnknownTopicOrPartition),
        ConfigResource::Topic(_) => {
            let values = Config::for_topic(&own, &effective(&sources));
            let describe = |key: &ConfigKey| {
                let inherited = key.synonym.map_or_else(Vec::new, |synonym| synonyms(synonym, &sources));
                entry(key, values.get(key.name), own.contains_key(key.name).then_some(TOPIC_CONFIG), inherited)
            };
            Ok(keys(Scope::Topic).map(describe).collect())
        }
        ConfigResource::Broker(Some(_)) => {
            let values = effective(&sources);
            Ok(keys(Scope::Broker).map(|key| entry(key, values.get(key.name), None, synonyms(key.name, &sources))).collect())
        }
        // List only the cluster-wide defaults that were set dynamically.
        ConfigResource::Broker(None) => {
            let set = own.iter().filter_map(|(name, value)| Some((config::lookup(Scope::Broker, name)?, value)));
            Ok(set.map(|(key, value)| entry(key, Some(value), Some(DYNAMIC_DEFAULT_BROKER_CONFIG), Vec::new())).collect())
        }
        ConfigResource::Group(_) => {
            let describe = |key: &ConfigKey| {
                let of_brokers = if key.name == "streams.assignor.name" { "streams.assignors" } else { key.name };
                let of_brokers = config::lookup(Scope::Broker, &format!("group.{of_brokers}"));
                let inherited = of_brokers.map_or_else(Vec::new, |key| synonyms(key.name, &sources));
                let from_broker = inherited.first().and_then(|synonym| synonym.value.clone());
                let value = own.get(key.name).map(|value| &**value).or(from_broker.as_deref()).or(key.default);
                let default = inherited.is_empty().then_some(DEFAULT_CONFIG);
                entry(key, value, if own.contains_key(key.name) { Some(GROUP_CONFIG) } else { default }, inherited)
            };
            Ok(keys(Scope::Group).map(describe).collect())
        }
    }
}

/// The configuration keys of a scope that Kafka 4.4 lists.
fn keys(scope: Scope) -> impl Iterator<Item = &'static ConfigKey> {
    config::keys(scope).filter(|key| !key.internal && matches!(key.versions, config::KafkaVersions::All | config::KafkaVersions::Since42))
}

/// Builds one DescribeConfigs entry. `source` is the config source of a value set on the resource itself. If it is `None`, the source of
/// the first synonym is used.
fn entry(
    key: &ConfigKey,
    value: Option<&str>,
    source: Option<i8>,
    mut synonyms: Vec<DescribeConfigsSynonym>,
) -> DescribeConfigsResourceResult {
    let is_sensitive = key.kind == ConfigType::Password;
    let value: Option<wire::ByteString> = value.filter(|_| !is_sensitive).map(Into::into);
    if let Some(source) = source {
        synonyms.insert(0, DescribeConfigsSynonym { name: key.name.into(), value: value.clone(), source });
    }
    DescribeConfigsResourceResult {
        name: key.name.into(),
        value,
        read_only: key.update == UpdateMode::ReadOnly && config::lookup(Scope::Broker, key.name) == Some(key),
        config_source: synonyms.first().map_or(DEFAULT_CONFIG, |synonym| synonym.source),
        is_sensitive,
        synonyms,
        config_type: match key.kind {
            ConfigType::Boolean => 1,
            ConfigType::String => 2,
            ConfigType::Int => 3,
            ConfigType::Short => 4,
            ConfigType::Long => 5,
            ConfigType::Double => 6,
            ConfigType::List => 7,
            ConfigType::Class => 8,
            ConfigType::Password => 9,
        },
        documentation: None,
    }
}

/// Returns a broker's configuration values, grouped by config source. The source with the highest precedence is first
/// (`DynamicBrokerConfig`).
fn sources(broker: &Broker) -> [(i8, Config); 3] {
    let mut server = (*broker.settings.server).clone();
    server.set.extend(["broker.id", "node.id"].map(|name| (name.into(), broker.id.to_string().into())));
    let dynamic = |id: Option<i32>| {
        let set = broker.image.configs.get(&ConfigResource::Broker(id)).cloned().unwrap_or_default();
        Config { scope: Scope::Broker, set }
    };
    [(DYNAMIC_BROKER_CONFIG, dynamic(Some(broker.id))), (DYNAMIC_DEFAULT_BROKER_CONFIG, dynamic(None)), (STATIC_BROKER_CONFIG, server)]
}

/// Merges the sources into the broker's effective configuration.
fn effective(sources: &[(i8, Config)]) -> Config {
    let mut all = Config::defaults(Scope::Broker);
    for (_, config) in sources.iter().rev() {
        all.set.extend(config.set.iter().map(|(name, value)| (name.clone(), value.clone())));
    }
    all
}

/// Returns every value that is set for a broker configuration, highest precedence first. Includes variants in coarser units, such as
/// `log.roll.hours`.
fn synonyms(name: &str, sources: &[(i8, Config)]) -> Vec<DescribeConfigsSynonym> {
    let coarser: &[&str] = match name {
        "log.roll.ms" => &["log.roll.hours"],
        "log.roll.jitter.ms" => &["log.roll.jitter.hours"],
        "log.flush.interval.ms" => &["log.flush.scheduler.interval.ms"],
        "log.retention.ms" => &["log.retention.minutes", "log.retention.hours"],
        "log.retention.minutes" => &["log.retention.hours"],
        _ => &[],
    };
    let names: Vec<&str> = [name].into_iter().chain(coarser.iter().copied()).collect();
    let set = sources.iter().flat_map(|(source, config)| names.iter().filter_map(|name| Some((*name, &**config.set.get(*name)?, *source))));
    let defaults = names.iter().filter_map(|name| Some((*name, config::lookup(Scope::Broker, name)?.default?, DEFAULT_CONFIG)));
    let is_sensitive = config::lookup(Scope::Broker, name).is_some_and(|key| key.kind == ConfigType::Password);
    // Kafka omits the synonyms that precede the first entry for `name` itself (`ConfigHelper.configSynonyms`).
    let found = set.chain(defaults).skip_while(|(found, ..)| *found != name);
    let synonym = |(name, value, source): (&str, &str, i8)| {
        let value = Some(value.into()).filter(|_| !is_sensitive);
        DescribeConfigsSynonym { name: name.into(), value, source }
    };
    found.map(synonym).collect()
}

/// Returns a new topic's configuration for the CreateTopics response.
pub(super) fn new_topic_configs(topic: &Topic, at: &RequestContext) -> Vec<CreatableTopicConfigs> {
    let Some(sources) = at.broker().map(sources) else { return Vec::new() };
    // Read the controller's metadata, because the broker does not know the topic yet.
    let own = at.world.metadata().and_then(|image| image.configs.get(&ConfigResource::Topic(topic.clone()))).cloned().unwrap_or_default();
    let values = Config::for_topic(&own, &effective(&sources));
    let config = |key: &ConfigKey| {
        let inherited = key.synonym.and_then(|synonym| synonyms(synonym, &sources).first().map(|synonym| synonym.source));
        CreatableTopicConfigs {
            name: key.name.into(),
            value: values.get(key.name).map(Into::into),
            config_source: if own.contains_key(key.name) { TOPIC_CONFIG } else { inherited.unwrap_or(DEFAULT_CONFIG) },
            ..Default::default()
        }
    };
    keys(Scope::Topic).map(config).collect()
}

pub(super) fn list_config_resources(request: wire::ListConfigResourcesRequest) -> RequestPlan {
    RequestPlan::from_state(ReadOnlyApi::DescribeConfigs, move |at| {
        // Version 0 lists only client metrics subscriptions, and the simulation has none.
        let is_asked = |kind: i8| at.version > 0 && (request.resource_types.is_empty() || request.resource_types.contains(&kind));
        let image: Rc<MetadataImage> = at.image();
        let groups = image
            .configs
            .keys()
            .filter_map(|resource| if let ConfigResource::Group(name) = resource { Some(name.to_string()) } else { None });
        let brokers = || image.brokers.keys().map(ToString::to_string);
        let all = [
            (GROUP, groups.collect::<Vec<String>>()),
            (BROKER_LOGGER, brokers().collect()),
            (BROKER, brokers().collect()),
            (TOPIC, image.topics.keys().map(ToString::to_string).collect()),
        ];
        let asked = all.into_iter().filter(|(kind, _)| is_asked(*kind));
        let resources = asked.flat_map(|(resource_type, names)| {
            let resource =
                move |name: String| wire::list_config_resources_response::ConfigResource { resource_name: name.into(), resource_type };
            names.into_iter().map(resource)
        });
        wire::ListConfigResourcesResponse { config_resources: resources.collect(), ..Default::default() }
    })
}

// ---- altering

pub(super) fn incremental_alter_configs(request: wire::IncrementalAlterConfigsRequest, at: &RequestContext) -> RequestPlan {
    let alter = |asked: wire::incremental_alter_configs_request::AlterConfigsResource| {
        let op = |config: &wire::incremental_alter_configs_request::AlterableConfig| {
            let value = || config.value.as_deref().map(Rc::from).ok_or(ErrorCode::InvalidRequest);
            let op = match config.config_operation {
                0 => AlterConfigOp::Set(value()?),
                1 => AlterConfigOp::Delete,
                2 => AlterConfigOp::Append(value()?),
                3 => AlterConfigOp::Subtract(value()?),
                _ => return Err(ErrorCode::InvalidRequest),
            };
            Ok(((*config.name).into(), op))
        };
        let ops = asked.configs.iter().map(op).collect::<Result<Vec<_>, ErrorCode>>();
        let resource = resource(asked.resource_type, &asked.resource_name, at);
        let alter = resource
            .and_then(|resource| Ok(AdminRequest::AlterConfigs { resource, configs: ops? }.with_validate_only(request.validate_only)));
        ((asked.resource_type, asked.resource_name), alter)
    };
    RequestPlan::admin(request.resources.into_iter().map(alter).collect(), |outcomes, _| {
        let responses = outcomes.into_iter().map(|((resource_type, resource_name), AdminOutcome { error_code, error_message })| {
            wire::incremental_alter_configs_response::AlterConfigsResourceResponse {
                error_code,
                error_message,
                resource_type,
                resource_name,
            }
        });
        wire::IncrementalAlterConfigsResponse { responses: responses.collect(), ..Default::default() }
    })
}

/// Handles the legacy AlterConfigs, which resets every configuration that the request omits to its default.
pub(super) fn alter_configs(request: wire::AlterConfigsRequest, at: &RequestContext) -> RequestPlan {
    let alter = |asked: wire::alter_configs_request::AlterConfigsResource| {
        let resource = resource(asked.resource_type, &asked.resource_name, at);
        let alter = resource.and_then(|resource| {
            let set = asked.configs.iter().map(|config| {
                let value = config.value.as_deref().ok_or(ErrorCode::InvalidRequest)?;
                Ok((Rc::from(&*config.name), AlterConfigOp::Set(value.into())))
            });
            let mut configs = set.collect::<Result<Vec<_>, ErrorCode>>()?;
            let image = at.image();
            let present = image.configs.get(&resource).into_iter().flat_map(|configs| configs.keys());
            let others: Vec<Rc<str>> = present.filter(|name| asked.configs.iter().all(|config| *config.name != ***name)).cloned().collect();
            configs.extend(others.into_iter().map(|name| (name, AlterConfigOp::Delete)));
            Ok(AdminRequest::AlterConfigs { resource, configs }.with_validate_only(request.validate_only))
        });
        ((asked.resource_type, asked.resource_name), alter)
    };
    RequestPlan::admin(request.resources.into_iter().map(alter).collect(), |outcomes, _| {
        let responses = outcomes.into_iter().map(|((resource_type, resource_name), AdminOutcome { error_code, error_message })| {
            wire::alter_configs_response::AlterConfigsResourceResponse { error_code, error_message, resource_type, resource_name }
        });
        wire::AlterConfigsResponse { responses: responses.collect(), ..Default::default() }
    })
}
