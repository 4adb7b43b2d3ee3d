//! The cards of consumer groups and of standalone consumers. They show each consumer's partitions, next offsets and lag.

use super::hit::HitTarget;
use super::outside_card::{card_header, library_label};
use super::pieces::{client_kind, client_name, format_number_ranges, long_name, partition_name};
use crate::app::act::{Act, RailPage, Selected};
use crate::app::ui::{Ui, XHTML, aria_bool, icon, label};
use kafka_playground::kafka::group::state::GroupState;
use kafka_playground::scene::layout::CardSize;
use kafka_playground::scene::names::client_label;
use kafka_playground::scene::view::{ConsumerView, GroupView, PositionView, RequestFailure};
use kafka_playground::text::members::failure_labels;
use kafka_playground::text::outside::{member_count_label, more_label};
use kafka_playground::text::{Word, group_state_label, lag_aria_label, unread_records_label};
use std::rc::Rc;
use yew::prelude::*;

/// A longer list of topics and partitions is reduced to one topic and the number of the others.
const MAX_TOPIC_LIST_CHARS: usize = 24;
const MAX_VALUE_CHARS: usize = 200;

/// How the members of a box are drawn.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct MemberStyle {
    pub(super) card: CardSize,
    /// How many members have a card of their own. The others are counted.
    pub(super) listed: usize,
    /// Whether a compact card has a second line that names its topics.
    pub(super) names_topics: bool,
}

#[derive(PartialEq, Properties)]
pub(super) struct GroupCardProps {
    pub(super) ui: Ui,
    pub(super) view: Rc<GroupView>,
    pub(super) cards: MemberStyle,
    pub(super) selected: Option<Selected>,
}

#[function_component]
pub(super) fn GroupCard(props: &GroupCardProps) -> Html {
    let GroupCardProps { ui, view, cards: style, selected } = props;
    let card = &style.card;
    let is_rebalancing = view.is_rebalancing();
    let group = Selected::Group(view.name.clone());
    let is_selected = *selected == Some(group.clone());
    let name = html! {
        <button type="button" class="client-name" title={view.name.to_string()} aria-pressed={aria_bool(is_selected)} onclick={ui.select_callback(group, is_selected)}>
            if *card != CardSize::Line {
                { ui.translate(Word::Group) }{ " " }
            }
            // The label of any other state leaves too little room for both ends of a name.
            <span class="mono">if view.state == Some(GroupState::Stable) || style.listed == 0 { { long_name(&view.name) } } else { { &*view.name } }</span>
        </button>
    };
    // The card says only "rebalancing". Kafka's exact name for the state is shown in the group's panel, which has more room.
    let state = if is_rebalancing { Word::Rebalances } else { group_state_label(view.state) };
    let members = member_cards(ui, &view.members, Some(view), *style, selected);
    if *card == CardSize::Line {
        return html! { <div xmlns={XHTML} class={classes!("group-line", (style.listed == 0).then_some("is-counted"))}>{ name }{ members }</div> };
    }
    let missing: Vec<String> = view.missing.iter().map(|name| short_name(name, &view.name)).collect();
    html! {
        <div xmlns={XHTML}>
            <div class="group-head">
                { name }
                <span class={if is_rebalancing { "warn" } else if state == Word::Stable { "dim detail" } else { "dim" }}>{ ui.translate(state) }</span>
            </div>
            if *card == CardSize::Full {
                { members }
            } else {
                <div class="group-members">{ members }</div>
            }
            if view.unread > 0 {
                <p class="group-missing">{ unread_records_label(ui.lang, view.unread) }</p>
            }
            if !view.missing.is_empty() {
                <p class="group-missing is-list" title={view.missing.join(", ")}>
                    { format!("{}: {}", ui.translate(Word::Waiting), missing.join(", ")) }
                </p>
            }
        </div>
    }
}

/// Renders the box of the consumers that have no group.
pub(super) fn ungrouped_card(ui: &Ui, consumers: &[ConsumerView], style: MemberStyle, selected: &Option<Selected>) -> Html {
    let (name, members) =
        (html! { <span class="dim">{ ui.translate(Word::NoGroup) }</span> }, member_cards(ui, consumers, None, style, selected));
    match style.card {
        CardSize::Line if style.listed == 0 => html! { <div class="group-line is-counted">{ name }{ members }</div> },
        CardSize::Line => html! { <div class="group-line">{ members }</div> },
        CardSize::Short => html! { <><div class="group-head">{ name }</div><div class="group-members">{ members }</div></> },
        CardSize::Full => html! { <><div class="group-head">{ name }</div>{ members }</> },
    }
}

