//! Chooses the records that clients write during a search. Without writes, "no loss found" would mean little.

use super::hash::hash;
use super::partitions::{Classifier, PartitionClass};
use super::run::SearchRun;
use crate::cluster::ProducerNode;
use crate::kafka::record::TopicPartition;
use crate::language::command::{Acknowledgement, Command, Promise, Rate, SendSpec};
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND, SortedMap};
use crate::world::World;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The delay between the records that a producer sends by default. It is long enough to make a batch of each, and short enough for two
/// batches to be in flight at once.
pub(super) const RECORD_INTERVAL: Micros = 10 * MILLISECOND;
/// With a longer `linger.ms`, the delay between records exceeds it by this much.
const LINGER_MARGIN: Micros = 5 * MILLISECOND;
/// How long a new producer needs to connect. It puts the records that it gets meanwhile into one batch, where they cannot be reordered.
pub(super) const CONNECT_DURATION: Micros = 100 * MILLISECOND;
/// An estimate, with a margin, of the consecutive messages between a new producer's first connection and its first ack.
const MESSAGES_PER_FIRST_WRITE: Micros = 16;
/// The time from the beginning of a producer's transaction to that of its next one. Without a fault, the first is complete by then.
pub(super) const TRANSACTION_INTERVAL: Micros = 250 * MILLISECOND;
/// The consecutive messages between a request with `acks=all` and the next one: the request, two rounds of fetches, and the response.
const MESSAGES_PER_WRITE: Micros = 6;
const RECORDS_PER_PARTITION: Micros = 2;
/// With acks=1, each record is a race between its ack and its replication, so two records often show only one order.
const RECORDS_PER_PARTITION_WITH_ACKS_1: Micros = 6;
/// The records that a producer sends to a partition fit into a batch of this size.
const MAX_BATCH_BYTES: i32 = 1024;
/// A producer writes to at most this many partitions, because each partition adds injection times to try.
const MAX_PARTITIONS_PER_PRODUCER: usize = 6;
/// The time between the records of a stream that follows a fault, unless a consumer is too slow for that.
const LATE_STREAM_INTERVAL: Micros = SECOND;
/// The keys of a steady stream. Without keys the producer would stick to one random partition, and the result would depend on that choice.
pub(super) const STREAM_KEYS: &str = "a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q,r,s,t,u,v,w,x,y,z";
/// How many keys a stream gets for partitions that [`STREAM_KEYS`] miss. With more, each partition would get too few records.
const MAX_EXTRA_KEYS: usize = 26;

/// The writes that follow a fault, after the search's own traffic is over.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum LateWrite {
    /// The traffic comes again after this time.
    After(Micros),
    /// The [streams](late_streams) with this index begin.
    Stream(usize),
}

impl LateWrite {
    /// The commands to apply together with the fault. For `key-order`, only the first records of `traffic` come after the delay, and all
    /// of it later: a gap takes a batch that expires and a later one that does not. A second batch that is still unsent would take in the
    /// later records, and expire with them.
    pub(super) fn commands(self, world: &World, promise: &Promise, traffic: &[Command]) -> Vec<Command> {
        let delay = match self {
            LateWrite::After(delay) => delay,
            LateWrite::Stream(index) => return late_streams(world, traffic, index),
        };
        let is_split = *promise == Promise::KeyOrder && transactional_producers(world).is_empty();
        let all = || traffic.iter().filter(|command| is_repeatable(command));
        let first = all().filter(|command| is_split && !matches!(command, Command::After { .. }));
        let first = first.map(|command| repeated(command, delay, "single"));
        let delay = if is_split { delay + super::durations::delivery_margin(world) } else { delay };
        first.chain(all().map(|command| repeated(command, delay, "late"))).collect()
    }

    /// No further fault follows a stream, because each of its records would add instants to try.
    pub(super) fn is_stream(self) -> bool {
        matches!(self, LateWrite::Stream(_))
    }
}

