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
use std::collections::VecDeque;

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
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tried {
    /// Such as `acks=all`.
    pub setting: String,
    /// In how many cases it was tried, and whether it kept the promise in all of them; `None` as long as that is open.
    pub outcome: Option<(u64, bool)>,
    /// How many faults these cases had.
    pub faults: usize,
    /// Whether it kept the promise with as few faults as break it otherwise.
    pub has_held: bool,
    /// Whether more faults are still being tried.
    pub goes_on: bool,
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
        let faults = Faults { stage, search, remedies: VecDeque::new(), tried: Vec::new(), again: None, is_random: false, wanted: None };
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
    /// Still to be tried, each with up to so many faults.
    remedies: VecDeque<(Remedy, usize)>,
    tried: Vec<Tried>,
    /// The same search with the first of these settings.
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
            let all = remedies(if self.is_random { &found.scenario } else { &self.search.report().question.scenario });
            let faults = if self.is_random { found.steps.len() } else { self.search.level().faults };
            self.tried = all.iter().map(|remedy| Tried { setting: remedy.setting.clone(), ..Tried::default() }).collect();
            self.remedies = all.into_iter().map(|remedy| (remedy, faults)).collect();
        }
    }

    /// Goes on with a remedy until that is known to help or not. False once all were tried.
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

    /// The first setting has this outcome; none if the run isn't possible with it. One that holds is tried again with a fault more, up to as
    /// many as the question has: otherwise it would pass for more than it is.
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
