//! Parses the output of `kafka-topics.sh --describe`, `kafka-configs.sh --describe`, `kafka-metadata-quorum.sh describe`,
//! `kafka-features.sh describe` and `kafka-log-dirs.sh --describe`. A line that is not understood is an error, which affects only itself.
//!
//! The parser follows the output formats of `TopicCommand`, `ConfigCommand` and `MetadataQuorumCommand` in Kafka 4.1.1. It also accepts
//! older formats.

mod build;
mod configs;
mod quorum;
mod sizes;

use crate::kafka::broker::truncation::TruncationProtocol;
use crate::kafka::config::nearest::{edit_distance, nearest_word};
use crate::kafka::config::{self, ConfigError, ConfigRequirement, Scope, ValidValues};
use crate::kafka::metadata::registration::{NO_LEADER, PartitionRegistration};
use crate::language::command::{Configs, Profile};
use crate::language::grammar::{MAX_BROKER_ID, MAX_BROKERS};
use configs::ShownConfig;
use quorum::{NodeProperties, QuorumProgress};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The maximum number of partitions of an imported topic.
const MAX_PARTITIONS: i32 = 10_000;

/// The input that was expected where a pasted line has an error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PasteExpected {
    /// A line in the output format of one of the tools.
    Line,
    /// A field of `kafka-topics.sh --describe`.
    Field,
    /// This field, with a value.
    Given(&'static str),
    Number,
    /// Broker ids separated by commas.
    Ids,
    /// A list of ids without duplicates.
    Once,
    /// A list in which every id is a replica of the partition.
    Replicas,
    /// A valid leader: a member of the ISR, or `none`.
    Leader,
    /// A partition that was not described before.
    NewPartition,
    /// A partition number or count within the limit.
    FewerPartitions,
    /// A number of brokers within the limit.
    FewerBrokers,
    /// A section header, `All configs for … are:`, before this line.
    Section,
    /// A configuration entry of the form `name=value sensitive=… synonyms={…}`.
    Config,
    /// A configuration that Kafka accepts.
    Valid(Box<ConfigError>),
    /// A list of nodes in brackets.
    Nodes,
    /// A quorum role: `Leader`, `Follower` or `Observer`.
    Status,
    /// The JSON of `kafka-log-dirs.sh`, whole and on one line.
    LogDirs,
}

/// An error in a pasted line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PasteError {
    /// Byte position in the line.
    pub at: usize,
    /// The text at that position; empty at the end of the line.
    pub found: String,
    pub expected: PasteExpected,
    /// A likely correction.
    pub suggestion: Option<String>,
}

/// The result of parsing one pasted line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LineStatus {
    Blank,
    Understood,
    /// The line is ignored. It is not tool output (a shell prompt or a warning), or it describes something that is not simulated (such as a
    /// user).
    LeftOut,
    Wrong(PasteError),
}

/// A pasted line and the result of parsing it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PastedLine {
    pub text: Rc<str>,
    pub status: LineStatus,
}

/// A broker that appears in the pasted text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PastedBroker {
    pub id: i32,
    pub rack: Option<Rc<str>>,
}

/// A partition that appears in the pasted text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PastedPartition {
    pub number: i32,
    /// The index of the line that describes the partition.
    pub line: usize,
    /// The partition's state, or `None` if its line could not be parsed.
    pub state: Option<PartitionRegistration>,
}

/// A topic that appears in the pasted text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PastedTopic {
    pub name: Rc<str>,
    /// The `PartitionCount` in the topic's header line.
    pub count: Option<i32>,
    pub configs: Configs,
    /// The topic's partitions, ordered by partition number.
    pub partitions: Vec<PastedPartition>,
}

impl PastedTopic {
    /// The number of partitions, including those that the text does not describe.
    pub fn partition_count(&self) -> usize {
        let last = self.partitions.last().map_or(0, |partition| partition.number + 1);
        self.count.unwrap_or(0).max(last) as usize
    }
}

