//! Runs the test command on a fresh cluster, with a limit on the number of runs at once.

use super::judge::{Judge, Verdict};
use super::plan::Plan;
use crate::serve::live::{LiveCluster, ServerOptions};
use crate::serve::ports::ListenerOptions;
use crate::serve::test::FinishedTest;
use crate::serve::{ProcessOptions, open_for_clients};
use kafka_playground::lab::is_complete_scenario;
use kafka_playground::language::command::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};
use std::{fs, io};

/// Settings that make failovers quick and the cluster cheap to simulate. Real brokers accept them too.
const QUICK_SETTINGS: [(&str, &str); 2] = [("offsets.topic.num.partitions", "3"), ("transaction.state.log.num.partitions", "3")];
const QUICK_SESSION: [(&str, &str); 2] = [("broker.session.timeout.ms", "1000"), ("broker.heartbeat.interval.ms", "200")];
/// A killed broker can't start again before its session has expired.
const QUICK_ZOOKEEPER_SESSION: [(&str, &str); 1] = [("zookeeper.session.timeout.ms", "2000")];

/// Set by Ctrl-C and by a panic. All runs then stop their processes.
pub(super) static IS_INTERRUPTED: AtomicBool = AtomicBool::new(false);

pub(super) fn is_interrupted() -> bool {
    IS_INTERRUPTED.load(Ordering::Relaxed)
}

/// Returns the user's scenario with a `cluster` line, and with the quick settings that this line does not set itself.
pub(super) fn with_quick_settings(scenario: &str) -> String {
    let quick = |line: &str| {
        let Ok(Some(Command::Cluster(mut cluster))) = Command::parse_line(line) else { return format!("{line}\n") };
        let is_unset = |(name, _): &(&str, &str)| cluster.configs.iter().all(|(given, _)| **given != **name);
        let session: &[_] = if cluster.profile.is_zookeeper() { &QUICK_ZOOKEEPER_SESSION } else { &QUICK_SESSION };
        let session = session.iter().copied().filter(|_| session.iter().all(is_unset));
        let added: Vec<_> = QUICK_SETTINGS.into_iter().filter(is_unset).chain(session).collect();
        cluster.configs.extend(added.into_iter().map(|(name, value)| (name.into(), value.into())));
        format!("{}\n", Command::Cluster(cluster))
    };
    (!is_complete_scenario(scenario)).then_some("cluster brokers=3").into_iter().chain(scenario.lines()).map(quick).collect()
}

pub(super) struct Runner {
    /// The scenario that creates the cluster.
    pub(super) setup: String,
    pub(super) processes: ProcessOptions,
    pub(super) listener: ListenerOptions,
    /// The patterns of `--client`.
    pub(super) clients: Vec<String>,
    /// How long one run may take.
    pub(super) run_limit: Duration,
    pub(super) free_slots: (Mutex<usize>, Condvar),
}

/// The permission to run, which is returned on drop.
struct Slot<'a>(&'a (Mutex<usize>, Condvar));

impl Drop for Slot<'_> {
    fn drop(&mut self) {
        *self.0.0.lock().unwrap_or_else(PoisonError::into_inner) += 1;
        self.0.1.notify_one();
    }
}

impl Runner {
    /// Runs the test with these scenario lines, and stops it at `deadline`. Returns the run and the test's output.
    pub(super) fn run(&self, lines: &[String], deadline: Option<Instant>) -> io::Result<(FinishedTest, String)> {
        let (free, is_free) = &self.free_slots;
        let free = free.lock().unwrap_or_else(PoisonError::into_inner);
        *is_free.wait_while(free, |free| *free == 0).unwrap_or_else(PoisonError::into_inner) -= 1;
        let _slot = Slot(&self.free_slots);

        let mut folder = tempfile::Builder::new();
        #[cfg(unix)]
        folder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
        let folder = folder.prefix("kafka-playground-").tempdir()?;
        let player =
            open_for_clients(&format!("{}{}", self.setup, lines.join("\n"))).map_err(|error| io::Error::other(error.to_string()))?;
        let (listener, token) = (self.listener.clone(), self.listener.new_token()?);
        let mut live = LiveCluster::start(&player.lab, &ServerOptions { listener, token, page: Some(0), ..Default::default() })?;
        let test = live.start_test(&ProcessOptions { folder: Some(folder.path().to_owned()), ..self.processes.clone() })?;
        let (limit, ids_end) = (Instant::now() + self.run_limit, player.lab.commands().len() as u64 + 1);
        test.activity.fault_ids = ids_end.saturating_sub(lines.len() as u64)..ids_end;
        (test.activity.earlier_clients, test.activity.began_at) = (player.lab.world().clients.keys().copied().collect(), player.lab.now());
        test.is_overdue = Box::new(move || is_interrupted() || Instant::now() > deadline.map_or(limit, |deadline| deadline.min(limit)));
        live.run(&mut io::sink())?;
        let test = live.finish().expect("the test was started above");
        Ok((test, String::from_utf8_lossy(&fs::read(folder.path().join("output.txt"))?).into_owned()))
    }

    /// Runs a plan and judges it.
    pub(super) fn try_plan(&self, plan: &Plan, deadline: Option<Instant>) -> Verdict {
        let is_over = || is_interrupted() || deadline.is_some_and(|deadline| Instant::now() > deadline);
        if is_over() {
            return Verdict::Cancelled;
        }
        match self.run(&plan.lines, deadline) {
            // Ctrl-C also reaches the test, which then fails.
            Ok((test, _)) if is_interrupted() || (test.was_stopped && is_over()) => Verdict::Cancelled,
            Ok((test, output)) => Judge { test: &test, plan, clients: &self.clients }.verdict(output),
            Err(error) => Verdict::NotStruck(format!("The run could not start: {error}")),
        }
    }
}
