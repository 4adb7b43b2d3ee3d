//! The range assignor: each member gets consecutive partitions of every topic, preferring partitions with a replica in the member's rack.

use super::{AssignmentByMember, Subscriber, TopicRacks, empty_assignment, member_order, partition_order, rack_of, use_racks};
use crate::java;
use crate::record::{Topic, TopicPartition};
use crate::sim::SortedMap;
use std::collections::BTreeSet;
use std::rc::Rc;

/// The assignment state of one topic.
struct TopicState<'a> {
    topic: &'a Topic,
    racks: &'a [BTreeSet<Rc<str>>],
    /// The subscribed members in order.
    members: Vec<&'a Subscriber>,
    needs_racks: bool,
    /// Whether any member has a rack. If none does, replica racks are ignored.
    racks_known: bool,
    unassigned: BTreeSet<i32>,
    assigned: SortedMap<Rc<str>, usize>,
    quota: usize,
    /// The number of members that may still get one extra partition above the quota.
    extras: usize,
}

impl<'a> TopicState<'a> {
    fn new(topic: &'a Topic, racks: &'a [BTreeSet<Rc<str>>], all_members: &'a [Subscriber]) -> Self {
        let mut members: Vec<&Subscriber> = all_members.iter().filter(|m| m.subscription.topics.contains(topic)).collect();
        members.sort_by(member_order);
        let member_racks: BTreeSet<&Rc<str>> = members.iter().filter_map(|m| rack_of(m)).collect();
        TopicState {
            topic,
            racks,
            needs_racks: use_racks(&member_racks, &racks.iter().collect::<Vec<_>>()),
            racks_known: !member_racks.is_empty(),
            unassigned: (0..racks.len() as i32).collect(),
            assigned: SortedMap::new(),
            quota: racks.len().checked_div(members.len()).unwrap_or(0),
            extras: racks.len().checked_rem(members.len()).unwrap_or(0),
            members,
        }
    }

    fn assignable(&self, member: &Subscriber) -> usize {
        let has = self.assigned.get(&member.member_id).copied().unwrap_or(0);
        (self.quota + usize::from(self.extras > 0)).saturating_sub(has)
    }

    fn racks_match(&self, member: &Subscriber, partition: i32) -> bool {
        let Some(rack) = rack_of(member) else { return true };
        usize::try_from(partition).ok().and_then(|p| self.racks.get(p)).is_some_and(|racks| racks.contains(rack))
    }

    fn assign(&mut self, member: &Subscriber, partitions: &[i32], assignment: &mut AssignmentByMember) {
        let list = assignment.entry(member.member_id.clone()).or_default();
        for partition in partitions {
            list.push(TopicPartition::new(self.topic, *partition));
            self.unassigned.remove(partition);
        }
        let has = self.assigned.entry(member.member_id.clone()).or_default();
        *has += partitions.len();
        if *has > self.quota {
            self.extras = self.extras.saturating_sub(1);
        }
    }

    fn assign_ranges(&mut self, match_racks: bool, assignment: &mut AssignmentByMember) {
        for member in self.members.clone() {
            let partitions: Vec<i32> = self
                .unassigned
                .iter()
                .copied()
                .filter(|partition| !match_racks || self.racks_match(member, *partition))
                .take(self.assignable(member))
                .collect();
            if !partitions.is_empty() {
                self.assign(member, &partitions, assignment);
            }
        }
    }
}

/// Assigns every partition of the subscribed topics (RangeAssignor).
pub(crate) fn assign(topics: &TopicRacks, members: &[Subscriber]) -> AssignmentByMember {
    let mut assignment = empty_assignment(members);
    let with_partitions = topics.iter().filter(|(_, partitions)| !partitions.is_empty());
    let hashed = with_partitions.map(|(topic, partitions)| (java::string_hash(topic), (topic, partitions)));
    let mut states: Vec<TopicState<'_>> = java::hash_map_order(hashed, java::DEFAULT_CAPACITY)
        .into_iter()
        .map(|(topic, partitions)| TopicState::new(topic, partitions, members))
        .collect();
    let rack_aware = states.iter().any(|state| state.needs_racks);
    if rack_aware {
        assign_matching_racks(&mut states, &mut assignment);
    }
    for state in &mut states {
        state.assign_ranges(false, &mut assignment);
    }
    if rack_aware {
        for (_, list) in &mut assignment {
            list.sort_by(partition_order);
        }
    }
    assignment
}

/// Assigns partitions to members in a matching rack. Topics with the same subscribers and partition count are co-partitioned: partitions
/// with the same number go to the same member.
fn assign_matching_racks(states: &mut [TopicState<'_>], assignment: &mut AssignmentByMember) {
    let mut groups: SortedMap<(Vec<Rc<str>>, usize), Vec<usize>> = SortedMap::new();
    for (i, state) in states.iter().enumerate() {
        let members = state.members.iter().map(|m| m.member_id.clone()).collect();
        let partitions = if state.racks_known { state.racks.len() } else { 0 };
        groups.entry((members, partitions)).or_default().push(i);
    }
    for ((_, partitions), group) in groups {
        match group[..] {
            [only] if states[only].needs_racks => states[only].assign_ranges(true, assignment),
            [_] => {}
            _ => assign_together(states, &group, partitions as i32, assignment),
        }
    }
}

fn assign_together(states: &mut [TopicState<'_>], group: &[usize], partitions: i32, assignment: &mut AssignmentByMember) {
    let mut remaining = group.first().map(|first| states[*first].members.clone()).unwrap_or_default();
    for partition in 0..partitions {
        let fits =
            |member: &&Subscriber| group.iter().all(|i| states[*i].racks_match(member, partition) && states[*i].assignable(member) > 0);
        let Some(member) = remaining.iter().copied().find(|member| fits(member)) else { continue };
        for i in group {
            states[*i].assign(member, &[partition], assignment);
        }
        if group.iter().all(|i| states[*i].assignable(member) == 0) {
            remaining.retain(|other| other.member_id != member.member_id);
        }
    }
}
