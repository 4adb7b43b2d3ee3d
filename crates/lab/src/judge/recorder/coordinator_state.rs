//! Notices harm to the internal topics, in which the coordinators keep offsets and transactions. A client that is not running shows no sign
//! of such harm.

use crate::judge::report::Note;
use crate::kafka::fact::Fact;
use crate::kafka::record::{TopicPartition, is_internal};
use crate::sim::{NodeId, SortedMap};
use crate::world::World;

#[derive(Clone, Copy, Debug, Default)]
struct InternalPartition {
    leader_epoch: i32,
    high_watermark: i64,
    /// Whether a new leader has lacked records below the high watermark.
    has_lost_records: bool,
}

#[derive(Clone, Debug, Default)]
pub(in crate::judge) struct CoordinatorState(SortedMap<TopicPartition, InternalPartition>);

impl CoordinatorState {
    pub(in crate::judge) fn begin(world: &World) -> CoordinatorState {
        let mut state = CoordinatorState::default();
        let replicas = world.brokers.values().flat_map(|broker| broker.replicas.iter());
        for (partition, replica) in replicas.filter(|(partition, replica)| is_internal(&partition.topic) && replica.high_watermark > 0) {
            let known = state.0.entry(partition.clone()).or_default();
            known.high_watermark = known.high_watermark.max(replica.high_watermark);
        }
        state
    }

    pub(in crate::judge) fn on_fact(&mut self, fact: &Fact) {
        match fact {
            Fact::InternalRecordsCommitted { partition, to } => {
                let known = self.0.entry(partition.clone()).or_default();
                known.high_watermark = known.high_watermark.max(*to);
            }
            // A broker can learn of its election after the next one.
            Fact::BecameLeader { partition, leader_epoch, start_offset, .. } => {
                if let Some(known) = self.0.get_mut(partition).filter(|known| known.leader_epoch < *leader_epoch) {
                    known.has_lost_records |= *start_offset < known.high_watermark;
                    known.leader_epoch = *leader_epoch;
                }
            }
            // The controllers have lost the topic, and a new one takes its place.
            Fact::TopicCreated { topic, .. } => {
                self.0.iter_mut().filter(|(partition, _)| partition.topic == *topic).for_each(|(_, known)| known.has_lost_records = true)
            }
            _ => {}
        }
    }

    pub(in crate::judge) fn lost_partitions(&self) -> impl Iterator<Item = &TopicPartition> {
        self.0.iter().filter(|(_, known)| known.has_lost_records).map(|(partition, _)| partition)
    }

    /// Names the partitions that have lost committed records, and those with records that have no running in-sync replica now.
    pub(in crate::judge) fn notes(&self, world: &World) -> impl Iterator<Item = Note> {
        let is_online = |partition: &TopicPartition| {
            let state = world.leader(partition).and(world.metadata()).and_then(|image| image.partition(partition));
            state.is_some_and(|state| state.isr.iter().any(|id| world.is_up(NodeId(*id))))
        };
        let lost = Vec::from_iter(self.lost_partitions().cloned());
        let offline = Vec::from_iter(self.0.keys().filter(|partition| !is_online(partition)).cloned());
        let lost = (!lost.is_empty()).then_some(Note::CoordinatorStateLost(lost));
        lost.into_iter().chain((!offline.is_empty()).then_some(Note::CoordinatorStateOffline(offline)))
    }
}
