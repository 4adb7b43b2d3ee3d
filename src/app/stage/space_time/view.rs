//! Renders the space-time diagram. In a wide window, lanes are horizontal and time uses the timeline's scale. On phones, lanes are vertical
//! and time runs downwards.

use super::labels::{leader_label_x, render_labels};
use super::{DiagramView, LEFT_MARGIN_PX};
use crate::app::act::{Act, Selected, TimeAct};
use crate::app::stage::pieces::cross;
use crate::app::ui::arrow_keys::is_activation_key;
use crate::app::ui::{Ui, aria_bool, badge, icon};
use kafka_playground::lab::messages::DeliveryStatus;
use kafka_playground::scene::compose::MessageKind;
use kafka_playground::scene::measure::{FontFace, estimate_text_width, truncate_name};
use kafka_playground::scene::names::MAX_WHOLE_NAME_CHARS;
use kafka_playground::scene::path::svg_number;
use kafka_playground::scene::space_time::{Leadership, MessageLine, NavigationDirection, SpaceTime, StepPosition};
use kafka_playground::scene::timeline::{TIMELINE_WIDTH, TimeAxis, TimelineSpan};
use kafka_playground::sim::{EPOCH, Micros};
use kafka_playground::text::{Term, Word, format_clock_short, format_duration_us, space_time as say};
use std::rc::Rc;
use wasm_bindgen::JsCast;
use web_sys::{Element, SvgElement};
use yew::prelude::*;

/// A position on the timeline's axis.
type X = u32;

#[derive(Clone, PartialEq, Properties)]
pub(super) struct DiagramProps {
    pub(super) ui: Ui,
    pub(super) shown: Rc<DiagramView>,
    pub(super) axis: TimeAxis,
    pub(super) ticks: Vec<(X, Micros)>,
    pub(super) folds: Vec<TimelineSpan>,
    /// The timeline's width in CSS pixels.
    pub(super) track: u32,
    pub(super) head: X,
    /// The position of the end of the run.
    pub(super) end: X,
    /// The ID of the selected message.
    pub(super) message: Option<u64>,
    pub(super) is_down: bool,
}

#[function_component]
pub(super) fn Diagram(props: &DiagramProps) -> Html {
    let DiagramProps { ui, shown, head, end, .. } = props;
    let plane = Projection::of(props);
    // Hide the playhead position from `Lanes`, so that it is not re-rendered when only the playhead moves.
    let still = DiagramProps { head: 0, ..props.clone() };
    let leads = shown.partition.as_ref().map(|partition| say::leader_bar_legend(ui.lang, partition));
    html! {
        <section class={classes!("space-time", props.is_down.then_some("is-down"))} aria-label={ui.translate(Word::SpaceTime)}>
            <svg class="drawing" width="100%" height="100%">
                <Lanes ..still />
                if end > head {
                    { plane.block("space-time-future", (*head, *end)) }
                }
                { plane.time("space-time-head", *head) }
            </svg>
            <div class="space-time-foot">
                { legend(ui, leads) }
                <button type="button" class="text-button" data-picture="svg">{ icon("save") }{ ui.translate(Word::SavePicture) }</button>
            </div>
        </section>
    }
}

/// The minimum size of the diagram on phones, in CSS pixels.
const MIN_WIDTH_PX: f64 = 360.0;
const MIN_HEIGHT_PX: f64 = 400.0;

/// Maps axis positions and lanes to SVG coordinates, for either orientation.
#[derive(Clone, Copy)]
pub(super) struct Projection {
    pub(super) is_down: bool,
    pub(super) lanes: usize,
    track: u32,
}

impl Projection {
    fn of(props: &DiagramProps) -> Projection {
        Projection { is_down: props.is_down, lanes: props.shown.run.lanes.len().max(1), track: props.track }
    }

    /// Converts an axis position to CSS pixels, at the same scale as the timeline. On phones, where time runs downwards, the conversion
    /// assumes the diagram's minimum height.
    pub(super) fn to_pixels(self, at: f64) -> f64 {
        let (start, length) = if self.is_down { (0.0, 0.9 * MIN_HEIGHT_PX) } else { (LEFT_MARGIN_PX, f64::from(self.track)) };
        start + at * length / f64::from(TIMELINE_WIDTH)
    }

