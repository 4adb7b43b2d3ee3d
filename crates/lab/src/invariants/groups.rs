//! The invariants of consumer groups.

use super::Invariant;
use crate::cluster::Cluster;
use crate::kafka::fact::Fact;
use crate::kafka::record::{Topic, TopicId, TopicPartition};
use std::collections::BTreeSet;
use std::rc::Rc;

/// Checks the group that the fact is about: no coordinator may have assigned a partition to two of its members.
pub(super) fn check_fact(cluster: &Cluster, fact: &Fact) -> Result<(), (Invariant, TopicPartition, String)> {
    let (Fact::GroupStable { group, .. } | Fact::TargetAssigned { group, .. } | Fact::PartitionsAssigned { group, .. }) = fact else {
        return Ok(());
    };
    for broker in cluster.brokers.values() {
        let Some(known) = broker.groups.describe(group) else { continue };
        let mut owned: BTreeSet<TopicPartition> = BTreeSet::new();
        for member in &known.members {
            if let Some(twice) = member.assignment.iter().find(|partition| owned.contains(*partition)) {
                let others: Vec<Rc<str>> = known.members.iter().map(|member| member.client_id.clone()).collect();
                let found = format!("{} has it in group {group}, and so has another of {}", member.client_id, others.join(", "));
                return Err((Invariant::OneOwner, twice.clone(), found));
            }
            owned.extend(member.assignment.iter().cloned());
        }
    }
    Ok(())
}

/// Checks that a group member's committed offset does not exceed the partition's highest high watermark so far. `committed_to` returns that
/// watermark. An administrator may commit any offset, but only while the group has no members.
pub(super) fn check_commit(
    cluster: &Cluster,
    fact: &Fact,
    committed_to: impl Fn(&Topic, TopicId, i32) -> i64,
) -> Result<(), (Invariant, TopicPartition, String)> {
    let Fact::OffsetsCommitted { group, offsets, .. } = fact else { return Ok(()) };
    let mut known = cluster.brokers.values().filter_map(|broker| broker.groups.describe(group));
    let Some(image) = cluster.metadata().filter(|_| known.any(|group| !group.members.is_empty())) else { return Ok(()) };
    for (partition, offset) in offsets {
        let Some(topic) = image.topics.get(&partition.topic) else { continue };
        let end = committed_to(&partition.topic, topic.id, partition.partition);
        if *offset > end {
            return Err((
                Invariant::OffsetWithinLog,
                partition.clone(),
                format!("group {group} committed {offset}, the log is committed to {end}"),
            ));
        }
    }
    Ok(())
}
