//! Encodes the records in `__consumer_offsets` and `__transaction_state` in Kafka's format, which lag monitors and Kafka's formatters read.

use super::groups::MEMBER_HOST;
use crate::serve::context::RequestContext;
use crate::serve::plan::group_by_topic;
use kafka_playground::kafka::record::coordinator::{
    CommittedOffset, ConsumerGroupRecord, CoordinatorRecord, GroupMetadata, MemberMetadata, OwnedPartitions, TransactionMetadata,
    TransactionState,
};
use kafka_playground::kafka::record::{KeyAndValue, Record, RecordBatch, TopicPartition};
use kafka_wire::{self as wire, ByteString, Bytes};
use std::rc::Rc;

/// Encodes a batch as [`RecordBatch::to_bytes`] does, but with Kafka's keys and values for the records of coordinators.
pub(super) fn encode_batch(batch: &RecordBatch, at: &RequestContext) -> Option<([u8; 16], Bytes)> {
    let first = batch.records.simulated().first().and_then(|(_, record)| record.coordinator.as_deref());
    let base_sequence = match first {
        None => return batch.to_bytes(at.clock_offset_ms()),
        Some(CoordinatorRecord::EndMarker { .. } | CoordinatorRecord::Transaction { .. }) => batch.base_sequence,
        // `CoordinatorRuntime` starts every batch at sequence number 0.
        Some(_) => 0,
    };
    RecordBatch { base_sequence, ..batch.clone() }.to_bytes_with(at.clock_offset_ms(), &|record| encode_record(record, at))
}

fn encode_record(record: &Record, at: &RequestContext) -> Option<KeyAndValue> {
    let timestamp_ms = record.timestamp_ms + at.clock_offset_ms();
    let (key, value) = match record.coordinator.as_deref()? {
        CoordinatorRecord::Offset { group, partition, committed } => offset(group, partition, committed.as_ref(), at),
        CoordinatorRecord::PendingOffset { group, partition, committed, .. } => offset(group, partition, Some(committed), at),
        CoordinatorRecord::Group { group, metadata } => {
            (wire::GroupMetadataKey { group: text(group) }.to_bytes(), metadata.as_ref().map(|group| classic_group(group, timestamp_ms)))
        }
        CoordinatorRecord::ConsumerGroup { group, record } => consumer_group(text(group), record, at),
        CoordinatorRecord::ShareGroup { group, metadata } => (
            wire::ShareGroupMetadataKey { group_id: text(group) }.to_bytes(),
            metadata.as_ref().map(|group| wire::ShareGroupMetadataValue { epoch: group.epoch, ..Default::default() }.to_bytes(0)),
        ),
        CoordinatorRecord::Transaction { id, metadata } => {
            (wire::TransactionLogKey { transactional_id: text(id) }.to_bytes(), Some(transaction(metadata, timestamp_ms, at)))
        }
        CoordinatorRecord::EndMarker { .. } | CoordinatorRecord::ShareState { .. } => return None,
    };
    Some((Some(key), value))
}

fn text(text: &Rc<str>) -> ByteString {
    (&**text).into()
}

fn offset(group: &Rc<str>, of: &TopicPartition, committed: Option<&CommittedOffset>, at: &RequestContext) -> (Vec<u8>, Option<Vec<u8>>) {
    let key = wire::OffsetCommitKey { group: text(group), topic: text(&of.topic), partition: of.partition };
    let value = committed.map(|committed| {
        let value = wire::OffsetCommitValue {
            offset: committed.offset,
            leader_epoch: committed.leader_epoch.max(-1),
            metadata: committed.metadata.as_ref().map(text).unwrap_or_default(),
            commit_timestamp: committed.timestamp_ms + at.clock_offset_ms(),
            expire_timestamp: committed.expires_at_ms.map_or(-1, |time| time.saturating_add(at.clock_offset_ms())),
            topic_id: at.topic_uuid(&of.topic),
        };
        // Only version 1 has an expiry time. Version 4 came with Kafka 4.1, and so did version 1 of ListConfigResources.
        let is_recent = at.release.supports(wire::ApiKey::ListConfigResources, 1);
        value.to_bytes(if committed.expires_at_ms.is_some() { 1 } else { 3 + i16::from(is_recent) })
    });
    (key.to_bytes(), value)
}

fn classic_group(group: &GroupMetadata, timestamp_ms: i64) -> Vec<u8> {
    let members = group.members.iter().map(|(id, member)| wire::group_metadata_value::MemberMetadata {
        member_id: text(id),
        group_instance_id: member.instance_id.as_ref().map(text),
        client_id: text(&member.client_id),
        client_host: MEMBER_HOST.into(),
        rebalance_timeout: member.rebalance_timeout_ms,
        session_timeout: member.session_timeout_ms,
        subscription: member.subscription.clone(),
        assignment: member.assignment.clone(),
    });
    let value = wire::GroupMetadataValue {
        protocol_type: group.protocol_type.as_ref().map(text).unwrap_or_default(),
        generation: group.generation,
        protocol: group.protocol.as_ref().map(text),
        leader: group.leader.as_ref().map(text),
        current_state_timestamp: timestamp_ms,
        members: members.collect(),
    };
    value.to_bytes(3)
}

