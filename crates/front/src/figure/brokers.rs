//! Draws the cluster of a figure: partitions, brokers with their logs, cut network links and the controller.

use super::layout::{FigureLayout, Rect};
use super::shapes::{circle, cross, path, record, rect, text};
use kafka_playground::scene::path::{Path, Point, svg_number};
use kafka_playground::scene::view::{BrokerStatus, BrokerView, CellView, PartitionView, ReplicaView};
use kafka_playground::story::FigureDetail;
use kafka_playground::story::picture::FigureView;
use kafka_playground::text::story::{self, StoryLabel};
use kafka_playground::text::{Lang, format_list};
use yew::prelude::*;

/// The duration, in seconds, of a full countdown ring for a broker's session. It equals the default `broker.session.timeout.ms`.
const RING_SECONDS: i64 = 9;

pub(super) fn partition_lanes(layout: &FigureLayout, picture: &FigureView, lang: Lang) -> Html {
    let Some(topic) = picture.cluster.topics.first().filter(|_| layout.has_lanes()) else { return Html::default() };
    let lane = |number: i32| {
        let (area, is_lit) = (layout.lane(number), picture.lane == Some(number));
        html! {
            <g class={classes!("lane", is_lit.then_some("is-lit"))} data-lane={is_lit.then(|| number.to_string())}>
                { rect("body", area, layout.pick(10.0, 7.0)) }
                { text("centered", area.center().x, area.y + layout.pick(20.0, 12.0), layout.pick(15.0, 12.0), story::partition_label(lang, number)) }
            </g>
        }
    };
    let (left, right) = (layout.lane(0).x, layout.lane(layout.partitions as i32 - 1).right());
    let (middle, gap) = ((left + right) / 2.0, 34.0 + 4.5 * topic.name.chars().count() as f64);
    html! {
        <g aria-hidden="true">
            if !layout.is_narrow {
                { text("pale centered", middle, 6.0, 15.0, noun_with_name(StoryLabel::Topic.text(lang), &topic.name)) }
                { path("bracket", format!("M{} 14v-8H{}m{} 0H{}v8", svg_number(left), svg_number(middle - gap), svg_number(2.0 * gap), svg_number(right))) }
            }
            { for (0..layout.partitions as i32).map(lane) }
        </g>
    }
}

/// Renders a noun followed by a name, with the name in bold.
pub(super) fn noun_with_name(noun: &str, name: &str) -> Html {
    html! { <>{ format!("{noun} ") }<tspan class="name">{ name }</tspan></> }
}

pub(super) fn broker_name(picture: &FigureView, id: i32, lang: Lang) -> String {
    if picture.cluster.brokers.len() == 1 { StoryLabel::Broker.text(lang).to_owned() } else { story::broker_label(lang, id) }
}

