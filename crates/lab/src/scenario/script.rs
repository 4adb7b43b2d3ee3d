//! Scenario files: commands with their expected output. A parsed file can be printed again with its layout and comments.
//!
//! A command is applied once the previous commands have completed. `@9.427123 kill 1` applies it at that timestamp instead (in seconds
//! since the start), after all events due by then, even if earlier commands are still pending. `@9.427123+2 kill 1` applies it after only
//! two steps of that instant. A timestamp on a line of its own applies to the next command, or marks the end of the run.

use crate::kafka::fault::matches_pattern;
use std::fmt::Write;

use crate::language::command::{Command, When};
use crate::language::grammar::{Author, COMMANDS, ExpectedSyntax, PLAIN_QUOTES, ParseError, duration as parse_duration, parse_timed};
use crate::language::limits::Limit;
use crate::scenario::error::{LineError, ScenarioError};
use crate::scenario::input::normalize;
use crate::scenario::stamp::{self, Stamp, Wholeness};

/// A command of a scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScriptStep {
    /// The command's line number, starting at 1.
    pub line_no: usize,
    /// The comment above the command, without `#`.
    pub comment: Option<String>,
    /// The command's timestamp, or `None` if it waits for the previous commands to complete.
    pub when: Option<When>,
    pub command: Command,
    /// The lines of the expected output, if the file has any.
    pub expected: Option<Vec<String>>,
    /// The source text from the end of the previous command up to this command's expected output.
    text: String,
}

/// A parsed scenario file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Script {
    pub steps: Vec<ScriptStep>,
    /// The timestamp at which the run ends, or `None` if it ends when the last command completes.
    pub end: Option<When>,
    pub stamp: Stamp,
    /// The source text after the last command and its expected output.
    rest: String,
}

/// The line between a command and its expected output.
pub const ANSWER_SEPARATOR: &str = "----";

impl Script {
    /// Parses a scenario file.
    ///
    /// # Errors
    /// Returns the number (starting at 1) and the error of the first malformed line.
    pub fn parse(text: &str) -> Result<Script, ScenarioError> {
        Script::parse_above(text, usize::MAX)
    }

    /// Parses the part of a scenario file that is above the line with the number `end_line`.
    ///
    /// # Errors
    /// See [`Script::parse`].
    pub fn parse_above(text: &str, end_line: usize) -> Result<Script, ScenarioError> {
        let text = normalize(text);
        let stamp = Stamp::read(&text);
        if stamp.is_too_new {
            return Err(LineError::TooNew { release: stamp.release.unwrap_or_default() }.at_line(1));
        }
        let text = stamp.whole_lines(&text);
        let author = author_of(text, &stamp);
        let mut script = Script { stamp, ..Script::default() };
        let mut command_count = 0;
        let mut comment: Option<String> = None;
        let mut last: Option<When> = None;
        let mut lines = text.split_inclusive('\n').zip(1..end_line).peekable();
        while let Some((raw, line_no)) = lines.next() {
            let line = strip_line_ending(raw);
            if is_separator(line) {
                let mut expected = Vec::new();
                while let Some((answer, line_no)) = lines.next_if(|(answer, _)| !answer.trim().is_empty()) {
                    if script.is_misplaced_in_answer(answer) {
                        return Err(misplaced(answer, ExpectedSyntax::AnswerEnd).at_line(line_no));
                    }
                    expected.push(strip_line_ending(answer).to_owned());
                }
                let step = script.steps.last_mut().filter(|step| step.expected.is_none() && script.rest.is_empty());
                step.ok_or_else(|| misplaced(line, ExpectedSyntax::CommandAbove).at_line(line_no))?.expected = Some(expected);
                continue;
            }
            let (when, command) = parse_timed(line, last, author).map_err(|error| LineError::Unreadable(error).at_line(line_no))?;
            last = when.or(last);
            script.end = when.or(script.end);
            match command {
                Some(mut command) => {
                    let mut raw = raw.to_owned();
                    // A typed line that ends with a backslash goes on in an indented line, or in one that begins with an option.
                    while let Command::Type { line, .. } = &mut command
                        && let Some(start) = line.trim_end().strip_suffix('\\')
                        && let Some((next, _)) = lines.next_if(|(next, _)| next.starts_with([' ', '\t', '-']) && !is_separator(next))
                    {
                        *line = format!("{start}{}", strip_line_ending(next)).into();
                        raw += next;
                    }
                    command_count += u64::from(!matches!(command, Command::Outside(_)));
                    if command_count > Limit::Commands.max() {
                        return Err(LineError::TooLarge(Limit::Commands).at_line(line_no));
                    }
                    let text = std::mem::take(&mut script.rest) + &raw;
                    let when = script.end.take();
                    script.steps.push(ScriptStep { line_no, comment: comment.take(), when, command, expected: None, text });
                }
                None => {
                    script.rest.push_str(raw);
                    match line.trim().strip_prefix('#') {
                        Some(_) if line.starts_with(stamp::PREFIX) => {}
                        Some(words) => {
                            let comment = comment.get_or_insert_default();
                            if !comment.is_empty() {
                                comment.push('\n');
                            }
                            comment.push_str(words.strip_prefix(' ').unwrap_or(words));
                        }
                        // Of several comments separated by blank lines, only the last belongs to the command.
                        None if comment.is_some()
                            && lines.peek().is_some_and(|(next, _)| strip_line_ending(next).trim_start().starts_with('#')) =>
                        {
                            comment = None
                        }
                        None => {}
                    }
                }
            }
        }
        Ok(script)
    }

