//! Replication throttles (`ReplicationQuotaManager`, KIP-73). The traffic of all throttled replicas counts towards the rate, but only
//! replicas that are behind are held back.

use super::Broker;
use super::rate::ByteRate;
use crate::metadata::{ConfigResource, MetadataImage};
use crate::protocol::FetchedPartition;
use crate::record::{Topic, TopicPartition};
use crate::sim::network::Payload;
use crate::sim::{Micros, SortedMap};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The throttle on what a broker sends as a leader, or fetches as a follower.
#[derive(Debug)]
pub struct Throttle {
    /// Bytes per second.
    pub rate: i64,
    /// The throttled partitions of each topic. `None` means all.
    partitions: SortedMap<Topic, Option<Vec<i32>>>,
}

impl Throttle {
    /// Reads a broker's throttles as a leader and as a follower. Each is `None` unless both a rate and replicas are set.
    pub fn both(image: &MetadataImage, broker: i32) -> [Option<Throttle>; 2] {
        [
            Throttle::new(image, broker, "leader.replication.throttled.rate", "leader.replication.throttled.replicas"),
            Throttle::new(image, broker, "follower.replication.throttled.rate", "follower.replication.throttled.replicas"),
        ]
    }

    fn new(image: &MetadataImage, broker: i32, rate_config: &str, replicas_config: &str) -> Option<Throttle> {
        let rate = image.broker_config(Some(broker), rate_config)?.parse().ok()?;
        let own = |pair: &str| pair.trim().split_once(':').filter(|(_, id)| id.parse() == Ok(broker))?.0.parse().ok();
        let partitions = image.configs.keys().filter_map(|resource| {
            let (ConfigResource::Topic(topic), list) = (resource, image.config(resource, replicas_config)?) else { return None };
            Some((topic.clone(), (list != "*").then(|| list.split(',').filter_map(own).collect())))
        });
        Some(Throttle { rate, partitions: partitions.collect() }).filter(|throttle| !throttle.partitions.is_empty())
    }

    pub fn covers(&self, partition: &TopicPartition) -> bool {
        self.partitions
            .get(&partition.topic)
            .is_some_and(|listed| listed.as_ref().is_none_or(|listed| listed.contains(&partition.partition)))
    }

    fn bytes_in(&self, answer: &[FetchedPartition]) -> i64 {
        answer.iter().filter(|got| self.covers(&got.partition)).map(Payload::record_bytes).sum()
    }
}

/// The measured traffic of a broker's throttled replicas.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct ThrottledTraffic {
    sent: ByteRate,
    fetched: ByteRate,
    /// The throttled replicas that had reached the leader's high watermark with their last fetch.
    caught_up: BTreeSet<TopicPartition>,
}

impl Broker {
    /// Takes the records out of a response to a follower outside the ISR while the rate is exceeded (`ReplicaManager.shouldLeaderThrottle`).
    pub(super) fn apply_leader_throttle(&mut self, now: Micros, follower: i32, answer: &mut [FetchedPartition]) {
        let Some(throttle) = self.limits().leader.clone().filter(|throttle| self.throttled.sent.exceeds(now, throttle.rate)) else {
            return;
        };
        for got in answer.iter_mut().filter(|got| throttle.covers(&got.partition)) {
            if self.replicas.get(&got.partition).and_then(|replica| replica.leader_state()).is_some_and(|of| !of.isr.contains(&follower)) {
                got.batches.clear();
            }
        }
    }

    pub(super) fn record_replication_sent(&mut self, now: Micros, answer: &[FetchedPartition]) {
        if let Some(throttle) = self.limits().leader.clone() {
            self.throttled.sent.record(now, throttle.bytes_in(answer));
        }
    }

    /// The partitions that a follower leaves out of its next fetch (`ReplicaFetcherThread.shouldFollowerThrottle`).
    pub(super) fn held_back_partitions(&mut self, now: Micros) -> BTreeSet<TopicPartition> {
        let throttle = self.limits().follower.clone().filter(|throttle| self.throttled.fetched.exceeds(now, throttle.rate));
        let held_back = throttle.map(|throttle| {
            self.replicas
                .keys()
                .filter(|partition| throttle.covers(partition) && !self.throttled.caught_up.contains(partition))
                .cloned()
                .collect()
        });
        held_back.unwrap_or_default()
    }

    /// Call this after the records of `answer` have been appended.
    pub(super) fn record_replication_fetched(&mut self, now: Micros, answer: &[FetchedPartition]) {
        let Some(throttle) = self.limits().follower.clone() else { return };
        for got in answer.iter().filter(|got| got.error.is_none() && throttle.covers(&got.partition)) {
            self.throttled.fetched.record(now, got.record_bytes());
            if self.log(&got.partition).is_some_and(|log| log.end_offset() >= got.high_watermark) {
                self.throttled.caught_up.insert(got.partition.clone());
            } else {
                self.throttled.caught_up.remove(&got.partition);
            }
        }
    }
}
