//! The "How likely is it?" panel's state: a web worker simulates a plan many times and counts the runs that lose a record. The user can
//! open any of these runs.

mod view;

use super::found::FoundRun;
use super::pace::TimeEstimator;
use super::{has_changed_since, open_run};
use crate::app::act::{Act, OddsAct, RailPage, TimeAct};
use crate::app::browser::worker::Worker;
use crate::app::screen::Screen;
use crate::app::session::runs::RunId;
use crate::app::timeline::charts::ChartView;
use crate::app::timeline::read::X;
use crate::app::ui::{Ui, format_run_time, set_if_changed};
use kafka_playground::language::command::Promise;
use kafka_playground::scene::layout::LayoutMode;
use kafka_playground::scene::metrics::Unit;
use kafka_playground::scene::timeline::TimeAxis;
use kafka_playground::search::counting::LossCount;
use kafka_playground::search::job::{JobControl, JobProgress, JobRequest};
use kafka_playground::search::odds::{Disruption, OddsPlan, TrialOutcome};
use kafka_playground::search::schedule::ReportedRun;
use kafka_playground::search::traffic::{has_stream, transactional_producers};
use kafka_playground::sim::{EPOCH, Micros};
use kafka_playground::text::Lang;
use kafka_playground::text::odds::{chart_title, describe_result, point_of_no_return_caption, point_of_no_return_label, run_name};
use kafka_playground::world::World;
use std::collections::BTreeSet;
use std::rc::Rc;
use view::{OddsPanel, OddsResultView, OddsView, OpenedRunView};
use yew::{Html, html};

const RUNS_PER_SETTING: usize = 1_000;
/// The default send rate of the first producer. It is high enough that records can be lost.
const DEFAULT_RECORDS_PER_SECOND: u32 = 10;
/// The height of the chart above the timeline, as a multiple of a small chart's height.
const CHART_ROWS: usize = 3;

pub(crate) struct OddsState {
    plan: OddsPlan,
    /// Why the plan can't be simulated, in English and Korean.
    error: Option<[String; 2]>,
    worker: Option<Worker>,
    job: Option<OddsJob>,
    view: Rc<OddsView>,
}

impl Default for OddsState {
    fn default() -> OddsState {
        let plan = OddsPlan { rate: Some(DEFAULT_RECORDS_PER_SECOND), ..OddsPlan::RESTART };
        OddsState { plan, error: None, worker: None, job: None, view: Rc::default() }
    }
}

/// An odds calculation that is running, stopped or finished.
struct OddsJob {
    /// The formatted time at which the simulated runs start to diverge.
    at: Rc<str>,
    run: RunId,
    commands: usize,
    /// The names of the producers that send in the runs.
    senders: Rc<str>,
    counts: Rc<Vec<LossCount>>,
    is_running: bool,
    has_worker_failed: bool,
    pace: TimeEstimator,
    /// The index of the compared setting for which the user last requested an example run.
    requested_setting: usize,
    opened: Option<OpenedRun>,
}

/// A sampled run that the user has opened.
struct OpenedRun {
    setting_index: usize,
    outcome: TrialOutcome,
    run: FoundRun,
    lang: Lang,
    /// The instant at which the loss of the record became unavoidable, or `None` until that has been computed.
    decided: Option<Micros>,
    id: RunId,
}

impl OddsState {
    pub(crate) fn handle_action(&mut self, act: &OddsAct, screen: &mut Screen) {
        match act {
            OddsAct::Ask(event) => {
                self.plan.event = event.clone();
                (self.job, self.worker, self.error) = (None, None, None);
                screen.open(RailPage::Odds);
            }
            OddsAct::Choose(plan) => (self.plan, self.error) = (plan.clone(), None),
            OddsAct::Begin if self.job.is_none() => self.begin(screen),
            OddsAct::Begin => {}
            OddsAct::Stop => {
                self.send_control(JobControl::Stop);
                if let Some(begun) = &mut self.job {
                    begun.is_running = false;
                    screen.announce(begun.result(screen.ui.lang));
                }
            }
            OddsAct::Resume => {
                self.send_control(JobControl::GoOn);
                self.job.iter_mut().for_each(|begun| (begun.is_running, begun.pace) = (true, TimeEstimator::default()));
            }
            OddsAct::AskAgain => (self.job, self.worker) = (None, None),
            OddsAct::WorkerMessage(news) => self.on_worker_message(news.as_deref(), screen),
            OddsAct::Open(of, loses) => {
                self.job.iter_mut().for_each(|begun| begun.requested_setting = *of);
                self.send_control(JobControl::OpenRun { of: *of, loses: *loses });
            }
            OddsAct::At(at) => {
                let Some(opened) = self.job.as_mut().and_then(|begun| begun.opened.as_mut()) else { return };
                if !opened.is_shown(screen) {
                    opened.show(screen);
                }
                screen.run.session.borrow_mut().player.playing = false;
                screen.run.apply_time_act(TimeAct::At(*at));
            }
        }
    }

