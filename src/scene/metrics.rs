//! Metrics with Kafka's JMX names, computed from a run's facts and samples. Each metric is a series of points. A gauge's point holds its value until
//! the next point. A meter's point is a count of events.

use super::cursor::FactCursor;
use super::names::broker_name;
use crate::cluster::FIRST_CONTROLLER;
use crate::cluster::trace::TraceEntry;
use crate::kafka::broker::traffic::Traffic;
use crate::kafka::fact::Fact;
use crate::kafka::metadata::registration::NO_LEADER;
use crate::kafka::record::{Topic, TopicPartition};
use crate::lab::facts::Facts;
use crate::lab::samples::Sample;
use crate::sim::{MILLISECOND, Micros, SECOND, SortedMap};
use crate::world::World;
use std::ops::Range;
use std::rc::Rc;

/// The maximum number of points kept for a meter. Beyond this limit, the older half of the points is merged in pairs.
const MAX_METER_POINTS: usize = 20_000;
/// The time over which a meter's rate is averaged.
const RATE_WINDOW: Micros = 10 * SECOND;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Metric {
    /// Partitions whose ISR is smaller than their replica set, counted by their leaders.
    UnderReplicatedPartitions,
    /// Partitions whose ISR is smaller than `min.insync.replicas`, counted by their leaders.
    UnderMinIsrPartitionCount,
    /// Partitions without a leader, counted by the controller.
    OfflinePartitionsCount,
    ActiveControllerCount,
    /// Fenced brokers that are still registered.
    FencedBrokerCount,
    /// The records after the committed offsets of all groups.
    ConsumerGroupLag,
    /// The average time in milliseconds that the slowest producer waits for the response to a write.
    RequestLatencyAvg,
    BytesInPerSec,
    BytesOutPerSec,
    ReplicationBytesInPerSec,
    /// The bytes in the logs of all running brokers.
    LogSize,
    /// The number of times that leaders shrank an ISR.
    IsrShrinksPerSec,
    /// The number of times that leaders expanded an ISR.
    IsrExpandsPerSec,
    /// The number of unclean elections: the new leader was in neither the ISR nor the eligible leader replicas (ELR).
    UncleanLeaderElectionsPerSec,
    /// The number of produce requests that failed on a leader. Errors that clients are expected to handle are not counted.
    FailedProduceRequestsPerSec,
    MessagesInPerSec,
}

impl Metric {
    /// All metrics, gauges first.
    pub const ALL: [Metric; 16] = [
        Metric::UnderReplicatedPartitions,
        Metric::UnderMinIsrPartitionCount,
        Metric::OfflinePartitionsCount,
        Metric::ActiveControllerCount,
        Metric::FencedBrokerCount,
        Metric::ConsumerGroupLag,
        Metric::RequestLatencyAvg,
        Metric::BytesInPerSec,
        Metric::BytesOutPerSec,
        Metric::ReplicationBytesInPerSec,
        Metric::LogSize,
        Metric::IsrShrinksPerSec,
        Metric::IsrExpandsPerSec,
        Metric::UncleanLeaderElectionsPerSec,
        Metric::FailedProduceRequestsPerSec,
        Metric::MessagesInPerSec,
    ];
    const GAUGE_COUNT: usize = 11;
    /// The number of gauges that count partitions and nodes. They come first.
    const STATE_GAUGE_COUNT: usize = 5;

