//! The shell's own commands, and the few Unix programs that tutorials put around Kafka's tools.

mod disks;
mod filters;

use super::files;
use super::options::{Dashes, Options};
use super::process::{Activity, INTERRUPTED, Io, Output, Program};
use super::programs::{exec, run_script};
use super::syntax::unescape;
use super::tool::{Function, Run, Stop, Style, Tool, fail, unsupported};
use crate::kafka::config::parse_duration;
use regex_lite::Regex;
use std::rc::Rc;

/// The most lines of `seq`, and the most bytes of `printf`.
const MAX_SEQUENCE_LINES: i128 = 1_000_000;
const MAX_PRINTED_BYTES: usize = 16_000_000;
const MAX_SLEEP: i64 = 365 * 24 * 3_600 * crate::sim::SECOND;

const fn words(name: &'static str, run: fn(&mut Tool, &Options) -> Run) -> Function {
    Function { name, help: "", options: "", style: Style::Words, run }
}

const fn unix(name: &'static str, options: &'static str, run: fn(&mut Tool, &Options) -> Run) -> Function {
    Function { name, help: "", options, style: Style::Unix(Dashes::Unix), run }
}

/// A program that runs the rest of its line.
const fn wrapper(name: &'static str) -> Function {
    words(name, |tool, _| exec(tool, &tool.launch.words[1..], None))
}

pub(super) const PROGRAMS: &[Function] = &[
    words("echo", echo),
    words("printf", printf),
    words("seq", seq),
    words("export", export),
    words("sleep", sleep),
    words("true", |_, _| Ok(())),
    words("mkdir", |_, _| Ok(())),
    words("chmod", |_, _| Ok(())),
    words("clear", |tool, _| emit(tool, Output::Clear)),
    words("exit", |tool, _| emit(tool, Output::Exit)),
    words("cd", cd),
    words("pwd", pwd),
    words("bash", shell),
    words("sh", shell),
    words("vi", edit),
    words("vim", edit),
    words("nano", edit),
    words("edit", edit),
    wrapper("sudo"),
    wrapper("nohup"),
    wrapper("winpty"),
    unix("ls", "1 a l h", disks::ls),
    unix("df", "h k m", disks::df),
    unix("du", "s h k m b d|max-depth=", disks::du),
    unix("rm", "f r|R", disks::rm),
    unix("cat", "", filters::cat),
    unix("less", "", filters::cat),
    unix("more", "", filters::cat),
    unix("grep", "i v c n o q w x E F e= m= A= color|colour=? line-buffered", filters::grep),
    unix("egrep", "i v c n o q w x e= m= A= color|colour=? line-buffered", filters::grep),
    words("head", filters::head_or_tail),
    words("tail", filters::head_or_tail),
    unix("wc", "l w c", filters::wc),
    unix("sort", "r n h u k= t=", filters::sort),
    unix("uniq", "c d u", filters::uniq),
];

fn emit(tool: &mut Tool, output: Output) -> Run {
    tool.emit(output);
    Ok(())
}

fn write(tool: &mut Tool, text: String) -> Run {
    tool.output(|io| io.write(text, None));
    Ok(())
}

fn echo(tool: &mut Tool, _: &Options) -> Run {
    let is_flags =
        |word: &&String| word.strip_prefix('-').is_some_and(|flags| !flags.is_empty() && flags.chars().all(|flag| "neE".contains(flag)));
    let (flags, words) = tool.launch.words[1..].split_at(tool.launch.words[1..].iter().take_while(is_flags).count());
    let (flags, text) = (flags.concat(), words.join(" "));
    write(tool, if flags.contains('e') { unescape(&text) } else { text } + if flags.contains('n') { "" } else { "\n" })
}

/// Formats the arguments, and repeats the format while some are left.
fn format_all(name: &str, format: &str, mut arguments: &[String], has_escapes: bool) -> Run<String> {
    let conversion = Regex::new(r"%([-0]?)(\d{0,7})(\.0f|.|$)").or_else(fail)?;
    let literal = |text: &str| if has_escapes { unescape(text) } else { text.to_owned() };
    let mut text = String::new();
    loop {
        let (count, mut done) = (arguments.len(), 0);
        for found in conversion.captures_iter(format) {
            let whole = found.get(0).map_or(0..0, |whole| whole.range());
            text += &literal(&format[done..whole.start]);
            done = whole.end;
            let argument = if &found[3] == "%" { "" } else { arguments.split_off_first().map_or("", String::as_str) };
            let value = match &found[3] {
                "%" => "%",
                "s" => argument,
                "d" | "i" | "g" | ".0f" if argument.is_empty() => "0",
                "d" | "i" | "g" | ".0f" if argument.parse::<i64>().is_ok() => argument,
                "d" | "i" => return fail(format_args!("bash: {name}: {argument}: invalid number")),
                _ => return unsupported(format_args!("{name} {}", &found[0])),
            };
            let padding = if &found[1] == "0" && &found[3] != "s" { "0" } else { " " };
            let padding = padding.repeat(found[2].parse::<usize>().unwrap_or(0).saturating_sub(value.len()));
            text.extend(if &found[1] == "-" { [value, &padding] } else { [&padding, value] });
            if text.len() > MAX_PRINTED_BYTES {
                return fail(format_args!("{name}: the output is too long for the playground"));
            }
        }
        text += &literal(&format[done..]);
        if arguments.is_empty() || arguments.len() == count {
            return Ok(text);
        }
    }
}

