//! Draws the members of a group as rows, or as tiles if there are more than six. Each member has one bar per partition. A bar's height
//! shows the lag.

use super::crew::{MembershipControls, render_controls};
use crate::app::act::{Act, Selected};
use crate::app::ui::arrow_keys::{is_activation_key, move_focus_by_arrow_key};
use crate::app::ui::{Ui, aria_bool, rich};
use kafka_playground::lab::change::Change;
use kafka_playground::scene::inside::members::{AssignmentSummary, MemberCategory, MemberTile, MembersInside};
use kafka_playground::scene::measure::{FontFace, truncate_partition_name, truncate_to_width};
use kafka_playground::scene::path::svg_number;
use kafka_playground::sim::NodeId;
use kafka_playground::text::{Word, format_list, members as say, rebalance};
use std::fmt::Write;
use wasm_bindgen::JsCast;
use web_sys::Element;
use yew::prelude::*;

/// The largest group that is drawn with one row per member. Larger groups are drawn as tiles.
const MAX_MEMBER_ROWS: usize = 6;
/// Tile sizes as (width, height, gap), largest first. The first size at which all tiles fit is used.
const TILE_SIZES_PX: [(f64, f64, f64); 4] = [(88.0, 38.0, 6.0), (40.0, 34.0, 6.0), (22.0, 20.0, 4.0), (9.0, 8.0, 2.0)];
/// The height available for all tiles.
const MAX_GRID_HEIGHT_PX: f64 = 372.0;

/// How the members are drawn.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct MemberOptions {
    pub(super) width: f64,
    /// The category of members to highlight by dimming all others, or `None` to dim no member.
    pub(super) highlighted: Option<MemberCategory>,
}

/// The layout of the tiles.
struct Grid {
    columns: usize,
    tile_width: f64,
    tile_height: f64,
    gap: f64,
    left: f64,
}

impl Grid {
    fn new(count: usize, width: f64) -> Grid {
        if count <= MAX_MEMBER_ROWS {
            return Grid { columns: 1, tile_width: width - 2.0, tile_height: 40.0, gap: 6.0, left: 1.0 };
        }
        let grid = |(wide, tall, between): (f64, f64, f64)| {
            let left = if width > 700.0 { 62.0 } else { 1.0 };
            let columns = (((width - left) / (wide + between)) as usize).max(1);
            Grid { columns, tile_width: wide, tile_height: tall, gap: between, left }
        };
        let fits = |size: &&(f64, f64, f64)| {
            let grid = grid(**size);
            count.div_ceil(grid.columns) as f64 * (grid.tile_height + grid.gap) <= MAX_GRID_HEIGHT_PX
        };
        grid(*TILE_SIZES_PX.iter().find(fits).unwrap_or(&TILE_SIZES_PX[TILE_SIZES_PX.len() - 1]))
    }

    fn place(&self, at: usize) -> (f64, f64) {
        let (row, column) = (at / self.columns, at % self.columns);
        (self.left + column as f64 * (self.tile_width + self.gap), 1.0 + row as f64 * (self.tile_height + self.gap))
    }

    fn height(&self, count: usize) -> f64 {
        count.div_ceil(self.columns) as f64 * (self.tile_height + self.gap) + 2.0
    }
}

pub(super) fn render(ui: &Ui, view: &MembersInside, crew: &MembershipControls, options: MemberOptions) -> Html {
    let (headline, because) = say::group_summary(ui.lang, view);
    html! {
        <div class="members">
            { render_controls(ui, crew) }
            <p class="dim members-head"><span>{ say::group_size_label(ui.lang, view) }</span><span>{ ui.translate(Word::ColumnIsPartition) }</span></p>
            { tiles(ui, view, crew, options) }
            { assignor_comparison(ui, view, crew, (options.width - 60.0).min(600.0)) }
            <p class="caption" data-caption="true">{ rich(&headline) }{ " " }<span class="caption-why">{ rich(&because) }</span></p>
        </div>
    }
}

/// SVG path data for the outlines, column backgrounds and lag bars of all tiles. Merging them keeps the number of elements small.
#[derive(Default)]
struct Shapes {
    idle: String,
    calm: String,
    hot: String,
    wells: String,
    lags: String,
    hot_lags: String,
}

impl Shapes {
    fn add(&mut self, tile: &MemberTile, (x, y): (f64, f64), grid: &Grid, most: i64) {
        let outline = match tile {
            tile if tile.reads.is_empty() => &mut self.idle,
            tile if tile.is_lag_growing() => &mut self.hot,
            _ => &mut self.calm,
        };
        add_rect(outline, x, y, grid.tile_width, grid.tile_height);
        // In a row, the member's name comes before the columns.
        let (left, max_width) = if grid.columns == 1 { (96.0, 108.0) } else { (3.5, 9.5) };
        let count = tile.reads.len().max(1) as f64;
        let step = ((grid.tile_width - left - 3.0) / count).min(max_width + 2.5);
        let tall = grid.tile_height - 7.0;
        for (nth, reads) in tile.reads.iter().enumerate() {
            let at = x + left + step * nth as f64;
            let wide = (step - 2.5).max(step * 0.6);
            add_rect(&mut self.wells, at, y + 3.5, wide, tall);
            if reads.lag > 0 {
                let lag = (tall * reads.lag as f64 / most.max(12) as f64).clamp(1.5, tall);
                add_rect(if reads.is_growing { &mut self.hot_lags } else { &mut self.lags }, at, y + 3.5 + tall - lag, wide, lag);
            }
        }
    }

