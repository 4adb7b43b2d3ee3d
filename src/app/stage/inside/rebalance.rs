//! The inside view of a rebalance: each member's partitions over time, in this run and in reruns with other protocols.

use super::crew::{MembershipControls, render_controls};
use crate::app::act::{Act, Selected};
use crate::app::stage::pieces::{format_number_ranges, hexagon};
use crate::app::ui::arrow_keys::{is_activation_key, move_focus_by_arrow_key};
use crate::app::ui::{Ui, format_run_time, rich};
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::change::Change;
use kafka_playground::lab::why::WhyTarget;
use kafka_playground::scene::inside::rebalance::{LineSegment, MemberRow, PartitionLine, ProtocolRebalance, RebalanceInside, SegmentKind};
use kafka_playground::scene::measure::{FontFace, estimate_text_width, truncate_to_width};
use kafka_playground::scene::path::svg_number;
use kafka_playground::sim::{MILLISECOND, Micros, SECOND};
use kafka_playground::text::{Word, format_duration_us, format_list, rebalance as say};
use std::rc::Rc;
use yew::prelude::*;

/// The vertical distance from one partition's bar to the next.
const LINE_HEIGHT_PX: f64 = 14.5;
const BAR_HEIGHT_PX: f64 = 12.5;
const MEMBER_GAP_PX: f64 = 8.0;

/// Maps simulated time to an x coordinate.
#[derive(Clone, Copy)]
struct Axis {
    from: Micros,
    to: Micros,
    /// The x coordinate where the axis starts. Member names are drawn to its left.
    left: f64,
    width: f64,
}

impl Axis {
    /// `room` is the width of the stage in CSS pixels.
    fn new(view: &RebalanceInside, room: f64) -> Axis {
        // The statistics go beside the bars if the stage is wide enough, otherwise above them.
        let (left, width) = if room >= 860.0 { (112.0, room - 256.0 - 26.0) } else { (44.0, room - 18.0) };
        Axis { from: view.from, to: view.to, left, width: width.max(220.0) }
    }

    fn x(&self, at: Micros) -> f64 {
        let share = (at.clamp(self.from, self.to) - self.from) as f64 / (self.to - self.from).max(1) as f64;
        self.left + share * (self.width - self.left - 2.0)
    }
}

pub(super) fn render(ui: &Ui, view: &RebalanceInside, crew: &MembershipControls, room: f64) -> Html {
    let axis = Axis::new(view, room);
    let (headline, because) = say::describe_comparison(ui.lang, &view.by_protocol);
    // Tab reaches the first bar, and arrow keys the others.
    let first = view.by_protocol.iter().position(|one| one.is_this_run && !one.members.is_empty());
    html! {
        <div class="rebalance roam" onkeydown={move_focus_by_arrow_key}>
            <div class="rebalance-head">
                { render_controls(ui, crew) }
                <p>{ rich(&headline) }{ " " }<span class="caption-why">{ rich(&because) }</span></p>
            </div>
            { ruler(ui, &axis, view.began) }
            for (at, lived) in view.by_protocol.iter().enumerate() {
                { run_section(ui, lived, &crew.group, &axis, view.began, first == Some(at)) }
            }
            { legend(ui) }
        </div>
    }
}

/// The time axis, labelled with the time since the rebalance began.
fn ruler(ui: &Ui, axis: &Axis, began: Micros) -> Html {
    let fits = (axis.width - axis.left) / 90.0;
    let mut steps =
        [1, 2, 5].into_iter().cycle().zip((0..9).flat_map(|power| [10_i64.pow(power); 3])).map(|(step, power)| step * power * MILLISECOND);
    let step = steps.find(|step| (axis.to - began) as f64 / (*step as f64) <= fits).unwrap_or(1_000 * SECOND);
    let ticks = (0..).map(|tick| began + tick * step).take_while(|at| *at <= axis.to && axis.x(*at) + 18.0 < axis.width);
    html! {
        <svg class="rebalance-time" viewBox={format!("0 0 {} 16", svg_number(axis.width))} aria-hidden="true">
            for (tick, at) in ticks.enumerate() {
                <text class="text-11 dim num" x={svg_number(axis.x(at))} y="12" text-anchor="middle">
                    if tick == 0 { { &*format_run_time(at) } } else { { "+" }{ format_duration_us(ui.lang, at - began) } }
                </text>
            }
        </svg>
    }
}

