//! Tells whether a run is still the one that somebody has seen.

use super::Recorded;
use crate::world::command::Command;
use std::rc::Rc;

/// The first commands of a run. Two are equal if they have the very same commands: a branch has others, even if they read the same.
#[derive(Clone, Debug)]
pub struct Prefix {
    count: usize,
    /// A command is recorded once, behind those before it. So the last one stands for all.
    last: Option<Rc<Command>>,
}

impl Prefix {
    pub fn of(commands: &[Recorded]) -> Prefix {
        Prefix { count: commands.len(), last: commands.last().map(|recorded| recorded.command.clone()) }
    }

    /// How many commands it has.
    pub fn count(&self) -> usize {
        self.count
    }

    /// Whether a run begins with it.
    pub fn begins(&self, commands: &[Recorded]) -> bool {
        commands.get(..self.count).is_some_and(|first| Prefix::of(first) == *self)
    }
}

impl PartialEq for Prefix {
    fn eq(&self, other: &Prefix) -> bool {
        self.count == other.count && self.last.as_ref().map(Rc::as_ptr) == other.last.as_ref().map(Rc::as_ptr)
    }
}
