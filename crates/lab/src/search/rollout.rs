//! Finds the topics and clients that an operator has to change to apply a remedy to a running cluster.

use super::remedy::Remedy;
use super::scope::Scope;
use crate::kafka::broker::truncation::TruncationProtocol;
use crate::kafka::record::is_internal;
use crate::language::command::Command;
use crate::scenario::script::Script;
use crate::world::World;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The changes of a remedy that its settings do not show.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rollout {
    /// Whether the remedy changes both producers and consumers.
    pub changes_all_clients: bool,
    /// The internal topics whose configuration it changes.
    pub configured_topics: Vec<String>,
    /// The existing topics that get more replicas or other brokers, internal ones first. No setting does that to an existing topic.
    pub reassigned_topics: Vec<String>,
    /// Whether brokers that the scenario adds later start with the cluster, so that its topics can use them.
    pub starts_brokers_earlier: bool,
    /// Whether the new replicas were placed by rack.
    pub has_racks: bool,
    /// The topics that keep their minimum ISR, because they have fewer replicas than the remedy asks for.
    pub spared_topics: Vec<String>,
    /// Whether it turns on idempotence while followers truncate as with a message format before 0.11, which has no producer ids (KIP-98).
    pub needs_newer_format: bool,
}

impl Rollout {
    /// Compares `scenario` with the one of `remedy`. `before` is the world of the first, and `scope` the search of the second.
    pub(super) fn new(scenario: &str, remedy: &Remedy, before: &World, scope: &Scope) -> Rollout {
        let (after, is_used) =
            (&scope.world_with_later_topics(), |topic: &str| scope.partitions.iter().any(|partition| *partition.topic == *topic));
        let commands = |text: &str| Vec::from_iter(Script::parse(text).unwrap_or_default().steps.into_iter().map(|step| step.command));
        let (old, mut changed) = (commands(scenario), commands(&remedy.scenario));
        let starts_brokers_earlier = old.iter().any(|command| matches!(command, Command::Broker { .. }) && !changed.contains(command));
        changed.retain(|command| !old.contains(command) && remedy.is_set_by(command));
        let internal_topic = |command: &Command| match command {
            Command::Topic { topic, .. } if is_internal(topic) && is_used(topic) => Some(topic.to_string()),
            _ => None,
        };
        // Any other remedy can move a replica only by chance, because it changes the random numbers.
        let topics =
            before.metadata().filter(|_| remedy.setting.contains("replication.factor")).into_iter().flat_map(|of| of.topics.keys());
        let is_moved = |topic: &str| {
            let ((old_count, old_brokers), (count, brokers)) = (replicas_of(before, topic), replicas_of(after, topic));
            // A topic that is created later gets its brokers at random.
            let has_new_broker = !brokers.is_subset(&old_brokers) && replicas_of(&scope.base.world, topic).0 > 0;
            (count > old_count || has_new_broker) && (is_used(topic) || !is_internal(topic))
        };
        let (internal, others): (Vec<_>, _) =
            topics.filter(|topic| is_moved(topic)).map(ToString::to_string).partition(|topic| is_internal(topic));
        let idempotent_producers = |world: &World| world.producers().filter(|(_, of)| of.client.config().idempotence).count();
        let has_old_format = before.brokers.values().any(|broker| broker.settings.truncation == TruncationProtocol::HighWatermark);
        Rollout {
            needs_newer_format: has_old_format && idempotent_producers(&scope.trial.world) > idempotent_producers(before),
            changes_all_clients: scope.promise.needs_readers()
                && changed.iter().any(|command| matches!(command, Command::Producer { .. }))
                && changed.iter().any(|command| matches!(command, Command::Consumer { .. } | Command::Share { .. })),
            configured_topics: changed.iter().filter_map(internal_topic).collect(),
            reassigned_topics: [internal, others].concat(),
            starts_brokers_earlier,
            has_racks: before.racks().len() > 1,
            spared_topics: remedy.topics_with_too_few_replicas(&scope.trial.world).map(ToString::to_string).collect(),
        }
    }
}

/// The number of replicas of all partitions of a topic, and their brokers.
fn replicas_of(world: &World, topic: &str) -> (usize, BTreeSet<i32>) {
    let partitions = world.metadata().and_then(|image| image.topics.get(topic)).into_iter().flat_map(|of| of.partitions.iter());
    let replicas: Vec<i32> = partitions.flat_map(|partition| partition.replicas.iter().copied()).collect();
    (replicas.len(), replicas.into_iter().collect())
}
