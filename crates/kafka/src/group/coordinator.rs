//! A broker's group coordinator: the groups in those partitions of `__consumer_offsets` that the broker leads (GroupCoordinatorService).
//!
//! The coordinator never accesses a log directly. It requests each write as a `CoordinatorAppend`. Responses that depend on the write are
//! delayed until the broker calls [`GroupCoordinator::append_done`] or [`GroupCoordinator::append_failed`].

use super::classic_group::ClassicGroup;
use super::config::GroupConfig;
use super::consumer_group::{ConsumerGroup, LEAVE_GROUP_STATIC_MEMBER_EPOCH};
use super::consumer_heartbeat::{JOIN_GROUP_MEMBER_EPOCH, heartbeat_error};
use super::effects::{AppendId, AppendPurpose, CoordinatorEffects, GroupContext, PendingAppend, PendingCommitResponse};
use super::join::join_error;
use super::kind::{Group, GroupKind};
use super::migration;
use super::state::{GroupDescription, GroupState};
use super::sync::sync_response;
use super::transactions::{OffsetsByGroup, PendingOffsets};
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::metadata::MetadataImage;
use crate::protocol::group::{ConsumerGroupHeartbeat, GroupRequest, GroupResponse, OffsetAndMetadata};
use crate::record::coordinator::{CommittedOffset, ConsumerGroupRecord, CoordinatorRecord, OpaqueBytes};
use crate::record::{Record, TopicPartition};
use crate::sim::network::Ticket;
use crate::sim::rng::Rng;
use crate::sim::{MILLISECOND, Micros, SortedMap};
use crate::timer::GroupTimer;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The load state of a `__consumer_offsets` partition that this broker leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum LoadState {
    Loading,
    Active,
}

type Groups = SortedMap<Rc<str>, Group>;

/// The classic and consumer groups that one broker coordinates, with their committed offsets.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct GroupCoordinator {
    config: GroupConfig,
    led_partitions: SortedMap<i32, LoadState>,
    groups: Groups,
    next_handle: u32,
    pub(super) next_append: u64,
    pub(super) pending: SortedMap<AppendId, PendingAppend>,
    transactions: PendingOffsets,
    retention_at: Option<Micros>,
}

impl GroupCoordinator {
    pub fn new(config: GroupConfig) -> Self {
        GroupCoordinator {
            config,
            led_partitions: SortedMap::new(),
            groups: SortedMap::new(),
            next_handle: 0,
            next_append: 0,
            pending: SortedMap::new(),
            transactions: PendingOffsets::default(),
            retention_at: None,
        }
    }

    /// Sets the number of partitions of `__consumer_offsets`. Call this before any partition is loaded.
    pub(crate) fn set_num_partitions(&mut self, partitions: i32) {
        self.config.offsets_topic_num_partitions = partitions;
    }

    /// The partition of `__consumer_offsets` that holds this group.
    pub fn partition_for(&self, group: &str) -> i32 {
        let partitions = u32::try_from(self.config.offsets_topic_num_partitions).unwrap_or(0);
        super::partition_for(group, partitions) as i32
    }

    /// Checks that this broker coordinates the group and has finished loading it.
    ///
    /// # Errors
    ///
    /// Returns NOT_COORDINATOR or COORDINATOR_LOAD_IN_PROGRESS.
    pub fn check_is_coordinator(&self, group: &str) -> Result<(), ErrorCode> {
        match self.led_partitions.get(&self.partition_for(group)) {
            None => Err(ErrorCode::NotCoordinator),
            Some(LoadState::Loading) => Err(ErrorCode::CoordinatorLoadInProgress),
            Some(LoadState::Active) => Ok(()),
        }
    }

    /// The groups that this broker coordinates.
    pub fn groups(&self) -> impl Iterator<Item = (&Rc<str>, &Group)> {
        self.groups.iter()
    }

    pub fn group(&self, group: &str) -> Option<&Group> {
        self.groups.get(group)
    }

    /// The group as DescribeGroups shows it, if this broker coordinates it.
    pub fn describe(&self, group: &str) -> Option<GroupDescription> {
        let default = self.config.consumer.as_ref().and_then(|config| config.assignors.first().copied());
        self.group(group).map(|group| group.describe(default))
    }

