//! The run that is played, with its speed and those who wait for its answers. The page and its JavaScript API share it.

pub(crate) mod live;
pub(crate) mod runs;

use kafka_playground::world::error::{LineError, ScenarioError};
use crate::app::browser::panic_report;
use futures_channel::oneshot;
use kafka_playground::lab::player::{OPENING, Player, Rate, Typed};
use kafka_playground::scene::compose::DisplayList;
use kafka_playground::sim::{Micros, SortedMap};
use kafka_playground::world::apply::CommandId;
use kafka_playground::world::command::Command;
use live::{Connection, Live, News};
use runs::{RunId, Source};
use std::cell::RefCell;
use std::rc::Rc;

/// So many steps of the server's run are simulated at once, so that the page stays quick.
const CATCH_UP: usize = 20_000;

/// How the cluster's time runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Speed {
    /// As the director decides.
    Director,
    /// As the person decided.
    Fixed(Rate),
}

/// The lines that a command answers, once the playhead reaches them; cancelled when the run is left before.
pub(crate) type Answer = oneshot::Receiver<Vec<String>>;

pub(crate) struct Session {
    pub player: Player,
    pub speed: Speed,
    /// The user paused, or prefers no motion. Otherwise the first act in a run starts its time.
    pub is_held: bool,
    /// This run's place among those that can be returned to.
    pub runs: runs::RunsState,
    /// The cluster of the server that this page comes from.
    pub live: Option<Live>,
    /// What is open on the page, for links.
    pub view: String,
    /// The picture on the screen.
    pub drawn: Rc<RefCell<DisplayList>>,
    waiting: Vec<(CommandId, oneshot::Sender<Vec<String>>)>,
}

/// What became of a typed line.
pub(crate) enum Given {
    /// There was nothing in it.
    Nothing,
    Command(Answer),
    /// It made another cluster, which is a run of its own.
    Scene,
}

/// The session is borrowed once a frame, never across an await.
pub(crate) type Shared = Rc<RefCell<Session>>;

impl Default for Session {
    /// The opening scene, run ahead.
    fn default() -> Session {
        Session {
            player: opening(),
            speed: Speed::Director,
            is_held: false,
            runs: runs::RunsState::new(),
            live: None,
            view: String::new(),
            drawn: Rc::default(),
            waiting: Vec::new(),
        }
    }
}

fn opening() -> Player {
    // The scene is the program's own; a test runs it.
    let mut player = Player::open(OPENING).unwrap_or_else(|ScenarioError { line, cause: error }| panic!("line {line} of the opening scene: {error}"));
    player.playing = false;
    player
}

impl Session {
    /// Whether time runs, or only waits for the first act.
    fn may_play(&self) -> bool {
        let Player { lab, playing, .. } = &self.player;
        *playing || !self.is_held && lab.acts(lab.opening()).next().is_none()
    }

    /// Plays or pauses because the user asks for it.
    pub(crate) fn set_playing(&mut self, is_playing: bool) {
        (self.player.playing, self.is_held) = (is_playing, !is_playing);
    }

    /// Gives a command at the playhead. In the past this starts a branch.
    pub(crate) fn give(&mut self, command: &Command) -> Result<Answer, LineError> {
        // Runs are kept and shared as text. A form can make a command that has no line, such as a client with a blank in its name.
        let line = command.to_string();
        Command::parse(&line).map_err(LineError::Unreadable)?;
        if let Some(live) = self.live.as_ref().filter(|_| self.player.is_live()) {
            // The server refuses it for the same reasons, but says them in English alone.
            self.player.lab.world().clone().apply(command).map_err(LineError::Refused)?;
            return Ok(live.give(line));
        }
        panic_report::about_to(&line);
        let lab = &self.player.lab;
        let before = (lab.is_in_past() || lab.is_followed()).then(|| self.player.clone());
        let shared = lab.applied();
        let may_play = self.may_play();
        let id = self.player.lab.apply(command).map_err(LineError::Refused)?;
        // Most commands have their answer only after some time.
        self.player.playing |= may_play && !matches!(command, Command::Describe(_));
        if let Some(before) = before {
            self.branched(before, shared);
            // Commands that lay ahead belong to the run that was left, and one of them had this number.
            self.waiting.retain(|(other, _)| *other < id);
        }
        let (tell, answer) = oneshot::channel();
        self.waiting.push((id, tell));
        self.tell();
        Ok(answer)
    }

    /// Does what a typed line asks for.
    pub(crate) fn line(&mut self, line: &str) -> Result<Given, LineError> {
        Ok(match Player::read(line)? {
            Typed::Nothing => Given::Nothing,
            Typed::Command(command) => Given::Command(self.give(&command)?),
            Typed::Scene(player) => {
                let mut player = *player;
                player.playing = self.may_play();
                self.open(player, Source::Cluster);
                Given::Scene
            }
        })
    }

    /// Tells those who wait for an answer that is here.
    pub(crate) fn tell(&mut self) {
        for (id, tell) in std::mem::take(&mut self.waiting) {
            match self.player.lab.take_answer(id) {
                // Whoever asked may have stopped waiting.
                Some(answer) => _ = tell.send(answer),
                None => self.waiting.push((id, tell)),
            }
        }
    }

    /// Takes back the last act of the person.
    pub(crate) fn undo(&mut self) {
        let before = self.player.lab.clone();
        if self.player.undo().is_some() {
            let lab = &self.player.lab;
            self.runs.undo(&before, Source::Branch { at: lab.now(), shared: lab.applied() });
            self.forget_ahead();
        }
    }

    /// Nobody will answer the commands that lie ahead of the playhead: their run was left.
    fn forget_ahead(&mut self) {
        let applied = self.player.lab.applied() as u64;
        self.waiting.retain(|(id, _)| id.0 <= applied);
    }

