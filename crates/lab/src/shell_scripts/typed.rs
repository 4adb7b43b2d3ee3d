//! Exports what the terminals of a run have done.
//!
//! A typed line is never copied, because a real shell can do much more than ours. A line is rebuilt from its words, and only if it is a
//! call of one of Kafka's tools that reads and writes nothing but the cluster and plainly named data files. Any other becomes a comment.

use super::quote::{comment, option, quoted};
use super::{BOOTSTRAP_OPTION, CONSUMER_PROPERTY, ExportNote, ShellBlock, ShellScripts};
use crate::kafka::config::{self, Scope};
use crate::kafka::record::is_valid_topic_name;
use crate::language::command::NodeName;
use crate::sim::EPOCH;
use crate::terminal::names::program_name;
use crate::terminal::{Executed, ExecutedCommand, Execution, is_tool, tool_options};

/// The endings of the options with which a tool loads a file of settings or a class.
const LOADING_OPTION_ENDS: [&str; 6] = ["-config", ".config", "-config-file", "formatter", "-reader", "-deserializer"];
/// The beginnings of the properties with which the console tools read and format records.
const FORMAT_PROPERTIES: [&str; 7] = ["print.", "parse.", "key.separator", "null.", "headers.", "line.separator", "ignore.error"];
/// The options that make a consumer end by itself.
const LIMIT_OPTIONS: [&str; 4] = ["max-messages", "timeout-ms", "e", "c"];

/// A tool that goes on after its line.
#[derive(Clone, Debug)]
pub(super) enum Running {
    /// A producer that reads the keyboard, with its command.
    Producer(String),
    Consumer,
}

fn option_name(word: &str) -> Option<&str> {
    word.strip_prefix('-')?.trim_start_matches('-').split('=').next()
}

fn is_data_file(name: &str) -> bool {
    let stem = name.strip_suffix(".json").or(name.strip_suffix(".txt"));
    stem.is_some_and(|stem| {
        stem.starts_with(char::is_alphanumeric) && stem.chars().all(|letter| letter.is_alphanumeric() || "-_".contains(letter))
    })
}

/// Whether an option names no file of settings, no class, no file in another folder, and no setting beyond those that are simulated.
fn is_harmless(name: &str, value: &str) -> bool {
    let is_simulated = |name: &str| {
        let scopes = [Scope::Topic, Scope::Broker, Scope::Group, Scope::Quota, Scope::Producer, Scope::Consumer];
        name != "log.dirs" && scopes.into_iter().any(|scope| config::lookup(scope, name).is_some_and(|key| key.simulated))
    };
    let loads_file_or_class = LOADING_OPTION_ENDS.iter().any(|end| name.ends_with(end)) && !["add-config", "delete-config"].contains(&name);
    let mut settings = value.split(',').filter_map(|pair| Some(pair.split_once('=')?.0));
    !loads_file_or_class
        && name != "l"
        && !value.contains('/')
        && settings.all(|name| name.is_empty() || is_simulated(name) || FORMAT_PROPERTIES.iter().any(|start| name.starts_with(start)))
}

/// The call of a tool, without `docker exec` before it, and with `$B` for the cluster's address.
fn tool_call(words: &[String]) -> Option<String> {
    let start = words.iter().position(|word| is_tool(word));
    let start = start.filter(|start| *start == 0 || ["docker", "docker-compose", "kubectl"].contains(&&*words[0]))?;
    let tool = program_name(&words[start]);
    let options = tool_options(tool, &words[start + 1..])?;
    // A producing kcat sends the files that its operands name. Other operands are subcommands or topics.
    let sends_files = tool == "kcat" && (options.has("P") || !options.has("G"));
    if options.operands.iter().any(|operand| sends_files || operand.starts_with('-') || !is_valid_topic_name(operand)) {
        return None;
    }
    let mut call = vec![if tool == "kcat" { "kcat -b $B".to_owned() } else { format!("bin/{tool}.sh {BOOTSTRAP_OPTION}") }];
    call.extend(options.operands.iter().cloned());
    let mut previous = "";
    for (name, value) in options.given.iter().filter(|(name, _)| !["bootstrap-server", "b"].contains(name)) {
        if !is_harmless(name, value.as_deref().unwrap_or_default()) {
            return None;
        }
        // This tool takes several values after one option, and forgets them if the option is repeated.
        let continues = std::mem::replace(&mut previous, name) == *name && tool == "kafka-producer-perf-test";
        call.push(match (value, tool) {
            (Some(value), _) if continues && !value.starts_with('-') => quoted(value),
            (Some(value), "kcat") => format!("-{name} {}", quoted(value)),
            (None, "kcat") => format!("-{name}"),
            (Some(value), _) => option(name, value),
            (None, _) => format!("--{name}"),
        });
    }
    Some(call.join(" "))
}

