//! Turns a forecast into the playback plan for a button press: when each caption is shown, and how fast time runs.

use super::caption::{CaptionSubject, CaptionTrigger, FigureCaption};
use super::forecast::{Forecast, ForecastEvent};
use crate::lab::player::{PlaybackRate, REAL_TIME};
use crate::sim::{MILLISECOND, Micros, SECOND};

/// A record's caption appears at most this long before the record arrives. This is enough for the producer's `linger.ms` and for opening a
/// connection.
const LEAD_IN_DURATION: Micros = 50 * MILLISECOND;
/// How long a message is shown in flight, in real microseconds.
const FLIGHT_DURATION: Micros = 900_000;
/// The total real time for showing a caption's messages, if there are many. Each message still gets at least `MIN_FLIGHT_DURATION`.
const CAPTION_FLIGHTS_DURATION: Micros = 5 * SECOND;
const MIN_FLIGHT_DURATION: Micros = 350_000;
/// How long a short idle period takes on screen, in real microseconds. An idle period is short if it lasts at most [`LEAD_IN_DURATION`].
const SHORT_IDLE_DURATION: Micros = 150_000;
const LONG_IDLE_DURATION: Micros = SECOND;

/// A caption with the period of the run that it describes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct TimedCaption {
    pub(super) caption: FigureCaption,
    pub(super) from: Micros,
    /// The last instant that the caption describes. Playback waits there until the caption has been read.
    pub(super) until: Micros,
    kind: CaptionValidity,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CaptionValidity {
    /// The caption stays true until the next one.
    Lasting,
    /// The caption is true only while the state that it describes lasts.
    State,
    /// The caption describes a record in flight, which arrives at this instant.
    Travel(Micros),
}

/// What the figure shows during a period of time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Motion {
    Flights,
    /// The controller waits for a broker's heartbeat, or the producer for its timeout, in real time.
    Countdown,
    Idle,
}

/// A period with a constant playback speed. It starts where the previous one ends.
#[derive(Clone, Copy, Debug)]
pub(super) struct SpeedSegment {
    pub(super) until: Micros,
    pub(super) rate: PlaybackRate,
    pub(super) motion: Motion,
}

/// The captions and playback speeds that follow from one button press.
#[derive(Clone, Debug)]
pub(super) struct PlaybackPlan {
    /// The captions in order; never empty.
    pub(super) beats: Vec<TimedCaption>,
    segments: Vec<SpeedSegment>,
    fencings: Vec<(Micros, i32)>,
    /// The time at which the producer gives up on the record, if playback waits for that.
    timeout: Option<Micros>,
    /// The instant at which playback stops again.
    pub(super) end: Micros,
}

/// The captions and end time that a button's scenario specifies. The playback plan combines them with the forecast.
#[derive(Clone, Debug)]
pub(super) struct ActionScript {
    /// The captions of `say` and `ask`, in order.
    pub(super) captions: Vec<(Micros, FigureCaption)>,
    /// The time at which the scenario's last command completes.
    pub(super) end: Micros,
    /// Whether playback stops at `end`, even if the forecast has later events.
    pub(super) stops: bool,
}

impl PlaybackPlan {
    /// The plan of a figure before the first button press.
    pub(super) fn start(now: Micros) -> PlaybackPlan {
        let beat = TimedCaption { caption: FigureCaption::Text("start".into()), from: now, until: now, kind: CaptionValidity::Lasting };
        PlaybackPlan { beats: vec![beat], segments: Vec::new(), fencings: Vec::new(), timeout: None, end: now }
    }

