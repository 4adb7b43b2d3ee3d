//! `kafka-playground run`: runs scenarios and prints their answers, or compares the answers with the expected ones in the file.

pub(crate) mod input;

use crate::diff::diff;
pub(crate) use crate::run::input::{open_run, read_scenario};
use crate::{EXIT_CHECK_FAILED, EXIT_ERROR, EXIT_SUCCESS};
use kafka_playground::cluster::apply::Refusal;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::runner::{self, ScenarioResult};
use kafka_playground::lab::{Mismatch, export, link};
use kafka_playground::scenario::error::{LineError, ScenarioError};
use kafka_playground::scenario::script::{Script, answer_matches};
use kafka_playground::world::canon;
use std::io::{self, Write};

/// Run scenarios and print them with their answers
///
/// Without options, prints each scenario with every answer filled in.
#[derive(clap::Args)]
pub(crate) struct RunArgs {
    /// Scenario files or links; `-` reads standard input
    #[arg(required = true, value_name = "FILE")]
    files: Vec<String>,
    /// Compare the answers with the expected ones in the file; exit with 1 if any differs. In an expected answer, `*` matches any text
    /// within a line
    #[arg(long)]
    check: bool,
    /// Print one JSON object per command: {"line":…,"command":…,"answer":[…]}; --check adds the key "holds"
    #[arg(long)]
    json: bool,
    /// Print everything that happened, one fact per line; with --json, as {"time":…,"node":…,"fact":…,"text":…}
    #[arg(long)]
    facts: bool,
    /// Print everything that happened as trace events for https://ui.perfetto.dev
    #[arg(long, conflicts_with_all = ["json", "facts"])]
    trace: bool,
    /// Stop a scenario that has not finished after this many simulation steps
    #[arg(long, default_value_t = runner::DEFAULT_STEP_BUDGET)]
    steps: u64,
}

impl RunArgs {
    pub(crate) fn run(&self, out: &mut impl Write) -> io::Result<u8> {
        let mut worst = EXIT_SUCCESS;
        for (index, file) in self.files.iter().enumerate() {
            let text = match read_scenario(file) {
                Ok(text) => text,
                Err(error) => {
                    out.flush()?;
                    eprintln!("{error}");
                    worst = EXIT_ERROR;
                    continue;
                }
            };
            if self.prints_scenario() && !self.check && self.files.len() > 1 {
                let gap = if index > 0 { "\n" } else { "" };
                writeln!(out, "{gap}# {file}")?;
            }
            worst = worst.max(self.run_text(file, &text, out)?);
        }
        Ok(worst)
    }

    fn prints_scenario(&self) -> bool {
        !(self.json || self.facts || self.trace)
    }

    fn run_text(&self, file: &str, text: &str, out: &mut impl Write) -> io::Result<u8> {
        let outcome = runner::run_with_budget(self.steps, text);
        let script = outcome.script.clone().unwrap_or_default();
        if self.trace {
            if let Ok(player) = Player::open(text) {
                out.write_all(export::chrome_trace(&player.lab).as_bytes())?;
            }
        } else if self.facts {
            for entry in &outcome.facts {
                if self.json {
                    out.write_all(export::json_line(&outcome.world, entry).as_bytes())?;
                } else {
                    writeln!(out, "{}", canon::format_entry(&outcome.world, entry))?;
                }
            }
        } else if self.json {
            print_json(&outcome, &script, self.check, out)?;
        } else if !self.check {
            print_scenario(text, &outcome, &script, out)?;
        }
        let mut code = EXIT_SUCCESS;
        if self.check {
            let lines = differences(file, &outcome, &script);
            if !lines.is_empty() {
                code = EXIT_CHECK_FAILED;
            }
            if self.prints_scenario() {
                for line in &lines {
                    writeln!(out, "{line}")?;
                }
                if lines.is_empty() && outcome.stopped.is_none() {
                    writeln!(out, "{file}: {} commands, every answer matches", outcome.answers.len())?;
                }
            } else {
                lines.iter().for_each(|line| eprintln!("{line}"));
            }
        }
        // Flush first, so that the output precedes the errors when stdout and stderr go to the same terminal.
        out.flush()?;
        if outcome.stopped.is_none() && script.stamp.contradicts(&outcome.world) {
            input::print_mismatch(Mismatch::End);
        }
        refused_settings(&outcome, &script).for_each(|ScenarioError { line, cause: why }| eprintln!("{file}:{line}: {why}"));
        if let Some(ScenarioError { line, cause: why }) = &outcome.stopped {
            eprintln!("{file}:{line}: {why}");
            code = EXIT_ERROR;
        }
        Ok(code)
    }
}

