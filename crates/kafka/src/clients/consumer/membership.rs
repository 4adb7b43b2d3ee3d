//! A member of a consumer group with the classic protocol: joining, heartbeats and commits (`AbstractCoordinator`, `ConsumerCoordinator`).

use super::assignor::{self, Assignor, Subscriber, sticky};
use super::consumer_protocol::ConsumerProtocol;
use super::{Consumer, ConsumerSubscription, FetchState, PartitionPosition};
use crate::clients::coordinator::CoordinatorLookup;
use crate::effect::{CallId, Channel, Effects, Reply};
use crate::errors::{ErrorCode, Exception};
use crate::fact::Fact;
use crate::protocol::group::{GroupRequest, GroupResponse, JoinGroup, JoinedMember, LeavingMember, OffsetAndMetadata};
use crate::protocol::subscription::{self, CONSUMER_PROTOCOL_TYPE};
use crate::protocol::{Request, Response};
use crate::record::{Topic, TopicPartition};
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND, SortedMap};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

/// The state of a member (`AbstractCoordinator.MemberState`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ConsumerMemberState {
    Unjoined,
    /// The member is waiting for its JoinGroup response.
    PreparingRebalance,
    /// The member has joined and is waiting for its assignment.
    CompletingRebalance,
    Stable,
}

/// Why offsets are committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum CommitPurpose {
    /// `auto.commit.interval.ms` has passed.
    Auto,
    /// The application called `commitSync`.
    Application,
    /// A rebalance is about to revoke partitions.
    Revoking,
    Closing,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct PendingCommit {
    pub(super) purpose: CommitPurpose,
    offsets: Vec<(TopicPartition, i64, i32)>,
    pub(super) call: Option<CallId>,
    retry_at: Micros,
    attempts: u32,
    give_up_at: Micros,
}

/// A consumer's membership in its group, including its pending offset commits.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Membership {
    pub(crate) group: Rc<str>,
    pub state: ConsumerMemberState,
    /// The member id. It is empty until the coordinator has assigned one.
    pub(crate) member_id: Rc<str>,
    /// The current generation, or -1 if the member has none.
    pub generation: i32,
    /// Whether this member is the group leader, which computes the assignment.
    pub(crate) is_leader: bool,
    /// The assignor that the coordinator chose.
    pub protocol: Option<Rc<str>>,
    /// The broker that the member takes for its coordinator.
    pub coordinator: Option<NodeId>,
    /// The time at which the next automatic commit is due.
    pub(super) commit_at: Micros,
    /// Whether the consumer subscribes to topics. A consumer with manually assigned partitions uses the group only to store offsets.
    subscribed: bool,
    coordinator_lookup: CoordinatorLookup,
    /// The state for the consumer protocol (KIP-848); `None` with the classic protocol.
    pub(super) consumer_protocol: Option<ConsumerProtocol>,
    rejoin: bool,
    prepared: bool,
    committed_before_join: bool,
    join: Option<CallId>,
    pub(super) join_at: Micros,
    /// The non-retriable error with which the coordinator rejected the last join.
    pub(super) join_error: Option<Exception>,
    /// The topics in the member's last JoinGroup request.
    joined_topics: Vec<Topic>,
    to_assign: Option<Vec<Subscriber>>,
    /// Whether this member, as group leader, must keep the existing assignment. This happens when a static leader rejoins.
    skip_assignment: bool,
    /// The member id and generation of the last assignment. Transactional offset commits use them even after the member has left
    /// (ConsumerCoordinator.groupMetadata).
    assigned_as: (Rc<str>, i32),
    /// The last assignment and its generation, for sticky assignors.
    last_assignment: (Vec<TopicPartition>, i32),
    pub(super) heartbeat: Option<CallId>,
    pub(super) heartbeat_at: Micros,
    session_ends: Micros,
    pub(super) commits: VecDeque<PendingCommit>,
    fetch_offsets: Option<CallId>,
    fetch_offsets_at: Micros,
    fetch_attempts: u32,
    /// The time at which OffsetFetch requests began to fail, or `None` if they are not failing.
    fetch_offsets_since: Option<Micros>,
    pub(super) leave: Option<CallId>,
    pub(super) left: bool,
    /// The partition count of each topic at the time of the assignment. Only the group leader records it.
    assigned_partition_counts: SortedMap<Topic, i32>,
}

