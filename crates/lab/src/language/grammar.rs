//! Parses a line of text into a [`Command`]: the language of scenario files, shared links, the console and the command line.
//!
//! A line is a list of words. A word of the form `name=value` is an option or a configuration. A word that begins with `#` begins a
//! comment. A word or value that contains whitespace must be quoted: as a JSON string, or without escapes in single quotes.

mod bytes;
mod cluster;
mod examples;
mod node;
mod on;
mod outside;
mod promise;
mod service;
mod setting;
mod split;
mod topic;

use crate::kafka::protocol::Api;
use std::rc::Rc;

use crate::kafka::config::nearest::nearest_word;
use crate::kafka::config::{self, Scope};
use crate::language::command::{
    Acknowledgement, Command, Condition, ConfigResource, Configs, DescribeTarget, ElectionType, Fraction, Micros, NodeName, Profile, Rate,
    SendSpec, SubscriptionSpec, TopicPartition, TruncationProtocol, When,
};
use crate::language::limits::{Limit, MEGABYTE};
use crate::sim::{EPOCH, SECOND};
use cluster::CLUSTER_OPTIONS;
pub use examples::COMMANDS;
use node::{is_client, node_id};
pub use on::trigger_names;
pub(crate) use on::{ALWAYS_KEYWORD, CALL_PARTS, starts_action};
pub(crate) use outside::{client_name, print_request};
use split::words;
pub(crate) use split::{Author, PLAIN_QUOTES};

/// The Kafka versions that a cluster can simulate, by name.
pub(crate) const PROFILES: &[(&str, Profile)] = &[
    ("4.4", Profile::Kafka44),
    ("4.1", Profile::Kafka41),
    ("4.0", Profile::Kafka40),
    ("3.9-kraft", Profile::Kafka39Kraft),
    ("3.9-zk", Profile::Kafka39Zk),
    ("3.8-kraft", Profile::Kafka38Kraft),
    ("3.4-kraft", Profile::Kafka34Kraft),
    ("2.3-zk", Profile::Kafka23Zk),
];
/// The follower log truncation modes, by name.
pub(crate) const TRUNCATIONS: &[(&str, TruncationProtocol)] = &[
    ("hw", TruncationProtocol::HighWatermark),
    ("kip101", TruncationProtocol::Kip101),
    ("kip279", TruncationProtocol::Kip279),
    ("kip320", TruncationProtocol::Kip320),
];
pub(crate) const ELECTIONS: &[(&str, ElectionType)] = &[("preferred", ElectionType::Preferred), ("unclean", ElectionType::Unclean)];
pub(crate) const ON_OFF: &[(&str, bool)] = &[("on", true), ("off", false)];
pub(crate) const ACKNOWLEDGEMENTS: &[(&str, Acknowledgement)] = &[
    ("accept", Acknowledgement::Accept),
    ("release", Acknowledgement::Release),
    ("reject", Acknowledgement::Reject),
    ("renew", Acknowledgement::Renew),
];
pub(crate) const DURATION_UNITS: &[(&str, Micros)] = &[("us", 1), ("ms", 1_000), ("s", 1_000_000), ("m", 60_000_000), ("h", 3_600_000_000)];
/// The longest accepted duration is a century, so that adding a duration to an instant can't overflow.
const MAX_DURATION: Micros = 100 * 365 * 24 * 3_600_000_000;
/// The highest broker id. Higher ids belong to controllers.
pub(crate) const MAX_BROKER_ID: i32 = 3_000;
// These two limits keep a single command from freezing the browser.
pub(crate) const MAX_BROKERS: i64 = 100;
/// The maximum size of the quorum.
pub(crate) const MAX_CONTROLLERS: i32 = 9;
const MAX_RECORDS_PER_COMMAND: i64 = 10_000;
/// The highest number of a terminal.
pub const MAX_TERMINALS: u8 = 99;

