//! Builds the commands that change a config, including any broker restart or client reopening that the change requires.

use crate::app::act::ConfigTarget;
use kafka_playground::cluster::ClientNode;
use kafka_playground::kafka::config::{self, Scope, UpdateMode};
use kafka_playground::lab::routine::Routine;
use kafka_playground::language::command::{Command, ConfigResource};
use kafka_playground::world::World;
use std::rc::Rc;

pub(crate) fn config_routine(world: &World, of: &ConfigTarget, name: &Rc<str>, value: &Rc<str>) -> Routine {
    let configs = vec![(name.clone(), value.clone())];
    let resource = match of {
        ConfigTarget::Topic(topic) => ConfigResource::Topic(topic.clone()),
        ConfigTarget::Broker(id) if is_static(name) => return Routine::restart(*id, &configs),
        ConfigTarget::Broker(id) => ConfigResource::Broker(Some(*id)),
        ConfigTarget::Brokers if is_static(name) => return Routine::rolling_restart(world, &configs),
        ConfigTarget::Brokers => ConfigResource::Broker(None),
        ConfigTarget::Client(client) => return reopen(world, client, name, value).into_iter().collect(),
    };
    [Command::Config { resource, configs }].into()
}

/// Whether brokers read this config only at startup.
pub(super) fn is_static(name: &str) -> bool {
    config::lookup(Scope::Broker, name).is_some_and(|key| key.update == UpdateMode::ReadOnly)
}

/// Returns the commands that close a client, if it is open, and reopen it with one config changed. An empty value resets the config.
fn reopen(world: &World, client: &Rc<str>, name: &Rc<str>, value: &Rc<str>) -> Vec<Command> {
    let Some(node) = world.client(client) else { return Vec::new() };
    let Some(mut open) = world.clients.get(&node).and_then(ClientNode::to_command) else { return Vec::new() };
    // A consumer's group is a separate command option, not a config.
    let is_group = &**name == "group.id";
    match &mut open {
        Command::Consumer { group, .. } if is_group && !value.is_empty() => *group = Some(value.clone()),
        Command::Share { group, .. } if is_group && !value.is_empty() => *group = value.clone(),
        _ => {}
    }
    if let Command::Producer { configs, .. } | Command::Consumer { configs, .. } | Command::Share { configs, .. } = &mut open {
        configs.retain(|(other, _)| other != name);
        configs.extend((!value.is_empty() && !is_group).then(|| (name.clone(), value.clone())));
    }
    let close = world.is_up(node).then(|| Command::Close { client: client.clone() });
    close.into_iter().chain([open]).collect()
}
