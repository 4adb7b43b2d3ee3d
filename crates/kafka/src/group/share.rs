//! Share groups in a group coordinator: members, their epochs and partitions (ShareGroup, GroupMetadataManager).
//!
//! This module writes nothing itself. The broker writes a changed group to `__consumer_offsets` and responds once the write is committed.

use super::share_assignor;
use super::state::GroupState;
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::metadata::MetadataImage;
use crate::record::coordinator::CoordinatorRecord;
use crate::record::share::{ShareGroupMetadata, ShareMember, TopicIdPartition};
use crate::record::{Record, Topic, TopicPartition};
use crate::sim::{MILLISECOND, Micros, SECOND, SortedMap};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::rc::Rc;

/// How long to wait for a response before initializing a partition's state again (`group.share.initialize.retry.interval.ms`).
const INITIALIZE_RETRY_INTERVAL: Micros = 30 * SECOND;

/// The effective configuration of a share group: its own overrides, or else the broker's settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ShareGroupConfig {
    /// `share.session.timeout.ms`.
    pub session_timeout: Micros,
    /// `share.heartbeat.interval.ms`.
    pub heartbeat_interval: Micros,
    /// `share.assignment.interval.ms`.
    pub assignment_interval: Micros,
    /// `group.share.max.size`.
    pub max_size: usize,
}

/// A member's heartbeat.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ShareHeartbeat<'a> {
    pub(crate) group: &'a Rc<str>,
    pub(crate) member_id: &'a Rc<str>,
    pub(crate) client_id: &'a Rc<str>,
    /// `client.rack`; `None` if it is unchanged.
    pub(crate) rack: Option<&'a Rc<str>>,
    pub epoch: i32,
    /// The subscribed topics; `None` if they are unchanged.
    pub(crate) topics: Option<&'a [Topic]>,
}

/// The result of handling a share group heartbeat.
#[derive(Clone, Debug, Default)]
pub(crate) struct ShareHeartbeatResult {
    /// The member epoch.
    pub epoch: i32,
    pub(crate) assignment: Vec<TopicPartition>,
    /// Whether the group has changed and must be written.
    pub(crate) changed: bool,
    /// The partitions whose state a share coordinator must initialize before they can be assigned. Each comes with its start offset, or -1
    /// if that is not determined yet.
    pub(crate) initialize: Vec<(TopicIdPartition, i64)>,
    pub(crate) facts: Vec<Fact>,
}

/// The members, assignment and initialized partitions of a share group (ShareGroup).
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct ShareGroup {
    /// The group's partition of `__consumer_offsets`.
    partition: i32,
    metadata: ShareGroupMetadata,
    initializing: SortedMap<TopicIdPartition, Micros>,
    /// The subscribed topics with their number of partitions, as of the last heartbeat.
    topics: SortedMap<Topic, usize>,
    assigned_at: Option<Micros>,
    /// The time at which each member's session expires.
    sessions: SortedMap<Rc<str>, Micros>,
}

impl ShareGroup {
    fn new(partition: i32) -> ShareGroup {
        ShareGroup {
            partition,
            metadata: ShareGroupMetadata { epoch: 1, assignment_epoch: 1, ..ShareGroupMetadata::default() },
            initializing: SortedMap::new(),
            topics: SortedMap::new(),
            assigned_at: None,
            sessions: SortedMap::new(),
        }
    }

    /// The group's partition of `__consumer_offsets`.
    pub(crate) fn partition(&self) -> i32 {
        self.partition
    }

    pub fn epoch(&self) -> i32 {
        self.metadata.epoch
    }

    /// The group's epoch when partitions were last assigned.
    pub fn assignment_epoch(&self) -> i32 {
        self.metadata.assignment_epoch
    }

    /// Returns `Empty` or `Stable`; a share group has no rebalancing states (ShareGroupState).
    pub fn state(&self) -> GroupState {
        if self.metadata.members.is_empty() { GroupState::Empty } else { GroupState::Stable }
    }

    pub fn members(&self) -> &SortedMap<Rc<str>, ShareMember> {
        &self.metadata.members
    }

    /// The partitions whose state a share coordinator has initialized.
    pub fn initialized_partitions(&self) -> impl Iterator<Item = &TopicPartition> {
        self.metadata.initialized.iter().map(|(partition, _)| partition)
    }

