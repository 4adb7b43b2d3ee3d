//! The format of what the lab keeps in browser storage: runs, and the progress in questions.
//!
//! Each value is a JSON object with a key of its own, so a tab writes only what it has changed. The object starts with the version of the
//! format and the release that wrote it. Values without a version are from earlier releases, and have the fields of version 1.

mod progress;
mod run;

pub use progress::{QuestionProgress, QuestionStatus, is_of_lesson};
pub use run::{MAX_SAVED_STEPS, RunId, RunSource, RunThumbnail, SavedRun, UnreadableRun};

use crate::scenario::error::ScenarioError;
use crate::scenario::stamp::RELEASE;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The version of the format. Increase it for a change that earlier releases would misread, and keep reading every earlier version.
const FORMAT: u32 = 1;

/// The key whose value gives the format of the settings. Each setting is one plain word, which scripts read before the program has loaded.
pub const SETTINGS_KEY: &str = "settings";

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Header {
    format: u32,
    release: String,
}

/// Why a stored value can't be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReadError {
    /// This release wrote the value in a later format.
    Newer(String),
    /// The value is not the expected JSON. The text says what was found, and where.
    Damaged(String),
    /// A run's commands can't be parsed or played.
    Scenario(ScenarioError),
}

/// Formats a struct for storage.
pub fn encode(value: &impl Serialize) -> String {
    #[derive(Serialize)]
    struct Stored<'a, T> {
        #[serde(flatten)]
        header: Header,
        #[serde(flatten)]
        value: &'a T,
    }
    let header = Header { format: FORMAT, release: RELEASE.to_owned() };
    serde_json::to_string(&Stored { header, value }).unwrap_or_default()
}

/// The value of [`SETTINGS_KEY`].
pub fn settings_format() -> String {
    encode(&())
}

/// Reads a stored struct.
///
/// # Errors
/// Fails if the text is damaged, or has a later format.
pub fn decode<T: DeserializeOwned>(text: &str) -> Result<T, ReadError> {
    let damaged = |error: serde_json::Error| ReadError::Damaged(error.to_string());
    let Header { format, release } = serde_json::from_str(text).map_err(damaged)?;
    if format > FORMAT {
        return Err(ReadError::Newer(release));
    }
    serde_json::from_str(text).map_err(damaged)
}