    /// Builds a plan. `has_words` returns whether the story has a text for a trigger. `counts_down` is true if the figure draws the
    /// controller.
    pub(super) fn new(
        now: Micros,
        script: ActionScript,
        forecast: Forecast,
        has_words: impl Fn(CaptionTrigger) -> bool,
        counts_down: bool,
    ) -> PlaybackPlan {
        let Forecast { mut events, mut flights, mut fencings, timeout } = forecast;
        if script.stops {
            events.retain(|(at, _)| *at <= script.end);
            flights.retain(|flight| flight.end <= script.end);
        }
        let mut beats = CaptionListBuilder {
            all: vec![TimedCaption { caption: FigureCaption::Blank, from: now, until: now, kind: CaptionValidity::State }],
            settled_until: now,
        };
        let mut said = script.captions.into_iter().peekable();
        for (at, event) in events {
            while let Some((at, caption)) = said.next_if(|(said_at, _)| *said_at <= at) {
                beats.push(at, caption, CaptionValidity::Lasting);
            }
            beats.on_event(at, event, &has_words);
        }
        said.for_each(|(at, caption)| beats.push(at, caption, CaptionValidity::Lasting));

        let mut beats = beats.all;
        let last = beats.last().map(|beat| if let CaptionValidity::Travel(arrival) = beat.kind { arrival } else { beat.from });
        let end = flights.iter().map(|flight| flight.end).chain(last).fold(script.end, Micros::max);
        let mut next_from = None;
        for beat in beats.iter_mut().rev() {
            // End this caption just before the next one begins, because it may be false by then. A caption about a record in flight lasts
            // at least until the record arrives.
            let least = if let CaptionValidity::Travel(arrival) = beat.kind { arrival } else { beat.from };
            beat.until = next_from.map_or(end, |next: Micros| least.max(next - 1));
            next_from = Some(beat.from);
        }
        fencings.retain(|(at, _)| counts_down && *at <= end);
        let mut plan = PlaybackPlan { beats, segments: Vec::new(), fencings, timeout, end };
        plan.set_speeds(now, flights);
        plan
    }

    /// The speed segment that applies from `now` on.
    pub(super) fn segment_at(&self, now: Micros) -> Option<SpeedSegment> {
        self.segments.iter().copied().find(|stretch| stretch.until > now)
    }

    /// The time at which the controller will next fence a broker that is off, and that broker's id.
    pub(super) fn next_fencing(&self, now: Micros) -> Option<(Micros, i32)> {
        self.fencings.iter().copied().find(|(at, _)| *at > now)
    }

    /// The time at which the next wait that is shown in real time ends.
    pub(super) fn countdown_end(&self, now: Micros) -> Option<Micros> {
        self.next_fencing(now).map(|(at, _)| at).into_iter().chain(self.timeout.filter(|at| *at > now)).min()
    }

    fn set_speeds(&mut self, start: Micros, mut flights: Vec<std::ops::Range<Micros>>) {
        let rate = |cluster: Micros, real: Micros| (cluster as PlaybackRate * REAL_TIME / real as PlaybackRate).max(1);
        flights.retain(|flight| !flight.is_empty());
        let on_screen = (CAPTION_FLIGHTS_DURATION * self.beats.len() as Micros / flights.len().max(1) as Micros)
            .clamp(MIN_FLIGHT_DURATION, FLIGHT_DURATION);
        let edges = flights.iter().flat_map(|flight| [flight.start, flight.end]);
        let mut stops: Vec<Micros> = edges.chain(self.beats.iter().map(|beat| beat.from)).chain([self.end]).collect();
        stops.extend(self.fencings.iter().map(|(at, _)| *at));
        stops.retain(|stop| *stop > start);
        stops.sort();
        stops.dedup();
        let mut from = start;
        for until in stops {
            let shortest = flights.iter().filter(|flight| flight.contains(&from)).map(|flight| flight.end - flight.start).min();
            let (motion, rate) = match shortest {
                Some(flight) => (Motion::Flights, rate(flight, on_screen)),
                None if until - from <= LEAD_IN_DURATION => {
                    (Motion::Idle, rate(until - from, SHORT_IDLE_DURATION).max(rate(3 * MILLISECOND, FLIGHT_DURATION)))
                }
                None if self.countdown_end(from).is_some() => (Motion::Countdown, REAL_TIME),
                None => (Motion::Idle, rate(until - from, LONG_IDLE_DURATION).max(REAL_TIME)),
            };
            self.segments.push(SpeedSegment { until, rate, motion });
            from = until;
        }
    }
}

