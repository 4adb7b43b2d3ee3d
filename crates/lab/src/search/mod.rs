//! Answers "Can this lose my data?" by searching for the fewest and mildest faults that break a promise. Each fault is tried at every
//! instant where it can make a difference.
//!
//! The search proceeds in levels: first a run without faults, then all runs with one fault, then with two, and so on. Each finished level
//! is a result on its own. Random runs follow, with other times and other traffic.
//!
//! A level is a tree of runs. A run forks wherever another fault can begin, and wherever a fault has lasted one of its possible durations:
//! there, the fault ends in one fork and goes on in the other. A fork whose outline was seen before is skipped, so runs that converge are
//! simulated only once.

mod application;
pub mod availability;
mod blind_spots;
pub mod counting;
mod durations;
mod early_acks;
pub mod evidence;
pub mod fault;
mod hash;
mod instants;
pub mod job;
mod lead_times;
pub mod odds;
mod outline;
mod partitions;
mod power_loss;
mod random;
mod random_traffic;
pub mod remedy;
pub mod report;
mod retries;
pub mod rollout;
mod run;
pub mod schedule;
mod scope;
mod timeout_races;
pub mod traffic;
pub mod trials;
mod trouble;
mod unclean_race;
mod variants;
use crate::what_if;

use crate::lab::runner;
use crate::language::command::{Command, Promise};
use crate::language::grammar::{ExpectedSyntax, ParseError};
use crate::scenario::error::{LineError, ScenarioError};
use crate::sim::EPOCH;
use crate::world::account::Finding;
use crate::world::promise::Outcome;
use application::Application;
use evidence::{Evidence, NotTestedReason, SearchOutcome};
use fault::FaultDuration;
use hash::hash;
use instants::{FaultAt, InstantRecorder, sort_key};
use report::{CaseTally, FirstFaultCase, SearchLevel, SearchReport, SearchSpec, Shard};
use run::{Halt, Injection, SearchRun};
use schedule::{ReportedRun, Schedule};
use scope::Scope;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::rc::Rc;
use traffic::LateWrite;
use variants::VariantTrials;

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
    /// The runs would say nothing about the cluster.
    NotTested(NotTestedReason),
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
            SearchError::NotTested(reason) => write!(f, "not tested: {reason:?}"),
        }
    }
}

impl std::error::Error for SearchError {}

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

/// A way in which a run can continue.
#[derive(Clone, Copy, Debug)]
enum Move {
    /// A fault begins. The number is the case's index among those of its run.
    Begin(usize, FaultAt),
    /// The injection with this index ends.
    End(usize),
    /// The injection with this index goes on until it has lasted this long.
    Prolong(usize, FaultDuration),
}

/// Identifies a node of the tree of runs.
#[derive(Clone, Copy, Debug, Default)]
struct Fork {
    /// A hash of the move that led here, and of the outline in which it was made. Forks with the same key have the same results.
    key: u64,
    /// Whether that move began the last fault of the level. Everything below such a fork counts as one case.
    is_case: bool,
}

/// A run that is simulated until it halts.
#[derive(Clone, Debug)]
struct ActiveRun {
    run: SearchRun,
    fork: Fork,
    instants: Option<InstantRecorder>,
    /// A snapshot of the run after its last move, or `None` if no further faults will be injected.
    from: Option<SearchRun>,
}

/// A run whose continuations are tried one at a time.
#[derive(Clone, Debug)]
struct Branch {
    run: SearchRun,
    fork: Fork,
    /// The moves still to be tried. The next one is at the end.
    moves: Vec<Move>,
    tally: CaseTally,
}

/// An incremental, exhaustive search for faults that break a promise. Call `advance` until it returns `false`.
#[derive(Clone, Debug)]
pub struct FaultSearch {
    report: SearchReport,
    shard: Shard,
    scope: Rc<Scope>,
    /// All single-fault cases.
    first_faults: Vec<FaultAt>,
    running: Option<ActiveRun>,
    branches: Vec<Branch>,
    /// The index in `first_faults` of the case being explored.
    current_case: usize,
    /// The results of the forks tried so far, by key, so that equivalent forks can be skipped.
    results: BTreeMap<u64, CaseTally>,
    best: Option<Schedule>,
    variant_trials: VariantTrials,
    /// The report of an earlier search that this search resumes.
    resumed_report: Option<SearchReport>,
    phase: Phase,
}

