//! Mirrors a run that another process records. The remote commands are replayed locally, regardless of where the playhead is.

use super::player::Player;
use super::runner::DEFAULT_STEP_BUDGET;
use super::{Lab, RecordedCommand, Replay};
use crate::cluster::apply::CommandId;
use crate::language::command::{Command, When};
use crate::scenario::error::ScenarioError;
use crate::scenario::script::{Script, ScriptStep};
use crate::sim::Micros;
use crate::world::World;
use crate::world::store::pack;
use std::collections::VecDeque;
use std::rc::Rc;

/// An update from the recording process.
#[derive(Clone, Debug)]
enum RemoteUpdate {
    /// The remote run applied a command.
    Command(Command),
    /// The remote run's clock reached the time that accompanies this update.
    Reached,
    /// The [`state_hash`](crate::cluster::Cluster::state_hash) of the remote cluster.
    State(u64),
}

/// The local state of a run that another process records.
#[derive(Clone, Debug)]
pub(super) struct RemoteRun {
    /// The furthest point of the remote run that has been simulated locally.
    pub(super) end: Replay,
    /// Updates that have not been simulated yet, oldest first.
    pending: VecDeque<(When, RemoteUpdate)>,
    /// The first instant at which the remote state was found to differ from the local state.
    differs_since: Option<Micros>,
}

/// Converts script steps into updates. If `end` is given, appends a `Reached` update for that time.
fn remote_updates(steps: Vec<ScriptStep>, end: Option<When>) -> impl Iterator<Item = (When, RemoteUpdate)> {
    // Every command after the setup has a timestamp.
    let commands = steps.into_iter().filter_map(|step| Some((step.when?, RemoteUpdate::Command(step.command))));
    commands.chain(end.map(|when| (when, RemoteUpdate::Reached)))
}

fn parse_instant(text: &str) -> Option<When> {
    Script::parse(text).ok()?.end
}

impl Player {
    /// Creates a player that mirrors a remote run, given the run's scenario so far. The setup is simulated immediately, and the rest by
    /// `Lab::catch_up`.
    ///
    /// # Errors
    /// Returns the line number and the error if a line cannot be parsed or a setup command fails.
    pub fn from_remote_run(scenario: &str) -> Result<Player, ScenarioError> {
        let mut set_up = Script::parse(scenario)?;
        let news = remote_updates(set_up.steps.split_off(set_up.setup_len()), set_up.end.take()).collect();
        let (mut player, ran) = Player::run(&set_up, DEFAULT_STEP_BUDGET);
        ran?;
        player.lab.followed = Some(RemoteRun { end: player.lab.playhead.clone(), pending: news, differs_since: None });
        Ok(player)
    }

    /// Whether the playhead is tracking the end of a remote run.
    pub fn is_live(&self) -> bool {
        self.playing && self.lab.is_remote() && !self.lab.is_in_past()
    }

    /// Moves the playhead to the end of the remote run and keeps it there.
    pub fn go_live(&mut self) {
        self.playing |= self.lab.go_to_remote_end();
    }

    /// Simulates at most `limit` steps of the remote run's pending updates. If the playhead is at the end of the run and playback is not
    /// paused, the playhead advances too.
    pub fn catch_up(&mut self, limit: usize) {
        let is_live = self.is_live();
        self.lab.catch_up(limit);
        if is_live && self.lab.is_in_past() {
            self.lab.go_to_remote_end();
        }
    }
}

impl Lab {
    /// Whether this lab mirrors a run that another process records.
    pub fn is_remote(&self) -> bool {
        self.followed.is_some()
    }

    /// Queues scenario lines that the remote process has recorded. `Lab::catch_up` simulates them.
    pub fn on_remote_lines(&mut self, lines: &str) {
        let Some(followed) = &mut self.followed else { return };
        match Script::parse(lines) {
            Ok(script) => followed.pending.extend(remote_updates(script.steps, script.end)),
            Err(_) => _ = followed.differs_since.get_or_insert(self.run.end_at),
        }
    }

