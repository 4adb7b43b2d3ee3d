//! The most important producer and consumer settings, with Kafka's names and defaults.

use crate::app::ui::{FormFields, Ui, choice_field, choice_option, text_field};
use kafka_playground::kafka::config::{Config, ConfigType, Configs, Scope, ValidValues, lookup};
use kafka_playground::text::Word;
use std::rc::Rc;
use yew::prelude::*;

pub(crate) const PRODUCER_SETTINGS: &[&str] = &[
    "acks",
    "linger.ms",
    "batch.size",
    "enable.idempotence",
    "transactional.id",
    "retries",
    "delivery.timeout.ms",
    "request.timeout.ms",
    "max.in.flight.requests.per.connection",
    "partitioner.class",
];
pub(crate) const CONSUMER_SETTINGS: &[&str] = &[
    "group.protocol",
    "auto.offset.reset",
    "isolation.level",
    "max.poll.interval.ms",
    "max.poll.records",
    "session.timeout.ms",
    "heartbeat.interval.ms",
    "enable.auto.commit",
    "auto.commit.interval.ms",
    "partition.assignment.strategy",
    "group.instance.id",
    "fetch.min.bytes",
];

/// Renders a collapsible section with a field for each setting, filled with its default.
pub(super) fn more_settings(ui: &Ui, scope: Scope, names: &[&'static str]) -> Html {
    html! {
        <details class="form-more">
            <summary>{ ui.translate(Word::MoreSettings) }</summary>
            <div class="form">{ for names.iter().map(|name| field(scope, name)) }</div>
        </details>
    }
}

fn field(scope: Scope, name: &'static str) -> Html {
    let config = Config::defaults(scope);
    let default = config.get(name).unwrap_or_default();
    let choices = match lookup(scope, name).map(|key| (key.kind, &key.valid)) {
        Some((ConfigType::Boolean, _)) => "true,false",
        Some((ConfigType::String, ValidValues::OneOf(choices) | ValidValues::OneOfAnyCase(choices))) => &**choices,
        _ => return text_field(name, name, default, false),
    };
    let others = choices.split(',').filter(|choice| *choice != default);
    choice_field(name, name, [default].into_iter().chain(others).map(|choice| choice_option(choice.to_owned())))
}

/// The settings whose field values differ from the defaults.
pub(super) fn changed_settings(scope: Scope, names: &[&'static str], fields: &FormFields) -> Configs {
    let defaults = Config::defaults(scope);
    let given = names.iter().filter_map(|name| Some((Rc::from(*name), fields.non_empty(name)?)));
    given.filter(|(name, value): &(Rc<str>, Rc<str>)| defaults.get(name) != Some(&**value)).collect()
}
