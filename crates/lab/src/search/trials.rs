//! Tests remedies, for the page and the command line alike. The run that the search found is repeated with each remedy, also at other times
//! and with other random numbers. A short search with the same kinds of faults follows.

use super::FaultSearch;
use super::evidence::SearchOutcome;
use super::remedy::{self, Fix, with_settings};
use super::report::{SearchReport, SearchSpec, Shard};
use super::schedule::{ReportedRun, Schedule};
use super::scope::Scope;
use crate::judge::{Harm, Outcome, Recorder};
use crate::language::command::Command;
use crate::sim::{MILLISECOND, Micros, SECOND};
use crate::world::World;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// How often the found run is repeated. Any setting changes the timing, so a single run can be saved by chance.
const REPLAYS: u64 = 12;
/// The time between two of them. It is no divisor of a heartbeat interval.
const REPLAY_INTERVAL: Micros = 737 * MILLISECOND;
/// The search with a remedy ends after this many runs.
const MAX_RUNS: u64 = 120;
const RANDOM_RUNS: usize = 80;

/// What the runs with a remedy have shown.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemedyResult {
    /// The position of the remedy in the list of all remedies.
    pub index: usize,
    pub fixes: Vec<Fix>,
    /// The user's scenario with the remedy.
    pub scenario: String,
    /// `Kept` if some runs kept the promise and none broke it.
    pub outcome: SearchOutcome,
    /// The number of runs that kept the promise.
    pub runs: u64,
    /// How long a write takes if nothing fails, without the remedy and with it.
    pub write_durations: [Micros; 2],
}

impl RemedyResult {
    pub fn helps(&self) -> bool {
        self.outcome == SearchOutcome::Kept
    }
}

/// The test of one remedy.
#[derive(Clone, Debug)]
struct Trial {
    result: RemedyResult,
    /// The repetitions of the found run that are left. The next one is at the end.
    replays: Vec<Schedule>,
    search: FaultSearch,
}

impl Trial {
    /// Makes one repetition, or runs about `steps` steps of the search. Returns `false` once the result is known.
    fn advance(&mut self, steps: usize) -> bool {
        if let Some(schedule) = self.replays.pop() {
            let outcome = schedule.verdict(&self.search.scope.base).map(|verdict| verdict.outcome);
            self.result.runs += u64::from(outcome == Some(Outcome::Kept));
            return outcome != Some(Outcome::Broken);
        }
        let goes_on = self.search.advance(steps);
        let report = self.search.report();
        if goes_on && report.evidence.kept_runs + report.evidence.open_runs < MAX_RUNS {
            return true;
        }
        self.result.runs += report.evidence.kept_runs;
        self.result.outcome = SearchReport { is_finished: true, ..report.clone() }.outcome();
        false
    }
}

/// The incremental test of the remedies for a broken promise. Call `advance` until it returns `false`.
#[derive(Clone, Debug)]
pub struct RemedyTrials {
    /// The search that follows the repetitions, still without a remedy.
    spec: SearchSpec,
    found: ReportedRun,
    write_duration: Option<Micros>,
    waiting: VecDeque<(usize, Vec<Fix>)>,
    current: Option<Trial>,
    results: Vec<RemedyResult>,
}

impl RemedyTrials {
    /// Prepares the test of one shard of the remedies. There are none if the search found nothing.
    pub fn new(report: &SearchReport, shard: Shard) -> RemedyTrials {
        let (found, question) = (report.found.clone().unwrap_or_default(), &report.question);
        let world = report.found.as_ref().and_then(|_| World::from_scenario(&question.scenario).ok());
        let all = world.iter().flat_map(|world| remedy::remedies(world, &question.promise)).enumerate();
        let waiting = all.skip(shard.index as usize).step_by(shard.of.max(1) as usize).collect();
        let spec = SearchSpec {
            kinds: if found.kinds.is_empty() { question.kinds.clone() } else { found.kinds.clone() },
            faults: found.steps.len().max(1),
            random_within_scope: question.random_within_scope.min(RANDOM_RUNS),
            random: 0,
            ignores_refusals: question.ignores_refusals || report.evidence.refused.is_some(),
            ..question.clone()
        };
        RemedyTrials { spec, found, write_duration: None, waiting, current: None, results: Vec::new() }
    }

    /// The remedies whose result is known, in the order of the table.
    pub fn results(&self) -> &[RemedyResult] {
        &self.results
    }

    /// Does the next piece of work. Returns `false` once all remedies are tested.
    pub fn advance(&mut self, steps: usize) -> bool {
        if let Some(trial) = &mut self.current {
            if !trial.advance(steps) {
                self.results.extend(self.current.take().map(|trial| trial.result));
            }
            return true;
        }
        let Some((index, fixes)) = self.waiting.pop_front() else { return false };
        self.current = self.begin_trial(index, fixes);
        true
    }

    /// Returns `None` if the remedy changes nothing, or makes the scenario invalid.
    fn begin_trial(&mut self, index: usize, fixes: Vec<Fix>) -> Option<Trial> {
        let scenario = remedy::apply(&fixes, &self.spec.scenario)?;
        // The user's own traffic may start a client.
        let change = |command: &Command| fixes.iter().fold(command.clone(), |command, fix| with_settings(command, None, fix.settings()));
        let meanwhile = self.spec.meanwhile.iter().map(change).collect();
        let search = FaultSearch::new(SearchSpec { scenario: scenario.clone(), meanwhile, ..self.spec.clone() }, Shard::ALL).ok()?;
        let found = self.found.schedule.for_scope(&search.scope, change);
        let later = (1..REPLAYS).rev().map(|number| found.postponed(number as Micros * REPLAY_INTERVAL, number));
        let replays = later.chain([found.clone()]).collect();
        let without = *self.write_duration.get_or_insert_with(|| Scope::new(&self.spec).as_ref().map_or(0, write_duration));
        let write_durations = [without, write_duration(&search.scope)];
        Some(Trial {
            result: RemedyResult { index, fixes, scenario, outcome: SearchOutcome::Broken, runs: 0, write_durations },
            replays,
            search,
        })
    }
}

/// The longest time that a write of the traffic takes if nothing fails, once its producer is connected.
fn write_duration(scope: &Scope) -> Micros {
    let mut run = scope.with_traffic.clone();
    while !run.advance_as_scheduled(usize::MAX) {}
    run.recorder = Recorder::begin(&run.world);
    let sends = scope.traffic.iter().filter(|command| matches!(command, Command::Send { .. }));
    _ = run.apply_traffic(&Vec::from_iter(sends.cloned()));
    run.run_for(5 * SECOND);
    run.judgement().report().longest(Harm::WriteDelay)
}
