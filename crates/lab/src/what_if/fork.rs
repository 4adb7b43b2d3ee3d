//! Measures one failure: starts the traffic, strikes at the worst instant, and runs until the traffic flows again.

use super::Failure;
use super::probes::{Coverage, Probes, is_stuck};
use crate::cluster::trace::TraceEntry;
use crate::judge::{self, ClientImpactReport, ClientWait, Harm, Judgement, Recorder, ReportedClient};
use crate::kafka::fact::{Fact, FactKind};
use crate::kafka::record::TopicPartition;
use crate::lab::Lab;
use crate::lab::diagnosis::{Cause, MIN_OUTAGE_DURATION, Waiter};
use crate::language::command::Command;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::World;

/// How long the consumers may take to find their positions.
const MAX_JOIN_DURATION: Micros = 30 * SECOND;
/// How long the traffic runs before the failure, at least and at most, so that there are records to lose.
const MIN_WARM_UP_DURATION: Micros = SECOND;
const MAX_WARM_UP_DURATION: Micros = 8 * SECOND;
/// How long the burst of writes lasts in which the failure strikes, unless it finds a record to lose earlier.
const MAX_BURST_DURATION: Micros = 40 * MILLISECOND;
/// The time in which the messages of a failed broker arrive.
const ARRIVAL_DURATION: Micros = 20 * MILLISECOND;
/// How long a permanent failure is watched. Producers give up after two minutes.
const PERMANENT_FAILURE_DURATION: Micros = 150 * SECOND;
/// How long the traffic goes on after the nodes are back, and how long a fork then waits for the last of its records.
const RECOVERY_DURATION: Micros = 5 * SECOND;
const MAX_DRAIN_DURATION: Micros = 330 * SECOND;
/// How many copies of the world are kept during a failure, to find the causes of its waits.
const SAMPLES_PER_FAILURE: Micros = 30;

/// The worst case of one kind of harm.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Finding {
    /// Microseconds for a wait, and records for a loss.
    pub amount: i64,
    /// Whether a wait had not ended when the measurement did.
    pub is_ongoing: bool,
    pub cause: Option<Cause>,
}

/// What a broker has yet to copy from the leaders.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backlog {
    pub broker: i32,
    pub bytes: i64,
    /// The time that this takes if the copy has the broker's network and disk for itself.
    pub min_duration: Micros,
}

impl Backlog {
    fn of(world: &World, id: i32) -> Option<Backlog> {
        let broker = world.brokers.get(&id)?;
        let rate = world.network.bandwidth(NodeId(id)).into_iter().chain(broker.disk.rate).min()?;
        let missing = |partition: TopicPartition| {
            let leader = world.brokers.get(&world.leader(&partition)?)?.log(&partition)?;
            Some((leader.size_bytes() - broker.log(&partition)?.size_bytes()).max(0))
        };
        let bytes = world.user_topics().flat_map(|topic| world.partitions(topic)).filter_map(missing).sum();
        Some(Backlog { broker: id, bytes, min_duration: (bytes / rate).saturating_mul(SECOND) }).filter(|backlog| backlog.min_duration > 0)
    }
}

/// What a failure costs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailureImpact {
    /// The longest time in which a producer got no ack from a partition, or no commit of a transaction.
    pub no_writes: Finding,
    /// The longest time in which a partition had no leader, or in which a reader got none of its stored records.
    pub no_reads: Finding,
    /// The records that were acknowledged, or sent with `acks=0`, and that are gone or that a reader has skipped.
    pub lost: Finding,
    /// The partitions that take no write with `acks=all` until the nodes are back, whether or not they were probed.
    pub stopped: Vec<TopicPartition>,
    /// What kept the coordinator of a group from working for most of the failure. Its members may go on reading, but can't commit.
    pub no_commits: Option<Cause>,
    /// The longest copy that a broker has before it once it is back, if its network or disk has a rate.
    pub backlog: Option<Backlog>,
    pub coverage: Coverage,
    pub report: ClientImpactReport,
    /// The commands of the fork up to the failure, each with its time.
    commands: Vec<(Micros, Command)>,
}

impl FailureImpact {
    /// The different causes, those of losses first.
    pub fn causes(&self) -> Vec<&Cause> {
        let all = Vec::from_iter([&self.lost.cause, &self.no_writes.cause, &self.no_reads.cause, &self.no_commits].into_iter().flatten());
        all.iter().enumerate().filter(|(at, cause)| !all[..*at].contains(cause)).map(|(_, cause)| *cause).collect()
    }

