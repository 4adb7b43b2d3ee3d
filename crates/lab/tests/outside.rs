//! Tests stock clients: real programs that a server connects to the simulated cluster.
//!
//! A stock client must see the behaviour of a real cluster. Everything that it has sent takes effect. It is notified at once when a
//! connection closes, but never when a machine is unreachable. Every replay must reproduce the client's actions.

use crate::stock_clients::{
    API_VERSIONS_REQUEST, TestServer, batch, compressed, fetch, fetch_all, log, partition, produce, produce_to, seal,
};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use kafka_lab::cluster::{OutsideFailure, OutsideReply, OutsideWriteResult};
use kafka_lab::kafka::errors::ErrorCode;
use kafka_lab::kafka::fact::Fact;
use kafka_lab::kafka::metadata::ConfigResource;
use kafka_lab::kafka::protocol::group::{ConsumerGroupHeartbeat, GroupRequest, GroupResponse};
use kafka_lab::kafka::protocol::share::ShareRequest;
use kafka_lab::kafka::protocol::{AdminRequest, AlterConfigOp, Request, Response};
use kafka_lab::kafka::record::format::HEADER_BYTES;
use kafka_lab::kafka::record::{RecordBatch, RecordsUnavailable, TopicPartition};
use kafka_lab::lab::player::Player;
use kafka_lab::lab::why::{CauseKind, CauseStep, WhyTarget, cause_chain};
use kafka_lab::language::command::{Command, Library, Outside};
use kafka_lab::sim::rng::Rng;
use kafka_lab::sim::{MILLISECOND, NodeId, SECOND};
use kafka_lab::world::canon;
use std::collections::BTreeMap;
use std::io::Write;
use std::rc::Rc;

// Why: clients pipeline requests, and match responses to requests by their order.
#[test]
fn responses_come_in_request_order_on_a_connection() {
    let mut server = TestServer::new();
    server.connect(7, "checkout", 1);
    server.connect(8, "checkout", 1);
    server.request(7, 1, fetch(&server, 0));
    server.request(7, 2, produce(-1, &["a", "b"]));
    server.request(7, 3, API_VERSIONS_REQUEST);
    server.request(8, 1, API_VERSIONS_REQUEST);
    server.run(SECOND);
    assert_eq!(server.take_reply_summary(), "8:1 7:1 7:2 7:3", "the fetch waits for records, and holds back its own connection only");
    server.request(8, 2, fetch(&server, 0));
    server.run(SECOND);
    let [OutsideReply::Response { response: Response::Fetch(read), .. }] = &server.replies[..] else { panic!("{:?}", server.replies) };
    assert_eq!((read[0].error, read[0].batches.len(), read[0].high_watermark), (ErrorCode::None, 1, 2));
}

// Why: with acks=0 the client expects no response. If it got one, it would mistake it for the response to its next request.
#[test]
fn a_produce_request_with_acks_0_gets_no_response() {
    let mut server = TestServer::new();
    server.connect(1, "careless", 1);
    server.request(1, 1, produce(0, &["a"]));
    server.close(1);
    server.run(SECOND);
    assert_eq!(server.take_reply_summary(), "");
    let log = server.world.brokers.get(&1).and_then(|broker| broker.log(&partition())).expect("a log");
    assert_eq!(log.end_offset(), 1, "a request sent before the connection closed is still processed");
}

// Why: a client looks for another broker as soon as a connection closes. If the connection stays open, the client waits for its own
// timeout.
#[test]
fn a_killed_broker_closes_its_connections_and_one_without_power_falls_silent() {
    let mut server = TestServer::new();
    for (connection, broker) in [(1, 1), (2, 2), (3, 3)] {
        server.connect(connection, "checkout", broker);
    }
    server.apply_line("kill 1");
    server.apply_line("power-loss 2");
    (1..=3).for_each(|connection| server.request(connection, 1, API_VERSIONS_REQUEST));
    server.run(30 * SECOND);
    assert_eq!(server.take_reply_summary(), "1:closed 3:1", "broker 2 does not respond");
    server.connect(4, "checkout", 1);
    server.connect(5, "checkout", 2);
    server.request(5, 1, API_VERSIONS_REQUEST);
    server.run(SECOND);
    assert_eq!(
        server.take_reply_summary(),
        "4:closed",
        "broker 1 refuses connections, and a machine without power ignores new connections"
    );
    server.apply_line("start 2");
    server.run(200 * SECOND);
    assert_eq!(server.take_reply_summary(), "5:closed 2:closed", "a restarted machine resets unknown connections");
}

