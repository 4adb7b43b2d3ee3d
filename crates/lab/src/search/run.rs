//! One run of a search: a copy of the cluster into which faults are injected. The run continues until the cluster has recovered, and the
//! promise is then checked.

use super::application::Application;
use super::early_acks::EarlyAcks;
use super::fault::{CandidateFault, FaultDuration, FaultKind};
use super::partitions::log_size;
use super::power_loss::{PartialLoss, ShortenedLogs};
use super::retries::Retries;
use super::timeout_races::TimeoutRaces;
use super::traffic::LateWrite;
use super::trouble::{GROUP_RECOVERY_DURATION, Trouble};
use super::{durations, traffic, unclean_race};
use crate::cluster::ZK_BROKER_LOAD_DELAY;
use crate::cluster::apply::Refusal;
use crate::cluster::trace::TraceEntry;
use crate::kafka::broker::{Broker, BrokerState};
use crate::kafka::clients::consumer::OffsetReset;
use crate::kafka::clients::producer::TransactionStatus;
use crate::kafka::fact::{Fact, FactKind};
use crate::kafka::fault::{CallPart, RequestFault};
use crate::kafka::metadata::ConfigResource;
use crate::kafka::protocol::{CallError, Request};
use crate::kafka::record::{OFFSETS_TOPIC, RecordId, TopicPartition};
use crate::kafka::zookeeper::ZOOKEEPER;
use crate::language::command::{Command, Promise, RequestSelector, When};
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND, SortedMap};
use crate::world::World;
use crate::world::account::{ClientAccounting, ClientImpactReport, Finding, ReportedClient};
use crate::world::promise::{Outcome, PromiseVerdict};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::rc::Rc;

/// The shortest time that a run waits for a cluster that does not recover.
const MIN_RECOVERY_TIMEOUT: Micros = 30 * SECOND;
/// An ack within this time shows that the faults did not affect the record. A stream that sends at least this often would soon be affected.
const PROMPT_DURATION: Micros = SECOND;
/// At another time between two heartbeats or periodic checks, a fault can make a reader wait this much longer.
const MAX_WAIT_MARGIN: Micros = 15 * SECOND;

/// A fault with its injection time and duration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Injection {
    pub(super) when: When,
    pub(super) fault: Rc<CandidateFault>,
    pub(super) lasts: FaultDuration,
    /// Some faults harm only the writes that follow a timeout: a leader that is cut off from the controller works as usual until it is
    /// fenced.
    #[serde(default)]
    pub(super) late_write: Option<LateWrite>,
    /// What the fault destroys if it is a power loss. `None` stands for everything that was not flushed.
    #[serde(default)]
    pub(super) partial_loss: Option<PartialLoss>,
}

impl Injection {
    pub(super) fn new(when: When, fault: Rc<CandidateFault>, lasts: FaultDuration) -> Injection {
        Injection { when, fault, lasts, late_write: None, partial_loss: None }
    }

