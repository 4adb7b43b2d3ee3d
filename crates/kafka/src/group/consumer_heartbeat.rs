//! Handles ConsumerGroupHeartbeat, the single request with which a consumer protocol member joins, reports its state, acknowledges
//! assignments and leaves (GroupMetadataManager.consumerGroupHeartbeat).

use super::assignor::ServerAssignor;
use super::classic_group::ClassicGroup;
use super::config::ConsumerGroupConfig;
use super::consumer_group::{ConsumerGroup, ConsumerMember, LEAVE_GROUP_STATIC_MEMBER_EPOCH};
use super::effects::{AppendPurpose, GroupContext};
use super::kind::GroupKind;
use super::reconciliation::Reconciliation;
use super::state::GroupState;
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::metadata::{ConfigResource, MetadataImage};
use crate::protocol::group::{ConsumerGroupHeartbeat, GroupResponse};
use crate::record::coordinator::{
    ConsumerGroupRecord, CoordinatorRecord, CurrentAssignment, MemberMetadata, OwnedPartitions, ReconciliationState,
};
use crate::record::{Topic, TopicPartition};
use crate::sim::network::Ticket;
use crate::sim::{MILLISECOND, Micros};
use crate::timer::GroupTimer;
use std::rc::Rc;

/// The member epoch of a member that joins.
pub(super) const JOIN_GROUP_MEMBER_EPOCH: i32 = 0;
/// The member epoch of a member that leaves.
const LEAVE_GROUP_MEMBER_EPOCH: i32 = -1;
/// A group's patterns are resolved at most this often (GroupMetadataManager.REGEX_BATCH_REFRESH_MIN_INTERVAL_MS).
const MIN_REGEX_REFRESH_INTERVAL_MS: i64 = 10_000;

/// The response to a failed heartbeat.
pub(super) fn heartbeat_error(error: ErrorCode) -> GroupResponse {
    GroupResponse::ConsumerGroupHeartbeat { error, epoch: -1, heartbeat_interval_ms: 0, assignment: None }
}

/// The records that one request writes for a group, and the group's state before the request.
pub(super) struct GroupChange {
    pub(super) records: Vec<CoordinatorRecord>,
    /// The group as it was before the change. It is restored if the records can't be written.
    former: Option<Box<GroupKind>>,
    state: GroupState,
    target_epoch: i32,
}

impl GroupChange {
    pub(super) fn new(state: GroupState, target_epoch: i32) -> GroupChange {
        GroupChange { records: Vec::new(), former: None, state, target_epoch }
    }

    /// Saves a copy of the group for rollback, unless one is already saved.
    pub(super) fn save_for_rollback(&mut self, group: impl FnOnce() -> GroupKind) {
        self.former.get_or_insert_with(|| Box::new(group()));
    }

    /// Appends the records and responds once they are committed. Responds immediately if there are no records.
    pub(super) fn write(self, partition: i32, group: &Rc<str>, answer: DeferredResponse, cx: &mut GroupContext) {
        if !self.records.is_empty() {
            cx.append(partition, group, self.records, AppendPurpose::ConsumerGroup { answer, former: self.former });
        } else if let Some((ticket, response)) = answer {
            cx.respond(ticket, response);
        }
    }
}

/// The response to send when a change is committed, if a request is waiting for it.
pub(super) type DeferredResponse = Option<(Ticket, GroupResponse)>;

impl ConsumerGroup {
    pub(super) fn begin_change(&self) -> GroupChange {
        GroupChange::new(self.state(), self.target_epoch)
    }

    /// Applies a record to the group and adds it to `change`, for [`ConsumerGroup::end_change`] to write.
    pub(super) fn stage_record(&mut self, record: ConsumerGroupRecord, change: &mut GroupChange, cx: &mut GroupContext) {
        change.save_for_rollback(|| GroupKind::Consumer(self.clone()));
        self.apply(&record, cx);
        change.records.push(CoordinatorRecord::ConsumerGroup { group: self.id.clone(), record });
    }

    /// Emits the facts for a change, appends its records, and responds once they are committed.
    pub(super) fn end_change(&mut self, change: GroupChange, answer: DeferredResponse, cx: &mut GroupContext) {
        self.emit_state_facts(&change, cx);
        change.write(self.partition, &self.id, answer, cx);
    }

