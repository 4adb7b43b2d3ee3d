//! Group membership with the consumer protocol of KIP-848 (`ConsumerMembershipManager`, `ConsumerHeartbeatRequestManager`). The member
//! sends heartbeats, receives its target assignment in the responses, and reconciles it while the application polls.

use super::membership::{CommitPurpose, ConsumerMemberState, Membership};
use super::{Consumer, ConsumerSubscription, FetchState, PartitionPosition};
use crate::effect::{Effects, Reply};
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::protocol::Response;
use crate::protocol::group::{ConsumerGroupHeartbeat, GroupRequest, GroupResponse};
use crate::record::{Topic, TopicPartition};
use crate::sim::rng::Rng;
use crate::sim::{MILLISECOND, Micros};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The member's state in the consumer protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Phase {
    Joining,
    Stable,
    /// The member has received a new assignment and has not applied it yet.
    Reconciling,
    /// The member must report its owned partitions to the coordinator.
    Acknowledging,
    /// The member left because the application stopped polling. It rejoins on the next `poll()`.
    Stale,
    /// The member received an unrecoverable error.
    Fatal,
}

/// An assignment and its local epoch (`LocalAssignment`). The epoch distinguishes two successive assignments of the same partitions.
type LocalAssignment = (u32, Vec<TopicPartition>);

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct ConsumerProtocol {
    /// `group.remote.assignor`.
    assignor: Option<Rc<str>>,
    phase: Phase,
    /// The target assignment that the member last received from the coordinator.
    target: Option<LocalAssignment>,
    current: Option<LocalAssignment>,
    /// The assignment being reconciled while the member commits its positions.
    reconciling: Option<LocalAssignment>,
    /// The interval between heartbeats, as set by the coordinator.
    heartbeat_interval: Micros,
    /// The subscription and the assignment that were last sent to the coordinator.
    sent: (Option<Vec<Topic>>, Option<LocalAssignment>),
    /// Whether the next heartbeat must include all fields. True for the first heartbeat and after a failed heartbeat.
    send_all_fields: bool,
}

impl ConsumerProtocol {
    pub(super) fn new(assignor: Option<Rc<str>>) -> Self {
        ConsumerProtocol {
            assignor,
            phase: Phase::Joining,
            target: None,
            current: None,
            reconciling: None,
            heartbeat_interval: 0,
            sent: (None, None),
            send_all_fields: true,
        }
    }

    fn rejoin(&mut self, phase: Phase) {
        *self = ConsumerProtocol { phase, heartbeat_interval: self.heartbeat_interval, ..ConsumerProtocol::new(self.assignor.take()) };
    }

    /// Whether the consumer is in the group or joining it, and so can still leave it.
    pub(super) fn is_member(&self) -> bool {
        !matches!(self.phase, Phase::Stale | Phase::Fatal)
    }
}

/// Generates a member id as clients do: a random UUID in 22 base64 characters.
pub(super) fn new_member_id(rng: &mut Rng) -> Rc<str> {
    const LETTERS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let (high, low) = (rng.next_u64(), rng.next_u64());
    let bits = u128::from(high) << 64 | u128::from(low);
    (0..22).map(|at| char::from(LETTERS[(bits >> (at * 6)) as usize % 64])).collect::<String>().into()
}

impl Membership {
    /// Resets the member epoch and moves to `phase`. Later offset commits carry no member epoch.
    fn reset_epoch(&mut self, phase: Phase) {
        self.generation = -1;
        self.state = ConsumerMemberState::Unjoined;
        if let Some(protocol) = &mut self.consumer_protocol {
            protocol.rejoin(phase);
        }
    }
}

impl Consumer {
    /// Reconciles the assignment, and sends a heartbeat if one is due. Returns the time at which to poll again.
    pub(super) fn poll_consumer_protocol(&mut self, now: Micros, out: &mut Effects) -> Option<Micros> {
        let (polling, closing) = (self.is_in_poll(), self.closing);
        let protocol = self.membership.as_mut()?.consumer_protocol.as_mut()?;
        if protocol.phase == Phase::Stale && polling {
            protocol.phase = Phase::Joining;
        }
        if closing || !protocol.is_member() {
            return None;
        }
        if protocol.phase == Phase::Reconciling && polling {
            self.reconcile(now, out);
        }
        let m = self.membership.as_ref()?;
        let protocol = m.consumer_protocol.as_ref()?;
        if m.coordinator.is_none() || m.heartbeat.is_some() {
            return None;
        }
        let at_once = matches!(protocol.phase, Phase::Joining | Phase::Acknowledging);
        let at = if at_once { m.join_at } else { m.heartbeat_at.max(m.join_at) };
        if at > now {
            return Some(at);
        }
        self.send_heartbeat(now, out);
        None
    }

