//! Conversations: raw requests to a Kafka cluster, with the decoded responses as text. `tests/kafka/conversations` describes the format.
//!
//! `cargo xtask record` plays a conversation against real Kafka, and the server's tests replay it and compare every field. This crate
//! shares no code with the server, so a fault in the server's encoding cannot hide itself.

#![allow(clippy::disallowed_methods)] // Only the simulation is forbidden to read the clock.

pub mod compare;
pub mod random;
mod records;
pub mod schema;
pub mod session;
mod symbols;

use serde_json::Value;
use std::fmt;
use std::ops::RangeInclusive;

/// The cluster of every conversation that does not begin with its own `cluster` line.
const SETUP: &str = include_str!("../../../tests/kafka/conversations/setup.conf");
const SEPARATOR: &str = "----";
const LINE_WIDTH: usize = 140;

/// One line of a conversation.
#[derive(Clone, Debug)]
pub enum Action {
    /// `request CLIENT BROKER API v3-5 {…}` sends the request once in each version.
    Request { client: String, broker: i32, api: String, versions: RangeInclusive<i16>, body: Value },
    /// `response CLIENT BROKER` waits for the response to an earlier request.
    Response { client: String, broker: i32 },
    /// A command of the scenario language, such as `stop 1`.
    Command(String),
}

/// An action with its recorded responses.
#[derive(Clone, Debug)]
pub struct Step {
    /// The line's number in the file, or 0 for a step of the common setup.
    pub line_no: usize,
    /// The action's line, after the comments above it.
    pub text: String,
    pub action: Action,
    /// One response per version. A missing response is a string: [`session::CLOSED`] or [`session::NO_RESPONSE`].
    pub responses: Vec<Value>,
}

/// A parsed conversation file.
#[derive(Clone, Debug)]
pub struct Conversation {
    pub steps: Vec<Step>,
}

impl Conversation {
    /// Whether a file is a conversation rather than a scenario.
    pub fn is_conversation(text: &str) -> bool {
        text.lines().any(|line| line.starts_with("request "))
    }

    /// Parses a conversation file.
    ///
    /// # Errors
    /// Returns the number of the first malformed line, and what is wrong with it.
    pub fn parse(text: &str) -> Result<Conversation, String> {
        let (mut steps, mut comments) = (Vec::<Step>::new(), String::new());
        let mut lines = text.lines().zip(1..).peekable();
        while let Some((line, line_no)) = lines.next() {
            let at_line = |error: String| format!("line {line_no}: {error}");
            if line.starts_with('#') {
                comments += &format!("{line}\n");
            } else if let (SEPARATOR, Some(step)) = (line, steps.last_mut()) {
                let block = std::iter::from_fn(|| lines.next_if(|(line, _)| !line.is_empty())).map(|(line, _)| line);
                step.responses = parse_responses(block).map_err(at_line)?;
            } else if !line.is_empty() {
                let action = parse_action(line).map_err(at_line)?;
                steps.push(Step { line_no, text: std::mem::take(&mut comments) + line, action, responses: Vec::new() });
            }
        }
        Ok(Conversation { steps })
    }

    /// Returns the `cluster` line, and the steps that prepare the cluster for this conversation.
    ///
    /// # Errors
    /// Fails if the common setup is malformed.
    pub fn setup(&self) -> Result<(String, Conversation), String> {
        if let Some(line) = self.cluster_line() {
            return Ok((line.to_owned(), Conversation { steps: Vec::new() }));
        }
        let setup = Conversation::parse(SETUP)?;
        Ok((setup.cluster_line().ok_or("the setup has no cluster line")?.to_owned(), setup))
    }

    fn cluster_line(&self) -> Option<&str> {
        match &self.steps.first()?.action {
            Action::Command(line) if line.starts_with("cluster ") => Some(line),
            _ => None,
        }
    }
}

fn parse_action(line: &str) -> Result<Action, String> {
    let broker = |word: &str| word.parse().map_err(|_| format!("found {word:?}, expected a broker id"));
    match line.splitn(6, ' ').collect::<Vec<_>>()[..] {
        ["request", client, id, api, versions, body] => Ok(Action::Request {
            client: client.to_owned(),
            broker: broker(id)?,
            api: api.to_owned(),
            versions: parse_versions(versions)?,
            body: serde_json::from_str(body).map_err(|error| error.to_string())?,
        }),
        ["response", client, id] => Ok(Action::Response { client: client.to_owned(), broker: broker(id)? }),
        ["request" | "response", ..] => Err("expected `request CLIENT BROKER API VERSIONS BODY` or `response CLIENT BROKER`".to_owned()),
        _ => Ok(Action::Command(line.to_owned())),
    }
}