/// A note about the import that is not an error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ImportNote {
    /// The partition's leader is not its preferred replica.
    NotPreferred { partition: String, leader: i32, preferred: i32, is_in_isr: bool },
    /// These brokers are running but are not in the partition's ISR. In the simulation they will not fetch the partition.
    OutOfIsr { partition: String, brokers: Vec<i32> },
    /// The partition is being reassigned. In the simulation, it stays in its present state.
    Reassigning { partition: String },
    /// This broker will be stopped, because no online partition has it in its ISR.
    Stopped { broker: i32 },
    /// Some broker ids exceed the simulation's maximum, so all brokers are renumbered.
    Renumbered { ids: Vec<i32> },
    /// Some partitions of the topic are missing from the text or could not be parsed. They are created in sync, on the brokers that host
    /// the topic's other partitions.
    Undescribed { topic: Rc<str>, partitions: usize },
    /// The partition has observers: replicas that never join the ISR by themselves. Only Confluent Server has observers, so they are left
    /// out.
    Observers { partition: String, brokers: Vec<i32> },
    /// Kafka has no such configuration, so it is left out.
    UnknownConfig { name: String },
    /// Only older Kafka versions allow this value, so the nearest valid value is used instead.
    OutOfRange { name: String, value: String, taken: Cow<'static, str> },
    /// The cluster is simulated with this profile. Configurations that the text does not show have their defaults.
    Profile(Profile),
    /// Like `Profile`, but the text shows no version, or an upgrade that is not finalized. Some nodes may be older.
    AssumedProfile(Profile),
    /// The nodes have different values for this configuration. Brokers are restarted with their own value if the cluster gets another.
    Differs { name: String },
    /// The text does not say whether the topics that show this configuration have set it, or inherit it from one of the brokers, which
    /// differ. If the setting protects records, the less safe case is assumed.
    MaybeInherited { name: String },
    /// The text shows different values of this configuration for one topic or broker. Only one of them is used.
    Contradictory { name: String },
    /// The text does not show whether the cluster has eligible leader replicas (ELR). It is simulated with them.
    AssumedElr,
    /// The text shows a version before 4.0, but not whether the cluster uses ZooKeeper or KRaft. They differ in unclean elections.
    AssumedMetadataStore { is_zookeeper: bool },
    /// The text names no voter of a KRaft cluster. It is simulated with one dedicated controller, which fails with no broker or rack.
    AssumedQuorum,
    /// A topic has a message format before 0.11, to which Kafka refuses idempotent writes. The simulation accepts them.
    OldMessageFormat,
    /// Unclean elections are enabled, but the profile's controller holds none. One that has been upgraded to 3.9 does.
    NoUncleanElections,
    /// The text shows some configurations only for other brokers. These brokers get the same values.
    AssumedConfigs { brokers: Vec<i32> },
    /// The topic has no partitions, so it is left out.
    NoPartitions { topic: Rc<str> },
    /// These dedicated controllers get different ids in the simulation.
    Voters { ids: Vec<i32> },
    /// This controller leads the quorum, but another one is active in the simulation.
    OtherActiveController { id: i32 },
    /// This voter does not keep up with the metadata log, so it will be stopped. If `is_assumed`, the text only shows that some voter
    /// does not.
    VoterBehind { id: i32, is_assumed: bool },
    /// These broker configurations are set, but the simulation ignores them, so they are left out.
    NotSimulated { names: Vec<Rc<str>> },
    /// The text shows the rack of some brokers, but not of these.
    UnknownRacks { brokers: Vec<i32> },
    /// The brokers have racks, but the text does not show in which racks the controllers are.
    UnknownControllerRacks,
    /// The voters are known only from the roles of some nodes. These brokers may be voters too.
    UnknownRoles { brokers: Vec<i32> },
    /// The profile does not have this configuration, so it is left out.
    NotInProfile { name: String },
    /// These brokers are also controllers.
    Combined { brokers: Vec<i32> },
    /// The partitions get this many bytes of history, and each broker's network is assumed to have this rate.
    Sizes { bytes: i64, rate: i64 },
}

impl ImportNote {
    /// Orders the notes: first those that can change every result, such as guesses, and last those about one topic or partition.
    fn rank(&self) -> u8 {
        use ImportNote::*;
        match self {
            Profile(_) | AssumedProfile(_) | AssumedElr | AssumedMetadataStore { .. } | AssumedQuorum | MaybeInherited { .. } => 0,
            UnknownRacks { .. } | UnknownControllerRacks | UnknownRoles { .. } | Stopped { .. } | VoterBehind { .. } => 0,
            NoUncleanElections | OldMessageFormat | Contradictory { .. } | Sizes { .. } => 0,
            NotPreferred { .. } | OutOfIsr { .. } | Reassigning { .. } | Observers { .. } | Undescribed { .. } | NoPartitions { .. } => 2,
            _ => 1,
        }
    }
}

