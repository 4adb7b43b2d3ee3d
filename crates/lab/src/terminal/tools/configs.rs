//! `kafka-configs.sh` (`ConfigCommand`).

use super::admin::{Admin, read_properties};
use super::in_name_map_order;
use crate::cluster::Cluster;
use crate::kafka::broker::Broker;
use crate::kafka::broker::describe_configs::{ConfigSource, ConfigSources, Synonym};
use crate::kafka::clients::admin::Route;
use crate::kafka::config::without_secret;
use crate::kafka::java::DEFAULT_CAPACITY;
use crate::kafka::metadata::ConfigResource;
use crate::kafka::protocol::{AdminRequest, AlterConfigOp, ReadOnlyApi};
use crate::terminal::options::Options;
use crate::terminal::tool::{Function, Run, Stop, Style, Tool, fail, unsupported, usage};
use crate::terminal::{Subject, files, names};
use std::rc::Rc;

pub(super) const CONFIGS: Function = Function {
    name: "kafka-configs",
    help: "Shows and changes the settings of topics, brokers and groups, and the quotas of clients.
kafka-configs.sh --bootstrap-server localhost:9092 --describe --topic orders
kafka-configs.sh --bootstrap-server localhost:9092 --alter --topic orders --add-config retention.ms=60000",
    options: "bootstrap-server= command-config= describe alter all entity-type= entity-name= entity-default topic= broker= broker-defaults \
        group= add-config= add-config-file= delete-config= !bootstrap-controller= client= client-defaults !user= !user-defaults !ip= \
        !ip-defaults !broker-logger= !client-metrics=",
    style: Style::Message(""),
    run,
};

const ENTITY_TYPES: [&str; 8] = ["broker-loggers", "topics", "clients", "users", "brokers", "ips", "client-metrics", "groups"];

/// A broker's settings, with the address and the log directories that the terminal shows for it.
pub(super) fn sources(cluster: &Cluster, broker: &Broker) -> ConfigSources {
    let mut server = broker.static_config(&names::address(broker.id), cluster.controllers.keys().copied());
    let directories = broker.settings.log_dirs.iter().map(|name| files::log_dir(broker, name));
    server.set.insert("log.dirs".into(), Vec::from_iter(directories).join(",").into());
    broker.config_sources(server)
}

fn run(tool: &mut Tool, options: &Options) -> Run {
    let action = options.action(&["describe", "alter"], "--describe, --alter")?;
    let short = [
        ("topic", "topics"),
        ("broker", "brokers"),
        ("broker-defaults", "brokers"),
        ("group", "groups"),
        ("client", "clients"),
        ("client-defaults", "clients"),
    ]
    .into_iter()
    .find(|(name, _)| options.has(name));
    let Some(kind) = options.get("entity-type").or(short.map(|(_, kind)| kind)) else {
        return usage("At least one entity type must be specified");
    };
    if !ENTITY_TYPES.contains(&kind) {
        let types = ENTITY_TYPES.join(", ");
        return usage(format_args!(
            "Invalid entity type {kind}, the entity type must be one of {types} with a --bootstrap-server or --bootstrap-controller argument"
        ));
    }
    if !options.has("bootstrap-server") {
        return usage("Either --bootstrap-server or --bootstrap-controller must be specified.");
    }
    let name = options.get("entity-name").or_else(|| options.get(short?.0));
    let resource = match (kind, name) {
        ("topics", Some(topic)) => Some(ConfigResource::Topic(topic.into())),
        ("groups", Some(group)) => Some(ConfigResource::Group(group.into())),
        ("brokers", Some(id)) => match id.parse() {
            Ok(id) => Some(ConfigResource::Broker(Some(id))),
            Err(_) => return usage(format_args!("The entity name for brokers must be a valid integer broker id, but it is: {id}")),
        },
        ("brokers", None) if options.has("entity-default") || options.has("broker-defaults") => Some(ConfigResource::Broker(None)),
        _ if options.all("entity-type").count() > 1 => return unsupported("kafka-configs with two entity types"),
        ("clients", Some(id)) => Some(ConfigResource::Client(Some(id.into()))),
        ("clients", None) if options.has("entity-default") || options.has("client-defaults") => Some(ConfigResource::Client(None)),
        ("topics" | "groups" | "brokers" | "clients", None) => None,
        // Only client ids can have quotas here, so there is nothing to list.
        ("users" | "ips", None) if action == "describe" => return Ok(()),
        _ => return unsupported(format_args!("kafka-configs --entity-type {kind}")),
    };
    if let Some(ConfigResource::Topic(topic)) = &resource {
        tool.name_topic(topic);
    }
    let done = match (action, resource) {
        ("describe", resource) if kind == "clients" => describe_quotas(tool, options, resource.as_ref()),
        ("describe", resource) => describe(tool, options, kind, resource),
        (_, Some(resource)) => alter(tool, options, resource),
        (_, None) if kind == "brokers" || kind == "clients" => {
            usage("An entity-name or default entity must be specified with --alter of users, clients, brokers or ips")
        }
        (_, None) => usage(format_args!("An entity name must be specified with --alter of {kind}")),
    };
    let Err(Stop::Thrown(thrown)) = done else { return done };
    fail(format_args!(
        "Error while executing config command with args '{}'\n{}",
        tool.launch.words[1..].join(" "),
        thrown.via_future().trace()
    ))
}

