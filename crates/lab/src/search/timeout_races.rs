//! Recognizes the faults that make a timeout expire at one time and not at another. That can happen after their end, when the cluster
//! already looks healthy.

use super::durations::outlasting;
use super::fault::{CandidateFault, FaultKind};
use super::run::Injection;
use crate::sim::{Micros, NodeId, SECOND};
use crate::world::World;
use std::rc::Rc;

/// With Kafka's defaults, a periodic check notices an expired session within this time.
const DEFAULT_CHECK_DELAY: Micros = 4 * SECOND;

#[derive(Clone, Debug, Default)]
pub(super) struct TimeoutRaces {
    /// The durations that are near a timeout.
    durations: Rc<[Micros]>,
    /// Whether a controller has lost power, and the others were no majority. The brokers' attempts to connect then become rare, and chance
    /// decides whether one comes within the session that the next active controller grants.
    pub(super) has_silent_quorum: bool,
}

impl TimeoutRaces {
    /// Keeps the `durations` that are near one of the `timeouts`. A timeout counts from the last heartbeat before the fault, TCP's
    /// retransmissions can almost double the length of a cut, and the expiry is checked only periodically.
    pub(super) fn new(world: &World, durations: impl Iterator<Item = Micros>, timeouts: &[Micros]) -> TimeoutRaces {
        // The controller checks its sessions eight times per timeout (`QuorumController.maybeFenceStaleBrokerPeriodNs`).
        let check_delay = DEFAULT_CHECK_DELAY.max(world.session_timeout() / 8);
        let is_near = |lasts: &Micros| timeouts.iter().any(|timeout| timeout / 2 < *lasts && *lasts < timeout + check_delay);
        TimeoutRaces { durations: durations.filter(is_near).collect(), has_silent_quorum: false }
    }

    /// Notes a fault that has just begun.
    pub(super) fn on_fault(&mut self, world: &World, fault: &CandidateFault) {
        let controllers = || world.controllers.keys();
        self.has_silent_quorum |= fault.kind == FaultKind::PowerLoss
            && controllers().any(|id| fault.nodes.contains(&world.process_of(NodeId(*id))))
            && controllers().filter(|id| world.is_running(**id)).count() * 2 <= controllers().count();
    }

    /// How long after the end of these faults a race can be open, or `None` if they cause none.
    pub(super) fn open_for(&self, world: &World, injections: &[Injection]) -> Option<Micros> {
        let durations = || injections.iter().filter_map(|injection| injection.lasts.finite());
        let of_quorum = self.has_silent_quorum.then(|| world.session_timeout()).filter(|session| durations().any(|lasts| lasts > *session));
        durations().filter(|lasts| self.durations.contains(lasts)).chain(of_quorum).max().map(outlasting)
    }
}