/// The input that the parser expected at the position of a [`ParseError`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExpectedSyntax {
    Command,
    /// A command that can be deferred with `after` or `on`.
    Delayed,
    /// The name of a request or fact that can trigger `on`.
    Occurrence,
    /// One of these options, or the action of an `on` command.
    Then(&'static [&'static str]),
    OneOf(Vec<&'static str>),
    /// One of these options.
    Option(&'static [&'static str]),
    /// One of these options, or a Kafka configuration.
    Configuration(&'static [&'static str], Scope),
    /// This option is required.
    Given(&'static str),
    /// Each option or configuration may be given only once.
    Once,
    /// The option at the error position cannot be combined with the option named here.
    Without(&'static str),
    Topic,
    Group,
    Directory,
    /// A stock client's request, in the encoding that the server uses for recordings.
    Request,
    /// A stored world.
    World,
    /// A command that occurs in this run.
    OfThisRun,
    /// A change to a run, such as `acks=all`.
    Change,
    /// A partition, such as `orders-0`.
    Partition,
    /// A partition and how many of its records to keep, such as `orders-0:3`.
    Kept,
    /// A partition and an offset, such as `orders-0@3`.
    Record,
    Broker,
    /// A broker, a controller, a client or `zk`.
    Node,
    Client,
    /// A whole number between two bounds.
    Number(i64, i64),
    /// Broker ids, such as `1,2,3`.
    Brokers,
    /// A list of distinct broker ids. Holds the required number of ids.
    Ids(i32),
    /// Distinct ids of brokers of this cluster, at most one for each controller.
    Combined,
    /// One list of replica ids per partition, with each leader in its ISR. Holds the number of partitions.
    ForEach(usize),
    /// A duration, such as `250ms`.
    Duration,
    /// A rate, such as `5/s`.
    Rate,
    /// A size, such as `10GB`.
    Size,
    /// A number of bytes per second, such as `100MB/s`.
    ByteRate,
    /// A fraction, such as `1/10`.
    Fraction,
    /// A timestamp, such as `@9.5` or `@9.427123+2`.
    Instant,
    /// A timestamp no earlier than the one given here.
    Since(When),
    /// The closing quote of a word or value.
    StringEnd,
    /// Input that stays within this limit.
    Within(Limit),
    /// A command, where a line of `----` has none directly above it.
    CommandAbove,
    /// The empty line that ends an answer, where a command follows the answer directly.
    AnswerEnd,
    End,
}

/// Why a line can't be parsed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseError {
    /// The column in characters, starting at 1.
    pub column: usize,
    /// The word at that column; empty at the end of the line.
    pub found: String,
    pub expected: ExpectedSyntax,
    /// A suggested correction: the most similar valid word.
    pub nearest: Option<String>,
}

type Parsed<T> = Result<T, ParseError>;

/// A word of a line: `name=text`, or only `text`.
#[derive(Clone, Debug)]
struct Word {
    column: usize,
    raw: String,
    name: Option<String>,
    text: String,
    is_quoted: bool,
}

impl Word {
    fn error(&self, expected: ExpectedSyntax) -> ParseError {
        ParseError { column: self.column, found: self.raw.clone(), expected, nearest: None }
    }

    fn value(&self) -> Rc<str> {
        Rc::from(self.text.as_str())
    }

