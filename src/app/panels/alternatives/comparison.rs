//! The comparison of two side-by-side runs: their outcomes, the first difference with its cause, and follow-up actions.

use crate::app::act::{Act, TimeAct};
use crate::app::stage::side_by_side::{ComparisonView, DifferenceView};
use crate::app::ui::{Ui, ViewProps, explained, focus_if_lost, icon};
use kafka_playground::text::Word;
use kafka_playground::text::twin::{ComparedStat, compared_stats, differences_passed};
use yew::prelude::*;

#[function_component]
pub(super) fn Comparison(ViewProps { ui, view }: &ViewProps<ComparisonView>) -> Html {
    let ComparisonView { change, stopped, outcomes, first, led_to, count, passed, next } = &**view;
    // Focus the panel, because the row that the user clicked no longer exists.
    let place = use_node_ref();
    let panel = place.clone();
    use_effect_with(change.clone(), move |_| focus_if_lost(&panel));
    html! {
        <section ref={place} class="panel alternatives" tabindex="-1">
            <header><h2><code>{ change }</code></h2>{ ui.icon_button("x", Word::Close, Act::Compare(None)) }</header>
            if let Some(stopped) = stopped {
                <p>{ explained(stopped) }</p>
            } else if let Some([a, b]) = outcomes {
                <table class="alternatives-figures">
                    <thead><tr><td /><th scope="col">{ "A" }</th><th scope="col">{ "B" }</th></tr></thead>
                    <tbody>{ for compared_stats(ui.lang, [a, b]).into_iter().map(figure) }</tbody>
                </table>
                if let Some(first) = first {
                    { difference(ui, Word::FirstDifference, first) }
                    if let Some(led_to) = led_to {
                        { difference(ui, Word::WhatItLedTo, led_to) }
                    }
                    <p class="dim">{ differences_passed(ui.lang, *passed, *count) }</p>
                }
            } else {
                <p class="dim" aria-busy="true">{ ui.say(Word::Running) }</p>
            }
            if stopped.is_none() {
                <div class="alternatives-acts">
                    <button
                        type="button"
                        class="button is-primary"
                        disabled={next.is_none()}
                        onclick={ui.act(Act::Time(TimeAct::At(next.unwrap_or_default())))}
                    >
                        { icon("next") }{ ui.say(Word::NextDifference) }<kbd aria-hidden="true">{ "]" }</kbd>
                    </button>
                    <button
                        type="button"
                        class="button"
                        title={ui.say(Word::KeepBWhy)}
                        disabled={outcomes.is_none()}
                        onclick={ui.act(Act::KeepTwin)}
                    >
                        { icon("branch") }{ ui.say(Word::KeepB) }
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
                { ui.say(title) }
                <button type="button" class="link-button num" title={ui.say(Word::GoThere)} onclick={ui.act(Act::Time(TimeAct::At(*at)))}>{ &**clock }</button>
            </h3>
            <p>{ explained(headline) }{ " " }{ explained(because) }</p>
        </>
    }
}
