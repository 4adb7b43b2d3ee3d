//! Small rendering helpers shared by several parts of the stage.

use kafka_playground::kafka::record::{BatchKind, TopicPartition};
use kafka_playground::scene::layout::Rect;
use kafka_playground::scene::names::{client_label, split_end};
use kafka_playground::scene::path::svg_number;
use yew::prelude::*;

/// Renders a rectangle with rounded corners.
pub(super) fn rect(class: impl Into<Classes>, at: Rect, radius: &'static str) -> Html {
    html! { <rect {class} x={svg_number(at.x)} y={svg_number(at.y)} width={svg_number(at.w)} height={svg_number(at.h)} rx={radius} /> }
}

/// Renders the client's kind as a prefix for its name. Omits the kind if the name is too long.
pub(super) fn client_kind(kind: &'static str, name: &str) -> Html {
    html! { if name.len() <= 5 { <span class="client-kind">{ kind }{ " " }</span> } }
}

/// Renders an 8 × 8 cross with its top left corner at (`x`, `y`).
pub(super) fn cross(x: f64, y: f64, class: &'static str) -> Html {
    html! { <path {class} d={format!("M{} {}l8 8m0 -8l-8 8", svg_number(x), svg_number(y))} /> }
}

/// Renders a partition's name, optionally with an offset, as in `orders-0@5`. If space is short, the topic is truncated and the number is
/// kept.
pub(crate) fn partition_name(partition: &TopicPartition, offset: &str) -> Html {
    let TopicPartition { topic, partition } = partition;
    let number = format!("-{partition}{offset}");
    html! { <span class="partition-name mono" title={format!("{topic}{number}")}><span>{ long_name(topic) }</span>{ number }</span> }
}

/// Renders a name. If space is short, a long name is cut in the middle.
pub(crate) fn long_name(name: &str) -> Html {
    let (start, end) = split_end(name);
    elided(start, end)
}

/// Renders the name of a client that is listed under `heading`. If space is short, the client's role stays visible.
pub(crate) fn client_name(name: &str, heading: &str) -> Html {
    let (start, end) = client_label(name, heading);
    elided(&start, &end)
}

fn elided(start: &str, end: &str) -> Html {
    if end.is_empty() {
        return html! { start };
    }
    html! { <span class="elided">if !start.is_empty() { <span>{ start }</span> }<span><bdi>{ end }</bdi></span></span> }
}

/// Renders the controller's hexagon, centred at (`x`, `y`).
pub(crate) fn hexagon(x: f64, y: f64, size: f64, class: &'static str) -> Html {
    let corners = [(7.8, 4.5), (0.0, 9.0), (-7.8, 4.5), (-7.8, -4.5), (0.0, -9.0), (7.8, -4.5)];
    let corners = corners.map(|(dx, dy)| format!("{} {}", svg_number(x + dx * size), svg_number(y + dy * size)));
    html! { <path {class} d={format!("M{}z", corners.join(" "))} /> }
}

/// Formats ascending numbers, joining consecutive ones into ranges, as in `0, 2–5`. `most` limits how many numbers are printed. Further
/// numbers are replaced with `…`.
pub(crate) fn format_number_ranges(numbers: impl Iterator<Item = i32>, most: usize) -> String {
    let numbers: Vec<i32> = numbers.collect();
    let runs = numbers.chunk_by(|a, b| a + 1 == *b).flat_map(|run| match run {
        [first, _, .., last] => vec![(", ", first), ("–", last)],
        short => short.iter().map(|number| (", ", number)).collect(),
    });
    let mut text = String::new();
    for (at, (separator, number)) in runs.enumerate() {
        if at > 0 {
            text.push_str(separator);
        }
        if at == most {
            text.push('…');
            break;
        }
        text.push_str(&number.to_string());
    }
    text
}

/// The symbol for a transaction marker (commit or abort), which occupies an offset like a record. `None` for other batches.
pub(crate) fn transaction_marker_symbol(kind: BatchKind) -> Option<&'static str> {
    match kind {
        BatchKind::Commit => Some("✓"),
        BatchKind::Abort => Some("✕"),
        BatchKind::Data | BatchKind::Transactional => None,
    }
}

/// Renders a bar that is filled to `percent`, with a label on it.
pub(super) fn gauge(at: Rect, percent: u8, label: String, is_alarming: bool) -> Html {
    let level = Rect { x: at.x + 0.5, y: at.y + 0.5, w: (at.w - 1.0) * f64::from(percent) / 100.0, h: at.h - 1.0 };
    html! {
        <g class={is_alarming.then_some("is-alarming")} data-gauge={percent.to_string()}>
            { rect("gauge", at, "3") }
            { rect("gauge-level", level, "2.5") }
            <text class="text-10 num" text-anchor="middle" x={svg_number(at.middle_x())} y={svg_number(at.middle_y() + 3.7)}>{ label }</text>
        </g>
    }
}
