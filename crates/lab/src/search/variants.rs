//! Repeats a run with small changes if its verdict depends on chance. How long an outage lasts depends on where it falls between two
//! periodic checks, who wins an election on random timeouts, and what a power loss destroys on when the page cache was written.

use super::fault::{FaultDuration, FaultKind};
use super::hash::hash;
use super::power_loss::PartialLoss;
use super::run::{Injection, SearchRun};
use super::schedule::Schedule;
use super::scope::Scope;
use super::traffic::{LateWrite, after, is_repeatable, own_key, repeated, send_of, transactional_producers};
use crate::kafka::clients::producer::ProducerConfig;
use crate::kafka::record::TopicPartition;
use crate::kafka::zookeeper::ZOOKEEPER;
use crate::language::command::{Command, Promise, SendSpec, When};
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::World;
use crate::world::account::Finding;
use crate::world::promise::{Outcome, PromiseVerdict};
use std::collections::{BTreeMap, BTreeSet};

/// The number of times within one period at which a run is tried.
const TIMES_PER_PERIOD: Micros = 30;
/// The shortest timeout of an attempt to connect: `socket.connection.setup.timeout.ms` less its jitter.
pub(super) const MIN_CONNECT_TIMEOUT: Micros = 8 * SECOND;
/// How often a run in which a client may have met that timeout is repeated. Neighbouring cases add their own repetitions.
const JITTER_TRIALS: u64 = 2;
/// How much of a request's timeout has passed at the last write before it.
const LAST_MOMENT_PERCENT: Micros = 99;
/// The times after the end of a fault at which its broker may still have outdated metadata, or the brokers reconnect to a controller.
const RECOVERY_WRITE_DELAYS: [Micros; 4] = [MILLISECOND, 300 * MILLISECOND, 2 * SECOND, 4 * SECOND];
/// With Kafka's defaults, a broker misses the session of a controller that had lost power in about one run in fifteen.
const RECONNECT_TRIALS: Micros = 150;
/// Controllers with empty disks win about one election in twenty against the one that still has the metadata.
const ELECTION_TRIALS: usize = 200;
const ELECTION_TRIAL_INTERVAL: Micros = 10 * MILLISECOND;

#[derive(Clone, Debug, Default)]
pub(super) struct VariantTrials {
    /// For each sequence of faults and their durations, the longest wait with which it has been repeated.
    repeated: BTreeMap<Vec<(String, FaultDuration)>, Micros>,
    /// The hashes of the faults that have been repeated because of a [race](race_duration).
    races: BTreeSet<u64>,
    /// The sequences of faults whose elections have been repeated.
    elections: BTreeSet<Vec<String>>,
    /// The hashes of the faults and logs that have been tried with partial losses.
    power_losses: BTreeSet<u64>,
    /// The hashes of the faults that have been tried with writes to the failed brokers only.
    failed_leaders: BTreeSet<u64>,
    /// The hashes of the faults that have been tried with a write just before a request's timeout.
    last_moment_writes: BTreeSet<u64>,
    /// The hashes of the faults that have been tried with transactions just after their end.
    recovery_writes: BTreeSet<u64>,
}

/// Whether a run that did not break its promise can have [variants](VariantTrials::variants).
pub(super) fn may_depend_on_chance(run: &SearchRun, verdict: &PromiseVerdict) -> bool {
    (verdict.outcome == Outcome::Kept && run.has_election_race())
        || race_duration(run).is_some()
        || (verdict.longest_wait() > 0 && !run.injections.is_empty())
        || !run.shortened_logs.of_leaders.is_empty()
        || may_commit_aborted_records(run, &verdict.promise)
        || ack_wait(run, &verdict.promise).is_some_and(|wait| {
            wait >= MIN_CONNECT_TIMEOUT || is_near_timeout(&run.world, wait) || !expired_request_timeouts(&run.world, wait).is_empty()
        })
}

/// The duration of a run's race: between brokers that reconnect to the controller, or between the end of a fault and a timeout.
fn race_duration(run: &SearchRun) -> Option<Micros> {
    let of_return = (run.has_unclean_race && !run.injections.is_empty()).then(|| run.world.session_timeout());
    run.timeout_race().max(of_return)
}

