//! Tests a transaction coordinator in isolation: sends it requests as producers and leaders do, and checks its responses and markers.

use kafka_sim::errors::ErrorCode;
use kafka_sim::log::producer_state::ProducerStates;
use kafka_sim::protocol::transaction::{EndMarkers, TransactionRequest, TransactionResponse};
use kafka_sim::record::coordinator::{CoordinatorRecord, ProducerIdAndEpoch, TransactionState};
use kafka_sim::record::{BatchKind, Record, RecordBatch, TopicPartition};
use kafka_sim::sim::network::Ticket;
use kafka_sim::sim::{EPOCH, Micros, SECOND};
use kafka_sim::transaction::config::TransactionConfig;
use kafka_sim::transaction::coordinator::{TransactionCoordinator, TransactionEffects};
use std::collections::VecDeque;
use std::rc::Rc;

const ID: &str = "copier";

/// A coordinator whose log acknowledges every write immediately. Markers stay pending until the test calls `write_markers`.
struct TransactionHarness {
    now: Micros,
    coordinator: TransactionCoordinator,
    next_id: i64,
    answers: VecDeque<TransactionResponse>,
    markers: Vec<EndMarkers>,
}

fn partition(number: i32) -> TopicPartition {
    TopicPartition::new(&"orders".into(), number)
}

fn init(known: Option<ProducerIdAndEpoch>) -> TransactionRequest {
    TransactionRequest::InitProducerId { id: ID.into(), timeout_ms: 60_000, known }
}

fn add(producer: ProducerIdAndEpoch, verify_only: bool, partitions: &[i32]) -> TransactionRequest {
    TransactionRequest::AddPartitions {
        id: ID.into(),
        producer,
        verify_only,
        partitions: partitions.iter().map(|p| partition(*p)).collect(),
    }
}

fn end(producer: ProducerIdAndEpoch, commit: bool, bumps_epoch: bool) -> TransactionRequest {
    TransactionRequest::EndTxn { id: ID.into(), producer, commit, bumps_epoch }
}

impl TransactionHarness {
    fn new() -> TransactionHarness {
        let mut coordinator = TransactionCoordinator::new(TransactionConfig::default());
        for partition in 0..50 {
            coordinator.load(EPOCH, partition, 0, std::iter::empty(), &mut TransactionEffects::default());
        }
        TransactionHarness { now: EPOCH, coordinator, next_id: 1000, answers: VecDeque::new(), markers: Vec::new() }
    }

    fn apply_effects(&mut self, out: TransactionEffects) {
        self.answers.extend(out.answers.into_iter().map(|(_, answer)| answer));
        self.markers.extend(out.markers);
        for append in out.appends {
            let mut out = TransactionEffects::default();
            self.coordinator.append_done(self.now, append.id, &mut out);
            self.apply_effects(out);
        }
    }

    fn ask(&mut self, request: &TransactionRequest) -> TransactionResponse {
        let mut out = TransactionEffects::default();
        let next_id = &mut self.next_id;
        let mut fresh_id = || {
            *next_id += 1;
            Some(*next_id)
        };
        self.coordinator.on_request(self.now, Ticket::default(), request, &mut fresh_id, &mut out);
        self.apply_effects(out);
        self.answers.pop_front().expect("an answer")
    }

    /// Sends a request and returns the producer id and epoch from its response, or the error.
    fn producer(&mut self, request: &TransactionRequest) -> Result<ProducerIdAndEpoch, ErrorCode> {
        match self.ask(request) {
            TransactionResponse::Producer { error: ErrorCode::None, producer } => Ok(producer.expect("a producer")),
            TransactionResponse::Producer { error, .. } => Err(error),
            other => panic!("{other:?} has no producer"),
        }
    }

    fn add_partitions(&mut self, request: &TransactionRequest) -> (ErrorCode, Vec<TopicPartition>) {
        match self.ask(request) {
            TransactionResponse::AddPartitions { error, missing } => (error, missing),
            other => panic!("{other:?} adds no partitions"),
        }
    }

    fn write_markers(&mut self) {
        for markers in std::mem::take(&mut self.markers) {
            let mut out = TransactionEffects::default();
            self.coordinator.markers_written(self.now, &markers, &markers.partitions, &mut out);
            self.apply_effects(out);
        }
    }

    fn state(&self) -> TransactionState {
        self.coordinator.transactions().next().expect("a transaction").1.state
    }
}

#[test]
fn producers_older_than_4_0_keep_their_epoch() {
    // Why: EndTxn below version 5 doesn't return a new epoch. Most clients use those versions, and an epoch bump would fence them at their
    // own first commit.
    let mut bench = TransactionHarness::new();
    let producer = bench.producer(&init(None)).expect("an id");
    for commit in [true, false, true] {
        assert_eq!(bench.add_partitions(&add(producer, false, &[0, 1])).0, ErrorCode::None);
        assert_eq!(bench.producer(&end(producer, commit, false)), Ok(producer));
        assert_eq!(bench.markers[0].producer, producer);
        assert_eq!(bench.producer(&end(producer, commit, false)), Err(ErrorCode::ConcurrentTransactions), "it repeats its request");
        assert_eq!(bench.producer(&end(producer, !commit, false)), Err(ErrorCode::InvalidTxnState));
        bench.write_markers();
        assert_eq!(bench.producer(&end(producer, commit, false)), Ok(producer), "the response was lost");
    }
    assert_eq!(bench.state(), TransactionState::CompleteCommit);
}