    fn emit_state_facts(&self, change: &GroupChange, cx: &mut GroupContext) {
        let (group, state) = (self.id.clone(), self.state());
        let is_new = (state, self.target_epoch) != (change.state, change.target_epoch);
        match state {
            GroupState::Stable if is_new => cx.emit_fact(Fact::GroupStable {
                group,
                generation: self.target_epoch,
                protocol: self.assignor_name(cx.default_assignor()),
                members: self.members.len() as i32,
            }),
            GroupState::Empty if is_new => cx.emit_fact(Fact::GroupEmpty { group }),
            GroupState::Assigning | GroupState::Reconciling if matches!(change.state, GroupState::Stable | GroupState::Empty) => {
                cx.emit_fact(Fact::RebalanceStarted { group, generation: self.epoch });
            }
            _ => {}
        }
    }

    /// Handles a heartbeat from a member that is joining or staying in the group.
    pub(super) fn heartbeat(
        &mut self,
        ticket: Ticket,
        heartbeat: &ConsumerGroupHeartbeat,
        mut change: GroupChange,
        config: ConsumerGroupConfig,
        image: &MetadataImage,
        cx: &mut GroupContext,
    ) {
        let config = with_group_overrides(config, &self.id, image);
        let id = &heartbeat.member_id;
        if let Err(error) = self.admit(heartbeat, &config, &mut change, cx) {
            return cx.respond(ticket, heartbeat_error(error));
        }
        let former = self.members.get(id).map(|member| member.current.assigned.clone()).unwrap_or_default();
        let known = self.members.get(id).map(|member| &*member.metadata);
        let metadata = MemberMetadata {
            client_id: heartbeat.client_id.clone(),
            // franz-go omits the instance id when it has not changed.
            instance_id: heartbeat.instance_id.clone().or(known.and_then(|m| m.instance_id.clone())),
            rack: heartbeat.rack.clone().or(known.and_then(|m| m.rack.clone())),
            rebalance_timeout_ms: heartbeat.rebalance_timeout_ms.or(known.map(|m| m.rebalance_timeout_ms)).unwrap_or(-1),
            topics: heartbeat.topics.clone().or(known.map(|m| m.topics.clone())).unwrap_or_default(),
            regex: heartbeat.regex.clone().or(known.and_then(|m| m.regex.clone())).filter(|regex| !regex.is_empty()),
            assignor: heartbeat.assignor.clone().or(known.and_then(|m| m.assignor.clone())),
            classic: None,
        };
        self.update_member(id, metadata, heartbeat.owned.as_deref(), &config, image, &mut change, cx);
        self.restart_session(id, &config, cx);
        let Some(member) = self.members.get(id) else { return };
        let is_full = heartbeat.rebalance_timeout_ms.is_some()
            && (heartbeat.topics.is_some() || heartbeat.regex.is_some())
            && heartbeat.owned.is_some();
        let wants_all = heartbeat.epoch == JOIN_GROUP_MEMBER_EPOCH || is_full || member.current.assigned != former;
        let response = GroupResponse::ConsumerGroupHeartbeat {
            error: ErrorCode::None,
            epoch: member.current.epoch,
            heartbeat_interval_ms: config.heartbeat_interval_ms,
            assignment: wants_all.then(|| member.current.assigned.keys().cloned().collect()),
        };
        self.resolve_regexes(&heartbeat.matches, image, &mut change, cx);
        self.end_change(change, Some((ticket, response)), cx);
    }

    /// Stores the topics that match the group's patterns, and starts a new group epoch if they have changed. Kafka does this in the
    /// background, so it takes effect with the next heartbeat (GroupMetadataManager.handleRegularExpressionsResult).
    fn resolve_regexes(
        &mut self,
        matches: &[(Rc<str>, Vec<Topic>)],
        image: &MetadataImage,
        change: &mut GroupChange,
        cx: &mut GroupContext,
    ) {
        let now_ms = cx.now_ms();
        if matches.is_empty() || self.regexes.values().any(|(_, at_ms)| now_ms <= at_ms + MIN_REGEX_REFRESH_INTERVAL_MS) {
            return;
        }
        let mut has_changed = false;
        for (regex, topics) in matches {
            if self.is_subscribed_to_regex(regex) {
                has_changed |= self.topics_matching(regex).unwrap_or_default() != topics;
                self.stage_record(ConsumerGroupRecord::Regex(regex.clone(), Some((topics.clone(), now_ms))), change, cx);
            }
        }
        if has_changed {
            self.stage_record(ConsumerGroupRecord::Epoch(Some((self.epoch + 1, self.subscribed_topics(image)))), change, cx);
        }
    }