/// Whether a run for `no-aborted-read` ends with records that have no marker in their leader's log. The next marker of their producer then
/// decides about them too (`ProducerAppendInfo.appendEndTxnMarker`).
fn may_commit_aborted_records(run: &SearchRun, promise: &Promise) -> bool {
    let running = run.world.brokers.values().filter(|broker| run.world.is_running(broker.id));
    let mut leaders = running.flat_map(|broker| broker.replicas.values()).filter(|replica| replica.leader_state().is_some());
    *promise == Promise::NoAbortedRead && leaders.any(|replica| replica.last_stable_offset() < replica.high_watermark)
}

/// Returns the schedule with its traffic repeated at the end of its run, if that can commit aborted records.
pub(super) fn with_final_transactions(scope: &Scope, run: &SearchRun, schedule: &Schedule) -> Option<Schedule> {
    (may_commit_aborted_records(run, &scope.promise) && schedule.meanwhile.iter().any(is_repeatable)).then(|| {
        let (mut variant, delay) = (schedule.clone(), (run.world.now - schedule.begin) / MILLISECOND * MILLISECOND);
        variant.meanwhile.extend(schedule.meanwhile.iter().filter(|of| is_repeatable(of)).map(|of| repeated(of, delay, "final")));
        variant
    })
}

/// By how much the time of a fault can prolong a `wait`: the period of the slowest check that can end it.
fn check_period(world: &World, wait: Micros) -> Micros {
    let brokers = || world.brokers.values().map(|broker| &broker.settings);
    // These checks are no slower than the timeouts that they serve.
    let of_brokers = brokers().flat_map(|of| [of.replica_lag_time_max / 2, of.heartbeat_interval + world.session_timeout() / 8]);
    let of_consumers = world.consumers().map(|(_, consumer)| consumer.client.config().heartbeat_interval);
    let period = of_brokers.chain(of_consumers).max().unwrap_or(0).min(wait);
    let mut producers = world.producers().map(|(_, producer)| producer.client.config());
    let may_await_abort = producers.any(|of| of.transactional_id.is_some() && of.transaction_timeout <= wait + period);
    brokers().filter(|_| may_await_abort).map(|of| of.transactions.abort_interval).fold(period, Micros::max)
}

/// The longest wait for an ack in a run with faults, if a longer one could break the promise.
fn ack_wait(run: &SearchRun, promise: &Promise) -> Option<Micros> {
    (promise.is_about_writes() && !run.injections.is_empty()).then(|| run.report().findings.longest(Finding::WriteDelay))
}

/// Whether at another time this `wait` for an ack may reach a producer's timeout, or a topic's `message.timestamp.before.max.ms`.
/// The record then fails, or is sent again.
fn is_near_timeout(world: &World, wait: Micros) -> bool {
    let is_near = |timeout: Micros| wait < timeout && timeout <= wait + check_period(world, wait);
    let retries_safely = |config: &ProducerConfig| config.idempotence && config.retries == i32::MAX;
    let mut configs = world.producers().map(|(_, producer)| producer.client.config());
    configs.any(|config| is_near(config.delivery_timeout) || (!retries_safely(config) && is_near(config.client.request_timeout)))
        || world.brokers.values().any(|broker| {
            world.user_topics().any(|topic| is_near(world.log_config(broker, topic).timestamp_before_max_ms.saturating_mul(MILLISECOND)))
        })
}

/// For `write-within`, the longest wait of a write or a commit, if at another time it may reach `max.block.ms` or `transaction.timeout.ms`.
fn wait_near_blocking_limit(run: &SearchRun, promise: &Promise) -> Option<Micros> {
    let findings = (matches!(promise, Promise::WriteWithin(_)) && !run.injections.is_empty()).then(|| run.report().findings)?;
    let wait = findings.longest(Finding::WriteDelay).max(findings.longest(Finding::CommitDelay));
    let configs = run.world.producers().map(|(_, producer)| producer.client.config());
    let mut limits = configs.flat_map(|of| [Some(of.max_block), of.transactional_id.as_ref().map(|_| of.transaction_timeout)]).flatten();
    limits.any(|limit| limit <= wait + check_period(&run.world, wait)).then_some(wait)
}

/// The producers' values of `request.timeout.ms` that a `wait` for an ack has reached.
fn expired_request_timeouts(world: &World, wait: Micros) -> BTreeSet<Micros> {
    world.producers().map(|(_, producer)| producer.client.config().client.request_timeout).filter(|timeout| *timeout <= wait).collect()
}

