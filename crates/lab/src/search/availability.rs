//! Measures what a remedy costs: how long a steady stream of writes waits for acks, with and without the remedy, in the same situations.

use super::fault::{CandidateFault, FaultDuration, FaultKind};
use super::run::{Injection, SearchRun};
use super::schedule::Schedule;
use super::traffic::{self, after};
use super::what_if::LARGE_CLUSTER_BROKERS;
use crate::kafka::record::{TRANSACTION_TOPIC, TopicPartition};
use crate::language::command::{Command, Rate, SendSpec, When};
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::World;
use crate::world::account::{ClientStats, ClientWait, Finding};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::rc::Rc;

/// How long a broker is down in a measurement.
pub const OUTAGE_DURATION: Micros = 60 * SECOND;
/// After a crash, chance decides whether a producer asks the dead broker for metadata, and then waits for its `retry.backoff.ms`.
const OUTAGE_JITTER: Micros = 250 * MILLISECOND;
/// The time between two writes.
const WRITE_INTERVAL: Micros = SECOND;
/// By how much the repetitions of a measurement with faults are delayed. The outcome can depend on chance, and on periodic checks such as
/// the one for expired transactions, which runs every 10 s. A large cluster is measured only once.
const DELAYS: [Micros; 3] = [0, 3_300 * MILLISECOND, 6_600 * MILLISECOND];
/// How many pairs of a producer and a partition are measured.
const MAX_MEASURED_WRITERS: usize = 6;
/// The length of each of the three periods whose longest waits show whether a producer falls behind its stream.
const BACKLOG_PERIOD: Micros = 30 * SECOND;
/// By how much the longest wait must grow from one such period to the next.
const MIN_BACKLOG_GROWTH: Micros = 100 * MILLISECOND;

/// A situation in which the wait for acks is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Situation {
    NoFault,
    /// A follower of the written partition or of the producer's transaction log is killed, and is down for [`OUTAGE_DURATION`].
    FollowerDown,
    LeaderDown,
    /// The faults that the search found.
    FoundFaults,
}

impl Situation {
    const ALL: [Situation; 4] = [Situation::NoFault, Situation::FollowerDown, Situation::LeaderDown, Situation::FoundFaults];
}

/// The longest wait for an ack or for the commit of a transaction in one situation, without a remedy and with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AckWaits {
    pub situation: Situation,
    pub without: Micros,
    pub with: Micros,
    /// Whether the wait with the remedy had not ended when the run did.
    #[serde(default)]
    pub is_ongoing: bool,
    /// How many more records the producer gives up with the remedy than without it.
    pub more_failed: u64,
    /// How many more of its records are stored twice.
    #[serde(default)]
    pub more_duplicated: u64,
}

impl AckWaits {
    /// Whether the remedy makes the wait longer by more than jitter would.
    pub fn is_longer(&self) -> bool {
        let is_outage = matches!(self.situation, Situation::FollowerDown | Situation::LeaderDown);
        self.with - self.without >= if is_outage { OUTAGE_JITTER } else { (self.without / 10).clamp(MILLISECOND, OUTAGE_JITTER) }
    }
}

/// What a producer experienced in one situation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Observation {
    situation: Situation,
    /// The node that the first fault struck.
    down: Option<NodeId>,
    longest_wait: Micros,
    is_ongoing: bool,
    failed: u64,
    duplicated: u64,
}

impl Observation {
    /// Combines the longer wait with the larger numbers of failed and duplicated records.
    fn worst(self, other: Observation) -> Observation {
        let (failed, duplicated) = (self.failed.max(other.failed), self.duplicated.max(other.duplicated));
        Observation { failed, duplicated, ..std::cmp::max_by_key(self, other, |of| of.longest_wait) }
    }
}

/// The observations of one producer that writes to one partition.
#[derive(Clone, Debug)]
pub(super) struct Measurement {
    /// One for each situation that can occur, and in [`Situation::FollowerDown`], one for each follower.
    situations: Vec<Observation>,
    /// If the partition has no follower, or the producer has transactions, one for the outage of each other broker.
    /// A remedy may put a follower there.
    bystanders: Vec<Observation>,
}

/// The first send of each producer to each partition. A send that names no partition stands for its topic.
fn writers(traffic: &[Command]) -> Vec<(&Rc<str>, &SendSpec)> {
    let mut known = BTreeSet::new();
    traffic.iter().filter_map(traffic::send_of).filter(|(producer, send)| known.insert((*producer, &send.topic, send.partition))).collect()
}

