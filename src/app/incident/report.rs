//! The side panel of an incident. It lists the problems by severity, each with a link to its time, and explains a partition's state.

use super::analysis::SharedAnalysis;
use super::{IncidentPanel, LoadedIncident};
use crate::app::act::{Act, IncidentAct};
use crate::app::timeline::format_percent;
use crate::app::ui::arrow_keys::move_focus_by_arrow_key;
use crate::app::ui::{Ui, icon, is_checked, rich, terms};
use kafka_playground::incident::IndexedPartition;
use kafka_playground::incident::why::{ExplainedChange, explain_partition_state};
use kafka_playground::text::incident::{self as text, HarmCategory, IncidentLine, IncidentSection};
use kafka_playground::text::{Term, Word, format_duration_ms, format_time_of_day, in_out};
use yew::prelude::*;

/// The glossary terms that the report uses.
const TERMS: [Term; 3] = [Term::Isr, Term::Elr, Term::Fenced];

/// The maximum number of lines shown in each section of the report.
const MAX_SECTION_LINES: usize = 40;
const MAX_EVENTS: usize = 200;

pub(super) fn view(ui: &Ui, shown: &LoadedIncident) -> Html {
    html! {
        <>
            <div class="rail-upper">
                { match shown.panel { IncidentPanel::Report => html! { <Report {ui} analysis={SharedAnalysis(shown.analysis.clone())} line={shown.line} is_neutral={shown.original.is_some()} /> }, IncidentPanel::Why(id) => reasons(ui, shown, id) } }
            </div>
            <div class="incident-ways">
                if shown.analysis.has_repeatable_failure() {
                    <button type="button" class="button" title={ui.translate(Word::TryAgainWhy)} onclick={ui.callback(Act::Incident(IncidentAct::TryAgain))}>
                        { icon("undo") }<span>{ ui.translate(Word::TryAgain) }</span>
                    </button>
                }
                if shown.panel == IncidentPanel::Report && !shown.affected_partitions().is_empty() {
                    <button type="button" class="button" onclick={ui.callback(Act::Incident(IncidentAct::Why))}>{ ui.translate(Word::Why) }{ " " }<kbd>{ "W" }</kbd></button>
                }
                <button type="button" class="button is-primary" title={ui.translate(Word::GoOnWhy)} onclick={ui.callback(Act::Incident(IncidentAct::SimulateFromHere))}>
                    { icon("branch") }<span>{ ui.translate(Word::GoOnFromHere) }</span>
                </button>
            </div>
        </>
    }
}

#[derive(PartialEq, Properties)]
struct ReportProps {
    ui: Ui,
    analysis: SharedAnalysis,
    /// The report line that the user selected last, as section index and line index.
    line: Option<(usize, usize)>,
    is_neutral: bool,
}

/// The incident report. It is a separate component so that it isn't re-rendered when the playhead moves.
#[function_component]
fn Report(ReportProps { ui, analysis: SharedAnalysis(analysis), line, is_neutral }: &ReportProps) -> Html {
    let sections = analysis.sections(ui.lang);
    let (from, to) = text::incident_period(&sections).unwrap_or(analysis.incident.times);
    let onchange = ui.filter_callback(|event: Event| is_checked(&event).map(|is_on| Act::Incident(IncidentAct::Anonymize(is_on))));
    html! {
        <section class="panel incident-report roam" onkeydown={move_focus_by_arrow_key}>
            <header>
                <h2>{ ui.translate(Word::WhatHurt) }</h2>
                <button type="button" class="button" onclick={ui.callback(Act::Incident(IncidentAct::Copy))}>{ icon("copy") }{ ui.translate(Word::CopyMarkdown) }</button>
                { ui.icon_button("x", Word::AnotherLog, Act::Incident(IncidentAct::Leave)) }
            </header>
            <p class="incident-report-when"><span class="num">{ text::format_period(ui.lang, from, to) }</span><label><input type="checkbox" checked={*is_neutral} {onchange} />{ ui.translate(Word::NeutralNames) }</label></p>
            if let Some(note) = text::opening_note(ui.lang, &analysis.incident, &sections) {
                <p>{ note }</p>
            }
            { for sections.iter().enumerate().filter(|(_, section)| !section.lines.is_empty()).map(|(at, section)| section_view(ui, *line, at, section, (from, to))) }
            <details>
                <summary>{ ui.translate(Word::WhatHappened) }{ " " }<span class="count num">{ analysis.events.len() }</span></summary>
                <ol class="incident-events">
                    { for analysis.events.iter().take(MAX_EVENTS).enumerate().map(|(number, event)| html! {
                        <li><button type="button" data-roam="true" onclick={ui.callback(Act::Incident(IncidentAct::Event(number)))}><time>{ format_time_of_day(event.times.0) }</time><span>{ text::describe_event(ui.lang, &analysis.incident, event).join(" · ") }</span></button></li>
                    }) }
                    if analysis.events.len() > MAX_EVENTS {
                        <li class="dim">{ in_out::and_more_label(ui.lang, analysis.events.len() - MAX_EVENTS) }</li>
                    }
                </ol>
            </details>
            { terms(ui, &TERMS) }
            { for text::report_notes(ui.lang, &analysis.incident, &analysis.report).iter().map(|note| html! { <p class="dim small">{ rich(note) }</p> }) }
        </section>
    }
}