impl VariantTrials {
    /// Returns the variants of a run that are worth trying although it did not break its promise. `schedule` is that of the run.
    pub(super) fn variants(&mut self, scope: &Scope, run: &SearchRun, verdict: &PromiseVerdict, schedule: &Schedule) -> Vec<Schedule> {
        if run.has_election_race() {
            return self.other_elections(scope, schedule);
        }
        let wait = verdict.longest_wait();
        // At another time, a second outage can follow the first: a rebalance then waits for the ISR of its coordinator's partition.
        // A second attempt to connect takes twice as long as the first.
        let is_near = |limit| 3 * wait + check_period(&run.world, wait) > limit || ends_zookeeper_sessions(scope, schedule);
        let ack_wait = ack_wait(run, &scope.promise);
        let near_timeout = ack_wait.filter(|wait| is_near_timeout(&run.world, *wait));
        let critical =
            scope.promise.limit().is_some_and(is_near).then_some(wait).max(near_timeout).max(wait_near_blocking_limit(run, &scope.promise));
        let later = critical.map(|wait| self.later_times(scope, schedule, wait)).unwrap_or_default();
        let later = [later, self.other_races(run, schedule)].concat();
        let fewer_sends = if ack_wait >= Some(MIN_CONNECT_TIMEOUT) { self.with_failed_leaders_only(scope, schedule) } else { Vec::new() };
        let more_sends = ack_wait.map(|wait| self.with_write_before_timeout(scope, run, schedule, wait)).unwrap_or_default();
        let more_commits = Vec::from_iter(
            with_final_transactions(scope, run, schedule).into_iter().chain(self.with_transactions_at_recovery(scope, schedule)),
        );
        [other_connect_timeouts(schedule, wait), later, fewer_sends, more_sends, more_commits, self.partial_losses(scope, run, schedule)]
            .concat()
    }

    /// Returns variants of a single fault in which the traffic comes again just before a request, or an attempt to connect, times out.
    /// The new batch wakes the producer, which then sleeps for another `request.timeout.ms` before it notices the timeout.
    fn with_write_before_timeout(&mut self, scope: &Scope, run: &SearchRun, schedule: &Schedule, wait: Micros) -> Vec<Schedule> {
        let [injection] = &schedule.injections[..] else { return Vec::new() };
        // A transactional producer sends nothing while it waits for its commit.
        let transactional = transactional_producers(&run.world);
        let is_plain = |command: &&Command| is_repeatable(command) && send_of(command).is_some_and(|(of, _)| !transactional.contains(of));
        let sends = Vec::from_iter(schedule.meanwhile.iter().filter(is_plain).cloned());
        if sends.is_empty() || injection.late_write.is_some() || scope.late_writes_after(&injection.fault).is_empty() {
            return Vec::new();
        }
        let of_connect = (wait >= MIN_CONNECT_TIMEOUT).then_some(MIN_CONNECT_TIMEOUT);
        let timeouts = expired_request_timeouts(&run.world, wait).into_iter().chain(of_connect);
        let untried =
            timeouts.filter(|timeout| self.last_moment_writes.insert(hash((injection.fault.to_string(), injection.lasts, timeout))));
        // A write to the restarted broker resets the old connection and ends the wait, so also try writing only to another leader.
        let elsewhere = Vec::from_iter(sends.iter().filter_map(|send| to_other_leader(scope, injection, send)));
        let variant = |timeout: Micros, sends: &[Command]| {
            let delay = timeout / MILLISECOND * LAST_MOMENT_PERCENT / 100 * MILLISECOND;
            let mut variant = schedule.clone();
            variant.meanwhile.extend(sends.iter().map(|send| repeated(send, delay, "again")));
            (!sends.is_empty()).then_some(variant)
        };
        untried.flat_map(|timeout| [variant(timeout, &sends), variant(timeout, &elsewhere)]).flatten().collect()
    }

