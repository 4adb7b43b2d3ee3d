//! Records conversations on a real cluster: raw requests with their decoded responses.

use super::Paths;
use super::run::RealClusterRunner;
use kafka_conversation::session::Session;
use kafka_conversation::{Conversation, random};
use kafka_lab::language::command::Command;
use std::net::SocketAddr;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;
use std::{fs, thread};

/// The time in which a real cluster on a busy machine finishes background work.
const PAUSE: Duration = Duration::from_millis(150);
/// A conversation mostly waits, so several random ones run at once.
const PARALLEL_CONVERSATIONS: usize = 6;

/// Plays a conversation on a new cluster, and returns its text with the recorded responses.
pub(super) fn record(text: &str, paths: &Paths, folder: &Path) -> Result<String, String> {
    let mut conversation = Conversation::parse(text)?;
    conversation.steps.iter_mut().for_each(|step| step.responses.clear());
    let mut runner = RealClusterRunner::new(paths, folder);
    let brokers = start(&conversation, &mut runner)?;
    let played = Session::new(&brokers, PAUSE, &thread::sleep).play(&conversation, &mut |line| command(&mut runner, line))?;
    Ok(without_paths(&played, folder))
}

/// Plays the random conversation of each seed on one new cluster, and writes them to `folder`.
pub(super) fn record_random(seeds: Range<u64>, paths: &Paths, folder: &Path) -> Result<(), String> {
    let nodes = folder.join("nodes");
    let mut runner = RealClusterRunner::new(paths, &nodes);
    let brokers = start(&random::conversation(seeds.start)?, &mut runner)?;
    // A cluster that has just started is too slow for the pauses, so one conversation warms it up.
    for warm_up in [random::conversation(seeds.end)?, random::cleanup(seeds.end)?] {
        Session::new(&brokers, PAUSE, &thread::sleep).play(&warm_up, &mut |_| Ok(()))?;
    }
    let record_one = |seed: u64| {
        let mut session = Session::new(&brokers, PAUSE, &thread::sleep);
        let mut played = session.play(&random::conversation(seed)?, &mut |_| Ok(()))?;
        session.play(&random::cleanup(seed)?, &mut |_| Ok(()))?;
        played.steps.iter_mut().flat_map(|step| &mut step.responses).for_each(|response| random::remove_foreign(response, seed));
        let file = folder.join(format!("{seed}.txt"));
        fs::write(&file, without_paths(&played, &nodes)).map_err(|e| format!("{}: {e}", file.display()))
    };
    thread::scope(|scope| {
        let share = |first: usize| seeds.clone().skip(first).step_by(PARALLEL_CONVERSATIONS);
        let workers = (0..PARALLEL_CONVERSATIONS).map(share).map(|mut seeds| scope.spawn(move || seeds.try_for_each(record_one)));
        Vec::from_iter(workers).into_iter().try_for_each(|worker| worker.join().unwrap_or_else(|_| Err("a thread panicked".to_string())))
    })
}

/// Formats a conversation without the folder of this machine, which brokers report as their log directory.
fn without_paths(conversation: &Conversation, folder: &Path) -> String {
    conversation.to_string().replace(&*folder.to_string_lossy(), "")
}

/// Starts and prepares the cluster of a conversation. Returns its brokers' addresses.
fn start(conversation: &Conversation, runner: &mut RealClusterRunner) -> Result<Vec<SocketAddr>, String> {
    let (cluster, setup) = conversation.setup()?;
    command(runner, &cluster)?;
    let brokers = runner.bootstrap().split(',').map(|address| address.parse().map_err(|e| format!("{address}: {e}")));
    let brokers = brokers.collect::<Result<Vec<_>, _>>()?;
    Session::new(&brokers, PAUSE * 10, &thread::sleep).play(&setup, &mut |_| Ok(()))?;
    Ok(brokers)
}

fn command(runner: &mut RealClusterRunner, line: &str) -> Result<(), String> {
    let answer = runner.command(&Command::parse(line).map_err(|why| why.to_string())?)?;
    if answer.is_empty() { Ok(()) } else { Err(format!("{line}: {}", answer.join(" "))) }
}
