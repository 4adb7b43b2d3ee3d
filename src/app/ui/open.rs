//! Tracks which parts of the page are open: the main view, the page of the side panel (the rail), and how far the rail is expanded as a
//! drawer or bottom sheet.

use crate::app::act::{MainView, RailPage, Sheet, Tab};
use crate::app::browser::{storage, window_width};
use web_sys::Element;
use yew::NodeRef;

pub(crate) struct OpenPanels {
    pub(crate) main: MainView,
    pub(crate) page: RailPage,
    pub(crate) tab: Tab,
    pub(crate) sheet: Sheet,
    /// Whether the event list and the console are expanded. Saved in browser storage.
    pub(crate) has_events: bool,
    /// Whether the send form has been opened. It then stays mounted, so that it keeps its input.
    pub(crate) has_send_form: bool,
    /// Whether the user has closed the summary. It then no longer opens automatically.
    pub(crate) has_closed_summary: bool,
    /// The rail's scroll containers: its upper part when it is beside the scene, and the whole rail when it is a sheet.
    pub(crate) scrolls: [NodeRef; 2],
}

impl OpenPanels {
    /// The state when the page loads.
    pub(crate) fn initial() -> OpenPanels {
        let has_events = storage::is_on("events", false);
        OpenPanels {
            main: MainView::Cluster,
            page: RailPage::None,
            tab: if has_events { Tab::Facts } else { Tab::Selected },
            sheet: Sheet::Peek,
            has_events,
            has_send_form: false,
            has_closed_summary: false,
            scrolls: Default::default(),
        }
    }

    /// Shows a page of the rail.
    pub(crate) fn show_page(&mut self, page: RailPage) {
        // Half of the sheet has no room for the table of "What if". The next page gives the scene its space back.
        match (self.page, page) {
            (_, RailPage::WhatIf) => self.sheet = Sheet::Full,
            (RailPage::WhatIf, _) => self.sheet = self.sheet.min(Sheet::Half),
            _ => {}
        }
        self.page = page;
        if page == RailPage::None {
            self.sheet = Sheet::Peek;
            self.tab = if self.has_events { Tab::Facts } else { Tab::Selected };
        } else {
            self.tab = Tab::Selected;
            self.sheet = self.sheet.max(Sheet::Half);
        }
    }

    /// Whether the rail has nothing to show, so that the scene can use its space. A question is shown below the scene and only opens the
    /// rail for further details.
    pub(crate) fn is_folded(&self) -> bool {
        let has_note = matches!(self.main, MainView::Keys | MainView::InOut);
        matches!(self.page, RailPage::None | RailPage::Question) && self.sheet == Sheet::Peek && !self.has_events && !has_note
    }

    /// Whether the event list is expanded and not hidden in a closed drawer.
    pub(crate) fn shows_events(&self) -> bool {
        self.has_events && (self.sheet != Sheet::Peek || !(900.0..1200.0).contains(&window_width()))
    }

    /// Expands or collapses the event list and the console.
    pub(crate) fn show_events(&mut self, is_on: bool) {
        if is_on {
            return self.show_tab(Tab::Facts);
        }
        self.has_events = storage::set_flag("events", false);
        self.show_page(self.page);
    }

    /// Shows a tab of the sheet.
    pub(crate) fn show_tab(&mut self, tab: Tab) {
        if tab == Tab::Selected && self.page == RailPage::None {
            self.page = RailPage::Reading;
        }
        if matches!(tab, Tab::Facts | Tab::Console) {
            self.has_events = storage::set_flag("events", true);
        }
        self.tab = tab;
        self.has_send_form |= tab == Tab::Send;
        self.sheet = self.sheet.max(Sheet::Half);
    }

    /// Switches to the summary of how an ongoing failure affects the clients, if the rail is already open. A sheet would hide the scene, so
    /// it is not expanded and only its tab changes.
    pub(crate) fn auto_show_summary(&mut self) {
        if matches!(self.page, RailPage::Reading | RailPage::None) && !self.is_folded() && !self.has_closed_summary {
            self.page = RailPage::Summary;
        }
    }

    /// Scrolls the rail to the top, for the content that it shows next.
    pub(crate) fn scroll_to_top(&self) {
        self.scrolls.iter().filter_map(|part| part.cast::<Element>()).for_each(|part| part.set_scroll_top(0));
    }
}
