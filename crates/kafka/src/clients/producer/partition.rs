//! Chooses the partition of each record (`KafkaProducer.partition`).

use super::partitioner::{PartitionQueue, RoundRobinPartitioner, StickyPartitioner, order_available_partitions};
use super::{BlockedRecord, Partitioner, Producer};
use crate::effect::Effects;
use crate::fact::PartitionChoice;
use crate::record::{Topic, TopicPartition};
use crate::sim::{Micros, NodeId, SortedMap};
use serde::{Deserialize, Serialize};

/// The state of the partitioners.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct Partitioners {
    sticky: SortedMap<Topic, StickyPartitioner>,
    round_robin: SortedMap<Topic, RoundRobinPartitioner>,
    /// A pair of timestamps per broker: when batches were last ready for the broker, and when they could last be sent
    /// (`RecordAccumulator.NodeLatencyStats`).
    latency: SortedMap<NodeId, (Micros, Micros)>,
}

impl Partitioners {
    /// Records that batches are ready for a broker, and whether they could be sent.
    pub(super) fn update_latency_stats(&mut self, now: Micros, node: NodeId, drained: bool) {
        let (ready_at, drained_at) = self.latency.entry(node).or_insert((now, now));
        *ready_at = now;
        if drained {
            *drained_at = now;
        }
    }

    fn is_slow(&self, node: NodeId, timeout: Micros) -> bool {
        timeout > 0 && self.latency.get(&node).is_some_and(|(ready_at, drained_at)| ready_at - drained_at > timeout)
    }
}

impl Producer {
    /// Chooses the partition for a record whose topic has `count` partitions, and returns how it was chosen. Call `update_partitioner`
    /// after appending the record.
    pub(super) fn choose_partition(&mut self, waiting: &BlockedRecord, count: i32, out: &mut Effects) -> (TopicPartition, PartitionChoice) {
        let topic = &waiting.topic;
        let (partition, choice) = match (waiting.partition, self.config.partitioner, &waiting.key) {
            (Some(partition), ..) => (partition, PartitionChoice::Explicit),
            (None, Partitioner::RoundRobin, _) => {
                let available = self.available(topic);
                let turn = self.partitioners.round_robin.entry(topic.clone()).or_default();
                (turn.clone().partition(&available, count as u32), PartitionChoice::RoundRobin)
            }
            (None, Partitioner::BuiltIn, Some(key)) if !self.config.ignore_keys && self.config.key_hash.uses_key(key.as_bytes()) => {
                let by = self.config.key_hash;
                let partition = by.partition(key.as_bytes(), count as u32) as i32;
                (partition, PartitionChoice::Key { hash: by.hash(key.as_bytes()), partitions: count })
            }
            _ => (self.sticky_partition(topic, count, out), PartitionChoice::Sticky),
        };
        (TopicPartition::new(topic, partition), choice)
    }

    /// The partitions of a topic that have a leader, in the order in which the Java client lists them.
    fn available(&self, topic: &Topic) -> Vec<i32> {
        let Some(view) = self.metadata.topic(topic) else { return Vec::new() };
        let with_leader: Vec<i32> = view.partitions.iter().filter(|p| p.leader >= 0).map(|p| p.partition).collect();
        order_available_partitions(topic, &with_leader, self.metadata.total_partition_count())
    }

    /// Returns the candidate partitions for the sticky partitioner. With `partitioner.rack.aware`, prefers partitions led from the client's
    /// rack (KIP-1123). Falls back to all available partitions.
    fn sticky_candidates(&self, topic: &Topic) -> Vec<i32> {
        let available = self.available(topic);
        let Some(rack) = &self.config.rack else { return available };
        let is_near = |partition: &i32| {
            let leader = self.metadata.leader(&TopicPartition::new(topic, *partition));
            leader.is_some_and(|(leader, _)| self.metadata.rack(leader) == Some(rack))
        };
        let near: Vec<i32> = available.iter().copied().filter(is_near).collect();
        if near.is_empty() { available } else { near }
    }

    fn sticky_partition(&mut self, topic: &Topic, count: i32, out: &mut Effects) -> i32 {
        let available = self.sticky_candidates(topic);
        let mut draw = || out.rng.next_u64() as u32;
        let batch_size = self.config.batch_size_bytes.max(1) as u32;
        let sticky = self.partitioners.sticky.entry(topic.clone()).or_insert_with(|| StickyPartitioner::new(batch_size));
        let partition = sticky.partition(&available, count as u32, &mut draw);
        // A partly filled batch may have delayed the switch to another partition. Check whether that batch is full now.
        if self.accumulator.all_batches_full(&TopicPartition::new(topic, partition)) {
            sticky.update(0, true, &available, count as u32, &mut draw);
        }
        sticky.partition(&available, count as u32, &mut draw)
    }

    /// Updates the partitioner after a record was appended.
    pub(super) fn update_partitioner(
        &mut self,
        partition: &TopicPartition,
        choice: PartitionChoice,
        appended_bytes: i32,
        out: &mut Effects,
    ) {
        let count = self.metadata.partition_count(&partition.topic).unwrap_or(0) as u32;
        match choice {
            PartitionChoice::RoundRobin => {
                let available = self.available(&partition.topic);
                let turn = self.partitioners.round_robin.entry(partition.topic.clone()).or_default();
                turn.partition(&available, count);
            }
            PartitionChoice::Sticky => {
                let available = self.sticky_candidates(&partition.topic);
                let enable_switch = self.accumulator.all_batches_full(partition);
                if let Some(sticky) = self.partitioners.sticky.get_mut(&partition.topic) {
                    let mut draw = || out.rng.next_u64() as u32;
                    sticky.update(appended_bytes.max(0) as u32, enable_switch, &available, count, &mut draw);
                }
            }
            PartitionChoice::Explicit | PartitionChoice::Key { .. } => {}
        }
    }

    /// Recomputes the sticky partitioner's load table for each topic. Skips a topic unless all its partitions have a batch queue
    /// (`BuiltInPartitioner.updatePartitionLoadStats`).
    pub(super) fn update_load(&mut self) {
        if !self.config.adaptive_partitioning || self.partitioners.sticky.is_empty() {
            return;
        }
        let mut sticky = std::mem::take(&mut self.partitioners.sticky);
        for (topic, partitioner) in &mut sticky {
            let Some(count) = self.metadata.partition_count(topic).filter(|count| *count > 0) else { continue };
            let queues: Vec<(TopicPartition, u32)> = (0..count)
                .map(|partition| TopicPartition::new(topic, partition))
                .filter_map(|partition| self.accumulator.queue_length(&partition).map(|batches| (partition, batches as u32)))
                .collect();
            if queues.len() < count as usize {
                continue;
            }
            let near = self.sticky_candidates(topic);
            let candidate = |(partition, batches): &(TopicPartition, u32)| {
                let (leader, _) = self.metadata.leader(partition)?;
                let far = self.config.rack.is_some() && !near.contains(&partition.partition);
                let slow = far || *batches > 0 && self.partitioners.is_slow(leader, self.config.availability_timeout);
                (!slow).then_some(PartitionQueue { partition: partition.partition, batches: *batches })
            };
            let candidates: Vec<PartitionQueue> = queues.iter().filter_map(candidate).collect();
            partitioner.update_load(&candidates, queues.len());
        }
        self.partitioners.sticky = sticky;
    }
}
