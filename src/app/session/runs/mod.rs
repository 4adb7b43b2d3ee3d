//! The saved runs that the user can return to. All runs, including the current one, are kept in browser storage, so that a reload or crash
//! loses nothing.

mod picture;
pub(crate) mod view;

use crate::app::browser::{panic_report, storage};
use crate::app::ui::{format_run_time, set_if_changed};
use js_sys::Date;
use kafka_playground::lab::player::{PlaybackRate, Player};
use kafka_playground::lab::{Lab, format_scenario};
use kafka_playground::scene::timeline::TimelineLayout;
use kafka_playground::sim::{EPOCH, Micros};
use kafka_playground::text::twin::twin_name;
use kafka_playground::text::{Lang, Rich, Word, branch_name, empty_branch_name, incident_run_name, simulated_branch_name};
use kafka_playground::world::command::Command;
use kafka_playground::world::command::When;
use kafka_playground::world::error::ScenarioError;
use picture::RunThumbnail;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::rc::Rc;
use view::{CopiedText, RunRow, RunsView};

const MAX_UNNAMED_RUNS: usize = 20;
/// The maximum number of unmodified runs from shared URLs that are kept.
const MAX_UNMODIFIED_LINK_RUNS: usize = 5;
/// The minimum time between two saves of the playhead.
const SAVE_INTERVAL_MS: f64 = 1_000.0;
/// How long a run must be open without a panic before it is no longer suspected of crashing the program.
const CRASH_PROBATION_MS: f64 = 3_000.0;
/// The prefix of each saved run's key in browser storage.
const RUN_KEY_PREFIX: &str = "run.";
const CURRENT_RUN_KEY: &str = "present";

/// Identifies a run by its wall-clock creation time, in milliseconds since the Unix epoch.
pub(crate) type RunId = u64;

/// Where a run comes from.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) enum RunSource {
    /// The default scenario, which the page opens with.
    #[default]
    Opening,
    /// A branch of another run from instant `at`. The two runs share their first `shared` commands.
    Branch {
        at: Micros,
        shared: usize,
    },
    /// The live cluster of this page's server, with its address.
    Live {
        address: Rc<str>,
    },
    /// A simulated branch of the live cluster, starting at instant `at`. No applications are connected to the branch. The two runs have
    /// their first `shared` commands in common.
    Simulation {
        at: Micros,
        shared: usize,
    },
    /// A cluster that was pasted, or created in the console.
    Cluster,
    /// A twin of another run, with `change` applied. `shared` is the number of initial commands that don't count as the user's own.
    Twin {
        change: String,
        shared: usize,
        /// The number of initial commands that are the scenario's setup. They are included in `shared`.
        #[serde(default)]
        opening: usize,
    },
    /// A real cluster as it was at this time, in milliseconds since the Unix epoch.
    Incident {
        time: i64,
    },
    Link,
    /// A file with this name.
    File(String),
    /// A question's run, with the question's title in English and Korean. `shared` is the number of initial commands that belong to the
    /// question.
    Question {
        folder: String,
        title: [String; 2],
        shared: usize,
    },
}

/// A run as it is saved in browser storage.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct SavedRun {
    id: RunId,
    parent: Option<RunId>,
    source: RunSource,
    /// The name that the user gave the run.
    name: Option<String>,
    /// The title and the command count of the shared URL that opened this run.
    #[serde(default)]
    linked: (String, usize),
    /// The time and text of the first command that the user added to this run.
    first: Option<(Micros, String)>,
    /// The run's commands as scenario text.
    scenario: String,
    playhead: Micros,
    end: Micros,
    /// The time at which the run was last displayed, in milliseconds since the Unix epoch.
    used: f64,
    picture: RunThumbnail,
}

/// The playback state of the current run that is restored after a reload.
#[derive(Serialize, Deserialize)]
struct PlaybackState {
    run: RunId,
    playhead: Micros,
    end: Micros,
    is_playing: bool,
    fixed: Option<PlaybackRate>,
}

#[derive(Default)]
pub(crate) struct RunsState {
    present: SavedRun,
    /// The other runs, most recently used first.
    others: Vec<SavedRun>,
    /// Whether runs are saved to browser storage.
    is_persisted: bool,
    /// Whether the browser refused to store the runs.
    is_refused: bool,
    is_refusal_reported: bool,
    /// The text that the user last copied to share the current run, and whether copying succeeded.
    pub(crate) shared: Option<CopiedText>,
    /// The time of the last copy to the clipboard, in milliseconds since the Unix epoch.
    pub(crate) copied_at: f64,
    /// The line number and error for the last run or file that failed to open.
    pub(crate) error: Option<ScenarioError>,
    /// Whether the last visit's run crashed the program, and was therefore not restored.
    pub(crate) is_held_back: bool,
    /// The id and command count of the current run when it was last saved.
    saved: (RunId, usize),
    saved_at: f64,
    /// The time at which the current run was marked as a possible cause of a crash, or `None` if it is not marked.
    suspect_since: Option<f64>,
    pub(crate) view: Rc<RunsView>,
}