    fn send_heartbeat(&mut self, now: Micros, out: &mut Effects) {
        let ConsumerSubscription::Topics(topics) = &self.subscription else { return };
        let mut topics = topics.clone();
        topics.sort();
        topics.dedup();
        let Some(m) = &mut self.membership else { return };
        let Some(protocol) = &mut m.consumer_protocol else { return };
        let joins = protocol.phase == Phase::Joining;
        let all = joins || protocol.send_all_fields;
        let heartbeat = ConsumerGroupHeartbeat {
            group: m.group.clone(),
            member_id: m.member_id.clone(),
            epoch: if joins { 0 } else { m.generation },
            instance_id: self.config.group_instance_id.clone(),
            client_id: self.client_id.clone(),
            rebalance_timeout_ms: all.then(|| i32::try_from(self.config.max_poll_interval / MILLISECOND).unwrap_or(i32::MAX)),
            regex: None,
            rack: None,
            matches: Vec::new(),
            topics: (all || protocol.sent.0.as_ref() != Some(&topics)).then(|| topics.clone()),
            assignor: protocol.assignor.clone().filter(|_| all),
            owned: (all || protocol.sent.1 != protocol.current)
                .then(|| protocol.current.as_ref().map(|(_, partitions)| partitions.clone()).unwrap_or_default()),
        };
        protocol.sent = (Some(topics), protocol.current.clone());
        protocol.send_all_fields = false;
        if protocol.phase == Phase::Acknowledging {
            protocol.phase = if protocol.current == protocol.target { Phase::Stable } else { Phase::Reconciling };
        }
        m.heartbeat_at = now + protocol.heartbeat_interval;
        let call =
            self.send_to_coordinator(out, GroupRequest::ConsumerGroupHeartbeat(Box::new(heartbeat)), self.config.client.request_timeout);
        if let Some(m) = &mut self.membership {
            m.heartbeat = call;
        }
    }

    /// Applies the target assignment: commits, revokes the removed partitions and adds the new ones
    /// (`AbstractMembershipManager.maybeReconcile`).
    fn reconcile(&mut self, now: Micros, out: &mut Effects) {
        let Some(protocol) = self.membership.as_mut().and_then(|m| m.consumer_protocol.as_mut()) else { return };
        let Some(target) = protocol.reconciling.clone().or_else(|| protocol.target.clone()) else { return };
        if protocol.reconciling.is_none() {
            protocol.reconciling = Some(target.clone());
            // Stop reading the revoked partitions now. Any record read after this point would be read again by the partition's next owner.
            self.pending_revocation = self.positions.keys().filter(|partition| !target.1.contains(partition)).cloned().collect();
            if self.config.auto_commit {
                self.start_commit(now, CommitPurpose::Revoking, out);
            }
        }
        let Some(m) = self.membership.as_mut().filter(|m| !m.has_pending_commit(CommitPurpose::Revoking)) else { return };
        m.commit_at = now + self.config.auto_commit_interval;
        let (group, generation) = (m.group.clone(), m.generation);
        if let Some(protocol) = &mut m.consumer_protocol {
            protocol.reconciling = None;
            protocol.current = Some(target.clone());
            protocol.phase = Phase::Acknowledging;
        }
        let revoked = std::mem::take(&mut self.pending_revocation);
        if !revoked.is_empty() {
            self.positions.retain(|partition, _| !revoked.contains(partition));
            out.fact(Fact::PartitionsRevoked { group: group.clone(), partitions: revoked });
        }
        let added: Vec<TopicPartition> = target.1.iter().filter(|partition| !self.positions.contains_key(*partition)).cloned().collect();
        for partition in &added {
            self.metadata.track_topic(&partition.topic);
            self.positions.insert(partition.clone(), PartitionPosition::new(FetchState::Initializing));
        }
        if !added.is_empty() {
            out.fact(Fact::PartitionsAssigned { group, generation, partitions: target.1 });
        }
    }

