//! Selects and orders the files of a metadata log, or the sections of a dump, and reads their records batch by batch.

use super::record::DecodedRecord;
use super::{dump, wire};
use crate::scenario::input::decode;
use std::rc::Rc;

/// A metadata record with its offset, timestamp and batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MetadataEntry {
    pub(crate) offset: i64,
    /// The record's CreateTime, in milliseconds since the Unix epoch.
    pub(crate) time: i64,
    /// The base offset of the record's batch. The controller commits a batch atomically.
    pub(crate) batch: i64,
    pub(crate) record: DecodedRecord,
}

/// The reason why a file cannot be read any further.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DamageKind {
    /// The file ends in the middle of a batch.
    CutOff,
    /// A batch does not match its checksum.
    Checksum,
    /// The data at this position is not a valid metadata batch.
    NoBatch,
    /// The file is neither a log nor text in a known encoding.
    NotText,
    Compressed,
    /// A snapshot has no footer record.
    Unfinished,
}

/// Where and how a file is damaged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileDamage {
    pub file: Rc<str>,
    pub byte: usize,
    pub fault: DamageKind,
    /// The offset of the last record that could be read before the damage.
    pub after: Option<i64>,
}

/// A file supplied by the user, with as much of its path as is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InputFile {
    pub path: String,
    pub data: Vec<u8>,
}

/// Whether the text is output of `kafka-dump-log.sh`.
pub fn is_dump(text: &str) -> bool {
    text.lines().take(20).any(|line| line.starts_with("baseOffset: ") || dump::has_records(line))
}

/// Whether a file has the record lines of a dump but no batch headers.
pub(super) fn is_excerpt(file: &InputFile) -> bool {
    as_text(&file.data).is_some_and(|text| !text.contains("baseOffset: ") && dump::has_records(&text))
}

/// The name of the directory that holds the metadata log.
pub const METADATA_LOG_DIR: &str = "__cluster_metadata-0";

/// Returns, for each path, whether it belongs to a metadata log. If the metadata log's directory is among the paths, only its files are
/// selected; the others are a broker's topic logs. A single file is accepted whatever its name.
pub fn select_metadata_files(paths: &[String]) -> Vec<bool> {
    let in_folder = |path: &String| path.split(['/', '\\']).rev().nth(1) == Some(METADATA_LOG_DIR);
    let any = paths.iter().any(in_folder);
    let is_read = |path: &String| paths.len() == 1 || path.ends_with(".log") || path.ends_with(".txt") || snapshot_end(path).is_some();
    paths.iter().map(|path| (!any || in_folder(path)) && is_read(path)).collect()
}

fn file_name(path: &str) -> &str {
    path.rsplit(['/', '\\']).next().unwrap_or_default()
}

/// Parses the end offset from a snapshot's file name, such as `00000000000000000195-0000000001.checkpoint` (Snapshots.parse).
fn snapshot_end(path: &str) -> Option<i64> {
    let (offset, epoch) = file_name(path).strip_suffix(".checkpoint")?.split_once('-')?;
    epoch.parse::<i64>().ok()?;
    offset.parse().ok().filter(|end| *end >= 0)
}

/// The bytes of a binary file, or the section of a dump that describes one file.
#[derive(Clone, Debug)]
enum Data {
    Wire(Vec<u8>),
    Dump(Rc<str>, std::ops::Range<usize>),
}

/// A segment or a snapshot, with the current read position.
#[derive(Clone, Debug)]
pub(super) struct LogFile {
    pub(super) name: Rc<str>,
    /// The exclusive end offset if this is a snapshot; `None` for a segment.
    pub(super) snapshot_end: Option<i64>,
    /// The offset of the file's first batch.
    pub(super) base_offset: i64,
    data: Data,
    pub(super) at: usize,
}

impl LogFile {
    pub(super) fn size(&self) -> usize {
        match &self.data {
            Data::Wire(data) => data.len(),
            Data::Dump(_, range) => range.len(),
        }
    }

    /// Reads the next batch into `entries`. Returns `false` at the end of the file.
    pub(super) fn read_batch(&mut self, entries: &mut Vec<MetadataEntry>) -> Result<bool, FileDamage> {
        entries.clear();
        let size = match &self.data {
            Data::Wire(data) if !is_binary_log(data) => Err(DamageKind::NotText),
            Data::Wire(data) => wire::read_batch(&data[self.at..], entries),
            Data::Dump(text, range) => dump::read_batch(&text[range.start + self.at..range.end], entries),
        };
        match size {
            Ok(size) => {
                self.at += size.unwrap_or(0);
                Ok(size.is_some())
            }
            Err(fault) => Err(self.damage(fault)),
        }
    }

    pub(super) fn damage(&self, fault: DamageKind) -> FileDamage {
        FileDamage { file: self.name.clone(), byte: self.at, fault, after: None }
    }

    /// Creates a log file from `data`, or returns `None` if the data contains no batch.
    fn new(name: &str, snapshot: Option<i64>, data: Data) -> Option<LogFile> {
        let base_offset = match &data {
            Data::Wire(data) => i64::from_be_bytes(data.get(..8)?.try_into().ok()?),
            Data::Dump(text, range) => {
                let text = &text[range.clone()];
                dump::number_after(&text[text.find("baseOffset: ")?..], "baseOffset: ")?
            }
        };
        Some(LogFile { name: name.into(), snapshot_end: snapshot, base_offset, data, at: 0 })
    }
}

/// Splits the input files into snapshots and segments, sorted by offset.
pub(super) fn log_files(files: Vec<InputFile>) -> Vec<LogFile> {
    let paths: Vec<String> = files.iter().map(|file| file.path.clone()).collect();
    let mut parts = Vec::new();
    for (file, is_read) in files.into_iter().zip(select_metadata_files(&paths)) {
        if !is_read {
            continue;
        }
        let name = file_name(&file.path);
        match as_text(&file.data) {
            Some(text) => parts.extend(split_dump(name, &text.into())),
            None => parts.extend(LogFile::new(name, snapshot_end(&file.path), Data::Wire(file.data))),
        }
    }
    parts.sort_by_cached_key(|part| (part.snapshot_end.unwrap_or(part.base_offset), part.snapshot_end.is_some()));
    parts
}

/// A log begins with an offset of eight bytes, the first of which is zero.
fn is_binary_log(data: &[u8]) -> bool {
    data.first() == Some(&0)
}

/// The text of a file that could be a dump.
fn as_text(data: &[u8]) -> Option<String> {
    // A dump that was copied from a ticket or a chat can have non-breaking spaces.
    if is_binary_log(data) { None } else { decode(data).ok().map(|text| text.replace('\u{a0}', " ")) }
}

fn split_dump(name: &str, text: &Rc<str>) -> Vec<LogFile> {
    const START: &str = "Dumping ";
    let mut starts = vec![0];
    starts.extend(text.match_indices("\nDumping ").map(|(at, _)| at + 1));
    starts.push(text.len());
    let part = |range: &[usize]| {
        let lines = &text[range[0]..range[1]];
        let first = lines.lines().next().unwrap_or_default();
        let name = first.strip_prefix(START).map_or(name, file_name);
        let end = lines.lines().take(4).find_map(|line| dump::number_after(line, "Snapshot end offset: "));
        LogFile::new(name, end, Data::Dump(text.clone(), range[0]..range[1]))
    };
    starts.windows(2).filter_map(part).collect()
}
