//! Chooses the clients that a fork adds, so that every partition that a failure can hurt is written and read.

use crate::cluster::{ClientNode, ProducerNode};
use crate::kafka::clients::producer::partitioner::KeyHash;
use crate::kafka::group::partition_for;
use crate::kafka::record::{OFFSETS_TOPIC, TRANSACTION_TOPIC, TopicPartition};
use crate::lab::diagnosis::Cause;
use crate::language::command::{Command, Configs, NodeName, Rate, SendSpec, SubscriptionSpec, Trigger};
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::World;
use std::collections::BTreeSet;
use std::rc::Rc;

/// In a cluster with more partitions, one partition stands for all that the failure affects in the same way.
const MAX_PROBED_PARTITIONS: usize = 12;
/// The time between two records of a partition, or between two transactions.
const WRITE_INTERVAL: Micros = 500 * MILLISECOND;
const NAME_PREFIX: &str = "what-if";

/// What a measurement rests on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// The number of partitions that were written and read, and of those that they stand for.
    pub probed: usize,
    pub partitions: usize,
    /// The partitions that take no writes even without the failure. They are left out, because they would be the worst in every row.
    pub unwritable: Vec<TopicPartition>,
    /// Whether the cluster has no simulated producer, or no running consumer, whose settings could be used.
    pub has_default_producers: bool,
    pub has_default_consumers: bool,
}

/// A producer that writes to some partitions of a topic, with one key for each.
#[derive(Clone, Debug)]
struct Writer {
    name: Rc<str>,
    topic: Rc<str>,
    keys: Vec<String>,
    configs: Configs,
    is_transactional: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Probes {
    pub(super) partitions: BTreeSet<TopicPartition>,
    pub(super) coverage: Coverage,
    writers: Vec<Writer>,
    readers: Vec<Command>,
}

/// What decides how the failure of `nodes` affects a partition.
fn exposure(world: &World, nodes: &[i32], partition: &TopicPartition) -> Option<impl Ord + use<>> {
    let (state, topic) = (world.metadata()?.partition(partition)?, &partition.topic);
    let counts =
        [&state.replicas[..], &state.isr, &[state.leader]].map(|ids| (ids.len(), ids.iter().filter(|id| nodes.contains(id)).count()));
    let flushes_late = world.brokers.get(&state.leader).is_some_and(|leader| world.flushes_late(leader, topic));
    Some((counts, world.min_insync_replicas(topic), world.allows_unclean_elections(topic), flushes_late))
}

/// Whether a partition takes no write with `acks=all`, and no timeout will change that.
pub(super) fn is_stuck(world: &World, partition: &TopicPartition) -> bool {
    Cause::of_partition(world, partition).is_some_and(|cause| !matches!(cause, Cause::Failover { .. } | Cause::LaggingFollower { .. }))
}

/// The producers whose settings apply to a topic: those that write to it, or else all.
fn producers_of<'a>(world: &'a World, topic: &Rc<str>) -> Vec<&'a ProducerNode> {
    let writes = |node: NodeId, producer: &ProducerNode| {
        producer.rate.as_ref().is_some_and(|stream| stream.send.topic == *topic)
            || world.ledger.recent_sends(node).any(|sent| sent.partition.topic == *topic)
    };
    let is_written = world.producers().any(|(node, producer)| writes(*node, producer));
    let mut chosen = Vec::from_iter(world.producers().filter(|(node, it)| !is_written || writes(**node, it)).map(|(_, producer)| producer));
    let mut seen = BTreeSet::new();
    chosen.retain(|producer| seen.insert(&producer.configs));
    chosen
}

fn is_read_by(client: &ClientNode, partition: &TopicPartition) -> bool {
    let is_assigned = matches!(client, ClientNode::Consumer(consumer) if consumer.subscription.assigned().contains(partition));
    is_assigned || client.subscription().is_some_and(|(_, topics)| topics.contains(&partition.topic))
}

