//! Turns a forecast into the playback plan for a press: when each caption is shown, and how fast time runs.

use super::caption::{Caption, Moment, Subject};
use super::forecast::{Event, Forecast};
use crate::lab::player::{REAL_TIME, Rate};
use crate::sim::{MILLISECOND, Micros, SECOND};

/// A record's caption appears at most this long before its arrival. That covers the producer's `linger.ms` and a new connection.
const LEAD_IN: Micros = 50 * MILLISECOND;
/// How long a message is shown in flight, in real microseconds.
const FLIGHT: Micros = 900_000;
/// The real time per caption that all messages share when there are many. Each still gets at least `MIN_FLIGHT_DURATION`.
const FLIGHTS_PER_CAPTION: Micros = 5 * SECOND;
const MIN_FLIGHT: Micros = 350_000;
/// The real microseconds that a period without messages takes on screen, if it is no longer than [`LEAD_IN_DURATION`]. Longer periods take
/// `LONG_IDLE_DURATION`.
const SHORT_SILENCE: Micros = 150_000;
const LONG_SILENCE: Micros = SECOND;

/// A caption with the period of the run that it describes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Beat {
    pub(super) caption: Caption,
    pub(super) from: Micros,
    /// The last instant that the caption describes. Playback waits there until the caption has been read.
    pub(super) until: Micros,
    kind: Kind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// The caption stays true until the next one.
    Lasting,
    /// The caption is true only while a state holds.
    State,
    /// The caption describes a record in flight, which arrives at this instant.
    Travel(Micros),
}

/// What the figure shows during a period of time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Motion {
    Flights,
    /// The controller waits for a broker's heartbeat, in real time.
    Countdown,
    Silence,
}

/// A period with a constant playback speed. It starts where the previous one ends.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stretch {
    pub(super) until: Micros,
    pub(super) rate: Rate,
    pub(super) motion: Motion,
}

/// The captions and playback speeds that follow from one press.
#[derive(Clone, Debug)]
pub(super) struct Plan {
    /// The captions in order; never empty.
    pub(super) beats: Vec<Beat>,
    stretches: Vec<Stretch>,
    fencings: Vec<(Micros, i32)>,
    /// The instant at which playback stops again.
    pub(super) end: Micros,
}

/// The captions and the end time that a pressed button's scenario adds to a forecast.
#[derive(Clone, Debug)]
pub(super) struct Script {
    /// The captions of `say` and `ask`, in order.
    pub(super) captions: Vec<(Micros, Caption)>,
    /// When the scenario's last command completes.
    pub(super) end: Micros,
    /// Whether playback stops at `end`, even if more is still happening.
    pub(super) stops: bool,
}

impl Plan {
    /// The plan of a figure before the first press.
    pub(super) fn start(now: Micros) -> Plan {
        let beat = Beat { caption: Caption::Said("start".into()), from: now, until: now, kind: Kind::Lasting };
        Plan { beats: vec![beat], stretches: Vec::new(), fencings: Vec::new(), end: now }
    }

    /// Builds a plan. `has_words` returns whether the story has a text for a trigger, and `counts_down` is whether the controller is drawn.
    pub(super) fn new(now: Micros, script: Script, forecast: Forecast, has_words: impl Fn(Moment) -> bool, counts_down: bool) -> Plan {
        let Forecast { mut events, mut flights, mut fencings } = forecast;
        if script.stops {
            events.retain(|(at, _)| *at <= script.end);
            flights.retain(|flight| flight.end <= script.end);
        }
        let mut beats = Beats { all: vec![Beat { caption: Caption::Blank, from: now, until: now, kind: Kind::State }], settled_until: now };
        let mut said = script.captions.into_iter().peekable();
        for (at, event) in events {
            while let Some((at, caption)) = said.next_if(|(said_at, _)| *said_at <= at) {
                beats.push(at, caption, Kind::Lasting);
            }
            beats.on_event(at, event, &has_words);
        }
        said.for_each(|(at, caption)| beats.push(at, caption, Kind::Lasting));

        let mut beats = beats.all;
        let last = beats.last().map(|beat| if let Kind::Travel(arrival) = beat.kind { arrival } else { beat.from });
        let end = flights.iter().map(|flight| flight.end).chain(last).fold(script.end, Micros::max);
        let mut next_from = None;
        for beat in beats.iter_mut().rev() {
            // End just before the next caption, whose first instant may contradict this one, but not before this caption's record arrives.
            let least = if let Kind::Travel(arrival) = beat.kind { arrival } else { beat.from };
            beat.until = next_from.map_or(end, |next: Micros| least.max(next - 1));
            next_from = Some(beat.from);
        }
        fencings.retain(|(at, _)| counts_down && *at <= end);
        let mut plan = Plan { beats, stretches: Vec::new(), fencings, end };
        plan.set_speeds(now, flights);
        plan
    }

