//! The selection panel, which dispatches on the kind of the selected item to read and render its data.

use super::broker::{self, BrokerPanel};
use super::config::{self, ConfigView, Configs};
use super::controller::{self, ControllerPanel};
use super::link::{self, LinkPanel};
use super::message::{self, InFlight, MessagePanel};
use super::outside::{self, OutsidePanel};
use super::partition::{self, PartitionPanel};
use super::record::{self, RecordPanel};
use super::{client, group, topic};
use crate::app::act::{Act, Selected};
use crate::app::panels::alternatives;
use crate::app::panels::forms::FormsView;
use crate::app::stage::inside::can_open;
use crate::app::stage::inside::crew::other_groups;
use crate::app::stage::racks::side::SideView;
use crate::app::stage::why::{Line, chain};
use crate::app::ui::still::{has, use_still};
use crate::app::ui::{Ui, explained, rich};
use kafka_playground::lab::Lab;
use kafka_playground::lab::why::Question;
use kafka_playground::scene::summary::Summary;
use kafka_playground::scene::view::{ClusterView, ConsumerView, GroupView, ProducerView, TopicView};
use kafka_playground::scene::waiting::{self, Waiting};
use kafka_playground::text::twin::letter_of;
use kafka_playground::text::{self, Lang, Rich, Word};
use kafka_playground::world::account::Client;
use std::rc::Rc;
use web_sys::Element;
use yew::prelude::*;

/// The panel data that is specific to the kind of the selected item.
#[derive(Debug, Default, PartialEq)]
pub(crate) enum Panel {
    Broker(BrokerPanel),
    Controller(ControllerPanel),
    Partition(PartitionPanel),
    Topic(TopicView),
    Record(RecordPanel),
    Producer(Rc<ProducerView>),
    /// A consumer, its group, and the other groups that it could move to.
    Consumer(ConsumerView, Option<Rc<str>>, Vec<Rc<str>>),
    Outside(OutsidePanel),
    Group(Rc<GroupView>),
    Link(LinkPanel),
    Message(MessagePanel),
    /// Only a chain of causes is shown.
    Why,
    /// Nothing is selected, or the selected item doesn't exist at this instant.
    #[default]
    Nothing,
}

#[derive(Debug, Default, PartialEq)]
pub(crate) struct SelectionView {
    thing: Option<Selected>,
    panel: Panel,
    /// The selected item, if it has an inside view that isn't open yet.
    opens: Option<Selected>,
    configs: Option<Rc<ConfigView>>,
    /// Sentences on what the selected item is waiting for.
    waits: Vec<Rich>,
    /// A sentence on records that a group processed twice, and the number of the fact that shows it.
    again: Option<(Rich, u64)>,
    /// The messages in flight that involve the selected item, listed so that they can be reached by keyboard.
    in_flight: Vec<InFlight>,
    /// Whether the selected item is a lost record and the run can be repeated with other settings.
    offers_comparison: bool,
}

impl SelectionView {
    /// Adapts the view for a twin by removing the actions, which would apply to the main run: only that run accepts commands.
    pub(super) fn of_twin(mut self) -> SelectionView {
        (self.opens, self.offers_comparison) = (None, false);
        if let Panel::Message(message) = &mut self.panel {
            message.in_hand = None;
        }
        self
    }
}