pub(super) fn broker(layout: &FigureLayout, picture: &FigureView, broker: &BrokerView, lang: Lang) -> Html {
    let (row, wire, radius) = (layout.row(broker.id), layout.wire_y(broker.id), layout.pick(12.0, 10.0));
    let is_off = broker.state == BrokerStatus::Down;
    let name = broker_name(picture, broker.id, lang);
    let state = match broker.state {
        BrokerStatus::Down => Some(("state is-off", StoryLabel::Off)),
        BrokerStatus::Starting => Some(("state", StoryLabel::Starting)),
        _ => None,
    };
    let (name_x, name_y) = (row.x + layout.pick(28.0, 12.0), row.y + layout.pick(41.0, 16.0));
    let state_text = state.map(|(class, label)| match (layout.is_narrow, layout.has_switches) {
        (false, true) => text(class, name_x + 57.0, name_y + 36.0, 14.0, label.text(lang)),
        (false, false) => text(class, name_x, name_y + 28.0, 15.0, label.text(lang)),
        (true, has_switch) => {
            html! { <g class="to-left">{ text(class, row.right() - if has_switch { 56.0 } else { 12.0 }, name_y, 13.0, label.text(lang)) }</g> }
        }
    });
    let logs: Vec<_> = picture.cluster.partitions().filter_map(|partition| Some((partition, partition.replica_on(broker.id)?))).collect();
    let described = logs.iter().map(|(partition, log)| describe(layout, partition, log, role(layout, broker, partition), lang));
    let heading = state.map_or(name.clone(), |(_, label)| format!("{name}, {}", label.text(lang)));
    let dead_letters = picture.dead_letters.as_ref().and_then(|partition| Some((partition, partition.replica_on(broker.id)?)));
    let described =
        described.chain(dead_letters.map(|(partition, log)| describe(layout, partition, log, Some(StoryLabel::DeadLetterTopic), lang)));
    let description = std::iter::once(heading).chain(described).collect::<Vec<_>>().join(". ");
    let lit = picture.lane.filter(|_| layout.has_lanes() && !is_off).map(|lane| {
        let (lane, top) = (layout.lane(lane), layout.pick(row.y - 1.0, wire));
        rect("lit", Rect::new(lane.x, top, lane.width, row.bottom() - top + layout.pick(1.0, -3.0)), 0.0)
    });
    html! {
        <g class={classes!("broker", is_off.then_some("is-off"))} role="img" aria-label={description}>
            { rect("card", row, radius) }
            if is_off {
                { rect("hatched", row, radius) }
            } else {
                { for lit }
                { path("wire", format!("M{} {}h{}", svg_number(row.x), svg_number(wire), svg_number(row.width))) }
            }
            { circle("port", Point::new(row.x, wire), 3.3) }
            if !layout.consumers.is_empty() { { circle("port", Point::new(row.right(), wire), 3.3) } }
            { text("name", name_x, name_y, layout.pick(lang.pick(18.0, 17.0), 14.0), name) }
            { for state_text }
            { for logs.iter().map(|(partition, log)| replica(layout, picture, broker, partition, log, lang)) }
            if let Some((partition, log)) = dead_letters {
                <g class="dead-letters" transform={format!("translate(0 {})", svg_number(layout.dead_letter_shift()))}>
                    { replica(layout, picture, broker, partition, log, lang) }
                </g>
            }
        </g>
    }
}

/// The role that the controller has given a replica. A fenced broker has none.
fn role(layout: &FigureLayout, broker: &BrokerView, partition: &PartitionView) -> Option<StoryLabel> {
    let role = if partition.leader == Some(broker.id) { StoryLabel::Leader } else { StoryLabel::Follower };
    (layout.has_roles && !broker.fenced).then_some(role)
}

/// Describes a replica for screen readers.
fn describe(layout: &FigureLayout, partition: &PartitionView, log: &ReplicaView, role: Option<StoryLabel>, lang: Lang) -> String {
    let cell = |cell: &CellView| {
        let key = cell.key.as_deref().unwrap_or(StoryLabel::NoKey.text(lang));
        match (cell.mark.is_some(), cell.pending) {
            (true, _) => format!("{key} ({})", StoryLabel::Lost.text(lang)),
            (_, true) => format!("{key} ({})", StoryLabel::Uncommitted.text(lang)),
            _ => key.to_owned(),
        }
    };
    let records = if log.cells.is_empty() { StoryLabel::Empty.text(lang).to_owned() } else { format_list(log.cells.iter().map(cell)) };
    let name = layout.has_lanes().then(|| story::partition_label(lang, partition.partition.partition));
    let names: Vec<&str> = name.as_deref().into_iter().chain(role.map(|role| role.text(lang))).collect();
    if names.is_empty() { records } else { format!("{}: {records}", format_list(names)) }
}

