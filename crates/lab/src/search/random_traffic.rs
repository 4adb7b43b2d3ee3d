//! Generates the writes of a random run. Some harm needs a record at a certain moment of a fault, such as just before an election or just
//! after a heal, and the few records of the systematic cases meet only some of these moments.

use super::random::{pick, random_delay};
use super::report::SearchSpec;
use super::scope::Scope;
use super::traffic::{self, CONNECT_DURATION, RECORD_INTERVAL, STREAM_KEYS, TRANSACTION_INTERVAL};
use crate::language::command::{Command, Promise, Rate, SendSpec};
use crate::sim::rng::Rng;
use crate::sim::{MILLISECOND, Micros, SECOND};
use std::rc::Rc;

const STREAM_INTERVALS: [Micros; 4] = [200 * MILLISECOND, SECOND, SECOND, 3 * SECOND];
/// The records of a stream are further apart if there would be more than this many.
const MAX_STREAM_RECORDS: Micros = 300;
const MAX_BURSTS: u64 = 3;
const BURST_LENGTHS: [Micros; 4] = [1, 2, 4, 12];
/// In some runs, each moment of a fault gets this many writes, one per second.
const STEADY_BURST_LENGTH: Micros = 8;
const BURST_INTERVALS: [Micros; 3] = [RECORD_INTERVAL, TRANSACTION_INTERVAL, SECOND];
/// How long before or after a moment of a fault the writes can begin or end.
const MAX_DISTANCE: Micros = 15 * SECOND;

/// Whether other writes can take the place of the scope's traffic. They must not change the meaning of the promise, get in between the
/// scenario's own transactions, or add to a stream that a slow consumer already has to keep up with.
pub(super) fn is_possible(scope: &Scope) -> bool {
    let has_transactions = scope.base.world.deferred_lines().any(|line| matches!(line.undeferred(), Command::Begin { .. }));
    let has_sends = scope.traffic.iter().any(|command| traffic::send_of(command).is_some());
    scope.can_repeat() && has_sends && !has_transactions && traffic::has_room(&scope.trial.world)
}

/// Returns writes to the destinations of the scope's traffic near the `moments`, which count from the start of the search.
pub(super) fn generate(scope: &Scope, spec: &SearchSpec, moments: &[Micros], rng: &mut Rng) -> Vec<Command> {
    let world = &scope.trial.world;
    let (transactional, all) = (traffic::transactional_producers(world), traffic::destinations(&scope.traffic));
    // A consumer that falls behind even without a fault would show nothing about the fault.
    let min_interval = traffic::slowest_processing(world).saturating_mul(4 * all.len() as Micros);
    let mut commands = Vec::new();
    for (producer, destinations) in all.iter() {
        let node = world.client(producer).and_then(|node| world.producer(node));
        // Nor would a producer that can't keep up with a burst.
        let per_record = node.filter(|_| scope.promise.limit().is_some()).map_or(0, |of| traffic::time_per_record(world, of));
        let mut writer = Writer { producer, destinations, moments, min_interval: min_interval.max(per_record), rng };
        let has_own_stream = node.is_some_and(|of| of.rate.is_some());
        commands.extend(if transactional.contains(producer) {
            writer.transactions(scope.promise == Promise::NoAbortedRead)
        } else if has_own_stream || writer.rng.ratio(1, 3) {
            writer.sends()
        } else {
            writer.stream(spec.meanwhile.is_empty())
        });
    }
    scope.base.application.with_offsets(commands)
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
    /// The shortest time between two writes.
    min_interval: Micros,
    rng: &'a mut Rng,
}

impl Writer<'_> {
    /// A stream that lasts until after the last moment. If `may_spread` is set, it can go to all partitions of its topic.
    fn stream(&mut self, may_spread: bool) -> Vec<Command> {
        let (first, last) = (self.moments.iter().copied().min().unwrap_or(0), self.moments.iter().copied().max().unwrap_or(0));
        let start = if self.rng.ratio(1, 2) { self.near(first) } else { self.rng.up_to(first) };
        let end = start.max(last) + MAX_DISTANCE;
        let per =
            pick(self.rng, &STREAM_INTERVALS).max(self.min_interval).max((end - start) / MAX_STREAM_RECORDS / MILLISECOND * MILLISECOND);
        let mut send = pick(self.rng, self.destinations);
        if may_spread && self.rng.ratio(1, 3) {
            (send.partition, send.key) = (None, Some(STREAM_KEYS.into()));
        }
        let rate = Command::Rate { producer: self.producer.clone(), rate: Rate { count: 1, per }, send };
        vec![after(start, rate), after(end, Command::RateOff { producer: self.producer.clone() })]
    }

    fn sends(&mut self) -> Vec<Command> {
        let destinations = self.some_destinations();
        (1..).zip(self.burst_times(0)).map(|(number, at)| after(at, self.send(&destinations, number))).collect()
    }

    /// Transactions with one or two records each. If `may_abort` is set, about half of them are aborted.
    fn transactions(&mut self, may_abort: bool) -> Vec<Command> {
        let (producer, destinations, mut commands) = (self.producer, self.some_destinations(), Vec::new());
        for at in self.burst_times(TRANSACTION_INTERVAL) {
            commands.push(after(at, Command::Begin { producer: producer.clone() }));
            for _ in 0..=self.rng.below(2) {
                commands.push(after(at, self.send(&destinations, commands.len())));
            }
            commands.push(match may_abort && self.rng.ratio(1, 2) {
                // An abort drops the records that have not been sent.
                true => after(at + CONNECT_DURATION, Command::Abort { producer: producer.clone() }),
                false => after(at, Command::Commit { client: producer.clone() }),
            });
        }
        commands
    }

    /// All destinations, or one of them. A write to another leader can hide harm, because it gives the producer a working connection.
    fn some_destinations(&mut self) -> Vec<SendSpec> {
        if self.rng.ratio(1, 3) { self.destinations.to_vec() } else { vec![pick(self.rng, self.destinations)] }
    }

    fn send(&mut self, destinations: &[SendSpec], number: usize) -> Command {
        let send = SendSpec { value: Some(format!("random-{number}").into()), ..pick(self.rng, destinations) };
        Command::Send { producer: self.producer.clone(), send }
    }

    /// The times of a few bursts of writes, in ascending order, and at least `min_interval` apart.
    fn burst_times(&mut self, min_interval: Micros) -> Vec<Micros> {
        let mut times = Vec::new();
        // An earlier write gives the producer its connections and its metadata.
        times.extend(self.rng.ratio(1, 2).then_some(0));
        if self.rng.ratio(1, 3) {
            for moment in self.moments {
                let start = (moment - self.rng.up_to(2 * SECOND)).max(0);
                times.extend((0..STEADY_BURST_LENGTH).map(|index| start + index * SECOND));
            }
        } else {
            for _ in 0..=self.rng.below(MAX_BURSTS) {
                let moment = pick(self.rng, self.moments);
                let (start, interval) = (self.near(moment), pick(self.rng, &BURST_INTERVALS));
                times.extend((0..pick(self.rng, &BURST_LENGTHS)).map(|index| start + index * interval));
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
