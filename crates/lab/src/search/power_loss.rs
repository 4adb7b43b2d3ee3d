//! Power losses that destroy only a part of what was not flushed. That can be worse than losing all of it: an old committed offset can
//! survive a newer one, and an aborted record its marker.

use super::durations::MAX_TIMEOUT;
use super::fault::CandidateFault;
use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::Fact;
use crate::kafka::log::Log;
use crate::kafka::record::{TRANSACTION_TOPIC, TopicPartition, is_internal};
use crate::language::command::{Command, Promise};
use crate::sim::{NodeId, SortedMap};
use crate::world::World;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::iter::successors;
use std::rc::Rc;

/// What a power loss destroys. It names no offsets, so that it never destroys flushed records, also in a changed scenario.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PartialLoss {
    partition: TopicPartition,
    /// How many of the partition's last unflushed batches are lost.
    batches: usize,
    /// Whether the other logs lose all of their unflushed batches. Otherwise they lose none.
    includes_other_logs: bool,
}

impl PartialLoss {
    /// Returns the partial losses to try for a log with this many unflushed batches. The cuts are densest at both ends, because
    /// the middle of a long log mostly repeats itself, as periodic commits do.
    pub(super) fn all(partition: &TopicPartition, unflushed: usize) -> impl Iterator<Item = PartialLoss> {
        let counts = successors(Some(0), |count| Some(count + 1 + count / 4)).take_while(move |count| 2 * count <= unflushed);
        let counts = counts.flat_map(move |count| [count].into_iter().chain((2 * count < unflushed).then_some(unflushed - count)));
        let losses = counts.flat_map(move |batches| [(batches, false), (batches, true)]);
        // Losing nothing is a crash, and losing everything is the plain power loss.
        let partial = losses.filter(move |loss| *loss != (0, false) && *loss != (unflushed, true));
        partial.map(|(batches, includes_other_logs)| PartialLoss { partition: partition.clone(), batches, includes_other_logs })
    }

    /// Returns `fault` with the `keep=` that causes this loss in the present state of `world`.
    pub(super) fn apply_to(&self, fault: &CandidateFault, world: &World) -> CandidateFault {
        let change = |command: &Command| {
            let Command::PowerLoss { node, .. } = command else { return None };
            let broker = world.brokers.get(&fault.nodes.iter().find(|id| world.node_name(**id) == *node)?.0)?;
            let keep = Vec::from_iter(broker.replicas.iter().filter_map(|(partition, replica)| {
                let others = if self.includes_other_logs { usize::MAX } else { 0 };
                let count = if *partition == self.partition { self.batches } else { others };
                let first_lost = unflushed_batches(&replica.log).into_iter().rev().take(count).next_back()?;
                Some((partition.clone(), first_lost))
            }));
            let node = node.clone();
            Some(if keep.is_empty() { Command::Kill { node } } else { Command::PowerLoss { node, keep: Some(keep) } })
        };
        let begin = fault.begin.iter().map(|command| change(command).unwrap_or_else(|| command.clone())).collect();
        CandidateFault { begin, ..fault.clone() }
    }
}

/// The logs that the power losses of a run have shortened.
#[derive(Clone, Debug, Default)]
pub(super) struct ShortenedLogs {
    /// The end offset and the number of unflushed batches of each log before the power loss.
    before: Rc<SortedMap<(NodeId, TopicPartition), (i64, usize)>>,
    /// The partitions whose leader has had such a log, each with that number of batches. What a follower has lost makes no difference,
    /// because it fetches that again.
    pub(super) of_leaders: SortedMap<TopicPartition, usize>,
    /// The nodes that have lost power so far.
    nodes: BTreeSet<NodeId>,
    /// The first power loss whose harm depended on when a partition was last flushed, and that partition.
    pub(super) at_risk: Option<(Rc<CandidateFault>, TopicPartition)>,
}

impl ShortenedLogs {
    /// Notes the logs of the nodes that are about to lose power.
    pub(super) fn before_power_loss(&mut self, world: &World, fault: &Rc<CandidateFault>, promise: &Promise) {
        self.nodes.extend(&fault.nodes);
        for (node, broker) in fault.nodes.iter().filter_map(|node| Some((*node, world.brokers.get(&node.0)?))) {
            let logs = broker.replicas.iter().map(|(partition, of)| (partition, &of.log));
            if self.at_risk.is_none() {
                let at_risk = broker.replicas.iter().find(|(partition, of)| self.is_at_risk(world, partition, &of.log, promise));
                self.at_risk = at_risk.map(|(partition, _)| (fault.clone(), partition.clone()));
            }
            for (partition, log) in logs.filter(|(_, log)| log.flushed_to < log.end_offset()) {
                Rc::make_mut(&mut self.before).insert((node, partition.clone()), (log.end_offset(), unflushed_batches(log).len()));
            }
        }
    }

    /// Whether all replicas that are sure to have a partition's records have lost power, together or one after the other, and other traffic
    /// would have left other records unflushed.
    fn is_at_risk(&self, world: &World, partition: &TopicPartition, log: &Log, promise: &Promise) -> bool {
        let Some(state) = world.metadata().and_then(|image| image.partition(partition)) else { return false };
        let (is_about_acks, is_internal) = (*promise == Promise::NothingLost, is_internal(&partition.topic));
        let forbids_loss = matches!(promise, Promise::NothingLost | Promise::NothingReadLost);
        let matters = match is_internal {
            true => log.end_offset() > 0 && (promise.needs_readers() || (is_about_acks && *partition.topic == *TRANSACTION_TOPIC)),
            false => world.ledger.acknowledged_count(partition) > 0 && (is_about_acks || promise.needs_readers()),
        };
        let is_exposed = |id: &i32| {
            let Some(broker) = world.brokers.get(id).filter(|_| self.nodes.contains(&NodeId(*id))) else { return false };
            // If nothing flushes the log, the run itself shows what the loss of the latest records does to readers and coordinators.
            let config = world.log_config(broker, &partition.topic);
            let is_limited = config.flush.messages < i64::MAX || config.flush_interval <= MAX_TIMEOUT;
            world.flushes_late(broker, &partition.topic) && (is_limited || (forbids_loss && !is_internal))
        };
        let mut complete = state.isr.iter().chain(&state.elr).peekable();
        matters && complete.peek().is_some() && complete.all(is_exposed)
    }

    pub(super) fn on_fact(&mut self, TraceEntry { node, fact, .. }: &TraceEntry) {
        if let Fact::BecameLeader { partition, start_offset, .. } = fact
            && let Some((end, batches)) = self.before.get(&(*node, partition.clone()))
            && start_offset < end
        {
            self.of_leaders.insert(partition.clone(), *batches);
        }
    }
}

/// The base offsets of the batches that are only in the page cache.
fn unflushed_batches(log: &Log) -> Vec<i64> {
    log.batches(log.flushed_to, log.end_offset()).map(|batch| batch.base_offset).collect()
}
