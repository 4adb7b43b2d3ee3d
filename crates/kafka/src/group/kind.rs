//! A group with either the classic or the consumer protocol, and its committed offsets.

use super::assignor::ServerAssignor;
use super::classic_group::ClassicGroup;
use super::consumer_group::ConsumerGroup;
use super::consumer_heartbeat::{JOINING, heartbeat_error};
use super::effects::{Context, Purpose};
use super::state::{GroupDescription, GroupState, RebalanceProgress};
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
pub(super) enum Kind {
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
    pub(super) kind: Kind,
    pub(super) offsets: SortedMap<TopicPartition, CommittedOffset>,
}

impl Group {
    /// Creates an empty group. It counts as a classic group until a member joins with the consumer protocol.
    pub(super) fn new(id: &Rc<str>, handle: u32, partition: i32) -> Self {
        let kind = Kind::Classic(ClassicGroup::new(id, handle, partition));
        Group { id: id.clone(), handle, partition, kind, offsets: SortedMap::new() }
    }

    // ---- getters

    pub fn state(&self) -> GroupState {
        match &self.kind {
            Kind::Classic(group) => group.state,
            Kind::Consumer(group) => group.state(),
        }
    }

    /// The generation of a classic group, or the group epoch of a consumer protocol group.
    pub fn generation(&self) -> i32 {
        match &self.kind {
            Kind::Classic(group) => group.generation,
            Kind::Consumer(group) => group.epoch(),
        }
    }

    pub fn client_of(&self, member: &str) -> Option<&Rc<str>> {
        match &self.kind {
            Kind::Classic(group) => group.members.get(member).map(|member| &member.client_id),
            Kind::Consumer(group) => group.members.get(member).map(|member| &member.metadata.client_id),
        }
    }

    /// When the session of the member with this client id expires.
    pub fn session_ends_at(&self, client: &str) -> Option<Micros> {
        let session = match &self.kind {
            Kind::Classic(group) => &group.members.values().find(|member| *member.client_id == *client)?.session,
            Kind::Consumer(group) => &group.members.values().find(|member| *member.metadata.client_id == *client)?.session,
        };
        Some(session.deadline)
    }

    pub fn offsets(&self) -> &SortedMap<TopicPartition, CommittedOffset> {
        &self.offsets
    }

    /// `None` for a group with the classic protocol.
    pub fn consumer(&self) -> Option<&ConsumerGroup> {
        if let Kind::Consumer(group) = &self.kind { Some(group) } else { None }
    }

    /// `None` for a group with the consumer protocol.
    pub fn classic(&self) -> Option<&ClassicGroup> {
        if let Kind::Classic(group) = &self.kind { Some(group) } else { None }
    }

