//! Tests when a log is flushed to disk, and which records survive a power loss.
//!
//! The recorded scenarios can't cover this, because a recording has to specify how many records survive each power loss.

use kafka_sim::log::{FlushPolicy, Log};
use kafka_sim::record::{BatchKind, NO_PRODUCER_ID, Record, RecordBatch};
use std::rc::Rc;

const NEVER: FlushPolicy = FlushPolicy::NEVER;

fn batch(offset: i64, timestamp_ms: i64) -> Rc<RecordBatch> {
    let record = Record { id: None, key: None, value: Some("v".into()), timestamp_ms, coordinator: None, headers: None, filler_bytes: 0 };
    Rc::new(RecordBatch {
        base_offset: offset,
        last_offset: offset,
        leader_epoch: 0,
        producer_id: NO_PRODUCER_ID,
        producer_epoch: -1,
        base_sequence: -1,
        kind: BatchKind::Data,
        records: vec![(0, record)].into(),
    })
}

fn log_with_records(count: i64, policy: FlushPolicy) -> Log {
    let mut log = Log::default();
    for offset in 0..count {
        log.append_and_flush(batch(offset, offset * 10), policy);
    }
    log
}

#[test]
fn nothing_is_flushed_by_default() {
    let mut log = log_with_records(5, NEVER);
    assert_eq!((log.end_offset(), log.flushed_to), (5, 0));
    log.lose_power(None);
    assert_eq!(log.end_offset(), 0);
}

#[test]
fn flush_messages_limits_the_records_not_yet_flushed() {
    let policy = FlushPolicy { messages: 2, ..NEVER };
    assert_eq!(log_with_records(5, policy).flushed_to, 4);
    assert_eq!(log_with_records(5, FlushPolicy { messages: 1, ..NEVER }).flushed_to, 5);
}

#[test]
fn a_segment_is_flushed_when_the_next_one_begins() {
    let bytes = i64::from(batch(0, 0).size_bytes());
    // Two batches fill a segment, so the third and the fifth begin new ones.
    assert_eq!(log_with_records(5, FlushPolicy { segment_bytes: 2 * bytes, ..NEVER }).flushed_to, 4);
    // A record is appended every 10 ms, so the record at 30 ms starts a new segment.
    assert_eq!(log_with_records(5, FlushPolicy { segment_ms: 25, ..NEVER }).flushed_to, 3);
}

#[test]
fn a_power_loss_keeps_the_specified_records_and_the_epoch_checkpoint() {
    let mut log = log_with_records(5, NEVER);
    log.epochs.assign(1, 4);
    log.lose_power(Some(3));
    assert_eq!((log.end_offset(), log.epochs.entries().len()), (3, 2));
    log.load();
    assert_eq!(log.epochs.entries().len(), 1, "an epoch that begins at or after the log end is not loaded");
}

#[test]
fn truncation_lowers_the_flushed_offset() {
    let mut log = log_with_records(5, FlushPolicy { messages: 1, ..NEVER });
    log.truncate_to(2);
    assert_eq!(log.flushed_to, 2);
    log.append_and_flush(batch(2, 100), NEVER);
    log.lose_power(None);
    assert_eq!(log.end_offset(), 2);
}
