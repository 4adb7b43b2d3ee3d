//! A log with all that is told of it, on the timeline's folded axis.

use crate::app::timeline::read::TimelineView;
use kafka_playground::incident::Incident;
use kafka_playground::incident::events::{Event, events};
use kafka_playground::incident::replica::{ClusterHealth, standings};
use kafka_playground::incident::report::Report;
use kafka_playground::scene::timeline::{Axis, WIDTH};
use kafka_playground::text::Lang;
use kafka_playground::text::incident::{self as text, Section};
use std::cell::{OnceCell, RefCell};
use std::rc::Rc;

/// A silence takes this much of the timeline's width, whatever its length; all of them together take at most two sevenths.
const GAP: u32 = 500;

pub(super) struct Analysis {
    pub(super) incident: Rc<Incident>,
    pub(super) report: Rc<Report>,
    pub(super) events: Rc<Vec<Event>>,
    /// Whether the axis shows real time.
    pub(super) is_even: bool,
    pub(super) axis: Axis,
    /// Folded silences: from, to, and their length in milliseconds.
    pub(super) gaps: Vec<(u32, u32, i64)>,
    /// How the cluster stood after each batch.
    standings: Rc<Vec<(usize, ClusterHealth)>>,
    /// The report in each language.
    sections: [OnceCell<Rc<Vec<Section>>>; 2],
    timeline: RefCell<Option<(Lang, Rc<TimelineView>)>>,
}

/// For the values of components: the same log is never read twice, so it is compared by its place.
#[derive(Clone)]
pub(super) struct Shared(pub(super) Rc<Analysis>);

impl PartialEq for Shared {
    fn eq(&self, other: &Shared) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
    }
}

/// The axis counts in microseconds.
fn us(ms: i64) -> i64 {
    ms * 1_000
}

impl Analysis {
    pub(super) fn new(incident: Incident) -> Analysis {
        let report = Rc::new(Report::new(&incident));
        let events = Rc::new(events(&incident));
        let (axis, gaps) = folded(&incident, &events);
        let standings = Rc::new(standings(&incident));
        Analysis {
            incident: Rc::new(incident),
            report,
            events,
            is_even: false,
            axis,
            gaps,
            standings,
            sections: Default::default(),
            timeline: RefCell::default(),
        }
    }

    /// The same with real time, or with silence folded.
    pub(super) fn on_axis(&self, is_even: bool) -> Analysis {
        let (axis, gaps) = if is_even {
            let (from, to) = self.incident.times;
            (Axis::new(vec![(us(from), 0), (us(to.max(from + 1)), WIDTH)]), Vec::new())
        } else {
            folded(&self.incident, &self.events)
        };
        let (incident, report, events) = (self.incident.clone(), self.report.clone(), self.events.clone());
        Analysis {
            incident,
            report,
            events,
            is_even,
            axis,
            gaps,
            standings: self.standings.clone(),
            sections: Default::default(),
            timeline: RefCell::default(),
        }
    }

    pub(super) fn x(&self, time: i64) -> u32 {
        self.axis.x(us(time))
    }

    /// Where the instant stands at which so many moments have passed.
    pub(super) fn x_after(&self, after: usize) -> u32 {
        let last = after.checked_sub(1).and_then(|last| self.incident.moments.get(last));
        self.x(last.map_or(self.incident.times.0, |moment| moment.time))
    }

    /// How many moments have passed at a point of the timeline.
    pub(super) fn after_x(&self, x: u32) -> usize {
        self.incident.at_time(self.axis.at(x).div_euclid(1_000)).max(self.incident.given)
    }

    /// The time at the playhead.
    pub(super) fn time(&self, after: usize, head: u32) -> i64 {
        let last = after.checked_sub(1).and_then(|last| self.incident.moments.get(last)).map(|moment| moment.time);
        self.axis.at(head).div_euclid(1_000).max(last.unwrap_or(self.incident.times.0))
    }

    /// Whether a broker failed that can fail again in a simulation.
    pub(super) fn can_try_again(&self) -> bool {
        !self.report.failures(self.report.worst().map(|(_, time)| time)).is_empty() && !self.incident.topics.is_empty()
    }

    /// The report in words.
    pub(super) fn sections(&self, lang: Lang) -> Rc<Vec<Section>> {
        self.sections[lang as usize].get_or_init(|| Rc::new(text::sections(lang, &self.incident, &self.report))).clone()
    }

    /// The timeline on so many CSS pixels.
    pub(super) fn timeline(&self, lang: Lang, track: u32) -> Rc<TimelineView> {
        let mut kept = self.timeline.borrow_mut();
        match &*kept {
            Some((of, view)) if *of == lang && view.track == track => view.clone(),
            _ => kept.insert((lang, Rc::new(super::dock::read(lang, self, track)))).1.clone(),
        }
    }

    pub(super) fn standing(&self, after: usize) -> ClusterHealth {
        let known = self.standings.partition_point(|(moments, _)| *moments <= after);
        known.checked_sub(1).and_then(|known| self.standings.get(known)).map(|(_, standing)| *standing).unwrap_or_default()
    }

    /// The end of the event after which most partitions had no leader, or else of the first trouble.
    pub(super) fn worst(&self) -> usize {
        let outages = &self.report.offline;
        let without_leader = |time: i64| -> usize {
            let now = outages.iter().filter(|outage| outage.span.from <= time && time < outage.span.to);
            now.map(|outage| outage.partitions.len()).sum()
        };
        let began = |began: Option<usize>| began.map_or(self.incident.given, |moment| self.incident.batch(moment).end);
        let worst = outages.iter().take(1_000).max_by_key(|outage| (without_leader(outage.span.from), -outage.span.from));
        let first = self.report.short.first().map(|outage| outage.span).or(self.report.absences.first().map(|absence| absence.span));
        worst.map(|outage| outage.span).or(first).map_or(self.incident.moments.len(), |span| began(span.began))
    }
}

/// Every event is equally wide, and so is every silence.
fn folded(incident: &Incident, events: &[Event]) -> (Axis, Vec<(u32, u32, i64)>) {
    let (from, to) = incident.times;
    let leads = events.first().is_some_and(|event| event.times.0 > from);
    let count = events.len() as u64;
    let silences = count + u64::from(leads);
    let width = u64::from(WIDTH);
    let gap = u64::from(GAP).min(width * 2 / 7 / silences.max(1));
    let event = (width - gap * silences) / count.max(1);
    let (mut knots, mut gaps, mut x, mut last) = (vec![(us(from), 0)], Vec::new(), 0, from);
    for analysis in events {
        if analysis.times.0 > last {
            gaps.push((x as u32, (x + gap) as u32, analysis.times.0 - last));
            x += gap;
        }
        knots.push((us(analysis.times.0), x as u32));
        x += event;
        // An instant has a width too; the playhead stands at its beginning.
        knots.push((us(analysis.times.1) + 1, x as u32));
        last = analysis.times.1;
    }
    if to > last && x < width {
        gaps.push((x as u32, WIDTH, to - last));
    }
    knots.push((us(to).max(us(last) + 2), WIDTH));
    (Axis::new(knots), gaps)
}
