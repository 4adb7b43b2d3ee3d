//! Parses a question's scenario. It uses the ordinary scenario language, plus four directives (`say`, `show`, `ask`, `goal`) and `{…}`
//! lists of alternative values.

use super::{AxisChoice, QuestionError};
use crate::language::command::Command;
use crate::scenario::error::ScenarioError;
use crate::scenario::script::{ANSWER_SEPARATOR, Script, is_separator};
use std::cmp::Reverse;

const FILE: &str = "scenario.txt";
/// The maximum number of answer options, limited by how many buttons fit below the scene.
const MAX_OPTIONS: usize = 4;
/// The maximum number of values on an axis of the "Try it" grid. More cells would not fit across the side panel.
const MAX_AXIS_VALUES: usize = 12;

pub(super) fn scenario_error(line: usize, why: impl Into<String>) -> QuestionError {
    QuestionError { file: FILE, line, why: why.into() }
}

/// The values that "Try it" substitutes, one at a time, for a `{…}` placeholder in the scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VariantAxis {
    pub values: Vec<String>,
    /// The index of the value that the question itself uses.
    pub default_index: usize,
    /// The text between the braces. Placeholders with the same text share one axis.
    text: String,
}

impl VariantAxis {
    fn parse(text: &str) -> Result<VariantAxis, String> {
        let values: Vec<&str> = text.split_whitespace().collect();
        let own = values.iter().position(|value| value.starts_with('='));
        let Some(own) = own.filter(|_| (2..=MAX_AXIS_VALUES).contains(&values.len())) else {
            return Err(format!(
                "found `{{{text}}}`, expected 2 to {MAX_AXIS_VALUES} values and `=` before the question's own, as `{{1ms =2ms}}`"
            ));
        };
        let values = values.iter().enumerate().map(|(i, value)| if i == own { &value[1..] } else { value }.to_owned()).collect();
        Ok(VariantAxis { values, default_index: own, text: text.to_owned() })
    }
}

/// Parses the axes from a scenario's `{…}` placeholders. The axis with the most values comes first.
pub(crate) fn parse_axes(text: &str) -> Result<Vec<VariantAxis>, QuestionError> {
    let mut axes: Vec<VariantAxis> = Vec::new();
    replace(text, |inside| {
        if axes.iter().all(|axis| axis.text != inside) {
            axes.push(VariantAxis::parse(inside)?);
        }
        if axes.len() > 2 { Err("found a third `{…}`, expected at most two that differ".into()) } else { Ok(String::new()) }
    })?;
    axes.sort_by_cached_key(|axis| Reverse(axis.values.len()));
    Ok(axes)
}

/// Returns the scenario text with every `{…}` replaced by its chosen value.
pub(crate) fn substitute(text: &str, axes: &[VariantAxis], choice: AxisChoice) -> String {
    let chosen = |inside: &str| {
        let (axis, index) = axes.iter().zip(choice).find(|(axis, _)| axis.text == inside)?;
        axis.values.get(index).cloned()
    };
    replace(text, |inside| Ok(chosen(inside).unwrap_or_default())).unwrap_or_default()
}

/// Replaces each `{…}` placeholder outside of comments. `value` maps the text between the braces to its replacement.
fn replace(text: &str, mut value: impl FnMut(&str) -> Result<String, String>) -> Result<String, QuestionError> {
    let mut replaced = String::new();
    for (number, line) in (1..).zip(text.split_inclusive('\n')) {
        let mut rest = line;
        while let Some((before, after)) = rest.split_once('{').filter(|_| !line.trim_start().starts_with('#')) {
            let (inside, behind) = after.split_once('}').ok_or_else(|| scenario_error(number, "found `{`, expected `}` behind it"))?;
            replaced.push_str(before);
            replaced.push_str(&value(inside).map_err(|why| scenario_error(number, why))?);
            rest = behind;
        }
        replaced.push_str(rest);
    }
    Ok(replaced)
}

/// The condition under which an answer option is correct: `option` is correct if `command` returns `answer`.
#[derive(Clone, Debug)]
pub(crate) struct Goal {
    /// An index into [`Scenario::options`].
    pub(crate) option: usize,
    pub(crate) command: Command,
    pub(crate) answer: Vec<String>,
}

/// A scenario line that is not part of the ordinary scenario language.
#[derive(Clone, Debug)]
pub(crate) enum Directive {
    /// Shows the caption with this key from this point in the scenario onwards.
    Say(String),
    /// Highlights the named object from this point in the scenario onwards.
    Show(String),
    /// Defines how the twin run differs from this run. After answering, the user can view both runs side by side.
    Twin(String),
    Ask,
    Goal(Goal),
}

#[derive(Clone, Debug)]
pub(crate) struct Scenario {
    pub(crate) script: Script,
    /// The directives with their line numbers, in order.
    pub(crate) directives: Vec<(usize, Directive)>,
    pub(crate) options: Vec<String>,
    /// The line number of the `ask` directive.
    pub(crate) ask_line: usize,
}

impl Scenario {
    /// Parses a question's scenario, which must contain an `ask` followed by a command.
    pub(super) fn parse(text: &str) -> Result<Scenario, QuestionError> {
        let scenario = Scenario::parse_part(text)?;
        if scenario.ask_line == 0 || scenario.script.steps.last().is_none_or(|last| last.line_no <= scenario.ask_line) {
            return Err(scenario_error(
                scenario.ask_line.max(1),
                "found no `ask` with a command below it, expected one, such as `wait 10s`",
            ));
        }
        Ok(scenario)
    }