// Why: the kernel accepts connections for a paused process. A real client then sends its requests, and would wait forever if they were
// lost.
#[test]
fn requests_to_a_paused_broker_are_queued() {
    let mut server = TestServer::new();
    server.connect(1, "checkout", 1);
    server.apply_line("pause 1");
    server.connect(2, "checkout", 1);
    server.request(1, 1, API_VERSIONS_REQUEST);
    server.request(2, 1, API_VERSIONS_REQUEST);
    server.request(2, 2, produce(1, &["a"]));
    server.run(2 * SECOND);
    assert_eq!(server.take_reply_summary(), "");
    server.apply_line("resume 1");
    server.run(SECOND);
    assert_eq!(server.take_reply_summary(), "1:1 2:1 2:2");
}

// Why: a user who cuts off one client wants to see how that client reacts, with the other clients unaffected.
#[test]
fn a_cut_link_affects_one_client() {
    let mut server = TestServer::new();
    server.connect(1, "checkout", 1);
    server.connect(2, "checkout", 2);
    server.connect(3, "billing", 1);
    server.apply_line("cut 1 checkout");
    (1..=3).for_each(|connection| server.request(connection, 1, API_VERSIONS_REQUEST));
    server.run(SECOND);
    assert_eq!(server.take_reply_summary(), "2:1 3:1");
    server.apply_line("heal");
    server.run(10 * SECOND);
    assert_eq!(server.take_reply_summary(), "1:1", "TCP retransmits the data once the link is healed");
    server.apply_line("slow 1 checkout latency=100ms");
    server.request(1, 2, API_VERSIONS_REQUEST);
    server.run(199 * MILLISECOND);
    assert_eq!(server.take_reply_summary(), "");
    server.run(MILLISECOND);
    assert_eq!(server.take_reply_summary(), "1:2");
}

// Why: the page lets a user freeze or kill a stock client without touching the client's real process.
#[test]
fn a_client_can_be_frozen_and_killed() {
    let mut server = TestServer::new();
    server.connect(1, "checkout", 1);
    server.connect(2, "checkout", 2);
    server.apply_line("freeze checkout");
    server.request(1, 1, API_VERSIONS_REQUEST);
    server.run(SECOND);
    assert_eq!(server.take_reply_summary(), "", "the cluster receives nothing from a frozen client");
    server.apply_line("thaw checkout");
    server.run(SECOND);
    assert_eq!(server.take_reply_summary(), "1:1");
    server.apply_line("kill checkout");
    assert_eq!(server.take_reply_summary(), "1:closed 2:closed");
    server.request(1, 2, API_VERSIONS_REQUEST);
    server.connect(3, "checkout", 1);
    server.request(3, 1, API_VERSIONS_REQUEST);
    server.run(SECOND);
    assert_eq!(server.take_reply_summary(), "3:1", "a closed connection is ignored, and the client may reconnect");
}

// Why: admin tools change list settings item by item, restore defaults, and validate a change without applying it.
#[test]
fn admin_requests_support_operations_that_have_no_command() {
    let mut server = TestServer::new();
    server.connect(1, "tool", 2);
    let mut call = 0;
    let mut ask = |server: &mut TestServer, request: AdminRequest| {
        call += 1;
        server.request(1, call, Request::Admin(request));
        server.run(SECOND);
        match server.replies.pop() {
            Some(OutsideReply::Response { response: Response::Admin, .. }) => ErrorCode::None,
            Some(OutsideReply::Response { response: Response::Refused(refused), .. }) => refused.error,
            other => panic!("{other:?}"),
        }
    };
    let alter = |name: &str, op: AlterConfigOp| {
        let resource = ConfigResource::Topic("orders".into());
        AdminRequest::AlterConfigs { resource, configs: vec![(name.into(), op)] }
    };
    let config = |server: &TestServer, name: &str| {
        let metadata = server.world.metadata().expect("metadata");
        metadata.topic_config(&"orders".into(), name).map_or("default".to_owned(), |value| value.to_string())
    };

    assert_eq!(ask(&mut server, alter("cleanup.policy", AlterConfigOp::Append("compact".into()))), ErrorCode::None);
    assert_eq!(config(&server, "cleanup.policy"), "delete,compact", "an item is added to the default");
    assert_eq!(ask(&mut server, alter("cleanup.policy", AlterConfigOp::Subtract("delete".into()))), ErrorCode::None);
    assert_eq!(config(&server, "cleanup.policy"), "compact");
    assert_eq!(ask(&mut server, alter("cleanup.policy", AlterConfigOp::Delete)), ErrorCode::None);
    assert_eq!(config(&server, "cleanup.policy"), "default");
    assert_eq!(ask(&mut server, alter("retention.ms", AlterConfigOp::Append("5".into()))), ErrorCode::InvalidConfig, "it is not a list");

    let more = |replicas: Option<Vec<Vec<i32>>>| AdminRequest::CreatePartitions { topic: "orders".into(), count: 3, replicas };
    let partitions =
        |server: &TestServer| server.world.metadata().expect("metadata").topics.get("orders").expect("the topic").partitions.len();
    assert_eq!(ask(&mut server, AdminRequest::Validate(Box::new(more(None)))), ErrorCode::None);
    assert_eq!(partitions(&server), 2, "the request was only validated");
    assert_eq!(ask(&mut server, more(Some(vec![vec![1, 2]]))), ErrorCode::InvalidReplicaAssignment, "the others have three replicas");
    assert_eq!(ask(&mut server, more(Some(vec![vec![3, 1, 2]]))), ErrorCode::None);
    let added = TopicPartition::new(&"orders".into(), 2);
    assert_eq!(server.world.metadata().expect("metadata").partition(&added).expect("the new one").replicas, [3, 1, 2]);
}

