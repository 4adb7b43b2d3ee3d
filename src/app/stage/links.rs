//! The lines for the network links between nodes. Each has a click handle, and a marker if the link has a fault.

use super::hit::HitTarget;
use super::input::{FocusTarget, tab_index};
use crate::app::act::Selected;
use crate::app::ui::{Ui, aria};
use kafka_playground::scene::compose::NodeIndex;
use kafka_playground::scene::layout::{Endpoint, Layout, LayoutMode, Zoom};
use kafka_playground::scene::measure::{FontFace, width};
use kafka_playground::scene::path::{Path, Point, n};
use kafka_playground::scene::view::{ClusterView, LinkView};
use kafka_playground::sim::{Micros, NodeId};
use kafka_playground::text::{Word, span};
use yew::prelude::*;

/// The kinds of nodes that a line connects.
#[derive(Clone, Copy, PartialEq)]
enum LinkKind {
    /// A producer or the admin client, and a broker.
    Producer,
    /// A consumer and a broker.
    Consumer,
    Brokers,
    /// A controller and a broker, or two controllers. One dotted line represents all these links, so only their fault markers are drawn.
    Controllers,
}

impl LinkKind {
    fn is_client(self) -> bool {
        matches!(self, LinkKind::Producer | LinkKind::Consumer)
    }

    /// The CSS class of the line, or `None` if the line isn't drawn.
    fn class(self) -> Option<&'static str> {
        match self {
            LinkKind::Producer => Some("link"),
            LinkKind::Consumer => Some("link"),
            LinkKind::Brokers => Some("link-mesh"),
            LinkKind::Controllers => None,
        }
    }
}

/// The geometry of a link's line.
pub(super) struct LinkLine<'a> {
    link: &'a LinkView,
    ends: LinkKind,
    path: Path,
    /// Whether the path runs from the link's second end to its first.
    is_reversed: bool,
    /// Whether the line is drawn even if the link has no fault.
    is_always_drawn: bool,
    /// The centre of the click handle.
    handle: Point,
    /// The radius of the handle's hit area.
    hit_radius: f64,
}

impl<'a> LinkLine<'a> {
    /// Builds a link's line starting at `from`. An external application can have two cards, and so two starting points.
    fn of(link: &'a LinkView, from: Endpoint, layout: &Layout, node_index: &NodeIndex) -> Option<LinkLine<'a>> {
        let has_room = layout.zoom <= Zoom::Bars;
        let (ends, path, is_reversed, stands) = match (from, node_index.end(link.to)?) {
            (client @ Endpoint::Consumer(_), Endpoint::Broker(row)) => {
                (LinkKind::Consumer, layout.client_line(client, row), true, has_room)
            }
            (client @ (Endpoint::Producer(_) | Endpoint::Outside(_)), Endpoint::Broker(row)) => {
                (LinkKind::Producer, layout.client_line(client, row), false, has_room)
            }
            (Endpoint::Admin, Endpoint::Broker(row)) => (LinkKind::Producer, layout.client_line(Endpoint::Admin, row), false, false),
            (Endpoint::Broker(a), Endpoint::Broker(b)) => {
                (LinkKind::Brokers, layout.broker_line(a, b), a > b, has_room && layout.mode != LayoutMode::Narrow)
            }
            (Endpoint::Broker(row), Endpoint::Controller(at)) => (LinkKind::Controllers, layout.control_line(at, row), true, false),
            (Endpoint::Controller(a), Endpoint::Controller(b)) => (LinkKind::Controllers, layout.voter_line(a, b), false, false),
            _ => return None,
        };
        Some(LinkLine { link, ends, path, is_reversed, is_always_drawn: stands, handle: Point::default(), hit_radius: 12.0 })
    }

    /// The position of the handle, given that `before` other handles are between it and the broker's port.
    fn handle_at(&self, layout: &Layout, before: usize) -> Point {
        if self.ends == LinkKind::Controllers {
            return self.path.at_length(self.path.length() - 20.0);
        }
        if layout.mode == LayoutMode::Wide || self.ends == LinkKind::Brokers {
            return self.path.at(0.5);
        }
        // In portrait layouts, lines overlap along shared tracks, so the handle is placed near the port.
        let way = if layout.mode == LayoutMode::Narrow && self.is_reversed { 30.0 } else { 10.0 } + 26.0 * before as f64;
        self.path.at_length(if self.is_reversed { way } else { self.path.length() - way })
    }

    /// The fraction of the path's length at which it is closest to the handle.
    fn fraction_at_handle(&self) -> f64 {
        let distance = |share: &f64| {
            let at = self.path.at(*share);
            (at.x - self.handle.x).hypot(at.y - self.handle.y)
        };
        let shares = (0..=64).map(|part| f64::from(part) / 64.0);
        shares.min_by(|a, b| distance(a).total_cmp(&distance(b))).unwrap_or(0.5)
    }
}

/// The lines to draw, each with its handle placed.
pub(super) fn lines<'a>(view: &'a ClusterView, layout: &Layout, node_index: &NodeIndex) -> Vec<LinkLine<'a>> {
    let mut found: Vec<LinkLine> = Vec::new();
    // An external application that both produces and consumes has two cards.
    let ends = |link: &LinkView| {
        let (end, writer) = (node_index.end(link.from), node_index.writer(link.from));
        end.into_iter().chain(writer.filter(|_| writer != end))
    };
    let all = view.links.iter().flat_map(|link| ends(link).map(move |from| (link, from)));
    for (link, from) in all {
        let Some(mut line) = LinkLine::of(link, from, layout, node_index).filter(|line| line.is_always_drawn || link.changed) else {
            continue;
        };
        // In portrait layouts, clients share the track to a port, so their handles are lined up along it.
        let before = found.iter().filter(|other| other.link.to == link.to && other.ends == line.ends).count();
        line.handle = line.handle_at(layout, before);
        found.push(line);
    }
    if layout.mode != LayoutMode::Wide {
        enlarge_hit_areas(&mut found, layout);
    }
    found
}