    fn groups_and_context<'a>(&'a mut self, now: Micros, out: &'a mut CoordinatorEffects) -> (&'a mut Groups, GroupContext<'a>) {
        let cx = GroupContext {
            now,
            config: &self.config,
            next_handle: &mut self.next_handle,
            next_append: &mut self.next_append,
            pending: &mut self.pending,
            transactions: &mut self.transactions,
            out,
        };
        (&mut self.groups, cx)
    }

    /// Marks `partition` as loading after this broker became its leader. Requests get COORDINATOR_LOAD_IN_PROGRESS until
    /// [`GroupCoordinator::load`].
    pub fn begin_load(&mut self, partition: i32) {
        self.led_partitions.insert(partition, LoadState::Loading);
    }

    /// Loads the groups of a partition from the records in its log, and restarts every member's session.
    pub fn load<'r>(&mut self, now: Micros, partition: i32, records: impl Iterator<Item = &'r Record>, out: &mut CoordinatorEffects) {
        self.groups.retain(|_, group| group.partition != partition);
        self.transactions.unload(partition);
        self.led_partitions.insert(partition, LoadState::Active);
        if self.retention_at.is_none() {
            self.schedule_retention(now, out);
        }
        let (groups, mut cx) = self.groups_and_context(now, out);
        for record in records {
            match record.coordinator.as_deref() {
                Some(CoordinatorRecord::Offset { group, partition: of, committed }) => {
                    apply_offset(groups, group, partition, of, committed.clone(), &mut cx);
                }
                Some(CoordinatorRecord::Group { group, metadata: Some(metadata) }) => {
                    if let GroupKind::Classic(group) = &mut get_or_create_group(groups, group, partition, &mut cx).kind {
                        group.restore(metadata, record.timestamp_ms, &mut cx);
                    }
                }
                Some(CoordinatorRecord::Group { group, metadata: None }) => replay_group_tombstone(groups, group),
                Some(CoordinatorRecord::ConsumerGroup { group, record: ConsumerGroupRecord::Epoch(None) }) => {
                    replay_group_tombstone(groups, group)
                }
                Some(CoordinatorRecord::ConsumerGroup { group, record }) => {
                    get_or_create_group(groups, group, partition, &mut cx).replay(record, &mut cx);
                }
                Some(CoordinatorRecord::PendingOffset { group, partition: of, committed, producer }) => {
                    get_or_create_group(groups, group, partition, &mut cx);
                    cx.transactions.add(partition, producer.id, group, of, committed.clone());
                }
                Some(CoordinatorRecord::EndMarker { producer_id, commit, .. }) => {
                    let committed = end_transaction(groups, partition, *producer_id, *commit, &mut cx);
                    cx.transactions.on_marker_loaded(partition, *producer_id, committed);
                }
                Some(CoordinatorRecord::Transaction { .. }) | None => {}
                // Share groups are loaded separately.
                Some(CoordinatorRecord::ShareGroup { .. } | CoordinatorRecord::ShareState { .. }) => {}
            }
        }
        for (_, group) in groups.iter_mut().filter(|(_, group)| group.partition == partition) {
            let group = match &mut group.kind {
                GroupKind::Classic(group) => group,
                GroupKind::Consumer(group) => {
                    group.restart_sessions(&mut cx);
                    continue;
                }
            };
            let ids: Vec<Rc<str>> = group.members.keys().cloned().collect();
            for id in &ids {
                group.restart_session(id, &mut cx);
            }
            if ids.len() > usize::try_from(cx.config.max_size).unwrap_or(0) {
                group.prepare_rebalance_or_complete_join(&mut cx);
            }
        }
    }

    /// Unloads the groups of a partition that this broker no longer leads. Waiting requests get NOT_COORDINATOR.
    pub fn resign(&mut self, partition: i32, out: &mut CoordinatorEffects) {
        self.led_partitions.remove(&partition);
        self.transactions.unload(partition);
        let error = ErrorCode::NotCoordinator;
        let mut kept = SortedMap::new();
        for (id, pending) in std::mem::take(&mut self.pending) {
            if pending.partition == partition {
                respond_with_error(&pending.purpose, error, out);
            } else {
                kept.insert(id, pending);
            }
        }
        self.pending = kept;
        for (_, group) in self.groups.iter_mut().filter(|(_, group)| group.partition == partition) {
            let GroupKind::Classic(group) = &mut group.kind else { continue };
            for (id, member) in &mut group.members {
                if let Some(ticket) = member.awaiting_join.take() {
                    out.answers.push((ticket, join_error(error, id)));
                }
                if let Some(ticket) = member.awaiting_sync.take() {
                    out.answers.push((ticket, sync_response(error, OpaqueBytes::default())));
                }
            }
        }
        self.groups.retain(|_, group| group.partition != partition);
    }

    /// Handles every request except FindCoordinator, which brokers answer from their metadata.
    pub fn on_request(
        &mut self,
        now: Micros,
        ticket: Ticket,
        request: &GroupRequest,
        image: &MetadataImage,
        rng: &mut Rng,
        out: &mut CoordinatorEffects,
    ) {
        let Some(id) = request.group() else {
            return out.answers.push((ticket, group_error_response(request, ErrorCode::InvalidRequest)));
        };
        let partition = self.partition_for(id);
        let invalid = Some(self.validate(id, request)).filter(|error| !error.is_none());
        if let Some(error) = invalid.or(self.check_is_coordinator(id).err()) {
            return out.answers.push((ticket, group_error_response(request, error)));
        }
        let (groups, mut cx) = self.groups_and_context(now, out);
        let cx = &mut cx;
        match request {
            GroupRequest::FindCoordinator { .. } => {}
            GroupRequest::ConsumerGroupHeartbeat(heartbeat) => {
                let group = match groups.get_mut(id) {
                    Some(group) => group,
                    None if heartbeat.epoch == 0 => get_or_create_group(groups, id, partition, cx),
                    None => return cx.respond(ticket, group_error_response(request, ErrorCode::GroupIdNotFound)),
                };
                group.on_consumer_heartbeat(ticket, heartbeat, image, cx);
            }
            GroupRequest::JoinGroup(join) => {
                let is_new = !groups.contains_key(id);
                let is_replaced = groups.get(id).and_then(|group| group.as_consumer_group()).is_some_and(|group| group.members.is_empty());
                if (is_new || is_replaced) && !join.member_id.is_empty() {
                    return cx.respond(ticket, join_error(ErrorCode::UnknownMemberId, &join.member_id));
                }
                let group = get_or_create_group(groups, id, partition, cx);
                group.delete_empty_consumer_group(cx);
                match &mut group.kind {
                    GroupKind::Consumer(group) => group.join(ticket, join, image, rng, cx),
                    GroupKind::Classic(group) => {
                        group.join(ticket, join, rng, cx);
                        if is_new {
                            let metadata = ClassicGroup::new(id, 0, partition).to_metadata(|_, _| OpaqueBytes::default());
                            group.store(metadata, AppendPurpose::NewGroup, cx);
                        }
                    }
                }
            }
            GroupRequest::SyncGroup { .. } => match groups.get_mut(id).map(|group| &mut group.kind) {
                Some(GroupKind::Consumer(group)) => {
                    let response = match group.sync(request, cx) {
                        Ok(assignment) => sync_response(ErrorCode::None, assignment),
                        Err(error) => sync_response(error, OpaqueBytes::default()),
                    };
                    cx.respond(ticket, response);
                }
                Some(GroupKind::Classic(group)) => group.sync(ticket, request, cx),
                None => cx.respond(ticket, group_error_response(request, ErrorCode::UnknownMemberId)),
            },
            GroupRequest::Heartbeat { generation, member_id, instance_id, .. } => {
                let error = match groups.get_mut(id).map(|group| &mut group.kind) {
                    Some(GroupKind::Consumer(group)) => group.classic_heartbeat(*generation, member_id, instance_id.as_deref(), cx),
                    Some(GroupKind::Classic(group)) => group.heartbeat(*generation, member_id, instance_id.as_deref(), cx),
                    None => ErrorCode::UnknownMemberId,
                };
                cx.respond(ticket, GroupResponse::Heartbeat { error });
            }
            GroupRequest::LeaveGroup { members, .. } => match groups.get_mut(id) {
                Some(group) => group.leave(ticket, members, cx),
                None => cx.respond(ticket, group_error_response(request, ErrorCode::UnknownMemberId)),
            },
            GroupRequest::OffsetCommit { .. } | GroupRequest::TxnOffsetCommit { .. } => {
                commit(groups, ticket, id, partition, request, image, cx)
            }
            GroupRequest::OffsetFetch { member, require_stable, partitions, .. } => {
                let group = groups.get(id);
                let error =
                    group.and_then(Group::as_consumer_group).map_or(ErrorCode::None, |group| group.validate_offset_fetch(member.as_ref()));
                if !error.is_none() {
                    return cx.respond(ticket, group_error_response(request, error));
                }
                let known = group.map(|group| &group.offsets);
                let committed = |partition: &TopicPartition| {
                    // Consumers wait for offsets that an open transaction may still change (KIP-447).
                    let is_unstable = *require_stable && cx.transactions.has_pending(id, Some(partition));
                    let committed = known.and_then(|offsets| offsets.get(partition)).cloned();
                    (partition.clone(), if is_unstable { Err(ErrorCode::UnstableOffsetCommit) } else { Ok(committed) })
                };
                let offsets = match partitions {
                    Some(partitions) => partitions.iter().map(committed).collect(),
                    None => known.into_iter().flat_map(|offsets| offsets.keys()).map(committed).collect(),
                };
                cx.respond(ticket, GroupResponse::OffsetFetch { error: ErrorCode::None, offsets });
            }
            GroupRequest::OffsetDelete { partitions, .. } => delete_offsets(groups, ticket, id, partitions, cx),
            GroupRequest::DeleteGroup { .. } => match groups.get(id).map(Group::state) {
                None => cx.respond(ticket, group_error_response(request, ErrorCode::GroupIdNotFound)),
                Some(GroupState::Empty) => delete_group(groups, ticket, id, cx),
                Some(_) => cx.respond(ticket, group_error_response(request, ErrorCode::NonEmptyGroup)),
            },
        }
    }

    /// Checks the fields of a request that do not depend on the state of the group.
    pub(crate) fn validate(&self, group: &str, request: &GroupRequest) -> ErrorCode {
        match request {
            // A group that only has committed offsets may have an empty id.
            GroupRequest::OffsetCommit { .. } | GroupRequest::OffsetFetch { .. } | GroupRequest::DeleteGroup { .. } => ErrorCode::None,
            GroupRequest::ConsumerGroupHeartbeat(heartbeat) => match &self.config.consumer {
                None => ErrorCode::UnsupportedVersion,
                Some(_) if !has_required_fields(heartbeat) => ErrorCode::InvalidRequest,
                Some(config) => {
                    let is_known = |name: &Rc<str>| config.assignors.iter().any(|assignor| assignor.name() == &**name);
                    if heartbeat.assignor.as_ref().is_none_or(is_known) { ErrorCode::None } else { ErrorCode::UnsupportedAssignor }
                }
            },
            _ if group.is_empty() => ErrorCode::InvalidGroupId,
            GroupRequest::JoinGroup(join)
                if !(self.config.min_session_timeout_ms..=self.config.max_session_timeout_ms).contains(&join.session_timeout_ms) =>
            {
                ErrorCode::InvalidSessionTimeout
            }
            _ => ErrorCode::None,
        }
    }

    /// Completes a write once the high watermark has passed it. Applies its records and responds to the waiting requests.
    pub fn append_done(&mut self, now: Micros, id: AppendId, out: &mut CoordinatorEffects) {
        let Some(PendingAppend { partition, group: name, purpose }) = self.pending.remove(&id) else { return };
        let (groups, mut cx) = self.groups_and_context(now, out);
        match purpose {
            AppendPurpose::NewGroup | AppendPurpose::Emptied | AppendPurpose::Deleted(None) => {}
            AppendPurpose::Deleted(Some((ticket, _))) => {
                cx.emit_fact(Fact::GroupDeleted { group: name.clone() });
                cx.respond(ticket, GroupResponse::DeleteGroup { error: ErrorCode::None });
            }
            AppendPurpose::DeletedOffsets { ticket, response, offsets } => {
                for of in &offsets {
                    apply_offset(groups, &name, partition, of, None, &mut cx);
                }
                cx.respond(ticket, response);
            }
            AppendPurpose::ConsumerGroup { answer, .. } => {
                if let Some((ticket, response)) = answer {
                    cx.respond(ticket, response);
                }
            }
            AppendPurpose::Assignment { generation, by_member } => {
                if let Some(GroupKind::Classic(group)) = groups.get_mut(&name).map(|group| &mut group.kind) {
                    group.on_assignment_written(generation, &by_member, &mut cx);
                }
            }
            AppendPurpose::StaticRejoin { ticket, old, new, can_skip, .. } => match groups.get_mut(&name).map(|group| &mut group.kind) {
                Some(GroupKind::Classic(group)) => group.on_static_rejoin_written(ticket, &old, &new, can_skip, &mut cx),
                _ => cx.respond(ticket, join_error(ErrorCode::UnknownMemberId, &new)),
            },
            AppendPurpose::PendingOffsets { answer, producer, offsets } => {
                get_or_create_group(groups, &name, partition, &mut cx);
                for (of, committed) in &offsets {
                    cx.transactions.add(partition, producer.id, &name, of, committed.clone());
                }
                if let Some(answer) = answer {
                    cx.respond(answer.ticket, answer.response(offsets.into_iter().map(|(of, _)| of), ErrorCode::None));
                }
            }
            AppendPurpose::EndTransaction { producer_id, commit } => {
                let loaded = cx.transactions.take_loaded_commit(partition, producer_id);
                let committed = end_transaction(groups, partition, producer_id, commit, &mut cx);
                // A marker is repeated if the previous coordinator did not confirm it. That one may not have reported the commit either.
                for (group, offsets) in if commit && committed.is_empty() { loaded } else { committed } {
                    cx.emit_fact(Fact::OffsetsCommitted { group, offsets, producer_id: Some(producer_id) });
                }
            }
            AppendPurpose::Offsets { answer, offsets } => {
                for (of, committed) in &offsets {
                    apply_offset(groups, &name, partition, of, committed.clone(), &mut cx);
                }
                let removed: Vec<_> = offsets.iter().filter(|(_, committed)| committed.is_none()).map(|(of, _)| of.clone()).collect();
                if !removed.is_empty() {
                    cx.emit_fact(Fact::OffsetsRemoved { group: name.clone(), partitions: removed });
                }
                let committed: Vec<_> = offsets.iter().filter_map(|(of, c)| Some((of.clone(), c.as_ref()?.offset))).collect();
                if !committed.is_empty() {
                    cx.emit_fact(Fact::OffsetsCommitted { group: name, offsets: committed, producer_id: None });
                }
                if let Some(answer) = answer {
                    cx.respond(answer.ticket, answer.response(offsets.into_iter().map(|(of, _)| of), ErrorCode::None));
                }
            }
        }
    }

    /// Handles a write that failed or was not committed in time (REQUEST_TIMED_OUT). A write that timed out is still in the log, so
    /// `append_done` may follow and make its offsets visible.
    pub fn append_failed(&mut self, now: Micros, id: AppendId, error: ErrorCode, out: &mut CoordinatorEffects) {
        let Some(pending) = self.pending.remove(&id) else { return };
        let answer = coordinator_error(error);
        respond_with_error(&pending.purpose, answer, out);
        let timed_out = error == ErrorCode::RequestTimedOut;
        let PendingAppend { partition, group: name, purpose } = pending;
        if timed_out && let Some(purpose) = purpose.after_timeout() {
            self.pending.insert(id, PendingAppend { partition, group: name, purpose });
            return;
        }
        let (groups, mut cx) = self.groups_and_context(now, out);
        if let AppendPurpose::Deleted(Some((_, former))) = purpose {
            groups.entry(name).or_insert(*former);
            return;
        }
        let Some(group) = groups.get_mut(&name) else { return };
        match (purpose, &mut group.kind) {
            (AppendPurpose::ConsumerGroup { former: Some(former), .. }, kind) if !timed_out => *kind = *former,
            (AppendPurpose::Assignment { generation, .. }, GroupKind::Classic(group)) => {
                group.on_assignment_write_failed(generation, answer, &mut cx)
            }
            (AppendPurpose::StaticRejoin { instance, old, new, former, .. }, GroupKind::Classic(group)) => {
                group.on_static_rejoin_failed(&instance, &old, &new, &former, &mut cx);
            }
            (AppendPurpose::NewGroup, GroupKind::Classic(classic))
                if !timed_out && classic.members.is_empty() && group.offsets.is_empty() =>
            {
                groups.remove(&name);
            }
            _ => {}
        }
    }

    pub fn on_timer(&mut self, now: Micros, timer: GroupTimer, out: &mut CoordinatorEffects) {
        if timer == GroupTimer::OffsetRetention {
            if self.retention_at.is_some_and(|at| at <= now) {
                self.expire_offsets(now, out);
                self.schedule_retention(now, out);
            }
            return;
        }
        let (groups, mut cx) = self.groups_and_context(now, out);
        let handle = migration::group_of(timer);
        let Some((_, group)) = groups.iter_mut().find(|(_, group)| Some(group.handle) == handle) else { return };
        group.on_timer(timer, &mut cx);
    }

    /// Lets the sessions of the members with these client ids expire now, in all groups.
    pub(crate) fn expire_sessions(&mut self, now: Micros, is_meant: &impl Fn(&str) -> bool, out: &mut CoordinatorEffects) {
        let (groups, mut cx) = self.groups_and_context(now, out);
        groups.iter_mut().for_each(|(_, group)| group.expire_sessions(is_meant, &mut cx));
    }

    /// Removes the offsets that were committed for a deleted topic (OffsetMetadataManager.onPartitionsDeleted).
    pub(crate) fn on_topic_deleted(&mut self, now: Micros, topic: &str, out: &mut CoordinatorEffects) {
        // The coordinator before 4.0, which has no consumer protocol, also drops the groups (GroupMetadataManager.cleanupGroupMetadata).
        self.remove_offsets(now, self.config.consumer.is_none(), out, |_, _, of, _| *of.topic == *topic);
    }

    fn schedule_retention(&mut self, now: Micros, out: &mut CoordinatorEffects) {
        let at = now.saturating_add(self.config.offsets_retention_check_interval_ms.max(1).saturating_mul(MILLISECOND));
        self.retention_at = Some(at);
        out.wakes.push((at, GroupTimer::OffsetRetention));
    }

    /// Removes offsets that have been unused for `offsets.retention.minutes`, and then groups that have neither members nor offsets
    /// (OffsetMetadataManager.cleanupExpiredOffsets).
    fn expire_offsets(&mut self, now: Micros, out: &mut CoordinatorEffects) {
        self.remove_offsets(now, true, out, |cx, (name, group), of, committed| {
            let retention_ms = cx.config.offsets_retention_minutes.max(0).saturating_mul(60_000);
            group.has_expired(of, committed, cx.now_ms(), retention_ms) && !cx.transactions.has_pending(name, Some(of))
        });
    }

    /// Removes the selected offsets. If `deletes_groups`, also removes the groups that then have neither members nor offsets.
    fn remove_offsets(
        &mut self,
        now: Micros,
        deletes_groups: bool,
        out: &mut CoordinatorEffects,
        is_selected: impl Fn(&GroupContext, (&Rc<str>, &Group), &TopicPartition, &CommittedOffset) -> bool,
    ) {
        let (groups, mut cx) = self.groups_and_context(now, out);
        let mut deleted = Vec::new();
        for (name, group) in groups.iter() {
            let selected = group.offsets.iter().filter(|(of, committed)| is_selected(&cx, (name, group), of, committed));
            let tombstones: Vec<_> = selected.map(|(of, _)| (of.clone(), None)).collect();
            let all = tombstones.len() == group.offsets.len();
            if deletes_groups && all && group.state() == GroupState::Empty && !cx.transactions.has_pending(name, None) {
                deleted.push(name.clone());
            }
            append_offsets(name, group.partition, tombstones, None, &mut cx);
        }
        for name in deleted {
            if let Some(group) = groups.remove(&name) {
                append_group_tombstones(&name, Vec::new(), &group, None, &mut cx);
            }
        }
    }
}

