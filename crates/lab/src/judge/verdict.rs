//! Verdicts, and the evidence that they are made from.

use super::report::{ReportedClient, Reread};
use crate::kafka::record::TopicPartition;
use crate::language::command::Promise;
use crate::ledger::OffsetAndEpoch;
use crate::sim::Micros;

/// What a run says about a promise. The order is that of importance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outcome {
    Broken,
    NotTested,
    Kept,
}

/// What has broken a promise. The order is that of importance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    /// Acknowledged records were lost.
    Lost,
    /// A producer took records for stored that no log has ever had.
    Unstored,
    /// After compaction, a key has an older value than the last acknowledged one, or none.
    LostInCompaction,
    LostAfterRead,
    StoredTwice,
    /// Records have failed, although a later one with the same key that was already on its way is acknowledged.
    MissingInBetween,
    OutOfOrder,
    /// Input records of a pipeline have taken effect twice, or not at all.
    EffectTwice,
    NoEffect,
    /// A reader has passed records without getting them, or has lost the chance to get them.
    Skipped,
    ReadTwice,
    /// A `read_committed` consumer has read records whose producer did not commit them.
    AbortedRead,
    /// A transaction is committed in one place and aborted in another.
    HalfCommitted,
    /// The log has committed a transaction that its producer did not commit.
    AbortUndone,
    /// The log has aborted a transaction whose commit was confirmed.
    CommitUndone,
    WriteDelay,
    CommitDelay,
    ReadDelay,
    Offline,
    WriteFailed,
    TransactionFailed,
    /// Records that were sent with `acks=0` are not stored. That breaks no promise.
    MissingWithoutAck,
    /// A real client's records were neither acknowledged nor stored. That is harm only if the application took them for stored.
    NeverStored,
}

impl Harm {
    /// The harms that a report names even if no promise covers them. Rereads, waits and failures are part of at-least-once delivery.
    pub const TO_RECORDS: [Harm; 15] = [
        Harm::Lost,
        Harm::Unstored,
        Harm::LostInCompaction,
        Harm::LostAfterRead,
        Harm::StoredTwice,
        Harm::MissingInBetween,
        Harm::OutOfOrder,
        Harm::EffectTwice,
        Harm::NoEffect,
        Harm::Skipped,
        Harm::AbortedRead,
        Harm::HalfCommitted,
        Harm::AbortUndone,
        Harm::CommitUndone,
        Harm::MissingWithoutAck,
    ];
}

/// Why a promise was not tested. This list is closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Gap {
    /// The recording is not the whole run.
    PartialRecording,
    /// Reads can't be assigned to one group or one consumer.
    UnknownReader,
    /// The answer depends on what happened inside a client or its application.
    InsideClient,
    /// A write, a read or a partition was still waiting after the run had settled.
    Unfinished,
    NothingToCheck,
}

/// The record or wait that shows a harm or a gap.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Witness {
    pub partition: Option<TopicPartition>,
    pub position: Option<OffsetAndEpoch>,
    /// The client that wrote or read the record, or that should have.
    pub client: Option<ReportedClient>,
    /// The interval of a wait. Otherwise both are the time of the harm.
    pub from: Micros,
    pub to: Micros,
    /// The number of the fact that shows the harm.
    pub fact: Option<u64>,
    /// For a transaction that has two outcomes, the partition in which it is committed.
    pub committed_in: Option<TopicPartition>,
}

impl Witness {
    pub fn duration(&self) -> Micros {
        self.to - self.from
    }

    /// The instant of the harm. For a wait, this is just before its end.
    pub fn at(&self) -> Micros {
        if self.from < self.to { self.to - 1 } else { self.to }
    }
}

/// A harm to `count` records.
#[derive(Clone, Debug)]
pub(super) struct Case {
    pub(super) harm: Harm,
    pub(super) count: u64,
    pub(super) witness: Witness,
}

