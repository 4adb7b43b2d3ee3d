//! Checks the Markdown files of the repository: generated references, scenarios, commands and links.
//!
//! Why: readers copy the examples, and no other test notices when a change to the program makes a document outdated.
//! CONTRIBUTING.md describes how to mark an example. `UPDATE_DOCS=1` rewrites the generated references.
#![cfg(unix)]
#![allow(clippy::unwrap_used)]

use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag, TagEnd};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::{env, fs};

const PROGRAM: &str = env!("CARGO_BIN_EXE_kafka-playground");
const MAX_README_CHARS: usize = 6_000;
/// The marker line in a reference document. Everything after the marker is generated.
const GENERATED_MARKER: &str =
    "<!-- The rest of this file is generated. To update it: UPDATE_DOCS=1 cargo test -p kafka-playground-cli --test docs -->\n";
/// The commands that exist only with the feature `dev-tools`. The generated reference must be the same with and without that feature.
const DEV_TOOLS: [&str; 3] = ["fuzz", "storm", "generate-log"];

/// The parts of a Markdown file that are checked.
#[derive(Default)]
struct Document {
    /// The file's path, relative to the root of the repository.
    path: PathBuf,
    /// The tag and the text of each fenced code block.
    blocks: Vec<(String, String)>,
    inline_code: Vec<String>,
    links: Vec<String>,
    anchors: Vec<String>,
}

impl Document {
    fn read(path: &Path) -> Document {
        let mut document = Document { path: path.strip_prefix(root()).unwrap().to_owned(), ..Document::default() };
        let markdown = fs::read_to_string(path).unwrap();
        // The text since the start of the last heading or code block.
        let mut text = String::new();
        let mut tag = String::new();
        for event in Parser::new_ext(&markdown, Options::ENABLE_TABLES) {
            match event {
                Event::Start(Tag::Heading { .. }) => text.clear(),
                Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(info))) => {
                    text.clear();
                    tag = info.into_string();
                }
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => document.links.push(dest_url.into_string()),
                Event::Text(part) => text.push_str(&part),
                Event::Code(code) => {
                    text.push_str(&code);
                    document.inline_code.push(code.into_string());
                }
                Event::End(TagEnd::Heading(_)) => document.anchors.push(anchor(&text)),
                Event::End(TagEnd::CodeBlock) => document.blocks.push((std::mem::take(&mut tag), std::mem::take(&mut text))),
                _ => {}
            }
        }
        document
    }

    /// Creates the folder in which this document's examples run. The folder has symlinks to the repository paths that examples may use.
    fn create_folder(&self) -> PathBuf {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("docs").join(self.path.to_string_lossy().replace('/', "-"));
        _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).unwrap();
        for name in ["tests", "www"] {
            std::os::unix::fs::symlink(root().join(name), folder.join(name)).unwrap();
        }
        folder
    }
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().unwrap()
}

fn documents() -> Vec<Document> {
    let mut documents = Vec::new();
    let mut folders = vec![root()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).unwrap().map(Result::unwrap) {
            let name = entry.file_name().to_string_lossy().into_owned();
            let is_ignored = name.starts_with('.') || name.starts_with("dist") || name == "target" || name == "node_modules";
            if entry.file_type().unwrap().is_dir() && !is_ignored {
                folders.push(entry.path());
            } else if name.ends_with(".md") {
                documents.push(Document::read(&entry.path()));
            }
        }
    }
    documents.sort_by(|a, b| a.path.cmp(&b.path));
    assert!(documents.iter().any(|document| document.path.starts_with("docs")), "found no documents");
    documents
}

/// The id that GitHub and mdBook give to a heading.
fn anchor(heading: &str) -> String {
    heading.to_lowercase().replace(' ', "-").chars().filter(|&c| c.is_alphanumeric() || c == '-' || c == '_').collect()
}

fn assert_no_errors(errors: &[String]) {
    assert!(errors.is_empty(), "\n{}", errors.join("\n\n"));
}

