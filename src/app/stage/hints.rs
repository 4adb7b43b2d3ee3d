//! Annotations on the stage: hints for new users, placeholders for applications, and the callout for a record that survived a failover.

use super::StageProps;
use super::pieces::rect;
use crate::app::stage::why::ChainLine;
use crate::app::ui::{XHTML, badge};
use kafka_playground::lab::Lab;
use kafka_playground::language::command::Command;
use kafka_playground::ledger::OffsetAndEpoch;
use kafka_playground::scene::compose::NodeIndex;
use kafka_playground::scene::layout::{Endpoint, HintBubble, Layout, LayoutMode, Rect, Zoom};
use kafka_playground::scene::measure::{FontFace, estimate_text_width};
use kafka_playground::scene::path::{Point, svg_number};
use kafka_playground::scene::view::{BrokerStatus, DisplayedRole};
use kafka_playground::sim::NodeId;
use kafka_playground::text::{Word, leader_hint, surviving_record_label};
use std::collections::BTreeMap;
use yew::prelude::*;

/// The hint that tells a new user what to click.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Hint {
    /// No hint.
    #[default]
    None,
    /// Points at the Send button or a broker's power button. Each field is true if the user has not clicked that button yet.
    Click { send: bool, power: bool },
    /// Asks the user to click the replica that will lead next.
    Guess,
    /// Shows placeholder cards while the cluster waits for applications to connect.
    Connect,
}

impl Hint {
    /// Returns the hint to show, given the number of clicks on Send buttons and the number of clicks on power buttons.
    pub(crate) fn for_clicks(clicks: (u32, u32)) -> Hint {
        match clicks {
            (1.., 1..) => Hint::None,
            (sent, failed) => Hint::Click { send: sent == 0, power: failed == 0 },
        }
    }
}

/// Counts the clicks on Send buttons and the clicks on brokers' power buttons, by inspecting the run's commands.
pub(crate) fn count_clicks(lab: &Lab) -> (u32, u32) {
    let count = |is_click: fn(&Command) -> bool| {
        lab.commands().iter().skip(lab.setup_len()).filter(|given| is_click(&given.command)).count() as u32
    };
    (count(|command| matches!(command, Command::Send { .. })), count(|command| matches!(command, Command::Kill { .. })))
}

pub(super) fn hints(props: &StageProps, node_index: &NodeIndex) -> Html {
    let StageProps { ui, layout, hint, .. } = props;
    let (has_send, has_power) = match *hint {
        Hint::Click { send, power } => (send && !props.view.producers.is_empty(), power),
        Hint::None | Hint::Guess | Hint::Connect => (false, false),
    };
    let (to_send, to_fail) = (ui.translate(Word::HintSend), ui.translate(Word::HintFail));
    let send = layout.send_hint(bubble_width(to_send)).filter(|_| has_send);
    // Show one hint at a time.
    let has_power = has_power && !has_send;
    // If the hint doesn't fit beside the preferred broker, point at any running broker.
    let runs = |row: &usize| props.view.brokers.get(*row).is_some_and(|broker| broker.state != BrokerStatus::Down);
    let rows = next_leader(props, node_index).into_iter().chain(0..layout.rows.len()).filter(runs);
    let power = rows.filter(|_| has_power).find_map(|row| layout.power_hint(row, bubble_width(to_fail)));
    html! {
        <>
            if let Some(at) = send {
                { bubble(at, to_send) }
            }
            if let Some(at) = power {
                { bubble(at, to_fail) }
            }
            if *hint == Hint::Guess {
                { guess(props, node_index).unwrap_or_default() }
            }
        </>
    }
}

/// Renders a dashed placeholder card where an application will appear.
pub(super) fn placeholder_card(at: Rect, word: &'static str) -> Html {
    html! {
        <foreignObject x={svg_number(at.x)} y={svg_number(at.y)} width={svg_number(at.w)} height={svg_number(at.h)}>
            <p xmlns={XHTML} class="expected-card">{ word }</p>
        </foreignObject>
    }
}

/// Returns the row of the broker that will receive the first producer's next record. The hint suggests killing that broker, so that the
/// failure affects the record.
fn next_leader(props: &StageProps, node_index: &NodeIndex) -> Option<usize> {
    let producer = props.view.producers.first()?;
    let next = props.cards.get(&producer.node).cloned().unwrap_or_default();
    let topic = next.topic(&props.view).filter(|topic| !topic.partitions.is_empty())?;
    let partition = producer.key_hash.partition(next.key?.as_bytes(), topic.partitions.len() as u32);
    node_index.row(topic.partitions.get(partition as usize)?.leader?)
}

/// Renders the hint that asks which replica leads next, beside the former leader.
fn guess(props: &StageProps, node_index: &NodeIndex) -> Option<Html> {
    let StageProps { ui, view, layout, targets, .. } = props;
    let partition = targets.as_ref()?.partition.as_ref()?;
    let led = view.partition(partition)?.logs.iter().find(|log| log.role == DisplayedRole::WasLeader)?;
    let (row, lane) = (*layout.rows.get(node_index.row(led.broker)?)?, layout.columns.get(node_index.column(partition)?)?.lane);
    let word = leader_hint(ui.lang, &partition.to_string());
    let width = bubble_width(&word);
    let x = (lane.middle_x() - width / 2.0).clamp(layout.rack.x, (layout.rack.right() - width).max(layout.rack.x));
    // A phone has no room between the rows, and the same question is shown below the scene.
    let is_first = node_index.row(led.broker) == Some(0);
    let (y, tip) = if is_first { (row.bottom() + 14.0, row.bottom() - 2.0) } else { (row.y - 42.0, row.y + 2.0) };
    (layout.mode != LayoutMode::Narrow).then(|| bubble((Rect::new(x, y, width, 28.0), Point::new(lane.middle_x(), tip)), word))
}

