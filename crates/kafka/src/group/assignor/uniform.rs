//! The uniform assignor for members with equal subscriptions (UniformHomogeneousAssignmentBuilder).

use super::{GroupSpec, TargetAssignment, in_set_order};
use crate::record::TopicPartition;
use crate::sim::SortedMap;
use std::collections::BTreeSet;

/// Each member keeps its current partitions up to its quota. The remaining partitions go to members that are below their quota.
pub(super) fn assign(group: &GroupSpec) -> TargetAssignment {
    let wanted = group.members.first().map(|member| member.topics.as_slice()).unwrap_or_default();
    let topics = || group.topics.iter().filter(|topic| wanted.contains(&topic.name));
    let total: usize = topics().map(|topic| usize::try_from(topic.partitions).unwrap_or(0)).sum();
    let mut assignment = SortedMap::new();
    if wanted.is_empty() {
        return assignment;
    }
    let owned: BTreeSet<&TopicPartition> = group.members.iter().flat_map(|member| &member.current).collect();
    let all = topics().flat_map(|topic| (0..topic.partitions).map(|partition| TopicPartition::new(&topic.name, partition)));
    let mut free: Vec<TopicPartition> = all.filter(|partition| !owned.contains(partition)).collect();
    let count = group.members.len();
    let mut with_extra = total % count;
    let mut unfilled = Vec::new();
    for (index, member) in group.members.iter().enumerate() {
        let mut has_extra = with_extra > 0;
        let mut quota = total / count + usize::from(has_extra);
        let mut kept = Vec::new();
        // Iterate over topics in the order of the member's own assignment, so that a member above its quota gives up its last partitions.
        for of_topic in member.current.chunk_by(|one, other| one.topic == other.topic) {
            let Some(topic) = of_topic.first().map(|p| &p.topic).filter(|topic| wanted.contains(topic)) else { continue };
            for partition in in_set_order(of_topic, topic) {
                let partition = TopicPartition::new(topic, partition);
                if quota > 0 {
                    quota -= 1;
                    kept.push(partition);
                } else {
                    free.push(partition);
                }
            }
        }
        // If the partitions don't divide evenly, some members get one extra. Leave it to a later member, which may already own it.
        if quota > 0 && has_extra && count - index > with_extra {
            quota -= 1;
            has_extra = false;
        }
        if quota > 0 {
            unfilled.push((member.id.clone(), quota));
        }
        with_extra -= usize::from(has_extra);
        assignment.insert(member.id.clone(), kept);
    }
    let mut free = free.into_iter();
    for (member, quota) in unfilled {
        if let Some(kept) = assignment.get_mut(&member) {
            kept.extend(free.by_ref().take(quota));
        }
    }
    assignment
}