fn consumer_group(group_id: ByteString, record: &ConsumerGroupRecord, at: &RequestContext) -> (Vec<u8>, Option<Vec<u8>>) {
    let on_client_clock = |time_ms: i64| if time_ms == 0 { 0 } else { time_ms + at.clock_offset_ms() };
    match record {
        ConsumerGroupRecord::Epoch(value) => (
            wire::ConsumerGroupMetadataKey { group_id }.to_bytes(),
            value.as_ref().map(|&(epoch, _)| wire::ConsumerGroupMetadataValue { epoch, ..Default::default() }.to_bytes(0)),
        ),
        ConsumerGroupRecord::Member(id, value) => {
            (wire::ConsumerGroupMemberMetadataKey { group_id, member_id: text(id) }.to_bytes(), value.as_deref().map(member))
        }
        ConsumerGroupRecord::TargetEpoch(value) => {
            let value = value.map(|(assignment_epoch, time_ms)| wire::ConsumerGroupTargetAssignmentMetadataValue {
                assignment_epoch,
                assignment_timestamp: on_client_clock(time_ms),
            });
            (wire::ConsumerGroupTargetAssignmentMetadataKey { group_id }.to_bytes(), value.map(|value| value.to_bytes(0)))
        }
        ConsumerGroupRecord::Target(id, value) => {
            let value = value.as_ref().map(|target| {
                let topics = group_by_topic(target.iter().map(|of| (of.clone(), of.partition))).into_iter().map(|(topic, partitions)| {
                    wire::consumer_group_target_assignment_member_value::TopicPartition { topic_id: at.topic_uuid(&topic), partitions }
                });
                wire::ConsumerGroupTargetAssignmentMemberValue { topic_partitions: topics.collect() }.to_bytes(0)
            });
            (wire::ConsumerGroupTargetAssignmentMemberKey { group_id, member_id: text(id) }.to_bytes(), value)
        }
        ConsumerGroupRecord::Current(id, value) => {
            let value = value.as_ref().map(|current| wire::ConsumerGroupCurrentMemberAssignmentValue {
                member_epoch: current.epoch,
                previous_member_epoch: current.previous_epoch,
                state: current.state as i8,
                assigned_partitions: owned_partitions(&current.assigned, at),
                partitions_pending_revocation: owned_partitions(&current.revoking, at),
            });
            (
                wire::ConsumerGroupCurrentMemberAssignmentKey { group_id, member_id: text(id) }.to_bytes(),
                value.map(|value| value.to_bytes(0)),
            )
        }
        ConsumerGroupRecord::Regex(regex, value) => {
            let value = value.as_ref().map(|(topics, time_ms)| wire::ConsumerGroupRegularExpressionValue {
                topics: topics.iter().map(text).collect(),
                timestamp: on_client_clock(*time_ms),
                ..Default::default()
            });
            (
                wire::ConsumerGroupRegularExpressionKey { group_id, regular_expression: text(regex) }.to_bytes(),
                value.map(|value| value.to_bytes(0)),
            )
        }
    }
}

fn member(member: &MemberMetadata) -> Vec<u8> {
    use wire::consumer_group_member_metadata_value::{ClassicMemberMetadata, ClassicProtocol};
    let classic = member.classic.as_ref().map(|classic| {
        let protocols = classic.protocols.iter().map(|(name, metadata)| ClassicProtocol { name: text(name), metadata: metadata.clone() });
        ClassicMemberMetadata { session_timeout_ms: classic.session_timeout_ms, supported_protocols: protocols.collect() }
    });
    let value = wire::ConsumerGroupMemberMetadataValue {
        instance_id: member.instance_id.as_ref().map(text),
        rack_id: member.rack.as_ref().map(text),
        client_id: text(&member.client_id),
        client_host: MEMBER_HOST.into(),
        subscribed_topic_names: member.topics.iter().map(text).collect(),
        subscribed_topic_regex: Some(member.regex.as_ref().map(text).unwrap_or_default()),
        rebalance_timeout_ms: member.rebalance_timeout_ms,
        server_assignor: member.assignor.as_ref().map(text),
        classic_member_metadata: classic,
    };
    value.to_bytes(0)
}

fn owned_partitions(
    owned: &OwnedPartitions,
    at: &RequestContext,
) -> Vec<wire::consumer_group_current_member_assignment_value::TopicPartitions> {
    let topics = group_by_topic(owned.iter().map(|(of, epoch)| (of.clone(), (of.partition, *epoch)))).into_iter();
    let topics = topics.map(|(topic, owned)| {
        let (partitions, epochs) = owned.into_iter().unzip();
        let topic_id = at.topic_uuid(&topic);
        wire::consumer_group_current_member_assignment_value::TopicPartitions { topic_id, partitions, assignment_epochs: Some(epochs) }
    });
    topics.collect()
}

fn transaction(transaction: &TransactionMetadata, timestamp_ms: i64, at: &RequestContext) -> Vec<u8> {
    let topics = group_by_topic(transaction.partitions.iter().map(|of| (of.clone(), of.partition))).into_iter();
    let topics = topics.map(|(topic, partition_ids)| wire::transaction_log_value::PartitionsSchema { topic: text(&topic), partition_ids });
    let value = wire::TransactionLogValue {
        producer_id: transaction.producer.id,
        previous_producer_id: transaction.previous_id,
        next_producer_id: transaction.next_id.unwrap_or(-1),
        producer_epoch: transaction.producer.epoch,
        transaction_timeout_ms: transaction.timeout_ms,
        transaction_status: transaction.state as i8,
        transaction_partitions: (transaction.state != TransactionState::Empty).then(|| topics.collect()),
        transaction_last_update_timestamp_ms: timestamp_ms,
        transaction_start_timestamp_ms: if transaction.started_at_ms < 0 { -1 } else { transaction.started_at_ms + at.clock_offset_ms() },
        client_transaction_version: if transaction.bumps_epoch { 2 } else { 0 },
        ..Default::default()
    };
    value.to_bytes(at.release.features.iter().any(|feature| feature.name == "transaction.version").into())
}
