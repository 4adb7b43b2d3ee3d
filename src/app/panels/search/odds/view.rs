//! Renders the "How likely is it?" panel: the plan for each run, the result bars, and the explanation of an opened run.

use crate::app::act::{Act, OddsAct};
use crate::app::stage::why::{ChainLine, render_row_with_action};
use crate::app::ui::{FormFields, Ui, ViewProps, rich};
use kafka_playground::search::counting::LossCount;
use kafka_playground::search::odds::{Disruption, OddsPlan};
use kafka_playground::sim::{EPOCH, Micros};
use kafka_playground::text::Word;
use kafka_playground::text::describe_untested_transactions;
use kafka_playground::text::odds::{
    confidence_interval_label, describe_conditions, describe_loss_in_compaction, describe_point_of_no_return, describe_records_per_run,
    describe_result, describe_stalled_runs, describe_unwritten_partitions, disruption_label, outcome_label, progress_label,
    send_rate_label,
};
use kafka_playground::text::search::{format_thousands, time_left_label};
use std::rc::Rc;
use web_sys::HtmlFormElement;
use yew::prelude::*;

/// The choices for the first producer's rate in records per second. `None` keeps its current rate.
const RATES: [Option<u32>; 3] = [None, Some(super::DEFAULT_RECORDS_PER_SECOND), Some(100)];

#[derive(Clone, PartialEq)]
pub(super) struct OddsView {
    pub(super) plan: OddsPlan,
    /// The operations that the user can choose to perform in every run.
    pub(super) events: Vec<Disruption>,
    /// Whether the run has traffic of its own.
    pub(super) has_stream: bool,
    /// The names of the producers that send during the operation. Empty if there are none.
    pub(super) senders: Rc<str>,
    /// The names of the producers with transactions, which send nothing.
    pub(super) transactional: Rc<str>,
    pub(super) refused: Option<AttrValue>,
    pub(super) answer: Option<OddsResultView>,
}

impl Default for OddsView {
    fn default() -> OddsView {
        OddsView {
            plan: OddsPlan::RESTART,
            events: Vec::new(),
            has_stream: false,
            senders: Rc::default(),
            transactional: Rc::default(),
            refused: None,
            answer: None,
        }
    }
}

/// The results of the runs so far.
#[derive(Clone, PartialEq)]
pub(super) struct OddsResultView {
    /// The formatted time at which the simulated runs start to diverge.
    pub(super) at: Rc<str>,
    pub(super) senders: Rc<str>,
    pub(super) counts: Rc<Vec<LossCount>>,
    pub(super) is_running: bool,
    pub(super) has_worker_failed: bool,
    /// The estimated remaining time.
    pub(super) remaining: Option<Micros>,
    pub(super) opened: Option<OpenedRunView>,
}

#[derive(Clone, PartialEq)]
pub(super) struct OpenedRunView {
    pub(super) steps: Rc<Vec<ChainLine>>,
    pub(super) loses: bool,
    pub(super) is_lost_in_compaction: bool,
    pub(super) decided: Option<Micros>,
}

#[function_component]
pub(super) fn OddsPanel(ViewProps { ui, view }: &ViewProps<OddsView>) -> Html {
    let form = use_node_ref();
    html! {
        <section class="panel search odds">
            { ui.panel_header(Word::HowLikely, Html::default()) }
            { view.answer.as_ref().map_or_else(|| plan_form(ui, view, &form), |answer| result_section(ui, &view.plan, answer)) }
        </section>
    }
}

fn plan_form(ui: &Ui, view: &OddsView, form: &NodeRef) -> Html {
    let OddsView { plan, events, has_stream, senders, transactional, refused, .. } = view;
    let oninput = {
        let (form, events) = (form.clone(), events.clone());
        ui.filter_callback(move |_: InputEvent| {
            let fields = FormFields::from_form(form.cast::<HtmlFormElement>()?)?;
            let event = events.get(fields.number("event").unwrap_or(0) as usize)?.clone();
            Some(Act::Odds(OddsAct::Choose(OddsPlan { event, rate: fields.number("rate").map(|rate| rate as u32) })))
        })
    };
    let done = |(index, of): (usize, &Disruption)| {
        html! { <label><input type="radio" name="event" value={index.to_string()} checked={plan.event == *of} />{ disruption_label(ui.lang, of) }</label> }
    };
    let sent = |rate: &Option<u32>| {
        let value = rate.map(|rate| rate.to_string()).unwrap_or_default();
        html! { <label><input type="radio" name="rate" {value} checked={plan.rate == *rate} />{ send_rate_label(ui.lang, *rate) }</label> }
    };
    html! {
        <form ref={form} class="search-ask" {oninput} onsubmit={ui.submit_callback(|_| Some(Act::Odds(OddsAct::Begin)))}>
            if events.len() > 1 {
                <fieldset><legend>{ ui.translate(Word::WhatIsDone) }</legend>{ for events.iter().enumerate().map(done) }</fieldset>
            } else {
                <h3>{ disruption_label(ui.lang, &plan.event) }</h3>
            }
            <p>{ ui.translate(Word::HowLikelyLead) }</p>
            if !senders.is_empty() {
                <fieldset>
                    <legend>{ ui.translate(Word::SentMeanwhile) }{ " " }<span class="kicker">{ &**senders }</span></legend>
                    { for RATES.iter().filter(|rate| rate.is_some() || *has_stream).map(sent) }
                </fieldset>
            } else if transactional.is_empty() {
                <p class="bad">{ ui.translate(Word::NothingToLose) }</p>
            }
            if !transactional.is_empty() {
                <p class="dim">{ rich(&describe_untested_transactions(ui.lang, transactional)) }</p>
            }
            if let Some(refused) = refused {
                <p class="bad" role="alert">{ refused }</p>
            }
            <button class="button is-primary">{ ui.translate(Word::CountRuns) }{ " " }<kbd>{ "Enter" }</kbd></button>
        </form>
    }
}