pub(crate) fn print_link(file: &str, out: &mut impl Write) -> io::Result<u8> {
    let text = read_scenario(file)?;
    let Some(lab) = open_run(file, &text) else { return Ok(EXIT_ERROR) };
    let mut player = Player::from_lab(lab);
    player.rewind_to_first_action();
    let link = link::checked_link(&player.lab, Script::parse(&text).unwrap_or_default().title(), "");
    let link = link.map_err(|why| io::Error::other(format!("This run does not fit into a link. {why} Share its file instead.")))?;
    writeln!(out, "#{link}").map(|()| EXIT_SUCCESS)
}

/// Prints the scenario with the run's answers filled in, up to the line where the run stopped.
fn print_scenario(text: &str, outcome: &ScenarioResult, script: &Script, out: &mut impl Write) -> io::Result<()> {
    let Some(ScenarioError { line, .. }) = &outcome.stopped else { return out.write_all(script.print(&outcome.answers).as_bytes()) };
    // No command of a scenario that is too large has run.
    let line = if script.steps.is_empty() { 1 } else { *line };
    let script = Script::parse_above(text, line).unwrap_or_default();
    out.write_all(script.print(&outcome.answers).as_bytes())
}

/// The settings that Kafka refused, unless the file expects that answer. Kafka's own answer names neither the setting nor its valid values.
fn refused_settings(outcome: &ScenarioResult, script: &Script) -> impl Iterator<Item = ScenarioError> {
    let answered = script.steps.iter().zip(&outcome.answers);
    let unexpected = answered.filter(|(step, answer)| !answer_matches(step.expected.as_deref().unwrap_or_default(), answer));
    let refused = unexpected.filter_map(|(step, _)| {
        let refusal = outcome.world.unapplied_commands().find(|of| *of.line == step.command)?.refusal.clone()?;
        matches!(refusal, Refusal::Config(_)).then(|| LineError::Refused(refusal).at_line(step.line_no))
    });
    refused.filter(|error| Some(error) != outcome.stopped.as_ref())
}

fn print_json(outcome: &ScenarioResult, script: &Script, check: bool, out: &mut impl Write) -> io::Result<()> {
    for (step, answer) in script.steps.iter().zip(&outcome.answers) {
        let mut line = serde_json::json!({ "line": step.line_no, "command": step.command.to_string(), "answer": answer });
        if check {
            line["holds"] = answer_matches(step.expected.as_deref().unwrap_or_default(), answer).into();
        }
        writeln!(out, "{line}")?;
    }
    if let Some(ScenarioError { line, cause: why }) = &outcome.stopped {
        writeln!(out, "{}", serde_json::json!({ "line": line, "error": why.to_string() }))?;
    }
    Ok(())
}

fn differences(file: &str, outcome: &ScenarioResult, script: &Script) -> Vec<String> {
    let mut lines = Vec::new();
    for (step, answer) in script.steps.iter().zip(&outcome.answers) {
        let expected = step.expected.as_deref().unwrap_or_default();
        if !answer_matches(expected, answer) {
            lines.push(format!("{file}:{}: {}", step.line_no, step.command));
            lines.extend(diff(expected, answer).into_iter().map(|line| format!("  {line}")));
        }
    }
    lines
}
