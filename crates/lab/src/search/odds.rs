//! Answers "How likely is it?" by running one plan, such as a rolling restart, many times with random delays between the operator's
//! commands. Records which runs lose a record, and when.

use super::SearchError;
use super::evidence::{NotTestedReason, RefusedLine, refused_in, refused_line};
use super::report::Shard;
use super::run::{continued_recorder, continued_scenario};
use super::traffic::{stream_commands, streaming_producers};
use crate::cluster::apply::CommandId;
use crate::judge::{self, Harm, Judgement, Recorder};
use crate::lab::routine::{DEFAULT_OUTAGE_DURATION, Routine};
use crate::lab::runner;
use crate::language::command::{Command, Promise, TopicPartition, When};
use crate::ledger::OffsetAndEpoch;
use crate::sim::rng::Rng;
use crate::sim::{EPOCH, Micros, NodeId, SECOND};
use crate::world::World;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::ops::Range;
use std::rc::Rc;

/// The maximum random delay before the operator issues the next command.
const MAX_OPERATOR_DELAY: Micros = SECOND;
/// A longer [`stream_period`] would make the runs too slow.
const MAX_STREAM_PERIOD: Micros = 10 * 60 * SECOND;
/// How long a cluster may take to become healthy enough for a rolling restart.
const HEALING_DURATION: Micros = 150 * SECOND;
/// How many random forks of a run are simulated from one instant, to decide whether a loss is already inevitable.
pub const FORKS_PER_INSTANT: u64 = 20;

/// The disruption that every run goes through.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Disruption {
    RollingRestart,
    /// All brokers of this rack are killed at once, and start again after a while.
    RackOutage(String),
}

/// The disruption and the producer load of every run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OddsPlan {
    pub event: Disruption,
    /// How many records per second each producer sends (see [`stream_commands`]). With `None`, producers keep their current rates.
    pub rate: Option<u32>,
}

impl OddsPlan {
    /// A rolling restart with the clients' current load.
    pub const RESTART: OddsPlan = OddsPlan { event: Disruption::RollingRestart, rate: None };

    /// The producers that send at the plan's `rate`, each with its topic. A disruption keeps all disks, so it can lose a record only by
    /// changing the leader of a partition.
    pub fn streams(&self, world: &World) -> Vec<(Rc<str>, Rc<str>)> {
        streaming_producers(world, |replicas| replicas.len() > 1 && replicas.iter().any(|id| self.fails(world.rack_of(NodeId(*id)))))
    }

    /// Whether the disruption is meant for a broker in this rack.
    fn fails(&self, rack: Option<Rc<str>>) -> bool {
        match &self.event {
            Disruption::RollingRestart => true,
            Disruption::RackOutage(failing) => rack.as_deref() == Some(failing),
        }
    }

    fn routine(&self, world: &World) -> Routine {
        let event = match &self.event {
            Disruption::RollingRestart => Routine::rolling_restart(world, &Vec::new()),
            Disruption::RackOutage(rack) => {
                // If the rack has most controllers, leaders move only after its return, once the sessions of its brokers have expired.
                let waits = [DEFAULT_OUTAGE_DURATION, world.session_timeout().min(HEALING_DURATION)];
                Routine::rack_outage(world, rack, DEFAULT_OUTAGE_DURATION).then(waits.map(|duration| Command::Wait { duration }).into())
            }
        };
        self.rate
            .into_iter()
            .flat_map(|count| stream_commands(world, self.streams(world), count))
            .collect::<Routine>()
            .then(event)
            .then(Routine::leader_rebalance(world))
    }
}

/// The result of one run of a plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrialOutcome {
    /// The run's seed. The same number always produces the same run.
    pub number: u64,
    /// The time of the first permanent record loss, measured from the start of the run.
    pub lost_at: Option<Micros>,
    /// Whether the only loss is one by compaction.
    pub is_lost_in_compaction: bool,
    /// The number of records that were acknowledged during the run. Without any, the run has tested nothing.
    pub acknowledged: u64,
    /// Whether the run is incomplete: a node stayed down, a replica did not catch up, or all writes stopped before the last failure.
    pub is_stalled: bool,
    /// The topic, partition and position of the first record that was lost, unless compaction removed it.
    record: Option<(String, i32, OffsetAndEpoch)>,
    /// The partitions that got no record acknowledged although others of their topic did, such as `orders-7`.
    pub unwritten: BTreeSet<String>,
    /// A scenario that reproduces the whole run.
    pub scenario: String,
}

