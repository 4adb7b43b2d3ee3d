//! The "More partitions" section: a diagram of how keys are redistributed, and a button that adds the partitions to the cluster.

use super::view::{KeysView, client_symbol, topic_selector};
use crate::app::act::{Act, KeysAct};
use crate::app::ui::{Ui, rich};
use kafka_playground::language::command::Command;
use kafka_playground::scene::inside::keys::{CLIENTS, KeyMovement};
use kafka_playground::scene::path::svg_number;
use kafka_playground::text::{Word, keys as say};
use yew::prelude::*;

const WIDTH: f64 = 386.0;
const HEIGHT: f64 = 206.0;
/// The x position of the left column of bars. The partition names are to its left.
const LEFT: f64 = 66.0;
const RIGHT: f64 = 314.0;
/// With more partitions than this, the diagram is omitted because its ribbons would be too thin to follow.
const MAX_DRAWN_PARTITIONS: u32 = 24;

pub(super) fn more_partitions(ui: &Ui, view: &KeysView) -> Html {
    let (from, to) = (view.moved[0].from, view.moved[0].to);
    let clients = if view.clients[0] == view.clients[1] { 1 } else { 2 };
    let set = |count: u32| ui.callback(Act::Keys(KeysAct::Partitions(count)));
    let command = view.topic.as_ref().map(|topic| Command::Partitions { topic: topic.clone(), count: to as i32 });
    html! {
        <>
            <header>
                <h2 id="keys-more">{ ui.translate(Word::MorePartitions) }</h2>
                if view.topics.len() > 1 {
                    { topic_selector(ui, view) }
                }
                <span class="keys-count">
                    <b class="num">{ from }</b>{ " → " }
                    <button
                        type="button"
                        class="icon-button"
                        aria-label={ui.translate(Word::OneLess)}
                        aria-disabled={if to > from + 1 { "false" } else { "true" }}
                        onclick={set((to - 1).max(from + 1))}
                    >
                        { "−" }
                    </button>
                    <b class="num" aria-live="polite">{ to }</b>
                    <button type="button" class="icon-button" aria-label={ui.translate(Word::OneMore)} onclick={set(to + 1)}>{ "+" }</button>
                </span>
            </header>
            for (which, moved) in view.moved.iter().enumerate().take(clients) {
                if clients > 1 {
                    <h3 class="keys-mover">{ client_symbol(which) }{ say::client_label(&CLIENTS[view.clients[which]]) }</h3>
                }
                if to <= MAX_DRAWN_PARTITIONS {
                    { ribbons(ui, view, moved) }
                }
                <p class="keys-moved">{ rich(&say::describe_moved_keys(ui.lang, moved)) }</p>
            }
            if let Some(command) = command {
                <button type="button" class="button keys-add" onclick={ui.callback(Act::Do(command.clone()))}>
                    { ui.translate(Word::DoItInTheCluster) }{ " " }<code>{ command.to_string() }</code>
                </button>
            }
        </>
    }
}

/// The top and height of each partition's bar. The height is proportional to the number of keys.
fn bars(counts: &[usize]) -> Vec<(f64, f64)> {
    let gap = (56.0 / counts.len().max(1) as f64).min(7.0);
    let all = counts.iter().sum::<usize>().max(1) as f64;
    let unit = (HEIGHT - gap * counts.len().saturating_sub(1) as f64) / all;
    let mut y = 0.0;
    let bar = |count: &usize| {
        let top = y;
        y += *count as f64 * unit + gap;
        (top, *count as f64 * unit)
    };
    counts.iter().map(bar).collect()
}

fn ribbons(ui: &Ui, view: &KeysView, moved: &KeyMovement) -> Html {
    let total = |side: fn(&(u32, u32, usize)) -> u32, count: u32| -> Vec<usize> {
        (0..count).map(|partition| moved.flows.iter().filter(|flow| side(flow) == partition).map(|flow| flow.2).sum()).collect()
    };
    let (before, after) = (total(|flow| flow.0, moved.from), total(|flow| flow.1, moved.to));
    let (from, to) = (bars(&before), bars(&after));
    let (mut left, mut right): (Vec<f64>, Vec<f64>) = (from.iter().map(|bar| bar.0).collect(), to.iter().map(|bar| bar.0).collect());
    let thickness = |bar: (f64, f64), count: usize, all: usize| bar.1 * count as f64 / all.max(1) as f64;
    let flows = moved.flows.iter().map(|(one, other, count)| {
        let (a, b) = (*one as usize, *other as usize);
        let (thick, then) = (thickness(from[a], *count, before[a]), thickness(to[b], *count, after[b]));
        let (y, z) = (left[a], right[b]);
        (left[a], right[b]) = (y + thick, z + then);
        let middle = (LEFT + RIGHT) / 2.0;
        let path = format!(
            "M{LEFT} {}C{middle} {} {middle} {} {RIGHT} {}V{}C{middle} {} {middle} {} {LEFT} {}z",
            svg_number(y),
            svg_number(y),
            svg_number(z),
            svg_number(z),
            svg_number(z + then),
            svg_number(z + then),
            svg_number(y + thick),
            svg_number(y + thick)
        );
        (one == other, path)
    });
    // Draw the keys that stay in their partition last, so that they appear on top of the keys that move.
    let (stay, move_on): (Vec<_>, Vec<_>) = flows.partition(|(stays, _)| *stays);
    let topic = view.topic.as_deref().filter(|topic| topic.len() < 8);
    let name = |partition: usize| topic.map_or_else(|| partition.to_string(), |topic| format!("{topic}-{partition}"));
    html! {
        <svg class="drawing keys-flows" viewBox={format!("0 -2 {WIDTH} {}", HEIGHT + 4.0)} role="img" aria-label={say::movement_diagram_label(ui.lang, moved.from, moved.to)}>
            { for move_on.into_iter().map(|(_, d)| html! { <path class="keys-flow is-moved" {d} /> }) }
            { for stay.into_iter().map(|(_, d)| html! { <path class="keys-flow" {d} /> }) }
            for (at, (y, tall)) in from.iter().enumerate() {
                <rect class="keys-first" x={svg_number(LEFT - 6.0)} y={svg_number(*y)} width="6" height={svg_number(tall.max(0.5))} />
                if *tall > 0.0 {
                    <text class="text-11 mono" x={svg_number(LEFT - 12.0)} y={svg_number(y + tall / 2.0 + 4.0)} text-anchor="end">{ name(at) }</text>
                }
            }
            for (at, (y, tall)) in to.iter().enumerate() {
                <rect class={if at < from.len() { "keys-first" } else { "keys-second-bar" }} x={svg_number(RIGHT)} y={svg_number(*y)} width="6" height={svg_number(tall.max(0.5))} />
                if *tall > 0.0 {
                    <text class="text-11 mono" x={svg_number(RIGHT + 12.0)} y={svg_number(y + tall / 2.0 + 4.0)}>{ name(at) }</text>
                }
            }
        </svg>
    }
}
