//! Notices when a partition that is written with acks=1 can change its leader. The former leader acknowledges writes until it fails or
//! learns of the election, and the new one may never get them.

use super::evidence::risky_writes;
use super::fault::FaultKind;
use super::run::Injection;
use crate::kafka::fact::Fact;
use crate::kafka::metadata::registration::NO_LEADER;
use crate::kafka::record::TopicPartition;
use crate::sim::{NodeId, SortedMap};
use crate::world::World;

#[derive(Clone, Debug, Default)]
pub(super) struct EarlyAcks {
    /// The last leader of each partition that has none now.
    last_leaders: SortedMap<TopicPartition, i32>,
    /// Whether a write at another moment could have been lost.
    pub(super) has_race: bool,
}

impl EarlyAcks {
    pub(super) fn on_fact(&mut self, world: &World, fact: &Fact) {
        let Fact::LeaderElected { partition, from, to, .. } = fact else { return };
        let former = self.last_leaders.remove(partition).unwrap_or(*from);
        if *to == NO_LEADER {
            self.last_leaders.insert(partition.clone(), former);
        } else if ![NO_LEADER, *to].contains(&former) {
            self.has_race |= written_partitions(world).any(|written| written == partition);
        }
    }

    /// When the active controller resumes, its check of the sessions races with the heartbeats that have been waiting. A session counts
    /// from the last heartbeat before the pause.
    pub(super) fn before_fault_ends(&mut self, world: &World, Injection { fault, when, .. }: &Injection) {
        self.has_race |= fault.kind == FaultKind::Pause
            && world.brokers.values().any(|broker| world.now - when.at + broker.settings.heartbeat_interval > world.session_timeout())
            && world.active_controller().is_some_and(|active| fault.nodes.contains(&world.process_of(NodeId(active.id))))
            && written_partitions(world).next().is_some();
    }
}

/// The partitions that a running producer writes to with acks=1.
fn written_partitions(world: &World) -> impl Iterator<Item = &TopicPartition> {
    risky_writes(world, 1).filter(|(producer, _)| world.is_up(*producer)).map(|(_, partition)| partition)
}
