//! The state of a group with the consumer protocol (KIP-848): members, target assignment and epochs (ConsumerGroup).
//!
//! Every change is a record. The coordinator applies each record as it writes it, and a new coordinator replays them from the log.

use super::assignor::{GroupSpec, MemberSpec, ServerAssignor, SubscribedTopic};
use super::effects::GroupContext;
use super::state::{GroupState, MemberDescription, MemberSession, RebalanceProgress};
use crate::java;
use crate::metadata::MetadataImage;
use crate::record::coordinator::{
    ConsumerGroupRecord, CoordinatorRecord, CurrentAssignment, MemberMetadata, OpaqueBytes, ReconciliationState,
};
use crate::record::{Topic, TopicPartition};
use crate::sim::{Micros, SortedMap};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The member epoch of a static member that has left temporarily.
pub(super) const LEAVE_GROUP_STATIC_MEMBER_EPOCH: i32 = -2;

/// A member of a consumer protocol group. During a migration, the member may still use the classic protocol.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct ConsumerMember {
    pub(super) handle: u32,
    pub(super) metadata: Rc<MemberMetadata>,
    pub(super) current: CurrentAssignment,
    pub(super) session: MemberSession,
    /// The time by which the member must revoke its partitions. For a classic member, this is the deadline for its next JoinGroup or
    /// SyncGroup.
    pub(super) rebalance_deadline: Option<Micros>,
}

impl ConsumerMember {
    pub fn metadata(&self) -> &MemberMetadata {
        &self.metadata
    }

    pub fn current_assignment(&self) -> &CurrentAssignment {
        &self.current
    }

    /// Returns the encoded subscription for the member's preferred assignor, if the member still uses the classic protocol.
    pub(super) fn subscription(&self) -> Option<&OpaqueBytes> {
        self.metadata.classic.as_ref()?.protocols.first().map(|(_, subscription)| subscription)
    }

    pub(super) fn is_reconciled_to(&self, epoch: i32) -> bool {
        self.current.state == ReconciliationState::Stable && self.current.epoch == epoch
    }
}

/// A group that uses the consumer protocol (KIP-848).
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct ConsumerGroup {
    pub(super) id: Rc<str>,
    pub(super) handle: u32,
    /// The group's partition of `__consumer_offsets`.
    pub(super) partition: i32,
    /// The group epoch, which increases whenever members, subscriptions or partition counts change.
    pub(super) epoch: i32,
    /// The partition count of each subscribed topic that exists, recorded when the group epoch last changed.
    pub(super) topics: SortedMap<Topic, i32>,
    /// The group epoch that the target assignment belongs to.
    pub(super) target_epoch: i32,
    /// The time in milliseconds at which the target assignment was computed, or 0 if unknown.
    pub(super) assigned_at_ms: i64,
    pub(super) target: SortedMap<Rc<str>, Vec<TopicPartition>>,
    pub(super) members: SortedMap<Rc<str>, ConsumerMember>,
    /// The topics that match each resolved subscription pattern, and the time in milliseconds at which they were found.
    pub(super) regexes: SortedMap<Rc<str>, (Vec<Topic>, i64)>,
}

impl ConsumerGroup {
    pub(super) fn new(id: &Rc<str>, handle: u32, partition: i32) -> Self {
        ConsumerGroup {
            id: id.clone(),
            handle,
            partition,
            epoch: 1,
            topics: SortedMap::new(),
            target_epoch: 0,
            assigned_at_ms: 0,
            target: SortedMap::new(),
            members: SortedMap::new(),
            regexes: SortedMap::new(),
        }
    }

    pub fn epoch(&self) -> i32 {
        self.epoch
    }

    /// The epoch of the target assignment.
    pub fn assignment_epoch(&self) -> i32 {
        self.target_epoch
    }

    pub fn members(&self) -> &SortedMap<Rc<str>, ConsumerMember> {
        &self.members
    }

    /// Returns a member's target assignment.
    pub fn target_assignment(&self, member: &str) -> &[TopicPartition] {
        self.target.get(member).map(Vec::as_slice).unwrap_or_default()
    }

    /// The topics that a subscription pattern matched when it was last resolved, or `None` if it has not been resolved.
    pub fn topics_matching(&self, regex: &str) -> Option<&[Topic]> {
        self.regexes.get(regex).map(|(topics, _)| topics.as_slice())
    }