    /// Returns the metric's JMX name and the name of its MBean.
    pub const fn jmx_names(self) -> (&'static str, &'static str) {
        const REPLICAS: &str = "kafka.server:type=ReplicaManager";
        const CONTROLLER: &str = "kafka.controller:type=KafkaController";
        const TOPICS: &str = "kafka.server:type=BrokerTopicMetrics";
        match self {
            Metric::UnderReplicatedPartitions => ("UnderReplicatedPartitions", REPLICAS),
            Metric::UnderMinIsrPartitionCount => ("UnderMinIsrPartitionCount", REPLICAS),
            Metric::OfflinePartitionsCount => ("OfflinePartitionsCount", CONTROLLER),
            Metric::ActiveControllerCount => ("ActiveControllerCount", CONTROLLER),
            Metric::FencedBrokerCount => ("FencedBrokerCount", CONTROLLER),
            Metric::ConsumerGroupLag => ("kafka_consumergroup_lag", "kafka_exporter"),
            Metric::RequestLatencyAvg => ("request-latency-avg", "kafka.producer:type=producer-metrics"),
            Metric::BytesInPerSec => ("BytesInPerSec", TOPICS),
            Metric::BytesOutPerSec => ("BytesOutPerSec", TOPICS),
            Metric::ReplicationBytesInPerSec => ("ReplicationBytesInPerSec", TOPICS),
            Metric::LogSize => ("Size", "kafka.log:type=Log"),
            Metric::IsrShrinksPerSec => ("IsrShrinksPerSec", REPLICAS),
            Metric::IsrExpandsPerSec => ("IsrExpandsPerSec", REPLICAS),
            Metric::UncleanLeaderElectionsPerSec => ("UncleanLeaderElectionsPerSec", "kafka.controller:type=ControllerStats"),
            Metric::FailedProduceRequestsPerSec => ("FailedProduceRequestsPerSec", TOPICS),
            Metric::MessagesInPerSec => ("MessagesInPerSec", TOPICS),
        }
    }

    /// The value of each broker, group or producer at the later of two samples. `None` for a metric that is not sampled.
    pub fn parts(self, before: &Sample, sample: &Sample) -> Option<Vec<(String, i64)>> {
        let rates = |bytes: fn(&Traffic) -> i64| {
            let rate = |(id, traffic, _): &(i32, Traffic, i64)| {
                let earlier = before.brokers.iter().find(|(other, ..)| other == id).map_or(0, |(_, traffic, _)| bytes(traffic));
                let per_second =
                    i128::from((bytes(traffic) - earlier).max(0)) * i128::from(SECOND) / i128::from((sample.at - before.at).max(1));
                (broker_name(*id), per_second as i64)
            };
            sample.brokers.iter().map(rate).collect()
        };
        Some(match self {
            Metric::ConsumerGroupLag => sample.lags.iter().map(|(group, lag)| (group.to_string(), *lag)).collect(),
            Metric::RequestLatencyAvg => {
                let average = |(name, (count, time)): &(Rc<str>, (i64, Micros))| {
                    let earlier = before
                        .producers
                        .iter()
                        .find(|(other, (earlier, _))| other == name && earlier <= count)
                        .map_or((0, 0), |(_, it)| *it);
                    Some((name.to_string(), (time - earlier.1).checked_div(count - earlier.0)? / MILLISECOND))
                };
                sample.producers.iter().filter_map(average).collect()
            }
            Metric::BytesInPerSec => rates(|traffic| traffic.bytes_in),
            Metric::BytesOutPerSec => rates(|traffic| traffic.bytes_out),
            Metric::ReplicationBytesInPerSec => rates(|traffic| traffic.replication_bytes_in),
            Metric::LogSize => sample.brokers.iter().map(|(id, _, used)| (broker_name(*id), *used)).collect(),
            _ => return None,
        })
    }

    /// Whether the metric is a meter (a count of events) rather than a gauge.
    pub const fn is_meter(self) -> bool {
        self as usize >= Metric::GAUGE_COUNT
    }

    /// Whether any nonzero value of this metric indicates a problem.
    pub const fn indicates_problem(self) -> bool {
        matches!(self.unit(), Unit::Count)
            && !matches!(
                self,
                Metric::ActiveControllerCount | Metric::IsrExpandsPerSec | Metric::MessagesInPerSec | Metric::ConsumerGroupLag
            )
    }

