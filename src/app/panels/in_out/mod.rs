//! Import/export: a real cluster's description pasted in and loaded as a run of its own, and this run taken away as Kafka's scripts.

mod pasted;
mod picture;
mod shell_scripts;
pub(crate) mod view;

use kafka_playground::world::error::{ScenarioError};
use crate::app::screen::Screen;
use crate::app::session::runs::Source;
use crate::app::ui::{Ui, focus};
use kafka_playground::lab::{Lab, is_whole};
use kafka_playground::sim::EPOCH;
use kafka_playground::text::line_error;
use kafka_playground::world::paste::{self, Paste};
use kafka_playground::world::shell_scripts::ShellScripts;
use std::rc::Rc;
use view::InOut;
use yew::{AttrValue, Html, NodeRef, html};

#[derive(Default)]
pub(crate) struct InOutState {
    text: AttrValue,
    /// It is a scenario already, as the console takes it.
    is_scenario: bool,
    paste: Rc<Paste>,
    refused: Option<Rc<str>>,
    field: NodeRef,
}

impl InOutState {
    pub(crate) fn paste(&mut self, text: &str) {
        let is_scenario = is_whole(text);
        let paste = if is_scenario { Paste::default() } else { paste::read(text) };
        let field = self.field.clone();
        *self = InOutState { text: text.to_owned().into(), is_scenario, paste: Rc::new(paste), refused: None, field };
    }

    /// Mends a line as its problem proposes.
    pub(crate) fn mend(&mut self, line: usize) {
        self.paste(&self.paste.mended(line));
        focus(&self.field);
    }

    /// Starts the scenario that was pasted, or the pasted cluster if all of it is understood, as a run of its own.
    pub(crate) fn load(&mut self, screen: &mut Screen) {
        let scenario = if self.is_scenario { Some(self.text.to_string()) } else { self.paste.scenario() };
        let started = scenario.map(|scenario| screen.start(&scenario, Source::Cluster));
        match started {
            // Without traffic, minutes pass in seconds, and the controller would move leaders before they were seen.
            Some(Ok(())) => screen.run.session.borrow_mut().player.playing = false,
            Some(Err(ScenarioError { line, cause: error })) => self.refused = Some(format!("{line}: {}", line_error(screen.ui.lang, &error).text()).into()),
            None => {}
        }
    }

    pub(crate) fn view(&self, ui: &Ui, lab: &Lab) -> Html {
        let mut scripts = ShellScripts::default();
        let given = lab.commands().iter().take(lab.applied());
        let blocks = given.flat_map(|recorded| scripts.block(recorded.when.at - EPOCH, &recorded.command)).collect();
        html! { <InOut {ui} text={&self.text} is_scenario={self.is_scenario} paste={&self.paste} refused={&self.refused} field={&self.field} blocks={Rc::new(blocks)} /> }
    }
}