fn run_section(ui: &Ui, lived: &ProtocolRebalance, group: &Rc<str>, axis: &Axis, began: Micros, is_first: bool) -> Html {
    let figures = &lived.stats;
    let is_measured = lived.stopped.is_none() && lived.progress == 100;
    let name = say::protocol_name(lived.protocol);
    let bad = |is_so: bool| if is_so { "num warn" } else { "num" };
    let (reads, after) = say::time_to_read_statistic(ui.lang, figures);
    html! {
        <section class="rebalance-run" aria-label={name}>
            <div class="rebalance-run-members">
                <header>
                    <h3>{ name }</h3>
                    <code class="dim">{ say::protocol_configs(lived.protocol) }</code>
                    if is_measured {
                        <b class={classes!("rebalance-verdict", (!figures.stopped.is_empty()).then_some("warn"))}>{ say::short_summary(ui.lang, figures) }</b>
                    }
                    if lived.is_this_run {
                        <span class="rebalance-this-run">{ ui.translate(Word::ThisRun) }</span>
                    } else if is_measured {
                        <button type="button" class="text-button" onclick={ui.callback(Act::OpenTwin(Change::Protocol { group: group.clone(), protocol: lived.protocol }))}>
                            { ui.translate(Word::OpenThisRun) }
                        </button>
                    }
                </header>
                if is_measured {
                    { bars(ui, lived, axis, began, is_first) }
                } else {
                    <p class="dim">{ rich(&say::describe_missing_stats(ui.lang, lived.stopped.as_ref(), lived.progress)) }</p>
                }
            </div>
            if is_measured {
                <dl class="rebalance-figures">
                    <div>
                        <dt>{ ui.translate(Word::MembersStopped) }</dt>
                        <dd class={bad(!figures.stopped.is_empty())}>{ say::stopped_members_label(ui.lang, figures) }</dd>
                    </div>
                    <div>
                        <dt>{ ui.translate(Word::PartitionsUnread) }</dt>
                        <dd class={bad(figures.unread > 0)}>{ say::unread_partitions_label(ui.lang, figures) }</dd>
                    </div>
                    <div><dt>{ reads }</dt><dd class="num">{ after }</dd></div>
                </dl>
            }
        </section>
    }
}

/// Returns the y coordinate of the top of each member's row. An extra last element holds the total height.
fn member_tops(members: &[MemberRow]) -> Vec<f64> {
    let height = |row: &MemberRow| row.lines.len().max(1) as f64 * LINE_HEIGHT_PX + MEMBER_GAP_PX;
    let mut top = 4.0;
    let mut tops = vec![top];
    tops.extend(members.iter().map(|row| {
        top += height(row);
        top
    }));
    tops
}

fn bars(ui: &Ui, lived: &ProtocolRebalance, axis: &Axis, began: Micros, is_first: bool) -> Html {
    let tops = member_tops(&lived.members);
    let height = tops.last().copied().unwrap_or(0.0);
    let y = |(member, line): (usize, usize)| tops.get(member).copied().unwrap_or(0.0) + line as f64 * LINE_HEIGHT_PX;
    let is_wide = axis.left > 100.0;
    html! {
        <>
            <svg
                class="drawing rebalance-bars"
                viewBox={format!("0 0 {} {}", svg_number(axis.width), svg_number(height))}
                role="list"
                aria-label={ui.translate(Word::WhoReadsWhat)}
            >
                <path class="hairline rebalance-start" d={format!("M{} 0V{}", svg_number(axis.x(began)), svg_number(height))} aria-hidden="true" />
                for (at, row) in lived.members.iter().enumerate() {
                    { member(ui, row, lived, axis, y((at, 0)), (is_first && at == 0, is_wide)) }
                }
                <g aria-hidden="true">
                    for handover in &lived.handovers {
                        { handover_line(axis.x(handover.at), y(handover.from), y(handover.to)) }
                    }
                </g>
            </svg>
            if lived.others > 0 {
                <p class="dim">{ say::other_members_label(ui.lang, lived.others) }</p>
            }
        </>
    }
}

