//! Tests what test fixtures and containers rely on: the JSON line, the end with the parent, the report, the records and the addresses.

use crate::cluster::{ServerProcess, send_request, wait_until};
use crate::web::{command, request, send};
use crate::{address, metadata};
use kafka_wire::MetadataRequest;
use serde_json::Value;
use std::io::{BufRead, BufReader};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};

/// Runs a shell script in which `$0` is the program. Returns the shell, and the first broker's address from the JSON line.
fn start_in_shell(script: &str) -> (Child, String) {
    let mut shell = Command::new("sh");
    shell.args(["-c", script, env!("CARGO_BIN_EXE_kafka-playground")]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut shell = shell.spawn().expect("a shell");
    let line = BufReader::new(shell.stdout.take().expect("stdout is piped")).lines().next().expect("a line").expect("text");
    let addresses: Value = serde_json::from_str(&line).expect("JSON");
    // Spring prefers the address of a kind of client to the common one.
    for client in ["", "PRODUCER_", "CONSUMER_", "STREAMS_", "ADMIN_PROPERTIES_"] {
        assert_eq!(addresses["env"][format!("SPRING_KAFKA_{client}BOOTSTRAP_SERVERS")], addresses["bootstrap_servers"], "{client}");
    }
    (shell, addresses["brokers"]["1"].as_str().expect("an address").to_owned())
}

#[test]
fn the_server_ends_with_its_parent() {
    // Why: an IDE's stop button kills the test runner, which then can't stop its clusters.
    let (mut server, broker) = start_in_shell("exec $0 serve --json --scenario 'topic orders'");
    assert!(metadata(&broker).is_some());
    drop(server.stdin.take());
    assert!(server.wait().expect("the server ends").success());

    let (mut parent, broker) = start_in_shell("$0 serve --json < /dev/null & wait");
    assert!(send_request(&broker, MetadataRequest::default()).is_some(), "an empty input does not end the server");
    parent.kill().and_then(|()| parent.wait()).expect("the parent ends");
    wait_until("the server has ended", || TcpStream::connect(&broker).is_err());
}

#[test]
fn the_report_judges_the_run_as_if_it_ended_now() {
    // Why: a test often ends before the election that loses its record. The cluster itself must go on for the next test.
    let cluster = ServerProcess::start_with("report", "topic orders replicas=1,2,3\nproducer p1 acks=1", &["--page", "0", "--report"]);
    let report = || request(&cluster, "GET /report", "");
    assert_eq!(report().0, 422, "nothing was tested");
    assert_eq!((command(&cluster, "produce p1 orders value=a").0, report().0), (200, 200));
    ["cut 1 2", "cut 1 3", "produce p1 orders value=b", "kill 1"].iter().for_each(|line| assert_eq!(command(&cluster, line).0, 200));
    let (status, text) = report();
    assert!(status == 409 && text.contains("lost") && text.contains("You kill 1"), "{text}");
    assert!(command(&cluster, "describe topic orders").1.contains("leader=1"));

    let plain = ServerProcess::start("no-report", "");
    assert_eq!(request(&plain, "GET /report", "").0, 400);
}

#[test]
fn the_records_are_those_that_a_committed_reader_gets() {
    // Why: a test that finds an aborted record in the list would pass although no consumer sees it.
    let scenario = "topic orders replicas=1,2,3\nproducer tx transactional.id=t\nbegin tx\nproduce tx orders value=a\nabort tx\nbegin tx
produce tx orders key=k value=b";
    let cluster = ServerProcess::start("records", scenario);
    assert_eq!(request(&cluster, "GET /records/orders", ""), (200, String::new()));
    command(&cluster, "commit tx");
    let record: Value = serde_json::from_str(&request(&cluster, "GET /records/orders", "").1).expect("one record");
    assert_eq!(record, serde_json::json!({ "partition": 0, "offset": 2, "key": "aw==", "value": "Yg==" }));
    command(&cluster, "kill 1");
    assert_eq!(request(&cluster, "GET /records/orders", ""), (400, "orders-0 has no running leader\n".to_owned()));
    assert_eq!(request(&cluster, "GET /records/other", "").0, 400);
}

#[test]
fn clients_are_told_the_advertised_address() {
    // Why: behind a mapped port, the address of the broker's own socket leads nowhere.
    let port = std::net::TcpListener::bind("127.0.0.1:0").and_then(|free| free.local_addr()).expect("a free port").port();
    let options = ["--page", "0", "--port", &port.to_string(), "--advertise", "kafka:19092,29092"];
    let cluster = ServerProcess::start_with("advertise", "topic orders", &options);
    let told = metadata(&format!("127.0.0.1:{port}")).expect("metadata");
    assert_eq!([1, 2, 3].map(|broker| address(&told, broker)), ["kafka:19092", "kafka:29092", "kafka:29093"]);
    assert_eq!(cluster.bootstrap, "kafka:19092");
    let status = |host| send(&cluster, "POST /command", &[("Host", host)], "describe brokers").0;
    assert_eq!([status("kafka:8080"), status("other:8080")], [200, 403]);
}

#[test]
fn beyond_loopback_every_http_request_needs_the_token() {
    // Why: the page shows every record, and a command can destroy them.
    let mut cluster = ServerProcess::start_with("token", "", &["--page", "0", "--listen", "0.0.0.0"]);
    let printed = cluster.http_address.clone();
    let (host, token) = printed.split_once("/?token=").expect("a generated token");
    cluster.http_address = host.to_owned();
    let status = |request: &str, header: (&str, &str)| send(&cluster, request, &[("Host", "kafka:8080"), header], "describe brokers").0;
    for request in ["GET /", "GET /run", "GET /report", "GET /records/orders", "POST /command", "GET /?token=wrong"] {
        for header in [("Accept", "*/*"), ("Authorization", "Bearer "), ("Cookie", "playground-token-8080=wrong")] {
            assert_eq!(status(request, header), 401, "{request} with {header:?}");
        }
    }
    assert_eq!(status(&format!("GET /?token={token}"), ("Accept", "*/*")), 303);
    assert_eq!(status("POST /command", ("Authorization", &format!("Bearer {token}"))), 200);
    assert_eq!(status("POST /command", ("Cookie", &format!("a=b; playground-token-8080={token}"))), 200);
}

#[test]
fn a_run_does_not_pass_before_the_test_has_used_the_cluster() {
    // Why: the scenario's own records kept every promise, while the application wrote to another cluster.
    let cluster =
        ServerProcess::start_with("unused-report", "topic orders\nproducer seed\nproduce seed orders", &["--page", "0", "--report"]);
    let (status, text) = request(&cluster, "GET /report", "");
    assert!(status == 422 && text.starts_with("No client connected"), "{text}");
    assert!(metadata(&cluster.bootstrap).is_some());
    assert_eq!(request(&cluster, "GET /report", "").0, 200);
}

#[test]
fn the_page_works_behind_a_proxy_that_adds_tls() {
    // Why: the page loaded, and each of its commands was refused.
    let cluster = ServerProcess::start("proxy", "");
    let status = |headers: &[(&str, &str)]| send(&cluster, "POST /command", headers, "describe brokers").0;
    assert_eq!(status(&[("Host", "localhost:8443"), ("Origin", "https://localhost:8443")]), 200);
    for (site, expected) in [("same-origin", 200), ("same-site", 403), ("cross-site", 403)] {
        assert_eq!(status(&[("Host", &cluster.http_address), ("Origin", "https://kafka.example"), ("Sec-Fetch-Site", site)]), expected);
    }
}
