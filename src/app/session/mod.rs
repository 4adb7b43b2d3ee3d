//! The session: the run being played, its speed, and the commands that are waiting for output. The page and its JavaScript API share it.

pub(crate) mod live;
pub(crate) mod runs;

use crate::app::browser::panic_report;
use futures_channel::oneshot;
use kafka_playground::cluster::apply::CommandId;
use kafka_playground::lab::player::{DEFAULT_SCENARIO, ParsedInput, PlaybackRate, Player};
use kafka_playground::language::command::Command;
use kafka_playground::scenario::error::{LineError, ScenarioError};
use kafka_playground::scene::compose::DisplayList;
use kafka_playground::sim::{Micros, SortedMap};
use live::{RemoteCluster, ServerConnection, ServerEvent};
use runs::{RunId, RunSource};
use std::cell::RefCell;
use std::rc::Rc;

/// The maximum number of simulation steps per call when catching up with the server's run. The limit keeps the page responsive.
const MAX_CATCH_UP_STEPS: usize = 20_000;

/// The playback speed of simulated time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Speed {
    /// Automatic speed, chosen by the director.
    Director,
    /// A fixed speed chosen by the user.
    Fixed(PlaybackRate),
}

/// A future that resolves to a command's output lines once the simulation has produced them. It is cancelled if the user switches runs
/// before that.
pub(crate) type PendingOutput = oneshot::Receiver<Vec<String>>;

pub(crate) struct Session {
    pub player: Player,
    pub speed: Speed,
    /// Whether the user has paused playback or prefers reduced motion. If false, the first command in a run starts playback automatically.
    pub is_paused_by_user: bool,
    /// The current run's identity and the saved runs that the user can return to.
    pub runs: runs::RunsState,
    /// The live cluster of the server that serves this page, if any.
    pub live: Option<RemoteCluster>,
    /// The open views and panels, serialized for inclusion in shareable URLs.
    pub view: String,
    /// The display list that is currently on the canvas.
    pub drawn: Rc<RefCell<DisplayList>>,
    pending_outputs: Vec<(CommandId, oneshot::Sender<Vec<String>>)>,
}

/// The result of applying a line that the user typed.
pub(crate) enum AppliedLine {
    /// The line contained no command.
    Nothing,
    Command(PendingOutput),
    /// The line created a new cluster, which started a new run.
    Scene,
}

/// A shared session. It is borrowed once per frame, and never across an `await`.
pub(crate) type SharedSession = Rc<RefCell<Session>>;

impl Default for Session {
    /// Creates a paused session in which the default scenario has already been simulated.
    fn default() -> Session {
        Session {
            player: opening(),
            speed: Speed::Director,
            is_paused_by_user: false,
            runs: runs::RunsState::new(),
            live: None,
            view: String::new(),
            drawn: Rc::default(),
            pending_outputs: Vec::new(),
        }
    }
}

fn opening() -> Player {
    // The scene is built in and covered by a test, so it can't fail to load.
    let mut player = Player::open(DEFAULT_SCENARIO)
        .unwrap_or_else(|ScenarioError { line, cause: error }| panic!("line {line} of the opening scene: {error}"));
    player.playing = false;
    player
}

impl Session {
    /// Whether the run is playing, or will start playing automatically at the user's first command.
    fn may_play(&self) -> bool {
        let Player { lab, playing, .. } = &self.player;
        *playing || !self.is_paused_by_user && lab.user_actions(lab.setup_len()).next().is_none()
    }

    /// Plays or pauses at the user's request.
    pub(crate) fn set_playing(&mut self, is_playing: bool) {
        (self.player.playing, self.is_paused_by_user) = (is_playing, !is_playing);
    }