impl Membership {
    pub(super) fn new(group: Rc<str>, subscribed: bool) -> Self {
        Membership {
            group,
            state: ConsumerMemberState::Unjoined,
            member_id: Rc::from(""),
            generation: -1,
            is_leader: false,
            protocol: None,
            coordinator: None,
            commit_at: 0,
            subscribed,
            coordinator_lookup: CoordinatorLookup::default(),
            consumer_protocol: None,
            rejoin: subscribed,
            prepared: false,
            committed_before_join: false,
            join: None,
            join_at: 0,
            join_error: None,
            joined_topics: Vec::new(),
            to_assign: None,
            skip_assignment: false,
            assigned_as: (Rc::from(""), -1),
            last_assignment: (Vec::new(), -1),
            heartbeat: None,
            heartbeat_at: 0,
            session_ends: 0,
            commits: VecDeque::new(),
            fetch_offsets: None,
            fetch_offsets_at: 0,
            fetch_attempts: 0,
            fetch_offsets_since: None,
            leave: None,
            left: false,
            assigned_partition_counts: SortedMap::new(),
        }
    }

    /// Requests a rejoin if `topics` differs from the subscription that the member joined with.
    pub(super) fn on_subscription(&mut self, topics: &[Topic]) {
        self.rejoin |= self.joined_topics != topics;
    }

    /// The member id and generation that a transaction's offsets are committed with.
    pub(super) fn member_id_and_generation(&self) -> (Rc<str>, i32) {
        if self.consumer_protocol.is_some() { (self.member_id.clone(), self.generation) } else { self.assigned_as.clone() }
    }

    pub(crate) fn has_pending_commit(&self, purpose: CommitPurpose) -> bool {
        self.commits.iter().any(|commit| commit.purpose == purpose)
    }

    pub(super) fn leave_request(&self) -> GroupRequest {
        let member = LeavingMember { member_id: self.member_id.clone(), instance_id: None };
        GroupRequest::LeaveGroup { group: self.group.clone(), members: vec![member] }
    }

    /// Marks the coordinator as unknown, so that the next poll looks it up again.
    fn forget_coordinator(&mut self) {
        self.coordinator = None;
    }

    pub(super) fn on_lost(&mut self, peer: NodeId) {
        if self.coordinator == Some(peer) {
            self.forget_coordinator();
        }
    }

    /// Resets the generation. If `forget_member` is true, also clears the member id. A subscribed member then rejoins.
    pub(super) fn reset_generation(&mut self, forget_member: bool) {
        self.generation = -1;
        self.state = ConsumerMemberState::Unjoined;
        self.is_leader = false;
        self.to_assign = None;
        self.rejoin = self.subscribed;
        self.prepared = false;
        self.committed_before_join = false;
        if forget_member {
            self.member_id = Rc::from("");
        }
    }
}

impl Consumer {
    pub(super) fn send_to_coordinator(&self, out: &mut Effects, request: GroupRequest, timeout: Micros) -> Option<CallId> {
        let coordinator = self.membership.as_ref()?.coordinator?;
        Some(out.call(coordinator, Channel::Control, Request::Group(request), timeout))
    }

    /// Whether the consumer can commit: it is in a stable generation, or its partitions are assigned manually.
    pub(super) fn may_commit(&self) -> bool {
        self.membership.as_ref().is_some_and(|m| !m.subscribed || (m.state == ConsumerMemberState::Stable && m.generation >= 0))
    }

    /// Whether a classic member lacks its coordinator or is rebalancing. It then goes on fetching, but neither validates nor resets a
    /// position (`ClassicKafkaConsumer.updateAssignmentMetadataIfNeeded`).
    pub(super) fn waits_for_group(&self) -> bool {
        let is_waiting = |m: &Membership| m.coordinator.is_none() || m.rejoin || m.state != ConsumerMemberState::Stable;
        self.membership.as_ref().is_some_and(|m| m.subscribed && m.consumer_protocol.is_none() && is_waiting(m))
    }

    /// Whether the consumer has finished leaving its group, or has no group.
    pub(super) fn has_left(&self) -> bool {
        self.membership.as_ref().is_none_or(|m| m.left)
    }

    // ---- polling

    /// Drives coordinator lookup, heartbeats, joining, commits and leaving. Returns the time of the next poll.
    pub(super) fn poll_group(&mut self, now: Micros, out: &mut Effects) -> Option<Micros> {
        self.membership.as_ref()?;
        let late_at = self.check_poll_interval(now, out).or_else(|| self.next_empty_poll(now));
        let coordinator_at = self.poll_coordinator(now, out);
        let is_modern = self.membership.as_ref()?.consumer_protocol.is_some();
        let heartbeat_at = if is_modern { self.poll_consumer_protocol(now, out) } else { self.poll_heartbeat(now, out) };
        let auto_at = self.poll_auto_commit(now, out);
        let join_at = if is_modern { None } else { self.poll_join(now, out) };
        let commit_at = self.poll_commits(now, out);
        self.poll_assignment(out);
        let offsets_at = self.poll_committed(now, out);
        if self.closing {
            self.poll_leave(out);
        }
        [late_at, coordinator_at, heartbeat_at, auto_at, join_at, commit_at, offsets_at].into_iter().flatten().min()
    }

