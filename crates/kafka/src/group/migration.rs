//! Online migration of a group between the classic and the consumer protocol (`group.consumer.migration.policy`). Also handles classic
//! members in a consumer protocol group.

use super::classic_group::ClassicGroup;
use super::config::ConsumerGroupConfig;
use super::consumer_group::{ConsumerGroup, ConsumerMember};
use super::consumer_heartbeat::{GroupChange, with_group_overrides};
use super::effects::GroupContext;
use super::join::join_error;
use super::kind::GroupKind;
use super::sync::sync_response;
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::java;
use crate::metadata::MetadataImage;
use crate::protocol::group::{GroupRequest, GroupResponse, JoinGroup, LeavingMember};
use crate::protocol::subscription::{CONSUMER_PROTOCOL_TYPE, Subscription, decode_assignment, encode_assignment};
use crate::record::TopicPartition;
use crate::record::coordinator::{
    ClassicMember, ConsumerGroupRecord, CoordinatorRecord, CurrentAssignment, GroupMetadata, MemberMetadata, OpaqueBytes, OwnedPartitions,
    ReconciliationState, StoredMember,
};
use crate::sim::network::Ticket;
use crate::sim::rng::Rng;
use crate::sim::{MILLISECOND, Micros};
use crate::timer::GroupTimer;
use std::rc::Rc;

impl ClassicGroup {
    /// Converts this group to the consumer protocol because a member of that protocol is joining
    /// (GroupMetadataManager.convertToConsumerGroup).
    pub(super) fn upgrade(
        &mut self,
        config: &ConsumerGroupConfig,
        image: &MetadataImage,
        cx: &mut GroupContext,
    ) -> Result<(ConsumerGroup, GroupChange), ErrorCode> {
        let is_empty = self.members.is_empty();
        let is_full = self.members.len() > usize::try_from(config.max_size).unwrap_or(0);
        if !is_empty && (!config.can_upgrade || is_full || !self.is_consumer_group()) {
            return Err(ErrorCode::GroupIdNotFound);
        }
        // Members that are waiting in the classic rebalance must rejoin.
        self.fail_waiting_requests(ErrorCode::RebalanceInProgress, cx);
        if !is_empty && self.protocol.is_none() {
            // A group has no assignor before its first generation. Kafka doesn't handle this case and fails
            // (ConsumerGroup.fromClassicGroup).
            return Err(ErrorCode::UnknownServerError);
        }
        let mut change = GroupChange::new(self.state, -1);
        change.save_for_rollback(|| GroupKind::Classic(self.clone()));
        let generation = self.generation;
        if generation > 0 || !is_empty {
            change.records.push(CoordinatorRecord::Group { group: self.id.clone(), metadata: None });
        }
        let mut consumer = ConsumerGroup::new(&self.id, self.handle, self.partition);
        let mut records = Vec::new();
        for (id, member) in &self.members {
            let subscription = self.protocol.as_ref().and_then(|protocol| member.subscription(protocol));
            let read = subscription.and_then(|subscription| Subscription::decode(subscription, &[])).map(|(read, _)| read.topics);
            // Refuse the upgrade if a custom assignor stores user data in the assignment, because that data would be lost
            // (ConsumerGroup.fromClassicGroup).
            let assignment = decode_assignment(&member.assignment, &[]).filter(|(_, user_data)| user_data.is_empty());
            let (Some(mut topics), Some((assignment, _))) = (read, assignment) else { return Err(ErrorCode::GroupIdNotFound) };
            topics.sort();
            let metadata = MemberMetadata {
                client_id: member.client_id.clone(),
                instance_id: member.instance_id.clone(),
                rebalance_timeout_ms: member.rebalance_timeout_ms,
                topics,
                regex: None,
                rack: None,
                assignor: None,
                classic: Some(ClassicMember { session_timeout_ms: member.session_timeout_ms, protocols: member.protocols.clone() }),
            };
            let assigned: OwnedPartitions = assignment.into_iter().map(|partition| (partition, generation)).collect();
            let current = CurrentAssignment { epoch: generation, previous_epoch: generation, assigned, ..CurrentAssignment::default() };
            records.push(ConsumerGroupRecord::Member(id.clone(), Some(Rc::new(metadata))));
            records.push(ConsumerGroupRecord::Target(id.clone(), Some(current.assigned.keys().cloned().collect())));
            records.push(ConsumerGroupRecord::Current(id.clone(), Some(current)));
        }
        if !is_empty {
            for record in &records {
                consumer.apply(record, cx);
            }
            (consumer.epoch, consumer.target_epoch) = (generation, generation);
            consumer.topics = consumer.subscribed_topics(image);
            let records = consumer.to_records().into_iter();
            change.records.extend(records.map(|record| CoordinatorRecord::ConsumerGroup { group: self.id.clone(), record }));
            cx.emit_fact(Fact::ProtocolChanged { group: self.id.clone(), protocol: "consumer".into() });
        }
        consumer.restart_sessions(cx);
        Ok((consumer, change))
    }

