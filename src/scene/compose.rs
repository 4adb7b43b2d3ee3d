//! Turns the moving part of the scene into draw commands. The result depends only on the messages in flight and the instant; routes are
//! cached.

mod route;

use self::route::{Route, RouteKind};
use super::flight::{FlightView, Payload, RecordSpan};
use super::layout::{Endpoint, Layout, Rect, Zoom};
use super::measure::{FontFace, estimate_text_width, truncate_partition_name};
use super::path::{Path, Point};
use super::pulse::Pulse;
use super::theme::Ink;
use super::view::ClusterView;
use crate::kafka::record::{TopicPartition, is_internal};
use crate::sim::{Micros, NodeId, SortedMap};
use std::rc::Rc;

/// Messages are drawn in full detail as long as at most this many are in flight.
pub const MAX_DETAILED_MESSAGES: usize = 300;
/// Messages are drawn as small rectangles as long as at most this many are in flight. With more messages, each network link is drawn as one
/// band.
pub const MAX_RECT_MESSAGES: usize = 10_000;
/// The maximum number of labels shown at once.
pub const MAX_LABELS: usize = 3;

/// The kinds of messages in the legend.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MessageKind {
    Record,
    Ack,
    Fetch,
    FetchResponse,
    Metadata,
    Heartbeat,
    Group,
}

impl MessageKind {
    /// All message kinds, in the order of the legend.
    pub const ALL: [MessageKind; 7] = [
        MessageKind::Record,
        MessageKind::Ack,
        MessageKind::Fetch,
        MessageKind::FetchResponse,
        MessageKind::Metadata,
        MessageKind::Heartbeat,
        MessageKind::Group,
    ];

    pub fn from_payload(payload: &Payload) -> MessageKind {
        match payload {
            Payload::Produce(_) => MessageKind::Record,
            Payload::ProduceResponse { .. } => MessageKind::Ack,
            Payload::Fetch { .. } => MessageKind::Fetch,
            Payload::FetchResponse(_) => MessageKind::FetchResponse,
            Payload::Control { .. } => MessageKind::Metadata,
            Payload::Heartbeat => MessageKind::Heartbeat,
            Payload::Group { .. } => MessageKind::Group,
        }
    }
}

/// A draw command, in scene units.
#[derive(Clone, Debug, PartialEq)]
pub enum DrawCommand {
    /// A plain rectangle.
    Rect { x: f64, y: f64, w: f64, h: f64, ink: Ink, alpha: f64 },
    /// A rounded rectangle with an edge.
    Frame { x: f64, y: f64, w: f64, h: f64, radius: f64, fill: Ink, edge: Ink, line: f64, alpha: f64 },
    /// A record's offset, printed in the middle of the record.
    Digits { x: f64, y: f64, number: i64, ink: Ink },
    /// A clock face, which marks a message as late.
    Clock { x: f64, y: f64 },
    /// A check mark if `good` is true, and a cross otherwise.
    CheckOrCross { x: f64, y: f64, good: bool },
    /// An open chevron pointing along (dx, dy).
    Chevron { x: f64, y: f64, dx: f64, dy: f64, ink: Ink, alpha: f64 },
    /// A filled diamond.
    Diamond { x: f64, y: f64, radius: f64, ink: Ink, alpha: f64 },
    /// A ring filled with the surface colour.
    Ring { x: f64, y: f64, radius: f64, ink: Ink, alpha: f64 },
    /// The outline of a hexagon.
    Hexagon { x: f64, y: f64, radius: f64, ink: Ink, alpha: f64 },
    /// A trail that fades with the distance from `to`.
    Trail { from: Point, to: Point, width: f64, ink: Ink },
    /// A dotted line.
    Dotted { from: Point, to: Point, ink: Ink },
    /// A line with an arrowhead at its end.
    Arrow { points: Vec<Point>, ink: Ink, alpha: f64 },
    /// A fading ring that marks where a fact happened.
    Pulse { x: f64, y: f64, radius: f64, ink: Ink, alpha: f64 },
    /// A band that stands for all `count` messages on a crowded network link.
    Band { points: Vec<Point>, width: f64, ink: Ink, count: usize },
}

