//! Dashed rings around the nodes that may fail in a search. Clicking a ring excludes its node.

use super::targets::bounds;
use crate::app::act::{Act, SearchAct};
use crate::app::ui::Ui;
use kafka_playground::question::SceneObject;
use kafka_playground::scene::compose::NodeIndex;
use kafka_playground::scene::layout::{Endpoint, Layout, Zoom};
use kafka_playground::scene::path::svg_number;
use kafka_playground::scene::view::ClusterView;
use kafka_playground::sim::NodeId;
use std::rc::Rc;
use yew::prelude::*;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct CandidateRing {
    pub(crate) node: NodeId,
    pub(crate) name: Rc<str>,
    pub(crate) is_excluded: bool,
}

/// Renders the rings. They are hidden from screen readers, because the search form offers the same choices.
pub(crate) fn render_rings(ui: &Ui, view: &ClusterView, layout: &Layout, node_index: &NodeIndex, rings: &[CandidateRing]) -> Html {
    let ring = |CandidateRing { node, name, is_excluded: is_spared }: &CandidateRing| {
        let (at, power) = (bounds(view, layout, node_index, &SceneObject::Node(*node), None)?, layout.row_geometry.power);
        let (x, y, radius) = match node_index.endpoint(*node)? {
            Endpoint::Broker(_) if layout.zoom <= Zoom::Bars && power.w > 0.0 => (at.x + power.middle_x(), at.y + power.middle_y(), 20.0),
            Endpoint::Broker(_) => (at.x, at.middle_y(), (at.h / 2.0).min(12.0)),
            _ => (at.right() - 2.0, at.y + 2.0, 12.0),
        };
        let act = Act::Search(SearchAct::ToggleExcluded(name.clone()));
        let onclick = ui.filter_callback(move |event: MouseEvent| {
            event.stop_propagation();
            Some(act.clone())
        });
        let class = classes!("fault-ring", is_spared.then_some("is-spared"));
        Some(html! { <circle {class} data-ring={name.clone()} cx={svg_number(x)} cy={svg_number(y)} r={svg_number(radius)} {onclick} /> })
    };
    html! { <g aria-hidden="true">{ for rings.iter().filter_map(ring) }</g> }
}
