//! Prints each [`Command`] as its canonical line, which `grammar` parses back.

use std::fmt::{self, Write};

use super::command::{
    Call, Command, ConfigResource, Configs, Describe, Fault, Fraction, Micros, NO_LEADER, NewCluster, NodeName, Occurrence, Outside,
    PARTITION_LISTS, Placement, Profile, Promise, Rate, Send, Subscription, TopicPartition, Truncation, When,
};
use super::grammar::{ACKNOWLEDGEMENTS, ALWAYS, ELECTIONS, PARTS, PROFILES, REQUEST, SWITCH, TRUNCATIONS, UNITS, begins_act};
use crate::sim::{EPOCH, SECOND};
use base64::Engine;

/// A word or value: bare if it parses back to itself, otherwise a JSON string.
struct Text<'a>(&'a str);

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

/// A word that is not a value. It needs quotes if it is empty, or if it would be read as an option.
struct Alone<'a>(&'a str);

impl fmt::Display for Alone<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let quoted = self.0.is_empty() || (self.0.contains('=') && format!("{}", Text(self.0)) == self.0);
        if quoted { Quoted(self.0).fmt(f) } else { Text(self.0).fmt(f) }
    }
}

fn joined<T: fmt::Display>(items: &[T], separator: &str) -> String {
    let mut text = String::new();
    for (i, item) in items.iter().enumerate() {
        let before = if i > 0 { separator } else { "" };
        let _ = write!(text, "{before}{item}");
    }
    text
}

/// A duration in the largest unit that divides it.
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

fn word_of<T: PartialEq>(choices: &[(&'static str, T)], choice: &T) -> &'static str {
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

impl fmt::Display for Truncation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(word_of(TRUNCATIONS, self))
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
            write!(f, " truncate={}", self.truncate)?;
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

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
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
            // It would be read as what happens then.
            Some(about) if begins_act(about) => write!(f, " {}", Quoted(about))?,
            Some(about) => write!(f, " {}", Alone(about))?,
            None => {}
        }
        option(f, "from", &self.from)?;
        option(f, "to", &self.to)?;
        option(f, "nth", &Some(self.nth).filter(|nth| *nth > 1))
    }
}

fn option(f: &mut fmt::Formatter<'_>, name: &str, value: &Option<impl fmt::Display>) -> fmt::Result {
    match value {
        Some(value) => write!(f, " {name}={value}"),
        None => Ok(()),
    }
}

fn configs(f: &mut fmt::Formatter<'_>, configs: &Configs) -> fmt::Result {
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

impl fmt::Display for Promise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Promise::NothingLost => f.write_str("promise nothing-lost"),
            Promise::NothingReadLost => f.write_str("promise nothing-read-lost"),
            Promise::StoredOnce => f.write_str("promise stored-once"),
            Promise::KeyOrder => f.write_str("promise key-order"),
            Promise::ReadWithin(span) => write!(f, "promise read-within {}", Span(*span)),
            Promise::OnlineWithin(span) => write!(f, "promise online-within {}", Span(*span)),
            Promise::ReadOnce => f.write_str("promise read-once"),
            Promise::Answer { what, answer } => write!(f, "promise {what} answer={}", Text(&answer.join("\n"))),
        }
    }
}

