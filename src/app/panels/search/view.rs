//! Renders the "Can this lose my data?" panel: the search's progress and its result.

use super::form::{FormView, search_form};
use super::found::FoundView;
use super::grid::grid;
use crate::app::act::{Act, RailPage, SearchAct, SearchForm};
use crate::app::stage::why::render_row_with_action;
use crate::app::ui::{Ui, ViewProps, icon, rich};
use kafka_playground::language::command::Promise;
use kafka_playground::search::evidence::{NotTestedReason, SearchOutcome};
use kafka_playground::search::fault::FaultKind;
use kafka_playground::search::report::{SearchLevel, SearchReport};
use kafka_playground::search::traffic::writes;
use kafka_playground::search::trials::RemedyResult;
use kafka_playground::sim::Micros;
use kafka_playground::text::search::{
    describe_cases_tried, describe_fault_steps, describe_fault_times, describe_interim_violation, describe_late_writes, describe_level,
    describe_milder_form, describe_no_violation, describe_no_violation_so_far, describe_random_runs, describe_random_traffic,
    describe_remedy_cost, describe_remedy_result, describe_remedy_rollout, describe_search_evidence, describe_search_start,
    describe_search_traffic, describe_tried_faults, fault_count_label, fault_kind_label, found_in_copy_note, max_faults_label,
    more_untried_topics_label, node_class_label, time_left_label, untested_topics_warning, untried_case_labels, untried_faults_label,
    untried_topic_label,
};
use kafka_playground::text::{Word, format_clock, format_list};
use std::collections::BTreeSet;
use std::rc::Rc;
use yew::prelude::*;

/// The maximum number of "search this topic" buttons. Each button offers a topic that the search did not cover.
const MAX_TOPIC_BUTTONS: usize = 6;

#[derive(Clone, Default, PartialEq)]
pub(crate) struct SearchView {
    pub(super) asked: SearchForm,
    pub(super) form: FormView,
    pub(super) answer: Option<SearchResultView>,
}

/// The result of a search so far.
#[derive(Clone, PartialEq)]
pub(super) struct SearchResultView {
    pub(super) promise: Promise,
    /// The instant from which faults are injected.
    pub(super) at: Rc<str>,
    /// Whether the found run is displayed.
    pub(super) is_shown: bool,
    pub(super) can_try_acks_1: bool,
    pub(super) report: Option<Rc<SearchReport>>,
    pub(super) is_running: bool,
    /// Whether every case was tried.
    pub(super) is_done: bool,
    pub(super) has_worker_failed: bool,
    /// Whether the user has changed the cluster since the search began.
    pub(super) is_outdated: bool,
    /// The estimated time until all cases with the current number of faults have been tried.
    pub(super) remaining: Option<Micros>,
    pub(super) remedies: Rc<Vec<RemedyResult>>,
    pub(super) found: Option<Rc<FoundView>>,
}

#[function_component]
pub(super) fn SearchPanel(ViewProps { ui, view }: &ViewProps<SearchView>) -> Html {
    let form = use_node_ref();
    html! {
        <section class="panel search">
            { ui.panel_header(Word::CanItLose, Html::default()) }
            if let Some(answer) = &view.answer {
                { result_section(ui, &view.asked, answer) }
            } else {
                { search_form(ui, &view.asked, &view.form, &form) }
                { odds_button(ui) }
            }
        </section>
    }
}

fn odds_button(ui: &Ui) -> Html {
    html! {
        <div class="search-odds">
            <button type="button" class="button" onclick={ui.callback(Act::Open(RailPage::Odds))}>{ ui.translate(Word::HowLikely) }</button>
            <p class="dim">{ ui.translate(Word::HowLikelyWhy) }</p>
        </div>
    }
}

/// The button that opens the search panel from other panels.
#[function_component]
pub(super) fn SearchEntry(ViewProps { ui, view }: &ViewProps<SearchView>) -> Html {
    let answer = view.answer.as_ref().filter(|answer| !answer.is_outdated && answer.promise == Promise::NothingLost);
    html! {
        <section class="panel">
            <button type="button" class="button" onclick={ui.callback(Act::Open(RailPage::Search))}>{ ui.translate(Word::CanItLose) }</button>
            <p class="dim">{ answer.map_or_else(|| ui.translate(Word::CanItLoseWhy).to_owned(), |answer| headline(ui, answer)) }</p>
        </section>
    }
}

