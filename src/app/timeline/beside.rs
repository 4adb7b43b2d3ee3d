//! Two timeline lanes that compare the record outcomes of a run and its twin. Only the differences are coloured.

use super::lanes::{format_percent, mark_symbol};
use super::read::{MarkKind, X, mark_kind};
use kafka_playground::scene::measure::{FontFace, estimate_text_width};
use kafka_playground::scene::path::svg_number;
use kafka_playground::scene::timeline::{PlacedMark, TimelineLayout, TimelineMark};
use kafka_playground::sim::Micros;
use kafka_playground::text::Word;
use std::rc::Rc;
use yew::prelude::*;

/// The outcome of a record, and whether it differs in the other run.
#[derive(Clone, Debug, PartialEq)]
struct RecordMark {
    x: X,
    kind: MarkKind,
    differs: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct TwinLanes {
    lanes: [Vec<RecordMark>; 2],
    /// The position and label of the first difference.
    first: Option<(X, Rc<str>)>,
}

/// Builds the record lanes for a run (`own`) and its twin (`other`). Both lanes use the time axis of `own`.
pub(super) fn read(own: &TimelineLayout, other: &TimelineLayout, first: Option<(Micros, &'static str)>) -> TwinLanes {
    let lane = |of: &TimelineLayout, other: &TimelineLayout| {
        let records = of.marks.iter().filter(|placed| matches!(placed.mark, TimelineMark::Record { .. }));
        let is_there = |placed: &PlacedMark| other.marks.iter().any(|there| there.mark == placed.mark);
        records
            .map(|placed| RecordMark { x: own.axis.x_at(placed.at), kind: mark_kind(&placed.mark), differs: !is_there(placed) })
            .collect()
    };
    TwinLanes { lanes: [lane(own, other), lane(other, own)], first: first.map(|(at, words)| (own.axis.x_at(at), words.into())) }
}

pub(super) fn render_lanes(TwinLanes { lanes, first }: &TwinLanes) -> Html {
    let beat = |beat: &RecordMark| {
        let class = if beat.differs { "timeline-beat is-different" } else { "timeline-beat" };
        html! { <svg x={format_percent(beat.x)} overflow="visible"><g {class}>{ mark_symbol(beat.kind) }</g></svg> }
    };
    let [own, other] = lanes;
    html! {
        <>
            // The twin uses the records lane. The original run is drawn above it, in place of the brokers lane.
            <svg y="-19" overflow="visible">{ for own.iter().map(beat) }</svg>
            { for other.iter().map(beat) }
            if let Some((x, words)) = first {
                <svg x={format_percent(*x)} overflow="visible">
                    <path class="timeline-difference" d="M0 16v72" />
                    <g class="timeline-label timeline-difference-words">
                        <rect y="18" width={svg_number(estimate_text_width(words, FontFace::Strong, 11.0) + 10.0)} height="15" />
                        <text x="5" y="29">{ &**words }</text>
                    </g>
                </svg>
            }
        </>
    }
}

/// The labels of the two lanes.
pub(super) const LANE_NAMES: [Word; 2] = [Word::RunA, Word::RunB];
