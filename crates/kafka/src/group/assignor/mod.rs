//! The server-side assignors for groups that use the consumer protocol (KIP-848).

mod heterogeneous;
mod range;
mod uniform;

use crate::java;
use crate::record::{Topic, TopicPartition};
use crate::sim::SortedMap;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// A server-side assignor, which a member can select with `group.remote.assignor`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ServerAssignor {
    Uniform,
    Range,
}

/// A topic that a member subscribes to.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SubscribedTopic {
    pub name: Topic,
    pub partitions: i32,
    /// The topic's position in topic id order, used to break ties.
    pub rank: usize,
}

/// A member as input to an assignor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberSpec {
    pub id: Rc<str>,
    /// The `group.instance.id` of a static member.
    pub instance_id: Option<Rc<str>>,
    /// The subscribed topics that exist.
    pub topics: Vec<Topic>,
    /// The member's previous target assignment, in ascending order.
    pub current: Vec<TopicPartition>,
}

/// The input to an assignor (GroupSpec). Topics and members are in the order in which the assignor visits them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupSpec {
    pub topics: Vec<SubscribedTopic>,
    pub members: Vec<MemberSpec>,
    /// Whether all members subscribe to the same topics.
    pub homogeneous: bool,
}

/// The partitions of each member. The map may be empty if there is nothing to assign.
pub(crate) type TargetAssignment = SortedMap<Rc<str>, Vec<TopicPartition>>;

impl ServerAssignor {
    pub fn from_name(name: &str) -> Option<ServerAssignor> {
        match name {
            "uniform" => Some(ServerAssignor::Uniform),
            "range" => Some(ServerAssignor::Range),
            _ => None,
        }
    }

    pub fn name(self) -> &'static str {
        match self {
            ServerAssignor::Uniform => "uniform",
            ServerAssignor::Range => "range",
        }
    }

    pub fn assign(self, group: &GroupSpec) -> TargetAssignment {
        let mut assignment = match self {
            _ if group.members.is_empty() => SortedMap::new(),
            ServerAssignor::Range => range::assign(group),
            ServerAssignor::Uniform if group.homogeneous => uniform::assign(group),
            ServerAssignor::Uniform => heterogeneous::assign(group),
        };
        for (_, partitions) in &mut assignment {
            partitions.sort();
        }
        assignment
    }
}

/// The partitions of one topic in the order in which Kafka's `HashSet` returns them.
fn in_set_order(partitions: &[TopicPartition], topic: &Topic) -> Vec<i32> {
    let numbers: Vec<(i32, i32)> = partitions.iter().filter(|p| p.topic == *topic).map(|p| (p.partition, p.partition)).collect();
    let capacity = (numbers.len() * 4 / 3 + 1).max(java::DEFAULT_CAPACITY);
    java::hash_map_order(numbers, capacity)
}
