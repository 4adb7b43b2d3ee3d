//! Renders the "Change one thing" panel: the run's outcome, and the outcome with each change. Clicking a row opens that twin.

use crate::app::act::{Act, RailPage, TimeAct};
use crate::app::ui::{Ui, ViewProps, aria_bool};
use kafka_playground::lab::alternatives::ChangeKind;
use kafka_playground::lab::comparison::RunMetrics;
use kafka_playground::text::Word;
use kafka_playground::text::twin::{ChangeGroup, summarize_run};
use yew::prelude::*;

#[derive(Clone, Default, PartialEq)]
pub(crate) struct AlternativesView {
    /// The formatted time up to which the twins were simulated.
    pub(crate) at: AttrValue,
    pub(crate) outcome: RunMetrics,
    pub(crate) rows: Vec<ChangeGroup>,
    /// Whether the playhead has moved since the results were computed.
    pub(crate) is_stale: bool,
    /// Whether the run continues past the playhead. The twins don't cover that later part.
    pub(crate) is_in_past: bool,
}

/// Renders the button that opens this panel from a lost record.
pub(crate) fn open_button(ui: &Ui) -> Html {
    html! {
        <button type="button" class="button alternatives-entry" onclick={ui.callback(Act::Open(RailPage::Alternatives))}>
            { ui.translate(Word::CompareOtherSettings) }
        </button>
    }
}

#[function_component]
pub(crate) fn AlternativesPanel(ViewProps { ui, view }: &ViewProps<AlternativesView>) -> Html {
    let groups = view.rows.chunk_by(|one, next| one.sort == next.sort);
    html! {
        <section class="panel alternatives">
            { ui.panel_header(Word::ChangeOneThing, html! { <span class="kicker">{ &view.at }</span> }) }
            <p>{ ui.translate(Word::ChangeOneThingLead) }</p>
            if view.is_in_past {
                <p class="note">
                    { ui.translate(Word::ComparedUpToHere) }{ " " }
                    <button type="button" class="link-button" onclick={ui.callback(Act::Time(TimeAct::Last))}>{ ui.translate(Word::CompareWholeRun) }</button>
                </p>
            }
            <p class="alternatives-own"><b>{ ui.translate(Word::ThisRun) }</b>{ ": " }{ summarize_run(ui.lang, &view.outcome) }</p>
            <div class={view.is_stale.then_some("is-old")} aria-busy={aria_bool(view.rows.iter().any(|row| row.result.is_none()))}>
                { for groups.map(|rows| group(ui, rows)) }
            </div>
            <p class="dim">{ ui.translate(Word::ChangeAnything) }</p>
        </section>
    }
}

fn group(ui: &Ui, rows: &[ChangeGroup]) -> Html {
    let word = match rows.first().map(|row| row.sort) {
        Some(ChangeKind::Act) => Word::WhatYouDid,
        Some(ChangeKind::Version) => Word::KafkaVersion,
        Some(ChangeKind::Chance) => Word::Chance,
        _ => Word::ASetting,
    };
    html! {
        <>
            <h3>{ ui.translate(word) }</h3>
            <ul class="alternatives-list">
                for row in rows {
                    <li>
                        <button type="button" disabled={row.result.is_none()} onclick={ui.callback(Act::Compare(Some(row.change.clone())))}>
                            <code>{ &row.label }</code>
                            <span class="dim">{ row.result.clone().unwrap_or_else(|| ui.translate(Word::Running).to_owned()) }</span>
                        </button>
                    </li>
                }
            </ul>
        </>
    }
}
