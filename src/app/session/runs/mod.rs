//! The runs that can be returned to. The browser keeps them, and the present one as it goes on, so that a reload or a crash loses nothing.

mod picture;
pub(crate) mod view;

use kafka_playground::world::error::{ScenarioError};
use crate::app::browser::{panic_report, storage};
use crate::app::ui::{clock_at, set_if_changed};
use js_sys::Date;
use kafka_playground::lab::player::{Player, Rate};
use kafka_playground::lab::{Lab, scenario_of};
use kafka_playground::scene::timeline::Timeline;
use kafka_playground::sim::{EPOCH, Micros};
use kafka_playground::text::twin::twin_name;
use kafka_playground::text::{Lang, Rich, Word, branch_name, branched_at, from_incident, simulated};
use kafka_playground::world::command::When;
use picture::Picture;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::rc::Rc;
use view::{Copied, Row, RunsView};

/// How many runs without a name are kept.
const UNNAMED: usize = 20;
/// How many runs from links are kept in which nobody did anything.
const ONLY_SEEN: usize = 5;
/// The browser keeps the playhead at most this often, in milliseconds.
const SAVE_EVERY: f64 = 1_000.0;
/// A run that has gone on for so many milliseconds since it was opened doesn't break the program.
const TRUSTED_AFTER: f64 = 3_000.0;
/// What the browser keeps: each run under a name that begins like this, and which of them is on the screen.
const RUN: &str = "run.";
const PRESENT: &str = "present";

/// When a run began, in milliseconds of the real clock.
pub(crate) type RunId = u64;

/// Where a run comes from.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) enum Source {
    /// The scene that the page opens with.
    #[default]
    Opening,
    /// Another run, which was left at an instant; the two share their first commands.
    Branch {
        at: Micros,
        shared: usize,
    },
    /// The cluster of the server that the page comes from, by its address.
    Live {
        address: Rc<str>,
    },
    /// What could have come of that cluster at an instant, without its applications. Both share their first commands.
    Simulation {
        at: Micros,
        shared: usize,
    },
    /// A cluster that was pasted, or made in the console.
    Cluster,
    /// What another run would have been with this changed. These first commands are not the person's.
    Twin {
        change: String,
        shared: usize,
        /// How many of them set the scene up.
        #[serde(default)]
        opening: usize,
    },
    /// A past cluster, as it was at this time in milliseconds since 1970.
    Incident {
        time: i64,
    },
    Link,
    /// A file of this name.
    File(String),
    /// A question with its title in English and Korean. These first commands are its own.
    Question {
        folder: String,
        title: [String; 2],
        shared: usize,
    },
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Run {
    id: RunId,
    parent: Option<RunId>,
    source: Source,
    /// What a person calls it.
    name: Option<String>,
    /// What its link called it, and how many commands that had.
    #[serde(default)]
    linked: (String, usize),
    /// Its first command that no other run has.
    first: Option<(Micros, String)>,
    /// Its commands.
    scenario: String,
    playhead: Micros,
    end: Micros,
    /// When it was last on the screen, in milliseconds of the real clock.
    used: f64,
    picture: Picture,
}

/// What a reload needs to know of the present run, besides its commands.
#[derive(Serialize, Deserialize)]
struct Present {
    run: RunId,
    playhead: Micros,
    end: Micros,
    is_playing: bool,
    fixed: Option<Rate>,
}

#[derive(Default)]
pub(crate) struct RunsState {
    present: Run,
    /// The one that was left last comes first.
    others: Vec<Run>,
    /// Whether the browser is asked to keep them.
    is_kept: bool,
    /// Whether it refuses to, and whether the person knows.
    is_refused: bool,
    is_refusal_told: bool,
    /// What was copied last of the present run, and whether the browser let it.
    pub(crate) shared: Option<Copied>,
    /// When it was copied, in milliseconds since 1970.
    pub(crate) copied_at: f64,
    /// Why the last run or file wasn't opened, and at which line.
    pub(crate) error: Option<ScenarioError>,
    /// The run of the last visit wasn't opened, because it broke the program.
    pub(crate) is_held_back: bool,
    /// The run and the number of its commands that the browser has, and when it was last given something.
    saved: (RunId, usize),
    saved_at: f64,
    /// Since when the present run has to show that it doesn't break the program.
    doubted_since: Option<f64>,
    pub(crate) view: Rc<RunsView>,
}

impl Run {
    fn new(id: RunId, source: Source) -> Run {
        Run { id, source, ..Run::default() }
    }

    /// Takes down what a lab has recorded of it.
    fn record(&mut self, lab: &Lab) {
        self.first = self.first_of(lab);
        if !self.is_live() {
            self.scenario = scenario_of(lab.commands(), lab.in_turn());
        }
        self.playhead = lab.now();
        self.end = lab.end_at();
        self.used = Date::now();
    }

