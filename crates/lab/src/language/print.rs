//! Formats the parts of a command, such as names, durations and options, in the syntax that the `grammar` module parses.

use std::fmt::{self, Write};

use crate::language::command::{
    Configs, DescribeTarget, Fraction, Micros, NewCluster, NodeName, Profile, Rate, RequestFault, SendSpec, TopicPartition, Trigger,
    TruncationProtocol, When,
};
use crate::language::grammar::{CALL_PARTS, DURATION_UNITS, ON_OFF, PLAIN_QUOTES, PROFILES, TRUNCATIONS, starts_action};
use crate::sim::{EPOCH, SECOND};

/// Displays a word or value, quoted as a JSON string if it would not parse correctly otherwise.
pub(crate) struct QuoteIfNeeded<'a>(pub(crate) &'a str);

impl fmt::Display for QuoteIfNeeded<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let starts_with_quote = self.0.starts_with('"') || PLAIN_QUOTES.iter().any(|(open, _)| self.0.starts_with(*open));
        if !starts_with_quote && !self.0.contains(|c: char| c.is_whitespace() || c.is_control() || c == '#') {
            return f.write_str(self.0);
        }
        Quoted(self.0).fmt(f)
    }
}

/// Displays text as a JSON string.
pub(crate) struct Quoted<'a>(pub &'a str);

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

/// Displays a positional argument like `QuoteIfNeeded`, but also quotes it if it is empty or looks like an option.
pub(crate) struct Positional<'a>(pub(crate) &'a str);

impl fmt::Display for Positional<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let quoted = self.0.is_empty() || (self.0.contains('=') && format!("{}", QuoteIfNeeded(self.0)) == self.0);
        if quoted { Quoted(self.0).fmt(f) } else { QuoteIfNeeded(self.0).fmt(f) }
    }
}

pub(crate) fn joined<T: fmt::Display>(items: &[T], separator: &str) -> String {
    let mut text = String::new();
    for (i, item) in items.iter().enumerate() {
        let before = if i > 0 { separator } else { "" };
        let _ = write!(text, "{before}{item}");
    }
    text
}

/// Displays a duration in the largest unit that divides it evenly.
pub struct DisplayDuration(pub Micros);

impl fmt::Display for DisplayDuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0 == 0 {
            return f.write_str("0s");
        }
        let (unit, micros) = DURATION_UNITS.iter().rev().find(|(_, micros)| self.0 % micros == 0).unwrap_or(&DURATION_UNITS[0]);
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

pub(crate) fn keyword_for<T: PartialEq>(choices: &[(&'static str, T)], choice: &T) -> &'static str {
    choices.iter().find(|(_, other)| other == choice).map_or("", |(word, _)| word)
}

impl fmt::Display for NodeName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NodeName::Node(id) => write!(f, "{id}"),
            NodeName::Client(name) => f.write_str(name),
            NodeName::Zk => f.write_str("zk"),
            NodeName::Role(role) => role.fmt(f),
        }
    }
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match DURATION_UNITS.iter().find(|(_, micros)| *micros == self.per) {
            Some((unit, _)) => write!(f, "{}/{unit}", self.count),
            None => write!(f, "{}/{}", self.count, DisplayDuration(self.per)),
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
        f.write_str(keyword_for(PROFILES, self))
    }
}

impl fmt::Display for NewCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cluster brokers={}", self.brokers)?;
        if !self.ids.is_empty() {
            write!(f, " ids={}", joined(&self.ids, ","))?;
        }
        if self.controllers != self.combined.len().max(1) as i32 {
            write!(f, " controllers={}", self.controllers)?;
        }
        if !self.combined.is_empty() {
            write!(f, " combined={}", joined(&self.combined, ","))?;
        }
        if !self.racks.is_empty() {
            write!(f, " racks={}", QuoteIfNeeded(&joined(&self.racks, ",")))?;
        }
        if !self.controller_racks.is_empty() {
            write!(f, " controller-racks={}", QuoteIfNeeded(&joined(&self.controller_racks, ",")))?;
        }
        if self.profile != Profile::default() {
            write!(f, " profile={}", self.profile)?;
        }
        write_option(f, "seed", &self.seed)?;
        write_option(f, "elr", &self.elr.map(|elr| keyword_for(ON_OFF, &elr)))?;
        if self.truncate != TruncationProtocol::default() {
            write!(f, " truncate={}", keyword_for(TRUNCATIONS, &self.truncate))?;
        }
        write_option(f, "start", &self.start_ms)?;
        write_option(f, "latency", &self.latency.map(DisplayDuration))?;
        write_option(f, "uneven", &self.uneven.then(|| keyword_for(ON_OFF, &true)))?;
        write_configs(f, &self.configs)
    }
}

impl fmt::Display for SendSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_option(f, "partition", &self.partition)?;
        write_option(f, "key", &self.key.as_deref().map(QuoteIfNeeded))?;
        write_option(f, "value", &self.value.as_deref().map(QuoteIfNeeded))?;
        write_option(f, "size", &self.size.map(|size| super::size::DisplaySize(size.into())))?;
        write_option(f, "count", &self.count)
    }
}

/// Displays a request fault in command syntax, such as `lose response`.
pub(crate) struct FaultText(pub(crate) RequestFault);

impl fmt::Display for FaultText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            RequestFault::Error(error) => write!(f, "error {error}"),
            RequestFault::Delay(part, by) => write!(f, "delay {} {}", keyword_for(CALL_PARTS, part), DisplayDuration(*by)),
            RequestFault::Lose(part) => write!(f, "lose {}", keyword_for(CALL_PARTS, part)),
        }
    }
}

impl fmt::Display for Trigger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)?;
        match &self.about {
            // Unquoted, the word would be parsed as the start of the action.
            Some(about) if starts_action(about) => write!(f, " {}", Quoted(about))?,
            Some(about) => write!(f, " {}", Positional(about))?,
            None => {}
        }
        write_option(f, "from", &self.from)?;
        write_option(f, "to", &self.to)?;
        write_option(f, "nth", &Some(self.nth).filter(|nth| *nth > 1))
    }
}

pub(crate) fn write_option(f: &mut fmt::Formatter<'_>, name: &str, value: &Option<impl fmt::Display>) -> fmt::Result {
    match value {
        Some(value) => write!(f, " {name}={value}"),
        None => Ok(()),
    }
}

pub(crate) fn write_configs(f: &mut fmt::Formatter<'_>, configs: &Configs) -> fmt::Result {
    configs.iter().try_for_each(|(name, value)| write!(f, " {name}={}", QuoteIfNeeded(value)))
}

impl fmt::Display for DescribeTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DescribeTarget::Topic(topic) => write!(f, "describe topic {}", Positional(topic)),
            DescribeTarget::Log(partition) => write!(f, "describe log {}", partition_arg(partition)),
            DescribeTarget::Group(group) => write!(f, "describe group {}", Positional(group)),
            DescribeTarget::Brokers => f.write_str("describe brokers"),
            DescribeTarget::Quorum => f.write_str("describe quorum"),
            DescribeTarget::Records { all } => f.write_str(if *all { "describe records all" } else { "describe records" }),
        }
    }
}

/// Formats a partition as a positional argument.
pub(crate) fn partition_arg(partition: &TopicPartition) -> String {
    Positional(&partition.to_string()).to_string()
}
