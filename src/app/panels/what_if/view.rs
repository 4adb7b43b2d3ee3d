//! Renders the "What if" panel: the question as a sentence, and a table of what each failure costs and why.

use crate::app::act::{Act, MainView, RailPage, WhatIfAct};
use crate::app::ui::{Ui, ViewProps, aria_bool, rich, selected_value};
use kafka_playground::judge::{Harm, Note};
use kafka_playground::lab::diagnosis::Remedy;
use kafka_playground::sim::{Micros, SECOND};
use kafka_playground::text::diagnosis::{applied_remedy_label, describe_cause, remedy_cost, remedy_label};
use kafka_playground::text::promise::describe_harm;
use kafka_playground::text::report::describe_note;
use kafka_playground::text::what_if::{
    describe_backlog, describe_controllers_elsewhere, describe_coverage, describe_remaining, describe_stopped, describe_unwritable,
    describe_weak_brokers, failing_nodes_label, failure_duration_label, failure_mode_label, failure_scope_label, outage_label,
    rows_measured_label,
};
use kafka_playground::text::{Lang, Rich, Word, format_duration_us};
use kafka_playground::what_if::{Failure, FailureImpact, FailureMode, FailureScope, Finding, WhatIfRow};
use yew::prelude::*;

const SCOPES: [FailureScope; 3] = [FailureScope::Broker, FailureScope::Rack, FailureScope::TwoBrokers];
const MODES: [FailureMode; 4] = [FailureMode::Crash, FailureMode::PowerLoss, FailureMode::DiskLoss, FailureMode::CutOff];
const DURATIONS: [Option<Micros>; 3] = [Some(10 * SECOND), Some(120 * SECOND), None];

#[derive(Clone, Default, PartialEq)]
pub(crate) struct WhatIfView {
    pub(crate) failure: Failure,
    pub(crate) rows: Vec<WhatIfRow>,
    /// The remedy for each row.
    pub(crate) remedies: Vec<Option<Remedy>>,
    /// The remedy with which the cluster has just been changed.
    pub(crate) applied: Option<Remedy>,
    /// The brokers that are down without any failure, and those that are out of sync.
    pub(crate) down: Vec<i32>,
    pub(crate) lagging: Vec<i32>,
    /// The expanded row.
    pub(crate) selected: Option<usize>,
    pub(crate) has_topics: bool,
    pub(crate) has_racks: bool,
    pub(crate) has_controllers_without_rack: bool,
    /// Real clients can't be forked, so the table says that it leaves them out.
    pub(crate) has_outside_clients: bool,
}

