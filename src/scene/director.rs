//! Sets the playback speed: each notable message takes half a second on screen, and idle periods are fast-forwarded.

use super::flight::{FlightView, Payload, read};
use super::scaled;
use super::theme::HOP_DURATION;
use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::{Fact, FactKind};
use crate::lab::Lab;
use crate::lab::lookahead::Lookahead;
use crate::lab::player::{MAX_FRAME_DURATION, MAX_PLAYBACK_RATE, MIN_PLAYBACK_RATE, PlaybackRate, Player, REAL_TIME};
use crate::sim::{Micros, NodeId, SECOND};
use crate::world::World;

/// The reason for the current playback speed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PaceReason {
    /// A record is in flight to a leader or follower, or a follower's fetch request is reporting replication progress.
    Record,
    /// A produce response is in flight.
    Acknowledgement,
    /// Records are in flight to a consumer.
    Reading,
    /// New metadata is in flight, or an ISR has changed.
    Decision,
    Election,
    Truncation,
    /// Some other notable event has just happened.
    JustHappened,
    Rebalance,
    /// The user is still reading the caption.
    Explained,
    /// Nothing notable is in flight.
    #[default]
    Quiet,
    /// A fault was injected and has had no consequence yet.
    FaultPending,
    /// Every broker is down.
    AllBrokersDown,
    /// The user chose the speed.
    Fixed,
    /// The page shows a live server's cluster, whose clients run in real time.
    Live,
}

/// The playback speed and the reason for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PlaybackPace {
    /// The ratio of simulated time to real time. 1,000,000 means real time.
    pub rate: PlaybackRate,
    pub reason: PaceReason,
}

impl Default for PlaybackPace {
    fn default() -> PlaybackPace {
        PlaybackPace { rate: REAL_TIME, reason: PaceReason::Quiet }
    }
}

/// The lowest rate when nothing notable is in flight.
const MIN_IDLE_RATE: PlaybackRate = 10 * REAL_TIME;
/// The maximum time that an idle period takes on screen, in real microseconds. This includes the time to ramp up the playback rate.
const MAX_IDLE_DURATION: Micros = 1_400_000;
/// How long playback keeps its normal pacing after a fault, in real microseconds.
const FAULT_WATCH_DURATION: Micros = 4 * SECOND;
/// The maximum time that the user waits between a fault and its first consequence, in real microseconds.
const MAX_CONSEQUENCE_DELAY: Micros = 7 * SECOND;
/// The minimum real time that fast-forwarding to an event takes, even if the event is overdue.
const MIN_CATCH_UP_DURATION: Micros = 50_000;
/// The step limit for looking ahead in one frame, which keeps the page responsive.
const MAX_LOOKAHEAD_STEPS: usize = 2_000;
/// The rate while playback dwells on a notable fact, so that the user can see it.
const DWELL_RATE: PlaybackRate = REAL_TIME / 100;
/// How long playback dwells on a notable fact, in real microseconds.
const DWELL_DURATION: Micros = 450_000;
/// How long playback dwells on an election, a truncation or data loss, in real microseconds.
const LONG_DWELL_DURATION: Micros = 1_100_000;
/// The lowest playback rate while a caption is being read. If even this rate is too fast, [`Player::limit`] stops the clock.
const MIN_READING_RATE: PlaybackRate = MIN_PLAYBACK_RATE / 4;
/// While playback speeds up, its rate doubles once per this many real microseconds.
const RATE_DOUBLING_INTERVAL: Micros = 70_000;
/// After this many rate changes in one frame, the rest of the frame runs at the current rate.
const MAX_RATE_CHANGES_PER_FRAME: usize = 256;

/// Chooses the playback speed. It keeps the current rate, so that the speed changes smoothly. It also remembers which recent fact slowed
/// playback down.
#[derive(Clone, Debug)]
pub struct Director {
    rate: PlaybackRate,
    reason: PaceReason,
    dwell_left: Micros,
    dwell_reason: PaceReason,
    facts_seen: usize,
    /// The caption's remaining reading time, in real microseconds. Playback slows down so that the playhead does not reach
    /// [`Player::limit`] before the caption has been read.
    pub reading_time_left: Micros,
    /// How long the current idle period has lasted, in real microseconds.
    idle_time: Micros,
    /// The time since the last fault, in real microseconds. `None` unless a fault is still awaiting its first consequence.
    since_fault: Option<Micros>,
    next_event: Lookahead,
    next_consequence: Lookahead,
}

impl Default for Director {
    fn default() -> Self {
        Director {
            rate: REAL_TIME / 10,
            reason: PaceReason::Quiet,
            dwell_left: 0,
            dwell_reason: PaceReason::Quiet,
            facts_seen: usize::MAX,
            reading_time_left: 0,
            idle_time: 0,
            since_fault: None,
            next_event: Lookahead::new(is_notable_step),
            next_consequence: Lookahead::new(|_, facts| facts.iter().any(|entry| is_consequence(&entry.fact))),
        }
    }
}

/// The desired playback rate, with its reason and its expiry time. A new event can change the target before it expires.
struct TargetPace {
    rate: PlaybackRate,
    reason: PaceReason,
    until: Option<Micros>,
}

