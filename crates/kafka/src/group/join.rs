//! The join phase of a rebalance: which members take part, and when the next generation begins.

use super::classic_group::{ClassicGroup, ClassicGroupMember};
use super::config::NEW_MEMBER_JOIN_TIMEOUT_MS;
use super::effects::{AppendPurpose, GroupContext};
use super::state::{GroupState, MemberSession};
use super::sync::sync_response;
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::java;
use crate::protocol::group::{GroupResponse, JoinGroup, JoinedMember};
use crate::record::coordinator::OpaqueBytes;
use crate::sim::network::Ticket;
use crate::sim::rng::Rng;
use crate::sim::{MILLISECOND, Micros};
use crate::timer::GroupTimer;
use std::rc::Rc;

/// The response to a failed JoinGroup.
pub(super) fn join_error(error: ErrorCode, member_id: &Rc<str>) -> GroupResponse {
    GroupResponse::JoinGroup {
        error,
        generation: -1,
        protocol: None,
        leader: "".into(),
        member_id: member_id.clone(),
        skip_assignment: false,
        members: Vec::new(),
    }
}

impl ClassicGroup {
    /// Handles JoinGroup after the session timeout was checked (GroupMetadataManager.classicGroupJoinToClassicGroup).
    pub(super) fn join(&mut self, ticket: Ticket, join: &JoinGroup, rng: &mut Rng, cx: &mut GroupContext) {
        if !self.accepts(&join.member_id, cx) {
            self.remove(&join.member_id, false, cx);
            return cx.respond(ticket, join_error(ErrorCode::GroupMaxSizeReached, &join.member_id));
        }
        let refuse = |error, cx: &mut GroupContext| cx.respond(ticket, join_error(error, &join.member_id));
        if self.state == GroupState::Dead {
            return refuse(ErrorCode::CoordinatorNotAvailable, cx);
        }
        if !self.supports_protocols(&join.protocol_type, &join.protocols) {
            return refuse(ErrorCode::InconsistentGroupProtocol, cx);
        }
        if join.member_id.is_empty() {
            let prefix = join.instance_id.as_ref().unwrap_or(&join.client_id);
            let member_id: Rc<str> = format!("{prefix}-{}", java::random_uuid(rng)).into();
            return self.join_unknown(ticket, join, member_id, cx);
        }
        if join.instance_id.is_none() && self.pending_members.contains_key(&join.member_id) {
            return self.add_joining(ticket, join, &join.member_id, cx);
        }
        let error = self.validate_member(&join.member_id, join.instance_id.as_deref());
        if !error.is_none() {
            return refuse(error, cx);
        }
        let unchanged = self.members.get(&join.member_id).is_some_and(|member| member.protocols == join.protocols);
        match self.state {
            GroupState::Empty | GroupState::Dead => refuse(ErrorCode::UnknownMemberId, cx),
            GroupState::CompletingRebalance if unchanged => {
                // The member may have missed the response to its first JoinGroup.
                let members = if self.is_leader(&join.member_id) { self.joined_members() } else { Vec::new() };
                self.restart_session(&join.member_id, cx);
                cx.respond(ticket, self.join_response(&join.member_id, members, false));
            }
            // A leader rejoins when the metadata of its topics has changed.
            GroupState::Stable if unchanged && !self.is_leader(&join.member_id) => {
                self.restart_session(&join.member_id, cx);
                cx.respond(ticket, self.join_response(&join.member_id, Vec::new(), false));
            }
            _ => {
                self.update(ticket, join, &join.member_id);
                self.prepare_rebalance_or_complete_join(cx);
            }
        }
    }

    /// Whether `group.max.size` leaves room for this member (GroupMetadataManager.acceptJoiningMember). During a rebalance, only members
    /// that have rejoined count toward the limit.
    fn accepts(&self, member_id: &str, cx: &GroupContext) -> bool {
        let max = usize::try_from(cx.config.max_size).unwrap_or(0);
        match self.state {
            GroupState::Empty | GroupState::Dead => true,
            GroupState::PreparingRebalance => {
                self.members.get(member_id).is_some_and(|member| member.awaiting_join.is_some())
                    || self.members.values().filter(|member| member.awaiting_join.is_some()).count() < max
            }
            _ => self.members.contains_key(member_id) || self.members.len() < max,
        }
    }

