//! The transactional batches of a partition, and what their markers made of them.

use super::PartitionAudit;
use crate::kafka::record::{Digests, OffsetRange, RecordDigest, Topic, TopicPartition};
use crate::ledger::record_set::{OffsetAndEpoch, RecordSet};
use crate::sim::{NodeId, SortedMap};
use crate::world::account::history::FactAt;
use std::ops::Range;
use std::rc::Rc;

#[derive(Clone, Debug)]
pub(super) struct TransactionalBatch {
    pub(super) producer_id: i64,
    pub(super) sender: Option<NodeId>,
    pub(super) is_external: bool,
    pub(super) topic: Topic,
    /// How many topics with this name had been deleted before.
    pub(super) incarnation: usize,
    pub(super) offsets: OffsetRange,
    pub(super) digests: Digests,
    /// The number of a fact by which all its records had been sent. Input that is read later can't have led to them.
    pub(super) sent_by: u64,
    pub(super) appended: FactAt,
}

/// Which producer has written an output to which topic, or has tried to, and the number of that fact.
#[derive(Clone, Copy)]
pub(super) struct OutputWrite<'a> {
    pub(super) producer_id: i64,
    pub(super) sender: Option<NodeId>,
    pub(super) topic: &'a Topic,
    pub(super) incarnation: usize,
    pub(super) fact: u64,
}

impl TransactionalBatch {
    pub(super) fn write(&self) -> OutputWrite<'_> {
        let TransactionalBatch { producer_id, sender, ref topic, incarnation, appended, .. } = *self;
        OutputWrite { producer_id, sender, topic, incarnation, fact: appended.fact }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Marker {
    pub(super) position: OffsetAndEpoch,
    pub(super) commit: bool,
    pub(super) appended: FactAt,
}

/// A coordinator's decision to end a transaction. The transaction need not have stored a record.
#[derive(Clone, Debug)]
pub(super) struct Decision {
    pub(super) producer_id: i64,
    pub(super) commit: bool,
    /// The fact numbers from the transaction's start to the decision.
    pub(super) facts: Range<u64>,
    /// Whether nothing but a new producer suggests that there was a transaction. An orderly restart looks the same.
    pub(super) is_presumed: bool,
}

/// The transactions of a transactional id that have no decision yet. All times are fact numbers.
#[derive(Clone, Debug, Default)]
pub(super) struct TransactionalId {
    /// When a producer began the current transaction, and when the coordinator heard of it.
    pub(super) begun: Option<u64>,
    pub(super) registered: Option<u64>,
    /// The transactions that have ended with their producer. A coordinator that has not heard of one decides nothing.
    pub(super) abandoned: Vec<AbandonedTransaction>,
    pub(super) last_decision: u64,
}

/// The parts of a [`Decision`] that are known before the producer id is.
#[derive(Clone, Debug)]
pub(super) struct AbandonedTransaction {
    pub(super) facts: Range<u64>,
    pub(super) is_presumed: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TransactionOutcome {
    Open,
    Committed,
    Aborted,
    /// The producer was told that the transaction is committed, but a marker aborts the batch.
    Undone,
    /// The transaction was aborted, but that marker is lost, and the marker of a later transaction commits the batch.
    Revived,
}

/// A transaction as its producer sees it. The coordinator may see two, because a delayed EndTxn ends the next transaction if the producer's
/// epoch stays the same (KAFKA-17754).
#[derive(Clone, Debug, Default)]
pub(super) struct ProducerTransaction {
    pub(super) acknowledged: Vec<(TopicPartition, OffsetRange)>,
    /// The records that an external client has sent in it.
    pub(super) sent: Vec<(Topic, Rc<[RecordDigest]>)>,
    pub(super) is_commit_requested: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Transactions {
    pub(super) batches: Vec<TransactionalBatch>,
    /// The markers of each producer id, in the order in which they were appended.
    pub(super) markers: SortedMap<i64, Vec<Marker>>,
    /// The acknowledged records whose producer has not asked for their commit, and those whose commit was confirmed to it.
    pub(super) unrequested: RecordSet,
    pub(super) confirmed: RecordSet,
}

impl PartitionAudit {
    /// The outcome of each transactional batch. `gone` holds the records and markers that the partition has lost.
    pub(super) fn outcomes<'a>(&'a self, gone: &'a RecordSet) -> impl Iterator<Item = (&'a TransactionalBatch, TransactionOutcome)> {
        let Transactions { batches, markers, confirmed, .. } = &self.transactions;
        batches.iter().map(|batch| {
            let markers = markers.get(&batch.producer_id).map_or(&[][..], Vec::as_slice);
            let later = &markers[markers.partition_point(|marker| marker.appended.fact < batch.appended.fact)..];
            // A deposed leader can append the marker of an earlier transaction late.
            let last = OffsetAndEpoch { epoch: batch.offsets.epoch, offset: batch.offsets.to - 1 };
            let following = || later.iter().filter(|marker| marker.position > last || marker.position.overwritten_at().is_some());
            let in_log = following().find(|marker| !gone.has(marker.position));
            // The loss of its marker does not matter to a batch that is lost too, or that was removed before another marker took the place.
            let is_in_log = || !gone.has(last) && !self.removed_before(in_log.map_or(u64::MAX, |marker| marker.appended.fact)).has(last);
            let outcome = match (following().next().map(|marker| marker.commit), in_log.map(|marker| marker.commit)) {
                (None, _) => TransactionOutcome::Open,
                (Some(false), _) if confirmed.has(last) => TransactionOutcome::Undone,
                (Some(false), Some(true)) if is_in_log() => TransactionOutcome::Revived,
                (Some(false), _) => TransactionOutcome::Aborted,
                // The commit marker was lost, and the marker of the next transaction takes its place.
                (Some(true), Some(false)) if is_in_log() => TransactionOutcome::Undone,
                // The commit marker was lost, so the transaction is open again in this log.
                (Some(true), None) if is_in_log() => TransactionOutcome::Open,
                (Some(true), _) => TransactionOutcome::Committed,
            };
            (batch, outcome)
        })
    }
}
