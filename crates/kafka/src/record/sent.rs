//! Records sent by stock clients. They are kept as raw bytes, and decoded only when needed.
//!
//! A recording omits these bytes, yet its replay must reach the same state. The cluster's behaviour therefore never depends on the bytes.
//! Compaction uses the outlines of the records, which a recording keeps.

use super::compression::Compression;
use super::format::{BatchHeader, COMPRESSION_MASK, CONTROL_FLAG, EncodedRecord, HEADER_BYTES, LOG_APPEND_TIME_FLAG, TRANSACTIONAL_FLAG};
use super::{BatchKind, BatchRecords, Digests, Outlines, Record, RecordBatch, RecordOutline};
use crate::errors::ErrorCode;
use bytes::Bytes;
use serde::{Deserialize, Serialize, Serializer};
use std::hash::{Hash, Hasher};
use std::rc::Rc;

/// The maximum number of characters displayed for a key or value.
const MAX_SHOWN_CHARS: usize = 2_000;
/// The live page gets the records of batches up to this size, and a recording gets their outlines.
const MAX_RECORDED_BATCH_BYTES: i32 = 512;
/// The maximum record count of a batch. A batch that claims more is corrupt or malicious, and would be slow to iterate over.
const MAX_RECORDS_PER_BATCH: i32 = 10_000_000;

/// The records of a batch as a stock client sent them. The timestamps in `header` are converted to the cluster's clock; those in `bytes`
/// are not.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "Parts")]
pub struct RawRecords {
    pub(super) header: BatchHeader,
    /// The offset delta of each record, if compaction has removed some.
    deltas: Option<Rc<[i32]>>,
    /// Whether recordings keep the outlines, because the topic was compacted when the batch was sent.
    pub(super) is_kept: bool,
    /// The whole encoded batch, or `None` if the recording omitted it.
    pub(super) bytes: Option<Bytes>,
    /// The outlines of the records, if they were read from a recording.
    pub(super) stored_outlines: Outlines,
    /// The digests of the records, which only observers of the run use.
    pub(super) digests: Digests,
    /// A record without key or value, returned in place of every record when the batch is not decoded.
    placeholder: Record,
}

/// The bytes of a record's key and value. `None` is null.
pub type KeyAndValue = (Option<Vec<u8>>, Option<Vec<u8>>);

/// The serialized form of `RawRecords`: the header, the offset deltas, `is_kept`, the bytes and the outlines. Only worlds up to version 35
/// have bytes.
type Parts = (BatchHeader, Option<Rc<[i32]>>, bool, Option<Bytes>, Outlines);

impl Serialize for RawRecords {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (self.header, &self.deltas, self.is_kept, None::<Bytes>, self.outlines_if_kept()).serialize(serializer)
    }
}

impl From<Parts> for RawRecords {
    fn from((header, deltas, is_kept, bytes, stored_outlines): Parts) -> RawRecords {
        RawRecords { deltas, is_kept, stored_outlines, ..RawRecords::new(header, bytes) }
    }
}

/// The reason why a record's contents are unavailable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordsUnavailable {
    /// The recording omitted the bytes.
    LeftOut,
    /// The bytes are corrupt, or use a compression codec that this program doesn't support.
    Unreadable(Compression),
}

/// The decompressed records of a batch.
pub(super) struct DecompressedRecords {
    pub(super) header: BatchHeader,
    data: Vec<u8>,
}

// Equality ignores the bytes, which a recording may omit; the checksum in the header represents them.
impl PartialEq for RawRecords {
    fn eq(&self, other: &Self) -> bool {
        (self.header, &self.deltas, self.is_kept) == (other.header, &other.deltas, other.is_kept)
    }
}

impl Eq for RawRecords {}

impl Hash for RawRecords {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.header.size, self.header.crc, self.header.count, &self.deltas, self.is_kept).hash(state);
    }
}

impl DecompressedRecords {
    pub(super) fn records(&self) -> Vec<EncodedRecord<'_>> {
        self.header.records(&self.data).unwrap_or_default()
    }
}