type LostRecord = (TopicPartition, OffsetAndEpoch);

/// One run of the plan, in progress.
#[derive(Clone, Debug)]
struct Trial {
    world: World,
    plan: Routine,
    rng: Rng,
    applied: Vec<(When, Command)>,
    waits_for: Option<CommandId>,
    /// The time at which the next command is applied. If no command is left, the run ends at this time.
    next_at: Micros,
    /// The [`stream_period`] within which the first command is applied.
    first_period: Range<Micros>,
    /// Whether all commands have been applied.
    is_done: bool,
    /// The number of acknowledged records at the time of the latest `stop` or `kill`.
    acknowledged_before_failure: u64,
    recorder: Recorder,
}

/// Runs a plan repeatedly, each time starting at the end of a scenario.
#[derive(Clone, Debug)]
pub struct OddsSampler {
    scenario: String,
    base: World,
    recorder: Recorder,
    refused: Option<RefusedLine>,
    is_rolling_restart: bool,
    plan: Routine,
    /// The [`stream_period`] of `base`.
    period: Micros,
    shard: Shard,
    trial: Option<Trial>,
    outcomes: Vec<TrialOutcome>,
}

impl OddsSampler {
    /// Prepares one shard of the runs.
    ///
    /// # Errors
    /// Fails if a line of the scenario is invalid or refused.
    pub fn new(scenario: &str, plan: &OddsPlan, share: Shard) -> Result<OddsSampler, SearchError> {
        let result = runner::run(scenario);
        let (recorder, refused) = (continued_recorder(&result, &Promise::NothingLost), refused_in(&result));
        let base = result.into_world()?;
        Ok(OddsSampler {
            scenario: scenario.to_owned(),
            is_rolling_restart: plan.event == Disruption::RollingRestart,
            plan: plan.routine(&base),
            period: stream_period(&base),
            recorder,
            refused,
            base,
            shard: share,
            trial: None,
            outcomes: Vec::new(),
        })
    }

    /// Why the runs would not test the cluster of the scenario, if that is so.
    pub fn obstacle(&self) -> Option<NotTestedReason> {
        let (mut world, deadline) = (self.base.clone(), self.base.now + HEALING_DURATION);
        // Kafka answers a delayed command a moment after it is due, and a cut or slow link shrinks an ISR only later.
        let answered_at = world.deferred_times().max().map_or(world.now, |last| last + SECOND);
        let may_change =
            |world: &World| world.now < answered_at || world.has_admin_calls() || world.network.changed_links().next().is_some();
        while (!world.has_healed(0) || may_change(&world)) && world.step_until(deadline) {
            world.facts.clear();
        }
        let refused = self.refused.clone().or_else(|| refused_line(&world)).map(NotTestedReason::Refused);
        refused.or((self.is_rolling_restart && !world.has_healed(0)).then_some(NotTestedReason::Unhealthy))
    }

    /// The world in which all runs begin.
    pub fn base(&self) -> &World {
        &self.base
    }

    /// The outcomes of the finished runs.
    pub fn outcomes(&self) -> &[TrialOutcome] {
        &self.outcomes
    }

    /// Runs at most `steps` steps of the current run, starting a new run if necessary.
    pub fn advance(&mut self, steps: usize) {
        let number = self.shard.index + self.outcomes.len() as u64 * self.shard.of;
        let mut trial = self.trial.take().unwrap_or_else(|| Trial::new(self, number));
        if (0..steps).all(|_| trial.step()) {
            self.trial = Some(trial);
            return;
        }
        // The count falls if a topic is deleted or lost.
        let at_end = acknowledged_count(&trial.world);
        let acknowledged = at_end.max(trial.acknowledged_before_failure).saturating_sub(acknowledged_count(&self.base));
        let is_stalled = !trial.is_done || (acknowledged > 0 && at_end == trial.acknowledged_before_failure);
        let settled = judge::settle(trial.world, trial.recorder, &[]);
        let verdict = settled.judgement().verdict(&Promise::NothingLost);
        let witness = verdict.witness.clone().filter(|_| verdict.harm == Some(Harm::Lost));
        let repairs = settled.repairs.into_iter().map(|(at, command)| (When { at, steps: None }, command));
        self.outcomes.push(TrialOutcome {
            number,
            lost_at: verdict.harmed_at().map(|at| at - EPOCH),
            is_lost_in_compaction: verdict.harm == Some(Harm::LostInCompaction),
            acknowledged,
            is_stalled,
            record: witness
                .and_then(|it| it.partition.zip(it.position))
                .map(|(it, position)| (it.topic.to_string(), it.partition, position)),
            unwritten: unwritten_partitions(&self.base, &settled.world),
            scenario: continued_scenario(&self.scenario, trial.applied.into_iter().chain(repairs), settled.world.now),
        });
    }

