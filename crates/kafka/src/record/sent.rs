//! Records sent by stock clients. They are kept as raw bytes, and decoded only for inspection and compaction.
//!
//! A recording omits most of these bytes, and its replay must reach the same state. Therefore the cluster's behaviour never depends on
//! them, except in compacted topics, whose records a recording keeps.

use super::compression::Compression;
use super::format::{CONTROL, HEADER, Header, Stored, TRANSACTIONAL};
use super::{BatchKind, Record, RecordBatch, Records};
use crate::errors::ErrorCode;
use bytes::Bytes;
use serde::{Deserialize, Serialize, Serializer};
use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};
use std::rc::Rc;

/// The maximum number of characters shown of a key or value.
const MOST_SHOWN: usize = 2_000;
/// Recordings keep the bytes of batches up to this size.
const SMALL: i32 = 512;
/// A batch that claims more records than this is corrupt or malicious, and would be slow to iterate over.
const MOST_RECORDS: i32 = 10_000_000;

/// The records of a batch as a stock client sent them. The timestamps in `header` are converted to the cluster's clock; those in `bytes`
/// are not.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "Parts")]
pub struct Sent {
    pub(super) header: Header,
    /// The offset delta of each record, if compaction has removed some.
    deltas: Option<Rc<[i32]>>,
    /// Whether recordings keep the bytes, because the topic was compacted when the batch was sent.
    is_kept: bool,
    /// The whole encoded batch, or `None` if the recording omitted it.
    pub(super) bytes: Option<Bytes>,
    /// The record without key or value that represents each record when the batch is not decoded.
    closed: Record,
}

/// The serialized form of `RawRecords`: the header, the offset deltas, `is_kept`, and the bytes if they are kept.
type Parts = (Header, Option<Rc<[i32]>>, bool, Option<Bytes>);

impl Serialize for Sent {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let bytes = if self.is_kept { self.uncompressed() } else { None };
        (self.header, &self.deltas, self.is_kept, bytes).serialize(serializer)
    }
}

impl From<Parts> for Sent {
    fn from((header, deltas, is_kept, bytes): Parts) -> Sent {
        Sent { deltas, is_kept, ..Sent::new(header, bytes) }
    }
}

/// The reason why a record's contents are unavailable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Closed {
    /// The recording omitted the bytes.
    LeftOut,
    /// The bytes are corrupt, or use a compression codec that this program doesn't support.
    Unreadable(Compression),
}

/// The decompressed records of a batch.
pub(crate) struct Opened {
    header: Header,
    data: Vec<u8>,
}

// Equality ignores the bytes, which a recording may omit; the checksum in the header represents them.
impl PartialEq for Sent {
    fn eq(&self, other: &Self) -> bool {
        (self.header, &self.deltas, self.is_kept) == (other.header, &other.deltas, other.is_kept)
    }
}

impl Eq for Sent {}

impl Hash for Sent {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.header.size, self.header.crc, self.header.count, &self.deltas, self.is_kept).hash(state);
    }
}

impl Opened {
    pub(crate) fn records(&self) -> Vec<Stored<'_>> {
        self.header.records(&self.data).unwrap_or_default()
    }
}

impl Sent {
    fn new(header: Header, bytes: Option<Bytes>) -> Sent {
        let closed = Record { id: None, key: None, value: None, timestamp_ms: header.max_timestamp_ms, coordinator: None };
        Sent { header, deltas: None, is_kept: false, bytes, closed }
    }

    /// The checksum of the batch as the client sent it.
    pub fn crc(&self) -> u32 {
        self.header.crc
    }

    /// The timestamps of the first record and of the latest one.
    pub fn timestamps_ms(&self) -> (i64, i64) {
        (self.header.base_timestamp_ms, self.header.max_timestamp_ms)
    }

    /// The compression codec that the client used.
    pub fn compression(&self) -> Compression {
        Compression::of(self.header.attributes).unwrap_or(Compression::None)
    }