/// A text label beside a message. It is rendered in the DOM instead of on the canvas.
#[derive(Clone, Debug, PartialEq)]
pub struct MessageLabel {
    /// The midpoint of the label's left edge.
    pub at: Point,
    pub width: f64,
    /// The label's text, such as `orders-0@5`.
    pub text: String,
}

/// The clickable area of a message.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct HitArea {
    /// The message's id.
    pub message_id: u64,
    /// The centre of the area.
    pub at: Point,
    pub radius: f64,
}

/// Everything to be drawn on the canvas.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DisplayList {
    /// Rectangles as (left, top, width, height), grouped by colour. They are drawn below everything else.
    pub rects: Vec<(Ink, Vec<[f32; 4]>)>,
    /// The draw commands, ordered from back to front.
    pub draws: Vec<DrawCommand>,
    pub labels: Vec<MessageLabel>,
    /// One hit area for each place at which a message is drawn.
    pub hit_areas: Vec<HitArea>,
}

impl DisplayList {
    fn frame(&mut self, Rect { x, y, w, h }: Rect, radius: f64, fill: Ink, edge: Ink, line: f64, alpha: f64) {
        self.draws.push(DrawCommand::Frame { x, y, w, h, radius, fill, edge, line, alpha });
    }

    fn add_hit_area(&mut self, flight: u64, at: Point, radius: f64) {
        self.hit_areas.push(HitArea { message_id: flight, at, radius });
    }

    /// Returns the id of the topmost message at a point.
    pub fn message_at(&self, p: Point) -> Option<u64> {
        let near = |s: &&HitArea| (s.at.x - p.x).hypot(s.at.y - p.y) <= s.radius;
        self.hit_areas.iter().rev().find(near).map(|s| s.message_id)
    }
}

/// Maps nodes and partitions to their rows, columns and cards in a view.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NodeIndex {
    ends: SortedMap<NodeId, Endpoint>,
    /// The producer card of each external client. A client that also consumes has a separate consumer card in `ends`.
    writers: SortedMap<NodeId, Endpoint>,
    columns: SortedMap<TopicPartition, usize>,
}

impl NodeIndex {
    pub fn from_view(view: &ClusterView) -> NodeIndex {
        let mut ends = SortedMap::from_iter([(crate::cluster::ADMIN, Endpoint::Admin)]);
        for (i, controller) in view.controllers.iter().enumerate() {
            ends.insert(NodeId(controller.id), Endpoint::Controller(i));
        }
        for (i, broker) in view.brokers.iter().enumerate() {
            ends.insert(NodeId(broker.id), Endpoint::Broker(i));
        }
        for (i, producer) in view.producers.iter().enumerate() {
            ends.insert(producer.node, Endpoint::Producer(i));
        }
        let writers: SortedMap<NodeId, Endpoint> = (view.outside.iter().enumerate())
            .flat_map(|(i, card)| card.others.iter().chain([&card.node]).map(move |node| (*node, Endpoint::Outside(i))))
            .collect();
        for (node, end) in &writers {
            ends.insert(*node, *end);
        }
        for (i, consumer) in view.consumers().enumerate() {
            ends.insert(consumer.node, Endpoint::Consumer(i));
        }
        let mut columns = SortedMap::new();
        for (i, column) in view.columns().enumerate() {
            columns.insert(column.partition.clone(), i);
        }
        NodeIndex { ends, writers, columns }
    }

    pub fn endpoint(&self, node: NodeId) -> Option<Endpoint> {
        self.ends.get(&node).copied()
    }

    /// The card from which a client's produce requests start.
    pub fn producer_endpoint(&self, node: NodeId) -> Option<Endpoint> {
        self.writers.get(&node).copied().or_else(|| self.endpoint(node))
    }

    pub fn row(&self, broker: i32) -> Option<usize> {
        match self.endpoint(NodeId(broker)) {
            Some(Endpoint::Broker(row)) => Some(row),
            _ => None,
        }
    }

    pub fn column(&self, partition: &TopicPartition) -> Option<usize> {
        self.columns.get(partition).copied()
    }
}

