//! A test run: starts the user's test command against the cluster, and checks the promises after it exits.

use super::live::ServerInput;
use crate::{EXIT_CHECK_FAILED, EXIT_SUCCESS, report};
use kafka_playground::lab::Lab;
use kafka_playground::lab::review::{RunReview, promises};
use kafka_playground::sim::{MILLISECOND, Micros};
use kafka_playground::text::{Lang, format_duration_us};
use kafka_playground::world::World;
use kafka_playground::world::account::ClientAccounting;
use kafka_playground::world::command::Promise;
use kafka_playground::world::error::LineError;
use kafka_playground::world::trace::TraceEntry;
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitStatus;
use std::sync::mpsc::Sender;
use tokio::process;
use tokio::runtime::Runtime;

/// The time allowed for the cluster to notice the closed connections after the test command exits.
const DISCONNECT_DELAY: Micros = 200 * MILLISECOND;

pub(super) struct TestCommandRun {
    /// The command line, for display.
    command: String,
    status: Option<ExitStatus>,
    promises: Vec<Promise>,
    account: ClientAccounting,
    /// The faults and unreadable lines that the test sent and the cluster refused. A test may ignore the HTTP status.
    refused: Vec<(String, Option<LineError>)>,
    /// The time at which the test command exited, or `None` while it is running.
    ended_at: Option<Micros>,
}

impl TestCommandRun {
    /// Starts the command, with the cluster's addresses in `BOOTSTRAP_SERVERS` and `PLAYGROUND_URL`.
    pub(super) fn start(
        runtime: &Runtime,
        command: &[String],
        lab: &Lab,
        bootstrap: &str,
        page: &str,
        inputs: Sender<ServerInput>,
    ) -> io::Result<TestCommandRun> {
        let [program, arguments @ ..] = command else { return Err(io::Error::other("no test command was given")) };
        let _inside = runtime.enter();
        let mut started = process::Command::new(program);
        started.args(arguments).env("BOOTSTRAP_SERVERS", bootstrap).env("PLAYGROUND_URL", page).kill_on_drop(true);
        let mut child = started.spawn().map_err(|error| io::Error::new(error.kind(), format!("{program}: {error}")))?;
        runtime.spawn(async move {
            let status = child.wait().await;
            // Sending fails if the cluster has already shut down.
            _ = inputs.send(ServerInput::TestExited(status.ok()));
        });
        let (promises, account) = (promises(lab.commands()), lab.account_since(&World::new()));
        Ok(TestCommandRun { command: command.join(" "), status: None, promises, account, refused: Vec::new(), ended_at: None })
    }

    pub(super) fn on_facts(&mut self, world: &World, facts: &[TraceEntry]) {
        self.account.on_facts(world, facts);
    }

    /// Adds a promise that is declared while the test is running.
    pub(super) fn add_promise(&mut self, promise: &Promise) {
        self.promises.push(promise.clone());
    }

    /// Records a line of the test that should have injected a fault.
    pub(super) fn on_refused(&mut self, line: &str, error: &LineError) {
        self.refused.push((line.to_owned(), Some(error.clone())));
    }

    /// The promises that the report will check.
    fn checked_promises(&self) -> &[Promise] {
        if self.promises.is_empty() { &Promise::DEFAULTS } else { &self.promises }
    }

    /// Records that the command has exited.
    pub(super) fn on_exit(&mut self, status: Option<ExitStatus>, now: Micros) {
        (self.status, self.ended_at) = (status, Some(now));
        let patience = self.settle_timeout();
        if !self.is_settled(now) && patience > DISCONNECT_DELAY {
            eprintln!("The command has exited. Waiting up to {} to check the remaining promises.", format_duration_us(Lang::En, patience));
        }
    }

    fn settle_timeout(&self) -> Micros {
        self.checked_promises().iter().map(Promise::required_wait).max().unwrap_or(0).max(DISCONNECT_DELAY)
    }

    /// The latest time at which the run ends, or `None` while the command is running.
    pub(super) fn deadline(&self, now: Micros) -> Option<Micros> {
        self.ended_at.map(|at| at + if self.is_settled(now) { DISCONNECT_DELAY } else { self.settle_timeout() })
    }

    /// Whether every promise's verdict is final, so that running longer cannot change it.
    pub(super) fn is_settled(&self, now: Micros) -> bool {
        self.checked_promises().iter().all(|promise| match promise {
            Promise::ReadWithin(_) => !self.account.has_unread(),
            Promise::WriteWithin(_) => !self.account.has_unacknowledged(),
            Promise::OnlineWithin(_) | Promise::NothingLost | Promise::NothingReadLost => !self.account.has_offline(now),
            Promise::Answer { .. } => false,
            _ => true,
        })
    }

    /// The title of the recording: the command and its exit code.
    pub(super) fn title(&self) -> String {
        let command = self.command.lines().next().unwrap_or_default();
        match self.status.and_then(|status| status.code()) {
            Some(code) => format!("{command} (exit code {code})"),
            None => command.to_owned(),
        }
    }

    /// Prints the report on the test run, and returns the exit code. `run` is the recording of the whole run, as scenario text.
    pub(super) fn print_report(&self, world: &World, run: &str, name: &str, junit: Option<&Path>, out: &mut impl Write) -> io::Result<u8> {
        let mut review = RunReview::new(&self.promises, &self.account, world);
        review.unapplied.extend(self.refused.iter().cloned());
        let wrong = match self.status {
            Some(status) if status.success() => None,
            Some(status) => Some(format!("The command failed: {status}")),
            None => Some("The command did not finish".to_owned()),
        };
        let has_failed = wrong.is_some() || !review.has_passed();
        report::print(&review, world, has_failed.then(|| report::replay(run)).flatten().as_mut(), run, wrong.as_deref(), out)?;
        if let Some(file) = junit {
            report::write_junit(file, name, &review, world, Some((&self.command, wrong.as_deref())))?;
        }
        Ok(if has_failed { EXIT_CHECK_FAILED } else { EXIT_SUCCESS })
    }
}
