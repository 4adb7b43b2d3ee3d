//! Plays a [`Lab`]: converts real time to simulated time, advances the playhead, and applies commands given as text.

use super::runner::{DEFAULT_STEP_BUDGET, Runner};
use super::stored::Source;
use super::{Lab, is_complete_scenario};
use crate::cluster::apply::Refusal;
use crate::language::command::Command;
use crate::scenario::error::{LineError, ScenarioError};
use crate::scenario::script::Script;
use crate::sim::{EPOCH, MILLISECOND, Micros, SECOND};
use std::rc::Rc;

/// Simulation speed in millionths of real time: 1,000,000 is real time, and 1,000 is a thousandth of it.
pub type PlaybackRate = u64;

/// The rate at which simulated time equals real time.
pub const REAL_TIME: PlaybackRate = 1_000_000;
/// The slowest rate that the user can select.
pub const MIN_PLAYBACK_RATE: PlaybackRate = REAL_TIME / 1_000;
/// The fastest rate that the user can select.
pub const MAX_PLAYBACK_RATE: PlaybackRate = REAL_TIME * 100;
/// The maximum real time counted for one frame, so that a hidden tab does not catch up on the time it missed.
pub const MAX_FRAME_DURATION: Micros = SECOND / 10;
/// The maximum number of simulation steps per frame, which keeps the page responsive.
const MAX_STEPS_PER_FRAME: usize = 20_000;

/// The scenario that the lab starts with: one producer, and two groups that read its topic. After the setup, only the user sends records.
pub const DEFAULT_SCENARIO: &str = "\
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

/// The result of parsing text that the user entered.
#[derive(Clone, Debug)]
pub enum ParsedInput {
    Nothing,
    Command(Command),
    /// A new cluster, created by a `cluster` command and the lines after it.
    Scene(Box<Player>),
}

/// A [`Lab`] with a playback clock.
#[derive(Clone, Debug)]
pub struct Player {
    pub lab: Lab,
    /// Whether simulated time advances.
    pub playing: bool,
    /// The time at which [`Player::advance_frame`] stops advancing, so that the user can read the current caption. Events at exactly this
    /// time still happen.
    pub limit: Option<Micros>,
    /// The rounding remainder from converting real time to simulated time, in millionths of a microsecond.
    carry: u64,
}

impl Player {
    /// Runs a scenario and starts playing from its end. The commands before the first timestamp are the setup.
    ///
    /// # Errors
    /// Returns the number and the error of the first line that cannot be parsed or executed.
    pub fn open(scenario: &str) -> Result<Player, ScenarioError> {
        let script = Script::parse(scenario)?;
        let (player, ran) = Player::run(&script, DEFAULT_STEP_BUDGET);
        ran.map(|()| player)
    }

    /// Runs a script for at most `steps` steps. On an error, the player holds the run up to that point.
    pub(super) fn run(script: &Script, steps: u64) -> (Player, Result<(), ScenarioError>) {
        let mut runner = Runner::new(Lab::new(), steps);
        let ran = runner.run(script);
        let mut lab = runner.target;
        lab.mark_sequential_setup(script.setup_len());
        let ends_differently = script.stamp.contradicts(lab.world()) || (script.stamp.state.is_some() && ran.is_err());
        lab.run.source = Source { stamp: script.stamp.clone(), ends_differently };
        let is_empty = lab.world().created.is_none();
        let ran = if is_empty { ran.and(Err(LineError::Refused(Refusal::ClusterFirst).at_line(1))) } else { ran };
        (Player { lab, playing: true, limit: None, carry: 0 }, ran)
    }

    /// Pauses before the first command that does more than set the cluster up. Returns false if there is no such command.
    pub fn rewind_to_first_action(&mut self) -> bool {
        let acts = |command: &Command| {
            command.is_fault() || matches!(command.undeferred(), Command::Produce { .. } | Command::Send { .. } | Command::Rate { .. })
        };
        let (commands, setup) = (self.lab.commands(), self.lab.setup_len());
        let timed = self.lab.user_actions(setup).next().map(|(index, _)| index);
        let Some(first) = timed.or_else(|| commands.iter().position(|recorded| acts(&recorded.command))) else { return false };
        // The setup gets no captions.
        self.lab.mark_setup(first.min(setup));
        self.lab.seek_command(first);
        self.playing = false;
        true
    }

    /// A paused player for an existing run.
    pub fn from_lab(lab: Lab) -> Player {
        Player { lab, playing: false, limit: None, carry: 0 }
    }

    /// The simulated time since the start of the run.
    pub fn elapsed(&self) -> Micros {
        self.lab.now() - EPOCH
    }

    /// Advances by `real` microseconds of real time at `rate`. Returns true if anything may have changed.
    pub fn advance_frame(&mut self, real: Micros, rate: PlaybackRate) -> bool {
        if !self.playing || real <= 0 {
            return false;
        }
        let real = real.min(MAX_FRAME_DURATION) as u64;
        let total = real * rate + self.carry;
        let (now, passed) = (self.lab.now(), (total / REAL_TIME) as Micros);
        // Round to whole milliseconds, except in slow motion. Shared URLs store the time of each user action, and round times keep the URLs
        // short.
        let grain = if passed > 10 * MILLISECOND { MILLISECOND } else { 1 };
        let until = (now + passed) / grain * grain;
        self.carry = total - (until - now) as u64 * REAL_TIME;
        self.lab.advance_to(self.limit.map_or(until, |limit| until.min(limit.max(now))), MAX_STEPS_PER_FRAME);
        true
    }

    /// Parses a single command or a complete scenario. A scenario is also simulated.
    ///
    /// # Errors
    /// Fails if the text is malformed, has an invalid configuration, or is a scenario that cannot be run.
    pub fn parse_input(line: &str) -> Result<ParsedInput, LineError> {
        if is_complete_scenario(line) {
            return Player::open(line).map(|player| ParsedInput::Scene(Box::new(player))).map_err(|error| error.cause);
        }
        let Some(command) = Command::parse_line(line).map_err(LineError::Unreadable)? else { return Ok(ParsedInput::Nothing) };
        match command.config_error() {
            // Validate here, because Kafka's own response, a ConfigException, does not say what is wrong.
            Some(error) => Err(LineError::Refused(Refusal::Config(error))),
            None => Ok(ParsedInput::Command(command)),
        }
    }

    /// Parses and executes a line. A complete scenario replaces the current run.
    ///
    /// # Errors
    /// Fails as [`Player::parse_input`] does, or if the world rejects the command.
    pub fn execute_line(&mut self, line: &str) -> Result<(), LineError> {
        match Player::parse_input(line)? {
            ParsedInput::Nothing => {}
            ParsedInput::Command(command) => _ = self.lab.apply(&command).map_err(LineError::Refused)?,
            ParsedInput::Scene(player) => *self = *player,
        }
        Ok(())
    }

    /// Undoes the last user action.
    pub fn undo(&mut self) -> Option<Rc<Command>> {
        // A remote run involves real clients, so its actions cannot be undone.
        if self.lab.is_remote() {
            return None;
        }
        self.lab.undo(self.setup_len())
    }

    /// Whether there is a user action to undo.
    pub fn can_undo(&self) -> bool {
        !self.lab.is_remote() && self.lab.user_actions(self.setup_len()).next().is_some_and(|(first, _)| first < self.lab.applied_count())
    }

    /// How many leading commands are the setup.
    pub fn setup_len(&self) -> usize {
        self.lab.setup_len()
    }
}
