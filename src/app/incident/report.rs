//! An incident's rail: the problems by severity, each linking to its time, and the explanation of a partition's state.

use super::analysis::Shared;
use super::{Panel, Shown};
use crate::app::act::{Act, Incident};
use crate::app::timeline::percent;
use crate::app::ui::arrow_keys::roam;
use crate::app::ui::{Ui, checked, icon, rich, terms};
use kafka_playground::incident::report::Id;
use kafka_playground::incident::why::{Step, why};
use kafka_playground::text::incident::{self as text, Harm, Line, Section};
use kafka_playground::text::{Term, Word, in_out, lasted, time_of_day};
use yew::prelude::*;

/// The glossary terms that the report uses.
const TERMS: [Term; 3] = [Term::Isr, Term::Elr, Term::Fenced];

/// The most lines shown per section.
const LINES: usize = 40;
const EVENTS: usize = 200;

pub(super) fn view(ui: &Ui, shown: &Shown) -> Html {
    html! {
        <>
            <div class="rail-upper">
                { match shown.panel { Panel::Report => html! { <Report {ui} analysis={Shared(shown.analysis.clone())} line={shown.line} is_neutral={shown.own.is_some()} /> }, Panel::Why(id) => reasons(ui, shown, id) } }
            </div>
            <div class="incident-ways">
                if shown.analysis.can_try_again() {
                    <button type="button" class="button" title={ui.say(Word::TryAgainWhy)} onclick={ui.act(Act::Incident(Incident::TryAgain))}>
                        { icon("undo") }<span>{ ui.say(Word::TryAgain) }</span>
                    </button>
                }
                if shown.panel == Panel::Report && !shown.troubled().is_empty() {
                    <button type="button" class="button" onclick={ui.act(Act::Incident(Incident::Why))}>{ ui.say(Word::Why) }{ " " }<kbd>{ "W" }</kbd></button>
                }
                <button type="button" class="button is-primary" title={ui.say(Word::GoOnWhy)} onclick={ui.act(Act::Incident(Incident::GoOn))}>
                    { icon("branch") }<span>{ ui.say(Word::GoOnFromHere) }</span>
                </button>
            </div>
        </>
    }
}

#[derive(PartialEq, Properties)]
struct ReportProps {
    ui: Ui,
    analysis: Shared,
    /// The report line that the user selected last, as section index and line index.
    line: Option<(usize, usize)>,
    is_neutral: bool,
}

/// A separate component, so that it isn't re-rendered when the playhead moves.
#[function_component]
fn Report(ReportProps { ui, analysis: Shared(analysis), line, is_neutral }: &ReportProps) -> Html {
    let sections = analysis.sections(ui.lang);
    let extent = text::extent(&sections);
    let (from, to) = extent.unwrap_or(analysis.incident.times);
    let onchange = ui.act_of(|event: Event| checked(&event).map(|is_on| Act::Incident(Incident::Neutral(is_on))));
    html! {
        <section class="panel incident-report roam" onkeydown={roam}>
            <header>
                <h2>{ ui.say(Word::WhatHurt) }</h2>
                <button type="button" class="button" onclick={ui.act(Act::Incident(Incident::Copy))}>{ icon("copy") }{ ui.say(Word::CopyMarkdown) }</button>
                { ui.icon_button("x", Word::AnotherLog, Act::Incident(Incident::Leave)) }
            </header>
            <p class="incident-report-when"><span class="num">{ text::when(ui.lang, from, to) }</span><label><input type="checkbox" checked={*is_neutral} {onchange} />{ ui.say(Word::NeutralNames) }</label></p>
            if extent.is_none() {
                <p>{ text::quiet(ui.lang) }</p>
            }
            { for sections.iter().enumerate().filter(|(_, section)| !section.lines.is_empty()).map(|(at, section)| one(ui, *line, at, section, (from, to))) }
            <details>
                <summary>{ ui.say(Word::WhatHappened) }{ " " }<span class="count num">{ analysis.events.len() }</span></summary>
                <ol class="incident-events">
                    { for analysis.events.iter().take(EVENTS).enumerate().map(|(number, event)| html! {
                        <li><button type="button" data-roam="true" onclick={ui.act(Act::Incident(Incident::Event(number)))}><time>{ time_of_day(event.times.0) }</time><span>{ text::event(ui.lang, &analysis.incident, event).join(" · ") }</span></button></li>
                    }) }
                    if analysis.events.len() > EVENTS {
                        <li class="dim">{ in_out::more(ui.lang, analysis.events.len() - EVENTS) }</li>
                    }
                </ol>
            </details>
            { terms(ui, &TERMS) }
            { for text::notes(ui.lang, &analysis.incident, &analysis.report).iter().map(|note| html! { <p class="dim small">{ rich(note) }</p> }) }
        </section>
    }
}

