//! The scene overlay for one row of the "What if" table. It frames the failing brokers and shows the simulated impact below each partition.

use crate::app::ui::Ui;
use kafka_playground::scene::layout::{Layout, LayoutMode, Zoom};
use kafka_playground::scene::measure::{FontFace, truncate_to_width};
use kafka_playground::scene::path::svg_number;
use kafka_playground::scene::view::ClusterView;
use kafka_playground::text::Word;
use yew::prelude::*;

/// The brokers that would fail, and the impact on each partition.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct WhatIfOverlay {
    pub(crate) brokers: Vec<i32>,
    /// The label of each partition that is hurt, in the order of the scene's columns.
    pub(crate) impacts: Vec<String>,
}

pub(crate) fn what_if_overlay(ui: &Ui, view: &ClusterView, layout: &Layout, supposed: &WhatIfOverlay) -> Html {
    let failing = view.brokers.iter().zip(&layout.rows).filter(|(broker, _)| supposed.brokers.contains(&broker.id));
    // At coarser zoom levels the overlay's tag would cover names. On a phone it is redundant, because the open tab says "What if".
    let has_tag = layout.zoom <= Zoom::Bars && layout.mode != LayoutMode::Narrow;
    // Place the labels between the last row and the elements below the grid.
    let y = svg_number(layout.rack.bottom() + 13.0);
    let fates = layout.columns.iter().zip(&supposed.impacts).map(|(column, impact)| {
        let (lane, room) = (column.lane, column.lane.w - 4.0);
        html! {
            <text class="text-11 bad" x={svg_number(lane.x + 4.0)} y={y.clone()}>
                { truncate_to_width(impact, FontFace::Strong, 11.0, room) }
            </text>
        }
    });
    html! {
        <g class="supposed" pointer-events="none">
            for (_, row) in failing {
                <rect class="supposed-broker" x={svg_number(row.x - 4.0)} y={svg_number(row.y - 4.0)} width={svg_number(row.w + 8.0)} height={svg_number(row.h + 8.0)} rx="10" />
                if has_tag {
                    <g class="supposed-tag">
                        <rect x={svg_number(row.x + 18.0)} y={svg_number(row.y - 13.0)} width="56" height="18" rx="4" />
                        <text class="text-11" text-anchor="middle" x={svg_number(row.x + 46.0)} y={svg_number(row.y)}>{ ui.translate(Word::WhatIfTag) }</text>
                    </g>
                }
            }
            if layout.zoom <= Zoom::Bars {
                { for fates }
            }
        </g>
    }
}