/// The cluster description parsed from pasted tool output.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PastedCluster {
    pub lines: Vec<PastedLine>,
    /// The brokers, ordered by id.
    pub brokers: Vec<PastedBroker>,
    /// The topics, in the order in which they appear in the text.
    pub topics: Vec<PastedTopic>,
    /// The voters of the quorum, ordered by id.
    pub voters: Vec<i32>,
    /// The voters that are also brokers, the quorum's leader first.
    pub(crate) combined: Vec<i32>,
    /// The rack of each of the other voters. It is empty if the text does not say.
    pub(crate) controller_racks: Vec<Rc<str>>,
    /// How far the voters have replicated the metadata log.
    pub(crate) progress: QuorumProgress,
    /// The controllers to stop, by their ids in the simulation.
    pub(crate) stopped_controllers: Vec<i32>,
    /// What the configurations say about single nodes.
    pub(crate) properties: Vec<NodeProperties>,
    /// The values that the text shows for the brokers' configurations.
    pub(crate) shown_configs: Vec<ShownConfig>,
    /// The names of all broker configurations in the text, also of those that are not simulated.
    pub(crate) config_names: BTreeSet<Rc<str>>,
    /// The broker configurations that are set, but not simulated.
    pub(crate) unsimulated: BTreeSet<Rc<str>>,
    /// The names of each topic's own configurations, if the text has its section of `kafka-configs.sh --describe`.
    pub(crate) topic_overrides: BTreeMap<Rc<str>, BTreeSet<Rc<str>>>,
    /// The configurations of the whole cluster.
    pub configs: Configs,
    /// The configurations in which each broker differs from those.
    pub(crate) own_configs: BTreeMap<i32, Configs>,
    /// The major and minor version of the oldest broker, if the text shows it.
    pub(crate) version: Option<(u32, u32)>,
    /// The finalized `metadata.version`. No node is older than this.
    pub(crate) finalized_version: Option<(u32, u32)>,
    /// The lowest configured `inter.broker.protocol.version`. It can be left over from an older version.
    pub(crate) protocol_version: Option<(u32, u32)>,
    /// The lowest `message.format.version` of a topic or a broker.
    pub(crate) format_version: Option<(u32, u32)>,
    /// Whether the brokers keep their metadata in ZooKeeper.
    pub(crate) has_zookeeper: bool,
    /// Whether eligible leader replicas (ELR) are enabled, if the text has that line of `kafka-features.sh`.
    pub(crate) elr_feature: Option<bool>,
    /// Whether the pasted partitions have a list of ELR. Since Kafka 4.0, they have one even if the feature is disabled.
    pub(crate) has_elr_column: bool,
    /// Whether the text shows that `min.insync.replicas` has no value that applies to all brokers. A cluster with ELR always has one.
    pub(crate) lacks_cluster_wide_min_isr: bool,
    /// The brokers that are known to be running, even if no ISR contains them.
    pub(crate) running: Vec<i32>,
    /// The quorum's observers: brokers and non-voting controllers that replicate the metadata log.
    pub(crate) observers: Vec<i32>,
    /// The bytes in each partition, by its name.
    pub(crate) sizes: BTreeMap<String, i64>,
    pub remarks: Vec<ImportNote>,
}

type PasteResult<T> = Result<T, PasteError>;

/// A part of a line and its byte position.
#[derive(Clone, Copy)]
struct Part<'a> {
    at: usize,
    text: &'a str,
}

impl Part<'_> {
    fn error(self, expected: PasteExpected, instead: Option<String>) -> PasteError {
        PasteError { at: self.at, found: self.text.to_owned(), expected, suggestion: instead }
    }

    fn number(self) -> PasteResult<i32> {
        self.text.parse().map_err(|_| {
            let mut numbers = self.text.split(|c: char| !c.is_ascii_digit()).filter(|digits| !digits.is_empty());
            // Suggest a correction only if the text contains exactly one number.
            let only = numbers.next().filter(|digits| digits.len() < 10 && numbers.next().is_none());
            self.error(PasteExpected::Number, only.map(str::to_owned))
        })
    }

    fn broker(self) -> PasteResult<i32> {
        let id = self.number()?;
        if id >= 0 { Ok(id) } else { Err(self.error(PasteExpected::Number, None)) }
    }

    /// Parses broker ids separated by commas; there may be none.
    fn ids(self) -> PasteResult<Vec<i32>> {
        let mut ids: Vec<i32> = Vec::new();
        if self.text.is_empty() {
            return Ok(ids);
        }
        let mut at = self.at;
        for text in self.text.split(',') {
            let id = text.trim();
            if id.is_empty() || !id.bytes().all(|b| b.is_ascii_digit()) {
                return Err(self.error(PasteExpected::Ids, nearest_ids(self.text)));
            }
            let part = Part { at, text: id };
            let id = part.broker()?;
            if ids.contains(&id) {
                return Err(self.error(PasteExpected::Once, nearest_ids(self.text)));
            }
            ids.push(id);
            at += text.len() + 1;
        }
        Ok(ids)
    }
}

/// Extracts the distinct numbers from a text, and joins them with commas.
fn nearest_ids(text: &str) -> Option<String> {
    let mut ids: Vec<&str> = Vec::new();
    for id in text.split(|c: char| !c.is_ascii_digit()) {
        if !id.is_empty() && !ids.contains(&id) {
            ids.push(id);
        }
    }
    if ids.is_empty() { None } else { Some(ids.join(",")) }
}

