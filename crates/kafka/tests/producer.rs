//! Tests the producer in isolation, with the test acting as the brokers.

use kafka_sim::clients::producer::{Producer, ProducerConfig};
use kafka_sim::effect::{CallId, Channel, Effect, Effects, Reply};
use kafka_sim::errors::ErrorCode;
use kafka_sim::fact::Fact;
use kafka_sim::log::Log;
use kafka_sim::log::producer_state::AppendCheck;
use kafka_sim::protocol::{
    BrokerInfo, CallError, MetadataResponse, PartitionMetadata, ProducedPartition, Request, Response, TopicMetadata,
};
use kafka_sim::record::{Record, RecordBatch, Topic, TopicId, TopicPartition};
use kafka_sim::sim::rng::Rng;
use kafka_sim::sim::{EPOCH, MILLISECOND, Micros, NodeId, SECOND};
use kafka_sim::timer::ProducerTimer;
use std::rc::Rc;

#[derive(Debug, PartialEq)]
enum SendResult {
    Acknowledged { partition: TopicPartition, offset: Option<i64> },
    Failed { error: &'static str },
}

struct ProducerHarness {
    producer: Producer,
    rng: Rng,
    next_call: u64,
    now: Micros,
    calls: Vec<(CallId, NodeId, Rc<Request>)>,
    outcomes: Vec<(u32, SendResult)>,
    exited: bool,
    leader: i32,
    leader_epoch: i32,
    partitions: i32,
    brokers: Vec<i32>,
}

impl ProducerHarness {
    fn new(config: ProducerConfig, partitions: i32) -> ProducerHarness {
        let producer = Producer::new(NodeId(100), config, vec![NodeId(1)], 0);
        let (rng, calls, outcomes) = (Rng::stream(1, "producer"), Vec::new(), Vec::new());
        ProducerHarness {
            producer,
            rng,
            next_call: 0,
            now: EPOCH,
            calls,
            outcomes,
            exited: false,
            leader: 1,
            leader_epoch: 0,
            partitions,
            brokers: vec![1, 2],
        }
    }

    fn act(&mut self, act: impl FnOnce(&mut Producer, Micros, &mut Effects)) {
        let mut out = Effects::new(&mut self.rng, &mut self.next_call, Vec::new());
        act(&mut self.producer, self.now, &mut out);
        for effect in out.into_vec() {
            match effect {
                Effect::Call { call, to, channel, request, .. } | Effect::SendOneWay { call, to, channel, request } => {
                    assert_eq!(channel, Channel::Data);
                    self.calls.push((call, to, request));
                }
                Effect::Fact(Fact::RecordAcknowledged { record, partition, offset, .. }) => {
                    self.outcomes.push((record.number, SendResult::Acknowledged { partition, offset }));
                }
                Effect::Fact(Fact::RecordFailed { record, error, .. }) => {
                    self.outcomes.push((record.number, SendResult::Failed { error: error.name() }))
                }
                Effect::Exit => self.exited = true,
                _ => {}
            }
        }
    }

    fn reply(&mut self, (call, from, request): (CallId, NodeId, Rc<Request>), result: Result<Response, CallError>) {
        self.act(|producer, now, out| producer.on_reply(now, Reply { call, from, request, result }, out));
    }

    fn send(&mut self, partition: Option<i32>, key: Option<&str>, value: &str) {
        let (topic, key, value) = (Topic::from("t"), key.map(Rc::from), Some(Rc::from(value)));
        self.act(|producer, now, out| {
            producer.send(
                now,
                now,
                kafka_sim::record::ProducerRecord { topic: topic.clone(), partition, key, value, headers: None, filler_bytes: 0 },
                out,
            );
        });
    }

    fn metadata(&self, topics: &[Topic]) -> Response {
        let partition = |partition| PartitionMetadata {
            error: ErrorCode::None,
            partition,
            leader: self.leader,
            leader_epoch: self.leader_epoch,
            replicas: vec![1, 2],
            isr: vec![1, 2],
        };
        let topic = |topic: &Topic| TopicMetadata {
            error: ErrorCode::None,
            topic: topic.clone(),
            topic_id: TopicId(1),
            partitions: (0..self.partitions).map(partition).collect(),
        };
        let brokers = self.brokers.iter().map(|id| BrokerInfo { id: *id, rack: None }).collect();
        Response::Metadata(Box::new(MetadataResponse { brokers, controller: -1, topics: topics.iter().map(topic).collect() }))
    }