/// What a predicate has found.
#[derive(Clone, Debug, Default)]
pub(super) struct Evidence {
    /// How many records, transactions or partitions the promise applies to.
    pub(super) checked: u64,
    /// The records that a reader was not expected to get: they came while it was joining, or just before the end.
    pub(super) unchecked: u64,
    pub(super) cases: Vec<Case>,
    /// The reason that comes first, with the number of records that it concerns and the first of them.
    pub(super) gap: Option<(Gap, u64, Witness)>,
    pub(super) longest_wait: Option<Witness>,
    pub(super) rereads: Vec<(ReportedClient, Reread)>,
}

impl Evidence {
    pub(super) fn add(&mut self, harm: Harm, count: u64, witness: Witness) {
        self.cases.push(Case { harm, count, witness });
    }

    pub(super) fn add_gap(&mut self, gap: Gap, count: u64, witness: Witness) {
        match &mut self.gap {
            Some((known, total, _)) if *known == gap => *total += count,
            Some((known, ..)) if *known < gap => {}
            _ => self.gap = Some((gap, count, witness)),
        }
    }
}

/// The outcome for a promise, with its evidence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verdict {
    pub promise: Promise,
    pub outcome: Outcome,
    /// Set if the promise is broken.
    pub harm: Option<Harm>,
    /// Set if it was not tested.
    pub gap: Option<Gap>,
    /// The number of records that the harm or the gap concerns. For a kept promise, the number that was checked.
    pub records: u64,
    /// For a kept promise about reading, the records that came while a reader was joining, or just before the end.
    pub unchecked: u64,
    /// The first record or the longest wait. A kept promise has one only if it is about a time.
    pub witness: Option<Witness>,
    /// Whether the harm showed only after the end of the run, while it settled.
    pub is_after_end: bool,
    /// The largest range of records that was read twice.
    pub reread: Option<Reread>,
    /// For [`Promise::Answer`], the output of `describe`.
    pub answer: Vec<String>,
}

impl Verdict {
    pub(super) fn new(promise: &Promise, evidence: Evidence, ended_at: Option<Micros>) -> Verdict {
        let empty = Verdict::not_tested(promise, Gap::NothingToCheck);
        if let Some(harm) = evidence.cases.iter().map(|case| case.harm).min() {
            let cases = || evidence.cases.iter().filter(|case| case.harm == harm);
            let is_counted = |other: Harm| other == harm || (harm, other) == (Harm::Lost, Harm::Unstored);
            let witness = worst(cases()).cloned();
            let rereads = evidence.rereads.iter().map(|(_, reread)| reread);
            return Verdict {
                outcome: Outcome::Broken,
                harm: Some(harm),
                gap: None,
                records: evidence.cases.iter().filter(|case| is_counted(case.harm)).map(|case| case.count).sum(),
                is_after_end: witness.as_ref().zip(ended_at).is_some_and(|(witness, end)| witness.to > end),
                witness,
                reread: rereads.min_by_key(|reread| reread.first - reread.last).cloned(),
                ..empty
            };
        }
        match (evidence.gap, evidence.checked) {
            (Some((gap, records, witness)), _) => Verdict { gap: Some(gap), records, witness: Some(witness), ..empty },
            (None, 0) => empty,
            (None, records) => Verdict {
                outcome: Outcome::Kept,
                gap: None,
                records,
                unchecked: evidence.unchecked,
                witness: evidence.longest_wait,
                ..empty
            },
        }
    }

    pub(super) fn not_tested(promise: &Promise, gap: Gap) -> Verdict {
        let (promise, outcome, gap) = (promise.clone(), Outcome::NotTested, Some(gap));
        Verdict {
            promise,
            outcome,
            gap,
            harm: None,
            records: 0,
            unchecked: 0,
            witness: None,
            is_after_end: false,
            reread: None,
            answer: Vec::new(),
        }
    }

    /// The instant of the harm, if the promise is broken.
    pub fn harmed_at(&self) -> Option<Micros> {
        self.harm.and(self.witness.as_ref()).map(Witness::at)
    }
}

/// The longest wait, or else the earliest case.
pub(super) fn worst<'a>(cases: impl Iterator<Item = &'a Case>) -> Option<&'a Witness> {
    cases.map(|case| &case.witness).min_by_key(|it| (-it.duration(), it.to, it.position.map(|position| position.offset)))
}
