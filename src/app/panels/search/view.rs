//! The panel "Can this lose my data?": the question with its price, how far the search is, and the answer.

use super::found::FoundView;
use super::grid::grid;
use crate::app::act::{Act, Asked, RailPage, Search};
use crate::app::stage::why::row_to;
use crate::app::ui::{Fields, Ui, ViewProps, icon, rich};
use kafka_playground::search::fault::Kind;
use kafka_playground::search::inquiry::{MOST_FAULTS, Price, Tried};
use kafka_playground::search::promise;
use kafka_playground::search::report::{Level, Report};
use kafka_playground::sim::Micros;
use kafka_playground::text::promise::promise as sentence;
use kafka_playground::text::search::{
    about, at_most, at_random, breaks_already, faults, instants, kind, left, level, nothing_found, outcome_of, rests_on, since,
    tried_faults, up_to,
};
use kafka_playground::text::{Word, clock};
use kafka_playground::world::command::Promise;
use std::collections::BTreeSet;
use std::rc::Rc;
use web_sys::HtmlFormElement;
use yew::prelude::*;

/// The promises to choose from, as they stand behind `promise`.
const PROMISES: [&str; 6] = ["nothing-lost", "nothing-read-lost", "stored-once", "key-order", "read-once", "online-within 30s"];

#[derive(Clone, Default, PartialEq)]
pub(crate) struct SearchView {
    pub(super) asked: Asked,
    /// Why it can't be asked like this.
    pub(super) refused: Option<AttrValue>,
    /// What it would take; `None` until that is known.
    pub(super) price: Option<Price>,
    /// Nobody writes, and nothing was written.
    pub(super) is_empty: bool,
    pub(super) answer: Option<Answer>,
}

/// As far as it is known.
#[derive(Clone, PartialEq)]
pub(super) struct Answer {
    pub(super) promise: Promise,
    /// The instant from which faults strike.
    pub(super) at: Rc<str>,
    pub(super) report: Option<Rc<Report>>,
    pub(super) goes_on: bool,
    /// Every case was tried.
    pub(super) is_done: bool,
    pub(super) has_broken_off: bool,
    /// The cluster was changed since.
    pub(super) is_outdated: bool,
    /// How much longer the present level takes.
    pub(super) left: Option<Micros>,
    pub(super) remedies: Rc<Vec<Tried>>,
    pub(super) found: Option<Rc<FoundView>>,
}

#[function_component]
pub(super) fn Panel(ViewProps { ui, view }: &ViewProps<SearchView>) -> Html {
    let form = use_node_ref();
    html! {
        <section class="panel search">
            { ui.title(Word::CanItLose, Html::default()) }
            { view.answer.as_ref().map_or_else(|| ask(ui, view, &form), |answer| answered(ui, &view.asked, answer)) }
            <div class="search-odds">
                <button type="button" class="button" onclick={ui.act(Act::Open(RailPage::Odds))}>{ ui.say(Word::HowLikely) }</button>
                <p class="dim">{ ui.say(Word::HowLikelyWhy) }</p>
            </div>
        </section>
    }
}

/// What leads here from other pages.
#[function_component]
pub(super) fn Entry(ViewProps { ui, view }: &ViewProps<SearchView>) -> Html {
    html! {
        <section class="panel">
            <button type="button" class="button" onclick={ui.act(Act::Open(RailPage::Search))}>{ ui.say(Word::CanItLose) }</button>
            <p class="dim">{ view.answer.as_ref().map_or_else(|| ui.say(Word::CanItLoseWhy).to_owned(), |answer| headline(ui, answer)) }</p>
        </section>
    }
}

// ---- the question