/// Runs the program, which must succeed, and returns its output.
fn output_of(arguments: &[&str]) -> String {
    let output = Command::new(PROGRAM).args(arguments).output().unwrap();
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Compares the generated part of a reference with `generated`, or rewrites it if `UPDATE_DOCS=1`.
fn assert_up_to_date(file: &str, generated: &str) {
    let path = root().join(file);
    let text = fs::read_to_string(&path).unwrap();
    let (introduction, current) = text.split_once(GENERATED_MARKER).expect("the marker of the generated part");
    if current != generated {
        assert!(env::var("UPDATE_DOCS").is_ok_and(|value| value == "1"), "{file} is out of date; run this test with UPDATE_DOCS=1");
        fs::write(path, format!("{introduction}{GENERATED_MARKER}{generated}")).unwrap();
    }
}

#[test]
fn the_scenario_reference_matches_help() {
    // The book's search finds only the commands that the reference lists.
    let mut generated = String::new();
    for example in output_of(&["help"]).lines().filter(|line| !line.starts_with('#')) {
        let name = example.split(' ').next().unwrap();
        let help = output_of(&["help", name]);
        let (description, examples) = help.strip_prefix("# ").and_then(|help| help.split_once('\n')).expect("a description");
        generated += &format!("\n### `{name}`\n\n{description}\n\n```text\n{examples}```\n");
    }
    assert_up_to_date("docs/reference/scenarios.md", &generated);
}

/// The name and the summary of each subcommand in a `--help` text.
fn subcommands(help: &str) -> Vec<(&str, &str)> {
    let lines = help.lines().skip_while(|line| *line != "Commands:").skip(1).take_while(|line| !line.is_empty());
    let commands = lines.map(|line| line.trim().split_once(' ').expect("a summary")).map(|(name, summary)| (name, summary.trim()));
    commands.filter(|(name, _)| !DEV_TOOLS.contains(name)).collect()
}

/// The sections of the reference for a command and its subcommands.
fn help_sections(command: &[&str]) -> String {
    let help = output_of(&[command, &["--help"]].concat());
    let text = help.lines().map(str::trim_end).collect::<Vec<_>>().join("\n");
    let mut sections = format!("\n#{} `kafka-playground {}`\n\n```text\n{text}\n```\n", "#".repeat(command.len()), command.join(" "));
    for (name, _) in subcommands(&help) {
        sections += &help_sections(&[command, &[name]].concat());
    }
    sections
}

#[test]
fn the_command_line_reference_matches_help() {
    // Users who have not installed the program read the reference in place of `--help`.
    let help = output_of(&["--help"]);
    let mut generated = String::from("\n| Command | Purpose |\n|---|---|\n");
    for (name, summary) in subcommands(&help) {
        generated += &format!("| [`{name}`](#kafka-playground-{name}) | {summary} |\n");
    }
    let (_, footer) = help.split_once("Print version\n\n").expect("the exit codes after the options");
    generated += &format!("\n```text\n{footer}```\n");
    for (name, _) in subcommands(&help) {
        generated += &help_sections(&[name]);
    }
    assert_up_to_date("docs/reference/command-line.md", &generated);
}

/// The arguments of a line that calls the program, without a trailing comment.
fn program_arguments(line: &str) -> Option<&str> {
    let line = line.trim().trim_start_matches("- run: ").trim_start_matches("./");
    let arguments = line.strip_prefix("kafka-playground ").or_else(|| line.strip_prefix("cargo playground "))?;
    arguments.split(" # ").next().map(str::trim)
}

/// Runs the program through a shell, because examples use quotes and redirection.
fn run_in(folder: &Path, arguments: &str) -> Output {
    let script = format!("\"$PROGRAM\" {arguments}");
    Command::new("sh").args(["-c", &script]).env("PROGRAM", PROGRAM).current_dir(folder).stdin(Stdio::null()).output().unwrap()
}

/// Appends `--help` to the arguments, so that the program rejects unknown commands and options but executes nothing.
fn parse_only(arguments: &str) -> String {
    format!("{} --help", arguments.split(" -- ").next().unwrap_or(arguments))
}

/// Rewrites the arguments of a `serve` example so that a test can run it. As written, `serve` either needs the reader's test program or
/// never exits. `explore` always needs that program. Other commands are returned unchanged.
fn runnable(arguments: &str) -> String {
    match arguments.split_once(" -- ") {
        Some(_) if arguments.starts_with("explore") => parse_only(arguments),
        Some((serve, _test_program)) => format!("{serve} --page 0 -- true"),
        None if arguments.starts_with("serve") => parse_only(arguments),
        None => arguments.to_owned(),
    }
}

/// Whether the output has the expected lines. A line with only `…` matches any number of lines.
fn lines_match(expected: &[&str], actual: &[&str]) -> bool {
    match expected {
        [] => actual.is_empty(),
        ["…", rest @ ..] => (0..=actual.len()).any(|skipped| lines_match(rest, &actual[skipped..])),
        [first, rest @ ..] => actual.first() == Some(first) && lines_match(rest, &actual[1..]),
    }
}

/// Runs the examples of a document in order, and adds the failures to `errors`. Returns the number of examples.
fn run_examples(document: &Document, errors: &mut Vec<String>) -> usize {
    let folder = document.create_folder();
    let mut count = 0;
    // Exit code 1 is not a failure here: it reports a finding, such as a lost record, which many examples are meant to show.
    let mut run = |arguments: &str, exit_codes: &[i32], expected: &[&str]| {
        count += 1;
        let output = run_in(&folder, arguments);
        let (stdout, stderr) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        let lines: Vec<&str> = stdout.lines().collect();
        if !output.status.code().is_some_and(|code| exit_codes.contains(&code)) {
            errors.push(format!("{}: `{arguments}` ended with {}:\n{stdout}{stderr}", document.path.display(), output.status));
        } else if !lines_match(expected, &lines) {
            errors.push(format!("{}: `{arguments}` has different output:\n{stdout}", document.path.display()));
        }
    };
    for (tag, text) in &document.blocks {
        match tag.as_str() {
            "scenario" => {
                let name = text.lines().next().and_then(|line| line.strip_prefix("# ")).filter(|name| name.ends_with(".txt"));
                let name = name.unwrap_or("unnamed.txt");
                fs::write(folder.join(name), text).unwrap();
                let check = if text.contains("\n----\n") { "--check " } else { "" };
                run(&format!("run {check}{name}"), &[0], &["…"]);
            }
            "console" => {
                let lines: Vec<&str> = text.lines().collect();
                let arguments = lines[0].strip_prefix("$ ").and_then(program_arguments).expect("`$ kafka-playground` in the first line");
                run(&runnable(arguments), &[0, 1], &lines[1..]);
            }
            // A `text` block holds generated help text, so there is nothing to run.
            "text" => {}
            _ => text.lines().filter_map(program_arguments).for_each(|arguments| run(&runnable(arguments), &[0, 1], &["…"])),
        }
    }
    // A command within a sentence may lack its arguments, or name files that only the reader has.
    for arguments in document.inline_code.iter().filter_map(|code| program_arguments(code)) {
        run(&parse_only(arguments), &[0], &["…"]);
    }
    count
}

#[test]
fn scenarios_and_commands_run_as_documented() {
    // New users start with the examples, so a failing example would be their first impression of the program.
    let mut errors = Vec::new();
    let count: usize = documents().iter().map(|document| run_examples(document, &mut errors)).sum();
    assert_no_errors(&errors);
    assert!(count >= 40, "found only {count} examples");
}

#[test]
fn every_xtask_command_exists() {
    // The `cargo xtask` commands take minutes to run, so this test only checks that their names appear in the usage text.
    let usage = fs::read_to_string(root().join("xtask/src/main.rs")).unwrap();
    let mut errors = Vec::new();
    for document in documents() {
        for code in document.blocks.iter().map(|(_, text)| text).chain(&document.inline_code) {
            for name in code.split("cargo xtask ").skip(1).filter_map(|rest| rest.split_whitespace().next()) {
                if !usage.lines().any(|line| line.starts_with(&format!("cargo xtask {name} "))) {
                    errors.push(format!("{}: there is no `cargo xtask {name}`", document.path.display()));
                }
            }
        }
    }
    assert_no_errors(&errors);
}

fn check_link(document: &Document, link: &str) -> Result<(), &'static str> {
    let (file, fragment) = link.split_once('#').unwrap_or((link, ""));
    let source = root().join(&document.path);
    let target = if file.is_empty() { source } else { source.with_file_name(file) };
    let target = target.canonicalize().map_err(|_| "does not exist")?;
    // The book contains only `docs/`. Links to README.md also break there, because mdBook renames the file to index.html.
    let is_in_book = target.starts_with(root().join("docs")) && !target.ends_with("README.md");
    if document.path.starts_with("docs") && !document.path.ends_with("SUMMARY.md") && !is_in_book {
        return Err("does not work in the book");
    }
    if !fragment.is_empty() && !Document::read(&target).anchors.iter().any(|anchor| anchor == fragment) {
        return Err("names no heading");
    }
    Ok(())
}