impl RawRecords {
    pub(super) fn new(header: BatchHeader, bytes: Option<Bytes>) -> RawRecords {
        let closed = Record {
            id: None,
            key: None,
            value: None,
            timestamp_ms: header.max_timestamp_ms,
            coordinator: None,
            headers: None,
            filler_bytes: 0,
        };
        RawRecords { header, deltas: None, is_kept: false, bytes, stored_outlines: None, digests: None, placeholder: closed }
    }

    /// The checksum of the batch as the client sent it, or of the bytes that compaction has left of it.
    pub fn crc(&self) -> u32 {
        let compacted = self.bytes.as_ref().filter(|_| self.deltas.is_some());
        compacted.and_then(|bytes| BatchHeader::parse(bytes).ok()).unwrap_or(self.header).crc
    }

    /// How far the clock in the batch's bytes is ahead of the cluster's, or 0 if a recording omitted the bytes.
    pub(super) fn clock_offset_ms(&self) -> i64 {
        let in_bytes = self.bytes.as_ref().and_then(|bytes| BatchHeader::parse(bytes).ok());
        in_bytes.map_or(0, |header| header.max_timestamp_ms.wrapping_sub(self.header.max_timestamp_ms))
    }

    /// Whether the broker has replaced the records' timestamps with its own time.
    pub fn has_log_append_time(&self) -> bool {
        self.header.attributes & LOG_APPEND_TIME_FLAG != 0
    }

    /// Whether a recording omitted the records, so that no client can read them.
    pub fn is_omitted(&self) -> bool {
        self.bytes.is_none()
    }

    /// The compression codec that the client used.
    pub fn compression(&self) -> Compression {
        Compression::from_attributes(self.header.attributes).unwrap_or(Compression::None)
    }

    /// The size of the whole batch, including the header.
    pub(super) fn size_bytes(&self) -> i32 {
        self.header.size as i32
    }

    /// Whether every recording keeps the outlines.
    pub(super) fn is_small(&self) -> bool {
        self.size_bytes() <= MAX_RECORDED_BATCH_BYTES
    }

    pub(super) fn max_timestamp_ms(&self) -> i64 {
        self.header.max_timestamp_ms
    }

    pub(super) fn len(&self) -> usize {
        self.header.count as usize
    }

    /// Each record's offset delta, with a placeholder record that has no key or value.
    pub(super) fn iter(&self) -> impl Iterator<Item = (i32, &Record)> {
        (0..self.header.count).map(|index| (self.deltas.as_ref().map_or(index, |deltas| deltas[index as usize]), &self.placeholder))
    }

    pub(super) fn decompress(&self) -> Result<DecompressedRecords, RecordsUnavailable> {
        let bytes = self.bytes.as_ref().ok_or(RecordsUnavailable::LeftOut)?;
        // The bytes of a recording are not compressed, whatever the client sent.
        let header = BatchHeader::read(bytes).unwrap_or(self.header);
        let compression = Compression::from_attributes(header.attributes).ok_or(RecordsUnavailable::Unreadable(Compression::None))?;
        let data = bytes.get(HEADER_BYTES..).and_then(|data| compression.open(data)).filter(|data| header.records(data).is_some());
        Ok(DecompressedRecords { header, data: data.ok_or(RecordsUnavailable::Unreadable(compression))?.into_owned() })
    }

    /// The batch re-encoded without compression, for programs that lack the codecs.
    fn uncompressed(&self) -> Option<Bytes> {
        self.decompress().ok().map(|opened| opened.header.write(&opened.data).into())
    }