    fn first_of(&self, lab: &Lab) -> Option<(Micros, String)> {
        let shared = match self.source {
            Source::Opening | Source::Incident { .. } | Source::Live { .. } => lab.opening(),
            Source::Branch { shared, .. }
            | Source::Simulation { shared, .. }
            | Source::Twin { shared, .. }
            | Source::Question { shared, .. } => shared,
            Source::Link => self.linked.1,
            Source::Cluster | Source::File(_) => 0,
        };
        let (_, first) = lab.acts(shared).next()?;
        Some((first.when.at, first.command.to_string()))
    }

    /// Whether anything would be lost with it: its name, or what a person did in it.
    fn has_own(&self, lab: &Lab) -> bool {
        self.name.is_some() || self.first_of(lab).is_some()
    }

    /// The name that somebody gave it, here or elsewhere; empty if nobody did.
    fn given_title(&self) -> &str {
        match (&self.name, &self.source) {
            (Some(name), _) | (None, Source::File(name)) => name,
            _ => &self.linked.0,
        }
    }

    /// Whether it is as its link made it, so that the link can open it again.
    fn is_only_seen(&self) -> bool {
        self.source == Source::Link && self.first.is_none()
    }

    /// Whether it is the server's, which has it whenever the page asks.
    fn is_live(&self) -> bool {
        matches!(self.source, Source::Live { .. })
    }

    fn is_question(&self) -> bool {
        matches!(self.source, Source::Question { .. })
    }

    /// The folder of its question, unless a person has done something in it.
    fn question(&self) -> Option<&str> {
        match &self.source {
            Source::Question { folder, .. } if self.name.is_none() && self.first.is_none() => Some(folder),
            _ => None,
        }
    }

    /// From where on it differs from the run that it branched from.
    fn begins_at(&self) -> Micros {
        if let Source::Branch { at, .. } | Source::Simulation { at, .. } = self.source { at } else { EPOCH }
    }

    fn title(&self, lang: Lang, first: Option<&(Micros, String)>) -> Rich {
        match (&self.name, &self.source, first) {
            (Some(name), ..) => Rich::plain(name),
            (None, Source::Branch { .. }, Some((at, line))) => branch_name(lang, line, at - EPOCH),
            (None, Source::Branch { at, .. }, None) => branched_at(lang, at - EPOCH),
            (None, Source::Simulation { .. }, Some((at, line))) => simulated(lang, &branch_name(lang, line, at - EPOCH)),
            (None, Source::Simulation { at, .. }, None) => simulated(lang, &branched_at(lang, at - EPOCH)),
            (None, Source::Live { address }, _) => Rich::plain(address),
            (None, Source::Opening, _) => Rich::plain(Word::OpeningScene.of(lang)),
            (None, Source::Question { title, .. }, _) => Rich::plain(lang.of(title)),
            (None, Source::File(name), _) => Rich::plain(name),
            (None, Source::Link, _) if !self.linked.0.is_empty() => Rich::plain(&self.linked.0),
            (None, Source::Link, _) => Rich::plain(Word::FromLink.of(lang)),
            (None, Source::Cluster, _) => Rich::plain(Word::NewCluster.of(lang)),
            (None, Source::Twin { change, .. }, _) => twin_name(lang, change),
            (None, Source::Incident { time }, _) => from_incident(lang, *time),
        }
    }

    fn open(&self) -> Result<Player, ScenarioError> {
        let mut player = Player::open(&format!("{}{}\n", self.scenario, When { at: self.end, steps: None }))?;
        if let Source::Twin { opening, .. } = self.source {
            player.lab.prepared(opening);
        }
        player.lab.seek(self.playhead);
        Ok(player)
    }
}

impl RunsState {
    /// The list of a visit, with the opening scene as the present run.
    pub(crate) fn new() -> RunsState {
        RunsState { present: Run::new(Date::now() as RunId, Source::Opening), ..RunsState::default() }
    }

    /// The present run, recorded by this lab, is left for a new one.
    pub(crate) fn leave(&mut self, lab: &Lab, source: Source) {
        let is_branch = matches!(source, Source::Branch { .. } | Source::Simulation { .. });
        // Nobody chose the scene that the page opened with before it heard of a cluster.
        let is_same = source == self.present.source || matches!(source, Source::Live { .. });
        let mut next = Run::new(self.new_id(), source);
        next.parent = is_branch.then_some(self.present.id);
        let left = std::mem::replace(&mut self.present, next);
        if is_branch || !is_same || left.is_live() || left.source == Source::Link || left.has_own(lab) {
            self.keep(left, lab);
        } else {
            storage::remove(&left.key());
        }
    }

