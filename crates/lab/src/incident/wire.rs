//! Reads the record batches of a log segment or a snapshot.

use super::record::{self, DecodedRecord};
use super::source::{DamageKind, MetadataEntry};
use crate::kafka::record::format::{BatchHeader, BatchParseError, COMPRESSION_MASK, CONTROL_FLAG, HEADER_BYTES};

/// Decodes the batch at the start of `data` into `entries`. Returns its size in bytes, or `None` if no batch is left.
pub(super) fn read_batch(data: &[u8], entries: &mut Vec<MetadataEntry>) -> Result<Option<usize>, DamageKind> {
    let header = match BatchHeader::read(data) {
        Ok(header) => header,
        // A segment ends in zeros if it was preallocated or its host lost power.
        Err(_) if data.iter().all(|byte| *byte == 0) => return Ok(None),
        Err(BatchParseError::CutOff) => return Err(DamageKind::CutOff),
        Err(BatchParseError::NoBatch) => return Err(DamageKind::NoBatch),
        Err(BatchParseError::Checksum) => return Err(DamageKind::Checksum),
    };
    // The metadata log is never compressed.
    if header.attributes & COMPRESSION_MASK != 0 {
        return Err(DamageKind::Compressed);
    }
    let is_control = header.attributes & CONTROL_FLAG != 0;
    for stored in header.records(&data[HEADER_BYTES..header.size]).ok_or(DamageKind::NoBatch)? {
        let (key, value) = (stored.key.unwrap_or_default(), stored.value.unwrap_or_default());
        let offset = header.base_offset.checked_add(stored.offset_delta.into()).ok_or(DamageKind::NoBatch)?;
        let record = if is_control { record::decode_control(key, value) } else { record::decode(value) };
        entries.push(MetadataEntry {
            offset,
            time: stored.timestamp_ms,
            batch: header.base_offset,
            record: record.unwrap_or(DecodedRecord::Unknown),
        });
    }
    Ok(Some(header.size))
}