/// A partition as a word of its own.
fn one(partition: &TopicPartition) -> String {
    Alone(&partition.to_string()).to_string()
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Command::Cluster(cluster) => cluster.fmt(f),
            Command::World(stored) => write!(f, "world {}", Alone(stored)),
            Command::Broker { broker, rack } => {
                write!(f, "broker {broker}")?;
                option(f, "rack", &rack.as_deref().map(Text))
            }
            Command::Unregister { broker } => write!(f, "unregister {broker}"),
            Command::Topic { topic, placement, configs: set } => {
                write!(f, "topic {}", Alone(topic))?;
                match placement {
                    Placement::Automatic { partitions, replication_factor } => {
                        option(f, "partitions", &Some(partitions).filter(|n| **n != -1))?;
                        option(f, "replication", &Some(replication_factor).filter(|n| **n != -1))?;
                    }
                    Placement::Manual(lists) => {
                        let lists: Vec<String> = lists.iter().map(|replicas| joined(replicas, ",")).collect();
                        write!(f, " replicas={}", joined(&lists, "/"))?;
                    }
                    Placement::Existing(partitions) => {
                        let leaders = partitions.iter().map(|p| if p.leader == NO_LEADER { "none".into() } else { p.leader.to_string() });
                        write!(f, " leader={}", joined(&leaders.collect::<Vec<String>>(), "/"))?;
                        let mut partitions = partitions.clone();
                        for (name, ids) in PARTITION_LISTS {
                            let lists: Vec<String> = partitions.iter_mut().map(|p| joined(ids(p), ",")).collect();
                            if name == "isr" || lists.iter().any(|list| !list.is_empty()) {
                                write!(f, " {name}={}", joined(&lists, "/"))?;
                            }
                        }
                    }
                }
                configs(f, set)
            }
            Command::Partitions { topic, count } => write!(f, "partitions {} {count}", Alone(topic)),
            Command::Config { resource, configs: set } => {
                f.write_str("config")?;
                match resource {
                    ConfigResource::Topic(topic) => write!(f, " {}", Alone(topic))?,
                    ConfigResource::Group(group) => write!(f, " group={}", Text(group))?,
                    ConfigResource::Broker(Some(id)) => write!(f, " broker={id}")?,
                    ConfigResource::Broker(None) => {}
                }
                configs(f, set)
            }
            Command::Delete { topic } => write!(f, "delete {}", Alone(topic)),
            Command::DeleteRecords { partition, offset } => write!(f, "delete-records {} {offset}", one(partition)),
            Command::Producer { producer, configs: set } => {
                write!(f, "producer {producer}")?;
                configs(f, set)
            }
            Command::Produce { producer, send } => write!(f, "produce {producer} {}{send}", Alone(&send.topic)),
            Command::Send { producer, send } => write!(f, "send {producer} {}{send}", Alone(&send.topic)),
            Command::Await { producer } => write!(f, "await {producer}"),
            Command::Rate { producer, rate, send } => write!(f, "rate {producer} {} {rate}{send}", Alone(&send.topic)),
            Command::RateOff { producer } => write!(f, "rate {producer} off"),
            Command::Begin { producer } => write!(f, "begin {producer}"),
            Command::Commit { client } => write!(f, "commit {client}"),
            Command::Abort { producer } => write!(f, "abort {producer}"),
            Command::Offsets { producer, consumer, epoch } => {
                write!(f, "offsets {producer} {consumer}")?;
                option(f, "epoch", epoch)
            }
            Command::Consumer { consumer, subscription, group, process, configs: set } => {
                write!(f, "consumer {consumer}")?;
                match subscription {
                    Subscription::Topics(topics) => write!(f, " topics={}", Text(&joined(topics, ",")))?,
                    Subscription::Partitions(partitions) => write!(f, " assign={}", Text(&joined(partitions, ",")))?,
                }
                option(f, "group", &group.as_deref().map(Text))?;
                option(f, "process", &process.map(Span))?;
                configs(f, set)
            }
            Command::Subscribe { consumer, topics } => write!(f, "subscribe {consumer} topics={}", Text(&joined(topics, ","))),
            Command::Poll { consumer, on } => write!(f, "poll {consumer} {}", word_of(SWITCH, on)),
            Command::Share { consumer, topics, group, configs: set } => {
                write!(f, "share {consumer} topics={} group={}", Text(&joined(topics, ",")), Text(group))?;
                configs(f, set)
            }
            Command::Acknowledge { consumer, records, answer } => {
                let records = records.as_ref().map(|records| records.iter().map(|(p, offset)| format!("{p}@{offset}")).collect::<Vec<_>>());
                let records = records.map_or("all".to_owned(), |records| joined(&records, ","));
                write!(f, "acknowledge {consumer} {} {}", Alone(&records), word_of(ACKNOWLEDGEMENTS, answer))
            }
            Command::Reset { group, partition, offset } => {
                write!(f, "reset {} {}", Alone(group), Alone(&format!("{partition}@{offset}")))
            }
            Command::Read { consumer } => write!(f, "read {consumer}"),
            Command::Seek { consumer, partition, offset } => write!(f, "seek {consumer} {} {offset}", one(partition)),
            Command::Close { client } => write!(f, "close {client}"),
            Command::Freeze { client } => write!(f, "freeze {client}"),
            Command::Thaw { client } => write!(f, "thaw {client}"),
            Command::Kill { node } => write!(f, "kill {node}"),
            Command::Stop { node } => write!(f, "stop {node}"),
            Command::Start { node, configs: set } => {
                write!(f, "start {node}")?;
                configs(f, set)
            }
            Command::Pause { node } => write!(f, "pause {node}"),
            Command::Resume { node } => write!(f, "resume {node}"),
            Command::PowerLoss { node, keep } => {
                write!(f, "power-loss {node}")?;
                let keep = keep.as_ref().map(|keep| {
                    let items: Vec<String> = keep.iter().map(|(partition, records)| format!("{partition}:{records}")).collect();
                    joined(&items, ",")
                });
                option(f, "keep", &keep.as_deref().map(Text))
            }
            Command::LoseDisk { node } => write!(f, "lose-disk {node}"),
            Command::LoseDir { node, dir } => write!(f, "lose-dir {node} {}", Alone(dir)),
            Command::Cut { from, to, one_way } => write!(f, "cut {from} {}{to}", if *one_way { "-> " } else { "" }),
            Command::Heal { between: None } => f.write_str("heal"),
            Command::Heal { between: Some((one, other)) } => write!(f, "heal {one} {other}"),
            Command::Slow { from, to, latency, jitter, loss } => {
                write!(f, "slow {from} {to} latency={}", Span(*latency))?;
                option(f, "jitter", &Some(Span(*jitter)).filter(|jitter| jitter.0 != 0))?;
                option(f, "loss", loss)
            }
            Command::Fail { broker, partition } => write!(f, "fail {broker} {}", one(partition)),
            Command::Disk { node, latency } => write!(f, "disk {node} latency={}", Span(*latency)),
            Command::Elect { election, partition } => write!(f, "elect {} {}", word_of(ELECTIONS, election), one(partition)),
            Command::Reassign { partition, replicas: None } => write!(f, "reassign cancel {}", one(partition)),
            Command::Reassign { partition, replicas: Some(replicas) } => {
                write!(f, "reassign {} {}", one(partition), Alone(&joined(replicas, ",")))
            }
            Command::After { delay, command } => write!(f, "after {} {command}", Span(*delay)),
            Command::On { occurrence, times, command } => {
                write!(f, "on {occurrence}")?;
                match times {
                    Some(1) => {}
                    Some(times) => write!(f, " times={times}")?,
                    None => write!(f, " times={ALWAYS}")?,
                }
                write!(f, " {command}")
            }
            Command::Off(None) => f.write_str("on off"),
            Command::Off(Some(occurrence)) => write!(f, "on {occurrence} off"),
            Command::Fault { fault, call } => {
                fault.fmt(f)?;
                let Some(Call { client, server, nth }) = call else { return Ok(()) };
                write!(f, " {client} {server}")?;
                option(f, "nth", &Some(nth).filter(|nth| **nth > 1))
            }
            Command::Wait { duration } => write!(f, "wait {}", Span(*duration)),
            Command::WaitOn(None) => f.write_str("wait on"),
            Command::WaitOn(Some(occurrence)) => write!(f, "wait on {occurrence}"),
            Command::Describe(what) => what.fmt(f),
            Command::Promise(promise) => promise.fmt(f),
            Command::Outside(Outside::Connect { connection, client, broker, library }) => {
                write!(f, "outside {connection} connect {} {broker}", Alone(client))?;
                library.as_ref().map_or(Ok(()), |library| write!(f, " {} {}", Alone(&library.name), Alone(&library.version)))
            }
            Command::Outside(Outside::Request { connection, call, request }) => {
                // Only requests of brokers and controllers can't be written, and nobody outside sends those.
                let bytes = postcard::to_allocvec(&**request).map_err(|_| fmt::Error)?;
                write!(f, "outside {connection} request {call} {} {}", request.name(), REQUEST.encode(bytes))
            }
            Command::Outside(Outside::Close { connection }) => write!(f, "outside {connection} close"),
        }
    }
}
