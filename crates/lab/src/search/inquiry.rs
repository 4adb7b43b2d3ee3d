//! The background jobs that the page starts. "Can this lose my data?" has a cost estimate, the search, and a check of settings that might
//! prevent the loss. "How likely is it?" counts losses. A job runs in time slices and reports its progress after each.

use super::counting::{Count, Counting};
use super::odds::{Outcome, Plan};
use super::remedy::{Remedy, remedies};
use super::report::{Level, Question, Report, Share};
use super::schedule::Found;
use super::{Search, SearchError};
use crate::sim::{MILLISECOND, Micros};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// How long a job works before it reports its progress, in wall-clock time.
const PORTION: Micros = 200 * MILLISECOND;
/// The number of simulation steps between two checks of the clock.
const STEPS: usize = 2_000;
/// The largest number of faults per run that an estimate covers.
pub const MOST_FAULTS: usize = 3;

/// The work that a job is asked to do.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Task {
    /// Only estimate the cost of the search.
    Price(Question),
    Search(Question),
    /// Resume a stopped search from its report.
    Resume(Box<Report>),
    /// Count the losses in `runs` runs of `plan`, each starting at the end of `scenario`.
    Odds {
        scenario: String,
        plan: Plan,
        runs: usize,
    },
}

/// A control message for a running or finished job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Wish {
    /// Stop searching or counting, and report the results so far.
    Stop,
    /// Resume counting.
    GoOn,
    /// Report a run for the first-fault case with this index.
    Open(usize),
    /// Report one of the counted runs. `of` is the index of its setting, and `loses` selects whether it loses a record.
    OpenRun { of: usize, loses: bool },
}

/// An upper estimate of the cost of a search.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Price {
    /// The number of cases with one fault, with two, and so on.
    pub cases: Vec<u64>,
    /// The wall-clock time that one case takes.
    pub each: Micros,
}

/// The result of repeating the search with a setting that might prevent the loss.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tried {
    /// Such as `acks=all`.
    pub setting: String,
    /// The number of cases tried, and whether the setting kept the promise in all of them. `None` until the first result is known.
    pub outcome: Option<(u64, bool)>,
    /// The number of faults in the cases of `outcome`.
    pub faults: usize,
    /// Whether the setting kept the promise with the number of faults that breaks it in the original scenario.
    pub has_held: bool,
    /// Whether the setting is still being tested with more faults.
    pub goes_on: bool,
}

/// A progress update or result that a job sends to the page.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum News {
    /// The job could not start. Holds the error message in English and in Korean.
    Refused([String; 2]),
    Price(Price),
    Searched {
        report: Box<Report>,
        goes_on: bool,
    },
    Remedies(Vec<Tried>),
    Run(Found),
    Counted {
        counts: Vec<Count>,
        goes_on: bool,
    },
    /// One of the counted runs.
    Opened(Outcome),
    /// The time since the start of the opened run after which its lost record could no longer be saved. `None` while that is being
    /// computed.
    Decided(Option<Micros>),
}

/// A wall clock and the deadline of the current time slice.
pub(super) struct Clock<'a> {
    now: &'a dyn Fn() -> Micros,
    until: Micros,
}

impl Clock<'_> {
    pub(super) fn is_time_left(&self) -> bool {
        (self.now)() < self.until
    }
}

/// A background job: a fault search or a loss count.
#[derive(Clone, Debug)]
pub enum Inquiry {
    Faults(Box<Faults>),
    Odds(Box<Counting>),
}

impl Inquiry {
    /// Creates the job for a request.
    ///
    /// # Errors
    ///
    /// Fails if the request's scenario or search spec is invalid.
    pub fn new(task: Task) -> Result<Inquiry, SearchError> {
        let (stage, search) = match task {
            Task::Price(question) => (Stage::Price, Search::new(Question { faults: 0, random: 0, ..question }, Share::ALL)?),
            Task::Search(question) => (Stage::Search, Search::new(question, Share::ALL)?),
            Task::Resume(report) => (Stage::Search, Search::resume(*report)?),
            Task::Odds { scenario, plan, runs } => return Ok(Inquiry::Odds(Box::new(Counting::new(&scenario, &plan, runs)?))),
        };
        let faults = Faults { stage, search, remedies: VecDeque::new(), tried: Vec::new(), again: None, is_random: false, wanted: None };
        Ok(Inquiry::Faults(Box::new(faults)))
    }

    pub fn hear(&mut self, wish: Wish) {
        match self {
            Inquiry::Faults(faults) => faults.hear(wish),
            Inquiry::Odds(counting) => counting.hear(wish),
        }
    }