fn printf(tool: &mut Tool, _: &Options) -> Run {
    let Some((format, arguments)) = tool.launch.words[1..].split_first() else { return fail("printf: usage: printf format [arguments]") };
    write(tool, format_all("printf", format, arguments, true)?)
}

fn seq(tool: &mut Tool, _: &Options) -> Run {
    let (format, numbers) = match &tool.launch.words[1..] {
        [option, format, numbers @ ..] if option == "-f" => (format.as_str(), numbers),
        numbers => ("%g", numbers),
    };
    let (first, step, last) =
        match numbers.iter().map(|number| number.parse::<i64>().map(i128::from)).collect::<Result<Vec<_>, _>>().as_deref() {
            Ok(&[last]) => (1, 1, last),
            Ok(&[first, last]) => (first, 1, last),
            Ok(&[first, step, last]) if step != 0 => (first, step, last),
            _ => return unsupported(tool.launch.words.join(" ")),
        };
    let count = if (last - first).signum() == -step.signum() { 0 } else { (last - first) / step + 1 };
    if count > MAX_SEQUENCE_LINES {
        return unsupported(format_args!("seq with more than {MAX_SEQUENCE_LINES} lines"));
    }
    let numbers = Vec::from_iter((0..count).map(|index| (first + index * step).to_string()));
    if count == 0 { Ok(()) } else { write(tool, format_all("seq", &format!("{format}\n"), &numbers, false)?) }
}

fn export(tool: &mut Tool, _: &Options) -> Run {
    let mut environment = tool.launch.environment.clone();
    let assignments = tool.launch.words[1..].iter().filter_map(|word| word.split_once('='));
    environment.variables.extend(assignments.map(|(name, value)| (name.to_owned(), value.into())));
    emit(tool, Output::Environment(environment))
}

fn sleep(tool: &mut Tool, _: &Options) -> Run {
    let word = tool.launch.words.get(1).map_or("", String::as_str);
    let duration = format!("PT{word}{}", if word.ends_with(['s', 'm', 'h']) { "" } else { "s" });
    if !crate::kafka::config::is_duration(&duration) {
        return fail(format_args!("sleep: invalid time interval ‘{word}’"));
    }
    tool.sleep(parse_duration(&duration).min(MAX_SLEEP))
}

fn cd(tool: &mut Tool, _: &Options) -> Run {
    let mut environment = tool.launch.environment.clone();
    environment.directory = tool.launch.words.get(1).map(|path| files::absolute(&environment, path).into());
    emit(tool, Output::Environment(environment))
}

fn pwd(tool: &mut Tool, _: &Options) -> Run {
    write(tool, files::absolute(&tool.launch.environment, ".") + "\n")
}

fn shell(tool: &mut Tool, _: &Options) -> Run {
    match &tool.launch.words[1..] {
        [] if !tool.launch.has_input => {
            emit(tool, Output::Enter(super::process::Environment { depth: 0, ..tool.launch.environment.clone() }))
        }
        [option, script] if option.starts_with('-') && option.ends_with('c') => run_script(tool, script),
        [path] => match tool.read_file(path) {
            Some(script) => run_script(tool, &script),
            None => fail(format_args!("bash: {path}: No such file or directory")),
        },
        _ => unsupported("bash with these arguments or this input"),
    }
}

/// Replaces a file with the lines of its input. The page shows a text area for it.
#[derive(Clone, Debug)]
struct Editor {
    path: Rc<str>,
    text: String,
}

fn edit(tool: &mut Tool, _: &Options) -> Run {
    let [program, name] = &tool.launch.words[..] else { return fail(format_args!("usage: {} FILE", tool.launch.words[0])) };
    if name.ends_with("server.properties") {
        return unsupported(format_args!("{program} {name}"));
    }
    Err(Stop::Becomes(Box::new(Editor { path: files::absolute(&tool.launch.environment, name).into(), text: String::new() })))
}

impl Program for Editor {
    fn poll(&mut self, io: &mut Io) -> Option<u8> {
        if io.is_interrupted {
            return Some(INTERRUPTED);
        }
        while let Some(line) = io.stdin.read() {
            self.text.extend([&line.text, "\n"]);
        }
        let written = io.stdin.is_at_end().then(|| io.host.files.write(io.cluster, &self.path, &self.text, false))?;
        Some(u8::from(written.inspect_err(|why| io.error(format_args!("{}: {why}", self.path))).is_err()))
    }

    fn activity(&self) -> Activity {
        Activity::Editing(self.path.clone())
    }
}
