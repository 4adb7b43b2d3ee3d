//! Two lanes for a run and the one beside it: what became of their records. Only what differs has colour.

use super::lanes::{percent, sign};
use super::read::{MarkKind, X, kind};
use kafka_playground::scene::measure::{Face, width};
use kafka_playground::scene::path::n;
use kafka_playground::scene::timeline::{Mark, PlacedMark, Timeline};
use kafka_playground::sim::Micros;
use kafka_playground::text::Word;
use std::rc::Rc;
use yew::prelude::*;

/// What became of a record, and whether that differs from the other run.
#[derive(Clone, Debug, PartialEq)]
struct Beat {
    x: X,
    kind: MarkKind,
    differs: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Beside {
    lanes: [Vec<Beat>; 2],
    /// The first difference, with its words.
    first: Option<(X, Rc<str>)>,
}

/// Both runs on the axis of the first.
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
            // The records' lane, and one above it in the place of the brokers.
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

/// What the two lanes are called.
pub(super) const NAMES: [Word; 2] = [Word::RunA, Word::RunB];
