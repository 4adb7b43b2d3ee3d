//! Renders the two sides of a comparison and the caption below them.

use super::side::SideView;
use crate::app::act::Selected;
use crate::app::stage::Stage;
use crate::app::stage::scene::Scene;
use crate::app::ui::{Ui, rich_with_tooltips};
use kafka_playground::text::{Rich, Word};
use std::rc::Rc;
use yew::prelude::*;

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct SideBySideView {
    /// If false, the two runs are stacked vertically.
    pub(super) is_side_by_side: bool,
    /// The caption: the latest difference and its cause.
    pub(super) caption: (Rich, Rich),
}

#[derive(PartialEq, Properties)]
pub(super) struct SideBySideProps {
    pub(super) ui: Ui,
    pub(super) view: Rc<SideBySideView>,
    pub(super) children: Children,
}

#[function_component]
pub(super) fn SideBySide(SideBySideProps { ui, view, children }: &SideBySideProps) -> Html {
    let (headline, because) = &view.caption;
    html! {
        <section class={classes!("side-by-side", (!view.is_side_by_side).then_some("is-stacked"))} aria-label={ui.translate(Word::TwoRuns)}>
            { for children.iter() }
            <div class="stage-foot">
                <p class="caption" data-caption="true">{ rich_with_tooltips(headline) }{ " " }<span class="caption-why">{ rich_with_tooltips(because) }</span></p>
                <ul class="legend">
                    <li class="legend-entry"><i class="side-by-side-sign is-only-here" />{ ui.translate(Word::OnlyHere) }</li>
                    <li class="legend-entry"><i class="side-by-side-sign is-different" />{ ui.translate(Word::Differs) }</li>
                    <li class="legend-entry"><i class="side-by-side-sign" />{ ui.translate(Word::SameInBoth) }</li>
                </ul>
            </div>
        </section>
    }
}

pub(super) fn render_side(ui: &Ui, scene: &Scene, side: &Rc<SideView>, selected: &Option<Selected>) -> Html {
    html! {
        <div class="side-by-side-side">
            <Stage
                {ui}
                view={&scene.view}
                layout={&scene.layout}
                selected={selected.clone()}
                side={side.clone()}
                canvas={&scene.canvas}
                probe={&scene.probe}
                on_size={&scene.on_size}
            />
        </div>
    }
}