fn headline(ui: &Ui, answer: &SearchResultView) -> String {
    match (&answer.found, answer.report.as_deref().map(|report| (report, report.outcome()))) {
        (Some(found), _) => found.headline.clone(),
        (None, Some((_, SearchOutcome::Broken))) => describe_interim_violation(ui.lang, &answer.promise).to_owned(),
        (None, Some((report, outcome))) if !answer.is_running || outcome != SearchOutcome::NotTested(NotTestedReason::Unfinished) => {
            describe_no_violation(ui.lang, report)
        }
        (None, _) => describe_no_violation_so_far(ui.lang, &answer.promise).to_owned(),
    }
}

fn result_section(ui: &Ui, asked: &SearchForm, answer: &SearchResultView) -> Html {
    let SearchResultView { promise, at, report, is_running: goes_on, is_done, found, .. } = answer;
    let report = report.as_deref();
    let tried = report.map_or(0, |report| report.levels.iter().map(|level| level.tally.tried_count()).sum());
    let unwritten = report.map_or(&[][..], |report| &report.left_out.topics);
    html! {
        <>
            <div class={classes!("verdict", found.is_none().then_some("is-open"))} data-verdict={verdict(answer)}>
                <b>{ headline(ui, answer) }</b>
                if let Some(found) = found {
                    <p>{ rich(&found.proof) }</p>
                    if let Some(run) = report.and_then(|report| report.found.as_ref()).filter(|run| !run.steps.is_empty()) {
                        <p>{ ui.translate(Word::SearchFaults) }{ ": " }{ describe_fault_steps(ui.lang, &run.steps) }</p>
                    }
                    if let Some(milder) = report.and_then(|report| report.milder.as_ref()) {
                        <p>{ describe_milder_form(ui.lang, milder) }</p>
                    }
                    if !answer.is_shown {
                        <p>{ found_in_copy_note(ui.lang, at) }</p>
                    }
                } else if let Some(report) = report.filter(|_| *is_done) {
                    if *promise != Promise::NothingLost {
                        <p>{ rich(&describe_search_start(ui.lang, promise, at)) }</p>
                    }
                    <p>{ describe_search_evidence(ui.lang, report) }{ " " }{ describe_cases_tried(ui.lang, tried) }</p>
                    if !unwritten.is_empty() {
                        <p>{ rich(&untested_topics_warning(ui.lang, unwritten)) }</p>
                    }
                } else {
                    <p>{ rich(&describe_search_start(ui.lang, promise, at)) }</p>
                }
            </div>
            if answer.is_outdated {
                <p class="bad">{ ui.translate(Word::ChangedSince) }</p>
                <div class="search-buttons">{ button(ui, Word::SearchAgain, SearchAct::Begin) }</div>
            } else if *is_done && found.is_none() && answer.can_try_acks_1 {
                <div class="search-buttons">
                    <button type="button" class="button is-primary" onclick={ui.callback(Act::Search(SearchAct::TryAcks1))}>{ ui.translate(Word::TryAcks1) }</button>
                </div>
                <p class="dim">{ ui.translate(Word::TryAcks1Why) }</p>
            }
            if let Some(found) = found {
                { steps(ui, found) }
                { remedies(ui, &answer.remedies) }
            }
            if let Some(report) = report {
                { levels(ui, answer, report) }
            }
            if answer.has_worker_failed {
                <p class="bad" role="alert">{ ui.translate(Word::SearchBrokeOff) }</p>
            }
            { buttons(ui, answer) }
            { odds_button(ui) }
            if let Some(report) = report.filter(|report| if found.is_some() { is_found_in_whole_level(report) } else { *is_done }) {
                { coverage(ui, asked, report, *goes_on) }
            }
            if let Some(report) = report.filter(|report| has_grid(report)) {
                <h3>{ ui.translate(if found.is_some() { Word::FaultsThatBreak } else { Word::EveryFault }) }</h3>
                { grid(ui, promise, report) }
                <p class="search-key dim">
                    <i data-outcome="broken" />{ ui.translate(Word::Breaks) }<i data-outcome="kept" />{ ui.translate(Word::NoneFound) }
                    <i data-outcome="open" />{ ui.translate(Word::NotYetTried) }
                </p>
            }
        </>
    }
}

/// Whether the last search level (number of faults) both found a violation and tried all its cases. Only then is the "Tried" section
/// accurate.
fn is_found_in_whole_level(report: &SearchReport) -> bool {
    report.levels.last().is_some_and(|level| level.is_done && level.faults > 0 && level.tally.broken > 0)
}

/// Whether to show the grid of cases. It is hidden if a random run found the violation, because such a run has no cell.
fn has_grid(report: &SearchReport) -> bool {
    let is_broken = |level: &SearchLevel| level.tally.broken > 0;
    !report.squares.is_empty() && (report.found.is_none() || report.levels.iter().any(is_broken))
}

