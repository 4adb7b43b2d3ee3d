//! `cargo xtask record FILE…`: runs scenarios and conversations on real Kafka clusters on this machine and writes the answers into the files.
//!
//! Each scenario runs twice, and words that differ between the two runs become `*`. Every node and client is a process in its own network
//! namespace. A run has private network, mount and PID namespaces, so it can't reach the network and leaves no processes behind.
//! `target/record` holds the JVM class-data archives, and each run's data and logs.

mod client;
mod cluster;
mod conversation;
mod disk;
mod network;
mod run;
mod service;
mod terminal;

use crate::needs::{self, KAFKA_VERSION};
use kafka_conversation::{Conversation, random};
use kafka_lab::language::command::{self, Profile};
use kafka_lab::scenario::error::ScenarioError;
use kafka_lab::scenario::script::{Script, ScriptStep};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The last Kafka version that supports ZooKeeper, for `3.9-zk` and `3.9-kraft`. The clients still use the jars of `needs::KAFKA_VERSION`.
pub(crate) const VERSION_3_9: &str = "3.9.1";

/// Connects Kafka's logging to log4j, as in its distribution.
const LOG_BINDING: &str = "org.apache.logging.log4j:log4j-slf4j-impl:2.25.5";

/// A scenario that makes nodes load most of their classes. Running it creates the JVM class-data archives, which halve the nodes' startup
/// time.
const WARM_UP: &str = "\
cluster brokers=1
topic t replicas=1
producer p
produce p t value=a
wait 3s
describe log t-0
stop 1
wait 1s
";

/// The folders that the recorder uses.
pub(crate) struct Paths {
    pub(crate) scratch: PathBuf,
    pub(crate) sources: PathBuf,
    /// Whether nodes write JVM class-data archives when they exit.
    pub(crate) archiving: bool,
}

impl Paths {
    fn new() -> Paths {
        let root = crate::build::root();
        let archiving = std::env::var_os("RECORD_ARCHIVES").is_some();
        Paths { scratch: root.join("target/record"), sources: root.join("tests/kafka/recorder"), archiving }
    }

    pub(crate) fn classes_dir(&self) -> PathBuf {
        self.scratch.join("classes")
    }

    pub(crate) fn spring_dir(&self) -> PathBuf {
        self.scratch.join("spring")
    }

    pub(crate) fn log_binding(&self) -> PathBuf {
        self.scratch.join("log4j-slf4j-impl.jar")
    }

    pub(crate) fn archives_dir(&self) -> PathBuf {
        self.scratch.join(if self.archiving { "archives.new" } else { "archives" })
    }
}

/// Records the scenarios, and writes the answers into their files.
pub(crate) fn run(files: &[String]) -> Result<(), String> {
    match files {
        [inside, scenario, out] if inside == "--inside" => return inside_namespaces(Path::new(scenario), Path::new(out)),
        [inside, first, last, out] if inside == "--inside" => {
            return conversation::record_random(number(first)?..number(last)?, &Paths::new(), Path::new(out));
        }
        [] => return Err("found no file after record, expected the scenarios to record".to_string()),
        _ => check_needs()?,
    }
    let paths = Paths::new();
    if files[0] == "--random" {
        return compare_random_requests(&paths, &files[1..]);
    }
    for file in files {
        let file = Path::new(file);
        let text = read_text(file)?;
        if Conversation::is_conversation(&text) {
            prepare(&paths, text.contains("-zk"))?;
            println!("recording {}", file.display());
            fs::write(file, record_once(&paths, file, 1)?).map_err(|e| format!("{}: {e}", file.display()))?;
            continue;
        }
        let is_old = |step: &ScriptStep| matches!(&step.command, command::Command::Cluster(cluster) if cluster.profile != Profile::Kafka44);
        prepare(&paths, read(file)?.steps.iter().any(is_old))?;
        println!("recording {}", file.display());
        let (first, second) = std::thread::scope(|scope| {
            let first = scope.spawn(|| record_once(&paths, file, 1));
            let second = record_once(&paths, file, 2);
            (first.join().unwrap_or_else(|_| Err("the first run panicked".to_string())), second)
        });
        let (first, second) = (first?, second?);
        let merged =
            merge(&first, &second).map_err(|why| format!("{}: the two runs differ too much to be merged\n{why}", file.display()))?;
        let stars = first.lines().zip(merged.lines()).filter(|(a, b)| a != b).count();
        fs::write(file, merged).map_err(|e| format!("{}: {e}", file.display()))?;
        println!("recorded {}; its two runs differ in {stars} lines", file.display());
    }
    Ok(())
}

