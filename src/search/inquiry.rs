//! What the page asks: "Can this lose my data?", with what the answer will take, the search, and what would have saved the records; or "How likely
//! is it?". It goes on portion by portion, and tells how far it is.

use super::counting::{Count, Counting};
use super::odds::{Outcome, Plan};
use super::remedy::{Remedy, remedies};
use super::report::{Level, Question, Report, Share};
use super::schedule::Found;
use super::{Search, SearchError};
use crate::sim::{MILLISECOND, Micros};
use serde::{Deserialize, Serialize};

/// How long it works before it tells how far it is.
const PORTION: Micros = 200 * MILLISECOND;
/// How many steps of a cluster are done between two looks at the clock.
const STEPS: usize = 2_000;
/// Up to how many faults in one run are priced.
pub const MOST_FAULTS: usize = 3;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Task {
    /// Only tells what the search would take.
    Price(Question),
    Search(Question),
    /// Goes on with a search that was stopped.
    Resume(Box<Report>),
    /// Counts so many runs of a plan from the end of a scenario on.
    Odds {
        scenario: String,
        plan: Plan,
        runs: usize,
    },
}

/// What can be asked of an inquiry that goes on, or has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Wish {
    /// Search or count no further, and show what was found.
    Stop,
    /// Count further.
    GoOn,
    /// Show the run behind a square, by its index.
    Open(usize),
    /// Show one of the counted runs, by the index of its setting and by whether it loses a record.
    OpenRun { of: usize, loses: bool },
}

/// What a search would take at most.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Price {
    /// The cases with one fault, with two and so on.
    pub cases: Vec<u64>,
    /// How long one takes.
    pub each: Micros,
}

/// A setting that might have saved the records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tried {
    /// Such as `acks=all`.
    pub setting: String,
    /// In how many cases it was tried, and whether it kept the promise in all of them; `None` as long as that is open.
    pub outcome: Option<(u64, bool)>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum News {
    /// Why there is no answer, in English and Korean.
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
    /// From when on nothing could save the record that it loses, since the run began; `None` until that is known.
    Decided(Option<Micros>),
}

/// A clock, and until when a portion lasts.
pub(super) struct Clock<'a> {
    now: &'a dyn Fn() -> Micros,
    until: Micros,
}

impl Clock<'_> {
    pub(super) fn is_time_left(&self) -> bool {
        (self.now)() < self.until
    }
}

#[derive(Clone, Debug)]
pub enum Inquiry {
    Faults(Box<Faults>),
    Odds(Box<Counting>),
}

impl Inquiry {
    /// # Errors
    /// What is wrong with the question.
    pub fn new(task: Task) -> Result<Inquiry, SearchError> {
        let (stage, search) = match task {
            Task::Price(question) => (Stage::Price, Search::new(Question { faults: 0, random: 0, ..question }, Share::ALL)?),
            Task::Search(question) => (Stage::Search, Search::new(question, Share::ALL)?),
            Task::Resume(report) => (Stage::Search, Search::resume(*report)?),
            Task::Odds { scenario, plan, runs } => return Ok(Inquiry::Odds(Box::new(Counting::new(&scenario, &plan, runs)?))),
        };
        let faults = Faults { stage, search, remedies: Vec::new(), tried: Vec::new(), again: None, is_random: false, wanted: None };
        Ok(Inquiry::Faults(Box::new(faults)))
    }

    pub fn hear(&mut self, wish: Wish) {
        match self {
            Inquiry::Faults(faults) => faults.hear(wish),
            Inquiry::Odds(counting) => counting.hear(wish),
        }
    }

    /// Goes on for a portion, measured by a clock. Nothing comes of it once everything is done.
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

/// The search for faults that break a promise.
#[derive(Clone, Debug)]
pub struct Faults {
    stage: Stage,
    search: Search,
    /// Still to be tried, the next one last.
    remedies: Vec<Remedy>,
    tried: Vec<Tried>,
    /// The same search with the setting that is being tried.
    again: Option<Search>,
    /// Whether a random run was found.
    is_random: bool,
    /// The square whose run is wanted.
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

    /// Goes on for a portion. Nothing comes of it once everything is done.
    fn advance(&mut self, clock: &Clock) -> Option<News> {
        if let Some(found) = self.wanted.take().and_then(|square| self.search.run_of(square)) {
            return Some(News::Run(found));
        }
        match self.stage {
            Stage::Price => {
                while self.search.advance(STEPS) {}
                let (cases, runs) = self.search.price(MOST_FAULTS);
                // A browser runs a program slowly at first, so only the second time counts.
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

    /// Settings are compared by all cases of a level. What a random run has found is none of these: then only that run is repeated.
    fn look_for_remedies(&mut self) {
        self.stage = Stage::Done;
        if let Some(found) = &self.search.report().found {
            self.stage = Stage::Remedies;
            self.is_random = self.search.level().tally.broken == 0;
            self.remedies = remedies(if self.is_random { &found.scenario } else { &self.search.report().question.scenario });
            self.tried = self.remedies.iter().map(|remedy| Tried { setting: remedy.setting.clone(), outcome: None }).collect();
            self.remedies.reverse();
        }
    }

    /// Goes on with a remedy until that is known to help or not. False once all were tried.
    fn try_remedy(&mut self) -> bool {
        let Some(again) = &mut self.again else {
            let Some(remedy) = self.remedies.pop() else {
                self.stage = Stage::Done;
                return false;
            };
            if self.is_random {
                match self.search.keeps_promise(&remedy.scenario) {
                    Some(is_kept) => self.settle((1, is_kept)),
                    None => self.tried.retain(|tried| tried.setting != remedy.setting),
                }
                return true;
            }
            let question = &self.search.report().question;
            let question = Question { scenario: remedy.scenario, faults: self.search.level().faults, random: 0, ..question.clone() };
            self.again = Search::new(question, Share::ALL).ok();
            if self.again.is_none() {
                // The run isn't possible with it: fewer replicas than it asks for, for example.
                self.tried.retain(|tried| tried.setting != remedy.setting);
            }
            return true;
        };
        let goes_on = again.advance(STEPS);
        let Level { tally, .. } = again.level();
        if tally.broken > 0 || !goes_on {
            let outcome = (tally.tried(), tally.broken == 0);
            self.settle(outcome);
            self.again = None;
        }
        true
    }

    /// The setting that was being tried has this outcome.
    fn settle(&mut self, outcome: (u64, bool)) {
        let open = self.tried.iter_mut().find(|tried| tried.outcome.is_none());
        open.into_iter().for_each(|tried| tried.outcome = Some(outcome));
    }
}
