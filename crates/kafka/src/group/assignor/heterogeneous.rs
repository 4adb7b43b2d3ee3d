//! The uniform assignor for members with different subscriptions (UniformHeterogeneousAssignmentBuilder).

use super::{GroupSpec, SubscribedTopic, TargetAssignment};
use crate::record::TopicPartition;
use std::cmp::Ordering;

/// The maximum number of balancing passes over all topics.
const MAX_ITERATION_COUNT: usize = 16;

/// A topic's subscribers and the owner of each of its partitions. Members are identified by their index in the group.
struct TopicOwners<'a> {
    topic: &'a SubscribedTopic,
    subscribers: Vec<usize>,
    owners: Vec<Option<usize>>,
}

impl TopicOwners<'_> {
    /// Orders topics by partitions per subscriber, descending, and then by number of subscribers, ascending.
    fn compare(&self, other: &TopicOwners) -> Ordering {
        let per_subscriber = |one: &TopicOwners, other: &TopicOwners| one.owners.len() * other.subscribers.len();
        per_subscriber(other, self)
            .cmp(&per_subscriber(self, other))
            .then(self.subscribers.len().cmp(&other.subscribers.len()))
            .then(self.topic.rank.cmp(&other.topic.rank))
    }
}

pub(super) fn assign(group: &GroupSpec) -> TargetAssignment {
    let subscribers = |topic: &SubscribedTopic| {
        let subscribes = |(_, member): &(usize, &super::MemberSpec)| member.topics.contains(&topic.name);
        group.members.iter().enumerate().filter(subscribes).map(|(index, _)| index).collect::<Vec<_>>()
    };
    let read = |topic| TopicOwners { topic, subscribers: subscribers(topic), owners: Vec::new() };
    let mut topics: Vec<TopicOwners> = group.topics.iter().map(read).filter(|topic| !topic.subscribers.is_empty()).collect();
    if topics.is_empty() {
        return TargetAssignment::new();
    }
    let mut sizes = vec![0; group.members.len()];
    for topic in &mut topics {
        let owner = |partition: i32| {
            let partition = TopicPartition::new(&topic.topic.name, partition);
            topic.subscribers.iter().copied().find(|member| group.members.get(*member).is_some_and(|m| m.current.contains(&partition)))
        };
        topic.owners = (0..topic.topic.partitions).map(owner).collect();
        for owner in topic.owners.iter().flatten() {
            sizes[*owner] += 1;
        }
    }
    topics.sort_by(TopicOwners::compare);
    for topic in &mut topics {
        let mut balancer = Balancer::new(&topic.subscribers, &sizes);
        for owner in topic.owners.iter_mut().filter(|owner| owner.is_none()) {
            let member = balancer.next_least_loaded(&sizes);
            *owner = Some(member);
            sizes[member] += 1;
        }
    }
    balance(&mut topics, &mut sizes);

    let mut assignment: TargetAssignment = group.members.iter().map(|member| (member.id.clone(), Vec::new())).collect();
    for topic in &topics {
        for (partition, owner) in (0..).zip(&topic.owners) {
            if let Some(partitions) = owner.and_then(|owner| assignment.get_mut(&group.members.get(owner)?.id)) {
                partitions.push(TopicPartition::new(&topic.topic.name, partition));
            }
        }
    }
    assignment
}

/// Moves partitions, topic by topic, until a whole round has moved none.
fn balance(topics: &mut [TopicOwners], sizes: &mut [usize]) {
    let mut last = None;
    for _ in 0..MAX_ITERATION_COUNT {
        for (index, topic) in topics.iter_mut().enumerate().filter(|(_, topic)| topic.subscribers.len() >= 2) {
            if last == Some(index) {
                return;
            }
            if balance_topic(topic, sizes) || last.is_none() {
                last = Some(index);
            }
        }
    }
}