/// A command that prints text and does nothing else.
fn source(command: &ExecutedCommand) -> Option<String> {
    let words = Vec::from_iter(command.words.iter().map(|word| quoted(word))).join(" ");
    match (command.words.first()?.as_str(), &command.words[1..], &command.input) {
        ("echo" | "seq", ..) => Some(words),
        // `printf -v` and `%n` assign to a variable, whose name bash evaluates.
        ("printf", [format, ..], _) if !format.starts_with('-') && !format.replace("%%", "").replace("%s", "").contains('%') => Some(words),
        ("cat", [], Some(text)) => Some(format!("printf %s {}", quoted(text))),
        ("cat", files @ [_, ..], _) if files.iter().all(|file| is_data_file(file)) => Some(words),
        _ => None,
    }
}

impl ShellScripts {
    pub(super) fn export_execution(&mut self, Execution { at, terminal, what, .. }: &Execution) -> Option<ShellBlock> {
        let client = format!("terminal-{terminal}");
        let note = match (what, self.running.get(terminal).cloned()) {
            (Executed::Command(command), _) => return self.export(at - EPOCH, command),
            (Executed::Pipeline(commands), _) => self.pipeline(commands, *terminal, &client)?,
            // Each line gets a producer of its own, so that it keeps its place among the commands of other terminals.
            (Executed::Input(line), Some(Running::Producer(call))) if !line.contains('\0') => {
                self.plain(&format!("printf '%s\\n' {} |\n  {call}", quoted(line)));
                ExportNote::None
            }
            (Executed::Interrupted, Some(Running::Consumer)) => {
                self.running.remove(terminal);
                self.kill("-TERM", &NodeName::Client(client.into()));
                ExportNote::None
            }
            _ => return None,
        };
        Some(self.take_block(at - EPOCH, note))
    }

    fn pipeline(&mut self, commands: &[ExecutedCommand], terminal: u8, client: &str) -> Option<ExportNote> {
        self.running.remove(&terminal);
        let tool = commands.iter().position(|command| command.words.iter().any(|word| is_tool(word)));
        // The filters after a tool only shape its output. Without a tool, only a file that is written matters.
        let used = &commands[..tool.map_or(commands.len(), |at| at + 1)];
        let last = used.last().filter(|last| tool.is_some() || last.output.is_some())?;
        let has_option = |names: &[&str]| last.words.iter().filter_map(|word| option_name(word)).any(|name| names.contains(&name));
        let program = last.words.iter().find(|word| is_tool(word)).map_or("", |word| program_name(word));
        let Some(text) = rebuilt(used, tool.is_some()) else {
            self.plain(&comment(&Vec::from_iter(commands.iter().map(|command| command.words.join(" "))).join(" | ")));
            return Some(ExportNote::Nothing);
        };
        if (program == "kafka-console-producer" || (program == "kcat" && has_option(&["P"]))) && used.len() == 1 && last.input.is_none() {
            self.running.insert(terminal, Running::Producer(text));
            return None;
        }
        self.plain(&text);
        if (program.ends_with("-consumer") || (program == "kcat" && has_option(&["C", "G"]))) && !has_option(&LIMIT_OPTIONS) {
            let id =
                if program == "kcat" { format!("-X client.id={client}") } else { self.property(CONSUMER_PROPERTY, "client.id", client) };
            self.plain(&format!(" {id} &"));
            self.running.insert(terminal, Running::Consumer);
        }
        Some(ExportNote::None)
    }
}

/// The text of a source, of a tool, or of a source and a tool. `None` if the commands are anything else.
fn rebuilt(commands: &[ExecutedCommand], has_tool: bool) -> Option<String> {
    let text = match commands {
        [only] if !has_tool => source(only)?,
        [tool] => {
            tool.input.as_ref().map(|text| format!("printf %s {} |\n  ", quoted(text))).unwrap_or_default() + &tool_call(&tool.words)?
        }
        [first, tool] if has_tool => format!("{} |\n  {}", source(first)?, tool_call(&tool.words)?),
        _ => return None,
    };
    match &commands.last()?.output {
        Some((file, appends)) if is_data_file(file) => Some(format!("{text} {} {file}", if *appends { ">>" } else { ">" })),
        _ => has_tool.then_some(text),
    }
    .filter(|text| !text.contains("\\x00"))
}