    /// Starts a run of its own at an instant, and plays it.
    pub(crate) fn branch_at(&mut self, at: Micros) {
        let before = self.player.clone();
        let lab = &mut self.player.lab;
        if lab.now() != at {
            lab.seek(at);
        }
        let shared = lab.applied();
        lab.branch();
        self.branched(before, shared);
        self.player.playing = true;
        self.forget_ahead();
    }

    /// A run was left for a branch that begins at the playhead and has so many of its commands.
    fn branched(&mut self, before: Player, shared: usize) {
        let at = self.player.lab.now();
        let is_live = before.lab.is_followed();
        self.runs.leave(&before.lab, if is_live { Source::Simulation { at, shared } } else { Source::Branch { at, shared } });
        self.set_aside(before);
    }

    /// Shows another recording in the place of the present one, which is not kept.
    pub(crate) fn show(&mut self, player: Player) {
        let before = std::mem::replace(&mut self.player, player);
        self.set_aside(before);
        self.waiting.clear();
    }

    /// The server's run goes on while another one is on the screen.
    fn set_aside(&mut self, player: Player) {
        if let Some(live) = &mut self.live {
            live.set_aside(player);
        }
    }

    // ---- the server's cluster

    /// Follows the cluster of the server that this page comes from.
    pub(crate) fn follow(&mut self, connection: Rc<Connection>) {
        self.live = Some(Live::new(connection));
        self.runs.recall();
        self.hear();
    }

    /// Takes in what the server has told. True if another run is on the screen now.
    pub(crate) fn hear(&mut self) -> bool {
        let news = self.live.as_mut().map(Live::news).unwrap_or_default();
        let mut is_new = false;
        for news in news {
            match news {
                News::Begin(scenario) => is_new |= self.begin_live(&scenario),
                News::More(lines) => self.followed().into_iter().for_each(|player| player.lab.hear(&lines)),
                News::State(line) => self.followed().into_iter().for_each(|player| player.lab.hear_state(&line)),
                News::Forgotten(instant) => self.followed().into_iter().for_each(|player| player.lab.hear_forgotten(&instant)),
                News::Lost => {}
            }
        }
        self.catch_up();
        is_new
    }

    /// The server's run.
    fn followed(&mut self) -> Option<&mut Player> {
        if self.player.lab.is_followed() { Some(&mut self.player) } else { self.live.as_mut()?.aside() }
    }

    /// Where applications reach the brokers on the screen; empty if these are only simulated.
    pub(crate) fn ports(&self) -> SortedMap<i32, u16> {
        self.live.as_ref().filter(|_| self.player.lab.is_followed()).map(Live::ports).unwrap_or_default()
    }

    /// The server sends its whole run: for the first time, or because it was started anew. True if it is on the screen now.
    fn begin_live(&mut self, scenario: &str) -> bool {
        let mut player = match Player::follow(scenario) {
            Ok(player) => player,
            Err(error) => {
                self.runs.error = Some(error);
                return false;
            }
        };
        // A short run is there at once.
        player.catch_up(10 * CATCH_UP);
        if let Some(followed) = self.followed() {
            *followed = player;
            return self.player.lab.is_followed();
        }
        if let Some(address) = self.live.as_ref().map(Live::address) {
            self.open(player, Source::Live { address });
        }
        true
    }

    /// Simulates what is new in the server's run, as much as fits into a frame.
    pub(crate) fn catch_up(&mut self) {
        if let Some(player) = self.followed() {
            player.catch_up(CATCH_UP);
        }
    }

    /// Begins again with the opening scene.
    pub(crate) fn start_over(&mut self) {
        self.open(opening(), Source::Opening);
        self.speed = Speed::Director;
    }

    /// Begins a run of another scene. A scene that can't be played changes nothing: the error names its line.
    pub(crate) fn load(&mut self, scene: &str, source: Source) -> Result<(), ScenarioError> {
        let mut player = Player::open(scene)?;
        player.playing = self.may_play();
        self.open(player, source);
        Ok(())
    }

    /// Shows the run of a link, which was called `title`.
    pub(crate) fn open_link(&mut self, player: Player, title: &str) {
        self.runs.open_link(&self.player.lab, &player.lab, title);
        self.show(player);
    }

    /// Goes on with another run; the present one can be returned to.
    pub(crate) fn open(&mut self, player: Player, source: Source) {
        self.runs.leave(&self.player.lab, source);
        self.show(player);
    }

    /// Goes on with a run that was left, where its playhead was.
    pub(crate) fn return_to(&mut self, run: RunId) -> Result<(), ScenarioError> {
        let is_live = self.runs.live() == Some(run);
        let player = if is_live { self.live.as_mut().and_then(Live::take_back) } else { self.runs.open(run)? };
        let Some(mut player) = player else { return Ok(()) };
        // All others stand where they were left: time would carry them away from there.
        player.playing = is_live;
        self.runs.return_to(&self.player.lab, run);
        self.show(player);
        Ok(())
    }

    /// Goes on with the run of the last visit, if the browser kept one.
    pub(crate) fn restore(&mut self) {
        if let Some((player, fixed)) = self.runs.restore() {
            self.player = player;
            self.speed = fixed.map_or(Speed::Director, Speed::Fixed);
        }
    }

    /// Lets the browser keep what a reload needs, `at_once` even if that was done a moment ago. True when the browser refuses for the first time.
    pub(crate) fn save(&mut self, at_once: bool) -> bool {
        let fixed = match self.speed {
            Speed::Director => None,
            Speed::Fixed(rate) => Some(rate),
        };
        !panic_report::is_here() && self.runs.save(&self.player, fixed, at_once)
    }
}