// Why: a cluster runs for days, and many tests give their clients a new name each time.
#[test]
fn disconnected_clients_are_evicted() {
    let mut server = TestServer::new();
    server.connect(0, "checkout", 1);
    for connection in 1..1_500 {
        server.connect(connection, &format!("test-{connection}"), 1);
        server.close(connection);
    }
    assert_eq!(server.world.clients.len(), 1 + 1_001);
    assert!(server.world.client("test-1").is_none() && server.world.client("test-1499").is_some());
    server.request(0, 1, API_VERSIONS_REQUEST);
    server.run(SECOND);
    assert_eq!(server.take_reply_summary(), "0:1", "a connected client is kept");
}

#[test]
fn share_groups_can_be_deleted_once_they_are_empty() {
    // Why: a share group's offsets are spread over share coordinators. A later group with the same name must not inherit them.
    let mut server = TestServer::new();
    server.apply_line("share s1 topics=orders group=work");
    server.run(10 * SECOND);
    let coordinator = server.world.coordinator("work").expect("a coordinator");
    server.connect(1, "tool", coordinator);
    let mut call = 0;
    let mut delete = |server: &mut TestServer, topic: Option<&str>| {
        call += 1;
        let request = ShareRequest::DeleteOffsets { group: "work".into(), topic: topic.map(Into::into) };
        server.request(1, call, Request::Share(request));
        server.run(SECOND);
        match server.replies.pop() {
            Some(OutsideReply::Response { response: Response::Share(_), .. }) => ErrorCode::None,
            Some(OutsideReply::Response { response: Response::Error(error), .. }) => error,
            other => panic!("{other:?}"),
        }
    };
    let known = |server: &TestServer| server.world.brokers.values().flat_map(|broker| broker.share.coordinator.states("work")).count();
    assert_eq!(known(&server), 2);
    assert_eq!(delete(&mut server, None), ErrorCode::NonEmptyGroup);
    server.apply_line("close s1");
    server.run(SECOND);
    assert_eq!(delete(&mut server, Some("clicks")), ErrorCode::UnknownTopicOrPartition);
    assert_eq!(delete(&mut server, Some("orders")), ErrorCode::None);
    assert_eq!(known(&server), 0);
    assert_eq!(delete(&mut server, None), ErrorCode::None);
    assert_eq!(delete(&mut server, None), ErrorCode::GroupIdNotFound);
}

// Why: franz-go omits a static member's instance id once the member has joined. The group must still know which member to replace when that
// instance restarts.
#[test]
fn a_static_member_need_not_repeat_its_instance() {
    let mut server = TestServer::new();
    server.connect(1, "billing", 1);
    server.request(1, 0, Request::Group(GroupRequest::FindCoordinator { group: "billing".into() }));
    server.run(5 * SECOND);
    server.connect(2, "billing", server.world.coordinator("billing").expect("a coordinator"));
    let mut heartbeat = |member: &str, epoch: i32, instance: Option<&str>| {
        let joins = epoch == 0;
        let heartbeat = ConsumerGroupHeartbeat {
            group: "billing".into(),
            member_id: member.into(),
            epoch,
            instance_id: instance.map(Into::into),
            client_id: "billing".into(),
            rebalance_timeout_ms: joins.then_some(60_000),
            topics: joins.then(|| vec!["orders".into()]),
            regex: None,
            rack: None,
            matches: Vec::new(),
            assignor: None,
            owned: joins.then(Vec::new),
        };
        server.request(2, 0, Request::Group(GroupRequest::ConsumerGroupHeartbeat(Box::new(heartbeat))));
        server.run(SECOND);
        match server.replies.pop() {
            Some(OutsideReply::Response { response: Response::Group(response), .. }) => match *response {
                GroupResponse::ConsumerGroupHeartbeat { error, epoch, .. } => (error, epoch),
                other => panic!("{other:?}"),
            },
            other => panic!("{other:?}"),
        }
    };
    let (_, epoch) = heartbeat("first", 0, Some("till-1"));
    assert_eq!(heartbeat("first", epoch, None), (ErrorCode::None, epoch));
    assert_eq!(heartbeat("first", epoch, Some("till-1")), (ErrorCode::None, epoch));
    assert_eq!(heartbeat("first", -2, Some("till-1")), (ErrorCode::None, -2));
    assert_eq!(heartbeat("second", 0, Some("till-1")), (ErrorCode::None, epoch), "nothing is assigned anew");
}