    /// Responds to requests until only Produce requests are pending.
    fn settle(&mut self) {
        for _ in 0..200 {
            let other = self.calls.iter().position(|(_, _, request)| !matches!(**request, Request::Produce { .. }));
            match other {
                Some(index) => {
                    let call = self.calls.remove(index);
                    let response = match &*call.2 {
                        Request::Metadata { topics, .. } => self.metadata(topics),
                        _ => Response::InitProducerId { error: ErrorCode::None, producer_id: 7, epoch: 0 },
                    };
                    self.reply(call, Ok(response));
                }
                None if self.calls.is_empty() => self.advance(5 * MILLISECOND),
                None => return,
            }
        }
    }

    fn advance(&mut self, span: Micros) {
        self.now += span;
        self.act(|producer, now, out| producer.on_timer(now, ProducerTimer::Poll, out));
    }

    /// Takes the pending Produce request.
    fn take_produce_request(&mut self) -> (CallId, NodeId, Rc<Request>) {
        self.settle();
        let index = self.calls.iter().position(|(_, _, request)| matches!(**request, Request::Produce { .. }));
        self.calls.remove(index.expect("a Produce request"))
    }

    fn acknowledge(&mut self, call: (CallId, NodeId, Rc<Request>), base_offset: i64) {
        let results = batches(&call.2)
            .iter()
            .map(|(p, _)| ProducedPartition {
                throttle_time: 0,
                partition: p.clone(),
                error: ErrorCode::None,
                base_offset,
                leader_epoch: 0,
                current_leader: None,
            })
            .collect();
        self.reply(call, Ok(Response::Produce(results)));
    }

