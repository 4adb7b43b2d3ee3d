//! The members and state of a group that uses the classic protocol (ClassicGroup).

use super::effects::{AppendPurpose, GroupContext};
use super::state::{GroupState, MemberDescription, MemberSession, RebalanceProgress};
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::java;
use crate::protocol::group::JoinedMember;
use crate::protocol::subscription::{CONSUMER_PROTOCOL_TYPE, Subscription, decode_assignment};
use crate::record::Topic;
use crate::record::coordinator::{CoordinatorRecord, GroupMetadata, OpaqueBytes, StoredMember};
use crate::sim::network::Ticket;
use crate::sim::{MILLISECOND, Micros, SortedMap};
use crate::timer::GroupTimer;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::rc::Rc;

/// A member of a classic group.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct ClassicGroupMember {
    pub(super) handle: u32,
    pub client_id: Rc<str>,
    /// The `group.instance.id` of a static member.
    pub instance_id: Option<Rc<str>>,
    pub(super) session_timeout_ms: i32,
    pub(super) rebalance_timeout_ms: i32,
    /// The supported assignors in order of preference, each with the member's encoded subscription.
    pub(super) protocols: Vec<(Rc<str>, OpaqueBytes)>,
    /// The member's encoded assignment, as computed by the group leader.
    pub assignment: OpaqueBytes,
    pub(super) session: MemberSession,
    /// Whether the member is still waiting for the response to its first JoinGroup.
    pub(super) is_new: bool,
    /// The member's pending JoinGroup request, or `None` if it is not waiting for a JoinGroup response.
    pub(super) awaiting_join: Option<Ticket>,
    /// The member's pending SyncGroup request, or `None` if it is not waiting for a SyncGroup response.
    pub(super) awaiting_sync: Option<Ticket>,
}

impl ClassicGroupMember {
    /// Returns the encoded subscription that the member sent for this assignor.
    pub fn subscription(&self, protocol: &str) -> Option<&OpaqueBytes> {
        self.protocols.iter().find(|(name, _)| **name == *protocol).map(|(_, subscription)| subscription)
    }
}

/// A group that uses the classic JoinGroup/SyncGroup protocol.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct ClassicGroup {
    pub(super) id: Rc<str>,
    pub(super) handle: u32,
    /// The group's partition of `__consumer_offsets`.
    pub(super) partition: i32,
    pub(super) state: GroupState,
    /// Whether the group was empty before the current rebalance.
    pub(super) was_empty: bool,
    pub(super) generation: i32,
    /// The protocol type, which is `consumer` for a consumer group, or `None` if the group never had members.
    pub(super) protocol_type: Option<Rc<str>>,
    /// The name of the selected assignor.
    pub(super) protocol: Option<Rc<str>>,
    pub(super) leader: Option<Rc<str>>,
    pub(super) members: SortedMap<Rc<str>, ClassicGroupMember>,
    /// The member ids by instance id.
    pub(super) static_members: SortedMap<Rc<str>, Rc<str>>,
    /// The member ids that were handed out with MEMBER_ID_REQUIRED and have not joined yet, each with its timer handle and session.
    pub(super) pending_members: SortedMap<Rc<str>, (u32, MemberSession)>,
    pub(super) pending_sync: BTreeSet<Rc<str>>,
    /// Whether a member joined during the current initial rebalance delay.
    pub(super) new_member_added: bool,
    /// The initial rebalance delay in progress, as (length, maximum further extension), in milliseconds.
    pub(super) initial_delay: Option<(i64, i64)>,
    pub(super) join_stamp: u32,
    pub(super) join_deadline: Option<Micros>,
    pub(super) sync_deadline: Option<Micros>,
    /// The time at which the group became empty, or `None` if it never had members.
    pub(super) empty_since_ms: Option<i64>,
}

