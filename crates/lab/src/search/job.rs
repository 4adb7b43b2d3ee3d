//! The background jobs that the page starts. The job for "Can this lose my data?" estimates the cost, searches for a loss, and tests
//! settings that might prevent it. The job for "How likely is it?" counts losses. A job runs in time slices and reports its progress after
//! each slice.

use super::counting::{LossCount, LossCountJob};
use super::odds::{OddsPlan, TrialOutcome};
use super::remedy::{Remedy, remedies};
use super::report::{SearchLevel, SearchReport, SearchSpec, Shard};
use super::schedule::ReportedRun;
use super::{FaultSearch, SearchError};
use crate::sim::{MILLISECOND, Micros};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// How long a job works before it reports its progress, in wall-clock time.
const TIME_SLICE_DURATION: Micros = 200 * MILLISECOND;
/// The number of simulation steps between two checks of the clock.
const STEPS_PER_CLOCK_CHECK: usize = 2_000;
/// The largest number of faults per run that an estimate covers.
pub const MAX_ESTIMATED_FAULTS: usize = 3;

/// The work that a job is asked to do.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum JobRequest {
    /// Only estimate the cost of the search.
    Price(SearchSpec),
    Search(SearchSpec),
    /// Resume a stopped search from its report.
    Resume(Box<SearchReport>),
    /// Count the losses in `runs` runs of `plan`, each starting at the end of `scenario`.
    Odds {
        scenario: String,
        plan: OddsPlan,
        runs: usize,
    },
}

/// A control message for a running or finished job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum JobControl {
    /// Stop searching or counting, and report the results so far.
    Stop,
    /// Resume counting.
    GoOn,
    /// Report an example run for the `FirstFaultCase` with this index.
    Open(usize),
    /// Report one of the counted runs. `of` is the index of its setting, and `loses` selects whether it loses a record.
    OpenRun { of: usize, loses: bool },
}

/// An upper estimate of the cost of a search.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchCostEstimate {
    /// The number of cases with one fault, with two, and so on.
    pub cases: Vec<u64>,
    /// The wall-clock time that one case takes.
    pub each: Micros,
}

/// The result of repeating the search with a setting that might prevent the loss.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemedyResult {
    /// The changed setting, such as `acks=all`.
    pub setting: String,
    /// The number of cases tried, and whether the setting kept the promise in all of them. `None` until the first result is known.
    pub outcome: Option<(u64, bool)>,
    /// The number of faults per run in the cases that `outcome` counts.
    pub faults: usize,
    /// Whether the setting kept the promise with the same number of faults that broke it in the original search.
    pub has_held: bool,
    /// Whether the setting is still being tested with more faults.
    pub goes_on: bool,
}

/// A progress update or result that a job sends to the page.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum JobProgress {
    /// The job could not start. Holds the error message in English and in Korean.
    Refused([String; 2]),
    Price(SearchCostEstimate),
    Searched {
        report: Box<SearchReport>,
        goes_on: bool,
    },
    Remedies(Vec<RemedyResult>),
    Run(ReportedRun),
    Counted {
        counts: Vec<LossCount>,
        goes_on: bool,
    },
    /// The counted run that the user asked to open.
    Opened(TrialOutcome),
    /// The opened run's point of no return, or `None` while it is being computed. After this time, the lost record could no longer be
    /// saved. The time is relative to the start of the run.
    Decided(Option<Micros>),
}

/// A wall clock and the deadline of the current time slice.
pub(super) struct TimeSlice<'a> {
    now: &'a dyn Fn() -> Micros,
    until: Micros,
}

impl TimeSlice<'_> {
    pub(super) fn is_time_left(&self) -> bool {
        (self.now)() < self.until
    }
}

/// A background job: a fault search or a loss count.
#[derive(Clone, Debug)]
pub enum Job {
    Faults(Box<FaultSearchJob>),
    Odds(Box<LossCountJob>),
}

impl Job {
    /// Creates the job for a request.
    ///
    /// # Errors
    ///
    /// Fails if the request's scenario or search spec is invalid.
    pub fn new(task: JobRequest) -> Result<Job, SearchError> {
        let (stage, search) = match task {
            JobRequest::Price(question) => {
                (JobPhase::Estimate, FaultSearch::new(SearchSpec { faults: 0, random: 0, ..question }, Shard::ALL)?)
            }
            JobRequest::Search(question) => (JobPhase::Search, FaultSearch::new(question, Shard::ALL)?),
            JobRequest::Resume(report) => (JobPhase::Search, FaultSearch::resume(*report)?),
            JobRequest::Odds { scenario, plan, runs } => return Ok(Job::Odds(Box::new(LossCountJob::new(&scenario, &plan, runs)?))),
        };
        let faults = FaultSearchJob {
            stage,
            search,
            remedies: VecDeque::new(),
            tried: Vec::new(),
            remedy_search: None,
            is_random: false,
            case_to_open: None,
        };
        Ok(Job::Faults(Box::new(faults)))
    }

    pub fn on_control(&mut self, wish: JobControl) {
        match self {
            Job::Faults(faults) => faults.on_control(wish),
            Job::Odds(counting) => counting.on_control(wish),
        }
    }