/// The number of partition bars stacked in the member's row at time `at`. It is at least one.
fn line_count_at(row: &MemberRow, at: Micros) -> f64 {
    let began = |line: &&PartitionLine| line.stretches.first().is_some_and(|first| first.from <= at);
    row.lines.iter().filter(began).count().max(1) as f64
}

/// Draws a partition handover: a line from the old owner's bar to the new owner's, ending in a dot.
fn handover_line(x: f64, from: f64, to: f64) -> Html {
    let (from, to) = if from < to { (from + BAR_HEIGHT_PX, to + BAR_HEIGHT_PX / 2.0) } else { (from, to + BAR_HEIGHT_PX / 2.0) };
    html! {
        <>
            <path class="rebalance-handover" d={format!("M{} {}V{}", svg_number(x), svg_number(from), svg_number(to))} />
            <circle class="rebalance-handover-end" cx={svg_number(x)} cy={svg_number(to)} r="2.2" />
        </>
    }
}

fn member(ui: &Ui, row: &MemberRow, lived: &ProtocolRebalance, axis: &Axis, top: f64, (is_first, is_wide): (bool, bool)) -> Html {
    let newcomer = lived.stats.newcomers.iter().find(|newcomer| newcomer.name == row.name);
    let first_read = newcomer.and_then(|newcomer| newcomer.reads).map(|(first, _)| first);
    let sentence = say::describe_member(ui.lang, row, first_read);
    let height = row.lines.len().max(1) as f64 * LINE_HEIGHT_PX;
    let state = match row {
        row if row.ended.is_some() => Some(Word::Closed),
        row if row.joined.is_some() => Some(Word::Joins),
        row if !row.busy.is_empty() => Some(Word::Busy),
        _ => None,
    };
    let middle = top + height / 2.0 + 3.0;
    let beside = estimate_text_width(&row.name, FontFace::Strong, 12.0) + 6.0;
    let select = Act::Select(Some(Selected::Consumer(row.node)));
    let by_key = select.clone();
    html! {
        <g role="listitem" aria-label={sentence}>
            if top > 10.0 {
                <path class="hairline" d={format!("M0 {}H{}", svg_number(top - MEMBER_GAP_PX / 2.0 - 0.5), svg_number(axis.width))} aria-hidden="true" />
            }
            <g
                class="rebalance-member"
                role="button"
                tabindex="-1"
                data-roam="true"
                aria-label={row.name.to_string()}
                onclick={ui.callback(select)}
                onkeydown={ui.filter_callback(move |event: KeyboardEvent| is_activation_key(&event).then(|| by_key.clone()))}
            >
                <title>{ &*row.name }</title>
                <text class="text-12 strong" x="0" y={svg_number(middle)}>{ truncate_to_width(&row.name, FontFace::Strong, 12.0, axis.left - 4.0) }</text>
            </g>
            if let Some(state) = state.filter(|_| is_wide).map(|state| ui.translate(state)).filter(|state| beside + estimate_text_width(state, FontFace::Sans, 11.0) < axis.left) {
                <text class="text-11 dim" x={svg_number(beside)} y={svg_number(middle)} aria-hidden="true">{ state }</text>
            }
            for (at, line) in row.lines.iter().enumerate() {
                for (nth, stretch) in line.stretches.iter().filter(|stretch| stretch.to >= axis.from && stretch.from <= axis.to).enumerate() {
                    { interval_bar(ui, row, line, stretch, axis, top + at as f64 * LINE_HEIGHT_PX, (is_first && at == 0 && nth == 0, is_labelled_above(row, at, stretch))) }
                }
            }
            <g aria-hidden="true">
                for (from, to) in &row.busy {
                    <rect
                        class="rebalance-busy"
                        x={svg_number(axis.x(*from))}
                        y={svg_number(top)}
                        width={svg_number(axis.x(*to) - axis.x(*from))}
                        height={svg_number(line_count_at(row, *from) * LINE_HEIGHT_PX - 2.0)}
                    />
                }
                if let Some(at) = row.joined {
                    { hexagon(axis.x(at), top + 1.0, 0.6, "flight-group is-filled") }
                }
            </g>
        </g>
    }
}

