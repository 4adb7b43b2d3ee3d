//! Renders the "What if" panel. The user chooses a kind of failure and its duration. A table shows the effect on clients if each broker,
//! rack or pair of brokers failed, and the user can apply any row to the run.

use crate::app::act::{self, Act};
use crate::app::panels::summary::client_impacts;
use crate::app::ui::{Ui, ViewProps, aria_bool, icon, rich};
use kafka_playground::judge::{ClientStats, ClientWait, Harm};
use kafka_playground::search::what_if::{BrokerFailure, FailureImpact, FailureMode, QuorumImpact, WhatIfRow};
use kafka_playground::sim::{Micros, SECOND};
use kafka_playground::text::{
    MIN_REPORTED_WAIT_DURATION, Rich, Word, describe_controllers_elsewhere, describe_loss_doubt, describe_measured_duration,
    failing_brokers_label, failure_duration_label, format_duration_us, inject_failure_label, rows_measured_label, table_time_label,
};
use std::ops::Range;
use yew::prelude::*;

/// The choices for a failure's duration. `None` means permanent.
const FAILURE_DURATIONS: [Option<Micros>; 3] = [Some(10 * SECOND), Some(120 * SECOND), None];

/// The panel's data, including the results computed so far.
#[derive(Clone, Default, PartialEq)]
pub(crate) struct WhatIfView {
    /// The instant at which the failures are simulated.
    pub(crate) at: AttrValue,
    pub(crate) failure: BrokerFailure,
    /// The table's rows: single brokers first, then whole racks, then pairs of brokers.
    pub(crate) rows: Vec<WhatIfRow>,
    /// A note for each row. For failing brokers, the note lists their racks. For a failing rack, it lists the rack's nodes.
    pub(crate) notes: Vec<AttrValue>,
    /// The expanded row.
    pub(crate) selected: Option<usize>,
    /// Whether pairs of brokers are shown and simulated.
    pub(crate) has_pairs: bool,
    /// A sentence about the assumed traffic, if the run has no traffic of its own.
    pub(crate) assumed: Option<Rich>,
    /// A sentence about the transactional producers, if there are any.
    pub(crate) untested: Option<Rich>,
    /// The note on the brokers that are already down.
    pub(crate) stopped: Option<Rich>,
    /// Whether external applications have connected. The "What if" simulations can't include them.
    pub(crate) has_outside: bool,
    /// Whether there is nothing to lose: no client writes, and no records exist.
    pub(crate) is_empty: bool,
    pub(crate) is_counting: bool,
    /// Whether the playhead has moved since the table was computed.
    pub(crate) is_stale: bool,
}

#[function_component]
pub(crate) fn WhatIf(ViewProps { ui, view }: &ViewProps<WhatIfView>) -> Html {
    let singles = view.rows.iter().take_while(|row| row.rack.is_none() && row.brokers.len() == 1).count();
    let pairs = singles + view.rows.iter().filter(|row| row.rack.is_some()).count();
    let choice = |failure: BrokerFailure, words: String| {
        let onclick = ui.callback(Act::WhatIf(act::WhatIfAct::Fail(failure)));
        html! { <button type="button" aria-pressed={aria_bool(view.failure == failure)} {onclick}>{ words }</button> }
    };
    let mode = |mode: FailureMode, word: Word| choice(BrokerFailure { mode, ..view.failure }, ui.translate(word).to_owned());
    let lasts = |lasts: Option<Micros>| choice(BrokerFailure { duration: lasts, ..view.failure }, failure_duration_label(ui.lang, lasts));
    html! {
        <section class="panel what-if">
            { ui.panel_header(Word::WhatIf, html! { <span class="kicker">{ table_time_label(ui.lang, &view.at) }</span> }) }
            <div class="segmented" role="group" aria-label={ui.translate(Word::HowTheyFail)}>
                { mode(FailureMode::Crash, Word::Crash) }
                { mode(FailureMode::PowerLoss, Word::PowerLoss) }
                { mode(FailureMode::DiskLoss, Word::DiskLost) }
                { mode(FailureMode::CutOff, Word::CutOff) }
            </div>
            <div class="segmented" role="group" aria-label={ui.translate(Word::HowLong)}>
                <span>{ ui.translate(Word::HowLong) }</span>
                { for FAILURE_DURATIONS.into_iter().map(lasts) }
            </div>
            if let Some(assumed) = &view.assumed {
                <p class="dim">{ rich(assumed) }</p>
            }
            for note in view.stopped.iter().chain(&view.untested) {
                <p class="note">{ rich(note) }</p>
            }
            if view.has_outside {
                <p class="note">{ ui.translate(Word::WhatIfOutside) }</p>
            } else if view.is_empty {
                <p class="note">{ ui.translate(Word::NothingToLose) }</p>
            }
            <table class={view.is_stale.then_some("is-old")} aria-busy={aria_bool(view.is_counting)}>
                <thead>
                    <tr>
                        <th scope="col">{ ui.translate(Word::Fails) }</th>
                        <th scope="col" class="num">{ ui.translate(Word::NoAck) }</th>
                        <th scope="col" class="num">{ ui.translate(Word::NoRead) }</th>
                        <th scope="col" class="num">{ ui.translate(Word::Lost) }</th>
                        <td />
                    </tr>
                </thead>
                { group(ui, view, Word::OneBroker, 0..singles) }
                { group(ui, view, Word::WholeRack, singles..pairs) }
                if view.has_pairs {
                    { group(ui, view, Word::TwoBrokers, pairs..view.rows.len()) }
                }
            </table>
            if view.rows.iter().any(|row| row.quorum == QuorumImpact::AssumedElsewhere) {
                <p class="note">{ rich(&describe_controllers_elsewhere(ui.lang)) }</p>
            }
            if pairs < view.rows.len() && !view.has_pairs {
                <button type="button" onclick={ui.callback(Act::WhatIf(act::WhatIfAct::Pairs(true)))}>{ ui.translate(Word::ShowPairs) }</button>
            }
            <p class="dim">{ ui.translate(Word::WhatIfHint) }</p>
        </section>
    }
}

