//! The round-robin assignor: distributes all partitions over the members in turn.

use super::{AssignmentByMember, Subscriber, TopicRacks, empty_assignment, member_order};
use crate::java;
use crate::record::TopicPartition;

/// Assigns partitions in topic and partition order, skipping members that are not subscribed to the topic (RoundRobinAssignor).
pub(crate) fn assign(topics: &TopicRacks, members: &[Subscriber]) -> AssignmentByMember {
    let mut assignment = empty_assignment(members);
    let mut circle: Vec<&Subscriber> = members.iter().collect();
    circle.sort_by(member_order);
    let mut sorted: Vec<_> = topics.iter().collect();
    sorted.sort_by(|(a, _), (b, _)| java::compare(a, b));
    let mut next = 0;
    for (topic, partitions) in sorted {
        for partition in 0..partitions.len() as i32 {
            let subscribed =
                (0..circle.len()).map(|step| (next + step) % circle.len()).find(|i| circle[*i].subscription.topics.contains(topic));
            let Some(index) = subscribed else { break };
            assignment.entry(circle[index].member_id.clone()).or_default().push(TopicPartition::new(topic, partition));
            next = (index + 1) % circle.len();
        }
    }
    assignment
}
