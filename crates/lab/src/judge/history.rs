//! The history of a run: what clients asked for and were told, and what the leaders wrote.

use crate::kafka::record::{OffsetRange, RecordDigest, RecordId, TopicPartition};
use crate::ledger::OffsetAndEpoch;
use crate::sim::{Micros, NodeId};
use std::rc::Rc;

/// An index into [`History::logs`]. A topic that is deleted and created again has new logs.
pub(super) type LogId = usize;
/// An index into [`History::events`], which is also the order in time.
pub(super) type EventId = usize;
/// The number of a transaction as its producer sees it. A coordinator can see two where the producer sees one (KAFKA-17754).
pub(super) type TransactionId = usize;
pub(super) type Group = Rc<str>;

/// The leader epoch of a log whose topic the controllers have lost. Its records are gone, although brokers may still have them.
pub(super) const LOST_EPOCH: i32 = i32::MAX;

/// Why a history is not that of the whole run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flaw {
    /// The recording begins with a stored world.
    BeginningDiscarded,
    /// The recording was cut short.
    EndMissing,
    /// The requests of real clients lead to another end than they did when they were recorded.
    ReplayedDifferently,
    /// A stream left records out, so the run had less load than its scenario asks for.
    StreamShortened,
}

#[derive(Clone, Debug, Default)]
pub(super) struct History {
    pub(super) events: Vec<Event>,
    /// The partition of each log.
    pub(super) logs: Vec<TopicPartition>,
    /// The events before this one only describe the state in which the recording began. Their harm does not count.
    pub(super) first: EventId,
    pub(super) began_at: Micros,
    /// When the run ended and when its faults were healed, if it has been settled.
    pub(super) ended_at: Option<Micros>,
    pub(super) healed_at: Option<Micros>,
}

#[derive(Clone, Debug)]
pub(super) struct Event {
    pub(super) at: Micros,
    /// The number of the fact that the event comes from.
    pub(super) fact: u64,
    pub(super) node: NodeId,
    /// Whether the node is a real client, of which only the requests are known.
    pub(super) is_external: bool,
    pub(super) op: Op,
}

#[derive(Clone, Debug)]
pub(super) enum Op {
    // ---- producers
    Write(Write),
    /// The producer takes a write for stored, at `position` if it was told one.
    Ack {
        write: RecordId,
        position: Option<OffsetAndEpoch>,
    },
    Fail {
        write: RecordId,
        failure: Failure,
    },
    Transaction {
        transaction: TransactionId,
        step: TransactionStep,
    },
    // ---- consumers. Without a group, a real client reads for the one that it claims for the log.
    /// The client wants to read these partitions until its next `Want` for the group. Partition -1 stands for a whole topic.
    /// `None` says that it has closed. `from_start` says that it wants the records that are there already.
    Want {
        group: Option<Group>,
        partitions: Option<Rc<[TopicPartition]>>,
        from_start: bool,
    },
    Claim {
        group: Group,
        log: LogId,
    },
    /// A real client has looked up the offsets of a group that it is no member of.
    Lookup {
        group: Group,
    },
    Deliver {
        group: Option<Group>,
        log: LogId,
        delivery: Delivery,
    },
    /// The reader goes on at `offset`.
    Move {
        group: Option<Group>,
        log: LogId,
        offset: i64,
        by: Mover,
    },
    /// The group is deleted. One with the same name begins anew.
    Forget {
        group: Group,
    },
    /// A client was killed, or has closed its last connection.
    Exit,
    /// A member of the group has crashed: it was gone without leaving.
    Crash {
        group: Group,
    },
    // ---- logs
    Log {
        log: LogId,
        change: LogChange,
    },
    /// A fault has struck, or a request or transaction has failed. An application can react to that by writing a record again.
    Trouble,
}

/// A record of a simulated producer, or a real client's attempt to write a batch.
#[derive(Clone, Debug)]
pub(super) struct Write {
    pub(super) id: RecordId,
    /// `None` if the producer never learned the partitions of its topic.
    pub(super) log: Option<LogId>,
    pub(super) contents: Contents,
    /// The producer id of a real client, which tells processes with the same `client.id` apart. Otherwise -1.
    pub(super) producer_id: i64,
    pub(super) transaction: Option<TransactionId>,
    pub(super) wants_ack: bool,
    /// When a simulated application called `send()`, or the oldest timestamp in a real client's batch.
    pub(super) created_at: Micros,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Contents {
    /// One record, which its id identifies. `key` is a digest.
    Unique {
        key: Option<u64>,
    },
    Digests(Rc<[RecordDigest]>),
    /// Records that were not looked into. Their number and their latest timestamp tell a retry.
    Unknown {
        count: u64,
        timestamp_ms: i64,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Failure {
    /// A request has failed. The client may send its records again.
    Attempt,
    /// The write has failed for good.
    Final,
    /// A request has failed, and the client may or may not take a later ack for it.
    Unclear,
    /// The application has aborted its transaction.
    Withdrawn,
    /// `send()` threw, so the application has not committed the record, whichever transaction it joins.
    Refused,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TransactionStep {
    /// The producer asks to add offsets, or to commit. It gives up after `limit`, if that is known.
    Call {
        is_commit: bool,
        limit: Option<Micros>,
    },
    Confirmed {
        is_commit: bool,
    },
    /// The transaction has failed, or its coordinator has aborted it against the producer's will.
    Failed,
    Aborted,
    /// The client has aborted it by itself, and its application may take it for committed.
    Unclear,
}

#[derive(Clone, Debug)]
pub(super) struct Delivery {
    pub(super) ranges: Rc<[OffsetRange]>,
    pub(super) is_read_committed: bool,
    /// Whether the records were only set aside for a member of a share group.
    pub(super) is_acquisition: bool,
    /// Changes when the client begins anew or is assigned the partition again. Going back within one term is a seek.
    pub(super) term: u64,
    pub(super) connection: Option<u64>,
    /// Whether the client was assigned the partition in several groups.
    pub(super) is_ambiguous: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mover {
    /// The consumer has chosen a position, or found its committed one.
    Consumer,
    /// It has passed markers, aborted records or gaps, from this offset on.
    Fetch {
        from: i64,
        is_read_committed: bool,
    },
    Commit(Option<TransactionId>),
    Operator,
}

#[derive(Clone, Debug)]
pub(super) enum LogChange {
    /// `is_new_topic` is false for a partition that is added to a topic.
    Create {
        is_new_topic: bool,
    },
    /// `digests` are known for the records of a transaction.
    Append {
        offsets: OffsetRange,
        writes: Rc<[RecordId]>,
        producer_id: Option<i64>,
        digests: Option<Rc<[RecordDigest]>>,
    },
    Mark {
        position: OffsetAndEpoch,
        producer_id: i64,
        is_commit: bool,
    },
    /// A leader takes over. Its log has held these records.
    Lead {
        epoch: i32,
        ranges: Rc<[OffsetRange]>,
    },
    /// The controllers have lost the topic, and an empty one takes its name.
    Replace,
    /// Retention or `delete-records` has removed the records before this offset.
    Remove {
        to: i64,
    },
    Compact(Rc<[OffsetRange]>),
    Reach(Reach),
    /// A request that a later one had replaced has deleted the topic or changed its retention. Nobody wants what that removes.
    Outdated,
    /// The topic is deleted. Without a leader, nothing shows whether the records from `unsafe_from` on would have survived.
    Delete {
        unsafe_from: i64,
    },
}

/// Whether clients can reach a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reach {
    Online,
    Offline,
    /// The outage was none, because the client that was cut off had yet to come.
    Unobserved,
}
