//! `kafka-playground serve`: a simulated cluster that stock Kafka clients connect to, in real time.

mod api;
mod connection;
mod live;
mod plan;
mod ports;
mod recording;
pub(crate) mod server;
mod test;
mod web;

use kafka_playground::world::error::{ScenarioError};
use crate::{GOOD, WRONG, run};
use kafka_playground::lab::is_whole;
use kafka_playground::lab::player::Player;
use kafka_playground::sim::{MILLISECOND, Micros};
use kafka_playground::world::command::Command;
use live::{Input, Live, wall_clock};
use ports::{Ports, from_here};
use recording::Recording;
use std::io::{self, Write};
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::mpsc;
use std::thread;
use test::Test;
use web::page;

/// How long a message takes between brokers. With less, nothing gets faster.
const LATENCY: Micros = 200;

/// Run a cluster in real time, for your own applications and any client of Kafka
///
/// Clients connect to bootstrap.servers=127.0.0.1:9092. There is no login and no encryption. Records are kept in memory: the last 256 MB of
/// each partition, unless FILE sets log.retention.bytes.
///
/// Each line that you type is a command of the scenario language, such as `kill 2`, `cut 2 checkout-service` or `describe topic orders`;
/// `kafka-playground help` lists them. `curl -d 'kill 2' http://127.0.0.1:8080/command` gives one too, and prints the answer once it is done.
///
/// With a command after `--`, such as `kafka-playground serve faults.txt -- pytest tests/`, the cluster lasts as long as the command, which finds it in
/// BOOTSTRAP_SERVERS. Then a report says how the run kept its promises (`kafka-playground help promise`). The exit code is 1 if one is broken or the
/// command failed. Faults come from FILE (`after 10s kill 1`), or from the test: `curl -d 'kill 1' $PLAYGROUND_URL/command`.
#[derive(clap::Args)]
pub(crate) struct Serve {
    /// A scenario that makes the cluster, or a link; without it there are three brokers
    file: Option<String>,
    /// The port of the first broker; the others have the next ones. 0 takes any that are free [default: 9092, or 0 with a command]
    #[arg(long)]
    port: Option<u16>,
    /// Where to listen. Anybody who reaches an address other than 127.0.0.1 can read and change everything
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1")]
    listen: IpAddr,
    /// The port of the page, or the next one that is free. 0 takes any
    #[arg(long, value_name = "PORT", default_value_t = 8080)]
    page: u16,
    /// Save the run to a file, which `kafka-playground run` and the page open
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
    /// How much of the run the page and FILE have at least; what is older is forgotten. With 1000h the run is kept from its start, as it is with
    /// a command
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = span, conflicts_with = "command")]
    keep: Micros,
    /// Also write the report as JUnit's XML
    #[arg(long, value_name = "FILE", requires = "command")]
    junit: Option<PathBuf>,
    /// Run this with the cluster, and report
    #[arg(last = true)]
    command: Vec<String>,
}

