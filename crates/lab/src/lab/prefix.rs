//! Detects whether a run still begins with the commands that were seen earlier.

use super::Recorded;
use crate::world::command::Command;
use std::rc::Rc;

/// The first commands of a run, compared by identity: the commands of another branch differ even if their text is the same.
#[derive(Clone, Debug)]
pub struct Prefix {
    count: usize,
    /// Each command is recorded once, after its predecessors, so the last command identifies the whole prefix.
    last: Option<Rc<Command>>,
}

impl Prefix {
    pub fn of(commands: &[Recorded]) -> Prefix {
        Prefix { count: commands.len(), last: commands.last().map(|recorded| recorded.command.clone()) }
    }

    /// The number of commands in the prefix.
    pub fn count(&self) -> usize {
        self.count
    }

    /// Whether `commands` begins with this prefix.
    pub fn begins(&self, commands: &[Recorded]) -> bool {
        commands.get(..self.count).is_some_and(|first| Prefix::of(first) == *self)
    }
}

impl PartialEq for Prefix {
    fn eq(&self, other: &Prefix) -> bool {
        self.count == other.count && self.last.as_ref().map(Rc::as_ptr) == other.last.as_ref().map(Rc::as_ptr)
    }
}
