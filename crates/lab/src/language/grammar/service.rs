//! Parses the `service` command.

use super::{ALWAYS_KEYWORD, LineParser, Parsed, Word};
use crate::kafka::config::Scope;
use crate::language::command::Command;
use crate::language::service::{ALWAYS, ERROR_HANDLERS, ServiceSettings};

const OPTIONS: &[&str] = &["topics", "instances", "group", "group.id", "process", "fails", "times", "on-error", "attempts", "backoff"];
const MAX_INSTANCES: i64 = 100;
const MAX_ATTEMPTS: i64 = 1_000_000;

pub(super) fn parse_service(line: &mut LineParser) -> Parsed<Command> {
    let service = line.client()?;
    let mut options = line.options(OPTIONS, Some(Scope::Consumer))?;
    let count = |word: &Word| if word.text == ALWAYS_KEYWORD { Ok(ALWAYS) } else { Ok(word.number(1, MAX_ATTEMPTS)? as u32) };
    let instances = options.read("instances", |word| Ok(word.number(0, MAX_INSTANCES)? as u32))?;
    let settings = ServiceSettings {
        topics: options.take("topics").map(|topics| topics.names()),
        group: options.take("group.id").or(options.take("group")).map(|group| group.value()),
        process: options.read("process", Word::duration)?,
        fails: options.take("fails").map(|pattern| pattern.value()),
        times: options.read("times", count)?,
        on_error: options.read("on-error", |word| word.choice(ERROR_HANDLERS))?,
        attempts: options.read("attempts", count)?,
        backoff: options.read("backoff", Word::duration)?,
        configs: options.configs,
    };
    Ok(Command::Service { service, instances, settings: settings.into() })
}
