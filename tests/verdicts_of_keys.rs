//! Tests the verdicts that depend on the keys of records: their order, and what compaction leaves of them.

use crate::stock_clients::{TestServer, produce};
use crate::verdicts::{assert_says, assert_verdict};
use kafka_playground::sim::SECOND;
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::{Broken, Kept, NotTested};

const CONSUMER: &str = "consumer c topics=t group=g auto.offset.reset=earliest · wait 6s";

#[test]
fn a_leader_that_has_missed_a_tombstone_or_an_abort_marker_has_lost_data() {
    // Why: records that compaction removes are not lost, so a deleted value that came back, or a replaced one, got an all-clear.
    let compaction = ["produce p o key=f value=x · wait 5s"; 5].join(" · ");
    let scenario = |before: &str, meanwhile: &str, leaders: &str| {
        format!(
            "cluster brokers=3 log.cleaner.backoff.ms=1000 · topic o replicas=1,2,3 cleanup.policy=compact segment.ms=1000 \
             min.cleanable.dirty.ratio=0.01 delete.retention.ms=1000 · producer p · producer t transactional.id=t \
             · produce p o key=a value=good · {before} · wait 1s · stop 2 · wait 3s · {meanwhile} · wait 2s · {compaction} · start 2 \
             · wait 10s · begin t · produce t o key=b value=x · commit t · reassign o-0 {leaders} · wait 2s · elect preferred o-0 · {compaction}"
        )
    };
    for (before, meanwhile) in [("wait 1s", "produce p o key=a"), ("begin t · produce t o key=a value=bad", "abort t")] {
        assert_eq!(assert_verdict(&scenario(before, meanwhile, "2,1,3"), "nothing-lost", (Broken, Some(Finding::LostInCompaction))), 1);
        assert_verdict(&scenario(before, meanwhile, "3,1,2"), "nothing-lost", (Kept, None));
        let read = scenario(&format!("consumer c assign=o-0 auto.offset.reset=earliest · wait 2s · {before}"), meanwhile, "2,1,3");
        assert_verdict(&read, "nothing-read-lost", (NotTested, Some(Finding::LostInCompaction)));
        let without_leader = format!("{} · stop 2 · stop 1 · stop 3 · wait 1s", scenario(before, meanwhile, "3,1,2"));
        assert_verdict(&without_leader, "nothing-lost", (NotTested, Some(Finding::Unreplicated)));
    }
}

#[test]
fn nothing_replaces_a_record_without_a_key() {
    // Why: such records seemed to have the same key, so a group did not have to read those that compaction had discarded.
    let scenario = format!(
        "cluster brokers=3 log.cleaner.backoff.ms=1000 · topic t replicas=1 segment.ms=1000 · producer p · {CONSUMER} \
         · produce p t value=read · wait 1s · close c · produce p t value=unread count=5 · wait 3s · produce p t value=last \
         · config t cleanup.policy=compact · wait 10s · start c · wait 10s"
    );
    assert_eq!(assert_verdict(&scenario, "read-all", (Broken, Some(Finding::Skipped))), 5);
}

#[test]
fn a_new_leader_of_a_compacted_partition_with_unknown_keys_is_in_doubt() {
    // Why: without the keys, a tombstone that the new leader has missed would go unnoticed.
    let mut server = TestServer::with("cluster brokers=3 seed=5 log.cleaner.backoff.ms=1000");
    server.apply_line("config orders cleanup.policy=compact segment.ms=1000 min.cleanable.dirty.ratio=0.01");
    server.apply_line("producer p");
    server.run(SECOND);
    server.connect(1, "app", 1);
    server.request(1, 1, produce(-1, &[&format!("large={}", "x".repeat(600))]));
    for _ in 0..5 {
        server.apply_line("send p orders partition=0 key=a value=x");
        server.run(5 * SECOND);
    }
    let doubts = |server: &TestServer| server.open_recording().review().report.findings.count(Finding::UnknownKeys);
    assert_eq!(doubts(&server), 0);
    server.apply_line("stop 1");
    server.run(5 * SECOND);
    assert_eq!(doubts(&server), 1);
    assert!(!server.open_recording().review().has_passed());
}

#[test]
fn a_failed_record_that_another_client_sends_again_leaves_the_order_in_doubt() {
    // Why: the log read 0, 2, 1, and the order was kept, because the last record counted only for the client that stored it.
    let mut server = TestServer::new();
    server.connect(1, "app", 1);
    server.connect(2, "retry", 1);
    for (call, (connection, record)) in (1..).zip([(1, "k=0"), (1, "k=1"), (1, "k=2"), (2, "k=1")]) {
        if call == 2 {
            server.apply_line("on Produce orders error NOT_ENOUGH_REPLICAS");
        }
        server.request(connection, call, produce(-1, &[record]));
        server.run(SECOND);
    }
    assert_says(&server.open_recording(), &["NOT TESTED  Records with the same key stay in order"]);
}

#[test]
fn a_duplicate_that_leaves_a_key_with_an_outdated_value_breaks_the_order() {
    // Why: the log read 1, 2, 1, compaction kept only the outdated value, and the report said "3 records in order".
    let scenario = "cluster brokers=1 · topic t replicas=1 · producer p enable.idempotence=false request.timeout.ms=2000 \
        · produce p t key=a value=0 · on Produce t delay request 8s · produce p t key=a value=1 · produce p t key=a value=2 · wait 15s";
    assert_eq!(assert_verdict(scenario, "key-order", (Broken, Some(Finding::OutOfOrder))), 1);
    assert_verdict(&format!("{scenario} · produce p t key=a value=3"), "key-order", (Kept, None));
    // A record without an ack between them makes the duplicate no less outdated.
    let unanswered = scenario.replace("value=2", "value=2 · on Produce t times=2 lose response · produce p t key=a value=3");
    let unanswered = unanswered.replace("ms=2000", "ms=2000 retries=1");
    assert_verdict(&unanswered, "key-order", (Broken, Some(Finding::OutOfOrder)));
}