#[test]
fn producers_since_4_0_get_a_new_epoch_with_each_transaction() {
    // Why: the new epoch distinguishes late records and markers from those of the next transaction (KIP-890).
    let mut bench = TransactionHarness::new();
    let producer = bench.producer(&init(None)).expect("an id");
    bench.add_partitions(&add(producer, false, &[0]));
    let next = bench.producer(&end(producer, true, true)).expect("the next epoch");
    assert_eq!(next, ProducerIdAndEpoch { epoch: producer.epoch + 1, ..producer });
    assert!(bench.markers[0].bumps_epoch);
    bench.write_markers();
    assert_eq!(bench.add_partitions(&add(producer, false, &[0])).0, ErrorCode::ProducerFenced);
}

#[test]
fn leaders_verify_what_older_producers_have_added() {
    // Why: a record that arrives after the end of its transaction would start a hanging transaction.
    let mut bench = TransactionHarness::new();
    let producer = bench.producer(&init(None)).expect("an id");
    bench.add_partitions(&add(producer, false, &[0]));
    assert_eq!(bench.add_partitions(&add(producer, true, &[0, 1])), (ErrorCode::None, vec![partition(1)]));
    bench.producer(&end(producer, true, false)).expect("a commit");
    assert_eq!(bench.add_partitions(&add(producer, true, &[0])).0, ErrorCode::ConcurrentTransactions);
    bench.write_markers();
    assert_eq!(bench.add_partitions(&add(producer, true, &[0])), (ErrorCode::None, vec![partition(0)]));
    assert_eq!(bench.state(), TransactionState::CompleteCommit, "verification does not start a transaction");
}

#[test]
fn a_producer_keeps_its_id_after_an_error() {
    // Why: the producer sends its current id and epoch (KIP-360). That way it can't fence a newer instance, and its own retry can't fence
    // it.
    let mut bench = TransactionHarness::new();
    let first = bench.producer(&init(None)).expect("an id");
    let second = bench.producer(&init(Some(first))).expect("the next epoch");
    assert_eq!(second.epoch, first.epoch + 1);
    assert_eq!(bench.producer(&init(Some(first))), Ok(second), "the response was lost");
    let newer = bench.producer(&init(None)).expect("another process");
    assert_eq!(bench.producer(&init(Some(second))), Err(ErrorCode::ProducerFenced));
    assert_eq!(bench.producer(&init(Some(ProducerIdAndEpoch { id: 7, epoch: 0 }))), Err(ErrorCode::ProducerFenced));
    assert_eq!(bench.producer(&init(Some(newer))).map(|producer| producer.epoch), Ok(newer.epoch + 1));
}

#[test]
fn a_transaction_may_not_last_longer_than_the_broker_allows() {
    // Why: an open transaction blocks all `read_committed` consumers. Clients report this error by its name.
    let mut bench = TransactionHarness::new();
    let ask = |timeout_ms| TransactionRequest::InitProducerId { id: ID.into(), timeout_ms, known: None };
    assert_eq!(bench.producer(&ask(900_001)), Err(ErrorCode::InvalidTransactionTimeout));
    assert_eq!(bench.producer(&ask(0)), Err(ErrorCode::InvalidTransactionTimeout));
    let producer = bench.producer(&ask(10_000)).expect("an id");
    bench.add_partitions(&add(producer, false, &[0]));
    bench.now += 11 * SECOND;
    let mut out = TransactionEffects::default();
    bench.coordinator.abort_timed_out(bench.now, &mut out);
    bench.apply_effects(out);
    assert_eq!(bench.producer(&end(producer, true, false)), Err(ErrorCode::ProducerFenced));
}

#[test]
fn a_log_accepts_markers_without_an_epoch_bump_only_for_older_producers() {
    // Why: since 4.2, a marker that has the same epoch as its transaction is rejected as late (KIP-1228). Older producers never bump the
    // epoch, so their markers must still be accepted.
    let producer = ProducerIdAndEpoch { id: 1, epoch: 0 };
    let record = Record { id: None, key: None, value: None, timestamp_ms: 0, coordinator: None, headers: None, filler_bytes: 0 };
    let batch =
        RecordBatch { producer_id: 1, producer_epoch: 0, base_sequence: 0, kind: BatchKind::Transactional, ..RecordBatch::new([record]) };
    let mut states = ProducerStates::from_batches([&batch]);
    assert_eq!(states.marker_error(producer, 0, true), Some(ErrorCode::InvalidProducerEpoch));
    assert_eq!(states.marker_error(producer, 0, false), None);
    let marker = CoordinatorRecord::EndMarker { producer_id: 1, commit: true, coordinator_epoch: 0 };
    let record =
        Record { id: None, key: None, value: None, timestamp_ms: 0, coordinator: Some(Rc::new(marker)), headers: None, filler_bytes: 0 };
    let (producer_id, producer_epoch) = (1, 0);
    states.replay(&RecordBatch {
        base_offset: 1,
        last_offset: 1,
        producer_id,
        producer_epoch,
        kind: BatchKind::Commit,
        ..RecordBatch::new([record])
    });
    assert!(!states.has_transaction(producer));
    // Sequence numbers continue in the next transaction.
    let next = RecordBatch { base_sequence: 1, ..batch };
    assert_eq!(states.check(&next), kafka_sim::log::producer_state::AppendCheck::Append);
}
