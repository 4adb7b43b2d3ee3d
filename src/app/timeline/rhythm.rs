//! Two timeline lanes for a run's report. One marks acknowledgements and the other marks reads. Each stall is drawn as a bar.

use super::lanes::format_percent;
use super::read::{Interval, X};
use kafka_playground::judge::{ActivityTimeline, ClientImpactReport, ClientWait};
use kafka_playground::scene::measure::{FontFace, estimate_text_width};
use kafka_playground::scene::timeline::{TIMELINE_WIDTH, TimeAxis};
use kafka_playground::text::Lang;
use kafka_playground::text::report::describe_stall;
use yew::prelude::*;

/// The font size of the labels in the bars.
const FONT_SIZE_PX: f64 = 11.0;

#[derive(Clone, Debug, PartialEq)]
struct ActivityLane {
    beats: Vec<X>,
    stalls: Vec<Interval>,
}

/// Two timeline lanes: the times at which records were acknowledged, and the times at which they were read.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ActivityLanes([ActivityLane; 2]);

/// Builds both lanes from a report. `track` is the timeline's width in CSS pixels.
pub(crate) fn build_activity_lanes(lang: Lang, report: &ClientImpactReport, axis: &TimeAxis, track: u32) -> ActivityLanes {
    let beats = |lane: &ActivityTimeline, is_ack: bool| {
        let mut beats: Vec<X> = lane.event_times.iter().map(|at| axis.x_at(*at)).collect();
        // Drop marks that are less than 5 pixels after the previous one.
        let apart = 5 * TIMELINE_WIDTH / track.max(1);
        beats.dedup_by(|next, before| *next < *before + apart);
        let stall = |wait: &ClientWait| {
            let (from, to) = (axis.x_at(wait.from), axis.x_at(wait.to));
            let words = describe_stall(lang, wait, is_ack);
            let has_room =
                f64::from((to - from) * track / TIMELINE_WIDTH) >= estimate_text_width(&words, FontFace::Sans, FONT_SIZE_PX) + 10.0;
            Interval { from, to, label: if has_room { words.into() } else { "".into() } }
        };
        ActivityLane { beats, stalls: lane.stalls.iter().map(stall).collect() }
    };
    ActivityLanes([beats(&report.acks, true), beats(&report.reads, false)])
}

pub(super) fn render_lanes(ActivityLanes(lanes): &ActivityLanes) -> Html {
    // The two lanes replace the cluster lane and the records lane.
    let lane = |(beats, y): (&ActivityLane, u32)| {
        let beat = |x: &X| html! { <svg x={format_percent(*x)} overflow="visible"><rect class="mark-record" x="-1.5" y={y.to_string()} width="3" height="11" rx="1" /></svg> };
        let stall = |stall: &Interval| {
            html! {
                <>
                    <rect class="timeline-leaderless" x={format_percent(stall.from)} y={y.to_string()} width={format_percent(stall.to - stall.from)} height="11" rx="2" />
                    <svg x={format_percent(stall.from)} overflow="visible">
                        <text class="timeline-label is-leaderless" x="5" y={(y + 9).to_string()}>{ &*stall.label }</text>
                    </svg>
                </>
            }
        };
        html! { <>{ for beats.beats.iter().map(beat) }{ for beats.stalls.iter().map(stall) }</> }
    };
    lanes.iter().zip([38, 75]).map(lane).collect()
}
