//! Turns the parameters of a search into its scope: the faults, their durations, the traffic, and the partitions whose state is followed.

use super::fault::{self, CandidateFault, FaultDuration, FaultKind, NodeClass, NodeSelector};
use super::lead_times::{LeadTime, REACTION_TIME, lead_times};
use super::partitions::{Classifier, brokers_of, controller_role, coordinator_partitions};
use super::report::{LeftOut, SearchSpec};
use super::run::SearchRun;
use super::timeout_races::TimeoutRaces;
use super::traffic::{LateWrite, Traffic};
use super::what_if::LARGE_CLUSTER_BROKERS;
use super::{SearchError, durations, traffic};
use crate::kafka::clients::producer::ProducerConfig;
use crate::kafka::protocol::Placement;
use crate::kafka::record::{TopicPartition, is_internal};
use crate::kafka::zookeeper::ZOOKEEPER;
use crate::language::command::{Command, Promise};
use crate::scenario::error::LineError;
use crate::sim::{MILLISECOND, Micros, NodeId};
use crate::world::World;
use std::collections::BTreeSet;
use std::rc::Rc;

/// If the traffic goes to at most this many partitions, all of them are followed. Otherwise one of each class is.
const MAX_FOLLOWED_WRITES: usize = 8;
/// The default traffic is repeated after at most this many changes of the cluster.
const MAX_REPETITIONS: usize = 12;

#[derive(Debug)]
pub(super) struct Scope {
    pub(super) promise: Promise,
    pub(super) faults: Vec<Rc<CandidateFault>>,
    /// The commands that are applied when the search begins.
    pub(super) traffic: Vec<Command>,
    /// How long a fault can last, in ascending order.
    pub(super) durations: Vec<FaultDuration>,
    /// The timeouts of the cluster and its clients, in ascending order.
    pub(super) timeouts: Vec<Micros>,
    /// When a fault begins ahead of the changes that the scenario has scheduled, in ascending order.
    pub(super) lead_times: Vec<LeadTime>,
    /// Whether further records leave the meaning of the promise unchanged.
    pub(super) allows_repetition: bool,
    /// How long after a fault the traffic can be repeated. Empty if it is more than sends and their transactions.
    late_writes: Vec<Micros>,
    /// The streams that can follow a single fault. `nothing-lost` needs none: a record's fate depends only on the state that it meets.
    pub(super) streams: Vec<LateWrite>,
    /// The partitions and nodes whose state decides when a fault is tried, and which cases are equal.
    pub(super) partitions: BTreeSet<TopicPartition>,
    pub(super) nodes: BTreeSet<NodeId>,
    /// The run at the end of the scenario.
    pub(super) base: SearchRun,
    /// A copy of `base` with the traffic applied.
    pub(super) with_traffic: SearchRun,
    /// A finished run with the traffic and without faults, which has counted only what followed the scenario.
    pub(super) trial: SearchRun,
    /// Whether the scenario still changes the cluster after the last repetition of the traffic.
    pub(super) has_untried_changes: bool,
    pub(super) left_out: LeftOut,
}

impl Scope {
    /// The world at the end of the scenario, together with the topics that a deferred line or the traffic would create later.
    pub(super) fn world_with_later_topics(&self) -> World {
        let declared = self.base.world.deferred_lines().map(|line| line.undeferred().clone());
        let placement = Placement::Automatic { partitions: -1, replication_factor: -1 };
        let with_defaults = |topic: &Rc<str>| Command::Topic { topic: topic.clone(), placement: placement.clone(), configs: Vec::new() };
        let mut world = self.base.world.clone();
        for command in declared.chain(self.trial.world.user_topics().map(with_defaults)) {
            if command.declared_topic().is_some_and(|topic| world.user_topics().all(|other| other != topic))
                && let Ok(id) = world.apply(&command)
            {
                while world.is_pending(id) && world.step() {}
            }
        }
        world
    }