#[test]
fn relative_links_resolve() {
    // Moving a file or renaming a heading breaks links in other files.
    let mut errors = Vec::new();
    for document in documents() {
        for link in document.links.iter().filter(|link| !link.contains(':')) {
            if let Err(error) = check_link(&document, link) {
                errors.push(format!("{}: the link {link} {error}", document.path.display()));
            }
        }
    }
    assert_no_errors(&errors);
}

#[test]
fn the_book_includes_every_page() {
    // mdBook skips a page that SUMMARY.md does not list, so links to it would only work on GitHub.
    let summary = Document::read(&root().join("docs/SUMMARY.md"));
    for document in documents().iter().filter(|document| document.path != summary.path) {
        if let Ok(page) = document.path.strip_prefix("docs") {
            assert!(summary.links.iter().any(|link| Path::new(link) == page), "SUMMARY.md does not list {}", page.display());
        }
    }
}

#[test]
fn the_readmes_are_short() {
    // The READMEs must stay short. Details belong in `docs/`, where they can be searched.
    for file in ["README.md", "README.ko.md"] {
        let length = fs::read_to_string(root().join(file)).unwrap().chars().count();
        assert!(length <= MAX_README_CHARS, "{file} has {length} characters, of at most {MAX_README_CHARS}");
    }
}