/// The input for composing one frame.
#[derive(Clone, Copy)]
pub struct FrameInput<'a> {
    pub view: &'a ClusterView,
    pub layout: &'a Layout,
    pub node_index: &'a NodeIndex,
    pub flights: &'a [FlightView],
    pub pulses: &'a [Pulse],
    /// Arrows that show leadership changes, with their opacity.
    pub leader_arrows: &'a [(Path, f64)],
    pub at: Micros,
    /// The id of the selected message. That message is drawn even if its kind is hidden.
    pub selected: Option<u64>,
    /// The message kinds that the user has switched off in the legend.
    pub hidden: &'a [MessageKind],
    /// Whether the user prefers reduced motion. If so, each message is drawn at the midpoint of its route.
    pub reduced_motion: bool,
    /// Whether playback is paused. During a pause, a message gets a mark if it is late or will be discarded.
    pub paused: bool,
}

/// Composes frames and caches the routes of the current layout.
#[derive(Debug, Default)]
pub struct Composer {
    routes: SortedMap<(Endpoint, Endpoint, RouteKind, i32), Rc<Route>>,
}

impl Composer {
    /// Clears the cached routes. Must be called when the layout changes.
    pub fn layout_changed(&mut self) {
        self.routes.clear();
    }

    pub fn compose(&mut self, picture: &FrameInput) -> DisplayList {
        let mut list = DisplayList::default();
        for (path, alpha) in picture.leader_arrows {
            let points = (0..=32).map(|i| path.at(f64::from(i) / 32.0)).collect();
            list.draws.push(DrawCommand::Arrow { points, ink: Ink::Control, alpha: *alpha });
        }
        for pulse in picture.pulses {
            let radius = 8.0 + 14.0 * pulse.age;
            list.draws.push(DrawCommand::Pulse { x: pulse.at.x, y: pulse.at.y, radius, ink: pulse.ink, alpha: 0.6 * (1.0 - pulse.age) });
        }
        let shown = |f: &&FlightView| !picture.hidden.contains(&MessageKind::from_payload(&f.payload)) || picture.selected == Some(f.id);
        let count = picture.flights.iter().filter(shown).count();
        if count <= MAX_DETAILED_MESSAGES {
            // Draw notable messages last, so that they are on top.
            for interesting in [false, true] {
                for flight in picture.flights.iter().filter(shown).filter(|f| f.is_notable() == interesting) {
                    self.draw_detailed(picture, flight, interesting, &mut list);
                }
            }
        } else if count <= MAX_RECT_MESSAGES {
            self.draw_rects(picture, &mut list);
        } else {
            self.draw_bands(picture, &mut list);
        }
        if let (true, Some(id)) = (count > MAX_DETAILED_MESSAGES, picture.selected)
            && let Some(flight) = picture.flights.iter().find(|f| f.id == id)
        {
            self.draw_detailed(picture, flight, true, &mut list);
        }
        list
    }

    fn draw_detailed(&mut self, picture: &FrameInput, flight: &FlightView, interesting: bool, list: &mut DisplayList) {
        let faint = if interesting { 1.0 } else { 0.8 };
        let loads: &[RecordSpan] = match &flight.payload {
            Payload::Produce(loads) | Payload::FetchResponse(loads) => loads,
            _ => &[],
        };
        let shown: Vec<&RecordSpan> = loads.iter().filter(|l| picture.node_index.column(&l.partition).is_some()).collect();
        if picture.paused {
            self.draw_delivery_mark(picture, flight, shown.first().copied(), list);
        }
        if shown.is_empty() {
            let internal = loads.iter().any(|l| is_internal(&l.partition.topic));
            let (at, heading) = self.position(picture, flight, None);
            draw_symbol(flight, picture.node_index, at, heading, if internal { 0.6 } else { faint }, list);
            return;
        }
        let from_broker = matches!(picture.node_index.endpoint(flight.from), Some(Endpoint::Broker(_)));
        let to_broker = matches!(picture.node_index.endpoint(flight.to), Some(Endpoint::Broker(_)));
        let capsule = from_broker && !to_broker;
        // A client's message is drawn once. A fetch response to a follower is drawn once per partition, in that partition's lane.
        let drawn = if from_broker && to_broker { shown.len() } else { 1 };
        for load in shown.iter().take(drawn) {
            let (at, _) = self.position(picture, flight, Some(load));
            if from_broker && to_broker {
                self.draw_lane_capsule(picture, flight, load, at, list);
            } else if capsule {
                draw_client_capsule(load, at, list);
            } else {
                self.draw_produce_request(picture, flight, load, at, loads.iter().map(|l| l.records).sum(), list);
            }
            list.add_hit_area(flight.id, at, 16.0);
        }
    }