    /// Handles a JoinGroup without a member id. A static member joins or rejoins immediately. A dynamic member is normally given an id and
    /// must send the request again.
    fn join_unknown(&mut self, ticket: Ticket, join: &JoinGroup, member_id: Rc<str>, cx: &mut GroupContext) {
        if join.requires_known_member_id() {
            let handle = cx.allocate_handle();
            let mut session = MemberSession::default();
            let deadline = cx.now + i64::from(join.session_timeout_ms) * MILLISECOND;
            session.restart(deadline, GroupTimer::Session { group: self.handle, member: handle }, cx);
            cx.respond(ticket, join_error(ErrorCode::MemberIdRequired, &member_id));
            self.pending_members.insert(member_id, (handle, session));
            return;
        }
        let known = join.instance_id.as_ref().and_then(|instance| Some((instance, self.static_members.get(instance)?.clone())));
        match known {
            Some((instance, old)) => self.rejoin_static(ticket, join, instance, &old, &member_id, cx),
            None => self.add_joining(ticket, join, &member_id, cx),
        }
    }

    fn add_joining(&mut self, ticket: Ticket, join: &JoinGroup, member_id: &Rc<str>, cx: &mut GroupContext) {
        if self.state == GroupState::PreparingRebalance && self.was_empty {
            self.new_member_added = true;
        }
        let handle = cx.allocate_handle();
        let mut session = MemberSession::default();
        // A member can't send heartbeats while it waits in JoinGroup, so a separate timeout detects a new member that has died.
        let deadline = cx.now + NEW_MEMBER_JOIN_TIMEOUT_MS * MILLISECOND;
        session.restart(deadline, GroupTimer::Session { group: self.handle, member: handle }, cx);
        let member = ClassicGroupMember {
            handle,
            client_id: join.client_id.clone(),
            instance_id: join.instance_id.clone(),
            session_timeout_ms: join.session_timeout_ms,
            rebalance_timeout_ms: join.rebalance_timeout_ms,
            protocols: join.protocols.clone(),
            assignment: OpaqueBytes::default(),
            session,
            is_new: true,
            awaiting_join: Some(ticket),
            awaiting_sync: None,
        };
        if self.members.is_empty() {
            self.protocol_type = Some(join.protocol_type.clone());
        }
        self.add(member_id, member, cx);
        self.prepare_rebalance_or_complete_join(cx);
    }

    fn update(&mut self, ticket: Ticket, join: &JoinGroup, member_id: &str) {
        if let Some(member) = self.members.get_mut(member_id) {
            member.protocols = join.protocols.clone();
            member.session_timeout_ms = join.session_timeout_ms;
            member.rebalance_timeout_ms = join.rebalance_timeout_ms;
            member.awaiting_join = Some(ticket);
        }
    }

    /// Lets a restarted static member take over its previous state under a new id. A stable group does not rebalance if its assignor stays
    /// the same (GroupMetadataManager.updateStaticMemberThenRebalanceOrCompleteJoin).
    fn rejoin_static(&mut self, ticket: Ticket, join: &JoinGroup, instance: &Rc<str>, old: &Rc<str>, new: &Rc<str>, cx: &mut GroupContext) {
        let Some(former) = self.members.get(old).cloned().map(Box::new) else { return };
        self.replace_static(instance, old, new, cx);
        self.restart_session(new, cx);
        match self.state {
            GroupState::Stable => {
                self.update(ticket, join, new);
                if self.select_protocol() != self.protocol {
                    return self.prepare_rebalance_or_complete_join(cx);
                }
                // This JoinGroup is answered when the new id is written, not when a rebalance completes.
                if let Some(member) = self.members.get_mut(new) {
                    member.awaiting_join = None;
                }
                let metadata = self.to_metadata(|_, member| member.assignment.clone());
                let (instance, old, new) = (instance.clone(), old.clone(), new.clone());
                let purpose = AppendPurpose::StaticRejoin { ticket, instance, old, new, former, can_skip: join.can_skip_assignment() };
                self.store(metadata, purpose, cx);
            }
            // The leader may already be computing an assignment that uses the old member id, so the group needs a new generation.
            _ => {
                self.update(ticket, join, new);
                self.prepare_rebalance_or_complete_join(cx);
            }
        }
    }

