//! Tests remedies, for the page and the command line alike. Each remedy is tried on the run that the search found, its cost is measured, and
//! the search is then repeated with it.

use super::availability::{self, AckWaits, Measurement};
use super::evidence::{RefusedLine, SearchOutcome};
use super::fault::{NodeClass, NodeSelector};
use super::remedy::{Remedy, remedies, with_seed};
use super::report::{SearchReport, SearchSpec, Shard};
use super::rollout::Rollout;
use super::run::SearchRun;
use super::schedule::{ReportedRun, Schedule};
use super::scope::Scope;
use super::traffic::send_of;
use super::what_if::LARGE_CLUSTER_BROKERS;
use super::{FaultSearch, SearchError};
use crate::kafka::record::TopicPartition;
use crate::language::command::{Command, Promise};
use crate::sim::Micros;
use crate::world::World;
use crate::world::account::Finding;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::ops::RangeInclusive;

/// If a random run broke the promise, each remedy gets as many random runs as the search was given, but at most this many.
const MAX_RANDOM_RUNS: usize = 10_000;
/// How many other seeds the found run is repeated with, if a remedy seems to help. The broker that a client asks for metadata, for example, is
/// random.
const OTHER_SEEDS: u64 = 30;
/// Each seed needs a run of the whole scenario, which is slow in a large cluster.
const OTHER_SEEDS_OF_LARGE_CLUSTER: u64 = 3;
/// With how many of those seeds the single faults are searched again, for a promise about a time in a small cluster. Another fault than the
/// one that was found may break it, depending on the brokers to which a client happens to be connected.
const SEARCHED_SEEDS: u64 = 3;

/// What is known about one remedy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemedyResult {
    /// The position of the remedy in the list of all remedies.
    pub index: usize,
    /// The changed settings, such as `acks=all`.
    pub setting: String,
    /// Whether `setting` is a single setting that a comparison can apply.
    pub can_compare: bool,
    /// The result of the found run with this remedy. It is "not tested" if, for example, the remedy makes all writes of that run fail.
    pub replay: SearchOutcome,
    /// Whether that run keeps the promise only by giving up more records. That prevents a loss, but is no cure for anything else.
    pub only_refuses_writes: bool,
    /// The result of the repeated search, or `None` while it is running.
    pub search: Option<SearchOutcome>,
    /// Whether [`SearchReport::milder`] has a kind of fault that the repeated search does not try.
    pub leaves_out_milder_form: bool,
    /// The number of faults that broke the promise in the repeated search, or else the number up to which all cases were tried.
    pub faults: usize,
    /// The number of faults in the found run.
    pub faults_without: usize,
    /// The number of cases and random runs that the repeated search has tried.
    pub cases: u64,
    /// See [`SearchReport::depends_on_timing`].
    pub depends_on_timing: bool,
    /// For a promise about a time, the longest wait in the runs of the repeated search that kept it.
    pub longest_wait: Micros,
    /// A `seed=` with which the promise is broken in spite of the remedy. Only a remedy that seems to help is tried so.
    pub breaking_seed: Option<u64>,
    pub waits: Vec<AckWaits>,
    /// Whether `waits` leaves out some producers or partitions.
    pub has_unmeasured_writes: bool,
    /// Whether a producer falls ever further behind the scenario's streams, but only with the remedy. `waits` is then no upper bound.
    pub causes_backlog: bool,
    pub rollout: Rollout,
}

impl RemedyResult {
    /// Whether the remedy saves the found run, also with other seeds, and the repeated search found nothing. `None` until that is known.
    pub fn helps(&self) -> Option<bool> {
        self.search.as_ref().map(|_| self.has_held() && !self.depends_on_timing)
    }

    /// Whether the repeated search has ended, and no run has broken the promise so far.
    fn has_held(&self) -> bool {
        let saves_run = self.replay != SearchOutcome::Broken && !self.only_refuses_writes;
        self.search == Some(SearchOutcome::Kept) && saves_run && self.breaking_seed.is_none()
    }
}

