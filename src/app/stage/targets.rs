//! Dashed frames around the items on the scene that the user can click to answer a question.

use crate::app::act::{Act, QuestionAct};
use crate::app::ui::Ui;
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::question::SceneObject;
use kafka_playground::scene::compose::NodeIndex;
use kafka_playground::scene::layout::{Endpoint, Layout, Rect, Zoom};
use kafka_playground::scene::path::svg_number;
use kafka_playground::scene::view::ClusterView;
use yew::prelude::*;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct AnswerTargets {
    /// The answer options that are items on the scene, each with its option index.
    pub(crate) options: Vec<(usize, SceneObject)>,
    /// The partition that the question is about. If an option is a broker, the frame surrounds only that broker's replica of this
    /// partition.
    pub(crate) partition: Option<TopicPartition>,
}

/// Renders the frames. They are hidden from screen readers, because the buttons below the scene offer the same choices.
pub(crate) fn render_answer_targets(ui: &Ui, view: &ClusterView, layout: &Layout, node_index: &NodeIndex, targets: &AnswerTargets) -> Html {
    let frame = |(option, thing): &(usize, SceneObject)| {
        let at = bounds(view, layout, node_index, thing, targets.partition.as_ref())?;
        let act = Act::Questions(QuestionAct::Guess(*option));
        let onclick = ui.filter_callback(move |event: MouseEvent| {
            event.stop_propagation();
            Some(act.clone())
        });
        let (x, y) = (at.right() - 15.0, at.bottom() - 15.0);
        Some(html! {
            <g class="target" data-target="true" {onclick}>
                <rect x={svg_number(at.x)} y={svg_number(at.y)} width={svg_number(at.w)} height={svg_number(at.h)} rx="6" />
                <circle cx={svg_number(x)} cy={svg_number(y)} r="9" />
                <text class="text-12 strong" text-anchor="middle" x={svg_number(x)} y={svg_number(y + 4.2)}>{ "?" }</text>
            </g>
        })
    };
    html! { <g aria-hidden="true">{ for targets.options.iter().filter_map(frame) }</g> }
}

/// An item's bounding box on the scene. If the item is a broker and `about` names a partition, the box covers only the broker's replica of
/// that partition.
pub(super) fn bounds(
    view: &ClusterView,
    layout: &Layout,
    node_index: &NodeIndex,
    thing: &SceneObject,
    about: Option<&TopicPartition>,
) -> Option<Rect> {
    let lane = |partition: &TopicPartition| layout.columns.get(node_index.column(partition)?).map(|column| column.lane);
    match thing {
        SceneObject::Node(node) => match node_index.endpoint(*node)? {
            Endpoint::Broker(row) => {
                let row = *layout.rows.get(row)?;
                let lane = about.and_then(lane).filter(|_| layout.zoom <= Zoom::Bars);
                let (inset, height) = layout.row_geometry.strip;
                Some(lane.map_or(row, |lane| Rect::new(lane.x - 1.5, row.y + inset, lane.w + 3.0, height)))
            }
            Endpoint::Controller(at) => layout.controllers.get(at).copied(),
            Endpoint::Producer(at) => layout.producers.get(at).copied(),
            Endpoint::Outside(at) => layout.outside.get(at).copied(),
            Endpoint::Consumer(at) => layout.groups.iter().flat_map(|group| &group.members).nth(at).copied(),
            Endpoint::Admin => None,
        },
        SceneObject::Partition(partition) | SceneObject::Record(partition, _) => lane(partition),
        SceneObject::Group(name) => layout.groups.get(view.groups.iter().position(|group| group.name == *name)?).map(|group| group.rect),
        SceneObject::Topic(_) => None,
    }
}
