//! One side of the comparison: its title, the grid of brokers and partitions, and one row per client.

use crate::app::act::Selected;
use crate::app::stage::hit::HitTarget;
use crate::app::stage::input::GridCell;
use crate::app::stage::pieces::partition_name;
use crate::app::stage::producer_card::Outcomes;
use crate::app::stage::rows::BrokerGrid;
use crate::app::stage::{StageProps, lanes};
use crate::app::ui::{Ui, XHTML, aria_bool};
use kafka_playground::lab::comparison::Side;
use kafka_playground::scene::difference::SceneDifference;
use kafka_playground::scene::layout::{LayoutMode, Rect};
use kafka_playground::scene::path::svg_number;
use kafka_playground::scene::view::{ConsumerView, ProducerView};
use kafka_playground::text::twin::side_letter;
use kafka_playground::text::{PieceStyle, Rich, Word};
use std::rc::Rc;
use yew::prelude::*;

/// Which run a side shows, and how it differs from the other run.
#[derive(Debug, PartialEq)]
pub(crate) struct SideView {
    pub(crate) side: Side,
    /// The setting that distinguishes this run from the other.
    pub(crate) title: Rich,
    pub(super) differs: Rc<SceneDifference>,
}

/// The side's accessible name.
pub(in crate::app::stage) fn side_name(SideView { side, title, .. }: &SideView) -> String {
    format!("{}: {}", side_letter(*side), title.text())
}

pub(in crate::app::stage) fn render_side(props: &StageProps, side: &SideView, tab_stop: GridCell) -> Html {
    let StageProps { ui, view, layout, selected, .. } = props;
    let differs = &*side.differs;
    let x = layout.rack.x;
    html! {
        <>
            <g aria-hidden="true">
                <circle class="side-by-side-letter" cx={svg_number(x + 10.0)} cy="13" r="10" />
                <text class="side-by-side-letter-text text-12 strong" text-anchor="middle" x={svg_number(x + 10.0)} y="17.2">{ side_letter(side.side) }</text>
                <text class="text-12" x={svg_number(x + 28.0)} y="17.2">
                    for piece in &side.title.0 {
                        <tspan class={if piece.kind == PieceStyle::Code { "mono strong" } else { "dim" }}>{ &piece.text }{ &piece.tail }</tspan>
                    }
                </text>
            </g>
            { lanes(props) }
            { BrokerGrid { ui, view, layout, selected, tab_stop, first_row_and_column: (0, 0), differences: Some(differs) }.draw() }
            if layout.mode == LayoutMode::Half {
                for (producer, at) in view.producers.iter().zip(&layout.producers) {
                    { producer_line(ui, producer, *at, *selected == Some(Selected::Producer(producer.node)), differs) }
                }
                for (at, consumer) in view.consumers().enumerate() {
                    if let Some(at) = layout.consumer(at) {
                        { consumer_line(ui, consumer, at, *selected == Some(Selected::Consumer(consumer.node)), differs) }
                    }
                }
            }
        </>
    }
}

/// Renders a producer's row, with the outcomes of its latest records.
fn producer_line(ui: &Ui, view: &ProducerView, at: Rect, is_selected: bool, differs: &SceneDifference) -> Html {
    let (thing, hit) = (Selected::Producer(view.node), HitTarget::Producer(view.node));
    line(
        ui,
        at,
        (&view.name, thing, hit),
        (is_selected, view.up),
        html! { <Outcomes {ui} list={view.outcomes.clone()} room=2 differs={differs.sent_records.clone()} /> },
    )
}

/// Renders a consumer's row, with its position in each partition.
fn consumer_line(ui: &Ui, view: &ConsumerView, at: Rect, is_selected: bool, differs: &SceneDifference) -> Html {
    let next = html! {
        <>
            <span class="dim">{ ui.translate(if view.positions.is_empty() { Word::NoPartition } else { Word::Next }) }</span>
            for position in &view.positions {
                <span class="side-by-side-next">
                    { partition_name(&position.partition, "") }
                    <span class={classes!("num", differs.positions.contains(&(view.node, position.partition.clone())).then_some("is-different"))}>
                        { position.next.map_or_else(|| "–".to_owned(), |next| next.to_string()) }
                    </span>
                </span>
            }
        </>
    };
    line(ui, at, (&view.name, Selected::Consumer(view.node), HitTarget::Consumer(view.node)), (is_selected, view.up), next)
}

fn line(ui: &Ui, at: Rect, (name, thing, hit): (&Rc<str>, Selected, HitTarget), (is_selected, is_up): (bool, bool), says: Html) -> Html {
    html! {
        <foreignObject x={svg_number(at.x)} y={svg_number(at.y)} width={svg_number(at.w)} height={svg_number(at.h)}>
            <div
                xmlns={XHTML}
                class={classes!("client-card", "side-by-side-client", is_selected.then_some("is-selected"), (!is_up).then_some("is-off"))}
                data-hit={hit.to_string()}
            >
                <button type="button" class="client-name" aria-pressed={aria_bool(is_selected)} onclick={ui.select_callback(thing, is_selected)}>{ &**name }</button>
                { says }
            </div>
        </foreignObject>
    }
}
