//! Answers "Can this lose my data?" by searching for the fewest and mildest faults that break a promise. Each fault is tried at every
//! instant where it can make a difference.
//!
//! The search proceeds in levels: first a run without faults, then all runs with one fault, then with two, and so on. Each finished level
//! is a result on its own. Random runs can follow.

pub mod counting;
pub mod fault;
mod instants;
pub mod job;
pub mod odds;
mod outline;
mod random;
pub mod remedy;
pub mod report;
mod run;
pub mod schedule;
pub mod traffic;

use crate::kafka::record::TopicPartition;
use crate::lab::player::Player;
use crate::sim::{EPOCH, Micros};
use crate::world::World;
use crate::world::account::{self, ClientAccounting};
use crate::world::command::{Command, Promise};
use crate::world::error::{LineError, ScenarioError};
use crate::world::fate::OffsetAndEpoch;
use crate::world::grammar::{ExpectedSyntax, ParseError};
use fault::{CandidateFault, NodeClass};
use instants::{FaultAt, InstantRecorder, sort_key};
use outline::Outline;
use report::{CaseTally, SearchLevel, SearchReport, SearchSpec, Shard};
use run::SearchRun;
use schedule::{Injection, ReportedRun, Schedule};
use std::collections::BTreeMap;
use std::fmt;
use std::rc::Rc;

/// The reason why a search cannot start.
#[derive(Clone, Debug, PartialEq)]
pub enum SearchError {
    /// A line of the scenario is invalid or was refused.
    Scenario(ScenarioError),
    /// One of the `meanwhile` commands is invalid or was refused.
    Meanwhile(Box<str>, Box<LineError>),
    /// A name in `nodes` is unknown. The message says what was found and what was expected.
    Nodes(String),
    /// The promise line is invalid.
    Promise(Box<str>, Box<LineError>),
}

impl From<ScenarioError> for SearchError {
    fn from(error: ScenarioError) -> SearchError {
        SearchError::Scenario(error)
    }
}

impl fmt::Display for SearchError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SearchError::Scenario(error) => error.fmt(f),
            SearchError::Meanwhile(line, cause) | SearchError::Promise(line, cause) => write!(f, "{line}: {cause}"),
            SearchError::Nodes(cause) => f.write_str(cause),
        }
    }
}

impl std::error::Error for SearchError {}

/// Identifies a set of equivalent cases. The first value is the number of earlier faults. The second is a hash of the last fault and of the
/// cluster state when that fault was injected.
type CaseKey = (usize, u64);

/// The phases of a search, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// One run without faults finds the instants at which a fault can make a difference.
    WithoutFaults,
    /// All cases with one fault are tried, then all with two, and so on.
    Levels,
    Random,
    Done,
}

/// A run in progress.
#[derive(Clone, Debug)]
struct ActiveRun {
    run: SearchRun,
    schedule: Schedule,
    key: CaseKey,
    instants: Option<InstantRecorder>,
    /// A snapshot of the run taken at its last fault, or `None` if no further faults will be injected.
    from: Option<SearchRun>,
}

/// A run into which further faults are injected, one case at a time.
#[derive(Clone, Debug)]
struct Branch {
    run: SearchRun,
    schedule: Schedule,
    key: CaseKey,
    /// The cases still to be tried, with their indices. The next case is at the end.
    cases: Vec<(usize, FaultAt)>,
    tally: CaseTally,
}

/// An incremental, exhaustive search for faults that break a promise. Call `advance` until it returns `false`.
#[derive(Clone, Debug)]
pub struct FaultSearch {
    report: SearchReport,
    shard: Shard,
    promise: Promise,
    /// The run at the end of the scenario.
    base: SearchRun,
    /// A copy of `base` with the `meanwhile` commands applied.
    with_traffic: SearchRun,
    meanwhile: Vec<Command>,
    faults: Vec<Rc<CandidateFault>>,
    fault_duration: Micros,
    /// All single-fault cases.
    first_faults: Vec<FaultAt>,
    /// The records that were already lost before the search began.
    lost_before: Vec<(TopicPartition, OffsetAndEpoch)>,
    running: Option<ActiveRun>,
    branches: Vec<Branch>,
    /// The index in `first_faults` of the case being explored.
    current_case: usize,
    /// The results of the cases tried so far, so that equivalent cases can be skipped.
    results: BTreeMap<CaseKey, CaseTally>,
    best: Option<Schedule>,
    /// The report of an earlier search that this search resumes.
    resumed_report: Option<SearchReport>,
    phase: Phase,
}

