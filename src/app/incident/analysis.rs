//! An incident with its report, its events, and a time axis that collapses idle periods.

use crate::app::timeline::read::TimelineView;
use kafka_playground::incident::Incident;
use kafka_playground::incident::events::{IncidentEvent, events};
use kafka_playground::incident::replica::{ClusterHealth, health_history};
use kafka_playground::incident::report::IncidentReport;
use kafka_playground::scene::timeline::{TIMELINE_WIDTH, TimeAxis};
use kafka_playground::text::Lang;
use kafka_playground::text::incident::{self as text, IncidentSection};
use std::cell::{OnceCell, RefCell};
use std::rc::Rc;

/// The width of a collapsed idle period in timeline units, regardless of its duration. All idle periods together take at most 2/7 of the
/// timeline.
const GAP_WIDTH: u32 = 500;

pub(super) struct Analysis {
    pub(super) incident: Rc<Incident>,
    pub(super) report: Rc<IncidentReport>,
    pub(super) events: Rc<Vec<IncidentEvent>>,
    /// Whether the axis is linear in real time, with no collapsed gaps.
    pub(super) is_linear: bool,
    pub(super) axis: TimeAxis,
    /// Collapsed idle periods: start x, end x, and duration in milliseconds.
    pub(super) gaps: Vec<(u32, u32, i64)>,
    /// The cluster's health after each metadata batch, paired with the number of metadata changes up to that batch.
    health_history: Rc<Vec<(usize, ClusterHealth)>>,
    /// The report in each language.
    sections: [OnceCell<Rc<Vec<IncidentSection>>>; 2],
    timeline: RefCell<Option<(Lang, Rc<TimelineView>)>>,
}

/// An `Analysis` wrapped for use as a Yew property. Comparing by pointer is enough, because the same log is never read twice.
#[derive(Clone)]
pub(super) struct SharedAnalysis(pub(super) Rc<Analysis>);

impl PartialEq for SharedAnalysis {
    fn eq(&self, other: &SharedAnalysis) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
    }
}

/// Converts milliseconds to microseconds, the unit of the axis.
fn us(ms: i64) -> i64 {
    ms * 1_000
}

impl Analysis {
    pub(super) fn new(incident: Incident) -> Analysis {
        let report = Rc::new(IncidentReport::new(&incident));
        let events = Rc::new(events(&incident));
        let (axis, gaps) = collapsed_axis(&incident, &events);
        let standings = Rc::new(health_history(&incident));
        Analysis {
            incident: Rc::new(incident),
            report,
            events,
            is_linear: false,
            axis,
            gaps,
            health_history: standings,
            sections: Default::default(),
            timeline: RefCell::default(),
        }
    }

    /// Returns a copy with either a linear axis or one that collapses idle periods.
    pub(super) fn with_axis(&self, is_even: bool) -> Analysis {
        let (axis, gaps) = if is_even {
            let (from, to) = self.incident.times;
            (TimeAxis::new(vec![(us(from), 0), (us(to.max(from + 1)), TIMELINE_WIDTH)]), Vec::new())
        } else {
            collapsed_axis(&self.incident, &self.events)
        };
        let (incident, report, events) = (self.incident.clone(), self.report.clone(), self.events.clone());
        Analysis {
            incident,
            report,
            events,
            is_linear: is_even,
            axis,
            gaps,
            health_history: self.health_history.clone(),
            sections: Default::default(),
            timeline: RefCell::default(),
        }
    }

    pub(super) fn x_at_time(&self, time: i64) -> u32 {
        self.axis.x_at(us(time))
    }

    /// The x position on the timeline after the first `after` metadata changes.
    pub(super) fn x_after(&self, after: usize) -> u32 {
        let last = after.checked_sub(1).and_then(|last| self.incident.moments.get(last));
        self.x_at_time(last.map_or(self.incident.times.0, |moment| moment.time))
    }

    /// The number of metadata changes up to position `x` on the timeline.
    pub(super) fn change_count_at_x(&self, x: u32) -> usize {
        self.incident.change_count_at_time(self.axis.time_at(x).div_euclid(1_000)).max(self.incident.initial_moments)
    }

