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

/// Extracts the parts of a report that do not depend on sharding: the case counts of each level, whether a record was lost, and the faults
/// that lost it.
fn shard_independent_summary(report: &str) -> Vec<String> {
    let report: Value = serde_json::from_str(report).expect("a report");
    let levels = report["levels"].as_array().expect("levels").iter().map(|level| {
        let tally = &level["tally"];
        let tried = tally["run"].as_u64().expect("a count") + tally["same"].as_u64().expect("a count");
        format!("{} faults: {tried} of {}, any lost: {}", level["faults"], level["cases"], tally["broken"] != 0)
    });
    levels.chain([report["found"]["kinds"].to_string()]).collect()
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
    assert_eq!(shard_independent_summary(&merged), shard_independent_summary(&alone));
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
    check("safe.txt --faults 1 --kinds kill", 0, "No loss found, but power loss and lost disks");
    check("safe.txt --promise read-once", 1, "Not tested: no consumer reads the records.");
    check("safe.txt --faults 4 --time-limit 200ms", 1, "Not tested: the search was stopped");
    check("safe.txt --faults 1 --kinds kill --shard 1/2", 1, "Not tested: these results cover only a part");
    check("odds safe.txt --runs 2", 1, "Not tested: no producer keeps sending");
    std::fs::write(folder.join("odds.txt"), format!("{safe}send p1 orders count=10\n")).expect("a scenario");
    check("odds odds.txt --runs 2", 1, "Not tested: no producer keeps sending");
    check("safe.txt --without broker-9", 2, "");
    std::fs::write(folder.join("odds.txt"), format!("{safe}rate p1 orders 50/s\nafter 100ms rate p1 off\n")).expect("a scenario");
    check("odds odds.txt --runs 2", 1, "Not tested: no producer keeps sending");
    for (lines, reason) in [
        ("topic t replication=5", "Not tested: Kafka refused"),
        ("producer q\nisolate q\nrate q orders 1/s", "Not tested: even without a fault, no record of q"),
        ("stop 3", "Not tested: a rolling restart waits"),
        ("cut 1 2", "Not tested: a rolling restart waits"),
        ("after 1s reassign orders-0 2,3,4", "Not tested: Kafka refused"),
    ] {
        std::fs::write(folder.join("odds.txt"), format!("{safe}rate p1 orders 1/s\n{lines}\n")).expect("a scenario");
        check("odds odds.txt --runs 2", 1, reason);
    }
    std::fs::write(folder.join("odds.txt"), format!("{safe}rate p1 orders 1/s\nproducer idle acks=1\n")).expect("a scenario");
    assert!(playground(&folder, &["odds", "odds.txt", "--runs", "2"]).1.contains("Not tried: writes of idle"));
    let with_trigger = "producer rare\non LeaderElected orders rate rare off";
    std::fs::write(folder.join("odds.txt"), format!("{safe}rate p1 orders 1/s\n{with_trigger}\n")).expect("a scenario");
    assert!(playground(&folder, &["odds", "odds.txt", "--runs", "2"]).1.contains("Not tried in a sample run: writes of rare"));
    std::fs::write(folder.join("odds.txt"), format!("{safe}rate p1 orders 1/s\npromise write-within 1s\n")).expect("a scenario");
    assert!(playground(&folder, &["odds", "odds.txt", "--runs", "2"]).1.contains("Not tried: `promise write-within 1s`"));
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
fn the_result_names_the_partitions_that_the_default_traffic_leaves_out() {
    // Why: the threads began with the traffic filled in, so a slow consumer's partition was dropped without a word.
    let folder = folder("left-out");
    let consumers = String::from_iter((0..7).map(|index| format!("consumer c{index} assign=t-{index}\n")));
    let scenario = format!("cluster brokers=1\ntopic t partitions=7\nproducer p\n{consumers}wait 2s\n");
    std::fs::write(folder.join("scenario.txt"), scenario).expect("a scenario");
    let (_, output) =
        playground(&folder, &["scenario.txt", "--faults", "1", "--kinds", "pause", "--lasts", "1s", "--promise", "read-within 10s"]);
    assert!(output.contains("writes to t-6"), "{output}");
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
