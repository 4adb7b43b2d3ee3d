//! Tracks which questions are answered or paused, and saves that in browser storage.

use super::is_of_lesson;
use crate::app::browser::storage;
use std::collections::BTreeMap;
use std::rc::Rc;

/// The user's progress on one question.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Attempt {
    /// The user left the question before its outcome.
    Paused,
    /// The user has seen the outcome, whether or not the guess was right.
    Answered,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Progress {
    /// The number of questions, or 0 if the list has never been opened.
    pub(crate) total: usize,
    standings: BTreeMap<Rc<str>, Attempt>,
}

impl Progress {
    /// Loads the progress that `save` stored, such as `20 record-kept partitions acks?`.
    pub(crate) fn remembered() -> Progress {
        let text = storage::get("questions").unwrap_or_default();
        let mut words = text.split(' ');
        let total = words.next().and_then(|total| total.parse().ok()).unwrap_or(0);
        let standing = |word: &str| match word.strip_suffix('?') {
            Some(folder) => (folder.into(), Attempt::Paused),
            None => (word.into(), Attempt::Answered),
        };
        Progress { total, standings: words.map(standing).collect() }
    }

    fn remember(&self) {
        let word = |(folder, standing): (&Rc<str>, &Attempt)| match standing {
            Attempt::Paused => format!(" {folder}?"),
            Attempt::Answered => format!(" {folder}"),
        };
        storage::set("questions", &format!("{}{}", self.total, self.of_shelf().map(word).collect::<String>()));
    }

    pub(crate) fn of(&self, folder: &str) -> Option<Attempt> {
        self.standings.get(folder).copied()
    }

    pub(crate) fn is_answered(&self, folder: &str) -> bool {
        self.of(folder) == Some(Attempt::Answered)
    }

    pub(crate) fn answered(&self) -> usize {
        self.of_shelf().filter(|(_, standing)| **standing == Attempt::Answered).count()
    }

    /// The statuses of the built-in questions. Those of lessons are neither counted nor saved.
    fn of_shelf(&self) -> impl Iterator<Item = (&Rc<str>, &Attempt)> {
        self.standings.iter().filter(|(name, _)| !is_of_lesson(name))
    }

    /// Sets a question's status. An answered question stays answered.
    pub(super) fn note(&mut self, folder: &Rc<str>, standing: Attempt) {
        if !self.is_answered(folder) {
            self.standings.insert(folder.clone(), standing);
            self.remember();
        }
    }

    /// Sets the list of existing questions, and drops the statuses of built-in questions that no longer exist.
    pub(super) fn list<'a>(&mut self, folders: impl Iterator<Item = &'a str>) {
        let folders: Vec<&str> = folders.collect();
        self.total = folders.len();
        self.standings.retain(|folder, _| is_of_lesson(folder) || folders.contains(&&**folder));
        self.remember();
    }
}