    fn poll_coordinator(&mut self, now: Micros, out: &mut Effects) -> Option<Micros> {
        let m = self.membership.as_mut().filter(|m| m.coordinator.is_none() && !m.left)?;
        m.coordinator_lookup.poll(now, &m.group, &mut self.metadata, &self.config.client, out)
    }

    fn poll_heartbeat(&mut self, now: Micros, out: &mut Effects) -> Option<Micros> {
        let m = self.membership.as_mut()?;
        if !matches!(m.state, ConsumerMemberState::CompletingRebalance | ConsumerMemberState::Stable) || m.coordinator.is_none() {
            return None;
        }
        if now >= m.session_ends {
            // No heartbeat response arrived for a whole session timeout, so look up the coordinator again.
            m.session_ends = now + self.config.session_timeout;
            m.forget_coordinator();
            return Some(now);
        }
        if m.heartbeat.is_some() {
            return Some(m.session_ends);
        }
        if m.heartbeat_at > now {
            return Some(m.heartbeat_at);
        }
        let heartbeat = GroupRequest::Heartbeat {
            group: m.group.clone(),
            generation: m.generation,
            member_id: m.member_id.clone(),
            instance_id: self.config.group_instance_id.clone(),
        };
        m.heartbeat_at = now + self.config.heartbeat_interval;
        let session_ends = m.session_ends;
        // When the session ends, the client closes the connection (`AbstractCoordinator.markCoordinatorUnknown`), as after a timeout.
        let call = self.send_to_coordinator(out, heartbeat, self.config.client.request_timeout.min(session_ends - now));
        self.membership.as_mut()?.heartbeat = call;
        Some(session_ends)
    }

    fn poll_auto_commit(&mut self, now: Micros, out: &mut Effects) -> Option<Micros> {
        if !self.config.auto_commit || self.closing || self.revoking || !self.is_in_poll() || !self.may_commit() {
            return None;
        }
        let m = self.membership.as_mut()?;
        // A member that is about to rejoin commits once before joining. Its next commit waits for the new assignment, and any commit
        // waits for a coordinator (`ConsumerCoordinator.poll`).
        if (m.rejoin && m.consumer_protocol.is_none()) || m.coordinator.is_none() {
            return None;
        }
        if m.commit_at > now {
            return Some(m.commit_at);
        }
        m.commit_at = now + self.config.auto_commit_interval;
        let next = m.commit_at;
        if !m.has_pending_commit(CommitPurpose::Auto) {
            self.start_commit(now, CommitPurpose::Auto, out);
        }
        Some(next)
    }

    // ---- joining

    fn poll_join(&mut self, now: Micros, out: &mut Effects) -> Option<Micros> {
        if self.closing || !self.is_in_poll() {
            return None;
        }
        let m = self.membership.as_mut()?;
        if !m.rejoin || m.join.is_some() || m.to_assign.is_some() {
            return None;
        }
        if m.join_at > now {
            return Some(m.join_at);
        }
        m.coordinator?;
        if !m.prepared {
            if m.has_pending_commit(CommitPurpose::Revoking) {
                return None;
            }
            let valid = m.generation >= 0 && m.state == ConsumerMemberState::Stable;
            let cooperative = self.config.is_cooperative();
            if valid && self.config.auto_commit && !m.committed_before_join {
                m.committed_before_join = true;
                self.revoking = !cooperative;
                self.start_commit(now, CommitPurpose::Revoking, out);
                if self.membership.as_ref()?.has_pending_commit(CommitPurpose::Revoking) {
                    return None;
                }
            }
            let lost = self.membership.as_ref()?.generation < 0;
            if lost || !cooperative {
                self.revoke(|_| true, !cooperative, out);
            } else if let ConsumerSubscription::Topics(topics) = self.subscription.clone() {
                self.revoke(|partition| !topics.contains(&partition.topic), false, out);
            }
            let m = self.membership.as_mut()?;
            m.prepared = true;
            m.committed_before_join = false;
        }
        self.send_join(out);
        None
    }

    fn revoke(&mut self, which: impl Fn(&TopicPartition) -> bool, pause: bool, out: &mut Effects) {
        self.revoking = pause;
        let partitions: Vec<TopicPartition> = self.positions.keys().filter(|partition| which(partition)).cloned().collect();
        self.positions.retain(|partition, _| !which(partition));
        if let Some(m) = &self.membership
            && !partitions.is_empty()
        {
            out.fact(Fact::PartitionsRevoked { group: m.group.clone(), partitions });
        }
    }

