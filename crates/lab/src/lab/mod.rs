//! Records a simulation run, so that it can be rewound and replayed from any instant.

pub mod alternatives;
mod busy_clients;
mod causes;
pub mod change;
pub mod comparison;
pub mod diagnosis;
pub mod draft;
pub mod export;
pub mod facts;
mod follow;
pub mod golden;
pub mod group_protocol;
pub mod link;
pub mod lookahead;
pub mod messages;
pub mod pair;
pub mod player;
mod prefix;
pub mod review;
pub mod routine;
pub mod runner;
pub mod samples;
mod scenario;
mod stored;
pub mod storm;
pub mod twin;
pub mod why;

pub use prefix::CommandPrefix;
pub use scenario::{format_scenario, is_complete_scenario, with_title};
pub use stored::Mismatch;

use crate::cluster::apply::{CommandId, Refusal};
use crate::cluster::trace::TraceEntry;
use crate::language::command::{Command, Outside, When};
use crate::sim::{EPOCH, Micros, NodeId};
use crate::world::World;
use facts::Facts;
use follow::RemoteRun;
use samples::{Sample, Samples};
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use stored::Source;

/// The number of simulation steps between two snapshots.
const SNAPSHOT_STEPS: u64 = 2_048;
/// The maximum number of snapshots. When there are more, every second snapshot in the older half is dropped.
const MAX_SNAPSHOTS: usize = 512;
/// The maximum number of retained facts, which bounds the memory of a page that is left open overnight.
const MAX_FACTS: usize = 200_000;

/// A recorded command, with the position in the run at which it was applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordedCommand {
    pub id: CommandId,
    /// The number of simulation steps executed before this command.
    pub step: u64,
    pub when: When,
    pub command: Rc<Command>,
}

/// A world and its position in the recorded commands.
#[derive(Clone, Debug, Default)]
struct Replay {
    world: World,
    /// How many of the recorded commands have been applied to `world`.
    applied: usize,
}

/// The commands and facts of a run, and the snapshots used for seeking.
#[derive(Clone, Debug)]
struct RunHistory {
    commands: Vec<RecordedCommand>,
    /// How many leading commands are the setup.
    setup_len: usize,
    /// The number of leading commands that ran back to back, each starting when the previous one completed.
    sequential_len: usize,
    /// The indexes of the commands that are user actions; see [`is_user_action`].
    user_actions: Vec<usize>,
    /// Half-open index ranges of commands that are undone together as one user action.
    undo_groups: Vec<(usize, usize)>,
    snapshots: Vec<Rc<Replay>>,
    samples: Samples,
    facts: VecDeque<Rc<TraceEntry>>,
    /// How many of the oldest facts have been dropped from `facts`.
    dropped_facts: u64,
    /// The furthest simulation step that the run has reached. `end_at` is the furthest time.
    end_step: u64,
    end_at: Micros,
    source: Source,
}

/// A world with its recording.
#[derive(Clone, Debug)]
pub struct Lab {
    /// The world at the playhead.
    playhead: Replay,
    run: RunHistory,
    /// The state of the remote run that this lab mirrors, or `None` if the lab records its own run.
    followed: Option<RemoteRun>,
}

impl Default for Lab {
    fn default() -> Self {
        Lab::new()
    }
}

impl Lab {
    pub fn new() -> Lab {
        Lab::from_world(World::new())
    }

    /// Starts recording a world to which no command has been applied yet.
    pub fn from_world(world: World) -> Lab {
        let run = RunHistory {
            commands: Vec::new(),
            setup_len: 0,
            sequential_len: 0,
            user_actions: Vec::new(),
            undo_groups: Vec::new(),
            snapshots: Vec::new(),
            samples: Samples::default(),
            facts: VecDeque::new(),
            dropped_facts: 0,
            end_step: 0,
            end_at: EPOCH,
            source: Source::default(),
        };
        Lab { playhead: Replay { world, applied: 0 }, run, followed: None }
    }

