//! Tracks which questions are answered or paused, and saves that in browser storage.

use super::is_of_lesson;
use crate::app::browser::storage;
use std::collections::BTreeMap;
use std::rc::Rc;

/// The user's progress on one question.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum QuestionStatus {
    /// The user left the question before its outcome.
    Paused,
    /// The user has seen the outcome, whether or not the guess was right.
    Answered,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct QuestionProgress {
    /// The number of questions, or 0 if the list has never been opened.
    pub(crate) total: usize,
    statuses: BTreeMap<Rc<str>, QuestionStatus>,
}

impl QuestionProgress {
    /// Loads the progress from browser storage. The stored text is the total number of questions followed by question names, such as `20
    /// record-kept partitions acks?`. A `?` marks a paused question.
    pub(crate) fn load() -> QuestionProgress {
        let text = storage::get("questions").unwrap_or_default();
        let mut words = text.split(' ');
        let total = words.next().and_then(|total| total.parse().ok()).unwrap_or(0);
        let standing = |word: &str| match word.strip_suffix('?') {
            Some(folder) => (folder.into(), QuestionStatus::Paused),
            None => (word.into(), QuestionStatus::Answered),
        };
        QuestionProgress { total, statuses: words.map(standing).collect() }
    }

    fn save(&self) {
        let word = |(folder, standing): (&Rc<str>, &QuestionStatus)| match standing {
            QuestionStatus::Paused => format!(" {folder}?"),
            QuestionStatus::Answered => format!(" {folder}"),
        };
        storage::set("questions", &format!("{}{}", self.total, self.built_in().map(word).collect::<String>()));
    }

    pub(crate) fn status(&self, folder: &str) -> Option<QuestionStatus> {
        self.statuses.get(folder).copied()
    }

    pub(crate) fn is_answered(&self, folder: &str) -> bool {
        self.status(folder) == Some(QuestionStatus::Answered)
    }

    pub(crate) fn answered_count(&self) -> usize {
        self.built_in().filter(|(_, standing)| **standing == QuestionStatus::Answered).count()
    }

    /// The statuses of the built-in questions. Questions from lessons are neither counted nor saved.
    fn built_in(&self) -> impl Iterator<Item = (&Rc<str>, &QuestionStatus)> {
        self.statuses.iter().filter(|(name, _)| !is_of_lesson(name))
    }

    /// Sets a question's status. An answered question stays answered.
    pub(super) fn set_status(&mut self, folder: &Rc<str>, standing: QuestionStatus) {
        if !self.is_answered(folder) {
            self.statuses.insert(folder.clone(), standing);
            self.save();
        }
    }

    /// Sets the list of existing questions, and drops the statuses of built-in questions that no longer exist.
    pub(super) fn set_questions<'a>(&mut self, folders: impl Iterator<Item = &'a str>) {
        let folders: Vec<&str> = folders.collect();
        self.total = folders.len();
        self.statuses.retain(|folder, _| is_of_lesson(folder) || folders.contains(&&**folder));
        self.save();
    }
}