impl FaultSearch {
    /// Prepares one shard of a search.
    ///
    /// # Errors
    /// Fails if the spec's scenario, node names, `meanwhile` commands or promise are invalid.
    pub fn new(mut question: SearchSpec, share: Shard) -> Result<FaultSearch, SearchError> {
        let base = World::from_scenario(&question.scenario)?;
        let mut nodes = fault::resolve_nodes(&base, &question.nodes).map_err(SearchError::Nodes)?;
        let is_left_out = |own: Vec<_>| !own.is_empty() && !own.iter().any(|node| nodes.contains(node));
        let other_roles = NodeClass::ALL.into_iter().filter(|role| is_left_out(role.nodes(&base))).collect();
        nodes.retain(|node| !question.spared.contains(&base.name(*node).to_string()));
        if question.meanwhile.is_empty() {
            question.meanwhile = traffic::default_traffic(&base, question.topic.as_deref());
        }
        let meanwhile = question.meanwhile.clone();
        let promise = question.promise.clone();
        // Lost records can be detected from the final state, so the `NothingLost` promise needs no client history.
        let account = (promise != Promise::NothingLost).then(|| ClientAccounting::begin(&base));
        let all = CandidateFault::all(&base, &question.kinds, &nodes).into_iter().map(Rc::new);
        let faults: Vec<Rc<CandidateFault>> = all.filter(|fault| !question.spared.contains(&fault.to_string())).collect();
        let lasts = *question.lasts.get_or_insert(fault::default_duration(&base));
        let lost = account::find_lost_records(&base);
        let base = SearchRun::new(base, account);
        let mut begun = base.clone();
        begun.apply_traffic(&meanwhile).map_err(|(index, refusal)| {
            let line = question.meanwhile.get(index).map(Command::to_string).unwrap_or_default();
            SearchError::Meanwhile(line.into(), Box::new(LineError::Refused(refusal)))
        })?;
        let run = begun.clone();
        let instants = Some(InstantRecorder::new(&run.world, &faults, question.every_step));
        let schedule = Schedule { meanwhile: meanwhile.clone(), injections: Vec::new() };
        let report = SearchReport {
            question,
            shares: vec![share],
            faults: faults.iter().map(ToString::to_string).collect(),
            other_roles,
            other_topics: traffic::idle_topics(&base.world, &meanwhile),
            levels: vec![SearchLevel { faults: 0, cases: 1, tally: CaseTally::default(), is_done: false }],
            squares: Vec::new(),
            random: CaseTally::default(),
            found: None,
        };
        Ok(FaultSearch {
            report,
            shard: share,
            promise,
            base,
            with_traffic: begun,
            meanwhile,
            faults,
            fault_duration: lasts,
            first_faults: Vec::new(),
            lost_before: lost,
            running: Some(ActiveRun { run, schedule, key: CaseKey::default(), instants, from: None }),
            branches: Vec::new(),
            current_case: 0,
            results: BTreeMap::new(),
            best: None,
            resumed_report: None,
            phase: Phase::WithoutFaults,
        })
    }

    /// Replays the scenario text `run`, and returns whether the promise holds from the instant at which the search starts. Returns `None`
    /// if the scenario cannot be run.
    pub(crate) fn keeps_promise(&self, run: &str) -> Option<bool> {
        let mut lab = Player::open(run).ok()?.lab;
        lab.seek(self.base.world.now);
        lab.review_since(lab.world())
            .verdicts
            .iter()
            .find(|verdict| verdict.promise == self.promise)
            .map(|verdict| verdict.outcome != crate::world::promise::Outcome::Broken)
    }

    /// Resumes a stopped search of one shard from its report. The case that was in progress is started again.
    ///
    /// # Errors
    /// Fails if the report's spec is invalid.
    pub fn resume(kept: SearchReport) -> Result<FaultSearch, SearchError> {
        let share = kept.shares.first().copied().unwrap_or(Shard::ALL);
        let search = FaultSearch::new(kept.question.clone(), share)?;
        Ok(FaultSearch { resumed_report: Some(kept), ..search })
    }

    /// The results so far.
    pub fn report(&self) -> &SearchReport {
        &self.report
    }

