//! Helpers for the basic SVG elements of a figure.

use super::layout::Rect;
use kafka_playground::scene::path::{Point, n};
use kafka_playground::story::picture::RecordKey;
use yew::prelude::*;

pub(super) fn rect(class: &'static str, area: Rect, radius: f64) -> Html {
    html! { <rect {class} x={n(area.x)} y={n(area.y)} width={n(area.width)} height={n(area.height)} rx={n(radius)} /> }
}

pub(super) fn circle(class: &'static str, center: Point, radius: f64) -> Html {
    html! { <circle {class} cx={n(center.x)} cy={n(center.y)} r={n(radius)} /> }
}

pub(super) fn path(class: &'static str, d: String) -> Html {
    html! { <path {class} {d} /> }
}

/// A line of text, vertically centred on `y`.
pub(super) fn text(class: &'static str, x: f64, y: f64, size: f64, content: impl Into<Html>) -> Html {
    html! { <text {class} x={n(x)} y={n(y + size * 0.35)} font-size={n(size)}>{ content.into() }</text> }
}

pub(super) fn cross(center: Point, radius: f64) -> Html {
    let (corner, side) = (Point::new(center.x - radius, center.y - radius), n(2.0 * radius));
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

/// The check mark that represents an ack.
pub(super) fn tick(center: Point) -> Html {
    let d = format!("M{}l2.5 2.8 4.5-5.5", Point::new(center.x - 3.5, center.y));
    html! { <g class="tick">{ rect("body", Rect::around(center, 15.0, 15.0), 3.0) }<path {d} /></g> }
}

/// Embeds HTML controls in an area of the SVG drawing, so that they scale with it.
pub(super) fn embed(area: Rect, content: Html) -> Html {
    html! {
        <foreignObject x={n(area.x)} y={n(area.y)} width={n(area.width)} height={n(area.height)}>
            <div xmlns="http://www.w3.org/1999/xhtml" class="inset">{ content }</div>
        </foreignObject>
    }
}