    pub(super) fn has_stream(&self) -> bool {
        self.late_write.is_some_and(LateWrite::is_stream)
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
    /// The cluster has recovered, or nothing more will happen to it while its faults last.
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
    promise: Rc<Promise>,
    pub(super) application: Rc<Application>,
    account: ClientAccounting,
    /// How many of the records that the promise is checked for were there before the search began.
    checked_before: u64,
    /// Whether consumers can affect the verdict.
    pub(super) follows_readers: bool,
    pub(super) milestones: ClientMilestones,
    /// The `auto.offset.reset` that breaks the promise if a consumer applies it at the wrong moment, and how often one has applied it.
    risky_reset: Option<OffsetReset>,
    pub(super) risky_resets: u32,
    /// Whether a partition was assigned to a consumer while another one of its group still had it.
    has_had_two_owners: bool,
    /// Whether a live group member can lose its session with other timing.
    pub(super) can_lose_session: bool,
    /// When a partition of `__consumer_offsets` last got a new leader.
    coordinator_elected_at: Option<Micros>,
    /// Whether a share consumer has lost a leader, or its connection to one.
    pub(super) has_lost_share_session: bool,
    /// Whether a running leader has let a share consumer's request time out, as it does while it can't write the group's state.
    pub(super) has_stalled_share_fetch: bool,
    /// Whether a replica that lacks an acknowledged record could have been elected, and the promise depends on that.
    pub(super) has_unclean_race: bool,
    pub(super) early_acks: EarlyAcks,
    pub(super) timeout_races: TimeoutRaces,
    /// When a fault last began at the end of an idle period. Its timers expire in another order than those of an earlier start.
    pub(super) late_fault_at: Option<Micros>,
    pub(super) retries: Retries,
    pub(super) shortened_logs: ShortenedLogs,
    /// All faults so far, in the order of their injection.
    pub(super) injections: Vec<Injection>,
    /// The indices of the injections that have not ended.
    pub(super) active: Vec<usize>,
    /// The active faults that were prolonged since `changed_at`. Ending one of them later would do the same as ending it then.
    prolonged: BTreeSet<usize>,
    /// The time of the last command, or of the last fact that changed a partition, a group or a transaction.
    changed_at: Micros,
    /// How long after `changed_at` nothing more can change. `None` if the mere passing of time can break the promise.
    settling_time: Option<Micros>,
    /// The same time for a run without active faults, if the scenario has left a fault or a reassignment behind.
    initial_settling_time: Option<Micros>,
    /// How long a fault must have lasted before it can stand for all longer ones.
    pub(super) min_fault_age: Micros,
    /// Whether the run goes on only because of the initial settling time.
    is_settling: bool,
    /// The commands that were applied when the search began.
    traffic: Rc<[Command]>,
    /// The commands that the search has applied.
    pub(super) commands: Vec<(When, Command)>,
    /// The time of the last command, including those that are deferred.
    calm_at: Micros,
    /// How long the run continues after `calm_at`, at least and at most.
    min_duration: Micros,
    recovery_timeout: Micros,
    /// Whether a consumer was still removed from its group, or behind, at the end of `recovery_timeout`.
    awaits_members: bool,
    /// Whether `calm_at` has been postponed for a consumer that is too slow for its `max.poll.interval.ms`.
    has_awaited_slow_poll: bool,
    /// The trouble before the first fault.
    initial_trouble: Trouble,
    checked_at: Micros,
    /// The records that had no outcome at the last check, if the cluster was healthy then.
    awaited: Option<Vec<RecordId>>,
}

impl SearchRun {
    /// Creates a run that starts at the world's current time.
    pub(super) fn new(world: World, promise: &Promise, application: Application) -> SearchRun {
        // Consumers cannot affect whether an acknowledged record is stored. Ignoring them makes more states equal.
        let follows_readers = *promise != Promise::NothingLost;
        let longest = durations::timeouts(&world).last().copied().max(promise.limit()).unwrap_or_default();
        // A consumer notices a change with its next heartbeat, and commits what it has read only some time later.
        let consumers = world.consumers().filter(|_| follows_readers).map(|(_, consumer)| consumer.client.config());
        let min_duration = consumers.map(|config| config.auto_commit_interval.max(config.heartbeat_interval)).max().unwrap_or_default();
        SearchRun {
            promise: Rc::new(promise.clone()),
            application: Rc::new(application),
            account: ClientAccounting::begin(&world),
            checked_before: 0,
            follows_readers,
            milestones: ClientMilestones::default(),
            risky_reset: match promise {
                Promise::ReadAll | Promise::ReadWithin(_) => Some(OffsetReset::Latest),
                Promise::ReadOnce => Some(OffsetReset::Earliest),
                _ => None,
            },
            risky_resets: 0,
            has_had_two_owners: false,
            can_lose_session: false,
            coordinator_elected_at: None,
            has_lost_share_session: false,
            has_stalled_share_fetch: false,
            has_unclean_race: false,
            early_acks: EarlyAcks::default(),
            timeout_races: TimeoutRaces::default(),
            late_fault_at: None,
            retries: Retries::default(),
            shortened_logs: ShortenedLogs::default(),
            injections: Vec::new(),
            active: Vec::new(),
            prolonged: BTreeSet::new(),
            changed_at: world.now,
            settling_time: promise.limit().is_none().then(|| durations::settling_time(&world)),
            initial_settling_time: (!is_at_rest(&world, follows_readers)).then(|| durations::settling_time(&world)),
            min_fault_age: 0,
            is_settling: false,
            traffic: Rc::new([]),
            commands: Vec::new(),
            calm_at: world.deferred_times().max().unwrap_or(world.now),
            min_duration,
            recovery_timeout: durations::outlasting(longest).max(MIN_RECOVERY_TIMEOUT),
            awaits_members: false,
            has_awaited_slow_poll: false,
            initial_trouble: Trouble::count(&world, follows_readers),
            checked_at: world.now,
            awaited: None,
            world,
        }
    }

    /// Lets the run continue the accounting of its scenario, so that it sees the harm that begins there and ends in the search.
    pub(super) fn continue_account(&mut self, earlier: ClientAccounting, checked: u64) {
        (self.account, self.checked_before) = (earlier, checked);
    }

    /// Lets the run wait for all consumers that have a position at the end of `trial`, also for those that are only starting now.
    pub(super) fn await_consumers_of(&mut self, trial: &SearchRun) {
        let idle = &mut self.initial_trouble.idle_consumers;
        *idle = Trouble::count(&trial.world, self.follows_readers).idle_consumers.min(*idle);
    }