impl ClassicGroup {
    /// Whether an OffsetCommit is valid (ClassicGroup.validateOffsetCommit).
    fn validate_commit(
        &mut self,
        generation: i32,
        member_id: &str,
        instance_id: Option<&str>,
        transactional: bool,
        cx: &mut GroupContext,
    ) -> ErrorCode {
        if self.state == GroupState::Dead {
            return ErrorCode::CoordinatorNotAvailable;
        }
        if generation < 0 && self.state == GroupState::Empty {
            return ErrorCode::None;
        }
        if generation < 0 && member_id.is_empty() && instance_id.is_none() {
            return if transactional { ErrorCode::None } else { ErrorCode::UnknownMemberId };
        }
        let error = self.validate_member(member_id, instance_id);
        if !error.is_none() {
            return error;
        }
        if generation != self.generation {
            return ErrorCode::IllegalGeneration;
        }
        if transactional {
            return ErrorCode::None;
        }
        if self.state == GroupState::CompletingRebalance {
            return ErrorCode::RebalanceInProgress;
        }
        self.restart_session(member_id, cx);
        ErrorCode::None
    }
}

fn get_or_create_group<'a>(groups: &'a mut Groups, id: &Rc<str>, partition: i32, cx: &mut GroupContext) -> &'a mut Group {
    groups.entry(id.clone()).or_insert_with(|| Group::new(id, cx.allocate_handle(), partition))
}

