//! The sticky assignment when all members subscribe to the same topics: each member is filled up to a quota.

use super::{Claims, Group};
use crate::clients::consumer::assignor::partition_order;
use crate::java;
use crate::record::TopicPartition;
use crate::sim::SortedMap;
use std::collections::BTreeSet;

/// The partitions of each member, and a map from each partition that changes owners to its new owner.
type AssignmentAndTransfers = (Vec<Vec<TopicPartition>>, SortedMap<TopicPartition, usize>);

struct Builder<'a> {
    group: &'a Group<'a>,
    disputed: BTreeSet<TopicPartition>,
    /// The partitions that may be revoked, each with its current owner.
    revoked: SortedMap<TopicPartition, usize>,
    lists: Vec<Vec<TopicPartition>>,
    transferring: SortedMap<TopicPartition, usize>,
    min_quota: usize,
    max_quota: usize,
    /// How many members may have more than `min_quota` partitions.
    expected_over_min: usize,
    over_min: usize,
    /// The members with fewer than `min_quota` partitions.
    under_min: Vec<usize>,
    /// The members that have exactly `min_quota` partitions and may get one more.
    at_min: Vec<usize>,
}

pub(super) fn build(group: &Group<'_>, claims: Claims) -> AssignmentAndTransfers {
    let (count, members) = (group.partition_count(), group.members.len());
    if members == 0 {
        return (Vec::new(), SortedMap::new());
    }
    let mut builder = Builder {
        group,
        disputed: claims.disputed,
        revoked: SortedMap::new(),
        lists: vec![Vec::new(); members],
        transferring: SortedMap::new(),
        min_quota: count / members,
        max_quota: count.div_ceil(members),
        expected_over_min: count % members,
        over_min: 0,
        under_min: Vec::new(),
        at_min: Vec::new(),
    };
    builder.keep_owned(claims.owned);
    builder.under_min.sort_by_cached_key(|member| group.rank[*member]);
    builder.at_min.sort_by_cached_key(|member| group.rank[*member]);
    let unassigned = builder.unassigned();
    let unassigned = builder.assign_within_racks(unassigned);
    builder.assign_round_robin(unassigned);
    (builder.lists, builder.transferring)
}

impl Builder<'_> {
    fn keep_owned(&mut self, owned: Vec<Vec<TopicPartition>>) {
        for (member, list) in owned.into_iter().enumerate() {
            let (mismatched, mut list): (Vec<_>, Vec<_>) = list.into_iter().partition(|p| self.group.racks_mismatch(member, p));
            self.revoked.extend(mismatched.into_iter().map(|p| (p, member)));
            list.retain(|p| !self.disputed.contains(p));
            list.sort_by(|a, b| a.partition.cmp(&b.partition).then(java::compare(&a.topic, &b.topic)));
            let keep = if list.len() < self.min_quota {
                self.under_min.push(member);
                list.len()
            } else if list.len() >= self.max_quota && self.over_min < self.expected_over_min {
                self.over_min += 1;
                if self.over_min == self.expected_over_min {
                    self.at_min.clear();
                }
                self.max_quota
            } else {
                if self.over_min < self.expected_over_min {
                    self.at_min.push(member);
                }
                self.min_quota
            };
            self.revoked.extend(list.drain(keep..).map(|p| (p, member)));
            self.lists[member] = list;
        }
    }

    /// Returns the unassigned partitions, sorted by topic and number. With rack awareness, partitions with the fewest members in their
    /// replicas' racks come first.
    fn unassigned(&self) -> Vec<TopicPartition> {
        let assigned: BTreeSet<&TopicPartition> = self.lists.iter().flatten().collect();
        let mut unassigned = self.group.partitions(self.group.topics.keys());
        unassigned.retain(|partition| !assigned.contains(partition));
        unassigned.sort_by(partition_order);
        unassigned.sort_by_cached_key(|partition| self.group.members_in_replica_racks(partition));
        unassigned
    }

    /// Returns the index of the first member that shares a rack with a replica of the partition. The search starts at `first` and wraps
    /// around.
    fn next_in_replica_rack(&self, partition: &TopicPartition, members: &[usize], first: usize) -> Option<usize> {
        (0..members.len()).map(|step| (first + step) % members.len()).find(|i| self.group.in_rack(members[*i], partition))
    }

    /// Assigns partitions to members in a matching rack where possible, and returns the remaining partitions.
    fn assign_within_racks(&mut self, unassigned: Vec<TopicPartition>) -> Vec<TopicPartition> {
        if !self.group.rack_aware {
            return unassigned;
        }
        let mut rest = Vec::new();
        let mut next = 0;
        for partition in unassigned {
            if let Some(mut index) = self.next_in_replica_rack(&partition, &self.under_min, next) {
                let member = self.under_min[index];
                let count = self.assign(partition, member);
                if count >= self.min_quota {
                    self.under_min.remove(index);
                    if count < self.max_quota {
                        self.at_min.push(member);
                    }
                } else {
                    index += 1;
                }
                next = index.checked_rem(self.under_min.len()).unwrap_or(0);
            } else if let Some(index) = self.next_in_replica_rack(&partition, &self.at_min, 0) {
                let member = self.at_min[index];
                if self.assign(partition, member) == self.max_quota {
                    self.at_min.remove(index);
                }
            } else {
                rest.push(partition);
            }
        }
        rest
    }

    fn assign_round_robin(&mut self, unassigned: Vec<TopicPartition>) {
        let mut next = 0;
        for partition in unassigned {
            if next >= self.under_min.len() {
                next = 0;
            }
            if let Some(member) = self.under_min.get(next).copied() {
                if self.assign(partition, member) == self.min_quota {
                    self.under_min.remove(next);
                    self.at_min.push(member);
                } else {
                    next += 1;
                }
            } else if !self.at_min.is_empty() {
                let member = self.at_min.remove(0);
                self.assign(partition, member);
            }
        }
    }

    /// Assigns a partition to a member and returns the member's new partition count.
    fn assign(&mut self, partition: TopicPartition, member: usize) -> usize {
        let from_another = self.revoked.get(&partition).is_some_and(|owner| *owner != member);
        if from_another || self.disputed.contains(&partition) {
            self.transferring.insert(partition.clone(), member);
        }
        self.lists[member].push(partition);
        self.lists[member].len()
    }
}
