//! The "Can this lose my data?" panel's state: a web worker searches for the fewest and mildest faults that break a promise, while the page
//! stays responsive.

mod form;
mod found;
mod grid;
pub(crate) mod odds;
mod pace;
mod view;
mod work;

use super::runs;
use crate::app::act::{Act, RailPage, SearchAct, SearchForm, SheetSize, TimeAct};
use crate::app::browser::worker::Worker;
use crate::app::screen::Screen;
use crate::app::session::runs::RunId;
use crate::app::stage::Hint;
use crate::app::ui::{Ui, format_run_time, set_if_changed};
use form::FormView;
use found::FoundRun;
use kafka_playground::lab::change::Change;
use kafka_playground::lab::player::Player;
use kafka_playground::language::command::{Command, Promise};
use kafka_playground::search::fault::NodeSelector;
use kafka_playground::search::job::{JobControl, JobProgress, JobRequest, SearchCostEstimate};
use kafka_playground::search::remedy::{ACKS_1, with_opposite_acks};
use kafka_playground::search::report::{SearchReport, SearchSpec, UNLIMITED_RANDOM_RUNS};
use kafka_playground::search::schedule::ReportedRun;
use kafka_playground::search::trials::RemedyResult;
use kafka_playground::search::{SearchError, parse_promise};
use kafka_playground::sim::Micros;
use kafka_playground::text::search::{describe_finished_level, describe_no_violation, describe_search_error};
use kafka_playground::text::{Lang, Rich, Word};
use pace::TimeEstimator;
use std::rc::Rc;
use view::{SearchEntry, SearchPanel, SearchResultView, SearchView};
use yew::{Html, html};

#[derive(Default)]
pub(crate) struct SearchState {
    form: SearchForm,
    /// Why the search is invalid, in English and Korean.
    error: Option<[String; 2]>,
    estimate: Option<SearchCostEstimate>,
    /// The instant for which the estimate was computed.
    estimated_at: Micros,
    /// The worker that is estimating the cost or running the search.
    worker: Option<Worker>,
    search: Option<StartedSearch>,
    view: Rc<SearchView>,
}

/// The point of a run at which a search starts.
struct SearchStart {
    run: RunId,
    /// The instant from which faults are injected.
    at: Micros,
    commands: usize,
    /// A copy of the run's scenario, changed to `acks=1`. `None` unless the run's producers use `acks=all`.
    with_acks_1: Option<String>,
}

/// A search that is running, stopped or finished.
struct StartedSearch {
    promise: Promise,
    start: SearchStart,
    is_outdated: bool,
    report: Option<Rc<SearchReport>>,
    is_running: bool,
    has_worker_failed: bool,
    pace: TimeEstimator,
    remedies: Rc<Vec<RemedyResult>>,
    found: Option<FoundRun>,
    lang: Lang,
    /// The id of the run that the search found, once the user has replayed that run.
    replayed: Option<RunId>,
    /// The run of the grid cell that the user opened last.
    opened: Option<RunId>,
}

impl SearchState {
    /// Called when the panel opens. If the displayed run has no result yet, starts a single-fault search, which takes only seconds.
    pub(crate) fn open(&mut self, screen: &mut Screen) {
        if self.form.faults == 1 && self.search.as_ref().is_none_or(|begun| !begun.matches_screen(screen) && !begun.has_random_runs()) {
            self.begin_at_playhead(screen);
        }
    }

