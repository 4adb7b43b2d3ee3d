//! The panel that compares two side-by-side runs. It shows their outcomes, their first difference and its cause, and follow-up actions.

use crate::app::act::{Act, TimeAct};
use crate::app::stage::side_by_side::{ComparisonView, DifferenceView};
use crate::app::ui::{Ui, ViewProps, focus_if_lost, icon, rich_with_tooltips};
use kafka_playground::text::Word;
use kafka_playground::text::twin::{ComparedStat, compared_stats, differences_passed_label};
use yew::prelude::*;

#[function_component]
pub(super) fn Comparison(ViewProps { ui, view }: &ViewProps<ComparisonView>) -> Html {
    let ComparisonView { change, stop_reason, outcomes, unsimulated, first, loss_cause, count, passed_count, next_difference_at } = &**view;
    // Focus the panel, because the row that the user clicked no longer exists.
    let place = use_node_ref();
    let panel = place.clone();
    use_effect_with(change.clone(), move |_| focus_if_lost(&panel));
    html! {
        <section ref={place} class="panel alternatives" tabindex="-1">
            <header><h2><code>{ change }</code></h2>{ ui.icon_button("x", Word::Close, Act::Compare(None)) }</header>
            if let Some(stop_reason) = stop_reason {
                <p>{ rich_with_tooltips(stop_reason) }</p>
            } else if let Some([a, b]) = outcomes {
                <table class="alternatives-figures">
                    <thead><tr><td /><th scope="col">{ "A" }</th><th scope="col">{ "B" }</th></tr></thead>
                    <tbody>{ for compared_stats(ui.lang, [a, b]).into_iter().map(figure) }</tbody>
                </table>
                if let Some(note) = unsimulated {
                    <p>{ rich_with_tooltips(note) }</p>
                }
                if let Some(first) = first {
                    { difference(ui, Word::FirstDifference, first) }
                    if let Some(loss_cause) = loss_cause {
                        { difference(ui, Word::WhatItLedTo, loss_cause) }
                    }
                    <p class="dim">{ differences_passed_label(ui.lang, *passed_count, *count) }</p>
                }
            } else {
                <p class="dim" aria-busy="true">{ ui.translate(Word::Running) }</p>
            }
            if stop_reason.is_none() {
                <div class="alternatives-acts">
                    <button
                        type="button"
                        class="button is-primary"
                        disabled={next_difference_at.is_none()}
                        onclick={ui.callback(Act::Time(TimeAct::At(next_difference_at.unwrap_or_default())))}
                    >
                        { icon("next") }{ ui.translate(Word::NextDifference) }<kbd aria-hidden="true">{ "]" }</kbd>
                    </button>
                    <button
                        type="button"
                        class="button"
                        title={ui.translate(Word::KeepBWhy)}
                        disabled={outcomes.is_none()}
                        onclick={ui.callback(Act::KeepTwin)}
                    >
                        { icon("branch") }{ ui.translate(Word::KeepB) }
                    </button>
                </div>
            }
        </section>
    }
}

fn figure(ComparedStat { label, values, differs, is_loss }: ComparedStat) -> Html {
    html! {
        <tr class={differs.then_some("is-different")}>
            <th scope="row">{ label }</th>
            for (value, is_loss) in values.into_iter().zip(is_loss) {
                <td class={classes!("num", is_loss.then_some("is-lost"))}>{ value }</td>
            }
        </tr>
    }
}

fn difference(ui: &Ui, title: Word, DifferenceView { at, clock, headline, because }: &DifferenceView) -> Html {
    html! {
        <>
            <h3>
                { ui.translate(title) }
                <button type="button" class="link-button num" title={ui.translate(Word::GoThere)} onclick={ui.callback(Act::Time(TimeAct::At(*at)))}>{ &**clock }</button>
            </h3>
            <p>{ rich_with_tooltips(headline) }{ " " }{ rich_with_tooltips(because) }</p>
        </>
    }
}
