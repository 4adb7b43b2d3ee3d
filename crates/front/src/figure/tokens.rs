//! Draws the messages in flight, each at its current position between two nodes.

use super::layout::{FigureLayout, Rect};
use super::shapes::{check_mark, circle, cross, path, record, rect, text};
use kafka_playground::scene::path::{Path, Point, svg_number};
use kafka_playground::story::picture::{FigureView, MessageToken, MessageTokenPayload, RecordKey};
use kafka_playground::text::Lang;
use kafka_playground::text::story::StoryLabel;
use yew::prelude::*;

pub(super) fn draw_message(token: &MessageToken, layout: &FigureLayout, picture: &FigureView, lang: Lang) -> Html {
    draw(token, layout, picture, lang).unwrap_or_default()
}

/// Draws one message in flight. Returns `None` if its sender or receiver is not in the picture.
fn draw(token: &MessageToken, layout: &FigureLayout, picture: &FigureView, lang: Lang) -> Option<Html> {
    let (from, to, share) = (token.from.0, token.to.0, token.progress as f64 / 1e6);
    // Returns the centre of a record's cell in a broker's log. If `offset` is `None`, uses the cell of the next record to be appended.
    let cell = |broker: i32, partition: i32, offset: Option<i64>| {
        let partition = picture.cluster.partitions().find(|view| view.partition.partition == partition)?;
        let log = partition.replica_on(broker)?;
        let offset = offset.unwrap_or(log.end_offset);
        Some(layout.cell(log, &layout.visible_records(partition, log, offset + 1), offset).0.center())
    };
    let card_of = |client| layout.consumers.iter().find(|(node, _)| *node == client).map(|(_, card)| *card);
    Some(match &token.load {
        MessageTokenPayload::Ack | MessageTokenPayload::Refusal => {
            let way = card_of(token.to).map_or_else(|| layout.producer_link(from), |card| layout.dead_letter_link(from, card));
            let at = way.reversed().at(share);
            if token.load == MessageTokenPayload::Ack {
                check_mark(at)
            } else {
                html! { <>{ circle("cut-mark", at, 9.0) }{ cross(at, 3.5) }</> }
            }
        }
        MessageTokenPayload::DeadLetters(keys) => {
            let partition = picture.dead_letters.as_ref()?;
            let log = partition.replica_on(to)?;
            let end = layout.cell(log, &layout.visible_records(partition, log, log.end_offset + 1), log.end_offset).0.center();
            let way = layout.dead_letter_link(to, card_of(token.from)?).line(end.x, end.y + layout.dead_letter_shift());
            records_on_path("record is-failed", layout, &way, share, keys)
        }
        MessageTokenPayload::Fetch { partition } => {
            let (follower, leader) = (layout.replica(from, *partition), layout.replica(to, *partition));
            let x = cell(to, *partition, None)?.x.min(leader.right() - 26.0);
            let (start, end) = if follower.y < leader.y { (follower.bottom(), leader.y) } else { (follower.y, leader.bottom()) };
            let at = Point::new(x, start + (end - start) * share);
            // Hide a request that has only just been sent: while playback is paused, it would look like part of the static picture.
            (share > 0.2).then(|| {
                html! {
                    <g class="fetch">
                        { rect("body", Rect::around(at, layout.pick(58.0, 50.0), layout.pick(22.0, 18.0)), 11.0) }
                        { text("centered", at.x, at.y - 0.5, layout.pick(13.0, 11.0), StoryLabel::NextFetch.text(lang)) }
                    </g>
                }
            })?
        }
        MessageTokenPayload::Records { partition, offset: None, keys, .. } => {
            let (end, wire) = (cell(to, *partition, None)?, layout.wire_y(to));
            let way = layout.producer_link(to).corner(end.x, wire, end.x, end.y, 12.0).line(end.x, end.y);
            records_on_path("record is-new", layout, &way, share, keys)
        }
        MessageTokenPayload::Records { partition, offset, keys, is_committed } if picture.cluster.broker(to).is_some() => {
            let (start, end) = (cell(from, *partition, *offset)?, cell(to, *partition, *offset)?);
            let way = Path::from(start.x, start.y).line(end.x, end.y);
            let (at, is_down) = (way.at(share), end.y > start.y);
            let leader = layout.replica(from, *partition);
            let edge = if is_down { leader.bottom().min(at.y) } else { leader.y.max(at.y) };
            html! {
                <>
                    { path("trail", format!("M{}V{}", Point::new(at.x, edge), svg_number(at.y))) }
                    { rect("envelope", Rect::around(at, size(layout, keys).0 + 12.0, size(layout, keys).1 + 9.0), 11.0) }
                    { records_on_path(if *is_committed { "record is-committed" } else { "record is-new" }, layout, &way, share, keys) }
                </>
            }
        }
        MessageTokenPayload::Records { partition, offset, keys, .. } => {
            let (start, wire) = (cell(from, *partition, *offset)?, layout.wire_y(from));
            let card = card_of(token.to)?;
            let way = Path::from(start.x, start.y).corner(start.x, wire, layout.row(from).right(), wire, 12.0);
            records_on_path("record is-committed", layout, &way.then(&layout.consumer_link(from, card)), share, keys)
        }
    })
}

fn size(layout: &FigureLayout, keys: &[RecordKey]) -> (f64, f64) {
    let has_key = keys.iter().any(Option::is_some);
    (if has_key { layout.pick(60.0, 42.0) } else { layout.pick(20.0, 13.0) }, layout.pick(26.0, 19.0))
}

/// Draws a message's records in single file along the message's path.
fn records_on_path(class: &'static str, layout: &FigureLayout, way: &Path, share: f64, keys: &[RecordKey]) -> Html {
    let (width, height) = size(layout, keys);
    let records = keys.iter().enumerate().rev().map(|(index, key)| {
        // The records spread out in the middle of the path and close up again at its end.
        let behind = index as f64 * (width + 4.0) * (4.0 * share * (1.0 - share)).min(way.length() / 400.0);
        let at = way.at_length((share * way.length() - behind).max(0.0));
        // On a phone the paths run along the picture's edges, so clamp the position to keep the whole record visible.
        record(class, Rect::around(Point::new(at.x.clamp(width / 2.0, layout.width - width / 2.0), at.y), width, height), 2.0, key)
    });
    records.collect()
}