    /// The timestamp at the playhead, in milliseconds.
    pub(super) fn playhead_time_ms(&self, after: usize, head: u32) -> i64 {
        let last = after.checked_sub(1).and_then(|last| self.incident.moments.get(last)).map(|moment| moment.time);
        self.axis.time_at(head).div_euclid(1_000).max(last.unwrap_or(self.incident.times.0))
    }

    /// Whether the log contains a broker failure that a simulation can repeat.
    pub(super) fn has_repeatable_failure(&self) -> bool {
        !self.report.absences_leading_up_to(self.report.worst_partition().map(|(_, time)| time)).is_empty()
            && !self.incident.topics.is_empty()
    }

    /// The report's text in `lang`, cached.
    pub(super) fn sections(&self, lang: Lang) -> Rc<Vec<IncidentSection>> {
        self.sections[lang as usize].get_or_init(|| Rc::new(text::report_sections(lang, &self.incident, &self.report))).clone()
    }

    /// The timeline for a track that is `track` CSS pixels wide, cached.
    pub(super) fn timeline(&self, lang: Lang, track: u32) -> Rc<TimelineView> {
        let mut kept = self.timeline.borrow_mut();
        match &*kept {
            Some((of, view)) if *of == lang && view.width_px == track => view.clone(),
            _ => kept.insert((lang, Rc::new(super::dock::timeline_view(lang, self, track)))).1.clone(),
        }
    }

    pub(super) fn health_after(&self, after: usize) -> ClusterHealth {
        let known = self.health_history.partition_point(|(moments, _)| *moments <= after);
        known.checked_sub(1).and_then(|known| self.health_history.get(known)).map(|(_, standing)| *standing).unwrap_or_default()
    }

    /// The number of metadata changes up to the incident's worst point, which is when the most partitions were leaderless. If no partition
    /// lost its leader, the first problem of any other kind is used.
    pub(super) fn change_count_at_worst_point(&self) -> usize {
        let outages = &self.report.offline;
        let without_leader = |time: i64| -> usize {
            let now = outages.iter().filter(|outage| outage.span.from <= time && time < outage.span.to);
            now.map(|outage| outage.partitions.len()).sum()
        };
        let began =
            |began: Option<usize>| began.map_or(self.incident.initial_moments, |moment| self.incident.changes_in_same_batch(moment).end);
        let worst = outages.iter().take(1_000).max_by_key(|outage| (without_leader(outage.span.from), -outage.span.from));
        let first =
            self.report.under_min_isr.first().map(|outage| outage.span).or(self.report.absences.first().map(|absence| absence.span));
        worst.map(|outage| outage.span).or(first).map_or(self.incident.moments.len(), |span| began(span.began))
    }
}

/// Builds a time axis on which every event has the same width and every idle period has the same width. Also returns the idle periods.
fn collapsed_axis(incident: &Incident, events: &[IncidentEvent]) -> (TimeAxis, Vec<(u32, u32, i64)>) {
    let (from, to) = incident.times;
    let leads = events.first().is_some_and(|event| event.times.0 > from);
    let count = events.len() as u64;
    let silences = count + u64::from(leads);
    let width = u64::from(TIMELINE_WIDTH);
    let gap = u64::from(GAP_WIDTH).min(width * 2 / 7 / silences.max(1));
    let event = (width - gap * silences) / count.max(1);
    let (mut knots, mut gaps, mut x, mut last) = (vec![(us(from), 0)], Vec::new(), 0, from);
    for analysis in events {
        if analysis.times.0 > last {
            gaps.push((x as u32, (x + gap) as u32, analysis.times.0 - last));
            x += gap;
        }
        knots.push((us(analysis.times.0), x as u32));
        x += event;
        // An event of zero duration also gets a width. The playhead is placed at its start.
        knots.push((us(analysis.times.1) + 1, x as u32));
        last = analysis.times.1;
    }
    if to > last && x < width {
        gaps.push((x as u32, TIMELINE_WIDTH, to - last));
    }
    knots.push((us(to).max(us(last) + 2), TIMELINE_WIDTH));
    (TimeAxis::new(knots), gaps)
}
