//! `cargo xtask clients`: tests stock Kafka clients against the simulated cluster, or against any other cluster.
//!
//! Each client has a test program in `tests/clients` that produces, consumes and calls admin APIs, and prints one line per step. The
//! clients' dependencies are installed in `target/clients`.

mod failures;
mod franz_tests;
mod languages;
mod page;
mod server;
mod speed;

use crate::{Arguments, build};
use languages::Language::{self, Go, Java, Node, Python};
use server::{ClusterKind, ClusterProcess, stdout_lines};
use std::collections::BTreeMap;
use std::fs::File;
use std::panic::resume_unwind;
use std::process::Stdio;
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};

/// Each client's name on the command line, its language, and its test program.
const CLIENTS: [(&str, Language, &str); 9] = [
    ("kafka-tools", Java, "KafkaTools"),
    ("librdkafka", Python, "librdkafka.py"),
    ("platformatic", Node, "platformatic.js"),
    ("kafka-python", Python, "kafka_python.py"),
    ("aiokafka", Python, "aio_kafka.py"),
    ("kafkajs", Node, "kafkajs.js"),
    ("franz-go", Go, "franz-go"),
    ("sarama", Go, "sarama"),
    ("kafka-go", Go, "kafka-go"),
];

/// Each step's name in the test programs, and its column title in the result table.
const STEPS: [(&str, &str); 10] = [
    ("idempotent", "idempotent"),
    ("compressed", "compressed"),
    ("transactions", "transactions"),
    ("classic_group", "classic group"),
    ("consumer_group", "KIP-848 group"),
    ("share_group", "share group"),
    ("topics", "topics"),
    ("configs", "configs"),
    ("groups", "groups"),
    ("offsets", "offsets"),
];

/// A test program that prints nothing for this long is considered hung.
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(60);

/// The result of one client's test program: the client's name and version, and which steps passed.
struct ClientTestResult {
    client: String,
    passed: BTreeMap<String, bool>,
}

impl ClientTestResult {
    fn row(&self) -> String {
        let cells = STEPS.map(|(step, _)| match self.passed.get(step) {
            Some(true) => "✓",
            Some(false) => "✗",
            None => "–",
        });
        format!("| {} | {} |\n", self.client, cells.join(" | "))
    }
}

/// Tests the named clients, or all clients, and prints a table of the results.
pub fn run(given: &[String]) -> Result<(), String> {
    let (names, options): (Vec<_>, Vec<_>) = given.iter().cloned().partition(|word| CLIENTS.iter().any(|(name, ..)| name == word));
    let given = Arguments::read(&options, &["--kafka", "--failures", "--page", "--speed", "--franz-tests"], &["--bootstrap"])?;
    let cluster = if given.has("--kafka") { ClusterKind::Kafka } else { ClusterKind::Playground };
    if given.has("--failures") {
        return failures::check_exactly_once(100_000).and_then(|()| failures::check_acks_one_data_loss());
    } else if given.has("--page") {
        return page::run();
    } else if given.has("--speed") {
        return speed::run();
    } else if given.has("--franz-tests") {
        return franz_tests::run(cluster);
    }
    let clients: Vec<_> = CLIENTS.into_iter().filter(|(name, ..)| names.is_empty() || names.iter().any(|asked| asked == name)).collect();
    let mut languages: Vec<_> = clients.iter().map(|(_, language, _)| *language).collect();
    languages.dedup();
    Language::check_prerequisites(&languages)?;

    // Installing is mostly waiting, so start it for all languages in parallel. Each client waits only for its own language.
    for language in languages {
        thread::spawn(move || language.install());
    }
    let server = match given.value("--bootstrap") {
        Some(_) => None,
        None => Some(ClusterProcess::start(cluster)?),
    };
    let bootstrap = given.value("--bootstrap").or(server.as_ref().map(|server| server.bootstrap.as_str())).unwrap_or_default();
    let waiting = Mutex::new(clients.iter().enumerate());
    let next = || waiting.lock().ok().and_then(|mut waiting| waiting.next());
    let work = || std::iter::from_fn(next).map(|(i, client)| (i, run_client(client, bootstrap))).collect::<Vec<_>>();
    let outcomes: BTreeMap<usize, _> = thread::scope(|scope| {
        let other = scope.spawn(work);
        work().into_iter().chain(other.join().unwrap_or_else(|panic| resume_unwind(panic))).collect()
    });
    let mut table = format!("| client | {} |\n|---|{}\n", STEPS.map(|(_, title)| title).join(" | "), "---|".repeat(STEPS.len()));
    let mut failed = Vec::new();
    for ((name, ..), outcome) in clients.iter().zip(outcomes.into_values()) {
        match outcome {
            Ok(outcome) => {
                table += &outcome.row();
                failed.extend(outcome.passed.values().any(|passed| !passed).then(|| (*name).to_string()));
            }
            Err(why) => failed.push(format!("{name}: {why}")),
        }
    }
    println!("\n{table}");
    drop(server);
    if !failed.is_empty() {
        return Err(format!("some clients failed: {}", failed.join(", ")));
    }
    let path = build::root().join("docs/reference/clients.md");
    let reference = std::fs::read_to_string(&path).map_err(|e| format!("{}: {e}", path.display()))?;
    if names.is_empty() && !reference.contains(&table) { Err(format!("{} has a different table", path.display())) } else { Ok(()) }
}

/// Runs one client's test program, and prints the result of each step when it finishes.
fn run_client((name, language, program): &(&str, Language, &str), bootstrap: &str) -> Result<ClientTestResult, String> {
    language.install()?;
    let log = languages::install_dir().join(format!("{name}.log"));
    let errors = File::create(&log).map_err(|e| format!("{}: {e}", log.display()))?;
    let mut process = language.command(program).arg(bootstrap).stdout(Stdio::piped()).stderr(errors).spawn().map_err(|e| e.to_string())?;
    let said = stdout_lines(&mut process);
    let mut outcome = ClientTestResult { client: (*name).to_string(), passed: BTreeMap::new() };
    let mut start = Instant::now();
    while let Ok(line) = said.recv_timeout(OUTPUT_TIMEOUT) {
        let (what, rest) = line.split_once(' ').unwrap_or((&line, ""));
        let (step, detail) = rest.split_once(' ').unwrap_or((rest, ""));
        match what {
            "client" => outcome.client = rest.to_string(),
            "ok" | "failed" => {
                println!("{name:>12}  {what:<6} {step:<14} {:>4.1} s  {detail}", start.elapsed().as_secs_f32());
                outcome.passed.insert(step.to_string(), what == "ok");
            }
            _ => println!("{name:>12}  {line}"),
        }
        start = Instant::now();
    }
    if start.elapsed() >= OUTPUT_TIMEOUT {
        _ = process.kill();
    }
    let status = process.wait().map_err(|e| e.to_string())?;
    match status.success() || outcome.passed.values().any(|passed| !passed) {
        true => Ok(outcome),
        false => Err(format!("failed with {status} after {} steps; see {}", outcome.passed.len(), log.display())),
    }
}