    /// The present run is left for that of a link. One that is called the same and has the same commands is the same run.
    pub(crate) fn open_link(&mut self, lab: &Lab, linked: &Lab, title: &str) {
        let scenario = scenario_of(linked.commands(), linked.in_turn());
        let is_same = |run: &&Run| !run.is_question() && run.scenario == scenario && [run.given_title(), ""].contains(&title);
        self.present.record(lab);
        if is_same(&&self.present) {
            return;
        }
        match self.others.iter().find(is_same).map(|run| run.id) {
            Some(known) => self.return_to(lab, known),
            None => {
                self.leave(lab, Source::Link);
                self.present.linked = (title.to_owned(), linked.commands().len());
            }
        }
    }

    /// What links of the present run call it.
    pub(crate) fn shared_title(&self) -> &str {
        self.present.given_title()
    }

    /// The run on the screen.
    pub(crate) fn present(&self) -> RunId {
        self.present.id
    }

    /// The present run goes on without its last command; with it, it becomes a branch. Further undoing adds nothing to that.
    pub(crate) fn undo(&mut self, lab: &Lab, branch: Source) {
        let mut undone = Run::new(self.new_id(), branch.clone());
        undone.parent = Some(self.present.id);
        let scenario = scenario_of(lab.commands(), lab.in_turn());
        if !self.others.iter().any(|run| run.scenario.starts_with(&scenario)) {
            self.keep(undone, lab);
        }
        if let Source::Branch { shared: left, .. } = branch
            && let Source::Branch { shared, .. } | Source::Simulation { shared, .. } = &mut self.present.source
        {
            *shared = left.min(*shared);
        }
        self.saved = (0, 0);
    }

    /// Runs a run of the list. It may break the program, so the next visit doesn't begin with it unless it has gone on for a while.
    pub(crate) fn open(&mut self, id: RunId) -> Result<Option<Player>, ScenarioError> {
        let Some(run) = self.others.iter().find(|run| run.id == id) else { return Ok(None) };
        panic_report::doubt();
        self.doubted_since = Some(Date::now());
        run.open().map(Some)
    }

    /// The present run is left for one of the list.
    pub(crate) fn return_to(&mut self, lab: &Lab, id: RunId) {
        let Some(index) = self.others.iter().position(|run| run.id == id) else { return };
        let next = self.others.remove(index);
        let left = std::mem::replace(&mut self.present, next);
        let has_branches = self.others.iter().chain([&self.present]).any(|run| run.parent == Some(left.id));
        if has_branches || left.is_live() || left.is_question() || left.source == Source::Link || left.has_own(lab) {
            self.keep(left, lab);
        } else {
            storage::remove(&left.key());
        }
    }

    /// So many of the present run's commands are not the person's.
    pub(crate) fn share(&mut self, commands: usize) {
        if let Source::Question { shared, .. } = &mut self.present.source {
            *shared = commands;
        }
    }

    /// The question that a run of the list still has to answer.
    pub(crate) fn question(&self, id: RunId) -> Option<&str> {
        self.others.iter().find(|run| run.id == id && run.playhead < run.end)?.question()
    }

    /// The run of the server's cluster.
    pub(crate) fn live(&self) -> Option<RunId> {
        [&self.present].into_iter().chain(&self.others).find(|run| run.is_live()).map(|run| run.id)
    }

    /// Whether the present run comes from the scene that the page opens with, which shows newcomers what to click.
    pub(crate) fn is_opening(&self) -> bool {
        self.root(&self.present).source == Source::Opening
    }

    pub(crate) fn has(&self, id: RunId) -> bool {
        self.others.iter().any(|run| run.id == id)
    }

