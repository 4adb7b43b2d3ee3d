//! Two timeline lanes that compare the record outcomes of a run and its twin. Only the differences are coloured.

use super::lanes::{percent, sign};
use super::read::{MarkKind, X, kind};
use kafka_playground::scene::measure::{Face, width};
use kafka_playground::scene::path::n;
use kafka_playground::scene::timeline::{Mark, PlacedMark, Timeline};
use kafka_playground::sim::Micros;
use kafka_playground::text::Word;
use std::rc::Rc;
use yew::prelude::*;

/// The outcome of a record, and whether it differs in the other run.
#[derive(Clone, Debug, PartialEq)]
struct Beat {
    x: X,
    kind: MarkKind,
    differs: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Beside {
    lanes: [Vec<Beat>; 2],
    /// The position and label of the first difference.
    first: Option<(X, Rc<str>)>,
}

/// Builds the lanes of both runs, on the axis of `own`.
pub(super) fn read(own: &Timeline, other: &Timeline, first: Option<(Micros, &'static str)>) -> Beside {
    let lane = |of: &Timeline, other: &Timeline| {
        let records = of.marks.iter().filter(|placed| matches!(placed.mark, Mark::Record { .. }));
        let is_there = |placed: &PlacedMark| other.marks.iter().any(|there| there.mark == placed.mark);
        records.map(|placed| Beat { x: own.axis.x(placed.at), kind: kind(&placed.mark), differs: !is_there(placed) }).collect()
    };
    Beside { lanes: [lane(own, other), lane(other, own)], first: first.map(|(at, words)| (own.axis.x(at), words.into())) }
}

pub(super) fn lanes(Beside { lanes, first }: &Beside) -> Html {
    let beat = |beat: &Beat| {
        let class = if beat.differs { "timeline-beat is-different" } else { "timeline-beat" };
        html! { <svg x={percent(beat.x)} overflow="visible"><g {class}>{ sign(beat.kind) }</g></svg> }
    };
    let [own, other] = lanes;
    html! {
        <>
            // The twin uses the records lane. The original run is drawn above it, in place of the brokers lane.
            <svg y="-19" overflow="visible">{ for own.iter().map(beat) }</svg>
            { for other.iter().map(beat) }
            if let Some((x, words)) = first {
                <svg x={percent(*x)} overflow="visible">
                    <path class="timeline-difference" d="M0 16v72" />
                    <g class="timeline-label timeline-difference-words">
                        <rect y="18" width={n(width(words, Face::Strong, 11.0) + 10.0)} height="15" />
                        <text x="5" y="29">{ &**words }</text>
                    </g>
                </svg>
            }
        </>
    }
}

/// The labels of the two lanes.
pub(super) const NAMES: [Word; 2] = [Word::RunA, Word::RunB];
