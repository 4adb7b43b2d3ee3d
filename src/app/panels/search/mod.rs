//! The state of "Can this lose my data?", below "What if": a web worker searches for the fewest and mildest faults that break a promise,
//! and then for a remedy. The answer is always about the displayed run, or about the one in which the displayed loss was found.

mod form;
mod found;
pub(crate) mod odds;
mod pace;
mod view;
mod work;

use super::runs;
use crate::app::act::{Act, RailPage, SearchAct, SearchForm, SheetSize, TimeAct};
use crate::app::browser::worker::Worker;
use crate::app::screen::Screen;
use crate::app::session::runs::RunId;
use crate::app::ui::{Ui, format_run_time, set_if_changed};
use found::FoundRun;
use kafka_playground::lab::player::Player;
use kafka_playground::language::command::{Command, Promise};
use kafka_playground::search::fault::NodeSelector;
use kafka_playground::search::job::{JobControl, JobProgress, JobRequest};
use kafka_playground::search::remedy::with_opposite_acks;
use kafka_playground::search::report::SearchSpec;
use kafka_playground::search::{SearchError, parse_promise};
use kafka_playground::sim::Micros;
use kafka_playground::text::Lang;
use kafka_playground::text::search::{describe_no_violation, describe_search_error, remedy_label};
use std::rc::Rc;
pub(super) use view::entry_button;
use view::{Answer, RemedyState, SearchPanel, SearchView};
use yew::{Html, html};

#[derive(Default)]
pub(crate) struct SearchState {
    form: SearchForm,
    /// Why the promise of the last submitted form is invalid, in English and Korean.
    form_error: Option<[String; 2]>,
    search: Option<StartedSearch>,
    was_open: bool,
    view: Rc<SearchView>,
}

/// A run and the number of commands that have changed its cluster so far.
type ClusterVersion = (RunId, usize);

/// A search that is running, stopped or finished.
struct StartedSearch {
    worker: Option<Worker>,
    spec: SearchSpec,
    version: ClusterVersion,
    /// The instant from which faults are injected, and the number of commands before it.
    at: Micros,
    commands: usize,
    answer: Answer,
    found: Option<FoundRun>,
    lang: Lang,
    /// The found run and the number of its commands, once the user has opened it.
    replayed: Option<(RunId, usize)>,
}

impl SearchState {
    pub(crate) fn handle_action(&mut self, act: &SearchAct, screen: &mut Screen) {
        if let SearchAct::Ask(form) = act {
            self.form_error = parse_promise(&form.promise()).err().map(|error| in_both_languages(&error));
            if self.form_error.is_none() {
                self.form = form.clone();
                // While the found run is displayed, the question is still about the cluster in which it was found.
                match self.search.take().filter(|search| search.is_replayed(screen)) {
                    Some(StartedSearch { version: (run, _), .. }) => _ = screen.run.session.borrow_mut().return_to(run),
                    None => return,
                }
                screen.on_run_replaced();
            }
            return;
        }
        let Some(search) = &mut self.search else { return };
        match act {
            SearchAct::Ask(_) => {}
            SearchAct::Stop | SearchAct::Resume => {
                search.answer.is_stopped = *act == SearchAct::Stop;
                let control = if search.answer.is_stopped { JobControl::Stop } else { JobControl::GoOn };
                search.worker.iter().for_each(|worker| worker.send(&control));
            }
            SearchAct::TryAcks1 => {
                let changed = with_opposite_acks(&search.spec.scenario, screen.run.session.borrow().player.lab.world());
                changed.iter().for_each(|(setting, scenario)| open_changed_cluster(scenario, setting, screen));
            }
            SearchAct::ApplyRemedy => {
                if let RemedyState::Found(remedy) = &search.answer.remedy {
                    open_changed_cluster(&remedy.scenario, &remedy_label(screen.ui.lang, &remedy.fixes), screen);
                }
            }
            SearchAct::WorkerMessage(news) => search.on_worker_message(news.as_deref(), screen),
            SearchAct::Replay(at) => search.replay(*at, screen),
            SearchAct::CopyLink => search.found.iter().for_each(|found| runs::copy_link(found.link(), format_run_time(search.at), screen)),
        }
    }

    /// Starts a search of the displayed run from the playhead.
    fn begin(&self, screen: &Screen) -> Option<StartedSearch> {
        let lab = &screen.run.session.borrow().player.lab;
        let SearchForm { kinds, roles, topic, faults, .. } = self.form.clone();
        let spec = SearchSpec {
            promise: parse_promise(&self.form.promise()).ok()?,
            nodes: roles.into_iter().map(NodeSelector::Role).collect(),
            topic: topic.filter(|topic| lab.world().user_topics().any(|known| **known == **topic)),
            // The user sees the cluster as it is, so a command that Kafka once refused misleads nobody.
            ignores_refusals: true,
            kinds,
            faults,
            ..SearchSpec::new(&lab.scenario_so_far())
        };
        let on_message = screen.ui.on.reform(|news: Option<JobProgress>| Act::Search(SearchAct::WorkerMessage(news.map(Rc::new))));
        let worker = Worker::start(&JobRequest::Search(spec.clone()), on_message);
        let can_try_acks_1 = spec.promise == Promise::NothingLost
            && with_opposite_acks(&spec.scenario, lab.world()).is_some_and(|(setting, _)| setting == "acks=1");
        let answer = Answer { has_worker_failed: worker.is_none(), can_try_acks_1, ..Answer::default() };
        let (version, at, commands) = (cluster_version(screen), lab.now(), lab.applied_count());
        Some(StartedSearch { worker, spec, version, at, commands, answer, found: None, lang: screen.ui.lang, replayed: None })
    }