    /// Returns variants of a single fault in which transactional producers are idle until it ends. Their former coordinator may not know
    /// yet that it was replaced, and then refuses the commit with INVALID_TXN_STATE (`TransactionCoordinator.endTransaction`).
    fn with_transactions_at_recovery(&mut self, scope: &Scope, schedule: &Schedule) -> Vec<Schedule> {
        let [injection] = &schedule.injections[..] else { return Vec::new() };
        let Some(lasts) = injection.lasts.finite().filter(|_| injection.late_write.is_some()) else { return Vec::new() };
        if transactional_producers(&scope.trial.world).is_empty()
            || !self.recovery_writes.insert(hash((injection.fault.to_string(), lasts)))
        {
            return Vec::new();
        }
        let variants = |delay| {
            let mut variant = schedule.clone();
            variant.injections[0].late_write = Some(LateWrite::After(lasts + delay));
            // A write to the former leader can hold the commit back until that broker has caught up.
            let mut to_others = variant.clone();
            to_others.meanwhile.retain(|command| goes_to_failed_leader(scope, injection, command) != Some(true));
            let differs = to_others.meanwhile.len() < variant.meanwhile.len();
            [variant].into_iter().chain(differs.then_some(to_others))
        };
        RECOVERY_WRITE_DELAYS.into_iter().flat_map(variants).collect()
    }

    /// Returns variants of a single fault without the sends to other leaders. Those give the producer a working connection for its
    /// metadata requests. Without one, it can keep asking the failed broker (`NetworkClient.leastLoadedNode`).
    fn with_failed_leaders_only(&mut self, scope: &Scope, schedule: &Schedule) -> Vec<Schedule> {
        let [injection] = &schedule.injections[..] else { return Vec::new() };
        let goes_to_failed = |command: &Command| goes_to_failed_leader(scope, injection, command);
        let has = |wanted| schedule.meanwhile.iter().any(|command| goes_to_failed(command) == Some(wanted));
        if !has(true)
            || !has(false)
            || !self.failed_leaders.insert(hash((injection.fault.to_string(), injection.lasts, injection.late_write)))
        {
            return Vec::new();
        }
        let mut variant = schedule.clone();
        variant.meanwhile.retain(|command| goes_to_failed(command) != Some(false));
        let others = Vec::from_iter(
            (0..JITTER_TRIALS).map(|number| reseeded(&variant, 0, self.failed_leaders.len() as u64 * JITTER_TRIALS + number)),
        );
        [vec![variant], others].concat()
    }

    /// Returns variants in which the power losses keep a part of a log that a leader has lost in `run`.
    fn partial_losses(&mut self, scope: &Scope, run: &SearchRun, schedule: &Schedule) -> Vec<Schedule> {
        let logs = Vec::from_iter(run.shortened_logs.of_leaders.iter().filter(|(partition, _)| scope.partitions.contains(partition)));
        let faults = Vec::from_iter(schedule.injections.iter().map(|of| (of.fault.to_string(), of.lasts, of.late_write)));
        if !self.power_losses.insert(hash((faults, &logs))) {
            return Vec::new();
        }
        let losses = logs.into_iter().flat_map(|(partition, unflushed)| PartialLoss::all(partition, *unflushed));
        let variant = |loss: PartialLoss| {
            let mut variant = schedule.clone();
            variant.injections.iter_mut().for_each(|injection| injection.partial_loss = Some(loss.clone()));
            variant
        };
        losses.map(variant).collect()
    }

    /// Returns the schedule at later times and with other random numbers, unless its faults have been repeated with as long a `wait`.
    fn later_times(&mut self, scope: &Scope, schedule: &Schedule, wait: Micros) -> Vec<Schedule> {
        let step = check_period(&scope.base.world, wait) / TIMES_PER_PERIOD;
        let faults = schedule.injections.iter().map(|injection| (injection.fault.to_string(), injection.lasts));
        let known = self.repeated.entry(faults.collect()).or_default();
        if wait <= *known + 2 * step {
            return Vec::new();
        }
        *known = wait;
        postponed(schedule, TIMES_PER_PERIOD, step)
    }

    /// Returns the schedule at later times and with other random numbers, if `run` is the first with these faults that has a race.
    fn other_races(&mut self, run: &SearchRun, schedule: &Schedule) -> Vec<Schedule> {
        let is_single = schedule.injections.len() == 1;
        let faults = schedule.injections.iter().map(|of| (of.fault.to_string(), of.lasts, of.late_write.filter(|_| is_single)));
        let key = hash((Vec::from_iter(faults), run.has_unclean_race));
        let Some(duration) = race_duration(run).filter(|_| self.races.insert(key)) else { return Vec::new() };
        let is_rare = is_single && run.timeout_races.has_silent_quorum;
        let times = if is_rare { RECONNECT_TRIALS } else { TIMES_PER_PERIOD };
        // With a round step, all variants would meet the heartbeats in the same few phases.
        postponed(schedule, times, check_period(&run.world, duration) / (times - 1))
    }

