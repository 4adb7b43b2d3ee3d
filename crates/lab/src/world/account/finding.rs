//! The kinds of harm that a run can do, and the reasons why harm cannot be ruled out. Verdicts on promises are made from these.

use super::history::FactAt;
use super::report::ReportedClient;
use crate::kafka::record::TopicPartition;
use crate::sim::{Micros, SortedMap};
use std::ops::Range;

/// Something that was observed in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Finding {
    // ---- harm
    /// Acknowledged records were lost.
    Lost,
    /// Records were acknowledged and never stored, because they had the sequence numbers of other records.
    Discarded,
    /// An external client reported records as delivered because a later batch was acknowledged, but they are not stored.
    AssumedStored,
    /// After compaction, a current or former leader lacks the latest acknowledged record of a key. It has a deleted or aborted value instead.
    LostInCompaction,
    /// Records were lost after a consumer had read them.
    LostAfterRead,
    /// Records that were sent with acks=0 are not stored.
    MissingWithoutAck,
    /// Records were stored a second time.
    StoredTwice,
    /// Records failed and are missing, although a later record with the same key was acknowledged.
    Gap,
    /// Records were stored or read after a later record with the same key.
    OutOfOrder,
    /// A group passed records without reading them, or lost the chance to read them.
    Skipped,
    /// The same for a simulated consumer without a group.
    SkippedWithoutGroup,
    /// A `read_committed` consumer read records whose transaction was not committed.
    AbortedRead,
    /// A group read records again.
    ReadTwice,
    /// A group read a record that was then lost, and also the copy that its producer's retry stored.
    RetryReadAgain,
    /// A producer gave up on records.
    WriteFailed,
    /// A broker gave up writing a record to a dead-letter queue.
    DeadLetterFailed,
    /// Transactions failed or timed out.
    TransactionFailed,
    /// A pipeline's committed output was lost.
    LostOutput,
    /// The log has committed output that its pipeline did not commit, for example because the abort marker was lost.
    AbortedOutputCommitted,
    /// Committed transactions processed input records twice.
    EffectTwice,
    /// A transaction committed the offsets of input records that only an aborted transaction had processed.
    NoEffect,
    /// A group that commits its offsets in transactions skipped records.
    SkippedInput,
    /// An external client sent records that were neither acknowledged nor stored. This is harm only if it took them for stored.
    NeverStored,
    // ---- the longest waits, which are harm if they exceed a promised time
    /// The delay between storing a record and reading it.
    ReadDelay,
    /// The time without an acknowledgement.
    WriteDelay,
    /// The time that the commit of a transaction took.
    CommitDelay,
    /// The time in which clients could not reach a leader of a partition.
    Offline,
    // ---- doubts
    /// Acknowledged records are missing on some replica of a partition whose leader is missing or cut off at the end.
    Unreplicated,
    /// The same for records that a consumer has read.
    UnreplicatedRead,
    /// A topic was deleted while acknowledged records were above the high watermark of a partition without a leader.
    DeletedUnreplicated,
    /// Replicas hold different records with the same offset and leader epoch.
    DivergedReplicas,
    /// The leader of a deleted topic acknowledged records, and a new topic with the same name has records at their offsets.
    WrittenToDeletedTopic,
    /// Acknowledged records of an external client are gone, but an equal record of another write is stored.
    UncertainLoss,
    /// Like [`Finding::AssumedStored`], but the client may have reported the failure instead: its library is unknown, or it may have
    /// run out of time or retries.
    PossiblyAssumedStored,
    /// Records have the same content as earlier ones, in a topic to which clients write equal records on purpose.
    EqualContents,
    /// Records are stored twice if a transaction that is still open commits.
    OpenDuplicate,
    /// More records were appended to dead-letter queues than distinct ones were acknowledged.
    RepeatedDeadLetter,
    /// The contents of an external client's records were not recorded.
    UnknownContents,
    /// A compacted partition has records whose keys were not recorded, and a new leader, which may have missed a tombstone or a marker.
    UnknownKeys,
    /// Compaction removed a tombstone or an aborted record, another broker led the partition later, and then the topic was deleted.
    DeletedAfterCompaction,
    /// Requests failed, and the records do not show whether a retry changed their order.
    UncertainOrder,
    /// After a failure, a record of a producer without idempotence follows one whose timestamp is not older.
    OlderTimestamp,
    /// An application has sent an acknowledged record again, and that copy has replaced a later value of its key.
    OldValueRepeated,
    /// An application's record is neither acknowledged nor stored, and a later one with the same key was acknowledged.
    PossibleGap,
    /// A simulated producer's record is neither stored nor failed, and a later one with the same key was acknowledged.
    Overtaken,
    /// A producer wrote keys to several partitions. Kafka keeps the order only within a partition.
    KeyInSeveralPartitions,
    /// Several groups read a partition under one client id.
    SharedClientId,
    /// A group whose consumers assign their partitions themselves read the same records as an external consumer whose group is unknown.
    UnattributedReads,
    /// An external consumer with `assign` disconnected or read records again before it first committed their partition for a group.
    RestartedBeforeCommit,
    /// An external consumer fetched records that its group had fetched before. One of the copies may never have left a client's buffer.
    FetchedAgain,
    /// The longest time from storing a record to another fetch of it, if an external consumer had fetched it and not committed it.
    RefetchDelay,
    /// An external client read committed records again on another connection. That may be a second consumer with the same client id.
    SeekOrOtherConsumer,
    /// The longest time that a record waited at the position of an external consumer with an unknown group, until a group began to read.
    PossibleRestart,
    /// A group began after records that an external consumer with an unknown group had not reached.
    PossibleSkipAtRestart,
    /// An external consumer with `assign` has passed records of a partition, and has committed only other partitions.
    PassedWithoutCommit,
    /// A consumer got records after their topic had been replaced. Neither their delay nor an earlier read of them is known.
    ReadOfFormerTopic,
    /// A group passed records that only an external consumer with an unknown group has read.
    PossibleSkip,
    /// A group passed a record of an external client, and has read only another one with the same key and value.
    PassedEqualRecord,
    /// A group had not read records when the run ended.
    Unread,
    /// Retention or `delete-records` removed records that a running group had not read. It has not passed them, or had no position yet.
    RemovedUnread,
    /// The same for records from before a group's start, while it waited for its first position. It may not have wanted them.
    RemovedBeforeStart,
    /// A group missed records that were written between its deletion and its next position.
    PassedWhileDeleted,
    /// An external consumer without a group passed records without reading them.
    PassedWithoutGroup,
    /// A share group acquired records that none of its members has received.
    Undelivered,
    /// An external group began anew, went back or looked up an offset, and then left out records that it had fetched and not committed.
    PossiblyDropped,
    /// An external group rejoined or went back, and had not fetched its uncommitted records again when the run ended.
    PendingRefetch,
    /// An external group that has gone back had fetched acknowledged records that are lost.
    FetchedAndLost,
    /// A group's first position in a partition came long after records had been written for the running group, and passed over them.
    LateStart,
    /// A reader's first position passed over records that were written while it was joining. That alone breaks no promise.
    PassedWhileJoining,
    /// A consumer has never had a position in partitions that it subscribes to and that have records.
    NeverStarted,
    /// Acknowledged records belong to a transaction that is still open.
    OpenTransaction,
    /// Records of a committed transaction have no marker, so `read_committed` consumers can't read them.
    HangingTransaction,
    /// The log has committed records that their producer did not commit. `read_committed` consumers can read them.
    AbortUndone,
    /// A transaction of an external client was aborted while a write had no ack. The client may have given up on it.
    AbortedWhileWaiting,
    /// A failed batch was stored, and only the ack of a later batch confirms it. The client may have given up on it by then.
    AcknowledgedImplicitly,
    /// Records had no outcome when the run ended, or when their producer was killed.
    PendingWrites,
    /// Records were still waiting for a group or consumer when the run ended.
    PendingReads,
    /// A pipeline may have processed input records twice or not at all, and its output does not show it.
    UncertainEffect,
    /// After an abort, a pipeline neither read its input again nor had the usual number of outputs. It may filter, merge or divert records.
    PossibleOmission,
    /// A pipeline committed past input that it may have dropped with its buffer, and its outputs do not account for that input.
    PossiblyDroppedInput,
    /// A pipeline committed past input whose output seems to be in a transaction that is still open.
    PassedOpenOutput,
    /// A pipeline repeated outputs only after it had gone back in its input, or in transactions that committed no new offset.
    PossibleRepeat,
    /// A pipeline that commits its offsets and its outputs in different transactions aborted output or read input again.
    SeparateCommit,
    /// A producer committed transactions although some of their records were never stored. It may have written others in their place.
    MissingFromCommit,
    /// A client library aborted transactions by itself, and may have reported their commits as successful.
    SilentAbort,
    /// A pipeline read aborted records, and a transaction committed past them.
    AbortedInput,
    /// A pipeline committed offsets outside of its transactions.
    PlainCommit,
    /// A request that an external producer must complete before it writes was struck by a fault, or never succeeded.
    DelayedStart,
    /// The longest time for which a consumer could not begin to read: an external one after a fault, or a simulated one that then gave up.
    DelayedJoin,
    /// The longest time in which only a deposed leader served a partition: the metadata named none, or one that had not taken office.
    PartlyOffline,
    /// Partitions have no leader at the end.
    StillOffline,
    /// Partitions had no leader when their topic was deleted.
    DeletedOffline,
    /// A partition was offline for longer than promised, and an external client may have held records back meanwhile.
    HiddenWait,
    /// The longest time that a write or a commit of an external client may have taken, if it waited inside the client.
    HeldBack,
    /// The recording begins with a stored world, so the earlier reads, writes and waits are not known.
    BeginningDiscarded,
    /// The recording was cut short.
    EndMissing,
    /// The requests of real clients lead to another end than they did when they were recorded, so the run is not theirs.
    ReplayedDifferently,
    /// A stream left records out, so the run had less load than its scenario asks for.
    OmittedFromStream,
    /// An admin request that a later one had replaced deleted a topic, or changed its retention. Nobody wanted what that removes.
    OutdatedRemoval,
}