/// Names a resource as the output does: `topic orders`.
fn label(resource: &ConfigResource) -> (&'static str, String) {
    match resource {
        ConfigResource::Topic(topic) => ("topic", topic.to_string()),
        ConfigResource::Group(group) => ("group", group.to_string()),
        ConfigResource::Client(id) => ("client", id.as_deref().unwrap_or_default().to_owned()),
        ConfigResource::Broker(id) => ("broker", id.map(|id| id.to_string()).unwrap_or_default()),
    }
}

fn alter(tool: &mut Tool, options: &Options, resource: ConfigResource) -> Run {
    if options.given_of(&["add-config", "add-config-file", "delete-config"]).is_empty() {
        return usage("At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter");
    }
    let mut added = options.get("add-config-file").map(|path| read_properties(tool, path)).transpose()?.unwrap_or_default();
    let mut is_in_list = false;
    let separates = |letter: char| {
        is_in_list = (is_in_list || letter == '[') && letter != ']';
        letter == ',' && !is_in_list
    };
    for pair in options.get("add-config").unwrap_or_default().split(separates).filter(|pair| !pair.is_empty()) {
        let Some((name, value)) = pair.split_once('=') else {
            return usage(
                "Invalid entity config: all configs to be added must be in the format \"key=val\" or  \"key=[val1,val2]\" to group values \
                 which contain commas.",
            );
        };
        added.push((name.trim().into(), value.replace(['[', ']'], "").trim().into()));
    }
    let deleted = options.all("delete-config").flat_map(|names| names.split(',')).map(|name| (name.trim().into(), AlterConfigOp::Delete));
    let set = added.into_iter().map(|(name, value)| (name.clone(), AlterConfigOp::Set(without_secret(&name, value))));
    let request = AdminRequest::AlterConfigs { resource: resource.clone(), configs: deleted.chain(set).collect() };
    Admin::new(tool, options)?.connect(tool, "incrementalAlterConfigs")?.change(tool, "incrementalAlterConfigs", [request])?;
    match (&resource, label(&resource)) {
        (ConfigResource::Broker(None), _) => tool.print("Completed updating default config for brokers in the cluster."),
        (ConfigResource::Client(None), _) => tool.print("Completed updating default config for clients in the cluster."),
        (_, (kind, name)) => tool.print(format_args!("Completed updating config for {kind} {name}.")),
    }
    Ok(())
}

fn describe_quotas(tool: &mut Tool, options: &Options, wanted: Option<&ConfigResource>) -> Run {
    let admin = Admin::new(tool, options)?.connect(tool, "describeClientQuotas")?;
    for (resource, quotas) in
        admin.image.configs.iter().filter(|(resource, quotas)| wanted.is_none_or(|wanted| wanted == *resource) && !quotas.is_empty())
    {
        let ConfigResource::Client(id) = resource else { continue };
        let entity = id.as_ref().map_or_else(|| "the default client-id".to_owned(), |id| format!("client-id '{id}'"));
        let quotas = Vec::from_iter(quotas.iter().map(|(name, value)| format!("{name}={}", java_double(value))));
        tool.print(format_args!("Quota configs for {entity} are {}", quotas.join(", ")));
    }
    Ok(())
}

