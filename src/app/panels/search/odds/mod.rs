//! The "How likely is it?" panel's state: a web worker simulates a plan many times and counts the runs that lose a record. The user can
//! open any of these runs.

mod view;

use super::found::FoundRun;
use super::pace::Pace;
use super::show;
use crate::app::act::{Act, Odds, RailPage, Time};
use crate::app::browser::worker::Worker;
use crate::app::screen::Screen;
use crate::app::session::runs::RunId;
use crate::app::timeline::charts::ChartView;
use crate::app::timeline::read::X;
use crate::app::ui::{Ui, clock_at, set_if_changed};
use kafka_playground::scene::layout::Fold;
use kafka_playground::scene::timeline::Axis;
use kafka_playground::search::counting::Count;
use kafka_playground::search::inquiry::{News, Task, Wish};
use kafka_playground::search::odds::{Event, Outcome, Plan};
use kafka_playground::search::schedule::Found;
use kafka_playground::search::traffic::{has_stream, senders};
use kafka_playground::sim::{EPOCH, Micros};
use kafka_playground::text::Lang;
use kafka_playground::text::odds::{chart, decided_here, decided_now, result, run_name};
use kafka_playground::world::World;
use kafka_playground::world::command::Promise;
use std::collections::BTreeSet;
use std::rc::Rc;
use view::{Answer, OddsView, OpenedView, Panel};
use yew::{Html, html};

const RUNS: usize = 1_000;
/// The first producer's default send rate, which is high enough for a loss to occur.
const RATE: u32 = 10;
/// The height of the chart above the timeline, as a multiple of a small chart's height.
const ROWS: usize = 3;

pub(crate) struct OddsState {
    plan: Plan,
    /// Why the plan can't be simulated, in English and Korean.
    refused: Option<[String; 2]>,
    worker: Option<Worker>,
    begun: Option<Begun>,
    view: Rc<OddsView>,
}

impl Default for OddsState {
    fn default() -> OddsState {
        let plan = Plan { rate: Some(RATE), ..Plan::RESTART };
        OddsState { plan, refused: None, worker: None, begun: None, view: Rc::default() }
    }
}

/// An odds calculation that is running, stopped or finished.
struct Begun {
    /// The instant from which the runs differ. `commands` is the number of commands applied by then.
    at: Rc<str>,
    commands: usize,
    /// The names of the producers that send in the runs.
    senders: Rc<str>,
    counts: Rc<Vec<Count>>,
    goes_on: bool,
    has_broken_off: bool,
    pace: Pace,
    /// The index of the setting for which the user last requested a run.
    of: usize,
    opened: Option<Opened>,
}

/// A sampled run that the user has opened.
struct Opened {
    of: usize,
    outcome: Outcome,
    run: FoundRun,
    lang: Lang,
    /// The instant from which the loss of the record was unavoidable, once that is known.
    decided: Option<Micros>,
    id: RunId,
}

impl OddsState {
    pub(crate) fn act(&mut self, act: &Odds, screen: &mut Screen) {
        match act {
            Odds::Ask(event) => {
                self.plan.event = event.clone();
                (self.begun, self.worker, self.refused) = (None, None, None);
                screen.open(RailPage::Odds);
            }
            Odds::Choose(plan) => (self.plan, self.refused) = (plan.clone(), None),
            Odds::Begin if self.begun.is_none() => self.begin(screen),
            Odds::Begin => {}
            Odds::Stop => {
                self.wish(Wish::Stop);
                if let Some(begun) = &mut self.begun {
                    begun.goes_on = false;
                    screen.say(begun.result(screen.ui.lang));
                }
            }
            Odds::GoOn => {
                self.wish(Wish::GoOn);
                self.begun.iter_mut().for_each(|begun| (begun.goes_on, begun.pace) = (true, Pace::default()));
            }
            Odds::AskAgain => (self.begun, self.worker) = (None, None),
            Odds::News(news) => self.hear(news.as_deref(), screen),
            Odds::Open(of, loses) => {
                self.begun.iter_mut().for_each(|begun| begun.of = *of);
                self.wish(Wish::OpenRun { of: *of, loses: *loses });
            }
            Odds::At(at) => {
                let Some(opened) = self.begun.as_mut().and_then(|begun| begun.opened.as_mut()) else { return };
                if !opened.is_shown(screen) {
                    opened.show(screen);
                }
                screen.run.session.borrow_mut().player.playing = false;
                screen.run.time(Time::At(*at));
            }
        }
    }

