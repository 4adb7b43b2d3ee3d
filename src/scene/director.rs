//! Sets the playback speed: each notable message takes half a second on screen, and idle periods are fast-forwarded.

use super::flight::{FlightView, Payload, read};
use super::scaled;
use super::theme::HOP;
use crate::kafka::fact::{Fact, Kind};
use crate::lab::Lab;
use crate::lab::lookahead::Lookahead;
use crate::lab::player::{FASTEST, LONGEST_FRAME, Player, REAL_TIME, Rate, SLOWEST};
use crate::sim::{Micros, NodeId, SECOND};
use crate::world::World;
use crate::world::trace::Entry;

/// The reason for the current playback speed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Reason {
    /// A record is in flight to its leader or a follower, or a follower's fetch reports its progress.
    Record,
    /// A produce response is in flight.
    Acknowledgement,
    /// Records are in flight to a consumer.
    Reading,
    /// New metadata is in flight, or an ISR has changed.
    Decision,
    Election,
    Truncation,
    /// Some other notable fact.
    JustHappened,
    Rebalance,
    /// The user is still reading the caption.
    Explained,
    /// Nothing notable is in flight.
    #[default]
    Quiet,
    /// A fault has had no consequence yet.
    FaultPending,
    /// Every broker is down.
    NobodyRuns,
    /// The user chose the speed.
    Fixed,
    /// The run follows a live server, whose clients run in real time.
    Live,
}

/// The playback speed and the reason for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pace {
    /// Cluster time per real time, in millionths.
    pub rate: Rate,
    pub reason: Reason,
}

impl Default for Pace {
    fn default() -> Pace {
        Pace { rate: REAL_TIME, reason: Reason::Quiet }
    }
}

/// The lowest rate when nothing notable is in flight.
const SILENCE: Rate = 10 * REAL_TIME;
/// How long an idle period may last, in real microseconds. This includes the time to ramp up the rate.
const LONGEST_SILENCE: Micros = 1_400_000;
/// After a fault, playback keeps its normal pacing for this long, in real microseconds.
const FAULT_WATCHED: Micros = 4 * SECOND;
/// A fault's first consequence is reached at most this long after the fault, in real microseconds.
const FAULT_PENDING: Micros = 7 * SECOND;
/// The minimum real time allowed for reaching an event, even if the event is overdue.
const SHORTEST: Micros = 50_000;
/// The step limit for looking ahead in one frame, which keeps the page responsive.
const STEPS_AHEAD: usize = 2_000;
/// The rate while playback dwells on a notable fact, so that the user can see it.
const LOOKING: Rate = REAL_TIME / 100;
/// How long playback dwells on a notable fact, in real microseconds.
const LOOK: Micros = 450_000;
/// How long playback dwells on an election, a truncation or data loss, in real microseconds.
const LONG_LOOK: Micros = 1_100_000;
/// The lowest rate while a caption is being read. If the caption needs still more time, [`Player::limit`] stops the clock.
const SLOWEST_READING: Rate = SLOWEST / 4;
/// The rate takes this many real microseconds to double.
const DOUBLING: Micros = 70_000;
/// After this many rate changes in one frame, the rest of the frame runs at the current rate.
const LOOKS: usize = 256;

/// Chooses the playback speed. Keeps the current rate, so that it changes smoothly, and the recent fact on which playback is dwelling.
#[derive(Clone, Debug)]
pub struct Director {
    rate: Rate,
    reason: Reason,
    looking: Micros,
    looking_at: Reason,
    seen: usize,
    /// The caption's remaining reading time, in real microseconds. The rate is capped so that [`Player::limit`] is not reached before then.
    pub unread: Micros,
    /// How long the current idle period has lasted, in real microseconds.
    silence: Micros,
    /// Real microseconds since a fault that has had no consequence yet.
    fault: Option<Micros>,
    next_event: Lookahead,
    next_consequence: Lookahead,
}

impl Default for Director {
    fn default() -> Self {
        Director {
            rate: REAL_TIME / 10,
            reason: Reason::Quiet,
            looking: 0,
            looking_at: Reason::Quiet,
            seen: usize::MAX,
            unread: 0,
            silence: 0,
            fault: None,
            next_event: Lookahead::new(is_event),
            next_consequence: Lookahead::new(|_, facts| facts.iter().any(|entry| is_consequence(&entry.fact))),
        }
    }
}

/// The desired rate, its reason, and the instant until which it applies unless another event comes first.
struct Target {
    rate: Rate,
    reason: Reason,
    until: Option<Micros>,
}