    pub(crate) fn handle_action(&mut self, act: &SearchAct, screen: &mut Screen) {
        if matches!(act, SearchAct::Begin | SearchAct::Next(_) | SearchAct::TryAcks1 | SearchAct::AskAgain) {
            screen.open.scroll_to_top();
        }
        match act {
            SearchAct::Choose(asked) => {
                (self.form, self.estimate) = (asked.clone(), None);
                self.error = parse_promise(&asked.promise()).err().map(|why| in_both_languages(&why));
                if self.search.is_none() {
                    self.worker = None;
                }
            }
            SearchAct::ToggleExcluded(name) => {
                let mut asked = self.form.clone();
                match asked.spared.iter().position(|spared| **spared == **name) {
                    Some(at) => _ = asked.spared.remove(at),
                    None => asked.spared.push(name.to_string()),
                }
                self.handle_action(&SearchAct::Choose(asked), screen);
            }
            SearchAct::Begin if self.search.as_ref().is_none_or(|begun| begun.is_outdated) => self.begin_at_playhead(screen),
            SearchAct::Begin => {}
            SearchAct::TryAcks1 => self.try_acks_1(screen),
            SearchAct::Next(asked) => self.begin_wider_search(asked, screen),
            SearchAct::Stop => self.send_control(JobControl::Stop),
            SearchAct::Resume => self.resume(0, screen),
            SearchAct::AtRandom => self.resume(UNLIMITED_RANDOM_RUNS, screen),
            SearchAct::AskAgain => (self.search, self.worker, self.estimate) = (None, None, None),
            SearchAct::WorkerMessage(news) => self.on_worker_message(news.as_deref(), screen),
            SearchAct::Replay(at) => self.replay(*at, screen),
            SearchAct::Compare(setting) => self.compare(setting, screen),
            SearchAct::Open(square) => self.send_control(JobControl::Open(*square)),
            SearchAct::CopyLink => {
                if let Some((begun, found)) = self.search.as_ref().and_then(|begun| Some((begun, begun.found.as_ref()?))) {
                    runs::copy_link(found.link(), format_run_time(begun.start.at), screen);
                }
            }
        }
    }

    fn send_control(&self, wish: JobControl) {
        self.worker.iter().for_each(|worker| worker.send(&wish));
    }

    /// The search that the form describes, or `None` if its promise cannot be parsed.
    fn spec(&self, scenario: &str) -> Option<SearchSpec> {
        let SearchForm { kinds, roles, spared, topic, faults, .. } = self.form.clone();
        let nodes = roles.into_iter().map(NodeSelector::Role).collect();
        Some(SearchSpec {
            promise: parse_promise(&self.form.promise()).ok()?,
            kinds,
            nodes,
            spared,
            topic,
            faults,
            ..SearchSpec::new(scenario)
        })
    }

    fn start_worker(&mut self, task: &JobRequest, screen: &Screen) {
        self.worker =
            Worker::start(task, screen.ui.on.reform(|news: Option<JobProgress>| Act::Search(SearchAct::WorkerMessage(news.map(Rc::new)))));
    }

    /// Starts a search of the displayed run from the playhead.
    fn begin_at_playhead(&mut self, screen: &mut Screen) {
        screen.pause_for_panel();
        (self.search, self.worker, self.estimate) = (None, None, None);
        let session = screen.run.session.borrow();
        let lab = &session.player.lab;
        if form::missing_client(lab.world(), &self.form).is_none() {
            let scenario = lab.scenario_so_far();
            let with_acks_1 =
                with_opposite_acks(&scenario, lab.world()).filter(|other| other.setting == ACKS_1).map(|other| other.scenario);
            let start = SearchStart { run: session.runs.current_id(), at: lab.now(), commands: lab.applied_count(), with_acks_1 };
            self.begin(&scenario, start, screen);
        }
    }

    fn begin(&mut self, scenario: &str, start: SearchStart, screen: &Screen) {
        let Some(question) = self.spec(scenario) else { return };
        let promise = question.promise.clone();
        self.start_worker(&JobRequest::Search(question), screen);
        self.search = Some(StartedSearch {
            promise,
            start,
            is_outdated: false,
            report: None,
            is_running: true,
            has_worker_failed: self.worker.is_none(),
            pace: TimeEstimator::default(),
            remedies: Rc::default(),
            found: None,
            lang: screen.ui.lang,
            replayed: None,
            opened: None,
        });
    }

    /// Searches the same run again with the wider settings in `asked`.
    fn begin_wider_search(&mut self, asked: &SearchForm, screen: &Screen) {
        let Some(StartedSearch { start, report: Some(report), .. }) = self.search.take() else { return };
        self.form = asked.clone();
        self.begin(&report.question.scenario, start, screen);
    }

    /// Opens a copy of the searched run with `acks=1` and searches the copy, so that the scene shows the run being searched.
    fn try_acks_1(&mut self, screen: &mut Screen) {
        let Some(scenario) = self.search.take().and_then(|begun| begun.start.with_acks_1) else { return };
        match Player::open(&scenario) {
            Ok(player) => {
                screen.run.session.borrow_mut().open_link(player, ACKS_1);
                screen.on_run_replaced();
                self.begin_at_playhead(screen);
            }
            Err(error) => (self.error, self.worker) = (Some(in_both_languages(&SearchError::Scenario(error))), None),
        }
    }

