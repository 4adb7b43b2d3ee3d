//! One run of a search: a copy of the cluster in which faults strike. It goes on until the cluster has healed; then it can be judged.

use super::fault::Fault;
use crate::kafka::record::RecordId;
use crate::sim::{Micros, SECOND};
use crate::world::World;
use crate::world::account::Account;
use crate::world::apply::Refusal;
use crate::world::command::{Command, When};
use crate::world::trace::Entry;
use std::rc::Rc;

/// How long a run goes on at most after its last fault has ended. Producers give up after two minutes.
const AFTERWARDS: Micros = 150 * SECOND;

#[derive(Clone, Debug)]
pub(super) struct Run {
    pub(super) world: World,
    /// What it does to clients, if the promise is about that.
    pub(super) account: Option<Account>,
    /// The faults that have not ended yet, and until when each lasts.
    pub(super) lasting: Vec<(Rc<Fault>, Micros)>,
    /// When the clients will have been given everything that they do meanwhile.
    pub(super) busy_until: Vec<Micros>,
    /// When the last fault ends and clients have been given everything.
    calm_at: Micros,
    /// How much was missing before the first fault.
    missing: usize,
    /// How many consumers had nothing to read from then.
    idle: usize,
    looked_at: Micros,
    /// The records that had no answer when it looked last.
    awaited: Option<Vec<RecordId>>,
}

impl Run {
    /// A run that begins now.
    pub(super) fn new(world: World, account: Option<Account>) -> Run {
        let (now, missing, idle) = (world.now, world.degradation(), idle(&world));
        Run { world, account, lasting: Vec::new(), busy_until: Vec::new(), calm_at: now, missing, idle, looked_at: now, awaited: None }
    }

    /// Gives clients what they do meanwhile. An error comes with the index of the command.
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

    /// Takes what has just happened, and tells the account.
    fn hear(&mut self) -> Vec<Entry> {
        let facts = self.world.drain_facts();
        if let Some(account) = &mut self.account {
            account.hear_latest(&self.world, &facts);
        }
        facts
    }

    /// Goes on to a place.
    pub(super) fn go_to(&mut self, when: When) {
        while self.world.is_due_before(when) {
            self.world.step();
            self.hear();
        }
        self.world.idle_to(when.at);
    }

    /// Lets a fault begin now. False if it is not possible: a broker that is down can't be killed.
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

    /// Goes on for at most so many steps, and shows each to `watch` with the facts that it stated. True once the run is over.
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

    /// Whether the cluster is as whole as before the first fault, and everything sent before the last look has its answer.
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

/// How many consumers have no position. One that was restarted waits for its group, and may then read again what it had read.
fn idle(world: &World) -> usize {
    world.consumers().filter(|(_, consumer)| consumer.client.positions().all(|(_, position)| position.known().is_none())).count()
}