impl SavedRun {
    fn new(id: RunId, source: RunSource) -> SavedRun {
        SavedRun { id, source, ..SavedRun::default() }
    }

    /// Updates the saved commands, playhead and end from `lab`.
    fn record(&mut self, lab: &Lab) {
        self.first = self.first_of(lab);
        if !self.is_live() {
            self.scenario = format_scenario(lab.commands(), lab.sequential_len());
        }
        self.playhead = lab.now();
        self.end = lab.end_at();
        self.used = Date::now();
    }

    fn first_of(&self, lab: &Lab) -> Option<(Micros, String)> {
        let shared = match self.source {
            RunSource::Opening | RunSource::Incident { .. } | RunSource::Live { .. } => lab.setup_len(),
            RunSource::Branch { shared, .. }
            | RunSource::Simulation { shared, .. }
            | RunSource::Twin { shared, .. }
            | RunSource::Question { shared, .. } => shared,
            RunSource::Link => self.linked.1,
            RunSource::Cluster | RunSource::File(_) => 0,
        };
        // Avoid naming the run after a `rate` command. "What if" starts traffic before it applies a failure, and the failure is the better
        // name.
        let fault = lab.user_actions(shared).find(|(_, given)| !matches!(*given.command, Command::Rate { .. }));
        let (_, first) = fault.or_else(|| lab.user_actions(shared).next())?;
        Some((first.when.at, first.command.to_string()))
    }

    /// Whether the user has named the run or added a command to it.
    fn has_user_changes(&self, lab: &Lab) -> bool {
        self.name.is_some() || self.first_of(lab).is_some()
    }

    /// The run's explicit name, from the user, its file or its link. Empty if it has none.
    fn given_title(&self) -> &str {
        match (&self.name, &self.source) {
            (Some(name), _) | (None, RunSource::File(name)) => name,
            _ => &self.linked.0,
        }
    }

    /// Whether the run came from a shared URL and is unmodified, so that the URL can restore it.
    fn is_unmodified_link(&self) -> bool {
        self.source == RunSource::Link && self.first.is_none()
    }

    /// Whether this is the server's run, which the server can resend at any time.
    fn is_live(&self) -> bool {
        matches!(self.source, RunSource::Live { .. })
    }

    fn is_question(&self) -> bool {
        matches!(self.source, RunSource::Question { .. })
    }

    /// The folder of the question that this run belongs to. `None` for other runs, and once the user has modified the run.
    fn question(&self) -> Option<&str> {
        match &self.source {
            RunSource::Question { folder, .. } if self.name.is_none() && self.first.is_none() => Some(folder),
            _ => None,
        }
    }

    /// The instant at which the run branched from its parent, or the start if it isn't a branch.
    fn begins_at(&self) -> Micros {
        if let RunSource::Branch { at, .. } | RunSource::Simulation { at, .. } = self.source { at } else { EPOCH }
    }

    fn title(&self, lang: Lang, first: Option<&(Micros, String)>) -> Rich {
        match (&self.name, &self.source, first) {
            (Some(name), ..) => Rich::plain(name),
            (None, RunSource::Branch { .. }, Some((at, line))) => branch_name(lang, line, at - EPOCH),
            (None, RunSource::Branch { at, .. }, None) => empty_branch_name(lang, at - EPOCH),
            (None, RunSource::Simulation { .. }, Some((at, line))) => simulated_branch_name(lang, &branch_name(lang, line, at - EPOCH)),
            (None, RunSource::Simulation { at, .. }, None) => simulated_branch_name(lang, &empty_branch_name(lang, at - EPOCH)),
            (None, RunSource::Live { address }, _) => Rich::plain(address),
            (None, RunSource::Opening, _) => Rich::plain(Word::OpeningScene.of(lang)),
            (None, RunSource::Question { title, .. }, _) => Rich::plain(lang.select(title)),
            (None, RunSource::File(name), _) => Rich::plain(name),
            (None, RunSource::Link, _) if !self.linked.0.is_empty() => Rich::plain(&self.linked.0),
            (None, RunSource::Link, _) => Rich::plain(Word::FromLink.of(lang)),
            (None, RunSource::Cluster, _) => Rich::plain(Word::NewCluster.of(lang)),
            (None, RunSource::Twin { change, .. }, _) => twin_name(lang, change),
            (None, RunSource::Incident { time }, _) => incident_run_name(lang, *time),
        }
    }

