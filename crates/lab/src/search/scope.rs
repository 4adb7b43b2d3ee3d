//! Turns the parameters of a search into its scope: the faults, their durations, the traffic, and the partitions whose state is followed.

use super::application::Application;
use super::evidence::{self, Evidence};
use super::fault::{self, CandidateFault, FaultDuration, NodeClass};
use super::instants::{FaultAt, InstantRecorder};
use super::partitions::{Classifier, brokers_of, controller_role, coordinator_partitions};
use super::report::{LeftOut, SearchSpec};
use super::run::{SearchRun, continued_recorder};
use super::{SearchError, durations, traffic};
use crate::cluster::trace::TraceEntry;
use crate::judge::{ClientImpactReport, Judgement, Recorder};
use crate::kafka::fact::{Fact, FactKind};
use crate::kafka::record::TopicPartition;
use crate::kafka::zookeeper::ZOOKEEPER;
use crate::lab::runner::{self, ScenarioResult};
use crate::language::command::{Command, Promise};
use crate::scenario::error::LineError;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::World;
use std::collections::BTreeSet;
use std::rc::Rc;

/// The default traffic is repeated after at most this many changes of the cluster.
const MAX_REPETITIONS: usize = 12;
/// The time for the cluster to react to a change. Closer changes count as one.
const REACTION_TIME: Micros = 300 * MILLISECOND;
/// How long the search's own consumer gets to join its group and make its first commit.
const JOIN_DURATION: Micros = 10 * SECOND;

#[derive(Debug)]
pub(super) struct Scope {
    /// The faults of the systematic runs, mildest first.
    pub(super) faults: Vec<Rc<CandidateFault>>,
    /// The faults of the random runs. They also strike the brokers that no examined partition depends on.
    pub(super) all_faults: Vec<Rc<CandidateFault>>,
    /// Each of `faults` at each instant of the run without faults.
    pub(super) first_faults: Vec<FaultAt>,
    /// The commands that have added the search's own clients to `base`.
    pub(super) own_clients: Vec<Command>,
    /// The commands that are applied when a systematic run begins.
    pub(super) traffic: Vec<Command>,
    /// The topics that each producer writes to. Empty if the user has chosen the traffic.
    pub(super) writers: Vec<(Rc<str>, Vec<Rc<str>>)>,
    /// How long a fault can last, in ascending order.
    pub(super) durations: Vec<FaultDuration>,
    pub(super) has_default_durations: bool,
    /// The timeouts of the cluster and its clients, in ascending order.
    pub(super) timeouts: Vec<Micros>,
    /// How long after a fault the traffic can be repeated. Empty if more records would change the meaning of the promise.
    pub(super) late_writes: Vec<Micros>,
    /// The partitions and nodes whose state decides when a fault is tried, and which runs are equal.
    pub(super) partitions: BTreeSet<TopicPartition>,
    pub(super) nodes: BTreeSet<NodeId>,
    /// The run at the end of the scenario.
    pub(super) base: SearchRun,
    /// A copy of `base` with the traffic applied.
    pub(super) with_traffic: SearchRun,
    /// The world at the end of the run without faults.
    pub(super) trial: World,
    /// The times at which the scenario's waiting lines and faults change the cluster in that run.
    pub(super) changes: Vec<Micros>,
    pub(super) evidence: Evidence,
    pub(super) left_out: LeftOut,
}

