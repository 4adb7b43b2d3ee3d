//! The terminals of a world: a small shell, in which Kafka's command-line tools run as clients of the simulated cluster.
//!
//! A program can reach only the cluster and a few files in memory. It never blocks: it is polled after each event until it exits.

mod complete;
mod files;
mod history;
mod logs;
mod machines;
pub mod names;
mod options;
mod process;
mod programs;
mod remark;
mod screen;
mod services;
mod shell;
mod syntax;
mod tool;
mod tools;
mod unix;

pub use complete::candidates;
pub use history::History;
pub use process::{Activity, Executed, ExecutedCommand, Execution};
pub(crate) use programs::tool_options;
pub use programs::{is_program, is_tool};
pub use remark::{Remark, Replaced};
pub use screen::{Line, LineKind, Subject, Terminal};
pub use syntax::without_prompt;

use crate::cluster::Cluster;
use crate::cluster::apply::Refusal;
use crate::cluster::trace::TraceEntry;
use crate::kafka::record::Topic;
use crate::language::command::Command;
use crate::language::grammar::MAX_TERMINALS;
use crate::sim::NodeId;
use process::Host;
use std::collections::BTreeMap;
use std::rc::Rc;

/// The line that stands for Ctrl-C.
pub const INTERRUPT: &str = "^C";
/// The line that stands for Ctrl-D.
pub const END_OF_INPUT: &str = "^D";

/// The id of a command that a program applies is that of the typed line, with a counter above these bits.
const COMMAND_ID_BITS: u32 = 40;

/// The id of the typed line that led to the command with this id. Any other id is returned as it is.
pub(crate) fn typed_command(id: u64) -> u64 {
    id & ((1 << COMMAND_ID_BITS) - 1)
}

/// All terminals of a world. The default has no programs and refuses every line, so that a page without a terminal does not link them.
#[derive(Clone, Debug, Default)]
pub struct Terminals {
    terminals: BTreeMap<u8, Terminal>,
    host: Host,
    /// For each typed line that is dealt with, the terminal and the lines that it printed.
    answers: BTreeMap<u64, (u8, std::ops::Range<usize>)>,
    is_active: bool,
}

/// What one round of polling has led to.
#[derive(Default)]
pub(crate) struct Polled {
    /// The typed lines that are dealt with.
    pub(crate) answered: Vec<u64>,
    /// The commands that programs want applied, each with its id.
    pub(crate) commands: Vec<(u64, Command)>,
    /// How much text the programs have handled.
    pub(crate) bytes: u64,
}

impl Terminals {
    pub(crate) fn new() -> Terminals {
        Terminals { host: Host::new(Some(programs::spawn)), ..Terminals::default() }
    }

    /// Unused terminals that have the same programs.
    pub(crate) fn blank(&self) -> Terminals {
        Terminals { host: Host::new(self.host.spawn), ..Terminals::default() }
    }

    /// The terminals that have been used, by number.
    pub fn iter(&self) -> impl Iterator<Item = (u8, &Terminal)> {
        self.terminals.iter().map(|(number, terminal)| (*number, terminal))
    }

    pub fn get(&self, number: u8) -> Option<&Terminal> {
        self.terminals.get(&number)
    }

    /// Whether a terminal runs a program or has a line to deal with.
    pub fn is_active(&self) -> bool {
        self.is_active
    }

    /// The number of the terminal whose program has started this client, also if it has ended since.
    pub fn terminal_of(&self, client: NodeId) -> Option<u8> {
        self.host.clients.get(&client).map(|client| client.terminal)
    }

    /// The topic that a tool was last given.
    pub fn last_topic(&self) -> Option<&Topic> {
        self.host.last_topic.as_ref()
    }

    /// The text of a file, or `None` if there is no such file.
    pub fn file(&self, path: &str) -> Option<&str> {
        self.host.files.get(path)
    }

    /// What the shells have done.
    pub fn executed(&self) -> &History<Execution> {
        &self.host.executed
    }

    pub(crate) fn on_command(&mut self, id: u64) {
        self.host.last_command = id;
    }

    pub(crate) fn type_line(&mut self, id: u64, number: u8, line: &Rc<str>) -> Result<(), Refusal> {
        self.host.spawn.ok_or_else(|| Refusal::Unknown { found: "$".to_owned(), nearest: None })?;
        if !self.terminals.contains_key(&number) {
            // Tutorials set a variable once, and then use it in every terminal.
            self.terminals.insert(number, self.terminals.values().next().map(Terminal::sibling).unwrap_or_default());
        }
        self.terminals.entry(number).or_default().type_line(id, line);
        self.is_active = true;
        Ok(())
    }

    pub(crate) fn on_fact(&mut self, cluster: &Cluster, entry: &TraceEntry) {
        if self.host.spawn.is_some() {
            self.host.logs.on_fact(cluster, entry);
        }
        if self.is_active && self.host.clients.get(&entry.node).is_some_and(|client| client.is_running) {
            self.host.facts.push(entry.clone());
        }
    }

    /// Whether a program's client has reported something since the last poll.
    pub(crate) fn has_new_facts(&self) -> bool {
        !self.host.facts.is_empty()
    }

    /// The ids of the commands whose output a program waits for.
    pub(crate) fn awaited_commands(&self) -> Vec<u64> {
        self.host.answers.iter().filter(|(_, answer)| answer.is_none()).map(|(id, _)| *id).collect()
    }

    pub(crate) fn on_answer(&mut self, id: u64, answer: Result<Vec<String>, Refusal>) {
        self.host.answers.entry(id).and_modify(|awaited| *awaited = Some(answer));
    }

    /// Lets every program do what it can do at this instant.
    pub(crate) fn poll(&mut self, cluster: &mut Cluster) -> Polled {
        self.host.now = cluster.now;
        let mut answered = Vec::new();
        let mut background = Vec::new();
        for (number, terminal) in &mut self.terminals {
            self.host.terminal = *number;
            background.extend(terminal.poll(cluster, &mut self.host).into_iter().map(|shell| (*number, shell)));
            for (id, lines) in terminal.take_answered(cluster) {
                answered.push(id);
                self.answers.insert(id, (*number, lines));
            }
        }
        for (parent, shell) in background {
            let is_free = |number: &u8| *number != parent && self.terminals.get(number).is_none_or(Terminal::is_idle);
            let number = (1..=MAX_TERMINALS).find(is_free);
            if let Some(number) = number {
                self.terminals.entry(number).or_default().adopt(shell, &mut self.host);
                cluster.set_alarm(cluster.now);
            }
            self.terminals.entry(parent).or_default().remark(Remark::Background(number), &mut self.host);
        }
        self.host.facts.clear();
        cluster.failed_connects.clear();
        self.is_active = !self.terminals.values().all(Terminal::is_idle);
        Polled { answered, commands: std::mem::take(&mut self.host.commands), bytes: std::mem::take(&mut self.host.bytes) }
    }

    /// The output that followed a typed line, without empty lines.
    pub(crate) fn take_answer(&mut self, id: u64) -> Option<Vec<String>> {
        let (number, range) = self.answers.remove(&id)?;
        let output = self.terminals.get(&number)?.lines().range(range).filter(|line| matches!(line.kind, LineKind::Output(_)));
        Some(output.map(|line| line.text.trim_end()).filter(|text| !text.is_empty()).map(str::to_owned).collect())
    }
}