    /// Queues a remote `state_hash` for comparison with the local state. `line` holds the time and the hash, such as `@12.5
    /// 0123456789abcdef`.
    pub fn on_remote_state_hash(&mut self, line: &str) {
        let Some(followed) = &mut self.followed else { return };
        let (instant, hash) = line.trim().split_once(' ').unwrap_or_default();
        match self::parse_instant(instant).zip(u64::from_str_radix(hash, 16).ok()) {
            Some((when, hash)) => followed.pending.push_back((when, RemoteUpdate::State(hash))),
            None => _ = followed.differs_since.get_or_insert(self.run.end_at),
        }
    }

    /// Drops the history before an instant, such as `@12.5`, because the remote process has dropped it.
    pub fn on_remote_history_dropped(&mut self, instant: &str) {
        if let Some(when) = self::parse_instant(instant) {
            self.drop_history_before(when.at);
        }
    }

    /// Drops the history before `at` or before the playhead, whichever is earlier. The run then begins with a stored world, as the remote
    /// recording does.
    fn drop_history_before(&mut self, at: Micros) {
        let (at, run) = (at.min(self.playhead.world.now), &mut self.run);
        let Some(first) = run.snapshots.iter().rposition(|snapshot| snapshot.world.now <= at) else { return };
        let start = run.snapshots[first].clone();
        // Replace all dropped commands with a command that loads the stored world, and the promises.
        let promises = run.commands[..start.applied].iter().filter(|of| matches!(*of.command, Command::Promise(_)));
        let mut kept =
            Vec::from_iter(promises.map(|of| RecordedCommand { step: start.world.step, when: start.world.when(), ..of.clone() }));
        let Some(gone) = start.applied.checked_sub(1 + kept.len()).filter(|gone| *gone > 0) else { return };
        let world = Command::World(pack(&start.world.store()).into());
        kept.insert(0, RecordedCommand { id: CommandId(0), step: 0, when: World::new().when(), command: Rc::new(world) });
        (run.setup_len, run.sequential_len) = (kept.len(), kept.len());
        run.commands.splice(..start.applied, kept);
        run.user_actions.retain(|index| *index >= start.applied);
        run.user_actions.iter_mut().for_each(|index| *index -= gone);
        run.undo_groups.clear();
        run.snapshots.drain(..first);
        run.snapshots.iter_mut().for_each(|snapshot| Rc::make_mut(snapshot).applied -= gone);
        self.playhead.applied -= gone;
        self.followed.iter_mut().for_each(|followed| followed.end.applied -= gone);
    }

    /// The latest instant that the remote run is known to have reached.
    pub fn remote_end_at(&self) -> Micros {
        let last = self.followed.as_ref().and_then(|followed| followed.pending.back());
        last.map_or(self.run.end_at, |(when, _)| when.at)
    }

    /// The first instant at which the remote state was found to differ from the local state. This should never happen.
    pub fn diverged_at(&self) -> Option<Micros> {
        self.followed.as_ref()?.differs_since
    }

    /// Simulates at most `limit` steps of the remote run's pending updates, without moving the playhead.
    pub(crate) fn catch_up(&mut self, mut limit: usize) {
        let Some(RemoteRun { end, pending: news, differs_since }) = &mut self.followed else { return };
        while let Some((when, new)) = news.front().filter(|_| limit > 0) {
            limit -= 1;
            if end.world.is_due_before(*when) {
                end.step(&self.run.commands);
                self.run.collect(end);
                continue;
            }
            end.world.idle_to(when.at);
            let is_same = match new {
                RemoteUpdate::Command(command) => self.run.apply(end, command).is_ok(),
                RemoteUpdate::Reached => true,
                RemoteUpdate::State(hash) => end.world.state_hash() == *hash,
            };
            if !is_same {
                differs_since.get_or_insert(when.at);
            }
            news.pop_front();
        }
        self.run.end_at = self.run.end_at.max(end.world.now);
    }

    /// Moves the playhead to the end of the remote run. Returns false if this lab does not mirror a remote run.
    pub(super) fn go_to_remote_end(&mut self) -> bool {
        let Some(followed) = &self.followed else { return false };
        self.playhead = followed.end.clone();
        true
    }

    /// Whether the playhead is at the end of a remote run, so that only the remote process can extend the run.
    pub(super) fn is_at_remote_end(&self) -> bool {
        self.followed.as_ref().is_some_and(|followed| self.playhead.position() == followed.end.position())
    }
}