    /// Fails all waiting JoinGroup and SyncGroup requests with `error`.
    fn fail_waiting_requests(&mut self, error: ErrorCode, cx: &mut GroupContext) {
        for (id, member) in &mut self.members {
            if let Some(ticket) = member.awaiting_join.take() {
                cx.respond(ticket, join_error(error, id));
            }
            if let Some(ticket) = member.awaiting_sync.take() {
                cx.respond(ticket, sync_response(error, OpaqueBytes::default()));
            }
        }
    }
}

impl ConsumerGroup {
    /// Whether removing the `leaving` members downgrades the group. It does if only classic members remain and the configuration allows
    /// downgrades (validateOnlineDowngradeWithFencedMembers).
    pub(super) fn should_downgrade(&self, leaving: &[Rc<str>], cx: &GroupContext) -> bool {
        let mut staying = self.members.iter().filter(|(id, _)| !leaving.contains(id)).peekable();
        staying.peek().is_some()
            && cx.config.consumer.as_ref().is_some_and(|config| config.can_downgrade)
            && self.members.len().saturating_sub(leaving.len()) <= usize::try_from(cx.config.max_size).unwrap_or(0)
            && staying.all(|(_, member)| member.metadata.classic.is_some())
    }

    /// Converts this group, without the `leaving` members, to a classic group that rebalances immediately
    /// (GroupMetadataManager.convertToClassicGroup).
    pub(super) fn downgrade(&self, leaving: &[Rc<str>], change: &mut GroupChange, cx: &mut GroupContext) -> ClassicGroup {
        change.save_for_rollback(|| GroupKind::Consumer(self.clone()));
        change.records.extend(self.tombstones());
        let staying = || self.members.iter().filter(|(id, _)| !leaving.contains(id));
        let stored = |(id, member): (&Rc<str>, &ConsumerMember)| {
            let subscription = member.subscription().cloned().unwrap_or_default();
            let stored = StoredMember {
                client_id: member.metadata.client_id.clone(),
                instance_id: member.metadata.instance_id.clone(),
                session_timeout_ms: member.metadata.classic.as_ref().map_or(0, |classic| classic.session_timeout_ms),
                rebalance_timeout_ms: member.metadata.rebalance_timeout_ms,
                assignment: encode_assignment(self.target_assignment(id), &subscription),
                subscription,
            };
            (id.clone(), stored)
        };
        let metadata = GroupMetadata {
            protocol_type: Some(CONSUMER_PROTOCOL_TYPE.into()),
            generation: self.epoch,
            protocol: None,
            leader: staying().next().map(|(id, _)| id.clone()),
            members: staying().map(stored).collect(),
        };
        let mut group = ClassicGroup::new(&self.id, self.handle, self.partition);
        group.restore(&metadata, cx.now_ms(), cx);
        for (id, member) in &mut group.members {
            let known = self.members.get(id).and_then(|member| member.metadata.classic.as_ref());
            member.protocols = known.map(|classic| classic.protocols.clone()).unwrap_or_default();
        }
        group.protocol = group.select_protocol();
        let metadata = group.to_metadata(|_, member| member.assignment.clone());
        change.records.push(CoordinatorRecord::Group { group: self.id.clone(), metadata: Some(metadata) });
        cx.emit_fact(Fact::ProtocolChanged { group: self.id.clone(), protocol: "classic".into() });
        let ids: Vec<Rc<str>> = group.members.keys().cloned().collect();
        for id in ids {
            group.restart_session(&id, cx);
        }
        group.prepare_rebalance_or_complete_join(cx);
        group
    }

    // ---- classic members of a group with the consumer protocol