#[function_component]
pub(crate) fn WhatIf(ViewProps { ui, view }: &ViewProps<WhatIfView>) -> Html {
    let impacts = Vec::from_iter(view.rows.iter().filter_map(|row| row.impact.as_deref()));
    let is_busy = impacts.len() < view.rows.len();
    let coverage = impacts.iter().map(|impact| &impact.coverage).min_by_key(|coverage| coverage.probed);
    // Most rows have this cause, so it is said once.
    let failover = impacts.iter().flat_map(|impact| impact.causes()).find(|cause| cause.is_routine());
    let has_assumed_quorum = view.failure.scope == FailureScope::Rack && view.has_controllers_without_rack;
    let notes = coverage.and_then(|coverage| describe_unwritable(ui.lang, coverage)).into_iter();
    let notes = notes.chain(has_assumed_quorum.then(|| describe_controllers_elsewhere(ui.lang)));
    html! {
        <section class="panel what-if" aria-label={ui.translate(Word::WhatIf)}>
            <header>{ question(ui, view) }{ ui.icon_button("x", Word::Close, Act::Open(RailPage::None)) }</header>
            if let Some(remedy) = &view.applied {
                <p role="status">
                    { applied_remedy_label(ui.lang, remedy) }{ " " }
                    if !is_busy && !impacts.is_empty() {
                        { rich(&describe_remaining(ui.lang, impacts.iter().filter(|it| !it.is_routine()).count(), impacts.len())) }
                    }
                </p>
            }
            if let Some(weak) = describe_weak_brokers(ui.lang, &view.down, &view.lagging) {
                <p>{ rich(&weak) }</p>
            }
            if view.rows.is_empty() {
                <p class="note">{ ui.translate(if view.has_topics { Word::TooFewBrokers } else { Word::NoTopicToHurt }) }</p>
            } else {
                <table aria-busy={aria_bool(is_busy)}>
                    <thead>
                        <tr>
                            <th scope="col"><span class="visually-hidden">{ ui.translate(Word::Fails) }</span></th>
                            for word in [Word::NoWrites, Word::NoReads, Word::LostRecords] {
                                <th scope="col" class="num">{ ui.translate(word) }</th>
                            }
                        </tr>
                    </thead>
                    { for view.rows.iter().enumerate().map(|(at, it)| row(ui, view, at, it)) }
                </table>
            }
            if is_busy {
                <p class="dim">{ rows_measured_label(ui.lang, impacts.len(), view.rows.len()) }</p>
            } else if let Some(coverage) = coverage {
                <p class="dim">
                    { rich(&Rich::join_sentences([describe_coverage(ui.lang, coverage)].into_iter().chain(failover.map(|it| describe_cause(ui.lang, it, &[]))))) }
                </p>
            }
            for note in notes {
                <p class="note">{ rich(&note) }</p>
            }
            if view.has_outside_clients {
                <p class="note">{ ui.translate(Word::WhatIfOutside) }</p>
            } else {
                <p>
                    <button type="button" class="link-button" onclick={ui.callback(Act::ShowView(MainView::InOut))}>
                        { ui.translate(Word::PasteOwnCluster) }
                    </button>
                </p>
            }
        </section>
    }
}

fn question(ui: &Ui, view: &WhatIfView) -> Html {
    let (asked, lang) = (view.failure, ui.lang);
    let scopes = SCOPES.into_iter().filter(|scope| view.has_racks || *scope != FailureScope::Rack);
    let scope = choice(ui, Word::Fails, asked, scopes.map(|scope| Failure { scope, ..asked }).collect(), &|it| {
        failure_scope_label(lang, it.scope).into()
    });
    let mode =
        choice(ui, Word::HowTheyFail, asked, MODES.map(|mode| Failure { mode, ..asked }).into(), &|it| failure_mode_label(lang, it).into());
    let durations = DURATIONS.map(|duration| Failure { duration, ..asked }).into();
    let duration = choice(ui, Word::HowLong, asked, durations, &|it| failure_duration_label(lang, it.duration));
    match lang {
        Lang::En => html! { <h2>{ "What if " }{ scope }{ " " }{ mode }{ " for " }<span class="nowrap">{ duration }{ "?" }</span></h2> },
        Lang::Ko => html! { <h2>{ scope }{ " " }{ duration }{ " " }<span class="nowrap">{ mode }{ "?" }</span></h2> },
    }
}

/// Words of the question that can be changed. An invisible `select` lies over them, because a visible one is as wide as its longest option.
fn choice(ui: &Ui, name: Word, asked: Failure, options: Vec<Failure>, label: &dyn Fn(Failure) -> String) -> Html {
    let items = Vec::from_iter(options.iter().enumerate().map(|(at, option)| {
        html! { <option value={at.to_string()} selected={*option == asked}>{ label(*option) }</option> }
    }));
    let onchange = ui.filter_callback(move |event: Event| {
        Some(Act::WhatIf(WhatIfAct::Ask(*options.get(selected_value(&event)?.parse::<usize>().ok()?)?)))
    });
    html! {
        <span class="what-if-choice">
            <span aria-hidden="true">{ label(asked) }</span>
            <select aria-label={ui.translate(name)} {onchange}>{ items }</select>
        </span>
    }
}