    /// Resolves `spec` for the run `base` at the end of its scenario.
    pub(super) fn new(mut base: SearchRun, spec: &SearchSpec) -> Result<Scope, SearchError> {
        let (world, follows_readers) = (&base.world, base.follows_readers);
        let nodes = fault::resolve_nodes(world, &spec.nodes).map_err(SearchError::Nodes)?;
        let mut faults = CandidateFault::all(world, &spec.kinds, &nodes);
        // Some kinds of fault don't apply to a class. For example, ZooKeeper can't lose its disk.
        let may_fail = |node: &NodeId| nodes.contains(node) && faults.iter().any(|fault| fault.nodes.contains(node));
        let is_left_out = |own: Vec<_>| !own.is_empty() && !own.iter().any(may_fail);
        let roles = NodeClass::ALL.into_iter().filter(|role| is_left_out(role.nodes(world))).collect();
        let mut recoveries = CandidateFault::recoveries(world);
        let racks = world.racks().into_iter().map(|rack| format!("rack {rack}"));
        let places: Vec<String> = nodes.iter().map(|node| world.name(*node).to_string()).chain(racks).collect();
        let excludes = |name: &String| faults.iter().chain(&recoveries).any(|of| of.is_excluded_by(world, std::slice::from_ref(name)));
        let mut unmatched: Vec<String> = spec.spared.iter().filter(|name| !places.contains(*name) && !excludes(name)).cloned().collect();
        faults.retain(|fault| !fault.is_excluded_by(world, &spec.spared));
        recoveries.retain(|step| !step.is_excluded_by(world, &spec.spared));

        let given = spec.lasts.iter().filter_map(|lasts| lasts.finite()).chain(spec.promise.limit());
        let longest = given.chain(durations::timeouts(world)).max().unwrap_or_default();
        let at_rest = follows_readers.then(|| base.world_at_rest());
        let classifier = Classifier::new(world, &faults, &spec.meanwhile, at_rest.as_ref(), longest.saturating_mul(spec.faults as Micros));
        // More records would change an answer, and would be outputs without an input.
        let allows_repetition = !matches!(spec.promise, Promise::Answer { .. } | Promise::EffectOnce);
        let is_default = spec.meanwhile.is_empty();
        let Traffic { commands: mut traffic, left_out: unwritten } = match is_default {
            true => traffic::default_traffic(&base, &classifier, spec.topic.as_deref(), &spec.promise),
            false => Traffic { commands: spec.meanwhile.clone(), left_out: BTreeSet::new() },
        };
        // The traffic may create topics, and the partitioner chooses partitions, so only a run shows what is written.
        let Trial { run: trial, changes, has_untried_changes } = run_trial(&base, &mut traffic, is_default && allows_repetition)?;
        // A waiting line of the scenario may stop a server later.
        for step in CandidateFault::recoveries(&trial.world) {
            unmatched.retain(|name| !step.is_excluded_by(world, std::slice::from_ref(name)));
            recoveries.extend(Some(step).filter(|step| !recoveries.contains(step) && !step.is_excluded_by(world, &spec.spared)));
        }
        let mut with_traffic = start(base.clone(), &traffic)?;
        let partitions = followed_partitions(&classifier, world, &trial, &traffic);
        let mut brokers = brokers_of(&trial.world, &partitions);
        brokers.extend(brokers_of(world, &partitions));
        // An `on` line can move a partition to another broker only after a fault.
        brokers.extend(nodes.iter().filter(|node| classifier.is_named_in_waiting_line(**node)));
        // A client can ask any broker for metadata, so every broker of a small cluster can delay it.
        let keeps_all = follows_readers && world.brokers.len() < LARGE_CLUSTER_BROKERS;
        let matters = |node: &NodeId| {
            keeps_all || !world.brokers.contains_key(&node.0) || brokers.contains(node) || controller_role(world, *node).is_some()
        };
        let is_relevant = |of: &CandidateFault| if of.rack.is_some() { of.nodes.iter().any(matters) } else { of.nodes.iter().all(matters) };
        faults.retain(is_relevant);
        let kinds = spec.kinds.iter().copied().filter(|kind| faults.iter().all(|fault| fault.kind != *kind)).collect();
        // A recovery alone would test nothing.
        if faults.iter().flat_map(|fault| &fault.nodes).any(|node| world.is_running(node.0)) {
            faults.extend(recoveries.into_iter().filter(is_relevant));
        }

        let timeouts = durations::timeouts(&trial.world);
        let with_promise: BTreeSet<Micros> = timeouts.iter().copied().chain(spec.promise.limit()).filter(|time| *time > 0).collect();
        let default_durations = durations::default_durations(&Vec::from_iter(with_promise));
        // The user may have chosen a duration to outlast a retention time, so no shorter one can stand for it.
        let own = spec.lasts.iter().filter(|lasts| !default_durations.contains(lasts)).filter_map(|lasts| lasts.finite());
        with_traffic.min_fault_age = own.clone().max().unwrap_or(0);
        // A default duration needs no repetitions if the search also tries a longer one.
        let chosen = own.chain(spec.lasts.iter().filter_map(|lasts| lasts.finite()).max());
        with_traffic.timeout_races = TimeoutRaces::new(&with_traffic.world, chosen, &timeouts);
        let mut lasts = spec.lasts.clone();
        if lasts.is_empty() {
            let must_end = !faults.is_empty() && !faults.iter().any(|fault| fault.can_be_permanent(world));
            lasts.extend(default_durations.into_iter().filter(|lasts| lasts.finite().is_some() || !must_end));
        }
        lasts.sort_unstable();
        lasts.dedup();
        let can_repeat = allows_repetition && !traffic.is_empty() && traffic.iter().all(traffic::is_repeatable);
        let late_writes = if can_repeat { durations::late_write_delays(&trial.world) } else { Vec::new() };
        let mut scheduled = Vec::from_iter(if is_default { world } else { &with_traffic.world }.deferred_times());
        // A timeout that the scenario has started acts like a waiting line.
        let quiet_periods = [world.now].into_iter().chain(changes.iter().copied()).zip(&changes);
        scheduled.extend(quiet_periods.filter(|(from, to)| *to - from > world.session_timeout()).map(|(_, to)| to));
        let lead_times = lead_times(world.now, &scheduled, &[&timeouts[..], &late_writes].concat(), &lasts);
        let latest_send = |world: &World, node| world.ledger.recent_sends(node).next_back().map(|sent| sent.record);
        let has_sent = |node| latest_send(&trial.world, node) != latest_send(world, node);
        let stopped_producers = trial.world.producers().filter(|(node, _)| !world.is_running(node.0) && !has_sent(**node));
        let left_out = LeftOut {
            has_sampled_lead_times: !lead_times.is_empty(),
            kinds,
            unmatched,
            has_long_timeout: durations::has_long_timeout(&trial.world, &spec.lasts),
            has_controllers_without_rack: world.has_controllers_without_rack() && faults.iter().any(|fault| fault.rack.is_some()),
            roles,
            brokers: nodes.iter().filter(|node| !matters(node)).count(),
            topics: traffic::idle_topics(&trial.world, &traffic),
            partitions: unwritten.iter().map(ToString::to_string).collect(),
            stopped_producers: stopped_producers.map(|(_, of)| of.name.to_string()).collect(),
        };
        let needs_streams = can_repeat && spec.promise != Promise::NothingLost;
        let streams = if needs_streams { traffic::possible_streams(&trial.world, &traffic) } else { Vec::new() };
        let readers = trial.world.clients.keys().filter(|node| follows_readers || trial.world.producer(**node).is_some());
        let servers = world.brokers.keys().chain(world.controllers.keys()).map(|id| NodeId(*id)).filter(matters);
        let servers = servers.chain(world.zookeeper.is_some().then_some(ZOOKEEPER));
        let nodes = servers.chain(readers.copied()).chain(faults.iter().flat_map(|fault| fault.nodes.clone())).collect();
        (base.min_fault_age, base.timeout_races) = (with_traffic.min_fault_age, with_traffic.timeout_races.clone());
        [&mut base, &mut with_traffic].into_iter().for_each(|run| run.await_consumers_of(&trial));
        Ok(Scope {
            allows_repetition,
            promise: spec.promise.clone(),
            faults: faults.into_iter().map(Rc::new).collect(),
            traffic,
            durations: lasts,
            timeouts,
            lead_times,
            late_writes,
            streams,
            partitions,
            nodes,
            base,
            with_traffic,
            trial,
            has_untried_changes,
            left_out,
        })
    }

