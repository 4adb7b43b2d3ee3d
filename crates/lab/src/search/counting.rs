//! Answers "How likely is it?" for the page: counts losses over many runs of a plan, alternating between the current `acks` setting and the
//! opposite one. The user can open any of the runs.

use super::SearchError;
use super::inquiry::{Clock, News, Wish};
use super::odds::{Odds, Outcome, Plan, PointOfNoReturn};
use super::remedy::{other_acks, present_acks};
use super::report::Share;
use crate::sim::Micros;
use serde::{Deserialize, Serialize};

/// The number of simulation steps between two checks of the clock.
const STEPS: usize = 2_000;

/// The results of the runs with one setting.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Count {
    /// Such as `acks=all`; empty if no producer runs.
    pub setting: String,
    pub runs: usize,
    /// For each run that lost an acknowledged record, the time of its first loss since the start of the run, in ascending order.
    pub lost_at: Vec<Micros>,
}

/// The job that counts how many runs of a plan lose a record.
#[derive(Clone, Debug)]
pub struct Counting {
    runs: usize,
    settings: Vec<(String, Odds)>,
    is_stopped: bool,
    /// How many runs the user has opened. Each request selects a different run.
    looks: usize,
    /// The run to be shown next.
    wanted: Option<Outcome>,
    /// While the opened run's point of no return is being located: the index of its setting, and the state of the bisection.
    turn: Option<(usize, PointOfNoReturn)>,
}

impl Counting {
    pub(super) fn new(scenario: &str, plan: &Plan, runs: usize) -> Result<Counting, SearchError> {
        let own = Odds::new(scenario, plan, Share::ALL)?;
        // The scenario may not be valid with the other setting.
        let other =
            other_acks(scenario, own.base()).and_then(|other| Some((other.setting, Odds::new(&other.scenario, plan, Share::ALL).ok()?)));
        let settings = [(present_acks(own.base()), own)].into_iter().chain(other).collect();
        Ok(Counting { runs, settings, is_stopped: false, looks: 0, wanted: None, turn: None })
    }

    pub(super) fn hear(&mut self, wish: Wish) {
        match wish {
            Wish::Stop => self.is_stopped = true,
            Wish::GoOn => self.is_stopped = false,
            Wish::OpenRun { of, loses } => self.want(of, loses),
            Wish::Open(_) => {}
        }
    }

    /// Selects the next run to open among those of setting `of` that lose a record, or that don't, depending on `loses`.
    fn want(&mut self, of: usize, loses: bool) {
        let Some((_, odds)) = self.settings.get(of) else { return };
        let kind: Vec<&Outcome> = odds.outcomes().iter().filter(|outcome| outcome.lost_at.is_some() == loses).collect();
        let Some(outcome) = kind.get(self.looks % kind.len().max(1)) else { return };
        self.wanted = Some(Outcome::clone(outcome));
        self.looks += 1;
        self.turn = odds.turn(outcome).map(|turn| (of, turn));
    }

    /// Works for one time slice. Returns `None` once all runs are counted, or while counting is stopped.
    pub(super) fn advance(&mut self, clock: &Clock) -> Option<News> {
        if let Some(outcome) = self.wanted.take() {
            return Some(News::Opened(outcome));
        }
        if let Some((of, turn)) = &mut self.turn {
            let odds = &self.settings[*of].1;
            let mut goes_on = odds.narrow(turn);
            while goes_on && clock.is_time_left() {
                goes_on = odds.narrow(turn);
            }
            let at = (!goes_on).then_some(turn.at);
            self.turn.take_if(|_| !goes_on);
            return Some(News::Decided(at));
        }
        if self.is_stopped || self.is_done() {
            return None;
        }
        while !self.is_done() && clock.is_time_left() {
            // Advance the setting with the fewest runs, so that the settings can be compared at any time.
            if let Some((_, odds)) = self.settings.iter_mut().min_by_key(|(_, odds)| odds.outcomes().len()) {
                odds.advance(STEPS);
            }
        }
        Some(News::Counted { counts: self.settings.iter().map(count).collect(), goes_on: !self.is_done() })
    }

    fn is_done(&self) -> bool {
        self.settings.iter().all(|(_, odds)| odds.outcomes().len() >= self.runs)
    }
}

fn count((setting, odds): &(String, Odds)) -> Count {
    let mut lost_at: Vec<Micros> = odds.outcomes().iter().filter_map(|outcome| outcome.lost_at).collect();
    lost_at.sort_unstable();
    Count { setting: setting.clone(), runs: odds.outcomes().len(), lost_at }
}