    /// Runs at most `steps` simulation steps. Returns `false` once the search is finished.
    pub fn advance(&mut self, steps: usize) -> bool {
        let Some(mut running) = self.running.take() else {
            return match self.phase {
                Phase::Levels => self.start_next_case(),
                Phase::Random => self.begin_random(),
                Phase::WithoutFaults | Phase::Done => false,
            };
        };
        let ActiveRun { run, instants, .. } = &mut running;
        let is_over = run.advance(steps, |world, facts| {
            if let Some(instants) = instants {
                instants.on_facts(world, facts);
            }
        });
        if is_over {
            self.on_run_finished(running);
        } else {
            self.running = Some(running);
        }
        true
    }

    /// Estimates the number of cases for each fault count from 1 to `faults`. Also returns the number of sample runs used for the estimate.
    /// Call this only after the fault-free run has finished.
    pub(crate) fn estimate_cases(&self, faults: usize) -> (Vec<u64>, Micros) {
        let one = self.first_faults.len() as u64;
        let (mut next, mut runs) = (0, 0);
        for row in self.first_faults.chunk_by(|a, b| a.fault == b.fault) {
            let Some(square) = row.get(row.len() / 2) else { continue };
            if let Some((_, squares)) = self.run_to_end(&self.schedule_of(*square)) {
                next += squares.len() as u64 * row.len() as u64;
                runs += 1;
            }
        }
        let each = next / one.max(1);
        ((0..faults as u32).map(|more| one.saturating_mul(each.saturating_pow(more))).collect(), runs)
    }

    /// Returns the schedule that injects only this fault.
    fn schedule_of(&self, FaultAt { when, fault }: FaultAt) -> Schedule {
        let strike = Injection { when, fault: self.faults[fault].clone(), lasts: self.fault_duration };
        Schedule { meanwhile: self.meanwhile.clone(), injections: vec![strike] }
    }

    /// Returns the index in `faults` of the schedule's last fault.
    fn last_fault_index(&self, schedule: &Schedule) -> Option<usize> {
        let last = schedule.injections.last()?;
        self.faults.iter().position(|fault| *fault == last.fault)
    }

    /// Runs a schedule to its end, and returns the run and the cases that add one more fault. Returns `None` if a fault of the schedule
    /// cannot be injected.
    fn run_to_end(&self, schedule: &Schedule) -> Option<(SearchRun, Vec<FaultAt>)> {
        let mut run = schedule.run_to_last_fault(&self.base)?;
        let mut instants = InstantRecorder::new(&run.world, &self.faults, self.report.question.every_step);
        run.advance(usize::MAX, |world, facts| instants.on_facts(world, facts));
        Some((run, instants.cases(&self.faults, self.last_fault_index(schedule))))
    }

    /// Returns an example run for the first-fault case with this index. A run that breaks the promise is preferred. If there is none, the
    /// example contains only the first fault.
    pub(crate) fn run_for_case(&self, square: usize) -> Option<ReportedRun> {
        let alone = self.schedule_of(*self.first_faults.get(square)?);
        let is_broken = self.report.squares.get(square)?.tally.is_some_and(|tally| tally.broken > 0);
        let breaking = is_broken.then(|| self.find_breaking_schedule(alone.clone(), self.level().faults)).flatten();
        let schedule = breaking.unwrap_or(alone);
        let (run, _) = self.run_to_end(&schedule)?;
        Some(schedule.to_reported_run(&self.report.question, self.base.world.when(), run.world.now))
    }

    /// Finds the first schedule of `faults` faults that starts with `schedule` and breaks the promise.
    fn find_breaking_schedule(&self, schedule: Schedule, faults: usize) -> Option<Schedule> {
        let (run, squares) = self.run_to_end(&schedule)?;
        if schedule.injections.len() >= faults {
            return self.is_broken(&run).then_some(schedule);
        }
        squares.into_iter().find_map(|square| {
            let mut longer = schedule.clone();
            longer.injections.extend(self.schedule_of(square).injections);
            self.find_breaking_schedule(longer, faults)
        })
    }

    /// The level that is being searched, or the last level if the search has ended.
    pub fn level(&self) -> SearchLevel {
        self.report.levels.last().copied().expect("the run without a fault comes first")
    }

