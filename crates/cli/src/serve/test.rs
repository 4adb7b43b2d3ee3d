//! A test run: starts the user's test command against the cluster, and checks the promises after it exits.

use super::activity::Activity;
use super::process::{ProcessOptions, Processes, Signal, shows_socket_owners};
use crate::{EXIT_CHECK_FAILED, EXIT_SUCCESS, report};
use kafka_playground::lab::review::RunReview;
use kafka_playground::sim::Micros;
use kafka_playground::world::World;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitStatus;
use std::rc::Rc;

pub(crate) struct TestCommandRun {
    pub(super) program: String,
    status: Option<ExitStatus>,
    /// The time at which the test command exited, or `None` while it is running.
    pub(super) ended_at: Option<Micros>,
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
    program: String,
    /// How the command failed, if it did.
    pub(crate) failure: Option<String>,
    /// Whether the command was stopped because it was overdue.
    pub(crate) was_stopped: bool,
    /// Whether the process of `--app` has ended and was started again.
    pub(crate) was_app_restarted: bool,
    /// Whether a process that a fault has ended may have been a part of the test, and not the application.
    pub(crate) may_have_ended_test: bool,
    /// Whether that process has exited with code 0 by itself.
    pub(crate) has_app_finished: bool,
    /// The client ids with which that process was seen to connect.
    pub(crate) app_clients: BTreeSet<String>,
    pub(crate) unreached: BTreeMap<Rc<str>, bool>,
    pub(crate) review: RunReview,
    pub(crate) activity: Activity,
    pub(crate) world: World,
    /// The whole run, as scenario text.
    pub(crate) recording: String,
}

/// How a file names a test command. Its arguments and its folder can be secrets.
pub(crate) fn program_name(command: &[String]) -> String {
    let name = command.first().and_then(|program| Path::new(program).file_name());
    name.unwrap_or_default().to_string_lossy().replace(char::is_control, " ")
}

impl TestCommandRun {
    /// Starts the processes with these environment variables. Must be called inside a runtime.
    pub(super) fn start(
        options: &ProcessOptions,
        variables: Vec<(&'static str, String)>,
        on_exit: impl FnOnce(Option<ExitStatus>) + Send + 'static,
    ) -> io::Result<TestCommandRun> {
        Ok(TestCommandRun {
            program: program_name(&options.test),
            status: None,
            ended_at: None,
            processes: Processes::start(options, variables, on_exit)?,
            unreached: BTreeMap::new(),
            activity: Activity::default(),
            is_overdue: Box::new(|| false),
            was_stopped: false,
        })
    }

    pub(super) fn stop_if_overdue(&mut self) {
        if !self.was_stopped && self.ended_at.is_none() && (self.is_overdue)() {
            self.was_stopped = true;
            self.processes.kill_all();
        }
    }

    /// Queues a signal for the application that owns these sockets of a client. Returns whether there is such a process.
    pub(super) fn queue_signal(&mut self, client: &Rc<str>, sockets: &[(u16, u16)], signal: Signal) -> bool {
        let is_queued = self.processes.queue_signal(client, sockets, signal);
        if !is_queued && matches!(signal, Signal::Kill | Signal::Terminate) {
            self.unreached.insert(client.clone(), self.processes.is_owned_by_test(sockets));
        }
        is_queued
    }

    /// Records that the command has exited. `has_offline` says whether some partition has no leader.
    pub(super) fn on_exit(&mut self, status: Option<ExitStatus>, world: &World, has_offline: bool) {
        (self.status, self.ended_at) = (status, Some(world.now));
        self.activity.on_exit(world, has_offline);
        self.processes.kill_all();
    }

    pub(super) fn finish(self, review: RunReview, world: World, recording: String) -> FinishedTest {
        let may_have_ended_test = self.processes.may_have_ended_test();
        let (was_app_restarted, failed_start) = (self.processes.was_app_restarted(), self.processes.failed_app_start());
        let (has_app_finished, app_clients) = (self.processes.has_app_finished(), self.processes.app_clients());
        let TestCommandRun { program, status, unreached, activity, was_stopped, .. } = self;
        // Where owners are known, a client without a process to signal is the test's own, for which closed connections are the crash.
        let not_crashed = unreached.keys().next().filter(|_| !shows_socket_owners());
        let not_crashed = not_crashed.map(|client| format!("The process of {client} could not be ended: that needs Linux with /proc"));
        let failure = match status.filter(|_| !was_stopped) {
            Some(status) if status.success() => failed_start.or(not_crashed),
            Some(status) => Some(format!("The command failed: {status}")),
            None => Some("The command did not finish".to_owned()),
        };
        FinishedTest {
            program,
            failure,
            was_stopped,
            was_app_restarted,
            may_have_ended_test,
            has_app_finished,
            app_clients,
            unreached,
            review,
            activity,
            world,
            recording,
        }
    }
}

impl FinishedTest {
    /// Prints the report, and returns the exit code.
    pub(super) fn print_report(&self, name: &str, junit: Option<&Path>, out: &mut impl Write) -> io::Result<u8> {
        let FinishedTest { program, failure, review, world, recording, .. } = self;
        // The scenario's own clients can keep every promise while the tests talk to another cluster.
        let is_unused = !review.report.has_external_clients;
        let failure = failure.as_deref().or(is_unused.then_some("The command never connected to the cluster"));
        let has_failed = failure.is_some() || !review.has_passed();
        report::print(review, world, has_failed.then(|| report::replay(recording)).flatten().as_mut(), recording, failure, out)?;
        if let Some(file) = junit {
            report::write_junit(file, name, review, world, Some((program, failure)))?;
        }
        Ok(if has_failed { EXIT_CHECK_FAILED } else { EXIT_SUCCESS })
    }
}
