//! The cooperative sticky assignor: computes the same target as the sticky assignor, but moves a partition to a new owner over two
//! rebalances.

use super::{AssignmentByMember, Subscriber, TopicRacks, sticky};
use crate::record::TopicPartition;
use crate::sim::SortedMap;
use std::collections::BTreeSet;
use std::rc::Rc;

/// Computes the sticky assignment, but omits partitions that must first be revoked by their current owner (CooperativeStickyAssignor).
pub(crate) fn assign(topics: &TopicRacks, members: &[Subscriber]) -> AssignmentByMember {
    let sticky::Target { mut assignment, transferring } = sticky::target(topics, members);
    let transferring = transferring.unwrap_or_else(|| transferring_partitions(members, &assignment));
    for (partition, new_owner) in transferring {
        if let Some(list) = assignment.get_mut(&new_owner) {
            list.retain(|other| *other != partition);
        }
    }
    assignment
}

/// Maps each partition that changes owners to its new owner.
fn transferring_partitions(members: &[Subscriber], assignment: &AssignmentByMember) -> SortedMap<TopicPartition, Rc<str>> {
    let mut added = SortedMap::new();
    let mut revoked = BTreeSet::new();
    for member in members {
        let owned = &member.subscription.owned;
        let assigned = assignment.get(&member.member_id).map_or(&[][..], Vec::as_slice);
        added.extend(assigned.iter().filter(|p| !owned.contains(p)).map(|p| (p.clone(), member.member_id.clone())));
        revoked.extend(owned.iter().filter(|p| !assigned.contains(p)));
    }
    added.retain(|partition, _| revoked.contains(partition));
    added
}