    /// Whether partitions were measured, nothing was lost, and each outage was a failover.
    pub fn is_routine(&self) -> bool {
        let is_explained = |wait: &Finding| !wait.is_ongoing && (wait.cause.is_some() || wait.amount < MIN_OUTAGE_DURATION);
        self.coverage.probed > 0
            && self.lost.amount == 0
            && [&self.no_writes, &self.no_reads].into_iter().all(is_explained)
            && self.causes().into_iter().all(Cause::is_routine)
    }

    /// Repeats the fork in the run that it was made of, up to the instant of the failure. Returns the index of the first command of the
    /// failure. The playhead must be at the instant of the table.
    pub fn replay(&self, lab: &mut Lab) -> usize {
        let mut first_fault = None;
        for (at, command) in &self.commands {
            if *at > lab.now() {
                lab.advance_to(*at, usize::MAX);
            }
            first_fault = first_fault.or(command.is_fault().then(|| lab.commands().len()));
            _ = lab.apply(command);
        }
        first_fault.unwrap_or(0)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// The consumers look for their positions.
    Joining,
    /// The traffic runs until a failing broker has just renewed its session, which makes the failover longest.
    WarmingUp {
        session_end: Option<Micros>,
    },
    /// The producers send a burst, so that the failure finds writes in flight.
    Bursting,
    Failing,
    /// The streams have stopped, and the clients finish their work.
    Draining,
}

/// A copy of the world in which nodes fail.
#[derive(Clone, Debug)]
pub struct Fork {
    world: World,
    failure: Failure,
    nodes: Vec<i32>,
    probes: Probes,
    phase: Phase,
    phase_start: Micros,
    /// The time at which the fork next decides whether the phase is over.
    check_at: Micros,
    commands: Vec<(Micros, Command)>,
    recorder: Option<Recorder>,
    /// The facts that can explain a loss.
    facts: Vec<TraceEntry>,
    /// Evenly spaced states since the failure.
    samples: Vec<World>,
    backlog: Option<Backlog>,
}

impl Fork {
    /// `nodes` are the brokers and dedicated controllers that fail.
    pub fn new(world: &World, failure: Failure, nodes: &[i32]) -> Fork {
        let mut fork = Fork {
            world: world.clone(),
            failure,
            nodes: nodes.to_vec(),
            probes: Probes::new(world, nodes),
            phase: Phase::Joining,
            phase_start: world.now,
            check_at: world.now + SECOND,
            commands: Vec::new(),
            recorder: None,
            facts: Vec::new(),
            samples: Vec::new(),
            backlog: None,
        };
        fork.apply(fork.probes.clients());
        fork
    }

    /// Simulates about `steps` steps. Returns the impact once it is known.
    pub fn advance(&mut self, steps: u64) -> Option<FailureImpact> {
        for _ in 0..steps {
            if self.world.step_until(self.check_at) {
                self.record();
            } else {
                // A check can cost as much as many steps.
                return self.check();
            }
        }
        None
    }

    fn apply(&mut self, commands: Vec<Command>) {
        for command in commands {
            if self.world.apply(&command).is_ok() && self.phase != Phase::Draining {
                self.commands.push((self.world.now, command));
            }
            self.record();
        }
    }

    fn record(&mut self) {
        let facts = self.world.drain_facts();
        let Some(recorder) = &mut self.recorder else { return };
        recorder.on_facts(&self.world, &facts);
        let is_kept = |entry: &TraceEntry| !matches!(entry.fact.kind(), FactKind::Records | FactKind::Detail) && !entry.fact.is_internal();
        self.facts.extend(facts.into_iter().filter(|entry| is_kept(entry) || matches!(entry.fact, Fact::MetadataLost { .. })));
    }

    fn enter(&mut self, phase: Phase, commands: Vec<Command>) {
        (self.phase, self.phase_start) = (phase, self.world.now);
        self.apply(commands);
    }

