//! Tests what is measured in bytes: the quotas of clients, history from `fill`, and the sizes of log directories.

use crate::cluster::{ServerProcess, send_request, wait_until};
use crate::saving::{ONE_BROKER, new_path, program};
use crate::web::command;
use crate::{batch, metadata, produce, read, write};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::record::RecordBatch;
use kafka_wire::alter_client_quotas_request::{EntityData, EntryData, OpData};
use kafka_wire::fetch_request::{FetchPartition, FetchTopic};
use kafka_wire::{AlterClientQuotasRequest, DescribeClientQuotasRequest, DescribeLogDirsRequest, FetchRequest, Response};

/// Without its own retention, the server would soon delete all but the last 256 MB of a history.
const KEEP_ALL: &str = "config orders retention.bytes=-1\n";

/// Sets one quota, and returns the error code and its message.
fn set_quota(cluster: &ServerProcess, entity: &[(&str, Option<&str>)], key: &str, value: f64) -> (i16, String) {
    let entity = entity.iter().map(|(kind, name)| EntityData { entity_type: (*kind).into(), entity_name: name.map(Into::into) });
    let entries = vec![EntryData { entity: entity.collect(), ops: vec![OpData { key: key.into(), value, remove: false }] }];
    match send_request(&cluster.bootstrap, AlterClientQuotasRequest { entries, validate_only: false }) {
        Some(Response::AlterClientQuotas(altered)) => {
            (altered.entries[0].error_code, altered.entries[0].error_message.as_deref().unwrap_or_default().to_owned())
        }
        other => panic!("{other:?}"),
    }
}

/// Lists all quotas as `CLIENT KEY=VALUE`, with `*` for the default.
fn quotas(cluster: &ServerProcess) -> Vec<String> {
    let Some(Response::DescribeClientQuotas(described)) = send_request(&cluster.bootstrap, DescribeClientQuotasRequest::default()) else {
        panic!("no DescribeClientQuotas response")
    };
    let lines = described.entries.iter().flatten().flat_map(|entry| {
        let client = entry.entity[0].entity_name.as_deref().unwrap_or("*");
        entry.values.iter().map(move |quota| format!("{client} {}={}", quota.key, quota.value))
    });
    lines.collect()
}

fn topic_id(cluster: &ServerProcess) -> u128 {
    metadata(&cluster.bootstrap).expect("metadata").topics[0].topic_id
}

#[test]
fn quotas_of_clients_and_of_the_scenario_are_described() {
    // Why: an operator's script checks what it has set.
    let cluster = ServerProcess::start("quotas", &format!("{ONE_BROKER}config client=billing consumer_byte_rate=3000\n"));
    assert_eq!(set_quota(&cluster, &[("client-id", Some("billing"))], "producer_byte_rate", 2e10).0, 0);
    assert_eq!(set_quota(&cluster, &[("client-id", None)], "consumer_byte_rate", 1e3).0, 0);
    let expected = ["* consumer_byte_rate=1000", "billing consumer_byte_rate=3000", "billing producer_byte_rate=20000000000"];
    wait_until("the broker knows the quotas", || quotas(&cluster) == expected);
}

#[test]
fn a_quota_that_is_not_simulated_is_refused() {
    // Why: a test of a throttled application would pass although nothing was throttled.
    let cluster = ServerProcess::start("refused-quotas", ONE_BROKER);
    let (client, user) = (("client-id", Some("checkout")), ("user", Some("alice")));
    for (entity, key) in [
        (&[user][..], "producer_byte_rate"),
        (&[user, client], "producer_byte_rate"),
        (&[("ip", None)], "connection_creation_rate"),
        (&[client], "request_percentage"),
        (&[client], "controller_mutation_rate"),
    ] {
        let (error, message) = set_quota(&cluster, entity, key, 10.0);
        assert!(error == ErrorCode::InvalidRequest.code() && message.contains("not simulated"), "{entity:?} {key}: {message}");
    }
    assert_eq!(quotas(&cluster), [""; 0]);
}