/// The fields that `TopicCommand` prints for topics and partitions.
const FIELDS: [&str; 17] = [
    "Topic",
    "TopicId",
    "PartitionCount",
    "ReplicationFactor",
    "Configs",
    "Partition",
    "Leader",
    "Replicas",
    "Isr",
    "Elr",
    "LastKnownElr",
    "Adding Replicas",
    "Removing Replicas",
    "MarkedForDeletion",
    "Offline",
    "Observers",
    "LiveObservers",
];

/// The fields that `MetadataQuorumCommand` prints for `describe --status`.
const STATUS: [&str; 8] = [
    "ClusterId",
    "LeaderId",
    "LeaderEpoch",
    "HighWatermark",
    "MaxFollowerLag",
    "MaxFollowerLagTimeMs",
    "CurrentVoters",
    "CurrentObservers",
];

fn words(line: &str) -> Vec<Part<'_>> {
    let mut words = Vec::new();
    let mut begin = None;
    for (at, letter) in line.char_indices() {
        match (begin, letter.is_whitespace()) {
            (None, false) => begin = Some(at),
            (Some(from), true) => {
                words.push(Part { at: from, text: &line[from..at] });
                begin = None;
            }
            _ => {}
        }
    }
    if let Some(from) = begin {
        words.push(Part { at: from, text: &line[from..] });
    }
    words
}

/// Returns the known word that is closest to the misspelled `word`. Only close matches count, so that a name from another Kafka version is
/// not mistaken for a typo.
fn typo<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    const EDITS: usize = 2;
    nearest_word(word, known).filter(|near| edit_distance(&word.to_ascii_lowercase(), &near.to_ascii_lowercase()) <= EDITS)
}

/// Splits a line into fields and their values. A field name ends the previous value even without whitespace, because many web pages drop
/// the tabs.
fn fields(line: &str) -> PasteResult<Vec<(&'static str, Part<'_>)>> {
    // Each entry is the field name, the start of the name and the start of the value.
    let mut found: Vec<(&'static str, usize, usize)> = Vec::new();
    for (colon, _) in line.match_indices(':') {
        let before = &line[..colon];
        let name = FIELDS.into_iter().filter(|name| before.ends_with(name)).max_by_key(|name| name.len());
        // Configuration values can contain colons. The only field that can come after `Configs` is `MarkedForDeletion`.
        if found.last().is_some_and(|(last, ..)| *last == "Configs") && name != Some("MarkedForDeletion") {
            continue;
        }
        let begin = name.map_or_else(|| before.trim_end_matches(|c: char| c.is_ascii_alphabetic()).len(), |name| colon - name.len());
        let word = Part { at: begin, text: &line[begin..colon] };
        if name.is_none()
            && let Some(near) = typo(word.text, FIELDS)
        {
            return Err(word.error(PasteExpected::Field, Some(near.to_owned())));
        }
        if !word.text.is_empty() {
            // A field from another version gets an empty name.
            found.push((name.unwrap_or(""), begin, colon + 1));
        }
    }
    let ends = found.iter().skip(1).map(|(_, begin, _)| *begin).chain([line.len()]);
    let part = |((name, _, from), to): (&(&'static str, usize, usize), usize)| {
        let text = &line[*from..to];
        let value = text.trim();
        (*name, Part { at: from + if value.is_empty() { 0 } else { text.len() - text.trim_start().len() }, text: value })
    };
    Ok(found.iter().zip(ends).map(part).collect())
}

fn field<'a>(fields: &[(&'static str, Part<'a>)], name: &str) -> Option<Part<'a>> {
    fields.iter().find(|(field, _)| *field == name).map(|(_, value)| *value)
}

fn required_field<'a>(fields: &[(&'static str, Part<'a>)], name: &'static str, line: &str) -> PasteResult<Part<'a>> {
    let end = PasteError { at: line.len(), found: String::new(), expected: PasteExpected::Given(name), suggestion: None };
    field(fields, name).ok_or(end)
}

/// The section of the output that the following lines belong to.
#[derive(Clone, PartialEq)]
enum Section {
    None,
    /// The configuration of one broker, or the defaults for all brokers if `None`.
    Broker(Option<i32>),
    Topic(Rc<str>),
    /// The configuration of users, clients, groups or other entities, which the import ignores.
    Other,
    /// The table of `describe --replication`.
    Replication,
    /// A list of voters or observers that continues on the next line.
    Nodes {
        are_voters: bool,
    },
}