/// Returns a steady stream for each producer of `traffic`, to the one of its destinations with this index. A stream has no transactions, and
/// replaces one that the producer has already.
fn late_streams(world: &World, traffic: &[Command], index: usize) -> Vec<Command> {
    let (transactional, mut destinations) = (transactional_producers(world), destinations(traffic));
    destinations.retain(|producer, _| !transactional.contains(producer));
    // A consumer that falls behind even without a fault would show nothing about the fault.
    let count = destinations.values().filter(|of| index < of.len()).count() as Micros;
    let per = LATE_STREAM_INTERVAL.max(slowest_processing(world).saturating_mul(2 * count));
    let stream = |(producer, destinations): (&Rc<str>, Vec<SendSpec>)| {
        let send = destinations.into_iter().nth(index)?;
        Some(Command::Rate { producer: producer.clone(), rate: Rate { count: 1, per }, send })
    };
    destinations.into_iter().filter_map(stream).collect()
}

/// The partitions or keys that each producer of `traffic` writes to.
pub(super) fn destinations(traffic: &[Command]) -> SortedMap<&Rc<str>, Vec<SendSpec>> {
    let mut destinations = SortedMap::<&Rc<str>, Vec<SendSpec>>::new();
    for (producer, send) in traffic.iter().filter_map(send_of) {
        // Without a partition, the key selects it.
        let destination = SendSpec { key: send.partition.map(own_key).or(send.key.clone()), value: None, count: None, ..send.clone() };
        let known = destinations.entry(producer).or_default();
        known.extend((!known.contains(&destination)).then_some(destination));
    }
    destinations
}

/// The key of the search's records in a partition. A key that is also in another partition would put `key-order` in doubt.
pub(super) fn own_key(partition: i32) -> Rc<str> {
    format!("search-{partition}").into()
}

/// The longest time that a consumer spends on a record.
pub(super) fn slowest_processing(world: &World) -> Micros {
    world.consumers().filter_map(|(_, consumer)| consumer.process).max().unwrap_or_default()
}

/// Whether the search can add streams. It can't if a slow consumer already has one to keep up with.
pub(super) fn has_room(world: &World) -> bool {
    slowest_processing(world) == 0 || !has_stream(world)
}

/// Returns the late streams that can be tried with this traffic.
pub(super) fn possible_streams(world: &World, traffic: &[Command]) -> Vec<LateWrite> {
    (0..).take_while(|index| has_room(world) && !late_streams(world, traffic, *index).is_empty()).map(LateWrite::Stream).collect()
}

/// Returns one `rate` command for each pair of a producer and a topic. Each producer sends `count` records per second, spread over the
/// partitions of its topic.
pub fn stream_commands(world: &World, streams: Vec<(Rc<str>, Rc<str>)>, count: u32) -> Vec<Command> {
    let stream = |(producer, topic): (Rc<str>, Rc<str>)| {
        let keys = Vec::from_iter([STREAM_KEYS.to_owned()].into_iter().chain(extra_keys(world, &producer, &topic).unwrap_or_default()));
        let send = SendSpec { topic, partition: None, key: Some(keys.join(",").into()), value: None, count: None };
        Command::Rate { producer, rate: Rate { count, per: SECOND }, send }
    };
    streams.into_iter().map(stream).collect()
}

/// Returns a key for each partition that [`STREAM_KEYS`] miss. If there are too many, those with the smallest ISR come first.
fn extra_keys(world: &World, producer: &str, topic: &str) -> Option<Vec<String>> {
    let key_hash = world.producer(world.client(producer)?)?.client.config().key_hash;
    let partitions = &world.metadata()?.topics.get(topic)?.partitions;
    let partition_of = |key: &str| key_hash.partition(key.as_bytes(), partitions.len() as u32) as usize;
    let mut missed = Vec::from_iter((0..partitions.len()).filter(|index| STREAM_KEYS.split(',').all(|key| partition_of(key) != *index)));
    missed.sort_by_cached_key(|index| partitions[*index].isr.len());
    let key_for = |index: &usize| (0..100 * partitions.len()).map(|number| format!("k{number}")).find(|key| partition_of(key) == *index);
    Some(missed.iter().take(MAX_EXTRA_KEYS).filter_map(key_for).collect())
}

