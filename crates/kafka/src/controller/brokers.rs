//! The brokers of the cluster: registration, heartbeats, fencing and controlled shutdown (ClusterControlManager, BrokerHeartbeatManager).

use super::{BrokerContact, Controller, partition_change};
use crate::effect::Effects;
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::java;
use crate::metadata::MetadataRecord;
use crate::metadata::registration::NO_LEADER;
use crate::protocol::{AdminError, BrokerEpoch, BrokerRegistrationRequest, Response};
use crate::sim::{MILLISECOND, Micros};
use crate::timer::ControllerTimer;

/// The delay between fencing one stale broker and checking for the next.
const FENCE_RECHECK_DELAY: Micros = 10 * MILLISECOND;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ControlState {
    Fenced,
    Unfenced,
    ControlledShutdown,
    ShutdownNow,
}

impl Controller {
    /// Whether the broker, with this epoch, has contacted the controller within the session timeout.
    pub(crate) fn has_valid_session(&self, now: Micros, broker: i32, epoch: i64) -> bool {
        self.contacts.get(&broker).is_some_and(|c| c.epoch == epoch && now - c.last_at <= self.settings.session_timeout)
    }

    pub(super) fn fence_interval(&self) -> Micros {
        (self.settings.session_timeout / 8).max(MILLISECOND)
    }

    /// Schedules the first check of the brokers' sessions after `pause`, unless the checks have begun
    /// (`QuorumController.rescheduleMaybeFenceStaleBrokers`).
    pub(super) fn begin_session_checks(&mut self, now: Micros, pause: Micros, out: &mut Effects) {
        if !std::mem::replace(&mut self.checks_sessions, true) {
            self.schedule_fence_check(now, pause, out);
        }
    }

    fn schedule_fence_check(&mut self, now: Micros, pause: Micros, out: &mut Effects) {
        self.fence_timer_id += 1;
        self.set_timer(now + pause, ControllerTimer::FenceStaleBroker(self.fence_timer_id), out);
    }

    pub(super) fn register_broker(&mut self, now: Micros, request: &BrokerRegistrationRequest) -> Result<Response, ErrorCode> {
        let (broker, incarnation) = (request.broker, request.incarnation);
        let mut epoch = self.image.end_offset;
        let known = self.image.brokers.get(&broker).map(|b| (b.incarnation, b.epoch));
        match known {
            Some((known, stored)) if known == incarnation => epoch = stored,
            Some((_, stored)) if self.has_valid_session(now, broker, stored) => {
                let error = ErrorCode::DuplicateBrokerRegistration;
                self.defer_fact(Fact::RegistrationRefused { broker, error });
                return Err(error);
            }
            // Before 4.0, only fencing removes a broker from its ISRs. It stays in them if nothing has noticed that its session expired.
            _ if !self.checks_sessions => {}
            // An unregistered broker may still be in an ELR. Its previous epoch is no longer stored, so its shutdown counts as unclean.
            _ => {
                let clean = known.is_some_and(|(_, stored)| stored == request.previous_epoch);
                let event = match clean || !self.settings.elr_enabled {
                    true => partition_change::broker_fenced,
                    false => partition_change::broker_shut_down_uncleanly,
                };
                if let Err(error) = self.check_partition_changes(|p, rules, active| event(p, broker, rules, active)) {
                    self.defer_fact(Fact::RegistrationRefused { broker, error });
                    return Err(error);
                }
                self.change_partitions(|p, rules, active| event(p, broker, rules, active));
            }
        }
        let (rack, directories) = (request.rack.clone(), request.directories.clone());
        self.write(MetadataRecord::RegisterBroker { broker, incarnation, rack, epoch, directories });
        let contact = BrokerContact { epoch, last_at: now, metadata_offset: -1, controlled_shutdown_offset: None };
        self.contacts.insert(broker, contact);
        self.defer_fact(Fact::BrokerRegistered { broker, epoch });
        Ok(Response::BrokerRegistration { epoch })
    }

    pub(super) fn unregister_broker(&mut self, broker: i32) -> Result<(), AdminError> {
        if !self.image.brokers.contains_key(&broker) {
            return Err((ErrorCode::BrokerIdNotRegistered, format!("Broker ID {broker} is not currently registered")).into());
        }
        self.check_partition_changes(|p, rules, active| partition_change::broker_unregistered(p, broker, rules, active))?;
        self.change_partitions(|p, rules, active| partition_change::broker_unregistered(p, broker, rules, active));
        self.write(MetadataRecord::UnregisterBroker { broker });
        self.contacts.remove(&broker);
        self.defer_fact(Fact::BrokerUnregistered { broker });
        Ok(())
    }