impl Director {
    pub fn pace(&self) -> Pace {
        Pace { rate: self.rate, reason: self.reason }
    }

    /// Forgets the recent facts. Call this after the playhead was moved.
    pub fn moved(&mut self) {
        self.looking = 0;
        self.seen = usize::MAX;
        self.silence = 0;
    }

    /// Simulates a bounded number of steps ahead to find the next notable event. Returns true if the lookahead found out anything new.
    pub fn look_ahead(&mut self, lab: &Lab) -> bool {
        self.notice(lab);
        if self.fault.is_some() && !self.next_consequence.look(lab, STEPS_AHEAD) && self.next_consequence.found().is_none() {
            // The fault has no consequence: a slow link, for example, may only add latency.
            self.fault = None;
        }
        self.next_event.look(lab, STEPS_AHEAD)
    }

    /// The time of the next notable event, once the lookahead has found it.
    pub fn next_event(&self) -> Option<Micros> {
        self.next_event.found()
    }

    /// Advances the player by `real` microseconds at the rates that its events call for. The player must be playing.
    pub fn drive(&mut self, player: &mut Player, real: Micros) -> Pace {
        let mut left = real.clamp(0, LONGEST_FRAME);
        let mut looks = 0;
        self.look_ahead(&player.lab);
        let to_limit = |limit: Micros| scaled((limit - player.lab.now()).max(0), REAL_TIME as i64, self.unread) as Rate;
        let ceiling = player.limit.filter(|_| self.unread > 0).map_or(Rate::MAX, to_limit).max(SLOWEST_READING);
        while left > 0 && player.playing {
            self.notice(&player.lab);
            let mut target = self.target(player);
            if ceiling < target.rate {
                (target.rate, target.reason) = (ceiling, Reason::Explained);
            }
            let is_waiting = player.limit.is_some_and(|limit| limit <= player.lab.now());
            looks += 1;
            let until = target.until.or_else(|| player.lab.world().next_at());
            let until = until.map_or(Micros::MAX, |until| (until - player.lab.now()).max(0));
            if target.rate <= self.rate {
                self.rate = target.rate;
            }
            self.reason = target.reason;
            // Advance until the next event, or until the rate has grown by a tenth.
            let needed = scaled(until, REAL_TIME as i64, self.rate.max(1) as i64).saturating_add(1).min(left);
            let growing = if target.rate > self.rate { DOUBLING / 8 } else { left };
            let slice = if looks > LOOKS || is_waiting { left } else { needed.min(growing).min(left).max(1) };
            player.frame(slice, self.rate);
            left -= slice;
            self.looking = (self.looking - slice).max(0);
            self.silence = if self.reason == Reason::Quiet { self.silence + slice } else { 0 };
            self.fault = self.fault.map(|since| since + slice);
            if target.rate > self.rate && !is_waiting {
                // 2^(slice / DOUBLING) to first order, which is enough for short slices.
                let grown = self.rate + scaled(self.rate as i64, slice * 7, 10 * DOUBLING).max(1) as u64;
                self.rate = grown.min(target.rate);
            }
        }
        self.notice(&player.lab);
        self.pace()
    }

    /// Reads the facts since the last call.
    fn notice(&mut self, lab: &Lab) {
        let happened = lab.happened();
        if self.seen > happened {
            self.seen = happened;
            let latest = lab.facts().latest().find(|entry| is_fault(&entry.fact) || is_consequence(&entry.fact));
            self.fault = latest.filter(|entry| is_fault(&entry.fact)).map(|_| self.fault.unwrap_or(0));
        }
        for entry in lab.all_facts().range(self.seen..happened) {
            if is_fault(&entry.fact) {
                // A second fault doesn't delay the consequence of the first.
                self.fault = self.fault.filter(|since| *since < FAULT_PENDING).or(Some(0));
            } else if is_consequence(&entry.fact) {
                self.fault = None;
            }
            if let Some((reason, look)) = look_at(&entry.fact)
                && look >= self.looking
            {
                self.looking = look;
                self.looking_at = reason;
            }
        }
        self.seen = happened;
    }

