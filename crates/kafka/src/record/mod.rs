//! Records, batches, and the names of topics and partitions.

pub mod compression;
pub mod coordinator;
mod coordinator_size;
mod digest;
pub mod format;
mod history;
mod outline;
pub mod recorded;
mod sent;
pub mod share;
mod validator;

use coordinator::CoordinatorRecord;
pub use digest::{Digests, RecordDigest};
pub use history::History;
pub(crate) use outline::{Outlines, RecordOutline};
pub use sent::{KeyAndValue, RawRecords, RecordsUnavailable};
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::rc::Rc;
pub use validator::NO_TIMESTAMP;

/// A topic's name.
pub type Topic = Rc<str>;

/// The internal topic in which the group coordinators keep groups and their offsets.
pub const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// The internal topic in which the transaction coordinators keep transactions.
pub const TRANSACTION_TOPIC: &str = "__transaction_state";

/// Whether this is one of Kafka's internal topics (Topic.isInternal). The page shows no columns for internal topics.
pub fn is_internal(topic: &str) -> bool {
    matches!(topic, OFFSETS_TOPIC | TRANSACTION_TOPIC | "__share_group_state")
}

/// Whether Kafka accepts this name for a topic (Topic.validate).
pub fn is_valid_topic_name(name: &str) -> bool {
    let letters = name.bytes().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'_' | b'-'));
    letters && !name.is_empty() && name.len() <= 249 && name != "." && name != ".."
}

/// A topic's id. A topic that is recreated with the same name gets a new id (KIP-516).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TopicId(pub u32);

/// The id of a broker's log directory (KIP-858). An empty directory that replaces a failed one has another id.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct DirectoryId(pub u64);

impl DirectoryId {
    /// The placeholder id used while a broker with several log directories has not reported which directory holds a replica.
    pub(crate) const UNASSIGNED: DirectoryId = DirectoryId(0);
}

/// A topic name and partition number. Displays as in Kafka: `orders-0`.
#[derive(Clone, Debug, Eq, Serialize, Deserialize)]
pub struct TopicPartition {
    pub topic: Topic,
    pub partition: i32,
}

impl TopicPartition {
    pub fn new(topic: &Topic, partition: i32) -> Self {
        TopicPartition { topic: topic.clone(), partition }
    }
}

// Topic names are shared `Rc`s, so a pointer comparison usually avoids comparing the strings.
impl PartialEq for TopicPartition {
    fn eq(&self, other: &Self) -> bool {
        self.partition == other.partition && (Rc::ptr_eq(&self.topic, &other.topic) || self.topic == other.topic)
    }
}

impl Hash for TopicPartition {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.topic, self.partition).hash(state);
    }
}

impl PartialOrd for TopicPartition {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for TopicPartition {
    fn cmp(&self, other: &Self) -> Ordering {
        compare_topics(&self.topic, &other.topic).then_with(|| self.partition.cmp(&other.partition))
    }
}

/// Compares topic names lexicographically, with a fast path for the same `Rc`.
pub(crate) fn compare_topics(one: &Topic, other: &Topic) -> Ordering {
    if Rc::ptr_eq(one, other) { Ordering::Equal } else { one.cmp(other) }
}

impl fmt::Display for TopicPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.partition)
    }
}

/// Identifies a record by its producer and send number. The id stays the same across retries and replication.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RecordId {
    /// The producer's node id.
    pub producer: i32,
    /// How many records the producer sent before this record.
    pub number: u32,
}

/// The records from offset `from` up to but not including `to` that were written in one leader epoch. Offsets alone don't identify
/// records, because different epochs can write different records at the same offset (KIP-101).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct OffsetRange {
    pub epoch: i32,
    pub from: i64,
    pub to: i64,
}

impl OffsetRange {
    /// Appends this range to a list, or extends the list's last range if this one follows it directly.
    pub fn append_to(self, ranges: &mut Vec<OffsetRange>) {
        match ranges.last_mut() {
            Some(last) if (last.epoch, last.to) == (self.epoch, self.from) => last.to = self.to,
            _ => ranges.push(self),
        }
    }
}

/// The name and value of each header of a record, or `None` if it has no header.
pub type Headers = Option<Rc<Vec<(Rc<str>, Option<Rc<str>>)>>>;

