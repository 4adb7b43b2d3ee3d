//! The screen's state apart from the panels: the displayed run, the open views, notices and announcements.

use crate::app::act::{MainView, PageSetting, RailPage, Selected, SheetSize, TimeAct};
use crate::app::run_view::RunView;
use crate::app::session::runs::{RunId, RunSource};
use crate::app::ui::Ui;
use crate::app::ui::notice::Notice;
use crate::app::ui::open::OpenPanels;
use crate::app::ui::settings::Settings;
use kafka_playground::lab::change::Change;
use kafka_playground::lab::comparison::Side;
use kafka_playground::scenario::error::ScenarioError;
use kafka_playground::scene::space_time;
use yew::AttrValue;

pub(crate) struct Screen {
    pub(crate) ui: Ui,
    pub(crate) settings: Settings,
    pub(crate) open: OpenPanels,
    pub(crate) notice: Option<Notice>,
    /// The text of the ARIA live region, and the real time in microseconds since the text was set.
    pub(crate) status: (AttrValue, i64),
    pub(crate) run: RunView,
    /// The number of commands that the run had when a panel paused playback, or `None` if no panel has paused playback.
    pub(crate) paused_by_panel: Option<usize>,
    /// The rail page and the run that were shown when the user opened the side-by-side comparison.
    pub(crate) compared_from: Option<(RailPage, RunId)>,
}

impl Screen {
    /// Announces a text in the ARIA live region.
    pub(crate) fn announce(&mut self, words: impl Into<AttrValue>) {
        self.status = (words.into(), 0);
    }

    pub(crate) fn apply_setting(&mut self, setting: PageSetting) {
        if let PageSetting::Events(is_on) = setting {
            self.open.set_events_expanded(is_on);
        }
        self.settings.set(setting);
        self.ui.lang = self.settings.lang;
        self.run.apply_theme();
    }

    /// Opens a page of the rail at the user's request.
    pub(crate) fn open(&mut self, page: RailPage) {
        self.open.has_closed_summary |= page == RailPage::None && self.open.page == RailPage::Summary;
        if page == RailPage::None && self.open.page == RailPage::Selection {
            self.run.selected = None;
        }
        if page.uses_run_snapshot() {
            self.pause_for_panel();
        }
        self.open.show_page(page);
        self.open.scroll_to_top();
    }

    /// Pauses the run, so that the scene shows the instant that a panel analyzes. A live cluster can't be paused.
    pub(crate) fn pause_for_panel(&mut self) {
        let player = &mut self.run.session.borrow_mut().player;
        if player.playing && !player.lab.is_remote() {
            (player.playing, self.paused_by_panel) = (false, Some(player.lab.commands().len()));
        }
    }

    /// Resumes playback after `pause_for_panel`, once the panel has been closed or the user has applied a command.
    pub(crate) fn resume_after_panel(&mut self) {
        let player = &mut self.run.session.borrow_mut().player;
        let is_open = self.open.page.uses_run_snapshot() || self.run.side_by_side.is_open();
        player.playing |= self.paused_by_panel.take_if(|commands| !is_open || *commands != player.lab.commands().len()).is_some();
    }

    pub(crate) fn select(&mut self, selected: Option<Selected>) {
        if selected.is_some() {
            self.open.show_page(RailPage::Selection);
        } else if self.open.page == RailPage::Selection {
            self.open.show_page(if self.run.side_by_side.is_open() { RailPage::Alternatives } else { RailPage::None });
        }
        if self.run.selected != selected {
            self.open.scroll_to_top();
        }
        self.run.selected = selected;
        self.run.side_by_side.select_side(Side::A);
    }

    /// Switches the stage to another view.
    pub(crate) fn show_view(&mut self, main: MainView) {
        self.open.main = main;
        self.run.inside.open(None);
        if self.open.page == RailPage::Menu {
            self.open.show_page(RailPage::None);
        }
        if self.open.page == RailPage::WhatIf {
            // On a small screen, that page covers the stage.
            self.open.sheet = if main == MainView::Cluster { SheetSize::Full } else { SheetSize::Peek };
        }
        if main == MainView::SpaceTime && self.open.page != RailPage::Question {
            // The space-time diagram highlights the selected item, so make sure that an item is selected.
            let latest = || {
                space_time::default_subject(&self.run.session.borrow().player.lab).map(|(partition, at)| Selected::Record(partition, at))
            };
            let has_loss = self.run.scene.view.health.lost_after_ack > 0;
            let told = self.run.narration.subject.clone().filter(|_| !has_loss);
            self.select(self.run.selected.clone().or(told).or_else(latest));
            self.open.sheet = SheetSize::Peek;
        }
    }

    /// Replaces the scene with an item's inside view. `None` returns to the scene.
    pub(crate) fn open_inside(&mut self, thing: Option<Selected>) {
        let thing = thing.filter(|thing| self.run.has_inside_view(thing));
        if thing.is_some() {
            self.open.main = MainView::Cluster;
            self.select(thing.clone());
            // Collapse the rail, because in narrow layouts it would cover the inside view.
            self.open.sheet = SheetSize::Peek;
        }
        self.run.inside.open(thing);
    }

    /// Shows the run side by side with a twin that has `change`. `None` closes the comparison.
    pub(crate) fn compare(&mut self, change: Option<Change>) {
        if change.is_some() {
            if self.run.side_by_side.change().is_none() {
                let page = if self.open.page == RailPage::Selection { RailPage::None } else { self.open.page };
                self.compared_from = Some((page, self.run.session.borrow().runs.current_id()));
            }
            self.show_view(MainView::Cluster);
            (self.run.selected, self.notice) = (None, None);
            self.open.show_page(RailPage::Alternatives);
            self.open.scroll_to_top();
            // Collapse the rail, because in narrow layouts it would cover the comparison.
            self.open.sheet = SheetSize::Peek;
        }
        self.run.compare(change);
    }

    /// Resets the screen after the run was replaced.
    pub(crate) fn on_run_replaced(&mut self) {
        self.open.main = MainView::Cluster;
        (self.notice, self.paused_by_panel, self.compared_from) = (None, None, None);
        self.run.on_run_replaced();
    }

    /// If the run has ended and has promises, opens its report and seeks to the worst violation, if there is one. Returns whether it
    /// has a report.
    pub(crate) fn open_report(&mut self) -> bool {
        let was_playing = std::mem::take(&mut self.run.session.borrow_mut().player.playing);
        let Some(review) = self.run.review() else {
            self.run.session.borrow_mut().player.playing = was_playing;
            return false;
        };
        self.open.show_page(RailPage::Summary);
        if let Some(at) = review.first_timed_violation().and_then(|verdict| verdict.harmed_at()) {
            self.run.apply_time_act(TimeAct::At(at));
        }
        true
    }

    /// Starts a new run from a scenario and shows it.
    pub(crate) fn start(&mut self, scenario: &str, source: RunSource) -> Result<(), ScenarioError> {
        self.run.session.borrow_mut().load(scenario, source)?;
        self.on_run_replaced();
        Ok(())
    }
}
