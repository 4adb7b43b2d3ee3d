//! Builds the timeline's view model from a run: its marks, intervals and labels. Labels that don't fit are left out.

use kafka_playground::scene::timeline::{self, PlacedMark, TIMELINE_WIDTH, TimelineLayout};
use kafka_playground::sim::EPOCH;
use kafka_playground::text::{Lang, Word, format_clock_short, format_duration_us, upcoming_fencing_label};
use std::rc::Rc;

/// A position on the timeline, in ten-thousandths of its width.
pub(crate) type X = u32;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MarkKind {
    /// A command issued by the user.
    UserCommand,
    Election,
    Fence,
    IsrShrinks,
    IsrGrows,
    /// A record was acknowledged.
    Acknowledged,
    /// A record is waiting for its acknowledgement.
    Pending,
    /// An acknowledged record was lost.
    Lost,
    /// An unclean leader election.
    Unclean,
    /// A broker rejoined the cluster.
    BrokerRejoined,
    /// A text label for an event, without a symbol.
    Title,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Mark {
    pub(crate) x: X,
    pub(crate) kind: MarkKind,
    /// The text beside the mark.
    pub(crate) label: Option<Rc<str>>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Interval {
    pub(crate) from: X,
    pub(crate) to: X,
    /// The text shown on the interval. Empty if the interval is too narrow for its text.
    pub(crate) label: Rc<str>,
}

/// A bar that shows a constant value over a time range. `share` is the value as a percentage of the maximum value.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ValueBar {
    pub(crate) from: X,
    pub(crate) to: X,
    pub(crate) share: u32,
    pub(crate) label: Rc<str>,
}

/// The timeline's view model.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct TimelineView {
    /// The timeline's width in CSS pixels.
    pub(crate) width_px: u32,
    /// Labels of the ruler.
    pub(crate) ticks: Vec<(X, Rc<str>)>,
    /// The idle periods that the axis compresses, each labelled with its duration.
    pub(crate) gaps: Vec<Interval>,
    /// Marks of all lanes.
    pub(crate) marks: Vec<Mark>,
    /// The periods in which a group was rebalancing.
    pub(crate) rebalances: Vec<Interval>,
    /// For each broker, the axis ranges during which it was down.
    pub(crate) broker_downtimes: Vec<Vec<(X, X)>>,
    /// The number of leaderless partitions over time, shown in the lowest lane. In a simulated run, that lane shows records instead.
    pub(crate) levels: Vec<ValueBar>,
    /// The position up to which the run has been simulated.
    pub(crate) simulated_until: X,
    /// The label that announces the next broker to be fenced, or `None` if no fencing is expected.
    pub(crate) next_event_label: Option<Rc<str>>,
    /// Whether to draw the vertical line that shows where "skip ahead" will jump to.
    pub(crate) shows_skip_target: bool,
}

/// Builds the view model. `width` is the timeline's width in CSS pixels, and `next` is the broker that will be fenced next.
pub(crate) fn build_timeline_view(lang: Lang, timeline: &TimelineLayout, width: u32, next: Option<i32>, skips: bool) -> TimelineView {
    let track = Track(width);
    let (marks, flags) = marks(timeline, &track);
    let next = next.map(|broker| {
        let is_free = flags.iter().all(|(_, end)| *end <= timeline.end);
        if is_free { upcoming_fencing_label(lang, broker).into() } else { Rc::default() }
    });
    TimelineView {
        width_px: width,
        ticks: ticks(timeline, &track),
        gaps: gaps(lang, timeline, &track, &flags),
        marks,
        rebalances: groups(lang, timeline, &track),
        broker_downtimes: timeline.brokers.iter().map(|(_, downs)| downs.iter().map(|down| down.x).collect()).collect(),
        levels: Vec::new(),
        simulated_until: timeline.end,
        next_event_label: next,
        shows_skip_target: skips,
    }
}

/// The timeline's width in CSS pixels.
struct Track(u32);

impl Track {
    /// Converts CSS pixels to axis units.
    fn pixels(&self, pixels: u32) -> X {
        pixels * TIMELINE_WIDTH / self.0
    }

    /// Estimates the width of `words` in axis units. `letter` is the width of one letter and `beside` is the padding, both in CSS pixels.
    fn text_width(&self, words: &str, letter: u32, beside: u32) -> X {
        // A syllable of Hangul is as wide as two Latin letters.
        let letters: u32 = words.chars().map(|c| if c.is_ascii() { 1 } else { 2 }).sum();
        self.pixels(letters * letter + beside)
    }
}