fn ask(ui: &Ui, view: &SearchView, form: &NodeRef) -> Html {
    let SearchView { asked, refused, price, is_empty, .. } = view;
    let oninput = {
        let form = form.clone();
        ui.act_of(move |_: InputEvent| Some(Act::Search(Search::Choose(read(&Fields::of(form.cast::<HtmlFormElement>()?)?)))))
    };
    let promised = |line: &&'static str| {
        let words = promise(&format!("promise {line}")).map(|promise| sentence(ui.lang, &promise)).unwrap_or_default();
        html! {
            <label class="search-promise"><input type="radio" name="promise" value={*line} checked={asked.chosen == *line} />{ rich(&words) }</label>
        }
    };
    let fails = |(name, of): &(&'static str, Kind)| {
        html! { <label><input type="checkbox" name={*name} checked={asked.kinds.contains(of)} />{ kind(ui.lang, *of) }</label> }
    };
    let many = |count: usize| {
        let price = price.as_ref().and_then(|price| Some((*price.cases.get(count - 1)?, price.each)));
        html! {
            <label>
                <input type="radio" class="visually-hidden" name="faults" value={count.to_string()} checked={asked.faults == count} />
                <b>{ faults(ui.lang, count) }</b>
                <span class="num">{ price.map_or_else(|| "…".to_owned(), |(count, _)| about(ui.lang, count)) }</span>
                <span class="num">{ price.map(|(count, each)| at_most(ui.lang, each.saturating_mul(count as Micros))) }</span>
            </label>
        }
    };
    let is_own = asked.chosen.is_empty();
    html! {
        <form ref={form} class="search-ask" {oninput} onsubmit={ui.submit(|_| Some(Act::Search(Search::Begin)))}>
            <p>{ ui.say(Word::CanItLoseLead) }</p>
            <fieldset>
                <legend>{ ui.say(Word::WhatMustHold) }</legend>
                { for PROMISES.iter().map(promised) }
                <label class="search-promise"><input type="radio" name="promise" value="" checked={is_own} />{ ui.say(Word::OwnPromise) }</label>
                <input
                    name="own"
                    class="mono"
                    hidden={!is_own}
                    autocomplete="off"
                    autocapitalize="off"
                    spellcheck="false"
                    aria-label={ui.say(Word::OwnPromise)}
                    aria-invalid={refused.is_some().then_some("true")}
                    aria-describedby={refused.is_some().then_some("search-refused")}
                    ~defaultValue={asked.own.clone()}
                />
            </fieldset>
            if let Some(refused) = refused {
                <p id="search-refused" class="bad" role="alert">{ refused }</p>
            }
            <fieldset class="search-kinds">
                <legend>{ ui.say(Word::WhichFaults) }</legend>
                { for Kind::ALL.iter().map(fails) }
            </fieldset>
            <fieldset class="search-many">
                <legend>{ ui.say(Word::HowManyFaults) }</legend>
                { for (1..=MOST_FAULTS).map(many) }
            </fieldset>
            if *is_empty {
                <p class="bad">{ ui.say(Word::NothingToLose) }</p>
                <button type="button" class="button" onclick={ui.act(Act::Open(RailPage::Add))}>{ ui.say(Word::AddProducer) }{ "…" }</button>
            }
            <button class="button is-primary" disabled={*is_empty}>{ ui.say(Word::BeginSearch) }{ " " }<kbd>{ "Enter" }</kbd></button>
        </form>
    }
}

fn read(fields: &Fields) -> Asked {
    Asked {
        chosen: fields.text("promise"),
        own: fields.text("own"),
        kinds: Kind::ALL.into_iter().filter(|(name, _)| !fields.text(name).is_empty()).map(|(_, kind)| kind).collect(),
        faults: fields.number("faults").unwrap_or(1) as usize,
    }
}

// ---- the answer

fn headline(ui: &Ui, answer: &Answer) -> String {
    let is_broken = answer.report.as_ref().and_then(|report| report.levels.last()).is_some_and(|level| level.tally.broken > 0);
    match &answer.found {
        Some(found) => found.headline.clone(),
        None if is_broken => breaks_already(ui.lang, &answer.promise).to_owned(),
        None => nothing_found(ui.lang, &answer.promise, answer.is_done).to_owned(),
    }
}

