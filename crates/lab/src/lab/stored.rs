//! Writes a run as text that can be kept or passed on, and compares a run that was opened from such text with what the text says of it.

use super::review::RunReview;
use super::{Lab, RecordedCommand, format_scenario, with_title};
use crate::judge::Flaw;
use crate::language::command::Command;
use crate::scenario::stamp::{self, RELEASE, Stamp, Wholeness};
use crate::world::{World, canon, store};
use std::rc::Rc;

/// How a run differs from the one that was stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mismatch {
    /// The cluster ends in another state.
    End,
    /// The cluster ends as it did, but a promise gets another verdict.
    Verdicts,
    /// Another release stored the run without its verdicts, so they may have been others.
    UnknownVerdicts,
}

/// What is known about the text that a run was opened from.
#[derive(Clone, Debug, Default)]
pub(super) struct Source {
    pub(super) stamp: Stamp,
    pub(super) ends_differently: bool,
}

impl Lab {
    /// The scenario of the whole run for a file. It has no records of real clients, and says how the run ended.
    pub fn stored_scenario(&self) -> String {
        let text = self.scenario_to_share("");
        let result = stamp::result_line(stamp::add_to_checksum(0, &text), stamp::state_checksum(&self.world_at_end()));
        text + &result
    }

    /// Like [`Lab::stored_scenario`], but without the checksums that a link has in its own format.
    pub(super) fn scenario_to_share(&self, title: &str) -> String {
        let commands = Vec::from_iter(self.commands().iter().map(RecordedCommand::without_contents));
        let scenario = format!("{}{}\n", format_scenario(&commands, self.sequential_len()), self.world_at_end().when());
        self.first_line() + &with_title(title, scenario) + &stamp::verdicts_line(verdicts_checksum(&self.review()))
    }

    /// The stamp that a stored copy of the run begins with.
    pub fn first_line(&self) -> String {
        stamp::first_line(self.wholeness())
    }

    /// Why the run is not what happened to its real clients, if it is not.
    pub fn flaw(&self) -> Option<Flaw> {
        match self.wholeness() {
            Wholeness::Whole => None,
            Wholeness::Cut => Some(Flaw::EndMissing),
            Wholeness::Diverged => Some(Flaw::ReplayedDifferently),
        }
    }

    fn wholeness(&self) -> Wholeness {
        let Source { stamp, ends_differently } = &self.run.source;
        if *ends_differently && self.has_real_clients() { Wholeness::Diverged } else { stamp.wholeness }
    }

    fn has_real_clients(&self) -> bool {
        self.commands().iter().any(|recorded| matches!(*recorded.command, Command::Outside(_) | Command::World(_)))
    }

    /// Compares a run that has just been opened with what its text says of it. A scenario that a person wrote says nothing.
    pub fn mismatch(&self) -> Option<Mismatch> {
        let Source { stamp, ends_differently } = &self.run.source;
        let was_stored = stamp.state.is_some() || self.has_real_clients();
        match stamp.verdicts {
            _ if *ends_differently => Some(Mismatch::End),
            Some(verdicts) => (verdicts != verdicts_checksum(&self.review())).then_some(Mismatch::Verdicts),
            None => (was_stored && stamp.release.as_deref() != Some(RELEASE)).then_some(Mismatch::UnknownVerdicts),
        }
    }
}

impl RecordedCommand {
    /// A copy without passwords, and without the keys, values and headers of real clients.
    pub fn without_contents(&self) -> RecordedCommand {
        let command = match &*self.command {
            // A world is stored without contents, unless an earlier release did it.
            Command::World(text) => World::from_stored(text).map_or_else(|_| text.clone(), |world| store::pack(&world.store()).into()),
            command => return RecordedCommand { command: Rc::new(command.without_contents().without_passwords()), ..self.clone() },
        };
        RecordedCommand { command: Rc::new(Command::World(command)), ..self.clone() }
    }
}

/// A checksum of each promise's outcome. It does not depend on their order, or on the words of a report.
fn verdicts_checksum(review: &RunReview) -> u16 {
    let lines = review.verdicts.iter().map(|verdict| format!("{} {}", Command::Promise(verdict.promise.clone()), verdict.outcome as u8));
    lines.fold(0, |checksum, line| checksum ^ canon::fnv1a(line.as_bytes()) as u16)
}