fn section_view(ui: &Ui, followed: Option<(usize, usize)>, at: usize, section: &IncidentSection, extent: (i64, i64)) -> Html {
    let class = match section.harm {
        HarmCategory::Lost if section.count > 0 => "is-lost",
        HarmCategory::Offline if section.count > 0 => "is-offline",
        _ => "",
    };
    html! {
        <>
            <h3><span class={classes!("incident-count", class)}>{ section.count }</span><span>{ rich(&section.title) }</span></h3>
            <ol>
                { for section.lines.iter().take(MAX_SECTION_LINES).enumerate().map(|(number, line)| {
                    let class = (followed == Some((at, number))).then_some("is-followed");
                    html! { <li key={number}><button type="button" data-roam="true" class={classes!(class, line.span.is_none().then_some("is-short"))} onclick={ui.callback(Act::Incident(IncidentAct::Line(at, number)))}>{ row(ui, section.harm, line, extent) }</button></li> }
                }) }
                if section.lines.len() + section.omitted > MAX_SECTION_LINES {
                    <li class="dim">{ in_out::and_more_label(ui.lang, section.lines.len() + section.omitted - MAX_SECTION_LINES) }</li>
                }
            </ol>
        </>
    }
}

fn row(ui: &Ui, harm: HarmCategory, line: &IncidentLine, (from, to): (i64, i64)) -> Html {
    let place = |time: i64| ((time - from).clamp(0, to - from) * 10_000 / (to - from).max(1)) as u32;
    let bar = |(from, to): (i64, i64)| {
        let (x, end) = (place(from), place(to));
        let (y, height) = if harm == HarmCategory::BrokerAway { ("4", "3") } else { ("1", "9") };
        html! {
            <svg class={classes!("incident-span", (harm == HarmCategory::BrokerAway).then_some("is-away"))} width="100%" height="11" aria-hidden="true">
                <path class="timeline-rule" d="M0 5.5h400" /><rect {y} {height} x={format_percent(x)} width={format_percent((end - x).max(100))} rx="1.5" />
            </svg>
        }
    };
    html! {
        <>
            <b class={(!line.partitions.is_empty()).then_some("mono")}>{ for line.who.split(' ').map(|name| html! { <><span class="nowrap">{ name }</span>{ " " }</> }) }</b>
            <time>{ text::format_log_time((from, to), line.time) }</time>
            if let Some(span) = line.span {
                { bar(span) }
                <span class="num incident-length">{ format_duration_ms(span.1 - span.0, ui.lang) }</span>
            }
            if !line.text.is_empty() {
                <span class="incident-says">{ rich(&line.text) }</span>
            }
        </>
    }
}

fn reasons(ui: &Ui, shown: &LoadedIncident, id: IndexedPartition) -> Html {
    let incident = &shown.analysis.incident;
    let steps = explain_partition_state(incident, id, shown.after);
    let state = incident.partition(id.0, id.1).and_then(|past| past.after(shown.after));
    let step = |(number, step): (usize, &ExplainedChange)| {
        html! {
            <li>
                <button type="button" onclick={ui.callback(Act::Incident(IncidentAct::MetadataChange(step.moment)))}>
                    <b class="chain-number">{ number + 1 }</b>
                    <span class="incident-cause">{ rich(&text::describe_cause(ui.lang, step)) }<span class="dim">{ " " }{ text::partition_state_label(ui.lang, &step.after) }</span></span>
                    <time>{ format_time_of_day(step.time) }</time>
                </button>
            </li>
        }
    };
    html! {
        <section class="panel incident-why">
            <header>
                <h2><span class="kicker">{ text::partition_label(ui.lang) }</span><span class="mono">{ incident.partition_name(id.0, id.1) }</span></h2>
                <button type="button" class="button" onclick={ui.callback(Act::Incident(IncidentAct::Report))}>{ icon("undo") }{ ui.translate(Word::BackToReport) }</button>
            </header>
            if let Some(state) = state {
                <p class="incident-state">{ text::partition_state_label(ui.lang, state) }</p>
            }
            <h3>{ ui.translate(Word::Why) }</h3>
            <ol class="chain">{ for steps.iter().enumerate().map(step) }</ol>
            <p class="note">{ ui.translate(Word::WhoOrdered) }</p>
            { terms(ui, &TERMS) }
        </section>
    }
}