    fn wish(&self, wish: Wish) {
        self.worker.iter().for_each(|worker| worker.tell(&wish));
    }

    fn begin(&mut self, screen: &mut Screen) {
        screen.pause_for_panel();
        let lab = &screen.run.session.borrow().player.lab;
        let task = Task::Odds { scenario: lab.scenario_so_far(), plan: self.plan.clone(), runs: RUNS };
        self.worker = Worker::start(&task, screen.ui.on.reform(|news: Option<News>| Act::Odds(Odds::News(news.map(Rc::new)))));
        self.refused = None;
        self.begun = Some(Begun {
            at: clock_at(lab.now()),
            commands: lab.applied(),
            senders: names(lab.world()),
            counts: Rc::default(),
            goes_on: self.worker.is_some(),
            has_broken_off: self.worker.is_none(),
            pace: Pace::default(),
            of: 0,
            opened: None,
        });
    }

    /// Handles a message from the worker. `None` means that the worker failed.
    fn hear(&mut self, news: Option<&News>, screen: &mut Screen) {
        let Some(begun) = &mut self.begun else { return };
        match news {
            Some(News::Counted { counts, goes_on }) => {
                begun.counts = Rc::new(counts.clone());
                begun.pace.hear(0, counts.iter().map(|count| count.runs as u64).sum(), (RUNS * counts.len()) as u64);
                if !goes_on {
                    begun.goes_on = false;
                    screen.say(begun.result(screen.ui.lang));
                }
            }
            Some(News::Opened(outcome)) => begun.open(&self.plan.event, outcome, screen),
            Some(News::Decided(at)) => begun.opened.iter_mut().for_each(|opened| opened.decided = *at),
            Some(News::Refused(why)) => (self.refused, self.begun, self.worker) = (Some(why.clone()), None, None),
            Some(_) => {}
            None => {
                (begun.has_broken_off, begun.goes_on) = (true, false);
                self.worker = None;
            }
        }
    }

    pub(crate) fn refresh(&mut self, screen: &mut Screen) {
        let lang = screen.ui.lang;
        if let Some(begun) = &mut self.begun {
            begun.refresh(&self.plan.event, screen);
        }
        if screen.open.page != RailPage::Odds {
            return;
        }
        let view = {
            let world = screen.run.session.borrow();
            let world = world.player.lab.world();
            let racks: BTreeSet<&str> = world.brokers.values().filter_map(|broker| broker.rack.as_deref()).collect();
            let racks = racks.into_iter().map(|rack| Event::RackOutage(rack.to_owned()));
            let has_stream = has_stream(world);
            if self.begun.is_none() && !has_stream {
                self.plan.rate.get_or_insert(RATE);
            }
            OddsView {
                has_stream,
                plan: self.plan.clone(),
                events: [Event::RollingRestart].into_iter().chain(racks).collect(),
                senders: names(world),
                refused: self.refused.as_ref().map(|why| lang.of(why).to_owned().into()),
                answer: self.begun.as_ref().map(Begun::answer),
            }
        };
        set_if_changed(&mut self.view, view);
    }

    /// Renders the panel.
    pub(crate) fn view(&self, ui: &Ui) -> Html {
        html! { <Panel {ui} view={&self.view} /> }
    }
}

