//! The "More partitions" section: a diagram of how keys are redistributed, and a button that adds the partitions to the cluster.

use super::view::{KeysView, topics};
use crate::app::act::{Act, KeysAct};
use crate::app::ui::{Ui, rich};
use kafka_playground::scene::inside::keys::KeyMovement;
use kafka_playground::scene::path::n;
use kafka_playground::text::{Word, keys as say};
use kafka_playground::world::command::Command;
use yew::prelude::*;

const WIDTH: f64 = 386.0;
const HEIGHT: f64 = 206.0;
/// The x positions of the left and right bars. The partition names are outside this range.
const LEFT: f64 = 66.0;
const RIGHT: f64 = 314.0;
/// With more partitions than this, the diagram is omitted because its ribbons would be too thin to follow.
const MAX_DRAWN_PARTITIONS: u32 = 24;

pub(super) fn more_partitions(ui: &Ui, view: &KeysView) -> Html {
    let moved = &*view.moved;
    let (from, to) = (moved.from, moved.to);
    let set = |count: u32| ui.act(Act::Keys(KeysAct::Partitions(count)));
    let command = view.topic.as_ref().map(|topic| Command::Partitions { topic: topic.clone(), count: to as i32 });
    html! {
        <>
            <header>
                <h2 id="keys-more">{ ui.say(Word::MorePartitions) }</h2>
                if view.topics.len() > 1 {
                    { topics(ui, view) }
                }
                <span class="keys-count">
                    <b class="num">{ from }</b>{ " → " }
                    <button
                        type="button"
                        class="icon-button"
                        aria-label={ui.say(Word::OneLess)}
                        aria-disabled={if to > from + 1 { "false" } else { "true" }}
                        onclick={set((to - 1).max(from + 1))}
                    >
                        { "−" }
                    </button>
                    <b class="num" aria-live="polite">{ to }</b>
                    <button type="button" class="icon-button" aria-label={ui.say(Word::OneMore)} onclick={set(to + 1)}>{ "+" }</button>
                </span>
            </header>
            if to <= MAX_DRAWN_PARTITIONS {
                { ribbons(ui, view, moved) }
            }
            <p class="keys-moved">{ rich(&say::moved(ui.lang, moved)) }</p>
            if let Some(command) = command {
                <button type="button" class="button keys-add" onclick={ui.act(Act::Do(command.clone()))}>
                    { ui.say(Word::DoItInTheCluster) }{ " " }<code>{ command.to_string() }</code>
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
            n(y),
            n(y),
            n(z),
            n(z),
            n(z + then),
            n(z + then),
            n(y + thick),
            n(y + thick)
        );
        (one == other, path)
    });
    // Keys that stay are drawn last, over those that move.
    let (stay, move_on): (Vec<_>, Vec<_>) = flows.partition(|(stays, _)| *stays);
    let topic = view.topic.as_deref().filter(|topic| topic.len() < 8);
    let name = |partition: usize| topic.map_or_else(|| partition.to_string(), |topic| format!("{topic}-{partition}"));
    html! {
        <svg class="drawing keys-flows" viewBox={format!("0 -2 {WIDTH} {}", HEIGHT + 4.0)} role="img" aria-label={say::from_to(ui.lang, moved.from, moved.to)}>
            { for move_on.into_iter().map(|(_, d)| html! { <path class="keys-flow is-moved" {d} /> }) }
            { for stay.into_iter().map(|(_, d)| html! { <path class="keys-flow" {d} /> }) }
            for (at, (y, tall)) in from.iter().enumerate() {
                <rect class="keys-first" x={n(LEFT - 6.0)} y={n(*y)} width="6" height={n(tall.max(0.5))} />
                if *tall > 0.0 {
                    <text class="text-11 mono" x={n(LEFT - 12.0)} y={n(y + tall / 2.0 + 4.0)} text-anchor="end">{ name(at) }</text>
                }
            }
            for (at, (y, tall)) in to.iter().enumerate() {
                <rect class={if at < from.len() { "keys-first" } else { "keys-second-bar" }} x={n(RIGHT)} y={n(*y)} width="6" height={n(tall.max(0.5))} />
                if *tall > 0.0 {
                    <text class="text-11 mono" x={n(RIGHT + 12.0)} y={n(y + tall / 2.0 + 4.0)}>{ name(at) }</text>
                }
            }
        </svg>
    }
}