impl Finding {
    /// The doubts about the run as a whole. They concern every promise about records or times.
    pub(crate) const RUN_DOUBTS: [Finding; 5] = [
        Finding::ReplayedDifferently,
        Finding::EndMissing,
        Finding::BeginningDiscarded,
        Finding::OmittedFromStream,
        Finding::DivergedReplicas,
    ];

    /// The doubts that leave open whether an acknowledged record is stored, in the order of importance.
    pub(crate) const LOSS_DOUBTS: [Finding; 12] = [
        Finding::OutdatedRemoval,
        Finding::MissingFromCommit,
        Finding::SilentAbort,
        Finding::UncertainLoss,
        Finding::PossiblyAssumedStored,
        Finding::Unreplicated,
        Finding::DeletedUnreplicated,
        Finding::DivergedReplicas,
        Finding::WrittenToDeletedTopic,
        Finding::HangingTransaction,
        Finding::UnknownKeys,
        Finding::DeletedAfterCompaction,
    ];

    /// The kinds of harm to transactions and their readers. The statistics of a client do not count them.
    pub const TRANSACTION_HARMS: [Finding; 5] =
        [Finding::TransactionFailed, Finding::AbortedRead, Finding::AbortUndone, Finding::EffectTwice, Finding::NoEffect];

