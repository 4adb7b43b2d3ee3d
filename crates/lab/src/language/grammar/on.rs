//! Parses the trigger of `on` and `wait on`, and the faults that can be injected into a request.

use super::{COMMANDS, ExpectedSyntax, LineParser, Options, ParseError, Parsed, Word, deferred_command};
use crate::kafka::config::nearest::nearest_word;
use crate::kafka::errors::ErrorCode;
use crate::kafka::fact::Fact;
use crate::kafka::fault::injectable_errors;
use crate::kafka::protocol::Api;
use crate::language::command::{CallPart, Command, RequestFault, RequestSelector, Trigger};
use std::rc::Rc;
use strum::VariantNames;

pub(crate) const CALL_PARTS: &[(&str, CallPart)] = &[("request", CallPart::Request), ("response", CallPart::Response)];
pub(crate) const ALWAYS_KEYWORD: &str = "always";
/// Triggers for ISR changes, named after Kafka's metrics (`IsrShrinksPerSec`).
const ISR_CHANGES: &[&str] = &["IsrShrink", "IsrExpand"];
const REQUEST_TRIGGER_OPTIONS: &[&str] = &["from", "to", "nth", "times"];
const FACT_TRIGGER_OPTIONS: &[&str] = &["from", "nth", "times"];
const MAX_MATCH_COUNT: i64 = 1_000_000;

/// The names of all requests and facts that can be used as a trigger.
pub fn trigger_names() -> impl Iterator<Item = &'static str> + Clone {
    Api::awaitable().map(Api::name).chain(Fact::VARIANTS.iter().chain(ISR_CHANGES).copied())
}

/// Whether an unquoted word starts the action of an `on` command.
pub(crate) fn starts_action(word: &str) -> bool {
    matches!(word, "off" | "error") || COMMANDS.iter().any(|(command, _)| *command == word)
}

/// Parses `on Produce orders-0 nth=3 kill 1`, or `on off`.
pub(super) fn parse_on(line: &mut LineParser) -> Parsed<Command> {
    if is_last(line, "off") {
        line.words.next();
        return Ok(Command::Off(None));
    }
    let (occurrence, mut options) = parse_trigger(line)?;
    let times = options
        .read("times", |word| if word.text == ALWAYS_KEYWORD { Ok(None) } else { Ok(Some(word.number(1, MAX_MATCH_COUNT)? as u32)) })?;
    if is_last(line, "off") {
        line.words.next();
        return Ok(Command::Off(Some(occurrence)));
    }
    line.request = Api::find_awaitable(&occurrence.name);
    let errors = line.request.map(injectable_errors).unwrap_or_default();
    let command = match line.next_if(|word| word.text == "error" && !errors.is_empty()) {
        Some(_) => {
            let errors: Vec<(&str, ErrorCode)> = errors.iter().map(|error| (error.name(), *error)).collect();
            Rc::new(Command::Fault { fault: RequestFault::Error(line.choice(&errors)?), call: None })
        }
        None => deferred_command(line)?,
    };
    Ok(Command::On { occurrence, times: times.unwrap_or(Some(1)), command })
}

/// Parses the optional trigger of `wait on`.
pub(super) fn parse_wait_trigger(line: &mut LineParser) -> Parsed<Option<Trigger>> {
    if line.words.as_slice().is_empty() {
        return Ok(None);
    }
    let (occurrence, options) = parse_trigger(line)?;
    match options.given.first() {
        Some(times) => Err(times.error(ExpectedSyntax::End)),
        None => Ok(Some(occurrence)),
    }
}

fn is_last(line: &LineParser, text: &str) -> bool {
    matches!(line.words.as_slice(), [word] if word.raw == text)
}

/// Parses a trigger. Also returns the options that are not part of the trigger.
fn parse_trigger(line: &mut LineParser) -> Parsed<(Trigger, Options)> {
    let word = line.next(ExpectedSyntax::Occurrence)?;
    let name = trigger_names().find(|name| *name == word.text).ok_or_else(|| {
        let nearest = nearest_word(&word.text, trigger_names()).map(str::to_owned);
        ParseError { nearest, ..word.error(ExpectedSyntax::Occurrence) }
    })?;
    let about = line.next_if(|word| word.is_quoted || !starts_action(&word.text)).map(|word| word.value());
    let count = line.words.as_slice().iter().take_while(|word| word.name.is_some()).count();
    let given: Vec<Word> = line.words.by_ref().take(count).collect();
    let end = line.words.as_slice().first().map_or(line.end, |word| word.column);
    let mut given = LineParser { words: given.into_iter(), end, request: None, nesting_depth: 0 };
    let known = if Api::find_awaitable(name).is_some() { REQUEST_TRIGGER_OPTIONS } else { FACT_TRIGGER_OPTIONS };
    let mut options = given.options(known, None).map_err(|error| match error.expected {
        ExpectedSyntax::Option(known) => ParseError { expected: ExpectedSyntax::Then(known), ..error },
        _ => error,
    })?;
    let occurrence = Trigger {
        name: name.into(),
        about,
        from: options.read("from", Word::node)?,
        to: options.read("to", Word::node)?,
        nth: options.read("nth", |word| word.number(1, MAX_MATCH_COUNT))?.unwrap_or(1) as u32,
    };
    Ok((occurrence, options))
}

/// Parses a request fault, such as `delay request 2s` or `lose response`. By default the fault applies to the triggering request. If a
/// client and a server are named, as in `lose response p1 1`, it applies to a request in flight between them.
pub(super) fn parse_request_fault(word: &Word, request: Option<Api>, line: &mut LineParser) -> Parsed<Command> {
    let part = line.choice(CALL_PARTS)?;
    let fault = match word.text.as_str() {
        "delay" => RequestFault::Delay(part, line.next(ExpectedSyntax::Duration)?.duration()?),
        _ => RequestFault::Lose(part),
    };
    if request.is_some() && line.words.as_slice().is_empty() {
        return Ok(Command::Fault { fault, call: None });
    }
    let (client, server) = (line.node()?, line.node()?);
    let nth = line.options(&["nth"], None)?.read("nth", |word| word.number(1, MAX_MATCH_COUNT))?.unwrap_or(1) as u32;
    Ok(Command::Fault { fault, call: Some(RequestSelector { client, server, nth }) })
}
