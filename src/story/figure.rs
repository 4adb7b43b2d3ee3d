//! Parses a figure's file: the scenario that sets up the cluster, the controls, and the checks.

use super::StoryError;
use crate::language::command::Command;
use crate::question::scenario::{self, Directive, Goal, Scenario};
use crate::scenario::error::ScenarioError;
use crate::scenario::script::{ANSWER_SEPARATOR, Script};
use strum::{EnumString, VariantNames};

/// An optional element that a figure draws in addition to clients, brokers and logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum FigureDetail {
    /// The keys of as many records as fit, instead of only the newest record's key.
    Keys,
    Offsets,
    /// The first consumer's position.
    Bookmark,
    /// The latest record on which a service has failed, and how often it has tried.
    Attempts,
    /// How the chosen key is hashed to a partition.
    Hash,
    /// The controller, drawn only after the first broker failure.
    Controller,
    /// The controller and the heartbeats that it receives, drawn from the start of the run.
    Heartbeats,
}

/// A button of a figure, with the commands that it runs.
#[derive(Clone, Debug)]
pub struct FigureAction {
    /// The wording key of the button's label.
    pub key: String,
    /// Whether the button is a step in a sequence. Each step is offered once, in order. Other buttons are always available.
    pub is_step: bool,
    pub(super) scenario: Scenario,
}

/// A figure's setup and actions, with the `{…}` placeholder replaced by one of its choices.
#[derive(Clone, Debug)]
pub(super) struct FigureVariant {
    pub(super) setup: Script,
    pub(super) actions: Vec<FigureAction>,
}

/// A build-time test of a figure. After the button presses in `presses`, running `command` must return `answer`.
#[derive(Clone, Debug)]
pub(super) struct FigureCheck {
    pub(super) line: usize,
    pub(super) presses: Vec<String>,
    pub(super) command: Command,
    pub(super) answer: Vec<String>,
}

/// A figure's scenario and controls, which are the same in all languages.
#[derive(Clone, Debug)]
pub struct Figure {
    pub name: String,
    /// The text from which the figure was parsed.
    pub source: String,
    pub details: Vec<FigureDetail>,
    /// Whether each caption stays until the user presses "Next".
    pub waits_for_next: bool,
    /// The brokers that have a power switch.
    pub switches: Vec<i32>,
    pub(super) switch_line: usize,
    /// The names of the alternatives in the `{…}` placeholder. The user can choose one of them. Empty if the figure offers no choice.
    pub choices: Vec<String>,
    /// The index of the initially selected value.
    pub first_choice: usize,
    /// Whether changing the choice restarts the figure, because the choice is part of the setup. If false, the choice selects the record
    /// key to send.
    pub choice_restarts: bool,
    /// One variant per choice, or a single variant if the figure offers no choice.
    pub(super) variants: Vec<FigureVariant>,
    pub(super) checks: Vec<FigureCheck>,
}

/// A figure's file split into setup and actions. Each text is padded with blank lines to preserve line numbers.
#[derive(Default)]
struct Sections {
    setup: String,
    /// The actions, as `(line number, key, is_step, commands)`.
    actions: Vec<(usize, String, bool, String)>,
}

impl Figure {
    /// Parses the text of the file `NAME.txt`.
    ///
    /// # Errors
    /// Returns the first line that can't be parsed. No commands are run.
    pub fn parse(name: &str, source: &str) -> Result<Figure, StoryError> {
        let file = format!("{name}.txt");
        let axes = scenario::parse_axes(source).map_err(StoryError::in_file(&file))?;
        let mut figure = Figure {
            name: name.to_owned(),
            source: source.to_owned(),
            details: Vec::new(),
            waits_for_next: false,
            switches: Vec::new(),
            switch_line: 0,
            choices: axes.first().map(|axis| axis.values.clone()).unwrap_or_default(),
            first_choice: axes.first().map_or(0, |axis| axis.default_index),
            choice_restarts: false,
            variants: Vec::new(),
            checks: Vec::new(),
        };
        if axes.len() > 1 {
            let line = (1..).zip(source.lines()).filter(|(_, line)| line.contains('{')).last().map_or(1, |(number, _)| number);
            return Err(figure.error(line, "found a second `{…}`, expected one choice at most"));
        }
        let sections = figure.read_lines(source)?;
        figure.choice_restarts = sections.setup.lines().any(|line| !line.starts_with('#') && line.contains('{'));
        for choice in 0..figure.choices.len().max(1) {
            let chosen = |text: &str| scenario::substitute(text, &axes, [choice, 0]);
            let setup = Script::parse(&chosen(&sections.setup))
                .map_err(|ScenarioError { line, cause: error }| figure.error(line, error.to_string()))?;
            let action = |(line, key, is_step, text): &(usize, String, bool, String)| {
                let scenario = Scenario::parse_part(&chosen(text)).map_err(StoryError::in_file(&file))?;
                if let Some((line, _)) =
                    scenario.directives.iter().find(|(_, mark)| matches!(mark, Directive::Show(_) | Directive::Twin(_)))
                {
                    return Err(figure.error(*line, "found `show`, which only questions know; expected a command, `say`, `ask` or `goal`"));
                }
                if scenario.script.steps.is_empty() {
                    return Err(figure.error(*line, format!("found nothing that `{key}` does, expected indented commands below it")));
                }
                Ok(FigureAction { key: key.clone(), is_step: *is_step, scenario })
            };
            let actions = sections.actions.iter().map(action).collect::<Result<_, _>>()?;
            figure.variants.push(FigureVariant { setup, actions });
        }
        Ok(figure)
    }

