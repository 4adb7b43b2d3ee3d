//! Handles the user's actions on runs: open, rename, delete, copy and save.

use super::questions;
use crate::app::act::{Act, RailPage, RunAct, ShareFormat};
use crate::app::browser::files;
use crate::app::screen::Screen;
use crate::app::session::Session;
use crate::app::session::runs::RunSource;
use crate::app::session::runs::view::CopiedText;
use crate::app::ui::notice::Notice;
use crate::app::ui::{Ui, format_run_time};
use js_sys::Date;
use kafka_playground::lab::link::{self, LinkError};
use kafka_playground::scenario::error::ScenarioError;
use kafka_playground::scenario::script::Script;
use kafka_playground::text::{self, Lang, Word, report};
use std::rc::Rc;

/// Handles an action on a run. Opening another run closes the open question.
pub(crate) fn handle_action(act: RunAct, questions: &mut questions::QuestionsState, screen: &mut Screen) {
    let shared = screen.run.session.clone();
    let mut session = shared.borrow_mut();
    match act {
        RunAct::Return(id) => {
            if let Some(question) = session.runs.unfinished_question(id) {
                return questions::open(question.into(), &screen.ui.on);
            }
            let before = questions.close(&mut session);
            let opened = session.return_to(id);
            if let Some((_, was_playing)) = before.filter(|(run, _)| *run == id) {
                session.player.playing = was_playing;
            }
            drop(session);
            if screen.open.page == RailPage::Question {
                screen.open.show_page(RailPage::None);
            }
            on_opened(opened, screen);
        }
        RunAct::New(scenario) => {
            let opened = session.load(&scenario, RunSource::Cluster);
            drop(session);
            if opened.is_ok() {
                screen.open.show_page(RailPage::None);
            }
            on_opened(opened, screen);
        }
        RunAct::File(name, text) => {
            let title: Option<Rc<str>> = Script::parse(&text).ok().map(|script| script.title().into());
            let title = title.filter(|title| !title.is_empty()).unwrap_or_else(|| name.to_string().into());
            let opened = session.load(&text, RunSource::File(title.to_string()));
            drop(session);
            let is_open = opened.is_ok();
            on_opened(opened, screen);
            // The report of the previous run would cover the error.
            if is_open {
                let mismatch = shared.borrow().player.lab.mismatch();
                screen.notice = mismatch.map(Notice::Mismatch);
                if !screen.open_report() && shared.borrow_mut().player.rewind_to_first_action() {
                    let at = format_run_time(shared.borrow().player.lab.now());
                    screen.notice = Some(Notice::Shared { title, at, mismatch });
                }
            }
        }
        RunAct::Unreadable(error) => {
            drop(session);
            on_opened(Err(error), screen);
        }
        RunAct::Share(what) => {
            let at = format_run_time(session.player.lab.now());
            match text_to_share(&session, what, screen.ui.lang) {
                Ok(text) => copy(what, text, at, &mut session, &screen.ui),
                Err(error) => screen.notice = Some(Notice::NoLink(error)),
            }
        }
        RunAct::Copied(is_copied) => {
            session.runs.copied_at = Date::now();
            let Some(copied) = &mut session.runs.shared else { return };
            copied.is_copied = is_copied;
            if is_copied {
                screen.announce(text::link_copied_notice(screen.ui.lang, &copied.at));
            } else {
                // The Runs panel shows the text, so the user can copy it manually.
                screen.open.show_page(RailPage::Runs);
            }
        }
        RunAct::Rename(id, name) => session.runs.rename(id, &name),
        RunAct::Delete(id) => session.runs.delete(id),
        RunAct::Save => _ = files::save(&format!("{}.txt", session.runs.view.name), &session.player.lab.stored_scenario()),
    }
}

/// Copies the URL of a run that isn't displayed. `at` is the URL's playhead time, formatted for display.
pub(super) fn copy_link(link: Result<String, LinkError>, at: Rc<str>, screen: &mut Screen) {
    match link {
        Ok(link) => copy(ShareFormat::Link, address(&link), at, &mut screen.run.session.borrow_mut(), &screen.ui),
        Err(error) => screen.notice = Some(Notice::NoLink(error)),
    }
}

fn copy(what: ShareFormat, text: String, at: Rc<str>, session: &mut Session, ui: &Ui) {
    files::copy(&text, ui.on.reform(|is_copied| Act::Run(RunAct::Copied(is_copied))));
    session.runs.shared = Some(CopiedText { what, text: text.into(), at, is_copied: false });
}

/// This page's URL with `link` as its fragment.
fn address(link: &str) -> String {
    format!("{}#{link}", page())
}

fn page() -> String {
    let page = web_sys::window().and_then(|window| window.location().href().ok()).unwrap_or_default();
    page.split(['#', '?']).next().unwrap_or_default().to_owned()
}

/// Returns the text to copy for sharing the run. Depending on `what`, this is a URL, the HTML that embeds the run, or the run's report.
pub(crate) fn text_to_share(session: &Session, what: ShareFormat, lang: Lang) -> Result<String, LinkError> {
    let link = || link::checked_link(&session.player.lab, session.runs.shared_title(), &session.view);
    Ok(match what {
        ShareFormat::Report => {
            let lab = &session.player.lab;
            let review = lab.review();
            report::format_report(lang, &review, lab.world(), Some(lab), None)
        }
        ShareFormat::Link => address(&link()?),
        ShareFormat::EmbedHtml => format!("<iframe width=\"1280\" height=\"720\" src=\"{}?embed#{}\"></iframe>", page(), link()?),
    })
}

/// Resets the screen for the newly opened run, or shows the error in the Runs panel.
fn on_opened(opened: Result<(), ScenarioError>, screen: &mut Screen) {
    match &opened {
        Ok(()) => screen.on_run_replaced(),
        Err(_) => screen.open.show_page(RailPage::Runs),
    }
    screen.run.session.borrow_mut().runs.error = opened.err();
}

/// Saves changes to browser storage and refreshes the list of runs.
pub(crate) fn refresh(screen: &mut Screen) {
    let mut session = screen.run.session.borrow_mut();
    let is_refused = session.save(false);
    if is_refused {
        screen.status = (screen.ui.translate(Word::RunsRefused).into(), 0);
        screen.open.show_page(RailPage::Runs);
    }
    let Session { player, runs, .. } = &mut *session;
    runs.refresh(screen.ui.lang, &player.lab, &screen.run.timeline.axes, screen.open.page == RailPage::Runs);
}