    /// A copy of the run that counts only what happens from now on.
    pub(super) fn with_new_account(&self) -> SearchRun {
        SearchRun { account: ClientAccounting::begin(&self.world), checked_before: 0, ..self.clone() }
    }

    /// Applies the `meanwhile` commands. If one is refused, returns its index and the reason.
    pub(super) fn apply_traffic(&mut self, meanwhile: &[Command]) -> Result<(), (usize, Refusal)> {
        self.traffic = meanwhile.into();
        if meanwhile.iter().any(Command::is_fault) {
            self.initial_settling_time = Some(durations::settling_time(&self.world));
        }
        meanwhile.iter().enumerate().try_for_each(|(index, command)| self.apply(command).map_err(|refusal| (index, refusal)))
    }

    fn apply(&mut self, command: &Command) -> Result<(), Refusal> {
        let when = self.world.when();
        self.world.apply(command)?;
        self.commands.push((when, command.clone()));
        self.collect_facts();
        self.calm_at = self.world.deferred_times().fold(self.calm_at.max(when.at), Micros::max);
        (self.checked_at, self.awaited, self.is_settling) = (when.at, None, false);
        self.on_change();
        Ok(())
    }

    fn on_change(&mut self) {
        self.changed_at = self.world.now;
        self.prolonged.clear();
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

    /// Drains the world's new facts, passes them to the account, and returns them.
    fn collect_facts(&mut self) -> Vec<TraceEntry> {
        let facts = self.world.drain_facts();
        self.account.on_facts(&self.world, &facts);
        for entry in &facts {
            self.risky_resets += u32::from(self.is_risky_reset(entry));
            self.has_had_two_owners |= self.is_second_owner(&entry.fact);
            self.can_lose_session |= self.is_session_at_risk(entry) || self.is_late_resignation(entry);
            self.has_lost_share_session |= self.ends_share_session(entry);
            self.has_stalled_share_fetch |= self.is_stalled_share_fetch(entry);
            self.has_unclean_race |= unclean_race::can_break(&self.promise) && unclean_race::shows_in(&self.world, &entry.fact);
            if self.promise.is_about_loss() && !self.injections.is_empty() {
                self.early_acks.on_fact(&self.world, &entry.fact);
            }
            self.retries.on_fact(&self.world, entry);
            self.shortened_logs.on_fact(entry);
            match &entry.fact {
                Fact::LeaderElected { partition, .. } if *partition.topic == *OFFSETS_TOPIC => self.coordinator_elected_at = Some(entry.at),
                Fact::OffsetsCommitted { group, offsets, .. } if self.follows_readers => {
                    for (partition, offset) in offsets {
                        self.milestones.committed.insert((group.clone(), partition.clone()), *offset);
                    }
                }
                fact if is_transaction_milestone(fact) || (self.follows_readers && is_group_milestone(fact)) => {
                    *self.milestones.counts.entry((entry.node, fact.into())).or_default() += 1;
                    self.on_change();
                }
                Fact::RecordAcknowledged { sent_at, .. } if entry.at - sent_at > PROMPT_DURATION => self.on_change(),
                Fact::RecordFailed { .. } => self.on_change(),
                fact if is_partition_change(fact) => self.on_change(),
                _ => {}
            }
        }
        facts
    }

    fn is_second_owner(&self, fact: &Fact) -> bool {
        let Fact::PartitionsAssigned { group, partitions, .. } = fact else { return false };
        let members = || self.world.consumers().filter(|(member, of)| of.group.as_ref() == Some(group) && self.world.is_up(**member));
        let owners = |partition| members().filter(|(_, of)| of.client.positions().any(|(owned, _)| owned == partition)).count();
        partitions.iter().any(|partition| owners(partition) > 1)
    }

    /// A member that looks for its coordinator may ask the silent broker (`NetworkClient.leastLoadedNode`), and then wait for as long as
    /// `request.timeout.ms`.
    fn is_session_at_risk(&self, TraceEntry { node, fact, .. }: &TraceEntry) -> bool {
        let world = &self.world;
        let affected = match fact {
            Fact::ConnectionLost { why: CallError::TimedOut, .. } => world.consumer(*node),
            Fact::MemberLeft { member, expired: true, .. } => {
                world.consumers().find(|(node, of)| world.is_up(**node) && of.client.member_id().as_ref() == Some(member)).map(|(_, of)| of)
            }
            _ => None,
        };
        affected.filter(|consumer| consumer.group.is_some()).is_some_and(|member| {
            let config = member.client.config();
            durations::session_timeouts(world, config, member.group.as_ref())
                .iter()
                .any(|session| *session <= config.client.request_timeout)
        })
    }

    /// A former coordinator answers heartbeats until it learns of its successor, where the member's session runs out meanwhile. TCP's
    /// retransmissions can almost double that time.
    fn is_late_resignation(&self, TraceEntry { node, fact, at, .. }: &TraceEntry) -> bool {
        let (Fact::BecameFollower { partition, .. }, Some(elected_at)) = (fact, self.coordinator_elected_at) else { return false };
        let world = &self.world;
        let mut members = world.consumers().filter(|(id, of)| world.is_up(**id) && of.client.member_id().is_some()).map(|(_, of)| of);
        members.any(|of| {
            of.client.membership().is_some_and(|membership| membership.coordinator == Some(*node))
                && of.group.as_ref().and_then(|group| world.coordinator_partition(OFFSETS_TOPIC, group)).as_ref() == Some(partition)
                && durations::session_timeouts(world, of.client.config(), of.group.as_ref())
                    .iter()
                    .any(|session| at - elected_at > session / 2)
        })
    }

    /// A leader keeps acquired records only in memory, and releases them when the consumer disconnects (KIP-932).
    fn ends_share_session(&self, TraceEntry { node, fact, .. }: &TraceEntry) -> bool {
        let world = &self.world;
        let running = world.share_consumers().filter(|(member, _)| world.is_up(**member));
        let mut assigned = running.flat_map(|(member, of)| of.client.assignment().iter().map(move |partition| (member, partition)));
        match fact {
            Fact::LeaderElected { partition, .. } => assigned.any(|(_, other)| other == partition),
            Fact::ConnectionLost { to, .. } => assigned.any(|(member, partition)| member == node && world.leader(partition) == Some(to.0)),
            _ => false,
        }
    }

    fn is_stalled_share_fetch(&self, entry: &TraceEntry) -> bool {
        let Fact::ConnectionLost { to, why: CallError::TimedOut } = entry.fact else { return false };
        self.ends_share_session(entry)
            && self.active_faults().all(|active| !active.fault.nodes.contains(&entry.node))
            && self.world.is_running(to.0)
    }

    fn is_risky_reset(&self, TraceEntry { node, fact, .. }: &TraceEntry) -> bool {
        if let Fact::SharePositionLoaded { group, is_reset: true, .. } = fact {
            let group = ConfigResource::Group(group.clone());
            let reset = self.world.brokers.get(&node.0).and_then(|broker| broker.image.config(&group, "share.auto.offset.reset"));
            return self.risky_reset == Some(OffsetReset::Latest) && reset.is_none_or(|reset| reset == "latest");
        }
        let (Fact::PositionReset { partition, offset }, world) = (fact, &self.world) else { return false };
        let reset = world.consumer(*node).map(|consumer| consumer.client.config().auto_offset_reset);
        // A consumer also resets its position to the offset at which the log was truncated.
        let is_start = || world.brokers.values().filter_map(|broker| broker.log(partition)).any(|log| log.start_offset() == *offset);
        reset.is_some() && reset == self.risky_reset && (reset == Some(OffsetReset::Latest) || is_start())
    }

    /// Runs the simulation up to `when`. Faults that are due by then end.
    pub(super) fn run_until(&mut self, when: When) {
        while let Some((at, index)) = self.next_end().filter(|(at, _)| *at <= when.at) {
            self.step_to(When { at, steps: None });
            self.end_fault(index);
        }
        self.step_to(when);
    }

    fn step_to(&mut self, when: When) {
        while self.world.is_due_before(when) {
            self.world.step();
            self.finish_step();
        }
        self.world.idle_to(when.at);
    }

    /// Starts a fault now. Returns `false` if that is not possible, such as killing a broker that is already down.
    pub(super) fn inject(&mut self, fault: &Rc<CandidateFault>, lasts: FaultDuration, late_write: Option<LateWrite>) -> bool {
        let when = self.world.when();
        if self.active_faults().any(|active| active.fault == *fault) {
            return false;
        }
        if *self.promise == Promise::StoredOnce && fault.kind >= FaultKind::Kill {
            self.lose_unsent_acks(&fault.nodes);
        }
        if *self.promise == Promise::ReadOnce && fault.kind == FaultKind::Kill {
            self.lose_unsent_share_acks(&fault.nodes);
        }
        if let (FaultKind::Stop, [node]) = (fault.kind, &fault.nodes[..]) {
            self.application.confirmation(&self.world, *node).iter().for_each(|before_close| _ = self.apply(before_close));
        }
        if fault.kind == FaultKind::PowerLoss {
            self.shortened_logs.before_power_loss(&self.world, fault, &self.promise);
        }
        // A rack also fails if some of its nodes are down already.
        if fault.begin.iter().filter(|one| self.apply(one).is_ok()).count() == 0 {
            return false;
        }
        self.timeout_races.on_fault(&self.world, fault);
        self.active.extend((!fault.is_recovery()).then_some(self.injections.len()));
        let lasts = if fault.is_recovery() { FaultDuration::Forever } else { lasts };
        self.injections.push(Injection { late_write, ..Injection::new(when, fault.clone(), lasts) });
        let writes = late_write.map(|late_write| late_write.commands(&self.world, &self.promise, &self.traffic));
        writes.iter().flatten().for_each(|command| _ = self.apply(command));
        true
    }

    /// Loses the produce responses that `brokers` have created in this very instant. A real broker can crash between an append and its
    /// response (`RequestChannel.sendResponse` only queues it), but a simulated one does both in one step.
    fn lose_unsent_acks(&mut self, brokers: &[NodeId]) {
        let world = &self.world;
        let acks = world.messages().filter(|(_, request, response)| matches!(request, Request::Produce { .. }) && response.is_some());
        let unsent = acks.map(|(flight, ..)| flight).filter(|flight| flight.sent_at == world.now && brokers.contains(&flight.from));
        self.lose(CallPart::Response, unsent.map(|flight| (flight.to, flight.from)).collect());
    }

    /// Loses the requests that share consumers among `nodes` have sent in this very instant. A real one can crash between a poll and its
    /// acknowledgement, but a simulated one does both in one step.
    fn lose_unsent_share_acks(&mut self, nodes: &[NodeId]) {
        let world = &self.world;
        let is_share_consumer = |node| nodes.contains(&node) && world.share_consumers().any(|(other, _)| *other == node);
        let unsent =
            world.messages().map(|(flight, ..)| flight).filter(|flight| flight.sent_at == world.now && is_share_consumer(flight.from));
        self.lose(CallPart::Request, unsent.map(|flight| (flight.from, flight.to)).collect());
    }

    /// Loses a part of the oldest call between each client and server.
    fn lose(&mut self, part: CallPart, calls: BTreeSet<(NodeId, NodeId)>) {
        for (client, server) in calls {
            let call = RequestSelector { client: self.world.node_name(client), server: self.world.node_name(server), nth: 1 };
            _ = self.apply(&Command::Fault { fault: RequestFault::Lose(part), call: Some(call) });
        }
    }

    /// Whether a fault that begins now may have a late write. A run has at most one, and it is needed only once the traffic is over.
    pub(super) fn can_write_late(&self) -> bool {
        let world = &self.world;
        let mut transactions =
            world.producers().filter(|(node, _)| world.is_up(**node)).filter_map(|(_, of)| of.client.transaction_manager());
        self.injections.iter().all(|injection| injection.late_write.is_none())
            && (traffic::has_stream(world) || unanswered(world).is_empty())
            && transactions.all(|of| of.status == TransactionStatus::Ready)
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
        if self.promise.is_about_loss() {
            self.early_acks.before_fault_ends(&self.world, &self.injections[index]);
        }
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

    /// Lets a fault that is due go on until it has lasted `longer`.
    pub(super) fn prolong_fault(&mut self, index: usize, longer: FaultDuration) {
        self.injections[index].lasts = longer;
        if self.world.now >= self.calm_at {
            self.prolonged.insert(index);
        }
    }

    pub(super) fn active_faults(&self) -> impl Iterator<Item = &Injection> {
        self.active.iter().map(|index| &self.injections[*index])
    }

    /// The time and the index of the fault that is due next.
    pub(super) fn next_end(&self) -> Option<(Micros, usize)> {
        self.active.iter().filter_map(|index| Some((self.injections[*index].ends_at()?, *index))).min()
    }

    /// Runs at most `steps` steps, calling `watch` after each with the facts that it emitted. Returns `None` if the run can go on.
    pub(super) fn advance(&mut self, steps: usize, mut watch: impl FnMut(&SearchRun, &[TraceEntry])) -> Option<Halt> {
        let next_end = self.next_end();
        for _ in 0..steps {
            let until = next_end.map_or(Micros::MAX, |(at, _)| at).min(self.checked_at + SECOND).max(self.world.now);
            if self.world.step_until(until) {
                let facts = self.finish_step();
                watch(self, &facts);
                continue;
            }
            self.checked_at = until;
            self.await_slow_poll();
            match next_end {
                Some((at, index)) if at <= until => return Some(Halt::FaultIsDue(index)),
                _ if self.has_settled() => return Some(Halt::Over),
                None if self.has_recovered() => return Some(Halt::Over),
                _ => {}
            }
        }
        None
    }

    /// Like `advance`, but ends each fault when it is due. Returns `true` once the run is over.
    pub(super) fn advance_as_scheduled(&mut self, steps: usize) -> bool {
        let halt = self.advance(steps, |_, _| {});
        if let Some(Halt::FaultIsDue(index)) = halt {
            self.end_fault(index);
        }
        halt == Some(Halt::Over)
    }

    /// What becomes of a run that is over if its faults end after all.
    pub(super) fn with_faults_ended(&self) -> SearchRun {
        let mut run = self.clone();
        self.active.iter().for_each(|index| run.end_fault(*index));
        while !run.advance_as_scheduled(usize::MAX) {}
        run
    }

    /// What becomes of the world without faults and traffic, once its groups have had the time to form.
    pub(super) fn world_at_rest(&self) -> World {
        let mut run = self.with_new_account();
        run.finish_with_changes();
        run.step_to(When { at: run.world.now + durations::settling_time(&run.world), steps: None });
        run.world
    }

    /// Runs a run without faults to its end. Returns the times at which the scenario still changed the cluster, with a waiting line or with
    /// the effect of an earlier one.
    pub(super) fn finish_with_changes(&mut self) -> Vec<Micros> {
        let count_lines = |world: &World| world.deferred_lines().filter(|line| !traffic::is_repeatable(line)).count();
        let mut lines = count_lines(&self.world);
        let can_change = lines > 0 || self.initial_settling_time.is_some();
        let mut changes = Vec::from_iter(has_stuck_follower(&self.world).then_some(self.world.now));
        let is_change = |entry: &TraceEntry| is_partition_change(&entry.fact) || entry.fact.kind() == FactKind::Fault;
        let mut watch = |run: &SearchRun, facts: &[TraceEntry]| {
            let has_fired = std::mem::replace(&mut lines, count_lines(&run.world)) != lines;
            changes.extend((has_fired || (can_change && facts.iter().any(is_change))).then_some(run.world.now));
        };
        while self.advance(usize::MAX, &mut watch).is_none() {}
        changes
    }

    /// Whether the active faults have done all that they can do, and ending them would show nothing new.
    fn has_settled(&self) -> bool {
        let world = &self.world;
        let is_starting_or_stopping = |(id, broker): (&i32, &Broker)| world.is_up(NodeId(*id)) && broker.state != BrokerState::Running;
        // A slow stream may not have met the faults yet.
        let mut streams = world.producers().filter_map(|(_, producer)| producer.rate.as_ref());
        self.settling_time.is_some_and(|time| world.now >= self.changed_at.max(self.calm_at) + time)
            && !self.active.is_empty()
            && self.active_faults().all(|active| world.now - active.when.at > self.min_fault_age)
            && self.active.iter().all(|index| self.prolonged.contains(index) || self.injections[*index].lasts == FaultDuration::Forever)
            && !self.account.has_waited_since(world.now - PROMPT_DURATION)
            && streams.all(|stream| stream.rate.per <= PROMPT_DURATION * Micros::from(stream.rate.count))
            && !world.brokers.iter().any(is_starting_or_stopping)
            && !self.has_removed_members()
    }

    /// Whether a consumer has yet to notice that it was removed from its group.
    fn has_removed_members(&self) -> bool {
        self.follows_readers && Trouble::count(&self.world, true).removed_members > self.initial_trouble.removed_members
    }

    /// Whether the run can end, because the cluster has recovered or the recovery timeout has passed. A recovered cluster has been as
    /// healthy as before the first fault for a second, and the records that were under way by then have an outcome.
    fn has_recovered(&mut self) -> bool {
        // The run without faults has to show whether Kafka accepts the scenario's waiting lines.
        if self.injections.is_empty() && self.world.has_admin_calls() && self.world.now - self.calm_at <= self.recovery_timeout {
            return false;
        }
        let since_calm = self.world.now - self.calm_at;
        if since_calm < self.min_duration.max(self.timeout_race().unwrap_or(0)) || !self.active.is_empty() {
            self.awaits_members |= since_calm >= self.recovery_timeout && self.has_removed_members();
            return since_calm >= self.recovery_timeout + if self.awaits_members { GROUP_RECOVERY_DURATION } else { 0 };
        }
        let trouble = Trouble::count(&self.world, self.follows_readers);
        let is_healthy = !trouble.exceeds(&self.initial_trouble);
        let has_unread = self.follows_readers && self.has_unread();
        // A promise about a time is broken by the end of the recovery timeout.
        self.awaits_members |= since_calm >= self.recovery_timeout
            && (trouble.removed_members > self.initial_trouble.removed_members || (has_unread && self.settling_time.is_some()));
        let timeout = self.recovery_timeout + if self.awaits_members { GROUP_RECOVERY_DURATION } else { 0 };
        let open = unanswered(&self.world);
        let is_answered = self.awaited.as_ref().is_some_and(|awaited| !awaited.iter().any(|record| open.contains(record)));
        self.awaited = is_healthy.then_some(open);
        let has_recovered = is_healthy && is_answered && !has_unread;
        self.is_settling |= has_recovered;
        let is_settled = |time| self.world.now >= self.changed_at + time && self.world.reassigning_partitions().next().is_none();
        (has_recovered && self.initial_settling_time.is_none_or(is_settled) && !self.has_wait_without_fault()) || since_calm >= timeout
    }

    /// Whether the scenario has left a wait behind that may exceed the promised time. If the run ended before that, any fault that makes
    /// the run longer would get the blame.
    fn has_wait_without_fault(&self) -> bool {
        let is_wait = |doubt| matches!(doubt, Finding::StillOffline | Finding::PendingWrites | Finding::PendingReads);
        self.injections.is_empty() && self.promise.limit().is_some() && self.verdict().finding.is_some_and(is_wait)
    }

    /// Whether a running consumer, or a group with one, has records to read.
    fn has_unread(&self) -> bool {
        let running = || self.world.clients.iter().filter(|(node, _)| self.world.is_up(**node));
        let is_running = |reader: &ReportedClient| match reader {
            ReportedClient::Group(group) => running().any(|(_, client)| client.group() == Some(group)),
            ReportedClient::Consumer(node) | ReportedClient::Producer(node) => self.world.is_up(*node),
        };
        self.account.waiting_readers().any(is_running)
            || self.account.unstarted_consumers(&self.world).iter().any(|(client, _)| is_running(client))
    }

    /// Lets the run go on until a consumer has processed records that take it longer than `max.poll.interval.ms`, or until one that has
    /// stopped polling leaves its group. It does so only once, because the consumer may then get the same records for ever.
    fn await_slow_poll(&mut self) {
        let consumers = self.world.consumers().filter(|_| self.follows_readers && !self.has_awaited_slow_poll).map(|(_, of)| &of.client);
        let ends = consumers.filter_map(|client| match (client.max_poll_deadline()?, client.busy_until()) {
            (deadline, Some(until)) => (deadline < until).then_some(until),
            (deadline, None) => (deadline - self.world.now <= durations::MAX_TIMEOUT).then_some(deadline),
        });
        if let Some(until) = ends.max() {
            (self.calm_at, self.has_awaited_slow_poll) = (self.calm_at.max(until), true);
        }
    }

    /// Whether the last step is worth a fault of its own. While a run only waits for the scenario's faults to take effect, further records
    /// of a stream add nothing.
    pub(super) fn is_eventful(&self) -> bool {
        !self.is_settling || self.changed_at == self.world.now
    }

    /// How long after the end of this run's faults chance can still decide whether a timeout expires.
    pub(super) fn timeout_race(&self) -> Option<Micros> {
        self.timeout_races.open_for(&self.world, &self.injections)
    }

    /// Whether the search has wiped disks at once that [cause an election race](causes_election_race).
    pub(super) fn has_election_race(&self) -> bool {
        let wipes = || self.injections.iter().filter(|injection| injection.fault.kind == FaultKind::LoseDisk);
        wipes().any(|latest| {
            let is_concurrent = |other: &&Injection| other.when.at <= latest.when.at && other.ends_at() >= Some(latest.when.at);
            causes_election_race(&self.world, wipes().filter(is_concurrent).flat_map(|injection| &injection.fault.nodes).copied())
        })
    }

    /// A partition that consumers read, and that was offline for longer than `limit`.
    pub(super) fn long_outage(&self, limit: Micros) -> Option<TopicPartition> {
        let mut read = self.report().partitions.into_iter().filter(|(_, tally)| tally.read > 0).map(|(partition, _)| partition);
        read.find(|partition| self.account.longest_outage(partition, self.world.now) > limit)
    }

    /// Whether a transactional producer has waited for longer than its `transaction.timeout.ms`. Its coordinator checks that only every
    /// ten seconds.
    pub(super) fn has_exceeded_transaction_timeout(&self) -> bool {
        let mut transactional = self.world.producers().filter(|(_, of)| of.client.config().transactional_id.is_some());
        transactional.any(|(node, of)| {
            let report = self.report();
            let ack_wait =
                report.client(&ReportedClient::Producer(*node)).and_then(|tally| Some(tally.longest_ack_wait.as_ref()?.duration()));
            ack_wait.unwrap_or(0).max(report.findings.longest(Finding::CommitDelay)) > of.client.config().transaction_timeout
        })
    }

    /// The name of a retention setting that a reader's wait has come close to, if its expiry would break the promise. Brokers check
    /// retention only every few minutes, so the run may have fallen between two checks.
    pub(super) fn exceeded_retention(&self) -> Option<&'static str> {
        let (world, risky_reset) = (&self.world, self.risky_reset?);
        let can_reset = world.consumers().any(|(_, of)| of.group.is_some() && of.client.config().auto_offset_reset == risky_reset);
        self.report().partitions.iter().find_map(|(partition, tally)| {
            let wait = tally.unread.as_ref()?.duration();
            let margin = if self.injections.is_empty() { 0 } else { (wait / 2).min(MAX_WAIT_MARGIN) };
            let wait_ms = (wait + margin) / MILLISECOND;
            let deletes = |broker: &Broker| {
                let (log, config) = (broker.log(partition)?, world.log_config(broker, &partition.topic));
                let is_too_large = wait > PROMPT_DURATION && config.retention_bytes() >= 0 && config.retention_bytes() < log_size(log);
                config.retention_ms().filter(|ms| *ms < wait_ms).map(|_| "retention.ms").or(is_too_large.then_some("retention.bytes"))
            };
            let forgets = |broker: &Broker| broker.settings.groups.offsets_retention_minutes * 60_000 < wait_ms;
            let of_records = world.brokers.values().find_map(deletes).filter(|_| *self.promise != Promise::ReadOnce);
            of_records.or((can_reset && world.brokers.values().any(forgets)).then_some("offsets.retention.minutes"))
        })
    }

    /// Whether an internal topic has lost records in a run for `effect-once`. A pipeline can then process its input again.
    pub(super) fn may_repeat_input(&self) -> bool {
        *self.promise == Promise::EffectOnce && self.account.has_lost_coordinator_state()
    }

    /// Whether two consumers of a group have had the same partition, or could have. A coordinator that has lost a group gives all of its
    /// partitions to the first member that joins again, while the others go on reading.
    pub(super) fn may_have_two_owners(&self) -> bool {
        let mut groups = self.world.consumers().filter(|(node, _)| self.world.is_up(**node)).filter_map(|(_, of)| of.group.as_ref());
        let mut known = BTreeSet::new();
        self.has_had_two_owners || (self.account.has_lost_coordinator_state() && groups.any(|group| !known.insert(group)))
    }

    /// What the clients have experienced since the accounting began.
    pub(super) fn report(&self) -> ClientImpactReport {
        self.account.report(&self.world)
    }

    pub(super) fn is_broken(&self) -> bool {
        self.verdict().outcome == Outcome::Broken
    }

    pub(super) fn verdict(&self) -> PromiseVerdict {
        let verdict = self.promise.evaluate(&self.report(), &self.world);
        let is_idle = verdict.outcome == Outcome::Kept && verdict.records <= self.checked_before;
        PromiseVerdict { outcome: if is_idle { Outcome::NotTested } else { verdict.outcome }, ..verdict }
    }
}

/// Whether the `wiped` nodes include most controllers, but not all. Chance then decides whether they elect one of themselves before they
/// hear of a controller that still has the metadata.
pub(super) fn causes_election_race(world: &World, wiped: impl Iterator<Item = NodeId>) -> bool {
    let wiped: BTreeSet<NodeId> = wiped.map(|node| world.combined_controller(node).unwrap_or(node)).collect();
    let count = wiped.iter().filter(|node| world.controllers.contains_key(&node.0)).count();
    count * 2 > world.controllers.len() && count < world.controllers.len()
}

/// Whether the cluster stays as it is unless a fault is injected.
fn is_at_rest(world: &World, follows_readers: bool) -> bool {
    let mut servers = world.brokers.keys().chain(world.controllers.keys()).map(|id| NodeId(*id));
    world.degradation() == 0
        && world.deferred_lines().all(traffic::is_repeatable)
        && (world.zookeeper.is_none() || world.is_running(ZOOKEEPER.0))
        && world.network.changed_links().next().is_none()
        && world.disturbed_links.values().all(|until| *until <= world.now)
        && world.reassigning_partitions().next().is_none()
        && servers.all(|node| !world.is_paused(node))
        && !has_stuck_follower(world)
        && !(follows_readers && world.clients.iter().any(|(node, client)| client.group().is_some() && !world.is_running(node.0)))
}

/// Whether a follower has stopped fetching. It may still get the response to its last fetch, and stay in the ISR until the next write.
fn has_stuck_follower(world: &World) -> bool {
    world.brokers.values().any(|broker| broker.replicas.values().any(|replica| replica.fetch_failed))
}

fn is_partition_change(fact: &Fact) -> bool {
    use Fact::{
        BecameFollower, BecameLeader, BrokerFenced, BrokerUnfenced, ControllerActivated, ControllerElected, IsrChanged, LeaderElected,
    };
    matches!(fact, LeaderElected { .. } | IsrChanged { .. } | BecameLeader { .. } | BecameFollower { .. } | Fact::Truncated { .. })
        || matches!(fact, BrokerFenced { .. } | BrokerUnfenced { .. } | ControllerActivated { .. } | ControllerElected { .. })
        || matches!(fact, Fact::SessionEnded { .. } | Fact::Stopped)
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

fn unanswered(world: &World) -> Vec<RecordId> {
    let running = world.producers().filter(|(node, _)| world.is_up(**node));
    running.flat_map(|(node, _)| world.ledger.recent_sends(*node)).filter(|sent| !sent.is_complete()).map(|sent| sent.record).collect()
}
