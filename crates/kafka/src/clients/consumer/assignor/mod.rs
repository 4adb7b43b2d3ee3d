//! The classic partition assignors, which decide which member of a group reads which partition.

pub(crate) mod cooperative_sticky;
pub(crate) mod range;
pub(crate) mod round_robin;
pub mod sticky;

use crate::java;
use crate::protocol::subscription::Subscription;
use crate::record::{Topic, TopicPartition};
use crate::sim::SortedMap;
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::rc::Rc;

/// The replica racks of each partition, by topic. A partition's set is empty if its racks are unknown.
pub type TopicRacks = SortedMap<Topic, Vec<BTreeSet<Rc<str>>>>;

/// The partitions of each member, in the assignor's order.
pub type AssignmentByMember = SortedMap<Rc<str>, Vec<TopicPartition>>;

/// A member of the group with its subscription.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Subscriber {
    pub member_id: Rc<str>,
    /// The `group.instance.id` of a static member.
    pub instance_id: Option<Rc<str>>,
    pub subscription: Subscription,
}

/// An assignor, as named by `partition.assignment.strategy`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Assignor {
    /// Gives each member a range of consecutive partitions of each topic.
    Range,
    /// Distributes all partitions over the members in turn.
    RoundRobin,
    /// Keeps partitions with their previous owners where possible. Members still revoke all partitions during a rebalance.
    Sticky,
    /// Keeps partitions with their owners. A partition that moves is revoked in one rebalance and assigned in the next.
    CooperativeSticky,
}

impl Assignor {
    pub const ALL: &'static [Assignor] = &[Assignor::Range, Assignor::RoundRobin, Assignor::Sticky, Assignor::CooperativeSticky];

    /// The assignor's protocol name in JoinGroup.
    pub const fn name(self) -> &'static str {
        match self {
            Assignor::Range => "range",
            Assignor::RoundRobin => "roundrobin",
            Assignor::Sticky => "sticky",
            Assignor::CooperativeSticky => "cooperative-sticky",
        }
    }

    /// The name of the assignor's Java class, without the package.
    pub const fn class_name(self) -> &'static str {
        match self {
            Assignor::Range => "RangeAssignor",
            Assignor::RoundRobin => "RoundRobinAssignor",
            Assignor::Sticky => "StickyAssignor",
            Assignor::CooperativeSticky => "CooperativeStickyAssignor",
        }
    }

    /// The name of the class with its package, as `partition.assignment.strategy` lists it.
    pub fn qualified_class_name(self) -> String {
        format!("org.apache.kafka.clients.consumer.{}", self.class_name())
    }

    pub fn from_name(name: &str) -> Option<Assignor> {
        Assignor::ALL.iter().copied().find(|assignor| assignor.name() == name)
    }

    /// Assigns the partitions of all subscribed topics. Every member gets an entry in the result. Topics without partitions are ignored.
    /// The owned partitions that members report may be stale or conflicting.
    pub fn assign(self, topics: &TopicRacks, members: &[Subscriber]) -> AssignmentByMember {
        let subscribed = |topic: &Topic| members.iter().any(|member| member.subscription.topics.contains(topic));
        let known = topics.iter().filter(|(topic, partitions)| !partitions.is_empty() && subscribed(topic));
        let topics: TopicRacks = known.map(|(topic, partitions)| (topic.clone(), partitions.clone())).collect();
        match self {
            Assignor::Range => range::assign(&topics, members),
            Assignor::RoundRobin => round_robin::assign(&topics, members),
            Assignor::Sticky => sticky::assign(&topics, members),
            Assignor::CooperativeSticky => cooperative_sticky::assign(&topics, members),
        }
    }
}

/// Orders static members by instance id, followed by dynamic members by member id (AbstractPartitionAssignor.MemberInfo).
fn member_order(a: &&Subscriber, b: &&Subscriber) -> Ordering {
    match (&a.instance_id, &b.instance_id) {
        (Some(a), Some(b)) => java::compare(a, b),
        (Some(_), None) => Ordering::Less,
        (None, Some(_)) => Ordering::Greater,
        (None, None) => java::compare(&a.member_id, &b.member_id),
    }
}

/// Orders partitions by topic name, compared as Java does, and then by number.
fn partition_order(a: &TopicPartition, b: &TopicPartition) -> Ordering {
    java::compare(&a.topic, &b.topic).then(a.partition.cmp(&b.partition))
}

fn rack_of(member: &Subscriber) -> Option<&Rc<str>> {
    member.subscription.rack.as_ref().filter(|rack| !rack.is_empty())
}

/// Whether to use rack-aware assignment. This requires a member in the same rack as a replica, and a partition that lacks a replica in some
/// rack.
fn use_racks(member_racks: &BTreeSet<&Rc<str>>, partitions: &[&BTreeSet<Rc<str>>]) -> bool {
    let all: BTreeSet<&Rc<str>> = partitions.iter().flat_map(|racks| racks.iter()).collect();
    !member_racks.is_disjoint(&all) && partitions.iter().any(|racks| racks.len() != all.len())
}

fn empty_assignment(members: &[Subscriber]) -> AssignmentByMember {
    members.iter().map(|member| (member.member_id.clone(), Vec::new())).collect()
}
