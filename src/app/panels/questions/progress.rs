//! Which questions were answered and which wait; the browser remembers it.

use super::is_of_lesson;
use crate::app::browser::storage;
use std::collections::BTreeMap;
use std::rc::Rc;

/// How far a person has come with a question.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Attempt {
    /// It was left before its outcome.
    Paused,
    /// Its outcome was seen, whatever the guess was.
    Answered,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Progress {
    /// How many questions there are; none before the list was opened for the first time.
    pub(crate) total: usize,
    standings: BTreeMap<Rc<str>, Attempt>,
}

impl Progress {
    /// Reads what `remember` wrote: `20 record-kept partitions acks?`.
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

    /// A lesson is only passing through.
    fn of_shelf(&self) -> impl Iterator<Item = (&Rc<str>, &Attempt)> {
        self.standings.iter().filter(|(name, _)| !is_of_lesson(name))
    }

    /// Notes how far a question is. One that was answered stays so.
    pub(super) fn note(&mut self, folder: &Rc<str>, standing: Attempt) {
        if !self.is_answered(folder) {
            self.standings.insert(folder.clone(), standing);
            self.remember();
        }
    }

    /// Takes the questions that there are; what became of others is forgotten.
    pub(super) fn list<'a>(&mut self, folders: impl Iterator<Item = &'a str>) {
        let folders: Vec<&str> = folders.collect();
        self.total = folders.len();
        self.standings.retain(|folder, _| is_of_lesson(folder) || folders.contains(&&**folder));
        self.remember();
    }
}