impl Serve {
    pub(crate) fn run(&self, out: &mut impl Write) -> io::Result<u8> {
        let player = match self.open() {
            Ok(player) => player,
            Err(error) => {
                eprintln!("{error}");
                return Ok(WRONG);
            }
        };
        // A shell allows a program a thousand open connections or fewer.
        #[cfg(unix)]
        let _ = rlimit::increase_nofile_limit(u64::MAX);
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
        let (inputs, waiting) = mpsc::channel();
        let is_test = !self.command.is_empty();
        let port = self.port.unwrap_or(if is_test { 0 } else { 9092 });
        let mut ports = Ports::new(self.listen, port, runtime.handle().clone(), inputs.clone());
        ports.follow(player.lab.world())?;
        let bootstrap = ports.bootstrap();
        let page = web::serve(runtime.handle(), self.listen, self.page, inputs.clone())?;
        // A promise is judged over the whole run.
        let keep = if is_test { Micros::MAX / 2 } else { self.keep };
        let recording = Recording::new(&player.lab, self.save.as_deref(), keep)?;
        let page = format!("http://{}", from_here(page));
        let mut live = Live::new(player.lab.world().clone(), ports, recording, inputs.clone());
        if is_test {
            live.test = Some(Test::start(&runtime, &self.command, &player.lab, &live.ports.all(), &page, inputs.clone())?);
        } else {
            writeln!(out, "bootstrap.servers={bootstrap}\npage={page}")?;
            if !page::IS_INSIDE {
                writeln!(out, "{}", page::MISSING)?;
            }
            live.greet(out)?;
        }
        if !self.listen.is_loopback() {
            eprintln!("Listening on {}: anybody who reaches it can read and change everything, because there is no login.", self.listen);
        }
        let end = inputs.clone();
        ctrlc::set_handler(move || _ = end.send(Input::End)).map_err(io::Error::other)?;
        if !is_test {
            thread::spawn(move || io::stdin().lines().map_while(Result::ok).try_for_each(|line| inputs.send(Input::Line(line))));
        }
        live.run(&waiting, out)?;
        runtime.shutdown_background();
        let Live { world, recording, test, .. } = &mut live;
        recording.end(world.when(), &test.as_ref().map(Test::title).unwrap_or_default())?;
        if let Some(test) = test {
            let name = self.file.as_deref().unwrap_or("playground");
            return test.report(world, &recording.since(None).text, name, self.junit.as_deref(), out);
        }
        live.sum_up(out)?;
        Ok(GOOD)
    }

    /// Runs the scenario that makes the cluster. It ends now, so it began earlier.
    fn open(&self) -> Result<Player, String> {
        let file = self.file.as_deref().unwrap_or_default();
        let text = if file.is_empty() { Ok(String::new()) } else { run::read(file) };
        let text = text.map_err(|error| format!("{file}: {error}"))?;
        open_for_clients(&text).map_err(|ScenarioError { line, cause }| format!("{file}:{line}: {cause}"))
    }
}

/// Runs the scenario that creates the cluster, with its start set so that it ends at the present time. Without `cluster`, it gets three brokers.
fn open_for_clients(scenario: &str) -> Result<Player, ScenarioError> {
    let first = if is_whole(scenario) { "" } else { "cluster brokers=3\n" };
    let open = |start: Micros| {
        let lines: Vec<String> = first.lines().chain(scenario.lines()).map(|line| for_clients(line, start)).collect();
        Player::open(&lines.join("\n")).map_err(|error| error.cause.at(error.line - first.lines().count()))
    };
    let length = open(0)?.elapsed();
    open(wall_clock() - length)
}

/// Reads a time as the scenario language has it.
fn span(text: &str) -> Result<Micros, String> {
    match Command::parse(&format!("wait {text}")) {
        Ok(Command::Wait { duration }) if duration > 0 => Ok(duration),
        _ => Err("expected a duration with its unit, such as 10m".to_owned()),
    }
}

/// Gives a new cluster what suits real clients, unless its line says otherwise. Nothing is on a disk, so no log may grow for ever.
fn for_clients(line: &str, start: Micros) -> String {
    let Ok(Some(Command::Cluster(mut cluster))) = Command::parse_line(line) else { return line.to_owned() };
    let defaults = [
        ("default.replication.factor", cluster.brokers.min(3)),
        ("min.insync.replicas", cluster.brokers.min(2)),
        ("group.initial.rebalance.delay.ms", 0),
        ("log.retention.bytes", 256 << 20),
        // Clients under test often write records of years ago, and Kafka takes minutes to delete these.
        ("log.retention.ms", -1),
        ("log.segment.bytes", 32 << 20),
        ("log.retention.check.interval.ms", 1_000),
        ("log.initial.task.delay.ms", 1_000),
        // Only closed segments are compacted. With Kafka's 100 MB, each group would fill them for days.
        ("offsets.topic.segment.bytes", 1 << 20),
        ("transaction.state.log.segment.bytes", 1 << 20),
    ];
    for (name, value) in defaults {
        if cluster.configs.iter().all(|(given, _)| **given != *name) {
            cluster.configs.push((name.into(), value.to_string().into()));
        }
    }
    cluster.start_ms.get_or_insert(start / MILLISECOND);
    cluster.latency.get_or_insert(LATENCY);
    Command::Cluster(cluster).to_string()
}