fn result_section(ui: &Ui, plan: &OddsPlan, answer: &OddsResultView) -> Html {
    let runs = answer.counts.iter().map(|count| count.runs).min().unwrap_or_default();
    let button = |word: Word, act: OddsAct| {
        html! { <button type="button" class="button" onclick={ui.callback(Act::Odds(act))}>{ ui.translate(word) }</button> }
    };
    let can_open = !answer.has_worker_failed && runs > 0 && answer.counts.iter().any(LossCount::is_tested);
    html! {
        <>
            <p>{ rich(&describe_conditions(ui.lang, plan, &answer.senders, &answer.at)) }</p>
            { for answer.counts.iter().enumerate().map(|(of, count)| bars(ui, of, count, can_open)) }
            if can_open {
                <p class="dim">{ ui.translate(Word::ClickBar) }{ " " }{ ui.translate(Word::OddsDependOn) }</p>
            }
            if runs < super::RUNS_PER_SETTING {
                <label class="odds-progress num">
                    { progress_label(ui.lang, [runs, super::RUNS_PER_SETTING]) }
                    <progress value={runs.to_string()} max={super::RUNS_PER_SETTING.to_string()} />
                </label>
            }
            <div class="search-buttons">
                if answer.is_running {
                    { button(Word::StopSearch, OddsAct::Stop) }
                } else {
                    if runs < super::RUNS_PER_SETTING && !answer.has_worker_failed {
                        { button(Word::GoOnCounting, OddsAct::Resume) }
                    }
                    { button(Word::AskSomethingElse, OddsAct::AskAgain) }
                }
            </div>
            if answer.is_running {
                <p class="dim">{ answer.remaining.map(|time| format!("{}. ", time_left_label(ui.lang, time))) }{ ui.translate(Word::CountingGoesOn) }</p>
            }
            if answer.has_worker_failed {
                <p class="bad" role="alert">{ ui.translate(Word::CountingBrokeOff) }</p>
            }
            { answer.opened.as_ref().map(|opened| why(ui, opened)) }
        </>
    }
}

/// Renders the results for one setting as two bars: runs with a loss and runs without.
fn bars(ui: &Ui, of: usize, count: &LossCount, can_open: bool) -> Html {
    let lost = count.lost_at.len();
    let bar = |loses: bool, runs: usize| {
        let width = format!("{}%", runs as f64 * 100.0 / count.runs.max(1) as f64);
        let inner = html! {
            <>
                <b class="num">{ format_thousands(runs as u64) }</b>
                <svg width="100%" height="10" aria-hidden="true">
                    <rect class="odds-track" width="100%" height="10" rx="2" />
                    <rect class="odds-share" {width} height="10" rx="2" />
                </svg>
                <span>{ outcome_label(ui.lang, loses, runs) }</span>
            </>
        };
        let loses_too = loses.to_string();
        if can_open && runs > 0 {
            html! { <button type="button" class="odds-bar" data-loses={loses_too} onclick={ui.callback(Act::Odds(OddsAct::Open(of, loses)))}>{ inner }</button> }
        } else {
            html! { <div class="odds-bar" data-loses={loses_too}>{ inner }</div> }
        }
    };
    html! {
        <div class="odds-setting" role="group" aria-label={count.setting.clone()}>
            <h3><code>{ &count.setting }</code>{ " " }<span class="kicker">{ ui.translate(if of == 0 { Word::PresentSetting } else { Word::OtherSetting }) }</span></h3>
            if count.runs > 0 {
                <p>
                    <b>{ describe_result(ui.lang, count) }</b>
                    if count.is_tested() {
                        <br /><span class="dim num">{ confidence_interval_label(ui.lang, count) }</span>
                        <br /><span class="dim num">{ describe_records_per_run(ui.lang, count) }</span>
                        if count.stalled > 0 {
                            <br /><span class="bad">{ describe_stalled_runs(ui.lang, count) }</span>
                        }
                        if let Some(unwritten) = describe_unwritten_partitions(ui.lang, count) {
                            <br /><span class="bad">{ unwritten }</span>
                        }
                    }
                </p>
            }
            if count.runs == 0 || count.is_tested() {
                { bar(true, lost) }
                { bar(false, count.runs - count.stalled - lost) }
            }
        </div>
    }
}

/// Renders why a run lost a record and when the loss became unavoidable. For a run without a loss, lists what happened instead.
fn why(ui: &Ui, OpenedRunView { steps, loses, is_lost_in_compaction, decided: at }: &OpenedRunView) -> Html {
    let title = if *loses { Word::HowItBreaks } else { Word::HowItWent };
    let step = |line: (usize, &ChainLine)| render_row_with_action(ui, line, Act::Odds(OddsAct::At(steps[line.0].at)));
    html! {
        <>
            <h3>{ ui.translate(title) }</h3>
            if let Some(at) = at {
                <button type="button" class="odds-decided" onclick={ui.callback(Act::Odds(OddsAct::At(at + EPOCH)))}>
                    { rich(&describe_point_of_no_return(ui.lang, Some(*at))) }
                </button>
            } else if *is_lost_in_compaction {
                <p class="odds-decided">{ rich(&describe_loss_in_compaction(ui.lang)) }</p>
            } else if *loses {
                <p class="odds-decided">{ rich(&describe_point_of_no_return(ui.lang, None)) }</p>
            }
            <ol class="chain" aria-label={ui.translate(title)}>{ for steps.iter().enumerate().map(step) }</ol>
        </>
    }
}
