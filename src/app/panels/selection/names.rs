//! Stable names for selectable items. The names stay valid across `World` instances, so question scenarios and browser storage use them.

use crate::app::act::Selected;
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::ledger::OffsetAndEpoch;
use kafka_playground::question::SceneObject;
use kafka_playground::sim::NodeId;
use kafka_playground::world::World;

/// Returns the item's stable name, which [`find_by_name`] accepts. Returns `None` for network links, messages and explanations, which have
/// no such name.
pub(crate) fn stable_name(selected: &Selected, world: &World) -> Option<String> {
    Some(match selected {
        Selected::Broker(id) | Selected::Controller(id) => world.name(NodeId(*id)).to_string(),
        Selected::Producer(node) | Selected::Consumer(node) | Selected::Outside(node) => world.name(*node).to_string(),
        Selected::Partition(partition) => partition.to_string(),
        Selected::Record(partition, position) => format!("{partition}@{}", position.offset),
        Selected::Topic(name) | Selected::Group(name) => name.to_string(),
        Selected::Link(..) | Selected::Message(_) | Selected::Why(_) => return None,
    })
}

pub(crate) fn find_by_name(name: &str, world: &World) -> Option<Selected> {
    SceneObject::find(world, name).map(|thing| to_selected(&thing, world))
}

pub(crate) fn to_selected(thing: &SceneObject, world: &World) -> Selected {
    match thing {
        SceneObject::Node(node) if world.brokers.contains_key(&node.0) => Selected::Broker(node.0),
        SceneObject::Node(node) if world.controllers.contains_key(&node.0) => Selected::Controller(node.0),
        SceneObject::Node(node) if world.producer(*node).is_some() => Selected::Producer(*node),
        SceneObject::Node(node) if world.outside_client(*node).is_some() => Selected::Outside(*node),
        SceneObject::Node(node) => Selected::Consumer(*node),
        SceneObject::Topic(topic) => Selected::Topic(topic.clone()),
        SceneObject::Partition(partition) => Selected::Partition(partition.clone()),
        SceneObject::Record(partition, offset) => Selected::Record(partition.clone(), record_at(world, partition, *offset)),
        SceneObject::Group(group) => Selected::Group(group.clone()),
    }
}

/// The record that was lost at `offset` if there is one, otherwise the record that is stored there.
fn record_at(world: &World, partition: &TopicPartition, offset: i64) -> OffsetAndEpoch {
    let lost = world.ledger.lost_after_ack().find(|(of, position)| *of == partition && position.offset == offset);
    let in_a_log = || world.brokers.values().find_map(|broker| broker.log(partition)?.epochs.epoch_for_offset(offset));
    let epoch = lost.map(|(_, position)| position.epoch).or_else(in_a_log);
    OffsetAndEpoch { epoch: epoch.unwrap_or(0), offset }
}
