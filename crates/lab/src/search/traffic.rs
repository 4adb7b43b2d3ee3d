//! Chooses the records that clients write during a search. Without writes, "no loss" would mean little.

use super::outline::hash;
use super::partitions::Classifier;
use super::report::SearchSpec;
use super::run::SearchRun;
use crate::cluster::ProducerNode;
use crate::kafka::record::TopicPartition;
use crate::language::command::{Acknowledgement, Command, Promise, Rate, SendSpec, SubscriptionSpec};
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::World;
use std::collections::BTreeSet;
use std::rc::Rc;

const OWN_PRODUCER: &str = "search-producer";
const OWN_CONSUMER: &str = "search-consumer";
/// The delay between the records that a producer sends by default. It is long enough to make a batch of each, and short enough for two
/// batches to be in flight at once.
pub(super) const RECORD_INTERVAL: Micros = 10 * MILLISECOND;
/// How long a new producer needs to connect. It puts the records that it gets meanwhile into one batch, where they cannot be reordered.
pub(super) const CONNECT_DURATION: Micros = 100 * MILLISECOND;
/// The time from the beginning of a producer's transaction to that of its next one. Without a fault, the first is complete by then.
pub(super) const TRANSACTION_INTERVAL: Micros = 250 * MILLISECOND;
/// With acks=1, each record is a race between its ack and its replication, so two records often show only one order.
const RECORDS_PER_PARTITION_WITH_ACKS_1: Micros = 6;
/// A producer writes to at most this many partitions, because each partition adds injection times to try.
const MAX_PARTITIONS_PER_PRODUCER: usize = 6;
/// The keys of a steady stream. Without keys the producer would stick to one random partition, and the result would depend on that choice.
pub(super) const STREAM_KEYS: &str = "a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q,r,s,t,u,v,w,x,y,z";
/// How many keys a stream gets for partitions that [`STREAM_KEYS`] miss. With more, each partition would get too few records.
const MAX_EXTRA_KEYS: usize = 26;

