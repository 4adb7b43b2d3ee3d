//! Parses the commands that are about bytes: `fill`, `disk` and `network`.

use super::{ExpectedSyntax, LineParser, Parsed, Word};
use crate::language::command::{Command, Fill};
use crate::language::size::parse_size;

/// The size of the largest record, which is Kafka's limit for a request (`socket.request.max.bytes`).
const MAX_RECORD_BYTES: i64 = 100 << 20;

impl Word {
    fn size(&self) -> Parsed<i64> {
        parse_size(&self.text).ok_or_else(|| self.error(ExpectedSyntax::Size))
    }

    pub(super) fn record_size(&self) -> Parsed<u32> {
        let bytes = self.size()?;
        if bytes > MAX_RECORD_BYTES { Err(self.error(ExpectedSyntax::Number(1, MAX_RECORD_BYTES))) } else { Ok(bytes as u32) }
    }

    fn size_limit(&self) -> Parsed<Option<i64>> {
        (self.text != "off").then(|| self.size()).transpose()
    }

    fn rate_limit(&self) -> Parsed<Option<i64>> {
        let rate = || self.text.strip_suffix("/s").and_then(parse_size).ok_or_else(|| self.error(ExpectedSyntax::ByteRate));
        (self.text != "off").then(rate).transpose()
    }
}

pub(super) fn parse_fill(line: &mut LineParser) -> Parsed<Command> {
    let (topic, bytes) = (line.topic()?, line.next(ExpectedSyntax::Size)?.size()?);
    let mut options = line.options(&["partition", "record", "age"], None)?;
    let (partition, record) = (options.read("partition", Word::int)?, options.read("record", Word::record_size)?);
    Ok(Command::Fill(Fill { topic, partition, bytes, record, age: options.read("age", Word::duration)? }))
}

pub(super) fn parse_disk(line: &mut LineParser) -> Parsed<Command> {
    const OPTIONS: &[&str] = &["size", "rate", "latency"];
    let nodes = line.nodes()?;
    let mut options = line.options(OPTIONS, None)?;
    if options.given.is_empty() {
        return Err(options.missing(ExpectedSyntax::Option(OPTIONS)));
    }
    let (size, rate) = (options.read("size", Word::size_limit)?, options.read("rate", Word::rate_limit)?);
    Ok(Command::Disk { nodes, latency: options.read("latency", Word::duration)?, size, rate })
}

pub(super) fn parse_network(line: &mut LineParser) -> Parsed<Command> {
    let nodes = line.nodes()?;
    let mut options = line.options(&["rate"], None)?;
    let rate = options.read("rate", Word::rate_limit)?.ok_or_else(|| options.missing(ExpectedSyntax::Given("rate")))?;
    Ok(Command::Network { nodes, rate })
}