    /// The size of the whole batch, including the header.
    pub(super) fn size_bytes(&self) -> i32 {
        self.header.size as i32
    }

    pub(super) fn max_timestamp_ms(&self) -> i64 {
        self.header.max_timestamp_ms
    }

    pub(super) fn len(&self) -> usize {
        self.header.count as usize
    }

    /// Each record's offset delta, with a placeholder record that has no key or value.
    pub(super) fn iter(&self) -> impl Iterator<Item = (i32, &Record)> {
        (0..self.header.count).map(|index| (self.deltas.as_ref().map_or(index, |deltas| deltas[index as usize]), &self.closed))
    }

    pub(crate) fn open(&self) -> Result<Opened, Closed> {
        let bytes = self.bytes.as_ref().ok_or(Closed::LeftOut)?;
        // The bytes of a recording are not compressed, whatever the client sent.
        let header = Header::read(bytes).unwrap_or(self.header);
        let compression = Compression::of(header.attributes).ok_or(Closed::Unreadable(Compression::None))?;
        let data = compression.open(&bytes[HEADER..]).filter(|data| header.records(data).is_some());
        Ok(Opened { header, data: data.ok_or(Closed::Unreadable(compression))? })
    }

    /// The batch re-encoded without compression, for programs that lack the codecs.
    fn uncompressed(&self) -> Option<Bytes> {
        self.open().ok().map(|opened| opened.header.write(&opened.data).into())
    }

    /// Decompresses the records only if recordings keep them, so that compaction behaves the same in a replay.
    pub(crate) fn open_kept(&self) -> Option<Opened> {
        self.open().ok().filter(|_| self.is_kept)
    }

    /// Returns the batch with only the records whose flag in `stays` is true.
    pub(crate) fn only(&self, opened: &Opened, stays: &[bool]) -> Sent {
        let records = opened.records();
        let ahead_ms = opened.header.max_timestamp_ms - self.header.max_timestamp_ms;
        let left: Vec<&Stored> = records.iter().zip(stays).filter(|(_, stays)| **stays).map(|(record, _)| record).collect();
        let max_timestamp_ms = left.iter().map(|record| record.timestamp_ms).max().unwrap_or(opened.header.max_timestamp_ms);
        let header = Header { count: left.len() as i32, max_timestamp_ms, ..opened.header };
        let bytes: Bytes = header.write(&left.iter().flat_map(|record| record.bytes).copied().collect::<Vec<u8>>()).into();
        let deltas = Some(left.iter().map(|record| record.offset_delta).collect());
        let header = Header::read(&bytes).unwrap_or(header).earlier(ahead_ms);
        Sent { deltas, is_kept: true, ..Sent::new(header, Some(bytes)) }
    }
}

impl RecordBatch {
    /// Parses and validates a batch from a stock client (`LogValidator`, `ProduceRequest.validateRecords`). The client's clock is
    /// `ahead_ms` ahead of the cluster's.
    ///
    /// # Errors
    /// CORRUPT_MESSAGE if the batch can't be parsed or its checksum is wrong, INVALID_RECORD if its header is invalid or bytes follow it.
    pub fn sent(bytes: Bytes, ahead_ms: i64) -> Result<RecordBatch, ErrorCode> {
        let header = Header::read(&bytes).map_err(|_| ErrorCode::CorruptMessage)?;
        if header.size != bytes.len() {
            return Err(ErrorCode::InvalidRecord);
        }
        RecordBatch::with(header.earlier(ahead_ms), Some(bytes))
    }