    /// The speed segment that applies from `now` on.
    pub(super) fn stretch(&self, now: Micros) -> Option<Stretch> {
        self.stretches.iter().copied().find(|stretch| stretch.until > now)
    }

    /// When the controller will next fence a broker that is off, and which broker.
    pub(super) fn next_fencing(&self, now: Micros) -> Option<(Micros, i32)> {
        self.fencings.iter().copied().find(|(at, _)| *at > now)
    }

    fn set_speeds(&mut self, start: Micros, mut flights: Vec<std::ops::Range<Micros>>) {
        let rate = |cluster: Micros, real: Micros| (cluster as Rate * REAL_TIME / real as Rate).max(1);
        flights.retain(|flight| !flight.is_empty());
        let on_screen = (FLIGHTS_PER_CAPTION * self.beats.len() as Micros / flights.len().max(1) as Micros).clamp(MIN_FLIGHT, FLIGHT);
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
                None if until - from <= LEAD_IN => (Motion::Silence, rate(until - from, SHORT_SILENCE).max(rate(3 * MILLISECOND, FLIGHT))),
                None if self.next_fencing(from).is_some() => (Motion::Countdown, REAL_TIME),
                None => (Motion::Silence, rate(until - from, LONG_SILENCE).max(REAL_TIME)),
            };
            self.stretches.push(Stretch { until, rate, motion });
            from = until;
        }
    }
}

impl Beat {
    /// When the caption's record arrives, if the caption describes a record in flight.
    pub(super) fn arrival(&self) -> Option<Micros> {
        if let Kind::Travel(arrival) = self.kind { Some(arrival) } else { None }
    }
}

/// Collects the captions of a plan.
struct Beats {
    all: Vec<Beat>,
    /// The earliest start for a caption that leads up to an arrival: the record's previous arrival, or the last event that had to be shown.
    settled_until: Micros,
}

impl Beats {
    fn on_event(&mut self, at: Micros, event: Event, has_words: impl Fn(Moment) -> bool) {
        match event {
            Event::Arrival(moment, subject) if has_words(moment) => self.travel(at, moment, subject),
            // Choosing a partition counts as part of the trip to the leader.
            Event::Arrival(Moment::Sent, _) => {}
            Event::Arrival(..) | Event::NewFollowers => self.settled_until = at,
            Event::Change(moment, subject) if has_words(moment) => self.push(at, Caption::Moment(moment, subject), Kind::Lasting),
            Event::Change(..) => {}
            Event::State(states) => match states.into_iter().find(|(moment, _)| has_words(*moment)) {
                Some((moment, subject)) if !self.may_interrupt(moment, &subject) => {}
                Some((moment, subject)) => self.push(at, Caption::Moment(moment, subject), Kind::State),
                None if self.all.last().is_some_and(|last| last.kind == Kind::State) => self.push(at, Caption::Blank, Kind::State),
                None => {}
            },
        }
    }

    /// Whether a state is worth replacing a caption that is still true.
    fn may_interrupt(&self, moment: Moment, subject: &Subject) -> bool {
        let was_told =
            || self.all.iter().any(|beat| matches!(&beat.caption, Caption::Moment(told, of) if *told == moment && of == subject));
        match moment {
            _ if self.all.last().is_none_or(|last| last.kind == Kind::State) => true,
            Moment::Searching => false,
            Moment::Starting | Moment::Behind => !was_told(),
            _ => true,
        }
    }

    fn push(&mut self, at: Micros, caption: Caption, kind: Kind) {
        // A state that ends in the same instant in which it began is never visible.
        self.all.pop_if(|last| last.kind == Kind::State && last.from == at);
        if kind != Kind::State {
            self.settled_until = at;
        }
        if self.all.last().is_none_or(|last| last.caption != caption || kind != Kind::State) {
            self.all.push(Beat { caption, from: at, until: at, kind });
        }
    }

    fn travel(&mut self, arrival: Micros, moment: Moment, subject: Subject) {
        let mut from = (arrival - LEAD_IN).max(self.settled_until);
        // Replace state captions that fall within the record's trip, and filler captions directly before it.
        let is_filler = |caption: &Caption| matches!(caption, Caption::Blank | Caption::Moment(Moment::Searching, _));
        let is_covered = |last: &Beat, from| last.from >= from || is_filler(&last.caption) && last.from >= self.settled_until;
        while let Some(covered) = self.all.pop_if(|last| last.kind == Kind::State && is_covered(last, from)) {
            from = from.min(covered.from);
        }
        self.all.push(Beat { caption: Caption::Moment(moment, subject), from, until: arrival, kind: Kind::Travel(arrival) });
        self.settled_until = arrival;
    }
}
