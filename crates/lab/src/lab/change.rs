//! A single change to a run, in text form such as `acks=all`, `p1 acks=0`, `without stop 1` or `kill 1 instead of stop 1`.

use super::group_protocol::GroupProtocol;
use super::{Lab, RecordedCommand};
use crate::cluster::apply::Refusal;
use crate::kafka::record::is_internal;
use crate::language::command::Command;
use crate::language::grammar::{ExpectedSyntax, ParseError};
use crate::scenario::error::LineError;
use crate::scenario::script::Script;
use std::collections::BTreeSet;
use std::fmt;
use std::rc::Rc;

/// Example arguments for `twin` in the console and for `kafka-playground compare FILE`.
pub const EXAMPLES: &[&str] = &["acks=all", "p1 acks=0", "profile=3.9-zk", "without kill 1", "stop 1 instead of kill 1"];

const WITHOUT: &str = "without ";
const INSTEAD_OF: &str = " instead of ";

/// The one difference between a run and its twin.
#[derive(Clone, Debug, PartialEq)]
pub enum Change {
    /// Overrides a setting, such as `acks=all`, or several that are separated by spaces. If `of` names a client or topic, the
    /// override applies only there.
    Setting { of: Option<Rc<str>>, setting: Rc<str> },
    /// Makes the members of a group use another protocol.
    Protocol { group: Rc<str>, protocol: GroupProtocol },
    /// Omits the latest occurrence of this command.
    Without(Rc<Command>),
    /// Replaces the latest command that equals `of` with `command`.
    Instead { of: Rc<Command>, command: Rc<Command> },
}

impl Change {
    pub fn setting(setting: impl Into<Rc<str>>) -> Change {
        Change::Setting { of: None, setting: setting.into() }
    }

    /// Parses `line` as a change to the run whose commands are `run`.
    ///
    /// # Errors
    /// Fails if the line is malformed, if the change applies to no command of the run, or if it produces an invalid configuration.
    pub fn parse(line: &str, run: &[RecordedCommand]) -> Result<Change, LineError> {
        let line = line.trim();
        // Replace the preceding text with spaces, so that errors report the right column.
        let padded = |part: &str, before: usize| " ".repeat(before) + part;
        let command = |part: &str, before: usize| Command::parse(&padded(part, before)).map(Rc::new).map_err(LineError::Unreadable);
        let (change, found, at, expected) = if let Some(command_line) = line.strip_prefix(WITHOUT) {
            (Change::Without(command(command_line, WITHOUT.len())?), command_line, WITHOUT.len(), ExpectedSyntax::OfThisRun)
        } else if let Some((other, of)) = line.split_once(INSTEAD_OF) {
            let at = other.chars().count() + INSTEAD_OF.len();
            (Change::Instead { of: command(of, at)?, command: command(other, 0)? }, of, at, ExpectedSyntax::OfThisRun)
        } else {
            let (of, setting) = line.split_once(' ').filter(|(of, _)| !of.contains('=')).unzip();
            let setting = setting.unwrap_or(line).trim();
            (Change::Setting { of: of.map(Rc::from), setting: setting.into() }, line, 0, ExpectedSyntax::Change)
        };
        let unknown = || ParseError { column: at + 1, found: found.to_owned(), expected, nearest: None };
        let first = change.first_affected(run).and_then(|first| run.get(first)).ok_or_else(|| LineError::Unreadable(unknown()))?;
        match change.apply_to(&first.command) {
            // The error's column refers to the rewritten command, not to the line that the user typed.
            Err(error) => Err(LineError::Unreadable(ParseError { column: 1, ..error })),
            Ok(other) => match other.and_then(|command| command.config_error()) {
                Some(error) => Err(LineError::Refused(Refusal::Config(error))),
                None => Ok(change),
            },
        }
    }

    /// The index of the first command that this change affects.
    pub(super) fn first_affected(&self, run: &[RecordedCommand]) -> Option<usize> {
        match self {
            Change::Setting { of, setting } => {
                let first = |setting| run.iter().position(|recorded| recorded.command.with_setting(of.as_deref(), setting).is_some());
                // `None` is the least value, so each of the settings must affect some command.
                setting.split_whitespace().map(first).min()?
            }
            Change::Protocol { group, protocol } => run.iter().position(|recorded| protocol.apply_to(group, &recorded.command).is_some()),
            Change::Without(command) | Change::Instead { of: command, .. } => run.iter().rposition(|recorded| recorded.command == *command),
        }
    }