    /// The slowest rate that any message in flight or recent fact calls for, raised if the user would otherwise wait too long.
    fn target(&self, player: &Player) -> Target {
        let (world, now) = (player.lab.world(), player.lab.now());
        // The rate that reaches the instant `at` in `left` microseconds of real time.
        let in_time = |at: Micros, left: Micros| (scaled(at - now, REAL_TIME as i64, left.max(SHORTEST)) as Rate).max(SILENCE);
        let ahead = |next: &Lookahead| next.found().filter(|at| *at > now);
        if let Some((since, at)) = self.fault.filter(|since| *since > FAULT_WATCHED).zip(ahead(&self.next_consequence)) {
            return Target { rate: in_time(at, FAULT_PENDING - since), reason: Reason::FaultPending, until: Some(at) };
        }
        let mut best = if self.looking > 0 { (LOOKING, self.looking_at) } else { (SILENCE, Reason::Quiet) };
        for flight in world.network.flights().filter(|flight| !flight.held) {
            let hop = (flight.arrives_at - flight.sent_at).max(1) as u64;
            let rate = (hop * REAL_TIME / HOP as u64).clamp(SLOWEST, FASTEST);
            // Building a `FlightView` is costly, so do it only for messages that could lower the rate.
            if rate < best.0
                && let Some(flight) = read(world, flight).filter(FlightView::is_interesting)
            {
                best = (rate, reason_of(&flight, world));
            }
        }
        let (rate, reason) = best;
        // Only client timers are left, and they would take minutes of simulated time.
        if reason == Reason::Quiet && !world.brokers.keys().any(|id| world.is_up(NodeId(*id))) && !world.brokers.is_empty() {
            return Target { rate: REAL_TIME, reason: Reason::NobodyRuns, until: None };
        }
        match ahead(&self.next_event).filter(|_| reason == Reason::Quiet) {
            Some(at) => Target { rate: in_time(at, LONGEST_SILENCE - self.silence), reason, until: Some(at) },
            None => Target { rate, reason, until: None },
        }
    }
}

/// Whether a step ends an idle period, by emitting a notable fact or sending a notable message.
fn is_event(world: &World, facts: &[Entry]) -> bool {
    let mut new = world.network.flights().filter(|flight| flight.sent_at == world.now && !flight.held);
    facts.iter().any(|entry| look_at(&entry.fact).is_some())
        || new.any(|flight| read(world, flight).is_some_and(|flight| flight.is_interesting()))
}

/// Why and for how long playback dwells on a fact; `None` if the fact is not notable.
fn look_at(fact: &Fact) -> Option<(Reason, Micros)> {
    Some(match fact {
        Fact::RecordAcknowledged { .. } | Fact::RecordFailed { .. } => (Reason::Acknowledgement, LOOK),
        _ if fact.is_internal() => return None,
        Fact::LeaderElected { .. } => (Reason::Election, LONG_LOOK),
        Fact::IsrChanged { .. } => (Reason::Decision, LOOK),
        Fact::Truncated { .. } | Fact::DataLost { .. } => (Reason::Truncation, LONG_LOOK),
        Fact::SessionEnded { .. }
        | Fact::ControllerElected { .. }
        | Fact::BrokerFenced { .. }
        | Fact::BrokerUnfenced { .. }
        | Fact::ControllerActivated { .. }
        | Fact::GroupStable { .. } => (Reason::JustHappened, LOOK),
        Fact::RecordsRead { .. } => (Reason::Reading, LOOK),
        _ => return None,
    })
}

fn is_fault(fact: &Fact) -> bool {
    fact.kind() == Kind::Fault
}

/// Whether a fact may be the consequence of a fault. Routine facts about records don't count.
fn is_consequence(fact: &Fact) -> bool {
    match fact {
        Fact::RebalanceStarted { .. } | Fact::RecordFailed { .. } => true,
        // Recovery from a fault, and the intermediate steps of a controller election.
        Fact::BrokerUnfenced { .. }
        | Fact::QuorumElectionStarted { .. }
        | Fact::ControllerRenounced { .. }
        | Fact::ControllerResigned { .. } => false,
        _ => fact.kind() == Kind::Decision,
    }
}

fn reason_of(flight: &FlightView, world: &World) -> Reason {
    match &flight.payload {
        Payload::Produce(_) | Payload::Fetch { .. } => Reason::Record,
        Payload::ProduceResponse { .. } => Reason::Acknowledgement,
        Payload::FetchResponse(_) if world.brokers.contains_key(&flight.to.0) => Reason::Record,
        Payload::FetchResponse(_) => Reason::Reading,
        Payload::Group { .. } => Reason::Rebalance,
        Payload::Control { .. } | Payload::Heartbeat => Reason::Decision,
    }
}
