//! Replays the conversations that were recorded on real Kafka against the server, and compares every field of every response.

#![allow(clippy::disallowed_methods)] // Only the simulation is forbidden to read the clock.

use kafka_conversation::compare::{Difference, compare};
use kafka_conversation::session::{Session, has_error};
use kafka_conversation::{Action, Conversation, schema};
use kafka_playground_cli::Server;
use regex::Regex;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;
use std::{env, fs, thread};

/// The time in which the simulated cluster finishes background work.
const PAUSE: Duration = Duration::from_millis(15);
/// A conversation mostly waits, so several run at once.
const THREADS: usize = 12;

fn own_folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/kafka/conversations")
}

/// Reads the conversations in a folder and in its `found`. The environment variable `ONLY` selects files by name.
fn conversations(folder: &Path, only: &str) -> Vec<(String, Conversation)> {
    let entries = fs::read_dir(folder).expect("a folder of conversations").chain(fs::read_dir(folder.join("found")).into_iter().flatten());
    let files: BTreeSet<PathBuf> = entries.flatten().map(|file| file.path()).collect();
    let named = files.iter().filter_map(|file| Some((file.file_name()?.to_str()?.to_owned(), file)));
    let read = |(name, file): (String, &PathBuf)| {
        let parsed = Conversation::parse(&fs::read_to_string(file).expect("a readable file"));
        let conversation = parsed.unwrap_or_else(|error| panic!("{name}: {error}"));
        (name, conversation)
    };
    named.filter(|(name, _)| name.ends_with(".txt") && name.contains(only)).map(read).collect()
}

/// The expressions in `differences.conf`. A difference that matches one of them is expected.
fn expected_differences() -> Vec<Regex> {
    let text = fs::read_to_string(own_folder().join("differences.conf")).expect("the list of differences");
    let lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.map(|line| Regex::new(line).expect("a regular expression")).collect()
}

/// Replays a conversation, and returns each difference with the line and version of its request.
fn replay(recorded: &Conversation, expected: &[Regex]) -> Result<Vec<(String, Difference)>, String> {
    let (cluster, setup) = recorded.setup()?;
    let server = Server::start(&cluster).map_err(|error| error.to_string())?;
    let brokers: Vec<_> = server.bootstrap_servers().split(',').map(|address| address.parse().expect("an address")).collect();
    // On a busy machine the simulation falls behind, so pauses are measured on its own clock.
    let wait = |time: Duration| _ = server.command(&format!("wait {}ms", time.as_millis()));
    let mut command = |line: &str| server.command(line).map(drop).map_err(|error| error.to_string());
    Session::new(&brokers, PAUSE, &wait).play(&setup, &mut command)?;
    let played = Session::new(&brokers, PAUSE, &wait).play(recorded, &mut command)?;
    let mut found = Vec::new();
    let mut apis = BTreeMap::new();
    for (kafka, ours) in recorded.steps.iter().zip(&played.steps) {
        let (api, first_version) = match &kafka.action {
            Action::Request { client, api, versions, .. } => {
                apis.insert(client, (api, *versions.start()));
                apis[client]
            }
            Action::Response { client, .. } => apis[client],
            Action::Command(_) => continue,
        };
        if kafka.responses.len() != ours.responses.len() {
            return Err(format!("line {} has not been recorded", kafka.line_no));
        }
        for (version, (theirs, ours)) in (first_version..).zip(kafka.responses.iter().zip(&ours.responses)) {
            let differences = compare(api, theirs, ours);
            let is_unexpected = |difference: &Difference| !expected.iter().any(|pattern| pattern.is_match(&difference.to_string()));
            found.extend(differences.into_iter().filter(is_unexpected).map(|found| (format!("{} v{version}", kafka.line_no), found)));
        }
    }
    Ok(found)
}

#[test]
fn every_response_is_that_of_real_kafka() {
    // Why: clients depend on fields that the simulation itself never reads.
    let folder = env::var_os("CONVERSATION_DIR").map_or_else(own_folder, PathBuf::from);
    let (all, expected) = (conversations(&folder, &env::var("ONLY").unwrap_or_default()), expected_differences());
    assert!(!all.is_empty(), "there are no conversations in {}", folder.display());
    let (waiting, kinds) = (Mutex::new(all.iter()), Mutex::new(BTreeMap::<String, Vec<String>>::new()));
    let next = || waiting.lock().expect("no thread has panicked").next();
    thread::scope(|scope| {
        for _ in 0..THREADS {
            scope.spawn(|| {
                while let Some((name, conversation)) = next() {
                    for (place, difference) in replay(conversation, &expected).unwrap_or_else(|error| panic!("{name}: {error}")) {
                        let mut kinds = kinds.lock().expect("no thread has panicked");
                        kinds.entry(difference.kind()).or_default().push(format!("{name}:{place} {difference}"));
                    }
                }
            });
        }
    });
    let kinds = kinds.into_inner().expect("no thread has panicked");
    for (kind, examples) in &kinds {
        println!("{} × {kind}", examples.len());
        examples.iter().take(if env::var_os("ALL").is_some() { usize::MAX } else { 1 }).for_each(|example| println!("    {example}"));
    }
    let responses: usize = all.iter().flat_map(|(_, conversation)| &conversation.steps).map(|step| step.responses.len()).sum();
    println!("{} conversations, {responses} responses, {} kinds of difference", all.len(), kinds.len());
    assert!(kinds.is_empty(), "the responses differ from Kafka's");
}

#[test]
fn the_conversations_cover_every_version_of_every_api() {
    // Why: the replay says nothing about a request that is never sent, and little about one that is always rejected.
    let mut missing: BTreeSet<_> =
        schema::apis().flat_map(|(api, versions)| versions.map(move |version| (api.to_owned(), version))).collect();
    for step in conversations(&own_folder(), "").into_iter().flat_map(|(_, conversation)| conversation.steps) {
        let Action::Request { api, versions, .. } = step.action else { continue };
        // The recorded cluster has no authorizer and no SASL, so it rejects all requests about these.
        let is_disabled = api.ends_with("Acls") || api.starts_with("Sasl");
        for (version, _) in versions.zip(&step.responses).filter(|(_, response)| !has_error(response) || is_disabled) {
            missing.remove(&(api.clone(), version));
        }
    }
    assert!(missing.is_empty(), "no conversation has a successful response of {missing:?}");
}