    /// Estimates the point of no return of a run's first lost record. After this time, all `FORKS_PER_INSTANT` random forks of the run lose
    /// the record. The estimate costs about as much as ten runs.
    pub fn point_of_no_return(&self, outcome: &TrialOutcome) -> Option<Micros> {
        let mut turn = self.start_bisection(outcome)?;
        while self.narrow(&mut turn) {}
        Some(turn.at)
    }

    /// Starts an incremental bisection for the point of no return. Continue it with `narrow`.
    pub(super) fn start_bisection(&self, outcome: &TrialOutcome) -> Option<PointOfNoReturn> {
        let (lost_at, (topic, index, position)) = (outcome.lost_at? + EPOCH, outcome.record.as_ref()?);
        let record = (TopicPartition::new(&topic.as_str().into(), *index), *position);
        let mut run = Trial::new(self, outcome.number);
        let mut steps = 0;
        while run.world.now <= lost_at && run.step() {
            steps += 1;
        }
        let turn =
            PointOfNoReturn { number: outcome.number, lost_at, record, savable_step: 0, inevitable_step: steps, at: run.world.now - EPOCH };
        self.time_if_inevitable(&turn, steps).map(|at| PointOfNoReturn { at, ..turn })
    }

    /// Halves the range of steps that contains the point of no return. Returns `false` once the point is known.
    pub(super) fn narrow(&self, turn: &mut PointOfNoReturn) -> bool {
        if turn.savable_step + 1 >= turn.inevitable_step {
            return false;
        }
        // Bisection works because a loss that is inevitable at one step stays inevitable at all later steps.
        let middle = (turn.savable_step + turn.inevitable_step) / 2;
        match self.time_if_inevitable(turn, middle) {
            Some(at) => (turn.inevitable_step, turn.at) = (middle, at),
            None => turn.savable_step = middle,
        }
        true
    }

    /// Replays the run for `after` steps, and forks it there. Returns the time of that point if every fork loses the record, or `None`
    /// otherwise.
    fn time_if_inevitable(&self, turn: &PointOfNoReturn, after: usize) -> Option<Micros> {
        let mut run = Trial::new(self, turn.number);
        (0..after).for_each(|_| _ = run.step());
        let loses = |number| {
            let mut fork = run.fork(number);
            // Allow extra time, because a fork with longer operator delays loses the record later.
            while fork.world.now < turn.lost_at + 2 * MAX_OPERATOR_DELAY && fork.step() {}
            Judgement::new(&fork.recorder, &fork.world).report().lost.contains(&turn.record)
        };
        (0..FORKS_PER_INSTANT).all(loses).then_some(run.world.now - EPOCH)
    }
}

/// The longest time after which a stream has written each of its keys and sent a batch, now or after the waiting lines. A disruption
/// that always began early in that period would always meet the same writes, or none.
fn stream_period(base: &World) -> Micros {
    let mut later = base.clone();
    let due_at = base.deferred_times().filter(|at| *at <= base.now + HEALING_DURATION).max();
    while due_at.is_some_and(|at| later.step_until(at)) {
        later.facts.clear();
    }
    let periods = base.producers().chain(later.producers()).filter_map(|(_, producer)| {
        let stream = producer.rate.as_ref()?;
        let keys = stream.keys.len().max(1);
        let cycle = stream.rate.per.saturating_mul(keys as Micros) / Micros::from(stream.rate.count.max(1));
        Some(cycle.max(producer.client.config().linger))
    });
    periods.max().unwrap_or_default().clamp(MAX_OPERATOR_DELAY, MAX_STREAM_PERIOD)
}