    /// Whether this doubt rests on a sign of harm: an acknowledged record may be lost, or may not have taken effect exactly once,
    /// or an aborted record is readable.
    pub(crate) fn suggests_harm(self) -> bool {
        use Finding::{AbortUndone, AbortedInput, PassedOpenOutput, PossibleOmission, PossibleRepeat, PossibleSkip, SeparateCommit};
        Finding::LOSS_DOUBTS.contains(&self)
            || matches!(
                self,
                PossibleSkip
                    | Finding::PassedEqualRecord
                    | Finding::RemovedUnread
                    | PossibleOmission
                    | Finding::PossiblyDroppedInput
                    | PassedOpenOutput
                    | PossibleRepeat
                    | SeparateCommit
                    | AbortedInput
                    | AbortUndone
            )
    }
}

/// The worst instance of a finding: the affected record or partition, and the time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WorstCase {
    pub partition: TopicPartition,
    /// The offset of the first affected record, or -1 if the whole partition is affected.
    pub offset: i64,
    /// The client that waited, that read the record, or that should have read it.
    pub client: Option<ReportedClient>,
    pub from: Micros,
    pub to: Micros,
    /// The number of the fact that shows the problem.
    pub(crate) fact: Option<u64>,
}

impl WorstCase {
    /// The case of a record. `shown` is the fact that shows the problem; without one, the time is `now`.
    pub(super) fn of_record(partition: &TopicPartition, offset: i64, shown: Option<FactAt>, now: Micros) -> WorstCase {
        let at = shown.map_or(now, |shown| shown.at);
        WorstCase { partition: partition.clone(), offset, client: None, from: at, to: at, fact: shown.map(|shown| shown.fact) }
    }

    /// The case of a record that has waited for a reader during `time`. `fact` is the read, if there was one.
    pub(super) fn of_wait(
        partition: &TopicPartition,
        offset: i64,
        client: &ReportedClient,
        time: Range<Micros>,
        fact: Option<u64>,
    ) -> Self {
        WorstCase { partition: partition.clone(), offset, client: Some(client.clone()), from: time.start, to: time.end, fact }
    }

    pub fn duration(&self) -> Micros {
        self.to - self.from
    }

    /// The instant at which the problem was worst. For an interval, this is just before its end.
    pub fn at(&self) -> Micros {
        if self.from < self.to { self.to - 1 } else { self.to }
    }
}

/// The findings of a run, each with the number of affected records and its worst case.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Findings(SortedMap<Finding, (u64, Option<WorstCase>)>);

impl Findings {
    /// The number of affected records, summed over all partitions and groups.
    pub fn count(&self, finding: Finding) -> u64 {
        self.0.get(&finding).map_or(0, |(count, _)| *count)
    }

    /// The longest case of a wait, or the earliest case of any other finding.
    pub fn worst(&self, finding: Finding) -> Option<&WorstCase> {
        self.0.get(&finding)?.1.as_ref()
    }

    /// The duration of the worst case, or 0.
    pub fn longest(&self, finding: Finding) -> Micros {
        self.worst(finding).map_or(0, WorstCase::duration)
    }

    pub(super) fn add(&mut self, finding: Finding, count: u64, case: Option<WorstCase>) {
        if count == 0 {
            return;
        }
        let (known_count, known) = self.0.entry(finding).or_default();
        *known_count += count;
        if case.as_ref().is_some_and(|case| known.as_ref().is_none_or(|known| (case.to, case.offset) < (known.to, known.offset))) {
            *known = case;
        }
    }

    /// Keeps a wait if it is the longest so far.
    pub(super) fn add_wait(&mut self, finding: Finding, case: WorstCase) {
        if case.duration() > self.longest(finding) {
            self.0.insert(finding, (1, Some(case)));
        }
    }
}
