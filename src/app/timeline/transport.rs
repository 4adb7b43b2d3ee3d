//! The playback controls: play, step and undo buttons, the clock, the playback speed with its reason, and toggles for parts of the page.

use crate::app::act::{Act, PageSetting, TimeAct};
use crate::app::ui::{Ui, aria_bool, icon, selected_value};
use kafka_playground::lab::player::PlaybackRate;
use kafka_playground::sim::Micros;
use kafka_playground::text::{Word, format_speed};
use std::rc::Rc;
use yew::prelude::*;

/// The fixed playback speeds that the user can choose. 1,000,000 is real time.
const SPEEDS: [PlaybackRate; 8] = [1_000, 5_000, 20_000, 100_000, 500_000, 1_000_000, 10_000_000, 100_000_000];

/// Which parts of the page the user has expanded.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct ExpandedSections {
    pub(crate) terminal: bool,
    pub(crate) details: bool,
    pub(crate) events: bool,
    pub(crate) timeline: bool,
}

#[derive(PartialEq, Properties)]
pub(crate) struct TransportProps {
    pub(crate) ui: Ui,
    pub(crate) playing: bool,
    pub(crate) clock: Rc<str>,
    /// The playback speed that the user chose, or `None` if the speed is automatic.
    pub(crate) fixed: Option<PlaybackRate>,
    /// Whether the playhead keeps up with the live server's cluster, or `None` if there is no server.
    pub(crate) is_live: Option<bool>,
    /// The current speed.
    pub(crate) speed: PlaybackRate,
    /// The reason for the current speed.
    pub(crate) why: Word,
    /// Whether the user has issued a command that will only take effect when playback resumes.
    pub(crate) has_asked: bool,
    /// Whether to show the "skip ahead" button. True if only background traffic occurs before the next known event.
    pub(crate) skips: bool,
    /// The time at which this run next differs from its twin run.
    pub(crate) difference: Option<Micros>,
    pub(crate) can_undo: bool,
    /// Whether the playhead is before the end of the run.
    pub(crate) in_past: bool,
    /// How many charts are shown, or `None` if charts are hidden.
    pub(crate) charts: Option<usize>,
    pub(crate) unfolded: ExpandedSections,
}

#[function_component]
pub(crate) fn Transport(props: &TransportProps) -> Html {
    let TransportProps { ui, playing, clock, .. } = props;
    let time = |name: &'static str, word: Word, time: TimeAct| ui.icon_button(name, word, Act::Time(time));
    let (name, play) = if *playing { ("pause", Word::Pause) } else { ("play", Word::Play) };
    let play = ui.translate(play);
    html! {
        <div class="transport">
            <div class="transport-steps" role="group" aria-label={ui.translate(Word::Transport)}>
                { time("prev", Word::PrevMark, TimeAct::PreviousMark) }
                { time("stepb", Word::StepBack, TimeAct::Steps(-1)) }
                <button type="button" class="transport-play" aria-label={play} title={play} onclick={ui.callback(Act::Time(TimeAct::Toggle))}>
                    { icon(name) }
                </button>
                { time("stepf", Word::Step, TimeAct::Steps(1)) }
                { time("next", Word::NextMark, TimeAct::NextMark) }
            </div>
            <div class="transport-clock num" role="timer" aria-live="off" aria-label={ui.translate(Word::Clock)}>{ &**clock }</div>
            { pacing(props) }
            if props.has_asked {
                <button type="button" class="button transport-ahead" onclick={ui.callback(Act::Time(TimeAct::Toggle))}>
                    { icon("play") }<span>{ ui.translate(Word::PressPlay) }</span>
                </button>
            } else if let Some(at) = props.difference {
                <button type="button" class="button transport-ahead" onclick={ui.callback(Act::Time(TimeAct::At(at)))} title={ui.translate(Word::NextDifference)}>
                    { icon("next") }<span>{ ui.translate(Word::NextDifference) }</span><kbd aria-hidden="true">{ "]" }</kbd>
                </button>
            } else if props.in_past && props.is_live.is_none() {
                <button type="button" class="button transport-ahead" onclick={ui.callback(Act::Time(TimeAct::Last))} title={ui.translate(Word::BackToNow)}>
                    { icon("next") }<span>{ ui.translate(Word::Now) }</span><kbd aria-hidden="true">{ "End" }</kbd>
                </button>
            } else if props.skips {
                <button type="button" class="button transport-ahead" onclick={ui.callback(Act::Time(TimeAct::NextMark))} title={ui.translate(Word::SkipAhead)}>
                    { icon("next") }<span>{ ui.translate(Word::SkipAhead) }</span><kbd aria-hidden="true">{ "]" }</kbd>
                </button>
            }
            <span class="grow" />
            { tools(props) }
        </div>
    }
}

