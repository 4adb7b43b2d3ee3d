//! The sync phase of a classic rebalance: writes the leader's assignment and distributes it to the members.

use super::classic_group::ClassicGroup;
use super::effects::{AppendPurpose, GroupContext};
use super::state::GroupState;
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::protocol::group::{GroupRequest, GroupResponse};
use crate::record::coordinator::OpaqueBytes;
use crate::sim::SortedMap;
use crate::sim::network::Ticket;
use std::rc::Rc;

/// Builds a SyncGroup response. The assignment is empty if there is an error.
pub(super) fn sync_response(error: ErrorCode, assignment: OpaqueBytes) -> GroupResponse {
    GroupResponse::SyncGroup { error, assignment }
}

impl ClassicGroup {
    /// Handles SyncGroup, which waits until the leader's assignment is written (GroupMetadataManager.classicGroupSyncToClassicGroup).
    pub(super) fn sync(&mut self, ticket: Ticket, request: &GroupRequest, cx: &mut GroupContext) {
        let GroupRequest::SyncGroup { generation, member_id, instance_id, protocol_type, protocol, assignments, .. } = request else {
            return;
        };
        let generation = *generation;
        let differs = |named: &Option<Rc<str>>, own: &Option<Rc<str>>| named.is_some() && own.is_some() && named != own;
        let error = match self.validate_member(member_id, instance_id.as_deref()) {
            _ if self.state == GroupState::Dead => ErrorCode::CoordinatorNotAvailable,
            ErrorCode::None if generation != self.generation => ErrorCode::IllegalGeneration,
            ErrorCode::None if differs(protocol_type, &self.protocol_type) || differs(protocol, &self.protocol) => {
                ErrorCode::InconsistentGroupProtocol
            }
            error => error,
        };
        if !error.is_none() {
            return cx.respond(ticket, sync_response(error, OpaqueBytes::default()));
        }
        match self.state {
            GroupState::Empty | GroupState::Dead | GroupState::Assigning | GroupState::Reconciling => {
                cx.respond(ticket, sync_response(ErrorCode::UnknownMemberId, OpaqueBytes::default()));
            }
            GroupState::PreparingRebalance => cx.respond(ticket, sync_response(ErrorCode::RebalanceInProgress, OpaqueBytes::default())),
            GroupState::CompletingRebalance => {
                self.pending_sync.remove(member_id);
                if let Some(member) = self.members.get_mut(member_id) {
                    member.awaiting_sync = Some(ticket);
                }
                if self.is_leader(member_id) {
                    let by_member: SortedMap<_, _> = assignments.iter().cloned().collect();
                    let metadata = self.to_metadata(|id, _| by_member.get(id).cloned().unwrap_or_default());
                    self.store(metadata, AppendPurpose::Assignment { generation, by_member }, cx);
                }
            }
            GroupState::Stable => {
                self.pending_sync.remove(member_id);
                self.restart_session(member_id, cx);
                let assignment = self.members.get(member_id).map(|member| member.assignment.clone()).unwrap_or_default();
                cx.respond(ticket, sync_response(ErrorCode::None, assignment));
            }
        }
    }

    /// Distributes a generation's assignment once it is written, unless a new rebalance has started.
    pub(super) fn on_assignment_written(&mut self, generation: i32, by_member: &SortedMap<Rc<str>, OpaqueBytes>, cx: &mut GroupContext) {
        if self.state != GroupState::CompletingRebalance || generation != self.generation {
            return;
        }
        for (id, member) in &mut self.members {
            member.assignment = by_member.get(id).cloned().unwrap_or_default();
        }
        self.state = GroupState::Stable;
        self.propagate_assignment(ErrorCode::None, cx);
        cx.emit_fact(Fact::GroupStable {
            group: self.id.clone(),
            generation,
            protocol: self.protocol.clone().unwrap_or_else(|| "".into()),
            members: self.members.len() as i32,
        });
    }

    /// Makes every member rejoin because the assignment couldn't be written.
    pub(super) fn on_assignment_write_failed(&mut self, generation: i32, error: ErrorCode, cx: &mut GroupContext) {
        if self.state == GroupState::CompletingRebalance && generation == self.generation {
            self.reset_assignment(error, cx);
            self.prepare_rebalance_or_complete_join(cx);
        }
    }

    /// Clears all assignments, and answers waiting SyncGroups with `error`.
    pub(super) fn reset_assignment(&mut self, error: ErrorCode, cx: &mut GroupContext) {
        for (_, member) in &mut self.members {
            member.assignment = OpaqueBytes::default();
        }
        self.propagate_assignment(error, cx);
    }

    fn propagate_assignment(&mut self, error: ErrorCode, cx: &mut GroupContext) {
        let ids: Vec<Rc<str>> = self.members.keys().cloned().collect();
        for id in ids {
            let Some(member) = self.members.get_mut(&id) else { continue };
            let Some(ticket) = member.awaiting_sync.take() else { continue };
            cx.respond(ticket, sync_response(error, member.assignment.clone()));
            self.restart_session(&id, cx);
        }
    }

    /// Removes the members that did not send SyncGroup in this generation, and starts a rebalance (GroupMetadataManager.expirePendingSync).
    pub(super) fn on_sync_timer(&mut self, generation: i32, cx: &mut GroupContext) {
        let syncing = matches!(self.state, GroupState::CompletingRebalance | GroupState::Stable);
        if !syncing || generation != self.generation || self.sync_deadline.is_none_or(|at| at > cx.now) {
            return;
        }
        self.sync_deadline = None;
        if self.pending_sync.is_empty() {
            return;
        }
        for id in std::mem::take(&mut self.pending_sync) {
            self.remove(&id, true, cx);
        }
        self.prepare_rebalance_or_complete_join(cx);
    }
}