    fn send_join(&mut self, out: &mut Effects) {
        let ConsumerSubscription::Topics(topics) = &self.subscription else { return };
        let topics = topics.clone();
        let Some(m) = &self.membership else { return };
        let subscription = |assignor: &Assignor| {
            let owned = self.positions.keys().cloned().collect();
            let rack = self.config.rack.clone();
            let subscription = subscription::Subscription { topics: topics.clone(), owned, generation: m.generation, rack };
            let user_data = (*assignor == Assignor::Sticky).then(|| sticky::encode_user_data(&m.last_assignment));
            subscription.encode(user_data.as_deref())
        };
        let join = GroupRequest::JoinGroup(JoinGroup {
            group: m.group.clone(),
            member_id: m.member_id.clone(),
            instance_id: self.config.group_instance_id.clone(),
            client_id: self.client_id.clone(),
            session_timeout_ms: milliseconds(self.config.session_timeout),
            rebalance_timeout_ms: milliseconds(self.config.max_poll_interval),
            protocol_type: CONSUMER_PROTOCOL_TYPE.into(),
            protocols: self.config.assignors.iter().map(|a| (Rc::from(a.name()), subscription(a))).collect(),
            version: JoinGroup::LATEST_VERSION,
        });
        let timeout = self.config.client.request_timeout.max(self.config.max_poll_interval + JOIN_GROUP_EXTRA_TIMEOUT);
        let call = self.send_to_coordinator(out, join, timeout);
        if let Some(m) = &mut self.membership {
            m.join = call;
            m.joined_topics = topics;
            m.state = ConsumerMemberState::PreparingRebalance;
        }
    }

    fn on_joined(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        let Some(m) = self.membership.as_mut().filter(|m| m.join == Some(reply.call)) else { return };
        m.join = None;
        let Some(GroupResponse::JoinGroup { error, generation, protocol, leader, member_id, skip_assignment, members }) =
            reply.group_response()
        else {
            m.state = ConsumerMemberState::Unjoined;
            m.forget_coordinator();
            m.join_at = now + self.config.client.retry_backoff;
            return;
        };
        if *error != ErrorCode::None {
            m.state = ConsumerMemberState::Unjoined;
            if *error == ErrorCode::MemberIdRequired {
                m.member_id = member_id.clone();
                return;
            }
            return self.on_join_error(now, *error, out);
        }
        m.state = ConsumerMemberState::CompletingRebalance;
        self.last_poll = Some(now);
        m.join_error = None;
        m.generation = *generation;
        m.member_id = member_id.clone();
        m.protocol = protocol.clone();
        m.is_leader = leader == member_id;
        m.heartbeat = None;
        m.heartbeat_at = now + self.config.heartbeat_interval;
        m.session_ends = now + self.config.session_timeout;
        if m.is_leader {
            let members = read_members(members, protocol.as_deref(), &m.joined_topics);
            let topics: BTreeSet<Topic> = members.iter().flat_map(|member| member.subscription.topics.iter().cloned()).collect();
            self.metadata.set_tracked_topics(topics);
            m.skip_assignment = *skip_assignment;
            m.to_assign = Some(members);
            return;
        }
        if let ConsumerSubscription::Topics(topics) = &self.subscription {
            self.metadata.set_tracked_topics(topics.iter().cloned().collect());
        }
        self.send_sync(Vec::new(), out);
    }

    /// Computes the assignment on the group leader. Waits until each topic either has metadata or is known not to exist.
    fn poll_assignment(&mut self, out: &mut Effects) {
        let Some(members) = self.membership.as_ref().and_then(|m| m.to_assign.as_ref()) else { return };
        let topics: BTreeSet<&Topic> = members.iter().flat_map(|member| member.subscription.topics.iter()).collect();
        if topics.iter().any(|topic| self.metadata.topic(topic).is_none() && self.metadata.topic_error(topic).is_none()) {
            return;
        }
        let known = topics.iter().filter_map(|topic| Some(((*topic).clone(), self.metadata.replica_racks(topic)?)));
        let known: assignor::TopicRacks = known.collect();
        let over = known.iter().map(|(topic, partitions)| (topic.clone(), partitions.len() as i32)).collect();
        let protocol = self.membership.as_ref().and_then(|m| m.protocol.clone());
        let Some(assignor) = protocol.as_deref().and_then(Assignor::from_name) else {
            // The coordinator only chooses assignors that every member supports.
            return self.fail(Exception::IllegalArgument, out);
        };
        let skip = self.membership.as_ref().is_some_and(|m| m.skip_assignment);
        let assignment = if skip { assignor::AssignmentByMember::new() } else { assignor.assign(&known, members) };
        if let Some(m) = &mut self.membership {
            m.to_assign = None;
            m.assigned_partition_counts = over;
        }
        self.send_sync(assignment.into_iter().collect(), out);
    }

