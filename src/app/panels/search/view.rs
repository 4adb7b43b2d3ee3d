//! Renders "Can this lose my data?": one answer, one remedy, and the rest folded.

use super::form::search_form;
use super::found::FoundView;
use crate::app::act::{Act, RailPage, SearchAct, SearchForm};
use crate::app::stage::why::render_row_with_action;
use crate::app::ui::{Ui, ViewProps, rich};
use kafka_playground::language::command::Promise;
use kafka_playground::search::evidence::SearchOutcome;
use kafka_playground::search::parse_promise;
use kafka_playground::search::report::SearchReport;
use kafka_playground::search::trials::RemedyResult;
use kafka_playground::text::Word;
use kafka_playground::text::promise::describe_promise;
use kafka_playground::text::search::{
    apply_remedy_label, describe_no_violation, describe_own_clients, describe_remedy, describe_risk, describe_search_progress,
    describe_search_scope, describe_tried, untried_labels,
};
use std::rc::Rc;
use yew::prelude::*;

#[derive(Clone, Default, PartialEq)]
pub(crate) struct SearchView {
    pub(super) form: SearchForm,
    pub(super) form_error: Option<[String; 2]>,
    pub(super) topics: Vec<Rc<str>>,
    pub(super) answer: Answer,
}

/// The result of a search so far.
#[derive(Clone, Default, PartialEq)]
pub(super) struct Answer {
    pub(super) report: Option<Rc<SearchReport>>,
    pub(super) found: Option<Rc<FoundView>>,
    pub(super) remedy: RemedyState,
    /// Why the search could not start, in English and Korean.
    pub(super) error: Option<[String; 2]>,
    pub(super) is_stopped: bool,
    pub(super) has_worker_failed: bool,
    pub(super) can_try_acks_1: bool,
}

#[derive(Clone, Default, PartialEq)]
pub(super) enum RemedyState {
    #[default]
    Unknown,
    Found(Rc<RemedyResult>),
    None,
}

#[function_component]
pub(super) fn SearchPanel(ViewProps { ui, view }: &ViewProps<SearchView>) -> Html {
    let answer = &view.answer;
    let promise = parse_promise(&view.form.promise()).ok().filter(|promise| *promise != Promise::NothingLost);
    let ended = answer.report.as_deref().filter(|report| report.is_finished || report.found.is_some());
    html! {
        <section class="panel search">
            <h2>{ ui.translate(Word::CanItLose) }</h2>
            if let Some(promise) = promise {
                <p>{ rich(&describe_promise(ui.lang, &promise)) }{ "?" }</p>
            }
            if let Some(error) = &answer.error {
                <p class="bad" role="alert">{ ui.lang.select(error) }</p>
            } else if let (Some(report), Some(found)) = (ended, &answer.found) {
                { loss(ui, report, found, answer) }
            } else if let Some(report) = ended {
                { no_loss(ui, report, view) }
            } else if !answer.has_worker_failed {
                { progress(ui, answer) }
            }
            if answer.has_worker_failed {
                <p class="bad" role="alert">{ ui.translate(Word::SearchBrokeOff) }</p>
                { button(ui, Word::SearchAgain, Act::Search(SearchAct::Ask(view.form.clone()))) }
            }
            <div class="search-folds">
                <div>{ answer.found.as_ref().map(|found| steps(ui, found)) }</div>
                <div>{ ended.map(|report| tried(ui, report)) }</div>
                <details data-fold="other">
                    <summary>{ ui.translate(Word::OtherQuestions) }</summary>
                    { search_form(ui, view) }
                    <div class="search-odds">
                        { button(ui, Word::HowLikely, Act::Open(RailPage::Odds)) }
                        <p class="dim">{ ui.translate(Word::HowLikelyWhy) }</p>
                    </div>
                </details>
            </div>
        </section>
    }
}

/// The button that leads to the search from other panels.
pub(crate) fn entry_button(ui: &Ui) -> Html {
    html! {
        <section class="panel">
            { button(ui, Word::CanItLose, Act::Open(RailPage::WhatIf)) }
            <p class="dim">{ ui.translate(Word::CanItLoseWhy) }</p>
        </section>
    }
}

fn button(ui: &Ui, word: Word, act: Act) -> Html {
    html! { <button type="button" class="button" onclick={ui.callback(act)}>{ ui.translate(word) }</button> }
}

fn link_button(ui: &Ui, word: Word, act: SearchAct) -> Html {
    html! { <button type="button" class="link-button" onclick={ui.callback(Act::Search(act))}>{ ui.translate(word) }</button> }
}

