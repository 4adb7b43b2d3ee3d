//! The configuration of the selected item: Kafka's config names, their values, and the effect of changing each.

use super::configure::is_static;
use crate::app::act::{ConfigTarget, Submission};
use crate::app::panels::client_configs::{CONSUMER_SETTINGS, PRODUCER_SETTINGS};
use crate::app::ui::form::CommandForm;
use crate::app::ui::{FormFields, Ui, ViewProps};
use kafka_playground::kafka::config::{self, Config, Configs as Pairs, Scope};
use kafka_playground::kafka::metadata::ConfigResource;
use kafka_playground::sim::NodeId;
use kafka_playground::text::{ConfigEffect, Word, describe_config_effect};
use kafka_playground::world::World;
use std::rc::Rc;
use yew::prelude::*;

const TOPIC_CONFIGS: &[&str] = &["min.insync.replicas", "unclean.leader.election.enable", "max.message.bytes"];
const BROKER_CONFIGS: &[&str] = &["broker.rack", "message.max.bytes", "log.flush.interval.messages"];
const ALL_BROKERS_CONFIGS: &[&str] = &["min.insync.replicas", "unclean.leader.election.enable", "message.max.bytes"];

/// How a change of config `name` takes effect: immediately, by restarting brokers, or by reopening the client.
fn effect(of: &ConfigTarget, name: &str) -> ConfigEffect {
    match of {
        ConfigTarget::Broker(id) if is_static(name) => ConfigEffect::Restarts(*id),
        ConfigTarget::Brokers if is_static(name) => ConfigEffect::RestartsAll,
        ConfigTarget::Client(_) => ConfigEffect::Reopens,
        ConfigTarget::Topic(_) | ConfigTarget::Broker(_) | ConfigTarget::Brokers => ConfigEffect::Live,
    }
}

#[derive(Debug, PartialEq, Eq)]
struct ConfigRow {
    name: Rc<str>,
    value: Rc<str>,
    /// Whether the value was set explicitly rather than being the default.
    is_set: bool,
    effect: ConfigEffect,
}

#[derive(Debug, PartialEq)]
pub(crate) struct ConfigView {
    of: ConfigTarget,
    /// The most important configs, plus all that were set explicitly.
    rows: Vec<ConfigRow>,
    /// All config names that are valid in this scope.
    known: Vec<&'static str>,
}

impl ConfigView {
    fn new(of: ConfigTarget, scope: Scope, shown: &[&str], set: &Pairs) -> ConfigView {
        let defaults = Config::defaults(scope);
        let mut names = shown.to_vec();
        for (name, _) in set {
            if !names.contains(&&**name) {
                names.push(name);
            }
        }
        let row = |name: &str| {
            let given = set.iter().rev().find(|(set, _)| &**set == name).map(|(_, value)| value.clone());
            ConfigRow {
                name: name.into(),
                is_set: given.is_some(),
                value: given.unwrap_or_else(|| defaults.get(name).unwrap_or_default().into()),
                effect: effect(&of, name),
            }
        };
        let rows = names.into_iter().map(row).collect();
        ConfigView { rows, known: config::keys(scope).map(|key| key.name).collect(), of }
    }
}

pub(super) fn of_topic(world: &World, topic: &Rc<str>) -> ConfigView {
    let set = dynamic(world, &ConfigResource::Topic(topic.clone()));
    ConfigView::new(ConfigTarget::Topic(topic.clone()), Scope::Topic, TOPIC_CONFIGS, &set)
}

pub(super) fn of_broker(world: &World, id: i32) -> ConfigView {
    // Keep only the cluster-wide configs that this panel has a row for. The controller's panel lists all of them.
    let mut of_all = dynamic(world, &ConfigResource::Broker(None));
    of_all.retain(|(name, _)| BROKER_CONFIGS.contains(&&**name));
    let own = dynamic(world, &ConfigResource::Broker(Some(id)));
    let set: Pairs = world.properties(id).into_iter().chain(of_all).chain(own).collect();
    ConfigView::new(ConfigTarget::Broker(id), Scope::Broker, BROKER_CONFIGS, &set)
}

pub(super) fn of_brokers(world: &World) -> ConfigView {
    let mut set = world.created.as_ref().map(|cluster| cluster.configs.clone()).unwrap_or_default();
    set.extend(dynamic(world, &ConfigResource::Broker(None)));
    ConfigView::new(ConfigTarget::Brokers, Scope::Broker, ALL_BROKERS_CONFIGS, &set)
}

