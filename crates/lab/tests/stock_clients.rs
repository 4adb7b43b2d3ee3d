//! A test driver that sends the requests of stock clients to a world, as the server does.

use kafka_lab::cluster::OutsideReply;
use kafka_lab::kafka::protocol::{FetchPartition, FetchRequest, Isolation, ReadOnlyApi, Request};
use kafka_lab::kafka::record::format::HEADER_BYTES;
use kafka_lab::kafka::record::{Record, RecordBatch, TopicPartition};
use kafka_lab::lab::Lab;
use kafka_lab::lab::player::Player;
use kafka_lab::lab::runner::run;
use kafka_lab::language::command::{Command, Outside};
use kafka_lab::sim::{MILLISECOND, Micros, SECOND, SortedMap};
use kafka_lab::world::World;
use kafka_lab::world::store::pack;
use std::rc::Rc;

/// A test double for the server that stock clients connect to. Applies their requests immediately and collects the replies.
pub(crate) struct TestServer {
    pub(crate) world: World,
    /// The run so far, as scenario text.
    pub(crate) recording: String,
    pub(crate) replies: Vec<OutsideReply>,
}

impl TestServer {
    /// Creates a cluster with the topic `orders`, in which broker 1 leads partition 0.
    pub(crate) fn new() -> TestServer {
        TestServer::with("cluster brokers=3 seed=5")
    }

    pub(crate) fn with(cluster: &str) -> TestServer {
        let mut server = TestServer { world: World::new(), recording: String::new(), replies: Vec::new() };
        server.apply_line(cluster);
        server.run(3 * SECOND);
        server.apply_line("topic orders replicas=1,2,3/2,3,1 min.insync.replicas=2");
        server.run(SECOND);
        server
    }

    pub(crate) fn apply(&mut self, command: Command) {
        self.recording += &format!("{} {}\n", self.world.when(), self.world.for_recording(&command));
        self.world.apply(&command).expect("a valid command");
        self.replies.extend(self.world.take_replies());
    }

    pub(crate) fn apply_line(&mut self, line: &str) {
        self.apply(Command::parse(line).expect("a line that parses"));
    }

    pub(crate) fn connect(&mut self, connection: u64, client: &str, broker: i32) {
        self.apply(Command::Outside(Outside::Connect { connection, client: client.into(), broker, library: None }));
    }

    pub(crate) fn request(&mut self, connection: u64, call: i32, request: Request) {
        self.apply(Command::Outside(Outside::Request { connection, call, request: Rc::new(request) }));
    }

    pub(crate) fn close(&mut self, connection: u64) {
        self.apply(Command::Outside(Outside::Close { connection }));
    }

    pub(crate) fn run(&mut self, span: Micros) {
        let until = self.world.now + span;
        while self.world.next_at().is_some_and(|next| next <= until) {
            self.world.step();
            self.replies.extend(self.world.take_replies());
        }
        self.world.idle_to(until);
    }

    /// Takes the replies received since the last call and formats them as text. `7:1` is the response to request 1 on connection 7.
    /// `7:closed` means that connection 7 was closed.
    pub(crate) fn take_reply_summary(&mut self) -> String {
        let one = |reply: OutsideReply| match reply {
            OutsideReply::Response { connection, call, .. } => format!("{connection}:{call}"),
            OutsideReply::Closed { connection } => format!("{connection}:closed"),
        };
        self.replies.drain(..).map(one).collect::<Vec<_>>().join(" ")
    }

    /// Opens the recording in a `Lab`, as a recipient of the recording would.
    pub(crate) fn open_recording(&self) -> Lab {
        Player::open(&format!("{}{}\n", self.recording, self.world.when())).expect("a run that reaches its end").lab
    }

    /// Discards the history, so that the recording begins with a snapshot of the current world.
    pub(crate) fn truncate_recording(&mut self) {
        self.world.drain_facts();
        self.recording = format!("world {}\n", pack(&self.world.store()));
    }