/// Whether a line is noise from the shell, the tools' scripts or the JVM rather than part of the output.
fn is_noise(line: &str) -> bool {
    const BEGINNINGS: &[&str] = &[
        "$",
        "#",
        ">",
        "[",
        "```",
        "created topic ",
        "completed updating ",
        "note: ",
        "warn",
        "openjdk ",
        "java hotspot",
        "picked up ",
        "slf4j",
        "log4j",
        "defaulted container ",
        "querying brokers ",
        "received log directory ",
    ];
    const TOOLS: &[&str] = &["kafka-topics", "kafka-configs", "kafka-metadata-quorum", "kafka-features", "kafka-log-dirs"];
    let line = line.to_ascii_lowercase();
    BEGINNINGS.iter().any(|beginning| line.starts_with(beginning)) || TOOLS.iter().any(|tool| line.contains(tool))
}

/// Parses pasted tool output. Errors are reported per line, in [`PastedCluster::lines`].
pub fn parse_tool_output(text: &str) -> PastedCluster {
    let mut paste = PastedCluster::default();
    let mut section = Section::None;
    for line in crate::scenario::input::normalize(text).lines() {
        let verdict = paste.line(line, &mut section).unwrap_or_else(LineStatus::Wrong);
        paste.lines.push(PastedLine { text: line.into(), status: verdict });
    }
    paste.finish();
    paste
}

impl PastedCluster {
    /// The number of lines with an error.
    pub fn error_count(&self) -> usize {
        self.lines.iter().filter(|line| matches!(line.status, LineStatus::Wrong(_))).count()
    }

    /// The number of lines that are neither blank nor ignored.
    pub fn relevant_line_count(&self) -> usize {
        self.lines.iter().filter(|line| !matches!(line.status, LineStatus::Blank | LineStatus::LeftOut)).count()
    }

    /// Whether the text describes a cluster that can be built. Lines with errors are left out of that cluster.
    pub fn describes_cluster(&self) -> bool {
        !self.brokers.is_empty()
    }

    /// The whole text, with the suggested correction applied to the line at index `line`.
    pub fn with_correction(&self, line: usize) -> String {
        let mut text = String::new();
        for (at, one) in self.lines.iter().enumerate() {
            match &one.status {
                LineStatus::Wrong(PasteError { at: place, found, suggestion: Some(instead), .. }) if at == line => {
                    text.push_str(one.text.get(..*place).unwrap_or(""));
                    text.push_str(instead);
                    text.push_str(one.text.get(place + found.len()..).unwrap_or(""));
                }
                _ => text.push_str(&one.text),
            }
            text.push('\n');
        }
        text
    }

    fn line(&mut self, line: &str, section: &mut Section) -> PasteResult<LineStatus> {
        let trimmed = line.trim();
        let words = words(line);
        let Some(first) = words.first().copied() else { return Ok(LineStatus::Blank) };
        // In quoted text, a marker such as `>` precedes `Topic:`.
        if words.iter().take(2).any(|word| word.text.starts_with("Topic:")) {
            *section = Section::None;
            return self.topic_line(line).map(|()| LineStatus::Understood);
        }
        if first.text == "Feature:" {
            *section = Section::None;
            return self.feature(line, &words).map(|()| LineStatus::Understood);
        }
        if first.text == "NodeId" {
            *section = Section::Replication;
            return Ok(LineStatus::Understood);
        }
        if let Some((title, configs)) = trimmed.split_once(" are").filter(|(title, _)| title.contains("onfig") && title.contains(" for ")) {
            *section = self.section(&words)?;
            // Until 2.4, a topic's configurations were printed on the same line.
            if let (Section::Topic(topic), false) = (&*section, configs == ":") {
                let names = configs.trim().split(',').filter_map(|pair| Some(pair.split_once('=')?.0.into()));
                self.topic_overrides.insert(topic.clone(), names.collect());
                let (at, topic) = (first.at + title.len() + " are".len(), self.topic(topic));
                self.topic_configs(topic, line, Part { at, text: configs })?;
            }
            return Ok(if *section == Section::Other { LineStatus::LeftOut } else { LineStatus::Understood });
        }
        if let Section::Nodes { are_voters } = *section
            && trimmed.starts_with('{')
        {
            return self.nodes(Part { at: first.at, text: trimmed }, are_voters).map(|()| LineStatus::Understood);
        }
        if trimmed.starts_with('{') && trimmed.contains("\"logDirs\"") {
            return self.log_dirs(Part { at: first.at, text: trimmed }).map(|()| LineStatus::Understood);
        }
        if is_noise(trimmed) {
            return Ok(LineStatus::LeftOut);
        }
        if let Some(name) = STATUS.iter().find(|name| first.text.strip_suffix(':') == Some(name)) {
            *section = self.status(name, line, first)?;
            return Ok(LineStatus::Understood);
        }
        if trimmed.contains(" sensitive=") {
            return self.config(line, section);
        }
        if let Some((name, value)) = trimmed.split_once('=')
            && self.node_property(None, name.trim(), Part { at: first.at + name.len() + 1, text: value })?
        {
            return Ok(LineStatus::Understood);
        }
        match section {
            Section::Replication => self.replication(&words).map(|()| LineStatus::Understood),
            Section::Other => Ok(LineStatus::LeftOut),
            Section::Broker(_) | Section::Topic(_) => Err(Part { at: first.at, text: trimmed }.error(PasteExpected::Config, None)),
            Section::None | Section::Nodes { .. } => {
                let name = first.text.trim_end_matches(':');
                let known = ["Topic"].into_iter().chain(STATUS);
                let near = if first.text.ends_with(':') { typo(name, known) } else { None };
                let part = if near.is_some() { Part { at: first.at, text: name } } else { Part { at: first.at, text: trimmed } };
                Err(part.error(PasteExpected::Line, near.map(str::to_owned)))
            }
        }
    }