    pub const fn unit(self) -> Unit {
        match self {
            Metric::RequestLatencyAvg => Unit::Milliseconds,
            Metric::BytesInPerSec | Metric::BytesOutPerSec | Metric::ReplicationBytesInPerSec => Unit::BytesPerSecond,
            Metric::LogSize => Unit::Bytes,
            _ => Unit::Count,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    Count,
    Milliseconds,
    Bytes,
    BytesPerSecond,
}

/// The state of a partition that the gauges need.
#[derive(Clone, Debug, Default)]
struct GaugedPartition {
    in_sync: usize,
    replicas: usize,
    min: usize,
    leader: i32,
    leader_epoch: i32,
    /// The size of the ISR that the leader has proposed, or `None` if no proposal is waiting for the controller's response.
    proposed_isr_size: Option<usize>,
}

/// What facts leave out: the state in which a partition was created, its number of replicas, and its `min.insync.replicas`.
struct PartitionSource<'a> {
    world: &'a World,
    /// The size of each partition's ISR before its first change.
    first_isr_sizes: SortedMap<TopicPartition, usize>,
    /// Each partition's leader before its first election.
    first_leaders: SortedMap<TopicPartition, i32>,
}

impl<'a> PartitionSource<'a> {
    fn new<'f>(world: &'a World, facts: impl Iterator<Item = &'f Fact>) -> PartitionSource<'a> {
        let mut source = PartitionSource { world, first_isr_sizes: SortedMap::new(), first_leaders: SortedMap::new() };
        for fact in facts {
            match fact {
                Fact::IsrChanged { partition, from, .. } => _ = source.first_isr_sizes.entry(partition.clone()).or_insert(from.len()),
                Fact::LeaderElected { partition, from, .. } => _ = source.first_leaders.entry(partition.clone()).or_insert(*from),
                _ => {}
            }
        }
        source
    }

    /// A partition's state before the facts. Whatever they do not change is as it is in the world.
    fn first_state(&self, partition: &TopicPartition) -> GaugedPartition {
        let known = self.world.metadata().and_then(|image| image.partition(partition));
        let in_sync = self.first_isr_sizes.get(partition).copied().or(known.map(|state| state.isr.len())).unwrap_or(0);
        // A partition that does not exist at the playhead starts with an arbitrary leader, until its real one reports.
        let leader = self.first_leaders.get(partition).copied().or(known.map(|state| state.leader)).unwrap_or(0);
        let mut part = GaugedPartition { in_sync, replicas: in_sync, leader, ..GaugedPartition::default() };
        self.update(partition, &mut part);
        part
    }

    fn update(&self, partition: &TopicPartition, part: &mut GaugedPartition) {
        let known = self.world.metadata().and_then(|image| image.partition(partition));
        part.replicas = known.map_or(part.replicas, |state| state.replication_factor());
        part.min = self.world.min_insync_replicas(&partition.topic).max(1) as usize;
    }
}

/// The metrics of a run. They are updated as the run grows, and reset when the run is rewound or replaced.
#[derive(Clone, Debug, Default)]
pub struct Metrics {
    cursor: FactCursor,
    partitions: SortedMap<TopicPartition, GaugedPartition>,
    down: Vec<i32>,
    active: Vec<i32>,
    fenced: Vec<i32>,
    /// The time of the latest fact that may have changed a gauge. Reset to `None` when the gauges are sampled.
    changed_at: Option<Micros>,
    /// The number of samples that have been read, and the time of the last.
    sampled: (usize, Micros),
    points: [Vec<(Micros, i64)>; Metric::ALL.len()],
}

fn set_membership(list: &mut Vec<i32>, id: i32, is_in: bool) {
    list.retain(|other| *other != id);
    if is_in {
        list.push(id);
    }
}

impl Metrics {
    /// A metric's points, ascending by time.
    pub fn points(&self, metric: Metric) -> &[(Micros, i64)] {
        self.points.get(metric as usize).map_or(&[], Vec::as_slice)
    }

    /// A metric's value at time `at`. For a meter, this is the total count up to that time.
    pub fn value_at(&self, metric: Metric, at: Micros) -> i64 {
        let points = self.points(metric);
        let known = points.get(..points.partition_point(|(t, _)| *t <= at)).unwrap_or_default();
        if metric.is_meter() { known.iter().map(|(_, n)| n).sum() } else { known.last().map_or(0, |(_, value)| *value) }
    }

