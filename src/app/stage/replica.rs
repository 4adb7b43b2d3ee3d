//! Renders a replica's log, in the grid cell of its broker's row and its partition's column.

use super::hit::HitTarget;
use super::input::{FocusTarget, GridCell, tab_index};
use super::pieces::{cross, gauge, rect, transaction_marker_symbol};
use crate::app::ui::{Ui, term_name};
use kafka_playground::kafka::broker::traffic::Forecast;
use kafka_playground::scene::difference::{RecordDifference, ReplicaDifference};
use kafka_playground::scene::layout::{Rect, RowGeometry, Zoom};
use kafka_playground::scene::measure::{FontFace, condensed_width, estimate_text_width, offset_label, truncate_to_width};
use kafka_playground::scene::path::svg_number;
use kafka_playground::scene::view::{CellMark, CellView, CopyView, DisplayedRole, ReplicaListing, ReplicaView};
use kafka_playground::text::bytes::copy_labels;
use kafka_playground::text::{Term, Word, replica_aria_label, replica_lag_label, replica_listing_label};
use std::rc::Rc;
use yew::prelude::*;

/// No cell has room for more characters of a value.
const MAX_LABEL_CHARS: usize = 40;
const MAX_COPY_BAR_WIDTH: f64 = 320.0;

/// A replica's position in the scene and its level of detail.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct ReplicaGeometry {
    pub(super) zoom: Zoom,
    /// The row's top edge.
    pub(super) top: f64,
    /// The positions of the elements within the row.
    pub(super) anatomy: RowGeometry,
    /// The left edge and the width of the partition's column.
    pub(super) lane: (f64, f64),
    /// The left edge of the first record slot.
    pub(super) cells: f64,
    /// The width of a record slot.
    pub(super) slot: f64,
    pub(super) slots: usize,
    /// Whether records are labelled with their values.
    pub(super) shows_text: bool,
}

impl ReplicaGeometry {
    fn right(&self) -> f64 {
        self.lane.0 + self.lane.1
    }

    /// Returns the top edge and the height at which the log is drawn, which depend on the replica's role.
    fn log(&self, role: DisplayedRole) -> (f64, f64) {
        let (inset, height) = if role == DisplayedRole::Leader { self.anatomy.leader } else { self.anatomy.follower };
        (self.top + inset, height)
    }
}

#[derive(PartialEq, Properties)]
pub(super) struct ReplicaProps {
    pub(super) ui: Ui,
    pub(super) view: Rc<ReplicaView>,
    pub(super) geometry: ReplicaGeometry,
    pub(super) grid_cell: GridCell,
    /// Whether the replica's partition is selected, in which case followers show their offsets too.
    pub(super) is_selected: bool,
    pub(super) is_tab_stop: bool,
    /// The differences between this replica and the same replica in the side-by-side run.
    pub(super) differs: Option<Rc<ReplicaDifference>>,
}

#[function_component]
pub(super) fn Replica(props: &ReplicaProps) -> Html {
    let ReplicaProps { ui, view, geometry, grid_cell, is_selected, is_tab_stop, differs } = props;
    let role = match view.role {
        DisplayedRole::Leader => "log-leader",
        DisplayedRole::Follower | DisplayedRole::Unknown => "log-follower",
        DisplayedRole::WasLeader | DisplayedRole::WasFollower => "log-frozen",
    };
    let is_out = view.role == DisplayedRole::Follower && !view.in_isr;
    let label = replica_aria_label(
        ui.lang,
        &view.partition.to_string(),
        view.broker,
        role_word(view.role),
        view.end_offset,
        Some(view.high_watermark),
        view.in_isr,
    );
    let (inset, height) = geometry.anatomy.strip;
    // An `aria-label` must include the element's visible text, so use a `<title>` where there is visible text.
    let has_words = geometry.zoom == Zoom::Cells;
    // When individual records aren't drawn, a difference from the side-by-side run can only be marked on the replica as a whole.
    let has_words_apart = !has_words && differs.is_some();
    html! {
        <g
            class={classes!("replica", role, is_out.then_some("is-out"), is_selected.then_some("is-selected"), has_words_apart.then_some("is-different"))}
            data-focus={FocusTarget::Cell(*grid_cell).to_string()}
            role="gridcell"
            tabindex={tab_index(*is_tab_stop)}
            aria-label={(!has_words).then(|| label.clone())}
            data-hit={HitTarget::Replica(view.broker, view.partition.clone()).to_string()}
        >
            if has_words {
                <title>{ label }</title>
            }
            { rect("hit-area", Rect { x: geometry.lane.0, y: geometry.top + inset, w: geometry.lane.1, h: height }, "5") }
            { match (geometry.zoom, view.copy) {
                (Zoom::Cells | Zoom::Bars, Some(copy)) => copy_progress(ui, view, geometry, copy),
                (Zoom::Cells, None) => records(ui, view, geometry, *is_selected, differs.as_deref()),
                (Zoom::Bars, None) => bar(view, geometry),
                (Zoom::Glyphs | Zoom::Pixels, _) => glyph(view, geometry),
            } }
        </g>
    }
}

