//! Tests that a correct application gets a doubt and no alarm where the cluster can't see enough, and that the doubt still fails the run.

use crate::verdicts::{assert_verdict, run};
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::NotTested;

#[test]
fn a_consumer_that_never_commits_may_have_read_for_the_group() {
    // Why: an application that processed every record was told that it had skipped some.
    for recording in [include_str!("runs/assign-pods.txt"), include_str!("runs/assign-worker.txt")] {
        assert_verdict(recording, "read-all", (NotTested, Some(Finding::PossibleSkip)));
        assert_verdict(recording, "read-within 1m", (NotTested, Some(Finding::PossibleSkip)));
        assert!(!run(recording).review().has_passed(), "the other consumer may only be watching");
    }
}

#[test]
fn a_retry_may_take_several_transactions() {
    // Why: the transaction for the filtered record has no output, and was compared with the whole aborted one.
    assert_verdict(include_str!("runs/split-retry.txt"), "effect-once", (NotTested, Some(Finding::PossibleOmission)));
}
