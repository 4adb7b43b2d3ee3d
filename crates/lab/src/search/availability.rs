//! Measures what a remedy costs: how long a steady stream of writes waits for acks, with and without the remedy, in the same situations.

use super::fault::{CandidateFault, FaultDuration, FaultKind};
use super::run::{Injection, SearchRun};
use super::schedule::Schedule;
use super::traffic;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::command::{Command, Rate, SendSpec, When};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// How long a broker is down in a measurement.
pub const OUTAGE_DURATION: Micros = 60 * SECOND;
/// The time between two writes.
const WRITE_INTERVAL: Micros = SECOND;

/// A situation in which the wait for acks is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Situation {
    NoFault,
    /// A follower of the written partition is killed, and is down for [`OUTAGE_DURATION`].
    FollowerDown,
    LeaderDown,
    /// The faults that the search found.
    FoundFaults,
}

impl Situation {
    const ALL: [Situation; 4] = [Situation::NoFault, Situation::FollowerDown, Situation::LeaderDown, Situation::FoundFaults];
}

/// The longest wait for an ack in one situation, without a remedy and with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AckWaits {
    pub situation: Situation,
    pub without: Micros,
    pub with: Micros,
}

impl AckWaits {
    /// Whether the remedy makes the wait longer by more than jitter would.
    pub fn is_longer(&self) -> bool {
        self.with - self.without >= (self.without / 10).max(MILLISECOND)
    }
}

/// Returns the longest wait for an ack in each situation that can occur. `found` gives the faults, and `traffic` the written partition.
pub(super) fn measure(base: &SearchRun, traffic: &[Command], found: &Schedule) -> Vec<(Situation, Micros)> {
    let wait = |situation| {
        let injections = match situation {
            Situation::NoFault => Vec::new(),
            Situation::FoundFaults => found.injections.clone(),
            Situation::FollowerDown | Situation::LeaderDown => {
                vec![outage(base, traffic, situation == Situation::LeaderDown, found.begin)?]
            }
        };
        let report = Schedule { begin: found.begin, meanwhile: steady_writes(traffic), injections }.run(base)?.report();
        let waits = report.clients.iter().filter_map(|client| Some(client.tally.longest_ack_wait.as_ref()?.duration()));
        Some((situation, waits.max().unwrap_or(0)))
    };
    Situation::ALL.into_iter().filter_map(wait).collect()
}

/// Pairs the measurements without a remedy and with it. Without the remedy, a partition may have no follower that could fail, so that
/// situation is compared with the one without a fault.
pub(super) fn compare(without: &[(Situation, Micros)], with: &[(Situation, Micros)]) -> Vec<AckWaits> {
    let before = |situation| without.iter().find(|(other, _)| *other == situation).or(without.first()).map_or(0, |(_, wait)| *wait);
    with.iter().map(|(situation, with)| AckWaits { situation: *situation, without: before(*situation), with: *with }).collect()
}

/// Kills the leader or a follower of the first partition that the traffic writes to.
fn outage(base: &SearchRun, traffic: &[Command], is_leader: bool, at: Micros) -> Option<Injection> {
    let (_, send) = traffic.iter().find_map(traffic::send_of)?;
    let partitions = &base.world.metadata()?.topics.get(&send.topic)?.partitions;
    let state = partitions.get(usize::try_from(send.partition.unwrap_or(0)).ok()?)?;
    let broker = state.isr.iter().find(|id| (**id == state.leader) == is_leader)?;
    let fault = Rc::new(CandidateFault::of_node(&base.world, FaultKind::Kill, NodeId(*broker))?);
    Some(Injection { when: When { at, steps: None }, fault, lasts: FaultDuration::For(OUTAGE_DURATION) })
}

/// Returns the traffic, followed by commands that repeat its first write once per `WRITE_INTERVAL`.
fn steady_writes(traffic: &[Command]) -> Vec<Command> {
    let mut commands = traffic.to_vec();
    let Some((producer, send)) = traffic.iter().find_map(traffic::send_of) else { return commands };
    let (producer, send) = (|| producer.clone(), || SendSpec { count: None, ..send.clone() });
    let after = |delay, command| Command::After { delay, command: Rc::new(command) };
    if traffic.contains(&Command::Begin { producer: producer() }) {
        // A stream cannot begin and commit transactions.
        for delay in (1..OUTAGE_DURATION / WRITE_INTERVAL).map(|count| count * WRITE_INTERVAL) {
            let write = Command::Send { producer: producer(), send: send() };
            commands.extend(
                [Command::Begin { producer: producer() }, write, Command::Commit { client: producer() }].map(|one| after(delay, one)),
            );
        }
    } else {
        commands.push(after(
            WRITE_INTERVAL,
            Command::Rate { producer: producer(), rate: Rate { count: 1, per: WRITE_INTERVAL }, send: send() },
        ));
    }
    commands
}
