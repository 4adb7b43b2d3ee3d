//! Tests the verdicts of runs in which records, commits or partitions have to wait.

use crate::verdicts::{assert_says, assert_verdict, run};
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::{Kept, NotTested};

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
