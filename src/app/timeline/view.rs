//! The timeline component: it shows the run's events on a time axis that compresses idle periods. The user moves the playhead by dragging,
//! clicking or pressing keys.

use super::beside::{LANE_NAMES, TwinLanes};
use super::charts::{ChartsView, render_charts};
use super::lanes::{Lanes, format_percent, render_step_numbers};
use super::read::{TimelineView, X};
use super::rhythm::ActivityLanes;
use crate::app::act::{Act, TimeAct};
use crate::app::ui::{Ui, format_run_time};
use kafka_playground::scene::timeline::TIMELINE_WIDTH;
use kafka_playground::text::Word;
use std::rc::Rc;
use web_sys::Element;
use yew::prelude::*;

#[derive(PartialEq, Properties)]
pub(crate) struct TimelineProps {
    pub(crate) ui: Ui,
    pub(crate) view: Rc<TimelineView>,
    pub(crate) charts: Rc<ChartsView>,
    /// The label of the commands lane.
    pub(crate) acts: Word,
    /// The label of the lowest lane.
    pub(crate) records: Word,
    /// The lanes of acknowledgements and reads, if any. They replace the cluster lane and the records lane.
    #[prop_or_default]
    pub(crate) rhythm: Option<Rc<ActivityLanes>>,
    /// The record lanes of a run and its twin, if the two are being compared. They replace the brokers lane and the records lane.
    #[prop_or_default]
    pub(crate) beside: Option<Rc<TwinLanes>>,
    /// The steps of the causal chain that answers "Why?". Each is an axis position and a flag that is true for a user command.
    pub(crate) why: Rc<Vec<(X, bool)>>,
    /// The position of the playhead.
    pub(crate) head: X,
    /// The simulated time at the playhead, formatted for display.
    pub(crate) clock: Rc<str>,
    /// The current time of the server's cluster, if it is ahead of the playhead.
    #[prop_or_default]
    pub(crate) live: Option<Rc<str>>,
}

pub(crate) enum TimelineMsg {
    /// Starts dragging the playhead.
    Down(PointerEvent),
    Move(PointerEvent),
    Up,
    /// The pointer is over the charts.
    Hover(PointerEvent),
    /// Moves the chart cursor. `None` returns it to the playhead.
    SetChartCursor(Option<X>),
}

pub(crate) struct Timeline {
    track: NodeRef,
    is_dragging: bool,
    /// The axis position whose values the charts display, or `None` to use the playhead's position.
    chart_cursor: Option<X>,
}

impl Component for Timeline {
    type Message = TimelineMsg;
    type Properties = TimelineProps;

    fn create(_: &Context<Self>) -> Self {
        Timeline { track: NodeRef::default(), is_dragging: false, chart_cursor: None }
    }

    fn update(&mut self, ctx: &Context<Self>, msg: TimelineMsg) -> bool {
        match msg {
            TimelineMsg::Down(event) => {
                self.is_dragging = true;
                if let Some(track) = self.track.cast::<Element>() {
                    let _ = track.set_pointer_capture(event.pointer_id());
                }
                self.scrub(ctx, &event);
            }
            TimelineMsg::Move(event) if self.is_dragging => self.scrub(ctx, &event),
            TimelineMsg::Move(_) => {}
            TimelineMsg::Up => self.is_dragging = false,
            TimelineMsg::Hover(event) => {
                let lived = ctx.props().view.simulated_until;
                return self.set_chart_cursor(self.x(&event).filter(|x| *x > 0 && *x <= lived));
            }
            TimelineMsg::SetChartCursor(x) => return self.set_chart_cursor(x),
        }
        false
    }

    fn view(&self, ctx: &Context<Self>) -> Html {
        let TimelineProps { ui, view, charts, acts, records, rhythm, beside, why, .. } = ctx.props();
        let (cluster, records) = if rhythm.is_some() { (Word::LaneAcks, Word::LaneReads) } else { (Word::LaneCluster, *records) };
        let (brokers, records) = if beside.is_some() { LANE_NAMES.into() } else { (Word::LaneBrokers, records) };
        let link = ctx.link();
        html! {
            <>
                if !charts.charts.is_empty() {
                    { self.charts(ctx) }
                }
                <div class="timeline" role="group" aria-label={ui.translate(Word::Timeline)}>
                    <div class="timeline-names" aria-hidden="true">
                        <span>{ ui.translate(*acts) }</span>
                        <span>{ ui.translate(cluster) }</span>
                        <span>{ ui.translate(brokers) }</span>
                        <span>{ ui.translate(records) }</span>
                    </div>
                    <div
                        ref={&self.track}
                        class="timeline-track"
                        onpointerdown={link.callback(TimelineMsg::Down)}
                        onpointermove={link.callback(TimelineMsg::Move)}
                        onpointerup={link.callback(|_| TimelineMsg::Up)}
                        onpointercancel={link.callback(|_| TimelineMsg::Up)}
                    >
                        <Lanes {view} {rhythm} {beside} />
                        { playhead(ctx.props()) }
                        { render_step_numbers(why, view.width_px) }
                    </div>
                </div>
            </>
        }
    }
}

impl Timeline {
    /// The axis position of the pointer.
    fn x(&self, event: &PointerEvent) -> Option<X> {
        let bounds = self.track.cast::<Element>()?.get_bounding_client_rect();
        let share = (f64::from(event.client_x()) - bounds.left()) / bounds.width().max(1.0);
        Some((share.clamp(0.0, 1.0) * f64::from(TIMELINE_WIDTH)) as X)
    }