/// Returns one running producer for each `acks` value, with the topic of its latest record. A producer that has sent nothing gets the topic
/// with the smallest ISR, if possible among those with a partition whose replicas satisfy `is_at_risk`. Transactional producers are left
/// out, because a stream does not begin or commit transactions.
pub fn streaming_producers(world: &World, is_at_risk: impl Fn(&[i32]) -> bool) -> Vec<(Rc<str>, Rc<str>)> {
    let rank = |topic: &&Rc<str>| {
        let partitions = &world.metadata()?.topics.get(*topic)?.partitions;
        Some((!partitions.iter().any(|state| is_at_risk(&state.replicas)), partitions.iter().map(|state| state.isr.len()).min()))
    };
    let mut known = BTreeSet::new();
    let can_stream =
        |node: &NodeId, producer: &ProducerNode| world.is_running(node.0) && producer.client.config().transactional_id.is_none();
    let running = world.producers().filter(|(node, producer)| can_stream(node, producer) && known.insert(producer.client.config().acks));
    let with_topic = |(node, producer): (&NodeId, &ProducerNode)| {
        let latest = world.ledger.recent_sends(*node).next_back().map(|sent| &sent.partition.topic);
        Some((producer.name.clone(), latest.or_else(|| world.user_topics().min_by_key(rank))?.clone()))
    };
    running.filter_map(with_topic).collect()
}

/// Returns the names of the running producers that have transactions, and so get no stream from [`stream_commands`].
pub fn transactional_producers(world: &World) -> Vec<Rc<str>> {
    let running = world.producers().filter(|(node, of)| world.is_up(**node) && of.client.config().transactional_id.is_some());
    running.map(|(_, producer)| producer.name.clone()).collect()
}

/// Whether a running producer sends a steady stream.
pub fn has_stream(world: &World) -> bool {
    streams(world).next().is_some()
}

/// The topic and the `acks` of each running producer's steady stream.
pub(super) fn streams(world: &World) -> impl Iterator<Item = (&Rc<str>, i16)> {
    let running = world.producers().filter(|(node, _)| world.is_up(**node));
    running.filter_map(|(_, producer)| Some((&producer.rate.as_ref()?.send.topic, producer.client.config().acks)))
}

/// What the producers write during a search.
#[derive(Default)]
pub(super) struct Traffic {
    pub(super) commands: Vec<Command>,
    /// Partitions that differ from all written ones, but exceed the limit per producer.
    pub(super) left_out: BTreeSet<TopicPartition>,
}