    /// Whether a line of an expected answer is really a command, a timestamp or a separator.
    fn is_misplaced_in_answer(&self, line: &str) -> bool {
        // `describe group` begins a line with the name of a member, which may also be the name of a command.
        let names_member = |step: &ScriptStep| match &step.command {
            Command::Consumer { consumer, .. } | Command::Share { consumer, .. } => line.split_whitespace().next() == Some(consumer),
            _ => false,
        };
        let is_command = parse_timed(line, None, Author::Person).is_ok_and(|parsed| parsed != (None, None));
        // A mistyped command counts too. The only answer that begins with a command's name is a share group's `start`.
        let is_meant = |word: &str| word != "start" && COMMANDS.iter().any(|(name, _)| *name == word);
        // A program in the terminal can print any word.
        let is_typed = self.steps.last().is_some_and(|step| matches!(step.command, Command::Type { .. }));
        let is_command = is_command || (!is_typed && line.split_whitespace().next().is_some_and(is_meant));
        is_separator(line) || (is_command && !self.steps.iter().any(names_member))
    }

    /// Formats the file with its expected output replaced by `answers`, which has one entry per command. A command gets no output block if
    /// its entry is empty or missing. Entries are missing if the run stopped early.
    pub fn print(&self, answers: &[Vec<String>]) -> String {
        let mut text = String::new();
        let mut answered = false;
        for (i, step) in self.steps.iter().enumerate() {
            separate(&mut text, answered, &step.text);
            text.push_str(&step.text);
            let answer = answers.get(i).map_or(&[][..], Vec::as_slice);
            answered = !answer.is_empty();
            // A file may state explicitly that a command has no output.
            if answered || step.expected.as_ref().is_some_and(Vec::is_empty) {
                if !text.ends_with('\n') {
                    text.push('\n');
                }
                let _ = writeln!(text, "{ANSWER_SEPARATOR}");
            }
            for line in answer {
                let _ = writeln!(text, "{line}");
            }
        }
        separate(&mut text, answered, &self.rest);
        text.push_str(&self.rest);
        text
    }

