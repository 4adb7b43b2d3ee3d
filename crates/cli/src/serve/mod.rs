//! `kafka-playground serve`: a simulated cluster that stock Kafka clients connect to, in real time.

pub(crate) mod activity;
mod api;
mod connection;
mod context;
pub(crate) mod live;
mod memory;
mod plan;
mod ports;
mod process;
mod recording;
mod release;
pub(crate) mod server;
pub(crate) mod test;
mod web;

use crate::{EXIT_ERROR, EXIT_SUCCESS, run};
use kafka_playground::lab::is_complete_scenario;
use kafka_playground::lab::player::Player;
use kafka_playground::sim::{MILLISECOND, Micros};
use kafka_playground::world::command::Command;
use kafka_playground::world::error::ScenarioError;
use live::{LiveCluster, ServerInput, ServerOptions, wall_clock};
pub(crate) use process::{ProcessOptions, parse_app};
use std::collections::BTreeSet;
use std::io::{self, Write};
use std::net::IpAddr;
use std::path::PathBuf;
use std::thread;
use web::page;

/// The default network latency between brokers. A lower latency would not increase the cluster's speed.
const DEFAULT_LATENCY: Micros = 200;

/// Run a simulated cluster in real time, for your own applications and any Kafka client
///
/// Clients connect to bootstrap.servers=127.0.0.1:9092. There is no authentication and no encryption. Records are kept in memory: the last
/// 256 MB of each partition, unless FILE sets log.retention.bytes.
///
/// Each line that you type is a scenario command, such as `kill 2`, `cut 2 checkout-service` or `describe topic orders`; `kafka-playground help`
/// lists them. You can also send a command over HTTP: `curl -d 'kill 2' http://127.0.0.1:8080/command` prints the answer when the command
/// has finished.
///
/// With a test command after `--`, such as `kafka-playground serve faults.txt -- pytest tests/`, the cluster runs until that command exits. The
/// command gets the broker addresses in BOOTSTRAP_SERVERS. A report then shows which promises the run kept (`kafka-playground help promise`). The
/// exit code is 1 if the command failed, a promise is broken or was not tested, or a fault never struck. Inject faults from FILE (`after 10s kill 1`), or from the test: `curl -d
/// 'kill 1' $PLAYGROUND_URL/command`.
#[derive(clap::Args)]
pub(crate) struct ServeArgs {
    /// A scenario file or link that sets up the cluster [default: three brokers]
    file: Option<String>,
    /// The first broker's port; the other brokers use the following ports. 0 picks any free ports [default: 9092, or 0 with a test command]
    #[arg(long)]
    port: Option<u16>,
    /// The address to listen on. With an address other than 127.0.0.1, anyone who can connect can read and change everything
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1")]
    listen: IpAddr,
    /// The web page's port; if it is in use, the next free port is used. 0 picks any free port
    #[arg(long, value_name = "PORT", default_value_t = 8080)]
    page: u16,
    /// Record the run to a file, which `kafka-playground run` and the page can open
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
    /// The minimum history kept for the page and for --save; older history is discarded. Use 1000h to keep the whole run. With a test
    /// command, the whole run is always kept
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = span, conflicts_with = "command")]
    keep: Micros,
    /// Also write the report as JUnit XML
    #[arg(long, value_name = "FILE", requires = "command")]
    junit: Option<PathBuf>,
    /// Your application, as one quoted command. It runs beside the test command, and is restarted after `kill`, `stop` or a crash
    #[arg(long, value_name = "COMMAND", requires = "command", value_parser = parse_app)]
    app: Option<::std::vec::Vec<String>>,
    /// A test command to run against the cluster. A report is printed after the command exits
    #[arg(last = true)]
    command: Vec<String>,
}

