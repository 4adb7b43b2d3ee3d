//! Generates a draft question from any run, as a starting point for authors.

use crate::kafka::record::is_internal;
use crate::lab::runner::{self};
use crate::language::command::{Command, DescribeTarget};
use crate::scenario::error::ScenarioError;
use crate::scenario::script::for_appending;
use crate::world::describe::describe;

const EN: &str = "\
title: What happens next?
intro: What the reader needs to know in order to answer.
core: The sentence to remember.
ask: What has happened so far. **What comes next?**
first: What this run shows
second: Something else
why: The reason, in one or two sentences.
";

const KO: &str = "\
title: 이제 어떻게 될까요?
intro: 답을 고르려면 알아야 할 것.
core: 기억할 한 문장.
ask: 지금까지 일어난 일. **이제 어떻게 될까요?**
first: 이 실행의 결과
second: 다른 답
why: 이유를 한두 문장으로.
";

/// Generates the files of a question that asks what happens after the end of `run`.
///
/// # Errors
/// If the run stops early, returns the line number and the error.
pub fn draft_question(run: &str) -> Result<[(&'static str, String); 3], ScenarioError> {
    let run = for_appending(run);
    let run = run.trim_end();
    let outcome = runner::run(&format!("{run}\n\nwait 15s\n"));
    if let Some(stopped) = outcome.stopped {
        return Err(stopped);
    }
    let topic = outcome.world.metadata().and_then(|image| image.topics.keys().find(|topic| !is_internal(topic)).cloned());
    let what = topic.map_or(DescribeTarget::Brokers, DescribeTarget::Topic);
    let answer = describe(&outcome.world, &what).join("\n");
    let command = Command::Describe(what);
    let scenario = format!(
        "{run}

# Here the run stops and asks. Move this line to the decisive instant.
ask first second
wait 15s

# An option is right if its command has this answer; `*` stands for any text.
goal first {command}
----
{answer}

goal second {command}
----
what the answer would be then
"
    );
    Ok([("scenario.txt", scenario), ("en.txt", EN.to_owned()), ("ko.txt", KO.to_owned())])
}
