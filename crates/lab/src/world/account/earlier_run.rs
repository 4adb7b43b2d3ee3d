//! Lets an accounting that begins in the middle of a run see what compaction loses of earlier records.

use super::finding::Finding;
use super::{ClientAccounting, Tallies};
use crate::kafka::record::is_internal;
use crate::world::World;
use crate::world::trace::TraceEntry;

/// The accounting of a whole run with a compacted topic. A tombstone that has expired leaves no trace in the logs, so only the run's facts
/// show that a replica has missed it.
#[derive(Clone, Debug)]
pub struct CompactionHistory {
    account: Box<ClientAccounting>,
    /// How many records compaction had lost when the history was taken.
    lost_before: u64,
}

impl CompactionHistory {
    /// Takes the history of `world`, or returns `None` if it needs none. `whole_run` returns the accounting of all its facts.
    pub(crate) fn new(world: &World, whole_run: impl FnOnce() -> ClientAccounting) -> Option<CompactionHistory> {
        let account = Box::new(world.may_compact().then(whole_run)?);
        Some(CompactionHistory { lost_before: account.report(world).findings.count(Finding::LostInCompaction), account })
    }

    /// Processes the facts that have just been drained from `world`.
    pub(crate) fn on_facts(&mut self, world: &World, facts: &[TraceEntry]) {
        self.account.on_facts(world, facts);
    }

    pub(super) fn on_fact(&mut self, number: u64, entry: &TraceEntry) {
        self.account.on_fact(number, entry);
    }

    /// Whether compaction has lost a record since the history was taken.
    pub(crate) fn has_new_loss(&self, world: &World) -> bool {
        self.account.report(world).findings.count(Finding::LostInCompaction) > self.lost_before
    }

    /// Adds the records that compaction has lost since the history was taken, unless `tallies` counts them already.
    pub(super) fn add_new_losses(&self, world: &World, tallies: &mut Tallies) {
        let (findings, finding) = (self.account.report(world).findings, Finding::LostInCompaction);
        let count = findings.count(finding).saturating_sub(self.lost_before + tallies.findings.count(finding));
        if let Some(case) = findings.worst(finding).filter(|_| count > 0) {
            tallies.partition(&case.partition).lost += count;
            tallies.findings.add(finding, count, Some(case.clone()));
        }
    }
}

impl World {
    /// Whether one of the user's topics is compacted, has been compacted, or may become so through a waiting line.
    pub(crate) fn may_compact(&self) -> bool {
        let mut topics = self.metadata().into_iter().flat_map(|image| image.topics.keys());
        let mut replicas = self.brokers.values().flat_map(|broker| broker.replicas.iter());
        topics.any(|topic| !is_internal(topic) && self.is_compacted(topic))
            || replicas.any(|(partition, replica)| !is_internal(&partition.topic) && replica.log.clean_to() > replica.log.start_offset())
            || self.deferred_lines().any(|line| line.to_string().contains("cleanup.policy"))
    }
}