impl FaultSearch {
    /// Prepares one shard of a search.
    ///
    /// # Errors
    /// Fails if the spec's scenario, node names, `meanwhile` commands or promise are invalid.
    pub fn new(question: SearchSpec, share: Shard) -> Result<FaultSearch, SearchError> {
        let scenario = runner::run(&question.scenario);
        let (mut evidence, earlier) = (Evidence::of_scenario(&scenario), scenario.account());
        evidence.unsimulated = earlier.unsimulated_configs(&scenario.world);
        let (application, promise) = (Application::new(&scenario, &question), &question.promise);
        let mut base = SearchRun::new(scenario.into_world()?, promise, application);
        // An answer is only about the state at the end of a run.
        if !matches!(promise, Promise::Answer { .. }) {
            let so_far = earlier.report(&base.world);
            evidence.is_already_broken = promise.evaluate(&so_far, &base.world).outcome == Outcome::Broken;
            let is_complete = so_far.findings.count(Finding::BeginningDiscarded) == 0;
            // Without compaction, the ledger knows all records that can be lost, and a search that copies less for each fork is faster.
            if is_complete && !evidence.is_already_broken && (*promise != Promise::NothingLost || base.world.may_compact()) {
                let is_about_partitions = matches!(promise, Promise::OnlineWithin(_));
                base.continue_account(earlier.clone(), if is_about_partitions { 0 } else { promise.checked_count(&so_far) });
            }
        }
        let scope = Rc::new(Scope::new(base, &question)?);
        if question.meanwhile.is_empty() {
            evidence.blind_spot = blind_spots::find(&scope, &earlier);
            evidence.bypassed_wait = blind_spots::bypassed_wait(&scope);
        }
        evidence.blind_spot = evidence.blind_spot.or_else(|| blind_spots::with_any_traffic(&scope));
        evidence.has_untried_changes = scope.has_untried_changes;
        let late_node = scope.late_node(&question).map(|node| NotTestedReason::LateNode(scope.trial.world.name(node).to_string()));
        let late_producer = scope.late_producer().filter(|_| question.meanwhile.is_empty());
        let late_node = late_node.or(late_producer.map(|name| NotTestedReason::LateProducer(name.to_string())));
        evidence.late_addition = late_node.or_else(|| Some(NotTestedReason::LatePartition(scope.late_partition()?.to_string())));
        let run = scope.with_traffic.clone();
        let instants = Some(InstantRecorder::new(&scope, &run, question.every_step));
        let report = SearchReport {
            random_within_scope: random::count_within_scope(&scope, &question),
            question,
            shares: vec![share],
            faults: scope.faults.iter().map(ToString::to_string).collect(),
            traffic: scope.traffic.clone(),
            durations: scope.durations.clone(),
            left_out: scope.left_out.clone(),
            evidence,
            levels: vec![SearchLevel { faults: 0, cases: 1, tally: CaseTally::default(), is_done: false }],
            squares: Vec::new(),
            random: CaseTally::default(),
            found: None,
            milder: None,
        };
        Ok(FaultSearch {
            report,
            shard: share,
            scope,
            first_faults: Vec::new(),
            running: Some(ActiveRun { run, fork: Fork::default(), instants, from: None }),
            branches: Vec::new(),
            current_case: 0,
            results: BTreeMap::new(),
            best: None,
            variant_trials: VariantTrials::default(),
            resumed_report: None,
            phase: Phase::WithoutFaults,
        })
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

    /// Restricts a search that has not begun to another shard. This saves running the scenario again for each shard.
    #[must_use]
    pub fn for_shard(mut self, shard: Shard) -> FaultSearch {
        (self.shard, self.report.shares) = (shard, vec![shard]);
        self
    }

    /// The results so far.
    pub fn report(&self) -> &SearchReport {
        &self.report
    }

    /// The level that is being searched, or the last level if the search has ended.
    pub fn level(&self) -> SearchLevel {
        self.report.levels.last().copied().expect("the run without a fault comes first")
    }

    /// Runs at most `steps` simulation steps. Returns `false` once the search is finished.
    pub fn advance(&mut self, steps: usize) -> bool {
        let Some(mut running) = self.running.take() else {
            return match self.phase {
                Phase::Levels => self.make_next_move(),
                Phase::Random => self.begin_random(),
                Phase::WithoutFaults | Phase::Done => false,
            };
        };
        let ActiveRun { run, instants, .. } = &mut running;
        let halt = if self.phase == Phase::Random {
            run.advance_as_scheduled(steps).then_some(Halt::Over)
        } else {
            run.advance(steps, |run, facts| instants.iter_mut().for_each(|instants| instants.on_facts(&self.scope, run, facts)))
        };
        match (halt, self.phase) {
            (None, _) => self.running = Some(running),
            (Some(_), Phase::WithoutFaults) => self.on_run_without_faults(&running),
            (Some(_), Phase::Random) => self.on_random_run(&running.run),
            (Some(halt), _) => self.on_halt(running, halt),
        }
        true
    }

    /// Returns an example run for the first-fault case with this index. A run that breaks the promise is preferred. If there is none, the
    /// example contains only the first fault.
    pub(crate) fn run_for_case(&self, square: usize) -> Option<ReportedRun> {
        let case = *self.first_faults.get(square)?;
        let mut again = FaultSearch { running: None, branches: Vec::new(), results: BTreeMap::new(), best: None, ..self.clone() };
        if self.report.squares.get(square)?.tally.is_some_and(|tally| tally.broken > 0) {
            again.variant_trials = VariantTrials::default();
            again.search_cases(vec![(square, case)]);
            while again.best.is_none() && again.phase == Phase::Levels && again.advance(usize::MAX) {}
        }
        let alone = || {
            let (fault, lasts) = (self.scope.faults[case.fault].clone(), FaultDuration::For(self.scope.noticeable_duration()));
            let lasts = self.scope.durations.iter().copied().find(|listed| *listed >= lasts).unwrap_or(self.scope.shortest_duration());
            self.schedule_of(vec![Injection { late_write: case.late_write, ..Injection::new(case.when, fault, lasts) }])
        };
        again.best.unwrap_or_else(alone).to_reported_run(&self.report.question, &self.scope.base)
    }

    fn schedule_of(&self, injections: Vec<Injection>) -> Schedule {
        Schedule { begin: self.scope.base.world.now, delay: 0, meanwhile: self.scope.traffic.clone(), injections }
    }

    /// Tries the next move of the innermost branch. Returns `false` if no branch is left.
    fn make_next_move(&mut self) -> bool {
        let (scope, level, is_first) = (self.scope.clone(), self.level().faults, self.branches.len() == 1);
        let Some(branch) = self.branches.last_mut() else { return false };
        // One broken run decides a case.
        let is_decided = branch.run.injections.len() == level && branch.tally.broken > 0;
        let Some(next) = branch.moves.pop().filter(|_| !is_decided) else {
            if let Some(Branch { fork, tally, .. }) = self.branches.pop() {
                if is_first { self.finish_level() } else { self.on_fork_explored(fork, tally) }
            }
            return true;
        };
        let mut is_run_anyway = self.report.question.equal_states;
        let identity = |injection: &Injection| hash((injection.fault.kind, &injection.fault.nodes));
        let move_key = match next {
            Move::Begin(index, FaultAt { when, fault, ends_idle_period, late_write }) => {
                branch.run.run_until(when);
                if is_first {
                    self.current_case = index;
                }
                // An outline omits jitter and timers such as `linger.ms`, which can decide a race. So never skip a first fault with which
                // messages can race. There are few such cases.
                is_run_anyway |= is_first && scope.faults[fault].reaction_time > 0;
                let races = outline::races(&scope, &branch.run.world, &scope.faults[fault]);
                hash(("begin", fault, ends_idle_period, late_write, races, scope.passed_lead_times(when.at)))
            }
            Move::End(index) => hash(("end", identity(&branch.run.injections[index]))),
            Move::Prolong(index, _) => {
                let ages: BTreeSet<u64> = branch.run.active_faults().map(|active| hash((identity(active), active.lasts))).collect();
                hash(("prolong", identity(&branch.run.injections[index]), ages))
            }
        };
        // Two runs can reach the same state although only one of them has broken the promise on the way.
        let is_broken = !matches!(next, Move::Begin(..)) && branch.run.is_broken();
        let count = branch.run.injections.len();
        let key = hash((count, move_key, is_broken, outline::outline(&scope, &branch.run)));
        let fork = Fork { key, is_case: matches!(next, Move::Begin(..)) && count + 1 == level };
        if let Some(known) = self.results.get(&key).filter(|_| !is_run_anyway).map(|known| known.as_skipped()) {
            if count < level {
                self.add_to_level(known);
            }
            self.record_result(key, known);
            return true;
        }
        let mut run = branch.run.clone();
        match next {
            Move::Begin(_, case) if case.late_write.is_some_and(LateWrite::is_stream) && level > 1 => {
                self.record_result(key, CaseTally::default());
                return true;
            }
            Move::Begin(_, case) if run.inject(&scope.faults[case.fault], scope.shortest_duration(), case.late_write) => {
                self.report.evidence.on_injected(case.fault, case.late_write);
                run.late_fault_at = case.ends_idle_period.then_some(case.when.at).or(run.late_fault_at);
            }
            // The fault cannot be injected, for example a kill of a broker that is already down, so the case adds nothing new.
            Move::Begin(..) => {
                let same = CaseTally { same: u64::from(fork.is_case), ..CaseTally::default() };
                self.add_to_level(same);
                self.record_result(key, same);
                return true;
            }
            Move::End(index) => run.end_fault(index),
            Move::Prolong(index, longer) => run.prolong_fault(index, longer),
        }
        let (count, question) = (run.injections.len(), &self.report.question);
        let has_stream = run.injections.iter().any(Injection::has_stream);
        let instants = (count < question.faults && !has_stream).then(|| InstantRecorder::new(&scope, &run, question.every_step));
        let from = (count < level).then(|| run.clone());
        self.running = Some(ActiveRun { run, fork, instants, from });
        true
    }

    /// Turns a run that has halted into a branch with all the ways in which it can continue.
    fn on_halt(&mut self, ActiveRun { mut run, fork, instants, from }: ActiveRun, halt: Halt) {
        // A run that has settled stands for its faults lasting for good.
        let mut is_in_scope = true;
        for index in run.active.iter().filter(|_| halt == Halt::Over) {
            let injection = &mut run.injections[*index];
            injection.lasts = FaultDuration::Forever;
            is_in_scope &= self.scope.can_last(&injection.fault, FaultDuration::Forever);
        }
        let cases = instants.map(|instants| instants.cases(&self.scope, &run)).unwrap_or_default();
        let (mut moves, mut tally) = (Vec::new(), CaseTally::default());
        match halt {
            Halt::FaultIsDue(index) => {
                let longer = self.scope.longer(&run.injections[index].fault, run.injections[index].lasts);
                moves.extend(longer.map(|longer| Move::Prolong(index, longer)));
                moves.extend((longer.is_none() || run.can_end(index)).then_some(Move::End(index)));
            }
            // With fewer faults than the level has, this run was judged at an earlier level.
            Halt::Over if from.is_some() || !is_in_scope => {}
            Halt::Over => tally.broken = u64::from(self.judge(&run, |search| search.schedule_of(run.injections.clone()))),
        }
        let Some(from) = from else {
            tally.next = cases.len() as u64;
            return self.branches.push(Branch { run, fork, moves, tally });
        };
        // The run at the halt is the start of the moves that end or prolong a fault, and an earlier snapshot that of the new faults.
        self.branches.push(Branch { run, fork, moves, tally });
        let inner = Fork { key: hash(("faults", fork.key)), is_case: false };
        self.branches.push(Branch { run: from, fork: inner, moves: begin_moves(cases.into_iter().enumerate().collect()), tally });
    }

    /// Evaluates the promise for a run that is over, and keeps the run's schedule if it is the mildest that breaks the promise.
    fn judge(&mut self, run: &SearchRun, schedule: impl FnOnce(&FaultSearch) -> Schedule) -> bool {
        let verdict = run.verdict();
        self.report.evidence.on_verdict(run, &verdict);
        let broken = match verdict.outcome {
            Outcome::Broken => Some(schedule(self)),
            _ if self.best.is_none() && variants::may_depend_on_chance(run, &verdict) => {
                let schedule = schedule(self);
                let variants = self.variant_trials.variants(&self.scope, run, &verdict, &schedule);
                variants.into_iter().find_map(|variant| self.judge_variant(variant))
            }
            _ => None,
        };
        let is_broken = broken.is_some();
        self.best = self.best.take().into_iter().chain(broken).min_by_key(Schedule::severity);
        is_broken
    }

    /// Runs a variant of a run that did not break the promise. Returns the variant, or its continuation, if that breaks it.
    fn judge_variant(&mut self, variant: Schedule) -> Option<Schedule> {
        let run = variant.run(&self.scope.base)?;
        let verdict = run.verdict();
        self.report.evidence.on_verdict(&run, &verdict);
        if verdict.outcome == Outcome::Broken {
            return Some(variant);
        }
        // A partial power loss can destroy a marker and keep its records. A variant with more traffic has been continued already.
        let continued = variants::with_final_transactions(&self.scope, &run, &variant);
        self.judge_variant(continued.filter(|_| variant.meanwhile == self.scope.traffic)?)
    }

    fn on_run_without_faults(&mut self, ActiveRun { run, instants, .. }: &ActiveRun) {
        self.report.evidence.on_run_without_faults(&self.scope.trial);
        self.first_faults = instants.iter().flat_map(|instants| instants.cases(&self.scope, run)).collect();
        let square = |case: &FaultAt| FirstFaultCase { fault: case.fault, at: case.when.at - EPOCH, tally: None };
        self.report.squares = self.first_faults.iter().map(square).collect();
        if !self.judge(run, |search| search.schedule_of(Vec::new())) && self.scope.base.world.deferred_lines().next().is_some() {
            // The default traffic can prevent the harm of a waiting line, for example by causing a flush.
            let without_traffic = Schedule { meanwhile: Vec::new(), ..self.schedule_of(Vec::new()) };
            self.best = Some(without_traffic).filter(|of| self.report.question.meanwhile.is_empty() && of.breaks(&self.scope));
        }
        let broken = u64::from(self.best.is_some());
        self.add_to_level(CaseTally { run: 1, same: 0, broken, next: self.shard.range(self.first_faults.len()).len() as u64 });
        self.finish_level();
    }

    /// Adds a tally to the current level.
    fn add_to_level(&mut self, tally: CaseTally) {
        if let Some(level) = self.report.levels.last_mut() {
            level.tally.add(tally);
            level.cases = level.cases.max(level.tally.tried_count());
        }
    }

    fn on_fork_explored(&mut self, fork: Fork, mut tally: CaseTally) {
        if fork.is_case {
            tally = CaseTally { run: 1, same: 0, broken: tally.broken.min(1), next: tally.next };
            self.add_to_level(tally);
        }
        self.record_result(fork.key, tally);
    }

    /// Records the result of a fork, including all runs that continue it, and adds it to the current branch.
    fn record_result(&mut self, key: u64, tally: CaseTally) {
        self.results.insert(key, tally);
        if self.branches.len() == 1
            && let Some(square) = self.report.squares.get_mut(self.current_case)
        {
            square.tally = Some(tally);
        }
        if let Some(branch) = self.branches.last_mut() {
            branch.tally.add(tally);
        }
    }

    fn finish_level(&mut self) {
        let Some(level) = self.report.levels.last_mut() else { return };
        (level.is_done, level.cases) = (true, level.tally.tried_count());
        let (faults, next, is_broken) = (level.faults, level.tally.next, level.tally.broken > 0);
        // No fault can break a promise about consumers if they read nothing.
        if is_broken || self.report.outcome() == SearchOutcome::NotTested(NotTestedReason::NothingRead) {
            return self.finish();
        }
        if faults < self.report.question.faults {
            self.report.levels.push(SearchLevel { faults: faults + 1, cases: next, tally: CaseTally::default(), is_done: false });
            self.report.squares.iter_mut().for_each(|square| square.tally = None);
            if let Some(kept) = self.resumed_report.take() {
                self.restore_progress(kept);
            }
            self.results.clear();
            let is_open = |index: &usize| self.report.squares.get(*index).is_some_and(|square| square.tally.is_none());
            let own = self.shard.range(self.first_faults.len()).filter(is_open);
            self.search_cases(own.map(|index| (index, self.first_faults[index])).collect());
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

    /// Starts to explore these first faults, each with its index in `first_faults`, at the current level.
    fn search_cases(&mut self, cases: Vec<(usize, FaultAt)>) {
        let run = self.scope.with_traffic.clone();
        self.branches.push(Branch { run, fork: Fork::default(), moves: begin_moves(cases), tally: CaseTally::default() });
        self.phase = Phase::Levels;
    }

    /// The schedule of this shard's next random run, or `None` if all have been run.
    fn random_schedule(&self) -> Option<Schedule> {
        let (spec, done) = (&self.report.question, self.report.random.run as usize);
        let within = self.shard.range(self.report.random_within_scope);
        Some(match done.checked_sub(within.len()) {
            None => random::within_scope(&self.scope, spec, (within.start + done) as u64),
            Some(further) => random::beyond_scope(&self.scope, self.shard.range(spec.random).nth(further)? as u64),
        })
    }

    fn begin_random(&mut self) -> bool {
        let run = self.random_schedule().and_then(|schedule| schedule.run_to_last_fault(&self.scope.base));
        self.running = run.map(|run| ActiveRun { run, fork: Fork::default(), instants: None, from: None });
        if self.running.is_none() {
            self.phase = Phase::Done;
        }
        self.running.is_some()
    }

    fn on_random_run(&mut self, run: &SearchRun) {
        let struck = run.injections.iter().filter_map(|injection| self.scope.faults.iter().position(|fault| *fault == injection.fault));
        self.report.evidence.struck.extend(struck);
        self.report.evidence.has_random_traffic = self.report.random_within_scope > 0 && random_traffic::is_possible(&self.scope);
        let is_broken = self.judge(run, |search| search.random_schedule().unwrap_or_default());
        self.report.random.add(CaseTally { run: 1, broken: u64::from(is_broken), ..CaseTally::default() });
        if is_broken {
            self.finish();
        }
    }

    /// Ends the search. If any run has broken the promise, the run with the mildest faults is simplified and reported.
    pub fn finish(&mut self) {
        (self.phase, self.running) = (Phase::Done, None);
        self.branches.clear();
        let Some(best) = self.best.take() else { return };
        let (scope, question) = (&self.scope, &self.report.question);
        let breaks = |schedule: &Schedule| schedule.breaks(scope);
        debug_assert!(breaks(&best), "a schedule replays the run that it was taken from");
        let found = best.shrink(|schedule| schedule.simpler(scope), breaks);
        let milder = found.clone().shrink(|schedule| schedule.milder(&scope.base.world), breaks);
        let milder = Some(milder).filter(|milder| *milder != found).and_then(|milder| milder.to_reported_run(question, &scope.base));
        (self.report.found, self.report.milder) = (found.to_reported_run(question, &scope.base), milder);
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

/// Returns the moves that begin these faults, sorted by descending time, so that `pop` returns the earliest.
fn begin_moves(mut cases: Vec<(usize, FaultAt)>) -> Vec<Move> {
    cases.sort_by_cached_key(|(_, case)| std::cmp::Reverse((sort_key(case.when), case.fault)));
    cases.into_iter().map(|(index, case)| Move::Begin(index, case)).collect()
}
