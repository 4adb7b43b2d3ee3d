//! Quiz questions: a run pauses at a decisive instant and the user guesses what happens next. The rest of the run shows the answer.
//!
//! A question is a folder of three files, `scenario.txt`, `en.txt` and `ko.txt`; `docs/guides/questions.md` says how to write one. A lesson
//! is a single text that contains several questions.

mod draft;
pub mod index;
mod run;
pub(crate) mod scenario;
mod texts;
mod thing;
mod words;

pub use draft::draft_question;
pub use run::{DeliveryResult, QuestionRun, VariantRun};
pub use scenario::VariantAxis;
pub use texts::{FILE_NAMES, QuestionFiles, is_lesson, lesson_from_link, lesson_link};
pub use thing::SceneObject;
pub use words::Wording;

use crate::text::{Arg, Lang, Rich, fill_template};
use scenario::Scenario;
use std::fmt;

/// An error in a question's files, with its location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuestionError {
    /// The file name. Empty for a lesson, which holds all files in one text.
    pub file: &'static str,
    /// The 1-based line number.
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
    /// Removes the file name from the error. A lesson is a single text, so the line number alone locates the error.
    pub fn without_file_name(self) -> QuestionError {
        QuestionError { file: "", ..self }
    }
}

/// One cell of the "Try it" grid: the index of the chosen value on each of the two axes. The index is 0 for an unused axis.
pub type AxisChoice = [usize; 2];

/// A parsed quiz question: its scenario, its answer options and its wording.
#[derive(Clone, Debug)]
pub struct Question {
    scenario: String,
    axes: Vec<VariantAxis>,
    options: Vec<String>,
    /// The wording in English, Korean or both.
    words: Vec<(Lang, Wording)>,
}

impl Question {
    /// Parses a question's scenario and its wording in English, Korean or both.
    ///
    /// # Errors
    /// Fails if the scenario or both language files are missing, if a file is malformed, or if the wording doesn't match the scenario.
    pub fn parse(QuestionFiles([scenario, en, ko]): &QuestionFiles) -> Result<Question, QuestionError> {
        let scenario = scenario.as_deref().ok_or_else(|| scenario::scenario_error(1, "found no scenario, expected one"))?;
        let axes = scenario::parse_axes(scenario)?;
        let mut words = Vec::new();
        for (lang, file, text) in [(Lang::En, FILE_NAMES[1], en), (Lang::Ko, FILE_NAMES[2], ko)] {
            if let Some(text) = text {
                words.push((lang, Wording::parse(file, text)?));
            }
        }
        if words.is_empty() {
            return Err(scenario::scenario_error(1, "found no words, expected `en.txt`, `ko.txt` or both"));
        }
        let question = Question { scenario: scenario.to_owned(), axes, options: Vec::new(), words };
        let own = Scenario::parse(&question.scenario(question.default_choice()))?;
        for (_, words) in &question.words {
            words.check(&own, question.axes.len())?;
        }
        Ok(Question { options: own.options, ..question })
    }

    /// The wording in `lang`, falling back to the only language that the question has.
    pub fn wording(&self, lang: Lang) -> &Wording {
        let (_, words) = self.words.iter().find(|(of, _)| *of == lang).unwrap_or(&self.words[0]);
        words
    }

    /// The answer options. Each is either a key in the wording (a button) or the name of an object to click on the scene.
    pub fn options(&self) -> &[String] {
        &self.options
    }

    /// The button label of the option with this index.
    pub fn option_label(&self, lang: Lang, option: usize) -> Rich {
        let Some(option) = self.options.get(option) else { return Rich::default() };
        self.wording(lang).get(option).unwrap_or_else(|| fill_template("%0", &[Arg::Name(option)]))
    }

    /// The axes of the "Try it" grid, at most two. The first axis has the most values and is drawn horizontally.
    pub fn axes(&self) -> &[VariantAxis] {
        &self.axes
    }

    /// The axis values that the question uses by default. The scenario marks them with `=`.
    pub fn default_choice(&self) -> AxisChoice {
        [0, 1].map(|axis| self.axes.get(axis).map_or(0, |axis| axis.default_index))
    }

    /// Every combination of axis values, row by row. Yields a single choice if there are no axes.
    pub fn choices(&self) -> impl Iterator<Item = AxisChoice> + use<> {
        let [across, down] = [0, 1].map(|axis| self.axes.get(axis).map_or(1, |axis| axis.values.len()));
        (0..down).flat_map(move |row| (0..across).map(move |column| [column, row]))
    }

    /// The scenario text with the chosen values substituted.
    fn scenario(&self, choice: AxisChoice) -> String {
        scenario::substitute(&self.scenario, &self.axes, choice)
    }
}

impl std::error::Error for QuestionError {}