fn row(ui: &Ui, view: &WhatIfView, at: usize, row: &WhatIfRow) -> Html {
    let is_open = view.selected == Some(at);
    let onclick = ui.callback(Act::WhatIf(WhatIfAct::Select(at)));
    html! {
        <tbody class={is_open.then_some("is-selected")}>
            <tr>
                <th scope="row">
                    <button type="button" aria-expanded={aria_bool(is_open)} {onclick}>{ failing_nodes_label(ui.lang, row) }</button>
                </th>
                if let Some(impact) = &row.impact {
                    { wait(ui, &impact.no_writes) }
                    { wait(ui, &impact.no_reads) }
                    <td class={classes!("num", (impact.lost.amount > 0).then_some("bad"))}>{ impact.lost.amount }</td>
                } else {
                    for _ in 0..3 {
                        <td class="num dim">{ "·" }</td>
                    }
                }
            </tr>
            { row.impact.as_ref().and_then(|impact| explanation(ui, view, at, row, impact)) }
        </tbody>
    }
}

fn wait(ui: &Ui, wait: &Finding) -> Html {
    let is_bad = wait.is_ongoing || wait.cause.as_ref().is_some_and(|cause| !cause.is_routine());
    let title = format_duration_us(ui.lang, wait.amount);
    html! { <td class={classes!("num", is_bad.then_some("bad"))} {title}>{ outage_label(ui.lang, wait) }</td> }
}

/// The causes of a row that is bad or expanded, and its buttons.
fn explanation(ui: &Ui, view: &WhatIfView, at: usize, row: &WhatIfRow, impact: &FailureImpact) -> Option<Html> {
    let is_open = view.selected == Some(at);
    let causes = impact.causes().into_iter().filter(|cause| is_open || !cause.is_routine());
    let mut sentences = Vec::from_iter(causes.map(|cause| describe_cause(ui.lang, cause, &row.nodes)));
    // The sentence for a loss can begin with that for the outage.
    let first = sentences.first().map(Rich::text).unwrap_or_default();
    sentences.retain(|sentence| first == sentence.text() || !first.starts_with(&sentence.text()));
    sentences.dedup();
    sentences.extend(describe_stopped(ui.lang, &impact.stopped));
    sentences.extend(impact.backlog.map(|backlog| describe_backlog(ui.lang, backlog)));
    // Harm that has no column. A record that comes twice is usual after a failure, so only an expanded row mentions that.
    let harms = if is_open { &[Harm::Skipped, Harm::StoredTwice, Harm::OutOfOrder, Harm::ReadTwice][..] } else { &[Harm::Skipped] };
    // A lost record counts as skipped too.
    let is_new = |harm: &&Harm| **harm != Harm::Skipped || impact.report.count(Harm::Skipped) > impact.report.lost_count();
    sentences.extend(harms.iter().filter(is_new).filter_map(|harm| describe_harm(ui.lang, &impact.report, *harm)));
    let lost_state = impact.report.notes.iter().filter(|note| matches!(note, Note::CoordinatorStateLost(_)));
    sentences.extend(lost_state.map(|note| describe_note(ui.lang, note)));
    // One button is enough for the rows that share a remedy.
    let remedy = view.remedies.get(at)?.as_ref().filter(|remedy| is_open || !view.remedies[..at].iter().flatten().any(|it| it == *remedy));
    (is_open || !sentences.is_empty() || impact.lost.amount > 0).then(|| {
        html! {
            <tr class="what-if-cause">
                <td colspan="4">
                    <p>
                        { rich(&Rich::join_sentences(sentences)) }{ " " }
                        <button type="button" class="link-button" onclick={ui.callback(Act::WhatIf(WhatIfAct::Watch(at)))}>
                            { ui.translate(Word::WatchFailure) }<span class="visually-hidden">{ ": " }{ failing_nodes_label(ui.lang, row) }</span>
                        </button>
                    </p>
                    if let Some(remedy) = remedy {
                        <button type="button" class="button" onclick={ui.callback(Act::WhatIf(WhatIfAct::Remedy(remedy.clone())))}>
                            { remedy_label(ui.lang, remedy) }
                        </button>
                        <p class="dim">{ remedy_cost(ui.lang, remedy) }</p>
                    }
                </td>
            </tr>
        }
    })
}