impl ServeArgs {
    pub(crate) fn run(&self, out: &mut impl Write) -> io::Result<u8> {
        let player = match self.open() {
            Ok(player) => player,
            Err(error) => {
                eprintln!("{error}");
                return Ok(EXIT_ERROR);
            }
        };
        let is_test = !self.command.is_empty();
        let options = ServerOptions {
            listen: self.listen,
            port: self.port.unwrap_or(if is_test { 0 } else { 9092 }),
            page: Some(self.page),
            save: self.save.clone(),
            // Promises are checked over the whole run, so a test run keeps all history.
            keep: (!is_test).then_some(self.keep),
        };
        let mut live = LiveCluster::start(&player.lab, &options)?;
        let inputs = live.inputs.clone();
        let end = inputs.clone();
        ctrlc::set_handler(move || _ = end.send(ServerInput::Shutdown)).map_err(io::Error::other)?;
        if is_test {
            live.start_test(&player.lab, &ProcessOptions { test: self.command.clone(), app: self.app.clone(), folder: None })?;
        } else {
            writeln!(out, "bootstrap.servers={}\npage={}", live.ports.bootstrap_address(), live.page)?;
            if !page::IS_EMBEDDED {
                writeln!(out, "{}", page::NOT_EMBEDDED_MESSAGE)?;
            }
            live.print_usage_hints(out)?;
        }
        if !self.listen.is_loopback() {
            eprintln!(
                "Listening on {}: there is no authentication, so anyone who can connect can read and change everything.",
                self.listen
            );
        }
        if !is_test {
            thread::spawn(move || io::stdin().lines().map_while(Result::ok).try_for_each(|line| inputs.send(ServerInput::Line(line))));
        }
        live.run(out)?;
        if let Some(test) = live.finish()? {
            return test.print_report(self.file.as_deref().unwrap_or("playground"), self.junit.as_deref(), out);
        }
        live.print_summary(out)?;
        Ok(EXIT_SUCCESS)
    }

    /// Runs the setup scenario. Its start time is moved back so that it ends at the current wall-clock time.
    fn open(&self) -> Result<Player, String> {
        let file = self.file.as_deref().unwrap_or_default();
        let text = if file.is_empty() { Ok(String::new()) } else { run::read_scenario(file) };
        let text = text.map_err(|error| format!("{file}: {error}"))?;
        open_for_clients(&text).map_err(|ScenarioError { line, cause }| format!("{file}:{line}: {cause}"))
    }
}

/// Runs the scenario that creates the cluster, timed so that it ends at the current wall-clock time. A scenario without a `cluster` line
/// gets three brokers.
pub(crate) fn open_for_clients(scenario: &str) -> Result<Player, ScenarioError> {
    let first = if is_complete_scenario(scenario) { "" } else { "cluster brokers=3\n" };
    let open = |start: Micros| {
        let lines: Vec<String> = first.lines().chain(scenario.lines()).map(|line| with_serve_defaults(line, start)).collect();
        Player::open(&lines.join("\n")).map_err(|error| error.cause.at_line(error.line - first.lines().count()))
    };
    let length = open(0)?.elapsed();
    let player = open(wall_clock() - length)?;
    let ignored = player.lab.facts().since(0).filter_map(|(_, entry)| live::ignored_setting(&entry.fact));
    BTreeSet::from_iter(ignored).into_iter().for_each(|warning| eprintln!("{warning}"));
    Ok(player)
}

/// Parses a positive duration in the syntax of the scenario language.
pub(crate) fn span(text: &str) -> Result<Micros, String> {
    match Command::parse(&format!("wait {text}")) {
        Ok(Command::Wait { duration }) if duration > 0 => Ok(duration),
        _ => Err("expected a positive duration with its unit, such as 10m".to_owned()),
    }
}

/// Adds default settings for real clients to a `cluster` line, without overriding the line's own settings. Other lines are returned
/// unchanged.
fn with_serve_defaults(line: &str, start: Micros) -> String {
    let Ok(Some(Command::Cluster(mut cluster))) = Command::parse_line(line) else { return line.to_owned() };
    let defaults = [
        ("default.replication.factor", cluster.brokers.min(3)),
        ("min.insync.replicas", cluster.brokers.min(2)),
        ("group.initial.rebalance.delay.ms", 0),
    ];
    for (name, value) in defaults {
        if cluster.configs.iter().all(|(given, _)| **given != *name) {
            cluster.configs.push((name.into(), value.to_string().into()));
        }
    }
    memory::add_limits(&mut cluster.configs);
    cluster.start_ms.get_or_insert(start / MILLISECOND);
    cluster.latency.get_or_insert(DEFAULT_LATENCY);
    Command::Cluster(cluster).to_string()
}