    /// The distance between two lanes when the diagram is at its minimum width, in CSS pixels.
    pub(super) fn lane_spacing(self) -> f64 {
        MIN_WIDTH_PX / self.lanes as f64
    }

    fn along(self, at: f64) -> String {
        if self.is_down { format!("{}%", svg_number(9.0 + at * 90.0 / f64::from(TIMELINE_WIDTH))) } else { svg_number(self.to_pixels(at)) }
    }

    fn across(self, lane: f64) -> String {
        let share = (lane + 0.5) / self.lanes as f64;
        format!("{}%", svg_number(if self.is_down { 100.0 * share } else { 7.0 + 90.0 * share }))
    }

    fn point(self, at: f64, lane: f64) -> (String, String) {
        if self.is_down { (self.across(lane), self.along(at)) } else { (self.along(at), self.across(lane)) }
    }

    /// Places the markup `drawn` with its origin at the given axis position and lane.
    pub(super) fn place_at(self, at: f64, lane: f64, drawn: Html) -> Html {
        let (x, y) = self.point(at, lane);
        html! { <svg {x} {y} overflow="visible">{ drawn }</svg> }
    }

    fn line(self, class: &'static str, ends: [(f64, f64); 2], arrow: Option<String>) -> Html {
        let [(x1, y1), (x2, y2)] = ends.map(|(at, lane)| self.point(at, lane));
        html! { <line {class} {x1} {y1} {x2} {y2} marker-end={arrow} /> }
    }

    /// A line across all lanes at one instant.
    fn time(self, class: &'static str, at: X) -> Html {
        let at = self.along(f64::from(at));
        if self.is_down {
            html! { <line {class} x1="0" x2="100%" y1={at.clone()} y2={at} /> }
        } else {
            html! { <line {class} x1={at.clone()} x2={at} y1="5%" y2="100%" /> }
        }
    }

    /// A rectangle that covers a time range across all lanes.
    fn block(self, class: &'static str, (from, to): (X, X)) -> Html {
        let (from, to) = (f64::from(from), f64::from(to));
        if self.is_down {
            html! { <rect {class} x="0" width="100%" y={self.along(from)} height={format!("{}%", svg_number((to - from) * 90.0 / f64::from(TIMELINE_WIDTH)))} /> }
        } else {
            html! { <rect {class} y="5%" height="95%" x={self.along(from)} width={svg_number(self.to_pixels(to) - self.to_pixels(from))} /> }
        }
    }

    /// A bar that covers a time range on one lane.
    fn bar(self, (from, to): (X, X), lane: usize) -> Html {
        self.line("space-time-leader", [from, to].map(|at| (f64::from(at), lane as f64)), None)
    }
}

enum LanesMsg {
    Key(KeyboardEvent),
    /// The message with this index received focus, by Tab or by a click.
    Focus(usize),
}

/// The static part of the diagram: everything that does not move with the playhead.
struct Lanes {
    place: NodeRef,
    /// The keyboard cursor as (lane, message index). Tab focuses this message, and the arrow keys move along this lane.
    cursor: (usize, usize),
    /// Whether the message at `cursor` should be focused after the next render.
    needs_focus: bool,
}

impl Component for Lanes {
    type Message = LanesMsg;
    type Properties = DiagramProps;

    fn create(ctx: &Context<Self>) -> Self {
        Lanes { place: NodeRef::default(), cursor: initial_cursor(ctx.props()), needs_focus: false }
    }

    fn changed(&mut self, ctx: &Context<Self>, old: &Self::Properties) -> bool {
        if !Rc::ptr_eq(&old.shown, &ctx.props().shown) {
            // The same message may now have a different index.
            let id = old.shown.run.lines.get(self.cursor.1).map(|line| line.id);
            let lines = &ctx.props().shown.run.lines;
            let found = lines.iter().position(|line| Some(line.id) == id);
            self.cursor = found.map_or_else(|| initial_cursor(ctx.props()), |found| (lines[found].lanes.0, found));
        }
        true
    }