    fn choice<T: Copy>(&self, choices: &[(&'static str, T)]) -> Parsed<T> {
        choices.iter().find(|(word, _)| *word == self.text).map(|(_, choice)| *choice).ok_or_else(|| {
            let words: Vec<&'static str> = choices.iter().map(|(word, _)| *word).collect();
            let nearest = nearest_word(&self.text, words.iter().copied());
            let nearest = nearest.map(|word| self.name.as_ref().map_or(word.to_owned(), |name| format!("{name}={word}")));
            ParseError { nearest, ..self.error(ExpectedSyntax::OneOf(words)) }
        })
    }

    fn number(&self, low: i64, high: i64) -> Parsed<i64> {
        integer(&self.text).filter(|n| (low..=high).contains(n)).ok_or_else(|| self.error(ExpectedSyntax::Number(low, high)))
    }

    fn int(&self) -> Parsed<i32> {
        Ok(self.number(i32::MIN.into(), i32::MAX.into())? as i32)
    }

    fn broker(&self) -> Parsed<i32> {
        node_id(&self.text).filter(|id| (0..=MAX_BROKER_ID).contains(id)).ok_or_else(|| self.error(ExpectedSyntax::Broker))
    }

    fn client(&self) -> Parsed<Rc<str>> {
        if is_client(&self.text) { Ok(self.value()) } else { Err(self.error(ExpectedSyntax::Client)) }
    }

    fn partition(&self) -> Parsed<TopicPartition> {
        partition(&self.text).ok_or_else(|| self.error(ExpectedSyntax::Partition))
    }

    /// Parses a partition and an offset, such as `orders-0@3`.
    fn record(&self, text: &str) -> Parsed<(TopicPartition, i64)> {
        let record = text.rsplit_once('@').and_then(|(name, offset)| Some((partition(name)?, integer(offset)?)));
        record.ok_or_else(|| self.error(ExpectedSyntax::Record))
    }

    fn brokers(&self) -> Parsed<Vec<i32>> {
        brokers(&self.text).ok_or_else(|| self.error(ExpectedSyntax::Brokers))
    }

    fn duration(&self) -> Parsed<Micros> {
        duration(&self.text).ok_or_else(|| self.error(ExpectedSyntax::Duration))
    }

    fn when(&self) -> Parsed<When> {
        when(&self.text).ok_or_else(|| self.error(ExpectedSyntax::Instant))
    }

    fn rate(&self) -> Parsed<Rate> {
        let rate = self.text.split_once('/').and_then(|(count, per)| {
            let count = integer(count).filter(|n| (1..=MAX_RECORDS_PER_COMMAND).contains(n))? as u32;
            let per = match DURATION_UNITS.iter().find(|(unit, _)| *unit == per) {
                Some((_, micros)) => *micros,
                None => duration(per).filter(|per| *per > 0)?,
            };
            Some(Rate { count, per })
        });
        rate.ok_or_else(|| self.error(ExpectedSyntax::Rate))
    }

    fn fraction(&self) -> Parsed<Fraction> {
        let fraction = self.text.split_once('/').and_then(|(part, of)| {
            let (part, of) = (u32::try_from(integer(part)?).ok()?, u32::try_from(integer(of)?).ok()?);
            (of > 0 && part <= of).then_some(Fraction { part, of })
        });
        fraction.ok_or_else(|| self.error(ExpectedSyntax::Fraction))
    }

    fn names(&self) -> Vec<Rc<str>> {
        if self.text.is_empty() { Vec::new() } else { self.text.split(',').map(Rc::from).collect() }
    }
}

/// Parses a whole number, without a leading `+`.
fn integer(text: &str) -> Option<i64> {
    if text.starts_with('+') { None } else { text.parse().ok() }
}

fn partition(text: &str) -> Option<TopicPartition> {
    let (topic, number) = text.rsplit_once('-')?;
    let partition = number.bytes().all(|b| b.is_ascii_digit()).then(|| number.parse().ok())??;
    (!topic.is_empty()).then(|| TopicPartition { topic: Rc::from(topic), partition })
}

fn brokers(text: &str) -> Option<Vec<i32>> {
    if text.is_empty() {
        return Some(Vec::new());
    }
    text.split(',').map(node_id).collect()
}

/// Parses a sum of numbers with units, such as `250ms`, `1.5s` or `1m30s`. It must be a whole number of microseconds.
pub(crate) fn duration(mut text: &str) -> Option<Micros> {
    let mut total: Micros = 0;
    loop {
        let (number, rest) = text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != '.')?);
        let (unit, rest) = rest.split_at(rest.find(|c: char| c.is_ascii_digit()).unwrap_or(rest.len()));
        let (_, micros) = DURATION_UNITS.iter().find(|(name, _)| *name == unit)?;
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        let scaled = [whole, fraction].concat().parse::<Micros>().ok()?.checked_mul(*micros)?;
        let scale = Micros::checked_pow(10, fraction.len().try_into().ok()?).filter(|scale| scaled % scale == 0)?;
        total = total.checked_add(scaled / scale).filter(|total| *total <= MAX_DURATION)?;
        if rest.is_empty() {
            return Some(total);
        }
        text = rest;
    }
}

fn when(text: &str) -> Option<When> {
    let text = text.strip_prefix('@')?;
    let (time, steps) = text.split_once('+').map_or((text, None), |(time, steps)| (time, Some(steps)));
    let (seconds, fraction) = time.split_once('.').unwrap_or((time, "0"));
    let number = |digits: &str| digits.bytes().all(|b| b.is_ascii_digit()).then(|| digits.parse::<u64>().ok())?;
    let micros = number(fraction).filter(|_| fraction.len() <= 6)? * 10_u64.pow(6 - fraction.len() as u32);
    let since = Micros::try_from(number(seconds)?).ok()?.checked_mul(SECOND)?.checked_add(micros as Micros)?;
    let steps = steps.map_or(Some(None), |steps| number(steps).map(Some))?;
    (since <= MAX_DURATION).then_some(When { at: EPOCH + since, steps })
}

