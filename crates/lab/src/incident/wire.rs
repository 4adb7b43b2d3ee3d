//! Reads the record batches of a log segment or a snapshot.

use super::record::{self, Record};
use super::source::{Entry, Fault};
use crate::kafka::record::format::{COMPRESSION, CONTROL, Damage, HEADER, Header};

/// Decodes the batch at the start of `data` into `entries`. Returns its size in bytes, or `None` if no batch is left.
pub(super) fn batch(data: &[u8], entries: &mut Vec<Entry>) -> Result<Option<usize>, Fault> {
    let header = match Header::read(data) {
        Ok(header) => header,
        // A segment ends in zeros if it was preallocated or its host lost power.
        Err(_) if data.iter().all(|byte| *byte == 0) => return Ok(None),
        Err(Damage::CutOff) => return Err(Fault::CutOff),
        Err(Damage::NoBatch) => return Err(Fault::NoBatch),
        Err(Damage::Checksum) => return Err(Fault::Checksum),
    };
    // The metadata log is never compressed.
    if header.attributes & COMPRESSION != 0 {
        return Err(Fault::Compressed);
    }
    let is_control = header.attributes & CONTROL != 0;
    for stored in header.records(&data[HEADER..header.size]).ok_or(Fault::NoBatch)? {
        let (key, value) = (stored.key.unwrap_or_default(), stored.value.unwrap_or_default());
        let offset = header.base_offset.checked_add(stored.offset_delta.into()).ok_or(Fault::NoBatch)?;
        let record = if is_control { record::control(key, value) } else { record::read(value) };
        entries.push(Entry { offset, time: stored.timestamp_ms, batch: header.base_offset, record: record.unwrap_or(Record::Unknown) });
    }
    Ok(Some(header.size))
}