    fn update(&mut self, ctx: &Context<Self>, msg: LanesMsg) -> bool {
        let run = &ctx.props().shown.run;
        match msg {
            LanesMsg::Focus(line) => {
                let is_new = self.cursor.1 != line;
                if is_new {
                    self.cursor = (run.lines.get(line).map_or(0, |line| line.lanes.0), line);
                }
                is_new
            }
            LanesMsg::Key(event) => {
                let (before, after, up, down) =
                    (NavigationDirection::Earlier, NavigationDirection::Later, NavigationDirection::Up, NavigationDirection::Down);
                let steps = if ctx.props().is_down { [up, down, before, after] } else { [before, after, up, down] };
                let key = ["ArrowLeft", "ArrowRight", "ArrowUp", "ArrowDown"].iter().position(|key| *key == event.key());
                let Some(key) = key else { return false };
                event.prevent_default();
                event.stop_propagation();
                if let Some(next) = run.navigate(self.cursor, steps[key]) {
                    (self.cursor, self.needs_focus) = (next, true);
                }
                self.needs_focus
            }
        }
    }

    fn rendered(&mut self, _: &Context<Self>, _: bool) {
        if std::mem::take(&mut self.needs_focus) {
            let found = self.place.cast::<Element>().and_then(|place| place.query_selector("[data-line][tabindex='0']").ok().flatten());
            if let Some(found) = found {
                let _ = found.unchecked_ref::<SvgElement>().focus();
            }
        }
    }

    fn view(&self, ctx: &Context<Self>) -> Html {
        let props = ctx.props();
        let DiagramProps { ui, shown, ticks, folds, axis, .. } = props;
        let (plane, run) = (Projection::of(props), &shown.run);
        let lines = || run.lines.iter().enumerate();
        html! {
            <g ref={&self.place} role="group" aria-label={ui.translate(Word::Messages)} onkeydown={ctx.link().callback(LanesMsg::Key)}>
                <defs>
                    for kind in MESSAGE_CLASSES {
                        <marker id={marker(kind)} viewBox="-8 -5 9 10" markerWidth="9" markerHeight="10" markerUnits="userSpaceOnUse" orient="auto">
                            <path class={classes!("space-time-arrow", kind)} d="M-6.500 -3.500L0 0L-6.500 3.500" />
                        </marker>
                    }
                    <marker id={marker("pale")} viewBox="-8 -5 9 10" markerWidth="9" markerHeight="10" markerUnits="userSpaceOnUse" orient="auto">
                        <path class="space-time-arrow" d="M-5.500 -3L0 0L-5.500 3" />
                    </marker>
                </defs>
                <g aria-hidden="true">
                    for (x, at) in ticks {
                        { plane.time("space-time-tick", *x) }
                        { time(plane, *x, *at) }
                    }
                    for fold in folds {
                        { plane.block("space-time-fold", fold.x) }
                        { fold_length(ui, plane, fold) }
                    }
                </g>
                for (at, lane) in run.lanes.iter().enumerate() {
                    { lane_line(plane, at) }
                    { name(ui, plane, at, &lane.name, &shown.lane_targets[at]) }
                    for term in &lane.leads {
                        { leader(props, plane, at, term) }
                    }
                }
                { for lines().map(|(at, line)| self.line(ctx, plane, at, line)) }
                // Highlighted messages are drawn again in a layer on top, so that each message's button keeps its DOM position and focus.
                <g class="space-time-over" aria-hidden="true">
                    { for lines().filter(|(_, line)| is_highlighted(props, line)).map(|(_, line)| message_line(props, plane, line)) }
                    { render_labels(props, plane) }
                    { numbers(run, plane, axis) }
                </g>
            </g>
        }
    }
}

