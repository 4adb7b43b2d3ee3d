//! Tracks the delivery of a run's messages. Messages are not recorded, so the caller replays an interval and inspects the world after every
//! step.

use super::{Lab, Replay, RunHistory};
use crate::cluster::trace::TraceEntry;
use crate::kafka::protocol::{Request, Response};
use crate::sim::network::Flight;
use crate::sim::{Micros, NodeId, Origin, SortedMap};
use crate::world::World;

/// The delivery status of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeliveryStatus {
    /// The message is in flight, or held back by a cut link.
    Flying,
    Arrived,
    /// The message arrived but was not read: the receiver was down or had closed the connection.
    Unread,
    /// The message was lost with its connection.
    Lost,
}

/// A tracked message, with the data extracted from it when it was first seen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrackedMessage<T> {
    pub id: u64,
    pub from: NodeId,
    pub to: NodeId,
    pub sent_at: Micros,
    /// The time at which the message arrives, or would have arrived.
    pub arrives_at: Micros,
    /// The time at which the message arrived or was lost. For a message in flight, the time at which it was last observed.
    pub seen_at: Micros,
    pub status: DeliveryStatus,
    /// The command or fact that caused the message to be sent.
    pub origin: Origin,
    pub data: T,
    is_held: bool,
    is_awaited: bool,
}

/// Tracks the messages in flight from step to step.
#[derive(Clone, Debug)]
pub struct MessageTracker<T> {
    in_flight: SortedMap<u64, TrackedMessage<T>>,
}

impl<T> Default for MessageTracker<T> {
    fn default() -> Self {
        MessageTracker { in_flight: SortedMap::new() }
    }
}

impl<T> MessageTracker<T> {
    /// Inspects the world after a step, and returns the messages that arrived or were lost in that step. `read` extracts the data of a new
    /// message, or returns `None` to ignore it.
    pub fn observe(
        &mut self,
        world: &World,
        read: impl Fn(&Flight<Request, Response>, &Request, Option<&Response>) -> Option<T>,
    ) -> Vec<TrackedMessage<T>> {
        let before = std::mem::take(&mut self.in_flight);
        let mut before = before.into_iter().peekable();
        let mut ended = Vec::new();
        let mut end = |mut message: TrackedMessage<T>| {
            let is_due = !message.is_held && message.arrives_at <= world.now;
            message.status = match (is_due, message.is_awaited) {
                (true, true) => DeliveryStatus::Arrived,
                (true, false) => DeliveryStatus::Unread,
                (false, _) => DeliveryStatus::Lost,
            };
            message.seen_at = world.now;
            ended.push(message);
        };
        for (flight, request, response) in world.messages() {
            // Both sequences are sorted by message id.
            while let Some((_, gone)) = before.next_if(|(id, _)| *id < flight.id) {
                end(gone);
            }
            let known = before.next_if(|(id, _)| *id == flight.id).map(|(_, message)| message);
            let new = || {
                let what = read(flight, request, response)?;
                let Flight { id, from, to, sent_at, origin, .. } = *flight;
                let (arrives_at, seen_at, way) = (flight.arrives_at, world.now, DeliveryStatus::Flying);
                Some(TrackedMessage {
                    id,
                    from,
                    to,
                    sent_at,
                    arrives_at,
                    seen_at,
                    status: way,
                    origin,
                    data: what,
                    is_held: false,
                    is_awaited: true,
                })
            };
            if let Some(mut message) = known.or_else(new) {
                (message.arrives_at, message.is_held) = (flight.arrives_at, flight.held);
                (message.seen_at, message.is_awaited) = (world.now, world.network.is_receiver_open(flight));
                self.in_flight.insert(flight.id, message);
            }
        }
        before.for_each(|(_, gone)| end(gone));
        ended
    }

    pub fn in_flight(&self) -> impl Iterator<Item = &TrackedMessage<T>> {
        self.in_flight.iter().map(|(_, message)| message)
    }

    /// Consumes the tracker and returns the messages that are still in flight.
    pub fn into_in_flight(self) -> impl Iterator<Item = TrackedMessage<T>> {
        self.in_flight.into_iter().map(|(_, message)| message)
    }
}

impl Lab {
    /// Replays the run from `from` to `to`. Calls `see` once with the initial world, and then after each step with the world and that
    /// step's facts.
    pub fn replay_interval(&self, from: Micros, to: Micros, mut see: impl FnMut(&World, &[TraceEntry])) {
        let snapshot = self.latest_snapshot(|snapshot| snapshot.world.now <= from);
        let mut at = if self.now() <= from && self.playhead.position() > snapshot.position() { self.playhead.clone() } else { snapshot };
        let RunHistory { commands, end_step, end_at, .. } = &self.run;
        let goes_on = |at: &Replay, until: Micros| {
            at.position() < end_step + commands.len() as u64 && at.next_at(commands).is_some_and(|next| next <= until.min(*end_at))
        };
        while goes_on(&at, from - 1) {
            at.step(commands);
        }
        at.world.drain_facts();
        see(&at.world, &[]);
        while goes_on(&at, to) {
            at.step(commands);
            let facts = at.world.drain_facts();
            see(&at.world, &facts);
        }
    }
}