    // ---- kafka-topics.sh

    fn topic(&mut self, name: &str) -> usize {
        let known = self.topics.iter().position(|topic| *topic.name == *name);
        known.unwrap_or_else(|| {
            self.topics.push(PastedTopic { name: name.into(), count: None, configs: Vec::new(), partitions: Vec::new() });
            self.topics.len() - 1
        })
    }

    fn topic_line(&mut self, line: &str) -> PasteResult<()> {
        let fields = match fields(line) {
            Ok(fields) => fields,
            Err(problem) => {
                // Even if the rest of the line is wrong, remember which partition it is about.
                if let Ok(before) = fields(line.get(..problem.at).unwrap_or("")) {
                    let _ = self.partition_named(&before);
                }
                return Err(problem);
            }
        };
        let name = required_field(&fields, "Topic", line)?;
        if name.text.is_empty() {
            return Err(name.error(PasteExpected::Given("Topic"), None));
        }
        match self.partition_named(&fields)? {
            Some((topic, at)) => self.partition_line(&fields, line, topic, at),
            None => self.header(&fields, line, name.text),
        }
    }

    /// Finds the partition that a line is about, and adds it to its topic.
    fn partition_named(&mut self, fields: &[(&'static str, Part<'_>)]) -> PasteResult<Option<(usize, usize)>> {
        let (Some(name), Some(part)) = (field(fields, "Topic"), field(fields, "Partition")) else { return Ok(None) };
        let number = part.number()?;
        if number < 0 {
            return Err(part.error(PasteExpected::Number, None));
        }
        if number >= MAX_PARTITIONS {
            return Err(part.error(PasteExpected::FewerPartitions, None));
        }
        let line = self.lines.len();
        let topic = self.topic(name.text);
        let partitions = &mut self.topics[topic].partitions;
        let at = partitions.iter().position(|p| p.number >= number).unwrap_or(partitions.len());
        if partitions.get(at).is_some_and(|p| p.number == number) {
            return Err(part.error(PasteExpected::NewPartition, None));
        }
        partitions.insert(at, PastedPartition { number, line, state: None });
        Ok(Some((topic, at)))
    }

    fn header(&mut self, fields: &[(&'static str, Part<'_>)], line: &str, name: &str) -> PasteResult<()> {
        let (part, topic) = (required_field(fields, "PartitionCount", line)?, self.topic(name));
        let count = part.number()?;
        if count > MAX_PARTITIONS {
            return Err(part.error(PasteExpected::FewerPartitions, None));
        }
        self.topics[topic].count = Some(count);
        let Some(configs) = field(fields, "Configs") else { return Ok(()) };
        // The tool also lists the cluster-wide value that a topic inherits.
        self.lacks_cluster_wide_min_isr |= !configs.text.contains("min.insync.replicas=");
        self.topic_configs(topic, line, configs)
    }

    /// Parses `name=value,name=value`. An invalid entry does not prevent the others from being read.
    fn topic_configs(&mut self, topic: usize, line: &str, configs: Part<'_>) -> PasteResult<()> {
        // A piece without `=` belongs to the value before it: `cleanup.policy=compact,delete`.
        let mut pieces: Vec<Part<'_>> = Vec::new();
        let mut at = configs.at;
        for text in configs.text.split(',') {
            match pieces.last_mut() {
                Some(last) if !text.contains('=') => *last = Part { at: last.at, text: &line[last.at..at + text.len()] },
                _ => pieces.push(Part { at, text }),
            }
            at += text.len() + 1;
        }
        let mut result = Ok(());
        for piece in pieces {
            let read = match piece.text.split_once('=') {
                Some((name, value)) => self.topic_config(topic, piece, name.trim(), value.trim()),
                None if piece.text.trim().is_empty() => Ok(()),
                None => Err(piece.error(PasteExpected::Config, None)),
            };
            result = result.and(read);
        }
        result
    }

