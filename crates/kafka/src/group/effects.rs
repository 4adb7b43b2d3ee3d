//! The effects that the group coordinator's handlers produce, and the state of its pending writes.

use super::assignor::ServerAssignor;
use super::classic_group::ClassicGroupMember;
use super::config::GroupConfig;
use super::kind::{Group, GroupKind};
use super::transactions::PendingOffsets;
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::protocol::group::GroupResponse;
use crate::record::coordinator::{
    CommittedOffset, ConsumerGroupRecord, CoordinatorRecord, CurrentAssignment, GroupMetadata, OpaqueBytes, ProducerIdAndEpoch,
};
use crate::record::{Record, TopicPartition};
use crate::sim::network::Ticket;
use crate::sim::{MILLISECOND, Micros, SortedMap};
use crate::timer::GroupTimer;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// Identifies a write to `__consumer_offsets`; later writes have higher ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct AppendId(pub u64);

/// A batch that a group or transaction coordinator asks its broker to write to its internal topic with acks=all. The broker calls
/// `append_done` once the high watermark has passed the batch, or else `append_failed`.
#[derive(Clone, Debug, Hash)]
pub struct CoordinatorAppend {
    pub id: AppendId,
    pub partition: i32,
    pub records: Vec<Record>,
}

/// The responses, writes, timers and facts that a coordinator handler returns to its broker.
#[derive(Debug, Default)]
pub struct CoordinatorEffects {
    pub answers: Vec<(Ticket, GroupResponse)>,
    pub appends: Vec<CoordinatorAppend>,
    pub wakes: Vec<(Micros, GroupTimer)>,
    pub facts: Vec<Fact>,
}

/// The reason for a write, with the data needed to complete it or roll it back.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) enum AppendPurpose {
    NewGroup,
    /// Stores the empty group after its last member left.
    Emptied,
    /// Stores the group leader's assignment for a generation.
    Assignment {
        generation: i32,
        by_member: SortedMap<Rc<str>, OpaqueBytes>,
    },
    /// Stores the new id of a static member that rejoined. `former` is the member's previous state. `can_skip` says whether the member
    /// supports skipping the assignment. A group leader without that support is not told that it is the leader.
    StaticRejoin {
        ticket: Ticket,
        instance: Rc<str>,
        old: Rc<str>,
        new: Rc<str>,
        former: Box<ClassicGroupMember>,
        can_skip: bool,
    },
    /// Stores a change to a consumer protocol group. Holds the pending response, and the previous group for rollback.
    ConsumerGroup {
        answer: Option<(Ticket, GroupResponse)>,
        former: Option<Box<GroupKind>>,
    },
    /// Stores committed offsets. An offset of `None` removes the partition's committed offset.
    Offsets {
        answer: Option<PendingCommitResponse>,
        offsets: Vec<(TopicPartition, Option<CommittedOffset>)>,
    },
    /// Stores offsets that are committed within a transaction.
    PendingOffsets {
        answer: Option<PendingCommitResponse>,
        producer: ProducerIdAndEpoch,
        offsets: Vec<(TopicPartition, CommittedOffset)>,
    },
    /// The end of a producer's transaction.
    EndTransaction {
        producer_id: i64,
        commit: bool,
    },
    /// Deletes a group. For a DeleteGroups request, the value holds the request and a copy of the group, which is restored if the write
    /// fails.
    Deleted(Option<(Ticket, Box<Group>)>),
    /// Deletes committed offsets. Holds the response to send once the write is committed.
    DeletedOffsets {
        ticket: Ticket,
        response: GroupResponse,
        offsets: Vec<TopicPartition>,
    },
}

impl AppendPurpose {
    /// What is left to do if this write is committed after its request has timed out.
    pub(super) fn after_timeout(&self) -> Option<AppendPurpose> {
        match self {
            Self::Offsets { offsets, .. } => Some(Self::Offsets { answer: None, offsets: offsets.clone() }),
            Self::DeletedOffsets { offsets, .. } => {
                Some(Self::Offsets { answer: None, offsets: offsets.iter().map(|of| (of.clone(), None)).collect() })
            }
            Self::PendingOffsets { producer, offsets, .. } => {
                Some(Self::PendingOffsets { answer: None, producer: *producer, offsets: offsets.clone() })
            }
            Self::Deleted(_) => Some(Self::Deleted(None)),
            _ => None,
        }
    }
}

/// An offset commit request that is waiting for its write.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct PendingCommitResponse {
    pub(super) ticket: Ticket,
    /// The partitions that were rejected before the write, each with its error.
    pub(super) rejected: Vec<(TopicPartition, ErrorCode)>,
}

impl PendingCommitResponse {
    /// Builds the response. The rejected partitions keep their own errors, and the partitions in `others` get `error`.
    pub(super) fn response(&self, others: impl Iterator<Item = TopicPartition>, error: ErrorCode) -> GroupResponse {
        GroupResponse::OffsetCommit(self.rejected.iter().cloned().chain(others.map(|partition| (partition, error))).collect())
    }
}

