//! Summarizes how a run affected its clients between a given command and the playhead.

use super::cursor::FactCursor;
use crate::judge::{ClientImpactReport, Judgement, Recorder};
use crate::lab::Lab;
use crate::language::command::Command;
use crate::sim::{Micros, SECOND};
use std::rc::Rc;

/// Faults that are at most this far apart belong to the same outage.
const MAX_FAULT_INTERVAL: Micros = 120 * SECOND;

/// Incrementally tracks the impact on clients since a command.
#[derive(Clone, Debug, Default)]
pub struct ImpactTracker {
    since: Option<Rc<Command>>,
    recorder: Recorder,
    cursor: FactCursor,
}

impl ImpactTracker {
    /// Reports the impact on clients. The report covers the period from just before command number `command` to the playhead.
    pub fn updated_report(&mut self, lab: &Lab, command: usize) -> Option<ClientImpactReport> {
        self.updated_judgement(lab, command).map(|judgement| judgement.report())
    }

    /// Judges the period from just before command number `command` to the playhead.
    pub fn updated_judgement<'a>(&'a mut self, lab: &'a Lab, command: usize) -> Option<Judgement<'a>> {
        let since = &lab.commands().get(command).filter(|_| command < lab.applied_count())?.command;
        let facts = lab.facts();
        let is_same = self.since.as_ref().is_some_and(|known| Rc::ptr_eq(known, since));
        if !is_same || self.cursor.is_stale(facts) {
            let before = lab.world_before(command)?;
            let mut recorder = lab.begin_recorder(&before);
            let cursor = FactCursor::before(before.fact_count);
            let dropped = before.fact_count..facts.first_number();
            if !dropped.is_empty() {
                lab.replay_dropped_facts(|number, entry| _ = dropped.contains(&number).then(|| recorder.on_fact(number, entry)));
            }
            *self = ImpactTracker { since: Some(since.clone()), recorder, cursor };
        }
        for (number, entry) in self.cursor.read(facts) {
            self.recorder.on_fact(number, entry);
        }
        Some(Judgement::new(&self.recorder, lab.world()))
    }
}

/// The index of the command that started the latest outage before the playhead.
pub fn latest_outage_start(lab: &Lab) -> Option<usize> {
    let faults = lab.user_actions(lab.setup_len()).rev().skip_while(|(index, _)| *index >= lab.applied_count());
    let mut began: Option<(usize, Micros)> = None;
    for (index, recorded) in faults.filter(|(_, recorded)| recorded.command.is_fault()) {
        if began.is_some_and(|(_, at)| at - recorded.when.at > MAX_FAULT_INTERVAL) {
            break;
        }
        began = Some((index, recorded.when.at));
    }
    began.map(|(index, _)| index)
}

/// Returns one line of text that lists the fault commands issued at the same instant as command `first`.
pub fn describe_faults_at(lab: &Lab, first: usize) -> String {
    let commands = lab.commands().get(first..lab.applied_count()).unwrap_or_default();
    let at = commands.first().map(|recorded| recorded.when.at);
    let together = commands.iter().take_while(|recorded| Some(recorded.when.at) == at).map(|recorded| &recorded.command);
    let faults = together.filter(|command| command.is_fault() && !matches!(***command, Command::After { .. }));
    faults.map(|command| command.to_string()).collect::<Vec<_>>().join(" · ")
}
