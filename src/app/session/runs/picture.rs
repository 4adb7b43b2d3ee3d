//! A thumbnail of a run's timeline for the list of runs.

use kafka_playground::lab::Lab;
use kafka_playground::saved::RunThumbnail;
use kafka_playground::scene::timeline::{self, TimelineBuilder, TimelineInput, TimelineLayout, TimelineMark};
use kafka_playground::sim::Micros;
use yew::prelude::*;

/// The thumbnail's width in CSS pixels.
const WIDTH: u32 = 284;
const HEIGHT: u32 = 14;
/// The minimum distance between marks of the same kind. Closer marks would overlap.
const MIN_MARK_DISTANCE_PX: u32 = 3;

/// Builds the thumbnail of a whole run, starting at instant `from`.
pub(super) fn of_run(lab: &Lab, from: Micros) -> RunThumbnail {
    let mut chronicle = TimelineBuilder::default();
    chronicle.catch_up(lab.first_facts(usize::MAX));
    let brokers: Vec<i32> = lab.world().brokers.keys().copied().collect();
    let input = TimelineInput { lab, commands: lab.commands().len(), brokers: &brokers, end_at: lab.end_at(), close_up: None };
    of_timeline(&chronicle.layout(&input), from)
}

/// Builds the thumbnail of a timeline, starting at instant `from`.
pub(super) fn of_timeline(timeline: &TimelineLayout, from: Micros) -> RunThumbnail {
    let place = |x: u32| x * WIDTH / timeline::TIMELINE_WIDTH;
    let (from, end) = (timeline.axis.x_at(from), place(timeline.end));
    let mut picture = RunThumbnail { line: format!("M{} 7H{end}", place(from)), end: format!("M{end} 0v14"), ..RunThumbnail::default() };
    for down in timeline.brokers.iter().flat_map(|(_, downs)| downs).filter(|down| down.x.1 > from) {
        picture.downs += &format!("M{} 7H{}", place(down.x.0.max(from)), place(down.x.1));
    }
    let mut free_from = [0; 4];
    for placed in timeline.marks.iter().filter(|placed| placed.x >= from) {
        let (kind, path, shape) = match &placed.mark {
            TimelineMark::Command { .. } => (0, &mut picture.acts, "v11.5v-11.5h7l-2 2.5 2 2.5h-7"),
            TimelineMark::Election => (1, &mut picture.elections, "m0 1l4.5 4.5-4.5 4.5-4.5-4.5z"),
            TimelineMark::Record { lost: true, .. } | TimelineMark::Record { failed: true, .. } => {
                (2, &mut picture.losses, "m-3.5 2l7 7m0-7l-7 7")
            }
            TimelineMark::Record { .. } => (3, &mut picture.records, "m0 1h2.5v9h-2.5z"),
            _ => continue,
        };
        let x = place(placed.x);
        if x >= free_from[kind] {
            free_from[kind] = x + MIN_MARK_DISTANCE_PX;
            *path += &format!("M{x} 1.5{shape}");
        }
    }
    picture
}

pub(super) fn view(picture: &RunThumbnail) -> Html {
    let paths = [
        ("timeline-broker", &picture.line),
        ("timeline-broker is-down", &picture.downs),
        ("mark-record", &picture.records),
        ("mark-election", &picture.elections),
        ("mark-lost", &picture.losses),
        ("mark-flag", &picture.acts),
        ("playhead-line", &picture.end),
    ];
    html! {
        <svg class="run-picture" viewBox={format!("0 0 {WIDTH} {HEIGHT}")} preserveAspectRatio="xMinYMid meet" aria-hidden="true">
            for (class, data) in paths.into_iter().filter(|(_, data)| !data.is_empty()) {
                <path {class} d={data.clone()} />
            }
        </svg>
    }
}
