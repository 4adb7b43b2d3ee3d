//! Tests `kafka-playground serve` with minimal clients that send Kafka protocol requests directly.

mod bytes;
mod cluster;
mod fixture;
mod hostile;
mod notices;
mod saving;
mod security;
mod test_run;
mod web;

use cluster::{ServerProcess, send_request, send_request_with_version, wait_until};
use kafka_playground::kafka::record::{Record, RecordBatch};
use kafka_wire::fetch_request::{FetchPartition, FetchTopic};
use kafka_wire::metadata_request::MetadataRequestTopic;
use kafka_wire::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_wire::{
    ApiVersionsRequest, Bytes, FetchRequest, MetadataRequest, MetadataResponse, ProduceRequest, Request, RequestHeader, Response,
};
use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::Duration;

/// The cluster that the tests use. Its broker session timeout is half a second, to keep the tests short.
const SCENARIO: &str = "\
cluster brokers=3 broker.session.timeout.ms=500 broker.heartbeat.interval.ms=100
topic orders replicas=1,2,3
";

fn metadata(address: &str) -> Option<MetadataResponse> {
    let topic = MetadataRequestTopic { name: Some("orders".into()), ..Default::default() };
    match send_request(address, MetadataRequest { topics: Some(vec![topic]), ..Default::default() })? {
        Response::Metadata(metadata) => Some(metadata),
        _ => None,
    }
}

fn leader(metadata: &MetadataResponse) -> i32 {
    metadata.topics[0].partitions[0].leader_id
}

fn address(metadata: &MetadataResponse, broker: i32) -> String {
    let broker = metadata.brokers.iter().find(|known| known.node_id == broker).expect("the broker");
    format!("{}:{}", broker.host, broker.port)
}

/// Encodes a batch with one record, as a client would send it.
fn batch(value: &str) -> Bytes {
    let record = Record {
        id: None,
        key: None,
        value: Some(value.into()),
        timestamp_ms: 1_750_000_000_000,
        coordinator: None,
        headers: None,
        filler_bytes: 0,
    };
    let (first, rest) = RecordBatch::new([record]).to_bytes(0).expect("the batch can be encoded");
    [&first[..], &rest[..]].concat().into()
}

fn produce(topic_id: u128, records: Bytes) -> ProduceRequest {
    let partition = PartitionProduceData { index: 0, records: Some(records) };
    let topic_data = vec![TopicProduceData { topic_id, partition_data: vec![partition], ..Default::default() }];
    ProduceRequest { acks: -1, timeout_ms: 5_000, topic_data, ..Default::default() }
}

fn write(address: &str, topic_id: u128, records: Bytes) -> (i16, i64) {
    let Some(Response::Produce(produced)) = send_request(address, produce(topic_id, records)) else { panic!("no Produce response") };
    let partition = &produced.responses[0].partition_responses[0];
    (partition.error_code, partition.base_offset)
}

fn read(address: &str, topic_id: u128) -> Bytes {
    let partition = FetchPartition { partition: 0, fetch_offset: 0, partition_max_bytes: 1 << 20, ..Default::default() };
    let topics = vec![FetchTopic { topic_id, partitions: vec![partition], ..Default::default() }];
    let Some(Response::Fetch(fetched)) =
        send_request(address, FetchRequest { max_wait_ms: 5_000, min_bytes: 1, topics, ..Default::default() })
    else {
        panic!("no Fetch response")
    };
    fetched.responses[0].partitions[0].records.clone().expect("records")
}

