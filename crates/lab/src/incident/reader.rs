//! Reads the files of a metadata log in order: the initial snapshot, then the segments, using a later snapshot wherever records are
//! missing.

use super::past::{Incident, MissingRange};
use super::record::DecodedRecord;
use super::source::{DamageKind, FileDamage, InputFile, LogFile, MetadataEntry, is_excerpt, log_files};

/// The reason why no history could be read from the files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReadLogError {
    /// None of the files belongs to a metadata log.
    NoLog { files: usize },
    /// The input has only selected lines of a dump.
    Excerpt,
    /// No record could be decoded, as in a dump made without `--cluster-metadata-decoder`.
    NoRecords,
    /// The log begins at this offset, and the snapshot before it is missing.
    NoSnapshot { from: i64 },
    /// The first file is corrupt from its start.
    Broken(FileDamage),
}

impl std::fmt::Display for ReadLogError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            ReadLogError::NoLog { files } => write!(f, "none of the {files} files belongs to a metadata log"),
            ReadLogError::Excerpt => f.write_str("found an excerpt of a dump, expected a whole one"),
            ReadLogError::NoRecords => f.write_str("found no records; a dump needs --cluster-metadata-decoder"),
            ReadLogError::NoSnapshot { from } => write!(f, "the log begins at offset {from}, and the snapshot before it is missing"),
            ReadLogError::Broken(damage) => write!(f, "{} is damaged at byte {}", damage.file, damage.byte),
        }
    }
}

impl std::error::Error for ReadLogError {}

/// Reads a metadata log incrementally, so that the page can show progress and cancel.
#[derive(Debug)]
pub struct MetadataLogReader {
    segments: std::vec::IntoIter<LogFile>,
    open: Option<LogFile>,
    snapshots: Vec<LogFile>,
    next_offset: i64,
    bytes_read: usize,
    total_bytes: usize,
    entries: Vec<MetadataEntry>,
    incident: Incident,
}

impl MetadataLogReader {
    /// Creates a reader for the segments, snapshots and dumps among `files`.
    ///
    /// # Errors
    ///
    /// Fails if the files contain neither a segment nor a snapshot.
    pub fn new(files: Vec<InputFile>) -> Result<MetadataLogReader, ReadLogError> {
        let count = files.len();
        let is_excerpt = files.iter().any(is_excerpt);
        let (snapshots, segments): (Vec<LogFile>, Vec<LogFile>) =
            log_files(files).into_iter().partition(|part| part.snapshot_end.is_some());
        if snapshots.is_empty() && segments.is_empty() {
            return Err(if is_excerpt { ReadLogError::Excerpt } else { ReadLogError::NoLog { files: count } });
        }
        let size = segments.iter().map(LogFile::size).sum();
        let (segments, entries, incident) = (segments.into_iter(), Vec::new(), Incident::default());
        Ok(MetadataLogReader { segments, open: None, snapshots, next_offset: 0, bytes_read: 0, total_bytes: size, entries, incident })
    }

    /// Returns the number of bytes read and the total number of bytes.
    pub fn progress(&self) -> (usize, usize) {
        (self.bytes_read, self.total_bytes)
    }

    /// Returns the history that has been read so far.
    pub fn history_so_far(&self) -> &Incident {
        &self.incident
    }

    /// Reads roughly `bytes` more bytes. Returns `false` when there is nothing more to read.
    pub fn advance(&mut self, bytes: usize) -> bool {
        let until = self.bytes_read.saturating_add(bytes);
        while self.bytes_read < until {
            if self.open.is_none() {
                self.open = self.segments.next();
            }
            let Some(part) = &mut self.open else {
                // A snapshot may extend past the end of a truncated log.
                self.fill_gap_from_snapshot(i64::MAX);
                return false;
            };
            let at = part.at;
            let more = part.read_batch(&mut self.entries);
            self.bytes_read += part.at - at;
            match more {
                Ok(true) => {
                    if !self.apply_batch() {
                        return false;
                    }
                }
                Ok(false) => self.close(),
                Err(damage) => {
                    self.record_damage(damage);
                    self.close();
                }
            }
        }
        true
    }

