//! Tests that the scripts in `deploy/` search every shard, and that the merged results equal an unsharded search.
//!
//! Why: users should not discover a bug in these scripts after renting twenty machines.
#![allow(clippy::unwrap_used)]

use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

const SHARD_COUNT: usize = 3;
const SCENARIO: &str = "\
cluster brokers=2 broker.session.timeout.ms=3000 broker.heartbeat.interval.ms=500
topic t replicas=1,2
producer p acks=1
produce p t value=x
wait 1s
";

fn deploy() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("deploy")
}

/// Creates a fresh folder that contains only the scenario.
fn folder(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("scenario.txt"), SCENARIO).unwrap();
    folder
}

/// Builds a shell command with `kafka-playground` on its PATH, as in the container image or on a cluster node.
fn shell(folder: &Path, arguments: &[&str], variables: &[(&str, String)]) -> Command {
    let program = Path::new(env!("CARGO_BIN_EXE_kafka-playground")).parent().unwrap().to_owned();
    let path = env::join_paths([program].into_iter().chain(env::split_paths(&env::var_os("PATH").unwrap()))).unwrap();
    let mut shell = Command::new("sh");
    shell.current_dir(folder).args(arguments).env("PATH", path).env("SCENARIO", "scenario.txt").envs(variables.iter().cloned());
    shell.stdout(Stdio::piped());
    shell
}

/// Runs all tasks in parallel and returns their concatenated output.
fn run(tasks: impl Iterator<Item = Command>) -> String {
    let running: Vec<_> = tasks.map(|mut task| task.spawn().unwrap()).collect();
    let done = running.into_iter().map(|task| task.wait_with_output().unwrap());
    done.map(|task| {
        assert!(task.status.success(), "{}", task.status);
        String::from_utf8(task.stdout).unwrap()
    })
    .collect()
}

fn assert_merge_equals_full_search(folder: &Path, files: &str) {
    let report = |command: &str| -> Value {
        serde_json::from_str(&run([shell(folder, &["-c", &format!("{command} --json || [ $? = 1 ]")], &[])].into_iter())).unwrap()
    };
    let (merged, full) =
        (report(&format!("kafka-playground search merge {files}")), report("kafka-playground search scenario.txt --faults 2"));
    assert_eq!(merged["shares"].as_array().unwrap().len(), SHARD_COUNT);
    // A search stops at its first loss. The shards must have reached the same one, at the same place in the order of the runs.
    assert!(full["found"]["position"].is_array());
    assert_eq!([&merged["found"]["position"], &merged["found"]["steps"]], [&full["found"]["position"], &full["found"]["steps"]]);
}

#[test]
fn a_slurm_array_searches_everything() {
    let folder = folder("slurm");
    let script = deploy().join("slurm.sh");
    let number = |task: usize| [("SLURM_ARRAY_TASK_ID", (task + 1).to_string()), ("SLURM_ARRAY_TASK_COUNT", SHARD_COUNT.to_string())];
    run((0..SHARD_COUNT).map(|task| shell(&folder, &[script.to_str().unwrap()], &number(task))));
    assert_merge_equals_full_search(&folder, "search-*.json");
}

#[test]
fn a_kubernetes_job_searches_everything() {
    let folder = folder("kubernetes");
    let manifest = fs::read_to_string(deploy().join("kubernetes.yaml")).unwrap();
    let command =
        manifest.lines().find_map(|line| line.trim().strip_prefix("- ").filter(|item| item.starts_with("kafka-playground "))).unwrap();
    // The image contains only the program. So the shell must come from a volume, and the command can use no other program.
    let own_shell = manifest.lines().map(str::trim).skip_while(|line| *line != "command:").nth(1).unwrap().trim_start_matches("- ");
    assert!(manifest.contains(&format!("[cp, /bin/sh, {own_shell}]")), "{own_shell}");
    let command = format!("PATH=${{PATH%%:*}}; {command}");
    let index = |task: usize| [("JOB_COMPLETION_INDEX", task.to_string()), ("SHARES", SHARD_COUNT.to_string())];
    let logs = run((0..SHARD_COUNT).map(|task| shell(&folder, &["-c", &command], &index(task))));
    fs::write(folder.join("results.json"), logs).unwrap();
    assert_merge_equals_full_search(&folder, "results.json");
}
