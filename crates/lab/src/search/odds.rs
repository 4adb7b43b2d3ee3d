//! Answers "How likely is it?" by running one plan, such as a rolling restart, many times with random delays between the operator's
//! commands. Records which runs lose a record, and when.

use super::SearchError;
use super::evidence::{Evidence, NotTestedReason, idle_lines, refused_line};
use super::report::Shard;
use super::traffic::{stream_commands, streaming_producers, streams};
use crate::cluster::apply::CommandId;
use crate::kafka::fact::Fact;
use crate::lab::routine::{DEFAULT_OUTAGE_DURATION, Routine};
use crate::lab::runner;
use crate::language::command::{Command, TopicPartition, When};
use crate::ledger::OffsetAndEpoch;
use crate::scenario::script;
use crate::sim::rng::Rng;
use crate::sim::{EPOCH, Micros, NodeId, SECOND};
use crate::world::World;
use crate::world::account::EarlierRun;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt::Write;
use std::ops::Range;
use std::rc::Rc;

/// The maximum random delay before the operator issues the next command.
const MAX_OPERATOR_DELAY: Micros = SECOND;
/// A longer [`stream_period`] would make the runs too slow.
const MAX_STREAM_PERIOD: Micros = 10 * 60 * SECOND;
/// How long a run continues after its last command, so that leaders can move and the last broker can catch up.
const SETTLE_DURATION: Micros = 10 * SECOND;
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

    /// Why the runs of this plan would not test the cluster of a scenario, if that is so.
    pub fn obstacle(&self, scenario: &str) -> Option<NotTestedReason> {
        let result = runner::run(scenario);
        let refused = Evidence::of_scenario(&result).refused;
        let mut world = result.into_world().ok()?;
        // The plan is made for the brokers that are running now.
        let running = Vec::from_iter(world.brokers.keys().copied().filter(|id| world.is_up(NodeId(*id))));
        let added = world.deferred_lines().find_map(|line| match line.undeferred() {
            Command::Broker { broker, rack } if self.fails(rack.clone()) => Some(*broker),
            _ => None,
        });
        let deadline = world.now + HEALING_DURATION;
        // Kafka answers a delayed command a moment after it is due, and a cut or slow link shrinks an ISR only later.
        let answered_at = world.deferred_times().max().map_or(world.now, |last| last + SECOND);
        let may_change =
            |world: &World| world.now < answered_at || world.has_admin_calls() || world.network.changed_links().next().is_some();
        let (before, mut late_stream) = (world.clone(), None);
        while (!world.has_healed(0) || may_change(&world)) && world.step_until(deadline) {
            world.facts.clear();
            late_stream =
                late_stream.or_else(|| stream_only_in(&world, &before).map(|topic| NotTestedReason::LateStream(topic.to_string())));
        }
        let refused = refused.or_else(|| refused_line(&world)).map(NotTestedReason::Refused);
        let has_started = |id: &i32| !running.contains(id) && world.is_up(NodeId(*id)) && self.fails(world.rack_of(NodeId(*id)));
        let late = added.or_else(|| world.brokers.keys().copied().find(has_started));
        let late = late.map(|id| NotTestedReason::LateNode(format!("broker-{id}"))).or(late_stream);
        refused.or(late).or((self.event == Disruption::RollingRestart && !world.has_healed(0)).then_some(NotTestedReason::Unhealthy))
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
    /// Whether the only loss is one by compaction. Its time is not known, so `lost_at` is the end of the run.
    pub is_lost_in_compaction: bool,
    /// The number of records that were acknowledged during the run. Without any, the run has tested nothing.
    pub acknowledged: u64,
    /// Whether the run is incomplete: a node stayed down, a replica did not catch up, all writes stopped before the last failure, or a
    /// stream ended and no other one has its topic and `acks`.
    pub is_stalled: bool,
    /// The `on` and `after` lines of the scenario that had no effect.
    pub idle_lines: Vec<String>,
    /// The partitions that got no record acknowledged although others of their topic did, such as `orders-7`.
    pub unwritten: BTreeSet<String>,
    /// A scenario that reproduces the whole run.
    pub scenario: String,
}

type LostRecords = Vec<(TopicPartition, OffsetAndEpoch)>;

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
    /// The records that the run has lost and not recovered.
    lost: LostRecords,
    /// Whether a topic with such a record was deleted. The world forgets the loss then.
    is_loss_final: bool,
    lost_at: Option<Micros>,
    history: Option<EarlierRun>,
}

