//! Reads the files of a metadata log in order: the initial snapshot, then the segments, using a later snapshot wherever records are
//! missing.

use super::past::{Incident, Missing};
use super::record::Record;
use super::source::{Damage, Entry, Fault, File, Part, is_excerpt, parts};

/// The reason why no history could be read from the files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refused {
    /// None of the files belongs to a metadata log.
    NoLog { files: usize },
    /// The input has only selected lines of a dump.
    Excerpt,
    /// No record could be decoded, as in a dump made without `--cluster-metadata-decoder`.
    NoRecords,
    /// The log begins at this offset, and the snapshot before it is missing.
    NoSnapshot { from: i64 },
    /// The first file is corrupt from its start.
    Broken(Damage),
}

impl std::fmt::Display for Refused {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Refused::NoLog { files } => write!(f, "none of the {files} files belongs to a metadata log"),
            Refused::Excerpt => f.write_str("found an excerpt of a dump, expected a whole one"),
            Refused::NoRecords => f.write_str("found no records; a dump needs --cluster-metadata-decoder"),
            Refused::NoSnapshot { from } => write!(f, "the log begins at offset {from}, and the snapshot before it is missing"),
            Refused::Broken(damage) => write!(f, "{} is damaged at byte {}", damage.file, damage.byte),
        }
    }
}

impl std::error::Error for Refused {}

/// Reads a metadata log incrementally, so that the page can show progress and cancel.
#[derive(Debug)]
pub struct Reader {
    segments: std::vec::IntoIter<Part>,
    open: Option<Part>,
    snapshots: Vec<Part>,
    next: i64,
    read: usize,
    size: usize,
    entries: Vec<Entry>,
    incident: Incident,
}

impl Reader {
    /// Creates a reader for the segments, snapshots and dumps among `files`.
    ///
    /// # Errors
    ///
    /// Fails if the files contain neither a segment nor a snapshot.
    pub fn new(files: Vec<File>) -> Result<Reader, Refused> {
        let count = files.len();
        let is_excerpt = files.iter().any(is_excerpt);
        let (snapshots, segments): (Vec<Part>, Vec<Part>) = parts(files).into_iter().partition(|part| part.snapshot.is_some());
        if snapshots.is_empty() && segments.is_empty() {
            return Err(if is_excerpt { Refused::Excerpt } else { Refused::NoLog { files: count } });
        }
        let size = segments.iter().map(Part::size).sum();
        let (segments, entries, incident) = (segments.into_iter(), Vec::new(), Incident::default());
        Ok(Reader { segments, open: None, snapshots, next: 0, read: 0, size, entries, incident })
    }

    /// Returns the number of bytes read and the total number of bytes.
    pub fn progress(&self) -> (usize, usize) {
        (self.read, self.size)
    }

    /// Returns the history that has been read so far.
    pub fn so_far(&self) -> &Incident {
        &self.incident
    }

    /// Reads roughly `bytes` more bytes. Returns `false` when there is nothing more to read.
    pub fn advance(&mut self, bytes: usize) -> bool {
        let until = self.read.saturating_add(bytes);
        while self.read < until {
            if self.open.is_none() {
                self.open = self.segments.next();
            }
            let Some(part) = &mut self.open else {
                // A snapshot may extend past the end of a truncated log.
                self.bridge(i64::MAX);
                return false;
            };
            let at = part.at;
            let more = part.batch(&mut self.entries);
            self.read += part.at - at;
            match more {
                Ok(true) => {
                    if !self.take_in() {
                        return false;
                    }
                }
                Ok(false) => self.close(),
                Err(damage) => {
                    self.broken(damage);
                    self.close();
                }
            }
        }
        true
    }

    fn close(&mut self) {
        self.read += self.open.take().map_or(0, |part| part.size() - part.at);
    }

    fn broken(&mut self, damage: Damage) {
        let after = self.incident.offsets.map(|(_, last)| last);
        self.incident.damage.push(Damage { after, ..damage });
    }

    /// Adds the buffered batch to the history. Returns `false` if earlier records are missing and no snapshot covers them.
    fn take_in(&mut self) -> bool {
        let Some(first) = self.entries.first().map(|entry| entry.offset) else { return true };
        if first > self.next {
            self.bridge(first);
            if first > self.next {
                self.incident.missing.push(Missing { from: self.next, to: first });
                return false;
            }
        }
        for entry in std::mem::take(&mut self.entries) {
            // Skip offsets that were already read: copies from two controllers overlap, and the first segment overlaps its snapshot.
            if entry.offset == self.next {
                self.next += 1;
                self.incident.add(entry);
            }
        }
        true
    }

    /// Loads the first snapshot that covers all offsets before `to`. If there is none, loads the last snapshot, provided that it is ahead
    /// of the log.
    fn bridge(&mut self, to: i64) {
        while !self.snapshots.is_empty() {
            let behind = self.snapshots.iter().position(|part| part.snapshot.is_some_and(|end| end >= to));
            let mut part = self.snapshots.remove(behind.unwrap_or(self.snapshots.len() - 1));
            let end = part.snapshot.unwrap_or(0);
            if end <= self.next {
                return;
            }
            match records(&mut part) {
                Ok((records, time)) => {
                    if self.incident.offsets.is_some() {
                        self.incident.missing.push(Missing { from: self.next, to: end });
                    }
                    self.incident.replace(records, end - 1, time);
                    self.next = end;
                    return;
                }
                Err(damage) => self.broken(damage),
            }
        }
    }

    /// Returns the history after `advance` has returned `false`.
    ///
    /// # Errors
    ///
    /// Fails if no record could be read, or if the snapshot that the log starts from is missing.
    pub fn finish(self) -> Result<Incident, Refused> {
        let incident = &self.incident;
        if incident.offsets.is_some() {
            let is_empty = incident.brokers.is_empty() && incident.topics.is_empty() && incident.unknown > 0;
            return if is_empty { Err(Refused::NoRecords) } else { Ok(self.incident) };
        }
        let missing = self.incident.missing.first().map(|missing| Refused::NoSnapshot { from: missing.to });
        let broken = self.incident.damage.into_iter().next().map(Refused::Broken);
        Err(broken.or(missing).unwrap_or(Refused::NoLog { files: 1 }))
    }
}

/// Reads a snapshot. Returns its records and the timestamp of the last log record that it covers.
fn records(part: &mut Part) -> Result<(Vec<Record>, i64), Damage> {
    let (mut records, mut time, mut entries, mut is_whole) = (Vec::new(), 0, Vec::new(), false);
    while part.batch(&mut entries)? {
        for entry in entries.drain(..) {
            // A complete snapshot ends with a footer, which a dump may show only as a control record.
            is_whole = matches!(entry.record, Record::SnapshotFooter | Record::Control);
            match entry.record {
                Record::SnapshotHeader { last_time } => time = last_time,
                Record::Control if time == 0 => time = entry.time,
                Record::SnapshotFooter | Record::Control => {}
                record => records.push(record),
            }
        }
    }
    if is_whole { Ok((records, time)) } else { Err(part.damage(Fault::Unfinished)) }
}

/// Reads a whole metadata log in one call.
///
/// # Errors
///
/// Fails if the files contain no usable metadata log.
pub fn read(files: Vec<File>) -> Result<Incident, Refused> {
    let mut reader = Reader::new(files)?;
    while reader.advance(usize::MAX) {}
    reader.finish()
}
