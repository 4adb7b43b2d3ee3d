//! Repeats a run with one change. The repeated run, or "twin", has its own recording and keeps up with the playhead of the original run.

use super::busy_clients::BusyClients;
use super::change::Change;
use super::comparison::{Comparison, RunDigest};
use super::group_protocol::GroupProtocol;
use super::{CommandPrefix, Lab, RecordedCommand};
use crate::cluster::apply::{CommandId, Refusal};
use crate::language::command::Command;
use crate::sim::Micros;
use std::rc::Rc;

/// The step budget of a twin: a few seconds of real time in a browser.
const MAX_TWIN_STEPS: u64 = 4_000_000;

/// Why a twin cannot repeat the run to its end.
#[derive(Clone, Debug, PartialEq)]
pub enum TwinStopReason {
    /// The brokers' version does not support the group protocol.
    Unknown,
    /// The changed command is invalid or was rejected, or a fault names a node that the twin lacks.
    Refused(Rc<Command>),
    /// The setting would not reach this topic, because no command creates it.
    UnreachedTopic(Rc<str>),
    /// The change is that of a `wait`. It would have no effect, because a twin applies its commands at the times of the original run.
    Wait,
    /// External clients took part in the run, and their behavior after the change cannot be simulated.
    Outside,
    /// The twin exceeded its step budget.
    TooLong,
}

/// A repetition of a run with one [`Change`].
#[derive(Clone, Debug)]
pub struct Twin {
    pub change: Change,
    /// The twin's recording. It is identical to the original run's recording up to the first changed command.
    pub lab: Lab,
    pub stopped: Option<TwinStopReason>,
    /// The ids of the changed commands, in the original run and in the twin.
    pub(crate) changed: [Vec<u64>; 2],
    /// The index of the first command that the change affects.
    first: usize,
    /// The commands of the original run that the twin has processed.
    replayed: CommandPrefix,
    /// A setup command that must complete before the next command is applied.
    awaited: Option<CommandId>,
    clients: BusyClients,
    /// Whether the setup took longer in the twin than in the original run.
    is_late: bool,
    steps: u64,
}

impl Twin {
    /// Starts a twin just before the first command that `change` affects. Returns `None` if the run has not applied such a command yet.
    pub fn new(run: &Lab, change: Change) -> Option<Twin> {
        let first = change.first_affected(&run.commands()[..run.applied_count()])?;
        let knows = run.world().created.as_ref().is_some_and(|cluster| cluster.profile.has_consumer_protocol());
        let is_unknown = matches!(change, Change::Protocol { protocol: GroupProtocol::Consumer(_), .. }) && !knows;
        let given = CommandPrefix::from_commands(&run.commands()[..first]);
        let mut lab = run.clone();
        lab.seek_command(first);
        lab.branch();
        let stopped = is_unknown.then_some(TwinStopReason::Unknown).or(change.is_of_wait().then_some(TwinStopReason::Wait));
        let stopped = stopped.or_else(|| change.unreached_topic(run).map(TwinStopReason::UnreachedTopic));
        Some(Twin {
            change,
            lab,
            stopped,
            changed: Default::default(),
            first,
            replayed: given,
            awaited: None,
            clients: BusyClients::default(),
            is_late: false,
            steps: 0,
        })
    }

    /// Creates a twin and simulates it all the way to the run's playhead.
    pub fn simulate_to_playhead(run: &Lab, change: Change) -> Option<Twin> {
        let mut twin = Twin::new(run, change)?;
        while twin.catch_up(run, usize::MAX) {}
        Some(twin)
    }

    /// Compares the twin with the run, each up to its playhead.
    pub fn compare(&self, run: &Lab) -> Comparison {
        Comparison::new([&RunDigest::from_run(run), &RunDigest::from_run(&self.lab)], &self.changed)
    }

    /// Whether the twin has processed every command that the run has applied.
    pub fn has_all_commands(&self, run: &Lab) -> bool {
        self.matches_run(run) && self.replayed.count() >= run.applied_count()
    }

    /// Whether the twin has reached `now` without stopping.
    pub fn has_reached(&self, now: Micros) -> bool {
        self.stopped.is_none() && self.lab.now() >= now
    }

    /// Advances towards the run's playhead by at most `steps` steps, starting over if the run has changed. Returns false if there was
    /// nothing to do.
    pub fn catch_up(&mut self, run: &Lab, steps: usize) -> bool {
        if !self.matches_run(run) {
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
            let next =
                run.commands().get(self.replayed.count()).filter(|_| self.replayed.count() < run.applied_count() && self.awaited.is_none());
            match (self.clients.take_ready(self.lab.world()), next) {
                (Some(index), _) => self.apply(run, index),
                (_, Some(recorded)) if !self.lab.world().is_due_before(recorded.when) => self.apply_next(run, recorded),
                // Do not run an event that is due exactly at the playhead. A command with the same timestamp may have to be applied first.
                (_, None) if self.lab.world().next_at().is_none_or(|next| next >= now) => {
                    self.lab.idle_to(now);
                    break;
                }
                _ => _ = self.lab.step(),
            }
            is_changed = true;
            self.steps += 1;
            if self.steps > MAX_TWIN_STEPS {
                self.stopped = Some(TwinStopReason::TooLong);
            }
        }
        if is_changed && self.stopped.is_none() {
            self.stopped = self.refused_change(run).map(TwinStopReason::Refused);
        }
        is_changed
    }