    fn scrub(&self, ctx: &Context<Self>, event: &PointerEvent) {
        if let Some(x) = self.x(event) {
            ctx.props().ui.on.emit(Act::Time(TimeAct::Scrub(x)));
        }
    }

    /// Returns true if the cursor moved.
    fn set_chart_cursor(&mut self, x: Option<X>) -> bool {
        std::mem::replace(&mut self.chart_cursor, x) != x
    }

    /// Renders the charts, with a cursor line that follows the pointer or the arrow keys.
    fn charts(&self, ctx: &Context<Self>) -> Html {
        let TimelineProps { ui, view, charts: shown, head, .. } = ctx.props();
        let (link, looks_at, lived) = (ctx.link(), self.chart_cursor, view.simulated_until);
        let x = looks_at.unwrap_or(*head);
        let time = format_run_time(shown.axis.time_at(x));
        let onkeydown = link.batch_callback(move |event: KeyboardEvent| {
            let next = match event.key().as_str() {
                "ArrowLeft" => Some(x.saturating_sub(50)),
                "ArrowRight" => Some((x + 50).min(lived)),
                "Home" => Some(0),
                "Escape" | "End" if looks_at.is_some() => None,
                _ => return None,
            };
            event.prevent_default();
            event.stop_propagation();
            Some(TimelineMsg::SetChartCursor(next))
        });
        let label =
            shown.charts.first().filter(|chart| chart.rows > 1).map_or(ui.translate(Word::Metrics).into(), |chart| chart.name.clone());
        let flag = |x: X| {
            html! {
                <svg class="charts-time" width="100%" height="16">
                    <svg x={format_percent(x)} overflow="visible">
                        <rect x="-30" width="60" height="16" rx="4" />
                        <text y="12" text-anchor="middle">{ &*time }</text>
                    </svg>
                </svg>
            }
        };
        html! {
            <div
                class="charts"
                tabindex="0"
                role="slider"
                aria-label={label}
                aria-valuemin="0"
                aria-valuemax={lived.to_string()}
                aria-valuenow={x.to_string()}
                aria-valuetext={time.clone()}
                {onkeydown}
                onpointermove={link.callback(TimelineMsg::Hover)}
                onpointerleave={link.callback(|_| TimelineMsg::SetChartCursor(None))}
            >
                { render_charts(shown, *head, lived, looks_at) }
                { looks_at.map(flag) }
            </div>
        }
    }
}

/// Renders the playhead and dims the part of the run after it.
fn playhead(props: &TimelineProps) -> Html {
    let TimelineProps { ui, view, head, clock, live, .. } = props;
    html! {
        <svg class="timeline-heads" width="100%" height="100%">
            if view.simulated_until > *head {
                <rect class="timeline-future" x={format_percent(*head)} y="16" width={format_percent(view.simulated_until - head)} height="72" />
            }
            if let Some(live) = live {
                { live_mark(ui, view, live) }
            }
            <svg
                class="playhead"
                x={format_percent(*head)}
                y="0"
                overflow="visible"
                tabindex="0"
                role="slider"
                aria-label={ui.translate(Word::Playhead)}
                aria-valuemin="0"
                aria-valuemax={view.simulated_until.max(*head).to_string()}
                aria-valuenow={head.to_string()}
                aria-valuetext={clock.clone()}
                onkeydown={ui.filter_callback(playhead_key_act)}
            >
                <path class="playhead-line" d="M0 8V92" />
                <rect class="hit-area" x="-12" y="-6" width="24" height="24" rx="4" />
                <path class="playhead-knob" d="M-7 1a7 7 0 1 1 14 0c0 4-4 6-7 9c-3-3-7-5-7-9z" />
            </svg>
        </svg>
    }
}

/// Marks the current time of the server's cluster. The label goes on the left if it does not fit on the right.
fn live_mark(ui: &Ui, view: &TimelineView, clock: &str) -> Html {
    let words = format!("{} {clock}", ui.translate(Word::LiveAt));
    let width = 24 + 7 * words.chars().count() as u32;
    let has_room = (TIMELINE_WIDTH - view.simulated_until) * view.width_px / TIMELINE_WIDTH > width;
    let x = if has_room { 4 } else { -4 - width as i32 };
    html! {
        <svg class="timeline-live" x={format_percent(view.simulated_until)} overflow="visible">
            <path d="M0 8V92" />
            <rect x={x.to_string()} y="18" width={width.to_string()} height="18" rx="4" />
            <circle cx={(x + 10).to_string()} cy="27" r="3" />
            <text x={(x + 18).to_string()} y="31">{ words }</text>
        </svg>
    }
}

/// Maps a key press to a playhead movement.
fn playhead_key_act(event: KeyboardEvent) -> Option<Act> {
    let time = match event.key().as_str() {
        "ArrowLeft" | "ArrowDown" => TimeAct::Steps(-1),
        "ArrowRight" | "ArrowUp" => TimeAct::Steps(1),
        "PageDown" => TimeAct::Steps(-100),
        "PageUp" => TimeAct::Steps(100),
        "Home" => TimeAct::First,
        "End" => TimeAct::Last,
        _ => return None,
    };
    event.prevent_default();
    event.stop_propagation();
    Some(Act::Time(time))
}