/// A one-word description of a replica: its ISR status if it is out of sync, otherwise its role.
pub(super) fn role_or_isr_status(view: &ReplicaView) -> Word {
    if view.in_isr || view.role == DisplayedRole::Leader { role_word(view.role) } else { replica_listing_label(view.listing) }
}

fn role_word(role: DisplayedRole) -> Word {
    match role {
        DisplayedRole::Leader => Word::Leader,
        DisplayedRole::Follower => Word::Follower,
        DisplayedRole::WasLeader | DisplayedRole::WasFollower => Word::Down,
        DisplayedRole::Unknown => Word::Starting,
    }
}

/// Renders the log as one cell per offset, with lines for leader epoch boundaries and the high watermark.
fn records(ui: &Ui, view: &ReplicaView, geometry: &ReplicaGeometry, is_selected: bool, differs: Option<&ReplicaDifference>) -> Html {
    let ReplicaGeometry { anatomy, cells, slot, slots, top, .. } = geometry;
    let (y, height) = geometry.log(view.role);
    let radius = match view.role {
        DisplayedRole::Leader => "1.5",
        DisplayedRole::WasLeader | DisplayedRole::WasFollower => "3",
        DisplayedRole::Follower | DisplayedRole::Unknown => "4.5",
    };
    let x = |offset: i64| cells + (offset - view.base) as f64 * slot;
    let is_within = |offset: i64| (0..*slots as i64).contains(&(offset - view.base));
    let next = Rect { x: x(view.end_offset) + 0.5, y: y + 0.5, w: if geometry.shows_text { 7.0 } else { slot - 2.0 }, h: height - 1.0 };
    let beside = |cell: &CellView| match differs.and_then(|differs| differs.records.get(&cell.offset)) {
        Some(RecordDifference::OnlyHere) => Some("is-only-here"),
        Some(RecordDifference::Elsewhere) => Some("is-different"),
        None => None,
    };
    let epochs = view.epochs.iter().map(|(_, start)| *start);
    let epochs = epochs.filter(|start| *start > view.base && is_within(*start) && *start > view.start_offset);
    // Show the high watermark only in the detailed view, unless there are uncommitted records after it.
    let is_committed = view.high_watermark == view.end_offset;
    html! {
        <>
            if anatomy.role > 0.0 {
                <g class={differs.filter(|differs| differs.role).map(|_| "is-different")}>{ role_line(ui, view, geometry) }</g>
            }
            if view.has_older_records {
                <path class="log-older" d={format!("M{} {}l-3 4l3 4", svg_number(cells - 2.5), svg_number(top + anatomy.cells_middle() - 4.0))} />
            }
            for cell in view.cells.iter().filter(|cell| is_within(cell.offset)) {
                { record(cell, Rect { x: x(cell.offset), y, w: slot - 1.0, h: height }, radius, top + anatomy.digits, beside(cell), geometry.shows_text) }
            }
            for offset in view.failing.iter().filter(|offset| is_within(**offset)) {
                { rect("log-failing", Rect { x: x(*offset) - 1.5, y: y - 1.5, w: slot + 2.0, h: height + 3.0 }, "3") }
            }
            if !view.is_frozen() && is_within(view.end_offset) {
                { rect("log-end", next, radius) }
            }
            if view.behind > 0 && !view.cells.iter().any(|cell| cell.offset >= view.end_offset) {
                { far_behind(ui, view, geometry, x(view.end_offset)) }
            }
            for start in epochs {
                <path class="log-epoch detail" d={format!("M{} {}V{}", svg_number(x(start) - 0.5), svg_number(y - 3.0), svg_number(y + height + 3.0))} />
            }
            if !view.is_frozen() {
                <g class={classes!(is_committed.then_some("detail"), differs.filter(|differs| differs.high_watermark).map(|_| "is-different"))}>
                    { watermark(view, geometry, x(view.high_watermark.max(view.base)) - 0.5, is_selected) }
                </g>
            }
        </>
    }
}

