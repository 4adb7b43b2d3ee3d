//! Finds what led to a run's harm. The chain of its facts does not show every fault that contributed, so the run is also repeated without
//! each of the latest faults.

use super::Lab;
use super::change::Change;
use super::review::RunReview;
use super::twin::Twin;
use super::why::{CauseKind, CauseStep, WhyTarget, cause_chain, combined_cause_chain};
use crate::sim::Micros;
use crate::world::World;
use crate::world::account::WorstCase;
use crate::world::command::Command;
use crate::world::promise::{Outcome, PromiseVerdict};
use std::rc::Rc;

/// How many of the faults before a harm are examined.
const MAX_PRECEDING_FAULTS: usize = 4;
/// A longer run is not repeated, because that would delay its report by more than a few seconds.
const MAX_REPEATED_STEPS: u64 = 500_000;
/// Omitting a fault changes the random numbers, so a wait counts as unchanged if it keeps this much of its length.
const SAME_WAIT_PERCENT: Micros = 80;

impl RunReview {
    /// The events that led to the first broken promise, oldest first. They include the latest faults without which the harm is smaller.
    /// If they include no fault, the latest ones that could not be examined are added, and marked as uncertain.
    pub fn causes(&self, lab: &Lab) -> Vec<CauseStep> {
        let Some(verdict) = self.first_timed_violation() else { return Vec::new() };
        let mut targets = Vec::from_iter(self.why_target(&verdict.promise, [&World::new(), lab.world()]));
        let (traced, mut unexamined) = (combined_cause_chain(lab, &targets), Vec::new());
        let earlier = self.report.faults.iter().rev().filter(|fault| Some(fault.at) <= verdict.worst_case_time());
        for fault in earlier.take(MAX_PRECEDING_FAULTS).map(|fault| WhyTarget::Fact(fault.fact)) {
            match cause_chain(lab, &fault).iter().rfind(|step| fault_command(step).is_some()) {
                Some(step) if traced.contains(step) => {}
                step => match step.and_then(|step| contributes(lab, step, verdict)) {
                    Some(true) => targets.push(fault),
                    Some(false) => {}
                    None => unexamined.push(fault),
                },
            }
        }
        let known = combined_cause_chain(lab, &targets);
        if known.iter().any(CauseStep::is_fault) {
            return known;
        }
        let all = combined_cause_chain(lab, &[targets, unexamined].concat());
        all.into_iter().map(|step| CauseStep { is_uncertain: step.is_fault(), ..step }).collect()
    }
}

fn fault_command(step: &CauseStep) -> Option<&Rc<Command>> {
    if let CauseKind::Command(command) = &step.what { Some(command).filter(|command| command.is_fault()) } else { None }
}

/// Whether the harm of `verdict` is smaller without the fault of `step`. Returns `None` if the run can't be repeated without it, for example
/// because external clients took part.
fn contributes(lab: &Lab, step: &CauseStep, verdict: &PromiseVerdict) -> Option<bool> {
    let fault = fault_command(step)?;
    // A twin omits the latest of several equal commands.
    let is_latest = lab.commands().iter().rfind(|recorded| recorded.command == *fault)?.when.at <= step.at;
    if !is_latest || lab.is_in_past() || lab.world().step > MAX_REPEATED_STEPS || lab.world().outside_clients().next().is_some() {
        return None;
    }
    let twin = Twin::simulate_to_playhead(lab, Change::Without(fault.clone())).filter(|twin| twin.stopped.is_none())?.lab;
    let without = verdict.promise.evaluate(&twin.account_since(&World::new()).report(twin.world()), twin.world());
    let wait = |verdict: &PromiseVerdict| verdict.worst.as_ref().map_or(0, WorstCase::duration);
    let is_same = without.outcome == Outcome::Broken
        && without.finding == verdict.finding
        && without.records >= verdict.records
        && wait(&without) >= wait(verdict) / 100 * SAME_WAIT_PERCENT;
    Some(!is_same)
}