impl Lanes {
    fn line(&self, ctx: &Context<Self>, plane: Projection, at: usize, line: &MessageLine) -> Html {
        let DiagramProps { ui, shown, message, .. } = ctx.props();
        let names = [line.lanes.0, line.lanes.1].map(|lane| &*shown.run.lanes[lane].name);
        let label = say::describe_message(ui.lang, line, names);
        let is_selected = *message == Some(line.id);
        let on = ui.on.clone();
        // Move the playhead to the time at which the message is halfway to its receiver. All actions on the message are available then.
        let (id, middle) = (line.id, (line.sent_at + line.seen_at) / 2);
        let select = move || {
            on.emit(Act::Time(TimeAct::At(middle)));
            on.emit(Act::Select(Some(Selected::Message(id))));
        };
        let by_key = select.clone();
        let onkeydown = Callback::from(move |event: KeyboardEvent| {
            if is_activation_key(&event) {
                event.stop_propagation();
                by_key();
            }
        });
        html! {
            <g
                key={line.id}
                class="space-time-line"
                role="button"
                tabindex={if self.cursor.1 == at { "0" } else { "-1" }}
                aria-label={label.clone()}
                aria-pressed={aria_bool(is_selected)}
                data-line={line.id.to_string()}
                data-cause={line.is_cause.then_some("true")}
                onclick={Callback::from(move |_: MouseEvent| select())}
                {onkeydown}
                onfocusin={ctx.link().callback(move |_| LanesMsg::Focus(at))}
            >
                <title>{ label }</title>
                { for legs(ctx.props(), line).into_iter().map(|leg| plane.line("space-time-hit", leg, None)) }
                if !is_highlighted(ctx.props(), line) {
                    { message_line(ctx.props(), plane, line) }
                }
            </g>
        }
    }
}

/// Whether a message is part of the causal chain or is selected.
fn is_highlighted(props: &DiagramProps, line: &MessageLine) -> bool {
    line.is_cause || props.message == Some(line.id)
}

/// The (axis position, lane) of a message at time `at`.
fn position_at(axis: &TimeAxis, line: &MessageLine, at: Micros) -> (f64, f64) {
    (f64::from(axis.x_at(at)), line.lane_position(at))
}

/// The time range over which a message is drawn. If the message was sent before the axis begins, the range starts at the beginning of the
/// axis.
fn times(axis: &TimeAxis, line: &MessageLine) -> [Micros; 2] {
    [line.sent_at.max(axis.time_at(0)), line.seen_at]
}

pub(super) fn endpoints(axis: &TimeAxis, line: &MessageLine) -> [(f64, f64); 2] {
    times(axis, line).map(|at| position_at(axis, line, at))
}

/// Splits a message's line into straight segments. The axis compresses idle periods, so the line bends wherever such a period starts or
/// ends.
fn legs(props: &DiagramProps, line: &MessageLine) -> Vec<[(f64, f64); 2]> {
    let [from, to] = times(&props.axis, line);
    let edges = props.folds.iter().flat_map(|fold| [fold.at.0, fold.at.1]).filter(|at| (from + 1..to).contains(at));
    let points: Vec<_> = std::iter::once(from).chain(edges).chain([to]).map(|at| position_at(&props.axis, line, at)).collect();
    points.windows(2).map(|leg| [leg[0], leg[1]]).collect()
}

/// Draws a message's line, ending in an arrow if the receiver processed the message, or in a cross if it was lost or ignored.
fn message_line(props: &DiagramProps, plane: Projection, line: &MessageLine) -> Html {
    let kind = if is_highlighted(props, line) { class(line.kind) } else { "pale" };
    let is_selected = props.message == Some(line.id);
    let legs = legs(props, line);
    let end = position_at(&props.axis, line, line.seen_at);
    let is_taken = line.way == DeliveryStatus::Arrived && line.ignored.is_none();
    let arrow = |leg: usize| (is_taken && leg + 1 == legs.len()).then(|| format!("url(#{})", marker(kind)));
    html! {
        <g class={classes!("space-time-message", kind, is_selected.then_some("is-selected"))}>
            { for legs.iter().enumerate().map(|(at, leg)| plane.line("space-time-way", *leg, arrow(at))) }
            if !is_taken && line.way != DeliveryStatus::Flying {
                { plane.place_at(end.0, end.1, cross(-4.0, -4.0, "space-time-lost")) }
            }
        </g>
    }
}