/// The width of a speech bubble that contains `words`.
fn bubble_width(words: &str) -> f64 {
    estimate_text_width(words, FontFace::Strong, 12.0) + 2.0 * BUBBLE_INSET
}

const BUBBLE_INSET: f64 = 10.0;

/// Renders a speech bubble. Hints aren't numbered, because numbers on the scene denote the steps of "Why?".
fn bubble((at, tip): HintBubble, words: impl Into<AttrValue>) -> Html {
    let edge = svg_number(if tip.y < at.y { at.y + 0.8 } else { at.bottom() - 0.8 });
    let beak =
        format!("M{} {edge}L{} {}L{} {edge}", svg_number(tip.x - 6.0), svg_number(tip.x), svg_number(tip.y), svg_number(tip.x + 6.0));
    html! {
        <g class="hint" aria-hidden="true">
            { rect("hint-bubble", at, "6") }
            <path class="hint-tip" d={beak} />
            <text class="text-12 hint-text" text-anchor="middle" x={svg_number(at.middle_x())} y={svg_number(at.middle_y() + 4.3)}>{ words.into() }</text>
        </g>
    }
}

/// Renders the step numbers of the "Why?" chain, each beside the node where the step happened.
pub(super) fn chain_numbers(props: &StageProps, node_index: &NodeIndex) -> Html {
    let StageProps { layout, why, .. } = props;
    let mut taken: BTreeMap<NodeId, f64> = BTreeMap::new();
    let number = |(index, line): (usize, &ChainLine)| {
        let node = line.node?;
        let corner = match node_index.endpoint(node)? {
            Endpoint::Broker(row) => layout.rows.get(row).map(|row| Point::new(row.x, row.y + 22.0)),
            Endpoint::Producer(card) => layout.producers.get(card).map(|card| Point::new(card.right(), card.y + 14.0)),
            Endpoint::Outside(card) => layout.outside.get(card).map(|card| Point::new(card.right(), card.y + 12.0)),
            Endpoint::Controller(_) => Some(Point::new(layout.quorum.right(), layout.quorum.y + 12.0)),
            Endpoint::Consumer(_) | Endpoint::Admin => None,
        }?;
        let below = taken.entry(node).or_default();
        let y = corner.y + std::mem::replace(below, *below + 18.0);
        Some(badge(index + 1, corner.x, y, index + 1 == why.len()))
    };
    html! { <g aria-hidden="true">{ for why.iter().enumerate().filter_map(number) }</g> }
}

/// Renders the "acked, safe" callout for a record that survived a failover. A line connects the callout to the record in the new leader's
/// log.
pub(super) fn survivor_callout(props: &StageProps, node_index: &NodeIndex) -> Option<Html> {
    let StageProps { ui, view, layout, survivor, .. } = props;
    let (partition, OffsetAndEpoch { offset, .. }) = survivor.as_ref().filter(|_| layout.zoom == Zoom::Cells)?;
    let shown = view.partition(partition)?;
    let base = shown.base_offset_on(shown.leader?);
    if !(base..base + layout.slots as i64).contains(offset) {
        return None;
    }
    let (row, column) = (node_index.row(shown.leader?)?, node_index.column(partition)?);
    let text = surviving_record_label(ui.lang, &format!("{partition}@{offset}"));
    let width = 32.0 + estimate_text_width(&text, FontFace::Sans, 11.0);
    let x = layout.offset_x(column, base, *offset);
    let (top, from, to) = beside_row(layout, row)?;
    let lane = layout.columns.get(column).map_or(layout.rack.x, |column| column.cells_left + 6.0);
    let left = (x - width / 2.0).max(lane).min(layout.rack.right() - width - 4.0);
    Some(html! {
        <g class="survivor" aria-hidden="true">
            <path class="survivor-line" d={format!("M{} {}V{}", svg_number(x), svg_number(from), svg_number(to))} />
            <rect class="survivor-box" x={svg_number(left)} y={svg_number(top)} width={svg_number(width)} height={svg_number(CALLOUT_HEIGHT_PX)} rx="5" />
            <path class="tick is-good" d={format!("M{} {}l2.8 3l5 -6.500", svg_number(left + 9.0), svg_number(top + 11.5))} />
            <text class="text-11" x={svg_number(left + 24.0)} y={svg_number(top + 15.0)}>{ text }</text>
        </g>
    })
}

const CALLOUT_HEIGHT_PX: f64 = 22.0;

/// Places a callout above a broker's row, or below the row if it is the first. Returns three y coordinates: the callout's top, and the
/// start and end of its pointer line.
fn beside_row(layout: &Layout, row: usize) -> Option<(f64, f64, f64)> {
    let at = layout.rows.get(row)?;
    let gap = |upper: usize| layout.rows.get(upper + 1).zip(layout.rows.get(upper)).map_or(30.0, |(below, above)| below.y - above.bottom());
    let (cells, height) = layout.row_geometry.leader;
    Some(match row.checked_sub(1) {
        Some(above) => {
            let top = at.y - gap(above) / 2.0 - CALLOUT_HEIGHT_PX / 2.0;
            (top, top + CALLOUT_HEIGHT_PX, at.y + cells)
        }
        None => {
            let top = at.bottom() + gap(row) / 2.0 - CALLOUT_HEIGHT_PX / 2.0;
            (top, top, at.y + cells + height)
        }
    })
}