    // ---- getters

    /// The world at the playhead.
    pub fn world(&self) -> &World {
        &self.playhead.world
    }

    /// The time at the playhead.
    pub fn now(&self) -> Micros {
        self.playhead.world.now
    }

    /// The furthest instant that the run has reached.
    pub fn end_at(&self) -> Micros {
        self.run.end_at
    }

    /// Whether the recording continues after the playhead.
    pub fn is_in_past(&self) -> bool {
        self.playhead.world.step < self.run.end_step
            || self.playhead.world.now < self.run.end_at
            || self.playhead.applied < self.run.commands.len()
    }

    /// All commands of the run, including those after the playhead.
    pub fn commands(&self) -> &[RecordedCommand] {
        &self.run.commands
    }

    /// The samples of the whole run, oldest first.
    pub fn samples(&self) -> &[Rc<Sample>] {
        &self.run.samples.all
    }

    /// The recorded command with this id.
    pub fn command(&self, id: u64) -> Option<&RecordedCommand> {
        let at = self.run.commands.binary_search_by_key(&id, |recorded| recorded.id.0).ok()?;
        self.run.commands.get(at)
    }

    /// How many of [`Lab::commands`] have been applied at the playhead.
    pub fn applied_count(&self) -> usize {
        self.playhead.applied
    }

    /// Iterates over the user actions whose command index is at least `first`, including actions after the playhead. Yields each with its
    /// index.
    pub fn user_actions(&self, first: usize) -> impl DoubleEndedIterator<Item = (usize, &RecordedCommand)> {
        let before = self.run.user_actions.partition_point(|index| *index < first);
        self.run.user_actions[before..].iter().map(|index| (*index, &self.run.commands[*index]))
    }

    /// The consumers that are in `group` at the playhead, each with the time at which it was opened in that group. A consumer that is
    /// reopened in another group no longer counts.
    pub(crate) fn members_since(&self, group: &str) -> BTreeMap<NodeId, Micros> {
        let mut since = BTreeMap::new();
        for recorded in &self.commands()[..self.playhead.applied] {
            if let Command::Consumer { consumer, group: own, .. } = &*recorded.command
                && let Some(node) = self.playhead.world.client(consumer)
            {
                if own.as_deref() == Some(group) {
                    since.entry(node).or_insert(recorded.when.at);
                } else {
                    since.remove(&node);
                }
            }
        }
        since
    }

    /// How many of [`Lab::commands`] are the setup.
    pub fn setup_len(&self) -> usize {
        self.run.setup_len
    }

    /// Marks the first `opening` commands as the setup, and records that they ran back to back. Later commands count as user actions.
    pub fn mark_sequential_setup(&mut self, opening: usize) {
        self.run.sequential_len = opening.min(self.run.commands.len());
        self.run.setup_len = self.run.sequential_len;
    }

    /// Marks the first `opening` commands as the setup, regardless of when they were applied.
    pub fn mark_setup(&mut self, opening: usize) {
        self.run.setup_len = opening.min(self.run.commands.len());
    }

    /// The number of leading commands that ran back to back, each starting when the previous one completed. These commands need no
    /// timestamp in a scenario.
    pub fn sequential_len(&self) -> usize {
        self.run.sequential_len
    }

    /// All facts of the run, oldest first, including those after the playhead.
    pub fn all_facts(&self) -> &VecDeque<Rc<TraceEntry>> {
        &self.run.facts
    }

    /// How many of [`Lab::all_facts`] have happened at the playhead.
    pub fn fact_count_at_playhead(&self) -> usize {
        let collected = self.playhead.world.fact_count - self.playhead.world.facts.len() as u64;
        (collected.saturating_sub(self.run.dropped_facts) as usize).min(self.run.facts.len())
    }