/// Moves partitions of a topic from the subscribers with the most partitions to those with the fewest. Returns whether any moved.
fn balance_topic(topic: &mut TopicOwners, sizes: &mut [usize]) -> bool {
    let mut balancer = Balancer::new(&topic.subscribers, sizes);
    if balancer.imbalance(sizes) <= 1 {
        return false;
    }
    // Each member gives up its last partition first. Partitions that it receives in this pass are not moved again.
    let owned = |member: usize| (0..topic.owners.len()).filter(|partition| topic.owners.get(*partition) == Some(&Some(member))).collect();
    let mut to_give: Vec<Vec<usize>> = (0..sizes.len()).map(owned).collect();
    let mut moved = false;
    while !balancer.is_balanced() {
        let partition = loop {
            let Some(most) = balancer.next_most_loaded(sizes) else { return moved };
            match to_give.get_mut(most).and_then(Vec::pop) {
                Some(partition) => break partition,
                None => balancer.exclude_most_loaded(),
            }
        };
        let least = balancer.next_least_loaded(sizes);
        if balancer.is_balanced() {
            break;
        }
        if let Some(owner) = topic.owners.get_mut(partition)
            && let Some(former) = owner.replace(least)
        {
            sizes[former] -= 1;
            sizes[least] += 1;
        }
        moved = true;
    }
    moved
}

/// Iterates over the least loaded and the most loaded members (MemberAssignmentBalancer). The caller must give a partition to each least
/// loaded member, and take one from each most loaded member.
struct Balancer {
    /// The members, sorted by their partition count when balancing began.
    sorted: Vec<usize>,
    least_end: usize,
    least_count: isize,
    next_least: usize,
    most_start: usize,
    most_end: usize,
    most_count: isize,
    next_most: isize,
}

impl Balancer {
    fn new(members: &[usize], sizes: &[usize]) -> Balancer {
        let mut sorted = members.to_vec();
        sorted.sort_by_cached_key(|member| (sizes[*member], *member));
        let size = |member: Option<&usize>| member.map_or(0, |member| sizes[*member] as isize);
        Balancer {
            least_end: 0,
            least_count: size(sorted.first()) - 1,
            next_least: 0,
            most_start: sorted.len(),
            most_end: sorted.len(),
            most_count: size(sorted.last()) + 1,
            next_most: sorted.len() as isize - 1,
            sorted,
        }
    }

    fn imbalance(&self, sizes: &[usize]) -> usize {
        let size = |member: Option<&usize>| member.map_or(0, |member| sizes[*member]);
        size(self.sorted.last()) - size(self.sorted.first())
    }

    fn is_balanced(&self) -> bool {
        self.most_count - self.least_count <= 1
    }

    fn size(&self, index: usize, sizes: &[usize]) -> isize {
        self.sorted.get(index).map_or(-1, |member| sizes[*member] as isize)
    }

    fn next_least_loaded(&mut self, sizes: &[usize]) -> usize {
        if self.next_least >= self.least_end {
            // Every least loaded member has gained a partition, so add the members that have the new minimum count.
            self.least_count += 1;
            while self.least_end < self.sorted.len() && self.size(self.least_end, sizes) == self.least_count {
                self.least_end += 1;
            }
            self.next_least = 0;
        }
        self.next_least += 1;
        self.sorted.get(self.next_least - 1).copied().unwrap_or(0)
    }

    fn next_most_loaded(&mut self, sizes: &[usize]) -> Option<usize> {
        if self.next_most < self.most_start as isize {
            if self.most_end <= self.most_start && self.most_start > 0 {
                self.most_count = self.size(self.most_start - 1, sizes);
            } else {
                self.most_count -= 1;
            }
            while self.most_start > 0 && self.size(self.most_start - 1, sizes) == self.most_count {
                self.most_start -= 1;
            }
            self.next_most = self.most_end as isize - 1;
        }
        let member = *self.sorted.get(usize::try_from(self.next_most).ok()?)?;
        self.next_most -= 1;
        Some(member)
    }

    /// Stops considering the member that `next_most_loaded` last returned, because that member has no partition left to give up.
    fn exclude_most_loaded(&mut self) {
        let index = (self.next_most + 1) as usize;
        if index < self.most_end && self.most_end <= self.sorted.len() {
            self.sorted.swap(index, self.most_end - 1);
            self.most_end -= 1;
        }
    }
}