/// Enlarges the handles for touch in portrait layouts. Each hit area extends halfway to the nearest other target.
fn enlarge_hit_areas(lines: &mut [LinkLine], layout: &Layout) {
    let power = layout.anatomy.power;
    let powers = layout.rows.iter().map(|row| Point::new(row.x + power.middle_x(), row.y + power.middle_y()));
    let targets: Vec<Point> = lines.iter().map(|line| line.handle).chain(powers).collect();
    for (own, line) in lines.iter_mut().enumerate() {
        let others = targets.iter().enumerate().filter(|(at, _)| *at != own);
        let nearest = others.map(|(_, at)| (at.x - line.handle.x).hypot(at.y - line.handle.y)).fold(44.0, f64::min);
        line.hit_radius = (nearest / 2.0).clamp(12.0, 22.0);
    }
}

/// Renders the plug symbols at which the lines of external applications end.
pub(super) fn plugs(view: &ClusterView, layout: &Layout) -> Html {
    let writers = (0..view.outside.len()).map(|at| layout.client_line(Endpoint::Outside(at), 0).at(0.0));
    let readers = view.consumers().enumerate().filter(|(_, consumer)| consumer.is_outside);
    let ends: Vec<Point> = writers.chain(readers.map(|(at, _)| layout.client_line(Endpoint::Consumer(at), 0).end())).collect();
    html! {
        if layout.zoom <= Zoom::Bars {
            for end in ends {
                <circle class="plug" cx={n(end.x)} cy={n(end.y)} r="5" />
            }
        }
    }
}

/// Renders the clients' lines, which are drawn behind the broker rows.
pub(super) fn client_lines(ui: &Ui, lines: &[LinkLine], layout: &Layout) -> Html {
    html! {
        <g>
            for line in lines.iter().filter(|line| line.ends.is_client()) {
                { stroke(ui, line, layout) }
            }
        </g>
    }
}

/// Renders the lines between brokers and controllers, which are drawn in front of the broker rows.
pub(super) fn rails(ui: &Ui, lines: &[LinkLine], layout: &Layout) -> Html {
    html! {
        for line in lines.iter().filter(|line| !line.ends.is_client()) {
            { stroke(ui, line, layout) }
            if line.ends == LinkKind::Brokers {
                for stop in [line.path.at(0.0), line.path.end()] {
                    <circle class={classes!("link-stop", line.link.is_down.then_some("is-off"))} cx={n(stop.x)} cy={n(stop.y)} r="2.2" />
                }
            }
        }
    }
}

/// A link with a higher latency than this is drawn as slow.
const SLOW_LINK_DELAY: Micros = 5_000;