/// Returns one `rate` command for each pair of a producer and a topic. Each producer sends `count` records per second, spread over the
/// partitions of its topic.
pub fn stream_commands(world: &World, streams: Vec<(Rc<str>, Rc<str>)>, count: u32) -> Vec<Command> {
    let stream = |(producer, topic): (Rc<str>, Rc<str>)| {
        let keys = Vec::from_iter([STREAM_KEYS.to_owned()].into_iter().chain(extra_keys(world, &producer, &topic).unwrap_or_default()));
        let send = SendSpec { topic, partition: None, key: Some(keys.join(",").into()), value: None, count: None, size: None };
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
    world.producers().any(|(node, producer)| world.is_up(*node) && producer.rate.is_some())
}

/// Whether a promise has nothing to check unless a consumer reads the records of the search.
pub(super) fn is_about_reads(promise: &Promise) -> bool {
    matches!(promise, Promise::NothingReadLost | Promise::ReadWithin(_) | Promise::ReadOnce | Promise::ReadAll | Promise::NoAbortedRead)
}

/// The topics that a search writes to.
fn chosen_topics<'a>(world: &'a World, spec: &'a SearchSpec) -> impl Iterator<Item = &'a Rc<str>> {
    world.user_topics().filter(|topic| spec.topic.as_deref().is_none_or(|chosen| ***topic == *chosen))
}

/// Returns each running producer with its topics: those that the scenario lets it write to, or else those that no producer has.
pub(super) fn writers(base: &SearchRun, spec: &SearchSpec) -> Vec<(Rc<str>, Vec<Rc<str>>)> {
    let (world, application) = (&base.world, &base.application);
    let own_topics = |node: NodeId, producer: &ProducerNode| {
        let scripted = application.sends.iter().filter(|(sender, _)| *sender == producer.name).map(|(_, send)| &send.topic);
        let all = BTreeSet::from_iter(scripted.chain(world.ledger.recent_sends(node).map(|sent| &sent.partition.topic)));
        Vec::from_iter(world.user_topics().filter(|topic| all.contains(topic)).cloned())
    };
    let running = world.producers().filter(|(node, _)| world.is_running(node.0) && !application.fenced_producers.contains(node));
    let mut writers = Vec::from_iter(running.map(|(node, producer)| (producer.name.clone(), own_topics(*node, producer))));
    let taken = BTreeSet::from_iter(writers.iter().flat_map(|(_, topics)| topics.clone()));
    let free = Vec::from_iter(world.user_topics().filter(|topic| !taken.contains(*topic)).cloned());
    for (name, topics) in &mut writers {
        if topics.is_empty() {
            // An idle producer of the scenario may be meant for any topic.
            *topics = if **name == *OWN_PRODUCER { free.clone() } else { world.user_topics().cloned().collect() };
        }
        topics.retain(|topic| chosen_topics(world, spec).any(|chosen| chosen == topic));
    }
    writers.retain(|(_, topics)| !topics.is_empty());
    writers
}

/// Returns the commands that add clients with Kafka's defaults: a producer if some topic has none, and a consumer if the promise is about
/// reads and the scenario has none.
pub(super) fn own_clients(base: &SearchRun, spec: &SearchSpec) -> Vec<Command> {
    let (world, writers) = (&base.world, writers(base, spec));
    let topics = Vec::from_iter(chosen_topics(world, spec).cloned());
    let needs_producer = topics.iter().any(|topic| writers.iter().all(|(_, own)| !own.contains(topic)));
    let has_consumer = world.consumers().next().is_some() || world.share_consumers().next().is_some();
    let needs_consumer = is_about_reads(&spec.promise) && !has_consumer && !topics.is_empty();
    let consumer = Command::Consumer {
        consumer: OWN_CONSUMER.into(),
        subscription: SubscriptionSpec::Topics(topics),
        group: Some(OWN_CONSUMER.into()),
        process: None,
        configs: Vec::new(),
    };
    let producer = Command::Producer { producer: OWN_PRODUCER.into(), configs: Vec::new() };
    needs_producer.then_some(producer).into_iter().chain(needs_consumer.then_some(consumer)).collect()
}

/// A record for a certain partition. It has a key, which a compacted topic demands and `key-order` is about.
pub(super) fn to_partition(TopicPartition { topic, partition }: &TopicPartition) -> SendSpec {
    SendSpec { partition: Some(*partition), ..keyed(topic, &format!("search-{partition}")) }
}

pub(super) fn keyed(topic: &Rc<str>, keys: &str) -> SendSpec {
    SendSpec { topic: topic.clone(), partition: None, key: Some(keys.into()), value: None, count: None, size: None }
}

/// Returns the traffic of the systematic runs, and the partitions that differ from all that it writes to. The scenario's streams stop,
/// because each of their records would add instants to try. Each producer sends a few records to one partition of each class, in one
/// transaction if it is transactional. Of several producers with the same settings and topics, only one writes.
pub(super) fn default_traffic(
    base: &SearchRun,
    writers: &[(Rc<str>, Vec<Rc<str>>)],
    classifier: &Classifier,
) -> (Vec<Command>, BTreeSet<TopicPartition>) {
    let (world, promise) = (&base.world, &*base.promise);
    let streams = world.producers().filter(|(node, producer)| world.is_running(node.0) && producer.rate.is_some());
    let mut commands = Vec::from_iter(streams.map(|(_, producer)| Command::RateOff { producer: producer.name.clone() }));
    let (mut known, mut left_out) = (BTreeSet::new(), BTreeSet::new());
    for (name, topics) in writers {
        let Some((node, producer)) = world.client(name).and_then(|node| Some((node, world.producer(node)?))) else { continue };
        let settings = BTreeSet::from_iter(producer.configs.iter().filter(|(name, _)| &**name != "client.id").map(hash));
        if !known.insert((settings, topics)) {
            continue;
        }
        let mut partitions = classifier.representatives(topics.iter().flat_map(|topic| world.partitions(topic)), &BTreeSet::new());
        left_out.extend(partitions.drain(partitions.len().min(MAX_PARTITIONS_PER_PRODUCER)..));
        let send_all = |at: Micros, value: String| {
            let send = move |partition| Command::Send {
                producer: name.clone(),
                send: SendSpec { value: Some(value.as_str().into()), ..to_partition(partition) },
            };
            partitions.iter().map(move |partition| after(at, send(partition)))
        };
        let config = producer.client.config();
        let is_transactional = config.transactional_id.is_some();
        let is_about_batches = matches!(promise, Promise::StoredOnce | Promise::KeyOrder) && !is_transactional;
        let count = if config.acks == 1 { RECORDS_PER_PARTITION_WITH_ACKS_1 } else { 2 + Micros::from(is_about_batches) };
        // Records that are more than `linger.ms` apart get separate batches.
        let interval = RECORD_INTERVAL.max(if is_about_batches { config.linger + RECORD_INTERVAL / 2 } else { 0 });
        let second_at = if world.ledger.recent_sends(node).next().is_none() { CONNECT_DURATION.max(interval) } else { interval };
        commands.extend(is_transactional.then(|| Command::Begin { producer: name.clone() }));
        commands.extend(send_all(0, "record-1".into()));
        commands.extend((2..=count).flat_map(|number| send_all(second_at + (number - 2) * interval, format!("record-{number}"))));
        let end = second_at + count * interval;
        commands.extend(is_transactional.then(|| after(end, Command::Commit { client: name.clone() })));
        if is_transactional && matches!(promise, Promise::NoAbortedRead | Promise::AllOrNothing) {
            commands.push(after(end, Command::Begin { producer: name.clone() }));
            commands.extend(send_all(end, "aborted".into()));
            commands.push(after(end + TRANSACTION_INTERVAL, Command::Abort { producer: name.clone() }));
        }
    }
    (base.application.with_offsets(commands), left_out)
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

/// Whether a command changes nothing but what the clients write.
pub(super) fn is_traffic(command: &Command) -> bool {
    is_repeatable(command) || matches!(command.undeferred(), Command::Rate { .. } | Command::RateOff { .. } | Command::Reseed(_))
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