/// The test of one remedy.
#[derive(Clone, Debug)]
struct Trial {
    remedy: Remedy,
    result: RemedyResult,
    search: FaultSearch,
    /// The seeds that the found run has yet to be repeated with.
    seeds: RangeInclusive<u64>,
    /// The search with another seed that is in progress.
    reseeded: Option<(u64, FaultSearch)>,
}

impl Trial {
    /// Runs at most `steps` steps of the repeated search. Once that has ended, repeats the `found` run with the next seed.
    fn advance(&mut self, found: &Schedule, steps: usize) {
        if let Some((seed, search)) = &mut self.reseeded {
            let goes_on = search.advance(steps);
            self.result.breaking_seed = (search.level().tally.broken > 0).then_some(*seed);
            if let Some((_, search)) = self.reseeded.take_if(|_| !goes_on || self.result.breaking_seed.is_some()) {
                self.result.search =
                    Some(search.report().outcome()).filter(|outcome| matches!(outcome, SearchOutcome::NotTested(_)) && !goes_on);
            }
            return;
        }
        let goes_on = self.search.advance(steps);
        let (result, report, level) = (&mut self.result, self.search.report(), self.search.level());
        let is_broken = level.tally.broken + report.random.broken > 0;
        result.cases = report.levels.iter().map(|level| level.tally.tried_count()).sum::<u64>() + report.random.run;
        result.faults = match &report.found {
            Some(found) => found.steps.len(),
            None => level.faults.saturating_sub(usize::from(!is_broken && !level.is_done)),
        };
        result.depends_on_timing = !is_broken && report.depends_on_timing();
        result.longest_wait = report.evidence.longest_wait;
        result.search = (is_broken || !goes_on).then(|| report.outcome());
        if result.has_held()
            && let Some(seed) = self.seeds.next()
        {
            self.try_seed(found, seed);
        }
    }

    /// Repeats the `found` run with another seed, and may begin a search with that seed.
    fn try_seed(&mut self, found: &Schedule, seed: u64) {
        let spec = &self.search.report().question;
        let single_faults = SearchSpec { faults: spec.faults.min(1), random_within_scope: 0, random: 0, ..spec.clone() };
        let reseeded = |scenario| FaultSearch::new(SearchSpec { scenario, ..single_faults }, Shard::ALL).ok();
        let search = with_seed(&spec.scenario, seed).and_then(reseeded);
        let breaks = |search: &FaultSearch| found.for_scope(&search.scope, |command| self.remedy.apply_to(command)).breaks(&search.scope);
        if search.as_ref().is_some_and(breaks) {
            self.result.breaking_seed = Some(seed);
            return;
        }
        let is_searched = seed <= SEARCHED_SEEDS && spec.promise.limit().is_some() && !is_large(&self.search.scope.base.world);
        (self.result.search, self.reseeded) = (None, search.filter(|_| is_searched).map(|search| (seed, search)));
    }
}

/// The incremental test of the remedies for a broken promise. Call `advance` until it returns `false`.
#[derive(Clone, Debug)]
pub struct RemedyTrials {
    spec: SearchSpec,
    /// The traffic of the first search. The cost of every remedy is measured with it.
    traffic: Vec<Command>,
    /// Whether that traffic leaves out some topics or partitions, or a producer that writes in the found run.
    is_traffic_partial: bool,
    /// Whether the milder form of the found run has a kind of fault that is not in `spec`.
    leaves_out_milder_form: bool,
    found: Schedule,
    /// The partition that the found run harms.
    harmed: Option<TopicPartition>,
    waits_without: Vec<Measurement>,
    has_backlog_without: bool,
    /// The number of records that producers give up in the found run.
    given_up_without: u64,
    /// The line that Kafka refuses even without a remedy.
    refused_without: Option<RefusedLine>,
    /// The world at the end of the scenario without a remedy, with its later topics.
    world_without: World,
    /// The classes of which some node may fail.
    failing_classes: Vec<NodeClass>,
    /// The remedies that have not been tried on the found run yet, with their indices.
    waiting: VecDeque<(usize, Remedy)>,
    trials: Vec<Trial>,
}