/// The words of a line that are still to be parsed.
struct LineParser {
    words: std::vec::IntoIter<Word>,
    end: usize,
    /// The API of the request that triggers the `on` command being parsed. `None` if there is no such request.
    request: Option<Api>,
    /// How deeply deferred commands are nested in this line so far.
    nesting_depth: u64,
}

/// Options and configurations at the end of a line.
struct Options {
    given: Vec<Word>,
    configs: Configs,
    end: usize,
}

impl LineParser {
    fn of(text: &str, author: Author) -> Parsed<LineParser> {
        let (words, end) = words(text, author)?;
        Ok(LineParser { words: words.into_iter(), end, request: None, nesting_depth: 0 })
    }

    /// Parses the rest of the line as a command. Returns `None` if no words are left.
    fn command(&mut self) -> Parsed<Option<Command>> {
        self.words.next().map(|word| command(&word, self)).transpose()
    }

    /// The next word, which must not be `name=value`.
    fn next(&mut self, expected: ExpectedSyntax) -> Parsed<Word> {
        match self.words.next() {
            Some(word) if word.name.is_none() => Ok(word),
            Some(word) => Err(word.error(expected)),
            None => Err(ParseError { column: self.end, found: String::new(), expected, nearest: None }),
        }
    }

    /// The next word, if it satisfies `wanted` and is not `name=value`.
    fn next_if(&mut self, wanted: impl Fn(&Word) -> bool) -> Option<Word> {
        let fits = self.words.as_slice().first().is_some_and(|word| word.name.is_none() && wanted(word));
        if fits { self.words.next() } else { None }
    }

    fn choice<T: Copy>(&mut self, choices: &[(&'static str, T)]) -> Parsed<T> {
        self.next(ExpectedSyntax::OneOf(choices.iter().map(|(word, _)| *word).collect()))?.choice(choices)
    }

    fn topic(&mut self) -> Parsed<Rc<str>> {
        Ok(self.next(ExpectedSyntax::Topic)?.value())
    }

    fn client(&mut self) -> Parsed<Rc<str>> {
        self.next(ExpectedSyntax::Client)?.client()
    }

    fn node(&mut self) -> Parsed<NodeName> {
        self.next(ExpectedSyntax::Node)?.node()
    }

    /// One or more nodes, separated by commas.
    fn nodes(&mut self) -> Parsed<Vec<NodeName>> {
        let word = self.next(ExpectedSyntax::Node)?;
        word.text.split(',').map(|text| Word { text: text.to_owned(), ..word.clone() }.node()).collect()
    }

    fn partition(&mut self) -> Parsed<TopicPartition> {
        self.next(ExpectedSyntax::Partition)?.partition()
    }

    fn offset(&mut self) -> Parsed<i64> {
        self.next(ExpectedSyntax::Number(i64::MIN, i64::MAX))?.number(i64::MIN, i64::MAX)
    }

    fn end(&mut self) -> Parsed<()> {
        match self.words.next() {
            Some(word) => Err(word.error(ExpectedSyntax::End)),
            None => Ok(()),
        }
    }

    /// Parses the rest of the line: the options in `known` and, if `scope` is set, Kafka configurations.
    fn options(&mut self, known: &'static [&'static str], scope: Option<Scope>) -> Parsed<Options> {
        let expected = || match scope {
            Some(scope) => ExpectedSyntax::Configuration(known, scope),
            None => ExpectedSyntax::Option(known),
        };
        let mut options = Options { given: Vec::new(), configs: Vec::new(), end: self.end };
        for word in self.words.by_ref() {
            let name = word.name.as_deref().unwrap_or(&word.text);
            let is_option = known.contains(&name);
            let is_config = !is_option && scope.is_some_and(|scope| accepts(scope, name));
            if word.name.is_none() || !(is_option || is_config) {
                let value = word.raw.split_once('=').map_or("", |(_, value)| value);
                let nearest = nearest_word(name, known.iter().copied()).or_else(|| config::nearest_name(scope?, name));
                return Err(ParseError { nearest: nearest.map(|name| format!("{name}={value}")), ..word.error(expected()) });
            }
            if options.given.iter().any(|other| other.name == word.name) || options.configs.iter().any(|(other, _)| **other == *name) {
                return Err(word.error(ExpectedSyntax::Once));
            }
            if is_option {
                options.given.push(word);
            } else {
                options.configs.push((Rc::from(name), word.value()));
            }
        }
        Ok(options)
    }
}

/// Whether the parser accepts a configuration name. Any topic configuration with a dot in its name passes, because brokers reject unknown
/// names themselves (INVALID_CONFIG). Unknown client and broker configurations are reported as typos, because Kafka would silently ignore
/// them.
fn accepts(scope: Scope, name: &str) -> bool {
    config::lookup(scope, name).is_some() || (scope == Scope::Topic && name.contains('.'))
}

impl Options {
    fn take(&mut self, name: &str) -> Option<Word> {
        let at = self.given.iter().position(|word| word.name.as_deref() == Some(name))?;
        Some(self.given.remove(at))
    }

