//! A consumer group's panel: its state, and what each member reads.

use super::pieces::{broker, number, select};
use crate::app::stage::group_card::{consumer_selection, positions};
use crate::app::ui::{Ui, pair};
use kafka_playground::scene::view::{ConsumerView, GroupView};
use kafka_playground::text::{Word, group_state};
use yew::prelude::*;

/// In a larger group, the members are shown only in the group's expanded view.
const MAX_LISTED_MEMBERS: usize = 12;

pub(super) fn panel(ui: &Ui, group: &GroupView, notes: Html) -> Html {
    let coordinator = group.coordinator.map_or_else(|| html! { "–" }, |id| broker(ui, id));
    html! {
        <>
            { ui.heading(ui.say(Word::Group), &group.name, true) }
            <p><b>{ ui.say(group_state(group.state)) }</b></p>
            <dl class="figures">
                { number(ui.say(Word::Generation), group.generation) }
                { pair("coordinator", coordinator) }
            </dl>
            { notes }
            if group.members.len() <= MAX_LISTED_MEMBERS {
                { for group.members.iter().map(|member| member_reads(ui, member)) }
            }
        </>
    }
}

fn member_reads(ui: &Ui, member: &ConsumerView) -> Html {
    html! {
        <>
            <h3>{ select(ui, consumer_selection(member), "", html! { &*member.name }) }</h3>
            { positions(ui, &member.positions) }
        </>
    }
}