    fn close(&mut self) {
        self.bytes_read += self.open.take().map_or(0, |part| part.size() - part.at);
    }

    fn record_damage(&mut self, damage: FileDamage) {
        let after = self.incident.offsets.map(|(_, last)| last);
        self.incident.damage.push(FileDamage { after, ..damage });
    }

    /// Adds the buffered batch to the history. Returns `false` if earlier records are missing and no snapshot covers them.
    fn apply_batch(&mut self) -> bool {
        let Some(first) = self.entries.first().map(|entry| entry.offset) else { return true };
        if first > self.next_offset {
            self.fill_gap_from_snapshot(first);
            if first > self.next_offset {
                self.incident.missing.push(MissingRange { from: self.next_offset, to: first });
                return false;
            }
        }
        for entry in std::mem::take(&mut self.entries) {
            // Skip offsets that were already read: copies from two controllers overlap, and the first segment overlaps its snapshot.
            if entry.offset == self.next_offset {
                self.next_offset += 1;
                self.incident.add(entry);
            }
        }
        true
    }

    /// Loads the first snapshot that covers all offsets before `to`. Falls back to the last snapshot if that one is newer than the records
    /// read so far.
    fn fill_gap_from_snapshot(&mut self, to: i64) {
        while !self.snapshots.is_empty() {
            let behind = self.snapshots.iter().position(|part| part.snapshot_end.is_some_and(|end| end >= to));
            let mut part = self.snapshots.remove(behind.unwrap_or(self.snapshots.len() - 1));
            let end = part.snapshot_end.unwrap_or(0);
            if end <= self.next_offset {
                return;
            }
            match read_snapshot(&mut part) {
                Ok((records, time)) => {
                    if self.incident.offsets.is_some() {
                        self.incident.missing.push(MissingRange { from: self.next_offset, to: end });
                    }
                    self.incident.load_snapshot(records, end - 1, time);
                    self.next_offset = end;
                    return;
                }
                Err(damage) => self.record_damage(damage),
            }
        }
    }

    /// Returns the history after `advance` has returned `false`.
    ///
    /// # Errors
    ///
    /// Fails if no record could be read, or if the snapshot that the log starts from is missing.
    pub fn finish(self) -> Result<Incident, ReadLogError> {
        let incident = &self.incident;
        if incident.offsets.is_some() {
            let is_empty = incident.brokers.is_empty() && incident.topics.is_empty() && incident.unknown > 0;
            return if is_empty { Err(ReadLogError::NoRecords) } else { Ok(self.incident) };
        }
        let missing = self.incident.missing.first().map(|missing| ReadLogError::NoSnapshot { from: missing.to });
        let broken = self.incident.damage.into_iter().next().map(ReadLogError::Broken);
        Err(broken.or(missing).unwrap_or(ReadLogError::NoLog { files: 1 }))
    }
}

/// Reads a snapshot. Returns its records and the timestamp of the last log record that it covers.
fn read_snapshot(part: &mut LogFile) -> Result<(Vec<DecodedRecord>, i64), FileDamage> {
    let (mut records, mut time, mut entries, mut is_whole) = (Vec::new(), 0, Vec::new(), false);
    while part.read_batch(&mut entries)? {
        for entry in entries.drain(..) {
            // A complete snapshot ends with a footer, which a dump may show only as a control record.
            is_whole = matches!(entry.record, DecodedRecord::SnapshotFooter | DecodedRecord::Control);
            match entry.record {
                DecodedRecord::SnapshotHeader { last_time } => time = last_time,
                DecodedRecord::Control if time == 0 => time = entry.time,
                DecodedRecord::SnapshotFooter | DecodedRecord::Control => {}
                record => records.push(record),
            }
        }
    }
    if is_whole { Ok((records, time)) } else { Err(part.damage(DamageKind::Unfinished)) }
}

/// Reads a whole metadata log in one call.
///
/// # Errors
///
/// Fails if the files contain no usable metadata log.
pub fn read(files: Vec<InputFile>) -> Result<Incident, ReadLogError> {
    let mut reader = MetadataLogReader::new(files)?;
    while reader.advance(usize::MAX) {}
    reader.finish()
}