impl ClassicGroup {
    pub(super) fn new(id: &Rc<str>, handle: u32, partition: i32) -> Self {
        ClassicGroup {
            id: id.clone(),
            handle,
            partition,
            state: GroupState::Empty,
            was_empty: true,
            generation: 0,
            protocol_type: None,
            protocol: None,
            leader: None,
            members: SortedMap::new(),
            static_members: SortedMap::new(),
            pending_members: SortedMap::new(),
            pending_sync: BTreeSet::new(),
            new_member_added: false,
            initial_delay: None,
            join_stamp: 0,
            join_deadline: None,
            sync_deadline: None,
            empty_since_ms: None,
        }
    }

    pub fn protocol_type(&self) -> Option<&Rc<str>> {
        self.protocol_type.as_ref()
    }

    /// The name of the selected assignor.
    pub fn protocol(&self) -> Option<&Rc<str>> {
        self.protocol.as_ref()
    }

    /// The members by id.
    pub fn members(&self) -> &SortedMap<Rc<str>, ClassicGroupMember> {
        &self.members
    }

    pub(super) fn is_consumer_group(&self) -> bool {
        self.protocol_type.as_deref() == Some(CONSUMER_PROTOCOL_TYPE)
    }

    /// Returns the topics that the members subscribe to, or `None` if the coordinator cannot decode the subscriptions
    /// (ClassicGroup.computeSubscribedTopics).
    pub(super) fn subscribed_topics(&self) -> Option<BTreeSet<Topic>> {
        let topics = |member: &ClassicGroupMember| {
            let subscription = member.subscription(self.protocol.as_deref()?)?;
            Some(Subscription::decode(subscription, &[])?.0.topics)
        };
        let all: Option<Vec<_>> = self.members.values().map(topics).collect();
        all.filter(|_| self.is_consumer_group()).map(|all| all.into_iter().flatten().collect())
    }

    /// The members as DescribeGroups shows them.
    pub(super) fn describe_members(&self) -> Vec<MemberDescription> {
        let describe = |(id, member): (&Rc<str>, &ClassicGroupMember)| {
            let assignment = decode_assignment(&member.assignment, &[]).filter(|_| self.is_consumer_group());
            let mut assignment = assignment.map(|(assignment, _)| assignment).unwrap_or_default();
            assignment.sort();
            MemberDescription {
                member_id: id.clone(),
                client_id: member.client_id.clone(),
                instance_id: member.instance_id.clone(),
                assignment,
            }
        };
        self.members.iter().map(describe).collect()
    }

    pub(super) fn rebalance_progress(&self) -> Option<RebalanceProgress> {
        let (missing, deadline) = match self.state {
            GroupState::PreparingRebalance => {
                (self.members.iter().filter(|(_, m)| m.awaiting_join.is_none()).map(|(id, _)| id.clone()).collect(), self.join_deadline)
            }
            GroupState::CompletingRebalance => (self.pending_sync.iter().cloned().collect(), self.sync_deadline),
            _ => return None,
        };
        Some(RebalanceProgress {
            state: self.state,
            initial_delay: self.state == GroupState::PreparingRebalance && self.initial_delay.is_some(),
            missing,
            pending: self.pending_members.keys().cloned().collect(),
            deadline,
        })
    }

    /// The longest rebalance timeout of all members.
    pub(super) fn rebalance_timeout(&self) -> Micros {
        let ms = self.members.values().map(|member| member.rebalance_timeout_ms).max().unwrap_or(0);
        i64::from(ms.max(0)) * MILLISECOND
    }

    pub(super) fn is_leader(&self, member_id: &str) -> bool {
        self.leader.as_deref() == Some(member_id)
    }

    /// The member ids in the iteration order of Kafka's `HashMap`.
    fn ids_in_hash_order(&self) -> Vec<Rc<str>> {
        let mut ids: Vec<_> = self.members.iter().map(|(id, member)| (member.handle, id.clone())).collect();
        ids.sort_by_cached_key(|(handle, _)| *handle);
        java::string_key_order(ids.into_iter().map(|(_, id)| id))
    }

    pub(super) fn all_joined(&self) -> bool {
        self.pending_members.is_empty() && self.members.values().all(|member| member.awaiting_join.is_some())
    }