/// The initial keyboard position: the last message of the causal chain, or else the first message.
fn initial_cursor(props: &DiagramProps) -> (usize, usize) {
    let lines = &props.shown.run.lines;
    let at = lines.iter().rposition(|line| line.is_cause).unwrap_or(0);
    (lines.get(at).map_or(0, |line| line.lanes.0), at)
}

const MESSAGE_CLASSES: [&str; 5] = ["is-record", "is-ack", "is-fetch", "is-control", "is-group"];

fn class(kind: MessageKind) -> &'static str {
    match kind {
        MessageKind::Record => "is-record",
        MessageKind::Ack => "is-ack",
        MessageKind::Fetch | MessageKind::FetchResponse => "is-fetch",
        MessageKind::Metadata | MessageKind::Heartbeat => "is-control",
        MessageKind::Group => "is-group",
    }
}

fn marker(class: &str) -> String {
    format!("arrow-{class}")
}

fn lane_line(plane: Projection, lane: usize) -> Html {
    let across = plane.across(lane as f64);
    if plane.is_down {
        html! { <line class="space-time-lane" x1={across.clone()} x2={across} y1="9%" y2="100%" /> }
    } else {
        html! { <line class="space-time-lane" x1={svg_number(LEFT_MARGIN_PX)} x2="100%" y1={across.clone()} y2={across} /> }
    }
}

/// A lane's name, as a button that selects its node.
fn name(ui: &Ui, plane: Projection, lane: usize, name: &str, thing: &Selected) -> Html {
    let act = Act::Select(Some(thing.clone()));
    let by_key = act.clone();
    let across = plane.across(lane as f64);
    let room = if plane.is_down { plane.lane_spacing() - 6.0 } else { LEFT_MARGIN_PX - 12.0 };
    let (x, y, anchor) = if plane.is_down { (across, "5%".to_owned(), "middle") } else { ("12".to_owned(), across, "start") };
    let left = if plane.is_down { -room / 2.0 } else { 0.0 };
    // Node names differ only in their suffix, so split a long name at its last dash instead of truncating it.
    let parts = if estimate_text_width(name, FontFace::Strong, 12.0) > room { name.rsplit_once('-') } else { None };
    html! {
        <svg {x} {y} overflow="visible">
            <g
                class="space-time-name"
                role="button"
                tabindex="0"
                aria-label={parts.map_or_else(|| name.to_owned(), |(kind, id)| format!("{kind} {id}"))}
                onclick={ui.callback(act)}
                onkeydown={ui.filter_callback(move |event: KeyboardEvent| is_activation_key(&event).then(|| by_key.clone()))}
            >
                <title>{ name }</title>
                <rect class="hit-area" x={svg_number(left)} y="-12" width={svg_number(room)} height="24" rx="4" />
                <text class="text-12 strong" y={if parts.is_some() { "-2" } else { "4" }} text-anchor={anchor}>
                    if let Some((kind, id)) = parts {
                        { if name.len() > MAX_WHOLE_NAME_CHARS { truncate_name(kind, FontFace::Strong, 12.0, room) } else { kind.to_owned() } }
                        { " " }<tspan class="text-11 dim" x="0" dy="14">{ id }</tspan>
                    } else {
                        { truncate_name(name, FontFace::Strong, 12.0, room) }
                    }
                </text>
            </g>
        </svg>
    }
}

fn leader(props: &DiagramProps, plane: Projection, lane: usize, term: &Leadership) -> Html {
    let DiagramProps { ui, axis, end, .. } = props;
    let (from, to) = (axis.x_at(term.from), axis.x_at(term.to).min(*end));
    let words = say::leader_bar_label(ui.lang, term.epoch);
    let [start, stop] = [from, to].map(|at| plane.to_pixels(f64::from(at)));
    let room = estimate_text_width(&words, FontFace::Sans, 11.0) + 4.0;
    let clear = leader_label_x(props, plane, lane, start, room);
    let begins = [clear, start].into_iter().find(|begins| !plane.is_down && begins + room < stop);
    html! {
        <g role="img" aria-label={words.clone()}>
            <title>{ format!("{words}. {}", Term::LeaderEpoch.meaning(ui.lang)) }</title>
            { plane.bar((from, to), lane) }
            if let Some(begins) = begins {
                { plane.place_at(f64::from(from), lane as f64, html! { <text class="text-11 leader-text" x={svg_number(begins - start + 4.0)} y="-10">{ words }</text> }) }
            }
        </g>
    }
}

