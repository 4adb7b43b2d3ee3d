//! One run of a search: a copy of the cluster into which faults are injected, and the record of what its clients saw.

use super::application::Application;
use super::fault::{CandidateFault, FaultDuration, FaultKind};
use super::{durations, traffic};
use crate::cluster::ZK_BROKER_LOAD_DELAY;
use crate::cluster::apply::Refusal;
use crate::cluster::trace::TraceEntry;
use crate::judge::{self, Gap, Judgement, Outcome, Recorder, Settled, Verdict};
use crate::kafka::fact::Fact;
use crate::kafka::fault::{CallPart, RequestFault};
use crate::kafka::protocol::Request;
use crate::kafka::record::TopicPartition;
use crate::lab::runner::ScenarioResult;
use crate::language::command::{Command, Promise, RequestSelector, When};
use crate::scenario::script;
use crate::sim::rng::Rng;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND, SortedMap};
use crate::world::World;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt::Write;
use std::rc::Rc;

/// How long the cluster gets to carry out a change, such as a reassignment.
const MAX_CHANGE_DURATION: Micros = 60 * SECOND;

/// A fault with its injection time and duration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Injection {
    pub(super) when: When,
    pub(super) fault: Rc<CandidateFault>,
    pub(super) lasts: FaultDuration,
    /// How long after the fault the traffic comes again. Some faults harm only the writes that follow a timeout: a leader that is cut off
    /// from the controller works as usual until it is fenced.
    pub(super) late_write: Option<Micros>,
    /// For a power loss, the seed that decides how much of each log survives. Without one, all that was not flushed is lost.
    pub(super) partial_loss: Option<u32>,
}

impl Injection {
    pub(super) fn new(when: When, fault: Rc<CandidateFault>, lasts: FaultDuration) -> Injection {
        Injection { when, fault, lasts, late_write: None, partial_loss: None }
    }

    pub(super) fn ends_at(&self) -> Option<Micros> {
        Some(self.when.at + self.lasts.finite()?)
    }
}

/// Why a run does not continue by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Halt {
    /// The injection with this index has lasted its time. It must be ended or prolonged.
    FaultIsDue(usize),
    /// The run can be settled and judged.
    Over,
}

/// The changes of groups and transactions so far. No log of a user's topic shows them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct ClientMilestones {
    /// How often each node has reported each kind of fact.
    counts: SortedMap<(NodeId, &'static str), u32>,
    committed: SortedMap<(Rc<str>, TopicPartition), i64>,
}

#[derive(Clone, Debug)]
pub(super) struct SearchRun {
    pub(super) world: World,
    pub(super) recorder: Recorder,
    pub(super) promise: Rc<Promise>,
    pub(super) application: Rc<Application>,
    pub(super) milestones: ClientMilestones,
    /// When a fault last began at the end of an idle period. Its timers expire in another order than those of an earlier start.
    pub(super) late_fault_at: Option<Micros>,
    /// All faults so far, in the order of their injection.
    pub(super) injections: Vec<Injection>,
    /// The indices of the injections that have not ended.
    active: Vec<usize>,
    /// The commands that were applied when the search began.
    traffic: Rc<[Command]>,
    /// The commands that the search has applied.
    commands: Vec<(When, Command)>,
    /// The time of the last command, including those that are deferred.
    pub(super) calm_at: Micros,
    /// How long the run continues after `calm_at`.
    tail: Micros,
    /// The run does not end before this time.
    min_end_at: Micros,
}

/// The recorder of a run that continues a scenario. It knows the scenario's history, unless that has harm or gaps of its own.
pub(super) fn continued_recorder(ScenarioResult { world, facts, .. }: &ScenarioResult, promise: &Promise) -> Recorder {
    let mut whole = Recorder::default();
    whole.on_facts(world, facts);
    let Verdict { outcome, gap, .. } = Judgement::new(&whole, world).verdict(promise);
    let is_clean = outcome == Outcome::Kept || matches!(gap, Some(Gap::NothingToCheck | Gap::Unfinished));
    if is_clean && world.outside_clients().next().is_none() { whole } else { Recorder::begin(world) }
}

/// Returns `scenario` with further commands, and with its end at `end`.
pub(super) fn continued_scenario(scenario: &str, commands: impl IntoIterator<Item = (When, Command)>, end: Micros) -> String {
    let mut text = script::for_appending(scenario);
    // Writing into a String cannot fail.
    commands.into_iter().for_each(|(when, command)| _ = writeln!(text, "{when} {command}"));
    _ = writeln!(text, "{}", When { at: end, steps: None });
    text
}