    /// Advances the job for one time slice. `now` reads the wall clock. Returns `None` if there is nothing left to do.
    pub fn advance(&mut self, now: impl Fn() -> Micros) -> Option<JobProgress> {
        let clock = TimeSlice { until: now() + TIME_SLICE_DURATION, now: &now };
        match self {
            Job::Faults(faults) => faults.advance(&clock),
            Job::Odds(counting) => counting.advance(&clock),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum JobPhase {
    Estimate,
    Search,
    Remedies,
    Done,
}

/// The job that searches for faults that break a promise, and then tests remedies.
#[derive(Clone, Debug)]
pub struct FaultSearchJob {
    stage: JobPhase,
    search: FaultSearch,
    /// The remedies still to be tested, each with its maximum number of faults.
    remedies: VecDeque<(Remedy, usize)>,
    tried: Vec<RemedyResult>,
    /// The search that tests the first entry of `remedies`.
    remedy_search: Option<FaultSearch>,
    /// Whether the promise was broken by a random run rather than by the exhaustive search.
    is_random: bool,
    /// The index of the `FirstFaultCase` for which the page has requested an example run.
    case_to_open: Option<usize>,
}

impl FaultSearchJob {
    fn on_control(&mut self, wish: JobControl) {
        match wish {
            JobControl::Stop if self.stage == JobPhase::Search => self.search.finish(),
            JobControl::Stop => self.stage = JobPhase::Done,
            JobControl::Open(square) => self.case_to_open = Some(square),
            JobControl::GoOn | JobControl::OpenRun { .. } => {}
        }
    }

    /// Advances the job for one time slice. Returns `None` if there is nothing left to do.
    fn advance(&mut self, clock: &TimeSlice) -> Option<JobProgress> {
        if let Some(found) = self.case_to_open.take().and_then(|square| self.search.run_for_case(square)) {
            return Some(JobProgress::Run(found));
        }
        match self.stage {
            JobPhase::Estimate => {
                while self.search.advance(STEPS_PER_CLOCK_CHECK) {}
                let (cases, runs) = self.search.estimate_cases(MAX_ESTIMATED_FAULTS);
                // A browser runs code slowly until it has warmed up, so only the second call is timed.
                let began = (clock.now)();
                self.search.estimate_cases(MAX_ESTIMATED_FAULTS);
                self.stage = JobPhase::Done;
                Some(JobProgress::Price(SearchCostEstimate { cases, each: ((clock.now)() - began) / runs.max(1) }))
            }
            JobPhase::Search => {
                let mut goes_on = self.search.advance(STEPS_PER_CLOCK_CHECK);
                while goes_on && clock.is_time_left() {
                    goes_on = self.search.advance(STEPS_PER_CLOCK_CHECK);
                }
                if !goes_on {
                    self.look_for_remedies();
                }
                Some(JobProgress::Searched { report: Box::new(self.search.report().clone()), goes_on })
            }
            JobPhase::Remedies => {
                while self.try_remedy() && clock.is_time_left() {}
                Some(JobProgress::Remedies(self.tried.clone()))
            }
            JobPhase::Done => None,
        }
    }

    /// Queues the remedies to test. A remedy is tested against all cases of the search level that broke the promise. If a random run broke
    /// the promise, the remedy is tested against that run only.
    fn look_for_remedies(&mut self) {
        self.stage = JobPhase::Done;
        if let Some(found) = &self.search.report().found {
            self.stage = JobPhase::Remedies;
            self.is_random = self.search.level().tally.broken == 0;
            let all = remedies(if self.is_random { &found.scenario } else { &self.search.report().question.scenario });
            let faults = if self.is_random { found.steps.len() } else { self.search.level().faults };
            self.tried = all.iter().map(|remedy| RemedyResult { setting: remedy.setting.clone(), ..RemedyResult::default() }).collect();
            self.remedies = all.into_iter().map(|remedy| (remedy, faults)).collect();
        }
    }

    /// Advances the test of the first queued remedy. Returns `false` once all remedies are tested.
    fn try_remedy(&mut self) -> bool {
        let Some((remedy, faults)) = self.remedies.front() else {
            self.stage = JobPhase::Done;
            return false;
        };
        if self.is_random {
            self.record_remedy_outcome(self.search.keeps_promise(&remedy.scenario).map(|is_kept| (1, is_kept)));
        } else if let Some(again) = &mut self.remedy_search {
            let goes_on = again.advance(STEPS_PER_CLOCK_CHECK);
            let SearchLevel { tally, .. } = again.level();
            if tally.broken > 0 || !goes_on {
                self.record_remedy_outcome(Some((tally.tried_count(), tally.broken == 0)));
            }
        } else {
            let question =
                SearchSpec { scenario: remedy.scenario.clone(), faults: *faults, random: 0, ..self.search.report().question.clone() };
            match FaultSearch::new(question, Shard::ALL) {
                Ok(again) => self.remedy_search = Some(again),
                Err(_) => self.record_remedy_outcome(None),
            }
        }
        true
    }

    /// Records the outcome of the first queued remedy. `None` means that the remedy makes the scenario invalid. A successful remedy is
    /// queued again with one more fault, up to the spec's limit. Otherwise it could look safer than it is.
    fn record_remedy_outcome(&mut self, outcome: Option<(u64, bool)>) {
        self.remedy_search = None;
        let Some((remedy, faults)) = self.remedies.pop_front() else { return };
        self.tried.retain(|tried| outcome.is_some() || tried.setting != remedy.setting);
        let Some(tried) = self.tried.iter_mut().find(|tried| tried.setting == remedy.setting) else { return };
        let is_kept = outcome.is_some_and(|(_, is_kept)| is_kept);
        (tried.outcome, tried.faults) = (outcome, faults);
        tried.has_held |= is_kept;
        tried.goes_on = is_kept && !self.is_random && faults < self.search.report().question.faults;
        if tried.goes_on {
            self.remedies.push_back((remedy, faults + 1));
        }
    }
}
