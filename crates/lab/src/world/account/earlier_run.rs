//! Lets an accounting that begins in the middle of a run count the harm that shows only if the beginning is known.

use super::finding::Finding;
use super::report::{ClientImpactReport, ClientStats, ClientWait, ReportedClient};
use super::{ClientAccounting, Tallies};
use crate::cluster::trace::TraceEntry;
use crate::kafka::record::is_internal;
use crate::sim::Micros;
use crate::world::World;
use std::rc::Rc;

/// The kinds of harm that can depend on earlier records, reads or subscriptions. For example, a tombstone that has expired leaves no trace
/// in the logs, so only the run's facts show that a replica has missed it.
const HARMS: [Finding; 7] = [
    Finding::LostInCompaction,
    Finding::Skipped,
    Finding::SkippedWithoutGroup,
    Finding::StoredTwice,
    Finding::ReadTwice,
    Finding::OutOfOrder,
    Finding::Gap,
];

/// The accounting of a run from its beginning, which goes on beside one that begins later.
#[derive(Clone, Debug)]
pub struct EarlierRun {
    account: Box<ClientAccounting>,
    /// The report at the time when the later accounting began.
    before: Rc<ClientImpactReport>,
}

impl EarlierRun {
    /// Takes the accounting of all facts up to the present state of `world`.
    pub(crate) fn new(world: &World, mut account: ClientAccounting) -> EarlierRun {
        // Only the longest wait is kept, so one from before this point would hide the later ones.
        account.tallies.clients.iter_mut().for_each(|(_, tally)| tally.unread = None);
        account.tallies.partitions.iter_mut().for_each(|(_, tally)| tally.unread = None);
        account.end_waits_of_absent_readers(world);
        EarlierRun { before: Rc::new(account.report(world)), account: Box::new(account) }
    }

    /// Processes the facts that have just been drained from `world`.
    pub(crate) fn on_facts(&mut self, world: &World, facts: &[TraceEntry]) {
        self.account.on_facts(world, facts);
    }

    pub(super) fn on_fact(&mut self, number: u64, entry: &TraceEntry) {
        self.account.on_fact(number, entry);
    }

    /// Makes the present state of `world` the beginning of the later accounting.
    pub(crate) fn extended_to(self, world: &World) -> EarlierRun {
        EarlierRun::new(world, *self.account)
    }

    /// Whether compaction has lost a record since the later accounting began.
    pub(crate) fn has_new_loss(&self, world: &World) -> bool {
        self.account.report(world).findings.count(Finding::LostInCompaction) > self.before.findings.count(Finding::LostInCompaction)
    }

    /// Adds the harm and the waits for reads since the later accounting began, unless its `tallies` count them already.
    pub(super) fn add_new_harm(&self, world: &World, now: Micros, tallies: &mut Tallies) {
        let (whole, before, nothing) = (self.account.report_until(world, now), &self.before, ClientStats::default());
        for harm in HARMS {
            let count = whole.findings.count(harm).saturating_sub(before.findings.count(harm) + tallies.findings.count(harm));
            let case = whole.findings.worst(harm);
            if let Some(case) = case.filter(|_| count > 0 && harm == Finding::LostInCompaction) {
                tallies.partition(&case.partition).lost += count;
            }
            tallies.findings.add(harm, count, case.cloned());
        }
        for of in &whole.clients {
            let later = of.tally.harm_since(before.client(&of.client).unwrap_or(&nothing), before.until);
            later.iter().for_each(|later| tallies.clients.entry(of.client.clone()).or_default().raise_to(later));
        }
        for (partition, tally) in &whole.partitions {
            let later = tally.harm_since(before.partition(partition).unwrap_or(&nothing), before.until);
            later.iter().for_each(|later| tallies.partition(partition).raise_to(later));
        }
    }
}

impl ClientAccounting {
    /// Lets no record wait for a reader that is not running, until it starts again. That wait is no effect of what happens later.
    fn end_waits_of_absent_readers(&mut self, world: &World) {
        let members = self.groups.iter().flat_map(|(node, groups)| groups.iter().map(move |group| (node, group)));
        let running = Vec::from_iter(members.chain(self.offset_groups.iter()).filter(|(node, _)| world.is_up(**node)));
        for (client, reader) in self.partitions.iter_mut().flat_map(|(_, of)| of.readers.iter_mut()) {
            let is_running = match client {
                ReportedClient::Group(group) => running.iter().any(|(_, other)| *other == group),
                ReportedClient::Consumer(node) | ReportedClient::Producer(node) => world.is_up(*node),
            };
            if !is_running {
                (reader.is_done, reader.waits_since) = (true, None);
            }
        }
    }
}

impl ClientStats {
    /// The harm that these statistics have in addition to those `before`, which are from the time `at`. `None` if there is none.
    fn harm_since(&self, before: &ClientStats, at: Micros) -> Option<ClientStats> {
        let later = ClientStats {
            unread: self.unread.clone().filter(|wait| wait.to > at).map(|wait| ClientWait { from: wait.from.max(at), ..wait }),
            skipped: self.skipped.saturating_sub(before.skipped),
            stored_twice: self.stored_twice.saturating_sub(before.stored_twice),
            read_twice: self.read_twice.saturating_sub(before.read_twice),
            out_of_order: self.out_of_order.saturating_sub(before.out_of_order),
            ..ClientStats::default()
        };
        (later != ClientStats::default()).then_some(later)
    }

    fn raise_to(&mut self, other: &ClientStats) {
        other.unread.iter().for_each(|wait| wait.keep_if_longest(&mut self.unread));
        self.skipped = self.skipped.max(other.skipped);
        self.stored_twice = self.stored_twice.max(other.stored_twice);
        self.read_twice = self.read_twice.max(other.read_twice);
        self.out_of_order = self.out_of_order.max(other.out_of_order);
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