    fn draw(self, class: &'static str) -> Html {
        html! {
            <g {class} aria-hidden="true">
                <path class="log-end members-idle" d={self.idle} />
                <path class="members-tile" d={self.calm} />
                <path class="members-tile is-behind" d={self.hot} />
                <path class="members-well" d={self.wells} />
                <path class="members-lag" d={self.lags} />
                <path class="members-lag is-behind" d={self.hot_lags} />
            </g>
        }
    }
}

/// Adds a rectangle to a path.
fn add_rect(path: &mut String, x: f64, y: f64, wide: f64, tall: f64) {
    // Writing into a String cannot fail.
    let _ = write!(path, "M{} {}h{}v{}h-{}z", svg_number(x), svg_number(y), svg_number(wide), svg_number(tall), svg_number(wide));
}

fn tiles(ui: &Ui, view: &MembersInside, crew: &MembershipControls, options: MemberOptions) -> Html {
    let grid = Grid::new(view.tiles.len(), options.width);
    let (mut shown, mut faint) = (Shapes::default(), Shapes::default());
    for (at, tile) in view.tiles.iter().enumerate() {
        let shapes = if options.highlighted.is_none_or(|only| only.includes(tile)) { &mut shown } else { &mut faint };
        shapes.add(tile, grid.place(at), &grid, view.max_lag);
    }
    let node_of = |target: Option<Element>| -> Option<Act> {
        let node = target?.closest("[data-node]").ok()??.get_attribute("data-node")?.parse().ok()?;
        Some(Act::Select(Some(Selected::Consumer(NodeId(node)))))
    };
    let onclick = ui.filter_callback(move |event: MouseEvent| node_of(event.target().and_then(|target| target.dyn_into().ok())));
    let press = ui.filter_callback(move |event: KeyboardEvent| {
        is_activation_key(&event).then(|| node_of(event.target().and_then(|target| target.dyn_into().ok()))).flatten()
    });
    let onkeydown = Callback::from(move |event: KeyboardEvent| {
        press.emit(event.clone());
        move_focus_by_arrow_key(event);
    });
    let selected = crew.selected.as_ref().and_then(|(node, _)| view.tiles.iter().position(|tile| tile.node == *node));
    let is_rows = grid.columns == 1;
    html! {
        <svg
            class="drawing members-tiles roam"
            viewBox={format!("0 0 {} {}", svg_number(options.width), svg_number(grid.height(view.tiles.len())))}
            role="group"
            aria-label={ui.translate(Word::Members)}
            {onclick}
            {onkeydown}
        >
            { faint.draw("is-faint") }
            { shown.draw("") }
            if is_rows {
                { for view.tiles.iter().enumerate().map(|(at, tile)| row_names(tile, grid.place(at))) }
            } else if grid.left > 10.0 {
                <g aria-hidden="true">
                    for (at, tile) in view.tiles.iter().enumerate().step_by(grid.columns) {
                        <text class="text-11 mono dim" x="0" y={svg_number(grid.place(at).1 + grid.tile_height / 2.0 + 4.0)}>
                            { truncate_to_width(&tile.name, FontFace::Mono, 11.0, grid.left - 4.0) }
                        </text>
                    }
                </g>
            }
            for (at, tile) in view.tiles.iter().enumerate() {
                { button(ui, tile, grid.place(at), &grid, at == selected.unwrap_or(0), Some(at) == selected) }
            }
        </svg>
    }
}

/// The labels of a row: the member's name, and each partition with its lag.
fn row_names(tile: &MemberTile, (x, y): (f64, f64)) -> Html {
    html! {
        <g aria-hidden="true">
            <text class="text-12 strong" x={svg_number(x + 12.0)} y={svg_number(y + 25.0)}>{ truncate_to_width(&tile.name, FontFace::Strong, 12.0, 82.0) }</text>
            for (nth, reads) in tile.reads.iter().enumerate().take(8) {
                <text class="text-11 mono" x={svg_number(x + 102.0 + 110.5 * nth as f64)} y={svg_number(y + 17.0)}>
                    { truncate_partition_name(&reads.partition, FontFace::Mono, 11.0, 102.0) }
                </text>
                <text class="text-11 num" x={svg_number(x + 102.0 + 110.5 * nth as f64)} y={svg_number(y + 31.0)}>{ reads.lag }</text>
            }
        </g>
    }
}

