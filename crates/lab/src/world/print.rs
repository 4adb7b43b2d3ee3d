//! Prints the parts of a command's line, such as names, durations and options, so that `grammar` parses them back.

use std::fmt::{self, Write};

use super::command::{
    Configs, Describe, Fault, Fraction, Micros, NewCluster, NodeName, Occurrence, Profile, Rate, Send, TopicPartition, Truncation, When,
};
use super::grammar::{PARTS, PROFILES, SWITCH, TRUNCATIONS, UNITS, begins_act};
use crate::sim::{EPOCH, SECOND};

/// A word or value: bare if it parses back to itself, otherwise a JSON string.
pub(super) struct Text<'a>(pub(super) &'a str);

impl fmt::Display for Text<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.0.starts_with('"') && !self.0.contains(|c: char| c.is_whitespace() || c.is_control() || c == '#') {
            return f.write_str(self.0);
        }
        Quoted(self.0).fmt(f)
    }
}

/// A JSON string.
pub struct Quoted<'a>(pub &'a str);

impl fmt::Display for Quoted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_char('"')?;
        for letter in self.0.chars() {
            match letter {
                '"' => f.write_str("\\\"")?,
                '\\' => f.write_str("\\\\")?,
                '\n' => f.write_str("\\n")?,
                '\r' => f.write_str("\\r")?,
                '\t' => f.write_str("\\t")?,
                letter if letter.is_control() => write!(f, "\\u{:04x}", u32::from(letter))?,
                letter => f.write_char(letter)?,
            }
        }
        f.write_char('"')
    }
}

/// A positional argument. It also needs quotes if it is empty or would be parsed as an option.
pub(super) struct Alone<'a>(pub(super) &'a str);

impl fmt::Display for Alone<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let quoted = self.0.is_empty() || (self.0.contains('=') && format!("{}", Text(self.0)) == self.0);
        if quoted { Quoted(self.0).fmt(f) } else { Text(self.0).fmt(f) }
    }
}

pub(super) fn joined<T: fmt::Display>(items: &[T], separator: &str) -> String {
    let mut text = String::new();
    for (i, item) in items.iter().enumerate() {
        let before = if i > 0 { separator } else { "" };
        let _ = write!(text, "{before}{item}");
    }
    text
}

/// Displays a duration in the largest unit that divides it evenly.
pub struct Span(pub Micros);

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0 == 0 {
            return f.write_str("0s");
        }
        let (unit, micros) = UNITS.iter().rev().find(|(_, micros)| self.0 % micros == 0).unwrap_or(&UNITS[0]);
        write!(f, "{}{unit}", self.0 / micros)
    }
}

impl fmt::Display for When {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let since = (self.at - EPOCH).max(0);
        let seconds = format!("{}.{:06}", since / SECOND, since % SECOND);
        write!(f, "@{}", seconds.trim_end_matches('0').trim_end_matches('.'))?;
        self.steps.map_or(Ok(()), |steps| write!(f, "+{steps}"))
    }
}

pub(super) fn word_of<T: PartialEq>(choices: &[(&'static str, T)], choice: &T) -> &'static str {
    choices.iter().find(|(_, other)| other == choice).map_or("", |(word, _)| word)
}

impl fmt::Display for NodeName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NodeName::Node(id) => write!(f, "{id}"),
            NodeName::Client(name) => f.write_str(name),
            NodeName::Zk => f.write_str("zk"),
        }
    }
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match UNITS.iter().find(|(_, micros)| *micros == self.per) {
            Some((unit, _)) => write!(f, "{}/{unit}", self.count),
            None => write!(f, "{}/{}", self.count, Span(self.per)),
        }
    }
}

impl fmt::Display for Fraction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.part, self.of)
    }
}

impl fmt::Display for Profile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(word_of(PROFILES, self))
    }
}

impl fmt::Display for NewCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cluster brokers={}", self.brokers)?;
        if !self.ids.is_empty() {
            write!(f, " ids={}", joined(&self.ids, ","))?;
        }
        if self.controllers != 1 {
            write!(f, " controllers={}", self.controllers)?;
        }
        if !self.racks.is_empty() {
            write!(f, " racks={}", Text(&joined(&self.racks, ",")))?;
        }
        if self.profile != Profile::default() {
            write!(f, " profile={}", self.profile)?;
        }
        option(f, "seed", &self.seed)?;
        option(f, "elr", &self.elr.map(|elr| word_of(SWITCH, &elr)))?;
        if self.truncate != Truncation::default() {
            write!(f, " truncate={}", word_of(TRUNCATIONS, &self.truncate))?;
        }
        option(f, "start", &self.start_ms)?;
        option(f, "latency", &self.latency.map(Span))?;
        option(f, "uneven", &self.uneven.then(|| word_of(SWITCH, &true)))?;
        configs(f, &self.configs)
    }
}

impl fmt::Display for Send {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        option(f, "partition", &self.partition)?;
        option(f, "key", &self.key.as_deref().map(Text))?;
        option(f, "value", &self.value.as_deref().map(Text))?;
        option(f, "count", &self.count)
    }
}

/// A fault in the words of a command: `lose response`.
pub(super) struct FaultText(pub(super) Fault);

impl fmt::Display for FaultText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Fault::Error(error) => write!(f, "error {error}"),
            Fault::Delay(part, by) => write!(f, "delay {} {}", word_of(PARTS, part), Span(*by)),
            Fault::Lose(part) => write!(f, "lose {}", word_of(PARTS, part)),
        }
    }
}

impl fmt::Display for Occurrence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)?;
        match &self.about {
            // Unquoted, the word would be parsed as the start of the action.
            Some(about) if begins_act(about) => write!(f, " {}", Quoted(about))?,
            Some(about) => write!(f, " {}", Alone(about))?,
            None => {}
        }
        option(f, "from", &self.from)?;
        option(f, "to", &self.to)?;
        option(f, "nth", &Some(self.nth).filter(|nth| *nth > 1))
    }
}

pub(super) fn option(f: &mut fmt::Formatter<'_>, name: &str, value: &Option<impl fmt::Display>) -> fmt::Result {
    match value {
        Some(value) => write!(f, " {name}={value}"),
        None => Ok(()),
    }
}

pub(super) fn configs(f: &mut fmt::Formatter<'_>, configs: &Configs) -> fmt::Result {
    configs.iter().try_for_each(|(name, value)| write!(f, " {name}={}", Text(value)))
}

impl fmt::Display for Describe {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Describe::Topic(topic) => write!(f, "describe topic {}", Alone(topic)),
            Describe::Log(partition) => write!(f, "describe log {}", one(partition)),
            Describe::Group(group) => write!(f, "describe group {}", Alone(group)),
            Describe::Brokers => f.write_str("describe brokers"),
            Describe::Quorum => f.write_str("describe quorum"),
            Describe::Records { all } => f.write_str(if *all { "describe records all" } else { "describe records" }),
        }
    }
}

/// Formats a partition as a positional argument.
pub(super) fn one(partition: &TopicPartition) -> String {
    Alone(&partition.to_string()).to_string()
}
