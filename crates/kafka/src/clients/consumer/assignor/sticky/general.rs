//! The sticky assignment when members subscribe to different topics. Each partition goes to the least loaded member, and partitions are
//! then moved as long as that improves the balance.

use super::{Claims, Group};
use crate::java;
use crate::record::{Topic, TopicPartition};
use crate::sim::SortedMap;
use std::collections::BTreeSet;

struct Builder<'a> {
    group: &'a Group<'a>,
    /// The subscribers of each topic.
    consumers: SortedMap<&'a Topic, Vec<usize>>,
    /// The existing topics that each member subscribes to.
    subscriptions: Vec<BTreeSet<&'a Topic>>,
    lists: Vec<Vec<TopicPartition>>,
    owner: SortedMap<TopicPartition, usize>,
    /// For each member, whether it is excluded from reassignment.
    fixed: Vec<bool>,
    /// Each partition's owner before the latest generation.
    previous: SortedMap<&'a TopicPartition, usize>,
    movements: Movements,
}

pub(super) fn build(group: &Group<'_>, claims: Claims) -> Vec<Vec<TopicPartition>> {
    let mut builder = Builder::new(group, claims.owned);
    let revocation_required = builder.drop_unwanted();
    builder.balance(revocation_required);
    builder.lists
}

impl<'a> Builder<'a> {
    fn new(group: &'a Group<'a>, owned: Vec<Vec<TopicPartition>>) -> Self {
        let mut consumers: SortedMap<&Topic, Vec<usize>> = group.topics.keys().map(|topic| (topic, Vec::new())).collect();
        let mut wanted = vec![BTreeSet::new(); group.members.len()];
        for (member, joined) in group.members.iter().enumerate() {
            for topic in &joined.subscription.topics {
                if let Some(list) = consumers.get_mut(topic)
                    && wanted[member].insert(topic)
                {
                    list.push(member);
                }
            }
        }
        let owners = owned.iter().enumerate().flat_map(|(member, list)| list.iter().map(move |p| (p.clone(), member)));
        Builder {
            group,
            consumers,
            subscriptions: wanted,
            owner: owners.collect(),
            lists: owned,
            fixed: vec![false; group.members.len()],
            previous: previous_owners(group),
            movements: Movements::default(),
        }
    }

    /// Removes a partition from its owner if the owner no longer subscribes to the topic or is in the wrong rack. Returns whether any
    /// partition was removed.
    fn drop_unwanted(&mut self) -> bool {
        let mut dropped = false;
        for member in 0..self.lists.len() {
            let (group, wanted) = (self.group, &self.subscriptions[member]);
            let before = self.lists[member].len();
            self.lists[member].retain(|p| wanted.contains(&p.topic) && !group.racks_mismatch(member, p));
            dropped |= self.lists[member].len() < before;
        }
        dropped
    }

    /// Returns the members that take part in reassignment, sorted by partition count and then by id.
    fn by_load(&self) -> Vec<usize> {
        let mut members: Vec<usize> = (0..self.lists.len()).filter(|member| !self.fixed[*member]).collect();
        members.sort_by_cached_key(|member| (self.lists[*member].len(), self.group.rank[*member]));
        members
    }

    /// Returns all partitions, sorted by their topic's number of subscribers and then by topic name.
    fn sorted_partitions(&self) -> Vec<TopicPartition> {
        let mut topics: Vec<(&Topic, usize)> = self.consumers.iter().map(|(topic, list)| (*topic, list.len())).collect();
        topics.sort_by(|(a, fewer), (b, more)| fewer.cmp(more).then_with(|| java::compare(a, b)));
        self.group.partitions(topics.into_iter().map(|(topic, _)| topic))
    }

