//! The background jobs that the page starts. The job for "Can this lose my data?" searches for a loss, and then for a remedy. The job for
//! "How likely is it?" counts losses. A job runs in time slices and reports its progress after each slice.

use super::counting::{LossCount, LossCountJob};
use super::odds::{OddsPlan, TrialOutcome};
use super::report::{SearchReport, SearchSpec, Shard};
use super::trials::{RemedyResult, RemedyTrials};
use super::{FaultSearch, SearchError};
use crate::sim::{MILLISECOND, Micros};
use serde::{Deserialize, Serialize};

/// How long a job works before it reports its progress, in wall-clock time.
const TIME_SLICE_DURATION: Micros = 200 * MILLISECOND;
/// The number of simulation steps between two checks of the clock.
pub(super) const STEPS_PER_CLOCK_CHECK: usize = 2_000;

/// The work that a job is asked to do.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum JobRequest {
    Search(SearchSpec),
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
    Stop,
    GoOn,
    /// Report one of the counted runs. `of` is the index of its setting, and `loses` selects whether it loses a record.
    OpenRun {
        of: usize,
        loses: bool,
    },
}

/// A progress update or result that a job sends to the page.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum JobProgress {
    /// The job could not start. Holds the error message in English and in Korean.
    Refused([String; 2]),
    Searched(Box<SearchReport>),
    /// The first remedy that helps, or `None` if none does.
    Remedy(Option<RemedyResult>),
    /// The remedies are still being tested.
    Busy,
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

/// A background job.
#[derive(Clone, Debug)]
pub struct Job {
    task: Task,
    is_stopped: bool,
}

#[derive(Clone, Debug)]
enum Task {
    Search(Box<FaultSearch>),
    Remedies(Box<RemedyTrials>),
    Odds(Box<LossCountJob>),
    Done,
}

impl Job {
    /// Creates the job for a request.
    ///
    /// # Errors
    /// Fails if the request's scenario or search spec is invalid.
    pub fn new(request: JobRequest) -> Result<Job, SearchError> {
        let task = match request {
            JobRequest::Search(spec) => Task::Search(Box::new(FaultSearch::new(spec, Shard::ALL)?)),
            JobRequest::Odds { scenario, plan, runs } => Task::Odds(Box::new(LossCountJob::new(&scenario, &plan, runs)?)),
        };
        Ok(Job { task, is_stopped: false })
    }

    pub fn on_control(&mut self, control: JobControl) {
        match (control, &mut self.task) {
            (JobControl::OpenRun { of, loses }, Task::Odds(counting)) => counting.select_run(of, loses),
            (JobControl::OpenRun { .. }, _) => {}
            (JobControl::Stop | JobControl::GoOn, _) => self.is_stopped = control == JobControl::Stop,
        }
    }

    /// Advances the job for one time slice. `now` reads the wall clock. Returns `None` if there is nothing to do.
    pub fn advance(&mut self, now: impl Fn() -> Micros) -> Option<JobProgress> {
        let clock = TimeSlice { until: now() + TIME_SLICE_DURATION, now: &now };
        match &mut self.task {
            Task::Odds(counting) => counting.advance(&clock, self.is_stopped),
            Task::Search(search) if !self.is_stopped => {
                while search.advance(STEPS_PER_CLOCK_CHECK) && clock.is_time_left() {}
                let report = Box::new(search.report().clone());
                if report.found.is_some() {
                    self.task = Task::Remedies(Box::new(RemedyTrials::new(&report, Shard::ALL)));
                } else if report.is_finished {
                    self.task = Task::Done;
                }
                Some(JobProgress::Searched(report))
            }
            Task::Remedies(trials) => {
                while !trials.results().iter().any(RemedyResult::helps) && trials.advance(STEPS_PER_CLOCK_CHECK) {
                    if !clock.is_time_left() {
                        return Some(JobProgress::Busy);
                    }
                }
                let remedy = trials.results().iter().find(|result| result.helps()).cloned();
                self.task = Task::Done;
                Some(JobProgress::Remedy(remedy))
            }
            Task::Search(_) | Task::Done => None,
        }
    }
}