    /// Ends the phase if it is over, and sets the time of the next check.
    fn check(&mut self) -> Option<FailureImpact> {
        let (elapsed, session_end) = (self.world.now - self.phase_start, self.nodes.first().and_then(|id| self.world.session_ends_at(*id)));
        let downtime = self.failure.downtime(&self.world);
        let watched = downtime.map_or(PERMANENT_FAILURE_DURATION, |downtime| downtime + RECOVERY_DURATION);
        match self.phase {
            Phase::Joining if elapsed >= MAX_JOIN_DURATION || self.have_clients_joined() => {
                self.enter(Phase::WarmingUp { session_end }, [self.probes.streams(false), self.probes.transactions()].concat());
            }
            Phase::WarmingUp { .. } if elapsed < MIN_WARM_UP_DURATION => self.phase = Phase::WarmingUp { session_end },
            Phase::WarmingUp { session_end: known } if known != session_end || known.is_none() || elapsed >= MAX_WARM_UP_DURATION => {
                self.recorder = Some(Recorder::begin(&self.world));
                self.enter(Phase::Bursting, self.probes.streams(true));
            }
            Phase::Bursting if elapsed >= MAX_BURST_DURATION || self.would_lose_early_ack() => {
                self.enter(Phase::Failing, [self.failure.commands(&self.world, &self.nodes), self.probes.streams(false)].concat());
            }
            Phase::Failing if elapsed >= watched && downtime.is_none() => return Some(self.finish()),
            Phase::Failing if elapsed >= watched => {
                self.backlog = self.nodes.iter().filter_map(|id| Backlog::of(&self.world, *id)).max_by_key(|backlog| backlog.min_duration);
                let streams = self.world.producers().filter(|(_, producer)| producer.rate.is_some());
                let stops = streams.map(|(_, producer)| Command::RateOff { producer: producer.name.clone() });
                self.enter(Phase::Draining, stops.chain([Command::Off(None)]).collect());
            }
            Phase::Draining if elapsed >= MAX_DRAIN_DURATION || !self.is_waiting() => return Some(self.finish()),
            Phase::Failing | Phase::Draining => self.samples.push(self.world.clone()),
            _ => {}
        }
        let interval = match self.phase {
            Phase::Joining => 200 * MILLISECOND,
            Phase::WarmingUp { .. } => 50 * MILLISECOND,
            Phase::Bursting => MILLISECOND,
            Phase::Failing if self.samples.is_empty() => MIN_OUTAGE_DURATION / 2,
            Phase::Failing => watched / SAMPLES_PER_FAILURE,
            Phase::Draining => (watched / SAMPLES_PER_FAILURE).max(elapsed / 10),
        };
        self.check_at = self.world.now + interval;
        None
    }

    fn have_clients_joined(&self) -> bool {
        let world = &self.world;
        let mut consumers = world.consumers().filter(|(node, _)| world.is_up(**node));
        let mut members = world.share_consumers().filter(|(node, _)| world.is_up(**node));
        let has_group = |group: &str| world.coordinator(group).and_then(|id| world.brokers.get(&id)?.groups.group(group)).is_some();
        let is_loaded = |group: &str, partition: &TopicPartition| world.share_partition(group, partition).is_some_and(|it| it.is_loaded);
        // A group can have more members than partitions, so one member with positions is enough.
        let is_assigned = |group| world.consumers().any(|(_, other)| other.group == group && other.client.positions().next().is_some());
        world.pending_command_count() == 0
            && consumers.all(|(_, consumer)| {
                let is_known =
                    consumer.group.as_deref().is_none_or(|group| has_group(group) || !consumer.subscription.assigned().is_empty());
                is_known && is_assigned(consumer.group.clone()) && consumer.client.positions().all(|(_, it)| it.valid_offset().is_some())
            })
            && members.all(|(_, member)| member.topics.iter().flat_map(|it| world.partitions(it)).any(|it| is_loaded(&member.group, &it)))
    }

    /// Whether a failure at this instant would leave an acknowledged record on the failed brokers alone, although it has other replicas.
    fn would_lose_early_ack(&self) -> bool {
        let is_missing = |world: &World, partition: &TopicPartition| {
            let survivors = world.brokers.values().filter(|broker| !self.nodes.contains(&broker.id)).filter_map(|it| it.log(partition));
            let is_exposed = world.leader(partition).is_some_and(|leader| self.nodes.contains(&leader));
            is_exposed && survivors.clone().next().is_some() && !world.ledger.missing_in(partition, survivors).is_empty()
        };
        if self.world.producers().all(|(_, producer)| producer.client.config().acks != 1) {
            return false;
        }
        let mut trial = self.world.clone();
        Failure { duration: None, ..self.failure }.commands(&self.world, &self.nodes).iter().for_each(|fault| _ = trial.apply(fault));
        trial.advance_to(trial.now + ARRIVAL_DURATION);
        self.probes.partitions.iter().any(|partition| is_missing(&trial, partition))
    }

    fn report(&self) -> ClientImpactReport {
        self.recorder.as_ref().map(|recorder| Judgement::new(recorder, &self.world).report()).unwrap_or_default()
    }