fn verdict(answer: &SearchResultView) -> &'static str {
    match answer.report.as_ref().map(|report| report.outcome()) {
        _ if answer.found.is_some() => "found",
        Some(SearchOutcome::Kept) => "none",
        Some(SearchOutcome::NotTested(reason)) if reason != NotTestedReason::Unfinished => "not-tested",
        _ if answer.is_running => "searching",
        _ => "stopped",
    }
}

/// Renders the chain of causes. Clicking a step seeks to its instant in the found run.
fn steps(ui: &Ui, found: &FoundView) -> Html {
    let step = |line: (usize, &_)| render_row_with_action(ui, line, Act::Search(SearchAct::Replay(Some(found.steps[line.0].at))));
    html! {
        <>
            <ol class="chain" aria-label={ui.translate(Word::HowItBreaks)}>{ for found.steps.iter().enumerate().map(step) }</ol>
            <div class="search-buttons">
                <button type="button" class="button is-primary" onclick={ui.callback(Act::Search(SearchAct::Replay(None)))}>
                    { icon("play") }{ ui.translate(Word::Replay) }
                </button>
                <button type="button" class="button" onclick={ui.callback(Act::Search(SearchAct::CopyLink))}>{ icon("link") }{ ui.translate(Word::CopyLink) }</button>
            </div>
        </>
    }
}

/// Renders the settings that were tried as remedies, and whether each would have helped.
fn remedies(ui: &Ui, tried: &[RemedyResult]) -> Html {
    if tried.is_empty() {
        return Html::default();
    }
    let row = |tried @ RemedyResult { setting, can_compare, .. }: &RemedyResult| {
        let helps = tried.helps();
        html! {
            <li data-helps={helps.map(|helps| helps.to_string())}>
                { helps.map(|helps| icon(if helps { "check" } else { "x" })) }
                <code>{ setting }</code>
                <span class="dim">{ describe_remedy_result(ui.lang, tried) }</span>
                if let Some(rollout) = describe_remedy_rollout(ui.lang, tried) {
                    <span class="dim">{ rollout }</span>
                }
                if tried.replay != SearchOutcome::Broken {
                    <span class="dim">{ describe_remedy_cost(ui.lang, tried) }</span>
                }
                if *can_compare {
                    <button type="button" class="link-button" onclick={ui.callback(Act::Search(SearchAct::Compare(setting.as_str().into())))}>
                        { ui.translate(Word::CompareWith) }<span class="visually-hidden">{ " " }{ setting }</span>
                    </button>
                }
            </li>
        }
    };
    html! {
        <>
            <h3>{ ui.translate(Word::SavedBy) }</h3>
            <ul class="search-remedies" aria-label={ui.translate(Word::SavedBy)}>{ for tried.iter().map(row) }</ul>
            <p class="dim">{ ui.translate(Word::ChangedAlone) }</p>
        </>
    }
}

/// Renders the result of each level (number of faults), with a progress bar for the running level.
fn levels(ui: &Ui, answer: &SearchResultView, report: &SearchReport) -> Html {
    let row = |of: &SearchLevel| {
        html! {
            <li data-faults={of.faults.to_string()} data-done={of.is_done.to_string()}>
                <b>{ fault_count_label(ui.lang, of.faults) }</b>
                <span class="num">{ describe_level(ui.lang, &answer.promise, of) }</span>
                if !of.is_done && answer.is_running {
                    <progress value={of.tally.tried_count().to_string()} max={of.cases.max(1).to_string()} aria-label={fault_count_label(ui.lang, of.faults)} />
                }
            </li>
        }
    };
    html! {
        <ol class="search-levels" aria-label={ui.translate(Word::Tried)}>
            { for report.levels.iter().map(row) }
            if report.random.run > 0 {
                <li><b>{ ui.translate(Word::AtRandom) }</b><span class="num">{ describe_random_runs(ui.lang, &answer.promise, &report.random) }</span></li>
            }
        </ol>
    }
}

fn button(ui: &Ui, word: Word, act: SearchAct) -> Html {
    html! { <button type="button" class="button" onclick={ui.callback(Act::Search(act))}>{ ui.translate(word) }</button> }
}