fn answered(ui: &Ui, asked: &Asked, answer: &Answer) -> Html {
    let Answer { promise, at, report, goes_on, is_done, found, .. } = answer;
    let report = report.as_deref();
    let tried = report.map_or(0, |report| report.levels.iter().map(|level| level.tally.tried()).sum());
    html! {
        <>
            <div class={classes!("verdict", found.is_none().then_some("is-open"))} data-verdict={verdict(answer)}>
                <b>{ headline(ui, answer) }</b>
                if let Some(found) = found {
                    <p>{ rich(&found.proof) }</p>
                } else if *is_done {
                    <p>{ rests_on(ui.lang, tried) }</p>
                } else {
                    <p>{ rich(&since(ui.lang, promise, at)) }</p>
                }
            </div>
            if answer.is_outdated {
                <p class="bad">{ ui.say(Word::ChangedSince) }</p>
            }
            if let Some(found) = found {
                { steps(ui, found) }
                { remedies(ui, &answer.remedies) }
            }
            if let Some(report) = report {
                { levels(ui, answer, report) }
            }
            if answer.has_broken_off {
                <p class="bad" role="alert">{ ui.say(Word::SearchBrokeOff) }</p>
            }
            { buttons(ui, answer) }
            if let Some(report) = report.filter(|report| has_grid(report)) {
                <h3>{ ui.say(Word::EveryFault) }</h3>
                { grid(ui, promise, report) }
                <p class="search-key dim">
                    <i data-outcome="broken" />{ ui.say(Word::Breaks) }<i data-outcome="kept" />{ ui.say(Word::Holds) }
                    <i data-outcome="open" />{ ui.say(Word::NotYetTried) }
                </p>
                if *is_done && found.is_none() {
                    { covered(ui, asked, report, *goes_on) }
                }
            }
        </>
    }
}

/// Whether the squares say something: a random run belongs to none of them.
fn has_grid(report: &Report) -> bool {
    let is_broken = |level: &Level| level.tally.broken > 0;
    !report.squares.is_empty() && (report.found.is_none() || report.levels.iter().any(is_broken))
}

fn verdict(answer: &Answer) -> &'static str {
    match answer {
        Answer { found: Some(_), .. } => "found",
        Answer { is_done: true, .. } => "none",
        Answer { goes_on: true, .. } => "searching",
        _ => "stopped",
    }
}

/// What led to it. Each step leads to its instant in the run that was found.
fn steps(ui: &Ui, found: &FoundView) -> Html {
    let step = |line: (usize, &_)| row_to(ui, line, Act::Search(Search::Replay(Some(found.steps[line.0].at))));
    html! {
        <>
            <ol class="chain" aria-label={ui.say(Word::HowItBreaks)}>{ for found.steps.iter().enumerate().map(step) }</ol>
            <div class="search-buttons">
                <button type="button" class="button is-primary" onclick={ui.act(Act::Search(Search::Replay(None)))}>
                    { icon("play") }{ ui.say(Word::Replay) }
                </button>
                <button type="button" class="button" onclick={ui.act(Act::Search(Search::CopyLink))}>{ icon("link") }{ ui.say(Word::CopyLink) }</button>
            </div>
        </>
    }
}

/// Settings that would have helped, and those that people trust in vain.
fn remedies(ui: &Ui, tried: &[Tried]) -> Html {
    if tried.is_empty() {
        return Html::default();
    }
    let row = |Tried { setting, outcome }: &Tried| {
        let helps = outcome.map(|(_, is_kept)| is_kept);
        html! {
            <li data-helps={helps.map(|helps| helps.to_string())}>
                { helps.map(|helps| icon(if helps { "check" } else { "x" })) }
                <code>{ setting }</code>
                <span class="dim">{ outcome_of(ui.lang, *outcome) }</span>
                <button type="button" class="link-button" onclick={ui.act(Act::Search(Search::Compare(setting.as_str().into())))}>
                    { ui.say(Word::CompareWith) }<span class="visually-hidden">{ " " }{ setting }</span>
                </button>
            </li>
        }
    };
    html! {
        <>
            <h3>{ ui.say(Word::SavedBy) }</h3>
            <ul class="search-remedies" aria-label={ui.say(Word::SavedBy)}>{ for tried.iter().map(row) }</ul>
            <p class="dim">{ ui.say(Word::ChangedAlone) }</p>
        </>
    }
}