    /// Shows the found run side by side with a twin that has `setting`. The playhead starts at the end, where all differences are known.
    fn compare(&mut self, setting: &str, screen: &mut Screen) {
        let from = screen.run.session.borrow().runs.current_id();
        self.replay(None, screen);
        let end = screen.run.session.borrow().player.lab.end_at();
        screen.run.apply_time_act(TimeAct::At(end));
        screen.compare(Some(Change::setting(setting)));
        screen.compared_from = Some((RailPage::Search, from));
    }

    /// Resumes a stopped search. After the exhaustive part, the search tries at least `random` random runs.
    fn resume(&mut self, random: usize, screen: &Screen) {
        let Some(mut report) = self.search.as_ref().and_then(|begun| Some(SearchReport::clone(begun.report.as_ref()?))) else { return };
        report.question.random = report.question.random.max(random);
        self.start_worker(&JobRequest::Resume(Box::new(report)), screen);
        if let Some(begun) = &mut self.search {
            (begun.is_running, begun.has_worker_failed, begun.pace) = (true, self.worker.is_none(), TimeEstimator::default());
        }
    }

    /// Handles a message from the worker. `None` means that the worker failed.
    fn on_worker_message(&mut self, news: Option<&JobProgress>, screen: &mut Screen) {
        let Some(begun) = &mut self.search else {
            match news {
                Some(JobProgress::Price(price)) => self.estimate = Some(price.clone()),
                Some(JobProgress::Refused(why)) => self.error = Some(why.clone()),
                _ => self.estimate = Some(SearchCostEstimate::default()),
            }
            self.worker = None;
            return;
        };
        match news {
            Some(JobProgress::Searched { report, goes_on }) => begun.on_report(report, *goes_on, screen),
            Some(JobProgress::Remedies(tried)) => begun.remedies = Rc::new(tried.clone()),
            Some(JobProgress::Run(found)) => {
                if let Some(run) = FoundRun::new(screen.ui.lang, found, &begun.promise, begun.start.commands) {
                    open_run(&run.player, &run.name, screen);
                    begun.opened = Some(screen.run.session.borrow().runs.current_id());
                }
            }
            Some(JobProgress::Refused(why)) => (self.error, self.search, self.worker) = (Some(why.clone()), None, None),
            Some(JobProgress::Price(_) | JobProgress::Counted { .. } | JobProgress::Opened(_) | JobProgress::Decided(_)) => {}
            None => {
                (begun.has_worker_failed, begun.is_running) = (true, false);
                self.worker = None;
            }
        }
    }

    /// Plays the found run from the start of the search, or shows it paused at `at`.
    fn replay(&mut self, at: Option<Micros>, screen: &mut Screen) {
        let Some(begun) = &mut self.search else { return };
        let Some(found) = &begun.found else { return };
        if at.is_none() || !begun.is_shown(screen) {
            open_run(&found.player, &found.name, screen);
            begun.replayed = Some(screen.run.session.borrow().runs.current_id());
        }
        if let Some(at) = at {
            screen.run.session.borrow_mut().player.playing = false;
            screen.run.apply_time_act(TimeAct::At(at));
        }
    }

    pub(crate) fn refresh(&mut self, screen: &mut Screen) {
        let is_open = screen.open.page == RailPage::Search;
        let (now, is_playing) = {
            let player = &screen.run.session.borrow().player;
            (player.lab.now(), player.playing)
        };
        match &mut self.search {
            Some(begun) => begun.refresh(is_open, screen),
            // The estimate depends on the run and the instant. During playback, keep the first estimate as an approximation.
            None if is_open => {
                if (screen.run.has_moved || !is_playing && self.estimated_at != now) && self.worker.is_none() {
                    self.forget_run();
                }
                if self.estimate.is_none()
                    && self.worker.is_none()
                    && self.error.is_none()
                    && let Some(question) = self.spec(&screen.run.session.borrow().player.lab.scenario_so_far())
                {
                    self.start_worker(&JobRequest::Price(question), screen);
                    self.estimated_at = now;
                }
            }
            None => self.forget_run(),
        }
        let (lang, run) = (screen.ui.lang, &mut screen.run);
        let mut form = FormView::default();
        if is_open && self.search.is_none() {
            let refused = self.error.as_ref().map(|why| lang.select(why).to_owned().into());
            form = FormView::new(run.session.borrow().player.lab.world(), &self.form, refused, self.estimate.clone());
            form.is_estimate_exact = self.estimated_at == now;
        }
        run.overlay.rings.clone_from(&form.nodes);
        if !form.nodes.is_empty() && !run.is_hidden(&screen.open) {
            run.narration.set_caption(Rich::plain(Word::RingsMayFail.of(lang)), Rich::plain(Word::RingsLeaveOut.of(lang)));
            (run.narration.why, run.overlay.hint) = (None, Some(Hint::None));
        }
        let view = SearchView { asked: self.form.clone(), form, answer: self.search.as_ref().map(|begun| begun.result_view(screen)) };
        set_if_changed(&mut self.view, view);
    }