/// A new group or transactional id whose state is in this partition of an internal topic.
fn coordinated_by(world: &World, partition: &TopicPartition, prefix: &str) -> Rc<str> {
    let count = world.partitions(&partition.topic).len() as u32;
    let mut names = (1..).map(|number| format!("{prefix}-{number}"));
    names.find(|name| partition_for(name, count) as i32 == partition.partition).unwrap_or_default().into()
}

/// One working partition of an internal topic for each way in which the failure of `nodes` affects them.
fn affected_coordinators(world: &World, nodes: &[i32], topic: &str) -> Vec<TopicPartition> {
    let (mut partitions, mut seen) = (world.partitions(&topic.into()), BTreeSet::new());
    partitions.retain(|partition| {
        let is_affected =
            world.metadata().and_then(|image| image.partition(partition)).is_some_and(|it| nodes.iter().any(|id| it.replicas.contains(id)));
        is_affected && Cause::of_partition(world, partition).is_none() && seen.insert(exposure(world, nodes, partition))
    });
    partitions
}

impl Probes {
    pub(super) fn new(world: &World, nodes: &[i32]) -> Probes {
        let consumers = Vec::from_iter(
            world
                .clients
                .iter()
                .filter(|(node, client)| world.is_up(**node) && matches!(client, ClientNode::Consumer(_) | ClientNode::Share(_))),
        );
        let all = world.user_topics().flat_map(|topic| world.partitions(topic));
        let (unwritable, mut chosen): (Vec<_>, Vec<_>) = all.partition(|partition| is_stuck(world, partition));
        let (count, mut seen) = (chosen.len(), BTreeSet::new());
        chosen.retain(|partition| {
            let writers = Vec::from_iter(producers_of(world, &partition.topic).into_iter().map(|producer| &producer.name));
            let readers = Vec::from_iter(consumers.iter().filter(|(_, client)| is_read_by(client, partition)).map(|(node, _)| *node));
            count <= MAX_PROBED_PARTITIONS || seen.insert((exposure(world, nodes, partition), writers, readers))
        });
        let coverage = Coverage {
            probed: chosen.len(),
            partitions: count,
            unwritable,
            has_default_producers: world.producers().next().is_none(),
            has_default_consumers: consumers.is_empty(),
        };
        let mut probes = Probes { partitions: chosen.iter().cloned().collect(), coverage, writers: Vec::new(), readers: Vec::new() };
        for partitions in chosen.chunk_by(|one, other| one.topic == other.topic) {
            let producers = producers_of(world, &partitions[0].topic);
            if producers.is_empty() {
                probes.add_writer(world, partitions, Configs::new(), None);
            }
            for producer in producers {
                let id = producer.client.config().transactional_id.as_ref();
                let coordinator = id.and_then(|id| world.coordinator_partition(TRANSACTION_TOPIC, id));
                probes.add_writer(world, partitions, producer.configs.clone(), coordinator);
            }
        }
        // Without the user's clients, the internal topics show whether there are transactions, and any group may be the user's.
        let first = &chosen[..chosen.len().min(1)];
        if probes.coverage.has_default_producers && !first.is_empty() {
            for coordinator in affected_coordinators(world, nodes, TRANSACTION_TOPIC) {
                probes.add_writer(world, first, Configs::new(), Some(coordinator));
            }
        }
        if consumers.is_empty() && !chosen.is_empty() {
            let topics = BTreeSet::from_iter(chosen.iter().map(|partition| &partition.topic));
            for coordinator in affected_coordinators(world, nodes, OFFSETS_TOPIC) {
                let group = coordinated_by(world, &coordinator, NAME_PREFIX);
                probes.add_reader(world, SubscriptionSpec::Topics(topics.iter().copied().cloned().collect()), Some(group));
            }
        }
        chosen.retain(|partition| !consumers.iter().any(|(_, client)| is_read_by(client, partition)));
        if !chosen.is_empty() {
            probes.add_reader(world, SubscriptionSpec::Partitions(chosen), None);
        }
        probes
    }