    /// Returns variants in which the controllers may elect another leader. Their faults come later, and last each of the scope's durations
    /// in turn.
    fn other_elections(&mut self, scope: &Scope, schedule: &Schedule) -> Vec<Schedule> {
        if !self.elections.insert(schedule.injections.iter().map(|injection| injection.fault.to_string()).collect()) {
            return Vec::new();
        }
        let durations = scope.durations.iter().filter(|lasts| lasts.finite().is_some()).cycle();
        let variants = (1..).zip(durations).take(ELECTION_TRIALS).map(|(count, lasts)| {
            let mut variant = schedule.clone();
            for injection in &mut variant.injections {
                (injection.when, injection.lasts) = (When { at: injection.when.at + count * ELECTION_TRIAL_INTERVAL, steps: None }, *lasts);
            }
            variant
        });
        variants.collect()
    }
}

/// Returns the schedule at later times that are `step` apart. `times` includes the original one.
fn postponed(schedule: &Schedule, times: Micros, step: Micros) -> Vec<Schedule> {
    // A client's timeout for connecting has jitter, and so it may try the failed broker once more before that is fenced.
    (1..times).map(|count| Schedule { delay: count * step, ..reseeded(schedule, 0, count as u64) }).collect()
}

/// Whether the fault strikes the leader to which `command` sends. Returns `None` unless that is a `send` to a certain partition.
fn goes_to_failed_leader(scope: &Scope, injection: &Injection, command: &Command) -> Option<bool> {
    let (_, send) = send_of(command)?;
    let leader = scope.base.world.leader(&TopicPartition::new(&send.topic, send.partition?))?;
    Some(injection.fault.nodes.contains(&NodeId(leader)))
}

/// Redirects a `send` to a partition whose leader the fault does not strike, in a topic that its producer uses.
fn to_other_leader(scope: &Scope, injection: &Injection, command: &Command) -> Option<Command> {
    let (world, (producer, send)) = (&scope.base.world, send_of(command)?);
    let metadata = world.producer(world.client(producer)?)?.client.metadata();
    let topics = [&send.topic].into_iter().chain(world.user_topics().filter(|topic| metadata.partition_count(topic).is_some()));
    let is_spared = |partition: &TopicPartition| world.leader(partition).is_some_and(|id| !injection.fault.nodes.contains(&NodeId(id)));
    let TopicPartition { topic, partition } = topics.flat_map(|topic| world.partitions(topic)).find(is_spared)?;
    let key = (send.key.is_some() || world.is_compacted(&topic)).then(|| own_key(partition));
    Some(Command::Send { producer: producer.clone(), send: SendSpec { topic, partition: Some(partition), key, ..send.clone() } })
}

/// Whether a fault of ZooKeeper outlasts the brokers' sessions. The outage that follows varies widely with the random numbers, so one
/// short wait says nothing about the next.
fn ends_zookeeper_sessions(scope: &Scope, schedule: &Schedule) -> bool {
    let is_long = |lasts: Micros| lasts >= scope.base.world.session_timeout();
    schedule.injections.iter().any(|of| of.fault.nodes.contains(&ZOOKEEPER) && of.lasts.finite().is_some_and(is_long))
}

/// Returns the schedule of a single fault with other random numbers from the fault on, if a client may have given up connecting during the
/// longest `wait`. It does so after a random time, and what it finds then can also make a transaction fail.
fn other_connect_timeouts(schedule: &Schedule, wait: Micros) -> Vec<Schedule> {
    let [injection] = &schedule.injections[..] else { return Vec::new() };
    let answers_connections = matches!(injection.fault.kind, FaultKind::Slow | FaultKind::Stop | FaultKind::Pause | FaultKind::Kill);
    if answers_connections || wait < MIN_CONNECT_TIMEOUT {
        return Vec::new();
    }
    let delay = ((injection.when.at - schedule.begin) / MILLISECOND + 1) * MILLISECOND;
    let first = (delay + injection.lasts.finite().unwrap_or(0)) as u64 / MILLISECOND as u64 * JITTER_TRIALS;
    (first..first + JITTER_TRIALS).map(|number| reseeded(schedule, delay, number)).collect()
}

/// Returns the schedule with other random numbers from `delay` after the start of its traffic.
fn reseeded(schedule: &Schedule, delay: Micros, number: u64) -> Schedule {
    let mut variant = schedule.clone();
    variant.meanwhile.insert(0, after(delay, Command::Reseed(number)));
    variant
}
