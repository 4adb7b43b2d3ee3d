//! Finds what led to a run's harm. The chain of its facts does not show every fault that contributed, so the run is also repeated without
//! each of the latest faults.

use super::Lab;
use super::change::Change;
use super::review::RunReview;
use super::twin::Twin;
use super::why::{CauseKind, CauseStep, WhyTarget, cause_chain, combined_cause_chain};
use crate::judge::{Outcome, Verdict, Witness, settle};
use crate::lab::diagnosis::Cause;
use crate::language::command::Command;
use crate::sim::Micros;
use crate::world::World;
use std::rc::Rc;

/// How many of the faults before a harm are examined.
const MAX_PRECEDING_FAULTS: usize = 4;
/// A longer run is not repeated, because that would delay its report by more than a few seconds.
const MAX_REPEATED_STEPS: u64 = 500_000;
/// Omitting a fault changes the random numbers, so a wait counts as unchanged if it keeps this much of its length.
const SAME_WAIT_PERCENT: Micros = 80;

impl RunReview {
    /// The state or the setting that has broken a promise of the run in `lab`, if the harm is a wait or a loss.
    pub fn cause_of(&self, verdict: &Verdict, lab: &Lab) -> Option<Cause> {
        let (harm, witness) = (verdict.harm?, verdict.witness.as_ref()?);
        let settled = verdict.is_after_end.then(|| self.settled_run(lab)).flatten();
        settled.as_ref().unwrap_or(lab).cause_of_harm(harm, witness)
    }

    /// The events that led to the first broken promise, oldest first. They include the latest faults without which the harm is smaller.
    /// If they include no fault, the latest ones that could not be examined are added, and marked as uncertain. The end of a fault that
    /// makes no difference is left out, even if a message leads from there to the harm.
    pub fn causes(&self, lab: &Lab) -> Vec<CauseStep> {
        let Some(verdict) = self.first_timed_violation() else { return Vec::new() };
        let settled = self.settled_run(lab);
        let (run, lab) = (lab, settled.as_ref().unwrap_or(lab));
        let mut targets = Vec::from_iter(self.why_target(&verdict.promise));
        let (traced, mut unexamined, mut harmless) = (combined_cause_chain(lab, &targets), Vec::new(), Vec::new());
        let earlier = self.report.faults.iter().rev().filter(|(at, _)| Some(*at) <= verdict.harmed_at());
        for fault in earlier.take(MAX_PRECEDING_FAULTS).map(|(_, fact)| WhyTarget::Fact(*fact)) {
            match cause_chain(lab, &fault).iter().rfind(|step| fault_command(step).is_some()) {
                Some(step) if traced.contains(step) => {}
                step => match step.and_then(|step| contributes(run, step, verdict)) {
                    Some(true) => targets.push(fault),
                    Some(false) => harmless.extend(step.and_then(fault_command).cloned()),
                    None => unexamined.push(fault),
                },
            }
        }
        let mut steps = combined_cause_chain(lab, &targets);
        if !steps.iter().any(CauseStep::is_fault) {
            steps = combined_cause_chain(lab, &[targets, unexamined].concat());
            steps.iter_mut().for_each(|step| step.is_uncertain = step.is_fault());
        }
        let named = Vec::from_iter(steps.iter().filter_map(fault_command).cloned());
        steps.retain(|step| match &step.what {
            CauseKind::Command(command) if matches!(**command, Command::Cluster(_)) => false,
            CauseKind::Command(command) => !ends_one_of(command, &harmless) || ends_one_of(command, &named),
            _ => true,
        });
        steps
    }
}

/// Whether `command` brings back the servers or links of one of these faults.
fn ends_one_of(command: &Command, faults: &[Rc<Command>]) -> bool {
    matches!(command, Command::Start { .. } | Command::Resume { .. } | Command::Heal { .. } | Command::HealNodes { .. })
        && faults.iter().any(|fault| fault.nodes() == command.nodes())
}

fn fault_command(step: &CauseStep) -> Option<&Rc<Command>> {
    if let CauseKind::Command(command) = &step.what { Some(command).filter(|command| command.is_fault()) } else { None }
}

/// Whether the harm of `verdict` is smaller without the fault of `step`. Returns `None` if the run can't be repeated without it, for example
/// because external clients took part.
fn contributes(lab: &Lab, step: &CauseStep, verdict: &Verdict) -> Option<bool> {
    let fault = fault_command(step)?;
    // A twin omits the latest of several equal commands.
    let is_latest = lab.commands().iter().rfind(|recorded| recorded.command == *fault)?.when.at <= step.at;
    if !is_latest || lab.is_in_past() || lab.world().step > MAX_REPEATED_STEPS || lab.world().outside_clients().next().is_some() {
        return None;
    }
    let mut twin = Twin::simulate_to_playhead(lab, Change::Without(fault.clone())).filter(|twin| twin.stopped.is_none())?.lab;
    let evaluate = |twin: &Lab, before: &World| {
        let settled = settle(twin.world().clone(), twin.recorder_since(before), std::slice::from_ref(&verdict.promise));
        settled.judgement().verdict(&verdict.promise)
    };
    let wait = |verdict: &Verdict| verdict.witness.as_ref().map_or(0, Witness::duration);
    let is_as_long = |without: &Verdict| wait(without) >= wait(verdict) / 100 * SAME_WAIT_PERCENT;
    let without = evaluate(&twin, &World::new());
    if without.outcome != Outcome::Broken || without.harm != verdict.harm || !is_as_long(&without) {
        return Some(true);
    }
    // Another outage of the run can be as long as this one. What counts then is the wait at the time of this one.
    match verdict.witness.as_ref().zip(without.witness.as_ref()) {
        Some((own, other)) if own.duration() > 0 && (other.to <= own.from || own.to <= other.from) => {
            twin.seek(own.from - 1);
            let before = twin.world().clone();
            twin.seek(own.to);
            twin.branch();
            Some(!is_as_long(&evaluate(&twin, &before)))
        }
        _ => Some(wait(verdict) == 0 && without.records < verdict.records),
    }
}