impl SearchRun {
    /// Creates a run that starts at the world's current time.
    pub(super) fn new(world: World, recorder: Recorder, promise: &Promise, application: Application) -> SearchRun {
        SearchRun {
            recorder,
            promise: Rc::new(promise.clone()),
            application: Rc::new(application),
            milestones: ClientMilestones::default(),
            late_fault_at: None,
            injections: Vec::new(),
            active: Vec::new(),
            traffic: Rc::new([]),
            commands: Vec::new(),
            calm_at: world.deferred_times().fold(world.now, Micros::max),
            tail: 0,
            min_end_at: world.now,
            world,
        }
    }

    /// Whether consumers can affect the verdict. Ignoring them makes more states equal.
    pub(super) fn follows_readers(&self) -> bool {
        *self.promise != Promise::NothingLost
    }

    /// Applies changes of the cluster, and runs until they have had their effect. Those that are refused are left out.
    pub(super) fn change_cluster(&mut self, commands: &[Command]) {
        let (degradation, pending) = (self.world.degradation(), self.world.pending_command_count());
        let deadline = self.world.now + MAX_CHANGE_DURATION;
        commands.iter().for_each(|command| _ = self.apply(command));
        let is_busy = |world: &World| {
            world.pending_command_count() > pending || world.degradation() > degradation || world.reassigning_partitions().next().is_some()
        };
        while !commands.is_empty() && self.world.now < deadline {
            self.run_for(SECOND);
            if !is_busy(&self.world) {
                break;
            }
        }
    }

    /// Applies the `meanwhile` commands, and decides how long the run lasts. If one is refused, returns its index and the reason.
    pub(super) fn apply_traffic(&mut self, meanwhile: &[Command]) -> Result<(), (usize, Refusal)> {
        self.traffic = meanwhile.into();
        self.tail = durations::tail(&self.world, &self.promise);
        let changed_at = self.calm_at;
        meanwhile.iter().enumerate().try_for_each(|(index, command)| self.apply(command).map_err(|refusal| (index, refusal)))?;
        // Settling ends all faults, so those of the scenario must have had their effect by then.
        if !is_at_rest(&self.world, self.follows_readers()) {
            self.min_end_at = changed_at + durations::settling_time(&self.world);
        }
        Ok(())
    }

    fn apply(&mut self, command: &Command) -> Result<(), Refusal> {
        let when = self.world.when();
        self.world.apply(command)?;
        self.commands.push((when, command.clone()));
        self.collect_facts();
        self.calm_at = self.world.deferred_times().fold(self.calm_at.max(when.at), Micros::max);
        Ok(())
    }

    /// Collects the facts of the last step, and lets the clients react to them. A reaction does not prolong the run.
    fn finish_step(&mut self) -> Vec<TraceEntry> {
        let facts = self.collect_facts();
        let mut reactions = Vec::from_iter(facts.iter().filter_map(|entry| self.application.reaction(&self.world, entry)));
        reactions.dedup();
        for command in reactions {
            let when = self.world.when();
            self.commands.extend(self.world.apply(&command).is_ok().then_some((when, command)));
        }
        facts
    }

    fn collect_facts(&mut self) -> Vec<TraceEntry> {
        let facts = self.world.drain_facts();
        self.recorder.on_facts(&self.world, &facts);
        for TraceEntry { node, fact, .. } in &facts {
            match fact {
                Fact::OffsetsCommitted { group, offsets, .. } if self.follows_readers() => {
                    for (partition, offset) in offsets {
                        self.milestones.committed.insert((group.clone(), partition.clone()), *offset);
                    }
                }
                fact if is_transaction_milestone(fact) || (self.follows_readers() && is_group_milestone(fact)) => {
                    *self.milestones.counts.entry((*node, fact.into())).or_default() += 1;
                }
                _ => {}
            }
        }
        facts
    }

    /// Runs the simulation up to `when`. Faults that are due by then end.
    pub(super) fn run_until(&mut self, when: When) {
        while let Some((at, index)) = self.next_end().filter(|(at, _)| *at <= when.at) {
            self.step_to(When { at, steps: None });
            self.end_fault(index);
        }
        self.step_to(when);
    }

    pub(super) fn run_for(&mut self, duration: Micros) {
        self.run_until(When { at: self.world.now + duration, steps: None });
    }

    fn step_to(&mut self, when: When) {
        while self.world.is_due_before(when) {
            self.world.step();
            self.finish_step();
        }
        self.world.idle_to(when.at);
    }