// Why: clients choose their names freely, and commands must be able to refer to every client.
#[test]
fn client_names_are_sanitized_for_use_in_commands() {
    let mut server = TestServer::new();
    server.apply_line("producer p1");
    let names = ["p1", "", "my app", "7", "broker-1", "zk", "주문"];
    for (connection, name) in (1..).zip(names) {
        server.connect(connection, name, 1);
    }
    for name in ["p1-2", "client", "my_app", "client-7", "client-broker-1", "client-zk", "주문"] {
        server.apply_line(&format!("cut 1 {name}"));
        assert!(server.world.client(name).is_some_and(|node| server.world.is_up(node)), "{name}");
    }
}

// Why: ids that differ only in punctuation were one client, so the reads of one hid the skips of the other.
#[test]
fn different_client_ids_are_different_clients() {
    let mut server = TestServer::new();
    for (connection, id) in (1..).zip(["my app", "my_app", "my/app", "my_app"]) {
        server.connect(connection, id, 1);
    }
    let clients = Vec::from_iter(server.world.outside_clients().map(|(_, client)| (&*client.name, &*client.client_id)));
    assert_eq!(clients, [("my_app", "my app"), ("my_app-2", "my_app"), ("my_app-3", "my/app")]);
}

// Why: headers, timestamps and compression are up to the producer. Consumers must get exactly the bytes that it sent.
#[test]
fn a_batch_comes_back_as_it_was_sent_but_for_offset_and_epoch() {
    let mut server = TestServer::new();
    server.connect(1, "checkout", 1);
    server.request(1, 1, produce(-1, &["a=1", "b=2"]));
    server.request(1, 2, produce(-1, &["c=3", "d=4"]));
    server.run(SECOND);
    server.replies.clear();
    server.request(1, 3, fetch(&server, 3));
    server.run(SECOND);
    let [OutsideReply::Response { response: Response::Fetch(read), .. }] = &server.replies[..] else { panic!("{:?}", server.replies) };
    let (first, rest) = read[0].batches[0].to_bytes(0).expect("the bytes");
    let sent = batch(&["c=3", "d=4"]);
    assert_eq!(first, [&2_i64.to_be_bytes(), &sent[8..12], &0_i32.to_be_bytes()].concat()[..], "offset 2, leader epoch 0");
    assert_eq!(rest, sent[16..]);
}

// Why: a user who inspects the records of a real application must be able to read them with any compression codec.
#[test]
fn records_can_be_read_whatever_their_compression() {
    let plain = batch(&["a=apple", "b=", "c=\u{0}\u{1}"]);
    let gzip = |data: &[u8]| {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
        encoder.write_all(data).expect("memory");
        encoder.finish().expect("memory")
    };
    let lz4 = |data: &[u8]| {
        let mut encoder = lz4_flex::frame::FrameEncoder::new(Vec::new());
        encoder.write_all(data).expect("memory");
        encoder.finish().expect("memory")
    };
    let snappy = |data: &[u8]| snap::raw::Encoder::new().compress_vec(data).expect("memory");
    let java_snappy = |data: &[u8]| {
        let mut out = b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01".to_vec();
        for block in data.chunks(16) {
            let block = snappy(block);
            out.extend((block.len() as i32).to_be_bytes());
            out.extend(block);
        }
        out
    };
    let zstd = |data: &[u8]| ruzstd::encoding::compress_to_vec(data, ruzstd::encoding::CompressionLevel::Fastest);
    let all = [
        plain.clone(),
        compressed(plain.clone(), 1, gzip),
        compressed(plain.clone(), 2, snappy),
        compressed(plain.clone(), 2, java_snappy),
        compressed(plain.clone(), 3, lz4),
        compressed(plain, 4, zstd),
    ];
    for sent in all {
        let mut server = TestServer::new();
        server.connect(1, "checkout", 1);
        server.request(1, 1, produce_to("orders", -1, sent));
        server.apply_line("consumer c1 assign=orders-0 auto.offset.reset=earliest");
        server.run(2 * SECOND);
        assert_eq!(log(&mut server.world, "orders"), "0e0 a=apple · 1e0 b=null · 2e0 c=0x0001");
        let id = server.world.apply(&Command::parse("read c1").expect("a command")).expect("an answer");
        let read = ["orders-0@0 a=apple", "orders-0@1 b=null", "orders-0@2 c=0x0001"];
        assert_eq!(server.world.take_answer(id).expect("an answer"), read, "simulated consumers read them too");
    }
}

