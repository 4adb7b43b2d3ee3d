//! `cargo xtask examples`: lets `kafka-playground explore` find the bug of each application in `examples`, and prints a table.

use super::languages::{Language, fetch_jars, install_dir, install_if_changed};
use crate::{Arguments, build};
use serde_json::Value;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

const JOBS: &str = "6";
const LIBRDKAFKA: Client = Client::Python("2.16.2");
const JAVA: Client = Client::Java("4.4.0");

/// A client library. Python and Java have its version, and Go has the module file that selects one.
#[derive(Clone, Copy)]
enum Client {
    Python(&'static str),
    Java(&'static str),
    Go(&'static str),
}

struct Example {
    name: &'static str,
    /// The mistake that `explore` must name. It names up to two, and their order depends on the fault that happens to strike first.
    mistake: &'static str,
    /// The client library of the buggy form, and that of the mended form.
    clients: [Client; 2],
    options: &'static [&'static str],
}

const fn python(name: &'static str, mistake: &'static str) -> Example {
    Example { name, mistake, clients: [LIBRDKAFKA; 2], options: &[] }
}

/// Without arguments, only the first example runs.
const EXAMPLES: &[Example] = &[
    python("commit_first", "early-commit"),
    python("outbox", "ignored-send-result"),
    python("acks_one", "weak-acks"),
    python("double_charge", "repeated-work"),
    python("ignore_delivery", "ignored-send-result"),
    python("latest_offsets", "offset-reset"),
    python("resend", "resend"),
    python("txn_no_rewind", "no-rewind"),
    Example { name: "CommitCrash", mistake: "refused-commit", clients: [JAVA; 2], options: &[] },
    python("parallel_workers", "early-commit"),
    Example { options: &["--with", "poison-record"], ..python("poison_record", "poison-record") },
    python("no_flush", "no-flush"),
    python("fenced_producer", "failed-producer"),
    python("off_by_one", "off-by-one"),
    python("reordering", "reordering"),
    python("share_redelivery", "repeated-work"),
    // These applications are correct, and their client libraries are not.
    Example { name: "AbortedOrders", mistake: "late-transaction-request", clients: [Client::Java("3.8.0"), JAVA], options: &[] },
    Example { clients: [Client::Python("2.2.0"), LIBRDKAFKA], ..python("live_consumer", "stuck-client") },
    Example { name: "sarama", mistake: "failed-producer", clients: [Client::Go("go.mod"), Client::Go("fixed.mod")], options: &[] },
];

/// Explores the buggy form of each selected example until its first finding, and the mended form with all single faults.
pub fn run(given: &[String]) -> Result<(), String> {
    let (names, options): (Vec<_>, Vec<_>) = given.iter().cloned().partition(|word| EXAMPLES.iter().any(|example| example.name == word));
    let given = Arguments::read(&options, &["--all"], &["--passes"])?;
    let passes: usize = given.value("--passes").unwrap_or("1").parse().map_err(|_| "expected a number after --passes")?;
    let is_selected = |(at, example): &(usize, &Example)| match names.is_empty() {
        true => given.has("--all") || *at == 0,
        false => names.iter().any(|name| name == example.name),
    };
    let program = build::build_binary(build::TEST_PROFILE)?;
    let (mut rows, mut failed, mut times) = (Vec::new(), Vec::new(), Vec::new());
    for (_, example) in EXAMPLES.iter().enumerate().filter(is_selected) {
        let buggy = example.explore(&program, "buggy", 0)?;
        let mended = (0..passes).map(|pass| example.explore(&program, "mended", pass)).collect::<Result<Vec<_>, _>>()?;
        let count = |result: &str| mended.iter().flat_map(|of| list(&of["runs"])).filter(|run| run["result"] == result).count();
        let (finding, alarms) = (&buggy["findings"][0], mended.iter().map(|of| list(&of["findings"]).len()).sum::<usize>());
        let seconds = finding["seconds"].as_f64().unwrap_or(f64::INFINITY);
        let text = |field: &str| finding[field].as_str().unwrap_or("nothing");
        let found = format!("{} | {} | {seconds:.0} s | {} of 5", text("fault"), text("cause"), finding["harmful_runs"]);
        rows.push(format!("| {} | {found} | {alarms} | {} | {} |", example.name, count("passed"), count("unclear")));
        println!("{}", rows[rows.len() - 1]);
        times.push(seconds);
        if !list(&finding["mistakes"]).iter().any(|of| of["name"] == example.mistake) || alarms > 0 || (passes > 0 && count("passed") == 0)
        {
            failed.push(example.name);
        }
    }
    times.sort_by(f64::total_cmp);
    println!("\n| Application | Fault | Looks like | Time | Repeated | Mended: findings | passed | unclear |\n{}|", "|---".repeat(8));
    println!("{}\n\nThe median time to a finding is {:.0} s.", rows.join("\n"), times[times.len() / 2]);
    if failed.is_empty() { Ok(()) } else { Err(format!("unexpected results for {}; see {}", failed.join(", "), results_dir().display())) }
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn results_dir() -> PathBuf {
    install_dir().join("examples")
}

impl Example {
    /// Runs `explore` on one form of the example, and returns its JSON.
    fn explore(&self, program: &Path, form: &str, pass: usize) -> Result<Value, String> {
        let is_buggy = form == "buggy";
        let test = self.clients[usize::from(!is_buggy)].prepare(self.name)?;
        let folder = results_dir().join(format!("{}-{form}-{pass}", self.name));
        let in_folder = |e| format!("{}: {e}", folder.display());
        _ = fs::remove_dir_all(&folder);
        let log = fs::create_dir_all(&folder).and_then(|()| File::create(folder.join("log.txt"))).map_err(in_folder)?;
        let mut explore = Command::new(program);
        explore.args(["explore", "--client", "app", "--jobs", JOBS, "--faults", "1", "--json", "results.json"]).args(self.options);
        explore.args(is_buggy.then_some("--fail-fast")).arg("--").arg(test.get_program()).args(test.get_args()).arg(form);
        explore.envs(test.get_envs().filter_map(|(name, value)| Some((name, value?)))).current_dir(&folder);
        explore.stdout(log.try_clone().map_err(in_folder)?).stderr(log).status().map_err(in_folder)?;
        serde_json::from_slice(&fs::read(folder.join("results.json")).map_err(in_folder)?).map_err(|e| e.to_string())
    }
}

impl Client {
    /// Installs the library, compiles the example, and returns the command that runs it.
    fn prepare(self, name: &str) -> Result<Command, String> {
        let (Client::Python(version) | Client::Java(version) | Client::Go(version)) = self;
        let (sources, folder) = (build::root().join("examples"), results_dir().join("libraries").join(version));
        fs::create_dir_all(&folder).map_err(|e| format!("{}: {e}", folder.display()))?;
        let mut command;
        match self {
            Client::Python(_) => {
                Language::check_prerequisites(&[Language::Python])?;
                let mut pip = Command::new("python3");
                pip.args(["-m", "pip", "install", "--quiet", &format!("confluent-kafka=={version}"), "--target"]).arg(&folder);
                install_if_changed(&[], &folder.join("installed"), || build::run_command("installing confluent-kafka", &mut pip))?;
                command = Command::new("python3");
                command.env("PYTHONPATH", &folder).env("PYTHONPYCACHEPREFIX", folder.join("cache"));
                command.arg(sources.join(format!("python/{name}.py")));
            }
            Client::Java(_) => {
                let (artifact, source) = (format!("org.apache.kafka:kafka-clients:{version}"), sources.join(format!("java/{name}.java")));
                Language::check_prerequisites(&[Language::Java("")])?;
                let pom = Language::Java("").source_dir().join("pom.xml");
                install_if_changed(&[], &folder.join("installed"), || fetch_jars(&artifact, &pom, &folder))?;
                let class_path = format!("{0}:{0}/*", folder.display());
                let mut javac = Command::new("javac");
                javac.args(["-nowarn", "-cp", &class_path, "-d"]).arg(&folder).arg(&source);
                install_if_changed(&[source], &folder.join(name), || build::run_command(&format!("compiling {name}"), &mut javac))?;
                command = Command::new("java");
                command.args(["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error"]);
                command.args(["-cp", &class_path, name]);
            }
            Client::Go(_) => {
                Language::check_prerequisites(&[Language::Go])?;
                let mut go = Command::new("go");
                go.arg("build").arg("-C").arg(sources.join("go")).args(["-modfile", version, "-o"]).arg(folder.join(name));
                build::run_command(&format!("compiling {name}"), &mut go)?;
                command = Command::new(folder.join(name));
            }
        }
        Ok(command)
    }
}
