//! Tests the exit code and the reports of `kafka-playground serve FILE -- COMMAND`, as a CI build sees them.

use crate::cluster::send_request;
use crate::{batch, metadata, produce};
use kafka_wire::{ApiKey, Bytes, Request, RequestHeader};
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

/// The exit code and the outputs of a test run.
struct TestRunOutput {
    code: Option<i32>,
    said: String,
    saved: PathBuf,
    junit: String,
}

/// Runs `serve` with a test command that just waits. Meanwhile, calls `act` with the first broker's address.
fn test(name: &str, scenario: &str, act: impl FnOnce(&str)) -> TestRunOutput {
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name).with_extension("txt");
    fs::write(&file, scenario).expect("the scenario can be written");
    let (saved, junit) = (file.with_extension("run"), file.with_extension("xml"));
    let mut command = Command::new(env!("CARGO_BIN_EXE_kafka-playground"));
    command.arg("serve").arg(&file).arg("--save").arg(&saved).arg("--junit").arg(&junit).args(["--page", "0"]);
    command.args(["--", "sh", "-c", "echo $BOOTSTRAP_SERVERS; read go"]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut process = command.spawn().expect("the program starts");
    let mut out = BufReader::new(process.stdout.take().expect("stdout is piped"));
    let mut bootstrap = String::new();
    out.read_line(&mut bootstrap).expect("the addresses");
    act(bootstrap.trim().split(',').next().expect("the first broker"));
    process.stdin.take().expect("stdin is piped").write_all(b"\n").expect("the shell reads stdin");
    let mut said = String::new();
    out.read_to_string(&mut said).expect("the report");
    TestRunOutput {
        code: process.wait().expect("the process exits").code(),
        said,
        saved,
        junit: fs::read_to_string(junit).expect("the XML"),
    }
}

/// Sends each batch on one connection, with a pause after it, and reads no response. Returns the open connection.
fn write_without_waiting(address: &str, batches: impl IntoIterator<Item = Bytes>, pause: Duration) -> TcpStream {
    let topic_id = metadata(address).expect("metadata").topics[0].topic_id;
    let mut socket = TcpStream::connect(address).expect("the broker is up");
    let header = RequestHeader { api: ApiKey::Produce, version: *ApiKey::Produce.versions().end(), correlation_id: 1, client_id: None };
    for batch in batches {
        socket.write_all(&Request::from(produce(topic_id, batch)).encode(&header)).expect("the connection stays open");
        sleep(pause);
    }
    socket
}

fn code(arguments: &[&str]) -> Option<i32> {
    let command = Command::new(env!("CARGO_BIN_EXE_kafka-playground")).args(["serve", "--page", "0", "--"]).args(arguments).output();
    command.expect("the program starts").status.code()
}

#[test]
fn the_exit_code_reflects_the_test_command_and_the_promises() {
    // Why: a CI build checks only the exit code. A command that never reaches the cluster has tested nothing.
    assert_eq!([code(&["true"]), code(&["false"]), code(&["no-such-program"])], [Some(1), Some(1), Some(2)]);
}

