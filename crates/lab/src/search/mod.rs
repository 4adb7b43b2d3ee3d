//! Answers "Can this lose my data?" by searching for the fewest and mildest faults that break a promise.
//!
//! A search first runs without a fault, then with one, then with two, and so on. For each number of faults, it makes systematic runs, in
//! which each fault begins at each change of state, and random runs with other times and other traffic. [`crate::judge`] settles and judges
//! every run. The search ends with the first run that breaks the promise. Otherwise it reports what it has run, and claims nothing else.

mod application;
pub mod counting;
mod durations;
pub mod evidence;
pub mod fault;
mod instants;
pub mod job;
pub mod odds;
mod outline;
mod partitions;
mod random;
mod random_traffic;
pub mod remedy;
pub mod report;
pub mod risks;
mod run;
pub mod schedule;
mod scope;
pub mod traffic;
mod tree;
pub mod trials;

use crate::judge::Outcome;
use crate::language::command::{Command, Promise};
use crate::language::grammar::{ExpectedSyntax, ParseError};
use crate::scenario::error::{LineError, ScenarioError};
use evidence::NotTestedReason;
use report::{RunTally, SearchLevel, SearchReport, SearchSpec, Shard};
use run::SearchRun;
use schedule::{ReportedRun, Schedule};
use scope::Scope;
use std::fmt;
use std::ops::Range;
use std::rc::Rc;
use tree::{Progress, Tree};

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

/// A part of a search, with the number of faults in its runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Systematic(usize),
    Random(usize),
    /// The random runs with more faults and slower links, which the user has to ask for.
    BeyondScope,
}

impl Stage {
    /// The stage at this index of a search with up to `max_faults` faults. With several faults, the random runs come first, because the
    /// systematic ones can take hours to reach a severe fault.
    fn at(index: usize, max_faults: usize) -> Option<Stage> {
        let faults = index.div_ceil(2);
        match index {
            _ if faults > max_faults => (index % 2 == 1 && faults - 1 == max_faults).then_some(Stage::BeyondScope),
            0 | 1 => Some(Stage::Systematic(faults)),
            2 => Some(Stage::Random(1)),
            _ if index % 2 == 1 => Some(Stage::Random(faults)),
            _ => Some(Stage::Systematic(faults)),
        }
    }
}

/// The runs that are left in a stage.
#[derive(Clone, Debug)]
enum Work {
    Systematic(Box<Tree>),
    /// The numbers of the schedules. The first is the one that is running.
    Random(Range<usize>, Option<Box<(Schedule, SearchRun)>>),
    Done,
}

/// An incremental search for faults that break a promise. Call `advance` until it returns `false`.
#[derive(Clone, Debug)]
pub struct FaultSearch {
    report: SearchReport,
    shard: Shard,
    scope: Rc<Scope>,
    /// The index of the stage that begins next.
    next_stage: usize,
    work: Work,
}