    fn read<T>(&mut self, name: &str, read: impl Fn(&Word) -> Parsed<T>) -> Parsed<Option<T>> {
        self.take(name).map(|word| read(&word)).transpose()
    }

    /// Takes the required `topics` option.
    fn topics(&mut self) -> Parsed<Vec<Rc<str>>> {
        self.take("topics").map(|topics| topics.names()).ok_or_else(|| self.missing(ExpectedSyntax::Given("topics")))
    }

    fn missing(&self, expected: ExpectedSyntax) -> ParseError {
        ParseError { column: self.end, found: String::new(), expected, nearest: None }
    }
}

impl Command {
    /// Parses one line that must contain a command. See also [`Command::parse_line`].
    ///
    /// # Errors
    /// Fails if the line is malformed, empty or only a comment.
    pub fn parse(line: &str) -> Result<Command, ParseError> {
        let end = line.trim_end().chars().count() + 1;
        let none = ParseError { column: end, found: String::new(), expected: ExpectedSyntax::Command, nearest: None };
        Command::parse_line(line)?.ok_or(none)
    }

    /// Parses one line. Returns `None` if it is empty or only a comment.
    ///
    /// # Errors
    /// Returns the column, the word found there and the expected input if the line is malformed.
    pub fn parse_line(line: &str) -> Result<Option<Command>, ParseError> {
        LineParser::of(line, Author::Person)?.command()
    }

