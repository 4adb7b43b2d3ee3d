//! Generates the writes of a random run. Some harm needs a record at a certain moment of a fault, such as just before an election or just
//! after a heal. Other harm needs a certain partition, key or size, a tombstone, or a transaction that stays open.

use super::partitions::replicas_of;
use super::random::{pick, random_delay};
use super::run::Injection;
use super::scope::Scope;
use super::traffic::{self, CONNECT_DURATION, RECORD_INTERVAL, STREAM_KEYS, TRANSACTION_INTERVAL, send_of};
use crate::kafka::record::TopicPartition;
use crate::language::command::{Command, Promise, Rate, SendSpec};
use crate::sim::rng::Rng;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND, SortedMap};
use std::rc::Rc;

const STREAM_INTERVALS: [Micros; 4] = [200 * MILLISECOND, SECOND, SECOND, 3 * SECOND];
/// The records of a stream are further apart if there would be more than this many.
const MAX_STREAM_RECORDS: Micros = 200;
const MAX_BURSTS: u64 = 3;
const BURST_LENGTHS: [Micros; 4] = [1, 2, 4, 12];
/// In some runs, each moment of a fault gets this many writes, one per second.
const STEADY_BURST_LENGTH: Micros = 8;
const RACE_INTERVALS: [Micros; 2] = [2 * MILLISECOND, 6 * MILLISECOND];
const BURST_INTERVALS: [Micros; 3] = [RECORD_INTERVAL, TRANSACTION_INTERVAL, SECOND];
/// How long before or after a moment of a fault the writes can begin or end.
const MAX_DISTANCE: Micros = 15 * SECOND;
/// How long before a moment of a fault a write races with it.
const RACE_DURATION: Micros = 30 * MILLISECOND;
/// How many partitions a producer writes to in one run.
const MAX_DESTINATIONS: u64 = 3;
/// The consecutive messages between a request with `acks=all` and the next one: the request, two rounds of fetches, and the response.
const MESSAGES_PER_WRITE: Micros = 6;
/// With a smaller `batch.size`, a producer can't put a burst into one request.
const MIN_USUAL_BATCH_BYTES: i32 = 1024;

/// Whether other writes can take the place of the scope's traffic. They must not change the meaning of the promise, or get in between the
/// scenario's own transactions.
pub(super) fn is_possible(scope: &Scope) -> bool {
    let mut waiting = scope.base.world.deferred_lines().map(Command::undeferred);
    !scope.late_writes.is_empty() && !waiting.any(|line| matches!(line, Command::Begin { .. }))
}

/// Returns writes near the `moments`, which count from the start of the search.
pub(super) fn generate(scope: &Scope, faults: &[Injection], moments: &[Micros], rng: &mut Rng) -> Vec<Command> {
    let (world, application) = (&scope.trial, &scope.base.application);
    let all = destinations(scope, faults, rng);
    // A consumer that falls behind even without a fault would show nothing about the fault.
    let processing = world.consumers().filter_map(|(_, consumer)| consumer.process).max().unwrap_or_default();
    let latency = world.network.changed_links().map(|(_, link)| link.latency).max().unwrap_or_default();
    let starts = Vec::from_iter(faults.iter().map(|fault| fault.when.at - scope.base.world.now));
    let mut commands = Vec::new();
    for (producer, destinations) in all.iter() {
        let Some(node) = world.client(producer).and_then(|node| world.producer(node)) else { continue };
        // Nor would a producer that can't keep up with a burst.
        let config = node.client.config();
        let per_record = if config.batch_size_bytes < MIN_USUAL_BATCH_BYTES { MESSAGES_PER_WRITE * latency } else { 0 };
        let min_interval = processing.saturating_mul(2 * all.len() as Micros).max(per_record);
        let is_compacted = destinations.iter().any(|send| world.is_compacted(&send.topic));
        let mut writer = Writer { producer, destinations, moments, starts: &starts, min_interval, is_compacted, rng };
        let running = scope.base.world.client(producer).and_then(|node| scope.base.world.producer(node));
        commands.extend(if let Some(id) = &config.transactional_id {
            let may_abort = matches!(*scope.base.promise, Promise::NoAbortedRead | Promise::AllOrNothing);
            writer.transactions(may_abort, application.longest_transactions.get(id).copied().unwrap_or(0).max(config.linger))
        } else if running.is_some_and(|it| it.rate.is_some()) || writer.rng.ratio(1, 2) {
            writer.sends()
        } else {
            writer.stream()
        });
    }
    application.with_offsets(commands)
}

