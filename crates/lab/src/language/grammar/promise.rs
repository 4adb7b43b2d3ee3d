//! Parses the `promise` command.

use super::{ExpectedSyntax, LineParser, Parsed, describe};
use crate::language::command::Promise;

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
        'e' => Promise::EffectOnce,
        'p' => Promise::WriteWithin(within(line)?),
        _ => {
            let what = describe(line)?;
            let mut options = line.options(&["answer"], None)?;
            let answer = options.take("answer").ok_or_else(|| options.missing(ExpectedSyntax::Given("answer")))?;
            Promise::Answer { what, answer: answer.text.lines().map(str::to_owned).collect() }
        }
    })
}