/// Replays a group tombstone, written on deletion or on a protocol change. Committed offsets are kept, because they have their own
/// tombstones.
fn replay_group_tombstone(groups: &mut Groups, id: &Rc<str>) {
    let Some(group) = groups.get_mut(id) else { return };
    if group.offsets.is_empty() {
        groups.remove(id);
    } else {
        group.kind = GroupKind::Classic(ClassicGroup::new(id, group.handle, group.partition));
    }
}

fn apply_offset(
    groups: &mut Groups,
    group: &Rc<str>,
    partition: i32,
    of: &TopicPartition,
    committed: Option<CommittedOffset>,
    cx: &mut GroupContext,
) {
    cx.transactions.on_offset_written(group, of, committed.is_none());
    match committed {
        Some(committed) => {
            get_or_create_group(groups, group, partition, cx).offsets.insert(of.clone(), committed);
        }
        None => {
            if let Some(group) = groups.get_mut(group) {
                group.offsets.remove(of);
            }
        }
    }
}

/// Handles OffsetCommit and TxnOffsetCommit.
fn commit(
    groups: &mut Groups,
    ticket: Ticket,
    id: &Rc<str>,
    partition: i32,
    request: &GroupRequest,
    image: &MetadataImage,
    cx: &mut GroupContext,
) {
    let (generation, member_id, instance_id, offsets, producer, retention_ms) = match request {
        GroupRequest::OffsetCommit { generation, member_id, instance_id, offsets, retention_ms, .. } => {
            (*generation, member_id, instance_id, offsets, None, *retention_ms)
        }
        GroupRequest::TxnOffsetCommit { generation, member_id, instance_id, offsets, producer, .. } => {
            (*generation, member_id, instance_id, offsets, Some(*producer), None)
        }
        _ => return,
    };
    let is_known = |of: &TopicPartition| image.partition(of).is_some();
    let error = match groups.get_mut(id).map(|group| &mut group.kind) {
        Some(GroupKind::Consumer(group)) => {
            let partitions: Vec<_> = offsets.iter().map(|(of, _)| of).filter(|of| is_known(of)).collect();
            // A transactional commit may omit the member.
            let is_anonymous = producer.is_some() && member_id.is_empty() && instance_id.is_none();
            group.validate_commit(generation, member_id, is_anonymous, &partitions, cx)
        }
        Some(GroupKind::Classic(group)) => group.validate_commit(generation, member_id, instance_id.as_deref(), producer.is_some(), cx),
        // The commit comes from a consumer with manually assigned partitions, or from an admin client.
        None if generation < 0 => ErrorCode::None,
        None => ErrorCode::IllegalGeneration,
    };
    let (timestamp_ms, max_metadata) = (cx.now_ms(), cx.config.offset_metadata_max_bytes);
    let (mut refused, mut committed) = (Vec::new(), Vec::with_capacity(offsets.len()));
    for (of, OffsetAndMetadata { offset, leader_epoch, metadata }) in offsets {
        if !is_known(of) {
            // Reject offsets for unknown partitions, as `KafkaApis.handleOffsetCommitRequest` does.
            refused.push((of.clone(), ErrorCode::UnknownTopicOrPartition));
        } else if !error.is_none() {
            refused.push((of.clone(), error));
        } else if metadata.as_ref().is_some_and(|metadata| metadata.len() > max_metadata) {
            refused.push((of.clone(), ErrorCode::OffsetMetadataTooLarge));
        } else {
            let (metadata, expires_at_ms) = (metadata.clone(), retention_ms.map(|retention_ms| timestamp_ms.saturating_add(retention_ms)));
            let offset = CommittedOffset { offset: *offset, leader_epoch: *leader_epoch, metadata, timestamp_ms, expires_at_ms };
            committed.push((of.clone(), offset));
        }
    }
    let answer = PendingCommitResponse { ticket, rejected: refused };
    if committed.is_empty() {
        return cx.respond(ticket, answer.response(std::iter::empty(), ErrorCode::None));
    }
    let Some(producer) = producer else {
        return append_offsets(
            id,
            partition,
            committed.into_iter().map(|(of, committed)| (of, Some(committed))).collect(),
            Some(answer),
            cx,
        );
    };
    let record = |(of, committed): &(TopicPartition, CommittedOffset)| CoordinatorRecord::PendingOffset {
        group: id.clone(),
        partition: of.clone(),
        committed: committed.clone(),
        producer,
    };
    let records = committed.iter().map(record).collect();
    cx.append(partition, id, records, AppendPurpose::PendingOffsets { answer: Some(answer), producer, offsets: committed });
}