fn pacing(props: &TransportProps) -> Html {
    let TransportProps { ui, playing, fixed, is_live, speed: present, why, in_past, .. } = props;
    let why = match (playing, in_past) {
        (true, _) => *why,
        (false, _) if is_live.is_some() => Word::InThePastOfLive,
        (false, true) => Word::InThePast,
        (false, false) => Word::Paused,
    };
    let printed = |rate: PlaybackRate| format_speed(i64::try_from(rate).unwrap_or(i64::MAX), ui.lang);
    let choice = |word: Word, is_on: bool, time: TimeAct| {
        html! {
            <button type="button" class={is_on.then_some("is-on")} aria-pressed={aria_bool(is_on)} onclick={ui.callback(Act::Time(time))}>
                { ui.translate(word) }
            </button>
        }
    };
    let choose = ui.filter_callback(|event| Some(Act::Time(selected_value(&event)?.parse().map_or(TimeAct::Director, TimeAct::Fixed))));
    html! {
        <div class="pace">
            if let Some(is_live) = *is_live {
                <div class="segmented pace-live" role="group" aria-label={ui.translate(Word::Pacing)}>
                    { choice(Word::Live, is_live, TimeAct::Last) }
                    { choice(Word::Replay, !is_live, TimeAct::Replay) }
                </div>
            } else {
                <select class="text-button picker" aria-label={ui.translate(Word::Speed)} onchange={choose}>
                    <option value="" selected={fixed.is_none()}>{ ui.translate(Word::Director) }</option>
                    for rate in SPEEDS {
                        <option value={rate.to_string()} selected={Some(rate) == *fixed}>{ printed(rate) }</option>
                    }
                </select>
            }
            if fixed.is_none() || is_live.is_some() {
                <span class="pace-speed num">{ printed(*present) }</span>
            }
            <span class="pace-why dim">{ ui.translate(why) }</span>
        </div>
    }
}

fn tools(props: &TransportProps) -> Html {
    let TransportProps { ui, can_undo, charts, unfolded, .. } = props;
    let toggle = |class: &'static str, word: Word, why: Word, is_on: bool, act: Act| {
        html! {
            <button type="button" class={classes!("text-button", class)} title={ui.translate(why)} aria-pressed={aria_bool(is_on)} onclick={ui.callback(act)}>
                { ui.translate(word) }
            </button>
        }
    };
    let ExpandedSections { terminal, details, events, timeline } = *unfolded;
    html! {
        <div class="transport-tools">
            if *can_undo {
                <button type="button" class="text-button" title={ui.translate(Word::Undo)} onclick={ui.callback(Act::Undo)}>
                    { icon("undo") }<span>{ ui.translate(Word::Undo) }</span>
                </button>
            }
            if charts.is_some() {
                { toggle("transport-metrics", Word::Metrics, Word::Metrics, true, Act::Metrics) }
            }
            { toggle("transport-terminal", Word::Terminal, Word::TerminalWhy, terminal, Act::Set(PageSetting::Terminal(!terminal))) }
            { toggle("transport-details", Word::Details, Word::DetailsWhy, details, Act::Set(PageSetting::Details(!details))) }
            { toggle("transport-facts", Word::Facts, Word::EventsWhy, events, Act::Set(PageSetting::Events(!events))) }
            { toggle("transport-lanes", Word::Timeline, Word::TimelineWhy, timeline, Act::Set(PageSetting::Timeline(!timeline))) }
        </div>
    }
}