    /// The setting as the original run has it, formatted as `name=value`. `None` if that run does not set it, or has several values.
    pub fn original_setting(&self, run: &[RecordedCommand]) -> Option<String> {
        let Change::Setting { setting, .. } = self else { return None };
        let (name, _) = setting.split_once('=').filter(|_| !setting.contains(' '))?;
        let value = run.get(self.first_affected(run)?)?.command.setting(name)?;
        let is_uniform = run.iter().filter_map(|recorded| recorded.command.setting(name)).all(|other| other == value);
        is_uniform.then(|| format!("{name}={value}"))
    }

    /// Writes the change into a scenario. Unlike in a twin, each command then waits for the previous one, however long that takes. Returns
    /// `None` if the scenario gives times itself, or if the change makes it invalid.
    pub fn apply_to_scenario(&self, scenario: &str) -> Option<String> {
        let script = Script::parse(scenario).ok().filter(|script| script.steps.iter().all(|step| step.when.is_none()))?;
        let commands: Vec<_> = script.steps.into_iter().map(|step| Rc::new(step.command)).collect();
        let only = match self {
            Change::Without(of) | Change::Instead { of, .. } => Some(commands.iter().rposition(|command| command == of)?),
            Change::Setting { .. } | Change::Protocol { .. } => None,
        };
        let mut text = String::new();
        for (index, command) in commands.into_iter().enumerate() {
            let changed = if only.is_none_or(|only| only == index) { self.apply_to(&command).ok()? } else { Some(command) };
            text.extend(changed.map(|command| format!("{command}\n")));
        }
        Some(text)
    }

    /// A topic that a setting for all topics would not reach, because a client has created it.
    pub(super) fn unreached_topic(&self, run: &Lab) -> Option<Rc<str>> {
        let Change::Setting { of: None, setting } = self else { return None };
        let commands = || run.commands().iter().map(|recorded| &*recorded.command);
        let is_default = |name: &str| commands().any(|command| matches!(command, Command::Cluster(_)) && command.setting(name).is_some());
        let mut names = setting.split_whitespace().filter_map(|setting| Some(setting.split_once('=')?.0));
        names.find(|name| Command::is_topic_setting(name) && !is_default(name))?;
        let declared: BTreeSet<_> = commands().filter_map(Command::declared_topic).collect();
        run.world().metadata()?.topics.keys().find(|topic| !is_internal(topic) && !declared.contains(topic)).cloned()
    }

    /// Whether the change omits a `wait`, or gives it another duration.
    pub(super) fn is_of_wait(&self) -> bool {
        let is_wait = |command: &Command| matches!(command, Command::Wait { .. });
        match self {
            Change::Without(of) => is_wait(of),
            Change::Instead { of, command } => is_wait(of) && is_wait(command),
            Change::Setting { .. } | Change::Protocol { .. } => false,
        }
    }

    /// Whether the change affects one command rather than all matching commands.
    pub(super) fn affects_one_command(&self) -> bool {
        matches!(self, Change::Without(_) | Change::Instead { .. })
    }

    /// Applies the change to a command. Returns the same command, a replacement, or `None` if the command is omitted.
    pub(crate) fn apply_to(&self, command: &Rc<Command>) -> Result<Option<Rc<Command>>, ParseError> {
        let other = match self {
            Change::Setting { of, setting } => setting.split_whitespace().try_fold(None, |changed: Option<Command>, setting| {
                Ok(changed.as_ref().unwrap_or(command).with_setting(of.as_deref(), setting).transpose()?.or(changed))
            })?,
            Change::Protocol { group, protocol } => protocol.apply_to(group, command),
            Change::Without(without) if without == command => return Ok(None),
            Change::Instead { of, command: other } if of == command => return Ok(Some(other.clone())),
            Change::Without(_) | Change::Instead { .. } => None,
        };
        // Return the original `Rc` if the change had no effect.
        Ok(Some(other.filter(|other| *other != **command).map_or_else(|| command.clone(), Rc::new)))
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Change::Setting { of: None, setting } => f.write_str(setting),
            Change::Setting { of: Some(of), setting } => write!(f, "{of} {setting}"),
            Change::Protocol { protocol, .. } => {
                let [protocol, assignor] = protocol.configs().map(|(name, value)| format!("{name}={value}"));
                write!(f, "{protocol} {assignor}")
            }
            Change::Without(command) => write!(f, "{WITHOUT}{command}"),
            Change::Instead { of, command } => write!(f, "{command}{INSTEAD_OF}{of}"),
        }
    }
}