/// Handles OffsetDelete. Offsets of topics that members subscribe to are not deleted (OffsetMetadataManager.deleteOffsets).
fn delete_offsets(groups: &mut Groups, ticket: Ticket, id: &Rc<str>, partitions: &[TopicPartition], cx: &mut GroupContext) {
    let refuse = |error, cx: &mut GroupContext| cx.respond(ticket, GroupResponse::OffsetDelete { error, partitions: Vec::new() });
    let Some(group) = groups.get(id) else { return refuse(ErrorCode::GroupIdNotFound, cx) };
    if group.as_classic_group().is_some_and(|classic| classic.state != GroupState::Empty && !classic.is_consumer_group()) {
        return refuse(ErrorCode::NonEmptyGroup, cx);
    }
    let result = |of: &TopicPartition| {
        let error = if group.is_subscribed_to(&of.topic) { ErrorCode::GroupSubscribedToTopic } else { ErrorCode::None };
        (of.clone(), error)
    };
    let results: Vec<_> = partitions.iter().map(result).collect();
    let is_there = |of: &TopicPartition| group.offsets.contains_key(of) || cx.transactions.has_pending(id, Some(of));
    let offsets: Vec<_> = results.iter().filter(|(of, error)| error.is_none() && is_there(of)).map(|(of, _)| of.clone()).collect();
    let response = GroupResponse::OffsetDelete { error: ErrorCode::None, partitions: results };
    if offsets.is_empty() {
        return cx.respond(ticket, response);
    }
    let records = offsets.iter().map(|of| tombstone(id, of)).collect();
    cx.append(group.partition, id, records, AppendPurpose::DeletedOffsets { ticket, response, offsets });
}