impl RemedyTrials {
    /// Prepares the test of one shard of the remedies. There are none if the search found nothing.
    ///
    /// # Errors
    /// Fails if the report's spec is invalid.
    pub fn new(report: &SearchReport, shard: Shard) -> Result<RemedyTrials, SearchError> {
        // The levels alone would find nothing again where only a random run found the violation.
        let random = if report.random.broken > 0 { report.question.random.min(MAX_RANDOM_RUNS) } else { 0 };
        let spec = SearchSpec { random, ..report.question.clone() };
        let mut trials = RemedyTrials {
            spec,
            traffic: report.traffic.clone(),
            is_traffic_partial: !report.left_out.topics.is_empty() || !report.left_out.partitions.is_empty(),
            leaves_out_milder_form: report.milder.iter().flat_map(|run| &run.kinds).any(|kind| !report.question.kinds.contains(kind)),
            found: Schedule::default(),
            harmed: None,
            waits_without: Vec::new(),
            has_backlog_without: false,
            given_up_without: 0,
            refused_without: None,
            world_without: World::new(),
            failing_classes: Vec::new(),
            waiting: VecDeque::new(),
            trials: Vec::new(),
        };
        let (Some(ReportedRun { schedule: found, .. }), spec) = (&report.found, &trials.spec) else { return Ok(trials) };
        let scope = FaultSearch::new(spec.clone(), Shard::ALL)?.scope;
        let run = found.run(&scope.base);
        let verdict = run.as_ref().map(SearchRun::verdict);
        let has_skip = verdict.as_ref().is_some_and(|of| matches!(of.finding, Some(Finding::Skipped | Finding::SkippedWithoutGroup)));
        trials.harmed = verdict.and_then(|of| of.worst.map(|case| case.partition).or(of.again.map(|again| again.partition)));
        let harmed = trials.harmed.as_ref();
        let all = remedies(&spec.scenario, &scope, found, harmed.map(|harmed| &harmed.topic), has_skip).into_iter().enumerate();
        trials.waiting.extend(all.skip(shard.index as usize).step_by(shard.of.max(1) as usize));
        trials.waits_without = availability::measure(&scope.base, &report.traffic, found, harmed);
        trials.has_backlog_without = availability::has_growing_backlog(&scope.base);
        trials.is_traffic_partial |=
            run.as_ref().is_some_and(|run| availability::has_other_writers(&scope.base.world, &run.world, &report.traffic));
        trials.given_up_without = run.as_ref().map_or(0, given_up);
        trials.refused_without = report.evidence.refused.clone();
        trials.world_without = scope.world_with_later_topics();
        trials.failing_classes = NodeClass::ALL.into_iter().filter(|class| !scope.left_out.roles.contains(class)).collect();
        trials.found = found.clone();
        Ok(trials)
    }

    /// The results so far.
    pub fn results(&self) -> Vec<RemedyResult> {
        self.trials.iter().map(|trial| trial.result.clone()).collect()
    }

    /// Tries the next remedy on the found run, or else runs at most `steps` steps of a repeated search. Returns `false` once all are done.
    pub fn advance(&mut self, steps: usize) -> bool {
        if let Some((index, remedy)) = self.waiting.pop_front() {
            let trial = self.begin_trial(index, remedy);
            self.trials.extend(trial);
            return true;
        }
        // All remedies get their result with one fault before any of them is searched with two.
        let open = self.trials.iter_mut().filter(|trial| trial.result.search.is_none());
        let Some(trial) = open.min_by_key(|trial| trial.search.level().faults) else { return false };
        trial.advance(&self.found, steps);
        true
    }

