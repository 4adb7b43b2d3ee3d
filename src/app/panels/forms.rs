//! Forms that send records and add clients, topics or brokers. Each form produces one scenario command.

use crate::app::act::{Act, MainView, RailPage, Submission};
use crate::app::panels::client_configs::{CONSUMER_SETTINGS, PRODUCER_SETTINGS, changed_settings, more_settings};
use crate::app::ui::form::CommandForm;
use crate::app::ui::{FormFields, Ui, ViewProps, choice_field, choice_option, number_field, text_field};
use kafka_playground::kafka::config::Scope;
use kafka_playground::language::command::{Command, Placement, Rate, SendSpec, SubscriptionSpec};
use kafka_playground::scene::view::ClusterView;
use kafka_playground::sim::{MILLISECOND, Micros, SECOND};
use kafka_playground::text::Word;
use kafka_playground::world::World;
use std::rc::Rc;
use yew::prelude::*;

/// A topic that the user can select in a form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TopicChoice {
    pub(crate) name: Rc<str>,
    pub(crate) partitions: i32,
}

/// The cluster data that the forms need. Each `next_…` field is an id or name that is still unused.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct FormsView {
    pub(crate) topics: Vec<TopicChoice>,
    pub(crate) producers: Vec<Rc<str>>,
    pub(crate) brokers: i32,
    pub(crate) next_broker: i32,
    pub(crate) next_producer: Rc<str>,
    pub(crate) next_consumer: Rc<str>,
    pub(crate) next_topic: Rc<str>,
}

/// Builds the `FormsView` from the current cluster.
pub(crate) fn build_forms_view(world: &World, view: &ClusterView) -> FormsView {
    let free = |prefix: &str, is_taken: &dyn Fn(&str) -> bool| -> Rc<str> {
        (1..).map(|number| format!("{prefix}{number}")).find(|name| !is_taken(name)).unwrap_or_default().into()
    };
    let is_client = |name: &str| world.client(name).is_some_and(|node| world.is_up(node));
    let is_topic = |name: &str| view.topics.iter().any(|topic| &*topic.name == name);
    FormsView {
        topics: view.topics.iter().map(|t| TopicChoice { name: t.name.clone(), partitions: t.partitions.len() as i32 }).collect(),
        producers: view.producers.iter().filter(|p| p.up).map(|p| p.name.clone()).collect(),
        brokers: view.brokers.len() as i32,
        next_broker: view.brokers.iter().map(|b| b.id).max().unwrap_or(0) + 1,
        next_producer: free("p", &is_client),
        next_consumer: free("c", &is_client),
        next_topic: free("topic", &is_topic),
    }
}

fn topic_field(ui: &Ui, view: &FormsView) -> Html {
    choice_field("topic", ui.translate(Word::Topic), view.topics.iter().map(|topic| choice_option(topic.name.clone())))
}

fn key_field(ui: &Ui) -> Html {
    text_field("key", ui.translate(Word::Key), "", false)
}

#[derive(PartialEq, Properties)]
pub(crate) struct SendFormProps {
    pub(crate) ui: Ui,
    pub(crate) view: Rc<FormsView>,
    /// The producer that sends the records, or `None` if the form lets the user choose one.
    #[prop_or_default]
    pub(crate) producer: Option<Rc<str>>,
    /// Whether the producer is currently sending at a fixed rate.
    #[prop_or_default]
    pub(crate) has_rate: bool,
    /// The outcomes of the latest records, for layouts in which no other panel shows them.
    #[prop_or_default]
    pub(crate) answer: Html,
}

#[function_component]
pub(crate) fn SendForm(props: &SendFormProps) -> Html {
    html! { <section key={props.producer.clone().unwrap_or_default()} class="forms">{ send_once(props) }{ send_at_rate(props) }</section> }
}

fn send_once(props: &SendFormProps) -> Html {
    let SendFormProps { ui, view, producer, answer, .. } = props;
    let known = producer.clone();
    let submission = move |fields: FormFields| {
        let count = fields.number("count").unwrap_or(1).clamp(1, 1_000) as u32;
        let send = SendSpec { count: (count > 1).then_some(count), ..record(&fields)? };
        Some(Submission::from(Command::Send { producer: sender(&known, &fields)?, send }))
    };
    let most = view.topics.iter().map(|topic| topic.partitions).max().unwrap_or(0);
    let by_key = (AttrValue::from(""), AttrValue::from(ui.translate(Word::AnyPartition)));
    let partitions = std::iter::once(by_key).chain((0..most).map(|partition| choice_option(partition.to_string())));
    html! {
        <CommandForm {ui} class="form" {submission}>
            <h3>{ ui.translate(Word::SendForm) }</h3>
            { sender_field(props) }
            { topic_field(ui, view) }
            { key_field(ui) }
            { text_field("value", ui.translate(Word::Value), "", false) }
            { choice_field("partition", ui.translate(Word::Partition), partitions) }
            { number_field("count", ui.translate(Word::Count), 1, 1, 1_000) }
            <button class="send-button">{ ui.translate(Word::Send) }</button>
            { answer.clone() }
        </CommandForm>
    }
}