fn replica(
    layout: &FigureLayout,
    picture: &FigureView,
    broker: &BrokerView,
    partition: &PartitionView,
    log: &ReplicaView,
    lang: Lang,
) -> Html {
    let number = partition.partition.partition;
    let (area, role, is_off) = (layout.replica(broker.id, number), role(layout, broker, partition), broker.state == BrokerStatus::Down);
    let leads = role == Some(StoryLabel::Leader) || !layout.has_roles;
    let radius = if leads { 2.0 } else { layout.pick(8.0, 5.0) };
    let window = layout.visible_records(partition, log, 0);
    let cells = log.cells.iter().filter(|cell| cell.offset >= window.first).map(|cell| {
        let (place, is_keyed) = layout.cell(log, &window, cell.offset);
        let class = match (cell.mark.is_some(), is_off, cell.pending, leads) {
            (true, ..) => "record is-lost",
            (_, true, ..) => "record is-frozen",
            (_, _, true, true) => "record is-new",
            (_, _, true, false) => "record is-new-copy",
            (.., true) => "record is-committed",
            (.., false) => "record is-copy",
        };
        // A figure that numbers its records shows the whole log, so the records that don't fit share the first slot.
        if layout.shows_detail(FigureDetail::Offsets) && cell.offset == window.first && cell.offset > log.start_offset {
            let offsets = format!("{}–{}", log.start_offset, cell.offset);
            return html! {
                <>
                    { pile(class, place, cell.offset - log.start_offset + 1) }
                    { text("pale centered", place.center().x, area.bottom() + layout.pick(14.0, 11.0), layout.pick(14.0, 12.0), offsets) }
                </>
            };
        }
        html! {
            <>
                { record(class, place, radius, &cell.key.clone().filter(|_| is_keyed)) }
                if layout.shows_detail(FigureDetail::Offsets) {
                    { text("pale centered", place.center().x, area.bottom() + layout.pick(14.0, 11.0), layout.pick(14.0, 12.0), cell.offset) }
                }
                if cell.mark.is_some() && place.right() + 44.0 < area.right() {
                    { text("state is-off", place.right() + 10.0, place.center().y, layout.pick(15.0, 12.0), StoryLabel::Lost.text(lang)) }
                }
            </>
        }
    });
    let has_free_places = !is_off && log.cells.iter().all(|cell| cell.mark.is_none());
    let free = (layout.slots_before(&window, log.end_offset)..layout.slot_count() as i64).filter(|_| has_free_places);
    let blocking = picture.failure.as_ref().filter(|failure| failure.is_blocking && failure.partition == partition.partition);
    let top = area.bottom() + layout.offsets_height() + 3.0;
    let bookmark = picture.cluster.consumers().flat_map(|consumer| &consumer.positions).find(|at| at.partition == partition.partition);
    let bookmark = bookmark.and_then(|position| position.next).filter(|_| layout.shows_detail(FigureDetail::Bookmark) && leads).map(|next| {
        // The position is past a failing record during each attempt, and is then set back.
        let next = blocking.map_or(next, |failure| failure.offset);
        let place = layout.cell(log, &window, next).0;
        // If the position is before the first visible record, point at the marker that represents the hidden earlier records.
        let x = if next < window.first { area.x } else { place.center().x };
        html! {
            <g class="bookmark">
                <path d={format!("M{}l6 8h-12z", Point::new(x, top))} />
                { text("centered", x.max(area.x + 28.0), top + layout.pick(19.0, 17.0), layout.pick(14.0, 12.0), StoryLabel::Bookmark.text(lang)) }
            </g>
        }
    });
    let behind = blocking.map(|failure| failure.offset + 1).filter(|first| *first < log.end_offset);
    let waiting = behind.filter(|_| layout.shows_detail(FigureDetail::Bookmark) && leads).map(|first| {
        let (left, right) = (layout.cell(log, &window, first).0.x, layout.cell(log, &window, log.end_offset - 1).0.right());
        html! {
            <g class="held-up">
                <path d={format!("M{}v6H{}v-6", Point::new(left, top + 2.0), svg_number(right))} />
                { text("state is-off centered", (left + right) / 2.0, top + layout.pick(19.0, 17.0), layout.pick(14.0, 12.0), StoryLabel::Waiting.text(lang)) }
            </g>
        }
    });
    let topic = picture.dead_letters.as_ref().map(|dead_letters| {
        let noun = if dead_letters.partition == partition.partition { StoryLabel::DeadLetterTopic } else { StoryLabel::Topic };
        format!("{} {}", noun.text(lang), partition.partition.topic)
    });
    let band = Rect { height: layout.band_height(), ..area };
    html! {
        <g class={classes!("replica", if leads { "is-leader" } else { "is-follower" })}>
            { rect("frame", area, if leads { 3.0 } else { layout.pick(14.0, 10.0) }) }
            if let Some(heading) = topic.or_else(|| role.map(|role| role.text(lang).to_owned())) {
                if leads { { rect("band", band, 3.0) } }
                { text("role", area.x + layout.pick(11.0, 7.0), band.center().y + if leads { -0.5 } else { 1.5 }, layout.pick(14.0, 12.0), heading) }
            }
            { for free.map(|place| rect("free", layout.slot_rect(broker.id, number, place, 1), radius)) }
            { for cells }
            if window.first > 0 && !layout.shows_detail(FigureDetail::Offsets) {
                { path("earlier", format!("M{}l-4 4 4 4", Point::new(area.x + layout.pick(6.0, 3.0), layout.slot_rect(broker.id, number, 0, 1).center().y - 4.0))) }
            }
            { for bookmark }
            { for waiting }
        </g>
    }
}