fn tombstone(group: &Rc<str>, of: &TopicPartition) -> CoordinatorRecord {
    CoordinatorRecord::Offset { group: group.clone(), partition: of.clone(), committed: None }
}

/// Handles DeleteGroups for a group without members.
fn delete_group(groups: &mut Groups, ticket: Ticket, id: &Rc<str>, cx: &mut GroupContext) {
    let Some(group) = groups.remove(id) else { return };
    let mut offsets = cx.transactions.remove_group(id);
    offsets.extend(group.offsets.keys().cloned());
    let records = offsets.iter().map(|of| tombstone(id, of)).collect();
    append_group_tombstones(id, records, &group, Some((ticket, Box::new(group.clone()))), cx);
}

/// Writes the tombstones that delete a group. `records` holds the tombstones of its offsets, which are written first. `asked` holds the
/// DeleteGroups request to respond to, if any.
fn append_group_tombstones(
    name: &Rc<str>,
    mut records: Vec<CoordinatorRecord>,
    group: &Group,
    asked: Option<(Ticket, Box<Group>)>,
    cx: &mut GroupContext,
) {
    let classic = || vec![CoordinatorRecord::Group { group: name.clone(), metadata: None }];
    records.extend(group.as_consumer_group().map_or_else(classic, ConsumerGroup::tombstones));
    cx.append(group.partition, name, records, AppendPurpose::Deleted(asked));
}