    /// Whether this member may use the group: it is known, and no other member has taken over its instance id
    /// (ClassicGroup.validateMember).
    pub(super) fn validate_member(&self, member_id: &str, instance_id: Option<&str>) -> ErrorCode {
        if let Some(instance) = instance_id {
            return match self.static_members.get(instance) {
                None => ErrorCode::UnknownMemberId,
                Some(current) if **current != *member_id => ErrorCode::FencedInstanceId,
                Some(_) => ErrorCode::None,
            };
        }
        if self.members.contains_key(member_id) { ErrorCode::None } else { ErrorCode::UnknownMemberId }
    }

    /// Whether a member with these assignors can join: at least one of the assignors must be supported by all current members
    /// (ClassicGroup.supportsProtocols).
    pub(super) fn supports_protocols(&self, protocol_type: &str, protocols: &[(Rc<str>, OpaqueBytes)]) -> bool {
        if self.state == GroupState::Empty {
            return !protocol_type.is_empty() && !protocols.is_empty();
        }
        self.protocol_type.as_deref() == Some(protocol_type)
            && protocols.iter().any(|(name, _)| self.members.values().all(|member| member.protocols.iter().any(|(known, _)| known == name)))
    }

    /// Selects the assignor for the next generation. Each member votes for its first choice among those that all members support, and the
    /// one with the most votes wins (ClassicGroup.selectProtocol).
    pub(super) fn select_protocol(&self) -> Option<Rc<str>> {
        let mut votes: Vec<(Rc<str>, usize)> = Vec::new();
        for id in self.ids_in_hash_order() {
            let protocols = self.members.get(&id).map(|member| member.protocols.as_slice()).unwrap_or_default();
            let known_to_all = |name: &Rc<str>| self.members.values().all(|m| m.protocols.iter().any(|(n, _)| n == name));
            let Some((choice, _)) = protocols.iter().find(|(name, _)| known_to_all(name)) else { continue };
            match votes.iter_mut().find(|(name, _)| name == choice) {
                Some((_, count)) => *count += 1,
                None => votes.push((choice.clone(), 1)),
            }
        }
        let most = votes.iter().map(|(_, count)| *count).max()?;
        java::string_key_order(votes.iter().map(|(name, _)| name.clone()))
            .into_iter()
            .find(|name| votes.iter().any(|(voted, count)| voted == name && *count == most))
    }

    /// Returns the member list for the group leader's JoinGroup response.
    pub(super) fn joined_members(&self) -> Vec<JoinedMember> {
        let Some(protocol) = &self.protocol else { return Vec::new() };
        self.members
            .iter()
            .filter_map(|(id, member)| {
                let subscription = member.subscription(protocol)?.clone();
                Some(JoinedMember { member_id: id.clone(), instance_id: member.instance_id.clone(), subscription })
            })
            .collect()
    }

    /// Adds a member; the first one becomes the leader.
    pub(super) fn add(&mut self, id: &Rc<str>, member: ClassicGroupMember, cx: &mut GroupContext) {
        self.leader.get_or_insert_with(|| id.clone());
        self.pending_members.remove(id);
        if let Some(instance) = &member.instance_id {
            self.static_members.insert(instance.clone(), id.clone());
        }
        self.members.insert(id.clone(), member);
        cx.emit_fact(Fact::MemberJoined { group: self.id.clone(), member: id.clone() });
    }

    /// Removes a member or a pending member id. If the leader is removed, the first remaining member becomes the leader.
    pub(super) fn remove(&mut self, id: &str, expired: bool, cx: &mut GroupContext) -> Option<ClassicGroupMember> {
        self.pending_members.remove(id);
        self.pending_sync.remove(id);
        let member = self.members.remove(id)?;
        if let Some(instance) = &member.instance_id
            && self.static_members.get(instance).is_some_and(|current| **current == *id)
        {
            self.static_members.remove(instance);
        }
        if self.is_leader(id) {
            self.leader = self.ids_in_hash_order().into_iter().next();
        }
        // "stream" is the name of `StreamsPartitionAssignor`.
        let stays_at_close = member.instance_id.is_some() || member.protocols.iter().any(|(name, _)| &**name == "stream");
        cx.emit_fact(Fact::MemberLeft { group: self.id.clone(), member: id.into(), expired, stays_at_close });
        Some(member)
    }