    fn open(&self) -> Result<Player, ScenarioError> {
        let mut player = Player::open(&format!("{}{}\n", self.scenario, When { at: self.end, steps: None }))?;
        if let RunSource::Twin { opening, .. } = self.source {
            player.lab.mark_setup(opening);
        }
        player.lab.seek(self.playhead);
        Ok(player)
    }
}

impl RunsState {
    /// Creates the state with the default scenario as the current run.
    pub(crate) fn new() -> RunsState {
        RunsState { present: SavedRun::new(Date::now() as RunId, RunSource::Opening), ..RunsState::default() }
    }

    /// Makes a new run from `source` the current run. `lab` holds the old run, which is saved if it is worth keeping.
    pub(crate) fn start_new_run(&mut self, lab: &Lab, source: RunSource) {
        let is_branch = matches!(source, RunSource::Branch { .. } | RunSource::Simulation { .. });
        // Discard the default scenario when the live cluster connects: it was only a placeholder.
        let is_same = source == self.present.source || matches!(source, RunSource::Live { .. });
        let mut next = SavedRun::new(self.new_id(), source);
        next.parent = is_branch.then_some(self.present.id);
        let left = std::mem::replace(&mut self.present, next);
        if is_branch || !is_same || left.is_live() || left.source == RunSource::Link || left.has_user_changes(lab) {
            self.keep(left, lab);
        } else {
            storage::remove(&left.key());
        }
    }

    /// Replaces the current run with the run from a shared URL. If a saved run has the same title and commands, it is reused.
    pub(crate) fn open_link(&mut self, lab: &Lab, linked: &Lab, title: &str) {
        let scenario = format_scenario(linked.commands(), linked.sequential_len());
        let is_same = |run: &&SavedRun| !run.is_question() && run.scenario == scenario && [run.given_title(), ""].contains(&title);
        self.present.record(lab);
        if is_same(&&self.present) {
            return;
        }
        match self.others.iter().find(is_same).map(|run| run.id) {
            Some(known) => self.return_to(lab, known),
            None => {
                self.start_new_run(lab, RunSource::Link);
                self.present.linked = (title.to_owned(), linked.commands().len());
            }
        }
    }

    /// The title to put in shareable URLs of the current run.
    pub(crate) fn shared_title(&self) -> &str {
        self.present.given_title()
    }

    /// The id of the displayed run.
    pub(crate) fn current_id(&self) -> RunId {
        self.present.id
    }

    /// Records an undo: the current run continues without its last command, and the version with that command is saved as a branch.
    /// Repeated undos add no further branches.
    pub(crate) fn undo(&mut self, lab: &Lab, branch: RunSource) {
        let mut undone = SavedRun::new(self.new_id(), branch.clone());
        undone.parent = Some(self.present.id);
        let scenario = format_scenario(lab.commands(), lab.sequential_len());
        if !self.others.iter().any(|run| run.scenario.starts_with(&scenario)) {
            self.keep(undone, lab);
        }
        if let RunSource::Branch { shared: left, .. } = branch
            && let RunSource::Branch { shared, .. } | RunSource::Simulation { shared, .. } = &mut self.present.source
        {
            *shared = left.min(*shared);
        }
        self.saved = (0, 0);
    }

    /// Simulates a saved run and returns its player. The simulation might crash the program, so the run is marked as suspect for a while.
    /// The next visit doesn't restore a suspect run.
    pub(crate) fn open(&mut self, id: RunId) -> Result<Option<Player>, ScenarioError> {
        let Some(run) = self.others.iter().find(|run| run.id == id) else { return Ok(None) };
        panic_report::mark_suspect();
        self.suspect_since = Some(Date::now());
        run.open().map(Some)
    }

    /// Replaces the current run with a saved one.
    pub(crate) fn return_to(&mut self, lab: &Lab, id: RunId) {
        let Some(index) = self.others.iter().position(|run| run.id == id) else { return };
        let next = self.others.remove(index);
        let left = std::mem::replace(&mut self.present, next);
        let has_branches = self.others.iter().chain([&self.present]).any(|run| run.parent == Some(left.id));
        if has_branches || left.is_live() || left.is_question() || left.source == RunSource::Link || left.has_user_changes(lab) {
            self.keep(left, lab);
        } else {
            storage::remove(&left.key());
        }
    }

