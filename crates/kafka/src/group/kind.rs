//! A group with either the classic or the consumer protocol, and its committed offsets.

use super::assignor::ServerAssignor;
use super::classic_group::ClassicGroup;
use super::consumer_group::ConsumerGroup;
use super::consumer_heartbeat::{JOIN_GROUP_MEMBER_EPOCH, heartbeat_error};
use super::effects::{AppendPurpose, GroupContext};
use super::state::{GroupDescription, GroupState, MemberSession, RebalanceProgress};
use crate::errors::ErrorCode;
use crate::metadata::MetadataImage;
use crate::protocol::group::{ConsumerGroupHeartbeat, GroupResponse, LeavingMember};
use crate::record::TopicPartition;
use crate::record::coordinator::{CommittedOffset, ConsumerGroupRecord};
use crate::sim::network::Ticket;
use crate::sim::{Micros, SortedMap};
use crate::timer::GroupTimer;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) enum GroupKind {
    Classic(ClassicGroup),
    /// A group that uses the protocol of KIP-848.
    Consumer(ConsumerGroup),
}

/// A classic or consumer protocol group, with its committed offsets.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Group {
    pub(super) id: Rc<str>,
    pub(super) handle: u32,
    /// The group's partition of `__consumer_offsets`.
    pub(super) partition: i32,
    pub(super) kind: GroupKind,
    pub(super) offsets: SortedMap<TopicPartition, CommittedOffset>,
}

impl Group {
    /// Creates an empty group. It counts as a classic group until a member joins with the consumer protocol.
    pub(super) fn new(id: &Rc<str>, handle: u32, partition: i32) -> Self {
        let kind = GroupKind::Classic(ClassicGroup::new(id, handle, partition));
        Group { id: id.clone(), handle, partition, kind, offsets: SortedMap::new() }
    }

    // ---- getters

    pub fn state(&self) -> GroupState {
        match &self.kind {
            GroupKind::Classic(group) => group.state,
            GroupKind::Consumer(group) => group.state(),
        }
    }

    /// The generation of a classic group, or the group epoch of a consumer protocol group.
    pub fn generation(&self) -> i32 {
        match &self.kind {
            GroupKind::Classic(group) => group.generation,
            GroupKind::Consumer(group) => group.epoch(),
        }
    }

    pub fn client_id_of(&self, member: &str) -> Option<&Rc<str>> {
        match &self.kind {
            GroupKind::Classic(group) => group.members.get(member).map(|member| &member.client_id),
            GroupKind::Consumer(group) => group.members.get(member).map(|member| &member.metadata.client_id),
        }
    }

    /// The time at which a member's session expires. `client` is the member's client id.
    pub fn session_ends_at(&self, client: &str) -> Option<Micros> {
        let session = match &self.kind {
            GroupKind::Classic(group) => &group.members.values().find(|member| *member.client_id == *client)?.session,
            GroupKind::Consumer(group) => &group.members.values().find(|member| *member.metadata.client_id == *client)?.session,
        };
        Some(session.deadline)
    }

    /// Whether a member has one of these client ids.
    pub fn has_client(&self, is_meant: impl Fn(&str) -> bool) -> bool {
        match &self.kind {
            GroupKind::Classic(group) => group.members.values().any(|member| is_meant(&member.client_id)),
            GroupKind::Consumer(group) => group.members.values().any(|member| is_meant(&member.metadata.client_id)),
        }
    }

    /// Lets the sessions of the members with these client ids expire now.
    pub(super) fn expire_sessions(&mut self, is_meant: &impl Fn(&str) -> bool, cx: &mut GroupContext) {
        let sessions: Vec<(&Rc<str>, u32, &mut MemberSession)> = match &mut self.kind {
            GroupKind::Classic(group) => group.members.iter_mut().map(|(_, of)| (&of.client_id, of.handle, &mut of.session)).collect(),
            GroupKind::Consumer(group) => {
                group.members.iter_mut().map(|(_, of)| (&of.metadata.client_id, of.handle, &mut of.session)).collect()
            }
        };
        let mut timers = Vec::new();
        for (_, member, session) in sessions.into_iter().filter(|(client, ..)| is_meant(client)) {
            *session = MemberSession { deadline: cx.now, armed: Some(cx.now) };
            timers.push(GroupTimer::Session { group: self.handle, member });
        }
        timers.into_iter().for_each(|timer| self.on_timer(timer, cx));
    }

    pub fn offsets(&self) -> &SortedMap<TopicPartition, CommittedOffset> {
        &self.offsets
    }

    /// The group's consumer protocol state, or `None` if it uses the classic protocol.
    pub fn as_consumer_group(&self) -> Option<&ConsumerGroup> {
        if let GroupKind::Consumer(group) = &self.kind { Some(group) } else { None }
    }

    /// The group's classic protocol state, or `None` if it uses the consumer protocol.
    pub fn as_classic_group(&self) -> Option<&ClassicGroup> {
        if let GroupKind::Classic(group) = &self.kind { Some(group) } else { None }
    }

    /// Describes the group. A classic group reports its assignor only while it is stable (ClassicGroup.describe). A consumer protocol group
    /// always reports one, using `default` if no member asks for another.
    pub(crate) fn describe(&self, default: Option<ServerAssignor>) -> GroupDescription {
        let (mut members, protocol) = match &self.kind {
            GroupKind::Classic(group) => {
                let protocol = group.protocol.clone().filter(|_| group.state == GroupState::Stable);
                (group.describe_members(), protocol.unwrap_or_else(|| "".into()))
            }
            GroupKind::Consumer(group) => (group.describe_members(), group.assignor_name(default)),
        };
        members.sort_by(|a, b| (&a.client_id, &a.member_id).cmp(&(&b.client_id, &b.member_id)));
        GroupDescription {
            state: self.state(),
            protocol,
            generation: self.generation(),
            members,
            committed: self.offsets.iter().map(|(partition, committed)| (partition.clone(), committed.clone())).collect(),
        }
    }

