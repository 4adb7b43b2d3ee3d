//! Measures how long partitions have no leader. Each interval starts when the leader dies, which is before the controller notices and marks
//! the partition offline.

use crate::kafka::fact::Fact;
use crate::kafka::metadata::registration::NO_LEADER;
use crate::kafka::record::{TopicPartition, is_internal};
use crate::sim::{Micros, NodeId, SortedMap};
use crate::world::World;
use crate::world::trace::TraceEntry;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Leader {
    Broker(NodeId),
    NoneSince(Micros),
}

#[derive(Clone, Debug, Default)]
pub(super) struct Leaders {
    /// The latest leader epoch and the leader of each partition.
    partitions: SortedMap<TopicPartition, (i32, Leader)>,
    /// The longest completed interval without a leader.
    longest: Micros,
}

impl Leaders {
    pub(super) fn begin(world: &World) -> Leaders {
        let mut leaders = Leaders::default();
        for (name, topic) in world.metadata().into_iter().flat_map(|image| &image.topics).filter(|(name, _)| !is_internal(name)) {
            for (index, registration) in (0..).zip(&topic.partitions) {
                let broker = NodeId(registration.leader);
                let leader = if world.is_up(broker) { Leader::Broker(broker) } else { Leader::NoneSince(world.now) };
                leaders.partitions.insert(TopicPartition::new(name, index), (registration.leader_epoch, leader));
            }
        }
        leaders
    }

    pub(super) fn on_fact(&mut self, TraceEntry { at, node, fact, .. }: &TraceEntry) {
        let resign = |(_, leader): &mut (i32, Leader)| {
            if *leader == Leader::Broker(*node) {
                *leader = Leader::NoneSince(*at);
            }
        };
        match fact {
            // A broker that was paused or cut off can learn of its election after it was deposed.
            Fact::BecameLeader { partition, leader_epoch, .. }
                if self.partitions.get(partition).is_some_and(|(latest, _)| latest > leader_epoch) => {}
            Fact::BecameLeader { partition, leader_epoch, .. } if !is_internal(&partition.topic) => {
                if let Some((_, Leader::NoneSince(since))) =
                    self.partitions.insert(partition.clone(), (*leader_epoch, Leader::Broker(*node)))
                {
                    self.longest = self.longest.max(at - since);
                }
            }
            Fact::BecameFollower { partition, .. } => self.partitions.get_mut(partition).into_iter().for_each(resign),
            Fact::Killed | Fact::Stopped | Fact::PowerLost | Fact::DiskLost => {
                self.partitions.iter_mut().for_each(|(_, leader)| resign(leader))
            }
            Fact::LeaderElected { partition, to: NO_LEADER, leader_epoch, .. } => {
                if let Some((latest, leader)) = self.partitions.get_mut(partition) {
                    *latest = *leader_epoch;
                    if let Leader::Broker(_) = leader {
                        *leader = Leader::NoneSince(*at);
                    }
                }
            }
            Fact::TopicDeleted { topic } => {
                self.longest = self.longest_leaderless_duration(*at);
                self.partitions.retain(|partition, _| partition.topic != *topic);
            }
            _ => {}
        }
    }

    /// The longest interval in which any partition had no leader, including intervals that are still open at `now`.
    pub(super) fn longest_leaderless_duration(&self, now: Micros) -> Micros {
        let lasts = |(_, leader): &(i32, Leader)| if let Leader::NoneSince(since) = leader { now - since } else { 0 };
        self.partitions.values().map(lasts).fold(self.longest, Micros::max)
    }
}
