//! Tests that a loss of records or of the metadata does not erase what had happened before it.

use crate::stock_clients::{TestServer, produce};
use crate::verdicts::{assert_says, assert_verdict, run};
use kafka_playground::sim::SECOND;
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::{Broken, Kept, NotTested};

const CLUSTER: &str = "cluster brokers=2 · topic t replicas=1,2 · producer p enable.idempotence=false";
const CONSUMER: &str = "consumer c topics=t group=g auto.offset.reset=earliest · wait 6s";
/// The controller loses the topic, and a new one takes its name.
const NEW_TOPIC: &str =
    "lose-disk 3001 · start 3001 · wait 20s · start 1 · start 2 · wait 20s · kill p · start p · produce p t value=new count=2 · wait 2m";
const EMPTY_LOGS: &str = "lose-disk 1 · lose-disk 2 · start 1 · start 2 · wait 6m · produce p t value=new count=2 · wait 1m";

#[test]
fn a_group_has_read_a_lost_topic_even_after_it_was_replaced() {
    // Why: the new topic once erased all reads of the old one, so that the group seemed to have skipped them.
    for elections in ["wait 1s", "stop 1 · wait 5s · start 1 · wait 15s"] {
        let before = format!("{CLUSTER} · {CONSUMER} · {elections} · produce p t value=old · wait 1s");
        let scenario = format!("{before} · stop c · wait 1s · {NEW_TOPIC}");
        let reading = format!("{scenario} · start c · wait 20s");
        assert_eq!(assert_verdict(&reading, "read-all", (Kept, None)), 3);
        assert_eq!(assert_verdict(&reading, "nothing-lost", (Broken, Some(Finding::Lost))), 1);
        assert_verdict(&reading, "read-once", (Kept, None));
        assert_says(&run(&reading), &["Based on 3 records acknowledged and 3 read"]);
        // The records of the new topic wait for the group, whatever epoch the old topic had reached.
        let late = format!("{before} · kill c · {NEW_TOPIC} · start c · wait 20s");
        assert_verdict(&late, "read-within 1m", (Broken, Some(Finding::ReadDelay)));
        let unread = format!("{before} · kill c · produce p t value=unread · {NEW_TOPIC} · start c · wait 20s");
        assert_eq!(assert_verdict(&unread, "read-all", (Broken, Some(Finding::Skipped))), 1);
    }
}

#[test]
fn a_duplicate_or_a_reordering_that_was_read_outlasts_its_loss() {
    // Why: the consumer has acted on these records. A later loss once turned the broken promises into kept ones.
    let harm = "on Produce t-0 lose response · produce p t value=twice \
        · on Produce t-0 error NOT_ENOUGH_REPLICAS · send p t value=a · wait 6ms · send p t value=b · wait 10s";
    for loss in [NEW_TOPIC, EMPTY_LOGS] {
        let read = format!("{CLUSTER} · {CONSUMER} · {harm} · {loss}");
        assert_eq!(assert_verdict(&read, "stored-once", (Broken, Some(Finding::StoredTwice))), 1);
        assert_eq!(assert_verdict(&read, "key-order", (Broken, Some(Finding::OutOfOrder))), 1);
        let unread = format!("{CLUSTER} · wait 6s · {harm} · {loss}");
        assert_verdict(&unread, "stored-once", (Kept, None));
        assert_verdict(&unread, "key-order", (Kept, None));
    }
}

#[test]
fn an_equal_record_does_not_make_up_for_a_lost_one() {
    // Why: two increments of a counter have equal contents, and the second one hid the loss of the first.
    let mut server = TestServer::new();
    server.connect(1, "app", 1);
    ["cut 1 2", "cut 1 3"].into_iter().for_each(|line| server.apply_line(line));
    server.request(1, 1, produce(1, &["counter=+1"]));
    server.run(SECOND);
    server.apply_line("kill 1");
    server.run(20 * SECOND);
    server.connect(2, "app", 2);
    server.request(2, 1, produce(-1, &["counter=+1"]));
    server.run(SECOND);
    assert_says(&server.open_recording(), &["NOT TESTED  No acknowledged record is lost", "orders-0@0 was acknowledged and is gone"]);
    assert!(!server.open_recording().review().has_passed());
}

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
        let without_leader = format!("{} · stop 1 · stop 3 · stop 2 · wait 1s", scenario(before, meanwhile, "3,1,2"));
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
fn a_record_on_a_leader_without_followers_is_not_on_its_way() {
    // Why: a run that ended right after the ack was kept, although the record could not reach any follower.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 · producer p acks=1 · produce p t value=0 · wait 1s · cut 1 2";
    assert_verdict(&format!("{scenario} · produce p t value=1"), "nothing-lost", (Kept, None));
    assert_verdict(&format!("{scenario} · cut 1 3 · produce p t value=1"), "nothing-lost", (NotTested, Some(Finding::Unreplicated)));
}

#[test]
fn a_commit_counts_once_whenever_the_group_coordinator_dies() {
    // Why: if it died after its followers had the marker, no coordinator reported the commit, and the judge left that input out.
    for delay in (6..20).map(|ms| format!("{ms}ms")) {
        let scenario = format!(
            "cluster brokers=3 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 · topic i replicas=1,2,3 \
             · topic o replicas=1,2,3 · producer p · producer t transactional.id=t \
             · consumer c topics=i group=g auto.offset.reset=earliest enable.auto.commit=false · produce p i value=in · wait 6s · read c \
             · begin t · produce t o value=out · offsets t c · after {delay} kill coordinator:g · commit t · wait 40s"
        );
        assert_eq!(assert_verdict(&scenario, "effect-once", (Kept, None)), 1, "{delay}");
    }
}

#[test]
fn a_record_before_the_window_of_by_duration_is_not_late() {
    // Why: the consumer gets no position in such a partition, as on Kafka 4.4.0, and the old record was counted as waiting for it.
    let scenario = "cluster brokers=1 · topic o partitions=2 · producer p · produce p o partition=1 value=old · wait 60s \
        · produce p o partition=0 value=new · consumer c topics=o group=g auto.offset.reset=by_duration:PT30S · wait 60s";
    assert_verdict(scenario, "read-within 30s", (NotTested, Some(Finding::PendingReads)));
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
fn a_report_names_the_partitions_that_end_without_a_leader() {
    // Why: "All promises kept" did not mention that the only copy of the records is on a broker that is down.
    let scenario = "cluster brokers=2 · topic t replicas=1 · producer p · produce p t value=a · kill 1 · wait 20s";
    assert_says(&run(scenario), &["All promises kept", "At the end, clients could not reach a leader of t-0."]);
}

#[test]
fn the_longest_wait_of_a_kept_promise_includes_commits() {
    // Why: the search repeats a run at other times only if this wait is near the limit.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 · producer p transactional.id=p · promise write-within 10s \
        · begin p · produce p t value=a · on EndTxn delay response 3s · commit p";
    assert_says(&run(scenario), &["1 record acknowledged, each within 3"]);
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