#[test]
fn a_client_writes_and_reads_while_a_broker_dies() {
    // Why: users inject faults into this cluster while their applications use it. Acknowledged records must survive the loss of the leader.
    let mut cluster = ServerProcess::start("a-broker-dies", SCENARIO);
    let sent = batch("paid");

    let before = metadata(&cluster.bootstrap).expect("metadata");
    let (first, topic_id) = (address(&before, 1), before.topics[0].topic_id);
    assert_eq!((leader(&before), write(&first, topic_id, sent.clone())), (1, (0, 0)));
    // The leader sets the batch's base offset and leader epoch. The remaining bytes are unchanged.
    assert_eq!(read(&first, topic_id)[16..], sent[16..]);

    cluster.command("kill 1");
    let latest = || metadata(&address(&before, 2)).expect("metadata");
    wait_until("there is a new leader", || leader(&latest()) > 1);
    let after = latest();
    assert!(TcpStream::connect(&first).is_err(), "a dead broker's port refuses connections");
    let second = address(&after, leader(&after));
    assert_eq!(write(&second, topic_id, sent.clone()), (0, 1));
    let records = read(&second, topic_id);
    assert_eq!((&records[16..sent.len()], &records[sent.len() + 16..]), (&sent[16..], &sent[16..]));
}

#[test]
#[cfg(target_os = "linux")]
fn a_dead_broker_keeps_its_port() {
    // Why: the OS gave it to the cluster of a parallel test. The clients then wrote to that one, and both reports were wrong.
    let mut cluster = ServerProcess::start("keeps-port", "cluster brokers=2\n");
    let second = address(&metadata(&cluster.bootstrap).expect("metadata"), 2);
    cluster.command("kill 2");
    wait_until("the broker refuses connections", || TcpStream::connect(&second).is_err());
    assert_eq!(web::command(&cluster, "wait 200ms").0, 200);
    // Without SO_REUSEADDR, this succeeds for the same ports that the OS may hand out.
    let bound = tokio::net::TcpSocket::new_v4().expect("a socket").bind(second.parse().expect("an address"));
    assert!(bound.is_err() && TcpStream::connect(&second).is_err());
}

#[test]
fn a_broker_that_is_still_starting_refuses_connections() {
    // Why: it answered that there are no brokers, and librdkafka never connected again. On Kafka 3.9.1, the port is closed meanwhile.
    let cluster = ServerProcess::start("starting", "cluster brokers=3 profile=3.9-zk\ntopic orders replicas=1,2,3\n");
    assert!(TcpStream::connect(&cluster.bootstrap).is_ok());
    for line in ["kill 1", "wait 1ms", "start 1", "wait 1s"] {
        assert_eq!(web::command(&cluster, line).0, 200, "{line}");
    }
    assert!(TcpStream::connect(&cluster.bootstrap).is_err());
}

#[test]
fn a_new_leader_of_several_partitions_is_listed_once() {
    // Why: Java clients collect NodeEndpoints into a map. A duplicate makes `poll()` throw, which would crash Kafka Streams in every
    // rolling restart.
    let cluster = ServerProcess::start("listed-once", "cluster brokers=3\ntopic orders replicas=2,1/2,1\n");
    let metadata = metadata(&cluster.bootstrap).expect("metadata");
    let (follower, topic_id) = (address(&metadata, 1), metadata.topics[0].topic_id);

    let mut request = produce(topic_id, batch("paid"));
    request.topic_data[0].partition_data.push(PartitionProduceData { index: 1, records: Some(batch("paid")) });
    let Some(Response::Produce(produced)) = send_request(&follower, request) else { panic!("no Produce response") };
    assert_eq!(produced.node_endpoints.iter().map(|node| node.node_id).collect::<Vec<_>>(), [2]);

    // Fetch from broker 3, which has no replica. A broker with a follower replica would serve the fetch itself.
    let partitions = [0, 1].map(|partition| FetchPartition { partition, partition_max_bytes: 1 << 20, ..Default::default() }).into();
    let request = FetchRequest { topics: vec![FetchTopic { topic_id, partitions, ..Default::default() }], ..Default::default() };
    let Some(Response::Fetch(fetched)) = send_request(&address(&metadata, 3), request) else { panic!("no Fetch response") };
    assert_eq!(fetched.node_endpoints.iter().map(|node| node.node_id).collect::<Vec<_>>(), [2]);
}