fn group(ui: &Ui, view: &WhatIfView, word: Word, range: Range<usize>) -> Html {
    if range.is_empty() {
        return Html::default();
    }
    let counted = view.rows[range.clone()].iter().filter(|row| row.outcome.is_some()).count();
    html! {
        <tbody>
            <tr class="what-if-group">
                <th scope="rowgroup" colspan="5">
                    { ui.translate(word) }
                    if counted < range.len() {
                        <span class="dim">{ " · " }{ rows_measured_label(ui.lang, counted, range.len()) }</span>
                    }
                </th>
            </tr>
            { for range.map(|at| row(ui, view, at, &view.rows[at])) }
        </tbody>
    }
}

fn row(ui: &Ui, view: &WhatIfView, at: usize, row: &WhatIfRow) -> Html {
    let is_open = view.selected == Some(at);
    let outcome = row.outcome.as_deref();
    let note = view.notes.get(at).filter(|note| !note.is_empty());
    html! {
        <>
            <tr class={is_open.then_some("is-selected")}>
                <th scope="row">
                    <button
                        type="button"
                        class="what-if-who"
                        aria-expanded={aria_bool(is_open)}
                        onclick={ui.callback(Act::WhatIf(act::WhatIfAct::Select(Some(at))))}
                    >
                        { failing_brokers_label(ui.lang, row) }
                        if let Some(note) = note {
                            <span class="dim">{ " " }{ note }</span>
                        }
                    </button>
                </th>
                { waits(ui, outcome, |tally| tally.longest_ack_wait.as_ref()) }
                { waits(ui, outcome, |tally| tally.unread.as_ref()) }
                { lost(ui, outcome) }
                <td>
                    <button
                        type="button"
                        class="icon-button"
                        aria-label={inject_failure_label(ui.lang, row)}
                        title={inject_failure_label(ui.lang, row)}
                        onclick={ui.callback(Act::WhatIf(act::WhatIfAct::Do(at)))}
                    >
                        { icon("play") }
                    </button>
                </td>
            </tr>
            if let Some(outcome) = outcome.filter(|_| is_open) {
                <tr class="is-selected">
                    <td colspan="5">
                        { client_impacts(ui, &outcome.report, describe_loss_doubt(ui.lang, outcome)) }
                        <p class="dim">{ rich(&describe_measured_duration(ui.lang, outcome)) }</p>
                    </td>
                </tr>
            }
        </>
    }
}

/// Renders the longest wait of any client, or a dot while the row has no result yet. `>` marks a wait that never ended.
fn waits(ui: &Ui, outcome: Option<&FailureImpact>, of: fn(&ClientStats) -> Option<&ClientWait>) -> Html {
    let Some(outcome) = outcome else { return html! { <td class="num dim">{ "·" }</td> } };
    let longest = outcome.report.top_level_clients().filter_map(|client| of(&client.tally)).max_by_key(|wait| wait.duration());
    let is_long = longest.is_some_and(|wait| wait.duration() >= MIN_REPORTED_WAIT_DURATION);
    let text = match longest {
        Some(wait) if is_long && wait.is_ongoing => format!("> {}", format_duration_us(ui.lang, wait.duration())),
        Some(wait) => format_duration_us(ui.lang, wait.duration()),
        None => "–".to_owned(),
    };
    html! { <td class="num"><span class={if is_long { "bad" } else { "dim" }}>{ text }</span></td> }
}

/// Renders the number of acknowledged records that were lost. Appends `+` if a record or a transaction failed, or if records were
/// skipped, duplicated, reordered, or lost with acks=0. Appends `?` if the number may be too low.
fn lost(ui: &Ui, outcome: Option<&FailureImpact>) -> Html {
    let Some(outcome) = outcome else { return html! { <td class="num dim">{ "·" }</td> } };
    let harmed = |tally: &ClientStats| tally.given_up + tally.skipped + tally.stored_twice + tally.read_twice + tally.out_of_order > 0;
    let has_more = outcome.report.top_level_clients().any(|client| harmed(&client.tally))
        || Harm::TO_RECORDS.into_iter().any(|harm| outcome.report.count(harm) > 0);
    let lost = outcome.report.lost_count();
    html! {
        <td class="num">
            <span class={if lost > 0 { "what-if-lost" } else { "dim" }}>{ lost }</span>
            if describe_loss_doubt(ui.lang, outcome).is_some() {
                <span class="bad" title={ui.translate(Word::LossNotTested)} role="img" aria-label={ui.translate(Word::LossNotTested)}>{ " ?" }</span>
            }
            if has_more {
                <span class="bad" title={ui.translate(Word::OtherHarm)} role="img" aria-label={ui.translate(Word::OtherHarm)}>{ " +" }</span>
            }
        </td>
    }
}