    /// The topics that a member subscribes to, by name or by pattern. A topic can occur twice.
    pub(super) fn topics_of<'a>(&'a self, member: &'a ConsumerMember) -> impl Iterator<Item = &'a Topic> {
        let matching = member.metadata.regex.as_ref().and_then(|regex| self.topics_matching(regex));
        member.metadata.topics.iter().chain(matching.unwrap_or_default())
    }

    /// Whether any member subscribes to a topic.
    pub(super) fn is_subscribed_to(&self, topic: &Topic) -> bool {
        self.members.values().any(|member| self.topics_of(member).any(|other| other == topic))
    }

    pub(super) fn state(&self) -> GroupState {
        if self.members.is_empty() {
            GroupState::Empty
        } else if self.epoch > self.target_epoch {
            GroupState::Assigning
        } else if self.members.values().all(|member| member.is_reconciled_to(self.target_epoch)) {
            GroupState::Stable
        } else {
            GroupState::Reconciling
        }
    }

    pub(super) fn apply(&mut self, record: &ConsumerGroupRecord, cx: &mut GroupContext) {
        match record {
            ConsumerGroupRecord::Epoch(Some((epoch, topics))) => (self.epoch, self.topics) = (*epoch, topics.clone()),
            ConsumerGroupRecord::TargetEpoch(Some((epoch, at_ms))) => (self.target_epoch, self.assigned_at_ms) = (*epoch, *at_ms),
            ConsumerGroupRecord::Epoch(None) | ConsumerGroupRecord::TargetEpoch(None) => {}
            ConsumerGroupRecord::Target(member, Some(partitions)) => {
                self.target.insert(member.clone(), partitions.clone());
            }
            ConsumerGroupRecord::Target(member, None) => {
                self.target.remove(member);
            }
            ConsumerGroupRecord::Member(id, Some(metadata)) => match self.members.get_mut(id) {
                Some(member) => member.metadata = metadata.clone(),
                None => {
                    let member = ConsumerMember {
                        handle: cx.allocate_handle(),
                        metadata: metadata.clone(),
                        current: CurrentAssignment { previous_epoch: -1, ..CurrentAssignment::default() },
                        session: MemberSession::default(),
                        rebalance_deadline: None,
                    };
                    self.members.insert(id.clone(), member);
                }
            },
            ConsumerGroupRecord::Member(id, None) => {
                self.members.remove(id);
            }
            ConsumerGroupRecord::Regex(regex, Some(resolved)) => _ = self.regexes.insert(regex.clone(), resolved.clone()),
            ConsumerGroupRecord::Regex(regex, None) => _ = self.regexes.remove(regex),
            ConsumerGroupRecord::Current(id, current) => {
                if let Some(member) = self.members.get_mut(id) {
                    member.current = current.clone().unwrap_or_default();
                }
            }
        }
    }

    /// Returns the records that recreate this group, excluding its offsets (ConsumerGroup.createConsumerGroupRecords).
    pub(super) fn to_records(&self) -> Vec<ConsumerGroupRecord> {
        let mut records: Vec<_> =
            self.members.iter().map(|(id, member)| ConsumerGroupRecord::Member(id.clone(), Some(member.metadata.clone()))).collect();
        records.push(ConsumerGroupRecord::Epoch(Some((self.epoch, self.topics.clone()))));
        records.extend(self.target.iter().map(|(id, target)| ConsumerGroupRecord::Target(id.clone(), Some(target.clone()))));
        records.push(ConsumerGroupRecord::TargetEpoch(Some((self.target_epoch, self.assigned_at_ms))));
        records.extend(self.members.iter().map(|(id, member)| ConsumerGroupRecord::Current(id.clone(), Some(member.current.clone()))));
        records
    }

    /// The records that delete a member.
    pub(super) fn member_tombstones(id: &Rc<str>) -> [ConsumerGroupRecord; 3] {
        [
            ConsumerGroupRecord::Current(id.clone(), None),
            ConsumerGroupRecord::Target(id.clone(), None),
            ConsumerGroupRecord::Member(id.clone(), None),
        ]
    }

    /// The records that delete the group (ConsumerGroup.createGroupTombstoneRecords).
    pub(super) fn tombstones(&self) -> Vec<CoordinatorRecord> {
        let members = self.members.keys().flat_map(ConsumerGroup::member_tombstones);
        let regexes = self.regexes.keys().map(|regex| ConsumerGroupRecord::Regex(regex.clone(), None));
        let records = members.chain(regexes).chain([ConsumerGroupRecord::TargetEpoch(None), ConsumerGroupRecord::Epoch(None)]);
        records.map(|record| CoordinatorRecord::ConsumerGroup { group: self.id.clone(), record }).collect()
    }