fn send_at_rate(props: &SendFormProps) -> Html {
    let SendFormProps { ui, view, producer, has_rate, .. } = props;
    let known = producer.clone();
    let submission = move |fields: FormFields| {
        let count = fields.number("rate")?.clamp(1, 1_000) as u32;
        let rate = Rate { count, per: SECOND };
        Some(Submission::from(Command::Rate { producer: sender(&known, &fields)?, rate, send: record(&fields)? }))
    };
    let stop = producer.clone().filter(|_| *has_rate).map(|producer| ui.callback(Act::Do(Command::RateOff { producer })));
    html! {
        <CommandForm {ui} class="form" {submission}>
            <h3>{ ui.translate(Word::Rate) }</h3>
            { sender_field(props) }
            { topic_field(ui, view) }
            { key_field(ui) }
            { number_field("rate", ui.translate(Word::PerSecond), 2, 1, 1_000) }
            <div class="form-row">
                <button class="button">{ ui.translate(Word::Start) }</button>
                if let Some(onclick) = stop {
                    <button type="button" class="button" {onclick}>{ ui.translate(Word::RateStop) }</button>
                }
            </div>
        </CommandForm>
    }
}

fn sender_field(props: &SendFormProps) -> Html {
    if props.producer.is_some() {
        return html! {};
    }
    choice_field("producer", props.ui.translate(Word::Producer), props.view.producers.iter().map(|name| choice_option(name.clone())))
}

fn sender(known: &Option<Rc<str>>, fields: &FormFields) -> Option<Rc<str>> {
    known.clone().or_else(|| fields.non_empty("producer"))
}

/// Builds a `SendSpec` for one record from the form's fields.
fn record(fields: &FormFields) -> Option<SendSpec> {
    Some(SendSpec {
        size: None,
        topic: fields.non_empty("topic")?,
        partition: fields.number("partition"),
        key: fields.non_empty("key"),
        value: fields.non_empty("value"),
        count: None,
    })
}

#[function_component]
pub(crate) fn Add(ViewProps { ui, view }: &ViewProps<FormsView>) -> Html {
    html! {
        <section class="panel forms">
            { ui.panel_header(Word::AddSomething, Html::default()) }
            <div class="forms-others">
                <button type="button" class="button" onclick={ui.callback(Act::Open(RailPage::NewCluster))}>{ ui.translate(Word::NewCluster) }{ "…" }</button>
                <button type="button" class="button" onclick={ui.callback(Act::ShowView(MainView::InOut))}>{ ui.translate(Word::PasteCluster) }{ "…" }</button>
                <button type="button" class="button" onclick={ui.callback(Act::Open(RailPage::Connect))}>{ ui.translate(Word::OwnApplication) }{ "…" }</button>
            </div>
            { add_producer(ui, view) }
            { add_consumer(ui, view) }
            { add_topic(ui, view) }
            { add_partitions(ui, view) }
            { add_broker(ui, view) }
        </section>
    }
}

fn add_producer(ui: &Ui, view: &FormsView) -> Html {
    let make = |fields: &FormFields| {
        Some(Command::Producer {
            producer: fields.non_empty("name")?,
            configs: changed_settings(Scope::Producer, PRODUCER_SETTINGS, fields),
        })
    };
    let fields = html! {
        <>
            { text_field("name", ui.translate(Word::Name), &view.next_producer, true) }
            { choice_field("acks", "acks", ["all", "1", "0"].into_iter().map(choice_option)) }
            { more_settings(ui, Scope::Producer, &PRODUCER_SETTINGS[1..]) }
        </>
    };
    add(ui, Word::AddProducer, fields, make)
}

/// The choices for a consumer's processing time per record.
const PROCESSING_TIMES: [(&str, Micros); 3] = [("10ms", 10 * MILLISECOND), ("100ms", 100 * MILLISECOND), ("1s", SECOND)];