    /// Returns `None` if the remedy makes the scenario invalid, or makes Kafka refuse one of its lines.
    fn begin_trial(&self, index: usize, remedy: Remedy) -> Option<Trial> {
        let changed = |commands: &[Command]| Vec::from_iter(commands.iter().map(|command| remedy.apply_to(command)));
        // Default traffic and durations are chosen anew, as they are when the user applies the remedy and searches again.
        let mut spec = SearchSpec { scenario: remedy.scenario.clone(), meanwhile: changed(&self.spec.meanwhile), ..self.spec.clone() };
        let mut search = FaultSearch::new(spec.clone(), Shard::ALL).ok()?;
        if search.report().evidence.refused.is_some() && self.refused_without.is_none() {
            return None;
        }
        // A node that the remedy adds can fail like the others of its class. Otherwise the remedy could just move the weak point to it.
        let world = &search.scope.base.world;
        let is_listed = |class| spec.nodes.contains(&NodeSelector::Role(class));
        let named = self.failing_classes.iter().filter(|class| !is_listed(**class));
        let added = named.flat_map(|class| class.nodes(world).into_iter().filter(|node| !class.nodes(&self.world_without).contains(node)));
        let added: Vec<_> = added.map(|node| NodeSelector::Name(world.node_name(node).to_string())).collect();
        if !added.is_empty() {
            spec.nodes.extend(added);
            search = FaultSearch::new(spec, Shard::ALL).ok()?;
        }
        let found = self.found.for_scope(&search.scope, |command| remedy.apply_to(command));
        let Scope { base, promise, .. } = &*search.scope;
        let outcome = |run: &SearchRun| SearchOutcome::of(&run.verdict());
        let run = found.run(base)?;
        let mut replay = outcome(&run);
        // If the harmed record was written before the search began, the found run has no traffic left, and nothing would be counted.
        if matches!(replay, SearchOutcome::NotTested(_)) && found.meanwhile.iter().all(|command| send_of(command).is_none()) {
            let with_traffic = Schedule { meanwhile: search.scope.traffic.clone(), ..found.clone() };
            replay = with_traffic.run(base).as_ref().map(outcome).filter(|outcome| *outcome == SearchOutcome::Kept).unwrap_or(replay);
        }
        // A remedy that slows the scenario down can move the harm into it.
        if search.report().evidence.is_already_broken {
            replay = SearchOutcome::Broken;
        }
        let is_about_loss = matches!(promise, Promise::NothingLost | Promise::NothingReadLost | Promise::ReadAll | Promise::EffectOnce);
        let result = RemedyResult {
            index,
            setting: remedy.setting.clone(),
            can_compare: remedy.can_compare,
            only_refuses_writes: !is_about_loss && replay != SearchOutcome::Broken && given_up(&run) > self.given_up_without,
            replay,
            search: None,
            leaves_out_milder_form: self.leaves_out_milder_form,
            faults: 0,
            faults_without: self.found.injections.len(),
            cases: 0,
            depends_on_timing: false,
            longest_wait: 0,
            breaking_seed: None,
            has_unmeasured_writes: self.is_traffic_partial || availability::has_unmeasured_writers(&self.traffic),
            causes_backlog: !self.has_backlog_without && availability::has_growing_backlog(base),
            rollout: Rollout::new(&self.spec.scenario, &remedy, &self.world_without, &search.scope),
            waits: availability::compare(
                &self.waits_without,
                &availability::measure(base, &changed(&self.traffic), &found, self.harmed.as_ref()),
            ),
        };
        let seeds = 1..=if is_large(&base.world) { OTHER_SEEDS_OF_LARGE_CLUSTER } else { OTHER_SEEDS };
        Some(Trial { remedy, result, search, seeds, reseeded: None })
    }
}

fn given_up(run: &SearchRun) -> u64 {
    run.report().total(|tally| tally.given_up)
}

fn is_large(world: &World) -> bool {
    world.brokers.len() >= LARGE_CLUSTER_BROKERS
}