    pub(super) fn with(header: Header, bytes: Option<Bytes>) -> Result<RecordBatch, ErrorCode> {
        let is_whole = (1..=MOST_RECORDS).contains(&header.count) && header.last_offset_delta == header.count - 1;
        let is_numbered = header.producer_id < 0 || header.base_sequence >= 0;
        if !is_whole || !is_numbered || header.attributes & CONTROL != 0 || Compression::of(header.attributes).is_none() {
            return Err(ErrorCode::InvalidRecord);
        }
        Ok(RecordBatch {
            base_offset: 0,
            last_offset: header.last_offset_delta.into(),
            leader_epoch: -1,
            producer_id: header.producer_id,
            producer_epoch: header.producer_epoch,
            base_sequence: header.base_sequence,
            kind: if header.attributes & TRANSACTIONAL != 0 { BatchKind::Transactional } else { BatchKind::Data },
            records: Records::Sent(Rc::new(Sent::new(header, bytes))),
        })
    }

    /// Whether this is a stock client's batch in its original form, with no offset or leader epoch assigned.
    pub(crate) fn is_as_sent(&self) -> bool {
        let Records::Sent(sent) = &self.records else { return false };
        RecordBatch::with(sent.header, None).is_ok_and(|batch| batch == *self)
    }

    /// Encodes the batch for a stock client whose clock is `ahead_ms` ahead of the cluster's. Returns the first 16 bytes, which contain the
    /// offset and leader epoch set by the leader, and the remaining bytes. Returns `None` if a recording omitted the bytes.
    pub fn to_bytes(&self, ahead_ms: i64) -> Option<([u8; 16], Bytes)> {
        const CHANGED: usize = 16;
        let bytes = match &self.records {
            Records::Sent(sent) => sent.bytes.clone()?,
            Records::Simulated(records) => self.encode(records, ahead_ms).into(),
        };
        let mut first = [0; CHANGED];
        first.copy_from_slice(&bytes[..CHANGED]);
        first[..8].copy_from_slice(&self.base_offset.to_be_bytes());
        first[12..].copy_from_slice(&self.leader_epoch.to_be_bytes());
        Some((first, bytes.slice(CHANGED..)))
    }

    fn encode(&self, records: &[(i32, Record)], ahead_ms: i64) -> Vec<u8> {
        let timestamps = || records.iter().map(|(_, record)| record.timestamp_ms + ahead_ms);
        let attributes = match self.kind {
            BatchKind::Data => 0,
            BatchKind::Transactional => TRANSACTIONAL,
            BatchKind::Commit | BatchKind::Abort => TRANSACTIONAL | CONTROL,
        };
        let header = Header {
            base_offset: self.base_offset,
            size: 0,
            crc: 0,
            attributes,
            last_offset_delta: (self.last_offset - self.base_offset) as i32,
            base_timestamp_ms: timestamps().next().unwrap_or(-1),
            max_timestamp_ms: timestamps().max().unwrap_or(-1),
            producer_id: self.producer_id,
            producer_epoch: self.producer_epoch,
            base_sequence: self.base_sequence,
            count: records.len() as i32,
        };
        let mut bytes = Vec::new();
        for (delta, record) in records {
            let (key, value) = match self.kind {
                BatchKind::Data | BatchKind::Transactional => {
                    let bytes = |text: &Option<Rc<str>>| text.as_ref().map(|text| text.as_bytes().to_vec());
                    (bytes(&record.key), bytes(&record.value))
                }
                // ControlRecordType and EndTransactionMarker, both in version 0.
                BatchKind::Commit => {
                    (Some(vec![0, 0, 0, 1]), Some([vec![0, 0], record.coordinator_epoch().to_be_bytes().to_vec()].concat()))
                }
                BatchKind::Abort => {
                    (Some(vec![0, 0, 0, 0]), Some([vec![0, 0], record.coordinator_epoch().to_be_bytes().to_vec()].concat()))
                }
            };
            header.put_record(*delta, record.timestamp_ms + ahead_ms, key.as_deref(), value.as_deref(), &mut bytes);
        }
        header.write(&bytes)
    }

