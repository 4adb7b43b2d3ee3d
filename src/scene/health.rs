//! What the counters in the top bar count: partitions as in Kafka's metrics, lost records, and the lag of consumers that do not keep up.

use super::memory::SceneHistory;
use super::view::{ClusterView, ConsumerView, HealthCounter, HealthCounts, LaggingReader};
use crate::kafka::metadata::registration::{NO_LEADER, PartitionRegistration};
use crate::kafka::record::TopicPartition;
use crate::sim::Micros;
use crate::world::World;

/// Whether a counter counts a partition in this state.
pub(super) fn counts(counter: HealthCounter, state: &PartitionRegistration, min_insync_replicas: i32) -> bool {
    match counter {
        HealthCounter::UnderReplicated => state.is_under_replicated(),
        HealthCounter::Offline => state.leader == NO_LEADER,
        HealthCounter::UnderMinIsr => state.is_under_min_isr(min_insync_replicas.max(1) as usize),
        HealthCounter::LostAfterAck | HealthCounter::Lag => false,
    }
}

/// The partitions that a counter counts, including those of internal topics.
pub fn counted_partitions(world: &World, counter: HealthCounter) -> impl Iterator<Item = (TopicPartition, &PartitionRegistration)> {
    world.metadata().into_iter().flat_map(|image| &image.topics).flat_map(move |(name, topic)| {
        let min = world.min_insync_replicas(name);
        let counted = (0..).zip(&topic.partitions).filter(move |(_, state)| counts(counter, state, min));
        counted.map(move |(number, state)| (TopicPartition::new(name, number), &**state))
    })
}

/// The groups and the consumers without a group that do not keep up. Some lag is normal at any instant, however fast a consumer is. So
/// a lag counts once its oldest record is overdue, which a lag that keeps growing soon is.
pub(super) fn lagging_readers(view: &ClusterView, history: &SceneHistory, now: Micros) -> Vec<LaggingReader> {
    let overdue_lag = |consumer: &ConsumerView| -> i64 {
        let overdue = consumer.positions.iter().filter(|at| at.next.is_some_and(|next| !history.is_recent(&at.partition, next, now)));
        overdue.map(|at| at.lag).sum()
    };
    let groups = view.groups.iter().map(|group| LaggingReader {
        name: group.name.clone(),
        consumer: None,
        lag: group.members.iter().map(overdue_lag).sum::<i64>().max(group.unread),
    });
    let running = view.ungrouped.iter().filter(|consumer| consumer.up);
    let alone =
        running.map(|consumer| LaggingReader { name: consumer.name.clone(), consumer: Some(consumer.node), lag: overdue_lag(consumer) });
    groups.chain(alone).filter(|reader| reader.lag > 0).collect()
}

pub(super) fn health_counts(world: &World, lagging: &[LaggingReader]) -> HealthCounts {
    HealthCounts {
        under_replicated: counted_partitions(world, HealthCounter::UnderReplicated).count(),
        offline: counted_partitions(world, HealthCounter::Offline).count(),
        under_min_isr: counted_partitions(world, HealthCounter::UnderMinIsr).count(),
        lost_after_ack: world.lost_records().len(),
        lag: lagging.iter().map(|reader| reader.lag as usize).sum(),
    }
}