/// Renders a follower that is copying a long log as a bar, with its progress and the time that it still needs.
fn copy_progress(ui: &Ui, view: &ReplicaView, geometry: &ReplicaGeometry, copy: CopyView) -> Html {
    let (y, h) = geometry.log(if geometry.zoom == Zoom::Cells { view.role } else { DisplayedRole::Leader });
    let at = Rect { x: geometry.cells, y, w: (geometry.right() - 4.0 - geometry.cells).min(MAX_COPY_BAR_WIDTH), h };
    let fitting = copy_labels(ui.lang, copy).into_iter().find(|label| estimate_text_width(label, FontFace::Sans, 10.5) <= at.w);
    html! {
        <>
            if geometry.anatomy.role > 0.0 {
                { role_line(ui, view, geometry) }
            }
            { gauge(at, copy.percent, fitting.unwrap_or_default(), copy.forecast == Forecast::Never) }
        </>
    }
}

/// Renders a label that says how far the replica is behind the leader. The label follows the end of the log, which is at `x`. A label that
/// doesn't fit is omitted.
fn far_behind(ui: &Ui, view: &ReplicaView, geometry: &ReplicaGeometry, x: f64) -> Html {
    let ReplicaGeometry { anatomy, slot, top, .. } = geometry;
    let x = if view.is_frozen() { x + 4.0 } else { x + slot + 2.0 };
    let words = replica_lag_label(ui.lang, view.behind);
    if x + estimate_text_width(&words, FontFace::Sans, 10.5) > geometry.right() {
        return Html::default();
    }
    html! { <text class="text-10 dim num" x={svg_number(x)} y={svg_number(top + anatomy.digits)}>{ words }</text> }
}

/// Renders the replica's role and its ISR or ELR status.
fn role_line(ui: &Ui, view: &ReplicaView, geometry: &ReplicaGeometry) -> Html {
    let (x, y) = (geometry.cells, geometry.top + geometry.anatomy.role);
    let right = geometry.right() - 4.0;
    let role =
        |class: &'static str, word: Word| html! { <text {class} x={svg_number(x + 13.0)} y={svg_number(y)}>{ ui.translate(word) }</text> };
    let is_heir = matches!(view.listing, ReplicaListing::InElr | ReplicaListing::LastKnown);
    // A narrow lane has room for only one of the two labels.
    let has_both = |role: Word, standing: &str| {
        x + 17.0 + estimate_text_width(ui.translate(role), FontFace::Sans, 11.0) + estimate_text_width(standing, FontFace::Strong, 10.5)
            <= right
    };
    let is_phone = geometry.anatomy.marks == 0.0;
    let was = if view.role == DisplayedRole::WasLeader { Word::WasLeader } else { Word::WasFollower };
    let standing_word = || {
        let class = if is_heir { "text-10 control-text" } else { "text-10 fault-text" };
        let term = if view.listing == ReplicaListing::InElr { Term::Elr } else { Term::Isr };
        html! {
            <text {class} text-anchor="end" x={svg_number(right)} y={svg_number(y)} data-term={term_name(term)}><title />{ ui.translate(replica_listing_label(view.listing)) }</text>
        }
    };
    match view.role {
        DisplayedRole::Leader => html! {
            <>
                <rect class="role-leader" x={svg_number(x)} y={svg_number(y - 8.5)} width="8" height="8" />
                { role("text-11 strong log-leader-word", Word::Leader) }
                if view.leader_epoch > 0 {
                    <text class="text-11 control-text detail" text-anchor="end" x={svg_number(right)} y={svg_number(y)} data-term={term_name(Term::LeaderEpoch)}>
                        <title />{ "e" }{ view.leader_epoch }
                    </text>
                }
            </>
        },
        DisplayedRole::WasFollower if is_phone => Html::default(),
        DisplayedRole::Follower | DisplayedRole::Unknown => html! {
            <>
                <circle class={classes!("role-follower", (!view.in_isr).then_some("is-out"))} cx={svg_number(x + 4.0)} cy={svg_number(y - 4.5)} r="3.6" />
                if view.in_isr || has_both(role_word(view.role), ui.translate(replica_listing_label(view.listing))) {
                    { role("text-11 dim", role_word(view.role)) }
                }
                if view.in_isr && !is_phone && has_both(role_word(view.role), "ISR") {
                    <text class="text-10 dim num detail" text-anchor="end" x={svg_number(right)} y={svg_number(y)} data-term={term_name(Term::Isr)}><title />{ "ISR" }</text>
                } else if !view.in_isr {
                    { standing_word() }
                }
            </>
        },
        DisplayedRole::WasLeader | DisplayedRole::WasFollower => html! {
            <>
                { cross(x, y - 8.0, "role-down") }
                if !is_heir || has_both(was, ui.translate(replica_listing_label(view.listing))) {
                    { role("text-11 dim", was) }
                }
                if is_heir {
                    { standing_word() }
                }
            </>
        },
    }
}