/// Draws `count` records as thin bars that share one slot.
fn pile(class: &'static str, slot: Rect, count: i64) -> Html {
    const GAP: f64 = 2.0;
    let bars = count.min((slot.width / (2.0 * GAP)) as i64);
    let pitch = (slot.width + GAP) / bars as f64;
    (0..bars).map(|bar| record(class, Rect { x: slot.x + bar as f64 * pitch, width: pitch - GAP, ..slot }, 1.0, &None)).collect()
}

/// Draws a cross between each pair of brokers whose network link is cut.
pub(super) fn cut_link_marks(layout: &FigureLayout, picture: &FigureView) -> Html {
    let is_broker = |id: i32| picture.cluster.broker(id).is_some();
    let cut = picture
        .cluster
        .links
        .iter()
        .filter(|link| (link.forward.cut || link.backward.cut) && is_broker(link.from.0) && is_broker(link.to.0));
    let marks = cut.map(|link| {
        let (upper, lower) = (layout.replica(link.from.0, 0), layout.replica(link.to.0, 0));
        let (x, row) = (upper.center().x, layout.row(link.from.0));
        let next_row = layout.rows.iter().map(|(_, other)| other.y).find(|y| *y > row.y).unwrap_or(row.bottom());
        let middle = Point::new(x, (row.bottom() + next_row) / 2.0);
        html! { <>{ path("cut", format!("M{}V{}", Point::new(x, upper.bottom()), svg_number(lower.y))) }{ circle("cut-mark", middle, 10.0) }{ cross(middle, 4.0) }</> }
    });
    html! { <g aria-hidden="true">{ for marks }</g> }
}

