//! Tests the verdicts on records that a stock consumer has fetched, and may have dropped before the application got them.

use crate::verdicts::{assert_verdict, run};
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::NotTested;

#[test]
fn a_reset_to_the_end_of_the_last_fetch_is_no_all_clear() {
    // Why: the fetches had no gap, but the application never got the records in the dropped buffer.
    for recording in [
        include_str!("runs/latest-after-rebalance.txt"),
        include_str!("runs/seek-to-end.txt"),
        include_str!("runs/seek-after-two-lookups.txt"),
        include_str!("runs/latest-after-second-assign.txt"),
        include_str!("runs/latest-after-close.txt"),
    ] {
        for promise in ["read-all", "read-within 30s"] {
            assert_verdict(recording, promise, (NotTested, Some(Finding::PossiblyDropped)));
        }
    }
}

#[test]
fn a_pipeline_that_resets_past_its_buffer_fails_the_run() {
    // Why: three of five inputs had no output, and `effect-once` was kept.
    let recording = include_str!("runs/latest-after-rebalance-pipeline.txt");
    assert_verdict(recording, "effect-once", (NotTested, Some(Finding::PossiblyDroppedInput)));
    assert!(!run(recording).review().has_passed());
}

#[test]
fn input_from_before_a_rejoin_fails_the_run_only_if_output_is_missing() {
    // Why: a pipeline with exactly one output for each input was told that it had skipped two.
    let correct = include_str!("runs/rejoin-within-transaction.txt");
    assert_verdict(correct, "effect-once", (NotTested, Some(Finding::UncertainEffect)));
    assert!(run(correct).review().has_passed());
    let faulty = include_str!("runs/latest-after-handover-pipeline.txt");
    // A correct filter that keeps its buffer sends the same requests, so the promise does not count as broken.
    for recording in [faulty, include_str!("runs/filter-keeps-buffer.txt")] {
        assert_verdict(recording, "effect-once", (NotTested, Some(Finding::PossiblyDroppedInput)));
    }
    assert!(!run(faulty).review().has_passed());
}

#[test]
fn dropped_records_wait_until_they_are_fetched_again() {
    // Why: they counted as read within a millisecond, although the application never got them.
    assert_verdict(include_str!("runs/rejoin-without-leader.txt"), "read-within 3s", (NotTested, Some(Finding::PendingRefetch)));
    for recording in [include_str!("runs/paused-after-rebalance.txt"), include_str!("runs/partial-refetch.txt")] {
        assert_verdict(recording, "read-all", (NotTested, Some(Finding::PendingRefetch)));
    }
}
