//! The card of an external application. It shows the client library, the time since the last acknowledged write, and the outcomes of the
//! latest writes. It has no Send button, because the page can't send on the application's behalf.

use super::hit::HitTarget;
use super::pieces::long_name;
use super::producer_card::outcome_row;
use crate::app::act::Selected;
use crate::app::ui::{Ui, XHTML, aria_bool, icon};
use kafka_playground::kafka::clients::library::Library;
use kafka_playground::lab::why::WhyTarget;
use kafka_playground::scene::layout::CardSize;
use kafka_playground::scene::names::{ClientName, MAX_WHOLE_NAME_CHARS};
use kafka_playground::scene::view::{AckView, OutcomeView, OutsideView, WriteView};
use kafka_playground::text::{Word, outside};
use std::rc::Rc;
use yew::prelude::*;

/// How many lines of text the card has for write outcomes. An error's name takes an extra line.
const MAX_WRITE_LINES: usize = 4;

#[derive(PartialEq, Properties)]
pub(super) struct OutsideCardProps {
    pub(super) ui: Ui,
    pub(super) view: Rc<OutsideView>,
    /// The card's level of detail.
    pub(super) card: CardSize,
    pub(super) is_selected: bool,
}

#[function_component]
pub(super) fn OutsideCard(props: &OutsideCardProps) -> Html {
    let OutsideCardProps { ui, view, card, is_selected } = props;
    let size = match card {
        CardSize::Full => None,
        CardSize::Short => Some("is-short"),
        CardSize::Line => Some("is-line"),
    };
    // The header has room only for a short name, so a long one is split into the application and a line with the role.
    let (title, detail) = match ClientName::parse(&view.name) {
        _ if !view.others.is_empty() => (&*view.application.name, Some(outside::application_size_label(ui.lang, &view.application))),
        ClientName { application, role } if view.name.chars().count() > MAX_WHOLE_NAME_CHARS => (application, role),
        _ => (&*view.name, None),
    };
    let full_name = if view.others.is_empty() { view.name.to_string() } else { title.to_owned() };
    let name = html! {
        <button type="button" class="client-name" title={full_name} aria-pressed={aria_bool(*is_selected)} onclick={ui.select_callback(Selected::Outside(view.node), *is_selected)}>
            { long_name(title) }
        </button>
    };
    html! {
        <div
            xmlns={XHTML}
            class={classes!("client-card", "outside", size, (!view.up).then_some("is-off"), is_selected.then_some("is-selected"))}
            data-hit={HitTarget::Outside(view.node).to_string()}
        >
            { card_header(ui, name, (!view.up).then(|| ui.translate(Word::Ended).to_owned())) }
            <div class="outside-body">
                if let Some(detail) = detail {
                    <p class="outside-role">{ detail }</p>
                } else {
                    { library_label(&view.library) }
                }
                { last_ack(ui, view.ack) }
                if *card != CardSize::Full && view.up && view.writes.is_empty() {
                    <p class="outside-ack is-idle dim">{ ui.translate(Word::IsIdle) }</p>
                }
                { write_outcomes(ui, &view.writes, MAX_WRITE_LINES) }
            </div>
        </div>
    }
}

/// Renders the card's header. A solid fill and a plug icon distinguish real applications from simulated clients.
pub(super) fn card_header(ui: &Ui, name: Html, state: Option<String>) -> Html {
    html! {
        <div class="client-head outside-head">
            { icon("plug") }
            <span class="visually-hidden">{ ui.translate(Word::YourApplication) }</span>
            { name }
            if let Some(state) = state {
                <span class="client-state">{ state }</span>
            }
        </div>
    }
}

pub(super) fn library_label(library: &Option<Library>) -> Html {
    let name = library.as_ref().map(ToString::to_string);
    html! { if let Some(name) = name { <p class="outside-library" title={name.clone()}>{ name }</p> } }
}

fn last_ack(ui: &Ui, ack: AckView) -> Html {
    let class = classes!("outside-ack", matches!(ack, AckView::Missing(_)).then_some("bad"));
    html! {
        if let Some((label, time)) = outside::ack_status_label(ui.lang, ack) {
            <p {class}><span>{ label }</span><b class="num">{ time }</b></p>
        }
    }
}

/// Renders the outcome of the latest write to each partition, with problems first. `lines` limits the lines of text. Clicking an outcome
/// opens its explanation.
pub(crate) fn write_outcomes(ui: &Ui, list: &[WriteView], lines: usize) -> Html {
    let mut left = lines;
    let has_room = |write: &&WriteView| {
        let needed = if matches!(write.outcome, OutcomeView::Failed { .. }) { 2 } else { 1 };
        left = left.saturating_sub(needed);
        left > 0 || needed == 1
    };
    let row = |write: &WriteView| {
        let record = write.position.zip(write.outcome.partition()).map(|(position, of)| WhyTarget::Record(of.clone(), position));
        outcome_row(ui, record.unwrap_or(WhyTarget::Ack(write.client)), &write.outcome, false)
    };
    if list.is_empty() {
        return Html::default();
    }
    html! { <ol class="outcomes" aria-label={ui.translate(Word::Outcomes)}>{ for list.iter().take(lines).take_while(has_room).map(row) }</ol> }
}
