//! Tests the HTTP endpoints that the page uses, and that other origins cannot access them.

use crate::cluster::ServerProcess;
use kafka_playground::judge::Gap;
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::player::Player;
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

const SCENARIO: &str = "cluster brokers=3\ntopic orders replicas=1,2,3\nproducer p1\n";

/// Sends an HTTP request. Returns the status code and a reader positioned at the response body.
pub(crate) fn send(cluster: &ServerProcess, request: &str, headers: &[(&str, &str)], body: &str) -> (u16, BufReader<TcpStream>) {
    let mut socket = TcpStream::connect(&cluster.http_address).expect("a connection");
    let headers: String = headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
    // Use HTTP/1.0, in which the response body ends when the connection closes.
    write!(socket, "{request} HTTP/1.0\r\n{headers}Content-Length: {}\r\n\r\n{body}", body.len()).expect("the write succeeds");
    let mut answer = BufReader::new(socket);
    let head: Vec<String> = answer.by_ref().lines().map(|line| line.expect("a line")).take_while(|line| !line.is_empty()).collect();
    (head[0].split(' ').nth(1).and_then(|status| status.parse().ok()).expect("a status"), answer)
}

pub(crate) fn command(cluster: &ServerProcess, line: &str) -> (u16, String) {
    request(cluster, "POST /command", line)
}

/// Returns the status code and the body of the response.
pub(crate) fn request(cluster: &ServerProcess, request: &str, body: &str) -> (u16, String) {
    let (status, mut answer) = send(cluster, request, &[("Host", &cluster.http_address)], body);
    let mut text = String::new();
    answer.read_to_string(&mut text).expect("a text");
    (status, text)
}

/// A server-sent event from `GET /run`.
#[derive(Debug, Default)]
struct SseEvent {
    kind: String,
    id: String,
    data: Vec<String>,
}

/// Subscribes to `GET /run` with `after` as the last event id. Skips the `brokers` events, which another test covers.
fn follow(cluster: &ServerProcess, after: &str) -> impl Iterator<Item = SseEvent> {
    let (status, answer) = send(cluster, "GET /run", &[("Host", &cluster.http_address), ("Last-Event-ID", after)], "");
    assert_eq!(status, 200);
    let mut lines = answer.lines().map_while(Result::ok);
    std::iter::from_fn(move || {
        let mut event = SseEvent::default();
        for line in lines.by_ref().take_while(|line| !line.is_empty()) {
            match line.split_once(": ").expect("a field") {
                ("event", kind) => event.kind = kind.to_owned(),
                ("id", id) => event.id = id.to_owned(),
                ("data", data) => event.data.push(data.to_owned()),
                _ => {}
            }
        }
        (!event.kind.is_empty()).then_some(event)
    })
    .filter(|event| event.kind != "brokers")
}

/// Whether the recorded run contains a command with this name.
fn run_contains_command(cluster: &ServerProcess, command: &str) -> bool {
    let run = follow(cluster, "").next().expect("the run so far");
    run.data.iter().any(|line| line.split(' ').nth(1) == Some(command))
}

#[test]
fn a_command_is_answered_once_it_is_done() {
    // Why: tests in any language inject and heal faults over HTTP, and continue when the response arrives.
    let cluster = ServerProcess::start("web-command", SCENARIO);
    assert_eq!(command(&cluster, "produce p1 orders value=1\n"), (200, "orders-0@0\n".to_owned()));
    let (status, why) = command(&cluster, "kill 9");
    assert_eq!(status, 400, "{why}");
    let (status, why) = command(&cluster, "kill 1\nkill 2");
    assert_eq!((status, &*why), (400, "found 2 lines, expected one command\n"));
    assert!(!run_contains_command(&cluster, "kill"), "an invalid request is not partially applied");
}

#[test]
fn an_interrupted_stream_resumes_from_the_last_event() {
    // Why: a page that reconnects must not download hours of the run again, and must reach the same state as the cluster.
    let cluster = ServerProcess::start("web-cut", SCENARIO);
    let begin = follow(&cluster, "").next().expect("the run so far");
    assert_eq!((&*begin.kind, begin.data[0].starts_with("cluster ")), ("begin", true));

    assert_eq!(command(&cluster, "produce p1 orders value=1").0, 200);
    let mut events = follow(&cluster, &begin.id);
    let more = events.next().expect("the missed commands");
    assert_eq!((&*more.kind, more.data.len()), ("more", 2));
    assert!(more.data[0].ends_with(" produce p1 orders value=1"), "{more:?}");

    let state = events.next().expect("the state's hash");
    let (reached, hash) = state.data[0].split_once(' ').expect("an instant and a hash");
    assert_eq!((&*state.kind, reached), ("state", &*more.data[1]));
    let run = [&begin.data[..], &more.data].concat().join("\n");
    let here = Player::open(&run).unwrap_or_else(|error| panic!("{error}\n{run}"));
    assert_eq!(format!("{:016x}", here.lab.world().state_hash()), hash, "{run}");

    let other = ServerProcess::start("web-cut-other", SCENARIO);
    assert_eq!(follow(&other, &begin.id).next().expect("an event").kind, "begin", "another cluster ignores the event id");
}