pub(crate) fn read(
    lang: Lang,
    lab: &Lab,
    cluster: &ClusterView,
    selected: Option<&Selected>,
    opened: Option<&Selected>,
    account: &mut Summary,
) -> SelectionView {
    let world = lab.world();
    let panel = selected.and_then(|selected| read_panel(lang, lab, cluster, selected)).unwrap_or_default();
    let configs = match &panel {
        Panel::Broker(panel) => Some(config::of_broker(world, panel.id())),
        Panel::Controller(_) => Some(config::of_brokers(world)),
        Panel::Topic(topic) => Some(config::of_topic(world, &topic.name)),
        Panel::Producer(producer) => config::of_producer(world, producer.node),
        Panel::Consumer(consumer, ..) => config::of_consumer(world, consumer.node),
        _ => None,
    };
    let waits = match selected {
        Some(Selected::Partition(partition) | Selected::Record(partition, _)) => waiting::partition(world, cluster, partition),
        Some(Selected::Producer(node)) => waiting::producer(world, cluster, *node),
        Some(Selected::Consumer(node)) => waiting::consumer(world, cluster, *node),
        Some(Selected::Outside(node) | Selected::Why(Question::Ack(node))) => waiting::outside(world, cluster, *node),
        Some(Selected::Why(Question::Send(record))) => waiting::record(world, cluster, *record),
        Some(Selected::Why(Question::Partition(partition) | Question::Refusal(partition))) => waiting::partition(world, cluster, partition),
        _ => Vec::new(),
    };
    // A partition's panel already has a note about the missing leader, with an action.
    let is_told = |one: &&Waiting| matches!(panel, Panel::Partition(_)) && matches!(one, Waiting::Leader { .. });
    let waits = waits.iter().filter(|one| !is_told(one)).map(|one| text::waiting(lang, one)).collect();
    let reader = match &panel {
        Panel::Consumer(consumer, Some(_), _) => Some(Client::Consumer(consumer.node)),
        Panel::Group(group) => Some(Client::Group(group.name.clone())),
        _ => None,
    };
    let again = reader.and_then(|reader| account.follow(lab, 0)?.client(&reader)?.again.clone());
    let again = again.map(|again| (text::members::again(lang, &again, |node| world.name(node)), again.fact));
    let opens = selected.filter(|thing| panel != Panel::Nothing && opened != Some(thing) && can_open(world, thing)).cloned();
    let question = match selected {
        Some(Selected::Record(partition, position)) => Some(Question::Record(partition.clone(), *position)),
        Some(Selected::Why(question)) => Some(question.clone().settled(world)),
        _ => None,
    };
    let is_lost = matches!(question, Some(Question::Record(partition, position)) if world.ledger.fate(&partition, position).lost);
    SelectionView {
        offers_comparison: is_lost && !cluster.has_outside(),
        thing: selected.cloned(),
        panel,
        opens,
        configs: configs.map(Rc::new),
        waits,
        again,
        in_flight: message::in_flight(world, selected),
    }
}

fn read_panel(lang: Lang, lab: &Lab, cluster: &ClusterView, selected: &Selected) -> Option<Panel> {
    let world = lab.world();
    Some(match selected {
        Selected::Broker(id) => Panel::Broker(broker::read(lang, world, cluster, *id)?),
        Selected::Controller(id) => Panel::Controller(controller::read(lang, lab, cluster, *id)?),
        Selected::Partition(partition) => Panel::Partition(partition::read(lang, world, cluster, partition)?),
        Selected::Topic(name) => Panel::Topic(cluster.topics.iter().find(|topic| topic.name == *name)?.clone()),
        Selected::Record(partition, position) => Panel::Record(record::read(lab, cluster, partition, *position)?),
        Selected::Producer(node) => Panel::Producer(cluster.producer(*node)?.clone()),
        Selected::Consumer(node) => {
            let group = world.consumer(*node).and_then(|consumer| consumer.group.clone());
            let others = group.as_ref().map(|group| other_groups(world, group)).unwrap_or_default();
            let group = group.or_else(|| world.share_consumer(*node).map(|share| share.group.clone()));
            Panel::Consumer(cluster.consumer(*node)?.clone(), group, others)
        }
        Selected::Outside(node) => Panel::Outside(outside::read(lab, cluster, *node)?),
        Selected::Group(name) => Panel::Group(cluster.groups.iter().find(|group| group.name == *name)?.clone()),
        Selected::Link(from, to) => Panel::Link(link::read(world, cluster, *from, *to)),
        Selected::Message(id) => Panel::Message(message::read(world, *id)?),
        Selected::Why(_) => Panel::Why,
    })
}

#[derive(PartialEq, Properties)]
pub(crate) struct SelectionProps {
    pub(crate) ui: Ui,
    /// If two runs are shown side by side, the run that the panel describes.
    pub(crate) side: Option<Rc<SideView>>,
    pub(crate) view: Rc<SelectionView>,
    /// The chain of causes for the selected item.
    pub(crate) why: Rc<Vec<Line>>,
    pub(crate) forms: Rc<FormsView>,
}

