//! Parses the `promise` command.

use super::{ExpectedSyntax, LineParser, Parsed, describe};
use crate::language::command::{Pipeline, Promise};

pub(super) fn parse_promise(line: &mut LineParser) -> Parsed<Promise> {
    let within = |line: &mut LineParser| line.next(ExpectedSyntax::Duration)?.duration();
    let known = [
        ("nothing-lost", 'l'),
        ("nothing-read-lost", 'n'),
        ("stored-once", 's'),
        ("key-order", 'k'),
        ("read-within", 'w'),
        ("online-within", 'o'),
        ("read-once", 'r'),
        ("read-all", 'a'),
        ("no-aborted-read", 'b'),
        ("effect-once", 'e'),
        ("all-or-nothing", 't'),
        ("write-within", 'p'),
        ("describe", 'd'),
    ];
    Ok(match line.choice(&known)? {
        'l' => Promise::NothingLost,
        'n' => Promise::NothingReadLost,
        's' => Promise::StoredOnce,
        'k' => Promise::KeyOrder,
        'w' => Promise::ReadWithin(within(line)?),
        'o' => Promise::OnlineWithin(within(line)?),
        'r' => Promise::ReadOnce,
        'a' => Promise::ReadAll,
        'b' => Promise::NoAbortedRead,
        'e' => parse_pipeline(line)?.map_or(Promise::EffectOnce, Promise::Pipeline),
        't' => Promise::AllOrNothing,
        'p' => Promise::WriteWithin(within(line)?),
        _ => {
            let what = describe(line)?;
            let mut options = line.options(&["answer"], None)?;
            let answer = options.take("answer").ok_or_else(|| options.missing(ExpectedSyntax::Given("answer")))?;
            Promise::Answer { what, answer: answer.text.lines().map(str::to_owned).collect() }
        }
    })
}

/// Parses the options of `effect-once`. Returns `None` if there are none.
fn parse_pipeline(line: &mut LineParser) -> Parsed<Option<Pipeline>> {
    let mut options = line.options(&["in", "out", "by"], None)?;
    let is_by_key = options.read("by", |word| word.choice(&[("key", true), ("count", false)]))?;
    match [options.take("in"), options.take("out")] {
        [Some(input), Some(output)] => Ok(Some(Pipeline {
            input: input.text.as_str().into(),
            output: output.text.as_str().into(),
            is_by_key: is_by_key.unwrap_or(true),
        })),
        [None, None] if is_by_key.is_none() => Ok(None),
        [input, _] => Err(options.missing(ExpectedSyntax::Given(if input.is_none() { "in" } else { "out" }))),
    }
}