/// Returns the default traffic: each running producer sends a few records to one partition of each class, in a transaction for each if it
/// is transactional. Of several producers with the same configuration, only one writes to a class.
pub(super) fn default_traffic(base: &SearchRun, classifier: &Classifier, topic: Option<&str>, promise: &Promise) -> Traffic {
    let (world, mut traffic) = (&base.world, Traffic::default());
    let mut written = BTreeSet::new();
    let transactional = transactional_producers(world).into_iter().filter_map(|name| world.client(&name));
    let transactions =
        transactional.map(|node| target_classes(world, classifier, node, topic, promise).len().min(MAX_PARTITIONS_PER_PRODUCER)).max();
    let is_compacted_later = world.deferred_lines().any(|line| line.undeferred().setting("cleanup.policy").is_some());
    for (node, producer) in
        world.producers().filter(|(node, _)| world.is_running(node.0) && !base.application.fenced_producers.contains(node))
    {
        let is_transactional = producer.client.config().transactional_id.is_some();
        // The transactional id is part of this, because it selects the coordinator.
        let settings: BTreeSet<u64> = producer.configs.iter().filter(|(name, _)| &**name != "client.id").map(hash).collect();
        let kind = (settings, classifier.fault_kinds(*node), classifier.is_singled_out(*node).then_some(*node));
        let classes = target_classes(world, classifier, *node, topic, promise).into_iter();
        let mut partitions: Vec<TopicPartition> =
            classes.filter(|(class, _)| written.insert((kind.clone(), class.clone()))).map(|(_, one)| one).collect();
        traffic.left_out.extend(partitions.drain(partitions.len().min(MAX_PARTITIONS_PER_PRODUCER)..));
        let name = || producer.name.clone();
        let send = |partition: &TopicPartition, value: &str| {
            // A compacted topic refuses records without a key, and only a key can be left with an outdated value. If the producer's
            // latest record had no key, these get none either, so that the search shows the refusal.
            let latest = world.ledger.recent_sends(*node).rfind(|sent| sent.partition.topic == partition.topic);
            let has_keys = latest.is_none_or(|sent| sent.key.is_some());
            let key = ((has_keys && (is_compacted_later || world.is_compacted(&partition.topic))) || *promise == Promise::KeyOrder)
                .then(|| own_key(partition.partition));
            let (topic, partition) = (partition.topic.clone(), Some(partition.partition));
            Command::Send { producer: name(), send: SendSpec { topic, partition, key, value: Some(value.into()), count: None } }
        };
        let count = if producer.client.config().acks == 1 { RECORDS_PER_PARTITION_WITH_ACKS_1 } else { RECORDS_PER_PARTITION };
        // Records in a single batch can't be reordered, and `flush.messages` may flush them all before their ack. A broker that
        // has restarted recognizes the retry of only the last batch (`ProducerStateManager.writeSnapshot`).
        let can_duplicate = *promise == Promise::StoredOnce && producer.client.config().idempotence && !is_transactional;
        let needs_batches =
            *promise == Promise::KeyOrder || can_duplicate || partitions.iter().any(|partition| flushes_in_groups(world, &partition.topic));
        let connects_first = needs_batches && world.ledger.recent_sends(*node).next().is_none();
        // An open transaction holds back only the records that follow it in the log.
        let followed = transactions.filter(|_| matches!(promise, Promise::ReadWithin(_)) && !is_transactional);
        let (start, first) = if connects_first || followed.is_some() { (CONNECT_DURATION, 0) } else { (0, 1) };
        // Records that are more than `linger.ms` apart get separate batches. A transaction must not wait that long.
        let linger = if promise.is_about_writes() && !is_transactional { producer.client.config().linger } else { 0 };
        let (count, interval) = match followed {
            Some(transactions) => (transactions as Micros, TRANSACTION_INTERVAL),
            None => (count, RECORD_INTERVAL.max(linger + LINGER_MARGIN)),
        };
        // A second transaction follows the first at once. This is how long it stays open, and how it ends.
        let second_transaction = match promise {
            // An abort drops the records that have not been sent.
            Promise::NoAbortedRead => Some((CONNECT_DURATION + batch_duration(world, producer), Command::Abort { producer: name() })),
            // Its write has to wait for the markers of the first.
            Promise::WriteWithin(_) => Some((0, Command::Commit { client: name() })),
            _ => None,
        };
        let transaction_interval = TRANSACTION_INTERVAL + second_transaction.as_ref().map_or(0, |(open_for, _)| *open_for);
        for (index, partition) in (0..).zip(&partitions) {
            // In one transaction, a partition that delays the commit would hide what happens to an earlier commit.
            let begin = if is_transactional { index * transaction_interval } else { 0 };
            let at = |step| begin + start + step * interval;
            traffic.commands.extend(is_transactional.then(|| after(begin, Command::Begin { producer: name() })));
            traffic.commands.push(after(begin, send(partition, "record-1")));
            let later = (first..count).zip(2..);
            traffic.commands.extend(later.map(|(step, number)| after(at(step), send(partition, &format!("record-{number}")))));
            traffic.commands.extend(is_transactional.then(|| after(at(count), Command::Commit { client: name() })));
            if is_transactional && let Some((open_for, end)) = &second_transaction {
                let writes = [Command::Begin { producer: name() }, send(partition, "record-next")];
                traffic.commands.extend(writes.map(|command| after(at(count), command)));
                traffic.commands.push(after(at(count) + open_for, end.clone()));
            }
            // If the other records share a batch that is flushed, this one is acknowledged without a flush. If they fill their batch, only
            // this one waits for `linger.ms`.
            let may_skip_linger = matches!(promise, Promise::WriteWithin(_)) && producer.client.config().batch_size_bytes < MAX_BATCH_BYTES;
            if !is_transactional && (may_skip_linger || flushes_in_groups(world, &partition.topic)) {
                traffic.commands.push(after(at(count) + batch_duration(world, producer), send(partition, "record-alone")));
            }
        }
    }
    traffic.commands = base.application.with_offsets(traffic.commands);
    let pause = match promise {
        // A group without a commit may skip the records that it would otherwise read again.
        Promise::ReadOnce => {
            let intervals = world.consumers().map(|(_, consumer)| consumer.client.config().auto_commit_interval);
            Some(intervals.max().unwrap_or_default() + SECOND)
        }
        // Each producer's second round follows the transaction that another one may have left open.
        Promise::ReadWithin(_) if transactional_producers(world).len() > 1 => Some(SECOND),
        _ => None,
    };
    if let Some(pause) = pause {
        let delay = pause + transactions.unwrap_or(0) as Micros * TRANSACTION_INTERVAL;
        traffic.commands.extend(Vec::from_iter(traffic.commands.iter().map(|command| repeated(command, delay, "again"))));
    }
    traffic
}

