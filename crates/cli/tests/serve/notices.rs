//! Tests that the server says so whenever it ignores a request or a setting, or takes records away.

use crate::cluster::{ServerProcess, send_request, send_request_with_version, wait_until};
use crate::{SCENARIO, address, batch, metadata, write};
use kafka_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_wire::{ApiVersionsRequest, CreateTopicsRequest, ListOffsetsRequest, Response};
use std::io::Write;
use std::net::TcpStream;
use std::path::Path;

const ONE_BROKER: &str = "cluster brokers=1 default.replication.factor=1 min.insync.replicas=1\ntopic orders replicas=1\n";

fn log_start_offset(address: &str) -> Option<i64> {
    let partitions = vec![ListOffsetsPartition { timestamp: -2, ..Default::default() }];
    let topics = vec![ListOffsetsTopic { name: "orders".into(), partitions }];
    let Response::ListOffsets(listed) = send_request(address, ListOffsetsRequest { replica_id: -1, topics, ..Default::default() })? else {
        return None;
    };
    Some(listed.topics[0].partitions[0].offset)
}

#[test]
fn a_setting_without_effect_is_reported() {
    // Why: a test that relies on the setting would otherwise pass or fail for a reason that its author cannot see.
    let cluster = ServerProcess::start("ignored-setting", SCENARIO);
    let configs = vec![CreatableTopicConfig { name: "compression.type".into(), value: Some("zstd".into()) }];
    let topics = vec![CreatableTopic { name: "packed".into(), num_partitions: 1, replication_factor: 1, configs, ..Default::default() }];
    send_request(&cluster.bootstrap, CreateTopicsRequest { topics, timeout_ms: 5_000, ..Default::default() }).expect("a response");
    cluster.assert_prints("compression.type");
}

#[test]
fn an_api_that_is_not_served_is_logged_by_name() {
    // Why: the client sees only a closed connection, and few users know the numbers of the APIs.
    let cluster = ServerProcess::start("unserved-api", SCENARIO);
    let mut socket = TcpStream::connect(&cluster.bootstrap).expect("a connection");
    socket.write_all(&[0, 0, 0, 11, 0, 88, 0, 0, 0, 0, 0, 7, 255, 255, 0]).expect("the request is sent");
    cluster.assert_prints("StreamsGroupHeartbeat");
}

#[test]
fn a_profile_announces_no_version_newer_than_its_release() {
    // Why: clients choose their behaviour by these versions, such as transactions with or without KIP-890.
    let newest_produce = |profile: &str| {
        let cluster = ServerProcess::start(&format!("versions-{profile}"), &format!("cluster brokers=3 profile={profile}\n"));
        let Some(Response::ApiVersions(versions)) = send_request_with_version(&cluster.bootstrap, ApiVersionsRequest::default().into(), 0)
        else {
            panic!("no ApiVersions response")
        };
        versions.api_keys.iter().find(|api| api.api_key == 0).map(|api| api.max_version)
    };
    assert_eq!(["2.3-zk", "3.9-zk"].map(newest_produce), [Some(7), Some(11)]);
}

#[test]
fn records_deleted_at_the_memory_limit_are_reported() {
    // Why: a consumer that starts late would skip these records, although no retention of the user's applies.
    let cluster = ServerProcess::start("memory-limit", ONE_BROKER);
    let metadata = metadata(&cluster.bootstrap).expect("metadata");
    let (leader, megabyte) = (address(&metadata, 1), batch(&"x".repeat(1_000_000)));
    for offset in 0..320 {
        assert_eq!(write(&leader, metadata.topics[0].topic_id, megabyte.clone()), (0, offset));
    }
    cluster.assert_prints("of orders-0, whether they were read or not");
    assert!(log_start_offset(&leader) > Some(0));
}

#[test]
fn records_that_a_saved_run_lacks_are_reported_and_not_offered() {
    // Why: consumers would otherwise wait for ever at offsets whose records the server does not have.
    let saved = Path::new(env!("CARGO_TARGET_TMPDIR")).join("omitted.run");
    _ = std::fs::remove_file(&saved);
    let cluster = ServerProcess::start_with("saving", ONE_BROKER, &["--page", "0", "--save", &saved.to_string_lossy()]);
    let metadata = metadata(&cluster.bootstrap).expect("metadata");
    assert_eq!(write(&cluster.bootstrap, metadata.topics[0].topic_id, batch(&"x".repeat(100_000))), (0, 0));
    let read = || std::fs::read_to_string(&saved).unwrap_or_default();
    let length = read().len();
    // Later requests are saved after the write.
    wait_until("the write is saved", || log_start_offset(&cluster.bootstrap).is_some() && read().len() > length + 2_000);
    drop(cluster);

    let restored = ServerProcess::start("restoring", &read());
    restored.assert_prints("does not contain the records of orders-0 before offset 1");
    wait_until("the log starts after the omitted record", || log_start_offset(&restored.bootstrap) == Some(1));
}