// Why: a client that sends a corrupt batch must get an error, and the sizes in a batch are untrusted.
#[test]
fn damaged_batches_are_refused_and_never_break_anything() {
    let good = batch(&["a=1", "b=2"]);
    let changed = |at: usize, to: u8| {
        let mut batch = good.clone();
        batch[at] = to;
        batch
    };
    let error = |batch: &[u8]| RecordBatch::from_bytes(batch.to_vec().into(), 0).err();
    assert_eq!(error(&good), None);
    assert_eq!(error(&changed(70, 9)), Some(ErrorCode::CorruptMessage), "the checksum is wrong");
    assert_eq!(error(&good[..70]), Some(ErrorCode::CorruptMessage), "it is cut off");
    assert_eq!(error(&[good.clone(), good.clone()].concat()), Some(ErrorCode::InvalidRecord), "a request has one batch for each partition");
    for (at, to, why) in [(22, 0x20, "a marker"), (60, 3, "a wrong count"), (57, 0x80, "a negative count")] {
        let mut batch = changed(at, to);
        seal(&mut batch);
        assert_eq!(error(&batch), Some(ErrorCode::InvalidRecord), "{why}");
    }
    let mut unknown_codec = changed(22, 7);
    seal(&mut unknown_codec);
    assert_eq!(error(&unknown_codec), Some(ErrorCode::UnknownServerError), "as recorded in conversations/records.txt");
    let mut rng = Rng::stream(1, "damage");
    for codec in 0..5 {
        for _ in 0..2_000 {
            let mut batch = good.clone();
            for _ in 0..1 + rng.below(4) {
                let at = HEADER_BYTES + rng.below((batch.len() - HEADER_BYTES) as u64) as usize;
                batch[at] = rng.next_u64() as u8;
            }
            batch[22] = codec;
            seal(&mut batch);
            let batch = RecordBatch::from_bytes(batch.into(), 0).expect("the records are not decoded yet");
            assert!(batch.decode().map_or_else(|why| matches!(why, RecordsUnavailable::Unreadable(_)), |records| records.len() == 2));
        }
    }
}

// Why: a compacted topic keeps the last value of each key with its original headers, no matter which client wrote it.
#[test]
fn compaction_looks_into_the_records_of_stock_clients() {
    let mut server = TestServer::new();
    server.apply_line("topic prices replicas=1,2,3 cleanup.policy=compact segment.ms=1000 min.cleanable.dirty.ratio=0.01");
    server.run(SECOND);
    server.connect(1, "checkout", 1);
    server.request(1, 1, produce_to("prices", -1, batch(&["no key"])));
    server.run(SECOND);
    let [OutsideReply::Response { response: Response::Produce(refused), .. }] = &server.replies[..] else { panic!("{:?}", server.replies) };
    assert_eq!(refused[0].error, ErrorCode::InvalidRecord);
    for (call, records) in [["a=1", "b=1"], ["a=2", "c=1"], ["b=2", "d=1"]].iter().enumerate() {
        let mut sent = batch(records);
        sent[35..43].copy_from_slice(&(server.world.now / MILLISECOND).to_be_bytes());
        seal(&mut sent);
        server.request(1, call as i32 + 2, produce_to("prices", -1, sent));
        server.run(2 * SECOND);
    }
    server.run(60 * SECOND);
    assert_eq!(log(&mut server.world, "prices"), "1e0 b=1 · 2e0 a=2 · 3e0 c=1 · 4e0 b=2 · 5e0 d=1", "the active segment is not compacted");
    assert_eq!(server.replay().state_hash(), server.world.state_hash());
}

