//! Tests the evidence that a report gives for a verdict: which record, which client, how many and how long.

use super::{assert_says, run};
use kafka_playground::lab::Lab;

/// Runs a case with one promise.
fn promising(case: &str, promise: &str) -> Lab {
    run(&format!("{case}promise {promise}"))
}

#[test]
fn a_broken_promise_names_its_first_record_and_its_causes() {
    // Why: a user begins with that record to find out what went wrong.
    for (case, promise, evidence) in [
        (
            include_str!("nothing-lost/isolated-leader-acknowledges-with-acks-1.txt"),
            "nothing-lost",
            "2 records lost; the first is orders-0@1.",
        ),
        (include_str!("nothing-read-lost/unclean-election-loses-record-that-was-read.txt"), "nothing-read-lost", "such as orders-0@0."),
        (include_str!("stored-once/producer-without-idempotence-retries.txt"), "stored-once", "the first is orders-0@2."),
        (include_str!("key-order/new-leader-reorders-five-requests-in-flight.txt"), "key-order", "the first is orders-0@1."),
        (include_str!("key-order/record-fails-before-next-of-its-key.txt"), "key-order", "The first gap is before orders-0@2."),
        (include_str!("read-once/member-killed-before-its-automatic-commit.txt"), "read-once", "c1 had read orders-0@0–2"),
    ] {
        assert_says(&promising(case, promise), &[evidence, "What led to it"]);
    }
}

#[test]
fn a_broken_time_limit_names_the_longest_wait() {
    // Why: it tells a user which limit the application can keep.
    for (case, promise, evidence) in [
        (
            include_str!("read-within/member-cut-off-until-its-session-expires.txt"),
            "read-within 20s",
            "Group g did not get orders-1@6 for 43.7 s.",
        ),
        (include_str!("read-within/stock-consumer-hangs.txt"), "read-within 5s", "worker did not get orders-0@1 for 20 s."),
        // Clients have no leader from the crash on, although the controller notices only after nine seconds.
        (include_str!("online-within/only-replica-down-for-30s.txt"), "online-within 10s", "a leader of orders-0 for 30 s."),
    ] {
        assert_says(&promising(case, promise), &[evidence]);
    }
}

#[test]
fn a_kept_promise_says_how_much_it_has_checked() {
    // Why: an all-clear about fewer records than the test wrote is worth little. Aborted records don't count, and those of a lost topic do.
    for (case, promise, evidence) in [
        (include_str!("nothing-lost/isolated-leader-waits-with-acks-all.txt"), "nothing-lost", "3 records acknowledged, none lost."),
        (include_str!("effect-once/pipeline-seeks-back-after-abort.txt"), "nothing-lost", "4 records acknowledged, none lost."),
        (include_str!("read-all/group-has-read-topic-that-controller-loses.txt"), "read-all", "3 records fetched, none skipped."),
        (include_str!("read-once/member-joins-while-reset-replicated.txt"), "read-once", "20 reads of records"),
    ] {
        assert_says(&promising(case, promise), &[evidence]);
    }
}

#[test]
fn a_duplicate_is_reported_without_failing_a_run_that_allows_it() {
    // Why: an at-least-once application may store a record twice.
    let lab = run(include_str!("stored-once/stock-client-retries-batch-whose-response-was-lost.txt"));
    assert_says(&lab, &["Not promised, but observed:\n  1 duplicate stored", "2 records acknowledged"]);
    assert!(lab.review().has_passed());
}
