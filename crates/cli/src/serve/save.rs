//! Writes the whole run to the file of `--save` while it happens.

use kafka_playground::lab::{Lab, RecordedCommand, format_scenario, with_title};
use kafka_playground::language::command::{Command, When};
use kafka_playground::scenario::stamp::{self, Wholeness};
use kafka_playground::world::World;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// How often the file is brought up to date. A server that is killed loses no more of its run.
pub(super) const FLUSH_INTERVAL: Duration = Duration::from_millis(250);

/// Where and how a run is saved.
#[derive(Clone)]
pub(crate) struct SaveOptions {
    pub(crate) path: PathBuf,
    pub(crate) title: String,
    /// Whether the file gets the keys, values and headers of real clients.
    pub(crate) with_records: bool,
}

pub(super) struct RecordingFile {
    options: SaveOptions,
    /// The open file, or the error that ended the recording. Nothing is written after an error, so the file has no gap.
    file: io::Result<BufWriter<File>>,
    /// The checksum of the commands so far.
    checksum: u32,
    /// Whether the run that the server continues was whole.
    is_whole: bool,
    flushed_at: Instant,
}

impl RecordingFile {
    /// Begins the file with the run in `lab`. It is written in place, so a link, a pipe or a device at its path stays what it is.
    pub(super) fn create(options: &SaveOptions, lab: &Lab) -> io::Result<RecordingFile> {
        let file = File::create(&options.path).map(BufWriter::new).map_err(|error| options.explain(&error))?;
        let (is_whole, flushed_at) = (lab.flaw().is_none(), Instant::now());
        let mut saved = RecordingFile { options: options.clone(), file: Ok(file), checksum: 0, is_whole, flushed_at };
        let copy = if options.with_records { without_passwords } else { RecordedCommand::without_contents };
        let scenario = format_scenario(&Vec::from_iter(lab.commands().iter().map(copy)), lab.setup_len());
        saved.write(&(stamp::first_line(Wholeness::Cut) + &with_title(&options.title, scenario)));
        saved.flush();
        saved.result().map(|()| saved)
    }

    /// Appends a command. `recorded` is its copy for the page, which has only some of the records.
    pub(super) fn append(&mut self, when: When, command: &Command, recorded: &Command) {
        let saved = if self.options.with_records { command.with_all_contents() } else { recorded.without_contents() }.without_passwords();
        self.write(&format!("{when} {saved}\n"));
    }

    /// Writes how far the run has come, and empties the buffer, if that is due.
    pub(super) fn flush_if_due(&mut self, reached: When) {
        if self.flushed_at.elapsed() >= FLUSH_INTERVAL {
            self.write(&format!("{reached}\n"));
            self.flush();
        }
    }

    /// Marks the recording as whole. Fails if any part of it could not be written.
    pub(super) fn finish(mut self, end: &World) -> io::Result<()> {
        self.write(&format!("{}\n", end.when()));
        if self.is_whole {
            self.write(&(stamp::result_line(self.checksum, stamp::state_checksum(end)) + &stamp::end_of_recording()));
        }
        self.flush();
        self.result()
    }

    fn write(&mut self, lines: &str) {
        self.checksum = stamp::add_to_checksum(self.checksum, lines);
        self.attempt(|file| file.write_all(lines.as_bytes()));
    }

    fn flush(&mut self) {
        self.flushed_at = Instant::now();
        self.attempt(BufWriter::flush);
    }

    fn attempt(&mut self, act: impl FnOnce(&mut BufWriter<File>) -> io::Result<()>) {
        if let Ok(Err(error)) = self.file.as_mut().map(act) {
            // The server goes on, so whoever watches it should not have to wait for its end to learn this.
            eprintln!("Stopped saving the run.");
            self.file = Err(error);
        }
    }

    fn result(&self) -> io::Result<()> {
        self.file.as_ref().map(drop).map_err(|error| self.options.explain(error))
    }
}

fn without_passwords(recorded: &RecordedCommand) -> RecordedCommand {
    let mut copy = recorded.clone();
    copy.command = recorded.command.without_passwords().into();
    copy
}

impl SaveOptions {
    fn explain(&self, error: &io::Error) -> io::Error {
        io::Error::other(format!("Could not save the run to {}: {error}", self.path.display()))
    }
}
