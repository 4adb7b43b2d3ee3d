//! A test run: a command that uses the cluster, and what is judged once it has ended.

use super::live::Input;
use crate::{DIFFERS, GOOD, report};
use kafka_playground::lab::Lab;
use kafka_playground::lab::review::{Review, promises};
use kafka_playground::sim::{MILLISECOND, Micros};
use kafka_playground::text::{Lang, span};
use kafka_playground::world::World;
use kafka_playground::world::account::Account;
use kafka_playground::world::command::Promise;
use kafka_playground::world::trace::Entry;
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitStatus;
use std::sync::mpsc::Sender;
use tokio::process;
use tokio::runtime::Runtime;

/// So long after the command has ended, the cluster has heard that its connections are closed.
const CLOSES: Micros = 200 * MILLISECOND;

pub(super) struct Test {
    /// What it runs, as somebody would type it.
    command: String,
    status: Option<ExitStatus>,
    promises: Vec<Promise>,
    account: Account,
    /// When the command ended.
    ended_at: Option<Micros>,
}

impl Test {
    /// Starts the command, which finds the cluster by its environment.
    pub(super) fn start(
        runtime: &Runtime,
        command: &[String],
        lab: &Lab,
        bootstrap: &str,
        page: &str,
        inputs: Sender<Input>,
    ) -> io::Result<Test> {
        let [program, arguments @ ..] = command else { return Err(io::Error::other("there is no command")) };
        let _inside = runtime.enter();
        let mut started = process::Command::new(program);
        started.args(arguments).env("BOOTSTRAP_SERVERS", bootstrap).env("PLAYGROUND_URL", page).kill_on_drop(true);
        let mut child = started.spawn().map_err(|error| io::Error::new(error.kind(), format!("{program}: {error}")))?;
        runtime.spawn(async move {
            let status = child.wait().await;
            // The cluster may have ended first.
            _ = inputs.send(Input::Tested(status.ok()));
        });
        let (promises, account) = (promises(lab.commands()), lab.account_since(&World::new()));
        Ok(Test { command: command.join(" "), status: None, promises, account, ended_at: None })
    }

    pub(super) fn hear(&mut self, world: &World, facts: &[Entry]) {
        self.account.hear_latest(world, facts);
    }

    /// Takes in what somebody promises while the test runs.
    pub(super) fn promise(&mut self, promise: &Promise) {
        self.promises.push(promise.clone());
    }

    /// The command has ended.
    pub(super) fn end(&mut self, status: Option<ExitStatus>, now: Micros) {
        (self.status, self.ended_at) = (status, Some(now));
        let patience = self.patience();
        if !self.is_settled() && patience > CLOSES {
            eprintln!("The command has ended. Some promises need up to {} more.", span(Lang::En, patience));
        }
    }

    fn patience(&self) -> Micros {
        self.promises.iter().map(Promise::patience).max().unwrap_or(0).max(CLOSES)
    }

    /// When the run ends at the latest; `None` while the command runs.
    pub(super) fn deadline(&self) -> Option<Micros> {
        self.ended_at.map(|at| at + self.patience())
    }

    /// Whether more time can't change what is said of any promise.
    pub(super) fn is_settled(&self) -> bool {
        self.promises.iter().all(|promise| match promise {
            Promise::ReadWithin(_) => !self.account.has_unread(),
            Promise::OnlineWithin(_) => !self.account.has_offline(),
            Promise::Answer { .. } => false,
            _ => true,
        })
    }

    /// What its run is called: the command, and how it ended.
    pub(super) fn title(&self) -> String {
        let command = self.command.lines().next().unwrap_or_default();
        match self.status.and_then(|status| status.code()) {
            Some(code) => format!("{command} (exit code {code})"),
            None => command.to_owned(),
        }
    }

    /// Prints the report. `run` is the whole run as a scenario.
    pub(super) fn report(&self, world: &World, run: &str, name: &str, junit: Option<&Path>, out: &mut impl Write) -> io::Result<u8> {
        let review = Review::new(&self.promises, &self.account, world);
        let wrong = match self.status {
            Some(status) if status.success() => None,
            Some(status) => Some(format!("The command failed: {status}")),
            None => Some("The command did not end".to_owned()),
        };
        if let Some(wrong) = &wrong {
            writeln!(out, "{wrong}.")?;
        }
        report::print(&review, world, out)?;
        report::print_worst(run, &review, out)?;
        if let Some(file) = junit {
            report::write_junit(file, name, &review, world, Some((&self.command, wrong.clone())))?;
        }
        Ok(if wrong.is_none() && review.is_passed() { GOOD } else { DIFFERS })
    }
}