    /// Drops all partitions without committing, because other members may already own them.
    fn lose_partitions(&mut self, out: &mut Effects) {
        self.pending_revocation.clear();
        let partitions: Vec<TopicPartition> = std::mem::take(&mut self.positions).into_iter().map(|(partition, _)| partition).collect();
        if let Some(m) = &mut self.membership {
            // The member no longer owns any partitions, so silently drop unsent commits and commits started for a revocation.
            m.commits.retain(|commit| commit.call.is_some() && commit.purpose != CommitPurpose::Revoking);
            if !partitions.is_empty() {
                out.fact(Fact::PartitionsRevoked { group: m.group.clone(), partitions });
            }
        }
    }

    /// Leaves the group because the application stopped calling `poll()`.
    pub(super) fn leave_after_poll_timeout(&mut self, out: &mut Effects) {
        if let Some(leave) = self.leave_heartbeat() {
            self.send_to_coordinator(out, leave, self.config.client.request_timeout);
        }
        if let Some(m) = &mut self.membership {
            m.heartbeat = None;
            m.reset_epoch(Phase::Stale);
        }
        self.lose_partitions(out);
    }

    /// Builds the heartbeat that leaves the group. Static members use epoch -2, which means a temporary leave.
    pub(super) fn leave_heartbeat(&self) -> Option<GroupRequest> {
        let m = self.membership.as_ref()?;
        Some(GroupRequest::ConsumerGroupHeartbeat(Box::new(ConsumerGroupHeartbeat {
            group: m.group.clone(),
            member_id: m.member_id.clone(),
            epoch: if self.config.group_instance_id.is_some() { -2 } else { -1 },
            instance_id: self.config.group_instance_id.clone(),
            client_id: self.client_id.clone(),
            rebalance_timeout_ms: None,
            topics: None,
            regex: None,
            rack: None,
            matches: Vec::new(),
            assignor: None,
            owned: None,
        })))
    }

    pub(super) fn on_consumer_heartbeat(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        let Some(m) = &mut self.membership else { return };
        if m.leave == Some(reply.call) {
            m.left = true;
        }
        if m.heartbeat != Some(reply.call) {
            return;
        }
        m.heartbeat = None;
        let Some(protocol) = &mut m.consumer_protocol else { return };
        match (reply.group_response(), &reply.result) {
            (Some(GroupResponse::ConsumerGroupHeartbeat { error: ErrorCode::None, epoch, heartbeat_interval_ms, assignment }), _) => {
                m.generation = *epoch;
                m.state = ConsumerMemberState::Stable;
                let interval = i64::from(*heartbeat_interval_ms) * MILLISECOND;
                if interval != protocol.heartbeat_interval {
                    protocol.heartbeat_interval = interval;
                    m.heartbeat_at = now + interval;
                }
                if let Some(assignment) = assignment {
                    protocol.set_target(assignment);
                }
            }
            (Some(GroupResponse::ConsumerGroupHeartbeat { error, .. }), _) | (_, Ok(Response::Error(error))) => {
                let error = *error;
                self.on_heartbeat_error(now, error, out);
            }
            _ => {
                protocol.send_all_fields = true;
                m.join_at = now + self.config.client.retry_backoff;
                m.coordinator = None;
            }
        }
    }

    fn on_heartbeat_error(&mut self, now: Micros, error: ErrorCode, out: &mut Effects) {
        use ErrorCode as E;
        let Some(m) = &mut self.membership else { return };
        match error {
            E::NotCoordinator | E::CoordinatorNotAvailable | E::CoordinatorLoadInProgress => {
                m.join_at = now + self.config.client.retry_backoff;
                if let Some(protocol) = &mut m.consumer_protocol {
                    protocol.send_all_fields = true;
                }
                if error != E::CoordinatorLoadInProgress {
                    m.coordinator = None;
                }
            }
            // The member rejoins without any partitions.
            E::FencedMemberEpoch | E::UnknownMemberId => {
                m.reset_epoch(Phase::Joining);
                self.lose_partitions(out);
            }
            _ => {
                m.reset_epoch(Phase::Fatal);
                self.lose_partitions(out);
                self.fail(error.to_exception(), out);
            }
        }
    }
}

impl ConsumerProtocol {
    fn set_target(&mut self, partitions: &[TopicPartition]) {
        let number = match &self.target {
            Some((_, known)) if known == partitions => return,
            Some((number, _)) => number.wrapping_add(1),
            None => 0,
        };
        self.target = Some((number, partitions.to_vec()));
        self.phase = Phase::Reconciling;
    }
}