    /// Replaces a leader that didn't rejoin with a member that did. Returns `false` if no member has rejoined
    /// (ClassicGroup.maybeElectNewJoinedLeader).
    pub(super) fn elect_joined_leader(&mut self) -> bool {
        let Some(leader) = &self.leader else { return false };
        let joined = |id: &Rc<str>| self.members.get(id).is_some_and(|member| member.awaiting_join.is_some());
        if joined(leader) {
            return true;
        }
        match self.ids_in_hash_order().into_iter().find(joined) {
            Some(next) => {
                self.leader = Some(next);
                true
            }
            None => false,
        }
    }

    pub(super) fn restart_session(&mut self, id: &str, cx: &mut GroupContext) {
        let Some(member) = self.members.get_mut(id) else { return };
        let deadline = cx.now + i64::from(member.session_timeout_ms.max(0)) * MILLISECOND;
        let timer = GroupTimer::Session { group: self.handle, member: member.handle };
        member.session.restart(deadline, timer, cx);
    }

    /// Builds the group's stored metadata. The `assignment` callback supplies each member's assignment.
    pub(super) fn to_metadata(&self, assignment: impl Fn(&Rc<str>, &ClassicGroupMember) -> OpaqueBytes) -> GroupMetadata {
        let subscription = |member: &ClassicGroupMember| self.protocol.as_ref().and_then(|protocol| member.subscription(protocol)).cloned();
        let store = |(id, member): (&Rc<str>, &ClassicGroupMember)| {
            let stored = StoredMember {
                client_id: member.client_id.clone(),
                instance_id: member.instance_id.clone(),
                session_timeout_ms: member.session_timeout_ms,
                rebalance_timeout_ms: member.rebalance_timeout_ms,
                subscription: subscription(member).unwrap_or_default(),
                assignment: assignment(id, member),
            };
            (id.clone(), stored)
        };
        GroupMetadata {
            protocol_type: self.protocol_type.clone(),
            generation: self.generation,
            protocol: self.protocol.clone(),
            leader: self.leader.clone(),
            members: self.members.iter().map(store).collect(),
        }
    }

    /// Writes the group's state to `__consumer_offsets`.
    pub(super) fn store(&self, metadata: GroupMetadata, purpose: AppendPurpose, cx: &mut GroupContext) {
        let record = CoordinatorRecord::Group { group: self.id.clone(), metadata: Some(metadata) };
        cx.append(self.partition, &self.id, vec![record], purpose);
    }

    /// Restores the group from `__consumer_offsets`, which keeps only the subscriptions for the chosen assignor.
    pub(super) fn restore(&mut self, metadata: &GroupMetadata, timestamp_ms: i64, cx: &mut GroupContext) {
        self.generation = metadata.generation;
        self.protocol_type = metadata.protocol_type.clone();
        self.protocol = metadata.protocol.clone();
        self.leader = metadata.leader.clone();
        self.members.clear();
        self.static_members.clear();
        for (id, stored) in &metadata.members {
            let member = ClassicGroupMember {
                handle: cx.allocate_handle(),
                client_id: stored.client_id.clone(),
                instance_id: stored.instance_id.clone(),
                session_timeout_ms: stored.session_timeout_ms,
                rebalance_timeout_ms: stored.rebalance_timeout_ms,
                protocols: metadata.protocol.iter().map(|name| (name.clone(), stored.subscription.clone())).collect(),
                assignment: stored.assignment.clone(),
                session: MemberSession::default(),
                is_new: false,
                awaiting_join: None,
                awaiting_sync: None,
            };
            if let Some(instance) = &member.instance_id {
                self.static_members.insert(instance.clone(), id.clone());
            }
            self.members.insert(id.clone(), member);
        }
        self.state = if self.members.is_empty() { GroupState::Empty } else { GroupState::Stable };
        self.empty_since_ms = (self.members.is_empty() && metadata.generation > 0).then_some(timestamp_ms);
    }
}
