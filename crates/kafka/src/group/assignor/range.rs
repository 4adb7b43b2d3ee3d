//! The range assignor: splits each topic's partitions into equal ranges, using the same member order for every topic (RangeAssignor).

use super::{GroupSpec, MemberSpec, TargetAssignment};
use crate::java;
use crate::record::TopicPartition;
use std::cmp::Ordering;

/// Orders static members by instance id, followed by dynamic members by member id.
fn compare(a: &MemberSpec, b: &MemberSpec) -> Ordering {
    match (&a.instance_id, &b.instance_id) {
        (Some(a), Some(b)) => java::compare(a, b),
        (Some(_), None) => Ordering::Less,
        (None, Some(_)) => Ordering::Greater,
        (None, None) => java::compare(&a.id, &b.id),
    }
}

pub(super) fn assign(group: &GroupSpec) -> TargetAssignment {
    let mut members: Vec<&MemberSpec> = group.members.iter().collect();
    members.sort_by(|a, b| compare(a, b));
    let mut assignment: TargetAssignment = members.iter().map(|member| (member.id.clone(), Vec::new())).collect();
    for topic in &group.topics {
        let subscribed: Vec<&MemberSpec> = members.iter().copied().filter(|member| member.topics.contains(&topic.name)).collect();
        let Ok(count) = i32::try_from(subscribed.len()) else { continue };
        let mut next = 0;
        for (index, member) in (0..count).zip(subscribed) {
            let end = next + topic.partitions / count + i32::from(index < topic.partitions % count);
            if let Some(partitions) = assignment.get_mut(&member.id) {
                partitions.extend((next..end).map(|partition| TopicPartition::new(&topic.name, partition)));
            }
            next = end;
        }
    }
    assignment
}