#[function_component]
pub(crate) fn Selection(props: &SelectionProps) -> Html {
    let SelectionProps { ui, side, view: newest, why: newest_why, forms } = props;
    let place = use_node_ref();
    // Freeze the content while the pointer is over a form or the message list, so that the target doesn't move.
    let is_used = |panel: &Element| has(panel, "form:hover, .flights:hover");
    let now = (newest.clone(), newest_why.clone(), forms.clone());
    let (view, why, forms) = &use_still(&place, &now, is_used, |(shown, ..)| shown.thing != newest.thing);
    // For clients, the notes go above the fault buttons.
    let is_client = matches!(view.panel, Panel::Producer(_) | Panel::Consumer(..) | Panel::Outside(_) | Panel::Group(_));
    let notes = notes(ui, view);
    let panel = match &view.panel {
        Panel::Broker(panel) => broker::panel(ui, panel),
        Panel::Controller(panel) => controller::panel(ui, panel),
        Panel::Partition(panel) => partition::panel(ui, panel),
        Panel::Topic(topic) => topic::panel(ui, topic),
        Panel::Record(panel) => record::panel(ui, panel),
        Panel::Producer(producer) => {
            // Use the latest outcomes even while frozen: more outcomes don't make the list taller.
            let now = if let Panel::Producer(now) = &newest.panel { now } else { producer };
            client::producer(ui, producer, &now.outcomes, forms, notes.clone())
        }
        Panel::Consumer(consumer, group, others) => client::consumer(ui, consumer, group.as_ref(), others, notes.clone()),
        Panel::Outside(panel) => {
            let heading = if panel.waits() { Word::WhyNoAck } else { Word::Why };
            let chain = html! { if !why.is_empty() { <><h3>{ ui.say(heading) }</h3>{ chain(ui, why) }</> } };
            outside::panel(ui, panel, html! { <>{ chain }{ notes.clone() }</> })
        }
        Panel::Group(group) => group::panel(ui, group, notes.clone()),
        Panel::Link(panel) => link::panel(ui, panel),
        Panel::Message(panel) => message::panel(ui, panel),
        Panel::Why => ui.heading("", ui.say(Word::Why), false),
        Panel::Nothing if matches!(view.thing, Some(Selected::Message(_))) => html! {
            <>{ ui.heading("", ui.say(Word::Message), false) }<p class="dim">{ ui.say(Word::MessageGone) }</p></>
        },
        // The item doesn't exist at this instant, but its chain of causes is still shown.
        Panel::Nothing if !why.is_empty() => ui.heading("", ui.say(Word::Why), false),
        Panel::Nothing => html! { <p class="dim">{ ui.say(Word::NothingSelected) }</p> },
    };
    html! {
        <section ref={place} class="panel selection" aria-label={ui.say(Word::Selected)}>
            if let Some(side) = side {
                <p class="selection-side"><b class="run-letter">{ letter_of(side.side) }</b><span>{ rich(&side.title) }</span></p>
            }
            if let Some(thing) = &view.opens {
                <button type="button" class="button selection-open" onclick={ui.act(Act::OpenInside(Some(thing.clone())))}>
                    { ui.say(Word::Open) }{ " " }<kbd aria-hidden="true">{ "Enter" }</kbd>
                </button>
            }
            { panel }
            if view.offers_comparison {
                { alternatives::entry(ui) }
            }
            if !why.is_empty() && !matches!(view.panel, Panel::Outside(_)) {
                if !matches!(view.panel, Panel::Why | Panel::Nothing) || matches!(view.thing, Some(Selected::Message(_))) {
                    <h3>{ ui.say(Word::Why) }</h3>
                }
                { chain(ui, why) }
            }
            if !is_client {
                { notes }
            }
            if let Some(configs) = &view.configs {
                <Configs {ui} view={configs} />
            }
            { message::list(ui, &view.in_flight) }
        </section>
    }
}

/// Renders notes on records that were processed twice and on what the selected item is waiting for.
fn notes(ui: &Ui, view: &SelectionView) -> Html {
    html! {
        <>
            if let Some((words, fact)) = &view.again {
                <div class="note">
                    <b>{ ui.say(Word::WorkTwice) }</b>
                    <p>{ rich(words) }</p>
                    <button type="button" class="text-button bordered" onclick={ui.act(Act::Select(Some(Selected::Why(Question::Fact(*fact)))))}>
                        { ui.say(Word::SeeHow) }
                    </button>
                </div>
            }
            if !view.waits.is_empty() {
                <div class="note">
                    <b>{ ui.say(Word::WaitsFor) }</b>
                    { for view.waits.iter().map(|one| html! { <p>{ explained(one) }</p> }) }
                </div>
            }
        </>
    }
}