    pub(crate) fn refresh(&mut self, screen: &mut Screen) {
        let is_open = screen.open.page == RailPage::WhatIf;
        let has_opened = !std::mem::replace(&mut self.was_open, is_open);
        if !is_open {
            return;
        }
        let now = screen.run.session.borrow().player.lab.now();
        let is_current = |search: &StartedSearch| search.version == cluster_version(screen) && (!has_opened || search.at == now);
        if !self.search.as_ref().is_some_and(|search| search.is_replayed(screen) || is_current(search)) {
            self.search = self.begin(screen);
        }
        let Some(search) = &mut self.search else { return };
        if search.lang != screen.ui.lang {
            search.open_found(screen.ui.lang);
        }
        if let Some(found) = search.found.as_ref().filter(|_| search.is_replayed(screen)) {
            screen.run.overlay.chain = Some(found.view.steps.clone());
        }
        let view = SearchView {
            form: self.form.clone(),
            form_error: self.form_error.clone(),
            topics: screen.run.session.borrow().player.lab.world().user_topics().cloned().collect(),
            answer: search.answer.clone(),
        };
        set_if_changed(&mut self.view, view);
    }

    pub(crate) fn view(&self, ui: &Ui) -> Html {
        html! { <SearchPanel {ui} view={&self.view} /> }
    }
}

fn cluster_version(screen: &Screen) -> ClusterVersion {
    let session = screen.run.session.borrow();
    let applied = session.player.lab.commands().iter().take(session.player.lab.applied_count());
    let is_traffic = |command: &Command| matches!(command, Command::Send { .. } | Command::Produce { .. } | Command::Outside(_));
    (session.runs.current_id(), applied.filter(|given| !is_traffic(&given.command)).count())
}

/// Shows a scenario as a new run, paused at its end.
fn open_changed_cluster(scenario: &str, name: &str, screen: &mut Screen) {
    let Ok(mut player) = Player::open(scenario) else { return };
    player.playing = false;
    screen.run.session.borrow_mut().open_link(player, name);
    screen.on_run_replaced();
}

/// Whether the screen shows another run than `run`, or one in which the user has changed the cluster after its first `commands`.
fn has_changed_since(screen: &Screen, run: RunId, commands: usize) -> bool {
    let session = screen.run.session.borrow();
    let is_change = |command: &Command| !matches!(command, Command::Send { .. } | Command::Produce { .. });
    session.runs.current_id() != run || session.player.lab.user_actions(commands).any(|(_, given)| is_change(&given.command))
}

fn in_both_languages(why: &SearchError) -> [String; 2] {
    [Lang::En, Lang::Ko].map(|lang| describe_search_error(lang, why).text())
}

/// Opens `player` as a new run and plays it from just before the faults.
fn open_run(player: &Player, name: &str, screen: &mut Screen) {
    let mut player = player.clone();
    player.playing = true;
    screen.run.session.borrow_mut().open_link(player, name);
    screen.on_run_replaced();
    // Collapse the rail, because in narrow layouts it would cover the scene.
    screen.open.sheet = SheetSize::Peek;
}

impl StartedSearch {
    /// Handles a message from the worker. `None` means that the worker failed.
    fn on_worker_message(&mut self, news: Option<&JobProgress>, screen: &mut Screen) {
        match news {
            Some(JobProgress::Searched(report)) => {
                self.answer.report = Some(Rc::new((**report).clone()));
                self.open_found(screen.ui.lang);
                if let Some(found) = &self.found {
                    screen.announce(found.view.headline.clone());
                } else if report.is_finished {
                    screen.announce(describe_no_violation(screen.ui.lang, report));
                    self.worker = None;
                }
            }
            Some(JobProgress::Remedy(remedy)) => {
                self.answer.remedy = remedy.clone().map_or(RemedyState::None, |remedy| RemedyState::Found(Rc::new(remedy)));
                self.worker = None;
            }
            Some(JobProgress::Refused(why)) => (self.answer.error, self.worker) = (Some(why.clone()), None),
            Some(_) => {}
            None => (self.answer.has_worker_failed, self.worker) = (true, None),
        }
    }

    fn open_found(&mut self, lang: Lang) {
        let found = self.answer.report.as_ref().and_then(|report| report.found.as_ref());
        self.found = found.and_then(|found| FoundRun::new(lang, found, &self.spec.promise, self.commands));
        (self.answer.found, self.lang) = (self.found.as_ref().map(|found| found.view.clone()), lang);
    }

    /// Whether the found run is displayed, and the user has added nothing to it.
    fn is_replayed(&self, screen: &Screen) -> bool {
        self.replayed == Some(run_and_length(screen))
    }

    /// Plays the found run from the start of the search, or shows it paused at `at`.
    fn replay(&mut self, at: Option<Micros>, screen: &mut Screen) {
        let Some(found) = &self.found else { return };
        if at.is_none() || !self.is_replayed(screen) {
            open_run(&found.player, &found.name, screen);
            self.replayed = Some(run_and_length(screen));
        }
        if let Some(at) = at {
            screen.run.session.borrow_mut().player.playing = false;
            screen.run.apply_time_act(TimeAct::At(at));
        }
    }
}

fn run_and_length(screen: &Screen) -> (RunId, usize) {
    let session = screen.run.session.borrow();
    (session.runs.current_id(), session.player.lab.commands().len())
}
