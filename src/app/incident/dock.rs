//! An incident's timeline: events with labels where they fit, collapsed idle periods, and the times when brokers or leaders were missing.

use super::LoadedIncident;
use super::analysis::Analysis;
use crate::app::act::{Act, TimeAct};
use crate::app::timeline::charts::ChartsView;
use crate::app::timeline::mark_symbol;
use crate::app::timeline::read::{Interval, Mark, MarkKind, TimelineView, ValueBar, X};
use crate::app::timeline::view::Timeline;
use crate::app::ui::{Ui, aria_bool, icon};
use js_sys::Date;
use kafka_playground::incident::events::{BrokerEvent, IncidentEvent};
use kafka_playground::incident::why::explain_partition_state;
use kafka_playground::scene::timeline::TIMELINE_WIDTH;
use kafka_playground::text::{Lang, Word, format_duration_ms, format_local_time, format_time_of_day, incident as text};
use std::rc::Rc;
use wasm_bindgen::JsValue;
use yew::prelude::*;

/// The width of two letters of a timeline label.
const TWO_LETTERS_PX: u32 = 11;
const MARK_WIDTH_PX: u32 = 30;

pub(super) fn view(ui: &Ui, shown: &LoadedIncident, window: f64) -> Html {
    let LoadedIncident { analysis, after, head, is_playing, .. } = shown;
    let now = analysis.playhead_time_ms(*after, *head);
    let clock: Rc<str> = format_time_of_day(now).into();
    // Also show local time, because the user's other logs often use it.
    let here = format_local_time(now, -Date::new(&JsValue::from_f64(now as f64)).get_timezone_offset() as i64);
    let (name, play) = if *is_playing { ("pause", Word::Pause) } else { ("play", Word::Play) };
    let time = |name: &'static str, word: Word, time: TimeAct| ui.icon_button(name, word, Act::Time(time));
    let axis = |word: Word, is_on: bool, time: TimeAct| {
        html! { <button type="button" class={is_on.then_some("is-on")} aria-pressed={aria_bool(is_on)} onclick={ui.callback(Act::Time(time))}>{ ui.translate(word) }</button> }
    };
    let steps = match shown.panel {
        super::IncidentPanel::Why(id) => explain_partition_state(&analysis.incident, id, *after),
        super::IncidentPanel::Report => Vec::new(),
    };
    let why: Rc<Vec<(X, bool)>> = Rc::new(steps.iter().map(|step| (analysis.x_at_time(step.time), true)).collect());
    let track = if window < 560.0 { window - 24.0 } else { window - 112.0 }.max(200.0) as u32;
    html! {
        <footer class="dock incident-dock">
            <div class="transport">
                <div class="transport-steps" role="group" aria-label={ui.translate(Word::Transport)}>
                    { time("prev", Word::PrevMark, TimeAct::PreviousMark) }
                    { time("stepb", Word::StepBack, TimeAct::Steps(-1)) }
                    <button type="button" class="transport-play" aria-label={ui.translate(play)} title={ui.translate(play)} onclick={ui.callback(Act::Time(TimeAct::Toggle))}>{ icon(name) }</button>
                    { time("stepf", Word::Step, TimeAct::Steps(1)) }
                    { time("next", Word::NextMark, TimeAct::NextMark) }
                </div>
                <div class="transport-clock num" role="timer" aria-live="off" aria-label={ui.translate(Word::Clock)}>{ &*clock }<small>{ "UTC" }</small></div>
                <div class="pace">
                    <div class="segmented" role="group" aria-label={ui.translate(Word::Pacing)}>
                        { axis(Word::Director, !analysis.is_linear, TimeAct::Director) }
                        { axis(Word::Fixed, analysis.is_linear, TimeAct::Fixed(1)) }
                    </div>
                    <span class="pace-why dim">{ ui.translate(if analysis.is_linear { Word::RealTime } else { Word::QuietFolded }) }</span>
                    if let Some(here) = here {
                        <span class="dim num">{ here }</span>
                    }
                </div>
            </div>
            <Timeline
                {ui}
                view={analysis.timeline(ui.lang, track)}
                charts={Rc::new(ChartsView::default())}
                acts={Word::LaneWhat}
                records={Word::NoLeader}
                {why}
                head={*head}
                {clock}
            />
        </footer>
    }
}

/// Renders the legend for the timeline's symbols.
pub(super) fn legend(ui: &Ui) -> Html {
    let signs = [
        (MarkKind::Fence, Word::SignFence),
        (MarkKind::BrokerRejoined, Word::SignBack),
        (MarkKind::Election, Word::SignElection),
        (MarkKind::Unclean, Word::SignUnclean),
        (MarkKind::IsrShrinks, Word::SignIsrShrinks),
        (MarkKind::IsrGrows, Word::SignIsrGrows),
    ];
    html! {
        <ul class="legend">
            { for signs.map(|(kind, word)| html! { <li class="legend-entry"><svg class="incident-sign" viewBox="-7 37 14 14" aria-hidden="true">{ mark_symbol(kind) }</svg>{ ui.translate(word) }</li> }) }
        </ul>
    }
}

