//! Positions the diagram's labels so that they do not overlap. There are labels for causal chain steps, ignored messages and leader bars.

use super::view::{DiagramProps, Projection, endpoints, number_positions};
use kafka_playground::scene::measure::{FontFace, estimate_text_width, truncate_to_width, wrap_to_width};
use kafka_playground::scene::path::svg_number;
use kafka_playground::scene::space_time::MessageLine;
use kafka_playground::text::space_time as say;
use yew::prelude::*;

/// The maximum distance between a label and its event on phones. A label that can't be placed this close is omitted.
const MAX_LABEL_OFFSET_PX: f64 = 40.0;

struct Label {
    /// The label's position on the timeline's axis.
    at: f64,
    lane: usize,
    text: String,
}

pub(super) fn render_labels(props: &DiagramProps, plane: Projection) -> Html {
    let DiagramProps { ui, shown, axis, .. } = props;
    let run = &shown.run;
    let told = run.moments.iter().zip(&shown.step_labels).filter_map(|(place, words)| {
        let (place, words) = (place.as_ref()?, words.as_ref()?);
        Some(Label { at: f64::from(axis.x_at(place.at)), lane: place.lane, text: words.text() })
    });
    let ignored = run.lines.iter().filter(|line| !line.is_cause).filter_map(|line| {
        let text = say::explain_ignored_records(ui.lang, line.ignored?, &run.lanes[line.lanes.1].name);
        Some(Label { at: f64::from(axis.x_at(line.seen_at)), lane: line.lanes.1, text })
    });
    let labels = told.chain(ignored);
    if !plane.is_down {
        let mut taken = Vec::new();
        return labels.filter_map(|label| place_below_lane(&label, plane, plane.to_pixels(f64::from(props.end)), &mut taken)).collect();
    }
    let number = |(at, lane, moved): (f64, f64, f64)| {
        let middle = plane.to_pixels(at) + moved;
        (column(lane as usize, plane), middle - 9.0, middle + 9.0)
    };
    let mut taken: Vec<_> = number_positions(run, plane, axis).into_iter().flatten().map(number).collect();
    labels.filter_map(|label| place_beside_lane(&label, plane, &mut taken)).collect()
}

/// The space used by labels placed so far, as (row or column index, start, end) in CSS pixels.
type OccupiedRanges = Vec<(usize, f64, f64)>;

/// Places a label in one of the two rows below its lane, ending before the diagram's edge at `right`. Returns `None` if neither row has
/// space.
fn place_below_lane(label: &Label, plane: Projection, right: f64, taken: &mut OccupiedRanges) -> Option<Html> {
    let (moment, room) = (plane.to_pixels(label.at), estimate_text_width(&label.text, FontFace::Sans, 11.0) + 8.0);
    let from = moment.min(right - room).max(0.0);
    let to = from + room;
    let is_free = |row: &usize| !taken.iter().any(|(other, start, end)| other == row && *start < to && from < *end);
    let row = [2 * label.lane, 2 * label.lane + 1].into_iter().find(is_free)?;
    taken.push((row, from, to));
    let y = if row % 2 == 0 { "22" } else { "37" };
    Some(plane.place_at(
        label.at,
        label.lane as f64,
        html! { <text class="text-11" x={svg_number(from - moment + 2.0)} {y}>{ &label.text }</text> },
    ))
}

/// The index of the column that holds a lane's labels. Each lane uses the column to its right, but the last lane uses the column to its
/// left.
fn column(lane: usize, plane: Projection) -> usize {
    lane.min(plane.lanes.saturating_sub(2))
}

/// On phones, places a label in the column beside its lane, wrapped into several lines.
fn place_beside_lane(label: &Label, plane: Projection, taken: &mut OccupiedRanges) -> Option<Html> {
    const LINE_HEIGHT_PX: f64 = 12.0;
    let column = column(label.lane, plane);
    let room = plane.lane_spacing() - 16.0;
    let lines = wrap_to_width(&label.text, FontFace::Sans, 10.0, room);
    let (moment, height) = (plane.to_pixels(label.at), LINE_HEIGHT_PX * lines.len() as f64 + 2.0);
    let mut from = moment;
    while let Some((.., end)) = taken.iter().find(|(other, start, end)| *other == column && *start < from + height && from < *end) {
        from = *end;
    }
    if from - moment > MAX_LABEL_OFFSET_PX {
        return None;
    }
    taken.push((column, from, from + height));
    let (x, anchor) = if column < label.lane { ("-7", "end") } else { ("7", "start") };
    let line = |(at, line): (usize, String)| {
        let y = svg_number(from - moment + LINE_HEIGHT_PX * (at + 1) as f64 - 2.0);
        html! { <text class="text-10" {x} {y} text-anchor={anchor}>{ truncate_to_width(&line, FontFace::Sans, 10.0, room) }</text> }
    };
    Some(plane.place_at(label.at, label.lane as f64, lines.into_iter().enumerate().map(line).collect()))
}

/// Returns the x coordinate of a leader's label. The label starts where the leader's bar starts, but moves right to avoid the message lines
/// of the causal chain.
pub(super) fn leader_label_x(props: &DiagramProps, plane: Projection, lane: usize, from: f64, room: f64) -> f64 {
    // The label's height is a quarter of the distance between two lanes.
    let band = [lane as f64 - 0.25, lane as f64];
    let crossing = |line: &MessageLine| {
        let [start, end] = endpoints(&props.axis, line);
        let [first, last] = band.map(|at| ((at - start.1) / (end.1 - start.1)).clamp(0.0, 1.0));
        let [first, last] = [first.min(last), first.max(last)].map(|share| plane.to_pixels(start.0 + (end.0 - start.0) * share));
        (first < last).then_some((first, last))
    };
    let mut crossings: Vec<_> = props.shown.run.lines.iter().filter(|line| line.is_cause).filter_map(crossing).collect();
    crossings.sort_by(|one, other| one.0.total_cmp(&other.0));
    crossings.into_iter().fold(from, |at, (first, last)| if first < at + room && at < last { last } else { at })
}