    /// Starts the next case. Returns `false` if none is left.
    fn start_next_case(&mut self) -> bool {
        let Some(branch) = self.branches.last_mut() else { return false };
        let Some((index, square)) = branch.cases.pop() else {
            if let Some(Branch { key, tally, .. }) = self.branches.pop() {
                if self.branches.is_empty() { self.finish_level() } else { self.record_result(key, tally) }
            }
            return true;
        };
        branch.run.run_until(square.when);
        let fault = &self.faults[square.fault];
        let question = &self.report.question;
        let key = (branch.schedule.injections.len(), Outline::of(&branch.run).key(fault));
        let level = self.report.levels.len() - 1;
        // An `Outline` omits jitter and timers such as `linger.ms`, which can decide a race. So never skip a single-fault case in which
        // messages can race. There are few such cases.
        let is_run_anyway = question.equal_states || (level == 1 && fault.reaction_time > 0);
        let known = self.results.get(&key).copied().filter(|_| !is_run_anyway);
        let (mut run, mut schedule) = (branch.run.clone(), branch.schedule.clone());
        schedule.injections.push(Injection { when: run.world.when(), fault: fault.clone(), lasts: self.fault_duration });
        let is_last = schedule.injections.len() == level;
        if self.branches.len() == 1 {
            self.current_case = index;
        }
        if let Some(known) = known {
            let again = known.as_skipped();
            self.add_to_level(again);
            self.record_result(key, again);
        } else if !run.inject(fault, self.fault_duration) {
            // The fault cannot be injected, for example a kill of a broker that is already down, so the case adds nothing new.
            let same = CaseTally { same: u64::from(is_last), ..CaseTally::default() };
            self.add_to_level(same);
            self.record_result(key, same);
        } else {
            let instants =
                (!is_last || level < question.faults).then(|| InstantRecorder::new(&run.world, &self.faults, question.every_step));
            let from = (!is_last).then(|| run.clone());
            self.running = Some(ActiveRun { run, schedule, key, instants, from });
        }
        true
    }

    fn on_run_finished(&mut self, ActiveRun { run, schedule, key, instants, from }: ActiveRun) {
        let squares = instants.map(|instants| instants.cases(&self.faults, self.last_fault_index(&schedule))).unwrap_or_default();
        if let Some(run) = from {
            let squares = squares.into_iter().enumerate().collect();
            self.branches.push(Branch { run, schedule, key, cases: latest_first(squares), tally: CaseTally::default() });
            return;
        }
        let is_broken = self.is_broken(&run);
        if is_broken && self.best.as_ref().is_none_or(|best| schedule.kinds() < best.kinds()) {
            self.best = Some(schedule);
        }
        // The next level expands only the first of several equivalent states, so reuse the case count of that state.
        let first = self.results.get(&key).filter(|_| !self.report.question.equal_states);
        let next = first.map_or(squares.len() as u64, |first| first.next);
        let tally = CaseTally { run: 1, same: 0, broken: u64::from(is_broken), next };
        if self.phase == Phase::Random {
            self.report.random.add(tally);
            if is_broken {
                self.finish();
            }
        } else if self.phase == Phase::WithoutFaults {
            self.first_faults = squares;
            let told = |square: &FaultAt| report::FirstFaultCase { fault: square.fault, at: square.when.at - EPOCH, tally: None };
            self.report.squares = self.first_faults.iter().map(told).collect();
            let next = self.shard.range(self.first_faults.len()).len() as u64;
            self.add_to_level(CaseTally { next, ..tally });
            self.finish_level();
        } else {
            self.add_to_level(tally);
            self.record_result(key, tally);
        }
    }

    /// Adds a tally to the current level.
    fn add_to_level(&mut self, tally: CaseTally) {
        if let Some(level) = self.report.levels.last_mut() {
            level.tally.add(tally);
        }
    }

    /// Records the result of a case, including all cases that extend it, and adds it to the current branch.
    fn record_result(&mut self, key: CaseKey, tally: CaseTally) {
        self.results.insert(key, tally);
        if let [only] = &mut self.branches[..] {
            only.tally.add(tally);
            if let Some(square) = self.report.squares.get_mut(self.current_case) {
                square.tally = Some(tally);
            }
        } else if let Some(branch) = self.branches.last_mut() {
            branch.tally.add(tally);
        }
    }

