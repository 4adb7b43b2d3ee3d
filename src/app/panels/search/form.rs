//! The search form. It has fields for the promise to check and for the kinds and number of faults, and shows the search's estimated cost.

use crate::app::act::{Act, RailPage, SearchAct, SearchForm};
use crate::app::stage::rings::CandidateRing;
use crate::app::ui::{FormFields, Ui, rich};
use kafka_playground::search::fault::{FaultKind, NodeClass};
use kafka_playground::search::job::{MAX_ESTIMATED_FAULTS, SearchCostEstimate};
use kafka_playground::search::parse_promise;
use kafka_playground::search::traffic::{has_something_to_lose, writes};
use kafka_playground::sim::Micros;
use kafka_playground::text::Word;
use kafka_playground::text::promise::describe_promise as sentence;
use kafka_playground::text::search::{
    approximate_case_count_label, describe_search_traffic, fault_count_label, fault_kind_label, max_duration_label, node_class_label,
};
use kafka_playground::world::World;
use std::collections::BTreeSet;
use std::rc::Rc;
use web_sys::HtmlFormElement;
use yew::prelude::*;

/// The selectable promises, as arguments of the `promise` command.
const PROMISES: [&str; 6] = ["nothing-lost", "nothing-read-lost", "stored-once", "key-order", "read-once", "online-within 30s"];

#[derive(Clone, Default, PartialEq)]
pub(super) struct FormView {
    /// Why the search is invalid.
    error: Option<AttrValue>,
    /// The estimated cost of the search, or `None` until it is known.
    estimate: Option<SearchCostEstimate>,
    /// Whether the estimate was computed for the displayed instant. Even so, an estimate for more than one fault is approximate.
    pub(super) is_estimate_exact: bool,
    /// A warning that the cluster lacks a client that the search needs, and the label of the button that adds the client.
    missing_client: Option<(Word, Word)>,
    pub(super) nodes: Vec<CandidateRing>,
    topics: Vec<Rc<str>>,
}

impl FormView {
    pub(super) fn new(world: &World, asked: &SearchForm, refused: Option<AttrValue>, price: Option<SearchCostEstimate>) -> FormView {
        let ring = |node| {
            let name = world.name(node);
            CandidateRing { node, is_excluded: asked.spared.iter().any(|spared| **spared == *name), name }
        };
        // A combined node has two roles.
        let nodes: BTreeSet<_> = asked.roles.iter().flat_map(|role| role.nodes(world)).collect();
        FormView {
            error: refused,
            estimate: price,
            is_estimate_exact: false,
            missing_client: missing_client(world, asked),
            nodes: nodes.into_iter().filter(|node| world.is_up(*node)).map(ring).collect(),
            topics: world.user_topics().cloned().collect(),
        }
    }
}

/// Checks whether `world` lacks a producer or consumer that the search needs. If so, returns a warning and the label of the button that
/// adds the client.
pub(super) fn missing_client(world: &World, asked: &SearchForm) -> Option<(Word, Word)> {
    let has_readers = world.consumers().next().is_some() || world.share_consumers().next().is_some();
    if !has_something_to_lose(world) {
        Some((Word::NothingToLose, Word::AddProducer))
    } else if !has_readers && parse_promise(&asked.promise()).is_ok_and(|promise| promise.needs_readers()) {
        Some((Word::NobodyReads, Word::AddConsumer))
    } else {
        None
    }
}

