//! A consumer group's panel: its state, and what each member reads.

use super::pieces::{broker_button, labelled_value, select_button};
use crate::app::stage::group_card::{consumer_selection, positions_table};
use crate::app::stage::pieces::client_name;
use crate::app::ui::{Ui, description_entry};
use kafka_playground::scene::view::{ConsumerView, GroupView};
use kafka_playground::text::{Word, group_state_label};
use yew::prelude::*;

/// The most members that the panel lists. The simulated members of a larger group are shown only in the group's inside view.
const MAX_LISTED_MEMBERS: usize = 12;

pub(super) fn panel(ui: &Ui, group: &GroupView, notes: Html) -> Html {
    let coordinator = group.coordinator.map_or_else(|| html! { "–" }, |id| broker_button(ui, id));
    html! {
        <>
            { ui.selection_header(ui.translate(Word::Group), &group.name, true) }
            <p><b>{ ui.translate(group_state_label(group.state)) }</b></p>
            <dl class="figures">
                { labelled_value(ui.translate(Word::Generation), group.generation) }
                { description_entry("coordinator", coordinator) }
            </dl>
            { notes }
            for member in group.members.iter().filter(|member| member.is_outside || group.members.len() <= MAX_LISTED_MEMBERS) {
                { member_reads(ui, member, &group.name) }
            }
        </>
    }
}

fn member_reads(ui: &Ui, member: &ConsumerView, group: &str) -> Html {
    html! {
        <>
            <h3>{ select_button(ui, consumer_selection(member), "", client_name(&member.name, group)) }</h3>
            { positions_table(ui, &member.positions) }
        </>
    }
}
