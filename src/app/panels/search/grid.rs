//! The grid of search cases. There is one cell for each fault and injection time. A cell shows the case's outcome, and opens its run when
//! clicked.

use crate::app::act::{Act, SearchAct};
use crate::app::ui::Ui;
use crate::app::ui::arrow_keys::move_focus_by_arrow_key;
use kafka_playground::language::command::Promise;
use kafka_playground::search::report::{FirstFaultCase, SearchReport};
use kafka_playground::text::Word;
use kafka_playground::text::search::case_aria_label;
use yew::prelude::*;

/// The maximum number of rows shown. Only clusters with many brokers reach it. Once a violation is found, only rows that break the promise
/// are shown.
const MAX_ROWS: usize = 40;

pub(super) fn grid(ui: &Ui, promised: &Promise, report: &SearchReport) -> Html {
    let numbered: Vec<(usize, &FirstFaultCase)> = report.squares.iter().enumerate().collect();
    let mut rows: Vec<&[(usize, &FirstFaultCase)]> = numbered.chunk_by(|(_, a), (_, b)| a.fault == b.fault).collect();
    let is_broken = |row: &[(usize, &FirstFaultCase)]| row.iter().any(|(_, square)| outcome(square) == "broken");
    // Filter only after a violation is found, so that rows don't move during the search.
    if report.found.is_some() {
        rows.retain(|row| is_broken(row));
    }
    let first = rows.first().and_then(|row| row.first()).map(|(index, _)| *index);
    let cell = |(index, of): &(usize, &FirstFaultCase)| {
        let label = case_aria_label(ui.lang, promised, &report.faults[of.fault], of);
        html! {
            <button
                key={*index}
                type="button"
                data-roam="true"
                data-outcome={outcome(of)}
                tabindex={if Some(*index) == first { "0" } else { "-1" }}
                title={label.clone()}
                aria-label={label}
                onclick={ui.callback(Act::Search(SearchAct::Open(*index)))}
            />
        }
    };
    html! {
        <table class="search-grid roam" aria-label={ui.translate(Word::EveryFault)} onkeydown={move_focus_by_arrow_key}>
            for row in rows.into_iter().take(MAX_ROWS) {
                <tr>
                    <th scope="row"><code>{ row.first().map(|(_, of)| report.faults[of.fault].clone()) }</code></th>
                    <td>{ for row.iter().map(cell) }</td>
                </tr>
            }
        </table>
    }
}

fn outcome(square: &FirstFaultCase) -> &'static str {
    match square.tally {
        None => "open",
        Some(tally) if tally.broken > 0 => "broken",
        Some(_) => "kept",
    }
}
