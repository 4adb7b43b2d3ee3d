//! Measures how long no broker leads a partition. That begins when its leader dies, though the partition is not offline until the controller knows.

use crate::kafka::fact::Fact;
use crate::kafka::metadata::registration::NO_LEADER;
use crate::kafka::record::{TopicPartition, is_internal};
use crate::sim::{Micros, NodeId, SortedMap};
use crate::world::World;
use crate::world::trace::Entry;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Leader {
    Broker(NodeId),
    NoneSince(Micros),
}

#[derive(Clone, Debug, Default)]
pub(super) struct Leaders {
    partitions: SortedMap<TopicPartition, Leader>,
    /// The longest time without a leader that has ended.
    longest: Micros,
}

impl Leaders {
    pub(super) fn begin(world: &World) -> Leaders {
        let mut leaders = Leaders::default();
        for (name, topic) in world.metadata().into_iter().flat_map(|image| &image.topics).filter(|(name, _)| !is_internal(name)) {
            for (index, registration) in (0..).zip(&topic.partitions) {
                let broker = NodeId(registration.leader);
                let leader = if world.is_up(broker) { Leader::Broker(broker) } else { Leader::NoneSince(world.now) };
                leaders.partitions.insert(TopicPartition::new(name, index), leader);
            }
        }
        leaders
    }

    pub(super) fn hear(&mut self, Entry { at, node, fact, .. }: &Entry) {
        let resign = |leader: &mut Leader| {
            if *leader == Leader::Broker(*node) {
                *leader = Leader::NoneSince(*at);
            }
        };
        match fact {
            Fact::BecameLeader { partition, .. } if !is_internal(&partition.topic) => {
                if let Some(Leader::NoneSince(since)) = self.partitions.insert(partition.clone(), Leader::Broker(*node)) {
                    self.longest = self.longest.max(at - since);
                }
            }
            Fact::BecameFollower { partition, .. } => self.partitions.get_mut(partition).into_iter().for_each(resign),
            Fact::Killed | Fact::Stopped | Fact::PowerLost | Fact::DiskLost => {
                self.partitions.iter_mut().for_each(|(_, leader)| resign(leader))
            }
            Fact::LeaderElected { partition, to: NO_LEADER, .. } => {
                if let Some(leader @ Leader::Broker(_)) = self.partitions.get_mut(partition) {
                    *leader = Leader::NoneSince(*at);
                }
            }
            Fact::TopicDeleted { topic } => {
                self.longest = self.longest(*at);
                self.partitions.retain(|partition, _| partition.topic != *topic);
            }
            _ => {}
        }
    }

    /// The longest time until now in which a partition had no leader.
    pub(super) fn longest(&self, now: Micros) -> Micros {
        let lasts = |leader: &Leader| if let Leader::NoneSince(since) = leader { now - since } else { 0 };
        self.partitions.values().map(lasts).fold(self.longest, Micros::max)
    }
}