/// Records random requests on a real cluster, replays them against the server, and prints the differences by kind.
fn compare_random_requests(paths: &Paths, arguments: &[String]) -> Result<(), String> {
    let (requests, seed) = match arguments {
        [requests] => (number(requests)?, std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs() % 1_000_000 * 1_000),
        [requests, seed] => (number(requests)?, number(seed)?),
        _ => return Err("expected a number of requests after --random, and optionally a seed".to_string()),
    };
    prepare(paths, false)?;
    let folder = paths.scratch.join(format!("random-{seed}"));
    let seeds = [seed, seed + requests.div_ceil(random::REQUESTS as u64)].map(|seed| seed.to_string());
    println!("recording {requests} random requests in {}", folder.display());
    run_checked(namespaced_command()?.args(seeds).arg(&folder).stderr(log_file(&folder)?))?;
    let mut replay = crate::build::cargo();
    run_checked(replay.args(["test", "--test", "conversations", "every_response", "--", "--nocapture"]).env("CONVERSATION_DIR", &folder))
}

fn number(word: &str) -> Result<u64, String> {
    word.parse().map_err(|_| format!("found {word:?}, expected a number"))
}

fn read_text(file: &Path) -> Result<String, String> {
    fs::read_to_string(file).map_err(|e| format!("{}: {e}", file.display()))
}

fn log_file(beside: &Path) -> Result<fs::File, String> {
    let log = beside.with_extension("log");
    fs::File::create(&log).map_err(|e| format!("{}: {e}", log.display()))
}

fn read(scenario: &Path) -> Result<Script, String> {
    Script::parse(&read_text(scenario)?).map_err(|ScenarioError { line, cause: why }| format!("{}:{line}: {why}", scenario.display()))
}

/// Fails with a list of all prerequisites that are missing on this machine.
fn check_needs() -> Result<(), String> {
    let mut missing = Vec::new();
    if !cfg!(target_os = "linux") {
        missing.push("Linux (network namespaces)".to_string());
    }
    if network::run_for_output("id", &["-u"]).is_ok_and(|id| id.trim() != "0") {
        missing.push("root (to make network namespaces)".to_string());
    }
    let programs = [
        ("ip", "iproute2"),
        ("ss", "iproute2"),
        ("tc", "iproute2"),
        ("iptables", "iptables"),
        ("unshare", "util-linux"),
        ("mvn", "maven"),
        ("kcat", "kcat"),
        ("javac", "a JDK of 17 or later"),
    ];
    missing.extend(needs::missing_programs(&programs));
    if let Ok(found) = network::run_for_output("javac", &["-version"]) {
        let major = found.trim().trim_start_matches("javac ").split(['.', '-']).next().and_then(|n| n.parse::<u32>().ok());
        if major.is_none_or(|major| major < 17) {
            missing.push(format!("a JDK of 17 or later (found {})", found.trim()));
        }
    }
    if missing.is_empty() { Ok(()) } else { Err(format!("missing prerequisites for recording: {}", missing.join(", "))) }
}

/// Downloads Kafka, compiles the client and creates the class-data archives. Skips each step whose output already exists.
fn prepare(paths: &Paths, needs_3_9: bool) -> Result<(), String> {
    for version in [KAFKA_VERSION, VERSION_3_9].into_iter().take(if needs_3_9 { 2 } else { 1 }) {
        needs::ensure_kafka(version)?;
    }
    if !paths.log_binding().exists() {
        let mut mvn = Command::new("mvn");
        mvn.args(["-q", "dependency:copy", "-Dmdep.stripVersion", &format!("-Dartifact={LOG_BINDING}")]);
        run_checked(mvn.arg(format!("-DoutputDirectory={}", paths.scratch.display())))?;
    }
    if !paths.spring_dir().exists() {
        let mut mvn = Command::new("mvn");
        mvn.args(["-q", "dependency:copy-dependencies", "-f"]).arg(paths.sources.join("spring.xml"));
        run_checked(mvn.arg(format!("-DoutputDirectory={}", paths.spring_dir().display())))?;
    }
    for name in ["Client", "Listener"] {
        let (source, class) = (paths.sources.join(format!("{name}.java")), paths.classes_dir().join(format!("{name}.class")));
        let written = |file: &Path| file.metadata().and_then(|m| m.modified()).ok();
        if written(&class) < written(&source) {
            let jars = format!("{}/*:{}/*", needs::kafka_folder(KAFKA_VERSION).display(), paths.spring_dir().display());
            fs::create_dir_all(paths.classes_dir()).map_err(|e| format!("{}: {e}", paths.classes_dir().display()))?;
            run_checked(
                Command::new("javac").args(["-nowarn", "-XDsuppressNotes", "-cp", &jars, "-d"]).arg(paths.classes_dir()).arg(&source),
            )?;
        }
    }
    if !paths.archives_dir().exists() {
        eprintln!("creating class-data archives so that nodes start faster");
        let new = paths.scratch.join("archives.new");
        fs::create_dir_all(&new).map_err(|e| format!("{}: {e}", new.display()))?;
        let scenario = paths.scratch.join("warm-up.txt");
        fs::write(&scenario, WARM_UP).map_err(|e| format!("{}: {e}", scenario.display()))?;
        run_checked(namespaced_command()?.arg(&scenario).arg(paths.scratch.join("warm-up.out")).env("RECORD_ARCHIVES", "1"))?;
        fs::rename(&new, paths.archives_dir()).map_err(|e| format!("{}: {e}", new.display()))?;
    }
    Ok(())
}