#[test]
fn a_retry_after_a_slow_acknowledgement_keeps_its_place() {
    // Why: Java's producer had timed out, and retried in another order. That counted as new writes of the application, in order.
    let mut server = TestServer::new();
    server.connect(1, "app", 1);
    server.connect(2, "app", 1);
    server.apply_line("on Produce orders delay request 1200ms");
    for (connection, records) in [(1, ["k=0", "k=1"]), (2, ["k=1", "k=0"])] {
        (1..).zip(records).for_each(|(call, record)| server.request(connection, call, produce(-1, &[record])));
        server.run(2 * SECOND);
    }
    assert_says(&server.open_recording(), &["BROKEN      Records with the same key stay in order"]);
}

#[test]
fn a_gap_stays_in_doubt_if_the_last_record_of_its_key_gets_no_ack() {
    // Why: only the last record was compared with the missing one, so one more fault turned a failing run into a passing one.
    let mut server = TestServer::new();
    server.connect(1, "app", 1);
    for (call, (acks, record)) in (1..).zip([(-1, "k=0"), (-1, "k=1"), (-1, "k=2"), (0, "k=3")]) {
        if call == 2 {
            server.apply_line("on Produce orders error NOT_ENOUGH_REPLICAS");
        }
        server.request(1, call, produce(acks, &[record]));
        server.run(SECOND);
    }
    assert_says(&server.open_recording(), &["NOT TESTED  Records with the same key stay in order"]);
}

#[test]
fn a_gap_outlives_its_topic_and_its_producer() {
    // Why: the failed record counted as stored once the topic was deleted, and as aborted once a transactional producer had the same name.
    let scenario = "cluster brokers=3 · topic t replicas=1,2 · producer p request.timeout.ms=3000 delivery.timeout.ms=10000 \
        · produce p t key=k · wait 1s · isolate 2 · heal 2 · cut 1 2 · send p t key=k · wait 1s · isolate 1 · wait 8s · send p t key=k \
        · wait 30s · heal · wait 20s";
    for cleanup in ["wait 1s", "delete t · wait 1s", "close p · producer p transactional.id=x"] {
        assert_verdict(&format!("{scenario} · {cleanup}"), "key-order", (Broken, Some(Finding::Gap)));
    }
}

#[test]
fn a_record_that_was_overtaken_leaves_the_order_open() {
    // Why: the order was kept until the retry arrived, and for good if the producer died before.
    let overtaken = "cluster brokers=3 · topic t replicas=1,2,3 · producer p enable.idempotence=false retry.backoff.ms=1000 \
        · produce p t key=a value=0 · slow p 1 latency=50ms · on Produce t error NOT_ENOUGH_REPLICAS · send p t key=a value=1 · wait 10ms \
        · send p t key=a value=2 · wait 500ms";
    assert_verdict(overtaken, "key-order", (NotTested, Some(Finding::Overtaken)));
    assert_verdict(&format!("{overtaken} · kill p · wait 200s"), "key-order", (NotTested, Some(Finding::Overtaken)));
    assert_verdict(&format!("{overtaken} · wait 2s"), "key-order", (Broken, Some(Finding::OutOfOrder)));
}

#[test]
fn an_old_value_that_was_read_last_stays_out_of_order_if_the_log_loses_it() {
    // Why: the group read old, new, old and kept the old value, but only the log that remained was judged.
    let scenario = format!(
        "cluster brokers=3 · topic t replicas=1,2 · producer p enable.idempotence=false request.timeout.ms=2000 · {CONSUMER} \
         · produce p t key=other value=1 · on Produce t delay request 5s · produce p t key=k value=old · produce p t key=k value=new \
         · wait 6s · power-loss 1 keep=t-0:3 · power-loss 2 keep=t-0:3 · start 1 · start 2 · wait 30s"
    );
    assert_verdict(&scenario, "key-order", (Broken, Some(Finding::OutOfOrder)));
}

#[test]
fn a_chunk_that_is_sent_again_in_its_order_does_not_break_the_order() {
    // Why: its acknowledged record counted as a new one that had overtaken the refused record, although the log reads 0, 1, 2.
    assert_verdict(include_str!("runs/chunk-resent-after-loss.txt"), "key-order", (NotTested, Some(Finding::UncertainOrder)));
}

#[test]
fn a_record_that_is_repeated_together_with_a_failed_one_is_a_duplicate() {
    // Why: it was first sent after the failure, so its second copy counted as a new record, and that also hid the wrong order.
    let whole = include_str!("runs/chunk-resent-around-failure.txt");
    assert_verdict(whole, "key-order", (Broken, Some(Finding::OutOfOrder)));
    assert_verdict(whole, "stored-once", (Broken, Some(Finding::StoredTwice)));
    // KafkaJS has sent such a record for the first time while the retry was in flight. After the retry's ack, an equal record may be new.
    for (pause, expected) in [(0, "BROKEN      No record is stored twice"), (SECOND, "NOT TESTED  No record is stored twice")] {
        let mut server = TestServer::new();
        server.connect(1, "app", 1);
        ["promise stored-once", "on Produce orders error NOT_LEADER_OR_FOLLOWER"].into_iter().for_each(|line| server.apply_line(line));
        for (call, (record, wait)) in (1..).zip([("a=0", SECOND), ("a=0", pause), ("b=1", SECOND), ("b=1", SECOND)]) {
            server.request(1, call, produce(-1, &[record]));
            server.run(wait);
        }
        assert_says(&server.open_recording(), &[expected]);
    }
}