    /// Builds the `__consumer_offsets` record that stores the group.
    pub(crate) fn to_record(&self, name: &Rc<str>, now: Micros) -> Record {
        let metadata = &self.metadata;
        let value = format!("epoch={} members={}", metadata.epoch, metadata.members.len());
        let typed = CoordinatorRecord::ShareGroup { group: name.clone(), metadata: Some(metadata.clone()) };
        let timestamp_ms = now.div_euclid(MILLISECOND);
        Record {
            id: None,
            key: Some(name.clone()),
            value: Some(value.into()),
            timestamp_ms,
            coordinator: Some(Rc::new(typed)),
            headers: None,
            filler_bytes: 0,
        }
    }

    fn remove(&mut self, name: &Rc<str>, member: &Rc<str>, expired: bool, facts: &mut Vec<Fact>) -> bool {
        self.sessions.remove(member);
        if self.metadata.members.remove(member).is_none() {
            return false;
        }
        self.metadata.epoch += 1;
        facts.push(Fact::MemberLeft { group: name.clone(), member: member.clone(), expired, stays_at_close: false });
        if self.metadata.members.is_empty() {
            (self.metadata.assignment_epoch, self.assigned_at) = (self.metadata.epoch, None);
            facts.push(Fact::GroupEmpty { group: name.clone() });
        }
        true
    }

    /// Whether any initialized partition of a subscribed topic is still unassigned (GroupMetadataManager.initializedAssignmentPending).
    fn has_unassigned_partitions(&self) -> bool {
        let assigned: BTreeSet<&TopicPartition> = self.metadata.members.values().flat_map(|member| &member.target).collect();
        self.metadata.initialized.iter().any(|(p, _)| self.topics.contains_key(&p.topic) && !assigned.contains(p))
    }

    fn heartbeat(
        &mut self,
        now: Micros,
        beat: &ShareHeartbeat,
        image: &MetadataImage,
        config: &ShareGroupConfig,
    ) -> Result<ShareHeartbeatResult, ErrorCode> {
        let mut beaten = ShareHeartbeatResult::default();
        let known = self.metadata.members.get(beat.member_id);
        match known {
            None if beat.epoch != 0 => return Err(ErrorCode::UnknownMemberId),
            None if self.metadata.members.len() >= config.max_size => return Err(ErrorCode::GroupMaxSizeReached),
            Some(member) if beat.epoch != 0 && beat.epoch != member.epoch && beat.epoch != member.previous_epoch => {
                return Err(ErrorCode::FencedMemberEpoch);
            }
            _ => {}
        }
        let topics = beat.topics.or(known.map(|member| member.topics.as_slice())).unwrap_or_default().to_vec();
        let mut bump = known.is_none_or(|member| member.topics != topics);
        if known.is_none() {
            beaten.facts.push(Fact::MemberJoined { group: beat.group.clone(), member: beat.member_id.clone() });
        }
        let before = self.metadata.clone();
        let member = ShareMember {
            client_id: beat.client_id.clone(),
            rack: None,
            epoch: 0,
            previous_epoch: 0,
            topics: Vec::new(),
            target: Vec::new(),
            assignment: Vec::new(),
        };
        let member = self.metadata.members.entry(beat.member_id.clone()).or_insert(member);
        (member.client_id, member.topics) = (beat.client_id.clone(), topics);
        member.rack = beat.rack.cloned().or(member.rack.take());
        let wanted: BTreeSet<&Topic> = self.metadata.members.values().flat_map(|member| &member.topics).collect();
        let there = |topic: &&Topic| Some(((*topic).clone(), image.topics.get(*topic)?.partitions.len()));
        let topics: SortedMap<Topic, usize> = wanted.iter().filter_map(there).collect();
        bump |= std::mem::replace(&mut self.topics, topics) != self.topics;
        bump |= self.metadata.assignment_epoch >= self.metadata.epoch && self.has_unassigned_partitions();
        self.metadata.epoch += i32::from(bump);
        let may_assign = self.assigned_at.is_none_or(|at| now >= at + config.assignment_interval);
        if self.metadata.assignment_epoch < self.metadata.epoch && may_assign {
            let is_there = |(p, id): &&TopicIdPartition| image.topics.get(&p.topic).is_some_and(|topic| topic.id == *id);
            let partitions = self.metadata.initialized.iter().filter(is_there).map(|(partition, _)| partition.clone()).collect();
            share_assignor::assign(&mut self.metadata.members, &partitions);
            self.metadata.assignment_epoch = self.metadata.epoch;
            self.assigned_at = Some(now);
        }
        let (epoch, count) = (self.metadata.assignment_epoch, self.metadata.members.len() as i32);
        if let Some(member) = self.metadata.members.get_mut(beat.member_id) {
            if member.epoch != epoch {
                (member.previous_epoch, member.epoch) = (member.epoch, epoch);
                member.assignment = member.target.clone();
            }
            // A member loses the partitions of a topic as soon as it unsubscribes, even if the next assignment is not due yet.
            member.assignment.retain(|partition| member.topics.contains(&partition.topic));
            (beaten.epoch, beaten.assignment) = (member.epoch, member.assignment.clone());
        }
        if self.metadata.assignment_epoch != before.assignment_epoch {
            let (group, protocol) = (beat.group.clone(), "simple".into());
            beaten.facts.push(Fact::GroupStable { group, generation: epoch, protocol, members: count });
        }
        beaten.changed = self.metadata != before;
        beaten.initialize = self.uninitialized(now, image);
        self.sessions.insert(beat.member_id.clone(), now + config.session_timeout);
        Ok(beaten)
    }

