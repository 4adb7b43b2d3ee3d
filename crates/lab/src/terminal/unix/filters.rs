//! The programs that read lines and print some of them. A line keeps its subject, so the page can still explain it.

use crate::terminal::options::{Dashes, OptionError, Options, dashed};
use crate::terminal::process::{Activity, INTERRUPTED, Io, Pipe, Program, Text};
use crate::terminal::tool::{Run, Stop, Tool, fail, unsupported};
use regex_lite::{Regex, RegexBuilder};
use std::collections::VecDeque;

/// The most lines that `sort` holds.
const MAX_SORTED_LINES: usize = 1_000_000;

#[derive(Clone, Debug)]
enum Kind {
    Cat,
    Grep {
        pattern: Regex,
        matches: usize,
        limit: usize,
        context: usize,
        last_match: Option<usize>,
    },
    Head(usize),
    Tail(usize),
    /// `tail -n +N`
    From(usize),
    Count {
        words: usize,
        bytes: usize,
        breaks: usize,
    },
    Sort {
        fields: Option<(usize, usize)>,
    },
    Uniq {
        repeats: usize,
    },
}

#[derive(Clone, Debug)]
struct Filter {
    kind: Kind,
    options: Options,
    /// The files that are read in place of the input.
    files: Option<Pipe>,
    line_count: usize,
    held: VecDeque<Text>,
}

fn start(tool: &mut Tool, options: Options, kind: Kind) -> Run {
    let name = tool.launch.words[0].as_str();
    if options.operands.len() > 1 && !matches!(kind, Kind::Cat | Kind::Sort { .. }) {
        return unsupported(format_args!("{name} with several files"));
    }
    let mut text = None::<String>;
    for path in options.operands.iter().filter(|path| *path != "-") {
        if path.ends_with(".log") && path.contains("0000") {
            return fail(format_args!("{name}: {path} is binary: read it with kafka-dump-log.sh --print-data-log --files"));
        }
        let Some(file) = tool.read_file(path) else { return fail(format_args!("{name}: {path}: No such file or directory")) };
        *text.get_or_insert_default() += &file;
    }
    Err(Stop::Becomes(Box::new(Filter {
        kind,
        options,
        files: text.as_deref().map(Pipe::with_text),
        line_count: 0,
        held: VecDeque::new(),
    })))
}

fn count(name: &str, text: &str) -> Run<usize> {
    text.parse().or_else(|_| unsupported(format_args!("{name} {text}")))
}

pub(super) fn cat(tool: &mut Tool, options: &Options) -> Run {
    start(tool, options.clone(), Kind::Cat)
}

/// Converts a basic regular expression, in which these characters are special only after a backslash.
fn extended(basic: &str) -> String {
    let mut letters = basic.chars();
    let mut pattern = String::new();
    while let Some(letter) = letters.next() {
        let (is_escaped, letter) = if letter == '\\' { (true, letters.next().unwrap_or('\\')) } else { (false, letter) };
        pattern.extend((is_escaped != "|+?(){}".contains(letter)).then_some('\\').into_iter().chain([letter]));
    }
    pattern
}

pub(super) fn grep(tool: &mut Tool, options: &Options) -> Run {
    let mut options = options.clone();
    let mut patterns: Vec<String> = options.all("e").map(str::to_owned).collect();
    if patterns.is_empty() && options.operands.is_empty() {
        return fail("Usage: grep [OPTION]... PATTERNS [FILE]...");
    }
    patterns.extend(patterns.is_empty().then(|| options.operands.remove(0)));
    let convert = |pattern: &String| match (options.has("F"), options.has("E") || tool.launch.words[0] == "egrep") {
        (true, _) => regex_lite::escape(pattern),
        (_, true) => pattern.clone(),
        _ => extended(pattern),
    };
    let (before, after) =
        [("x", ("^", "$")), ("w", (r"\b", r"\b"))].iter().find(|(flag, _)| options.has(flag)).map_or(("", ""), |(_, ends)| *ends);
    let pattern = format!("{before}(?:{}){after}", Vec::from_iter(patterns.iter().map(convert)).join("|"));
    let pattern = RegexBuilder::new(&pattern).case_insensitive(options.has("i")).size_limit(100_000).build();
    let pattern = pattern.or_else(|why| fail(format_args!("grep: {why}")))?;
    let limit = if options.has("q") { 1 } else { options.get("m").map_or(Ok(usize::MAX), |limit| count("grep -m", limit))? };
    let context = options.get("A").map_or(Ok(0), |lines| count("grep -A", lines))?;
    start(tool, options, Kind::Grep { pattern, matches: 0, limit, context, last_match: None })
}