/// Returns a command that applies `command` after `delay`, or the command itself if there is no delay.
pub(super) fn after(delay: Micros, command: Command) -> Command {
    if delay == 0 { command } else { Command::After { delay, command: Rc::new(command) } }
}

/// Returns a command that repeats a [repeatable](is_repeatable) one `delay` later. The value of a record gets the `suffix`.
pub(super) fn repeated(command: &Command, delay: Micros, suffix: &str) -> Command {
    let command = match command {
        Command::After { delay: own, command } => return repeated(command, delay + own, suffix),
        Command::Send { producer, send } => {
            let value = send.value.as_ref().map(|value| format!("{value}-{suffix}").into());
            Command::Send { producer: producer.clone(), send: SendSpec { value, ..send.clone() } }
        }
        _ => command.clone(),
    };
    Command::After { delay, command: Rc::new(command) }
}

/// Whether a command is a send, a transaction's begin, offsets or end, or a consumer's confirmation of all that it has read, now or later.
pub(super) fn is_repeatable(command: &Command) -> bool {
    match command {
        Command::After { command, .. } => is_repeatable(command),
        Command::Acknowledge { records: None, answer: Acknowledgement::Accept, .. } => true,
        _ => matches!(
            command,
            Command::Send { .. } | Command::Begin { .. } | Command::Offsets { .. } | Command::Commit { .. } | Command::Abort { .. }
        ),
    }
}

/// A time within which a producer gets a batch acknowledged if nothing fails, even if it has to connect first.
fn batch_duration(world: &World, producer: &ProducerNode) -> Micros {
    (producer.client.config().linger + CONNECT_DURATION + MESSAGES_PER_FIRST_WRITE * longest_latency(world)) / MILLISECOND * MILLISECOND
}

/// The time that a producer needs for each record of a burst. That is 0 unless its batches are too small for one, and a link is slow.
pub(super) fn time_per_record(world: &World, producer: &ProducerNode) -> Micros {
    let has_small_batches = producer.client.config().batch_size_bytes < MAX_BATCH_BYTES;
    if has_small_batches { MESSAGES_PER_WRITE * longest_latency(world) } else { 0 }
}

/// The highest latency of a link that the scenario has changed.
fn longest_latency(world: &World) -> Micros {
    world.network.changed_links().map(|(_, link)| link.latency).max().unwrap_or_default()
}

/// Whether `flush.messages` exceeds 1 for a topic, and is low enough for the default traffic to reach it.
fn flushes_in_groups(world: &World, topic: &Rc<str>) -> bool {
    world.brokers.values().any(|broker| (2..=RECORDS_PER_PARTITION_WITH_ACKS_1).contains(&world.log_config(broker, topic).flush.messages))
}

