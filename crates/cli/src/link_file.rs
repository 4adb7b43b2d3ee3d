//! Keeps a link that is too long to print in a private temporary file.

use std::io::{self, Write};
use std::path::PathBuf;
use std::time::Duration;
use std::{env, fs};

const PREFIX: &str = "kafka-playground-link-";
/// How long a file is kept. It must outlast the program, because the user opens it afterwards.
const MAX_AGE: Duration = Duration::from_secs(24 * 60 * 60);

/// Writes a link to a file that only this user can read, and removes the files of earlier days.
pub(crate) fn write(link: &str) -> io::Result<PathBuf> {
    for entry in fs::read_dir(env::temp_dir())?.flatten().filter(|entry| entry.file_name().to_string_lossy().starts_with(PREFIX)) {
        if entry.metadata().and_then(|metadata| metadata.modified()).is_ok_and(|at| at.elapsed().is_ok_and(|age| age > MAX_AGE)) {
            // The file may belong to another user.
            _ = fs::remove_file(entry.path());
        }
    }
    let (mut file, path) = tempfile::Builder::new().prefix(PREFIX).suffix(".txt").tempfile()?.keep()?;
    writeln!(file, "#{link}").map(|()| path)
}
