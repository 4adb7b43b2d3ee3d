//! Which parts of the page are open: what the stage shows, what the rail shows, and how far the rail is open where it is a drawer or a sheet.

use crate::app::act::{MainView, RailPage, Sheet, Tab};
use crate::app::browser::{storage, window_width};
use web_sys::Element;
use yew::NodeRef;

pub(crate) struct Open {
    pub(crate) main: MainView,
    pub(crate) page: RailPage,
    pub(crate) tab: Tab,
    pub(crate) sheet: Sheet,
    /// The list of events and the console are unfolded; the browser remembers it.
    pub(crate) has_events: bool,
    /// The form that sends was opened: from then on it stays, with what is typed in it.
    pub(crate) has_send_form: bool,
    /// A person closed the summary, so it doesn't open by itself any more.
    pub(crate) has_closed_summary: bool,
    /// The parts of the rail that scroll: beside the scene its upper part does, in a sheet all of it.
    pub(crate) scrolls: [NodeRef; 2],
}

impl Open {
    /// As a visit begins.
    pub(crate) fn first() -> Open {
        let has_events = storage::is_on("events", false);
        Open {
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
    pub(crate) fn page(&mut self, page: RailPage) {
        self.page = page;
        if page == RailPage::None {
            self.sheet = Sheet::Peek;
            self.tab = if self.has_events { Tab::Facts } else { Tab::Selected };
        } else {
            self.tab = Tab::Selected;
            self.sheet = self.sheet.max(Sheet::Half);
        }
    }

    /// Whether the rail has nothing to show, so that the scene gets its room. A question stands under the scene, and opens the rail only for more.
    pub(crate) fn is_folded(&self) -> bool {
        let has_note = matches!(self.main, MainView::Keys | MainView::InOut);
        matches!(self.page, RailPage::None | RailPage::Question) && self.sheet == Sheet::Peek && !self.has_events && !has_note
    }

    /// Whether the list of events is unfolded, and not in a drawer that is shut.
    pub(crate) fn shows_events(&self) -> bool {
        self.has_events && (self.sheet != Sheet::Peek || !(900.0..1200.0).contains(&window_width()))
    }

    /// Unfolds the list of events and the console, or folds them.
    pub(crate) fn show_events(&mut self, is_on: bool) {
        if is_on {
            return self.tab(Tab::Facts);
        }
        self.has_events = storage::switch("events", false);
        self.page(self.page);
    }

    /// Shows a tab of the sheet.
    pub(crate) fn tab(&mut self, tab: Tab) {
        if tab == Tab::Selected && self.page == RailPage::None {
            self.page = RailPage::Reading;
        }
        if matches!(tab, Tab::Facts | Tab::Console) {
            self.has_events = storage::switch("events", true);
        }
        self.tab = tab;
        self.has_send_form |= tab == Tab::Send;
        self.sheet = self.sheet.max(Sheet::Half);
    }

    /// Shows what a failure does to the clients while it happens, if the rail is open anyway. A sheet hides the scene, so there only its tab says so.
    pub(crate) fn sum_up(&mut self) {
        if matches!(self.page, RailPage::Reading | RailPage::None) && !self.is_folded() && !self.has_closed_summary {
            self.page = RailPage::Summary;
        }
    }

    /// What the rail shows next begins at its top.
    pub(crate) fn show_from_top(&self) {
        self.scrolls.iter().filter_map(|part| part.cast::<Element>()).for_each(|part| part.set_scroll_top(0));
    }
}