    /// Marks a message with a cross if the receiver will discard it, or with a clock if it is late or held.
    fn draw_delivery_mark(&mut self, picture: &FrameInput, flight: &FlightView, load: Option<&RecordSpan>, list: &mut DisplayList) {
        if flight.will_be_discarded && !flight.held {
            let end = self.route(picture, flight, load).path.end();
            list.draws.push(DrawCommand::CheckOrCross { x: end.x, y: end.y, good: false });
        } else if flight.late || flight.held {
            let (at, _) = self.position(picture, flight, load);
            list.draws.push(DrawCommand::Clock { x: at.x - 16.0, y: at.y - 10.0 });
        }
    }

    /// Returns a message's current position and its direction of travel.
    fn position(&mut self, picture: &FrameInput, flight: &FlightView, load: Option<&RecordSpan>) -> (Point, Point) {
        let route = self.route(picture, flight, load);
        let length = route.path.length().max(1e-9);
        let share = if flight.held {
            (route.cut_at / length).clamp(0.0, 1.0)
        } else if picture.reduced_motion {
            0.5
        } else {
            flight.progress(picture.at) as f64 / 1e6
        };
        (route.path.at(share), route.path.heading(share))
    }

    fn route(&mut self, picture: &FrameInput, flight: &FlightView, load: Option<&RecordSpan>) -> Rc<Route> {
        let is_write = matches!(flight.payload, Payload::Produce(_) | Payload::ProduceResponse { .. });
        let end = |node| if is_write { picture.node_index.producer_endpoint(node) } else { picture.node_index.endpoint(node) };
        let (from, to) = match (end(flight.from), end(flight.to)) {
            (Some(from), Some(to)) => (from, to),
            // If one end of the message is a client that was removed, draw the message at the remaining end.
            (Some(one), None) | (None, Some(one)) => (one, one),
            (None, None) => (Endpoint::Admin, Endpoint::Admin),
        };
        let column = load.and_then(|l| Some((picture.node_index.column(&l.partition)?, l)));
        let x = column.map(|(column, load)| {
            let view = picture.view.partition(&load.partition);
            let end = || view.and_then(|v| v.replica_on(v.leader?)).map_or(0, |l| l.end_offset);
            picture.layout.offset_x(column, first_slot_offset(picture, flight, load), load.offset.unwrap_or_else(end))
        });
        let way = match (from, to, x) {
            (Endpoint::Broker(_), Endpoint::Broker(_), Some(_)) => RouteKind::Lane,
            (_, Endpoint::Broker(_), Some(_)) => RouteKind::IntoLog,
            (Endpoint::Broker(_), _, Some(_)) => RouteKind::OutOfLog,
            _ => RouteKind::Line,
        };
        let key = (from, to, way, x.map_or(0, |x| (x * 2.0) as i32));
        if let Some(route) = self.routes.get(&key) {
            return route.clone();
        }
        if self.routes.len() > 4 * MAX_RECT_MESSAGES {
            self.routes.clear();
        }
        let route = Rc::new(Route::new(picture.layout, from, to, way, x.unwrap_or_default()));
        self.routes.insert(key, route.clone());
        route
    }

    fn draw_produce_request(
        &mut self,
        picture: &FrameInput,
        flight: &FlightView,
        load: &RecordSpan,
        at: Point,
        records: i64,
        list: &mut DisplayList,
    ) {
        let route = self.route(picture, flight, Some(load));
        let covered = if flight.held { route.cut_at } else { route.path.length() * flight.progress(picture.at) as f64 / 1e6 };
        if !picture.reduced_motion {
            // A trail of eight fading squares.
            let step = (route.path.length() / 8.0 / 8.0).clamp(2.4, 4.6);
            for i in 0..8 {
                let behind = covered - 4.5 - f64::from(i) * step;
                if behind > 0.0 {
                    let p = route.path.at_length(behind);
                    let alpha = 0.5 - 0.39 / 7.0 * f64::from(i);
                    list.draws.push(DrawCommand::Rect { x: p.x - 2.5, y: p.y - 2.5, w: 5.0, h: 5.0, ink: Ink::Record, alpha });
                }
            }
        }
        for i in (0..records.clamp(1, 3)).rev() {
            let shift = i as f64 * 3.0;
            list.frame(
                Rect { x: at.x - 6.5 + shift, y: at.y - 6.5 - shift, w: 13.0, h: 13.0 },
                1.5,
                Ink::Record,
                Ink::RecordEdge,
                1.2,
                1.0,
            );
        }
        if load.has_manual_record {
            draw_manual_dot(Point::new(at.x, at.y - 11.0), list);
        }
    }