impl Scope {
    pub(super) fn new(spec: &SearchSpec) -> Result<Scope, SearchError> {
        let scenario = runner::run(&spec.scenario);
        let (refused, application) = (evidence::refused_in(&scenario), Application::new(&scenario, spec));
        let earlier = scenario_report(&scenario);
        let recorder = continued_recorder(&scenario, &spec.promise);
        let mut base = SearchRun::new(scenario.into_world()?, recorder, &spec.promise, application);
        let is_default = spec.meanwhile.is_empty();
        let own_clients = if is_default { traffic::own_clients(&base, spec) } else { Vec::new() };
        base.change_cluster(&own_clients);
        if own_clients.iter().any(|command| matches!(command, Command::Consumer { .. })) {
            base.run_for(JOIN_DURATION);
        }

        let world = &base.world;
        let nodes = fault::resolve_nodes(world, &spec.nodes).map_err(SearchError::Nodes)?;
        let mut candidates = CandidateFault::all(world, &spec.kinds, &nodes);
        let classifier = Classifier::new(world, &candidates, &spec.spared, base.follows_readers());
        let writers = if is_default { traffic::writers(&base, spec) } else { Vec::new() };
        let (mut traffic, unwritten) =
            if is_default { traffic::default_traffic(&base, &writers, &classifier) } else { (spec.meanwhile.clone(), BTreeSet::new()) };
        // More records would change an answer, and would be outputs without an input.
        let allows_repetition = !matches!(spec.promise, Promise::Answer { .. } | Promise::EffectOnce | Promise::Pipeline(_));
        let (trial, changes) = run_trial(&base, &mut traffic, is_default && allows_repetition)?;
        let refused = refused.or_else(|| evidence::refused_line(&trial.world)).filter(|_| !spec.ignores_refusals);
        let (trial_world, settled) = (trial.world.clone(), trial.settle());
        let (trial, report) = (trial_world, settled.judgement().report());

        let written = report.partitions.iter().filter(|(_, it)| it.acknowledged + it.sent_without_ack + it.given_up > 0);
        let mut partitions = BTreeSet::from_iter(written.map(|(partition, _)| partition.clone()));
        if !is_default {
            partitions = classifier.representatives(partitions.into_iter(), &BTreeSet::new()).into_iter().collect();
        }
        let all = world.user_topics().flat_map(|topic| world.partitions(topic));
        let at_risk = all.filter(|partition| world.ledger.acknowledged_count(partition) > 0);
        partitions.extend(classifier.representatives(at_risk, &partitions.clone()));
        partitions.extend(coordinator_partitions(&trial, &partitions, base.follows_readers()));
        let brokers = &brokers_of(&trial, &partitions) | &brokers_of(world, &partitions);
        let matters =
            |node: &NodeId| !trial.brokers.contains_key(&node.0) || brokers.contains(node) || controller_role(world, *node).is_some();

        // A waiting line of the scenario may add a node, or stop one.
        if let Some(later) = fault::resolve_nodes(&trial, &spec.nodes).ok().filter(|later| later.iter().any(|it| !nodes.contains(it))) {
            candidates =
                CandidateFault::all(&trial, &spec.kinds, &Vec::from_iter(BTreeSet::from_iter(later.into_iter().chain(nodes.clone()))));
        }
        let may_fail = |node: &NodeId| nodes.contains(node) && candidates.iter().any(|fault| fault.nodes.contains(node));
        let is_left_out = |own: Vec<NodeId>| !own.is_empty() && !own.iter().any(may_fail);
        let roles = NodeClass::ALL.into_iter().filter(|role| is_left_out(role.nodes(world))).collect();
        let mut recoveries = CandidateFault::recoveries(world);
        recoveries.extend(Vec::from_iter(CandidateFault::recoveries(&trial).into_iter().filter(|step| !recoveries.contains(step))));
        let racks = world.racks().into_iter().map(|rack| format!("rack {rack}"));
        let places = Vec::from_iter(nodes.iter().map(|node| world.name(*node).to_string()).chain(racks));
        let excludes = |name: &String| candidates.iter().chain(&recoveries).any(|it| it.is_excluded_by(&trial, std::slice::from_ref(name)));
        let unmatched = spec.spared.iter().filter(|name| !places.contains(*name) && !excludes(name)).cloned().collect();
        candidates.retain(|fault| !fault.is_excluded_by(&trial, &spec.spared));
        // A recovery alone would test nothing.
        if !candidates.is_empty() {
            candidates.extend(recoveries.into_iter().filter(|step| !step.is_excluded_by(&trial, &spec.spared)));
        }
        let all_faults = Vec::from_iter(candidates.into_iter().map(Rc::new));
        let is_relevant =
            |it: &&Rc<CandidateFault>| if it.rack.is_some() { it.nodes.iter().any(matters) } else { it.nodes.iter().all(matters) };
        let faults = Vec::from_iter(all_faults.iter().filter(is_relevant).cloned());

        let timeouts = durations::timeouts(&trial);
        let lasts = if spec.lasts.is_empty() { durations::default_durations(&timeouts, &spec.promise) } else { spec.lasts.clone() };
        let is_written = |topic: &&Rc<str>| {
            report.partitions.iter().any(|(it, tally)| it.topic == **topic && tally.acknowledged + tally.sent_without_ack > 0)
        };
        let left_out = LeftOut {
            kinds: spec.kinds.iter().copied().filter(|kind| all_faults.iter().all(|fault| fault.kind != *kind)).collect(),
            unmatched,
            roles,
            has_controllers_without_rack: world.has_controllers_without_rack() && faults.iter().any(|fault| fault.rack.is_some()),
            brokers: nodes.iter().filter(|node| !matters(node)).count(),
            topics: trial.user_topics().filter(|topic| !is_written(topic)).map(ToString::to_string).collect(),
            partitions: unwritten.iter().map(ToString::to_string).collect(),
        };
        let clients = trial.clients.keys().filter(|node| base.follows_readers() || trial.producer(**node).is_some());
        let servers = world.brokers.keys().chain(world.controllers.keys()).map(|id| NodeId(*id)).filter(matters);
        let servers = servers.chain(world.zookeeper.is_some().then_some(ZOOKEEPER));
        let can_repeat = allows_repetition && traffic.iter().any(traffic::is_repeatable) && traffic.iter().all(traffic::is_traffic);
        let mut scope = Scope {
            nodes: servers.chain(clients.copied()).chain(faults.iter().flat_map(|fault| fault.nodes.clone())).collect(),
            late_writes: if can_repeat { durations::late_write_delays(&trial) } else { Vec::new() },
            durations: Vec::from_iter(BTreeSet::from_iter(lasts)),
            has_default_durations: spec.lasts.is_empty(),
            with_traffic: start(base.clone(), &traffic)?,
            evidence: Evidence::new(refused, &earlier, &report),
            first_faults: Vec::new(),
            faults,
            all_faults,
            own_clients,
            traffic,
            writers,
            timeouts,
            partitions,
            base,
            trial,
            changes,
            left_out,
        };
        scope.first_faults = scope.find_first_faults(spec.every_step);
        Ok(scope)
    }