    fn send_control(&self, wish: JobControl) {
        self.worker.iter().for_each(|worker| worker.send(&wish));
    }

    fn begin(&mut self, screen: &mut Screen) {
        screen.pause_for_panel();
        let lab = &screen.run.session.borrow().player.lab;
        let task = JobRequest::Odds { scenario: lab.scenario_so_far(), plan: self.plan.clone(), runs: RUNS_PER_SETTING };
        self.worker =
            Worker::start(&task, screen.ui.on.reform(|news: Option<JobProgress>| Act::Odds(OddsAct::WorkerMessage(news.map(Rc::new)))));
        self.error = None;
        self.job = Some(OddsJob {
            at: format_run_time(lab.now()),
            run: screen.run.session.borrow().runs.current_id(),
            commands: lab.applied_count(),
            senders: sender_names(&self.plan, lab.world()),
            counts: Rc::default(),
            is_running: self.worker.is_some(),
            has_worker_failed: self.worker.is_none(),
            pace: TimeEstimator::default(),
            requested_setting: 0,
            opened: None,
        });
    }

    /// Handles a message from the worker. `None` means that the worker failed.
    fn on_worker_message(&mut self, news: Option<&JobProgress>, screen: &mut Screen) {
        let Some(begun) = &mut self.job else { return };
        match news {
            Some(JobProgress::Counted { counts, goes_on }) => {
                begun.counts = Rc::new(counts.clone());
                begun.pace.on_progress(0, counts.iter().map(|count| count.runs as u64).sum(), (RUNS_PER_SETTING * counts.len()) as u64);
                if !goes_on {
                    begun.is_running = false;
                    screen.announce(begun.result(screen.ui.lang));
                }
            }
            Some(JobProgress::Opened(outcome)) => begun.open(&self.plan.event, outcome, screen),
            Some(JobProgress::Decided(at)) => begun.opened.iter_mut().for_each(|opened| opened.decided = *at),
            Some(JobProgress::Refused(why)) => (self.error, self.job, self.worker) = (Some(why.clone()), None, None),
            Some(_) => {}
            None => {
                (begun.has_worker_failed, begun.is_running) = (true, false);
                self.worker = None;
            }
        }
    }

    pub(crate) fn refresh(&mut self, screen: &mut Screen) {
        let lang = screen.ui.lang;
        if let Some(begun) = &mut self.job {
            begun.refresh(&self.plan.event, screen);
        }
        if screen.open.page != RailPage::Odds {
            return;
        }
        let is_shown = |begun: &OddsJob| begun.opened.as_ref().is_some_and(|opened| opened.is_shown(screen));
        if self.job.as_ref().is_some_and(|begun| !is_shown(begun) && has_changed_since(screen, begun.run, begun.commands)) {
            (self.job, self.worker) = (None, None);
        }
        let view = {
            let world = screen.run.session.borrow();
            let world = world.player.lab.world();
            let racks: BTreeSet<&str> = world.brokers.values().filter_map(|broker| broker.rack.as_deref()).collect();
            let racks = racks.into_iter().map(|rack| Disruption::RackOutage(rack.to_owned()));
            let events: Vec<Disruption> = [Disruption::RollingRestart].into_iter().chain(racks).collect();
            if self.job.is_none() && !events.contains(&self.plan.event) {
                self.plan.event = Disruption::RollingRestart;
            }
            let has_stream = has_stream(world);
            if self.job.is_none() && !has_stream {
                self.plan.rate.get_or_insert(DEFAULT_RECORDS_PER_SECOND);
            }
            OddsView {
                has_stream,
                plan: self.plan.clone(),
                events,
                transactional: transactional_producers(world).join(", ").into(),
                senders: sender_names(&self.plan, world),
                refused: self.error.as_ref().map(|why| lang.select(why).to_owned().into()),
                answer: self.job.as_ref().map(OddsJob::result_view),
            }
        };
        set_if_changed(&mut self.view, view);
    }

    /// Renders the panel.
    pub(crate) fn view(&self, ui: &Ui) -> Html {
        html! { <OddsPanel {ui} view={&self.view} /> }
    }
}

impl OddsJob {
    /// A text summary of the results for each setting.
    fn result(&self, lang: Lang) -> String {
        let told = self.counts.iter().map(|count| {
            let result = describe_result(lang, count);
            if count.setting.is_empty() { result } else { format!("{}: {result}", count.setting) }
        });
        told.collect::<Vec<_>>().join(". ")
    }

