//! The errors of commands and scenarios, with their English messages. The page has its own texts for them, also in Korean.

use crate::cluster::apply::LoadWorldError;
use crate::cluster::apply::{Refusal, Requirement};
use crate::language::grammar::{ExpectedSyntax, ParseError};
use crate::language::limits::Limit;
use std::error::Error;
use std::fmt;

/// Why a line of a scenario was not carried out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LineError {
    /// The line cannot be parsed.
    Unreadable(ParseError),
    /// The command is not possible in the present state of the cluster.
    Refused(Refusal),
    /// The command had not finished when the step limit was reached.
    NoAnswer {
        /// The step limit.
        steps: u64,
    },
    /// The line is not valid UTF-8 or UTF-16.
    NotText,
    /// The scenario exceeds this limit at this line.
    TooLarge(Limit),
    /// The text has a later format, and was written by this release.
    TooNew { release: String },
}

/// Where and why a scenario stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScenarioError {
    /// The line number, from 1.
    pub line: usize,
    /// What is wrong with that line.
    pub cause: LineError,
}

impl LineError {
    /// Adds the line number, counted from 1.
    pub fn at_line(self, line: usize) -> ScenarioError {
        ScenarioError { line, cause: self }
    }
}

impl Error for ScenarioError {}
impl Error for LineError {}
impl Error for ParseError {}
impl Error for Refusal {}

impl fmt::Display for ScenarioError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.cause)
    }
}

impl fmt::Display for LineError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LineError::Unreadable(error) => error.fmt(f),
            LineError::Refused(refusal) => refusal.fmt(f),
            LineError::NoAnswer { steps: 1 } => f.write_str("It did not finish within 1 simulation step."),
            LineError::NoAnswer { steps } => write!(f, "It did not finish within {steps} simulation steps."),
            LineError::NotText => f.write_str("This is not UTF-8 text, nor UTF-16 with a byte order mark. Save the file as UTF-8."),
            LineError::TooNew { release } => write!(f, "Release {release} wrote this in a later format. Open it with that release."),
            LineError::TooLarge(limit) => write!(f, "The scenario is too large. The limit is {limit}."),
        }
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let unit = match self {
            Limit::Commands => "commands",
            Limit::Words => "words in a line",
            Limit::Nesting => r#"levels of "after" and "on""#,
            Limit::CommandMegabytes => "MB of values in one command",
            Limit::ScenarioMegabytes => "MB of values",
            Limit::DeferredRecords => r#"records sent by "after" and "on""#,
        };
        write!(f, "{} {unit}", self.max())
    }
}

/// Prints text that the user typed or can type, in quotes.
struct Code<'a>(&'a str);

impl fmt::Display for Code<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{}\"", self.0.escape_debug())
    }
}

fn suggest(f: &mut fmt::Formatter<'_>, nearest: Option<&str>) -> fmt::Result {
    nearest.map_or(Ok(()), |nearest| write!(f, " Did you mean \"{nearest}\"?"))
}

impl fmt::Display for ParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let found = if self.found.is_empty() { "the end of the line".to_owned() } else { Code(&self.found).to_string() };
        write!(f, "column {}: Found {found}, expected {}.", self.column, self.expected)?;
        suggest(f, self.nearest.as_deref())
    }
}

