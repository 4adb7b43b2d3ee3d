//! The saved runs that the user can return to. All runs, including the current one, are kept in browser storage, so that a reload or crash
//! loses nothing.

mod picture;
pub(crate) mod view;

use crate::app::browser::{panic_report, storage};
use crate::app::ui::{format_run_time, set_if_changed};
use js_sys::Date;
use kafka_playground::lab::player::{PlaybackRate, Player};
use kafka_playground::lab::{Lab, format_scenario};
use kafka_playground::saved::{self, RunThumbnail, SavedRun, UnreadableRun};
pub(crate) use kafka_playground::saved::{RunId, RunSource};
use kafka_playground::scenario::error::ScenarioError;
use kafka_playground::scene::timeline::TimelineLayout;
use kafka_playground::sim::Micros;
use kafka_playground::text::{Lang, Rich};
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use view::{CopiedText, RunRow, RunsView};

const MAX_UNNAMED_RUNS: usize = 20;
/// The maximum number of unmodified runs from shared URLs that are kept.
const MAX_UNMODIFIED_LINK_RUNS: usize = 5;
/// The minimum time between two saves of the playhead.
const SAVE_INTERVAL_MS: f64 = 1_000.0;
/// How long a run must be open without a panic before it is no longer suspected of crashing the program.
const CRASH_PROBATION_MS: f64 = 3_000.0;
const CURRENT_RUN_KEY: &str = "present";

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
    unreadable: Vec<UnreadableRun>,
    /// Each run's text in browser storage, as this tab last read or wrote it. A difference means that another tab has changed the run.
    stored: BTreeMap<RunId, String>,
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
    /// Whether the last visit's run can't be opened.
    is_last_run_unreadable: bool,
    /// The id and command count of the current run when it was last saved.
    saved: (RunId, usize),
    saved_at: f64,
    /// The time at which the current run was marked as a possible cause of a crash, or `None` if it is not marked.
    suspect_since: Option<f64>,
    pub(crate) view: Rc<RunsView>,
}

impl RunsState {
    /// Creates the state with the default scenario as the current run.
    pub(crate) fn new() -> RunsState {
        RunsState { present: SavedRun::new(Date::now() as RunId, RunSource::Opening), ..RunsState::default() }
    }

    /// Makes a new run from `source` the current run. `lab` holds the old run, which is saved if it is worth keeping.
    pub(crate) fn start_new_run(&mut self, lab: &Lab, source: RunSource) {
        self.sync();
        let is_branch = matches!(source, RunSource::Branch { .. } | RunSource::Simulation { .. });
        // Discard the default scenario when the live cluster connects: it was only a placeholder.
        let is_same = source == self.present.source || matches!(source, RunSource::Live { .. });
        let mut next = SavedRun::new(self.new_id(), source);
        next.parent = is_branch.then_some(self.present.id);
        let left = std::mem::replace(&mut self.present, next);
        if is_branch || !is_same || left.is_live() || left.source == RunSource::Link || left.has_user_changes(lab) {
            self.keep(left, lab);
        } else {
            self.remove(left.id);
        }
    }

    /// Replaces the current run with the run from a shared URL. If a saved run has the same title and commands, it is reused.
    pub(crate) fn open_link(&mut self, lab: &Lab, linked: &Lab, title: &str) {
        self.sync();
        let scenario = format_scenario(linked.commands(), linked.sequential_len());
        let is_same = |run: &&SavedRun| !run.is_question() && run.scenario == scenario && [run.given_title(), ""].contains(&title);
        self.present.record(lab, Date::now());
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
        self.sync();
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
        self.sync();
        let Some(index) = self.others.iter().position(|run| run.id == id) else { return Ok(None) };
        panic_report::mark_suspect();
        self.suspect_since = Some(Date::now());
        self.others[index]
            .open()
            .map(Some)
            .inspect_err(|error| self.unreadable.push(self.others.remove(index).into_unreadable(error.clone())))
    }