    /// A meter's events per second, averaged over the ten seconds up to `at`.
    pub fn rate_at(&self, metric: Metric, at: Micros) -> f64 {
        (self.value_at(metric, at) - self.value_at(metric, at - RATE_WINDOW)) as f64 * SECOND as f64 / RATE_WINDOW as f64
    }

    /// Reads the new facts of a run. `world` supplies each partition's replicas and `min.insync.replicas`.
    pub fn catch_up(&mut self, facts: Facts, world: &World) {
        if self.cursor.is_stale(facts) {
            *self = Metrics::default();
        }
        let unread: Vec<_> = self.cursor.read(facts).map(|(_, entry)| entry).collect();
        let source = PartitionSource::new(world, unread.iter().map(|entry| &entry.fact));
        for entry in &unread {
            if self.changed_at.is_some_and(|at| at != entry.at) {
                self.sample_gauges();
            }
            self.on_fact(entry, &source);
        }
        // No fact reports a new assignment, and a long run has dropped the facts that created its topics.
        if facts.newest_first().next().is_none_or(|last| last.at <= world.now) {
            for (name, topic) in world.metadata().into_iter().flat_map(|image| &image.topics) {
                self.update_partitions(name, 0..topic.partitions.len() as i32, &source);
            }
            self.changed_at.get_or_insert(world.now);
        }
        self.sample_gauges();
    }

    /// Reads the samples of a run. Call it after [`Metrics::catch_up`].
    pub fn read_samples(&mut self, samples: &[Rc<Sample>]) {
        let latest = (samples.len(), samples.last().map_or(0, |last| last.at));
        if std::mem::replace(&mut self.sampled, latest) == latest {
            return;
        }
        for metric in Metric::ALL {
            let total = |pair: &[Rc<Sample>]| {
                let values = metric.parts(&pair[0], &pair[1])?.into_iter().map(|(_, value)| value);
                Some((pair[1].at, if metric == Metric::RequestLatencyAvg { values.max().unwrap_or(0) } else { values.sum() }))
            };
            if let Some(mut points) = samples.windows(2).map(total).collect::<Option<Vec<_>>>().filter(|points| !points.is_empty()) {
                points.dedup_by_key(|(_, value)| *value);
                self.points[metric as usize] = points;
            }
        }
    }

    fn count(&mut self, metric: Metric, at: Micros, many: i64) {
        let Some(points) = self.points.get_mut(metric as usize) else { return };
        match points.last_mut().filter(|(t, _)| *t == at) {
            Some((_, n)) => *n += many,
            None => points.push((at, many)),
        }
        if points.len() > MAX_METER_POINTS {
            let pairs = points[..MAX_METER_POINTS / 2].chunks_exact(2);
            let merged: Vec<_> = pairs.map(|pair| (pair[1].0, pair[0].1 + pair[1].1)).collect();
            points.splice(..MAX_METER_POINTS / 2, merged);
        }
    }

    /// Adds a point to every gauge that has changed.
    fn sample_gauges(&mut self) {
        let Some(at) = self.changed_at.take() else { return };
        let mut values = [0; Metric::STATE_GAUGE_COUNT];
        for (_, part) in self.partitions.iter() {
            // A leader that is down reports nothing.
            let is_counted = part.leader != NO_LEADER && !self.down.contains(&part.leader);
            values[0] += i64::from(is_counted && part.in_sync < part.replicas);
            values[1] += i64::from(is_counted && part.in_sync < part.min.min(part.replicas));
            values[2] += i64::from(part.leader == NO_LEADER);
        }
        values[3] = self.active.len() as i64;
        values[4] = self.fenced.len() as i64;
        for (points, value) in self.points.iter_mut().zip(values) {
            if points.last().map_or(0, |(_, before)| *before) != value {
                points.push((points.last().map_or(at, |(before, _)| at.max(*before)), value));
            }
        }
    }

    fn partition_mut(&mut self, partition: &TopicPartition, source: &PartitionSource) -> &mut GaugedPartition {
        let part = self.partitions.entry(partition.clone()).or_insert_with(|| source.first_state(partition));
        source.update(partition, part);
        part
    }