    /// Sets how many of the current run's initial commands belong to its question rather than to the user.
    pub(crate) fn set_question_commands(&mut self, commands: usize) {
        if let RunSource::Question { shared, .. } = &mut self.present.source {
            *shared = commands;
        }
    }

    /// The folder of a saved run's question, if that question is unfinished.
    pub(crate) fn unfinished_question(&self, id: RunId) -> Option<&str> {
        self.others.iter().find(|run| run.id == id && run.playhead < run.end)?.question()
    }

    /// The id of the server's run.
    pub(crate) fn live_run_id(&self) -> Option<RunId> {
        [&self.present].into_iter().chain(&self.others).find(|run| run.is_live()).map(|run| run.id)
    }

    /// Whether the current run derives from the default scenario. Such runs show hints for new users.
    pub(crate) fn is_from_default_scenario(&self) -> bool {
        self.root(&self.present).source == RunSource::Opening
    }

    pub(crate) fn contains(&self, id: RunId) -> bool {
        self.others.iter().any(|run| run.id == id)
    }

    fn keep(&mut self, mut run: SavedRun, lab: &Lab) {
        run.record(lab);
        run.picture = RunThumbnail::from_run(lab, run.begins_at());
        self.write(&run);
        let (mut unnamed, mut only_seen) = (0, usize::from(run.is_unmodified_link()));
        self.others.retain(|other| {
            // The limit on unnamed runs excludes questions and unmodified runs from shared URLs, because both can be reopened.
            let is_kept = match other.question() {
                Some(question) => run.question() != Some(question),
                None if other.name.is_some() || other.is_live() => true,
                None if other.is_unmodified_link() => {
                    only_seen += 1;
                    only_seen <= MAX_UNMODIFIED_LINK_RUNS
                }
                None => {
                    unnamed += 1;
                    unnamed < MAX_UNNAMED_RUNS
                }
            };
            if !is_kept {
                storage::remove(&other.key());
            }
            is_kept
        });
        self.others.insert(0, run);
    }

    pub(crate) fn rename(&mut self, id: RunId, name: &str) {
        let Some(run) = self.others.iter_mut().chain([&mut self.present]).find(|run| run.id == id) else { return };
        run.name = Some(name.trim().to_owned()).filter(|name| !name.is_empty());
        let run = run.clone();
        self.write(&run);
    }

    pub(crate) fn delete(&mut self, id: RunId) {
        let Some(index) = self.others.iter().position(|run| run.id == id) else { return };
        let deleted = self.others.remove(index);
        storage::remove(&deleted.key());
        for run in self.others.iter_mut().chain([&mut self.present]).filter(|run| run.parent == Some(id)) {
            run.parent = deleted.parent;
        }
    }

    fn new_id(&self) -> RunId {
        let newest = self.others.iter().map(|run| run.id).fold(self.present.id, RunId::max);
        (Date::now() as RunId).max(newest + 1)
    }

    // ---- browser storage

    /// Loads the runs of earlier visits and enables saving.
    pub(crate) fn load_saved(&mut self) {
        self.is_persisted = true;
        self.others = storage::read_all(RUN_KEY_PREFIX);
        self.others.sort_by_cached_key(|run| Reverse(run.used as RunId));
    }

    /// Loads the runs of earlier visits. Returns the player of the run that was displayed last, and the user's fixed speed, if any.
    pub(crate) fn restore(&mut self) -> Option<(Player, Option<PlaybackRate>)> {
        self.load_saved();
        let PlaybackState { run, playhead, end, is_playing, fixed } = storage::read_for_tab(CURRENT_RUN_KEY)?;
        let index = self.others.iter().position(|other| other.id == run)?;
        let run = self.others.get_mut(index)?;
        (run.playhead, run.end) = (playhead, end);
        self.is_held_back = panic_report::is_suspect();
        if self.is_held_back {
            self.suspect_since = Some(Date::now());
            return None;
        }
        let id = run.id;
        let mut player = self.open(id).ok()??;
        player.playing = is_playing;
        self.present = self.others.remove(index);
        self.saved = (id, player.lab.commands().len());
        Some((player, fixed))
    }