    fn send_sync(&mut self, assignments: Vec<(Rc<str>, Vec<TopicPartition>)>, out: &mut Effects) {
        let Some(m) = &self.membership else { return };
        let sync = GroupRequest::SyncGroup {
            group: m.group.clone(),
            generation: m.generation,
            member_id: m.member_id.clone(),
            instance_id: self.config.group_instance_id.clone(),
            protocol_type: Some(CONSUMER_PROTOCOL_TYPE.into()),
            protocol: m.protocol.clone(),
            assignments: assignments.into_iter().map(|(id, assigned)| (id, subscription::encode_assignment(&assigned, &[]))).collect(),
        };
        let timeout = self.config.client.request_timeout.max(self.config.max_poll_interval + JOIN_GROUP_EXTRA_TIMEOUT);
        let call = self.send_to_coordinator(out, sync, timeout);
        if let Some(m) = &mut self.membership {
            if call.is_none() {
                m.state = ConsumerMemberState::Unjoined;
            }
            m.join = call;
        }
    }

    fn on_synced(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        let Some(m) = self.membership.as_mut().filter(|m| m.join == Some(reply.call)) else { return };
        m.join = None;
        match reply.group_response() {
            Some(GroupResponse::SyncGroup { error: ErrorCode::None, assignment }) => {
                if m.state != ConsumerMemberState::CompletingRebalance {
                    return;
                }
                let Some((assignment, _)) = subscription::decode_assignment(assignment, &m.joined_topics) else {
                    return self.fail(Exception::Schema, out);
                };
                m.state = ConsumerMemberState::Stable;
                m.rejoin = matches!(&self.subscription, ConsumerSubscription::Topics(topics) if *topics != m.joined_topics);
                m.prepared = false;
                m.commit_at = now + self.config.auto_commit_interval;
                m.fetch_offsets = None;
                self.revoking = false;
                m.assigned_as = (m.member_id.clone(), m.generation);
                m.last_assignment = (assignment.clone(), m.generation);
                let (group, generation) = (m.group.clone(), m.generation);
                // Only a cooperative member still has partitions here. It revokes those that are no longer assigned to it, and rejoins so
                // that they can be reassigned.
                let revoked: Vec<TopicPartition> = self.positions.keys().filter(|p| !assignment.contains(p)).cloned().collect();
                if !revoked.is_empty() {
                    m.rejoin = true;
                    self.positions.retain(|p, _| !revoked.contains(p));
                    out.fact(Fact::PartitionsRevoked { group: group.clone(), partitions: revoked });
                }
                for partition in &assignment {
                    self.positions.entry(partition.clone()).or_insert_with(|| PartitionPosition::new(FetchState::Initializing));
                }
                out.fact(Fact::PartitionsAssigned { group, generation, partitions: assignment });
                // Partitions may have been added during the rebalance.
                self.on_metadata(out);
            }
            Some(GroupResponse::SyncGroup { error, .. }) => {
                let error = *error;
                m.state = ConsumerMemberState::Unjoined;
                self.on_join_error(now, error, out);
            }
            _ => {
                m.state = ConsumerMemberState::Unjoined;
                m.forget_coordinator();
                m.join_at = now + self.config.client.retry_backoff;
            }
        }
    }

    /// Handles an error in a JoinGroup or SyncGroup response.
    fn on_join_error(&mut self, now: Micros, error: ErrorCode, out: &mut Effects) {
        use ErrorCode as E;
        let pause = now + self.config.client.retry_backoff;
        let Some(m) = &mut self.membership else { return };
        match error {
            E::UnknownMemberId => m.reset_generation(true),
            E::IllegalGeneration => m.reset_generation(false),
            E::RebalanceInProgress => m.rejoin = true,
            E::NotCoordinator | E::CoordinatorNotAvailable => {
                m.forget_coordinator();
                m.join_at = pause;
            }
            E::CoordinatorLoadInProgress => m.join_at = pause,
            _ => {
                m.join_at = now + self.config.client.retry_backoff_max;
                let exception = if error == E::UnknownServerError { Exception::Kafka } else { error.into() };
                m.join_error = Some(exception);
                self.fail(exception, out);
            }
        }
    }

    /// Makes the group leader rejoin if topics or partition counts have changed, because the group then needs a new assignment.
    pub(super) fn on_metadata(&mut self, _out: &mut Effects) {
        let Some(m) = &mut self.membership else { return };
        if m.is_leader && m.state == ConsumerMemberState::Stable {
            let now_over: SortedMap<Topic, i32> =
                self.metadata.topics().map(|(topic, view)| (topic.clone(), view.partitions.len() as i32)).collect();
            if now_over != m.assigned_partition_counts {
                m.rejoin = true;
            }
        }
    }

    // ---- committed offsets