    fn is_subscribed_to_regex(&self, regex: &Rc<str>) -> bool {
        self.members.values().any(|member| member.metadata.regex.as_ref() == Some(regex))
    }

    fn delete_unused_regexes(&mut self, change: &mut GroupChange, cx: &mut GroupContext) {
        let unused: Vec<_> = self.regexes.keys().filter(|regex| !self.is_subscribed_to_regex(regex)).cloned().collect();
        for regex in unused {
            self.stage_record(ConsumerGroupRecord::Regex(regex, None), change, cx);
        }
    }

    /// Validates the member id and epoch of a heartbeat. A returning static member replaces the previous member with its instance id.
    fn admit(
        &mut self,
        heartbeat: &ConsumerGroupHeartbeat,
        config: &ConsumerGroupConfig,
        change: &mut GroupChange,
        cx: &mut GroupContext,
    ) -> Result<(), ErrorCode> {
        let id = &heartbeat.member_id;
        let is_full = self.members.len() >= usize::try_from(config.max_size).unwrap_or(0);
        let is_known = self.members.contains_key(id) || heartbeat.instance_id.as_ref().is_some_and(|id| self.static_member(id).is_some());
        if is_full && !is_known {
            return Err(ErrorCode::GroupMaxSizeReached);
        }
        let Some(instance) = &heartbeat.instance_id else {
            return match self.members.get(id) {
                Some(member) => check_epoch(&member.current, heartbeat),
                None if heartbeat.epoch == JOIN_GROUP_MEMBER_EPOCH => Ok(()),
                None => Err(ErrorCode::UnknownMemberId),
            };
        };
        match self.static_member(instance).map(|(id, member)| (id.clone(), member)) {
            None if heartbeat.epoch == JOIN_GROUP_MEMBER_EPOCH => Ok(()),
            None => Err(ErrorCode::UnknownMemberId),
            Some((_, member)) if heartbeat.epoch == JOIN_GROUP_MEMBER_EPOCH => {
                if member.metadata.classic.is_none() && member.current.epoch != LEAVE_GROUP_STATIC_MEMBER_EPOCH {
                    return Err(ErrorCode::UnreleasedInstanceId);
                }
                self.replace_member(instance, id, change, cx);
                Ok(())
            }
            Some((owner, _)) if owner != *id => Err(ErrorCode::FencedInstanceId),
            Some((_, member)) => check_epoch(&member.current, heartbeat),
        }
    }

    /// Moves a static member's metadata and assignments to its new member id (GroupMetadataManager.replaceMember).
    pub(super) fn replace_member(&mut self, instance: &str, new: &Rc<str>, change: &mut GroupChange, cx: &mut GroupContext) {
        let Some((old, member)) = self.static_member(instance) else { return };
        let (old, metadata) = (old.clone(), member.metadata.clone());
        cx.emit_fact(Fact::MemberJoined { group: self.id.clone(), member: metadata.client_id.clone() });
        let current = CurrentAssignment { epoch: 0, previous_epoch: 0, ..member.current.clone() };
        let target = self.target_assignment(&old).to_vec();
        let tombstones = ConsumerGroup::member_tombstones(&old).into_iter();
        let records = tombstones.chain([
            ConsumerGroupRecord::Member(new.clone(), Some(metadata)),
            ConsumerGroupRecord::Target(new.clone(), Some(target)),
            ConsumerGroupRecord::Current(new.clone(), Some(current)),
        ]);
        for record in records {
            self.stage_record(record, change, cx);
        }
    }

    /// Updates a member's metadata, computes a new target assignment if one is due, and runs one reconciliation step for the member.
    #[expect(clippy::too_many_arguments, reason = "both protocols share these steps")]
    pub(super) fn update_member(
        &mut self,
        id: &Rc<str>,
        metadata: MemberMetadata,
        owned: Option<&[TopicPartition]>,
        config: &ConsumerGroupConfig,
        image: &MetadataImage,
        change: &mut GroupChange,
        cx: &mut GroupContext,
    ) {
        let known = self.members.get(id).map(|member| member.metadata.clone());
        let names_changed = known.as_ref().map_or(&[][..], |known| &known.topics) != metadata.topics;
        let regex_changed = known.as_ref().and_then(|known| known.regex.as_ref()) != metadata.regex.as_ref();
        // A new pattern gets its group epoch when it is resolved.
        let is_resolved = metadata.regex.as_ref().is_none_or(|regex| self.regexes.contains_key(regex));
        if known.is_none() {
            cx.emit_fact(Fact::MemberJoined { group: self.id.clone(), member: metadata.client_id.clone() });
        }
        let assignor = self.assignor_name(cx.default_assignor());
        if known.as_deref() != Some(&metadata) {
            self.stage_record(ConsumerGroupRecord::Member(id.clone(), Some(Rc::new(metadata))), change, cx);
        }
        self.delete_unused_regexes(change, cx);
        let topics = self.subscribed_topics(image);
        let assignor_changed = self.assignor_name(cx.default_assignor()) != assignor;
        if names_changed || (regex_changed && is_resolved) || assignor_changed || topics != self.topics || self.target_epoch == 0 {
            let epoch = self.epoch + 1;
            self.stage_record(ConsumerGroupRecord::Epoch(Some((epoch, topics))), change, cx);
        }
        self.assign_if_due(config, change, cx);
        self.reconcile(id, owned, names_changed || regex_changed, change, cx);
    }

