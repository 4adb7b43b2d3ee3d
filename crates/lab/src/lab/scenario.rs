//! Prints a run as a scenario that gives the same world when it is opened.

use super::{Lab, Recorded};
use crate::world::command::Command;
use std::fmt::Write;

/// The scenario of recorded commands. The first ones stand without their instants, since each began [in turn](Lab::in_turn).
pub fn scenario_of(commands: &[Recorded], in_turn: usize) -> String {
    let mut text = String::new();
    for (index, Recorded { when, command, .. }) in commands.iter().enumerate() {
        // Writing into a String cannot fail.
        let _ = if index < in_turn { writeln!(text, "{command}") } else { writeln!(text, "{when} {command}") };
    }
    text
}

/// Writes a title over a scenario, where `Script::title` finds it.
pub fn titled(title: &str, scenario: String) -> String {
    if title.is_empty() { scenario } else { format!("# {title}\n{scenario}") }
}

/// Whether a text makes a cluster of its own, or goes on with a stored one, before it does anything else.
pub fn is_whole(text: &str) -> bool {
    let first = text.lines().map(Command::parse_line).find(|line| !matches!(line, Ok(None)));
    matches!(first, Some(Ok(Some(Command::Cluster(_) | Command::World(_)))))
}

impl Lab {
    /// The scenario of the whole run, up to its end.
    pub fn scenario(&self) -> String {
        format!("{}{}\n", scenario_of(self.commands(), self.in_turn()), self.end().when())
    }

    /// The scenario of the run up to the playhead.
    pub fn scenario_so_far(&self) -> String {
        format!("{}{}\n", scenario_of(&self.commands()[..self.applied()], self.in_turn()), self.world().when())
    }
}