    /// Discards the state that depends on the run: the estimate, and any error other than an invalid promise.
    fn forget_run(&mut self) {
        (self.worker, self.estimate) = (None, None);
        self.error.take_if(|_| parse_promise(&self.form.promise()).is_ok());
    }

    /// Renders the panel.
    pub(crate) fn view(&self, ui: &Ui) -> Html {
        html! { <SearchPanel {ui} view={&self.view} /> }
    }

    /// Renders the button that opens this panel from other panels, with the search's status.
    pub(crate) fn entry_button(&self, ui: &Ui) -> Html {
        html! { <SearchEntry {ui} view={&self.view} /> }
    }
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
    fn on_report(&mut self, report: &SearchReport, goes_on: bool, screen: &mut Screen) {
        let lang = screen.ui.lang;
        let before = self.report.as_ref().map_or(0, |report| report.levels.iter().filter(|level| level.is_done).count());
        let levels = report.levels.iter().filter(|level| level.is_done).skip(before);
        let mut said: Vec<String> = levels.map(|level| describe_finished_level(lang, &self.promise, level)).collect();
        self.is_running = goes_on;
        if let Some(level) = report.levels.last() {
            let tried = level.tally.tried_count();
            self.pace.on_progress(level.faults, tried, if level.is_done { tried } else { level.cases });
        }
        self.report = Some(Rc::new(report.clone()));
        if !goes_on {
            self.open_found(lang);
            said.push(self.found.as_ref().map_or_else(|| describe_no_violation(lang, report), |found| found.view.headline.clone()));
        }
        if !said.is_empty() {
            screen.announce(said.join(". "));
        }
    }

    fn open_found(&mut self, lang: Lang) {
        let found = self.report.as_ref().and_then(|report| report.found.as_ref());
        self.found = found.and_then(|found: &ReportedRun| FoundRun::new(lang, found, &self.promise, self.start.commands));
        self.lang = lang;
    }

    /// Whether the screen shows the run that the search started from, or a run that the search found.
    fn matches_screen(&self, screen: &Screen) -> bool {
        let session = screen.run.session.borrow();
        let (run, lab, start) = (session.runs.current_id(), &session.player.lab, &self.start);
        (run, lab.now(), lab.applied_count()) == (start.run, start.at, start.commands) || [self.replayed, self.opened].contains(&Some(run))
    }

    fn has_random_runs(&self) -> bool {
        self.report.as_ref().is_some_and(|report| report.question.random > 0)
    }

    /// Whether the found run is displayed.
    fn is_shown(&self, screen: &Screen) -> bool {
        self.replayed == Some(screen.run.session.borrow().runs.current_id())
    }

    fn refresh(&mut self, is_open: bool, screen: &mut Screen) {
        if ![self.replayed, self.opened].contains(&Some(screen.run.session.borrow().runs.current_id())) {
            self.is_outdated = has_changed_since(screen, self.start.run, self.start.commands);
        }
        if self.found.is_some() && self.lang != screen.ui.lang {
            self.open_found(screen.ui.lang);
        }
        let steps = self.found.as_ref().filter(|_| is_open && self.is_shown(screen)).map(|found| found.view.steps.clone());
        if steps.is_some() {
            screen.run.overlay.chain = steps;
        }
    }

    fn result_view(&self, screen: &Screen) -> SearchResultView {
        SearchResultView {
            promise: self.promise.clone(),
            at: format_run_time(self.start.at),
            is_shown: self.is_shown(screen),
            can_try_acks_1: self.start.with_acks_1.is_some() && self.promise == Promise::NothingLost,
            report: self.report.clone(),
            is_running: self.is_running,
            is_done: self.report.as_ref().is_some_and(|report| report.is_finished()),
            has_worker_failed: self.has_worker_failed,
            is_outdated: self.is_outdated,
            remaining: self.pace.remaining.filter(|_| self.is_running),
            remedies: self.remedies.clone(),
            found: self.found.as_ref().map(|found| found.view.clone()),
        }
    }
}