    /// The progress of the current rebalance, if there is one.
    pub fn rebalance_progress(&self) -> Option<RebalanceProgress> {
        match &self.kind {
            GroupKind::Classic(group) => group.rebalance_progress(),
            GroupKind::Consumer(group) => group.rebalance_progress(),
        }
    }

    /// Whether any member subscribes to this topic (Group.isSubscribedToTopic).
    pub fn is_subscribed_to(&self, topic: &Rc<str>) -> bool {
        match &self.kind {
            GroupKind::Consumer(group) => group.is_subscribed_to(topic),
            GroupKind::Classic(group) => group.subscribed_topics().map_or(group.is_consumer_group(), |topics| topics.contains(topic)),
        }
    }

    /// Whether a committed offset has expired. `retention_ms` counts from the time a classic group became empty, or else from the commit.
    /// Offsets of subscribed topics never expire.
    pub(super) fn has_expired(&self, of: &TopicPartition, committed: &CommittedOffset, now_ms: i64, retention_ms: i64) -> bool {
        let since = match &self.kind {
            GroupKind::Classic(group) if group.state == GroupState::Empty => group.empty_since_ms.unwrap_or(committed.timestamp_ms),
            GroupKind::Classic(group) if group.state != GroupState::Stable || group.subscribed_topics().is_none() => return false,
            _ => committed.timestamp_ms,
        };
        !self.is_subscribed_to(&of.topic) && committed.expires_at_ms.map_or(now_ms - since >= retention_ms, |at| now_ms >= at)
    }

    // ---- the protocol

    /// Replaces an empty consumer protocol group with an empty classic group, so that the next member determines the protocol.
    pub(super) fn delete_empty_consumer_group(&mut self, cx: &mut GroupContext) {
        if let GroupKind::Consumer(group) = &self.kind
            && group.members.is_empty()
        {
            cx.append(self.partition, &self.id, group.tombstones(), AppendPurpose::Emptied);
            self.kind = GroupKind::Classic(ClassicGroup::new(&self.id, self.handle, self.partition));
        }
    }

    /// Applies a record while a new coordinator reads the log.
    pub(super) fn replay(&mut self, record: &ConsumerGroupRecord, cx: &mut GroupContext) {
        if let GroupKind::Classic(_) = self.kind {
            self.kind = GroupKind::Consumer(ConsumerGroup::new(&self.id, self.handle, self.partition));
        }
        if let GroupKind::Consumer(group) = &mut self.kind {
            group.apply(record, cx);
        }
    }

    pub(super) fn on_consumer_heartbeat(
        &mut self,
        ticket: Ticket,
        heartbeat: &ConsumerGroupHeartbeat,
        image: &MetadataImage,
        cx: &mut GroupContext,
    ) {
        let Some(config) = cx.config.consumer.clone() else { return };
        let change = match &mut self.kind {
            GroupKind::Consumer(group) if heartbeat.epoch < JOIN_GROUP_MEMBER_EPOCH => {
                let downgraded = group.leave(ticket, heartbeat, cx);
                return self.apply_downgrade(downgraded);
            }
            GroupKind::Consumer(group) => Ok(group.begin_change()),
            GroupKind::Classic(group) if heartbeat.epoch == JOIN_GROUP_MEMBER_EPOCH => {
                group.upgrade(&config, image, cx).map(|(group, change)| {
                    self.kind = GroupKind::Consumer(group);
                    change
                })
            }
            GroupKind::Classic(_) => Err(ErrorCode::GroupIdNotFound),
        };
        match (change, &mut self.kind) {
            (Ok(change), GroupKind::Consumer(group)) => group.heartbeat(ticket, heartbeat, change, config, image, cx),
            (Err(error), _) => cx.respond(ticket, heartbeat_error(error)),
            (Ok(_), GroupKind::Classic(_)) => {}
        }
    }

    /// Handles LeaveGroup, which removes members that use the classic protocol.
    pub(super) fn leave(&mut self, ticket: Ticket, members: &[LeavingMember], cx: &mut GroupContext) {
        match &mut self.kind {
            GroupKind::Consumer(group) => {
                let downgraded = group.classic_leave(ticket, members, cx);
                self.apply_downgrade(downgraded);
            }
            GroupKind::Classic(group) => {
                let (error, members) = group.leave(members, cx);
                cx.respond(ticket, GroupResponse::LeaveGroup { error, members });
            }
        }
    }

    /// Replaces this group with `downgraded`, if given. A group is downgraded when its last consumer protocol member is removed.
    pub(super) fn apply_downgrade(&mut self, downgraded: Option<ClassicGroup>) {
        if let Some(group) = downgraded {
            self.kind = GroupKind::Classic(group);
        }
    }

    pub(super) fn on_timer(&mut self, timer: GroupTimer, cx: &mut GroupContext) {
        match (&mut self.kind, timer) {
            (GroupKind::Consumer(group), _) => {
                let downgraded = group.on_timer(timer, cx);
                self.apply_downgrade(downgraded);
            }
            (GroupKind::Classic(group), GroupTimer::Session { member, .. }) => group.on_session_timer(member, cx),
            (GroupKind::Classic(group), GroupTimer::Join { stamp, .. }) => group.on_join_timer(stamp, cx),
            (GroupKind::Classic(group), GroupTimer::Sync { generation, .. }) => group.on_sync_timer(generation, cx),
            (GroupKind::Classic(_), GroupTimer::OffsetRetention | GroupTimer::Rebalance { .. }) => {}
        }
    }
}
