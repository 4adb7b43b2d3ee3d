//! The systematic runs with a given number of faults, which form a tree. A run forks wherever another fault can begin, and wherever a fault
//! has lasted one of its durations: there, the fault ends in one fork and goes on in the other. A fork whose outline was seen before is
//! skipped, so runs that converge are simulated only once.

use super::fault::FaultDuration;
use super::instants::{FaultAt, InstantRecorder, sort_key};
use super::outline::{self, hash};
use super::report::{SearchSpec, Shard};
use super::run::{Halt, Injection, SearchRun};
use super::scope::Scope;
use std::collections::BTreeSet;
use std::ops::Range;

/// A way in which a run can continue.
#[derive(Clone, Copy, Debug)]
enum Move {
    Begin(FaultAt),
    /// The injection with this index ends.
    End(usize),
    /// The injection with this index goes on until it has lasted this long.
    Prolong(usize, FaultDuration),
}

/// A run that is simulated until it halts.
#[derive(Clone, Debug)]
struct ActiveRun {
    run: SearchRun,
    /// If further faults follow: the run as it was after its last move, and the instants since then.
    observed: Option<(SearchRun, InstantRecorder)>,
}

/// A run whose continuations are tried one at a time. The next one is at the end.
#[derive(Clone, Debug)]
struct Branch {
    run: SearchRun,
    moves: Vec<Move>,
}

/// What a call of [`Tree::advance`] has done.
pub(super) enum Progress {
    Running,
    /// A fork was skipped, because it equals an earlier one.
    Skipped,
    /// A run with all its faults is over, and can be judged.
    Over(Box<SearchRun>),
    Done,
}

#[derive(Clone, Debug)]
pub(super) struct Tree {
    faults: usize,
    /// This shard's indices in the scope's `first_faults`, and the one that begins next.
    cases: Range<usize>,
    next_case: usize,
    /// The run without faults, at the time of the latest first fault.
    root: SearchRun,
    branches: Vec<Branch>,
    running: Option<ActiveRun>,
    seen: BTreeSet<u64>,
    every_step: bool,
    equal_states: bool,
}

impl Tree {
    pub(super) fn new(scope: &Scope, faults: usize, shard: Shard, spec: &SearchSpec) -> Tree {
        let (root, cases) = (scope.with_traffic.clone(), shard.range(if faults == 0 { 0 } else { scope.first_faults.len() }));
        let running = (faults == 0).then(|| ActiveRun { run: root.clone(), observed: None });
        let (every_step, equal_states) = (spec.every_step, spec.equal_states);
        Tree { faults, next_case: cases.start, cases, root, branches: Vec::new(), running, seen: BTreeSet::new(), every_step, equal_states }
    }

    pub(super) fn case_count(&self) -> usize {
        self.cases.len()
    }

    pub(super) fn current_case(&self) -> usize {
        self.next_case.saturating_sub(1).max(self.cases.start)
    }

    pub(super) fn finished_cases(&self) -> usize {
        let is_busy = self.running.is_some() || !self.branches.is_empty();
        (self.next_case - self.cases.start).saturating_sub(usize::from(is_busy))
    }

    /// Simulates at most `steps` steps of the current run, or makes the next move.
    pub(super) fn advance(&mut self, scope: &Scope, steps: usize) -> Progress {
        let Some(ActiveRun { mut run, mut observed }) = self.running.take() else { return self.make_next_move(scope) };
        // The next fault can also begin while the cluster recovers.
        let min_tail = if observed.is_some() { scope.noticeable_duration() } else { 0 };
        let halt = run.advance(steps, min_tail, |run, facts| observed.iter_mut().for_each(|(_, it)| it.on_facts(scope, run, facts)));
        let Some(halt) = halt else {
            self.running = Some(ActiveRun { run, observed });
            return Progress::Running;
        };
        let further = observed.map(|(from, instants)| {
            let mut cases = instants.cases(scope, &run);
            cases.sort_by_cached_key(|case| std::cmp::Reverse((sort_key(case.when), case.fault)));
            Branch { run: from, moves: cases.into_iter().map(Move::Begin).collect() }
        });
        match halt {
            Halt::FaultIsDue(index) => {
                let Injection { fault, lasts, .. } = &run.injections[index];
                let longer = scope.longer(fault, *lasts).filter(|_| !scope.has_seen_all_effects(&run, index));
                let end = (longer.is_none() || run.can_end(index)).then_some(Move::End(index));
                self.branches
                    .push(Branch { moves: longer.map(|longer| Move::Prolong(index, longer)).into_iter().chain(end).collect(), run });
            }
            Halt::Over if further.is_none() => return Progress::Over(Box::new(run)),
            // With fewer faults, this run was judged in an earlier stage.
            Halt::Over => {}
        }
        self.branches.extend(further);
        Progress::Running
    }

    fn make_next_move(&mut self, scope: &Scope) -> Progress {
        while self.branches.pop_if(|branch| branch.moves.is_empty()).is_some() {}
        let (from, next) = match self.branches.last_mut().and_then(|branch| Some((branch.moves.pop()?, &mut branch.run))) {
            Some((next, from)) => (from, next),
            None if self.next_case == self.cases.end => return Progress::Done,
            None => {
                let case = scope.first_faults[self.next_case];
                self.next_case += 1;
                if sort_key(case.when) < sort_key(self.root.world.when()) {
                    self.root = scope.with_traffic.clone();
                }
                (&mut self.root, Move::Begin(case))
            }
        };
        let identity = |injection: &Injection| hash((injection.fault.kind, &injection.fault.nodes));
        let mut is_run_anyway = self.equal_states;
        let move_key = match next {
            Move::Begin(FaultAt { when, fault, ends_idle_period, late_write }) => {
                from.run_until(when);
                // An outline omits jitter and timers such as `linger.ms`, which can decide a race. So never skip a first fault with which
                // messages can race.
                is_run_anyway |= from.injections.is_empty() && scope.faults[fault].reaction_time > 0;
                hash(("begin", fault, ends_idle_period, late_write, outline::races(scope, &from.world, &scope.faults[fault])))
            }
            // Two runs can reach the same state although only one of them has broken the promise on the way.
            Move::End(index) => hash(("end", identity(&from.injections[index]), from.is_broken_so_far())),
            Move::Prolong(index, _) => {
                let ages = BTreeSet::from_iter(from.active_faults().map(|active| hash((identity(active), active.lasts))));
                hash(("prolong", identity(&from.injections[index]), ages))
            }
        };
        if !self.seen.insert(hash((from.injections.len(), move_key, outline::outline(scope, from)))) && !is_run_anyway {
            return Progress::Skipped;
        }
        let mut run = from.clone();
        match next {
            Move::Begin(FaultAt { when, fault, ends_idle_period, late_write }) => {
                let fault = scope.faults[fault].clone();
                let lasts = scope.first_duration(&fault, late_write);
                if !run.inject(&Injection { late_write, ..Injection::new(when, fault, lasts) }) {
                    return Progress::Running;
                }
                run.late_fault_at = ends_idle_period.then_some(when.at).or(run.late_fault_at);
            }
            Move::End(index) => run.end_fault(index),
            Move::Prolong(index, longer) => run.injections[index].lasts = longer,
        }
        let observed = (run.injections.len() < self.faults).then(|| (run.clone(), InstantRecorder::new(scope, &run, self.every_step)));
        self.running = Some(ActiveRun { run, observed });
        Progress::Running
    }
}