pub(super) fn search_form(ui: &Ui, asked: &SearchForm, view: &FormView, form: &NodeRef) -> Html {
    let FormView { error: refused, estimate: price, is_estimate_exact: is_price_exact, missing_client: lacks, nodes, topics } = view;
    let oninput = {
        let (form, nodes) = (form.clone(), nodes.clone());
        ui.filter_callback(move |_: InputEvent| {
            Some(Act::Search(SearchAct::Choose(read(&FormFields::from_form(form.cast::<HtmlFormElement>()?)?, &nodes))))
        })
    };
    let promised = |line: &&'static str| {
        let words = parse_promise(&format!("promise {line}")).map(|promise| sentence(ui.lang, &promise)).unwrap_or_default();
        html! {
            <label class="search-promise"><input type="radio" name="promise" value={*line} checked={asked.chosen == *line} />{ rich(&words) }</label>
        }
    };
    let fails = |(name, of): &(&'static str, FaultKind)| {
        html! { <label><input type="checkbox" name={*name} checked={asked.kinds.contains(of)} />{ fault_kind_label(ui.lang, *of) }</label> }
    };
    let many = |count: usize| {
        let price = price.as_ref().and_then(|price| Some((*price.cases.get(count - 1)?, price.each)));
        let sign = if count == 1 && *is_price_exact { "" } else { "≈" };
        html! {
            <label>
                <input type="radio" class="visually-hidden" name="faults" value={count.to_string()} checked={asked.faults == count} />
                <b>{ fault_count_label(ui.lang, count) }</b>
                <span class="num">{ price.map_or_else(|| "…".to_owned(), |(count, _)| sign.to_owned() + &approximate_case_count_label(ui.lang, count)) }</span>
                <span class="num">{ price.map(|(count, each)| max_duration_label(ui.lang, each.saturating_mul(count as Micros))) }</span>
            </label>
        }
    };
    let senders = price.iter().flat_map(|price| writes(&price.traffic));
    let is_own = asked.chosen.is_empty();
    html! {
        <form ref={form} class="search-ask" {oninput} onsubmit={ui.submit_callback(|_| Some(Act::Search(SearchAct::Begin)))}>
            <p>{ ui.translate(Word::CanItLoseLead) }</p>
            if let Some((why, add)) = lacks {
                <p class="bad">{ ui.translate(*why) }</p>
                <button type="button" class="button" onclick={ui.callback(Act::Open(RailPage::Add))}>{ ui.translate(*add) }{ "…" }</button>
            }
            <fieldset>
                <legend>{ ui.translate(Word::WhatMustHold) }</legend>
                { for PROMISES.iter().map(promised) }
                <label class="search-promise"><input type="radio" name="promise" value="" checked={is_own} />{ ui.translate(Word::OwnPromise) }</label>
                <input
                    name="own"
                    class="mono"
                    hidden={!is_own}
                    autocomplete="off"
                    autocapitalize="off"
                    spellcheck="false"
                    aria-label={ui.translate(Word::OwnPromise)}
                    aria-invalid={refused.is_some().then_some("true")}
                    aria-describedby={refused.is_some().then_some("search-refused")}
                    ~defaultValue={asked.own.clone()}
                />
            </fieldset>
            if let Some(refused) = refused {
                <p id="search-refused" class="bad" role="alert">{ refused }</p>
            }
            <fieldset class="search-kinds">
                <legend>{ ui.translate(Word::WhichFaults) }</legend>
                { for FaultKind::ALL.iter().map(fails) }
            </fieldset>
            <fieldset class="search-roles">
                <legend>{ ui.translate(Word::WhoMayFail) }</legend>
                for of in NodeClass::ALL {
                    <label><input type="checkbox" name={of.name()} checked={asked.roles.contains(&of)} />{ node_class_label(ui.lang, of) }</label>
                }
            </fieldset>
            <details>
                <summary>{ ui.translate(Word::LeaveSomeOut) }</summary>
                <div class="search-kinds">
                    for CandidateRing { name, is_excluded, .. } in nodes {
                        <label key={name.clone()}><input type="checkbox" name={format!("node {name}")} checked={!is_excluded} />{ &**name }</label>
                    }
                </div>
            </details>
            if topics.len() > 1 {
                <label class="search-topic">
                    { ui.translate(Word::WhichTopic) }
                    <select name="topic">
                        <option value="" selected={asked.topic.is_none()}>{ ui.translate(Word::UsualTopic) }</option>
                        for topic in topics {
                            <option value={topic.to_string()} selected={asked.topic.as_deref() == Some(topic)}>{ &**topic }</option>
                        }
                    </select>
                </label>
            }
            <fieldset class="search-many">
                <legend>{ ui.translate(Word::HowManyFaults) }</legend>
                { for (1..=MAX_ESTIMATED_FAULTS).map(many) }
            </fieldset>
            <button class="button is-primary" disabled={lacks.is_some()}>{ ui.translate(Word::BeginSearch) }{ " " }<kbd>{ "Enter" }</kbd></button>
            for (producer, partitions) in senders {
                <p class="dim">{ rich(&describe_search_traffic(ui.lang, &producer, &partitions)) }</p>
            }
        </form>
    }
}

fn read(fields: &FormFields, nodes: &[CandidateRing]) -> SearchForm {
    SearchForm {
        chosen: fields.text("promise"),
        own: fields.text("own"),
        kinds: FaultKind::ALL.into_iter().filter(|(name, _)| !fields.text(name).is_empty()).map(|(_, kind)| kind).collect(),
        roles: NodeClass::ALL.into_iter().filter(|role| fields.non_empty(role.name()).is_some()).collect(),
        spared: nodes.iter().map(|ring| ring.name.to_string()).filter(|name| fields.non_empty(&format!("node {name}")).is_none()).collect(),
        topic: fields.non_empty("topic").map(|topic| topic.to_string()),
        faults: fields.number("faults").unwrap_or(1) as usize,
    }
}
