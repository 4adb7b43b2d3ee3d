//! Stories: articles whose figures are runs of the simulation. The front page is one; `docs/guides/stories.md` says how to write another.
//!
//! Pressing a control of a [`Figure`] applies commands to its run. `forecast` then runs a fork to learn what will happen, `plan` turns that
//! into captions and speeds, and [`Playback`] shows them. `picture` reads the state to draw at the playhead.

#[cfg(not(target_arch = "wasm32"))]
pub mod article;
mod caption;
mod check;
mod figure;
mod forecast;
pub mod picture;
mod plan;
mod playback;

pub use caption::{CaptionSubject, CaptionTrigger, FigureCaption, Sentences};
pub use check::transcript;
pub use figure::{Figure, FigureAction, FigureDetail};
pub use playback::{ControlPress, Playback, PlaybackControl, Quiz};

use crate::question::QuestionError;
use std::fmt;

/// An error in a story's files, with its location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoryError {
    /// The file's name within the story's folder.
    pub file: String,
    /// The 1-based line number.
    pub line: usize,
    /// What was found, and what was expected.
    pub why: String,
}

impl StoryError {
    fn new(file: &str, line: usize, why: impl Into<String>) -> StoryError {
        StoryError { file: file.to_owned(), line, why: why.into() }
    }

    /// Converts errors of the question parsers, which stories reuse, into errors in `file`.
    fn in_file(file: &str) -> impl Fn(QuestionError) -> StoryError {
        move |error| StoryError::new(file, error.line, error.why)
    }
}

impl fmt::Display for StoryError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {}", self.file, self.line, self.why)
    }
}

impl std::error::Error for StoryError {}
