//! Records a world, so that it can be rewound and run again from any instant.

pub mod alternatives;
pub mod change;
pub mod comparison;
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
mod scenario;
pub mod storm;
pub mod twin;
pub mod what_if;
pub mod why;

pub use prefix::Prefix;
pub use scenario::{is_whole, scenario_of, titled};

use crate::sim::{EPOCH, Micros, NodeId};
use crate::world::World;
use crate::world::apply::{CommandId, Refusal};
use crate::world::command::{Command, Outside, When};
use crate::world::trace::Entry;
use facts::Facts;
use follow::Followed;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

/// Steps between snapshots.
const SNAPSHOT_STEPS: u64 = 2_048;
/// The most snapshots kept; beyond that, every second one of the older half is dropped.
const MAX_SNAPSHOTS: usize = 512;
/// The most facts kept, so that a page left open overnight stays small.
const MAX_FACTS: usize = 200_000;

/// A command of a recording.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recorded {
    pub id: CommandId,
    /// The number of steps done before it.
    pub step: u64,
    pub when: When,
    pub command: Rc<Command>,
}

/// A world that goes through a run.
#[derive(Clone, Debug, Default)]
struct Replay {
    world: World,
    /// How many of the run's commands it has had.
    applied: usize,
}

/// A run: its commands and facts, and snapshots to go back to.
#[derive(Clone, Debug)]
struct Run {
    commands: Vec<Recorded>,
    /// How many of the commands set the scene up.
    opening: usize,
    /// How many of these began with the answer to the one before, each.
    in_turn: usize,
    /// Those of them by which somebody did something to the cluster, by their indexes.
    acts: Vec<usize>,
    /// Commands that were one act of the person: the first of each such row, and the one after the last.
    together: Vec<(usize, usize)>,
    snapshots: Vec<Rc<Replay>>,
    facts: VecDeque<Rc<Entry>>,
    /// How many facts were dropped from the front.
    forgotten: u64,
    /// The furthest step and instant that the run has reached.
    end_step: u64,
    end_at: Micros,
}

/// A world with its recording.
#[derive(Clone, Debug)]
pub struct Lab {
    /// The playhead.
    at: Replay,
    run: Run,
    /// Another program records the run, and decides what comes next.
    followed: Option<Followed>,
}

impl Default for Lab {
    fn default() -> Self {
        Lab::new()
    }
}

impl Lab {
    pub fn new() -> Lab {
        Lab::of(World::new())
    }

    /// Records a world that has not had a command yet.
    pub fn of(world: World) -> Lab {
        let run = Run {
            commands: Vec::new(),
            opening: 0,
            in_turn: 0,
            acts: Vec::new(),
            together: Vec::new(),
            snapshots: Vec::new(),
            facts: VecDeque::new(),
            forgotten: 0,
            end_step: 0,
            end_at: EPOCH,
        };
        Lab { at: Replay { world, applied: 0 }, run, followed: None }
    }

    // ---- getters

    /// The world at the playhead.
    pub fn world(&self) -> &World {
        &self.at.world
    }

    /// The playhead.
    pub fn now(&self) -> Micros {
        self.at.world.now
    }

    /// The furthest instant that the run has reached.
    pub fn end_at(&self) -> Micros {
        self.run.end_at
    }

    /// Whether the run goes on after the playhead.
    pub fn is_in_past(&self) -> bool {
        self.at.world.step < self.run.end_step || self.at.world.now < self.run.end_at || self.at.applied < self.run.commands.len()
    }

    /// All commands of the run, including those after the playhead.
    pub fn commands(&self) -> &[Recorded] {
        &self.run.commands
    }

    /// The command of the run with this number.
    pub fn command(&self, id: u64) -> Option<&Recorded> {
        let at = self.run.commands.binary_search_by_key(&id, |recorded| recorded.id.0).ok()?;
        self.run.commands.get(at)
    }

