//! Tries the plans on several threads. A run that does harm is repeated and shrunk before the exploration goes on.

use super::judge::{Doubt, Harm, Verdict};
use super::plan::Plan;
use super::runner::{IS_INTERRUPTED, Runner, is_interrupted};
use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::Ordering;
use std::sync::mpsc::Sender;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Instant;

/// How often a harmful plan is run in all.
pub(super) const RUNS_PER_FINDING: usize = 5;
/// A failed test counts as a finding if it fails this often. A broken promise always does, because the cluster saw the harm itself.
const MIN_HARMFUL_RUNS: usize = 3;
/// How often a failed test is also run without a fault. With `--jobs`, two runs at once show whether they share a port or a file.
const CONTROL_RUNS: usize = 2;

/// A confirmed harm, with the smallest plan that does it.
#[derive(Clone)]
pub(super) struct Finding {
    pub(super) plan: Plan,
    pub(super) harm: Harm,
    /// In how many of [`RUNS_PER_FINDING`] runs the plan did harm.
    pub(super) harmful_runs: usize,
}

impl Finding {
    /// What findings with the same cause have in common: the mistake, or else the fault.
    pub(super) fn cause(&self) -> &str {
        cause(&self.plan, &self.harm)
    }
}

fn cause<'a>(plan: &'a Plan, harm: &Harm) -> &'a str {
    harm.mistakes.first().map_or(&plan.name, |mistake| mistake.name)
}