/// Whether the bar directly above `stretch` shows the same interval in which no member reads. If so, `stretch` needs no label of its own.
fn is_labelled_above(row: &MemberRow, at: usize, stretch: &LineSegment) -> bool {
    let above = at.checked_sub(1).and_then(|above| row.lines.get(above));
    let same = |one: &LineSegment| (one.from, one.to, &one.bar) == (stretch.from, stretch.to, &stretch.bar);
    matches!(stretch.bar, SegmentKind::Unread(_)) && above.is_some_and(|line| line.stretches.iter().any(same))
}

fn interval_bar(
    ui: &Ui,
    row: &MemberRow,
    line: &PartitionLine,
    stretch: &LineSegment,
    axis: &Axis,
    y: f64,
    (is_first, is_told): (bool, bool),
) -> Html {
    let (x, to) = (axis.x(stretch.from), axis.x(stretch.to));
    let wide = (to - x).max(1.5);
    // Leave room for the hexagon that marks where the member joined.
    let inset = if row.joined.is_some_and(|at| (axis.x(at) - x).abs() < 6.0) { 9.0 } else { 4.0 };
    let names = partitions_label(&line.partitions);
    let (class, text) = match &stretch.bar {
        SegmentKind::Stays => ("rebalance-bar", names),
        SegmentKind::Moves => ("rebalance-bar is-moved", names),
        SegmentKind::Unread(waits) => ("rebalance-bar is-unread", say::unread_reason_label(ui.lang, waits)),
    };
    let fits = estimate_text_width(&text, FontFace::Sans, 10.5) + inset + 4.0 < wide;
    let label = say::bar_label(ui.lang, &row.name, &format_list(&line.partitions), &stretch.bar, stretch.to - stretch.from);
    let shape = html! {
        <>
            <rect class="rebalance-bar-ground" x={svg_number(x)} y={svg_number(y)} width={svg_number(wide)} height={svg_number(BAR_HEIGHT_PX)} rx="2" />
            if fits && !is_told {
                <text class="text-10" x={svg_number(x + inset)} y={svg_number(y + 10.0)} aria-hidden="true">{ text }</text>
            }
        </>
    };
    let Some(fact) = stretch.fact else {
        return html! { <g class={class}><title>{ label }</title>{ shape }</g> };
    };
    let why = Act::Select(Some(Selected::Why(WhyTarget::Fact(fact))));
    let by_key = why.clone();
    html! {
        <g
            class={classes!(class, "is-button")}
            role="button"
            tabindex={if is_first { "0" } else { "-1" }}
            data-roam="true"
            aria-label={label}
            onclick={ui.callback(why)}
            onkeydown={ui.filter_callback(move |event: KeyboardEvent| is_activation_key(&event).then(|| by_key.clone()))}
        >
            { shape }
            <rect class="hit-area" x={svg_number(x)} y={svg_number(y)} width={svg_number(wide)} height={svg_number(BAR_HEIGHT_PX)} rx="2" />
        </g>
    }
}

/// The label of a bar: partition numbers if all belong to one topic, otherwise full names.
fn partitions_label(partitions: &[TopicPartition]) -> String {
    let is_one_topic = partitions.windows(2).all(|pair| pair[0].topic == pair[1].topic);
    if is_one_topic { format_number_ranges(partitions.iter().map(|one| one.partition), usize::MAX) } else { format_list(partitions) }
}

fn legend(ui: &Ui) -> Html {
    let entry = |word: Word, class: &'static str| {
        html! {
            <li class="legend-entry">
                <svg class="legend-sign" viewBox="0 0 16 16" aria-hidden="true">
                    <g class={class}><rect class="rebalance-bar-ground" x="1" y="4" width="14" height="8" rx="2" /></g>
                </svg>
                { ui.translate(word) }
            </li>
        }
    };
    html! {
        <ul class="legend">
            { entry(Word::ReadStays, "rebalance-bar") }
            { entry(Word::ReadMoves, "rebalance-bar is-moved") }
            { entry(Word::ReadByNobody, "rebalance-bar is-unread") }
            <li class="legend-entry">
                <svg class="legend-sign" viewBox="0 0 16 16" aria-hidden="true"><rect class="rebalance-busy" x="1" y="3" width="14" height="10" /></svg>
                { ui.translate(Word::DoesNotPoll) }
            </li>
        </ul>
    }
}
