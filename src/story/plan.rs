//! Turns a forecast into what a figure shows after a press: which caption when, and how fast time runs.

use super::caption::{Caption, Moment, Subject};
use super::forecast::{Event, Forecast};
use crate::lab::player::{REAL_TIME, Rate};
use crate::sim::{MILLISECOND, Micros, SECOND};

/// A record's caption appears at most this long before its arrival. That covers the producer's `linger.ms` and a new connection.
const LEAD_IN: Micros = 50 * MILLISECOND;
/// How long a message is seen flying, in real microseconds.
const FLIGHT: Micros = 900_000;
/// Where many messages fly under one caption, they share this much real time, but each gets no less than the minimum.
const FLIGHTS_PER_CAPTION: Micros = 5 * SECOND;
const MIN_FLIGHT: Micros = 350_000;
/// How long a stretch without flights takes on the screen, in real microseconds: one within [`LEAD_IN`], and any other.
const SHORT_SILENCE: Micros = 150_000;
const LONG_SILENCE: Micros = SECOND;

/// A caption with its stretch of the run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Beat {
    pub(super) caption: Caption,
    pub(super) from: Micros,
    /// The last instant that it describes. Time waits there until it has been read.
    pub(super) until: Micros,
    kind: Kind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// It stays true until the next caption.
    Lasting,
    /// It is only true as long as a state holds.
    State,
    /// The record travels towards this instant.
    Travel(Micros),
}

/// What the picture shows in a stretch of time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Motion {
    Flights,
    /// The controller waits for a broker's heartbeat, in real time.
    Countdown,
    Silence,
}

/// A stretch of time with one speed. It begins where the one before ends.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stretch {
    pub(super) until: Micros,
    pub(super) rate: Rate,
    pub(super) motion: Motion,
}

#[derive(Clone, Debug)]
pub(super) struct Plan {
    /// In order; never empty.
    pub(super) beats: Vec<Beat>,
    stretches: Vec<Stretch>,
    fencings: Vec<(Micros, i32)>,
    /// Where time stands still again.
    pub(super) end: Micros,
}

/// What the scenario of a pressed button adds to a forecast.
#[derive(Clone, Debug)]
pub(super) struct Script {
    /// The captions of `say` and `ask`, in order.
    pub(super) captions: Vec<(Micros, Caption)>,
    /// When its last command has its answer.
    pub(super) end: Micros,
    /// Whether time stops there, whatever else is under way.
    pub(super) stops: bool,
}

impl Plan {
    /// The plan of a figure that has not been touched.
    pub(super) fn start(now: Micros) -> Plan {
        let beat = Beat { caption: Caption::Said("start".into()), from: now, until: now, kind: Kind::Lasting };
        Plan { beats: vec![beat], stretches: Vec::new(), fencings: Vec::new(), end: now }
    }

    /// `has_words` says which moments the story tells, and `counts_down` whether the controller is drawn.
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
            // What happens at the next caption's first instant may contradict this one, unless that is its own record's arrival.
            let least = if let Kind::Travel(arrival) = beat.kind { arrival } else { beat.from };
            beat.until = next_from.map_or(end, |next: Micros| least.max(next - 1));
            next_from = Some(beat.from);
        }
        fencings.retain(|(at, _)| counts_down && *at <= end);
        let mut plan = Plan { beats, stretches: Vec::new(), fencings, end };
        plan.set_speeds(now, flights);
        plan
    }

    /// The stretch that time runs through from `now` on.
    pub(super) fn stretch(&self, now: Micros) -> Option<Stretch> {
        self.stretches.iter().copied().find(|stretch| stretch.until > now)
    }

    /// When the controller will fence the next broker that is off, and which.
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
    /// When the record arrives that this caption accompanies.
    pub(super) fn arrival(&self) -> Option<Micros> {
        if let Kind::Travel(arrival) = self.kind { Some(arrival) } else { None }
    }
}

/// The captions of a plan, while it is made.
struct Beats {
    all: Vec<Beat>,
    /// A caption that leads up to an arrival can't begin before this: the record's previous arrival, or the last thing that had to be told.
    settled_until: Micros,
}

impl Beats {
    fn on_event(&mut self, at: Micros, event: Event, has_words: impl Fn(Moment) -> bool) {
        match event {
            Event::Arrival(moment, subject) if has_words(moment) => self.travel(at, moment, subject),
            // Choosing a partition is part of the way to the leader.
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
        // A state that has ended in the instant in which it began is never in the picture.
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
        // States on the record's way are not worth an interruption, and a way is better than no caption.
        let is_filler = |caption: &Caption| matches!(caption, Caption::Blank | Caption::Moment(Moment::Searching, _));
        let is_covered = |last: &Beat, from| last.from >= from || is_filler(&last.caption) && last.from >= self.settled_until;
        while let Some(covered) = self.all.pop_if(|last| last.kind == Kind::State && is_covered(last, from)) {
            from = from.min(covered.from);
        }
        self.all.push(Beat { caption: Caption::Moment(moment, subject), from, until: arrival, kind: Kind::Travel(arrival) });
        self.settled_until = arrival;
    }
}