#[test]
fn a_producer_over_its_quota_is_throttled_also_in_the_replay() {
    // Why: a client slows down only if it is told to, and its records must still be stored.
    let saved = new_path("produce-quota.run").display().to_string();
    let cluster = ServerProcess::start_with("produce-quota", ONE_BROKER, &["--page", "0", "--save", &saved]);
    let request = produce(topic_id(&cluster), batch(&"x".repeat(20_000)));
    let send = || match send_request(&cluster.bootstrap, request.clone()) {
        Some(Response::Produce(produced)) => (produced.responses[0].partition_responses[0].error_code, produced.throttle_time_ms > 0),
        other => panic!("{other:?}"),
    };
    assert_eq!(set_quota(&cluster, &[("client-id", Some("billing"))], "producer_byte_rate", 1e3).0, 0);
    wait_until("the broker knows the quota of another client", || quotas(&cluster).len() == 1);
    assert_eq!(send(), (0, false));
    assert_eq!(set_quota(&cluster, &[("client-id", Some("checkout"))], "producer_byte_rate", 1e3).0, 0);
    wait_until("the broker knows the quota of this client", || quotas(&cluster).len() == 2);
    assert_eq!(send(), (0, true));

    cluster.interrupt();
    let replay = program(&["run", "--facts", &saved]);
    let count = |fact: &str| String::from_utf8_lossy(&replay.stdout).matches(fact).count();
    assert_eq!((count("ClientThrottled"), count("BatchAcknowledged")), (1, 2), "{replay:?}");
}

#[test]
fn a_consumer_over_its_quota_gets_a_throttle_time_and_no_records() {
    // Why: an error would reach the application, and a response without a throttle time would make it ask again at once.
    let scenario = format!("{ONE_BROKER}fill orders 1MB record=1kB\nconfig client=* consumer_byte_rate=1000\n");
    let cluster = ServerProcess::start("fetch-quota", &scenario);
    wait_until("the broker knows the quota", || !quotas(&cluster).is_empty());
    let partitions = vec![FetchPartition { partition: 0, fetch_offset: 0, partition_max_bytes: 1 << 20, ..Default::default() }];
    let topics = vec![FetchTopic { topic_id: topic_id(&cluster), partitions, ..Default::default() }];
    let fetch = || match send_request(&cluster.bootstrap, FetchRequest { topics: topics.clone(), ..Default::default() }) {
        Some(Response::Fetch(fetched)) => (fetched.error_code, fetched.throttle_time_ms > 0, fetched.responses.len()),
        other => panic!("{other:?}"),
    };
    // The first response takes what the client may save up.
    assert_eq!([fetch(), fetch()], [(0, false, 1), (0, true, 0)]);
}

#[test]
fn history_is_read_as_real_records() {
    // Why: history has no content in memory, but a client checks the checksum and the length of every record.
    let cluster = ServerProcess::start("history", &format!("{ONE_BROKER}{KEEP_ALL}fill orders 10GB record=1kB\n"));
    let bytes = read(&cluster.bootstrap, topic_id(&cluster));
    assert!((1_000_000..=1 << 20).contains(&bytes.len()), "the response fills its limit: {}", bytes.len());
    let records = RecordBatch::from_bytes(bytes, 0).and_then(RecordBatch::validated).expect("a valid batch").decode().expect("records");
    assert!(records.len() > 1_000);
    for (expected, (offset, record)) in (0..).zip(records) {
        assert_eq!((offset, record.value.map(|value| value.len())), (expected, Some(1_000)));
    }
}

#[test]
fn log_directories_report_the_sizes_of_partitions_and_of_the_disk() {
    // Why: tools that balance a cluster or warn of a full disk read these numbers.
    let cluster = ServerProcess::start("log-dirs", &format!("{ONE_BROKER}{KEEP_ALL}"));
    let sizes = || match send_request(&cluster.bootstrap, DescribeLogDirsRequest { topics: None }) {
        Some(Response::DescribeLogDirs(described)) => {
            let directory = &described.results[0];
            (directory.topics[0].partitions[0].partition_size, directory.total_bytes, directory.usable_bytes)
        }
        other => panic!("{other:?}"),
    };
    let written = batch("paid").len() as i64;
    assert_eq!(write(&cluster.bootstrap, topic_id(&cluster), batch("paid")), (0, 0));
    assert_eq!(sizes(), (written, -1, -1));

    ["disk 1 size=10GB", "fill orders 6GB record=1kB"].iter().for_each(|line| assert_eq!(command(&cluster, line).0, 200, "{line}"));
    let (size, total, usable) = sizes();
    assert!((size - written - 6_000_000_000).abs() < 1_100, "the history has its size to within a record: {size}");
    assert_eq!((total, usable), (10_000_000_000, 10_000_000_000 - size));
}
