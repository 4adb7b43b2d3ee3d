//! Tests the verdicts of runs in which records, commits or partitions have to wait.

use crate::stock_clients::{TestServer, produce};
use crate::verdicts::{assert_says, assert_verdict, run};
use kafka_playground::sim::SECOND;
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::{Broken, Kept, NotTested};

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

#[test]
fn a_leader_that_is_cut_off_from_the_controller_leaves_a_loss_open() {
    // Why: these runs kept the promise, and lost the records a few seconds later.
    let with_follower = "topic t replicas=1,2,3 min.insync.replicas=2 · producer p acks=1 · produce p t value=a · isolate 1,2,p \
        · produce p t value=b";
    let unclean = "topic t replicas=1,2 unclean.leader.election.enable=true · producer p · cut 1 2 · wait 50s · produce p t value=a \
        · cut 1 3001 · wait 5s";
    for scenario in [with_follower, unclean].map(|lines| format!("cluster brokers=3 · {lines}")) {
        assert_verdict(&scenario, "nothing-lost", (NotTested, Some(Finding::Unreplicated)));
        assert_verdict(&format!("{scenario} · wait 20s"), "nothing-lost", (Broken, Some(Finding::Lost)));
    }
}

#[test]
fn a_blocked_send_has_waited_until_its_producer_was_killed() {
    // Why: the kill erased a wait of 40 s.
    let scenario = "cluster brokers=1 · topic t replicas=1 · producer p · produce p t value=a · kill 1 · producer q · send q t value=b";
    assert_verdict(&format!("{scenario} · wait 40s · kill q"), "write-within 5s", (Broken, Some(Finding::WriteDelay)));
    assert_verdict(&format!("{scenario} · kill q · wait 40s"), "write-within 5s", (Kept, None));
}

#[test]
fn a_share_group_that_never_started_has_not_read_everything() {
    // Why: it was left out of the verdict, although a consumer group in the same situation was not.
    let scenario = "cluster brokers=1 · topic t replicas=1 · producer p · consumer c topics=t group=g · wait 8s · isolate s \
        · share s topics=t group=h · produce p t value=a · wait 60s";
    assert_verdict(scenario, "read-all", (NotTested, Some(Finding::NeverStarted)));
}

#[test]
fn an_application_that_has_ended_does_not_wait_while_a_simulated_producer_runs() {
    // Why: a test of half a second broke `write-within` or `read-within`, because the scenario's producer outlived it.
    let mut server = TestServer::new();
    server.apply_line("producer p");
    server.apply_line("on Produce orders from=app error NOT_ENOUGH_REPLICAS");
    server.connect(1, "app", 1);
    server.request(1, 1, produce(-1, &["k=0"]));
    server.run(SECOND);
    server.close(1);
    server.run(60 * SECOND);
    assert!(server.open_recording().review().report.findings.longest(Finding::WriteDelay) < 2 * SECOND);
}