    /// Applies a command at the playhead, or sends it to the server if the run is live. If the playhead is in the past, the command starts
    /// a new branch of the run.
    ///
    /// # Errors
    /// Fails if the command can't be written as a scenario line, or if the world rejects it.
    pub(crate) fn apply(&mut self, command: &Command) -> Result<PendingOutput, LineError> {
        // Runs are saved and shared as text, so check that the command's text can be parsed back. A form can build an unparsable command,
        // for example with a space in a client's name.
        let line = command.to_string();
        Command::parse(&line).map_err(LineError::Unreadable)?;
        if let Some(live) = self.live.as_ref().filter(|_| self.player.is_live()) {
            // Validate locally: the server would reject the command for the same reasons, but only in English.
            self.player.lab.world().clone().apply(command).map_err(LineError::Refused)?;
            return Ok(live.send_command(line));
        }
        panic_report::remember_pending_line(&line);
        let lab = &self.player.lab;
        let before = (lab.is_in_past() || lab.is_remote()).then(|| self.player.clone());
        let shared = lab.applied_count();
        let may_play = self.may_play();
        let id = self.player.lab.apply(command).map_err(LineError::Refused)?;
        // Most commands produce their output only after some simulated time, so start playback.
        self.player.playing |= may_play && !matches!(command, Command::Describe(_));
        if let Some(before) = before {
            self.record_branch(before, shared);
            // The commands after the playhead were abandoned. Drop their pending outputs, because the new command reuses one of their ids.
            self.pending_outputs.retain(|(other, _)| *other < id);
        }
        let (tell, answer) = oneshot::channel();
        self.pending_outputs.push((id, tell));
        self.deliver_outputs();
        Ok(answer)
    }

    /// Parses and applies a line that the user typed.
    pub(crate) fn apply_line(&mut self, line: &str) -> Result<AppliedLine, LineError> {
        Ok(match Player::parse_input(line)? {
            ParsedInput::Nothing => AppliedLine::Nothing,
            ParsedInput::Command(command) => AppliedLine::Command(self.apply(&command)?),
            ParsedInput::Scene(player) => {
                let mut player = *player;
                player.playing = self.may_play();
                self.open(player, RunSource::Cluster);
                AppliedLine::Scene
            }
        })
    }

    /// Sends each command output that is now available to its waiting receiver.
    pub(crate) fn deliver_outputs(&mut self) {
        for (id, tell) in std::mem::take(&mut self.pending_outputs) {
            match self.player.lab.take_answer(id) {
                // The receiver may have been dropped.
                Some(answer) => _ = tell.send(answer),
                None => self.pending_outputs.push((id, tell)),
            }
        }
    }

    /// Undoes the user's last action.
    pub(crate) fn undo(&mut self) {
        let before = self.player.lab.clone();
        if self.player.undo().is_some() {
            let lab = &self.player.lab;
            self.runs.undo(&before, RunSource::Branch { at: lab.now(), shared: lab.applied_count() });
            self.cancel_later_outputs();
        }
    }

    /// Cancels the pending outputs of commands after the playhead, because their run was abandoned.
    fn cancel_later_outputs(&mut self) {
        let applied = self.player.lab.applied_count() as u64;
        self.pending_outputs.retain(|(id, _)| id.0 <= applied);
    }

    /// Starts a branch at instant `at` and plays it.
    pub(crate) fn branch_at(&mut self, at: Micros) {
        let before = self.player.clone();
        let lab = &mut self.player.lab;
        if lab.now() != at {
            lab.seek(at);
        }
        let shared = lab.applied_count();
        lab.branch();
        self.record_branch(before, shared);
        self.player.playing = true;
        self.cancel_later_outputs();
    }

    /// Records a new branch at the playhead and saves `before` as its parent. The two runs have their first `shared` commands in common.
    fn record_branch(&mut self, before: Player, shared: usize) {
        let at = self.player.lab.now();
        let is_live = before.lab.is_remote();
        self.runs.start_new_run(&before.lab, if is_live { RunSource::Simulation { at, shared } } else { RunSource::Branch { at, shared } });
        self.set_aside(before);
    }

    /// Replaces the current player without saving its run.
    pub(crate) fn replace_player(&mut self, player: Player) {
        let before = std::mem::replace(&mut self.player, player);
        self.set_aside(before);
        self.pending_outputs.clear();
    }

    /// If `player` plays the server's live run, keeps it in the background while another run is displayed.
    fn set_aside(&mut self, player: Player) {
        if let Some(live) = &mut self.live {
            live.set_aside(player);
        }
    }

    // ---- the server's cluster

    /// Connects the session to the live cluster of the server that serves this page.
    pub(crate) fn attach_to_server(&mut self, connection: Rc<ServerConnection>) {
        self.live = Some(RemoteCluster::new(connection));
        self.runs.load_saved();
        self.on_server_events();
    }