    /// Gives a static member a new member id, and fences any pending requests that use the old id.
    pub(super) fn replace_static(&mut self, instance: &Rc<str>, old: &Rc<str>, new: &Rc<str>, cx: &mut GroupContext) {
        let Some(mut member) = self.members.remove(old) else { return };
        if let Some(ticket) = member.awaiting_join.take() {
            cx.respond(ticket, join_error(ErrorCode::FencedInstanceId, old));
        }
        if let Some(ticket) = member.awaiting_sync.take() {
            cx.respond(ticket, sync_response(ErrorCode::FencedInstanceId, OpaqueBytes::default()));
        }
        if self.is_leader(old) {
            self.leader = Some(new.clone());
        }
        if self.pending_sync.remove(old) {
            self.pending_sync.insert(new.clone());
        }
        member.handle = cx.allocate_handle();
        member.session = MemberSession::default();
        self.members.insert(new.clone(), member);
        self.static_members.insert(instance.clone(), new.clone());
    }

    /// Reverts a static member to its previous state because the new id couldn't be written.
    pub(super) fn on_static_rejoin_failed(
        &mut self,
        instance: &Rc<str>,
        old: &Rc<str>,
        new: &Rc<str>,
        former: &ClassicGroupMember,
        cx: &mut GroupContext,
    ) {
        if self.static_members.get(instance) != Some(new) {
            return;
        }
        self.replace_static(instance, new, old, cx);
        if let Some(member) = self.members.get_mut(old) {
            member.protocols = former.protocols.clone();
            member.session_timeout_ms = former.session_timeout_ms;
            member.rebalance_timeout_ms = former.rebalance_timeout_ms;
        }
        self.restart_session(old, cx);
    }

    /// Responds to a restarted static member once its new id is written. A group leader that can't skip the assignment is told that its old
    /// id is the leader, so that it does not compute an assignment.
    pub(super) fn on_static_rejoin_written(&mut self, ticket: Ticket, old: &Rc<str>, new: &Rc<str>, can_skip: bool, cx: &mut GroupContext) {
        if !self.members.contains_key(new) {
            return cx.respond(ticket, join_error(ErrorCode::UnknownMemberId, new));
        }
        let leader = self.is_leader(new);
        if leader && !can_skip {
            cx.emit_fact(Fact::MemberJoined { group: self.id.clone(), member: new.clone() });
            let mut answer = self.join_response(new, Vec::new(), false);
            if let GroupResponse::JoinGroup { leader, .. } = &mut answer {
                *leader = old.clone();
            }
            return cx.respond(ticket, answer);
        }
        let members = if leader { self.joined_members() } else { Vec::new() };
        cx.emit_fact(Fact::MemberJoined { group: self.id.clone(), member: new.clone() });
        cx.respond(ticket, self.join_response(new, members, leader));
    }

    fn join_response(&self, member_id: &Rc<str>, members: Vec<JoinedMember>, skip_assignment: bool) -> GroupResponse {
        GroupResponse::JoinGroup {
            error: ErrorCode::None,
            generation: self.generation,
            protocol: self.protocol.clone(),
            leader: self.leader.clone().unwrap_or_else(|| "".into()),
            member_id: member_id.clone(),
            skip_assignment,
            members,
        }
    }

    /// Starts a rebalance, or completes the join phase of the current one if all members have joined.
    pub(super) fn prepare_rebalance_or_complete_join(&mut self, cx: &mut GroupContext) {
        match self.state {
            GroupState::Empty | GroupState::CompletingRebalance | GroupState::Stable => self.prepare_rebalance(cx),
            GroupState::PreparingRebalance => self.maybe_complete_join(cx),
            GroupState::Dead | GroupState::Assigning | GroupState::Reconciling => {}
        }
    }

    fn prepare_rebalance(&mut self, cx: &mut GroupContext) {
        if self.state == GroupState::CompletingRebalance {
            self.reset_assignment(ErrorCode::RebalanceInProgress, cx);
        }
        self.sync_deadline = None;
        self.pending_sync.clear();
        self.was_empty = self.state == GroupState::Empty;
        self.state = GroupState::PreparingRebalance;
        cx.emit_fact(Fact::RebalanceStarted { group: self.id.clone(), generation: self.generation });
        if self.was_empty {
            // Wait for the initial rebalance delay, because more members are likely to join a new group soon.
            let delay = cx.config.initial_rebalance_delay_ms.max(0);
            let remaining = (self.rebalance_timeout() / MILLISECOND - delay).max(0);
            self.new_member_added = false;
            self.initial_delay = Some((delay, remaining));
            self.schedule_join(delay * MILLISECOND, cx);
        } else {
            self.initial_delay = None;
            if self.all_joined() {
                self.complete_join(cx);
            } else {
                self.schedule_join(self.rebalance_timeout(), cx);
            }
        }
    }