/// What an application passes to `send` (`ProducerRecord`).
#[derive(Clone, Debug, Default)]
pub struct ProducerRecord {
    pub topic: Topic,
    /// The target partition, or `None` to let the partitioner choose.
    pub partition: Option<i32>,
    pub key: Option<Rc<str>>,
    pub value: Option<Rc<str>>,
    pub headers: Headers,
    /// See [`Record::filler_bytes`].
    pub filler_bytes: u32,
}

/// The character that fills a value up to its size.
pub const FILLER: char = '.';

/// A Kafka record.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Record {
    /// The id given when the record was sent. `None` for records that Kafka writes itself, such as coordinator records and markers.
    pub id: Option<RecordId>,
    pub key: Option<Rc<str>>,
    /// The record's value, or `None` for a tombstone.
    pub value: Option<Rc<str>>,
    /// The CreateTime, in milliseconds.
    pub timestamp_ms: i64,
    /// The typed contents of a coordinator record or transaction marker. For such records, `key` and `value` hold at most a short text
    /// summary.
    pub coordinator: Option<Rc<coordinator::CoordinatorRecord>>,
    pub headers: Headers,
    /// How many bytes of [`FILLER`] follow `value`. They count for every size, and take no memory.
    pub filler_bytes: u32,
}

impl Record {
    /// The value with its filler, as a real client gets it.
    pub fn whole_value(&self) -> Option<String> {
        Some(self.value.as_deref()?.chars().chain(std::iter::repeat_n(FILLER, self.filler_bytes as usize)).collect())
    }

    /// The name and value of each header.
    pub fn headers(&self) -> &[(Rc<str>, Option<Rc<str>>)] {
        self.headers.as_deref().map_or(&[], Vec::as_slice)
    }

    /// The size of the headers in bytes, with one byte for each length.
    pub(crate) fn header_bytes(&self) -> i32 {
        self.headers().iter().map(|(name, value)| 2 + name.len() + value.as_deref().map_or(0, str::len)).sum::<usize>() as i32
    }

    /// The size in bytes without the batch header, as both the producer's accumulator and the broker count it.
    pub(crate) fn size_bytes(&self) -> i32 {
        let text = |t: &Option<Rc<str>>| t.as_ref().map_or(0, |t| t.len() as i32);
        match self.coordinator.as_deref().and_then(CoordinatorRecord::size_bytes) {
            Some(size) => size as i32,
            None => 12 + text(&self.key) + text(&self.value) + self.filler_bytes as i32 + self.header_bytes(),
        }
    }

    /// The epoch of the transaction coordinator that wrote this marker, or -1.
    pub fn coordinator_epoch(&self) -> i32 {
        match self.coordinator.as_deref() {
            Some(CoordinatorRecord::EndMarker { coordinator_epoch, .. }) => *coordinator_epoch,
            _ => -1,
        }
    }
}

/// The size of a record batch's header (DefaultRecordBatch.RECORD_BATCH_OVERHEAD).
pub(crate) const BATCH_HEADER_BYTES: i32 = format::HEADER_BYTES as i32;

/// The producer id of a batch that isn't idempotent.
pub const NO_PRODUCER_ID: i64 = -1;

/// Whether a batch holds ordinary records, transactional records or a marker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum BatchKind {
    /// Ordinary records.
    Data,
    /// Records that belong to a transaction.
    Transactional,
    /// A COMMIT marker.
    Commit,
    /// An ABORT marker.
    Abort,
}

/// A record batch (format v2). The leader sets the offsets and the leader epoch; the producer sets all other fields.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RecordBatch {
    pub base_offset: i64,
    /// The last offset of the batch. It stays the same even if compaction removes the record at this offset.
    pub last_offset: i64,
    /// The epoch of the leader that appended the batch.
    pub leader_epoch: i32,
    /// The producer id, or [`NO_PRODUCER_ID`] if the batch isn't idempotent.
    pub producer_id: i64,
    /// The producer epoch, or -1 if the batch isn't idempotent.
    pub producer_epoch: i16,
    /// The sequence number of the first record, or -1.
    pub base_sequence: i32,
    pub kind: BatchKind,
    pub records: BatchRecords,
}

/// The immutable records of a batch.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum BatchRecords {
    /// Records from simulated clients or from Kafka itself, each with its offset delta.
    Simulated(Rc<[(i32, Record)]>),
    /// Records from a stock client, kept as bytes.
    Raw(Rc<RawRecords>),
    /// Records that a `fill` command has added.
    History(Rc<History>),
}