    /// Describes the group. A classic group reports its assignor only while it is stable (ClassicGroup.describe). A consumer protocol group
    /// always reports one, using `default` if no member asks for another.
    pub fn describe(&self, default: Option<ServerAssignor>) -> GroupDescription {
        let (mut members, protocol) = match &self.kind {
            Kind::Classic(group) => {
                let protocol = group.protocol.clone().filter(|_| group.state == GroupState::Stable);
                (group.describe_members(), protocol.unwrap_or_else(|| "".into()))
            }
            Kind::Consumer(group) => (group.describe_members(), group.assignor_name(default)),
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
    pub fn rebalance(&self) -> Option<RebalanceProgress> {
        match &self.kind {
            Kind::Classic(group) => group.progress(),
            Kind::Consumer(group) => group.progress(),
        }
    }

    /// Whether any member subscribes to this topic (Group.isSubscribedToTopic).
    pub(super) fn reads(&self, topic: &Rc<str>) -> bool {
        match &self.kind {
            Kind::Consumer(group) => group.members.values().any(|member| member.metadata.topics.contains(topic)),
            Kind::Classic(group) => group.subscribed_topics().map_or(group.is_consumer_group(), |topics| topics.contains(topic)),
        }
    }

    /// Whether a committed offset has been unused for `retention_ms`. The time counts from when the group became empty or, for topics
    /// without subscribers and for consumers outside a group, from the commit.
    pub(super) fn has_expired(&self, of: &TopicPartition, committed: &CommittedOffset, now_ms: i64, retention_ms: i64) -> bool {
        let since = match &self.kind {
            Kind::Classic(group) if group.state == GroupState::Empty => group.empty_since_ms.unwrap_or(committed.timestamp_ms),
            Kind::Classic(group) if group.state != GroupState::Stable || group.subscribed_topics().is_none() => return false,
            _ => committed.timestamp_ms,
        };
        !self.reads(&of.topic) && committed.expires_at_ms.map_or(now_ms - since >= retention_ms, |at| now_ms >= at)
    }

    // ---- the protocol

    /// Replaces an empty consumer protocol group with an empty classic group, so that the next member determines the protocol.
    pub(super) fn forget_empty_consumer_group(&mut self, cx: &mut Context) {
        if let Kind::Consumer(group) = &self.kind
            && group.members.is_empty()
        {
            cx.append(self.partition, &self.id, group.tombstones(), Purpose::Emptied);
            self.kind = Kind::Classic(ClassicGroup::new(&self.id, self.handle, self.partition));
        }
    }

    /// Applies a record while a new coordinator reads the log.
    pub(super) fn replay(&mut self, record: &ConsumerGroupRecord, cx: &mut Context) {
        if let Kind::Classic(_) = self.kind {
            self.kind = Kind::Consumer(ConsumerGroup::new(&self.id, self.handle, self.partition));
        }
        if let Kind::Consumer(group) = &mut self.kind {
            group.apply(record, cx);
        }
    }

    pub(super) fn on_consumer_heartbeat(
        &mut self,
        ticket: Ticket,
        heartbeat: &ConsumerGroupHeartbeat,
        image: &MetadataImage,
        cx: &mut Context,
    ) {
        let Some(config) = cx.config.consumer.clone() else { return };
        let change = match &mut self.kind {
            Kind::Consumer(group) if heartbeat.epoch < JOINING => {
                let downgraded = group.leave(ticket, heartbeat, cx);
                return self.go_on_as(downgraded);
            }
            Kind::Consumer(group) => Ok(group.begin_change()),
            Kind::Classic(group) if heartbeat.epoch == JOINING => group.upgrade(&config, image, cx).map(|(group, change)| {
                self.kind = Kind::Consumer(group);
                change
            }),
            Kind::Classic(_) => Err(ErrorCode::GroupIdNotFound),
        };
        match (change, &mut self.kind) {
            (Ok(change), Kind::Consumer(group)) => group.heartbeat(ticket, heartbeat, change, config, image, cx),
            (Err(error), _) => cx.answer(ticket, heartbeat_error(error)),
            (Ok(_), Kind::Classic(_)) => {}
        }
    }

    /// Handles LeaveGroup, which removes members that use the classic protocol.
    pub(super) fn leave(&mut self, ticket: Ticket, members: &[LeavingMember], cx: &mut Context) {
        match &mut self.kind {
            Kind::Consumer(group) => {
                let downgraded = group.classic_leave(ticket, members, cx);
                self.go_on_as(downgraded);
            }
            Kind::Classic(group) => {
                let (error, members) = group.leave(members, cx);
                cx.answer(ticket, GroupResponse::LeaveGroup { error, members });
            }
        }
    }

    /// Switches to the classic group, if removing the last consumer protocol member produced one.
    pub(super) fn go_on_as(&mut self, downgraded: Option<ClassicGroup>) {
        if let Some(group) = downgraded {
            self.kind = Kind::Classic(group);
        }
    }

    pub(super) fn on_timer(&mut self, timer: GroupTimer, cx: &mut Context) {
        match (&mut self.kind, timer) {
            (Kind::Consumer(group), _) => {
                let downgraded = group.on_timer(timer, cx);
                self.go_on_as(downgraded);
            }
            (Kind::Classic(group), GroupTimer::Session { member, .. }) => group.on_session_timer(member, cx),
            (Kind::Classic(group), GroupTimer::Join { stamp, .. }) => group.on_join_timer(stamp, cx),
            (Kind::Classic(group), GroupTimer::Sync { generation, .. }) => group.on_sync_timer(generation, cx),
            (Kind::Classic(_), GroupTimer::OffsetRetention | GroupTimer::Rebalance { .. }) => {}
        }
    }
}
