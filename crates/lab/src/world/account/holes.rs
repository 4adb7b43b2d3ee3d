//! Finds holes in a key's sequence of records. A hole arises when one record fails and a later record with the same key is acknowledged
//! (KAFKA-15591).
//!
//! A record sent after the error does not create a hole, because the application knew of the error and chose to continue. All records
//! without a key are treated as having the same key.

use super::finding::{Finding, WorstCase};
use super::history::FactAt;
use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::Fact;
use crate::kafka::record::{RecordId, TopicPartition};
use crate::ledger::OffsetAndEpoch;
use crate::ledger::overwrite::Overwrite;
use crate::sim::{Micros, NodeId};
use crate::world::World;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// A record without an ack.
#[derive(Clone, Debug)]
struct Unacknowledged {
    partition: TopicPartition,
    key: Option<Rc<str>>,
    /// The positions at which leaders appended the record.
    appended: Vec<OffsetAndEpoch>,
    given_up: Option<FactAt>,
    /// The offset of the first acknowledged record that has the same key and was sent after this one.
    successor: Option<i64>,
    /// The time at which the topic was deleted.
    deleted_at: Option<Micros>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Holes {
    records: BTreeMap<RecordId, Unacknowledged>,
    /// The holes that later acks need not look at, because a record that was sent after the failure has been acknowledged.
    settled: BTreeMap<RecordId, Unacknowledged>,
    /// The running producers that use transactions. A transaction with a failed record can only be aborted, which also discards the later
    /// records.
    transactional: BTreeSet<NodeId>,
}

impl Holes {
    pub(super) fn begin(world: &World) -> Holes {
        let transactional = world.producers().filter(|(node, of)| world.is_up(**node) && of.client.config().transactional_id.is_some());
        Holes { transactional: transactional.map(|(node, _)| *node).collect(), ..Holes::default() }
    }

    /// Processes the next fact of the run. `number` is the fact's sequence number.
    pub(super) fn on_fact(&mut self, number: u64, entry: &TraceEntry) {
        match &entry.fact {
            Fact::TransactionBegun { .. } => _ = self.transactional.insert(entry.node),
            Fact::RecordSent { record, partition, key, .. } if !self.transactional.contains(&entry.node) => {
                let (partition, key) = (partition.clone(), key.clone());
                self.records.insert(
                    *record,
                    Unacknowledged { partition, key, appended: Vec::new(), given_up: None, successor: None, deleted_at: None },
                );
            }
            Fact::Appended { base_offset, leader_epoch, records, .. } => {
                for (offset, record) in (*base_offset..).zip(records.iter()) {
                    // A paused broker can append a record long after its producer has given up.
                    if let Some(known) = self.records.get_mut(record).or_else(|| self.settled.get_mut(record)) {
                        known.appended.push(OffsetAndEpoch { epoch: *leader_epoch, offset });
                    }
                }
            }
            Fact::RecordFailed { record, .. } => {
                if let Some(known) = self.records.get_mut(record) {
                    known.given_up = Some(FactAt { at: entry.at, fact: number });
                }
            }
            Fact::RecordAcknowledged { record, offset, sent_at, .. } => {
                let Some(later) = self.records.remove(record) else { return };
                let mut settled = Vec::new();
                for (id, earlier) in self.records.range_mut(RecordId { number: 0, ..*record }..*record) {
                    if earlier.partition != later.partition {
                        continue;
                    }
                    if earlier.given_up.is_some_and(|given_up| given_up.at <= *sent_at) {
                        settled.push(*id);
                    } else if earlier.key == later.key {
                        earlier.successor = earlier.successor.or(*offset);
                    }
                }
                let settled = settled.iter().filter_map(|id| self.records.remove_entry(id));
                self.settled.extend(settled.filter(|(_, earlier)| earlier.successor.is_some()));
            }
            Fact::Killed | Fact::Stopped => {
                self.transactional.remove(&entry.node);
                self.records.retain(|record, of| record.producer != entry.node.0 || of.given_up.is_some() || of.successor.is_some());
            }
            Fact::TopicDeleted { topic } => {
                let all = self.records.values_mut().chain(self.settled.values_mut());
                for of in all.filter(|of| of.partition.topic == *topic && of.successor.is_some()) {
                    of.deleted_at.get_or_insert(entry.at);
                }
            }
            _ => {}
        }
    }

    pub(super) fn on_overwrite(&mut self, partition: &TopicPartition, overwrite: Overwrite) {
        let all = self.records.values_mut().chain(self.settled.values_mut());
        all.filter(|of| of.partition == *partition).flat_map(|of| &mut of.appended).for_each(|position| overwrite.rename(position));
    }

    /// Returns a finding for each hole, which is certain once the missing record has failed. Each case points to the first record after it.
    pub(super) fn cases(&self, world: &World) -> impl Iterator<Item = (Finding, WorstCase)> {
        self.records.values().chain(self.settled.values()).filter_map(|of| {
            let offset = of.successor?;
            let is_lost = |position: &OffsetAndEpoch| match of.deleted_at {
                Some(at) => world.ledger.losses_at_deletion(&of.partition, at).gone.has(*position),
                None => world.ledger.fate(&of.partition, *position).lost,
            };
            let finding = if of.given_up.is_some() { Finding::Gap } else { Finding::Overtaken };
            of.appended.iter().all(is_lost).then(|| (finding, WorstCase::of_record(&of.partition, offset, of.given_up, world.now)))
        })
    }
}
