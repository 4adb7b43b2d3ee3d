//! The background jobs that the page starts. The job for "Can this lose my data?" estimates the cost, searches for a loss, and tests
//! settings that might prevent it. The job for "How likely is it?" counts losses. A job runs in time slices and reports its progress after
//! each slice.

use super::counting::{LossCount, LossCountJob};
use super::odds::{OddsPlan, TrialOutcome};
use super::report::{SearchReport, SearchSpec, Shard};
use super::schedule::ReportedRun;
use super::trials::{RemedyResult, RemedyTrials};
use super::{FaultSearch, SearchError};
use crate::language::command::Command;
use crate::sim::{MILLISECOND, Micros, SECOND};
use serde::{Deserialize, Serialize};

/// How long a job works before it reports its progress, in wall-clock time.
const TIME_SLICE_DURATION: Micros = 200 * MILLISECOND;
/// The number of simulation steps between two checks of the clock.
const STEPS_PER_CLOCK_CHECK: usize = 2_000;
/// How long a job searches to estimate the cost of the whole search, in wall-clock time.
const ESTIMATE_DURATION: Micros = SECOND;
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
    /// What the clients do during each run.
    pub traffic: Vec<Command>,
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
            // With two faults allowed, the first level also counts the cases of the second.
            JobRequest::Price(question) => (JobPhase::Estimate, FaultSearch::new(SearchSpec { faults: 2, ..question }, Shard::ALL)?),
            JobRequest::Search(question) => (JobPhase::Search, FaultSearch::new(question, Shard::ALL)?),
            JobRequest::Resume(report) => (JobPhase::Search, FaultSearch::resume(*report)?),
            JobRequest::Odds { scenario, plan, runs } => return Ok(Job::Odds(Box::new(LossCountJob::new(&scenario, &plan, runs)?))),
        };
        Ok(Job::Faults(Box::new(FaultSearchJob { stage, search, remedies: None, case_to_open: None })))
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
    /// The test of the remedies, once it has begun.
    remedies: Option<RemedyTrials>,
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
                self.stage = JobPhase::Done;
                Some(JobProgress::Price(self.estimate(clock)))
            }
            JobPhase::Search => {
                let mut goes_on = self.search.advance(STEPS_PER_CLOCK_CHECK);
                while goes_on && clock.is_time_left() {
                    goes_on = self.search.advance(STEPS_PER_CLOCK_CHECK);
                }
                if !goes_on {
                    self.stage = if self.search.report().found.is_some() { JobPhase::Remedies } else { JobPhase::Done };
                }
                Some(JobProgress::Searched { report: Box::new(self.search.report().clone()), goes_on })
            }
            JobPhase::Remedies => {
                if self.remedies.is_none() {
                    self.remedies = RemedyTrials::new(self.search.report(), Shard::ALL).ok();
                }
                let trials = self.remedies.as_mut()?;
                let mut goes_on = trials.advance(STEPS_PER_CLOCK_CHECK);
                while goes_on && clock.is_time_left() {
                    goes_on = trials.advance(STEPS_PER_CLOCK_CHECK);
                }
                if !goes_on {
                    self.stage = JobPhase::Done;
                }
                Some(JobProgress::Remedies(trials.results()))
            }
            JobPhase::Done => None,
        }
    }

    /// Searches single faults for a short time, and extrapolates to all cases with more faults.
    fn estimate(&mut self, clock: &TimeSlice) -> SearchCostEstimate {
        let began = (clock.now)();
        let is_sampling = |search: &FaultSearch| {
            let level = search.level();
            level.faults == 0 || (level.faults == 1 && (level.tally.run == 0 || (clock.now)() < began + ESTIMATE_DURATION))
        };
        while is_sampling(&self.search) && self.search.advance(STEPS_PER_CLOCK_CHECK) {}
        let report = self.search.report();
        let sample = report.levels.get(1).map(|level| level.tally).unwrap_or_default();
        let (first, tried) = (report.squares.len() as u64, sample.tried_count().max(1));
        SearchCostEstimate {
            cases: (0..MAX_ESTIMATED_FAULTS as u32).map(|more| first.saturating_mul((sample.next / tried).saturating_pow(more))).collect(),
            each: ((clock.now)() - began) / tried as Micros,
            traffic: report.traffic.clone(),
        }
    }
}
