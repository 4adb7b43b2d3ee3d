//! Names the settings that are unsafe by themselves. They follow from the configuration alone, whatever the runs of a search show.

use crate::kafka::metadata::registration::PartitionRegistration;
use crate::kafka::record::is_internal;
use crate::sim::NodeId;
use crate::world::World;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// A setting with which records can be lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RiskKind {
    /// `acks=0`.
    NoAcks,
    /// `acks=1`.
    LeaderAcks,
    OneReplica,
    /// An internal topic has one replica, although the cluster has several brokers.
    OneInternalReplica,
    /// All replicas of a partition are in one rack, although the cluster has several.
    OneRack,
    UncleanElections,
    /// `min.insync.replicas=1` in a topic with several replicas.
    MinIsrOfOne,
}

/// An unsafe setting, with the producers or topics that have it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Risk {
    pub kind: RiskKind,
    pub names: Vec<String>,
}

/// Returns the unsafe settings of a cluster and its running producers.
pub fn find(world: &World) -> Vec<Risk> {
    let producers = |acks: i16| {
        let running = world.producers().filter(|(node, producer)| world.is_up(**node) && producer.client.config().acks == acks);
        Vec::from_iter(running.map(|(_, producer)| producer.name.to_string()))
    };
    let topics = |is_unsafe: &dyn Fn(&Rc<str>, &PartitionRegistration) -> bool| {
        let partitions = |topic: &Rc<str>| world.metadata().and_then(|image| image.topics.get(topic)).map(|it| &it.partitions);
        let has_risk = |topic: &&Rc<str>| partitions(topic).into_iter().flatten().any(|partition| is_unsafe(topic, partition));
        Vec::from_iter(world.user_topics().filter(has_risk).map(ToString::to_string))
    };
    let internal =
        world.metadata().into_iter().flat_map(|image| &image.topics).filter(|(name, _)| is_internal(name) && world.brokers.len() > 1);
    let unreplicated = internal.filter(|(_, topic)| topic.partitions.iter().any(|partition| partition.replicas.len() == 1));
    let has_racks = world.racks().len() > 1;
    let all = [
        (RiskKind::NoAcks, producers(0)),
        (RiskKind::LeaderAcks, producers(1)),
        (RiskKind::OneReplica, topics(&|_, it| it.replicas.len() == 1)),
        (RiskKind::OneInternalReplica, unreplicated.map(|(name, _)| name.to_string()).collect()),
        (RiskKind::OneRack, topics(&|_, it| has_racks && it.replicas.len() > 1 && is_in_one_rack(world, &it.replicas))),
        (RiskKind::UncleanElections, topics(&|topic, it| it.replicas.len() > 1 && world.allows_unclean_elections(topic))),
        (RiskKind::MinIsrOfOne, topics(&|topic, it| it.replicas.len() > 1 && world.min_insync_replicas(topic) == 1)),
    ];
    all.into_iter().filter(|(_, names)| !names.is_empty()).map(|(kind, names)| Risk { kind, names }).collect()
}

pub(super) fn is_in_one_rack(world: &World, replicas: &[i32]) -> bool {
    let rack = |id: &i32| world.rack_of(NodeId(*id));
    replicas.first().and_then(rack).is_some_and(|first| replicas.iter().all(|id| rack(id).as_ref() == Some(&first)))
}