impl fmt::Display for ExpectedSyntax {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |words: &[&str]| Code(&words.join(", ")).to_string();
        let text = match self {
            ExpectedSyntax::Command => "a command",
            ExpectedSyntax::Delayed => r#"a command that can be scheduled, such as "start broker-1""#,
            ExpectedSyntax::Occurrence => r#"a request such as "Produce", or an event such as "LeaderElected""#,
            ExpectedSyntax::Once => "a name not used yet",
            ExpectedSyntax::Topic => "a topic name",
            ExpectedSyntax::Group => "a group name",
            ExpectedSyntax::Directory => "the name of a log directory",
            ExpectedSyntax::Request => "a request as a server recorded it",
            ExpectedSyntax::World => "a stored cluster",
            ExpectedSyntax::OfThisRun => "a command of this run, written exactly as it is there",
            ExpectedSyntax::Change => {
                r#"a setting of this run, such as "acks=all" for a simulated producer, or "without" and one of its commands"#
            }
            ExpectedSyntax::Partition => r#"a partition, such as "orders-0""#,
            ExpectedSyntax::Record => r#"a partition and an offset, such as "orders-0@3""#,
            ExpectedSyntax::Kept => r#"a partition and how many records it keeps, such as "orders-0:3""#,
            ExpectedSyntax::Broker => "a broker id from 0 to 3000",
            ExpectedSyntax::Brokers => r#"broker ids, such as "1,2,3""#,
            ExpectedSyntax::Node => r#"a node, client or role, such as "broker-1" or "leader:orders-0""#,
            ExpectedSyntax::Client => r#"a client name, such as "p1""#,
            ExpectedSyntax::Duration => r#"a duration in us, ms, s, m or h, such as "250ms" or "1.5s", of at most 100 years"#,
            ExpectedSyntax::Rate => r#"a rate of 1 to 10000 records per duration, such as "5/s""#,
            ExpectedSyntax::Size => r#"a size from 1B to 1000TB, with B, kB, MB, GB, TB, KiB, MiB, GiB or TiB, such as "10GB""#,
            ExpectedSyntax::ByteRate => r#"a size per second, such as "100MB/s", or "off""#,
            ExpectedSyntax::Fraction => r#"a fraction up to 1, such as "1/10""#,
            ExpectedSyntax::Instant => r#"a time, such as "@9.5" or "@9.427123+2""#,
            ExpectedSyntax::StringEnd => "a closing quote at the end of the word, and only JSON's escapes between double quotes",
            ExpectedSyntax::Within(limit) => &format!("at most {limit}"),
            ExpectedSyntax::CommandAbove => "a command directly above it",
            ExpectedSyntax::AnswerEnd => "an empty line between the answer above and the next command",
            ExpectedSyntax::End => "the end of the line",
            ExpectedSyntax::Then(options) => {
                &format!(r#"an option ({}), or the command to run then, such as "kill broker-1""#, list(options))
            }
            ExpectedSyntax::OneOf(words) => &format!("one of {}", list(words)),
            ExpectedSyntax::Option(options) if options.contains(&"value") => {
                &format!("an option ({}), or quotes around a value with spaces", list(options))
            }
            ExpectedSyntax::Option(options) => &format!("an option ({})", list(options)),
            ExpectedSyntax::Configuration([], scope) => &format!(r#"a {} configuration, as "name=value""#, scope.label()),
            ExpectedSyntax::Configuration(options, scope) => {
                &format!(r#"an option ({}) or a {} configuration, as "name=value""#, list(options), scope.label())
            }
            ExpectedSyntax::Given(option) => &format!("the option {}", Code(option)),
            ExpectedSyntax::Without(option) => &format!("an option that goes with {}", Code(option)),
            ExpectedSyntax::Combined => "different brokers of this cluster, at most one for each controller",
            ExpectedSyntax::Ids(count) => &format!("{count} different broker ids from 0 to 3000"),
            ExpectedSyntax::ForEach(count) => {
                let plural = if *count == 1 { "" } else { "s" };
                &format!(r#"replica ids for each of {count} partition{plural}, separated by "/", and leaders that are in sync"#)
            }
            ExpectedSyntax::Number(low, high) => &format!("a whole number from {low} to {high}"),
            ExpectedSyntax::Since(when) => &format!(r#"a time no earlier than "{when}""#),
        };
        f.write_str(text)
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Refusal::ClusterFirst => f.write_str(r#""cluster" must be the first command, and can be used only once."#),
            Refusal::Unknown { found, nearest } => {
                write!(f, "There is no node or client {}.", Code(found))?;
                suggest(f, nearest.as_deref())
            }
            Refusal::Taken { found } => write!(f, "The name {} is already in use.", Code(found)),
            Refusal::Unexpected { found, expected } => write_unmet(f, &Code(found), expected),
            Refusal::Config(error) => error.fmt(f),
            Refusal::Answered(error) => write!(f, "Kafka answered {}.", Code(error)),
            Refusal::TooManySegments(limit) => write!(f, "This history needs more than {limit} segments. Use a larger segment.bytes."),
            Refusal::World(LoadWorldError::Damaged) => {
                f.write_str("The stored cluster is damaged: its text has changed since it was saved.")
            }
            Refusal::World(LoadWorldError::Version) => {
                f.write_str("This cluster was stored by a later release, or by an unreleased build. Open it with that program.")
            }
        }
    }
}

fn write_unmet(f: &mut fmt::Formatter<'_>, found: &Code, requirement: &Requirement) -> fmt::Result {
    match requirement {
        Requirement::Running => write!(f, "{found} is not running."),
        Requirement::Stopped => write!(f, "{found} is already running."),
        Requirement::Unpaused => write!(f, "{found} is paused."),
        Requirement::Paused => write!(f, "{found} is not paused."),
        Requirement::Producer => write!(f, "{found} is not a running producer."),
        Requirement::Consumer => write!(f, "{found} is not a consumer."),
        Requirement::Member => write!(f, "{found} is not a member of a group on a running coordinator."),
        Requirement::Broker => write!(f, "{found} is not a broker."),
        Requirement::BrokerId => write!(f, "{found} is not a broker id: ids go from 0 to 3000."),
        Requirement::Disk => write!(f, "{found} has no disk: it is neither a broker nor a controller."),
        Requirement::TwoNodes => write!(f, "A link needs two nodes, not {found} twice."),
        Requirement::Application => write!(f, "{found} runs neither in a child process of the test nor in the --app."),
        Requirement::Held => write!(f, "No node is {found} at the moment."),
        Requirement::Replica(node) => write!(f, "{node} has no replica of {found}."),
        Requirement::Follower(node) => write!(f, "{node} is not a follower of {found}."),
        Requirement::Request(server) => write!(f, "No request from {found} is on its way to {server}."),
        Requirement::Response(server) => write!(f, "{found} is not waiting for a response from {server}."),
        Requirement::Service => write!(f, "There is no service {found}. A new one needs topics=."),
        Requirement::Directory(online) => write!(f, "{found} is not one of the log directories in use ({}).", Code(&online.join(","))),
    }
}
