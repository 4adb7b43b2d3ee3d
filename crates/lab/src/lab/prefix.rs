//! Detects whether a run still begins with the commands that were seen earlier.

use super::RecordedCommand;
use crate::language::command::Command;
use std::rc::Rc;

/// Identifies the first N commands of a run. Commands are compared by pointer, so two commands with the same text from different branches
/// are not equal.
#[derive(Clone, Debug)]
pub struct CommandPrefix {
    count: usize,
    /// The last command of the prefix. It identifies the whole prefix, because each command is recorded only once.
    last: Option<Rc<Command>>,
}

impl CommandPrefix {
    pub fn from_commands(commands: &[RecordedCommand]) -> CommandPrefix {
        CommandPrefix { count: commands.len(), last: commands.last().map(|recorded| recorded.command.clone()) }
    }

    /// The number of commands in the prefix.
    pub(crate) fn count(&self) -> usize {
        self.count
    }

    /// Whether `commands` begins with this prefix.
    pub fn is_prefix_of(&self, commands: &[RecordedCommand]) -> bool {
        commands.get(..self.count).is_some_and(|first| CommandPrefix::from_commands(first) == *self)
    }
}

impl PartialEq for CommandPrefix {
    fn eq(&self, other: &CommandPrefix) -> bool {
        self.count == other.count && self.last.as_ref().map(Rc::as_ptr) == other.last.as_ref().map(Rc::as_ptr)
    }
}