    fn finish_level(&mut self) {
        let Some(level) = self.report.levels.last_mut() else { return };
        level.is_done = true;
        let (faults, next, is_broken) = (level.faults, level.tally.next, level.tally.broken > 0);
        if is_broken {
            return self.finish();
        }
        if faults < self.report.question.faults {
            self.report.levels.push(SearchLevel { faults: faults + 1, cases: next, tally: CaseTally::default(), is_done: false });
            self.report.squares.iter_mut().for_each(|square| square.tally = None);
            if let Some(kept) = self.resumed_report.take() {
                self.restore_progress(kept);
            }
            self.results.clear();
            self.phase = Phase::Levels;
            self.search_level();
        } else {
            self.phase = Phase::Random;
        }
    }

    /// Restores the progress of an earlier search, keeping only the first-fault cases that were fully explored. Cases that broke the
    /// promise are run again, because shrinking and reporting need their schedules.
    fn restore_progress(&mut self, kept: SearchReport) {
        if kept.squares.is_empty() {
            return;
        }
        self.report = kept;
        self.report.squares.iter_mut().for_each(|square| _ = square.tally.take_if(|tally| tally.broken > 0));
        if let Some(level) = self.report.levels.last_mut() {
            level.tally = CaseTally::default();
            self.report.squares.iter().filter_map(|square| square.tally).for_each(|tally| level.tally.add(tally));
        }
    }

    fn search_level(&mut self) {
        let schedule = Schedule { meanwhile: self.meanwhile.clone(), injections: Vec::new() };
        let own = self.shard.range(self.first_faults.len());
        let is_open = |index: &usize| self.report.squares.get(*index).is_some_and(|square| square.tally.is_none());
        let squares = own.filter(is_open).map(|index| (index, self.first_faults[index])).collect();
        self.branches.push(Branch {
            run: self.with_traffic.clone(),
            schedule,
            key: CaseKey::default(),
            cases: latest_first(squares),
            tally: CaseTally::default(),
        });
    }

    fn begin_random(&mut self) -> bool {
        let own = self.shard.range(self.report.question.random);
        let number = own.start + self.report.random.run as usize;
        if !own.contains(&number) {
            self.phase = Phase::Done;
            return false;
        }
        let schedule = random::random_schedule(&self.base.world, &self.faults, &self.meanwhile, self.fault_duration, number as u64);
        match schedule.run_to_last_fault(&self.base) {
            Some(run) => self.running = Some(ActiveRun { run, schedule, key: CaseKey::default(), instants: None, from: None }),
            None => self.report.random.add(CaseTally { run: 1, ..CaseTally::default() }),
        }
        true
    }

    /// Whether a run has broken the promise.
    fn is_broken(&self, run: &SearchRun) -> bool {
        match &run.account {
            Some(account) => {
                self.promise.evaluate(&account.report(&run.world), &run.world).outcome == crate::world::promise::Outcome::Broken
            }
            None => account::find_lost_records(&run.world).iter().any(|record| !self.lost_before.contains(record)),
        }
    }

    /// Ends the search. If any run has broken the promise, the run with the mildest faults is simplified and reported.
    pub fn finish(&mut self) {
        (self.phase, self.running) = (Phase::Done, None);
        self.branches.clear();
        let Some(best) = self.best.take() else { return };
        let ends = |schedule: &Schedule| {
            let mut run = schedule.run_to_last_fault(&self.base)?;
            run.advance(usize::MAX, |_, _| {});
            self.is_broken(&run).then_some(run.world.now)
        };
        let shrunk = best.shrink(&self.base.world, |schedule| ends(schedule).is_some());
        let end = ends(&shrunk).unwrap_or(self.base.world.now);
        self.report.found = Some(shrunk.to_reported_run(&self.report.question, self.base.world.when(), end));
    }
}

/// Parses a `promise` line.
///
/// # Errors
/// Fails if the line is not a valid `promise` command.
pub fn parse_promise(line: &str) -> Result<Promise, SearchError> {
    let error = match Command::parse(line) {
        Ok(Command::Promise(promise)) => return Ok(promise),
        Ok(_) => {
            let found = line.split_whitespace().next().unwrap_or_default().to_owned();
            ParseError { column: 1, found, expected: ExpectedSyntax::OneOf(vec!["promise"]), nearest: None }
        }
        Err(error) => error,
    };
    Err(SearchError::Promise(line.into(), Box::new(LineError::Unreadable(error))))
}

/// Sorts cases by descending time, so that `pop` returns the earliest.
fn latest_first(mut squares: Vec<(usize, FaultAt)>) -> Vec<(usize, FaultAt)> {
    squares.sort_by_cached_key(|(_, square)| std::cmp::Reverse((sort_key(square.when), square.fault)));
    squares
}