    /// Processes the events received from the server. Returns true if the displayed run was replaced.
    pub(crate) fn on_server_events(&mut self) -> bool {
        let news = self.live.as_mut().map(RemoteCluster::take_events).unwrap_or_default();
        let mut is_new = false;
        for news in news {
            match news {
                ServerEvent::Begin(scenario) => is_new |= self.begin_live(&scenario),
                ServerEvent::More(lines) => self.followed().into_iter().for_each(|player| player.lab.on_remote_lines(&lines)),
                ServerEvent::State(line) => self.followed().into_iter().for_each(|player| player.lab.on_remote_state_hash(&line)),
                ServerEvent::Forgotten(instant) => {
                    self.followed().into_iter().for_each(|player| player.lab.on_remote_history_dropped(&instant))
                }
                ServerEvent::Lost => {}
            }
        }
        self.catch_up();
        is_new
    }

    /// The player of the server's run, whether it is displayed or in the background.
    fn followed(&mut self) -> Option<&mut Player> {
        if self.player.lab.is_remote() { Some(&mut self.player) } else { self.live.as_mut()?.background_player() }
    }

    /// The port on which applications reach each displayed broker. Empty if the displayed run isn't live.
    pub(crate) fn ports(&self) -> SortedMap<i32, u16> {
        self.live.as_ref().filter(|_| self.player.lab.is_remote()).map(RemoteCluster::ports).unwrap_or_default()
    }

    /// Loads the server's whole run, and returns true if that run is now displayed. The server sends the whole run on every new connection
    /// and after a restart.
    fn begin_live(&mut self, scenario: &str) -> bool {
        let mut player = match Player::from_remote_run(scenario) {
            Ok(player) => player,
            Err(error) => {
                self.runs.error = Some(error);
                return false;
            }
        };
        // Use a larger budget here, so that a short run appears immediately.
        player.catch_up(10 * MAX_CATCH_UP_STEPS);
        if let Some(followed) = self.followed() {
            *followed = player;
            return self.player.lab.is_remote();
        }
        if let Some(address) = self.live.as_ref().map(RemoteCluster::address) {
            self.open(player, RunSource::Live { address });
        }
        true
    }

    /// Simulates the new part of the server's run, up to one frame's budget of steps.
    pub(crate) fn catch_up(&mut self) {
        if let Some(player) = self.followed() {
            player.catch_up(MAX_CATCH_UP_STEPS);
        }
    }

    /// Starts a new run from the default scenario.
    pub(crate) fn start_over(&mut self) {
        self.open(opening(), RunSource::Opening);
        self.speed = Speed::Director;
    }

    /// Starts a new run from a scenario.
    ///
    /// # Errors
    /// Returns the line number and error if the scenario can't be played. The session is then unchanged.
    pub(crate) fn load(&mut self, scene: &str, source: RunSource) -> Result<(), ScenarioError> {
        let mut player = Player::open(scene)?;
        player.playing = self.may_play();
        self.open(player, source);
        Ok(())
    }

    /// Shows a run that was decoded from a shared URL. `title` is the title given in that URL.
    pub(crate) fn open_link(&mut self, player: Player, title: &str) {
        self.runs.open_link(&self.player.lab, &player.lab, title);
        self.runs.error = None;
        self.replace_player(player);
    }

    /// Switches to a new run. The user can return to the current one.
    pub(crate) fn open(&mut self, player: Player, source: RunSource) {
        self.runs.start_new_run(&self.player.lab, source);
        self.replace_player(player);
    }

    /// Switches back to a saved run, at its saved playhead.
    pub(crate) fn return_to(&mut self, run: RunId) -> Result<(), ScenarioError> {
        let is_live = self.runs.live_run_id() == Some(run);
        let player = if is_live { self.live.as_mut().and_then(RemoteCluster::take_background_player) } else { self.runs.open(run)? };
        let Some(mut player) = player else { return Ok(()) };
        // Only the live run plays. Other runs stay paused so that they remain at their saved playhead.
        player.playing = is_live;
        self.runs.return_to(&self.player.lab, run);
        self.replace_player(player);
        Ok(())
    }

    /// Restores the run from the last visit, if the browser saved one.
    pub(crate) fn restore(&mut self) {
        if let Some((player, fixed)) = self.runs.restore() {
            self.player = player;
            self.speed = fixed.map_or(Speed::Director, Speed::Fixed);
        }
    }

    /// Saves the state needed after a reload to browser storage. `at_once` bypasses the rate limit. Returns true the first time that saving
    /// fails, so that the user is warned once.
    pub(crate) fn save(&mut self, at_once: bool) -> bool {
        let fixed = match self.speed {
            Speed::Director => None,
            Speed::Fixed(rate) => Some(rate),
        };
        !panic_report::has_panicked() && self.runs.save(&self.player, fixed, at_once)
    }
}
