//! Notices when the order in which brokers return to the controller decides whether an election loses records.

use crate::kafka::broker::Broker;
use crate::kafka::fact::Fact;
use crate::kafka::metadata::registration::NO_LEADER;
use crate::kafka::record::TopicPartition;
use crate::language::command::Promise;
use crate::sim::NodeId;
use crate::world::World;

pub(super) fn can_break(promise: &Promise) -> bool {
    *promise == Promise::NothingLost || promise.needs_readers()
}

/// Whether `fact` shows that a partition can go to the first replica that returns, while one of them lacks an acknowledged record.
pub(super) fn shows_in(world: &World, fact: &Fact) -> bool {
    match fact {
        Fact::LeaderElected { partition, from, to, .. } => [*from, *to].contains(&NO_LEADER) && has_stale_candidate(world, partition),
        // Without any session, there is no controller that could report the missing leaders.
        Fact::SessionEnded { .. } | Fact::Started if world.zookeeper.as_ref().is_some_and(|zookeeper| zookeeper.sessions.is_empty()) => {
            world.brokers.values().flat_map(|broker| broker.replicas.keys()).any(|partition| has_stale_candidate(world, partition))
        }
        Fact::ControllerActivated { .. } => {
            let late = world.brokers.values().filter(|broker| may_miss_session(world, broker));
            late.flat_map(|broker| broker.replicas.keys()).any(|partition| depends_on_late_brokers(world, partition))
        }
        _ => false,
    }
}

fn is_stale(world: &World, broker: &Broker, partition: &TopicPartition) -> bool {
    broker.log(partition).is_some_and(|log| matches!(world.ledger.acknowledged_in(partition, log), [_, true]))
}

fn has_stale_candidate(world: &World, partition: &TopicPartition) -> bool {
    let mut running = world.brokers.values().filter(|broker| world.is_running(broker.id));
    world.allows_unclean_elections(&partition.topic) && running.any(|broker| is_stale(world, broker, partition))
}

/// Whether a broker has been connecting to a controller for longer than an ordinary failover takes. TCP then waits for seconds between its
/// attempts, and the broker may reach a new controller only after the session that it is granted there.
fn may_miss_session(world: &World, broker: &Broker) -> bool {
    let is_stalled =
        |(to, since): (NodeId, _)| world.controllers.contains_key(&to.0) && since + broker.settings.session_timeout / 2 < world.now;
    world.network.connection_attempts(NodeId(broker.id)).any(is_stalled)
}

/// Whether a stale replica can be elected if the brokers that [may miss their session](may_miss_session) are fenced. One that has lost
/// power together with the controllers is still in the ISR.
fn depends_on_late_brokers(world: &World, partition: &TopicPartition) -> bool {
    let Some(state) = world.metadata().and_then(|image| image.partition(partition)) else { return false };
    let in_sync = state.isr.iter().filter_map(|id| world.brokers.get(id));
    let (stale, complete): (Vec<&Broker>, _) = in_sync.partition(|broker| is_stale(world, broker, partition));
    (!stale.is_empty() || has_stale_candidate(world, partition)) && complete.iter().all(|broker| may_miss_session(world, broker))
}