/// Applies the pending offsets of a committed transaction, or discards those of an aborted one. Returns the applied offsets.
fn end_transaction(groups: &mut Groups, partition: i32, producer_id: i64, commit: bool, cx: &mut GroupContext) -> OffsetsByGroup {
    let mut by_group = OffsetsByGroup::new();
    for pending in cx.transactions.end(partition, producer_id) {
        if commit {
            by_group.entry(pending.group.clone()).or_default().push((pending.partition.clone(), pending.committed.offset));
            get_or_create_group(groups, &pending.group, partition, cx).offsets.insert(pending.partition, pending.committed);
        }
    }
    by_group
}

fn append_offsets(
    group: &Rc<str>,
    partition: i32,
    offsets: Vec<(TopicPartition, Option<CommittedOffset>)>,
    answer: Option<PendingCommitResponse>,
    cx: &mut GroupContext,
) {
    if offsets.is_empty() {
        return;
    }
    let record = |(of, committed): &(TopicPartition, Option<CommittedOffset>)| CoordinatorRecord::Offset {
        group: group.clone(),
        partition: of.clone(),
        committed: committed.clone(),
    };
    let records = offsets.iter().map(record).collect();
    cx.append(partition, group, records, AppendPurpose::Offsets { answer, offsets });
}

fn respond_with_error(purpose: &AppendPurpose, error: ErrorCode, out: &mut CoordinatorEffects) {
    match purpose {
        // The response has an empty member id, so the member repeats its original request.
        AppendPurpose::StaticRejoin { ticket, .. } => out.answers.push((*ticket, join_error(error, &"".into()))),
        AppendPurpose::Offsets { answer: Some(answer), offsets } => {
            out.answers.push((answer.ticket, answer.response(offsets.iter().map(|(of, _)| of.clone()), error)));
        }
        AppendPurpose::PendingOffsets { answer: Some(answer), offsets, .. } => {
            out.answers.push((answer.ticket, answer.response(offsets.iter().map(|(of, _)| of.clone()), error)));
        }
        AppendPurpose::ConsumerGroup { answer: Some((ticket, response)), .. } | AppendPurpose::DeletedOffsets { ticket, response, .. } => {
            out.answers.push((*ticket, response.with_error(error)));
        }
        AppendPurpose::Deleted(Some((ticket, _))) => out.answers.push((*ticket, GroupResponse::DeleteGroup { error })),
        _ => {}
    }
}