    /// Draws records in flight from a leader to a follower, each above the slot it will fill.
    fn draw_lane_capsule(&mut self, picture: &FrameInput, flight: &FlightView, load: &RecordSpan, at: Point, list: &mut DisplayList) {
        let layout = picture.layout;
        let route = self.route(picture, flight, Some(load));
        let (start, end) = (route.path.at(0.0), route.path.end());
        let small = layout.slot_width < 15.0;
        let (w, h, inner_w, inner_h) = if small { (18.0, 24.0, 10.0, 14.0) } else { (22.0, 30.0, 14.0, 20.0) };
        let slot = layout.slot_width;
        let first = load.offset.unwrap_or(0);
        let base = first_slot_offset(picture, flight, load);
        // Records that were held up on a cut network link may have offsets below the lane's visible range.
        let shown = first.max(base).min(first + load.records - 1);
        let room = (base + layout.slots as i64 - shown).clamp(1, layout.slots as i64);
        let records = (first + load.records - shown).clamp(1, room);
        let wide = (records - 1) as f64 * slot;
        let down = end.y > start.y;
        if layout.zoom == Zoom::Cells {
            let trail = at.y - (at.y - start.y).clamp(-78.0, 78.0);
            list.draws.push(DrawCommand::Trail { from: Point::new(at.x, trail), to: at, width: 3.0, ink: Ink::Follower });
            let edge = if down { h / 2.0 + 1.0 } else { -h / 2.0 - 1.0 };
            let aim = if down { -2.0 } else { 2.0 };
            if (end.y - at.y).abs() > h / 2.0 {
                list.draws.push(DrawCommand::Dotted {
                    from: Point::new(at.x, at.y + edge),
                    to: Point::new(at.x, end.y + aim),
                    ink: Ink::Follower,
                });
            }
        }
        list.frame(Rect { x: at.x - w / 2.0, y: at.y - h / 2.0, w: w + wide, h }, 7.0, Ink::Surface, Ink::Follower, 1.8, 1.0);
        let (fill, edge, ink) = colours(load);
        for i in 0..records {
            let x = at.x + i as f64 * slot;
            list.frame(Rect { x: x - inner_w / 2.0, y: at.y - inner_h / 2.0, w: inner_w, h: inner_h }, 1.5, fill, edge, 1.2, 1.0);
            list.draws.push(DrawCommand::Digits { x, y: at.y, number: shown + i, ink });
        }
        if load.has_manual_record {
            draw_manual_dot(Point::new(at.x + wide / 2.0, at.y - h / 2.0 - 4.0), list);
        }
        if !small && !load.committed && list.labels.len() < MAX_LABELS {
            let sides = (at.x - w / 2.0 - 3.0, at.x + wide + w / 2.0 + 3.0);
            let label = label(layout, picture.node_index.column(&load.partition), load, sides, at.y);
            list.labels.extend(label.filter(|label| !list.labels.iter().any(|other| other.text == label.text)));
        }
    }

