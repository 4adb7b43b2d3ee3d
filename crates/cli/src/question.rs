//! `kafka-playground question`: checks questions, combines them into a lesson, and drafts a question from a run.

use crate::run::input::{read_optional_text, read_scenario, read_text};
use crate::{EXIT_ERROR, EXIT_SUCCESS, print_result};
use kafka_playground::question::index::{self, IndexEntry};
use kafka_playground::question::{FILE_NAMES, Question, QuestionError, QuestionFiles, QuestionRun, draft_question, lesson_link};
use kafka_playground::scenario::error::ScenarioError;
use kafka_playground::sim::EPOCH;
use kafka_playground::text::{Lang, format_clock};
use std::fs;
use std::io::{self, Write};
use std::path::Path;

/// The file that lists the questions of a collection, in order.
const INDEX_FILE: &str = "index.txt";

#[derive(clap::Subcommand)]
pub(crate) enum QuestionCommand {
    /// Run each question with all its "Try it" values; print the outcome of each run, or the error and its location
    ///
    /// docs/guides/questions.md says how to write one.
    Check {
        /// Folders that contain a question or an index.txt, or lesson files
        #[arg(required = true, value_name = "FOLDER")]
        folders: Vec<String>,
    },
    /// Print a URL fragment for these questions. Append it to the page's URL to get the questions in order
    Link {
        #[arg(required = true, value_name = "FOLDER")]
        folders: Vec<String>,
    },
    /// Combine these questions into one lesson and print it as text, which the page can open as a file
    Join {
        #[arg(required = true, value_name = "FOLDER")]
        folders: Vec<String>,
    },
    /// Write an editable draft of a question about a scenario's run. The draft goes in a new folder named after the scenario
    Draft { file: String },
}

impl QuestionCommand {
    pub(crate) fn run(&self, out: &mut impl Write) -> io::Result<u8> {
        match self {
            QuestionCommand::Check { folders } => check(folders, out).map(|good| if good { EXIT_SUCCESS } else { EXIT_ERROR }),
            QuestionCommand::Link { folders } => print_result(join(folders).map(|lesson| format!("#{}\n", lesson_link(&lesson))), out),
            QuestionCommand::Join { folders } => print_result(join(folders), out),
            QuestionCommand::Draft { file } => {
                let run = read_scenario(file).map_err(|error| error.to_string());
                print_result(run.and_then(|run| write_draft(file, &run)).map(|written| written + "\n"), out)
            }
        }
    }
}

/// Checks the given question folders and lesson files, or the questions that an `index.txt` lists. Returns true if all are valid.
fn check(paths: &[String], out: &mut impl Write) -> io::Result<bool> {
    let mut good = true;
    for path in paths.iter().map(Path::new).filter(|path| path.is_dir() || path.extension().is_none_or(|kind| kind != "md")) {
        let folder = if path.ends_with(INDEX_FILE) { path.parent().unwrap_or(path) } else { path };
        good &= match read_optional_text(&folder.join(INDEX_FILE))? {
            Some(index) => check_index(folder, &index, out)?,
            None => match read(path) {
                Ok(questions) => {
                    let mut all_good = true;
                    for (name, texts) in &questions {
                        all_good &= check_question(name, texts, path.is_file(), out)?.is_some();
                    }
                    all_good
                }
                Err(error) => writeln!(out, "{error}").map(|()| false)?,
            },
        };
    }
    Ok(good)
}

/// Concatenates the questions from folders and lesson files into one lesson.
fn join(paths: &[String]) -> Result<String, String> {
    let mut lesson = String::new();
    for path in paths.iter().map(Path::new) {
        for (name, texts) in read(path)? {
            let wrong = |wrong: QuestionError| format!("{name}: {}", if path.is_file() { wrong.without_file_name() } else { wrong });
            Question::parse(&texts).and_then(|question| question.run()).map_err(wrong)?;
            lesson += &texts.to_string();
        }
    }
    Ok(lesson)
}

/// Reads the question in a folder, or all questions in a lesson file. Returns each question's display name and file contents.
fn read(path: &Path) -> Result<Vec<(String, QuestionFiles)>, String> {
    let name = path.display();
    if path.is_dir() {
        return Ok(vec![(name.to_string(), read_folder(path).map_err(|error| error.to_string())?)]);
    }
    let lesson = read_text(path).map_err(|error| error.to_string())?;
    let questions = QuestionFiles::from_lesson(&lesson).map_err(|wrong| format!("{name}: {wrong}"))?;
    if questions.is_empty() {
        return Err(format!("{name}: found no question, expected one"));
    }
    Ok((1..).zip(questions).map(|(number, texts)| (format!("{name}, question {number}"), texts)).collect())
}