/// Runs a plan repeatedly, each time starting at the end of a scenario.
#[derive(Clone, Debug)]
pub struct OddsSampler {
    scenario: String,
    base: World,
    lost: LostRecords,
    history: Option<EarlierRun>,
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
        let history = result.world.may_compact().then(|| EarlierRun::new(&result.world, result.account()));
        let base = result.into_world()?;
        let (lost, plan, period) = (base.lost_records(), plan.routine(&base), stream_period(&base));
        Ok(OddsSampler {
            scenario: scenario.to_owned(),
            lost,
            history,
            base,
            plan,
            period,
            shard: share,
            trial: None,
            outcomes: Vec::new(),
        })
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
        let attempt = self.trial.take().unwrap_or_else(|| Trial { history: self.history.clone(), ..Trial::new(self, number) });
        let attempt = self.trial.insert(attempt);
        for _ in 0..steps {
            if attempt.step(&self.lost) {
                continue;
            }
            let mut scenario = script::for_appending(&self.scenario);
            // Writing into a String cannot fail.
            attempt.applied.iter().for_each(|(when, command)| _ = writeln!(scenario, "{when} {command}"));
            _ = writeln!(scenario, "{}", When { at: attempt.world.now, steps: None });
            // The count falls if a topic is deleted or lost.
            let at_end = acknowledged_count(&attempt.world);
            let acknowledged = at_end.max(attempt.acknowledged_before_failure).saturating_sub(acknowledged_count(&self.base));
            let is_lost_in_compaction =
                attempt.lost_at.is_none() && attempt.history.as_ref().is_some_and(|history| history.has_new_loss(&attempt.world));
            let lost_at = attempt.lost_at.or(is_lost_in_compaction.then_some(attempt.world.now)).map(|at| at - EPOCH);
            let has_stopped_writing = acknowledged > 0 && at_end == attempt.acknowledged_before_failure;
            let has_ended_stream = stream_only_in(&self.base, &attempt.world).is_some();
            let (is_stalled, idle_lines) = (!attempt.is_done || has_stopped_writing || has_ended_stream, idle_lines(&attempt.world));
            let unwritten = unwritten_partitions(&self.base, &attempt.world);
            self.outcomes.push(TrialOutcome {
                number,
                lost_at,
                is_lost_in_compaction,
                acknowledged,
                is_stalled,
                idle_lines,
                unwritten,
                scenario,
            });
            self.trial = None;
            return;
        }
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
        let lost_at = outcome.lost_at.filter(|_| !outcome.is_lost_in_compaction)? + EPOCH;
        let mut run = Trial::new(self, outcome.number);
        let mut steps = 0;
        while run.world.now < lost_at || run.lost_at.is_none() {
            run.step(&self.lost).then(|| steps += 1)?;
        }
        let record = run.lost.first()?.clone();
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
        (0..after).for_each(|_| _ = run.step(&self.lost));
        let loses = |number| {
            let mut fork = run.fork(number);
            let is_lost = |fork: &Trial| fork.lost.contains(&turn.record);
            // Allow extra time, because a fork with longer operator delays loses the record later.
            while fork.world.now < turn.lost_at + 2 * MAX_OPERATOR_DELAY && !is_lost(&fork) && fork.step(&self.lost) {}
            is_lost(&fork)
        };
        (0..FORKS_PER_INSTANT).all(loses).then_some(run.world.now - EPOCH)
    }
}

/// The topic of a stream in `world`, if no stream in `other` has that topic and the same `acks`.
fn stream_only_in<'a>(world: &'a World, other: &World) -> Option<&'a Rc<str>> {
    streams(world).find(|stream| streams(other).all(|known| known != *stream)).map(|(topic, _)| topic)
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
    let is_unwritten = |of: &TopicPartition| after.ledger.acknowledged_count(of) == before.ledger.acknowledged_count(of);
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
    record: (TopicPartition, OffsetAndEpoch),
    /// The lower bound of the bisection. After this many steps, the record could still be saved.
    savable_step: usize,
    /// The upper bound of the bisection. After this many steps, the loss was inevitable. The field `at` holds the corresponding time.
    inevitable_step: usize,
    pub(super) at: Micros,
}

impl Trial {
    fn new(OddsSampler { base, plan, period, .. }: &OddsSampler, number: u64) -> Trial {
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
            lost: Vec::new(),
            is_loss_final: false,
            lost_at: None,
            history: None,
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
    fn step(&mut self, lost_before: &LostRecords) -> bool {
        if let Some(id) = self.waits_for {
            if self.world.take_answer(id).is_none() {
                return self.world.step() && self.update_lost_at(lost_before);
            }
            self.waits_for = None;
            self.schedule_next_command();
        }
        if self.world.next_at().is_some_and(|next| next <= self.next_at) {
            return self.world.step() && self.update_lost_at(lost_before);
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
                (self.is_done, self.next_at) = (true, self.next_at + SETTLE_DURATION.max(2 * period));
                true
            }
        }
    }

    /// Sets `lost_at` when a record is lost, and clears it if all records are recovered. Always returns `true`.
    fn update_lost_at(&mut self, lost_before: &LostRecords) -> bool {
        if !self.world.facts.is_empty() {
            self.history.iter_mut().for_each(|history| history.on_facts(&self.world, &self.world.facts));
            for entry in self.world.facts.drain(..) {
                if let Fact::TopicDeleted { topic } = entry.fact {
                    self.is_loss_final |= self.lost.iter().any(|(partition, _)| partition.topic == topic);
                }
            }
            self.lost = if self.world.ledger.lost_after_ack().next().is_some() { self.world.lost_records() } else { Vec::new() };
            self.lost.retain(|record| !lost_before.contains(record));
            self.lost_at = if self.is_loss_final || !self.lost.is_empty() { self.lost_at.or(Some(self.world.now)) } else { None };
        }
        true
    }
}