    /// Parses commands and directives, with or without an `ask`.
    pub(crate) fn parse_part(text: &str) -> Result<Scenario, QuestionError> {
        let (mut marks, mut options, mut ask_line) = (Vec::new(), Vec::new(), 0);
        // Directives are replaced by blank lines, so that errors in commands report the right line number.
        let mut commands = String::new();
        let mut lines = (1..).zip(text.lines()).peekable();
        while let Some((number, line)) = lines.next() {
            let mut words = line.split_whitespace().take_while(|word| !word.starts_with('#'));
            let first = words.next().unwrap_or_default();
            let rest: Vec<String> = words.map(str::to_owned).collect();
            let mark = match (first, &rest[..]) {
                ("say", [key]) => Directive::Say(key.clone()),
                ("say", _) => return Err(scenario_error(number, format!("found `{line}`, expected `say` and one key of the words"))),
                ("show", [thing]) => Directive::Show(thing.clone()),
                ("show", [twin, change @ ..]) if twin == "twin" && !change.is_empty() => Directive::Twin(change.join(" ")),
                ("show", _) => {
                    let expected = "expected `show` and one thing, as `broker-1`, or `show twin` and a change, as `acks=all`";
                    return Err(scenario_error(number, format!("found `{line}`, {expected}")));
                }
                ("ask", _) => {
                    let repeated = rest.iter().enumerate().any(|(i, option)| rest[..i].contains(option));
                    if ask_line > 0 || repeated || rest.len() == 1 || rest.len() > MAX_OPTIONS {
                        let expected = format!("expected a single `ask` with 2 to {MAX_OPTIONS} different options, or with none");
                        return Err(scenario_error(number, format!("found `{line}`, {expected}")));
                    }
                    (options, ask_line) = (rest, number);
                    Directive::Ask
                }
                ("goal", _) => {
                    let (option, command) = parse_goal(number, line, &options)?;
                    commands.push('\n');
                    if lines.next_if(|(_, line)| is_separator(line)).is_none() {
                        return Err(scenario_error(
                            number,
                            format!("found no answer, expected `{ANSWER_SEPARATOR}` and the answer that decides below"),
                        ));
                    }
                    let answer = std::iter::from_fn(|| lines.next_if(|(_, line)| !line.trim().is_empty()));
                    let answer: Vec<String> = answer.map(|(_, line)| line.trim_end().to_owned()).collect();
                    // The goal is checked as a command with its answer, on the same line numbers.
                    Script::parse(&format!("{}{command}\n{ANSWER_SEPARATOR}\n{}", "\n".repeat(number - 1), answer.join("\n")))
                        .map_err(|ScenarioError { line, cause }| scenario_error(line, cause.to_string()))?;
                    commands.push_str(&"\n".repeat(answer.len()));
                    Directive::Goal(Goal { option, command, answer })
                }
                _ => {
                    commands.push_str(line);
                    commands.push('\n');
                    // Copy an expected answer verbatim: its lines may look like directives.
                    while is_separator(line)
                        && let Some((_, answer)) = lines.next_if(|(_, line)| !line.trim().is_empty())
                    {
                        commands.push_str(answer);
                        commands.push('\n');
                    }
                    continue;
                }
            };
            marks.push((number, mark));
            commands.push('\n');
        }
        let script = Script::parse(&commands).map_err(|ScenarioError { line, cause: error }| scenario_error(line, error.to_string()))?;
        let has_goal = |option: usize| marks.iter().any(|(_, mark)| matches!(mark, Directive::Goal(goal) if goal.option == option));
        if let Some(option) = (0..options.len()).find(|option| !has_goal(*option)) {
            return Err(scenario_error(ask_line, format!("found no goal for `{0}`, expected `goal {0} …` further down", options[option])));
        }
        Ok(Scenario { script, directives: marks, options, ask_line })
    }
}

/// Parses a line `goal OPTION COMMAND` into the option's index and the command.
fn parse_goal(number: usize, line: &str, options: &[String]) -> Result<(usize, Command), QuestionError> {
    let (_, rest) = split_word(line);
    let (name, command) = split_word(rest);
    let Some(option) = options.iter().position(|option| option == name) else {
        let expected = if options.is_empty() { "`ask` before any goal".to_owned() } else { format!("one of `{}`", options.join("`, `")) };
        return Err(scenario_error(number, format!("found `{name}`, expected {expected}")));
    };
    // Pad the command with spaces, so that errors report the right column.
    let padded = " ".repeat(line.chars().count() - command.chars().count()) + command;
    match Command::parse_line(&padded).map_err(|error| scenario_error(number, error.to_string()))? {
        Some(command @ (Command::Describe(_) | Command::Read { .. })) => Ok((option, command)),
        _ => Err(scenario_error(
            number,
            format!("found `{}`, expected `describe …` or `read …`, which are answered at once", command.trim()),
        )),
    }
}

/// The first word of a text, and the rest.
fn split_word(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    text.split_at(text.find(char::is_whitespace).unwrap_or(text.len()))
}