// Why: a user wants to know which requests a real application still waits for. The application's own log only says that a connection broke.
#[test]
fn the_results_of_a_clients_requests_are_tracked() {
    let mut server = TestServer::new();
    let library = Some(Library { name: "apache-kafka-java".into(), version: "4.4.0".into() });
    for (connection, broker) in [(1, 1), (2, 2)] {
        server.apply(Command::Outside(Outside::Connect { connection, client: "checkout".into(), broker, library: library.clone() }));
    }
    let first = |server: &TestServer| {
        let node = server.world.client("checkout").expect("the client");
        let checkout = server.world.outside_client(node).expect("it is outside");
        let write = checkout.writes.get(&partition()).expect("it has written");
        (write.last_result, write.waits_since, checkout.last_ack)
    };
    server.request(1, 1, produce(-1, &["a", "b"]));
    server.run(SECOND);
    let (answer, waits, acked) = first(&server);
    assert_eq!((answer, waits), (Some(OutsideWriteResult::Acknowledged(1)), None));
    assert!(acked.is_some());

    let (sent_at, lost) = (server.world.now, produce(-1, &["c"]));
    server.request(1, 2, lost.clone());
    server.apply_line("kill 1");
    server.run(SECOND);
    assert_eq!(first(&server), (Some(OutsideWriteResult::Failed(OutsideFailure::Disconnected)), Some(sent_at), acked));
    server.run(30 * SECOND);
    server.request(2, 1, lost);
    server.run(SECOND);
    let (answer, waits, _) = first(&server);
    assert_eq!((answer, waits), (Some(OutsideWriteResult::Acknowledged(2)), None));
    let facts: Vec<String> = server.world.facts.iter().map(|entry| format!("{:?}", entry.fact)).collect();
    assert!(facts.iter().any(|fact| fact.starts_with("BatchRetried") && fact.contains("NetworkException")), "it sent the same batch again");

    server.request(2, 2, fetch(&server, 0));
    server.run(SECOND);
    server.request(2, 3, fetch(&server, 3));
    server.close(2);
    server.run(SECOND);
    let node = server.world.client("checkout").expect("the client");
    let read = server.world.outside_client(node).and_then(|checkout| checkout.reads.get(&partition())).expect("it has read");
    assert_eq!(
        (read.next, read.failure),
        (Some(3), Some(OutsideFailure::GivenUp)),
        "a client closes the connection when it has waited long enough"
    );
    assert_eq!(server.replay().state_hash(), server.world.state_hash());
}

// Why: after losing one connection, a client may or may not close its other connections before it retries. A test report must give the same
// cause either way.
#[test]
fn a_retry_is_recognized_even_if_the_client_disconnected_in_between() {
    let reasons = |closes_in_between: bool| {
        let mut server = TestServer::new();
        server.apply_line("on Produce orders-0 lose response");
        server.connect(1, "checkout", 2);
        server.connect(2, "checkout", 1);
        server.request(2, 1, produce(-1, &["a"]));
        server.run(SECOND);
        assert_eq!(server.take_reply_summary(), "2:closed");
        if closes_in_between {
            server.close(1);
        }
        server.connect(3, "checkout", 1);
        server.request(3, 1, produce(-1, &["a"]));
        server.run(SECOND);
        let lab = server.open_recording();
        let again = lab.all_facts().iter().rposition(|entry| matches!(entry.fact, Fact::Appended { .. })).expect("it is stored again");
        let fact = |step: CauseStep| if let CauseKind::Fact(entry) = step.what { Some(entry.fact.clone()) } else { None };
        cause_chain(&lab, &WhyTarget::Fact(again as u64)).into_iter().filter_map(fact).collect::<Vec<_>>()
    };
    let stayed = reasons(false);
    assert!(matches!(stayed[..], [Fact::FaultInjected { .. }, Fact::BatchRetried { .. }, Fact::Appended { .. }]), "{stayed:?}");
    assert_eq!(reasons(true), stayed);
}

// Why: stock clients must be matched to their groups, although a Fetch request carries no group id.
#[test]
fn a_client_reads_for_the_group_that_assigned_it_partitions() {
    let player = Player::open(include_str!("../../../tests/clients/cut-off.txt")).expect("a run that reaches its end");
    let world = player.lab.world();
    let billing = world.outside_clients().find(|(_, client)| &*client.name == "billing").expect("the consumer").1;
    assert_eq!((billing.group.as_deref(), billing.members.len()), (Some("billing"), 0), "it has left");
    assert_eq!(billing.reads.get(&partition()).and_then(|read| read.next), Some(5));
    let assigned = player.lab.all_facts().iter().filter(|entry| matches!(entry.fact, Fact::PartitionsAssigned { .. })).count();
    assert_eq!(assigned, 1);
}