    /// Decodes all records, with their offsets. Binary keys and values of stock clients become hexadecimal, and long ones are truncated.
    ///
    /// # Errors
    /// Fails if a recording omitted the bytes, or they can't be decompressed or parsed.
    pub fn open(&self) -> Result<Vec<(i64, Record)>, Closed> {
        let Records::Sent(sent) = &self.records else { return Ok(self.iter().map(|(offset, record)| (offset, record.clone())).collect()) };
        let opened = sent.open()?;
        let ahead_ms = opened.header.max_timestamp_ms - sent.header.max_timestamp_ms;
        let read = |stored: &Stored| {
            let (key, value) = (stored.key.map(shown), stored.value.map(shown));
            let timestamp_ms = stored.timestamp_ms - ahead_ms;
            (self.base_offset + i64::from(stored.offset_delta), Record { key, value, timestamp_ms, ..sent.closed.clone() })
        };
        Ok(opened.records().iter().map(read).collect())
    }

    /// Decodes the record at `offset`. Returns `None` if the batch has no record there.
    pub fn record_at(&self, offset: i64) -> Option<Result<Record, Closed>> {
        let (_, record) = self.iter().find(|(at, _)| *at == offset)?;
        if let Records::Simulated(_) = self.records {
            return Some(Ok(record.clone()));
        }
        self.open().map(|records| records.into_iter().find(|(at, _)| *at == offset).map(|(_, record)| record)).transpose()
    }

    /// The keys of the batch's records. Returns `None` if a recording would omit the bytes, or they can't be decoded.
    pub fn known_keys(&self) -> Option<BTreeSet<Rc<str>>> {
        if let Records::Sent(sent) = &self.records
            && sent.size_bytes() > SMALL
            && !sent.is_kept
        {
            return None;
        }
        Some(self.open().ok()?.into_iter().filter_map(|(_, record)| record.key).collect())
    }

    /// Whether a record has no key, which a compacted topic rejects. Always false for a stock client's batch that is not marked as kept.
    pub(crate) fn lacks_key(&self) -> bool {
        match &self.records {
            Records::Simulated(records) => records.iter().any(|(_, record)| record.key.is_none()),
            Records::Sent(sent) if sent.is_kept => {
                sent.open().map_or(true, |opened| opened.records().iter().any(|record| record.key.is_none()))
            }
            Records::Sent(_) => false,
        }
    }

    /// The batch as stored in a recording: its bytes are dropped unless it is small or its topic is compacted. Kept bytes are uncompressed.
    pub fn recorded(&self, is_compacted: bool) -> RecordBatch {
        let Records::Sent(sent) = &self.records else { return self.clone() };
        let bytes = if is_compacted || sent.size_bytes() <= SMALL { sent.uncompressed() } else { None };
        RecordBatch { records: Records::Sent(Rc::new(Sent { bytes, ..(**sent).clone() })), ..self.clone() }
    }

    /// Marks the batch as belonging to a compacted topic, so that every replay has its records.
    pub fn kept(&self) -> RecordBatch {
        match &self.records {
            Records::Sent(sent) => {
                RecordBatch { records: Records::Sent(Rc::new(Sent { is_kept: true, ..(**sent).clone() })), ..self.clone() }
            }
            Records::Simulated(_) => self.clone(),
        }
    }
}

/// Formats a key or value for display: text as it is, other bytes in hexadecimal.
fn shown(bytes: &[u8]) -> Rc<str> {
    let is_text = |text: &&str| !text.chars().any(|c| c.is_control() && !c.is_whitespace());
    let mut shown: String = match std::str::from_utf8(bytes).ok().filter(is_text) {
        Some(text) => text.chars().take(MOST_SHOWN + 1).collect(),
        None => bytes.iter().take(MOST_SHOWN).fold("0x".to_owned(), |hex, byte| hex + &format!("{byte:02x}")),
    };
    if let Some((end, _)) = shown.char_indices().nth(MOST_SHOWN) {
        shown.truncate(end);
        shown.push('…');
    }
    shown.into()
}