    /// Computes a new target assignment if the group has a new epoch, but not more often than the assignment interval allows (KIP-1263).
    fn assign_if_due(&mut self, config: &ConsumerGroupConfig, change: &mut GroupChange, cx: &mut GroupContext) {
        let interval = config.assignment_interval_ms;
        let is_early = self.assigned_at_ms != 0 && interval != 0 && cx.now_ms() < self.assigned_at_ms + interval;
        if self.target_epoch >= self.epoch || is_early {
            return;
        }
        let preferred = self.preferred_assignor().and_then(|name| ServerAssignor::from_name(&name));
        let Some(assignor) = preferred.or(cx.default_assignor()) else { return };
        let (epoch, mut assignment) = (self.epoch, assignor.assign(&self.assignor_spec()));
        let new_target = |id: &Rc<str>| {
            let target = assignment.remove(id).unwrap_or_default();
            (self.target.get(id) != Some(&target)).then(|| ConsumerGroupRecord::Target(id.clone(), Some(target)))
        };
        let records: Vec<_> = self.members.keys().filter_map(new_target).collect();
        for record in records {
            self.stage_record(record, change, cx);
        }
        self.stage_record(ConsumerGroupRecord::TargetEpoch(Some((epoch, cx.now_ms()))), change, cx);
        cx.emit_fact(Fact::TargetAssigned { group: self.id.clone(), epoch, assignor: assignor.name().into() });
    }

    fn reconcile(
        &mut self,
        id: &Rc<str>,
        owned: Option<&[TopicPartition]>,
        subscription_changed: bool,
        change: &mut GroupChange,
        cx: &mut GroupContext,
    ) {
        let Some(member) = self.members.get(id) else { return };
        if !subscription_changed && member.is_reconciled_to(self.target_epoch) {
            return;
        }
        let step = Reconciliation {
            target_epoch: self.target_epoch,
            target: self.target_assignment(id),
            subscribes: &|topic| self.topics_of(member).any(|other| other == topic) && self.topics.contains_key(topic),
            subscription_changed,
            owned,
            is_owned: &|partition| self.is_owned(partition),
        };
        let Ok(next) = step.next_assignment(&member.current) else { return };
        if next == member.current {
            return;
        }
        let must_revoke = next.state == ReconciliationState::UnrevokedPartitions && member.metadata.classic.is_none();
        let (handle, timeout, is_classic) = (member.handle, member.metadata.rebalance_timeout_ms, member.metadata.classic.is_some());
        self.stage_record(ConsumerGroupRecord::Current(id.clone(), Some(next)), change, cx);
        if !is_classic {
            let by = must_revoke.then(|| cx.now + i64::from(timeout.max(0)) * MILLISECOND);
            self.set_rebalance_deadline(id, handle, by, cx);
        }
    }

    pub(super) fn set_rebalance_deadline(&mut self, id: &str, handle: u32, by: Option<Micros>, cx: &mut GroupContext) {
        if let Some(member) = self.members.get_mut(id) {
            member.rebalance_deadline = by;
            if let Some(by) = by {
                cx.schedule_timer(by, GroupTimer::Rebalance { group: self.handle, member: handle });
            }
        }
    }

    pub(super) fn restart_session(&mut self, id: &str, config: &ConsumerGroupConfig, cx: &mut GroupContext) {
        let group = self.handle;
        if let Some(member) = self.members.get_mut(id) {
            let classic = member.metadata.classic.as_ref().map(|classic| classic.session_timeout_ms);
            let timeout = classic.unwrap_or(config.session_timeout_ms);
            let timer = GroupTimer::Session { group, member: member.handle };
            member.session.restart(cx.now + i64::from(timeout.max(0)) * MILLISECOND, timer, cx);
        }
    }

