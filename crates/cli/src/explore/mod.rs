//! `kafka-playground explore`: runs the user's test again and again with other faults, to find bugs in the application.

mod catalogue;
mod driver;
mod judge;
mod mistakes;
mod names;
mod plan;
mod report;
mod runner;

use crate::EXIT_SUCCESS;
use crate::search::parse_shard;
use crate::serve::ports::ListenerOptions;
use crate::serve::security::SecurityArgs;
use crate::serve::test::FinishedTest;
use crate::serve::{ProcessOptions, ScenarioArgs, parse_app, span};
use catalogue::Recipe;
use driver::{Driver, PlanResult};
use kafka_playground::sim::Micros;
use kafka_playground::text::Lang;
use kafka_playground::text::report::format_report;
use names::Names;
use plan::{Plan, Profile};
use report::Report;
use runner::{IS_INTERRUPTED, Runner, with_quick_settings};
use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Condvar, Mutex};
use std::time::{Duration, Instant};
use std::{fs, thread};

/// By default, a run with faults may take this much longer than three runs without. That outlasts Kafka's session timeout of 45 s.
const RUN_LIMIT_MARGIN: Duration = Duration::from_secs(60);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);
/// How many lines of the test's output are shown if it fails without a fault.
const MAX_OUTPUT_LINES: usize = 20;
const NAMING_ADVICE: &str = "begin each name with its own word, and make only a number or a UUID random";
const CLIENT_ADVICE: &str = "it belongs to --app; give it its own client.id, and add that to --client";
/// Leaving this fault out says that the application is not meant to commit.
const COMMIT_FAULT: &str = "crash-after-commit";
const COMMIT_ADVICE: &str =
    "none came in the run without faults; let the test outlast auto.commit.interval.ms, or use --without crash-after-commit";
const REPEATED_RUN_FAILS: &str = "The first run passed, but the second did not. Does a run leave a file or a row behind?";

/// Find bugs in your application: run its test again and again, each time with another fault
///
/// First runs the command twice without faults, to learn its clients, topics, groups and transactions. Then runs it with one fault from a
/// catalogue, then with pairs. Each run has a fresh cluster, whose addresses are in BOOTSTRAP_SERVERS. A run does harm if the command fails
/// or hangs, or if a promise is broken. The exit code is 1 for a finding, and 2 if nothing could be tested or something was left in doubt.
///
/// Example: kafka-playground explore --client billing --jobs 6 -- pytest tests/test_orders.py
#[derive(clap::Args)]
pub(crate) struct ExploreArgs {
    #[command(flatten)]
    scenario: ScenarioArgs,
    /// Strike only the clients with this client.id, and spare those of the test itself. `*` matches any text [default: all clients]
    #[arg(long, value_name = "NAME")]
    client: Vec<String>,
    /// Your application, as one quoted command. It runs beside the test command, and is restarted after a crash
    #[arg(long, value_name = "COMMAND", value_parser = parse_app)]
    app: Option<::std::vec::Vec<String>>,
    /// The number of runs at once. They mostly sleep, but must not share a database, a port or a file
    #[arg(long, value_name = "N", default_value = "1")]
    jobs: NonZeroUsize,
    /// Start no further run after this time
    #[arg(long, value_name = "DURATION", default_value = "10m", value_parser = span)]
    time_limit: Micros,
    /// How long one run may take before it counts as hung [default: a minute more than three runs without faults]
    #[arg(long, value_name = "DURATION", value_parser = span)]
    run_limit: Option<Micros>,
    /// The maximum number of faults in one run
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = clap::value_parser!(u8).range(1..=2))]
    faults: u8,
    /// Stop at the first finding
    #[arg(long)]
    fail_fast: bool,
    /// Also try a fault that is opt-in, such as poison-record
    #[arg(long, value_name = "FAULT", value_delimiter = ',')]
    with: Vec<String>,
    /// Leave a fault out
    #[arg(long, value_name = "FAULT", value_delimiter = ',')]
    without: Vec<String>,
    /// A folder with fault files of your own
    #[arg(long, value_name = "FOLDER")]
    catalogue: Option<PathBuf>,
    /// Print the catalogue of faults, and exit
    #[arg(long)]
    list: bool,
    /// The folder for the findings. Those that are already there are tried first
    #[arg(long, value_name = "FOLDER", default_value = "kafka-findings")]
    out: PathBuf,
    /// Try only the I-th of N shares of the faults, from 1/N to N/N
    #[arg(long, value_name = "I/N", default_value = "1/1", value_parser = parse_shard)]
    shard: (u64, u64),
    /// Also write the results as JUnit XML
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Also write the results as JSON
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    #[command(flatten)]
    security: SecurityArgs,
    /// The test command
    #[arg(last = true, required_unless_present = "list")]
    command: Vec<String>,
}