pub(super) fn of_producer(world: &World, node: NodeId) -> Option<ConfigView> {
    let producer = world.producer(node)?;
    Some(ConfigView::new(ConfigTarget::Client(producer.name.clone()), Scope::Producer, PRODUCER_SETTINGS, &producer.configs))
}

pub(super) fn of_consumer(world: &World, node: NodeId) -> Option<ConfigView> {
    let (name, group, configs) = match world.consumer(node) {
        Some(consumer) => (&consumer.name, consumer.group.as_ref(), &consumer.configs),
        None => world.share_consumer(node).map(|share| (&share.name, Some(&share.group), &share.configs))?,
    };
    // The scenario language stores the group as a separate option, not as a config.
    let group = group.map(|group| ("group.id".into(), group.clone()));
    let configs: Pairs = configs.iter().cloned().chain(group).collect();
    Some(ConfigView::new(ConfigTarget::Client(name.clone()), Scope::Consumer, CONSUMER_SETTINGS, &configs))
}

/// The dynamic configs of `resource` from the metadata log.
fn dynamic(world: &World, resource: &ConfigResource) -> Pairs {
    let configs = world.metadata().and_then(|metadata| metadata.configs.get(resource));
    configs.into_iter().flatten().map(|(name, value)| (name.clone(), value.clone())).collect()
}

#[function_component]
pub(crate) fn Configs(ViewProps { ui, view }: &ViewProps<ConfigView>) -> Html {
    html! {
        <details class="configs">
            <summary>{ ui.translate(if view.of == ConfigTarget::Brokers { Word::ConfigurationOfAll } else { Word::Configuration }) }</summary>
            { for view.rows.iter().map(|row| change(ui, &view.of, row)) }
            <OtherConfigForm key={format!("{:?}", view.of)} {ui} {view} />
        </details>
    }
}

fn change(ui: &Ui, of: &ConfigTarget, row: &ConfigRow) -> Html {
    // The key keeps one item's input from showing up in the panel of the next.
    let (key, of, name) = (format!("{of:?} {}", row.name), of.clone(), row.name.clone());
    let submission =
        move |fields: FormFields| Some(Submission::Configure { of: of.clone(), name: name.clone(), value: fields.text("value").into() });
    html! {
        <CommandForm {key} {ui} class="config" {submission}>
            <label>
                <code>{ &*row.name }</code>
                <input class="mono" name="value" autocomplete="off" spellcheck="false" ~defaultValue={&*row.value} />
            </label>
            <button class="button">{ ui.translate(Word::Change) }</button>
            <span class="dim">
                if !row.is_set {
                    { ui.translate(Word::Default) }{ " · " }
                }
                { describe_config_effect(ui.lang, row.effect) }
            </span>
        </CommandForm>
    }
}

/// A form for setting a config that has no row. It shows the effect of the change as soon as a valid name is entered.
#[function_component]
fn OtherConfigForm(ViewProps { ui, view }: &ViewProps<ConfigView>) -> Html {
    let name = use_state(String::new);
    let of = view.of.clone();
    let submission = move |fields: FormFields| {
        Some(Submission::Configure { of: of.clone(), name: fields.non_empty("name")?, value: fields.text("value").into() })
    };
    let typed = name.clone();
    let on_edit = move |fields: FormFields| typed.set(fields.text("name"));
    html! {
        <CommandForm {ui} class="config" {submission} {on_edit}>
            <label>
                <span class="visually-hidden">{ ui.translate(Word::ConfigName) }</span>
                <input
                    class="mono"
                    name="name"
                    list="config-names"
                    autocomplete="off"
                    autocapitalize="off"
                    spellcheck="false"
                    required=true
                    placeholder={ui.translate(Word::ConfigName)}
                />
            </label>
            <label>
                <span class="visually-hidden">{ ui.translate(Word::Value) }</span>
                <input class="mono" name="value" autocomplete="off" spellcheck="false" placeholder={ui.translate(Word::Value)} />
            </label>
            <button class="button">{ ui.translate(Word::Change) }</button>
            if view.known.contains(&name.as_str()) {
                <span class="dim">{ describe_config_effect(ui.lang, effect(&view.of, &name)) }</span>
            }
            <datalist id="config-names">{ for view.known.iter().map(|name| html! { <option value={*name} /> }) }</datalist>
        </CommandForm>
    }
}
