//! A test run: starts the user's test command against the cluster, and checks the promises after it exits.

use super::activity::Activity;
use super::process::{ProcessOptions, Processes, Signal};
use crate::{EXIT_CHECK_FAILED, EXIT_SUCCESS, report};
use kafka_playground::lab::Lab;
use kafka_playground::lab::review::{RunReview, promises};
use kafka_playground::sim::{MILLISECOND, Micros};
use kafka_playground::world::World;
use kafka_playground::world::account::ClientAccounting;
use kafka_playground::world::apply::{Refusal, Requirement};
use kafka_playground::world::command::Promise;
use kafka_playground::world::error::LineError;
use kafka_playground::world::trace::TraceEntry;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitStatus;
use std::rc::Rc;

/// The time allowed for the cluster to notice the closed connections after the test command exits.
const DISCONNECT_DELAY: Micros = 200 * MILLISECOND;

pub(crate) struct TestCommandRun {
    /// The command line, for display.
    command: String,
    status: Option<ExitStatus>,
    promises: Vec<Promise>,
    account: ClientAccounting,
    /// The faults and unreadable lines that the test sent and the cluster refused. A test may ignore the HTTP status.
    refused: Vec<(String, Option<LineError>)>,
    /// The time at which the test command exited, or `None` while it is running.
    ended_at: Option<Micros>,
    pub(super) processes: Processes,
    /// The clients whose process a `kill` or `stop` could not reach, each with whether that process is the test itself.
    unreached: BTreeMap<Rc<str>, bool>,
    pub(crate) activity: Activity,
    /// Says whether the command must be stopped now.
    pub(crate) is_overdue: Box<dyn Fn() -> bool>,
    was_stopped: bool,
}

/// A test run that has ended.
pub(crate) struct FinishedTest {
    command: String,
    /// How the command failed, if it did.
    pub(crate) failure: Option<String>,
    /// Whether the command was stopped because it was overdue.
    pub(crate) was_stopped: bool,
    pub(crate) unreached: BTreeMap<Rc<str>, bool>,
    pub(crate) review: RunReview,
    pub(crate) activity: Activity,
    pub(crate) world: World,
    /// The whole run, as scenario text.
    pub(crate) recording: String,
}

impl TestCommandRun {
    /// Starts the processes with these environment variables. Must be called inside a runtime.
    pub(super) fn start(
        options: &ProcessOptions,
        variables: Vec<(&'static str, String)>,
        lab: &Lab,
        on_exit: impl FnOnce(Option<ExitStatus>) + Send + 'static,
    ) -> io::Result<TestCommandRun> {
        Ok(TestCommandRun {
            command: options.test.join(" "),
            status: None,
            promises: promises(lab.commands()),
            account: lab.account_since(&World::new()),
            refused: Vec::new(),
            ended_at: None,
            processes: Processes::start(options, variables, on_exit)?,
            unreached: BTreeMap::new(),
            activity: Activity::default(),
            is_overdue: Box::new(|| false),
            was_stopped: false,
        })
    }

    pub(super) fn on_facts(&mut self, world: &World, facts: &[TraceEntry]) {
        self.account.on_facts(world, facts);
        facts.iter().for_each(|entry| self.activity.on_fact(world, entry));
    }

    pub(super) fn stop_if_overdue(&mut self) {
        if !self.was_stopped && self.ended_at.is_none() && (self.is_overdue)() {
            self.was_stopped = true;
            self.processes.kill_all();
        }
    }

    /// Sends a signal to the application that owns these sockets of a client. Returns whether there is such a process.
    pub(super) fn signal(&mut self, client: &Rc<str>, sockets: &[(u16, u16)], signal: Signal) -> bool {
        let is_sent = self.processes.signal(client, sockets, signal);
        if !is_sent && matches!(signal, Signal::Kill | Signal::Terminate) {
            self.unreached.insert(client.clone(), self.processes.is_owned_by_test(sockets));
        }
        // Without a process, `kill` still closes the connections and `pause` still holds them, but `stop` does nothing.
        if !is_sent && signal == Signal::Terminate {
            let refusal = Refusal::Unexpected { found: client.to_string(), expected: Requirement::Application };
            self.on_refused(&format!("stop {client}"), &LineError::Refused(refusal));
        }
        is_sent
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
    pub(super) fn on_exit(&mut self, status: Option<ExitStatus>, world: &World) {
        (self.status, self.ended_at) = (status, Some(world.now));
        self.activity.on_exit(world, self.account.has_offline(world.now));
        self.processes.kill_all();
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

    pub(super) fn finish(self, world: World, recording: String) -> FinishedTest {
        let TestCommandRun { command, status, promises, account, refused, unreached, activity, was_stopped, .. } = self;
        let mut review = RunReview::new(&promises, &account, &world);
        review.unapplied.extend(refused);
        let failure = match status.filter(|_| !was_stopped) {
            Some(status) if status.success() => None,
            Some(status) => Some(format!("The command failed: {status}")),
            None => Some("The command did not finish".to_owned()),
        };
        FinishedTest { command, failure, was_stopped, unreached, review, activity, world, recording }
    }
}

impl FinishedTest {
    /// Prints the report, and returns the exit code.
    pub(super) fn print_report(&self, name: &str, junit: Option<&Path>, out: &mut impl Write) -> io::Result<u8> {
        let FinishedTest { command, failure, review, world, recording, .. } = self;
        let has_failed = failure.is_some() || !review.has_passed();
        report::print(review, world, has_failed.then(|| report::replay(recording)).flatten().as_mut(), recording, failure.as_deref(), out)?;
        if let Some(file) = junit {
            report::write_junit(file, name, review, world, Some((command, failure.as_deref())))?;
        }
        Ok(if has_failed { EXIT_CHECK_FAILED } else { EXIT_SUCCESS })
    }
}