impl ExploreArgs {
    pub(crate) fn run(&self, out: &mut impl Write) -> io::Result<u8> {
        self.scenario.protect(self.junit.iter().chain(&self.json))?;
        self.junit.iter().chain(&self.json).for_each(|file| crate::report::remove_earlier_result(file));
        let recipes = catalogue::load(self.catalogue.as_deref()).map_err(io::Error::other)?;
        if self.list {
            return recipes.iter().try_for_each(|recipe| writeln!(out, "{}.txt\n{}", recipe.name, recipe.text)).map(|()| EXIT_SUCCESS);
        }
        if let Some(name) = self.with.iter().chain(&self.without).find(|name| recipes.iter().all(|recipe| recipe.name != **name)) {
            return Err(io::Error::other(format!("found the fault {name}, expected one that `kafka-playground explore --list` prints")));
        }
        ctrlc::set_handler(|| IS_INTERRUPTED.store(true, Ordering::Relaxed)).map_err(io::Error::other)?;
        let (began, mut runner) = (Instant::now(), self.runner()?);
        eprintln!("Running the command twice without faults");
        let (test, output) = runner.run(&[], None)?;
        let first_duration = began.elapsed();
        if self.run_limit.is_none() {
            runner.run_limit = 3 * first_duration + RUN_LIMIT_MARGIN;
        }
        // The second run shows which names are random, and whether a run leaves something behind that fails the next one.
        let in_first_run = obstacle(&test, &output);
        let second = in_first_run.is_none().then(|| runner.run(&[], None)).transpose()?;
        let names = Names::new(&test.activity, &second.as_ref().map_or(&test, |(second, _)| second).activity, &self.client);
        let profile = Profile { activity: &test.activity, world: &test.world, names: &names, clients: &self.client };
        let in_second_run = second.as_ref().and_then(|(second, output)| obstacle(second, output));
        let obstacle =
            in_first_run.or_else(|| self.missing_client(&profile)).or(in_second_run.map(|why| format!("{REPEATED_RUN_FAILS} {why}")));
        let mut report = Report { runner: &runner, folder: &self.out, results: Vec::new(), findings: Default::default(), obstacle };
        if report.obstacle.is_none() {
            writeln!(out, "Without faults, the command passes in {:.1} s.", first_duration.as_secs_f32())?;
            profile.describe().iter().try_for_each(|line| writeln!(out, "  {line}")).and_then(|()| out.flush())?;
            let spared = profile.spared_clients(&test.app_clients).into_iter();
            report.results.extend(spared.map(|client| (Plan::named(&format!("the client {client}")), PlanResult::Missed(CLIENT_ADVICE))));
            let plans = self.plans(&recipes, &profile, &mut report).map_err(io::Error::other)?;
            self.explore(plans, began, &mut report, out)?;
        }
        report.print_summary(began.elapsed(), out)?;
        self.json.iter().try_for_each(|file| report.write_json(file))?;
        self.junit.iter().try_for_each(|file| report.write_junit(file))?;
        Ok(report.conclusion().0)
    }

    fn runner(&self) -> io::Result<Runner> {
        let (scenario, _) = self.scenario.open().map_err(io::Error::other)?;
        Ok(Runner {
            setup: with_quick_settings(&scenario),
            processes: ProcessOptions { test: self.command.clone(), app: self.app.clone(), folder: None },
            listener: ListenerOptions { security: self.security.load(&[])?, ..Default::default() },
            clients: self.client.clone(),
            run_limit: duration(self.run_limit.unwrap_or(self.time_limit)),
            free_slots: (Mutex::new(self.jobs.get()), Condvar::new()),
        })
    }

    /// Says which client was to be struck, but has neither read nor written records.
    fn missing_client(&self, profile: &Profile) -> Option<String> {
        let is_unknown = |pattern: &&String| Profile { clients: std::slice::from_ref(pattern), ..*profile }.describe().is_empty();
        let unknown = self.client.iter().find(is_unknown).map(|pattern| format!(" called {pattern}"));
        let which = unknown.or(profile.describe().is_empty().then(String::new))?;
        let connected = Vec::from_iter(profile.world.outside_clients().map(|(_, client)| &*client.name));
        Some(format!("No client{which} read or wrote records. These clients connected: {}.", connected.join(", ")))
    }

