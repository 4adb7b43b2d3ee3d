//! Tests the file of `serve --save`: what it holds, what it survives, and what it must not destroy.

use crate::cluster::{ServerProcess, send_request, wait_until};
use crate::web::command;
use crate::{batch, metadata, write};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use kafka_wire::IncrementalAlterConfigsRequest;
use kafka_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

pub(crate) const ONE_BROKER: &str = "cluster brokers=1 default.replication.factor=1 min.insync.replicas=1\ntopic orders replicas=1\n";

pub(crate) fn new_path(name: &str) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    _ = fs::remove_file(&path);
    path
}

pub(crate) fn program(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_kafka-playground")).args(arguments).output().expect("the program starts")
}

/// Starts a server that saves its run, and writes a record to it.
fn save_a_write(name: &str, options: &[&str], value: &str) -> (ServerProcess, String) {
    let saved = new_path(&format!("{name}.run")).display().to_string();
    let cluster = ServerProcess::start_with(name, ONE_BROKER, &[&["--page", "0", "--save", &saved], options].concat());
    let topic_id = metadata(&cluster.bootstrap).expect("metadata").topics[0].topic_id;
    assert_eq!(write(&cluster.bootstrap, topic_id, batch(value)), (0, 0));
    (cluster, saved)
}

/// Whether a file has this text, as it is or in base64.
fn reveals(file: &str, secret: &str) -> bool {
    let text = fs::read_to_string(file).expect("the file");
    let decoded = text.split_whitespace().filter_map(|word| URL_SAFE_NO_PAD.decode(word).ok());
    text.contains(secret) || decoded.into_iter().any(|bytes| String::from_utf8_lossy(&bytes).contains(secret))
}

#[test]
fn the_recording_of_a_killed_server_shows_its_loss_and_keeps_no_promise() {
    // Why: its last lines stayed in a buffer, and the rest said "All promises kept".
    let (cluster, saved) = save_a_write("killed", &[], "a");
    assert_eq!(command(&cluster, "lose-disk 1").0, 200);
    wait_until("the fault is saved", || reveals(&saved, "lose-disk 1"));
    drop(cluster);
    let report = program(&["report", &saved]);
    let said = String::from_utf8_lossy(&report.stdout);
    assert!(said.contains("1 record lost") && said.contains("has no end") && !said.contains("  kept"), "{said}");
    assert_eq!(report.status.code(), Some(1));
}

#[test]
fn records_are_saved_only_on_request_and_passwords_never() {
    // Why: recordings are attached to tickets and uploaded by CI.
    let large = "4111-1111 ".repeat(100);
    for (name, options, value, is_revealed) in [("digests", &[][..], "4111-1111", false), ("contents", &["--save-records"], &large, true)] {
        let (cluster, saved) = save_a_write(name, options, value);
        let set = |name: &str| AlterableConfig { name: name.into(), config_operation: 0, value: Some("hunter2".into()) };
        let configs = vec![set("ssl.key.password"), set("listener.name.outside.plain.sasl.jaas.config")];
        let resources = vec![AlterConfigsResource { resource_type: 4, resource_name: "1".into(), configs }];
        send_request(&cluster.bootstrap, IncrementalAlterConfigsRequest { resources, validate_only: false }).expect("a response");
        cluster.interrupt();
        assert_eq!(["4111-1111", "ssl.key.password", "hunter2"].map(|text| reveals(&saved, text)), [is_revealed, true, false]);
        let report = program(&["report", &saved]);
        assert_eq!((report.status.code(), String::from_utf8_lossy(&report.stderr)), (Some(0), "".into()));
        assert_eq!(String::from_utf8_lossy(&program(&["run", "--facts", &saved]).stdout).matches("BatchAcknowledged").count(), 1);
    }
}

#[test]
fn the_arguments_of_the_test_command_are_not_saved() {
    // Why: they can hold a password.
    let saved = new_path("arguments.run").display().to_string();
    let junit = new_path("arguments.xml").display().to_string();
    program(&["serve", "--save", &saved, "--junit", &junit, "--", "true", "--password=hunter2"]);
    assert!([&saved, &junit].iter().all(|file| reveals(file, "true") && !reveals(file, "hunter2")));
    assert_eq!(program(&["serve", "--save", &saved, "--junit", &saved, "--", "true"]).status.code(), Some(2));
}

#[test]
#[cfg(unix)]
fn saving_destroys_neither_the_input_nor_a_link() {
    // Why: the file was renamed over whatever had its name.
    let [input, target, link, alias] = ["input.txt", "target.run", "link.run", "alias.txt"].map(new_path);
    fs::write(&input, ONE_BROKER).expect("a file");
    std::os::unix::fs::symlink(&target, &link).expect("a link");
    std::os::unix::fs::symlink(&input, &alias).expect("a link");
    let serve = |option: &str, file: &Path| program(&["serve", &input.to_string_lossy(), option, &file.to_string_lossy(), "--", "true"]);
    serve("--save", &link);
    assert!(link.is_symlink() && reveals(&target.to_string_lossy(), "recording=ended"));
    for refused in [serve("--save", &input), serve("--save", &alias), serve("--junit", &input)] {
        assert_eq!(refused.status.code(), Some(2));
        assert!(String::from_utf8_lossy(&refused.stderr).contains("would overwrite"));
    }
    assert_eq!(program(&["report", &input.to_string_lossy(), "--junit", &input.to_string_lossy()]).status.code(), Some(2));
    assert_eq!(fs::read_to_string(input).expect("the input"), ONE_BROKER);
}

#[test]
#[cfg(unix)]
fn a_recording_that_cannot_be_written_fails_the_command() {
    // Why: CI would be green without its evidence. The limit on a file's size stands for a full disk.
    let missing = program(&["serve", "--save", "no-such-folder/run.txt", "--", "true"]);
    assert!(missing.status.code() == Some(2) && String::from_utf8_lossy(&missing.stderr).contains("no-such-folder/run.txt"));

    let saved = new_path("full.run").display().to_string();
    let scenario = format!("{ONE_BROKER}producer p\nproduce p orders value=a\n");
    let script = r#"trap "" XFSZ; ulimit -f 2; : >"$2"
        { yes "describe brokers" | head -n 200; while [ $(wc -c <"$2") -lt 1024 ]; do sleep 0.1; done; } |
        "$0" serve --json --scenario "$1" --save "$2""#;
    let mut shell = Command::new("sh");
    let full = shell.args(["-c", script, env!("CARGO_BIN_EXE_kafka-playground"), &scenario, &saved]).output().expect("a shell");
    assert!(full.status.code() == Some(2) && String::from_utf8_lossy(&full.stderr).contains(&saved), "{full:?}");
    let report = program(&["report", &saved]);
    assert!(report.status.code() == Some(1) && String::from_utf8_lossy(&report.stdout).contains("has no end"), "{report:?}");
}
