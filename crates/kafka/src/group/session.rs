//! Handles heartbeats, session expiry and LeaveGroup for classic groups.

use super::classic_group::ClassicGroup;
use super::effects::GroupContext;
use super::join::join_error;
use super::state::GroupState;
use super::sync::sync_response;
use crate::errors::ErrorCode;
use crate::protocol::group::LeavingMember;
use crate::record::coordinator::OpaqueBytes;
use crate::timer::GroupTimer;

impl ClassicGroup {
    /// Handles a heartbeat (GroupMetadataManager.classicGroupHeartbeatToClassicGroup).
    pub(super) fn heartbeat(&mut self, generation: i32, member_id: &str, instance_id: Option<&str>, cx: &mut GroupContext) -> ErrorCode {
        if self.state == GroupState::Dead {
            return ErrorCode::CoordinatorNotAvailable;
        }
        let error = self.validate_member(member_id, instance_id);
        if !error.is_none() {
            return error;
        }
        if generation != self.generation {
            return ErrorCode::IllegalGeneration;
        }
        match self.state {
            GroupState::Empty | GroupState::Dead | GroupState::Assigning | GroupState::Reconciling => ErrorCode::UnknownMemberId,
            GroupState::PreparingRebalance => {
                self.restart_session(member_id, cx);
                ErrorCode::RebalanceInProgress
            }
            GroupState::CompletingRebalance | GroupState::Stable => {
                self.restart_session(member_id, cx);
                ErrorCode::None
            }
        }
    }

    /// Handles LeaveGroup (GroupMetadataManager.classicGroupLeaveToClassicGroup).
    pub(super) fn leave(&mut self, members: &[LeavingMember], cx: &mut GroupContext) -> (ErrorCode, Vec<(LeavingMember, ErrorCode)>) {
        if self.state == GroupState::Dead {
            return (ErrorCode::CoordinatorNotAvailable, Vec::new());
        }
        let results: Vec<_> = members.iter().map(|member| (member.clone(), self.leave_one(member, cx))).collect();
        if self.state != GroupState::Empty && results.iter().any(|(_, error)| error.is_none()) {
            self.prepare_rebalance_or_complete_join(cx);
        }
        (ErrorCode::None, results)
    }

    fn leave_one(&mut self, LeavingMember { member_id, instance_id }: &LeavingMember, cx: &mut GroupContext) -> ErrorCode {
        if member_id.is_empty() {
            let named = instance_id.as_ref().and_then(|instance| self.static_members.get(instance)).cloned();
            let Some(member_id) = named else { return ErrorCode::UnknownMemberId };
            self.evict_member(&member_id, false, cx);
        } else if self.pending_members.remove(member_id).is_none() {
            let error = self.validate_member(member_id, instance_id.as_deref());
            if !error.is_none() {
                return error;
            }
            self.evict_member(member_id, false, cx);
        }
        ErrorCode::None
    }

    /// Removes a member whose session has expired.
    pub(super) fn on_session_timer(&mut self, handle: u32, cx: &mut GroupContext) {
        let timer = GroupTimer::Session { group: self.handle, member: handle };
        if let Some((id, (_, session))) = self.pending_members.iter_mut().find(|(_, (pending, _))| *pending == handle) {
            if session.check_expired(timer, cx) {
                let id = id.clone();
                self.pending_members.remove(&id);
                self.complete_join_if_all_joined(cx);
            }
            return;
        }
        let Some((id, member)) = self.members.iter_mut().find(|(_, member)| member.handle == handle) else { return };
        if !member.session.check_expired(timer, cx) {
            return;
        }
        // A member with a waiting JoinGroup or SyncGroup counts as alive, unless it is new and its join timeout has expired.
        if !member.is_new && (member.awaiting_join.is_some() || member.awaiting_sync.is_some()) {
            return;
        }
        let id = id.clone();
        self.evict_member(&id, true, cx);
        match self.state {
            GroupState::Stable | GroupState::CompletingRebalance => self.prepare_rebalance_or_complete_join(cx),
            _ => self.complete_join_if_all_joined(cx),
        }
    }

    /// Removes a member and answers its waiting requests, so that it rejoins if it is still alive.
    fn evict_member(&mut self, member_id: &str, expired: bool, cx: &mut GroupContext) {
        let Some(member) = self.remove(member_id, expired, cx) else { return };
        if let Some(ticket) = member.awaiting_join {
            cx.respond(ticket, join_error(ErrorCode::UnknownMemberId, &"".into()));
        }
        if let Some(ticket) = member.awaiting_sync {
            cx.respond(ticket, sync_response(ErrorCode::UnknownMemberId, OpaqueBytes::default()));
        }
    }
}