    /// Completes the join phase early if every member has joined, but not during the initial delay
    /// (GroupMetadataManager.maybeCompleteJoinPhase).
    fn maybe_complete_join(&mut self, cx: &mut GroupContext) {
        if !self.was_empty {
            self.complete_join_if_all_joined(cx);
        }
    }

    /// Completes the join phase if all remaining members have joined, even during the initial delay. Called after a member has expired
    /// (GroupMetadataManager.removeMemberAndUpdateClassicGroup).
    pub(super) fn complete_join_if_all_joined(&mut self, cx: &mut GroupContext) {
        if self.state == GroupState::PreparingRebalance && self.all_joined() {
            self.complete_join(cx);
        }
    }

    fn schedule_join(&mut self, after: Micros, cx: &mut GroupContext) {
        self.join_stamp = self.join_stamp.wrapping_add(1);
        self.join_deadline = Some(cx.now + after);
        cx.schedule_timer(cx.now + after, GroupTimer::Join { group: self.handle, stamp: self.join_stamp });
    }

    pub(super) fn on_join_timer(&mut self, stamp: u32, cx: &mut GroupContext) {
        if self.state != GroupState::PreparingRebalance || stamp != self.join_stamp || self.join_deadline.is_none() {
            return;
        }
        if let Some((delay, remaining)) = self.initial_delay
            && self.new_member_added
            && remaining != 0
        {
            self.new_member_added = false;
            let next = cx.config.initial_rebalance_delay_ms.max(0).min(remaining);
            self.initial_delay = Some((next, (remaining - delay).max(0)));
            return self.schedule_join(next * MILLISECOND, cx);
        }
        self.complete_join(cx);
    }

    /// Begins the next generation with the members that have joined (GroupMetadataManager.completeClassicGroupJoin).
    fn complete_join(&mut self, cx: &mut GroupContext) {
        self.join_deadline = None;
        let absent: Vec<Rc<str>> = self
            .members
            .iter()
            .filter(|(_, member)| member.awaiting_join.is_none() && member.instance_id.is_none())
            .map(|(id, _)| id.clone())
            .collect();
        for id in &absent {
            self.remove(id, true, cx);
        }
        if !self.elect_joined_leader() && !self.members.is_empty() {
            // Only static members are left, and none has rejoined. Wait until one rejoins or their sessions expire.
            return self.schedule_join(self.rebalance_timeout(), cx);
        }
        self.initial_delay = None;
        self.new_member_added = false;
        self.pending_sync.clear();
        self.generation = self.generation.wrapping_add(1);
        if self.members.is_empty() {
            self.protocol = None;
            self.leader = None;
            self.state = GroupState::Empty;
            self.empty_since_ms = Some(cx.now_ms());
            cx.emit_fact(Fact::GroupEmpty { group: self.id.clone() });
            let metadata = self.to_metadata(|_, _| OpaqueBytes::default());
            return self.store(metadata, AppendPurpose::Emptied, cx);
        }
        self.protocol = self.select_protocol();
        self.state = GroupState::CompletingRebalance;
        let ids: Vec<Rc<str>> = self.members.keys().cloned().collect();
        for id in ids {
            let members = if self.is_leader(&id) { self.joined_members() } else { Vec::new() };
            let answer = self.join_response(&id, members, false);
            if let Some(member) = self.members.get_mut(&id) {
                member.is_new = false;
                if let Some(ticket) = member.awaiting_join.take() {
                    cx.respond(ticket, answer);
                }
            }
            self.restart_session(&id, cx);
            self.pending_sync.insert(id);
        }
        let deadline = cx.now + self.rebalance_timeout();
        self.sync_deadline = Some(deadline);
        cx.schedule_timer(deadline, GroupTimer::Sync { group: self.handle, generation: self.generation });
    }
}