impl TimedCaption {
    /// The time at which the caption's record arrives, or `None` if the caption doesn't describe a record in flight.
    pub(super) fn arrival(&self) -> Option<Micros> {
        if let CaptionValidity::Travel(arrival) = self.kind { Some(arrival) } else { None }
    }
}

/// Collects the captions of a plan.
struct CaptionListBuilder {
    all: Vec<TimedCaption>,
    /// The earliest start time for the next caption about a record in flight. It is the time of the record's previous arrival, or of the
    /// last event that had to be shown.
    settled_until: Micros,
}

impl CaptionListBuilder {
    fn on_event(&mut self, at: Micros, event: ForecastEvent, has_words: impl Fn(CaptionTrigger) -> bool) {
        match event {
            ForecastEvent::Arrival(moment, subject) if has_words(moment) => self.travel(at, moment, subject),
            // Choosing a partition counts as part of the trip to the leader.
            ForecastEvent::Arrival(CaptionTrigger::Sent, _) => {}
            ForecastEvent::Arrival(..) | ForecastEvent::NewFollowers => self.settled_until = at,
            ForecastEvent::Change(moment, subject) if has_words(moment) => {
                self.push(at, FigureCaption::Moment(moment, subject), CaptionValidity::Lasting)
            }
            ForecastEvent::Change(..) => {}
            ForecastEvent::State(states) => match states.into_iter().find(|(moment, _)| has_words(*moment)) {
                Some((moment, subject)) if !self.may_interrupt(moment, &subject) => {}
                Some((moment, subject)) => self.push(at, FigureCaption::Moment(moment, subject), CaptionValidity::State),
                None if self.all.last().is_some_and(|last| last.kind == CaptionValidity::State) => {
                    self.push(at, FigureCaption::Blank, CaptionValidity::State)
                }
                None => {}
            },
        }
    }

    /// Whether a state is important enough to replace a caption that is still true.
    fn may_interrupt(&self, moment: CaptionTrigger, subject: &CaptionSubject) -> bool {
        let was_told =
            || self.all.iter().any(|beat| matches!(&beat.caption, FigureCaption::Moment(told, of) if *told == moment && of == subject));
        match moment {
            _ if self.all.last().is_none_or(|last| last.kind == CaptionValidity::State) => true,
            CaptionTrigger::Searching => false,
            CaptionTrigger::Starting | CaptionTrigger::Behind => !was_told(),
            _ => true,
        }
    }

    fn push(&mut self, at: Micros, caption: FigureCaption, kind: CaptionValidity) {
        // A state that ends in the same instant in which it began is never visible.
        self.all.pop_if(|last| last.kind == CaptionValidity::State && last.from == at);
        if kind != CaptionValidity::State {
            self.settled_until = at;
        }
        if self.all.last().is_none_or(|last| last.caption != caption || kind != CaptionValidity::State) {
            self.all.push(TimedCaption { caption, from: at, until: at, kind });
        }
    }

    fn travel(&mut self, arrival: Micros, moment: CaptionTrigger, subject: CaptionSubject) {
        let mut from = (arrival - LEAD_IN_DURATION).max(self.settled_until);
        // Replace state captions that fall within the record's trip, and filler captions directly before it.
        let is_filler =
            |caption: &FigureCaption| matches!(caption, FigureCaption::Blank | FigureCaption::Moment(CaptionTrigger::Searching, _));
        let is_covered = |last: &TimedCaption, from| last.from >= from || is_filler(&last.caption) && last.from >= self.settled_until;
        while let Some(covered) = self.all.pop_if(|last| last.kind == CaptionValidity::State && is_covered(last, from)) {
            from = from.min(covered.from);
        }
        self.all.push(TimedCaption {
            caption: FigureCaption::Moment(moment, subject),
            from,
            until: arrival,
            kind: CaptionValidity::Travel(arrival),
        });
        self.settled_until = arrival;
    }
}