    pub(super) fn start_commit(&mut self, now: Micros, purpose: CommitPurpose, out: &mut Effects) {
        let offsets: Vec<_> = self
            .positions
            .iter()
            .filter(|(_, position)| position.state == FetchState::Fetching)
            .filter(|(partition, _)| self.listener().is_none_or(|listener| listener.has_processed(partition)))
            .map(|(partition, position)| (partition.clone(), position.offset, position.offset_epoch))
            .collect();
        if offsets.is_empty() {
            return;
        }
        if !self.may_commit() {
            let rebalancing = self.membership.as_ref().is_some_and(|m| !m.member_id.is_empty() && m.rejoin);
            let error = if rebalancing { ErrorCode::RebalanceInProgress.into() } else { Exception::CommitFailed };
            if purpose == CommitPurpose::Application {
                self.fail_commit(error, out);
            }
            return;
        }
        let give_up_at = now
            + match purpose {
                CommitPurpose::Revoking => self.config.max_poll_interval,
                CommitPurpose::Closing => super::CLOSE_TIMEOUT,
                CommitPurpose::Application | CommitPurpose::Auto => self.config.api_timeout,
            };
        if let Some(m) = &mut self.membership {
            m.commits.push_back(PendingCommit { purpose, offsets, call: None, retry_at: now, attempts: 0, give_up_at });
        }
        self.poll_commits(now, out);
    }

    fn poll_commits(&mut self, now: Micros, out: &mut Effects) -> Option<Micros> {
        while let Some(head) = self.membership.as_ref()?.commits.front()
            && head.call.is_none()
            && head.give_up_at <= now
        {
            let purpose = head.purpose;
            self.membership.as_mut()?.commits.pop_front();
            if purpose == CommitPurpose::Application {
                self.fail_commit(Exception::TimedOut, out);
            }
        }
        let m = self.membership.as_ref()?;
        let head = m.commits.front()?;
        // After the process was paused, handle the response to the overdue heartbeat before sending the application's next commit.
        let is_overtaken = head.purpose == CommitPurpose::Application && m.consumer_protocol.is_some() && m.heartbeat.is_some();
        if head.call.is_some() || is_overtaken {
            return None;
        }
        if head.retry_at > now {
            return Some(head.retry_at);
        }
        let manual = !m.subscribed;
        let commit = GroupRequest::OffsetCommit {
            group: m.group.clone(),
            generation: if manual { -1 } else { m.generation },
            member_id: if manual { Rc::from("") } else { m.member_id.clone() },
            instance_id: self.config.group_instance_id.clone().filter(|_| !manual),
            retention_ms: None,
            offsets: head.offsets.iter().map(|(p, offset, epoch)| (p.clone(), OffsetAndMetadata::new(*offset, *epoch))).collect(),
        };
        let give_up_at = head.give_up_at;
        let call = self.send_to_coordinator(out, commit, self.config.client.request_timeout);
        self.membership.as_mut()?.commits.front_mut()?.call = call;
        Some(give_up_at)
    }

    fn on_committed(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        use ErrorCode as E;
        let Some(m) = &mut self.membership else { return };
        let Some(head) = m.commits.front_mut().filter(|head| head.call == Some(reply.call)) else { return };
        head.call = None;
        let error = match (reply.group_response(), &reply.result) {
            (Some(GroupResponse::OffsetCommit(results)), _) => {
                results.iter().map(|(_, error)| *error).find(|error| !error.is_none()).unwrap_or(E::None)
            }
            (_, Ok(Response::Error(error))) => *error,
            _ => E::CoordinatorNotAvailable,
        };
        let purpose = head.purpose;
        let raised = match error {
            E::None => None,
            // A deleted topic does not hold up the new assignment (`CommitRequestManager.autoCommitSyncBeforeRebalanceWithRetries`).
            E::UnknownTopicOrPartition if purpose == CommitPurpose::Revoking && m.consumer_protocol.is_some() => None,
            E::CoordinatorLoadInProgress
            | E::UnknownTopicOrPartition
            | E::CoordinatorNotAvailable
            | E::NotCoordinator
            | E::RequestTimedOut => {
                head.attempts += 1;
                let (base, max) = (self.config.client.retry_backoff, self.config.client.retry_backoff_max);
                head.retry_at = now + out.rng.backoff(base, max, head.attempts - 1);
                if purpose == CommitPurpose::Auto {
                    // Drop this commit. The next auto-commit replaces it with newer positions.
                    m.commit_at = head.retry_at;
                    m.commits.pop_front();
                }
                if !matches!(error, E::CoordinatorLoadInProgress | E::UnknownTopicOrPartition) {
                    m.forget_coordinator();
                }
                return;
            }
            E::RebalanceInProgress => {
                m.rejoin = m.subscribed;
                Some(error.into())
            }
            // The member epoch changed while the commit was in flight, but the member still owns the partitions, so retry.
            E::StaleMemberEpoch if purpose == CommitPurpose::Revoking && m.state == ConsumerMemberState::Stable => {
                head.attempts += 1;
                head.retry_at = now + self.config.client.retry_backoff;
                return;
            }
            // The classic protocol does not know this error (`ConsumerCoordinator.OffsetCommitResponseHandler`).
            E::StaleMemberEpoch if m.consumer_protocol.is_none() => Some(Exception::Kafka),
            E::UnknownMemberId | E::IllegalGeneration | E::StaleMemberEpoch => {
                // With the consumer protocol, only heartbeat responses decide whether the consumer is still a member.
                if m.subscribed && m.consumer_protocol.is_none() {
                    m.reset_generation(error == E::UnknownMemberId);
                }
                Some(Exception::CommitFailed)
            }
            // After an automatic commit was fenced, every `poll()` throws (`ConsumerCoordinator.invokeCompletedOffsetCommitCallbacks`).
            E::FencedInstanceId if purpose != CommitPurpose::Application => {
                m.reset_generation(true);
                m.rejoin = false;
                Some(error.into())
            }
            E::UnknownServerError => Some(Exception::Kafka),
            _ => Some(error.into()),
        };
        m.commits.pop_front();
        match raised {
            Some(name) if purpose == CommitPurpose::Application => self.fail_commit(name, out),
            Some(name) if error == E::FencedInstanceId => self.fail(name, out),
            _ => {}
        }
    }