    /// Returns the subscribed partitions that need to be initialized, and marks them as initializing. A new partition of a known topic
    /// starts at offset 0, so that no record is missed.
    fn uninitialized(&mut self, now: Micros, image: &MetadataImage) -> Vec<(TopicIdPartition, i64)> {
        let mut found = Vec::new();
        for (topic, count) in &self.topics {
            let Some(id) = image.topics.get(topic).map(|topic| topic.id) else { continue };
            let of_topic = |(partition, of): &TopicIdPartition| partition.topic == *topic && *of == id;
            let is_known = self.metadata.initialized.iter().chain(self.initializing.keys()).any(of_topic);
            for index in 0..*count as i32 {
                let partition = (TopicPartition::new(topic, index), id);
                let is_under_way = self.initializing.get(&partition).is_some_and(|since| now - since < INITIALIZE_RETRY_INTERVAL);
                if !self.metadata.initialized.contains(&partition) && !is_under_way {
                    found.push((partition, if is_known { 0 } else { -1 }));
                }
            }
        }
        for (partition, _) in &found {
            self.initializing.insert(partition.clone(), now);
        }
        found
    }
}

/// The share groups of a group coordinator.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct ShareGroups {
    groups: SortedMap<Rc<str>, ShareGroup>,
}

impl ShareGroups {
    pub fn get(&self, group: &str) -> Option<&ShareGroup> {
        self.groups.get(group)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&Rc<str>, &ShareGroup)> {
        self.groups.iter()
    }