fn button(ui: &Ui, tile: &MemberTile, (x, y): (f64, f64), grid: &Grid, is_first: bool, is_selected: bool) -> Html {
    html! {
        <g
            key={tile.node.0}
            class="members-button"
            role="button"
            tabindex={if is_first { "0" } else { "-1" }}
            data-roam="true"
            data-node={tile.node.0.to_string()}
            aria-pressed={aria_bool(is_selected)}
            aria-label={say::tile_label(ui.lang, tile)}
        >
            <rect
                class={if is_selected { "hit-area is-selected" } else { "hit-area" }}
                x={svg_number(x)}
                y={svg_number(y)}
                width={svg_number(grid.tile_width)}
                height={svg_number(grid.tile_height)}
                rx="3"
            />
        </g>
    }
}

/// Renders the side panel's summary: whether the selected member keeps up, and the number of members in each category. Clicking a
/// category's count dims the members outside that category.
pub(super) fn render_summary(ui: &Ui, view: &MembersInside, crew: &MembershipControls, only: Option<MemberCategory>) -> Html {
    let selected = crew.selected.as_ref().and_then(|(node, _)| view.tiles.iter().find(|tile| tile.node == *node));
    html! {
        <section class="panel">
            <h3>{ ui.translate(Word::AtAGlance) }</h3>
            { glances(ui, view, only) }
            if let Some(tile) = selected.filter(|tile| !tile.reads.is_empty()) {
                <p class="note">{ rich(&say::describe_read_rate(ui.lang, tile)) }</p>
            }
        </section>
    }
}

fn glances(ui: &Ui, view: &MembersInside, only: Option<MemberCategory>) -> Html {
    html! {
        <ul class="glances" aria-label={ui.translate(Word::AtAGlance)}>
            for (glance, count) in &view.category_counts {
                <li>
                    <button
                        type="button"
                        class={classes!("text-button", (*glance == MemberCategory::LagGrowing && *count > 0).then_some("warn"))}
                        aria-pressed={aria_bool(only == Some(*glance))}
                        onclick={ui.callback(Act::HighlightMembers(Some(*glance).filter(|glance| only != Some(*glance))))}
                    >
                        <b class="num">{ count }</b>{ say::category_label(ui.lang, *glance) }
                    </button>
                </li>
            }
        </ul>
    }
}

/// Renders the assignment that each assignor would compute for this group.
fn assignor_comparison(ui: &Ui, view: &MembersInside, crew: &MembershipControls, width: f64) -> Html {
    html! {
        <section class="dealt" aria-label={ui.translate(Word::OtherAssignors)}>
            <h3>{ ui.translate(Word::OtherAssignors) }</h3>
            <ul class="dealt-list">{ for view.assignments.iter().map(|one| assignor_row(ui, one, crew, width)) }</ul>
        </section>
    }
}

fn assignor_row(ui: &Ui, one: &AssignmentSummary, crew: &MembershipControls, width: f64) -> Html {
    let names = format_list(one.protocols.iter().map(|protocol| protocol.assignor()));
    let all: usize = one.member_counts.iter().map(|(_, members)| members).sum();
    let mut x = 0.0;
    let unit = width / all.max(1) as f64;
    let segments = one.member_counts.iter().map(|(partitions, members)| {
        let (left, wide) = (x, *members as f64 * unit);
        x += wide;
        let class = match partitions {
            0 => "log-end members-idle",
            1 => "dealt-one",
            2 => "dealt-two",
            _ => "dealt-more",
        };
        let text = say::assignment_size_label(ui.lang, *partitions, *members, wide < 130.0);
        html! {
            <>
                <rect {class} x={svg_number(left + 1.0)} y="1" width={svg_number((wide - 2.0).max(1.0))} height="19" rx="3" />
                if wide > 16.0 {
                    <text class={if *partitions > 1 { "text-11 num dealt-text" } else { "text-11 num" }} x={svg_number(left + wide / 2.0)} y="14.5" text-anchor="middle">
                        { text }
                    </text>
                }
            </>
        }
    });
    let label = format_list(
        one.member_counts.iter().map(|(partitions, members)| say::assignment_size_label(ui.lang, *partitions, *members, false)),
    );
    html! {
        <li>
            <code class={one.is_this_run.then_some("strong")}>{ names }</code>
            if one.stopped.is_none() && one.progress == 100 && !one.is_settled && !one.is_this_run {
                <span class="dim">{ ui.translate(Word::NotSettled) }</span>
            } else if one.stopped.is_none() && one.progress == 100 {
                <svg class="drawing" viewBox={format!("0 0 {} 21", svg_number(width))} role="img" aria-label={label}>{ for segments }</svg>
            } else {
                <span class="dim">{ rich(&rebalance::describe_missing_stats(ui.lang, one.stopped.as_ref(), one.progress)) }</span>
            }
            if one.is_this_run {
                <span class="dim">{ ui.translate(Word::ThisRun) }</span>
            } else if let Some(protocol) = one.protocols.first().filter(|_| one.stopped.is_none() && one.progress == 100) {
                <button type="button" class="text-button" onclick={ui.callback(Act::OpenTwin(Change::Protocol { group: crew.group.clone(), protocol: *protocol }))}>
                    { ui.translate(Word::OpenThisRun) }
                </button>
            }
        </li>
    }
}