/// Whether the traffic has more [`writers`] than are measured.
pub(super) fn has_unmeasured_writers(traffic: &[Command]) -> bool {
    writers(traffic).len() > MAX_MEASURED_WRITERS
}

/// Whether a producer has written to a topic between the worlds `start` and `end`, although it is not one of that topic's [`writers`].
/// A waiting line or a stream of the scenario can do that.
pub(super) fn has_other_writers(start: &World, end: &World, traffic: &[Command]) -> bool {
    let writers = writers(traffic);
    end.producers().any(|(node, producer)| {
        let latest = start.ledger.recent_sends(*node).next_back().map(|sent| sent.record);
        let mut sends = end.ledger.recent_sends(*node).rev().take_while(|sent| Some(sent.record) != latest);
        sends.any(|sent| !writers.iter().any(|(name, send)| **name == producer.name && send.topic == sent.partition.topic))
    })
}

/// Measures a few [`writers`], first those of the harmed partition. `found` gives the faults, and `harmed` the partition that they harm.
pub(super) fn measure(base: &SearchRun, traffic: &[Command], found: &Schedule, harmed: Option<&TopicPartition>) -> Vec<Measurement> {
    let base = &base.with_new_account();
    let harmed_by =
        |send: &SendSpec| harmed.filter(|of| of.topic == send.topic && send.partition.is_none_or(|index| index == of.partition));
    // Only a run shows which partition the partitioner chooses.
    let chosen_partition = |producer: &str, send: &SendSpec| {
        let world = Schedule { meanwhile: traffic.to_vec(), injections: Vec::new(), ..found.clone() }.run(base)?.world;
        let mut partitions = world.ledger.recent_sends(world.client(producer)?).map(|sent| &sent.partition);
        Some(partitions.rfind(|partition| partition.topic == send.topic)?.partition)
    };
    let (first, others): (Vec<_>, _) = writers(traffic).into_iter().partition(|(_, send)| harmed_by(send).is_some());
    let mut measurements = Vec::new();
    for (index, (producer, send)) in first.into_iter().chain(others).take(MAX_MEASURED_WRITERS).enumerate() {
        let harmed = harmed_by(send).map(|harmed| harmed.partition);
        let send = SendSpec { partition: harmed.or(send.partition).or_else(|| chosen_partition(producer, send)), ..send.clone() };
        measurements.push(measure_writer(base, traffic, found, producer, &send));
        // Another topic that blocks the producer with and without the remedy would hide the cost for this one.
        let is_to_other_topic =
            |command: &Command| traffic::send_of(command).is_some_and(|(by, of)| by == producer && of.topic != send.topic);
        if index == 0 && traffic.iter().any(is_to_other_topic) {
            let alone = Vec::from_iter(traffic.iter().filter(|command| !is_to_other_topic(command)).cloned());
            measurements.push(measure_writer(base, &alone, found, producer, &send));
        }
    }
    measurements
}