    /// The plans of this shard: earlier findings, single faults, and pairs. The faults that are left out are added to `report`.
    fn plans(&self, recipes: &[Recipe], profile: &Profile, report: &mut Report) -> Result<Vec<Plan>, String> {
        let mut singles = Vec::new();
        for recipe in recipes {
            let plans = profile.plans(recipe)?;
            let reason = match &recipe.opt_in {
                _ if plans.is_empty() => "not applicable".to_owned(),
                _ if self.without.contains(&recipe.name) => "--without".to_owned(),
                Some(reason) if !self.with.contains(&recipe.name) => format!("{reason}; see --with"),
                _ => {
                    singles.extend(plans);
                    continue;
                }
            };
            report.results.push((Plan::named(&recipe.name), PlanResult::LeftOut(reason)));
        }
        report.results.extend(profile.names.unreliable().into_iter().map(|name| (Plan::named(name), PlanResult::Missed(NAMING_ADVICE))));
        for group in profile.groups_without_commit().into_iter().filter(|_| !self.without.iter().any(|name| name == COMMIT_FAULT)) {
            // Without --client, the group may be the one that checks the test's result.
            let result = if self.client.is_empty() { PlanResult::LeftOut(COMMIT_ADVICE.into()) } else { PlanResult::Missed(COMMIT_ADVICE) };
            report.results.push((Plan::named(&format!("the commits of group {group}")), result));
        }
        singles.sort_by_cached_key(|plan| plan.rank);
        let pairs = if self.faults > 1 { plan::pairs(&singles) } else { Vec::new() };
        let mut files: Vec<PathBuf> =
            fs::read_dir(&self.out).into_iter().flatten().flatten().map(|of| of.path().join("faults.txt")).collect();
        files.sort();
        let earlier = files.iter().filter_map(|file| Plan::of_finding(&crate::run::input::read_text(file).ok()?));
        let earlier: Vec<Plan> =
            earlier.filter(|plan| !plan.name.split('+').any(|name| self.without.iter().any(|other| other == name))).collect();
        let is_new = |plan: &Plan| earlier.iter().all(|other| other.lines != plan.lines);
        let (index, count) = self.shard;
        let is_own = |plan: &Plan| u64::from(crc32c::crc32c(plan.key.as_bytes())) % count == index - 1;
        // Every shard tries the earlier findings that it has, because the other shards may not have them.
        Ok(earlier.iter().cloned().chain(singles.into_iter().chain(pairs).filter(|plan| is_own(plan) && is_new(plan))).collect())
    }

    /// Tries the plans, and prints the findings and the progress meanwhile.
    fn explore(&self, plans: Vec<Plan>, began: Instant, report: &mut Report, out: &mut impl Write) -> io::Result<()> {
        let (all, known) = (plans.len(), report.results.len());
        let driver = Driver::new(report.runner, plans, began + duration(self.time_limit), self.fail_fast);
        thread::scope(|scope| {
            let (sender, results) = mpsc::channel();
            for sender in vec![sender; self.jobs.get()] {
                let driver = &driver;
                scope.spawn(move || driver.work(&sender));
            }
            let mut reported_at = Instant::now();
            loop {
                match results.recv_timeout(PROGRESS_INTERVAL) {
                    Ok((plan, result)) => report.add(plan, result, began.elapsed(), out)?,
                    Err(RecvTimeoutError::Timeout) => {}
                    Err(RecvTimeoutError::Disconnected) => return Ok(()),
                }
                if reported_at.elapsed() >= PROGRESS_INTERVAL {
                    reported_at = Instant::now();
                    let (done, findings) = (report.results.len() - known, report.findings.len());
                    eprintln!("{} s: {done} of {all} runs, findings: {findings}", began.elapsed().as_secs());
                }
            }
        })
    }
}

/// Why a run without faults is no basis for an exploration, if it is not.
fn obstacle(FinishedTest { review, world, failure, .. }: &FinishedTest, output: &str) -> Option<String> {
    let has_connected = world.outside_clients().next().is_some();
    if has_connected && failure.is_none() {
        let report = || format_report(Lang::En, review, world, None, None);
        return (!review.has_passed()).then(|| format!("The run fails even without a fault:\n{}", report().trim_end()));
    }
    let lines: Vec<&str> = output.lines().collect();
    let end = lines[lines.len().saturating_sub(MAX_OUTPUT_LINES)..].join("\n");
    let how = failure.as_ref().map_or(String::new(), |how| format!("{how}, even without a fault. "));
    let hint = if has_connected { "" } else { "It never connected to the brokers in BOOTSTRAP_SERVERS. " };
    Some(format!("{how}{hint}{}", if end.is_empty() { "It printed nothing.".to_owned() } else { format!("Its output ends with:\n{end}") }))
}

fn duration(micros: Micros) -> Duration {
    Duration::from_micros(micros.unsigned_abs())
}
