//! Scenario files: commands with their expected answers. A file can be printed again without changing a byte.
//!
//! A command starts when those before it have their answers. `@9.427123 kill 1` gives it at that instant instead (in seconds since the
//! start), whatever is still waiting, after everything due by then; `@9.427123+2 kill 1` comes after only two steps of that very instant.
//! An instant on a line of its own belongs to the next command, or is where the run ends.

use std::fmt::Write;

use super::command::{Command, When};
use super::error::{LineError, ScenarioError};
use super::grammar::parse_timed;

/// A command of a scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// The command's line, from 1.
    pub line_no: usize,
    /// The comment above it, without `#`.
    pub comment: Option<String>,
    /// When it is given; `None` if it waits for the answers of the commands before it.
    pub when: Option<When>,
    pub command: Command,
    /// The lines of the expected answer, if the file has one.
    pub expected: Option<Vec<String>>,
    /// The text of the file up to the answer.
    text: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Script {
    pub steps: Vec<Step>,
    /// Where the run ends; `None` if it ends with the last answer.
    pub end: Option<When>,
    /// The text after the last answer.
    rest: String,
}

/// The line between a command and its answer.
pub const ANSWER: &str = "----";

impl Script {
    /// Parses a file. An error has the number of the line, from 1.
    pub fn parse(text: &str) -> Result<Script, ScenarioError> {
        let mut script = Script::default();
        let mut comment: Option<String> = None;
        let mut last: Option<When> = None;
        let mut lines = text.split_inclusive('\n').zip(1..).peekable();
        while let Some((raw, line_no)) = lines.next() {
            let line = bare(raw);
            let answers = match script.steps.last_mut() {
                // This line begins an answer only directly below a command.
                Some(step) if line == ANSWER && step.expected.is_none() && script.rest.is_empty() => Some(step),
                _ => None,
            };
            if let Some(step) = answers {
                let mut expected = Vec::new();
                while let Some((answer, _)) = lines.next_if(|(answer, _)| !bare(answer).trim().is_empty()) {
                    expected.push(bare(answer).to_owned());
                }
                step.expected = Some(expected);
                continue;
            }
            let (when, command) = parse_timed(line, last).map_err(|error| LineError::Unreadable(error).at(line_no))?;
            last = when.or(last);
            script.end = when.or(script.end);
            match command {
                Some(command) => {
                    let text = std::mem::take(&mut script.rest) + raw;
                    let when = script.end.take();
                    script.steps.push(Step { line_no, comment: comment.take(), when, command, expected: None, text });
                }
                None => {
                    script.rest.push_str(raw);
                    match line.trim().strip_prefix('#') {
                        Some(words) => {
                            let comment = comment.get_or_insert_default();
                            if !comment.is_empty() {
                                comment.push('\n');
                            }
                            comment.push_str(words.strip_prefix(' ').unwrap_or(words));
                        }
                        // Of several comments separated by blank lines, only the last belongs to the command.
                        None if comment.is_some() && lines.peek().is_some_and(|(next, _)| bare(next).trim_start().starts_with('#')) => {
                            comment = None
                        }
                        None => {}
                    }
                }
            }
        }
        Ok(script)
    }

    /// Prints the file with these answers, one per command, instead of its own. An empty answer prints nothing, and commands without one
    /// (if the run stopped) print none.
    pub fn print(&self, answers: &[Vec<String>]) -> String {
        let mut text = String::new();
        let mut answered = false;
        for (i, step) in self.steps.iter().enumerate() {
            separate(&mut text, answered, &step.text);
            text.push_str(&step.text);
            let answer = answers.get(i).map_or(&[][..], Vec::as_slice);
            answered = !answer.is_empty();
            // A file may state explicitly that there is no answer.
            if answered || step.expected.as_ref().is_some_and(Vec::is_empty) {
                if !text.ends_with('\n') {
                    text.push('\n');
                }
                let _ = writeln!(text, "{ANSWER}");
            }
            for line in answer {
                let _ = writeln!(text, "{line}");
            }
        }
        separate(&mut text, answered, &self.rest);
        text.push_str(&self.rest);
        text
    }

    /// The first line of the comment above the first command; empty without one.
    pub fn title(&self) -> &str {
        let comment = self.steps.first().and_then(|step| step.comment.as_deref());
        comment.and_then(|comment| comment.lines().next()).unwrap_or_default().trim()
    }

    /// How many commands come before the first instant: they set the scene up.
    pub fn opening(&self) -> usize {
        self.steps.iter().take_while(|step| step.when.is_none()).count()
    }

    /// The expected answers, in the form that [`Script::print`] takes.
    pub fn expected(&self) -> Vec<Vec<String>> {
        self.steps.iter().map(|step| step.expected.clone().unwrap_or_default()).collect()
    }
}

/// Adds the blank line that ends an answer, if the file has none.
fn separate(text: &mut String, answered: bool, next: &str) {
    let blank = next.split('\n').next().is_some_and(|line| line.trim().is_empty());
    if answered && !next.is_empty() && !blank {
        text.push('\n');
    }
}

/// A line without its line ending.
fn bare(line: &str) -> &str {
    let line = line.strip_suffix('\n').unwrap_or(line);
    line.strip_suffix('\r').unwrap_or(line)
}

/// Whether an answer is as expected, line by line; `*` matches any text.
pub fn answer_matches(expected: &[String], actual: &[String]) -> bool {
    expected.len() == actual.len() && expected.iter().zip(actual).all(|(expected, actual)| line_matches(expected, actual))
}

fn line_matches(expected: &str, actual: &str) -> bool {
    let mut pieces = expected.split('*');
    let first = pieces.next().unwrap_or("");
    let Some(mut rest) = actual.strip_prefix(first) else { return false };
    let Some(last) = pieces.next_back() else { return rest.is_empty() };
    for piece in pieces {
        // Taking the earliest match leaves the most text for the remaining pieces.
        match rest.find(piece) {
            Some(at) => rest = &rest[at + piece.len()..],
            None => return false,
        }
    }
    rest.ends_with(last)
}