// Why: shared URLs are untrusted input, and must never crash the page.
#[test]
fn damaged_requests_in_a_recording_are_errors() {
    let request = Outside::Request { connection: 1, call: 1, request: Rc::new(produce(1, &["a=1", "b=2"])) };
    let line = Command::Outside(request).to_string();
    let (start, data) = line.rsplit_once(' ').expect("the bytes");
    assert!(Command::parse(&line).is_ok());
    let mut rng = Rng::stream(1, "requests");
    for _ in 0..5_000 {
        let mut bytes = URL_SAFE_NO_PAD.decode(data).expect("base64");
        for _ in 0..1 + rng.below(3) {
            let at = rng.below(bytes.len() as u64) as usize;
            bytes[at] = rng.next_u64() as u8;
        }
        if let Ok(command) = Command::parse(&format!("{start} {}", URL_SAFE_NO_PAD.encode(bytes))) {
            assert!(Command::parse(&command.to_string()).is_ok());
        }
    }
    let inner = Request::Admin(AdminRequest::Validate(Box::new(AdminRequest::DeleteTopics(Vec::new()))));
    let once = Command::Outside(Outside::Request { connection: 1, call: 1, request: Rc::new(inner) }).to_string();
    assert!(Command::parse(&once).is_ok());
    let (start, data) = once.rsplit_once(' ').expect("the bytes");
    let bytes = URL_SAFE_NO_PAD.decode(data).expect("base64");
    let deep = [&bytes[..1], &bytes[1..2].repeat(1_000_000), &bytes[2..]].concat();
    assert!(Command::parse(&format!("{start} {}", URL_SAFE_NO_PAD.encode(deep))).is_err());
}

// Why: a consumer with large backlogs must get records from all of its partitions. The first requested partition can fill a whole response,
// so clients rotate the partition order in their requests.
#[test]
fn no_partition_starves_when_a_response_is_full() {
    let mut server = TestServer::new();
    server.apply_line("topic wide replicas=1/1/1");
    server.run(SECOND);
    server.connect(1, "checkout", 1);
    let large = "x".repeat(600_000);
    for partition in 0..3 {
        let mut request = produce_to("wide", 1, batch(&[&large]));
        if let Request::Produce { batches, .. } = &mut request {
            batches[0].0.partition = partition;
        }
        server.request(1, partition, request);
    }
    server.run(SECOND);
    server.replies.clear();
    for first in 0..3 {
        let order = [first, (first + 1) % 3, (first + 2) % 3];
        server.request(1, 10 + first, fetch_all(&server, "wide", &order, 0));
        server.run(SECOND);
        let Some(OutsideReply::Response { response: Response::Fetch(read), .. }) = server.replies.pop() else { panic!("an answer") };
        let full: Vec<i32> = read.iter().filter(|p| !p.batches.is_empty()).map(|p| p.partition.partition).collect();
        assert_eq!(full, [first], "in the order of the request");
    }
}

// Why: real clients send wall-clock timestamps. Retention and offset lookups by time compare them with the cluster's clock.
#[test]
fn the_clocks_of_clients_and_cluster_agree() {
    const START_MS: i64 = 1_766_448_000_000;
    let mut server =
        TestServer::with(&format!("cluster brokers=3 seed=5 start={START_MS} latency=200us log.retention.check.interval.ms=1000"));
    server.connect(1, "checkout", 1);
    let ahead_ms = server.world.outside_clock_offset_ms();
    let now_ms = ahead_ms + server.world.now / MILLISECOND;
    assert!((START_MS..START_MS + 10_000).contains(&now_ms), "{now_ms}");
    let mut sent = batch(&["a=1", "b=2", "c=3"]);
    sent[27..35].copy_from_slice(&now_ms.to_be_bytes());
    sent[35..43].copy_from_slice(&(now_ms + 2).to_be_bytes());
    seal(&mut sent);
    let mut request = produce_to("orders", -1, sent.clone());
    if let Request::Produce { batches, .. } = &mut request {
        batches[0].1 = RecordBatch::from_bytes(sent.clone().into(), ahead_ms).expect("a batch");
    }
    server.request(1, 1, request);
    server.run(2 * MILLISECOND);
    assert_eq!(server.take_reply_summary(), "1:1", "with 0.2 ms between brokers, acks=all takes less than 2 ms");
    server.run(60 * SECOND);
    let log = server.world.brokers.get(&1).and_then(|broker| broker.log(&partition())).expect("a log");
    assert_eq!(log.start_offset(), 0, "the records are new, so they stay");
    assert_eq!(log.find_by_timestamp(0, now_ms + 1 - ahead_ms), Some((1, now_ms + 1 - ahead_ms)));
    assert_eq!(log.find_max_timestamp(), Some((2, now_ms + 2 - ahead_ms, log.latest_epoch())), "the max-timestamp lookup of Kafka's tools");
    let (_, rest) = log.batches(0, 1).next().and_then(|batch| batch.to_bytes(ahead_ms)).expect("the bytes");
    assert_eq!(rest, sent[16..], "the client's timestamps are untouched");
    assert_eq!(server.replay().state_hash(), server.world.state_hash());
}