impl Director {
    pub fn pace(&self) -> PlaybackPace {
        PlaybackPace { rate: self.rate, reason: self.reason }
    }

    /// Forgets the recent facts. Call this after the playhead was moved.
    pub fn on_seek(&mut self) {
        self.dwell_left = 0;
        self.facts_seen = usize::MAX;
        self.idle_time = 0;
    }

    /// Simulates a bounded number of steps ahead to find the next notable event. Returns true if the lookahead found out anything new.
    pub fn look_ahead(&mut self, lab: &Lab) -> bool {
        self.read_new_facts(lab);
        if self.since_fault.is_some()
            && !self.next_consequence.advance(lab, MAX_LOOKAHEAD_STEPS)
            && self.next_consequence.next_match_time().is_none()
        {
            // The fault has no consequence: a slow link, for example, may only add latency.
            self.since_fault = None;
        }
        self.next_event.advance(lab, MAX_LOOKAHEAD_STEPS)
    }

    /// The time of the next notable event, once the lookahead has found it.
    pub fn next_event_at(&self) -> Option<Micros> {
        self.next_event.next_match_time()
    }

    /// Advances the player by `real` wall-clock microseconds, adjusting the playback rate to the events on the way. The player must be
    /// playing.
    pub fn drive(&mut self, player: &mut Player, real: Micros) -> PlaybackPace {
        let mut left = real.clamp(0, MAX_FRAME_DURATION);
        let mut looks = 0;
        self.look_ahead(&player.lab);
        let to_limit = |limit: Micros| scaled((limit - player.lab.now()).max(0), REAL_TIME as i64, self.reading_time_left) as PlaybackRate;
        let ceiling = player.limit.filter(|_| self.reading_time_left > 0).map_or(PlaybackRate::MAX, to_limit).max(MIN_READING_RATE);
        while left > 0 && player.playing {
            self.read_new_facts(&player.lab);
            let mut target = self.target(player);
            if ceiling < target.rate {
                (target.rate, target.reason) = (ceiling, PaceReason::Explained);
            }
            let is_waiting = player.limit.is_some_and(|limit| limit <= player.lab.now());
            looks += 1;
            let until = target.until.or_else(|| player.lab.world().next_at());
            let until = until.map_or(Micros::MAX, |until| (until - player.lab.now()).max(0));
            if target.rate <= self.rate {
                self.rate = target.rate;
            }
            self.reason = target.reason;
            // Advance until the next event, or until the playback rate has grown by 10%.
            let needed = scaled(until, REAL_TIME as i64, self.rate.max(1) as i64).saturating_add(1).min(left);
            let growing = if target.rate > self.rate { RATE_DOUBLING_INTERVAL / 8 } else { left };
            let slice = if looks > MAX_RATE_CHANGES_PER_FRAME || is_waiting { left } else { needed.min(growing).min(left).max(1) };
            player.advance_frame(slice, self.rate);
            left -= slice;
            self.dwell_left = (self.dwell_left - slice).max(0);
            self.idle_time = if self.reason == PaceReason::Quiet { self.idle_time + slice } else { 0 };
            self.since_fault = self.since_fault.map(|since| since + slice);
            if target.rate > self.rate && !is_waiting {
                // Multiply the rate by 2^(slice / RATE_DOUBLING_INTERVAL). A linear approximation is enough for short slices.
                let grown = self.rate + scaled(self.rate as i64, slice * 7, 10 * RATE_DOUBLING_INTERVAL).max(1) as u64;
                self.rate = grown.min(target.rate);
            }
        }
        self.read_new_facts(&player.lab);
        self.pace()
    }

    /// Reads the facts since the last call.
    fn read_new_facts(&mut self, lab: &Lab) {
        let happened = lab.fact_count_at_playhead();
        if self.facts_seen > happened {
            self.facts_seen = happened;
            let latest = lab.facts().newest_first().find(|entry| is_fault(&entry.fact) || is_consequence(&entry.fact));
            self.since_fault = latest.filter(|entry| is_fault(&entry.fact)).map(|_| self.since_fault.unwrap_or(0));
        }
        for entry in lab.all_facts().range(self.facts_seen..happened) {
            if is_fault(&entry.fact) {
                // Keep the timer of an earlier fault running, so that a second fault doesn't delay the first fault's consequence.
                self.since_fault = self.since_fault.filter(|since| *since < MAX_CONSEQUENCE_DELAY).or(Some(0));
            } else if is_consequence(&entry.fact) {
                self.since_fault = None;
            }
            if let Some((reason, look)) = dwell_for(&entry.fact)
                && look >= self.dwell_left
            {
                self.dwell_left = look;
                self.dwell_reason = reason;
            }
        }
        self.facts_seen = happened;
    }