/// The error that clients see after a failed write (CoordinatorOperationExceptionHelper).
pub(crate) fn coordinator_error(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::UnknownTopicOrPartition
        | ErrorCode::NotEnoughReplicas
        | ErrorCode::NotEnoughReplicasAfterAppend
        | ErrorCode::RequestTimedOut => ErrorCode::CoordinatorNotAvailable,
        ErrorCode::NotLeaderOrFollower | ErrorCode::KafkaStorageError => ErrorCode::NotCoordinator,
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => ErrorCode::UnknownServerError,
        other => other,
    }
}

/// Whether a heartbeat has all fields that its member epoch requires
/// (GroupCoordinatorService.throwIfConsumerGroupHeartbeatRequestIsInvalid).
fn has_required_fields(heartbeat: &ConsumerGroupHeartbeat) -> bool {
    let is_named = !heartbeat.group.is_empty() && !heartbeat.member_id.is_empty() && heartbeat.instance_id.as_deref() != Some("");
    is_named
        && match heartbeat.epoch {
            JOIN_GROUP_MEMBER_EPOCH => {
                heartbeat.rebalance_timeout_ms.is_some()
                    && (heartbeat.topics.is_some() || heartbeat.regex.is_some())
                    && heartbeat.owned.as_ref().is_some_and(|owned| owned.is_empty())
            }
            LEAVE_GROUP_STATIC_MEMBER_EPOCH => heartbeat.instance_id.is_some(),
            epoch => epoch > LEAVE_GROUP_STATIC_MEMBER_EPOCH,
        }
}

/// Builds the error response for a request.
pub(crate) fn group_error_response(request: &GroupRequest, error: ErrorCode) -> GroupResponse {
    match request {
        GroupRequest::FindCoordinator { .. } => GroupResponse::FindCoordinator { error, broker: -1 },
        GroupRequest::JoinGroup(join) => join_error(error, &join.member_id),
        GroupRequest::SyncGroup { .. } => sync_response(error, OpaqueBytes::default()),
        GroupRequest::Heartbeat { .. } => GroupResponse::Heartbeat { error },
        GroupRequest::ConsumerGroupHeartbeat(_) => heartbeat_error(error),
        GroupRequest::LeaveGroup { .. } => GroupResponse::LeaveGroup { error, members: Vec::new() },
        GroupRequest::OffsetCommit { offsets, .. } | GroupRequest::TxnOffsetCommit { offsets, .. } => {
            GroupResponse::OffsetCommit(offsets.iter().map(|(partition, _)| (partition.clone(), error)).collect())
        }
        GroupRequest::OffsetFetch { .. } => GroupResponse::OffsetFetch { error, offsets: Vec::new() },
        GroupRequest::OffsetDelete { .. } => GroupResponse::OffsetDelete { error, partitions: Vec::new() },
        GroupRequest::DeleteGroup { .. } => GroupResponse::DeleteGroup { error },
    }
}