    /// Saves new commands immediately, and the playhead periodically. Returns true the first time that saving fails.
    pub(crate) fn save(&mut self, player: &Player, fixed: Option<PlaybackRate>, at_once: bool) -> bool {
        let (lab, now) = (&player.lab, Date::now());
        let state = (self.present.id, lab.commands().len());
        if self.suspect_since.is_some_and(|since| at_once || now > since + CRASH_PROBATION_MS) {
            self.suspect_since = None;
            panic_report::clear_suspect();
        }
        let is_new = self.saved != state;
        // Don't save a live run or an unmodified question as the current run. Reloading during a question then returns to the previous run.
        let is_passing = self.present.is_live() || self.present.is_question() && !self.present.has_user_changes(lab);
        if !self.is_persisted || is_passing || !(is_new || at_once || now > self.saved_at + SAVE_INTERVAL_MS) {
            return false;
        }
        if is_new {
            self.shared = None;
            self.present.record(lab);
            let run = self.present.clone();
            self.write(&run);
        }
        let present = PlaybackState { run: self.present.id, playhead: lab.now(), end: lab.end_at(), is_playing: player.playing, fixed };
        self.is_refused |= !storage::write_for_tab(CURRENT_RUN_KEY, &present);
        (self.saved, self.saved_at) = (state, now);
        self.is_refused && !std::mem::replace(&mut self.is_refusal_reported, self.is_refused)
    }

    /// Handles another tab's change to the storage key `name`. If both tabs continue the same run, this tab's copy gets a new id.
    pub(crate) fn on_storage_changed(&mut self, name: &str) {
        if name == self.present.key() {
            self.present.id = self.new_id();
            self.saved = (0, 0);
        }
        self.others.retain(|run| run.key() != name);
        if let Some(run) = Some(name).filter(|name| name.starts_with(RUN_KEY_PREFIX)).and_then(storage::read) {
            self.others.insert(0, run);
        }
    }

    fn write(&mut self, run: &SavedRun) {
        if self.is_persisted && !run.is_live() {
            self.is_refused = !storage::write(&run.key(), run);
        }
    }

    // ---- view

    /// Refreshes the current run's name and, if the list is open, its rows.
    pub(crate) fn refresh(&mut self, lang: Lang, lab: &Lab, timeline: &TimelineLayout, is_open: bool) {
        let title = self.present.title(lang, self.present.first_of(lab).as_ref());
        let name = title.text().into();
        let rows = if is_open {
            let picture = RunThumbnail::new(timeline, self.present.begins_at());
            let present = self.row(&self.present, title, picture, lab.end_at());
            let row = |run: &SavedRun| self.row(run, run.title(lang, run.first.as_ref()), run.picture.clone(), run.end);
            self.in_order().into_iter().map(|run| if run.id == self.present.id { present.clone() } else { row(run) }).collect()
        } else {
            Vec::new()
        };
        // Show the "copied" state only briefly, because the copied URL becomes outdated as the run continues.
        self.shared.take_if(|shared| shared.is_copied && Date::now() - self.copied_at > 3_000.0);
        let (shared, error) = (self.shared.clone(), self.error.clone());
        let (is_live, is_refused, is_held_back) = (self.present.is_live(), self.is_refused, self.is_held_back);
        set_if_changed(&mut self.view, RunsView { name, is_live, rows, shared, error, is_refused, is_held_back });
    }

    fn row(&self, run: &SavedRun, title: Rich, picture: RunThumbnail, end: Micros) -> RunRow {
        RunRow {
            id: run.id,
            title,
            name: run.name.clone().unwrap_or_default().into(),
            end: format_run_time(end),
            is_present: run.id == self.present.id,
            is_live: run.is_live(),
            is_branch: self.root(run).id != run.id,
            picture,
        }
    }

    /// The runs in display order: each root run is followed by its branches, and the most recently used group comes first.
    fn in_order(&self) -> Vec<&SavedRun> {
        let mut runs: Vec<(usize, &SavedRun)> = Vec::new();
        let mut roots: Vec<RunId> = Vec::new();
        for run in [&self.present].into_iter().chain(&self.others) {
            let root = self.root(run).id;
            let place = roots.iter().position(|other| *other == root).unwrap_or_else(|| {
                roots.push(root);
                roots.len() - 1
            });
            runs.push((place, run));
        }
        runs.sort_by_cached_key(|(place, run)| (*place, run.id));
        runs.into_iter().map(|(_, run)| run).collect()
    }

    /// The oldest ancestor of `run` that is still saved, or `run` itself.
    fn root<'a>(&'a self, run: &'a SavedRun) -> &'a SavedRun {
        let parent = |run: &SavedRun| [&self.present].into_iter().chain(&self.others).find(|other| Some(other.id) == run.parent);
        let mut root = run;
        while let Some(run) = parent(root) {
            root = run;
        }
        root
    }
}

impl SavedRun {
    /// The run's key in browser storage.
    fn key(&self) -> String {
        format!("{RUN_KEY_PREFIX}{}", self.id)
    }
}