    fn keep(&mut self, mut run: Run, lab: &Lab) {
        run.record(lab);
        run.picture = Picture::of(lab, run.begins_at());
        self.write(&run);
        let (mut unnamed, mut only_seen) = (0, usize::from(run.is_only_seen()));
        self.others.retain(|other| {
            // Anybody can ask a question or open a link again, so these take nothing else its place.
            let is_kept = match other.question() {
                Some(question) => run.question() != Some(question),
                None if other.name.is_some() || other.is_live() => true,
                None if other.is_only_seen() => {
                    only_seen += 1;
                    only_seen <= ONLY_SEEN
                }
                None => {
                    unnamed += 1;
                    unnamed < UNNAMED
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

    // ---- what the browser keeps

    /// Reads the runs of earlier visits.
    pub(crate) fn recall(&mut self) {
        self.is_kept = true;
        self.others = storage::all(RUN);
        self.others.sort_by_cached_key(|run| Reverse(run.used as RunId));
    }

    /// The same, and gives the one that was on the screen, ready to go on, with the speed that a person had fixed.
    pub(crate) fn restore(&mut self) -> Option<(Player, Option<Rate>)> {
        self.recall();
        let Present { run, playhead, end, is_playing, fixed } = storage::read_own(PRESENT)?;
        let index = self.others.iter().position(|other| other.id == run)?;
        let run = self.others.get_mut(index)?;
        (run.playhead, run.end) = (playhead, end);
        self.is_held_back = panic_report::is_doubted();
        if self.is_held_back {
            self.doubted_since = Some(Date::now());
            return None;
        }
        let id = run.id;
        let mut player = self.open(id).ok()??;
        player.playing = is_playing;
        self.present = self.others.remove(index);
        self.saved = (id, player.lab.commands().len());
        Some((player, fixed))
    }

    /// Gives the browser what changed: new commands at once, the playhead now and then. True when it refuses for the first time.
    pub(crate) fn save(&mut self, player: &Player, fixed: Option<Rate>, at_once: bool) -> bool {
        let (lab, now) = (&player.lab, Date::now());
        let state = (self.present.id, lab.commands().len());
        if self.doubted_since.is_some_and(|since| at_once || now > since + TRUSTED_AFTER) {
            self.doubted_since = None;
            panic_report::trust();
        }
        let is_new = self.saved != state;
        // A reload goes back from a question to the run before.
        let is_passing = self.present.is_live() || self.present.is_question() && !self.present.has_own(lab);
        if !self.is_kept || is_passing || !(is_new || at_once || now > self.saved_at + SAVE_EVERY) {
            return false;
        }
        if is_new {
            self.shared = None;
            self.present.record(lab);
            let run = self.present.clone();
            self.write(&run);
        }
        let present = Present { run: self.present.id, playhead: lab.now(), end: lab.end_at(), is_playing: player.playing, fixed };
        self.is_refused |= !storage::write_own(PRESENT, &present);
        (self.saved, self.saved_at) = (state, now);
        self.is_refused && !std::mem::replace(&mut self.is_refusal_told, self.is_refused)
    }

    /// Another tab has changed what the browser keeps under this name. Where both go on with the same run, it becomes two.
    pub(crate) fn changed_elsewhere(&mut self, name: &str) {
        if name == self.present.key() {
            self.present.id = self.new_id();
            self.saved = (0, 0);
        }
        self.others.retain(|run| run.key() != name);
        if let Some(run) = Some(name).filter(|name| name.starts_with(RUN)).and_then(storage::read) {
            self.others.insert(0, run);
        }
    }

    fn write(&mut self, run: &Run) {
        if self.is_kept && !run.is_live() {
            self.is_refused = !storage::write(&run.key(), run);
        }
    }

    // ---- what the page shows

    /// Renews the present run's name and, while the list is open, the list.
    pub(crate) fn refresh(&mut self, lang: Lang, lab: &Lab, timeline: &Timeline, is_open: bool) {
        let title = self.present.title(lang, self.present.first_of(lab).as_ref());
        let name = title.text().into();
        let rows = if is_open {
            let picture = Picture::new(timeline, self.present.begins_at());
            let present = self.row(&self.present, title, picture, lab.end_at());
            let row = |run: &Run| self.row(run, run.title(lang, run.first.as_ref()), run.picture.clone(), run.end);
            self.in_order().into_iter().map(|run| if run.id == self.present.id { present.clone() } else { row(run) }).collect()
        } else {
            Vec::new()
        };
        // The button says it for a moment, because time goes on and another link would be a new one.
        self.shared.take_if(|shared| shared.is_copied && Date::now() - self.copied_at > 3_000.0);
        let (shared, error) = (self.shared.clone(), self.error.clone());
        let (is_live, is_refused, is_held_back) = (self.present.is_live(), self.is_refused, self.is_held_back);
        set_if_changed(&mut self.view, RunsView { name, is_live, rows, shared, error, is_refused, is_held_back });
    }

    fn row(&self, run: &Run, title: Rich, picture: Picture, end: Micros) -> Row {
        Row {
            id: run.id,
            title,
            name: run.name.clone().unwrap_or_default().into(),
            end: clock_at(end),
            is_present: run.id == self.present.id,
            is_live: run.is_live(),
            is_branch: self.root(run).id != run.id,
            picture,
        }
    }

    /// Each run followed by its branches; the run that was used last comes first, with all that belongs to it.
    fn in_order(&self) -> Vec<&Run> {
        let mut runs: Vec<(usize, &Run)> = Vec::new();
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

    /// The run that a branch, its parent and so on come from, as far as they are still kept.
    fn root<'a>(&'a self, run: &'a Run) -> &'a Run {
        let parent = |run: &Run| [&self.present].into_iter().chain(&self.others).find(|other| Some(other.id) == run.parent);
        let mut root = run;
        while let Some(run) = parent(root) {
            root = run;
        }
        root
    }
}

impl Run {
    /// The name under which the browser keeps it.
    fn key(&self) -> String {
        format!("{RUN}{}", self.id)
    }
}
