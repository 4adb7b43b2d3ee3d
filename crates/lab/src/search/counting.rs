//! Answers "How likely is it?" by counting losses over many runs of a plan. The runs alternate between the current `acks` setting and the
//! opposite one. The user can open any of the runs.

use super::SearchError;
use super::job::{JobProgress, STEPS_PER_CLOCK_CHECK, TimeSlice};
use super::odds::{OddsPlan, OddsSampler, PointOfNoReturn, TrialOutcome};
use super::remedy::{current_acks, with_opposite_acks};
use super::report::Shard;
use crate::sim::Micros;
use serde::{Deserialize, Serialize};

/// The results of the runs with one setting.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LossCount {
    /// The setting as text, such as `acks=all`. Empty if no producer is running.
    pub setting: String,
    pub runs: usize,
    /// The number of records that were acknowledged in all runs together.
    pub acknowledged: u64,
    /// The number of runs that ended early without a loss. See [`TrialOutcome::is_stalled`].
    pub stalled: usize,
    /// The partitions that no run has written to, although it wrote to their topic.
    pub unwritten: Vec<String>,
    /// The time of the first loss of an acknowledged record, with one entry per run that had a loss. The times are relative to the start of
    /// the run, and sorted.
    pub lost_at: Vec<Micros>,
}

/// The job that counts how many runs of a plan lose a record.
#[derive(Clone, Debug)]
pub struct LossCountJob {
    runs: usize,
    settings: Vec<(String, OddsSampler)>,
    /// How many runs the user has opened. The count is used to select a different run each time.
    opened_runs: usize,
    /// The run to be shown next.
    run_to_open: Option<TrialOutcome>,
    /// The bisection in progress, if any. It locates the point of no return of the opened run. The number is the index of that run's
    /// setting.
    bisection: Option<(usize, PointOfNoReturn)>,
}

impl LossCountJob {
    pub(super) fn new(scenario: &str, plan: &OddsPlan, runs: usize) -> Result<LossCountJob, SearchError> {
        let own = OddsSampler::new(scenario, plan, Shard::ALL)?;
        own.obstacle().map_or(Ok(()), |reason| Err(SearchError::NotTested(reason)))?;
        // The scenario may not be valid with the other setting.
        let other = with_opposite_acks(scenario, own.base())
            .and_then(|(setting, other)| Some((setting.to_owned(), OddsSampler::new(&other, plan, Shard::ALL).ok()?)));
        let settings = [(current_acks(own.base()), own)].into_iter().chain(other).collect();
        Ok(LossCountJob { runs, settings, opened_runs: 0, run_to_open: None, bisection: None })
    }

    /// Selects the next run to open. `of` is the index of the setting, and `loses` says whether the run must be one that lost a record.
    pub(super) fn select_run(&mut self, of: usize, loses: bool) {
        let Some((_, odds)) = self.settings.get(of) else { return };
        let is_of_kind = |outcome: &&TrialOutcome| outcome.lost_at.is_some() == loses && (loses || !outcome.is_stalled);
        let kind: Vec<&TrialOutcome> = odds.outcomes().iter().filter(is_of_kind).collect();
        let Some(outcome) = kind.get(self.opened_runs % kind.len().max(1)) else { return };
        self.run_to_open = Some(TrialOutcome::clone(outcome));
        self.opened_runs += 1;
        self.bisection = odds.start_bisection(outcome).map(|turn| (of, turn));
    }

    /// Advances the job for one time slice. Returns `None` if all runs are counted or counting is stopped.
    pub(super) fn advance(&mut self, clock: &TimeSlice, is_stopped: bool) -> Option<JobProgress> {
        if let Some(outcome) = self.run_to_open.take() {
            return Some(JobProgress::Opened(outcome));
        }
        if let Some((of, turn)) = &mut self.bisection {
            let odds = &self.settings[*of].1;
            let mut goes_on = odds.narrow(turn);
            while goes_on && clock.is_time_left() {
                goes_on = odds.narrow(turn);
            }
            let at = (!goes_on).then_some(turn.at);
            self.bisection.take_if(|_| !goes_on);
            return Some(JobProgress::Decided(at));
        }
        if is_stopped || self.is_done() {
            return None;
        }
        while !self.is_done() && clock.is_time_left() {
            // Advance the setting with the fewest runs, so that the settings can be compared at any time.
            if let Some((_, odds)) = self.settings.iter_mut().min_by_key(|(_, odds)| odds.outcomes().len()) {
                odds.advance(STEPS_PER_CLOCK_CHECK);
            }
        }
        Some(JobProgress::Counted {
            counts: self.settings.iter().map(|(setting, odds)| LossCount::new(setting, odds.outcomes())).collect(),
            goes_on: !self.is_done(),
        })
    }

    fn is_done(&self) -> bool {
        self.settings.iter().all(|(_, odds)| odds.outcomes().len() >= self.runs)
    }
}

impl LossCount {
    pub fn new(setting: &str, outcomes: &[TrialOutcome]) -> LossCount {
        let mut lost_at: Vec<Micros> = outcomes.iter().filter_map(|outcome| outcome.lost_at).collect();
        lost_at.sort_unstable();
        let acknowledged = outcomes.iter().map(|outcome| outcome.acknowledged).sum();
        let stalled = outcomes.iter().filter(|outcome| outcome.is_stalled && outcome.lost_at.is_none()).count();
        let is_never_written = |partition: &&String| outcomes.iter().all(|outcome| outcome.unwritten.contains(*partition));
        let unwritten = outcomes.iter().take(1).flat_map(|first| &first.unwritten).filter(is_never_written).cloned().collect();
        LossCount { setting: setting.to_owned(), runs: outcomes.len(), acknowledged, stalled, unwritten, lost_at }
    }

    /// Whether the runs say anything about loss. They do if one has lost a record, or if records were acknowledged and no run stalled.
    pub fn is_tested(&self) -> bool {
        (self.acknowledged > 0 && self.stalled == 0) || !self.lost_at.is_empty()
    }
}
