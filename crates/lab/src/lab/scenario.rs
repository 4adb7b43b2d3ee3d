//! Prints a run as a scenario that reproduces the same world.

use super::{Lab, RecordedCommand};
use crate::language::command::Command;
use std::fmt::Write;

/// Formats recorded commands as a scenario. The first N commands get no timestamp, where N is `in_turn`; see [`Lab::sequential_len`].
pub fn format_scenario(commands: &[RecordedCommand], in_turn: usize) -> String {
    let mut text = String::new();
    for (index, RecordedCommand { when, command, .. }) in commands.iter().enumerate() {
        // Writing into a String cannot fail.
        let _ = if index < in_turn { writeln!(text, "{command}") } else { writeln!(text, "{when} {command}") };
    }
    text
}

/// Prepends a title comment to a scenario, where `Script::title` finds it.
pub fn with_title(title: &str, scenario: String) -> String {
    if title.is_empty() { scenario } else { format!("# {title}\n{scenario}") }
}

/// Whether the first command of a text creates a cluster or loads a stored world.
pub fn is_complete_scenario(text: &str) -> bool {
    let first = text.lines().map(Command::parse_line).find(|line| !matches!(line, Ok(None)));
    matches!(first, Some(Ok(Some(Command::Cluster(_) | Command::World(_)))))
}

impl Lab {
    /// The scenario of the whole run, up to its end.
    pub fn scenario(&self) -> String {
        format!("{}{}\n", format_scenario(self.commands(), self.sequential_len()), self.world_at_end().when())
    }

    /// The scenario of the run up to the playhead.
    pub fn scenario_so_far(&self) -> String {
        format!("{}{}\n", format_scenario(&self.commands()[..self.applied_count()], self.sequential_len()), self.world().when())
    }
}