    fn draw_rects(&mut self, picture: &FrameInput, list: &mut DisplayList) {
        let mut rects: SortedMap<Ink, Vec<[f32; 4]>> = SortedMap::new();
        let mut rect =
            |ink: Ink, x: f64, y: f64, w: f64, h: f64| rects.entry(ink).or_default().push([x as f32, y as f32, w as f32, h as f32]);
        for flight in picture.flights {
            let kind = MessageKind::from_payload(&flight.payload);
            if picture.hidden.contains(&kind) {
                continue;
            }
            let (at, heading) = self.position(picture, flight, None);
            let (x, y) = (at.x, at.y);
            let mut frame = |ink: Ink, w: f64, h: f64| {
                let (l, t) = (x - w / 2.0, y - h / 2.0);
                rect(ink, l, t, w, 1.5);
                rect(ink, l, t + h - 1.5, w, 1.5);
                rect(ink, l, t + 1.5, 1.5, h - 3.0);
                rect(ink, l + w - 1.5, t + 1.5, 1.5, h - 3.0);
            };
            match &flight.payload {
                Payload::Produce(_) => rect(Ink::RecordEdge, x - 3.0, y - 3.0, 6.0, 6.0),
                Payload::ProduceResponse { error } => frame(if *error { Ink::Fault } else { Ink::Ink }, 6.0, 6.0),
                Payload::Fetch { .. } => {
                    let (dx, dy) = (heading.x, heading.y);
                    for (along, across) in [(1.5, 0.0), (-1.5, 2.5), (-1.5, -2.5)] {
                        rect(Ink::Follower, x + along * dx - across * dy - 1.0, y + along * dy + across * dx - 1.0, 2.0, 2.0);
                    }
                }
                Payload::FetchResponse(_) => {
                    let ink = if matches!(picture.node_index.endpoint(flight.to), Some(Endpoint::Broker(_))) {
                        Ink::Follower
                    } else {
                        Ink::Consumer
                    };
                    frame(ink, 8.0, 6.0);
                }
                Payload::Control { .. } => {
                    rect(Ink::Control, x - 3.0, y - 1.0, 6.0, 2.0);
                    rect(Ink::Control, x - 1.0, y - 3.0, 2.0, 6.0);
                }
                Payload::Heartbeat => rect(Ink::Control, x - 1.5, y - 1.5, 3.0, 3.0),
                Payload::Group { .. } => frame(Ink::Consumer, 7.0, 6.0),
            }
            list.add_hit_area(flight.id, at, 6.0);
        }
        list.rects.extend(rects);
    }

    fn draw_bands(&mut self, picture: &FrameInput, list: &mut DisplayList) {
        let mut crowds: SortedMap<(NodeId, NodeId, MessageKind), (usize, &FlightView)> = SortedMap::new();
        for flight in picture.flights {
            let kind = MessageKind::from_payload(&flight.payload);
            if !picture.hidden.contains(&kind) {
                crowds.entry((flight.from, flight.to, kind)).or_insert((0, flight)).0 += 1;
            }
        }
        for ((_, _, kind), (count, flight)) in crowds {
            let route = self.route(picture, flight, None);
            let points: Vec<Point> = (0..=16).map(|i| route.path.at(f64::from(i) / 16.0)).collect();
            let ink = match kind {
                MessageKind::Record => Ink::RecordEdge,
                MessageKind::Ack => Ink::Ink,
                MessageKind::Fetch | MessageKind::FetchResponse => Ink::Follower,
                MessageKind::Metadata | MessageKind::Heartbeat => Ink::Control,
                MessageKind::Group => Ink::Consumer,
            };
            let width = 2.0 + (count as f64).log2() / 2.0;
            list.add_hit_area(flight.id, route.path.at(0.5), 8.0);
            list.draws.push(DrawCommand::Band { points, width, ink, count });
        }
    }
}

/// The offset shown in the first slot of the receiving replica. If the receiver is a client, the sending replica is used instead.
fn first_slot_offset(picture: &FrameInput, flight: &FlightView, load: &RecordSpan) -> i64 {
    let Some(column) = picture.view.partition(&load.partition) else { return 0 };
    column.replica_on(flight.to.0).map_or_else(|| column.base_offset_on(flight.from.0), |log| log.base)
}

/// Builds the label for a record in flight between two broker rows. `sides` holds the x coordinates of the record's left and right edges.
/// Returns `None` if the label would overlap a row.
fn label(layout: &Layout, column: Option<usize>, load: &RecordSpan, sides: (f64, f64), y: f64) -> Option<MessageLabel> {
    const FONT_SIZE: f64 = 11.0;
    const HALF_HEIGHT: f64 = 10.0;
    if layout.rows.iter().any(|row| y + HALF_HEIGHT > row.y && y - HALF_HEIGHT < row.bottom()) {
        return None;
    }
    let offset = format!("@{}", load.offset.unwrap_or(0));
    let room = layout.columns.get(column?)?.lane.w - estimate_text_width(&offset, FontFace::Mono, FONT_SIZE);
    let text = truncate_partition_name(&load.partition, FontFace::Mono, FONT_SIZE, room) + &offset;
    let width = estimate_text_width(&text, FontFace::Mono, FONT_SIZE) + 8.0;
    let left = if sides.1 + width <= layout.rack.right() { sides.1 } else { sides.0 - width };
    Some(MessageLabel { at: Point::new(left, y), width, text })
}

