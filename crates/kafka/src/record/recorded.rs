//! The compact serialization of Produce batches in recordings. It omits most data that a replay doesn't need.

use super::format::BatchHeader;
use super::{BatchRecords, RecordBatch, RecordDigest, TopicPartition};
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

/// The records of a recorded batch. Older recordings have an `Option<Bytes>` here, which deserializes as the first two variants.
#[derive(Default, Serialize, Deserialize)]
enum Contents {
    #[default]
    LeftOut,
    Bytes(Bytes),
    /// A complete batch, stored as it is. Stock clients never send such batches, but a stored world can have one in flight. The other
    /// fields of `RecordedBatch` are then unused.
    Batch(RecordBatch),
    /// The digests of a large batch, with its bytes if the recording keeps them. The digests of a small batch follow from its bytes.
    Digests(Rc<[RecordDigest]>, Option<Bytes>),
}

impl From<&RecordBatch> for RecordedBatch {
    fn from(batch: &RecordBatch) -> RecordedBatch {
        let BatchRecords::Raw(sent) = &batch.records else { return RecordedBatch::whole(batch) };
        if !batch.is_unmodified_client_batch() {
            return RecordedBatch::whole(batch);
        }
        let BatchHeader { size, crc, count, attributes, base_timestamp_ms, producer_id, producer_epoch, base_sequence, .. } = sent.header;
        let lasts_ms = sent.header.max_timestamp_ms.wrapping_sub(base_timestamp_ms);
        let records = match &sent.digests {
            Some(digests) if !sent.is_small() => Contents::Digests(digests.clone(), sent.bytes.clone()),
            _ => sent.bytes.clone().map_or(Contents::LeftOut, Contents::Bytes),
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
        let (bytes, digests) = match records {
            Contents::LeftOut => (None, None),
            Contents::Bytes(bytes) => (Some(bytes), None),
            Contents::Digests(digests, bytes) => (bytes, Some(digests).filter(|digests| digests.len() == count as usize)),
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
        if let (BatchRecords::Raw(sent), Some(_)) = (&mut batch.records, &digests) {
            Rc::make_mut(sent).digests = digests;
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