impl From<Vec<(i32, Record)>> for BatchRecords {
    fn from(records: Vec<(i32, Record)>) -> BatchRecords {
        BatchRecords::Simulated(records.into())
    }
}

impl BatchRecords {
    pub fn len(&self) -> usize {
        match self {
            BatchRecords::Simulated(records) => records.len(),
            BatchRecords::Raw(sent) => sent.len(),
            BatchRecords::History(history) => history.count as usize,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Each simulated record with its offset delta. Empty for a stock client's batch and for history.
    pub fn simulated(&self) -> &[(i32, Record)] {
        match self {
            BatchRecords::Simulated(records) => records,
            BatchRecords::Raw(_) | BatchRecords::History(_) => &[],
        }
    }
}

impl RecordBatch {
    /// Creates a batch that has no producer id and has not been appended yet.
    pub fn new(records: impl IntoIterator<Item = Record>) -> RecordBatch {
        let records: Rc<[(i32, Record)]> = (0..).zip(records).collect();
        RecordBatch {
            base_offset: 0,
            last_offset: (records.len() as i64 - 1).max(0),
            leader_epoch: -1,
            producer_id: NO_PRODUCER_ID,
            producer_epoch: -1,
            base_sequence: -1,
            kind: BatchKind::Data,
            records: BatchRecords::Simulated(records),
        }
    }

    /// The sequence number of the last record; it wraps from 2147483647 to 0 (DefaultRecordBatch.incrementSequence).
    pub fn last_sequence(&self) -> i32 {
        if self.base_sequence < 0 {
            return -1;
        }
        let last = i64::from(self.base_sequence) + (self.last_offset - self.base_offset);
        (last % (i64::from(i32::MAX) + 1)) as i32
    }

    /// Whether both batches are idempotent, and have the same producer id and epoch.
    pub fn has_same_producer(&self, other: &RecordBatch) -> bool {
        self.producer_id != NO_PRODUCER_ID && (self.producer_id, self.producer_epoch) == (other.producer_id, other.producer_epoch)
    }

    /// The size in bytes, with the header.
    pub fn size_bytes(&self) -> i32 {
        match &self.records {
            BatchRecords::Simulated(records) => BATCH_HEADER_BYTES + records.iter().map(|(_, r)| r.size_bytes()).sum::<i32>(),
            BatchRecords::Raw(sent) => sent.size_bytes(),
            BatchRecords::History(history) => history.size_bytes(),
        }
    }

    /// The largest record timestamp, or `None` if compaction has removed all records.
    pub fn max_timestamp_ms(&self) -> Option<i64> {
        match &self.records {
            BatchRecords::Simulated(records) => records.iter().map(|(_, record)| record.timestamp_ms).max(),
            BatchRecords::Raw(sent) => Some(sent.max_timestamp_ms()),
            BatchRecords::History(history) => Some(history.record.timestamp_ms),
        }
    }

    /// Whether this batch ends a transaction. A control batch that compaction has emptied ends none (`ProducerAppendInfo.append`).
    pub fn is_marker(&self) -> bool {
        matches!(self.kind, BatchKind::Commit | BatchKind::Abort) && !self.records.is_empty()
    }

    /// The offsets of a batch that has been appended.
    pub fn offsets(&self) -> OffsetRange {
        OffsetRange { epoch: self.leader_epoch, from: self.base_offset, to: self.next_offset() }
    }

    pub fn next_offset(&self) -> i64 {
        self.last_offset + 1
    }

    /// Iterates over the records with their offsets. A stock client's records are placeholders without key or value;
    /// [`RecordBatch::decode`] returns their contents.
    pub fn iter(&self) -> impl Iterator<Item = (i64, &Record)> {
        self.iter_from(self.base_offset)
    }

    /// Like [`RecordBatch::iter`], from an offset on. It skips the millions of records that history can have before that offset at no cost.
    pub fn iter_from(&self, from: i64) -> impl Iterator<Item = (i64, &Record)> {
        let history =
            self.history().map(|history| (from.max(self.base_offset)..self.next_offset()).map(|offset| (offset, &history.record)));
        let sent = if let BatchRecords::Raw(sent) = &self.records { Some(sent.iter()) } else { None };
        let all = self.records.simulated().iter().map(|(delta, record)| (*delta, record)).chain(sent.into_iter().flatten());
        let all = all.map(|(delta, record)| (self.base_offset + i64::from(delta), record));
        all.skip_while(move |(offset, _)| *offset < from).chain(history.into_iter().flatten())
    }
}
