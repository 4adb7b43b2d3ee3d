//! The incident view: reads a real cluster's metadata log in chunks and replays it on a read-only scene and timeline.

mod analysis;
mod dock;
mod drop;
pub(crate) mod log_files;
mod report;
mod scene;

use crate::app::act::{Act, Incident, MainView, RailPage, Time};
use crate::app::browser::{files, window_width};
use crate::app::screen::Screen;
use crate::app::session::runs::Source;
use crate::app::ui::notice::Notice;
use crate::app::ui::{Ui, focus_first};
use analysis::Analysis;
use kafka_playground::incident::report::Id;
use kafka_playground::incident::simulate::{self, Simulation};
use kafka_playground::incident::{File, Reader};
use kafka_playground::scene::timeline::WIDTH;
use kafka_playground::scene::view::Health;
use kafka_playground::text::{Lang, Word, incident as text};
use std::rc::Rc;
use yew::{Callback, Html, classes, html};

/// Small enough to keep 60 frames per second on a slow machine.
const BYTES: usize = 1_000_000;
/// The window width from which the report is beside the scene. In narrower windows, focusing the report would scroll the scene out of view.
const WIDE: f64 = 900.0;
/// Playback time per event, in real microseconds.
const PACE: i64 = 1_600_000;

/// Sample logs of real clusters, for users who have no log of their own. `cargo xtask` copies them into the site.
const SAMPLES: [&str; 3] = ["lost-orders", "rolling-restart", "controllers-fail"];

/// The panel that the rail shows for an incident.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Panel {
    #[default]
    Report,
    Why(Id),
}

/// A loaded incident and its playback state.
struct Shown {
    name: Rc<str>,
    analysis: Rc<Analysis>,
    /// The analysis with the original names, kept while anonymized names are shown.
    own: Option<Rc<Analysis>>,
    /// The number of moments before the playhead. `head` is the playhead's x position on the timeline.
    after: usize,
    head: u32,
    is_playing: bool,
    /// Elapsed real time, scaled by `WIDTH`, that was too short to move the playhead. It carries over to the next frame.
    rest: i64,
    /// The report line that the user selected last, as section index and line index.
    line: Option<(usize, usize)>,
    panel: Panel,
}

#[derive(Default)]
pub(crate) struct IncidentState {
    reading: Option<(Rc<str>, Reader)>,
    shown: Option<Shown>,
    refused: Option<Rc<str>>,
    /// True until the report has been rendered for the first time.
    is_new: bool,
}

impl IncidentState {
    /// Handles an action, or returns it if the surrounding page should handle it. Actions on the cluster are ignored, because an incident
    /// is read-only.
    pub(crate) fn takes(&mut self, act: Act) -> Option<Act> {
        match act {
            Act::Time(time) => self.time(time),
            Act::Open(RailPage::None) | Act::Select(None) if self.reading.is_some() => self.reading = None,
            Act::Open(RailPage::None) | Act::Select(None) if self.is_asking() => {
                self.shown.iter_mut().for_each(|shown| shown.act(&Incident::Report));
            }
            Act::Do(_) | Act::Routine(_) | Act::Line(_) | Act::Send(_) | Act::Power(_) | Act::Link(..) | Act::Configure { .. } => {}
            Act::Undo
            | Act::StartOver
            | Act::Select(Some(_))
            | Act::Metrics
            | Act::Open(RailPage::WhatIf | RailPage::Alternatives | RailPage::Search | RailPage::Odds | RailPage::Counted(_)) => {}
            act => return Some(act),
        }
        None
    }

    fn is_asking(&self) -> bool {
        self.shown.as_ref().is_some_and(|shown| shown.panel != Panel::Report)
    }

    pub(crate) fn act(&mut self, act: &Incident, screen: &mut Screen) {
        let lang = screen.ui.lang;
        match act {
            Incident::Read(name, files) => {
                screen.open.main = MainView::Incident;
                screen.open.page(RailPage::None);
                self.read(lang, name, files.to_vec());
            }
            Incident::Unavailable => self.refused = Some(Word::QuestionUnavailable.of(lang).into()),
            Incident::Leave => *self = IncidentState::default(),
            Incident::Copy => self.copy(&screen.ui),
            Incident::GoOn => show(self.go_on(), screen),
            Incident::TryAgain => show(self.try_again(), screen),
            act => {
                if let Some(shown) = &mut self.shown {
                    shown.act(act);
                }
            }
        }
    }