fn buttons(ui: &Ui, answer: &SearchResultView) -> Html {
    html! {
        <>
            <div class="search-buttons">
                if answer.is_running {
                    { button(ui, Word::StopSearch, SearchAct::Stop) }
                } else if verdict(answer) == "stopped" && answer.report.is_some() {
                    { button(ui, Word::GoOnSearching, SearchAct::Resume) }
                }
                { button(ui, Word::AskSomethingElse, SearchAct::AskAgain) }
            </div>
            if answer.is_running {
                <p class="dim">{ answer.remaining.map(|time| format!("{}. ", time_left_label(ui.lang, time))) }{ ui.translate(Word::SearchGoesOn) }</p>
            }
        </>
    }
}

/// Renders the search's coverage: a summary of the cases that were tried, and buttons that extend the search to other cases.
fn coverage(ui: &Ui, asked: &SearchForm, report: &SearchReport, goes_on: bool) -> Html {
    let question = &report.question;
    // The search stops at the smallest number of faults that breaks the promise.
    let most = report.levels.last().map_or(0, |level| level.faults);
    let times: BTreeSet<Micros> = report.squares.iter().map(|square| square.at).collect();
    let ends = [times.first(), times.last()].map(|at| format_clock(at.copied().unwrap_or_default()));
    let pair = |word: Word, value: Html| html! { <div><dt>{ ui.translate(word) }</dt><dd>{ value }</dd></div> };
    let next = |words: String, act: SearchAct| {
        html! { <li><button type="button" class="button" disabled={goes_on} onclick={ui.callback(Act::Search(act))}>{ words }</button></li> }
    };
    let more = |change: &dyn Fn(&mut SearchForm)| {
        let mut more = asked.clone();
        change(&mut more);
        SearchAct::Next(more)
    };
    let meanwhile = match &writes(&report.traffic)[..] {
        [] => html! { ui.translate(Word::NobodySends) },
        all => all.iter().map(|(producer, to)| html! { <div>{ rich(&describe_search_traffic(ui.lang, producer, to)) }</div> }).collect(),
    };
    let late_writes = describe_late_writes(ui.lang, report).map(|late| html! { <div>{ rich(&late) }</div> });
    let random_writes = describe_random_traffic(ui.lang, report).map(|random| html! { <div>{ random }</div> });
    let others = FaultKind::ALL.iter().filter(|(_, kind)| !question.kinds.contains(kind));
    html! {
        <>
            <h3>{ ui.translate(Word::Tried) }</h3>
            <dl class="search-tried">
                { pair(Word::SearchFaults, html! { describe_tried_faults(ui.lang, &report.tried_kinds(), &report.durations) }) }
                { pair(Word::SearchWho, html! { format_list(asked.roles.iter().map(|of| node_class_label(ui.lang, *of))) }) }
                { pair(Word::SearchMany, html! { max_faults_label(ui.lang, most) }) }
                { pair(Word::SearchWhen, html! { describe_fault_times(ui.lang, times.len(), [&ends[0], &ends[1]]) }) }
                { pair(Word::SearchMeanwhile, html! { <>{ meanwhile }{ late_writes }{ random_writes }</> }) }
            </dl>
            <h3>{ ui.translate(Word::NotTried) }</h3>
            <ul class="search-next" aria-label={ui.translate(Word::NotTried)}>
                { for others.map(|(_, of)| next(fault_kind_label(ui.lang, *of).to_owned(), more(&|asked| asked.kinds.push(*of)))) }
                for of in &report.left_out.roles {
                    { next(untried_faults_label(ui.lang, node_class_label(ui.lang, *of)), more(&|asked| asked.roles.push(*of))) }
                }
                if !question.spared.is_empty() {
                    { next(untried_faults_label(ui.lang, &format_list(&question.spared)), more(&|asked| asked.spared.clear())) }
                }
                for topic in report.left_out.topics.iter().take(MAX_TOPIC_BUTTONS) {
                    { next(untried_topic_label(ui.lang, topic), more(&|asked| asked.topic = Some(topic.clone()))) }
                }
                if report.left_out.topics.len() > MAX_TOPIC_BUTTONS {
                    { next(more_untried_topics_label(ui.lang, report.left_out.topics.len() - MAX_TOPIC_BUTTONS), SearchAct::AskAgain) }
                }
                if report.found.is_none() {
                    { next(fault_count_label(ui.lang, most + 1), more(&|asked| asked.faults += 1)) }
                    if !report.has_runs_beyond_scope() {
                        { next(ui.translate(Word::MoreAtRandom).to_owned(), SearchAct::AtRandom) }
                    }
                }
            </ul>
            for label in untried_case_labels(ui.lang, report) {
                <p class="dim">{ ui.translate(Word::NotTried) }{ ": " }{ label }</p>
            }
            <p class="dim">{ ui.translate(Word::NotTriedWhy) }</p>
        </>
    }
}