    /// The facts up to the playhead.
    pub fn facts(&self) -> Facts<'_> {
        self.first_facts(self.fact_count_at_playhead())
    }

    /// The first `count` of [`Lab::all_facts`].
    pub fn first_facts(&self, count: usize) -> Facts<'_> {
        Facts::new(&self.run.facts, self.run.dropped_facts, count)
    }

    // ---- acting

    /// Applies a command at the playhead. If the playhead is in the past, this starts a new run, as [`Lab::branch`] does.
    ///
    /// # Errors
    /// Returns the [`Refusal`] if the world rejects the command. The recording is then unchanged.
    pub fn apply(&mut self, command: &Command) -> Result<CommandId, Refusal> {
        if self.is_in_past() || self.is_remote() {
            // Try the command on a clone first, so that a rejected command does not truncate the run.
            self.playhead.world.clone().apply(command)?;
            self.truncate_at_playhead();
            let id = self.run.apply(&mut self.playhead, command)?;
            self.close_connections();
            return Ok(id);
        }
        self.run.apply(&mut self.playhead, command)
    }

    /// Takes a command's output, or returns `None` if it is not available yet.
    pub fn take_answer(&mut self, id: CommandId) -> Option<Vec<String>> {
        self.playhead.world.take_answer(id)
    }

    /// Starts a new run at the playhead and discards the recording after it. To return to the old run, keep a clone of the lab or its
    /// scenario.
    ///
    /// External clients stay with the old run, so their connections are closed.
    pub fn branch(&mut self) {
        self.truncate_at_playhead();
        self.close_connections();
    }

    /// Discards the recording after the playhead.
    fn truncate_at_playhead(&mut self) {
        self.followed = None;
        let happened = self.fact_count_at_playhead();
        let (step, applied) = (self.playhead.world.step, self.playhead.applied);
        self.run.facts.truncate(happened);
        self.run.commands.truncate(applied);
        self.run.setup_len = self.run.setup_len.min(applied);
        self.run.sequential_len = self.run.sequential_len.min(applied);
        self.run.user_actions.retain(|index| *index < applied);
        self.run.undo_groups.retain(|(_, end)| *end <= applied);
        self.run.snapshots.retain(|s| s.world.step <= step && s.applied <= applied);
        self.run.samples.truncate(self.playhead.world.now);
        self.run.end_step = step;
        self.run.end_at = self.playhead.world.now;
    }

    fn close_connections(&mut self) {
        for connection in self.playhead.world.connections() {
            // `Command::Outside` is never rejected.
            _ = self.run.apply(&mut self.playhead, &Command::Outside(Outside::Close { connection }));
        }
    }

    /// Undoes the last user action by starting a new run just before it. The first `keep` commands are never undone.
    pub fn undo(&mut self, keep: usize) -> Option<Rc<Command>> {
        let last = self.run.user_actions.iter().rfind(|index| **index < self.playhead.applied).copied().filter(|index| *index >= keep)?;
        let command = self.run.commands.get(last)?.command.clone();
        let act = self.run.undo_groups.iter().find(|(first, end)| (*first..*end).contains(&last));
        self.seek_command(act.map_or(last, |(first, _)| *first));
        self.branch();
        Some(command)
    }

    /// Groups the commands from index `first` on into one user action, which [`Lab::undo`] reverts as a whole.
    pub fn group_for_undo(&mut self, first: usize) {
        self.run.undo_groups.push((first, self.run.commands.len()));
    }

    // ---- time

    /// Executes one new or replayed step. Returns false if nothing is due.
    pub fn step(&mut self) -> bool {
        if self.is_at_remote_end() {
            return false;
        }
        let more = self.playhead.step(&self.run.commands);
        self.run.collect(&mut self.playhead);
        more
    }

    /// Advances to `at` in at most `limit` steps; returns false if the limit was reached first.
    pub fn advance_to(&mut self, at: Micros, limit: usize) -> bool {
        for _ in 0..limit {
            if self.next_at().is_none_or(|next| next > at) {
                self.idle_to(at);
                return true;
            }
            self.step();
        }
        false
    }

    /// Advances the clock to `at`. No step may be due before that time.
    pub fn idle_to(&mut self, at: Micros) {
        let at = if self.is_remote() { at.min(self.run.end_at) } else { at };
        self.playhead.world.idle_to(at);
        self.run.end_at = self.run.end_at.max(at);
    }

    /// The instant of the next command or step.
    pub fn next_at(&self) -> Option<Micros> {
        if self.is_at_remote_end() {
            return None;
        }
        self.playhead.next_at(&self.run.commands)
    }

    /// Returns the time at the playhead, and how many steps and commands have already been executed at that time. The count is `None` if
    /// nothing more is due at that time.
    pub fn playhead_position(&self) -> (Micros, Option<u64>) {
        let now = self.now();
        let commands =
            self.run.commands[..self.playhead.applied].iter().rev().take_while(|recorded| recorded.when.at == now).count() as u64;
        let is_within = self.next_at().is_some_and(|next| next <= now);
        (now, is_within.then(|| self.playhead.world.steps_now() + commands))
    }

    /// Moves the playhead to a position returned by [`Lab::playhead_position`], but not beyond the end of the run.
    pub fn seek_position(&mut self, (at, done): (Micros, Option<u64>)) {
        let at = at.clamp(EPOCH, self.run.end_at);
        let Some(done) = done else { return self.seek(at) };
        self.seek(at - 1);
        for _ in 0..done {
            if self.next_at().is_none_or(|next| next > at) {
                break;
            }
            self.step();
        }
        self.idle_to(at);
    }

    /// Moves the playhead to an instant, in either direction.
    pub fn seek(&mut self, at: Micros) {
        if at >= self.run.end_at && self.go_to_remote_end() {
            return;
        }
        let is_behind = at < self.playhead.world.now;
        let nearest = self.run.snapshots.iter().rfind(|s| s.world.now <= at);
        if is_behind || nearest.is_some_and(|s| s.world.step > self.playhead.world.step) {
            self.playhead = self.latest_snapshot(|s| s.world.now <= at);
        }
        self.advance_to(at, usize::MAX);
    }

    /// Moves the playhead to just before the command at `index`.
    pub fn seek_command(&mut self, index: usize) {
        if let Some(recorded) = self.run.commands.get(index).cloned() {
            self.go_to(recorded.step + index as u64);
            self.playhead.world.idle_to(recorded.when.at);
        }
    }

    /// The world just before the command at `index`.
    pub fn world_before(&self, index: usize) -> Option<World> {
        let recorded = self.run.commands.get(index)?;
        let position = recorded.step + index as u64;
        let mut at = self.latest_snapshot(|s| s.position() <= position);
        while at.position() < position && at.step(&self.run.commands) {
            at.world.facts.clear();
        }
        at.world.idle_to(recorded.when.at);
        Some(at.world)
    }

    /// Goes back by one step or command.
    pub fn step_back(&mut self) {
        if let Some(position) = self.playhead.position().checked_sub(1) {
            self.go_to(position);
        }
    }

    /// Moves the playhead to `position`, which counts executed steps and commands.
    fn go_to(&mut self, position: u64) {
        self.playhead = self.latest_snapshot(|s| s.position() <= position);
        while self.playhead.position() < position && self.step() {}
    }

    /// The world at the end of the run.
    pub fn world_at_end(&self) -> World {
        if let Some(followed) = &self.followed {
            return followed.end.world.clone();
        }
        if !self.is_in_past() {
            return self.playhead.world.clone();
        }
        let mut lab = self.clone();
        lab.seek_end();
        lab.playhead.world
    }

    /// Moves the playhead to the end of the run.
    fn seek_end(&mut self) {
        if self.is_in_past() {
            self.go_to(self.run.end_step + self.run.commands.len() as u64);
            self.idle_to(self.run.end_at);
        }
    }

    /// The latest snapshot for which `fits` is true, or a blank world if there is none.
    fn latest_snapshot(&self, fits: impl Fn(&Replay) -> bool) -> Replay {
        let beginning = || Replay { world: self.playhead.world.new_with_same_loader(), applied: 0 };
        self.run.snapshots.iter().rfind(|s| fits(s)).map_or_else(beginning, |snapshot| (**snapshot).clone())
    }
}

