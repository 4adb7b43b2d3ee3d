//! Tests with clients that send malformed requests. `FRAMES=1000000 cargo test --release -p kafka-playground-cli malformed` sends a million.

use crate::cluster::{ServerProcess, send_request};
use kafka_playground::sim::rng::Rng;
use kafka_wire::{Bytes, MetadataRequest, Request, RequestHeader, Response};
use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

/// Returns request frames serialized by Kafka's own classes, without the length prefix.
fn requests() -> Vec<Vec<u8>> {
    let frames = include_str!("../../../wire/tests/kafka/frames.txt").lines().filter(|line| line.contains("Request "));
    // Skip UnregisterBroker, which would legitimately remove a broker from the cluster.
    let frames = frames.filter(|line| !line.starts_with("UnregisterBroker"));
    let hex = frames.map(|line| line.rsplit(' ').next().expect("a frame"));
    hex.map(|hex| (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).expect("hex")).collect()).collect()
}

/// Whether the cluster still answers a Metadata request from another client and lists all three brokers.
fn is_healthy(cluster: &ServerProcess) -> bool {
    matches!(send_request(&cluster.bootstrap, MetadataRequest::default()), Some(Response::Metadata(metadata)) if metadata.brokers.len() == 3)
}

#[test]
fn malformed_requests_do_not_affect_other_clients() {
    // Why: one client that sends an invalid request must not crash the cluster for all other clients.
    let cluster = ServerProcess::start("hostile", "cluster brokers=3\ntopic é1 replicas=1,2,3\n");
    let mut rng = Rng::stream(1, "hostile");
    let frames = requests();
    let count: usize = std::env::var("FRAMES").map_or(3_000, |count| count.parse().expect("a number"));
    let mut socket = TcpStream::connect(&cluster.bootstrap).expect("a connection");
    for number in 0..count {
        let mut frame = frames[rng.below(frames.len() as u64) as usize].clone();
        for _ in 0..rng.below(4) {
            let at = rng.below(frame.len() as u64) as usize;
            frame[at] = [0, 1, 0x7f, 0x80, 0xff, rng.below(256) as u8][rng.below(6) as usize];
        }
        let mut body = Bytes::from(frame.clone());
        let makes_sense = RequestHeader::decode(&mut body).and_then(|header| Request::decode(&header, body)).is_ok();
        // Skip most undecodable frames, because they only close the connection.
        if !makes_sense && rng.below(50) > 0 {
            continue;
        }
        let length = frame.len() as u32;
        let sent = socket.write_all(&[&length.to_be_bytes()[..], &frame].concat());
        if !makes_sense || sent.is_err() || rng.below(20) == 0 {
            socket = TcpStream::connect(&cluster.bootstrap).expect("the cluster still listens");
        }
        if number % 1_000 == 0 {
            assert!(is_healthy(&cluster), "after {number} frames");
        }
    }
    assert!(is_healthy(&cluster));
}

#[test]
fn a_frame_that_is_too_long_closes_the_connection() {
    // Why: browsers and TLS clients connect to this port by mistake, and should not hang while waiting for a response.
    let cluster = ServerProcess::start("too-long", "cluster brokers=3\n");
    for greeting in [&b"GET / HTTP/1.1\r\n\r\n"[..], b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03"] {
        let mut socket = TcpStream::connect(&cluster.bootstrap).expect("a connection");
        socket.set_read_timeout(Some(Duration::from_secs(120))).expect("a timeout");
        socket.write_all(greeting).expect("the write succeeds");
        let end = socket.read(&mut [0; 1]);
        assert!(matches!(&end, Ok(0)) || end.is_err_and(|error| error.kind() == ErrorKind::ConnectionReset));
    }
    assert!(is_healthy(&cluster));
}