/// The fill, edge and text colours of a record in flight.
fn colours(load: &RecordSpan) -> (Ink, Ink, Ink) {
    if load.committed { (Ink::Leader, Ink::Leader, Ink::OnLeader) } else { (Ink::Record, Ink::RecordEdge, Ink::OnRecord) }
}

/// Draws the dot that marks records sent manually by the user.
fn draw_manual_dot(at: Point, list: &mut DisplayList) {
    list.frame(Rect { x: at.x - 1.7, y: at.y - 1.7, w: 3.4, h: 3.4 }, 1.7, Ink::Ink, Ink::Ink, 0.0, 1.0);
}

/// Draws records in flight to a consumer.
fn draw_client_capsule(load: &RecordSpan, at: Point, list: &mut DisplayList) {
    if load.has_manual_record {
        draw_manual_dot(Point::new(at.x, at.y - 14.0), list);
    }
    let shown = load.records.clamp(1, 3);
    let wide = (shown - 1) as f64 * 16.0;
    let w = 24.0 + wide;
    list.frame(Rect { x: at.x - w / 2.0, y: at.y - 10.0, w, h: 20.0 }, 7.0, Ink::Surface, Ink::Consumer, 1.8, 1.0);
    let (fill, _, ink) = colours(load);
    for i in 0..shown {
        let x = at.x - wide / 2.0 + i as f64 * 16.0;
        list.draws.push(DrawCommand::Rect { x: x - 7.0, y: at.y - 6.5, w: 14.0, h: 13.0, ink: fill, alpha: 1.0 });
        // The last cell shows the last offset of the batch.
        let number = load.offset.unwrap_or(0) + if i == shown - 1 { load.records - 1 } else { i };
        list.draws.push(DrawCommand::Digits { x, y: at.y, number, ink });
    }
}

/// Draws the symbol for a message without visible records.
fn draw_symbol(flight: &FlightView, node_index: &NodeIndex, at: Point, heading: Point, alpha: f64, list: &mut DisplayList) {
    let (x, y) = (at.x, at.y);
    let between_brokers = matches!(
        (node_index.endpoint(flight.from), node_index.endpoint(flight.to)),
        (Some(Endpoint::Broker(_)), Some(Endpoint::Broker(_)))
    );
    let side = if between_brokers { Ink::Follower } else { Ink::Consumer };
    let mut radius = 10.0;
    match &flight.payload {
        Payload::Produce(_) => list.frame(Rect { x: x - 6.5, y: y - 6.5, w: 13.0, h: 13.0 }, 1.5, Ink::Record, Ink::RecordEdge, 1.2, alpha),
        Payload::ProduceResponse { error } => {
            let edge = if *error { Ink::Fault } else { Ink::Ink };
            list.frame(Rect { x: x - 6.5, y: y - 6.5, w: 13.0, h: 13.0 }, 3.0, Ink::Surface, edge, 1.5, 1.0);
            list.draws.push(DrawCommand::CheckOrCross { x, y, good: !error });
            radius = 14.0;
        }
        Payload::Fetch { .. } => list.draws.push(DrawCommand::Chevron { x, y, dx: heading.x, dy: heading.y, ink: side, alpha }),
        Payload::FetchResponse(_) => {
            list.frame(Rect { x: x - 7.0, y: y - 4.5, w: 14.0, h: 9.0 }, 4.5, Ink::Surface, side, 1.4, 0.55 * alpha)
        }
        Payload::Control { decides } => {
            let r = if *decides { 5.5 } else { 4.0 };
            list.draws.push(DrawCommand::Diamond { x, y, radius: r, ink: Ink::Control, alpha });
        }
        Payload::Heartbeat => list.draws.push(DrawCommand::Ring { x, y, radius: 3.6, ink: Ink::Control, alpha }),
        Payload::Group { rebalances } => {
            let r = if *rebalances { 6.5 } else { 5.0 };
            list.draws.push(DrawCommand::Hexagon { x, y, radius: r, ink: Ink::Consumer, alpha });
        }
    }
    list.add_hit_area(flight.id, at, radius);
}