impl RunHistory {
    /// Applies a command to a world at the end of the run, and records the command.
    fn apply(&mut self, at: &mut Replay, command: &Command) -> Result<CommandId, Refusal> {
        let (step, when, recorded) = (at.world.step, at.world.when(), Rc::new(at.world.for_recording(command)));
        let id = at.world.apply(command)?;
        if is_user_action(command) {
            self.user_actions.push(self.commands.len());
        }
        self.commands.push(RecordedCommand { id, step, when, command: recorded });
        at.applied = self.commands.len();
        self.collect(at);
        Ok(id)
    }

    /// Moves the world's new facts into the recording, and takes a snapshot when one is due.
    fn collect(&mut self, at: &mut Replay) {
        let facts = at.world.drain_facts();
        let first = at.world.fact_count - facts.len() as u64;
        if self.facts.is_empty() {
            // A restored world has already emitted facts that are not in this recording.
            self.dropped_facts = first;
        }
        for (index, fact) in (first..).zip(facts) {
            if index == self.dropped_facts + self.facts.len() as u64 {
                self.facts.push_back(Rc::new(fact));
            }
        }
        while self.facts.len() > MAX_FACTS {
            self.facts.pop_front();
            self.dropped_facts += 1;
        }
        self.end_step = self.end_step.max(at.world.step);
        self.end_at = self.end_at.max(at.world.now);
        self.samples.take_if_due(&at.world);
        let last = self.snapshots.last().map_or(0, |s| s.world.step);
        if at.world.step >= last + SNAPSHOT_STEPS {
            self.snapshot(at);
        }
    }