    /// The waits of a report that concern the probed partitions: those for writes, and those for reads.
    fn waits<'a>(&self, report: &'a ClientImpactReport) -> [Vec<(Option<&'a ReportedClient>, &'a ClientWait)>; 2] {
        let is_running = |client: &ReportedClient| match client {
            ReportedClient::Group(group) => {
                self.world.clients.iter().any(|(node, it)| self.world.is_up(*node) && it.group() == Some(group))
            }
            ReportedClient::Producer(node) | ReportedClient::Consumer(node) => self.world.is_up(*node),
        };
        let (mut writes, mut reads) = (Vec::new(), Vec::new());
        let is_simulated = |name: &str| self.world.client(name).is_none_or(|node: NodeId| self.world.outside_client(node).is_none());
        for client in report.top_level_clients().filter(|client| is_running(&client.client) && is_simulated(&client.name)) {
            let own = |wait| (Some(&client.client), wait);
            writes.extend(client.tally.longest_ack_wait.iter().chain(&client.tally.longest_commit_wait).map(own));
            reads.extend(client.tally.unread.iter().map(own));
        }
        reads.extend(report.partitions.iter().filter_map(|(_, tally)| Some((None, tally.longest_outage.as_ref()?))));
        let is_left_out = |partition: &TopicPartition| self.probes.coverage.unwritable.contains(partition);
        [writes, reads].map(|waits| waits.into_iter().filter(|(_, wait)| !wait.partition.as_ref().is_some_and(is_left_out)).collect())
    }

    fn is_waiting(&self) -> bool {
        self.waits(&self.report()).iter().flatten().any(|(_, wait)| wait.is_ongoing)
            || self
                .recorder
                .as_ref()
                .is_some_and(|it| self.probes.coverage.unwritable.is_empty() && Judgement::new(it, &self.world).is_waiting())
    }

    fn finish(&mut self) -> FailureImpact {
        // Settling would bring back the nodes of a permanent failure.
        if let Some(recorder) = self.recorder.take_if(|_| self.failure.duration.is_some()) {
            let settled = judge::settle(self.world.clone(), recorder, &[]);
            return self.impact(settled.judgement().report(), &settled.world);
        }
        self.impact(self.report(), &self.world)
    }

    fn impact(&self, report: ClientImpactReport, end: &World) -> FailureImpact {
        let [no_writes, no_reads] = self.waits(&report).map(|waits| {
            // Of several partitions that are out equally long, the same one should explain the writes and the reads.
            let longest = waits.iter().map(|(_, wait)| wait.duration()).max().unwrap_or(0);
            let about_as_long = waits.iter().filter(|(_, wait)| wait.duration() >= MIN_OUTAGE_DURATION.max(longest - longest / 10));
            let mut explained = Vec::from_iter(about_as_long);
            explained.sort_by_cached_key(|(_, wait)| (wait.partition.is_none(), wait.partition.clone()));
            let found = explained.into_iter().find_map(|(client, wait)| {
                let samples = self.samples.iter().filter(|world| (wait.from..wait.to).contains(&world.now));
                let waiter = Waiter { client: *client, partition: wait.partition.as_ref() };
                Some((waiter, Cause::of_long_wait(waiter, samples)?))
            });
            let is_ongoing = waits.iter().any(|(_, wait)| wait.is_ongoing && wait.duration() == longest && longest >= MIN_OUTAGE_DURATION);
            // A wait also ends when its producer gives up. The outage goes on if its cause is still there.
            let persists =
                |(waiter, cause): &(Waiter, Cause)| self.failure.duration.is_none() && Cause::of_wait(end, *waiter).as_ref() == Some(cause);
            Finding {
                amount: longest,
                is_ongoing: is_ongoing || found.as_ref().is_some_and(persists),
                cause: found.map(|(_, cause)| cause),
            }
        });
        let missing = report.count(Harm::MissingWithoutAck);
        let cause = report.lost.iter().find_map(|(partition, position)| Cause::of_loss(end, self.facts.iter(), partition, *position));
        let cause = cause.or((missing > 0).then_some(Cause::NoAck));
        // A lost record counts as skipped too.
        let lost = Finding { amount: (report.lost_count() + missing).max(report.count(Harm::Skipped)) as i64, is_ongoing: false, cause };
        // The nodes are still down after a third of the time that a failure is watched.
        let stopped = self.samples.get(SAMPLES_PER_FAILURE as usize / 3).map(|world| {
            let all = world.user_topics().flat_map(|topic| world.partitions(topic));
            Vec::from_iter(all.filter(|partition| is_stuck(world, partition) && !self.probes.coverage.unwritable.contains(partition)))
        });
        let mut groups = self.world.consumers().filter(|(node, _)| self.world.is_up(**node)).filter_map(|(_, it)| it.group.as_ref());
        let no_commits = groups.find_map(|group| {
            let causes = Vec::from_iter(self.samples.iter().filter_map(|world| Cause::of_group(world, group)));
            causes.get(causes.len() / 2).filter(|_| causes.len() as i64 > SAMPLES_PER_FAILURE / 2).cloned()
        });
        FailureImpact {
            no_writes,
            no_reads,
            lost,
            stopped: stopped.unwrap_or_default(),
            no_commits,
            backlog: self.backlog,
            coverage: self.probes.coverage.clone(),
            report,
            commands: self.commands.clone(),
        }
    }
}