// Why: the recording of a long run must be small enough to email and to open on the page. Replaying it doesn't need the records' bytes.
#[test]
fn a_million_records_take_less_than_100_kb() {
    const RECORDS: i64 = 3_400;
    let mut server = TestServer::new();
    server.connect(1, "checkout", 1);
    let value = "x".repeat(100);
    let sent = batch(&vec![value.as_str(); RECORDS as usize]);
    for call in 0..300 {
        server.request(1, call, produce_to("orders", -1, sent.clone()));
        server.run(20 * MILLISECOND);
        server.request(1, 1_000 + call, fetch(&server, i64::from(call) * RECORDS));
        server.run(20 * MILLISECOND);
    }
    assert_eq!(server.replies.len(), 600);
    let size = server.recording.len();
    assert!(size < 100_000, "{size} bytes");
    let again = server.replay();
    assert_eq!(again.state_hash(), server.world.state_hash());
    assert_eq!(canon::fingerprint(&again), canon::fingerprint(&server.world));
    let log = again.brokers.get(&1).and_then(|broker| broker.log(&partition())).expect("a log");
    assert_eq!(log.end_offset(), 300 * RECORDS);
    let batch = log.batches(0, 1).next().expect("a batch");
    assert_eq!(batch.decode(), Err(RecordsUnavailable::LeftOut));
    server.truncate_recording();
    assert!(server.recording.len() < 20_000, "{} bytes", server.recording.len());
    assert_eq!(server.replay().state_hash(), server.world.state_hash());
}

// Why: users open runs with stock clients on the page and step through them. The replay must equal the original run, even if the server has
// discarded the beginning of the recording.
#[test]
fn random_clients_and_faults_replay_to_the_byte() {
    for seed in 0..12 {
        let mut rng = Rng::stream(seed, "outside");
        let mut server = TestServer::new();
        // The pending requests of each connection.
        let mut open: BTreeMap<u64, Vec<i32>> = BTreeMap::new();
        let (mut connections, mut answered) = (0, 0);
        for call in 0..400 {
            let any = open.keys().nth(rng.below(open.len() as u64) as usize).copied();
            let broker = 1 + rng.below(3) as i32;
            match (rng.below(12), any) {
                (0 | 1, _) | (_, None) => {
                    connections += 1;
                    open.insert(connections, Vec::new());
                    server.connect(connections, ["checkout", "billing", "audit"][rng.below(3) as usize], broker);
                }
                (2, Some(connection)) => {
                    open.remove(&connection);
                    server.close(connection);
                }
                (3, _) => {
                    let node = NodeId(broker);
                    let (is_up, is_paused) = (server.world.is_up(node), server.world.is_paused(node));
                    let fault = match rng.below(4) {
                        0 if is_up && !is_paused => "pause",
                        _ if is_paused => "resume",
                        _ if !is_up => "start",
                        1 => "kill",
                        2 => "power-loss",
                        _ => "cut checkout",
                    };
                    server.apply_line(&format!("{fault} {broker}"));
                }
                (4, _) => server.apply_line("heal"),
                (action, Some(connection)) => {
                    let request = match action {
                        5 => fetch(&server, 0),
                        6 => produce(1, &["x"]),
                        7 => produce(-1, &["y", "z"]),
                        _ => API_VERSIONS_REQUEST,
                    };
                    open.entry(connection).or_default().push(call);
                    server.request(connection, call, request);
                }
            }
            if rng.ratio(1, 150) {
                server.truncate_recording();
            }
            server.run(rng.up_to(300 * MILLISECOND));
            for reply in std::mem::take(&mut server.replies) {
                match reply {
                    OutsideReply::Response { connection, call, .. } => {
                        let calls = open.get_mut(&connection).expect("an answer on an open connection");
                        assert_eq!(calls.remove(0), call, "seed {seed}: connection {connection} is answered in order");
                        answered += 1;
                    }
                    OutsideReply::Closed { connection } => {
                        assert!(open.remove(&connection).is_some(), "seed {seed}: {connection} closes once")
                    }
                }
            }
        }
        assert!(answered > 50, "seed {seed}: only {answered} answers");
        let again = server.replay();
        assert_eq!(again.step, server.world.step, "seed {seed}");
        assert_eq!(again.state_hash(), server.world.state_hash(), "seed {seed}");
        assert_eq!(canon::fingerprint(&again), canon::fingerprint(&server.world), "seed {seed}");
    }
}