    fn topic_config(&mut self, topic: usize, piece: Part<'_>, name: &str, value: &str) -> PasteResult<()> {
        self.note_format_version(name, value);
        let Some(value) = self.value(Scope::Topic, piece, name, value)? else { return Ok(()) };
        let configs = &mut self.topics[topic].configs;
        match configs.iter_mut().find(|(other, _)| **other == *name) {
            None => configs.push((name.into(), value)),
            Some((_, known)) if *known == value => {}
            Some((_, known)) => {
                if configs::safety(name, &value) < configs::safety(name, known) {
                    *known = value;
                }
                self.remark(ImportNote::Contradictory { name: name.to_owned() });
            }
        }
        Ok(())
    }

    /// The value to use for a configuration, or `None` if this Kafka version does not have it. Invalid values and likely typos are errors.
    fn value(&mut self, scope: Scope, piece: Part<'_>, name: &str, value: &str) -> PasteResult<Option<Rc<str>>> {
        let Err(error) = config::check(scope, name, value) else { return Ok(Some(value.into())) };
        match error.expected {
            ConfigRequirement::Name { .. } => match typo(name, config::keys(scope).map(|key| key.name)) {
                Some(near) => Err(Part { at: piece.at, text: name }.error(PasteExpected::Valid(Box::new(error)), Some(near.to_owned()))),
                None => {
                    self.remark(ImportNote::UnknownConfig { name: name.to_owned() });
                    Ok(None)
                }
            },
            ConfigRequirement::Valid(ValidValues::Range { low, high, .. }) => {
                let is_below = |bound: &str| value.parse::<i64>().ok() < bound.parse::<i64>().ok();
                let taken = if is_below(&low) { low } else { high.unwrap_or(low) };
                self.remark(ImportNote::OutOfRange { name: name.to_owned(), value: value.to_owned(), taken: taken.clone() });
                Ok(Some((&*taken).into()))
            }
            _ => Err(piece.error(PasteExpected::Valid(Box::new(error)), None)),
        }
    }