/// Renders a record's cell, labelled with its offset or its value. `baseline` is the label's y position.
fn record(cell: &CellView, at: Rect, radius: &'static str, baseline: f64, beside: Option<&'static str>, shows_text: bool) -> Html {
    let is_lost = cell.mark == Some(CellMark::Truncated);
    let state = if is_lost { Some("is-lost") } else { cell.pending.then_some("is-pending") };
    let is_safe = cell.mark == Some(CellMark::Safe);
    let marker = transaction_marker_symbol(cell.kind);
    let value = || String::from_iter(cell.value.as_deref().unwrap_or("null").chars().take(MAX_LABEL_CHARS));
    let text = (shows_text && !is_lost).then(|| truncate_to_width(&value(), FontFace::Sans, 11.0, at.w - 4.0));
    let is_offset = text.is_none() && marker.is_none();
    let digits = text.unwrap_or_else(|| offset_label(cell.offset));
    let width = condensed_width(&digits, 11.0, at.w - 2.0).filter(|_| digits.len() > 2 && is_offset).map(svg_number);
    let strike = [at.x - 1.0, at.bottom() + 2.0, at.right() + 1.0, at.y - 2.0].map(svg_number);
    html! {
        <g class={beside} data-offset={cell.offset.to_string()} data-epoch={cell.leader_epoch.to_string()} data-mark={is_safe.then_some("safe")}>
            { rect(classes!("log-record", state, is_safe.then_some("is-safe"), marker.map(|_| "is-marker")), at, radius) }
            <text
                class={classes!("log-offset", state, marker.map(|_| "is-marker"))}
                text-anchor="middle"
                x={svg_number(at.middle_x())}
                y={svg_number(baseline)}
                lengthAdjust={width.is_some().then_some("spacingAndGlyphs")}
                textLength={width.clone()}
            >
                { marker.map_or(digits, str::to_owned) }
            </text>
            if cell.is_manual {
                <circle class="log-yours" cx={svg_number(at.middle_x())} cy={svg_number(at.y - 3.2)} r="1.7" />
            }
            if is_lost {
                <path class="log-strike" d={format!("M{} {}L{} {}", strike[0], strike[1], strike[2], strike[3])} />
            }
        </g>
    }
}

/// Renders the high watermark's line at `x`, and the offset labels below it.
fn watermark(view: &ReplicaView, geometry: &ReplicaGeometry, x: f64, is_selected: bool) -> Html {
    let ReplicaGeometry { anatomy, slots, .. } = geometry;
    let is_leader = view.role == DisplayedRole::Leader;
    let (y, height) = geometry.log(view.role);
    let overhang = match (anatomy.marks > 0.0, is_leader) {
        (false, _) => 3.0,
        (true, false) => 4.0,
        (true, true) => 4.5,
    };
    let foot = y + height + overhang;
    html! {
        <>
            if (view.base..view.base + *slots as i64).contains(&view.high_watermark) {
                <path class="log-watermark" d={format!("M{} {}V{}", svg_number(x), svg_number(y - overhang), svg_number(foot))} />
                if is_leader {
                    <path class="log-watermark-flag" d={format!("M{} {}h7l-3.5 -5z", svg_number(x - 3.5), svg_number(foot + 4.0))} />
                }
            }
            if anatomy.marks > 0.0 && (is_leader || is_selected) {
                <g class="detail">{ offset_labels(view, geometry, x) }</g>
            }
        </>
    }
}

