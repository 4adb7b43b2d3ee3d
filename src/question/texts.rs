//! The source text of questions. A question is stored either as a folder of three files or as part of a lesson, which is one shareable text
//! with several questions.

use super::QuestionError;
use crate::lab::link::{self, LinkError};
use crate::scenario::input::normalize;
use std::fmt;

/// The file names of a question's scenario, English wording and Korean wording.
pub const FILE_NAMES: [&str; 3] = ["scenario.txt", "en.txt", "ko.txt"];
/// In a lesson, each file starts with a line that has this prefix followed by the file name.
const FILE_HEADER_PREFIX: &str = "=== ";
/// The prefix of a shared link to a lesson. In a link to a run, the playhead's time replaces the `q`.
const LESSON_LINK_PREFIX: &str = "1.q.";

/// The contents of one question's files, in the order of [`FILE_NAMES`]. One of the two language files may be missing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QuestionFiles(pub [Option<String>; 3]);

impl QuestionFiles {
    /// Splits a lesson into its questions. A new question starts whenever a file name repeats.
    pub fn from_lesson(lesson: &str) -> Result<Vec<QuestionFiles>, QuestionError> {
        let mut all: Vec<QuestionFiles> = Vec::new();
        let mut file = None;
        for (number, line) in (1..).zip(normalize(lesson).lines()) {
            let expected = || format!("found `{line}`, expected `{FILE_HEADER_PREFIX}` and one of `{}`", FILE_NAMES.join("`, `"));
            let wrong = || QuestionError { file: "", line: number, why: expected() };
            if let Some(name) = line.strip_prefix(FILE_HEADER_PREFIX) {
                let index = FILE_NAMES.iter().position(|file| *file == name.trim()).ok_or_else(wrong)?;
                if all.last().is_none_or(|last| last.0[index].is_some()) {
                    all.push(QuestionFiles::default());
                }
                file = Some(index);
                // Prepend blank lines, so that errors report line numbers of the whole lesson.
                all.last_mut().into_iter().for_each(|last| last.0[index] = Some("\n".repeat(number)));
            } else if let Some(text) = file.and_then(|index| all.last_mut()?.0[index].as_mut()) {
                text.push_str(line);
                text.push('\n');
            } else if !line.trim().is_empty() && !line.starts_with('#') {
                return Err(wrong());
            }
        }
        Ok(all)
    }

    /// Decodes the lesson in `link` and returns the files of question `number` (1-based).
    pub fn from_link(link: &str, number: usize) -> Option<QuestionFiles> {
        let lesson = QuestionFiles::from_lesson(&lesson_from_link(link)?.ok()?).ok()?;
        lesson.into_iter().nth(number.checked_sub(1)?)
    }
}

impl fmt::Display for QuestionFiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let files = FILE_NAMES.iter().zip(&self.0).filter_map(|(name, text)| Some((name, text.as_ref()?)));
        files.into_iter().try_for_each(|(name, text)| writeln!(f, "{FILE_HEADER_PREFIX}{name}\n{}\n", text.trim()))
    }
}

/// Whether `text` is a lesson rather than a run's scenario.
pub fn is_lesson(text: &str) -> bool {
    text.lines().any(|line| line.strip_prefix(FILE_HEADER_PREFIX).is_some_and(|name| FILE_NAMES.contains(&name.trim())))
}

/// Encodes a lesson as a shareable link.
pub fn lesson_link(lesson: &str) -> String {
    format!("{LESSON_LINK_PREFIX}{}", link::pack(lesson, 0))
}

/// Decodes the lesson in a shared link. Returns `None` if the link does not encode a lesson.
pub fn lesson_from_link(link: &str) -> Option<Result<String, LinkError>> {
    link.starts_with(LESSON_LINK_PREFIX).then(|| link::unpack(link, LESSON_LINK_PREFIX.len()).map(|(lesson, _)| lesson))
}