    /// Works for one time slice, measured with the wall clock `now`. Returns `None` if there is nothing left to do.
    pub fn advance(&mut self, now: impl Fn() -> Micros) -> Option<News> {
        let clock = Clock { until: now() + PORTION, now: &now };
        match self {
            Inquiry::Faults(faults) => faults.advance(&clock),
            Inquiry::Odds(counting) => counting.advance(&clock),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Price,
    Search,
    Remedies,
    Done,
}

/// The job that searches for faults that break a promise, and then tests remedies.
#[derive(Clone, Debug)]
pub struct Faults {
    stage: Stage,
    search: Search,
    /// The remedies still to be tested, each with its maximum number of faults.
    remedies: VecDeque<(Remedy, usize)>,
    tried: Vec<Tried>,
    /// The search that tests the first entry of `remedies`.
    again: Option<Search>,
    /// Whether the promise was broken by a random run rather than by the exhaustive search.
    is_random: bool,
    /// The index of the first-fault case whose run the page has requested.
    wanted: Option<usize>,
}

impl Faults {
    fn hear(&mut self, wish: Wish) {
        match wish {
            Wish::Stop if self.stage == Stage::Search => self.search.conclude(),
            Wish::Stop => self.stage = Stage::Done,
            Wish::Open(square) => self.wanted = Some(square),
            Wish::GoOn | Wish::OpenRun { .. } => {}
        }
    }

    /// Works for one time slice. Returns `None` if there is nothing left to do.
    fn advance(&mut self, clock: &Clock) -> Option<News> {
        if let Some(found) = self.wanted.take().and_then(|square| self.search.run_of(square)) {
            return Some(News::Run(found));
        }
        match self.stage {
            Stage::Price => {
                while self.search.advance(STEPS) {}
                let (cases, runs) = self.search.price(MOST_FAULTS);
                // A browser runs code slowly until it has warmed up, so only the second call is timed.
                let began = (clock.now)();
                self.search.price(MOST_FAULTS);
                self.stage = Stage::Done;
                Some(News::Price(Price { cases, each: ((clock.now)() - began) / runs.max(1) }))
            }
            Stage::Search => {
                let mut goes_on = self.search.advance(STEPS);
                while goes_on && clock.is_time_left() {
                    goes_on = self.search.advance(STEPS);
                }
                if !goes_on {
                    self.look_for_remedies();
                }
                Some(News::Searched { report: Box::new(self.search.report().clone()), goes_on })
            }
            Stage::Remedies => {
                while self.try_remedy() && clock.is_time_left() {}
                Some(News::Remedies(self.tried.clone()))
            }
            Stage::Done => None,
        }
    }

    /// Queues the remedies to test. Each is tested against all cases of the level that broke the promise. If a random run broke it, only
    /// that run is repeated.
    fn look_for_remedies(&mut self) {
        self.stage = Stage::Done;
        if let Some(found) = &self.search.report().found {
            self.stage = Stage::Remedies;
            self.is_random = self.search.level().tally.broken == 0;
            let all = remedies(if self.is_random { &found.scenario } else { &self.search.report().question.scenario });
            let faults = if self.is_random { found.steps.len() } else { self.search.level().faults };
            self.tried = all.iter().map(|remedy| Tried { setting: remedy.setting.clone(), ..Tried::default() }).collect();
            self.remedies = all.into_iter().map(|remedy| (remedy, faults)).collect();
        }
    }

    /// Advances the test of the first queued remedy. Returns `false` once all remedies are tested.
    fn try_remedy(&mut self) -> bool {
        let Some((remedy, faults)) = self.remedies.front() else {
            self.stage = Stage::Done;
            return false;
        };
        if self.is_random {
            self.settle(self.search.keeps_promise(&remedy.scenario).map(|is_kept| (1, is_kept)));
        } else if let Some(again) = &mut self.again {
            let goes_on = again.advance(STEPS);
            let Level { tally, .. } = again.level();
            if tally.broken > 0 || !goes_on {
                self.settle(Some((tally.tried(), tally.broken == 0)));
            }
        } else {
            let question =
                Question { scenario: remedy.scenario.clone(), faults: *faults, random: 0, ..self.search.report().question.clone() };
            match Search::new(question, Share::ALL) {
                Ok(again) => self.again = Some(again),
                Err(_) => self.settle(None),
            }
        }
        true
    }

    /// Records the outcome of the first queued remedy; `None` means that the scenario is invalid with it. A remedy that holds is queued
    /// again with one more fault, up to the spec's limit, so that it does not look safer than it is.
    fn settle(&mut self, outcome: Option<(u64, bool)>) {
        self.again = None;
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