/// Chooses the records that each producer sends. With traffic of the user's choice, they are those of that traffic. Otherwise they go to
/// a few partitions, mostly on the brokers that fail, or resemble the scenario's own records.
fn destinations(scope: &Scope, faults: &[Injection], rng: &mut Rng) -> SortedMap<Rc<str>, Vec<SendSpec>> {
    let (world, mut all) = (&scope.base.world, SortedMap::<Rc<str>, Vec<SendSpec>>::new());
    if scope.writers.is_empty() {
        for (producer, send) in scope.traffic.iter().filter_map(send_of) {
            all.entry(producer.clone()).or_default().push(SendSpec { value: None, count: None, ..send.clone() });
        }
    }
    let is_struck = |id: &i32| faults.iter().any(|it| it.fault.nodes.contains(&NodeId(*id)));
    for (producer, topics) in &scope.writers {
        let partitions = Vec::from_iter(topics.iter().flat_map(|topic| world.partitions(topic)));
        let with = |is_wanted: &dyn Fn(&TopicPartition) -> bool| Vec::from_iter(partitions.iter().filter(|it| is_wanted(it)).cloned());
        let (led, struck) = (with(&|it| world.leader(it).iter().any(is_struck)), with(&|it| replicas_of(world, it).iter().any(is_struck)));
        let earlier = scope.base.application.sends.iter().filter(|(sender, send)| sender == producer && topics.contains(&send.topic));
        let earlier = Vec::from_iter(earlier.map(|(_, send)| send));
        for _ in 0..=rng.below(MAX_DESTINATIONS) {
            let choices = pick(rng, &[&led, &led, &struck, &partitions]);
            let send = match rng.below(6) {
                0 if !earlier.is_empty() => SendSpec { count: None, ..pick(rng, &earlier).clone() },
                _ if partitions.is_empty() => traffic::keyed(&pick(rng, topics), STREAM_KEYS),
                1 => traffic::keyed(&pick(rng, &partitions).topic, STREAM_KEYS),
                _ => traffic::to_partition(&pick(rng, if choices.is_empty() { &partitions } else { choices })),
            };
            all.entry(producer.clone()).or_default().push(send);
        }
    }
    all
}

/// Defers a command by whole milliseconds, which keeps the scenario of a found run readable. It is always deferred, because the next
/// transaction waits only for a deferred commit.
fn after(delay: Micros, command: Command) -> Command {
    traffic::after((delay / MILLISECOND + 1) * MILLISECOND, command)
}

/// Generates the commands of one producer.
struct Writer<'a> {
    producer: &'a Rc<str>,
    destinations: &'a [SendSpec],
    moments: &'a [Micros],
    /// The moments at which a fault begins.
    starts: &'a [Micros],
    /// The shortest time between two writes.
    min_interval: Micros,
    is_compacted: bool,
    rng: &'a mut Rng,
}