    /// Starts a fault now. Returns `false` if that is not possible, such as killing a broker that is already down.
    pub(super) fn inject(&mut self, injection: &Injection) -> bool {
        let (when, fault) = (self.world.when(), &injection.fault);
        if self.active_faults().any(|active| active.fault == *fault) {
            return false;
        }
        self.lose_unsent_messages(fault);
        if let (FaultKind::Stop, [node]) = (fault.kind, &fault.nodes[..]) {
            self.application.confirmation(&self.world, *node).iter().for_each(|before_close| _ = self.apply(before_close));
        }
        let partial =
            injection.partial_loss.map(|seed| Rc::new(fault.with_partial_loss(&self.world, &mut Rng::stream(seed.into(), "keep"))));
        let fault = partial.unwrap_or_else(|| fault.clone());
        // A rack also fails if some of its nodes are down already.
        if fault.begin.iter().filter(|command| self.apply(command).is_ok()).count() == 0 {
            return false;
        }
        self.active.extend((!fault.is_recovery()).then_some(self.injections.len()));
        let lasts = if fault.is_recovery() { FaultDuration::Forever } else { injection.lasts };
        self.injections.push(Injection { when, fault, lasts, ..injection.clone() });
        if let Some(delay) = injection.late_write {
            let writes = Rc::clone(&self.traffic);
            writes.iter().filter(|it| traffic::is_repeatable(it)).for_each(|it| _ = self.apply(&traffic::repeated(it, delay, "late")));
        }
        true
    }

    /// A real broker can crash between an append and its response (`RequestChannel.sendResponse` only queues it), and a share consumer
    /// between a poll and its acknowledgement. Simulated ones do both in one step, so a crash loses what they have sent in this instant.
    fn lose_unsent_messages(&mut self, fault: &CandidateFault) {
        let world = &self.world;
        let unsent = world.messages().filter(|(flight, ..)| flight.sent_at == world.now && fault.nodes.contains(&flight.from));
        let is_share_consumer = |node| world.share_consumers().any(|(other, _)| *other == node);
        let calls = BTreeSet::from_iter(unsent.filter_map(|(flight, request, response)| match (&*self.promise, request, response) {
            _ if fault.kind < FaultKind::Kill => None,
            (Promise::StoredOnce, Request::Produce { .. }, Some(_)) => Some((flight.to, flight.from, true)),
            (Promise::ReadOnce, ..) if is_share_consumer(flight.from) => Some((flight.from, flight.to, false)),
            _ => None,
        }));
        for (client, server, is_response) in calls {
            let call = RequestSelector { client: self.world.node_name(client), server: self.world.node_name(server), nth: 1 };
            let part = if is_response { CallPart::Response } else { CallPart::Request };
            _ = self.apply(&Command::Fault { fault: RequestFault::Lose(part), call: Some(call) });
        }
    }

    /// Whether a fault can end now. A node cannot be started while it is still shutting down.
    pub(super) fn can_end(&self, index: usize) -> bool {
        let fault = &self.injections[index].fault;
        fault.kind != FaultKind::Stop || !fault.nodes.iter().any(|node| self.world.is_up(*node))
    }

    /// Ends a fault now. Its commands may be refused because of another fault: a paused broker that was killed cannot resume.
    pub(super) fn end_fault(&mut self, index: usize) {
        self.active.retain(|active| *active != index);
        let fault = self.injections[index].fault.clone();
        let closing = fault.nodes.iter().find(|node| !self.can_end(index) && self.world.clients.contains_key(node));
        for command in &fault.end {
            let after_close =
                closing.and_then(|node| Command::parse(&format!("on Stopped from={} {command}", self.world.name(*node))).ok());
            _ = self.apply(&after_close.or_else(|| self.postponed_start(command)).unwrap_or_else(|| command.clone()));
        }
    }

    /// If `command` starts a broker that is still shutting down, or whose session ZooKeeper still holds, returns a command that starts it
    /// as early as that can succeed. A service manager would repeat the start until then. The start of a transactional producer is deferred
    /// too, because only then do its scheduled transactions wait for `initTransactions`.
    fn postponed_start(&self, command: &Command) -> Option<Command> {
        if matches!(command, Command::Producer { .. }) && command.setting("transactional.id").is_some() {
            return Some(Command::After { delay: 0, command: Rc::new(command.clone()) });
        }
        let Command::Start { node, .. } = command else { return None };
        let id: i32 = node.to_string().parse().ok()?;
        if let Some(postponed) = self.world.start_after_shutdown(command) {
            return Some(postponed);
        }
        let sessions = self.world.zookeeper.iter().flat_map(|zookeeper| &zookeeper.sessions);
        let expires_at = sessions.filter(|session| session.client.0 == id).map(|session| session.expires_at).max()?;
        let delay = ((expires_at - ZK_BROKER_LOAD_DELAY - self.world.now) / MILLISECOND + 1) * MILLISECOND;
        (delay > 0 && !self.world.is_up(NodeId(id))).then(|| Command::After { delay, command: Rc::new(command.clone()) })
    }