    fn free_name(&self, world: &World) -> Rc<str> {
        let mut names = (1..).map(|number| format!("{NAME_PREFIX}-{number}")).filter(|name| world.client(name).is_none());
        names.nth(self.writers.len() + self.readers.len()).unwrap_or_default().into()
    }

    /// With a `coordinator`, the producer writes in transactions whose state is in that partition.
    fn add_writer(&mut self, world: &World, partitions: &[TopicPartition], mut configs: Configs, coordinator: Option<TopicPartition>) {
        let (name, topic) = (self.free_name(world), partitions[0].topic.clone());
        let replaced = ["transactional.id", "linger.ms", "max.in.flight.requests.per.connection"];
        configs.retain(|(name, _)| !replaced.contains(&&**name) && !name.starts_with("partitioner."));
        // A real leader gets requests from many producers, also while its followers are busy with an earlier one.
        configs.push(("linger.ms".into(), "0".into()));
        // The user's own id would fence the user's producer.
        configs.extend(coordinator.as_ref().map(|it| ("transactional.id".into(), coordinated_by(world, it, &name))));
        let count = world.partitions(&topic).len() as u32;
        let key = |partition: &TopicPartition| {
            let mut keys = (0..).map(|number| format!("k{number}"));
            keys.find(|key| KeyHash::Murmur2.partition(key.as_bytes(), count) as i32 == partition.partition)
        };
        let keys = partitions.iter().filter_map(key).collect();
        self.writers.push(Writer { name, topic, keys, configs, is_transactional: coordinator.is_some() });
    }

    fn add_reader(&mut self, world: &World, subscription: SubscriptionSpec, group: Option<Rc<str>>) {
        self.readers.push(Command::Consumer {
            consumer: self.free_name(world),
            subscription,
            group,
            process: None,
            configs: Configs::new(),
        });
    }

    /// The commands that start the clients.
    pub(super) fn clients(&self) -> Vec<Command> {
        let producers =
            self.writers.iter().map(|writer| Command::Producer { producer: writer.name.clone(), configs: writer.configs.clone() });
        producers.chain(self.readers.iter().cloned()).collect()
    }

    /// The commands that set the rate of the producers without transactions. A burst has a record each millisecond.
    pub(super) fn streams(&self, is_burst: bool) -> Vec<Command> {
        let stream = |writer: &Writer| {
            let count = if is_burst { SECOND / MILLISECOND } else { SECOND / WRITE_INTERVAL * writer.keys.len() as i64 };
            Command::Rate {
                producer: writer.name.clone(),
                rate: Rate { count: count as u32, per: SECOND },
                send: writer.send(&writer.keys.join(",")),
            }
        };
        self.writers.iter().filter(|writer| !writer.is_transactional).map(stream).collect()
    }

    /// The commands that make the other producers run one transaction after another.
    pub(super) fn transactions(&self) -> Vec<Command> {
        let mut commands = Vec::new();
        for writer in self.writers.iter().filter(|writer| writer.is_transactional) {
            let producer = || writer.name.clone();
            let on = |fact: &'static str, command| {
                let occurrence = Trigger { name: fact.into(), about: None, from: Some(NodeName::Client(producer())), to: None, nth: 1 };
                Command::On { occurrence, times: None, command: Rc::new(command) }
            };
            let begin = Command::Begin { producer: producer() };
            let next = Command::After { delay: WRITE_INTERVAL, command: Rc::new(begin.clone()) };
            commands.extend(
                writer.keys.iter().map(|key| on("TransactionBegun", Command::Send { producer: producer(), send: writer.send(key) })),
            );
            commands.extend([
                on("TransactionBegun", Command::Commit { client: producer() }),
                on("CommitConfirmed", next.clone()),
                on("TransactionFailed", Command::Abort { producer: producer() }),
                on("TransactionFailed", next),
                begin,
            ]);
        }
        commands
    }
}

impl Writer {
    fn send(&self, key: &str) -> SendSpec {
        SendSpec { topic: self.topic.clone(), partition: None, key: Some(key.into()), value: Some("v".into()), count: None, size: None }
    }
}