    /// How many of [`Lab::commands`] have been applied at the playhead.
    pub fn applied(&self) -> usize {
        self.at.applied
    }

    /// What people did to the cluster, among the commands from this one on, also after the playhead. Each comes with its index.
    pub fn acts(&self, first: usize) -> impl DoubleEndedIterator<Item = (usize, &Recorded)> {
        let before = self.run.acts.partition_point(|index| *index < first);
        self.run.acts[before..].iter().map(|index| (*index, &self.run.commands[*index]))
    }

    /// The consumers of a group, and since when each belongs to it. One that is opened again may change its group.
    pub fn members_since(&self, group: &str) -> BTreeMap<NodeId, Micros> {
        let mut since = BTreeMap::new();
        for recorded in &self.commands()[..self.at.applied] {
            if let Command::Consumer { consumer, group: own, .. } = &*recorded.command
                && let Some(node) = self.at.world.client(consumer)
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

    /// How many of [`Lab::commands`] set the scene up.
    pub fn opening(&self) -> usize {
        self.run.opening
    }

    /// Marks the first commands as the set-up, in which each began with the answer to the one before. Every later one is the user's.
    pub fn opened(&mut self, opening: usize) {
        self.run.in_turn = opening.min(self.run.commands.len());
        self.run.opening = self.run.in_turn;
    }

    /// Marks the first commands as the set-up, whenever each was given.
    pub fn prepared(&mut self, opening: usize) {
        self.run.opening = opening.min(self.run.commands.len());
    }

    /// How many commands began with the answer to the one before, so that a scenario needn't say when.
    pub fn in_turn(&self) -> usize {
        self.run.in_turn
    }

    /// All facts of the run, oldest first, including those after the playhead.
    pub fn all_facts(&self) -> &VecDeque<Rc<Entry>> {
        &self.run.facts
    }

    /// How many of [`Lab::all_facts`] have happened at the playhead.
    pub fn happened(&self) -> usize {
        let collected = self.at.world.fact_count - self.at.world.facts.len() as u64;
        (collected.saturating_sub(self.run.forgotten) as usize).min(self.run.facts.len())
    }

    /// What has happened at the playhead.
    pub fn facts(&self) -> Facts<'_> {
        self.first_facts(self.happened())
    }

    /// The first `count` of [`Lab::all_facts`].
    pub fn first_facts(&self, count: usize) -> Facts<'_> {
        Facts::new(&self.run.facts, self.run.forgotten, count)
    }

    // ---- acting

    /// Applies a command at the playhead. In the past this starts a new run, as [`Lab::branch`] does.
    pub fn apply(&mut self, command: &Command) -> Result<CommandId, Refusal> {
        if self.is_in_past() || self.is_followed() {
            // If it is refused, this run stays.
            self.at.world.clone().apply(command)?;
            self.cut();
            let id = self.run.apply(&mut self.at, command)?;
            self.close_connections();
            return Ok(id);
        }
        self.run.apply(&mut self.at, command)
    }

    /// Takes a command's answer, once there is one.
    pub fn take_answer(&mut self, id: CommandId) -> Option<Vec<String>> {
        self.at.world.take_answer(id)
    }

    /// Starts a new run at the playhead, without what lay ahead. Whoever wants to return to the old run keeps a clone of this, or its scenario.
    ///
    /// Programs outside stay in the old run: their connections close.
    pub fn branch(&mut self) {
        self.cut();
        self.close_connections();
    }

    /// Ends the run at the playhead.
    fn cut(&mut self) {
        self.followed = None;
        let happened = self.happened();
        let (step, applied) = (self.at.world.step, self.at.applied);
        self.run.facts.truncate(happened);
        self.run.commands.truncate(applied);
        self.run.opening = self.run.opening.min(applied);
        self.run.in_turn = self.run.in_turn.min(applied);
        self.run.acts.retain(|index| *index < applied);
        self.run.together.retain(|(_, end)| *end <= applied);
        self.run.snapshots.retain(|s| s.world.step <= step && s.applied <= applied);
        self.run.end_step = step;
        self.run.end_at = self.at.world.now;
    }

