//! Digests of records, which tell a stock client's records apart although a recording omits their bytes.

use super::{BatchRecords, RawRecords, RecordBatch};
use crate::sim::PortableHasher;
use serde::{Deserialize, Serialize};
use std::hash::{Hash, Hasher};
use std::rc::Rc;

/// Hashes of a record's content. The timestamp and the headers are left out, because clients and tracing libraries change them on a retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RecordDigest {
    /// The hash of the key and the value. Without a value, it equals `key`.
    pub content: u64,
    /// The hash of the key.
    pub key: u64,
}

/// The digests of a batch's records in order, or `None` if they are not known.
pub type Digests = Option<Rc<[RecordDigest]>>;

impl RecordDigest {
    /// The digest of a record. `None` is null.
    pub fn new(key: Option<&[u8]>, value: Option<&[u8]>) -> RecordDigest {
        let mut hasher = PortableHasher::default();
        key.hash(&mut hasher);
        let key = hasher.finish();
        value.hash(&mut hasher);
        RecordDigest { content: if value.is_some() { hasher.finish() } else { key }, key }
    }

    /// Whether the record has a key.
    pub fn has_key(self) -> bool {
        self.key != RecordDigest::new(None, None).key
    }

    /// Whether the record has no value.
    pub fn is_tombstone(self) -> bool {
        self.content == self.key
    }
}

impl RawRecords {
    pub(super) fn compute_digests(&self) -> Digests {
        Some(self.decompress().ok()?.records().iter().map(|record| RecordDigest::new(record.key, record.value)).collect())
    }
}

impl RecordBatch {
    /// The digests of the records. A stock client's batch has them if it is small, or after [`RecordBatch::add_digests`].
    pub fn digests(&self) -> Digests {
        match &self.records {
            BatchRecords::Raw(sent) => sent.digests.clone(),
            BatchRecords::History(_) => None,
            BatchRecords::Simulated(records) => {
                let contents = records.iter().map(|(_, record)| (record.key.as_deref(), record.value.as_deref()));
                Some(contents.map(|(key, value)| RecordDigest::new(key.map(str::as_bytes), value.map(str::as_bytes))).collect())
            }
        }
    }

    /// Adds the digests to a stock client's batch of any size. A recording keeps them, at about 25 bytes for each record.
    pub fn add_digests(&mut self) {
        if let BatchRecords::Raw(sent) = &mut self.records
            && sent.digests.is_none()
        {
            let digests = sent.compute_digests();
            Rc::make_mut(sent).digests = digests;
        }
    }
}