    pub fn has_detail(&self, detail: FigureDetail) -> bool {
        self.details.contains(&detail)
    }

    /// The buttons and steps, in the order of the file.
    pub fn actions(&self) -> &[FigureAction] {
        &self.variants[0].actions
    }

    /// The index of the button that is drawn on the producer's card. It is the first button that sends records and is not a step.
    pub fn send_button_index(&self) -> Option<usize> {
        let sends = |action: &FigureAction| action.scenario.script.steps.iter().any(|step| sent_by(&step.command).is_some());
        self.actions().iter().position(|action| !action.is_step && sends(action))
    }

    pub(super) fn error(&self, line: usize, why: impl Into<String>) -> StoryError {
        StoryError::new(&format!("{}.txt", self.name), line, why)
    }

    /// Stores the figure directives in `self`, and returns the setup and action texts.
    fn read_lines(&mut self, source: &str) -> Result<Sections, StoryError> {
        let mut sections = Sections::default();
        let mut lines = (1..).zip(source.lines()).peekable();
        while let Some((number, line)) = lines.next() {
            let words: Vec<&str> = line.split('#').next().unwrap_or_default().split_whitespace().collect();
            let wrong = |expected: &str| format!("found `{}`, expected {expected}", line.trim());
            match words[..] {
                ["draw", ref details @ ..] => {
                    let details: Result<Vec<FigureDetail>, _> = details.iter().map(|detail| detail.parse()).collect();
                    let expected = format!("some of `{}`", FigureDetail::VARIANTS.join("`, `"));
                    self.details.extend(details.map_err(|_| self.error(number, wrong(&expected)))?);
                }
                ["hold"] => self.waits_for_next = true,
                ["switch", ref brokers @ ..] => {
                    let brokers: Result<Vec<i32>, _> = brokers.iter().map(|broker| broker.parse()).collect();
                    self.switch_line = number;
                    self.switches = brokers.map_err(|_| self.error(number, wrong("the numbers of brokers, as `switch 1 2`")))?;
                }
                ["choice", ref names @ ..] if names.len() == self.choices.len() => {
                    self.choices = names.iter().map(|name| (*name).to_owned()).collect();
                }
                ["choice", ..] => return Err(self.error(number, wrong("one name for each value in `{…}`"))),
                [kind @ ("button" | "step"), key] if sections.actions.iter().all(|(_, other, ..)| other != key) => {
                    let mut text = "\n".repeat(number);
                    while let Some((_, line)) = lines.next_if(|(_, line)| line.is_empty() || line.starts_with([' ', '\t'])) {
                        text.extend([line.trim_start(), "\n"]);
                    }
                    sections.actions.push((number, key.to_owned(), kind == "step", text));
                }
                ["button" | "step", ..] => return Err(self.error(number, wrong("one key that no other button has"))),
                ["check", ..] => {
                    let expected = format!("`check PRESS…: COMMAND`, then `{ANSWER_SEPARATOR}` and the command's answer");
                    let parts = line.split_once(':').filter(|_| lines.next_if(|(_, line)| line.trim_end() == ANSWER_SEPARATOR).is_some());
                    let (presses, command) = parts.ok_or_else(|| self.error(number, wrong(&expected)))?;
                    let command = Command::parse(command.trim()).map_err(|error| self.error(number, error.to_string()))?;
                    let presses = presses.split_whitespace().skip(1).map(str::to_owned).collect();
                    let answer = std::iter::from_fn(|| lines.next_if(|(_, line)| !line.trim().is_empty()));
                    let answer = answer.map(|(_, line)| line.trim_end().to_owned()).collect();
                    self.checks.push(FigureCheck { line: number, presses, command, answer });
                }
                _ => {
                    let missing = number - 1 - sections.setup.lines().count();
                    sections.setup.extend(["\n".repeat(missing).as_str(), line, "\n"]);
                }
            }
        }
        Ok(sections)
    }
}

impl FigureAction {
    /// The answer options, if the action asks a question.
    pub fn options(&self) -> &[String] {
        &self.scenario.options
    }

    pub(super) fn goals(&self) -> impl Iterator<Item = (usize, &Goal)> {
        self.scenario.directives.iter().filter_map(|(line, mark)| if let Directive::Goal(goal) = mark { Some((*line, goal)) } else { None })
    }
}

/// Returns the `SendSpec` in a command, if the command sends records.
pub(super) fn sent_by(command: &Command) -> Option<&crate::language::command::SendSpec> {
    match command {
        Command::Send { send, .. } | Command::Produce { send, .. } => Some(send),
        _ => None,
    }
}
