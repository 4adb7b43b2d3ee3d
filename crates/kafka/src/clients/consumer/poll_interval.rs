//! Makes a member leave its group if its application does not call `poll()` within `max.poll.interval.ms` (KIP-62).

use super::Consumer;
use super::membership::{ConsumerMemberState, Membership};
use crate::effect::Effects;
use crate::fact::Fact;
use crate::sim::{MILLISECOND, Micros};

/// The shortest time that the application lets `poll()` wait for records.
const MIN_EMPTY_POLL_DURATION: Micros = 50 * MILLISECOND;

impl Membership {
    /// Whether `max.poll.interval.ms` applies. A classic member's heartbeat thread is disabled while it waits for its JoinGroup response
    /// (`MemberState.hasNotJoinedGroup`).
    pub(super) fn has_poll_deadline(&self) -> bool {
        let is_joining = self.state == ConsumerMemberState::PreparingRebalance && self.consumer_protocol.is_none();
        self.state != ConsumerMemberState::Unjoined && !is_joining
    }
}

impl Consumer {
    /// Leaves the group if more than `max.poll.interval.ms` has passed since the last `poll()`. Otherwise returns the deadline for the next
    /// `poll()`.
    pub(super) fn check_poll_interval(&mut self, now: Micros, out: &mut Effects) -> Option<Micros> {
        let late = self.last_poll.is_some_and(|last| now - last > self.config.max_poll_interval);
        if self.is_in_poll() {
            self.last_poll = Some(now);
        }
        // The consumer protocol checks the time only while it has a coordinator (`AbstractHeartbeatRequestManager.poll`).
        let m = self.membership.as_ref().filter(|m| m.consumer_protocol.is_none() || m.coordinator.is_some())?;
        if late && m.has_poll_deadline() && !self.closing {
            out.fact(Fact::PollOverdue { group: m.group.clone() });
            if m.consumer_protocol.is_some() {
                self.leave_after_poll_timeout(out);
                return None;
            }
            if self.config.group_instance_id.is_none() {
                let leave = m.leave_request();
                self.send_to_coordinator(out, leave, self.config.client.request_timeout);
            }
            self.membership.as_mut()?.reset_generation(true);
            return None;
        }
        self.max_poll_deadline().map(|at| at + 1)
    }

    /// The time of the next `poll()` if no response arrives. Without that call, a long wait would look like a paused process.
    pub(super) fn next_empty_poll(&self, now: Micros) -> Option<Micros> {
        let is_needed = self.is_in_poll() && self.membership.as_ref()?.has_poll_deadline();
        is_needed.then(|| now + (self.config.max_poll_interval / 2).max(MIN_EMPTY_POLL_DURATION))
    }
}