    pub(super) fn on_heartbeat(
        &mut self,
        now: Micros,
        broker: BrokerEpoch,
        metadata_offset: i64,
        want_fence: bool,
        want_shut_down: bool,
    ) -> Result<Response, ErrorCode> {
        let registration = self.image.brokers.get(&broker.id).ok_or(ErrorCode::BrokerIdNotRegistered)?;
        if registration.epoch != broker.epoch {
            return Err(ErrorCode::StaleBrokerEpoch);
        }
        let (fenced, stopping, registered_at) = (registration.fenced, registration.in_controlled_shutdown, registration.epoch);
        let is_caught_up = metadata_offset >= registered_at;
        let state = match (fenced, stopping) {
            (true, _) => ControlState::Fenced,
            (false, false) => ControlState::Unfenced,
            (false, true) => ControlState::ControlledShutdown,
        };
        let leads = || self.image.topics.values().any(|t| t.partitions.iter().any(|p| p.leader == broker.id));
        let next = match state {
            ControlState::Fenced if want_shut_down => ControlState::ShutdownNow,
            ControlState::Fenced if !want_fence && is_caught_up => ControlState::Unfenced,
            ControlState::Unfenced if want_fence && want_shut_down => ControlState::ShutdownNow,
            ControlState::Unfenced if want_fence => ControlState::Fenced,
            ControlState::Unfenced if want_shut_down && leads() => ControlState::ControlledShutdown,
            ControlState::Unfenced if want_shut_down => ControlState::ShutdownNow,
            ControlState::ControlledShutdown if !leads() && self.all_brokers_saw_shutdown(broker.id) => ControlState::ShutdownNow,
            same => same,
        };
        if (state, next) == (ControlState::Fenced, ControlState::Unfenced) {
            self.check_partition_changes(|p, rules, active| partition_change::broker_unfenced(p, broker.id, rules, active))?;
        }
        let contact = self.contacts.entry(broker.id).or_insert(BrokerContact {
            epoch: broker.epoch,
            last_at: now,
            metadata_offset,
            controlled_shutdown_offset: None,
        });
        contact.epoch = broker.epoch;
        contact.last_at = now;
        contact.metadata_offset = metadata_offset;
        if next != state {
            match next {
                ControlState::Fenced => self.fence_broker(broker.id, false),
                ControlState::Unfenced => self.unfence(broker.id),
                ControlState::ControlledShutdown => self.begin_shutdown(broker.id),
                ControlState::ShutdownNow => self.fence_broker(broker.id, false),
            }
        }
        Ok(Response::BrokerHeartbeat {
            is_caught_up,
            is_fenced: matches!(next, ControlState::Fenced | ControlState::ShutdownNow),
            should_shut_down: next == ControlState::ShutdownNow,
        })
    }

    /// Whether all active brokers have seen the leadership changes for the shutdown of the broker `stopping`.
    fn all_brokers_saw_shutdown(&self, stopping: i32) -> bool {
        let Some(offset) = self.contacts.get(&stopping).and_then(|c| c.controlled_shutdown_offset) else { return true };
        self.image
            .brokers
            .iter()
            .filter(|(id, b)| **id != stopping && b.is_active())
            .all(|(id, b)| self.contacts.get(id).is_some_and(|c| c.epoch == b.epoch && c.metadata_offset >= offset))
    }

    fn fence_broker(&mut self, broker: i32, expired: bool) {
        let stopping = self.image.brokers.get(&broker).is_some_and(|b| b.in_controlled_shutdown);
        let was_fenced = self.image.brokers.get(&broker).is_none_or(|b| b.fenced);
        if was_fenced {
            return;
        }
        self.change_partitions(|p, rules, active| partition_change::broker_fenced(p, broker, rules, active));
        self.write(MetadataRecord::BrokerRegistrationChange { broker, fenced: true, in_controlled_shutdown: stopping });
        self.defer_fact(Fact::BrokerFenced { broker, silent: expired.then_some(self.settings.session_timeout) });
    }

    fn unfence(&mut self, broker: i32) {
        self.write(MetadataRecord::BrokerRegistrationChange { broker, fenced: false, in_controlled_shutdown: false });
        self.defer_fact(Fact::BrokerUnfenced { broker });
        // Pass `NO_LEADER` instead of the broker's id: the image already shows the broker as unfenced, so it can be elected anyway.
        self.change_partitions(|p, rules, active| partition_change::broker_unfenced(p, NO_LEADER, rules, active));
    }

    fn begin_shutdown(&mut self, broker: i32) {
        self.write(MetadataRecord::BrokerRegistrationChange { broker, fenced: false, in_controlled_shutdown: true });
        self.defer_fact(Fact::ShutdownStarted { broker });
        self.change_partitions(|p, rules, active| partition_change::broker_fenced(p, broker, rules, active));
        let offset = self.image.end_offset - 1;
        if let Some(contact) = self.contacts.get_mut(&broker) {
            contact.controlled_shutdown_offset = Some(offset);
        }
    }

    /// Fences at most one broker whose session has expired. After fencing a broker, schedules the next check soon
    /// (QuorumController.maybeFenceReplicas).
    pub(super) fn fence_stale_broker(&mut self, now: Micros, out: &mut Effects) {
        let expired: Vec<(i32, i64)> = self
            .image
            .brokers
            .iter()
            .filter(|(id, b)| !b.fenced && !self.has_valid_session(now, **id, b.epoch))
            .map(|(id, b)| (*id, b.epoch))
            .collect();
        let hash = |id: i32, epoch: i64| id.wrapping_mul(31).wrapping_add((epoch ^ (epoch >> 32)) as i32);
        let contacts = self.contacts.iter().map(|(id, c)| (hash(*id, c.epoch), (*id, c.epoch)));
        let order = java::hash_map_order(contacts, java::DEFAULT_CAPACITY);
        let first = order.iter().find(|e| expired.contains(e)).or(expired.first());
        match first {
            Some((broker, _)) => {
                self.fence_broker(*broker, true);
                self.schedule_fence_check(now, FENCE_RECHECK_DELAY, out);
            }
            None => self.schedule_fence_check(now, self.fence_interval(), out),
        }
    }
}