    /// Handles a heartbeat with which a member leaves the group (GroupMetadataManager.consumerGroupLeave). A static member may leave
    /// temporarily. Returns the classic group if the group was downgraded.
    pub(super) fn leave(&mut self, ticket: Ticket, heartbeat: &ConsumerGroupHeartbeat, cx: &mut GroupContext) -> Option<ClassicGroup> {
        let id = &heartbeat.member_id;
        let found = match &heartbeat.instance_id {
            None => self.members.get(id).map(|member| (id, member)),
            Some(instance) => self.static_member(instance),
        };
        let error = match found {
            None => ErrorCode::UnknownMemberId,
            Some((owner, _)) if owner != id => ErrorCode::FencedInstanceId,
            Some(_) => ErrorCode::None,
        };
        let (Some((_, member)), ErrorCode::None) = (found, error) else {
            cx.respond(ticket, heartbeat_error(error));
            return None;
        };
        let response = GroupResponse::ConsumerGroupHeartbeat { error, epoch: heartbeat.epoch, heartbeat_interval_ms: 0, assignment: None };
        if heartbeat.epoch == LEAVE_GROUP_MEMBER_EPOCH {
            return self.remove_members(std::slice::from_ref(id), false, Some((ticket, response)), cx);
        }
        // The static member's partitions stay reserved until it returns or its session expires.
        let assigned: OwnedPartitions = member.current.assigned.keys().map(|partition| (partition.clone(), 0)).collect();
        let previous_epoch = member.current.epoch;
        let away = CurrentAssignment {
            epoch: LEAVE_GROUP_STATIC_MEMBER_EPOCH,
            previous_epoch,
            state: member.current.state,
            assigned,
            revoking: OwnedPartitions::new(),
        };
        cx.emit_fact(Fact::MemberAway { group: self.id.clone(), member: member.metadata.client_id.clone() });
        let mut change = self.begin_change();
        self.stage_record(ConsumerGroupRecord::Current(id.clone(), Some(away)), &mut change, cx);
        self.end_change(change, Some((ticket, response)), cx);
        None
    }

    /// Removes members. Their partitions are reassigned on the next heartbeat from any member
    /// (GroupMetadataManager.consumerGroupFenceMembers). If only classic members remain, returns the downgraded classic group.
    pub(super) fn remove_members(
        &mut self,
        ids: &[Rc<str>],
        expired: bool,
        answer: DeferredResponse,
        cx: &mut GroupContext,
    ) -> Option<ClassicGroup> {
        let mut change = self.begin_change();
        for member in ids.iter().filter_map(|id| self.members.get(id)) {
            let stays_at_close = member.metadata.instance_id.is_some();
            cx.emit_fact(Fact::MemberLeft { group: self.id.clone(), member: member.metadata.client_id.clone(), expired, stays_at_close });
        }
        if self.should_downgrade(ids, cx) {
            let group = self.downgrade(ids, &mut change, cx);
            change.write(self.partition, &self.id, answer, cx);
            return Some(group);
        }
        for record in ids.iter().flat_map(ConsumerGroup::member_tombstones) {
            self.stage_record(record, &mut change, cx);
        }
        self.delete_unused_regexes(&mut change, cx);
        let topics =
            self.topics.iter().filter(|(topic, _)| self.is_subscribed_to(topic)).map(|(topic, count)| (topic.clone(), *count)).collect();
        let epoch = self.epoch + 1;
        self.stage_record(ConsumerGroupRecord::Epoch(Some((epoch, topics))), &mut change, cx);
        if self.members.is_empty() {
            self.stage_record(ConsumerGroupRecord::TargetEpoch(Some((epoch, 0))), &mut change, cx);
        }
        self.end_change(change, answer, cx);
        None
    }

    /// Removes a member whose session or rebalance timeout has expired. Returns the classic group if that downgrades the group.
    pub(super) fn on_timer(&mut self, timer: GroupTimer, cx: &mut GroupContext) -> Option<ClassicGroup> {
        let (GroupTimer::Session { member: handle, .. } | GroupTimer::Rebalance { member: handle, .. }) = timer else { return None };
        let (id, member) = self.members.iter_mut().find(|(_, member)| member.handle == handle)?;
        let is_over = match timer {
            GroupTimer::Session { .. } => member.session.check_expired(timer, cx),
            _ => member.rebalance_deadline.is_some_and(|by| by <= cx.now),
        };
        if !is_over {
            return None;
        }
        let id = id.clone();
        if matches!(timer, GroupTimer::Rebalance { .. }) {
            cx.emit_fact(Fact::RebalanceOverdue { group: self.id.clone(), member: member.metadata.client_id.clone() });
        }
        self.remove_members(&[id], true, None, cx)
    }