/// A write in progress.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct PendingAppend {
    pub(super) partition: i32,
    pub(super) group: Rc<str>,
    pub(super) purpose: AppendPurpose,
}

/// The coordinator state and outputs that a group's handlers need.
pub(super) struct GroupContext<'a> {
    pub(super) now: Micros,
    pub(super) config: &'a GroupConfig,
    pub(super) next_handle: &'a mut u32,
    pub(super) next_append: &'a mut u64,
    pub(super) pending: &'a mut SortedMap<AppendId, PendingAppend>,
    pub(super) transactions: &'a mut PendingOffsets,
    pub(super) out: &'a mut CoordinatorEffects,
}

impl GroupContext<'_> {
    pub(super) fn now_ms(&self) -> i64 {
        self.now.div_euclid(MILLISECOND)
    }

    /// The assignor to use if no member of a group asks for a specific one.
    pub(super) fn default_assignor(&self) -> Option<ServerAssignor> {
        self.config.consumer.as_ref()?.assignors.first().copied()
    }

    pub(super) fn allocate_handle(&mut self) -> u32 {
        *self.next_handle += 1;
        *self.next_handle
    }

    pub(super) fn respond(&mut self, ticket: Ticket, response: GroupResponse) {
        self.out.answers.push((ticket, response));
    }

    pub(super) fn emit_fact(&mut self, fact: Fact) {
        self.out.facts.push(fact);
    }

    pub(super) fn schedule_timer(&mut self, at: Micros, timer: GroupTimer) {
        self.out.wakes.push((at, timer));
    }

    pub(super) fn append(&mut self, partition: i32, group: &Rc<str>, records: Vec<CoordinatorRecord>, purpose: AppendPurpose) {
        *self.next_append += 1;
        let id = AppendId(*self.next_append);
        let timestamp_ms = self.now_ms();
        let records = records.into_iter().map(|record| to_record(record, timestamp_ms)).collect();
        self.pending.insert(id, PendingAppend { partition, group: group.clone(), purpose });
        self.out.appends.push(CoordinatorAppend { id, partition, records });
    }
}

/// Wraps a coordinator record in a log record, with a short text key and value for display.
fn to_record(record: CoordinatorRecord, timestamp_ms: i64) -> Record {
    let (key, value) = match &record {
        CoordinatorRecord::Offset { group, partition, committed } => {
            (format!("{group} {partition}"), committed.as_ref().map(|c| format!("offset={} epoch={}", c.offset, c.leader_epoch)))
        }
        CoordinatorRecord::PendingOffset { group, partition, committed, producer } => {
            let value = format!("offset={} epoch={} producer={}", committed.offset, committed.leader_epoch, producer.id);
            (format!("{group} {partition}"), Some(value))
        }
        CoordinatorRecord::Group { group, metadata } => (group.to_string(), metadata.as_ref().map(group_metadata_text)),
        // Only the transaction coordinator writes transaction records and end markers.
        CoordinatorRecord::Transaction { .. } | CoordinatorRecord::EndMarker { .. } => (String::new(), None),
        CoordinatorRecord::ConsumerGroup { group, record } => {
            let (key, value) = consumer_group_record_text(record);
            (format!("{group} {key}"), value)
        }
        // Share group records are written elsewhere.
        CoordinatorRecord::ShareGroup { .. } | CoordinatorRecord::ShareState { .. } => (String::new(), None),
    };
    Record {
        id: None,
        key: Some(key.into()),
        value: value.map(Into::into),
        timestamp_ms,
        coordinator: Some(Rc::new(record)),
        headers: None,
        filler_bytes: 0,
    }
}

fn consumer_group_record_text(record: &ConsumerGroupRecord) -> (String, Option<String>) {
    use ConsumerGroupRecord as R;
    let list =
        |partitions: &mut dyn Iterator<Item = &TopicPartition>| partitions.map(TopicPartition::to_string).collect::<Vec<_>>().join(",");
    match record {
        R::Epoch(value) => ("epoch".into(), value.as_ref().map(|(epoch, _)| epoch.to_string())),
        R::Member(id, value) => {
            (format!("member {id}"), value.as_ref().map(|m| format!("client={} topics={}", m.client_id, m.topics.join(","))))
        }
        R::TargetEpoch(value) => ("targetEpoch".into(), value.map(|(epoch, _)| epoch.to_string())),
        R::Target(id, value) => (format!("target {id}"), value.as_ref().map(|target| list(&mut target.iter()))),
        R::Regex(regex, value) => (format!("regex {regex}"), value.as_ref().map(|(topics, _)| topics.join(","))),
        R::Current(id, value) => {
            let text = |c: &CurrentAssignment| format!("epoch={} partitions={}", c.epoch, list(&mut c.assigned.keys()));
            (format!("current {id}"), value.as_ref().map(text))
        }
    }
}

fn group_metadata_text(metadata: &GroupMetadata) -> String {
    let protocol = metadata.protocol.as_deref().unwrap_or("");
    format!("generation={} protocol={protocol} members={}", metadata.generation, metadata.members.len())
}