fn run_checked(command: &mut Command) -> Result<(), String> {
    let status = command.status().map_err(|e| format!("{:?}: {e}", command.get_program()))?;
    if status.success() { Ok(()) } else { Err(format!("{:?} failed: {status}", command.get_program())) }
}

/// Builds a command that reruns this program as PID 1 in private namespaces. When PID 1 exits, all its child processes exit too.
fn namespaced_command() -> Result<Command, String> {
    fs::create_dir_all("/run/netns").map_err(|e| format!("/run/netns: {e}"))?;
    let this = std::env::current_exe().map_err(|e| format!("finding this program: {e}"))?;
    let mut command = Command::new("unshare");
    command.args(["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c"]);
    command.args(["mount -t tmpfs tmpfs /run/netns && ip link set lo up && exec \"$@\"", "sh"]);
    command.arg(this).args(["record", "--inside"]);
    Ok(command)
}

/// Runs a scenario once, and logs its commands, answers and times.
fn record_once(paths: &Paths, file: &Path, turn: usize) -> Result<String, String> {
    let out = paths.scratch.join(format!("{}.{turn}.txt", file.file_stem().unwrap_or_default().to_string_lossy()));
    let finished = run_checked(namespaced_command()?.arg(file).arg(&out).stderr(log_file(&out)?));
    finished.map_err(|why| format!("{why}; see {}", out.with_extension("log").display()))?;
    read_text(&out)
}

fn inside_namespaces(scenario: &Path, out: &Path) -> Result<(), String> {
    let (text, paths, folder) = (read_text(scenario)?, Paths::new(), out.with_extension(""));
    let answered = if Conversation::is_conversation(&text) {
        conversation::record(&text, &paths, &folder)?
    } else {
        run::record_answers(&read(scenario)?, &paths, &folder)?
    };
    fs::write(out, answered).map_err(|e| format!("{}: {e}", out.display()))
}

/// The characters after which a word of a recording ends.
const WORD_ENDS: [char; 6] = [' ', '=', ',', '\t', ':', '"'];

/// Merges two recordings: words that differ become `*`, and two times their mean. Lines with different numbers of words are an error.
fn merge(a: &str, b: &str) -> Result<String, String> {
    let (mut x, mut y, mut merged) = (a.lines(), b.lines(), String::new());
    loop {
        match (x.next(), y.next()) {
            (None, None) => return Ok(merged),
            (Some(a), Some(b)) if a.starts_with('~') && b.starts_with('~') => {
                let [x, y] = [a, b].map(|time| time.trim_matches(['~', 's']).parse::<f64>().unwrap_or(0.0));
                merged += &format!("~{:.1}s\n", x.midpoint(y));
            }
            (Some(a), Some(b)) => {
                let (p, q): (Vec<&str>, Vec<&str>) = (a.split_inclusive(WORD_ENDS).collect(), b.split_inclusive(WORD_ENDS).collect());
                if p.len() != q.len() {
                    return Err(format!("first   {a}\nsecond  {b}"));
                }
                for (p, q) in p.into_iter().zip(q) {
                    let end = p.strip_prefix(p.trim_end_matches(WORD_ENDS)).unwrap_or_default();
                    merged += &if p == q { p.to_string() } else { format!("*{end}") };
                }
                merged.push('\n');
            }
            (a, b) => return Err(format!("first   {}\nsecond  {}", a.unwrap_or("(ends)"), b.unwrap_or("(ends)"))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::merge;

    /// Why: a recording must keep the words that are the same in every run, and accept any value for the other words.
    #[test]
    fn differing_words_become_wildcards() {
        let a = "produce p1 t count=2\n----\nt-0@1 t-0@2\n1 start=0 end=7 epochs=0:0 |\n";
        let b = "produce p1 t count=2\n----\nt-0@1 TIMED_OUT\n1 start=0 end=8 epochs=0:0 |\n";
        assert_eq!(merge(a, b).as_deref(), Ok("produce p1 t count=2\n----\nt-0@1 *\n1 start=0 end=* epochs=0:0 |\n"));
        assert!(merge("a\n", "a b\n").is_err());
        assert!(merge("a\n", "a\nb\n").is_err());
    }
}
