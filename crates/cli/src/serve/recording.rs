//! Records the recent part of the run as scenario text, which the page reads incrementally.

use super::live::wall_clock;
use kafka_playground::lab::{Lab, format_scenario};
use kafka_playground::sim::{EPOCH, Micros};
use std::collections::VecDeque;
use std::fmt;
use std::str::FromStr;

/// How many snapshots of the world are taken per retention period (`--keep`).
const SNAPSHOTS_PER_RETENTION: Micros = 5;

pub(super) struct Recording {
    /// The wall-clock time at which recording started. It distinguishes this recording from those of other clusters.
    begun: Micros,
    /// The scenario's `world` command, which holds the snapshot at the start of the recording. It is empty if no history has been discarded
    /// yet.
    world: String,
    /// The `promise` lines of the discarded history. They follow `world`.
    promises: String,
    text: String,
    /// How many bytes have been discarded from the front of `text`.
    discarded_bytes: usize,
    /// The simulation time at which `text` begins.
    pub(super) begins_at: Micros,
    /// The minimum duration of history to keep.
    keep: Micros,
    /// Snapshots of the world, as pairs of position and `world` command. When old history is discarded, one of them becomes the start of
    /// the recording.
    snapshots: VecDeque<(SnapshotPosition, String)>,
    stored_at: Micros,
}

/// The position in the recording at which a snapshot was taken.
#[derive(Clone, Copy)]
pub(crate) struct SnapshotPosition {
    at: Micros,
    /// The number of bytes recorded before the snapshot, including discarded ones.
    read: usize,
}

/// A subscriber's read position in a recording.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Bookmark {
    begun: Micros,
    read: usize,
}

/// The part of a recording that a subscriber has not read yet.
pub(super) struct RecordingChunk {
    /// Whether `text` is the whole recording, starting with the cluster's state. If false, `text` continues from the subscriber's bookmark.
    pub(super) is_whole: bool,
    pub(super) text: String,
    pub(super) bookmark: Bookmark,
}

impl Recording {
    /// Starts a recording that continues the run in `lab`.
    pub(super) fn new(lab: &Lab, keep: Micros) -> Recording {
        let text = format_scenario(lab.commands(), lab.setup_len());
        let (begun, stored_at) = (wall_clock(), lab.now());
        Recording {
            begun,
            world: String::new(),
            promises: String::new(),
            text,
            discarded_bytes: 0,
            begins_at: EPOCH,
            keep,
            snapshots: VecDeque::new(),
            stored_at,
        }
    }

    pub(super) fn append_line(&mut self, line: &str) {
        self.text.push_str(line);
        self.text.push('\n');
    }

    /// If a snapshot is due, returns the current position in the recording and restarts the snapshot interval. Otherwise returns `None`.
    pub(super) fn next_snapshot_position(&mut self, now: Micros) -> Option<SnapshotPosition> {
        let is_due = now - self.stored_at >= self.keep / SNAPSHOTS_PER_RETENTION;
        is_due.then(|| {
            self.stored_at = now;
            SnapshotPosition { at: now, read: self.discarded_bytes + self.text.len() }
        })
    }

    /// Adds a snapshot, and discards history older than the retention period.
    pub(super) fn add_snapshot(&mut self, start: SnapshotPosition, world: &str) {
        self.snapshots.push_back((start, format!("world {world}\n")));
        let old = self.snapshots.iter().take_while(|(other, _)| other.at <= start.at - self.keep).count();
        let Some((start, world)) = self.snapshots.drain(..old).next_back() else { return };
        for line in self.text.drain(..start.read - self.discarded_bytes).as_str().lines() {
            let command = line.strip_prefix('@').and_then(|timed| timed.split_once(' ')).map_or(line, |(_, command)| command);
            if command.starts_with("promise ") {
                self.promises.extend([command, "\n"]);
            }
        }
        (self.discarded_bytes, self.begins_at, self.world) = (start.read, start.at, world);
    }

    /// Returns the text after `bookmark`. Returns the whole recording if the bookmark is `None`, belongs to another recording, or points to
    /// discarded text.
    pub(super) fn since(&self, bookmark: Option<Bookmark>) -> RecordingChunk {
        let bookmark = bookmark.filter(|bookmark| bookmark.begun == self.begun);
        let rest = bookmark.and_then(|bookmark| self.text.get(bookmark.read.checked_sub(self.discarded_bytes)?..));
        let end = Bookmark { begun: self.begun, read: self.discarded_bytes + self.text.len() };
        RecordingChunk {
            is_whole: rest.is_none(),
            text: rest.map_or_else(|| format!("{}{}{}", self.world, self.promises, self.text), str::to_owned),
            bookmark: end,
        }
    }
}

impl fmt::Display for Bookmark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.begun, self.read)
    }
}

impl FromStr for Bookmark {
    type Err = ();

    fn from_str(text: &str) -> Result<Bookmark, ()> {
        let (begun, read) = text.split_once('-').ok_or(())?;
        Ok(Bookmark { begun: begun.parse().map_err(drop)?, read: read.parse().map_err(drop)? })
    }
}
