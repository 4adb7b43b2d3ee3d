//! Checks the records in a stock client's batch, and sets their timestamps (`LogValidator`).

use super::format::{BatchHeader, HEADER_BYTES, LOG_APPEND_TIME_FLAG};
use super::{BatchRecords, RawRecords, RecordBatch};
use crate::errors::ErrorCode;
use std::rc::Rc;

/// The timestamp of a record that has none.
pub const NO_TIMESTAMP: i64 = -1;

impl RecordBatch {
    /// Parses the records of a batch from [`RecordBatch::from_bytes`], and corrects the timestamps in its header. Afterwards the header
    /// has the range of the records' timestamps, which lets a broker check them although a recording omits the records.
    ///
    /// # Errors
    /// Returns INVALID_RECORD if the records do not fit the header, and UNKNOWN_SERVER_ERROR, as Kafka does, if they can't be
    /// decompressed.
    pub fn validated(self) -> Result<RecordBatch, ErrorCode> {
        let BatchRecords::Raw(sent) = &self.records else { return Ok(self) };
        let Some(bytes) = &sent.bytes else { return Ok(self) };
        let ahead_ms = sent.clock_offset_ms();
        let header = sent.header.shifted_back(ahead_ms.wrapping_neg());
        let data = sent.compression().open(&bytes[HEADER_BYTES..]).ok_or(ErrorCode::UnknownServerError)?;
        let records = header.records(&data).filter(|_| header.base_offset == 0).ok_or(ErrorCode::InvalidRecord)?;
        if records.iter().map(|record| record.bytes.len()).sum::<usize>() != data.len() {
            return Err(ErrorCode::InvalidRecord);
        }
        if (0..).zip(&records).any(|(index, record)| record.offset_delta != index) {
            return Err(ErrorCode::UnknownServerError);
        }
        let timestamps = || records.iter().map(|record| record.timestamp_ms).filter(|timestamp| *timestamp != NO_TIMESTAMP);
        let max_timestamp_ms = timestamps().max().unwrap_or(NO_TIMESTAMP).max(NO_TIMESTAMP);
        let corrected = BatchHeader { attributes: header.attributes & !LOG_APPEND_TIME_FLAG, max_timestamp_ms, ..header };
        let bytes = if corrected == header { bytes.clone() } else { corrected.rewrite(bytes).into() };
        // Records without a timestamp are never too old.
        let earliest_ms = timestamps().min().unwrap_or(i64::MAX / 2);
        let header = BatchHeader { base_timestamp_ms: earliest_ms, ..corrected }.shifted_back(ahead_ms);
        let mut validated = RawRecords::new(header, Some(bytes));
        validated.digests.clone_from(&sent.digests);
        Ok(RecordBatch { records: BatchRecords::Raw(Rc::new(validated)), ..self })
    }

    /// The smallest record timestamp, or `None` if the batch has no records.
    pub fn min_timestamp_ms(&self) -> Option<i64> {
        match &self.records {
            BatchRecords::Simulated(records) => records.iter().map(|(_, record)| record.timestamp_ms).min(),
            BatchRecords::Raw(sent) => Some(sent.header.base_timestamp_ms),
            BatchRecords::History(history) => Some(history.timestamp_ms(0)),
        }
    }

    /// Returns the records with the broker's time as their timestamp (`message.timestamp.type=LogAppendTime`).
    pub(crate) fn records_appended_at(&self, now_ms: i64) -> BatchRecords {
        match &self.records {
            BatchRecords::Simulated(records) => {
                let stamped = records.iter().map(|(delta, record)| (*delta, super::Record { timestamp_ms: now_ms, ..record.clone() }));
                BatchRecords::Simulated(stamped.collect())
            }
            BatchRecords::History(_) => self.records.clone(),
            BatchRecords::Raw(sent) => {
                let stamp = |header: BatchHeader, max_timestamp_ms| BatchHeader {
                    attributes: header.attributes | LOG_APPEND_TIME_FLAG,
                    max_timestamp_ms,
                    ..header
                };
                let on_client_clock = now_ms.wrapping_add(sent.clock_offset_ms());
                let bytes =
                    sent.bytes.as_ref().and_then(|bytes| Some(stamp(BatchHeader::parse(bytes).ok()?, on_client_clock).rewrite(bytes)));
                let mut stamped = RawRecords::new(stamp(sent.header, now_ms), bytes.map(Into::into));
                (stamped.is_kept, stamped.digests) = (sent.is_kept, sent.digests.clone());
                stamped.stored_outlines.clone_from(&sent.stored_outlines);
                BatchRecords::Raw(Rc::new(stamped))
            }
        }
    }
}