/// Renders the cards of the first members, and a button that counts the others with their lag and opens a list of them.
fn member_cards(ui: &Ui, members: &[ConsumerView], group: Option<&GroupView>, style: MemberStyle, selected: &Option<Selected>) -> Html {
    let (listed, others) = members.split_at(style.listed.min(members.len()));
    let list = group.map_or(Act::Open(RailPage::Clients), |group| Act::Select(Some(Selected::Group(group.name.clone()))));
    let count = match others {
        [only] if listed.is_empty() => client_name(&only.name, group.map_or("", |group| &group.name)),
        _ if listed.is_empty() => html! { member_count_label(ui.lang, others.len()).unwrap_or_default() },
        _ => html! { more_label(ui.lang, others.len()) },
    };
    let total: i64 = others.iter().map(ConsumerView::lag).sum();
    html! {
        <>
            for member in listed {
                { consumer_card(ui, member, group, style, *selected == Some(consumer_selection(member))) }
            }
            if !others.is_empty() {
                <button type="button" class="more-clients" onclick={ui.callback(list)}>
                    { count }
                    if total > 0 {
                        { lag(ui, total) }
                    }
                </button>
            }
        </>
    }
}

/// Returns the item that a click on a consumer's card selects.
pub(crate) fn consumer_selection(consumer: &ConsumerView) -> Selected {
    if consumer.is_outside { Selected::Outside(consumer.node) } else { Selected::Consumer(consumer.node) }
}

/// Renders one consumer's card, in a group or on its own.
fn consumer_card(ui: &Ui, view: &ConsumerView, group: Option<&GroupView>, style: MemberStyle, is_selected: bool) -> Html {
    let select = ui.callback(Act::Select(Some(consumer_selection(view))));
    let name = html! {
        <button type="button" class="client-name" title={view.name.to_string()} aria-pressed={aria_bool(is_selected)} onclick={select}>
            { client_name(&view.name, group.map_or("", |group| &group.name)) }
        </button>
    };
    let is_fading = group.is_some_and(GroupView::is_rebalancing) || view.missing;
    let state = classes!(
        view.is_outside.then_some("outside"),
        is_selected.then_some("is-selected"),
        (!view.up).then_some("is-off"),
        is_fading.then_some("is-fading")
    );
    let hit = if view.is_outside { HitTarget::Outside(view.node) } else { HitTarget::Consumer(view.node) }.to_string();
    if style.card == CardSize::Full {
        return html! {
            <div xmlns={XHTML} class={classes!("client-card", "consumer", state)} data-hit={hit}>
                if view.is_outside {
                    { card_header(ui, name, if view.up { member_count_label(ui.lang, view.members) } else { Some(ui.translate(Word::Ended).to_owned()) }) }
                    { library_label(&view.library) }
                } else {
                    <div class="client-head">
                        { client_kind(ui.translate(Word::Consumer), &view.name) }{ name }
                        if !view.up {
                            <span class="client-state bad">{ ui.translate(Word::Down) }</span>
                        }
                    </div>
                }
                { positions_table(ui, &view.positions) }
                { last_value(view) }
                { failed_record(ui, view, style.card) }
            </div>
        };
    }
    let total = view.lag();
    html! {
        <div xmlns={XHTML} class={classes!("consumer-line", style.names_topics.then_some("has-topics"), state)} data-hit={hit}>
            if view.is_outside {
                { icon("plug") }
            } else {
                { client_kind(ui.translate(Word::Consumer), &view.name) }
            }
            { name }
            { failed_record(ui, view, style.card).or_else(|| last_value(view)).unwrap_or_else(|| partition_summary(ui, view, style.names_topics)) }
            if total > 0 {
                { lag(ui, total) }
            }
        </div>
    }
}