/// Parses `v3` or `v3-5`.
fn parse_versions(word: &str) -> Result<RangeInclusive<i16>, String> {
    let numbers = word.strip_prefix('v').map(|numbers| numbers.split_once('-').unwrap_or((numbers, numbers)));
    let range = numbers.and_then(|(first, last)| Some(first.parse().ok()?..=last.parse().ok()?));
    range.ok_or_else(|| format!("found {word:?}, expected versions such as v3 or v3-5"))
}

/// Parses a block of responses. If a request has several versions, each distinct response begins with the versions that gave it.
fn parse_responses<'a>(lines: impl Iterator<Item = &'a str>) -> Result<Vec<Value>, String> {
    let mut texts: Vec<(usize, String)> = Vec::new();
    for line in lines {
        match (line.split_once(' ').filter(|_| line.starts_with('v')), texts.last_mut()) {
            (Some((versions, rest)), _) => texts.push((parse_versions(versions)?.count(), rest.to_owned())),
            (None, Some((_, text))) => *text += line,
            (None, None) => texts.push((1, line.to_owned())),
        }
    }
    let parse = |(count, text): (usize, String)| serde_json::from_str(&text).map(|response: Value| vec![response; count]);
    Ok(texts.into_iter().map(parse).collect::<Result<Vec<_>, _>>().map_err(|error| error.to_string())?.concat())
}

impl fmt::Display for Conversation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, step) in self.steps.iter().enumerate() {
            let follows_responses = index > 0 && !self.steps[index - 1].responses.is_empty();
            writeln!(f, "{}{}", if follows_responses { "\n" } else { "" }, step.text)?;
            if !step.responses.is_empty() {
                writeln!(f, "{SEPARATOR}")?;
            }
            let mut version = if let Action::Request { versions, .. } = &step.action { *versions.start() } else { 0 };
            for equal in step.responses.chunk_by(|one, other| one == other) {
                let last = version + equal.len() as i16 - 1;
                match (step.responses.len(), equal.len()) {
                    (1, _) => {}
                    (_, 1) => write!(f, "v{version} ")?,
                    _ => write!(f, "v{version}-{last} ")?,
                }
                writeln!(f, "{}", format_json(&equal[0], Some(0)))?;
                version = last + 1;
            }
        }
        Ok(())
    }
}

/// Formats JSON with the plain fields of each object first. With an `indent`, lists that do not fit on a line get a line per element.
pub(crate) fn format_json(value: &Value, indent: Option<usize>) -> String {
    let is_nested = |value: &Value| value.is_object() || value.get(0).is_some_and(Value::is_object);
    let indent = indent.filter(|indent| indent + format_json(value, None).len() > LINE_WIDTH);
    match (value, indent) {
        (Value::Object(fields), _) => {
            let (nested, plain): (Vec<_>, Vec<_>) = fields.iter().partition(|(_, value)| is_nested(value));
            let fields = plain.into_iter().chain(nested).map(|(name, value)| format!("\"{name}\": {}", format_json(value, indent)));
            format!("{{{}}}", fields.collect::<Vec<_>>().join(", "))
        }
        (Value::Array(items), Some(indent)) if is_nested(value) => {
            let items = items.iter().map(|item| format!("\n{}{}", " ".repeat(indent + 2), format_json(item, Some(indent + 2))));
            format!("[{}]", items.collect::<Vec<_>>().join(","))
        }
        (Value::Array(items), _) => format!("[{}]", items.iter().map(|item| format_json(item, None)).collect::<Vec<_>>().join(", ")),
        _ => value.to_string(),
    }
}

/// Calls `visit` with the name and the value of every field in `value`. The elements of a list have the list's name.
pub(crate) fn visit_fields(name: &str, value: &mut Value, visit: &mut dyn FnMut(&str, &mut Value)) {
    match value {
        Value::Object(fields) => fields.iter_mut().for_each(|(name, value)| visit_fields(name, value, visit)),
        Value::Array(items) => items.iter_mut().for_each(|item| visit_fields(name, item, visit)),
        _ => visit(name, value),
    }
}
