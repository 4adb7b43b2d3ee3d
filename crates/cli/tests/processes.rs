//! Tests what the programs of a test run get from the server, and what is left of them afterwards.
#![cfg(target_os = "linux")]

#[allow(dead_code)] // the tests of `serve` use the rest
#[path = "serve/cluster.rs"]
mod cluster;

use cluster::wait_until;
use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};

const PROGRAM: &str = env!("CARGO_BIN_EXE_kafka-playground");

/// Starts the program in `folder`, which is also its temporary folder, with a shell script as the test command.
fn start(folder: &Path, arguments: &[&str], script: &str) -> Child {
    let mut command = Command::new(PROGRAM);
    command.args(arguments).args(["--", "sh", "-c", script]).current_dir(folder).env("TMPDIR", folder).stdout(Stdio::piped());
    command.spawn().expect("the program starts")
}

#[test]
fn a_killed_server_leaves_no_process_and_no_folder() {
    // Why: a CI timeout or the OOM killer ends the server with SIGKILL, and its test went on for ever.
    for command in ["serve", "explore"] {
        let folder = tempfile::tempdir().expect("a folder");
        let mut server = start(folder.path(), &[command], "(setsid sleep 600 & echo $! > new); echo $$ >> new; mv new pids; sleep 600");
        wait_until("the test has started", || folder.path().join("pids").exists());
        let runs = || Vec::from_iter(fs::read_dir(&folder).expect("the folder").flatten().map(|it| it.path()).filter(|it| it.is_dir()));
        // The folder of a run has the test's output and its temporary files.
        let modes = Vec::from_iter(runs().iter().map(|run| run.metadata().expect("a folder").permissions().mode() & 0o777));
        assert_eq!(modes, if command == "explore" { vec![0o700] } else { vec![] });

        server.kill().and_then(|()| server.wait()).expect("the server ends");
        for pid in fs::read_to_string(folder.path().join("pids")).expect("the ids").lines() {
            let is_running = || fs::read_to_string(format!("/proc/{pid}/stat")).is_ok_and(|stat| !stat.contains(") Z "));
            wait_until("the test's process has ended", || !is_running());
        }
        wait_until("the run's folder is gone", || runs().is_empty());
    }
}

#[test]
fn a_test_run_leaves_port_8080_to_the_application() {
    // Why: it is the default of Spring Boot and Quarkus, which then could not start.
    let folder = tempfile::tempdir().expect("a folder");
    let mut server = start(folder.path(), &["serve"], "echo $PLAYGROUND_URL");
    let url = BufReader::new(server.stdout.take().expect("stdout is piped")).lines().next().expect("a line").expect("text");
    server.wait().expect("the server ends");
    let port: u16 = url.rsplit(':').next().and_then(|port| port.parse().ok()).expect("a port");
    assert!(!(8080..8180).contains(&port), "{url}");
}

#[test]
fn every_run_of_an_exploration_with_users_has_a_token() {
    // Why: `explore` starts its servers in another way than `serve`, and their HTTP ports are just as open.
    let folder = tempfile::tempdir().expect("a folder");
    start(folder.path(), &["explore", "--user", "a:b"], "printf %s $PLAYGROUND_TOKEN > token; false").wait_with_output().expect("an end");
    assert!(!fs::read(folder.path().join("token")).expect("the file").is_empty());
}

#[test]
fn a_junit_file_has_only_characters_that_xml_allows() {
    // Why: a CI server refuses the whole file for one such character.
    let folder = tempfile::tempdir().expect("a folder");
    let scenario = "a\u{fffe}\u{1}\u{ffff}b.txt";
    fs::write(folder.path().join(scenario), "cluster brokers=1\n").expect("a file");
    start(folder.path(), &["serve", scenario, "--junit", "report.xml"], ":").wait_with_output().expect("an end");
    let xml = fs::read_to_string(folder.path().join("report.xml")).expect("the file");
    assert!(xml.contains(r#"name="ab.txt""#), "{xml}");
}
