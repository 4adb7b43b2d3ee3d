//! The last part of the run, as the text of a scenario: `--save` writes it to a file, and the page reads it at its own pace.

use super::live::wall_clock;
use kafka_playground::lab::{Lab, scenario_of, titled};
use kafka_playground::sim::{EPOCH, Micros};
use std::collections::VecDeque;
use std::fmt;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::mem;
use std::path::{Path, PathBuf};
use std::str::FromStr;

/// How many worlds are stored in the time that is kept.
const WORLDS: Micros = 5;

pub(super) struct Recording {
    /// When it began. That tells it from the recordings of other clusters.
    begun: Micros,
    /// The line of the stored world that the text goes on from; empty as long as the text goes back to the start.
    world: String,
    text: String,
    /// How many bytes there were before the text.
    forgotten: usize,
    /// When the text begins.
    pub(super) begins_at: Micros,
    /// How long the past is that must be kept.
    keep: Micros,
    /// Where the recording could begin later, with the lines of the worlds that were stored there.
    worlds: VecDeque<(Start, String)>,
    stored_at: Micros,
    file: Option<(PathBuf, BufWriter<File>)>,
}

/// Where a world was stored.
#[derive(Clone, Copy)]
pub(super) struct Start {
    at: Micros,
    /// How many bytes there were before.
    read: usize,
}

/// How far somebody has read a recording.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Bookmark {
    begun: Micros,
    read: usize,
}

/// What somebody has not read yet.
pub(super) struct Unread {
    /// Whether it begins with a cluster, and not where the bookmark was.
    pub(super) is_whole: bool,
    pub(super) text: String,
    pub(super) bookmark: Bookmark,
}

impl Recording {
    /// Goes on with the run of a lab.
    pub(super) fn new(lab: &Lab, file: Option<&Path>, keep: Micros) -> io::Result<Recording> {
        let text = scenario_of(lab.commands(), lab.opening());
        let (begun, stored_at) = (wall_clock(), lab.now());
        let mut recording = Recording {
            begun,
            world: String::new(),
            text,
            forgotten: 0,
            begins_at: EPOCH,
            keep,
            worlds: VecDeque::new(),
            stored_at,
            file: None,
        };
        recording.file = file.map(|path| recording.write(path)).transpose()?;
        Ok(recording)
    }

    /// Writes all of it to a file, which takes the place of an earlier one as a whole.
    fn write(&self, path: &Path) -> io::Result<(PathBuf, BufWriter<File>)> {
        let mut unfinished = path.as_os_str().to_owned();
        unfinished.push(".new");
        let mut file = BufWriter::new(File::create(&unfinished)?);
        write!(file, "{}{}", self.world, self.text)?;
        file.flush()?;
        fs::rename(unfinished, path)?;
        Ok((path.to_owned(), file))
    }

    pub(super) fn add(&mut self, line: &str) {
        self.text.push_str(line);
        self.text.push('\n');
        if let Some((_, file)) = &mut self.file
            && let Err(error) = writeln!(file, "{line}")
        {
            self.cannot_save(&error);
        }
    }

    fn cannot_save(&mut self, error: &io::Error) {
        eprintln!("The run can't be saved any further: {error}");
        self.file = None;
    }

    /// The present place in the run, if it is time to store a world there.
    pub(super) fn start_for_world(&mut self, now: Micros) -> Option<Start> {
        let is_due = now - self.stored_at >= self.keep / WORLDS;
        is_due.then(|| {
            self.stored_at = now;
            Start { at: now, read: self.forgotten + self.text.len() }
        })
    }

    /// Takes a stored world, and forgets what is older than must be kept.
    pub(super) fn store(&mut self, start: Start, world: &str) {
        self.worlds.push_back((start, format!("world {world}\n")));
        let old = self.worlds.iter().take_while(|(other, _)| other.at <= start.at - self.keep).count();
        let Some((start, world)) = self.worlds.drain(..old).next_back() else { return };
        self.text.drain(..start.read - self.forgotten);
        (self.forgotten, self.begins_at, self.world) = (start.read, start.at, world);
        if let Some((path, _)) = self.file.take() {
            match self.write(&path) {
                Ok(file) => self.file = Some(file),
                Err(error) => self.cannot_save(&error),
            }
        }
    }

    /// What comes after a bookmark. Without one, and if it lies in another recording or before this one, that is all of it.
    pub(super) fn since(&self, bookmark: Option<Bookmark>) -> Unread {
        let bookmark = bookmark.filter(|bookmark| bookmark.begun == self.begun);
        let rest = bookmark.and_then(|bookmark| self.text.get(bookmark.read.checked_sub(self.forgotten)?..));
        let end = Bookmark { begun: self.begun, read: self.forgotten + self.text.len() };
        Unread { is_whole: rest.is_none(), text: rest.map_or_else(|| format!("{}{}", self.world, self.text), str::to_owned), bookmark: end }
    }

    /// Ends with the instant that the run has reached, and gives it a title.
    pub(super) fn end(&mut self, reached: impl fmt::Display, title: &str) -> io::Result<()> {
        self.add(&reached.to_string());
        self.world = titled(title, mem::take(&mut self.world));
        match self.file.take() {
            Some((path, _)) if !title.is_empty() => self.write(&path).map(drop),
            file => file.into_iter().try_for_each(|(_, mut file)| file.flush()),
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
