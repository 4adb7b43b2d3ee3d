//! Which questions the user has answered or paused.

use super::{ReadError, decode, encode};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::rc::Rc;

/// The prefix of the key of each question's status. The question's folder follows.
const STATUS_KEY_PREFIX: &str = "question.";
const LIST_KEY: &str = "question-list";
/// The key under which earlier releases kept all progress: the number of questions and then their folders, as in `20 order acks?`. A `?`
/// marks a paused question.
const UNVERSIONED_KEY: &str = "questions";

/// The user's progress on one question. It only ever increases.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum QuestionStatus {
    /// The user left the question before its outcome.
    Paused,
    /// The user has seen the outcome, whether or not the guess was right.
    Answered,
}

#[derive(Serialize, Deserialize)]
struct StoredStatus {
    status: QuestionStatus,
}

/// The folders of the built-in questions, stored so that the top bar can count them before the list is fetched.
#[derive(Serialize, Deserialize)]
struct StoredList {
    folders: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QuestionProgress {
    /// The number of built-in questions, or 0 if their list has never been opened.
    pub total: usize,
    /// The folders of the built-in questions, if they are known.
    folders: Option<Vec<String>>,
    statuses: BTreeMap<Rc<str>, QuestionStatus>,
}

impl QuestionProgress {
    /// The start of every storage key that holds progress.
    pub const KEY_PREFIX: &str = "question";

    /// Adds the progress in one entry of the storage. Entries can be merged in any order. Other entries are ignored.
    pub fn merge(&mut self, key: &str, text: &str) {
        if key == UNVERSIONED_KEY {
            let mut words = text.split(' ');
            let total = words.next().and_then(|total| total.parse().ok()).unwrap_or(0);
            self.total = self.folders.as_ref().map_or(total, Vec::len);
            for word in words {
                match word.strip_suffix('?') {
                    Some(folder) => self.raise(folder, QuestionStatus::Paused),
                    None => self.raise(word, QuestionStatus::Answered),
                }
            }
        } else if key == LIST_KEY
            && let Ok(StoredList { folders }) = decode(text)
        {
            (self.total, self.folders) = (folders.len(), Some(folders));
        } else if let Some(folder) = key.strip_prefix(STATUS_KEY_PREFIX)
            && let Ok(StoredStatus { status }) = decode(text)
        {
            self.raise(folder, status);
        }
    }

    pub fn status(&self, folder: &str) -> Option<QuestionStatus> {
        self.statuses.get(folder).copied()
    }

    pub fn is_answered(&self, folder: &str) -> bool {
        self.status(folder) == Some(QuestionStatus::Answered)
    }

    /// The number of answered built-in questions.
    pub fn answered_count(&self) -> usize {
        let is_built_in =
            |name: &str| self.folders.as_ref().map_or(!is_of_lesson(name), |folders| folders.iter().any(|folder| folder == name));
        self.statuses.keys().filter(|name| is_built_in(name) && self.is_answered(name)).count()
    }

    /// Sets a question's status, unless it is already further. Returns the storage entry to write, if any. `stored` reads the storage, in
    /// which another tab may have got further. Questions from lessons are not saved.
    pub fn set_status(
        &mut self,
        folder: &str,
        status: QuestionStatus,
        stored: impl Fn(&str) -> Option<String>,
    ) -> Option<(String, String)> {
        let key = format!("{STATUS_KEY_PREFIX}{folder}");
        let text = stored(&key).unwrap_or_default();
        self.merge(&key, &text);
        self.raise(folder, status);
        let is_newer = matches!(decode::<StoredStatus>(&text), Err(ReadError::Newer(_)));
        let status = self.status(folder).filter(|_| !is_of_lesson(folder) && !is_newer)?;
        Some((key, encode(&StoredStatus { status })))
    }

    /// Sets the list of built-in questions. Returns the storage entry to write.
    pub fn set_questions(&mut self, folders: Vec<String>) -> (&'static str, String) {
        let text = encode(&StoredList { folders });
        self.merge(LIST_KEY, &text);
        (LIST_KEY, text)
    }

    fn raise(&mut self, folder: &str, status: QuestionStatus) {
        let known = self.statuses.entry(folder.into()).or_insert(status);
        *known = status.max(*known);
    }
}

/// Whether a question belongs to a lesson rather than to the built-in list.
pub fn is_of_lesson(name: &str) -> bool {
    name.contains('/')
}