/// Renders the time label of an axis tick. In a wide window the label is visible only in exported images, because the timeline below
/// already shows the time.
fn time(plane: Projection, x: X, at: Micros) -> Html {
    let (class, along) = (classes!("text-10", "dim", "num", (!plane.is_down).then_some("space-time-saved")), plane.along(f64::from(x)));
    let (x, y) = if plane.is_down { ("2".to_owned(), along) } else { (along, "5%".to_owned()) };
    html! { <svg {x} {y} overflow="visible"><text {class} y="-3">{ format_clock_short(at - EPOCH) }</text></svg> }
}

fn fold_length(ui: &Ui, plane: Projection, fold: &TimelineSpan) -> Html {
    let (middle, words) = (f64::from(fold.x.0 + fold.x.1) / 2.0, format_duration_us(ui.lang, fold.at.1 - fold.at.0));
    let (x, y, anchor) =
        if plane.is_down { ("2".to_owned(), plane.along(middle), "start") } else { (plane.along(middle), "99%".to_owned(), "middle") };
    html! { <svg {x} {y} overflow="visible"><text class="text-11 dim num" text-anchor={anchor}>{ words }</text></svg> }
}

/// Returns where to draw each step number of the causal chain, as (axis position, lane, offset in CSS pixels). A number goes on the message
/// that caused the step, or else where the step happened. The offset keeps simultaneous steps apart.
pub(super) fn number_positions(run: &SpaceTime, plane: Projection, axis: &TimeAxis) -> Vec<Option<(f64, f64, f64)>> {
    const NUMBER_SPACING_PX: f64 = 17.0;
    let mut taken = vec![f64::MIN; plane.lanes];
    let number = |place: &Option<StepPosition>| {
        let place = place.as_ref()?;
        if let Some(line) = place.line.and_then(|line| run.lines.get(line)) {
            let [from, to] = times(axis, line);
            let (at, lane) = position_at(axis, line, (from + to) / 2);
            return Some((at, lane, 0.0));
        }
        let x = f64::from(axis.x_at(place.at));
        let at = plane.to_pixels(x);
        let moved = (taken[place.lane] - at).max(0.0);
        taken[place.lane] = at + moved + NUMBER_SPACING_PX;
        Some((x, place.lane as f64, moved))
    };
    run.moments.iter().map(number).collect()
}

fn numbers(run: &SpaceTime, plane: Projection, axis: &TimeAxis) -> Html {
    let number = |(index, spot): (usize, Option<(f64, f64, f64)>)| {
        let (at, lane, moved) = spot?;
        let (dx, dy) = if plane.is_down { (0.0, moved) } else { (moved, 0.0) };
        Some(plane.place_at(at, lane, badge(index + 1, dx, dy, index + 1 == run.moments.len())))
    };
    number_positions(run, plane, axis).into_iter().enumerate().filter_map(number).collect()
}

fn legend(ui: &Ui, leads: Option<String>) -> Html {
    let entry = |words: &str, shape: Html| {
        html! { <li class="legend-entry"><svg class="legend-sign" viewBox="0 0 20 20" aria-hidden="true">{ shape }</svg>{ words }</li> }
    };
    let way = |class: &'static str| html! { <g class={classes!("space-time-message", class)}><path class="space-time-way" d="M2 15L17 5M11.500 5.500L17 5L14.500 10" /></g> };
    html! {
        <ul class="legend">
            { entry(ui.translate(Word::Record), way("is-record")) }
            { entry(ui.translate(Word::Ack), way("is-ack")) }
            { entry(ui.translate(Word::Fetch), way("is-fetch")) }
            { entry(ui.translate(Word::Metadata), way("is-control")) }
            { entry(ui.translate(Word::NeverTaken), cross(6.0, 6.0, "space-time-lost")) }
            if let Some(leads) = leads {
                { entry(&leads, html! { <line class="space-time-leader" x1="1" x2="19" y1="10" y2="10" /> }) }
            }
        </ul>
    }
}
