//! Plays a laboratory: turns real time into the cluster's, keeps the playhead, and gives commands from lines of text.

use crate::world::error::{LineError, ScenarioError};
use super::runner::{Runner, STEPS};
use super::{Lab, is_whole};
use crate::sim::{EPOCH, MILLISECOND, Micros, SECOND};
use crate::world::apply::Refusal;
use crate::world::command::Command;
use crate::world::script::Script;
use std::rc::Rc;

/// How fast the cluster's time runs: millionths of real time. 1,000,000 is as fast as life, 1,000 a thousandth of it.
pub type Rate = u64;

/// As fast as life.
pub const REAL_TIME: Rate = 1_000_000;
/// The slowest and the fastest a person can choose.
pub const SLOWEST: Rate = REAL_TIME / 1_000;
/// The fastest.
pub const FASTEST: Rate = REAL_TIME * 100;
/// At most so much real time passes in one frame: what a hidden tab missed is not caught up.
pub const LONGEST_FRAME: Micros = SECOND / 10;
/// At most so many steps are done in one frame, so that the page stays quick.
const FRAME_STEPS: usize = 20_000;

/// The opening scene: one producer, and two groups that read its topic. Nothing is sent until the user sends it.
pub const OPENING: &str = "\
cluster brokers=3
topic orders replicas=1,2,3/2,3,1/3,1,2/1,3,2 min.insync.replicas=2
producer p1
consumer c1 topics=orders group=g
consumer c2 topics=orders group=g
consumer c3 topics=orders group=audit
wait 8s
produce p1 orders key=lemon value=1 count=5
produce p1 orders key=apple value=2 count=4
produce p1 orders key=date value=3 count=3
produce p1 orders key=lime value=4 count=5
wait 1s
";

/// What a typed line asks for.
#[derive(Clone, Debug)]
pub enum Typed {
    Nothing,
    Command(Command),
    /// Another cluster, made by `cluster` and the lines below it.
    Scene(Box<Player>),
}

/// A laboratory with a clock.
#[derive(Clone, Debug)]
pub struct Player {
    /// The laboratory.
    pub lab: Lab,
    /// Whether time runs.
    pub playing: bool,
    /// The instant at which [`Player::frame`] waits, because the caption on the screen has not been read yet. Events at this instant still happen.
    pub limit: Option<Micros>,
    /// What is left of real time that has not become the cluster's yet, in millionths of a microsecond.
    carry: u64,
}

impl Player {
    /// Runs a scenario; time goes on from where it ends. The commands before the first instant in it set the scene up.
    pub fn open(scenario: &str) -> Result<Player, ScenarioError> {
        let script = Script::parse(scenario)?;
        let (player, ran) = Player::run(&script, STEPS);
        ran.map(|()| player)
    }

    /// The same, with a player as far as the scenario can be run.
    pub(super) fn run(script: &Script, steps: u64) -> (Player, Result<(), ScenarioError>) {
        let mut runner = Runner::new(Lab::new(), steps);
        let ran = runner.run(script);
        let mut lab = runner.target;
        lab.opened(script.opening());
        let is_empty = lab.world().created.is_none();
        let ran = if is_empty { ran.and(Err(LineError::Refused(Refusal::ClusterFirst).at(1))) } else { ran };
        (Player { lab, playing: true, limit: None, carry: 0 }, ran)
    }

    /// A player of a run that is there already; time stands still.
    pub fn of(lab: Lab) -> Player {
        Player { lab, playing: false, limit: None, carry: 0 }
    }

    /// Time since the world began.
    pub fn elapsed(&self) -> Micros {
        self.lab.now() - EPOCH
    }

    /// Lets `real` microseconds pass at `rate`; true when anything may have changed.
    pub fn frame(&mut self, real: Micros, rate: Rate) -> bool {
        if !self.playing || real <= 0 {
            return false;
        }
        let real = real.min(LONGEST_FRAME) as u64;
        let total = real * rate + self.carry;
        let (now, passed) = (self.lab.now(), (total / REAL_TIME) as Micros);
        // Whole milliseconds, unless in slow motion: links hold the instant of each act, and are shorter so.
        let grain = if passed > 10 * MILLISECOND { MILLISECOND } else { 1 };
        let until = (now + passed) / grain * grain;
        self.carry = total - (until - now) as u64 * REAL_TIME;
        self.lab.advance_to(self.limit.map_or(until, |limit| until.min(limit.max(now))), FRAME_STEPS);
        true
    }

    /// Reads a line, wherever it was typed.
    pub fn read(line: &str) -> Result<Typed, LineError> {
        if is_whole(line) {
            return Player::open(line).map(|player| Typed::Scene(Box::new(player))).map_err(|error| error.cause);
        }
        let Some(command) = Command::parse_line(line).map_err(LineError::Unreadable)? else { return Ok(Typed::Nothing) };
        match command.config_error() {
            // Kafka's own answer, ConfigException, doesn't say what is wrong.
            Some(error) => Err(LineError::Refused(Refusal::Config(error))),
            None => Ok(Typed::Command(command)),
        }
    }

    /// Does what a line asks for.
    pub fn line(&mut self, line: &str) -> Result<(), LineError> {
        match Player::read(line)? {
            Typed::Nothing => {}
            Typed::Command(command) => _ = self.lab.apply(&command).map_err(LineError::Refused)?,
            Typed::Scene(player) => *self = *player,
        }
        Ok(())
    }

    /// Takes back the last act of the person.
    pub fn undo(&mut self) -> Option<Rc<Command>> {
        // Nobody can take back what has happened to real clients.
        if self.lab.is_followed() {
            return None;
        }
        self.lab.undo(self.opening())
    }

    /// Whether there is something to take back.
    pub fn can_undo(&self) -> bool {
        !self.lab.is_followed() && self.lab.acts(self.opening()).next().is_some_and(|(first, _)| first < self.lab.applied())
    }

    /// The commands that made the scene.
    pub fn opening(&self) -> usize {
        self.lab.opening()
    }
}