impl FaultSearch {
    /// Prepares one shard of a search.
    ///
    /// # Errors
    /// Fails if the spec's scenario, node names or `meanwhile` commands are invalid.
    pub fn new(question: SearchSpec, shard: Shard) -> Result<FaultSearch, SearchError> {
        let scope = Rc::new(Scope::new(&question)?);
        let report = SearchReport {
            question,
            shares: vec![shard],
            faults: scope.faults.iter().map(ToString::to_string).collect(),
            own_clients: scope.own_clients.clone(),
            traffic: scope.traffic.clone(),
            durations: scope.durations.clone(),
            risks: risks::find(&scope.base.world),
            left_out: scope.left_out.clone(),
            evidence: scope.evidence.clone(),
            levels: Vec::new(),
            random: RunTally::default(),
            is_finished: false,
            found: None,
        };
        Ok(FaultSearch { report, shard, scope, next_stage: 0, work: Work::Done })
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

    /// How far the search has come: the index of its stage, and of its case or random run in that stage. All shards count in the same way.
    pub fn position(&self) -> (usize, usize) {
        match &self.work {
            Work::Systematic(tree) => (self.next_stage - 1, tree.current_case()),
            Work::Random(numbers, _) => (self.next_stage - 1, numbers.start),
            Work::Done => (self.next_stage, 0),
        }
    }

    /// Runs about `steps` simulation steps, or judges one run. Returns `false` once the search is over.
    pub fn advance(&mut self, steps: usize) -> bool {
        if self.report.is_finished || self.report.found.is_some() {
            return false;
        }
        let (scope, position) = (self.scope.clone(), self.position());
        match &mut self.work {
            Work::Done => self.begin_stage(),
            Work::Systematic(tree) => {
                let progress = tree.advance(&scope, steps);
                let Some(level) = self.report.levels.last_mut() else { return false };
                (level.tried, level.is_done) = (tree.finished_cases() as u64, matches!(progress, Progress::Done));
                match progress {
                    Progress::Running => {}
                    Progress::Skipped => level.tally.same += 1,
                    Progress::Over(run) => {
                        let schedule = Schedule::new(&scope, run.injections.clone());
                        let is_broken = self.judge(*run, schedule, position);
                        self.report.levels.last_mut().into_iter().for_each(|level| level.tally.add_run(is_broken));
                    }
                    Progress::Done => self.work = Work::Done,
                }
            }
            Work::Random(numbers, running) => match running.take() {
                Some(mut current) => {
                    if current.1.advance_as_scheduled(steps) {
                        numbers.start += 1;
                        let is_broken = self.judge(current.1, current.0, position);
                        self.report.random.add_run(is_broken);
                    } else {
                        *running = Some(current);
                    }
                }
                _ if numbers.start >= numbers.end => self.work = Work::Done,
                _ => {
                    let schedule = match Stage::at(position.0, self.report.question.faults) {
                        Some(Stage::Random(faults)) => random::within_scope(&scope, faults, numbers.start as u64),
                        _ => random::beyond_scope(&scope, numbers.start as u64),
                    };
                    *running = schedule.run_to_last_fault(&scope.base).map(|run| Box::new((schedule, run)));
                    numbers.start += usize::from(running.is_none());
                }
            },
        }
        true
    }

    fn begin_stage(&mut self) {
        let (scope, spec) = (&self.scope, &self.report.question);
        // If the traffic does not work without a fault, no fault can show anything.
        let is_pointless = self.next_stage > 0 && self.report.evidence.lacks_traffic(spec);
        self.work = match Stage::at(self.next_stage, spec.faults).filter(|_| !is_pointless) {
            Some(Stage::Systematic(faults)) => {
                let tree = Tree::new(scope, faults, self.shard, spec);
                let cases = tree.case_count() as u64;
                self.report.levels.push(SearchLevel { faults, cases, tried: 0, tally: RunTally::default(), is_done: false });
                Work::Systematic(Box::new(tree))
            }
            Some(Stage::Random(faults)) => Work::Random(self.shard.range(random::run_count(scope, spec, faults)), None),
            Some(Stage::BeyondScope) => Work::Random(self.shard.range(spec.random), None),
            None => return self.report.is_finished = true,
        };
        self.next_stage += 1;
    }

    /// Judges a run that is over, and returns whether it breaks the promise. If so, the run is simplified and reported.
    fn judge(&mut self, run: SearchRun, schedule: Schedule, position: (usize, usize)) -> bool {
        let (scope, has_fault) = (&self.scope, !run.injections.is_empty());
        let verdict = run.final_verdict();
        if has_fault {
            self.report.evidence.on_verdict(&verdict);
        }
        if verdict.outcome == Outcome::Broken {
            let found = schedule.shrink(scope).to_reported_run(&self.report.question, &scope.base);
            self.report.found = found.map(|found| ReportedRun { position, ..found });
        }
        verdict.outcome == Outcome::Broken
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