pub(super) fn head_or_tail(tool: &mut Tool, _: &Options) -> Run {
    let name = tool.launch.words[0].as_str();
    let is_count = |word: &str| word.strip_prefix('-').is_some_and(|digits| digits.parse::<usize>().is_ok());
    let words = tool.launch.words[1..]
        .iter()
        .enumerate()
        .map(|(at, word)| if at == 0 && is_count(word) { word.replace('-', "-n") } else { word.clone() });
    let options = Options::parse("n|lines=", Dashes::Unix, &Vec::from_iter(words)).or_else(|error| match error {
        OptionError::Unknown(option) => unsupported(format_args!("{name} {}", dashed(&option))),
        _ => fail(format_args!("{name}: option requires an argument -- 'n'")),
    })?;
    let lines = options.get("n").unwrap_or("10");
    let kind = match (name.ends_with("head"), lines.starts_with('+'), count(&format!("{name} -n"), lines)?) {
        (true, _, lines) => Kind::Head(lines),
        (false, true, first) => Kind::From(first),
        (false, false, lines) => Kind::Tail(lines),
    };
    start(tool, options, kind)
}

pub(super) fn wc(tool: &mut Tool, options: &Options) -> Run {
    start(tool, options.clone(), Kind::Count { words: 0, bytes: 0, breaks: 0 })
}

pub(super) fn sort(tool: &mut Tool, options: &Options) -> Run {
    let fields = |key: &str| -> Run<(usize, usize)> {
        let (first, last) = key.split_once(',').map_or((key, None), |(first, last)| (first, Some(last)));
        Ok((count("sort -k", first)?.saturating_sub(1), last.map_or(Ok(usize::MAX), |last| count("sort -k", last))?))
    };
    if options.all("k").count() > 1 {
        return unsupported("sort with several keys");
    }
    start(tool, options.clone(), Kind::Sort { fields: options.get("k").map(fields).transpose()? })
}

pub(super) fn uniq(tool: &mut Tool, options: &Options) -> Run {
    start(tool, options.clone(), Kind::Uniq { repeats: 0 })
}

fn print(io: &mut Io, prefix: &str, line: Text) {
    io.write(format!("{prefix}{}{}", line.text, if line.has_break { "\n" } else { "" }), line.subject);
}

/// The number at the start of a text, in millionths, or 0 if there is none.
fn leading_number(text: &str) -> i128 {
    let text = text.trim_start();
    let (sign, text) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
    let number = &text[..text.find(|letter: char| !letter.is_ascii_digit() && letter != '.').unwrap_or(text.len())];
    let mut parts = number.split('.');
    sign * format!("0{}{:0<6.6}", parts.next().unwrap_or_default(), parts.next().unwrap_or_default()).parse::<i128>().unwrap_or(0)
}

/// The number at the start of a text, times the unit after it, as in `1.5G`.
fn leading_size(text: &str) -> i128 {
    let unit = text.trim_start().chars().find(|letter| !letter.is_ascii_digit() && *letter != '.');
    leading_number(text).saturating_mul(1 << (10 * unit.and_then(|unit| "KMGTP".find(unit)).map_or(0, |power| power + 1)))
}