    /// Handles JoinGroup from a classic member. The member is reconciled immediately, without waiting for the others
    /// (classicGroupJoinToConsumerGroup).
    pub(super) fn join(&mut self, ticket: Ticket, join: &JoinGroup, image: &MetadataImage, rng: &mut Rng, cx: &mut GroupContext) {
        let Some(config) = cx.config.consumer.clone() else { return };
        let config = with_group_overrides(config, &self.id, image);
        let refuse = |error, id: &Rc<str>, cx: &mut GroupContext| cx.respond(ticket, join_error(error, id));
        let classic = || self.members.values().filter_map(|member| member.metadata.classic.as_ref());
        let knows = |classic: &ClassicMember, name: &Rc<str>| classic.protocols.iter().any(|(known, _)| known == name);
        let is_common = |(name, _): &(Rc<str>, OpaqueBytes)| classic().all(|classic| knows(classic, name));
        if *join.protocol_type != *CONSUMER_PROTOCOL_TYPE || !join.protocols.iter().any(is_common) {
            return refuse(ErrorCode::InconsistentGroupProtocol, &join.member_id, cx);
        }
        let subscription = join.protocols.first().and_then(|(_, subscription)| Subscription::decode(subscription, &[]));
        let Some((subscription, _)) = subscription else { return refuse(ErrorCode::UnknownServerError, &join.member_id, cx) };
        let is_new = join.member_id.is_empty();
        let id: Rc<str> = if is_new {
            format!("{}-{}", join.instance_id.as_ref().unwrap_or(&join.client_id), java::random_uuid(rng)).into()
        } else {
            join.member_id.clone()
        };
        if !self.members.contains_key(&id) && self.members.len() >= usize::try_from(config.max_size).unwrap_or(0) {
            return refuse(ErrorCode::GroupMaxSizeReached, &id, cx);
        }
        let mut change = self.begin_change();
        match &join.instance_id {
            None if is_new && join.requires_known_member_id() => return refuse(ErrorCode::MemberIdRequired, &id, cx),
            None => {}
            Some(instance) => match self.static_member(instance).map(|(owner, _)| *owner == join.member_id) {
                Some(true) => {}
                Some(false) if is_new => self.replace_member(instance, &id, &mut change, cx),
                Some(false) => return refuse(ErrorCode::FencedInstanceId, &id, cx),
                None if is_new => {}
                None => return refuse(ErrorCode::UnknownMemberId, &id, cx),
            },
        }
        let mut topics = subscription.topics;
        topics.sort();
        let protocol = join.protocols.first().map(|(name, _)| name.clone());
        let metadata = MemberMetadata {
            client_id: join.client_id.clone(),
            instance_id: join.instance_id.clone(),
            rebalance_timeout_ms: join.rebalance_timeout_ms,
            topics,
            regex: None,
            rack: None,
            assignor: None,
            classic: Some(ClassicMember { session_timeout_ms: join.session_timeout_ms, protocols: join.protocols.clone() }),
        };
        self.update_member(&id, metadata, Some(&subscription.owned), &config, image, &mut change, cx);
        self.restart_session(&id, &config, cx);
        let Some((handle, generation)) = self.members.get(&id).map(|member| (member.handle, member.current.epoch)) else { return };
        // The member must send SyncGroup within its rebalance timeout.
        self.set_rebalance_deadline(&id, handle, Some(cx.now + timeout(join.rebalance_timeout_ms)), cx);
        let response = GroupResponse::JoinGroup {
            error: ErrorCode::None,
            generation,
            protocol,
            leader: "".into(),
            member_id: id,
            skip_assignment: false,
            members: Vec::new(),
        };
        self.end_change(change, Some((ticket, response)), cx);
    }

    /// Handles SyncGroup from a classic member and returns its current assignment (classicGroupSyncToConsumerGroup).
    pub(super) fn sync(&mut self, request: &GroupRequest, cx: &mut GroupContext) -> Result<OpaqueBytes, ErrorCode> {
        let GroupRequest::SyncGroup { generation, member_id, instance_id, protocol_type, protocol, .. } = request else {
            return Err(ErrorCode::InvalidRequest);
        };
        let member = self.classic_member(*generation, member_id, instance_id.as_deref())?;
        let chosen = member.metadata.classic.as_ref().and_then(|classic| classic.protocols.first()).map(|(name, _)| name);
        if protocol_type.as_deref().is_some_and(|named| named != CONSUMER_PROTOCOL_TYPE)
            || protocol.is_some() && protocol.as_ref() != chosen
        {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }
        let assigned: Vec<TopicPartition> = member.current.assigned.keys().cloned().collect();
        let (handle, assignment) = (member.handle, encode_assignment(&assigned, member.subscription().map_or(&[], |bytes| bytes)));
        if self.target_epoch > member.current.epoch && member.current.state != ReconciliationState::UnrevokedPartitions {
            self.expect_rejoin(member_id, cx);
            return Err(ErrorCode::RebalanceInProgress);
        }
        self.set_rebalance_deadline(member_id, handle, None, cx);
        self.restart_classic_session(member_id, cx);
        Ok(assignment)
    }

