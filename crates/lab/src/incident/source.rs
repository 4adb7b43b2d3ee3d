//! The files of a metadata log, or the parts of a dump: which ones matter, in which order, and their records batch by batch.

use super::record::Record;
use super::{dump, wire};
use std::rc::Rc;

/// A record with its place in the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub offset: i64,
    /// The CreateTime, in milliseconds.
    pub time: i64,
    /// The offset at which its batch begins. The controller decides on a batch as a whole.
    pub batch: i64,
    pub record: Record,
}

/// Why a file can't be read any further.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// It ends within a batch.
    CutOff,
    /// A batch and its checksum differ.
    Checksum,
    /// No batch of a metadata log begins here.
    NoBatch,
    Compressed,
    /// A snapshot without its last record.
    Unfinished,
}

/// Where a file broke.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    pub file: Rc<str>,
    pub byte: usize,
    pub fault: Fault,
    /// The last record before it that could be read.
    pub after: Option<i64>,
}

/// A file as it was given, with its path as far as it is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    pub path: String,
    pub data: Vec<u8>,
}

/// Whether a text is what `kafka-dump-log.sh` prints.
pub fn is_dump(text: &str) -> bool {
    text.lines().take(20).any(|line| line.starts_with("baseOffset: ") || dump::has_records(line))
}

/// Whether a file has records of a dump, but not their batches.
pub(super) fn is_excerpt(file: &File) -> bool {
    std::str::from_utf8(&file.data).is_ok_and(|text| !text.contains("baseOffset: ") && dump::has_records(text))
}

/// The folder of a metadata log.
pub const FOLDER: &str = "__cluster_metadata-0";

/// Which of these paths belong to a metadata log. If one lies in its folder, others don't count: brokers keep their other logs beside it.
/// A single file is read whatever its name.
pub fn of_metadata_log(paths: &[String]) -> Vec<bool> {
    let in_folder = |path: &String| path.split(['/', '\\']).rev().nth(1) == Some(FOLDER);
    let any = paths.iter().any(in_folder);
    let is_read = |path: &String| paths.len() == 1 || path.ends_with(".log") || path.ends_with(".txt") || snapshot_end(path).is_some();
    paths.iter().map(|path| (!any || in_folder(path)) && is_read(path)).collect()
}

fn file_name(path: &str) -> &str {
    path.rsplit(['/', '\\']).next().unwrap_or_default()
}

/// The end offset in the name of a snapshot: `00000000000000000195-0000000001.checkpoint` (Snapshots.parse).
fn snapshot_end(path: &str) -> Option<i64> {
    let (offset, epoch) = file_name(path).strip_suffix(".checkpoint")?.split_once('-')?;
    epoch.parse::<i64>().ok()?;
    offset.parse().ok().filter(|end| *end >= 0)
}

/// Bytes of a file, or text of a dump, which can hold several files.
#[derive(Clone, Debug)]
enum Data {
    Wire(Vec<u8>),
    Dump(Rc<str>, std::ops::Range<usize>),
}

/// A segment or a snapshot, and how far it has been read.
#[derive(Clone, Debug)]
pub(super) struct Part {
    pub(super) name: Rc<str>,
    /// The offset behind its last record, if it is a snapshot.
    pub(super) snapshot: Option<i64>,
    /// The offset of its first batch.
    pub(super) base_offset: i64,
    data: Data,
    pub(super) at: usize,
}

impl Part {
    pub(super) fn size(&self) -> usize {
        match &self.data {
            Data::Wire(data) => data.len(),
            Data::Dump(_, range) => range.len(),
        }
    }

    /// Reads the next batch into `entries`; `false` at the end.
    pub(super) fn batch(&mut self, entries: &mut Vec<Entry>) -> Result<bool, Damage> {
        entries.clear();
        let size = match &self.data {
            Data::Wire(data) => wire::batch(&data[self.at..], entries),
            Data::Dump(text, range) => dump::batch(&text[range.start + self.at..range.end], entries),
        };
        match size {
            Ok(size) => {
                self.at += size.unwrap_or(0);
                Ok(size.is_some())
            }
            Err(fault) => Err(self.damage(fault)),
        }
    }

    pub(super) fn damage(&self, fault: Fault) -> Damage {
        Damage { file: self.name.clone(), byte: self.at, fault, after: None }
    }

    /// Nothing, if the data holds no batch at all.
    fn new(name: &str, snapshot: Option<i64>, data: Data) -> Option<Part> {
        let base_offset = match &data {
            Data::Wire(data) => i64::from_be_bytes(data.get(..8)?.try_into().ok()?),
            Data::Dump(text, range) => {
                let text = &text[range.clone()];
                dump::number(&text[text.find("baseOffset: ")?..], "baseOffset: ")?
            }
        };
        Some(Part { name: name.into(), snapshot, base_offset, data, at: 0 })
    }
}

/// The parts of some files, snapshots and segments, each in the order of their offsets.
pub(super) fn parts(files: Vec<File>) -> Vec<Part> {
    let paths: Vec<String> = files.iter().map(|file| file.path.clone()).collect();
    let mut parts = Vec::new();
    for (file, is_read) in files.into_iter().zip(of_metadata_log(&paths)) {
        if !is_read {
            continue;
        }
        let name = file_name(&file.path);
        match text(file.data) {
            Ok(text) => parts.extend(parts_of_dump(name, &text.into())),
            Err(data) => parts.extend(Part::new(name, snapshot_end(&file.path), Data::Wire(data))),
        }
    }
    parts.sort_by_cached_key(|part| (part.snapshot.unwrap_or(part.base_offset), part.snapshot.is_some()));
    parts
}

/// The text of a dump. Offsets begin with zeros and lengths hold some, so a log never looks like text.
fn text(data: Vec<u8>) -> Result<String, Vec<u8>> {
    if data.iter().take(64).any(|byte| *byte == 0) {
        return Err(data);
    }
    String::from_utf8(data).map_err(std::string::FromUtf8Error::into_bytes)
}

fn parts_of_dump(name: &str, text: &Rc<str>) -> Vec<Part> {
    const START: &str = "Dumping ";
    let mut starts = vec![0];
    starts.extend(text.match_indices("\nDumping ").map(|(at, _)| at + 1));
    starts.push(text.len());
    let part = |range: &[usize]| {
        let lines = &text[range[0]..range[1]];
        let first = lines.lines().next().unwrap_or_default();
        let name = first.strip_prefix(START).map_or(name, file_name);
        let end = lines.lines().take(4).find_map(|line| dump::number(line, "Snapshot end offset: "));
        Part::new(name, end, Data::Dump(text.clone(), range[0]..range[1]))
    };
    starts.windows(2).filter_map(part).collect()
}