    fn close_connections(&mut self) {
        for connection in self.at.world.connections() {
            // What comes from outside is never refused.
            _ = self.run.apply(&mut self.at, &Command::Outside(Outside::Close { connection }));
        }
    }

    /// Undoes the last act of a person, except the first `keep` commands: starts a new run from just before it.
    pub fn undo(&mut self, keep: usize) -> Option<Rc<Command>> {
        let last = self.run.acts.iter().rfind(|index| **index < self.at.applied).copied().filter(|index| *index >= keep)?;
        let command = self.run.commands.get(last)?.command.clone();
        let act = self.run.together.iter().find(|(first, end)| (*first..*end).contains(&last));
        self.seek_command(act.map_or(last, |(first, _)| *first));
        self.branch();
        Some(command)
    }

    /// All commands since this one were one act: [`Lab::undo`] takes them back together.
    pub fn was_one_act(&mut self, first: usize) {
        self.run.together.push((first, self.run.commands.len()));
    }

    // ---- time

    /// Does one step, new or replayed; returns false if nothing is due.
    pub fn step(&mut self) -> bool {
        if self.is_at_followed_end() {
            return false;
        }
        let more = self.at.step(&self.run.commands);
        self.run.collect(&mut self.at);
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

    /// Sets the clock to `at`, before which nothing is due.
    pub fn idle_to(&mut self, at: Micros) {
        let at = if self.is_followed() { at.min(self.run.end_at) } else { at };
        self.at.world.idle_to(at);
        self.run.end_at = self.run.end_at.max(at);
    }

    /// The instant of the next command or step.
    pub fn next_at(&self) -> Option<Micros> {
        if self.is_at_followed_end() {
            return None;
        }
        self.at.next_at(&self.run.commands)
    }

    /// The instant of the playhead and, if more happens in it, how many of its steps and commands are done.
    pub fn place(&self) -> (Micros, Option<u64>) {
        let now = self.now();
        let commands = self.run.commands[..self.at.applied].iter().rev().take_while(|recorded| recorded.when.at == now).count() as u64;
        let is_within = self.next_at().is_some_and(|next| next <= now);
        (now, is_within.then(|| self.at.world.steps_now() + commands))
    }

    /// Moves the playhead to where [`Lab::place`] was, but not beyond the end of the run.
    pub fn seek_place(&mut self, (at, done): (Micros, Option<u64>)) {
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
        if at >= self.run.end_at && self.go_to_followed_end() {
            return;
        }
        let is_behind = at < self.at.world.now;
        let nearest = self.run.snapshots.iter().rfind(|s| s.world.now <= at);
        if is_behind || nearest.is_some_and(|s| s.world.step > self.at.world.step) {
            self.at = self.nearest(|s| s.world.now <= at);
        }
        self.advance_to(at, usize::MAX);
    }

    /// Moves the playhead to just before a command of the run, by its index.
    pub fn seek_command(&mut self, index: usize) {
        if let Some(recorded) = self.run.commands.get(index).cloned() {
            self.go_to(recorded.step + index as u64);
            self.at.world.idle_to(recorded.when.at);
        }
    }

    /// The world just before a command of the run, by its index.
    pub fn before(&self, index: usize) -> Option<World> {
        let recorded = self.run.commands.get(index)?;
        let position = recorded.step + index as u64;
        let mut at = self.nearest(|s| s.position() <= position);
        while at.position() < position && at.step(&self.run.commands) {
            at.world.facts.clear();
        }
        at.world.idle_to(recorded.when.at);
        Some(at.world)
    }

    /// Goes back by one step or command.
    pub fn step_back(&mut self) {
        if let Some(position) = self.at.position().checked_sub(1) {
            self.go_to(position);
        }
    }

    /// Moves the playhead to where this many steps and commands had been done.
    fn go_to(&mut self, position: u64) {
        self.at = self.nearest(|s| s.position() <= position);
        while self.at.position() < position && self.step() {}
    }

    /// The world at the end of the run.
    pub fn end(&self) -> World {
        if let Some(followed) = &self.followed {
            return followed.end.world.clone();
        }
        if !self.is_in_past() {
            return self.at.world.clone();
        }
        let mut lab = self.clone();
        lab.seek_end();
        lab.at.world
    }

    /// Moves the playhead to the end of the run.
    fn seek_end(&mut self) {
        if self.is_in_past() {
            self.go_to(self.run.end_step + self.run.commands.len() as u64);
            self.idle_to(self.run.end_at);
        }
    }

    /// The last snapshot that fits, or the beginning.
    fn nearest(&self, fits: impl Fn(&Replay) -> bool) -> Replay {
        let beginning = || Replay { world: self.at.world.blank(), applied: 0 };
        self.run.snapshots.iter().rfind(|s| fits(s)).map_or_else(beginning, |snapshot| (**snapshot).clone())
    }
}

impl Run {
    /// Gives a command to a world at the end of the run.
    fn apply(&mut self, at: &mut Replay, command: &Command) -> Result<CommandId, Refusal> {
        let (step, when, recorded) = (at.world.step, at.world.when(), Rc::new(at.world.recorded(command)));
        let id = at.world.apply(command)?;
        if is_act(command) {
            self.acts.push(self.commands.len());
        }
        self.commands.push(Recorded { id, step, when, command: recorded });
        at.applied = self.commands.len();
        self.collect(at);
        Ok(id)
    }