/// A whole number as `Double.toString` prints it.
fn java_double(digits: &str) -> String {
    match digits.split_at_checked(1) {
        _ if !digits.bytes().all(|digit| digit.is_ascii_digit()) => digits.to_owned(),
        Some((first, rest)) if rest.len() >= 7 => format!("{first}.{:0<1}E{}", rest.trim_end_matches('0'), rest.len()),
        _ => format!("{digits}.0"),
    }
}

fn describe(tool: &mut Tool, options: &Options, kind: &str, resource: Option<ConfigResource>) -> Run {
    let admin = Admin::new(tool, options)?.connect(tool, if kind == "topics" { "listTopics" } else { "listNodes" })?;
    let image = &admin.image;
    let resources: Vec<ConfigResource> = match (resource, kind) {
        (Some(resource), _) => vec![resource],
        (None, "topics") => {
            in_name_map_order(image.topics.keys().cloned(), DEFAULT_CAPACITY, |name| name).into_iter().map(ConfigResource::Topic).collect()
        }
        (None, "brokers") => admin.live_brokers().into_iter().map(Some).chain([None]).map(ConfigResource::Broker).collect(),
        (None, _) => image.configs.keys().filter(|resource| matches!(resource, ConfigResource::Group(_))).cloned().collect(),
    };
    let ask = |tool: &mut Tool, route: Route| {
        admin.inquire(tool, "describeConfigs", &route, ReadOnlyApi::DescribeConfigs, |cluster, broker| {
            Some(Rc::new(sources(cluster, broker)))
        })
    };
    let of_any_broker = ask(tool, Route::AnyBroker)?;
    for resource in resources {
        let (kind, name) = label(&resource);
        let (sources, own, subject) = match &resource {
            ConfigResource::Topic(topic) if image.topics.contains_key(topic) => {
                (of_any_broker.clone(), ConfigSource::Topic, Some(Subject::Topic(topic.clone())))
            }
            ConfigResource::Group(group) => (of_any_broker.clone(), ConfigSource::Group, Some(Subject::Group(group.clone()))),
            ConfigResource::Broker(None) => (of_any_broker.clone(), ConfigSource::DynamicDefaultBroker, None),
            ConfigResource::Broker(Some(id)) if admin.live_brokers().contains(id) => {
                (ask(tool, Route::Broker(*id))?, ConfigSource::DynamicBroker, Some(Subject::Broker(*id)))
            }
            _ => {
                tool.print(format_args!("The {kind} '{name}' doesn't exist and doesn't have dynamic config."));
                continue;
            }
        };
        match subject {
            Some(subject) => tool.print_about(
                subject,
                format_args!("{} configs for {kind} {name} are:", if options.has("all") { "All" } else { "Dynamic" }),
            ),
            None => tool.print("Default configs for brokers in the cluster are:"),
        }
        for entry in
            sources.describe(&resource, image).unwrap_or_default().iter().filter(|entry| options.has("all") || entry.source() == own)
        {
            let is_sensitive = entry.key.kind == crate::kafka::config::ConfigType::Password;
            let synonyms = Vec::from_iter(entry.synonyms.iter().map(synonym)).join(", ");
            let value = entry.value.as_deref().unwrap_or("null");
            tool.print(format_args!("  {}={value} sensitive={is_sensitive} synonyms={{{synonyms}}}", entry.key.name));
        }
    }
    Ok(())
}

fn synonym(Synonym { name, value, source }: &Synonym) -> String {
    let source = match source {
        ConfigSource::Topic => "DYNAMIC_TOPIC",
        ConfigSource::DynamicBroker => "DYNAMIC_BROKER",
        ConfigSource::DynamicDefaultBroker => "DYNAMIC_DEFAULT_BROKER",
        ConfigSource::StaticBroker => "STATIC_BROKER",
        ConfigSource::Default => "DEFAULT",
        ConfigSource::Group => "DYNAMIC_GROUP",
    };
    format!("{source}_CONFIG:{name}={}", value.as_deref().unwrap_or("null"))
}