    fn update_partitions(&mut self, topic: &Topic, numbers: Range<i32>, source: &PartitionSource) {
        for number in numbers {
            self.partition_mut(&TopicPartition::new(topic, number), source);
        }
    }

    fn on_fact(&mut self, entry: &TraceEntry, source: &PartitionSource) {
        let (at, node) = (entry.at, entry.node.0);
        match &entry.fact {
            Fact::Appended { base_offset, last_offset, .. } => {
                self.count(Metric::MessagesInPerSec, at, last_offset - base_offset + 1);
                return;
            }
            Fact::MarkerAppended { .. } => {
                self.count(Metric::MessagesInPerSec, at, 1);
                return;
            }
            Fact::ProduceRefused { error, .. } => {
                // `ReplicaManager.appendRecordsToLeader` doesn't count the errors that clients are expected to handle.
                let expected = ["NOT_LEADER", "UNKNOWN_TOPIC", "TOO_LARGE", "CORRUPT", "STORAGE", "AFTER_APPEND"];
                if !expected.iter().any(|part| error.name().contains(part)) {
                    self.count(Metric::FailedProduceRequestsPerSec, at, 1);
                }
                return;
            }
            Fact::TopicCreated { topic, partitions, .. } => self.update_partitions(topic, 0..*partitions, source),
            Fact::PartitionsAdded { topic, from, to } => self.update_partitions(topic, *from..*to, source),
            // A new topic's first leaders are part of the assignment, so there is no `LeaderElected` for them.
            Fact::BecameLeader { partition, leader_epoch, .. } => {
                let part = self.partition_mut(partition, source);
                if *leader_epoch < part.leader_epoch {
                    return;
                }
                (part.leader, part.leader_epoch) = (node, *leader_epoch);
            }
            Fact::LeaderElected { partition, to, leader_epoch, unclean, .. } => {
                let part = self.partition_mut(partition, source);
                (part.leader, part.leader_epoch) = (*to, *leader_epoch);
                if *unclean {
                    self.count(Metric::UncleanLeaderElectionsPerSec, at, 1);
                }
            }
            Fact::IsrProposed { partition, to, .. } => {
                self.partition_mut(partition, source).proposed_isr_size = Some(to.len());
            }
            Fact::IsrChanged { partition, from, to } => {
                let part = self.partition_mut(partition, source);
                part.in_sync = to.len();
                // The meters count the leader's own proposals, not changes the controller made by itself.
                if part.proposed_isr_size.take() == Some(to.len()) {
                    let metric = if to.len() < from.len() { Metric::IsrShrinksPerSec } else { Metric::IsrExpandsPerSec };
                    self.count(metric, at, 1);
                }
            }
            Fact::TopicDeleted { topic } => self.partitions.retain(|p, _| p.topic != *topic),
            Fact::MetadataLost { topics } => self.partitions.retain(|p, _| !topics.contains(&p.topic)),
            Fact::BrokerFenced { broker, .. } => set_membership(&mut self.fenced, *broker, true),
            Fact::BrokerUnfenced { broker } | Fact::BrokerUnregistered { broker } => set_membership(&mut self.fenced, *broker, false),
            Fact::Started => {
                set_membership(&mut self.down, node, false);
                // A quorum of one elects itself without a `ControllerActivated`.
                if node >= FIRST_CONTROLLER && source.world.controllers.len() == 1 {
                    set_membership(&mut self.active, node, true);
                }
            }
            Fact::Killed | Fact::Stopped | Fact::PowerLost | Fact::DiskLost => {
                set_membership(&mut self.down, node, true);
                set_membership(&mut self.active, node, false);
            }
            Fact::ControllerActivated { .. } => set_membership(&mut self.active, node, true),
            Fact::ControllerRenounced { .. } => set_membership(&mut self.active, node, false),
            Fact::ControllerElected { broker, .. } => set_membership(&mut self.active, *broker, true),
            Fact::ControllerResigned { broker, .. } => set_membership(&mut self.active, *broker, false),
            _ => return,
        }
        self.changed_at = Some(at);
    }
}