/// Builds the timeline's labels and marks for a track that is `track` CSS pixels wide.
pub(super) fn timeline_view(lang: Lang, analysis: &Analysis, track: u32) -> TimelineView {
    let pixels = |count: u32| count * TIMELINE_WIDTH / track;
    let words =
        |words: &str| pixels(words.chars().map(|c| if c.is_ascii() { TWO_LETTERS_PX } else { TWO_LETTERS_PX * 2 }).sum::<u32>() / 2 + 6);
    let mut view = TimelineView { width_px: track, simulated_until: TIMELINE_WIDTH, ..TimelineView::default() };
    let starts: Vec<X> = analysis.events.iter().map(|event| analysis.x_at_time(event.times.0)).collect();
    let mut free = [0; 3];
    for (number, (event, &x)) in analysis.events.iter().zip(&starts).enumerate() {
        let end = starts.get(number + 1).copied().unwrap_or(TIMELINE_WIDTH);
        let time: Rc<str> = format_time_of_day(event.times.0).into();
        if x >= free[0] {
            free[0] = x + words(&time);
            view.ticks.push((x, time));
        }
        let title = text::event_title(lang, event);
        let gap = analysis.gaps.iter().find(|(from, ..)| *from >= x).map_or(TIMELINE_WIDTH, |(from, ..)| *from);
        if x >= free[1] && x + words(&title) <= if analysis.is_linear { end } else { gap.min(end) } {
            free[1] = x + words(&title);
            view.marks.push(Mark { x: x + pixels(5), kind: MarkKind::Title, label: Some(title.into()) });
        }
        let mut at = (x + pixels(10)).max(free[2]);
        for (kind, count) in marks(event) {
            if at + pixels(MARK_WIDTH_PX / 2) > end && at > x + pixels(10) {
                break;
            }
            view.marks.push(Mark { x: at.min(TIMELINE_WIDTH), kind, label: (count > 1).then(|| count.to_string().into()) });
            at += pixels(if count > 1 { MARK_WIDTH_PX } else { MARK_WIDTH_PX * 2 / 3 });
            free[2] = at;
        }
    }
    view.gaps = analysis
        .gaps
        .iter()
        .map(|(from, to, length)| {
            let length = format_duration_ms(*length, lang);
            Interval { from: *from, to: *to, label: if words(&length) <= to - from + pixels(10) { length.into() } else { Rc::default() } }
        })
        .collect();
    view.broker_downtimes = analysis
        .incident
        .brokers
        .keys()
        .map(|id| {
            let absences = analysis.report.absences.iter().filter(|absence| absence.broker == *id);
            absences.map(|absence| (analysis.x_at_time(absence.span.from), analysis.x_at_time(absence.span.to))).collect()
        })
        .collect();
    view.levels = levels(analysis);
    view
}

/// Returns the kinds of timeline marks that an event has, each with its count, most severe first.
fn marks(event: &IncidentEvent) -> Vec<(MarkKind, usize)> {
    let brokers = |is: &[BrokerEvent]| event.brokers.iter().filter(|(_, event, _)| is.contains(event)).count();
    let counts = &event.counts;
    let all = [
        (MarkKind::Unclean, counts.unclean),
        (MarkKind::Fence, brokers(&[BrokerEvent::Fenced, BrokerEvent::Stopping, BrokerEvent::Unregistered])),
        (MarkKind::BrokerRejoined, brokers(&[BrokerEvent::Active])),
        (MarkKind::Election, counts.elected),
        (MarkKind::IsrShrinks, counts.shrunk),
        (MarkKind::IsrGrows, counts.grown),
    ];
    all.into_iter().filter(|(_, count)| *count > 0).collect()
}

/// The number of leaderless partitions over time.
fn levels(analysis: &Analysis) -> Vec<ValueBar> {
    let mut changes: Vec<(i64, i64)> = Vec::new();
    for outage in &analysis.report.offline {
        let count = outage.partitions.len() as i64;
        changes.extend([(outage.span.from, count), (outage.span.to, -count)]);
    }
    changes.sort();
    let (mut now, mut steps): (i64, Vec<(i64, i64)>) = (0, Vec::new());
    for (time, change) in changes {
        now += change;
        steps.pop_if(|(last, _)| *last == time);
        steps.push((time, now));
    }
    let most = steps.iter().map(|(_, count)| *count).max().unwrap_or(1).max(1);
    let level = |pair: &[(i64, i64)]| {
        let (from, to, count) = (analysis.x_at_time(pair[0].0), analysis.x_at_time(pair[1].0), pair[0].1);
        (count > 0).then(|| ValueBar {
            from,
            to,
            share: (count * 100 / most) as u32,
            label: if to - from > 150 { count.to_string().into() } else { Rc::default() },
        })
    };
    steps.windows(2).filter_map(level).collect()
}