    fn find_first_faults(&self, every_step: bool) -> Vec<FaultAt> {
        let (mut run, mut instants) = (self.with_traffic.clone(), InstantRecorder::new(self, &self.with_traffic, every_step));
        while run.advance(usize::MAX, 0, |run, facts| instants.on_facts(self, run, facts)).is_none() {}
        instants.cases(self, &run)
    }

    /// The durations that this fault can have, in ascending order. A client that stayed away would break every promise about reading.
    pub(super) fn durations_of(&self, fault: &CandidateFault) -> impl Iterator<Item = FaultDuration> {
        let can_be_permanent = self.durations.len() == 1 || fault.can_be_permanent(&self.base.world);
        self.durations.iter().copied().filter(move |lasts| lasts.finite().is_some() || can_be_permanent)
    }

    /// The shortest duration of a fault. If there is a `late_write`, the fault outlasts it where that is possible.
    pub(super) fn first_duration(&self, fault: &CandidateFault, late_write: Option<Micros>) -> FaultDuration {
        let outlasting = self.durations_of(fault).find(|lasts| *lasts > FaultDuration::For(late_write.unwrap_or(-1)));
        outlasting.or_else(|| self.durations_of(fault).last()).unwrap_or(FaultDuration::Forever)
    }

    /// The next longer duration of a fault that has lasted `lasts`, or `None` if the fault must end.
    pub(super) fn longer(&self, fault: &CandidateFault, lasts: FaultDuration) -> Option<FaultDuration> {
        self.durations_of(fault).find(|longer| *longer > lasts)
    }

