//! Chooses the records that clients write during a search. Without writes, "no loss found" would mean little.

use crate::kafka::metadata::registration::NO_LEADER;
use crate::kafka::record::{TopicPartition, is_internal};
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::command::{Command, Rate, SendSpec};
use crate::world::{ProducerNode, World};
use std::collections::BTreeSet;
use std::rc::Rc;

/// The delay between the two records that a producer sends by default. It is long enough to make two batches, and short enough for both
/// batches to be in flight at once.
const SECOND_RECORD_DELAY: Micros = 10 * MILLISECOND;
/// A producer writes to at most this many topics, because each topic adds injection times to try.
const MAX_TOPICS_PER_PRODUCER: usize = 3;
/// The keys of a steady stream. Without keys the producer would stick to one random partition, and the result would depend on that choice.
const STREAM_KEYS: &str = "a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q,r,s,t,u,v,w,x,y,z";

/// Returns one `rate` command for each of the [`writing_producers`]. Each producer sends `count` records per second, spread over the
/// partitions of its topic.
pub fn stream_commands(world: &World, count: u32) -> Vec<Command> {
    let stream = |(producer, partitions): (Rc<str>, Vec<TopicPartition>)| {
        let send = SendSpec {
            topic: partitions.into_iter().next()?.topic,
            partition: None,
            key: Some(STREAM_KEYS.into()),
            value: None,
            count: None,
        };
        Some(Command::Rate { producer, rate: Rate { count, per: SECOND }, send })
    };
    writing_producers(world, None).into_iter().filter_map(stream).collect()
}

/// Whether a running producer sends a steady stream.
pub fn has_stream(world: &World) -> bool {
    world.producers().any(|(node, producer)| world.is_up(*node) && producer.rate.is_some())
}

/// Returns the default traffic: each of the `writing_producers` sends two records to each of its partitions.
pub(super) fn default_traffic(world: &World, topic: Option<&str>) -> Vec<Command> {
    let sends = |(producer, TopicPartition { topic, partition }): (Rc<str>, TopicPartition)| {
        // A compacted topic refuses records without a key.
        let key = world.is_compacted(&topic).then(|| Rc::<str>::from("a"));
        let send = |value: &str| {
            let send =
                SendSpec { topic: topic.clone(), partition: Some(partition), key: key.clone(), value: Some(value.into()), count: None };
            Command::Send { producer: producer.clone(), send }
        };
        [send("record-1"), Command::After { delay: SECOND_RECORD_DELAY, command: Rc::new(send("record-2")) }]
    };
    let each = writing_producers(world, topic).into_iter().flat_map(|(producer, partitions)| std::iter::repeat(producer).zip(partitions));
    each.flat_map(sends).collect()
}

/// Returns the producers that write during a search, with their partitions. One running producer is chosen per `acks` value, because others
/// would lose records in the same way. If `topic` is `None`, a producer writes to the partition of its latest record. A producer that has
/// sent nothing writes to the topics with the smallest ISRs.
pub fn writing_producers(world: &World, topic: Option<&str>) -> Vec<(Rc<str>, Vec<TopicPartition>)> {
    let mut known = BTreeSet::new();
    let running = world.producers().filter(|(node, producer)| world.is_up(**node) && known.insert(producer.client.config().acks));
    let sends = |(node, producer): (&NodeId, &ProducerNode)| {
        let chosen = topic.and_then(|topic| smallest_isr_partition(world, topic)).map(|(_, partition)| partition);
        let latest = world.ledger.recent_sends(*node).next_back().map(|sent| sent.partition.clone());
        (producer.name.clone(), chosen.or(latest).map_or_else(|| least_replicated_partitions(world), |partition| vec![partition]))
    };
    running.map(sends).filter(|(_, partitions)| !partitions.is_empty()).collect()
}

/// Whether a fault could lose data: acknowledged records exist, or a producer will write during the search.
pub fn has_something_to_lose(world: &World) -> bool {
    let topics = world.metadata().into_iter().flat_map(|image| image.topics.keys());
    !writing_producers(world, None).is_empty()
        || topics.flat_map(|topic| world.partitions(topic)).any(|partition| world.ledger.acknowledged_count(&partition) > 0)
}

/// Iterates over the non-internal topics.
pub fn user_topics(world: &World) -> impl Iterator<Item = &Rc<str>> {
    world.metadata().into_iter().flat_map(|image| image.topics.keys()).filter(|topic| !is_internal(topic))
}

/// Finds the topic's partition with the smallest ISR, and returns the ISR size and the partition. Leaderless partitions rank last, because
/// they accept no records.
fn smallest_isr_partition(world: &World, topic: &str) -> Option<(usize, TopicPartition)> {
    let (topic, of) = world.metadata()?.topics.iter().find(|(name, _)| ***name == *topic)?;
    let in_sync = of.partitions.iter().map(|partition| if partition.leader == NO_LEADER { usize::MAX } else { partition.isr.len() });
    in_sync.zip(0..).min().map(|(in_sync, index)| (in_sync, TopicPartition::new(topic, index)))
}

/// Returns one partition from each of the topics with the smallest ISRs.
fn least_replicated_partitions(world: &World) -> Vec<TopicPartition> {
    let all: BTreeSet<_> = user_topics(world).filter_map(|topic| smallest_isr_partition(world, topic)).collect();
    all.into_iter().take(MAX_TOPICS_PER_PRODUCER).map(|(_, partition)| partition).collect()
}

/// Returns the topics that neither the `meanwhile` commands nor a steady stream write to.
pub(super) fn idle_topics(world: &World, meanwhile: &[Command]) -> Vec<String> {
    let streams = world.producers().filter_map(|(_, producer)| Some(&producer.rate.as_ref()?.send));
    let sends: Vec<&SendSpec> = meanwhile.iter().filter_map(send_of).chain(streams).collect();
    user_topics(world).filter(|topic| sends.iter().all(|send| send.topic != **topic)).map(ToString::to_string).collect()
}

fn send_of(command: &Command) -> Option<&SendSpec> {
    match command {
        Command::Send { send, .. } | Command::Produce { send, .. } | Command::Rate { send, .. } => Some(send),
        Command::After { command, .. } => send_of(command),
        _ => None,
    }
}
