//! What became of the messages of a run. A recording doesn't keep them: whoever wants to know simulates a stretch once more, and looks at it after
//! every step.

use super::{Lab, Replay, Run};
use crate::kafka::protocol::{Request, Response};
use crate::sim::network::Flight;
use crate::sim::{Micros, NodeId, Origin, SortedMap};
use crate::world::World;
use crate::world::trace::Entry;

/// How far a message came.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Way {
    /// It is on its way, or a cut link holds it.
    Flying,
    Arrived,
    /// It arrived where nobody read it: its receiver was gone, or had closed the connection.
    Unread,
    /// It was lost with its connection.
    Lost,
}

/// A message, and what was read of it when it was first seen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message<T> {
    pub id: u64,
    pub from: NodeId,
    pub to: NodeId,
    pub sent_at: Micros,
    /// When it arrives, or would have arrived.
    pub arrives_at: Micros,
    /// When it was last seen on its way, or ended.
    pub seen_at: Micros,
    pub way: Way,
    /// What made its sender send it.
    pub origin: Origin,
    pub what: T,
    is_held: bool,
    is_awaited: bool,
}

/// The messages in flight, seen step by step.
#[derive(Clone, Debug)]
pub struct Messages<T> {
    flying: SortedMap<u64, Message<T>>,
}

impl<T> Default for Messages<T> {
    fn default() -> Self {
        Messages { flying: SortedMap::new() }
    }
}

impl<T> Messages<T> {
    /// Looks at a world after a step, and returns the messages that ended in it. `read` reads a new one; those of which it reads nothing are left out.
    pub fn look(
        &mut self,
        world: &World,
        read: impl Fn(&Flight<Request, Response>, &Request, Option<&Response>) -> Option<T>,
    ) -> Vec<Message<T>> {
        let before = std::mem::take(&mut self.flying);
        let mut before = before.into_iter().peekable();
        let mut ended = Vec::new();
        let mut end = |mut message: Message<T>| {
            let is_due = !message.is_held && message.arrives_at <= world.now;
            message.way = match (is_due, message.is_awaited) {
                (true, true) => Way::Arrived,
                (true, false) => Way::Unread,
                (false, _) => Way::Lost,
            };
            message.seen_at = world.now;
            ended.push(message);
        };
        for (flight, request, response) in world.messages() {
            // Both are in the order of their ids.
            while let Some((_, gone)) = before.next_if(|(id, _)| *id < flight.id) {
                end(gone);
            }
            let known = before.next_if(|(id, _)| *id == flight.id).map(|(_, message)| message);
            let new = || {
                let what = read(flight, request, response)?;
                let Flight { id, from, to, sent_at, origin, .. } = *flight;
                let (arrives_at, seen_at, way) = (flight.arrives_at, world.now, Way::Flying);
                Some(Message { id, from, to, sent_at, arrives_at, seen_at, way, origin, what, is_held: false, is_awaited: true })
            };
            if let Some(mut message) = known.or_else(new) {
                (message.arrives_at, message.is_held) = (flight.arrives_at, flight.held);
                (message.seen_at, message.is_awaited) = (world.now, world.network.is_awaited(flight));
                self.flying.insert(flight.id, message);
            }
        }
        before.for_each(|(_, gone)| end(gone));
        ended
    }

    /// Those that are on their way.
    pub fn flying(&self) -> impl Iterator<Item = &Message<T>> {
        self.flying.iter().map(|(_, message)| message)
    }

    /// The same, when nobody looks any more.
    pub fn into_flying(self) -> impl Iterator<Item = Message<T>> {
        self.flying.into_iter().map(|(_, message)| message)
    }
}

impl Lab {
    /// Simulates a stretch of the run once more. `see` sees the world at its beginning, and after each step with the facts of that step.
    pub fn watch(&self, from: Micros, to: Micros, mut see: impl FnMut(&World, &[Entry])) {
        let snapshot = self.nearest(|snapshot| snapshot.world.now <= from);
        let mut at = if self.now() <= from && self.at.position() > snapshot.position() { self.at.clone() } else { snapshot };
        let Run { commands, end_step, end_at, .. } = &self.run;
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