/// Renders the labels below the record cells. Less important labels are omitted if they don't fit.
///
/// - `HW 5` is placed to the left of the high watermark's line.
/// - `LEO 6` is placed at the end of the column, if the log end offset differs from the high watermark.
/// - The first offset is shown in full if it is 1,000 or more, because cells then show only two digits.
fn offset_labels(view: &ReplicaView, geometry: &ReplicaGeometry, line: f64) -> Html {
    const GAP: f64 = 5.5;
    let y = svg_number(geometry.top + geometry.anatomy.marks);
    let first = view.cells.first().map(|first| first.offset).filter(|first| *first >= 1_000).map(|first| first.to_string());
    let (watermark, log_end) = (format!("HW {}", view.high_watermark), format!("LEO {}", view.end_offset));
    let measure = |words: &str| estimate_text_width(words, FontFace::Strong, 10.5);
    let (left, right, own) = (geometry.cells, geometry.right() - 1.0, measure(&watermark));
    let has_log_end = view.end_offset != view.high_watermark && own + GAP + measure(&log_end) <= right - left;
    let limit = if has_log_end { right - measure(&log_end) - GAP } else { right };
    // Put the label right of the line if it doesn't fit on the left, then clamp it to the available space.
    let end = if line - GAP - own >= left { line - GAP } else { line + GAP + own };
    let end = end.min(limit).max(left + own);
    html! {
        <>
            if let Some(first) = first.filter(|first| left + measure(first) + GAP <= end - own) {
                <text class="text-10 num dim" x={svg_number(left)} y={y.clone()}>{ first }</text>
            }
            <text class="text-10 num log-watermark-word" text-anchor="end" x={svg_number(end)} y={y.clone()} data-term={term_name(Term::HighWatermark)}><title />{ watermark }</text>
            if has_log_end {
                <text class="text-10 num dim" text-anchor="end" x={svg_number(right)} {y} data-term={term_name(Term::LogEndOffset)}><title />{ log_end }</text>
            }
        </>
    }
}

/// Renders the log as a bar: the committed part, the high watermark, and the uncommitted part after it.
fn bar(view: &ReplicaView, geometry: &ReplicaGeometry) -> Html {
    let (y, height) = geometry.log(view.role);
    let x = |offset: i64| geometry.cells + (offset - view.base).clamp(0, geometry.slots as i64) as f64 * geometry.slot;
    let (begin, end) = (x(view.start_offset.max(view.base)), x(view.end_offset));
    let committed = if view.is_frozen() { end } else { x(view.high_watermark) };
    let (class, radius) = match view.role {
        DisplayedRole::Leader => ("fill-leader", "1"),
        DisplayedRole::WasLeader | DisplayedRole::WasFollower => ("log-record", "4"),
        DisplayedRole::Follower | DisplayedRole::Unknown => ("log-follower-bar", "4"),
    };
    html! {
        <>
            if committed > begin {
                { rect(class, Rect { x: begin, y, w: committed - begin, h: height }, radius) }
            }
            if end > committed {
                <rect class="flight-record" x={svg_number(committed)} y={svg_number(y)} width={svg_number(end - committed)} height={svg_number(height)} />
            }
            if view.is_frozen() {
                { cross(begin - 1.0, y - 3.0, "role-down-small") }
            } else {
                <path class="log-watermark" d={format!("M{} {}V{}", svg_number(committed), svg_number(y - 4.0), svg_number(y + height + 4.0))} />
            }
        </>
    }
}

/// Renders only the symbol for the replica's role.
fn glyph(view: &ReplicaView, geometry: &ReplicaGeometry) -> Html {
    let (x, y) = (geometry.lane.0 + geometry.lane.1 / 2.0, geometry.top + geometry.anatomy.height / 2.0);
    let r = (geometry.lane.1 / 2.0 - 1.0).clamp(2.0, 4.0);
    match view.role {
        DisplayedRole::Leader => {
            html! { <rect class="role-leader" x={svg_number(x - r)} y={svg_number(y - r)} width={svg_number(2.0 * r)} height={svg_number(2.0 * r)} /> }
        }
        DisplayedRole::Follower | DisplayedRole::Unknown => {
            html! { <circle class={if view.in_isr { "role-in-sync" } else { "role-follower is-out" }} cx={svg_number(x)} cy={svg_number(y)} r={svg_number(r - 0.4)} /> }
        }
        DisplayedRole::WasLeader | DisplayedRole::WasFollower => {
            let [left, right, top, bottom] = [x - r, x + r, y - r, y + r].map(svg_number);
            html! { <path class="role-down-small" d={format!("M{left} {top}L{right} {bottom}M{right} {top}L{left} {bottom}")} /> }
        }
    }
}
