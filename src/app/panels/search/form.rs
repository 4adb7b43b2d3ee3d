//! The options of the search: the promise to check, and the kinds and number of faults.

use super::view::SearchView;
use crate::app::act::{Act, SearchAct, SearchForm};
use crate::app::ui::{FormFields, Ui, rich};
use kafka_playground::search::fault::{FaultKind, NodeClass};
use kafka_playground::search::parse_promise;
use kafka_playground::text::Word;
use kafka_playground::text::promise::describe_promise;
use kafka_playground::text::search::{fault_count_label, fault_kind_label, node_class_label};
use yew::prelude::*;

/// The selectable promises, as arguments of the `promise` command.
const PROMISES: [&str; 6] = ["nothing-lost", "nothing-read-lost", "stored-once", "key-order", "read-once", "online-within 30s"];
const MAX_FAULTS: usize = 3;

pub(super) fn search_form(ui: &Ui, view: &SearchView) -> Html {
    // The fields belong to the user until the form is submitted, so the progress of a search must not render them again.
    let (form, error, topics) = (view.form.clone(), view.form_error.clone(), view.topics.clone());
    html! { <Options ui={ui.clone()} {form} {error} {topics} /> }
}

#[derive(PartialEq, Properties)]
struct OptionsProps {
    ui: Ui,
    form: SearchForm,
    error: Option<[String; 2]>,
    topics: Vec<std::rc::Rc<str>>,
}

#[function_component]
fn Options(OptionsProps { ui, form, error, topics }: &OptionsProps) -> Html {
    let (node, draft) = (use_node_ref(), use_state(|| form.clone()));
    use_effect_with(form.clone(), {
        let draft = draft.clone();
        move |form| draft.set(form.clone())
    });
    let oninput = {
        let (node, draft) = (node.clone(), draft.clone());
        move |_: InputEvent| node.cast().and_then(FormFields::from_form).iter().for_each(|fields| draft.set(read(fields)))
    };
    let promise = |line: &&'static str| {
        let words = parse_promise(&format!("promise {line}")).map(|promise| describe_promise(ui.lang, &promise)).unwrap_or_default();
        html! { <label><input type="radio" name="promise" value={*line} checked={draft.chosen == *line} />{ rich(&words) }</label> }
    };
    let is_own = draft.chosen.is_empty();
    html! {
        <form ref={node} class="search-ask" {oninput} onsubmit={ui.submit_callback(|fields| Some(Act::Search(SearchAct::Ask(read(fields)))))}>
            <fieldset>
                <legend>{ ui.translate(Word::WhatMustHold) }</legend>
                { for PROMISES.iter().map(promise) }
                <label><input type="radio" name="promise" value="" checked={is_own} />{ ui.translate(Word::OwnPromise) }</label>
                <input
                    name="own"
                    class="mono"
                    hidden={!is_own}
                    autocomplete="off"
                    autocapitalize="off"
                    spellcheck="false"
                    aria-label={ui.translate(Word::OwnPromise)}
                    aria-invalid={error.is_some().then_some("true")}
                    aria-describedby={error.is_some().then_some("search-refused")}
                    ~defaultValue={form.own.clone()}
                />
            </fieldset>
            if let Some(error) = error {
                <p id="search-refused" class="bad" role="alert">{ ui.lang.select(error) }</p>
            }
            <fieldset class="search-kinds">
                <legend>{ ui.translate(Word::WhichFaults) }</legend>
                for (name, kind) in FaultKind::ALL {
                    <label><input type="checkbox" {name} checked={draft.kinds.contains(&kind)} />{ fault_kind_label(ui.lang, kind) }</label>
                }
            </fieldset>
            <fieldset class="search-roles">
                <legend>{ ui.translate(Word::WhoMayFail) }</legend>
                for class in NodeClass::ALL {
                    <label><input type="checkbox" name={class.name()} checked={draft.roles.contains(&class)} />{ node_class_label(ui.lang, class) }</label>
                }
            </fieldset>
            <fieldset class="search-roles">
                <legend>{ ui.translate(Word::HowManyFaults) }</legend>
                for count in 1..=MAX_FAULTS {
                    <label>
                        <input type="radio" name="faults" value={count.to_string()} checked={draft.faults == count} />{ fault_count_label(ui.lang, count) }
                    </label>
                }
            </fieldset>
            if topics.len() > 1 {
                <label class="search-topic">
                    { ui.translate(Word::WhichTopic) }
                    <select name="topic">
                        <option value="" selected={draft.topic.is_none()}>{ ui.translate(Word::UsualTopic) }</option>
                        for topic in topics {
                            <option value={topic.to_string()} selected={draft.topic.as_deref() == Some(topic)}>{ &**topic }</option>
                        }
                    </select>
                </label>
            }
            <button class="button">{ ui.translate(Word::BeginSearch) }</button>
        </form>
    }
}

fn read(fields: &FormFields) -> SearchForm {
    SearchForm {
        chosen: fields.text("promise"),
        own: fields.text("own"),
        kinds: FaultKind::ALL.into_iter().filter(|(name, _)| !fields.text(name).is_empty()).map(|(_, kind)| kind).collect(),
        roles: NodeClass::ALL.into_iter().filter(|role| fields.non_empty(role.name()).is_some()).collect(),
        topic: fields.non_empty("topic").map(|topic| topic.to_string()),
        faults: fields.number("faults").unwrap_or(1) as usize,
    }
}