/// Each finished level is a statement.
fn levels(ui: &Ui, answer: &Answer, report: &Report) -> Html {
    let row = |of: &Level| {
        html! {
            <li data-faults={of.faults.to_string()} data-done={of.is_done.to_string()}>
                <b>{ faults(ui.lang, of.faults) }</b>
                <span class="num">{ level(ui.lang, &answer.promise, of) }</span>
                if !of.is_done && answer.goes_on {
                    <progress value={of.tally.tried().to_string()} max={of.cases.max(1).to_string()} aria-label={faults(ui.lang, of.faults)} />
                }
            </li>
        }
    };
    html! {
        <ol class="search-levels" aria-label={ui.say(Word::Tried)}>
            { for report.levels.iter().map(row) }
            if report.random.run > 0 {
                <li><b>{ ui.say(Word::AtRandom) }</b><span class="num">{ at_random(ui.lang, &answer.promise, &report.random) }</span></li>
            }
        </ol>
    }
}

fn buttons(ui: &Ui, answer: &Answer) -> Html {
    let button = |word: Word, act: Search| {
        html! { <button type="button" class="button" onclick={ui.act(Act::Search(act))}>{ ui.say(word) }</button> }
    };
    html! {
        <>
            <div class="search-buttons">
                if answer.goes_on {
                    { button(Word::StopSearch, Search::Stop) }
                } else {
                    if answer.found.is_none() && !answer.is_done && answer.report.is_some() {
                        { button(Word::GoOnSearching, Search::GoOn) }
                    }
                    { button(Word::AskSomethingElse, Search::AskAgain) }
                }
            </div>
            if answer.goes_on {
                <p class="dim">{ answer.left.map(|time| format!("{}. ", left(ui.lang, time))) }{ ui.say(Word::SearchGoesOn) }</p>
            }
        </>
    }
}

/// What the verdict rests on, and what it says nothing about.
fn covered(ui: &Ui, asked: &Asked, report: &Report, goes_on: bool) -> Html {
    let question = &report.question;
    let times: BTreeSet<Micros> = report.squares.iter().map(|square| square.at).collect();
    let ends = [times.first(), times.last()].map(|at| clock(at.copied().unwrap_or_default()));
    let pair = |word: Word, value: Html| html! { <div><dt>{ ui.say(word) }</dt><dd>{ value }</dd></div> };
    let next = |words: String, act: Search| {
        html! { <li><button type="button" class="button" disabled={goes_on} onclick={ui.act(Act::Search(act))}>{ words }</button></li> }
    };
    let more = |change: &dyn Fn(&mut Asked)| {
        let mut more = Asked { kinds: question.kinds.clone(), faults: question.faults, ..asked.clone() };
        change(&mut more);
        Search::Next(more)
    };
    let meanwhile = match &question.meanwhile[..] {
        [] => html! { ui.say(Word::NobodySends) },
        lines => lines.iter().map(|line| html! { <div><code>{ line }</code></div> }).collect(),
    };
    let others = Kind::ALL.iter().filter(|(_, kind)| !question.kinds.contains(kind));
    html! {
        <>
            <h3>{ ui.say(Word::Tried) }</h3>
            <dl class="search-tried">
                { pair(Word::SearchFaults, html! { tried_faults(ui.lang, &question.kinds, question.lasts.unwrap_or_default()) }) }
                { pair(Word::SearchMany, html! { up_to(ui.lang, question.faults) }) }
                { pair(Word::SearchWhen, html! { instants(ui.lang, times.len(), [&ends[0], &ends[1]]) }) }
                { pair(Word::SearchMeanwhile, meanwhile) }
            </dl>
            <h3>{ ui.say(Word::NotTried) }</h3>
            <ul class="search-next" aria-label={ui.say(Word::NotTried)}>
                { for others.map(|(_, of)| next(kind(ui.lang, *of).to_owned(), more(&|asked| asked.kinds.push(*of)))) }
                { next(faults(ui.lang, question.faults + 1), more(&|asked| asked.faults += 1)) }
                if report.random.run == 0 {
                    { next(ui.say(Word::MoreAtRandom).to_owned(), Search::AtRandom) }
                }
            </ul>
            <p class="dim">{ ui.say(Word::NotTriedWhy) }</p>
        </>
    }
}
