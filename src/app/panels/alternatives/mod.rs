//! The "Change one thing" panel's state: simulates twins of the run, each with one change, spread over many frames.

mod comparison;
mod view;

use crate::app::act::RailPage;
use crate::app::browser::frames::run_within_budget;
use crate::app::run_view::RunView;
use crate::app::screen::Screen;
use crate::app::ui::{Ui, format_run_time, set_if_changed};
use comparison::Comparison;
use kafka_playground::lab::alternatives::Alternatives;
use kafka_playground::text::twin::group_alternatives;
use std::rc::Rc;
pub(super) use view::open_button;
use view::{AlternativesPanel, AlternativesView};
use yew::{Html, html};

/// How many steps the twins simulate between two checks of the frame's time budget.
const STEPS_PER_SLICE: usize = 500;

#[derive(Default)]
pub(crate) struct AlternativesState {
    all: Option<Alternatives>,
    view: Rc<AlternativesView>,
}

impl AlternativesState {
    /// Simulates twins for one frame's time budget. Returns true if there was work left.
    pub(crate) fn advance(&mut self, screen: &Screen) -> bool {
        if screen.open.page != RailPage::Alternatives {
            self.all = None;
            return false;
        }
        if screen.run.side_by_side.change().is_some() {
            return false;
        }
        let player = &screen.run.session.borrow().player;
        let lab = &player.lab;
        // During playback, keep the existing results. Recompute them for the new playhead position only when paused.
        let is_other =
            |all: &mut Alternatives| !player.playing && (all.run().now(), all.run().commands().len()) != (lab.now(), lab.applied_count());
        if screen.run.has_moved || self.all.as_mut().is_some_and(is_other) {
            self.all = None;
        }
        let all = self.all.get_or_insert_with(|| Alternatives::new(lab));
        run_within_budget(|| all.advance(STEPS_PER_SLICE))
    }

    pub(crate) fn refresh(&mut self, screen: &mut Screen) {
        if screen.run.has_moved && screen.run.side_by_side.is_open() {
            screen.announce(screen.run.side_by_side.caption_text());
        }
        let Some(all) = &self.all else { return };
        let view = AlternativesView {
            at: format_run_time(all.run().now()).into(),
            outcome: all.metrics().clone(),
            rows: group_alternatives(screen.ui.lang, &all.rows),
            is_stale: all.run().now() != screen.run.session.borrow().player.lab.now(),
            is_in_past: screen.run.session.borrow().player.lab.is_in_past(),
        };
        set_if_changed(&mut self.view, view);
    }

    /// Renders the list of alternatives, or the comparison if a twin is shown side by side.
    pub(crate) fn view(&self, ui: &Ui, run: &RunView) -> Html {
        match run.side_by_side.change() {
            Some(_) => html! { <Comparison {ui} view={&run.side_by_side.comparison} /> },
            None => html! { <AlternativesPanel {ui} view={&self.view} /> },
        }
    }
}