    /// Finds the member that has a `group.instance.id`.
    pub fn static_member(&self, instance: &str) -> Option<(&Rc<str>, &ConsumerMember)> {
        self.members.iter().find(|(_, member)| member.metadata.instance_id.as_deref() == Some(instance))
    }

    /// Whether any member owns this partition or has yet to revoke it.
    pub(super) fn is_owned(&self, partition: &TopicPartition) -> bool {
        self.members.values().any(|m| m.current.assigned.contains_key(partition) || m.current.revoking.contains_key(partition))
    }

    /// Returns the partition count of each subscribed topic that exists.
    pub(super) fn subscribed_topics(&self, image: &MetadataImage) -> SortedMap<Topic, i32> {
        let names = self.members.values().flat_map(|member| self.topics_of(member));
        names.filter_map(|name| Some((name.clone(), image.topics.get(name)?.partitions.len() as i32))).collect()
    }

    /// The assignor that most members ask for (ConsumerGroup.computePreferredServerAssignor).
    pub(super) fn preferred_assignor(&self) -> Option<Rc<str>> {
        let mut votes: SortedMap<Rc<str>, usize> = SortedMap::new();
        for name in self.members.values().filter_map(|member| member.metadata.assignor.as_ref()) {
            *votes.entry(name.clone()).or_insert(0) += 1;
        }
        let most = votes.values().max().copied()?;
        java::string_key_order(votes.keys().cloned()).into_iter().find(|name| votes.get(name) == Some(&most))
    }

    /// The name of the assignor as DescribeGroups shows it, even for an empty group.
    pub(super) fn assignor_name(&self, cx: Option<ServerAssignor>) -> Rc<str> {
        self.preferred_assignor().unwrap_or_else(|| cx.map_or("", ServerAssignor::name).into())
    }

    /// Builds the input for the assignor.
    pub(super) fn assignor_spec(&self) -> GroupSpec {
        let topics = self.topics.iter().enumerate();
        let topics =
            topics.map(|(rank, (name, partitions))| SubscribedTopic { name: name.clone(), partitions: *partitions, rank }).collect();
        let member = |id: Rc<str>| {
            let member = self.members.get(&id)?;
            Some(MemberSpec {
                instance_id: member.metadata.instance_id.clone(),
                topics: self.topics.keys().filter(|topic| self.topics_of(member).any(|other| other == *topic)).cloned().collect(),
                current: self.target_assignment(&id).to_vec(),
                id,
            })
        };
        let mut subscriptions = self.members.values().map(|member| (&member.metadata.topics, &member.metadata.regex));
        let first = subscriptions.next();
        GroupSpec {
            topics,
            members: java::string_key_order(self.members.keys().cloned()).into_iter().filter_map(member).collect(),
            homogeneous: subscriptions.all(|topics| Some(topics) == first),
        }
    }

    pub(super) fn rebalance_progress(&self) -> Option<RebalanceProgress> {
        let state = self.state();
        let revoking =
            || self.members.iter().filter(|(_, m)| !m.current.revoking.is_empty() || m.current.epoch == LEAVE_GROUP_STATIC_MEMBER_EPOCH);
        matches!(state, GroupState::Assigning | GroupState::Reconciling).then(|| RebalanceProgress {
            state,
            initial_delay: false,
            missing: revoking().map(|(id, _)| id.clone()).collect(),
            pending: Vec::new(),
            deadline: revoking().filter_map(|(_, member)| member.rebalance_deadline).max(),
        })
    }

    /// Describes the members. Partitions that are pending revocation still count as assigned.
    pub(super) fn describe_members(&self) -> Vec<MemberDescription> {
        let describe = |(id, member): (&Rc<str>, &ConsumerMember)| {
            let mut assignment: Vec<_> = member.current.assigned.keys().chain(member.current.revoking.keys()).cloned().collect();
            assignment.sort();
            MemberDescription {
                member_id: id.clone(),
                client_id: member.metadata.client_id.clone(),
                instance_id: member.metadata.instance_id.clone(),
                assignment,
            }
        };
        self.members.iter().map(describe).collect()
    }
}
