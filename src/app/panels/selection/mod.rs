//! The panel for the selected item, with one submodule for each kind of item.

pub(crate) mod broker;
mod client;
mod config;
pub(crate) mod configure;
pub(crate) mod controller;
mod faults;
mod group;
mod link;
pub(crate) mod link_faults;
mod message;
pub(crate) mod names;
mod outside;
pub(crate) mod partition;
mod pieces;
mod record;
mod topic;
mod view;

use crate::app::act::RailPage;
use crate::app::panels::forms::{self, FormsView};
use crate::app::screen::Screen;
use crate::app::ui::set_if_changed;
use kafka_playground::scene::summary::ImpactTracker;
use std::rc::Rc;
use view::{Selection, SelectionView};
use yew::{Html, html};

#[derive(Default)]
pub(crate) struct SelectionState {
    view: Rc<SelectionView>,
    /// Tracks how the whole run has affected each client.
    account: ImpactTracker,
    /// The cluster data shared by all forms on the page.
    pub(crate) forms: Rc<FormsView>,
}

impl SelectionState {
    pub(crate) fn refresh(&mut self, screen: &Screen) {
        let Screen { ui, open, run, .. } = screen;
        let (player, cluster) = (&run.session.borrow().player, &run.scene.view);
        if open.page == RailPage::Selection {
            let twin = run.side_by_side.selected_twin();
            let (lab, cluster) = twin.unwrap_or((&player.lab, cluster));
            let read = view::read(ui.lang, lab, cluster, run.selected.as_ref(), run.inside.opened(), &mut self.account);
            set_if_changed(&mut self.view, if twin.is_some() { read.without_actions() } else { read });
        }
        if open.has_send_form || matches!(open.page, RailPage::Selection | RailPage::Add) {
            set_if_changed(&mut self.forms, forms::build_forms_view(player.lab.world(), cluster));
        }
    }

    /// Renders the panel.
    pub(crate) fn view(&self, Screen { ui, run, .. }: &Screen) -> Html {
        let (ui, side) = (run.side_by_side.selection_ui(ui), run.side_by_side.selected_side().cloned());
        html! { <Selection {ui} {side} view={&self.view} why={&run.why.lines} forms={&self.forms} /> }
    }
}
