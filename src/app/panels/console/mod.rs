//! The console's state: the entered scenario lines, their output, and the error for the last line.

pub(crate) mod view;

use crate::app::act::{Act, SheetTab};
use crate::app::run_view::RunView;
use crate::app::screen::Screen;
use crate::app::session::AppliedLine;
use crate::app::ui::Ui;
use kafka_playground::cluster::apply::Refusal;
use kafka_playground::lab::change::Change;
use kafka_playground::language::command::Command;
use kafka_playground::language::grammar::ParseError;
use kafka_playground::scenario::error::LineError;
use kafka_playground::scene::refusal::check_commands;
use kafka_playground::text::{Word, describe_input_refusal, help, twin};
use std::rc::Rc;
use view::{Console, ConsoleError, ConsoleLine};
use wasm_bindgen_futures::spawn_local;
use yew::{Html, html};

const MAX_HISTORY_LINES: usize = 30;

#[derive(Default)]
pub(crate) struct ConsoleState {
    lines: Rc<Vec<ConsoleLine>>,
    last: u64,
    /// The number of the console line that ran a `twin` command and is still waiting for the comparison result.
    pending_comparison: Option<u64>,
}

impl ConsoleState {
    /// Executes a line that the user entered.
    pub(crate) fn submit_line(&mut self, line: &str, screen: &mut Screen) {
        // On a phone, the sheet must be open for the output to be visible.
        screen.open.show_tab(SheetTab::Console);
        if let Some(answer) = help(screen.ui.lang, line) {
            screen.run.refused = None;
            let number = self.push_line(line);
            return self.on_output(number, Some(answer));
        }
        if let Some(change) = line.trim().strip_prefix("twin ") {
            let change = {
                let lab = &screen.run.session.borrow().player.lab;
                Change::parse(change, &lab.commands()[..lab.applied_count()])
            };
            let Some(change) = screen.run.record_result(change, line) else { return };
            self.pending_comparison = Some(self.push_line(line));
            return screen.compare(Some(change));
        }
        let reason = refusal_reason(line, screen);
        let given = screen.run.session.borrow_mut().apply_line(line);
        match screen.run.record_result(given, line) {
            Some(AppliedLine::Command(answer)) => {
                let (number, on) = (self.push_line(line), screen.ui.on.clone());
                // A command can end without a result for two reasons: the user switched away from a local run, or the server of a live run
                // is unreachable.
                let is_live = screen.run.session.borrow().player.is_live();
                let silence = is_live.then(|| vec![screen.ui.translate(Word::ClusterSilent).to_owned()]);
                let explain = |answer: Vec<String>| if answer.is_empty() { answer } else { answer.into_iter().chain(reason).collect() };
                spawn_local(async move { on.emit(Act::ConsoleOutput(number, answer.await.ok().map(explain).or(silence))) });
            }
            Some(AppliedLine::Scene) => screen.on_run_replaced(),
            Some(AppliedLine::Nothing) | None => {}
        }
    }

    /// Adds an accepted line to the history and returns the number that identifies its output.
    fn push_line(&mut self, line: &str) -> u64 {
        self.last += 1;
        let lines = Rc::make_mut(&mut self.lines);
        lines.push(ConsoleLine { number: self.last, line: line.into(), answer: None });
        if lines.len() > MAX_HISTORY_LINES {
            lines.remove(0);
        }
        self.last
    }

    /// Stores the output of console line `number`. If `answer` is `None`, the user switched runs before the output arrived, and the line is
    /// removed.
    pub(crate) fn on_output(&mut self, number: u64, answer: Option<Vec<String>>) {
        let lines = Rc::make_mut(&mut self.lines);
        let Some(at) = lines.iter().position(|line| line.number == number) else { return };
        match answer {
            Some(answer) => lines[at].answer = Some(if answer.is_empty() { "✓".into() } else { answer.join("\n").into() }),
            None => _ = lines.remove(at),
        }
    }

    /// Fills in the output of the pending `twin` command once its comparison has finished or was closed.
    pub(crate) fn refresh(&mut self, screen: &Screen) {
        let Some(number) = self.pending_comparison else { return };
        let answer = screen.run.side_by_side.pair().map(|pair| {
            let said = pair.twin.stopped.as_ref().map(|stopped| twin::explain_twin_stop(screen.ui.lang, stopped).text());
            said.or_else(|| pair.comparison.as_ref().map(|comparison| twin::summarize_comparison(screen.ui.lang, comparison)))
        });
        if answer != Some(None) {
            self.pending_comparison = None;
            self.on_output(number, answer.flatten().map(|said| vec![said]));
        }
    }

    pub(crate) fn view(&self, ui: &Ui, run: &RunView) -> Html {
        let error =
            |(error, line): &(LineError, Rc<str>)| Rc::new(ConsoleError { error: error.clone(), suggestion: corrected_line(error, line) });
        html! { <Console {ui} lines={&self.lines} error={run.refused.as_ref().map(error)} cluster={&run.scene.view} /> }
    }
}

/// Explains why Kafka is going to refuse an admin command, whose answer is only the name of an error.
fn refusal_reason(line: &str, screen: &Screen) -> Option<String> {
    let is_admin = |command: &Command| {
        matches!(command, Command::Topic { .. } | Command::Partitions { .. } | Command::Config { .. } | Command::Reassign { .. })
    };
    let command = Command::parse(line).ok().filter(is_admin)?;
    let refusal = check_commands(screen.run.session.borrow().player.lab.world(), [&command]).err()?;
    Some(describe_input_refusal(screen.ui.lang, &refusal).text())
}

/// Returns the line with the misspelled word replaced by the closest match.
fn corrected_line(error: &LineError, line: &str) -> Option<Rc<str>> {
    let (found, nearest) = match error {
        LineError::Unreadable(ParseError { found, nearest, .. }) | LineError::Refused(Refusal::Unknown { found, nearest }) => {
            (found, nearest)
        }
        LineError::Refused(_) | LineError::NoAnswer { .. } | LineError::NotText | LineError::TooLarge(_) | LineError::TooNew { .. } => {
            return None;
        }
    };
    let nearest = nearest.as_deref()?;
    let words: Vec<&str> = line.split(' ').map(|word| if word == found { nearest } else { word }).collect();
    Some(words.join(" ").into())
}
