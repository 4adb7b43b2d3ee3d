//! The wording of a question in one language, as lines of `key: text`.

use super::QuestionError;
use super::scenario::{Directive, Scenario};
use crate::kafka::config::nearest::nearest_word;
use crate::sim::SortedMap;
use crate::text::{Rich, fill_template};

/// The number of Latin characters that fit on a line below the scene. A Korean character counts as two.
const MAX_LINE_CHARS: usize = 60;

#[derive(Clone, Debug)]
pub struct Wording {
    file: &'static str,
    /// The line number and text for each key.
    texts: SortedMap<String, (usize, Rich)>,
    /// The line number just after the last entry. Errors about missing keys point to this line.
    end: usize,
}

impl Wording {
    /// Parses lines of `key: text`. An error names `file` and the line.
    pub fn parse(file: &'static str, text: &str) -> Result<Wording, QuestionError> {
        let mut texts = SortedMap::new();
        for (line, text) in (1..).zip(text.lines()).filter(|(_, text)| !text.trim().is_empty() && !text.starts_with('#')) {
            let wrong = |why: String| QuestionError { file, line, why };
            let pair = text.split_once(": ").map(|(key, text)| (key.trim(), text.trim()));
            let Some((key, text)) = pair.filter(|(key, text)| !key.contains(char::is_whitespace) && !text.is_empty()) else {
                return Err(wrong(format!("found `{text}`, expected a key and its text, as `title: …`")));
            };
            if text.matches("**").count() % 2 > 0 || text.matches('`').count() % 2 > 0 {
                return Err(wrong("found `**` or a backtick that is not closed, expected another one".into()));
            }
            if texts.insert(key.to_owned(), (line, fill_template(text, &[]))).is_some() {
                return Err(wrong(format!("found `{key}` again, expected each key once")));
            }
        }
        Ok(Wording { file, texts, end: text.trim_end().lines().count() + 1 })
    }

    pub fn get(&self, key: &str) -> Option<Rich> {
        self.texts.get(key).map(|(_, text)| text.clone())
    }

    /// Every key, with its line number and its text.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, usize, &Rich)> {
        self.texts.iter().map(|(key, (line, text))| (key.as_str(), *line, text))
    }

    /// Checks the wording against the scenario: no key may be missing or unused, and no text may be too long to display.
    pub(super) fn check(&self, scenario: &Scenario, axes: usize) -> Result<(), QuestionError> {
        let needed = [("title", 1), ("core", 2), ("ask", 2), ("why", 2)];
        let trying = [("try", 1), ("across", 1), ("down", 1)].into_iter().take(if axes > 0 { axes + 1 } else { 0 });
        let says =
            scenario.directives.iter().filter_map(|(_, mark)| if let Directive::Say(key) = mark { Some((key.as_str(), 2)) } else { None });
        let needed: Vec<(&str, usize)> = needed.into_iter().chain(trying).chain(says).collect();
        if let Some((key, _)) = needed.iter().find(|(key, _)| !self.texts.contains_key(*key)) {
            return Err(QuestionError { file: self.file, line: self.end, why: format!("found no `{key}`, expected a line `{key}: …`") });
        }
        let wrongs: Vec<String> = scenario.options.iter().map(|option| format!("wrong.{option}")).collect();
        for (key, (line, text)) in &self.texts {
            let wrong = |why: String| QuestionError { file: self.file, line: *line, why };
            let lines = needed.iter().find(|(needed, _)| needed == key).map(|(_, lines)| *lines);
            let room = match lines {
                Some(lines) => lines * MAX_LINE_CHARS,
                None if scenario.options.contains(key) => MAX_LINE_CHARS / 2,
                None if key == "intro" => 3 * MAX_LINE_CHARS,
                None if wrongs.contains(key) => 2 * MAX_LINE_CHARS,
                None => {
                    let known = needed.iter().map(|(key, _)| *key).chain(scenario.options.iter().chain(&wrongs).map(String::as_str));
                    let meant =
                        nearest_word(key, known.chain(["intro"])).map_or(String::new(), |near| format!("; the nearest is `{near}`"));
                    return Err(wrong(format!("found `{key}`, expected a key that the scenario uses{meant}")));
                }
            };
            let width: usize = text.text().chars().map(|c| if ('가'..='힣').contains(&c) { 2 } else { 1 }).sum();
            if width > room {
                return Err(wrong(format!("found {width} letters, expected at most {room} (a Korean letter counts as two)")));
            }
        }
        Ok(())
    }
}
