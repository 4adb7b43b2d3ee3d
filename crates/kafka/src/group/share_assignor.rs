//! The `simple` assignor of share groups, which balances both the members per partition and the partitions per member (SimpleAssignor).
//! Kafka iterates over hash maps keyed by random ids. This module iterates in name order, which is one of the orders that Kafka could use.

use crate::record::share::ShareMember;
use crate::record::{Topic, TopicPartition};
use crate::sim::SortedMap;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// Sets each member's target assignment from the initialized `partitions`.
pub(super) fn assign(members: &mut SortedMap<Rc<str>, ShareMember>, partitions: &BTreeSet<TopicPartition>) {
    let topics: BTreeSet<Topic> = members.values().flat_map(|member| member.topics.iter().cloned()).collect();
    let mut targets: Vec<BTreeSet<TopicPartition>> = members.values().map(|member| member.target.iter().cloned().collect()).collect();
    let wanted = |topics: &BTreeSet<Topic>| partitions.iter().filter(|p| topics.contains(&p.topic)).cloned().collect::<Vec<_>>();
    let all_alike = members.values().all(|member| topics.iter().all(|topic| member.topics.contains(topic)));
    if all_alike {
        let everyone: Vec<usize> = (0..targets.len()).collect();
        distribute(&everyone, &wanted(&topics), &mut targets, &|_| true);
    } else {
        for topic in &topics {
            let readers = members.values().enumerate().filter(|(_, member)| member.topics.contains(topic)).map(|(index, _)| index);
            let readers: Vec<usize> = readers.collect();
            distribute(&readers, &wanted(&[topic.clone()].into()), &mut targets, &|p| p.topic == *topic);
        }
    }
    for ((_, member), target) in members.iter_mut().zip(targets) {
        member.target = target.into_iter().filter(|partition| member.topics.contains(&partition.topic)).collect();
    }
}

/// Distributes `partitions` among `members`. Each member keeps its current partitions up to its quota. A partition is only moved if
/// `concerns` returns true for it.
fn distribute(
    members: &[usize],
    partitions: &[TopicPartition],
    targets: &mut [BTreeSet<TopicPartition>],
    concerns: &dyn Fn(&TopicPartition) -> bool,
) {
    for target in targets.iter_mut() {
        target.retain(|partition| !concerns(partition) || partitions.contains(partition));
    }
    if members.is_empty() || partitions.is_empty() {
        return;
    }
    let sharing = members.len().div_ceil(partitions.len());
    let slots = sharing * partitions.len();
    let quota = |place: usize| (slots * (place + 1)).div_ceil(members.len()) - (slots * place).div_ceil(members.len());
    let held = |target: &BTreeSet<TopicPartition>| target.iter().filter(|p| concerns(p)).count();
    for (place, member) in members.iter().enumerate() {
        while held(&targets[*member]) > quota(place) {
            let Some(first) = targets[*member].iter().find(|p| concerns(p)).cloned() else { break };
            targets[*member].remove(&first);
        }
    }
    let mut readers: BTreeMap<&TopicPartition, usize> = BTreeMap::new();
    for partition in partitions {
        let mut with: Vec<usize> = members.iter().copied().filter(|member| targets[*member].contains(partition)).collect();
        while with.len() > sharing {
            targets[with.remove(0)].remove(partition);
        }
        readers.insert(partition, with.len());
    }
    // Fill the remaining slots round-robin with members that are below their quota.
    let mut next = 0;
    for (partition, count) in readers {
        for _ in count..sharing {
            let turns = (next..next + members.len()).map(|turn| turn % members.len());
            let takes = |place: &usize| {
                let target = &targets[members[*place]];
                !target.contains(partition) && held(target) < quota(*place)
            };
            let Some(place) = turns.into_iter().find(takes) else { break };
            targets[members[place]].insert(partition.clone());
            next = place + 1;
        }
    }
}