/// Measures a producer that sends the traffic and then repeats `send`.
fn measure_writer(base: &SearchRun, traffic: &[Command], found: &Schedule, producer: &Rc<str>, send: &SendSpec) -> Measurement {
    let observe = |base: &SearchRun, situation, injections: Vec<Injection>, delay| {
        let down = injections.first().and_then(|injection| injection.fault.nodes.first().copied());
        let (meanwhile, delay) = (steady_writes(traffic, producer, send), found.delay + delay);
        let report = Schedule { meanwhile, injections, delay, ..found.clone() }.run(base)?.report();
        let own = || report.clients.iter().filter(|client| client.name == *producer).map(|client| &client.tally);
        let length = |wait: &Option<ClientWait>| wait.as_ref().map(|wait| (wait.duration(), wait.is_ongoing));
        let longest = |tally: &ClientStats| length(&tally.longest_ack_wait);
        // The follower that is down may lead another partition of the producer. The wait for that one would hide the cost.
        let written = report.partitions.iter().find(|(of, _)| of.topic == send.topic && Some(of.partition) == send.partition);
        let waits = [own().filter_map(longest).max(), written.and_then(|(_, tally)| longest(tally))];
        // A transactional write has succeeded only with its commit, and the producer sends nothing while it waits for that.
        let commit = own().filter_map(|tally| length(&tally.longest_commit_wait)).max();
        let (longest_wait, is_ongoing) = waits.into_iter().flatten().min().max(commit).unwrap_or_default();
        let (failed, duplicated) = (own().map(|tally| tally.given_up).sum(), own().map(|tally| tally.stored_twice).sum());
        Some(Observation { situation, down, longest_wait, is_ongoing, failed, duplicated })
    };
    let outage = |base: &SearchRun, broker: i32| {
        let when = When { at: found.begin + outage_delay(&base.world, producer), steps: None };
        let fault = CandidateFault::of_node(&base.world, FaultKind::Kill, NodeId(broker))?;
        Some(vec![Injection::new(when, Rc::new(fault), FaultDuration::For(OUTAGE_DURATION))])
    };
    // Followers differ, for example if one of them is also the active controller.
    let wait = |base: &SearchRun, situation| {
        let runs = match situation {
            Situation::NoFault => vec![Vec::new()],
            Situation::FoundFaults => vec![found.injections.clone()],
            Situation::FollowerDown | Situation::LeaderDown => {
                let ids = if situation == Situation::LeaderDown { replicas(base, send, true) } else { followers(base, producer, send) };
                ids.into_iter().filter_map(|id| outage(base, id)).collect()
            }
        };
        let delays = if situation == Situation::NoFault || base.world.brokers.len() >= LARGE_CLUSTER_BROKERS { &[0][..] } else { &DELAYS };
        let worst = |faults: &Vec<Injection>| {
            delays.iter().filter_map(|delay| observe(base, situation, faults.clone(), *delay)).reduce(Observation::worst)
        };
        Some(Vec::from_iter(runs.iter().filter_map(worst))).filter(|observations| !observations.is_empty())
    };
    let settled = settled(base, traffic, producer, send);
    let wait = |situation| {
        // The faults that were found need the cluster as it was.
        let mut starts = settled.iter().filter(|_| situation != Situation::FoundFaults).chain([base]);
        starts.find_map(|start| wait(start, situation))
    };
    let start = settled.as_ref().unwrap_or(base);
    let may_add_follower = replicas(start, send, false).is_empty() || transaction_log(&start.world, producer).is_some();
    let is_needed = may_add_follower && start.world.brokers.len() < LARGE_CLUSTER_BROKERS;
    let measured = [replicas(start, send, true), followers(start, producer, send)].concat();
    let others = start.world.brokers.keys().filter(|id| is_needed && !measured.contains(id));
    let bystander = |id: &i32| observe(start, Situation::FollowerDown, outage(start, *id)?, 0);
    Measurement {
        situations: Situation::ALL.into_iter().filter_map(wait).flatten().collect(),
        bystanders: others.filter_map(bystander).collect(),
    }
}

impl Measurement {
    /// The observation that `other`, which was made with a remedy, is compared with. It is that of the same broker, because a follower whose
    /// outage blocks the producer anyway would hide the cost for the others. A remedy can add a follower. That one is compared with the
    /// mildest of the old ones, and if there was none, with the outage of the same broker or with no fault.
    fn counterpart(&self, other: &Observation) -> Option<&Observation> {
        let alike = || self.situations.iter().chain(&self.bystanders).filter(|of| of.situation == other.situation);
        let mildest = || self.situations.iter().filter(|of| of.situation == other.situation).min_by_key(|of| of.longest_wait);
        alike().find(|of| of.down == other.down).or_else(mildest).or(self.situations.first())
    }
}

/// Pairs the measurements without a remedy and with it, and keeps for each situation the wait that grew most.
pub(super) fn compare(without: &[Measurement], with: &[Measurement]) -> Vec<AckWaits> {
    let pair = |without: &Measurement, with: &Observation| {
        let (wait, failed, duplicated) = without.counterpart(with).map_or((0, 0, 0), |of| (of.longest_wait, of.failed, of.duplicated));
        AckWaits {
            situation: with.situation,
            without: wait,
            with: with.longest_wait,
            is_ongoing: with.is_ongoing,
            more_failed: with.failed.saturating_sub(failed),
            more_duplicated: with.duplicated.saturating_sub(duplicated),
        }
    };
    let all = Vec::from_iter(without.iter().zip(with).flat_map(|(without, with)| with.situations.iter().map(|of| pair(without, of))));
    let worst = |situation| {
        let pairs = || all.iter().copied().filter(|of| of.situation == situation);
        let (more_failed, more_duplicated) = (pairs().map(|of| of.more_failed).max()?, pairs().map(|of| of.more_duplicated).max()?);
        Some(AckWaits { more_failed, more_duplicated, ..pairs().max_by_key(|of| of.with - of.without)? })
    };
    Situation::ALL.into_iter().filter_map(worst).collect()
}