    /// Validates an offset commit (ConsumerGroup.validateOffsetCommit). The commit must carry the member's current epoch. Since 4.3, an
    /// older epoch is also accepted if the member already owned the partitions in that epoch.
    pub(super) fn validate_commit(
        &self,
        epoch: i32,
        member_id: &str,
        is_anonymous: bool,
        partitions: &[&TopicPartition],
        cx: &GroupContext,
    ) -> ErrorCode {
        if epoch < 0 && (is_anonymous || self.members.is_empty()) {
            return ErrorCode::None;
        }
        let Some(member) = self.members.get(member_id) else { return ErrorCode::UnknownMemberId };
        let current = &member.current;
        let had = |partition: &&TopicPartition| {
            let since = current.assigned.get(*partition).or(current.revoking.get(*partition));
            since.is_some_and(|since| epoch >= *since)
        };
        let counts = cx.config.consumer.as_ref().is_some_and(|config| config.has_assignment_epochs);
        if epoch == current.epoch || epoch < current.epoch && counts && partitions.iter().all(had) {
            ErrorCode::None
        } else {
            member.stale_epoch_error()
        }
    }

    /// Validates the member id and epoch of an OffsetFetch. Requests without a member, as from admin clients, are always allowed.
    pub(super) fn validate_offset_fetch(&self, member: Option<&(Rc<str>, i32)>) -> ErrorCode {
        let Some((id, epoch)) = member else { return ErrorCode::None };
        match self.members.get(id) {
            None => ErrorCode::UnknownMemberId,
            Some(member) if member.current.epoch != *epoch => member.stale_epoch_error(),
            Some(_) => ErrorCode::None,
        }
    }

    /// Restarts all session and rebalance timeouts after a new coordinator has loaded the group.
    pub(super) fn restart_sessions(&mut self, cx: &mut GroupContext) {
        let Some(config) = cx.config.consumer.clone() else { return };
        let ids: Vec<Rc<str>> = self.members.keys().cloned().collect();
        for id in ids {
            self.restart_session(&id, &config, cx);
            if let Some(member) = self.members.get(&id)
                && member.current.state == ReconciliationState::UnrevokedPartitions
            {
                let (handle, timeout) = (member.handle, i64::from(member.metadata.rebalance_timeout_ms.max(0)));
                self.set_rebalance_deadline(&id, handle, Some(cx.now + timeout * MILLISECOND), cx);
            }
        }
    }
}

impl ConsumerMember {
    fn stale_epoch_error(&self) -> ErrorCode {
        if self.metadata.classic.is_some() { ErrorCode::IllegalGeneration } else { ErrorCode::StaleMemberEpoch }
    }
}

/// Checks a heartbeat's member epoch. It must be 0 (a join) or the member's current epoch. The previous epoch is also accepted if the last
/// response may have been lost.
fn check_epoch(current: &CurrentAssignment, heartbeat: &ConsumerGroupHeartbeat) -> Result<(), ErrorCode> {
    let is_subset = || heartbeat.owned.as_ref().is_some_and(|owned| owned.iter().all(|partition| current.assigned.contains_key(partition)));
    let is_late = heartbeat.epoch < current.epoch && heartbeat.epoch == current.previous_epoch && is_subset();
    if heartbeat.epoch == JOIN_GROUP_MEMBER_EPOCH || heartbeat.epoch == current.epoch || is_late {
        Ok(())
    } else {
        Err(ErrorCode::FencedMemberEpoch)
    }
}

/// Applies the group's own configuration overrides to `config`.
pub(super) fn with_group_overrides(mut config: ConsumerGroupConfig, group: &Rc<str>, image: &MetadataImage) -> ConsumerGroupConfig {
    let number = |name: &str| image.config(&ConfigResource::Group(group.clone()), name)?.parse::<i32>().ok();
    config.session_timeout_ms = number("consumer.session.timeout.ms").unwrap_or(config.session_timeout_ms);
    config.heartbeat_interval_ms = number("consumer.heartbeat.interval.ms").unwrap_or(config.heartbeat_interval_ms);
    config.assignment_interval_ms = number("consumer.assignment.interval.ms").map_or(config.assignment_interval_ms, i64::from);
    config
}
