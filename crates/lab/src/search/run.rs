//! One run of a search: a copy of the cluster into which faults are injected. The run continues until the cluster has recovered, and the
//! promise is then checked.

use super::fault::CandidateFault;
use crate::kafka::record::RecordId;
use crate::sim::{Micros, SECOND};
use crate::world::World;
use crate::world::account::ClientAccounting;
use crate::world::apply::Refusal;
use crate::world::command::{Command, When};
use crate::world::trace::TraceEntry;
use std::rc::Rc;

/// The longest time that a run continues after its last fault has ended. It exceeds the producers' delivery timeout of two minutes.
const RECOVERY_TIMEOUT: Micros = 150 * SECOND;

#[derive(Clone, Debug)]
pub(super) struct SearchRun {
    pub(super) world: World,
    /// The clients' history, tracked only if the promise needs it.
    pub(super) account: Option<ClientAccounting>,
    /// The injected faults, each with its end time. Faults that have ended are removed at the next injection.
    pub(super) active_faults: Vec<(Rc<CandidateFault>, Micros)>,
    /// The time at which each `meanwhile` command takes effect.
    pub(super) command_times: Vec<Micros>,
    /// The time by which all faults have ended and all `meanwhile` commands have taken effect.
    calm_at: Micros,
    /// The `degradation` of the cluster before the first fault.
    initial_degradation: usize,
    /// The number of consumers without a position before the first fault.
    initial_idle_consumers: usize,
    checked_at: Micros,
    /// The records that had no outcome at the last check for recovery.
    awaited: Option<Vec<RecordId>>,
}

impl SearchRun {
    /// Creates a run that starts at the world's current time.
    pub(super) fn new(world: World, account: Option<ClientAccounting>) -> SearchRun {
        let (now, missing, idle) = (world.now, world.degradation(), idle_consumers(&world));
        SearchRun {
            world,
            account,
            active_faults: Vec::new(),
            command_times: Vec::new(),
            calm_at: now,
            initial_degradation: missing,
            initial_idle_consumers: idle,
            checked_at: now,
            awaited: None,
        }
    }

    /// Applies the `meanwhile` commands. If one is refused, returns its index and the reason.
    pub(super) fn apply_traffic(&mut self, meanwhile: &[Command]) -> Result<(), (usize, Refusal)> {
        for (index, command) in meanwhile.iter().enumerate() {
            self.world.apply(command).map_err(|refusal| (index, refusal))?;
            let delay = if let Command::After { delay, .. } = command { *delay } else { 0 };
            self.command_times.push(self.world.now + delay);
            self.calm_at = self.calm_at.max(self.world.now + delay);
        }
        self.collect_facts();
        Ok(())
    }

    /// Drains the world's new facts, passes them to the account, and returns them.
    fn collect_facts(&mut self) -> Vec<TraceEntry> {
        let facts = self.world.drain_facts();
        if let Some(account) = &mut self.account {
            account.on_facts(&self.world, &facts);
        }
        facts
    }

    /// Runs the simulation up to `when`.
    pub(super) fn run_until(&mut self, when: When) {
        while self.world.is_due_before(when) {
            self.world.step();
            self.collect_facts();
        }
        self.world.idle_to(when.at);
    }

    /// Starts a fault now. Returns `false` if that is not possible, such as killing a broker that is already down.
    pub(super) fn inject(&mut self, fault: &Rc<CandidateFault>, lasts: Micros) -> bool {
        if !fault.commands(lasts).all(|command| self.world.apply(&command).is_ok()) {
            return false;
        }
        self.collect_facts();
        let until = self.world.now + lasts;
        self.active_faults.retain(|(_, until)| *until > self.world.now);
        self.active_faults.push((fault.clone(), until));
        (self.calm_at, self.checked_at, self.awaited) = (self.calm_at.max(until), self.world.now, None);
        true
    }

    /// Runs at most `steps` steps, calling `watch` after each with the facts that it emitted. Returns `true` once the run is over.
    pub(super) fn advance(&mut self, steps: usize, mut watch: impl FnMut(&World, &[TraceEntry])) -> bool {
        for _ in 0..steps {
            let look_at = self.checked_at + SECOND;
            if !self.world.step_until(look_at) {
                self.checked_at = look_at;
                if self.is_over() {
                    return true;
                }
                continue;
            }
            let facts = self.collect_facts();
            watch(&self.world, &facts);
        }
        false
    }

    /// Whether the run can end, because the cluster has recovered or the recovery timeout has passed. A recovered cluster is as healthy as
    /// before the first fault, and every record in `awaited` has an outcome.
    fn is_over(&mut self) -> bool {
        let now = self.world.now;
        if now < self.calm_at {
            return false;
        }
        let open = unanswered(&self.world);
        let is_answered = self.awaited.as_ref().is_some_and(|awaited| !awaited.iter().any(|record| open.contains(record)));
        self.awaited = Some(open);
        let is_read =
            self.account.as_ref().is_none_or(|account| !account.has_unread() && idle_consumers(&self.world) <= self.initial_idle_consumers);
        (is_answered && is_read && self.world.has_healed(self.initial_degradation)) || now >= self.calm_at + RECOVERY_TIMEOUT
    }
}

fn unanswered(world: &World) -> Vec<RecordId> {
    let running = world.producers().filter(|(node, _)| world.is_up(**node));
    running.flat_map(|(node, _)| world.ledger.recent_sends(*node)).filter(|sent| !sent.is_complete()).map(|sent| sent.record).collect()
}

/// Counts the consumers that have no position. A restarted consumer has none until it rejoins its group, and may then read records again.
fn idle_consumers(world: &World) -> usize {
    world.consumers().filter(|(_, consumer)| consumer.client.positions().all(|(_, position)| position.valid_offset().is_none())).count()
}