fn progress(ui: &Ui, answer: &Answer) -> Html {
    let runs = answer.report.as_ref().map_or(0, |report| report.evidence.kept_runs);
    let stopped = answer.report.as_deref().filter(|_| answer.is_stopped);
    html! {
        <div class="verdict is-open" data-verdict={if stopped.is_some() { "stopped" } else { "searching" }}>
            <b>{ stopped.map_or_else(|| describe_search_progress(ui.lang, runs), |report| describe_no_violation(ui.lang, report)) }</b>
            <p>
                { ui.translate(Word::CanItLoseWhy) }{ " " }
                if answer.is_stopped {
                    { link_button(ui, Word::GoOnSearching, SearchAct::Resume) }
                } else {
                    { link_button(ui, Word::StopSearch, SearchAct::Stop) }
                }
            </p>
        </div>
    }
}

fn loss(ui: &Ui, report: &SearchReport, found: &FoundView, answer: &Answer) -> Html {
    let remedy = if let RemedyState::Found(remedy) = &answer.remedy { Some(remedy) } else { None };
    // An unsafe setting is the cause only if the loss is gone without it.
    let cause = remedy.and_then(|remedy| report.risks.iter().find(|risk| remedy.fixes.iter().any(|fix| fix.removes(risk.kind))));
    html! {
        <>
            <div class="verdict" data-verdict="found">
                <b>{ &found.headline }</b>
                <p>
                    { rich(&cause.map_or_else(|| found.proof.clone(), |risk| describe_risk(ui.lang, risk))) }{ " " }
                    { link_button(ui, Word::WatchTheLoss, SearchAct::Replay(None)) }
                </p>
            </div>
            if let Some(remedy) = remedy {
                <p data-remedy="found">{ rich(&describe_remedy(ui.lang, &report.question.promise, remedy)) }</p>
                <button type="button" class="button is-primary" onclick={ui.callback(Act::Search(SearchAct::ApplyRemedy))}>
                    { apply_remedy_label(ui.lang, &remedy.fixes) }
                </button>
            } else if answer.remedy == RemedyState::None {
                <p data-remedy="none">{ ui.translate(Word::NoRemedy) }</p>
            } else if !answer.has_worker_failed {
                <p class="dim">{ ui.translate(Word::SeekingRemedy) }</p>
            }
            { own_clients(ui, report) }
        </>
    }
}

fn no_loss(ui: &Ui, report: &SearchReport, view: &SearchView) -> Html {
    let is_kept = report.outcome() == SearchOutcome::Kept;
    html! {
        <>
            <div class="verdict is-open" data-verdict={if is_kept { "none" } else { "not-tested" }}>
                <b>{ describe_no_violation(ui.lang, report) }</b>
                if is_kept {
                    <p>{ rich(&describe_search_scope(ui.lang, report)) }</p>
                }
            </div>
            if !report.risks.is_empty() {
                <ul class="search-list" aria-label={ui.translate(Word::UnsafeSettings)}>
                    for risk in &report.risks {
                        <li>{ rich(&describe_risk(ui.lang, risk)) }</li>
                    }
                </ul>
            }
            if is_kept && !report.risks.is_empty() && report.question.faults == 1 {
                { button(ui, Word::TryTwoFaults, Act::Search(SearchAct::Ask(SearchForm { faults: 2, ..view.form.clone() }))) }
            } else if is_kept && view.answer.can_try_acks_1 {
                { button(ui, Word::TryAcks1, Act::Search(SearchAct::TryAcks1)) }
            }
            { own_clients(ui, report) }
        </>
    }
}

fn own_clients(ui: &Ui, report: &SearchReport) -> Option<Html> {
    describe_own_clients(ui.lang, report).map(|clients| html! { <p class="dim">{ rich(&clients) }</p> })
}

/// Renders the chain of causes. Clicking a step seeks to its instant in the found run.
fn steps(ui: &Ui, found: &FoundView) -> Html {
    let step = |line: (usize, &_)| render_row_with_action(ui, line, Act::Search(SearchAct::Replay(Some(found.steps[line.0].at))));
    html! {
        <details>
            <summary>{ ui.translate(Word::HowItBreaks) }</summary>
            <p>{ rich(&found.proof) }</p>
            <ol class="chain" aria-label={ui.translate(Word::HowItBreaks)}>{ for found.steps.iter().enumerate().map(step) }</ol>
            { button(ui, Word::CopyLink, Act::Search(SearchAct::CopyLink)) }
        </details>
    }
}

fn tried(ui: &Ui, report: &SearchReport) -> Html {
    html! {
        <details>
            <summary>{ ui.translate(Word::WhatWasTried) }</summary>
            <ul class="search-list">
                for line in describe_tried(ui.lang, report) {
                    <li>{ rich(&line) }</li>
                }
            </ul>
            <h3>{ ui.translate(Word::NotTried) }</h3>
            <ul class="search-list" aria-label={ui.translate(Word::NotTried)}>
                for label in untried_labels(ui.lang, report) {
                    <li>{ label }</li>
                }
            </ul>
        </details>
    }
}
