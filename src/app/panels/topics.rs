//! The panel in which the user picks the topics that the scene draws.

use crate::app::act::Act;
use crate::app::browser::matches_media;
use crate::app::ui::{Ui, aria_bool, focus};
use kafka_playground::kafka::record::Topic;
use kafka_playground::scene::view::{ClusterView, HealthCounter, TopicColumnsView};
use kafka_playground::text::Word;
use std::rc::Rc;
use wasm_bindgen::JsCast;
use web_sys::{HtmlElement, HtmlInputElement};
use yew::prelude::*;

/// The most topics that are listed at once. The search field finds the others.
const MAX_LISTED_TOPICS: usize = 200;

#[derive(PartialEq, Properties)]
pub(super) struct TopicPickerProps {
    pub(super) ui: Ui,
    pub(super) view: Rc<ClusterView>,
    /// Whether the user has left the choice to the page.
    pub(super) is_automatic: bool,
}

#[function_component]
pub(super) fn TopicPicker(TopicPickerProps { ui, view, is_automatic }: &TopicPickerProps) -> Html {
    let (query, field) = (use_state(String::new), use_node_ref());
    // The whole scene lies between the button and this panel in the tab order. On a touch screen, the keyboard would cover the list.
    use_effect_with(field.clone(), |field| {
        let document = web_sys::window().and_then(|window| window.document());
        let focused = move || document.as_ref()?.active_element()?.dyn_into::<HtmlElement>().ok();
        let opener = focused();
        if !matches_media("(pointer: coarse)") {
            focus(field);
        }
        // Return to the button when the panel closes, unless the user has moved on to something else.
        move || {
            if focused().is_none_or(|now| now.matches("body, .topic-picker *").unwrap_or(false)) {
                opener.inspect(|opener| _ = opener.focus());
            }
        }
    });
    let oninput = {
        let query = query.clone();
        move |event: InputEvent| query.set(event.target_unchecked_into::<HtmlInputElement>().value())
    };
    let wanted = query.trim().to_ascii_lowercase();
    let found: Vec<&TopicColumnsView> = view.topics.iter().filter(|topic| topic.name.to_ascii_lowercase().contains(&wanted)).collect();
    let pick = |topics: Option<Rc<[Topic]>>| ui.callback(Act::PickTopics(topics));
    let all = if wanted.is_empty() { Word::AllTopics } else { Word::OnlyTheseTopics };
    html! {
        <section class="panel topic-picker" aria-label={ui.translate(Word::TopicsInView)}>
            { ui.panel_header(Word::TopicsInView, Html::default()) }
            <label class="field">
                { ui.translate(Word::FindTopic) }
                <input ref={field} type="search" class="mono" autocomplete="off" autocapitalize="off" spellcheck="false" {oninput} />
            </label>
            <div class="topic-picker-actions">
                <button type="button" class="text-button bordered" disabled={found.is_empty()} onclick={pick(Some(found.iter().map(|topic| topic.name.clone()).collect()))}>
                    { ui.translate(all) }
                </button>
                <button type="button" class="text-button bordered" onclick={pick(Some(Rc::from([])))}>{ ui.translate(Word::NoTopics) }</button>
                <button type="button" class={classes!("text-button", "bordered", is_automatic.then_some("is-on"))} aria-pressed={aria_bool(*is_automatic)} onclick={pick(None)}>
                    { ui.translate(Word::AutomaticTopics) }
                </button>
            </div>
            <ul>{ for found.iter().take(MAX_LISTED_TOPICS).map(|topic| row(ui, view, topic)) }</ul>
            if found.len() > MAX_LISTED_TOPICS {
                <p class="dim num">{ format!("+ {}", found.len() - MAX_LISTED_TOPICS) }</p>
            }
            <p class="dim">{ ui.translate(if found.is_empty() { Word::NoSuchTopic } else { Word::TopicsInViewWhy }) }</p>
        </section>
    }
}

/// Renders a topic's checkbox, with the worst state of its partitions if any is unhealthy.
fn row(ui: &Ui, view: &Rc<ClusterView>, topic: &TopicColumnsView) -> Html {
    let (view, name) = (view.clone(), topic.name.clone());
    let onchange = ui.filter_callback(move |_: Event| {
        let picked = view.topics.iter().filter(|topic| topic.is_in_view != (topic.name == name));
        Some(Act::PickTopics(Some(picked.map(|topic| topic.name.clone()).collect())))
    });
    let problems = [
        (HealthCounter::Offline, Word::Offline),
        (HealthCounter::UnderMinIsr, Word::UnderMinIsr),
        (HealthCounter::UnderReplicated, Word::UnderReplicated),
    ];
    let problem = problems.into_iter().find(|(counter, _)| topic.partitions.iter().any(|partition| partition.counted_in.contains(counter)));
    html! {
        <li key={&*topic.name}>
            <label class="switch">
                <input type="checkbox" checked={topic.is_in_view} {onchange} />
                <span class="mono">{ &*topic.name }</span>
                if let Some((_, word)) = problem {
                    <span class="bad">{ ui.translate(word) }</span>
                }
            </label>
        </li>
    }
}