    /// Returns the batch with only the records whose flag in `stays` is true. `outlines` are those of its records.
    pub(crate) fn retain(&self, outlines: &[RecordOutline], stays: &[bool]) -> RawRecords {
        fn left<T>(all: impl IntoIterator<Item = T>, stays: &[bool]) -> impl Iterator<Item = T> {
            all.into_iter().zip(stays).filter(|(_, stays)| **stays).map(|(item, _)| item)
        }
        let newest_age_ms = left(outlines, stays).map(|record| record.age_ms).min().filter(|_| !self.has_log_append_time()).unwrap_or(0);
        let outlines: Rc<[RecordOutline]> =
            left(outlines, stays).map(|record| RecordOutline { age_ms: record.age_ms.wrapping_sub(newest_age_ms), ..*record }).collect();
        let shrink = |header: BatchHeader| BatchHeader {
            count: outlines.len() as i32,
            size: outlines.iter().fold(HEADER_BYTES, |size, record| size.saturating_add(record.size_bytes as usize)),
            max_timestamp_ms: header.max_timestamp_ms.wrapping_sub(newest_age_ms),
            attributes: header.attributes & !COMPRESSION_MASK,
            ..header
        };
        let bytes = self.decompress().ok().map(|opened| {
            let records: Vec<u8> = left(opened.records(), stays).flat_map(|record| record.bytes).copied().collect();
            Bytes::from(shrink(opened.header).write(&records))
        });
        let deltas = Some(left(self.iter(), stays).map(|(delta, _)| delta).collect());
        // The header keeps the client's checksum, because a replay without the bytes could not compute a new one.
        let header = shrink(self.header);
        RawRecords { deltas, is_kept: true, stored_outlines: bytes.is_none().then_some(outlines), ..RawRecords::new(header, bytes) }
    }
}

impl RecordBatch {
    /// Parses and validates a batch from a stock client (`LogValidator`, `ProduceRequest.validateRecords`). The client's clock is
    /// `ahead_ms` ahead of the cluster's.
    ///
    /// # Errors
    /// Returns CORRUPT_MESSAGE if the batch can't be parsed or its checksum is wrong. Returns INVALID_RECORD if the header is invalid or
    /// there are extra bytes after the batch, and UNKNOWN_SERVER_ERROR for an unknown codec.
    pub fn from_bytes(bytes: Bytes, ahead_ms: i64) -> Result<RecordBatch, ErrorCode> {
        let header = BatchHeader::read(&bytes).map_err(|_| ErrorCode::CorruptMessage)?;
        if header.size != bytes.len() {
            return Err(ErrorCode::InvalidRecord);
        }
        RecordBatch::from_header(header.shifted_back(ahead_ms), Some(bytes))
    }

    pub(super) fn from_header(header: BatchHeader, bytes: Option<Bytes>) -> Result<RecordBatch, ErrorCode> {
        let is_whole = (1..=MAX_RECORDS_PER_BATCH).contains(&header.count) && header.last_offset_delta == header.count - 1;
        let is_numbered = header.producer_id < 0 || header.base_sequence >= 0;
        if !is_whole || !is_numbered || header.attributes & CONTROL_FLAG != 0 {
            return Err(ErrorCode::InvalidRecord);
        }
        Compression::from_attributes(header.attributes).ok_or(ErrorCode::UnknownServerError)?;
        let mut sent = RawRecords::new(header, bytes);
        if sent.is_small() {
            sent.digests = sent.compute_digests();
        }
        Ok(RecordBatch {
            base_offset: 0,
            last_offset: header.last_offset_delta.into(),
            leader_epoch: -1,
            producer_id: header.producer_id,
            producer_epoch: header.producer_epoch,
            base_sequence: header.base_sequence,
            kind: if header.attributes & TRANSACTIONAL_FLAG != 0 { BatchKind::Transactional } else { BatchKind::Data },
            records: BatchRecords::Raw(Rc::new(sent)),
        })
    }

    /// Whether this is a stock client's batch in its original form, with no offset or leader epoch assigned.
    pub(crate) fn is_unmodified_client_batch(&self) -> bool {
        let BatchRecords::Raw(sent) = &self.records else { return false };
        RecordBatch::from_header(sent.header, None).is_ok_and(|batch| batch == *self)
    }