    pub(super) fn active_faults(&self) -> impl Iterator<Item = &Injection> {
        self.active.iter().map(|index| &self.injections[*index])
    }

    /// The time and the index of the fault that is due next.
    pub(super) fn next_end(&self) -> Option<(Micros, usize)> {
        self.active.iter().filter_map(|index| Some((self.injections[*index].ends_at()?, *index))).min()
    }

    /// Runs at most `steps` steps, and calls `watch` after each with its facts. Returns `None` if the run can go on. It is over no sooner
    /// than `min_tail` after its last command.
    pub(super) fn advance(&mut self, steps: usize, min_tail: Micros, mut watch: impl FnMut(&SearchRun, &[TraceEntry])) -> Option<Halt> {
        let (until, halt) = match self.next_end() {
            Some((at, index)) => (at, Halt::FaultIsDue(index)),
            // A fault that lasts for good outlasts every timeout before the run settles.
            None if !self.active.is_empty() => (self.min_end_at.max(self.calm_at + durations::longest(&self.world)), Halt::Over),
            None => (self.min_end_at.max(self.calm_at + self.tail.max(min_tail)), Halt::Over),
        };
        for _ in 0..steps {
            if !self.world.step_until(until.max(self.world.now)) {
                return if halt == Halt::Over && self.extend_for_slow_traffic() { None } else { Some(halt) };
            }
            let facts = self.finish_step();
            watch(self, &facts);
        }
        None
    }

    /// Lets a run without faults go on while its clients wait, for example for `linger.ms`, because faults are tried only during that run.
    fn extend_for_slow_traffic(&mut self) -> bool {
        let is_extended =
            self.injections.is_empty() && self.world.now < self.calm_at + durations::longest(&self.world) && self.judgement().is_waiting();
        if is_extended {
            self.min_end_at = self.world.now + (self.world.now - self.calm_at).clamp(SECOND, 10 * SECOND);
        }
        is_extended
    }

    /// Like `advance`, but ends each fault when it is due. Returns `true` once the run is over.
    pub(super) fn advance_as_scheduled(&mut self, steps: usize) -> bool {
        let halt = self.advance(steps, 0, |_, _| {});
        if let Some(Halt::FaultIsDue(index)) = halt {
            self.end_fault(index);
        }
        halt == Some(Halt::Over)
    }

    pub(super) fn judgement(&self) -> Judgement<'_> {
        Judgement::new(&self.recorder, &self.world)
    }

    pub(super) fn is_broken_so_far(&self) -> bool {
        self.judgement().verdict(&self.promise).outcome == Outcome::Broken
    }

    pub(super) fn settle(self) -> Settled {
        judge::settle(self.world, self.recorder, std::slice::from_ref(&*self.promise))
    }

    pub(super) fn final_verdict(self) -> Verdict {
        let promise = self.promise.clone();
        self.settle().judgement().verdict(&promise)
    }

    pub(super) fn commands(&self) -> Vec<(When, Command)> {
        self.commands.clone()
    }
}

/// Whether the cluster stays as it is unless a fault is injected.
fn is_at_rest(world: &World, follows_readers: bool) -> bool {
    let has_stuck_follower = world.brokers.values().any(|broker| broker.replicas.values().any(|replica| replica.fetch_failed));
    let has_absent_member = world.clients.iter().any(|(node, client)| client.group().is_some() && !world.is_running(node.0));
    world.degradation() == 0
        && world.deferred_lines().all(traffic::is_traffic)
        && world.servers().all(|node| world.is_running(node.0))
        && world.network.changed_links().next().is_none()
        && world.brokers.values().all(|broker| broker.disk.latency == 0)
        && world.disturbed_links.values().all(|until| *until <= world.now)
        && world.reassigning_partitions().next().is_none()
        && !(has_stuck_follower || (follows_readers && has_absent_member))
}

fn is_transaction_milestone(fact: &Fact) -> bool {
    use Fact::{TransactionCompleted, TransactionDecided, TransactionExtended, TransactionFailed};
    matches!(fact, TransactionExtended { .. } | TransactionDecided { .. } | TransactionCompleted { .. } | TransactionFailed { .. })
}

fn is_group_milestone(fact: &Fact) -> bool {
    use Fact::{
        ConsumerFailed, GroupStable, MemberJoined, MemberLeft, PartitionsAssigned, PartitionsRevoked, PositionReset, RecordsShared,
    };
    matches!(fact, MemberJoined { .. } | MemberLeft { .. } | GroupStable { .. } | PartitionsAssigned { .. } | PartitionsRevoked { .. })
        || matches!(fact, PositionReset { .. } | ConsumerFailed { .. } | RecordsShared { .. })
}