#[test]
fn a_fault_that_is_never_triggered_fails_the_run() {
    // Why: with a misspelled name in its scenario, a test injects no fault and would pass without proving anything.
    let run =
        test("never", "cluster brokers=1\ntopic orders replicas=1\non Produce order nth=40 kill 1\n", |address| _ = metadata(address));
    assert_eq!(run.code, Some(1), "{}", run.said);
    assert!(run.said.contains("Commands that had no effect:\n  on Produce order nth=40 kill 1 was never triggered.\n"), "{}", run.said);
    assert!(run.junit.contains(r#"failures="1""#), "{}", run.junit);
}

#[test]
fn a_broken_promise_fails_the_run_and_is_reported_the_same_each_time() {
    // Why: a client retries when a response is lost, and without idempotence the record is stored twice. The report must explain this
    // failure the same way on every run, so that the user can debug it.
    let scenario = "cluster brokers=1\ntopic orders replicas=1\npromise nothing-lost\npromise stored-once
on Produce orders-0 nth=2 lose response\n";
    let run = |name: &str| {
        test(name, scenario, |address| {
            let topic_id = metadata(address).expect("metadata").topics[0].topic_id;
            assert!(send_request(address, produce(topic_id, batch("a"))).is_some());
            assert!(send_request(address, produce(topic_id, batch("b"))).is_none(), "the response is lost");
            assert!(send_request(address, produce(topic_id, batch("b"))).is_some());
        })
    };
    let (first, second) = (run("test-run-1"), run("test-run-2"));
    assert_eq!((first.code, second.code), (Some(1), Some(1)), "{}", first.said);
    // The outputs of the runs differ only in their timestamps and in the replay link.
    let timeless = |said: &str| {
        let lines = said.lines().filter(|line| !line.starts_with("To replay it"));
        // Strip the time from lines such as "BROKEN … (0:00.076)" and "  0:00.076  broker-1 …".
        let timeless =
            |line: &str| line.split(" (0:").next().unwrap_or_default().trim_start_matches(|c: char| " 0123456789:.".contains(c)).to_owned();
        lines.map(timeless).collect::<Vec<_>>()
    };
    assert_eq!(timeless(&first.said), timeless(&second.said));
    assert!(first.said.starts_with("1 of 2 promises broken.\n  BROKEN      No record is stored twice (0:"), "{}", first.said);
    assert!(first.said.contains("1 duplicate stored; the first is orders-0@2."), "{}", first.said);
    // The schema that Jenkins validates against allows no other attributes.
    for part in
        [r#"<testsuites name="playground" tests="3" failures="1" errors="0">"#, r#"<failure message="Broken: No record is stored twice""#]
    {
        assert!(first.junit.contains(part), "{part} in {}", first.junit);
    }

    let report = Command::new(env!("CARGO_BIN_EXE_kafka-playground")).arg("report").arg(&first.saved).output().expect("the program starts");
    // Each report has a file of its own for its link.
    let with_link = |said: &str| {
        said.rsplit_once("URL: ").map(|(text, file)| text.to_owned() + &fs::read_to_string(file.trim()).unwrap_or(file.into()))
    };
    assert_eq!(with_link(&String::from_utf8_lossy(&report.stdout)), with_link(&first.said), "the recording gives the same report");
    assert_eq!(report.status.code(), Some(1));
}

#[test]
fn a_fault_that_comes_after_the_test_fails_the_run() {
    // Why: the cluster runs on after the test to settle the promises, and a fault that strikes then has met no client.
    let scenario = "cluster brokers=2\ntopic orders replicas=1\ntopic other replicas=2\nkill 2\nafter 20s kill 1\n";
    let run = test("late", scenario, |address| _ = metadata(address));
    assert_eq!(run.code, Some(1), "{}", run.said);
    assert!(run.said.contains("after 20s kill 1 was never triggered."), "{}", run.said);
}

#[test]
fn the_report_begins_with_the_failed_test() {
    // Why: "All promises kept" below a failed test reads as a pass.
    let output = Command::new(env!("CARGO_BIN_EXE_kafka-playground")).args(["serve", "--page", "0", "--", "false"]).output();
    let said = String::from_utf8(output.expect("the program starts").stdout).expect("text");
    assert!(said.starts_with("The command failed: exit status: 1.\nNothing was tested.\n"), "{said}");
}

#[test]
fn the_exit_code_survives_a_closed_pipe() {
    // Why: CI scripts pipe the output into `head` or `grep -q`.
    let scenario = "cluster brokers=1\ntopic t replicas=1\nproducer p1\nproduce p1 t value=a\nlose-disk 1\nwait 30s\n";
    for command in ["report", "lost"] {
        let mut process = Command::new(env!("CARGO_BIN_EXE_kafka-playground"));
        let mut process = process.args([command, "-"]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("the program starts");
        drop(process.stdout.take());
        process.stdin.take().expect("stdin is piped").write_all(scenario.as_bytes()).expect("the program reads stdin");
        assert_eq!(process.wait().expect("the process exits").code(), Some(1), "{command}");
    }
}

#[test]
fn a_write_to_a_broker_without_power_is_seen() {
    // Why: such a broker knows no topic ids. Its requests were recorded without their records, which hid losses and reordering.
    let scenario = "cluster brokers=1\ntopic orders replicas=1\npromise write-within 1s\non Produce power-loss 1\n";
    let run = test("no-power", scenario, |address| {
        let _socket = write_without_waiting(address, ["a", "b"].map(batch), Duration::from_millis(300));
    });
    let facts = Command::new(env!("CARGO_BIN_EXE_kafka-playground")).args(["run", "--facts"]).arg(&run.saved).output().expect("a replay");
    assert_eq!(String::from_utf8_lossy(&facts.stdout).matches("BatchSent orders-0").count(), 2);
}

#[test]
fn a_command_that_never_connects_fails_although_the_scenario_has_records() {
    // Why: the records of the scenario's own producer gave "All promises kept".
    let run = test("unused", "cluster brokers=1\ntopic orders replicas=1\nproducer seed\nproduce seed orders value=a\n", |_| {});
    assert!(run.code == Some(1) && run.said.contains("never connected"), "{}", run.said);
}

#[test]
fn a_request_that_arrives_after_the_test_is_judged_too() {
    // Why: the run ended before the delayed first attempt was stored, and so kept `stored-once`.
    let scenario = "cluster brokers=1\ntopic orders replicas=1\npromise stored-once\non Produce orders delay request 60s\n";
    let run = test("late", scenario, |address| {
        let topic_id = metadata(address).expect("metadata").topics[0].topic_id;
        let (address_of_first, first) = (address.to_owned(), produce(topic_id, batch("a")));
        std::thread::spawn(move || send_request(&address_of_first, first));
        std::thread::sleep(std::time::Duration::from_secs(1));
        assert!(send_request(address, produce(topic_id, batch("a"))).is_some());
    });
    assert!(run.code == Some(1) && run.said.contains("BROKEN"), "{}", run.said);
}

#[test]
fn acks_for_a_client_that_has_gone_do_not_count() {
    // Why: with more than 16 requests in flight, the server did not read on, missed the closed socket, and kept `write-within`.
    let scenario = "cluster brokers=1\ntopic orders replicas=1\npromise write-within 10s\non Produce orders delay response 3s\n";
    let run = test("gone", scenario, |address| {
        let _socket = write_without_waiting(address, (0..100).map(|number| batch(&format!("{number:010000}"))), Duration::ZERO);
        sleep(Duration::from_millis(300));
    });
    assert!(run.code == Some(1) && run.said.contains("100 records failed"), "{}", run.said);
}