/// Renders a line with its faults: a gap if it is cut, and a label with its latency or loss.
fn stroke(ui: &Ui, line: &LinkLine, layout: &Layout) -> Html {
    let (link, at) = (line.link, line.handle);
    let latency = Some(link.forward.latency.max(link.backward.latency)).filter(|latency| *latency > SLOW_LINK_DELAY);
    let loss = [link.forward.loss, link.backward.loss].into_iter().find(|(lost, _)| *lost > 0);
    let label = latency.map(|us| span(ui.lang, us)).or(loss.map(|(lost, of)| format!("{lost}/{of}")));
    // On a phone the lines run along the scene's edge, where a label fits only if it is turned.
    let placement = |label: &str| match width(label, FontFace::Sans, 10.0) / 2.0 > at.x.min(layout.size.0 - at.x) {
        true => format!("translate({} {}) rotate(-90)", n((at.x + 3.0).min(layout.size.0 - 2.0).max(9.0)), n(at.y)),
        false => format!("translate({} {})", n(at.x), n(at.y - 9.0)),
    };
    let gap = (link.forward.cut && link.backward.cut).then(|| {
        let length = line.path.length();
        let is_centred = layout.mode == LayoutMode::Wide || line.ends == LinkKind::Brokers;
        let middle = length * if is_centred { 0.5 } else { line.fraction_at_handle() };
        format!("{} 16 {}", n((middle - 8.0).max(0.0)), n(length))
    });
    html! {
        <>
            if let Some(class) = line.ends.class() {
                <path
                    class={classes!(class, link.is_down.then_some("is-off"), latency.map(|_| "is-slow"), loss.map(|_| "is-lossy"))}
                    d={line.path.d.clone()}
                    stroke-dasharray={gap}
                />
            }
            if link.forward.cut || link.backward.cut {
                { cut_mark(line) }
            }
            if let Some(label) = label {
                <text class="text-10 dim num link-label" text-anchor="middle" transform={placement(&label)}>{ label }</text>
            }
        </>
    }
}

/// Renders the marker of a cut. A full cut is two bars. A one-way cut is a bar with an arrowhead on the blocked side, plus an arrowhead for
/// the open direction.
fn cut_mark(line: &LinkLine) -> Html {
    let at = line.handle;
    let heading = line.path.heading(line.fraction_at_handle());
    let along = if line.is_reversed { Point::new(-heading.x, -heading.y) } else { heading };
    let point = |way: f64, aside: f64| {
        let (x, y) = (at.x + along.x * way - along.y * aside, at.y + along.y * way + along.x * aside);
        format!("{} {}", n(x), n(y))
    };
    let bar = |way: f64| format!("M{}L{}", point(way, -6.0), point(way, 6.0));
    let arrow = |tip: f64, tail: f64| format!("M{}L{}L{}", point(tail, -4.5), point(tip, 0.0), point(tail, 4.5));
    let (cut, passes) = match (line.link.forward.cut, line.link.backward.cut) {
        (true, true) => (bar(-8.0) + &bar(8.0), None),
        (true, false) => (bar(-8.0) + &arrow(-10.0, -15.0), Some(arrow(5.0, 10.0))),
        _ => (bar(8.0) + &arrow(10.0, 15.0), Some(arrow(-5.0, -10.0))),
    };
    html! {
        <>
            <path class="link-cut" d={cut} />
            if let Some(passes) = passes {
                <path class="link-passes" d={passes} />
            }
        </>
    }
}

/// Renders the handles of all drawn lines. The handle at index `tab_stop` is the tab stop.
pub(super) fn handles(ui: &Ui, view: &ClusterView, lines: &[LinkLine], tab_stop: usize, selected: &Option<Selected>) -> Html {
    let is_selected = |link: &LinkView| match selected {
        Some(Selected::Link(a, b)) => (link.from, link.to) == (*a, *b) || (link.from, link.to) == (*b, *a),
        _ => false,
    };
    html! {
        <g role="group" aria-label={ui.say(Word::Links)}>
            for (at, LinkLine { link, handle, hit_radius, .. }) in lines.iter().enumerate() {
                <g
                    class={classes!("link-handle", is_selected(link).then_some("is-selected"))}
                    data-focus={FocusTarget::Link(at).to_string()}
                    role="button"
                    tabindex={tab_index(at == tab_stop)}
                    aria-label={label(ui, view, link)}
                    aria-pressed={aria(is_selected(link))}
                    data-hit={HitTarget::Link(link.from, link.to).to_string()}
                >
                    <circle class="hit-area" cx={n(handle.x)} cy={n(handle.y)} r={n(*hit_radius)} />
                </g>
            }
        </g>
    }
}

fn label(ui: &Ui, view: &ClusterView, link: &LinkView) -> String {
    let state = match (link.forward.cut, link.backward.cut) {
        (true, true) => Word::CutState,
        (false, false) => Word::UpState,
        _ => Word::CutOneWayState,
    };
    format!("{} {} – {}: {}", ui.say(Word::Link), name(view, link.from), name(view, link.to), ui.say(state))
}

fn name(view: &ClusterView, node: NodeId) -> String {
    if let Some(broker) = view.broker(node.0) {
        return format!("broker-{}", broker.id);
    }
    if let Some(controller) = view.controllers.iter().find(|controller| controller.id == node.0) {
        return controller.name().to_string();
    }
    view.client_name(node).map_or("admin", |name| name).to_owned()
}