/// What became of a plan.
#[derive(Clone)]
pub(super) enum PlanResult {
    Passed,
    Found(Box<Finding>),
    /// The plan did harm with the same cause as an earlier finding. It was not repeated.
    SameCause(String),
    Unclear {
        reason: String,
        output: String,
    },
    NotTested(Doubt),
    /// The faults may have missed what this plan is named after, such as a client with a random name. The text says what to do about it.
    Missed(&'static str),
    NotStruck(String),
    LeftOut(String),
    /// The time limit was reached before the plan had a result.
    OutOfTime,
}

pub(super) struct Driver<'a> {
    runner: &'a Runner,
    deadline: Instant,
    stops_at_finding: bool,
    queue: Mutex<VecDeque<Plan>>,
    /// The causes of the findings so far. A thread holds the lock while it investigates, so that its runs get all the slots.
    causes: Mutex<Vec<String>>,
    /// The clients whose process faults can't reach, each with the reason.
    unreachable: Mutex<BTreeMap<String, &'static str>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Stops all runs if its thread panics.
struct InterruptOnPanic;

impl Drop for InterruptOnPanic {
    fn drop(&mut self) {
        IS_INTERRUPTED.fetch_or(thread::panicking(), Ordering::Relaxed);
    }
}

impl<'a> Driver<'a> {
    pub(super) fn new(runner: &'a Runner, plans: Vec<Plan>, deadline: Instant, stops_at_finding: bool) -> Driver<'a> {
        Driver {
            runner,
            deadline,
            stops_at_finding,
            queue: Mutex::new(plans.into()),
            causes: Mutex::default(),
            unreachable: Mutex::default(),
        }
    }

    /// Tries plans until none is left, and sends their results. Several threads can call this.
    pub(super) fn work(&self, results: &Sender<(Plan, PlanResult)>) {
        let _guard = InterruptOnPanic;
        loop {
            drop(lock(&self.causes));
            let Some(plan) = lock(&self.queue).pop_front() else { return };
            let result = self.try_plan(&plan);
            if results.send((plan, result)).is_err() {
                return;
            }
        }
    }

    fn try_plan(&self, plan: &Plan) -> PlanResult {
        let no_process = |reason| PlanResult::LeftOut(format!("the client can't be crashed or stopped: {reason}"));
        let known = lock(&self.unreachable).clone();
        let signalled = plan.signalled_clients();
        if let Some(reason) = signalled.iter().find_map(|client| known.get(client)) {
            return no_process(*reason);
        }
        match self.runner.try_plan(plan, Some(self.deadline)) {
            Verdict::Passed => PlanResult::Passed,
            Verdict::NotStruck(reason) => PlanResult::NotStruck(reason),
            Verdict::Unclear { reason, output } => PlanResult::Unclear { reason: reason.to_owned(), output },
            Verdict::NotTested(doubt) => PlanResult::NotTested(doubt),
            Verdict::Cancelled if is_interrupted() => PlanResult::LeftOut("the exploration was stopped".to_owned()),
            Verdict::Cancelled => PlanResult::OutOfTime,
            Verdict::NoProcess(reason) => {
                lock(&self.unreachable).extend(signalled.into_iter().map(|client| (client, reason)));
                no_process(reason)
            }
            Verdict::Harm(harm) => self.investigate(plan, *harm),
        }
    }

    fn investigate(&self, plan: &Plan, harm: Harm) -> PlanResult {
        let mut causes = lock(&self.causes);
        let mut own = harm.mistakes.iter().map(|mistake| mistake.name).chain([cause(plan, &harm)]);
        if let Some(known) = own.find(|own| causes.iter().any(|known| known == own)) {
            return PlanResult::SameCause(known.to_owned());
        }
        eprintln!("The run with the fault {} did harm. Repeating it to confirm that", plan.name);
        let (mut finding, doubt) = self.repeat(plan.clone(), harm);
        if finding.harmful_runs < MIN_HARMFUL_RUNS && (is_interrupted() || finding.harm.broken.is_empty()) {
            let reason = match is_interrupted() {
                true => "the run failed, but the exploration was stopped before that was repeated".to_owned(),
                false => format!("the test failed in only {} of {RUNS_PER_FINDING} runs", finding.harmful_runs),
            };
            return doubt.map_or(PlanResult::Unclear { reason, output: finding.harm.output }, PlanResult::NotTested);
        }
        if let Some(output) = finding.harm.broken.is_empty().then(|| self.failure_without_fault()).flatten() {
            return PlanResult::NotTested(Doubt { reason: "the test also fails without a fault".to_owned(), output });
        }
        while let Some(simpler) = self.shrink(&finding) {
            finding = simpler;
        }
        causes.push(finding.cause().to_owned());
        IS_INTERRUPTED.fetch_or(self.stops_at_finding, Ordering::Relaxed);
        PlanResult::Found(Box::new(finding))
    }

    /// Runs the test without a fault, and returns its output if it fails. Earlier or parallel runs can be the reason for that.
    fn failure_without_fault(&self) -> Option<String> {
        self.verdicts(&vec![Plan::default(); CONTROL_RUNS]).into_iter().find_map(|verdict| match verdict {
            Verdict::Harm(harm) => Some(harm.output),
            Verdict::Unclear { output, .. } => Some(output),
            _ => None,
        })
    }

    /// Runs the plans at once, and returns the verdict on each. The time limit does not apply, so that a finding is not lost to it.
    fn verdicts(&self, plans: &[Plan]) -> Vec<Verdict> {
        let verdict = |plan| {
            let _guard = InterruptOnPanic;
            self.runner.try_plan(plan, None)
        };
        thread::scope(|scope| {
            let threads: Vec<_> = plans.iter().map(|plan| scope.spawn(move || verdict(plan))).collect();
            threads.into_iter().map(|thread| thread.join().unwrap_or(Verdict::Cancelled)).collect()
        })
    }

    /// Repeats a plan that did harm. Also returns the first promise that any of its runs left in doubt.
    fn repeat(&self, plan: Plan, harm: Harm) -> (Finding, Option<Doubt>) {
        let again = self.verdicts(&vec![plan.clone(); RUNS_PER_FINDING - 1]);
        let all: Vec<&Harm> = [&harm].into_iter().chain(again.iter().filter_map(Verdict::harm)).collect();
        let is_idle = |line: &String| all.iter().all(|harm| harm.idle_lines.contains(line));
        // A broken promise counts even if it comes only once.
        let shown = all.iter().copied().find(|harm| all.len() < MIN_HARMFUL_RUNS && !harm.broken.is_empty()).unwrap_or(&harm);
        let doubt = harm.doubt.as_ref().or_else(|| again.iter().find_map(Verdict::doubt));
        (Finding { plan: plan.without(is_idle), harmful_runs: all.len(), harm: shown.clone() }, doubt.cloned())
    }

    /// Returns the finding with one line less, if that does the same harm as reliably.
    fn shrink(&self, finding: &Finding) -> Option<Finding> {
        let simpler = finding.plan.simpler();
        let harmful = self.verdicts(&simpler).into_iter().zip(simpler).filter_map(|(verdict, plan)| Some((plan, verdict.harm()?.clone())));
        let mut same = harmful.filter(|(plan, harm)| cause(plan, harm) == finding.cause()).map(|(plan, harm)| self.repeat(plan, harm).0);
        same.find(|simpler| simpler.harmful_runs >= finding.harmful_runs)
    }
}