    fn snapshot(&mut self, at: &Replay) {
        self.snapshots.push(Rc::new(at.clone()));
        if self.snapshots.len() > MAX_SNAPSHOTS {
            let mut index = 0;
            self.snapshots.retain(|_| {
                index += 1;
                index > MAX_SNAPSHOTS / 2 || index % 2 == 1
            });
        }
    }
}

impl Replay {
    /// The number of steps and commands executed so far.
    fn position(&self) -> u64 {
        self.world.step + self.applied as u64
    }

    /// The next of the run's commands, if it comes before the next step.
    fn next_command<'a>(&self, commands: &'a [RecordedCommand]) -> Option<&'a RecordedCommand> {
        commands.get(self.applied).filter(|recorded| recorded.step == self.world.step)
    }

    /// The instant of the next command or step.
    fn next_at(&self, commands: &[RecordedCommand]) -> Option<Micros> {
        self.next_command(commands).map_or(self.world.next_at(), |next| Some(next.when.at))
    }

    /// Applies the next command or executes the next step. Returns false if nothing is due.
    fn step(&mut self, commands: &[RecordedCommand]) -> bool {
        let Some(recorded) = self.next_command(commands) else { return self.world.step() };
        self.world.idle_to(recorded.when.at);
        let replayed = self.world.apply(&recorded.command);
        // The command was accepted when it was recorded, and the state depends only on the recording.
        assert!(replayed.is_ok(), "a recorded command is accepted again");
        self.applied += 1;
        true
    }
}

/// Whether a command is a user action on the cluster, as opposed to a query, a promise, a wait or a request from an external client.
pub fn is_user_action(command: &Command) -> bool {
    use Command::{Await, Describe, Outside, Promise, Read, Wait, WaitOn};
    !matches!(
        command,
        Describe(_)
            | Promise(_)
            | Read { .. }
            | Wait { .. }
            | WaitOn(_)
            | Await { .. }
            | Outside(_)
            | Command::WaitUntil(_)
            | Command::Clock
    )
}