/// Returns the timeline's marks. Also returns, for each user command, the axis range that its flag and label cover.
fn marks(timeline: &TimelineLayout, track: &Track) -> (Vec<Mark>, Vec<(X, X)>) {
    let (mut marks, mut flags) = (Vec::<Mark>::new(), Vec::new());
    // `free_from` is the first free position in the cluster lane. `first` is the index of the first mark at the time `instant`.
    let (mut free_from, mut instant, mut first) = (0, EPOCH, 0);
    for (at, placed) in timeline.marks.iter().enumerate() {
        let kind = mark_kind(&placed.mark);
        let (mut x, mut label) = (placed.x, None);
        if let timeline::TimelineMark::Command { line, .. } = &placed.mark {
            let next = timeline.marks.iter().skip(at + 1).find(|other| matches!(other.mark, timeline::TimelineMark::Command { .. }));
            let words = first_two_words(line);
            let end = x + track.text_width(words, 7, 18);
            let is_free = next.is_none_or(|next| end <= next.x);
            label = is_free.then(|| words.into());
            flags.push((x, if is_free { end } else { x + track.pixels(12) }));
        } else if is_cluster_mark(placed) {
            // Merge simultaneous marks of the same kind. Place simultaneous marks of different kinds side by side.
            if instant != placed.at {
                (instant, first) = (placed.at, marks.len());
            }
            if marks.iter().skip(first).any(|mark| mark.kind == kind) {
                continue;
            }
            x = x.max(free_from);
            free_from = x + track.pixels(15);
        }
        marks.push(Mark { x, kind, label });
    }
    (marks, flags)
}

pub(super) fn mark_kind(mark: &timeline::TimelineMark) -> MarkKind {
    match mark {
        timeline::TimelineMark::Command { .. } => MarkKind::UserCommand,
        timeline::TimelineMark::Election => MarkKind::Election,
        timeline::TimelineMark::Fence => MarkKind::Fence,
        timeline::TimelineMark::Recovered => MarkKind::IsrGrows,
        timeline::TimelineMark::Degraded => MarkKind::IsrShrinks,
        timeline::TimelineMark::Record { lost: true, .. } | timeline::TimelineMark::Record { failed: true, .. } => MarkKind::Lost,
        timeline::TimelineMark::Record { acknowledged: true, .. } => MarkKind::Acknowledged,
        timeline::TimelineMark::Record { .. } => MarkKind::Pending,
    }
}

fn is_cluster_mark(placed: &PlacedMark) -> bool {
    !matches!(placed.mark, timeline::TimelineMark::Command { .. } | timeline::TimelineMark::Record { .. })
}

fn first_two_words(line: &str) -> &str {
    line.match_indices(' ').nth(1).map_or(line, |(end, _)| &line[..end])
}

fn gaps(lang: Lang, timeline: &TimelineLayout, track: &Track, flags: &[(X, X)]) -> Vec<Interval> {
    let gap = |gap: &timeline::TimelineSpan| {
        let (from, to) = gap.x;
        let words = format_duration_us(lang, gap.at.1 - gap.at.0);
        let (middle, half) = ((from + to) / 2, track.text_width(&words, 6, 8) / 2);
        let is_free = 2 * half <= to - from + track.pixels(8)
            && flags.iter().all(|(start, end)| *end < middle.saturating_sub(half) || *start > middle + half);
        Interval { from, to, label: if is_free { words.into() } else { Rc::default() } }
    };
    timeline.gaps.iter().map(gap).collect()
}

fn groups(lang: Lang, timeline: &TimelineLayout, track: &Track) -> Vec<Interval> {
    let group = |(name, interval): &(Rc<str>, timeline::TimelineSpan)| {
        let (from, to) = interval.x;
        let words = format!("{} {name}", Word::Group.of(lang));
        let end = to + track.text_width(&words, 6, 16);
        let is_free = !timeline.marks.iter().any(|mark| is_cluster_mark(mark) && mark.x + 60 > to && mark.x < end)
            && !timeline.rebalances.iter().any(|(_, other)| other.x.0 > to && other.x.0 < end);
        Interval { from, to, label: if is_free { words.into() } else { Rc::default() } }
    };
    timeline.rebalances.iter().map(group).collect()
}

fn ticks(timeline: &TimelineLayout, track: &Track) -> Vec<(X, Rc<str>)> {
    let mut ticks = Vec::new();
    let mut free_from = 0;
    for (x, at) in &timeline.ticks {
        let words: Rc<str> = format_clock_short(at - EPOCH).into();
        if *x >= free_from {
            free_from = x + track.text_width(&words, 6, 12);
            ticks.push((*x, words));
        }
    }
    ticks
}