    /// Chooses the target rate: the slowest rate that any message in flight or recent fact requires. The rate is raised if the user would
    /// otherwise wait too long.
    fn target(&self, player: &Player) -> TargetPace {
        let (world, now) = (player.lab.world(), player.lab.now());
        // Computes the playback rate needed to reach `at` within `left` real microseconds.
        let in_time = |at: Micros, left: Micros| {
            (scaled(at - now, REAL_TIME as i64, left.max(MIN_CATCH_UP_DURATION)) as PlaybackRate).max(MIN_IDLE_RATE)
        };
        let ahead = |next: &Lookahead| next.next_match_time().filter(|at| *at > now);
        if let Some((since, at)) = self.since_fault.filter(|since| *since > FAULT_WATCH_DURATION).zip(ahead(&self.next_consequence)) {
            return TargetPace { rate: in_time(at, MAX_CONSEQUENCE_DELAY - since), reason: PaceReason::FaultPending, until: Some(at) };
        }
        let mut best = if self.dwell_left > 0 { (DWELL_RATE, self.dwell_reason) } else { (MIN_IDLE_RATE, PaceReason::Quiet) };
        for flight in world.network.flights().filter(|flight| !flight.held) {
            let hop = (flight.arrives_at - flight.sent_at).max(1) as u64;
            let rate = (hop * REAL_TIME / HOP_DURATION as u64).clamp(MIN_PLAYBACK_RATE, MAX_PLAYBACK_RATE);
            // Building a `FlightView` is costly, so do it only for messages that could lower the rate.
            if rate < best.0
                && let Some(flight) = read(world, flight).filter(FlightView::is_notable)
            {
                best = (rate, reason_of(&flight, world));
            }
        }
        let (rate, reason) = best;
        // Only client timers are left, and they would take minutes of simulated time.
        if reason == PaceReason::Quiet && !world.brokers.keys().any(|id| world.is_up(NodeId(*id))) && !world.brokers.is_empty() {
            return TargetPace { rate: REAL_TIME, reason: PaceReason::AllBrokersDown, until: None };
        }
        match ahead(&self.next_event).filter(|_| reason == PaceReason::Quiet) {
            Some(at) => TargetPace { rate: in_time(at, MAX_IDLE_DURATION - self.idle_time), reason, until: Some(at) },
            None => TargetPace { rate, reason, until: None },
        }
    }
}

/// Whether a simulation step emitted a notable fact or sent a notable message. Such a step ends an idle period.
fn is_notable_step(world: &World, facts: &[TraceEntry]) -> bool {
    let mut new = world.network.flights().filter(|flight| flight.sent_at == world.now && !flight.held);
    facts.iter().any(|entry| dwell_for(&entry.fact).is_some())
        || new.any(|flight| read(world, flight).is_some_and(|flight| flight.is_notable()))
}

/// Returns why and for how long playback should slow down at `fact`, or `None` if the fact is not notable.
fn dwell_for(fact: &Fact) -> Option<(PaceReason, Micros)> {
    Some(match fact {
        Fact::RecordAcknowledged { .. } | Fact::RecordFailed { .. } => (PaceReason::Acknowledgement, DWELL_DURATION),
        _ if fact.is_internal() => return None,
        Fact::LeaderElected { .. } => (PaceReason::Election, LONG_DWELL_DURATION),
        Fact::IsrChanged { .. } => (PaceReason::Decision, DWELL_DURATION),
        Fact::Truncated { .. } | Fact::DataLost { .. } => (PaceReason::Truncation, LONG_DWELL_DURATION),
        Fact::SessionEnded { .. }
        | Fact::ControllerElected { .. }
        | Fact::BrokerFenced { .. }
        | Fact::BrokerUnfenced { .. }
        | Fact::ControllerActivated { .. }
        | Fact::GroupStable { .. } => (PaceReason::JustHappened, DWELL_DURATION),
        Fact::RecordsRead { .. } => (PaceReason::Reading, DWELL_DURATION),
        Fact::DirectoryOffline { .. } => (PaceReason::JustHappened, LONG_DWELL_DURATION),
        _ => return None,
    })
}

fn is_fault(fact: &Fact) -> bool {
    fact.kind() == FactKind::Fault
}

/// Whether a fact may be the consequence of a fault. Routine facts about records don't count.
fn is_consequence(fact: &Fact) -> bool {
    match fact {
        Fact::RebalanceStarted { .. } | Fact::RecordFailed { .. } => true,
        // These facts are part of recovering from a fault, or are intermediate steps of a controller election.
        Fact::BrokerUnfenced { .. }
        | Fact::QuorumElectionStarted { .. }
        | Fact::ControllerRenounced { .. }
        | Fact::ControllerResigned { .. } => false,
        _ => fact.kind() == FactKind::Decision,
    }
}

fn reason_of(flight: &FlightView, world: &World) -> PaceReason {
    match &flight.payload {
        Payload::Produce(_) | Payload::Fetch { .. } => PaceReason::Record,
        Payload::ProduceResponse { .. } => PaceReason::Acknowledgement,
        Payload::FetchResponse(_) if world.brokers.contains_key(&flight.to.0) => PaceReason::Record,
        Payload::FetchResponse(_) => PaceReason::Reading,
        Payload::Group { .. } => PaceReason::Rebalance,
        Payload::Control { .. } | Payload::Heartbeat => PaceReason::Decision,
    }
}