fn add_consumer(ui: &Ui, view: &FormsView) -> Html {
    let make = |fields: &FormFields| {
        let (consumer, topics, group) = (fields.non_empty("name")?, vec![fields.non_empty("topic")?], fields.non_empty("group"));
        let protocol = fields.non_empty("group.protocol");
        let mut configs = changed_settings(Scope::Consumer, CONSUMER_SETTINGS, fields);
        let is_share = protocol.as_deref() == Some("share");
        // `group.protocol` applies only to members of a consumer group.
        configs.retain(|(name, _)| **name != *"group.protocol" || group.is_some() && !is_share);
        if let Some(group) = group.clone().filter(|_| is_share) {
            // A share consumer's start offset is configured on its group.
            configs.retain(|(name, _)| **name != *"auto.offset.reset");
            return Some(Command::Share { consumer, topics, group, configs });
        }
        let process =
            fields.non_empty("process").and_then(|time| PROCESSING_TIMES.iter().find(|(name, _)| *name == &*time).map(|(_, time)| *time));
        Some(Command::Consumer { consumer, subscription: SubscriptionSpec::Topics(topics), group, process, configs })
    };
    let fields = html! {
        <>
            { text_field("name", ui.translate(Word::Name), &view.next_consumer, true) }
            { topic_field(ui, view) }
            { text_field("group", ui.translate(Word::Group), "g", false) }
            { choice_field("group.protocol", "group.protocol", ["classic", "consumer", "share"].into_iter().map(choice_option)) }
            { choice_field("auto.offset.reset", "auto.offset.reset", ["earliest", "latest", "none"].into_iter().map(choice_option)) }
            { choice_field("process", ui.translate(Word::TimePerRecord), std::iter::once("0ms").chain(PROCESSING_TIMES.map(|(name, _)| name)).map(choice_option)) }
            { more_settings(ui, Scope::Consumer, &CONSUMER_SETTINGS[2..]) }
        </>
    };
    add(ui, Word::AddConsumer, fields, make)
}

fn add_topic(ui: &Ui, view: &FormsView) -> Html {
    let make = |fields: &FormFields| {
        let placement = Placement::Automatic {
            partitions: fields.number("partitions")?,
            replication_factor: i16::try_from(fields.number("replication")?).ok()?,
        };
        let configs = fields.non_empty("min").map(|min| (Rc::from("min.insync.replicas"), min)).into_iter().collect();
        Some(Command::Topic { topic: fields.non_empty("name")?, placement, configs })
    };
    let fields = html! {
        <>
            { text_field("name", ui.translate(Word::Name), &view.next_topic, true) }
            { number_field("partitions", ui.translate(Word::Partitions), 3, 1, 50) }
            { number_field("replication", ui.translate(Word::Replication), view.brokers.clamp(1, 3), 1, view.brokers.max(1)) }
            { text_field("min", "min.insync.replicas", "", false) }
        </>
    };
    add(ui, Word::AddTopic, fields, make)
}

fn add_partitions(ui: &Ui, view: &FormsView) -> Html {
    let make = |fields: &FormFields| Some(Command::Partitions { topic: fields.non_empty("topic")?, count: fields.number("count")? });
    let grown = view.topics.first().map_or(1, |topic| topic.partitions + 1);
    let fields = html! {
        <>
            { topic_field(ui, view) }
            { number_field("count", ui.translate(Word::NewCount), grown, 1, 100) }
        </>
    };
    add(ui, Word::AddPartitions, fields, make)
}

fn add_broker(ui: &Ui, view: &FormsView) -> Html {
    let make = |fields: &FormFields| Some(Command::Broker { broker: fields.number("id")?, rack: fields.non_empty("rack") });
    let fields = html! {
        <>
            { number_field("id", "node.id", view.next_broker, 1, 999) }
            { text_field("rack", "broker.rack", "", false) }
        </>
    };
    add(ui, Word::AddBroker, fields, make)
}

/// Renders a form that, on submit, applies the command that `make` builds from its fields. Once the command is accepted,
/// the form proposes a new unused name.
fn add(ui: &Ui, title: Word, fields: Html, make: impl Fn(&FormFields) -> Option<Command> + 'static) -> Html {
    let submission = move |fields: FormFields| make(&fields).map(Submission::from);
    html! {
        <CommandForm {ui} class="form" {submission} resets=true>
            <h3>{ ui.translate(title) }</h3>
            { fields }
            <button class="button">{ ui.translate(Word::Add) }</button>
        </CommandForm>
    }
}
