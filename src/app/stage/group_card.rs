//! The cards of consumer groups and of standalone consumers. They show each consumer's partitions, next offsets and lag.

use super::hit::HitTarget;
use super::outside_card::{card_header, library_label};
use super::pieces::{client_kind, format_number_ranges, partition_name};
use crate::app::act::{Act, Selected};
use crate::app::ui::{Ui, XHTML, aria_bool, icon, label};
use kafka_playground::scene::layout::CardSize;
use kafka_playground::scene::view::{ConsumerView, GroupView, PositionView, RequestFailure};
use kafka_playground::text::outside::member_count_label;
use kafka_playground::text::{Word, group_state_label, lag_aria_label, unread_records_label};
use std::rc::Rc;
use yew::prelude::*;

#[derive(PartialEq, Properties)]
pub(super) struct GroupCardProps {
    pub(super) ui: Ui,
    pub(super) view: Rc<GroupView>,
    /// The level of detail for the members' cards.
    pub(super) card: CardSize,
    pub(super) selected: Option<Selected>,
}

#[function_component]
pub(super) fn GroupCard(props: &GroupCardProps) -> Html {
    let GroupCardProps { ui, view, card, selected } = props;
    let is_rebalancing = view.is_rebalancing();
    let group = Selected::Group(view.name.clone());
    let is_selected = *selected == Some(group.clone());
    let name = html! {
        <button type="button" class="client-name" title={view.name.to_string()} aria-pressed={aria_bool(is_selected)} onclick={ui.select_callback(group, is_selected)}>
            if *card != CardSize::Line {
                { ui.translate(Word::Group) }{ " " }
            }
            <span class="mono">{ &*view.name }</span>
        </button>
    };
    // The card says only "rebalancing". Kafka's exact name for the state is shown in the group's panel, which has more room.
    let state = if is_rebalancing { Word::Rebalances } else { group_state_label(view.state) };
    let members = html! {
        for member in &view.members {
            { consumer_card(ui, member, *card, *selected == Some(consumer_selection(member)), is_rebalancing) }
        }
    };
    if *card == CardSize::Line {
        return html! { <div xmlns={XHTML} class="group-line">{ name }{ members }</div> };
    }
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
                <p class="group-missing">{ format!("{}: {}", ui.translate(Word::Waiting), view.missing.join(", ")) }</p>
            }
        </div>
    }
}

/// Returns the item that a click on a consumer's card selects.
pub(crate) fn consumer_selection(consumer: &ConsumerView) -> Selected {
    if consumer.is_outside { Selected::Outside(consumer.node) } else { Selected::Consumer(consumer.node) }
}

/// Renders one consumer's card, in a group or on its own.
pub(super) fn consumer_card(ui: &Ui, view: &ConsumerView, card: CardSize, is_selected: bool, is_rebalancing: bool) -> Html {
    let select = ui.callback(Act::Select(Some(consumer_selection(view))));
    let name = html! {
        <button type="button" class="client-name" title={view.name.to_string()} aria-pressed={aria_bool(is_selected)} onclick={select}>{ &*view.name }</button>
    };
    let is_fading = is_rebalancing || view.missing;
    let state = classes!(
        view.is_outside.then_some("outside"),
        is_selected.then_some("is-selected"),
        (!view.up).then_some("is-off"),
        is_fading.then_some("is-fading")
    );
    let hit = if view.is_outside { HitTarget::Outside(view.node) } else { HitTarget::Consumer(view.node) }.to_string();
    if card == CardSize::Full {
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
            </div>
        };
    }
    let total: i64 = view.positions.iter().map(|position| position.lag).sum();
    html! {
        <div xmlns={XHTML} class={classes!("consumer-line", state)} data-hit={hit}>
            if view.is_outside {
                { icon("plug") }
            } else {
                { client_kind(ui.translate(Word::Consumer), &view.name) }
            }
            { name }
            <span class="num dim consumer-line-reads">{ ui.translate(Word::Reads) }{ " " }{ partition_numbers(&view.positions) }</span>
            if total > 0 {
                { lag(ui, total) }
            }
        </div>
    }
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

/// Formats partition numbers with consecutive numbers as ranges: `0, 1` or `0–3`.
fn partition_numbers(list: &[PositionView]) -> String {
    if list.is_empty() {
        "∅".to_owned()
    } else {
        format_number_ranges(list.iter().map(|position| position.partition.partition), usize::MAX)
    }
}