    fn poll_committed(&mut self, now: Micros, out: &mut Effects) -> Option<Micros> {
        let m = self.membership.as_ref()?;
        if m.fetch_offsets.is_some() || m.coordinator.is_none() || self.closing || self.revoking || !self.is_in_poll() {
            return None;
        }
        if m.subscribed && m.state != ConsumerMemberState::Stable {
            return None;
        }
        let partitions: Vec<TopicPartition> =
            self.positions.iter().filter(|(_, p)| p.state == FetchState::Initializing).map(|(p, _)| p.clone()).collect();
        if partitions.is_empty() {
            return None;
        }
        if m.fetch_offsets_at > now {
            return Some(m.fetch_offsets_at);
        }
        let member = m.consumer_protocol.as_ref().map(|_| (m.member_id.clone(), m.generation));
        let fetch = GroupRequest::OffsetFetch { group: m.group.clone(), member, require_stable: true, partitions: Some(partitions) };
        let call = self.send_to_coordinator(out, fetch, self.config.client.request_timeout);
        self.membership.as_mut()?.fetch_offsets = call;
        None
    }

    fn on_committed_offsets(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        use ErrorCode as E;
        let Some(m) = self.membership.as_mut().filter(|m| m.fetch_offsets == Some(reply.call)) else { return };
        m.fetch_offsets = None;
        let error = match (reply.group_response(), &reply.result) {
            (Some(GroupResponse::OffsetFetch { error: E::None, offsets }), _) => {
                offsets.iter().find_map(|(_, committed)| committed.as_ref().err()).copied().unwrap_or(E::None)
            }
            (Some(GroupResponse::OffsetFetch { error, .. }), _) => *error,
            (_, Ok(Response::Error(error))) => *error,
            _ => E::CoordinatorNotAvailable,
        };
        if error != E::None {
            let (base, max) = (self.config.client.retry_backoff, self.config.client.retry_backoff_max);
            m.fetch_offsets_at = now + out.rng.backoff(base, max, m.fetch_attempts);
            m.fetch_attempts += 1;
            let since = *m.fetch_offsets_since.get_or_insert(now);
            if m.consumer_protocol.is_some() && now - since >= self.config.api_timeout {
                m.fetch_offsets_since = None;
                self.fail(Exception::TimedOut, out);
                return;
            }
            match error {
                E::NotCoordinator | E::CoordinatorNotAvailable => m.forget_coordinator(),
                error if error.is_retriable() || error == E::StaleMemberEpoch => {}
                error => self.fail(error.into(), out),
            }
            return;
        }
        m.fetch_attempts = 0;
        m.fetch_offsets_since = None;
        let Some(GroupResponse::OffsetFetch { offsets, .. }) = reply.group_response() else { return };
        for (partition, committed) in offsets {
            let Some(position) = self.positions.get_mut(partition).filter(|p| p.state == FetchState::Initializing) else { continue };
            match committed {
                Ok(Some(committed)) => {
                    position.seek(committed.offset, committed.leader_epoch);
                    if committed.leader_epoch >= 0 {
                        self.metadata.update_last_seen_epoch(partition, committed.leader_epoch);
                    }
                }
                Ok(None) | Err(_) => position.reset(),
            }
        }
    }

    // ---- leaving

    fn poll_leave(&mut self, out: &mut Effects) {
        let is_static = self.config.group_instance_id.is_some();
        let Some(m) = &mut self.membership else { return };
        if m.left || m.leave.is_some() || !m.commits.is_empty() {
            return;
        }
        let joined = match &m.consumer_protocol {
            Some(protocol) => protocol.is_member(),
            None => m.subscribed && !m.member_id.is_empty() && m.state != ConsumerMemberState::Unjoined && !is_static,
        };
        if !joined || m.coordinator.is_none() {
            m.left = true;
            return;
        }
        let leave = m.leave_request();
        let leave = if m.consumer_protocol.is_some() { self.leave_heartbeat().unwrap_or(leave) } else { leave };
        let call = self.send_to_coordinator(out, leave, self.config.client.request_timeout);
        if let Some(m) = &mut self.membership {
            m.leave = call;
            m.state = ConsumerMemberState::Unjoined;
        }
    }