    fn read(&mut self, lang: Lang, name: &str, files: Vec<File>) {
        *self = IncidentState::default();
        // Every metadata log's folder has this name, so it doesn't identify the incident.
        let name = if name.starts_with("__cluster_metadata") { Word::YourIncident.of(lang) } else { name };
        match Reader::new(files) {
            Ok(reader) => self.reading = Some((name.into(), reader)),
            Err(refused) => self.refused = Some(text::refused(lang, &refused).into()),
        }
    }

    /// Reads the next chunk of the log, or advances playback. Returns true if the page must render and request another frame.
    pub(crate) fn frame(&mut self, lang: Lang, real: i64) -> bool {
        if let Some((_, reader)) = &mut self.reading {
            if reader.advance(BYTES) {
                return true;
            }
            let Some((name, reader)) = self.reading.take() else { return true };
            match reader.finish() {
                Ok(incident) => {
                    self.shown = Some(Shown::new(name, Analysis::new(incident)));
                    self.is_new = true;
                }
                Err(refused) => self.refused = Some(text::refused(lang, &refused).into()),
            }
            return true;
        }
        // The report is now rendered. Focus it so that the arrow keys navigate its lines.
        if std::mem::take(&mut self.is_new) && window_width() >= WIDE {
            focus_first(".incident-report li button");
        }
        self.shown.as_mut().is_some_and(|shown| shown.play(real))
    }

    fn time(&mut self, time: Time) {
        if let Some(shown) = &mut self.shown {
            shown.time(time);
        }
    }

    /// Builds a simulation that continues from the playhead.
    fn go_on(&self) -> Option<Simulation> {
        let shown = self.shown.as_ref()?;
        let first = match shown.panel {
            Panel::Why((topic, _)) => Some(topic),
            Panel::Report => None,
        };
        let simulation = simulate::simulation(&shown.analysis.incident, shown.after, first)?;
        Some(Simulation { time: shown.analysis.time(shown.after, shown.head), ..simulation })
    }

    /// Builds a simulation that starts before the first failure.
    fn try_again(&self) -> Option<Simulation> {
        let analysis = &self.shown.as_ref()?.analysis;
        simulate::outage(&analysis.incident, &analysis.report)
    }

    /// Copies the report to the clipboard as Markdown.
    fn copy(&self, ui: &Ui) {
        let Some(shown) = &self.shown else { return };
        let (copied, on) = (ui.say(Word::CopiedText), ui.on.clone());
        let say = move |is_copied| {
            if is_copied {
                on.emit(Act::Say(copied))
            }
        };
        files::copy(&text::markdown(ui.lang, &shown.analysis.incident, &shown.analysis.report), Callback::from(say));
    }

    pub(crate) fn name(&self) -> Option<Rc<str>> {
        self.shown.as_ref().map(|shown| shown.name.clone())
    }

    /// The health counters for the top bar.
    pub(crate) fn health(&self) -> Health {
        let Some(shown) = &self.shown else { return Health::default() };
        let standing = shown.analysis.standing(shown.after);
        Health {
            under_replicated: standing.under_replicated,
            offline: standing.without_leader,
            under_min_isr: standing.under_min_isr,
            lost_after_ack: 0,
        }
    }

    pub(crate) fn stage(&self, ui: &Ui) -> Html {
        match &self.shown {
            Some(shown) => scene::view(ui, shown, window_width()),
            None => drop::view(ui, self.reading.as_ref(), self.refused.as_deref()),
        }
    }

    /// Renders the rail: `page` if the user opened one from the top bar, otherwise the report or the why panel.
    pub(crate) fn rail(&self, ui: &Ui, page: Option<Html>) -> Html {
        // Where the rail is a sheet, general pages overlay the view, while the report stays inline.
        let class = classes!("rail", "is-open", "incident-rail", page.is_some().then_some("is-about-page"));
        let content = page.or_else(|| self.shown.as_ref().map(|shown| report::view(ui, shown)));
        content.map_or_else(Html::default, |content| {
            html! { <aside {class} aria-label={ui.say(Word::Details)}>{ content }</aside> }
        })
    }

    pub(crate) fn dock(&self, ui: &Ui) -> Html {
        self.shown.as_ref().map_or_else(Html::default, |shown| dock::view(ui, shown, window_width()))
    }
}

/// Starts a simulation of the incident's cluster, paused so that the user can read the notice first.
fn show(simulation: Option<Simulation>, screen: &mut Screen) {
    let Some(simulation) = simulation else { return };
    // A scenario derived from a log should be valid. If it isn't, nothing changes.
    if screen.start(&simulation.scenario, Source::Incident { time: simulation.time }).is_ok() {
        screen.run.session.borrow_mut().player.playing = false;
        screen.notice = Some(Notice::Simulated(simulation));
    }
}