    fn balance(&mut self, revocation_required: bool) {
        let mut all = self.sorted_partitions();
        let assigned: BTreeSet<&TopicPartition> = self.lists.iter().flatten().collect();
        let mut unassigned: Vec<TopicPartition> = all.iter().filter(|p| !assigned.contains(p)).cloned().collect();
        let initializing = self.lists.iter().all(Vec::is_empty);

        let mut left = unassigned.clone();
        if self.group.rack_aware {
            left.retain(|partition| !self.assign_to_least_loaded(partition, true));
        }
        for partition in &left {
            self.assign_to_least_loaded(partition, false);
        }

        all.retain(|partition| self.is_shared(&partition.topic));
        unassigned.retain(|partition| self.is_shared(&partition.topic));
        self.fixed = (0..self.lists.len()).map(|member| !self.can_participate(member)).collect();

        let before = self.lists.clone();
        if !revocation_required {
            self.reassign(&unassigned);
        }
        let reassigned = self.reassign(&all);
        if !initializing && reassigned && self.score(&self.lists) >= self.score(&before) {
            self.lists = before;
        }
    }

    fn assign_to_least_loaded(&mut self, partition: &TopicPartition, within_racks: bool) -> bool {
        let suits = |member: &usize| {
            self.subscriptions[*member].contains(&partition.topic) && !(within_racks && self.group.racks_mismatch(*member, partition))
        };
        let Some(member) = self.by_load().into_iter().find(suits) else { return false };
        self.lists[member].push(partition.clone());
        self.owner.insert(partition.clone(), member);
        true
    }

    /// Whether a topic has several subscribers.
    fn is_shared(&self, topic: &Topic) -> bool {
        self.consumers.get(topic).is_some_and(|list| list.len() >= 2)
    }

    fn max_assignment_size(&self, member: usize) -> usize {
        self.subscriptions[member].iter().filter_map(|topic| self.group.topics.get(*topic)).map(Vec::len).sum()
    }

    fn can_participate(&self, member: usize) -> bool {
        self.lists[member].len() < self.max_assignment_size(member) || self.lists[member].iter().any(|p| self.is_shared(&p.topic))
    }

    fn is_balanced(&self) -> bool {
        let members = self.by_load();
        let (Some(least), Some(most)) = (members.first(), members.last()) else { return true };
        if self.lists[*least].len() + 1 >= self.lists[*most].len() {
            return true;
        }
        let has: SortedMap<&TopicPartition, usize> =
            members.iter().flat_map(|member| self.lists[*member].iter().map(|p| (p, *member))).collect();
        let could_get_more = |member: &usize| {
            let count = self.lists[*member].len();
            count != self.max_assignment_size(*member)
                && self.group.partitions(self.subscriptions[*member].iter().copied()).iter().any(|partition| {
                    let other = has.get(partition).copied();
                    other.is_some_and(|other| other != *member && count + 1 < self.lists[other].len())
                })
        };
        !members.iter().any(could_get_more)
    }

    /// Moves partitions until that no longer improves the balance. Returns whether any moved.
    fn reassign(&mut self, partitions: &[TopicPartition]) -> bool {
        let mut reassigned = false;
        // Each move improves the balance between two members. The number of passes is limited because conflicting ownership claims could
        // prevent convergence.
        for _ in 0..=partitions.len() * self.lists.len() {
            let mut modified = false;
            for partition in partitions {
                if self.is_balanced() {
                    break;
                }
                let Some(to) = self.better_owner(partition) else { continue };
                self.move_towards(partition, to);
                modified = true;
            }
            reassigned |= modified;
            if !modified {
                break;
            }
        }
        reassigned
    }

