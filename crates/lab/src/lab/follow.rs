//! Follows a run that another program records: what comes of it is simulated here too, wherever the playhead stands.

use crate::world::error::{ScenarioError};
use super::player::Player;
use super::runner::{STEPS};
use super::{Lab, Recorded, Replay};
use crate::sim::Micros;
use crate::world::World;
use crate::world::apply::CommandId;
use crate::world::command::{Command, When};
use crate::world::script::{Script, Step};
use crate::world::store::pack;
use std::collections::VecDeque;
use std::rc::Rc;

/// What the other program tells.
#[derive(Clone, Debug)]
enum News {
    /// It has given a command.
    Command(Command),
    /// So far it has come.
    Reached,
    /// The [`state_hash`](crate::world::Cluster::state_hash) of its cluster.
    State(u64),
}

/// The run of another program.
#[derive(Clone, Debug)]
pub(super) struct Followed {
    /// Its end, as far as it is simulated here.
    pub(super) end: Replay,
    /// What comes after that, oldest first.
    news: VecDeque<(When, News)>,
    /// Since when the other program's cluster is known to be in another state.
    differs_since: Option<Micros>,
}

/// Commands with their instants, and the instant that was reached after them.
fn news(steps: Vec<Step>, end: Option<When>) -> impl Iterator<Item = (When, News)> {
    // All but the set-up has its instant.
    let commands = steps.into_iter().filter_map(|step| Some((step.when?, News::Command(step.command))));
    commands.chain(end.map(|when| (when, News::Reached)))
}

fn instant(text: &str) -> Option<When> {
    Script::parse(text).ok()?.end
}

impl Player {
    /// Follows a run that another program records, from its scenario so far. Its set-up is simulated at once, and the rest by [`Lab::catch_up`].
    pub fn follow(scenario: &str) -> Result<Player, ScenarioError> {
        let mut set_up = Script::parse(scenario)?;
        let news = news(set_up.steps.split_off(set_up.opening()), set_up.end.take()).collect();
        let (mut player, ran) = Player::run(&set_up, STEPS);
        ran?;
        player.lab.followed = Some(Followed { end: player.lab.at.clone(), news, differs_since: None });
        Ok(player)
    }

    /// Whether the playhead goes along with the end of a run that another program records.
    pub fn is_live(&self) -> bool {
        self.playing && self.lab.is_followed() && !self.lab.is_in_past()
    }

    /// Goes to the end of a run that another program records, and stays there.
    pub fn go_live(&mut self) {
        self.playing |= self.lab.go_to_followed_end();
    }

    /// Simulates what is new in the run of another program, in at most so many steps. A playhead at its end goes along, unless it is paused.
    pub fn catch_up(&mut self, limit: usize) {
        let is_live = self.is_live();
        self.lab.catch_up(limit);
        if is_live && self.lab.is_in_past() {
            self.lab.go_to_followed_end();
        }
    }
}

impl Lab {
    /// Whether another program records the run.
    pub fn is_followed(&self) -> bool {
        self.followed.is_some()
    }

    /// Takes in the lines that the other program has recorded since. [`Lab::catch_up`] simulates them.
    pub fn hear(&mut self, lines: &str) {
        let Some(followed) = &mut self.followed else { return };
        match Script::parse(lines) {
            Ok(script) => followed.news.extend(news(script.steps, script.end)),
            Err(_) => _ = followed.differs_since.get_or_insert(self.run.end_at),
        }
    }

    /// Takes in an instant with the other program's `state_hash` there, such as `@12.5 0123456789abcdef`, to compare it with the state here.
    pub fn hear_state(&mut self, line: &str) {
        let Some(followed) = &mut self.followed else { return };
        let (instant, hash) = line.trim().split_once(' ').unwrap_or_default();
        match self::instant(instant).zip(u64::from_str_radix(hash, 16).ok()) {
            Some((when, hash)) => followed.news.push_back((when, News::State(hash))),
            None => _ = followed.differs_since.get_or_insert(self.run.end_at),
        }
    }

    /// Takes in an instant before which the other program has forgotten everything, such as `@12.5`, and forgets that too.
    pub fn hear_forgotten(&mut self, instant: &str) {
        if let Some(when) = self::instant(instant) {
            self.forget_before(when.at);
        }
    }

    /// Like the other program's recording, the run then begins with a stored world. Nothing after the playhead is forgotten.
    fn forget_before(&mut self, at: Micros) {
        let (at, run) = (at.min(self.at.world.now), &mut self.run);
        let Some(first) = run.snapshots.iter().rposition(|snapshot| snapshot.world.now <= at) else { return };
        let start = run.snapshots[first].clone();
        // The stored world takes the place of the last command that goes.
        let Some(gone) = start.applied.checked_sub(1).filter(|gone| *gone > 0) else { return };
        let world = Command::World(pack(&start.world.store()).into());
        run.commands.splice(..=gone, [Recorded { id: CommandId(0), step: 0, when: World::new().when(), command: Rc::new(world) }]);
        (run.opening, run.in_turn) = (1, 1);
        run.acts.retain(|index| *index > gone);
        run.acts.iter_mut().for_each(|index| *index -= gone);
        run.together.clear();
        run.snapshots.drain(..first);
        run.snapshots.iter_mut().for_each(|snapshot| Rc::make_mut(snapshot).applied -= gone);
        self.at.applied -= gone;
        self.followed.iter_mut().for_each(|followed| followed.end.applied -= gone);
    }

    /// How far the other program has come.
    pub fn heard_until(&self) -> Micros {
        let last = self.followed.as_ref().and_then(|followed| followed.news.back());
        last.map_or(self.run.end_at, |(when, _)| when.at)
    }

    /// Since when the state of the other program's cluster is known to differ from the state here, which should never happen.
    pub fn differs_since(&self) -> Option<Micros> {
        self.followed.as_ref()?.differs_since
    }

    /// Simulates what is new in the other program's run, in at most so many steps. The playhead stays.
    pub fn catch_up(&mut self, mut limit: usize) {
        let Some(Followed { end, news, differs_since }) = &mut self.followed else { return };
        while let Some((when, new)) = news.front().filter(|_| limit > 0) {
            limit -= 1;
            if end.world.is_due_before(*when) {
                end.step(&self.run.commands);
                self.run.collect(end);
                continue;
            }
            end.world.idle_to(when.at);
            let is_same = match new {
                News::Command(command) => self.run.apply(end, command).is_ok(),
                News::Reached => true,
                News::State(hash) => end.world.state_hash() == *hash,
            };
            if !is_same {
                differs_since.get_or_insert(when.at);
            }
            news.pop_front();
        }
        self.run.end_at = self.run.end_at.max(end.world.now);
    }

    /// Moves the playhead to the end of another program's run; false if there is none.
    pub(super) fn go_to_followed_end(&mut self) -> bool {
        let Some(followed) = &self.followed else { return false };
        self.at = followed.end.clone();
        true
    }

    /// Whether what comes next is up to another program.
    pub(super) fn is_at_followed_end(&self) -> bool {
        self.followed.as_ref().is_some_and(|followed| self.at.position() == followed.end.position())
    }
}