/// Whether a producer falls ever further behind the scenario's own streams. The runs of [`measure`] are too short to show such waits.
pub(super) fn has_growing_backlog(base: &SearchRun) -> bool {
    if base.world.producers().all(|(_, producer)| producer.rate.is_none()) {
        return false;
    }
    let mut run = base.clone();
    let [first, second, third] = [(); 3].map(|()| {
        run = run.with_new_account();
        run.run_until(When { at: run.world.now + BACKLOG_PERIOD, steps: None });
        run.report().findings.longest(Finding::WriteDelay)
    });
    // A wait counts only from the start of its period, so it can't grow beyond that.
    third >= BACKLOG_PERIOD || (second - first).min(third - second) >= MIN_BACKLOG_GROWTH
}

/// How long after the first write an outage begins. With a long `linger.ms`, the cluster could recover while the batch is still in the
/// producer, so the outage begins just before it is sent. A commit sends the batch at once.
fn outage_delay(world: &World, producer: &str) -> Micros {
    let config = world.client(producer).and_then(|node| world.producer(node)).map(|producer| producer.client.config());
    config.filter(|config| config.transactional_id.is_none()).map_or(0, |config| (config.linger - WRITE_INTERVAL).max(0))
}

/// The leader, or the in-sync followers, of the partition that `send` writes to.
fn replicas(base: &SearchRun, send: &SendSpec, is_leader: bool) -> Vec<i32> {
    let partition = TopicPartition::new(&send.topic, send.partition.unwrap_or(0));
    let Some(state) = base.world.metadata().and_then(|image| image.partition(&partition)) else { return Vec::new() };
    state.isr.iter().copied().filter(|id| (*id == state.leader) == is_leader).collect()
}

/// The partition of `__transaction_state` that holds a producer's transactions.
fn transaction_log(world: &World, producer: &str) -> Option<TopicPartition> {
    world.coordinator_partition(TRANSACTION_TOPIC, world.producer(world.client(producer)?)?.client.config().transactional_id.as_ref()?)
}

/// The in-sync followers that a write waits for: those of its partition, and those of the producer's transaction log.
fn followers(base: &SearchRun, producer: &str, send: &SendSpec) -> Vec<i32> {
    let (mut followers, leader) = (replicas(base, send, false), replicas(base, send, true));
    if let Some(log) = transaction_log(&base.world, producer).and_then(|log| base.world.metadata()?.partition(&log)) {
        let others = Vec::from_iter(log.isr.iter().filter(|id| **id != log.leader && !leader.contains(id) && !followers.contains(id)));
        followers.extend(others);
    }
    followers
}

/// The run after one write, once the cluster has settled. A first write also waits for a connection, and the scenario may end in an
/// outage. Either wait could hide the cost of a remedy. Returns `None` if the producer or the partition is gone by then.
fn settled(base: &SearchRun, traffic: &[Command], producer: &Rc<str>, send: &SendSpec) -> Option<SearchRun> {
    let run = Schedule { meanwhile: one_write(traffic, producer, send), ..Schedule::default() }.run(base)?;
    run.world.metadata()?.partition(&TopicPartition::new(&send.topic, send.partition?))?;
    run.world.is_up(run.world.client(producer)?).then(|| run.with_new_account())
}

/// The commands that write one record, in a transaction of its own if the producer begins one in the traffic.
fn one_write(traffic: &[Command], producer: &Rc<str>, send: &SendSpec) -> Vec<Command> {
    let begin = Command::Begin { producer: producer.clone() };
    let write = Command::Send { producer: producer.clone(), send: SendSpec { count: None, ..send.clone() } };
    if traffic.contains(&begin) { vec![begin, write, Command::Commit { client: producer.clone() }] } else { vec![write] }
}

/// Returns the traffic, followed by commands that repeat one of its writes once per `WRITE_INTERVAL`.
fn steady_writes(traffic: &[Command], producer: &Rc<str>, send: &SendSpec) -> Vec<Command> {
    let mut commands = traffic.to_vec();
    match &one_write(traffic, producer, send)[..] {
        [Command::Send { producer, send }] => {
            let rate = Rate { count: 1, per: WRITE_INTERVAL };
            commands.push(after(WRITE_INTERVAL, Command::Rate { producer: producer.clone(), rate, send: send.clone() }));
        }
        // A stream cannot begin and commit transactions.
        transaction => {
            let delays = (1..OUTAGE_DURATION / WRITE_INTERVAL).map(|count| count * WRITE_INTERVAL);
            commands.extend(delays.flat_map(|delay| transaction.iter().map(move |command| after(delay, command.clone()))));
        }
    }
    commands
}
