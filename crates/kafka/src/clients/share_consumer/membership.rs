//! A share consumer's group membership: finds the coordinator and sends heartbeats, whose responses carry the assignment
//! (ShareMembershipManager, ShareHeartbeatRequestManager).

use super::ShareConsumer;
use crate::clients::coordinator::CoordinatorLookup;
use crate::effect::{CallId, Channel, Effects, Reply};
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::java;
use crate::protocol::share::{ShareRequest, ShareResponse};
use crate::protocol::{Request, Response};
use crate::record::TopicPartition;
use crate::sim::rng::Rng;
use crate::sim::{Micros, NodeId};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The epoch of a member that leaves (ShareGroupHeartbeatRequest.LEAVE_GROUP_MEMBER_EPOCH).
const LEAVE_GROUP_MEMBER_EPOCH: i32 = -1;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct ShareMembership {
    client_id: Rc<str>,
    group: Rc<str>,
    /// The member id, which the member generates itself.
    pub(super) member_id: Rc<str>,
    /// The member epoch; 0 while the consumer is not in the group.
    epoch: i32,
    pub(super) assignment: Vec<TopicPartition>,
    coordinator: Option<NodeId>,
    coordinator_lookup: CoordinatorLookup,
    /// The in-flight heartbeat and the epoch that it carries.
    heartbeat: Option<(CallId, i32)>,
    heartbeat_at: Micros,
    /// Whether the member left because it exceeded `max.poll.interval.ms`. It rejoins on the next poll.
    stale: bool,
    /// Whether a heartbeat failed with a non-retriable error.
    fatal: bool,
    left: bool,
}

impl ShareMembership {
    pub(super) fn new(client_id: Rc<str>, group: Rc<str>) -> ShareMembership {
        ShareMembership {
            client_id,
            group,
            member_id: "".into(),
            epoch: 0,
            assignment: Vec::new(),
            coordinator: None,
            coordinator_lookup: CoordinatorLookup::default(),
            heartbeat: None,
            heartbeat_at: 0,
            stale: false,
            fatal: false,
            left: false,
        }
    }

    pub(super) fn generate_member_id(&mut self, rng: &mut Rng) {
        self.member_id = format!("{}-{}", self.client_id, java::random_uuid(rng)).into();
    }

    pub(super) fn group(&self) -> &Rc<str> {
        &self.group
    }

    pub(super) fn has_left(&self) -> bool {
        self.left
    }

    /// Makes the next heartbeat due immediately.
    pub(super) fn request_heartbeat(&mut self, now: Micros) {
        self.heartbeat_at = now;
    }

    pub(super) fn on_lost(&mut self, peer: NodeId) {
        if self.coordinator == Some(peer) {
            self.coordinator = None;
        }
    }
}

impl ShareConsumer {
    /// Finds the coordinator and sends heartbeats. Returns the time of the next poll.
    pub(super) fn poll_group(&mut self, now: Micros, out: &mut Effects) -> Option<Micros> {
        let closes = self.close_deadline.is_some();
        if closes && self.has_sessions() {
            return None;
        }
        let idle_until = self.polled_at.saturating_add(self.config.max_poll_interval);
        let m = &mut self.membership;
        if m.left || m.fatal && !closes {
            return None;
        }
        if closes && m.epoch == 0 && m.heartbeat.is_none() {
            m.left = true;
            return None;
        }
        let Some(coordinator) = m.coordinator else {
            return m.coordinator_lookup.poll(now, &m.group, &mut self.metadata, &self.config.client, out);
        };
        if m.heartbeat.is_some() {
            return None;
        }
        let is_idle = now >= idle_until;
        let epoch = match (closes || is_idle && !m.stale, m.stale && is_idle) {
            (true, _) => LEAVE_GROUP_MEMBER_EPOCH,
            (_, true) => return None,
            _ if m.heartbeat_at > now => return Some(m.heartbeat_at.min(idle_until)),
            _ => m.epoch,
        };
        m.stale = is_idle;
        let (group, member_id, client_id) = (m.group.clone(), m.member_id.clone(), m.client_id.clone());
        let request = ShareRequest::Heartbeat { group, member_id, client_id, epoch, topics: Some(self.topics.clone()), rack: None };
        let call = out.call(coordinator, Channel::Control, Request::Share(request), self.config.client.request_timeout);
        m.heartbeat = Some((call, epoch));
        None
    }

    pub(super) fn on_find_coordinator_response(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        let m = &mut self.membership;
        if let Some(Ok(broker)) = m.coordinator_lookup.on_reply(now, reply, &self.config.client, out) {
            m.coordinator = Some(broker);
        }
    }

    pub(super) fn on_heartbeat(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        use ErrorCode as E;
        let m = &mut self.membership;
        let Some((_, asked)) = m.heartbeat.filter(|(call, _)| *call == reply.call) else { return };
        m.heartbeat = None;
        if asked == LEAVE_GROUP_MEMBER_EPOCH {
            m.left = self.close_deadline.is_some();
            return self.lose_membership(out);
        }
        let retry_at = now + self.config.client.retry_backoff;
        match &reply.result {
            Ok(Response::Share(response)) => {
                let ShareResponse::Heartbeat { epoch, interval, assignment } = &**response else { return };
                m.epoch = *epoch;
                m.heartbeat_at = now + interval;
                if m.assignment != *assignment {
                    // Send the next heartbeat immediately, to acknowledge the new assignment.
                    m.heartbeat_at = now;
                    let revoked: Vec<TopicPartition> = m.assignment.iter().filter(|p| !assignment.contains(p)).cloned().collect();
                    m.assignment = assignment.clone();
                    let group = m.group.clone();
                    if !revoked.is_empty() {
                        out.fact(Fact::PartitionsRevoked { group: group.clone(), partitions: revoked });
                    }
                    out.fact(Fact::PartitionsAssigned { group, generation: *epoch, partitions: assignment.clone() });
                }
            }
            Ok(Response::Error(E::UnknownMemberId | E::FencedMemberEpoch)) => {
                m.heartbeat_at = now;
                self.lose_membership(out);
            }
            Ok(Response::Error(E::CoordinatorLoadInProgress)) => m.heartbeat_at = retry_at,
            Ok(Response::Error(error)) if !error.is_retriable() => {
                m.fatal = true;
                self.fail((*error).into(), out);
            }
            _ => {
                m.coordinator = None;
                m.heartbeat_at = retry_at;
            }
        }
    }

    /// Resets the member epoch and drops the assignment. The consumer then rejoins unless it is closing.
    fn lose_membership(&mut self, out: &mut Effects) {
        let m = &mut self.membership;
        m.epoch = 0;
        let partitions = std::mem::take(&mut m.assignment);
        if !partitions.is_empty() {
            out.fact(Fact::PartitionsRevoked { group: m.group.clone(), partitions });
        }
    }
}
