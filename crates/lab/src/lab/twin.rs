//! The same run once more with one thing changed. It follows the playhead of the run that it repeats, and is a recording of its own.

use super::change::Change;
use super::comparison::{Comparison, Heard};
use super::group_protocol::GroupProtocol;
use super::{Lab, Prefix, Recorded};
use crate::sim::Micros;
use crate::world::apply::CommandId;
use crate::world::command::Command;
use std::rc::Rc;

/// The most steps of a twin: a few seconds of real time in a browser.
const MOST_STEPS: u64 = 4_000_000;

/// Why a run can't be repeated to its end.
#[derive(Clone, Debug, PartialEq)]
pub enum Stopped {
    /// The brokers' version doesn't know the protocol.
    Unknown,
    /// The command isn't possible as it was changed.
    Refused(Rc<Command>),
    /// Programs outside of the simulation took part, and nobody knows what they would have done.
    Outside,
    /// It would take too long.
    TooLong,
}

#[derive(Clone, Debug)]
pub struct Twin {
    pub change: Change,
    /// Until the first command that differs it is the run itself.
    pub lab: Lab,
    pub stopped: Option<Stopped>,
    /// The commands that differ, by their numbers in the run and here.
    pub changed: [Vec<u64>; 2],
    /// The first command that the change is about, by its index.
    first: usize,
    /// The run's commands that were given.
    given: Prefix,
    /// A command of the set-up without its answer: the next one began with that.
    awaited: Option<CommandId>,
    /// The set-up took longer here than in the run.
    is_late: bool,
    steps: u64,
}

impl Twin {
    /// Begins just before the first command that differs. `None` if the run has had no such command yet.
    pub fn new(run: &Lab, change: Change) -> Option<Twin> {
        let first = change.first(&run.commands()[..run.applied()])?;
        let knows = run.world().created.as_ref().is_some_and(|cluster| cluster.profile.has_consumer_protocol());
        let is_unknown = matches!(change, Change::Protocol { protocol: GroupProtocol::Consumer(_), .. }) && !knows;
        let given = Prefix::of(&run.commands()[..first]);
        let mut lab = run.clone();
        lab.seek_command(first);
        lab.branch();
        let stopped = is_unknown.then_some(Stopped::Unknown);
        Some(Twin { change, lab, stopped, changed: Default::default(), first, given, awaited: None, is_late: false, steps: 0 })
    }

    /// The whole of it at once, up to the run's playhead.
    pub fn whole(run: &Lab, change: Change) -> Option<Twin> {
        let mut twin = Twin::new(run, change)?;
        while twin.follow(run, usize::MAX) {}
        Some(twin)
    }

    /// Compares it with the run, up to the playheads of both.
    pub fn compare(&self, run: &Lab) -> Comparison {
        Comparison::new([&Heard::of(run), &Heard::of(&self.lab)], &self.changed)
    }

    /// Whether it was given all commands that the run has had.
    pub fn has_all(&self, run: &Lab) -> bool {
        self.repeats(run) && self.given.count() >= run.applied()
    }

    /// Whether it has come to the run's playhead.
    pub fn is_at(&self, now: Micros) -> bool {
        self.stopped.is_none() && self.lab.now() >= now
    }

    /// Follows the run for at most `steps`, from the beginning if the run isn't the same any more. False if there is nothing left to do.
    pub fn follow(&mut self, run: &Lab, steps: usize) -> bool {
        if !self.repeats(run) {
            match Twin::new(run, self.change.clone()) {
                Some(anew) => *self = anew,
                None => return false,
            }
        }
        let now = run.now();
        if now < self.lab.end_at() {
            let is_elsewhere = self.lab.now() != now;
            self.lab.seek(now);
            return is_elsewhere;
        }
        self.lab.seek_end();
        let mut is_changed = false;
        for _ in 0..steps {
            if self.stopped.is_some() {
                break;
            }
            self.awaited = self.awaited.filter(|id| self.lab.take_answer(*id).is_none() && !self.has_just_started());
            let next = run.commands().get(self.given.count()).filter(|_| self.given.count() < run.applied() && self.awaited.is_none());
            match next {
                Some(recorded) if !self.lab.world().is_due_before(recorded.when) => self.give(run, recorded),
                // What is due at the playhead itself may still have to wait for a command.
                None if self.lab.world().next_at().is_none_or(|next| next >= now) => {
                    self.lab.idle_to(now);
                    break;
                }
                _ => _ = self.lab.step(),
            }
            is_changed = true;
            self.steps += 1;
            if self.steps > MOST_STEPS {
                self.stopped = Some(Stopped::TooLong);
            }
        }
        is_changed
    }

    /// Whether the brokers of a new ZooKeeper cluster know each other. `cluster` answers seconds later, and the run's commands would pile up.
    fn has_just_started(&self) -> bool {
        let world = self.lab.world();
        self.given.count() == 1
            && world.zookeeper.is_some()
            && world.brokers.values().all(|broker| broker.image.brokers.len() == world.brokers.len())
    }

    /// Whether the commands given so far are still those of the run.
    pub(super) fn repeats(&self, run: &Lab) -> bool {
        let is_in_time = || run.commands().get(self.given.count()).is_none_or(|next| next.when.at >= self.lab.end_at());
        self.given.begins(run.commands()) && (self.is_late || self.awaited.is_some() || is_in_time())
    }

    /// Gives the run's next command.
    fn give(&mut self, run: &Lab, recorded: &Recorded) {
        let (command, index) = (&recorded.command, self.given.count());
        let sets_up = index < run.opening();
        self.lab.idle_to(recorded.when.at);
        self.is_late = self.lab.now() > recorded.when.at;
        let is_concerned = index == self.first || !self.change.is_single();
        let other = if is_concerned { self.change.of(command) } else { Ok(Some(command.clone())) };
        if let Command::Outside(_) = **command {
            self.stopped = Some(Stopped::Outside);
        } else if let Ok(Some(same)) = &other
            && Rc::ptr_eq(same, command)
        {
            // What isn't possible here does nothing: a broker that was never stopped can't be started.
            self.awaited = self.lab.apply(command).ok();
        } else {
            self.changed[0].push(recorded.id.0);
            match other {
                Ok(None) => {}
                Ok(Some(other)) => match self.lab.apply(&other).ok().filter(|_| other.config_error().is_none()) {
                    Some(id) => {
                        self.changed[1].push(id.0);
                        self.awaited = Some(id);
                    }
                    None => self.stopped = Some(Stopped::Refused(other)),
                },
                Err(_) => self.stopped = Some(Stopped::Refused(command.clone())),
            }
        }
        // What clients do isn't waited for: the run's instants count.
        let makes_cluster = matches!(**command, Command::Cluster(_) | Command::Broker { .. } | Command::Topic { .. });
        self.given = Prefix::of(&run.commands()[..=index]);
        self.awaited = self.awaited.filter(|_| makes_cluster && self.given.count() < run.opening());
        if sets_up {
            // Nobody did it in the run, so nobody does it here.
            self.lab.prepared(self.lab.commands().len());
        }
    }
}