#[test]
fn api_versions_3_lists_no_feature_with_minimum_0() {
    // Why: Java clients 3.3 to 3.7 use ApiVersions version 3. They throw on a feature whose minimum level is 0, and then cannot connect at
    // all.
    let cluster = ServerProcess::start("old-features", SCENARIO);
    let request = ApiVersionsRequest { client_software_name: "java".into(), client_software_version: "3.7".into(), ..Default::default() };
    let minimums = |version: i16| match send_request_with_version(&cluster.bootstrap, request.clone().into(), version) {
        Some(Response::ApiVersions(response)) => response.supported_features.iter().map(|feature| feature.min_version).collect::<Vec<_>>(),
        other => panic!("{other:?}"),
    };
    assert!(!minimums(3).contains(&0) && minimums(4).contains(&0));
}

#[test]
fn a_client_that_exits_during_a_fetch_reads_nothing_more() {
    // Why: the server noticed the closed socket only when it answered the fetch, so records counted as read by a process that was gone.
    let cluster = ServerProcess::start("exits-during-a-fetch", SCENARIO);
    let known = metadata(&cluster.bootstrap).expect("metadata");
    let partitions = vec![FetchPartition { partition: 0, fetch_offset: 0, partition_max_bytes: 1 << 20, ..Default::default() }];
    let topics = vec![FetchTopic { topic_id: known.topics[0].topic_id, partitions, ..Default::default() }];
    let fetch = FetchRequest { max_wait_ms: 120_000, min_bytes: 1, topics, ..Default::default() };
    let mut socket = TcpStream::connect(address(&known, leader(&known))).expect("a connection");
    // librdkafka often has metadata requests waiting behind its fetch.
    for request in [Request::from(fetch), MetadataRequest::default().into(), MetadataRequest::default().into()] {
        let header = RequestHeader { api: request.api(), version: *request.api().versions().end(), correlation_id: 7, client_id: None };
        socket.write_all(&request.encode(&header)).expect("a request");
    }
    socket.shutdown(Shutdown::Write).expect("an open socket");
    socket.set_read_timeout(Some(Duration::from_secs(100))).expect("a timeout");
    assert_eq!(socket.read(&mut [0]).expect("the server closes the connection"), 0);
}

#[test]
fn an_offset_for_a_time_skips_deleted_records() {
    // Why: the only match of a batch was below the log start, and the server answered that there is no such record. Kafka 4.4.0 goes on to
    // the next batch (`FileRecords.searchForTimestamp`).
    use kafka_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
    use kafka_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
    const BASE_MS: i64 = 1_750_000_000_000;
    let cluster = ServerProcess::start("offset-for-time", "cluster brokers=1\ntopic orders retention.ms=-1\n");
    let topic_id = metadata(&cluster.bootstrap).expect("metadata").topics[0].topic_id;
    for times in [&[100, 90][..], &[150]] {
        let record = |ms: &i64| Record {
            id: None,
            key: None,
            value: Some("v".into()),
            timestamp_ms: BASE_MS + ms,
            coordinator: None,
            headers: None,
            filler_bytes: 0,
        };
        let (first, rest) = RecordBatch::new(times.iter().map(record)).to_bytes(0).expect("the batch can be encoded");
        assert_eq!(write(&cluster.bootstrap, topic_id, [&first[..], &rest[..]].concat().into()).0, 0);
    }
    let offset_for = |ms: i64| {
        let partitions = vec![ListOffsetsPartition { timestamp: BASE_MS + ms, ..Default::default() }];
        let topics = vec![ListOffsetsTopic { name: "orders".into(), partitions }];
        let request = kafka_wire::ListOffsetsRequest { replica_id: -1, topics, ..Default::default() };
        let Some(Response::ListOffsets(listed)) = send_request(&cluster.bootstrap, request) else { panic!("no ListOffsets response") };
        listed.topics[0].partitions[0].offset
    };
    assert_eq!(offset_for(95), 0);
    let topics =
        vec![DeleteRecordsTopic { name: "orders".into(), partitions: vec![DeleteRecordsPartition { partition_index: 0, offset: 1 }] }];
    send_request(&cluster.bootstrap, kafka_wire::DeleteRecordsRequest { topics, timeout_ms: 5_000 }).expect("a response");
    assert_eq!([90, 95, 151].map(offset_for), [1, 2, -1]);
}
