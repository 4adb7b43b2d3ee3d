//! Outlines of a stock client's records: what a stored run keeps in place of their keys, values and headers.

use super::{BatchRecords, RawRecords, RecordBatch, RecordDigest};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// All that the cluster and its observers need to know about a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RecordOutline {
    pub(crate) digest: RecordDigest,
    /// The size of the encoded record, without compression.
    pub(super) size_bytes: u32,
    /// How much older the record is than the newest record of its batch.
    pub(super) age_ms: i64,
}

/// The outlines of a batch's records in order, or `None` if they are not known.
pub(crate) type Outlines = Option<Rc<[RecordOutline]>>;

impl RawRecords {
    pub(super) fn outlines(&self) -> Outlines {
        let Ok(opened) = self.decompress() else { return self.stored_outlines.clone() };
        let outlines = opened.records().into_iter().map(|record| RecordOutline {
            digest: RecordDigest::new(record.key, record.value),
            size_bytes: record.bytes.len() as u32,
            age_ms: opened.header.max_timestamp_ms.wrapping_sub(record.timestamp_ms),
        });
        Some(outlines.collect())
    }

    /// The outlines if every recording has them. Compaction then behaves the same in a replay.
    pub(crate) fn outlines_if_kept(&self) -> Outlines {
        self.is_kept.then(|| self.outlines())?
    }
}

impl RecordBatch {
    /// The offset and the digest of each record. It is empty if a recording has neither the records nor their outlines.
    pub fn digests_by_offset(&self) -> Vec<(i64, RecordDigest)> {
        let digests = match &self.records {
            BatchRecords::Raw(sent) => sent.outlines().map(|all| all.iter().map(|outline| outline.digest).collect()),
            BatchRecords::Simulated(_) | BatchRecords::History(_) => self.digests(),
        };
        self.iter().map(|(offset, _)| offset).zip(digests.unwrap_or_default().iter().copied()).collect()
    }

    /// The batch with outlines in place of a stock client's records.
    pub fn without_contents(&self) -> RecordBatch {
        let BatchRecords::Raw(sent) = &self.records else { return self.clone() };
        let mut outlined = (**sent).clone();
        (outlined.bytes, outlined.stored_outlines) = (None, sent.outlines());
        RecordBatch { records: BatchRecords::Raw(Rc::new(outlined)), ..self.clone() }
    }
}