    /// Returns a new owner for this partition that would improve the balance, if any. Prefers the previous owner, then the least loaded
    /// subscriber.
    fn better_owner(&self, partition: &TopicPartition) -> Option<usize> {
        let owner = self.owner.get(partition).copied()?;
        let helps = |other: usize| self.lists[owner].len() > self.lists[other].len() + 1;
        // Check that the member still subscribes to the topic. Kafka doesn't, and could assign a partition to a member that can't read it.
        let still_wants = |member: usize| !self.fixed[member] && self.subscriptions[member].contains(&partition.topic);
        if let Some(previous) = self.previous.get(partition).copied().filter(|p| still_wants(*p) && helps(*p)) {
            return Some(previous);
        }
        let consumers = self.consumers.get(&partition.topic)?;
        if !consumers.iter().any(|other| helps(*other)) {
            return None;
        }
        self.by_load().into_iter().find(|member| self.subscriptions[*member].contains(&partition.topic))
    }

    fn move_towards(&mut self, partition: &TopicPartition, to: usize) {
        let Some(from) = self.owner.get(partition).copied() else { return };
        let moved = self.movements.partition_to_move(partition, from, to);
        let Some(from) = self.owner.get(&moved).copied() else { return };
        self.movements.record(&moved, from, to);
        self.lists[from].retain(|other| *other != moved);
        self.lists[to].push(moved.clone());
        self.owner.insert(moved, to);
    }

    /// The sum of the differences in partition count between all pairs of members; 0 is perfect balance.
    fn score(&self, lists: &[Vec<TopicPartition>]) -> usize {
        let lens: Vec<usize> = lists.iter().zip(&self.fixed).filter(|(_, fixed)| !**fixed).map(|(list, _)| list.len()).collect();
        lens.iter().enumerate().flat_map(|(i, a)| lens[i + 1..].iter().map(move |b| a.abs_diff(*b))).sum()
    }
}

/// The last owner of each partition before the latest generation.
fn previous_owners<'a>(group: &Group<'a>) -> SortedMap<&'a TopicPartition, usize> {
    let latest = (0..group.members.len()).map(|member| group.generation(member)).max().unwrap_or(-1);
    let mut previous: SortedMap<&TopicPartition, (i32, usize)> = SortedMap::new();
    for (member, joined) in group.members.iter().enumerate() {
        let generation = group.generation(member);
        for partition in joined.subscription.owned.iter().filter(|_| generation < latest) {
            let known = previous.entry(partition).or_insert((generation, member));
            if generation > known.0 {
                *known = (generation, member);
            }
        }
    }
    previous.into_iter().map(|(partition, (_, member))| (partition, member)).collect()
}

/// Tracks partition moves between members, so that two partitions of a topic don't swap places (PartitionMovements).
#[derive(Default)]
struct Movements {
    by_partition: SortedMap<TopicPartition, (usize, usize)>,
    by_pair: SortedMap<(Topic, usize, usize), Vec<TopicPartition>>,
}

impl Movements {
    fn record(&mut self, partition: &TopicPartition, from: usize, to: usize) {
        let mut origin = from;
        if let Some((first, last)) = self.by_partition.remove(partition) {
            if let Some(list) = self.by_pair.get_mut(&(partition.topic.clone(), first, last)) {
                list.retain(|other| other != partition);
            }
            if first == to {
                return;
            }
            origin = first;
        }
        self.by_partition.insert(partition.clone(), (origin, to));
        self.by_pair.entry((partition.topic.clone(), origin, to)).or_default().push(partition.clone());
    }

    /// Returns the partition to move. If a partition of the same topic has moved in the opposite direction, that partition is moved back
    /// instead of `partition`.
    fn partition_to_move(&self, partition: &TopicPartition, from: usize, to: usize) -> TopicPartition {
        let origin = self.by_partition.get(partition).map_or(from, |(origin, _)| *origin);
        let back = self.by_pair.get(&(partition.topic.clone(), to, origin)).map_or(&[][..], Vec::as_slice);
        let hashed = back.iter().map(|p| (java::topic_partition_hash(&p.topic, p.partition), p));
        let first = java::hash_map_order(hashed, java::DEFAULT_CAPACITY).first().copied();
        first.unwrap_or(partition).clone()
    }
}
