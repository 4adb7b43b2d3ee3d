//! Tests `kafka-playground search`: its exit codes, its time limit, and that merged shards give the same result as one machine.

use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::Command;

const SCENARIO: &str = "\
cluster brokers=2 broker.session.timeout.ms=3000 broker.heartbeat.interval.ms=500
topic t replicas=1,2
producer p acks=1 linger.ms=0
produce p t value=x
wait 2s
";

fn folder(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).expect("a folder");
    std::fs::write(folder.join("scenario.txt"), SCENARIO).expect("a scenario");
    folder
}

/// Runs a command in `folder` with `kafka-playground` on the PATH. Returns the exit code and standard output.
fn run(folder: &Path, command: &mut Command) -> (Option<i32>, String) {
    let program = Path::new(env!("CARGO_BIN_EXE_kafka-playground")).parent().expect("a folder").to_path_buf();
    let known = std::env::var_os("PATH").unwrap_or_default();
    let path = std::env::join_paths([program].into_iter().chain(std::env::split_paths(&known))).expect("a path");
    let output = command.current_dir(folder).env("PATH", path).env("SCENARIO", "scenario.txt").output().expect("a process");
    (output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned())
}

fn playground(folder: &Path, arguments: &[&str]) -> (Option<i32>, String) {
    run(folder, Command::new(env!("CARGO_BIN_EXE_kafka-playground")).arg("search").args(arguments))
}

/// The faults of the run that a report has found, with their times.
fn found_steps(report: &str) -> Value {
    serde_json::from_str::<Value>(report).expect("a report")["found"]["steps"].clone()
}

#[test]
fn merged_shards_equal_a_full_search() {
    // Why: a Slurm array or a Kubernetes Job must give the same result as a longer search on one machine.
    const SHARES: u32 = 3;
    let folder = folder("shares");
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("deploy/slurm.sh");
    for task in 1..=SHARES {
        let mut command = Command::new("sh");
        command.arg(&script).env("SLURM_ARRAY_TASK_ID", task.to_string()).env("SLURM_ARRAY_TASK_COUNT", SHARES.to_string());
        assert_eq!(run(&folder, &mut command).0, Some(0));
    }
    let files: Vec<String> = (1..=SHARES).map(|task| format!("search-{task}.json")).collect();
    let files: Vec<&str> = files.iter().map(String::as_str).collect();
    let (code, merged) = playground(&folder, &[&["merge", "--json"], &files[..]].concat());
    assert_eq!(code, Some(1), "a record is lost");
    let (_, alone) = playground(&folder, &["scenario.txt", "--json"]);
    assert!(found_steps(&alone).is_array() && found_steps(&merged) == found_steps(&alone), "{merged}\n{alone}");
    // The report points out a missing shard.
    let (_, text) = playground(&folder, &[&["merge"], &files[1..]].concat());
    assert!(text.contains("only the shards 2/3, 3/3"), "{text}");
}

#[test]
fn only_a_complete_search_with_records_at_risk_exits_with_0() {
    // Why: a pipeline takes exit code 0 for an all-clear.
    let folder = folder("exit-codes");
    let safe = "cluster brokers=3\ntopic orders replicas=1,2,3 min.insync.replicas=2\nproducer p1\nwait 8s\n";
    std::fs::write(folder.join("safe.txt"), safe).expect("a scenario");
    let check = |arguments: &str, code: i32, start: &str| {
        let (found, text) = playground(&folder, &Vec::from_iter(arguments.split(' ')));
        assert!(found == Some(code) && text.starts_with(start), "{arguments}: {found:?} {text}");
    };
    check("safe.txt --kinds kill --lasts 1s", 0, "No loss in ");
    check("safe.txt --kinds kill --lasts 1s --promise effect-once", 1, "Not tested: nothing that the promise is about");
    check("safe.txt --faults 4 --time-limit 200ms", 1, "Not tested: the search was stopped");
    check("safe.txt --kinds kill --lasts 1s --shard 1/2", 1, "Not tested: these results cover only a part");
    check("odds safe.txt --runs 2", 1, "Not tested: no record was acknowledged");
    check("safe.txt --without broker-9", 2, "");
    for (lines, reason) in [
        ("topic t replication=5", "Not tested: Kafka refused"),
        ("stop 3", "Not tested: a rolling restart waits"),
        ("cut 1 2", "Not tested: a rolling restart waits"),
        ("after 1s reassign orders-0 2,3,4", "Not tested: Kafka refused"),
    ] {
        std::fs::write(folder.join("odds.txt"), format!("{safe}rate p1 orders 1/s\n{lines}\n")).expect("a scenario");
        check("odds odds.txt --runs 2", 1, reason);
    }
    std::fs::write(folder.join("own.txt"), format!("{safe}promise online-within 1s\n")).expect("a scenario");
    check("own.txt --faults 1 --kinds kill --lasts 15s", 1, "`promise online-within 1s` is broken");
}

#[test]
fn every_broken_promise_is_explained() {
    // Why: only a loss came with its events. For the other promises, the user had to replay the run to learn what had happened.
    let arguments = ["scenario.txt", "--faults", "1", "--kinds", "kill", "--lasts", "15s", "--promise", "online-within 2s"];
    let (code, said) = playground(&folder("explained"), &arguments);
    assert!(code == Some(1) && said.contains("could not reach a leader of t-0") && said.contains("You kill 1"), "{said}");
}

#[test]
fn what_was_tried_is_printed_on_request() {
    // Why: the answer must fit on a screen, and a reviewer must still be able to see what it rests on.
    let folder = folder("details");
    std::fs::write(folder.join("scenario.txt"), SCENARIO.replace("acks=1", "acks=all")).expect("a scenario");
    let arguments = ["scenario.txt", "--kinds", "pause", "--lasts", "1s", "--details"];
    let (short, long) = (playground(&folder, &arguments[..5]).1, playground(&folder, &arguments).1);
    assert!(short.contains("Unsafe: With min.insync.replicas=1") && !short.contains("Not tried"), "{short}");
    assert!(long.contains("Faults: pause 1, pause 2") && long.contains("Not tried:") && long.contains("lost disk"), "{long}");
}

#[test]
#[cfg(unix)]
fn an_interrupted_search_prints_its_results_so_far() {
    // Why: Ctrl-C discarded the work of a long search.
    use std::io::{BufRead, BufReader};
    use std::process::Stdio;
    let folder = folder("interrupted");
    let safe = "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p\nrate p t 100/s\n";
    std::fs::write(folder.join("safe.txt"), safe).expect("a scenario");
    let mut command = Command::new(env!("CARGO_BIN_EXE_kafka-playground"));
    command.args(["search", "safe.txt", "--faults", "4"]).current_dir(&folder).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut search = command.spawn().expect("a process");
    let mut progress = BufReader::new(search.stderr.take().expect("a pipe"));
    progress.read_line(&mut String::new()).expect("a progress line");
    Command::new("sh").args(["-c", &format!("kill -INT {}", search.id())]).status().expect("a shell");
    let output = search.wait_with_output().expect("the search ends");
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.code() == Some(1) && said.contains("Not tested: the search was stopped"), "{said}");
}