    /// Whether the only timeouts that a fault has not outlasted yet are those of waiting clients, and no client waits.
    pub(super) fn has_seen_all_effects(&self, run: &SearchRun, index: usize) -> bool {
        self.has_default_durations
            && run.promise.time_limit().is_none()
            && run.world.now >= run.calm_at.max(run.injections[index].when.at) + durations::settling_time(&run.world) - SECOND
            && !run.judgement().is_waiting()
    }

    /// A duration after which the controller has noticed a fault and the cluster has reacted.
    pub(super) fn noticeable_duration(&self) -> Micros {
        durations::outlasting(self.base.world.session_timeout())
    }
}

fn scenario_report(ScenarioResult { world, facts, .. }: &ScenarioResult) -> ClientImpactReport {
    let mut recorder = Recorder::default();
    recorder.on_facts(world, facts);
    Judgement::new(&recorder, world).report()
}

fn start(mut run: SearchRun, traffic: &[Command]) -> Result<SearchRun, SearchError> {
    run.apply_traffic(traffic).map_err(|(index, refusal)| {
        let line = traffic.get(index).map(Command::to_string).unwrap_or_default();
        SearchError::Meanwhile(line.into(), Box::new(LineError::Refused(refusal)))
    })?;
    Ok(run)
}

/// Returns a run without faults that is over, and the times at which the cluster changed in it. If `repeats` is set, `traffic` is extended
/// by a copy of itself after each change: a record that was replicated before a follower left the ISR says nothing about the time after.
fn run_trial(base: &SearchRun, traffic: &mut Vec<Command>, repeats: bool) -> Result<(SearchRun, Vec<Micros>), SearchError> {
    let first = Vec::from_iter(traffic.iter().filter(|command| traffic::is_repeatable(command)).cloned());
    let (mut written_at, mut count) = (base.world.now, 0);
    let is_change = |entry: &TraceEntry| match &entry.fact {
        Fact::LeaderElected { .. } | Fact::IsrChanged { .. } | Fact::BrokerFenced { .. } | Fact::BrokerUnfenced { .. } => true,
        fact => fact.kind() == FactKind::Fault,
    };
    loop {
        let (mut trial, mut changes) = (base.clone(), Vec::new());
        trial.recorder = Recorder::begin(&trial.world);
        let mut trial = start(trial, traffic)?;
        while trial.advance(usize::MAX, 0, |run, facts| changes.extend(facts.iter().any(is_change).then_some(run.world.now))).is_none() {}
        // The scenario may have closed a producer by the time of a repetition.
        let is_refused = |command: &Command| count > 0 && trial.world.unapplied_commands().any(|it| *it.line == *command);
        if traffic.iter().any(is_refused) {
            traffic.retain(|command| !is_refused(command));
            continue;
        }
        // A write can cause a change of its own, such as an ISR that shrinks, so each repetition needs a new run.
        let changes =
            Vec::from_iter(changes.chunk_by(|earlier, later| later - earlier < REACTION_TIME).filter_map(|it| it.last().copied()));
        let next = changes.iter().copied().find(|at| *at >= written_at).filter(|_| repeats && count < MAX_REPETITIONS);
        let Some(at) = next else { return Ok((trial, changes)) };
        let delay = (at - base.world.now + REACTION_TIME) / MILLISECOND * MILLISECOND;
        (written_at, count) = (base.world.now + delay, count + 1);
        traffic.extend(first.iter().map(|command| traffic::repeated(command, delay, &count.to_string())));
    }
}