    fn refuse(&mut self, call: (CallId, NodeId, Rc<Request>), error: ErrorCode) {
        let results = batches(&call.2).iter().map(|(p, _)| ProducedPartition::failed(p.clone(), error)).collect();
        self.reply(call, Ok(Response::Produce(results)));
    }
}

fn batches(request: &Request) -> &[(TopicPartition, RecordBatch)] {
    match request {
        Request::Produce { batches, .. } => batches,
        other => panic!("{}", other.api()),
    }
}

fn sequences(request: &Request) -> Vec<(i16, i32)> {
    batches(request).iter().map(|(_, batch)| (batch.producer_epoch, batch.base_sequence)).collect()
}

fn acknowledged(partition: i32, offset: i64) -> SendResult {
    SendResult::Acknowledged { partition: TopicPartition { topic: Rc::from("t"), partition }, offset: Some(offset) }
}

/// The partition comes from the same key hash as in Kafka.
#[test]
fn a_key_chooses_its_partition() {
    let mut play = ProducerHarness::new(ProducerConfig::default(), 4);
    play.send(None, Some("foobar"), "x");
    let call = play.take_produce_request();
    assert_eq!(batches(&call.2)[0].0.partition, 2);
    play.acknowledge(call, 5);
    assert_eq!(play.outcomes, [(0, acknowledged(2, 5))]);
}

/// Retries are safe only with the same producer id, epoch and sequence number.
#[test]
fn a_retry_keeps_its_sequence() {
    let mut play = ProducerHarness::new(ProducerConfig::default(), 1);
    play.send(Some(0), None, "a");
    let call = play.take_produce_request();
    play.acknowledge(call, 0);
    play.send(Some(0), None, "b");
    let call = play.take_produce_request();
    assert_eq!(sequences(&call.2), [(0, 1)]);
    play.reply(call, Err(CallError::TimedOut));
    let again = play.take_produce_request();
    assert_eq!(sequences(&again.2), [(0, 1)]);
    play.acknowledge(again, 1);
    assert_eq!(play.outcomes, [(0, acknowledged(0, 0)), (1, acknowledged(0, 1))]);
}

/// A paused leader can't report that it was replaced, so after the request timeout the producer asks another broker for metadata.
#[test]
fn the_producer_fails_over_from_an_unresponsive_leader() {
    let mut play = ProducerHarness::new(ProducerConfig::default(), 1);
    play.send(Some(0), None, "a");
    let call = play.take_produce_request();
    (play.leader, play.leader_epoch) = (2, 1);
    play.advance(30 * SECOND);
    play.act(|producer, now, out| producer.on_connection_lost(now, NodeId(1), CallError::TimedOut, out));
    play.reply(call, Err(CallError::TimedOut));
    for _ in 0..100 {
        assert!(play.calls.iter().all(|(_, to, _)| *to == NodeId(2)));
        play.settle();
        play.advance(5 * MILLISECOND);
    }
    let again = play.take_produce_request();
    assert_eq!(again.1, NodeId(2));
    play.acknowledge(again, 0);
    assert_eq!(play.outcomes, [(0, acknowledged(0, 0))]);
}

/// A failure to connect does not count as a send attempt, so the batch is still sent with `retries=0`.
#[test]
fn an_unreachable_broker_costs_no_attempt() {
    let mut play = ProducerHarness::new(ProducerConfig { retries: 0, idempotence: false, ..ProducerConfig::default() }, 1);
    play.send(Some(0), None, "a");
    let call = play.take_produce_request();
    play.reply(call, Err(CallError::Unreachable));
    assert_eq!(play.outcomes, []);
    let call = play.take_produce_request();
    play.refuse(call, ErrorCode::NotEnoughReplicas);
    assert_eq!(play.outcomes, [(0, SendResult::Failed { error: "NOT_ENOUGH_REPLICAS" })]);
}

/// A failed batch leaves a gap in the sequence numbers, so the producer restarts the partition's sequence at 0 in a new epoch.
#[test]
fn a_failed_batch_bumps_the_epoch() {
    let mut play = ProducerHarness::new(ProducerConfig::default(), 1);
    play.send(Some(0), None, "a");
    let call = play.take_produce_request();
    play.acknowledge(call, 0);
    play.send(Some(0), None, "too large for the broker");
    let call = play.take_produce_request();
    play.refuse(call, ErrorCode::MessageTooLarge);
    play.send(Some(0), None, "c");
    let call = play.take_produce_request();
    assert_eq!(sequences(&call.2), [(1, 0)]);
    assert_eq!(play.outcomes[1], (1, SendResult::Failed { error: "MESSAGE_TOO_LARGE" }));
}

/// If the first of two requests is lost, the broker refuses the second because of the gap in the sequence numbers.
#[test]
fn batches_are_sent_again_in_order_of_their_sequences() {
    let mut play = ProducerHarness::new(ProducerConfig { linger: 0, ..ProducerConfig::default() }, 1);
    play.send(Some(0), None, "a");
    let first = play.take_produce_request();
    play.acknowledge(first, 0);
    play.send(Some(0), None, "b");
    let second = play.take_produce_request();
    play.send(Some(0), None, "c");
    let third = play.take_produce_request();
    play.refuse(second, ErrorCode::NotLeaderOrFollower);
    play.refuse(third, ErrorCode::OutOfOrderSequenceNumber);
    let again = play.take_produce_request();
    assert_eq!(sequences(&again.2), [(0, 1)]);
    play.acknowledge(again, 1);
    let again = play.take_produce_request();
    assert_eq!(sequences(&again.2), [(0, 2)]);
    play.acknowledge(again, 2);
    assert_eq!(play.outcomes.len(), 3);
}

/// The broker has lost its producer state, so it rejects the next batch as out of order. The producer starts a new epoch and loses nothing.
#[test]
fn an_out_of_order_error_for_the_next_batch_resets_the_sequence() {
    let mut play = ProducerHarness::new(ProducerConfig::default(), 1);
    play.send(Some(0), None, "a");
    let call = play.take_produce_request();
    play.acknowledge(call, 0);
    play.send(Some(0), None, "b");
    let call = play.take_produce_request();
    play.refuse(call, ErrorCode::OutOfOrderSequenceNumber);
    let again = play.take_produce_request();
    assert_eq!(sequences(&again.2), [(1, 0)]);
    play.acknowledge(again, 0);
    assert_eq!(play.outcomes.len(), 2);
}

/// A send fails after `max.block.ms` if its partition never appears, or after `delivery.timeout.ms` if the broker never responds.
#[test]
fn sends_time_out() {
    let mut play = ProducerHarness::new(ProducerConfig { delivery_timeout: 40 * SECOND, ..ProducerConfig::default() }, 1);
    play.send(Some(3), None, "nowhere");
    play.settle();
    play.send(Some(0), None, "unanswered");
    play.settle();
    play.advance(41 * SECOND);
    assert_eq!(play.outcomes, [(1, SendResult::Failed { error: "TIMED_OUT" })]);
    play.advance(20 * SECOND);
    assert_eq!(play.outcomes[1], (0, SendResult::Failed { error: "TIMED_OUT" }));
}

/// When the only broker is gone, the client discards its metadata. Sends then block for `max.block.ms`, regardless of
/// `delivery.timeout.ms`.
#[test]
fn a_lost_cluster_is_forgotten() {
    let mut play = ProducerHarness::new(ProducerConfig { delivery_timeout: 31 * SECOND, ..ProducerConfig::default() }, 1);
    play.brokers = vec![1];
    play.send(Some(0), None, "a");
    let call = play.take_produce_request();
    play.acknowledge(call, 0);
    play.act(|producer, now, out| producer.on_connection_lost(now, NodeId(1), CallError::Disconnected, out));
    for _ in 0..20 {
        while let Some(call) = play.calls.pop() {
            play.reply(call, Err(CallError::Unreachable));
        }
        play.advance(20 * MILLISECOND);
    }
    play.send(Some(0), None, "b");
    play.advance(40 * SECOND);
    assert_eq!(play.outcomes.len(), 1);
    play.advance(21 * SECOND);
    assert_eq!(play.outcomes[1], (1, SendResult::Failed { error: "TIMED_OUT" }));
}

/// On close, the producer sends its batches immediately instead of waiting for `linger.ms`.
#[test]
fn close_waits_for_every_outcome() {
    let mut play =
        ProducerHarness::new(ProducerConfig { linger: 60 * SECOND, delivery_timeout: 120 * SECOND, ..ProducerConfig::default() }, 1);
    play.act(|producer, now, out| producer.start(now, out));
    play.settle();
    play.send(Some(0), None, "a");
    play.act(|producer, now, out| producer.close(now, out));
    assert!(!play.exited);
    let call = play.take_produce_request();
    play.acknowledge(call, 0);
    assert!(play.exited);
    assert_eq!(play.outcomes, [(0, acknowledged(0, 0))]);
}

/// After a batch is split, each record still gets its own result.
#[test]
fn a_large_batch_is_split() {
    let config = ProducerConfig { batch_size_bytes: 200, linger: 50 * MILLISECOND, ..ProducerConfig::default() };
    let mut play = ProducerHarness::new(config, 1);
    play.act(|producer, now, out| producer.start(now, out));
    play.settle();
    play.send(Some(0), None, "0123456789");
    play.send(Some(0), None, "0123456789");
    let call = play.take_produce_request();
    assert_eq!(batches(&call.2)[0].1.records.len(), 2);
    play.refuse(call, ErrorCode::MessageTooLarge);
    // `batch.size` has room for both records, so the first split keeps them together. The second split separates them.
    let call = play.take_produce_request();
    play.refuse(call, ErrorCode::MessageTooLarge);
    let first = play.take_produce_request();
    assert_eq!(sequences(&first.2), [(0, 0)]);
    play.acknowledge(first, 0);
    let second = play.take_produce_request();
    assert_eq!(sequences(&second.2), [(0, 1)]);
    play.acknowledge(second, 1);
    assert_eq!(play.outcomes, [(0, acknowledged(0, 0)), (1, acknowledged(0, 1))]);
}

#[test]
fn a_broker_that_was_restarted_knows_only_the_last_batch_of_each_producer() {
    // Why: if a producer retries two batches after a broker restart, both can be written twice despite idempotence. Real clusters behave
    // this way.
    let batch = |number: i32| RecordBatch {
        base_offset: number.into(),
        last_offset: number.into(),
        producer_id: 1,
        producer_epoch: 0,
        base_sequence: number,
        ..RecordBatch::new([Record {
            id: None,
            key: None,
            value: None,
            timestamp_ms: 0,
            coordinator: None,
            headers: None,
            filler_bytes: 0,
        }])
    };
    let mut log = Log::default();
    (0..3).for_each(|number| log.append(Rc::new(batch(number))));
    assert_eq!(log.producers.check(&batch(1)), AppendCheck::Duplicate { base_offset: 1, last_offset: 1 });
    log.close();
    (3..5).for_each(|number| log.append(Rc::new(batch(number))));
    log.truncate_to(4);
    assert_eq!(log.producers.check(&batch(1)), AppendCheck::Refused(ErrorCode::OutOfOrderSequenceNumber));
    assert_eq!(log.producers.check(&batch(2)), AppendCheck::Duplicate { base_offset: 2, last_offset: 2 });
}