    /// Whether the traffic is only sends and their transactions, and more of them leave the meaning of the promise unchanged.
    pub(super) fn can_repeat(&self) -> bool {
        !self.late_writes.is_empty()
    }

    /// How many of the lead times have passed at `at`. Faults that begin with different counts meet a scheduled change in different stages.
    pub(super) fn passed_lead_times(&self, at: Micros) -> usize {
        self.lead_times.partition_point(|of| of.at <= at)
    }

    /// A node that `spec` lets fail, but that has no faults because it starts during the search.
    pub(super) fn late_node(&self, spec: &SearchSpec) -> Option<NodeId> {
        let classes = NodeClass::ALL.into_iter().filter(|class| spec.nodes.contains(&NodeSelector::Role(*class)));
        let late = |class: NodeClass| {
            let known = class.nodes(&self.base.world);
            // A client can have been closed again.
            let added =
                self.trial.world.clients.keys().filter(|node| class == NodeClass::Clients && !self.base.world.clients.contains_key(node));
            class.nodes(&self.trial.world).into_iter().chain(added.copied()).find(|node| !known.contains(node))
        };
        classes.filter_map(late).next()
    }

    /// A producer that a waiting line starts or resumes, and that sends nothing afterwards.
    pub(super) fn late_producer(&self) -> Option<Rc<str>> {
        let (before, after) = (&self.base.world, &self.trial.world);
        let latest = |world: &World, node| world.ledger.recent_sends(node).next_back().map(|sent| sent.record);
        let is_late = |node: &NodeId| after.is_running(node.0) && !before.is_running(node.0);
        let started = after.producers().find(|(node, _)| is_late(node) && latest(before, **node) == latest(after, **node));
        // The lines that are still waiting at the end of the trial can fire after a fault.
        let waiting = || after.deferred_lines().map(Command::undeferred);
        let is_idle = |name: &Rc<str>| waiting().chain(&self.traffic).filter_map(traffic::send_of).all(|(sender, _)| sender != name);
        let triggered = waiting().find_map(|command| match command {
            Command::Producer { producer, .. } if is_idle(producer) => Some(producer),
            _ => None,
        });
        started.map(|(_, of)| &of.name).or(triggered).cloned()
    }