impl Filter {
    /// Handles a line. Returns false if the rest of the input is not needed.
    fn on_line(&mut self, line: Text, io: &mut Io) -> bool {
        self.line_count += 1;
        let (options, number) = (&self.options, self.line_count);
        match &mut self.kind {
            Kind::Cat => print(io, "", line),
            Kind::From(first) if number >= *first => print(io, "", line),
            Kind::From(_) => {}
            Kind::Head(lines) => {
                if number <= *lines {
                    print(io, "", line);
                }
                return number < *lines;
            }
            Kind::Tail(lines) => {
                self.held.push_back(line);
                self.held.drain(..self.held.len().saturating_sub(*lines));
            }
            Kind::Count { words, bytes, breaks } => {
                *words += line.text.split_whitespace().count();
                *bytes += line.text.len() + usize::from(line.has_break);
                *breaks += usize::from(line.has_break);
            }
            Kind::Sort { .. } => self.held.extend((number <= MAX_SORTED_LINES).then_some(Text { has_break: true, ..line })),
            Kind::Uniq { repeats } if self.held.back().is_some_and(|last| last.text == line.text) => *repeats += 1,
            Kind::Uniq { .. } => {
                self.finish(io);
                self.kind = Kind::Uniq { repeats: 1 };
                self.held.push_back(Text { has_break: true, ..line });
            }
            Kind::Grep { pattern, matches, limit, context, last_match } => {
                let is_match = *matches < *limit && pattern.is_match(&line.text) != options.has("v");
                let shown_until = last_match.map(|last| last.saturating_add(*context));
                if is_match {
                    (*matches, *last_match) = (*matches + 1, Some(number));
                }
                let prefix = if options.has("n") { format!("{number}{}", if is_match { ':' } else { '-' }) } else { String::new() };
                if (is_match || Some(number) <= shown_until) && !options.has("c") && !options.has("q") {
                    if *context > 0 && shown_until.is_some_and(|until| number - 1 > until) {
                        io.write("--\n".to_owned(), None);
                    }
                    let found = pattern.find_iter(&line.text).map(|found| found.as_str()).filter(|found| !found.is_empty());
                    for text in if options.has("o") { found.collect() } else { vec![line.text.as_str()] } {
                        io.write(format!("{prefix}{text}\n"), line.subject.clone());
                    }
                }
                return *matches < *limit || last_match.is_some_and(|last| number < last.saturating_add(*context));
            }
        }
        true
    }

    /// Prints what is held, and returns the exit status.
    fn finish(&mut self, io: &mut Io) -> u8 {
        let (options, mut held) = (&self.options, Vec::from(std::mem::take(&mut self.held)));
        match &self.kind {
            Kind::Grep { matches, .. } => {
                if options.has("c") {
                    io.write(format!("{matches}\n"), None);
                }
                return u8::from(*matches == 0);
            }
            Kind::Count { words, bytes, breaks } => {
                let is_all = options.given_of(&["l", "w", "c"]).is_empty();
                let counts: Vec<_> =
                    [("l", breaks), ("w", words), ("c", bytes)].into_iter().filter(|(flag, _)| is_all || options.has(flag)).collect();
                let width =
                    [(counts.len() == 1, 1), (self.files.is_some(), bytes.to_string().len())].iter().find(|of| of.0).map_or(7, |of| of.1);
                let cells = counts.iter().map(|(_, count)| format!("{count:width$}")).chain(options.operands.clone());
                io.write(Vec::from_iter(cells).join(" ") + "\n", None);
            }
            Kind::Uniq { repeats } => {
                let prefix = if options.has("c") { format!("{repeats:7} ") } else { String::new() };
                let is_shown = !options.has(if *repeats > 1 { "u" } else { "d" });
                held.drain(..).filter(|_| is_shown).for_each(|line| print(io, &prefix, line));
            }
            Kind::Sort { .. } if self.line_count > MAX_SORTED_LINES => {
                io.error(format_args!("sort with more than {MAX_SORTED_LINES} lines: not supported in the playground"));
                return 2;
            }
            Kind::Sort { fields } => {
                let key = |line: &Text| {
                    let text = fields.map_or_else(
                        || line.text.clone(),
                        |(first, end)| {
                            let all: Vec<&str> =
                                options.get("t").map_or(line.text.split_whitespace().collect(), |at| line.text.split(at).collect());
                            Vec::from_iter(all.into_iter().take(end).skip(first)).join(options.get("t").unwrap_or(" "))
                        },
                    );
                    match (options.has("h"), options.has("n")) {
                        (true, _) => (leading_size(&text), String::new()),
                        (_, true) => (leading_number(&text), String::new()),
                        _ => (0, text),
                    }
                };
                held.sort_by_cached_key(|line| (key(line), if options.has("u") { String::new() } else { line.text.clone() }));
                if options.has("u") {
                    held.dedup_by_key(|line| key(line));
                }
                if options.has("r") {
                    held.reverse();
                }
            }
            Kind::Cat | Kind::Head(_) | Kind::Tail(_) | Kind::From(_) => {}
        }
        held.into_iter().for_each(|line| print(io, "", line));
        0
    }
}

impl Program for Filter {
    fn poll(&mut self, io: &mut Io) -> Option<u8> {
        if io.is_interrupted {
            return Some(INTERRUPTED);
        }
        while let Some(line) = self.files.as_mut().unwrap_or(io.stdin).read() {
            if !self.on_line(line, io) {
                return Some(self.finish(io));
            }
        }
        (self.files.is_some() || io.stdin.is_at_end()).then(|| self.finish(io))
    }

    fn activity(&self) -> Activity {
        Activity::Reading
    }
}