    fn open(&mut self, event: &Disruption, outcome: &TrialOutcome, screen: &mut Screen) {
        let lang = screen.ui.lang;
        let Some(run) = FoundRun::of_odds(lang, event, outcome, self.commands) else { return };
        let id = screen.run.session.borrow().runs.current_id();
        let mut opened = OpenedRun { setting_index: self.requested_setting, outcome: outcome.clone(), run, lang, decided: None, id };
        opened.show(screen);
        self.opened = Some(opened);
    }

    /// Updates the overlays of the opened run. One of them is a chart above the timeline, which shows when the other runs lost records.
    fn refresh(&mut self, event: &Disruption, screen: &mut Screen) {
        let Some(opened) = self.opened.as_mut().filter(|opened| opened.is_shown(screen)) else { return };
        let lang = screen.ui.lang;
        if opened.lang != lang {
            (opened.run, opened.lang) = match FoundRun::of_odds(lang, event, &opened.outcome, self.commands) {
                Some(run) => (run, lang),
                None => return,
            };
        }
        let (now, end) = {
            let lab = &screen.run.session.borrow().player.lab;
            (lab.now(), lab.end_at())
        };
        if screen.open.page == RailPage::Odds {
            screen.run.overlay.chain = Some(opened.run.view.steps.clone());
        }
        if opened.decided.is_some_and(|at| at + EPOCH == now) {
            let (headline, because) = point_of_no_return_caption(lang);
            screen.run.narration.set_caption(headline, because);
            // The rail already shows the explanation.
            screen.run.narration.why = None;
        }
        // A phone has no room for the chart.
        if let Some(count) = self.counts.get(opened.setting_index).filter(|_| screen.run.scene.layout.mode != LayoutMode::Narrow) {
            let mark = opened.decided.map(|at| (at + EPOCH, point_of_no_return_label(lang)));
            screen.run.overlay.odds = Some(loss_chart(lang, count, &screen.run.timeline.axes.axis, [now, end], mark));
        }
    }

    fn result_view(&self) -> OddsResultView {
        let opened = self.opened.as_ref().map(|opened| OpenedRunView {
            steps: opened.run.view.steps.clone(),
            loses: opened.outcome.lost_at.is_some(),
            is_lost_in_compaction: opened.outcome.is_lost_in_compaction,
            decided: opened.decided,
        });
        OddsResultView {
            at: self.at.clone(),
            senders: self.senders.clone(),
            counts: self.counts.clone(),
            is_running: self.is_running,
            has_worker_failed: self.has_worker_failed,
            remaining: self.pace.remaining,
            opened,
        }
    }
}

impl OpenedRun {
    /// Whether this run is displayed.
    fn is_shown(&self, screen: &Screen) -> bool {
        self.id == screen.run.session.borrow().runs.current_id()
    }

    fn show(&mut self, screen: &mut Screen) {
        open_run(&self.run.player, &self.run.name, screen);
        self.id = screen.run.session.borrow().runs.current_id();
    }
}

impl FoundRun {
    fn of_odds(lang: Lang, event: &Disruption, outcome: &TrialOutcome, first: usize) -> Option<FoundRun> {
        let found = ReportedRun { scenario: outcome.scenario.clone(), ..ReportedRun::default() };
        let name = run_name(lang, event, outcome.number);
        FoundRun::new(lang, &found, &Promise::NothingLost, first).map(|run| FoundRun { name, ..run })
    }
}

/// The producers that send in the runs, each with its topic if the plan chooses it: `p1 (orders), p2 (payments)`.
fn sender_names(plan: &OddsPlan, world: &World) -> Rc<str> {
    let name = |(producer, topic): (Rc<str>, _)| if plan.rate.is_some() { format!("{producer} ({topic})") } else { producer.to_string() };
    plan.streams(world).into_iter().map(name).collect::<Vec<_>>().join(", ").into()
}

/// Charts the cumulative number of runs that lost a record, up to the end of the displayed run.
fn loss_chart(lang: Lang, count: &LossCount, axis: &TimeAxis, [now, end]: [Micros; 2], mark: Option<(Micros, String)>) -> ChartView {
    let mut points: Vec<(X, i64)> = Vec::new();
    for (lost, at) in (1..).zip(count.lost_at.iter().take_while(|at| **at + EPOCH <= end)) {
        let x = axis.x_at(at + EPOCH);
        points.pop_if(|(before, _)| *before == x);
        points.push((x, lost));
    }
    ChartView {
        name: chart_title(lang, &count.setting, count.runs).into(),
        is_meter: false,
        unit: Unit::Count,
        indicates_problem: true,
        rows: CHART_ROWS,
        points,
        value_at_playhead: count.lost_at.iter().take_while(|at| **at + EPOCH <= now).count() as i64,
        mark: mark.map(|(at, words)| (axis.x_at(at), words.into())),
    }
}