    /// A partition that is added during the search to a topic of the traffic, and that gets no record.
    pub(super) fn late_partition(&self) -> Option<TopicPartition> {
        let topics: BTreeSet<&Rc<str>> = self.traffic.iter().filter_map(traffic::send_of).map(|(_, send)| &send.topic).collect();
        let added = |topic: &Rc<str>| {
            let known = self.base.world.partitions(topic).len();
            self.trial.world.partitions(topic).into_iter().skip(known).filter(move |_| known > 0)
        };
        topics.into_iter().flat_map(added).find(|partition| self.trial.world.ledger.acknowledged_count(partition) == 0)
    }

    /// How long after this fault the traffic can be repeated. If a write that meets a silent node waits until the cluster has
    /// reacted, a later write is stored in the same way. Waits and reads can differ. A broker that shuts down cleanly is not silent: it
    /// may replicate all of the traffic before it leaves.
    pub(super) fn late_writes_after(&self, fault: &CandidateFault) -> &[Micros] {
        let silences_node = matches!(fault.kind, FaultKind::Pause | FaultKind::Isolate | FaultKind::Kill);
        let outwaits = |config: &ProducerConfig| {
            config.transactional_id.is_none()
                && config.retries == i32::MAX
                && self.late_writes.iter().all(|delay| *delay < config.delivery_timeout)
        };
        let is_redundant = self.promise == Promise::NothingLost && self.trial.world.producers().all(|(_, of)| outwaits(of.client.config()));
        // The first records are long stored when a fault begins ahead of a scheduled change.
        if silences_node && is_redundant && self.lead_times.is_empty() { &[] } else { &self.late_writes }
    }

    /// Whether this duration of this fault is in scope.
    pub(super) fn can_last(&self, fault: &CandidateFault, lasts: FaultDuration) -> bool {
        let is_possible = lasts.finite().is_some() || fault.can_be_permanent(&self.base.world);
        lasts == self.shortest_duration() || (self.durations.contains(&lasts) && is_possible)
    }

    /// The next longer duration of a fault that has lasted `lasts`, or `None` if the fault must end.
    pub(super) fn longer(&self, fault: &CandidateFault, lasts: FaultDuration) -> Option<FaultDuration> {
        self.durations.iter().copied().find(|longer| *longer > lasts && self.can_last(fault, *longer))
    }

    pub(super) fn shortest_duration(&self) -> FaultDuration {
        self.durations.first().copied().unwrap_or(FaultDuration::Forever)
    }