/// Returns the classes of partitions that a producer writes to, each with one of its partitions. The producer writes to `topic`, or else to
/// the topics that it has written to. It writes to all topics if it has not written yet. If no fault can hurt its own, it
/// writes to those that no other running producer has written to.
/// The classes that the faults affect only indirectly come last.
fn target_classes(
    world: &World,
    classifier: &Classifier,
    producer: NodeId,
    topic: Option<&str>,
    promise: &Promise,
) -> Vec<(PartitionClass, TopicPartition)> {
    let latest = world.ledger.recent_sends(producer).next_back().map(|sent| &sent.partition);
    // An open transaction holds back other producers' records only if they write to the same partition.
    let needs_common_partitions = matches!(promise, Promise::ReadWithin(_)) && !transactional_producers(world).is_empty();
    let classes_of = |is_wanted: &dyn Fn(&Rc<str>) -> bool| {
        let mut classes = BTreeMap::new();
        let latest = latest.filter(|partition| is_wanted(&partition.topic) && !needs_common_partitions).cloned();
        for partition in
            latest.into_iter().chain(world.user_topics().filter(|topic| is_wanted(topic)).flat_map(|topic| world.partitions(topic)))
        {
            if let Some(class) = classifier.class_for(producer, &partition, promise) {
                classes.entry(class).or_insert(partition);
            }
        }
        classes
    };
    let has_written =
        |producer, topic: &Rc<str>| world.partitions(topic).iter().any(|one| world.ledger.latest_record_of(one, producer).is_some());
    let own: Vec<&Rc<str>> = match world.user_topics().find(|name| topic == Some(name)) {
        Some(topic) => vec![topic],
        None => world
            .user_topics()
            .filter(|topic| has_written(producer, topic) || latest.is_some_and(|latest| latest.topic == **topic))
            .collect(),
    };
    let mut classes = classes_of(&|topic| own.contains(&topic));
    if topic.is_none() && !classes.keys().any(PartitionClass::can_be_hurt) {
        let others = Vec::from_iter(world.producers().map(|(node, _)| *node).filter(|node| *node != producer && world.is_running(node.0)));
        let all = classes_of(&|topic| own.is_empty() || !others.iter().any(|other| has_written(*other, topic)));
        if classes.is_empty() || all.keys().any(PartitionClass::can_be_hurt) {
            classes = all;
        }
    }
    // Leave out the classes where a write would show nothing, unless there are no others.
    if promise.needs_readers() && classes.keys().any(PartitionClass::is_read) {
        classes.retain(|class, _| class.is_read());
    }
    // Through coordinators and metadata requests, a broker also affects the transactions, reads and waits of other brokers' partitions.
    let is_plain = world.producer(producer).is_some_and(|of| of.client.config().transactional_id.is_none());
    let needs_all = *promise != Promise::NothingLost || !is_plain || !classes.keys().any(PartitionClass::can_be_hurt);
    let (mut targets, others): (Vec<_>, Vec<_>) =
        classes.into_iter().partition(|(class, _)| class.can_be_hurt() || class.is_degraded() || class.may_change_later());
    targets.extend(others.into_iter().filter(|_| needs_all));
    targets
}

/// Returns the producers that send to a specific partition in these commands, each with its partitions.
pub fn writes(commands: &[Command]) -> Vec<(Rc<str>, Vec<TopicPartition>)> {
    let mut writes: BTreeMap<Rc<str>, BTreeSet<TopicPartition>> = BTreeMap::new();
    for (producer, send) in commands.iter().filter_map(send_of) {
        if let Some(partition) = send.partition {
            writes.entry(producer.clone()).or_default().insert(TopicPartition::new(&send.topic, partition));
        }
    }
    writes.into_iter().map(|(producer, partitions)| (producer, partitions.into_iter().collect())).collect()
}

/// Whether a fault could lose data: acknowledged records exist, or a producer will write during the search.
pub fn has_something_to_lose(world: &World) -> bool {
    let topics = world.metadata().into_iter().flat_map(|image| image.topics.keys());
    !streaming_producers(world, |_| true).is_empty()
        || !transactional_producers(world).is_empty()
        || topics.flat_map(|topic| world.partitions(topic)).any(|partition| world.ledger.acknowledged_count(&partition) > 0)
}

/// Returns the topics that neither the `meanwhile` commands nor a steady stream write to.
pub fn idle_topics(world: &World, meanwhile: &[Command]) -> Vec<String> {
    let streams = world.producers().filter_map(|(_, producer)| Some(&producer.rate.as_ref()?.send));
    let sends: Vec<&SendSpec> = meanwhile.iter().filter_map(send_of).map(|(_, send)| send).chain(streams).collect();
    world.user_topics().filter(|topic| sends.iter().all(|send| send.topic != **topic)).map(ToString::to_string).collect()
}

/// The producer and the records of a command that sends records, now or later.
pub(super) fn send_of(command: &Command) -> Option<(&Rc<str>, &SendSpec)> {
    match command {
        Command::Send { producer, send } | Command::Produce { producer, send } | Command::Rate { producer, send, .. } => {
            Some((producer, send))
        }
        Command::After { command, .. } => send_of(command),
        _ => None,
    }
}