#[test]
fn cross_origin_requests_are_rejected() {
    // Why: any website open in the browser can send requests to this machine, including through DNS rebinding.
    let cluster = ServerProcess::start("web-others", SCENARIO);
    let own = format!("http://{}", cluster.http_address);
    let port = cluster.http_address.rsplit(':').next().expect("a port");
    let (rebound, local) = (format!("evil.example:{port}"), format!("localhost:{port}"));
    let strangers: [&[(&str, &str)]; 7] = [
        &[("Host", &cluster.http_address), ("Origin", "http://evil.example")],
        &[("Host", &cluster.http_address), ("Origin", "http://127.0.0.1:1")],
        &[("Host", &cluster.http_address), ("Origin", "null")],
        &[("Host", &rebound)],
        &[("Host", &rebound), ("Origin", &format!("http://{rebound}"))],
        &[("Host", &cluster.http_address), ("Sec-Fetch-Site", "cross-site"), ("Sec-Fetch-Mode", "no-cors")],
        &[],
    ];
    for headers in strangers {
        for request in ["GET /run", "POST /command", "GET /"] {
            let (status, answer) = send(&cluster, request, headers, "pause 1");
            assert_eq!(status, 403, "{request} with {headers:?}");
            assert!(answer.lines().map_while(Result::ok).all(|line| !line.contains("cluster ")));
        }
    }
    assert!(!run_contains_command(&cluster, "pause"));
    let friends: [&[(&str, &str)]; 3] =
        [&[("Host", &cluster.http_address), ("Origin", &own)], &[("Host", &local)], &[("Host", &format!("[::1]:{port}"))]];
    for headers in friends {
        assert_eq!(send(&cluster, "POST /command", headers, "pause 1\n").0, 200, "{headers:?}");
        assert_eq!(command(&cluster, "resume 1").0, 200);
    }
    assert!(run_contains_command(&cluster, "pause"));
}

#[test]
fn the_page_uses_another_port_if_its_port_is_taken() {
    // Why: many programs listen on 8080, and a user who only needs the cluster should not have to configure the page.
    let taken = TcpListener::bind("127.0.0.1:0").expect("a port");
    let port = taken.local_addr().expect("its address").port();
    let cluster = ServerProcess::start_with("web-taken", SCENARIO, &["--page", &port.to_string()]);
    assert_ne!(cluster.http_address, format!("127.0.0.1:{port}"));
    assert_eq!(command(&cluster, "describe brokers").0, 200);
}

#[test]
fn events_are_not_buffered_for_a_stalled_subscriber() {
    // Why: a laptop that sleeps with the page open must not exhaust the server's memory. Missed events are generated only when the
    // subscriber reads again.
    let cluster = ServerProcess::start("web-slow", SCENARIO);
    let mut events = follow(&cluster, "");
    assert_eq!(events.next().expect("the run so far").kind, "begin");
    let (line, lines) = (format!("producer p2 client.rack={}", "x".repeat(1 << 20)), 15);
    for number in 0..lines {
        assert_eq!(command(&cluster, &line.replace("p2", &format!("q{number}"))).0, 200);
        sleep(Duration::from_millis(60));
    }
    let sizes: Vec<usize> = events
        .filter(|event| event.kind == "more")
        .map(|event| event.data.len() - 1)
        .scan(0, |sum, size| {
            let before = *sum;
            *sum += size;
            (before < lines).then_some(size)
        })
        .collect();
    assert_eq!(sizes.iter().sum::<usize>(), lines);
    assert!(sizes.iter().any(|size| *size > 3), "{sizes:?}");
}

#[test]
fn history_older_than_the_retention_period_is_discarded() {
    // Why: a cluster that runs for days must use bounded memory, and its page must open quickly. Its file keeps the whole run.
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join("kept.txt");
    let scenario = format!("{SCENARIO}promise stored-once\n");
    let cluster = ServerProcess::start_with("web-keep", &scenario, &["--page", "0", "--keep", "500ms", "--save", &file.to_string_lossy()]);
    assert_eq!(command(&cluster, "produce p1 orders value=1\n").0, 200);
    let begin = (0..2_400).find_map(|_| {
        sleep(Duration::from_millis(50));
        follow(&cluster, "").next().filter(|event| event.data[0].starts_with("world "))
    });
    let run = begin.expect("a run that begins with a snapshot").data.join("\n");
    let player = Player::open(&format!("{run}\nproduce p1 orders value=2\n")).expect("the run opens");
    assert_eq!(player.lab.world().ledger.acknowledged_count(&TopicPartition::new(&"orders".into(), 0)), 2);
    // The promise is still there, but the rest of a run can't show that it was kept.
    let review = player.lab.review();
    let verdicts = Vec::from_iter(review.verdicts.iter().map(|verdict| (verdict.promise.to_string(), verdict.gap)));
    assert_eq!(verdicts, [("promise stored-once".to_owned(), Some(Gap::PartialRecording))]);
    assert!(!review.has_passed());

    cluster.interrupt();
    let whole = Player::open(&fs::read_to_string(file).expect("the file")).expect("the run opens").lab;
    assert!(whole.review().has_passed() && whole.mismatch().is_none());
}
