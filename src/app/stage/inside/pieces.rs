//! Shared building blocks of the inside views: tables of cells with arrow-key navigation.

use crate::app::ui::rich;
use kafka_playground::scene::layout::LayoutMode;
use kafka_playground::sim::Micros;
use kafka_playground::text::Rich;
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlElement};
use yew::prelude::*;

/// How many cells fit in a row, given the window width in CSS pixels.
pub(super) fn cells_per_row(window: f64) -> usize {
    let rail = if window >= 1200.0 { 324.0 } else { 0.0 };
    let (names, cell) = if LayoutMode::for_window_width(window) == LayoutMode::Narrow { (154.0, 28.0) } else { (220.0, 36.0) };
    ((window - rail - names) / cell).max(4.0) as usize
}

/// Renders a table whose cells are buttons. Arrow keys move the focus. The W key ("Why?") acts like Enter, because selecting a cell already
/// shows its explanation.
pub(super) fn grid(class: &'static str, name: &'static str, rows: Html) -> Html {
    html! { <table class={classes!("cells", class)} aria-label={name} onkeydown={move_focus}><tbody>{ rows }</tbody></table> }
}

/// The `tabindex` of a cell. Tab reaches only the newest cell of a row; arrow keys reach the others.
pub(super) fn tab_index<T: PartialEq>(row: &[T], cell: &T) -> &'static str {
    if row.last() == Some(cell) { "0" } else { "-1" }
}

/// Moves the focus with the arrow keys.
fn move_focus(event: KeyboardEvent) {
    let Some(cell) = event.target_dyn_into::<HtmlElement>().filter(|cell| cell.tag_name() == "BUTTON") else { return };
    let next = match event.key().as_str() {
        "ArrowLeft" => horizontal_neighbor(&cell, -1),
        "ArrowRight" => horizontal_neighbor(&cell, 1),
        "ArrowUp" => vertical_neighbor(&cell, -1),
        "ArrowDown" => vertical_neighbor(&cell, 1),
        "w" | "W" => {
            cell.click();
            Some(cell)
        }
        _ => return,
    };
    event.prevent_default();
    event.stop_propagation();
    if let Some(next) = next {
        let _ = next.focus();
    }
}

/// All buttons inside the element.
fn buttons(of: &Element) -> Vec<HtmlElement> {
    let Ok(found) = of.query_selector_all("button") else { return Vec::new() };
    (0..found.length()).filter_map(|at| found.get(at)?.dyn_into().ok()).collect()
}

fn horizontal_neighbor(cell: &HtmlElement, by: isize) -> Option<HtmlElement> {
    let row = buttons(&cell.closest("tr").ok()??);
    let at = row.iter().position(|one| one == cell)?;
    row.get(at.checked_add_signed(by)?).cloned()
}

/// The nearest button in the next row that has buttons, searching upwards if `by` is negative and downwards otherwise.
fn vertical_neighbor(cell: &HtmlElement, by: isize) -> Option<HtmlElement> {
    let middle = |one: &HtmlElement| {
        let bounds = one.get_bounding_client_rect();
        (bounds.left() + bounds.right()) / 2.0
    };
    let at = middle(cell);
    let mut row = cell.closest("tr").ok()??;
    loop {
        row = if by < 0 { row.previous_element_sibling() } else { row.next_element_sibling() }?;
        let distance = |one: &HtmlElement| (middle(one) - at).abs();
        let nearest = buttons(&row).into_iter().min_by(|a, b| distance(a).total_cmp(&distance(b)));
        if nearest.is_some() {
            return nearest;
        }
    }
}

/// One row of a table with a column per event. All columns are equally wide, so that intervals of 4 ms and of 40 s are both readable.
pub(super) struct StepRow {
    pub(super) name: Html,
    /// The row's accessible label, in one sentence.
    pub(super) label: String,
    pub(super) bars: Vec<Bar>,
    /// The content of the last column, to the right of the axis.
    pub(super) tail: Html,
}

/// A time interval, drawn as a bar from one event's column to another's.
pub(super) struct Bar {
    pub(super) from: Micros,
    pub(super) to: Micros,
    pub(super) class: &'static str,
    pub(super) text: Html,
}

/// Renders a table with one column per event. `heads` holds the time and heading of each column. Columns later than `now` are dimmed.
pub(super) fn step_table(name: String, heads: Vec<(Micros, Html)>, now: Micros, rows: Vec<StepRow>) -> Html {
    let column = |at: Micros| heads.partition_point(|(start, _)| *start < at);
    let passed = column(now).clamp(1, heads.len().max(1));
    let bars = |row: &StepRow| {
        let (mut cells, mut at) = (Vec::new(), 0);
        let gap = |from: usize, to: usize| html! { if to > from { <td colspan={(to - from).to_string()}></td> } };
        for bar in &row.bars {
            let (from, to) = (column(bar.from).max(at), column(bar.to));
            if to > from {
                cells.push(gap(at, from));
                cells.push(html! { <td colspan={(to - from).to_string()}><span class={classes!("steps-bar", bar.class)}>{ bar.text.clone() }</span></td> });
                at = to;
            }
        }
        cells.push(gap(at, heads.len()));
        cells
    };
    html! {
        <table class="steps" aria-label={name}>
            <colgroup>
                <col class="steps-names" />
                <col span={passed.to_string()} />
                if heads.len() > passed {
                    <col span={(heads.len() - passed).to_string()} class="steps-later" />
                }
                <col class="steps-tail" />
            </colgroup>
            <thead><tr><td></td>{ for heads.iter().map(|(_, head)| html! { <th scope="col">{ head.clone() }</th> }) }<td></td></tr></thead>
            <tbody>
                for row in &rows {
                    <tr aria-label={row.label.clone()}><th scope="row">{ row.name.clone() }</th>{ for bars(row) }<td class="steps-tail">{ row.tail.clone() }</td></tr>
                }
            </tbody>
        </table>
    }
}

/// The footer: the caption for the current instant, and the legend.
pub(super) fn footer(headline: &Rich, because: &Rich, legend: &[(&'static str, &'static str)]) -> Html {
    html! {
        <div class="stage-foot">
            <p class="caption" data-caption="true">{ rich(headline) }{ " " }<span class="caption-why">{ rich(because) }</span></p>
            <ul class="legend">
                for (class, word) in legend {
                    <li class="legend-entry"><i class={*class} aria-hidden="true"></i>{ word }</li>
                }
            </ul>
        </div>
    }
}
