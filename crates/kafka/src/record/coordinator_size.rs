//! The sizes that the records of coordinators have in Kafka's format. A group or a transaction fails if they exceed `max.message.bytes`.
//!
//! Each number estimates the bytes of the fixed fields and length prefixes of a schema. A variable-length integer counts as one byte.

use super::TopicPartition;
use super::coordinator::{CommittedOffset, ConsumerGroupRecord, CoordinatorRecord, GroupMetadata, MemberMetadata, StoredMember};
use std::collections::BTreeSet;
use std::rc::Rc;

/// A record's length, attributes, deltas, and the lengths of its key, value and headers (`DefaultRecord`).
const RECORD_OVERHEAD: usize = 7;
const HOST_BYTES: usize = "/127.0.0.1".len();

impl CoordinatorRecord {
    /// The size in bytes, or `None` for the records of share groups, which are not stored as in Kafka.
    pub(super) fn size_bytes(&self) -> Option<usize> {
        let key_and_value = match self {
            CoordinatorRecord::Offset { group, partition, committed } => offset(group, partition, committed.as_ref()),
            CoordinatorRecord::PendingOffset { group, partition, committed, .. } => offset(group, partition, Some(committed)),
            CoordinatorRecord::Group { group, metadata } => 4 + group.len() + metadata.as_ref().map_or(0, classic_group),
            CoordinatorRecord::ConsumerGroup { group, record } => 4 + group.len() + consumer_group(record),
            CoordinatorRecord::Transaction { id, metadata } => 43 + id.len() + partitions(&metadata.partitions, 4, |name| 3 + name.len()),
            CoordinatorRecord::EndMarker { .. } => 10,
            CoordinatorRecord::ShareGroup { .. } | CoordinatorRecord::ShareState { .. } => return None,
        };
        Some(RECORD_OVERHEAD + key_and_value)
    }
}

/// `OffsetCommitKey` and `OffsetCommitValue`.
fn offset(group: &str, partition: &TopicPartition, committed: Option<&CommittedOffset>) -> usize {
    10 + group.len() + partition.topic.len() + committed.map_or(0, |committed| 42 + texts(&[&committed.metadata]))
}

/// `GroupMetadataValue`.
fn classic_group(group: &GroupMetadata) -> usize {
    let member = |(id, of): (&Rc<str>, &StoredMember)| {
        24 + HOST_BYTES + id.len() + of.client_id.len() + texts(&[&of.instance_id]) + of.subscription.len() + of.assignment.len()
    };
    24 + texts(&[&group.protocol_type, &group.protocol, &group.leader]) + group.members.iter().map(member).sum::<usize>()
}

/// The value, and what the key has beyond the group's name. Assignments name their topics by id.
fn consumer_group(record: &ConsumerGroupRecord) -> usize {
    match record {
        ConsumerGroupRecord::Epoch(value) => value.as_ref().map_or(0, |_| 17),
        ConsumerGroupRecord::TargetEpoch(value) => value.map_or(0, |_| 17),
        ConsumerGroupRecord::Member(id, value) => 2 + id.len() + value.as_deref().map_or(0, member),
        ConsumerGroupRecord::Target(id, value) => 2 + id.len() + value.as_ref().map_or(0, |target| 4 + partitions(target, 4, |_| 18)),
        ConsumerGroupRecord::Current(id, value) => {
            2 + id.len() + value.as_ref().map_or(0, |of| 14 + partitions(of.assigned.keys().chain(of.revoking.keys()), 8, |_| 21))
        }
        ConsumerGroupRecord::Regex(regex, value) => 2 + regex.len() + value.as_ref().map_or(0, |(topics, _)| 20 + names(topics)),
    }
}

/// `ConsumerGroupMemberMetadataValue`.
fn member(of: &MemberMetadata) -> usize {
    let protocols = of.classic.iter().flat_map(|classic| &classic.protocols);
    let classic: usize = protocols.map(|(name, subscription)| 3 + name.len() + subscription.len()).sum();
    17 + HOST_BYTES + of.client_id.len() + texts(&[&of.instance_id, &of.rack, &of.regex, &of.assignor]) + names(&of.topics) + classic
}

/// A list of partitions that is grouped by topic.
fn partitions<'a>(list: impl IntoIterator<Item = &'a TopicPartition>, per_partition: usize, per_topic: fn(&str) -> usize) -> usize {
    let mut topics = BTreeSet::new();
    list.into_iter().map(|of| per_partition + if topics.insert(&of.topic) { per_topic(&of.topic) } else { 0 }).sum()
}

fn names(list: &[Rc<str>]) -> usize {
    list.iter().map(|name| 1 + name.len()).sum()
}

fn texts(list: &[&Option<Rc<str>>]) -> usize {
    list.iter().copied().flatten().map(|text| text.len()).sum()
}