    /// Keeps the facts that are new, and takes a snapshot when one is due.
    fn collect(&mut self, at: &mut Replay) {
        let facts = at.world.drain_facts();
        let first = at.world.fact_count - facts.len() as u64;
        if self.facts.is_empty() {
            // A stored world had others before.
            self.forgotten = first;
        }
        for (index, fact) in (first..).zip(facts) {
            if index == self.forgotten + self.facts.len() as u64 {
                self.facts.push_back(Rc::new(fact));
            }
        }
        while self.facts.len() > MAX_FACTS {
            self.facts.pop_front();
            self.forgotten += 1;
        }
        self.end_step = self.end_step.max(at.world.step);
        self.end_at = self.end_at.max(at.world.now);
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
    /// The number of steps and commands done.
    fn position(&self) -> u64 {
        self.world.step + self.applied as u64
    }

    /// The next of the run's commands, if it comes before the next step.
    fn next_command<'a>(&self, commands: &'a [Recorded]) -> Option<&'a Recorded> {
        commands.get(self.applied).filter(|recorded| recorded.step == self.world.step)
    }

    /// The instant of the next command or step.
    fn next_at(&self, commands: &[Recorded]) -> Option<Micros> {
        self.next_command(commands).map_or(self.world.next_at(), |next| Some(next.when.at))
    }

    /// Applies the next command or does the next step; false if nothing is due.
    fn step(&mut self, commands: &[Recorded]) -> bool {
        let Some(recorded) = self.next_command(commands) else { return self.world.step() };
        self.world.idle_to(recorded.when.at);
        let replayed = self.world.apply(&recorded.command);
        // It was accepted when it was recorded, and the state depends on nothing but the recording.
        assert!(replayed.is_ok(), "a recorded command is accepted again");
        self.applied += 1;
        true
    }
}

/// Whether a person does something to the cluster by this command: it is no question, and no program outside gave it.
pub fn is_act(command: &Command) -> bool {
    use Command::{Await, Describe, Outside, Promise, Read, Wait, WaitOn};
    !matches!(command, Describe(_) | Promise(_) | Read { .. } | Wait { .. } | WaitOn(_) | Await { .. } | Outside(_))
}