impl Begun {
    /// A text summary of the results for each setting.
    fn result(&self, lang: Lang) -> String {
        let told = self.counts.iter().map(|count| {
            let result = result(lang, [count.lost_at.len(), count.runs]);
            if count.setting.is_empty() { result } else { format!("{}: {result}", count.setting) }
        });
        told.collect::<Vec<_>>().join(". ")
    }

    fn open(&mut self, event: &Event, outcome: &Outcome, screen: &mut Screen) {
        let lang = screen.ui.lang;
        let Some(run) = FoundRun::of_odds(lang, event, outcome, self.commands) else { return };
        let id = screen.run.session.borrow().runs.present();
        let mut opened = Opened { of: self.of, outcome: outcome.clone(), run, lang, decided: None, id };
        opened.show(screen);
        self.opened = Some(opened);
    }

    /// Updates the overlays of the opened run, including the chart above its timeline that shows when the other runs lost records.
    fn refresh(&mut self, event: &Event, screen: &mut Screen) {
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
            let (headline, because) = decided_now(lang);
            screen.run.narration.say(headline, because);
            // The rail already shows the explanation.
            screen.run.narration.why = None;
        }
        // A phone has no room for the chart.
        if let Some(count) = self.counts.get(opened.of).filter(|_| screen.run.scene.layout.fold != Fold::Narrow) {
            let mark = opened.decided.map(|at| (at + EPOCH, decided_here(lang)));
            screen.run.overlay.odds = Some(over_time(lang, count, &screen.run.timeline.axes.axis, [now, end], mark));
        }
    }

    fn answer(&self) -> Answer {
        let opened = self.opened.as_ref().map(|opened| OpenedView {
            steps: opened.run.view.steps.clone(),
            loses: opened.outcome.lost_at.is_some(),
            decided: opened.decided,
        });
        Answer {
            at: self.at.clone(),
            senders: self.senders.clone(),
            counts: self.counts.clone(),
            goes_on: self.goes_on,
            has_broken_off: self.has_broken_off,
            left: self.pace.left,
            opened,
        }
    }
}

impl Opened {
    /// Whether this run is displayed.
    fn is_shown(&self, screen: &Screen) -> bool {
        self.id == screen.run.session.borrow().runs.present()
    }

    fn show(&mut self, screen: &mut Screen) {
        show(&self.run.player, &self.run.name, screen);
        self.id = screen.run.session.borrow().runs.present();
    }
}

impl FoundRun {
    fn of_odds(lang: Lang, event: &Event, outcome: &Outcome, first: usize) -> Option<FoundRun> {
        let found = Found { kinds: Vec::new(), steps: Vec::new(), scenario: outcome.scenario.clone() };
        let name = run_name(lang, event, outcome.number);
        FoundRun::new(lang, &found, &Promise::NothingLost, first).map(|run| FoundRun { name, ..run })
    }
}

/// The names of the producers that send in the runs, separated by commas.
fn names(world: &World) -> Rc<str> {
    senders(world, None).into_iter().map(|(producer, _)| producer).collect::<Vec<_>>().join(", ").into()
}

/// Charts the cumulative number of runs that lost a record, up to the end of the displayed run.
fn over_time(lang: Lang, count: &Count, axis: &Axis, [now, end]: [Micros; 2], mark: Option<(Micros, String)>) -> ChartView {
    let mut points: Vec<(X, i64)> = Vec::new();
    for (lost, at) in (1..).zip(count.lost_at.iter().take_while(|at| **at + EPOCH <= end)) {
        let x = axis.x(at + EPOCH);
        points.pop_if(|(before, _)| *before == x);
        points.push((x, lost));
    }
    ChartView {
        name: chart(lang, &count.setting, count.runs).into(),
        is_meter: false,
        is_trouble: true,
        rows: ROWS,
        points,
        now: count.lost_at.iter().take_while(|at| **at + EPOCH <= now).count() as i64,
        mark: mark.map(|(at, words)| (axis.x(at), words.into())),
    }
}
