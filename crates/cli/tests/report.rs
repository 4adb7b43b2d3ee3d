//! Tests the exit codes and the output of `kafka-playground report` and `lost`.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::path::Path;
use std::process::Command;

const ONE_REPLICA: &str = "cluster brokers=1\ntopic t replicas=1\nproducer p1\n";

/// Runs a subcommand on a scenario, and returns its exit code and output.
fn run(subcommand: &str, scenario: &str) -> (Option<i32>, String) {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let file = tempfile::NamedTempFile::new_in(folder).unwrap();
    fs::write(&file, scenario).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_kafka-playground"));
    let output = command.arg(subcommand).arg(file.path()).env("TMPDIR", folder).output().unwrap();
    (output.status.code(), String::from_utf8(output.stdout).unwrap())
}

#[test]
fn lost_and_report_agree() {
    // Why: `lost` was silent about a record that no replica has while its partition has no leader.
    for (lines, code) in [("produce p1 t value=a\nlose-disk 1\nwait 30s", 1), ("produce p1 t value=a", 0), ("wait 1s", 1)] {
        let scenario = format!("{ONE_REPLICA}{lines}\n");
        let (lost, report) = (run("lost", &scenario), run("report", &scenario));
        assert_eq!((lost.0, report.0), (Some(code), Some(code)), "{lines}");
        assert_eq!(lost.1.contains("t-0@0 was acknowledged and lost"), report.1.contains("1 record lost"), "{lines}");
    }
}

#[test]
fn a_long_link_goes_to_a_file() {
    // Why: thousands of characters would push the verdict off the screen.
    let writes = String::from_iter((1..300_u64).map(|number| format!("produce p1 t value={:x}\n", number.pow(7))));
    let (_, said) = run("report", &format!("{ONE_REPLICA}{writes}lose-disk 1\n"));
    assert!(said.lines().all(|line| line.len() < 300), "{said}");
    let (_, file) = said.trim_end().rsplit_once("URL: ").unwrap();
    let (_, replayed) = run("report", &fs::read_to_string(file).unwrap());
    assert!(replayed.contains("299 records lost"), "{replayed}");
}