    /// Loads the groups of a partition from its records, and restarts every member's session.
    pub(crate) fn load<'r>(
        &mut self,
        now: Micros,
        partition: i32,
        records: impl Iterator<Item = &'r Record>,
        config: &dyn Fn(&Rc<str>) -> ShareGroupConfig,
    ) {
        self.resign(partition);
        for record in records {
            match record.coordinator.as_deref() {
                Some(CoordinatorRecord::ShareGroup { group, metadata: Some(metadata) }) => {
                    let loaded = ShareGroup { metadata: metadata.clone(), ..ShareGroup::new(partition) };
                    self.groups.insert(group.clone(), loaded);
                }
                Some(CoordinatorRecord::ShareGroup { group, metadata: None }) => {
                    self.groups.remove(group);
                }
                _ => {}
            }
        }
        for (name, group) in self.groups.iter_mut().filter(|(_, group)| group.partition == partition) {
            let ends = now + config(name).session_timeout;
            group.sessions = group.metadata.members.keys().map(|member| (member.clone(), ends)).collect();
        }
    }

    /// Unloads the groups of a `__consumer_offsets` partition that this broker no longer leads.
    pub(crate) fn resign(&mut self, partition: i32) {
        self.groups.retain(|_, group| group.partition != partition);
    }

    /// Handles a heartbeat from a member that joins, stays or leaves (GroupMetadataManager.shareGroupHeartbeat).
    ///
    /// # Errors
    ///
    /// Fails if the group or the member is unknown, the group is full, or the member epoch is fenced.
    pub(crate) fn heartbeat(
        &mut self,
        now: Micros,
        partition: i32,
        beat: &ShareHeartbeat,
        image: &MetadataImage,
        config: &ShareGroupConfig,
    ) -> Result<ShareHeartbeatResult, ErrorCode> {
        if beat.epoch < 0 {
            let group = self.groups.get_mut(beat.group).ok_or(ErrorCode::GroupIdNotFound)?;
            let mut beaten = ShareHeartbeatResult { epoch: beat.epoch, changed: true, ..ShareHeartbeatResult::default() };
            let was_there = group.remove(beat.group, beat.member_id, false, &mut beaten.facts);
            return if was_there { Ok(beaten) } else { Err(ErrorCode::UnknownMemberId) };
        }
        if beat.epoch > 0 && !self.groups.contains_key(beat.group) {
            return Err(ErrorCode::GroupIdNotFound);
        }
        self.groups.entry(beat.group.clone()).or_insert_with(|| ShareGroup::new(partition)).heartbeat(now, beat, image, config)
    }

    /// Records the result of initializing a partition's state. `done` is false if the request to the share coordinator failed.
    pub(crate) fn on_initialize_result(&mut self, group: &str, partition: &TopicIdPartition, done: bool) {
        if let Some(group) = self.groups.get_mut(group)
            && group.initializing.remove(partition).is_some()
            && done
        {
            group.metadata.initialized.insert(partition.clone());
        }
    }

    /// Prepares to set a partition's start offset at an administrator's request, creating the group if necessary
    /// (GroupMetadataManager.alterShareGroupOffsets). `held_by` is the group's partition of `__consumer_offsets`. Returns the group epoch.
    ///
    /// # Errors
    ///
    /// Returns NON_EMPTY_GROUP if the group has members.
    pub(crate) fn alter_offset(
        &mut self,
        now: Micros,
        held_by: i32,
        group: &Rc<str>,
        partition: &TopicIdPartition,
    ) -> Result<i32, ErrorCode> {
        let group = self.groups.entry(group.clone()).or_insert_with(|| ShareGroup::new(held_by));
        if !group.metadata.members.is_empty() {
            return Err(ErrorCode::NonEmptyGroup);
        }
        group.initializing.insert(partition.clone(), now);
        Ok(group.metadata.epoch)
    }

    /// Returns the partitions whose share state must be deleted for `topic`, or for the whole group if `topic` is `None`
    /// (GroupMetadataManager.sharePartitionsEligibleForOffsetDeletion).
    ///
    /// # Errors
    ///
    /// Fails if the group is unknown or has members, or if it has no state for `topic`.
    pub(crate) fn partitions_to_delete(&self, group: &str, topic: Option<&Topic>) -> Result<Vec<TopicIdPartition>, ErrorCode> {
        let metadata = &self.groups.get(group).ok_or(ErrorCode::GroupIdNotFound)?.metadata;
        if !metadata.members.is_empty() {
            return Err(ErrorCode::NonEmptyGroup);
        }
        let is_its = |(partition, _): &&TopicIdPartition| topic.is_none_or(|topic| partition.topic == *topic);
        let partitions: Vec<TopicIdPartition> = metadata.initialized.iter().filter(is_its).cloned().collect();
        if topic.is_some() && partitions.is_empty() { Err(ErrorCode::UnknownTopicOrPartition) } else { Ok(partitions) }
    }

    /// Marks a partition as uninitialized after its state was deleted from the share coordinator.
    pub(crate) fn forget_partition(&mut self, group: &str, partition: &TopicIdPartition) {
        if let Some(group) = self.groups.get_mut(group) {
            group.metadata.initialized.remove(partition);
        }
    }

    /// Removes a deleted group and returns its partition of `__consumer_offsets`.
    pub(crate) fn remove(&mut self, group: &str) -> Option<i32> {
        self.groups.remove(group).map(|group| group.partition)
    }

    /// Lets the sessions of these members expire at `now`.
    pub(crate) fn shorten_sessions(&mut self, now: Micros, members: &[Rc<str>]) {
        let sessions = self.groups.iter_mut().flat_map(|(_, group)| group.sessions.iter_mut());
        sessions.filter(|(member, _)| members.contains(member)).for_each(|(_, ends)| *ends = now);
    }

    /// Removes members whose session has expired. Returns the groups that changed.
    pub(crate) fn expire_members(&mut self, now: Micros, facts: &mut Vec<Fact>) -> Vec<Rc<str>> {
        let mut changed = Vec::new();
        for (name, group) in &mut self.groups {
            let silent: Vec<Rc<str>> = group.sessions.iter().filter(|(_, ends)| **ends <= now).map(|(member, _)| member.clone()).collect();
            for member in &silent {
                group.remove(name, member, true, facts);
            }
            if !silent.is_empty() {
                changed.push(name.clone());
            }
        }
        changed
    }

    /// The earliest session deadline of any member.
    pub(crate) fn next_expiry(&self) -> Option<Micros> {
        self.groups.values().flat_map(|group| group.sessions.values()).min().copied()
    }

    /// Removes a deleted topic's partitions from all groups. Returns the groups that changed.
    pub(crate) fn forget_topic(&mut self, topic: &str) -> Vec<Rc<str>> {
        let mut changed = Vec::new();
        for (name, group) in &mut self.groups {
            let before = group.metadata.initialized.len();
            group.metadata.initialized.retain(|(partition, _)| *partition.topic != *topic);
            if group.metadata.initialized.len() < before {
                changed.push(name.clone());
            }
        }
        changed
    }
}
