//! Handles the user's actions on questions: fetches a question's files, switches to its run, and restores the previous run afterwards.

use super::{QuestionEvent, QuestionPhase, QuestionsState};
use crate::app::act::{Act, MainView, QuestionAct, RailPage, SheetSize, TimeAct};
use crate::app::browser::fetch;
use crate::app::screen::Screen;
use kafka_playground::question::{FILE_NAMES, QuestionFiles};
use kafka_playground::scene::layout::LayoutMode;
use std::rc::Rc;
use wasm_bindgen_futures::spawn_local;
use yew::Callback;

impl QuestionsState {
    pub(crate) fn handle_action(&mut self, act: QuestionAct, screen: &mut Screen) {
        match act {
            QuestionAct::Open(name) => open(name, &screen.ui.on),
            QuestionAct::IndexFetched(text) => self.on_index_fetched(text.as_deref()),
            QuestionAct::Ask(name, texts) => {
                let is_asked = self.ask(name, texts.as_ref(), &mut screen.run.session.borrow_mut());
                if is_asked {
                    self.show_asking(screen);
                } else {
                    // Open the list of questions, which shows the error.
                    screen.open.show_page(RailPage::Questions);
                    self.open_list(screen);
                }
            }
            QuestionAct::Next if self.phase() != Some(QuestionPhase::Decided) => {}
            QuestionAct::Next => match self.next_folder() {
                Some(name) => open(name, &screen.ui.on),
                None => self.go_back(screen),
            },
            QuestionAct::Leave if self.leave_own() => {}
            QuestionAct::Leave => self.go_back(screen),
            QuestionAct::Guess(option) => {
                let is_guess = self.guess(option, &mut screen.run.session.borrow_mut());
                if is_guess && screen.settings.prefers_reduced_motion {
                    screen.run.apply_time_act(TimeAct::Last);
                }
            }
            QuestionAct::Again => {
                self.ask_again(&mut screen.run.session.borrow_mut());
                self.show_asking(screen);
            }
            QuestionAct::Try(choice) => {
                self.show(choice, &mut screen.run.session.borrow_mut());
                screen.run.on_seek();
            }
        }
    }

    /// Opens the list of questions, fetching it on first use.
    pub(crate) fn open_list(&self, screen: &mut Screen) {
        if !self.has_shelf() {
            let on = screen.ui.on.clone();
            spawn_local(async move {
                let text = fetch::text("questions/index.txt").await;
                on.emit(Act::Questions(QuestionAct::IndexFetched(text.map(Rc::from))));
            });
        }
        if screen.run.scene.layout.mode == LayoutMode::Narrow {
            screen.open.sheet = SheetSize::Full;
        }
    }

    /// Closes the question and returns to the previous run.
    pub(crate) fn go_back(&mut self, screen: &mut Screen) {
        self.leave(&mut screen.run.session.borrow_mut());
        screen.open.show_page(RailPage::None);
        screen.on_run_replaced();
    }

    /// Updates the open question from its run. Returns true if the page must be re-rendered.
    pub(crate) fn update_from_run(&mut self, screen: &mut Screen) -> bool {
        if let Some(broker) = screen.run.failed_broker.take() {
            // The first broker failure that the user causes triggers a question.
            self.on_broker_failed(broker, &mut screen.run.session.borrow_mut());
            if self.is_asking_own() {
                // Collapse the rail, because it would cover the answer options in narrow layouts.
                screen.open.sheet = SheetSize::Peek;
            }
            self.present(screen);
        }
        let turn = self.advance(&mut screen.run.session.borrow_mut());
        match turn {
            Some(QuestionEvent::Decided { outcome, is_judged }) => {
                screen.open.show_page(RailPage::Question);
                let has_trials = self.asked.as_ref().is_some_and(|asked| !asked.question.axes().is_empty());
                if !has_trials || screen.run.scene.layout.mode != LayoutMode::Wide {
                    // The answer is shown below the scene, so keep the rail collapsed. The rail opens automatically only for "Try it" in
                    // the wide layout.
                    screen.open.sheet = SheetSize::Peek;
                }
                screen.run.on_seek();
                self.present(screen);
                if is_judged {
                    let run = &mut screen.run;
                    run.why.on_question_decided(&run.session.borrow().player.lab, run.selected.as_ref(), outcome);
                }
            }
            Some(QuestionEvent::OwnPhaseChanged) => self.present(screen),
            Some(QuestionEvent::Left) if screen.open.page == RailPage::Question => {
                screen.open.show_page(RailPage::None);
                screen.run.selected = None;
            }
            // The user closed another panel, so return to the question's panel.
            None if screen.open.page == RailPage::None && self.phase().is_some() => {
                screen.open.page = RailPage::Question;
                self.present(screen);
            }
            _ => {}
        }
        let (run, is_story) = (&mut screen.run, self.phase().is_some());
        (run.timeline.is_question_run, run.why.is_question_run, run.narration.is_question) = (is_story, is_story, is_story);
        run.timeline.horizon = self.horizon(&run.session.borrow().player.lab);
        turn.is_some()
    }

    /// Arranges the page for asking the open question. The rail stays collapsed so that it doesn't cover the answer options.
    fn show_asking(&self, screen: &mut Screen) {
        screen.open.main = MainView::Cluster;
        screen.open.show_page(RailPage::Question);
        screen.open.sheet = SheetSize::Peek;
        screen.run.inside.open(None);
        screen.run.on_seek();
        self.present(screen);
    }

    /// Selects the item that the question is about, and announces the question or its result to screen readers.
    fn present(&self, screen: &mut Screen) {
        let thing = self.highlighted(screen.run.session.borrow().player.lab.world());
        if thing.is_some() {
            screen.run.selected = thing;
        }
        if let Some(words) = self.announcement(screen.ui.lang) {
            screen.announce(words);
        }
    }
}

/// Loads a question's files and then asks the question. For a built-in question, `name` is the folder to fetch. For a lesson, `name` is
/// `LINK/NUMBER`, where `LINK` encodes all the files.
pub(crate) fn open(name: Rc<str>, on: &Callback<Act>) {
    let on = on.clone();
    spawn_local(async move {
        let texts = match name.rsplit_once('/') {
            // If the lesson has no such question, parsing the lesson reports the error later.
            Some((link, number)) => Some(number.parse().ok().and_then(|number| QuestionFiles::from_link(link, number)).unwrap_or_default()),
            // Validate the name: it may come from an untrusted link.
            None if name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-') => {
                let file = async |file: &str| fetch::text(&format!("questions/{name}/{file}")).await;
                let texts = [file(FILE_NAMES[0]).await, file(FILE_NAMES[1]).await, file(FILE_NAMES[2]).await];
                texts.iter().all(Option::is_some).then_some(QuestionFiles(texts))
            }
            None => None,
        };
        on.emit(Act::Questions(QuestionAct::Ask(name, texts)));
    });
}