fn one(ui: &Ui, followed: Option<(usize, usize)>, at: usize, section: &Section, extent: (i64, i64)) -> Html {
    let class = match section.harm {
        Harm::Lost if section.count > 0 => "is-lost",
        Harm::Offline if section.count > 0 => "is-offline",
        _ => "",
    };
    html! {
        <>
            <h3><span class={classes!("incident-count", class)}>{ section.count }</span><span>{ rich(&section.title) }</span></h3>
            <ol>
                { for section.lines.iter().take(LINES).enumerate().map(|(number, line)| {
                    let class = (followed == Some((at, number))).then_some("is-followed");
                    html! { <li key={number}><button type="button" data-roam="true" class={classes!(class, line.span.is_none().then_some("is-short"))} onclick={ui.act(Act::Incident(Incident::Line(at, number)))}>{ row(ui, section.harm, line, extent) }</button></li> }
                }) }
                if section.lines.len() + section.left > LINES {
                    <li class="dim">{ in_out::more(ui.lang, section.lines.len() + section.left - LINES) }</li>
                }
            </ol>
        </>
    }
}

fn row(ui: &Ui, harm: Harm, line: &Line, (from, to): (i64, i64)) -> Html {
    let place = |time: i64| ((time - from).clamp(0, to - from) * 10_000 / (to - from).max(1)) as u32;
    let bar = |(from, to): (i64, i64)| {
        let (x, end) = (place(from), place(to));
        let (y, height) = if harm == Harm::Away { ("4", "3") } else { ("1", "9") };
        html! {
            <svg class={classes!("incident-span", (harm == Harm::Away).then_some("is-away"))} width="100%" height="11" aria-hidden="true">
                <path class="timeline-rule" d="M0 5.5h400" /><rect {y} {height} x={percent(x)} width={percent((end - x).max(100))} rx="1.5" />
            </svg>
        }
    };
    html! {
        <>
            <b class={(!line.partitions.is_empty()).then_some("mono")}>{ for line.who.split(' ').map(|name| html! { <><span class="nowrap">{ name }</span>{ " " }</> }) }</b>
            <time>{ time_of_day(line.time) }</time>
            if let Some(span) = line.span {
                { bar(span) }
                <span class="num incident-length">{ lasted(span.1 - span.0, ui.lang) }</span>
            }
            if !line.says.is_empty() {
                <span class="incident-says">{ rich(&line.says) }</span>
            }
        </>
    }
}

fn reasons(ui: &Ui, shown: &Shown, id: Id) -> Html {
    let incident = &shown.analysis.incident;
    let steps = why(incident, id, shown.after);
    let state = incident.partition(id.0, id.1).and_then(|past| past.after(shown.after));
    let step = |(number, step): (usize, &Step)| {
        html! {
            <li>
                <button type="button" onclick={ui.act(Act::Incident(Incident::Moment(step.moment)))}>
                    <b class="chain-number">{ number + 1 }</b>
                    <span class="incident-cause">{ rich(&text::cause(ui.lang, step)) }<span class="dim">{ " " }{ text::state(ui.lang, &step.after) }</span></span>
                    <time>{ time_of_day(step.time) }</time>
                </button>
            </li>
        }
    };
    html! {
        <section class="panel incident-why">
            <header>
                <h2><span class="kicker">{ text::partition_of(ui.lang) }</span><span class="mono">{ incident.name(id.0, id.1) }</span></h2>
                <button type="button" class="button" onclick={ui.act(Act::Incident(Incident::Report))}>{ icon("undo") }{ ui.say(Word::BackToReport) }</button>
            </header>
            if let Some(state) = state {
                <p class="incident-state">{ text::state(ui.lang, state) }</p>
            }
            <h3>{ ui.say(Word::Why) }</h3>
            <ol class="chain">{ for steps.iter().enumerate().map(step) }</ol>
            <p class="note">{ ui.say(Word::WhoOrdered) }</p>
            { terms(ui, &TERMS) }
        </section>
    }
}