    /// A changed command that Kafka has refused after it was applied, unless the original run has as many refusals.
    fn refused_change(&self, run: &Lab) -> Option<Rc<Command>> {
        let [original, own] =
            [run, &self.lab].map(|lab| Vec::from_iter(lab.world().unapplied_commands().filter(|of| of.refusal.is_some())));
        let changed = || self.lab.commands().iter().filter(|recorded| self.changed[1].contains(&recorded.id.0));
        let refused = own.iter().filter(|_| own.len() > original.len()).find(|of| changed().any(|recorded| recorded.command == of.line))?;
        Some(refused.line.clone())
    }

    /// Whether all brokers of a new ZooKeeper cluster know each other. The twin does not wait for the `cluster` command itself, because
    /// that command completes seconds later and would delay the next commands.
    fn has_just_started(&self) -> bool {
        let world = self.lab.world();
        self.replayed.count() == 1
            && world.zookeeper.is_some()
            && world.brokers.values().all(|broker| broker.image.brokers.len() == world.brokers.len())
    }

    /// Whether the commands processed so far still match the run.
    pub(super) fn matches_run(&self, run: &Lab) -> bool {
        let is_in_time = || run.commands().get(self.replayed.count()).is_none_or(|next| next.when.at >= self.lab.end_at());
        self.replayed.is_prefix_of(run.commands()) && (self.is_late || self.awaited.is_some() || is_in_time())
    }

    /// Applies the original run's next command to the twin, or holds it back until its client is ready for it.
    fn apply_next(&mut self, run: &Lab, recorded: &RecordedCommand) {
        let index = self.replayed.count();
        let sets_up = index < run.setup_len();
        self.lab.idle_to(recorded.when.at);
        self.is_late = self.lab.now() > recorded.when.at;
        if !self.clients.hold(run, index, self.lab.world()) {
            self.apply(run, index);
        }
        self.replayed = CommandPrefix::from_commands(&run.commands()[..=index]);
        if sets_up {
            // The command belongs to the original run's setup, so it must not count as a user action in the twin.
            self.lab.mark_setup(self.lab.commands().len());
        }
    }

    /// Applies a command of the original run. It is modified first if the twin's change affects it.
    fn apply(&mut self, run: &Lab, index: usize) {
        let Some(recorded) = run.commands().get(index) else { return };
        let (command, mut own) = (&recorded.command, None);
        let is_concerned = index == self.first || !self.change.affects_one_command();
        let other = if is_concerned { self.change.apply_to(command) } else { Ok(Some(command.clone())) };
        if let Command::Outside(_) = **command {
            self.stopped = Some(TwinStopReason::Outside);
        } else if let Ok(Some(same)) = &other
            && Rc::ptr_eq(same, command)
        {
            let postponed = self.lab.world().start_after_shutdown(command).map(Rc::new);
            match self.lab.apply(postponed.as_ref().unwrap_or(command)) {
                // Without its fault, the twin would seem to be safer.
                Err(Refusal::Unknown { .. }) if command.is_fault() && !self.change.affects_one_command() => {
                    self.stopped = Some(TwinStopReason::Refused(command.clone()));
                }
                // Ignore a command that is impossible in the twin, such as starting a broker that was never stopped.
                applied => own = applied.ok(),
            }
        } else {
            self.changed[0].push(recorded.id.0);
            match other {
                Ok(None) => {}
                Ok(Some(other)) => match self.lab.apply(&other).ok().filter(|_| other.config_error().is_none()) {
                    Some(id) => {
                        self.changed[1].push(id.0);
                        own = Some(id);
                    }
                    None => self.stopped = Some(TwinStopReason::Refused(other)),
                },
                Err(_) => self.stopped = Some(TwinStopReason::Refused(command.clone())),
            }
        }
        let Some((id, applied)) = own.zip(self.lab.commands().last()) else { return };
        self.clients.on_applied(recorded.id, id, &applied.command);
        // Do not wait for client commands to complete: the run's timestamps decide when the next command is applied.
        if matches!(**command, Command::Cluster(_) | Command::Broker { .. } | Command::Topic { .. }) && index + 1 < run.setup_len() {
            self.awaited = Some(id);
        }
    }
}