    fn partition_line(&mut self, fields: &[(&'static str, Part<'_>)], line: &str, topic: usize, at: usize) -> PasteResult<()> {
        let replicas_part = required_field(fields, "Replicas", line)?;
        let mut replicas = replicas_part.ids()?;
        if replicas.is_empty() {
            return Err(replicas_part.error(PasteExpected::Ids, None));
        }
        let among = |part: Part<'_>| -> PasteResult<Vec<i32>> {
            let ids = part.ids()?;
            if ids.iter().all(|id| replicas.contains(id)) {
                return Ok(ids);
            }
            let fit: Vec<String> = ids.iter().filter(|id| replicas.contains(id)).map(i32::to_string).collect();
            Err(part.error(PasteExpected::Replicas, Some(fit.join(",")).filter(|fit| !fit.is_empty())))
        };
        let isr = among(required_field(fields, "Isr", line)?)?;
        let leader_part = required_field(fields, "Leader", line)?;
        let leader = match leader_part.text {
            "none" | "-1" => NO_LEADER,
            text if text.bytes().all(|b| b.is_ascii_digit()) && !text.is_empty() => leader_part.broker()?,
            text => {
                let digits = nearest_ids(text).filter(|id| !id.contains(','));
                return Err(leader_part.error(PasteExpected::Leader, digits.or_else(|| nearest_word(text, ["none"]).map(str::to_owned))));
            }
        };
        if leader >= 0 && !isr.contains(&leader) {
            return Err(leader_part.error(PasteExpected::Leader, None));
        }
        let list = |name: &str| field(fields, name).filter(|part| part.text != "N/A");
        let elr = list("Elr").map(&among).transpose()?;
        let others = ["LastKnownElr", "Adding Replicas", "Removing Replicas"].map(|name| list(name).map_or(Ok(Vec::new()), &among));
        let [last_known_elr, adding_replicas, removing_replicas] = others;
        let (last_known_elr, adding_replicas, removing_replicas) = (last_known_elr?, adding_replicas?, removing_replicas?);
        for id in &replicas {
            self.broker(*id, replicas_part)?;
        }
        let of = |name: &str| field(fields, name).map_or(Ok(Vec::new()), Part::ids);
        let observers = [of("Observers")?, of("LiveObservers")?].concat();
        if observers.iter().any(|id| !isr.contains(id)) {
            replicas.retain(|id| isr.contains(id) || !observers.contains(id));
            let partition = format!("{}-{}", self.topics[topic].name, self.topics[topic].partitions[at].number);
            self.remark(ImportNote::Observers { partition, brokers: observers });
        }
        self.has_elr_column |= elr.is_some();
        let elr = elr.unwrap_or_default();
        let known = PartitionRegistration {
            leader,
            replicas,
            isr,
            elr,
            last_known_elr,
            adding_replicas,
            removing_replicas,
            ..PartitionRegistration::default()
        };
        self.topics[topic].partitions[at].state = Some(known);
        Ok(())
    }

    /// Inserts a broker into the sorted list unless it is already there, and returns its index.
    fn broker(&mut self, id: i32, said_by: Part<'_>) -> PasteResult<usize> {
        let at = self.brokers.iter().position(|b| b.id >= id).unwrap_or(self.brokers.len());
        if self.brokers.get(at).is_none_or(|b| b.id != id) {
            if self.brokers.len() as i64 >= MAX_BROKERS {
                return Err(said_by.error(PasteExpected::FewerBrokers, None));
            }
            self.brokers.insert(at, PastedBroker { id, rack: None });
        }
        Ok(at)
    }

    // ---- kafka-configs.sh

    fn section(&mut self, words: &[Part<'_>]) -> PasteResult<Section> {
        // `All configs for broker 101 are:`, `Dynamic configs for topic orders are:`, `Default configs for brokers in the cluster are:`.
        let kind = words.iter().position(|word| word.text == "for").and_then(|at| Some((words.get(at + 1)?, words.get(at + 2)?)));
        let Some((kind, name)) = kind else { return Ok(Section::Other) };
        Ok(match kind.text {
            "broker" => {
                let id = name.broker()?;
                self.broker(id, *name)?;
                Section::Broker(Some(id))
            }
            "brokers" => Section::Broker(None),
            "topic" => {
                let name = name.text.trim_matches('\'');
                self.topic(name);
                self.topic_overrides.entry(name.into()).or_default();
                Section::Topic(name.into())
            }
            _ => Section::Other,
        })
    }

    // ---- kafka-features.sh

    /// Parses `Feature: name  SupportedMinVersion: 0  SupportedMaxVersion: 1  FinalizedVersionLevel: 1  Epoch: 7`.
    fn feature(&mut self, line: &str, words: &[Part<'_>]) -> PasteResult<()> {
        let names = ["Feature", "FinalizedVersionLevel"];
        let field = |pair: &[Part<'_>]| names.into_iter().find(|name| pair[0].text.strip_suffix(':') == Some(name));
        let fields: Vec<_> = words.windows(2).filter_map(|pair| Some((field(pair)?, pair[1]))).collect();
        let [name, level] = names.map(|name| required_field(&fields, name, line));
        let (name, level) = (name?.text, level?);
        match name {
            "eligible.leader.replicas.version" => self.elr_feature = Some(level.number()? > 0),
            "metadata.version" => {
                // ELR needs the metadata of Kafka 4.0, and older versions do not list the feature.
                self.elr_feature = self.elr_feature.or(level.text.starts_with("3.").then_some(false));
                self.finalized_version = configs::parse_version(level.text);
                let supported = words.windows(2).find(|pair| pair[0].text == "SupportedMaxVersion:");
                let version = supported.and_then(|pair| configs::parse_version(pair[1].text));
                self.version = self.version.into_iter().chain(version).min();
            }
            "transaction.version" if level.number()? < 2 => _ = self.unsimulated.insert(name.into()),
            _ => {}
        }
        Ok(())
    }

    // ---- the whole text

    fn remark(&mut self, remark: ImportNote) {
        if !self.remarks.contains(&remark) {
            self.remarks.push(remark);
        }
    }

    /// Completes the result after the last line: decides which nodes are brokers and controllers, and adds the remaining remarks.
    fn finish(&mut self) {
        self.place_controllers();
        if self.describes_cluster() {
            self.place_configs();
            if self.enables_unclean_elections() && !self.profile().has_automatic_unclean_elections() {
                self.remark(ImportNote::NoUncleanElections);
            }
            if self.truncation() == TruncationProtocol::HighWatermark {
                self.unsimulated.remove("log.message.format.version");
                self.remark(ImportNote::OldMessageFormat);
            }
            if self.profile().has_elr() && self.shown_elr().is_none() {
                self.remark(ImportNote::AssumedElr);
            }
        }
        for topic in &self.topics {
            let described = topic.partitions.iter().filter(|partition| partition.state.is_some()).count();
            let remark = match topic.partition_count().saturating_sub(described) {
                _ if described == 0 => ImportNote::NoPartitions { topic: topic.name.clone() },
                0 => continue,
                partitions => ImportNote::Undescribed { topic: topic.name.clone(), partitions },
            };
            self.remarks.push(remark);
        }
        if self.brokers.iter().any(|broker| broker.id > MAX_BROKER_ID) {
            self.remark(ImportNote::Renumbered { ids: self.brokers.iter().map(|broker| broker.id).collect() });
        }
        self.add_partition_remarks();
        self.add_size_remark();
        self.stop_lagging_voters();
        self.add_quorum_remarks();
        if !self.unsimulated.is_empty() {
            self.remark(ImportNote::NotSimulated { names: self.unsimulated.iter().cloned().collect() });
        }
        // The page shows only the first remarks.
        self.remarks.sort_by_cached_key(ImportNote::rank);
    }
}
