//! One run of a search: a copy of the cluster into which faults are injected. The run continues until the cluster has recovered, and the
//! promise is then checked.

use super::fault::Fault;
use crate::kafka::record::RecordId;
use crate::sim::{Micros, SECOND};
use crate::world::World;
use crate::world::account::Account;
use crate::world::apply::Refusal;
use crate::world::command::{Command, When};
use crate::world::trace::Entry;
use std::rc::Rc;

/// The longest time that a run continues after its last fault has ended. It exceeds the producers' delivery timeout of two minutes.
const AFTERWARDS: Micros = 150 * SECOND;

#[derive(Clone, Debug)]
pub(super) struct Run {
    pub(super) world: World,
    /// The clients' history, tracked only if the promise needs it.
    pub(super) account: Option<Account>,
    /// The injected faults, each with its end time. Faults that have ended are removed at the next injection.
    pub(super) lasting: Vec<(Rc<Fault>, Micros)>,
    /// The time at which each `meanwhile` command takes effect.
    pub(super) busy_until: Vec<Micros>,
    /// When the last fault has ended and the last `meanwhile` command has taken effect.
    calm_at: Micros,
    /// The `degradation` of the cluster before the first fault.
    missing: usize,
    /// The number of consumers without a position before the first fault.
    idle: usize,
    looked_at: Micros,
    /// The records that had no outcome at the last check for recovery.
    awaited: Option<Vec<RecordId>>,
}

impl Run {
    /// Creates a run that starts at the world's current time.
    pub(super) fn new(world: World, account: Option<Account>) -> Run {
        let (now, missing, idle) = (world.now, world.degradation(), idle(&world));
        Run { world, account, lasting: Vec::new(), busy_until: Vec::new(), calm_at: now, missing, idle, looked_at: now, awaited: None }
    }

    /// Applies the `meanwhile` commands. If one is refused, returns its index and the reason.
    pub(super) fn give(&mut self, meanwhile: &[Command]) -> Result<(), (usize, Refusal)> {
        for (index, command) in meanwhile.iter().enumerate() {
            self.world.apply(command).map_err(|refusal| (index, refusal))?;
            let delay = if let Command::After { delay, .. } = command { *delay } else { 0 };
            self.busy_until.push(self.world.now + delay);
            self.calm_at = self.calm_at.max(self.world.now + delay);
        }
        self.hear();
        Ok(())
    }

    /// Drains the world's new facts, passes them to the account, and returns them.
    fn hear(&mut self) -> Vec<Entry> {
        let facts = self.world.drain_facts();
        if let Some(account) = &mut self.account {
            account.hear_latest(&self.world, &facts);
        }
        facts
    }

    /// Runs the simulation up to `when`.
    pub(super) fn go_to(&mut self, when: When) {
        while self.world.is_due_before(when) {
            self.world.step();
            self.hear();
        }
        self.world.idle_to(when.at);
    }

    /// Starts a fault now. Returns `false` if that is not possible, such as killing a broker that is already down.
    pub(super) fn strike(&mut self, fault: &Rc<Fault>, lasts: Micros) -> bool {
        if !fault.commands(lasts).all(|command| self.world.apply(&command).is_ok()) {
            return false;
        }
        self.hear();
        let until = self.world.now + lasts;
        self.lasting.retain(|(_, until)| *until > self.world.now);
        self.lasting.push((fault.clone(), until));
        (self.calm_at, self.looked_at, self.awaited) = (self.calm_at.max(until), self.world.now, None);
        true
    }

    /// Runs at most `steps` steps, calling `watch` after each with the facts that it emitted. Returns `true` once the run is over.
    pub(super) fn advance(&mut self, steps: usize, mut watch: impl FnMut(&World, &[Entry])) -> bool {
        for _ in 0..steps {
            let look_at = self.looked_at + SECOND;
            if !self.world.step_until(look_at) {
                self.looked_at = look_at;
                if self.is_over() {
                    return true;
                }
                continue;
            }
            let facts = self.hear();
            watch(&self.world, &facts);
        }
        false
    }

    /// Whether the run can end: the cluster is as healthy as before the first fault and all records pending at the last check have an
    /// outcome, or the recovery timeout has passed.
    fn is_over(&mut self) -> bool {
        let now = self.world.now;
        if now < self.calm_at {
            return false;
        }
        let open = unanswered(&self.world);
        let is_answered = self.awaited.as_ref().is_some_and(|awaited| !awaited.iter().any(|record| open.contains(record)));
        self.awaited = Some(open);
        let is_read = self.account.as_ref().is_none_or(|account| !account.has_unread() && idle(&self.world) <= self.idle);
        (is_answered && is_read && self.world.has_healed(self.missing)) || now >= self.calm_at + AFTERWARDS
    }
}

fn unanswered(world: &World) -> Vec<RecordId> {
    let running = world.producers().filter(|(node, _)| world.is_up(**node));
    running.flat_map(|(node, _)| world.ledger.sends(*node)).filter(|sent| !sent.is_answered()).map(|sent| sent.record).collect()
}

/// Counts the consumers that have no position. A restarted consumer has none until it rejoins its group, and may then read records again.
fn idle(world: &World) -> usize {
    world.consumers().filter(|(_, consumer)| consumer.client.positions().all(|(_, position)| position.known().is_none())).count()
}