/// Renders the record on which the application has failed, and what becomes of it.
fn failed_record(ui: &Ui, view: &ConsumerView, card: CardSize) -> Option<Html> {
    let failure = view.failure.as_ref()?;
    let [failed, next] = failure_labels(ui.lang, failure);
    let title = format!("{}: {failed}, {next}", failure.partition);
    let failed = if card == CardSize::Full { failed } else { format!("✕{}", failure.attempts) };
    Some(
        html! { <span class="consumer-failure" data-failed={failure.attempts.to_string()} {title}><b>{ failed }</b>{ " " }<span>{ next }</span></span> },
    )
}

fn last_value(view: &ConsumerView) -> Option<Html> {
    let value = String::from_iter(view.last_value.as_ref()?.chars().take(MAX_VALUE_CHARS));
    Some(html! { <q class="consumer-value" title={value.clone()}>{ value }</q> })
}

/// Renders a consumer's partitions with their next offsets and lag, as a small table.
pub(crate) fn positions_table(ui: &Ui, list: &[PositionView]) -> Html {
    if list.is_empty() {
        return html! { <p class="dim">{ ui.translate(Word::NoPartition) }</p> };
    }
    html! {
        <table class="positions">
            <thead>
                <tr>
                    <th scope="col">{ ui.translate(Word::Reads) }</th>
                    <th scope="col"><span class="detail">{ ui.translate(Word::Next) }</span></th>
                    <th scope="col"><span class="detail">{ label(ui.translate(Word::Lag)) }</span></th>
                </tr>
            </thead>
            <tbody>
                for position in list {
                    <tr>
                        <td>{ partition_name(&position.partition, "") }</td>
                        if let Some(failed) = &position.failed {
                            <td class="bad" colspan="2">{ failure(ui, failed) }</td>
                        } else if position.has_stopped {
                            <td class="dim" colspan="2" title={ui.translate(Word::StoppedReadingWhy)}>{ ui.translate(Word::StoppedReading) }</td>
                        } else {
                            <td class="num"><span class="detail">{ position.next.map_or_else(|| "–".to_owned(), |next| next.to_string()) }</span></td>
                            <td>{ lag(ui, position.lag) }</td>
                        }
                    </tr>
                }
            </tbody>
        </table>
    }
}

fn failure(ui: &Ui, failed: &RequestFailure) -> Html {
    match failed {
        RequestFailure::Error(name) => html! { <code>{ &**name }</code> },
        RequestFailure::Ended => html! { <span title={ui.translate(Word::NoAnswerWhy)}>{ ui.translate(Word::NoAnswer) }</span> },
    }
}

/// Renders a lag as a record symbol and the number of records.
fn lag(ui: &Ui, records: i64) -> Html {
    html! {
        <span class={classes!("lag", (records == 0).then_some("detail"))} role="img" aria-label={lag_aria_label(ui.lang, records)}>
            if records > 0 {
                <i />
            }
            <b>{ records }</b>
        </span>
    }
}

/// Renders a consumer's partitions on one line: `reads 0–3`, or with `names_topics`, `orders 0, 2 · payments 1`.
fn partition_summary(ui: &Ui, view: &ConsumerView, names_topics: bool) -> Html {
    let topics = view.partitions_by_topic();
    let ranges = |numbers: &[i32]| format_number_ranges(numbers.iter().copied(), usize::MAX);
    let list = topics.iter().map(|(topic, numbers)| format!("{topic} {}", ranges(numbers))).collect::<Vec<_>>().join(" · ");
    // The shortest name is the most likely to fit, and is rarely that of a generated topic.
    let summary = match topics.iter().min_by_key(|(topic, _)| topic.len()) {
        None if !view.positions.is_empty() => html! { ui.translate(Word::StoppedReading) },
        None => html! { format!("{} ∅", ui.translate(Word::Reads)) },
        Some((_, numbers)) if !names_topics => html! { format!("{} {}", ui.translate(Word::Reads), ranges(numbers)) },
        Some(_) if list.len() <= MAX_TOPIC_LIST_CHARS => html! { &list },
        Some((topic, numbers)) => {
            let others = if topics.len() > 1 { format!(" · +{}", topics.len() - 1) } else { String::new() };
            html! { <span class="partition-name"><span>{ long_name(topic) }</span>{ format!("\u{a0}{}{others}", ranges(numbers)) }</span> }
        }
    };
    html! { <span class="num dim consumer-line-reads" title={list}>{ summary }</span> }
}

/// A member's name as its card shows it.
fn short_name(name: &str, group: &str) -> String {
    let (start, end) = client_label(name, group);
    start + &end
}