    /// Handles Heartbeat from a classic member, and makes the member rejoin if it has a new assignment
    /// (classicGroupHeartbeatToConsumerGroup).
    pub(super) fn classic_heartbeat(
        &mut self,
        generation: i32,
        member_id: &Rc<str>,
        instance_id: Option<&str>,
        cx: &mut GroupContext,
    ) -> ErrorCode {
        let member = match self.classic_member(generation, member_id, instance_id) {
            Ok(member) => member,
            Err(error) => return error,
        };
        let must_rejoin = member.current.epoch < self.target_epoch
            || match member.current.state {
                ReconciliationState::UnrevokedPartitions => true,
                ReconciliationState::UnreleasedPartitions => !self.waits_on_unreleased_partition(member_id),
                ReconciliationState::Stable | ReconciliationState::Unknown => false,
            };
        self.restart_classic_session(member_id, cx);
        if must_rejoin {
            self.expect_rejoin(member_id, cx);
            return ErrorCode::RebalanceInProgress;
        }
        ErrorCode::None
    }

    /// Looks up a member's id. A static member may give only its instance id (GroupMetadataManager.validateConsumerGroupMember).
    fn resolve_member_id(&self, member_id: &str, instance_id: Option<&str>) -> Result<&Rc<str>, ErrorCode> {
        let Some(instance) = instance_id else {
            return self.members.keys().find(|id| ***id == *member_id).ok_or(ErrorCode::UnknownMemberId);
        };
        let (id, _) = self.static_member(instance).ok_or(ErrorCode::UnknownMemberId)?;
        if member_id.is_empty() || **id == *member_id { Ok(id) } else { Err(ErrorCode::FencedInstanceId) }
    }

    fn classic_member(&self, generation: i32, member_id: &str, instance_id: Option<&str>) -> Result<&ConsumerMember, ErrorCode> {
        let member = self.members.get(self.resolve_member_id(member_id, instance_id)?);
        let member = member.filter(|member| member.metadata.classic.is_some()).ok_or(ErrorCode::UnknownMemberId)?;
        if member.current.epoch == generation { Ok(member) } else { Err(ErrorCode::IllegalGeneration) }
    }

    /// Whether another member still owns a partition in this member's target assignment (ConsumerGroup.waitingOnUnreleasedPartition).
    pub fn waits_on_unreleased_partition(&self, member_id: &str) -> bool {
        let assigned = self.members.get(member_id).map(|member| &member.current.assigned);
        let is_missing = |partition: &&TopicPartition| assigned.is_some_and(|assigned| !assigned.contains_key(*partition));
        self.target_assignment(member_id).iter().filter(is_missing).any(|partition| self.is_owned(partition))
    }

    fn expect_rejoin(&mut self, member_id: &str, cx: &mut GroupContext) {
        let Some(member) = self.members.get(member_id).filter(|member| member.rebalance_deadline.is_none()) else { return };
        let (handle, by) = (member.handle, cx.now + timeout(member.metadata.rebalance_timeout_ms));
        self.set_rebalance_deadline(member_id, handle, Some(by), cx);
    }

    fn restart_classic_session(&mut self, member_id: &str, cx: &mut GroupContext) {
        let Some(config) = &cx.config.consumer else { return };
        self.restart_session(member_id, &config.clone(), cx);
    }

    /// Handles LeaveGroup. Returns the classic group if the group was downgraded.
    pub(super) fn classic_leave(&mut self, ticket: Ticket, members: &[LeavingMember], cx: &mut GroupContext) -> Option<ClassicGroup> {
        let (mut leaving, mut results) = (Vec::new(), Vec::with_capacity(members.len()));
        for member in members {
            let named = self.resolve_member_id(&member.member_id, member.instance_id.as_deref()).cloned();
            results.push((member.clone(), named.as_ref().err().copied().unwrap_or(ErrorCode::None)));
            leaving.extend(named.ok().filter(|id| !leaving.contains(id)));
        }
        let response = GroupResponse::LeaveGroup { error: ErrorCode::None, members: results };
        if leaving.is_empty() {
            cx.respond(ticket, response);
            return None;
        }
        self.remove_members(&leaving, false, Some((ticket, response)), cx)
    }
}

fn timeout(ms: i32) -> Micros {
    i64::from(ms.max(0)) * MILLISECOND
}

/// Returns the handle of the group that a timer belongs to.
pub(super) fn group_of(timer: GroupTimer) -> Option<u32> {
    match timer {
        GroupTimer::Session { group, .. }
        | GroupTimer::Join { group, .. }
        | GroupTimer::Sync { group, .. }
        | GroupTimer::Rebalance { group, .. } => Some(group),
        GroupTimer::OffsetRetention => None,
    }
}
