//! The compact serialization of Produce batches in recordings. It never has a stock client's keys, values or headers: whoever wants those
//! stored must ask for them with [`contents`].

use super::format::BatchHeader;
use super::{BatchRecords, RecordBatch, RecordDigest, RecordOutline, TopicPartition};
use bytes::Bytes;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::rc::Rc;

#[derive(Default, Serialize, Deserialize)]
struct RecordedBatch {
    size: u32,
    crc: u32,
    count: i32,
    attributes: i16,
    base_timestamp_ms: i64,
    /// The largest timestamp minus the base timestamp.
    timestamp_span_ms: i64,
    producer_id: i64,
    producer_epoch: i16,
    base_sequence: i32,
    records: Contents,
}

/// What is known of a recorded batch's records. Only recordings without a format version have bytes here.
#[derive(Default, Serialize, Deserialize)]
enum Contents {
    #[default]
    LeftOut,
    Bytes(Bytes),
    /// A complete batch, stored as it is. Stock clients never send such batches, but a stored world can have one in flight. The other
    /// fields of `RecordedBatch` are then unused.
    Batch(RecordBatch),
    Digests(Rc<[RecordDigest]>, Option<Bytes>),
    /// With `has_digests`, the observers of the run knew the digests too.
    Outlines {
        outlines: Rc<[RecordOutline]>,
        has_digests: bool,
    },
}

impl From<&RecordBatch> for RecordedBatch {
    fn from(batch: &RecordBatch) -> RecordedBatch {
        let BatchRecords::Raw(sent) = &batch.records else { return RecordedBatch::whole(batch) };
        if !batch.is_unmodified_client_batch() {
            return RecordedBatch::whole(batch);
        }
        let BatchHeader { size, crc, count, attributes, base_timestamp_ms, producer_id, producer_epoch, base_sequence, .. } = sent.header;
        let lasts_ms = sent.header.max_timestamp_ms.wrapping_sub(base_timestamp_ms);
        let records = match (sent.outlines(), &sent.digests) {
            (Some(outlines), digests) => Contents::Outlines { outlines, has_digests: digests.is_some() },
            (None, Some(digests)) => Contents::Digests(digests.clone(), None),
            (None, None) => Contents::LeftOut,
        };
        let size = size as u32;
        RecordedBatch {
            size,
            crc,
            count,
            attributes,
            base_timestamp_ms,
            timestamp_span_ms: lasts_ms,
            producer_id,
            producer_epoch,
            base_sequence,
            records,
        }
    }
}

impl RecordedBatch {
    fn whole(batch: &RecordBatch) -> RecordedBatch {
        RecordedBatch { records: Contents::Batch(batch.clone()), ..RecordedBatch::default() }
    }

    /// Converts back to a `RecordBatch`. Returns `None` if the data does not describe a batch that a client could have sent.
    fn batch(self) -> Option<RecordBatch> {
        let RecordedBatch {
            size,
            crc,
            count,
            attributes,
            base_timestamp_ms,
            timestamp_span_ms: lasts_ms,
            producer_id,
            producer_epoch,
            base_sequence,
            records,
        } = self;
        let (bytes, digests, outlines) = match records {
            Contents::LeftOut => (None, None, None),
            Contents::Bytes(bytes) => (Some(bytes), None, None),
            Contents::Digests(digests, bytes) => (bytes, Some(digests).filter(|digests| digests.len() == count as usize), None),
            Contents::Outlines { outlines, .. } if outlines.len() != count as usize => return None,
            Contents::Outlines { outlines, has_digests } => {
                (None, has_digests.then(|| outlines.iter().map(|outline| outline.digest).collect()), Some(outlines))
            }
            Contents::Batch(batch) => return Some(batch),
        };
        let header = BatchHeader {
            base_offset: 0,
            size: size as usize,
            crc,
            attributes,
            last_offset_delta: count.wrapping_sub(1),
            base_timestamp_ms,
            max_timestamp_ms: base_timestamp_ms.wrapping_add(lasts_ms),
            producer_id,
            producer_epoch,
            base_sequence,
            count,
        };
        let mut batch = RecordBatch::from_header(header, bytes).ok()?;
        if let BatchRecords::Raw(sent) = &mut batch.records {
            let sent = Rc::make_mut(sent);
            (sent.digests, sent.stored_outlines) = (digests.or(sent.digests.take()), outlines);
        }
        Some(batch)
    }
}

pub(crate) fn serialize<S: Serializer>(batches: &[(TopicPartition, RecordBatch)], to: S) -> Result<S::Ok, S::Error> {
    to.collect_seq(batches.iter().map(|(partition, batch)| (partition, RecordedBatch::from(batch))))
}

pub(crate) fn deserialize<'a, D: Deserializer<'a>>(from: D) -> Result<Vec<(TopicPartition, RecordBatch)>, D::Error> {
    let recorded = Vec::<(TopicPartition, RecordedBatch)>::deserialize(from)?;
    let batches = recorded.into_iter().map(|(partition, batch)| Some((partition, batch.batch()?)));
    batches.collect::<Option<_>>().ok_or_else(|| D::Error::custom("a batch that no client can send"))
}

/// Serializes the records that the batches still have, or returns `None` if they have none.
pub fn contents(batches: &[(TopicPartition, RecordBatch)]) -> Option<Vec<u8>> {
    let bytes = |batch: &RecordBatch| if let BatchRecords::Raw(sent) = &batch.records { sent.bytes.clone() } else { None };
    let all: Vec<Option<Bytes>> = batches.iter().map(|(_, batch)| bytes(batch)).collect();
    all.iter().any(Option::is_some).then(|| postcard::to_allocvec(&all).ok())?
}

/// Gives deserialized batches their [`contents`] back. Returns `None` if those are corrupt.
pub fn restore_contents(batches: &mut [(TopicPartition, RecordBatch)], contents: &[u8]) -> Option<()> {
    let all = postcard::from_bytes::<Vec<Option<Bytes>>>(contents).ok().filter(|all| all.len() == batches.len())?;
    for ((_, batch), bytes) in batches.iter_mut().zip(all) {
        if let BatchRecords::Raw(sent) = &mut batch.records {
            Rc::make_mut(sent).bytes = bytes;
        }
    }
    Some(())
}