fn unwritten_partitions(before: &World, after: &World) -> BTreeSet<String> {
    let is_unwritten = |it: &TopicPartition| after.ledger.acknowledged_count(it) == before.ledger.acknowledged_count(it);
    let written_topics = after.user_topics().map(|topic| after.partitions(topic)).filter(|all| !all.iter().all(is_unwritten));
    written_topics.flatten().filter(is_unwritten).map(|partition| partition.to_string()).collect()
}

fn acknowledged_count(world: &World) -> u64 {
    world.user_topics().flat_map(|topic| world.partitions(topic)).map(|partition| world.ledger.acknowledged_count(&partition)).sum()
}

/// The state of a bisection that finds the instant at which a record's loss became inevitable.
#[derive(Clone, Debug)]
pub(super) struct PointOfNoReturn {
    number: u64,
    lost_at: Micros,
    record: LostRecord,
    /// The lower bound of the bisection. After this many steps, the record could still be saved.
    savable_step: usize,
    /// The upper bound of the bisection. After this many steps, the loss was inevitable. The field `at` holds the corresponding time.
    inevitable_step: usize,
    pub(super) at: Micros,
}

impl Trial {
    fn new(OddsSampler { base, recorder, plan, period, .. }: &OddsSampler, number: u64) -> Trial {
        let mut rng = Rng::stream(number, "odds");
        let next_at = base.now + rng.up_to(*period);
        let (world, plan) = (base.clone(), plan.clone());
        Trial {
            world,
            plan,
            rng,
            applied: Vec::new(),
            waits_for: None,
            next_at,
            first_period: base.now..base.now + period,
            is_done: false,
            acknowledged_before_failure: 0,
            recorder: recorder.clone(),
        }
    }

    /// Copies the run and reseeds its randomness with `number`, so that the copy continues differently.
    fn fork(&self, number: u64) -> Trial {
        let mut fork = self.clone();
        fork.rng = Rng::stream(number, "fork");
        fork.world.reseed(number);
        if !fork.is_done && fork.waits_for.is_none() {
            fork.schedule_next_command();
        }
        fork
    }

    /// Chooses when the operator acts next. The nodes of a rack fail in the same instant, and one election follows the other.
    fn schedule_next_command(&mut self) {
        let is_immediate = matches!(self.applied.last(), Some((_, Command::Kill { .. } | Command::Elect { .. })));
        let left = if self.applied.is_empty() { self.first_period.end - self.world.now } else { 0 };
        self.next_at = self.world.now + if is_immediate { 0 } else { self.rng.up_to(left.max(MAX_OPERATOR_DELAY)) };
    }

    /// Runs one simulation step or applies the next command. Returns `false` once the run is over.
    fn step(&mut self) -> bool {
        if let Some(id) = self.waits_for {
            if self.world.take_answer(id).is_none() {
                return self.step_world();
            }
            self.waits_for = None;
            self.schedule_next_command();
        }
        if self.world.next_at().is_some_and(|next| next <= self.next_at) {
            return self.step_world();
        }
        self.world.idle_to(self.next_at);
        match self.plan.next_command(&self.world) {
            // The routine doubles its wait while a replica is out of sync. A wait this long means that the restart has stalled.
            Some(Command::Wait { duration }) if duration > HEALING_DURATION => false,
            Some(command) => {
                let when = self.world.when();
                // Skip a command that is refused, for example because the cluster is already in the requested state.
                if let Ok(id) = self.world.apply(&command) {
                    if matches!(command, Command::Stop { .. } | Command::Kill { .. }) {
                        self.acknowledged_before_failure = acknowledged_count(&self.world);
                    }
                    self.applied.push((when, command));
                    self.waits_for = Some(id);
                }
                true
            }
            None if self.is_done => false,
            None => {
                // A slow stream must write once more.
                let period = self.first_period.end - self.first_period.start;
                (self.is_done, self.next_at) = (true, self.next_at + 2 * period);
                true
            }
        }
    }

    /// Runs one simulation step and records it. Returns `false` if no event is left.
    fn step_world(&mut self) -> bool {
        let has_stepped = self.world.step();
        let facts = self.world.drain_facts();
        self.recorder.on_facts(&self.world, &facts);
        has_stepped
    }
}