    /// A duration after which the controller has noticed the fault and the cluster has reacted.
    pub(super) fn noticeable_duration(&self) -> Micros {
        durations::outlasting(self.base.world.session_timeout())
    }
}

fn start(mut run: SearchRun, traffic: &[Command]) -> Result<SearchRun, SearchError> {
    run.apply_traffic(traffic).map_err(|(index, refusal)| {
        let line = traffic.get(index).map(Command::to_string).unwrap_or_default();
        SearchError::Meanwhile(line.into(), Box::new(LineError::Refused(refusal)))
    })?;
    Ok(run)
}

/// A finished run without faults.
struct Trial {
    run: SearchRun,
    /// The times at which the scenario still changed the cluster.
    changes: Vec<Micros>,
    /// Whether there were more changes than [`MAX_REPETITIONS`].
    has_untried_changes: bool,
}

/// Returns a finished run without faults. If the scenario still changes the cluster in it and `repeats` is set, `traffic` is extended by a
/// copy of itself after each change: a record that was replicated before a follower left the ISR says nothing about the time after.
fn run_trial(base: &SearchRun, traffic: &mut Vec<Command>, repeats: bool) -> Result<Trial, SearchError> {
    let (first, mut written_at, mut count) = (traffic.clone(), base.world.now, 0);
    loop {
        let mut trial = start(base.with_new_account(), traffic)?;
        let changes = trial.finish_with_changes();
        // The scenario may have closed a producer by the time of a repetition.
        let is_refused = |command: &Command| count > 0 && trial.world.unapplied_commands().any(|of| *of.line == *command);
        if traffic.iter().any(is_refused) {
            traffic.retain(|command| !is_refused(command));
            continue;
        }
        // A write can cause a change of its own, such as an ISR that shrinks, so each repetition needs a new run.
        let mut bursts = changes.chunk_by(|earlier, later| later - earlier < REACTION_TIME).filter_map(|burst| burst.last());
        let next = bursts.find(|at| **at >= written_at).filter(|_| repeats).copied();
        let Some(at) = next.filter(|_| count < MAX_REPETITIONS) else {
            return Ok(Trial { run: trial, changes, has_untried_changes: next.is_some() });
        };
        let delay = (at - base.world.now + REACTION_TIME) / MILLISECOND * MILLISECOND;
        (written_at, count) = (base.world.now + delay, count + 1);
        traffic.extend(first.iter().map(|command| traffic::repeated(command, delay, &count.to_string())));
    }
}

/// Returns the partitions that the traffic writes to, one partition of each other class that has something to lose, and the partitions of
/// the clients' coordinators. `trial` is a finished run without faults that began in `base`.
fn followed_partitions(classifier: &Classifier, base: &World, trial: &SearchRun, meanwhile: &[Command]) -> BTreeSet<TopicPartition> {
    let world = &trial.world;
    let sent = world.producers().flat_map(|(node, _)| world.ledger.recent_sends(*node)).map(|sent| sent.partition.clone());
    let acknowledged = trial.report().partitions.into_iter().filter(|(_, tally)| tally.acknowledged > 0).map(|(partition, _)| partition);
    let mut chosen: BTreeSet<TopicPartition> = acknowledged.filter(|partition| !is_internal(&partition.topic)).collect();
    if chosen.len() > MAX_FOLLOWED_WRITES {
        chosen.clear();
    }
    chosen.extend(traffic::writes(meanwhile).into_iter().flat_map(|(_, partitions)| partitions));
    let all = || world.user_topics().flat_map(|topic| world.partitions(topic));
    // Producers can differ in their settings, so each needs one partition of every class that it writes to.
    for (node, _) in world.producers() {
        let is_written =
            |partition: &TopicPartition| world.ledger.latest_record_of(partition, *node) != base.ledger.latest_record_of(partition, *node);
        let mut own: BTreeSet<TopicPartition> = chosen.iter().filter(|partition| is_written(partition)).cloned().collect();
        classifier.add_missing_classes(&mut own, all().filter(is_written));
        chosen.extend(own);
    }
    let at_risk = all().filter(|partition| trial.follows_readers || world.ledger.acknowledged_count(partition) > 0);
    classifier.add_missing_classes(&mut chosen, at_risk.chain(sent));
    chosen.extend(coordinator_partitions(world, &chosen, trial.follows_readers));
    chosen
}