    /// The first line of the comment above the first command, or an empty string if there is no such comment.
    pub fn title(&self) -> &str {
        let comment = self.steps.first().and_then(|step| step.comment.as_deref());
        comment.and_then(|comment| comment.lines().next()).unwrap_or_default().trim()
    }

    /// The number of setup commands, which are those before the first timestamp.
    pub fn setup_len(&self) -> usize {
        self.steps.iter().take_while(|step| step.when.is_none()).count()
    }

    /// The expected answers, in the form that [`Script::print`] takes.
    pub fn expected_answers(&self) -> Vec<Vec<String>> {
        self.steps.iter().map(|step| step.expected.clone().unwrap_or_default()).collect()
    }
}

/// Whether a line separates a command from its expected output.
pub fn is_separator(line: &str) -> bool {
    line.trim() == ANSWER_SEPARATOR
}

/// Releases that wrote no stamp printed a leading quote bare. Their saved runs end with a timestamp on a line of its own, unless cut.
fn author_of(text: &str, stamp: &Stamp) -> Author {
    let last = text.trim_end().rsplit('\n').find(|line| !line.starts_with(stamp::PREFIX)).unwrap_or_default();
    let is_saved = stamp.wholeness == Wholeness::Cut || matches!(parse_timed(last, None, Author::Printer), Ok((Some(_), None)));
    if is_saved && stamp.release.is_none() { Author::Printer } else { Author::Person }
}

/// The error for a whole line that is in the wrong place.
fn misplaced(line: &str, expected: ExpectedSyntax) -> LineError {
    let column = line.chars().take_while(|letter| letter.is_whitespace()).count() + 1;
    LineError::Unreadable(ParseError { column, found: line.trim().to_owned(), expected, nearest: None })
}

/// Appends a blank line after a command's output, unless the following text already starts with one.
fn separate(text: &mut String, answered: bool, next: &str) {
    let blank = next.split('\n').next().is_some_and(|line| line.trim().is_empty());
    if answered && !next.is_empty() && !blank {
        text.push('\n');
    }
}

/// A line without its line ending.
fn strip_line_ending(line: &str) -> &str {
    line.strip_suffix('\n').unwrap_or(line)
}

/// Whether an answer is as expected, line by line; `*` matches any text, and `~20s` a similar duration. Spaces around a line are ignored.
pub fn answer_matches(expected: &[String], actual: &[String]) -> bool {
    expected.len() == actual.len()
        && expected.iter().zip(actual).all(|(expected, actual)| {
            matches_pattern(actual.trim(), expected.trim()) || matches_pattern(actual, expected) || is_about(expected.trim(), actual.trim())
        })
}

/// Whether `expected` is a duration such as `~20s`, and `actual` is within 25 % of it.
fn is_about(expected: &str, actual: &str) -> bool {
    let both = expected.strip_prefix('~').and_then(parse_duration).zip(parse_duration(actual));
    both.is_some_and(|(expected, actual)| (actual - expected).abs() * 4 <= expected)
}

/// Returns a scenario to which further lines can be appended. Only an empty line ends the expected answer of its last command.
pub fn for_appending(scenario: &str) -> String {
    let scenario = normalize(scenario.trim_end());
    let mut lines: Vec<String> = scenario.lines().map(str::to_owned).collect();
    // The last line decides what plain quotes mean, so commands that have any are printed in a form that has only one meaning.
    let has_quotes = |line: &str| PLAIN_QUOTES.iter().any(|(open, _)| line.contains(*open));
    for step in Script::parse(&scenario).map(|script| script.steps).unwrap_or_default() {
        if let Some(line) = lines.get_mut(step.line_no - 1).filter(|line| has_quotes(line)) {
            *line = step.when.map_or_else(|| step.command.to_string(), |when| format!("{when} {}", step.command));
        }
    }
    let scenario = lines.join("\n");
    format!("{scenario}{}", if scenario.lines().any(is_separator) { "\n\n" } else { "\n" })
}