    /// Replaces the current run with a saved one.
    pub(crate) fn return_to(&mut self, lab: &Lab, id: RunId) {
        self.sync();
        let Some(index) = self.others.iter().position(|run| run.id == id) else { return };
        let next = self.others.remove(index);
        let left = std::mem::replace(&mut self.present, next);
        let has_branches = self.others.iter().chain([&self.present]).any(|run| run.parent == Some(left.id));
        if has_branches || left.is_live() || left.is_question() || left.source == RunSource::Link || left.has_user_changes(lab) {
            self.keep(left, lab);
        } else {
            self.remove(left.id);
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
        run.record(lab, Date::now());
        run.picture = picture::of_run(lab, run.begins_at());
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
                storage::remove(&SavedRun::key(other.id));
                self.stored.remove(&other.id);
            }
            is_kept
        });
        self.others.insert(0, run);
    }

    pub(crate) fn rename(&mut self, id: RunId, name: &str) {
        self.sync();
        let Some(run) = self.others.iter_mut().chain([&mut self.present]).find(|run| run.id == id) else { return };
        run.name = Some(name.trim().to_owned()).filter(|name| !name.is_empty());
        let run = run.clone();
        self.write(&run);
        // Firefox asks the user for permission, so wait until there is a run that they want to keep.
        if self.is_persisted && run.name.is_some() {
            storage::request_persistence();
        }
    }

    pub(crate) fn delete(&mut self, id: RunId) {
        self.sync();
        if self.unreadable.extract_if(.., |run| run.id == id).count() > 0 {
            self.remove(id);
        }
        let Some(index) = self.others.iter().position(|run| run.id == id) else { return };
        let deleted = self.others.remove(index);
        self.remove(id);
        for run in self.others.iter_mut().chain([&mut self.present]).filter(|run| run.parent == Some(id)) {
            run.parent = deleted.parent;
        }
    }

    fn new_id(&self) -> RunId {
        let newest = self.others.iter().map(|run| run.id).chain(self.stored.keys().copied()).fold(self.present.id, RunId::max);
        (Date::now() as RunId).max(newest.saturating_add(1))
    }

    // ---- browser storage

    /// Loads the runs of earlier visits and enables saving.
    pub(crate) fn load_saved(&mut self) {
        self.is_persisted = true;
        self.sync();
    }

    /// Loads the runs of earlier visits. Returns the player of the run that was displayed last, and the user's fixed speed, if any.
    pub(crate) fn restore(&mut self) -> Option<(Player, Option<PlaybackRate>)> {
        self.load_saved();
        let PlaybackState { run, playhead, end, is_playing, fixed } = storage::read_for_tab(CURRENT_RUN_KEY)?;
        self.is_last_run_unreadable = self.unreadable.iter().any(|other| other.id == run);
        let run = self.others.iter_mut().find(|other| other.id == run)?;
        // Another tab may have continued the run since.
        (run.playhead, run.end) = (playhead, end.max(run.end));
        self.is_held_back = panic_report::is_suspect();
        if self.is_held_back {
            self.suspect_since = Some(Date::now());
            return None;
        }
        let id = run.id;
        let opened = self.open(id);
        self.is_last_run_unreadable = opened.is_err();
        let mut player = opened.ok()??;
        player.playing = is_playing;
        let index = self.others.iter().position(|other| other.id == id)?;
        self.present = self.others.remove(index);
        self.saved = (id, player.lab.commands().len());
        Some((player, fixed))
    }

    /// Whether the last visit's run was not restored. The list of runs then says why.
    pub(crate) fn has_failed_to_restore(&self) -> bool {
        self.is_held_back || self.is_last_run_unreadable
    }

    /// Saves new commands immediately, and the playhead periodically. Returns true the first time that saving fails.
    pub(crate) fn save(&mut self, player: &Player, fixed: Option<PlaybackRate>, at_once: bool) -> bool {
        let (lab, now) = (&player.lab, Date::now());
        if self.suspect_since.is_some_and(|since| at_once || now > since + CRASH_PROBATION_MS) {
            self.suspect_since = None;
            panic_report::clear_suspect();
        }
        let is_new = self.saved != (self.present.id, lab.commands().len());
        // Don't save a live run or an unmodified question as the current run. Reloading during a question then returns to the previous run.
        let is_passing = self.present.is_live() || self.present.is_question() && !self.present.has_user_changes(lab);
        if !self.is_persisted || is_passing || !(is_new || at_once || now > self.saved_at + SAVE_INTERVAL_MS) {
            return false;
        }
        if is_new {
            self.shared = None;
        }
        if is_new || at_once {
            self.sync();
            self.present.record(lab, now);
            let run = self.present.clone();
            self.write(&run);
        }
        let (playhead, end) = SavedRun::playhead_and_end(lab, saved::MAX_SAVED_STEPS);
        let present = PlaybackState { run: self.present.id, playhead, end, is_playing: player.playing, fixed };
        self.is_refused |= !storage::write_for_tab(CURRENT_RUN_KEY, &present);
        (self.saved, self.saved_at) = ((self.present.id, lab.commands().len()), now);
        self.is_refused && !std::mem::replace(&mut self.is_refusal_reported, self.is_refused)
    }

    /// Takes over what other tabs have changed in browser storage. This precedes every write, because a tab gets no storage events while
    /// it is frozen or in the browser's back/forward cache.
    pub(crate) fn sync(&mut self) {
        if !self.is_persisted {
            return;
        }
        let entries = storage::entries(SavedRun::KEY_PREFIX).into_iter();
        let before = std::mem::replace(&mut self.stored, entries.filter_map(|(key, text)| Some((SavedRun::id_in(&key)?, text))).collect());
        let changed: BTreeSet<RunId> =
            before.keys().chain(self.stored.keys()).copied().filter(|id| before.get(id) != self.stored.get(id)).collect();
        for &id in &changed {
            self.others.retain(|run| run.id != id);
            self.unreadable.retain(|run| run.id != id);
            let run = self.stored.get(&id).map(|text| SavedRun::read(id, text));
            if id == self.present.id {
                match &run {
                    Some(Ok(run)) if run.scenario == self.present.scenario => {
                        self.present.name.clone_from(&run.name);
                        continue;
                    }
                    // The other tab has continued or deleted this run, so this tab's version becomes a run of its own.
                    _ => (self.present.id, self.saved) = (self.new_id(), (0, 0)),
                }
            }
            match run {
                Some(Ok(run)) => self.others.push(run),
                Some(Err(run)) => self.unreadable.push(run),
                None => {}
            }
        }
        if !changed.is_empty() {
            self.others.sort_by_cached_key(|run| Reverse(run.used as RunId));
        }
    }

    fn write(&mut self, run: &SavedRun) {
        if self.is_persisted && !run.is_live() {
            let text = saved::encode(run);
            self.is_refused = !storage::set(&SavedRun::key(run.id), &text);
            if !self.is_refused {
                self.stored.insert(run.id, text);
            }
        }
    }

    fn remove(&mut self, id: RunId) {
        if self.stored.remove(&id).is_some() {
            storage::remove(&SavedRun::key(id));
        }
    }

    // ---- view

    /// Refreshes the current run's name and, if the list is open, its rows.
    pub(crate) fn refresh(&mut self, lang: Lang, lab: &Lab, timeline: &TimelineLayout, is_open: bool) {
        let title = self.present.title(lang, self.present.first_of(lab).as_ref());
        let name = title.text().into();
        let rows = if is_open {
            let picture = picture::of_timeline(timeline, self.present.begins_at());
            let present = self.row(&self.present, title, picture, lab.end_at());
            let row = |run: &SavedRun| self.row(run, run.title(lang, run.first.as_ref()), run.picture.clone(), run.end);
            self.in_order().into_iter().map(|run| if run.id == self.present.id { present.clone() } else { row(run) }).collect()
        } else {
            Vec::new()
        };
        // Show the "copied" state only briefly, because the copied URL becomes outdated as the run continues.
        self.shared.take_if(|shared| shared.is_copied && Date::now() - self.copied_at > 3_000.0);
        let unreadable = if is_open { self.unreadable.clone() } else { Vec::new() };
        // The row of an unreadable run already shows its error.
        let is_listed =
            |error: &ScenarioError| unreadable.iter().any(|run| matches!(&run.cause, saved::ReadError::Scenario(cause) if cause == error));
        let (shared, error) = (self.shared.clone(), self.error.clone().filter(|error| !is_listed(error)));
        let (is_live, is_refused, is_held_back) = (self.present.is_live(), self.is_refused, self.is_held_back);
        set_if_changed(&mut self.view, RunsView { name, is_live, rows, unreadable, shared, error, is_refused, is_held_back });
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