    // ---- replies

    pub(super) fn on_group_reply(&mut self, now: Micros, request: &GroupRequest, reply: &Reply, out: &mut Effects) {
        match request {
            GroupRequest::FindCoordinator { .. } => {
                self.metadata.update_connection(now, reply);
                self.on_coordinator(now, reply, out);
            }
            GroupRequest::JoinGroup { .. } => self.on_joined(now, reply, out),
            GroupRequest::SyncGroup { .. } => self.on_synced(now, reply, out),
            GroupRequest::Heartbeat { generation, .. } => self.on_heartbeat(now, *generation, reply, out),
            GroupRequest::ConsumerGroupHeartbeat(_) => self.on_consumer_heartbeat(now, reply, out),
            GroupRequest::OffsetCommit { .. } => self.on_committed(now, reply, out),
            GroupRequest::OffsetFetch { .. } => self.on_committed_offsets(now, reply, out),
            // Only producers send this request.
            GroupRequest::TxnOffsetCommit { .. } => {}
            // Only admin clients send these requests.
            GroupRequest::OffsetDelete { .. } | GroupRequest::DeleteGroup { .. } => {}
            GroupRequest::LeaveGroup { .. } => {
                if let Some(m) = self.membership.as_mut().filter(|m| m.leave == Some(reply.call)) {
                    m.left = true;
                }
            }
        }
    }

    fn on_coordinator(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        let Some(m) = &mut self.membership else { return };
        match m.coordinator_lookup.on_reply(now, reply, &self.config.client, out) {
            Some(Ok(broker)) => {
                m.coordinator = Some(broker);
                // The session timeout starts when the coordinator is found.
                m.session_ends = m.session_ends.max(now + self.config.session_timeout);
                m.heartbeat_at = m.heartbeat_at.min(now + self.config.heartbeat_interval);
            }
            Some(Err(error)) => self.fail(error.into(), out),
            None => {}
        }
    }

    fn on_heartbeat(&mut self, now: Micros, generation: i32, reply: &Reply, out: &mut Effects) {
        use ErrorCode as E;
        let Some(m) = self.membership.as_mut().filter(|m| m.heartbeat == Some(reply.call)) else { return };
        m.heartbeat = None;
        let error = match (reply.group_response(), &reply.result) {
            (Some(GroupResponse::Heartbeat { error }), _) => *error,
            (_, Ok(Response::Error(error))) => *error,
            _ => E::CoordinatorNotAvailable,
        };
        match error {
            E::None => m.session_ends = now + self.config.session_timeout,
            E::CoordinatorNotAvailable | E::NotCoordinator => {
                m.forget_coordinator();
                m.heartbeat_at = now + self.config.client.retry_backoff;
            }
            E::RebalanceInProgress => {
                m.session_ends = now + self.config.session_timeout;
                m.rejoin |= m.state == ConsumerMemberState::Stable;
            }
            // The response is about an earlier generation.
            _ if generation != m.generation => {}
            E::IllegalGeneration => m.reset_generation(false),
            E::UnknownMemberId => m.reset_generation(true),
            // Another process took over the instance id. If this application keeps polling, it rejoins, and the two processes keep fencing
            // each other.
            E::FencedInstanceId => {
                m.reset_generation(true);
                self.fail(error.into(), out);
            }
            _ => m.heartbeat_at = now + self.config.client.retry_backoff,
        }
    }
}

/// Decodes the members' subscriptions for the leader. A member whose subscription cannot be decoded gets no partitions.
fn read_members(members: &[JoinedMember], protocol: Option<&str>, known: &[Topic]) -> Vec<Subscriber> {
    let is_sticky = protocol == Some(Assignor::Sticky.name());
    let read = |member: &JoinedMember| {
        let (mut subscription, user_data) = subscription::Subscription::decode(&member.subscription, known)?;
        if is_sticky {
            (subscription.owned, subscription.generation) = sticky::decode_user_data(user_data, known).unwrap_or((Vec::new(), -1));
        }
        Some(Subscriber { member_id: member.member_id.clone(), instance_id: member.instance_id.clone(), subscription })
    };
    members.iter().filter_map(read).collect()
}

/// The time added to the rebalance timeout to get the timeout of a JoinGroup request (`AbstractCoordinator.JOIN_GROUP_TIMEOUT_LAPSE`).
const JOIN_GROUP_EXTRA_TIMEOUT: Micros = 5 * SECOND;

fn milliseconds(span: Micros) -> i32 {
    i32::try_from(span / MILLISECOND).unwrap_or(i32::MAX)
}