impl Writer<'_> {
    /// A stream that lasts until after the last moment, and sometimes a few further records.
    fn stream(&mut self) -> Vec<Command> {
        let (first, last) = (self.moments.iter().copied().min().unwrap_or(0), self.moments.iter().copied().max().unwrap_or(0));
        let start = if self.rng.ratio(1, 2) { self.near(first) } else { self.rng.up_to(first) };
        let end = start.max(last) + MAX_DISTANCE;
        let per =
            pick(self.rng, &STREAM_INTERVALS).max(self.min_interval).max((end - start) / MAX_STREAM_RECORDS / MILLISECOND * MILLISECOND);
        let rate = Command::Rate { producer: self.producer.clone(), rate: Rate { count: 1, per }, send: pick(self.rng, self.destinations) };
        let further = if self.min_interval == 0 && self.rng.ratio(1, 3) { self.sends() } else { Vec::new() };
        [vec![after(start, rate), after(end, Command::RateOff { producer: self.producer.clone() })], further].concat()
    }

    fn sends(&mut self) -> Vec<Command> {
        (1..).zip(self.burst_times(0)).map(|(number, at)| after(at, self.send(number))).collect()
    }

    /// Transactions with a few records each. Some stay open for a moment, or for the `longest` time.
    fn transactions(&mut self, may_abort: bool, longest: Micros) -> Vec<Command> {
        let (producer, mut commands) = (self.producer, Vec::new());
        let open_for = pick(self.rng, &[0, 0, CONNECT_DURATION, longest]);
        let mut times = self.burst_times(TRANSACTION_INTERVAL + open_for);
        if open_for > TRANSACTION_INTERVAL {
            // The commit, and not the beginning, is then close to a moment of a fault.
            times = vec![(pick(self.rng, &times) - open_for).max(0)];
        }
        for at in times {
            commands.push(after(at, Command::Begin { producer: producer.clone() }));
            for _ in 0..=self.rng.below(3) {
                commands.push(after(at, self.send(commands.len())));
            }
            commands.push(match may_abort && self.rng.ratio(1, 2) {
                // An abort drops the records that have not been sent.
                true => after(at + open_for.max(CONNECT_DURATION), Command::Abort { producer: producer.clone() }),
                false => after(at + open_for, Command::Commit { client: producer.clone() }),
            });
        }
        commands
    }

    fn send(&mut self, number: usize) -> Command {
        let mut send = pick(self.rng, self.destinations);
        let keys = Vec::from_iter(send.key.iter().flat_map(|keys| keys.split(',')).map(Rc::<str>::from));
        send.key = (!keys.is_empty()).then(|| pick(self.rng, &keys));
        let is_tombstone = self.is_compacted && send.key.is_some() && self.rng.ratio(1, 4);
        send.value = (!is_tombstone).then(|| format!("{}{number}", send.value.as_deref().unwrap_or("random-")).into());
        Command::Send { producer: self.producer.clone(), send }
    }

    /// The times of a few bursts of writes, in ascending order, and at least `min_interval` apart.
    fn burst_times(&mut self, min_interval: Micros) -> Vec<Micros> {
        // An earlier write gives the producer its connections and its metadata.
        let mut times = Vec::from_iter(self.rng.ratio(1, 2).then_some(0));
        if self.rng.ratio(1, 3) {
            for moment in self.moments {
                let start = (moment - self.rng.up_to(2 * SECOND)).max(0);
                times.extend((0..STEADY_BURST_LENGTH).map(|index| start + index * SECOND));
            }
        } else {
            for _ in 0..=self.rng.below(MAX_BURSTS) {
                let moment = pick(self.rng, self.moments);
                let (start, interval, length) = if self.rng.ratio(1, 2) {
                    // A dense burst races with the start of a fault, or with another of its moments.
                    let moment = if self.rng.ratio(1, 2) { pick(self.rng, self.starts) } else { moment };
                    ((moment - self.rng.up_to(RACE_DURATION)).max(0), pick(self.rng, &RACE_INTERVALS), pick(self.rng, &BURST_LENGTHS[2..]))
                } else {
                    (self.near(moment), pick(self.rng, &BURST_INTERVALS), pick(self.rng, &BURST_LENGTHS))
                };
                times.extend((0..length).map(|index| start + index * interval));
            }
        }
        times.sort_unstable();
        for index in 1..times.len() {
            times[index] = times[index].max(times[index - 1] + min_interval.max(self.min_interval));
        }
        times
    }

    fn near(&mut self, moment: Micros) -> Micros {
        let distance = if self.rng.ratio(1, 2) { random_delay(self.rng, MAX_DISTANCE) } else { self.rng.up_to(MAX_DISTANCE / 2) };
        (if self.rng.ratio(1, 3) { moment - distance } else { moment + distance }).max(0)
    }
}