    /// Replays the recording and returns the resulting world.
    pub(crate) fn replay(&self) -> World {
        let mut outcome = run(&format!("{}{}\n", self.recording, self.world.when()));
        assert_eq!(outcome.stopped, None);
        outcome.world.facts = outcome.facts;
        outcome.world
    }
}

pub(crate) fn partition() -> TopicPartition {
    TopicPartition::new(&"orders".into(), 0)
}

/// Encodes a record batch as a stock client sends it. Each record is given as `key=value`, or as a value alone.
pub(crate) fn batch(records: &[&str]) -> Vec<u8> {
    let text = |text: &str| Some(text.into()).filter(|text: &Rc<str>| !text.is_empty());
    let record = |(record, timestamp_ms): (&&str, i64)| {
        let (key, value) = record.split_once('=').unwrap_or(("", record));
        Record { id: None, key: text(key), value: text(value), timestamp_ms, coordinator: None, headers: None, filler_bytes: 0 }
    };
    let (first, rest) = RecordBatch::new(records.iter().zip(1_000..).map(record)).to_bytes(0).expect("a simulated batch can be encoded");
    [&first[..], &rest].concat()
}

/// Compresses the records of an encoded batch, and sets its codec attribute.
pub(crate) fn compressed(mut batch: Vec<u8>, codec: u8, compress: impl FnOnce(&[u8]) -> Vec<u8>) -> Vec<u8> {
    let records = compress(&batch.split_off(HEADER_BYTES));
    batch.extend(records);
    batch[22] |= codec;
    seal(&mut batch);
    batch
}

/// Updates the length and the checksum of an encoded batch.
pub(crate) fn seal(batch: &mut [u8]) {
    let length = (batch.len() as i32 - 12).to_be_bytes();
    batch[8..12].copy_from_slice(&length);
    let crc = crc32c::crc32c(&batch[21..]).to_be_bytes();
    batch[17..21].copy_from_slice(&crc);
}

pub(crate) fn produce(acks: i16, records: &[&str]) -> Request {
    produce_to("orders", acks, batch(records))
}

pub(crate) fn produce_to(topic: &str, acks: i16, batch: Vec<u8>) -> Request {
    Request::Produce {
        transactional_id: None,
        adds_partitions: false,
        acks,
        timeout: 30 * SECOND,
        topic_ids: SortedMap::new(),
        batches: vec![(
            TopicPartition::new(&topic.into(), 0),
            RecordBatch::from_bytes(batch.into(), 0).expect("a batch as clients send it"),
        )],
    }
}

pub(crate) fn fetch(server: &TestServer, offset: i64) -> Request {
    fetch_all(server, "orders", &[0], offset)
}

pub(crate) fn fetch_all(server: &TestServer, topic: &str, partitions: &[i32], offset: i64) -> Request {
    let topic_id = server.world.metadata().expect("metadata").topics.get(topic).expect("the topic").id;
    let asked = |partition: &i32| FetchPartition {
        partition: TopicPartition::new(&topic.into(), *partition),
        topic_id,
        current_leader_epoch: -1,
        fetch_offset: offset,
        last_fetched_epoch: -1,
        log_start_offset: -1,
    };
    Request::Fetch(FetchRequest {
        replica: None,
        max_wait: 500 * MILLISECOND,
        min_bytes: 1,
        max_bytes: 1 << 20,
        partition_max_bytes: 1 << 20,
        isolation: Isolation::HighWatermark,
        rack: None,
        session_epoch: 0,
        partitions: partitions.iter().map(asked).collect(),
        forgotten: Vec::new(),
    })
}

/// Returns the records that `describe log` prints for broker 1's replica of partition 0.
pub(crate) fn log(world: &mut World, topic: &str) -> String {
    let command = Command::parse(&format!("describe log {topic}-0")).expect("a command");
    let id = world.apply(&command).expect("an answer");
    let lines = world.take_answer(id).expect("an answer");
    lines[0].split_once('|').expect("records").1.trim().to_owned()
}

pub(crate) const API_VERSIONS_REQUEST: Request = Request::Inquiry(ReadOnlyApi::ApiVersions);