pub(super) fn controller(layout: &FigureLayout, picture: &FigureView, lang: Lang) -> Html {
    if !picture.has_controller {
        return Html::default();
    }
    let waits = picture.countdown.map(|(_, left)| story::controller_wait_label(lang, left));
    let Some(card) = layout.controller else {
        let in_row = picture.countdown.zip(waits).map(|((broker, _), waits)| {
            let at = Point::new(layout.row(broker).x + 104.0, layout.row(broker).y + 16.0);
            html! { <>{ hexagon(at, 7.0) }{ text("label", at.x + 12.0, at.y, 13.0, waits) }</> }
        });
        return html! { <g class="controller">{ for in_row }{ election(layout, picture) }</g> };
    };
    let radius = layout.pick(21.0, 18.0);
    let center = Point::new(card.x + radius + layout.pick(12.0, 10.0), card.center().y);
    let countdown = picture.countdown.map(|(_, left)| {
        let (cx, cy, r) = (svg_number(center.x), svg_number(center.y), svg_number(radius));
        html! {
            <>
                { circle("track", center, radius) }
                <circle
                    class="ring"
                    {cx}
                    {cy}
                    {r}
                    pathLength={RING_SECONDS.to_string()}
                    stroke-dasharray={format!("{left} {RING_SECONDS}")}
                    transform={format!("rotate(-90 {center})")}
                />
                { text("label centered", center.x, center.y - 0.5, layout.pick(15.0, 13.0), story::seconds_label(lang, left)) }
            </>
        }
    });
    let ends = picture.cluster.brokers.iter().map(|broker| {
        let row = layout.row(broker.id);
        (broker, Point::new(layout.pick(row.x + 14.0, row.right() - 74.0), row.y + layout.pick(41.0, 16.0)))
    });
    let line = ends.clone().next_back().filter(|_| !layout.is_narrow).map(|(_, last)| {
        path("control-line", Path::from(card.right(), center.y).corner(last.x, center.y, last.x, last.y, 10.0).line(last.x, last.y).d)
    });
    let dots = ends.map(|(broker, at)| {
        let is_off = broker.state == BrokerStatus::Down;
        // `session` is the time since the controller last received this broker's heartbeat, in units of 1/40 of the session timeout.
        let is_beating = layout.shows_detail(FigureDetail::Heartbeats) && !is_off && broker.session.is_some_and(|passed| passed < 2);
        html! { <>if is_beating { { circle("pulse", at, 9.0) } }{ circle(if is_off { "beat is-off" } else { "beat" }, at, 4.0) }</> }
    });
    html! {
        <g class="controller" role="img" aria-label={waits.unwrap_or_else(|| StoryLabel::Controller.text(lang).to_owned())}>
            { for line }
            { rect("card", card, layout.pick(12.0, 10.0)) }
            { countdown.unwrap_or_else(|| hexagon(center, radius - 6.0)) }
            { text("label", center.x + radius + 9.0, center.y, layout.pick(if card.width > 170.0 { 18.0 } else { 16.0 }, 14.0), StoryLabel::Controller.text(lang)) }
            if !layout.is_narrow || layout.shows_detail(FigureDetail::Heartbeats) { { for dots } }
            { election(layout, picture) }
        </g>
    }
}

/// An arrow from the old leader to the new one.
fn election(layout: &FigureLayout, picture: &FigureView) -> Html {
    let Some((partition, from, to)) = picture.election.filter(|(_, from, _)| picture.cluster.broker(*from).is_some()) else {
        return Html::default();
    };
    let (old, new) = (layout.replica(from, partition), layout.replica(to, partition));
    let (start, end, direction) = if old.y < new.y { (old.bottom(), new.y - 3.0, 1.0) } else { (old.y, new.bottom() + 3.0, -1.0) };
    let head = svg_number(6.0 * direction);
    path(
        "election",
        format!(
            "M{}V{}m-5 {}l5 {head} 5 {}",
            Point::new(old.right() - layout.pick(24.0, 12.0), start),
            svg_number(end),
            svg_number(-6.0 * direction),
            svg_number(-6.0 * direction)
        ),
    )
}

fn hexagon(center: Point, radius: f64) -> Html {
    let corners = [(0.0, -1.0), (0.87, -0.5), (0.87, 0.5), (0.0, 1.0), (-0.87, 0.5), (-0.87, -0.5)];
    let corners = corners.map(|(x, y)| Point::new(center.x + x * radius, center.y + y * radius).to_string());
    path("hexagon", format!("M{}z", corners.join("L")))
}