    /// Parses a line that this program has printed.
    pub(crate) fn parse_printed(line: &str) -> Option<Command> {
        LineParser::of(line, Author::Printer).ok()?.command().ok()?
    }
}

/// Parses a scenario line with an optional timestamp, such as `@9.5 kill 1`. The timestamp must not be before `last`.
pub(crate) fn parse_timed(line: &str, last: Option<When>, author: Author) -> Parsed<(Option<When>, Option<Command>)> {
    let mut line = LineParser::of(line, author)?;
    let Some(word) = line.next_if(|word| word.text.starts_with('@')) else { return Ok((None, line.command()?)) };
    let when = word.when()?;
    match last.filter(|last| when.at < last.at) {
        Some(last) => Err(word.error(ExpectedSyntax::Since(last))),
        None => Ok((Some(when), line.command()?)),
    }
}

fn command(word: &Word, line: &mut LineParser) -> Parsed<Command> {
    let request = line.request.take();
    let unknown = || {
        let faults = request.map(|_| "error");
        let nearest = nearest_word(&word.text, COMMANDS.iter().map(|(command, _)| *command).chain(faults)).map(str::to_owned);
        ParseError { nearest, ..word.error(ExpectedSyntax::Command) }
    };
    if let Some(number) = word.raw.strip_prefix('$').filter(|number| line.nesting_depth == 0 && number.bytes().all(|b| b.is_ascii_digit()))
    {
        let number = Word { text: if number.is_empty() { "1" } else { number }.to_owned(), ..word.clone() };
        let terminal = number.number(1, MAX_TERMINALS.into())? as u8;
        return Ok(Command::Type { terminal, line: line.next(ExpectedSyntax::Command)?.value() });
    }
    if word.name.is_some() || COMMANDS.iter().all(|(command, _)| *command != word.text) {
        return Err(unknown());
    }
    let command = match word.text.as_str() {
        "cluster" => cluster::parse_cluster(line)?,
        "world" => Command::World(line.next(ExpectedSyntax::World)?.value()),
        "broker" => {
            let broker = line.next(ExpectedSyntax::Broker)?.broker()?;
            let mut options = line.options(&["rack"], None)?;
            Command::Broker { broker, rack: options.take("rack").map(|rack| rack.value()) }
        }
        "unregister" => Command::Unregister { broker: line.next(ExpectedSyntax::Broker)?.broker()? },
        "topic" => topic::parse_topic(line)?,
        "partitions" => {
            let topic = line.topic()?;
            Command::Partitions { topic, count: line.next(ExpectedSyntax::Number(i32::MIN.into(), i32::MAX.into()))?.int()? }
        }
        "config" => {
            let named = |name: &str| line.words.as_slice().first().filter(|word| word.name.as_deref() == Some(name));
            let (group, broker) = (named("group").map(Word::value), named("broker").map(Word::broker).transpose()?);
            let (resource, scope) = if let Some(client) = named("client").map(Word::value) {
                line.words.next();
                (ConfigResource::Client(Some(client).filter(|client| **client != *"*")), Scope::Quota)
            } else if let Some(group) = group {
                line.words.next();
                (ConfigResource::Group(group), Scope::Group)
            } else if broker.is_some() {
                line.words.next();
                (ConfigResource::Broker(broker), Scope::Broker)
            } else if let Some(topic) = line.next_if(|_| true) {
                (ConfigResource::Topic(topic.value()), Scope::Topic)
            } else {
                (ConfigResource::Broker(None), Scope::Broker)
            };
            let options = line.options(&[], Some(scope))?;
            if options.configs.is_empty() {
                return Err(options.missing(ExpectedSyntax::Configuration(&[], scope)));
            }
            Command::Config { resource, configs: options.configs }
        }
        "delete" => Command::Delete { topic: line.topic()? },
        "delete-records" => Command::DeleteRecords { partition: line.partition()?, offset: line.offset()? },
        "producer" => {
            let producer = line.client()?;
            Command::Producer { producer, configs: line.options(&[], Some(Scope::Producer))?.configs }
        }
        "produce" => Command::Produce { producer: line.client()?, send: send(line, true)? },
        "send" => Command::Send { producer: line.client()?, send: send(line, true)? },
        "await" => Command::Await { producer: line.client()? },
        "rate" => rate(line)?,
        "begin" => Command::Begin { producer: line.client()? },
        "commit" => Command::Commit { client: line.client()? },
        "abort" => Command::Abort { producer: line.client()? },
        "offsets" => {
            let (producer, consumer) = (line.client()?, line.client()?);
            Command::Offsets { producer, consumer, epoch: line.options(&["epoch"], None)?.read("epoch", Word::int)? }
        }
        "consumer" => consumer(line)?,
        "subscribe" => {
            let consumer = line.client()?;
            Command::Subscribe { consumer, topics: line.options(&["topics"], None)?.topics()? }
        }
        "poll" => Command::Poll { consumer: line.client()?, on: line.choice(ON_OFF)? },
        "share" => {
            let consumer = line.client()?;
            let mut options = line.options(&["topics", "group"], Some(Scope::Consumer))?;
            let group = options.take("group").map(|group| group.value());
            let group = group.ok_or_else(|| options.missing(ExpectedSyntax::Given("group")))?;
            Command::Share { consumer, topics: options.topics()?, group, configs: options.configs }
        }
        "acknowledge" => {
            let consumer = line.client()?;
            let held = line.next(ExpectedSyntax::Record)?;
            let records =
                if held.text == "all" { None } else { Some(held.text.split(',').map(|r| held.record(r)).collect::<Parsed<_>>()?) };
            Command::Acknowledge { consumer, records, answer: line.choice(ACKNOWLEDGEMENTS)? }
        }
        "reset" => {
            let group = line.next(ExpectedSyntax::Group)?.value();
            let word = line.next(ExpectedSyntax::Record)?;
            let (partition, offset) = word.record(&word.text)?;
            Command::Reset { group, partition, offset }
        }
        "read" => Command::Read { consumer: line.client()? },
        "seek" => Command::Seek { consumer: line.client()?, partition: line.partition()?, offset: line.offset()? },
        "close" => Command::Close { client: line.client()? },
        "freeze" => Command::Freeze { client: line.client()? },
        "thaw" => Command::Thaw { client: line.client()? },
        "kill" => Command::Kill { node: line.node()? },
        "stop" => Command::Stop { node: line.node()? },
        "start" => {
            let node = line.node()?;
            Command::Start { node, configs: line.options(&[], Some(Scope::Broker))?.configs }
        }
        "pause" => Command::Pause { node: line.node()? },
        "resume" => Command::Resume { node: line.node()? },
        "power-loss" => {
            let node = line.node()?;
            let keep = line.options(&["keep"], None)?.read("keep", kept_records)?;
            Command::PowerLoss { node, keep }
        }
        "lose-disk" => Command::LoseDisk { node: line.node()? },
        "lose-dir" => Command::LoseDir { node: line.node()?, dir: line.next(ExpectedSyntax::Directory)?.value() },
        "cut" => {
            let from = line.node()?;
            let one_way = line.next_if(|word| word.text == "->").is_some();
            Command::Cut { from, to: line.node()?, one_way }
        }
        "isolate" => Command::Isolate { nodes: line.nodes()? },
        "heal" => match line.words.len() {
            0 => Command::Heal { between: None },
            1 => Command::HealNodes { nodes: line.nodes()? },
            _ => Command::Heal { between: Some((line.node()?, line.node()?)) },
        },
        "slow" => {
            let (from, to) = (line.node()?, line.node()?);
            let mut options = line.options(&["latency", "jitter", "loss"], None)?;
            let latency = options.read("latency", Word::duration)?;
            let latency = latency.ok_or_else(|| options.missing(ExpectedSyntax::Given("latency")))?;
            let jitter = options.read("jitter", Word::duration)?.unwrap_or(0);
            Command::Slow { from, to, latency, jitter, loss: options.read("loss", Word::fraction)? }
        }
        "fail" => Command::Fail { node: line.node()?, partition: line.partition()? },
        "expire" => Command::Expire { node: line.node()? },
        "disk" => bytes::parse_disk(line)?,
        "network" => bytes::parse_network(line)?,
        "fill" => bytes::parse_fill(line)?,
        "service" => service::parse_service(line)?,
        "lose-segment" => {
            let (node, word) = (line.node()?, line.next(ExpectedSyntax::Record)?);
            let (partition, offset) = word.record(&word.text)?;
            Command::LoseSegment { node, partition, offset }
        }
        "clock" => Command::Clock,
        "elect" => Command::Elect { election: line.choice(ELECTIONS)?, partition: line.partition()? },
        "reassign" => match line.next_if(|word| word.text == "cancel") {
            Some(_) => Command::Reassign { partition: line.partition()?, replicas: None },
            None => {
                let partition = line.partition()?;
                Command::Reassign { partition, replicas: Some(line.next(ExpectedSyntax::Brokers)?.brokers()?) }
            }
        },
        "after" => {
            let delay = line.next(ExpectedSyntax::Duration)?.duration()?;
            Command::After { delay, command: deferred_command(line)? }
        }
        "on" => on::parse_on(line)?,
        "delay" | "lose" => on::parse_request_fault(word, request, line)?,
        "reseed" => Command::Reseed(line.next(ExpectedSyntax::Number(0, i64::MAX))?.number(0, i64::MAX)? as u64),
        "wait" => match line.next_if(|word| ["on", "in-sync", "caught-up"].contains(&&*word.text)).map(|word| word.text).as_deref() {
            Some("in-sync") => Command::WaitUntil(Condition::InSync(line.topic()?)),
            Some("caught-up") => {
                Command::WaitUntil(Condition::CaughtUp { group: line.next(ExpectedSyntax::Group)?.value(), topic: line.topic()? })
            }
            Some(_) => Command::WaitOn(on::parse_wait_trigger(line)?),
            None => Command::Wait { duration: line.next(ExpectedSyntax::Duration)?.duration()? },
        },
        "describe" => Command::Describe(describe(line)?),
        "promise" => Command::Promise(promise::parse_promise(line)?),
        "outside" => Command::Outside(outside::parse_outside(line)?),
        _ => return Err(unknown()),
    };
    line.end()?;
    Ok(command)
}

/// Parses the command that `after` or `on` defers.
fn deferred_command(line: &mut LineParser) -> Parsed<Rc<Command>> {
    let word = line.next(ExpectedSyntax::Delayed)?;
    line.nesting_depth += 1;
    if line.nesting_depth > Limit::Nesting.max() {
        return Err(word.error(ExpectedSyntax::Within(Limit::Nesting)));
    }
    let command = command(&word, line)?;
    if command.can_be_delayed() { Ok(Rc::new(command)) } else { Err(word.error(ExpectedSyntax::Delayed)) }
}

fn describe(line: &mut LineParser) -> Parsed<DescribeTarget> {
    let known = [("topic", 't'), ("log", 'l'), ("group", 'g'), ("brokers", 'b'), ("quorum", 'q'), ("records", 'r')];
    Ok(match line.choice(&known)? {
        't' => DescribeTarget::Topic(line.topic()?),
        'l' => DescribeTarget::Log(line.partition()?),
        'g' => DescribeTarget::Group(line.next(ExpectedSyntax::Group)?.value()),
        'b' => DescribeTarget::Brokers,
        'q' => DescribeTarget::Quorum,
        _ => DescribeTarget::Records { all: line.next_if(|word| word.text == "all").is_some() },
    })
}

fn send(line: &mut LineParser, counted: bool) -> Parsed<SendSpec> {
    let topic = line.topic()?;
    let known: &[&str] = if counted { &["partition", "key", "value", "size", "count"] } else { &["partition", "key", "value", "size"] };
    let mut options = line.options(known, None)?;
    let value = options.take("value").map(|value| value.value());
    let count = |word: &Word| {
        let count = word.number(1, MAX_RECORDS_PER_COMMAND)? as u32;
        let bytes = u64::from(count) * value.as_deref().map_or(0, str::len) as u64;
        let limit = Limit::CommandMegabytes;
        if bytes > limit.max() * MEGABYTE { Err(word.error(ExpectedSyntax::Within(limit))) } else { Ok(count) }
    };
    Ok(SendSpec {
        topic,
        partition: options.read("partition", Word::int)?,
        key: options.take("key").map(|key| key.value()),
        count: options.read("count", count)?,
        size: options.read("size", Word::record_size)?,
        value,
    })
}

fn rate(line: &mut LineParser) -> Parsed<Command> {
    let producer = line.client()?;
    let topic = line.next(ExpectedSyntax::Topic)?;
    // A final `off` stops the stream. If a rate follows, `off` is a topic name.
    if topic.text == "off" && line.words.as_slice().is_empty() {
        return Ok(Command::RateOff { producer });
    }
    let rate = line.next(ExpectedSyntax::Rate)?.rate()?;
    let rest: Vec<Word> = std::iter::once(topic).chain(line.words.by_ref()).collect();
    line.words = rest.into_iter();
    Ok(Command::Rate { producer, rate, send: send(line, false)? })
}

fn consumer(line: &mut LineParser) -> Parsed<Command> {
    let consumer = line.client()?;
    let mut options = line.options(&["topics", "assign", "group", "group.id", "process"], Some(Scope::Consumer))?;
    let subscription = match (options.take("topics"), options.take("assign")) {
        (Some(_), Some(assign)) => return Err(assign.error(ExpectedSyntax::Without("topics"))),
        (Some(topics), None) => SubscriptionSpec::Topics(topics.names()),
        (None, Some(assign)) => {
            let partitions = assign.names().iter().map(|name| partition(name)).collect::<Option<Vec<_>>>();
            SubscriptionSpec::Partitions(partitions.ok_or_else(|| assign.error(ExpectedSyntax::Partition))?)
        }
        (None, None) => return Err(options.missing(ExpectedSyntax::Given("topics"))),
    };
    // `group` and `group.id` are synonyms.
    let group = match (options.take("group"), options.take("group.id")) {
        (Some(_), Some(id)) => return Err(id.error(ExpectedSyntax::Without("group"))),
        (group, id) => group.or(id).map(|group| group.value()),
    };
    let process = options.take("process").map(|process| process.duration()).transpose()?;
    Ok(Command::Consumer { consumer, subscription, group, process, configs: options.configs })
}

fn kept_records(word: &Word) -> Parsed<Vec<(TopicPartition, i64)>> {
    let one = |item: &Rc<str>| {
        let (name, records) = item.rsplit_once(':')?;
        Some((partition(name)?, integer(records).filter(|n| *n >= 0)?))
    };
    word.names().iter().map(one).collect::<Option<_>>().ok_or_else(|| word.error(ExpectedSyntax::Kept))
}