fn read_folder(folder: &Path) -> io::Result<QuestionFiles> {
    let [scenario, english, korean] = FILE_NAMES.map(|file| read_optional_text(&folder.join(file)));
    Ok(QuestionFiles([scenario?, english?, korean?]))
}

fn check_index(folder: &Path, index: &str, out: &mut impl Write) -> io::Result<bool> {
    let index_file = folder.join(INDEX_FILE);
    let sections = match index::parse_index(index) {
        Ok(sections) => sections,
        Err(wrong) => {
            writeln!(out, "{}/{wrong}", folder.display())?;
            return Ok(false);
        }
    };
    let mut good = true;
    for entry in sections.iter().flat_map(|section| &section.entries) {
        let folder = folder.join(&entry.folder);
        let texts = read_folder(&folder)?;
        let Some((question, run)) = check_question(&folder.display().to_string(), &texts, false, out)? else {
            good = false;
            continue;
        };
        let expected = IndexEntry::new(&entry.folder, &question, &run);
        if expected != *entry {
            writeln!(out, "{}: found `{entry}`, expected `{expected}`", index_file.display())?;
            good = false;
        }
    }
    Ok(good)
}

/// Runs a question with all its "Try it" values and prints the outcome of each run. Returns `None` if the question is invalid.
fn check_question(
    name: &str,
    texts: &QuestionFiles,
    is_in_lesson: bool,
    out: &mut impl Write,
) -> io::Result<Option<(Question, QuestionRun)>> {
    let checked = Question::parse(texts).and_then(|question| {
        let run = question.run()?;
        let option = |option: usize| question.options()[option].as_str();
        let time = |at| format_clock(at - EPOCH);
        let (asked, decided) = (time(run.asked_at), time(run.decided_at));
        let mut lines = vec![match run.correct_option {
            Some(right) => format!("asks at {asked}, `{}` is confirmed correct at {decided}", option(right)),
            None => format!("stops at {asked}, ends at {decided}"),
        }];
        if !question.axes().is_empty() {
            for choice in question.choices() {
                let square = question.run_variant(choice)?;
                let values = question.axes().iter().zip(choice).map(|(axis, value)| axis.values[value].as_str());
                let right = square.option.map_or("none", option);
                lines.push(format!("{}: `{right}`, {}", Vec::from_iter(values).join(", "), square.ending.label(Lang::En)));
            }
        }
        Ok((question, run, lines.join("\n  ")))
    });
    match checked {
        Ok((question, run, lines)) => writeln!(out, "{name}: {lines}").map(|()| Some((question, run))),
        Err(wrong) if is_in_lesson => writeln!(out, "{name}: {}", wrong.without_file_name()).map(|()| None),
        Err(wrong) => writeln!(out, "{name}/{wrong}").map(|()| None),
    }
}

/// Writes a draft question about the scenario `run` into a new folder named after `file`.
fn write_draft(file: &str, run: &str) -> Result<String, String> {
    let name = Path::new(file).file_stem().unwrap_or_default().to_string_lossy();
    let folder = Path::new(if file == "-" || file.contains('#') { "question" } else { &name });
    let files = draft_question(run).map_err(|ScenarioError { line, cause: why }| format!("{file}:{line}: {why}"))?;
    let in_folder = |error: io::Error| format!("{}: {error}", folder.display());
    fs::create_dir(folder).map_err(in_folder)?;
    for (name, text) in files {
        fs::write(folder.join(name), text).map_err(in_folder)?;
    }
    Ok(format!("wrote the folder {0}; edit its three files, then run `kafka-playground question check {0}`", folder.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    // Learners trust a question's verdict, so the question's goals must cover the outcome of every run. The test checks every "Try it"
    // value in both languages.
    #[test]
    fn every_bundled_question_is_valid() {
        let shelf = concat!(env!("CARGO_MANIFEST_DIR"), "/../../www/questions").to_owned();
        let mut out = Vec::new();
        let is_good = check(&[shelf], &mut out).expect("the output can be written");
        assert!(is_good, "{}", String::from_utf8_lossy(&out));
    }
}
