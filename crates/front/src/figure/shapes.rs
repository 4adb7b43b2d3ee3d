//! Helpers for the basic SVG elements of a figure.

use super::layout::Rect;
use kafka_playground::scene::path::{Point, svg_number};
use kafka_playground::story::picture::RecordKey;
use yew::prelude::*;

pub(super) fn rect(class: &'static str, area: Rect, radius: f64) -> Html {
    html! { <rect {class} x={svg_number(area.x)} y={svg_number(area.y)} width={svg_number(area.width)} height={svg_number(area.height)} rx={svg_number(radius)} /> }
}

pub(super) fn circle(class: &'static str, center: Point, radius: f64) -> Html {
    html! { <circle {class} cx={svg_number(center.x)} cy={svg_number(center.y)} r={svg_number(radius)} /> }
}

pub(super) fn path(class: &'static str, d: String) -> Html {
    html! { <path {class} {d} /> }
}

/// A line of text, vertically centred on `y`.
pub(super) fn text(class: &'static str, x: f64, y: f64, size: f64, content: impl Into<Html>) -> Html {
    html! { <text {class} x={svg_number(x)} y={svg_number(y + size * 0.35)} font-size={svg_number(size)}>{ content.into() }</text> }
}

pub(super) fn cross(center: Point, radius: f64) -> Html {
    let (corner, side) = (Point::new(center.x - radius, center.y - radius), svg_number(2.0 * radius));
    path("cross", format!("M{corner}l{side} {side}m0 -{side}l-{side} {side}"))
}

/// A record, styled by `class` and labelled with its key if it has one. The font shrinks to fit a long key.
pub(super) fn record(class: &'static str, area: Rect, radius: f64, key: &RecordKey) -> Html {
    let label = key.as_deref().map(|key| {
        let size = (area.height * 0.62).min(15.0).min(area.width * 1.5 / key.chars().count().max(1) as f64);
        text("key", area.center().x, area.center().y - 0.5, size, key)
    });
    html! { <g {class}>{ rect("body", area, radius) }{ for label }</g> }
}

/// Draws the check mark that represents an acknowledgement.
pub(super) fn check_mark(center: Point) -> Html {
    let d = format!("M{}l2.5 2.8 4.5-5.5", Point::new(center.x - 3.5, center.y));
    html! { <g class="tick">{ rect("body", Rect::around(center, 15.0, 15.0), 3.0) }<path {d} /></g> }
}

/// Embeds HTML controls in an area of the SVG drawing, so that they scale with it.
pub(super) fn embed(area: Rect, content: Html) -> Html {
    html! {
        <foreignObject x={svg_number(area.x)} y={svg_number(area.y)} width={svg_number(area.width)} height={svg_number(area.height)}>
            <div xmlns="http://www.w3.org/1999/xhtml" class="inset">{ content }</div>
        </foreignObject>
    }
}