    /// Encodes the batch for a stock client whose clock is `ahead_ms` ahead of the cluster's. The result is split after byte 16; the first
    /// part holds the base offset and leader epoch. Returns `None` if a recording omitted the bytes.
    pub fn to_bytes(&self, ahead_ms: i64) -> Option<([u8; 16], Bytes)> {
        self.to_bytes_with(ahead_ms, &|_| None)
    }

    /// Like [`RecordBatch::to_bytes`], but `content` can supply the key and value of a simulated record in place of its text.
    pub fn to_bytes_with(&self, ahead_ms: i64, content: &dyn Fn(&Record) -> Option<KeyAndValue>) -> Option<([u8; 16], Bytes)> {
        const PREFIX_BYTES: usize = 16;
        let bytes = match &self.records {
            BatchRecords::Raw(sent) => sent.bytes.clone()?,
            BatchRecords::Simulated(records) => self.encode(records, ahead_ms, content).into(),
            BatchRecords::History(history) => self.encode(&history.records(), ahead_ms, content).into(),
        };
        let mut first = [0; PREFIX_BYTES];
        first.copy_from_slice(&bytes[..PREFIX_BYTES]);
        first[..8].copy_from_slice(&self.base_offset.to_be_bytes());
        first[12..].copy_from_slice(&self.leader_epoch.to_be_bytes());
        Some((first, bytes.slice(PREFIX_BYTES..)))
    }