impl Shown {
    fn new(name: Rc<str>, analysis: Analysis) -> Shown {
        // The report opens at the instant when most partitions had no leader.
        let after = analysis.worst();
        let head = analysis.x_after(after);
        Shown { name, analysis: Rc::new(analysis), own: None, after, head, is_playing: false, rest: 0, line: None, panel: Panel::Report }
    }

    fn go(&mut self, after: usize) {
        self.after = after.clamp(self.analysis.incident.given.min(1), self.analysis.incident.moments.len());
        self.head = self.analysis.x_after(self.after);
    }

    fn act(&mut self, act: &Incident) {
        match act {
            Incident::Line(section, line) => {
                let sections = self.analysis.sections(Lang::En);
                let Some(found) = sections.get(*section).and_then(|section| section.lines.get(*line)) else { return };
                self.line = Some((*section, *line));
                self.is_playing = false;
                self.go(found.after);
            }
            Incident::Event(number) => {
                if let Some(to) = self.analysis.events.get(*number).map(|event| event.to) {
                    self.is_playing = false;
                    self.go(to);
                }
            }
            Incident::Moment(moment) => self.go(self.analysis.incident.batch(*moment).end),
            Incident::Ask(id) => self.panel = Panel::Why(*id),
            Incident::Why => {
                if let Some(id) = self.troubled().first() {
                    self.panel = Panel::Why(*id);
                }
            }
            Incident::Report => {
                self.panel = Panel::Report;
                focus_first(".incident-report .is-followed, .incident-report li button");
            }
            Incident::Neutral(true) if self.own.is_none() => {
                let neutral = Analysis::new((*self.analysis.incident).clone().neutral());
                self.own = Some(std::mem::replace(&mut self.analysis, Rc::new(neutral)));
            }
            Incident::Neutral(false) => {
                if let Some(own) = self.own.take() {
                    self.analysis = own;
                }
            }
            _ => {}
        }
    }

    /// The partitions of the selected report line, or else those of the first line that has partitions.
    fn troubled(&self) -> Vec<Id> {
        let sections = self.analysis.sections(Lang::En);
        let followed = self.line.and_then(|(section, line)| sections.get(section)?.lines.get(line));
        let mut lines = followed.into_iter().chain(sections.iter().flat_map(|section| &section.lines));
        lines.find(|line| !line.partitions.is_empty()).map(|line| line.partitions.clone()).unwrap_or_default()
    }

    fn time(&mut self, time: Time) {
        let analysis = self.analysis.clone();
        let events = &analysis.events;
        let incident = &analysis.incident;
        let to = match time {
            Time::Toggle => {
                self.is_playing = !self.is_playing;
                if self.is_playing && self.head >= self.analysis.x_after(incident.moments.len()) {
                    self.go(incident.given);
                }
                return;
            }
            Time::Scrub(x) => {
                self.head = x.min(WIDTH);
                self.after = self.analysis.after_x(self.head);
                return;
            }
            Time::Steps(count) if count < 0 => incident.batch(self.after.saturating_sub(1)).start,
            Time::Steps(_) => incident.batch(self.after).end,
            Time::PreviousMark => events.iter().rfind(|event| event.to < self.after).map_or(incident.given, |event| event.to),
            Time::NextMark => events.iter().find(|event| event.to > self.after).map_or(incident.moments.len(), |event| event.to),
            Time::First => incident.given,
            Time::Last => incident.moments.len(),
            Time::Director | Time::Fixed(_) => {
                let is_even = time != Time::Director;
                if self.analysis.is_even != is_even {
                    self.analysis = Rc::new(self.analysis.on_axis(is_even));
                    self.head = self.analysis.x_after(self.after);
                }
                return;
            }
            Time::At(_) | Time::Replay => return,
        };
        self.is_playing = false;
        self.go(to);
    }

    /// Advances the playhead by `real` microseconds of real time. Returns false if playback is paused.
    fn play(&mut self, real: i64) -> bool {
        if !self.is_playing {
            return false;
        }
        // Playback takes at most a minute, regardless of the number of events.
        let whole = (PACE * (self.analysis.events.len() as i64 + 1)).min(60_000_000);
        self.rest += real * i64::from(WIDTH);
        self.head = (self.head + u32::try_from(self.rest / whole).unwrap_or(0)).min(WIDTH);
        self.rest %= whole;
        self.after = self.analysis.after_x(self.head);
        self.is_playing = self.head < WIDTH;
        true
    }
}
