//! Questions: a run stops at the decisive instant, asks what will happen, and judges the guess by how it goes on.
//!
//! A question is a folder of three texts, `scenario.txt`, `en.txt` and `ko.txt`; `docs/guides/questions.md` says how to write one. Several of
//! them in one text are a lesson.

mod draft;
pub mod index;
mod run;
pub(crate) mod scenario;
mod texts;
mod thing;
mod words;

pub use draft::draft;
pub use run::{Ending, Run, Variant};
pub use scenario::Axis;
pub use texts::{FILES, Texts, is_lesson, lesson, link_of};
pub use thing::Thing;
pub use words::Words;

use crate::text::{Arg, Lang, Rich, fill};
use scenario::Scenario;
use std::fmt;

/// Where a question is wrong, and why it can't be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuestionError {
    /// Empty for a lesson, which has all of them.
    pub file: &'static str,
    /// From 1.
    pub line: usize,
    pub why: String,
}

impl fmt::Display for QuestionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.file {
            "" => write!(f, "line {}: {}", self.line, self.why),
            file => write!(f, "{file}:{}: {}", self.line, self.why),
        }
    }
}

impl QuestionError {
    /// The same mistake in a lesson, whose lines are counted through all its files.
    pub fn in_lesson(self) -> QuestionError {
        QuestionError { file: "", ..self }
    }
}

/// Chooses a value of each axis by its index. An axis that a question lacks is 0.
pub type Choice = [usize; 2];

#[derive(Clone, Debug)]
pub struct Question {
    scenario: String,
    axes: Vec<Axis>,
    options: Vec<String>,
    /// In one language or both.
    words: Vec<(Lang, Words)>,
}

impl Question {
    /// Reads the texts of a question: its scenario, and its words in English, Korean or both.
    pub fn parse(Texts([scenario, en, ko]): &Texts) -> Result<Question, QuestionError> {
        let scenario = scenario.as_deref().ok_or_else(|| scenario::wrong(1, "found no scenario, expected one"))?;
        let axes = scenario::axes(scenario)?;
        let mut words = Vec::new();
        for (lang, file, text) in [(Lang::En, FILES[1], en), (Lang::Ko, FILES[2], ko)] {
            if let Some(text) = text {
                words.push((lang, Words::parse(file, text)?));
            }
        }
        if words.is_empty() {
            return Err(scenario::wrong(1, "found no words, expected `en.txt`, `ko.txt` or both"));
        }
        let question = Question { scenario: scenario.to_owned(), axes, options: Vec::new(), words };
        let own = Scenario::parse(&question.scenario(question.own()))?;
        for (_, words) in &question.words {
            words.check(&own, question.axes.len())?;
        }
        Ok(Question { options: own.options, ..question })
    }

    /// The words in a language, or else in the one that the question has.
    pub fn words(&self, lang: Lang) -> &Words {
        let (_, words) = self.words.iter().find(|(of, _)| *of == lang).unwrap_or(&self.words[0]);
        words
    }

    /// What can be answered: keys of the words, or names of things on the scene, which are clicked.
    pub fn options(&self) -> &[String] {
        &self.options
    }

    /// An option as its button says it.
    pub fn label(&self, lang: Lang, option: usize) -> Rich {
        let Some(option) = self.options.get(option) else { return Rich::default() };
        self.words(lang).get(option).unwrap_or_else(|| fill("%0", &[Arg::Name(option)]))
    }

    /// What "Try it" varies: nothing, one row of values, or a grid. The first axis has the most values and goes across.
    pub fn axes(&self) -> &[Axis] {
        &self.axes
    }

    /// The question's own values.
    pub fn own(&self) -> Choice {
        [0, 1].map(|axis| self.axes.get(axis).map_or(0, |axis| axis.own))
    }

    /// Every square of the grid, row by row; the question's own run alone if there is nothing to try.
    pub fn choices(&self) -> impl Iterator<Item = Choice> + use<> {
        let [across, down] = [0, 1].map(|axis| self.axes.get(axis).map_or(1, |axis| axis.values.len()));
        (0..down).flat_map(move |row| (0..across).map(move |column| [column, row]))
    }

    /// The scenario with these values.
    fn scenario(&self, choice: Choice) -> String {
        scenario::with(&self.scenario, &self.axes, choice)
    }
}

impl std::error::Error for QuestionError {}