    fn encode(&self, records: &[(i32, Record)], ahead_ms: i64, content: &dyn Fn(&Record) -> Option<KeyAndValue>) -> Vec<u8> {
        let timestamps = || records.iter().map(|(_, record)| record.timestamp_ms + ahead_ms);
        let attributes = match self.kind {
            BatchKind::Data => 0,
            BatchKind::Transactional => TRANSACTIONAL_FLAG,
            BatchKind::Commit | BatchKind::Abort => TRANSACTIONAL_FLAG | CONTROL_FLAG,
        };
        let header = BatchHeader {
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
                BatchKind::Data | BatchKind::Transactional => content(record).unwrap_or_else(|| key_and_value(record)),
                // ControlRecordType and EndTransactionMarker, both in version 0.
                BatchKind::Commit => {
                    (Some(vec![0, 0, 0, 1]), Some([vec![0, 0], record.coordinator_epoch().to_be_bytes().to_vec()].concat()))
                }
                BatchKind::Abort => {
                    (Some(vec![0, 0, 0, 0]), Some([vec![0, 0], record.coordinator_epoch().to_be_bytes().to_vec()].concat()))
                }
            };
            header.put_record(*delta, record.timestamp_ms + ahead_ms, [key.as_deref(), value.as_deref()], record.headers(), &mut bytes);
        }
        header.write(&bytes)
    }

    /// Decodes all records, with their offsets. Binary keys and values of stock clients become hexadecimal, and long ones are truncated.
    ///
    /// # Errors
    /// Fails for history, if a recording omitted the bytes, or if they can't be decompressed or parsed.
    pub fn decode(&self) -> Result<Vec<(i64, Record)>, RecordsUnavailable> {
        if self.is_history() {
            return Err(RecordsUnavailable::LeftOut);
        }
        let BatchRecords::Raw(sent) = &self.records else {
            return Ok(self.iter().map(|(offset, record)| (offset, record.clone())).collect());
        };
        let opened = sent.decompress()?;
        let ahead_ms = sent.clock_offset_ms();
        let read = |stored: &EncodedRecord| {
            let (key, value) = (stored.key.map(display_bytes), stored.value.map(display_bytes));
            let timestamp_ms = stored.timestamp_ms.wrapping_sub(ahead_ms);
            let headers: Vec<_> = stored.headers().map(|(name, value)| (display_bytes(name), value.map(display_bytes))).collect();
            let headers = (!headers.is_empty()).then(|| Rc::new(headers));
            (self.base_offset + i64::from(stored.offset_delta), Record { key, value, timestamp_ms, headers, ..sent.placeholder.clone() })
        };
        Ok(opened.records().iter().map(read).collect())
    }

    /// The offset, key and value of each record, as a consumer gets them.
    ///
    /// # Errors
    /// See [`RecordBatch::decode`].
    pub fn contents(&self) -> Result<Vec<(i64, KeyAndValue)>, RecordsUnavailable> {
        let BatchRecords::Raw(sent) = &self.records else {
            return Ok(self.decode()?.iter().map(|(offset, record)| (*offset, key_and_value(record))).collect());
        };
        let read = |of: &EncodedRecord| (self.base_offset + i64::from(of.offset_delta), (of.key.map(Vec::from), of.value.map(Vec::from)));
        Ok(sent.decompress()?.records().iter().map(read).collect())
    }

    /// Decodes the record at `offset`. Returns `None` if the batch has no record there.
    pub fn record_at(&self, offset: i64) -> Option<Result<Record, RecordsUnavailable>> {
        let (_, record) = self.iter_from(offset).next().filter(|(at, _)| *at == offset)?;
        match &self.records {
            BatchRecords::Simulated(_) => Some(Ok(record.clone())),
            BatchRecords::History(history) => Some(Ok(history.record_at(offset - self.base_offset))),
            BatchRecords::Raw(_) => {
                self.decode().map(|records| records.into_iter().find(|(at, _)| *at == offset).map(|(_, record)| record)).transpose()
            }
        }
    }

    /// Whether any record has no key; a compacted topic rejects such records. Always false for a stock client's batch unless
    /// `marked_as_kept` was called.
    pub(crate) fn lacks_key(&self) -> bool {
        match &self.records {
            BatchRecords::Simulated(records) => records.iter().any(|(_, record)| record.key.is_none()),
            BatchRecords::Raw(sent) if sent.is_kept => sent.outlines().is_none_or(|all| all.iter().any(|record| !record.digest.has_key())),
            BatchRecords::Raw(_) => false,
            BatchRecords::History(_) => true,
        }
    }

    /// The batch as recorded: its bytes are dropped unless it is small or `keeps_large` is set. Kept bytes are uncompressed.
    pub fn for_recording(&self, keeps_large: bool) -> RecordBatch {
        let BatchRecords::Raw(sent) = &self.records else { return self.clone() };
        let bytes = if keeps_large || sent.is_small() { sent.uncompressed() } else { None };
        RecordBatch { records: BatchRecords::Raw(Rc::new(RawRecords { bytes, ..(**sent).clone() })), ..self.clone() }
    }

    /// Returns a copy whose outlines a recording will keep. Used for compacted topics, where a replay needs them.
    pub fn marked_as_kept(&self) -> RecordBatch {
        match &self.records {
            BatchRecords::Raw(sent) => {
                RecordBatch { records: BatchRecords::Raw(Rc::new(RawRecords { is_kept: true, ..(**sent).clone() })), ..self.clone() }
            }
            BatchRecords::Simulated(_) | BatchRecords::History(_) => self.clone(),
        }
    }
}

fn key_and_value(record: &Record) -> KeyAndValue {
    (record.key.as_ref().map(|key| key.as_bytes().to_vec()), record.whole_value().map(String::into_bytes))
}

/// Formats a key or value for display: text as it is, other bytes in hexadecimal.
fn display_bytes(bytes: &[u8]) -> Rc<str> {
    let is_text = |text: &&str| !text.chars().any(|c| c.is_control() && !c.is_whitespace());
    let mut shown: String = match std::str::from_utf8(bytes).ok().filter(is_text) {
        Some(text) => text.chars().take(MAX_SHOWN_CHARS + 1).collect(),
        None => bytes.iter().take(MAX_SHOWN_CHARS).fold("0x".to_owned(), |hex, byte| hex + &format!("{byte:02x}")),
    };
    if let Some((end, _)) = shown.char_indices().nth(MAX_SHOWN_CHARS) {
        shown.truncate(end);
        shown.push('…');
    }
    shown.into()
}
